//! The file that marks a directory as a backup. Opened for writing, a backup becomes a database of its own: all its
//! graphs begin new incarnations, because the originals may have gone on, and the file is removed.

use std::collections::{BTreeMap, HashMap};
use std::fs;
use std::io::{self, ErrorKind};
use std::path::Path;

use retrograph_graph::ids::{SystemTime, Version};
use retrograph_graph::incarnation::{Cause, Kept, Wanted};
use retrograph_graph::kv::sync_directory;
use retrograph_raft::GroupId;
use serde::{Deserialize, Serialize};

use crate::cluster::member::MemberIdentity;
use crate::data_dir::{DataDir, DataDirError, write_durably};
use crate::database::{Database, DatabaseError, OpenOptions, Turning};
use crate::receipts::has_keys;
use crate::registry::SYSTEM_GROUP;

const FILE: &str = "BACKUP";

/// An empty file that saves looking again whether a directory without keys is an old backup.
const NO_BACKUP_FILE: &str = "NO-BACKUP";

/// What a backup has. Backups of programs before format 6 have no such note.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct BackupNote {
    /// By the number of the group.
    pub groups: BTreeMap<u64, Copied>,
    /// The graphs that were on other members.
    pub missing: Vec<String>,
    /// Whether the directory was restored from a repository in order to be used, and is not kept as a backup.
    #[serde(default)]
    pub is_restored: bool,
}

/// How far the copy of a graph goes.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(crate) struct Copied {
    pub version: u64,
    pub leaves: u64,
    /// The instant up to which it has every commit, in microseconds since 1970.
    pub through: i64,
}

impl BackupNote {
    pub(crate) fn read(directory: &Path) -> Result<Option<Self>, DataDirError> {
        let path = directory.join(FILE);
        let read = fs::read(&path).and_then(|bytes| Ok(serde_json::from_slice(&bytes)?));
        match read {
            Ok(note) => Ok(Some(note)),
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
            Err(error) => Err(DataDirError::io("read", &path, error)),
        }
    }

    pub(crate) fn write(&self, directory: &Path) -> Result<(), DataDirError> {
        let path = directory.join(FILE);
        let bytes = serde_json::to_vec_pretty(self).map_err(io::Error::from);
        let written = bytes.and_then(|bytes| write_durably(directory, &path, &bytes));
        written.map_err(|error| DataDirError::io("write", &path, error))
    }

    /// Opens the backup as a database of its own. After a crash it gets one more incarnation, which does no harm.
    pub(crate) fn take_over(
        &self,
        directory: DataDir,
        options: &OpenOptions,
    ) -> Result<std::sync::Arc<Database>, DatabaseError> {
        let wanted = |group: GroupId| {
            let copied = self.groups.get(&group.0);
            let kept = copied.map_or(Kept::All, |it| Kept::Head(Version(it.version), it.leaves));
            let (cause, parent) = (Cause::Serve, None);
            (
                group,
                Wanted {
                    cause,
                    parent,
                    kept,
                },
            )
        };
        let due: HashMap<_, _> = directory.all_groups()?.into_iter().map(wanted).collect();
        let database = Database::open_directory(directory, options, None, Turning::Due(due))?;
        database.check_checksums(crate::database::SYSTEM)?;
        let through = self
            .groups
            .get(&SYSTEM_GROUP.0)
            .map(|it| SystemTime(it.through));
        database.record_restore(through)?;
        for info in database.graphs()? {
            database.check_checksums(&info.name)?;
        }
        for info in database.internal_graphs()? {
            // It becomes a new incarnation when it is opened.
            database.stored_graph(&info)?;
        }
        database.flush()?;
        let (directory, path) = (database.path(), database.path().join(FILE));
        let removed = fs::remove_file(&path).and_then(|()| sync_directory(directory));
        removed.map_err(|error| DataDirError::io("remove", &path, error))?;
        tracing::info!(
            "the backup is a database of its own now, and its graphs are new incarnations; it is a copy until `retrograph restore confirm`"
        );
        Ok(database)
    }
}

impl Database {
    /// Whether a directory is a backup that has not been opened for writing.
    #[must_use]
    pub fn is_backup(path: &Path) -> bool {
        path.join(FILE).exists()
    }

    /// Whether a directory is a backup that commands must leave as it is, whichever release has made it.
    ///
    /// # Errors
    /// If it is a data directory without keys that cannot be read.
    pub fn is_kept_backup(path: &Path) -> Result<bool, DatabaseError> {
        let known = path.join(NO_BACKUP_FILE);
        match Self::is_backup(path) {
            true => Ok(BackupNote::read(path)?.is_some_and(|note| !note.is_restored)),
            false => Ok(!known.exists() && Self::is_unmarked_backup(path)?),
        }
    }

    /// Notes that this database is no backup, so that [`Self::is_kept_backup`] need not open it.
    pub fn note_no_backup(&self) {
        let known = self.path().join(NO_BACKUP_FILE);
        if !(self.is_read_only() || has_keys(self.path()) || known.exists()) {
            // Without the file, the next command only takes longer.
            let _ = fs::File::create(known);
        }
    }

    /// Marks a directory that is about to become a database as a backup, if a program before format 6 made it as one.
    ///
    /// # Errors
    /// If it is a data directory without keys that cannot be read or written.
    pub fn notice_backup(path: &Path) -> Result<(), DatabaseError> {
        if !Self::is_backup(path)
            && Self::is_unmarked_backup(path)?
            && !DataDir::open(path, false)?.is_read_only()
        {
            BackupNote::default().write(path)?;
        }
        Ok(())
    }

    /// Whether a program before format 6 made a directory as a backup. Such a backup has receipts or records of signing keys, but not
    /// the keys.
    fn is_unmarked_backup(path: &Path) -> Result<bool, DatabaseError> {
        if !DataDir::exists(path) || has_keys(path) || MemberIdentity::read(path)?.is_some() {
            return Ok(false);
        }
        let database = Self::open_to_read(path)?;
        Ok(
            database.system.graph().incarnation_entries().is_empty()
                && database.has_statements()?,
        )
    }

    /// Whether some graph has a receipt or a record. A graph that cannot be opened says so when it is used.
    fn has_statements(&self) -> Result<bool, DatabaseError> {
        let graphs = self
            .graphs()?
            .into_iter()
            .filter_map(|info| self.graph(&info.name).ok());
        let mut graphs = graphs.chain([self.system.graph().clone()]);
        // The steps of jobs are stated without a key.
        let signed = [[0; 16], crate::receipts::LAST_SIGNED];
        Ok(graphs.any(|graph| graph.last_statement(signed).is_ok_and(|it| it.is_some())))
    }

    /// Reads all files of a graph of a backup, whose checksums nobody has looked at since they were copied.
    pub(crate) fn check_checksums(&self, name: &str) -> Result<(), DatabaseError> {
        let checked = self.graph(name)?.store().verify();
        checked.map_err(|source| DatabaseError::DamagedBackup {
            path: self.path().to_owned(),
            graph: name.to_owned(),
            detail: retrograph_errors::chain(&source),
        })
    }
}
