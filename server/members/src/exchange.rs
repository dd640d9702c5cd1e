//! Requests about groups on their way to another member.
//!
//! There are thousands a second, most of them short, so they do not get a call of gRPC each. All that go to a member
//! share one, which lasts as long as the connection. Large ones share another: the sign of life of a leader does not
//! wait behind a piece of an image.

use std::collections::HashMap;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::{mpsc, oneshot};
use tokio_stream::wrappers::ReceiverStream;
use tonic::Streaming;

use crate::connection::{CallError, Channel, answered, check_size};
use crate::wire::{RaftRequest, RaftResponse};

/// From which size on a request is a large one.
const LARGE_BYTES: usize = 64 << 10;

/// How many requests may wait to be sent in each call.
const UNSENT_MAX: usize = 64;

/// The way of requests about groups to one member.
pub(crate) struct Exchange {
    short: Lane,
    large: Lane,
}

/// A call that carries requests and answers.
struct Lane {
    requests: mpsc::Sender<RaftRequest>,
    waiting: Arc<Mutex<Waiting>>,
}

/// Who waits for answers, by the numbers of the requests.
#[derive(Default)]
struct Waiting {
    last: u64,
    answers: HashMap<u64, oneshot::Sender<RaftResponse>>,
    /// Whether there will be none any more.
    is_over: bool,
}

impl Exchange {
    pub(crate) async fn open(channel: &Channel) -> Result<Self, CallError> {
        let (short, large) = tokio::try_join!(Lane::open(channel), Lane::open(channel))?;
        Ok(Self { short, large })
    }

    /// Whether it can be used, as far as is known.
    pub(crate) fn is_open(&self) -> bool {
        [&self.short, &self.large]
            .iter()
            .all(|lane| !lane.waiting.lock().is_over)
    }

    pub(crate) async fn call(&self, request: RaftRequest) -> Result<RaftResponse, CallError> {
        let lane = match check_size(&request)? {
            LARGE_BYTES.. => &self.large,
            _ => &self.short,
        };
        let answer = lane.call(request).await;
        answer.ok_or_else(|| CallError::Lost("the connection has ended".to_owned()))
    }
}

impl Lane {
    async fn open(channel: &Channel) -> Result<Self, CallError> {
        let (requests, unsent) = mpsc::channel(UNSENT_MAX);
        let answers = channel.client().raft(ReceiverStream::new(unsent)).await;
        let waiting = Arc::<Mutex<Waiting>>::default();
        tokio::spawn(hand_out(answered(answers)?, Arc::clone(&waiting)));
        Ok(Self { requests, waiting })
    }

    /// Sends a request and waits for its answer; there is none if the connection ends before.
    async fn call(&self, mut request: RaftRequest) -> Option<RaftResponse> {
        // Whoever loses patience before there is room has asked nothing.
        let room = self.requests.reserve().await.ok()?;
        let (answer, answered) = oneshot::channel();
        {
            let mut waiting = self.waiting.lock();
            if waiting.is_over {
                return None;
            }
            waiting.last += 1;
            request.number = waiting.last;
            waiting.answers.insert(request.number, answer);
        }
        room.send(request);
        answered.await.ok()
    }
}

/// Gives answers to those who wait for them, until no more come.
async fn hand_out(mut answers: Streaming<RaftResponse>, waiting: Arc<Mutex<Waiting>>) {
    while let Ok(Some(response)) = answers.message().await {
        let answer = waiting.lock().answers.remove(&response.number);
        if let Some(answer) = answer {
            // Who asked may have lost patience.
            let _ = answer.send(response);
        }
    }
    let mut waiting = waiting.lock();
    waiting.is_over = true;
    waiting.answers.clear();
}
