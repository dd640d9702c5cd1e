//! The values of a subquery expression by what it reads of its row, kept for as long as the view stays the same.

use std::cell::OnceCell;

use retrograph_graph::value::Value;

use super::{Compute, hops};
use crate::base::error::QueryError;
use crate::exec::arguments::{Arguments, ByKey, key_bytes};
use crate::exec::batch::Batch;
use crate::exec::context::Context;
use crate::exec::memo::{View, address, view_of};
use crate::exec::vector::{Vector, value_bytes};
use crate::plan::expression::SubqueryResult;
use crate::plan::purity::is_steady;
use crate::plan::{Pipeline, Slot};

/// Keeping the value of a row takes about as long as so many ticks.
const ROW_TICKS: u64 = 32;

/// So many rows are tried before it is asked whether that pays.
const ROWS_TRIED: u64 = 32;

/// Keeping values may cost this part of computing them, beyond what it saves.
const WASTED_PART: u64 = 16;

/// No more is kept until a row has been spared its run.
const UNUSED_BYTES_MAX: usize = 8 << 20;

/// See the module.
#[derive(Default)]
pub(in crate::exec) struct Memoized {
    /// Once they are asked for; none within if it draws random numbers or calls a procedure.
    arguments: OnceCell<Option<Arguments>>,
    known: Known,
}

#[derive(Default)]
struct Known {
    view: Option<View>,
    values: ByKey<Value>,
    /// How many rows were looked up, and how many of them were spared a run.
    asked: u64,
    spared: u64,
    /// How many rows were computed, and the ticks of that.
    computed: u64,
    ticks: u64,
    charged: usize,
}

/// The values of a subquery that reads some slots.
pub(super) fn values(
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
    if batch.rows == 0
        || has_arguments && batch.rows as u64 + context.ticks() / ROW_TICKS <= ROWS_TRIED
    {
        return compute(batch, context);
    }
    let kept = context.memo().subqueries.remove(&address(pipeline));
    let mut kept = kept.unwrap_or_default();
    let Memoized { arguments, known } = &mut kept;
    let find = || match result {
        SubqueryResult::Collect(item) if !is_steady(item) => None,
        SubqueryResult::Collect(item) => Arguments::of(&pipeline.steps, [&**item]),
        _ => Arguments::of(&pipeline.steps, []),
    };
    // A few first rows may be all, as behind a LIMIT. Whether their nodes are connected is told sooner than kept.
    let are_few = known.computed == 0 && batch.rows as u64 <= ROWS_TRIED;
    let values = if are_few && !are_alike && hops(pipeline) == Some(0) {
        known.compute(batch, context, compute)
    } else {
        match arguments.get_or_init(find) {
            None => compute(batch, context),
            Some(arguments) if are_alike => {
                let one = known.values((arguments, slots), &batch.row(0, slots), context, compute);
                one.map(|one| Vector::Constant(one.get(0)))
            }
            Some(arguments) => known.values((arguments, slots), batch, context, compute),
        }
    };
    context.memo().subqueries.insert(address(pipeline), kept);
    values
}

impl Known {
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

    fn values(
        &mut self,
        (arguments, slots): (&Arguments, &[Slot]),
        batch: &Batch,
        context: &mut Context<'_>,
        compute: &mut Compute<'_>,
    ) -> Result<Vector, QueryError> {
        if !self.pays() {
            return self.compute(batch, context, compute);
        }
        let view = view_of(context);
        if self.view.replace(view) != Some(view) {
            self.values = ByKey::default();
            context.resize_memo(&mut self.charged, 0);
        }
        let keys = arguments.keys(batch, context)?;
        self.asked += batch.rows as u64;
        // The first row with each new key, and for each row its value or its place among those.
        let (mut new, mut rows, mut found) = (ByKey::default(), Vec::new(), Vec::new());
        for row in 0..batch.rows {
            let Some(key) = keys.as_ref().and_then(|keys| keys.of(row)) else {
                return self.compute(batch, context, compute);
            };
            found.push(self.values.get(&key).cloned().ok_or_else(|| {
                *new.entry(key).or_insert_with(|| {
                    rows.push(row as u32);
                    rows.len() - 1
                })
            }));
        }
        self.spared += (batch.rows - rows.len()) as u64;
        let mut computed = Vector::Absent;
        if !rows.is_empty() {
            let firsts = batch.gather(&rows, slots);
            computed = self.compute(&firsts, context, compute)?;
            let each =
                (new.iter()).map(|(key, at)| key_bytes(key) + value_bytes(&computed.value(*at)));
            let bytes = self.charged + each.sum::<usize>();
            if (self.spared > 0 || bytes <= UNUSED_BYTES_MAX)
                && context.resize_memo(&mut self.charged, bytes)
            {
                self.values
                    .extend(new.into_iter().map(|(key, at)| (key, computed.get(at))));
            }
        }
        let values = found
            .into_iter()
            .map(|value| value.unwrap_or_else(|at| computed.get(at)));
        Ok(Vector::from_values(values.collect()))
    }
}
