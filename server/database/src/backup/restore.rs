//! Restoring one graph of a backup. The backup is only read, and the graph gets files of its own.

use std::path::Path;
use std::sync::Arc;

use retrograph_engine::functions::instant_named;
use retrograph_graph::ids::SystemTime;
use retrograph_graph::value::Value;
use retrograph_graph::{CommitInfo, Graph};

use super::marker::BackupNote;
use crate::database::{Database, DatabaseError, SYSTEM};
use crate::registry::doing;

impl Database {
    /// Makes a graph that begins as one of a backup is, or was at a moment. Nobody may have the backup open for writing.
    ///
    /// # Errors
    /// As [`Self::fork_graph_by`], and if the backup cannot be opened, is damaged, or ends before the moment.
    pub fn restore_graph_by(
        &self,
        path: &Path,
        name: &str,
        to: &str,
        moment: Option<&Value>,
        by: CommitInfo,
    ) -> Result<Arc<Graph>, DatabaseError> {
        let by = doing(by, format!("restore graph `{name}` as `{to}`"));
        let note = BackupNote::read(path)?.unwrap_or_default();
        if note.missing.iter().any(|missing| missing == name) {
            return Err(DatabaseError::NotInBackup {
                name: name.to_owned(),
            });
        }
        let backup = Self::open_to_read(path)?;
        let copied = note.groups.get(&backup.known(name)?.group);
        self.check_free(to)?;
        backup.check_checksums(SYSTEM)?;
        backup.check_checksums(name)?;
        let original = backup.graph(name)?;
        if let Some(copied) = copied.filter(|copied| original.latest().0 < copied.version) {
            return Err(DatabaseError::DamagedBackup {
                path: path.to_owned(),
                graph: name.to_owned(),
                detail: format!(
                    "it ends at version {}, not {}",
                    original.latest(),
                    copied.version
                ),
            });
        }
        if let Some(time) = moment.and_then(|moment| instant_named(moment).ok()) {
            let created = original.identity().map(|of| of.created);
            let noted = copied.map(|copied| SystemTime(copied.through));
            let through = created
                .into_iter()
                .chain(noted)
                .fold(original.applied().time, Ord::max);
            // A moment in the future is refused as such.
            if through < time && time <= original.now() {
                return Err(DatabaseError::AfterBackup {
                    name: name.to_owned(),
                    through,
                });
            }
        }
        self.make_from(&backup, [name, to], moment, false, by)
    }
}
