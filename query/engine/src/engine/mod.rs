//! The public face: text in, rows out.
//!
//! [`Engine::run`] runs one statement by itself. A statement that reads sees the latest version, or
//! the one that its time clause or the caller names, and its rows go to the sink as they are found, but
//! for the first ones, which wait while other orders of its patterns may be tried. A
//! statement that writes runs in a transaction of its own; its rows are held until the commit is
//! acknowledged, so that a write conflict can be retried unseen: it then takes turns with those that
//! want the same. [`Engine::begin`] opens a transaction of several statements; there rows are shown at once, a
//! failed statement is undone alone, and retrying is the caller's business. One that is begun again is known
//! by its first statement, and others let it go first.
//!
//! All of it happens on the caller's thread.

mod adaptive;
mod contention;
mod drift;
pub mod execution;
pub mod options;
mod plan_cache;
mod prepared;
mod result_cache;
pub mod rewriter;
mod run;
mod settings;
pub mod tickets;
pub mod trace;
mod view_schema;

use std::sync::atomic::{AtomicBool, AtomicU16, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use execution::{Scope, TransactionScope};
use options::{AsOf, Parameters, RunOptions};
use parking_lot::{Mutex, RwLock};
use prepared::{Prepared, Request};
use retrograph_admission::{Cores, Reservation};
use retrograph_cypher::ast::StatementMode;
use retrograph_graph::ids::Version;
use retrograph_graph::visibility::Visibility;
use retrograph_graph::{Attempts, Committed, Graph, GraphRead, Transaction};
use retrograph_spill::SpillSpace;
use run::Run;
use run::materialized::DeferredRead;
pub use settings::EngineSettings;
use trace::{Stage, measure};

use self::contention::{Contended, HONOURED_MAX, Opening};
use self::plan_cache::PlanCache;
pub use self::plan_cache::PlanStatistics;
pub use self::result_cache::PastAnswerStatistics;
use self::result_cache::PastAnswers;
use crate::base::activity::Registration;
use crate::base::authorizer::RequiredPrivileges;
use crate::base::csv::CsvSource;
use crate::base::determinism::{Circumstances, Drawn};
use crate::base::error::QueryError;
use crate::base::error::RuntimeError;
use crate::base::host::Host;
use crate::base::host_info::{Caller, HostInfo, Servers};
use crate::base::materialized::ViewCatalog;
use crate::base::needs::Effect;
use crate::base::output::RowSink;
use crate::base::planner_statistics::Answers;
use crate::base::restriction;
use crate::base::restriction::{Restriction, ViewRequest};
use crate::base::summary::Summary;
use crate::engine::rewriter::Rewriter;
use crate::exec::context::Limits;
use crate::functions::{Procedure, Procedures};
use crate::plan::Access;
use crate::plan::Operator;
use crate::plan::corrected::Corrected;
use crate::plan::operator::SchemaChange;
use crate::rules::{RuleSet, RuleSettings};
use retrograph_graph::RuleKind;

/// How long others wait for a client whose transaction lost to begin another one, if that is told which version
/// it reads: it has to read that one before it says what it does.
const RETURN_TIME: Duration = Duration::from_millis(250);

/// Runs queries over graphs.
pub struct Engine {
    settings: EngineSettings,
    /// What the settings say, or what was set since.
    memory_bytes_max: AtomicUsize,
    /// The rules that are switched off now.
    disabled_rules: RwLock<RuleSet>,
    cache: Arc<PlanCache>,
    past_answers: Arc<PastAnswers>,
    cores: Cores,
    procedures: RwLock<Arc<Procedures>>,
    rewriters: RwLock<Arc<[Arc<dyn Rewriter>]>>,
    csv: RwLock<Option<Arc<dyn CsvSource>>>,
    views: RwLock<Option<Arc<dyn ViewCatalog>>>,
    spill: OnceLock<Arc<SpillSpace>>,
    host: Arc<Host>,
    contended: Arc<Contended>,
}

/// A transaction of several statements. Dropping it rolls it back.
pub struct OpenTransaction {
    graph: Arc<Graph>,
    inner: Inner,
    statements: AtomicU16,
    started_us: i64,
    /// What it was begun with, and who is told when it is over.
    scope: TransactionScope,
    registration: Registration,
    /// How its statements changed the graph.
    accesses: Mutex<Vec<Access>>,
    /// Its statements that materialised views have answered.
    deferred: Mutex<Vec<DeferredRead>>,
    /// What its changes take.
    reservation: Reservation,
    /// Its place in the line of the graph.
    attempts: Mutex<Attempts>,
    /// By what it is known again if it loses.
    opening: Mutex<Option<Opening>>,
    /// Whether the caller was told which version it reads, so that it has to remain that one.
    is_version_told: AtomicBool,
    /// Whether a statement with columns has ended after something was written.
    has_shown_writes: AtomicBool,
    /// The restrictions under which its statements have written.
    written_under: Mutex<Vec<Restriction>>,
    contended: Arc<Contended>,
}

enum Inner {
    /// Reads and writes the latest version. Before the first statement another one may take its place.
    Write(RwLock<Transaction>),
    /// Reads one version.
    Read(GraphRead),
}

impl OpenTransaction {
    /// The version that the transaction reads.
    #[must_use]
    pub fn version(&self) -> Version {
        self.is_version_told.store(true, Ordering::Relaxed);
        self.view()
    }

    /// The graph that it works on.
    #[must_use]
    pub const fn graph(&self) -> &Arc<Graph> {
        &self.graph
    }

    /// What it was begun with.
    #[must_use]
    pub const fn options(&self) -> &RunOptions {
        &self.scope.options
    }

    /// Whether a statement of it could write.
    #[must_use]
    pub fn has_written(&self) -> bool {
        !self.accesses.lock().is_empty()
    }

    fn note_written_under(&self, restriction: Restriction) {
        let mut all = self.written_under.lock();
        let is_known = |last: &Restriction| {
            last.epoch == restriction.epoch
                && last.visibility.is_some() == restriction.visibility.is_some()
        };
        if !all.last().is_some_and(is_known) {
            all.push(restriction);
        }
    }

    /// The version that its statements read, once the first has run.
    #[must_use]
    pub fn view(&self) -> Version {
        match &self.inner {
            Inner::Write(transaction) => transaction.read().view(),
            Inner::Read(read) => read.version(),
        }
    }

    /// What its next statement would see, without any policy.
    #[must_use]
    pub fn read(&self) -> GraphRead {
        self.is_version_told.store(true, Ordering::Relaxed);
        match &self.inner {
            Inner::Write(transaction) => transaction.read().read(),
            Inner::Read(read) => read.clone(),
        }
    }

    /// Checks the constraints that count only at the end, as the commit would.
    ///
    /// # Errors
    /// One is violated.
    pub fn check(&self) -> Result<(), QueryError> {
        match &self.inner {
            Inner::Write(transaction) => Ok(transaction.read().check_statement()?),
            Inner::Read(_) => Ok(()),
        }
    }

    /// Commits. Waits for transactions that lost before and are about to commit what this one would change.
    ///
    /// # Errors
    /// The commit met a write conflict, failed, or has an unknown outcome.
    pub fn commit(self) -> Result<Committed, QueryError> {
        let scope = self.scope;
        let options = &scope.options;
        let commit = || {
            if self.registration.token().is_cancelled() {
                return told(&self.graph, Err(QueryError::Terminated));
            }
            // What was allowed when the statements ran may have been taken away since.
            if let Some(authorizer) = &options.authorizer {
                for access in self.accesses.into_inner() {
                    authorizer.authorize(&RequiredPrivileges::only(access))?;
                }
                for restriction in self.written_under.into_inner() {
                    restriction.check_unchanged(Some(&**authorizer))?;
                }
            }
            match self.inner {
                Inner::Write(transaction) => {
                    let transaction = transaction.into_inner();
                    let graph = self.graph;
                    let mut attempts = self.attempts.into_inner();
                    let token = self.registration.token();
                    let is_over = || token.is_cancelled();
                    let commit = options.commit_of(&transaction)?;
                    let committed = attempts.commit(transaction, commit, &is_over);
                    if let Ok(committed) = &committed
                        && attempts.was_repetition()
                        && self.has_shown_writes.into_inner()
                    {
                        return Err(run::lost_result(committed.version));
                    }
                    let lost = matches!(&committed, Err(error) if error.is_write_conflict());
                    if committed.is_err() {
                        graph.check_in_use()?;
                    }
                    if lost && token.is_cancelled() {
                        return Err(QueryError::Terminated);
                    }
                    if lost && let Some(opening) = self.opening.into_inner() {
                        attempts.rest(match self.is_version_told.into_inner() {
                            true => RETURN_TIME,
                            false => Duration::ZERO,
                        });
                        self.contended.add(&graph, opening, attempts);
                    }
                    Ok(committed?)
                }
                Inner::Read(read) => Ok(Committed {
                    version: read.version(),
                    time: read.time()?,
                }),
            }
        };
        let committed = measure(options.trace.as_deref(), Stage::Committing, commit);
        scope.end(committed.as_ref().map(|committed| committed.version));
        committed
    }

    /// Notes what it begins with. If others who began so lost lately, waits for its turn, and then reads what
    /// those before it left.
    fn open_with(
        &self,
        graph: &Arc<Graph>,
        opening: Opening,
        limits: &Limits,
    ) -> Result<(), QueryError> {
        let Inner::Write(transaction) = &self.inner else {
            return Ok(());
        };
        let known = self.contended.take(graph, &opening);
        *self.opening.lock() = Some(opening);
        let Some(known) = known else {
            return Ok(());
        };
        let mut attempts = self.attempts.lock();
        *attempts = known;
        attempts.wait(graph, &|| limits.check().is_err());
        limits.check()?;
        if !self.is_version_told.load(Ordering::Relaxed) {
            *transaction.write() = attempts.begin(graph, self.scope.options.isolation);
        }
        Ok(())
    }

    /// Gives up all writes.
    pub fn rollback(self) {
        if let Inner::Write(transaction) = self.inner {
            transaction.into_inner().rollback();
        }
    }
}

impl Engine {
    /// An engine with the built-in procedures.
    #[must_use]
    pub fn new(settings: EngineSettings) -> Self {
        let cache = Arc::new(PlanCache::new(settings.plan_cache_bytes_max));
        let past_answers = Arc::new(PastAnswers::new(settings.past_answers_bytes_max));
        // Plans hold procedures, which hold the host.
        let caches = (Arc::downgrade(&cache), Arc::downgrade(&past_answers));
        let host = Arc::new(Host {
            clear_caches: Box::new(move |read| {
                caches.0.upgrade().inspect(|plans| plans.clear_graph(read));
                caches
                    .1
                    .upgrade()
                    .inspect(|answers| answers.clear_graph(read));
            }),
            settings: RwLock::new(settings.described()),
            ..Host::default()
        });
        let procedures = Procedures::new(Arc::clone(&host));
        Self {
            past_answers,
            cores: Cores::new(settings.cores),
            memory_bytes_max: AtomicUsize::new(settings.memory_bytes_max),
            disabled_rules: RwLock::new(settings.rules.disabled),
            settings,
            cache,
            procedures: RwLock::new(Arc::new(procedures)),
            rewriters: RwLock::default(),
            csv: RwLock::default(),
            views: RwLock::default(),
            spill: OnceLock::new(),
            host,
            contended: Arc::default(),
        }
    }

    /// How often a free core was lent to a scan.
    #[must_use]
    pub fn cores_lent(&self) -> u64 {
        self.cores.loans()
    }

    /// What the plan cache has done.
    #[must_use]
    pub fn plan_statistics(&self) -> PlanStatistics {
        self.cache.statistics()
    }

    /// What the cache of past answers has done.
    #[must_use]
    pub fn past_answer_statistics(&self) -> PastAnswerStatistics {
        self.past_answers.statistics()
    }

    /// How many transactions are open or running.
    #[must_use]
    pub fn open_transactions(&self) -> usize {
        self.host.activity.count()
    }

    /// Says how much memory one query may take from now on, in place of [`EngineSettings::memory_bytes_max`].
    pub fn limit_memory(&self, memory_bytes_max: usize) {
        self.memory_bytes_max
            .store(memory_bytes_max, Ordering::Relaxed);
        self.describe_settings();
    }

    /// Lets sorts, aggregations and hash joins move their rows to files when memory is short. The first space that is given stays.
    pub fn spill_to(&self, space: Arc<SpillSpace>) {
        self.spill.get_or_init(|| space);
    }

    /// Where they do so, if anywhere.
    #[must_use]
    pub fn spill_space(&self) -> Option<&Arc<SpillSpace>> {
        self.spill.get()
    }

    /// Switches these optimiser rules off for the statements that begin from now on, and all others on.
    pub fn disable_rules(&self, rules: RuleSet) {
        *self.disabled_rules.write() = rules;
        self.cache.clear();
        self.describe_settings();
    }

    /// Updates what SHOW SETTINGS lists.
    fn describe_settings(&self) {
        let mut described = self.host.settings.write();
        let mut settings = self.settings.clone();
        settings.memory_bytes_max = self.memory_bytes_max.load(Ordering::Relaxed);
        settings.rules.disabled = *self.disabled_rules.read();
        *described = settings.described();
    }

    /// Lets LOAD CSV read the files of a source; none before.
    pub fn read_csv_from(&self, source: Arc<dyn CsvSource>) {
        *self.csv.write() = Some(source);
    }

    /// Says which program runs the engine, for statements that ask.
    pub fn set_host_info(&self, info: Arc<dyn HostInfo>) {
        *self.host.info.write() = info;
    }

    /// Says which servers there are, for statements that ask.
    pub fn set_servers(&self, servers: Arc<Servers>) {
        *self.host.servers.write() = Some(servers);
    }

    /// Makes a procedure callable, in place of one of the same name.
    pub fn register_procedure(&self, procedure: Procedure) {
        let mut procedures = self.procedures.write();
        let mut changed = Procedures::clone(&procedures);
        changed.register(procedure);
        *procedures = Arc::new(changed);
        self.cache.clear();
    }

    /// Has every statement rewritten before it is planned, after the rewriters that were registered earlier.
    pub fn register_rewriter(&self, rewriter: Arc<dyn Rewriter>) {
        let mut rewriters = self.rewriters.write();
        *rewriters = rewriters.iter().cloned().chain([rewriter]).collect();
        self.cache.clear();
    }

    /// Runs one statement by itself.
    ///
    /// # Errors
    /// The text is wrong, a value was wrong, a limit was reached, the sink or the store failed, or
    /// the commit did not succeed. The graph is then unchanged, but for a commit whose outcome is
    /// unknown, and for what a subquery IN TRANSACTIONS has committed before: the error says how
    /// many transactions these were.
    pub fn run(
        &self,
        graph: &Arc<Graph>,
        text: &str,
        parameters: &Parameters,
        options: &RunOptions,
        sink: &mut dyn RowSink,
    ) -> Result<Summary, QueryError> {
        let mut scope = Scope::new(options, &[], parameters);
        let result = self.run_alone(graph, text, parameters, options, sink, &mut scope);
        scope.end(result.as_ref());
        result
    }

    fn run_alone(
        &self,
        graph: &Arc<Graph>,
        text: &str,
        parameters: &Parameters,
        options: &RunOptions,
        sink: &mut dyn RowSink,
        scope: &mut Scope<'_>,
    ) -> Result<Summary, QueryError> {
        let started = Instant::now();
        graph.check_in_use()?;
        authorize_text(options, text)?;
        let visibility =
            Restriction::of(options.authorizer.as_deref(), &ViewRequest::READING)?.visibility;
        let visibility = visibility.as_ref();
        let (mut prepared, mut is_plan_cached) = match &options.answers {
            None => self.prepare(graph, visibility, text, options)?,
            Some(told) => {
                let prepared = self.compile(
                    (graph, visibility),
                    text,
                    graph.schema_epoch(),
                    &Answers {
                        is_stated: options.is_stated,
                        ..Answers::clone(told)
                    },
                    options,
                )?;
                (Arc::new(prepared), false)
            }
        };
        if let Some(copy) = &options.catch_up
            && options.as_of.is_none()
            && prepared.reads_latest()
        {
            let epoch = graph.schema_epoch();
            copy.catch_up()?;
            if graph.schema_epoch() != epoch {
                (prepared, is_plan_cached) = self.prepare(graph, visibility, text, options)?;
            }
        }
        scope.prepared = Some(Arc::clone(&prepared));
        let compiled = Instant::now();
        let trace = options.trace.as_deref();
        if let Some(trace) = trace {
            trace.planned(&prepared, is_plan_cached, started);
        }
        let caller = authorize(options, &prepared)?;
        self.check_declaration(&prepared, options)?;
        let parameters = prepared.parameters(parameters)?;
        let now = options.now.unwrap_or_else(|| self.settings.clock.now()).0;
        let registration = self.host.activity.enter(address(graph), &caller, now);
        registration.begin_statement(&prepared.text, now);
        scope.limits = self.limits(options, Some(&registration), compiled);
        measure(trace, Stage::Waiting, || {
            let limits = &mut scope.limits;
            begin(options, limits, &prepared, &registration, sink, None)
        })?;
        let run = Run {
            engine: self,
            prepared: &prepared,
            rules: prepared.rules_of_run(options),
            parameters: &parameters,
            limits: &scope.limits,
            commits: prepared.plan.commits.then_some(graph),
            options,
            caller: &caller,
            is_plan_cached,
            times: [started, compiled],
            trace,
            circumstances: options.circumstances.unwrap_or_else(|| Circumstances {
                transaction_us: now,
                clause_us: now,
                latest: graph.latest(),
                last: Version::MAX,
            }),
            clause_us: OnceLock::new(),
            restriction: Mutex::default(),
            drawn: Drawn::new(options.spend.clone()),
            is_anew: options.is_anew,
            is_stated: options.is_stated,
        };
        told(graph, run.alone(graph, now, sink))
    }

    /// Opens a transaction of several statements. With a state to read, or read-only, it cannot write.
    ///
    /// # Errors
    /// The state to read does not exist.
    pub fn begin(
        &self,
        graph: &Arc<Graph>,
        options: RunOptions,
    ) -> Result<OpenTransaction, QueryError> {
        let scope = TransactionScope::new(options);
        let inner = match open(graph, &scope.options) {
            Ok(inner) => inner,
            Err(error) => {
                scope.end(Err(&error));
                return Err(error);
            }
        };
        let started_us = self.settings.clock.now().0;
        let caller = caller_of(&scope.options);
        let activity = &self.host.activity;
        let registration = activity.enter(address(graph), &caller, started_us);
        Ok(OpenTransaction {
            reservation: Reservation::default(),
            graph: Arc::clone(graph),
            inner,
            statements: AtomicU16::new(0),
            started_us,
            scope,
            registration,
            accesses: Mutex::default(),
            deferred: Mutex::default(),
            attempts: Mutex::new(graph.attempts(HONOURED_MAX)),
            opening: Mutex::default(),
            is_version_told: AtomicBool::new(false),
            has_shown_writes: AtomicBool::new(false),
            written_under: Mutex::default(),
            contended: Arc::clone(&self.contended),
        })
    }

    /// Runs a statement of an open transaction. Of the options, those that concern a statement count:
    /// timeout, memory and cancellation. One statement at a time.
    ///
    /// # Errors
    /// As for [`Self::run`]; the statement's own writes are undone, those of earlier ones remain.
    pub fn run_in(
        &self,
        transaction: &OpenTransaction,
        text: &str,
        parameters: &Parameters,
        options: &RunOptions,
        sink: &mut dyn RowSink,
    ) -> Result<Summary, QueryError> {
        let begun_with = &transaction.scope.options;
        let mut scope = Scope::new(begun_with, &options.listeners, parameters);
        let result = self.run_within(transaction, text, parameters, options, sink, &mut scope);
        transaction.scope.add(&scope.limits);
        scope.end(result.as_ref());
        result
    }

    fn run_within(
        &self,
        transaction: &OpenTransaction,
        text: &str,
        parameters: &Parameters,
        options: &RunOptions,
        sink: &mut dyn RowSink,
        scope: &mut Scope<'_>,
    ) -> Result<Summary, QueryError> {
        let started = Instant::now();
        let begun_with = &transaction.scope.options;
        let graph = &transaction.graph;
        graph.check_in_use()?;
        authorize_text(begun_with, text)?;
        let visibility =
            Restriction::of(begun_with.authorizer.as_deref(), &ViewRequest::READING)?.visibility;
        let (prepared, is_plan_cached) = self.prepare(graph, visibility.as_ref(), text, options)?;
        scope.prepared = Some(Arc::clone(&prepared));
        let compiled = Instant::now();
        let trace = options.trace.as_deref();
        if let Some(trace) = trace {
            trace.planned(&prepared, is_plan_cached, started);
        }
        // What the caller may do is asked anew for each statement.
        let caller = authorize(begun_with, &prepared)?;
        self.check_declaration(&prepared, begun_with)?;
        let access = prepared.plan.access;
        let mut accesses = transaction.accesses.lock();
        if access != Access::Read && !accesses.contains(&access) {
            accesses.push(access);
        }
        drop(accesses);
        let is_first = transaction.statements.load(Ordering::Relaxed) == 0;
        let opening = is_first.then(|| Opening {
            text: Arc::clone(&prepared.text),
            parameters: parameters.clone(),
        });
        let parameters = prepared.parameters(parameters)?;

        scope.limits = self.limits(options, Some(&transaction.registration), compiled);
        let now = options.now.unwrap_or_else(|| self.settings.clock.now()).0;
        let registration = &transaction.registration;
        registration.begin_statement(&prepared.text, now);
        let _ended = Ended(registration);
        if let Some(opening) = opening {
            transaction.open_with(graph, opening, &scope.limits)?;
        }
        measure(trace, Stage::Waiting, || {
            let (limits, changes) = (&mut scope.limits, Some(&transaction.reservation));
            begin(begun_with, limits, &prepared, registration, sink, changes)
        })?;
        let run = Run {
            engine: self,
            prepared: &prepared,
            rules: prepared.rules_of_run(options),
            parameters: &parameters,
            limits: &scope.limits,
            commits: None,
            options: begun_with,
            caller: &caller,
            is_plan_cached,
            times: [started, compiled],
            trace,
            circumstances: Circumstances {
                transaction_us: transaction.started_us,
                clause_us: now,
                latest: transaction.view(),
                last: transaction.view(),
            },
            clause_us: OnceLock::new(),
            restriction: Mutex::default(),
            drawn: Drawn::new(options.spend.clone()),
            is_anew: options.is_anew,
            is_stated: options.is_stated,
        };
        let ran = run.within(transaction, graph, now, sink);
        if !run.prepared.slots.is_empty() && transaction.has_written() {
            transaction.has_shown_writes.store(true, Ordering::Relaxed);
        }
        told(graph, ran)
    }

    /// The forms in a text whose answers have been corrected since some semantics, so that their receipts may not replay.
    ///
    /// # Errors
    /// The text cannot be compiled.
    pub fn corrected_forms(
        &self,
        graph: &Arc<Graph>,
        text: &str,
        semantics: u8,
    ) -> Result<Vec<Corrected>, QueryError> {
        let (prepared, _) = self.prepare(graph, None, text, &RunOptions::default())?;
        let forms = prepared.plan.corrected.iter().copied();
        Ok(forms.filter(|form| form.since() > semantics).collect())
    }

    /// Refuses to declare a property personal while a policy tests it, because a policy cannot test a sealed value.
    fn check_declaration(
        &self,
        prepared: &Prepared,
        options: &RunOptions,
    ) -> Result<(), QueryError> {
        for step in prepared
            .plan
            .pipeline
            .steps
            .iter()
            .filter(|_| prepared.plan.access == Access::Schema)
        {
            if let Operator::Schema(SchemaChange::CreateRule {
                kind: RuleKind::Personal,
                targets,
                keys,
                ..
            }) = &step.operator
                && let Some(key) = keys.first()
                && let Some(policy) = self
                    .host
                    .info
                    .read()
                    .policy_testing(options.origin.database(), targets, key)
                    .map_err(|error| {
                        RuntimeError::argument(format!("the policies cannot be read: {error}"))
                    })?
            {
                let message = format!(
                    "`{key}` cannot be personal, because the policy `{policy}` tests it; change or remove that policy first"
                );
                return Err(RuntimeError::argument(message).into());
            }
        }
        Ok(())
    }

    /// Whether a statement on a graph may change the graph `system`. A text that cannot be compiled changes nothing.
    #[must_use]
    pub fn changes_catalog(&self, graph: &Arc<Graph>, text: &str) -> bool {
        let prepared = self.prepare(graph, None, text, &RunOptions::default());
        prepared.is_ok_and(|(it, _)| {
            it.mode != Some(StatementMode::Explain) && it.plan.changes_catalog()
        })
    }

    /// Asks everything that runs on a graph to end, for one that was [retired](Graph::retire). What runs on the
    /// calling thread asked for it and goes on.
    pub fn end_transactions_on(&self, graph: &Arc<Graph>) {
        self.host.activity.terminate_all(address(graph));
    }

    /// The plan of a text.
    fn prepare(
        &self,
        graph: &Arc<Graph>,
        visibility: Option<&Arc<Visibility>>,
        text: &str,
        options: &RunOptions,
    ) -> Result<(Arc<Prepared>, bool), QueryError> {
        let epoch = graph.schema_epoch();
        self.cache
            .get(graph, text, (visibility, options.is_stated), epoch, || {
                let told = Answers {
                    disabled: self.disabled_rules.read().of_planner(),
                    is_stated: options.is_stated,
                    ..Answers::default()
                };
                self.compile((graph, visibility), text, epoch, &told, options)
            })
    }

    fn compile(
        &self,
        (graph, visibility): (&Arc<Graph>, Option<&Arc<Visibility>>),
        text: &str,
        epoch: u64,
        told: &Answers,
        options: &RunOptions,
    ) -> Result<Prepared, QueryError> {
        let limits = self.limits(options, None, Instant::now());
        let read = graph.read_latest();
        let present = read.version();
        let read = restriction::apply(read, visibility.map(|it| &**it), present)?;
        self.request(&read, text, told, &limits, |request| {
            Prepared::new(request, epoch)
        })
    }

    /// Has the planner go through a text.
    fn request<T>(
        &self,
        read: &GraphRead,
        text: &str,
        told: &Answers,
        limits: &Limits,
        plan: impl FnOnce(Request<'_>) -> T,
    ) -> T {
        let procedures = Arc::clone(&self.procedures.read());
        let rewriters = Arc::clone(&self.rewriters.read());
        plan(Request {
            text,
            read,
            procedures: &procedures,
            rewriters: &rewriters,
            // A replay plans by the rules of the first run, whichever are switched off now.
            rules: RuleSettings {
                disabled: told.disabled | self.disabled_rules.read().of_executor(),
                stress: self.settings.rules.stress,
            },
            told,
            limits,
            clock: &*self.settings.clock,
        })
    }

    fn limits(
        &self,
        options: &RunOptions,
        registration: Option<&Registration>,
        now: Instant,
    ) -> Limits {
        let timeout = options.timeout.or(self.settings.timeout);
        Limits {
            cancel: options.cancel.clone(),
            terminated: registration.map(|registration| registration.token().clone()),
            deadline: timeout.map(|timeout| (now + timeout, timeout)),
            memory_bytes_max: options
                .memory_bytes_max
                .unwrap_or_else(|| self.memory_bytes_max.load(Ordering::Relaxed)),
            ..Limits::default()
        }
    }
}

fn address(graph: &Arc<Graph>) -> usize {
    Arc::as_ptr(graph).addr()
}

/// Whatever failed on a graph that is gone: that is why.
fn told<T>(graph: &Graph, result: Result<T, QueryError>) -> Result<T, QueryError> {
    if result.is_err() {
        graph.check_in_use()?;
    }
    result
}

/// What a transaction reads and writes.
fn open(graph: &Arc<Graph>, options: &RunOptions) -> Result<Inner, QueryError> {
    graph.check_in_use()?;
    if let Some(copy) = options
        .catch_up
        .as_ref()
        .filter(|_| options.as_of.is_none())
    {
        copy.catch_up()?;
    }
    Ok(if options.protects_data() {
        Inner::Read(view_of(graph, options)?)
    } else {
        Inner::Write(RwLock::new(graph.begin(options.isolation)))
    })
}

/// Waits until there is room for a statement. The changes of a transaction are charged to the same caller.
fn begin(
    options: &RunOptions,
    limits: &mut Limits,
    prepared: &Prepared,
    registration: &Registration,
    sink: &mut dyn RowSink,
    changes: Option<&Reservation>,
) -> Result<(), QueryError> {
    let Some(tickets) = &options.tickets else {
        return Ok(());
    };
    registration.set_waiting(true);
    let begun = tickets::begin(&**tickets, limits, prepared);
    registration.set_waiting(false);
    let ticket = begun?;
    if let Some(changes) = changes {
        changes.charge_to(&ticket);
    }
    sink.begun(&ticket);
    Ok(())
}

fn caller_of(options: &RunOptions) -> Caller {
    let rights = options
        .authorizer
        .as_ref()
        .map(|authorizer| authorizer.rights());
    Caller {
        actor: Arc::clone(&options.commit.actor),
        on_behalf_of: options.commit.on_behalf_of.clone(),
        user: Arc::clone(
            options
                .origin
                .user
                .as_ref()
                .unwrap_or(&options.commit.actor),
        ),
        is_tool: options.is_tool,
        is_confined: options.is_tool || rights.is_some_and(|rights| !rights.administers),
        is_auditor: !options.is_tool && rights.is_none_or(|rights| rights.audits),
        is_graph_auditor: !options.is_tool && rights.is_none_or(|rights| rights.audits_graph),
        authorizer: options.authorizer.clone(),
        origin: options.origin.clone(),
    }
}

/// Asks whether the caller may learn what is wrong with a text.
fn authorize_text(options: &RunOptions, text: &str) -> Result<(), QueryError> {
    if let Some(authorizer) = &options.authorizer {
        authorizer.authorize_text(text)?;
    }
    Ok(())
}

/// The caller, if they may run a statement and its mode allows what it changes.
fn authorize(options: &RunOptions, prepared: &Prepared) -> Result<Caller, QueryError> {
    let (caller, plan) = (caller_of(options), &prepared.plan);
    plan.authorize(&caller, options.name_state())?;
    let is_refused = match plan.effect() {
        Effect::None | Effect::Record => false,
        // A plan that writes is refused when it runs, after its columns are announced.
        Effect::Data => plan.access == Access::Read && options.protects_data(),
        Effect::Administration => {
            options.is_read_only || options.name_state() || plan.administers_in_past
        }
    };
    // Tools ask in read mode what a statement would do.
    match is_refused && prepared.mode != Some(StatementMode::Explain) {
        true => Err(options.refusal_of_writes()),
        false => Ok(caller),
    }
}

fn view_of(graph: &Arc<Graph>, options: &RunOptions) -> Result<GraphRead, QueryError> {
    let read = match options.as_of {
        None => graph.read_latest(),
        Some(AsOf::Version(version)) => graph.read_at(version)?,
        Some(AsOf::Time(time)) => {
            let read = graph.read_at(graph.resolve(time)?)?;
            match read.valid_instant() {
                // What was stated to begin or end after the version's own time counts.
                Some(_) => read.valid_at(time)?,
                None => read,
            }
        }
    };
    Ok(match options.valid_at {
        Some(instant) => read.valid_at(instant)?,
        None => read,
    })
}

/// Takes the statement of an open transaction off the list of what runs.
struct Ended<'t>(&'t Registration);

impl Drop for Ended<'_> {
    fn drop(&mut self) {
        self.0.end_statement();
    }
}
