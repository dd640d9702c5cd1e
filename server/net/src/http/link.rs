//! A Bolt connection to this process, over a pipe in memory.
//!
//! Dropping the link closes the connection, which cancels its query and rolls back its transaction. The pipe is small, so
//! a client that does not read its response holds up its own query.

use std::ops::Range;
use std::sync::Arc;

use retrograph_bolt::chunk::{Dechunker, write_message};
use retrograph_bolt::client::anonymous;
use retrograph_bolt::limits::MessageLimits;
use retrograph_bolt::message::request::{Hello, Request};
use retrograph_bolt::message::response::Received;
use retrograph_bolt::pack::Decoder;
use retrograph_bolt::value::map;
use retrograph_bolt::{Failure, Map, Version};
use retrograph_errors::ErrorCode;
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream};

use super::api::Connection;
use crate::bolt::Translated;
use crate::identity::Identity;

const VERSION: Version = Version::new(5, 8);

/// The start of a connection that offers only [`VERSION`].
const HANDSHAKE: [u8; 20] = [
    0x60,
    0x60,
    0xB0,
    0x17,
    0,
    0,
    VERSION.minor,
    VERSION.major,
    0,
    0,
    0,
    0,
    0,
    0,
    0,
    0,
    0,
    0,
    0,
    0,
];

/// How much the pipe holds, and how much is read at once.
const PIPE_BYTES: usize = 32 << 10;

/// The server has limited its own messages already. The deepest is a plan, with two levels for each operator.
const LIMITS: MessageLimits = MessageLimits {
    bytes_max: usize::MAX,
    depth_max: 5_000,
    memory_bytes_max: usize::MAX,
};

/// See the module.
pub(super) struct Link {
    pipe: DuplexStream,
    buffer: Box<[u8]>,
    unread: Range<usize>,
    dechunker: Dechunker,
}

impl Link {
    /// Opens a connection for a client that has logged in.
    pub(super) async fn open(
        connection: &Connection,
        identity: Identity,
        user_agent: &str,
    ) -> Result<Self, Failure> {
        let (mut pipe, served) = tokio::io::duplex(PIPE_BYTES);
        let client = Translated {
            connection: connection.name.clone(),
            peer: connection.peer,
            identity,
            counters: Arc::clone(&connection.api.counters),
        };
        let bolt = Arc::clone(&connection.api.bolt);
        tokio::spawn(bolt.serve_translated(client, served, connection.stop.clone()));
        pipe.write_all(&HANDSHAKE).await.map_err(|_| closed())?;
        pipe.read_exact(&mut [0; 4]).await.map_err(|_| closed())?;
        let mut link = Self {
            pipe,
            buffer: vec![0; PIPE_BYTES].into(),
            unread: 0..0,
            dechunker: Dechunker::default(),
        };
        let hello = Hello {
            user_agent: user_agent.to_owned(),
            bolt_agent: map([("product", user_agent)]),
            ..Hello::default()
        };
        link.ask(Request::Hello(hello)).await?;
        link.ask(Request::Logon(anonymous())).await?;
        Ok(link)
    }

    /// Sends requests together.
    pub(super) async fn send(&mut self, requests: Vec<Request>) {
        let mut out = Vec::new();
        for request in requests {
            write_message(&mut out, |out| {
                request.encode(out, VERSION, VERSION.dialect())
            });
        }
        // If the session has closed the pipe, its last message says why.
        let _ = self.pipe.write_all(&out).await;
    }

    /// Sends a request, and returns the metadata of its success.
    pub(super) async fn ask(&mut self, request: Request) -> Result<Map, Failure> {
        self.send(vec![request]).await;
        self.success().await
    }

    /// The metadata of the next message, which has to be a success.
    pub(super) async fn success(&mut self) -> Result<Map, Failure> {
        match self.receive().await? {
            Received::Success(metadata) => Ok(metadata),
            _ => Err(broken("an unexpected message")),
        }
    }

    /// The next message, unless it reports a failure.
    pub(super) async fn receive(&mut self) -> Result<Received, Failure> {
        loop {
            let mut rest = &self.buffer[self.unread.clone()];
            let message = self
                .dechunker
                .next(&mut rest, LIMITS.bytes_max)
                .map_err(broken)?;
            self.unread.start = self.unread.end - rest.len();
            if let Some(message) = message {
                let decoder = Decoder::new(&message, VERSION.dialect(), LIMITS).with_elements();
                return match Received::decode(decoder).map_err(broken)? {
                    Received::Failure(failure) => Err(Failure::of_map(&failure)),
                    received => Ok(received),
                };
            }
            match self.pipe.read(&mut self.buffer).await {
                Ok(0) | Err(_) => return Err(closed()),
                Ok(read) => self.unread = 0..read,
            }
        }
    }
}

/// The session ends by itself only when the server stops or the client has read nothing for long.
fn closed() -> Failure {
    let message = "the request was ended because the server stops or the response was not read; \
        check whether a write has committed before you repeat it";
    Failure::new(ErrorCode::CommitOutcomeUnknown, message)
}

fn broken(problem: impl std::fmt::Display) -> Failure {
    Failure::new(
        ErrorCode::Internal,
        format!("the result cannot be translated: {problem}"),
    )
}
