//! The thread that puts every graph where the graph `system` says: on all members of the cluster, or on some.
//!
//! Each member opens the graphs on the list that it is to hold and removes those that were dropped. Who leads a group brings
//! new members into it, gives them a vote once they have nearly all entries, and lets go those who left the cluster or are
//! not to hold the graph any more.
//! A group goes to the member that leads `system`, unless it is [delegated](super::leads). Groups sleep while nothing happens in
//! them. That a leader is gone is then noticed by the group of `system`, or by the members' exchange of their status.

use super::Leader;
use super::fork_copies::CopyOrder;
use std::collections::{BTreeSet, HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use retrograph_errors::chain;
use retrograph_graph::ids::Version;
use retrograph_graph::incarnation::Wanted;
use retrograph_raft::{GroupId, MemberId, ReplicatedGroup};
use retrograph_runtime::{Schedule, Task};
use tokio::task::JoinSet;
use tokio::time::timeout;

use crate::database::{Database, DatabaseError};
use crate::registry;
use crate::registry::{Members, SYSTEM_GROUP};
use crate::replication::{Shared, wait};

/// How often it is looked at what is to be done.
const PERIOD: Duration = Duration::from_millis(250);

/// How long a change of the members of a group may take. One that takes longer is tried again.
const CHANGE_TIME: Duration = Duration::from_secs(5);

/// A group that sleeps and whose leader nobody watches is taken over by the leader of `system` at once. If that
/// cannot, all wake after so many rounds to elect somebody.
const WOKEN_AFTER: u32 = 8;

/// A member that lacks at most so many entries can have a vote.
const LACKING_MAX: u64 = 1_000;

pub(crate) fn start(database: &Arc<Database>) -> std::io::Result<Task> {
    let schedule = Schedule::every("placement", PERIOD)
        .warns("the graphs cannot be placed on the members that are to hold them");
    let (weak, mut seen) = (Arc::downgrade(database), Seen::default());
    database
        .tasks
        .start(schedule, move |_| match weak.upgrade() {
            Some(database) => database.place(&mut seen).map_err(|error| chain(&error)),
            None => Ok(()),
        })
}

/// What was found in the rounds before.
#[derive(Default)]
struct Seen {
    /// The version of `system` whose list of graphs was followed.
    version: Option<Version>,
    /// The version of `system` in which copies without a source were looked for.
    linked: Option<Version>,
    /// Groups that had not begun.
    without_members: HashSet<GroupId>,
    /// For how many rounds groups that sleep had a leader that nobody watches.
    strays: HashMap<GroupId, u32>,
    /// The graphs that share their salt keys with copies.
    sharing: HashSet<GroupId>,
    /// Who led `system`.
    leader: Option<Leader>,
}

impl Database {
    fn place(&self, seen: &mut Seen) -> Result<(), DatabaseError> {
        let version = self.system.graph().latest();
        let followed = match seen.version == Some(version) {
            true => Ok(false),
            false => self.follow_list(),
        };
        if matches!(followed, Ok(true)) {
            seen.sharing = registry::sharing_parents(&self.engine, self.system.graph())?;
            seen.version = Some(version);
        }
        let (members, holders) = {
            let system = self.system.graph();
            (registry::members(system)?, self.holders.get(system)?)
        };
        let leader = self.leader(self.system.graph());
        let former = seen.leader.replace(leader).unwrap_or(Leader::Unknown);
        if former != leader && former != Leader::Unknown {
            // The member that ordered them may never say that its fork has failed.
            self.give_up_ordered_copies(|_| true);
        }
        match leader {
            _ if former == leader => {}
            Leader::Here => tracing::info!("this member leads the cluster"),
            Leader::Elsewhere(member) => {
                tracing::info!(%member, "another member leads the cluster")
            }
            Leader::Unknown => tracing::warn!("the cluster has lost its leader"),
        }
        let is_led_here = self.leads();
        if is_led_here && seen.linked != Some(version) {
            self.link_copies()?;
            seen.linked = Some(version);
        }
        let system_leader = self.system_leader();
        let absent = self.absent_among(&members);
        let others = self.leads.others();
        let is_out_of_touch = self.is_out_of_touch();
        let groups: Vec<_> = {
            let groups = self.groups.lock();
            groups
                .iter()
                .map(|(&id, group)| (id, Arc::clone(group)))
                .collect()
        };
        let mut transfers = Vec::new();
        for (id, group) in groups {
            let Some(shared) = group.replication().among_members() else {
                continue;
            };
            if self.unfinished.lock().contains(&id) {
                continue;
            }
            if shared.group().members().addresses.is_empty() {
                if holders.are_without(id, shared.member()) {
                    // It was opened by what this member knew before.
                    self.let_go(id)?;
                } else if id != SYSTEM_GROUP && !seen.without_members.insert(id) {
                    // Not at first sight: whoever made it may be about to begin it. A fork was begun where it was made.
                    let founders = registry::founders(self.system.graph(), id)?;
                    if founders.contains_key(&shared.member()) {
                        self.found(id, founders);
                    }
                }
                continue;
            }
            seen.without_members.remove(&id);
            let wanted = holders.of(id);
            let is_to_stay = wanted.contains_key(&shared.member());
            let is_leading = shared.group().leadership().is_some();
            let is_delegated = is_leading && is_to_stay && self.leads.is_delegated_here(id);
            if shared.group().is_asleep() {
                let has_delegate = shared
                    .group()
                    .leader()
                    .is_some_and(|leader| others.delegated.get(&id) == Some(&leader));
                let is_watched = match system_leader {
                    _ if is_delegated || has_delegate => true,
                    None => is_led_here && is_leading,
                    leader => shared.group().leader() == leader,
                };
                let is_to_lead = is_led_here && is_to_stay;
                shared.watch(is_watched, is_to_lead, seen.strays.entry(id).or_default());
            } else {
                seen.strays.remove(&id);
            }
            if !is_leading {
                if !is_to_stay {
                    self.let_go(id)?;
                }
                continue;
            }
            let graph = group.graph();
            if seen.sharing.contains(&id) {
                graph.want_incarnation_entry(Wanted::KEY);
            }
            if graph.is_leading() && graph.due_incarnation_entry().is_some() {
                shared.group().lead_anew();
                continue;
            }
            shared.follow_members(&wanted, &members);
            match system_leader {
                _ if id == SYSTEM_GROUP => {}
                _ if is_out_of_touch => {
                    let is_able =
                        |id: &MemberId| wanted.contains_key(id) && others.in_touch.contains(id);
                    let lacking = shared.group().lacking().unwrap_or_default().into_iter();
                    let next = lacking
                        .filter(|(id, _)| is_able(id))
                        .min_by_key(|(_, lacks)| *lacks);
                    transfers.extend(next.map(|(next, _)| (shared.group(), next)));
                }
                None if is_led_here && is_to_stay => shared.group().rest(&absent),
                None => {}
                // Only the leader of the cluster takes over a group that sleeps.
                Some(leader) if is_delegated && wanted.contains_key(&leader) => {
                    shared.group().rest(&others.absent)
                }
                Some(_) if is_delegated => {}
                Some(leader) => {
                    let next = self.next_leader(leader, &wanted)?;
                    transfers.extend(next.map(|next| (shared.group(), next)));
                }
            }
        }
        self.transfer_all(transfers);
        followed.map(drop)
    }

    /// Hands groups to other members, all at the same time: each takes a heartbeat, and writes wait for it.
    pub(super) fn transfer_all(&self, transfers: Vec<(Arc<ReplicatedGroup>, MemberId)>) {
        let Some(member) = self.member.as_ref().filter(|_| !transfers.is_empty()) else {
            return;
        };
        let transfers = transfers
            .into_iter()
            // What fails is tried again in the next round.
            .map(|(group, next)| async move { group.transfer_leadership(next).await });
        wait(&member.runtime, async {
            JoinSet::from_iter(transfers).join_all().await
        });
    }

    /// The other members that have not answered lately, if this one leads `system`, which never sleeps.
    pub(crate) fn absent_among(&self, members: &Members) -> BTreeSet<MemberId> {
        let Some(system) = self.system.replication().among_members() else {
            return BTreeSet::new();
        };
        let heard = system.group().lacking();
        let is_absent = |id: &MemberId| {
            *id != system.member() && heard.as_ref().is_some_and(|heard| !heard.contains_key(id))
        };
        members.keys().copied().filter(is_absent).collect()
    }

    /// Which of its holders is to lead a graph that this member leads, while another one leads `system`. None if this one
    /// goes on.
    fn next_leader(
        &self,
        system_leader: MemberId,
        holders: &Members,
    ) -> Result<Option<MemberId>, DatabaseError> {
        if holders.contains_key(&system_leader) {
            return Ok(Some(system_leader));
        }
        let drained = registry::drained(self.system.graph())?;
        let is_drained = self
            .member
            .as_ref()
            .is_some_and(|own| drained.contains(&own.id));
        let others = self.leads.others();
        let is_next =
            |id: &&MemberId| !drained.contains(id) && (is_drained || others.stand_ins.contains(id));
        Ok(holders.keys().find(is_next).copied())
    }

    /// Opens the graphs there are, and removes those that were dropped. One that cannot be opened does not keep it from
    /// the others. Returns false if files are left to be removed when the cluster has a leader again.
    fn follow_list(&self) -> Result<bool, DatabaseError> {
        let mut followed = Ok(());
        for info in self.stored_graphs()? {
            followed = self.follow_listed(GroupId(info.group)).and(followed);
        }
        let is_done = self.remove_dropped()?;
        followed.map(|()| is_done)
    }

    /// Removes what this member has of dropped graphs, and of forks that have failed. Returns false if that has to wait.
    fn remove_dropped(&self) -> Result<bool, DatabaseError> {
        let suspects = self.dropped_with_files()?;
        if suspects.is_empty() {
            return Ok(true);
        }
        // A fork counts as dropped until it is listed, and this member may not have heard of that commit yet.
        let system = self.system.graph();
        if self.leader(system) == Leader::Unknown || self.catch_up(system).is_err() {
            return Ok(false);
        }
        let opening = self.opening.lock();
        let mut dropped = self.dropped_with_files()?;
        dropped.retain(|it| suspects.contains(it));
        let mut were_closed = Vec::new();
        for (id, name) in dropped {
            were_closed.extend(self.graph_of(id).is_none().then_some(id));
            self.discard(id, &name);
        }
        drop(opening);
        // This member may have been making them when its process ended, and the others keep their copies until they are told.
        for id in were_closed.into_iter().filter(|_| self.leads()) {
            self.others.tell(&CopyOrder::Drop(id.0));
        }
        Ok(true)
    }

    /// The groups that are off the list, have files here, and are not being made. Some were dropped while this member was off.
    fn dropped_with_files(&self) -> Result<Vec<(GroupId, Arc<str>)>, DatabaseError> {
        let there: HashSet<_> = self.directory.all_groups()?.into_iter().collect();
        let unfinished = self.unfinished.lock().clone();
        let mut dropped = registry::dropped(self.system.graph())?;
        dropped.retain(|(id, _)| there.contains(id) && !unfinished.contains(id));
        Ok(dropped)
    }

    /// Opens the graph of a group under the name that it has now. The lock is taken for each, so that a graph that a client
    /// wants does not wait for all others.
    fn follow_listed(&self, id: GroupId) -> Result<(), DatabaseError> {
        let _opening = self.opening.lock();
        let list = self.list()?;
        let Some(info) = list.of_group(id) else {
            return Ok(());
        };
        match self.open_graph(info) {
            Err(DatabaseError::Elsewhere { .. }) => return Ok(()),
            opened => opened?,
        };
        self.unfinished.lock().remove(&id);
        if let Some(group) = self.groups.lock().get(&id)
            && group.name() != info.name
        {
            group.rename(&info.name);
        }
        Ok(())
    }
}

impl Shared {
    /// Wakes the group unless somebody would notice if its leader was gone.
    fn watch(&self, is_watched: bool, is_to_lead: bool, rounds: &mut u32) {
        *rounds = if is_watched { 0 } else { *rounds + 1 };
        let group = self.group();
        if is_to_lead && *rounds == 1 {
            self.ask(|group| async move { group.take_over().await });
        } else if *rounds >= WOKEN_AFTER || (*rounds > 0 && group.leadership().is_some()) {
            group.wake();
        }
    }

    /// Takes the next step towards a group of these members of the cluster. One that is to let go of the graph has a vote
    /// until all others have theirs, and nearly all entries.
    fn follow_members(&self, wanted: &Members, cluster: &Members) {
        let members = self.group().members();
        let [voters] = &members.voters[..] else {
            // The step before is not complete.
            return;
        };
        let is_known = |id, address| members.addresses.get(id) == Some(address);
        if let Some((id, address)) = wanted.iter().find(|(id, address)| !is_known(id, *address)) {
            let (id, address) = (*id, address.clone());
            // One that fails is tried again in the next round.
            let _ = self.ask(|group| async move {
                let added = timeout(CHANGE_TIME, group.add(id, address));
                added.await.is_ok_and(|added| added.is_ok())
            });
            return;
        }
        let Some(lacking) = self.group().lacking() else {
            return;
        };
        let is_ready = |id: &MemberId| {
            voters.contains(id) || lacking.get(id).is_some_and(|&it| it <= LACKING_MAX)
        };
        let is_there = |id: &MemberId| {
            *id == self.member() || lacking.get(id).is_some_and(|&it| it <= LACKING_MAX)
        };
        let are_there = wanted.keys().all(is_there);
        let stays =
            |id: &MemberId| !are_there && cluster.contains_key(id) && !wanted.contains_key(id);
        let mut ready: BTreeSet<_> = wanted.keys().copied().filter(is_ready).collect();
        ready.extend(voters.iter().copied().filter(stays));
        if !ready.is_empty() && ready != *voters {
            let _ = self.ask(|group| async move {
                let set = timeout(CHANGE_TIME, group.set_voters(ready));
                set.await.is_ok_and(|set| set.is_ok())
            });
            return;
        }
        if let Some(gone) = members
            .addresses
            .keys()
            .copied()
            .find(|id| !wanted.contains_key(id) && !voters.contains(id))
        {
            let _ = self.ask(|group| async move {
                let removed = timeout(CHANGE_TIME, group.remove(gone));
                removed.await.is_ok_and(|removed| removed.is_ok())
            });
        }
    }
}
