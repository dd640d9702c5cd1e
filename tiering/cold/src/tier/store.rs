//! Reads cold files from object stores, checks them against the hashes of the log, and keeps what was read for a while.

use std::fs::File;
use std::io::{Read as _, Seek as _, SeekFrom};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use bytes::Bytes;
use foldhash::HashMap;
use parking_lot::Mutex;
use retrograph_admission::without_slot;
use retrograph_errors::chain;
use retrograph_graph::cold::{
    Block, ColdError, ColdFile, ColdReader, FileIndex, KeptFiles, MEMBERS,
};
use retrograph_graph::ids::SystemTime;
use retrograph_graph::{Graph, Reads};
use retrograph_objects::{Credentials, ObjectError, Objects, directory_of};
use retrograph_server::{
    ColdPlace, ColdStatistics, ColdTier, ColdTierError, Database, Holder, Remainder,
};
use sha2::{Digest as _, Sha256};

use super::cache::Cache;
use super::cipher::{content_bytes, content_of, stored_range};
use super::decode::Layout;
use super::footer::Malformed;
use super::holders::HOLDERS;
use super::mover::TierError;

/// The bounds of the cache of decoded footers and blocks.
#[derive(Clone, Copy, Debug)]
pub struct CacheSettings {
    /// How much memory it may take.
    pub bytes_max: usize,
    /// For how long something is used after it was read.
    pub time_to_live: Duration,
}

impl Default for CacheSettings {
    fn default() -> Self {
        Self {
            bytes_max: 256 << 20,
            time_to_live: Duration::from_secs(600),
        }
    }
}

#[derive(Clone)]
enum Cached {
    Layout(Arc<Layout>),
    Block(Arc<Block>),
}

/// The hash of a file, and the number of a block or none for the footer.
type CacheKey = ([u8; 32], Option<usize>);

/// Access to the cold files of any number of graphs.
pub struct ColdStore {
    credentials: Credentials,
    credentials_file: Option<PathBuf>,
    /// A folder with copies of files, which are read in place of those in their stores.
    copies: Option<PathBuf>,
    stores: Mutex<HashMap<Arc<str>, Objects>>,
    cache: Mutex<Cache<CacheKey, Cached>>,
    requests: AtomicU64,
    bytes: AtomicU64,
    read_failures: AtomicU64,
    pub(super) move_failures: AtomicU64,
    /// How long a file stays in its store after its graph has ceased to name it.
    delete_after: Duration,
    /// Held while files are written or tidied.
    pub(super) working: Mutex<()>,
}

impl ColdStore {
    /// Reads with these credentials. No request is sent yet.
    #[must_use]
    pub fn new(credentials: Credentials, cache: CacheSettings) -> Self {
        Self {
            credentials,
            stores: Mutex::default(),
            cache: Mutex::new(Cache::new(cache.bytes_max, cache.time_to_live)),
            requests: AtomicU64::new(0),
            delete_after: Duration::ZERO,
            working: Mutex::default(),
            bytes: AtomicU64::new(0),
            read_failures: AtomicU64::new(0),
            move_failures: AtomicU64::new(0),
            credentials_file: None,
            copies: None,
        }
    }

    /// The same with more credentials from a file, which is read again whenever a store has failed.
    #[must_use]
    pub fn with_credentials_file(self, credentials_file: Option<PathBuf>) -> Self {
        Self {
            credentials_file,
            ..self
        }
    }

    /// The same for a backup, which has its own copies of files in a folder.
    #[must_use]
    pub fn with_copies(self, folder: PathBuf) -> Self {
        Self {
            copies: Some(folder),
            ..self
        }
    }

    /// The same where files stay for a time after their graphs have let go of them.
    #[must_use]
    pub fn deleting_after(self, delete_after: Duration) -> Self {
        Self {
            delete_after,
            ..self
        }
    }

    /// Forgets all that was read.
    pub fn empty_cache(&self) {
        self.cache.lock().clear();
    }

    fn credentials(&self) -> Result<Credentials, ObjectError> {
        let credentials = self.credentials.clone();
        match &self.credentials_file {
            Some(path) => credentials.with_file(path),
            None => Ok(credentials),
        }
    }

    /// When a file is due to be deleted that a graph has let go of at an instant.
    pub(super) fn due_after(&self, instant: SystemTime) -> SystemTime {
        let delay = self.delete_after.as_micros().try_into().unwrap_or(i64::MAX);
        SystemTime(instant.0.saturating_add(delay))
    }

    /// Has the next request to each store read the credentials again.
    pub(super) fn reconnect(&self) {
        self.stores.lock().clear();
    }

    /// The object store at a URL. A directory is created if `creates` says so.
    pub(super) fn objects(&self, url: &str, creates: bool) -> Result<Objects, ObjectError> {
        let known = self.stores.lock().get(url).cloned();
        let objects =
            known.map_or_else(|| Objects::open(url, &self.credentials()?, creates), Ok)?;
        if creates {
            mark_as_used(url);
        }
        self.stores.lock().insert(url.into(), objects.clone());
        Ok(objects)
    }

    /// The object store at a URL that has been used before. A directory that is not mounted must not look like an empty store, so it
    /// has to have the folder of the lists, which stays when the last list is removed, or some of the `files` that it is to have.
    pub(super) fn used(&self, url: &str, files: &[Arc<ColdFile>]) -> Result<Objects, ObjectError> {
        let objects = self.objects(url, false)?;
        let names = files.iter().filter(|file| *file.store == *url);
        let mut names = names.map(|file| &*file.name).chain([HOLDERS]);
        match directory_of(url).is_none_or(|it| names.any(|name| it.join(name).exists())) {
            true => Ok(objects),
            false => Err(ObjectError::Open {
                url: url.to_owned(),
                cause: format!(
                    "it has no folder `{HOLDERS}`, so it is not the store that was used; mount its volume"
                ),
            }),
        }
    }

    /// Reads a range of the content of a file.
    pub(super) fn content(
        &self,
        file: &ColdFile,
        range: Range<u64>,
        kept: &KeptFiles,
    ) -> Result<Vec<u8>, ColdError> {
        let stored = match file.is_kept() {
            true => kept.read(file, stored_range(file, &range))?,
            false => self.fetch(file, stored_range(file, &range))?,
        };
        content_of(file, &range, stored).map_err(|error| damaged(file, &error))
    }

    /// Reads some stored bytes of a file from its copy if there is one, and else from its store.
    fn fetch(&self, file: &ColdFile, range: Range<u64>) -> Result<Vec<u8>, ColdError> {
        let copy = self
            .copies
            .as_ref()
            .and_then(|folder| File::open(folder.join(file.copy_name())).ok());
        let Some(mut copy) = copy else {
            return self.request(file, range);
        };
        let mut bytes = vec![0; (range.end - range.start) as usize];
        let read = copy
            .seek(SeekFrom::Start(range.start))
            .and_then(|_| copy.read_exact(&mut bytes));
        read.map_err(|error| {
            damaged(
                file,
                &format!("its copy {} cannot be read: {error}", file.copy_name()).into(),
            )
        })?;
        Ok(bytes)
    }

    fn request(&self, file: &ColdFile, range: Range<u64>) -> Result<Vec<u8>, ColdError> {
        Reads::count_cold_request(range.end - range.start);
        self.requests.fetch_add(1, Ordering::Relaxed);
        self.bytes
            .fetch_add(range.end - range.start, Ordering::Relaxed);
        let objects = self.objects(&file.store, false);
        let found = objects
            .and_then(|objects| without_slot(|| objects.get_range(&file.name, range, file.bytes)));
        match found {
            Ok(Some(bytes)) => Ok(bytes.into()),
            Ok(None) => Err(ColdError::Damaged {
                file: file.url(),
                problem: "is missing".to_owned(),
            }),
            Err(error @ ObjectError::OtherSize { .. }) => Err(damaged(file, &error.into())),
            Err(error) => {
                self.reconnect();
                Err(ColdError::Unreachable {
                    file: file.url(),
                    cause: chain(&error),
                })
            }
        }
    }

    fn layout(&self, file: &ColdFile, kept: &KeptFiles) -> Result<Arc<Layout>, ColdError> {
        let key = (file.sha256, None);
        if let Some(Cached::Layout(layout)) = self.cache.lock().get(key, Instant::now()) {
            return Ok(layout);
        }
        let end = content_bytes(file);
        let tail = self.content(file, end.saturating_sub(file.index_bytes)..end, kept)?;
        let layout = Arc::new(layout_of(file, &tail)?);
        self.cache.lock().put(
            key,
            Cached::Layout(Arc::clone(&layout)),
            layout.bytes,
            Instant::now(),
        );
        Ok(layout)
    }

    /// Reads a whole file from its store, checks all its hashes, and visits its blocks. Neither the cache nor a copy is used.
    ///
    /// # Errors
    /// The file cannot be read, or is not the one that the log names.
    pub fn read_back(
        &self,
        file: &ColdFile,
        visit: &mut dyn FnMut(&Block),
    ) -> Result<(), ColdError> {
        pass_blocks(file, self.request(file, 0..file.bytes)?, visit)
    }
}

/// The content of a whole file, from its stored bytes.
pub(super) fn whole_content(file: &ColdFile, stored: Vec<u8>) -> Result<Vec<u8>, ColdError> {
    check_hash(file, &stored)?;
    content_of(file, &(0..content_bytes(file)), stored).map_err(|error| damaged(file, &error))
}

/// Checks all hashes of a file, and visits its blocks.
pub(super) fn pass_blocks(
    file: &ColdFile,
    stored: Vec<u8>,
    visit: &mut dyn FnMut(&Block),
) -> Result<(), ColdError> {
    let bytes = Bytes::from(whole_content(file, stored)?);
    let layout = layout_of(
        file,
        &bytes[bytes.len().saturating_sub(file.index_bytes as usize)..],
    )?;
    for number in 0..layout.index.blocks.len() {
        let block = layout.range(number).and_then(|range| {
            let piece = bytes
                .get(range.start as usize..range.end as usize)
                .ok_or("a block lies outside of it")?;
            layout.block(number, bytes.slice_ref(piece))
        });
        visit(&block.map_err(|error| damaged(file, &error))?);
    }
    Ok(())
}

pub(super) fn check_hash(file: &ColdFile, bytes: &[u8]) -> Result<(), ColdError> {
    match Sha256::digest(bytes)[..] == file.sha256 {
        true => Ok(()),
        false => Err(damaged(file, &"it has the wrong hash".into())),
    }
}

fn layout_of(file: &ColdFile, tail: &[u8]) -> Result<Layout, ColdError> {
    if Sha256::digest(tail)[..] != file.index_sha256 {
        return Err(damaged(file, &"its footer has the wrong hash".into()));
    }
    Layout::decode(file.table, tail).map_err(|error| damaged(file, &error))
}

pub(super) fn damaged(file: &ColdFile, cause: &Malformed) -> ColdError {
    ColdError::Damaged {
        file: file.url(),
        problem: format!("is damaged or was replaced: {cause}"),
    }
}

impl ColdStore {
    fn cached_block(
        &self,
        file: &ColdFile,
        number: usize,
        kept: &KeptFiles,
    ) -> Result<Arc<Block>, ColdError> {
        let key = (file.sha256, Some(number));
        if let Some(Cached::Block(block)) = self.cache.lock().get(key, Instant::now()) {
            return Ok(block);
        }
        let layout = self.layout(file, kept)?;
        let range = layout
            .range(number)
            .map_err(|error| damaged(file, &error))?;
        let bytes = self.content(file, range, kept)?.into();
        let block = Arc::new(
            layout
                .block(number, bytes)
                .map_err(|error| damaged(file, &error))?,
        );
        self.cache.lock().put(
            key,
            Cached::Block(Arc::clone(&block)),
            block.bytes(),
            Instant::now(),
        );
        Ok(block)
    }

    fn counted<T>(&self, read: Result<T, ColdError>) -> Result<T, ColdError> {
        self.read_failures
            .fetch_add(read.is_err().into(), Ordering::Relaxed);
        read
    }
}

impl ColdReader for ColdStore {
    fn index(&self, file: &ColdFile, kept: &KeptFiles) -> Result<Arc<FileIndex>, ColdError> {
        Ok(Arc::clone(&self.counted(self.layout(file, kept))?.index))
    }

    fn block(
        &self,
        file: &ColdFile,
        number: usize,
        kept: &KeptFiles,
    ) -> Result<Arc<Block>, ColdError> {
        self.counted(self.cached_block(file, number, kept))
    }
}

/// Makes the folder by which a directory is [known](ColdStore::used) again. If that fails, so does the first write.
fn mark_as_used(url: &str) {
    if let Some(directory) = directory_of(url) {
        let _ = std::fs::create_dir(directory.join(HOLDERS));
    }
}

impl ColdTier for ColdStore {
    fn check(&self, place: &ColdPlace) -> Result<(), ColdTierError> {
        if place.is_of_members() {
            return Ok(());
        }
        let data = self
            .copies
            .as_deref()
            .and_then(|copies| copies.parent()?.canonicalize().ok());
        if let Some(directory) = directory_of(&place.url)
            && (directory.parent().is_none()
                || data.is_some_and(|data| directory.starts_with(data)))
        {
            let problem = "a cold store needs a directory of its own, outside the data directory; to keep the files there, use `--store members`";
            return Err(ColdTierError::Store(problem.into()));
        }
        if directory_of(&place.url).is_some_and(|directory| directory.is_file()) {
            let problem = format!("{} is a file; a cold store needs a directory", place.url);
            return Err(ColdTierError::Store(problem.into()));
        }
        let checked = self
            .credentials()
            .and_then(|credentials| Objects::check(&place.url, &credentials));
        checked.map_err(|error| ColdTierError::Store(error.into()))?;
        mark_as_used(&place.url);
        Ok(())
    }

    fn keep_redacted(&self, holder: &Holder) -> Result<(), ColdTierError> {
        Ok(self.rewrite_on_members(holder)?)
    }

    fn read_file(&self, file: &ColdFile) -> Result<Vec<u8>, ColdError> {
        let read = self
            .fetch(file, 0..file.bytes)
            .and_then(|bytes| check_hash(file, &bytes).map(|()| bytes));
        self.counted(read)
    }

    fn adopt(
        &self,
        holder: &Holder,
        copies: &Path,
        place: Option<&ColdPlace>,
    ) -> Result<(), ColdTierError> {
        let adopted = match self.adopt_files(holder, copies, place) {
            // The loss of a store is a reason for a restore. The files move back once the store can be used again.
            Err(
                error @ (TierError::Object(_) | TierError::Cold(ColdError::Unreachable { .. })),
            ) if copies.is_dir() => self
                .adopt_files(holder, copies, Some(&ColdPlace::at(MEMBERS)))
                .or(Err(error)),
            adopted => adopted,
        };
        Ok(adopted?)
    }

    fn scrub(
        &self,
        database: &Database,
        group: u64,
        go_on: &dyn Fn() -> bool,
    ) -> Result<(), ColdTierError> {
        self.replace_outdated(database, group, go_on)
            .map_err(ColdTierError::from)
    }

    fn remainders(
        &self,
        database: &Database,
        graphs: &[&Arc<Graph>],
        before: SystemTime,
    ) -> Result<Vec<Remainder>, ColdTierError> {
        self.undeleted(database, graphs, before)
            .map_err(ColdTierError::from)
    }

    fn statistics(&self) -> ColdStatistics {
        ColdStatistics {
            requests: self.requests.load(Ordering::Relaxed),
            bytes: self.bytes.load(Ordering::Relaxed),
            read_failures: self.read_failures.load(Ordering::Relaxed),
            move_failures: self.move_failures.load(Ordering::Relaxed),
            cached_bytes: self.cache.lock().bytes(),
        }
    }
}
