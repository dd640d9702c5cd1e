//! Moving graphs between the members of a cluster.
//!
//! The graph `system` says which members are to hold a graph. Who leads it brings new ones into its group, gives them
//! votes, and then lets the others go; each of these removes its copy once it hears that it is not needed any more.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::Ordering;
use std::sync::{Arc, OnceLock};

use parking_lot::Mutex;
use retrograph_errors::chain;
use retrograph_graph::CommitInfo;
use retrograph_raft::{GroupId, LogError, MemberId};

use super::Leader;
use crate::data_dir::DataDirError;
use crate::database::{Database, DatabaseError, SYSTEM};
use crate::group::Group;
use crate::health::report;
use crate::registry;
use crate::registry::{GraphInfo, SYSTEM_GROUP, doing};

type HasLeft = dyn Fn(GroupId) -> bool + Send + Sync;

/// How this member leaves groups.
#[derive(Default)]
pub(crate) struct Leaving {
    /// How it is found out that a group goes on without it, once that is known.
    has_left: OnceLock<Box<HasLeft>>,
    /// The group for which it answers nobody, as it is about to remove its copy.
    under_way: Mutex<Option<GroupId>>,
}

impl Leaving {
    fn is_done(&self, group: GroupId) -> bool {
        self.has_left.get().is_some_and(|has_left| has_left(group))
    }

    pub(crate) fn is_under_way(&self, group: GroupId) -> bool {
        *self.under_way.lock() == Some(group)
    }
}

impl Database {
    /// Has some members hold a graph, and no others; none stands for all. Only where `system` is [led](Self::leads). It
    /// takes as long as new ones need to get the graph, which is used meanwhile.
    ///
    /// # Errors
    /// If there is no such graph or member, or the system graph cannot be changed here.
    pub fn move_graph_by(
        &self,
        name: &str,
        members: &BTreeSet<MemberId>,
        by: CommitInfo,
    ) -> Result<(), DatabaseError> {
        let _opening = self.opening.lock();
        let info = self.known(name)?;
        let system = self.system.graph();
        let all = registry::members(system)?;
        if let Some(&member) = members.iter().find(|id| !all.contains_key(id)) {
            let known = all.into_keys().collect();
            return Err(DatabaseError::NoSuchMember { member, known });
        }
        self.check_holders(&info, members)?;
        let listed: Vec<_> = members.iter().map(MemberId::to_string).collect();
        let to = match listed.is_empty() {
            true => "all members".to_owned(),
            false => format!("members {}", listed.join(", ")),
        };
        let by = doing(by, format!("move graph `{name}` to {to}"));
        registry::choose_holders(&self.engine, system, &info, members, by)?;
        Ok(())
    }

    /// The members that are to hold each graph, by name.
    ///
    /// # Errors
    /// If the system graph cannot be read.
    pub fn holders(&self) -> Result<BTreeMap<Arc<str>, BTreeSet<MemberId>>, DatabaseError> {
        let holders = self.holders.get(self.system.graph())?;
        let graphs = self.graphs()?.into_iter();
        let graphs = graphs.map(|info| (info.name, GroupId(info.group)));
        let all = graphs.chain([(SYSTEM.into(), SYSTEM_GROUP)]);
        Ok(all
            .map(|(name, group)| (name, holders.of(group).into_keys().collect()))
            .collect())
    }

    /// The graphs but `system` that this member is to hold.
    ///
    /// # Errors
    /// If the system graph cannot be read.
    pub fn held_graphs(&self) -> Result<Vec<GraphInfo>, DatabaseError> {
        let mut graphs = self.graphs()?;
        if let Some(member) = &self.member {
            let holders = self.holders.get(self.system.graph())?;
            graphs.retain(|info| !holders.are_without(GroupId(info.group), member.id));
        }
        Ok(graphs)
    }

    /// Whether there is a graph that is not to be on all members.
    #[must_use]
    pub fn has_moved_graphs(&self) -> bool {
        if self.member.is_none() {
            return false;
        }
        // One that cannot be read says so to whoever wants something of it.
        let holders = self.holders.get(self.system.graph());
        holders.is_ok_and(|holders| holders.are_chosen())
    }

    /// Who leads the graphs that this member has, by name.
    #[must_use]
    pub fn leaders(&self) -> BTreeMap<Arc<str>, Leader> {
        let leader = |group: &Group| match group.replication().among_members() {
            _ if group.graph().is_leading() => Leader::Here,
            None => Leader::Unknown,
            Some(shared) => match shared.group().leader() {
                Some(leader) if leader != shared.member() => Leader::Elsewhere(leader),
                _ => Leader::Unknown,
            },
        };
        let groups = self.open_groups().into_iter();
        groups.map(|(name, group)| (name, leader(&group))).collect()
    }

    /// Says how it is found out whether the group of a graph goes on without this member: whether the one that leads it
    /// [says so](Self::goes_on_without).
    pub fn hear_of_leaving_by(&self, has_left: impl Fn(GroupId) -> bool + Send + Sync + 'static) {
        // It is said once, by who connects the members.
        let _ = self.leaving.has_left.set(Box::new(has_left));
    }

    /// Whether this member leads a group to which another one does not belong any more. It waits for a majority to confirm.
    #[must_use]
    pub fn goes_on_without(&self, group: GroupId, member: MemberId) -> bool {
        let found = self.groups.lock().get(&group).cloned();
        let Some(found) = found else { return false };
        let Some(shared) = found.replication().among_members() else {
            return false;
        };
        let is_without = || {
            let (group, members) = (shared.group(), shared.group().members());
            group.leadership().is_some()
                && members.voters.len() == 1
                && !members.addresses.contains_key(&member)
        };
        // One that has lost its place may not know yet.
        is_without() && self.catch_up(found.graph()).is_ok() && is_without()
    }

    /// Whether a graph cannot be opened here, as others hold it. One that this member is to let go stays in use until then.
    pub(crate) fn check_place(&self, info: &GraphInfo) -> Result<(), DatabaseError> {
        let Some(member) = &self.member else {
            return Ok(());
        };
        let group = GroupId(info.group);
        if self.directory.is_leaving_group(group) {
            self.remove_copy(group, &info.name);
        }
        let holders = self.holders.get(self.system.graph())?;
        if !holders.are_without(group, member.id) || self.directory.all_groups()?.contains(&group) {
            return Ok(());
        }
        Err(DatabaseError::Elsewhere {
            graph: Arc::clone(&info.name),
            members: holders.of(group).into_keys().collect(),
        })
    }

    /// Removes this member's copy of a graph if its group goes on without it.
    pub(crate) fn let_go(&self, id: GroupId) -> Result<(), DatabaseError> {
        if !self.leaving.is_done(id) {
            return Ok(());
        }
        // It may have been brought in again since that answer, and must not remove what it has acknowledged then. So it
        // acknowledges nothing more, and asks again.
        *self.leaving.under_way.lock() = Some(id);
        let left = match self.leaving.is_done(id) {
            true => self.leave(id),
            false => Ok(()),
        };
        *self.leaving.under_way.lock() = None;
        left
    }

    fn leave(&self, id: GroupId) -> Result<(), DatabaseError> {
        let _opening = self.opening.lock();
        let Some(group) = self.groups.lock().get(&id).cloned() else {
            return Ok(());
        };
        self.directory.leave_group(id)?;
        let name = group.name();
        group
            .graph()
            .retire(format!("graph `{name}` is on other members now"));
        self.groups.lock().remove(&id);
        self.engine.end_transactions_on(group.graph());
        group.close();
        drop(group);
        self.names.fetch_add(1, Ordering::Release);
        self.remove_copy(id, &name);
        Ok(())
    }

    /// Removes the log and the files of a graph that this member has left. What it has promised as a voter stays.
    fn remove_copy(&self, id: GroupId, name: &str) {
        let removed = || -> Result<(), NotRemoved> {
            self.log().forget(id)?;
            Ok(self.directory.remove_group(id)?)
        };
        if let Err(error) = removed() {
            let cause = format!("{}; the next start tries again", chain(&error));
            report(
                name,
                "is on other members, but its files are still here",
                &cause,
            );
        }
    }
}

/// The copy of a graph cannot be removed.
#[derive(Debug, thiserror::Error)]
enum NotRemoved {
    #[error("its log cannot be removed")]
    Log(#[from] LogError),
    #[error(transparent)]
    Files(#[from] DataDirError),
}
