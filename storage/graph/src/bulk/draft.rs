//! The files of a batch, written while the batch before is committed.
//!
//! Rows have their version in them, which is certain only when their commit has its turn. A draft has the version that follows if
//! nobody else commits meanwhile; if somebody does, it is thrown away.

use std::sync::Arc;
use std::thread::JoinHandle;

use parking_lot::Mutex;

use super::adjacency::Adjacency;
use super::batch::Batch;
use super::files::{Written, panicked};
use super::ingest::remove_files;
use crate::background;
use crate::error::GraphError;
use crate::ids::Version;
use crate::log::leadership::Leader;

type Files = Result<Vec<Written>, GraphError>;

/// See the module. Files that were not taken go with it.
pub(super) struct Draft {
    version: Version,
    writing: Mutex<Option<JoinHandle<Files>>>,
}

impl Draft {
    /// Has a thread write the files of a closed batch; `None` if none starts.
    pub fn begin(batch: Arc<Batch>, leader: Arc<Leader>, version: Version) -> Option<Self> {
        let write = move || batch.write_files(&leader, version, &Adjacency::of(&batch.links));
        let writing = Mutex::new(Some(background::start("bulk-draft", write).ok()?));
        Some(Self { version, writing })
    }

    /// Waits for the files, if they are of a version.
    pub fn take(&self, version: Version) -> Option<Files> {
        let writing = self.writing.lock().take_if(|_| version == self.version)?;
        Some(writing.join().unwrap_or_else(|_| Err(panicked())))
    }
}

impl Drop for Draft {
    fn drop(&mut self) {
        if let Some(Ok(written)) = self.take(self.version) {
            remove_files(&Vec::from_iter(written.into_iter().map(|(file, _)| file)));
        }
    }
}

#[cfg(all(test, feature = "rocks"))]
mod tests {
    use super::*;
    use crate::graph::{Graph, GraphOptions};
    use crate::log::commit::CommitInfo;
    use crate::store::kv::{RocksOptions, RocksStore};

    #[test]
    fn a_draft_serves_its_own_version_only_and_leaves_no_file() {
        let directory = tempfile::tempdir().unwrap();
        let store = RocksStore::open(directory.path(), &RocksOptions::default()).unwrap();
        let graph = Graph::loopback(Arc::new(store), GraphOptions::default()).unwrap();
        let mut loader = graph.bulk().unwrap();
        for (ahead, is_committed) in [(1, true), (0, true), (2, true), (1, false)] {
            let (label, knows) = (loader.label_id("Person"), loader.type_id("KNOWS"));
            let node = loader.create_node(&[label], vec![]).unwrap();
            loader
                .create_relationship(knows, node, node, vec![])
                .unwrap();
            let ((batch, _), version) =
                (loader.close().unwrap(), Version(graph.latest().0 + ahead));
            let draft =
                Draft::begin(Arc::clone(&batch), Arc::clone(&loader.leader), version).unwrap();
            if is_committed {
                loader
                    .commit_closed(&batch, Some(&draft), CommitInfo::default())
                    .unwrap();
                assert_eq!(draft.writing.lock().is_none(), ahead == 1);
            }
            drop(draft);
            assert_eq!(
                directory.path().join("ingest").read_dir().unwrap().count(),
                0
            );
            graph.verify().unwrap();
        }
        assert_eq!(graph.read_latest().count_relationships(None).unwrap(), 3);
    }
}
