//! The call of private set intersection, as its messages.
//!
//! This module only carries them. `docs/reference/psi.md` describes their order and contents, and the crate
//! `retrograph-psi` computes them.

use retrograph_proto::v1::psi_client::PsiClient;
use retrograph_proto::v1::{IntersectRequest, IntersectResponse};
use tokio::sync::mpsc;
use tokio_stream::wrappers::UnboundedReceiverStream;
use tonic::Streaming;

use crate::client::{Client, Link, service};
use crate::error::Error;
use crate::wire;

pub use retrograph_proto::v1::intersect_request::Part as Request;
pub use retrograph_proto::v1::intersect_response::Part as Response;
pub use retrograph_proto::v1::{
    PsiClose, PsiClosed, PsiDeferred, PsiEntries, PsiEvaluated, PsiOpen, PsiOpened, PsiPoints,
    PsiShuffled,
};

/// Sends the messages of the asker. Dropping it before `close` stops the run.
#[derive(Debug)]
pub struct Requests(mpsc::UnboundedSender<IntersectRequest>);

impl Requests {
    /// Queues a message without waiting. If the call has ended, [`Responses::next`] tells why.
    pub fn send(&self, request: Request) {
        let _ = self.0.send(IntersectRequest {
            part: Some(request),
        });
    }
}

/// Receives the messages of the responder.
pub struct Responses {
    link: Link,
    stream: Streaming<IntersectResponse>,
}

impl Responses {
    /// The next message.
    ///
    /// # Errors
    /// The responder has refused something or cannot be reached, or the call is over.
    pub async fn next(&mut self) -> Result<Response, Error> {
        let message = self
            .stream
            .message()
            .await
            .map_err(|status| self.link.error(status))?;
        message
            .and_then(|message| message.part)
            .ok_or_else(|| wire::not_understood("the run has ended without a receipt"))
    }
}

impl Client {
    /// Begins a call with its first message. Nothing is tried again, because only the asker knows where to resume.
    ///
    /// # Errors
    /// The server cannot be reached, or refuses the login.
    pub async fn intersect(&self, open: PsiOpen) -> Result<(Requests, Responses), Error> {
        let ((sender, receiver), link) = (mpsc::unbounded_channel(), self.link());
        let requests = Requests(sender);
        requests.send(Request::Open(open));
        let called = service!(link, PsiClient)
            .intersect(link.request(UnboundedReceiverStream::new(receiver)))
            .await;
        let stream = called.map_err(|status| link.error(status))?.into_inner();
        Ok((requests, Responses { link, stream }))
    }
}
