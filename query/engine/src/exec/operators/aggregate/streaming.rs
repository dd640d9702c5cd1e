//! An aggregation whose rows [come node by node](crate::optimize::aggregate::streaming) passes its groups on in between.
//!
//! It does so whenever they take some memory, and before a LIMIT with each batch. There the groups of a node go on exactly if a row of
//! a later one has come, so whether an error is raised does not depend on where batches end.

use std::borrow::Cow;
use std::ops::Range;

use super::AggregateState;
use super::ordered_runs::{HELD_BYTES_MAX, Runs};
use crate::base::error::QueryError;
use crate::exec::batch::{All, Batch};
use crate::exec::context::Context;
use crate::exec::live_slots::Live;
use crate::exec::pipeline::{Flow, Rest};
use crate::plan::operator::{AggregateCall, Ordered};
use crate::plan::{Expression, Slot};

/// Such an aggregation at work on a batch.
pub(crate) struct OrderedStep<'s> {
    pub(crate) keys: &'s [(Slot, Expression)],
    pub(crate) calls: &'s [AggregateCall],
    pub(crate) ordered: Ordered,
    pub(crate) live: &'s Live,
    pub(crate) state: &'s mut AggregateState,
    pub(crate) batch: &'s Batch,
}

impl OrderedStep<'_> {
    /// Takes the rows, and pushes on the groups that are due.
    pub(crate) fn run(
        &mut self,
        context: &mut Context<'_>,
        rest: &mut Rest<'_>,
    ) -> Result<Flow, QueryError> {
        let runs = Runs::of(self.batch, self.ordered.by);
        let before = std::mem::replace(&mut self.state.last_node, runs.last_node());
        let is_full = self.state.bytes() + self.state.charged >= HELD_BYTES_MAX;
        let mut next = 0;
        if before != self.state.last_node
            && !self.state.holds_all
            && (is_full || self.ordered.is_limited)
        {
            next = runs.end_of(before, 0);
            self.take(0..next, context)?;
            let mut flow = self.finish(context, rest)?;
            if flow == Flow::More && self.ordered.is_limited {
                let whole = next..runs.last_start();
                next = whole.end;
                flow = self.push_whole(whole, context, rest)?;
            }
            if flow == Flow::Stop {
                return Ok(Flow::Stop);
            }
        }
        self.take(next..self.batch.rows, context)
            .map(|()| Flow::More)
    }

    /// Pushes on the groups of all rows of some nodes, while there are no others. If one fails, those before it go on first.
    fn push_whole(
        &mut self,
        mut rows: Range<usize>,
        context: &mut Context<'_>,
        rest: &mut Rest<'_>,
    ) -> Result<Flow, QueryError> {
        let taken = self.take(rows.clone(), context);
        match taken.and_then(|()| self.state.take_groups(self.keys, self.calls, self.live)) {
            Err(QueryError::Runtime(_)) => self.state.clear(),
            groups => return self.state.push_groups(groups?, self.live, context, rest),
        }
        let (runs, mut flow) = (Runs::of(self.batch, self.ordered.by), Flow::More);
        while flow == Flow::More && !rows.is_empty() {
            let end = runs.end_of(runs.node(rows.start), rows.start);
            self.take(std::mem::replace(&mut rows.start, end)..end, context)?;
            flow = self.finish(context, rest)?;
        }
        Ok(flow)
    }

    fn take(&mut self, rows: Range<usize>, context: &mut Context<'_>) -> Result<(), QueryError> {
        let part = match rows.len() {
            0 => return Ok(()),
            count if count == self.batch.rows => Cow::Borrowed(self.batch),
            _ => Cow::Owned(self.batch.part(rows, &All)),
        };
        self.state.push(self.keys, self.calls, &part, context)
    }

    fn finish(
        &mut self,
        context: &mut Context<'_>,
        rest: &mut Rest<'_>,
    ) -> Result<Flow, QueryError> {
        (self.state).finish(self.keys, self.calls, self.live, context, rest)
    }
}
