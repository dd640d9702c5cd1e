//! Reads that see everything acknowledged before they began, on any member.

use super::ReplicatedGroup;
use super::confirmation::Confirmed;
use super::network::Network;
use crate::transport::{Peer, Request, Response};
use crate::types::{LogIndex, MemberId};

impl ReplicatedGroup {
    /// Waits until this member's state has everything that was acknowledged anywhere before the call. Returns up
    /// to which entry that is.
    ///
    /// The leader asks a majority whether it still leads; another member asks the leader. Concurrent calls share these messages.
    ///
    /// # Errors
    /// There is no leader that a majority follows, it cannot be reached, or this member does not get its entries in
    /// time.
    pub async fn catch_up(&self) -> Result<LogIndex, ReadError> {
        let index = match self.leader() {
            None => return Err(ReadError::NoLeader),
            Some(leader) if leader == self.member => self.receiver.read_index().await?.index,
            Some(leader) => self.ask_read_index(leader).await?.index,
        };
        let wait = self.raft.wait(Some(self.options.patience));
        let applied = wait.applied_index_at_least(index.0.checked_sub(1), "what is to be read");
        applied.await.map_err(|_| ReadError::Behind)?;
        Ok(index)
    }

    async fn ask_read_index(&self, leader: MemberId) -> Confirmed {
        let membership = self.membership();
        let node = membership.get_node(&leader.0);
        let peer = Peer {
            member: leader,
            address: node.map(|node| node.addr.clone()).unwrap_or_default(),
        };
        let confirmation = self.confirmations.lock().entry(leader).or_default().clone();
        confirmation
            .ask(ask_leader(self.network.clone(), peer))
            .await
    }
}

async fn ask_leader(network: Network, peer: Peer) -> Confirmed {
    let leader = peer.member;
    let reason = match network.call(peer, Request::ReadIndex).await {
        Ok(Response::ReadIndex(position)) => return Ok(position),
        Ok(Response::Refused { reason }) => reason,
        Ok(response) => format!("member {leader} answered {response:?}"),
        Err(error) => error.to_string(),
    };
    Err(ReadError::Unconfirmed { reason })
}

/// It is not known whether the state of this member has everything.
#[derive(Clone, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ReadError {
    /// Nobody is known to lead.
    #[error("the group has no leader now")]
    NoLeader,
    /// This member has not got or not applied the entries in time.
    #[error(
        "this member has not applied all that was committed yet; it may be applying a large transaction"
    )]
    Behind,
    /// The leader did not answer, or no majority follows it.
    #[error("nobody confirms what was acknowledged: {reason}")]
    Unconfirmed {
        /// Why not.
        reason: String,
    },
}
