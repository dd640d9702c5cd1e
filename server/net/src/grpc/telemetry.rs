//! What a call came to: counted, and told to its trace, when its answer has been handed on or is given up.

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Instant;

use hyper::body::{Bytes, Frame, SizeHint};
use retrograph_errors::ErrorCode;
use tonic::body::Body;
use tonic::codegen::http::{HeaderMap, Response};
use tonic::{Code, Status};
use tonic_types::StatusExt as _;

use crate::metrics::{End, Requests};
use crate::traces;

/// The body of an answer, watched up to its end.
pub struct Observed {
    body: Body,
    watch: Watch,
}

struct Watch {
    requests: Arc<Requests>,
    came: Instant,
    span: Option<traces::Call>,
    is_over: bool,
}

impl Observed {
    /// Watches the answer to a call that came at an instant.
    pub fn answer(
        answer: Response<Body>,
        requests: &Arc<Requests>,
        came: Instant,
        span: Option<traces::Call>,
    ) -> Response<Self> {
        let mut watch = Watch {
            requests: Arc::clone(requests),
            came,
            span,
            is_over: false,
        };
        // One without messages says how it ended in its head.
        watch.look(answer.headers());
        answer.map(|body| Self { body, watch })
    }
}

impl Watch {
    fn look(&mut self, headers: &HeaderMap) {
        if let Some(status) = Status::from_header_map(headers) {
            self.end(&status);
        }
    }

    fn end(&mut self, status: &Status) {
        if std::mem::replace(&mut self.is_over, true) {
            return;
        }
        self.requests.count(self.came.elapsed(), end_of(status));
        if let Some(span) = self.span.take() {
            span.end(status.code());
        }
    }
}

impl Drop for Watch {
    fn drop(&mut self) {
        // Its client went away, or the server stops.
        self.end(&Status::cancelled(""));
    }
}

/// How a call ended that has a status.
fn end_of(status: &Status) -> End {
    let is_mistake = || {
        let named = status
            .get_details_error_info()
            .and_then(|mut info| info.metadata.remove("code"));
        ErrorCode::ALL
            .iter()
            .any(|code| code.is_mistake_of_client() && named.as_deref() == Some(code.neo4j()))
    };
    match status.code() {
        Code::Internal if is_mistake() => End::ClientError,
        Code::Ok => End::Done,
        Code::Unauthenticated | Code::PermissionDenied => End::Denied,
        Code::Aborted | Code::Unavailable | Code::ResourceExhausted | Code::DeadlineExceeded => {
            End::TransientError
        }
        Code::Unknown | Code::Internal | Code::DataLoss => End::ServerError,
        Code::Cancelled
        | Code::InvalidArgument
        | Code::NotFound
        | Code::AlreadyExists
        | Code::FailedPrecondition
        | Code::OutOfRange
        | Code::Unimplemented => End::ClientError,
    }
}

impl hyper::body::Body for Observed {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        let frame = ready!(Pin::new(&mut self.body).poll_frame(context));
        match &frame {
            Some(Ok(frame)) => {
                if let Some(trailers) = frame.trailers_ref() {
                    self.watch.look(trailers);
                }
            }
            Some(Err(status)) => self.watch.end(status),
            None => {}
        }
        Poll::Ready(frame)
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}
