//! Steps of a pipeline whose rows are [reused](super::rows): a `CALL { … }`, or the end of a pattern before an aggregation.
//!
//! The record of a subquery has its rows. That of a pattern has one row for each group, with [partial aggregates](Partials).

use super::budget::spares_work;
use super::key::Arguments;
use super::rows::{Bounds, ROWS_MAX, Work, is_due};
use super::{Shape, Site, at};
use crate::base::error::QueryError;
use crate::exec::batch::{All, Batch};
use crate::exec::caches::address;
use crate::exec::context::Context;
use crate::exec::expressions::size_limit::if_possible;
use crate::exec::operators::aggregate::Partials;
use crate::exec::operators::subquery::batching::rows_for_each;
use crate::exec::pipeline::{Flow, Kind, Rest, Sink, State, run_step, spans_rows};
use crate::optimize::path::reachability::treats_rows_alike;
use crate::plan::slots::Uses;
use crate::plan::{Operator, Slot, Step};
use crate::rules::Rule;

/// An aggregation is so many steps away at most.
const STEPS_MAX: usize = 16;

/// Patterns are looked at for batches of so many rows, or where so many matches are expected.
const BATCH_ROWS_MIN: usize = 8;
const ROWS_ESTIMATED_MIN: f64 = 128.0;

/// The step and those behind it that are recorded with it.
pub(super) struct Part {
    /// How many these are, and how many a recorded row passes by.
    behind: usize,
    passed: usize,
    /// The slots that they fill.
    own: Vec<Slot>,
    /// None for a subquery.
    partials: Option<Box<Partials>>,
}

/// Whether it is worth a look if a step begins such a part.
#[inline]
pub(crate) fn may_begin(
    step: &Step,
    batch: &Batch,
    rest: &Rest<'_>,
    context: &Context<'_>,
) -> bool {
    if let Operator::Apply { inner, .. } = &step.operator {
        return is_due(Rule::MemoizeRows, context, || {
            (batch.rows - 1) as f64 * rows_for_each(inner)
        });
    }
    may_find_many(&step.operator)
        && (batch.rows >= context.rules.threshold(BATCH_ROWS_MIN, 2)
            || step.rows_estimated >= ROWS_ESTIMATED_MIN && !rest.is_behind_first())
        && is_due(Rule::MemoizeRows, context, || step.rows_estimated)
        && aggregation(rest.steps()).is_some()
}

/// A walk that has to differ from the relationships of its row finds something else for each.
const fn may_find_many(operator: &Operator) -> bool {
    match operator {
        Operator::Expand { walk, .. }
        | Operator::ExpandVariable { walk, .. }
        | Operator::ExpandPath { walk, .. } => !walk.into && walk.distinct_from.is_empty(),
        Operator::ScanNodes { .. }
        | Operator::ScanRelationships { .. }
        | Operator::SeekNodes { .. }
        | Operator::SeekRows(_)
        | Operator::Optional { .. } => true,
        _ => false,
    }
}

/// The place of the first step that spans rows, if that is an aggregation.
fn aggregation(steps: &[Step]) -> Option<usize> {
    let place = steps.iter().take(STEPS_MAX).position(spans_rows)?;
    matches!(steps[place].operator, Operator::Aggregate { .. }).then_some(place)
}

/// Runs a step for the rows of a batch, but for those that a record serves.
pub(crate) fn run(
    step: &Step,
    state: &mut State,
    context: &mut Context<'_>,
    batch: Batch,
    rest: &mut Rest<'_>,
) -> Result<Flow, QueryError> {
    at(Site::Step(address(step)), context, |memoize, context| {
        let (shape, rows) = memoize.rows();
        shape.get_or_init(|| Part::of(step, rest.steps(), context.width).map(Shape::Steps));
        let is_new = |slot: &Slot| batch.column(*slot).is_absent();
        match shape.get_mut() {
            Some(Some(Shape::Steps(part))) if part.own.iter().all(is_new) => rows.run(
                &mut StepWork {
                    step,
                    state,
                    rest,
                    part,
                },
                batch,
                context,
            ),
            _ => run_step(step, state, context, batch, rest),
        }
    })
}

impl Part {
    fn of(first: &Step, steps: &[Step], width: usize) -> Option<Self> {
        let is_subquery = |step: &Step| matches!(step.operator, Operator::Apply { .. });
        let passed = match is_subquery(first) {
            true => 0,
            false => aggregation(steps)?,
        };
        // It drops rows only to spare the aggregation work.
        let is_top_filter = |step: &Step| matches!(step.operator, Operator::TopFilter { .. });
        let behind = passed - usize::from(steps[..passed].last().is_some_and(is_top_filter));
        let mut uses = Uses::default();
        for step in std::iter::once(first).chain(&steps[..behind]) {
            if !is_subquery(step) && !treats_rows_alike(&step.operator) {
                return None;
            }
            uses.operator(&step.operator);
        }
        let partials = match is_subquery(first) {
            // A join has a table of its rows.
            true if uses.outside().is_empty() => return None,
            true => None,
            false => {
                let spare = Slot(u16::try_from(width).ok()?);
                Some(Partials::new(&steps[passed], &uses.fills, spare)?.into())
            }
        };
        Some(Self {
            behind,
            passed,
            own: Vec::from_iter(uses.fills),
            partials,
        })
    }
}

/// A part at work on a batch.
struct StepWork<'w, 'r> {
    step: &'w Step,
    state: &'w mut State,
    rest: &'w mut Rest<'r>,
    part: &'w mut Part,
}

impl StepWork<'_, '_> {
    /// Gives a sink what the part finds for a row. False if it stops that, or a step fails.
    fn find(
        (step, state, rest): (&Step, &mut State, &mut Rest<'_>),
        behind: usize,
        row: Batch,
        context: &mut Context<'_>,
        out: &mut Sink<'_>,
    ) -> Result<bool, QueryError> {
        let (standing, steps) = (context.standing(), &rest.steps()[..behind]);
        let out = &mut |context: &mut Context<'_>, found| out(context, found);
        let rest = &mut Rest::new(steps, &mut rest.states()[..behind], out);
        let flow = if_possible(run_step(step, state, context, row, rest))?;
        context.return_to(&standing);
        Ok(flow == Some(Flow::More))
    }

    /// Exchanges its partial aggregates with those of the aggregation.
    fn swap_partials(&mut self) {
        if let Some(Kind::Aggregate(state)) =
            (self.rest.states().get_mut(self.part.passed)).map(|state| &mut state.kind)
        {
            std::mem::swap(&mut state.partials, &mut self.part.partials);
        }
    }
}

impl Work for StepWork<'_, '_> {
    const RULE: Rule = Rule::MemoizeRows;

    fn arguments(&self) -> Option<Arguments> {
        let (Part { behind, passed, .. }, steps) = (&*self.part, self.rest.steps());
        let own = std::iter::once(self.step).chain(&steps[..*behind]);
        let values = self.part.partials.iter();
        Arguments::of(own, values.flat_map(|all| all.values(&steps[*passed])))
    }

    fn run(&mut self, batch: Batch, context: &mut Context<'_>) -> Result<Flow, QueryError> {
        run_step(self.step, self.state, context, batch, self.rest)
    }

    fn record(
        &mut self,
        row: Batch,
        bounds: Bounds,
        context: &mut Context<'_>,
    ) -> Result<Option<(Batch, usize)>, QueryError> {
        let (part, steps, before) = (&mut *self.part, self.rest.steps(), context.ticks());
        let (mut rows, mut bytes) = (Batch::default(), 0);
        let mut groups = (part.partials.as_ref()).map(|all| all.begin(&steps[part.passed]));
        let take = &mut |context: &mut Context<'_>, mut found: Batch| {
            if let Some(groups) = &mut groups {
                found = found.gather(&groups.add(&found, context)?, &part.own);
            }
            found.retain(&part.own);
            if found.rows > 0 {
                bytes += found.bytes();
                rows.append(&found, &All);
            }
            let all_bytes = bytes + groups.as_ref().map_or(0, |groups| groups.bytes());
            let fits = rows.rows <= ROWS_MAX && all_bytes <= bounds.bytes;
            Ok(if fits { Flow::More } else { Flow::Stop })
        };
        let running = (self.step, &mut *self.state, &mut *self.rest);
        if !Self::find(running, part.behind, row, context, take)? {
            return Ok(None);
        }
        if let Some((groups, all)) = groups.zip(part.partials.as_mut()) {
            if !spares_work(rows.rows, context.ticks().saturating_sub(before)) {
                return Ok(None);
            }
            bytes += all.append(groups, &mut rows);
        }
        Ok(Some((rows, bytes)))
    }

    fn reuse(
        &mut self,
        batch: &Batch,
        rows: &[u32],
        mut recorded: Batch,
        context: &mut Context<'_>,
    ) -> Result<Flow, QueryError> {
        let live = self.rest.live_behind(self.part.behind);
        let mut joined = batch.gather(rows, live.unwrap_or(&self.state.live));
        for slot in Vec::from_iter(recorded.columns(&All).map(|(slot, _)| *slot)) {
            joined.set(slot, recorded.take(slot));
        }
        if self.part.partials.is_none() {
            return self.rest.push(context, joined);
        }
        self.swap_partials();
        let flow = (self.rest).push_past(&[0; STEPS_MAX][..self.part.passed], context, joined);
        self.swap_partials();
        flow
    }

    fn refuses_records(&mut self) -> bool {
        let aggregation = self
            .rest
            .states()
            .get(self.part.passed)
            .filter(|_| self.part.partials.is_some());
        matches!(aggregation, Some(State { kind: Kind::Aggregate(state), .. }) if state.has_spilled())
    }

    fn forget(&mut self) {
        self.part.partials.iter_mut().for_each(|all| all.clear());
    }
}
