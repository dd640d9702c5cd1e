//! Steps with pipelines inside: OPTIONAL MATCH, CALL { … }, UNION; and procedures.
//!
//! A rowwise pipeline takes the whole batch: each row is tagged with its number, and what leaves the
//! pipeline says by its tag which row it came from. So does [a small aggregation](per_row), and what else is small runs for some rows
//! [together](super::batching). Any other runs once for each row, and the outer row's values are put back beside what leaves it.

use std::ops::ControlFlow;
use std::sync::Arc;

use retrograph_graph::value::Value;

use super::batching::{Run, Runs, tags_of};
use super::dynamic_query::Inner;
use crate::base::error::{QueryError, RuntimeError};
use crate::exec::batch::{All, BATCH_ROWS_FIRST, BATCH_ROWS_MAX, Batch, all_rows};
use crate::exec::context::Context;
use crate::exec::expressions::eval;
use crate::exec::growing_vector::with_nulls;
use crate::exec::live_slots::Live;
use crate::exec::operators::aggregate::per_row;
use crate::exec::pipeline::{Flow, Rest, State, push, push_in_parts, run_nested};
use crate::exec::spill::queue::RowQueue;
use crate::exec::vector::{Vector, value_bytes};
use crate::functions::Statement;
use crate::functions::apoc::running::{self, Runner, Task};
use crate::functions::{Procedure, Rows};
use crate::plan::{Expression, Pipeline, Slot, ViewClause};
use crate::rules::Rule;

/// The tags of a batch mapped to those of the batch around it.
fn outer_tags(tags: &[u32], outer: &Batch) -> Option<Vec<u32>> {
    outer
        .tags
        .as_ref()
        .map(|outer| tags.iter().map(|&tag| outer[tag as usize]).collect())
}

/// Pushes on what some rows of a batch have found together.
fn push_found(
    mut found: Batch,
    batch: &Batch,
    live: &Live,
    context: &mut Context<'_>,
    rest: &mut Rest<'_>,
) -> Result<Flow, QueryError> {
    found.tags = outer_tags(tags_of(&found), batch);
    push_in_parts(found, live, context, rest)
}

/// Puts the values of an outer row beside rows that came from it.
pub(crate) fn attach(inner: &mut Batch, outer: &Batch, row: usize, live: &Live) {
    for (slot, column) in outer.columns(live) {
        if inner.column(*slot).is_absent() {
            inner.set(*slot, Vector::Constant(column.get(row)));
        }
    }
    inner.tags = outer.tags.as_ref().map(|tags| vec![tags[row]; inner.rows]);
}

/// The rows of a batch from `from` to before `to`, with nulls in some slots.
fn unmatched(batch: &Batch, from: u32, to: u32, introduced: &[Slot], live: &Live) -> Batch {
    let rows: Vec<u32> = (from..to).collect();
    let mut part = batch.gather(&rows, live);
    for slot in introduced.iter().filter(|slot| live.contains(slot)) {
        part.set(*slot, Vector::Constant(Value::Null));
    }
    part
}

/// What was found for the rows of a batch with some tags, and in their places its rows from `next` on for which nothing was.
fn with_unmatched(
    found: &Batch,
    tags: &[u32],
    mut next: u32,
    batch: &Batch,
    introduced: &[Slot],
    live: &Live,
) -> Batch {
    // For each row its place in the batch, and that among those found or else one behind them.
    let (mut outer, mut inner) = (Vec::new(), Vec::new());
    for (row, &tag) in (0..).zip(tags) {
        for unmatched in next..tag {
            outer.push(unmatched);
            inner.push(tags.len() as u32);
        }
        outer.push(tag);
        inner.push(row);
        next = tag + 1;
    }
    let mut all = batch.gather(&outer, live);
    for (slot, values) in found.columns(live) {
        if introduced.contains(slot) || batch.column(*slot).is_absent() {
            all.set(*slot, with_nulls(values.clone(), found.rows, &inner));
        }
    }
    all
}

/// OPTIONAL MATCH.
#[allow(clippy::too_many_arguments)]
pub(crate) fn optional(
    inner: &Pipeline,
    states: &mut [State],
    mode: Mode,
    introduced: &[Slot],
    batch: &Batch,
    live: &Live,
    context: &mut Context<'_>,
    rest: &mut Rest<'_>,
) -> Result<Flow, QueryError> {
    let rows = u32::try_from(batch.rows).unwrap_or(u32::MAX);
    if mode != Mode::Batches {
        for row in 0..rows {
            let mut flow = Flow::More;
            let mut any = false;
            run_nested(
                &inner.steps,
                states,
                context,
                entry(batch, row),
                &mut |context, mut found: Batch| {
                    any |= found.rows > 0;
                    attach(&mut found, batch, row as usize, live);
                    flow = rest.push(context, found)?;
                    Ok(flow)
                },
            )?;
            if flow == Flow::More && !any {
                let part = unmatched(batch, row, row + 1, introduced, live);
                flow = rest.push(context, part)?;
            }
            if flow == Flow::Stop {
                return Ok(Flow::Stop);
            }
        }
        return Ok(Flow::More);
    }
    // The first row that has not been seen among the results.
    let mut next = 0u32;
    let mut tagged = batch.clone();
    tagged.tags = Some(all_rows(batch.rows));
    let flow = push(
        &inner.steps,
        states,
        context,
        tagged,
        &mut |context, mut found: Batch| {
            let tags = found.tags.take().unwrap_or_default();
            let (first, mut has_gap) = (next, false);
            for tag in &tags {
                has_gap |= *tag > next;
                next = tag + 1;
            }
            if has_gap {
                found = with_unmatched(&found, &tags, first, batch, introduced, live);
            } else {
                found.tags = outer_tags(&tags, batch);
            }
            rest.push(context, found)
        },
    )?;
    if flow == Flow::Stop {
        return Ok(Flow::Stop);
    }
    if next < rows {
        return rest.push(context, unmatched(batch, next, rows, introduced, live));
    }
    Ok(Flow::More)
}

/// One row of a batch as the entry of a pipeline.
pub(crate) fn entry(batch: &Batch, row: u32) -> Batch {
    batch.row(row as usize, &All)
}

/// How the inner pipeline of a step is run for the rows that reach it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Mode {
    /// For all together.
    Batches,
    /// For all together, with [a group for each](per_row).
    Groups,
    /// For one after the other.
    Rows,
    /// For one after the other, each seeing what was written for those before it.
    Turns,
}

/// CALL { … }.
#[allow(clippy::too_many_arguments)]
pub(crate) fn apply(
    inner: &Pipeline,
    states: &mut [State],
    mode: Mode,
    view: Option<&ViewClause>,
    batch: Batch,
    live: &Live,
    context: &mut Context<'_>,
    rest: &mut Rest<'_>,
) -> Result<Flow, QueryError> {
    let mut first = 0;
    if mode == Mode::Groups
        && view.is_none()
        && batch.rows > 1
        && context.rules.applies(Rule::SubqueryAggregateBatching)
    {
        match per_row::apply(inner, states, &batch, context, rest)? {
            ControlFlow::Break(flow) => return Ok(flow),
            ControlFlow::Continue(row) => first = row,
        }
    }
    let outer_view = context.view;
    let inner_view = match view {
        None => outer_view,
        Some(clause) => {
            match crate::exec::operators::temporal::time_clause::resolve(clause, context)? {
                Some(moment) => context.view_at(moment)?,
                None => outer_view,
            }
        }
    };
    let mut flow = Flow::More;
    context.view = inner_view;
    if mode == Mode::Batches {
        push(
            &inner.steps,
            states,
            context,
            batch,
            &mut |context, found: Batch| {
                context.view = outer_view;
                flow = rest.push(context, found)?;
                context.view = inner_view;
                Ok(flow)
            },
        )?;
    } else {
        let mut runs = Runs::new(std::slice::from_ref(inner), &batch, first as usize, context);
        let mut turns = context.begin_turns();
        while flow == Flow::More
            && let Some(run) = runs.next(&mut [&mut *states], context)?
        {
            let row = match run {
                Run::Single(row) => row,
                Run::Found(found) => {
                    context.view = outer_view;
                    flow = push_found(found, &batch, live, context, rest)?;
                    context.view = inner_view;
                    continue;
                }
            };
            let entry = entry(&batch, row);
            if mode == Mode::Turns {
                context.next_turn(&mut turns);
            }
            run_nested(
                &inner.steps,
                states,
                context,
                entry,
                &mut |context, mut found: Batch| {
                    attach(&mut found, &batch, row as usize, live);
                    context.view = outer_view;
                    flow = rest.push(context, found)?;
                    context.view = inner_view;
                    Ok(flow)
                },
            )?;
        }
        context.end_turns(&turns);
    }
    context.view = outer_view;
    Ok(flow)
}

/// UNION and UNION ALL.
pub(crate) fn union(
    branches: &[Pipeline],
    states: &mut [Vec<State>],
    batch: &Batch,
    live: &Live,
    context: &mut Context<'_>,
    rest: &mut Rest<'_>,
) -> Result<Flow, QueryError> {
    let mut runs = Runs::new(branches, batch, 0, context);
    while let Some(run) = runs.next(states, context)? {
        let row = match run {
            Run::Single(row) => row,
            Run::Found(found) => match push_found(found, batch, live, context, rest)? {
                Flow::More => continue,
                Flow::Stop => return Ok(Flow::Stop),
            },
        };
        for (branch, states) in branches.iter().zip(states.iter_mut()) {
            let mut flow = Flow::More;
            let entry = entry(batch, row);
            run_nested(
                &branch.steps,
                states,
                context,
                entry,
                &mut |context, mut found: Batch| {
                    attach(&mut found, batch, row as usize, live);
                    flow = rest.push(context, found)?;
                    Ok(flow)
                },
            )?;
            if flow == Flow::Stop {
                return Ok(Flow::Stop);
            }
        }
    }
    Ok(Flow::More)
}

/// How much the rows of a procedure take that are drawn at a time.
const DRAWN_BYTES: usize = 64 << 10;

/// A call of a procedure.
pub(crate) struct ProcedureCall<'p> {
    pub(crate) procedure: &'p Arc<Procedure>,
    pub(crate) arguments: &'p [Expression],
    pub(crate) yields: &'p [(u16, Slot)],
    pub(crate) is_void: bool,
    /// The clause that calls.
    pub(crate) clause: u16,
}

/// The arguments of a call for the rows of a batch.
pub(crate) fn arguments(
    call: &ProcedureCall<'_>,
    batch: &Batch,
    context: &mut Context<'_>,
) -> Result<Vec<Vector>, QueryError> {
    call.arguments
        .iter()
        .map(|argument| Ok(eval(argument, batch, context)?.into_owned()))
        .collect()
}

/// CALL procedure(…).
pub(crate) fn call_procedure(
    call: &ProcedureCall<'_>,
    arguments: &[Vector],
    batch: Batch,
    live: &Live,
    context: &mut Context<'_>,
    rest: &mut Rest<'_>,
) -> Result<Flow, QueryError> {
    let columns = call.yields.iter().fold(0, |columns, (column, _)| {
        columns | 1_u64.checked_shl(u32::from(*column)).unwrap_or(0)
    });
    for (row, number) in (0..batch.rows).zip(0u32..) {
        let values: Vec<Value> = arguments.iter().map(|argument| argument.get(row)).collect();
        check_arguments(call.procedure, &values)?;
        if let Some(body) = running::body(&call.procedure.name) {
            let mut found = RowQueue::new(
                "CallProcedure",
                call.yields.len(),
                context.spill,
                context.least_memory_limit(),
            );
            body(
                &values,
                &mut Inner(&mut *context, call.clause),
                &mut |result| {
                    let yielded = call
                        .yields
                        .iter()
                        .map(|(column, _)| column_of(&result, (*column).into()));
                    found.push(yielded).map(drop)
                },
            )?;
            let flow = found.drain(|rows| {
                let column = |at, _| rows.clone().map(|row| column_of(row, at)).collect();
                push_columns(
                    call,
                    (number, rows.len()),
                    column,
                    &batch,
                    live,
                    context,
                    rest,
                )
            })?;
            if flow == Flow::Stop {
                return Ok(Flow::Stop);
            }
            continue;
        }
        let mut found: Vec<Vec<Value>> = Vec::new();
        let (made, statement, later) = context.call(|functions| {
            functions.columns = columns;
            let (check, mut bytes, mut checked) = (functions.check, 0, 0);
            (call.procedure.body)(functions, &values, &mut |result| {
                bytes += size_of_val(&result) + result.iter().map(value_bytes).sum::<usize>();
                if bytes > checked + DRAWN_BYTES {
                    checked = bytes;
                    check(bytes)?;
                }
                found.push(result);
                Ok(())
            })?;
            let made = std::mem::take(&mut functions.made);
            Ok::<_, QueryError>((made, functions.statement.take(), functions.later.take()))
        })?;
        for view in made {
            context.add_view(view)?;
        }
        if let Some(Statement { text, runs }) = statement {
            for given in runs {
                let task = Task {
                    text: &text,
                    given: &given?,
                    may: running::may(&call.procedure.name),
                };
                Inner(&mut *context, call.clause).run(&task, &mut |_, _| Ok(()))?;
            }
        }
        if call.is_void {
            continue;
        }
        let mut flow = push_results(call, &found, number, &batch, live, context, rest)?;
        if let Some(mut later) = later {
            // What the rows are made of is held as long as they are drawn.
            context.charge("CallProcedure", later.bytes)?;
            let mut size = BATCH_ROWS_FIRST;
            while flow == Flow::More {
                found.clear();
                draw(&mut later, (size, columns), context, &mut found)?;
                if found.is_empty() {
                    break;
                }
                flow = push_results(call, &found, number, &batch, live, context, rest)?;
                size = (4 * size).min(BATCH_ROWS_MAX);
            }
            context.release(later.bytes);
        }
        if flow == Flow::Stop {
            return Ok(Flow::Stop);
        }
    }
    if call.is_void {
        rest.push(context, batch)
    } else {
        Ok(Flow::More)
    }
}

/// Draws rows of a procedure, up to a number, and no more once they take much; fewer than one only at the end.
fn draw(
    later: &mut Rows,
    (count, columns): (usize, u64),
    context: &Context<'_>,
    found: &mut Vec<Vec<Value>>,
) -> Result<(), QueryError> {
    context.call(|functions| {
        functions.columns = columns;
        let mut bytes = 0;
        while found.len() < count && bytes < DRAWN_BYTES {
            let Some(row) = (later.next)(functions)? else {
                break;
            };
            bytes += row.iter().map(value_bytes).sum::<usize>();
            found.push(row);
        }
        Ok(())
    })
}

/// Refuses arguments whose types were not known before running and are wrong.
fn check_arguments(procedure: &Procedure, values: &[Value]) -> Result<(), QueryError> {
    for (value, (name, wanted)) in values.iter().zip(&procedure.parameters) {
        if !wanted.holds(value) {
            return Err(RuntimeError::type_error(format!(
                "parameter `{name}` of {}() takes {wanted}, but was given {}",
                procedure.name,
                value.type_name()
            ))
            .into());
        }
    }
    Ok(())
}

/// Pushes results of a procedure beside the row that they were found for.
fn push_results(
    call: &ProcedureCall<'_>,
    found: &[Vec<Value>],
    row: u32,
    batch: &Batch,
    live: &Live,
    context: &mut Context<'_>,
    rest: &mut Rest<'_>,
) -> Result<Flow, QueryError> {
    let column = |_, column| {
        found
            .iter()
            .map(|result| column_of(result, column))
            .collect()
    };
    push_columns(call, (row, found.len()), column, batch, live, context, rest)
}

fn column_of(result: &[Value], column: usize) -> Value {
    result.get(column).cloned().unwrap_or_default()
}

/// The same for a number of results. `values` gives a yielded column by its place among the yielded ones, and among all.
fn push_columns(
    call: &ProcedureCall<'_>,
    (row, count): (u32, usize),
    values: impl Fn(usize, usize) -> Vec<Value>,
    batch: &Batch,
    live: &Live,
    context: &mut Context<'_>,
    rest: &mut Rest<'_>,
) -> Result<Flow, QueryError> {
    if count == 0 {
        return Ok(Flow::More);
    }
    context.tick(count)?;
    let mut part = batch.gather(&vec![row; count], live);
    for (at, (column, slot)) in call.yields.iter().enumerate() {
        part.set(*slot, Vector::from_values(values(at, (*column).into())));
    }
    rest.push(context, part)
}
