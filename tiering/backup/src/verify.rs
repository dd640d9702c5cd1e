//! Checks that a repository has every object that its backups and its archive need.

use std::collections::{BTreeMap, HashMap};

use crate::catalog::Catalog;
use crate::chunks::{self, CHUNKS, Chunk};
use crate::error::{BackupError, Result, damage_apart};
use crate::index::{Backup, INDEXES};
use crate::job::{Job, in_parallel};
use crate::name;
use crate::repository::{ALTERED, MISSING, Repository};
use crate::segment::{self, SEGMENTS, Segment};

/// How many segments are in memory at once.
const WINDOW: usize = 16;

/// What a verification has found.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct Verification {
    /// The number of backups.
    pub backups: usize,
    /// The number of chunks that they need.
    pub chunks: usize,
    /// How many of those were read.
    pub chunks_read: usize,
    /// The number of segments of the archive.
    pub segments: usize,
    /// The objects that are missing, damaged or foreign.
    pub damage: Vec<BackupError>,
}

impl Repository {
    /// Checks all signatures, the presence and size of all chunks, the content of a random `share` of them, and that the archive
    /// has no hole.
    ///
    /// # Errors
    /// The store fails. Damage is part of the result.
    pub fn verify(&self, share: f64, job: &Job) -> Result<Verification> {
        let Catalog { backups, damage } = Catalog::read(self)?;
        if backups.is_empty() && damage.is_empty() {
            return Err(BackupError::NoRepository(self.url().to_owned()));
        }
        let mut found = Verification {
            backups: backups.len(),
            damage,
            ..Verification::default()
        };
        let (mut sizes, mut segments) = (HashMap::new(), Vec::new());
        for folder in [INDEXES, CHUNKS, SEGMENTS] {
            for object in self.objects.list(folder)? {
                match name::time_of(&object.name) {
                    None => found.damage.push(self.damaged(
                        &object.name,
                        "does not belong to a repository",
                        "remove it",
                    )),
                    Some(_) if folder == SEGMENTS => segments.push(object.name),
                    Some(_) => drop(sizes.insert(object.name, object.bytes)),
                }
            }
        }
        self.verify_chunks(&backups, &sizes, share, job, &mut found)?;
        self.verify_archive(&backups, &segments, job, &mut found)?;
        Ok(found)
    }

    fn verify_chunks(
        &self,
        backups: &[Backup],
        sizes: &HashMap<String, u64>,
        share: f64,
        job: &Job,
        found: &mut Verification,
    ) -> Result<()> {
        let mut needed = BTreeMap::new();
        for backup in backups {
            let lists = in_parallel(&backup.snapshots, |snapshot| {
                damage_apart(self.chunks_of(snapshot))
            })?;
            for list in lists {
                match list {
                    Ok(chunks) => needed.extend(
                        chunks
                            .into_iter()
                            .map(|chunk| (chunk.object.clone(), chunk)),
                    ),
                    Err(error) => found.damage.push(error),
                }
            }
        }
        found.chunks = needed.len();
        let mut sample: Vec<Chunk> = Vec::new();
        for chunk in needed.into_values() {
            match sizes.get(&chunk.object) {
                Some(bytes) if *bytes == chunk.bytes => {
                    sample.extend((rand::random::<f64>() < share).then_some(chunk))
                }
                Some(_) => found
                    .damage
                    .push(self.damaged(&chunk.object, ALTERED, chunks::REMEDY)),
                None => found
                    .damage
                    .push(self.damaged(&chunk.object, MISSING, chunks::REMEDY)),
            }
        }
        found.chunks_read = sample.len();
        job.expect(sample.iter().map(|chunk| chunk.bytes).sum());
        let read = in_parallel(&sample, |chunk| {
            job.pace(chunk.bytes)?;
            damage_apart(self.read_chunk(chunk).map(drop)).inspect(|_| job.advance(chunk.bytes))
        })?;
        found
            .damage
            .extend(read.into_iter().filter_map(Result::err));
        Ok(())
    }

    fn verify_archive(
        &self,
        backups: &[Backup],
        segments: &[String],
        job: &Job,
        found: &mut Verification,
    ) -> Result<()> {
        found.segments = segments.len();
        // For each line, the entry up to which the oldest backup and the segments so far are unbroken.
        let mut reached: HashMap<String, u64> = HashMap::new();
        for snapshot in backups.iter().rev().flat_map(|backup| &backup.snapshots) {
            reached.insert(snapshot.line.clone(), snapshot.index);
        }
        for window in segments.chunks(WINDOW) {
            job.check()?;
            let read = in_parallel(window, |name| damage_apart(self.read_segment(name)))?;
            for (name, segment) in window.iter().zip(read) {
                let Segment {
                    previous, records, ..
                } = match segment {
                    Ok(segment) => segment,
                    Err(error) => {
                        found.damage.push(error);
                        continue;
                    }
                };
                let mut has_hole = false;
                for record in records {
                    if let Some(reached) = reached.get_mut(&record.line) {
                        // A run that begins later is a gap that the archiver knew of, and has closed with a backup.
                        has_hole |= record.after > *reached && record.since <= *reached;
                        *reached = record.last.max(*reached);
                    }
                }
                match previous.filter(|_| has_hole) {
                    // A damaged one is reported already.
                    Some(previous)
                        if segments.binary_search(&previous).is_ok()
                            && !found.damage.is_empty() => {}
                    Some(previous) if segments.binary_search(&previous).is_err() => found
                        .damage
                        .push(self.damaged(&previous, MISSING, segment::REMEDY)),
                    _ if has_hole => found.damage.push(self.damaged(
                        name,
                        "follows a missing segment",
                        segment::REMEDY,
                    )),
                    _ => {}
                }
            }
        }
        Ok(())
    }
}
