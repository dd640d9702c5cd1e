//! Finding out what became of a write that was passed on to a member that was lost.
//!
//! Who passes a write on gives it a [tag](Tag): a token, and the number of the leadership under which alone it may commit.
//! Once a later leadership has begun, any copy of the graph [can tell](retrograph_graph::Graph::outcome) whether it did.

use std::collections::HashMap;
use std::fmt;
use std::str::FromStr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use retrograph_bolt::Failure;
use retrograph_cypher::ast::StatementBody;
use retrograph_engine::Fence;
use retrograph_errors::{ErrorCode, chain};
use retrograph_graph::CommitOutcome;
use retrograph_graph::commit::token_of;
use retrograph_graph::ids::SystemTime;
use retrograph_members::AskError;
use retrograph_raft::{GroupId, MemberId};
use serde::{Deserialize, Serialize};

use crate::bookmark;
use crate::forwarding::unreachable;
use crate::{Cluster, ELECTION_TIME, PATIENCE, topic};

/// The [level](retrograph_graph::entry::LEVEL) from which on tokens are remembered for long enough.
const TOKEN_LEVEL: u32 = 2;

/// For how long it is believed that a member has the leadership that it told of.
const BELIEVED: Duration = Duration::from_secs(1);

/// How long another member may take to look for a token, and how long is waited before all are asked again.
const LOOK_TIME: Duration = Duration::from_millis(500);
const PAUSE: Duration = Duration::from_millis(50);

/// By what a write that is passed on is found again. As text: `<group>.<leadership>.<token>`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Tag {
    /// The group of the graph that is written.
    pub group: GroupId,
    /// The leadership under which the write may commit, and its token.
    pub fence: Fence,
}

impl fmt::Display for Tag {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Fence { leadership, token } = self.fence;
        let token = u128::from_be_bytes(token);
        write!(f, "{}.{leadership}.{token:032x}", self.group)
    }
}

impl FromStr for Tag {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let read = || {
            let (group, rest) = text.split_once('.')?;
            let (leadership, token) = rest.split_once('.')?;
            let fence = Fence {
                leadership: leadership.parse().ok()?,
                token: u128::from_str_radix(token, 16).ok()?.to_be_bytes(),
            };
            let group = GroupId(group.parse().ok()?);
            Some(Self { group, fence })
        };
        read().ok_or("expected a group, a leadership and a token")
    }
}

/// A write that is on its way to being committed.
#[derive(Clone, Copy, Debug)]
pub struct Sent {
    tag: Tag,
    at: SystemTime,
}

/// What became of a write.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Outcome {
    Committed(Commit),
    Never,
    Unknown,
}

/// A commit that has taken place.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Commit {
    pub version: u64,
    pub time: i64,
    pub bookmark: Option<String>,
}

impl Outcome {
    /// What a client is told in place of the answer that was lost for a reason.
    pub fn failure(&self, reason: &str) -> Failure {
        match self {
            Self::Committed(Commit { version, .. }) => Failure::new(
                ErrorCode::CommitOutcomeUnknown,
                format!(
                    "{reason}; the statement was committed as version {version}, but its result is lost"
                ),
            ),
            Self::Never => Failure::new(
                ErrorCode::Unavailable,
                format!("{reason}; nothing was committed"),
            ),
            Self::Unknown => Failure::new(
                ErrorCode::CommitOutcomeUnknown,
                format!("{reason}; whether the statement took effect is not known"),
            ),
        }
    }
}

/// Whether all that a statement by itself changes is in its one commit. A procedure or a subquery may commit on its own.
pub(crate) fn commits_once(text: &str) -> bool {
    let mut words = text.split(|letter: char| !letter.is_ascii_alphabetic());
    let body = retrograph_cypher::parse(text).map(|statement| statement.body);
    !words.any(|word| word.eq_ignore_ascii_case("CALL"))
        && matches!(body, Ok(StatementBody::Query(_) | StatementBody::Schema(_)))
}

/// Under which leadership a member writes a graph.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Leadership {
    group: u64,
    number: u64,
}

impl Leadership {
    /// The tag for a write, with the token of its client or one of its own.
    pub fn tag(self, token: Option<&str>) -> Tag {
        let fence = Fence {
            leadership: self.number,
            token: token.map_or_else(rand::random, token_of),
        };
        let group = GroupId(self.group);
        Tag { group, fence }
    }
}

/// What a member said of a graph, and when.
type Told = (Option<Leadership>, Instant);

/// What members said of the graphs that they lead, by name.
#[derive(Default)]
pub(crate) struct Leaderships(Mutex<HashMap<(MemberId, Arc<str>), Told>>);

impl Cluster {
    /// Under which leadership another member writes a graph. None if it would not heed a tag: for `system`, and where it is
    /// too old. On a thread that may wait.
    pub fn leadership(
        &self,
        member: MemberId,
        graph: &Arc<str>,
    ) -> Result<Option<Leadership>, Failure> {
        let key = (member, Arc::clone(graph));
        let is_fresh = |(_, at): &Told| at.elapsed() < BELIEVED;
        let known = self.leaderships.0.lock().get(&key).copied();
        if let Some((leadership, _)) = known.filter(is_fresh) {
            return Ok(leadership);
        }
        let leadership = self
            .ask_leadership(member, graph)
            .map_err(|reason| unreachable(member, reason))?;
        let mut all = self.leaderships.0.lock();
        all.retain(|_, told| is_fresh(told));
        all.insert(key, (leadership, Instant::now()));
        Ok(leadership)
    }

    fn ask_leadership(&self, member: MemberId, graph: &str) -> Result<Option<Leadership>, String> {
        let peer = self.peer(member)?;
        let question = graph.to_owned().into();
        self.wait(PATIENCE, &peer, async {
            match self.network.ask(&peer, topic::LEADERSHIP, question).await {
                Ok(answer) => Ok(serde_json::from_slice(&answer).ok()),
                Err(AskError::Refused(_)) => Ok(None),
                Err(error) => Err(error),
            }
        })
    }

    /// Tells another member under which leadership this one writes a graph.
    pub(crate) fn tell_leadership(&self, name: &str) -> Result<String, String> {
        let group = self.database.group_named(name);
        let group = group.map_err(|error| chain(&error))?;
        let graph = self.graph(name)?;
        self.wait_to_lead(&graph);
        let leadership = Leadership {
            group: group.0,
            number: graph.leadership().ok_or("this member does not lead it")?,
        };
        serde_json::to_string(&leadership).map_err(|error| error.to_string())
    }

    /// Notes that the commit of a write is asked for now.
    pub(crate) fn sending(&self, tag: Tag) -> Sent {
        let at = self.database.system_graph().now();
        Sent { tag, at }
    }

    /// What became of a write whose answer was lost. It waits for another member to be elected, though not for ever; on a
    /// thread that may wait.
    pub(crate) fn find_out(&self, sent: Sent) -> Outcome {
        // Whoever leads next has another leadership.
        self.leaderships.0.lock().clear();
        let question = format!("{} {}", sent.tag, sent.at.0);
        let begun = Instant::now();
        loop {
            let outcome = match self.database.graph_of(sent.tag.group) {
                Some(_) => self.look_up(sent),
                None => self.ask_outcome(&question),
            };
            match outcome {
                Outcome::Never if self.may_lack_tokens() => return Outcome::Unknown,
                Outcome::Unknown if begun.elapsed() < ELECTION_TIME => std::thread::sleep(PAUSE),
                outcome => return outcome,
            }
        }
    }

    /// Whether a member was heard of that forgets tokens early. This one may have been sent its rows.
    fn may_lack_tokens(&self) -> bool {
        let heard = self.heard.lock();
        let mut others = heard.values();
        others.any(|other| other.is_up && other.status.level < TOKEN_LEVEL)
    }

    fn ask_outcome(&self, question: &str) -> Outcome {
        let others = self.others_that_are_up();
        let mut told = others.iter().filter_map(|peer| {
            let question = question.to_owned().into();
            let answer = self.network.ask(peer, topic::OUTCOME, question);
            serde_json::from_slice(&self.wait(LOOK_TIME, peer, answer).ok()?).ok()
        });
        let known = told.find(|outcome| *outcome != Outcome::Unknown);
        known.unwrap_or(Outcome::Unknown)
    }

    /// Tells a member without a copy of the graph what this one knows of a write.
    pub(crate) fn tell_outcome(&self, question: &str) -> Result<String, String> {
        let (tag, at) = question.split_once(' ').ok_or("no instant")?;
        let sent = Sent {
            tag: tag.parse()?,
            at: SystemTime(at.parse().map_err(|_| "no instant")?),
        };
        serde_json::to_string(&self.look_up(sent)).map_err(|error| error.to_string())
    }

    fn look_up(&self, Sent { tag, at }: Sent) -> Outcome {
        let Some(graph) = self.database.graph_of(tag.group) else {
            return Outcome::Unknown;
        };
        match graph.outcome(&tag.fence.token, tag.fence.leadership, at) {
            Ok(CommitOutcome::Committed(committed)) => Outcome::Committed(Commit {
                version: committed.version.0,
                time: committed.time.0,
                // The client's own token may name a commit before those that it has seen since.
                bookmark: match committed.time < at {
                    true => bookmark::of(&graph, graph.latest()),
                    false => bookmark::of(&graph, committed.version),
                },
            }),
            Ok(CommitOutcome::Never) => Outcome::Never,
            // A store that cannot be read says so to whoever uses it next.
            Ok(CommitOutcome::Unknown) | Err(_) => Outcome::Unknown,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tag_is_read_as_it_was_written() {
        let fence = Fence {
            leadership: 12,
            token: token_of("order 17"),
        };
        let group = GroupId(3);
        let tag = Tag { group, fence };
        assert_eq!(tag.to_string().parse(), Ok(tag));
        for wrong in ["", "3.12", "3.x.ff", "3.12.", "3.12.g"] {
            assert!(wrong.parse::<Tag>().is_err(), "{wrong}");
        }
    }

    #[test]
    fn nothing_is_denied_of_what_may_commit_on_its_way() {
        for text in ["CREATE (:N)", "CREATE INDEX FOR (n:N) ON (n.recall)"] {
            assert!(commits_once(text), "{text}");
        }
        for text in [
            "UNWIND [1, 2] AS i call{ CREATE (:N) } IN TRANSACTIONS",
            "CALL graph.create('g')",
            "CREATE DATABASE g",
            "FORK GRAPH a AS b",
        ] {
            assert!(!commits_once(text), "{text}");
        }
    }
}
