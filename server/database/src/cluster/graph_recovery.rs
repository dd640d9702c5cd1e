//! Going on with one copy of a graph whose other holders are gone for good, while the cluster runs.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Instant;

use retrograph_graph::incarnation::{Cause, Wanted};
use retrograph_raft::{GroupId, MemberId, take_over_group};

use super::recovery::kept_by;
use super::{FIRST_ELECTION_TIME, PAUSE};
use crate::database::{Database, DatabaseError, listed};
use crate::registry;

impl Database {
    /// The members that vote on each graph of which this member has a copy. While the voters change, the old and the new count.
    #[must_use]
    pub fn voters_by_graph(&self) -> BTreeMap<Arc<str>, BTreeSet<MemberId>> {
        let voters = self.open_groups().into_iter().filter_map(|(name, group)| {
            let members = group.replication().among_members()?.group().members();
            Some((
                name,
                BTreeSet::from_iter(members.voters.into_iter().flatten()),
            ))
        });
        voters.filter(|(_, voters)| !voters.is_empty()).collect()
    }

    /// Makes this member the only voter of a graph whose other voters were all removed from the cluster. What they acknowledged
    /// without it is lost, so the graph begins a new incarnation. Its other holders then get copies.
    ///
    /// # Errors
    /// The graph has a leader or another voter that belongs to the cluster, or the log cannot be written.
    pub fn recover_graph(&self, name: &str) -> Result<(), DatabaseError> {
        let opening = self.opening.lock();
        let info = self.known(name)?;
        let id = GroupId(info.group);
        let refused = |reason: &str| DatabaseError::NotRecoverable {
            graph: Arc::clone(&info.name),
            reason: reason.to_owned(),
        };
        let (members, voters) = (
            registry::members(self.system.graph())?,
            self.voters_by_graph().remove(name).unwrap_or_default(),
        );
        let (Some(member), Some(group)) = (
            self.member
                .as_ref()
                .filter(|member| voters.contains(&member.id)),
            self.groups.lock().get(&id).cloned(),
        ) else {
            return Err(refused("this member does not vote on it"));
        };
        let others: Vec<_> = voters
            .iter()
            .copied()
            .filter(|voter| *voter != member.id && members.contains_key(voter))
            .collect();
        if !others.is_empty() {
            return Err(refused(&format!(
                "these other members vote on it: {}; start them, or remove them from the cluster",
                listed(&others)
            )));
        }
        if voters.len() == 1 {
            return Err(refused("this member is its only voter already"));
        }
        group
            .graph()
            .retire(format!("graph `{name}` is being recovered; try again"));
        self.groups.lock().remove(&id);
        self.engine.end_transactions_on(group.graph());
        group.close();
        self.names.fetch_add(1, Ordering::Release);
        // Queries may still read the store, so it is opened again as a copy.
        group.copy_store().map_err(|source| DatabaseError::Graph {
            graph: Arc::clone(&info.name),
            source,
        })?;
        drop(group);

        let address = members.get(&member.id).map_or("", String::as_str);
        let taken = kept_by(self.log(), id, member.id)
            .and_then(|kept| take_over_group(self.log(), id, member.id, address).map(|()| kept));
        let kept = taken.map_err(|source| DatabaseError::Log {
            directory: self.path().display().to_string(),
            source,
        })?;
        self.due.lock().insert(
            id,
            Wanted {
                cause: Cause::Recover,
                parent: None,
                kept,
            },
        );
        let graph = self.open_graph(&info)?;
        drop(opening);
        let begun = Instant::now();
        while !graph.is_leading() {
            if begun.elapsed() > FIRST_ELECTION_TIME {
                return Err(DatabaseError::NoLeader);
            }
            std::thread::sleep(PAUSE);
        }
        Ok(())
    }
}
