//! Reads the body of a request, within limits of size, time and memory.

use std::time::Duration;

use http_body_util::BodyExt as _;
use hyper::StatusCode;
use hyper::body::{Body as _, Incoming};
use hyper::header::{CONTENT_ENCODING, CONTENT_TYPE, HeaderMap};
use retrograph_bolt::Failure;
use retrograph_query_api::MediaType;

use super::responses::Rejection;

/// The media type of a body. A request without a body needs none.
///
/// An HTML form cannot send any of these types, so a browser asks for permission before another site sends one.
pub(super) fn media_type(headers: &HeaderMap, body: &Incoming) -> Result<MediaType, Rejection> {
    let unsupported = |message| Rejection::invalid(StatusCode::UNSUPPORTED_MEDIA_TYPE, message);
    if headers
        .get(CONTENT_ENCODING)
        .is_some_and(|encoding| encoding != "identity")
    {
        return Err(unsupported("the body of a request cannot be compressed"));
    }
    let media = match headers.get(CONTENT_TYPE) {
        None if body.is_end_stream() => Some(MediaType::JSON),
        name => name.and_then(|name| MediaType::of_request(name.to_str().ok()?)),
    };
    media.ok_or_else(|| {
        unsupported("Content-Type must be application/json or application/vnd.neo4j.query")
    })
}

/// Reads a body whose parts each arrive within `pause_max`. `reserve` is called with the size so far.
pub(super) async fn read(
    mut body: Incoming,
    bytes_max: usize,
    pause_max: Duration,
    mut reserve: impl FnMut(usize) -> Result<(), Failure>,
) -> Result<Vec<u8>, Rejection> {
    let too_large = || {
        let message = format!("the body has more than {bytes_max} bytes");
        Rejection::invalid(StatusCode::PAYLOAD_TOO_LARGE, message)
    };
    let late = |_| {
        Rejection::invalid(
            StatusCode::REQUEST_TIMEOUT,
            "the rest of the body did not arrive",
        )
    };
    if body.size_hint().lower() > bytes_max as u64 {
        return Err(too_large());
    }
    let mut bytes = Vec::new();
    while let Some(frame) = tokio::time::timeout(pause_max, body.frame())
        .await
        .map_err(late)?
    {
        let frame =
            frame.map_err(|error| Failure::invalid(format!("the body cannot be read: {error}")))?;
        let Some(data) = frame.data_ref() else {
            continue;
        };
        if bytes.len() + data.len() > bytes_max {
            return Err(too_large());
        }
        reserve(bytes.len() + data.len())?;
        bytes.extend_from_slice(data);
    }
    Ok(bytes)
}
