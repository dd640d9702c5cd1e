//! Making a group, and changing who belongs to it.

use std::collections::{BTreeMap, BTreeSet};

use openraft::async_runtime::watch::WatchReceiver;
use openraft::errors::{ChangeMembershipError, ClientWriteError, InitializeError, RaftError};
use openraft::{BasicNode, ChangeMembers};

use super::ReplicatedGroup;
use super::types::{self, Types};
use crate::members::Members;
use crate::types::MemberId;

impl ReplicatedGroup {
    /// Makes the group, with these members and where they are reached; all vote. To be done on one of them, whose
    /// log is empty.
    ///
    /// # Errors
    /// The group exists, or this member is not one of them.
    pub async fn found(
        &self,
        members: impl IntoIterator<Item = (MemberId, String)>,
    ) -> Result<(), FoundError> {
        let nodes = members
            .into_iter()
            .map(|(member, address)| (member.0, BasicNode::new(address)));
        match self
            .raft
            .initialize(nodes.collect::<BTreeMap<_, _>>())
            .await
        {
            Ok(()) => Ok(()),
            Err(RaftError::APIError(InitializeError::NotAllowed(_))) => Err(FoundError::Exists),
            Err(RaftError::APIError(
                InitializeError::NotInMembers(_) | InitializeError::InvalidMembership(_),
            )) => Err(FoundError::NotAMember {
                member: self.member,
            }),
            Err(RaftError::Fatal(fatal)) => Err(FoundError::Stopped {
                reason: fatal.to_string(),
            }),
        }
    }

    /// Who belongs to the group, as far as this member knows.
    pub fn members(&self) -> Members {
        types::members(self.membership().membership())
    }

    /// The same without a change that a majority may not have yet, and that would be lost with the leader.
    pub fn committed_members(&self) -> Members {
        let metrics = self.raft.server_metrics();
        let metrics = metrics.borrow_watched();
        types::members(metrics.committed_membership_config.membership())
    }

    /// Brings a member into the group, or says where one of the group is reached from now on. A new one gets all
    /// entries and has no vote. For the leader.
    ///
    /// # Errors
    /// This member does not lead, or another change is under way.
    pub async fn add(&self, member: MemberId, address: String) -> Result<(), ChangeError> {
        let node = (member.0, BasicNode::new(address.clone()));
        self.change(ChangeMembers::SetNodes([node].into())).await?;
        // The way to it was made with the address that it had.
        self.network.moved.lock().insert(member, address);
        Ok(())
    }

    /// Says which members vote; those that did and are not among them stay without a vote. For the leader, which
    /// hands over if it is one of these.
    ///
    /// A member should have nearly all entries before it gets a vote: until then it is as good as down.
    ///
    /// # Errors
    /// This member does not lead, another change is under way, or one of them does not belong to the group.
    pub async fn set_voters(
        &self,
        voters: impl IntoIterator<Item = MemberId>,
    ) -> Result<(), ChangeError> {
        let voters = voters.into_iter().map(|member| member.0);
        let voters = voters.collect::<BTreeSet<_>>();
        let change = ChangeMembers::ReplaceAllVoters(voters.clone());
        self.change(change).await?;
        if !voters.contains(&self.member.0) {
            self.hand_over(&voters).await;
        }
        Ok(())
    }

    /// Has the voter lead that has most entries. If it does not take over, this member goes on leading: that is not
    /// wrong, and can be tried again.
    async fn hand_over(&self, voters: &BTreeSet<u64>) {
        let metrics = self.raft.metrics().borrow_watched().clone();
        let Some(replication) = metrics.replication else {
            return;
        };
        let matched = |member: &&u64| replication.get(member).copied().flatten();
        if let Some(next) = voters.iter().max_by_key(matched) {
            let _ = self.transfer_leadership(MemberId(*next)).await;
        }
    }

    /// Takes a member that has no vote out of the group. For the leader.
    ///
    /// # Errors
    /// This member does not lead, another change is under way, or the member has a vote.
    pub async fn remove(&self, member: MemberId) -> Result<(), ChangeError> {
        let nodes = BTreeSet::from([member.0]);
        self.change(ChangeMembers::RemoveNodes(nodes)).await
    }

    async fn change(&self, changes: ChangeMembers<u64, BasicNode>) -> Result<(), ChangeError> {
        self.network.sleep.rouse(&self.raft).await;
        let error = match self.raft.change_membership(changes, true).await {
            Ok(_) => return Ok(()),
            Err(RaftError::APIError(error)) => error,
            Err(RaftError::Fatal(fatal)) => {
                return Err(ChangeError::Unknown {
                    reason: fatal.to_string(),
                });
            }
        };
        Err(refused(&error))
    }
}

fn refused(error: &ClientWriteError<Types>) -> ChangeError {
    match error {
        ClientWriteError::ForwardToLeader(to) => ChangeError::NotLeading {
            leader: to.leader_id.map(MemberId),
        },
        ClientWriteError::LogEntryDiscarded(_) => ChangeError::Unknown {
            reason: "another member leads the group".to_owned(),
        },
        ClientWriteError::ChangeMembershipError(ChangeMembershipError::InProgress(_)) => {
            ChangeError::InProgress
        }
        error => ChangeError::Refused {
            reason: error.to_string(),
        },
    }
}

/// A group was not made.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum FoundError {
    /// The log has something already.
    #[error("the group exists already")]
    Exists,
    /// This member is not one of those named.
    #[error("member {member} is not among those of the group")]
    NotAMember {
        /// This member.
        member: MemberId,
    },
    /// The replication has stopped.
    #[error("the replication of the group has stopped: {reason}")]
    Stopped {
        /// Why.
        reason: String,
    },
}

/// Who belongs to a group was not changed, or it is not known whether.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ChangeError {
    /// Only the leader changes it.
    #[error("this member does not lead the group")]
    NotLeading {
        /// Who does, if known.
        leader: Option<MemberId>,
    },
    /// An earlier change is not complete.
    #[error("another change of the members is under way")]
    InProgress,
    /// There can be no such group.
    #[error("the members cannot be changed so: {reason}")]
    Refused {
        /// Why not.
        reason: String,
    },
    /// The change may take place.
    #[error("it is unknown whether the members are changed: {reason}")]
    Unknown {
        /// Why.
        reason: String,
    },
}
