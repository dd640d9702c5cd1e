//! The files of a graph as chunks. A chunk that the repository has is not uploaded again.
//!
//! The store never changes a sorted file, so chunks of a fixed size find all that two backups have in common. The name of a
//! chunk ends with the time of its upload, so the same content can be uploaded again while an older object waits to be pruned.

use std::collections::HashMap;
use std::fs::{self, File, OpenOptions};
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use retrograph_objects::ObjectError;
use serde::{Deserialize, Serialize};

use crate::error::{BackupError, Result};
use crate::index::Snapshot;
use crate::job::{Job, in_parallel};
use crate::name;
use crate::repository::{ALTERED, Repository, to_json};

pub(crate) const CHUNKS: &str = "chunks";
const CHUNK_BYTES: u64 = 4 << 20;

pub(crate) const REMEDY: &str = "put it back from a copy, or delete it and make a new backup; to restore, choose another backup with --backup";

/// An object with a piece of a file.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Chunk {
    pub object: String,
    /// The size of the object.
    pub bytes: u64,
    /// Its version, in a bucket that keeps versions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<String>,
}

/// The keyed hash in the name of a chunk.
fn hash_of(object: &str) -> Option<&str> {
    Some(object.rsplit('/').next()?.split_once('_')?.0)
}

/// A file of a store.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct StoredFile {
    pub name: String,
    pub bytes: u64,
    pub chunks: Vec<Chunk>,
}

/// The pieces of files: the number of the file, and the offset in it.
fn pieces(files: &[StoredFile]) -> Vec<(usize, u64)> {
    let of_file = |(at, file): (usize, &StoredFile)| {
        (0..file.bytes.div_ceil(CHUNK_BYTES)).map(move |number| (at, number * CHUNK_BYTES))
    };
    files.iter().enumerate().flat_map(of_file).collect()
}

fn read_piece(path: &Path, offset: u64) -> Result<Vec<u8>> {
    let read = || {
        let (mut file, mut content) = (File::open(path)?, Vec::new());
        file.seek(SeekFrom::Start(offset))?;
        file.take(CHUNK_BYTES).read_to_end(&mut content)?;
        Ok(content)
    };
    read().map_err(BackupError::file("read", path))
}

/// Uploads files to a repository.
pub(crate) struct Uploader<'a> {
    pub repository: &'a Repository,
    pub job: &'a Job,
    /// The chunks that can be used again, by their hashes.
    known: Mutex<HashMap<String, Chunk>>,
    /// The chunks that were listed, and have not been tried yet.
    listed: Mutex<HashMap<String, Chunk>>,
    uploaded: AtomicU64,
}

impl<'a> Uploader<'a> {
    /// Finds the chunks that the repository has. Those of an interrupted backup are among them, so a backup resumes.
    pub(crate) fn new(
        repository: &'a Repository,
        job: &'a Job,
        renew_after: Option<Duration>,
    ) -> Result<Self> {
        let (condemned, mut known) = (repository.condemned()?, HashMap::new());
        for listed in repository.objects.list(CHUNKS)? {
            let is_fresh = name::time_of(&listed.name)
                .is_some_and(|time| renew_after.is_none_or(|limit| name::age(time) < limit));
            if let Some(hash) =
                hash_of(&listed.name).filter(|_| is_fresh && !condemned.contains_key(&listed.name))
            {
                known.insert(
                    hash.to_owned(),
                    Chunk {
                        object: listed.name.clone(),
                        bytes: listed.bytes,
                        version: None,
                    },
                );
            }
        }
        Ok(Self {
            repository,
            job,
            known: Mutex::default(),
            listed: Mutex::new(known),
            uploaded: AtomicU64::new(0),
        })
    }

    /// Uploads the files of a checkpoint, and notes them in its snapshot together with its cold files.
    pub(crate) fn upload(
        &self,
        directory: &Path,
        cold: Vec<StoredFile>,
        snapshot: &mut Snapshot,
    ) -> Result<()> {
        let mut files = files_in(directory).map_err(BackupError::file("read", directory))?;
        snapshot.bytes = files.iter().map(|file| file.bytes).sum();
        self.job.expect(snapshot.bytes);
        let pieces = pieces(&files);
        let chunks = in_parallel(&pieces, |(at, offset)| {
            let content = read_piece(&directory.join(&files[*at].name), *offset)?;
            self.store(&content)
                .inspect(|_| self.job.advance(content.len() as u64))
        })?;
        for ((at, _), chunk) in pieces.into_iter().zip(chunks) {
            files[at].chunks.push(chunk);
        }
        snapshot.bytes += cold.iter().map(|file| file.bytes).sum::<u64>();
        files.extend(cold);
        snapshot.manifest = self.store(&to_json(&files))?;
        snapshot.uploaded = self.uploaded.swap(0, Ordering::Relaxed);
        Ok(())
    }

    /// Stores the content of a whole file.
    pub(crate) fn store_all(&self, content: &[u8]) -> Result<Vec<Chunk>> {
        in_parallel(
            &Vec::from_iter(content.chunks(CHUNK_BYTES as usize)),
            |piece| self.store(piece),
        )
    }

    /// Chunks with the same content as some others, if all can be used again.
    pub(crate) fn reuse_all(&self, chunks: &[Chunk]) -> Result<Option<Vec<Chunk>>> {
        let reuse =
            |chunk: &Chunk| hash_of(&chunk.object).map_or(Ok(None), |hash| self.reuse(hash));
        chunks.iter().map(reuse).collect()
    }

    /// A listed chunk is tried first, because a lifecycle rule may have moved it to where a restore cannot read it.
    fn reuse(&self, hash: &str) -> Result<Option<Chunk>> {
        if let Some(known) = self.known.lock().get(hash) {
            return Ok(Some(known.clone()));
        }
        let Some(mut chunk) = self.listed.lock().get(hash).cloned() else {
            return Ok(None);
        };
        let objects = &self.repository.objects;
        match objects.get_range(&chunk.object, 0..1, chunk.bytes) {
            Ok(Some(_)) => {}
            Ok(None) | Err(ObjectError::Archived { .. } | ObjectError::OtherSize { .. }) => {
                return Ok(None);
            }
            Err(error) => return Err(error.into()),
        }
        if self.repository.is_versioned {
            chunk.version = objects.version(&chunk.object)?;
        }
        self.known.lock().insert(hash.to_owned(), chunk.clone());
        Ok(Some(chunk))
    }

    fn store(&self, content: &[u8]) -> Result<Chunk> {
        self.job.check()?;
        let (repository, hash) = (self.repository, self.repository.key.hash(content));
        if let Some(chunk) = self.reuse(&hash)? {
            return Ok(chunk);
        }
        let object = format!(
            "{CHUNKS}/{}/{hash}_{}",
            &hash[..2],
            name::unique(name::now())
        );
        let sealed = repository.seal(&object, content)?;
        let bytes = sealed.len() as u64;
        self.job.pace(bytes)?;
        let chunk = Chunk {
            version: repository.objects.create(&object, sealed)?,
            object,
            bytes,
        };
        self.uploaded.fetch_add(bytes, Ordering::Relaxed);
        self.known.lock().insert(hash, chunk.clone());
        Ok(chunk)
    }
}

/// The files of a store, without its lock and its diary.
fn files_in(directory: &Path) -> io::Result<Vec<StoredFile>> {
    let mut files = Vec::new();
    for entry in fs::read_dir(directory)? {
        let entry = entry?;
        let (name, metadata) = (
            entry.file_name().to_string_lossy().into_owned(),
            entry.metadata()?,
        );
        if metadata.is_file() && name != "LOCK" && !name.starts_with("LOG") {
            files.push(StoredFile {
                name,
                bytes: metadata.len(),
                chunks: Vec::new(),
            });
        }
    }
    files.sort_unstable_by(|one, other| one.name.cmp(&other.name));
    Ok(files)
}

impl Repository {
    pub(crate) fn read_chunk(&self, chunk: &Chunk) -> Result<Vec<u8>> {
        self.get(&chunk.object, chunk.version.as_deref(), REMEDY)
    }

    pub(crate) fn files_of(&self, snapshot: &Snapshot) -> Result<Vec<StoredFile>> {
        let is_sound = |file: &StoredFile| {
            Path::new(&file.name)
                .file_name()
                .is_some_and(|name| *name == *file.name)
                && file.chunks.len() as u64 == file.bytes.div_ceil(CHUNK_BYTES)
        };
        let files =
            serde_json::from_slice::<Vec<StoredFile>>(&self.read_chunk(&snapshot.manifest)?).ok();
        files
            .filter(|files| files.iter().all(is_sound))
            .ok_or_else(|| self.damaged(&snapshot.manifest.object, ALTERED, REMEDY))
    }

    /// All chunks that a snapshot needs.
    pub(crate) fn chunks_of(&self, snapshot: &Snapshot) -> Result<Vec<Chunk>> {
        let chunks = self
            .files_of(snapshot)?
            .into_iter()
            .flat_map(|file| file.chunks);
        Ok(chunks.chain([snapshot.manifest.clone()]).collect())
    }

    /// Writes the files of a snapshot into a directory, and returns their names. Pieces that are there already are kept, so a
    /// restore resumes.
    pub(crate) fn download(
        &self,
        snapshot: &Snapshot,
        directory: &Path,
        job: &Job,
    ) -> Result<Vec<String>> {
        let files = self.files_of(snapshot)?;
        fs::create_dir_all(directory).map_err(BackupError::file("create", directory))?;
        let open = |path: &Path| {
            OpenOptions::new()
                .write(true)
                .create(true)
                .truncate(false)
                .open(path)
        };
        let mut is_begun = Vec::new();
        for file in &files {
            let path = directory.join(&file.name);
            is_begun.push(path.exists());
            open(&path)
                .and_then(|opened| opened.set_len(file.bytes))
                .map_err(BackupError::file("write", &path))?;
        }
        job.expect(snapshot.bytes);
        in_parallel(&pieces(&files), |&(at, offset)| {
            job.check()?;
            let (path, chunk) = (
                directory.join(&files[at].name),
                &files[at].chunks[(offset / CHUNK_BYTES) as usize],
            );
            if !is_begun[at]
                || hash_of(&chunk.object) != Some(&self.key.hash(&read_piece(&path, offset)?))
            {
                job.pace(chunk.bytes)?;
                let content = self.read_chunk(chunk)?;
                let written = open(&path).and_then(|mut file| {
                    file.seek(SeekFrom::Start(offset))
                        .and_then(|_| file.write_all(&content))
                });
                written.map_err(BackupError::file("write", &path))?;
            }
            job.advance(CHUNK_BYTES.min(files[at].bytes - offset));
            Ok(())
        })?;
        Ok(files.into_iter().map(|file| file.name).collect())
    }
}
