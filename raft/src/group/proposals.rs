//! What this member proposes while it leads.
//!
//! ```text
//! propose ──▶ queue ──▶ one task ──▶ openraft, with the term of the leadership ──▶ log ──▶ applied
//!    └──────────────────────── answer ◀───────────────────────────────────────────────┘
//! ```
//!
//! Proposing never waits. One task hands the entries on, so they reach the log in the order of the calls, and
//! only under the leadership that they were made in.
//!
//! **The end.** openraft may refuse one entry and take the next, in the same term. The state passes over what
//! follows a gap, so the first refusal ends the leadership, and another has to be begun. With the end every wait
//! ends: what may be in the log is unknown, as its fate lies with the next leader.

use std::collections::BTreeMap;
use std::pin::Pin;
use std::sync::{Arc, Weak};
use std::task::{Context, Poll, ready};
use std::thread;
use std::time::Duration;

use bytes::Bytes;
use openraft::Raft;
use openraft::errors::ClientWriteError;
use openraft::type_config::alias::CommittedLeaderIdOf;
use parking_lot::Mutex;
use retrograph_graph::IsOver;
use retrograph_graph::apply::Verdict;
use retrograph_graph::ids::SystemTime;
use retrograph_graph::replicate::{Lost, Pending, Refusal, Replicate, Room};
use tokio::sync::Notify;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};

use super::failure::Failure;
use super::log::Commits;
use super::machine::Machine;
use super::pace;
use super::sleep::Sleep;
use super::types::{Callback, Proposed, Types};
use crate::answer::{Answer, Answered, answer};
use crate::replication::{Leadership, StopCause};
use crate::room::{Full, Queue};

/// How often it is looked whether proposals may go on.
const PAUSE: Duration = Duration::from_millis(1);

/// The proposals of this member; the log that its state machine writes to while it leads.
pub(crate) struct Proposals {
    state: Mutex<State>,
    queue: UnboundedSender<Queued>,
    room: Arc<Queue>,
    entry_bytes_max: usize,
    /// The time up to which an older program promised that history is final.
    closed: Option<SystemTime>,
    failure: Arc<Failure>,
    /// A leadership has ended.
    pub(crate) ended: Notify,
}

#[derive(Default)]
struct State {
    /// The one under which proposals are taken.
    leadership: Option<Leadership>,
    /// Who leads, as far as is known.
    leader: Option<Arc<str>>,
    /// Whether another member is about to lead, so that nobody should begin to propose.
    is_held: bool,
    /// The number of the next proposal.
    next: u64,
    waiting: BTreeMap<u64, Waiting>,
}

struct Waiting {
    answer: Answer<Result<(), Lost>>,
    _room: Option<Room>,
}

/// A proposal for the task that hands them on.
pub(crate) struct Queued {
    number: u64,
    leadership: Leadership,
    payload: Bytes,
}

impl Proposals {
    pub(crate) fn new(
        queued_bytes_max: usize,
        entry_bytes_max: usize,
        closed: Option<SystemTime>,
        failure: Arc<Failure>,
    ) -> (Arc<Self>, UnboundedReceiver<Queued>) {
        let (queue, queued) = unbounded_channel();
        let proposals = Proposals {
            state: Mutex::default(),
            queue,
            room: Queue::new(queued_bytes_max),
            entry_bytes_max,
            closed,
            failure,
            ended: Notify::new(),
        };
        (Arc::new(proposals), queued)
    }

    /// The leadership under which proposals are taken now.
    pub(crate) fn leadership(&self) -> Option<Leadership> {
        self.state.lock().leadership
    }

    /// Takes proposals from now on.
    pub(crate) fn begin(&self, leadership: Leadership) {
        let mut state = self.state.lock();
        state.leadership = Some(leadership);
        state.leader = None;
    }

    /// Takes no more, and ends all waits.
    pub(crate) fn end(&self, leader: Option<Arc<str>>) {
        let waiting = {
            let mut state = self.state.lock();
            state.leadership = None;
            state.leader = leader;
            std::mem::take(&mut state.waiting)
        };
        let reason = match self.failure.get() {
            Some(cause) => cause.explain(),
            None => "this member stopped leading the group before it knew".to_owned(),
        };
        for waiting in waiting.into_values() {
            let reason = reason.clone();
            waiting.answer.give(Err(Lost::Unknown { reason }));
        }
        self.room.wake_all();
        self.ended.notify_one();
    }

    /// Has whoever wants to propose wait, until this is undone or they have waited long enough.
    pub(crate) fn hold(&self, is_held: bool) {
        self.state.lock().is_held = is_held;
    }

    pub(crate) fn is_held(&self) -> bool {
        self.state.lock().is_held
    }

    /// How many proposals have no answer yet.
    pub(crate) fn waiting(&self) -> usize {
        self.state.lock().waiting.len()
    }

    fn check(&self) -> Result<Leadership, Refusal> {
        let state = self.state.lock();
        self.check_state(&state)
    }

    fn check_state(&self, state: &State) -> Result<Leadership, Refusal> {
        let leader = state.leader.clone();
        match self.failure.get() {
            None => state.leadership.ok_or(Refusal::NotLeader { leader }),
            Some(cause) => Err(match &*cause {
                StopCause::Closed => Refusal::NotLeader { leader },
                // The others have logs of their own: one of them is about to lead.
                StopCause::Log(_) => Refusal::NotLeader { leader: None },
                cause => Refusal::Stopped {
                    reason: cause.explain(),
                },
            }),
        }
    }

    /// Proposes an entry; without content it changes nothing, and shows that all before it is applied.
    pub(crate) fn submit(&self, payload: Bytes, room: Option<Room>) -> Result<Proposal, Refusal> {
        let mut state = self.state.lock();
        let leadership = self.check_state(&state)?;
        let number = state.next;
        state.next += 1;
        let (answer, answered) = answer();
        let waiting = Waiting {
            answer,
            _room: room,
        };
        state.waiting.insert(number, waiting);
        // Under the lock, so that the queue has the order of the calls. Without the task nobody leads.
        let _ = self.queue.send(Queued {
            number,
            leadership,
            payload,
        });
        Ok(Proposal(answered))
    }

    fn answer(&self, number: u64, outcome: Result<(), Lost>) {
        // Gone if the leadership has ended.
        let waiting = self.state.lock().waiting.remove(&number);
        if let Some(waiting) = waiting {
            waiting.answer.give(outcome);
        }
    }

    /// Takes no more: the state machine cannot lead now.
    pub(crate) fn give_up(&self) {
        self.state.lock().leadership = None;
        self.ended.notify_one();
    }

    /// An entry was refused, so it is not in the log. What was proposed after it is, or will be, passed over.
    fn refuse(&self, number: u64) {
        let refused = {
            let mut state = self.state.lock();
            state.leadership = None;
            state.waiting.split_off(&number)
        };
        for waiting in refused.into_values() {
            waiting.answer.give(Err(Lost::NotCommitted));
        }
        self.room.wake_all();
        self.ended.notify_one();
    }
}

/// Hands proposals to openraft until there will be no more.
pub(crate) async fn hand_on(
    proposals: Weak<Proposals>,
    mut queued: UnboundedReceiver<Queued>,
    raft: Raft<Types, Machine>,
    sleep: Arc<Sleep>,
    commits: Commits,
) {
    // How many more were collected with the last one.
    let mut collected = 0;
    while let Some(next) = queued.recv().await {
        if collected == 0 {
            pace::collect(&commits).await;
            collected = queued.len();
        } else {
            collected -= 1;
        }
        let Some(to_answer) = proposals.upgrade() else {
            return;
        };
        let Queued {
            number,
            leadership,
            payload,
        } = next;
        if to_answer.leadership() != Some(leadership) {
            // Its leadership has ended, and with it the wait; it must not come into the log of another.
            to_answer.answer(number, Err(Lost::NotCommitted));
            continue;
        }
        sleep.rouse(&raft).await;
        let term = CommittedLeaderIdOf::<Types>::new(leadership.term.0);
        let done = Callback(Box::new(move |result| match result {
            Ok(openraft::raft::ClientWriteResponse { data, .. }) => {
                let super::types::Applied(verdict) = data;
                let outcome = match verdict {
                    Verdict::Applied => Ok(()),
                    Verdict::PassedOver => Err(Lost::NotCommitted),
                };
                to_answer.answer(number, outcome);
            }
            // Another member leads, which ends the wait.
            Err(ClientWriteError::LogEntryDiscarded(_)) => {}
            // Before it was in the log.
            Err(_) => to_answer.refuse(number),
        }));
        let written = raft
            .write(Proposed(payload))
            .with_leader(term)
            .responder(done);
        if written.await.is_err() {
            return;
        }
    }
}

impl Replicate for Proposals {
    fn reserve(&self, bytes: usize, is_over: IsOver<'_>) -> Result<Room, Refusal> {
        while self.state.lock().is_held && !is_over() {
            thread::sleep(PAUSE);
        }
        let check = || self.check().map(drop);
        self.room.reserve(bytes, is_over, check, || {})
    }

    fn propose(&self, payload: Vec<u8>, room: Option<Room>) -> Result<Box<dyn Pending>, Refusal> {
        let (bytes, bytes_max) = (payload.len(), self.entry_bytes_max);
        if bytes == 0 || bytes > bytes_max {
            let reason = format!("an entry has 1 to {bytes_max} bytes, and this one {bytes}");
            return Err(Refusal::Stopped { reason });
        }
        Ok(Box::new(self.submit(payload.into(), room)?))
    }

    fn is_shared(&self) -> bool {
        true
    }

    fn closed(&self) -> Result<Option<SystemTime>, Refusal> {
        Ok(self.closed)
    }
}

impl From<Full> for Refusal {
    fn from(_: Full) -> Self {
        Refusal::Full
    }
}

/// An entry on its way.
pub(crate) struct Proposal(Answered<Result<(), Lost>>);

/// What is known without an answer.
fn unanswered() -> Lost {
    Lost::Unknown {
        reason: "the replication of the group has stopped".to_owned(),
    }
}

impl Future for Proposal {
    type Output = Result<(), Lost>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        let outcome = ready!(Pin::new(&mut self.0).poll(context));
        Poll::Ready(outcome.unwrap_or_else(|| Err(unanswered())))
    }
}

impl Pending for Proposal {
    fn wait(self: Box<Self>) -> Result<(), Lost> {
        self.0.wait().unwrap_or_else(|| Err(unanswered()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::{MemberId, Term};

    #[test]
    fn the_first_refusal_ends_the_leadership_and_its_end_all_waits() {
        let (proposals, _queued) = Proposals::new(100, 100, None, Arc::default());
        let refused = |proposals: &Proposals| proposals.propose(vec![1], None).err();
        let not_leader = |leader: Option<&str>| {
            let leader = leader.map(Arc::from);
            Some(Refusal::NotLeader { leader })
        };
        assert_eq!(refused(&proposals), not_leader(None));
        let (term, member) = (Term(3), MemberId(1));
        proposals.begin(Leadership { term, member });
        let propose = || proposals.propose(vec![1], None).expect("it leads");
        let (applied, unknown, lost, behind) = (propose(), propose(), propose(), propose());
        proposals.answer(0, Ok(()));
        proposals.refuse(2);
        assert_eq!(applied.wait(), Ok(()));
        assert_eq!(lost.wait(), Err(Lost::NotCommitted));
        assert_eq!(behind.wait(), Err(Lost::NotCommitted));
        assert_eq!(refused(&proposals), not_leader(None));
        assert_eq!(proposals.waiting(), 1);
        proposals.end(Some("2".into()));
        assert!(matches!(unknown.wait(), Err(Lost::Unknown { .. })));
        assert_eq!(refused(&proposals), not_leader(Some("2")));
        assert!(proposals.reserve(1, &|| false).is_err());
    }
}
