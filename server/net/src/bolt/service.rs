//! Bolt on a listener of the server.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use retrograph_bolt::limits::{Limits, MessageLimits};
use retrograph_cluster::Cluster;
use retrograph_engine::functions::Procedure;
use retrograph_engine::functions::procedures::components;
use retrograph_members::MemberStream;
use tokio::io::DuplexStream;
use tokio::sync::watch;

use super::relay::Introduction;
use super::routing;
use super::session::Session;
use super::worker::Counters;
use crate::connections::Refusal;
use crate::identity::Identity;
use crate::server::Shared;
use crate::socket::Socket;

/// The version of Neo4j whose clients find here what they look for.
pub(crate) const COMPATIBLE_VERSION: &str = "5.26.0";

/// The own version.
const VERSION: &str = env!("CARGO_PKG_VERSION");

/// How Bolt is spoken.
#[derive(Clone, Debug)]
pub struct Options {
    /// Where to listen.
    pub listen: SocketAddr,
    /// What clients are told about where to find the server; what they came by if absent.
    pub advertised: Option<String>,
    /// The name and version that clients are told.
    pub agent: String,
    /// A connection that has nothing open for this long gives its worker back.
    pub worker_idle: Duration,
    /// How much the rows of a transaction may take that are kept of unread results while its next query
    /// runs.
    pub kept_bytes_max: usize,
    /// How long a client may read nothing of what is sent to it before the connection is closed.
    pub stall: Duration,
    /// In a cluster, drivers are told to give a connection up that is silent for this long.
    pub driver_timeout: Option<Duration>,
    /// What a connection may do.
    pub limits: Limits,
}

impl Options {
    /// The usual ones. The server goes by a name that Neo4j's drivers and tools accept, with its own behind it, to
    /// drivers and in `dbms.components`.
    ///
    /// Drivers want the name to begin with `Neo4j/`, and some read the version behind it: numbers with points, then
    /// letters, digits, points and hyphens.
    #[must_use]
    pub fn new(listen: SocketAddr) -> Self {
        Self {
            listen,
            advertised: None,
            agent: format!("Neo4j/{COMPATIBLE_VERSION}-retrograph-{VERSION}"),
            worker_idle: Duration::from_secs(10),
            kept_bytes_max: 64 << 20,
            stall: Duration::from_secs(600),
            driver_timeout: None,
            limits: Limits::default(),
        }
    }

    /// The procedures by which clients get to know the server that they reach at an address.
    pub(crate) fn procedures(
        &self,
        address: SocketAddr,
        cluster: Option<&Arc<Cluster>>,
    ) -> Vec<Procedure> {
        let mut procedures = routing::procedures(self.advertised.as_deref(), address, cluster);
        procedures.push(components("Neo4j Kernel", COMPATIBLE_VERSION));
        procedures
    }
}

/// A client of another protocol.
pub(crate) struct Translated {
    /// The name of its connection.
    pub(crate) connection: String,
    pub(crate) peer: SocketAddr,
    pub(crate) identity: Identity,
    /// Where its requests are counted.
    pub(crate) counters: Arc<Counters>,
}

/// What all Bolt connections share.
pub(crate) struct Service {
    pub(crate) shared: Arc<Shared>,
    pub(super) options: Options,
    pub(super) address: SocketAddr,
    pub(super) counters: Arc<Counters>,
    /// How many connections there have been.
    count: AtomicU64,
}

impl Service {
    /// Speaks Bolt on connections that were made to an address.
    pub(crate) fn new(shared: Arc<Shared>, options: Options, address: SocketAddr) -> Self {
        Self {
            counters: Counters::new(&shared.metrics.requests, "bolt"),
            shared,
            options,
            address,
            count: AtomicU64::new(0),
        }
    }

    /// After how many silent seconds drivers give up. Without a cluster they have nowhere else to go.
    pub(super) fn driver_timeout(&self) -> Option<u32> {
        let timeout = self
            .options
            .driver_timeout
            .filter(|timeout| !timeout.is_zero() && self.shared.cluster.is_some())?;
        Some(u32::try_from(timeout.as_millis().div_ceil(1_000)).unwrap_or(u32::MAX))
    }

    /// Where clients reach it.
    pub(crate) fn advertised(&self) -> String {
        let advertised = self.options.advertised.clone();
        advertised.unwrap_or_else(|| self.address.to_string())
    }

    /// Serves a client that another member sent, until it is over.
    pub(crate) async fn serve_relayed(
        self: Arc<Self>,
        introduction: Introduction,
        stream: MemberStream,
        stop: watch::Receiver<bool>,
    ) -> Result<(), String> {
        let shared = Arc::clone(&self.shared);
        let client = introduction.client;
        let identity =
            tokio::task::spawn_blocking(move || Identity::of_recognised(&shared.access, client));
        let identity = identity.await.map_err(|error| error.to_string())?;
        let identity = identity.map_err(|failure| failure.message)?;
        let addresses = [self.address, self.address];
        let session = Session::new(self, introduction.connection, addresses, None, None);
        session.relayed(identity).serve(stream, stop).await;
        Ok(())
    }

    /// Serves a client that has logged in by another protocol, which is translated to Bolt in this process.
    pub(crate) fn serve_translated(
        self: Arc<Self>,
        client: Translated,
        stream: DuplexStream,
        stop: watch::Receiver<bool>,
    ) -> impl Future<Output = ()> {
        let addresses = [self.address, client.peer];
        let session = Session::new(self, client.connection, addresses, None, None);
        session
            .translated(client.identity, client.counters)
            .serve(stream, stop)
    }

    /// The limits on a message after the login.
    pub(crate) const fn message_limits(&self) -> MessageLimits {
        self.options.limits.authenticated
    }

    /// Where a driver that reaches this server under a host name finds Bolt.
    pub(crate) fn address_at(&self, host: &str) -> String {
        let advertised = self.options.advertised.clone();
        advertised.unwrap_or_else(|| format!("{host}:{}", self.address.port()))
    }

    /// Serves a connection until it is over, or only tells it why it is not served.
    pub(crate) async fn serve(
        self: Arc<Self>,
        socket: Socket,
        peer: SocketAddr,
        refusal: Option<Refusal>,
        stop: watch::Receiver<bool>,
    ) {
        let number = self.count.fetch_add(1, Ordering::Relaxed) + 1;
        let name = format!("bolt-{number}");
        let address = socket.local_address().unwrap_or(self.address);
        let certified = match &socket {
            Socket::Plain(_) => None,
            Socket::Tls { certified, .. } => certified.clone(),
        };
        let session = Session::new(self, name, [address, peer], certified, refusal);
        session.serve(socket, stop).await;
    }
}
