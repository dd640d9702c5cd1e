//! What a transaction is about: which graph, at which moment, under which conditions.
//!
//! The database that a client names is a graph, or a graph at an instant: `harbor`,
//! `harbor@2026-01-10T12:00:00Z`. Protocols read the rest, [`Terms`], from what their clients send.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use retrograph_bolt::Failure;
use retrograph_cluster::{Cluster, Located, REMOVED, Tag, Writer};
use retrograph_cluster::{USUAL, bookmark};
use retrograph_engine::{
    AsOf, CatchUp, Consistency, Listener, Listeners, Origin, QueryError, Right, RunOptions,
};
use retrograph_errors::ErrorCode;
use retrograph_graph::commit::token_of;
use retrograph_graph::ids::{SystemTime, Version};
use retrograph_graph::value::Value;
use retrograph_graph::value::temporal::DateTime;
use retrograph_graph::{CommitError, CommitInfo, Graph, GraphError, Isolation};
use retrograph_raft::GroupId;
use retrograph_server::{DatabaseError, Use};

use crate::admission::AdmissionController;
use crate::failures;
use crate::identity::Identity;
use crate::server::Shared;

/// The graph that describes the others. Its nodes are the server's own.
const SYSTEM: &str = "system";

/// The entry of the metadata with which a client gives up its rights to administer and audit.
const TOOL: &str = "as_tool";

/// What a client says about a transaction.
#[derive(Clone, Debug, Default)]
pub struct Terms {
    /// What it reads, unless the name of the database says so.
    pub as_of: Option<AsOf>,
    /// The instant in the world that it asks about.
    pub valid_at: Option<SystemTime>,
    /// Whether writing is refused.
    pub is_read_only: bool,
    /// How long it may take as a whole.
    pub timeout: Option<Duration>,
    /// What it is certified against.
    pub isolation: Isolation,
    /// The versions it is to see.
    pub bookmarks: Vec<String>,
    /// Where its data comes from; from the client's program unless said.
    pub source: Option<Arc<str>>,
    /// What is done.
    pub activity: Option<Arc<str>>,
    /// What for.
    pub purpose: Option<Arc<str>>,
    /// The name of its commit: one that is repeated with the same name takes place once.
    pub token: Option<Arc<str>>,
    /// By what the member that passed it on finds out whether it was committed.
    pub tag: Option<Tag>,
    /// The user to act as.
    pub impersonated: Option<String>,
    /// What those are told who ask what is running.
    pub metadata: Option<Arc<BTreeMap<Arc<str>, Value>>>,
}

/// Who asks for transactions.
#[derive(Clone)]
pub struct Caller {
    /// The protocol spoken.
    pub protocol: &'static str,
    /// The name of the connection.
    pub connection: Arc<str>,
    /// Where the client is.
    pub peer: Arc<str>,
    /// Whom it acts for.
    pub identity: Identity,
    /// The client's program.
    pub user_agent: Arc<str>,
}

impl Caller {
    /// Whose rights count: those of the client, or of the user that it acts as.
    pub fn acting_as(&self, name: Option<&str>) -> Result<Identity, Failure> {
        match name {
            None => Ok(self.identity.clone()),
            Some(name) => self.identity.impersonate(name),
        }
    }
}

/// A graph at a moment.
#[derive(Clone)]
pub struct Target {
    /// The database as the client named it, or as it was chosen for the client.
    pub name: Arc<str>,
    /// The graph.
    pub graph: Arc<Graph>,
    /// The name of the graph, without a moment.
    graph_name: Arc<str>,
    /// The group of the graph, by which its policies are found.
    group: Option<u64>,
    /// Whether the name was looked up among current aliases.
    is_name_current: bool,
    as_of: Option<AsOf>,
    is_system: bool,
    /// Whether the client has named a graph on standby that it may only audit.
    only_audits: bool,
    cluster: Option<Arc<Cluster>>,
    turns: Arc<AdmissionController>,
}

/// The copy of a graph on this member of a cluster.
struct Copy {
    cluster: Arc<Cluster>,
    graph: Arc<Graph>,
    /// The versions that suffice; what may write is to see the latest.
    bookmarks: Vec<String>,
    is_system: bool,
    /// Whether the caller has rights that can be revoked.
    is_of_user: bool,
    /// The target, while its name may have been looked up among stale aliases.
    doubtful: Mutex<Option<Target>>,
    /// There is one if the caller may write. It keeps the graph from being handed over.
    _writer: Option<Writer>,
    /// What sufficed last.
    consistency: Mutex<Consistency>,
}

impl std::fmt::Debug for Copy {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Copy")
            .field("bookmarks", &self.bookmarks)
            .finish_non_exhaustive()
    }
}

impl Copy {
    /// Makes sure that rights and aliases are current, before the latest version is read.
    fn confirm_rules(&self) -> Result<(), String> {
        let mut doubtful = self.doubtful.lock();
        if let Some(target) = &*doubtful {
            target.confirm_name(&self.cluster)?;
            *doubtful = None;
        }
        match self.is_of_user && !self.is_system {
            true => self.cluster.confirm_rules(Use::Read),
            false => Ok(()),
        }
    }
}

impl CatchUp for Copy {
    /// Waits for what the bookmarks say, or else for all that was acknowledged anywhere. What is about the cluster can
    /// be asked without the others.
    fn catch_up(&self) -> Result<(), QueryError> {
        if !bookmark::is_reached(&self.graph, &self.bookmarks) {
            return self.catch_up_fully();
        }
        *self.consistency.lock() = Consistency::Bookmark;
        Ok(())
    }

    fn catch_up_fully(&self) -> Result<(), QueryError> {
        let consistency = if self.is_system && self.cluster.leading_member().is_none() {
            Consistency::Local
        } else {
            match self
                .cluster
                .catch_up(&self.graph)
                .and_then(|()| self.confirm_rules())
            {
                Ok(()) => Consistency::Linearizable,
                // A member that was restarted remembers a leader, which may be gone.
                Err(_) if self.is_system => Consistency::Local,
                Err(reason) => return Err(GraphError::NotCaughtUp { reason }.into()),
            }
        };
        *self.consistency.lock() = consistency;
        Ok(())
    }

    /// The rights are in `system`, so they are as new as that graph.
    fn is_cleared(&self) -> bool {
        let database = self.cluster.database();
        let is_current = || {
            let latest = self.graph.latest();
            database.are_users_recent() && database.cleared(&self.graph) >= latest
        };
        !database.is_removed() && (!self.is_of_user || self.is_system || is_current())
    }

    fn clear(&self, seen: Version) -> Result<(), QueryError> {
        let cleared = self.cluster.clear(&self.graph, seen);
        Ok(cleared.map_err(|reason| GraphError::NotCaughtUp { reason })?)
    }

    fn confirm_catalog(&self) -> Result<(), QueryError> {
        let database = self.cluster.database();
        let is_current = || database.catch_up(database.system_graph()).is_ok();
        match (!self.is_system || self.graph.is_leading()) && is_current() {
            true => Ok(()),
            false => Err(CommitError::NotLeading.into()),
        }
    }

    fn consistency(&self) -> Consistency {
        *self.consistency.lock()
    }
}

impl Target {
    /// The name of the graph, without a moment.
    pub const fn graph_name(&self) -> &Arc<str> {
        &self.graph_name
    }

    /// Whether it is the graph that describes the others.
    pub const fn is_system(&self) -> bool {
        self.is_system
    }

    /// Whether the name says a moment, so that nothing can be written.
    pub const fn is_past(&self) -> bool {
        self.as_of.is_some()
    }

    /// Has the leader of the cluster lead the graph if a statement needs that. Returns whether the graph has another leader now.
    pub fn recall_for(&self, text: &str) -> bool {
        !self.is_system
            && self
                .cluster
                .as_ref()
                .is_some_and(|cluster| cluster.recall_for(&self.graph, text))
    }

    /// The same for a statement that has reached the graph's leader already.
    ///
    /// # Errors
    /// If the graph has left this member for it, so that the transaction has to be run again.
    pub fn check_leader_for(&self, text: &str, options: &RunOptions) -> Result<(), Failure> {
        let is_led_here = !options.is_read_only && self.graph.is_leading();
        if is_led_here && self.recall_for(text) && !self.graph.is_leading() {
            let message = format!(
                "the statement needs the leader of the cluster, which now leads `{}`; run the transaction again",
                self.graph_name
            );
            return Err(Failure::new(ErrorCode::Unavailable, message));
        }
        Ok(())
    }

    /// Catches up with the aliases, and checks that the name still stands for this graph.
    fn confirm_name(&self, cluster: &Cluster) -> Result<(), String> {
        cluster.confirm_rules(Use::Read)?;
        let named = self
            .name
            .split_once('@')
            .map_or(&*self.name, |(name, _)| name);
        match cluster
            .database()
            .resolve(named)
            .map(|found| found.info.group)
            == self.group
        {
            true => Ok(()),
            false => Err(self.renamed()),
        }
    }

    fn renamed(&self) -> String {
        format!("`{}` has just become the name of another graph", self.name)
    }

    /// Refuses somebody who lacks a right on it, for a method that does not run a statement.
    pub(crate) fn require(&self, right: Right, identity: &Identity) -> Result<(), Failure> {
        if self.only_audits && right != Right::Login {
            identity.may_name(&self.graph_name)?;
        }
        identity.require(right, &self.graph_name)
    }

    /// What a transaction on it is run with.
    pub fn options(&self, terms: Terms, caller: &Caller) -> Result<RunOptions, Failure> {
        let impersonated = terms.impersonated.as_deref();
        let impersonated = impersonated
            .map(|name| caller.identity.impersonate(name))
            .transpose()?;
        let identity = impersonated.as_ref().unwrap_or(&caller.identity);
        let is_tool = terms
            .metadata
            .as_ref()
            .is_some_and(|it| it.get(TOOL) == Some(&Value::Bool(true)));
        let lowered = match is_tool {
            true => identity.as_tool(&self.graph_name, terms.is_read_only)?,
            false => None,
        };
        let identity = lowered.as_ref().unwrap_or(identity);
        identity.may_open(&self.graph_name)?;
        let as_of = terms.as_of.or(self.as_of);
        let may_write = as_of.is_none() && !terms.is_read_only;
        let is_doubtful = !self.is_name_current && !self.is_system;
        if let Some(cluster) = self.cluster.as_ref().filter(|_| is_doubtful && may_write) {
            self.confirm_name(cluster)
                .map_err(|reason| Failure::new(ErrorCode::Unavailable, reason))?;
        }
        let copy = self.cluster.as_ref().map(|cluster| {
            Arc::new(Copy {
                cluster: Arc::clone(cluster),
                graph: Arc::clone(&self.graph),
                bookmarks: match terms.is_read_only {
                    true => terms.bookmarks.clone(),
                    false => Vec::new(),
                },
                is_system: self.is_system,
                is_of_user: matches!(identity, Identity::User { .. }),
                doubtful: Mutex::new((is_doubtful && !may_write).then(|| self.clone())),
                _writer: self
                    .group
                    .filter(|_| may_write)
                    .map(|group| cluster.begin_writer(GroupId(group))),
                consistency: Mutex::default(),
            })
        });
        if let (Some(cluster), true) = (&self.cluster, may_write) {
            cluster.wait_to_lead(&self.graph);
        }
        bookmark::check_history(&self.graph, &terms.bookmarks)?;
        match (&copy, as_of) {
            (None, _) => bookmark::check(&self.graph, &terms.bookmarks)?,
            (Some(copy), Some(AsOf::Version(version))) if version > self.graph.latest() => {
                let caught_up = copy.catch_up_fully();
                caught_up.map_err(|error| failures::of_query(&error, ""))?;
            }
            (Some(_), _) => {}
        }
        if terms.as_of.is_some() && self.as_of.is_some() {
            return Err(Failure::new(
                ErrorCode::ArgumentError,
                "`as_of`: the name of the database names a moment too",
            ));
        }
        // Told at once rather than with the first row.
        let exists = match as_of {
            None => Ok(()),
            Some(AsOf::Version(version)) => self.graph.read_at(version).map(|_| ()),
            Some(AsOf::Time(time)) => self.graph.resolve(time).map(|_| ()),
        };
        exists.map_err(|error| failures::of_graph(&error))?;
        if let (Some(cluster), Some(tag)) = (&self.cluster, terms.tag) {
            let tagged = cluster.database().graph_of(tag.group);
            if tagged.is_none_or(|tagged| !Arc::ptr_eq(&tagged, &self.graph)) {
                return Err(Failure::new(ErrorCode::Unavailable, self.renamed()));
            }
        }
        let authorizer = identity.authorizer(&self.graph_name);
        let authorizer = authorizer.map(|it| {
            it.for_statements(self.group, terms.purpose.clone())
                .only_auditing(self.only_audits)
        });
        let client = self.turns.client(identity, &self.name);
        Ok(RunOptions {
            as_of,
            valid_at: terms.valid_at,
            catch_up: copy.map(|copy| copy as Arc<dyn CatchUp>),
            is_read_only: terms.is_read_only,
            is_graph_protected: self.is_system,
            is_tool,
            timeout: terms.timeout,
            isolation: terms.isolation,
            commit: CommitInfo {
                actor: lowered.as_ref().unwrap_or(&caller.identity).actor(),
                on_behalf_of: impersonated.as_ref().map(Identity::actor),
                source: Some(
                    terms
                        .source
                        .unwrap_or_else(|| Arc::clone(&caller.user_agent)),
                ),
                activity: terms.activity,
                purpose: terms.purpose,
                token: terms.token.as_deref().map(token_of),
                ..CommitInfo::default()
            },
            fence: terms.tag.map(|tag| tag.fence),
            origin: Origin {
                user: Some(identity.name()),
                database: Some(Arc::clone(&self.name)),
                connection: Some(Arc::clone(&caller.connection)),
                client_address: Some(Arc::clone(&caller.peer)),
                protocol: Some(caller.protocol.into()),
                metadata: terms.metadata,
                tenant: identity.unlisted_tenant(),
            },
            authorizer: authorizer.map(|authorizer| Arc::new(authorizer) as _),
            tickets: Some(Arc::clone(&client) as _),
            listeners: Listeners::from_iter([client as Arc<dyn Listener>]),
            ..RunOptions::default()
        })
    }
}

/// What a client means.
#[derive(Clone)]
pub enum Found {
    /// A graph of which there is a copy here.
    Here(Target),
    /// The name of a graph that other members of the cluster hold.
    Elsewhere(Arc<str>),
}

impl Found {
    /// The name of the graph, without a moment.
    pub const fn graph_name(&self) -> &Arc<str> {
        match self {
            Self::Here(target) => target.graph_name(),
            Self::Elsewhere(name) => name,
        }
    }

    /// The graph as this member of a cluster knows it.
    pub fn located(&self) -> Located {
        match self {
            Self::Here(target) => Located::Here(Arc::clone(&target.graph)),
            Self::Elsewhere(name) => Located::Elsewhere(Arc::clone(name)),
        }
    }
}

/// Finds targets; remembers the last one, for most clients stay with one.
pub struct Targets {
    shared: Arc<Shared>,
    last: Option<(Option<String>, Found)>,
    /// The version of the names for which it was found.
    names: u64,
}

impl Targets {
    /// Finds targets among the graphs of a server.
    pub const fn new(shared: Arc<Shared>) -> Self {
        Self {
            shared,
            last: None,
            names: 0,
        }
    }

    /// The target that a client names, or that of clients that name none, for somebody who may do something
    /// with it. Others are not told whether there is a graph of that name.
    pub fn find(&mut self, named: Option<&str>, identity: &Identity) -> Result<Target, Failure> {
        match self.locate(named, identity)? {
            Found::Here(target) => Ok(target),
            Found::Elsewhere(name) => Err(Failure::new(
                ErrorCode::Unavailable,
                format!("graph `{name}` is on other members of the cluster"),
            )),
        }
    }

    /// The same for a graph that may be on other members of the cluster.
    pub fn locate(&mut self, named: Option<&str>, identity: &Identity) -> Result<Found, Failure> {
        let found = self.locate_anywhere(named, identity)?;
        let allowed = self.shared.database.check_residency(found.graph_name());
        allowed.map_err(|error| failures::of_database(&error))?;
        Ok(found)
    }

    /// The same even if the graph may not be read in this member's region, to tell a client where it may.
    pub fn locate_anywhere(
        &mut self,
        named: Option<&str>,
        identity: &Identity,
    ) -> Result<Found, Failure> {
        if self.shared.database.is_removed() {
            return Err(Failure::new(ErrorCode::Unavailable, REMOVED));
        }
        let is_name_current = self.shared.database.are_rules_current(Use::Read);
        let names = self.shared.database.names_version();
        if let Some((name, found)) = &self.last
            && self.names == names
            && name.as_deref() == named
            && identity.may_open(found.graph_name()).is_ok()
        {
            return Ok(match found.clone() {
                Found::Here(target) => Found::Here(Target {
                    is_name_current,
                    ..target
                }),
                elsewhere => elsewhere,
            });
        }
        if let Some(name) = named.and_then(|named| self.stands_for(named, identity)) {
            return self.locate_anywhere(Some(&name), identity);
        }
        let name = match named {
            Some(name) => name.to_owned(),
            None => identity.surely(|| self.home(identity))?,
        };
        let (graph_name, as_of) = match name.split_once('@') {
            None => (name.as_str(), None),
            Some((graph, instant)) => {
                let instant = read_instant(instant).map_err(|problem| {
                    Failure::new(
                        ErrorCode::GraphNotFound,
                        format!("database `{name}`: {problem}"),
                    )
                })?;
                (graph, Some(AsOf::Time(instant)))
            }
        };
        let database = &self.shared.database;
        // An unknown graph may just have been made, at another member.
        let may_be_new = database.is_member()
            && graph_name != SYSTEM
            && database.resolve(graph_name).is_none()
            && database.catch_up(database.system_graph()).is_err();
        let (given, graph_name) = (graph_name, database.graph_name(graph_name));
        identity.may_open(&graph_name).inspect_err(|failure| {
            self.shared
                .turns
                .count_refusal(identity, &graph_name, failure)
        })?;
        // A client that came by an alias goes on, even if the alias has been switched since.
        let only_audits = match (*graph_name == *given).then(|| identity.may_name(&graph_name)) {
            Some(Err(_)) if identity.may_audit(&graph_name) => true,
            Some(Err(refusal)) => return Err(refusal),
            Some(Ok(())) | None => false,
        };
        let graph = database.graph(&graph_name);
        let found = match graph {
            Ok(graph) => Found::Here(Target {
                is_system: &*graph_name == SYSTEM,
                only_audits,
                group: database.group_number(&graph),
                is_name_current,
                graph_name,
                name: name.into(),
                graph,
                as_of,
                cluster: self.shared.cluster.clone(),
                turns: Arc::clone(&self.shared.turns),
            }),
            Err(DatabaseError::Elsewhere { graph, .. }) => Found::Elsewhere(graph),
            Err(DatabaseError::NoSuchGraph { name, .. }) if may_be_new => {
                let message = format!(
                    "this member knows no graph `{name}`, and reaches no majority that could confirm this"
                );
                return Err(Failure::new(ErrorCode::Unavailable, message));
            }
            Err(DatabaseError::NoSuchGraph { name, known }) => {
                let known = identity.usable(known);
                let error = DatabaseError::NoSuchGraph { name, known };
                return Err(failures::of_database(&error));
            }
            Err(error) => return Err(failures::of_database(&error)),
        };
        self.last = Some((named.map(str::to_owned), found.clone()));
        self.names = names;
        Ok(found)
    }

    /// What a name means that no graph has: the usual one the graph of clients that name none.
    fn stands_for(&self, named: &str, identity: &Identity) -> Option<String> {
        let moment = named.strip_prefix(USUAL)?;
        if !moment.is_empty() && !moment.starts_with('@') {
            return None;
        }
        if self.has_usual() {
            return None;
        }
        let home = self.home(identity).ok().filter(|home| home != USUAL)?;
        Some(format!("{home}{moment}"))
    }

    /// Whether a graph has the usual name. In doubt one has, so that the name never leads to another.
    fn has_usual(&self) -> bool {
        let found = self.shared.database.group_named(USUAL);
        !matches!(found, Err(DatabaseError::NoSuchGraph { .. }))
    }

    fn home(&self, identity: &Identity) -> Result<String, Failure> {
        let database = &self.shared.database;
        let default = database.default_graph();
        let may_use = |name: &str| identity.is_granted(&database.graph_name(name)).is_ok();
        if let Some(name) = default.as_ref().filter(|name| may_use(name)) {
            return Ok(name.to_string());
        }
        if default.is_none() && self.has_usual() && may_use(USUAL) {
            return Ok(USUAL.to_owned());
        }
        // Drivers remember the name, so it has to be one that follows a release.
        let graphs = database
            .names_in_service()
            .map_err(|error| failures::of_database(&error))?;
        let usable = graphs
            .iter()
            .filter(|[graph, _]| identity.is_granted(graph).is_ok());
        let usable = Vec::from_iter(usable.map(|[_, name]| Arc::clone(name)));
        match (usable.as_slice(), &default) {
            ([only], _) => Ok(only.to_string()),
            // Why it may not be used is told when it is.
            ([], Some(name)) => Ok(name.to_string()),
            ([], None) if !graphs.is_empty() => {
                // One whose login has ended is told that, and not that they may do nothing.
                let refused = graphs.iter().map(|[graph, _]| identity.is_granted(graph));
                let ended = refused
                    .filter_map(Result::err)
                    .find(|failure| failure.code != ErrorCode::Forbidden);
                Err(ended.unwrap_or_else(|| {
                    Failure::new(
                        ErrorCode::Forbidden,
                        "nothing is granted on any graph; an administrator can grant a role",
                    )
                }))
            }
            ([], None) => Err(Failure::new(
                ErrorCode::GraphNotFound,
                "there is no graph yet; `retrograph graph create` makes one",
            )),
            (several, _) => Err(Failure::new(
                ErrorCode::GraphNotFound,
                format!(
                    "name a database: there are several and no default: {}",
                    several.join(", ")
                ),
            )),
        }
    }
}

/// Reads an instant; without an offset in UTC.
pub fn read_instant(text: &str) -> Result<SystemTime, String> {
    let time = DateTime::parse(text)
        .map_err(|error| format!("{error}; write an instant like 2026-01-10T12:00:00Z"))?;
    instant_of(&time)
}

/// The instant of a datetime, in microseconds.
pub fn instant_of(time: &DateTime) -> Result<SystemTime, String> {
    time.epoch_second
        .checked_mul(1_000_000)
        .and_then(|micros| micros.checked_add(i64::from(time.nanosecond / 1_000)))
        .map(SystemTime)
        .ok_or_else(|| format!("{time} is out of range"))
}
