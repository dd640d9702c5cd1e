//! The gRPC services of features. The server recognises the caller, and passes a call on to the leader, before a service sees it.

use std::collections::HashMap;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use retrograph_engine::CancelToken;
use retrograph_extension::Registry;
use retrograph_identity::{Directory, Principal};
use tonic::codegen::Service;
use tonic::server::NamedService;
use tonic::{Request, Status};

use super::api::Api;
use super::caller;
use super::responses::pair;
pub use super::responses::{RequestStream, ResponseSender, lost};
use super::service::{Answered, Called, Handler, put};
use crate::identity::Identity;

/// The statuses with which a service refuses a call.
pub mod status {
    pub use crate::grpc::status::{invalid, of_call, of_query};
}

type Install = dyn Fn(&mut HashMap<&'static str, Handler>, Calls) + Send + Sync;

/// A service in the registry, before the server that it answers for exists.
pub(super) struct ExtensionService(pub Box<Install>);

/// Adds a service, which `make` builds when the server listens for gRPC.
pub fn register<S>(registry: &mut Registry<'_>, make: impl Fn(Calls) -> S + Send + Sync + 'static)
where
    S: Service<Called, Response = Answered, Error = Infallible>
        + NamedService
        + Clone
        + Send
        + Sync
        + 'static,
    S::Future: Send + 'static,
{
    let install = move |handlers: &mut _, calls| put(handlers, make(calls));
    registry.service(ExtensionService(Box::new(install)));
}

/// What a service needs of the server.
pub struct Calls(pub(super) Arc<Api>);

impl Calls {
    /// The call of a request.
    ///
    /// # Errors
    /// The request has not passed the server's checks.
    pub fn of<T>(&self, request: &Request<T>) -> Result<Call, Status> {
        Ok(Call {
            call: caller::Call::of(request)?,
            stall: self.0.options.stall,
        })
    }

    /// How long a client may take over the first message of a call.
    #[must_use]
    pub fn first_message_time(&self) -> Duration {
        self.0.options.first_call_time
    }

    /// Does work on one of the server's workers, where a thread may block.
    ///
    /// # Errors
    /// No worker is free, or the work fails.
    pub async fn work<R: Send + 'static>(
        &self,
        work: impl FnOnce() -> Result<R, Status> + Send + 'static,
    ) -> Result<R, Status> {
        self.0.work(move |_| work()).await
    }
}

/// A call whose client has been recognised.
pub struct Call {
    call: caller::Call,
    stall: Duration,
}

impl Call {
    /// The user who calls, and where to look up their rights. None if the server has no logins.
    #[must_use]
    pub fn user(&self) -> Option<(Principal, Arc<Directory>)> {
        match self.call.session.caller.identity.clone() {
            Identity::User {
                principal,
                directory,
            } => Some((principal, directory)),
            Identity::Owner(_) => None,
        }
    }

    /// The two ends of a stream of responses. `cancel` is cancelled when the client leaves or the deadline passes.
    #[must_use]
    pub fn responses<T>(&self, cancel: CancelToken) -> (ResponseSender<T>, RequestStream<T>) {
        let deadline = self.call.deadline.map(|(at, _)| at);
        pair(
            &self.call.session.caller.connection,
            cancel,
            deadline,
            self.stall,
        )
    }
}
