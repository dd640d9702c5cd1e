//! Handing the lead to another member.

use std::sync::Arc;
use std::time::Duration;

use openraft::RaftMetrics;
use openraft::async_runtime::watch::WatchReceiver;

use super::ReplicatedGroup;
use super::proposals::Proposals;
use super::types::Types;
use crate::types::MemberId;

/// How many heartbeats a leader waits for another member to take over.
const TRANSFER_BEATS_MAX: usize = 20;

/// How many entries that member may lack, as writes wait until it has them.
const LACKING_MAX: u64 = 1_000;

/// Why the lead was not handed over.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum TransferError {
    /// This member has no lead to hand over.
    #[error("the member that was asked does not lead")]
    NotLeading,
    /// The other member is a learner, or no member.
    #[error("it has no vote")]
    NoVote,
    /// The other member has not answered lately.
    #[error("it does not answer")]
    Absent,
    /// The other member did not get all entries in time.
    #[error("it is too far behind")]
    Behind,
    /// The other member was asked, and was not elected.
    #[error("it did not take over")]
    NotTaken,
}

/// Nobody writes to a group as long as it is held.
pub struct Pause(Arc<Proposals>);

impl Drop for Pause {
    fn drop(&mut self) {
        self.0.hold(false);
    }
}

impl ReplicatedGroup {
    /// Has whoever wants to write wait until the answer is dropped. What is under way is done then, unless it takes long.
    pub async fn pause(&self) -> Pause {
        self.network.sleep.rouse(&self.raft).await;
        self.proposals.hold(true);
        let pause = Pause(Arc::clone(&self.proposals));
        let deadline = tokio::time::Instant::now() + self.options.heartbeat;
        while self.proposals.waiting() > 0 && tokio::time::Instant::now() < deadline {
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
        pause
    }

    /// Has another member lead. Nothing is written meanwhile.
    ///
    /// # Errors
    /// If that member does not lead afterwards. Unless it was asked, this one leads on in the same term.
    pub async fn transfer_leadership(&self, to: MemberId) -> Result<(), TransferError> {
        if self.leader() == Some(to) {
            return Ok(());
        }
        let lacking = self.lacking().ok_or(TransferError::NotLeading)?;
        if !self
            .members()
            .voters
            .last()
            .is_some_and(|voters| voters.contains(&to))
        {
            return Err(TransferError::NoVote);
        }
        if *lacking.get(&to).ok_or(TransferError::Absent)? > LACKING_MAX {
            return Err(TransferError::Behind);
        }
        // What is under way is known before the other leads; later nobody could say what became of it.
        let _pause = self.pause().await;
        // A transfer that fails costs an election, so the other member gets all entries first.
        let last = self.raft.metrics().borrow_watched().last_log_index;
        let has_all = |metrics: &RaftMetrics<Types>| {
            let matched = metrics
                .replication
                .as_ref()
                .and_then(|all| *all.get(&to.0)?);
            matched.map(|id| id.index) >= last
        };
        let wait = self.raft.wait(Some(self.options.election_max));
        let waited = wait.metrics(has_all, "all entries").await;
        waited.map_err(|_| TransferError::Behind)?;
        self.ask_to_lead(to).await
    }

    /// Asks in one term only: when a transfer expires, openraft has this member elected again.
    async fn ask_to_lead(&self, to: MemberId) -> Result<(), TransferError> {
        let term = || {
            self.raft
                .server_metrics()
                .borrow_watched()
                .vote
                .leader_id
                .term
        };
        let first = term();
        for _ in 0..TRANSFER_BEATS_MAX {
            if term() == first {
                // If it has stopped, it does not lead.
                let _ = self.raft.trigger().transfer_leader(to.0).await;
            }
            tokio::time::sleep(self.options.heartbeat).await;
            match self.leader() {
                Some(leader) if leader == to => return Ok(()),
                Some(_) if term() != first => break,
                _ => {}
            }
        }
        Err(TransferError::NotTaken)
    }
}
