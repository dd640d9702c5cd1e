//! The answer to a call that was passed on, and what its client is told if the member that is to give it is lost.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use bytes::{BufMut, Bytes, BytesMut};
use futures_util::stream;
use http_body_util::{BodyExt, StreamBody};
use hyper::body::{Frame, Incoming};
use prost::Message;
use retrograph_errors::ErrorCode;
use retrograph_graph::ids::SystemTime;
use retrograph_proto::v1;
use retrograph_raft::MemberId;
use tonic::Status;
use tonic::body::Body;
use tonic::codegen::http;

use super::{status, terms};
use crate::cluster::{self, Cluster, Located, Outcome, Sent};

/// How often a call that waits for its answer looks whether the member is still there.
const LOOK_EVERY: Duration = Duration::from_millis(50);

/// What may have been committed if the answer to a call is lost.
pub enum AtStake {
    /// Nothing that the client must not ask for again.
    Nothing,
    /// Something of which that cannot be found out.
    Untagged,
    Commit(Sent),
    /// A statement by itself, with its text.
    Statement(Sent, String),
}

/// A call that was passed on.
pub struct Awaited {
    pub cluster: Arc<Cluster>,
    /// Who is to answer it.
    pub member: MemberId,
    /// The graph as whose leader it was asked, if so.
    pub led: Option<Located>,
    pub at_stake: AtStake,
}

impl Awaited {
    /// Waits for the answer to begin; fails with the reason if the member is lost before.
    pub async fn beginning<T>(
        &self,
        answer: impl Future<Output = Result<T, hyper::Error>>,
    ) -> Result<T, String> {
        hear(answer, || self.is_replaced()).await
    }

    fn is_replaced(&self) -> bool {
        match &self.led {
            Some(graph) => self.cluster.is_led_by_other_than(graph, self.member),
            None => self.cluster.is_down(self.member),
        }
    }

    /// The rest of an answer that has begun. Where a commit is at stake, it ends with what became of that if it breaks off.
    pub fn rest(self, body: Incoming) -> Body {
        if !matches!(self.at_stake, AtStake::Statement(..)) {
            return Body::new(body);
        }
        let frames = stream::unfold(Some((self, body)), |state| async {
            let (awaited, mut body) = state?;
            let next = async { body.frame().await.transpose() };
            let Self {
                cluster, member, ..
            } = &awaited;
            let is_lost = || match &awaited.led {
                Some(graph) => cluster.is_lost(*member, graph),
                None => cluster.is_down(*member),
            };
            let (frame, state) = match hear(next, is_lost).await {
                Ok(frame) => (frame?, Some((awaited, body))),
                Err(reason) => {
                    let outcome = awaited.find_out().await;
                    (trailers(&failed(&outcome, &reason)), None)
                }
            };
            Some((Ok::<_, Infallible>(frame), state))
        });
        Body::new(StreamBody::new(frames))
    }

    /// What the client is told in place of an answer.
    pub async fn lost(self, reason: &str) -> Result<http::Response<Body>, Status> {
        if matches!(self.at_stake, AtStake::Nothing) {
            return Err(status::of_call(ErrorCode::Unavailable, told(reason)));
        }
        let is_commit = matches!(self.at_stake, AtStake::Commit(_));
        match self.find_out().await {
            Outcome::Committed {
                version,
                time,
                bookmark,
            } if is_commit => Ok(answer_with(&v1::CommitResponse {
                version,
                time: Some(terms::timestamp(SystemTime(time))),
                bookmark: bookmark.unwrap_or_default(),
            })),
            outcome => Err(failed(&outcome, reason)),
        }
    }

    async fn find_out(self) -> Outcome {
        let find = move || match self.at_stake {
            AtStake::Commit(sent) => self.cluster.find_out(sent),
            AtStake::Statement(sent, text) if cluster::commits_once(&text) => {
                self.cluster.find_out(sent)
            }
            _ => Outcome::Unknown,
        };
        let found = tokio::task::spawn_blocking(find).await;
        found.unwrap_or(Outcome::Unknown)
    }
}

/// Waits for something from a member, as long as that is not lost: one that is cut off or paused says nothing of it.
async fn hear<T>(
    answer: impl Future<Output = Result<T, hyper::Error>>,
    is_lost: impl Fn() -> bool,
) -> Result<T, String> {
    let mut answer = std::pin::pin!(answer);
    loop {
        match tokio::time::timeout(LOOK_EVERY, &mut answer).await {
            Ok(answer) => return answer.map_err(|error| error.to_string()),
            Err(_) if is_lost() => return Err("another one leads".to_owned()),
            Err(_) => {}
        }
    }
}

fn told(reason: &str) -> String {
    format!("the member that led the graph was lost: {reason}")
}

fn failed(outcome: &Outcome, reason: &str) -> Status {
    status::of(&outcome.failure(&told(reason)))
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
