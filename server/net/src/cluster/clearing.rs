//! Keeping the rights that this member knows at least as new as its data.

use std::sync::{Arc, Weak};
use std::time::Duration;

use retrograph_graph::Graph;
use retrograph_graph::ids::Version;

use super::Cluster;

/// How soon what was written is cleared without a client asking for it.
const PERIOD: Duration = Duration::from_millis(100);

/// What users are told by a member whose users may be out of date.
pub(crate) const STALE_USERS: &str = "this member reaches no majority, so it cannot tell whether your \
    rights still hold; use another member, or start this one with --trust-stale-users";

impl Cluster {
    /// Waits until a version of a graph may be read by users here.
    pub(crate) fn clear(&self, graph: &Arc<Graph>, seen: Version) -> Result<(), String> {
        let database = &self.database;
        let is_known = database.are_users_recent() && seen <= database.cleared(graph);
        if !database.is_removed() && (is_known || database.trusts_stale_users()) {
            // The past can be read without a majority. With one, the later versions that a query may name are
            // cleared, too.
            database.refresh_users(Some(graph));
            return Ok(());
        }
        self.with_majority(|| database.clear(graph).map_err(|_| STALE_USERS.to_owned()))
    }
}

/// Clears what arrives, for as long as the member runs.
pub(super) async fn keep_clearing(cluster: Weak<Cluster>) {
    loop {
        let Some(database) = cluster.upgrade().map(|it| Arc::clone(&it.database)) else {
            return;
        };
        // Without a majority it is tried again.
        let _ = tokio::task::spawn_blocking(move || database.clear_all()).await;
        tokio::time::sleep(PERIOD).await;
    }
}
