//! Putting a backup directory together from the stores of its graphs.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use retrograph_graph::cold::ColdReader;
use retrograph_graph::ids::SystemTime;
use retrograph_graph::kv::{RocksOptions, RocksStore, sync_directory};
use retrograph_graph::redaction::Order;
use retrograph_graph::{Graph, GraphError, GraphOptions};
use retrograph_raft::{GroupId, LogIndex, LogPosition, LogStore, Term, begin_after};

use super::marker::{BackupNote, Copied};
use super::{complete, log_failed, open_log};
use crate::data_dir::{DataDir, DataDirError};
use crate::database::DatabaseError;

/// A backup directory that is being filled. The caller puts the files of each graph at its [place](Self::place),
/// [opens](Self::open) it, may apply entries, and [adds](Self::add) it.
pub struct Assembly {
    log: LogStore,
    directory: DataDir,
    note: BackupNote,
}

impl Assembly {
    /// Begins in a directory that does not exist or is empty.
    ///
    /// # Errors
    /// The directory cannot be written.
    pub fn begin(path: &Path) -> Result<Self, DatabaseError> {
        let directory = DataDir::open(path, true)?;
        let groups = directory.groups();
        fs::create_dir(&groups).map_err(|error| DataDirError::io("create", &groups, error))?;
        Ok(Self {
            log: open_log(&directory)?,
            directory,
            note: BackupNote::default(),
        })
    }

    /// The directory for the files of a group.
    #[must_use]
    pub fn place(&self, group: u64) -> PathBuf {
        self.directory.groups().join(group.to_string())
    }

    /// Opens the files of a group as a graph that nobody leads.
    ///
    /// # Errors
    /// They are no store, or one of a newer program.
    pub fn open(&self, group: u64) -> Result<Arc<Graph>, GraphError> {
        self.open_with_cold(group, None)
    }

    /// The same with a reader for its cold files. Rows that later entries would move to cold files stay hot, because the backup
    /// lacks those files.
    ///
    /// # Errors
    /// As [`Self::open`].
    pub fn open_with_cold(
        &self,
        group: u64,
        cold: Option<Arc<dyn ColdReader>>,
    ) -> Result<Arc<Graph>, GraphError> {
        let store = RocksStore::open(&self.place(group), &RocksOptions::default())?;
        let options = GraphOptions {
            cold,
            ignores_tier_changes: true,
            ..GraphOptions::default()
        };
        Graph::open(Arc::new(store), options).map(Arc::new)
    }

    /// Makes a graph part of the backup as it is now. It has every commit up to the instant `through`.
    ///
    /// # Errors
    /// The directory cannot be written.
    pub fn add(
        &mut self,
        group: u64,
        name: &str,
        graph: Arc<Graph>,
        through: SystemTime,
    ) -> Result<(), DatabaseError> {
        graph.flush().map_err(|source| DatabaseError::Graph {
            graph: name.into(),
            source,
        })?;
        let (applied, leaves, _) = graph.position();
        let position = LogPosition {
            index: LogIndex(applied.index),
            term: Term(1),
        };
        begin_after(&self.log, GroupId(group), position)
            .map_err(|source| log_failed(self.directory.path(), source))?;
        self.note.groups.insert(
            group,
            Copied {
                version: applied.version.0,
                leaves,
                through: through.0,
            },
        );
        Ok(())
    }

    /// Has every restore from the backup carry out some erasures.
    ///
    /// # Errors
    /// The directory cannot be written.
    pub fn list_erasures(&self, orders: &[Order]) -> Result<(), DatabaseError> {
        Ok(crate::erasure::write_orders(self.directory.path(), orders)?)
    }

    /// Ends with a backup from which single graphs can be restored.
    ///
    /// # Errors
    /// The directory cannot be written.
    pub fn finish(self) -> Result<(), DatabaseError> {
        Ok(self.note.write(self.directory.path())?)
    }

    /// Ends with a backup that can be served: it belongs to no cluster, and lists no graph that was not added.
    ///
    /// # Errors
    /// The directory cannot be written, or does not open.
    pub fn finish_to_serve(self) -> Result<(), DatabaseError> {
        let Self {
            log,
            directory,
            mut note,
        } = self;
        note.is_restored = true;
        let (path, groups) = (directory.path().to_owned(), directory.groups());
        drop((log, directory));
        sync_directory(&groups).map_err(|error| DataDirError::io("write", &groups, error))?;
        complete(&path)?;
        Ok(note.write(&path)?)
    }
}
