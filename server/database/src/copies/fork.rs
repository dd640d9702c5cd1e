//! Forks: graphs that begin as another one is, or was, and go on by themselves. The other one may be in a backup.
//!
//! A fork has the whole past of the other graph. It shares the files that do not change, so that it costs the same
//! however large that is; an earlier moment costs what has changed since. Until the fork is whole, its group counts as
//! dropped: what a killed process leaves of it is removed at the next start.
//!
//! In a cluster the member that leads makes it as a group of its own, to which the others are added then, with
//! [copies](crate::cluster::fork_copies) of their own.

use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use retrograph_engine::functions::version_named;
use retrograph_engine::{Collected, Parameters, QueryError, RunOptions};
use retrograph_graph::cold::MEMBERS;
use retrograph_graph::entry::INCARNATION_LEVEL;
use retrograph_graph::graph::Genesis;
use retrograph_graph::ids::Version;
use retrograph_graph::incarnation::{Cause, Kept, Wanted};
use retrograph_graph::kv::StoreError;
use retrograph_graph::rows::meta::{ALIAS_FORMAT, COLD_KEY_FORMAT, POLICY_FORMAT};
use retrograph_graph::rule::{RuleDefinition, RuleKind};
use retrograph_graph::value::Value;
use retrograph_graph::{CommitError, CommitInfo, Graph, GraphError, GraphRead, Isolation};
use retrograph_raft::{GroupId, take_over};

use super::changes::NewCopy;
use super::origin::Origin;
use crate::cluster::fork_copies::CopyOrder;
use crate::cluster::{FIRST_ELECTION_TIME, PAUSE};
use crate::cold::ColdPlace;
use crate::database::{Database, DatabaseError};
use crate::graphs::check_name;
use crate::registry::{self, GraphInfo, RegistryError, doing};
use crate::replication::Replication;
use crate::typed_records::Field as _;

/// How long a fork that a majority has waits for the other members.
const LAST_VOTERS_TIME: Duration = Duration::from_secs(10);

/// Why a graph cannot be forked.
#[derive(Debug, thiserror::Error)]
pub enum ForkError {
    /// The copy cannot be written.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The copy cannot be read.
    #[error(transparent)]
    Graph(#[from] GraphError),
    /// The copy cannot be given the constraints and indexes of the moment.
    #[error(transparent)]
    Commit(#[from] CommitError),
    /// There is no such moment, or the copy cannot be given its state.
    #[error(transparent)]
    Query(#[from] Box<QueryError>),
}

impl From<QueryError> for ForkError {
    fn from(error: QueryError) -> Self {
        Self::Query(Box::new(error))
    }
}

impl Database {
    /// Makes a graph that begins as another one is, or was at a moment: a version, a time or the text of one. It has the
    /// whole past of the other.
    ///
    /// # Errors
    /// If there is no such graph or moment, there is a graph of the new name, or the name cannot be one.
    pub fn fork_graph_by(
        &self,
        name: &str,
        to: &str,
        moment: Option<&Value>,
        by: CommitInfo,
    ) -> Result<Arc<Graph>, DatabaseError> {
        let by = doing(by, format!("fork graph `{name}` as `{to}`"));
        self.make_from(self, [name, to], moment, false, by)
    }

    /// Forks the present of a graph as one that is [on standby](crate::Resolved::is_standby) from its first moment.
    ///
    /// # Errors
    /// As for [`Self::fork_graph_by`], or a member of the cluster does not know such graphs.
    pub fn fork_to_standby(
        &self,
        name: &str,
        to: &str,
        by: CommitInfo,
    ) -> Result<Arc<Graph>, DatabaseError> {
        self.require_system_format(ALIAS_FORMAT)?;
        let by = doing(by, format!("fork graph `{name}` as `{to}`, on standby"));
        self.make_from(self, [name, to], None, true, by)
    }

    /// Makes a graph of one of a database, which may be another one.
    pub(crate) fn make_from(
        &self,
        source: &Self,
        [name, to]: [&str; 2],
        moment: Option<&Value>,
        is_standby: bool,
        by: CommitInfo,
    ) -> Result<Arc<Graph>, DatabaseError> {
        check_name(to)?;
        let failed = |source| DatabaseError::Fork {
            name: name.to_owned(),
            source,
        };
        let erasing = |source| DatabaseError::Erasure {
            name: to.to_owned(),
            source: Box::new(source),
        };
        let system = self.system.graph();
        // Writes are held while the graph is copied, which only its leader can do.
        if let Ok(original) = source.graph(name) {
            source.recall(&original)?;
        }
        let opening = self.opening.lock();
        let parent = source.known(name)?;
        self.check_free(to)?;
        let original = source.open_graph(&parent)?;
        let read = original.read_latest();
        let version = moment
            .map(|moment| version_named(&read, original.now().0, moment).map_err(ForkError::from));
        let version = version.transpose().map_err(failed)?;
        let origin = Origin::find(self, source, &parent)?;
        let incarnation_entry =
            self.incarnation_entry_of_copy(source, origin, &parent, &original)?;
        let cold_place = self.check_bequest(&parent, origin)?;
        let incarnation = original.identity().map_or(1, |of| of.incarnation + 1);
        // A fork does not show who asked what of its parent. A restored graph is the same one to its users.
        let own_since = match std::ptr::eq(self, source) {
            true => incarnation,
            false => source.own_since(&original)?,
        };
        let mut info = registry::reserve(&self.engine, system, to, by.clone())?;
        let group = GroupId(info.group);
        if let Some(incarnation_entry) = incarnation_entry {
            info.incarnation = incarnation;
            self.due.lock().insert(group, incarnation_entry);
        }
        self.unfinished.lock().insert(group);
        let copied = self.copy_graph(source, &parent, &info);
        drop(opening);

        // Nobody knows of it yet, and others need not wait.
        let made = copied.and_then(|fork| {
            // No file with an erased value is put back into a store. The graph moves its files there after the redaction.
            let has_erased =
                !std::ptr::eq(self, source) && self.has_erased(&fork, source).map_err(erasing)?;
            let members = has_erased.then(|| ColdPlace::at(MEMBERS));
            let place = members.as_ref().or(cold_place.as_ref());
            self.adopt_cold_files((info.group, &fork), source, place, &by)?;
            // The holds of a parent stay with it. A restored graph is the same graph, and keeps them.
            for hold in fork.holds().iter().filter(|_| std::ptr::eq(self, source)) {
                fork.release_hold(&hold.id)
                    .map_err(|error| failed(error.into()))?;
            }
            let last = fork.latest();
            self.repeat_erasures(&fork, source).map_err(erasing)?;
            if has_erased && self.is_unconfirmed() {
                self.remove_unneeded_copies()?;
            }
            if let Some(version) = version.filter(|version| *version < last) {
                self.bring_back(&fork, version, &by).map_err(failed)?;
            }
            let is_shared = self.has_commit(GroupId(parent.group), &original, last)?;
            let _opening = self.opening.lock();
            self.check_free(to)?;
            let copy = NewCopy {
                info: &info,
                graph: &fork,
                original: parent.group,
                forked_at: is_shared.then_some(last),
                own_since,
                is_standby,
            };
            self.list_copy(&copy, origin, &by)?;
            Ok(fork)
        });
        // If the fork may be on the list, the thread for the places of graphs finds out, and uses or removes what there is.
        let is_over = |error: &DatabaseError| !matches!(error, DatabaseError::Registry(error) if error.may_be_done());
        if made.as_ref().is_err_and(is_over) {
            self.discard(group, to);
            self.others.tell(&CopyOrder::Drop(group.0));
        }
        self.unfinished.lock().remove(&group);
        self.due.lock().remove(&group);
        let made = made?;
        self.until_others_have(group)?;
        Ok(made)
    }

    /// The incarnation entry with which a copy of a graph begins. While its format is held back there is none, and the copy and its
    /// parent get new keys once it is released.
    fn incarnation_entry_of_copy(
        &self,
        source: &Self,
        origin: Origin<'_>,
        parent: &GraphInfo,
        original: &Graph,
    ) -> Result<Option<Wanted>, DatabaseError> {
        let (is_fork, has_incarnation_entries) = (
            std::ptr::eq(self, source),
            !original.incarnation_entries().is_empty(),
        );
        if !(self.system.graph().can_apply(INCARNATION_LEVEL) || is_fork && has_incarnation_entries)
        {
            if has_incarnation_entries {
                return Err(DatabaseError::FormatHeld {
                    name: parent.name.to_string(),
                });
            }
            tracing::warn!(
                graph = &*parent.name,
                "a copy shares the salt key of its graph until format 6 is released on all members"
            );
            return Ok(None);
        }

        Ok(Some(Wanted {
            cause: match (is_fork, matches!(origin, Origin::Listed)) {
                (true, _) => Cause::Fork,
                (false, true) => Cause::Restore,
                (false, false) => Cause::Replace,
            },
            parent: original.identity().map(|of| (of.graph, of.incarnation)),
            kept: Kept::All,
        }))
    }

    /// Refuses a copy that could not keep the residency or the policies of its origin here, before anything is copied. Returns the
    /// place that it gets for its cold files.
    fn check_bequest(
        &self,
        parent: &GraphInfo,
        origin: Origin<'_>,
    ) -> Result<Option<ColdPlace>, DatabaseError> {
        let bequest = self
            .records()
            .and_then(|records| origin.bequest(&records, parent.group));
        let bequest = bequest.map_err(|error| RegistryError::Change(error.into()))?;
        let residency =
            Vec::from_value(&bequest.settings.property("residency")).unwrap_or_default();
        self.check_region_of_copy(&parent.name, &residency)?;
        if !(bequest.policies.is_empty() && residency.is_empty()) {
            self.require_system_format(POLICY_FORMAT)?;
        }
        let place =
            ColdPlace::of(ColdPlace::PROPERTIES.map(|name| bequest.settings.property(name)));
        // The stores of another database may be anywhere, and are not this one's to write. Before format 11 there is no other place.
        let is_foreign =
            matches!(origin, Origin::Foreign(_)) && self.system.graph().can_apply(COLD_KEY_FORMAT);
        Ok(place.or_else(|| (is_foreign || !residency.is_empty()).then(|| ColdPlace::at(MEMBERS))))
    }

    /// Whether a commit of a graph is one of a group here, too, and with it all before it.
    fn has_commit(
        &self,
        id: GroupId,
        other: &Graph,
        version: Version,
    ) -> Result<bool, DatabaseError> {
        if !self.open_listed(id)? {
            return Ok(false);
        }
        let group = self.groups.lock().get(&id).cloned();
        let Some(group) = group else {
            return Ok(false);
        };
        let graph = group.graph();
        let is_same = || -> Result<bool, GraphError> {
            let is_copy =
                graph.identity().map(|of| of.graph) == other.identity().map(|of| of.graph);
            Ok(is_copy
                && version <= graph.latest()
                && graph.commit_header(version)? == other.commit_header(version)?)
        };
        is_same().map_err(|source| DatabaseError::Graph {
            graph: group.name(),
            source,
        })
    }

    /// Waits until a majority of the members has a graph and votes on it, and for some time more until all do that are up: with
    /// two voters of three, it would have no leader once this member is gone.
    fn until_others_have(&self, id: GroupId) -> Result<(), DatabaseError> {
        let mut has_majority_since = None;
        loop {
            let group = self.groups.lock().get(&id).cloned();
            let shared = group.as_ref().map(|group| group.replication());
            // It may be dropped meanwhile.
            let Some(shared) = shared.and_then(Replication::among_members) else {
                return Ok(());
            };
            let holders = self.holders.get(self.system.graph())?.of(id);
            if let [voters] = &shared.group().committed_members().voters[..]
                && voters.len() > holders.len() / 2
            {
                let absent = self.absent_among(&holders);
                let is_done = |id| voters.contains(id) || absent.contains(id);
                let since = has_majority_since.get_or_insert_with(Instant::now);
                if holders.keys().all(is_done) || since.elapsed() > LAST_VOTERS_TIME {
                    return Ok(());
                }
            }
            if !self.leads() {
                return has_majority_since
                    .map(drop)
                    .ok_or(DatabaseError::ForkInCluster);
            }
            thread::sleep(PAUSE);
        }
    }

    /// Copies a graph as another one with an id of its own, and opens that. It keeps the salt keys of its past, which could
    /// not be verified without them.
    fn copy_graph(
        &self,
        source: &Self,
        parent: &GraphInfo,
        info: &GraphInfo,
    ) -> Result<Arc<Graph>, DatabaseError> {
        let (from, to) = (GroupId(parent.group), GroupId(info.group));
        let group = source.groups.lock().get(&from).cloned();
        let Some(group) = group else {
            return Err(DatabaseError::NoSuchGraph {
                name: parent.name.to_string(),
                known: Vec::new(),
            });
        };
        let identity = group.graph().identity().map(|identity| {
            let mut identity = (*identity).clone();
            identity.graph = Genesis::default().graph;
            identity.incarnation += 1;
            let mut row = Vec::new();
            identity.encode(&mut row);
            row
        });
        let groups = self.directory.groups();
        let is_own = std::ptr::eq(self, source);
        if is_own && self.member.is_some() {
            // So that less is left to be written while nobody else can write.
            group.flush().map_err(|source| DatabaseError::Flush {
                group: from.0,
                source,
            })?;
        }
        {
            let _pause = group
                .replication()
                .among_members()
                .and_then(|_| group.replication().pause());
            let (last, _) = source.copy_group(from, &group, &groups, self.log(), to)?;
            if let (true, Some(identity)) = (is_own, &identity) {
                self.others.tell(&CopyOrder::Make {
                    from: from.0,
                    to: to.0,
                    last: (last.index.0, last.term.0),
                    identity: identity.clone(),
                });
            }
        }
        if let Some(member) = &self.member {
            let address = registry::members(self.system.graph())?.remove(&member.id);
            let address = address.unwrap_or_default();
            let taken = take_over(self.log(), to, member.id, &address);
            taken.map_err(|source| DatabaseError::Log {
                directory: self.directory.path().display().to_string(),
                source,
            })?;
        }
        if let Some(identity) = &identity {
            self.name_copy(&group, to, identity)?;
        }
        let fork = self.open_graph(info)?;
        let begun = Instant::now();
        // In a cluster its only member is elected in a moment.
        while !fork.is_leading() {
            if begun.elapsed() > FIRST_ELECTION_TIME {
                return Err(DatabaseError::NoLeader);
            }
            thread::sleep(PAUSE);
        }
        Ok(fork)
    }

    /// Gives a graph that nobody else uses the state of a version, with the constraints and indexes of then.
    fn bring_back(
        &self,
        fork: &Arc<Graph>,
        version: Version,
        by: &CommitInfo,
    ) -> Result<(), ForkError> {
        let now = fork.read_latest().catalog().rules();
        let then = fork.read_at(version)?.catalog().rules();
        let missing = |rules: &[Arc<RuleDefinition>], others: &[Arc<RuleDefinition>]| {
            let mut missing = rules.to_vec();
            missing.retain(|rule| others.iter().all(|other| other.id != rule.id));
            missing
        };
        let (mut newer, mut older) = (missing(&now, &then), missing(&then, &now));
        // What is personal now stays so, or the values that are brought back would be written in plain.
        newer.retain(|rule| rule.kind != RuleKind::Personal);
        older.retain(|rule| {
            let mut personal = now.iter().filter(|it| it.kind == RuleKind::Personal);
            !personal
                .any(|it| rule.keys.contains(&it.keys[0]) && rule.targets.contains(&it.targets[0]))
        });
        if !newer.is_empty() {
            let transaction = fork.begin(Isolation::Serializable);
            for rule in newer {
                match rule.kind.is_constraint() {
                    true => transaction.drop_constraint(&rule.name)?,
                    false => transaction.drop_index(&rule.name)?,
                }
            }
            transaction.commit(by.clone())?;
        }
        let version = i64::try_from(version.0).unwrap_or(i64::MAX);
        let options = RunOptions {
            commit: by.clone(),
            ..RunOptions::default()
        };
        self.engine.run(
            fork,
            "CALL graph.restoreAll($version) YIELD id RETURN count(id)",
            &Parameters::from([("version".to_owned(), Value::Int(version))]),
            &options,
            &mut Collected::default(),
        )?;
        if !older.is_empty() {
            let transaction = fork.begin(Isolation::Serializable);
            transaction.spare_past();
            for rule in older {
                let (targets, keys) = (rule.targets.clone(), rule.keys.clone());
                transaction.create_rule(&rule.name, targets, keys, rule.kind)?;
            }
            transaction.commit(by.clone())?;
        }
        Ok(())
    }

    /// The last version that two graphs have in common, if one was forked from the other, or both from a third.
    ///
    /// # Errors
    /// If there is no such graph.
    pub fn common_version(
        &self,
        [one, other]: [&str; 2],
    ) -> Result<Option<Version>, DatabaseError> {
        let groups = [self.known(one)?, self.known(other)?].map(|info| GroupId(info.group));
        Ok(registry::common_version(self.system.graph(), groups)?)
    }

    /// The present of two graphs of which one was forked from the other, or both from a third, and the last version
    /// that they have in common.
    ///
    /// # Errors
    /// If they have none, or there is no such graph.
    pub(crate) fn related(
        &self,
        names: [&str; 2],
    ) -> Result<([GraphRead; 2], Version), DatabaseError> {
        let [one, other] = names;
        let common = self
            .common_version(names)?
            .ok_or_else(|| DatabaseError::NoCommonPast {
                one: one.to_owned(),
                other: other.to_owned(),
            })?;
        let graphs = [self.current_graph(one)?, self.current_graph(other)?];
        Ok((graphs.map(|graph| graph.read_latest()), common))
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]

    use retrograph_graph::Sequence;

    use super::*;
    use crate::OpenOptions;
    use crate::registry::own;

    #[test]
    fn what_a_killed_process_left_of_a_fork_is_removed() {
        let directory = tempfile::tempdir().unwrap();
        let open = || Database::open(directory.path(), OpenOptions::creating()).unwrap();
        let database = open();
        let graph = database.create_graph("a").unwrap();
        let transaction = graph.begin(Isolation::Serializable);
        let label = transaction.label_id("N").unwrap();
        let made = transaction.create_node(Sequence::default(), &[label], vec![]);
        made.unwrap();
        transaction.commit(CommitInfo::default()).unwrap();
        // As far as it gets before it is on the list.
        let system = database.system.graph();
        let info = registry::reserve(&database.engine, system, "b", own()).unwrap();
        let parent = database.known("a").unwrap();
        let copied = database.copy_graph(&database, &parent, &info).unwrap();
        assert_eq!(copied.latest(), graph.latest());
        let group = GroupId(info.group);
        assert!(database.directory.all_groups().unwrap().contains(&group));
        drop((copied, graph, database));

        let database = open();
        assert!(!database.directory.all_groups().unwrap().contains(&group));
        assert_eq!(database.graphs().unwrap().len(), 1);
        let fork = database.fork_graph_by("a", "b", None, own()).unwrap();
        assert_eq!(fork.latest(), Version(1));
        assert_ne!(database.known("b").unwrap().group, info.group);
    }
}
