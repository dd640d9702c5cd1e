//! Temporary copies of a database, for trying something out.

use std::path::Path;
use std::sync::Arc;

use retrograph_graph::CommitInfo;
use retrograph_server::{Database, OpenOptions};
use tempfile::TempDir;

use crate::failure::{Failure, Kind, chain};
use crate::session::open_to_read;

/// A temporary folder that only this user can read.
pub fn folder(prefix: &str) -> Result<TempDir, Failure> {
    let mut builder = tempfile::Builder::new();
    #[cfg(unix)]
    builder.permissions(std::os::unix::fs::PermissionsExt::from_mode(0o700));
    builder.prefix(prefix).tempdir().map_err(|error| {
        Failure::of(
            Kind::Data,
            format!("cannot make a temporary folder: {error}"),
        )
    })
}

/// Copies a backup, or a data directory that is not in use, without changing it.
pub fn copy(from: &Path, to: &Path) -> Result<(), Failure> {
    Ok(open_to_read(from)?.back_up(to).map(drop)?)
}

/// Opens a copy, and cuts it off from the object stores of the original, to which it would otherwise move history.
pub fn detach(copy: &Path) -> Result<Arc<Database>, Failure> {
    let database = Database::open(copy, OpenOptions::default())?;
    let author = CommitInfo {
        activity: Some("keep all history in this copy".into()),
        ..CommitInfo::default()
    };
    let text = "MATCH (g:Graph) REMOVE g.coldStore, g.hotRetention, g.retention, g.members";
    database
        .change_records(&author, |records| records.run(text, []))
        .map_err(|error| Failure::new(chain(&error)))?;
    Ok(database)
}
