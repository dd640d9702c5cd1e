//! Forwarding a transaction to the member that has to run it, for any protocol.
//!
//! A protocol carries the bytes, and this module decides everything else:
//!
//! 1. A [`Search`] names the member, and waits for an election while there is none.
//! 2. A write gets a [tag](crate::Tag), and [`AtStake`] says what may be committed once the request is sent.
//! 3. [`Forwarded::hear`] waits for the answer for as long as the member is not lost.
//! 4. If it is lost, [`Forwarded::settle`] finds out whether the commit took place, and what the client is told.

use std::fmt::Display;
use std::sync::Arc;
use std::time::{Duration, Instant};

use retrograph_bolt::Failure;
use retrograph_errors::ErrorCode;
use retrograph_raft::MemberId;
use retrograph_server::Leader;

use crate::outcomes::{Commit, Outcome, Sent, commits_once};
use crate::{Cluster, ELECTION_TIME, Located, PAUSE, Tag};

/// How often a request that waits for its answer looks whether that can still come.
const LOOK_EVERY: Duration = Duration::from_millis(50);

/// Who has to answer a request.
#[derive(Clone)]
pub enum Addressee {
    /// The member that leads a graph.
    Leader(Located),
    /// The member that has the transaction or the query that the request is about.
    Member(MemberId),
}

/// The search for an addressee that can be reached.
pub struct Search<'s> {
    cluster: &'s Cluster,
    addressee: &'s Addressee,
    begun: Instant,
}

/// What may have been committed if the answer to a request is lost.
#[derive(Clone)]
pub enum AtStake {
    /// Nothing.
    Nothing,
    /// Something that the client may ask for again, such as a part of an import.
    Repeatable,
    /// A write without a tag, whose outcome cannot be found out.
    Untagged,
    /// The commit of a transaction.
    Commit(Sent),
    /// A statement by itself, with its text. It commits at some time before its last row.
    Statement(Sent, String),
}

/// A request on its way to another member.
pub struct Forwarded {
    /// The member that passes the request on.
    pub cluster: Arc<Cluster>,
    /// Who is to answer it.
    pub member: MemberId,
    /// In which role that member is asked.
    pub addressee: Addressee,
    /// What may have happened if the answer is lost.
    pub at_stake: AtStake,
}

/// What a client is told if the leader of its graph cannot be reached.
pub fn unreachable(leader: MemberId, reason: impl Display) -> Failure {
    let message = format!("member {leader}, which leads the graph, is not reached: {reason}");
    Failure::new(ErrorCode::Unavailable, message)
}

impl<'s> Search<'s> {
    /// Begins to look for the member that is to answer.
    pub fn new(cluster: &'s Cluster, addressee: &'s Addressee) -> Self {
        Self {
            cluster,
            addressee,
            begun: Instant::now(),
        }
    }

    /// The member to try now; none if it is this member.
    pub fn candidate(&self) -> Result<Option<MemberId>, Failure> {
        let graph = match self.addressee {
            Addressee::Member(member) => {
                return Ok((*member != self.cluster.member()).then_some(*member));
            }
            Addressee::Leader(graph) => graph,
        };
        match self.cluster.leadership_of(graph) {
            Leader::Here if self.cluster.is_handing_over(graph) => Err(Failure::new(
                ErrorCode::Unavailable,
                "the graph is getting another leader",
            )),
            Leader::Here => Ok(None),
            Leader::Elsewhere(leader) if self.cluster.was_heard_down(leader) => {
                Err(unreachable(leader, "it does not answer"))
            }
            Leader::Elsewhere(leader) => Ok(Some(leader)),
            Leader::Unknown => Err(Failure::new(
                ErrorCode::NotLeading,
                "no member leads the graph, as a majority of the members cannot be reached: it can only be read, \
                 as of a moment or behind a bookmark",
            )),
        }
    }

    /// How long to wait before the next try; none if it is time to give up.
    pub fn pause(&self) -> Option<Duration> {
        // A transaction ends with the member that has it.
        let is_gone =
            matches!(self.addressee, Addressee::Member(member) if self.cluster.is_down(*member));
        (!is_gone && self.begun.elapsed() <= ELECTION_TIME).then_some(PAUSE)
    }
}

impl Cluster {
    /// Does something with the member that leads a graph, if that is another one. While nobody leads, and while that
    /// member cannot be reached, it waits for another to be elected, though not for ever. On a thread that may wait.
    pub fn reach_leader<T>(
        &self,
        graph: &Located,
        reach: impl Fn(MemberId) -> Result<T, Failure>,
    ) -> Result<Option<T>, Failure> {
        let addressee = Addressee::Leader(graph.clone());
        let search = Search::new(self, &addressee);
        loop {
            let failure = match search
                .candidate()
                .map(|member| member.map(&reach).transpose())
            {
                Ok(Err(failure)) if failure.code == ErrorCode::Unavailable => failure,
                Ok(reached) => return reached,
                Err(failure) => failure,
            };
            std::thread::sleep(search.pause().ok_or(failure)?);
        }
    }
}

impl AtStake {
    /// For a statement by itself that may write, and that is sent now.
    pub fn statement(cluster: &Cluster, tag: Option<Tag>, text: String) -> Self {
        tag.map_or(Self::Untagged, |tag| {
            Self::Statement(cluster.sending(tag), text)
        })
    }

    /// For the commit of a transaction that may write, and that is sent now.
    pub fn commit(cluster: &Cluster, tag: Option<Tag>) -> Self {
        tag.map_or(Self::Untagged, |tag| Self::Commit(cluster.sending(tag)))
    }
}

impl Forwarded {
    /// Whether another member has taken the addressee's place.
    pub fn is_replaced(&self) -> bool {
        match &self.addressee {
            Addressee::Leader(graph) => self.cluster.is_led_by_other_than(graph, self.member),
            Addressee::Member(_) => self.cluster.is_down(self.member),
        }
    }

    /// Waits for something from the member, unless that is lost or `gives_up` says so. A member that is cut off or paused
    /// does not close its connections. One that has only handed the lead on can still end what it has begun.
    pub async fn hear<T>(
        &self,
        answer: impl Future<Output = T>,
        gives_up: impl Fn() -> bool,
    ) -> Option<T> {
        let mut answer = std::pin::pin!(answer);
        loop {
            match tokio::time::timeout(LOOK_EVERY, &mut answer).await {
                Ok(answer) => return Some(answer),
                Err(_) if gives_up() || self.is_replaced() && self.cluster.is_down(self.member) => {
                    return None;
                }
                Err(_) => {}
            }
        }
    }

    /// What the client is told now that the answer is lost: the commit that it asked for, or else a failure that says
    /// whether it may try again. On a thread that may wait.
    pub fn settle(&self, reason: impl Display) -> Result<Commit, Failure> {
        let reason = format!(
            "member {}, which led the graph, was lost: {reason}",
            self.member
        );
        let outcome = match &self.at_stake {
            AtStake::Nothing => Outcome::Never,
            AtStake::Repeatable => return Err(Failure::new(ErrorCode::Unavailable, reason)),
            AtStake::Commit(sent) => match self.cluster.find_out(*sent) {
                Outcome::Committed(commit) => return Ok(commit),
                outcome => outcome,
            },
            AtStake::Statement(sent, text) if commits_once(text) => self.cluster.find_out(*sent),
            AtStake::Statement(..) | AtStake::Untagged => Outcome::Unknown,
        };
        Err(outcome.failure(&reason))
    }
}
