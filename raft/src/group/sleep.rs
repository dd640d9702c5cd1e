//! Sleep: a group in which nothing happens neither beats nor counts time, so that many cost nothing.
//!
//! Once all members have everything, the leader asks the others to sleep and then does so itself. Whatever a member sends
//! or receives about the group wakes it. Nobody in the group notices meanwhile that the leader is gone: whoever has it
//! sleep watches the members by other means, and [wakes](ReplicatedGroup::wake) it then.
//!
//! Members that this watcher finds absent are left out, if a majority remains. The group wakes when one of them is back.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use openraft::async_runtime::watch::WatchReceiver;
use openraft::{Raft, ReadPolicy};
use parking_lot::Mutex;
use tokio::runtime::Handle;
use tokio::sync::Notify;
use tokio::time::{Instant, timeout};

use super::ReplicatedGroup;
use super::machine::Machine;
use super::types::{self, Types};
use crate::transport::{Peer, Request, Response};
use crate::types::{LogPosition, MemberId, Vote};

/// How long nothing has to happen before a group may sleep.
const IDLE: Duration = Duration::from_secs(2);

/// How long a leader that sleeps holds back each attempt to reach a member that was left out.
const HELD: Duration = Duration::from_secs(10);

/// Whether a member sleeps.
pub(crate) struct Sleep {
    state: Mutex<State>,
}

struct State {
    is_asleep: bool,
    /// Whether it has slept since a majority confirmed last that it leads.
    is_unconfirmed: bool,
    /// Whether it is asking the others to sleep.
    is_asking: bool,
    /// When it woke last.
    woken: Instant,
    /// When something was last done but saying that the leader leads.
    active: Instant,
    /// The members that the watcher did not hear of, when it last said so.
    absent: BTreeSet<MemberId>,
    /// Those that were absent when this leader began to sleep; none while it is awake.
    left_out: BTreeSet<MemberId>,
    /// Lets what is held back for them go.
    released: Arc<Notify>,
    /// Starts and stops the clock of the group; there is none before the group is open.
    clock: Option<Box<dyn Fn(bool) + Send>>,
}

impl Default for Sleep {
    fn default() -> Self {
        let now = Instant::now();
        let state = State {
            is_asleep: false,
            is_unconfirmed: false,
            is_asking: false,
            woken: now,
            active: now,
            absent: BTreeSet::new(),
            left_out: BTreeSet::new(),
            released: Arc::default(),
            clock: None,
        };
        Self {
            state: Mutex::new(state),
        }
    }
}

impl Sleep {
    /// Gives it the clock of the group, which times heartbeats and elections.
    ///
    /// The time for an election passes during any sleep. So elections start again only `grace` after waking;
    /// otherwise a follower that wakes would stand before it can have heard its leader.
    pub(crate) fn connect(&self, raft: Raft<Types, Machine>, grace: Duration) {
        let (runtime, switches) = (Handle::current(), Arc::new(Mutex::new(0_u64)));
        self.state.lock().clock = Some(Box::new(move |runs| {
            let switch = {
                let mut switches = switches.lock();
                *switches += 1;
                raft.runtime_config().elect(false);
                *switches
            };
            raft.runtime_config().tick(runs);
            if runs {
                let (raft, switches) = (raft.clone(), Arc::clone(&switches));
                runtime.spawn(async move {
                    // Of no effect but on the leader, whom the others have not heard for long.
                    let _ = raft.trigger().heartbeat().await;
                    tokio::time::sleep(grace).await;
                    let switches = switches.lock();
                    if *switches == switch {
                        raft.runtime_config().elect(true);
                    }
                });
            }
        }));
    }

    /// Notes that something is sent or received, which wakes the member. Returns whether it slept.
    pub(crate) fn note(&self, request: &Request) -> bool {
        let is_beat = match request {
            Request::Sleep { .. } => return false,
            Request::Append(append) => append.entries.is_empty(),
            _ => false,
        };
        let mut state = self.state.lock();
        if !is_beat {
            state.active = Instant::now();
        }
        state.wake()
    }

    /// The same for what is about to be sent to a member. Attempts to bring an absent one up to date never end, so they
    /// wake nobody, and are seldom while the group sleeps.
    pub(crate) async fn before_sending(&self, to: MemberId, request: &Request) {
        if !matches!(request, Request::Append(_) | Request::Offer(_)) || !self.is_absent(to) {
            self.note(request);
            return;
        }
        let released = {
            let state = self.state.lock();
            if !state.left_out.contains(&to) {
                return;
            }
            Arc::clone(&state.released).notified_owned()
        };
        // It is sent either way.
        let _ = timeout(HELD, released).await;
    }

    pub(crate) fn is_absent(&self, member: MemberId) -> bool {
        self.state.lock().absent.contains(&member)
    }

    /// Notes who is absent, and wakes if one that was left out is not.
    fn note_absent(&self, absent: &BTreeSet<MemberId>) {
        let mut state = self.state.lock();
        state.absent.clone_from(absent);
        if !state.left_out.is_subset(absent) {
            state.wake();
        }
    }

    pub(crate) fn wake(&self) -> bool {
        self.state.lock().wake()
    }

    /// Wakes a leader, and has a majority confirm that it leads: openraft takes nothing from it before.
    pub(crate) async fn rouse(&self, raft: &Raft<Types, Machine>) {
        let is_unconfirmed = {
            let mut state = self.state.lock();
            state.wake();
            state.is_unconfirmed
        };
        if is_unconfirmed && raft.get_read_log_id(ReadPolicy::ReadIndex).await.is_ok() {
            self.state.lock().is_unconfirmed = false;
        }
    }

    pub(crate) fn is_asleep(&self) -> bool {
        self.state.lock().is_asleep
    }

    /// Whether it sleeps or has woken within a time, so that it cannot have heard of everybody.
    pub(crate) fn slept_within(&self, time: Duration) -> bool {
        let state = self.state.lock();
        state.is_asleep || state.woken.elapsed() < time
    }

    /// Since when nothing has happened, if that is long enough to sleep.
    fn idle_since(&self) -> Option<Instant> {
        let state = self.state.lock();
        let is_idle = !state.is_asleep && !state.is_asking && state.active.elapsed() >= IDLE;
        is_idle.then_some(state.active)
    }

    /// Notes that the others are being asked to sleep.
    fn ask(&self) {
        self.state.lock().is_asking = true;
    }

    /// Notes whether they agreed: then this member sleeps, too, unless something has happened since. Returns whether it does.
    fn asked(&self, agreed_since: Option<Instant>, left_out: BTreeSet<MemberId>) -> bool {
        let mut state = self.state.lock();
        state.is_asking = false;
        let sleeps = agreed_since == Some(state.active);
        if sleeps {
            state.left_out = left_out;
            state.sleep();
        }
        sleeps
    }

    /// Forgets the replication, which holds this.
    pub(crate) fn disconnect(&self) {
        let mut state = self.state.lock();
        state.clock = None;
        state.release();
    }
}

impl State {
    fn release(&mut self) {
        self.left_out.clear();
        self.released.notify_waiters();
    }

    fn sleep(&mut self) {
        self.is_asleep = true;
        self.is_unconfirmed = true;
        if let Some(clock) = &self.clock {
            clock(false);
        }
    }

    fn wake(&mut self) -> bool {
        if !self.is_asleep {
            return false;
        }
        self.is_asleep = false;
        self.release();
        self.woken = Instant::now();
        self.active = self.woken;
        if let Some(clock) = &self.clock {
            clock(true);
        }
        true
    }
}

/// A group that has nothing left to do.
struct Settled {
    vote: Vote,
    /// The last entry.
    last: LogPosition,
    /// The other members that have it.
    others: Vec<Peer>,
    left_out: BTreeSet<MemberId>,
}

impl ReplicatedGroup {
    /// Whether this member sleeps, so that it would not notice if the leader was gone.
    pub fn is_asleep(&self) -> bool {
        self.network.sleep.is_asleep()
    }

    /// Wakes this member, which then expects to hear of the leader.
    pub fn wake(&self) {
        self.network.sleep.wake();
    }

    /// Wakes this member, and has it lead if the others let it.
    pub async fn take_over(&self) {
        self.wake();
        // If it has stopped, it does not lead.
        let _ = self.raft.trigger().elect(false).await;
    }

    /// Has the whole group sleep if this member leads it, nothing has happened for two seconds, and all members but
    /// the absent ones have everything. It is to be called again and again.
    pub fn rest(self: &Arc<Self>, absent: &BTreeSet<MemberId>) {
        self.network.sleep.note_absent(absent);
        let Some(idle_since) = self.network.sleep.idle_since() else {
            return;
        };
        if let Some(settled) = self.settled(absent) {
            self.network.sleep.ask();
            let group = Arc::clone(self);
            self.runtime
                .spawn(async move { group.put_to_sleep(idle_since, settled).await });
        }
    }

    async fn put_to_sleep(&self, idle_since: Instant, settled: Settled) {
        let Settled {
            vote,
            last,
            others,
            left_out,
        } = settled;
        // What still says that this member leads would wake the others again.
        self.raft.runtime_config().tick(false);
        tokio::time::sleep(self.options.heartbeat).await;
        let asked = others
            .into_iter()
            .map(|other| self.network.call(other, Request::Sleep { vote, last }));
        // The leader does not beat meanwhile, and would lose its lease if it waited longer for a member that has just fallen silent.
        let answers = timeout(2 * self.options.heartbeat, join_all(asked)).await;
        let all_agree =
            answers.is_ok_and(|all| all.iter().all(|it| matches!(it, Ok(Response::Asleep))));
        if !self
            .network
            .sleep
            .asked(all_agree.then_some(idle_since), left_out)
        {
            self.raft.runtime_config().tick(true);
            // Those who sleep wake by it. If it has stopped, nobody expects to hear of it.
            let _ = self.raft.trigger().heartbeat().await;
        }
    }

    /// The group, if this member leads it, and those that are not absent are a majority, have answered lately and have
    /// the last entry.
    fn settled(&self, absent: &BTreeSet<MemberId>) -> Option<Settled> {
        self.leadership()?;
        let lacking = self.lacking()?;
        let members = self.members();
        let [voters] = &members.voters[..] else {
            return None;
        };
        let others = members
            .addresses
            .into_iter()
            .filter(|(member, _)| *member != self.member);
        let (left_out, others): (Vec<_>, Vec<_>) = others
            .map(|(member, address)| Peer { member, address })
            .partition(|peer| absent.contains(&peer.member));
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        let is_settled = 2 * voters.difference(absent).count() > voters.len()
            && metrics.last_log_index == metrics.last_applied.map(|last| last.index)
            && others
                .iter()
                .all(|peer| lacking.get(&peer.member) == Some(&0));
        is_settled.then(|| Settled {
            vote: types::vote(&metrics.vote),
            last: types::position(metrics.last_applied),
            others,
            left_out: left_out.iter().map(|peer| peer.member).collect(),
        })
    }
}

/// Has a member sleep whom the leader asks to, if it follows that leader and has everything.
pub(crate) fn obey(
    sleep: &Sleep,
    raft: &Raft<Types, Machine>,
    vote: Vote,
    last: LogPosition,
) -> Response {
    let metrics = raft.metrics();
    let metrics = metrics.borrow_watched();
    let follows = types::vote(&metrics.vote) == vote && vote.is_committed;
    if follows && types::position(metrics.last_applied) == last {
        sleep.state.lock().sleep();
        return Response::Asleep;
    }
    Response::Refused {
        reason: "it has something to do".to_owned(),
    }
}
