//! One aggregating call of an aggregation: its arguments, and which of them its accumulators are given.

use std::borrow::Cow;

use retrograph_graph::IntegerSum;
use retrograph_graph::value::{NodeRef, Value};
use smallvec::SmallVec;

use super::accumulators::Accumulators;
use super::distinct_count::Counted;
use super::lists::Lists;
use super::node_lists::NodeLists;
use super::rows::Rows;
use crate::base::error::QueryError;
use crate::exec::batch::{Batch, all_rows};
use crate::exec::context::Context;
use crate::exec::expressions::{cannot_fail, eval, eval_on};
use crate::exec::growing_vector::{Column, batches};
use crate::exec::hash::key_table::KeyTable;
use crate::exec::pipeline::Flow;
use crate::exec::spill::Part;
use crate::exec::spill::overflow::Overflow;
use crate::exec::vector::Vector;
use crate::functions::Aggregator;
use crate::plan::operator::AggregateCall;
use crate::plan::{Expression, Slot};

/// One aggregate of all groups.
pub(super) struct Aggregate {
    pub(super) accumulators: Accumulators,
    seen: Seen,
    /// Once the distinct values take too much memory: the rows with other values, in the slots [`SPILLED`].
    overflow: Option<Box<Overflow>>,
}

/// The argument, the second argument and the group of a spilled row.
const SPILLED: [Slot; 3] = [Slot(0), Slot(1), Slot(2)];

/// The arguments so far.
enum Seen {
    /// Without DISTINCT.
    Ignored,
    /// Of `count(DISTINCT x)` without groups, for as long as they are elements and integers. They are counted at the end.
    Counted(Counted),
    /// The same with groups, for as long as they are nodes.
    Nodes(NodeLists),
    /// Each followed by its group, if there are keys.
    Keys(KeyTable),
}

impl Aggregate {
    pub(super) fn new(call: &AggregateCall, has_keys: bool) -> Self {
        Self {
            accumulators: Accumulators::new(call.aggregator),
            overflow: None,
            seen: match call.aggregator {
                _ if !call.distinct => Seen::Ignored,
                Aggregator::Count if !has_keys => Seen::Counted(Counted::default()),
                Aggregator::Count => Seen::Nodes(NodeLists::default()),
                _ => Seen::Keys(KeyTable::new(call.arguments.len() + usize::from(has_keys))),
            },
        }
    }

    pub(super) fn clear(&mut self) {
        self.accumulators.resize(0);
        self.overflow = None;
        match &mut self.seen {
            Seen::Ignored => {}
            Seen::Counted(counted) => counted.clear(),
            Seen::Nodes(nodes) => *nodes = NodeLists::default(),
            Seen::Keys(keys) => keys.clear(),
        }
    }

    /// Its bytes for so many groups, without the values that it keeps.
    pub(super) fn bytes(&self, groups: usize) -> usize {
        let of_groups = match self.accumulators {
            Accumulators::Counts(_) => 8 * groups,
            _ => 64 * groups,
        };
        match &self.seen {
            Seen::Ignored => of_groups,
            Seen::Counted(counted) => counted.bytes(),
            Seen::Nodes(nodes) => of_groups + nodes.bytes(),
            Seen::Keys(keys) => of_groups + keys.bytes(),
        }
    }

    /// How many distinct values it has in a hash table.
    pub(super) fn hashed(&self) -> usize {
        match &self.seen {
            Seen::Keys(keys) => keys.len() as usize,
            _ => 0,
        }
    }

    /// Takes the rows of a batch, whose groups these are if there are keys; returns the bytes it has to remember for them.
    pub(super) fn push(
        &mut self,
        call: &AggregateCall,
        groups: Option<&[u32]>,
        batch: &Batch,
        context: &mut Context<'_>,
    ) -> Result<usize, QueryError> {
        let Some(first) = call.arguments.first() else {
            match groups {
                None => self.accumulators.count([(0, batch.rows as u64)]),
                Some(groups) => self
                    .accumulators
                    .count(groups.iter().map(|group| (*group as usize, 1))),
            }
            return Ok(0);
        };
        if let (Some(wanted), Accumulators::Lists(lists), Seen::Ignored) =
            (call.items_read, &mut self.accumulators, &self.seen)
        {
            return collect_first(wanted, first, lists, groups, batch, context);
        }
        if let Accumulators::Firsts(firsts) = &mut self.accumulators
            && !matches!(first, Expression::Slot(_))
            && cannot_fail(first, batch, context)
        {
            // It is read for no other rows.
            let group = |row: usize| groups.map_or(0, |groups| groups[row] as usize);
            return Ok(match &firsts.new_rows((0..batch.rows).map(group))[..] {
                [] => 0,
                new => firsts.add(&eval_on(first, batch, new, context)?, &all_rows(new.len())),
            });
        }
        let argument = eval(first, batch, context)?;
        let second = call
            .arguments
            .get(1)
            .map(|second| eval(second, batch, context))
            .transpose()?;
        if let (Some(overflow), Seen::Keys(keys)) = (&mut self.overflow, &self.seen) {
            let mut rows = Batch::of_rows(batch.rows);
            let columns = [
                Some(argument.into_owned()),
                second.map(Cow::into_owned),
                groups.map(group_column),
            ];
            let key = Vec::from_iter(columns.iter().flatten());
            let unknown = keys.unknown(&key, batch.rows);
            SPILLED
                .into_iter()
                .zip(columns)
                .for_each(|(slot, column)| rows.set(slot, column.unwrap_or_default()));
            return overflow.push(rows, &unknown, context).map(|()| 0);
        }
        self.add(Rows {
            count: batch.rows,
            argument: &argument,
            second: second.as_deref(),
            groups,
        })
    }

    pub(super) const fn has_spilled(&self) -> bool {
        self.overflow.is_some()
    }

    /// Remembers no more distinct values if those so far take too much.
    #[inline]
    pub(super) fn spill_if_large(
        &mut self,
        call: &AggregateCall,
        has_groups: bool,
        context: &mut Context<'_>,
    ) {
        if let (None, Seen::Keys(keys)) = (&self.overflow, &self.seen)
            && context.should_spill(keys.bytes(), 0)
        {
            let are_used = [true, call.arguments.len() > 1, has_groups];
            let slots = SPILLED
                .into_iter()
                .zip(are_used)
                .filter_map(|(slot, is_used)| is_used.then_some(slot));
            self.overflow = Overflow::open("Aggregate", slots.collect(), keys.bytes(), context);
        }
    }

    /// Takes the distinct values among those that were spilled. Returns the bytes that it has been charged for them.
    pub(super) fn add_spilled(&mut self, context: &mut Context<'_>) -> Result<usize, QueryError> {
        let (Some(overflow), Seen::Keys(keys)) = (self.overflow.take(), &mut self.seen) else {
            return Ok(0);
        };
        keys.clear();
        let mut charged = 0;
        overflow.drain_distinct(context, &mut |Part { rows, .. }, context| {
            let [argument, second, groups] =
                SPILLED.map(|slot| Some(rows.column(slot)).filter(|it| !it.is_absent()));
            let group = |groups: &Vector, row| groups.integer_at(row) as u32;
            let groups =
                groups.map(|groups| Vec::from_iter((0..rows.rows).map(|row| group(groups, row))));
            let argument = argument.unwrap_or(&Vector::Absent);
            let grown = self.accumulators.add(Rows {
                count: rows.rows,
                argument,
                second,
                groups: groups.as_deref(),
            })?;
            charged += grown;
            context.charge("Aggregate", grown).map(|()| Flow::More)
        })?;
        Ok(charged)
    }

    /// Takes so many rows of the only group, and the next of some sums if it adds up.
    pub(super) fn push_sum(&mut self, rows: usize, sums: &mut impl Iterator<Item = IntegerSum>) {
        match &mut self.accumulators {
            Accumulators::Sums(own) => own.add_integers(sums.next().unwrap_or_default()),
            counts => counts.count([(0, rows as u64)]),
        }
    }

    fn add(&mut self, rows: Rows<'_>) -> Result<usize, QueryError> {
        let is_kept = match (&mut self.seen, rows.groups) {
            (Seen::Counted(counted), _) => counted.add(rows.argument, rows.count),
            (Seen::Nodes(nodes), Some(groups)) => nodes.add(rows.argument, groups),
            _ => false,
        };
        if is_kept {
            return Ok(0);
        }
        self.make_keys();
        let Seen::Keys(keys) = &mut self.seen else {
            return self.accumulators.add(rows);
        };
        let groups = rows.groups.map(group_column);
        let columns: SmallVec<&Vector, 3> = [rows.argument]
            .into_iter()
            .chain(rows.second)
            .chain(&groups)
            .collect();
        let new = keys.numbers(&columns, rows.count).new;
        if let Accumulators::Counts(_) = self.accumulators {
            let new = new.into_iter().map(|row| row as usize);
            self.accumulators
                .count(new.map(|row| (rows.group(row), (!rows.argument.is_null(row)).into())));
            return Ok(0);
        }
        self.accumulators.add(Rows {
            count: new.len(),
            argument: &rows.argument.gather(&new),
            second: rows.second.map(|second| second.gather(&new)).as_ref(),
            groups: groups_of(rows.groups, &new).as_deref(),
        })
    }

    /// Turns what was counted into keys, so that other values can join them.
    fn make_keys(&mut self) {
        if let Seen::Counted(counted) = &self.seen {
            let mut keys = KeyTable::new(1);
            counted.values().for_each(|value| _ = keys.number(&[value]));
            self.accumulators.count([(0, counted.len())]);
            self.seen = Seen::Keys(keys);
        } else if let Seen::Nodes(nodes) = &mut self.seen {
            let mut keys = KeyTable::new(2);
            for (group, ids) in nodes.take().enumerate() {
                self.accumulators.count([(group, ids.len() as u64)]);
                for id in ids {
                    keys.number(&[
                        Value::Node(NodeRef { id, view: 0 }),
                        Value::Int(group as i64),
                    ]);
                }
            }
            self.seen = Seen::Keys(keys);
        }
    }

    /// Takes what another has seen, whose groups have these numbers here.
    pub(super) fn merge(
        &mut self,
        mut other: Self,
        numbers: &[u32],
        has_keys: bool,
    ) -> Result<(), QueryError> {
        if let (Seen::Counted(counted), Seen::Counted(more)) = (&mut self.seen, &other.seen) {
            counted.merge(more);
            return Ok(());
        }
        if let (Seen::Nodes(nodes), Seen::Nodes(more)) = (&mut self.seen, &other.seen) {
            nodes.merge(more, numbers);
            return Ok(());
        }
        other.accumulators.resize(numbers.len());
        self.make_keys();
        other.make_keys();
        // A count knows no order, so the fewer values are looked up among the others.
        if let (Accumulators::Counts(_), Seen::Keys(keys), Seen::Keys(more)) =
            (&self.accumulators, &self.seen, &other.seen)
            && !has_keys
            && keys.len() < more.len()
        {
            std::mem::swap(self, &mut other);
        }
        let Seen::Keys(keys) = other.seen else {
            self.accumulators.merge(other.accumulators, numbers);
            return Ok(());
        };
        for (mut columns, count) in batches(keys.into_columns()) {
            let groups = match columns.pop_if(|_| has_keys) {
                Some(Vector::Int { values, .. }) => Some(Vec::from_iter(
                    values.iter().map(|group| numbers[*group as usize]),
                )),
                _ => None,
            };
            self.add(Rows {
                count,
                argument: &columns[0],
                second: columns.get(1),
                groups: groups.as_deref(),
            })?;
        }
        Ok(())
    }

    /// Takes out the result of each group.
    pub(super) fn finish(&mut self) -> Result<Column, QueryError> {
        match &mut self.seen {
            Seen::Counted(counted) => self.accumulators.count([(0, counted.len())]),
            Seen::Nodes(nodes) => {
                let counts = nodes.take().map(|ids| ids.len() as u64);
                self.accumulators.count(counts.enumerate());
            }
            Seen::Ignored | Seen::Keys(_) => {}
        }
        self.accumulators.finish()
    }
}

fn group_column(groups: &[u32]) -> Vector {
    Vector::ints(groups.iter().map(|group| (*group).into()).collect())
}

/// The groups of some rows, if there are keys.
fn groups_of(groups: Option<&[u32]>, rows: &[u32]) -> Option<Vec<u32>> {
    groups.map(|groups| rows.iter().map(|row| groups[*row as usize]).collect())
}

/// Gives items to the groups of a `collect` that have fewer than are wanted; returns the bytes of these.
fn collect_first(
    wanted: usize,
    item: &Expression,
    lists: &mut Lists,
    groups: Option<&[u32]>,
    batch: &Batch,
    context: &mut Context<'_>,
) -> Result<usize, QueryError> {
    let mut rows = all_rows(batch.rows);
    if cannot_fail(item, batch, context) {
        // Lists and maps are never null, so it is known beforehand which rows fill a group.
        let is_known = matches!(item, Expression::List(_) | Expression::Map(_));
        let mut coming = foldhash::HashMap::<u32, usize>::default();
        rows.retain(|row| {
            let group = groups.map_or(0, |groups| groups[*row as usize]);
            let lacking = wanted.saturating_sub(lists.length(group as usize));
            if lacking == 0 || !is_known {
                return lacking > 0;
            }
            let count = coming.entry(group).or_default();
            *count += 1;
            *count <= lacking
        });
    }
    if rows.is_empty() {
        return Ok(0);
    }
    let (items, groups) = (
        eval_on(item, batch, &rows, context)?,
        groups_of(groups, &rows),
    );
    Ok(lists.add(
        Rows {
            count: rows.len(),
            argument: &items,
            second: None,
            groups: groups.as_deref(),
        },
        wanted,
    ))
}
