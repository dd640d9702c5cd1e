//! Builds responses.

use std::convert::Infallible;

use http_body_util::combinators::UnsyncBoxBody;
use http_body_util::{BodyExt as _, Full};
use hyper::StatusCode;
use hyper::body::Bytes;
use hyper::header::{CACHE_CONTROL, CONTENT_TYPE, HeaderName, HeaderValue};
use retrograph_bolt::Failure;
use retrograph_query_api::{MediaType, ResponseWriter, status_of};

/// The content type of what people read.
pub(super) const TEXT: &str = "text/plain; charset=utf-8";

/// The content type of everything else.
pub(super) const JSON: &str = "application/json";

/// A body that is either complete or streamed.
pub(super) type Body = UnsyncBoxBody<Bytes, Infallible>;

pub(super) type Response = hyper::Response<Body>;

/// A response that is not cached.
pub(super) fn with_body(status: StatusCode, content_type: &'static str, body: Body) -> Response {
    let mut response = Response::new(body);
    *response.status_mut() = status;
    let headers = response.headers_mut();
    headers.insert(CONTENT_TYPE, HeaderValue::from_static(content_type));
    headers.insert(CACHE_CONTROL, HeaderValue::from_static("no-store"));
    response
}

/// The same with a complete body.
pub(super) fn text(
    status: StatusCode,
    content_type: &'static str,
    body: impl Into<Bytes>,
) -> Response {
    with_body(status, content_type, Full::new(body.into()).boxed_unsync())
}

/// A JSON document with the status 200.
pub(super) fn json(document: &serde_json::Value) -> Response {
    text(StatusCode::OK, JSON, document.to_string())
}

/// Sets a header, unless the text cannot be the value of one.
pub(super) fn with_header(mut response: Response, name: HeaderName, value: &str) -> Response {
    if let Ok(value) = HeaderValue::from_str(value) {
        response.headers_mut().insert(name, value);
    }
    response
}

/// A request that has failed before its response began.
#[derive(Debug)]
pub(super) struct Rejection {
    status: StatusCode,
    failure: Failure,
}

impl Rejection {
    /// A request that HTTP has a more specific status for than 400.
    pub(super) fn invalid(status: StatusCode, message: impl Into<String>) -> Self {
        let failure = Failure::invalid(message);
        Self { status, failure }
    }

    /// The list of errors of the Query API.
    pub(super) fn into_response(self, media: MediaType) -> Response {
        let mut writer = ResponseWriter::new(media);
        writer.error(&self.failure);
        text(self.status, media.name, writer.take())
    }
}

impl From<Failure> for Rejection {
    fn from(failure: Failure) -> Self {
        let status = StatusCode::from_u16(status_of(failure.code));
        let status = status.unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
        Self { status, failure }
    }
}
