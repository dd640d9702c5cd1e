//! Removes from a store what graphs have left behind: when they were dropped, when they moved to another store, or when a recovery
//! gave them a new incarnation.

use retrograph_graph::clock::{Clock as _, MachineClock};
use retrograph_objects::Objects;
use retrograph_server::Database;

use super::holders::{HOLDERS, empty_trash, folder_of, names_in, read_lists, release, writer_of};
use super::mover::TierError;
use super::store::ColdStore;

pub(super) fn folder_in(list: &str) -> &str {
    list.split('/').nth(1).unwrap_or_default()
}

impl ColdStore {
    /// Removes the lists that no graph of a database will renew, and puts their files into the trash. Only the leader of the cluster
    /// does so. Returns the lists that stay, of the database and of those that it was restored from.
    fn release_abandoned(
        &self,
        database: &Database,
        objects: &Objects,
    ) -> Result<Vec<String>, TierError> {
        // A graph is on the list of `system`, or counts as dropped, before it writes a list here.
        let lists = names_in(objects, HOLDERS)?;
        let (own, former) = (database.timeline(), database.former_timelines());
        let (dropped, now) = (database.drop_times()?, MachineClock.now());
        let is_ours = |list: &&String| {
            writer_of(list)
                .is_some_and(|(it, ..)| it == own || former.iter().any(|former| former == it))
        };
        let ended = |list: &str| {
            let ((timeline, group, _), dropped) = writer_of(list).zip(dropped.as_ref())?;
            // The database that this one was restored from may be started again, however long it has been stopped.
            if timeline != own {
                return None;
            }
            // A graph that was recovered from its last copy has another folder.
            let is_replaced = || {
                let graph = database.local_graph(group).ok().flatten()?;
                let has_successor = lists
                    .iter()
                    .any(|other| folder_in(other) == folder_of(&graph));
                (folder_in(list) != folder_of(&graph) && has_successor).then_some(now)
            };
            dropped.get(&group).copied().or_else(is_replaced)
        };
        let (mut staying, mut abandoned) = (Vec::new(), Vec::new());
        for list in lists.iter().filter(is_ours) {
            match ended(list) {
                Some(time) => abandoned.push((list.clone(), time)),
                None => staying.push(list.clone()),
            }
        }
        if !abandoned.is_empty() {
            // What a fork shares with its parent goes when the parent lets go of it.
            let needed = read_lists(objects, &staying)?;
            for (list, time) in &abandoned {
                release(
                    objects,
                    std::slice::from_ref(list),
                    &[folder_in(list)],
                    &needed,
                    self.due_after(*time),
                )?;
            }
        }
        Ok(staying)
    }

    /// Looks after a store that a graph has left. Returns the lists of the database that stay.
    pub(super) fn clear(&self, database: &Database, url: &str) -> Result<Vec<String>, TierError> {
        let objects = self.used(url, &[])?;
        let folders = objects.folders(HOLDERS)?;
        for info in database.held_graphs()? {
            if let Some(graph) = database.local_graph(info.group)?
                && graph.is_leading()
                && folders.contains(&format!("{HOLDERS}/{}", folder_of(&graph)))
            {
                let _working = self.working.lock();
                self.leave(&graph, &objects)?;
            }
        }
        let staying = self.release_abandoned(database, &objects)?;
        empty_trash(&objects)?;
        Ok(staying)
    }
}
