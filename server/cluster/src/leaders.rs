//! Who leads which graph.

use std::sync::Arc;
use std::time::Instant;

use retrograph_graph::Graph;
use retrograph_raft::{GroupId, MemberId};
use retrograph_server::Leader;

use crate::{Cluster, ELECTION_TIME, Heard, PAUSE};

/// A graph as this member knows it.
#[derive(Clone)]
pub enum Located {
    /// Its copy.
    Here(Arc<Graph>),
    /// The name of one that is on other members.
    Elsewhere(Arc<str>),
}

impl Cluster {
    /// The graph that describes the others.
    pub fn system(&self) -> Located {
        Located::Here(Arc::clone(self.database.system_graph()))
    }

    /// Who leads `system`, and with it the cluster, if anybody does.
    pub fn leading_member(&self) -> Option<MemberId> {
        self.leader_of(&self.system())
    }

    /// Who leads a graph, if anybody does.
    pub fn leader_of(&self, graph: &Located) -> Option<MemberId> {
        match self.leadership_of(graph) {
            Leader::Here => Some(self.member),
            // Whoever was the last one counts for the library until there is another.
            Leader::Elsewhere(leader) => (!self.was_heard_down(leader)).then_some(leader),
            Leader::Unknown => None,
        }
    }

    /// Whether a member did not answer when it was last asked. After a restart, the last leader may never have answered.
    pub(crate) fn was_heard_down(&self, member: MemberId) -> bool {
        self.silent.lock().contains(&member)
    }

    pub(crate) fn leadership_of(&self, graph: &Located) -> Leader {
        match graph {
            Located::Here(graph) => match self.database.leader(graph) {
                Leader::Here if !graph.is_leading() => Leader::Unknown,
                leader => leader,
            },
            Located::Elsewhere(name) => {
                let leader = self.leaders_elsewhere(name).next();
                leader.map_or(Leader::Unknown, Leader::Elsewhere)
            }
        }
    }

    /// Whether this member is about to hand a graph over, so that a new writer is to wait for the next leader.
    pub(crate) fn is_handing_over(&self, graph: &Located) -> bool {
        let Located::Here(graph) = graph else {
            return false;
        };
        self.writers
            .is_held(|| self.database.group_number(graph).map(GroupId))
    }

    /// The members that said lately that they lead a graph. There may be two for a moment.
    fn leaders_elsewhere(&self, name: &str) -> impl Iterator<Item = MemberId> {
        let heard = self.heard.lock();
        let leads = |heard: &Heard| heard.is_up && heard.status.led.contains(name);
        let leaders = heard.iter().filter(|(_, heard)| leads(heard));
        leaders.map(|(id, _)| *id).collect::<Vec<_>>().into_iter()
    }

    /// Whether it is known that another member leads a graph.
    pub(crate) fn is_led_by_other_than(&self, graph: &Located, member: MemberId) -> bool {
        match graph {
            Located::Here(_) => self.leader_of(graph).is_some_and(|leader| leader != member),
            Located::Elsewhere(name) => {
                let leaders: Vec<_> = self.leaders_elsewhere(name).collect();
                !leaders.is_empty() && !leaders.contains(&member)
            }
        }
    }

    /// Hands the cluster and the graphs that this member leads to another member, before it stops. If that fails, the others elect a
    /// leader. On a thread that may wait.
    pub fn give_way(&self) {
        // The others may be stopping at the same time.
        if self.database.leads()
            && self.probe().is_ok()
            && let Some(other) = self.other_that_is_up()
        {
            self.database.transfer_leadership(other);
        }
        self.database.hand_back_graphs();
    }

    /// Waits until this member leads a graph, if it is about to.
    pub fn wait_to_lead(&self, graph: &Arc<Graph>) {
        let begun = Instant::now();
        while !graph.is_leading()
            && self.database.is_to_lead(graph)
            && begun.elapsed() < ELECTION_TIME
        {
            std::thread::sleep(PAUSE);
        }
    }
}
