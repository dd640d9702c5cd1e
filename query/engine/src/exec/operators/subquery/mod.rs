//! Subquery expressions: EXISTS, COUNT, COLLECT and pattern comprehensions.
//!
//! The pipeline runs once for each row, with the row's values as constants. EXISTS stops it at its
//! first row. A pipeline that treats each row by itself runs for all rows of the batch together, unless stopping early
//! saves much, and where only the relationships of a node are counted, their numbers are read. A small one that sorts or groups,
//! or an EXISTS that goes further, runs for [some together](batching). Rows that give it the same arguments [share a run](values), and those that
//! only differ in a limit [share an extreme](extremes).

pub(crate) mod apply;
pub(crate) mod batching;
pub(crate) mod dynamic_query;
pub(crate) mod fork;
pub(crate) mod in_transactions;
mod neighbour_test;

use retrograph_graph::value::Value;

use self::batching::{Run, Runs, tags_of};
use super::expand::degree::degrees;
use crate::base::error::QueryError;
use crate::exec::batch::{All, Batch, all_rows};
use crate::exec::caches::address;
use crate::exec::context::Context;
use crate::exec::expressions::{eval as eval_expression, per_row, used};
use crate::exec::live_slots::Live;
use crate::exec::memoize::{extremes, values};
use crate::exec::pipeline::{Flow, State, begin, is_rowwise, push, run_nested, states_of};
use crate::exec::vector::Vector;
use crate::optimize::aggregate::count_to_degree::PlainWalk;
use crate::plan::expression::SubqueryResult;
use crate::plan::operator::Walk;
use crate::plan::slots::{hops, pipeline_slots};
use crate::plan::{Operator, Pipeline, Slot};
use crate::rules::Rule;

/// A row that has so many matches is at a hub. With so many relationships, a run of its own takes less than going through them.
const HUB_MATCHES: usize = 64;
const HUB_DEGREE: i64 = 128;

/// Runs a subquery for the rows of a batch.
pub(crate) type Compute<'c> =
    dyn FnMut(&Batch, &mut Context<'_>) -> Result<Vector, QueryError> + 'c;

/// The values of a subquery expression over a batch.
pub(crate) fn eval(
    pipeline: &Pipeline,
    result: &SubqueryResult,
    batch: &Batch,
    context: &mut Context<'_>,
) -> Result<Vector, QueryError> {
    if matches!(result, SubqueryResult::Exists)
        && let Some(found) = neighbour_test::exist(pipeline, batch, context)?
    {
        return Ok(found);
    }
    let live: Vec<Slot> = match result {
        SubqueryResult::Exists | SubqueryResult::Count => Vec::new(),
        SubqueryResult::Collect(of) => used(of),
    };
    let mut slots = pipeline_slots(pipeline);
    slots.extend(&live);
    let slots: Vec<Slot> = slots.into_iter().collect();
    let key = address(pipeline);
    let mut states = context
        .subqueries
        .remove(&key)
        .unwrap_or_else(|| states_of(pipeline, &Live::of(&live)));
    let standing = context.standing();
    let mut run_rows = |batch: &Batch, context: &mut Context<'_>| {
        if batch.rows > 1
            && runs_together(pipeline, result)
            && context.rules.applies(Rule::SubqueryBatching)
        {
            let entry = batch.gather(&all_rows(batch.rows), &slots);
            return run_together(pipeline, &mut states, entry, result, context);
        }
        if batch.rows > 1 && (!is_rowwise(pipeline) || matches!(result, SubqueryResult::Exists)) {
            let entry = batch.gather(&all_rows(batch.rows), &slots);
            return run_in_parts(pipeline, &mut states, &entry, result, context);
        }
        per_row(batch.rows, |row| {
            run(
                pipeline,
                &mut states,
                batch.row(row, &slots),
                result,
                context,
            )
        })
    };
    let mut compute = |batch: &Batch, context: &mut Context<'_>| match result {
        SubqueryResult::Exists => {
            extremes::values((pipeline, &slots), batch, context, &mut run_rows)
        }
        _ => run_rows(batch, context),
    };
    let values = match counted_walk(pipeline, result) {
        Some(counted) if batch.rows > 1 && context.rules.applies(Rule::SubqueryDegree) => {
            count_walks(&counted, result, batch, context)
        }
        _ => values::of_subquery((pipeline, result), &slots, batch, context, &mut compute),
    };
    if values.is_err() {
        context.return_to(&standing);
    }
    context.subqueries.insert(key, states);
    values
}

/// The walk of a pipeline that is nothing but one, where its rows are counted or it is asked whether there is one.
fn counted_walk<'p>(pipeline: &'p Pipeline, result: &SubqueryResult) -> Option<PlainWalk<'p>> {
    PlainWalk::of_pipeline(pipeline).filter(|_| !matches!(result, SubqueryResult::Collect(_)))
}

/// Whether a pipeline may as well run for all rows of a batch. What a last walk finds need not even be enumerated to be
/// counted for one row.
fn runs_together(pipeline: &Pipeline, result: &SubqueryResult) -> bool {
    let ends_in_walk = || match pipeline.steps.last().map(|step| &step.operator) {
        Some(Operator::Expand { walk, .. }) => !walk.into && walk.distinct_from.is_empty(),
        _ => false,
    };
    is_rowwise(pipeline)
        && match result {
            // The neighbours of a node come at once, so that stopping at the first saves little.
            SubqueryResult::Exists => !ends_in_walk() && matches!(hops(pipeline), Some(0 | 1)),
            SubqueryResult::Count => !ends_in_walk(),
            SubqueryResult::Collect(_) => true,
        }
}

fn count_walks(
    counted: &PlainWalk<'_>,
    result: &SubqueryResult,
    batch: &Batch,
    context: &mut Context<'_>,
) -> Result<Vector, QueryError> {
    let saved = context.enter(counted.step, false);
    let degrees = degrees(counted.walk, counted.labels, batch, context)?;
    context.leave(&saved);
    Ok(match result {
        SubqueryResult::Exists => Vector::bools(degrees.iter().map(|count| *count > 0).collect()),
        _ => Vector::ints(degrees),
    })
}

/// The values of the rows of a batch, as far as they are known.
struct Answers<'p> {
    result: &'p SubqueryResult,
    counts: Vec<i64>,
    lists: Vec<Vec<Value>>,
}

impl<'p> Answers<'p> {
    fn new(result: &'p SubqueryResult, rows: usize) -> Self {
        Self {
            result,
            counts: vec![0; rows],
            lists: vec![Vec::new(); rows],
        }
    }

    /// Takes what has left the pipeline; tags say which row each of it belongs to.
    fn add(&mut self, found: &Batch, context: &mut Context<'_>) -> Result<Flow, QueryError> {
        let tags = tags_of(found).iter().map(|tag| *tag as usize);
        match self.result {
            SubqueryResult::Collect(of) if found.rows > 0 => {
                let values = eval_expression(of, found, context)?;
                for (at, tag) in tags.enumerate() {
                    self.lists[tag].push(values.get(at));
                }
            }
            _ => tags.for_each(|tag| self.counts[tag] += 1),
        }
        Ok(Flow::More)
    }

    /// Takes the value of a row that has had a run of its own.
    fn set(&mut self, row: usize, value: Value) {
        match value {
            Value::Bool(exists) => self.counts[row] = exists.into(),
            Value::Int(count) => self.counts[row] = count,
            Value::List(items) => self.lists[row] = items.to_vec(),
            _ => {}
        }
    }

    fn into_vector(self) -> Vector {
        match self.result {
            SubqueryResult::Collect(_) => {
                let lists = self
                    .lists
                    .into_iter()
                    .map(|items| Value::List(items.into()));
                Vector::Any(lists.collect())
            }
            SubqueryResult::Exists => Vector::bools(self.counts.iter().map(|it| *it > 0).collect()),
            SubqueryResult::Count => Vector::ints(self.counts),
        }
    }
}

/// Runs a pipeline that treats each row by itself for all rows together. Once an EXISTS has met a hub, the other rows at hubs get a
/// run each, which ends with its first match.
fn run_together(
    pipeline: &Pipeline,
    states: &mut [State],
    mut entry: Batch,
    result: &SubqueryResult,
    context: &mut Context<'_>,
) -> Result<Vector, QueryError> {
    let mut answers = Answers::new(result, entry.rows);
    entry.tags = Some(all_rows(entry.rows));
    begin(states, &entry);
    if let (SubqueryResult::Exists, Some(walk)) = (result, first_walk(pipeline)) {
        let mut next = entry.rows;
        let add = &mut |context: &mut Context<'_>, found: Batch| {
            let flow = answers.add(&found, context)?;
            Ok(row_at_hub(&found).map_or(flow, |row| {
                next = row + 1;
                Flow::Stop
            }))
        };
        push(&pipeline.steps, states, context, entry.clone(), add)?;
        if next == entry.rows {
            return Ok(answers.into_vector());
        }
        let degrees = degrees(walk, &[], &entry.part(next..entry.rows, &All), context)?;
        let (at_hubs, others): (Vec<u32>, Vec<u32>) = (next as u32..entry.rows as u32)
            .partition(|row| degrees[*row as usize - next] >= HUB_DEGREE);
        for row in at_hubs {
            let one = entry.row(row as usize, &All);
            answers.set(row as usize, run(pipeline, states, one, result, context)?);
        }
        entry = entry.gather_all(&others);
    }
    let add = &mut |context: &mut Context<'_>, found: Batch| answers.add(&found, context);
    push(&pipeline.steps, states, context, entry, add)?;
    Ok(answers.into_vector())
}

fn first_walk(pipeline: &Pipeline) -> Option<&Walk> {
    pipeline.steps.iter().find_map(|step| match &step.operator {
        Operator::Expand { walk, .. } if !walk.into => Some(walk),
        _ => None,
    })
}

/// The row that the last of some matches belong to, if it has many.
fn row_at_hub(found: &Batch) -> Option<usize> {
    let tags = tags_of(found);
    let (first, last) = (tags[tags.len().checked_sub(HUB_MATCHES)?], *tags.last()?);
    (first == last).then_some(last as usize)
}

/// Runs any other for as many together as it can.
fn run_in_parts(
    pipeline: &Pipeline,
    states: &mut [State],
    entry: &Batch,
    result: &SubqueryResult,
    context: &mut Context<'_>,
) -> Result<Vector, QueryError> {
    let mut answers = Answers::new(result, entry.rows);
    let mut runs = Runs::new(std::slice::from_ref(pipeline), entry, 0, context);
    if matches!(result, SubqueryResult::Exists) {
        runs.end_early();
    }
    while let Some(next) = runs.next(&mut [&mut *states], context)? {
        match next {
            Run::Found(found) => _ = answers.add(&found, context)?,
            Run::Single(row) => {
                let one = entry.row(row as usize, &All);
                answers.set(row as usize, run(pipeline, states, one, result, context)?);
            }
        }
    }
    Ok(answers.into_vector())
}

fn run(
    pipeline: &Pipeline,
    states: &mut [State],
    entry: Batch,
    result: &SubqueryResult,
    context: &mut Context<'_>,
) -> Result<Value, QueryError> {
    match result {
        SubqueryResult::Exists => {
            let mut found = false;
            run_nested(
                &pipeline.steps,
                states,
                context,
                entry,
                &mut |_, batch: Batch| {
                    found |= batch.rows > 0;
                    Ok(if found { Flow::Stop } else { Flow::More })
                },
            )?;
            Ok(Value::Bool(found))
        }
        SubqueryResult::Count => {
            let mut count = 0i64;
            run_nested(
                &pipeline.steps,
                states,
                context,
                entry,
                &mut |_, batch: Batch| {
                    count += i64::try_from(batch.rows).unwrap_or(i64::MAX);
                    Ok(Flow::More)
                },
            )?;
            Ok(Value::Int(count))
        }
        SubqueryResult::Collect(of) => {
            let mut items: Vec<Value> = Vec::new();
            run_nested(
                &pipeline.steps,
                states,
                context,
                entry,
                &mut |context, batch: Batch| {
                    let values = eval_expression(of, &batch, context)?;
                    items.extend((0..batch.rows).map(|row| values.get(row)));
                    Ok(Flow::More)
                },
            )?;
            Ok(Value::List(items.into()))
        }
    }
}
