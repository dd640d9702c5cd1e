//! A part of a pattern for rows that [need not be crossed](crate::optimize::aggregate::pattern_factorization) with all of its matches.
//!
//! It runs for a row whose nodes are new. Later rows with these nodes get a copy of the first match, in their own place.
//! That costs as much as some matches for each row. So where few are expected, it begins once a batch has taken much work.

use std::iter::Peekable;
use std::vec::IntoIter;

use retrograph_graph::value::{Value, ViewNumber};

use super::optional_factorization::in_succession;
use crate::base::error::QueryError;
use crate::exec::batch::{All, Batch};
use crate::exec::context::Context;
use crate::exec::hash::key_table::KeyTable;
use crate::exec::live_slots::Live;
use crate::exec::pipeline::{Flow, Rest, State, begin, push, states_of};
use crate::exec::vector::Vector;
use crate::optimize::aggregate::pattern_factorization::has_many_matches;
use crate::plan::{Pipeline, Slot};

/// What is known of earlier rows is forgotten once it takes more.
const KNOWN_BYTES_MAX: usize = 4 << 20;

/// So many ticks for each row of a batch are much work.
const ROW_TICKS_MANY: u64 = 256;

/// The state of the step.
pub(crate) struct MatchOnce {
    states: Vec<State>,
    known: Known,
    /// Whether it has begun to spare rows the part.
    is_sparing: bool,
}

/// The keys that rows have had, and their first matches.
#[derive(Default)]
struct Known {
    keys: KeyTable,
    /// By the number of a key.
    firsts: Vec<First>,
    matches: Batch,
    match_bytes: usize,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum First {
    /// It is noted only when a key comes again, as most never do.
    Unknown,
    Nothing,
    /// A row of the matches.
    At(u32),
}

impl MatchOnce {
    pub(crate) fn new(inner: &Pipeline, live: &Live) -> Self {
        Self {
            states: states_of(inner, live),
            known: Known::default(),
            is_sparing: has_many_matches(inner),
        }
    }

    /// Forgets all rows.
    pub(crate) fn begin(&mut self, entry: &Batch) {
        self.known = Known::default();
        begin(&mut self.states, entry);
    }

    pub(crate) fn push(
        &mut self,
        (inner, alike_in): (&Pipeline, &[Slot]),
        batch: Batch,
        live: &Live,
        context: &mut Context<'_>,
        rest: &mut Rest<'_>,
    ) -> Result<Flow, QueryError> {
        let (states, known) = (&mut self.states, &mut self.known);
        let mut run = |batch: Batch, context: &mut Context<'_>, rest: &mut Rest<'_>| {
            let out = &mut |context: &mut Context<'_>, found| rest.push(context, found);
            push(&inner.steps, states, context, batch, out)
        };
        if !self.is_sparing {
            let (ticks, rows) = (context.ticks(), batch.rows as u64);
            let flow = run(batch, context, rest)?;
            self.is_sparing = context.ticks().saturating_sub(ticks) >= ROW_TICKS_MANY * rows;
            return Ok(flow);
        }
        let Some(numbers) = known.numbers(alike_in, &batch, context.view) else {
            let run = |batch: &Batch, context: &mut Context<'_>, rest: &mut Rest<'_>| {
                run(batch.clone(), context, rest)
            };
            return in_succession(alike_in, &[], &batch, live, context, rest, run);
        };
        let new = known.keys.len() as usize - known.firsts.len();
        known.firsts.extend(vec![First::Unknown; new]);
        if new == batch.rows {
            return run(batch, context, rest);
        }
        let (leaders, followers): (Vec<u32>, Vec<u32>) = (0..batch.rows as u32).partition(|row| {
            let first = &mut known.firsts[numbers[*row as usize] as usize];
            let is_unknown = *first == First::Unknown;
            if is_unknown {
                *first = First::Nothing;
            }
            is_unknown
        });
        let mut entry = batch.gather_all(&leaders);
        entry.tags = Some(leaders);
        let mut merge = Merge {
            known,
            batch: &batch,
            live,
            numbers: &numbers,
            followers: followers.into_iter().peekable(),
        };
        let out = &mut |context: &mut Context<'_>, found| rest.push(context, merge.with(found, 0));
        match run(entry, context, &mut Rest::new(&[], &mut [], out))? {
            Flow::Stop => Ok(Flow::Stop),
            Flow::More => rest.push(context, merge.with(Batch::default(), u32::MAX)),
        }
    }
}

impl Known {
    /// The number of the key of each row. None unless keys are nodes of one view, and all rows go to the same groups.
    fn numbers(&mut self, slots: &[Slot], batch: &Batch, view: ViewNumber) -> Option<Vec<u32>> {
        let mut columns = Vec::from_iter(slots.iter().map(|slot| batch.column(*slot)));
        let are_nodes = |column: &&Vector| match column {
            Vector::Nodes { view: own, .. } | Vector::NodeRange { view: own, .. } => *own == view,
            Vector::Constant(Value::Node(node)) => node.view == view,
            column => matches!(column, Vector::Constant(Value::Null)),
        };
        if batch.tags.is_some() || !columns.iter().all(are_nodes) {
            return None;
        }
        let same = Vector::Constant(Value::Null);
        if columns.is_empty() {
            columns.push(&same);
        }
        let bytes = self.keys.bytes() + size_of_val(&self.firsts[..]) + self.match_bytes;
        if self.firsts.is_empty() || bytes > KNOWN_BYTES_MAX {
            *self = Self {
                keys: KeyTable::new(columns.len()),
                ..Self::default()
            };
        }
        Some(self.keys.numbers(&columns, batch.rows).numbers)
    }
}

/// Puts the rows of a batch that were spared the part among what the others find.
struct Merge<'m> {
    known: &'m mut Known,
    batch: &'m Batch,
    live: &'m Live,
    numbers: &'m [u32],
    /// Those that have not gone on yet.
    followers: Peekable<IntoIter<u32>>,
}

impl Merge<'_> {
    /// What was found, tagged with its rows, and the followers before the last of these or before `end`.
    fn with(&mut self, mut found: Batch, end: u32) -> Batch {
        let leaders = found.tags.take().unwrap_or_default();
        let slots = found.columns(self.live).map(|(slot, _)| *slot);
        let own = Vec::from_iter(slots.filter(|slot| self.batch.column(*slot).is_absent()));
        self.note_firsts(&found, &leaders, &own);
        let last = leaders.last().map_or(end, |last| *last);
        if self.followers.peek().is_none_or(|next| *next > last) {
            return found;
        }
        // For each row that goes on its place in the batch, and that of its match among those found and the copies behind them.
        let (mut rows, mut matches, mut copied) = (Vec::new(), Vec::new(), Vec::new());
        for (at, leader) in (0..).zip(leaders.iter().chain([&end])) {
            while let Some(row) = self.followers.next_if(|row| row < leader) {
                if let First::At(first) = self.known.firsts[self.numbers[row as usize] as usize] {
                    rows.push(row);
                    matches.push((found.rows + copied.len()) as u32);
                    copied.push(first);
                }
            }
            if (at as usize) < found.rows {
                rows.push(*leader);
                matches.push(at);
            }
        }
        found.retain(&own);
        if !copied.is_empty() {
            found.append(&self.known.matches.gather_all(&copied), &All);
        }
        let mut all = self.batch.gather(&rows, self.live);
        for (slot, values) in found.columns(&All) {
            all.set(*slot, values.gather(&matches));
        }
        all
    }

    /// Keeps some slots of the first match of each row.
    fn note_firsts(&mut self, found: &Batch, leaders: &[u32], own: &[Slot]) {
        let (known, mut new) = (&mut *self.known, Vec::new());
        for (at, row) in (0..).zip(leaders) {
            let first = &mut known.firsts[self.numbers[*row as usize] as usize];
            if *first == First::Nothing {
                *first = First::At((known.matches.rows + new.len()) as u32);
                new.push(at);
            }
        }
        if !new.is_empty() {
            let new = found.gather(&new, own);
            known.match_bytes += new.bytes();
            known.matches.append(&new, &All);
        }
    }
}
