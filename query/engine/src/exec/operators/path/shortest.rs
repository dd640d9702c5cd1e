//! Shortest paths between two bound nodes, by [a search from both sides](super::bidirectional), of which [rows may share one](super::shared_search).
//!
//! Conditions on the whole path are asked of what was found. If nothing meets them, trails are tried by their
//! length ([`super::by_length`]).
//!
//! A path from a node to itself is the empty one. If the pattern demands a relationship, that is an error: rows of
//! a product of nodes with themselves would be missing without notice.

use retrograph_graph::ids::{Direction, NodeId, RelationshipId, TypeId};
use retrograph_graph::value::Value;

use super::bidirectional::{Adjacent, BidirectionalSearch, Demand};
use super::by_length::ByLength;
use super::neighbours::{Neighbours, Step};
use super::shared_search::SharedEnds;
use super::variable_length::Range;
use crate::base::error::{QueryError, RuntimeError};
use crate::exec::batch::{BATCH_ROWS_MAX, Batch};
use crate::exec::caches::address;
use crate::exec::context::Context;
use crate::exec::expressions::kernels::Selected;
use crate::exec::expressions::{eval, kernels, used};
use crate::exec::live_slots::Live;
use crate::exec::operators::expand::node_of;
use crate::exec::operators::scan::known;
use crate::exec::pipeline::{Flow, Rest};
use crate::exec::row_expander::{Added, RowExpander, node_vector, relationship_vector};
use crate::exec::vector::Vector;
use crate::exec::vector::trails::path_list;
use crate::plan::Slot;
use crate::plan::expression::Comparison;
use crate::plan::operator::{Each, LengthBound, Passed, Walk, WholePath};

/// What is searched for.
pub(crate) struct Search<'p> {
    pub(crate) walk: &'p Walk,
    pub(crate) relationships: Slot,
    pub(crate) range: Range,
    pub(crate) wants_all: bool,
    pub(crate) shares_ends: bool,
    pub(crate) each: &'p [Each],
    pub(crate) whole: Option<&'p WholePath>,
}

/// The neighbours of a row.
struct RowNeighbours<'n, 'q> {
    neighbours: &'n Neighbours<'q>,
    direction: Option<Direction>,
    row: usize,
}

impl Adjacent for RowNeighbours<'_, '_> {
    fn followed(&self) -> Option<(Option<Direction>, &[TypeId])> {
        Some((self.direction, self.neighbours.planned_types.as_deref()?))
    }

    fn of(
        &self,
        node: NodeId,
        is_backward: bool,
        steps: &mut Vec<Step>,
        context: &mut Context<'_>,
    ) -> Result<(), QueryError> {
        let direction = if is_backward {
            self.direction.map(Direction::reverse)
        } else {
            self.direction
        };
        self.neighbours
            .of(node, self.row, direction, steps, context)
    }
}

/// Shortest paths for each row.
pub(crate) fn search(
    search: &Search<'_>,
    batch: &Batch,
    live: &Live,
    context: &mut Context<'_>,
    rest: &mut Rest<'_>,
) -> Result<Flow, QueryError> {
    let added = vec![Added::Values(search.relationships, Vec::new())];
    let mut expander = RowExpander::new(batch, live, context.view, added);
    let key = address(search.walk);
    let mut shared =
        (search.shares_ends).then(|| context.memo().shared_ends.remove(&key).unwrap_or_default());
    let ends = shared.as_deref_mut();
    let searched = search_rows(search, batch, ends, &mut expander, context, rest);
    if let Some(shared) = shared {
        context.memo().shared_ends.insert(key, shared);
    }
    expander.end(searched, context, rest)
}

fn search_rows(
    search: &Search<'_>,
    batch: &Batch,
    mut shared: Option<&mut SharedEnds>,
    expander: &mut RowExpander<'_>,
    context: &mut Context<'_>,
    rest: &mut Rest<'_>,
) -> Result<Flow, QueryError> {
    let walk = search.walk;
    let neighbours = Neighbours::new(walk, search.each, batch, context)?;
    let mut bidirectional = BidirectionalSearch::default();
    for (row, number) in (0..batch.rows).zip(0u32..) {
        let (Some(from), Some(to)) = (
            node_of(batch.column(walk.from), row)?,
            node_of(batch.column(walk.to), row)?,
        ) else {
            continue;
        };
        if from == to && search.range.min > 0 {
            return Err(from_a_node_to_itself(from));
        }
        if !neighbours.admits(from, row, context)? || !neighbours.admits(to, row, context)? {
            continue;
        }
        let adjacent = RowNeighbours {
            neighbours: &neighbours,
            direction: walk.direction,
            row,
        };
        let mut whole = match search.whole {
            Some(whole) => Some(Whole::new(
                whole,
                search.relationships,
                batch,
                row,
                context,
            )?),
            None => None,
        };
        let bound = whole
            .as_ref()
            .map_or(Some(u32::MAX), |whole| whole.length_max);
        let Some(max) = bound.map(|bound| bound.min(search.range.max)) else {
            continue;
        };
        let mut give = |path: &[RelationshipId], context: &mut Context<'_>| {
            expander.origins.push(number);
            expander.items += path.len();
            if let Some(Added::Values(_, lists)) = expander.added.first_mut() {
                lists.push(path_list(path, context.view));
            }
            expander.flush_full(context, rest)
        };
        let wanted = Demand {
            max,
            all: search.wants_all,
            adjacent: &adjacent,
        };
        let paths: &mut dyn Iterator<Item = Vec<RelationshipId>> = match &mut shared {
            Some(shared) => &mut shared.search([from, to], wanted, context)?,
            None => &mut bidirectional.search((from, to), wanted, context)?,
        };
        let (mut length, mut is_given) = (None, false);
        for path in paths {
            context.tick(1)?;
            length = Some(path.len());
            if whole
                .as_mut()
                .map_or(Ok(true), |whole| whole.holds(&path, context))?
            {
                is_given = true;
                if give(&path, context)? == Flow::Stop {
                    return Ok(Flow::Stop);
                }
            }
        }
        if let (Some(mut whole), Some(length), false) = (whole, length, is_given) {
            for path in whole.others(
                length,
                (from, to),
                max,
                search.wants_all,
                &adjacent,
                context,
            )? {
                if give(&path, context)? == Flow::Stop {
                    return Ok(Flow::Stop);
                }
            }
        }
    }
    Ok(Flow::More)
}

fn from_a_node_to_itself(node: NodeId) -> QueryError {
    RuntimeError::argument(format!(
        "a shortest path was asked for from node {node} to itself, which takes no relationship: keep such rows out \
         with `WHERE a <> b`, allow the empty path with `*0..`, or look for rings with `SHORTEST 1 (a)-[*]-(a)`"
    ))
    .into()
}

/// The conditions on whole paths, for one row.
struct Whole<'p> {
    of: &'p WholePath,
    relationships: Slot,
    /// What the tests read of the row.
    known: Batch,
    /// No longer path can meet them; none if no path can.
    length_max: Option<u32>,
}

impl<'p> Whole<'p> {
    fn new(
        of: &'p WholePath,
        relationships: Slot,
        batch: &Batch,
        row: usize,
        context: &mut Context<'_>,
    ) -> Result<Self, QueryError> {
        let mut reads: Vec<Slot> = of.expressions().flat_map(used).collect();
        reads.sort_unstable();
        reads.dedup();
        let values = batch.row(row, &reads);
        let mut length_max = Some(u32::MAX);
        for bound in &of.lengths {
            // What cannot be computed fails where a path is tested.
            let value = eval(&bound.value, &values, context).map(|value| value.get(0));
            if let Some(value) = known(value)? {
                length_max = length_max.min(longest(bound, &value));
            }
        }
        Ok(Self {
            of,
            relationships,
            known: values,
            length_max,
        })
    }

    fn holds(
        &mut self,
        path: &[RelationshipId],
        context: &mut Context<'_>,
    ) -> Result<bool, QueryError> {
        let list = path_list(path, context.view);
        self.known.set(self.relationships, Vector::Constant(list));
        for (slot, parts) in &self.of.paths {
            let path = eval(parts, &self.known, context)?.into_owned();
            self.known.set(*slot, path);
        }
        for test in &self.of.tests {
            let keep = eval(test, &self.known, context)?;
            if kernels::ternary(&keep, 0)? != Some(true) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// The shortest paths that meet the conditions, where none of those does that were found with the least `length`.
    fn others(
        &mut self,
        length: usize,
        (from, to): (NodeId, NodeId),
        max: u32,
        wants_all: bool,
        adjacent: &dyn Adjacent,
        context: &mut Context<'_>,
    ) -> Result<Vec<Vec<RelationshipId>>, QueryError> {
        // If one path was wanted, others that are as short have not been seen.
        let next = if wants_all || length == 0 {
            length + 1
        } else {
            length
        };
        let next = u32::try_from(next).unwrap_or(u32::MAX);
        let near = next.saturating_add(1).min(max);
        let mut trails = ByLength::new(to, adjacent);
        let mut filter =
            |path: &[RelationshipId], context: &mut Context<'_>| self.holds(path, context);
        let (found, goes_on) = trails.search(from, next..=near, wants_all, context, &mut filter)?;
        if !found.is_empty() || !goes_on || near == max {
            return Ok(found);
        }
        // Before it becomes long: is there anything between the ends that the path is to pass?
        if !self.of.passes.is_empty() {
            let between = trails.between(from, context)?;
            if !self.can_pass(from, &between, context)? {
                return Ok(Vec::new());
            }
        }
        let mut filter =
            |path: &[RelationshipId], context: &mut Context<'_>| self.holds(path, context);
        let found = trails.search(from, near + 1..=max, wants_all, context, &mut filter)?;
        Ok(found.0)
    }

    /// Whether everything that the path must pass is among some steps or the node where they begin.
    fn can_pass(
        &self,
        start: NodeId,
        steps: &[Step],
        context: &mut Context<'_>,
    ) -> Result<bool, QueryError> {
        for passed in &self.of.passes {
            let is_there = match passed {
                Passed::This(element) => {
                    let element = eval(element, &self.known, context).map(|value| value.get(0));
                    match known(element)? {
                        Some(Value::Node(node)) => {
                            node.id == start || steps.iter().any(|(id, _)| *id == node.id)
                        }
                        Some(Value::Relationship(of)) => steps.iter().any(|(_, id)| *id == of.id),
                        Some(_) => false,
                        None => true,
                    }
                }
                Passed::Some(each) => self.is_some(each, start, steps, context)?,
            };
            if !is_there {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Whether a test is true of some element; a test that fails says nothing.
    fn is_some(
        &self,
        each: &Each,
        start: NodeId,
        steps: &[Step],
        context: &mut Context<'_>,
    ) -> Result<bool, QueryError> {
        let view = context.view;
        let starts = each.is_node.then(|| node_vector(vec![start], view));
        let others = steps.chunks(BATCH_ROWS_MAX).map(|part| match each.is_node {
            true => node_vector(part.iter().map(|(node, _)| *node).collect(), view),
            false => relationship_vector(part.iter().map(|(_, id)| *id).collect(), view),
        });
        let sizes = [1]
            .into_iter()
            .take(usize::from(each.is_node))
            .chain(steps.chunks(BATCH_ROWS_MAX).map(<[Step]>::len));
        for (elements, rows) in starts.into_iter().chain(others).zip(sizes) {
            let mut batch = self.known.clone();
            batch.rows = rows;
            batch.set(each.item, elements);
            context.tick(rows)?;
            let standing = context.standing();
            let kept =
                eval(&each.test, &batch, context).and_then(|keep| kernels::selected(&keep, rows));
            match kept {
                Ok(Selected::Some(kept)) if kept.is_empty() => {}
                Ok(_) => return Ok(true),
                Err(QueryError::Runtime(_)) => {
                    context.return_to(&standing);
                    return Ok(true);
                }
                Err(error) => return Err(error),
            }
        }
        Ok(false)
    }
}

/// The greatest number of relationships that a bound allows, if any is allowed.
fn longest(bound: &LengthBound, value: &Value) -> Option<u32> {
    let greatest = match (bound.comparison, value) {
        (None, Value::List(items)) => {
            let numbers = items.iter().filter_map(|item| floor(item, false));
            numbers.max()?
        }
        (None, _) => return None,
        (Some(comparison), value) => floor(value, comparison == Comparison::Less)?,
    };
    let longest = greatest.saturating_sub(bound.excess);
    (longest >= 0).then(|| u32::try_from(longest).unwrap_or(u32::MAX))
}

/// The greatest integer that is no greater than a number, or less than it; none for what is no number.
fn floor(value: &Value, is_less: bool) -> Option<i64> {
    match value {
        Value::Int(number) => Some(number.saturating_sub(i64::from(is_less))),
        Value::Float(number) if number.is_nan() => None,
        Value::Float(number) => {
            let whole = number.floor();
            let is_exact = is_less && whole == *number;
            Some((whole as i64).saturating_sub(i64::from(is_exact)))
        }
        _ => None,
    }
}
