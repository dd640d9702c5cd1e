//! A graph: the handle that clients hold, and the door to its views.
//!
//! ```text
//! Transaction ──commit──▶ sequencer ──propose──▶ log ──▶ Graph::apply ──▶ rows ──▶ published version
//!      ▲                                                                              │
//!      └────────────── view ◀── read_latest / read_at / resolve ◀─────────────────────┘
//! ```
//!
//! Everything on the left exists on a leader only. Apply and views exist on every member. The rows are those of
//! a [`Replica`], which can be exchanged for a newer one while the graph is in use.

use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering;
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

use arc_swap::{ArcSwap, ArcSwapOption};
use parking_lot::Mutex;
use retrograph_ledger::{Hash, TreeReader};

use crate::ElementSet;
use crate::clock::{Clock, MachineClock};
use crate::error::{ApplyError, GraphError};
use crate::ids::{ElementId, SystemTime, Version};
use crate::log::apply::{ApplyObserver, Verdict};
use crate::log::commit::{CommitHeader, JobStep};
use crate::log::commit_scan::{CommitScan, record_of};
use crate::log::effect::Effect;
use crate::log::leadership::Leader;
use crate::log::marks::NotClosed;
use crate::log::replica::Replica;
use crate::log::replicate::Loopback;
use crate::log::touch_index;
use crate::page_cache::{PageCacheOptions, PageCacheStatistics};
use crate::personal::SubjectKeys;
use crate::proof::verify::Verified;
use crate::read::{GraphRead, RawRead};
use crate::schema::index_build::BuildWaker;
use crate::store::cold::{AllTiles, ColdReader};
use crate::store::kv::{Family, MemoryStore, OrderedStore};
use crate::store::rows::closed::version_in;
use crate::store::rows::meta::{Identity, job_step_prefix, read_job_step};
use crate::store::rows::prefix_end;
use crate::transaction::retry_queue::Line;
use crate::transaction::staging::{Progress, Staging};
use crate::transaction::{Isolation, Transaction};
use crate::valid_time::timeline::Period;

/// How a graph is opened.
#[derive(Clone)]
pub struct GraphOptions {
    /// Where the leader gets the time from.
    pub clock: Arc<dyn Clock>,
    /// The identity of a graph that does not exist yet; ignored otherwise.
    pub genesis: Genesis,
    /// How cached pages are kept.
    pub page_cache: PageCacheOptions,
    /// Told when there is an index to be built; it must not wait, and have [`Graph::build_step`]
    /// called from elsewhere. Without it, the commit that creates an index also builds it.
    pub index_builder: Option<BuildWaker>,
    /// Asked for instants that are not final yet, where another member leads; without it they cannot be read there.
    pub closer: Option<Closer>,
    /// Asked before something is written that other members may not know; without it there are none.
    pub can_apply: Option<CanApply>,
    /// How long a commit whose leadership ends under it waits for the next one, which tells whether it took place.
    pub outcome_patience: Duration,
    /// While this is set, the files of bulk loads are written to the log even if no other member needs them.
    pub is_log_archived: Arc<AtomicBool>,
    /// Reads the cold files. Without it, whatever needs one of them fails.
    pub cold: Option<Arc<dyn ColdReader>>,
    /// Changes of tiers become leaves of the ledger, but move nothing. It is for replaying an archive, whose entries may name
    /// files that no longer exist.
    pub ignores_tier_changes: bool,
    /// Seals and opens personal properties. Without it, whatever needs one of their values fails.
    pub subject_keys: Option<Arc<dyn SubjectKeys>>,
    /// Asked before each commit gets its version.
    pub freeze: Option<Freeze>,
    /// Where transactions go that outgrow their memory. Without it they stay in memory.
    pub staging: Option<Arc<Staging>>,
}

/// Says why the graph takes no commits at present, if it takes none. Receipts are still recorded.
pub type Freeze = Arc<dyn Fn() -> Option<String> + Send + Sync>;

/// By how much another member's clock may be ahead of this one's, in microseconds.
const CLOCK_OFFSET_MAX: i64 = 500_000;

/// Has the member that leads make history final up to an instant, and this member's copy reach that.
pub type Closer = Arc<dyn Fn(SystemTime) -> Result<(), String> + Send + Sync>;

/// Whether all members can apply the entries of a [level](crate::log::entry::LEVEL).
pub type CanApply = Arc<dyn Fn(u32) -> bool + Send + Sync>;

/// What a new graph is made with.
#[derive(Clone)]
pub struct Genesis {
    /// The id of the graph.
    pub graph: [u8; 16],
    /// The key of the salts in effect hashes: secret, random.
    pub salt_key: [u8; 32],
    /// A closed segment of at most this many rows is never sealed. For tests of history; others
    /// leave it as it is.
    pub segment_rows_min: u32,
}

/// The least number of rows of a sealed segment, unless a test wants another.
pub const SEGMENT_ROWS_MIN: u32 = 64;

impl Default for Genesis {
    fn default() -> Self {
        let mut genesis = Self {
            graph: [0; 16],
            salt_key: [0; 32],
            segment_rows_min: SEGMENT_ROWS_MIN,
        };
        rand::fill(&mut genesis.graph);
        rand::fill(&mut genesis.salt_key);
        genesis
    }
}

impl Default for GraphOptions {
    fn default() -> Self {
        Self {
            clock: Arc::new(MachineClock),
            genesis: Genesis::default(),
            page_cache: PageCacheOptions::default(),
            index_builder: None,
            closer: None,
            can_apply: None,
            outcome_patience: Duration::ZERO,
            is_log_archived: Arc::default(),
            cold: None,
            ignores_tier_changes: false,
            subject_keys: None,
            freeze: None,
            staging: None,
        }
    }
}

/// How far the log has been applied.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Applied {
    /// The index of the last entry applied; 0 before any.
    pub index: u64,
    /// The latest version.
    pub version: Version,
    /// The time of the latest commit or mark; before any the least time there is.
    pub time: SystemTime,
}

/// One commit as the feed gives it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CommitRecord {
    /// What is recorded about it.
    pub header: CommitHeader,
    /// The log index of its entry.
    pub index: u64,
    /// The number of its leaf in the ledger.
    pub leaf: u64,
    /// The elements it created, changed or deleted.
    pub touched: ElementSet,
    /// Whether it created or dropped indexes or constraints.
    pub changes_schema: bool,
}

/// A graph on this member.
pub struct Graph {
    pub(crate) options: GraphOptions,
    /// The rows, as they are on this member.
    replica: ArcSwap<Replica>,
    /// Held while an entry is applied, and while the replica is exchanged.
    applying: Mutex<()>,
    /// The last leadership of this member; none before the first.
    pub(crate) leader: ArcSwapOption<Leader>,
    /// Held while this member begins to lead.
    pub(crate) beginning: Mutex<()>,
    /// The incarnation entry with which its next leadership begins.
    pub(crate) wanted: Mutex<Option<crate::log::incarnation::Wanted>>,
    /// Those who lost and run again.
    pub(crate) line: Arc<Line>,
    /// The transactions that are staged.
    pub(crate) staged: Mutex<Vec<Weak<Progress>>>,
    /// Why nothing may be written, if so.
    pub(crate) read_only: OnceLock<String>,
    /// Why it is not to be used any more.
    gone: OnceLock<Arc<str>>,
}

impl Graph {
    /// Opens the graph in a store; an empty store is an empty graph. Entries after
    /// [`applied`](Graph::applied) have to be applied by the caller.
    pub fn open(store: Arc<dyn OrderedStore>, options: GraphOptions) -> Result<Self, GraphError> {
        Ok(Self {
            leader: ArcSwapOption::empty(),
            beginning: Mutex::default(),
            wanted: Mutex::default(),
            line: Arc::default(),
            staged: Mutex::default(),
            replica: ArcSwap::from_pointee(Replica::open(store, &options)?),
            applying: Mutex::default(),
            read_only: OnceLock::new(),
            gone: OnceLock::new(),
            options,
        })
    }

    /// A throw-away graph in memory that leads itself, for tests and scratch work.
    pub fn in_memory() -> Result<Arc<Self>, GraphError> {
        Self::loopback(Arc::new(MemoryStore::new()), GraphOptions::default())
    }

    /// A graph that leads itself with a log in memory: what is not flushed is lost with it.
    pub fn loopback(
        store: Arc<dyn OrderedStore>,
        options: GraphOptions,
    ) -> Result<Arc<Self>, GraphError> {
        let graph = Arc::new(Self::open(store, options)?);
        Loopback::new()
            .attach(&graph)
            .map_err(|error| GraphError::corrupt("log in memory", error))?;
        Ok(graph)
    }

    /// The rows as they are now. Whoever reads more than once holds on to them: they may be exchanged.
    pub(crate) fn replica(&self) -> Arc<Replica> {
        self.replica.load_full()
    }

    /// Takes the rows of another store in place of those there are, such as those of a group image. Views that
    /// are open go on with what they began on; this member has to begin to lead anew.
    ///
    /// # Errors
    /// If they cannot be read, are of another graph, or older than those there are.
    pub fn install(&self, store: Arc<dyn OrderedStore>) -> Result<(), GraphError> {
        let installed = Replica::open(store, &self.options)?;
        let _no_entry = self.applying.lock();
        let before = self.replica();
        let refuse = |why: String| Err(GraphError::NotInstalled { why });
        if let Some(identity) = before.identity()
            && installed.identity().map(|it| it.without_key()) != Some(identity.without_key())
        {
            return refuse("they are of another graph".to_owned());
        }
        let (from, to) = (before.applied().index, installed.applied().index);
        if to < from {
            return refuse(format!("they end at entry {to}, and {from} is applied"));
        }
        self.resign();
        installed.observe_as(&before);
        self.replica.store(Arc::new(installed));
        before.wake_all();
        self.replica().announce_all();
        Ok(())
    }

    /// Applies an entry. Called in log order by the driver of the log; a pure function of the state
    /// and the entry. After an error nothing more is applied and the member must stop.
    ///
    /// # Errors
    /// The entry cannot be read, does not fit the state, or the store failed.
    pub fn apply(&self, index: u64, payload: &[u8]) -> Result<Verdict, ApplyError> {
        let _one_at_a_time = self.applying.lock();
        self.replica.load().apply(index, payload)
    }

    /// Takes the state anew from the rows, where it is as the last entry left it that was applied whole: after a
    /// store could not be written, the entry that failed can then be applied again. Reads go on meanwhile.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn reload(&self) -> Result<(), GraphError> {
        self.replica().reload()
    }

    /// What the clock shows that gives commits their times.
    #[must_use]
    pub fn now(&self) -> SystemTime {
        self.options.clock.now()
    }

    /// How far the log has been applied.
    #[must_use]
    pub fn applied(&self) -> Applied {
        self.replica.load().applied()
    }

    /// Who the graph is; `None` before its first entry.
    #[must_use]
    pub fn identity(&self) -> Option<Arc<Identity>> {
        self.replica.load().identity()
    }

    /// The latest version.
    #[must_use]
    pub fn latest(&self) -> Version {
        self.replica.load().latest()
    }

    /// Says that the graph is not to be used any more, and why: no view of it is opened from now on.
    pub fn retire(&self, reason: impl Into<Arc<str>>) {
        // The first reason counts.
        if self.gone.set(reason.into()).is_ok() {
            for observer in self.replica().observers.load().iter() {
                observer.retired();
            }
        }
    }

    /// Whether the graph may be used.
    ///
    /// # Errors
    /// It was retired.
    pub fn check_in_use(&self) -> Result<(), GraphError> {
        match self.gone.get() {
            None => Ok(()),
            Some(reason) => Err(GraphError::Gone(Arc::clone(reason))),
        }
    }

    /// The owner's view of the latest version.
    #[must_use]
    pub fn read_latest(self: &Arc<Self>) -> GraphRead {
        GraphRead::new(self.raw_latest())
    }

    pub(crate) fn raw_latest(self: &Arc<Self>) -> RawRead {
        let replica = self.replica();
        let latest = replica.latest();
        RawRead::new(Arc::clone(self), replica, latest, None)
    }

    /// The owner's view of a version.
    pub fn read_at(self: &Arc<Self>, version: Version) -> Result<GraphRead, GraphError> {
        self.raw_at(version).map(GraphRead::new)
    }

    pub(crate) fn raw_at(self: &Arc<Self>, version: Version) -> Result<RawRead, GraphError> {
        self.check_in_use()?;
        let replica = self.replica();
        replica.check_at_hand(version)?;
        RawRead::new(Arc::clone(self), replica, version, None).dated()
    }

    /// The last version at or before an instant. The answer is final: on a leader, no commit will
    /// get a time at or below an instant that was asked for.
    pub fn resolve(&self, time: SystemTime) -> Result<Version, GraphError> {
        let closed_to = self.applied().time;
        if time > closed_to {
            let latest = self.options.clock.now().0.saturating_add(CLOCK_OFFSET_MAX);
            // In a cluster, another leader can close an instant that has passed.
            let not_leading = || match self.options.closer.is_some() && time.0 <= latest {
                true => GraphError::NotCaughtUp {
                    reason: "the leader of the graph is changing".into(),
                },
                false => GraphError::FutureInstant {
                    time,
                    closed: closed_to,
                },
            };
            if let Some(close) = &self.options.closer
                && !self.is_leading()
                && time.0 <= latest
            {
                close(time).map_err(|reason| GraphError::NotCaughtUp { reason })?;
                return self.replica().version_at(time);
            }
            let leader = self.leader.load_full().ok_or_else(not_leading)?;
            leader.close(self, time).map_err(|error| match error {
                NotClosed::NotLeading => not_leading(),
                NotClosed::Ahead(closed) => GraphError::FutureInstant { time, closed },
                NotClosed::Failed(error) => GraphError::NotClosed {
                    time,
                    reason: error.to_string(),
                },
            })?;
        }
        self.replica().version_at(time)
    }

    /// Whether all members can apply the entries of a [level](crate::log::entry::LEVEL).
    #[must_use]
    pub fn can_apply(&self, level: u32) -> bool {
        let can_apply = self.options.can_apply.as_ref();
        can_apply.is_none_or(|can_apply| can_apply(level))
    }

    /// The oldest instant that can be read: that of the horizon if there is one, else when the graph was made, or its
    /// first commit if that has an asserted time before.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn oldest_time(&self) -> Result<SystemTime, GraphError> {
        self.replica().oldest_time()
    }

    /// The time of a version. That of version 0 is when the graph was made.
    ///
    /// # Errors
    /// There is no such version, or the store cannot be read.
    pub fn version_time(&self, version: Version) -> Result<SystemTime, GraphError> {
        self.replica().version_time(version)
    }

    /// Whether the time of a version is of this database's clock, and was not asserted by an import.
    ///
    /// # Errors
    /// There is no such version, or the store cannot be read.
    pub fn is_time_observed(&self, version: Version) -> Result<bool, GraphError> {
        let observed_from = &self.replica().observed_from;
        if version.0 >= observed_from.load(Ordering::Relaxed) {
            return Ok(true);
        }
        let is_asserted = self.commit_header(version)?.map(|header| header.asserted);
        if is_asserted == Some(false) {
            observed_from.fetch_min(version.0, Ordering::Relaxed);
        }
        Ok(is_asserted != Some(true))
    }

    /// The header of a commit; `None` for version 0.
    ///
    /// # Errors
    /// There is no such version, or the store cannot be read.
    pub fn commit_header(&self, version: Version) -> Result<Option<CommitHeader>, GraphError> {
        self.replica().commit_header(version)
    }

    /// The number of the leaf of a commit in the ledger, and the data that the leaf hashes: the bytes of its
    /// [header](CommitHeader::encode). `None` for version 0.
    ///
    /// # Errors
    /// There is no such version, or the store cannot be read.
    pub fn commit_leaf(&self, version: Version) -> Result<Option<(u64, Vec<u8>)>, GraphError> {
        self.replica().commit_leaf(version)
    }

    /// One commit with what it touched; `None` for version 0.
    ///
    /// # Errors
    /// There is no such version, or the store cannot be read.
    pub fn commit_record(&self, version: Version) -> Result<Option<CommitRecord>, GraphError> {
        self.replica().commit_record(version)
    }

    /// The commits up to `last` that touched an element, in their order. Retention does not remove these records.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn commits_touching(
        &self,
        element: ElementId,
        last: Version,
    ) -> Result<impl Iterator<Item = Result<CommitHeader, GraphError>> + use<>, GraphError> {
        touch_index::commits_touching(self.replica(), element, last)
    }

    /// Checks that a query could read what is written for a period.
    ///
    /// # Errors
    /// The period ends before the horizon, or the store cannot be read.
    pub fn check_period(&self, period: Period) -> Result<(), GraphError> {
        let Some(end) = period.to.filter(|_| self.horizon() > Version(0)) else {
            return Ok(());
        };
        match self.oldest_time()? {
            oldest if end <= oldest => Err(GraphError::EndsBeforeHorizon { period, oldest }),
            _ => Ok(()),
        }
    }

    /// The commits from a version on, up to the latest at this moment.
    pub fn commits(
        &self,
        from: Version,
    ) -> impl Iterator<Item = Result<CommitRecord, GraphError>> + use<> {
        let replica = self.replica();
        let versions = from..replica.latest().next();
        CommitScan::new(replica, versions, false, record_of)
    }

    /// The commits that are steps of jobs, in their order.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn job_steps(&self) -> Result<Vec<(Version, JobStep)>, GraphError> {
        let mut steps = Vec::new();
        self.visit_job_steps(|version, step| steps.push((version, step)))?;
        Ok(steps)
    }

    /// Hands them over one by one.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn visit_job_steps(
        &self,
        mut visit: impl FnMut(Version, JobStep),
    ) -> Result<(), GraphError> {
        let replica = self.replica();
        // A commit writes its rows before its version is published.
        let (latest, prefix) = (replica.latest(), job_step_prefix());
        let end = prefix_end(&prefix);
        let mut rows = replica.store.scan(Family::Meta, &prefix, &end, false)?;
        while rows.valid() {
            let version = version_in(rows.key(), 1).unwrap_or_default();
            if version > latest {
                break;
            }
            visit(version, read_job_step(rows.value())?);
            rows.next();
        }
        Ok(rows.status()?)
    }

    /// The effects of a commit, rebuilt from the rows; empty for version 0.
    ///
    /// # Errors
    /// There is no such version, or rows of it are missing.
    pub fn effects(&self, version: Version) -> Result<Vec<Effect>, GraphError> {
        let mut effects = Vec::new();
        self.replica().each_effect_run(version, |run| {
            effects.extend_from_slice(run);
            Ok(())
        })?;
        Ok(effects)
    }

    /// Checks a commit: rebuilds its effects from the rows and compares their root with the header,
    /// and the hash of the header with its leaf in the ledger.
    ///
    /// # Errors
    /// They differ, or the store cannot be read.
    pub fn verify_version(&self, version: Version) -> Result<(), GraphError> {
        let replica = self.replica();
        replica.between_removals(|| replica.verify_version(version))
    }

    /// Checks every row's checksum, every commit, and that the ledger's root follows from its
    /// leaves. Returns the number of commits.
    ///
    /// # Errors
    /// Something does not hold, or the store cannot be read.
    pub fn verify(&self) -> Result<u64, GraphError> {
        Ok(self.check_rows()?.commits)
    }

    /// Does what [`Self::verify`] does, and says how much there is of everything.
    pub fn check_rows(&self) -> Result<Verified, GraphError> {
        (1..=self.latest().0).try_for_each(|version| self.verify_commit(Version(version)))?;
        self.verify_all_but_commits(&|| Ok(()))
    }

    /// Checks a commit as far as it is kept: behind the horizon what it changed is gone, and its header is checked alone.
    ///
    /// # Errors
    /// As [`Self::verify_version`].
    pub fn verify_commit(&self, version: Version) -> Result<(), GraphError> {
        let replica = self.replica();
        replica.between_removals(|| replica.verify_commit(version))
    }

    /// Checks every row's checksum, every statement and other entry, that the ledger's root follows from its leaves, and that
    /// current rows of adjacency, labels and rules are those of the elements. The graph may be written meanwhile.
    ///
    /// # Errors
    /// Something does not hold, the store cannot be read, or `go_on` fails, which is asked often.
    pub fn verify_all_but_commits<E: From<GraphError>>(
        &self,
        go_on: &dyn Fn() -> Result<(), E>,
    ) -> Result<Verified, E> {
        let replica = self.replica();
        replica.between_removals(|| replica.verify_all_but_commits(go_on))
    }

    /// Begins a transaction on the view of the latest version.
    #[must_use]
    pub fn begin(self: &Arc<Self>, isolation: Isolation) -> Transaction {
        Transaction::begin(Arc::clone(self), isolation)
    }

    /// Makes everything applied so far durable.
    pub fn flush(&self) -> Result<(), GraphError> {
        Ok(self.replica().store.flush()?)
    }

    /// Changes whenever a label, type, property key, index or constraint comes or goes.
    #[must_use]
    pub fn schema_epoch(&self) -> u64 {
        self.replica.load().catalog.load().epoch
    }

    /// Has every later commit announced to an observer.
    pub fn observe(&self, observer: Arc<dyn ApplyObserver>) {
        let _between_entries = self.applying.lock();
        self.replica.load().observe(observer);
    }

    /// The size and the root of the ledger over all entries applied.
    #[must_use]
    pub fn ledger_root(&self) -> (u64, Hash) {
        self.replica.load().machine.lock().ledger_root()
    }

    /// How far the log has been applied, with the size and the root of the ledger at that very entry.
    #[must_use]
    pub fn position(&self) -> (Applied, u64, Hash) {
        let replica = self.replica();
        let machine = replica.machine.lock();
        let (leaves, root) = machine.ledger_root();
        (machine.applied(), leaves, root)
    }

    /// Copies the rows into a directory, as they are between two entries, and opens the copy. Only bulk loads and staged commits wait for it.
    ///
    /// # Errors
    /// The copy cannot be written.
    pub fn checkpoint(&self, directory: &std::path::Path) -> Result<Self, GraphError> {
        let replica = self.replica();
        let copy = {
            let _no_bulk_batch = replica.ingesting.lock();
            replica.store.checkpoint(directory)?
        };
        Self::open(
            copy,
            GraphOptions {
                cold: self.options.cold.clone(),
                subject_keys: self.options.subject_keys.clone(),
                ..GraphOptions::default()
            },
        )
    }

    /// A reader of the ledger, for proofs.
    #[must_use]
    pub fn ledger(
        &self,
    ) -> TreeReader<impl retrograph_ledger::TileStore<Error = crate::store::kv::StoreError> + use<>>
    {
        TreeReader::new(AllTiles(self.replica.load_full()))
    }

    /// Builds the cached pages of everything that have not been built or have changed, as far as their memory
    /// reaches, and waits until they stand: reads are then fast from the first one on.
    ///
    /// Without this they are built in the background once reads repeat.
    pub fn warm(&self) -> Result<(), GraphError> {
        let replica = self.replica();
        replica.page_cache.warm(replica.everything())
    }

    /// Builds the cached pages that reads have asked for, in the calling thread.
    pub fn build_images(&self) -> Result<(), GraphError> {
        self.replica().page_cache.build_requested()
    }

    /// Forgets all cached pages.
    pub fn clear_images(&self) {
        self.replica().page_cache.clear();
    }

    /// How many there are of something at the latest version, as [estimates](GraphRead::estimates) would say now.
    #[must_use]
    pub fn estimate(&self, counted: crate::Counted) -> u64 {
        self.replica.load().count_now(counted.statistic())
    }

    /// What there is of cached pages.
    #[must_use]
    pub fn image_statistics(&self) -> PageCacheStatistics {
        self.replica().page_cache.statistics()
    }

    /// The store beneath, for maintenance.
    #[must_use]
    pub fn store(&self) -> Arc<dyn OrderedStore> {
        Arc::clone(&self.replica.load().store)
    }
}
