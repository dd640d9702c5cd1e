//! Memoisation of parts that give rows: what a part gives for a key is recorded, and used for later rows.
//!
//! The first row with a key is run as usual. The second one is recorded, and it and all later ones are answered from the record. A
//! batch is cut into *stretches* of rows of one kind, which go on in their order. So rows and errors are those of a usual run.

use std::cell::OnceCell;
use std::hash::BuildHasher;
use std::ops::Range;

use super::budget::Budget;
use super::key::{Arguments, Key, Keys, key_bytes};
use super::{Entry, Memoize, Shape, Table};
use crate::base::error::QueryError;
use crate::exec::batch::{All, BATCH_ROWS_MAX, Batch};
use crate::exec::context::Context;
use crate::exec::pipeline::Flow;
use crate::rules::Rule;

/// Nothing is looked for before an execution has done so much work, unless much is expected.
const TICKS_MIN: u64 = 1 << 16;

/// What the records of one site may take, if the query has that much room.
const BYTES_MAX: usize = 8 << 20;

/// A record has so many rows at most.
pub(super) const ROWS_MAX: usize = 4 * BATCH_ROWS_MAX;

/// So many keys are remembered that have no record yet.
const SEEN_KEYS: usize = 4096;

/// Whether an execution has worked so long, or expects so many rows of a step, that records may pay.
#[inline]
pub(super) fn is_due(rule: Rule, context: &Context<'_>, expected: impl FnOnce() -> f64) -> bool {
    let ticks_min = context.rules.threshold(TICKS_MIN, 0);
    (context.ticks() >= ticks_min || expected() >= ticks_min as f64) && context.rules.allows(rule)
}

/// What is recorded and reused.
pub(super) trait Work {
    /// The rule that it belongs to.
    const RULE: Rule;
    /// How many rows are run at first to learn what a row costs.
    const SAMPLE_ROWS_FIRST: usize = 8;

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

    /// Whether recorded rows are of no use any more.
    fn refuses_records(&mut self) -> bool {
        false
    }

    /// Drops what it keeps beside the recorded rows.
    fn forget(&mut self) {}
}

/// What making a record may take.
#[derive(Clone, Copy)]
pub(super) struct Bounds {
    pub(super) bytes: usize,
    /// Work that has run to its end for the key need not heed it.
    pub(super) ticks: u64,
}

/// The places of the rows of a key, and the ticks that it took to find them.
#[derive(Clone)]
pub(super) struct Record {
    places: Range<u32>,
    ticks: u64,
}

/// The recorded rows of a table.
#[derive(Default)]
pub(super) struct Records {
    /// Hashes of keys that have had a run, each in a place that its last bits tell.
    seen: Vec<u64>,
    rows: Batch,

    /// Whether there is no room for the next record.
    is_full: bool,
}

/// The operator of a site, as it gives rows.
pub(super) struct Rows<'m> {
    arguments: &'m OnceCell<Option<Arguments>>,
    table: &'m mut Table,
    budget: &'m mut Option<Budget>,
}

impl Memoize {
    /// The shape of its site, which the work needs, and the rest, which runs that work.
    pub(super) fn rows(&mut self) -> (&mut OnceCell<Option<Shape>>, Rows<'_>) {
        let rows = Rows {
            arguments: &self.arguments,
            table: &mut self.table,
            budget: &mut self.budget,
        };
        (&mut self.shape, rows)
    }
}

impl Rows<'_> {
    /// Has the work done for the rows of a batch.
    pub(super) fn run<W: Work>(
        self,
        work: &mut W,
        mut batch: Batch,
        context: &mut Context<'_>,
    ) -> Result<Flow, QueryError> {
        let Self {
            arguments,
            table,
            budget,
        } = self;
        let budget = budget.get_or_insert_with(|| {
            context
                .rules
                .threshold(Budget::new(W::SAMPLE_ROWS_FIRST), Budget::unlimited())
        });
        if !table.is_current(context) {
            table.clear_records(work, context);
        }
        let (count, mut next, mut flow) = (batch.rows, 0, Flow::More);
        while next < count && flow == Flow::More {
            if budget.looks_up() {
                let keys = arguments
                    .get_or_init(|| work.arguments())
                    .as_ref()
                    .map(|arguments| arguments.keys(&batch, context));
                let Some(keys) = keys.transpose()?.flatten() else {
                    budget.give_up();
                    continue;
                };
                let mut stretches = Stretches {
                    budget,
                    table,
                    batch: &batch,
                    keys,
                };
                while next < count && flow == Flow::More && stretches.budget.looks_up() {
                    (next, flow) = stretches.next(work, next, context)?;
                }
                continue;
            }
            let first = next;
            next += budget.part(count - first);
            let part = match next - first == count {
                true => std::mem::take(&mut batch),
                false => batch.part(first..next, &All),
            };
            let before = context.ticks();
            flow = work.run(part, context)?;
            budget.measure(next - first, context.ticks().saturating_sub(before));
        }
        // What later steps have written meanwhile is not seen here.
        table.follow(context);
        Ok(flow)
    }
}

impl Table {
    fn clear_records(&mut self, work: &mut impl Work, context: &mut Context<'_>) {
        self.clear(context);
        work.forget();
    }

    /// Drops the records, and goes on knowing which keys have been seen.
    fn make_room(&mut self, work: &mut impl Work, context: &mut Context<'_>) {
        let seen = std::mem::take(&mut self.records.seen);
        self.clear_records(work, context);
        if self.take_room(size_of_val(&seen[..]), context) {
            self.records.seen = seen;
        }
    }

    /// Takes memory for records. If there is none, all are dropped before the next stretch.
    fn take_room(&mut self, bytes: usize, context: &mut Context<'_>) -> bool {
        self.records.is_full |= self.charged >= BYTES_MAX || !self.charge(bytes, context);
        !self.records.is_full
    }

    /// The place of a key among those that were seen, and its hash.
    fn place_of(&self, key: &Key) -> (usize, u64) {
        let hash = self.entries.hasher().hash_one(key);
        (hash as usize % SEEN_KEYS, hash)
    }

    fn has_seen(&self, key: &Key) -> bool {
        let (place, hash) = self.place_of(key);
        self.records.seen.get(place) == Some(&hash)
    }

    /// Whether a key is to be run as usual. From then on it has been seen.
    fn needs_run(&mut self, key: &Key, context: &mut Context<'_>) -> bool {
        if let Some(entry) = self.entries.get(key) {
            return !matches!(entry, Entry::Rows(_));
        }
        if self.records.seen.is_empty() {
            if !self.take_room(SEEN_KEYS * size_of::<u64>(), context) {
                return true;
            }
            self.records.seen.resize(SEEN_KEYS, 0);
        }
        let (place, hash) = self.place_of(key);
        std::mem::replace(&mut self.records.seen[place], hash) != hash
    }
}

/// A batch whose keys are looked up.
struct Stretches<'s> {
    budget: &'s mut Budget,
    table: &'s mut Table,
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
        if work.refuses_records() {
            self.budget.give_up();
            return Ok((first, Flow::More));
        }
        if self.table.records.is_full {
            self.table.make_room(work, context);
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
            self.table.records.seen.fill(0);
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

        match self.table.entries.get(&key) {
            Some(Entry::Rows(record)) => return Ok(Some(record.clone())),
            None if self.table.has_seen(&key) && !self.table.records.is_full => {}
            _ => return Ok(None),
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
        // If other records have taken the room, they are dropped, and the key is tried again.
        if made.is_none() && bounds.bytes < BYTES_MAX && self.table.records.rows.rows > 0 {
            self.table.records.is_full = true;
            return Ok(None);
        }
        let bytes = made.as_ref().map_or(0, |(_, bytes)| *bytes);
        if !self
            .table
            .take_room(bytes + key_bytes(&key) + size_of::<Entry>(), context)
        {
            return Ok(None);
        }
        let record = made.map(|(rows, _)| {
            let all = &mut self.table.records.rows;
            let first = all.rows as u32;
            if rows.rows > 0 {
                all.append(&rows, &All);
            }
            Record {
                places: first..first + rows.rows as u32,
                ticks,
            }
        });
        self.table
            .entries
            .insert(key, record.clone().map_or(Entry::Seen, Entry::Rows));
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
            if (self.keys.of(end)).is_some_and(|key| !self.table.needs_run(&key, context)) {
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
    fn reuse<W: Work>(
        &self,
        work: &mut W,
        first: usize,
        places: Vec<Range<u32>>,
        context: &mut Context<'_>,
    ) -> Result<Flow, QueryError> {
        context.rules.note(W::RULE);
        context.tick(places.len())?;
        let each = (first as u32..).zip(places);
        let mut pairs = each.flat_map(|(row, places)| places.map(move |place| (row, place)));
        loop {
            let (rows, places): (Vec<_>, Vec<_>) = pairs.by_ref().take(BATCH_ROWS_MAX).unzip();
            if rows.is_empty() {
                return Ok(Flow::More);
            }
            let recorded = self.table.records.rows.gather_all(&places);
            if work.reuse(self.batch, &rows, recorded, context)? == Flow::Stop {
                return Ok(Flow::Stop);
            }
        }
    }
}
