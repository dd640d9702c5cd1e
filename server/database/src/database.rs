//! The database: the open groups of a data directory, and the engine that runs queries on them.

mod error;
mod failure;

use std::collections::{HashMap, HashSet};
use std::path::Path;
use std::sync::atomic::AtomicU64;
use std::sync::{Arc, OnceLock, Weak};

use parking_lot::Mutex;
use retrograph_engine::host_info::Unreadable;
use retrograph_engine::{
    DatabaseDescription, Engine, EngineSettings, HostInfo, Setting, SpillSpace,
};
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_graph::graph::Freeze;
use retrograph_graph::incarnation::{Kept, Wanted};
use retrograph_graph::kv::RocksOptions;
use retrograph_graph::{Graph, GraphOptions, GraphRead, PageCacheOptions, Staging};
use retrograph_raft::{DriverOptions, GroupId, LogOptions, LogStore, MemberId};
use retrograph_runtime::{Task, Tasks};

pub(crate) use self::error::listed;
pub use self::error::{DatabaseError, GroupError};
pub(crate) use self::failure::failed_repetition;
pub use self::failure::{Passing, failed, failed_saying};
use crate::backup::log_hold::{Archiving, LogHold};
use crate::backup::marker::BackupNote;
use crate::backup::repositories::Repositories;
use crate::backup::restoration::AfterRestore;
use crate::caches::{Caches, SharedCaches};
use crate::cluster::auth_freshness::Clearance;
use crate::cluster::clock::MemberClock;
use crate::cluster::fork_copies::{Others, forget_unused_log};
use crate::cluster::format_levels::Levels;
use crate::cluster::leads::Leads;
use crate::cluster::member::{Member, MemberIdentity};
use crate::cluster::moving::Leaving;
use crate::cluster::{OUTCOME_TIME, SharedCloser, uncommitted};
use crate::cold::ColdAccess;
use crate::copies::{Fates, Policies};
use crate::data_dir::{DataDir, DataDirError};
use crate::group::Group;
use crate::group_location::Place;
use crate::index_builder::{self, Notifier};
use crate::jobs::{self, Jobs};
use crate::keyring::MemberKeyring;
use crate::maintenance::{self, Groups};
use crate::objections::Objections;
use crate::procedures;
use crate::receipts::{self, Receipts};
use crate::registry::{
    self, GraphInfo, GraphList, Holders, Latest, OwnSince, RegistryError, SYSTEM_GROUP,
};
use crate::replication::Replication;
use crate::residency::{self, Regional};
use crate::retention::{self, CountElsewhere};

/// The name of the graph that describes the others.
pub(crate) const SYSTEM: &str = "system";

/// The longest name of a graph, in bytes.
pub(crate) const NAME_BYTES_MAX: usize = 63;

/// The member of a database that belongs to no cluster.
const ALONE: MemberId = MemberId(1);

/// The disk space that queries may spill to, until a setting changes it.
const SPILL_BYTES_MAX: u64 = 64 << 30;

/// How a database is opened.
#[derive(Clone, Debug, Default)]
pub struct OpenOptions {
    /// Makes the data directory if there is none.
    pub create: bool,
    /// How much memory is for what is kept at hand.
    pub caches: Caches,
}

impl OpenOptions {
    /// Makes the data directory if there is none; else the defaults.
    #[must_use]
    pub fn creating() -> Self {
        Self {
            create: true,
            ..Self::default()
        }
    }
}

/// An open database. Queries run on it from any number of threads.
pub struct Database {
    // The order is that of dropping: no flush or step of a build may run on a closed group, no group
    // outlive the log.
    pub(crate) receipts: Receipts,
    pub(crate) placement: OnceLock<Task>,
    /// None where the directory can only be read.
    pub(crate) keeper: Option<Task>,
    _index_builder: Task,
    _maintenance: Task,
    pub(crate) tasks: Tasks,
    pub(crate) jobs: Jobs,
    pub(crate) objections: Objections,
    pub(crate) fates: Fates,
    pub(crate) after_restore: AfterRestore,
    pub(crate) engine: Engine,
    pub(crate) groups: Groups,
    pub(crate) system: Arc<Group>,
    pub(crate) default_graph: DefaultGraph,
    /// Held while a graph is made, opened, renamed or dropped. One that is open is found without it.
    pub(crate) opening: Mutex<()>,
    /// Held by the one request of other members that waits for that lock on a thread. With a thread for each group, none
    /// would be left to apply entries.
    pub(crate) opening_for_others: Arc<tokio::sync::Mutex<()>>,
    /// The groups of forks that are being made, which are not on the list yet.
    pub(crate) unfinished: Mutex<HashSet<GroupId>>,
    /// How often a name came to stand for something else.
    pub(crate) names: AtomicU64,
    /// Wakes the builder of indexes.
    notifier: Notifier,
    caches: SharedCaches,
    log: Arc<LogStore>,
    /// As which member of a cluster it is open, if it belongs to one.
    pub(crate) member: Option<Member>,
    clock: Arc<MemberClock>,
    pub(crate) closer: SharedCloser,
    pub(crate) levels: Levels,
    pub(crate) count_elsewhere: OnceLock<CountElsewhere>,
    /// What is left out of the logs of a stopped member that is being read.
    pub(crate) uncommitted: uncommitted::Dropped,
    pub(crate) clearance: Clearance,
    /// The incarnation entries with which groups begin when they are opened.
    pub(crate) due: Mutex<HashMap<GroupId, Wanted>>,
    pub(crate) own_since: Latest<HashMap<GroupId, OwnSince>>,
    pub(crate) others: Others,
    pub(crate) leaving: Leaving,
    pub(crate) leads: Leads,
    pub(crate) regional: Regional,
    pub(crate) archiving: Archiving,
    pub(crate) cold: Arc<ColdAccess>,
    pub(crate) keyring: Arc<MemberKeyring>,
    staging: Arc<Staging>,
    pub(crate) repositories: OnceLock<Weak<dyn Repositories>>,
    list: Arc<Latest<GraphList>>,
    pub(crate) holders: Latest<Holders>,
    pub(crate) directory: DataDir,
}

/// The graph of clients that name none, if one is chosen.
pub(crate) type DefaultGraph = Arc<Mutex<Option<Arc<str>>>>;

/// What statements learn about the database.
struct Host {
    system: Arc<Graph>,
    list: Arc<Latest<GraphList>>,
    default_graph: DefaultGraph,
    /// The names of the users by their ids.
    users: Latest<HashMap<Arc<str>, Arc<str>>>,
}

impl HostInfo for Host {
    fn policy_testing(
        &self,
        graph: &str,
        names: &[Arc<str>],
        key: &str,
    ) -> Result<Option<Arc<str>>, Unreadable> {
        let Some(group) = self
            .list
            .get(&self.system)?
            .find(graph)
            .map(|info| info.group)
        else {
            return Ok(None);
        };
        let policies = Policies::read(&self.system.read_latest())?;
        let testing = policies.of(group).find(|policy| policy.tests(names, key));
        Ok(testing.map(|policy| Arc::clone(&policy.name)))
    }

    fn databases(&self) -> Result<Vec<DatabaseDescription>, Unreadable> {
        let list = self.list.get(&self.system)?;
        // Where none is chosen, the only one there is serves clients that name none, or the one with the name that
        // the tools of Neo4j use.
        let chosen = self.default_graph.lock().clone();
        let default = match (chosen, &Vec::from_iter(list.in_service())[..]) {
            (Some(name), _) => list.find(&name),
            (None, [only]) => Some(*only),
            (None, _) => list.find("neo4j"),
        };
        let is_writer = self.system.is_leading();
        let system = DatabaseDescription {
            name: SYSTEM.into(),
            aliases: Vec::new(),
            is_system: true,
            is_default: false,
            is_writer,
            address: None,
            created: self.system.identity().map(|identity| identity.created),
        };
        let mut databases = Vec::from_iter(list.all().iter().map(|graph| DatabaseDescription {
            name: Arc::clone(&graph.name),
            aliases: list.aliases_of(graph),
            is_system: false,
            is_default: default == Some(graph),
            created: Some(graph.created),
            ..system.clone()
        }));
        databases.push(system);
        databases.sort_by(|left, right| left.name.cmp(&right.name));
        Ok(databases)
    }

    fn settings(&self) -> Vec<Setting> {
        Vec::new()
    }

    fn user_name(&self, actor: &str) -> Result<Option<Arc<str>>, Unreadable> {
        Ok(self.users.get(&self.system)?.get(actor).cloned())
    }
}

impl Database {
    /// Opens a data directory, and in it everything that was ever acknowledged.
    ///
    /// # Errors
    /// If another process has it open, it is none, it was written by a newer program, or what it
    /// holds is damaged; the error names the file.
    ///
    /// One that cannot be written, but read, is opened for reading; see [`Self::is_read_only`].
    /// A backup becomes a database of its own, whose graphs are new incarnations.
    pub fn open(path: &Path, options: OpenOptions) -> Result<Arc<Self>, DatabaseError> {
        refuse_member(path)?;
        let directory = DataDir::open(path, options.create)?;
        match BackupNote::read(path)?.filter(|_| !directory.is_read_only()) {
            Some(note) => note.take_over(directory, &options),
            None => Self::open_directory(directory, &options, None, Turning::default()),
        }
    }

    /// Whether there is a data directory at a path.
    #[must_use]
    pub fn exists(path: &Path) -> bool {
        DataDir::exists(path)
    }

    /// Opens a data directory without changing a byte of it. Several processes may do so at once. That of a stopped member is
    /// read [as far as it is known to be committed](Self::uncommitted_entries).
    ///
    /// # Errors
    /// As [`Self::open`].
    pub fn open_to_read(path: &Path) -> Result<Arc<Self>, DatabaseError> {
        let directory = match DataDir::exists(path) {
            true => DataDir::open_to_read(path)?,
            // This says what the path is instead.
            false => DataDir::open(path, false)?,
        };
        Self::open_directory(directory, &OpenOptions::default(), None, Turning::Held)
    }

    pub(crate) fn open_directory(
        directory: DataDir,
        options: &OpenOptions,
        member: Option<Member>,
        turning: Turning,
    ) -> Result<Arc<Self>, DatabaseError> {
        let (mut due, is_held) = match turning {
            Turning::Due(due) => (due, directory.is_read_only()),
            Turning::Held => (HashMap::new(), true),
        };
        let levels = Levels::read(directory.path(), member.is_some(), is_held)?;
        let log = LogStore::open(directory.log(), LogOptions::default()).map_err(|source| {
            DatabaseError::Log {
                directory: directory.path().display().to_string(),
                source,
            }
        })?;
        let stopped = MemberIdentity::read(directory.path())?.filter(|_| directory.is_read_only());
        let uncommitted =
            stopped.map(|it| uncommitted::drop_all(&directory, &log, it.id, |_| Ok(true)));
        let (uncommitted, log) = (uncommitted.transpose()?.unwrap_or_default(), Arc::new(log));
        let caches = SharedCaches::new(&options.caches);
        let notifier = Notifier::default();
        let closer = SharedCloser::default();
        let clock = Arc::new(MemberClock::default());
        let (archiving, cold) = (Archiving::default(), Arc::default());
        let keyring = Arc::new(MemberKeyring::new(
            directory.path(),
            directory.is_read_only(),
        ));
        // A read-only directory has no room for temporary files.
        let spill_directory = match directory.is_read_only() {
            true => std::env::temp_dir(),
            false => directory.path().to_owned(),
        };
        let spill = SpillSpace::new(spill_directory, SPILL_BYTES_MAX);
        let staging = Staging::new(Arc::clone(&spill));
        let opening = Opening {
            directory: &directory,
            log: &log,
            caches: &caches,
            notifier: &notifier,
            member: member.as_ref(),
            clock: &clock,
            closer: &closer,
            levels: &levels,
            archiving: &archiving,
            cold: &cold,
            keyring: &keyring,
            staging: &staging,
            freeze: None,
            is_loading: false,
            incarnation_entry: due.remove(&SYSTEM_GROUP),
        };
        let engine_clock = opening.commit_clock();
        let system = opening.open(SYSTEM_GROUP, SYSTEM)?;
        keyring.follow(system.graph());
        let groups: Groups = Arc::default();
        groups.lock().insert(SYSTEM_GROUP, system.clone());
        let tasks = Tasks::default();
        let maintenance =
            maintenance::start(&tasks, groups.clone()).map_err(DatabaseError::Thread)?;
        let index_builder = index_builder::start(&tasks, groups.clone(), &notifier)
            .map_err(DatabaseError::Thread)?;
        let keeper = match directory.is_read_only() {
            true => None,
            false => Some(
                retention::start(&tasks, Arc::clone(system.graph()), groups.clone())
                    .map_err(DatabaseError::Thread)?,
            ),
        };
        let engine = Engine::new(EngineSettings {
            plan_cache_bytes_max: options.caches.plan_bytes_max,
            clock: engine_clock,
            ..EngineSettings::default()
        });
        engine.spill_to(spill);
        let (default_graph, list) = (
            DefaultGraph::default(),
            Arc::new(Latest::new(GraphList::read)),
        );
        engine.set_host_info(Arc::new(Host {
            system: system.graph().clone(),
            list: Arc::clone(&list),
            default_graph: Arc::clone(&default_graph),
            users: Latest::new(registry::users),
        }));
        let database = Arc::new(Self {
            placement: OnceLock::new(),
            count_elsewhere: OnceLock::new(),
            uncommitted,
            clearance: Clearance::default(),
            due: Mutex::new(due),
            own_since: Latest::new(registry::own_since),
            keeper,
            _index_builder: index_builder,
            _maintenance: maintenance,
            tasks,
            jobs: Jobs::default(),
            objections: Objections::default(),
            fates: Fates::default(),
            after_restore: AfterRestore::default(),
            engine,
            groups,
            system,
            default_graph,
            opening: Mutex::new(()),
            opening_for_others: Arc::default(),
            unfinished: Mutex::default(),
            names: AtomicU64::new(0),
            notifier,
            caches,
            log,
            member,
            clock,
            closer,
            levels,
            others: Others::default(),
            leaving: Leaving::default(),
            leads: Leads::default(),
            regional: Regional::default(),
            archiving,
            cold,
            keyring,
            staging,
            repositories: OnceLock::new(),
            list,
            holders: Latest::new(Holders::read),
            receipts: Receipts::default(),
            directory,
        });
        procedures::register(&database);
        receipts::register(&database);
        database.notice_interruptions();
        jobs::register(&database);
        residency::register(&database);
        // In a cluster that was done before, and the thread for the places of graphs removes what was dropped.
        if !database.is_read_only() && database.member.is_none() {
            registry::complete(&database.engine, database.system.graph())?;
            database.link_copies()?;
            database.clean_all()?;
            for parent in registry::sharing_parents(&database.engine, database.system.graph())? {
                database.due.lock().entry(parent).or_insert(Wanted::KEY);
            }
        }
        Ok(database)
    }

    /// Whether the data directory can only be read, so that nothing can be changed.
    #[must_use]
    pub fn is_read_only(&self) -> bool {
        self.directory.is_read_only()
    }

    /// Whether a data directory could be opened, or made if there is none: its place, format and lock.
    /// Does not look at what it holds, and leaves nothing behind.
    ///
    /// # Errors
    /// As [`Self::open`].
    pub fn check(path: &Path) -> Result<(), DatabaseError> {
        Ok(DataDir::check(path)?)
    }

    /// Where the transactions of all graphs are staged.
    #[must_use]
    pub fn staging(&self) -> &Staging {
        &self.staging
    }

    /// The id of this member. A database that belongs to no cluster has the id that it keeps after founding one.
    #[must_use]
    pub fn member_id(&self) -> MemberId {
        self.member.as_ref().map_or(ALONE, |member| member.id)
    }

    /// The data directory.
    #[must_use]
    pub fn path(&self) -> &Path {
        self.directory.path()
    }

    /// The graph that was chosen for clients that name none, by the name it has now.
    #[must_use]
    pub fn default_graph(&self) -> Option<Arc<str>> {
        self.default_graph.lock().clone()
    }

    /// Chooses the graph of clients that name none, for statements that ask; none leaves them the only one
    /// there is.
    pub fn set_default_graph(&self, name: Option<&str>) {
        *self.default_graph.lock() = name.map(Arc::from);
    }

    /// The engine that runs queries on its graphs.
    #[must_use]
    pub fn engine(&self) -> &Engine {
        &self.engine
    }

    /// The graphs there are, by name.
    ///
    /// # Errors
    /// If the system graph cannot be read.
    pub fn graphs(&self) -> Result<Vec<GraphInfo>, DatabaseError> {
        Ok(self.list()?.all().to_vec())
    }

    pub(crate) fn list(&self) -> Result<Arc<GraphList>, RegistryError> {
        self.list.get(self.system.graph())
    }

    /// A graph by its name or an alias; `system` is one too. Opened at the first use.
    ///
    /// # Errors
    /// If there is none of that name, or it cannot be opened.
    pub fn graph(&self, name: &str) -> Result<Arc<Graph>, DatabaseError> {
        if name == SYSTEM {
            return Ok(self.system.graph().clone());
        }
        if let Some(graph) = self.graph_of(GroupId(self.list()?.named(name)?.group)) {
            return Ok(graph);
        }
        let _opening = self.opening.lock();
        self.open_graph(self.list()?.named(name)?)
    }

    /// The same for an import. If the graph is opened for it, the files of earlier imports are not merged beside it.
    ///
    /// # Errors
    /// As [`Self::graph`].
    pub fn graph_to_load(&self, name: &str) -> Result<Arc<Graph>, DatabaseError> {
        if name == SYSTEM {
            return Err(DatabaseError::SystemGraph);
        }
        let _opening = self.opening.lock();
        let graph = self.open_graph_for(self.list()?.named(name)?, true)?;
        graph.expect_load();
        Ok(graph)
    }

    /// The number of the group of an open graph. Unlike its name, it never comes to stand for another graph.
    #[must_use]
    pub fn group_number(&self, graph: &Arc<Graph>) -> Option<u64> {
        let groups = self.groups.lock();
        let found = groups
            .iter()
            .find(|(_, group)| Arc::ptr_eq(group.graph(), graph));
        found.map(|(id, _)| id.0)
    }

    /// The graph that a view reads. The name by which a session found it may stand for another graph by now.
    #[must_use]
    pub fn graph_behind(&self, read: &GraphRead) -> Option<Arc<Graph>> {
        let groups = self.groups.lock();
        groups
            .values()
            .map(|group| group.graph())
            .find(|graph| read.is_of(graph))
            .cloned()
    }

    /// The graph that describes the others.
    #[must_use]
    pub fn system_graph(&self) -> &Arc<Graph> {
        self.system.graph()
    }

    /// Why indexes of a graph are not being built at the moment, if the last step failed.
    #[must_use]
    pub fn index_trouble(&self, graph: &Arc<Graph>) -> Option<String> {
        let groups = self.groups.lock();
        let mut groups = groups.iter();
        let (id, _) = groups.find(|(_, group)| Arc::ptr_eq(group.graph(), graph))?;
        self.notifier.trouble(*id)
    }

    /// What starts the background tasks of this database.
    #[must_use]
    pub const fn tasks(&self) -> &Tasks {
        &self.tasks
    }

    /// Makes the state of every open graph durable and shortens the logs, so that the next opening
    /// has nothing to replay. What was acknowledged is durable without it.
    ///
    /// # Errors
    /// If a store cannot be written.
    pub fn flush(&self) -> Result<(), DatabaseError> {
        if self.is_read_only() {
            return Ok(());
        }
        self.finish_stating();
        let groups: Vec<_> = self
            .groups
            .lock()
            .iter()
            .map(|(&id, group)| (id, group.clone()))
            .collect();
        for (id, group) in groups {
            group.flush().map_err(|source| DatabaseError::Flush {
                group: id.0,
                source,
            })?;
        }
        Ok(())
    }

    /// The clock that gives commits their times, if it is open as the member of a cluster.
    #[must_use]
    pub fn member_clock(&self) -> Option<&MemberClock> {
        self.member.as_ref().map(|_| &*self.clock)
    }

    pub(crate) fn log(&self) -> &LogStore {
        &self.log
    }

    pub(crate) fn resources_usage(&self) -> (usize, usize) {
        self.caches.rows.usage()
    }

    /// The open groups with the names of their graphs.
    pub(crate) fn open_groups(&self) -> Vec<(Arc<str>, Arc<Group>)> {
        let groups: Vec<_> = self
            .groups
            .lock()
            .iter()
            .map(|(&id, group)| (id, Arc::clone(group)))
            .collect();
        // A graph that cannot be named any more is none that is told of.
        let known = self.list().unwrap_or_default();
        let name = |id: GroupId| match id {
            SYSTEM_GROUP => Some(SYSTEM.into()),
            id => known.of_group(id).map(|graph| Arc::clone(&graph.name)),
        };
        let named = groups
            .into_iter()
            .filter_map(|(id, group)| Some((name(id)?, group)));
        named.collect()
    }

    /// Tells the graph of a group whether `system` has frozen it.
    fn freeze_of(&self, id: GroupId) -> Freeze {
        let (system, list) = (Arc::downgrade(self.system.graph()), Arc::clone(&self.list));
        Arc::new(move || match list.get(&system.upgrade()?) {
            Ok(list) => list.freeze_of(id).map(str::to_owned),
            Err(error) => Some(error.to_string()),
        })
    }

    pub(crate) fn open_graph(&self, info: &GraphInfo) -> Result<Arc<Graph>, DatabaseError> {
        self.open_graph_for(info, false)
    }

    fn open_graph_for(
        &self,
        info: &GraphInfo,
        is_loading: bool,
    ) -> Result<Arc<Graph>, DatabaseError> {
        let id = GroupId(info.group);
        if let Some(group) = self.groups.lock().get(&id) {
            return Ok(group.graph().clone());
        }
        self.check_place(info)?;
        let opening = Opening {
            directory: &self.directory,
            log: &self.log,
            caches: &self.caches,
            notifier: &self.notifier,
            member: self.member.as_ref(),
            clock: &self.clock,
            closer: &self.closer,
            levels: &self.levels,
            archiving: &self.archiving,
            cold: &self.cold,
            keyring: &self.keyring,
            staging: &self.staging,
            freeze: Some(self.freeze_of(id)),
            is_loading,
            incarnation_entry: self.due.lock().get(&id).copied(),
        };
        let group = opening.open(id, &info.name)?;
        self.due.lock().remove(&id);
        self.groups.lock().insert(id, group.clone());
        if !self.is_read_only() {
            // Indexes are built on from where the process that created them left off.
            self.notifier.ring();
        }
        Ok(group.graph().clone())
    }
}

fn refuse_member(path: &Path) -> Result<(), DatabaseError> {
    match MemberIdentity::read(path)? {
        Some(_) => Err(DataDirError::OfMember {
            path: path.to_owned(),
        }
        .into()),
        None => Ok(()),
    }
}

/// Which graphs begin with an [incarnation entry](retrograph_graph::incarnation) when a data directory is opened.
pub(crate) enum Turning {
    /// These, and those that share their salt keys.
    Due(HashMap<GroupId, Wanted>),
    /// None.
    Held,
}

impl Default for Turning {
    fn default() -> Self {
        Self::Due(HashMap::new())
    }
}

/// With what groups are opened.
struct Opening<'a> {
    directory: &'a DataDir,
    log: &'a Arc<LogStore>,
    caches: &'a SharedCaches,
    notifier: &'a Notifier,
    member: Option<&'a Member>,
    clock: &'a Arc<MemberClock>,
    closer: &'a SharedCloser,
    levels: &'a Levels,
    archiving: &'a Archiving,
    cold: &'a Arc<ColdAccess>,
    keyring: &'a Arc<MemberKeyring>,
    staging: &'a Arc<Staging>,
    freeze: Option<Freeze>,
    is_loading: bool,
    incarnation_entry: Option<Wanted>,
}

impl Opening<'_> {
    /// The clock that stamps commits. Statements read it too, so that `datetime()` agrees with the history.
    fn commit_clock(&self) -> Arc<dyn Clock> {
        match self.member {
            Some(_) => Arc::<MemberClock>::clone(self.clock),
            // There are no others that could say which time is right.
            None => Arc::new(MachineClock),
        }
    }

    fn open(&self, id: GroupId, name: &str) -> Result<Arc<Group>, DatabaseError> {
        let unusable = |source| DatabaseError::Graph {
            graph: name.into(),
            source,
        };
        let options = RocksOptions {
            resources: self.caches.rows.clone(),
            is_loading: self.is_loading,
            ..RocksOptions::default()
        };
        let place = Place::new(self.directory.groups(), id, options);
        let store = place
            .open(self.directory.is_read_only())
            .map_err(|source| unusable(source.into()))?;
        let stored_format = retrograph_graph::stored_format(&*store).map_err(unusable)?;
        let clock = self.commit_clock();
        let options = GraphOptions {
            clock,
            index_builder: Some(self.notifier.waker()),
            page_cache: PageCacheOptions {
                memory: self.caches.page_cache.clone(),
                ..PageCacheOptions::default()
            },
            closer: self.member.map(|_| self.closer.of(id)),
            can_apply: Some(self.levels.for_graph()),
            outcome_patience: self.member.map(|_| OUTCOME_TIME).unwrap_or_default(),
            is_log_archived: Arc::clone(&self.archiving.is_on),
            cold: Some(Arc::<ColdAccess>::clone(self.cold)),
            // The keyring reads `system`, which therefore cannot need it.
            subject_keys: (id != SYSTEM_GROUP).then(|| Arc::clone(self.keyring) as _),
            freeze: self.freeze.clone(),
            staging: Some(Arc::clone(self.staging)),
            ..GraphOptions::default()
        };
        let graph = Arc::new(Graph::open(store, options).map_err(unusable)?);
        if let Some(mut incarnation_entry) = self.incarnation_entry {
            // What a store has applied was committed.
            if let Kept::Index(index) = &mut incarnation_entry.kept {
                *index = graph.applied().index.max(*index);
            }
            graph.want_incarnation_entry(incarnation_entry);
        }
        if self.member.is_some() && graph.applied().index == 0 {
            forget_unused_log(self.log, id).map_err(|source| DatabaseError::Log {
                directory: self.directory.path().display().to_string(),
                source,
            })?;
        }
        let (log, images) = (Arc::clone(self.log), place.images());
        let group = Group::connect(name, Arc::clone(&graph), place, |machine| {
            match self.member.cloned() {
                Some(member) => Replication::shared(log, id, machine, images, member),
                None => {
                    let options = DriverOptions::default();
                    // The log of a stopped member has its vote for whichever member led the group.
                    let vote = log.read_vote(id).ok().flatten();
                    let voted = vote
                        .and_then(|it| it.voted_for)
                        .filter(|_| self.directory.is_read_only());
                    Replication::alone(log, id, voted.unwrap_or(ALONE), machine, &graph, options)
                }
            }
        });
        let mut group = group.map_err(|source| DatabaseError::Replay {
            graph: name.into(),
            source,
        })?;
        group.stored_format = stored_format;
        group.hold = LogHold::new(self.archiving.clone());
        if self.directory.is_read_only() {
            let path = self.directory.path();
            graph.make_read_only(match Database::is_backup(path) {
                true => format!(
                    "{} is a backup, and can only be read; to use a copy of it, serve the copy",
                    path.display()
                ),
                false => format!("{} can only be read by this process", path.display()),
            });
        }
        Ok(Arc::new(group))
    }
}
