//! The thread on which the queries of a connection run, one after the other.

use std::cell::Cell;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, RecvTimeoutError, TryRecvError};
use std::time::{Duration, Instant};

use retrograph_bolt::message::request::{Extra, Mode, NotificationFilter, Route, Run};
use retrograph_bolt::{Action, Dialect, Failure, Metadata, Outcome, Value, Version};
use retrograph_cluster::Servers;
use retrograph_cluster::bookmark::{self, Floor};
use retrograph_cluster::uses_projections;
use retrograph_engine::{
    CancelToken, OpenTransaction, Origin, QueryError, Reservation, RunOptions,
};
use retrograph_errors::ErrorCode;
use retrograph_server::{Scope, Wanted};
use tokio::sync::mpsc::Sender;
use tokio::sync::mpsc::error::TrySendError;

use super::opened::Opened;
use super::relay::Relay;
use super::stream::{self, Ended, Finished, Stream};
use super::{extra, parameters, routing, summaries};
use crate::failures;
use crate::identity::Identity;
use crate::metrics::{End, Register, Requests};
use crate::server::Shared;
use crate::shared_task::SharedTask;
use crate::target::{Caller, Found, Target, Targets};
use crate::traces::{self, About};

/// What the client wants done.
pub enum Command {
    Run {
        run: Box<Run>,
        result: Option<i64>,
        /// What the client wants of its rows, if that is known: it comes as no command of its own then.
        ahead: Option<Box<Ahead>>,
        /// Set when the client does not want it any more.
        cancel: CancelToken,
    },
    Pull {
        rows: Option<u64>,
        result: Option<i64>,
    },
    Discard {
        rows: Option<u64>,
        result: Option<i64>,
    },
    Begin(Box<Extra>),
    Commit,
    Rollback,
    Route(Box<Route>),
    Reset,
}

/// What the client asked for together with a query.
pub struct Ahead {
    /// What it wants of the rows.
    pub command: Command,
    /// Where the answer to RUN is left meanwhile.
    pub opened: Arc<Opened>,
}

impl Command {
    /// What is to be done with rows, if that is what the action is about.
    pub fn on_rows(action: Action) -> Option<Self> {
        match action {
            Action::Pull { rows, result } => Some(Self::Pull { rows, result }),
            Action::Discard { rows, result } => Some(Self::Discard { rows, result }),
            _ => None,
        }
    }
}

/// Rows to be sent, and what came of the command if that is known.
pub struct Reply {
    /// What RUN is answered, if the rows were asked for ahead: the rest is about these.
    pub opened: Option<Metadata>,
    pub records: Vec<u8>,
    pub outcome: Option<Outcome>,
    /// The memory of rows that take much, until they are sent.
    pub memory: Option<Reservation>,
}

impl Reply {
    /// RUN is answered, and the rows follow.
    pub const fn opened(opened: Metadata) -> Self {
        Self {
            opened: Some(opened),
            records: Vec::new(),
            outcome: None,
            memory: None,
        }
    }
}

/// Commands, with one that was looked at before its turn.
pub struct Inbox {
    /// The session, which makes them.
    task: Arc<SharedTask>,
    commands: Receiver<Command>,
    next: Option<Command>,
    /// How long it was waited for commands.
    waited: Duration,
}

/// What came of waiting for a command.
pub enum Waited {
    Command(Command),
    TimedOut,
    /// The connection is gone.
    Gone,
}

impl Inbox {
    pub fn wait(&mut self, deadline: Option<Instant>) -> Waited {
        if let Some(command) = self.next.take() {
            return Waited::Command(command);
        }
        let started = Instant::now();
        let look = || match self.commands.try_recv() {
            Err(TryRecvError::Empty) => None,
            found => Some(found.map_err(|_| RecvTimeoutError::Disconnected)),
        };
        let soon = look().or_else(|| self.task.poll_until(deadline, look));
        let received = soon.unwrap_or_else(|| match deadline {
            None => self
                .commands
                .recv()
                .map_err(|_| RecvTimeoutError::Disconnected),
            Some(at) => self
                .commands
                .recv_timeout(at.saturating_duration_since(Instant::now())),
        });
        self.waited += started.elapsed();
        match received {
            Ok(command) => Waited::Command(command),
            Err(RecvTimeoutError::Timeout) => Waited::TimedOut,
            Err(RecvTimeoutError::Disconnected) => Waited::Gone,
        }
    }

    /// Whether a command is there, so that waiting for it takes no time.
    pub fn has_next(&mut self) -> bool {
        if self.next.is_none() {
            self.next = self.commands.try_recv().ok();
        }
        self.next.is_some()
    }

    pub fn put_back(&mut self, command: Command) {
        self.next = Some(command);
    }

    pub const fn next_command(&self) -> Option<&Command> {
        self.next.as_ref()
    }

    pub fn drop_next(&mut self) {
        self.next = None;
    }
}

/// Where replies go. Sending waits while the client does not read.
pub struct Outbox {
    /// The session, which takes them.
    task: Arc<SharedTask>,
    replies: Sender<Reply>,
    /// How the last command that failed did so.
    failed: Cell<Option<End>>,
}

impl Outbox {
    /// Sends a reply unless that would take time; it is given back then.
    pub fn try_send(&self, reply: Reply) -> Result<Option<Reply>, QueryError> {
        self.note(reply.outcome.as_ref());
        let is_last = reply.outcome.is_some();
        let send = || match self.replies.try_send(reply) {
            Ok(()) => Ok(None),
            Err(TrySendError::Full(reply)) => Ok(Some(reply)),
            Err(TrySendError::Closed(_)) => Err(QueryError::Cancelled),
        };
        // While more rows are to come, the runtime sends these and this thread finds the next.
        match is_last {
            true => self.task.poll_after(send),
            false => send(),
        }
    }

    pub fn send(&self, records: Vec<u8>, outcome: Option<Outcome>) -> Result<(), QueryError> {
        let waiting = self.try_send(Reply {
            opened: None,
            records,
            outcome,
            memory: None,
        })?;
        waiting.map_or(Ok(()), |reply| self.send_reply(reply))
    }

    /// Sends a reply that [`try_send`](Self::try_send) gave back.
    pub fn send_reply(&self, reply: Reply) -> Result<(), QueryError> {
        self.replies
            .blocking_send(reply)
            .map_err(|_| QueryError::Cancelled)
    }

    fn note(&self, outcome: Option<&Outcome>) {
        if let Some(Outcome::Failed(failure)) = outcome {
            self.failed.set(Some(End::of(failure.code)));
        }
    }
}

/// What is counted of the requests of drivers.
pub struct Counters {
    /// The protocol that the clients speak to the server.
    pub protocol: &'static str,
    run: Arc<Requests>,
    pull: Arc<Requests>,
    begin: Arc<Requests>,
    commit: Arc<Requests>,
    rollback: Arc<Requests>,
    route: Arc<Requests>,
    reset: Arc<Requests>,
    /// Logins, which need no worker.
    pub login: Arc<Requests>,
}

impl Counters {
    /// Those of the clients that speak a protocol.
    pub fn new(register: &Register, protocol: &'static str) -> Arc<Self> {
        let requests = |name| register.requests(protocol, name);
        Arc::new(Self {
            protocol,
            run: requests("run"),
            pull: requests("pull"),
            begin: requests("begin"),
            commit: requests("commit"),
            rollback: requests("rollback"),
            route: requests("route"),
            reset: requests("reset"),
            login: requests("login"),
        })
    }

    const fn of(&self, command: &Command) -> &Arc<Requests> {
        match command {
            Command::Run { .. } => &self.run,
            Command::Pull { .. } | Command::Discard { .. } => &self.pull,
            Command::Begin(_) => &self.begin,
            Command::Commit => &self.commit,
            Command::Rollback => &self.rollback,
            Command::Route(_) => &self.route,
            Command::Reset => &self.reset,
        }
    }
}

/// What a worker knows of its connection.
#[derive(Clone)]
pub struct Client {
    /// Who it is.
    pub caller: Caller,
    pub version: Version,
    pub dialect: Dialect,
    /// Which notifications it wants, unless a transaction says.
    pub notifications: NotificationFilter,
    /// Whether another member sent it.
    pub is_relayed: bool,
    /// Where clients are told to find this server.
    pub advertised: Option<String>,
    /// Where this one found it.
    pub found: String,
    /// How much the rows may take that are kept of unread results.
    pub kept_bytes_max: usize,
}

struct Transaction {
    open: OpenTransaction,
    target: Target,
    floor: Floor,
    /// When it ends at the latest, and how long it may take.
    deadline: Option<(Instant, Duration)>,
    notifications: NotificationFilter,
    origin: Origin,
    /// Whether its queries have receipts.
    wanted: Wanted,
    /// Its span, if its trace is kept.
    span: Option<Arc<traces::Transaction>>,
}

/// See the module.
pub struct Worker {
    shared: Arc<Shared>,
    targets: Targets,
    client: Client,
    counters: Arc<Counters>,
    inbox: Inbox,
    outbox: Outbox,
    transaction: Option<Transaction>,
    /// The way to the member that runs what may write, if that was another one.
    relay: Option<Relay>,
    /// Why the open transaction was given up, if the client has not been told yet.
    untold: Option<Failure>,
    finished: Finished,
}

impl Worker {
    pub fn new(
        shared: Arc<Shared>,
        client: Client,
        counters: Arc<Counters>,
        task: Arc<SharedTask>,
        commands: Receiver<Command>,
        replies: Sender<Reply>,
    ) -> Self {
        Self {
            targets: Targets::new(Arc::clone(&shared)),
            shared,
            client,
            inbox: Inbox {
                task: Arc::clone(&task),
                commands,
                next: None,
                waited: Duration::ZERO,
            },
            outbox: Outbox {
                task,
                replies,
                failed: Cell::new(None),
            },
            counters,
            transaction: None,
            relay: None,
            untold: None,
            finished: Finished::new(),
        }
    }

    /// Works until the connection is gone. What is open then is rolled back.
    pub fn run(mut self) {
        loop {
            let deadline = self.transaction.as_ref().and_then(|it| it.deadline);
            match self.inbox.wait(deadline.map(|(at, _)| at)) {
                Waited::Gone => return,
                Waited::TimedOut => {
                    self.give_up();
                    self.untold = deadline.map(|(_, limit)| timed_out(limit));
                }
                Waited::Command(command) => {
                    let requests = Arc::clone(self.counters.of(&command));
                    let started = Instant::now();
                    self.inbox.waited = Duration::ZERO;
                    let executed = self.execute(command);
                    let time = started.elapsed().saturating_sub(self.inbox.waited);
                    let failed = self.outbox.failed.take();
                    requests.count(time, failed.unwrap_or(End::Done));
                    if executed.is_err() {
                        return;
                    }
                }
            }
        }
    }

    fn give_up(&mut self) {
        self.finished.clear();
        if let Some(transaction) = self.transaction.take() {
            transaction.open.rollback();
        }
    }

    fn execute(&mut self, command: Command) -> Result<(), QueryError> {
        let needs_transaction = !matches!(command, Command::Rollback | Command::Reset);
        if needs_transaction && let Some(failure) = self.untold.take() {
            return self.outbox.send(Vec::new(), Some(Outcome::Failed(failure)));
        }
        match self.relay_for(&command) {
            Ok(None) => {}
            Ok(Some(mut relay)) => {
                if relay.pass(command, &self.outbox)? {
                    self.relay = Some(relay);
                }
                return Ok(());
            }
            Err(failure) => {
                return self.outbox.send(Vec::new(), Some(Outcome::Failed(failure)));
            }
        }
        let outcome = match command {
            Command::Run {
                run,
                result,
                ahead,
                cancel,
            } => return self.query(*run, result, ahead, cancel),
            Command::Pull { rows, result } => {
                let (bytes, outcome) = stream::portion(&mut self.finished, rows, result, true);
                return self.outbox.send(bytes, Some(outcome));
            }
            Command::Discard { rows, result } => {
                stream::portion(&mut self.finished, rows, result, false).1
            }
            Command::Begin(extra) => done(self.begin(&extra)),
            Command::Commit => done(self.commit()),
            Command::Route(route) => done(self.route(&route)),
            Command::Rollback | Command::Reset => {
                self.give_up();
                self.untold = None;
                Outcome::Done(Metadata::default())
            }
        };
        self.outbox.send(Vec::new(), Some(outcome))
    }

    /// The way to the member that is to do it, if that is another one: a transaction that may write runs as a whole at
    /// the member that leads its graph.
    fn relay_for(&mut self, command: &Command) -> Result<Option<Relay>, Failure> {
        let Some(cluster) = self.shared.cluster.clone() else {
            return Ok(None);
        };
        if self.relay.as_ref().is_some_and(Relay::is_open) {
            let is_for_all = matches!(command, Command::Route(_));
            return Ok(self.relay.take_if(|_| !is_for_all));
        }
        let extra = match command {
            Command::Begin(extra) => extra,
            Command::Run { run, .. } if self.transaction.is_none() => &run.extra,
            _ => return Ok(None),
        };
        let keys = ["as_of", "valid_at"];
        let names_state = keys.iter().any(|key| extra.metadata.contains_key(*key));
        let is_reading = extra.mode == Mode::Read || names_state;
        // Only who leads the graph can put a statement into its ledger at once.
        // A private query is charged and stated there, too.
        let is_private = matches!(command, Command::Run { run, .. } if retrograph_cypher::is_private(&run.query));
        let is_projecting =
            matches!(command, Command::Run { run, .. } if uses_projections(&run.query));
        let is_for_leader = is_private || is_projecting || extra::wanted(extra) == Wanted::Receipt;
        let database = &self.shared.database;
        let is_stated = is_for_leader || database.requires_receipts(None);
        if is_reading && !is_stated && !database.has_moved_graphs() {
            return Ok(None);
        }
        let caller = &self.client.caller;
        let identity = caller.acting_as(extra.impersonated.as_deref())?;
        let found = self.targets.locate(extra.database.as_deref(), &identity)?;
        if let Found::Here(target) = &found {
            let is_stated = is_for_leader || database.requires_receipts(Some(&target.graph));
            if (is_reading || target.is_past()) && !is_stated {
                return Ok(None);
            }
            if target.is_system() && cluster.leading_member().is_none() {
                // How the cluster is can be asked at any time.
                return Ok(None);
            }
            if let Command::Run { run, .. } = command {
                target.recall_for(&run.query);
            }
        }
        let graph = found.located();
        if self.client.is_relayed {
            // The member that sent the client here finds out who leads now.
            return match cluster.leader_of(&graph) == Some(cluster.member()) {
                true => Ok(None),
                false => Err(Failure::new(
                    ErrorCode::Unavailable,
                    "this member does not lead the graph any more",
                )),
            };
        }
        let known = Cell::new(self.relay.take());
        cluster.reach_leader(&graph, |leader| {
            let leadership = cluster.leadership(leader, found.graph_name())?;
            let relay = match known.take().and_then(|relay| relay.usable(leader, &graph)) {
                Some(relay) => relay,
                None => Relay::open(&cluster, leader, &graph, &self.client)?,
            };
            Ok(relay.under(leadership))
        })
    }

    /// The target of a transaction, how it is run, and whose rights count.
    fn prepare(&mut self, extra: &Extra) -> Result<(Target, RunOptions, Identity), Failure> {
        let terms = extra::terms(extra)?;
        let identity = self
            .client
            .caller
            .acting_as(extra.impersonated.as_deref())?;
        let target = self.targets.find(extra.database.as_deref(), &identity)?;
        let options = target.options(terms, &self.client.caller)?;
        Ok((target, options, identity))
    }

    fn begin(&mut self, extra: &Extra) -> Result<Metadata, Failure> {
        let (target, mut options, identity) = self.prepare(extra)?;
        let about = About {
            target: &target,
            caller: &self.client.caller,
            identity: &identity,
        };
        let traces = &self.shared.traces;
        let span = traces.transaction(|| extra::parent(extra), &about);
        if let Some(span) = &span {
            Arc::clone(span).follow(&mut options);
        }
        let deadline = options
            .timeout
            .and_then(|limit| Some((Instant::now().checked_add(limit)?, limit)));
        let origin = options.origin.clone();
        let floor = Floor::of(&target.graph, &extra.bookmarks);
        let open = self
            .shared
            .database
            .engine()
            .begin(&target.graph, options)
            .map_err(|error| failures::of_query(&error, ""))?;
        let mut answer = Metadata::default();
        if self.tells_database(extra) {
            answer.add("db").string(&target.name);
        }
        self.transaction = Some(Transaction {
            open,
            target,
            floor,
            deadline,
            notifications: extra.notifications.or(&self.client.notifications),
            origin,
            wanted: extra::wanted(extra),
            span,
        });
        Ok(answer)
    }

    fn tells_database(&self, extra: &Extra) -> bool {
        self.client.version.has_home_database() && extra.database.is_none()
    }

    fn commit(&mut self) -> Result<Metadata, Failure> {
        self.finished.clear();
        let Some(transaction) = self.transaction.take() else {
            return Err(Failure::invalid("no transaction is open"));
        };
        let consistency = bookmark::consistency_of(transaction.open.options());
        let committed = transaction.open.commit();
        let committed = committed.map_err(|error| failures::of_query(&error, ""))?;
        let (floor, graph) = (transaction.floor, &transaction.target.graph);
        let bookmark = floor.bookmark(graph, committed.version, consistency);
        Ok(summaries::of_commit(committed.version.0, bookmark))
    }

    fn route(&mut self, route: &Route) -> Result<Metadata, Failure> {
        let identity = self
            .client
            .caller
            .acting_as(route.impersonated.as_deref())?;
        let found = self
            .targets
            .locate_anywhere(route.database.as_deref(), &identity)?;
        let name = match &found {
            Found::Here(target) => &target.name,
            Found::Elsewhere(name) => name,
        };
        if let (None, Found::Here(target)) = (&self.shared.cluster, &found) {
            bookmark::check(&target.graph, &route.bookmarks)?;
        }
        let address = match (&self.client.advertised, route.context.get("address")) {
            (Some(address), _) | (None, Some(Value::String(address))) => address,
            _ => &self.client.found,
        };
        let is_named = self.client.version.has_route_extra();
        let servers = match &self.shared.cluster {
            None => Servers::only(address),
            Some(cluster) => cluster.servers(address, found.graph_name()),
        };
        // A driver looks the table up by the name that it asked for, which may stand for another.
        let name = route.database.as_deref().unwrap_or(name);
        Ok(routing::table(&servers, is_named.then_some(name)).into())
    }

    /// Runs a query by itself or in the open transaction.
    fn query(
        &mut self,
        run: Run,
        result: Option<i64>,
        ahead: Option<Box<Ahead>>,
        cancel: CancelToken,
    ) -> Result<(), QueryError> {
        let failed =
            |outbox: &Outbox, failure| outbox.send(Vec::new(), Some(Outcome::Failed(failure)));
        let led = self.transaction.as_ref().map_or(Ok(()), |it| {
            it.target.check_leader_for(&run.query, it.open.options())
        });
        let parameters = match led.and_then(|()| parameters::read_all(run.parameters)) {
            Ok(parameters) => parameters,
            Err(failure) => {
                self.give_up();
                return failed(&self.outbox, failure);
            }
        };
        let (autocommit, options) = match &self.transaction {
            Some(_) => (None, None),
            None => match self.prepare(&run.extra) {
                Ok((target, options, identity)) => (Some((target, identity)), Some(options)),
                Err(failure) => return failed(&self.outbox, failure),
            },
        };
        let tells_database = autocommit.is_some() && self.tells_database(&run.extra);
        let (target, filter) = match (&autocommit, &self.transaction) {
            (Some((target, _)), _) => {
                let filter = run.extra.notifications.or(&self.client.notifications);
                (target, filter)
            }
            (None, Some(transaction)) => (&transaction.target, transaction.notifications.clone()),
            (None, None) => return failed(&self.outbox, Failure::invalid("nothing is open")),
        };
        let span = match (&autocommit, &self.transaction) {
            (Some((target, identity)), _) => {
                let about = About {
                    target,
                    caller: &self.client.caller,
                    identity,
                };
                let traces = &self.shared.traces;
                traces.statement(|| extra::parent(&run.extra), true, &about)
            }
            (None, Some(transaction)) => transaction
                .span
                .as_ref()
                .and_then(|transaction| transaction.statement()),
            (None, None) => None,
        };
        let follow = |options: &mut RunOptions| {
            if let Some(span) = span {
                span.follow(options);
            }
        };
        let mut stream = Stream::new(
            &mut self.inbox,
            &self.outbox,
            &mut self.finished,
            self.client.dialect,
            Arc::clone(&target.name),
        );
        stream.result = result;
        stream.ahead = ahead;
        stream.tells_database = tells_database;
        stream.kept_bytes_max = self.client.kept_bytes_max;
        let (scope, mut options, wanted) = match (options, &self.transaction) {
            (Some(options), _) => {
                stream.deadline = options
                    .timeout
                    .and_then(|limit| Some((Instant::now().checked_add(limit)?, limit)));
                (
                    Scope::Alone(&target.graph),
                    options,
                    extra::wanted(&run.extra),
                )
            }
            (None, Some(transaction)) => {
                stream.deadline = transaction.deadline;
                let options = RunOptions {
                    timeout: transaction
                        .deadline
                        .map(|(at, _)| at.saturating_duration_since(Instant::now())),
                    origin: transaction.origin.clone(),
                    ..RunOptions::default()
                };
                let scope = Scope::Within(&transaction.open);
                (scope, options, transaction.wanted)
            }
            (None, None) => return Ok(()),
        };
        options.cancel = Some(cancel);
        follow(&mut options);
        let floor = autocommit
            .is_some()
            .then(|| Floor::of(&target.graph, &run.extra.bookmarks));
        let ran = self.shared.database.run_for(
            wanted,
            scope,
            &run.query,
            &parameters,
            &options,
            &mut stream,
        );
        match ran {
            Ok((summary, receipt)) => {
                let mut summary = summaries::of(
                    &summary,
                    &run.query,
                    target,
                    self.client.version,
                    &filter,
                    floor,
                );
                if let Some(stated) = receipt {
                    let key = match wanted {
                        Wanted::Promise => "promise",
                        _ => "receipt",
                    };
                    summary.add(key).bytes(&stated.receipt);
                    summary.add("opening").bytes(&stated.opening);
                }
                if let (Ended::Kept(rest), Some(result)) = (stream.end(summary), result) {
                    self.finished.insert(result, rest);
                }
            }
            Err(error) => {
                self.untold = stream.fail(failures::of_query(&error, run.query.as_str()));
                self.give_up();
            }
        }
        Ok(())
    }
}

fn timed_out(limit: Duration) -> Failure {
    Failure::new(
        ErrorCode::TimedOut,
        format!(
            "the transaction was given up, as it took longer than {} ms",
            limit.as_millis()
        ),
    )
}

fn done(result: Result<Metadata, Failure>) -> Outcome {
    match result {
        Ok(answer) => Outcome::Done(answer),
        Err(failure) => Outcome::Failed(failure),
    }
}
