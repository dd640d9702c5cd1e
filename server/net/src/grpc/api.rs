//! What the services share: the database, what is open and running, and threads to work on.

use std::collections::HashMap;
use std::ops::Deref;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;
use retrograph_bolt::Failure;
use retrograph_cluster::Tag;
use retrograph_engine::{CancelToken, Collected, Output, Parameters, RunOptions};
use retrograph_errors::ErrorCode;
use retrograph_raft::MemberId;
use retrograph_server::Scope;
use tokio::sync::oneshot;
use tokio::task::spawn_blocking;
use tokio::time::Instant;
use tonic::{Response, Status};

use super::caller::Call;
use super::feed_scheduler::FeedTurns;
use super::opaque::Opaque;
use super::responses::{RequestStream, ResponseSender, lost, pair};
use super::service::Options;
use super::services::changes::Feeds;
use super::services::transactions::Open;
use super::status;
use crate::identity::Identity;
use crate::server::Shared;
use crate::target::{Target, Terms};
use crate::traces::{self, About};
use crate::workers::{WAIT, WorkerPermit};

/// The services.
pub struct Api(Opaque<Parts>);

/// What they work with.
pub struct Parts {
    pub shared: Arc<Shared>,
    pub options: Options,
    /// Queries that can be cancelled, by id: whose they are, and what ends them.
    pub running: Mutex<HashMap<String, (Arc<str>, CancelToken)>>,
    /// How many queries there have been.
    queries: AtomicU64,
    pub transactions: Open,
    pub feeds: Feeds,
    pub feed_turns: FeedTurns,
}

/// A query that can be cancelled while this lives.
pub struct Running {
    api: Arc<Api>,
    /// Its id.
    pub id: String,
}

impl Drop for Running {
    fn drop(&mut self) {
        self.api.running.lock().remove(&self.id);
    }
}

impl Deref for Api {
    type Target = Parts;

    fn deref(&self) -> &Parts {
        &self.0
    }
}

/// What stands between an id and the member of the cluster that it is known to.
pub const MEMBER_MARK: char = '@';

/// The member that has what an id stands for, if it is one of a cluster.
pub fn member_of(id: &str) -> Option<MemberId> {
    let (_, member) = id.rsplit_once(MEMBER_MARK)?;
    member.parse().ok().map(MemberId)
}

/// What stands between the name of a transaction and its tag.
pub const TAG_MARK: char = '~';

/// The tag of the transaction that an id stands for, if another member passed it on.
pub fn tag_of(id: &str) -> Option<Tag> {
    let (name, _) = id.rsplit_once(MEMBER_MARK)?;
    name.split_once(TAG_MARK)?.1.parse().ok()
}

impl Api {
    /// The services on the graphs of a server.
    pub fn new(shared: Arc<Shared>, options: Options) -> Self {
        Self(Opaque::new(Parts {
            shared,
            options,
            running: Mutex::default(),
            queries: AtomicU64::new(0),
            transactions: Open::default(),
            feeds: Feeds::default(),
            feed_turns: FeedTurns::default(),
        }))
    }

    /// The id of something that only this member of a cluster has; the others send there who asks for it.
    pub fn named(&self, id: String) -> String {
        match &self.shared.cluster {
            None => id,
            Some(cluster) => format!("{id}{MEMBER_MARK}{}", cluster.member()),
        }
    }

    /// Lets a query be cancelled by its id.
    pub fn register(self: &Arc<Self>, call: &Call, cancel: &CancelToken) -> Running {
        let number = self.queries.fetch_add(1, Ordering::Relaxed) + 1;
        let id = self.named(format!("{}-query-{number}", call.session.caller.connection));
        let entry = (call.session.caller.identity.actor(), cancel.clone());
        self.running.lock().insert(id.clone(), entry);
        Running {
            api: Arc::clone(self),
            id,
        }
    }

    /// A permit to work, once there is one, if that is before the deadline of the call.
    async fn permit(&self, deadline: Option<std::time::Instant>) -> Result<WorkerPermit, Status> {
        let patience = Instant::now() + WAIT;
        let until = deadline.map_or(patience, |at| patience.min(at.into()));
        self.shared
            .workers
            .permit_until(until)
            .await
            .ok_or_else(|| {
                status::of_call(
                    ErrorCode::Busy,
                    "too many calls run queries at the same time; try again",
                )
            })
    }

    /// Works where a thread may block.
    pub async fn work<R: Send + 'static>(
        self: &Arc<Self>,
        work: impl FnOnce(&Arc<Self>) -> Result<R, Status> + Send + 'static,
    ) -> Result<R, Status> {
        let (permit, api) = (self.permit(None).await?, Arc::clone(self));
        let (answer, answered) = oneshot::channel();
        start(Box::new(move || {
            let _permit = permit;
            // Nobody may wait for it any more.
            let _ = answer.send(work(&api));
        }));
        answered.await.unwrap_or_else(|_| Err(lost()))
    }

    /// Works where a thread may block, and sends messages meanwhile.
    pub async fn stream<T: Send + 'static>(
        self: &Arc<Self>,
        call: &Call,
        cancel: CancelToken,
        work: impl FnOnce(&Arc<Self>, &ResponseSender<T>) -> Result<(), Status> + Send + 'static,
    ) -> Result<Response<RequestStream<T>>, Status> {
        let deadline = call.deadline.map(|(at, _)| at);
        let (permit, api) = (self.permit(deadline).await?, Arc::clone(self));
        let (responses, requests) = pair(
            &call.session.caller.connection,
            cancel,
            deadline,
            self.options.stall,
        );
        start(Box::new(move || {
            let _permit = permit;
            let result = work(&api, &responses);
            responses.end(result);
        }));
        Ok(Response::new(requests.gathered().await))
    }

    /// The graph that a call names, and how it is read and written there.
    pub fn target(
        &self,
        call: &Call,
        graph: &str,
        terms: Terms,
    ) -> Result<(Target, RunOptions), Status> {
        let (target, options, _) = self.target_of(call, graph, terms)?;
        Ok((target, options))
    }

    /// The same, and whose rights count.
    pub fn target_of(
        &self,
        call: &Call,
        graph: &str,
        terms: Terms,
    ) -> Result<(Target, RunOptions, Identity), Status> {
        let named = (!graph.is_empty()).then_some(graph);
        let refused = |failure: Failure| status::of(&failure);
        let caller = &call.session.caller;
        let identity = caller
            .acting_as(terms.impersonated.as_deref())
            .map_err(refused)?;
        let found = call.session.targets.lock().find(named, &identity);
        let target = found.map_err(refused)?;
        let (tag, needs) = (call.session.tag, call.session.needs);
        target.require(needs.right, &identity).map_err(refused)?;
        let terms = Terms {
            tag,
            is_read_only: terms.is_read_only || needs.is_read(),
            ..terms
        };
        let mut options = target.options(terms, caller).map_err(refused)?;
        options.timeout = call.shorten(options.timeout);
        Ok((target, options, identity))
    }

    /// Begins the span of a query in that of its call, if the trace is kept.
    pub fn span(
        &self,
        call: &Call,
        target: &Target,
        identity: &Identity,
    ) -> Option<Arc<traces::Statement>> {
        let about = About {
            target,
            caller: &call.session.caller,
            identity,
        };
        let parent = || call.session.span.clone();
        self.shared.traces.statement(parent, false, &about)
    }

    /// The rows of a statement, all at once.
    pub fn rows(
        &self,
        target: &Target,
        options: &RunOptions,
        text: &str,
        parameters: &Parameters,
    ) -> Result<Vec<Vec<Output>>, Status> {
        let mut rows = Collected::default();
        let (database, scope) = (&self.shared.database, Scope::Alone(&target.graph));
        database
            .run(scope, text, parameters, options, false, &mut rows)
            .map_err(|error| status::of_query(&error, text))?;
        Ok(rows.rows)
    }
}

/// Starts something where a thread may block. Tokio's tasks are compiled once for each type of work: so there
/// is one for all calls.
fn start(work: Box<dyn FnOnce() + Send>) {
    spawn_blocking(work);
}
