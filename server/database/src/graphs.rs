//! The life of graphs: made, renamed, dropped.
//!
//! What there is says the graph `system`, in one commit each: a process that is killed leaves a graph whole or gone.
//! Files and log of a dropped graph are removed after that commit, or else when the directory is opened next.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use retrograph_errors::chain;
use retrograph_graph::replicate::Room;
use retrograph_graph::{CommitInfo, Graph};
use retrograph_raft::{GroupId, LogError};

use crate::data_dir::DataDirError;
use crate::database::{Database, DatabaseError, NAME_BYTES_MAX, SYSTEM};
use crate::health::report;
use crate::objections::GraphChange;
use crate::registry::RegistryError;
use crate::registry::{self, GraphInfo, doing};

/// How often a drop waits for the archive again because another commit has come.
const ARCHIVE_ROUNDS_MAX: usize = 20;

/// How a drop treats the aliases and the holds of a graph.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Removal {
    /// An alias, a hold or a feature's objection refuses the drop.
    Plain,
    /// The aliases go with the graph.
    WithAliases,
    /// The database has no copy of the graph, so a refusal would protect nothing. Its holds stay in force, and keep its backups.
    Lost,
}

impl Database {
    /// Makes an empty graph.
    ///
    /// # Errors
    /// If there is one of that name, or the name cannot be one.
    pub fn create_graph(&self, name: &str) -> Result<Arc<Graph>, DatabaseError> {
        self.create_graph_by(name, registry::own())
    }

    /// The same for somebody, who is recorded.
    ///
    /// # Errors
    /// If there is one of that name, or the name cannot be one.
    pub fn create_graph_by(&self, name: &str, by: CommitInfo) -> Result<Arc<Graph>, DatabaseError> {
        check_name(name)?;
        let _opening = self.opening.lock();
        self.check_free(name)?;
        self.add_graph(name, doing(by, format!("create graph `{name}`")))
    }

    /// Lists and opens a new graph. The caller holds the lock `opening`.
    pub(crate) fn add_graph(
        &self,
        name: &str,
        by: CommitInfo,
    ) -> Result<Arc<Graph>, DatabaseError> {
        let founders = self.voters();
        let info = registry::add(
            &self.engine,
            self.system.graph(),
            name,
            &founders,
            by.clone(),
        )?;
        let graph = self.open_graph(&info).map_err(|error| {
            // A graph that stayed on the list would make the next attempt fail with "exists already".
            let by = doing(
                by,
                format!("withdraw graph `{name}`, which could not be made"),
            );
            let withdrawn = match info.is_internal() {
                true => registry::remove_internal(&self.engine, self.system.graph(), &info),
                false => self.unlist(&info, Removal::WithAliases, &by).map(drop),
            };
            if withdrawn.is_err() {
                return DatabaseError::Unopened {
                    graph: Arc::clone(&info.name),
                    source: Box::new(error),
                };
            }
            self.discard(GroupId(info.group), name);
            error
        })?;
        if self.member.is_some() {
            self.found(GroupId(info.group), founders);
        }
        Ok(graph)
    }

    /// Removes a graph with its past and with everything that was granted on it. Whoever reads it is told so.
    /// The name is free at once. That the graph was there, and who dropped it, stays in the past of `system`.
    ///
    /// # Errors
    /// If there is none of that name, it is `system`, or it is under a legal hold.
    pub fn drop_graph(&self, name: &str) -> Result<(), DatabaseError> {
        self.drop_graph_by(name, registry::own())
    }

    /// The same for somebody, who is recorded.
    ///
    /// # Errors
    /// If there is none of that name, it is `system`, it has aliases, or it is under a legal hold.
    pub fn drop_graph_by(&self, name: &str, by: CommitInfo) -> Result<(), DatabaseError> {
        self.remove_graph(&self.graph_name(name), Removal::Plain, by)
    }

    /// Drops a graph. `removal` says whether its aliases and holds refuse that.
    pub(crate) fn remove_graph(
        &self,
        name: &str,
        removal: Removal,
        by: CommitInfo,
    ) -> Result<(), DatabaseError> {
        let listed = self.known(name)?;
        self.check_droppable_after_restore(&listed)?;
        // A restored graph has its holds in its own log. This also waits for an election.
        let graph = self.current_graph(name).ok();
        if removal != Removal::Lost {
            self.check_not_held(&listed)?;
            let objection = self
                .records()
                .and_then(|records| self.objection(&records, listed.group, GraphChange::Drop));
            if let Some(reason) = objection.map_err(|error| RegistryError::Change(error.into()))? {
                return Err(DatabaseError::Objected {
                    graph: listed.name,
                    reason,
                });
            }
        }
        let drops_aliases = removal != Removal::Plain;
        let pause = self.archive_to_end(&listed, graph.as_ref())?;
        if drops_aliases || self.list()?.aliases_of(&listed).is_empty() {
            self.have_audit_trail_saved(&listed.name)?;
            let by = doing(
                by.clone(),
                format!("note the cold stores of graph `{name}`"),
            );
            self.note_cold_stores(self.cold_stores_of(&listed)?, &by)?;
        }
        let opening = self.opening.lock();
        let info = self.known(name)?;
        let aliases = self.list()?.aliases_of(&info);
        if !(aliases.is_empty() || drops_aliases) {
            return Err(DatabaseError::HasAliases {
                graph: info.name,
                aliases,
            });
        }
        let by = doing(by, format!("drop graph `{name}`"));
        if !self.unlist(&info, removal, &by)? {
            // A hold has come in between.
            drop((opening, pause));
            return self.remove_graph(name, removal, by);
        }
        self.discard(GroupId(info.group), name);
        drop((opening, pause));
        self.spread_rules();
        Ok(())
    }

    /// Waits until the archive has the last commit of a graph that is to be dropped. The log goes with the graph, and whoever
    /// drops one by mistake wants the last commits back, too. Writers wait for as long as the answer is held.
    ///
    /// `current` is this member's copy if that is usable and has a majority. A broken graph is dropped without waiting, because
    /// dropping and restoring it is its repair.
    fn archive_to_end(
        &self,
        info: &GraphInfo,
        current: Option<&Arc<Graph>>,
    ) -> Result<Option<Room>, DatabaseError> {
        let Some(repositories) = self.repositories().filter(|it| it.has_archive()) else {
            return Ok(None);
        };
        let wait = || {
            repositories
                .await_archive(info, true)
                .map_err(|cause| DatabaseError::NotArchived {
                    graph: Arc::clone(&info.name),
                    cause: chain(&*cause),
                })
        };
        let Some(graph) = current else {
            let is_led_elsewhere = self.is_elsewhere_with_majority(&info.name);
            return is_led_elsewhere.then(wait).transpose().map(|_| None);
        };
        let Some(group) = self
            .group_of(graph)
            .filter(|group| group.write_failure().is_none())
        else {
            return Ok(None);
        };
        self.recall(graph)?;
        // Most of the log is uploaded while writers go on.
        wait()?;
        let pause = group.replication().pause();
        for _ in 0..ARCHIVE_ROUNDS_MAX {
            let latest = graph.latest();
            wait()?;
            if graph.latest() == latest {
                return Ok(pause);
            }
        }
        let cause = "commits keep arriving; stop its writers first".to_owned();
        Err(DatabaseError::NotArchived {
            graph: Arc::clone(&info.name),
            cause,
        })
    }

    /// Ends a group whose graph was dropped, and removes what is left of it.
    pub(crate) fn discard(&self, id: GroupId, name: &str) {
        let group = self.groups.lock().remove(&id);
        if let Some(group) = group {
            group.graph().retire(format!("graph `{name}` was dropped"));
            self.engine.end_transactions_on(group.graph());
            group.close();
        }
        if let Err(error) = self.clean(id) {
            let cause = format!("{}; the next start tries again", chain(&error));
            report(name, "was dropped, but its files are still there", &cause);
        }
    }

    /// Gives a graph another name. What was granted on it stays so.
    ///
    /// # Errors
    /// If there is none of the old name or one of the new name, the new name cannot be one, or it is `system`.
    pub fn rename_graph(&self, name: &str, to: &str) -> Result<(), DatabaseError> {
        self.rename_graph_by(name, to, registry::own())
    }

    /// The same for somebody, who is recorded.
    ///
    /// # Errors
    /// If there is none of the old name or one of the new name, the new name cannot be one, or it is `system`.
    pub fn rename_graph_by(
        &self,
        name: &str,
        to: &str,
        by: CommitInfo,
    ) -> Result<(), DatabaseError> {
        let opening = self.opening.lock();
        let info = self.known_by_own_name(name)?;
        check_name(to)?;
        self.check_free(to)?;
        let by = doing(by, format!("rename graph `{name}` to `{to}`"));
        self.list_as(&info, to, by)?;
        if let Some(group) = self.groups.lock().get(&GroupId(info.group)) {
            group.rename(to);
        }
        let mut default = self.default_graph.lock();
        if default.as_deref() == Some(name) {
            *default = Some(to.into());
        }
        drop((default, opening));
        self.spread_rules();
        Ok(())
    }

    /// Changes whenever a name may stand for another graph than before, or for none.
    #[must_use]
    pub fn names_version(&self) -> u64 {
        self.system.graph().latest().0 + self.names.load(Ordering::Acquire)
    }

    /// A graph that can be dropped and renamed.
    pub(crate) fn known(&self, name: &str) -> Result<GraphInfo, DatabaseError> {
        if name == SYSTEM {
            return Err(DatabaseError::SystemGraph);
        }
        self.list()?.named(name).cloned()
    }

    /// The same, but an alias is refused.
    pub(crate) fn known_by_own_name(&self, name: &str) -> Result<GraphInfo, DatabaseError> {
        match self.known(name)? {
            info if *info.name == *name => Ok(info),
            info => Err(DatabaseError::IsAlias {
                alias: name.into(),
                graph: info.name,
            }),
        }
    }

    /// Checks that a new graph could have a name.
    ///
    /// # Errors
    /// If there is a graph of that name, or the name cannot be one.
    pub fn check_new_name(&self, name: &str) -> Result<(), DatabaseError> {
        check_name(name)?;
        self.check_free(name)
    }

    pub(crate) fn check_free(&self, name: &str) -> Result<(), DatabaseError> {
        match self.list()?.find(name).is_some() {
            false => Ok(()),
            true => Err(DatabaseError::GraphExists {
                name: name.to_owned(),
            }),
        }
    }

    /// Removes what is left of dropped graphs, as far as a process did not get to it.
    pub(crate) fn clean_all(&self) -> Result<(), DatabaseError> {
        for (id, name) in registry::dropped(self.system.graph())? {
            if let Err(error) = self.clean(id) {
                let cause = chain(&error);
                report(&name, "was dropped, but its files are still there", &cause);
            }
        }
        Ok(())
    }

    /// Removes the log and the files of a dropped graph.
    fn clean(&self, id: GroupId) -> Result<(), CleanError> {
        if let Some(last) = self.log().last(id)? {
            self.log().purge(id, last)?;
        }
        Ok(self.directory.remove_group(id)?)
    }
}

/// What is left of a dropped graph cannot be removed.
#[derive(Debug, thiserror::Error)]
enum CleanError {
    #[error("its log cannot be removed")]
    Log(#[from] LogError),
    #[error(transparent)]
    Files(#[from] DataDirError),
}

pub(crate) fn check_name(name: &str) -> Result<(), DatabaseError> {
    let is_allowed =
        |b: u8| b.is_ascii_lowercase() || b.is_ascii_digit() || matches!(b, b'-' | b'_' | b'.');
    let is_name = name.len() <= NAME_BYTES_MAX
        && name.starts_with(|c: char| c.is_ascii_lowercase())
        && name.bytes().all(is_allowed);
    match is_name && name != SYSTEM {
        true => Ok(()),
        false => Err(DatabaseError::BadName {
            name: name.to_owned(),
        }),
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;
    use std::thread;
    use std::time::Duration;

    use super::*;
    use crate::OpenOptions;

    #[test]
    fn an_open_graph_is_found_while_another_is_being_opened() {
        let directory = tempfile::tempdir().unwrap();
        let database = Database::open(directory.path(), OpenOptions::creating()).unwrap();
        let made = database.create_graph("a").unwrap();
        let (sender, found) = mpsc::channel();
        thread::scope(|scope| {
            let _opening = database.opening.lock();
            scope.spawn(|| {
                sender
                    .send(["a", "b"].map(|name| database.graph(name)))
                    .unwrap()
            });
            let [open, absent] = found.recv_timeout(Duration::from_secs(120)).unwrap();
            assert!(Arc::ptr_eq(&open.unwrap(), &made));
            assert!(matches!(absent, Err(DatabaseError::NoSuchGraph { .. })));
        });
    }
}
