//! Confirming that this member still leads: once for all who ask at about the same time.

use std::sync::Arc;

use openraft::errors::{LinearizableReadError, RaftError};
use openraft::{Raft, ReadPolicy};
use parking_lot::Mutex;
use tokio::sync::oneshot;

use super::ReadError;
use super::machine::Machine;
use super::types::{self, Types};
use crate::types::LogPosition;

type Confirmed = Result<LogPosition, ReadError>;

/// Those who wait for a majority to confirm that this member leads.
#[derive(Clone, Default)]
pub(crate) struct Confirmation(Arc<Mutex<Waiting>>);

#[derive(Default)]
struct Waiting {
    /// Whether a majority is being asked.
    is_asked: bool,
    /// Who came since, and is answered with the next round.
    askers: Vec<oneshot::Sender<Confirmed>>,
}

impl Confirmation {
    /// The last entry that may have been acknowledged, once a majority has confirmed after this call that this member
    /// leads.
    pub(crate) async fn ask(&self, raft: &Raft<Types, Machine>) -> Confirmed {
        let (asker, answer) = oneshot::channel();
        let is_first = {
            let mut waiting = self.0.lock();
            waiting.askers.push(asker);
            !std::mem::replace(&mut waiting.is_asked, true)
        };
        if is_first {
            tokio::spawn(self.clone().confirm(raft.clone()));
        }
        answer.await.unwrap_or(Err(ReadError::NoLeader))
    }

    /// Asks a majority, round after round, for as long as somebody waits.
    async fn confirm(self, raft: Raft<Types, Machine>) {
        loop {
            let askers = {
                let mut waiting = self.0.lock();
                let askers = std::mem::take(&mut waiting.askers);
                waiting.is_asked = !askers.is_empty();
                askers
            };
            if askers.is_empty() {
                return;
            }
            let confirmed = match raft.get_read_log_id(ReadPolicy::ReadIndex).await {
                Ok((read, _)) => Ok(types::position(Some(*read.log_id()))),
                Err(RaftError::APIError(LinearizableReadError::ForwardToLeader(_))) => {
                    Err(ReadError::NoLeader)
                }
                Err(error) => Err(ReadError::Unconfirmed {
                    reason: error.to_string(),
                }),
            };
            for asker in askers {
                // Whoever does not wait any more has given it up.
                let _ = asker.send(confirmed.clone());
            }
        }
    }
}
