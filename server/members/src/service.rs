//! What a member answers others.

use std::error::Error as _;
use std::net::SocketAddr;
use std::sync::{Arc, Weak};

use hyper::body::Incoming;
use parking_lot::RwLock;
use prost::Message;
use retrograph_raft::MemberId;
use tokio::sync::{Semaphore, mpsc};
use tokio_stream::wrappers::ReceiverStream;
use tonic::body::Body;
use tonic::codegen::{Service as _, http};
use tonic::{Code, Request, Response, Status, Streaming};

use crate::connection::{INTRODUCTION, MESSAGE_BYTES_MAX};
use crate::introduction::{Identity, Refusal};
use crate::messages;
use crate::network::Receive;
use crate::refusals::Refusals;
use crate::wire::answer::Answer as Told;
use crate::wire::members_server::{Members, MembersServer};
use crate::wire::raft_response::Response as Answered;
use crate::wire::{Answer, Question, RaftRequest, RaftResponse};

/// How a member that listens, and cannot answer yet, ends its refusal.
pub(crate) const STARTING: &str = "is starting";

/// How many answers may wait to be sent in each call.
const UNSENT_MAX: usize = 64;

/// How many requests of a call may be answered at the same time, and one more for so many bytes in them. Those that come
/// then wait on the other side, so a disk that has stalled does not fill the memory.
const ANSWERED_MAX: usize = 1024;
const BYTES_OF_ONE: usize = 64 << 10;

/// Who calls, and from where.
#[derive(Clone, Copy)]
struct Caller {
    member: MemberId,
    address: SocketAddr,
}

/// Answers other members by asking the database.
pub(crate) struct Service {
    pub(crate) identity: Identity,
    pub(crate) refusals: Refusals,
    receiver: RwLock<Option<Weak<dyn Receive>>>,
}

impl Service {
    pub(crate) fn new(identity: Identity) -> Self {
        Self {
            identity,
            refusals: Refusals::default(),
            receiver: RwLock::default(),
        }
    }

    pub(crate) fn set_receiver(&self, receiver: Weak<dyn Receive>) {
        *self.receiver.write() = Some(receiver);
    }

    /// Who has the answers, or why nobody does now.
    pub(crate) fn receiver(&self) -> Result<Arc<dyn Receive>, String> {
        let member = self.identity.member;
        match &*self.receiver.read() {
            None => Err(format!("member {member} {STARTING}")),
            Some(receiver) => {
                let receiver = receiver.upgrade();
                receiver.ok_or_else(|| format!("member {member} is stopping"))
            }
        }
    }

    /// Answers a call, if it is one of a member.
    pub(crate) async fn answer(
        self: &Arc<Self>,
        address: SocketAddr,
        mut request: http::Request<Incoming>,
    ) -> http::Response<Body> {
        let introduction = request.headers().get(INTRODUCTION);
        let introduction = introduction.and_then(|value| value.to_str().ok());
        let answer = match self.identity.recognise(introduction.unwrap_or_default()) {
            Err(refusal) => status(&refusal).into_http(),
            Ok(member) => {
                request.extensions_mut().insert(Caller { member, address });
                let server = MembersServer::from_arc(Arc::clone(self));
                let mut server = server.max_decoding_message_size(MESSAGE_BYTES_MAX);
                match server.call(request).await {
                    Ok(answer) => answer,
                    Err(never) => match never {},
                }
            }
        };
        // Whatever is refused has its status here, and not behind a message.
        match Status::from_header_map(answer.headers()) {
            None => {}
            Some(status) if status.code() == Code::Unavailable => {}
            Some(status) => self.refusals.tell(address, status.message()),
        }
        answer
    }
}

fn status(refusal: &Refusal) -> Status {
    let code = match refusal {
        Refusal::Unintroduced => Code::Unauthenticated,
        Refusal::Version { .. } => Code::FailedPrecondition,
        Refusal::Cluster { .. } => Code::PermissionDenied,
        Refusal::Elsewhere { .. } => Code::NotFound,
    };
    Status::new(code, refusal.to_string())
}

fn from<T>(request: &Request<T>) -> Result<Caller, Status> {
    let from = request.extensions().get().copied();
    from.ok_or_else(|| status(&Refusal::Unintroduced))
}

/// What has arrived is done, whether its answer is waited for or not.
async fn finish<T: Send + 'static>(
    work: impl Future<Output = T> + Send + 'static,
) -> Result<T, Status> {
    let done = tokio::spawn(work).await;
    done.map_err(|error| Status::internal(format!("the answer has failed: {error}")))
}

impl Service {
    /// Has requests about groups answered as they come, until the other side ends the call.
    async fn exchange(
        self: Arc<Self>,
        from: Caller,
        mut requests: Streaming<RaftRequest>,
        answers: mpsc::Sender<Result<RaftResponse, Status>>,
    ) {
        let room = Arc::new(Semaphore::new(ANSWERED_MAX));
        loop {
            let request = match requests.message().await {
                Ok(Some(request)) => request,
                Ok(None) => return,
                Err(status) => {
                    // It has a cause if the connection broke, and none if the message is no good.
                    if status.source().is_none() {
                        self.refusals.tell(from.address, status.message());
                    }
                    let _ = answers.send(Err(status)).await;
                    return;
                }
            };
            let places = 1 + request.encoded_len() / BYTES_OF_ONE;
            let place = Arc::clone(&room).acquire_many_owned(places as u32).await;
            let (service, answers) = (Arc::clone(&self), answers.clone());
            // What has arrived is done, whether its answer is waited for or not.
            tokio::spawn(async move {
                let number = request.number;
                let mut answer = service.answer_request(from.member, request).await;
                answer.number = number;
                let _ = answers.send(Ok(answer)).await;
                drop(place);
            });
        }
    }

    async fn answer_request(&self, from: MemberId, request: RaftRequest) -> RaftResponse {
        let refused = |reason: String| RaftResponse {
            number: 0,
            response: Some(Answered::Refused(reason)),
            stamp: None,
        };
        let (group, request) = match messages::to_request(request) {
            Ok(request) => request,
            Err(error) => return refused(error.to_string()),
        };
        let answer = match self.receiver() {
            Ok(receiver) => receiver.answer(from, group, request),
            Err(reason) => return refused(reason),
        };
        let answer = messages::from_response(answer.await);
        answer.unwrap_or_else(|error| refused(error.to_string()))
    }
}

#[tonic::async_trait]
impl Members for Service {
    type RaftStream = ReceiverStream<Result<RaftResponse, Status>>;

    async fn raft(
        self: Arc<Self>,
        request: Request<Streaming<RaftRequest>>,
    ) -> Result<Response<Self::RaftStream>, Status> {
        let from = from(&request)?;
        let (answers, answered) = mpsc::channel(UNSENT_MAX);
        tokio::spawn(self.exchange(from, request.into_inner(), answers));
        Ok(Response::new(ReceiverStream::new(answered)))
    }

    async fn ask(self: Arc<Self>, request: Request<Question>) -> Result<Response<Answer>, Status> {
        let from = from(&request)?;
        let Question { topic, content } = request.into_inner();
        let answer = {
            let receiver = self.receiver().map_err(Status::unavailable)?;
            receiver.ask(from.member, &topic, content)
        };
        let answer = match finish(answer).await? {
            Ok(answer) => Told::Content(answer),
            Err(reason) => Told::Refused(reason),
        };
        Ok(Response::new(Answer {
            answer: Some(answer),
        }))
    }
}
