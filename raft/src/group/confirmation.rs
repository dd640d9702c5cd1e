//! Confirming which entries were acknowledged: once for all who ask at about the same time.

use std::sync::Arc;

use openraft::base::BoxFuture;
use openraft::errors::{LinearizableReadError, RaftError};
use openraft::{Raft, ReadPolicy};
use parking_lot::Mutex;
use tokio::sync::oneshot;

use super::ReadError;
use super::machine::Machine;
use super::types::{self, Types};
use crate::types::LogPosition;

pub(crate) type Confirmed = Result<LogPosition, ReadError>;

/// Those who wait for a confirmation by one leader.
#[derive(Clone, Default)]
pub(crate) struct Confirmation(Arc<Mutex<Waiting>>);

#[derive(Default)]
struct Waiting {
    /// Whether a round is under way.
    is_asked: bool,
    /// Who came since, and is answered with the next round.
    askers: Vec<oneshot::Sender<Confirmed>>,
    /// That round, as the latest of them gave it.
    round: Option<BoxFuture<'static, Confirmed>>,
}

impl Confirmation {
    /// The outcome of a round that begins after this call. That is `round`, or the round of a later caller.
    pub(crate) async fn ask(
        &self,
        round: impl Future<Output = Confirmed> + Send + 'static,
    ) -> Confirmed {
        let (asker, answer) = oneshot::channel();
        let is_first = {
            let mut waiting = self.0.lock();
            waiting.askers.push(asker);
            waiting.round = Some(Box::pin(round));
            !std::mem::replace(&mut waiting.is_asked, true)
        };
        if is_first {
            tokio::spawn(self.clone().confirm());
        }
        answer.await.unwrap_or(Err(ReadError::NoLeader))
    }

    /// Runs round after round, for as long as somebody waits.
    async fn confirm(self) {
        loop {
            let (round, askers) = {
                let mut waiting = self.0.lock();
                waiting.is_asked = waiting.round.is_some();
                (waiting.round.take(), std::mem::take(&mut waiting.askers))
            };
            let Some(round) = round else {
                return;
            };
            let confirmed = round.await;
            for asker in askers {
                // Whoever does not wait any more has given it up.
                let _ = asker.send(confirmed.clone());
            }
        }
    }
}

/// The last entry that may have been acknowledged, once a majority has confirmed that this member leads.
pub(crate) async fn ask_majority(raft: Raft<Types, Machine>) -> Confirmed {
    match raft.get_read_log_id(ReadPolicy::ReadIndex).await {
        Ok((read, _)) => Ok(types::position(Some(*read.log_id()))),
        Err(RaftError::APIError(LinearizableReadError::ForwardToLeader(_))) => {
            Err(ReadError::NoLeader)
        }
        Err(error) => Err(ReadError::Unconfirmed {
            reason: error.to_string(),
        }),
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU64, Ordering};

    use tokio::sync::Semaphore;
    use tokio::task::yield_now;

    use super::*;
    use crate::types::LogIndex;

    #[tokio::test]
    async fn callers_during_a_round_share_the_next_one() {
        let confirmation = Confirmation::default();
        let (begun, answers) = (Arc::new(AtomicU64::new(0)), Arc::new(Semaphore::new(0)));
        let ask = || {
            let (confirmation, begun, answers) = (
                confirmation.clone(),
                Arc::clone(&begun),
                Arc::clone(&answers),
            );
            let round = async move {
                let index = LogIndex(begun.fetch_add(1, Ordering::SeqCst) + 1);
                answers.acquire().await.unwrap().forget();
                Ok(LogPosition {
                    index,
                    ..types::position(None)
                })
            };
            tokio::spawn(async move { confirmation.ask(round).await.unwrap().index.0 })
        };
        let first = ask();
        while begun.load(Ordering::SeqCst) == 0 {
            yield_now().await;
        }
        let later = Vec::from_iter((0..10).map(|_| ask()));
        while confirmation.0.lock().askers.len() < later.len() {
            yield_now().await;
        }
        answers.add_permits(3);
        assert_eq!(first.await.unwrap(), 1);
        for caller in later {
            assert_eq!(caller.await.unwrap(), 2);
        }
        assert_eq!(ask().await.unwrap(), 3);
    }
}
