//! Which member leads which graph.
//!
//! A graph is led by the leader of the cluster, which is the leader of `system`, unless that member has *delegated* it to
//! another one to spread the writes. Delegations are kept in memory only. A member that leads a graph without a delegation, for
//! example after an election, hands the graph to the leader of the cluster.
//!
//! Some operations change both `system` and a graph. For these the leader of the cluster [recalls](Database::recall) the graph,
//! and does not delegate it again for some minutes.

use std::collections::{BTreeSet, HashMap};
use std::sync::{Arc, OnceLock};
use std::thread;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use retrograph_graph::Graph;
use retrograph_raft::{GroupId, MemberId, TransferError};

use super::Leader;
use crate::database::{Database, DatabaseError};

/// How long a recalled graph stays with the leader of the cluster.
const RECALLED_FOR: Duration = Duration::from_secs(600);

/// How long a member tries to get the lead of a graph.
const TAKING_TIME: Duration = Duration::from_secs(5);

const PAUSE: Duration = Duration::from_millis(20);

/// Asks the member that leads a group to hand it to this one.
type Recall = dyn Fn(MemberId, GroupId) -> Result<(), String> + Send + Sync;

/// What this member has heard of the others.
#[derive(Clone, Debug, Default)]
pub struct OtherMembers {
    /// The graphs that members which are up lead by delegation.
    pub delegated: HashMap<GroupId, MemberId>,
    /// The members that do not answer.
    pub absent: BTreeSet<MemberId>,
    /// The members that are up and follow `system`.
    pub in_touch: BTreeSet<MemberId>,
    /// The members that can write to the repository, while this one cannot.
    pub stand_ins: BTreeSet<MemberId>,
    /// Whether the leader of the cluster says that this member does not answer.
    pub is_unheard_by_leader: bool,
    /// Whether all of them wait for the leases of the others when they change rights.
    pub all_await_leases: bool,
}

/// Why a member did not hand a graph to another one.
#[derive(Debug, thiserror::Error)]
pub enum HandOverError {
    /// The leader of the cluster needs the graph.
    #[error("the graph was recalled lately")]
    Recalled,
    /// The other member does not lead afterwards.
    #[error(transparent)]
    Transfer(#[from] TransferError),
}

#[derive(Default)]
pub(crate) struct Leads {
    /// The graphs that were delegated to this member.
    delegated: Mutex<BTreeSet<GroupId>>,
    others: Mutex<Arc<OtherMembers>>,
    /// When this member last recalled each graph.
    recalled: Mutex<HashMap<GroupId, Instant>>,
    /// Held while a graph is handed over, so that a recall comes before or after that.
    handing_over: Mutex<()>,
    recall: OnceLock<Box<Recall>>,
}

impl Leads {
    pub(crate) fn is_delegated_here(&self, group: GroupId) -> bool {
        self.delegated.lock().contains(&group)
    }

    pub(crate) fn others(&self) -> Arc<OtherMembers> {
        Arc::clone(&self.others.lock())
    }
}

impl Database {
    /// Says how another member is asked to give a graph back.
    pub fn recall_by(
        &self,
        recall: impl Fn(MemberId, GroupId) -> Result<(), String> + Send + Sync + 'static,
    ) {
        // It is said once, by who connects the members.
        let _ = self.leads.recall.set(Box::new(recall));
    }

    /// Whether a graph is on other members, of which a majority answers.
    #[must_use]
    pub fn is_elsewhere_with_majority(&self, name: &str) -> bool {
        let Err(DatabaseError::Elsewhere { members, .. }) = self.graph(name) else {
            return false;
        };
        let others = self.leads.others();
        2 * members
            .iter()
            .filter(|member| !others.absent.contains(member))
            .count()
            > members.len()
    }

    /// Notes what the other members have said.
    pub fn note_others(&self, others: OtherMembers) {
        *self.leads.others.lock() = Arc::new(others);
    }

    /// Whether graphs may be led by different members.
    #[must_use]
    pub fn may_have_several_leaders(&self) -> bool {
        self.is_member()
            && (self.list().is_ok_and(|list| list.all().len() > 1)
                || self.has_moved_graphs()
                || self.has_delegations())
    }

    fn has_delegations(&self) -> bool {
        !(self.leads.delegated.lock().is_empty() && self.leads.others().delegated.is_empty())
    }

    /// The graphs that this member leads by delegation.
    #[must_use]
    pub fn delegated_graphs(&self) -> BTreeSet<GroupId> {
        let mut groups = self.leads.delegated.lock().clone();
        groups.retain(|group| {
            self.graph_of(*group)
                .is_some_and(|graph| graph.is_leading())
        });
        groups
    }

    /// Whether this member can expect to lead a graph in a moment: it was elected, or it leads the cluster and no other member has
    /// a delegation.
    #[must_use]
    pub fn is_to_lead(&self, graph: &Arc<Graph>) -> bool {
        let is_delegated = |group| self.leads.others().delegated.contains_key(&GroupId(group));
        self.leader(graph) == Leader::Here
            || self.leads() && !self.group_number(graph).is_some_and(is_delegated)
    }

    /// Has this member lead a graph by delegation. `ask` asks the present leader to hand it over.
    ///
    /// # Errors
    /// The error of `ask`, or the graph is not open here or has no leader.
    pub fn accept_delegation(
        &self,
        group: GroupId,
        ask: impl FnOnce(MemberId) -> Result<(), String>,
    ) -> Result<(), String> {
        let graph = self.graph_of(group).ok_or("the graph is not open here")?;
        self.leads.delegated.lock().insert(group);
        let taken = match self.leader(&graph) {
            Leader::Here => Ok(()),
            Leader::Elsewhere(leader) => ask(leader),
            Leader::Unknown => Err("no member leads the graph".to_owned()),
        };
        taken.inspect_err(|_| {
            self.leads.delegated.lock().remove(&group);
        })
    }

    /// Ends the delegations to this member. Their graphs go back to the leader of the cluster in a moment.
    pub fn end_delegations(&self) {
        self.leads.delegated.lock().clear();
    }

    /// Gives the graphs that this member leads to the leader of the cluster at once, before it stops. If that fails, the others elect a leader.
    pub fn hand_back_graphs(&self) {
        self.end_delegations();
        let Some(leader) = self.system_leader() else {
            return;
        };
        let groups = self
            .open_groups()
            .into_iter()
            .filter(|(_, group)| group.graph().is_leading());
        let transfers = groups
            .filter_map(|(_, group)| Some((group.replication().among_members()?.group(), leader)));
        self.transfer_all(transfers.collect());
    }

    /// Has another member lead a graph that this one leads.
    ///
    /// # Errors
    /// If this member needs the graph, or the other one does not take over.
    pub fn hand_over(&self, group: GroupId, to: MemberId) -> Result<(), HandOverError> {
        let _handing_over = self.leads.handing_over.lock();
        if self.is_recalled(group) {
            return Err(HandOverError::Recalled);
        }
        let found = self.groups.lock().get(&group).cloned();
        let shared = found
            .as_ref()
            .and_then(|found| found.replication().among_members());
        let shared = shared.ok_or(TransferError::NotLeading)?;
        let transferred = shared.ask(|group| async move { group.transfer_leadership(to).await });
        transferred.unwrap_or(Err(TransferError::NotLeading))?;
        self.leads.delegated.lock().remove(&group);
        Ok(())
    }

    /// Whether this member leads the cluster, and has [recalled](Self::recall) a graph lately.
    #[must_use]
    pub fn is_recalled(&self, group: GroupId) -> bool {
        let mut recalled = self.leads.recalled.lock();
        recalled.retain(|_, at| at.elapsed() < RECALLED_FOR);
        recalled.contains_key(&group) && self.leads()
    }

    /// If this member leads the cluster, has it lead a graph too, from now on and for some minutes.
    ///
    /// # Errors
    /// If the member that leads the graph does not give it back.
    pub fn recall(&self, graph: &Arc<Graph>) -> Result<(), DatabaseError> {
        let (Some(group), Some(recall), true) = (
            self.group_number(graph).map(GroupId),
            self.leads.recall.get(),
            self.leads(),
        ) else {
            return Ok(());
        };
        {
            let _handing_over = self.leads.handing_over.lock();
            self.leads.recalled.lock().insert(group, Instant::now());
        }
        let (begun, mut cause) = (Instant::now(), "no member leads it".to_owned());
        while !graph.is_leading() {
            if begun.elapsed() > TAKING_TIME {
                return Err(DatabaseError::NotRecalled { cause });
            }
            if let Leader::Elsewhere(leader) = self.leader(graph)
                && let Err(reason) = recall(leader, group)
            {
                cause = reason;
            }
            thread::sleep(PAUSE);
        }
        Ok(())
    }

    /// A graph by its name, [recalled](Self::recall).
    ///
    /// # Errors
    /// As [`Self::graph`] and [`Self::recall`].
    pub fn recalled_graph(&self, name: &str) -> Result<Arc<Graph>, DatabaseError> {
        let graph = self.graph(name)?;
        self.recall(&graph).map(|()| graph)
    }

    /// A graph by its name. On the leader of the cluster it has all acknowledged commits, whichever member leads it.
    ///
    /// # Errors
    /// As [`Self::graph`], and if the graph has no majority.
    pub fn current_graph(&self, name: &str) -> Result<Arc<Graph>, DatabaseError> {
        let graph = self.graph(name)?;
        if self.is_member() && self.leads() && !graph.is_leading() && self.catch_up(&graph).is_err()
        {
            // The graph may be between two leaders.
            self.recall(&graph)?;
        }
        Ok(graph)
    }
}
