//! Health, metrics, build and ledgers.
//!
//! ```text
//!   GET /health/live    the process answers
//!   GET /health/ready   the database can be read and written; 503 and the reasons if not
//!   GET /build          the version
//!   GET /metrics        what is counted, as Prometheus reads it
//!   GET /ledger/…       the ledgers of the graphs: signed tree heads and hashes, as C2SP tlog-tiles has them
//! ```
//!
//! But for the [entries](crate::ledger) of ledgers, nobody is asked who they are: what is told here is for probes and scrapers, which have no user. It is
//! about the server; of the data only the names of graphs, in the metrics, and hashes.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Instant;

use hyper::body::Bytes;
use hyper::header::{ALLOW, CACHE_CONTROL, HeaderMap, HeaderValue, WWW_AUTHENTICATE};
use hyper::http::request::Parts;
use hyper::{Method, StatusCode};
use retrograph_cluster::troubles;
use retrograph_errors::ErrorCode;

use super::Topics;
use super::responses::{JSON, Response, TEXT, text};
use crate::ledger;
use crate::metrics::{self, End, Open, Requests};
use crate::server::Shared;

/// The endpoints of one listener that need no login.
pub(super) struct Probes {
    shared: Arc<Shared>,
    topics: Topics,
    /// What the server has open.
    open: Box<dyn Fn() -> Open + Send + Sync>,
    health: Arc<Requests>,
    scrapes: Arc<Requests>,
    others: Arc<Requests>,
}

impl Probes {
    pub(super) fn new(
        shared: Arc<Shared>,
        topics: Topics,
        open: impl Fn() -> Open + Send + Sync + 'static,
    ) -> Self {
        let requests = |name| shared.metrics.requests.requests("http", name);
        Self {
            health: requests("health"),
            scrapes: requests("metrics"),
            others: requests("other"),
            shared,
            topics,
            open: Box::new(open),
        }
    }

    pub(super) async fn answer(self: &Arc<Self>, request: Parts, peer: SocketAddr) -> Response {
        let started = Instant::now();
        if !matches!(request.method, Method::GET | Method::HEAD) {
            self.others.count(started.elapsed(), End::ClientError);
            let mut response = text(StatusCode::METHOD_NOT_ALLOWED, TEXT, "only GET and HEAD\n");
            let headers = response.headers_mut();
            headers.insert(ALLOW, HeaderValue::from_static("GET, HEAD"));
            return response;
        }
        let (requests, response) = match request.uri.path() {
            "/health/live" if self.topics.health => {
                (&self.health, text(StatusCode::OK, TEXT, "live\n"))
            }
            "/health/ready" if self.topics.health => (&self.health, self.ready().await),
            "/build" if self.topics.health => (&self.others, build()),
            "/metrics" if self.topics.metrics => (&self.scrapes, self.scrape().await),
            path if self.topics.health && path.starts_with("/ledger/") => (
                &self.others,
                self.ledger(path, request.headers.clone(), peer).await,
            ),
            _ => {
                let unknown = "not here; see docs/operations/monitoring.md\n";
                (&self.others, text(StatusCode::NOT_FOUND, TEXT, unknown))
            }
        };
        let end = match response.status() {
            status if status.is_success() => End::Done,
            status if status.is_client_error() => End::ClientError,
            StatusCode::SERVICE_UNAVAILABLE => End::TransientError,
            _ => End::ServerError,
        };
        requests.count(started.elapsed(), end);
        response
    }

    async fn ready(&self) -> Response {
        let shared = Arc::clone(&self.shared);
        let look = move || troubles(&shared.database);
        let troubles = tokio::task::spawn_blocking(look).await;
        match troubles {
            Ok(troubles) if troubles.is_empty() => text(StatusCode::OK, TEXT, "ready\n"),
            Ok(troubles) => failed(ErrorCode::Unavailable, troubles.join("\n") + "\n"),
            Err(_) => broken(),
        }
    }

    async fn ledger(&self, path: &str, headers: HeaderMap, peer: SocketAddr) -> Response {
        let shared = Arc::clone(&self.shared);
        let path = path.trim_start_matches("/ledger/").to_owned();
        let read =
            tokio::task::spawn_blocking(move || ledger::file(&shared, &path, &headers, peer.ip()));
        let Ok(file) = read.await else {
            return broken();
        };
        let status = StatusCode::from_u16(file.status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
        let mut response = text(status, file.content_type, file.body);
        let headers = response.headers_mut();
        let value = HeaderValue::from_static;
        headers.insert(CACHE_CONTROL, value(file.cache_control));
        if file.status == StatusCode::UNAUTHORIZED {
            headers.insert(WWW_AUTHENTICATE, value("Basic realm=\"retrograph\""));
        }
        response
    }

    async fn scrape(self: &Arc<Self>) -> Response {
        let service = Arc::clone(self);
        let scraped = tokio::task::spawn_blocking(move || {
            let shared = &service.shared;
            let open = (service.open)();
            let Shared {
                database,
                turns,
                traces,
                metrics,
                ..
            } = &**shared;
            metrics.scrape(
                database,
                &shared.host,
                turns,
                traces,
                shared.cluster.as_deref(),
                open,
            )
        });
        match scraped.await {
            Ok(metrics) => text(StatusCode::OK, metrics::CONTENT_TYPE, metrics),
            Err(_) => broken(),
        }
    }
}

fn build() -> Response {
    let build = format!(
        "{{\"name\":\"retrograph\",\"version\":\"{}\",\"target\":\"{}-{}\"}}\n",
        env!("CARGO_PKG_VERSION"),
        std::env::consts::ARCH,
        std::env::consts::OS
    );
    text(StatusCode::OK, JSON, build)
}

fn broken() -> Response {
    let message = "the thread that looked has failed\n";
    failed(ErrorCode::Internal, message)
}

/// An answer with the status that a failure has in HTTP.
pub(super) fn failed(code: ErrorCode, message: impl Into<Bytes>) -> Response {
    let status = StatusCode::from_u16(code.grpc().http());
    text(
        status.unwrap_or(StatusCode::INTERNAL_SERVER_ERROR),
        TEXT,
        message,
    )
}
