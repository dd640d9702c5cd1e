//! Checks that keep one command from taking the majority away from a graph, and the ways out if it is gone.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use futures_util::future::join_all;
use retrograph_errors::chain;
use retrograph_raft::{MemberId, Peer};
use retrograph_server::StagedJob;

use crate::{Cluster, DIGEST_TIME, SYSTEM, topic};

type Members = BTreeSet<MemberId>;

fn has_majority(voters: &Members, up: &Members) -> bool {
    voters.intersection(up).count() > voters.len() / 2
}

pub(crate) fn listed<'a>(members: impl IntoIterator<Item = &'a MemberId>) -> String {
    Vec::from_iter(members.into_iter().map(MemberId::to_string)).join(", ")
}

impl Cluster {
    /// The members that answer now, this one included. What was heard a second ago may be of one that has just failed.
    pub(crate) fn probe(&self) -> Result<Members, String> {
        let members = self.database.members().map_err(|error| chain(&error))?;
        let others = members
            .into_iter()
            .filter(|member| member.id != self.member);
        let peers: Vec<_> = others
            .map(|member| Peer {
                member: member.id,
                address: member.address,
            })
            .collect();
        let answers = self
            .runtime
            .block_on(join_all(peers.iter().map(|peer| self.exchange(peer))));
        let mut up = Members::from([self.member]);
        for (peer, answer) in peers.iter().zip(answers) {
            up.extend(answer.is_some().then_some(peer.member));
            self.note(peer, answer);
        }
        Ok(up)
    }

    /// The imports that the other members run now, and whether each is cancelled. On a thread that may wait.
    pub(crate) fn imports_elsewhere(&self) -> Result<BTreeMap<String, bool>, String> {
        self.probe()?;
        let heard = self.heard.lock();
        Ok(heard
            .values()
            .filter(|heard| heard.is_up)
            .flat_map(|heard| heard.status.imports.clone())
            .collect())
    }

    /// The staged transactions that the other members have last told of.
    pub(crate) fn staged_elsewhere(&self) -> Vec<StagedJob> {
        let heard = self.heard.lock();
        let up = heard.values().filter(|heard| heard.is_up);
        up.flat_map(|heard| heard.status.staged.clone()).collect()
    }

    /// The voters of each graph, as this member or one that is up knows them.
    pub(crate) fn voters(&self) -> BTreeMap<Arc<str>, Members> {
        let mut voters = self.database.voters_by_graph();
        for heard in self.heard.lock().values().filter(|heard| heard.is_up) {
            for (graph, ids) in &heard.status.voters {
                let ids = ids.iter().copied().map(MemberId).collect();
                match heard.status.led.contains(graph) {
                    true => drop(voters.insert(graph.as_str().into(), ids)),
                    false => drop(voters.entry(graph.as_str().into()).or_insert(ids)),
                }
            }
        }
        voters
    }

    /// The voters of one graph. If all its holders are down, these are the voters that one of them named last.
    pub(crate) fn voters_of(&self, graph: &str) -> Option<Members> {
        self.voters().remove(graph).or_else(|| {
            let heard = self.heard.lock();
            let ids = heard.values().find_map(|it| it.status.voters.get(graph))?;
            Some(ids.iter().copied().map(MemberId).collect())
        })
    }

    /// Refuses to remove a member if a graph that has a majority now would have none afterwards.
    pub(crate) fn check_removal(&self, member: MemberId) -> Result<(), String> {
        let up = self.probe()?;
        let mut graphs: Vec<_> = self.voters().into_iter().collect();
        graphs.sort_by_key(|(graph, _)| &**graph != SYSTEM);
        for (graph, mut voters) in graphs {
            if has_majority(&voters, &up)
                && voters.remove(&member)
                && !voters.is_empty()
                && !has_majority(&voters, &up)
            {
                let what = if &*graph == SYSTEM {
                    "the cluster".to_owned()
                } else {
                    format!("graph `{graph}`")
                };
                return Err(format!(
                    "without member {member}, {what} would have no majority, because these members are down: {}; start or remove \
                     them first, or add --force",
                    listed(voters.difference(&up))
                ));
            }
        }
        Ok(())
    }

    /// The graphs that can have no majority again, because too many of their voters were removed from the cluster.
    pub(crate) fn stranded_graphs(&self) -> Vec<Arc<str>> {
        let members = self
            .database
            .members()
            .unwrap_or_default()
            .into_iter()
            .map(|member| member.id)
            .collect();
        let voters = self.voters().into_iter();
        voters
            .filter(|(graph, voters)| &**graph != SYSTEM && !has_majority(voters, &members))
            .map(|(graph, _)| graph)
            .collect()
    }

    /// Has the only remaining voter of a graph go on with its copy.
    pub(crate) fn recover_graph(&self, graph: &str) -> Result<(), String> {
        self.database
            .group_named(graph)
            .map_err(|error| chain(&error))?;
        let up = self.probe()?;
        let voters = self.voters().remove(graph).unwrap_or_default();
        if has_majority(&voters, &up) {
            return Err(format!(
                "graph `{graph}` has a majority, and needs no recovery"
            ));
        }
        match voters.intersection(&up).next() {
            None => Err(format!(
                "no member with a copy of graph `{graph}` is up; start one, or drop the graph and restore it from a backup"
            )),
            Some(survivor) if *survivor == self.member => self.recover_own_graph(graph),
            Some(survivor) => {
                let peer = self.peer(*survivor)?;
                self.wait(
                    DIGEST_TIME,
                    &peer,
                    self.network
                        .ask(&peer, topic::RECOVER_GRAPH, graph.to_owned().into()),
                )?;
                self.probe().map(drop)
            }
        }
    }

    pub(crate) fn recover_own_graph(&self, graph: &str) -> Result<(), String> {
        self.catch_up(self.database.system_graph())?;
        self.database
            .recover_graph(graph)
            .map_err(|error| chain(&error))
    }

    /// Ends the move of a graph. It stays on the members that vote on it now.
    pub(crate) fn cancel_move(&self, graph: &str, actor: &str) -> Result<(), String> {
        self.database
            .group_named(graph)
            .map_err(|error| chain(&error))?;
        self.probe()?;
        let holders = self.database.holders().map_err(|error| chain(&error))?;
        let mut staying = self.voters_of(graph).ok_or_else(|| {
            format!("no member with a copy of graph `{graph}` is up; start one, and cancel the move then")
        })?;
        if holders.get(graph) == Some(&staying) {
            return Err(format!(
                "graph `{graph}` is not being moved; it is on members {}",
                listed(&staying)
            ));
        }
        if holders.get(SYSTEM) == Some(&staying) {
            staying.clear();
        }
        self.move_graph(graph, &staying, actor)
    }
}
