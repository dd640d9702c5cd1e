//! An EXISTS that asks for a greater or a less value: `NOT EXISTS { (a)-[:DID]->(later) WHERE later.at > e.at }`.
//!
//! Some match has a greater value exactly if the greatest has. So that is [recorded](super::rows) for each `a`, and compared with the rows.

use retrograph_graph::value::Value;

use super::key::Arguments;
use super::rows::{Bounds, Work, is_due};
use super::{Shape, Site, at};
use crate::base::error::QueryError;
use crate::exec::batch::Batch;
use crate::exec::caches::address;
use crate::exec::context::Context;
use crate::exec::expressions::size_limit::if_possible;
use crate::exec::expressions::{eval, used};
use crate::exec::live_slots::Live;
use crate::exec::operators::subquery::Compute;
use crate::exec::operators::subquery::batching::rows_for_each;
use crate::exec::pipeline::{Flow, is_rowwise, push, states_of};
use crate::exec::vector::{Vector, value_bytes};
use crate::functions::operators::compare;
use crate::plan::expression::Comparison;
use crate::plan::purity::is_steady;
use crate::plan::slots::{Uses, expression_reads};
use crate::plan::{Expression, Operator, Pipeline, Slot};
use crate::rules::Rule;

/// Where a record has its value.
const EXTREME: Slot = Slot(0);

/// The filter `own comparison limit`. The limit reads only the row.
pub(super) struct Test {
    place: usize,
    comparison: Comparison,
    own: Expression,
    limit: Expression,
}

impl Test {
    fn of(pipeline: &Pipeline) -> Option<Self> {
        let mut uses = Uses::default();
        uses.pipeline(pipeline);
        let is_of_row = |side: &Expression| expression_reads(side).is_disjoint(&uses.fills);
        let mut steps = pipeline.steps.iter().enumerate();
        let found = steps.find_map(|(place, step)| {
            let Operator::Filter(test @ Expression::Compare(comparison, left, right)) =
                &step.operator
            else {
                return None;
            };
            let (comparison, own, limit) = match (is_of_row(left), is_of_row(right)) {
                (false, true) => (*comparison, left, right),
                (true, false) => (comparison.mirrored(), right, left),
                _ => return None,
            };
            (comparison.is_order() && is_steady(test) && !expression_reads(limit).is_empty()).then(
                || Self {
                    place,
                    comparison,
                    own: (**own).clone(),
                    limit: (**limit).clone(),
                },
            )
        });
        found.filter(|_| is_rowwise(pipeline))
    }

    /// Has a value take the place of the extreme if it passes wherever that does. False if neither stands for the other.
    fn keep_extreme(&self, extreme: &mut Value, value: &Value) -> bool {
        let at_least = match self.comparison {
            Comparison::Less | Comparison::LessOrEqual => Comparison::LessOrEqual,
            _ => Comparison::GreaterOrEqual,
        };
        match value {
            Value::Null => return true,
            // Their order is partial.
            Value::List(_) | Value::Map(_) | Value::Path(_) => return false,
            _ if holds(at_least, extreme, value) => return true,
            _ => {}
        }
        let is_better = extreme.is_null() || holds(at_least, value, extreme);
        *extreme = value.clone();
        is_better
    }
}

fn holds(comparison: Comparison, left: &Value, right: &Value) -> bool {
    matches!(compare(comparison, left, right), Value::Bool(true))
}

/// The values of an EXISTS for the rows of a batch. `compute` runs it for those that no record serves.
pub(crate) fn values(
    (pipeline, slots): (&Pipeline, &[Slot]),
    batch: &Batch,
    context: &mut Context<'_>,
    compute: &mut Compute<'_>,
) -> Result<Vector, QueryError> {
    if batch.rows < 2
        || !is_due(Rule::MemoizeExtreme, context, || {
            batch.rows as f64 * rows_for_each(pipeline)
        })
    {
        return compute(batch, context);
    }
    at(
        Site::Extreme(address(pipeline)),
        context,
        |memoize, context| {
            let (shape, rows) = memoize.rows();
            let Some(Shape::Extreme(test)) =
                shape.get_or_init(|| Test::of(pipeline).map(Shape::Extreme))
            else {
                return compute(batch, context);
            };
            let mut work = ExtremeWork {
                pipeline,
                test,
                compute,
                answers: Vec::with_capacity(batch.rows),
            };
            let mut own = Batch::of_rows(batch.rows);
            for (slot, column) in batch.columns(slots) {
                own.set(*slot, column.clone());
            }
            rows.run(&mut work, own, context)?;
            Ok(Vector::bools(work.answers))
        },
    )
}

/// Such a subquery at work on a batch. Each record has one row, so answers come in the order of the rows.
struct ExtremeWork<'w, 'c> {
    pipeline: &'w Pipeline,
    test: &'w Test,
    compute: &'w mut Compute<'c>,
    answers: Vec<bool>,
}

impl ExtremeWork<'_, '_> {
    /// The extreme of what the steps find for a row without the test: null if there is none, and none if values cannot be compared.
    fn extreme(&self, row: Batch, context: &mut Context<'_>) -> Result<Option<Value>, QueryError> {
        let (Test { place, own, .. }, steps) = (self.test, &self.pipeline.steps);
        let mut states = states_of(self.pipeline, &Live::of(&used(own)));
        let (before, behind) = states.split_at_mut(place + 1);
        let mut extreme = Value::Null;
        let take = &mut |context: &mut Context<'_>, found: Batch| {
            let values = eval(own, &found, context)?;
            context.tick(found.rows)?;
            let mut values = (0..found.rows).map(|row| values.value(row));
            let are_ordered = values.all(|value| self.test.keep_extreme(&mut extreme, &value));
            Ok(if are_ordered { Flow::More } else { Flow::Stop })
        };
        let pass = &mut |context: &mut Context<'_>, found: Batch| {
            // It fails where the test would, also for a match that a later step drops.
            if place + 1 < steps.len() {
                eval(own, &found, context)?;
            }
            push(&steps[place + 1..], behind, context, found, take)
        };
        let flow = push(&steps[..*place], before, context, row, pass)?;
        Ok((flow == Flow::More).then_some(extreme))
    }
}

impl Work for ExtremeWork<'_, '_> {
    const RULE: Rule = Rule::MemoizeExtreme;

    fn arguments(&self) -> Option<Arguments> {
        let (before, others) = self.pipeline.steps.split_at(self.test.place);
        Arguments::of(before.iter().chain(&others[1..]), [&self.test.own])
    }

    fn run(&mut self, batch: Batch, context: &mut Context<'_>) -> Result<Flow, QueryError> {
        match (self.compute)(&batch, context)? {
            Vector::Bool { values, .. } => self.answers.extend(values),
            values => {
                let each = (0..batch.rows).map(|row| values.ternary_at(row) == Some(Some(true)));
                self.answers.extend(each);
            }
        }
        Ok(Flow::More)
    }

    /// A run ends at its first match, so nothing tells how long it takes to find all.
    fn record(
        &mut self,
        row: Batch,
        bounds: Bounds,
        context: &mut Context<'_>,
    ) -> Result<Option<(Batch, usize)>, QueryError> {
        let find = |context: &mut Context<'_>| self.extreme(row, context);
        let extreme = match context.attempt(context.width, bounds.ticks, find) {
            Err(QueryError::Cancelled) => context.check().map(|()| None)?,
            found => if_possible(found)?.flatten(),
        };
        Ok(extreme.map(|extreme| {
            let (mut record, bytes) = (Batch::unit(), value_bytes(&extreme));
            record.set(EXTREME, Vector::from_values(vec![extreme]));
            (record, bytes)
        }))
    }

    fn reuse(
        &mut self,
        batch: &Batch,
        rows: &[u32],
        recorded: Batch,
        context: &mut Context<'_>,
    ) -> Result<Flow, QueryError> {
        let own = batch.gather_all(rows);
        // Whether a row comes to a limit that fails is left to its run.
        let Some(limits) = if_possible(eval(&self.test.limit, &own, context))? else {
            return self.run(own, context);
        };
        let extremes = recorded.column(EXTREME);
        let passes = |row| {
            holds(
                self.test.comparison,
                &extremes.value(row),
                &limits.value(row),
            )
        };
        self.answers.extend((0..rows.len()).map(passes));
        Ok(Flow::More)
    }
}
