//! What one execution of a plan carries along: views, limits, counters, the transaction.
//!
//! The context knows the step that is running. On entering a step ([`Context::enter`]) the view of
//! the query (number 0) is set to what the step's clause may see: in a transaction, the own writes of
//! earlier clauses, or of its own clause too for steps that update. Element values say by number in
//! which view they are read.

mod helpers;
mod memory;
mod stack;
mod turns;
mod work;

use std::sync::{Arc, LazyLock};
use std::time::{Duration, Instant};

use hashbrown::HashMap;
pub(crate) use helpers::{Help, Helped};
use retrograph_admission::{CancelToken, Reservation};
use retrograph_errors::ErrorCode;
use retrograph_graph::ids::{
    ElementId, KeyId, LabelId, RelationshipId, SystemTime, TypeId, Version,
};
use retrograph_graph::personal::SubjectTrace;
use retrograph_graph::transaction::Writing;
use retrograph_graph::value::{Value, ViewNumber};
use retrograph_graph::{
    CommitError, CommitInfo, Committed, ElementSet, Graph, GraphError, GraphRead, Isolation,
    Sequence, Transaction,
};
use retrograph_spill::SpillSpace;
pub(crate) use work::Watcher;

use super::account::Account;
use super::caches::Memo;
use super::operators::subquery::dynamic_query::Planner;
use super::operators::temporal::time_clause::Moment;
use super::operators::temporal::valid_period::StatedWrites;
use super::pipeline::State;
use super::profiler::Profiler;
use crate::base::access::Access;
use crate::base::authorizer::{Authorizer, RequiredPrivileges};
use crate::base::csv::CsvSource;
use crate::base::determinism::Drawn;
use crate::base::error::{QueryError, RuntimeError, RuntimeKind};
use crate::base::host_info::Caller;
use crate::base::materialized::ViewRows;
use crate::base::output::{Ends, Views};
use crate::base::restriction;
use crate::base::restriction::{Restriction, ViewRequest};
use crate::base::summary::{Counters, StepProfile};
use crate::functions::{CallContext, Ending};
use crate::plan::Step;
use crate::plan::expression::{KeyToken, LabelToken, TypeToken};
use crate::rules::Rules;

/// How long and how large an execution may become.
#[derive(Debug, Default)]
pub(crate) struct Limits {
    /// Asked now and then.
    pub(crate) cancel: Option<CancelToken>,
    /// Set when the transaction has been asked to end.
    pub(crate) terminated: Option<CancelToken>,
    /// When it has to be done, and the limit that says so.
    pub(crate) deadline: Option<(Instant, Duration)>,
    /// How many bytes blocking operators may hold together.
    pub(crate) memory_bytes_max: usize,
    /// How many rows the result may have.
    pub(crate) rows_max: Option<u64>,
    /// What was taken and used.
    pub(crate) account: Account,
}

/// The writing side of an execution.
pub(crate) struct Writer<'a> {
    /// The transaction.
    pub(crate) transaction: &'a Transaction,
    /// The number of the statement within it.
    pub(crate) statement: u16,
    /// Its view with all own writes.
    latest: GraphRead,
    /// The sequence below which view 0 sees own writes now.
    seen: Sequence,
    /// The turn that is running.
    turn: u32,
    /// The last turn that began.
    turns: u32,
    /// What the transaction's changes are charged to.
    reservation: &'a Reservation,
    /// What they took when the execution began, and what they took when it was last looked.
    memory: [usize; 2],
    /// The disk space that they took when it was last looked.
    staged_bytes: u64,
}

impl Writer<'_> {
    /// The sequence of a clause in the running turn.
    fn sequence(&self, clause: u16) -> Sequence {
        Sequence::in_turn(self.statement, self.turn, clause)
    }

    /// Begins the next turn. Should a statement ever come to the last, it stays there.
    fn next_turn(&mut self) {
        self.turns = self.turns.saturating_add(1);
        self.turn = self.turns;
    }
}

/// The elements that the statement has deleted.
#[derive(Default)]
pub(crate) struct Deleted {
    /// Nodes; the relationships are in [`Views::deleted`].
    pub(crate) nodes: ElementSet,
}

/// The states of the pipelines of subquery expressions by the address of the pipeline, which the plan
/// keeps in its place.
pub(crate) type Subqueries = HashMap<usize, Vec<State>, foldhash::fast::RandomState>;

/// What one execution carries along.
pub(crate) struct Context<'a> {
    /// The views by number; 0 is the query's own.
    pub(crate) views: Views,
    /// The views that time clauses named or led to.
    past: HashMap<Moment, ViewNumber, foldhash::fast::RandomState>,
    /// The number of the view that is moved from moment to moment.
    probe: Option<ViewNumber>,
    /// Where it is.
    probed: Option<Moment>,
    /// The number of the view that the running pipeline reads.
    pub(crate) view: ViewNumber,
    /// The last version that a time clause may name.
    pub(crate) last: Version,
    /// What a time clause takes for the latest version, unless the view is later.
    pub(crate) latest: Version,
    pub(crate) drawn: &'a Drawn,
    /// The transaction, for plans that write or run within one.
    pub(crate) writer: Option<Writer<'a>>,
    /// Whether a clause works row by row, as MERGE and SET do: what it reads sees its own writes.
    pub(crate) sees_own_clause: bool,
    /// What is stated of the writes of the running clause.
    pub(crate) stated: StatedWrites,
    /// The values of the plan's parameters.
    pub(crate) parameters: &'a [Value],
    /// What changed so far.
    pub(crate) counters: Counters,
    /// What the statement deleted; none as long as it deleted nothing.
    pub(crate) deleted: Option<Box<Deleted>>,
    /// States that are not in use.
    pub(crate) subqueries: Subqueries,
    /// None until something is kept.
    memo: Option<Box<Memo>>,
    /// The number of slots of a row.
    pub(crate) width: usize,
    /// The files that LOAD CSV may read.
    pub(crate) csv: Option<Arc<dyn CsvSource>>,
    /// The rows of the materialised view that the plan scans.
    pub(crate) materialized: Option<&'a ViewRows>,
    /// Plans the queries that procedures are given as text.
    pub(crate) planner: Planner,
    /// Which shortcuts may be taken, and which have been.
    pub(crate) rules: &'a Rules,
    /// How subqueries in transactions of their own commit; `None` within a transaction.
    pub(crate) commits: Option<Commits<'a>>,
    /// The cores that its scans may ask for; none unless it only reads, and repeats.
    pub(crate) help: Option<Help<'a>>,
    /// Where its operators may spill rows; none once that has turned out to have no room.
    pub(crate) spill: Option<&'a Arc<SpillSpace>>,
    /// Whether a row is dropped for which a filter fails.
    pub(crate) drops_failing_rows: bool,
    /// Whether the [depth](super::expressions::depth_limit) of variables is looked at.
    pub(crate) nests_deeply: bool,
    /// How many stacks it has taken beside that of its thread.
    stacks: u32,
    /// Where its work is counted if it works for the context of another thread.
    helps: Option<&'a Helped>,
    /// Is called whenever the limits are looked at.
    pub(crate) watcher: Option<Watcher<'a>>,
    pub(super) limits: &'a Limits,
    memory_bytes: usize,
    /// What the execution's own changes take.
    changes_bytes: usize,
    ticks: u32,
    /// Whether it is run only to see how soon it ends.
    is_trial: bool,
    /// How many rows have come to steps that group or sort them.
    pub(crate) rows_kept: u64,
    /// Behind so much work an attempt is cancelled.
    ticks_max: u64,
    statement_time_us: i64,
    transaction_time_us: i64,
    clock: &'a (dyn Fn() -> i64 + Sync),
    /// Who runs the statement, if that is known.
    pub(crate) caller: Option<&'a Caller>,
    profiler: Option<Box<Profiler>>,
    /// Whether the error that is on its way comes from a step behind the running one.
    pub(crate) failed_behind: bool,
}

/// How the transactions of a subquery commit, and what they have committed.
#[derive(Clone, Copy)]
pub(crate) struct Commits<'a> {
    /// The graph that they change.
    pub(crate) graph: &'a Arc<Graph>,
    /// What they are certified against.
    pub(crate) isolation: Isolation,
    /// What they carry.
    pub(crate) commit: &'a CommitInfo,
    /// Decides whether the caller may still write.
    pub(crate) authorizer: Option<&'a dyn Authorizer>,
    /// Is told whose personal values they read and write.
    pub(crate) subjects: Option<&'a Arc<SubjectTrace>>,
    /// How often a transaction that met a write conflict is run again.
    pub(crate) retries_max: u32,
    /// The last commit.
    pub(crate) last: Option<Committed>,
    /// How many there were.
    pub(crate) count: u64,
}

impl Commits<'_> {
    /// The caller's view of the version that one of the commits made.
    pub(crate) fn view_of(&self, committed: Committed) -> Result<GraphRead, QueryError> {
        let read = self
            .graph
            .read_at(committed.version)?
            .traced(self.subjects.cloned());
        let visibility = Restriction::of(self.authorizer, &ViewRequest::READING)?.visibility;
        restriction::apply(read, visibility.as_deref(), committed.version)
    }
}

/// The times an execution is told.
pub(crate) struct Times<'a> {
    /// The start of the statement, in microseconds since 1970.
    pub(crate) statement_us: i64,
    /// The start of the transaction.
    pub(crate) transaction_us: i64,
    /// The clock.
    pub(crate) clock: &'a (dyn Fn() -> i64 + Sync),
    /// What a time clause takes for the latest version.
    pub(crate) latest: Version,
    /// Where it is noted which of these it has read.
    pub(crate) drawn: &'a Drawn,
}

/// What [`Context::leave`] restores.
pub(crate) struct Saved {
    seen: Sequence,
    profiled: usize,
}

/// Where a step stands; see [`Context::standing`].
pub(crate) struct Standing {
    view: ViewNumber,
    seen: Option<Sequence>,
    turn: u32,
    profiled: Option<usize>,
    memory_bytes: usize,
}

/// Who runs a statement whose caller is not known.
static NOBODY: LazyLock<Caller> = LazyLock::new(Caller::default);

impl Limits {
    /// The error of a commit. If the commit was stopped, it is the limit that stopped it.
    pub(crate) fn why_stopped(&self, error: CommitError) -> QueryError {
        match (&error, self.check()) {
            (CommitError::Graph(GraphError::Interrupted), Err(cause)) => cause,
            _ => error.into(),
        }
    }

    /// What ends another query with this one.
    pub(crate) fn ending(&self) -> Ending {
        let tokens = self.cancel.iter().chain(&self.terminated);
        Ending {
            cancel: Some(CancelToken::within(tokens.cloned())),
            timeout: self
                .deadline
                .map(|(end, _)| end.saturating_duration_since(Instant::now())),
        }
    }

    /// Waits without a slot, and is not charged for it: for commits, other members, the builder of indexes. Beside what
    /// that gives, it tells whether the query may go on.
    pub(crate) fn paused<T>(&self, wait: impl FnOnce() -> T) -> (T, Result<(), QueryError>) {
        let Some(ticket) = self.account.ticket() else {
            return (wait(), Ok(()));
        };
        ticket.pause_for_graph();
        let waited = wait();
        // The limits know better why it did not wait any longer.
        let resumed = ticket.resume();
        (
            waited,
            resumed.or_else(|rejected| self.check().and(Err(rejected.into()))),
        )
    }

    /// The same for what is of no interest unless the query goes on.
    pub(crate) fn wait<T>(&self, wait: impl FnOnce() -> T) -> Result<T, QueryError> {
        let (waited, resumed) = self.paused(wait);
        resumed.map(|()| waited)
    }

    /// Fails if the query was cancelled or has run too long.
    pub(crate) fn check(&self) -> Result<(), QueryError> {
        if self.cancel.as_ref().is_some_and(CancelToken::is_cancelled) {
            return Err(QueryError::Cancelled);
        }
        if self
            .terminated
            .as_ref()
            .is_some_and(CancelToken::is_cancelled)
        {
            return Err(QueryError::Terminated);
        }
        if let Some((deadline, limit)) = self.deadline
            && Instant::now() >= deadline
        {
            let limit_ms = u64::try_from(limit.as_millis()).unwrap_or(u64::MAX);
            return Err(QueryError::TimedOut { limit_ms });
        }
        Ok(())
    }
}

impl<'a> Context<'a> {
    /// A context over a view; `width` is the number of slots of a row.
    pub(crate) fn new(
        read: GraphRead,
        parameters: &'a [Value],
        limits: &'a Limits,
        times: &Times<'a>,
        width: usize,
        planner: Planner,
        rules: &'a Rules,
    ) -> Self {
        let mut views = Vec::with_capacity(2);
        views.push(read);
        Self {
            views: Views {
                reads: views,
                deleted: Arc::default(),
            },
            past: HashMap::default(),
            probe: None,
            probed: None,
            view: 0,
            last: Version::MAX,
            writer: None,
            sees_own_clause: false,
            stated: StatedWrites::default(),
            parameters,
            counters: Counters::default(),
            deleted: None,
            memo: None,
            subqueries: Subqueries::default(),
            width,
            csv: None,
            materialized: None,
            planner,
            rules,
            nests_deeply: false,
            stacks: 0,
            commits: None,
            help: None,
            spill: None,
            drops_failing_rows: false,
            helps: None,
            watcher: None,
            limits,
            memory_bytes: 0,
            changes_bytes: 0,
            ticks: 0,
            rows_kept: 0,
            is_trial: false,
            ticks_max: u64::MAX,
            statement_time_us: times.statement_us,
            latest: times.latest,
            drawn: times.drawn,
            transaction_time_us: times.transaction_us,
            clock: times.clock,
            caller: None,
            profiler: None,
            failed_behind: false,
        }
    }

    /// Lets the execution write to a transaction, whose changes take memory there.
    pub(crate) fn write_to(
        &mut self,
        transaction: &'a Transaction,
        statement: u16,
        reservation: &'a Reservation,
    ) {
        let latest = transaction.read();
        let seen = Sequence::new(statement, 0);
        self.views.reads[0] = latest.below(seen);
        self.writer = Some(Writer {
            transaction,
            statement,
            latest,
            seen,
            turn: 0,
            turns: 0,
            reservation,
            memory: [transaction.memory_bytes(); 2],
            staged_bytes: 0,
        });
    }

    /// A context that writes to a transaction of its own, with the limits and views of this one.
    pub(crate) fn for_transaction<'b>(
        &mut self,
        transaction: &'b Transaction,
        reservation: &'b Reservation,
    ) -> Context<'b>
    where
        'a: 'b,
    {
        let mut inner = Context {
            views: Views {
                reads: self.views.reads.clone(),
                deleted: std::mem::take(&mut self.views.deleted),
            },
            past: std::mem::take(&mut self.past),
            probe: self.probe,
            probed: None,
            view: 0,
            last: self.last,
            latest: self.latest,
            writer: None,
            sees_own_clause: false,
            stated: StatedWrites::default(),
            parameters: self.parameters,
            counters: Counters::default(),
            deleted: None,
            memo: None,
            subqueries: std::mem::take(&mut self.subqueries),
            width: self.width,
            csv: self.csv.clone(),
            materialized: None,
            planner: self.planner,
            rules: self.rules,
            nests_deeply: self.nests_deeply,
            stacks: self.stacks,
            commits: None,
            help: None,
            spill: self.spill,
            drops_failing_rows: false,
            helps: None,
            watcher: None,
            caller: self.caller,
            limits: self.limits,
            memory_bytes: self.memory_bytes,
            changes_bytes: 0,
            ticks: self.ticks,
            rows_kept: 0,
            is_trial: self.is_trial,
            ticks_max: self.ticks_max,
            statement_time_us: self.statement_time_us,
            drawn: self.drawn,
            transaction_time_us: self.transaction_time_us,
            clock: self.clock,
            profiler: self.profiler.take(),
            failed_behind: false,
        };
        inner.write_to(transaction, 0, reservation);
        inner
    }

    /// Runs a plan of its own, whose rows have so many slots, as a part of this execution.
    pub(crate) fn within<T>(&mut self, width: usize, run: impl FnOnce(&mut Self) -> T) -> T {
        let width = std::mem::replace(&mut self.width, width);
        let subqueries = std::mem::take(&mut self.subqueries);
        let profiler = self.profiler.take();
        let memo = self.memo.take();
        let ran = run(self);
        self.release(self.memo_bytes());
        self.memo = memo;
        self.width = width;
        self.subqueries = subqueries;
        self.profiler = profiler;
        ran
    }

    /// Takes back what [`Self::for_transaction`] lent. The counters are those of the transaction, which
    /// count only once it is committed.
    pub(crate) fn end_transaction(&mut self, inner: Context<'_>) -> Counters {
        self.subqueries = inner.subqueries;
        self.ticks = inner.ticks;
        self.profiler = inner.profiler;
        // Views of the past that the transaction opened are named by the values it returned.
        let mut views = inner.views;
        views.reads[0] = self.views.reads[0].clone();
        self.views = views;
        self.past = inner.past;
        // Those of the transaction itself end with it.
        let reads = &mut self.views.reads;
        self.past.retain(|moment, number| {
            if moment.is_own {
                reads[*number as usize] = reads[0].clone();
            }
            !moment.is_own
        });
        inner.counters
    }

    /// Fails if the query was cancelled or has run too long.
    pub(crate) fn check_limits(&self) -> Result<(), QueryError> {
        self.limits.check()
    }

    /// Notes what each step does; `steps` is how many there are.
    pub(crate) fn profile(&mut self, steps: usize) {
        self.profiler = Some(Box::new(Profiler::new(steps)));
    }

    /// What was counted.
    pub(crate) fn take_profile(&mut self) -> Option<Vec<StepProfile>> {
        self.profiler.take().map(|profiler| profiler.finish())
    }

    /// The view that the running pipeline reads.
    #[inline]
    pub(crate) fn read(&self) -> &GraphRead {
        &self.views.reads[self.view as usize]
    }

    /// The view with this number.
    #[inline]
    pub(crate) fn read_in(&self, view: ViewNumber) -> &GraphRead {
        &self.views.reads[view as usize]
    }

    /// Sets the views to what a step may see. `updates` for steps that see their own clause.
    #[inline]
    pub(crate) fn enter(&mut self, step: &Step, updates: bool) -> Saved {
        let mut saved = Saved {
            seen: Sequence::default(),
            profiled: 0,
        };
        if let Some(writer) = &self.writer {
            let Sequence(own) = writer.sequence(step.clause);
            let below = own + u64::from(self.sees_own_clause || updates);
            saved.seen = self.see(Sequence(below));
        }
        if let Some(profiler) = &mut self.profiler {
            saved.profiled = profiler.switch(usize::from(step.id));
        }
        saved
    }

    /// Undoes [`Self::enter`].
    #[inline]
    pub(crate) fn leave(&mut self, saved: &Saved) {
        self.see(saved.seen);
        if let Some(profiler) = &mut self.profiler {
            profiler.switch(saved.profiled);
        }
    }

    /// Where the running step stands, to be returned to if a pipeline within it fails and the step goes on.
    pub(crate) fn standing(&self) -> Standing {
        Standing {
            view: self.view,
            seen: self.writer.as_ref().map(|writer| writer.seen),
            turn: self.turn(),
            profiled: self.profiler.as_ref().map(|profiler| profiler.current()),
            memory_bytes: self.memory_bytes.saturating_sub(self.memo_bytes()),
        }
    }

    /// Lets the memory that has been taken since a step stood somewhere stay taken if it returns there.
    pub(crate) fn keep_memory(&self, standing: &mut Standing) {
        standing.memory_bytes = self.standing().memory_bytes;
    }

    /// Returns to where a step stood.
    pub(crate) fn return_to(&mut self, standing: &Standing) {
        self.failed_behind = false;
        self.view = standing.view;
        if let Some(seen) = standing.seen {
            self.see(seen);
        }
        self.set_turn(standing.turn);
        if let (Some(profiler), Some(step)) = (&mut self.profiler, standing.profiled) {
            profiler.switch(step);
        }
        let kept = standing.memory_bytes + self.memo_bytes();
        self.release(self.memory_bytes.saturating_sub(kept));
    }

    /// Counts rows that leave the step with an id.
    #[inline]
    pub(crate) fn count_rows(&mut self, step: Option<u16>, rows: usize) {
        if let (Some(profiler), Some(step)) = (&mut self.profiler, step) {
            profiler.count_rows(step.into(), rows);
        }
    }

    /// Sees own writes of all clauses, as elements that leave the query are shown; returns what was seen.
    pub(crate) fn see_all(&mut self) -> Sequence {
        self.see(Sequence(u64::MAX))
    }

    /// Sees own writes below a sequence; returns what was seen.
    pub(crate) fn see(&mut self, sequence: Sequence) -> Sequence {
        let Some(writer) = &mut self.writer else {
            return sequence;
        };
        self.views.reads[0].see_below(sequence);
        std::mem::replace(&mut writer.seen, sequence)
    }

    /// Runs `body` with view 0 as of an instant of valid time, own writes included.
    pub(crate) fn at_instant<T>(
        &mut self,
        instant: Option<SystemTime>,
        body: impl FnOnce(&mut Self) -> Result<T, QueryError>,
    ) -> Result<T, QueryError> {
        let Some(writer) = &mut self.writer else {
            return body(self);
        };
        let Some(instant) = instant else {
            return body(self);
        };
        let then = writer.latest.valid_at(instant)?;
        let now = std::mem::replace(&mut writer.latest, then);
        self.views.reads[0] = writer.latest.below(writer.seen);
        let result = body(self);
        if let Some(writer) = &mut self.writer {
            writer.latest = now;
            self.views.reads[0] = writer.latest.below(writer.seen);
        }
        result
    }

    /// Whether the elements of a view can be changed: it is one of the transaction.
    pub(crate) fn is_writable(&self, view: ViewNumber) -> bool {
        view == 0 || (self.read_in(view).notes_reads() && !self.is_of_another_graph(view))
    }

    /// Refuses a caller who may not read the past.
    pub(crate) fn may_read_past(&self) -> Result<(), QueryError> {
        if let Some(authorizer) = self.caller.and_then(|caller| caller.authorizer.as_ref()) {
            authorizer.authorize(&RequiredPrivileges {
                reads_past: true,
                ..RequiredPrivileges::only(Access::Read)
            })?;
        }
        Ok(())
    }

    /// The number of the view of a moment, which the query may already have.
    pub(crate) fn view_at(&mut self, moment: Moment) -> Result<ViewNumber, QueryError> {
        if let Some(number) = self.past.get(&moment) {
            return Ok(*number);
        }
        let view = self.view_of(moment)?;
        let number = self.add_view(view)?;
        self.past.insert(moment, number);
        Ok(number)
    }

    /// A new view. What is read in it may take far longer than a tick, so the limits are looked at.
    fn view_of(&self, moment: Moment) -> Result<GraphRead, QueryError> {
        self.check_limits()?;
        moment.view(&self.views.reads[0])
    }

    /// The number of a view for what is tested in one version after the other.
    pub(crate) fn probe(&mut self) -> Result<ViewNumber, QueryError> {
        if let Some(probe) = self.probe {
            return Ok(probe);
        }
        let probe = self.add_view(self.views.reads[0].clone())?;
        self.probe = Some(probe);
        Ok(probe)
    }

    /// Moves the view of [`Self::probe`] to a moment.
    pub(crate) fn move_probe(&mut self, moment: Moment) -> Result<(), QueryError> {
        let probe = self.probe()? as usize;
        if self.probed != Some(moment) {
            self.views.reads[probe] = self.view_of(moment)?;
            self.probed = Some(moment);
        }
        Ok(())
    }

    /// Where that view is.
    pub(crate) const fn probed(&self) -> Option<Moment> {
        self.probed
    }

    /// Adds a view; gives its number.
    pub(crate) fn add_view(&mut self, view: GraphRead) -> Result<ViewNumber, QueryError> {
        if self.helps.is_some() {
            return Err(QueryError::Cancelled);
        }
        let number = self.views.reads.len();
        // They last as long as the query.
        self.charge("Views", 2 * size_of::<GraphRead>())?;
        self.views.reads.push(view);
        ViewNumber::try_from(number)
            .map_err(|_| RuntimeError::argument("a query cannot read so many versions").into())
    }

    /// Runs `body` with what functions may use.
    pub(crate) fn call<T>(&self, body: impl FnOnce(&mut CallContext<'_>) -> T) -> T {
        let mut random = rand::random::<u64>;
        body(&mut CallContext {
            read: self.read(),
            views: &self.views.reads,
            statement_time_us: self.statement_time_us,
            drawn: self.drawn,
            transaction_time_us: self.transaction_time_us,
            now_us: self.clock,
            random: &mut random,
            number: self.view,
            check: &|bytes| {
                self.limits.check()?;
                self.charge_at_least("A function or procedure", bytes)
            },
            ending: &|| self.limits.ending(),
            count: &|rows| self.limits.account.scanned(rows),
            wait: &|wait| self.limits.wait(wait),
            columns: u64::MAX,
            later: None,
            caller: self.caller.unwrap_or(&NOBODY),
            made: Vec::new(),
            statement: None,
            memory: crate::functions::Memory {
                bytes_max: self.limits.memory_bytes_max,
                reserve: &|| self.reservation(),
            },
            files: self.csv.as_deref(),
        })
    }

    /// The transaction, and how a step writes to it.
    pub(crate) fn writer(&self, clause: u16) -> Result<(&'a Transaction, Writing), QueryError> {
        let writing = |sequence| Writing {
            sequence,
            valid: self.stated.valid,
            provenance: self.stated.provenance.clone(),
        };
        match &self.writer {
            Some(writer) => Ok((writer.transaction, writing(writer.sequence(clause)))),
            None => Err(read_only()),
        }
    }

    /// What the statement deleted, to be added to.
    pub(crate) fn deleted_mut(&mut self) -> &mut Deleted {
        self.deleted.get_or_insert_default()
    }

    /// Notes that a relationship with this type and these ends is deleted.
    pub(crate) fn note_deleted(&mut self, id: RelationshipId, ends: Ends) {
        self.deleted_mut();
        let is_own = self
            .writer
            .as_ref()
            .is_some_and(|it| it.transaction.has_created(id.into()));
        let deleted = Arc::make_mut(&mut self.views.deleted);
        deleted.all.insert(id.into());
        deleted.never_stored.extend(is_own.then_some((id, ends)));
    }

    /// Whether the statement deleted an element of this view, as far as the running step can see it: a
    /// DELETE is at work on its first rows while the clauses before it still find others.
    fn is_deleted(&self, element: ElementId, view: ViewNumber) -> Result<bool, QueryError> {
        let Some(deleted) = self.deleted.as_ref().filter(|_| view == 0) else {
            return Ok(false);
        };
        Ok(match element {
            ElementId::Node(id) => {
                deleted.nodes.contains(element) && !self.views.reads[0].node_exists(id)?
            }
            ElementId::Relationship(id) => {
                self.views.deleted.all.contains(element) && self.views.reads[0].ends(id)?.is_none()
            }
        })
    }

    /// Fails for an element that the statement deleted.
    pub(crate) fn check_access(
        &self,
        element: ElementId,
        view: ViewNumber,
    ) -> Result<(), QueryError> {
        if self.is_deleted(element, view)? {
            Err(deleted_access(element))
        } else {
            Ok(())
        }
    }

    /// The key of a name, if anything ever had it.
    pub(crate) fn key(&self, token: &KeyToken) -> Option<KeyId> {
        token.id.or_else(|| self.read().catalog().key(&token.name))
    }

    /// The same in a view, which may be one of a graph that was made for the answer: names have other numbers there.
    pub(crate) fn key_in(&self, view: ViewNumber, token: &KeyToken) -> Option<KeyId> {
        let known = token.id.filter(|_| !self.is_of_another_graph(view));
        known.or_else(|| self.read_in(view).catalog().key(&token.name))
    }

    /// The label of a name in a view.
    pub(crate) fn label_in(&self, view: ViewNumber, token: &LabelToken) -> Option<LabelId> {
        match self.is_of_another_graph(view) {
            true => self.read_in(view).catalog().label(&token.name),
            false => self.label(token),
        }
    }

    /// Whether the elements of a view are not those of the graph that is asked.
    pub(crate) fn is_of_another_graph(&self, view: ViewNumber) -> bool {
        view != 0 && !self.read_in(view).is_of_same_graph(self.read())
    }

    /// The label of a name, if anything ever had it.
    pub(crate) fn label(&self, token: &LabelToken) -> Option<LabelId> {
        token
            .id
            .or_else(|| self.read().catalog().label(&token.name))
    }

    /// The types of these names: `None` if there are names and none of them is known.
    pub(crate) fn types(&self, tokens: &[TypeToken]) -> Option<Vec<TypeId>> {
        let known: Vec<TypeId> = tokens
            .iter()
            .filter_map(|token| {
                token
                    .id
                    .or_else(|| self.read().catalog().relationship_type(&token.name))
            })
            .collect();
        (tokens.is_empty() || !known.is_empty()).then_some(known)
    }
}

/// The error for access to an element that the statement deleted.
pub(crate) fn deleted_access(element: ElementId) -> QueryError {
    let what = match element {
        ElementId::Node(id) => format!("node {id}"),
        ElementId::Relationship(id) => format!("relationship {id}"),
    };
    RuntimeError::new(
        RuntimeKind::EntityNotFound,
        "DeletedEntityAccess",
        format!("{what} was deleted by this query, so it has no properties or labels any more"),
    )
    .into()
}

/// The error for a write where none is possible.
pub(crate) fn read_only() -> QueryError {
    RuntimeError::new(
        RuntimeKind::SemanticError,
        "ReadOnly",
        "this query may only read: it runs at a past version or in a read-only transaction",
    )
    .with_code(ErrorCode::ReadOnly)
    .into()
}
