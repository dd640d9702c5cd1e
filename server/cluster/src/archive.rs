//! Failover for the archive. The leader of a graph archives its log, so a member that cannot write to the repository leaves all leads
//! to those that can.
//!
//! While one member fails, the others show by a write in each round that they do not. No lead moves if the repository is lost to all.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use retrograph_raft::MemberId;
use retrograph_server::ArchiveReach;
use serde::{Deserialize, Serialize};
use tracing::warn;

use crate::Cluster;

/// How long a member keeps the lead of the cluster that has come back to it, or that it could not hand over.
const GIVING_WAY_PAUSE: Duration = Duration::from_secs(10);

/// What a member tells the others of its archive.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Archive {
    pub lag_ms: u64,
    fails: bool,
    writes: bool,
}

impl Cluster {
    pub(crate) fn archive(&self) -> Option<Archive> {
        let statistics = self.database.repositories()?.statistics()?;
        Some(Archive {
            lag_ms: statistics.archive_lag?.as_millis() as u64,
            fails: statistics.archive_reach == ArchiveReach::Fails,
            writes: statistics.archive_reach == ArchiveReach::Writes,
        })
    }

    fn others_with(&self, is_wanted: impl Fn(Archive) -> bool) -> BTreeSet<MemberId> {
        let heard = self.heard.lock();
        let able = heard
            .iter()
            .filter(|(_, it)| it.is_up && !it.status.is_out_of_touch);
        able.filter(|(_, it)| it.status.archive.is_some_and(&is_wanted))
            .map(|(id, _)| *id)
            .collect()
    }

    /// The members that can archive in place of this one; none unless this one fails.
    pub(crate) fn stand_ins(&self) -> BTreeSet<MemberId> {
        let fails = self.archive().is_some_and(|own| own.fails);
        self.others_with(|other| fails && other.writes)
    }

    /// Shows the others whether this member can archive for one that cannot, and hands over the lead of the cluster if this one
    /// cannot.
    pub(crate) fn keep_archiving(&self) {
        if !self.others_with(|other| other.fails).is_empty()
            && let Some(repositories) = self.database.repositories()
        {
            repositories.probe_archive();
        }
        let stand_ins = self.stand_ins();
        if stand_ins.is_empty() || self.leading_member() != Some(self.member) {
            return;
        }
        let (drained, mut gave_way) = (
            self.database.drained_members().unwrap_or_default(),
            self.gave_way.lock(),
        );
        let next = stand_ins
            .into_iter()
            .find(|id| self.database.votes(*id) && !drained.contains(id));
        if let Some(next) =
            next.filter(|_| gave_way.is_none_or(|at| at.elapsed() > GIVING_WAY_PAUSE))
        {
            warn!(member = %next, "this member cannot write to the repository, so another one leads and archives");
            *gave_way = Some(Instant::now());
            self.database.transfer_leadership(next);
        }
    }
}
