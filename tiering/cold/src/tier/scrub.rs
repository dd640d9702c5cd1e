//! Replaces the cold files that have something which a redaction has removed, and finds out when the old ones are gone.
//!
//! ```text
//! erased/<random>    the name of a file that was replaced for that reason, as a JSON list, until the file is deleted
//! ```

use std::sync::Arc;

use retrograph_graph::Graph;
use retrograph_graph::ids::SystemTime;
use retrograph_server::Remainder;

use super::holders::{TRASH, by_store, empty_trash, read_list, unique, write_list};
use super::mover::{Mover, TierError};
use super::store::ColdStore;

const ERASED: &str = "erased";

impl ColdStore {
    /// See [`ColdTier::scrub`](retrograph_server::ColdTier::scrub).
    pub(super) fn replace_outdated(
        &self,
        graph: &Arc<Graph>,
        go_on: &dyn Fn() -> bool,
    ) -> Result<(), TierError> {
        let (_working, go_on) = (self.working.lock(), |_| go_on());
        for file in graph.outdated_files() {
            let mut mover = Mover::new(graph, self, &file.store, &go_on)?;
            let has_removed_rows = graph.has_removed_rows(&file)?;
            if has_removed_rows {
                let (objects, list) = (
                    self.objects(&file.store, true)?,
                    format!("{ERASED}/{}", unique()),
                );
                write_list(&objects, &list, &[file.name.to_string()].into())?;
            }
            mover.renew(&file, has_removed_rows)?;
        }
        self.tidy(graph, self.delete_after)
    }

    /// See [`ColdTier::remainders`](retrograph_server::ColdTier::remainders).
    pub(super) fn undeleted(
        &self,
        graph: &Graph,
        before: SystemTime,
    ) -> Result<Vec<Remainder>, TierError> {
        let delay = self.delete_after.as_micros().try_into().unwrap_or(i64::MAX);
        let (last_due, mut left) = (before.0.saturating_add(delay), Vec::new());
        for url in by_store(graph.tiers().files.iter().map(Arc::as_ref)).into_keys() {
            let objects = self.objects(&url, true)?;
            empty_trash(&objects)?;
            // A file that was merged or pruned before the erasure is in no list of erased files.
            let due_of = |name: &str| name.split(['/', '-']).nth(1)?.parse::<i64>().ok();
            let trash = objects.list(TRASH)?;
            let dues = trash.iter().filter_map(|list| due_of(&list.name));
            if let Some(due) = dues.filter(|due| *due <= last_due).max() {
                let what = format!("the replaced cold files in {url}");
                left.push(Remainder::new(what).until(Some(SystemTime(due))));
                continue;
            }
            for list in objects.list(ERASED)? {
                let mut is_gone = true;
                for name in read_list(&objects, &list.name)?.unwrap_or_default() {
                    if objects.size(&name)?.is_some() {
                        is_gone = false;
                        left.push(Remainder::new(format!(
                            "the cold file {}, which a dropped graph or another database holds; delete that graph's list in `holders/`, and the file",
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
