//! What a backup in a repository reads: checkpoints of graphs, and their logs.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use retrograph_graph::Graph;
use retrograph_graph::entry::Entry;
use retrograph_graph::ids::SystemTime;
use retrograph_raft::{GroupId, LogEntry, LogError, LogIndex, Payload};

use super::log_failed;
use crate::cluster::Leader;
use crate::database::{Database, DatabaseError, SYSTEM};
use crate::registry::SYSTEM_GROUP;

/// A copy of a graph that does not change.
#[non_exhaustive]
pub struct Checkpoint {
    /// The copy. Its files are complete once it is dropped.
    pub graph: Arc<Graph>,
    /// The instant up to which it has every commit.
    pub through: SystemTime,
}

/// Consecutive entries of the log of a graph.
#[derive(Debug)]
#[non_exhaustive]
pub struct LogStretch {
    /// The index of the last one.
    pub last: u64,
    /// Those that the graph applies, with their indexes.
    pub entries: Vec<(u64, Vec<u8>)>,
}

impl Database {
    /// The graph of a group, which is opened if need be. Returns none if this member has no copy of it.
    ///
    /// # Errors
    /// It cannot be opened.
    pub fn local_graph(&self, group: u64) -> Result<Option<Arc<Graph>>, DatabaseError> {
        let id = GroupId(group);
        if self.graph_of(id).is_none() {
            self.open_listed(id)?;
        }
        // A graph that is being moved here has no identity before its image arrives.
        Ok(self.graph_of(id).filter(|graph| graph.identity().is_some()))
    }

    /// Gets all that was acknowledged for a graph before the call. Returns false if no majority can say what that is.
    #[must_use]
    pub fn is_current(&self, graph: &Arc<Graph>) -> bool {
        self.leader(graph) != Leader::Unknown && self.catch_up(graph).is_ok()
    }

    /// Copies the graph of a group into a new directory, with hard links where it can. Without a majority the copy has what this
    /// member has. Returns none if this member has no copy of the graph.
    ///
    /// # Errors
    /// The copy cannot be written.
    pub fn checkpoint(
        &self,
        group: u64,
        directory: &Path,
    ) -> Result<Option<Checkpoint>, DatabaseError> {
        let Some(graph) = self.local_graph(group)? else {
            return Ok(None);
        };
        let begun = graph.now();
        let is_current = self.is_current(&graph);
        let copy = graph.checkpoint(directory).map_err(|source| {
            DatabaseError::of_checkpoint(self.name_of(GroupId(group)), directory, source)
        })?;
        let created = copy
            .identity()
            .map(|identity| identity.created)
            .unwrap_or_default();
        let through = if is_current {
            begun
        } else {
            copy.applied().time.max(created)
        };
        Ok(Some(Checkpoint {
            graph: Arc::new(copy),
            through,
        }))
    }

    fn name_of(&self, group: GroupId) -> Arc<str> {
        let listed = self.list().unwrap_or_default();
        match listed.of_group(group) {
            Some(info) => Arc::clone(&info.name),
            None if group == SYSTEM_GROUP => SYSTEM.into(),
            None => format!("of group {group}").into(),
        }
    }

    /// From now on, keeps the log of each graph until it is [released](Self::release_log) or has more than `bytes_max`, and
    /// writes the files of bulk loads to the log.
    pub fn hold_logs(&self, bytes_max: u64) {
        self.archiving.bytes_max.store(bytes_max, Ordering::Relaxed);
        self.archiving.is_on.store(true, Ordering::Relaxed);
    }

    /// Lets the log of a group be purged up to an entry.
    pub fn release_log(&self, group: u64, index: u64) {
        if let Some(group) = self.groups.lock().get(&GroupId(group)) {
            group.hold.release(index);
        }
    }

    /// The entries of a group after the index `after` and up to `last`, or as many as fit `bytes_max`. Returns none if the log
    /// cannot take a copy of the graph further from there: it was purged, or the files of a bulk load are not in it.
    ///
    /// # Errors
    /// The log cannot be read.
    pub fn read_log(
        &self,
        group: u64,
        after: u64,
        last: u64,
        bytes_max: usize,
    ) -> Result<Option<LogStretch>, DatabaseError> {
        let mut stretch = LogStretch {
            last: after,
            entries: Vec::new(),
        };
        if after >= last {
            return Ok(Some(stretch));
        }
        let read = |first: u64, last: u64| match self.log().entries(
            GroupId(group),
            LogIndex(first)..LogIndex(last + 1),
            bytes_max,
        ) {
            Err(LogError::Purged { .. }) => Ok(Vec::new()),
            read => read.map_err(|source| log_failed(self.path(), source)),
        };
        for entry in read(after + 1, last)? {
            // A cluster always writes the files to the log. A single server does only while it archives.
            let index = entry.index.0;
            if !self.is_member() && matches!(decoded(&entry), Some(Entry::Ingest { .. })) {
                let before = read(index - 1, index - 1)?;
                if !matches!(before.first().and_then(decoded), Some(Entry::Part { .. })) {
                    break;
                }
            }
            stretch.last = index;
            if let Payload::Data(payload) = entry.payload {
                stretch.entries.push((index, payload.into()));
            }
        }
        Ok((stretch.last > after).then_some(stretch))
    }
}

fn decoded(entry: &LogEntry) -> Option<Entry<'_>> {
    let Payload::Data(payload) = &entry.payload else {
        return None;
    };
    Some(Entry::decode(entry.index.0, payload).ok()?.1)
}
