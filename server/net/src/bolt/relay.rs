//! Transactions that another member has to run: those that may write a graph that it leads, and all on a graph that is
//! not here.
//!
//! The worker hands over what its client wants as Bolt, to a connection that the other member serves like that of any
//! client, and passes on what comes back. Who the client is was found out here; the other member is told. If that
//! member is lost before it has answered a commit, it is [found out](Forwarded::settle) here what became of that.

use std::io::{self, Read, Write};
use std::sync::Arc;

use futures_util::FutureExt as _;
use retrograph_bolt::client::{Client, ClientError, anonymous};
use retrograph_bolt::message::request::{Extra, Hello, Mode, Portion, Request};
use retrograph_bolt::message::response::Received;
use retrograph_bolt::{Failure, Metadata, Outcome, Value};
use retrograph_cluster::forwarding::{Addressee, AtStake, Forwarded, unreachable};
use retrograph_cluster::{Cluster, Leadership, Located, Tag};
use retrograph_engine::{CancelToken, QueryError};
use retrograph_errors::ErrorCode;
use retrograph_members::MemberStream;
use retrograph_raft::MemberId;
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use super::worker::{Client as Caller, Command, Outbox, Reply};
use super::{extra, summaries};
use crate::identity::Recognised;
use crate::relayed::About;

/// How many bytes of rows are passed on at once.
const ROWS_BYTES: usize = 64 << 10;

/// The patch of Bolt 4.3 and 4.4 by which instants are sent in UTC.
const UTC_PATCH: &str = "utc";

/// What the other member is told about a client.
#[derive(Serialize, Deserialize)]
pub struct Introduction {
    /// Who it is.
    pub client: Recognised,
    /// Its connection.
    pub connection: String,
}

/// What of the client runs at the other member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Open {
    Nothing,
    /// A statement by itself whose rows are not all taken.
    Statement,
    Transaction,
}

/// A way to another member for one client.
pub struct Relay {
    link: Client<Blocking>,
    open: Open,
    /// That of the graph that the next transaction is about.
    leadership: Option<Leadership>,
    /// Whether the open transaction may write, and its tag.
    writes: Option<Option<Tag>>,
}

/// A stream as a thread reads and writes it, until the client does not want it any more.
struct Blocking {
    stream: MemberStream,
    forwarded: Forwarded,
    cancel: CancelToken,
}

impl Blocking {
    /// Whether the other end is there, while nothing is expected of it.
    fn is_alive(&mut self) -> bool {
        // Nothing comes unasked but the end. A timeout, even of no time, would wait for the next millisecond.
        self.stream.read(&mut [0]).now_or_never().is_none()
    }

    fn wait<T>(
        &mut self,
        io: impl AsyncFnOnce(&mut MemberStream) -> io::Result<T>,
    ) -> io::Result<T> {
        let Self {
            stream,
            forwarded,
            cancel,
        } = self;
        let heard = forwarded.hear(io(stream), || cancel.is_cancelled());
        forwarded
            .cluster
            .runtime()
            .block_on(heard)
            .unwrap_or_else(|| Err(io::Error::other("another member leads")))
    }
}

impl Read for Blocking {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.wait(async |stream| stream.read(buffer).await)
    }
}

impl Write for Blocking {
    fn write(&mut self, buffer: &[u8]) -> io::Result<usize> {
        // What was written in part is not known if it is given up, so only `write` is, which writes once.
        let written = self.wait(async |stream| stream.write(buffer).await)?;
        self.flush()?;
        Ok(written)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.wait(async |stream| stream.flush().await)
    }
}

/// Why nothing came of a request.
enum Lost {
    /// The other member says so.
    Failed(Failure),
    /// The way to it is gone.
    Gone(ClientError),
}

impl From<ClientError> for Lost {
    fn from(error: ClientError) -> Self {
        Self::Gone(error)
    }
}

impl Relay {
    /// Opens a way to the member that leads a graph, for a client.
    pub fn open(
        cluster: &Arc<Cluster>,
        leader: MemberId,
        graph: &Located,
        caller: &Caller,
    ) -> Result<Self, Failure> {
        let introduction = Introduction {
            client: caller.caller.identity.recognised()?,
            connection: format!("{} {}", caller.caller.connection, caller.caller.peer),
        };
        let about = About::Bolt(introduction);
        let stream = cluster.stream_to(leader, &about);
        let stream = cluster
            .runtime()
            .block_on(stream)
            .map_err(|reason| unreachable(leader, reason))?;
        let stream = Blocking {
            stream,
            forwarded: Forwarded {
                cluster: Arc::clone(cluster),
                member: leader,
                addressee: Addressee::Leader(graph.clone()),
                at_stake: AtStake::Nothing,
            },
            cancel: CancelToken::new(),
        };
        let hello = Hello {
            user_agent: caller.caller.user_agent.to_string(),
            patches: match caller.dialect.utc {
                true => vec![UTC_PATCH.to_owned()],
                false => Vec::new(),
            },
            notifications: caller.notifications.clone(),
            ..Hello::default()
        };
        let link = Client::agree(stream, caller.version)
            .and_then(|link| link.introduce(hello, anonymous()))
            .map_err(|error| unreachable(leader, error))?;
        Ok(Self {
            link,
            open: Open::Nothing,
            leadership: None,
            writes: None,
        })
    }

    /// The same way, if it leads to this member and is still there.
    pub fn usable(mut self, leader: MemberId, graph: &Located) -> Option<Self> {
        let stream = self.link.stream();
        stream.forwarded.addressee = Addressee::Leader(graph.clone());
        (stream.forwarded.member == leader && stream.is_alive()).then_some(self)
    }

    /// The same, for a transaction that is to commit under a leadership.
    pub fn under(self, leadership: Option<Leadership>) -> Self {
        Self { leadership, ..self }
    }

    /// Whether something of the client is open there, so that it has to hear what comes next.
    pub fn is_open(&self) -> bool {
        self.open != Open::Nothing
    }

    /// Has the other member do what the client wants, and passes the answer on. False if the way is of no more use.
    pub fn pass(&mut self, mut command: Command, outbox: &Outbox) -> Result<bool, QueryError> {
        if matches!(command, Command::Reset) {
            self.open = Open::Nothing;
            let is_usable = self.reset();
            outbox.send(Vec::new(), Some(Outcome::Done(Metadata::default())))?;
            return Ok(is_usable);
        }
        self.note(&mut command);
        let lost = match self.try_pass(command, outbox)? {
            Ok(()) => return Ok(true),
            Err(lost) => lost,
        };
        self.open = Open::Nothing;
        let (outcome, is_usable) = match lost {
            Lost::Failed(failure) => (Outcome::Failed(failure), self.reset()),
            Lost::Gone(_) if self.link.stream().cancel.is_cancelled() => {
                let failure = Failure::new(ErrorCode::Terminated, "the request was interrupted");
                (Outcome::Failed(failure), false)
            }
            Lost::Gone(error) => match self.link.stream().forwarded.settle(error) {
                Ok(commit) => (
                    Outcome::Done(summaries::of_commit(commit.version, commit.bookmark)),
                    false,
                ),
                Err(failure) => (Outcome::Failed(failure), false),
            },
        };
        outbox.send(Vec::new(), Some(outcome))?;
        Ok(is_usable)
    }

    /// Notes what is at stake with a command, and tags what it begins.
    fn note(&mut self, command: &mut Command) {
        let cluster = Arc::clone(&self.link.stream().forwarded.cluster);
        let at_stake = match command {
            Command::Run { run, .. } if self.open != Open::Transaction => match run.extra.mode {
                Mode::Read => AtStake::Nothing,
                Mode::Write => {
                    AtStake::statement(&cluster, self.tag(&mut run.extra), run.query.clone())
                }
            },
            Command::Begin(extra) => {
                self.writes = (extra.mode == Mode::Write).then(|| self.tag(extra));
                AtStake::Nothing
            }
            Command::Commit => self
                .writes
                .take()
                .map_or(AtStake::Nothing, |tag| AtStake::commit(&cluster, tag)),
            _ => return,
        };
        self.link.stream().forwarded.at_stake = at_stake;
    }

    fn tag(&self, extra: &mut Extra) -> Option<Tag> {
        let token = match extra.metadata.get("token") {
            Some(Value::String(token)) => Some(token.as_str()),
            _ => None,
        };
        let tag = self.leadership?.tag(token);
        let text = Value::String(tag.to_string());
        extra.metadata.insert(extra::TAG.to_owned(), text);
        Some(tag)
    }

    fn try_pass(
        &mut self,
        command: Command,
        outbox: &Outbox,
    ) -> Result<Result<(), Lost>, QueryError> {
        let (request, then) = match command {
            Command::Run {
                run, ahead, cancel, ..
            } => {
                self.link.stream().cancel = cancel;
                (
                    Request::Run(*run),
                    ahead.and_then(|ahead| portion(&ahead.command)),
                )
            }
            Command::Begin(extra) => (Request::Begin(*extra), None),
            Command::Commit => (Request::Commit, None),
            Command::Rollback => (Request::Rollback, None),
            Command::Pull { .. } | Command::Discard { .. } => {
                return match self.link.send(portion(&command).as_slice()) {
                    Ok(()) => self.rows(outbox),
                    Err(error) => Ok(Err(error.into())),
                };
            }
            // These are not passed on as they are.
            Command::Reset | Command::Route(_) => return Ok(Ok(())),
        };
        let opens = match request {
            Request::Run(_) if self.open != Open::Transaction => Open::Statement,
            Request::Run(_) | Request::Begin(_) => Open::Transaction,
            _ => Open::Nothing,
        };
        let has_rows = then.is_some();
        let answer = match self.ask(&Vec::from_iter([request].into_iter().chain(then))) {
            Ok(answer) => answer,
            Err(lost) => return Ok(Err(lost)),
        };
        self.open = opens;
        if has_rows {
            outbox.send_reply(Reply::opened(answer))?;
            return self.rows(outbox);
        }
        outbox.send(Vec::new(), Some(Outcome::Done(answer))).map(Ok)
    }

    /// Sends requests together, and gives the answer to the first.
    fn ask(&mut self, requests: &[Request]) -> Result<Metadata, Lost> {
        self.link.send(requests)?;
        let mut received = self.link.receive()?;
        // Rows may have been asked for together with a statement that has failed.
        if matches!((requests, &received), ([Request::Reset], Received::Ignored)) {
            received = self.link.receive()?;
        }
        match received {
            Received::Success(mut answer) => {
                // The client's own connection tells the number of a result.
                answer.remove("qid");
                Ok(answer.into())
            }
            other => Err(lost(other)),
        }
    }

    /// Passes the rows that were asked for on as they are.
    fn rows(&mut self, outbox: &Outbox) -> Result<Result<(), Lost>, QueryError> {
        loop {
            let mut rows = Vec::new();
            let end = match self.link.receive_rows(&mut rows, ROWS_BYTES) {
                Ok(end) => end,
                Err(error) => return Ok(Err(error.into())),
            };
            let outcome = match end {
                None => None,
                Some(Received::Success(mut metadata)) => {
                    let has_more = metadata.remove("has_more") == Some(Value::Bool(true));
                    if !has_more && self.open == Open::Statement {
                        self.open = Open::Nothing;
                    }
                    let metadata = metadata.into();
                    Some(Outcome::Portion { has_more, metadata })
                }
                Some(other) => {
                    outbox.send(rows, None)?;
                    return Ok(Err(lost(other)));
                }
            };
            let is_over = outcome.is_some();
            outbox.send(rows, outcome)?;
            if is_over {
                return Ok(Ok(()));
            }
        }
    }

    /// Makes the connection ready again. False if it is gone.
    fn reset(&mut self) -> bool {
        self.link.stream().cancel = CancelToken::new();
        let reset = self.ask(&[Request::Reset]);
        reset.is_ok()
    }
}

fn portion(command: &Command) -> Option<Request> {
    match *command {
        Command::Pull { rows, result } => Some(Request::Pull(Portion { rows, result })),
        Command::Discard { rows, result } => Some(Request::Discard(Portion { rows, result })),
        _ => None,
    }
}

fn lost(received: Received) -> Lost {
    let Received::Failure(failure) = received else {
        let message = format!("it answers with {received:?}");
        return Lost::Gone(ClientError::Protocol(message));
    };
    Lost::Failed(Failure::of_map(&failure))
}
