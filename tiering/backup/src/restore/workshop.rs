//! The folder in which a restore works.
//!
//! ```text
//! LOCK          held while a restore runs
//! files/<id>/   the files of a snapshot as they are downloaded; kept after an interruption
//! segments/     the segments that were downloaded; kept as well
//! assembly/     the backup directory that is put together; begun anew each time
//! ```

use std::collections::HashMap;
use std::fs::{self, DirBuilder, File, TryLockError};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use retrograph_cold::tier::{CacheSettings, ColdStore};
use retrograph_lock::FileLock;
use retrograph_objects::Credentials;
use retrograph_server::{Assembly, COLD_FOLDER};

use super::RestoredGraph;
use super::plan::{Plan, Target};
use super::replay::Replay;
use crate::cold::{COLD_PREFIX, place_cold};
use crate::error::{BackupError, Result, damage_apart};
use crate::index::Snapshot;
use crate::job::{Job, in_parallel};
use crate::name::{self, CLOCK_MARGIN};
use crate::repository::Repository;
use crate::segment::Segment;

pub(super) const ASSEMBLY: &str = "assembly";
/// How many segments are downloaded ahead.
const WINDOW: usize = 8;

/// A restore in progress.
pub(super) struct Workshop<'a> {
    repository: &'a Repository,
    job: &'a Job,
    folder: &'a Path,
    /// The segments are listed once, so that no graph is newer than `system` while the archive still grows.
    segments: Vec<String>,
    pub assembly: Assembly,
}

pub(super) fn remove(path: &Path) -> Result<()> {
    match fs::remove_dir_all(path) {
        Err(error) if error.kind() != ErrorKind::NotFound => {
            Err(BackupError::file("remove", path)(error))
        }
        _ => Ok(()),
    }
}

impl<'a> Workshop<'a> {
    /// Does work in a folder, and removes the folder afterwards. It stays if the same work may succeed later.
    pub(super) fn run<T>(
        repository: &'a Repository,
        plan: &Plan,
        folder: &'a Path,
        job: &'a Job,
        work: impl FnOnce(Self) -> Result<T>,
    ) -> Result<T> {
        let _lock = lock(folder)?;
        let begin = || {
            remove(&folder.join(ASSEMBLY))?;
            let segments = repository.segments_from(plan.earliest() - CLOCK_MARGIN)?;
            Ok(Self {
                repository,
                job,
                folder,
                segments,
                assembly: Assembly::begin(&folder.join(ASSEMBLY))?,
            })
        };
        let result = begin().and_then(work);
        if !matches!(result, Err(BackupError::Cancelled | BackupError::Store(_))) {
            // The result says more than an error about what is left could.
            let _ = remove(folder);
        }
        result
    }

    /// Opens the files of a snapshot as a graph, in place of any other of its group, and checks its tree head.
    pub(super) fn load<'s>(
        &self,
        snapshot: &'s Snapshot,
        name: &str,
        target: Target,
    ) -> Result<Replay<'s>> {
        // Files of different snapshots share names, and an earlier attempt may have left links to them.
        let downloaded = self.folder.join("files").join(
            self.repository
                .key
                .hash(snapshot.manifest.object.as_bytes()),
        );
        let files = self.repository.download(snapshot, &downloaded, self.job)?;
        let place = self.assembly.place(snapshot.group);
        remove(&place)?;
        copy_store(&downloaded, &files, &place).map_err(BackupError::file("write into", &place))?;
        let copies = self.assembly_path().join(COLD_FOLDER);
        place_cold(&downloaded, &files, &copies)
            .map_err(BackupError::file("write into", &copies))?;
        let cold =
            ColdStore::new(Credentials::default(), CacheSettings::default()).with_copies(copies);
        let graph = self
            .assembly
            .open_with_cold(snapshot.group, Some(Arc::new(cold)))
            .map_err(BackupError::graph(name))?;
        if !snapshot.head.is_of(&graph) {
            return Err(BackupError::HeadDiffers {
                graph: name.to_owned(),
                leaves: snapshot.head.leaves,
                place: "its signed index".to_owned(),
            });
        }
        Ok(Replay::new(snapshot, name, graph, target))
    }

    /// Takes graphs as far towards their targets as the archive goes.
    pub(super) fn replay(&self, replays: &mut [Replay<'_>]) -> Result<()> {
        let start = replays
            .iter()
            .map(|replay| replay.snapshot.through - CLOCK_MARGIN)
            .min();
        let first = self
            .segments
            .partition_point(|segment| name::time_of(segment) < start);
        let by_line: HashMap<_, _> = replays
            .iter()
            .enumerate()
            .map(|(at, replay)| (replay.snapshot.line.clone(), at))
            .collect();
        for window in self.segments[first..].chunks(WINDOW) {
            if replays.iter().all(|replay| replay.is_over) {
                break;
            }
            let segments = in_parallel(window, |name| damage_apart(self.segment(name)))?;
            for (name, segment) in window.iter().zip(segments) {
                let segment = match segment {
                    Ok(segment) => segment,
                    Err(error) => {
                        replays
                            .iter_mut()
                            .for_each(|replay| replay.miss(name, &error));
                        continue;
                    }
                };
                let url = self.repository.objects.url_of(name);
                let hole = || match segment
                    .previous
                    .as_ref()
                    .filter(|previous| self.segments.binary_search(previous).is_err())
                {
                    Some(previous) => {
                        format!("{} is missing", self.repository.objects.url_of(previous))
                    }
                    None => format!("a segment before {url} is missing"),
                };
                for (record, entries) in segment.parts() {
                    if let Some(at) = by_line.get(&record.line) {
                        replays[*at].apply(record, &entries, &url, hole)?;
                    }
                }
            }
        }
        Ok(())
    }

    /// A segment. Each batch of graphs reads the archive, so it is kept on disk, where it is still encrypted.
    fn segment(&self, name: &str) -> Result<Segment> {
        self.job.check()?;
        let path = self
            .folder
            .join("segments")
            .join(name.rsplit('/').next().unwrap_or(name));
        let open = |object| Segment::decode(&self.repository.key.open(name, object)?);
        if let Some(segment) = fs::read(&path).ok().and_then(open) {
            return Ok(segment);
        }
        let Some(object) = self.repository.objects.get(name, None)? else {
            return self.repository.read_segment(name);
        };
        self.job.pace(object.bytes.len() as u64)?;
        fs::write(&path, &object.bytes).map_err(BackupError::file("write", &path))?;
        // The second attempt names the damage.
        open(object.bytes).map_or_else(|| self.repository.read_segment(name), Ok)
    }

    /// Makes a graph part of the backup directory as it is now.
    pub(super) fn add(&mut self, replay: Replay<'_>) -> Result<RestoredGraph> {
        let state = replay.state();
        self.assembly.add(
            replay.snapshot.group,
            &replay.name,
            replay.graph,
            state.through,
        )?;
        Ok(state)
    }

    pub(super) fn assembly_path(&self) -> PathBuf {
        self.folder.join(ASSEMBLY)
    }
}

fn lock(folder: &Path) -> Result<FileLock> {
    let mut builder = DirBuilder::new();
    #[cfg(unix)]
    std::os::unix::fs::DirBuilderExt::mode(&mut builder, 0o700);
    builder
        .recursive(true)
        .create(folder.join("segments"))
        .map_err(BackupError::file("create", folder))?;
    let file =
        File::create(folder.join("LOCK")).map_err(BackupError::file("write into", folder))?;
    match FileLock::exclusive(file) {
        Ok(lock) => Ok(lock),
        Err(TryLockError::WouldBlock) => Err(BackupError::Occupied {
            path: folder.to_owned(),
            why: "is in use by another restore",
        }),
        Err(TryLockError::Error(error)) => Err(BackupError::file("lock", folder)(error)),
    }
}

/// Copies the files of a store durably. Sorted files never change, so they are linked.
fn copy_store(from: &Path, files: &[String], to: &Path) -> io::Result<()> {
    fs::create_dir(to)?;
    for name in files.iter().filter(|name| !name.starts_with(COLD_PREFIX)) {
        let (from, to) = (from.join(name), to.join(name));
        if !name.ends_with(".sst") || fs::hard_link(&from, &to).is_err() {
            fs::copy(&from, &to)?;
        }
        File::open(&to)?.sync_all()?;
    }
    File::open(to)?.sync_all()
}
