//! Copies of graphs that are not to be used any more, as they differ from those of the other members.
//!
//! Nothing tells which of its other rows such a member has right, so it does not start again.

use std::path::Path;
use std::sync::Arc;
use std::{fs, io};

use retrograph_graph::Graph;

use crate::data_dir::{DataDirError, write_durably};
use crate::database::{Database, DatabaseError};
use crate::health::report;

/// The file that says so, in the data directory.
const FILE: &str = "WITHDRAWN";

/// Refuses a data directory with such a copy.
pub(crate) fn check(directory: &Path) -> Result<(), DataDirError> {
    let path = directory.join(FILE);
    match fs::read_to_string(&path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        Err(source) => Err(DataDirError::Io {
            action: "read",
            path,
            source,
        }),
        Ok(reason) => Err(DataDirError::Withdrawn {
            path: directory.to_owned(),
            reason: reason.trim().to_owned(),
        }),
    }
}

impl Database {
    /// Takes this member's copy of a graph out of use for good: it is not read any more, and has no vote about its
    /// entries. The member does not start again.
    ///
    /// # Errors
    /// If the data directory cannot be written. The copy is out of use all the same, until the member is restarted.
    pub fn withdraw(&self, graph: &Arc<Graph>, reason: &str) -> Result<(), DatabaseError> {
        let Some(group) = self.group_of(graph) else {
            return Ok(());
        };
        let name = group.name();
        report(&name, "is taken out of use", reason);
        graph.retire(reason);
        group.close();
        let (directory, path) = (self.path(), self.path().join(FILE));
        let text = format!("graph {name}: {reason}\n");
        let written = write_durably(directory, &path, text.as_bytes());
        written.map_err(|source| {
            let action = "write";
            DataDirError::Io {
                action,
                path,
                source,
            }
            .into()
        })
    }
}
