//! Temporary copies of a database, for trying something out.

use std::path::Path;
use std::sync::Arc;

use retrograph_server::{Database, OpenOptions};
use tempfile::TempDir;

use crate::failure::{Failure, Kind};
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

/// Opens a copy as a restored database that is not confirmed, and so leaves the object stores of the original alone.
pub fn detach(copy: &Path) -> Result<Arc<Database>, Failure> {
    let database = Database::open(copy, OpenOptions::default())?;
    database.use_as_scratch()?;
    Ok(database)
}
