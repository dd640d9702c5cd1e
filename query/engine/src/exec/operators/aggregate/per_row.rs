//! A CALL that aggregates a few rows for each that comes: `CALL (m) { MATCH (m)<-[r:RATED]-() RETURN avg(r.stars) AS stars }`.
//!
//! It runs for all rows of a batch together, with a group for each. The tags of what it finds ascend, so a group is complete as soon
//! as another one begins, and few have to be held.

use std::ops::ControlFlow;

use super::call::Aggregate;
use super::vector_of;
use crate::base::error::QueryError;
use crate::exec::batch::{All, BATCH_ROWS_MAX, Batch, all_rows};
use crate::exec::context::Context;
use crate::exec::expressions::eval;
use crate::exec::hash::key_table::KeyTable;
use crate::exec::live_slots::Live;
use crate::exec::operators::subquery::batching::{tag_column, tags_of};
use crate::exec::pipeline::{Flow, Rest, State, push, spans_rows};
use crate::plan::operator::AggregateCall;
use crate::plan::{Expression, Operator, Pipeline, Slot, Step};

/// With more rows expected, a run for each is as quick, and has shortcuts of its own.
pub(crate) const ROWS_ESTIMATED_MAX: f64 = 64.0;

/// Complete groups go on once they are of so many rows.
const ROWS_HELD_MAX: usize = 2 * BATCH_ROWS_MAX;

/// Whether a pipeline that only reads is such a subquery.
pub(crate) fn suits(inner: &Pipeline) -> bool {
    let is_small = |step: &Step| step.rows_estimated <= ROWS_ESTIMATED_MAX;
    Parts::of(inner).is_some_and(|parts| {
        parts.before.iter().all(is_small) && !parts.behind.iter().any(spans_rows)
    })
}

/// A pipeline whose first step that spans rows is an aggregation without keys.
struct Parts<'p> {
    before: &'p [Step],
    step: &'p Step,
    calls: &'p [AggregateCall],
    behind: &'p [Step],
}

impl<'p> Parts<'p> {
    fn of(Pipeline { steps }: &'p Pipeline) -> Option<Self> {
        let (before, others) = steps.split_at(steps.iter().position(spans_rows)?);
        let (step, behind) = others.split_first()?;
        match &step.operator {
            Operator::Aggregate {
                keys, aggregates, ..
            } if keys.is_empty() => Some(Self {
                before,
                step,
                calls: aggregates,
                behind,
            }),
            _ => None,
        }
    }
}

/// The groups of the rows of a batch from one on.
struct RowGroups<'p> {
    step: &'p Step,
    calls: &'p [AggregateCall],
    aggregates: Vec<Aggregate>,
    /// The rows of the first group, and of the last that has begun.
    first: u32,
    last: u32,
    /// How many rows they are made of, and what these are charged.
    rows: usize,
    charged: usize,
}

impl RowGroups<'_> {
    fn add(&mut self, found: &Batch, context: &mut Context<'_>) -> Result<(), QueryError> {
        let tags = tags_of(found);
        let Some(&last) = tags.last() else {
            return Ok(());
        };
        (self.last, self.rows) = (last, self.rows + found.rows);
        let groups = Vec::from_iter(tags.iter().map(|tag| tag - self.first));
        let (count, mut bytes) = ((last - self.first) as usize + 1, 0);
        context.tick(found.rows)?;
        let saved = context.enter(self.step, false);
        for (aggregate, call) in self.aggregates.iter_mut().zip(self.calls) {
            aggregate.accumulators.resize(count);
            let grown = aggregate.push(call, Some(&groups), found, context)?;
            context.charge("Aggregate", grown)?;
            self.charged += grown;
            bytes += aggregate.bytes(count);
        }
        context.charge_at_least("Aggregate", bytes)?;
        context.leave(&saved);
        Ok(())
    }

    /// Takes out the results, and puts them beside their rows.
    fn finish(&mut self, rows: &mut Batch) -> Result<(), QueryError> {
        for (aggregate, call) in self.aggregates.iter_mut().zip(self.calls) {
            aggregate.accumulators.resize(rows.rows);
            rows.set(call.slot, vector_of(aggregate.finish()?));
            aggregate.clear();
        }
        (self.first, self.rows) = (self.first + rows.rows as u32, 0);
        Ok(())
    }
}

/// Runs a subquery that [suits]. If that fails, it gives the row from which on each needs a run of its own: the error may be
/// of one that a LIMIT spares.
pub(crate) fn apply(
    inner: &Pipeline,
    states: &mut [State],
    batch: &Batch,
    context: &mut Context<'_>,
    rest: &mut Rest<'_>,
) -> Result<ControlFlow<Flow, u32>, QueryError> {
    let Some(Parts {
        before,
        step,
        calls,
        behind,
    }) = Parts::of(inner)
    else {
        return Ok(ControlFlow::Continue(0));
    };
    let (states_before, [state, states_behind @ ..]) = states.split_at_mut(before.len()) else {
        return Ok(ControlFlow::Continue(0));
    };
    let mut groups = RowGroups {
        step,
        calls,
        aggregates: Vec::from_iter(calls.iter().map(|call| Aggregate::new(call, true))),
        first: 0,
        last: 0,
        rows: 0,
        charged: 0,
    };
    let (mut standing, mut has_failed_behind) = (context.standing(), false);
    let mut pass_on = |groups: &mut RowGroups<'_>, end: usize, context: &mut Context<'_>| {
        let mut rows = batch.part(groups.first as usize..end, &state.live);
        groups.finish(&mut rows)?;
        context.count_rows(Some(step.id), rows.rows);
        let out = &mut |context: &mut Context<'_>, rows| rest.push(context, rows);
        let flow = push(behind, states_behind, context, rows, out);
        context.release(std::mem::take(&mut groups.charged));
        context.keep_memory(&mut standing);
        has_failed_behind = flow.is_err();
        flow
    };
    let mut tagged = batch.clone();
    tagged.tags = Some(all_rows(batch.rows));
    let mut take = |context: &mut Context<'_>, found: Batch| {
        let tags = tags_of(&found);
        let next = tags.partition_point(|tag| *tag <= groups.last);
        if groups.rows < ROWS_HELD_MAX || next == tags.len() {
            return groups.add(&found, context).map(|()| Flow::More);
        }
        groups.add(&found.part(0..next, &All), context)?;
        let flow = pass_on(&mut groups, tags[next] as usize, context)?;
        if flow == Flow::More {
            groups.add(&found.part(next..found.rows, &All), context)?;
        }
        Ok(flow)
    };
    let pushed = push(before, states_before, context, tagged, &mut take);
    let done = pushed.and_then(|flow| match flow {
        Flow::More => pass_on(&mut groups, batch.rows, context),
        Flow::Stop => Ok(Flow::Stop),
    });
    match done {
        Err(QueryError::Runtime(_)) if !has_failed_behind => {
            context.return_to(&standing);
            Ok(ControlFlow::Continue(groups.first))
        }
        done => done.map(ControlFlow::Break),
    }
}

/// The groups of all that some rows have found [together](crate::exec::operators::subquery::batching). The tags of these rows follow one another.
pub(crate) fn groups(
    (keys, calls): (&[(Slot, Expression)], &[AggregateCall]),
    found: &Batch,
    entry: &Batch,
    live: &Live,
    context: &mut Context<'_>,
) -> Result<Batch, QueryError> {
    let place = |tag: &u32| tag - tags_of(entry)[0];
    let tags = tags_of(found);
    let (mut groups, numbers);
    if keys.is_empty() {
        groups = entry.part(0..entry.rows, live);
        numbers = Vec::from_iter(tags.iter().map(place));
    } else if found.rows == 0 {
        return Ok(Batch::default());
    } else {
        let values = keys.iter().map(|(_, key)| eval(key, found, context));
        let (values, column) = (values.collect::<Result<Vec<_>, _>>()?, tag_column(tags));
        let columns = Vec::from_iter(values.iter().map(|it| &**it).chain([&column]));
        let numbered = KeyTable::new(columns.len()).numbers(&columns, found.rows);
        let places = numbered.new.iter().map(|row| place(&tags[*row as usize]));
        groups = entry.gather(&Vec::from_iter(places), live);
        for ((slot, _), values) in keys.iter().zip(&values) {
            groups.set(*slot, values.gather(&numbered.new));
        }
        numbers = numbered.numbers;
    }
    context.rows_kept += found.rows as u64;
    for call in calls {
        let mut aggregate = Aggregate::new(call, true);
        aggregate.accumulators.resize(groups.rows);
        if found.rows > 0 {
            let grown = aggregate.push(call, Some(&numbers), found, context)?;
            context.charge_at_least("Aggregate", grown + aggregate.bytes(groups.rows))?;
        }
        groups.set(call.slot, vector_of(aggregate.finish()?));
    }
    Ok(groups)
}
