//! Calls that another member has to answer: those that may write a graph that it leads, and all about a graph that is not here.
//!
//! A call is passed on as it came, over one connection for all clients, with a header that says whom this member has
//! recognised. The other member believes that header on connections of members only.

use std::collections::BTreeMap;
use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::{Bytes, BytesMut};
use http_body_util::{BodyExt, BodyStream, Full, Limited, StreamBody};
use hyper::client::conn::http2;
use hyper_util::rt::TokioIo;
use parking_lot::Mutex;
use prost::Message;
use retrograph_bolt::Failure;
use retrograph_cluster::forwarding::{Addressee, AtStake, Forwarded, Search};
use retrograph_cluster::uses_projections;
use retrograph_cluster::{Cluster, Tag};
use retrograph_errors::ErrorCode;
use retrograph_proto::v1;
use retrograph_raft::MemberId;
use serde::{Deserialize, Serialize};
use tokio_stream::StreamExt;
use tonic::Status;
use tonic::body::Body;
use tonic::codegen::http;

use super::api::{self, Api};
use super::services::jobs::JobId;
use super::{forwarded_answer, limits, status};
use crate::identity::Recognised;
use crate::relayed::About;
use crate::target::{Caller, Found, Targets};

/// The header that says who calls.
const HEADER: &str = "retrograph-caller";

/// The header with the [tag](Tag) of a call that may write.
const TAG_HEADER: &str = "retrograph-tag";

/// The bytes before a message of gRPC.
const PREFIX_BYTES: usize = 5;

/// Who calls, as one member tells another.
#[derive(Serialize, Deserialize)]
pub struct Introduction {
    pub client: Recognised,
    pub connection: String,
    pub peer: String,
    pub user_agent: String,
}

impl Introduction {
    /// What a header says; none if there is none that can be understood.
    pub fn read(headers: &http::HeaderMap) -> Option<Self> {
        let bytes = STANDARD.decode(headers.get(HEADER)?).ok()?;
        serde_json::from_slice(&bytes).ok()
    }

    fn write(caller: &Caller) -> Option<http::HeaderValue> {
        let introduction = Self {
            client: caller.identity.recognised().ok()?,
            connection: caller.connection.to_string(),
            peer: caller.peer.to_string(),
            user_agent: caller.user_agent.to_string(),
        };
        let text = STANDARD.encode(serde_json::to_vec(&introduction).ok()?);
        http::HeaderValue::from_str(&text).ok()
    }
}

/// The tag that a member gave a call which it passed on.
pub fn tag_in(headers: &http::HeaderMap) -> Option<Tag> {
    headers.get(TAG_HEADER)?.to_str().ok()?.parse().ok()
}

type Link = http2::SendRequest<Body>;

/// The ways of calls to members that lead.
#[derive(Default)]
pub struct Relay(Mutex<BTreeMap<MemberId, Link>>);

/// What becomes of a call.
pub enum Passed {
    /// It is for this member.
    Here(http::Request<Body>),
    /// Another member has answered.
    Answered(http::Response<Body>),
}

impl Relay {
    /// Passes a call on if another member has to answer it.
    pub async fn pass(
        &self,
        cluster: &Arc<Cluster>,
        api: &Arc<Api>,
        caller: &Caller,
        request: http::Request<Body>,
    ) -> Result<Passed, Status> {
        let Some(method) = Method::of(request.uri().path()) else {
            return Ok(Passed::Here(request));
        };
        let (mut parts, mut body) = request.into_parts();
        let bytes_max = api.options.message_bytes_max.saturating_add(PREFIX_BYTES);
        let has_several_leaders = api.shared.database.may_have_several_leaders();
        let message = match method {
            // What else they send is without end.
            Method::Intersect => Bytes::new(),
            Method::Import if !has_several_leaders => Bytes::new(),
            Method::Import => {
                let (first, rest) = first_message(body, bytes_max).await?;
                body = rest;
                first
            }
            // There is one, held as a whole wherever it is answered.
            _ => {
                let bytes = Limited::new(body, bytes_max).collect().await;
                let bytes = bytes.map_err(|error| unreadable(&error))?.to_bytes();
                body = Body::new(Full::new(bytes.clone()));
                bytes
            }
        };
        let here = |parts, body| Ok(Passed::Here(http::Request::from_parts(parts, body)));
        let is_about_system = method.is_about_system(&message);
        let addressee = match has_several_leaders {
            false => method.addressee(cluster, api, &message),
            true => {
                let (cluster, api) = (Arc::clone(cluster), Arc::clone(api));
                let (caller, message) = (caller.clone(), message.clone());
                let find = move || method.addressee_among_some(&cluster, &api, &caller, &message);
                let found = tokio::task::spawn_blocking(find).await;
                found.map_err(|_| super::responses::lost())?
            }
        };
        let Some(addressee) = addressee else {
            return here(parts, body);
        };
        let search = Search::new(cluster, &addressee);
        let (member, mut link) = loop {
            match search.candidate() {
                Ok(None) => return here(parts, body),
                Ok(Some(member)) => {
                    if let Some(link) = self.link(cluster, member).await {
                        break (member, link);
                    }
                }
                Err(_) if is_about_system => return here(parts, body),
                Err(_) => {}
            }
            match search.pause() {
                Some(pause) => tokio::time::sleep(pause).await,
                // What can be answered without a leader is.
                None => return here(parts, body),
            }
        };
        let introduction = Introduction::write(caller).ok_or_else(super::responses::lost)?;
        parts.headers.insert(HEADER, introduction);
        parts.headers.remove(http::header::AUTHORIZATION);
        // The length of the body says it anew.
        parts.headers.remove(http::header::CONTENT_LENGTH);
        let (tag, at_stake) = {
            let (cluster, api, caller) = (Arc::clone(cluster), Arc::clone(api), caller.clone());
            let find = move || method.at_stake(&cluster, &api, &caller, member, &message);
            let found = tokio::task::spawn_blocking(find).await;
            let found = found.map_err(|_| super::responses::lost())?;
            found.map_err(|failure| status::of(&failure))?
        };
        parts.headers.remove(TAG_HEADER);
        if let Some(tag) = tag.and_then(|tag| tag.to_string().try_into().ok()) {
            parts.headers.insert(TAG_HEADER, tag);
        }
        let call = Forwarded {
            cluster: Arc::clone(cluster),
            member,
            addressee,
            at_stake,
        };
        let answer = link.send_request(http::Request::from_parts(parts, body));
        match forwarded_answer::beginning(&call, answer).await {
            Ok(answer) => Ok(Passed::Answered(
                answer.map(|body| forwarded_answer::rest(call, body)),
            )),
            Err(reason) => {
                self.0.lock().remove(&member);
                forwarded_answer::lost(call, reason)
                    .await
                    .map(Passed::Answered)
            }
        }
    }

    /// The way to a member; none if it cannot be reached.
    async fn link(&self, cluster: &Arc<Cluster>, to: MemberId) -> Option<Link> {
        let known = self.0.lock().get(&to).cloned();
        if let Some(link) = known.filter(|link| !link.is_closed()) {
            return Some(link);
        }
        let stream = cluster.stream_to(to, &About::Grpc).await.ok()?;
        let shaken = limits::relaying().handshake(TokioIo::new(stream)).await;
        let (link, connection) = shaken.ok()?;
        // It ends with the last call, once the way is forgotten.
        tokio::spawn(connection);
        self.0.lock().insert(to, link.clone());
        Some(link)
    }
}

fn unreadable(error: &dyn std::fmt::Display) -> Status {
    let message = format!("the message cannot be read, or is longer than it may be: {error}");
    status::of_call(ErrorCode::InvalidRequest, message)
}

/// Reads the first message of a body, and gives back the whole body.
async fn first_message(body: Body, bytes_max: usize) -> Result<(Bytes, Body), Status> {
    let mut frames = BodyStream::new(body);
    let (mut read, mut taken) = (BytesMut::new(), Vec::new());
    let length = |read: &BytesMut| {
        let length = read.get(1..PREFIX_BYTES)?.try_into().ok()?;
        Some(PREFIX_BYTES + u32::from_be_bytes(length) as usize)
    };
    while length(&read).is_none_or(|length| read.len() < length) {
        if read.len() > bytes_max {
            return Err(unreadable(&"it has no end"));
        }
        let Some(frame) = frames.next().await else {
            break;
        };
        let frame = frame.map_err(|error| unreadable(&error))?;
        if let Some(data) = frame.data_ref() {
            read.extend_from_slice(data);
        }
        taken.push(Ok(frame));
    }
    read.truncate(length(&read).unwrap_or_default());
    let whole = StreamBody::new(tokio_stream::iter(taken).chain(frames));
    Ok((read.freeze(), Body::new(whole)))
}

/// The beginning that all messages have in common that name a graph first.
#[derive(Clone, PartialEq, Message)]
struct AboutGraph {
    #[prost(string, tag = "1")]
    graph: String,
}

/// The same for the id of a query or of a transaction.
#[derive(Clone, PartialEq, Message)]
struct AboutId {
    #[prost(string, tag = "1")]
    id: String,
}

/// A [`v1::RunRequest`] without its parameters, which may take long to read.
#[derive(Clone, PartialEq, Message)]
struct BareRun {
    #[prost(string, tag = "1")]
    query: String,
    #[prost(message, optional, tag = "4")]
    options: Option<v1::TransactionOptions>,
}

/// A method that is not the same on every member.
#[derive(Clone, Copy)]
enum Method {
    Run,
    Cancel,
    Begin,
    RunInTransaction,
    Commit,
    Rollback,
    Import,
    /// A run of private set intersection, which charges a quota in `system`.
    Intersect,
    /// What there was, or is, in a graph.
    Time,
    Schema,
    /// What reads about one job.
    Job,
    CancelJob,
    /// The list of jobs, of one graph or of all.
    Jobs,
    /// A list of graphs, users, roles, keys or tenants.
    List,
    /// What changes these.
    Other,
}

impl Method {
    fn of(path: &str) -> Option<Self> {
        let (service, method) = path.strip_prefix("/retrograph.v1.")?.split_once('/')?;
        Some(match (service, method) {
            ("Query", "Run") => Self::Run,
            ("Query", _) => Self::Cancel,
            ("Transactions", "Begin") => Self::Begin,
            ("Transactions", "Run") => Self::RunInTransaction,
            ("Transactions", "Commit") => Self::Commit,
            ("Transactions", _) => Self::Rollback,
            ("Imports", _) => Self::Import,
            ("Psi", _) => Self::Intersect,
            ("Time", _) => Self::Time,
            ("Schema", _) => Self::Schema,
            ("Jobs", "GetJob" | "FollowJob") => Self::Job,
            ("Jobs", "CancelJob") => Self::CancelJob,
            ("Jobs", "ListJobs") => Self::Jobs,
            (_, method) if method.starts_with("List") => Self::List,
            _ => Self::Other,
        })
    }

    /// Who has to answer a message, where one member leads all graphs; none if this member can.
    fn addressee(self, cluster: &Cluster, api: &Api, body: &Bytes) -> Option<Addressee> {
        let message = body.get(PREFIX_BYTES..).unwrap_or_default();
        match self.member(message) {
            Some(member) => Some(Addressee::Member(member)),
            None if self.is_for_leader(api, message) => Some(Addressee::Leader(cluster.system())),
            None => None,
        }
    }

    /// The member that has the transaction or query that a message is about.
    fn member(self, message: &[u8]) -> Option<MemberId> {
        match self {
            Self::Cancel | Self::RunInTransaction | Self::Commit | Self::Rollback => {
                api::member_of(&AboutId::decode(message).ok()?.id)
            }
            _ => None,
        }
    }

    /// Who has to answer a message, where graphs may have different leaders. On a thread that may wait.
    fn addressee_among_some(
        self,
        cluster: &Cluster,
        api: &Arc<Api>,
        caller: &Caller,
        body: &Bytes,
    ) -> Option<Addressee> {
        let message = body.get(PREFIX_BYTES..).unwrap_or_default();
        if let Some(member) = self.member(message) {
            return Some(Addressee::Member(member));
        }
        let is_for_leader = self.is_for_leader(api, message);
        let run = matches!(self, Self::Run).then(|| BareRun::decode(message).unwrap_or_default());
        // What is wrong with a message is told by whoever answers.
        let v1::TransactionOptions {
            graph, impersonate, ..
        } = match &run {
            Some(run) => run.options.clone().unwrap_or_default(),
            None => self.options_in(message).unwrap_or_default(),
        };
        let [named, user] =
            [&graph, &impersonate].map(|text| (!text.is_empty()).then_some(&**text));
        let found = caller.acting_as(user).and_then(|identity| {
            Targets::new(Arc::clone(&api.shared)).locate_anywhere(named, &identity)
        });
        if let (Some(run), Ok(Found::Here(target)), true) = (&run, &found, is_for_leader) {
            target.recall_for(&run.query);
        }
        match found {
            // Its data may not pass through this member, which refuses the call itself.
            Ok(found) if !api.shared.database.is_in_region_of(found.graph_name()) => None,
            Ok(found) if is_for_leader || matches!(found, Found::Elsewhere(_)) => {
                Some(Addressee::Leader(found.located()))
            }
            // An import may be about to make it.
            Err(_) if is_for_leader => Some(Addressee::Leader(cluster.system())),
            _ => None,
        }
    }

    /// Which graph a message is about, and for whom, unless it is a query.
    fn options_in(self, message: &[u8]) -> Option<v1::TransactionOptions> {
        let graph = match self {
            Self::Begin => return v1::BeginRequest::decode(message).ok()?.options,
            Self::Import => match v1::ImportRequest::decode(message).ok()?.part? {
                v1::import_request::Part::Options(options) => options.graph,
                _ => return None,
            },
            Self::Time | Self::Schema => AboutGraph::decode(message).ok()?.graph,
            Self::Jobs => {
                let graph = v1::ListJobsRequest::decode(message).ok()?.graph;
                if graph.is_empty() {
                    "system".to_owned()
                } else {
                    graph
                }
            }
            Self::Job | Self::CancelJob => {
                let id = AboutId::decode(message).ok()?.id;
                JobId::parse(&id).map_or("system", |id| id.graph).to_owned()
            }
            _ => "system".to_owned(),
        };
        Some(v1::TransactionOptions {
            graph,
            ..Default::default()
        })
    }

    /// Whether only the leader can answer a message.
    fn is_for_leader(self, api: &Api, message: &[u8]) -> bool {
        let database = &api.shared.database;
        let is_stated = |name: &str| {
            // Which graph is meant by no name is found out later.
            let graph = database.graph(name).ok();
            database.requires_receipts(None) && database.requires_receipts(graph.as_ref())
        };
        let may_write = |options: Option<v1::TransactionOptions>| {
            options.is_none_or(|options| {
                options.receipt
                    || is_stated(&options.graph)
                    || !options.read_only
                        && options.as_of.is_none()
                        && options.valid_at.is_none()
                        && !options.graph.contains('@')
            })
        };
        match self {
            Self::Run => BareRun::decode(message)
                .is_ok_and(|it| may_write(it.options) || uses_projections(&it.query)),
            Self::Begin => v1::BeginRequest::decode(message).is_ok_and(|it| may_write(it.options)),
            // The past is the same everywhere, but only the leader can state an answer at once.
            Self::Time => database.requires_receipts(None),
            _ => true,
        }
    }

    /// Whether a query is about the graph that describes the others, which every member answers as it can.
    fn is_about_system(&self, body: &Bytes) -> bool {
        let message = body.get(PREFIX_BYTES..).unwrap_or_default();
        let is_system = |options: Option<v1::TransactionOptions>| {
            options.is_some_and(|options| options.graph == "system")
        };
        matches!(self, Self::Run) && BareRun::decode(message).is_ok_and(|it| is_system(it.options))
    }

    /// The tag with which a message is passed on to a member, and what is at stake then. On a thread that may wait.
    fn at_stake(
        self,
        cluster: &Cluster,
        api: &Api,
        caller: &Caller,
        to: MemberId,
        body: &Bytes,
    ) -> Result<(Option<Tag>, AtStake), Failure> {
        let message = body.get(PREFIX_BYTES..).unwrap_or_default();
        let tag = |options: &v1::TransactionOptions| {
            let texts = [&options.graph, &options.token, &options.impersonate];
            let [graph, token, user] = texts.map(|text| (!text.is_empty()).then_some(&**text));
            let found = caller.acting_as(user).and_then(|identity| {
                Targets::new(Arc::clone(&api.shared)).locate(graph, &identity)
            });
            // What is wrong with it is told by whoever answers.
            let Ok(found) = found else { return Ok(None) };
            let leadership = cluster.leadership(to, found.graph_name());
            leadership.map(|leadership| leadership.map(|leadership| leadership.tag(token)))
        };
        Ok(match self {
            Self::Run => {
                let run = BareRun::decode(message).unwrap_or_default();
                let options = run.options.unwrap_or_default();
                if options.read_only {
                    return Ok((None, AtStake::Nothing));
                }
                let tag = tag(&options)?;
                (tag, AtStake::statement(cluster, tag, run.query))
            }
            Self::Begin => {
                let begin = v1::BeginRequest::decode(message).unwrap_or_default();
                match begin.options.unwrap_or_default() {
                    options if options.read_only => (None, AtStake::Nothing),
                    options => (tag(&options)?, AtStake::Nothing),
                }
            }
            Self::Commit => {
                let commit = v1::CommitRequest::decode(message).unwrap_or_default();
                (
                    None,
                    AtStake::commit(cluster, api::tag_of(&commit.transaction_id)),
                )
            }
            Self::CancelJob | Self::Other => (None, AtStake::Untagged),
            // An import or a run that is begun again goes on.
            Self::Import | Self::Intersect => (None, AtStake::Repeatable),
            _ => (None, AtStake::Nothing),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_parts_that_say_who_answers_are_read_alone() {
        let id = || "it@7".to_owned();
        for (method, message) in [
            (
                Method::Cancel,
                v1::CancelRequest { query_id: id() }.encode_to_vec(),
            ),
            (
                Method::Commit,
                v1::CommitRequest {
                    transaction_id: id(),
                }
                .encode_to_vec(),
            ),
            (
                Method::Rollback,
                v1::RollbackRequest {
                    transaction_id: id(),
                }
                .encode_to_vec(),
            ),
            (
                Method::RunInTransaction,
                v1::TransactionRunRequest {
                    transaction_id: id(),
                    query: "RETURN 1".into(),
                    ..Default::default()
                }
                .encode_to_vec(),
            ),
        ] {
            assert_eq!(method.member(&message), Some(MemberId(7)));
        }
        let run = v1::RunRequest {
            query: "RETURN $x".into(),
            parameters: [("x".into(), v1::Value::default())].into(),
            mode: v1::Mode::Profile.into(),
            options: Some(v1::TransactionOptions {
                graph: "g".into(),
                ..Default::default()
            }),
        };
        let bare = BareRun::decode(&*run.encode_to_vec()).unwrap();
        assert_eq!((bare.query, bare.options), (run.query, run.options));
    }
}
