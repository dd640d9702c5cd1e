//! One statement as it runs: by itself or in an open transaction, reading a view or writing.

mod known;
pub(super) mod materialized;
mod state;

use std::sync::atomic::Ordering;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use retrograph_admission::Reservation;
use retrograph_cypher::Detail;
use retrograph_cypher::ast::StatementMode;
use retrograph_graph::ids::{SystemTime, Version};
use retrograph_graph::value::Value;
use retrograph_graph::{Attempts, Committed, Graph, GraphRead, Transaction};
use retrograph_spill::SpillSpace;

use super::adaptive::Trials;
use super::adaptive::first_rows::run_beside;
use super::options::{CatchUp, RunOptions};
use super::prepared::{Prepared, plan_given};
use super::trace::{Stage, Trace, measure};
use super::{Engine, Inner, OpenTransaction};
use crate::base::authorizer::RequiredPrivileges;
use crate::base::determinism::{Circumstances, Drawn, Repeats};
use crate::base::error::{QueryError, RuntimeError};
use crate::base::host_info::Caller;
use crate::base::output::{Control, RowSink, Views};
use crate::base::restriction;
use crate::base::restriction::{Restriction, ViewRequest};
use crate::base::summary::Notification;
use crate::base::summary::{Consistency, Counters, StepProfile, Summary, TrialsProfile};
use crate::exec::batch::Batch;
use crate::exec::context::{Commits, Context, Help, Limits, Times, read_only};
use crate::exec::operators::subquery::in_transactions::{check_commit, within_transaction};
use crate::exec::pipeline::{Flow, Sink, run_nested};
use crate::exec::result_rows::ResultRows;
use crate::exec::spill::queue::RowQueue;
use crate::exec::vector::value_bytes;
use crate::plan::{Access, explain};
use crate::rules::{Rule, Rules};

/// The longest that others wait for an attempt of a statement that lost before.
const HONOURED_MAX: Duration = Duration::from_secs(60);

/// Parameters that are no larger are not counted.
const PARAMETER_BYTES_FREE: usize = 64 << 10;

/// Takes a result row with the views in which its elements are read.
type RowConsumer<'s> = dyn FnMut(&mut [Value], &Views) -> Result<Control, QueryError> + 's;

/// Hands rows to a sink as they come.
fn deliver(
    sink: &mut dyn RowSink,
) -> impl FnMut(&mut [Value], &Views) -> Result<Control, QueryError> {
    move |row, views| sink.take_row(row, views)
}

/// One run of a compiled statement.
pub(super) struct Run<'r> {
    pub engine: &'r Engine,
    pub prepared: &'r Arc<Prepared>,
    /// The rules of the executor, which all its contexts share.
    pub rules: Rules,
    pub parameters: &'r [Value],
    pub limits: &'r Limits,
    /// For a plan that commits as it goes.
    pub commits: Option<&'r Arc<Graph>>,
    pub caller: &'r Caller,
    pub is_plan_cached: bool,
    /// When it was taken up, and when it was compiled.
    pub times: [Instant; 2],
    /// Where it is noted what it did.
    pub trace: Option<&'r Trace>,
    /// What it is told of time. The time of its time clause is known only once that is resolved.
    pub circumstances: Circumstances,
    pub clause_us: OnceLock<i64>,
    /// What policies left to the caller when the statement was admitted last.
    pub restriction: Mutex<Restriction>,
    pub drawn: Drawn,
    /// What the statement, or its transaction, was begun with.
    pub options: &'r RunOptions,
    /// Whether an answer that is known is to be found again.
    pub is_anew: bool,
    /// Whether the answer gets a receipt.
    pub is_stated: bool,
}

/// What one execution of a plan leaves behind.
struct Outcome {
    rows: u64,
    counters: Counters,
    /// The last of the commits on the way.
    committed: Option<Committed>,
    profile: Option<Vec<StepProfile>>,
    views: Views,
    trials: Option<TrialsProfile>,
    /// The plan that took the place of the statement's own.
    alternative: Option<Arc<Prepared>>,
    /// The plan that read a materialised view instead. Only `PROFILE` tells of it.
    substitute: Option<Arc<Prepared>>,
}

/// A transaction, the number of a statement in it, and what its changes are charged to.
type Writer<'w> = (&'w Transaction, u16, &'w Reservation);

/// The error for the repetition of a write that returns rows. They describe changes that are not stored.
pub(super) fn lost_result(version: Version) -> QueryError {
    let message = format!(
        "the write with this token was committed as version {version}, but its result is lost; the rows of a repetition \
         would describe changes that are not stored"
    );
    RuntimeError::argument(message)
        .with_code(retrograph_errors::ErrorCode::CommitOutcomeUnknown)
        .into()
}

impl Run<'_> {
    /// Runs the statement by itself.
    pub fn alone(
        &self,
        graph: &Arc<Graph>,
        now: i64,
        sink: &mut dyn RowSink,
    ) -> Result<Summary, QueryError> {
        let (prepared, options) = (self.prepared, self.options);
        if prepared.mode == Some(StatementMode::Explain) {
            return self.explain(graph, sink);
        }
        self.confirm_catalog()?;
        prepared.announce(sink)?;
        if prepared.plan.access != Access::Read && options.protects_data() {
            return Err(options.refusal_of_writes());
        }
        if prepared.plan.commits {
            check_commit(&options.commit)?;
            let read = self.admitted(graph.read_latest(), now)?;
            let read_at = prepared.moment(&read)?;
            let outcome = self.execute(read, None, [now, now], &mut deliver(sink))?;
            let at = outcome.committed.map(|last| (last.version, last.time));
            let at = Some(at.unwrap_or(read_at));
            return Ok(self.summary(Some(outcome), at));
        }
        if prepared.plan.access == Access::Read {
            let view = || self.resolve(self.view_of(graph)?, now);
            let read = match (view(), &options.catch_up) {
                // Other members may have it.
                (Err(QueryError::Compile(wrong)), Some(copy))
                    if wrong.detail == Detail::TimeInFuture =>
                {
                    self.limits.wait(|| copy.catch_up_fully())??;
                    view()?
                }
                (read, _) => read?,
            };
            let read = self.admitted(read, now)?;
            let read_at = Some(prepared.moment(&read)?);
            let outcome =
                self.answer(graph, read, [now, self.circumstances.transaction_us], sink)?;
            return Ok(self.summary(Some(outcome), read_at));
        }
        if prepared.plan.view.is_some() {
            return Err(read_only());
        }
        let mut attempts = graph.attempts(HONOURED_MAX);
        let mut copy = options.catch_up.as_deref();
        let mut lost = 0;
        loop {
            match self.attempt(&mut attempts, &mut copy, graph, now, sink) {
                Err(QueryError::Commit(error)) if error.is_write_conflict() => {
                    self.limits.check()?;
                    lost += 1;
                    let is_over = || self.limits.check().is_err();
                    if lost > self.engine.settings.retries_max || !attempts.wait(graph, &is_over) {
                        self.limits.check()?;
                        return Err(error.into());
                    }
                    if let Some(ticket) = self.limits.account.ticket() {
                        ticket.resume()?;
                    }
                }
                Err(error) => return Err(error),
                Ok(None) => {}
                Ok(Some((outcome, committed))) => {
                    let at = Some((committed.version, committed.time));
                    return Ok(self.summary(Some(outcome), at));
                }
            }
        }
    }

    /// Runs the statement in an open transaction.
    pub fn within(
        &self,
        transaction: &OpenTransaction,
        graph: &Arc<Graph>,
        now: i64,
        sink: &mut dyn RowSink,
    ) -> Result<Summary, QueryError> {
        let prepared = self.prepared;
        if prepared.mode == Some(StatementMode::Explain) {
            return self.explain(graph, sink);
        }
        if prepared.plan.commits {
            return Err(within_transaction());
        }
        self.confirm_catalog()?;
        let times = [now, transaction.started_us];
        let is_reading = prepared.plan.access == Access::Read;
        if !is_reading && prepared.plan.view.is_some() {
            return Err(read_only());
        }
        match &transaction.inner {
            Inner::Read(_) if !is_reading => Err(read_only()),
            Inner::Read(read) => {
                prepared.announce(sink)?;
                let read = self.admitted(self.resolve(read.clone(), now)?, now)?;
                let at = Some(prepared.moment(&read)?);
                let outcome = self.answer(graph, read, times, sink)?;
                Ok(self.summary(Some(outcome), at))
            }
            Inner::Write(_)
                if is_reading
                    && (prepared.plan.view.is_some() || prepared.plan.policy.is_some()) =>
            {
                // A past view is the same for all and needs no certification.
                prepared.announce(sink)?;
                let read = self.admitted(self.resolve(graph.read_latest(), now)?, now)?;
                let at = Some(prepared.moment(&read)?);
                let outcome = self.execute(read, None, times, &mut deliver(sink))?;
                Ok(self.summary(Some(outcome), at))
            }
            Inner::Write(inner) => {
                let (count, next) = (&transaction.statements, |count: u16| count.checked_add(1));
                let Ok(statement) = count.try_update(Ordering::Relaxed, Ordering::Relaxed, next)
                else {
                    return Err(RuntimeError::argument(
                        "a transaction takes at most 65,535 statements; commit and begin another",
                    )
                    .into());
                };
                prepared.announce(sink)?;
                let inner = inner.read();
                let request = ViewRequest {
                    writes: transaction.has_written(),
                    past: None,
                };
                inner.check_redactions()?;
                let admitted = self.admit(inner.view(), &request)?;
                inner.restrict(admitted.visibility.clone());
                if !is_reading {
                    transaction.note_written_under(admitted);
                }
                inner.trace(self.options.subjects.clone());
                self.restriction.lock().present = Some(inner.view());
                if let Some(outcome) =
                    self.answer_before_writes(transaction, &inner, times, sink)?
                {
                    return Ok(self.summary(Some(outcome), None));
                }
                let writes = (&*inner, &transaction.reservation);
                let outcome = self.statement(writes, Some(statement), times, &mut deliver(sink))?;
                Ok(self.summary(Some(outcome), None))
            }
        }
    }

    /// Keeps a statement that administers from running on an outdated graph `system`, whichever graph it was sent to.
    fn confirm_catalog(&self) -> Result<(), QueryError> {
        let may_write = !self.options.is_read_only && self.options.as_of.is_none();
        match &self.options.catch_up {
            Some(copy) if may_write && self.prepared.plan.changes_catalog() => {
                self.limits.wait(|| copy.confirm_catalog())?
            }
            _ => Ok(()),
        }
    }

    /// Runs the plan over a view, or in a transaction; or another plan in its place, if that ends first.
    fn execute(
        &self,
        read: GraphRead,
        writer: Option<Writer<'_>>,
        times: [i64; 2],
        consume: &mut RowConsumer<'_>,
    ) -> Result<Outcome, QueryError> {
        let clock = || self.engine.settings.clock.now().0;
        let times = self.times_told(times, &clock);
        let own = self.prepared;
        let Some(trials) = Trials::of(self, &times) else {
            let context = self.context(own, read, self.limits, &times);
            return self.push_through(own, context, writer, None, consume);
        };
        let watcher = |context: &Context<'_>| trials.run_due(context);
        let mut context = self.context(own, read, self.limits, &times);
        context.watcher = Some(&watcher);
        let ran = self.push_through(own, context, writer, Some(&trials), consume);
        let (alternative, trials) = (trials.winner(), trials.end());
        let mut outcome = ran?;
        if let Some(other) = &alternative {
            self.rules.note(Rule::AdaptiveJoinOrder);
            let context = self.context(other, outcome.views.get(0).clone(), self.limits, &times);
            outcome = self.push_through(other, context, writer, None, consume)?;
        }
        (outcome.trials, outcome.alternative) = (trials, alternative);
        Ok(outcome)
    }

    /// What a plan of the statement is told of time.
    fn times_told<'t>(
        &'t self,
        [statement_us, transaction_us]: [i64; 2],
        clock: &'t (dyn Fn() -> i64 + Sync),
    ) -> Times<'t> {
        Times {
            statement_us,
            transaction_us,
            clock,
            latest: self.circumstances.latest,
            drawn: &self.drawn,
        }
    }

    /// A context in which a plan of the statement reads a view.
    pub(super) fn context<'c>(
        &'c self,
        prepared: &Prepared,
        read: GraphRead,
        limits: &'c Limits,
        times: &Times<'c>,
    ) -> Context<'c> {
        let plan = &prepared.plan;
        let mut context = Context::new(
            read,
            self.parameters,
            limits,
            times,
            plan.width,
            plan_given,
            &self.rules,
        );
        context.caller = Some(self.caller);
        context.last = self.circumstances.last;
        context.nests_deeply = plan.nests_deeply;
        context.drops_failing_rows = self.options.drops_failing_rows;
        context
    }

    /// Where rows go that exceed the memory, if they may.
    fn spill_space(&self) -> Option<&Arc<SpillSpace>> {
        self.engine
            .spill
            .get()
            .filter(|_| self.rules.allows(Rule::Spill))
    }

    /// Gives a context what a run has beyond a trial.
    fn equip<'c>(
        &'c self,
        prepared: &Prepared,
        context: &mut Context<'c>,
        writer: Option<Writer<'c>>,
    ) -> Result<(), QueryError> {
        let plan = &prepared.plan;
        if let Some((transaction, statement, reservation)) = writer {
            context.write_to(transaction, statement, reservation);
        }
        if prepared.mode == Some(StatementMode::Profile) {
            context.profile(plan.step_count.into());
        }
        // Threads would wait for each other at the lock of own writes.
        let only_reads = prepared.repeats != Repeats::Never && !context.read().has_own_writes();
        let may_share =
            only_reads && prepared.mode.is_none() && self.rules.allows(Rule::ParallelScan);
        context.help = may_share.then_some(Help {
            cores: &self.engine.cores,
            after: self
                .rules
                .threshold(self.engine.settings.shared_after, Duration::ZERO),
        });
        context.spill = self.spill_space();
        let options = self.options;
        context.commits = self.commits.map(|graph| Commits {
            graph,
            isolation: options.isolation,
            commit: &options.commit,
            authorizer: options.authorizer.as_deref(),
            subjects: options.subjects.as_ref(),
            retries_max: self.engine.settings.retries_max,
            last: None,
            count: 0,
        });
        let given: usize = self.parameters.iter().map(value_bytes).sum();
        if given > PARAMETER_BYTES_FREE {
            context.charge("Parameters", given)?;
        }
        // A procedure may run a query that reads files.
        if plan.reads_csv || !plan.calls.is_empty() {
            context.csv.clone_from(&self.engine.csv.read());
        }
        self.limits.check()
    }

    /// Runs a plan to its end, or until one of the trials has ended: then no row has left.
    fn push_through<'c>(
        &'c self,
        prepared: &Prepared,
        mut context: Context<'c>,
        writer: Option<Writer<'c>>,
        trials: Option<&Trials<'_>>,
        consume: &mut RowConsumer<'_>,
    ) -> Result<Outcome, QueryError> {
        self.equip(prepared, &mut context, writer)?;
        let mut working = prepared.working();
        context.subqueries = std::mem::take(&mut working.subqueries);
        let rows_max = self.limits.rows_max;
        let mut rows = 0u64;
        let mut wants_more = true;
        let mut result = ResultRows::new(&prepared.slots);
        let mut out = |context: &mut Context<'_>, batch: Batch| {
            if prepared.slots.is_empty() || !wants_more {
                return Ok(if wants_more { Flow::More } else { Flow::Stop });
            }
            let seen = context.see_all();
            let flow = result.each(batch, |row| {
                rows += 1;
                if let Some(limit) = rows_max.filter(|limit| rows > *limit) {
                    return Err(QueryError::TooManyRows { limit });
                }
                consume(row, &context.views)
            })?;
            wants_more = flow == Flow::More;
            context.see(seen);
            Ok(flow)
        };
        let out: &mut Sink<'_> = &mut out;
        let (steps, states) = (&prepared.plan.pipeline.steps[..], &mut working.states[..]);
        let ran = measure(self.trace, Stage::Executing, || match trials {
            Some(trials) => {
                run_beside(trials, (steps, states), prepared.reading, &mut context, out)
            }
            None => run_nested(steps, states, &mut context, Batch::unit(), out).map(|()| true),
        });
        context.note_work();
        let account = &self.limits.account;
        account.produced(rows, context.counters.changes());
        let has_ended = ran.map_err(|error| match context.commits {
            Some(commits) => error.after_commits(commits.count),
            None => error,
        })?;
        if has_ended {
            working.subqueries = std::mem::take(&mut context.subqueries);
            prepared.keep(working);
        }
        Ok(Outcome {
            rows,
            counters: context.counters,
            committed: context.commits.and_then(|commits| commits.last),
            profile: context.take_profile(),
            views: context.views,
            trials: None,
            alternative: None,
            substitute: None,
        })
    }

    /// Runs the plan as the only statement of a transaction, or as that with a number of one that goes on; undoes
    /// its writes if it fails.
    fn statement(
        &self,
        (transaction, reservation): (&Transaction, &Reservation),
        number: Option<u16>,
        times: [i64; 2],
        consume: &mut RowConsumer<'_>,
    ) -> Result<Outcome, QueryError> {
        let mark = transaction.mark();
        let result = self
            .execute(
                transaction.read(),
                Some((transaction, number.unwrap_or_default(), reservation)),
                times,
                consume,
            )
            .and_then(|outcome| {
                match number {
                    Some(_) => transaction.check_so_far()?,
                    None => transaction.check_statement()?,
                }
                Ok(outcome)
            });
        if result.is_err() {
            transaction.rollback_to(mark);
            reservation.settle(transaction.memory_bytes());
        }
        result
    }

    /// Runs the plan in a transaction of its own; shows the rows once it is committed.
    ///
    /// What writes nothing is not certified, so its rows are true only if others know no more than this copy did. It
    /// is asked for that once. `None` if they do: the copy has caught up, and the plan is to run again.
    fn attempt(
        &self,
        attempts: &mut Attempts,
        copy: &mut Option<&dyn CatchUp>,
        graph: &Arc<Graph>,
        now: i64,
        sink: &mut dyn RowSink,
    ) -> Result<Option<(Outcome, Committed)>, QueryError> {
        let (width, options) = (self.prepared.slots.len(), self.options);
        let transaction = attempts.begin(graph, options.isolation);
        if options.spares_past {
            transaction.spare_past();
        }
        let admitted = self.admit(transaction.view(), &ViewRequest::WRITING)?;
        transaction.restrict(admitted.visibility.clone());
        transaction.trace(options.subjects.clone());
        let reservation = self.limits.account.reservation();
        let limit_bytes = self.limits.memory_bytes_max;
        let mut held = RowQueue::new(
            "Result",
            width,
            self.spill_space(),
            self.limits.least_memory_limit(),
        );
        let result = self.statement(
            (&transaction, &reservation),
            None,
            [now, now],
            &mut |row, _| {
                let bytes = held.push(row.iter().cloned())?;
                if bytes > limit_bytes {
                    return Err(QueryError::OutOfMemory {
                        operator: "Result",
                        limit_bytes,
                    });
                }
                self.limits.account.rows(bytes)?;
                Ok(Control::Continue)
            },
        );
        let mut outcome = match result {
            Ok(outcome) => outcome,
            Err(error) => {
                transaction.rollback();
                return Err(error);
            }
        };
        self.limits.check()?;
        if !transaction.has_writes()
            && let Some(copy) = copy.take()
        {
            self.limits.wait(|| copy.catch_up())??;
            if graph.latest() > transaction.view() {
                transaction.rollback();
                return Ok(None);
            }
        }
        // The right may have been revoked while the statement ran.
        if transaction.has_writes()
            && let Some(authorizer) = &options.authorizer
        {
            let required = RequiredPrivileges::only(self.prepared.plan.access);
            self.limits.wait(|| authorizer.authorize(&required))??;
            admitted.check_unchanged(Some(&**authorizer))?;
        }
        let ticket = self.limits.account.ticket();
        if let Some(ticket) = ticket {
            ticket.pause_for_graph();
        }
        let committed = measure(self.trace, Stage::Committing, || {
            let is_over = || self.limits.check().is_err();
            let mut commit = options.commit_of(&transaction)?;
            commit.activity = commit.activity.or_else(|| self.prepared.plan.undoing());
            let committed = attempts.commit(transaction, commit, &is_over);
            committed.map_err(|error| self.limits.why_stopped(error))
        })?;
        if let Some(ticket) = ticket {
            ticket.leave();
        }
        if attempts.was_repetition() && width > 0 {
            return Err(lost_result(committed.version));
        }
        if !held.is_empty() {
            let read = graph
                .read_at(committed.version)?
                .traced(options.subjects.clone());
            outcome.views.reads[0] =
                restriction::apply(read, admitted.visibility.as_deref(), committed.version)?;
            held.drain(|rows| {
                for row in rows {
                    if sink.row(row, &outcome.views)? == Control::Stop {
                        return Ok(Flow::Stop);
                    }
                }
                Ok(Flow::More)
            })?;
        }
        Ok(Some((outcome, committed)))
    }

    fn summary(&self, outcome: Option<Outcome>, at: Option<(Version, SystemTime)>) -> Summary {
        let [started, compiled] = self.times;
        let valid_at = outcome
            .as_ref()
            .and_then(|outcome| outcome.views.get(0).valid_instant());
        let substitute = outcome
            .as_ref()
            .and_then(|outcome| outcome.substitute.clone());
        let (rows, counters, mut profile, trials, alternative) = match outcome {
            Some(it) => (it.rows, it.counters, it.profile, it.trials, it.alternative),
            None => Default::default(),
        };
        let prepared = alternative.as_deref().unwrap_or(self.prepared);
        let shown = substitute.as_deref().unwrap_or(prepared);
        let mut rules = shown.applied;
        // What the executor did depends on hidden data, too.
        match prepared.is_restricted || self.restriction.lock().visibility.is_some() {
            false => rules = rules | self.rules.applied(),
            true => profile
                .iter_mut()
                .flatten()
                .for_each(StepProfile::forget_work),
        }
        let plan = prepared.mode.map(|_| {
            let table = explain::render_after(trials, &shown.plan, profile.as_deref());
            explain::with_rules(table, rules)
        });
        let mut notifications = prepared.remarks(self.caller);
        notifications.extend(self.drawn.take_remarks().into_iter().map(|diagnostic| {
            let shown = format!("warning: {}\n", diagnostic.message);
            Arc::new(Notification { diagnostic, shown })
        }));
        Summary {
            columns: Arc::clone(&prepared.columns),
            rows,
            access: prepared.plan.access,
            effect: prepared.plan.effect(),
            version: at.map(|(version, _)| version),
            time: at.map(|(_, time)| time),
            consistency: match &self.options.catch_up {
                _ if self.options.as_of.is_some() || prepared.names_version() => Consistency::AsOf,
                Some(copy) => copy.consistency(),
                None => Consistency::Linearizable,
            },
            valid_at,
            repeats: prepared.repeats,
            is_replayable: prepared.is_replayable,
            circumstances: Circumstances {
                clause_us: self
                    .clause_us
                    .get()
                    .copied()
                    .unwrap_or(self.circumstances.clause_us),
                ..self.circumstances
            },
            drawn: self.drawn.clone(),
            names_time: prepared.plan.view.is_some(),
            answers: prepared.answers.clone(),
            is_secret: prepared.plan.is_secret,
            restriction: self.restriction.lock().clone(),
            counters,
            plan,
            profile,
            trials,
            rules,
            notifications,
            is_plan_cached: self.is_plan_cached,
            compile_time: compiled - started,
            run_time: compiled.elapsed(),
        }
    }
}
