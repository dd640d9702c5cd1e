//! The types that openraft works with, and how they stand for ours.
//!
//! openraft counts entries from 0 and says *none* before the first; our logs count from 1, and 0 is none. So
//! its index is always one less.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use bytes::Bytes;
use openraft::impls::{BoxedErrorSource, InlineBatch, leader_id_std};
use openraft::raft::responder::Responder;
use openraft::type_config::alias::{
    CommittedLeaderIdOf, EntryOf, LogIdOf, SnapshotMetaOf, StoredMembershipOf, VoteOf,
};
use openraft::vote::RaftLeaderId;
use openraft::{BasicNode, ChangeMembers, EntryPayload, Membership, OptionalSend, RaftTypeConfig};
use retrograph_graph::apply::Verdict;

use crate::members::Members;
use crate::simulation::Runtime;
use crate::types::{LogEntry, LogIndex, LogPosition, MemberId, Payload, Term, Vote};

/// The types of a group.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Types;

impl RaftTypeConfig for Types {
    type D = Proposed;
    type R = Applied;
    type NodeId = u64;
    type Node = BasicNode;
    type Term = u64;
    type LeaderId = leader_id_std::LeaderId<u64, u64>;
    type Vote = openraft::Vote<Self::LeaderId>;
    type Membership = Membership<u64, BasicNode>;
    type MembershipEdit = ChangeMembers<u64, BasicNode>;
    type Payload = EntryPayload<Proposed, Self::Membership>;
    type Entry = openraft::Entry<<Self::LeaderId as RaftLeaderId>::Committed, Self::Payload>;
    type AsyncRuntime = Runtime;
    type Responder<T>
        = Callback<T>
    where
        T: OptionalSend + 'static;
    type Batch<T>
        = InlineBatch<T>
    where
        T: OptionalSend + 'static;
    type ErrorSource = BoxedErrorSource;
}

pub(crate) type RaftEntry = EntryOf<Types>;
pub(crate) type LogId = LogIdOf<Types>;
pub(crate) type RaftVote = VoteOf<Types>;
pub(crate) type StoredMembership = StoredMembershipOf<Types>;
pub(crate) type SnapshotMeta = SnapshotMetaOf<Types>;

/// What was proposed. Without content it is a blank entry.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Proposed(pub(crate) Bytes);

impl fmt::Display for Proposed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} bytes", self.0.len())
    }
}

/// What became of an entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Applied(pub(crate) Verdict);

/// Is told what became of a proposal. Dropped without, nobody will ever know.
pub(crate) struct Callback<T>(pub(crate) Box<dyn FnOnce(T) + Send>);

impl<T: OptionalSend + 'static> Responder<Types, T> for Callback<T> {
    fn on_complete(self, result: T) {
        (self.0)(result);
    }
}

/// The position of an entry, or that before the first.
pub(crate) fn position(id: Option<LogId>) -> LogPosition {
    id.map_or_else(LogPosition::default, |id| LogPosition {
        index: LogIndex(id.index + 1),
        term: Term(id.leader_id.term),
    })
}

pub(crate) fn log_id(position: LogPosition) -> Option<LogId> {
    let index = position.index.0.checked_sub(1)?;
    let term = CommittedLeaderIdOf::<Types>::new(position.term.0);
    Some(LogId::new(term, index))
}

pub(crate) fn vote(vote: &RaftVote) -> Vote {
    Vote {
        term: Term(vote.leader_id.term),
        voted_for: Some(MemberId(vote.leader_id.voted_for)),
        is_committed: vote.committed,
    }
}

/// No member has the number 0, so a vote for nobody is one for it.
pub(crate) fn raft_vote(vote: Vote) -> RaftVote {
    let member = vote.voted_for.unwrap_or_default().0;
    match vote.is_committed {
        true => RaftVote::new_committed(vote.term.0, member),
        false => RaftVote::new(vote.term.0, member),
    }
}

pub(crate) fn members(membership: &Membership<u64, BasicNode>) -> Members {
    let voters = membership.get_joint_config().iter();
    let nodes = membership.nodes();
    Members {
        voters: voters
            .map(|voters| voters.iter().copied().map(MemberId).collect())
            .collect(),
        addresses: nodes
            .map(|(member, node)| (MemberId(*member), node.addr.clone()))
            .collect(),
    }
}

/// Members as openraft takes them; `None` if no group can have them.
pub(crate) fn membership(members: &Members) -> Option<Membership<u64, BasicNode>> {
    let voters = members.voters.iter();
    let voters: Vec<BTreeSet<u64>> = voters
        .map(|voters| voters.iter().map(|member| member.0).collect())
        .collect();
    let addresses = members.addresses.iter();
    let nodes = addresses.map(|(member, address)| (member.0, BasicNode::new(address)));
    Membership::new(voters, nodes.collect::<BTreeMap<_, _>>()).ok()
}

pub(crate) fn stored_membership(since: LogPosition, members: &Members) -> Option<StoredMembership> {
    Some(StoredMembership::new(log_id(since), membership(members)?))
}

pub(crate) fn entry(entry: RaftEntry) -> LogEntry {
    let LogPosition { index, term } = position(Some(entry.log_id));
    LogEntry {
        index,
        term,
        payload: match entry.payload {
            EntryPayload::Blank => Payload::Blank,
            EntryPayload::Normal(Proposed(data)) => data.into(),
            EntryPayload::Membership(membership) => Payload::Members(members(&membership)),
        },
    }
}

/// `None` for an entry before the first, and for members that no group can have.
pub(crate) fn raft_entry(entry: LogEntry) -> Option<RaftEntry> {
    Some(RaftEntry {
        log_id: log_id(entry.position())?,
        payload: match entry.payload {
            Payload::Blank => EntryPayload::Blank,
            Payload::Data(data) => EntryPayload::Normal(Proposed(data)),
            Payload::Members(members) => EntryPayload::Membership(membership(&members)?),
        },
    })
}
