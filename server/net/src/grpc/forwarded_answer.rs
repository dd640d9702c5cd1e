//! The answer to a call that was passed on, and what its client is told if the member that is to give it is lost.

use std::convert::Infallible;

use bytes::{BufMut, Bytes, BytesMut};
use futures_util::stream;
use http_body_util::{BodyExt, StreamBody};
use hyper::body::{Frame, Incoming};
use prost::Message;
use retrograph_bolt::Failure;
use retrograph_cluster::forwarding::{AtStake, Forwarded};
use retrograph_errors::ErrorCode;
use retrograph_graph::ids::SystemTime;
use retrograph_proto::v1;
use tonic::Status;
use tonic::body::Body;
use tonic::codegen::http;

use super::{status, transaction_options};

/// Waits for the answer to begin; fails with the reason if the member is replaced before.
pub async fn beginning<T>(
    call: &Forwarded,
    answer: impl Future<Output = Result<T, hyper::Error>>,
) -> Result<T, String> {
    reason_of(call.hear(answer, || call.is_replaced()).await)
}

/// The rest of an answer that has begun. If it breaks off, it ends with what became of the statement.
pub fn rest(call: Forwarded, body: Incoming) -> Body {
    if matches!(call.at_stake, AtStake::Commit(_)) {
        return Body::new(body);
    }
    let frames = stream::unfold(Some((call, body)), |state| async {
        let (call, mut body) = state?;
        let next = async { body.frame().await.transpose() };
        let (frame, state) = match reason_of(call.hear(next, || false).await) {
            Ok(frame) => (frame?, Some((call, body))),
            Err(reason) => (trailers(&lost(call, reason).await.err()?), None),
        };
        Some((Ok::<_, Infallible>(frame), state))
    });
    Body::new(StreamBody::new(frames))
}

/// What the client is told in place of an answer.
pub async fn lost(call: Forwarded, reason: String) -> Result<http::Response<Body>, Status> {
    let unknown = Failure::new(ErrorCode::CommitOutcomeUnknown, &reason);
    let settled = tokio::task::spawn_blocking(move || call.settle(reason)).await;
    let commit = settled
        .unwrap_or(Err(unknown))
        .map_err(|failure| status::of(&failure))?;
    Ok(answer_with(&v1::CommitResponse {
        version: commit.version,
        time: Some(transaction_options::timestamp(SystemTime(commit.time))),
        bookmark: commit.bookmark.unwrap_or_default(),
    }))
}

fn reason_of<T>(heard: Option<Result<T, hyper::Error>>) -> Result<T, String> {
    heard
        .ok_or("another member leads")?
        .map_err(|error| error.to_string())
}

fn trailers(status: &Status) -> Frame<Bytes> {
    let mut trailers = http::HeaderMap::new();
    // Only details that are no bytes could not be added. Trailers without a status are a failure, too.
    let _ = status.add_header(&mut trailers);
    Frame::trailers(trailers)
}

/// The answer to a call that is one message.
fn answer_with(message: &impl Message) -> http::Response<Body> {
    let message = message.encode_to_vec();
    let mut data = BytesMut::new();
    // It is not compressed, and has a few bytes.
    data.put_u8(0);
    data.put_u32(message.len() as u32);
    data.put_slice(&message);
    let frames = [Frame::data(data.freeze()), trailers(&Status::ok(""))];
    let frames = stream::iter(frames.map(Ok::<_, Infallible>));
    let mut answer = http::Response::new(Body::new(StreamBody::new(frames)));
    let content = tonic::metadata::GRPC_CONTENT_TYPE;
    answer
        .headers_mut()
        .insert(http::header::CONTENT_TYPE, content);
    answer
}
