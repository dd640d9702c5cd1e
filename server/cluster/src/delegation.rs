//! Spreading the leaders of graphs over the members.
//!
//! The leader of the cluster watches how often each graph is written, and delegates graphs as [`balance`](crate::balance) says. It
//! tells the next leader, which asks the present one to hand the graph over.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use retrograph_errors::chain;
use retrograph_graph::Graph;
use retrograph_raft::{GroupId, MemberId};
use retrograph_server::{GraphInfo, MemberClock, OtherMembers};
use tracing::{debug, info};

use crate::USUAL;
use crate::balance::{Led, Moves};
use crate::outcomes::commits_once;
use crate::{Cluster, ELECTION_TIME, Located, MemberState, PATIENCE, PAUSE, PERIOD, topic};

/// How long a member has to be ready before it gets graphs, so that one which keeps failing gets none.
const READY_FOR: Duration = Duration::from_secs(10);

/// How long a graph has to have its leader before it moves. A graph without a commit in this time is idle.
const SETTLED_FOR: Duration = Duration::from_secs(5);

/// How long a graph stays after it has moved, and after an attempt that failed.
const STAY_AFTER_MOVE: Duration = Duration::from_secs(60);
const STAY_AFTER_FAILURE: Duration = Duration::from_secs(10);

/// The weight of the last period in the rate of a graph.
const SMOOTHING: f64 = 0.3;

/// So many graphs move in one period, one after the other.
const MOVES_MAX: usize = 4;

/// What the leader of the cluster has seen of a graph.
struct Watched {
    leader: MemberId,
    version: u64,
    seen: Instant,
    written: Option<Instant>,
    /// Commits per second, smoothed.
    rate: f64,
    stays_until: Instant,
}

impl Watched {
    fn new(leader: MemberId, version: u64, now: Instant) -> Self {
        Self {
            leader,
            version,
            seen: now,
            written: None,
            rate: 0.0,
            stays_until: now + SETTLED_FOR,
        }
    }

    fn note(&mut self, leader: MemberId, version: u64, now: Instant) {
        let (commits, seconds) = (
            version.saturating_sub(self.version),
            (now - self.seen).as_secs_f64(),
        );
        let was_idle = self.rate(now).is_none();
        if seconds > 0.0 {
            self.rate += SMOOTHING * (commits as f64 / seconds - self.rate);
        }
        if commits > 0 {
            self.written = Some(now);
        }
        // The rate of a graph is not known yet when its writes begin.
        if leader != self.leader || was_idle && commits > 1 {
            self.stays_until = self.stays_until.max(now + SETTLED_FOR);
        }
        (self.leader, self.version, self.seen) = (leader, self.version.max(version), now);
    }

    fn rate(&self, now: Instant) -> Option<f64> {
        self.written
            .filter(|written| now - *written < SETTLED_FOR)
            .map(|_| self.rate)
    }
}

/// What the leader of the cluster keeps from one period to the next.
#[derive(Default)]
struct Balancer {
    graphs: HashMap<GroupId, Watched>,
    moves: Moves,
    /// Since when each member has been ready to lead graphs.
    ready: BTreeMap<MemberId, Instant>,
}

/// Whether a statement may use a projection of `gds`. A projection is in the memory of one member, so all such statements go
/// to the same one. A match within a string costs only the forwarding.
pub fn uses_projections(text: &str) -> bool {
    text.as_bytes()
        .windows(4)
        .any(|window| window.eq_ignore_ascii_case(b"gds."))
}

impl Cluster {
    /// Has this member take part in spreading the leaders of graphs.
    pub fn balance_leaders(&self) {
        self.balances.store(true, Ordering::Relaxed);
        self.runtime.spawn(keep_balancing(Weak::clone(&self.this)));
    }

    /// Whether this member would lead graphs by delegation.
    pub(crate) fn accepts_delegations(&self) -> bool {
        let is_drained = || {
            self.database
                .drained_members()
                .is_ok_and(|drained| drained.contains(&self.member))
        };
        self.balances.load(Ordering::Relaxed)
            && !self.is_stopping()
            && !self.has_wrong_clock.load(Ordering::Relaxed)
            && !self.database.is_out_of_touch()
            && !is_drained()
            && self.stand_ins().is_empty()
    }

    /// Tells the database what the others have said, and ends the delegations to this member if they no longer apply.
    pub(crate) fn follow_delegations(&self) {
        let leader = self.leading_member();
        let (mut others, mut is_recalled_by_nobody) = (OtherMembers::default(), false);
        for (member, heard) in self.heard.lock().iter().filter(|(_, heard)| heard.is_up) {
            others.delegated.extend(
                heard
                    .status
                    .delegated
                    .iter()
                    .map(|group| (GroupId(*group), *member)),
            );
            is_recalled_by_nobody |= leader == Some(*member) && !heard.status.accepts_delegations;
            others
                .in_touch
                .extend((!heard.status.is_out_of_touch).then_some(*member));
            others.is_unheard_by_leader |=
                heard.status.leads && heard.status.silent.contains(&self.member.0);
        }
        others.all_await_leases = self
            .heard
            .lock()
            .values()
            .all(|heard| heard.status.awaits_leases);
        others.absent.clone_from(&self.silent.lock());
        others.stand_ins = self.stand_ins();
        self.database.note_others(others);
        if leader == Some(self.member) || is_recalled_by_nobody || !self.accepts_delegations() {
            self.database.end_delegations();
        }
    }

    /// Takes the lead of a graph, as the leader of the cluster has ordered.
    pub(crate) fn accept_delegation(&self, group: GroupId) -> Result<(), String> {
        if !self.accepts_delegations() {
            return Err("this member leads no further graphs".to_owned());
        }
        self.database.accept_delegation(group, |leader| {
            self.ask_about_group(leader, topic::HAND_OVER, group)
        })
    }

    /// Hands a graph to another member between two writes. Only a recall interrupts a long one.
    pub(crate) fn hand_over(
        &self,
        group: GroupId,
        to: MemberId,
        is_recall: bool,
    ) -> Result<(), String> {
        let check = || match !is_recall && self.writers.has_long(group) {
            true => Err("a long transaction or an import is running".to_owned()),
            false => Ok(()),
        };
        check()?;
        let _held = self.writers.hold(group);
        check()?;
        self.database
            .hand_over(group, to)
            .map_err(|error| chain(&error))
    }

    pub(crate) fn ask_about_group(
        &self,
        member: MemberId,
        topic: &'static str,
        group: GroupId,
    ) -> Result<(), String> {
        let peer = self.peer(member)?;
        let answer = self.network.ask(&peer, topic, group.to_string().into());
        self.wait(ELECTION_TIME, &peer, answer).map(drop)
    }

    /// Has the leader of the cluster lead a graph if a statement on it may change `system` or uses projections. Returns whether the graph has another
    /// leader now. If it cannot be recalled, the statement fails with its own error. On a thread that may wait.
    pub fn recall_for(&self, graph: &Arc<Graph>, text: &str) -> bool {
        let database = &self.database;
        let changes_catalog = || {
            retrograph_cypher::is_private(text)
                || uses_projections(text)
                || !commits_once(text) && database.engine().changes_catalog(graph, text)
        };
        let located = Located::Here(Arc::clone(graph));
        let is_apart = || self.leader_of(&located) != self.leading_member();
        if !database.may_have_several_leaders()
            || !(database.leads() || is_apart())
            || !changes_catalog()
        {
            return false;
        }
        let (was_apart, Some(group)) = (is_apart(), database.group_number(graph)) else {
            return false;
        };
        if self.leading_member().is_none()
            || self.ask_leader(topic::RECALL, group.to_string()).is_err()
        {
            return false;
        }
        let begun = Instant::now();
        while is_apart() && begun.elapsed() < PATIENCE {
            std::thread::sleep(PAUSE);
        }
        was_apart
    }
}

impl Balancer {
    /// Notes the present state, and moves the graphs that are due.
    fn balance(&mut self, cluster: &Cluster) -> Result<(), String> {
        if !cluster.database.leads() || !cluster.accepts_delegations() {
            *self = Self::default();
            return Ok(());
        }
        let (members, now) = (cluster.members()?, Instant::now());
        let is_ready = |member: &&MemberState| {
            let accepts = || {
                cluster
                    .heard
                    .lock()
                    .get(&member.id)
                    .is_some_and(|heard| heard.status.accepts_delegations)
            };
            let has_right_clock = member
                .clock_offset
                .is_none_or(|offset| offset.abs() <= MemberClock::OFFSET_MAX);
            member.is_up
                && !member.is_drained
                && has_right_clock
                && (member.id == cluster.member || accepts())
        };
        let since = |member: &MemberState| {
            (
                member.id,
                self.ready.get(&member.id).copied().unwrap_or(now),
            )
        };
        self.ready = members.iter().filter(is_ready).map(since).collect();
        let infos = cluster.database.graphs().map_err(|error| chain(&error))?;
        let groups: HashSet<_> = infos.iter().map(|info| GroupId(info.group)).collect();
        self.graphs.retain(|group, _| groups.contains(group));
        let holders = cluster.database.holders().map_err(|error| chain(&error))?;
        let (mut names, mut graphs) = (Vec::new(), Vec::new());
        for info in &infos {
            if let Some(mut led) = self.watch(info, &members, now) {
                let is_holder = |member: &MemberId| {
                    holders
                        .get(&info.name)
                        .is_some_and(|holders| holders.contains(member))
                };
                let stays = stays_with_cluster_leader(cluster, info);
                led.candidates.retain(|member| !stays && is_holder(member));
                names.push(&info.name);
                graphs.push(led);
            }
        }
        for _ in 0..MOVES_MAX {
            let Some((place, to)) = self.moves.next(&graphs) else {
                break;
            };
            if !self.delegate(cluster, names[place], &mut graphs[place], to) {
                break;
            }
        }
        Ok(())
    }

    /// Notes the leader and the version of a graph. None while it has no leader.
    fn watch(&mut self, info: &GraphInfo, members: &[MemberState], now: Instant) -> Option<Led> {
        let copies = members
            .iter()
            .filter_map(|member| Some((member.id, member.graphs.get(&*info.name)?)));
        let (leader, _) = copies.clone().find(|(_, copy)| copy.is_led)?;
        let version = copies.clone().filter_map(|(_, copy)| copy.version).max()?;
        let group = GroupId(info.group);
        let watched = self
            .graphs
            .entry(group)
            .or_insert_with(|| Watched::new(leader, version, now));
        watched.note(leader, version, now);
        let is_ready = |member: &MemberId| {
            self.ready
                .get(member)
                .is_some_and(|since| now - *since >= READY_FOR)
        };
        let sound = copies
            .filter(|(_, copy)| copy.version.is_some() && !copy.is_stopped)
            .map(|(member, _)| member);
        let candidates = sound
            .filter(|member| now >= watched.stays_until && is_ready(member))
            .collect();
        Some(Led {
            group,
            leader,
            rate: watched.rate(now),
            candidates,
        })
    }

    /// Moves a graph, and has it stay for a while whether or not that succeeds.
    fn delegate(&mut self, cluster: &Cluster, name: &str, graph: &mut Led, to: MemberId) -> bool {
        let moved = match to == cluster.member {
            true => cluster.ask_about_group(graph.leader, topic::HAND_OVER, graph.group),
            false => cluster.ask_about_group(to, topic::DELEGATE, graph.group),
        };
        match &moved {
            Ok(()) => {
                info!(graph = name, member = %to, "a graph has another leader, to spread the writes")
            }
            Err(reason) => debug!(graph = name, member = %to, reason, "a graph keeps its leader"),
        }
        graph.leader = to;
        graph.candidates.clear();
        if let Some(watched) = self.graphs.get_mut(&graph.group) {
            watched.stays_until = Instant::now()
                + if moved.is_ok() {
                    STAY_AFTER_MOVE
                } else {
                    STAY_AFTER_FAILURE
                };
        }
        moved.is_ok()
    }
}

/// Whether a graph is likely to be needed together with `system`. Clients that name no graph administer the cluster from the default
/// one, and legal holds are recorded in both.
fn stays_with_cluster_leader(cluster: &Cluster, info: &GraphInfo) -> bool {
    let (database, group) = (&cluster.database, GroupId(info.group));
    let default = database.default_graph();
    let is_default = database.graph_name(default.as_deref().unwrap_or(USUAL)) == info.name;
    database
        .graph_of(group)
        .is_some_and(|graph| is_default || database.is_recalled(group) || !graph.holds().is_empty())
}

/// Balances for as long as the member runs.
async fn keep_balancing(cluster: Weak<Cluster>) {
    let mut balancer = Balancer::default();
    loop {
        tokio::time::sleep(PERIOD).await;
        let Some(cluster) = cluster.upgrade() else {
            return;
        };
        let balanced = tokio::task::spawn_blocking(move || {
            if let Err(reason) = balancer.balance(&cluster) {
                debug!(reason, "the leaders of graphs are not balanced");
            }
            balancer
        });
        let Ok(kept) = balanced.await else { return };
        balancer = kept;
    }
}
