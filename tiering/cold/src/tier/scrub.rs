//! Replaces the cold files that have something which a redaction has removed, and finds out when the old ones are gone.
//!
//! ```text
//! erased/<random>    the name of a file that was replaced for that reason, as a JSON list, until the file is deleted
//! ```

use std::collections::BTreeSet;
use std::sync::Arc;

use retrograph_graph::Graph;
use retrograph_graph::cold::MEMBERS;
use retrograph_graph::ids::SystemTime;
use retrograph_server::{ColdPlace, Database, Holder, Remainder};

use super::former::folder_in;
use super::holders::{
    TRASH, due_of, folder_of, names_in, read_list, stores_of, unique, write_list, writer_of,
};
use super::mover::{Mover, TierError};
use super::store::ColdStore;

const ERASED: &str = "erased";

impl ColdStore {
    /// See [`ColdTier::scrub`](retrograph_server::ColdTier::scrub).
    pub(super) fn replace_outdated(
        &self,
        database: &Database,
        group: u64,
        go_on: &dyn Fn() -> bool,
    ) -> Result<(), TierError> {
        let Some(graph) = database.local_graph(group)? else {
            return Ok(());
        };
        let (holder, mut policies) = (
            database.cold_holder(group, &graph),
            database.tier_policies()?.into_iter(),
        );
        let place = policies
            .find(|policy| policy.group == group)
            .and_then(|policy| policy.store);
        let (_working, go_on) = (self.working.lock(), |_| go_on());
        // The erasure takes the replacement of the last file for the end of this work.
        for store in database.former_cold_stores()? {
            self.leave(&graph, &self.used(&store.url, &[])?)?;
        }
        for file in graph.outdated_files() {
            // A file is replaced where it lies, so that its store stays among those that the erasure watches.
            let is_encrypted = place.as_ref().is_none_or(|place| place.is_encrypted);
            let place = ColdPlace {
                is_encrypted,
                ..ColdPlace::at(&file.store)
            };
            if !file.is_kept() {
                self.used(&file.store, &graph.tiers().files)?;
            }
            let mut mover = Mover::new(&holder, self, &place, &go_on)?;
            let has_removed_rows = graph.has_removed_rows(&file)?;
            if has_removed_rows && !file.is_kept() {
                let (objects, list) = (
                    self.objects(&file.store, true)?,
                    format!("{ERASED}/{}", unique()),
                );
                write_list(&objects, &list, &[file.name.to_string()].into())?;
            }
            mover.renew(&file, has_removed_rows)?;
        }
        self.tidy(&holder)
    }

    /// See [`ColdTier::keep_redacted`](retrograph_server::ColdTier::keep_redacted).
    pub(super) fn rewrite_on_members(&self, holder: &Holder) -> Result<(), TierError> {
        let mut mover = Mover::new(holder, self, &ColdPlace::at(MEMBERS), &|_| true)?;
        for file in holder.graph.outdated_files() {
            if holder.graph.has_removed_rows(&file)? {
                mover.renew(&file, true)?;
            }
        }
        holder.graph.sweep(&|| true)?;
        Ok(())
    }

    /// See [`ColdTier::remainders`](retrograph_server::ColdTier::remainders).
    pub(super) fn undeleted(
        &self,
        database: &Database,
        graphs: &[&Arc<Graph>],
        before: SystemTime,
    ) -> Result<Vec<Remainder>, TierError> {
        let mut urls = BTreeSet::from_iter(graphs.iter().flat_map(|graph| stores_of(graph)));
        urls.extend(
            database
                .former_cold_stores()?
                .into_iter()
                .map(|store| store.url),
        );
        let mut left = Vec::new();
        for url in urls {
            let (staying, objects) = (self.clear(database, &url)?, self.objects(&url, false)?);
            let id_in = |folder: &str| folder.split('-').next().map(str::to_owned);
            let is_of_graphs = |list: &&String| {
                graphs
                    .iter()
                    .any(|graph| id_in(&folder_of(graph)) == id_in(folder_in(list)))
            };
            let is_of_original = |list: &&String| {
                writer_of(list).is_some_and(|(timeline, ..)| timeline != database.timeline())
            };
            if let Some(list) = staying.iter().filter(is_of_graphs).find(is_of_original) {
                left.push(Remainder::new(format!(
                    "the cold files of the database from which this one was restored or recovered; if that one is gone, release the files of {}",
                    objects.url_of(list)
                )));
                continue;
            }
            // A file that was merged, pruned or dropped before the erasure is in no list of erased files.
            let trash = names_in(&objects, TRASH)?;
            let dues = trash.iter().filter_map(|list| due_of(list));
            if let Some(due) = dues.filter(|due| *due <= self.due_after(before)).max() {
                let what = format!("the replaced cold files in {url}");
                left.push(Remainder::new(what).until(Some(due)));
                continue;
            }
            for list in objects.list(ERASED)? {
                let mut is_gone = true;
                for name in read_list(&objects, &list.name)?.unwrap_or_default() {
                    if objects.size(&name)?.is_some() {
                        is_gone = false;
                        left.push(Remainder::new(format!(
                            "the cold file {}, which another graph or database holds; if that one is gone, delete its list in `holders/`, and the file",
                            objects.url_of(&name)
                        )));
                    }
                }
                if is_gone {
                    objects.delete(&[list.name])?;
                }
            }
        }
        Ok(left)
    }
}
