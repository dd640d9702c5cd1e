//! Listening, whatever the protocol.

use std::future::Future;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use retrograph_admission::{Admission, SlowLog};
use retrograph_cluster::{Cluster, troubles};
use retrograph_extension::{Environment, Extension, Host, Members, Serving};
use retrograph_ingest::Consumed;
use retrograph_server::Database;
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Runtime;
use tokio::sync::watch;
use tokio::time::timeout;
use tokio_rustls::TlsAcceptor;
use tracing::{error, info, warn};

use crate::admission::{AdmissionController, SLOW_QUERIES_MAX, TurnOptions};
use crate::client_certificate::ClientCertificates;
use crate::connections::{Connections, Refusal};
use crate::identity::Access;
use crate::metrics::{Metrics, Open};
use crate::overview;
use crate::socket::{Socket, keep_alive};
use crate::tcp::Tcp;
use crate::tls::{Certificate, TlsError, TlsFiles};
use crate::traces::{self, Traces};
use crate::workers::{STACK_BYTES, Workers};
use crate::{bolt, grpc, http};

/// How long connections may take to end when the server stops.
const STOP_TIME: Duration = Duration::from_secs(5);

/// For how much of that time a member of a cluster goes on leading.
const LEADING_TIME: Duration = Duration::from_secs(1);

/// How long a connection may take to be told that there is no place for it.
const REFUSAL_TIME: Duration = Duration::from_secs(2);

/// How often the files of the certificate are looked at.
const RELOAD_PERIOD: Duration = Duration::from_secs(5);

/// How often it is looked whether the database can serve.
const READY_PERIOD: Duration = Duration::from_secs(2);

/// How often failed logins are written down.
const RECORD_PERIOD: Duration = Duration::from_secs(5);

/// How long to wait when no connection can be accepted, as when there are too many open files.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// The first byte of a TLS connection. No HTTP method begins with it.
const TLS_HANDSHAKE: u8 = 0x16;

/// How a server serves, whatever the protocol.
#[derive(Clone, Debug)]
pub struct Options {
    /// Bolt, if it is to be spoken.
    pub bolt: Option<bolt::Options>,
    /// Where health and metrics are told.
    pub http: http::Options,
    /// gRPC, if it is to be spoken.
    pub grpc: Option<grpc::Options>,
    /// The graph of clients that name none; if absent, the only one there is.
    pub default_graph: Option<String>,
    /// Who may connect.
    pub access: Access,
    /// The certificate with which all connections are encrypted; none are if absent.
    pub tls: Option<TlsFiles>,
    /// Whether clients are asked for certificates of their own; for that, [`Self::tls`] has to be there.
    pub client_certificates: Option<ClientCertificates>,
    /// Whether other machines may connect without TLS, so that passwords cross the network as they are.
    pub is_plaintext_exposed: bool,
    /// How many connections there may be.
    pub connections_max: usize,
    /// How many queries or open transactions there may be at the same time.
    pub workers_max: usize,
    /// When statements run and what they may take.
    pub turns: TurnOptions,
    /// Whom traces are told; none are kept if absent.
    pub traces: Option<traces::Options>,
    /// The features.
    pub extensions: Vec<Arc<dyn Extension>>,
    /// The cluster that it is a member of.
    pub cluster: Option<Arc<Cluster>>,
}

impl Options {
    /// The usual ones, with nothing to listen on yet.
    #[must_use]
    pub fn new(access: Access) -> Self {
        Self {
            bolt: None,
            http: http::Options::default(),
            grpc: None,
            default_graph: None,
            access,
            tls: None,
            client_certificates: None,
            is_plaintext_exposed: false,
            connections_max: 10_000,
            workers_max: 1_000,
            turns: TurnOptions::default(),
            traces: None,
            extensions: Vec::new(),
            cluster: None,
        }
    }

    const fn protection(&self) -> Protection {
        Protection {
            asks_nobody: matches!(self.access, Access::Open { .. }),
            has_tls: self.tls.is_some(),
            is_plaintext_exposed: self.is_plaintext_exposed,
        }
    }
}

/// How addresses are protected from whoever can connect to them.
#[derive(Clone, Copy, Debug)]
pub struct Protection {
    /// Whether nobody is asked who they are.
    pub asks_nobody: bool,
    /// Whether connections are encrypted.
    pub has_tls: bool,
    /// Whether other machines may connect without TLS.
    pub is_plaintext_exposed: bool,
}

impl Protection {
    /// Whether an address may be listened on: nothing is told or heard in plain text beyond this machine
    /// unless that was said, and nobody is let in there unasked.
    ///
    /// # Errors
    /// If not.
    pub fn check(self, address: SocketAddr) -> Result<(), ListenError> {
        if address.ip().is_loopback() {
            Ok(())
        } else if self.asks_nobody {
            Err(ListenError::Exposed(address))
        } else if !self.has_tls && !self.is_plaintext_exposed {
            Err(ListenError::Plaintext(address))
        } else {
            Ok(())
        }
    }
}

/// The server cannot listen.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ListenError {
    /// There is no address to listen on.
    #[error("there is nothing to listen on: no protocol has an address")]
    Nowhere,
    /// The Query API is served at the HTTP address, and translated to Bolt.
    #[error("the console and the Query API need an HTTP address and a Bolt address")]
    ConsoleWithoutAddress,
    /// The address can be reached from elsewhere.
    #[error(
        "{0} can be reached from other machines, and nobody would be asked who they are: listen on a \
         loopback address such as 127.0.0.1:7687, or let users log in"
    )]
    Exposed(SocketAddr),
    /// Passwords would cross the network as they are.
    #[error(
        "{0} can be reached from other machines, and passwords would cross the network as they are: give a \
         certificate with --tls-certificate and --tls-key, listen on a loopback address such as \
         127.0.0.1:7687, or say --allow-plaintext"
    )]
    Plaintext(SocketAddr),
    /// The address cannot be listened on.
    #[error("cannot listen on {address}")]
    Address {
        /// The address.
        address: SocketAddr,
        /// Why not.
        #[source]
        source: io::Error,
    },
    /// Clients show certificates within TLS only.
    #[error(
        "clients can be asked for certificates only where the server has one: give it --tls-certificate and --tls-key"
    )]
    ClientsWithoutTls,
    /// A certificate cannot be used.
    #[error(transparent)]
    Tls(#[from] TlsError),
    /// Traces cannot be told to what was named.
    #[error("cannot send traces to {endpoint}")]
    Traces {
        /// The collector that was named.
        endpoint: String,
        /// Why not.
        #[source]
        source: traces::CollectorError,
    },
    /// No threads can be started.
    #[error("cannot start the threads of the server")]
    Runtime(#[source] io::Error),
}

/// What the listeners of a server share.
pub(crate) struct Shared {
    pub(crate) database: Arc<Database>,
    pub(crate) access: Access,
    pub(crate) workers: Arc<Workers>,
    pub(crate) metrics: Metrics,
    pub(crate) turns: Arc<AdmissionController>,
    pub(crate) host: Arc<Host>,
    pub(crate) traces: Traces,
    pub(crate) cluster: Option<Arc<Cluster>>,
}

/// Where connections come in.
struct Listener {
    socket: TcpListener,
    address: SocketAddr,
    encryption: Option<Encryption>,
}

/// Where gRPC is spoken.
struct GrpcListeners {
    /// To everybody.
    open: Option<Listener>,
    /// To commands on this machine.
    local: Option<Listener>,
}

/// How a listener agrees on TLS.
#[derive(Clone)]
struct Encryption {
    acceptor: TlsAcceptor,
    certificate: Arc<Certificate>,
    /// How long a client may take over it.
    time: Duration,
    /// Whether a client that begins in plain text is served too, as probes of the HTTP port are.
    is_optional: bool,
}

/// A server that listens.
pub struct Server {
    runtime: Runtime,
    shared: Arc<Shared>,
    certificate: Option<Arc<Certificate>>,
    connections: Arc<Connections>,
    bolt: Option<(Listener, Arc<bolt::Service>)>,
    http: Vec<(Listener, Arc<http::Service>)>,
    grpc: Option<(GrpcListeners, Arc<grpc::Service>)>,
    stop: watch::Sender<bool>,
}

/// Stops a server from another thread.
#[derive(Clone)]
pub struct Stop(watch::Sender<bool>);

impl Stop {
    /// Stops it: no new connections, and those there are end.
    pub fn stop(&self) {
        self.0.send_replace(true);
    }
}

impl Server {
    /// Listens; clients can connect from now on, and are served by [`Self::run`].
    ///
    /// # Errors
    /// If there is nothing to listen on, or an address is not one of this machine alone, or cannot be had.
    pub fn listen(database: Arc<Database>, options: Options) -> Result<Self, ListenError> {
        let addresses = [
            options.bolt.as_ref().map(|bolt| bolt.listen),
            options.grpc.as_ref().and_then(|grpc| grpc.listen),
            options.grpc.as_ref().and_then(|grpc| grpc.local),
        ];
        if addresses.iter().all(Option::is_none) {
            return Err(ListenError::Nowhere);
        }
        if options.http.console.is_some()
            && (options.bolt.is_none() || options.http.listen.is_none())
        {
            return Err(ListenError::ConsoleWithoutAddress);
        }
        let console = options.http.console.and(options.http.listen);
        for address in addresses.into_iter().chain([console]).flatten() {
            options.protection().check(address)?;
        }
        if options.client_certificates.is_some() && options.tls.is_none() {
            return Err(ListenError::ClientsWithoutTls);
        }
        let clients = options.client_certificates;
        let certificate = options.tls.map(|files| Certificate::load(files, clients));
        let certificate = certificate.transpose()?;
        database.set_default_graph(options.default_graph.as_deref());
        let runtime = tokio::runtime::Builder::new_multi_thread()
            .thread_name("retrograph-net")
            .thread_stack_size(STACK_BYTES)
            // Besides those who work for calls, those who look up who calls.
            .max_blocking_threads(options.workers_max.saturating_add(64))
            .enable_all()
            .build()
            .map_err(ListenError::Runtime)?;
        let listen_plainly = |address| -> Result<Listener, ListenError> {
            let unusable = |source| ListenError::Address { address, source };
            let socket = runtime
                .block_on(TcpListener::bind(address))
                .map_err(unusable)?;
            Ok(Listener {
                address: socket.local_addr().map_err(unusable)?,
                socket,
                encryption: None,
            })
        };
        let listen = |address, protocols: &[&[u8]], time| -> Result<Listener, ListenError> {
            let encryption = match &certificate {
                None => None,
                Some(certificate) => Some(Encryption {
                    acceptor: certificate.acceptor(protocols)?,
                    certificate: Arc::clone(certificate),
                    time,
                    is_optional: false,
                }),
            };
            Ok(Listener {
                encryption,
                ..listen_plainly(address)?
            })
        };
        let traces = match options.traces {
            None => Traces::default(),
            Some(options) => {
                let _entered = runtime.enter();
                Traces::start(&options).map_err(|source| ListenError::Traces {
                    endpoint: options.endpoint,
                    source,
                })?
            }
        };
        let admission = Admission::new(&options.turns.admission);
        let slow = Arc::new(SlowLog::new(options.turns.slow_query, SLOW_QUERIES_MAX));
        let environment = Environment {
            authenticator: match &options.access {
                Access::Users(authenticator) => Some(Arc::clone(authenticator)),
                Access::Open { .. } => None,
            },
            server: Some(Serving {
                admission: Arc::clone(&admission),
                slow_queries: Arc::clone(&slow),
                certificate_end: certificate
                    .clone()
                    .map(|it| Arc::new(move || it.ends()) as _),
                members: options.cluster.as_ref().map(|cluster| Members {
                    own_id: cluster.member().0,
                    link: Arc::<Cluster>::downgrade(cluster),
                }),
            }),
        };
        let host = Host::load(&database, environment, &options.extensions);
        let host = Arc::new(host.map_err(ListenError::Runtime)?);
        if let Some(cluster) = &options.cluster {
            cluster.attach(&host);
        }
        let shared = Arc::new(Shared {
            database,
            access: options.access,
            workers: Workers::new(options.workers_max),
            metrics: Metrics::new(),
            turns: AdmissionController::new(admission, slow, Arc::clone(&host)),
            host,
            traces,
            cluster: options.cluster,
        });
        shared.database.read_import_steps_by(|step| {
            Consumed::of(step).is_some_and(|it| !it.is_complete && !it.is_removal)
        });
        let connections = Connections::new(options.connections_max);
        for procedure in overview::procedures(&shared.turns) {
            shared.database.engine().register_procedure(procedure);
        }
        let bolt = match options.bolt {
            None => None,
            Some(options) => {
                let listener = listen(options.listen, &[], options.limits.authentication_time)?;
                for procedure in options.procedures(listener.address, shared.cluster.as_ref()) {
                    shared.database.engine().register_procedure(procedure);
                }
                let service = bolt::Service::new(Arc::clone(&shared), options, listener.address);
                Some((listener, Arc::new(service)))
            }
        };
        let mut http = Vec::new();
        for (address, topics) in options.http.listeners() {
            let client_time = options.http.client_time;
            let console = options
                .http
                .console
                .filter(|_| topics.health)
                .zip(bolt.as_ref());
            let mut listener = match console {
                None => listen_plainly(address)?,
                Some(_) => listen(address, &[b"http/1.1"], client_time)?,
            };
            if let Some(encryption) = &mut listener.encryption {
                encryption.is_optional = true;
            }
            let api = console.map(|(console, (_, bolt))| {
                let (bolt, connections) = (Arc::clone(bolt), Arc::clone(&connections));
                let (port, requires_tls) = (listener.address.port(), certificate.is_some());
                http::Api::new(bolt, connections, console, client_time, port, requires_tls)
            });
            let (workers, connections) = (Arc::clone(&shared.workers), Arc::clone(&connections));
            let open = move || Open {
                connections: connections.count(),
                workers: workers.count(),
            };
            let service = http::Service::new(Arc::clone(&shared), options.http, topics, api, open);
            http.push((listener, Arc::new(service)));
        }
        let is_spoken = |grpc: &grpc::Options| grpc.listen.or(grpc.local).is_some();
        let grpc = match options.grpc.filter(is_spoken) {
            None => None,
            Some(options) => {
                let time = options.first_call_time;
                let open = options.listen;
                let open = open.map(|address| listen(address, &[b"h2"], time));
                let listeners = GrpcListeners {
                    open: open.transpose()?,
                    local: options.local.map(listen_plainly).transpose()?,
                };
                let service = grpc::Service::new(Arc::clone(&shared), options);
                Some((listeners, Arc::new(service)))
            }
        };
        Ok(Self {
            runtime,
            shared,
            certificate,
            connections,
            bolt,
            http,
            grpc,
            stop: watch::channel(false).0,
        })
    }

    /// Where it listens for Bolt, if it does.
    #[must_use]
    pub fn bolt_address(&self) -> Option<SocketAddr> {
        self.bolt.as_ref().map(|(listener, _)| listener.address)
    }

    /// Where it listens for HTTP: health first, then metrics, one address if they share it.
    #[must_use]
    pub fn http_addresses(&self) -> Vec<SocketAddr> {
        let listeners = self.http.iter();
        listeners.map(|(listener, _)| listener.address).collect()
    }

    /// Where it serves the Query API and the console, if it does.
    #[must_use]
    pub fn console_address(&self) -> Option<SocketAddr> {
        let found = self.http.iter().find(|(_, service)| service.has_api());
        found.map(|(listener, _)| listener.address)
    }

    /// Where it listens for gRPC, if it does.
    #[must_use]
    pub fn grpc_address(&self) -> Option<SocketAddr> {
        let (listeners, _) = self.grpc.as_ref()?;
        listeners.open.as_ref().map(|listener| listener.address)
    }

    /// Where it listens for commands on this machine, if it does.
    #[must_use]
    pub fn local_address(&self) -> Option<SocketAddr> {
        let (listeners, _) = self.grpc.as_ref()?;
        listeners.local.as_ref().map(|listener| listener.address)
    }

    /// How it is stopped.
    #[must_use]
    pub fn stop(&self) -> Stop {
        Stop(self.stop.clone())
    }

    /// Serves until it is stopped.
    pub fn run(self) {
        let Self {
            runtime,
            shared,
            certificate,
            connections,
            bolt,
            http,
            grpc,
            stop,
        } = self;
        let stopped = || stop.subscribe();
        let told = grpc.as_ref().map(|(_, service)| Arc::clone(service));
        if let Some(cluster) = &shared.cluster {
            let bolt = bolt.as_ref().map(|(_, service)| Arc::clone(service));
            crate::relayed::serve(cluster, &shared, bolt, told.clone(), stopped());
        }
        // Connections that use the API are limited by `connections` too, so some always remain for probes.
        let has_api = http.iter().any(|(_, service)| service.has_api());
        let of_api = if has_api { connections.count().1 } else { 0 };
        let probes = Connections::new(http::CONNECTIONS_MAX.saturating_add(of_api));
        for (listener, service) in http {
            let (probes, stopped, stopping) = (Arc::clone(&probes), stopped(), stopped());
            runtime.spawn(async move {
                let serve = move |socket, peer, refusal| {
                    Arc::clone(&service).serve(socket, peer, refusal, stopping.clone())
                };
                listener.accept(&probes, stopped, serve).await;
            });
        }
        runtime.block_on(async {
            let bolt = async {
                let Some((listener, service)) = bolt else {
                    return std::future::pending().await;
                };
                let stopping = stopped();
                let serve = move |socket, peer, refusal| {
                    Arc::clone(&service).serve(socket, peer, refusal, stopping.clone())
                };
                listener.accept(&connections, stopped(), serve).await;
            };
            let grpc = async {
                let Some((listeners, service)) = grpc else {
                    return std::future::pending().await;
                };
                service.announce(true).await;
                let stopping = stopped();
                let serve = move |socket, peer, refusal| {
                    Arc::clone(&service).serve(socket, peer, refusal, stopping.clone())
                };
                let (connections, stopped, serve) = (&connections, &stopped, &serve);
                let accept = |listener: Option<Listener>| async move {
                    if let Some(listener) = listener {
                        let serve = serve.clone();
                        listener.accept(connections, stopped(), serve).await;
                    }
                };
                tokio::join!(accept(listeners.open), accept(listeners.local));
            };
            tokio::select! {
                () = bolt => {}
                () = grpc => {}
                () = tend_logins(&shared) => {}
                () = follow(certificate.as_ref()) => {}
                () = tell_readiness(&shared, told.as_deref()) => {}
            }
            // Connections see the stop as well: they let transactions end, and roll back what does not in time.
            let drained = || async {
                while connections.are_open() || shared.workers.are_busy() {
                    tokio::time::sleep(Duration::from_millis(10)).await;
                }
            };
            let give_way = async {
                let Some(cluster) = shared.cluster.clone() else {
                    return;
                };
                // No new writer reaches this member, so it leads only as long as it takes to end a short transaction.
                let _ = timeout(LEADING_TIME, drained()).await;
                // A panic has been printed, and the others then elect a leader.
                let _ = tokio::task::spawn_blocking(move || cluster.give_way()).await;
            };
            let _ = tokio::join!(timeout(STOP_TIME, drained()), give_way);
        });
        // The connection to the collector lives on the runtime.
        shared.traces.stop();
        runtime.shutdown_timeout(STOP_TIME);
        record_failures(&shared);
        shared.host.stop();
    }
}

impl Listener {
    /// Accepts connections until the server stops, and has each served by a task.
    async fn accept<S>(
        self,
        connections: &Arc<Connections>,
        mut stopped: watch::Receiver<bool>,
        serve: impl Fn(Socket, SocketAddr, Option<Refusal>) -> S + Clone + Send + 'static,
    ) where
        S: Future<Output = ()> + Send,
    {
        let mut is_told = false;
        while !*stopped.borrow() {
            let accepted = tokio::select! {
                accepted = self.socket.accept() => accepted,
                _ = stopped.changed() => continue,
            };
            let (socket, peer) = match accepted {
                Ok(accepted) => accepted,
                Err(error) => {
                    // Once for each time of trouble: it may last.
                    if !std::mem::replace(&mut is_told, true) {
                        error!(%error, address = %self.address, "no connections can be accepted");
                    }
                    tokio::time::sleep(ACCEPT_PAUSE).await;
                    continue;
                }
            };
            is_told = false;
            let Some(place) = connections.enter() else {
                continue;
            };
            let (encryption, serve) = (self.encryption.clone(), serve.clone());
            tokio::spawn(async move {
                let refusal = place.refusal;
                let served = async move {
                    let authorities = encryption
                        .as_ref()
                        .and_then(|it| it.certificate.authorities());
                    if let Some(socket) = encrypt(socket, encryption).await {
                        socket
                            .serve_while_trusted(authorities, move |socket| {
                                serve(socket, peer, refusal)
                            })
                            .await;
                    }
                };
                match refusal {
                    None => served.await,
                    Some(_) => drop(timeout(REFUSAL_TIME, served).await),
                }
                drop(place);
            });
        }
    }
}

/// Agrees on TLS, where there is any. A client that speaks none, or not in time, is told by the library if
/// at all.
async fn encrypt(socket: TcpStream, encryption: Option<Encryption>) -> Option<Socket> {
    // Answers are short and waited for.
    let _ = socket.set_nodelay(true);
    keep_alive(&socket);
    let mut first = [TLS_HANDSHAKE];
    if let Some(encryption) = encryption
        .as_ref()
        .filter(|encryption| encryption.is_optional)
    {
        timeout(encryption.time, socket.peek(&mut first))
            .await
            .ok()?
            .ok()?;
    }
    let socket = Tcp::new(socket);
    let Some(encryption) = encryption.filter(|_| first == [TLS_HANDSHAKE]) else {
        return Some(Socket::Plain(socket));
    };
    let agreed = timeout(encryption.time, encryption.acceptor.accept(socket)).await;
    let socket = Box::new(agreed.ok()?.ok()?);
    let chain = socket.get_ref().1.peer_certificates();
    let certified = chain.and_then(|chain| encryption.certificate.certified(chain));
    Some(Socket::Tls { socket, certified })
}

/// Writes down failed logins, and forgets old successful ones, every few seconds. Does not end.
async fn tend_logins(shared: &Arc<Shared>) {
    let mut ticks = tokio::time::interval(RECORD_PERIOD);
    loop {
        ticks.tick().await;
        if let Access::Users(authenticator) = &shared.access {
            authenticator.forget_old_logins();
        }
        let shared = Arc::clone(shared);
        // A panic has been reported already.
        let _ = tokio::task::spawn_blocking(move || record_failures(&shared)).await;
    }
}

/// Says in the log and to clients of gRPC that ask for it when the database cannot serve, and when it can again. Who
/// asks by HTTP is told at once. Does not end.
async fn tell_readiness(shared: &Arc<Shared>, grpc: Option<&grpc::Service>) {
    let mut ticks = tokio::time::interval(READY_PERIOD);
    let mut told = Vec::new();
    loop {
        ticks.tick().await;
        let shared = Arc::clone(shared);
        let look = move || troubles(&shared.database);
        let found = tokio::task::spawn_blocking(look).await;
        let Ok(troubles) = found else { continue };
        if troubles == told {
            continue;
        }
        if let Some(grpc) = grpc {
            grpc.announce(troubles.is_empty()).await;
        }
        match troubles.as_slice() {
            [] => info!("ready again"),
            reasons => error!(reasons = reasons.join("; "), "not ready"),
        }
        told = troubles;
    }
}

/// Records the failed logins since the last call. Those that cannot be recorded yet go on being counted.
fn record_failures(shared: &Shared) {
    let Access::Users(authenticator) = &shared.access else {
        return;
    };
    let recorded = match shared.cluster.as_ref().filter(|_| !shared.database.leads()) {
        Some(cluster) => {
            authenticator.record_failures_by(|failures| cluster.forward_failed_logins(failures))
        }
        None => authenticator
            .record_failures()
            .map_err(|error| error.to_string()),
    };
    if let Err(error) = recorded {
        error!(%error, "failed logins cannot be recorded yet");
    }
}

/// Looks for a new certificate every few seconds. Does not end.
async fn follow(certificate: Option<&Arc<Certificate>>) {
    let Some(certificate) = certificate else {
        return std::future::pending().await;
    };
    let mut ticks = tokio::time::interval(RELOAD_PERIOD);
    let mut told = String::new();
    loop {
        ticks.tick().await;
        let looked_at = Arc::clone(certificate);
        let reloaded = tokio::task::spawn_blocking(move || looked_at.reload()).await;
        let problem = match reloaded {
            Ok(Err(error)) if certificate.is_handed_over() => format!(
                "{error}; systemd hands a key over at the start only, so the service has to be restarted"
            ),
            Ok(Err(error)) => error.to_string(),
            Ok(Ok(true)) => {
                info!("a new certificate is in use");
                String::new()
            }
            _ => String::new(),
        };
        // Once for each: the files may stay as they are for long.
        if !problem.is_empty() && problem != told {
            warn!(problem, "the certificate so far stays in use");
        }
        told = problem;
    }
}
