//! A connection as a task: between the socket and the worker.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::sync::mpsc;
use std::time::Duration;

use retrograph_bolt::machine::SERVER_SIDE_ROUTING;
use retrograph_bolt::message::request::AuthToken;
use retrograph_bolt::value::map;
use retrograph_bolt::{
    Action, Connection, Dialect, Failure, Metadata, Outcome, Settings, State, Version,
};
use retrograph_engine::{CancelToken, Reservation, Tickets};
use retrograph_errors::ErrorCode;
use retrograph_identity::{Credentials, Secret};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::sync::{mpsc as replies, watch};
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep_until, timeout};
use tracing::{debug, info, warn};

use super::opened::{Opened, PATIENCE};
use super::service::Service;
use super::worker::{Ahead, Client, Command, Counters, Reply, Worker};
use crate::client_certificate::Certified;
use crate::connections::Refusal;
use crate::failures;
use crate::identity::{Access, Identity};
use crate::metrics::End;
use crate::shared_task::SharedTask;
use crate::target::Caller;
use crate::timer::until;
use crate::workers::{STACK_BYTES, WAIT, WorkerPermit};

/// The hint that tells drivers after how many silent seconds to give a connection up.
const RECEIVE_TIMEOUT: &str = "connection.recv_timeout_seconds";
/// How much is read at once.
const READ_BYTES: usize = 16 << 10;

/// Replies of the worker are not taken while this much waits to be sent.
const UNSENT_BYTES_MAX: usize = 256 << 10;

/// What has arrived of messages is not counted up to this.
const INTAKE_BYTES_FREE: usize = 256 << 10;

/// How many replies may wait to be taken.
const REPLIES_MAX: usize = 4;

/// How long a client may take to end what it has begun when the server stops.
const STOP_TIME: Duration = Duration::from_secs(2);

/// How long, and for how many bytes, a connection that is over is read on.
const LINGER: Duration = Duration::from_millis(500);
const LINGER_BYTES_MAX: usize = 1 << 20;

/// Timers and other rare events are looked at when there is nothing to read, write or take; and first once in so many turns,
/// for there may always be.
const TURNS_PER_LOOK: u32 = 16;

/// The other end of a worker.
struct Handle {
    commands: mpsc::Sender<Command>,
    replies: replies::Receiver<Reply>,
}

/// See the module.
pub struct Session {
    service: Arc<Service>,
    /// The task that it runs as, which its worker polls too.
    task: Arc<SharedTask>,
    connection: Connection,
    /// Its name, where the client came to, and where it is.
    name: Arc<str>,
    address: SocketAddr,
    peer: SocketAddr,
    /// Whom its certificate is of, if it has shown one.
    certified: Option<Certified>,
    /// Who has logged in already, at another member or by another protocol.
    introduced: Option<Identity>,
    /// Whether another member sent the client.
    is_relayed: bool,
    counters: Arc<Counters>,
    /// Whom it acts for, once that is known.
    identity: Option<Identity>,
    /// Finds out whom it acts for.
    login: Option<JoinHandle<Result<Identity, Failure>>>,
    login_began: Instant,
    worker: Option<Handle>,
    /// Whether what the worker sends is ignored, up to the outcome of its command.
    is_unwanted: bool,
    /// What RUN is answered, until it is sent, and when that is at the latest.
    opening: Option<(Instant, Arc<Opened>)>,
    /// What waits for a worker, and until when.
    waiting: Vec<Command>,
    waits_until: Instant,
    /// Stops the query that is running, if any.
    cancel: CancelToken,
    authentication_ends: Option<Instant>,
    /// The memory of long rows that wait to be sent.
    rows: Vec<Reservation>,
    /// The memory of long messages that arrive.
    intake: Option<Reservation>,
    /// Why it is not let in, whoever it is.
    refusal: Option<Refusal>,
}

/// Why a connection's loop turns.
enum Event {
    Read(io::Result<usize>),
    Written(io::Result<usize>),
    Flushed(io::Result<()>),
    Reply(Option<Reply>),
    /// RUN is to be answered, without rows if need be.
    Due,
    LoggedIn(Result<Identity, Failure>),
    /// There is a worker for what waits, or there will be none.
    WorkerPermit(Option<WorkerPermit>),
    /// The client did not authenticate in time.
    Late,
    /// The client does not read.
    Stalled,
    Idle,
    /// The client has waited for a while, and is to hear that the server lives.
    Silent,
    /// The server stops.
    Stop,
    /// The client's time to end what it has begun is over.
    Stopped,
}

impl Session {
    pub fn new(
        service: Arc<Service>,
        connection_id: String,
        [address, peer]: [SocketAddr; 2],
        certified: Option<Certified>,
        refusal: Option<Refusal>,
    ) -> Self {
        let name = connection_id.as_str().into();
        let mut hints = map([(SERVER_SIDE_ROUTING, true)]);
        if let Some(seconds) = service.driver_timeout() {
            hints.insert(
                RECEIVE_TIMEOUT.to_owned(),
                retrograph_bolt::Value::Int(seconds.into()),
            );
        }
        let connection = Connection::new(Settings {
            agent: service.options.agent.clone(),
            connection_id,
            hints,
            limits: service.options.limits,
        });
        Self {
            counters: Arc::clone(&service.counters),
            service,
            task: SharedTask::new(),
            connection,
            name,
            address,
            peer,
            certified,
            introduced: None,
            is_relayed: false,
            identity: None,
            login: None,
            login_began: Instant::now(),
            worker: None,
            is_unwanted: false,
            opening: None,
            waiting: Vec::new(),
            waits_until: Instant::now(),
            cancel: CancelToken::new(),
            authentication_ends: None,
            rows: Vec::new(),
            intake: None,
            refusal,
        }
    }

    /// The connection of a client that another member has recognised.
    pub fn relayed(self, client: Identity) -> Self {
        Self {
            introduced: Some(client),
            is_relayed: true,
            ..self
        }
    }

    /// The connection of a client that has logged in by another protocol.
    pub fn translated(self, client: Identity, counters: Arc<Counters>) -> Self {
        Self {
            introduced: Some(client),
            counters,
            ..self
        }
    }

    /// Serves the connection until it is over.
    pub fn serve(
        self,
        socket: impl AsyncRead + AsyncWrite + Send + 'static,
        stop: watch::Receiver<bool>,
    ) -> impl Future<Output = ()> {
        let (reader, writer) = tokio::io::split(socket);
        Arc::clone(&self.task).run(self.run(reader, writer, stop))
    }

    async fn run<R, W>(mut self, mut reader: R, mut writer: W, mut stop: watch::Receiver<bool>)
    where
        R: AsyncRead + Unpin,
        W: AsyncWrite + Unpin,
    {
        debug!(connection = &*self.name, peer = %self.peer, "connected");
        let mut input = vec![0; READ_BYTES];
        let mut unsent: Vec<u8> = Vec::new();
        let mut sent = 0;
        // Bytes that TLS holds back are not sent before they are flushed.
        let mut is_unflushed = false;
        let mut moved = Instant::now();
        // When the client last heard something, or began to wait.
        let mut spoke = moved;
        // When the client last took something, or there was nothing to take.
        let mut taken = Instant::now();
        let stall = self.service.options.stall;
        // A member that has passed a client on sends these signs of life itself.
        let silence_max = self
            .service
            .driver_timeout()
            .filter(|_| self.introduced.is_none())
            .map(|seconds| Duration::from_secs(seconds.into()) / 5);
        // Until when the client may end what it has begun, once the server stops.
        let mut stops_at = None;
        let mut stopping = pin!(stop.changed());
        let mut due_timer = pin!(sleep_until(moved));
        let mut limit_timer = pin!(sleep_until(moved));
        let mut wanted_timer = pin!(sleep_until(moved));
        for turn in (0..TURNS_PER_LOOK).cycle() {
            self.act();
            self.take_in();
            if sent == unsent.len() {
                self.rows.clear();
                unsent = self.connection.take_output();
                sent = 0;
                moved = Instant::now();
                if !is_unflushed {
                    taken = moved;
                }
            }
            let is_sending = sent < unsent.len();
            if self.connection.is_closed() && !is_sending && !is_unflushed {
                break;
            }
            if stops_at.is_some() && !is_sending && !is_unflushed && !self.has_begun() {
                break;
            }
            let is_idle = self.worker.is_some()
                && !is_sending
                && !self.connection.is_busy()
                && self.connection.state() == Some(State::Ready);
            let is_writing = is_sending || is_unflushed;
            let event = {
                let worker = self.worker.as_mut();
                let worker = worker.filter(|_| unsent.len() - sent < UNSENT_BYTES_MAX);
                let frequent = pin!(async {
                    let output = async {
                        match is_sending {
                            true => Event::Written(writer.write(&unsent[sent..]).await),
                            false => Event::Flushed(writer.flush().await),
                        }
                    };
                    let takes_reply = worker.is_some();
                    let wants_input = self.connection.wants_input();
                    tokio::select! {
                        event = output, if is_writing => event,
                        reply = async { worker?.replies.recv().await }, if takes_reply => Event::Reply(reply),
                        read = reader.read(&mut input), if wants_input => Event::Read(read),
                        else => std::future::pending().await,
                    }
                });
                let rare = pin!(async {
                    let idle_ends = is_idle.then(|| moved + self.service.options.worker_idle);
                    let limits = [
                        (stops_at, Event::Stopped),
                        (self.authentication_ends, Event::Late),
                        (is_writing.then(|| taken + stall), Event::Stalled),
                        (idle_ends, Event::Idle),
                        (
                            silence_max
                                .filter(|_| !is_writing && self.connection.is_busy())
                                .map(|silence| spoke + silence),
                            Event::Silent,
                        ),
                    ];
                    let limits = limits.into_iter().filter(|(at, _)| at.is_some());
                    let (limit, reached) = limits
                        .min_by_key(|(at, _)| *at)
                        .unwrap_or((None, Event::Idle));
                    let due = self.opening.as_ref().map(|(at, _)| *at);
                    let workers = &self.service.shared.workers;
                    let login = self.login.as_mut();
                    let logs_in = login.is_some();
                    tokio::select! {
                        _ = &mut stopping, if stops_at.is_none() => Event::Stop,
                        () = until(limit_timer.as_mut(), limit) => reached,
                        () = until(due_timer.as_mut(), due) => Event::Due,
                        login = async { login?.await.ok() }, if logs_in => {
                            Event::LoggedIn(login.unwrap_or_else(|| Err(login_failed())))
                        }
                        permit = workers.permit_until(self.waits_until), if !self.waiting.is_empty() => {
                            Event::WorkerPermit(permit)
                        }
                        () = workers.wanted(wanted_timer.as_mut(), moved), if is_idle => Event::Idle,
                    }
                });
                match turn {
                    0 => first_of(rare, frequent).await,
                    _ => first_of(frequent, rare).await,
                }
            };
            match event {
                Event::Read(Ok(0) | Err(_)) | Event::Written(Ok(0) | Err(_)) => break,
                Event::Flushed(Err(_)) | Event::Stopped => break,
                Event::Flushed(Ok(())) => {
                    is_unflushed = false;
                    taken = Instant::now();
                }
                Event::Stop => stops_at = Some(Instant::now() + STOP_TIME),
                Event::Late => {
                    info!(connection = &*self.name, peer = %self.peer, "closed, as nobody logged in in time");
                    break;
                }
                Event::Stalled => {
                    warn!(
                        connection = &*self.name,
                        peer = %self.peer,
                        seconds = stall.as_secs_f64(),
                        "closed, as the client read nothing of what was sent to it"
                    );
                    break;
                }
                Event::Read(Ok(read)) => {
                    moved = Instant::now();
                    if !self.connection.is_busy() {
                        spoke = moved;
                    }
                    self.connection.receive(&input[..read]);
                }
                Event::Written(Ok(written)) => {
                    moved = Instant::now();
                    (taken, spoke) = (moved, moved);
                    is_unflushed = true;
                    sent += written;
                }
                Event::Due => {
                    let opened = self.opening.take().and_then(|(_, opened)| opened.take());
                    self.open(opened);
                }
                Event::Reply(Some(reply)) => {
                    self.opening = None;
                    self.answer(reply);
                    // What waits is sent before more is asked for; what comes now goes behind it.
                    if sent > 0 {
                        unsent.drain(..sent);
                        sent = 0;
                    }
                    unsent.append(&mut self.connection.take_output());
                }
                Event::Reply(None) => {
                    self.worker = None;
                    let failure = Failure::new(
                        ErrorCode::Internal,
                        "the thread that ran the query has failed",
                    );
                    self.connection.complete(Outcome::Failed(failure));
                }
                Event::LoggedIn(result) => {
                    self.login = None;
                    let outcome = match result {
                        Ok(identity) => {
                            self.identity = Some(identity);
                            Outcome::Done(self.logged_in())
                        }
                        Err(failure) => Outcome::Failed(failure),
                    };
                    self.count_login(&outcome);
                    self.connection.complete(outcome);
                }
                Event::WorkerPermit(permit) => {
                    self.worker = permit.and_then(|permit| self.start_worker(permit));
                    let waiting = std::mem::take(&mut self.waiting);
                    match &self.worker {
                        Some(worker) => {
                            for command in waiting {
                                let _ = worker.commands.send(command);
                            }
                        }
                        None => {
                            self.opening = None;
                            self.connection.complete(Outcome::Failed(too_busy()));
                        }
                    }
                }
                Event::Idle => self.worker = None,
                Event::Silent => {
                    spoke = Instant::now();
                    self.connection.send_noop();
                }
            }
        }
        debug!(connection = &*self.name, "over");
        // The worker sees that nobody waits any more, and rolls back.
        self.cancel.cancel();
        self.worker = None;
        let _ = timeout(LINGER, writer.shutdown()).await;
        linger(&mut reader, &mut input).await;
    }

    /// Whether the client has begun something whose end it would not learn if the connection broke.
    fn has_begun(&self) -> bool {
        let is_open = |state| {
            matches!(
                state,
                State::Streaming | State::TxReady | State::TxStreaming
            )
        };
        self.connection.is_busy() || self.connection.state().is_some_and(is_open)
    }

    /// Takes memory for what has arrived, if that is much; gives up if there is none.
    fn take_in(&mut self) {
        let held = self.connection.held_bytes();
        if held <= INTAKE_BYTES_FREE {
            self.intake = None;
            return;
        }
        let Some(identity) = &self.identity else {
            // What strangers send is limited to less.
            return;
        };
        let memory = match self.intake.take() {
            Some(memory) => Ok(memory),
            None => {
                let client = self.service.shared.turns.client(identity, &"".into());
                client.ticket().map(Reservation::of)
            }
        };
        let covered = memory.and_then(|memory| {
            let memory = self.intake.insert(memory);
            Ok(memory.cover("A message of the client", held)?)
        });
        if let Err(error) = covered {
            warn!(connection = &*self.name, peer = %self.peer, "a message was refused for want of memory");
            self.connection.give_up(&failures::of_query(&error, ""));
            self.intake = None;
        }
    }

    /// Does what is to be done.
    fn act(&mut self) {
        while let Some(action) = self.connection.next_action() {
            let command = match action {
                Action::StartTimer(time) => {
                    self.authentication_ends = Some(Instant::now() + time);
                    continue;
                }
                Action::StopTimer => {
                    self.authentication_ends = None;
                    continue;
                }
                Action::Authenticate(token) => {
                    if let Some(refusal) = self.refusal {
                        let failure = Failure::new(ErrorCode::Overloaded, refusal.to_string());
                        self.connection.complete(Outcome::Failed(failure));
                        continue;
                    }
                    if let Some(client) = &self.introduced {
                        self.identity = Some(client.clone());
                        self.connection.complete(Outcome::Done(Metadata::default()));
                        continue;
                    }
                    let shared = Arc::clone(&self.service.shared);
                    let address = self.peer.ip();
                    let certified = self.certified.clone();
                    // A password takes its time on purpose.
                    self.login_began = Instant::now();
                    self.login = Some(tokio::task::spawn_blocking(move || {
                        log_in(&shared.access, &token, certified.as_ref(), address)
                    }));
                    continue;
                }
                Action::Logoff => {
                    self.identity = None;
                    // It acts for whom it was started for.
                    self.worker = None;
                    self.connection.complete(Outcome::Done(Metadata::default()));
                    continue;
                }
                Action::Interrupt => {
                    self.cancel.cancel();
                    if !self.waiting.is_empty() {
                        self.waiting.clear();
                        self.opening = None;
                        let failure =
                            Failure::new(ErrorCode::Terminated, "the request was interrupted");
                        self.connection.complete(Outcome::Failed(failure));
                    }
                    continue;
                }
                Action::Close { .. } => continue,
                Action::Run { run, result } => {
                    // One token for all of a transaction: the first result may still be running when
                    // the second is asked for.
                    if result.is_none() || self.cancel.is_cancelled() {
                        self.cancel = CancelToken::new();
                    }
                    Command::Run {
                        run,
                        result,
                        ahead: self.ahead(),
                        cancel: self.cancel.clone(),
                    }
                }
                Action::Begin(extra) => Command::Begin(extra),
                Action::Commit => Command::Commit,
                Action::Rollback => Command::Rollback,
                Action::Route(route) => Command::Route(route),
                Action::Reset if self.worker.is_none() => {
                    // Nothing is open.
                    self.connection.complete(Outcome::Done(Metadata::default()));
                    continue;
                }
                Action::Pull { rows, result } => Command::Pull { rows, result },
                Action::Discard { rows, result } => Command::Discard { rows, result },
                Action::Reset => Command::Reset,
            };
            self.command(command);
        }
    }

    /// What the client has asked for together with the query that it runs.
    fn ahead(&mut self) -> Option<Box<Ahead>> {
        let command = self.connection.ahead().and_then(Command::on_rows)?;
        let opened = Arc::default();
        self.opening = Some((Instant::now() + PATIENCE, Arc::clone(&opened)));
        Some(Box::new(Ahead { command, opened }))
    }

    /// Takes what the worker has.
    fn answer(&mut self, reply: Reply) {
        self.open(reply.opened);
        if self.is_unwanted {
            self.is_unwanted = reply.outcome.is_none();
            return;
        }
        self.rows.extend(reply.memory);
        self.connection.records(&reply.records);
        if let Some(outcome) = reply.outcome {
            self.connection.complete(outcome);
        }
    }

    /// Answers RUN whose rows the worker goes on to.
    fn open(&mut self, opened: Option<Metadata>) {
        if let Some(opened) = opened {
            self.connection.complete(Outcome::Done(opened));
            // The client may have had the rows ignored meanwhile.
            self.is_unwanted = !self.connection.is_streaming();
            if !self.is_unwanted {
                self.connection.next_action();
            }
        }
    }

    fn count_login(&self, outcome: &Outcome) {
        let end = match outcome {
            Outcome::Failed(failure) => End::of(failure.code),
            _ => End::Done,
        };
        if end != End::Done {
            let metrics = &self.service.shared.metrics;
            metrics.failed_logins.fetch_add(1, Ordering::Relaxed);
            warn!(connection = &*self.name, peer = %self.peer, "a login failed");
        }
        let login = &self.counters.login;
        login.count(self.login_began.elapsed(), end);
    }

    fn logged_in(&self) -> Metadata {
        let mut answer = Metadata::default();
        if let Some(address) = &self.service.options.advertised
            && self
                .connection
                .version()
                .is_some_and(Version::has_home_database)
        {
            answer.add("advertised_address").string(address);
        }
        answer
    }

    fn command(&mut self, command: Command) {
        if self.worker.is_none() {
            let Some(permit) = self.service.shared.workers.permit() else {
                self.waiting.push(command);
                self.waits_until = Instant::now() + WAIT;
                return;
            };
            self.worker = self.start_worker(permit);
        }
        match &self.worker {
            // If the worker has failed, the end of its replies says so.
            Some(worker) => drop(worker.commands.send(command)),
            None => self.connection.complete(Outcome::Failed(too_busy())),
        }
    }

    fn start_worker(&self, permit: WorkerPermit) -> Option<Handle> {
        let (version, dialect) = self.known()?;
        let identity = self.identity.clone()?;
        let hello = self.connection.hello().cloned().unwrap_or_default();
        let client = Client {
            caller: Caller {
                protocol: self.counters.protocol,
                connection: Arc::clone(&self.name),
                peer: self.peer.to_string().into(),
                identity,
                user_agent: hello.user_agent.into(),
            },
            version,
            dialect,
            notifications: hello.notifications,
            is_relayed: self.is_relayed,
            advertised: self.service.options.advertised.clone(),
            found: self.found(),
            kept_bytes_max: self.service.options.kept_bytes_max,
        };
        let (command_sender, commands) = mpsc::channel();
        let (reply_sender, replies) = replies::channel(REPLIES_MAX);
        let worker = Worker::new(
            Arc::clone(&self.service.shared),
            client,
            Arc::clone(&self.counters),
            Arc::clone(&self.task),
            commands,
            reply_sender,
        );
        let spawned = std::thread::Builder::new()
            .name("retrograph-bolt".to_owned())
            .stack_size(STACK_BYTES)
            .spawn(move || {
                let _permit = permit;
                worker.run();
            });
        spawned.ok().map(|_| Handle {
            commands: command_sender,
            replies,
        })
    }

    fn known(&self) -> Option<(Version, Dialect)> {
        Some((self.connection.version()?, self.connection.dialect()?))
    }

    /// Where the client found the server.
    fn found(&self) -> String {
        let routing = self
            .connection
            .hello()
            .and_then(|hello| hello.routing.as_ref());
        match routing.and_then(|routing| routing.get("address")) {
            Some(retrograph_bolt::Value::String(address)) => address.clone(),
            _ => self.address.to_string(),
        }
    }
}

/// What comes first. The second is polled only if the first is not ready.
async fn first_of<T>(first: impl Future<Output = T>, second: impl Future<Output = T>) -> T {
    tokio::select! {
        biased;
        output = first => output,
        output = second => output,
    }
}

/// Whom a token belongs to.
fn log_in(
    access: &Access,
    token: &AuthToken,
    certified: Option<&Certified>,
    address: IpAddr,
) -> Result<Identity, Failure> {
    Identity::of(access, || credentials(token, certified), address)
}

fn credentials(token: &AuthToken, certified: Option<&Certified>) -> Result<Credentials, Failure> {
    let secret = || Secret::from(token.credentials.clone().unwrap_or_default());
    if let ("none", Some(certified)) = (token.scheme.as_str(), certified) {
        return Ok(certified.credentials());
    }
    match (token.scheme.as_str(), &token.principal) {
        ("basic", Some(user)) => Ok(Credentials::Basic {
            user: user.clone(),
            secret: secret(),
        }),
        ("bearer", _) => Ok(Credentials::Bearer(secret())),
        ("none", _) => Err(Failure::new(
            ErrorCode::Unauthenticated,
            "this server asks who you are: log in with a user and a password, an API key, or a \
             certificate that names a user",
        )),
        (scheme, _) => Err(Failure::new(
            ErrorCode::Unauthenticated,
            format!("the scheme `{scheme}` is not known here; `basic` and `bearer` are"),
        )),
    }
}

/// What a client is told for which there is no worker.
fn too_busy() -> Failure {
    Failure::new(
        ErrorCode::Unavailable,
        "too many connections run queries at the same time; try again",
    )
}

fn login_failed() -> Failure {
    Failure::new(
        ErrorCode::Internal,
        "the thread that looked up the user has failed",
    )
}

/// Reads on for a moment: a socket that is closed with bytes unread takes back what it has just sent, and
/// the client would not learn what was wrong.
async fn linger(reader: &mut (impl AsyncRead + Unpin), input: &mut [u8]) {
    let read_all = async {
        let mut read = 0;
        while read < LINGER_BYTES_MAX {
            match reader.read(input).await {
                Ok(0) | Err(_) => break,
                Ok(bytes) => read += bytes,
            }
        }
    };
    let _ = timeout(LINGER, read_all).await;
}
