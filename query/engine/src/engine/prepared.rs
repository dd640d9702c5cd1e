//! A compiled statement, ready to run many times.

use std::cell::{Cell, OnceCell};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, LazyLock};

use parking_lot::Mutex;
use retrograph_admission::Length;
use retrograph_cypher::ast::Statement;
use retrograph_cypher::ast::{StatementBody, StatementMode};
use retrograph_cypher::{Concealed, Severity};
use retrograph_graph::GraphRead;
use retrograph_graph::clock::Clock;
use retrograph_graph::ids::{SystemTime, Version};
use retrograph_graph::value::Value;
use smallvec::SmallVec;

use super::adaptive::alternatives::Alternatives;
use super::drift::PlannedCounts;
use super::options::Parameters;
use super::options::RunOptions;
use super::rewriter::Rewriter;
use super::run::materialized::Substitutes;
use super::view_schema::ViewSchema;
use crate::base::determinism::Repeats;
use crate::base::error::{QueryError, RuntimeError, RuntimeKind};
use crate::base::host_info::Caller;
use crate::base::output::RowSink;
use crate::base::planner_statistics::Answers;
use crate::base::summary::Notification;
use crate::bind::{self, compile_given, compile_until};
use crate::exec::context::{Limits, Subqueries};
use crate::exec::live_slots::Live;
use crate::exec::pipeline::{State, outermost_states};
use crate::functions::Procedures;
use crate::functions::apoc::running::{self, May, Task};
use crate::optimize::join_order::OtherOrder;
use crate::plan::fixed_schema::FixedSchema;
use crate::plan::recorded_schema::NotedSchema;
use crate::plan::{Access, Plan, Slot, determinism, explain};
use crate::rules::{Edition, Rules};
use crate::rules::{RuleSet, RuleSettings};

/// How many sets of idle states are kept for one plan.
const IDLE_STATES_MAX: usize = 8;

/// A compiled statement.
pub(crate) struct Prepared {
    /// The text it was made from, without passwords.
    pub(crate) text: Arc<str>,
    /// What to run.
    pub(crate) plan: Plan,
    /// The rules with which it was planned and is run.
    pub(crate) rules: RuleSettings,
    /// The rules that have shaped the plan.
    pub(crate) applied: RuleSet,
    /// Whether it was planned for a restricted caller, who is not told how much work the store did.
    pub(crate) is_restricted: bool,
    /// EXPLAIN or PROFILE.
    pub(crate) mode: Option<StatementMode>,
    /// The names of the columns.
    pub(crate) columns: Arc<[Arc<str>]>,
    /// Remarks on the text.
    pub(crate) notifications: Vec<Arc<Notification>>,
    /// How far another run gives the same answer.
    pub(crate) repeats: Repeats,
    /// Whether it sorts its rows by all that they show.
    pub(super) is_ordered: bool,
    /// Whether it is the [fixed plan](crate::plan::fixed_schema) of its text.
    pub(super) is_fixed: bool,
    /// Whether a run for a receipt can be repeated.
    pub(super) is_replayable: bool,
    /// Whether its rows follow from its parameters and the state that it reads, however that is named.
    pub(crate) follows_from_state: bool,
    /// What the planner was told, if the answer follows the plan.
    pub(crate) answers: Option<Arc<Answers>>,
    /// The plans that may take its place while it runs.
    pub(super) alternatives: Option<Alternatives>,
    /// The plans that read materialised views in its place.
    pub(super) substitutes: Substitutes,
    /// How many of its first steps only read, and repeat.
    pub(super) reading: usize,
    /// The schema for which the plan was made.
    pub(crate) epoch: u64,
    /// The counts for which it was made.
    pub(super) counts: PlannedCounts,
    /// The slots of the columns.
    pub(crate) slots: Vec<Slot>,
    /// Whether its last run was short.
    was_short: AtomicBool,
    idle: Mutex<Vec<Working>>,
    /// The version that was read last, with its time.
    moment: Mutex<Option<(Version, SystemTime)>>,
}

/// What an execution works with and leaves to the next.
pub(crate) struct Working {
    /// The states of the steps.
    pub(crate) states: Vec<State>,
    /// The states of the pipelines of subquery expressions.
    pub(crate) subqueries: Subqueries,
}

/// What the planner is given.
#[derive(Clone, Copy)]
pub(super) struct Request<'r> {
    pub(super) text: &'r str,
    pub(super) read: &'r GraphRead,
    pub(super) procedures: &'r Procedures,
    pub(super) rewriters: &'r [Arc<dyn Rewriter>],
    pub(super) rules: RuleSettings,
    /// What it is told in place of what the graph says.
    pub(super) told: &'r Answers,
    pub(super) limits: &'r Limits,
    pub(super) clock: &'r dyn Clock,
}

impl Request<'_> {
    /// The statement that is planned.
    pub(super) fn statement(self) -> Result<Statement, QueryError> {
        let mut statement = retrograph_cypher::parse(self.text)?;
        for rewriter in self.rewriters {
            rewriter.rewrite(&mut statement, self.read)?;
        }
        Ok(statement)
    }

    /// The other orders of each pattern that has several.
    pub(super) fn other_orders(self) -> Result<Vec<Vec<OtherOrder>>, QueryError> {
        let Self {
            text,
            procedures,
            rules,
            ..
        } = self;
        let statement = self.statement()?;
        let schema = ViewSchema::new(self.read, rules.stress);
        let schema = NotedSchema::new(&schema, self.told);
        Ok(within(self.limits, |is_stopped| {
            bind::other_orders(&statement, text, &schema, procedures, rules, is_stopped)
        })??)
    }
}

impl Prepared {
    /// Whether it is to read the latest state from the beginning. What writes is certified against that, and told if it
    /// wrote nothing.
    pub(super) fn reads_latest(&self) -> bool {
        let plan = &self.plan;
        let is_run = self.mode != Some(StatementMode::Explain);
        // The policy of a moment is asked about the past, but within the rights of now.
        let is_dated = self.names_version() && plan.policy.is_none();
        is_run && !is_dated && (plan.commits || plan.access == Access::Read)
    }

    /// What its next run is expected to take.
    pub(super) fn length(&self) -> Length {
        match self.was_short.load(Ordering::Relaxed) {
            true => Length::Short,
            false => Length::Long,
        }
    }

    /// Notes what a run took.
    pub(super) fn took(&self, length: Length) {
        self.was_short
            .store(length == Length::Short, Ordering::Relaxed);
    }

    /// Tells a sink what kind of rows come.
    pub(super) fn announce(&self, sink: &mut dyn RowSink) -> Result<(), QueryError> {
        if self.is_ordered {
            sink.ordered();
        }
        sink.columns(&self.columns)
    }

    /// Whether the text says which version is read. One that names valid time alone reads the latest.
    pub(super) fn names_version(&self) -> bool {
        let view = self.plan.view.as_ref();
        view.is_some_and(|view| view.system_time.is_some() || view.version.is_some())
    }

    /// Compiles a text.
    pub(super) fn new(request: Request<'_>, epoch: u64) -> Result<Self, QueryError> {
        let Request {
            text,
            read,
            procedures,
            rules,
            told,
            limits,
            clock,
            ..
        } = request;
        let began_us = clock.now().0;
        let statement = request.statement()?;
        let of_view = ViewSchema::new(read, rules.stress);
        let schema = NotedSchema::new(&of_view, told);
        let mut compiled = within(limits, |is_stopped| {
            compile_until(&statement, text, &schema, procedures, rules, is_stopped)
        })??;
        let is_fixed = compiled.needs_fixed_plan;
        if is_fixed {
            let fixed = within(limits, |is_stopped| {
                compile_until(
                    &statement,
                    text,
                    &FixedSchema(&of_view),
                    procedures,
                    RuleSettings::default(),
                    is_stopped,
                )
            })??;
            (compiled.plan, compiled.rules) = (fixed.plan, fixed.rules);
        }
        let mut plan = compiled.plan;
        // The text may name the state by the time that it is.
        let least = match plan.view.is_some() || plan.policy.is_some() {
            true => Repeats::WithSamePlan,
            false => Repeats::Always,
        };
        let of_state = plan.repeats;
        // Values that sort alike may differ, as 1 and 1.0 do: which comes first follows the plan.
        let is_ordered = determinism::is_ordered(&statement);
        let repeats = match is_ordered {
            true => of_state.max(Repeats::WithSamePlan),
            false => of_state.max(least),
        };
        let answers = Arc::new(schema.into_answers());
        // The steps of a query that only reads are not run in two parts: a LIMIT among the last may spare the first their work.
        let has_part_to_try = repeats != Repeats::Never || plan.access != Access::Read;
        let took_us = u64::try_from(clock.now().0.saturating_sub(began_us)).unwrap_or_default();
        let may_be_replaced = plan.has_other_orders
            && has_part_to_try
            && !plan.is_secret
            && !read.is_restricted()
            && !is_fixed;
        let follows_plan = match told.is_stated {
            true => !is_fixed && determinism::merges_values(&mut plan.pipeline),
            false => repeats == Repeats::WithSamePlan,
        };
        Ok(Self {
            repeats,
            is_ordered,
            counts: PlannedCounts::new(&answers, of_view.estimates()),
            follows_from_state: of_state == Repeats::Always,
            alternatives: may_be_replaced.then(|| Alternatives::new(Arc::clone(&answers), took_us)),
            reading: determinism::steps_that_repeat(&mut plan.pipeline),
            answers: follows_plan.then_some(answers),
            is_fixed,
            is_replayable: repeats != Repeats::Never || compiled.is_replayable,
            text: Concealed::of(text).text().into(),
            is_restricted: read.is_restricted(),
            mode: statement.mode,
            columns: plan
                .columns
                .iter()
                .map(|(name, _)| Arc::clone(name))
                .collect(),
            slots: plan.columns.iter().map(|(_, slot)| *slot).collect(),
            notifications: compiled
                .warnings
                .into_iter()
                .map(|diagnostic| {
                    let shown = diagnostic.render(text);
                    Arc::new(Notification { diagnostic, shown })
                })
                .collect(),
            rules,
            applied: compiled.rules,
            plan,
            epoch,
            substitutes: Substitutes::default(),
            idle: Mutex::default(),
            moment: Mutex::default(),
            was_short: AtomicBool::new(false),
        })
    }

    /// The rules of one execution.
    pub(super) fn rules_of_run(&self, options: &RunOptions) -> Rules {
        let mut rules = Rules::new(self.rules, Edition::default());
        (rules.is_fixed, rules.is_recorded) = (self.is_fixed, options.answers.is_some());
        rules
    }

    /// Tells plans apart; equal for plans that differ in literals only.
    pub(crate) fn plan_hash(&self) -> u64 {
        let shape = retrograph_cypher::redact(&explain::render(&self.plan, None));
        let mut hasher = DefaultHasher::new();
        shape.hash(&mut hasher);
        hasher.finish()
    }

    /// What is said about the text. Clients of Neo4j expect to be told also what is merely good to know; others are
    /// told of it when they ask for the plan.
    pub(crate) fn remarks(&self, caller: &Caller) -> Vec<Arc<Notification>> {
        let wants_all = self.mode.is_some() || is_of_neo4j(caller);
        let remarks = self.notifications.iter();
        remarks
            .filter(|remark| wants_all || remark.diagnostic.severity != Severity::Information)
            .cloned()
            .collect()
    }

    /// The columns that are told of a query that is explained and not run. Clients of Neo4j expect those it would
    /// have; for others a result without rows would be one more table.
    pub(crate) fn explained_columns(&self, caller: &Caller) -> &[Arc<str>] {
        if is_of_neo4j(caller) {
            &self.columns
        } else {
            &[]
        }
    }

    /// States for one execution: idle ones or new ones.
    pub(crate) fn working(&self) -> Working {
        let idle = self.idle.lock().pop();
        idle.unwrap_or_else(|| Working {
            states: outermost_states(&self.plan.pipeline, &Live::of(&self.slots)),
            subqueries: Subqueries::default(),
        })
    }

    /// Takes the states of an execution that went well for another.
    pub(crate) fn keep(&self, working: Working) {
        let mut idle = self.idle.lock();
        if idle.len() < IDLE_STATES_MAX {
            idle.push(working);
        }
    }

    /// The version of a view and its time. A version's time never changes, so that reading the same
    /// version again does not ask the store.
    pub(crate) fn moment(&self, read: &GraphRead) -> Result<(Version, SystemTime), QueryError> {
        let version = read.version();
        if let Some(known) = *self.moment.lock()
            && known.0 == version
        {
            return Ok(known);
        }
        let moment = (version, read.time()?);
        *self.moment.lock() = Some(moment);
        Ok(moment)
    }

    /// The values of the plan's parameters. EXPLAIN reads none, and needs none.
    pub(crate) fn parameters(&self, given: &Parameters) -> Result<SmallVec<Value, 4>, QueryError> {
        self.plan
            .parameters
            .iter()
            .map(|name| match given.get(&**name) {
                Some(value) => Ok(value.clone()),
                None if self.mode == Some(StatementMode::Explain) => Ok(Value::Null),
                None => Err(RuntimeError::new(
                    RuntimeKind::ParameterMissing,
                    "MissingParameter",
                    format!("the query uses the parameter ${name}, but it was not given"),
                )
                .into()),
            })
            .collect()
    }

    /// About how many bytes the plan occupies.
    pub(crate) fn bytes(&self) -> usize {
        size_of::<Self>()
            + self.text.len()
            + self.plan.pipeline.steps.len() * 1024
            + self.plan.width * 64
            + self.alternatives.as_ref().map_or(0, Alternatives::bytes)
    }
}

/// How often the planner asks whether it is stopped before the clock is looked at. A short statement is planned in any case.
const ASKED_PER_LOOK: u64 = 64;

/// Plans, unless the query is cancelled or its time runs out meanwhile.
fn within<T>(limits: &Limits, plan: impl FnOnce(&dyn Fn() -> bool) -> T) -> Result<T, QueryError> {
    let (asked, stop) = (Cell::new(0_u64), OnceCell::new());
    let planned = plan(&|| {
        asked.set(asked.get() + 1);
        if asked.get().is_multiple_of(ASKED_PER_LOOK)
            && let Err(error) = limits.check()
        {
            stop.get_or_init(|| error);
        }
        stop.get().is_some()
    });
    stop.into_inner().map_or(Ok(planned), Err)
}

/// What a query that a procedure is given as text may call.
static PROCEDURES: LazyLock<Procedures> = LazyLock::new(Procedures::default);

/// Plans a query that a procedure runs as a part of the one that calls it.
pub(crate) fn plan_given(
    task: &Task<'_>,
    read: &GraphRead,
    limits: &Limits,
    rules: RuleSettings,
) -> Result<Plan, QueryError> {
    let refused = |message: &str| running::refused(task.text, message);
    let statement = retrograph_cypher::parse(task.text).map_err(|error| refused(&error.message))?;
    if !matches!(statement.body, StatementBody::Query(_)) {
        return Err(refused("it is not a query, but a command"));
    }
    let schema = ViewSchema::new(read, rules.stress);
    let compiled = within(limits, |is_stopped| {
        compile_given(
            &statement,
            task.text,
            &schema,
            &PROCEDURES,
            task.given,
            rules,
            is_stopped,
        )
    })?
    .map_err(|error| refused(&error.message))?;
    let plan = compiled.plan;
    if let Some(name) = plan.parameters.first() {
        return Err(refused(&format!("the parameter ${name} was not given")));
    }
    if plan.policy.is_some() {
        return Err(refused("`UNDER POLICY` can only begin an outermost query"));
    }
    if plan.view.is_some() {
        return Err(refused("it names a time to read; put it into a CALL { … }"));
    }
    let needs = match (plan.commits, plan.access) {
        (true, _) => May::Commit,
        (_, Access::Write) => May::Write,
        _ => May::Read,
    };
    if needs > task.may {
        return Err(refused(match task.may {
            May::Read => "it writes, which this procedure cannot",
            _ => "it commits as it goes, which only an outermost query can",
        }));
    }
    Ok(plan)
}

/// Whether somebody comes with a client that was made for Neo4j.
fn is_of_neo4j(caller: &Caller) -> bool {
    caller.origin.protocol.as_deref() == Some("bolt")
}
