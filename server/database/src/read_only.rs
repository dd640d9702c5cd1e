//! Reading a data directory that cannot be written: on a read-only volume, or of another user.
//!
//! A store and a log have to write when they are opened. So a directory of its own is made for them among the
//! temporary files: the sorted files, which hold nearly all and never change, are links in it, the few others
//! copies. It is removed when the database is closed.

use retrograph_lock::FileLock;
use std::fs::{self, DirBuilder, File, OpenOptions, TryLockError};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};

/// The end of the names of files that never change.
const SORTED: &str = "sst";

/// What those of another process are locked by.
const LOCK: &str = "LOCK";

/// Whether an error says that something cannot be written, though it may be read.
pub(crate) fn is_read_only(error: &io::Error) -> bool {
    matches!(
        error.kind(),
        io::ErrorKind::PermissionDenied | io::ErrorKind::ReadOnlyFilesystem
    )
}

/// Whoever holds the lock of a data directory.
pub(crate) struct Owner(pub(crate) String);

/// Keeps those out who would write a data directory while it is read. `None` if it has no lock file, or one that
/// cannot be read: then nobody else can be kept out.
pub(crate) fn lock_to_read(path: &Path) -> io::Result<Result<Option<FileLock>, Owner>> {
    let Ok(file) = File::open(path) else {
        return Ok(Ok(None));
    };
    match FileLock::shared(file) {
        Ok(lock) => Ok(Ok(Some(lock))),
        Err(TryLockError::WouldBlock) => {
            // Only for the message.
            let owner = fs::read_to_string(path).unwrap_or_default();
            Ok(Err(Owner(owner.trim().to_owned())))
        }
        // Not every read-only volume knows locks.
        Err(TryLockError::Error(error)) if error.kind() == io::ErrorKind::Unsupported => {
            Ok(Ok(None))
        }
        Err(TryLockError::Error(error)) => Err(error),
    }
}

/// A directory that looks like another one and can be written.
#[derive(Debug)]
pub(crate) struct Shadow(PathBuf);

impl Shadow {
    /// Makes one with these folders of a directory.
    pub(crate) fn of(original: &Path, folders: &[&str]) -> io::Result<Self> {
        static NUMBER: AtomicU64 = AtomicU64::new(0);
        let original = fs::canonicalize(original)?;
        let number = NUMBER.fetch_add(1, Ordering::Relaxed);
        let name = format!("retrograph-read-{}-{number}", std::process::id());
        let path = std::env::temp_dir().join(name);
        let mut builder = DirBuilder::new();
        #[cfg(unix)]
        std::os::unix::fs::DirBuilderExt::mode(&mut builder, 0o700);
        builder.create(&path)?;
        let shadow = Self(path);
        for folder in folders {
            let from = original.join(folder);
            if from.is_dir() {
                mirror(&from, &shadow.0.join(folder))?;
            }
        }
        Ok(shadow)
    }

    pub(crate) fn path(&self) -> &Path {
        &self.0
    }
}

impl Drop for Shadow {
    fn drop(&mut self) {
        // What is left is for whoever cleans up temporary files.
        let _ = fs::remove_dir_all(&self.0);
    }
}

fn mirror(from: &Path, to: &Path) -> io::Result<()> {
    fs::create_dir(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let (name, kind) = (entry.file_name(), entry.file_type()?);
        let (from, to) = (entry.path(), to.join(&name));
        if kind.is_dir() {
            if name != "lost+found" {
                mirror(&from, &to)?;
            }
        } else if from.extension().is_some_and(|end| end == SORTED) {
            link(&from, &to)?;
        } else if name != LOCK {
            // Not as a copy of the file with its rights: it has to be written.
            let mut copy = OpenOptions::new().write(true).create_new(true).open(&to)?;
            io::copy(&mut File::open(&from)?, &mut copy)?;
        }
    }
    Ok(())
}

#[cfg(unix)]
fn link(from: &Path, to: &Path) -> io::Result<()> {
    std::os::unix::fs::symlink(from, to)
}

#[cfg(not(unix))]
fn link(from: &Path, to: &Path) -> io::Result<()> {
    fs::copy(from, to).map(|_| ())
}

#[cfg(test)]
mod tests {
    use std::path::Path;
    use std::sync::Arc;

    use retrograph_engine::{Collected, Parameters, QueryError, RunOptions};
    use retrograph_graph::CommitError;

    use crate::data_dir::{DataDir, DataDirError};
    use crate::{Database, OpenOptions};

    fn rows(database: &Arc<Database>, text: &str) -> Result<usize, QueryError> {
        let graph = database.graph("g").unwrap();
        let mut found = Collected::default();
        let options = RunOptions::default();
        let engine = database.engine();
        engine.run(&graph, text, &Parameters::new(), &options, &mut found)?;
        Ok(found.rows.len())
    }

    fn read(path: &Path) -> Arc<Database> {
        Database::open_to_read(path).unwrap()
    }

    #[test]
    fn what_cannot_be_written_is_read_by_several_and_stays_as_it_is() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path();
        let database = Database::open(path, OpenOptions::creating()).unwrap();
        drop(database.create_graph("g").unwrap());
        rows(&database, "UNWIND range(1, 100) AS i CREATE (:N)").unwrap();
        // Some in files, some in the log alone.
        database.flush().unwrap();
        rows(&database, "CREATE (:N)").unwrap();
        drop(database);

        let readers = [read(path), read(path)];
        for reader in &readers {
            assert!(reader.is_read_only());
            assert_eq!(rows(reader, "MATCH (n:N) RETURN n").unwrap(), 101);
            let refused = rows(reader, "CREATE (:N)");
            assert!(
                matches!(
                    refused,
                    Err(QueryError::Commit(CommitError::Stopped { .. }))
                ),
                "{refused:?}"
            );
            assert!(reader.create_graph("h").is_err());
            assert!(reader.drop_graph("g").is_err());
        }
        let owner = Database::open(path, OpenOptions::default());
        assert!(owner.is_err(), "it is read");
        drop(readers);
        let database = Database::open(path, OpenOptions::default()).unwrap();
        assert_eq!(rows(&database, "MATCH (n:N) RETURN n").unwrap(), 101);
        assert!(matches!(
            DataDir::open_to_read(path),
            Err(DataDirError::InUse { .. })
        ));
    }
}
