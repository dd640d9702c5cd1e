//! Memoisation of parts that give one value for a row. The rows with new keys are computed together.

use retrograph_graph::value::Value;

use super::key::{Arguments, ByKey, Key, key_bytes};
use super::{Entry, Memoize, Site, Table, at};
use crate::base::error::QueryError;
use crate::exec::batch::Batch;
use crate::exec::caches::address;
use crate::exec::context::Context;
use crate::exec::operators::subquery::Compute;
use crate::exec::vector::{Vector, value_bytes};
use crate::plan::expression::SubqueryResult;
use crate::plan::purity::is_steady;
use crate::plan::slots::hops;
use crate::plan::{Pipeline, Slot};
use crate::rules::Rule;

/// Keeping the value of a row takes about as long as so many ticks.
const ROW_TICKS: u64 = 32;

/// So many rows are tried before it is asked whether that pays.
const ROWS_TRIED: u64 = 32;

/// Keeping values may cost this part of computing them, beyond what it saves.
const WASTED_PART: u64 = 16;

/// No more is kept until a row has been spared its run.
const UNUSED_BYTES_MAX: usize = 8 << 20;

/// What tells whether looking the keys of a subquery up pays.
#[derive(Default)]
pub(super) struct Hits {
    /// How many rows were looked up, and how many of them were spared a run.
    asked: u64,
    spared: u64,
    /// How many rows were computed, and the ticks of that.
    computed: u64,
    ticks: u64,
}

/// The values of a subquery that reads some slots.
pub(crate) fn of_subquery(
    (pipeline, result): (&Pipeline, &SubqueryResult),
    slots: &[Slot],
    batch: &Batch,
    context: &mut Context<'_>,
    compute: &mut Compute<'_>,
) -> Result<Vector, QueryError> {
    let are_alike = batch
        .columns(slots)
        .all(|(_, column)| matches!(column, Vector::Constant(_)));
    let has_arguments = batch.columns(slots).next().is_some();
    let rows_tried = context.rules.threshold(ROWS_TRIED, 0);
    if batch.rows == 0
        || !context.rules.allows(Rule::MemoizeSubquery)
        || has_arguments && batch.rows as u64 + context.ticks() / ROW_TICKS <= rows_tried
    {
        return compute(batch, context);
    }
    let find = || match result {
        SubqueryResult::Collect(item) if !is_steady(item) => None,
        SubqueryResult::Collect(item) => Arguments::of(&pipeline.steps, [&**item]),
        _ => Arguments::of(&pipeline.steps, []),
    };
    at(
        Site::Subquery(address(pipeline)),
        context,
        |memoize, context| {
            let Memoize {
                arguments,
                table,
                hits,
                ..
            } = memoize;
            // A few first rows may be all, as after a LIMIT. Whether their nodes are connected is found sooner than stored.
            let are_few = hits.computed == 0 && batch.rows as u64 <= rows_tried;
            if are_few && !are_alike && hops(pipeline) == Some(0) {
                return hits.compute(batch, context, compute);
            }
            match arguments.get_or_init(find) {
                None => compute(batch, context),
                Some(arguments) if are_alike => {
                    if batch.rows > 1 {
                        context.rules.note(Rule::MemoizeSubquery);
                    }
                    let one = table.values(
                        hits,
                        (arguments, slots),
                        &batch.row(0, slots),
                        context,
                        compute,
                    );
                    one.map(|one| Vector::Constant(one.get(0)))
                }
                Some(arguments) => table.values(hits, (arguments, slots), batch, context, compute),
            }
        },
    )
}

impl Hits {
    fn pays(&self) -> bool {
        let saved = self
            .spared
            .saturating_mul(ROW_TICKS + self.ticks / self.computed.max(1));
        self.asked.saturating_sub(ROWS_TRIED) * ROW_TICKS
            <= saved.saturating_add(self.ticks / WASTED_PART)
    }

    fn compute(
        &mut self,
        batch: &Batch,
        context: &mut Context<'_>,
        compute: &mut Compute<'_>,
    ) -> Result<Vector, QueryError> {
        let before = context.ticks();
        let values = compute(batch, context);
        self.computed += batch.rows as u64;
        self.ticks += context.ticks().saturating_sub(before);
        values
    }
}

impl Table {
    /// The values of the rows of a batch.
    fn values(
        &mut self,
        hits: &mut Hits,
        (arguments, slots): (&Arguments, &[Slot]),
        batch: &Batch,
        context: &mut Context<'_>,
        compute: &mut Compute<'_>,
    ) -> Result<Vector, QueryError> {
        if !hits.pays() {
            return hits.compute(batch, context, compute);
        }
        if !self.is_current(context) {
            self.clear(context);
        }
        let keys = arguments.keys(batch, context)?;
        hits.asked += batch.rows as u64;
        // The first row with each new key, and for each row its value or its place among those.
        let (mut new, mut rows, mut found) = (ByKey::default(), Vec::new(), Vec::new());
        for row in 0..batch.rows {
            let Some(key) = keys.as_ref().and_then(|keys| keys.of(row)) else {
                return hits.compute(batch, context, compute);
            };
            found.push(self.value(&key).ok_or_else(|| {
                *new.entry(key).or_insert_with(|| {
                    rows.push(row as u32);
                    rows.len() - 1
                })
            }));
        }
        hits.spared += (batch.rows - rows.len()) as u64;
        if rows.len() < batch.rows {
            context.rules.note(Rule::MemoizeSubquery);
        }
        let mut computed = Vector::Absent;
        if !rows.is_empty() {
            let firsts = batch.gather(&rows, slots);
            computed = hits.compute(&firsts, context, compute)?;
            let each =
                (new.iter()).map(|(key, at)| key_bytes(key) + value_bytes(&computed.value(*at)));
            let bytes = each.sum::<usize>();
            if (hits.spared > 0 || self.charged + bytes <= UNUSED_BYTES_MAX)
                && self.charge(bytes, context)
            {
                let new = new.into_iter();
                self.entries
                    .extend(new.map(|(key, at)| (key, Entry::Value(computed.get(at)))));
            }
        }
        let values = found
            .into_iter()
            .map(|value| value.unwrap_or_else(|at| computed.get(at)));
        Ok(Vector::from_values(values.collect()))
    }

    /// The value of a key of large values, which takes the place of all other keys. The value is stored only once the key
    /// has come twice: a list that is held here cannot be extended in place.
    pub(super) fn latest_value(
        &mut self,
        (key, key_bytes): (Key, usize),
        is_repeated: bool,
        context: &mut Context<'_>,
        compute: impl FnOnce(&mut Context<'_>) -> Result<Value, QueryError>,
    ) -> Result<Value, QueryError> {
        let was_seen = match self.entries.get(&key).filter(|_| self.is_current(context)) {
            Some(Entry::Value(value)) => {
                context.rules.note(Rule::MemoizeExpression);
                return Ok(value.clone());
            }
            entry => entry.is_some(),
        };
        self.clear(context);
        let value = compute(context)?;
        let room = context.memo_room();
        let (entry, bytes) = match (was_seen || is_repeated)
            .then(|| room_behind(room, &value))
            .flatten()
        {
            Some(left) => (Entry::Value(value.clone()), room - left),
            None => (Entry::Seen, 0),
        };
        if self.charge(key_bytes + bytes, context) {
            self.entries.insert(key, entry);
        }
        Ok(value)
    }

    fn value(&self, key: &Key) -> Option<Value> {
        match self.entries.get(key)? {
            Entry::Value(value) => Some(value.clone()),
            Entry::Seen | Entry::Rows(_) => None,
        }
    }
}

/// The bytes that a value leaves of so many; none if it does not fit. It may have one long list in many places, so the count ends there.
fn room_behind(room: usize, value: &Value) -> Option<usize> {
    match value {
        Value::List(items) => items
            .iter()
            .try_fold(room.checked_sub(size_of_val(&items[..]))?, room_behind),
        Value::Map(map) => map.values().try_fold(
            room.checked_sub(3 * size_of::<Value>() * map.len())?,
            room_behind,
        ),
        other => room.checked_sub(other.heap_bytes()),
    }
}
