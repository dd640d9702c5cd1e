//! The executor's heart: pushing batches through steps.
//!
//! [`push`] hands a batch to the first of a list of steps; what leaves it is pushed to the rest of
//! the list, and what leaves the last step goes to a sink. Steps are stateless or keep a [`State`];
//! the plan is never touched. When the input ends, [`finish`] lets the steps that held rows back
//! emit them, first step first. A sink or a LIMIT that has enough answers [`Flow::Stop`], and
//! whoever pushes to it stops producing.
//!
//! A runtime error belongs to its row: the rows before it go on first, and if these are enough for a LIMIT or the
//! client, it never comes up. A step that computes something for a whole batch and fails does it again for parts of
//! the batch, in order ([`super::dispatch`]); one that collects rows pushes what it has ([`super::row_expander::RowExpander::end`]).
//!
//! Nested pipelines (OPTIONAL MATCH, subqueries, MERGE) have states of their own inside the state of
//! their step. A pipeline whose steps all treat each row by itself (*rowwise*) takes whole batches,
//! tagged with the outer row. Any other runs once for each row, unless it is small ([`super::operators::subquery::batching`]).

use retrograph_graph::value::Value;

use super::batch::Batch;
use super::context::Context;
use super::dispatch::operate;
use super::expressions::eval_single;
use super::live_slots::{Live, live_after};
use super::memoize::steps as reused;
use super::operators::aggregate::distinct::DistinctState;
use super::operators::aggregate::{AggregateState, per_row};
use super::operators::expand::count_matches;
use super::operators::join::pattern_factorization::MatchOnce;
use super::operators::join::patterns;
use super::operators::sort::SortState;
use super::operators::sort::top_n_filter::TopFilter;
use super::operators::subquery::apply::Mode;
use super::operators::subquery::fork::ForkState;
use super::operators::subquery::in_transactions::TransactionsState;
use super::operators::write;
use super::spill::queue::BatchQueue;
use super::vector::Vector;
use crate::base::error::{QueryError, RuntimeError, RuntimeKind};
use crate::functions::apoc;
use crate::plan::expression::Arithmetic;
use crate::plan::purity::draws;
use crate::plan::{Expression, Operator, Pipeline, Step};

/// With more columns than this, each step looks at the clock, and is charged for them.
const WIDTH_FREE: usize = 64;

/// Whether more rows are wanted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Flow {
    /// Yes.
    More,
    /// No: whatever comes will be ignored.
    Stop,
}

/// Takes what leaves a pipeline.
pub(crate) type Sink<'s> = dyn FnMut(&mut Context<'_>, Batch) -> Result<Flow, QueryError> + 's;

/// What a step keeps between batches.
pub(crate) struct State {
    /// The slots that later steps need.
    pub(crate) live: Live,
    pub(crate) kind: Kind,
    /// Whether it is within no other step.
    pub(crate) is_outermost: bool,
    /// Whether it is a filter, or an expand between known nodes, whose work is done for the rows that come now.
    pub(crate) is_passed: bool,
}

/// The kinds of state.
pub(crate) enum Kind {
    /// None.
    Plain,
    Aggregate(Box<AggregateState>),
    Distinct(Box<DistinctState>),
    Sort(Box<SortState>),
    TopFilter(TopFilter),
    MatchOnce(Box<MatchOnce>),
    /// How many rows are still to be skipped, once known.
    Skip(Option<u64>),
    /// How many rows may still pass, once known. If the rows come from updating steps, all of them
    /// have to be drawn.
    Limit {
        left: Option<u64>,
        draws_all: bool,
    },
    /// Rows held back.
    Barrier(BatchQueue),
    /// Rows for the next transaction.
    Transactions(Box<TransactionsState>),
    /// Rows held back for several pipelines.
    Fork(Box<ForkState>),
    /// The states of pipelines within.
    Nested {
        inner: Vec<Vec<State>>,
        mode: Mode,
    },
}

/// The steps behind a step.
pub(crate) struct Rest<'r> {
    /// The id of that step, for which the rows are counted.
    source: Option<u16>,
    steps: &'r [Step],
    states: &'r mut [State],
    out: &'r mut Sink<'r>,
}

impl<'r> Rest<'r> {
    /// Some steps with their states, and what takes the rows that leave the last.
    pub(crate) fn new(steps: &'r [Step], states: &'r mut [State], out: &'r mut Sink<'r>) -> Self {
        Self {
            source: None,
            steps,
            states,
            out,
        }
    }

    /// The steps behind the running one.
    pub(crate) fn steps(&self) -> &'r [Step] {
        self.steps
    }

    /// Pushes a batch on.
    #[inline]
    pub(crate) fn push(
        &mut self,
        context: &mut Context<'_>,
        batch: Batch,
    ) -> Result<Flow, QueryError> {
        context.count_rows(self.source, batch.rows);
        push(self.steps, self.states, context, batch, self.out)
    }

    /// Has `work` push rows that are known to pass the first step, a filter.
    pub(crate) fn past_filter<T>(&mut self, work: impl FnOnce(&mut Rest<'_>) -> T) -> T {
        work(&mut Rest {
            source: self.source,
            steps: &[],
            states: &mut [],
            // Its rows are counted by then.
            out: &mut |context, batch| self.push_past(&[0], context, batch),
        })
    }

    /// The same for the filter, or the expand between known nodes, behind so many steps, none of which holds rows back.
    pub(crate) fn through_filter<T>(&mut self, at: usize, work: impl FnOnce(&mut Self) -> T) -> T {
        self.states[at].is_passed = true;
        let done = work(self);
        self.states[at].is_passed = false;
        done
    }

    /// Whether the running step is the one with which its query begins.
    pub(crate) fn is_behind_first(&self) -> bool {
        self.source == Some(1)
    }

    /// Has so many of the steps push on what they hold.
    pub(crate) fn finish(
        &mut self,
        count: usize,
        context: &mut Context<'_>,
    ) -> Result<(), QueryError> {
        finish_first((count, false), self.steps, self.states, context, self.out)
    }

    /// The states of these steps.
    pub(crate) const fn states(&mut self) -> &mut [State] {
        self.states
    }

    /// The slots that are needed behind so many of the steps, unless that is none.
    pub(crate) fn live_behind(&self, steps: usize) -> Option<&Live> {
        Some(&self.states[steps.checked_sub(1)?].live)
    }

    /// Pushes on a batch for which the work of the first steps is done. `entered` says for each of these how many rows it
    /// would have been given.
    pub(crate) fn push_past(
        &mut self,
        entered: &[usize],
        context: &mut Context<'_>,
        batch: Batch,
    ) -> Result<Flow, QueryError> {
        let (mut own, mut source) = (None, self.source);
        for (step, rows) in self.steps.iter().zip(entered) {
            context.count_rows(source.replace(step.id), *rows);
            context.tick(*rows)?;
            own.get_or_insert(context.enter(step, false));
        }
        let (steps, states) = (
            &self.steps[entered.len()..],
            &mut self.states[entered.len()..],
        );
        context.count_rows(source, batch.rows);
        let flow = push(steps, states, context, batch, self.out)?;
        if let Some(own) = own {
            context.leave(&own);
        }
        Ok(flow)
    }
}

/// Whether an operator writes.
pub(crate) fn is_updating(operator: &Operator) -> bool {
    match operator {
        Operator::Create(_)
        | Operator::Merge { .. }
        | Operator::Update(_)
        | Operator::Delete { .. }
        | Operator::Foreach { .. }
        | Operator::InTransactions(_)
        | Operator::Schema(_) => true,
        Operator::CallProcedure { procedure, .. } => apoc::writes(&procedure.name),
        Operator::Optional { inner, .. } | Operator::Apply { inner, .. } => {
            inner.steps.iter().any(|step| is_updating(&step.operator))
        }
        Operator::Union(branches) | Operator::Fork(branches) => branches
            .iter()
            .any(|branch| branch.steps.iter().any(|step| is_updating(&step.operator))),
        _ => false,
    }
}

/// Whether the rows that leave a pipeline for one row do not depend on other rows, and leave in
/// order of the rows that entered.
pub(crate) fn is_rowwise(pipeline: &Pipeline) -> bool {
    !pipeline.steps.iter().any(spans_rows)
}

/// Whether what a step makes of a row depends on other rows.
pub(crate) const fn spans_rows(step: &Step) -> bool {
    matches!(
        step.operator,
        Operator::Aggregate { .. }
            | Operator::Distinct { .. }
            | Operator::Sort { .. }
            | Operator::Skip(_)
            | Operator::Limit(_)
            | Operator::Barrier { .. }
            | Operator::Fork(_)
    )
}

/// How a subquery is run.
fn mode_of(inner: &Pipeline) -> Mode {
    if inner.steps.iter().any(|step| is_updating(&step.operator)) {
        Mode::Turns
    } else if is_rowwise(inner) {
        Mode::Batches
    } else if per_row::suits(inner) {
        Mode::Groups
    } else {
        Mode::Rows
    }
}

/// Fresh states for the steps of a pipeline, of whose result the slots in `end` are needed.
pub(crate) fn states_of(pipeline: &Pipeline, end: &Live) -> Vec<State> {
    let mut updates = false;
    let live = live_after(&pipeline.steps, end);
    pipeline
        .steps
        .iter()
        .zip(live)
        .map(|(step, live)| {
            let kind = kind_of(&step.operator, &live, updates);
            updates |= is_updating(&step.operator);
            State {
                live,
                kind,
                is_outermost: false,
                is_passed: false,
            }
        })
        .collect()
}

/// The same for the pipeline of a statement.
pub(crate) fn outermost_states(pipeline: &Pipeline, end: &Live) -> Vec<State> {
    let mut states = states_of(pipeline, end);
    states
        .iter_mut()
        .for_each(|state| state.is_outermost = true);
    states
}

/// A fresh state for a step.
pub(crate) fn kind_of(operator: &Operator, live: &Live, draws_all: bool) -> Kind {
    match operator {
        Operator::Aggregate {
            keys,
            aggregates,
            ordered,
        } => Kind::Aggregate(Box::new(AggregateState::new(
            keys,
            aggregates,
            ordered.is_none(),
        ))),
        Operator::Distinct { .. } => Kind::Distinct(Box::default()),
        Operator::Sort { .. } => Kind::Sort(Box::default()),
        Operator::TopFilter { .. } => Kind::TopFilter(TopFilter::default()),
        Operator::MatchOnce { inner, .. } => Kind::MatchOnce(Box::new(MatchOnce::new(inner, live))),
        Operator::Skip(_) => Kind::Skip(None),
        Operator::Limit(_) => Kind::Limit {
            left: None,
            draws_all,
        },
        Operator::Barrier { .. } => Kind::Barrier(BatchQueue::default()),
        Operator::Optional { inner, .. } => Kind::Nested {
            inner: vec![states_of(inner, live)],
            mode: if is_rowwise(inner) {
                Mode::Batches
            } else {
                Mode::Rows
            },
        },
        Operator::Apply { inner, .. } => Kind::Nested {
            inner: vec![states_of(inner, live)],
            mode: mode_of(inner),
        },
        Operator::Union(branches) => Kind::Nested {
            inner: branches
                .iter()
                .map(|branch| states_of(branch, live))
                .collect(),
            mode: Mode::Rows,
        },
        Operator::CountMatches(count) => Kind::Nested {
            inner: count_matches::states(count),
            mode: Mode::Batches,
        },
        Operator::Fork(branches) => Kind::Fork(Box::new(ForkState::new(branches, live))),
        Operator::InTransactions(call) => {
            Kind::Transactions(Box::new(TransactionsState::new(call, live)))
        }
        Operator::Merge { find, on_match, .. } => {
            let end = live.with(write::update_slots(on_match));
            Kind::Nested {
                inner: vec![states_of(find, &end)],
                mode: Mode::Rows,
            }
        }
        Operator::Foreach { body, .. } => Kind::Nested {
            inner: vec![states_of(body, &Live::default())],
            mode: Mode::Rows,
        },
        _ => Kind::Plain,
    }
}

/// Makes states ready for a run that begins with the row `entry`.
pub(crate) fn begin(states: &mut [State], entry: &Batch) {
    for state in states {
        match &mut state.kind {
            Kind::Plain | Kind::Nested { .. } => {}
            Kind::Aggregate(aggregate) => aggregate.begin(entry),
            Kind::Distinct(distinct) => distinct.begin(),
            Kind::Sort(sort) => sort.begin(),
            Kind::TopFilter(filter) => *filter = TopFilter::default(),
            Kind::MatchOnce(state) => state.begin(entry),
            Kind::Skip(left) => *left = None,
            Kind::Limit { left, .. } => *left = None,
            Kind::Barrier(held) => *held = BatchQueue::default(),
            Kind::Transactions(state) => state.begin(),
            Kind::Fork(state) => state.begin(entry),
        }
    }
}

/// Runs a pipeline from a batch to its end.
pub(crate) fn run_nested(
    steps: &[Step],
    states: &mut [State],
    context: &mut Context<'_>,
    entry: Batch,
    out: &mut Sink<'_>,
) -> Result<(), QueryError> {
    begin(states, &entry);
    match closed_from(steps, states, context)? {
        Some(at) => finish(&steps[at..], &mut states[at..], context, out),
        None => {
            push(steps, states, context, entry, out)?;
            finish(steps, states, context, out)
        }
    }
}

/// The step behind the last LIMIT that lets no row pass: no step before it needs to do anything, unless it writes.
fn closed_from(
    steps: &[Step],
    states: &[State],
    context: &mut Context<'_>,
) -> Result<Option<usize>, QueryError> {
    for (at, (step, state)) in steps.iter().zip(states).enumerate().rev() {
        if let (
            Operator::Limit(count),
            Kind::Limit {
                draws_all: false, ..
            },
        ) = (&step.operator, &state.kind)
            && !steps[..at]
                .iter()
                .any(|step| matches!(step.operator, Operator::CallProcedure { .. }))
            && row_count("LIMIT", count, context)? == 0
            && !draws(count)
        {
            return Ok(Some(at + 1));
        }
    }
    Ok(None)
}

/// Pushes a batch to the first step.
pub(crate) fn push(
    steps: &[Step],
    states: &mut [State],
    context: &mut Context<'_>,
    batch: Batch,
    out: &mut Sink<'_>,
) -> Result<Flow, QueryError> {
    context.failed_behind = false;
    let pushed = context.deeper(|context| match batch.width() {
        ..=WIDTH_FREE => push_on(steps, states, context, batch, out),
        _ => push_wide(steps, states, context, batch, out),
    });
    context.failed_behind = pushed.is_err();
    pushed
}

/// Each step on the stack may hold a batch of its own.
#[cold]
fn push_wide(
    steps: &[Step],
    states: &mut [State],
    context: &mut Context<'_>,
    batch: Batch,
    out: &mut Sink<'_>,
) -> Result<Flow, QueryError> {
    context.check_limits()?;
    let bytes = batch.width() * size_of::<Vector>();
    let pushed = context
        .charge("Variables", bytes)
        .and_then(|()| push_on(steps, states, context, batch, out));
    context.release(bytes);
    pushed
}

fn push_on(
    steps: &[Step],
    states: &mut [State],
    context: &mut Context<'_>,
    batch: Batch,
    out: &mut Sink<'_>,
) -> Result<Flow, QueryError> {
    if batch.rows == 0 {
        return Ok(Flow::More);
    }
    let (Some((step, steps)), Some((state, states))) =
        (steps.split_first(), states.split_first_mut())
    else {
        return out(context, batch);
    };
    context.tick(batch.rows)?;
    let saved = context.enter(step, is_updating(&step.operator));
    let mut rest = Rest {
        source: Some(step.id),
        steps,
        states,
        out,
    };
    let flow = match reused::may_begin(step, &batch, &rest, context) {
        true => reused::run(step, state, context, batch, &mut rest)?,
        false => run_step(step, state, context, batch, &mut rest)?,
    };
    context.leave(&saved);
    Ok(flow)
}

/// Has the running step do its work for a batch, as a join if it begins one.
#[inline]
pub(super) fn run_step(
    step: &Step,
    state: &mut State,
    context: &mut Context<'_>,
    batch: Batch,
    rest: &mut Rest<'_>,
) -> Result<Flow, QueryError> {
    match patterns::may_begin(step, &batch, context) {
        true => patterns::run(step, state, context, batch, rest),
        false => operate(step, state, context, batch, rest),
    }
}

/// Tells the steps that their input has ended.
pub(crate) fn finish(
    steps: &[Step],
    states: &mut [State],
    context: &mut Context<'_>,
    out: &mut Sink<'_>,
) -> Result<(), QueryError> {
    let is_outermost = states.first().is_some_and(|state| state.is_outermost);
    finish_first((steps.len(), is_outermost), steps, states, context, out)
}

/// Tells that to so many of them. Where no other step is running, those before each are over, and what they have kept is dropped.
fn finish_first(
    (count, is_alone): (usize, bool),
    steps: &[Step],
    states: &mut [State],
    context: &mut Context<'_>,
    out: &mut Sink<'_>,
) -> Result<(), QueryError> {
    let turn = context.turn();
    for at in 0..count {
        let Some((state, states)) = states[at..].split_first_mut() else {
            break;
        };
        if matches!(
            state.kind,
            Kind::Plain
                | Kind::TopFilter(_)
                | Kind::MatchOnce(_)
                | Kind::Skip(Some(_))
                | Kind::Limit { left: Some(_), .. }
                | Kind::Nested { .. }
        ) {
            continue;
        }
        if is_alone {
            context.clear_memo();
        }
        if matches!(state.kind, Kind::Barrier(_)) {
            // What follows sees all that any step before has written.
            context.catch_up();
        }
        let saved = context.enter(&steps[at], false);
        let mut rest = Rest {
            source: Some(steps[at].id),
            steps: &steps[at + 1..],
            states,
            out,
        };
        match (&mut state.kind, &steps[at].operator) {
            (
                Kind::Aggregate(aggregate),
                Operator::Aggregate {
                    keys, aggregates, ..
                },
            ) => {
                aggregate.finish(keys, aggregates, &state.live, context, &mut rest)?;
            }
            // No row came, so the number has not been looked at; it may be wrong nevertheless.
            (Kind::Skip(None), Operator::Skip(count)) => {
                row_count("SKIP", count, context)?;
            }
            (Kind::Limit { left: None, .. }, Operator::Limit(count)) => {
                row_count("LIMIT", count, context)?;
            }
            (Kind::Transactions(transactions), Operator::InTransactions(call)) => {
                transactions.finish(call, &state.live, context, &mut rest)?;
            }
            (Kind::Fork(fork), Operator::Fork(branches)) => {
                fork.finish(branches, context, &mut rest)?;
            }
            (Kind::Distinct(distinct), _) => distinct.finish(context, &mut rest)?,
            (Kind::Sort(sort), Operator::Sort { keys, .. }) => {
                sort.finish(keys, &state.live, context, &mut rest)?;
            }
            (Kind::Barrier(held), _) => {
                std::mem::take(held).drain(&state.live, context, &mut rest)?;
            }
            _ => {}
        }
        context.leave(&saved);
    }
    context.set_turn(turn);
    Ok(())
}

/// Pushes a large batch on in batches of the usual size.
pub(crate) fn push_in_parts(
    batch: Batch,
    live: &Live,
    context: &mut Context<'_>,
    rest: &mut Rest<'_>,
) -> Result<Flow, QueryError> {
    use super::batch::BATCH_ROWS_MAX;
    if batch.rows <= 2 * BATCH_ROWS_MAX {
        return rest.push(context, batch);
    }
    let rows = super::batch::all_rows(batch.rows);
    for part in rows.chunks(BATCH_ROWS_MAX) {
        if rest.push(context, batch.gather(part, live))? == Flow::Stop {
            return Ok(Flow::Stop);
        }
    }
    Ok(Flow::More)
}

/// The number given to SKIP or LIMIT.
pub(crate) fn row_count(
    clause: &str,
    count: &Expression,
    context: &mut Context<'_>,
) -> Result<u64, QueryError> {
    let count = match (eval_single(count, context), count) {
        // A sort is told the sum of SKIP and LIMIT, and programs give the greatest integer for no limit.
        (
            Err(error @ QueryError::Runtime(_)),
            Expression::Arithmetic(Arithmetic::Add, one, other),
        ) => match (eval_single(one, context), eval_single(other, context)) {
            (Ok(Value::Int(one)), Ok(Value::Int(other))) => Value::Int(one.saturating_add(other)),
            _ => return Err(error),
        },
        (count, _) => count?,
    };
    match count {
        Value::Int(count) => u64::try_from(count).map_err(|_| {
            let message = format!("{clause} takes a number of rows, which cannot be {count}");
            RuntimeError::new(RuntimeKind::SyntaxError, "NegativeIntegerArgument", message).into()
        }),
        other => {
            let message = format!("{clause} takes a number of rows, not {}", other.type_name());
            Err(RuntimeError::new(RuntimeKind::SyntaxError, "InvalidArgumentType", message).into())
        }
    }
}
