//! HTTP: probes and metrics, and optionally the Query API and the console.
//!
//! ```text
//!   request ─┬─▶ probes     health, metrics and ledgers, without a login
//!            └─▶ api ─┬─▶ console    files, sessions and login codes
//!                     ├─▶ ofrep      flags, for OpenFeature
//!                     └─▶ queries ──▶ exchange ──▶ link ──▶ a Bolt session in this process
//! ```
//!
//! The Query API runs no query itself. It translates each request to Bolt, so limits, policies, cancellation and
//! forwarding to the leader are those of Bolt.
//!
//! Probes have connections of their own, so that a server that has reached its limit can still say that it is alive. A
//! connection counts towards the server's limit from its first request to the API.

mod api;
mod body;
mod console;
mod exchange;
mod link;
mod ofrep;
mod origin;
mod probes;
mod queries;
mod responses;
mod route;
mod sessions;
mod transactions;

use std::convert::Infallible;
use std::error::Error;
use std::io;
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use hyper::Request;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use retrograph_errors::ErrorCode;
use tokio::sync::watch;
use tracing::warn;

pub(crate) use self::api::Api;
use self::api::Connection;
use self::probes::Probes;
use self::route::Route;
use crate::connections::Refusal;
use crate::metrics::Open;
use crate::server::Shared;
use crate::socket::Socket;
use crate::stall::Stalling;

/// How many connections there may be besides those that use the API.
pub(crate) const CONNECTIONS_MAX: usize = 100;

/// How long a request may take to end when the server stops.
const STOP_TIME: Duration = Duration::from_secs(3);

/// Where HTTP is spoken, and about what.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Options {
    /// Health and build. Absent: they are not told.
    pub listen: Option<SocketAddr>,
    /// Metrics. Absent: they are not told. May be the same address.
    pub metrics: Option<SocketAddr>,
    /// How long a client may take over the head of a request, to come with the next one, and to read something
    /// of an answer.
    pub client_time: Duration,
    /// The Query API and the console, if they are served at [`Self::listen`].
    pub console: Option<ConsoleOptions>,
}

/// The limits of the Query API and the console.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ConsoleOptions {
    /// An explicit transaction without a request for this long is rolled back.
    pub transaction_idle: Duration,
    /// How many explicit transactions may be open.
    pub transactions_max: usize,
    /// A session of the console without a request for this long ends.
    pub session_idle: Duration,
    /// A session of the console ends this long after its login.
    pub session_lifetime: Duration,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            listen: None,
            metrics: None,
            client_time: Duration::from_secs(10),
            console: None,
        }
    }
}

impl Options {
    /// The addresses to listen on, and what is told there.
    pub(crate) fn listeners(self) -> Vec<(SocketAddr, Topics)> {
        // Port 0 takes a free one, another each time.
        let has_port = self.listen.is_some_and(|address| address.port() != 0);
        let both = has_port && self.listen == self.metrics;
        let topics = |health, metrics| Topics { health, metrics };
        let health = self.listen.map(|address| (address, topics(true, both)));
        let metrics = self.metrics.map(|address| (address, topics(false, true)));
        let metrics = metrics.filter(|_| !both);
        health.into_iter().chain(metrics).collect()
    }
}

/// What is told on a listener.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Topics {
    /// Health and build.
    pub(crate) health: bool,
    /// Metrics.
    pub(crate) metrics: bool,
}

/// What all connections of a listener share.
pub(crate) struct Service {
    probes: Arc<Probes>,
    api: Option<Arc<Api>>,
    client_time: Duration,
}

impl Service {
    pub(crate) fn new(
        shared: Arc<Shared>,
        options: Options,
        topics: Topics,
        api: Option<Api>,
        open: impl Fn() -> Open + Send + Sync + 'static,
    ) -> Self {
        Self {
            probes: Arc::new(Probes::new(shared, topics, open)),
            api: api.map(Arc::new),
            client_time: options.client_time,
        }
    }

    /// Whether it serves the Query API and the console.
    pub(crate) const fn has_api(&self) -> bool {
        self.api.is_some()
    }

    /// Serves a connection until it is over, or the server stops; or only tells it why it is not served.
    pub(crate) async fn serve(
        self: Arc<Self>,
        socket: Socket,
        peer: SocketAddr,
        refusal: Option<Refusal>,
        mut stop: watch::Receiver<bool>,
    ) {
        let api = self.api.as_ref();
        let api = api.map(|api| Connection::new(Arc::clone(api), &socket, peer, stop.clone()));
        let answer = service_fn(|request: Request<Incoming>| async {
            let (head, body) = request.into_parts();
            let route = Route::of(head.uri.path());
            Ok::<_, Infallible>(match (refusal, api.as_ref().zip(route)) {
                (Some(_), _) => {
                    probes::failed(ErrorCode::TooManyConnections, "too many connections\n")
                }
                (None, Some((api, route))) => api.answer(route, &head, body).await,
                (None, None) => self.probes.answer(head, peer).await,
            })
        });
        let socket = Stalling::new(socket, self.client_time);
        let mut connection = pin!(
            http1::Builder::new()
                .timer(TokioTimer::new())
                .header_read_timeout(self.client_time)
                .keep_alive(refusal.is_none())
                .serve_connection(TokioIo::new(socket), answer)
        );
        let ended = tokio::select! {
            ended = connection.as_mut() => ended,
            _ = stop.changed() => {
                // A client whose write commits in time is told so.
                connection.as_mut().graceful_shutdown();
                tokio::time::timeout(STOP_TIME, connection).await.unwrap_or(Ok(()))
            }
        };
        // Other clients that break off are none to be told of.
        if let Err(error) = ended
            && is_unread(&error)
        {
            warn!(%peer, "closed, as the client read nothing of what was sent to it");
        }
    }
}

/// Whether a connection ended because its client does not read.
fn is_unread(error: &hyper::Error) -> bool {
    let cause = error.source().and_then(|cause| cause.downcast_ref());
    cause.is_some_and(|cause: &io::Error| cause.kind() == io::ErrorKind::TimedOut)
}
