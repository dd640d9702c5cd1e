//! The last entries in the log of a stopped member, which its cluster may never have committed.
//!
//! Whoever reads the member's directory leaves them out. A recovery keeps them in a group of up to three voters, where dropping them
//! would lose the last acknowledged commits of a leader that was killed, and drops them in a larger one.

use std::collections::HashMap;
use std::sync::Arc;

use retrograph_graph::GraphError;
use retrograph_graph::kv::{Family, RocksOptions};
use retrograph_graph::rows::meta::{APPLIED_KEY, AppliedRow};
use retrograph_raft::{GroupId, LogError, LogIndex, LogStore, MemberId, drop_uncommitted};

use crate::data_dir::DataDir;
use crate::database::{Database, DatabaseError, SYSTEM};
use crate::group_location::Place;
use crate::registry::SYSTEM_GROUP;

/// How many entries with data were dropped from the log of each group.
pub(crate) type Dropped = HashMap<GroupId, u64>;

/// The last entry that the store of a group has.
fn applied(directory: &DataDir, group: GroupId) -> Result<LogIndex, GraphError> {
    let store = Place::new(directory.groups(), group, RocksOptions::default())
        .open(directory.is_read_only())?;
    let row = store
        .get(Family::Meta, &APPLIED_KEY)?
        .map(|row| AppliedRow::decode(&row));
    Ok(LogIndex(row.transpose()?.map_or(0, |row| row.index)))
}

/// Drops such entries from the logs of the groups that `is_wanted` chooses. No group may be open.
pub(crate) fn drop_all(
    directory: &DataDir,
    log: &LogStore,
    member: MemberId,
    is_wanted: impl Fn(GroupId) -> Result<bool, LogError>,
) -> Result<Dropped, DatabaseError> {
    let unusable = |source| DatabaseError::Log {
        directory: directory.path().display().to_string(),
        source,
    };
    let mut dropped = Dropped::new();
    for group in directory.all_groups()? {
        let (last, committed) = (
            log.last(group).map_err(unusable)?,
            log.read_committed(group).map_err(unusable)?,
        );
        // A store that cannot be read is reported by whoever opens its graph.
        if last.map(|last| last.index) > committed
            && is_wanted(group).map_err(unusable)?
            && let Ok(applied) = applied(directory, group)
        {
            dropped.insert(
                group,
                drop_uncommitted(log, group, member, applied).map_err(unusable)?,
            );
        }
    }
    dropped.retain(|_, entries| *entries > 0);
    Ok(dropped)
}

impl Database {
    /// The graphs of a stopped member that lack the last entries of their logs, because these are not known to be committed. Each has
    /// the number of those entries.
    ///
    /// # Errors
    /// `system` cannot be read.
    pub fn uncommitted_entries(&self) -> Result<Vec<(Arc<str>, u64)>, DatabaseError> {
        let listed = self
            .graphs()?
            .into_iter()
            .map(|info| (GroupId(info.group), info.name));
        let all = listed.chain([(SYSTEM_GROUP, SYSTEM.into())]);
        Ok(all
            .filter_map(|(group, name)| Some((name, *self.uncommitted.get(&group)?)))
            .collect())
    }
}
