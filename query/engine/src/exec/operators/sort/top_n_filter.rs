//! Leaves out the rows of a batch that [a later sort would drop](crate::plan::Operator::TopFilter).
//!
//! Each batch is looked at by itself, so threads need not agree. Which rows pass beyond those that have to makes no difference.

use super::ordering::ranks;
use crate::base::error::QueryError;
use crate::exec::batch::{Batch, all_rows};
use crate::exec::context::Context;
use crate::exec::expressions::eval;
use crate::exec::pipeline::row_count;
use crate::plan::Expression;
use crate::plan::operator::SortKey;

/// It pauses for so many batches at most.
const PAUSE_MAX: u32 = 64;

/// While it cannot leave out half of a batch, it lets ever more of them pass unseen.
#[derive(Default)]
pub(crate) struct TopFilter {
    /// The batches of the last pause, and how many of them are still to come.
    pause: u32,
    left: u32,
}

impl TopFilter {
    /// The rows that have one of the first so many values of a key in their batch; none if all are to pass.
    pub(crate) fn leading(
        &mut self,
        key: &SortKey,
        limit: &Expression,
        batch: &Batch,
        context: &mut Context<'_>,
    ) -> Result<Option<Vec<u32>>, QueryError> {
        let limit = row_count("LIMIT", limit, context)?;
        if limit >= batch.rows as u64 / 2 {
            return Ok(None);
        }
        if self.left > 0 {
            self.left -= 1;
            return Ok(None);
        }
        let values = eval(&key.expression, batch, context)?;
        let rows = ranks(&values, batch.rows, key.descending)
            .and_then(|ranks| with_first_ranks(&ranks, limit as usize))
            .filter(|rows| rows.len() <= batch.rows / 2);
        self.pause = match rows {
            Some(_) => 0,
            None => (2 * self.pause).clamp(1, PAUSE_MAX),
        };
        self.left = self.pause;
        Ok(rows)
    }
}

/// The rows that have one of the lowest so many ranks; none unless there are more ranks.
fn with_first_ranks(ranks: &[u64], count: usize) -> Option<Vec<u32>> {
    let mut distinct = ranks.to_vec();
    distinct.dedup();
    distinct.sort_unstable();
    distinct.dedup();
    let (beyond, mut rows) = (*distinct.get(count)?, all_rows(ranks.len()));
    rows.retain(|row| ranks[*row as usize] < beyond);
    Some(rows)
}
