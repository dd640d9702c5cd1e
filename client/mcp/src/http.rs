//! The streamable HTTP transport. It keeps no sessions, because each call stands by itself.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use http_body_util::combinators::BoxBody;
use http_body_util::{BodyExt as _, Full};
use hyper::body::{Bytes, Incoming};
use hyper::header::{AUTHORIZATION, HeaderValue, WWW_AUTHENTICATE};
use hyper::{Request, Response, StatusCode};
use hyper_util::rt::{TokioIo, TokioTimer};
use rmcp::transport::streamable_http_server::session::never::NeverSessionManager;
use rmcp::transport::streamable_http_server::{StreamableHttpServerConfig, StreamableHttpService};
use subtle::ConstantTimeEq as _;

use crate::{ServeError, Tools, runtime};

/// How long the server waits when it cannot take a connection, for example because it has too many.
const PAUSE: Duration = Duration::from_millis(100);

type Service = StreamableHttpService<Tools, NeverSessionManager>;

impl Tools {
    /// The path of the endpoint.
    pub const PATH: &str = "/mcp";

    /// Serves the clients that send a bearer token, until the process ends. Requests from web pages are refused.
    ///
    /// # Errors
    /// The listener cannot be used.
    pub fn serve_http(
        self,
        listener: std::net::TcpListener,
        token: &str,
    ) -> Result<(), ServeError> {
        let hosts = [
            "localhost".to_owned(),
            listener.local_addr()?.ip().to_string(),
        ];
        let config = StreamableHttpServerConfig::default()
            .with_legacy_session_mode(false)
            .with_json_response(true)
            .with_allowed_hosts(hosts)
            .enforce_origin_validation();
        let service = Service::new(move || Ok(self.clone()), Arc::default(), config);
        let shared = Arc::new((service, token.to_owned()));
        listener.set_nonblocking(true)?;
        runtime()?.block_on(async {
            let listener = tokio::net::TcpListener::from_std(listener)?;
            loop {
                let Ok((stream, _)) = listener.accept().await else {
                    tokio::time::sleep(PAUSE).await;
                    continue;
                };
                let shared = Arc::clone(&shared);
                let respond = hyper::service::service_fn(move |request| {
                    let shared = Arc::clone(&shared);
                    async move { Ok::<_, Infallible>(respond(&shared.0, &shared.1, request).await) }
                });
                tokio::spawn(
                    hyper::server::conn::http1::Builder::new()
                        .timer(TokioTimer::new())
                        .serve_connection(TokioIo::new(stream), respond),
                );
            }
        })
    }
}

async fn respond(
    service: &Service,
    token: &str,
    request: Request<Incoming>,
) -> Response<BoxBody<Bytes, Infallible>> {
    let refusal = |status, message: &'static str| {
        let mut response = Response::new(Full::from(message).boxed());
        *response.status_mut() = status;
        response
    };
    let given = request
        .headers()
        .get(AUTHORIZATION)
        .and_then(|value| value.to_str().ok()?.split_once(' '));
    if !given.is_some_and(|(scheme, given)| {
        scheme.eq_ignore_ascii_case("bearer") && given.as_bytes().ct_eq(token.as_bytes()).into()
    }) {
        let mut response = refusal(
            StatusCode::UNAUTHORIZED,
            "send the token of --token-file as `Authorization: Bearer <token>`\n",
        );
        response
            .headers_mut()
            .insert(WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
        return response;
    }
    match request.uri().path() {
        Tools::PATH => service.handle(request).await,
        _ => refusal(StatusCode::NOT_FOUND, "the endpoint is /mcp\n"),
    }
}
