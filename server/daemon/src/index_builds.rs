//! Waiting for indexes. They are built after the statement that creates them, for as long as the database is open.

use std::ops::ControlFlow;
use std::sync::Arc;
use std::time::Duration;

use retrograph_graph::ids::IndexId;
use retrograph_graph::{Graph, IndexBuild};
use retrograph_server::Database;

/// How often progress is reported.
const PERIOD: Duration = Duration::from_millis(100);

/// Is shown the indexes that are being built, and says whether to go on waiting.
pub type Watcher<'w> = dyn FnMut(&[IndexBuild]) -> ControlFlow<()> + 'w;

/// Why an index is not built.
#[derive(Debug, thiserror::Error)]
pub enum BuildError {
    /// The graph takes no more steps of the build, for example because its disk is full.
    #[error("index {index} is not built to its end: {reason}")]
    Halted {
        /// The name of the index.
        index: Arc<str>,
        /// Why.
        reason: String,
    },
    /// The data does not allow the index.
    #[error("index {index} cannot be built: {reason}")]
    Failed {
        /// The name of the index.
        index: Arc<str>,
        /// Why.
        reason: String,
    },
}

/// The indexes of a graph that have failed.
#[must_use]
pub fn failed(graph: &Graph) -> Vec<IndexId> {
    let builds = graph.index_builds().into_iter();
    builds
        .filter(|index| index.failure.is_some())
        .map(|index| index.id)
        .collect()
}

/// Waits until the indexes of a graph are built, or the watcher ends the wait. The next process that opens the database
/// then builds the rest.
///
/// # Errors
/// An index cannot be built, unless it is among those that were `known` to have failed.
pub fn wait(
    database: &Database,
    graph: &Arc<Graph>,
    known: &[IndexId],
    watcher: &mut Watcher<'_>,
) -> Result<(), BuildError> {
    loop {
        let mut builds = graph.index_builds();
        builds.retain(|index| index.failure.is_none());
        let Some(first) = builds.first() else { break };
        if watcher(&builds).is_break() {
            return Ok(());
        }
        if let Some(trouble) = database.index_trouble(graph) {
            return Err(BuildError::Halted {
                index: Arc::clone(&first.name),
                reason: trouble.to_string(),
            });
        }
        // A failure is reported below.
        let _ = graph.await_index(None, PERIOD);
    }
    let mut new = graph
        .index_builds()
        .into_iter()
        .filter(|index| !known.contains(&index.id));
    let failed = new.find_map(|index| {
        Some(BuildError::Failed {
            reason: index.failure?.to_string(),
            index: index.name,
        })
    });
    failed.map_or(Ok(()), Err)
}
