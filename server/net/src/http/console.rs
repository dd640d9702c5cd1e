//! The endpoints below `/console/`: the files, the session and login codes.

use std::sync::Arc;
use std::time::Instant;

use hyper::body::Incoming;
use hyper::header::{
    ACCEPT_ENCODING, CACHE_CONTROL, CONTENT_ENCODING, COOKIE, ETAG, HeaderMap, HeaderName,
    IF_NONE_MATCH, ORIGIN, SET_COOKIE, VARY,
};
use hyper::http::request::Parts;
use hyper::{Method, StatusCode};
use retrograph_bolt::Failure;
use retrograph_console::Asset;
use retrograph_identity::Credentials;
use serde::Deserialize;
use serde_json::json;

use super::api::Connection;
use super::body;
use super::responses::{self, Rejection, Response, TEXT, with_header};
use super::sessions::{CODE_LIFETIME, Login, SessionSecrets};
use crate::authorization::{authorization, look_up, unauthenticated};
use crate::identity::Identity;

const CSRF_TOKEN: HeaderName = HeaderName::from_static("x-csrf-token");

/// The longest body of a login. It is read before the client is known.
const LOGIN_BYTES_MAX: usize = 64 << 10;

/// The body of a login.
#[derive(Deserialize)]
#[serde(untagged)]
enum LoginRequest {
    Password { user: String, password: String },
    Token { token: String },
    Code { code: String },
}

/// Whether the console sends a request. It always sends the header, which is empty before the login.
pub(super) fn is_sender(headers: &HeaderMap) -> bool {
    headers.contains_key(CSRF_TOKEN)
}

/// Whether a request claims to belong to a session.
pub(super) fn has_session(headers: &HeaderMap) -> bool {
    headers
        .get(CSRF_TOKEN)
        .is_some_and(|token| !token.is_empty())
}

/// Sends a file. Browsers keep it, and ask each time whether it has changed.
pub(super) async fn file(name: &str, headers: &HeaderMap) -> Result<Response, Rejection> {
    let missing = || Rejection::invalid(StatusCode::NOT_FOUND, "the console has no such file");
    let asset = Asset::named(name).ok_or_else(missing)?;
    let lists = |header, item: &str| {
        let lines = headers
            .get_all(header)
            .iter()
            .filter_map(|line| line.to_str().ok());
        lines
            .flat_map(|line| line.split(','))
            .any(|listed| listed.trim() == item)
    };
    let is_current = lists(IF_NONE_MATCH, asset.tag());
    let gzip = match !is_current && lists(ACCEPT_ENCODING, "gzip") {
        true => tokio::task::spawn_blocking(|| asset.gzip())
            .await
            .ok()
            .flatten(),
        false => None,
    };
    let send = |status, bytes: &'static [u8]| responses::text(status, asset.content_type, bytes);
    let response = match gzip {
        Some(gzip) => with_header(send(StatusCode::OK, gzip), CONTENT_ENCODING, "gzip"),
        None if is_current => send(StatusCode::NOT_MODIFIED, b""),
        None => send(StatusCode::OK, asset.bytes),
    };
    let response = with_header(response, ETAG, asset.tag());
    let response = with_header(response, VARY, "Accept-Encoding");
    Ok(with_header(response, CACHE_CONTROL, "no-cache"))
}

/// Logs in, describes the session, or logs out.
pub(super) async fn session(
    connection: &Connection,
    head: &Parts,
    body: Incoming,
) -> Result<Response, Rejection> {
    let (api, headers) = (&connection.api, &head.headers);
    if head.method == Method::GET {
        let identity = connection.identify(headers).await?;
        return Ok(responses::json(&describe(&identity)));
    }
    if head.method == Method::DELETE {
        secrets(connection, headers).for_each(|secrets| api.sessions.close(&secrets));
        let response = responses::text(StatusCode::NO_CONTENT, TEXT, "");
        return Ok(with_header(
            response,
            SET_COOKIE,
            &cookie(connection, headers, "; Max-Age=0"),
        ));
    }
    body::media_type(headers, &body)?;
    let body = body::read(body, LOGIN_BYTES_MAX, api.client_time, |_| Ok(())).await?;
    let request = serde_json::from_slice(&body).map_err(|_| {
        Failure::invalid(
            "a login is a JSON object with `user` and `password`, with `token`, or with `code`",
        )
    })?;
    let login = match request {
        LoginRequest::Password { user, password } => {
            let secret = password.into();
            log_in(connection, Ok(Credentials::Basic { user, secret })).await?
        }
        LoginRequest::Token { token } => {
            log_in(connection, Ok(Credentials::Bearer(token.trim().into()))).await?
        }
        LoginRequest::Code { code } => {
            let login = api.sessions.redeem_code(&code, Instant::now());
            let login = login.ok_or_else(|| {
                unauthenticated("the login code has expired, or was used already")
            })?;
            renew(connection, login.clone()).await?;
            login
        }
    };
    let mut description = describe(&login.identity);
    let secrets = api.sessions.open(login, Instant::now());
    description["csrfToken"] = secrets.csrf_token.into();
    let cookie = cookie(connection, headers, &secrets.cookie);
    Ok(with_header(
        responses::json(&description),
        SET_COOKIE,
        &cookie,
    ))
}

/// Issues a login code. It takes credentials and not a session, so a session cannot prolong itself.
pub(super) async fn code(
    connection: &Connection,
    headers: &HeaderMap,
) -> Result<Response, Rejection> {
    let credentials = connection.logins.credentials(authorization(headers)?);
    let login = log_in(connection, credentials).await?;
    let code = connection.api.sessions.issue_code(login, Instant::now());
    Ok(responses::json(
        &json!({"code": code, "expiresIn": CODE_LIFETIME.as_secs()}),
    ))
}

/// The user of the session that a request belongs to.
pub(super) async fn resume(
    connection: &Connection,
    headers: &HeaderMap,
) -> Result<Identity, Failure> {
    let sessions = &connection.api.sessions;
    let login =
        secrets(connection, headers).find_map(|secrets| sessions.find(&secrets, Instant::now()));
    let login = login.ok_or_else(|| unauthenticated("the session has ended; log in again"))?;
    renew(connection, login).await
}

async fn renew(connection: &Connection, login: Login) -> Result<Identity, Failure> {
    let shared = Arc::clone(&connection.api.shared);
    look_up(move || login.renewed(&shared.access)).await
}

async fn log_in(
    connection: &Connection,
    credentials: Result<Credentials, Failure>,
) -> Result<Login, Failure> {
    let (shared, peer, started) = (
        Arc::clone(&connection.api.shared),
        connection.peer.ip(),
        Instant::now(),
    );
    let login = look_up(move || Login::of(&shared.access, credentials, peer)).await;
    connection.count_login(started, login.as_ref().err());
    login
}

fn describe(identity: &Identity) -> serde_json::Value {
    let principal = match identity {
        Identity::Owner(_) => None,
        Identity::User { principal, .. } => Some(principal),
    };
    json!({
        "user": &*identity.name(),
        "loginRequired": principal.is_some(),
        "mustChangePassword": principal.is_some_and(|principal| principal.must_change_password),
    })
}

/// Browsers do not separate cookies by port, so the name does.
fn cookie_name(connection: &Connection) -> String {
    format!("retrograph_session_{}", connection.api.port)
}

fn cookie(connection: &Connection, headers: &HeaderMap, value: &str) -> String {
    let is_from_https = headers
        .get(ORIGIN)
        .is_some_and(|origin| origin.as_bytes().starts_with(b"https:"));
    // Some browsers drop a secure cookie that comes from http://localhost.
    let secure = if is_from_https || connection.is_secure(headers) {
        "; Secure"
    } else {
        ""
    };
    format!(
        "{}={value}; Path=/; HttpOnly; SameSite=Strict{secure}",
        cookie_name(connection)
    )
}

/// The sessions that a request may belong to. Another server on the host can set a cookie of the same name.
fn secrets<'h>(
    connection: &Connection,
    headers: &'h HeaderMap,
) -> impl Iterator<Item = SessionSecrets> + use<'h> {
    let own = cookie_name(connection);
    let csrf_token = headers
        .get(CSRF_TOKEN)
        .and_then(|token| token.to_str().ok());
    let lines = headers.get_all(COOKIE).iter();
    let pairs = lines.flat_map(|line| line.as_bytes().split(|byte| *byte == b';'));
    pairs.filter_map(move |pair| {
        let (name, cookie) = str::from_utf8(pair).ok()?.trim().split_once('=')?;
        (name == own).then_some(SessionSecrets {
            cookie: cookie.to_owned(),
            csrf_token: csrf_token?.to_owned(),
        })
    })
}
