//! The other members as openraft talks to them, and what this one answers them.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use futures_util::Stream;
use openraft::async_runtime::watch::WatchReceiver;
use openraft::base::{BoxFuture, BoxStream};
use openraft::errors::{NetworkError, RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::network::{RPCOption, stream_append_sequential};
use openraft::raft::{
    AppendEntriesRequest, AppendError, AppendResult, SnapshotResponse, TransferLeaderError,
    TransferLeaderRequest, TransferLeaderResponse, VoteRequest, VoteResponse,
};
use openraft::type_config::alias::SnapshotOf;
use openraft::{BasicNode, Raft, RaftNetworkFactory, RaftNetworkV2};
use parking_lot::Mutex;
use tokio::sync::watch;

use super::confirmation::{Confirmation, ask_majority};
use super::image::{Image, ImageFiles, Incoming};
use super::log::GroupRows;
use super::machine::{Machine, blocking};
use super::pace::{Awaited, Pace};
use super::reads::ReadError;
use super::sleep::{self, Sleep};
use super::types::{self, RaftVote, SnapshotMeta, Types};
use crate::error::LogError;
use crate::transport::{
    Append, Appended, Candidacy, ImageManifest, Peer, Request, Response, Transfer, Transferred,
    Transport, TransportError,
};
use crate::types::{LogPosition, MemberId};

/// How fast a slow disk reads the files of an image again, before they are installed.
const INSTALLED_BYTES_PER_MILLISECOND: u64 = 20_000;

type RpcResult<T> = Result<T, RPCError<Types>>;

/// The way to the other members.
#[derive(Clone)]
pub(crate) struct Network {
    pub(crate) transport: Arc<dyn Transport>,
    pub(crate) rows: GroupRows,
    /// This member.
    pub(crate) member: MemberId,
    pub(crate) awaited: Arc<Awaited>,
    /// How long an answer may take.
    pub(crate) patience: Duration,
    /// How long the answer to a heartbeat may take. No other heartbeat is sent to that member meanwhile.
    pub(crate) beat_patience: Duration,
    /// Ends the requests that are under way when the group is closed; openraft would wait for their answers.
    pub(crate) closed: Arc<watch::Sender<bool>>,
    /// How much of an image is sent at once.
    pub(crate) chunk_bytes: usize,
    /// Where members are reached that have moved since the way to them was made.
    pub(crate) moved: Arc<Mutex<BTreeMap<MemberId, String>>>,
    /// What is sent wakes the member.
    pub(crate) sleep: Arc<Sleep>,
}

/// The way to one member.
pub(crate) struct Way {
    network: Network,
    peer: Peer,
    pace: Arc<Pace>,
}

impl RaftNetworkFactory<Types> for Network {
    type Network = Way;

    async fn new_client(&mut self, member: u64, node: &BasicNode) -> Way {
        Way {
            network: self.clone(),
            peer: Peer {
                member: MemberId(member),
                address: node.addr.clone(),
            },
            pace: Pace::new(self.rows.clone(), Arc::clone(&self.awaited)),
        }
    }

    async fn new_heartbeat_client(&mut self, member: u64, node: &BasicNode) -> Way {
        let mut way = self.new_client(member, node).await;
        way.network.patience = self.beat_patience;
        way
    }
}

/// An answer that does not belong to the request, or none that is of use.
fn useless(response: Response) -> RPCError<Types> {
    let reason = match response {
        Response::Refused { reason } => reason,
        response => format!("it answered {response:?}"),
    };
    // Asked again at once it would answer the same.
    RPCError::Unreachable(Unreachable::from_string(reason))
}

impl Network {
    /// Asks a member, and waits for its answer as long as any may take.
    pub(crate) async fn call(&self, to: Peer, request: Request) -> RpcResult<Response> {
        self.call_within(self.patience, to, request).await
    }

    /// Sends nothing more, and ends what is under way.
    pub(crate) fn close(&self) {
        self.closed.send_replace(true);
        self.sleep.disconnect();
    }

    async fn call_within(
        &self,
        patience: Duration,
        to: Peer,
        request: Request,
    ) -> RpcResult<Response> {
        let mut closed = self.closed.subscribe();
        tokio::select! {
            biased;
            _ = closed.wait_for(|is_closed| *is_closed) => {
                Err(RPCError::Unreachable(Unreachable::from_string("the group is closed")))
            }
            answer = self.exchange(patience, to, request) => answer,
        }
    }

    async fn exchange(
        &self,
        patience: Duration,
        to: Peer,
        request: Request,
    ) -> RpcResult<Response> {
        self.sleep.before_sending(to.member, &request).await;
        let GroupRows { store, group, .. } = &self.rows;
        let refused = |error: LogError| RPCError::Unreachable(Unreachable::new(&error));
        let stamp = store.stamp(self.member, to.member).map_err(refused)?;
        let request = Request::Stamped(stamp, Box::new(request));
        let answer = self.transport.call(to.clone(), *group, request);
        match tokio::time::timeout(patience, answer).await {
            Ok(Ok(Response::Stamped(stamp, response))) => {
                store.check_stamp(&stamp).map_err(refused)?;
                Ok(*response)
            }
            Ok(Ok(response)) => Ok(response),
            Ok(Err(error @ TransportError::Unreachable { .. })) => Err(RPCError::Unreachable(
                Unreachable::from_string(error.to_string()),
            )),
            Ok(Err(error)) => Err(RPCError::Network(NetworkError::from_string(
                error.to_string(),
            ))),
            Err(_) => {
                let text = format!("{to} did not answer within {patience:?}");
                Err(RPCError::Network(NetworkError::from_string(text)))
            }
        }
    }
}

impl Way {
    async fn call(&self, request: Request) -> RpcResult<Response> {
        self.network.call(self.peer(), request).await
    }

    fn peer(&self) -> Peer {
        let moved = self.network.moved.lock();
        match moved.get(&self.peer.member) {
            None => self.peer.clone(),
            Some(address) => Peer {
                member: self.peer.member,
                address: address.clone(),
            },
        }
    }

    async fn ask_for_vote(&self, request: Request) -> RpcResult<VoteResponse<Types>> {
        match self.call(request).await? {
            Response::Voted {
                vote,
                is_granted,
                last,
            } => Ok(VoteResponse::new(
                types::raft_vote(vote),
                types::log_id(last),
                is_granted,
            )),
            response => Err(useless(response)),
        }
    }

    /// Makes an image, sends what the member does not have of it, and has it installed.
    async fn send_image(
        &self,
        vote: RaftVote,
        image: Image,
    ) -> Result<SnapshotResponse<Types>, StreamingError<Types>> {
        let made = blocking(move || match image {
            Image::Ours(source) => source.make(),
            Image::Received(files) => Ok(files),
        });
        let image = Arc::new(made.await.map_err(unreadable)?);
        let offered = self.call(Request::Offer(image.manifest.clone())).await?;
        let Response::Held(held) = offered else {
            return Err(useless(offered).into());
        };
        for (at, mut held) in (0..image.manifest.files.len()).zip(held) {
            while held < image.manifest.files[at].bytes {
                held = self.send_chunk(&image, at, held).await?;
            }
        }
        let request = Request::Install {
            vote: types::vote(&vote),
            image: image.manifest.clone(),
        };
        let bytes: u64 = image.manifest.files.iter().map(|file| file.bytes).sum();
        let to_read = Duration::from_millis(bytes / INSTALLED_BYTES_PER_MILLISECOND);
        let patience = self.network.patience + to_read;
        let installed = self.network.call_within(patience, self.peer(), request);
        match installed.await? {
            Response::Installed { vote } => Ok(SnapshotResponse::new(types::raft_vote(vote))),
            response => Err(useless(response).into()),
        }
    }

    /// Sends the next piece of a file. Returns how much of it the member has then.
    async fn send_chunk(
        &self,
        image: &Arc<ImageFiles>,
        at: usize,
        offset: u64,
    ) -> Result<u64, StreamingError<Types>> {
        let (source, chunk_bytes) = (Arc::clone(image), self.network.chunk_bytes);
        let read = blocking(move || source.read(&source.manifest.files[at], offset, chunk_bytes));
        let chunk = read.await.map_err(unreadable)?;
        match self.call(Request::Chunk(chunk)).await? {
            Response::Held(held) if held.len() == 1 => Ok(held[0]),
            response => Err(useless(response).into()),
        }
    }
}

/// This member's own files are at fault, and another attempt makes new ones.
fn unreadable(error: io::Error) -> StreamingError<Types> {
    StreamingError::Unreachable(Unreachable::new(&error))
}

impl RaftNetworkV2<Types> for Way {
    type SnapshotData = Image;

    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest<Types>,
        _option: RPCOption,
    ) -> RpcResult<AppendResult<Types>> {
        let (before, last) = (request.prev_log_id, request.last_log_id());
        let entries: Vec<_> = request.entries.into_iter().map(types::entry).collect();
        let last_of_few = Pace::last_of_few(&entries);
        let request = Request::Append(Append {
            vote: types::vote(&request.vote),
            previous: types::position(before),
            entries,
            committed: types::position(request.leader_commit),
        });
        match (self.call(request).await?, before) {
            (Response::Appended(Appended::All), _) => {
                self.pace.note(last_of_few);
                Ok(Ok(last))
            }
            (Response::Appended(Appended::UpTo(last)), _) => Ok(Ok(types::log_id(last))),
            (Response::Appended(Appended::Conflict), Some(log_id)) => {
                Ok(Err(AppendError::Conflict { log_id, hint: None }))
            }
            (Response::Appended(Appended::HigherVote(vote)), _) => {
                Ok(Err(AppendError::HigherVote(types::raft_vote(vote))))
            }
            (response, _) => Err(useless(response)),
        }
    }

    fn stream_append<'s, S>(
        &'s mut self,
        requests: S,
        option: RPCOption,
    ) -> BoxFuture<'s, RpcResult<BoxStream<'s, RpcResult<AppendResult<Types>>>>>
    where
        S: Stream<Item = AppendEntriesRequest<Types>> + Send + Unpin + 'static,
    {
        let requests = Arc::clone(&self.pace).of(requests);
        stream_append_sequential(self, requests, option)
    }

    async fn vote(
        &mut self,
        request: VoteRequest<Types>,
        _option: RPCOption,
    ) -> RpcResult<VoteResponse<Types>> {
        self.ask_for_vote(Request::Vote(candidacy(&request))).await
    }

    async fn pre_vote(
        &mut self,
        request: VoteRequest<Types>,
        _option: RPCOption,
    ) -> RpcResult<VoteResponse<Types>> {
        self.ask_for_vote(Request::PreVote(candidacy(&request)))
            .await
    }

    async fn full_snapshot(
        &mut self,
        vote: RaftVote,
        snapshot: SnapshotOf<Types, Image>,
        cancel: impl Future<Output = ReplicationClosed> + Send + 'static,
        _option: RPCOption,
    ) -> Result<SnapshotResponse<Types>, StreamingError<Types>> {
        tokio::select! {
            biased;
            closed = cancel => Err(closed.into()),
            sent = self.send_image(vote, snapshot.snapshot) => sent,
        }
    }

    async fn transfer_leader(
        &mut self,
        request: TransferLeaderRequest<Types>,
        _option: RPCOption,
    ) -> RpcResult<TransferLeaderResponse<Types>> {
        let last = request.last_log_id().copied();
        let transfer = Request::Transfer(Transfer {
            vote: types::vote(request.from_leader()),
            to: MemberId(*request.to_node_id()),
            last: types::position(last),
        });
        match self.call(transfer).await? {
            Response::Transferred(transferred) => Ok(match transferred {
                Transferred::Taken => Ok(()),
                Transferred::VoteChanged(vote) => Err(TransferLeaderError::VoteChanged {
                    expected: *request.from_leader(),
                    actual: types::raft_vote(vote),
                }),
                Transferred::Behind(actual) => Err(TransferLeaderError::LogNotFlushed {
                    expected: last,
                    actual: types::log_id(actual),
                }),
            }),
            response => Err(useless(response)),
        }
    }
}

fn candidacy(request: &VoteRequest<Types>) -> Candidacy {
    Candidacy {
        vote: types::vote(&request.vote),
        last: types::position(request.last_log_id),
        is_transfer: request.leadership_transfer_from.is_some(),
    }
}

/// The message does not say which leader handed over. A member that takes over stands in the term after that
/// leader's, and a term has one leader, so it is the one that this member follows if the terms fit.
fn vote_request(raft: &Raft<Types, Machine>, candidacy: Candidacy) -> VoteRequest<Types> {
    let own = raft.server_metrics().borrow_watched().vote;
    let is_asked =
        candidacy.is_transfer && own.committed && own.leader_id.term + 1 == candidacy.vote.term.0;
    VoteRequest {
        vote: types::raft_vote(candidacy.vote),
        last_log_id: types::log_id(candidacy.last),
        leadership_transfer_from: is_asked.then_some(own),
    }
}

fn voted(response: VoteResponse<Types>) -> Response {
    Response::Voted {
        vote: types::vote(&response.vote),
        is_granted: response.vote_granted,
        last: types::position(response.last_log_id),
    }
}

/// What answers the other members.
pub(crate) struct Receiver {
    pub(crate) raft: Raft<Types, Machine>,
    pub(crate) incoming: Arc<Incoming>,
    pub(crate) confirmation: Confirmation,
    pub(crate) network: Network,
}

impl Receiver {
    /// Answers another member. Nothing is done for it if one of the two is an older copy.
    pub(crate) async fn answer(&self, request: Request) -> Response {
        let refused = |reason| Response::Refused { reason };
        let Request::Stamped(theirs, request) = request else {
            return self.follow(request).await.unwrap_or_else(refused);
        };
        let store = &self.network.rows.store;
        let response = match store.check_stamp(&theirs) {
            Ok(()) => self.follow(*request).await.unwrap_or_else(refused),
            Err(error) => refused(error.to_string()),
        };
        // Behind the work, so that it counts what was synced for it.
        match store.stamp(self.network.member, theirs.member) {
            Ok(own) => Response::Stamped(own, Box::new(response)),
            Err(error) => refused(error.to_string()),
        }
    }

    /// Does what another member asks. Fails if this one does not take part any more, or was asked for something
    /// that cannot be done.
    async fn follow(&self, request: Request) -> Result<Response, String> {
        let stopped = |error: &dyn std::error::Error| error.to_string();
        let raft = &self.raft;
        let has_slept = self.network.sleep.note(&request);
        Ok(match request {
            Request::Append(append) => {
                let entries = append.entries.into_iter().map(types::raft_entry);
                let request = AppendEntriesRequest {
                    vote: types::raft_vote(append.vote),
                    prev_log_id: types::log_id(append.previous),
                    entries: entries
                        .collect::<Option<_>>()
                        .ok_or("an entry has no place in a log")?,
                    leader_commit: types::log_id(append.committed),
                };
                let last = request.last_log_id();
                let appended = raft.append_entries(request).await;
                Response::Appended(match appended.map_err(|error| stopped(&error))? {
                    Ok(matched) if matched == last => Appended::All,
                    Ok(matched) => Appended::UpTo(types::position(matched)),
                    Err(AppendError::Conflict { .. }) => Appended::Conflict,
                    Err(AppendError::HigherVote(vote)) => Appended::HigherVote(types::vote(&vote)),
                })
            }
            Request::Vote(candidacy) => {
                let response = raft.vote(vote_request(raft, candidacy)).await;
                voted(response.map_err(|error| stopped(&error))?)
            }
            // A member that has just started misses a leader who sleeps, and hears of it now.
            Request::PreVote(_) if has_slept => return Err("the group slept".to_owned()),
            Request::PreVote(candidacy) => {
                let response = raft.pre_vote(vote_request(raft, candidacy)).await;
                voted(response.map_err(|error| stopped(&error))?)
            }
            Request::Transfer(Transfer { vote, to, last }) => {
                let request =
                    TransferLeaderRequest::new(types::raft_vote(vote), to.0, types::log_id(last));
                let response = raft.handle_transfer_leader(request).await;
                Response::Transferred(match response.map_err(|error| stopped(&error))? {
                    Ok(()) => Transferred::Taken,
                    Err(TransferLeaderError::VoteChanged { actual, .. }) => {
                        Transferred::VoteChanged(types::vote(&actual))
                    }
                    Err(TransferLeaderError::LogNotFlushed { actual, .. }) => {
                        Transferred::Behind(types::position(actual))
                    }
                })
            }
            Request::ReadIndex => {
                let read = self.read_index().await;
                let read = read.map_err(|error| error.to_string())?;
                self.network.awaited.raise(read.index);
                Response::ReadIndex(read)
            }
            Request::Stamped(..) => return Err("a request has one stamp".to_owned()),
            Request::Sleep { vote, last } => sleep::obey(&self.network.sleep, raft, vote, last),
            Request::Offer(image) => {
                let held = self.incoming(move |incoming| incoming.offer(&image));
                Response::Held(held.await?)
            }
            Request::Chunk(chunk) => {
                let held = self.incoming(move |incoming| incoming.write(&chunk));
                Response::Held(vec![held.await?])
            }
            Request::Install { vote, image } => {
                let files = self.incoming(move |incoming| incoming.complete(image));
                self.install(types::raft_vote(vote), files.await?).await?
            }
        })
    }

    /// The last entry that may have been acknowledged, once a majority has confirmed that this member leads.
    pub(crate) async fn read_index(&self) -> Result<LogPosition, ReadError> {
        self.confirmation.ask(ask_majority(self.raft.clone())).await
    }

    async fn incoming<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Incoming) -> io::Result<T> + Send + 'static,
    ) -> Result<T, String> {
        let incoming = Arc::clone(&self.incoming);
        let done = blocking(move || work(&incoming)).await;
        done.map_err(|error| error.to_string())
    }

    async fn install(&self, vote: RaftVote, files: ImageFiles) -> Result<Response, String> {
        let ImageManifest {
            position,
            members,
            members_since,
            ..
        } = &files.manifest;
        let membership = types::stored_membership(*members_since, members);
        let snapshot = SnapshotOf::<Types, Image> {
            meta: SnapshotMeta {
                last_log_id: types::log_id(*position),
                last_membership: membership.ok_or("no group can have the members of the image")?,
            },
            snapshot: Image::Received(files),
        };
        let installed = self.raft.install_full_snapshot(vote, snapshot).await;
        let SnapshotResponse { vote } = installed.map_err(|error| error.to_string())?;
        Ok(Response::Installed {
            vote: types::vote(&vote),
        })
    }
}
