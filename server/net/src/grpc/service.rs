//! gRPC on a listener of the server.

use std::collections::HashMap;
use std::convert::Infallible;
use std::future::Future;
use std::net::SocketAddr;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use hyper::body::Incoming;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use opentelemetry::trace::SpanContext;
use parking_lot::Mutex;
use retrograph_bolt::Failure;
use retrograph_engine::{Needs, Right};
use retrograph_errors::ErrorCode;
use retrograph_identity::EVERY_GRAPH;
use retrograph_members::MemberStream;
use retrograph_proto::v1::admin_server::AdminServer;
use retrograph_proto::v1::imports_server::ImportsServer;
use retrograph_proto::v1::jobs_server::JobsServer;
use retrograph_proto::v1::query_server::QueryServer;
use retrograph_proto::v1::schema_server::SchemaServer;
use retrograph_proto::v1::tenants_server::TenantsServer;
use retrograph_proto::v1::time_server::TimeServer;
use retrograph_proto::v1::transactions_server::TransactionsServer;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::watch;
use tokio::time::timeout;
use tonic::Status;
use tonic::body::Body;
use tonic::codegen::{Service as Handles, http};
use tonic::server::NamedService;
use tonic_health::ServingStatus;
use tonic_health::pb::health_server::HealthServer;
use tonic_health::server::{HealthReporter, HealthService};
use tracing::info;

use super::api::Api;
use super::caller::Session;
use super::extension::{Calls, ExtensionService};
use super::methods::Methods;
use super::opaque::Opaque;
use super::relay::{self, Introduction, Passed, Relay};
use super::telemetry::Observed;
use super::{limits, status};
use crate::authorization::{Logins, authorization};
use crate::client_certificate::Certified;
use crate::connections::Refusal;
use crate::identity::Identity;
use crate::server::Shared;
use crate::socket::Socket;
use crate::target::{Caller, Targets};
use crate::traces;

/// How long calls may take to end when the server stops.
const GRACE: Duration = Duration::from_millis(500);

/// How large a message may be of those whom nobody knows: the name of a service.
const OPEN_BYTES_MAX: usize = 4 << 10;

/// How gRPC is spoken.
#[derive(Clone, Debug)]
pub struct Options {
    /// Where to listen, if anywhere but for commands on this machine.
    pub listen: Option<SocketAddr>,
    /// Where to listen in plain text, whatever certificate there is: a loopback address, for commands on this machine.
    pub local: Option<SocketAddr>,
    /// How large a message of a client may be.
    pub message_bytes_max: usize,
    /// How long a client may take nothing of an answer before the call is given up.
    pub stall: Duration,
    /// How long a connection may take to its first call that is let in.
    pub first_call_time: Duration,
    /// How long a transaction may wait for its next call, at most.
    pub transaction_idle: Duration,
    /// How many transactions may be open.
    pub transactions_max: usize,
}

impl Options {
    /// The usual ones.
    #[must_use]
    pub const fn new(listen: SocketAddr) -> Self {
        Self {
            listen: Some(listen),
            local: None,
            message_bytes_max: 16 << 20,
            stall: Duration::from_secs(600),
            first_call_time: Duration::from_secs(30),
            transaction_idle: Duration::from_secs(60),
            transactions_max: 1_000,
        }
    }
}

pub(super) type Called = http::Request<Body>;
pub(super) type Answered = http::Response<Body>;
type Answering = Pin<Box<dyn Future<Output = Answered> + Send>>;
pub(super) type Handler = Box<dyn Fn(Called) -> Answering + Send + Sync>;

/// What all gRPC connections share.
pub(crate) struct Service {
    shared: Arc<Shared>,
    first_call_time: Duration,
    handlers: HashMap<&'static str, Handler>,
    methods: Methods,
    health: HealthReporter,
    api: Arc<Api>,
    /// The way to the member that leads, in a cluster.
    relay: Relay,
    /// How many connections there have been.
    count: AtomicU64,
}

/// A connection.
struct Connection {
    service: Arc<Service>,
    name: Arc<str>,
    peer: SocketAddr,
    targets: Arc<Mutex<Targets>>,
    logins: Logins,
    /// Whether a call was let in.
    is_used: AtomicBool,
    /// Why none is.
    refusal: Option<Refusal>,
    /// Whether it is that of another member, which says who calls.
    is_of_member: bool,
}

/// The services that anybody may call: they say whether the server is there, and nothing else.
const OPEN_TO_ALL: &str = <HealthServer<HealthService> as NamedService>::NAME;

impl Service {
    /// The services on the graphs of a server.
    pub(crate) fn new(shared: Arc<Shared>, options: Options) -> Self {
        let bytes_max = options.message_bytes_max;
        let first_call_time = options.first_call_time;
        let api = Arc::new(Api::new(Arc::clone(&shared), options));
        let health = HealthReporter::new();
        let mut handlers = HashMap::new();
        macro_rules! serve {
            ($($server:ident),*) => {
                $(put(
                    &mut handlers,
                    $server::from_arc(Arc::clone(&api)).max_decoding_message_size(bytes_max),
                );)*
            };
        }
        serve!(
            QueryServer,
            TransactionsServer,
            SchemaServer,
            TimeServer,
            JobsServer,
            AdminServer,
            ImportsServer,
            TenantsServer
        );
        for service in shared.host.services::<ExtensionService>() {
            (service.0)(&mut handlers, Calls(Arc::clone(&api)));
        }
        put(
            &mut handlers,
            HealthServer::new(HealthService::from_health_reporter(health.clone()))
                .max_decoding_message_size(OPEN_BYTES_MAX),
        );
        let described = || {
            tonic_reflection::server::Builder::configure()
                .register_encoded_file_descriptor_set(retrograph_proto::DESCRIPTORS)
                .register_encoded_file_descriptor_set(tonic_health::pb::FILE_DESCRIPTOR_SET)
        };
        if let Ok(server) = described().build_v1() {
            put(&mut handlers, server);
        }
        if let Ok(server) = described().build_v1alpha() {
            put(&mut handlers, server);
        }
        Self {
            methods: Methods::new(&shared.metrics.requests),
            shared,
            first_call_time,
            handlers,
            health,
            api,
            relay: Relay::default(),
            count: AtomicU64::new(0),
        }
    }

    /// Says to those who ask for the health of services whether these can do their work.
    pub(crate) async fn announce(&self, is_ready: bool) {
        let status = match is_ready {
            true => ServingStatus::Serving,
            false => ServingStatus::NotServing,
        };
        // Without a name it is asked about the server as a whole.
        for name in self.handlers.keys().chain([&""]) {
            self.health.set_service_status(name, status).await;
        }
    }

    /// Serves a connection until it is over, or only tells it why it is not served.
    pub(crate) async fn serve(
        self: Arc<Self>,
        socket: Socket,
        peer: SocketAddr,
        refusal: Option<Refusal>,
        stop: watch::Receiver<bool>,
    ) {
        let certified = match &socket {
            Socket::Plain(_) => None,
            Socket::Tls { certified, .. } => certified.clone(),
        };
        let connection = self.connection(peer, certified, refusal, false);
        connection.serve(socket, stop).await;
    }

    /// Serves the calls that another member passes on, until the connection is over.
    pub(crate) async fn serve_relayed(
        self: Arc<Self>,
        stream: MemberStream,
        stop: watch::Receiver<bool>,
    ) {
        let peer = SocketAddr::from(([0, 0, 0, 0], 0));
        let connection = self.connection(peer, None, None, true);
        connection.serve(stream, stop).await;
    }

    fn connection(
        self: Arc<Self>,
        peer: SocketAddr,
        certified: Option<Certified>,
        refusal: Option<Refusal>,
        is_of_member: bool,
    ) -> Arc<Connection> {
        let number = self.count.fetch_add(1, Ordering::Relaxed) + 1;
        Arc::new(Connection {
            name: format!("grpc-{number}").into(),
            targets: Arc::new(Mutex::new(Targets::new(Arc::clone(&self.shared)))),
            logins: Logins::new(Arc::clone(&self.shared), peer.ip(), certified),
            service: self,
            peer,
            is_used: AtomicBool::new(is_of_member),
            refusal,
            is_of_member,
        })
    }
}

impl Connection {
    /// Serves it until it is over.
    async fn serve<S>(self: Arc<Self>, socket: S, mut stop: watch::Receiver<bool>)
    where
        S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
    {
        let peer = self.peer;
        let connection = self;
        let protocol = limits::serving(connection.is_of_member);
        let answer = {
            let connection = Arc::clone(&connection);
            service_fn(move |request| {
                let connection = Arc::clone(&connection);
                let request = request.map(|body: Incoming| Body::new(body));
                async move { Ok::<_, Infallible>(connection.answer(request).await) }
            })
        };
        let mut serving = pin!(protocol.serve_connection(TokioIo::new(socket), answer));
        let unused = async {
            tokio::time::sleep(connection.service.first_call_time).await;
            if connection.is_used.load(Ordering::Relaxed) {
                std::future::pending::<()>().await;
            }
        };
        let stopped = async {
            let _ = stop.wait_for(|stops| *stops).await.is_ok();
        };
        tokio::select! {
            // A client that breaks the protocol is told by the library.
            _ = serving.as_mut() => {}
            () = unused => {
                let name = &*connection.name;
                info!(connection = name, %peer, "closed, as no call was let in in time");
                // A client that calls just now is told that the call was not taken, and makes it elsewhere.
                serving.as_mut().graceful_shutdown();
                let _ = timeout(GRACE, serving).await;
            }
            () = stopped => {
                connection.service.announce(false).await;
                serving.as_mut().graceful_shutdown();
                // What still runs then is cancelled with its connection.
                let _ = timeout(GRACE, serving).await;
            }
        }
    }
}

/// Has calls of a service answered by it.
pub(super) fn put<S>(handlers: &mut HashMap<&'static str, Handler>, service: S)
where
    S: Handles<Called, Response = Answered, Error = Infallible>
        + NamedService
        + Clone
        + Send
        + Sync
        + 'static,
    S::Future: Send + 'static,
{
    let handler = move |request| -> Answering {
        let answer = service.clone().call(request);
        Box::pin(async move {
            match answer.await {
                Ok(answered) => answered,
                Err(never) => match never {},
            }
        })
    };
    handlers.insert(S::NAME, Box::new(handler));
}

/// The client's span of which a call is part, if it names one.
fn parent(headers: &http::HeaderMap) -> Option<SpanContext> {
    let text = |name| headers.get(name).and_then(|value| value.to_str().ok());
    traces::parent(text("traceparent")?, text("tracestate"))
}

impl Connection {
    async fn answer(&self, request: Called) -> http::Response<Observed> {
        let came = Instant::now();
        let method = self.service.methods.of(request.uri().path());
        let mut span = None;
        let answered = self
            .answer_unobserved(request, |headers, identity| {
                let named = method.traced.as_ref()?;
                let traces = &self.service.shared.traces;
                span = traces.call(|| parent(headers), named, identity, came);
                span.as_ref().map(traces::Call::context)
            })
            .await;
        Observed::answer(answered, &method.requests, came, span)
    }

    /// `begin_span` is told who calls once that is known: nobody else has anything traced.
    async fn answer_unobserved(
        &self,
        mut request: Called,
        begin_span: impl FnOnce(&http::HeaderMap, &Identity) -> Option<SpanContext> + Send,
    ) -> Answered {
        if let Some(refusal) = self.refusal {
            let message = refusal.to_string();
            return status::of_call(ErrorCode::TooManyConnections, message).into_http();
        }
        let path = request.uri().path();
        let named = path.strip_prefix('/').and_then(|path| path.split_once('/'));
        let handler = named.and_then(|(name, _)| self.service.handlers.get_key_value(name));
        let Some((name, handler)) = handler else {
            return Status::unimplemented(
                "there is no such service; reflection lists those there are",
            )
            .into_http();
        };
        if *name != OPEN_TO_ALL {
            let Some(needs) = self.service.methods.of(path).needs else {
                return Status::unimplemented("the method has not declared its rights").into_http();
            };
            match self.admitted_caller(request.headers(), needs).await {
                Err(status) => return status.into_http(),
                Ok(caller) => {
                    // The answer to a forwarded call may take longer than a connection may be unused.
                    self.is_used.store(true, Ordering::Relaxed);
                    if let (Some(cluster), false) =
                        (&self.service.shared.cluster, self.is_of_member)
                    {
                        let service = &self.service;
                        let passed = service.relay.pass(cluster, &service.api, &caller, request);
                        match passed.await {
                            Ok(Passed::Here(called)) => request = called,
                            Ok(Passed::Answered(answered)) => return answered,
                            Err(status) => return status.into_http(),
                        }
                    }
                    let targets = Arc::clone(&self.targets);
                    let span = begin_span(request.headers(), &caller.identity);
                    let session = Opaque::new(Session {
                        caller,
                        targets,
                        span,
                        needs,
                        tag: relay::tag_in(request.headers()).filter(|_| self.is_of_member),
                    });
                    request.extensions_mut().insert(session);
                }
            }
        }
        self.is_used.store(true, Ordering::Relaxed);
        handler(request).await
    }

    /// Who calls, unless a method needs a right beyond single graphs that they lack.
    async fn admitted_caller(
        &self,
        headers: &http::HeaderMap,
        needs: Needs,
    ) -> Result<Caller, Status> {
        let caller = self.caller(headers).await?;
        if matches!(needs.right, Right::Admin | Right::Audit) {
            let identity = caller.identity.clone();
            let decided =
                tokio::task::spawn_blocking(move || identity.require(needs.right, EVERY_GRAPH));
            let decided = decided.await.map_err(|_| super::responses::lost())?;
            decided.map_err(|failure| status::of(&failure))?;
        }
        Ok(caller)
    }

    /// Who calls.
    async fn caller(&self, headers: &http::HeaderMap) -> Result<Caller, Status> {
        let refused = |failure: Failure| status::of(&failure);
        if self.is_of_member {
            return self.introduced(headers).await;
        }
        let shown = authorization(headers).map_err(refused)?;
        let user_agent = headers.get(http::header::USER_AGENT);
        let user_agent = user_agent.and_then(|value| value.to_str().ok());
        Ok(Caller {
            protocol: "grpc",
            connection: Arc::clone(&self.name),
            peer: self.peer.to_string().into(),
            identity: self.logins.identify(shown).await.map_err(refused)?,
            user_agent: user_agent.unwrap_or("grpc").into(),
        })
    }

    /// Who calls, as another member says.
    async fn introduced(&self, headers: &http::HeaderMap) -> Result<Caller, Status> {
        let introduction = Introduction::read(headers).ok_or_else(super::responses::lost)?;
        let (shared, client) = (Arc::clone(&self.service.shared), introduction.client);
        let found =
            tokio::task::spawn_blocking(move || Identity::of_recognised(&shared.access, client));
        let identity = found.await.map_err(|_| super::responses::lost())?;
        Ok(Caller {
            protocol: "grpc",
            connection: introduction.connection.into(),
            peer: introduction.peer.into(),
            identity: identity.map_err(|failure| status::of(&failure))?,
            user_agent: introduction.user_agent.into(),
        })
    }
}
