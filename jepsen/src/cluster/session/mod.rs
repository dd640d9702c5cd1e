//! A client of one member, which tries nothing again and tells apart what is not done and what is not known.

mod grpc;
mod http;

use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use anyhow::Result;
use retrograph_bolt::Value;
use retrograph_bolt::client::{Answer, Client, ClientError};
use retrograph_bolt::message::request::{AuthToken, Extra, Mode, Request, Run};
use retrograph_bolt::value::Map;
use retrograph_errors::ErrorCode;

use grpc::GrpcConnection;
use http::HttpConnection;

/// The graph that is tested.
pub(crate) const GRAPH: &str = "jepsen";

/// A host that is there accepts a connection within this.
const CONNECT_TIME: Duration = Duration::from_secs(1);

/// An answer that takes longer is not waited for.
const ANSWER_TIME: Duration = Duration::from_secs(10);

/// Why there is no answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Failed {
    /// It was not done and never will be.
    NotDone(String),
    /// Nobody can tell.
    Unknown(String),
}

impl std::fmt::Display for Failed {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::NotDone(why) => write!(f, "not done: {why}"),
            Self::Unknown(why) => write!(f, "not known whether done: {why}"),
        }
    }
}

impl std::error::Error for Failed {}

/// What went wrong with a request, over any protocol.
#[derive(Clone, Debug)]
pub(crate) struct Failure {
    pub(crate) code: String,
    pub(crate) message: String,
    /// No more can be said to the server.
    pub(crate) is_lost: bool,
    /// Drivers repeat the request by themselves.
    pub(crate) is_retried: bool,
    /// Had the request been one that commits, nobody could tell whether it did.
    is_open: bool,
}

impl Failure {
    /// An answer with a code of Neo4j.
    fn of_code(code: String, message: String) -> Self {
        let is = |known: ErrorCode| known.neo4j() == code;
        Self {
            // The server was at fault: it does not say that it did nothing.
            is_open: is(ErrorCode::CommitOutcomeUnknown) || is(ErrorCode::Internal),
            is_retried: is(ErrorCode::NotLeading)
                || code.contains(".TransientError.") && !is(ErrorCode::Terminated),
            is_lost: false,
            code,
            message,
        }
    }

    /// No answer.
    fn lost(code: String, message: String) -> Self {
        Self {
            code,
            message,
            is_lost: true,
            is_retried: false,
            is_open: true,
        }
    }
}

impl From<ClientError> for Failure {
    fn from(error: ClientError) -> Self {
        match error {
            ClientError::Failed { code, message } => Self::of_code(code, message),
            error => Self::lost(error.to_string(), format!("{error:?}")),
        }
    }
}

impl From<Failure> for Failed {
    /// Of a request that would have committed.
    fn from(failure: Failure) -> Self {
        let text = failure.to_string();
        match failure.is_open {
            true => Self::Unknown(text),
            false => Self::NotDone(text),
        }
    }
}

impl std::fmt::Display for Failure {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}: {}", self.code, self.message)
    }
}

impl std::error::Error for Failure {}

/// See the module.
pub(crate) struct Session {
    connection: Connection,
    /// No more can be said to the server.
    pub(crate) is_lost: bool,
    /// The last failure, if it was not taken.
    pub(crate) failure: Option<Failure>,
}

/// How a transaction reads and writes.
pub(crate) fn extra(mode: Mode) -> Extra {
    Extra {
        mode,
        database: Some(GRAPH.to_owned()),
        ..Extra::default()
    }
}

/// The interfaces by which a client runs statements.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Protocol {
    Bolt,
    Grpc,
    Http,
}

/// How the client speaks with its member.
enum Connection {
    Bolt(Box<Client<TcpStream>>),
    Grpc(Box<GrpcConnection>),
    Http(HttpConnection),
}

impl Session {
    /// Opens one over Bolt.
    pub(crate) fn open(address: SocketAddr, user: &AuthToken) -> Result<Self, ClientError> {
        Self::over_bolt(address, user, ANSWER_TIME)
    }

    /// Opens one that waits for each answer for some time.
    pub(crate) fn over(
        protocol: Protocol,
        address: SocketAddr,
        user: &AuthToken,
        patience: Duration,
    ) -> Result<Self, Failure> {
        Ok(match protocol {
            Protocol::Bolt => Self::over_bolt(address, user, patience)?,
            Protocol::Grpc => Self::new(Connection::Grpc(Box::new(GrpcConnection::open(
                address, user, patience,
            )?))),
            Protocol::Http => Self::new(Connection::Http(HttpConnection::new(
                address, user, patience,
            ))),
        })
    }

    fn over_bolt(
        address: SocketAddr,
        user: &AuthToken,
        patience: Duration,
    ) -> Result<Self, ClientError> {
        let socket = TcpStream::connect_timeout(&address, CONNECT_TIME)?;
        socket.set_nodelay(true)?;
        socket.set_read_timeout(Some(patience))?;
        socket.set_write_timeout(Some(patience))?;
        let client = Client::connect(socket, "retrograph-jepsen/1", user.clone())?;
        Ok(Self::new(Connection::Bolt(Box::new(client))))
    }

    /// Opens one over gRPC.
    pub(crate) fn open_grpc(address: SocketAddr, user: &AuthToken) -> Result<Self> {
        Ok(Self::over(Protocol::Grpc, address, user, ANSWER_TIME)?)
    }

    const fn new(connection: Connection) -> Self {
        Self {
            connection,
            is_lost: false,
            failure: None,
        }
    }

    /// Takes note of a failure.
    fn note<T>(&mut self, answer: Result<T, Failure>) -> Result<T, Failure> {
        if let Err(failure) = &answer {
            self.failure = Some(failure.clone());
            self.is_lost |= failure.is_lost;
        }
        answer
    }

    /// Runs a statement by itself.
    pub(crate) fn run(
        &mut self,
        text: &str,
        parameters: Map,
        extra: Extra,
    ) -> Result<Answer, Failed> {
        let answer = match &mut self.connection {
            Connection::Bolt(client) => ask(client, text, parameters, extra),
            Connection::Grpc(connection) => connection.run(text, parameters, &extra),
            Connection::Http(connection) => connection.run(text, &parameters, &extra),
        };
        Ok(self.note(answer)?)
    }

    /// Begins a transaction.
    pub(crate) fn begin(&mut self, extra: Extra) -> Result<(), Failed> {
        let begun = match &mut self.connection {
            Connection::Bolt(client) => say(client, Request::Begin(extra)).map(drop),
            Connection::Grpc(connection) => connection.begin(&extra),
            Connection::Http(connection) => connection.begin(&extra),
        };
        self.before_commit(begun)
    }

    /// Runs a statement of the transaction, which is over if that fails.
    pub(crate) fn continue_with(&mut self, text: &str, parameters: Map) -> Result<Answer, Failed> {
        let answer = match &mut self.connection {
            Connection::Bolt(client) => ask(client, text, parameters, Extra::default()),
            Connection::Grpc(connection) => connection.continue_with(text, parameters),
            Connection::Http(connection) => connection.continue_with(text, &parameters),
        };
        self.before_commit(answer)
    }

    /// Commits the transaction, and returns its bookmark if it has one.
    pub(crate) fn commit(&mut self) -> Result<Option<String>, Failed> {
        let committed = match &mut self.connection {
            Connection::Bolt(client) => {
                say(client, Request::Commit).map(|mut summary| match summary.remove("bookmark") {
                    Some(Value::String(bookmark)) => Some(bookmark),
                    _ => None,
                })
            }
            Connection::Grpc(connection) => connection.commit(),
            Connection::Http(connection) => connection.commit(),
        };
        Ok(self.note(committed)?)
    }

    /// Of a request before the one that would have committed, which was never sent.
    fn before_commit<T>(&mut self, answer: Result<T, Failure>) -> Result<T, Failed> {
        let answer = self.note(answer);
        answer.map_err(|failure| Failed::NotDone(failure.to_string()))
    }
}

fn ask(
    client: &mut Client<TcpStream>,
    text: &str,
    parameters: Map,
    extra: Extra,
) -> Result<Answer, Failure> {
    let run = Run {
        query: text.to_owned(),
        parameters,
        extra,
    };
    client.ask(run)?;
    Ok(client.answer()?)
}

fn say(client: &mut Client<TcpStream>, request: Request) -> Result<Map, Failure> {
    client.send(&[request])?;
    let answer = client.success().map_err(Failure::from);
    answer.map_err(|failure| {
        let mut reset = || {
            client
                .send(&[Request::Reset])
                .and_then(|()| client.success())
        };
        let is_lost = failure.is_lost || reset().is_err();
        Failure { is_lost, ..failure }
    })
}
