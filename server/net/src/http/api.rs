//! The entrance to the Query API and the console: what every request must pass, and who sends it.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use hyper::StatusCode;
use hyper::body::Incoming;
use hyper::header::{
    ACCEPT, ALLOW, CONNECTION, CONTENT_SECURITY_POLICY, HeaderMap, HeaderName, HeaderValue,
    LOCATION, REFERRER_POLICY, WWW_AUTHENTICATE, X_CONTENT_TYPE_OPTIONS,
};
use hyper::http::request::Parts;
use parking_lot::Mutex;
use retrograph_bolt::Failure;
use retrograph_errors::ErrorCode;
use retrograph_query_api::MediaType;
use serde_json::json;
use tokio::sync::watch;
use tracing::warn;

use super::responses::{self, Rejection, Response, TEXT, with_header};
use super::route::Route;
use super::sessions::Sessions;
use super::transactions::Transactions;
use super::{ConsoleOptions, console, ofrep, origin, queries};
use crate::authorization::{Logins, authorization};
use crate::bolt;
use crate::connections::{Connections, OpenConnection};
use crate::identity::{Access, Identity};
use crate::metrics::End;
use crate::server::Shared;
use crate::socket::Socket;

/// What all connections to the Query API and the console share.
pub(crate) struct Api {
    pub(super) shared: Arc<Shared>,
    pub(super) bolt: Arc<bolt::Service>,
    pub(super) counters: Arc<bolt::Counters>,
    pub(super) sessions: Sessions,
    pub(super) transactions: Arc<Transactions>,
    /// The port of the listener.
    pub(super) port: u16,
    /// How long a client may pause while it sends a body.
    pub(super) client_time: Duration,
    /// The connections of all protocols.
    connections: Arc<Connections>,
    requires_tls: bool,
    /// How many connections there have been.
    count: AtomicU64,
}

impl Api {
    pub(crate) fn new(
        bolt: Arc<bolt::Service>,
        connections: Arc<Connections>,
        options: ConsoleOptions,
        client_time: Duration,
        port: u16,
        requires_tls: bool,
    ) -> Self {
        let shared = Arc::clone(&bolt.shared);
        Self {
            counters: bolt::Counters::new(&shared.metrics.requests, "http"),
            sessions: Sessions::new(options.session_idle, options.session_lifetime),
            transactions: Transactions::new(options.transaction_idle, options.transactions_max),
            shared,
            bolt,
            port,
            client_time,
            connections,
            requires_tls,
            count: AtomicU64::new(0),
        }
    }

    /// Whether clients have to log in.
    pub(super) fn has_logins(&self) -> bool {
        matches!(self.shared.access, Access::Users(_))
    }
}

/// One client's connection.
pub(super) struct Connection {
    pub(super) api: Arc<Api>,
    pub(super) name: String,
    pub(super) peer: SocketAddr,
    pub(super) is_encrypted: bool,
    pub(super) logins: Logins,
    pub(super) stop: watch::Receiver<bool>,
    /// Its place among the connections of all protocols.
    place: Mutex<Option<OpenConnection>>,
}

impl Connection {
    pub(super) fn new(
        api: Arc<Api>,
        socket: &Socket,
        peer: SocketAddr,
        stop: watch::Receiver<bool>,
    ) -> Self {
        let certified = match socket {
            Socket::Plain(_) => None,
            Socket::Tls { certified, .. } => certified.clone(),
        };
        Self {
            name: format!("http-{}", api.count.fetch_add(1, Ordering::Relaxed) + 1),
            peer,
            is_encrypted: matches!(socket, Socket::Tls { .. }),
            logins: Logins::new(Arc::clone(&api.shared), peer.ip(), certified),
            stop,
            place: Mutex::default(),
            api,
        }
    }

    pub(super) async fn answer(&self, route: Route, head: &Parts, body: Incoming) -> Response {
        let mut response = match self.take_place() {
            Ok(()) => self.route(route, head, body).await.unwrap_or_else(plain),
            Err(failure) => with_header(plain(failure.into()), CONNECTION, "close"),
        };
        // The challenge would make a browser open its own login dialog over the console.
        if response.status() == StatusCode::UNAUTHORIZED && !console::is_sender(&head.headers) {
            let challenge = r#"Basic realm="retrograph", Bearer realm="retrograph""#;
            response = with_header(response, WWW_AUTHENTICATE, challenge);
        }
        for (name, value) in [
            (
                CONTENT_SECURITY_POLICY,
                retrograph_console::CONTENT_SECURITY_POLICY,
            ),
            (X_CONTENT_TYPE_OPTIONS, "nosniff"),
            (REFERRER_POLICY, "same-origin"),
            (
                HeaderName::from_static("cross-origin-opener-policy"),
                "same-origin",
            ),
            (
                HeaderName::from_static("cross-origin-resource-policy"),
                "same-origin",
            ),
        ] {
            response
                .headers_mut()
                .insert(name, HeaderValue::from_static(value));
        }
        response
    }

    fn take_place(&self) -> Result<(), Failure> {
        let mut place = self.place.lock();
        if place.is_some() {
            return Ok(());
        }
        let entered = self.api.connections.enter();
        *place = entered.filter(|entered| entered.refusal.is_none());
        let full = || {
            Failure::new(
                ErrorCode::TooManyConnections,
                self.api.connections.refusal().to_string(),
            )
        };
        place.as_ref().map(drop).ok_or_else(full)
    }

    async fn route(
        &self,
        route: Route,
        head: &Parts,
        body: Incoming,
    ) -> Result<Response, Rejection> {
        if !route.takes(&head.method) {
            let message = format!("this path takes only {}", route.methods());
            let refusal = plain(Rejection::invalid(StatusCode::METHOD_NOT_ALLOWED, message));
            return Ok(with_header(refusal, ALLOW, route.methods()));
        }
        let is_page = matches!(route, Route::Discovery | Route::Console | Route::File(_));
        let forbidden = |message| Err(Rejection::invalid(StatusCode::FORBIDDEN, message));
        if self.api.requires_tls && !self.is_encrypted {
            return match origin::authority(&head.headers).filter(|_| is_page) {
                Some(authority) => {
                    let path = head.uri.path_and_query().map_or("/", |path| path.as_str());
                    Ok(redirect(&format!("https://{authority}{path}")))
                }
                None => {
                    forbidden("this server takes queries and logins only over TLS: use https://")
                }
            };
        }
        if !is_page && origin::is_cross_origin(&head.headers) {
            return forbidden("this server takes no requests from the pages of other sites");
        }
        if !self.api.has_logins() && !origin::names_loopback(&head.headers) {
            return forbidden(
                "a server without logins must be addressed as localhost or by a loopback address",
            );
        }
        match route {
            Route::Discovery if !wants_html(&head.headers) => self.discovery(&head.headers),
            Route::Discovery | Route::Console => {
                let query = head.uri.query().map(|query| format!("?{query}"));
                Ok(redirect(&format!("/console/{}", query.unwrap_or_default())))
            }
            Route::File(name) => console::file(&name, &head.headers).await,
            Route::Session => console::session(self, head, body).await,
            Route::Code => console::code(self, &head.headers).await,
            Route::Query { database, step } => {
                queries::answer(self, database, step, head, body).await
            }
            Route::Flags(name) => ofrep::answer(self, name, head, body).await,
            Route::Unknown => {
                let message = "there is no such path; queries are sent to /db/GRAPH/query/v2";
                Err(Rejection::invalid(StatusCode::NOT_FOUND, message))
            }
        }
    }

    /// Who sends a request: the user of its `Authorization` header, of its session, or of the client's certificate.
    pub(super) async fn identify(&self, headers: &HeaderMap) -> Result<Identity, Failure> {
        let started = Instant::now();
        let shown = authorization(headers)?;
        if shown.is_none() && self.api.has_logins() && console::has_session(headers) {
            return console::resume(self, headers).await;
        }
        let identified = self.logins.identify(shown).await;
        // Many clients send a first request without credentials, to learn which schemes the server takes.
        if let (Some(_), Err(failure)) = (shown, &identified) {
            self.count_login(started, Some(failure));
        }
        identified
    }

    /// Counts an attempt to log in, and logs its failure.
    pub(super) fn count_login(&self, started: Instant, failure: Option<&Failure>) {
        if failure.is_some() {
            self.api
                .shared
                .metrics
                .failed_logins
                .fetch_add(1, Ordering::Relaxed);
            warn!(connection = self.name, peer = %self.peer, "a login failed");
        }
        let end = failure.map_or(End::Done, |failure| End::of(failure.code));
        self.api.counters.login.count(started.elapsed(), end);
    }

    /// Whether the client uses TLS, to this server or to a proxy in front of it.
    pub(super) fn is_secure(&self, headers: &HeaderMap) -> bool {
        self.is_encrypted
            || headers
                .get("x-forwarded-proto")
                .is_some_and(|scheme| scheme == "https")
    }

    fn discovery(&self, headers: &HeaderMap) -> Result<Response, Rejection> {
        let authority = origin::authority(headers)
            .ok_or_else(|| Failure::invalid("the header Host is missing"))?;
        let scheme = if self.is_secure(headers) {
            "https"
        } else {
            "http"
        };
        let bolt = self.api.bolt.address_at(authority.host());
        Ok(responses::json(&json!({
            "bolt_routing": format!("neo4j://{bolt}"),
            "query": format!("{scheme}://{authority}/db/{{databaseName}}/query/v2"),
            "bolt_direct": format!("bolt://{bolt}"),
            "neo4j_version": bolt::COMPATIBLE_VERSION,
            "neo4j_edition": "community",
            "retrograph_version": env!("CARGO_PKG_VERSION"),
        })))
    }
}

fn plain(rejection: Rejection) -> Response {
    rejection.into_response(MediaType::JSON)
}

fn redirect(location: &str) -> Response {
    let response = responses::text(StatusCode::FOUND, TEXT, format!("see {location}\n"));
    with_header(response, LOCATION, location)
}

fn wants_html(headers: &HeaderMap) -> bool {
    let accept = headers.get(ACCEPT).and_then(|accept| accept.to_str().ok());
    accept.is_some_and(|accept| accept.starts_with("text/html"))
}
