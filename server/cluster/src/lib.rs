//! The server as a member of a cluster: what it tells the others about itself, and what it knows of them.
//!
//! Members exchange a few words every second: where clients reach them, and what their clocks show. The rest is for
//! the groups of the graphs, whose requests go straight to the database.

use std::collections::{BTreeMap, BTreeSet};
use std::future::Future;
use std::pin::Pin;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, OnceLock, Weak};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use retrograph_errors::chain;
use retrograph_extension::{Host, MemberLink};
use retrograph_graph::Graph;
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_identity::Authenticator;
use retrograph_members::{AskError, MemberNetwork, MemberStream, Receive};
use retrograph_raft::{GroupId, MemberId, Peer, Progress, Stamp, explain};
use retrograph_runtime::Task;
use retrograph_server::{Database, Disk, Leader, StagedJob};
use serde::{Deserialize, Serialize};
use tokio::runtime::Handle;
use tokio::sync::watch;
use tokio::time::timeout;
use tracing::{error, info, warn};

mod answers;
mod archive;
mod balance;
pub mod bookmark;
mod clearing;
mod clocks;
mod comparison;
mod delegation;
pub mod forwarding;
mod guards;
mod leaders;
mod moves;
mod orders;
mod outcomes;
mod procedures;
mod routing;
mod states;
mod writers;

pub use delegation::uses_projections;
pub use leaders::Located;
pub use orders::PasswordReset;
pub use outcomes::{Leadership, Tag};
pub use routing::Servers;
pub use states::{GraphCopy, MemberState};
pub use writers::Writer;

/// The name of the graph that the tools of Neo4j use unless told another.
pub const USUAL: &str = "neo4j";

/// How often members exchange words.
const PERIOD: Duration = Duration::from_secs(1);

/// How long a member may take to answer.
const PATIENCE: Duration = Duration::from_secs(2);

/// How long whoever writes waits for a member to be elected.
const ELECTION_TIME: Duration = Duration::from_secs(5);

const PAUSE: Duration = Duration::from_millis(5);

/// How long another member may take to copy a graph. Nobody can write to that meanwhile.
const COPY_TIME: Duration = Duration::from_secs(3);

/// How long another member may take to digest some thousand elements.
const DIGEST_TIME: Duration = Duration::from_secs(30);

/// What members ask of each other beside the requests of groups.
mod topic {
    /// Words about oneself, answered with words about the other.
    pub const STATUS: &str = "status";
    /// A new member says where it is reached, and is told which one it is.
    pub const JOIN: &str = "join";
    /// A member is reached elsewhere.
    pub const MOVE: &str = "move";
    /// A member is in a region.
    pub const REGION: &str = "region";
    /// The member is to catch up with `system`.
    pub const RULES: &str = "rules";
    /// How many elements of a graph have stated periods that begin before an instant.
    pub const STATED: &str = "stated";
    /// The audit trail of a graph is to be copied into `system`.
    pub const SAVE_TRAIL: &str = "save-trail";
    /// A graph is to be on some members.
    pub const MOVE_GRAPH: &str = "move-graph";
    /// Whether the group of a graph goes on without the member that asks.
    pub const LEFT: &str = "left";
    /// A member is to leave.
    pub const REMOVE: &str = "remove";
    /// Another member is to lead.
    pub const TRANSFER: &str = "transfer";
    /// The member is to lead a graph.
    pub const DELEGATE: &str = "delegate";
    /// The member that asks is to lead a graph, unless that would interrupt a long writer.
    pub const HAND_OVER: &str = "hand-over";
    /// The member that asks is to lead a graph in any case.
    pub const GIVE_BACK: &str = "give-back";
    /// The leader of the cluster is to lead a graph.
    pub const RECALL: &str = "recall";
    /// A member is to do without clients, or to have some again.
    pub const DRAIN: &str = "drain";
    /// A stretch of elements is to be digested.
    pub const DIGEST: &str = "digest";
    /// Rows of adjacency or of an index are to be digested.
    pub const DIGEST_ROWS: &str = "digest-rows";
    /// The copy of a graph is not to be used any more.
    pub const WITHDRAW: &str = "withdraw";
    /// The history of a group is to be final up to an instant.
    pub const CLOSE: &str = "close";
    /// Logins have failed at another member.
    pub const FAILED_LOGINS: &str = "failed-logins";
    /// A graph is to be copied.
    pub const COPY: &str = "copy";
    /// Under which leadership the member writes a graph.
    pub const LEADERSHIP: &str = "leadership";
    /// Statements are to be put into the log of a graph.
    pub const STATE: &str = "state";
    /// The member is to go on with its copy of a graph alone.
    pub const RECOVER_GRAPH: &str = "recover-graph";
    /// The copies of a graph are to be compared.
    pub const COMPARE: &str = "compare";
    /// A user is to have a new password, as the owner of a member's data directory wants it.
    pub const RESET_PASSWORD: &str = "reset-password";
    /// The listeners of the member are to answer.
    pub const LISTENERS: &str = "listeners";
    /// What became of a write whose answer was lost.
    pub const OUTCOME: &str = "outcome";
}

/// Takes the stream of a client that another member passes on, with what that member says about it. It runs within the runtime,
/// and must not block.
pub type ServeRelayed = dyn Fn(MemberId, &[u8], MemberStream) + Send + Sync;

/// Turns a question into its answer.
pub type AnswerListeners = dyn Fn(&[u8]) -> Result<Vec<u8>, String> + Send + Sync;

/// What the cluster needs of the listeners of its server.
pub struct Listeners {
    /// Where drivers reach this member, if it speaks Bolt.
    pub bolt_address: Option<String>,
    /// Recognises users, if they log in.
    pub authenticator: Option<Arc<Authenticator>>,
    /// Becomes true when the server stops.
    pub stop: watch::Receiver<bool>,
    /// Answers what the listeners of another member [ask](Cluster::ask_listeners). It may wait.
    pub answer: Box<AnswerListeners>,
    /// Serves the clients of other members.
    pub serve_relayed: Box<ServeRelayed>,
}

/// How long another member may take to count the elements of a graph, or to go through its receipts.
const COUNTING_TIME: Duration = Duration::from_mins(10);

/// What a member says about itself.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Status {
    version: String,
    /// What its clock shows, in microseconds since 1970.
    clock: i64,
    /// Where drivers reach it.
    bolt: Option<String>,
    /// The latest versions of its copies of the graphs, by name.
    graphs: BTreeMap<String, u64>,
    /// Those of its copies that follow their logs no more.
    stopped: BTreeSet<String>,
    /// Whether it leads.
    leads: bool,
    /// The graphs that it leads.
    led: BTreeSet<String>,
    /// The groups that it leads by delegation.
    delegated: BTreeSet<u64>,
    /// Whether it would lead graphs by delegation.
    accepts_delegations: bool,
    /// The voters of its graphs that do not have those of `system`.
    voters: BTreeMap<String, BTreeSet<u64>>,
    /// Its members.
    members: Vec<u64>,
    /// Which [entries](retrograph_graph::entry::LEVEL) it allows.
    level: u32,
    /// In an answer, its [stamp](Stamp) for the member that asked: with how many syncs it began, its run and syncs, and those
    /// that it has heard of.
    stamp: Option<[u64; 5]>,
    // Release 0f86f95a does not send the remaining fields.
    /// Whether it waits for the leases of the others whenever it changes rights, and not only for policies.
    #[serde(default)]
    awaits_leases: bool,
    /// Whether it cannot follow `system`.
    #[serde(default)]
    is_out_of_touch: bool,
    /// The members that do not answer it.
    #[serde(default)]
    silent: BTreeSet<u64>,
    /// The imports that it runs, by their ids, and whether each is cancelled.
    #[serde(default)]
    imports: BTreeMap<String, bool>,
    /// The transactions that are staged there.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    staged: Vec<StagedJob>,
    /// How full the disk of its data directory is.
    #[serde(default)]
    disk_used_percent: Option<u64>,
    /// How its archive is, if it has one.
    #[serde(default)]
    archive: Option<archive::Archive>,
    /// Whether its server has been told to stop.
    #[serde(default)]
    is_stopping: bool,
}

/// What was heard of another member.
struct Heard {
    status: Status,
    /// Whether it has answered the last time.
    is_up: bool,
    /// When the clock of this member was made, by its clock.
    start: Option<i64>,
}

/// This member of a cluster.
pub struct Cluster {
    this: Weak<Self>,
    database: Arc<Database>,
    network: Arc<MemberNetwork>,
    member: MemberId,
    runtime: Handle,
    listeners: OnceLock<Listeners>,
    /// The features of the server, which answer about their own topics.
    host: OnceLock<Weak<Host>>,
    /// Compares the copies of the members.
    comparison: OnceLock<Task>,
    /// Records how far the moves of graphs have come.
    moves: OnceLock<Task>,
    /// Held while a move is ordered and recorded.
    ordering_move: Mutex<()>,
    heard: Mutex<BTreeMap<MemberId, Heard>>,
    /// Those that did not answer the last time, whether or not they ever have.
    silent: Mutex<BTreeSet<MemberId>>,
    leaderships: outcomes::Leaderships,
    writers: Arc<writers::Writers>,
    /// Whether it takes part in spreading the leaders of graphs.
    balances: AtomicBool,
    /// Whether the clock of its machine differs from those of the others.
    has_wrong_clock: AtomicBool,
    /// When it last handed over the lead because it could not archive.
    gave_way: Mutex<Option<Instant>>,
}

impl std::fmt::Debug for Cluster {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Cluster")
            .field("member", &self.member)
            .finish_non_exhaustive()
    }
}

type Answer<T> = Pin<Box<dyn Future<Output = T> + Send>>;

impl Cluster {
    /// Has a database that is open as a member answer the others, and hears of them.
    #[must_use]
    pub fn start(
        database: Arc<Database>,
        network: Arc<MemberNetwork>,
        member: MemberId,
        runtime: Handle,
    ) -> Arc<Self> {
        let cluster = Arc::new_cyclic(|this| Self {
            this: Weak::clone(this),
            database,
            network,
            member,
            runtime,
            listeners: OnceLock::new(),
            host: OnceLock::new(),
            comparison: OnceLock::new(),
            moves: OnceLock::new(),
            ordering_move: Mutex::default(),
            heard: Mutex::default(),
            silent: Mutex::default(),
            leaderships: outcomes::Leaderships::default(),
            writers: Arc::default(),
            balances: AtomicBool::new(false),
            has_wrong_clock: AtomicBool::new(false),
            gave_way: Mutex::default(),
        });
        cluster
            .network
            .serve(Weak::<Self>::clone(&cluster.this) as Weak<dyn Receive>);
        let asked = Weak::clone(&cluster.this);
        cluster.database.close_history_by(move |group, time| {
            let cluster = asked.upgrade().ok_or("this member is stopping")?;
            let graph = cluster.database.graph_of(group);
            let graph = graph.ok_or("the graph is not open here")?;
            let question = format!("{group} {}", time.0);
            cluster.ask_leader_of(&Located::Here(Arc::clone(&graph)), topic::CLOSE, question)?;
            cluster.catch_up(&graph)
        });
        let forwarding = Weak::clone(&cluster.this);
        cluster
            .database
            .forward_statements_by(move |graph, message| {
                let cluster = forwarding.upgrade().ok_or("this member is stopping")?;
                cluster.forward_statements(graph, message)
            });
        let importing = Weak::clone(&cluster.this);
        cluster.database.ask_for_imports_by(move || {
            let cluster = importing.upgrade().ok_or("this member is stopping")?;
            cluster.imports_elsewhere()
        });
        let staging = Weak::clone(&cluster.this);
        cluster.database.hear_of_staged_jobs_by(move || {
            staging
                .upgrade()
                .map(|it| it.staged_elsewhere())
                .unwrap_or_default()
        });
        let hearing = Weak::clone(&cluster.this);
        cluster.database.ask_levels_by(move |level| {
            let cluster = hearing.upgrade();
            cluster.is_some_and(|cluster| cluster.can_apply(level))
        });
        let leaving = Weak::clone(&cluster.this);
        cluster.database.hear_of_leaving_by(move |group| {
            let cluster = leaving.upgrade();
            cluster.is_some_and(|cluster| cluster.has_left(group))
        });
        let recalling = Weak::clone(&cluster.this);
        cluster.database.recall_by(move |leader, group| {
            let cluster = recalling.upgrade().ok_or("this member is stopping")?;
            cluster.ask_about_group(leader, topic::GIVE_BACK, group)
        });
        let counting = Weak::clone(&cluster.this);
        cluster
            .database
            .count_elsewhere_by(move |member, graph, instant| {
                let cluster = counting.upgrade().ok_or("this member is stopping")?;
                let peer = cluster.peer(member)?;
                let answer = cluster.network.ask(
                    &peer,
                    topic::STATED,
                    format!("{} {graph}", instant.0).into(),
                );
                serde_json::from_slice(&cluster.wait(COUNTING_TIME, &peer, answer)?)
                    .map_err(|error| error.to_string())
            });
        let saving = Weak::clone(&cluster.this);
        cluster.database.save_audit_trails_by(move |member, graph| {
            let cluster = saving.upgrade().ok_or("this member is stopping")?;
            MemberLink::ask(
                &*cluster,
                member.0,
                topic::SAVE_TRAIL,
                graph.into(),
                COUNTING_TIME,
            )
            .map(drop)
        });
        let spreading = Weak::clone(&cluster.this);
        cluster
            .database
            .spread_rules_by(move || match spreading.upgrade() {
                Some(cluster) => cluster.spread_rules(),
                None => std::thread::sleep(Database::RULES_LEASE),
            });
        let telling = Weak::clone(&cluster.this);
        cluster.database.tell_others_by(move |order| {
            if let Some(cluster) = telling.upgrade() {
                cluster.tell_all(order);
            }
        });
        cluster
            .runtime
            .spawn(listen_around(Arc::downgrade(&cluster)));
        cluster
            .runtime
            .spawn(clearing::keep_clearing(Arc::downgrade(&cluster)));
        match comparison::start(cluster.database.tasks(), &cluster.this) {
            Ok(task) => drop(cluster.comparison.set(task)),
            Err(error) => {
                warn!(%error, "the copies of the members will not be compared, as there is no thread for it")
            }
        }
        match moves::start(&cluster) {
            Ok(task) => drop(cluster.moves.set(task)),
            Err(error) => {
                warn!(%error, "the ends of graph moves will not be recorded, as there is no thread for it")
            }
        }
        let listed = Weak::clone(&cluster.this);
        let engine = cluster.database.engine();
        engine.set_servers(Arc::new(move || {
            let cluster = listed.upgrade().ok_or("this member is stopping")?;
            Ok(cluster
                .members()?
                .into_iter()
                .map(states::described)
                .collect())
        }));
        cluster
    }

    /// Registers the procedures `cluster.*`, and lets the features of the server answer other members.
    pub fn attach(self: &Arc<Self>, host: &Arc<Host>) {
        self.host.get_or_init(|| Arc::downgrade(host));
        for procedure in procedures::procedures(self) {
            self.database.engine().register_procedure(procedure);
        }
    }

    /// Tells the other members of the listeners, and begins to serve the clients that they pass on. Only the first call counts.
    pub fn serve(&self, listeners: Listeners) {
        self.listeners.get_or_init(|| listeners);
    }

    /// Asks the [listeners](Listeners::answer) of another member. On a thread that may wait.
    pub fn ask_listeners(&self, member: MemberId, question: Vec<u8>) -> Result<Vec<u8>, String> {
        MemberLink::ask(self, member.0, topic::LISTENERS, question, PATIENCE)
    }

    fn is_stopping(&self) -> bool {
        self.listeners.get().is_some_and(|it| *it.stop.borrow())
    }

    fn bolt_address(&self) -> Option<String> {
        self.listeners.get()?.bolt_address.clone()
    }

    /// What this member holds.
    pub const fn database(&self) -> &Arc<Database> {
        &self.database
    }

    /// This member's copy of a graph.
    pub fn graph(&self, name: &str) -> Result<Arc<Graph>, String> {
        self.database.graph(name).map_err(|error| chain(&error))
    }

    /// This member.
    pub const fn member(&self) -> MemberId {
        self.member
    }

    /// Whether a member has answered lately.
    pub fn is_up(&self, member: MemberId) -> bool {
        let heard = self.heard.lock();
        heard.get(&member).is_some_and(|heard| heard.is_up)
    }

    /// Whether a member did not answer when it was last asked, or is none. One that was not asked yet is neither up nor down.
    pub fn is_down(&self, member: MemberId) -> bool {
        let is_silent = self.silent.lock().contains(&member);
        is_silent || !self.is_up(member) && self.peer(member).is_err()
    }

    fn status(&self) -> Status {
        let graphs = self.database.versions().into_iter();
        let leaders = self.database.leaders().into_iter();
        let led = leaders.filter(|(_, leader)| *leader == Leader::Here);
        let members = self.database.members().unwrap_or_default();
        let mut voters = self.database.voters_by_graph();
        let usual = voters.remove(SYSTEM);
        voters.retain(|_, own| Some(&*own) != usual.as_ref());
        let silent = self.silent.lock().iter().map(|member| member.0).collect();
        Status {
            awaits_leases: true,
            is_stopping: self.is_stopping(),
            is_out_of_touch: self.database.is_out_of_touch(),
            silent,
            imports: self.database.running_imports(),
            staged: self.database.staged_jobs(),
            archive: self.archive(),
            disk_used_percent: self.database.disk().map(Disk::used_percent),
            voters: voters
                .into_iter()
                .map(|(name, ids)| (name.to_string(), ids.iter().map(|id| id.0).collect()))
                .collect(),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            clock: MachineClock.now().0,
            bolt: self.bolt_address(),
            graphs: graphs
                .map(|(name, version)| (name.to_string(), version.0))
                .collect(),
            stopped: self
                .database
                .stopped_graphs()
                .iter()
                .map(ToString::to_string)
                .collect(),
            leads: self.leading_member() == Some(self.member),
            led: led.map(|(name, _)| name.to_string()).collect(),
            delegated: self
                .database
                .delegated_graphs()
                .iter()
                .map(|group| group.0)
                .collect(),
            accepts_delegations: self.accepts_delegations(),
            members: members.iter().map(|member| member.id.0).collect(),
            level: self.database.level(),
            stamp: None,
        }
    }

    /// What this member answers one that asks how it is. With a log that has stopped it is as good as down.
    fn status_for(&self, other: MemberId) -> Result<Status, String> {
        let stamp = self.database.stamp(self.member, other);
        let Stamp {
            began, own, heard, ..
        } = stamp.map_err(|error| chain(&error))?;
        Ok(Status {
            stamp: Some([began, own.run, own.syncs, heard.run, heard.syncs]),
            ..self.status()
        })
    }

    /// Whether neither this member nor one that has answered is an older copy.
    fn accepts_stamp(&self, member: MemberId, status: &Status) -> bool {
        let Some([began, run, syncs, heard_run, heard_syncs]) = status.stamp else {
            return true;
        };
        let progress = |run, syncs| Progress { run, syncs };
        let stamp = Stamp {
            member,
            began,
            own: progress(run, syncs),
            heard: progress(heard_run, heard_syncs),
        };
        self.database.check_stamp(&stamp).is_ok()
    }

    /// Whether all members allow the entries of a [level](retrograph_graph::entry::LEVEL). One that has not answered since
    /// this member started is taken to allow what all did before.
    pub fn can_apply(&self, level: u32) -> bool {
        let agreed = self.database.agreed_level();
        self.common_level(Some(agreed))
            .is_some_and(|common| common >= level)
    }

    /// The highest level that all members allow, with `unheard` for those that have not said.
    fn common_level(&self, unheard: Option<u32>) -> Option<u32> {
        let members = self.database.members().ok()?;
        let heard = self.heard.lock();
        let mut others = members.iter().filter(|member| member.id != self.member);
        others.try_fold(self.database.level(), |least, member| {
            let level = heard.get(&member.id).map(|heard| heard.status.level);
            Some(least.min(level.or(unheard)?))
        })
    }

    fn peer(&self, id: MemberId) -> Result<Peer, String> {
        let members = self.database.members().map_err(|error| chain(&error))?;
        let found = members.into_iter().find(|member| member.id == id);
        let found = found.ok_or_else(|| format!("there is no member {id}"))?;
        Ok(Peer {
            member: id,
            address: found.address,
        })
    }

    /// Exchanges words with another member. Clocks are compared at once, so that a member whose clock was set wrong
    /// before it started gives no times by that.
    async fn visit(self: Arc<Self>, peer: Peer) {
        let answered = self.exchange(&peer).await;
        let noted = tokio::task::spawn_blocking(move || {
            self.note(&peer, answered);
            if let Some(level) = self.common_level(None)
                && let Err(error) = self.database.note_agreed_level(level)
            {
                warn!(
                    cause = chain(&error),
                    "the level of formats cannot be noted"
                );
            }
            self.compare_clocks();
            self.follow_delegations();
        });
        // It fails when the member stops.
        let _ = noted.await;
    }

    /// Keeps what another member answered, and says when it is not there any more, or again.
    fn note(&self, peer: &Peer, answered: Option<Heard>) {
        let is_up = answered.is_some();
        let mut known = self.heard.lock();
        match is_up {
            true => self.silent.lock().remove(&peer.member),
            false => self.silent.lock().insert(peer.member),
        };
        let mut was_up = is_up;
        match (known.get_mut(&peer.member), answered) {
            (Some(heard), None) => was_up = std::mem::take(&mut heard.is_up),
            (None, None) => {}
            (before, Some(now)) => {
                was_up = before.is_none_or(|before| before.is_up);
                known.insert(peer.member, now);
            }
        }
        drop(known);
        match is_up {
            _ if was_up == is_up => {}
            true => info!(member = %peer.member, "a member is back"),
            false => {
                warn!(member = %peer.member, address = peer.address, "a member does not answer any more");
            }
        }
    }

    /// Has another member lead if this one is to do without clients.
    fn hand_over_if_drained(&self) {
        let is_drained = || {
            let drained = self.database.drained_members();
            drained.is_ok_and(|drained| drained.contains(&self.member))
        };
        if self.leading_member() == Some(self.member)
            && is_drained()
            && let Some(other) = self.other_that_is_up()
        {
            self.database.transfer_leadership(other);
        }
    }

    /// Tells another member about this one, and hears what that says.
    async fn exchange(&self, peer: &Peer) -> Option<Heard> {
        let cluster = self.this.upgrade()?;
        let own = tokio::task::spawn_blocking(move || cluster.status()).await;
        let question = serde_json::to_vec(&own.ok()?).ok()?;
        let asked = Instant::now();
        let answer = self.network.ask(peer, topic::STATUS, question.into());
        let answer = timeout(PATIENCE, answer).await.ok()?.ok()?;
        let status: Status = serde_json::from_slice(&answer).ok()?;
        if !self.accepts_stamp(peer.member, &status) {
            return None;
        }
        if status.leads && !status.members.contains(&self.member.0) && self.database.note_removed()
        {
            error!("{REMOVED}");
        }
        let taken = asked.elapsed();
        let before = self
            .heard
            .lock()
            .get(&peer.member)
            .and_then(|heard| heard.start);
        let start = self.start_by(peer.member, status.clock, taken, before);
        Some(Heard {
            status,
            is_up: true,
            start,
        })
    }

    /// Opens a stream for clients of this member to another one.
    pub async fn stream_to(
        &self,
        to: MemberId,
        about: &(impl Serialize + Sync),
    ) -> Result<MemberStream, String> {
        let peer = self.peer(to)?;
        let about = serde_json::to_vec(about).map_err(|error| error.to_string())?;
        let opened = self.network.open_stream(&peer, about.into());
        let opened = timeout(PATIENCE, opened).await;
        let opened = opened.map_err(|_| format!("{peer} does not answer"))?;
        opened.map_err(|error| chain(&error))
    }

    /// Waits for another member, on a thread that may wait.
    fn wait<T>(
        &self,
        time: Duration,
        peer: &Peer,
        answer: impl Future<Output = Result<T, AskError>>,
    ) -> Result<T, String> {
        let answer = self.runtime.block_on(async { timeout(time, answer).await });
        let answer = answer.map_err(|_| format!("{peer} does not answer"))?;
        answer.map_err(|error| chain(&error))
    }

    /// Has this member's copy of a graph reach all that was acknowledged anywhere. While nobody leads it waits, though
    /// not for ever.
    pub fn catch_up(&self, graph: &Arc<Graph>) -> Result<(), String> {
        self.with_majority(|| self.database.catch_up(graph).map_err(|error| chain(&error)))
    }

    /// Repeats what needs a majority for as long as an election may take.
    fn with_majority(&self, attempt: impl Fn() -> Result<(), String>) -> Result<(), String> {
        let begun = Instant::now();
        loop {
            if self.database.is_removed() {
                return Err(REMOVED.to_owned());
            }
            match attempt() {
                Ok(()) => return Ok(()),
                Err(error) if begun.elapsed() > ELECTION_TIME => return Err(error),
                Err(_) => std::thread::sleep(PAUSE),
            }
        }
    }

    /// Notes a transaction that may write the graph of a group, until the result is dropped.
    pub fn begin_writer(&self, group: GroupId) -> Writer {
        self.writers.begin(group)
    }

    /// The runtime of the connections to other members.
    pub const fn runtime(&self) -> &Handle {
        &self.runtime
    }
}

/// What keeps a server from serving at the moment, one line for each reason.
pub fn troubles(database: &Database) -> Vec<String> {
    let mut troubles = database.troubles();
    if database.is_removed() {
        troubles.push(REMOVED.to_owned());
    }
    troubles
}

/// What a member says that does not belong to the cluster any more.
pub const REMOVED: &str = "this member was removed from the cluster: stop it, and let it join anew with an empty directory";

/// The graph that describes the others.
const SYSTEM: &str = "system";

/// Exchanges words with all others, for as long as the member runs.
async fn listen_around(cluster: Weak<Cluster>) {
    let mut ticks = tokio::time::interval(PERIOD);
    let mut is_told = false;
    loop {
        ticks.tick().await;
        let Some(cluster) = cluster.upgrade() else {
            return;
        };
        let compared = Arc::clone(&cluster);
        if !is_told && let Err(error) = cluster.database.stamp(cluster.member, cluster.member) {
            error!(
                cause = explain(&error),
                "this member takes no part any more"
            );
            is_told = true;
        }
        let members = tokio::task::spawn_blocking(move || {
            compared.hand_over_if_drained();
            compared.keep_archiving();
            let members = compared.database.members();
            if let (Ok([_]), Some(clock)) = (members.as_deref(), compared.database.member_clock()) {
                // Nobody else can say which time is right.
                clock.compare(&[]);
            }
            members
        });
        let members = members.await;
        let Ok(Ok(members)) = members else { continue };
        for member in members {
            if member.id != cluster.member {
                let peer = Peer {
                    member: member.id,
                    address: member.address,
                };
                tokio::spawn(Arc::clone(&cluster).visit(peer));
            }
        }
    }
}
