//! A stream of messages from a worker to a client.
//!
//! The worker's end waits while the client does not read; so what waits to be sent is bounded. It does not
//! wait for ever: it gives up when the client is gone, when the call's time is over, or when nothing has been
//! taken for long. How the stream ends is told beside it, so that a client that reads slowly learns why, and
//! a worker that is lost is never taken for one that is done.

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use retrograph_engine::CancelToken;
use retrograph_errors::ErrorCode;
use tokio::runtime::Handle;
use tokio::sync::{mpsc, oneshot};
use tokio_stream::Stream;
use tonic::Status;
use tracing::warn;

use super::status;

/// How many messages may wait to be taken.
const WAITING_MAX: usize = 2;

/// How often a worker that waits looks whether it is to go on.
const LOOK: Duration = Duration::from_millis(50);

/// How long the first messages wait for the others, so that a short answer leaves in one packet.
const GATHERING_TIME: Duration = Duration::from_millis(1);

/// How a stream ends.
struct End<T> {
    /// A message that leaves together with the status.
    last: Option<T>,
    /// Once it has ended.
    result: Option<Result<(), Status>>,
}

/// The worker's end.
pub struct ResponseSender<T> {
    messages: mpsc::Sender<T>,
    /// Dropped when no more messages fit, or behind `messages`.
    gathering: Mutex<Option<oneshot::Sender<()>>>,
    end: Arc<Mutex<End<T>>>,
    runtime: Handle,
    cancel: CancelToken,
    deadline: Option<Instant>,
    stall: Duration,
    /// The name of the connection.
    connection: Arc<str>,
}

/// The client's end. Dropping it tells the worker to stop.
pub struct RequestStream<T> {
    messages: mpsc::Receiver<T>,
    gathered: oneshot::Receiver<()>,
    end: Arc<Mutex<End<T>>>,
    cancel: CancelToken,
    is_over: bool,
}

/// Two ends, for a call of a connection. `stall` is how long the worker waits for a client that takes nothing.
pub fn pair<T>(
    connection: &Arc<str>,
    cancel: CancelToken,
    deadline: Option<Instant>,
    stall: Duration,
) -> (ResponseSender<T>, RequestStream<T>) {
    let (sender, messages) = mpsc::channel(WAITING_MAX);
    let (gathering, gathered) = oneshot::channel();
    let end = Arc::new(Mutex::new(End {
        last: None,
        result: None,
    }));
    let responses = ResponseSender {
        messages: sender,
        gathering: Mutex::new(Some(gathering)),
        end: Arc::clone(&end),
        runtime: Handle::current(),
        cancel: cancel.clone(),
        deadline,
        stall,
        connection: Arc::clone(connection),
    };
    let requests = RequestStream {
        messages,
        gathered,
        end,
        cancel,
        is_over: false,
    };
    (responses, requests)
}

impl<T> ResponseSender<T> {
    /// Stops the worker when the client is gone.
    pub const fn cancel(&self) -> &CancelToken {
        &self.cancel
    }

    /// Where others wait for messages.
    pub const fn runtime(&self) -> &Handle {
        &self.runtime
    }

    /// How long the worker waits for the client.
    pub const fn stall(&self) -> Duration {
        self.stall
    }

    /// Whether the worker is to go on.
    pub fn check(&self) -> Result<(), Status> {
        if self.cancel.is_cancelled() || self.messages.is_closed() {
            return Err(cancelled());
        }
        if self.deadline.is_some_and(|at| at <= Instant::now()) {
            return Err(too_late());
        }
        Ok(())
    }

    /// Sends a message unless that would take time; it is given back then.
    pub fn try_send(&self, message: T) -> Result<Option<T>, Status> {
        match self.messages.try_send(message) {
            Ok(()) => Ok(None),
            Err(mpsc::error::TrySendError::Full(message)) => {
                self.gathering.lock().take();
                Ok(Some(message))
            }
            Err(mpsc::error::TrySendError::Closed(_)) => Err(cancelled()),
        }
    }

    /// Sends a message; waits while the client does not read.
    pub fn send(&self, message: T) -> Result<(), Status> {
        let Some(message) = self.try_send(message)? else {
            return Ok(());
        };
        let since = Instant::now();
        loop {
            let place = self
                .runtime
                .block_on(tokio::time::timeout(LOOK, self.messages.reserve()));
            match place {
                Ok(Ok(place)) => {
                    place.send(message);
                    return Ok(());
                }
                Ok(Err(_)) => return Err(cancelled()),
                Err(_) => self.check()?,
            }
            if since.elapsed() > self.stall {
                return Err(self.unread());
            }
        }
    }

    /// Sends a message; waits, holding no thread, while the client does not read.
    pub async fn deliver(&self, message: T) -> Result<(), Status> {
        let place = tokio::time::timeout(self.patience(), self.messages.reserve()).await;
        match place {
            Ok(Ok(place)) => {
                place.send(message);
                Ok(())
            }
            Ok(Err(_)) => Err(cancelled()),
            Err(_) => {
                self.check()?;
                Err(self.unread())
            }
        }
    }

    /// Ends when nobody waits for messages any more: the client is gone, or the call's time is over.
    pub async fn abandoned(&self) -> Status {
        let late = async {
            match self.deadline {
                Some(at) => tokio::time::sleep_until(at.into()).await,
                None => std::future::pending().await,
            }
        };
        tokio::select! {
            () = self.messages.closed() => cancelled(),
            () = late => too_late(),
        }
    }

    /// How long to wait for a client.
    fn patience(&self) -> Duration {
        let rest = self
            .deadline
            .map(|at| at.saturating_duration_since(Instant::now()));
        rest.map_or(self.stall, |rest| rest.min(self.stall))
    }

    fn unread(&self) -> Status {
        warn!(
            connection = &*self.connection,
            seconds = self.stall.as_secs_f64(),
            "a call was ended, as the client read nothing of its answer"
        );
        status::of_call(
            ErrorCode::NotRead,
            format!(
                "nothing of the answer was read for {} s",
                self.stall.as_secs_f64()
            ),
        )
    }

    /// Has a message sent when the stream ends. A client that leaves on reading it has not cancelled its call then.
    pub fn send_last(&self, message: T) {
        self.end.lock().last = Some(message);
    }

    /// Says how the stream ends, which it does when this is dropped.
    pub fn end(&self, result: Result<(), Status>) {
        self.end.lock().result = Some(result);
    }
}

/// What a call is told that was cancelled.
pub fn cancelled() -> Status {
    status::of_call(ErrorCode::Cancelled, "the call was cancelled")
}

/// What a call is told whose deadline has passed.
pub fn too_late() -> Status {
    let message = "the deadline of the call has passed";
    status::of_call(ErrorCode::TimedOut, message)
}

impl<T> RequestStream<T> {
    /// Itself, once the worker has ended, has no more room, or takes its time.
    pub async fn gathered(mut self) -> Self {
        let _ = tokio::time::timeout(GATHERING_TIME, &mut self.gathered).await;
        self
    }
}

impl<T> Stream for RequestStream<T> {
    type Item = Result<T, Status>;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        if self.is_over {
            return Poll::Ready(None);
        }
        let received = std::task::ready!(self.messages.poll_recv(context));
        if let Some(message) = received {
            return Poll::Ready(Some(Ok(message)));
        }
        if let Some(last) = self.end.lock().last.take() {
            return Poll::Ready(Some(Ok(last)));
        }
        self.is_over = true;
        let end = self.end.lock().result.take();
        match end {
            Some(Ok(())) => Poll::Ready(None),
            Some(Err(status)) => Poll::Ready(Some(Err(status))),
            None => Poll::Ready(Some(Err(lost()))),
        }
    }
}

/// What a client is told whose worker has failed.
pub fn lost() -> Status {
    let message = "the thread that worked for the call has failed";
    status::of_call(ErrorCode::Internal, message)
}

impl<T> Drop for RequestStream<T> {
    fn drop(&mut self) {
        self.cancel.cancel();
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;
    use tokio_stream::StreamExt as _;

    use super::*;

    #[tokio::test]
    async fn the_last_message_comes_with_the_end_and_the_others_do_not_wait_for_that() {
        let (responses, stream) = pair(&"test".into(), CancelToken::new(), None, LOOK);
        responses.send(1).unwrap();
        responses.send_last(2);
        let mut stream = stream.gathered().await;
        let mut at_once = || {
            stream
                .next()
                .now_or_never()
                .map(|next| next.map(Result::unwrap))
        };
        assert_eq!([at_once(), at_once()], [Some(Some(1)), None]);
        responses.end(Ok(()));
        drop(responses);
        assert_eq!([at_once(), at_once()], [Some(Some(2)), Some(None)]);
    }
}
