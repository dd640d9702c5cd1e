//! The flags of the caller's tenant, by OpenFeature's Remote Evaluation Protocol (OFREP 0.3).
//!
//! The tenant is that of the login. Of the evaluation context only `targetingKey` is read.

use std::sync::Arc;

use hyper::StatusCode;
use hyper::body::Incoming;
use hyper::header::{AUTHORIZATION, ETAG, HeaderMap, HeaderValue, IF_NONE_MATCH};
use hyper::http::request::Parts;
use retrograph_bolt::Failure;
use retrograph_extension::FlagState;
use retrograph_identity::DEFAULT_TENANT;
use serde_json::{Value as Json, json};
use sha2::{Digest as _, Sha256};

use super::api::Connection;
use super::body;
use super::responses::{self, JSON, Rejection, Response, with_header};
use crate::authorization::look_up;
use crate::failures;
use crate::identity::{Identity, of_refusal};
use crate::server::Shared;

/// The largest request.
const BODY_BYTES_MAX: usize = 64 << 10;

/// Evaluates the flag of a name, or all flags.
pub(super) async fn answer(
    connection: &Connection,
    name: Option<String>,
    head: &Parts,
    body: Incoming,
) -> Result<Response, Rejection> {
    let identity = connection.identify(&with_api_key(&head.headers)).await?;
    let body = body::read(body, BODY_BYTES_MAX, connection.api.client_time, |_| Ok(())).await?;
    let key = match targeting_key(&body) {
        Ok(key) => key,
        Err((code, details)) => {
            return Ok(reply(
                StatusCode::BAD_REQUEST,
                &error(name.as_deref(), code, details),
            ));
        }
    };
    let shared = Arc::clone(&connection.api.shared);
    let wanted = key.clone().unwrap_or_default();
    let flags = look_up(move || flags(&shared, &identity, &wanted)).await?;
    let Some(name) = name else {
        let evaluated = flags
            .iter()
            .map(|flag| evaluate(flag, key.as_deref()).unwrap_or_else(|error| error));
        return Ok(unless_known(
            &json!({"flags": Vec::from_iter(evaluated)}),
            &head.headers,
        ));
    };
    Ok(
        match flags
            .iter()
            .find(|flag| *flag.name == *name)
            .map(|flag| evaluate(flag, key.as_deref()))
        {
            Some(Ok(evaluated)) => responses::json(&evaluated),
            Some(Err(error)) => reply(StatusCode::BAD_REQUEST, &error),
            None => reply(
                StatusCode::NOT_FOUND,
                &error(
                    Some(&name),
                    "FLAG_NOT_FOUND",
                    "your tenant has no such flag",
                ),
            ),
        },
    )
}

/// The protocol also allows an API key in `X-API-Key`.
fn with_api_key(headers: &HeaderMap) -> HeaderMap {
    let mut headers = headers.clone();
    let bearer = headers
        .get("x-api-key")
        .and_then(|key| HeaderValue::from_bytes(&[b"Bearer ", key.as_bytes()].concat()).ok());
    if let Some(bearer) = bearer {
        headers.entry(AUTHORIZATION).or_insert(bearer);
    }
    headers
}

fn flags(shared: &Shared, identity: &Identity, key: &str) -> Result<Vec<FlagState>, Failure> {
    let flags = match (identity, identity.authorizer(&"system".into())) {
        (Identity::User { directory, .. }, Some(user)) => {
            let tenant = user
                .principal()
                .map_err(|refusal| of_refusal(&refusal))?
                .tenant;
            directory
                .records()
                .and_then(|records| shared.host.flags(&records, &tenant, key))
        }
        _ => shared
            .database
            .records()
            .and_then(|records| shared.host.flags(&records, DEFAULT_TENANT, key)),
    };
    flags.map_err(|error| failures::of_query(&error, ""))
}

/// The key of a request, or the code and the details of what is wrong with the request.
fn targeting_key(body: &[u8]) -> Result<Option<String>, (&'static str, &'static str)> {
    let request = match serde_json::from_slice(body) {
        Ok(Json::Object(request)) => request,
        Err(_) if body.is_empty() => return Ok(None),
        _ => return Err(("PARSE_ERROR", "the body is not a JSON object")),
    };
    match request
        .get("context")
        .map(|context| (context, &context["targetingKey"]))
    {
        None | Some((Json::Null | Json::Object(_), Json::Null)) => Ok(None),
        Some((_, Json::String(key))) => Ok(Some(key.clone())),
        Some(_) => Err((
            "INVALID_CONTEXT",
            "`context` must be an object, and its `targetingKey` a string",
        )),
    }
}

fn evaluate(flag: &FlagState, key: Option<&str>) -> Result<Json, Json> {
    if flag.is_split && key.is_none() {
        return Err(error(
            Some(&flag.name),
            "TARGETING_KEY_MISSING",
            "the flag is on for a percentage, so it needs a `targetingKey`",
        ));
    }
    Ok(json!({
        "key": &*flag.name,
        "value": flag.is_on,
        "reason": if flag.is_split { "SPLIT" } else { "STATIC" },
        "variant": if flag.is_on { "on" } else { "off" },
        "metadata": {"percent": flag.percent, "version": flag.version},
    }))
}

fn error(flag: Option<&str>, code: &str, details: &str) -> Json {
    let mut error = json!({"errorCode": code, "errorDetails": details});
    if let Some(flag) = flag {
        error["key"] = flag.into();
    }
    error
}

fn reply(status: StatusCode, document: &Json) -> Response {
    responses::text(status, JSON, document.to_string())
}

/// A document with its entity tag, or only the tag if the client has the document.
fn unless_known(document: &Json, headers: &HeaderMap) -> Response {
    let body = document.to_string();
    let tag = format!("\"{}\"", hex::encode(&Sha256::digest(&body)[..16]));
    let known = headers
        .get(IF_NONE_MATCH)
        .and_then(|known| known.to_str().ok());
    let response = match known.is_some_and(|known| known.contains(&tag)) {
        true => responses::text(StatusCode::NOT_MODIFIED, JSON, ""),
        false => responses::text(StatusCode::OK, JSON, body),
    };
    with_header(response, ETAG, &tag)
}
