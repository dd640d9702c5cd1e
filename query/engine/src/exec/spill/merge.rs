//! Merges sorted runs. Rows with equal keys come in the order of their runs, so a sort stays stable.

use std::cmp::Ordering;

use retrograph_spill::Block;

use super::runs::{Run, RunWriter};
use super::{FAN_OUT, Part, Store};
use crate::base::error::QueryError;
use crate::exec::batch::{BATCH_ROWS_MAX, all_rows};
use crate::exec::context::Context;
use crate::exec::operators::sort::ordering::first_rows;

/// A run that is being read.
struct Source {
    blocks: std::vec::IntoIter<Block>,
    part: Part,
    /// The first row of the part that has not been given.
    next: usize,
}

/// Gives the rows of some runs in order.
pub(in crate::exec) struct Merge<'m> {
    sources: Vec<Source>,
    /// For each key, whether greater values come first.
    descending: &'m [bool],
}

impl<'m> Merge<'m> {
    /// Begins to merge. If the runs are too many to be read at a time, neighbouring ones are merged into longer runs first.
    pub(in crate::exec) fn new(
        mut runs: Vec<Run>,
        descending: &'m [bool],
        store: &mut Store,
        context: &mut Context<'_>,
    ) -> Result<Self, QueryError> {
        while runs.len() > FAN_OUT {
            let mut longer = Vec::new();
            for some in runs.chunks(FAN_OUT) {
                let mut writer = RunWriter::default();
                Self::of(some.to_vec(), descending).write_to(&mut writer, store, context)?;
                longer.push(writer.finish(store)?);
            }
            runs = longer;
        }
        Ok(Self::of(runs, descending))
    }

    fn of(runs: Vec<Run>, descending: &'m [bool]) -> Self {
        let source = |run: Run| Source {
            blocks: run.into_iter(),
            part: Part::default(),
            next: 0,
        };
        Self {
            sources: runs.into_iter().map(source).collect(),
            descending,
        }
    }

    fn write_to(
        mut self,
        writer: &mut RunWriter,
        store: &mut Store,
        context: &mut Context<'_>,
    ) -> Result<(), QueryError> {
        while let Some(part) = self.next(store, context)? {
            writer.write(&part, &all_rows(part.rows.rows), store, context)?;
        }
        Ok(())
    }

    /// The next rows: those of all runs up to the least of the last rows that they offer. None after the last.
    pub(in crate::exec) fn next(
        &mut self,
        store: &Store,
        context: &mut Context<'_>,
    ) -> Result<Option<Part>, QueryError> {
        for source in self
            .sources
            .iter_mut()
            .filter(|source| source.next == source.part.rows.rows)
        {
            let part = source.blocks.next().map(|block| store.read(block, context));
            (source.part, source.next) = (part.transpose()?.unwrap_or_default(), 0);
        }
        self.sources.retain(|source| source.part.rows.rows > 0);
        // No source gives more than its share of two batches.
        let share = BATCH_ROWS_MAX.div_ceil(self.sources.len().max(1)) * 2;
        let last = |at: usize| (at, last_row(&self.sources[at], share) as usize);
        let Some(bound) = (0..self.sources.len())
            .map(last)
            .min_by(|one, other| self.compare(*one, *other))
        else {
            return Ok(None);
        };
        let mut all = Part::default();
        for at in 0..self.sources.len() {
            let mut rows =
                Vec::from_iter(self.sources[at].next as u32..=last_row(&self.sources[at], share));
            rows.truncate(
                rows.partition_point(|row| self.compare((at, *row as usize), bound).is_le()),
            );
            if !rows.is_empty() {
                all.append(&self.sources[at].part.gather(&rows));
                self.sources[at].next += rows.len();
            }
        }
        let keys = all.keys.iter().zip(self.descending.iter().copied());
        Ok(Some(all.gather(&first_rows(
            keys,
            all.rows.rows,
            usize::MAX,
        ))))
    }

    /// The order of two rows, each by its source and its place there.
    fn compare(&self, one: (usize, usize), other: (usize, usize)) -> Ordering {
        let value = |(source, row): (usize, usize), key: usize| {
            self.sources[source].part.keys[key].value(row)
        };
        let orderings = self.descending.iter().enumerate().map(|(key, descends)| {
            let ordering = value(one, key).cmp_order(&value(other, key));
            if *descends {
                ordering.reverse()
            } else {
                ordering
            }
        });
        orderings
            .chain([one.cmp(&other)])
            .find(|ordering| ordering.is_ne())
            .unwrap_or(Ordering::Equal)
    }
}

/// The last row of a source that may go into the next part.
fn last_row(source: &Source, share: usize) -> u32 {
    source.part.rows.rows.min(source.next + share) as u32 - 1
}
