//! The files in which a member may still have what a redaction has removed from its rows.

use std::fs::{self, OpenOptions};
use std::io::{ErrorKind, Write as _};
use std::path::{Path, PathBuf};

use retrograph_engine::QueryError;
use retrograph_graph::ids::SystemTime;

use super::{Remainder, failed};
use crate::data_dir::{CHECKPOINTS_FOLDER, DataDirError, RESTORING_FOLDER};
use crate::database::Database;
use crate::group_location::has_files;

/// The file that lists the backup directories of this member. Each line is JSON: when the backup began, and its path.
const DIRECTORIES_FILE: &str = "backup.directories";

impl Database {
    /// Removes from the stores and the log of this member what the redactions so far have removed from its rows. Returns what still
    /// has some of it. The caller tries again until nothing does.
    ///
    /// # Errors
    /// A store or the log cannot be rewritten.
    pub fn scrub_files(&self, go_on: &dyn Fn() -> bool) -> Result<Vec<Remainder>, QueryError> {
        let (mut left, groups) = (Vec::new(), self.groups.lock().clone());
        for (id, group) in groups {
            let (graph, removals) = (group.graph(), group.graph().removals());
            if removals.count == 0 {
                continue;
            }
            // The last removal has nothing that it removes.
            let is_purged = || {
                let purged = self.log().purged(id).map_err(failed)?.unwrap_or_default();
                Ok::<_, QueryError>(purged.index.0 + 1 >= removals.index)
            };
            if !is_purged()? {
                group.flush().map_err(failed)?;
            }
            if !graph.scrub(go_on)? {
                left.push("a file of a store, which a query or an export still reads");
            }
            if !is_purged()? {
                left.push("the log, which the archive or another member still needs");
            }
            if group.has_other_files() {
                left.push("a copy of a store that is on its way between members");
            }
        }
        let folders = [
            (CHECKPOINTS_FOLDER, "a backup that is being made"),
            (
                RESTORING_FOLDER,
                "the folder `restoring` of a restore that runs or was interrupted",
            ),
        ];
        for (folder, what) in folders {
            left.extend(has_files(&self.path().join(folder)).then_some(what));
        }
        if !self.cold_copies().map_err(failed)?.is_empty() {
            left.push("the folder `cold` of a restore that is not confirmed");
        }
        left.extend((!self.unfinished.lock().is_empty()).then_some("a fork that is being made"));
        if left.is_empty() && !self.log().scrub().map_err(failed)? {
            left.push("a file of the log that is still read");
        }
        Ok(left.into_iter().map(Remainder::new).collect())
    }

    /// Remembers a backup directory, which a later erasure has to wait for.
    pub(crate) fn note_backup_directory(
        &self,
        target: &Path,
        begun: SystemTime,
    ) -> Result<(), DataDirError> {
        let path = self.path().join(DIRECTORIES_FILE);
        let append = || {
            let line = serde_json::json!([begun.0, std::path::absolute(target)?.to_string_lossy()]);
            let mut file = OpenOptions::new().create(true).append(true).open(&path)?;
            file.write_all(format!("\n{line}").as_bytes())?;
            file.sync_all()
        };
        match self.is_read_only() {
            true => Ok(()),
            false => append().map_err(|error| DataDirError::io("write", &path, error)),
        }
    }

    /// The backup directories that this member has made before an instant, and that are still where they were made.
    ///
    /// # Errors
    /// The list cannot be read.
    pub fn backup_directories(&self, before: SystemTime) -> Result<Vec<Remainder>, QueryError> {
        let path = self.path().join(DIRECTORIES_FILE);
        let text = match fs::read_to_string(&path) {
            Err(error) if error.kind() == ErrorKind::NotFound => String::new(),
            text => text.map_err(|error| failed(DataDirError::io("read", &path, error)))?,
        };
        // A later backup may have taken the place of an earlier one, and a crash may have torn a line.
        let lines = text
            .lines()
            .filter_map(|it| serde_json::from_str::<(i64, PathBuf)>(it).ok());
        let made = std::collections::BTreeMap::from_iter(lines.map(|(begun, path)| (path, begun)));
        let older = made
            .iter()
            .filter(|(path, begun)| **begun < before.0 && Self::exists(path));
        let what = |path: &Path| format!("the backup directory {}; delete it", path.display());
        Ok(older.map(|(path, _)| Remainder::new(what(path))).collect())
    }
}
