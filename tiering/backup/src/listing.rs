//! Which graphs a repository can restore, and for which times.

use std::collections::{BTreeSet, HashMap};
use std::fs;
use std::path::Path;

use retrograph_graph::ids::{SystemTime, Version};

use crate::catalog::Catalog;
use crate::error::{BackupError, Result};
use crate::job::in_parallel;
use crate::name::{self, Time};
use crate::repository::Repository;
use crate::segment::Segment;

/// How many segments are read before each point at which a run of the archive may have ended. Several members write in turn.
const PROBED: usize = 16;

/// One graph in one backup.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Restorable {
    /// The id of the backup.
    pub backup: String,
    /// The name that the graph had then.
    pub graph: String,
    /// Its version in the backup.
    pub version: Version,
    /// The size of its files.
    pub bytes: u64,
    /// How much the backup uploaded for them.
    pub uploaded: u64,
    /// The time of the backup of this graph.
    pub from: SystemTime,
    /// The last instant to which the archive takes it.
    pub until: SystemTime,
}

/// The content of a repository.
#[derive(Debug)]
#[non_exhaustive]
pub struct Listing {
    /// The graphs of all backups, the oldest backup first.
    pub graphs: Vec<Restorable>,
    /// Why some backups are not listed.
    pub damage: Vec<BackupError>,
}

impl Repository {
    /// Lists the backups. It reads few segments, so only [`Self::verify`] finds one that is missing.
    ///
    /// # Errors
    /// The store fails.
    pub fn list(&self) -> Result<Listing> {
        let Catalog { backups, damage } = Catalog::read(self)?;
        let segments = self.segments_from(0)?;
        // A run ends at the end of the archive, at a segment that says so, or at a gap, which a new backup follows.
        let before = |time| segments.partition_point(|segment| name::time_of(segment) < Some(time));
        let marked = (1..)
            .zip(&segments)
            .filter(|(_, segment)| Segment::is_end(segment))
            .map(|(end, _)| end);
        let ends = backups
            .iter()
            .map(|backup| before(backup.begun))
            .chain(marked)
            .chain([segments.len()]);
        let probed: BTreeSet<_> = ends
            .flat_map(|end| end.saturating_sub(PROBED)..end)
            .collect();
        let records = in_parallel(&Vec::from_iter(probed), |at| {
            match self.read_segment(&segments[*at]) {
                Err(error) if error.is_damage() => Ok(Vec::new()),
                segment => Ok(Vec::from_iter(
                    segment?
                        .records
                        .into_iter()
                        .map(|record| (record.line, record.since, record.through)),
                )),
            }
        })?;
        let mut runs: HashMap<String, HashMap<u64, Time>> = HashMap::new();
        for (line, since, through) in records.into_iter().flatten() {
            let end = runs.entry(line).or_default().entry(since).or_default();
            *end = through.max(*end);
        }
        let mut graphs = Vec::new();
        for backup in &backups {
            graphs.extend(backup.snapshots.iter().map(|snapshot| {
                let ends = runs
                    .get(&snapshot.line)
                    .into_iter()
                    .flatten()
                    .filter(|(since, _)| **since <= snapshot.index);
                Restorable {
                    backup: backup.id.clone(),
                    graph: snapshot.name.clone(),
                    version: Version(snapshot.version),
                    bytes: snapshot.bytes,
                    uploaded: snapshot.uploaded,
                    from: SystemTime(snapshot.through),
                    until: SystemTime(ends.map(|(_, end)| *end).fold(snapshot.through, Time::max)),
                }
            }));
        }
        Ok(Listing { graphs, damage })
    }

    /// Copies the signed indexes into a directory, which `retrograph-anchor` can then hash.
    ///
    /// # Errors
    /// The store fails, an index is damaged, or the directory cannot be written.
    pub fn save_indexes(&self, directory: &Path) -> Result<()> {
        fs::create_dir_all(directory).map_err(BackupError::file("create", directory))?;
        for backup in Catalog::read(self)?.undamaged()? {
            let path = directory.join(&backup.id);
            fs::write(&path, self.index_bytes(&backup.object())?)
                .map_err(BackupError::file("write", &path))?;
        }
        Ok(())
    }
}
