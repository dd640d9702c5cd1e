//! The change feed: commits in their order, those there are and those to come.
//!
//! A feed that waits for a commit takes no thread: applying a commit wakes it. It knows which commit comes next, and
//! which elements of it were told; the next messages are made from there by a worker, a bounded number at a time, and
//! handed over while no worker waits. Each portion is a statement, so whether its reader may still read is asked each
//! time.

use std::collections::HashMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use parking_lot::Mutex;
use prost::Message as _;
use retrograph_admission::Requester;
use retrograph_engine::{CancelToken, Control};
use retrograph_graph::Graph;
use retrograph_graph::apply::{ApplyObserver, Change};
use retrograph_graph::ids::Version;
use retrograph_graph::value::Value;
use retrograph_proto::v1;
use retrograph_server::Field as _;
use tokio::sync::watch;
use tonic::{Response, Status};

use super::time::{given, integer};
use crate::grpc::api::Api;
use crate::grpc::caller::Call;
use crate::grpc::elements::{change, commit, version};
use crate::grpc::internal_queries::Reading;
use crate::grpc::responses::{RequestStream, ResponseSender, lost, pair};
use crate::grpc::status;
use crate::identity::of_refusal;

/// How much is made at a time.
const BATCH_BYTES: usize = 128 << 10;

/// How many elements a message tells of.
const ELEMENTS_MAX: usize = 1_000;

/// How long it takes until a commit that was announced can be read.
const PUBLISHING: Duration = Duration::from_millis(1);

/// The columns are alike, but for the states, which are read only if they are asked for.
const WITH_STATES: &str = "CALL graph.changes($from, $after) YIELD commit, complete, id, before, after, erased \
                           RETURN commit, complete, id, before, after, erased LIMIT $limit";
const WITHOUT_STATES: &str = "CALL graph.changes($from, $after) YIELD commit, complete, id, erased \
                              RETURN commit, complete, id, null AS before, null AS after, erased LIMIT $limit";

/// What wakes the feeds of a graph, for each graph that has had any.
#[derive(Default)]
pub struct Feeds(Mutex<HashMap<usize, Announced>>);

/// A graph and what its versions are announced by.
type Announced = (Weak<Graph>, watch::Sender<u64>);

struct Notifier(watch::Sender<u64>);

impl ApplyObserver for Notifier {
    fn committed(&self, version: Version, _changes: &[Change<'_>]) {
        self.0.send_replace(version.0);
    }

    fn ingested(&self, version: Version) {
        self.0.send_replace(version.0);
    }

    fn retired(&self) {
        self.0.send_replace(u64::MAX);
    }
}

impl Feeds {
    /// Tells of versions of a graph, shortly before they can be read, and of its end.
    fn of(&self, graph: &Arc<Graph>) -> watch::Receiver<u64> {
        let mut all = self.0.lock();
        all.retain(|_, (graph, _)| graph.strong_count() > 0);
        // No other graph has the address as long as this one is referred to.
        let (_, notifier) = all.entry(Arc::as_ptr(graph).addr()).or_insert_with(|| {
            let notifier = watch::channel(0).0;
            graph.observe(Arc::new(Notifier(notifier.clone())));
            (Arc::downgrade(graph), notifier)
        });
        notifier.subscribe()
    }
}

/// A feed and how far it is.
#[derive(Clone)]
struct Feed {
    /// Who reads it.
    call: Call,
    reading: Reading,
    has_states: bool,
    /// The commit to be told next.
    next: Version,
    /// The last element of it that was told, if it was told in part.
    after: Value,
}

impl Feed {
    /// Whether there is nothing to tell yet.
    fn is_idle(&self) -> bool {
        let graph = &self.reading.target.graph;
        graph.latest() < self.next && graph.check_in_use().is_ok()
    }

    /// Who reads it, with the limits of now.
    fn reader(&self) -> Result<Requester, Status> {
        let requester = self.call.session.caller.identity.requester();
        requester.map_err(|refusal| status::of(&of_refusal(&refusal)))
    }

    /// The next messages, and the feed behind them; none if there is nothing to tell.
    fn next(mut self, api: &Api) -> Result<(Vec<v1::ChangesResponse>, Self), Status> {
        let mut messages: Vec<v1::ChangesResponse> = Vec::new();

        let text = match self.has_states {
            true => WITH_STATES,
            false => WITHOUT_STATES,
        };
        let parameters = given([
            ("from", integer(self.next.0)),
            ("after", self.after.clone()),
            (
                "limit",
                integer(self.reader()?.rows_max().unwrap_or(u64::MAX)),
            ),
        ]);
        let reading = self.reading.clone();
        let graph = &reading.target.graph;
        let mut bytes = 0;
        let summary = api.read(&reading, text, &parameters, &mut |row, _| {
            let [recorded, complete, id, before, after, erased] = row else {
                return Err(lost());
            };
            let version = version(recorded);
            let is_begun = messages.last().is_some_and(|message| {
                let commit = message.commit.as_ref();
                commit.is_some_and(|commit| commit.version == version)
                    && message.changes.len() < ELEMENTS_MAX
            });
            if !is_begun {
                let message = v1::ChangesResponse {
                    commit: Some(commit(graph, recorded)),
                    ..v1::ChangesResponse::default()
                };
                bytes += message.encoded_len();
                messages.push(message);
            }
            let message = messages.last_mut().ok_or_else(lost)?;
            if let Some(mut change) = change(id, before, after) {
                let names = Vec::<Arc<str>>::from_value(erased);
                change.is_erased = names.is_some();
                change.erased_properties =
                    names.iter().flatten().map(ToString::to_string).collect();
                bytes += change.encoded_len();
                message.changes.push(change);
            }
            message.complete = matches!(complete, Value::Bool(true));
            (self.next, self.after) = match message.complete {
                true => (Version(version).next(), Value::Null),
                false => (Version(version), id.clone()),
            };
            Ok(match bytes >= BATCH_BYTES {
                true => Control::Stop,
                false => Control::Continue,
            })
        })?;
        if let Some(read) = summary
            .version
            .filter(|read| messages.is_empty() && *read >= self.next)
        {
            // A policy hides all of these commits from the reader.
            (self.next, self.after) = (read.next(), Value::Null);
        }
        Ok((messages, self))
    }
}

impl Api {
    /// Tells of the commits after a version.
    pub fn feed(
        self: Arc<Self>,
        call: &Call,
        mut reading: Reading,
        after: Version,
        follows: bool,
        has_states: bool,
    ) -> Response<RequestStream<v1::ChangesResponse>> {
        let deadline = call.deadline.map(|(at, _)| at);
        let (responses, requests) = pair(
            &call.session.caller.connection,
            CancelToken::new(),
            deadline,
            self.options.stall,
        );
        reading.options.cancel = Some(responses.cancel().clone());
        let feed = Feed {
            call: call.clone(),
            reading,
            has_states,
            next: after.next(),
            after: Value::Null,
        };
        tokio::spawn(async move {
            let result = self.tell(feed, follows, &responses).await;
            responses.end(result);
        });
        Response::new(requests)
    }

    async fn tell(
        self: &Arc<Self>,
        mut feed: Feed,
        follows: bool,
        responses: &ResponseSender<v1::ChangesResponse>,
    ) -> Result<(), Status> {
        let mut announced = self.feeds.of(&feed.reading.target.graph);
        let reading = feed.clone();
        let turns = self
            .work(move |api| Ok(api.feed_turns.of(&reading.reader()?)))
            .await?;
        loop {
            announced.borrow_and_update();
            while !feed.is_idle() {
                responses.check()?;
                let turn = tokio::select! {
                    status = responses.abandoned() => return Err(status),
                    turn = turns.take() => turn,
                };
                let (messages, behind) = self.work(move |api| feed.next(api)).await?;
                drop(turn);
                feed = behind;
                if messages.is_empty() {
                    break;
                }
                for message in messages {
                    responses.deliver(message).await?;
                }
            }
            if !follows {
                return Ok(());
            }
            tokio::select! {
                status = responses.abandoned() => return Err(status),
                // Its sender lives as long as the graph, which lives as long as the feed.
                _ = announced.wait_for(|version| *version >= feed.next.0) => {}
            }
            while feed.is_idle() {
                responses.check()?;
                tokio::time::sleep(PUBLISHING).await;
            }
        }
    }
}
