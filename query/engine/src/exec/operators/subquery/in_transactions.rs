//! `CALL { … } IN TRANSACTIONS`: a number of rows at a time run the subquery in a transaction of their
//! own, which is committed before the next begins.
//!
//! The query around it holds no transaction. What comes before the call reads the version at which the
//! query began, whatever is committed meanwhile, so a subquery cannot feed its own input. What comes
//! behind it reads the version that the last transaction left, where everything the subquery returned
//! exists. A transaction that meets a write conflict is run again with the same rows.

use std::time::{Duration, Instant};

use retrograph_cypher::ast::OnError;
use retrograph_errors::ErrorCode;
use retrograph_graph::value::{Map, Value};
use retrograph_graph::{CommitInfo, Committed, GraphError};

use super::apply::{attach, entry};
use crate::base::authorizer::RequiredPrivileges;
use crate::base::error::{QueryError, RuntimeError, RuntimeKind};
use crate::base::restriction::{Restriction, ViewRequest};
use crate::base::summary::Counters;
use crate::exec::batch::Batch;
use crate::exec::context::Context;
use crate::exec::expressions::eval_single;
use crate::exec::live_slots::Live;
use crate::exec::pipeline::{Flow, Rest, State, run_nested, states_of};
use crate::exec::row_buffer::Held;
use crate::exec::vector::Vector;
use crate::plan::Access;
use crate::plan::operator::InTransactions;
use crate::plan::slots::pipeline_slots;

/// How many rows go into one transaction if the query does not say.
const ROWS_DEFAULT: usize = 1000;

/// How long a transaction is run again with ON ERROR RETRY if the query does not say.
const RETRY_DEFAULT: Duration = Duration::from_secs(30);

/// The longest that others wait for an attempt of a transaction that lost before.
const HONOURED_MAX: Duration = Duration::from_secs(60);

/// What the query says about its transactions.
#[derive(Clone, Copy)]
struct Terms {
    /// How many rows go into one.
    rows: usize,
    /// For how long one that met a write conflict is run again, beyond what every query is granted.
    retry: Option<Duration>,
}

/// What the step keeps between batches.
pub(crate) struct TransactionsState {
    /// Rows for the next transaction.
    buffer: Held,
    /// The slots they keep.
    keep: Live,
    inner: Vec<State>,
    /// What the query says, once known.
    terms: Option<Terms>,
    /// Whether a transaction failed and no other is to begin.
    is_broken: bool,
}

impl TransactionsState {
    pub(crate) fn new(call: &InTransactions, live: &Live) -> Self {
        let end = if call.returns { live } else { &Live::default() };
        Self {
            buffer: Held::default(),
            keep: live.with(pipeline_slots(&call.inner)),
            inner: states_of(&call.inner, end),
            terms: None,
            is_broken: false,
        }
    }

    pub(crate) fn begin(&mut self) {
        self.buffer = Held::default();
        self.terms = None;
        self.is_broken = false;
    }

    /// Takes rows and runs the transactions that are full.
    pub(crate) fn push(
        &mut self,
        call: &InTransactions,
        batch: &Batch,
        live: &Live,
        context: &mut Context<'_>,
        rest: &mut Rest<'_>,
    ) -> Result<Flow, QueryError> {
        let rows_max = self.terms(call, context)?.rows;
        let mut from = 0;
        while from < batch.rows {
            let to = batch.rows.min(from + (rows_max - self.buffer.rows.rows));
            let rows: Vec<u32> = (from..to)
                .map(|row| u32::try_from(row).unwrap_or(u32::MAX))
                .collect();
            let part = batch.gather(&rows, &self.keep);
            self.buffer.push("InTransactions", part, context)?;
            from = to;
            if self.buffer.rows.rows == rows_max
                && self.run(call, live, context, rest)? == Flow::Stop
            {
                return Ok(Flow::Stop);
            }
        }
        Ok(Flow::More)
    }

    /// Runs the last transaction. From here on the query reads the version it left.
    pub(crate) fn finish(
        &mut self,
        call: &InTransactions,
        live: &Live,
        context: &mut Context<'_>,
        rest: &mut Rest<'_>,
    ) -> Result<(), QueryError> {
        // Even if no row came, what the query says may be wrong.
        self.terms(call, context)?;
        if self.buffer.rows.rows > 0 {
            self.run(call, live, context, rest)?;
        }
        if let Some(commits) = context.commits
            && let Some(last) = commits.last
        {
            context.views.reads[0] = commits.view_of(last)?;
        }
        Ok(())
    }

    /// Runs the buffered rows in a transaction and passes on what came of them.
    fn run(
        &mut self,
        call: &InTransactions,
        live: &Live,
        context: &mut Context<'_>,
        rest: &mut Rest<'_>,
    ) -> Result<Flow, QueryError> {
        let Held { rows, charged } = std::mem::take(&mut self.buffer);
        context.check_limits()?;
        let outcome = (!self.is_broken).then(|| self.commit(call, &rows, live, context));
        let before = context.views.reads[0].clone();
        let (mut found, status) = match outcome {
            Some(Ok((found, committed))) => {
                if let Some(commits) = context.commits {
                    context.views.reads[0] = commits.view_of(committed)?;
                }
                (found, status(Some(committed), true, None))
            }
            Some(Err(error)) if call.on_error == OnError::Fail || !is_recoverable(&error) => {
                return Err(error);
            }
            Some(Err(error)) => {
                self.is_broken = call.on_error == OnError::Break;
                let message = error.to_string();
                (failed(&rows, call, live), status(None, true, Some(message)))
            }
            None => (failed(&rows, call, live), status(None, false, None)),
        };
        context.release(charged);
        // What was found is held until it is passed on.
        let bytes = found.iter().map(Batch::bytes).sum();
        context.charge("InTransactions", bytes)?;
        let mut flow = Flow::More;
        for mut part in found.drain(..) {
            if let Some(slot) = call.status {
                part.set(slot, Vector::Constant(status.clone()));
            }
            flow = rest.push(context, part)?;
            if flow == Flow::Stop {
                break;
            }
        }
        context.release(bytes);
        // The steps before go on reading the version at which the query began.
        context.views.reads[0] = before;
        Ok(flow)
    }

    /// Runs rows in a transaction, again if it meets a write conflict.
    fn commit(
        &mut self,
        call: &InTransactions,
        rows: &Batch,
        live: &Live,
        context: &mut Context<'_>,
    ) -> Result<(Vec<Batch>, Committed), QueryError> {
        let Some(commits) = context.commits else {
            return Err(within_transaction());
        };
        let graph = commits.graph;
        let mut attempt: u32 = 0;
        let retry = self.terms(call, context)?.retry;
        let deadline = retry.and_then(|retry| Instant::now().checked_add(retry));
        let mut attempts = graph.attempts(HONOURED_MAX);
        loop {
            let transaction = attempts.begin(graph, commits.isolation);
            let admitted = Restriction::of(commits.authorizer, &ViewRequest::WRITING)?;
            transaction.restrict(admitted.visibility.clone());
            transaction.trace(commits.subjects.cloned());
            let reservation = context.reservation();
            let mut inner = context.for_transaction(&transaction, &reservation);
            let run = self
                .rows_in(call, rows, live, &mut inner)
                .and_then(|found| {
                    transaction.check_statement()?;
                    Ok(found)
                });
            let counters = context.end_transaction(inner);
            let found = match run {
                Ok(found) => found,
                Err(error) => {
                    transaction.rollback();
                    return Err(error);
                }
            };
            if let Some(authorizer) = commits.authorizer
                && let Err(refusal) = authorizer.authorize(&RequiredPrivileges::only(Access::Write))
            {
                transaction.rollback();
                return Err(refusal.into());
            }
            admitted.check_unchanged(commits.authorizer)?;
            // While it waits for the disk, others run.
            let info = commits.commit.clone();
            let is_over = || context.check_limits().is_err();
            let (done, resumed) = context.limits.paused(|| {
                let done = attempts.commit(transaction, info, &is_over);
                if matches!(&done, Err(error) if error.is_write_conflict()) {
                    // For those before it that want the same, and for what it lost to.
                    attempts.wait(graph, &is_over);
                }
                done
            });
            match done.map_err(|error| context.limits.why_stopped(error)) {
                Ok(committed) => {
                    note(context, committed, &counters);
                    resumed?;
                    return Ok((found, committed));
                }
                Err(QueryError::Commit(error))
                    if error.is_write_conflict()
                        && (attempt < commits.retries_max
                            || deadline.is_some_and(|deadline| Instant::now() < deadline)) =>
                {
                    attempt = attempt.saturating_add(1);
                    resumed?;
                    context.check_limits()?;
                }
                Err(error) => {
                    return Err(error);
                }
            }
        }
    }

    /// What the query says about its transactions.
    fn terms(
        &mut self,
        call: &InTransactions,
        context: &mut Context<'_>,
    ) -> Result<Terms, QueryError> {
        if let Some(terms) = self.terms {
            return Ok(terms);
        }
        if let Some(count) = &call.concurrency {
            let count = eval_single(count, context)?;
            if !matches!(count, Value::Int(_)) {
                let message = format!(
                    "CONCURRENT takes a number of transactions, not {}",
                    count.type_name()
                );
                return Err(RuntimeError::argument(message).into());
            }
        }
        let terms = Terms {
            rows: rows_of(call, context)?,
            retry: retry_of(call, context)?,
        };
        Ok(*self.terms.insert(terms))
    }

    fn rows_in(
        &mut self,
        call: &InTransactions,
        rows: &Batch,
        live: &Live,
        context: &mut Context<'_>,
    ) -> Result<Vec<Batch>, QueryError> {
        let mut results: Vec<Batch> = Vec::new();
        let mut turns = context.begin_turns();
        for (row, number) in (0..rows.rows).zip(0u32..) {
            context.next_turn(&mut turns);
            run_nested(
                &call.inner.steps,
                &mut self.inner,
                context,
                entry(rows, number),
                &mut |context, mut found: Batch| {
                    if call.returns {
                        attach(&mut found, rows, row, live);
                        context.charge("InTransactions", found.bytes())?;
                        results.push(found);
                    }
                    Ok(Flow::More)
                },
            )?;
        }
        if !call.returns {
            let mut passed = rows.clone();
            passed.retain(live);
            results.push(passed);
        }
        Ok(results)
    }
}

fn rows_of(call: &InTransactions, context: &mut Context<'_>) -> Result<usize, QueryError> {
    let Some(rows) = &call.rows else {
        return Ok(ROWS_DEFAULT);
    };
    let wrong = |text: String| {
        let message = format!("IN TRANSACTIONS takes a positive number of rows, not {text}");
        RuntimeError::argument(message).into()
    };
    match eval_single(rows, context)? {
        Value::Int(rows) => match usize::try_from(rows) {
            Ok(count) if count > 0 => Ok(count),
            _ => Err(wrong(rows.to_string())),
        },
        other => Err(wrong(other.type_name().to_owned())),
    }
}

fn retry_of(
    call: &InTransactions,
    context: &mut Context<'_>,
) -> Result<Option<Duration>, QueryError> {
    let Some(retry) = &call.retry else {
        return Ok(None);
    };
    let Some(seconds) = &retry.seconds else {
        return Ok(Some(RETRY_DEFAULT));
    };
    let value = eval_single(seconds, context)?;
    let seconds = match &value {
        #[allow(clippy::cast_precision_loss, reason = "nobody waits so long")]
        Value::Int(seconds) => Some(*seconds as f64),
        Value::Float(seconds) => Some(*seconds),
        _ => None,
    };
    match seconds.and_then(|seconds| Duration::try_from_secs_f64(seconds).ok()) {
        Some(retry) => Ok(Some(retry)),
        None => {
            let message = format!(
                "ON ERROR RETRY FOR takes a number of seconds that is not negative, not {}",
                retrograph_graph::value::text::to_text(&value)
            );
            Err(RuntimeError::argument(message).into())
        }
    }
}

/// The rows of a transaction that failed or never began: nulls for what the subquery would return.
fn failed(rows: &Batch, call: &InTransactions, live: &Live) -> Vec<Batch> {
    let mut rows = rows.clone();
    rows.retain(live);
    for slot in &call.introduced {
        rows.set(*slot, Vector::Constant(Value::Null));
    }
    vec![rows]
}

fn status(committed: Option<Committed>, started: bool, error: Option<String>) -> Value {
    let text = |text: Option<String>| text.map_or(Value::Null, |text| Value::String(text.into()));
    let id = committed.map(|committed| committed.version.0.to_string());
    let entries: Map = [
        ("started", Value::Bool(started)),
        ("committed", Value::Bool(committed.is_some())),
        ("transactionId", text(id)),
        ("errorMessage", text(error)),
    ]
    .into_iter()
    .map(|(key, value)| (key.into(), value))
    .collect();
    Value::Map(entries.into())
}

/// Remembers a commit.
fn note(context: &mut Context<'_>, committed: Committed, counters: &Counters) {
    context.counters.add(counters);
    context.counters.transactions_committed += 1;
    if let Some(commits) = &mut context.commits {
        commits.last = Some(committed);
        commits.count += 1;
    }
}

/// Whether the query may go on behind an error: a wrong value, too long a value
/// or a write conflict, but not a limit of the query, a failing store, a member that does not lead
/// any more or a commit of unknown outcome.
fn is_recoverable(error: &QueryError) -> bool {
    match error {
        QueryError::Runtime(_) => true,
        QueryError::Commit(error) => error.is_write_conflict(),
        QueryError::Graph(error) => matches!(
            error,
            GraphError::IndexedValueTooLong { .. }
                | GraphError::Encode(_)
                | GraphError::TooManyTerms { .. }
        ),
        _ => false,
    }
}

/// The error for a query that commits as it goes within a transaction.
pub(crate) fn within_transaction() -> QueryError {
    RuntimeError::new(
        RuntimeKind::SemanticError,
        "ExplicitTransaction",
        "A query with 'CALL { ... } IN TRANSACTIONS' can only be executed in an implicit transaction, but tried to \
         execute in an explicit transaction.",
    )
    .with_code(ErrorCode::TransactionNotAllowed)
    .into()
}

/// Refuses what can hold for one commit only.
pub(crate) fn check_commit(commit: &CommitInfo) -> Result<(), QueryError> {
    if commit.token.is_none() && commit.job.is_none() {
        return Ok(());
    }
    Err(RuntimeError::argument(
        "an idempotency token or a job's step names one commit, but CALL { … } IN TRANSACTIONS makes \
         several",
    )
    .into())
}
