//! Connections to other members.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::Bytes;
use hyper::body::Incoming;
use hyper::client::conn::http2::{self, SendRequest};
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use prost::Message;
use retrograph_raft::{MemberId, Peer};
use rustls::pki_types::ServerName;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use tonic::Status;
use tonic::body::Body;
use tonic::codegen::{Service, http};

use crate::credentials::{Credentials, MEMBER_NAME};
use crate::introduction::{ANYBODY, Identity, VERSION};
use crate::stream::{ABOUT_BYTES_MAX, MemberStream};
use crate::tls::{Purpose, Socket, explain, prepare};
use crate::wire::Question;
use crate::wire::answer::Answer;
use crate::wire::members_client::MembersClient;

/// How large a message may be.
pub(crate) const MESSAGE_BYTES_MAX: usize = 16 << 20;

/// The header that says who calls.
pub(crate) const INTRODUCTION: &str = "retrograph-call";

/// How long a connection may take to be made, or a stream to be accepted.
pub(crate) const CONNECT_TIME: Duration = Duration::from_secs(5);

/// After how long without anything heard a member is asked whether it is still there, and how long it may take to say
/// so.
pub(crate) const SILENCE: Duration = Duration::from_secs(5);

/// How much of requests and answers may be on its way before the other side has taken it: of one, and of all.
pub(crate) const CALL_WINDOW_BYTES: u32 = 4 << 20;
pub(crate) const CONNECTION_WINDOW_BYTES: u32 = 16 << 20;

/// How much of a message is sent before others get their turn.
pub(crate) const FRAME_BYTES: u32 = 128 << 10;

/// A question has no answer.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum AskError {
    /// There is no connection, or it broke before the answer was there: the question may have arrived or not.
    #[error("the member cannot be reached: {0}")]
    Unreachable(String),
    /// The member does not answer the question.
    #[error("{0}")]
    Refused(String),
}

impl AskError {
    /// Whether the member has not looked at the question, and will be able to in a moment.
    #[must_use]
    pub fn is_starting(&self) -> bool {
        matches!(self, Self::Refused(reason) if reason.ends_with(crate::service::STARTING))
    }
}

/// A call has no answer.
pub(crate) enum CallError {
    /// The other side said why.
    Refused(String),
    /// The connection broke.
    Lost(String),
}

/// Asks a member once, for a process that is no member yet. Whoever is at the address answers.
///
/// # Errors
/// If there is no answer.
pub async fn ask_once(
    credentials: &Credentials,
    address: &str,
    topic: &str,
    question: Bytes,
) -> Result<Bytes, AskError> {
    let caller = Caller::new(credentials.clone(), ANYBODY);
    let to = Peer {
        member: ANYBODY,
        address: address.to_owned(),
    };
    let channel = caller.connect(&to, std::future::pending()).await;
    let channel = channel.map_err(AskError::Unreachable)?;
    channel.ask(topic, question).await
}

/// Who connects to other members.
#[derive(Clone)]
pub(crate) struct Caller {
    credentials: Credentials,
    identity: Identity,
}

impl Caller {
    pub(crate) fn new(credentials: Credentials, member: MemberId) -> Self {
        let cluster = credentials.cluster().into();
        Self {
            credentials,
            identity: Identity { cluster, member },
        }
    }

    /// Makes a connection for calls. It lasts until it breaks, its last copy is dropped, or `closing` ends.
    pub(crate) async fn connect(
        &self,
        to: &Peer,
        closing: impl Future<Output = ()> + Send + 'static,
    ) -> Result<Channel, String> {
        let unusable = |error: &dyn std::error::Error| format!("{}: {error}", to.address);
        let introduction = self.identity.introduction(to.member);
        let introduction = introduction
            .try_into()
            .map_err(|error| unusable(&error as &http::header::InvalidHeaderValue))?;
        let socket = self.open(&to.address, Purpose::Calls).await?;
        let (requests, connection) = http2::Builder::new(TokioExecutor::new())
            .timer(TokioTimer::new())
            .keep_alive_interval(SILENCE)
            .keep_alive_timeout(SILENCE)
            .keep_alive_while_idle(true)
            .initial_stream_window_size(CALL_WINDOW_BYTES)
            .initial_connection_window_size(CONNECTION_WINDOW_BYTES)
            .max_frame_size(FRAME_BYTES)
            .handshake(TokioIo::new(socket))
            .await
            .map_err(|error| unusable(&error))?;
        tokio::spawn(async move {
            tokio::select! {
                // Calls on their way are told why it ended.
                _ = connection => {}
                () = closing => {}
            }
        });
        Ok(Channel {
            requests,
            introduction,
            origin: http::Uri::from_static("https://member.retrograph.internal"),
        })
    }

    /// Opens a stream.
    pub(crate) async fn open_stream(
        &self,
        to: &Peer,
        about: &[u8],
    ) -> Result<MemberStream, AskError> {
        if about.len() > ABOUT_BYTES_MAX {
            let text = format!(
                "{} bytes about a stream are more than {ABOUT_BYTES_MAX}",
                about.len()
            );
            return Err(AskError::Refused(text));
        }
        let mut socket = self
            .open(&to.address, Purpose::Stream)
            .await
            .map_err(AskError::Unreachable)?;
        let opening = async {
            let version = socket.read_u8().await?;
            if version != VERSION {
                return Ok(Err(format!(
                    "{to} speaks version {version} of the protocol between members, and this one version {VERSION}"
                )));
            }
            // Its buffer had room for the version alone.
            let mut stream = MemberStream::new(socket.into_inner());
            let introduction = self.identity.introduction(to.member);
            stream.send_part(introduction.as_bytes()).await?;
            stream.send_part(about).await?;
            stream.flush().await?;
            let refusal = stream.receive_part(ABOUT_BYTES_MAX).await?;
            Ok(match refusal.is_empty() {
                true => Ok(stream),
                false => Err(String::from_utf8_lossy(&refusal).into_owned()),
            })
        };
        let opened = within(&to.address, opening).await;
        let opened = opened.map_err(AskError::Unreachable)?;
        opened.map_err(AskError::Refused)
    }

    /// Connects, and waits until the other side has said something.
    async fn open(
        &self,
        address: &str,
        purpose: Purpose,
    ) -> Result<BufReader<TlsStream<Socket>>, String> {
        let connecting = async {
            let socket = prepare(TcpStream::connect(address).await?);
            let connector = TlsConnector::from(self.credentials.tls.client(purpose));
            let name = ServerName::try_from(MEMBER_NAME).map_err(io::Error::other)?;
            let socket = connector.connect(name, socket).await?;
            // The other side looks at the certificate when TLS is agreed on as far as this one can tell. Whatever the
            // purpose, it speaks first after that; so what is wrong is known before anything is asked.
            let mut socket = BufReader::with_capacity(1, socket);
            match socket.fill_buf().await?.is_empty() {
                true => Err(io::ErrorKind::UnexpectedEof.into()),
                false => Ok(socket),
            }
        };
        within(address, connecting).await
    }
}

/// Waits for something that another member has a part in, but not for ever.
async fn within<T>(address: &str, work: impl Future<Output = io::Result<T>>) -> Result<T, String> {
    match timeout(CONNECT_TIME, work).await {
        Ok(Ok(done)) => Ok(done),
        Ok(Err(error)) => Err(format!("{address}: {}", explain(&error))),
        Err(_) => Err(format!("{address}: no answer within {CONNECT_TIME:?}")),
    }
}

/// A connection for calls to one member. Its copies are the same connection.
#[derive(Clone)]
pub(crate) struct Channel {
    requests: SendRequest<Body>,
    introduction: http::HeaderValue,
    origin: http::Uri,
}

impl Channel {
    /// Whether it can be used, as far as is known.
    pub(crate) fn is_open(&self) -> bool {
        !self.requests.is_closed()
    }

    pub(crate) fn client(&self) -> MembersClient<Self> {
        MembersClient::with_origin(self.clone(), self.origin.clone())
            .max_decoding_message_size(MESSAGE_BYTES_MAX)
    }

    pub(crate) async fn ask(&self, topic: &str, question: Bytes) -> Result<Bytes, AskError> {
        let question = Question {
            topic: topic.to_owned(),
            content: question,
        };
        let asking = async {
            check_size(&question)?;
            answered(self.client().ask(question).await)
        };
        match asking.await.map(|answer| answer.answer) {
            Ok(Some(Answer::Content(answer))) => Ok(answer),
            Ok(Some(Answer::Refused(reason))) | Err(CallError::Refused(reason)) => {
                Err(AskError::Refused(reason))
            }
            Ok(None) => Err(AskError::Refused("the answer is not understood".to_owned())),
            Err(CallError::Lost(reason)) => Err(AskError::Unreachable(reason)),
        }
    }
}

/// The size of a message, if it may be sent.
pub(crate) fn check_size(message: &impl Message) -> Result<usize, CallError> {
    match message.encoded_len() {
        bytes @ 0..=MESSAGE_BYTES_MAX => Ok(bytes),
        bytes => Err(CallError::Refused(format!(
            "a message of {bytes} bytes is larger than the {MESSAGE_BYTES_MAX} that members take"
        ))),
    }
}

pub(crate) fn answered<T>(answer: Result<tonic::Response<T>, Status>) -> Result<T, CallError> {
    answer.map(tonic::Response::into_inner).map_err(|status| {
        // What the other side says has no cause on this one.
        let mut cause = std::error::Error::source(&status);
        let Some(first) = cause else {
            return CallError::Refused(status.message().to_owned());
        };
        let mut text = first.to_string();
        while let Some(next) = cause.and_then(std::error::Error::source) {
            text = format!("{text}: {next}");
            cause = Some(next);
        }
        CallError::Lost(text)
    })
}

impl Service<http::Request<Body>> for Channel {
    type Response = http::Response<Incoming>;
    type Error = hyper::Error;
    type Future = Pin<Box<dyn Future<Output = Result<Self::Response, Self::Error>> + Send>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), hyper::Error>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, mut request: http::Request<Body>) -> Self::Future {
        let headers = request.headers_mut();
        headers.insert(INTRODUCTION, self.introduction.clone());
        Box::pin(self.requests.send_request(request))
    }
}
