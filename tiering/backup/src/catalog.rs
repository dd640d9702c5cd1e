//! All backups of a repository.

use crate::error::{BackupError, Result, damage_apart};
use crate::index::{Backup, INDEXES, Snapshot};
use crate::job::in_parallel;
use crate::name;
use crate::repository::Repository;

/// The indexes of a repository.
#[derive(Default)]
pub(crate) struct Catalog {
    /// The oldest first.
    pub backups: Vec<Backup>,
    /// Why some indexes cannot be read.
    pub damage: Vec<BackupError>,
}

impl Catalog {
    pub(crate) fn read(repository: &Repository) -> Result<Self> {
        Self::default().refreshed(repository)
    }

    /// The catalog as it is now. Indexes never change, so only new ones are read.
    pub(crate) fn refreshed(&self, repository: &Repository) -> Result<Self> {
        let mut objects = repository.objects.list(INDEXES)?;
        objects.retain(|object| name::time_of(&object.name).is_some());
        let read = in_parallel(&objects, |object| {
            let known = self
                .backups
                .binary_search_by(|backup| backup.object().cmp(&object.name));
            damage_apart(known.map_or_else(
                |_| repository.read_index(&object.name),
                |at| Ok(self.backups[at].clone()),
            ))
        })?;
        let mut catalog = Self::default();
        for backup in read {
            match backup {
                Ok(backup) => catalog.backups.push(backup),
                Err(error) => catalog.damage.push(error),
            }
        }
        Ok(catalog)
    }

    /// The backups, if every index can be read.
    pub(crate) fn undamaged(mut self) -> Result<Vec<Backup>> {
        self.damage.pop().map_or(Ok(self.backups), Err)
    }

    /// The snapshot of a line that has the most entries.
    pub(crate) fn latest_of(&self, group: u64, line: &str) -> Option<&Snapshot> {
        let snapshots = self
            .backups
            .iter()
            .filter_map(|backup| backup.snapshot(group));
        snapshots
            .filter(|snapshot| snapshot.line == line)
            .max_by_key(|snapshot| snapshot.index)
    }
}
