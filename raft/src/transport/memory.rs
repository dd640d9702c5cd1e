//! A network within a process, which can be broken.

use std::collections::{HashMap, HashSet};
use std::ops::Range;
use std::sync::{Arc, Weak};
use std::time::Duration;

use parking_lot::Mutex;

use super::{Answering, Peer, Request, Transport, TransportError};
use crate::group::ReplicatedGroup;
use crate::types::{GroupId, MemberId};

/// A network in memory between the members of groups. Links can be cut in one direction or both, messages be
/// lost and delayed.
///
/// Its copies are the same network. Chance comes from a seed, so what is lost depends on the order of the
/// messages alone.
#[derive(Clone, Default)]
pub struct MemoryNetwork(Arc<Mutex<State>>);

#[derive(Default)]
struct State {
    members: HashMap<(MemberId, GroupId), Weak<ReplicatedGroup>>,
    /// From whom to whom nothing gets through.
    cut: HashSet<(MemberId, MemberId)>,
    /// The members for which messages are lost without an error.
    silenced: HashSet<MemberId>,
    lost_percent: u64,
    delay: Range<Duration>,
    chance: u64,
}

/// The network as one member sees it.
struct Port {
    network: MemoryNetwork,
    member: MemberId,
}

impl MemoryNetwork {
    /// A network on which everything arrives at once. The seed is for what is lost and how long the rest takes,
    /// when that is asked for.
    #[must_use]
    pub fn new(seed: u64) -> Self {
        let network = Self::default();
        network.0.lock().chance = seed;
        network
    }

    /// The way of a member to the others.
    #[must_use]
    pub fn transport(&self, member: MemberId) -> Arc<dyn Transport> {
        let network = self.clone();
        Arc::new(Port { network, member })
    }

    /// Has a group of a member answer from now on, for as long as it exists.
    pub fn connect(&self, member: MemberId, group: GroupId, replication: &Arc<ReplicatedGroup>) {
        let answers = Arc::downgrade(replication);
        self.0.lock().members.insert((member, group), answers);
    }

    /// Lets nothing through from one member to another, neither requests nor answers.
    pub fn cut(&self, from: MemberId, to: MemberId) {
        self.0.lock().cut.insert((from, to));
    }

    /// Cuts a member off from all others, in both directions.
    pub fn isolate(&self, member: MemberId) {
        let mut state = self.0.lock();
        let all: Vec<_> = state.members.keys().map(|(member, _)| *member).collect();
        for other in all.into_iter().filter(|other| *other != member) {
            state.cut.extend([(member, other), (other, member)]);
        }
    }

    /// Lets nothing reach a member, and keeps the senders waiting, as a paused process does.
    pub fn silence(&self, member: MemberId) {
        self.0.lock().silenced.insert(member);
    }

    /// Lets everything through again.
    pub fn heal(&self) {
        let mut state = self.0.lock();
        state.cut.clear();
        state.silenced.clear();
    }

    /// Loses so many of a hundred messages, requests and answers alike.
    pub fn lose(&self, percent: u64) {
        self.0.lock().lost_percent = percent;
    }

    /// Has every message take a time from this range.
    pub fn delay(&self, range: Range<Duration>) {
        self.0.lock().delay = range;
    }

    /// Takes a message from one member to the other.
    async fn carry(&self, from: MemberId, to: MemberId) -> Result<(), TransportError> {
        let (is_lost, delay) = {
            let mut state = self.0.lock();
            let is_lost = state.next_chance() % 100 < state.lost_percent;
            (is_lost, state.next_delay())
        };
        if !delay.is_zero() {
            tokio::time::sleep(delay).await;
        }
        if self.0.lock().silenced.contains(&to) {
            std::future::pending::<()>().await;
        }
        let is_cut = self.0.lock().cut.contains(&(from, to));
        let lost = |reason: &str| TransportError::Lost {
            member: to,
            reason: reason.to_owned(),
        };
        match (is_cut, is_lost) {
            (true, _) => Err(lost("the link is cut")),
            (_, true) => Err(lost("it was dropped")),
            _ => Ok(()),
        }
    }
}

impl State {
    /// The next number of xorshift*, which needs no state but the last.
    fn next_chance(&mut self) -> u64 {
        let mut chance = self.chance.max(1);
        chance ^= chance >> 12;
        chance ^= chance << 25;
        chance ^= chance >> 27;
        self.chance = chance;
        chance.wrapping_mul(0x2545_f491_4f6c_dd1d) >> 32
    }

    fn next_delay(&mut self) -> Duration {
        let Range { start, end } = self.delay;
        match end.checked_sub(start) {
            Some(width) if !width.is_zero() => {
                let chance = u32::try_from(self.next_chance() % 1000).unwrap_or_default();
                start + width * chance / 1000
            }
            _ => start,
        }
    }
}

impl Transport for Port {
    fn call(&self, to: Peer, group: GroupId, request: Request) -> Answering {
        let (network, from, to) = (self.network.clone(), self.member, to.member);
        Box::pin(async move {
            network.carry(from, to).await?;
            let member = network.0.lock().members.get(&(to, group)).cloned();
            let Some(member) = member.and_then(|member| member.upgrade()) else {
                let reason = "it does not run".to_owned();
                return Err(TransportError::Unreachable { member: to, reason });
            };
            // Once it has arrived, it is done whether its answer is waited for or not.
            let answered = tokio::spawn(async move { member.answer(request).await }).await;
            let answer = answered.map_err(|error| TransportError::Lost {
                member: to,
                reason: error.to_string(),
            })?;
            network.carry(to, from).await?;
            Ok(answer)
        })
    }
}
