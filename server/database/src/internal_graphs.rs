//! Graphs of the program's own, such as the usage record.
//!
//! Such a graph is replicated, backed up and restored like any other. It is not found by its name, is not listed, and does
//! not count when the default graph is chosen. Earlier programs do not see it, so it changes no format.

use std::fs;
use std::path::Path;
use std::sync::Arc;

use retrograph_graph::Graph;
use retrograph_raft::GroupId;

use crate::database::{Database, DatabaseError};
use crate::graphs::Removal;
use crate::group_location;
use crate::registry::{self, GraphInfo, doing};

/// The first [level](retrograph_graph::entry::LEVEL) of members that know internal graphs.
const FIRST_LEVEL: u32 = 10;

impl Database {
    /// The internal graphs.
    ///
    /// # Errors
    /// The system graph cannot be read.
    pub fn internal_graphs(&self) -> Result<Vec<GraphInfo>, DatabaseError> {
        Ok(self.list()?.internal().to_vec())
    }

    /// All graphs but `system`: those of users, and then the internal ones.
    ///
    /// # Errors
    /// The system graph cannot be read.
    pub fn stored_graphs(&self) -> Result<Vec<GraphInfo>, DatabaseError> {
        let list = self.list()?;
        Ok([list.all(), list.internal()].concat())
    }

    /// Opens one of [these](Self::stored_graphs).
    ///
    /// # Errors
    /// It has been dropped, is on other members, or cannot be opened.
    pub fn stored_graph(&self, info: &GraphInfo) -> Result<Arc<Graph>, DatabaseError> {
        if !info.is_internal() {
            return self.graph(&info.name);
        }
        self.graph_of(GroupId(info.group)).map_or_else(
            || {
                let _opening = self.opening.lock();
                self.open_graph(info)
            },
            Ok,
        )
    }

    /// Drops one of [these](Self::stored_graphs), of which a backup or a recovery has no copy. Its aliases go with it, and its holds stay.
    ///
    /// # Errors
    /// `system` cannot be changed.
    pub fn drop_stored_graph(&self, info: &GraphInfo) -> Result<(), DatabaseError> {
        if !info.is_internal() {
            return self.remove_graph(&info.name, Removal::Lost, registry::own());
        }
        let _opening = self.opening.lock();
        registry::remove_internal(&self.engine, self.system.graph(), info)?;
        self.discard(GroupId(info.group), &info.name);
        Ok(())
    }

    /// The internal graph of a purpose, such as `usage`, if it has been created.
    ///
    /// # Errors
    /// It cannot be opened.
    pub fn internal_graph(&self, purpose: &str) -> Result<Option<Arc<Graph>>, DatabaseError> {
        let list = self.list()?;
        let found = list
            .internal()
            .iter()
            .find(|info| info.name.strip_prefix('_') == Some(purpose));
        found.map(|info| self.stored_graph(info)).transpose()
    }

    /// The same, but a missing one is created.
    ///
    /// # Errors
    /// This member does not lead, or another member may run a program that knows no internal graphs.
    pub fn internal_graph_or_new(&self, purpose: &str) -> Result<Arc<Graph>, DatabaseError> {
        if let Some(graph) = self.internal_graph(purpose)? {
            return Ok(graph);
        }
        if self.is_member() && !self.levels.for_graph()(FIRST_LEVEL) {
            return Err(DatabaseError::InternalGraphHeld);
        }
        let (name, _opening) = (format!("_{purpose}"), self.opening.lock());
        match self
            .list()?
            .internal()
            .iter()
            .find(|info| *info.name == name)
        {
            Some(info) => self.open_graph(info),
            None => self.add_graph(
                &name,
                doing(registry::own(), format!("begin the {purpose} record")),
            ),
        }
    }

    /// The size of this member's files of a graph, which need not be open. Files that forks share count for each of them.
    #[must_use]
    pub fn stored_bytes(&self, info: &GraphInfo) -> u64 {
        let groups = self.directory.groups();
        let names = group_location::files(&groups, GroupId(info.group)).unwrap_or_default();
        names.iter().map(|name| size_of(&groups.join(name))).sum()
    }
}

/// The size of a file or a folder. Files come and go while it is measured.
fn size_of(path: &Path) -> u64 {
    match fs::read_dir(path) {
        Ok(entries) => entries.flatten().map(|entry| size_of(&entry.path())).sum(),
        Err(_) => fs::metadata(path).map_or(0, |file| file.len()),
    }
}
