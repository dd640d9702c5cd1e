//! Keeping the rights that this member knows at least as new as its data.

use std::sync::{Arc, Weak};
use std::time::Duration;

use retrograph_graph::Graph;
use retrograph_graph::ids::Version;
use retrograph_identity::STALE_USERS;

use futures_util::future::join_all;
use retrograph_raft::Peer;
use retrograph_server::{Database, MemberInfo, Use};
use tokio::time::{Instant, sleep_until, timeout_at};

use crate::{Cluster, REMOVED, topic};

/// How soon what was written is cleared without a client asking for it.
const PERIOD: Duration = Duration::from_millis(100);

impl Cluster {
    /// Waits until a version of a graph may be read by users here.
    pub fn clear(&self, graph: &Arc<Graph>, seen: Version) -> Result<(), String> {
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

    /// Catches up with `system` if the [lease](Database::RULES_LEASE) has run out.
    pub fn confirm_rules(&self, usage: Use) -> Result<(), String> {
        self.database
            .confirm_rules(usage)
            .map_err(|_| match self.database.is_removed() {
                true => REMOVED.to_owned(),
                false => STALE_USERS.to_owned(),
            })
    }

    /// Has all other members catch up with `system`. If one does not, its lease is waited out.
    pub(crate) fn spread_rules(&self) {
        let end = Instant::now() + Database::RULES_LEASE;
        let Ok(members) = self.database.members() else {
            return std::thread::sleep(Database::RULES_LEASE);
        };
        let others = members
            .into_iter()
            .filter(|member| member.id != self.member);
        let ask = |member: MemberInfo| async move {
            let peer = Peer {
                member: member.id,
                address: member.address,
            };
            let asked = self.network.ask(&peer, topic::RULES, bytes::Bytes::new());
            if !matches!(timeout_at(end, asked).await, Ok(Ok(_))) {
                sleep_until(end).await;
            }
        };
        self.runtime.block_on(join_all(others.map(ask)));
    }
}

/// Clears what arrives, for as long as the member runs.
pub(crate) async fn keep_clearing(cluster: Weak<Cluster>) {
    loop {
        let Some(database) = cluster.upgrade().map(|it| Arc::clone(&it.database)) else {
            return;
        };
        // Without a majority it is tried again.
        let _ = tokio::task::spawn_blocking(move || database.clear_all()).await;
        tokio::time::sleep(PERIOD).await;
    }
}
