//! The first rows that leave the part of a plan which only reads. They are held while a [trial](super) may still replace it.

use smallvec::SmallVec;

use super::Trials;
use crate::base::error::QueryError;
use crate::exec::batch::Batch;
use crate::exec::context::Context;
use crate::exec::pipeline::{Flow, Sink, State, begin, finish, push, run_nested};
use crate::plan::Step;

/// Rows go on once they are so many, or take so much.
const ROWS_MAX: usize = 1_000;
const BYTES_MAX: usize = 1 << 20;

/// Runs steps beside the trials of the first `reading` of them. False if they did not come to their end: a trial has, and then no row
/// has gone on; or the rows before an error were enough.
pub(crate) fn run_beside(
    trials: &Trials<'_>,
    (steps, states): (&[Step], &mut [State]),
    reading: usize,
    context: &mut Context<'_>,
    out: &mut Sink<'_>,
) -> Result<bool, QueryError> {
    let ((head, tail), (of_head, of_tail)) =
        (steps.split_at(reading), states.split_at_mut(reading));
    let (mut first, standing) = (FirstRows::default(), context.standing());
    begin(of_tail, &Batch::unit());
    let next = &mut |context: &mut Context<'_>, batch| push(tail, of_tail, context, batch, out);
    let hold = &mut |context: &mut Context<'_>, batch| first.push(batch, trials, context, next);
    let ran = run_nested(head, of_head, context, Batch::unit(), hold);
    if trials.winner().is_some() {
        return Ok(false);
    }
    if ran.is_err() {
        context.return_to(&standing);
    }
    let has_ended = ran.is_ok();
    if first.release(trials, context, next)? == Flow::More {
        ran?;
    }
    finish(tail, of_tail, context, out).map(|()| has_ended)
}

#[derive(Default)]
struct FirstRows {
    held: SmallVec<Batch, 1>,
    /// Their rows, and the bytes of all but the last, which were there anyway.
    rows: usize,
    bytes: usize,
}

impl FirstRows {
    fn push(
        &mut self,
        batch: Batch,
        trials: &Trials<'_>,
        context: &mut Context<'_>,
        next: &mut Sink<'_>,
    ) -> Result<Flow, QueryError> {
        // Steps that are cancelled still push what they have.
        if trials.winner().is_some() {
            return Err(QueryError::Cancelled);
        }
        self.rows = self.rows.saturating_add(batch.rows);
        self.bytes += self.held.last().map_or(0, Batch::bytes);
        self.held.push(batch);
        match self.rows < ROWS_MAX && self.bytes < BYTES_MAX && trials.may_hold_rows() {
            true => Ok(Flow::More),
            false => self.release(trials, context, next),
        }
    }

    fn release(
        &mut self,
        trials: &Trials<'_>,
        context: &mut Context<'_>,
        next: &mut Sink<'_>,
    ) -> Result<Flow, QueryError> {
        trials.close();
        for batch in self.held.drain(..) {
            if next(context, batch)? == Flow::Stop {
                return Ok(Flow::Stop);
            }
        }
        Ok(Flow::More)
    }
}
