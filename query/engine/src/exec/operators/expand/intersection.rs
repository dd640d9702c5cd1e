//! Closes cycles by intersection: `(a)--(c)` followed by `(c)--(b)`, where the rows have `a` and `b`.
//!
//! The two expands would make a row for each neighbour of `a`, and drop most of these. Here the [sorted lists](super::sorted_lists) of
//! `a` and `b` are intersected, which takes time by the shorter list. The rows and their order are those of the two expands.

use retrograph_graph::ids::{Direction, NodeId, RelationshipId, TypeId};

use super::sorted_lists::{Marks, SortedLists};
use super::{Exclusions, Starts, check_degrees, expand};
use crate::base::error::QueryError;
use crate::exec::batch::{All, Batch};
use crate::exec::caches::{View, address, view_of};
use crate::exec::context::Context;
use crate::exec::live_slots::Live;
use crate::exec::pipeline::{Flow, Rest};
use crate::exec::row_expander::{Added, RowExpander};
use crate::plan::expression::{Comparison, Expression};
use crate::plan::operator::Walk;
use crate::plan::purity::is_movable_test;
use crate::plan::slots::expression_reads;
use crate::plan::{Operator, Slot, Step};
use crate::rules::Rule;

/// Lists are not kept for fewer rows, unless the query has done so much work.
const ROWS_MIN: usize = 256;
const TICKS_MIN: u64 = 1 << 15;

/// Lists pay if so many of the first nodes, which are sampled, have this mean degree.
const SAMPLED: usize = 8;
const DEGREE_MIN: u64 = 4;

/// Reading so many relationships of a list costs as much as one look for those between two nodes.
const RELATIONSHIPS_PER_LOOK: u64 = 16;

/// One of the two expands.
#[derive(Clone, Copy)]
struct Side<'p> {
    walk: &'p Walk,
    relationship: Option<Slot>,
    /// The node that the rows have, and the direction from there.
    node: Slot,
    direction: Option<Direction>,
}

/// An expand to a new node, and a later one that connects this node with another of the row.
pub(crate) struct Cycle<'p> {
    sides: [Side<'p>; 2],
    /// How many filters stand between them.
    filters: usize,
}

/// What is kept from batch to batch.
#[derive(Default)]
pub(crate) struct Sides {
    view: Option<View>,
    lists: [SortedLists; 2],
    marks: Marks,
    /// How many relationships the second side may still read. The list of a hub is read only once looking into it has cost as much.
    credit: u64,
    /// The credit at which a list that was too long is tried again.
    credit_due: foldhash::HashMap<u32, u64>,
    charged: usize,
}

impl<'p> Cycle<'p> {
    /// The cycle that some steps close after an expand, if there is one and the rows are worth it.
    #[inline]
    pub(crate) fn closed_after(
        step: &'p Step,
        steps: &'p [Step],
        batch: &Batch,
        context: &Context<'_>,
    ) -> Option<Self> {
        let is_due =
            batch.rows >= context.rules.threshold(ROWS_MIN, 1) || context.ticks() >= TICKS_MIN;
        (is_due && context.rules.allows(Rule::CycleIntersection))
            .then(|| Self::of(step, steps, batch, context))?
    }

    fn of(step: &'p Step, steps: &'p [Step], batch: &Batch, context: &Context<'_>) -> Option<Self> {
        let filters = steps
            .iter()
            .position(|step| !matches!(step.operator, Operator::Filter(_)))?;
        let (
            Operator::Expand { walk, relationship },
            Operator::Expand {
                walk: closing,
                relationship: closed,
            },
        ) = (&step.operator, &steps[filters].operator)
        else {
            return None;
        };
        let (node, direction) = match (closing.from == walk.to, closing.to == walk.to) {
            _ if walk.into || !closing.into => return None,
            (true, false) => (closing.to, closing.direction.map(Direction::reverse)),
            (false, true) => (closing.from, closing.direction),
            _ => return None,
        };
        // The filters come to see fewer rows, which an error must not tell.
        let is_safe = |step: &Step| matches!(&step.operator, Operator::Filter(test) if is_movable_test(test) && !is_join(test, walk.to, *relationship));
        let sees_same = context.writer.is_none() || step.clause == steps[filters].clause;
        (sees_same && !batch.column(node).is_absent() && steps[..filters].iter().all(is_safe))
            .then_some(Self {
                sides: [
                    Side {
                        walk,
                        relationship: *relationship,
                        node: walk.from,
                        direction: walk.direction,
                    },
                    Side {
                        walk: closing,
                        relationship: *closed,
                        node,
                        direction,
                    },
                ],
                filters,
            })
    }

    /// Does the work of both expands for the rows of a batch.
    pub(crate) fn close(
        &self,
        batch: &Batch,
        live: &Live,
        context: &mut Context<'_>,
        rest: &mut Rest<'_>,
    ) -> Result<Flow, QueryError> {
        let Side {
            walk, relationship, ..
        } = self.sides[0];
        let types = self.sides.map(|side| context.types(&side.walk.types));
        let starts = self.sides.map(|side| {
            Starts::of_all(batch.column(side.node), batch.rows)
                .ok()
                .filter(|it| it.rows.is_none())
        });
        let ([Some(first), Some(second)], [Some(from), Some(to)]) = (types, starts) else {
            return expand(walk, relationship, batch, live, context, rest);
        };
        if !has_long_lists(&from.nodes, walk, &first, context)? {
            return expand(walk, relationship, batch, live, context, rest);
        }
        check_degrees(&from.nodes, walk, &first, context)?;
        context.rules.note(Rule::CycleIntersection);
        let (key, view) = (address(walk), Some(view_of(context)));
        let mut kept = context
            .memo()
            .intersections
            .remove(&key)
            .unwrap_or_default();
        if kept.view != view {
            kept.clear(context);
            kept.view = view;
        }
        let mut run = Run {
            cycle: self,
            types: [&first, &second],
            nodes: [&from.nodes, &to.nodes],
            exclusions: self.sides.map(|side| Exclusions::new(side.walk, batch)),
            expander: RowExpander::new(batch, live, context.view, self.columns())
                .before(rest.steps()),
            kept: &mut kept,
            pairs: Vec::new(),
        };
        let done = rest.through_filter(self.filters, |rest| run.rows(context, rest));
        drop(run);
        // Only after a whole batch has each numbered node of the first side its list.
        if !matches!(done, Ok(Some(done)) if done == batch.rows) {
            kept.clear(context);
        }
        context.memo().intersections.insert(key, kept);
        match done? {
            None => Ok(Flow::Stop),
            Some(done) if done == batch.rows => Ok(Flow::More),
            Some(done) => expand(
                walk,
                relationship,
                &batch.part(done..batch.rows, &All),
                live,
                context,
                rest,
            ),
        }
    }

    /// The columns that the rows get: the new node, and the relationships that have a slot.
    fn columns(&self) -> Vec<Added> {
        let relationships = self.sides.iter().filter_map(|side| side.relationship);
        let relationships = relationships.map(|slot| Added::Relationships(slot, Vec::new()));
        std::iter::once(Added::Nodes(self.sides[0].walk.to, Vec::new()))
            .chain(relationships)
            .collect()
    }
}

/// Whether some nodes have enough neighbours for an intersection to be faster than a look at each.
fn has_long_lists(
    nodes: &[NodeId],
    walk: &Walk,
    types: &[TypeId],
    context: &Context<'_>,
) -> Result<bool, QueryError> {
    let sampled = nodes.iter().step_by(nodes.len().div_ceil(SAMPLED).max(1));
    let mut missing = sampled.len() as u64 * context.rules.threshold(DEGREE_MIN, 0);
    for node in sampled {
        let degree = context
            .read()
            .degree_within(*node, walk.direction, types, missing)?;
        missing = degree.map_or(0, |degree| missing.saturating_sub(degree));
    }
    Ok(missing == 0)
}

impl Sides {
    fn clear(&mut self, context: &mut Context<'_>) {
        context.resize_memoized(&mut self.charged, 0);
        *self = Self::default();
    }

    /// Takes memory for the lists; false if there is too little.
    fn charge(&mut self, context: &mut Context<'_>) -> bool {
        let bytes = self.lists.iter().map(SortedLists::bytes).sum();
        context.resize_memoized(&mut self.charged, bytes)
    }
}

/// A cycle that is being closed for the rows of a batch.
struct Run<'r> {
    cycle: &'r Cycle<'r>,
    types: [&'r [TypeId]; 2],
    nodes: [&'r [NodeId]; 2],
    exclusions: [Exclusions<'r>; 2],
    expander: RowExpander<'r>,
    kept: &'r mut Sides,
    /// For one row, the entries of both sides that have the same neighbour.
    pairs: Vec<[u32; 2]>,
}

impl Run<'_> {
    /// Pushes on the matches of the rows for which the lists have room, and gives the number of these rows. None if no more are wanted.
    fn rows(
        &mut self,
        context: &mut Context<'_>,
        rest: &mut Rest<'_>,
    ) -> Result<Option<usize>, QueryError> {
        let firsts = Vec::from_iter(
            self.nodes[0]
                .iter()
                .map(|node| self.kept.lists[0].number(*node)),
        );
        let mut done = 0;
        while done < firsts.len()
            && self.has_list(firsts[done], context)?
            && self.row(done, firsts[done], context)?
        {
            done += 1;
            if self.expander.flush_full(context, rest)? == Flow::Stop {
                return Ok(None);
            }
        }
        Ok((self.expander.flush(context, rest)? == Flow::More).then_some(done))
    }

    /// Reads the list of a node of the first side if it is new, together with those of the next nodes. False if there is no room.
    #[inline]
    fn has_list(&mut self, number: u32, context: &mut Context<'_>) -> Result<bool, QueryError> {
        let lists = &mut self.kept.lists[0];
        let walked = (self.cycle.sides[0].direction, self.types[0]);
        Ok(lists.list(number).is_some()
            || lists.read(number..lists.count(), walked, context)? && self.kept.charge(context))
    }

    /// Collects the matches of a row, whose first node has a number. False if there is no room for its second list.
    fn row(
        &mut self,
        row: usize,
        number: u32,
        context: &mut Context<'_>,
    ) -> Result<bool, QueryError> {
        let Some(first) = self.kept.lists[0]
            .list(number)
            .filter(|list| !list.is_empty())
        else {
            return Ok(true);
        };
        let (node, kept) = (self.nodes[1][row], &mut *self.kept);
        let (number, direction) = (kept.lists[1].number(node), self.cycle.sides[1].direction);
        if kept.lists[1].list(number).is_none() {
            kept.credit += first.len() as u64 * RELATIONSHIPS_PER_LOOK;
            if kept
                .credit_due
                .get(&number)
                .is_none_or(|due| *due <= kept.credit)
            {
                match context
                    .read()
                    .degree_within(node, direction, self.types[1], kept.credit)?
                {
                    None => _ = kept.credit_due.insert(number, 2 * kept.credit),
                    Some(degree) => {
                        kept.credit -= degree;
                        if !kept.lists[1].read(
                            number..number + 1,
                            (direction, self.types[1]),
                            context,
                        )? || !kept.charge(context)
                        {
                            return Ok(false);
                        }
                    }
                }
            }
        }
        let Some(second) = kept.lists[1].list(number) else {
            return self.look_into(row, first, context).map(|()| true);
        };
        let stays = usize::from(self.nodes[1].get(row + 1) == Some(&node));
        let (sides, mut pairs) = (
            kept.lists.each_ref().map(|lists| &lists.neighbours[..]),
            std::mem::take(&mut self.pairs),
        );
        pairs.clear();
        let work = kept
            .marks
            .intersect(sides, [first, second], stays, &mut pairs);
        let [first, second] = &kept.lists;
        if !first.ranks.is_empty() {
            pairs.sort_by_key(|[entry, _]| first.ranks[*entry as usize]);
        }
        let matches = pairs.iter().map(|[one, other]| {
            let (one, other) = (*one as usize, *other as usize);
            (
                first.neighbours[one],
                [first.relationships[one], second.relationships[other]],
            )
        });
        collect(
            self.cycle,
            &self.exclusions,
            row,
            matches,
            &mut self.expander,
        );
        context.tick(work + pairs.len())?;
        self.pairs = pairs;
        Ok(true)
    }

    /// The same by a look between the second node and each neighbour of the first.
    fn look_into(
        &mut self,
        row: usize,
        list: std::ops::Range<usize>,
        context: &mut Context<'_>,
    ) -> Result<(), QueryError> {
        let (lists, node, mut matches) = (&self.kept.lists[0], self.nodes[1][row], Vec::new());
        let direction = self.cycle.sides[1].direction.map(Direction::reverse);
        let mut entries = Vec::from_iter(list);
        if !lists.ranks.is_empty() {
            entries.sort_unstable_by_key(|entry| lists.ranks[*entry]);
        }
        for entry in entries {
            let (neighbour, first) = (lists.neighbours[entry], lists.relationships[entry]);
            let add = |_, second, _| matches.push((neighbour, [first, second]));
            context
                .read()
                .expand_into(neighbour, direction, self.types[1], node, add)?;
            context.tick(1)?;
        }
        collect(
            self.cycle,
            &self.exclusions,
            row,
            matches.into_iter(),
            &mut self.expander,
        );
        Ok(())
    }
}

/// Gives the expander those matches of a row that use no relationship twice.
#[inline]
fn collect(
    Cycle { sides, .. }: &Cycle<'_>,
    exclusions: &[Exclusions<'_>; 2],
    row: usize,
    matches: impl ExactSizeIterator<Item = (NodeId, [RelationshipId; 2])>,
    expander: &mut RowExpander<'_>,
) {
    if matches.len() == 0 {
        return;
    }
    let used = exclusions.each_ref().map(|of_side| of_side.of(row));
    let must_differ = sides[0]
        .relationship
        .is_some_and(|slot| sides[1].walk.distinct_from.contains(&slot));
    for (node, ids) in matches {
        if must_differ && ids[0] == ids[1] || used[0].contains(&ids[0]) || used[1].contains(&ids[1])
        {
            continue;
        }
        expander.origins.push(row as u32);
        for column in &mut expander.added {
            match column {
                Added::Nodes(_, nodes) => nodes.push(node),
                Added::Relationships(slot, column) => {
                    column.push(ids[usize::from(sides[0].relationship != Some(*slot))])
                }
                _ => {}
            }
        }
    }
}

/// Whether a test equates what an expand finds with a value of the row. A [table](crate::exec::operators::join::hubs) then finds fewer rows
/// than an intersection.
fn is_join(test: &Expression, node: Slot, relationship: Option<Slot>) -> bool {
    let is_of_row = |slot: &Slot| *slot != node && Some(*slot) != relationship;
    matches!(
        test,
        Expression::Compare(Comparison::Equal, ..) | Expression::In(..)
    ) && expression_reads(test).iter().any(is_of_row)
}
