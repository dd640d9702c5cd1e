//! A sort whose rows exceed its memory writes them to disk as sorted runs, and merges these in the end.

use super::SortState;
use crate::base::error::QueryError;
use crate::exec::batch::{BATCH_ROWS_MAX, all_rows};
use crate::exec::context::Context;
use crate::exec::expressions::eval;
use crate::exec::live_slots::Live;
use crate::exec::pipeline::{Flow, Rest};
use crate::exec::spill::merge::Merge;
use crate::exec::spill::runs::{Run, RunWriter};
use crate::exec::spill::{Part, Store};
use crate::exec::vector::Vector;
use crate::plan::operator::SortKey;

/// The runs so far.
pub(super) struct Spilled {
    store: Store,
    runs: Vec<Run>,
    pub(super) rows: usize,
}

impl SortState {
    /// Moves the rows to disk if they take too much.
    #[inline]
    pub(super) fn spill_if_large(
        &mut self,
        keys: &[SortKey],
        live: &Live,
        context: &mut Context<'_>,
    ) -> Result<(), QueryError> {
        if !context.should_spill(self.charged, self.charged) {
            return Ok(());
        }
        let spilled = self.spilled.take().or_else(|| {
            let store = Store::open("Sort", self.charged, context)?;
            Some(Box::new(Spilled {
                store,
                runs: Vec::new(),
                rows: 0,
            }))
        });
        if let Some(mut spilled) = spilled {
            self.write_run(&mut spilled, keys, live, context)?;
            self.spilled = Some(spilled);
        }
        Ok(())
    }

    fn write_run(
        &mut self,
        spilled: &mut Spilled,
        keys: &[SortKey],
        live: &Live,
        context: &mut Context<'_>,
    ) -> Result<(), QueryError> {
        let (order, mut writer) = (self.whole_order(keys, context)?, RunWriter::default());
        for rows in order.chunks(BATCH_ROWS_MAX) {
            let mut part = Part {
                rows: self.rows.gather(rows, live),
                keys: self.keys.iter().map(|key| key.gather(rows)).collect(),
            };
            for late in &keys[self.keys.len()..] {
                part.keys
                    .push(eval(&late.expression, &part.rows, context)?.into_owned());
            }
            writer.write(&part, &all_rows(rows.len()), &mut spilled.store, context)?;
        }
        spilled.runs.push(writer.finish(&mut spilled.store)?);
        spilled.rows += order.len();
        self.rows = Default::default();
        self.keys.fill(Vector::Absent);
        context.release(std::mem::take(&mut self.charged));
        Ok(())
    }

    /// Pushes on the rows on disk and those in memory, in order.
    pub(super) fn finish_spilled(
        &mut self,
        mut spilled: Spilled,
        (keys, live): (&[SortKey], &Live),
        context: &mut Context<'_>,
        rest: &mut Rest<'_>,
    ) -> Result<Flow, QueryError> {
        self.write_run(&mut spilled, keys, live, context)?;
        let mut left = self.limit.unwrap_or(usize::MAX);
        self.begin();
        let descending = Vec::from_iter(keys.iter().map(|key| key.descending));
        let mut merge = Merge::new(spilled.runs, &descending, &mut spilled.store, context)?;
        while left > 0
            && let Some(Part { mut rows, .. }) = merge.next(&spilled.store, context)?
        {
            rows.truncate(left);
            left -= rows.rows;
            if rest.push(context, rows)? == Flow::Stop {
                break;
            }
        }
        Ok(Flow::More)
    }
}
