//! Chooses the backups from which a restore begins.

use retrograph_engine::AsOf;

use crate::SYSTEM_GROUP;
use crate::catalog::Catalog;
use crate::error::{BackupError, Result};
use crate::index::{Backup, Snapshot};
use crate::repository::Repository;

/// Where the replay of a graph stops.
#[derive(Clone, Copy, Debug)]
pub(super) enum Target {
    /// At its backup.
    Backup,
    /// At the end of the archive.
    Latest,
    /// At the end of the archive, but not after an instant.
    Until(crate::name::Time),
    /// At a moment.
    Moment(AsOf),
}

impl Target {
    /// Whether a snapshot has no commit after the target.
    pub(super) fn admits(self, snapshot: &Snapshot) -> bool {
        match self {
            Self::Backup | Self::Latest | Self::Until(_) => true,
            Self::Moment(AsOf::Time(time)) => snapshot.time <= time.0,
            Self::Moment(AsOf::Version(version)) => snapshot.version <= version.0,
        }
    }

    /// Whether a snapshot has every commit up to the target.
    pub(super) fn is_within(self, snapshot: &Snapshot) -> bool {
        match self {
            Self::Backup | Self::Latest | Self::Until(_) => false,
            Self::Moment(AsOf::Time(time)) => snapshot.through.max(snapshot.time) >= time.0,
            Self::Moment(AsOf::Version(version)) => snapshot.version >= version.0,
        }
    }

    /// The last snapshot before the target. If there is none, it is the first one, which may be past the target.
    fn choose<'a>(self, candidates: impl Iterator<Item = &'a Snapshot>) -> Option<&'a Snapshot> {
        let mut candidates = Vec::from_iter(candidates);
        candidates.sort_by_key(|snapshot| (snapshot.through, snapshot.index));
        // A later backup of an idle graph has the same commits, but its history may have been cut since.
        let is_before = |snapshot: &Snapshot| {
            self.admits(snapshot)
                && !matches!(self, Self::Moment(AsOf::Time(time)) if snapshot.through > time.0)
        };
        let at = candidates
            .iter()
            .rposition(|candidate| is_before(candidate));
        candidates.into_iter().nth(at.unwrap_or(0))
    }
}

/// The backups of a repository, and the one that the user has named.
pub(super) struct Plan {
    backups: Vec<Backup>,
    named: Option<usize>,
}

impl Plan {
    pub(super) fn read(repository: &Repository, named: Option<&str>) -> Result<Self> {
        let mut catalog = Catalog::read(repository)?;
        let Some(id) = named else {
            // The damaged index may be that of the backup that should be chosen.
            let backups = catalog.undamaged()?;
            return match backups.is_empty() {
                true => Err(BackupError::NoRepository(repository.url().to_owned())),
                false => Ok(Self {
                    backups,
                    named: None,
                }),
            };
        };
        match catalog.backups.iter().position(|backup| backup.id == id) {
            None => {
                catalog.damage.retain(|error| matches!(error, BackupError::Damaged { url, .. } if url.ends_with(&format!("/{id}"))));
                Err(catalog
                    .damage
                    .pop()
                    .unwrap_or_else(|| BackupError::NoSuchBackup(id.to_owned())))
            }
            named => Ok(Self {
                backups: catalog.backups,
                named,
            }),
        }
    }

    pub(super) fn target(&self, as_of: Option<AsOf>) -> Target {
        match (as_of, self.named) {
            (Some(moment), _) => Target::Moment(moment),
            (None, Some(_)) => Target::Backup,
            (None, None) => Target::Latest,
        }
    }

    /// The snapshot of `system` to begin with. Its line is the timeline of the restore.
    pub(super) fn system(&self, target: Target) -> Result<&Snapshot> {
        let backups = self
            .named
            .map_or(&self.backups[..], |at| &self.backups[at..=at]);
        let snapshots = backups
            .iter()
            .filter_map(|backup| backup.snapshot(SYSTEM_GROUP));
        target
            .choose(snapshots)
            .ok_or_else(|| BackupError::NoSuchGraph(crate::SYSTEM.to_owned()))
    }

    /// The snapshot of a graph to begin with.
    pub(super) fn snapshot(&self, timeline: &str, group: u64, target: Target) -> Option<&Snapshot> {
        let named = self.named.and_then(|at| self.backups[at].snapshot(group));
        match target {
            Target::Backup => named,
            _ => named.or_else(|| target.choose(self.snapshots(timeline, group))),
        }
    }

    /// The first snapshot of a graph that has every commit up to the target.
    pub(super) fn snapshot_after(
        &self,
        timeline: &str,
        group: u64,
        target: Target,
    ) -> Option<&Snapshot> {
        self.snapshots(timeline, group)
            .find(|snapshot| target.is_within(snapshot))
    }

    fn snapshots(&self, timeline: &str, group: u64) -> impl Iterator<Item = &Snapshot> {
        let backups: Vec<_> = self
            .backups
            .iter()
            .filter(|backup| backup.timeline == timeline)
            .collect();
        backups
            .into_iter()
            .filter_map(move |backup| backup.snapshot(group))
    }

    /// Whether some backup has a graph of a name.
    pub(super) fn has_graph(&self, name: &str) -> bool {
        self.backups
            .iter()
            .flat_map(|backup| &backup.snapshots)
            .any(|snapshot| snapshot.name == name)
    }

    /// The time of the oldest snapshot.
    pub(super) fn earliest(&self) -> i64 {
        self.backups
            .iter()
            .flat_map(|backup| &backup.snapshots)
            .map(|snapshot| snapshot.through)
            .min()
            .unwrap_or_default()
    }
}
