//! When this member leads: from the moment at which a majority follows it and everything before is applied,
//! until that may have changed.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use openraft::async_runtime::watch::WatchReceiver;
use openraft::type_config::alias::{SerdeInstantOf, WatchReceiverOf};
use openraft::{Instant, Raft, RaftMetrics, ServerState};
use retrograph_graph::replicate::{LeadError, Replicate};

use super::GroupOptions;
use super::failure::Failure;
use super::machine::{Machine, State};
use super::proposals::Proposals;
use super::sleep::Sleep;
use super::types::Types;
use crate::replication::{Leadership, StopCause};
use crate::simulation;
use crate::types::{MemberId, Term};

/// The longest time between two attempts to lead.
const PAUSE_MAX: Duration = Duration::from_secs(5);

/// The task that has the state machine lead and stop leading.
pub(crate) struct Leading {
    pub(crate) raft: Raft<Types, Machine>,
    pub(crate) state: Arc<State>,
    pub(crate) proposals: Arc<Proposals>,
    pub(crate) failure: Arc<Failure>,
    pub(crate) sleep: Arc<Sleep>,
    pub(crate) member: MemberId,
    pub(crate) options: GroupOptions,
}

type Acknowledged = SerdeInstantOf<Types>;
type Metrics = WatchReceiverOf<Types, openraft::metrics::RaftServerMetrics<Types>>;

impl Leading {
    /// Runs until the group is closed or has failed.
    pub(crate) async fn run(self) {
        let mut metrics = self.raft.server_metrics();
        let mut pause = self.options.heartbeat;
        while let Some(leadership) = self.elected(&mut metrics).await {
            self.proposals.begin(leadership);
            let over = async {
                self.over(leadership, &mut metrics).await;
                // First, so that whoever hears that his entry is lost finds that nothing has failed.
                self.state.machine.resign();
                self.proposals.end(leader(&metrics));
            };
            let ((), is_able) = tokio::join!(over, self.lead());
            // If it began to lead just then.
            self.state.machine.resign();
            // Whatever ended it may still be so. A state machine that cannot lead leaves entries each time.
            pause = match is_able {
                true => self.options.heartbeat,
                false => PAUSE_MAX.min(2 * pause),
            };
            tokio::time::sleep(pause).await;
        }
        self.proposals.end(None);
        self.state.machine.resign();
        let stopped = || StopCause::Replication {
            reason: "its task ended".to_owned(),
        };
        match &*self.failure.set(stopped()) {
            StopCause::Closed => {}
            cause => self.state.machine.failed(cause),
        }
    }

    /// Waits until this member is elected and its first entry is applied. `None` if that will never be.
    async fn elected(&self, metrics: &mut Metrics) -> Option<Leadership> {
        loop {
            if self.failure.get().is_some() {
                return None;
            }
            let Some(leadership) = self.leadership(metrics) else {
                metrics.changed().await.ok()?;
                continue;
            };
            let term = leadership.term.0;
            // Before that openraft refuses all others.
            let is_settled = |metrics: &RaftMetrics<Types>| {
                let applied = metrics.last_applied.map(|last| last.leader_id.term);
                applied == Some(term) || metrics.current_term != term
            };
            let wait = self.raft.wait(None);
            wait.metrics(is_settled, "its first entry").await.ok()?;
            if self.leadership(metrics) == Some(leadership) {
                return Some(leadership);
            }
        }
    }

    /// That of this member, if it is the elected one.
    fn leadership(&self, metrics: &Metrics) -> Option<Leadership> {
        let metrics = metrics.borrow_watched();
        let is_elected = metrics.state == ServerState::Leader && metrics.vote.committed;
        is_elected.then_some(Leadership {
            term: Term(metrics.vote.leader_id.term),
            member: self.member,
        })
    }

    /// Has the state machine lead, once everything before is applied. False if it cannot.
    async fn lead(&self) -> bool {
        let blank = self.proposals.submit(Bytes::new(), None);
        let is_applied = match blank {
            Ok(blank) => blank.await.is_ok(),
            Err(_) => false,
        };
        if !is_applied {
            self.proposals.give_up();
            return true;
        }
        let (state, log) = (Arc::clone(&self.state), Arc::clone(&self.proposals));
        let lead = move || state.machine.lead(log as Arc<dyn Replicate>);
        // It waits for entries of its own to be applied.
        let led = simulation::blocking(lead).await;
        if !matches!(led, Ok(Ok(()))) {
            self.proposals.give_up();
        }
        // What is refused or lost is so because the leadership is over.
        matches!(
            led,
            Ok(Ok(()) | Err(LeadError::Refused(_) | LeadError::Lost(_)))
        )
    }

    /// Waits until a leadership may be over: another member is elected, the majority is silent, or an entry was
    /// refused.
    async fn over(&self, leadership: Leadership, metrics: &mut Metrics) {
        while self.leadership(metrics) == Some(leadership)
            && self.proposals.leadership() == Some(leadership)
            && self.is_followed()
        {
            tokio::select! {
                biased;
                changed = metrics.changed() => if changed.is_err() {
                    return;
                },
                () = self.proposals.ended.notified() => {}
                () = tokio::time::sleep(self.options.election_max) => {}
            }
        }
    }

    /// Whether a majority has answered lately.
    fn is_followed(&self) -> bool {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        let acknowledged = metrics.last_quorum_acked.as_ref();
        let window = 2 * self.options.election_max;
        let is_recent = |at: &Acknowledged| at.elapsed() < window;
        // One that is alone asks nobody.
        metrics.membership_config.voter_ids().eq([self.member.0])
            || acknowledged.is_none_or(is_recent)
            || self.sleep.slept_within(window)
    }
}

/// Who leads, as far as is known.
fn leader(metrics: &Metrics) -> Option<Arc<str>> {
    let leader = metrics.borrow_watched().current_leader;
    leader.map(|member| member.to_string().into())
}
