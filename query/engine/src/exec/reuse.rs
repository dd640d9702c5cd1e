//! Steps that are run again and again for the same [key](super::arguments): what they give is recorded, and used for later rows.
//!
//! The first row with a key is run as usual. The second one is recorded, and it and all later ones are answered from the record. A
//! batch is cut into *stretches* of rows of one kind, which go on in their order. So rows and errors are those of a usual run.

mod budget;
pub(super) mod extremes;
pub(super) mod steps;

use std::hash::BuildHasher;
use std::ops::Range;

use self::budget::Budget;
use super::arguments::{Arguments, ByKey, Key, Keys, key_bytes};
use super::batch::{All, BATCH_ROWS_MAX, Batch};
use super::context::Context;
use super::memo::{View, view_of};
use super::pipeline::Flow;
use crate::base::error::QueryError;

/// Nothing is looked for before an execution has done so much work, unless much is expected.
const TICKS_MIN: u64 = 1 << 16;

/// What the records of all steps of an execution may take. It counts towards no limit, so that no query fails for it.
const BYTES_MAX: usize = 8 << 20;

/// A record has so many rows at most.
const ROWS_MAX: usize = 4 * BATCH_ROWS_MAX;

/// So many keys are remembered that have no record yet.
const SEEN_KEYS: usize = 4096;

/// Whether an execution has worked so long, or expects so many rows of a step, that records may pay.
#[inline]
fn is_due(context: &Context<'_>, expected: impl FnOnce() -> f64) -> bool {
    context.ticks() >= TICKS_MIN || expected() >= TICKS_MIN as f64
}

/// What is recorded and reused.
trait Work {
    /// What decides its results; none if they must not be reused.
    fn arguments(&self) -> Option<Arguments>;

    /// Does it for some rows.
    fn run(&mut self, batch: Batch, context: &mut Context<'_>) -> Result<Flow, QueryError>;

    /// What it gives for one row, and the bytes of that. None if that fails, or is of no use or beyond the bounds.
    fn record(
        &mut self,
        row: Batch,
        bounds: Bounds,
        context: &mut Context<'_>,
    ) -> Result<Option<(Batch, usize)>, QueryError>;

    /// Takes rows of a batch, each with a recorded row.
    fn reuse(
        &mut self,
        batch: &Batch,
        rows: &[u32],
        recorded: Batch,
        context: &mut Context<'_>,
    ) -> Result<Flow, QueryError>;

    /// Drops what it keeps beside the recorded rows.
    fn forget(&mut self) {}
}

/// What making a record may take.
#[derive(Clone, Copy)]
struct Bounds {
    bytes: usize,
    /// Work that has run to its end for the key need not heed it.
    ticks: u64,
}

/// The places of the rows of a key, and the ticks that it took to find them.
#[derive(Clone)]
struct Record {
    places: Range<u32>,
    ticks: u64,
}

/// What is kept for one [`Work`].
#[derive(Default)]
struct Reuse {
    budget: Budget,
    /// None until keys are first looked at, and if they never are.
    arguments: Option<Arguments>,
    records: Records,
}

#[derive(Default)]
struct Records {
    view: Option<View>,
    /// Hashes of keys that have had a run, each in a place that its last bits tell.
    seen: Vec<u64>,
    /// None for a key that is to be run each time.
    of_keys: ByKey<Option<Record>>,
    rows: Batch,
    bytes: usize,
}

impl Reuse {
    /// Has the work done for the rows of a batch.
    fn run(
        &mut self,
        work: &mut impl Work,
        mut batch: Batch,
        context: &mut Context<'_>,
    ) -> Result<Flow, QueryError> {
        if self.records.view != Some(view_of(context)) {
            self.records.clear(work, context);
        }
        let (count, mut next, mut flow) = (batch.rows, 0, Flow::More);
        while next < count && flow == Flow::More {
            let first = next;
            if self.budget.looks_up() {
                (next, flow) = self.by_keys(work, &batch, first, context)?;
                continue;
            }
            next += self.budget.part(count - first);
            let part = match next - first == count {
                true => std::mem::take(&mut batch),
                false => batch.part(first..next, &All),
            };
            let before = context.ticks();
            flow = work.run(part, context)?;
            let ticks = context.ticks().saturating_sub(before);
            self.budget.measure(next - first, ticks);
        }
        // What later steps have written meanwhile is not seen here.
        self.records.view = Some(view_of(context));
        Ok(flow)
    }

    /// Does it for the rows from one on, for as long as the budget lasts. Gives the row behind them.
    fn by_keys(
        &mut self,
        work: &mut impl Work,
        batch: &Batch,
        mut next: usize,
        context: &mut Context<'_>,
    ) -> Result<(usize, Flow), QueryError> {
        if self.arguments.is_none() {
            self.arguments = work.arguments();
        }
        let keys = self.arguments.as_ref().map(|it| it.keys(batch, context));
        let Some(keys) = keys.transpose()?.flatten() else {
            self.budget.give_up();
            return Ok((next, Flow::More));
        };
        let mut stretches = Stretches {
            budget: &mut self.budget,
            records: &mut self.records,
            batch,
            keys,
        };
        let mut flow = Flow::More;
        while next < batch.rows && flow == Flow::More && stretches.budget.looks_up() {
            (next, flow) = stretches.next(work, next, context)?;
        }
        Ok((next, flow))
    }
}

impl Records {
    fn clear(&mut self, work: &mut impl Work, context: &mut Context<'_>) {
        context.memo().recorded_bytes -= self.bytes;
        *self = Self::default();
        work.forget();
    }

    fn take_room(&mut self, bytes: usize, context: &mut Context<'_>) {
        self.bytes += bytes;
        context.memo().recorded_bytes += bytes;
    }

    /// The place of a key among those that were seen, and its hash.
    fn place_of(&self, key: &Key) -> (usize, u64) {
        let hash = self.of_keys.hasher().hash_one(key);
        (hash as usize % SEEN_KEYS, hash)
    }

    fn has_seen(&self, key: &Key) -> bool {
        let (place, hash) = self.place_of(key);
        self.seen.get(place) == Some(&hash)
    }

    /// Whether a key is to be run as usual. From then on it has been seen.
    fn needs_run(&mut self, key: &Key) -> bool {
        if let Some(record) = self.of_keys.get(key) {
            return record.is_none();
        }
        let (place, hash) = self.place_of(key);
        self.seen.resize(SEEN_KEYS, 0);
        std::mem::replace(&mut self.seen[place], hash) != hash
    }
}

/// The bytes that records may still take.
pub(super) fn room(context: &mut Context<'_>) -> usize {
    (BYTES_MAX.min(context.memo_room())).saturating_sub(context.memo().recorded_bytes)
}

/// A batch whose keys are looked up.
struct Stretches<'s> {
    budget: &'s mut Budget,
    records: &'s mut Records,
    batch: &'s Batch,
    keys: Keys<'s>,
}

impl Stretches<'_> {
    /// Does the work for the stretch that begins at a row. Gives the row behind it.
    fn next(
        &mut self,
        work: &mut impl Work,
        first: usize,
        context: &mut Context<'_>,
    ) -> Result<(usize, Flow), QueryError> {
        if room(context) == 0 {
            self.records.clear(work, context);
        }
        let mut found = Vec::new();
        while first + found.len() < self.batch.rows
            && self.budget.looks_up()
            && let Some(record) = self.record_of(work, first + found.len(), context)?
        {
            self.budget.spare(record.ticks, record.places.len());
            found.push(record.places);
        }
        let done = match found.len() {
            0 => self.run(work, first, context),
            count => (self.reuse(work, first, found, context)).map(|flow| (first + count, flow)),
        };
        self.budget.end_stretch();
        if !matches!(done, Ok((_, Flow::More))) {
            // A run that was cut short may have no end.
            self.records.seen.clear();
        }
        done
    }

    /// The record of a row, which is made if its key has been seen.
    fn record_of(
        &mut self,
        work: &mut impl Work,
        row: usize,
        context: &mut Context<'_>,
    ) -> Result<Option<Record>, QueryError> {
        let Some(key) = self.keys.of(row) else {
            return Ok(None);
        };
        if let Some(record) = self.records.of_keys.get(&key) {
            return Ok(record.clone());
        }
        if !self.records.has_seen(&key) || room(context) == 0 {
            return Ok(None);
        }
        let bounds = Bounds {
            bytes: BYTES_MAX.min(context.memo_room()),
            ticks: self.budget.ticks_allowed(),
        };
        let before = context.ticks();
        let made = work.record(self.batch.row(row, &All), bounds, context)?;
        let ticks = context.ticks().saturating_sub(before);
        self.budget.record(ticks);
        if made.is_none() && ticks > bounds.ticks {
            return Ok(None);
        }
        let record = made.map(|(rows, bytes)| {
            let first = self.records.rows.rows as u32;
            if rows.rows > 0 {
                self.records.rows.append(&rows, &All);
            }
            self.records.take_room(bytes, context);
            Record {
                places: first..first + rows.rows as u32,
                ticks,
            }
        });
        (self.records).take_room(key_bytes(&key) + size_of::<Record>(), context);
        self.records.of_keys.insert(key, record.clone());
        Ok(record)
    }

    /// Runs a row as usual, and those behind it whose keys need that.
    fn run(
        &mut self,
        work: &mut impl Work,
        first: usize,
        context: &mut Context<'_>,
    ) -> Result<(usize, Flow), QueryError> {
        let mut end = first;
        while end < self.batch.rows && self.budget.looks_up() {
            if (self.keys.of(end)).is_some_and(|key| !self.records.needs_run(&key)) {
                break;
            }
            self.budget.look_up();
            end += 1;
        }
        end = end.max(first + 1);
        let before = context.ticks();
        let flow = work.run(self.batch.part(first..end, &All), context)?;
        self.budget.run(context.ticks().saturating_sub(before));
        Ok((end, flow))
    }

    /// Gives the rows from one on the recorded rows at some places each.
    fn reuse(
        &self,
        work: &mut impl Work,
        first: usize,
        places: Vec<Range<u32>>,
        context: &mut Context<'_>,
    ) -> Result<Flow, QueryError> {
        context.tick(places.len())?;
        let each = (first as u32..).zip(places);
        let mut pairs = each.flat_map(|(row, places)| places.map(move |place| (row, place)));
        loop {
            let (rows, places): (Vec<_>, Vec<_>) = pairs.by_ref().take(BATCH_ROWS_MAX).unzip();
            if rows.is_empty() {
                return Ok(Flow::More);
            }
            let recorded = self.records.rows.gather_all(&places);
            if work.reuse(self.batch, &rows, recorded, context)? == Flow::Stop {
                return Ok(Flow::Stop);
            }
        }
    }
}
