//! The sorted files of bulk batches, and applying the entry that names them.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{ErrorKind, Write};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use super::checksums::{Algorithm, Checksum};
use super::periods::Periods;
use crate::error::GraphError;
use crate::ids::{ElementId, Version};
use crate::log::apply::{Change, Machine, Outcome, Stop};
use crate::log::commit::CommitHeader;
use crate::log::effect::{EffectRef, decode_effect};
use crate::log::replica::Replica;
use crate::schema::catalog::Catalog;
use crate::store::encoding::DecodeError;
use crate::store::encoding::record::RecordRef;
use crate::store::encoding::varint::Reader;
use crate::store::key_list::KeyList;
use crate::store::kv::{Family, SortedFile, StoreError, WriteBatch};
use crate::store::rows::entry::Touched;
use crate::store::rows::meta::{Statistic, token_key, token_value};
use crate::store::rows::{element_key, prefix_end, put_bytes, read_bytes, read_text};

/// The directory of a store's sorted files on their way.
const INGEST_DIRECTORY: &str = "ingest";

/// Where the files of a graph's bulk batches are; made if absent.
pub(super) fn ingest_directory(replica: &Replica) -> Result<PathBuf, GraphError> {
    let Some(directory) = replica.store.directory() else {
        return Ok(PathBuf::from(INGEST_DIRECTORY));
    };
    let directory = directory.join(INGEST_DIRECTORY);
    crate::store::kv::create_durably(&directory).map_err(|error| io_error(&directory, &error))?;
    Ok(directory)
}

pub(super) fn io_error(path: &Path, error: &std::io::Error) -> GraphError {
    let (path, detail) = (path.to_owned(), error.to_string());
    GraphError::Store(if error.kind() == ErrorKind::StorageFull {
        StoreError::NoSpace { path, detail }
    } else {
        StoreError::Failed { path, detail }
    })
}

/// The checksum of a sorted file; zero if the store keeps its files in memory.
pub(super) fn checksum(
    replica: &Replica,
    path: &Path,
    algorithm: Algorithm,
) -> Result<Checksum, GraphError> {
    if replica.store.directory().is_none() {
        return Ok(Checksum::default());
    }
    algorithm
        .checksum(path)
        .map_err(|error| io_error(path, &error))
}

fn has_checksum(replica: &Replica, path: &Path, expected: Checksum) -> Result<bool, GraphError> {
    Ok(checksum(replica, path, Algorithm::of(&expected))? == expected)
}

/// What the files hold, for other members.
pub(super) fn contents(files: &[SortedFile]) -> Result<Vec<u8>, GraphError> {
    let mut contents = Vec::new();
    for file in files {
        let bytes = fs::read(&file.path).map_err(|error| io_error(&file.path, &error))?;
        put_bytes(&bytes, &mut contents);
    }
    Ok(contents)
}

fn write_durably(path: &Path, bytes: &[u8]) -> std::io::Result<()> {
    let mut file = File::create(path)?;
    file.write_all(bytes)?;
    file.sync_all()
}

pub(super) fn remove_files(files: &[SortedFile]) {
    for file in files {
        // What cannot be removed now is removed when the graph is opened or led again.
        let _ = fs::remove_file(&file.path);
    }
}

/// What an ingest entry says.
pub(super) struct Plan<'a> {
    tokens: &'a [u8],
    pub counts: BTreeMap<Statistic, i64>,
    pub files: Vec<(Family, &'a str, Checksum)>,
    pub touched: Touched,
}

impl<'a> Plan<'a> {
    pub fn decode(bytes: &'a [u8]) -> Result<Self, DecodeError> {
        let mut reader = Reader::new(bytes);
        let tokens = read_bytes(&mut reader, "tokens")?;
        let mut counts = BTreeMap::new();
        for _ in 0..reader.count(7, "counts")? {
            let mut key = reader.take(6, "statistic")?.to_vec();
            key.extend_from_slice(&[0; 6]);
            let (statistic, _) = Statistic::read_key(&key)?;
            counts.insert(statistic, reader.varint("change")?.cast_signed());
        }
        let mut files = Vec::new();
        for _ in 0..reader.count(34, "files")? {
            let offset = reader.offset();
            let found = reader.u8("family")?;
            let family = Family::ALL.get(usize::from(found)).copied();
            let family = family.ok_or(DecodeError::Unknown {
                what: "family",
                found,
                offset,
            })?;
            let name = read_text(&mut reader, "file name")?;
            files.push((family, name, reader.array("checksum")?));
        }
        Ok(Self {
            tokens,
            counts,
            files,
            touched: Touched::decode(&mut reader)?,
        })
    }
}

impl Replica {
    /// Tells the store that a load goes on. If this or the end fails, files are only merged at another time.
    pub(super) fn note_batch(&self) {
        let mut last = self.last_batch.lock();
        if last.replace(Instant::now()).is_none() {
            let _ = self.store.set_loading(true);
        }
    }

    /// Tells the store that the load is over, if no batch has come for so long.
    pub(super) fn end_load(&self, idle: Duration) {
        let mut last = self.last_batch.lock();
        if last.take_if(|last| last.elapsed() >= idle).is_some() {
            let _ = self.store.set_loading(false);
        }
    }

    /// The files of a bulk batch. Those that this member does not have are made of the contents that came with the log.
    fn take_files(
        &self,
        planned: Vec<(Family, &str, Checksum)>,
        contents: Option<&[u8]>,
    ) -> Result<Vec<SortedFile>, Stop> {
        let directory = ingest_directory(self)?;
        let mut contents = contents.map(Reader::new);
        let mut files = Vec::with_capacity(planned.len());
        for (family, name, expected) in planned {
            let path = directory.join(name);
            let is_right = path.exists() && has_checksum(self, &path, expected)?;
            if let Some(contents) = &mut contents {
                let bytes = read_bytes(contents, "sorted file")?;
                if !is_right {
                    write_durably(&path, bytes).map_err(|error| io_error(&path, &error))?;
                }
            }
            if !is_right && !has_checksum(self, &path, expected)? {
                return Err(Stop::Graph(GraphError::corrupt(
                    format!("sorted file {}", path.display()),
                    "its checksum is not that of its log entry",
                )));
            }
            files.push(SortedFile { family, path });
        }
        Ok(files)
    }

    pub(crate) fn apply_ingest(
        &self,
        machine: &mut Machine,
        mut batch: WriteBatch,
        kind: u8,
        header: (&[u8], &CommitHeader),
        (periods, plan): (&[u8], &[u8]),
        contents: Option<&[u8]>,
    ) -> Result<(), Stop> {
        let version = header.1.version;
        let plan = Plan::decode(plan)?;
        let files = self.take_files(plan.files, contents)?;
        let mut catalog = None;
        let mut reader = Reader::new(plan.tokens);
        while reader.remaining() > 0 {
            let EffectRef::Token { kind, id, name } = decode_effect(&mut reader)? else {
                return Err(Stop::Diverged("a bulk batch changes the schema".to_owned()));
            };
            let changed = catalog.get_or_insert_with(|| Catalog::clone(&self.catalog.load()));
            if changed.add_token(kind, id, name, version)? {
                let value = token_value(version, name);
                batch.put(Family::Meta, &token_key(kind, id), &value);
            }
        }
        self.note_stated(version, &Periods::told(periods, header.1.time)?, &mut batch);
        self.note_batch();
        // Files are durable when they are taken over. Whatever else is in the store must be durable
        // before, or a crash would leave rows of this entry beside a state long before it.
        let ingesting = self.ingesting.lock();
        self.store.flush()?;
        self.begin_writing(version);
        self.store.ingest(&files)?;
        // Pages that nobody reads are not worth following so many changes.
        let followed =
            (self.page_cache.are_in_use()).then(|| Vec::from_iter(&plan.touched.elements));
        let outcome = Outcome {
            touched: plan.touched,
            counts: plan.counts,
            catalog,
            second_leaf: None,
        };
        self.finish_commit(machine, batch, kind, header, outcome)?;
        self.store.flush()?;
        drop(ingesting);
        remove_files(&files);
        match followed {
            Some(elements) => self.tell_of_created(version, &elements)?,
            None => {
                for observer in self.observers.load().iter() {
                    observer.ingested(version);
                }
            }
        }
        self.expect_pages();
        Ok(())
    }

    /// Tells observers of the elements that the last commit has made, which ascend.
    fn tell_of_created(&self, version: Version, elements: &[ElementId]) -> Result<(), Stop> {
        let mut rows = self
            .store
            .scan_once(Family::Element, &[], &prefix_end(&[]))?;
        let mut records = KeyList::default();
        for element in elements {
            let key = element_key(*element);
            if rows.key() != key {
                rows.seek(&key);
            }
            if rows.key() != key {
                rows.status()?;
                return Err(Stop::Diverged(format!("its files lack {element:?}")));
            }
            records.push(rows.value());
            rows.next();
        }
        let changes = elements.iter().enumerate().map(|(at, element)| {
            RecordRef::parse(records.get(at)).map(|record| Change {
                element: *element,
                before: None,
                after: Some(record),
            })
        });
        let changes = changes.collect::<Result<Vec<_>, _>>()?;
        for observer in self.observers.load().iter() {
            observer.committed(version, &changes);
        }
        Ok(())
    }

    /// Removes files of bulk batches that are applied, or of all if none can be on its way.
    pub(crate) fn clean_ingest_directory(&self, is_idle: bool) -> Result<(), GraphError> {
        let Some(directory) = self.store.directory() else {
            return Ok(());
        };
        let directory = directory.join(INGEST_DIRECTORY);
        let entries = match fs::read_dir(&directory) {
            Ok(entries) => entries,
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
            Err(error) => return Err(io_error(&directory, &error)),
        };
        let applied = self.latest();
        for entry in entries {
            let path = entry.map_err(|error| io_error(&directory, &error))?.path();
            let name = path.file_name().unwrap_or_default().to_string_lossy();
            let version = name
                .split('-')
                .next()
                .and_then(|version| version.parse().ok());
            if is_idle || version.is_some_and(|version: u64| version <= applied.0) {
                fs::remove_file(&path).map_err(|error| io_error(&path, &error))?;
            }
        }
        Ok(())
    }
}
