//! What a database can say of itself without running a query: for health checks and metrics.

use std::collections::BTreeMap;
use std::sync::Arc;

use retrograph_graph::PageCacheStatistics;
use retrograph_graph::ids::Version;
use retrograph_graph::kv::StoreStatistics;
use retrograph_raft::LogStats;

use crate::database::Database;

/// What a database does and takes.
#[derive(Clone, Debug)]
pub struct Statistics {
    /// What its log has done since it was opened.
    pub log: LogStats,
    /// Bytes of blocks of rows in memory.
    pub block_cache_bytes: usize,
    /// Bytes of memory for rows that are not in files yet.
    pub write_buffer_bytes: usize,
    /// Its open graphs, the one of the system among them, by name.
    pub graphs: Vec<GraphStatistics>,
}

/// What an open graph does and takes.
#[derive(Clone, Debug)]
pub struct GraphStatistics {
    /// Its name.
    pub name: Arc<str>,
    /// Its latest version.
    pub version: Version,
    /// Entries of its log that are not applied yet.
    pub unapplied_entries: u64,
    /// Bytes of its log that a restart would replay.
    pub unflushed_bytes: u64,
    /// What its store takes, if that could be told.
    pub store: Option<StoreStatistics>,
    /// Its cached pages.
    pub page_cache: PageCacheStatistics,
}

impl Database {
    /// The latest versions of the open graphs, by name.
    #[must_use]
    pub fn versions(&self) -> BTreeMap<Arc<str>, Version> {
        let groups = self.open_groups().into_iter();
        groups
            .map(|(name, group)| (name, group.graph().latest()))
            .collect()
    }

    /// What it does and takes now. Costs some dozen look-ups for each open graph, no query.
    #[must_use]
    pub fn statistics(&self) -> Statistics {
        let (block_cache_bytes, write_buffer_bytes) = self.resources_usage();
        let mut graphs: Vec<GraphStatistics> = self
            .open_groups()
            .into_iter()
            .map(|(name, group)| GraphStatistics {
                name,
                version: group.graph().latest(),
                unapplied_entries: group.unapplied_entries(),
                unflushed_bytes: group.unflushed_bytes(),
                store: group.graph().store().statistics(),
                page_cache: group.graph().image_statistics(),
            })
            .collect();
        graphs.sort_by(|left, right| left.name.cmp(&right.name));
        Statistics {
            log: self.log().stats(),
            block_cache_bytes,
            write_buffer_bytes,
            graphs,
        }
    }
}
