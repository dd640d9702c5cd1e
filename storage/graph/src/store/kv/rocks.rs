//! The store on RocksDB: one instance per graph, six column families, no write-ahead log.
//!
//! The Raft log is the only log. Flushes are atomic over the families (also those that RocksDB
//! starts itself when buffers are full), so whatever a crash leaves is the state after one whole
//! batch, and its applied index says where replay begins.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use rocksdb::checkpoint::Checkpoint;
use rocksdb::{
    BlockBasedIndexType, BlockBasedOptions, BottommostLevelCompaction, Cache, ColumnFamily,
    ColumnFamilyDescriptor, CompactOptions, DB, DBCompressionType, DBRawIterator, ErrorKind,
    FlushOptions, IngestExternalFileOptions, LogLevel, Options, Range, ReadOptions,
    WriteBufferManager, WriteOptions, properties,
};

use super::purge::{MANIFEST_BYTES_MIN, OldFiles};
use super::table::{Compression, Refusal, TableWriter};
use super::write_behind::WriteBehind;
use super::{
    BatchStep, Family, OrderedStore, RowCursor, SortedFile, SortedFileWriter, StoreError,
    StoreStatistics, WriteBatch, sorted_batch,
};
use crate::read::counters::count_row;

const BLOCK_BYTES: usize = 16 << 10;
const HISTORY_BLOCK_BYTES: usize = 64 << 10;
/// Above the library's 3; measured to save bytes of history at a cost to compactions only.
const HISTORY_ZSTD_LEVEL: i32 = 9;
/// What the library takes where nothing is set: the window and strategy of the level.
const ZSTD_WINDOW_BITS: i32 = -14;
const ZSTD_STRATEGY: i32 = 0;
const ARENA_BYTES: usize = 128 << 10;
const WRITE_BUFFER_BYTES: usize = 32 << 20;
/// Log lines of RocksDB itself, which are kept for two runs.
const INFO_LOG_BYTES_MAX: usize = 1 << 20;
/// The disk that the list of files takes in advance. The library's 4 MiB are most of what a small graph takes.
const MANIFEST_STEP_BYTES: usize = 128 << 10;
/// Runs of this many deletions within a window mark a file of current or closed rows for compaction.
const DELETION_WINDOW: usize = 1024;
const DELETION_TRIGGER: usize = 512;
/// A cursor that passes so many deleted rows of a write buffer in one step has it flushed with the next write, so that
/// they can be compacted away. The crate has no setter for it.
const FLUSH_ON_DELETIONS: &str = "memtable_op_scan_flush_trigger=4096";
/// A write buffer remembers where it last put a key with the same first bytes, and searches from there: batches come sorted, and each
/// commit adds to several kinds of rows beside the last of the kind. The crate has no setter for it.
const INSERT_HINTS: &str = "memtable_insert_with_hint_prefix_extractor=capped:2";
/// How many files that overlap are merged: as RocksDB has it, and during a bulk load, whose files would else be rewritten
/// again and again.
const FILES_MERGED: i32 = 4;
const FILES_MERGED_IN_BULK: i32 = 128;
/// From how many files that overlap on writers are slowed, and stopped. Those of a bulk load come on top.
const FILES_SLOWING: i32 = 48;
const FILES_STOPPING: i32 = 64;
const FILES_MERGED_OPTION: &str = "level0_file_num_compaction_trigger";
/// The families in which the files of bulk batches overlap. Those of elements follow one another, and stay as they are.
const OVERLAPPING: [Family; 2] = [Family::Adjacency, Family::Index];

/// Memory and threads shared by all stores of a process.
#[derive(Clone)]
pub struct RocksResources {
    cache: Cache,
    write_buffers: WriteBufferManager,
}

impl RocksResources {
    /// The bytes of blocks in the cache, and those of write buffers.
    #[must_use]
    pub fn usage(&self) -> (usize, usize) {
        (self.cache.get_usage(), self.write_buffers.get_usage())
    }

    /// Resources of this many bytes for blocks and for write buffers.
    #[must_use]
    pub fn new(block_cache_bytes: usize, write_buffer_bytes: usize) -> Self {
        Self {
            cache: Cache::new_lru_cache(block_cache_bytes),
            write_buffers: WriteBufferManager::new_write_buffer_manager(write_buffer_bytes, false),
        }
    }
}

impl Default for RocksResources {
    fn default() -> Self {
        Self::new(512 << 20, 192 << 20)
    }
}

/// How a store is opened.
#[derive(Clone, Default)]
pub struct RocksOptions {
    /// What it shares with other stores.
    pub resources: RocksResources,
    /// Other options for all families, as RocksDB reads them from text; for measuring what ours are worth.
    pub changes: String,
    /// Whether it is opened for a bulk load, as if [told so](OrderedStore::set_loading). A merge that has begun cannot be stopped.
    pub is_loading: bool,
}

/// A store on disk.
pub struct RocksStore {
    db: Arc<DB>,
    path: PathBuf,
    options: RocksOptions,
    writes: WriteBehind<rocksdb::Error>,
}

impl RocksStore {
    /// Opens the store in a directory, creating both if absent.
    pub fn open(path: &Path, options: &RocksOptions) -> Result<Self, StoreError> {
        super::create_durably(path).map_err(|error| StoreError::Failed {
            path: path.to_owned(),
            detail: error.to_string(),
        })?;
        let mut database = Options::default();
        database.create_if_missing(true);
        database.create_missing_column_families(true);
        database.set_atomic_flush(true);
        database.set_paranoid_checks(true);
        database.set_write_buffer_manager(&options.resources.write_buffers);
        database.set_max_open_files(512);
        // At most 16 files are read on opening, for which the library would start some 200 threads.
        database.set_max_file_opening_threads(1);
        database.set_manifest_preallocation_size(MANIFEST_STEP_BYTES);
        database.set_max_manifest_file_size(MANIFEST_BYTES_MIN);
        database.set_max_background_jobs(2);
        database.set_keep_log_file_num(2);
        database.set_max_log_file_size(INFO_LOG_BYTES_MAX);
        // Beside small graphs, lines on each flush and compaction would outweigh the rows.
        database.set_log_level(LogLevel::Warn);
        database.set_stats_dump_period_sec(0);
        let families = Family::ALL.into_iter().map(|family| {
            let options = family_options(family, options)?;
            Ok(ColumnFamilyDescriptor::new(family.name(), options))
        });
        let db = families
            .collect::<Result<Vec<_>, _>>()
            .and_then(|families| DB::open_cf_descriptors(&database, path, families))
            .map_err(|error| store_error(path, error))?;
        let mut write_options = WriteOptions::default();
        write_options.disable_wal(true);
        write_options.set_memtable_insert_hint_per_batch(true);
        let db = Arc::new(db);
        let written = Arc::clone(&db);
        Ok(Self {
            db,
            path: path.to_owned(),
            options: options.clone(),
            writes: WriteBehind::new(move |batch| {
                written.write_opt(rows_of(batch, &written), &write_options)
            }),
        })
    }

    fn family(&self, family: Family) -> &ColumnFamily {
        handle(&self.db, family)
    }

    fn finish_writes(&self) -> Result<(), StoreError> {
        self.writes.finish().map_err(|error| self.error(error))
    }

    fn error(&self, error: rocksdb::Error) -> StoreError {
        store_error(&self.path, error)
    }
}

fn handle(db: &DB, family: Family) -> &ColumnFamily {
    db.cf_handle(family.name())
        .expect("all families are opened with the store")
}

/// A batch as RocksDB takes it.
fn rows_of(batch: &WriteBatch, db: &DB) -> rocksdb::WriteBatch {
    let mut rows = rocksdb::WriteBatch::with_capacity_bytes(batch.size() + 16 * batch.len() + 64);
    let handles = Family::ALL.map(|family| handle(db, family));
    for (family, step) in batch.steps() {
        let handle = handles[family as usize];
        match step {
            BatchStep::Put(key, value) => rows.put_cf(handle, key, value),
            BatchStep::Delete(key) => rows.delete_cf(handle, key),
            BatchStep::DeleteRange(lower, upper) if lower < upper => {
                rows.delete_range_cf(handle, lower, upper);
            }
            BatchStep::DeleteRange(..) => {}
        }
    }
    rows
}

fn family_options(family: Family, of: &RocksOptions) -> Result<Options, rocksdb::Error> {
    let mut blocks = block_options(family);
    blocks.set_block_cache(&of.resources.cache);
    blocks.set_cache_index_and_filter_blocks(true);
    blocks.set_pin_l0_filter_and_index_blocks_in_cache(true);
    let mut options = family_base_options().get_options_from_string(INSERT_HINTS)?;
    if matches!(family, Family::Element | Family::Adjacency | Family::Index) {
        options = options.get_options_from_string(FLUSH_ON_DELETIONS)?;
    }
    if !matches!(family, Family::Entry | Family::Meta) {
        options.add_compact_on_deletion_collector_factory(DELETION_WINDOW, DELETION_TRIGGER, 0.5);
    }
    let is_overlapping = OVERLAPPING.contains(&family);
    let of_load = if is_overlapping {
        FILES_MERGED_IN_BULK
    } else {
        0
    };
    options
        .set_level_zero_file_num_compaction_trigger(files_merged(is_overlapping && of.is_loading));
    options.set_level_zero_slowdown_writes_trigger(FILES_SLOWING + of_load);
    options.set_level_zero_stop_writes_trigger(FILES_STOPPING + of_load);
    options.set_block_based_table_factory(&blocks);
    if is_history(family) {
        options.set_bottommost_compression_options(
            ZSTD_WINDOW_BITS,
            HISTORY_ZSTD_LEVEL,
            ZSTD_STRATEGY,
            0,
            true,
        );
    }
    match of.changes.is_empty() {
        true => Ok(options),
        false => options.get_options_from_string(&of.changes),
    }
}

const fn files_merged(is_loading: bool) -> i32 {
    match is_loading {
        true => FILES_MERGED_IN_BULK,
        false => FILES_MERGED,
    }
}

/// How the files of a family are laid out.
fn block_options(family: Family) -> BlockBasedOptions {
    let mut blocks = BlockBasedOptions::default();
    blocks.set_format_version(6);
    // In pieces, so that a read whose index or filter is not in the cache does not fetch a megabyte.
    blocks.set_index_type(BlockBasedIndexType::TwoLevelIndexSearch);
    blocks.set_block_size(block_bytes(family));
    if !is_history(family) {
        blocks.set_bloom_filter(10.0, false);
        blocks.set_partition_filters(true);
    }
    blocks
}

fn block_bytes(family: Family) -> usize {
    match is_history(family) {
        true => HISTORY_BLOCK_BYTES,
        false => BLOCK_BYTES,
    }
}

/// Whether the rows of a family are written once and asked for seldom, so that their size counts for
/// more than the time to unpack a block.
fn is_history(family: Family) -> bool {
    matches!(family, Family::Closed | Family::Entry)
}

/// What all families have in common.
fn family_base_options() -> Options {
    let mut options = Options::default();
    options.set_write_buffer_size(WRITE_BUFFER_BYTES);
    options.set_arena_block_size(ARENA_BYTES);
    options.set_compression_type(DBCompressionType::Lz4);
    options.set_bottommost_compression_type(DBCompressionType::Zstd);
    options.set_level_compaction_dynamic_level_bytes(true);
    options
}

fn store_error(path: &Path, error: rocksdb::Error) -> StoreError {
    let kind = error.kind();
    let path = path.to_owned();
    let detail = error.into_string();
    if detail.contains("No space left") {
        StoreError::NoSpace { path, detail }
    } else if detail.contains("lock file") || detail.contains("lock hold") {
        StoreError::Locked { path, detail }
    } else if kind == ErrorKind::Corruption || detail.contains("Corruption") {
        StoreError::Corrupt { path, detail }
    } else {
        StoreError::Failed { path, detail }
    }
}

impl RocksStore {
    /// Takes in sorted files, which stay where they are until the caller knows the ingest to be durable.
    ///
    /// RocksDB unlinks a file that it moves, so it gets hard links of its own. Some file systems have none, and
    /// there it copies the files.
    fn ingest_by(
        &self,
        files: &[SortedFile],
        hard_link: impl Fn(&Path, &Path) -> std::io::Result<()>,
    ) -> Result<(), StoreError> {
        self.finish_writes()?;
        let remove = |link: &PathBuf| match std::fs::remove_file(link) {
            Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
                Err(self.io_error(link, &error))
            }
            _ => Ok(()),
        };
        for family in Family::ALL {
            let of_family = files.iter().filter(|file| file.family == family);
            let paths: Vec<PathBuf> = of_family.map(|file| file.path.clone()).collect();
            if paths.is_empty() {
                continue;
            }
            let links: Vec<_> = paths
                .iter()
                .map(|path| path.with_extension("taken"))
                .collect();
            links.iter().try_for_each(remove)?;
            let mut pairs = paths.iter().zip(&links);
            let is_linked = pairs.all(|(path, link)| hard_link(path, link).is_ok());
            if !is_linked {
                links.iter().try_for_each(remove)?;
            }
            let mut options = IngestExternalFileOptions::default();
            options.set_move_files(is_linked);
            let taken = if is_linked { links } else { paths };
            self.db
                .ingest_external_file_cf_opts(self.family(family), &options, taken)
                .map_err(|error| self.error(error))?;
        }
        Ok(())
    }
}

impl OrderedStore for RocksStore {
    fn get_with(
        &self,
        family: Family,
        key: &[u8],
        read: &mut dyn FnMut(&[u8]),
    ) -> Result<bool, StoreError> {
        count_row();
        let left = self.writes.with_pending(|batches| {
            sorted_batch::get(batches, family, key).map(|left| left.map(<[u8]>::to_vec))
        });
        if let Some(left) = left {
            return Ok(left.as_deref().map(read).is_some());
        }
        let found = self
            .db
            .get_pinned_cf(self.family(family), key)
            .map_err(|error| self.error(error))?;
        Ok(found.map(|value| read(&value)).is_some())
    }

    fn scan(
        &self,
        family: Family,
        lower: &[u8],
        upper: &[u8],
        reverse: bool,
    ) -> Result<Box<dyn RowCursor + '_>, StoreError> {
        Ok(self.cursor(family, lower..upper, reverse, true))
    }

    fn scan_once(
        &self,
        family: Family,
        lower: &[u8],
        upper: &[u8],
    ) -> Result<Box<dyn RowCursor + '_>, StoreError> {
        Ok(self.cursor(family, lower..upper, false, false))
    }

    fn write(&self, batch: WriteBatch) -> Result<(), StoreError> {
        self.writes.write(batch).map_err(|error| self.error(error))
    }

    fn flush(&self) -> Result<(), StoreError> {
        self.finish_writes()?;
        let mut options = FlushOptions::default();
        options.set_wait(true);
        let handles = Family::ALL.map(|family| self.family(family));
        self.db
            .flush_cfs_opt(&handles, &options)
            .map_err(|error| self.error(error))
    }

    fn checkpoint(&self, directory: &Path) -> Result<Arc<dyn OrderedStore>, StoreError> {
        self.finish_writes()?;
        let checkpoint = Checkpoint::new(&self.db).map_err(|error| self.error(error))?;
        // Without a log of its own, the store flushes what is in memory first.
        let made = checkpoint.create_checkpoint(directory);
        made.map_err(|error| self.error(error))?;
        // A hard link to a symbolic link is a symbolic link.
        super::own_files(directory).map_err(|error| self.io_error(directory, &error))?;
        Ok(Arc::new(Self::open(directory, &self.options)?))
    }

    fn write_sorted(
        &self,
        family: Family,
        path: &Path,
    ) -> Result<Box<dyn SortedFileWriter + '_>, StoreError> {
        let compression = match OVERLAPPING.contains(&family) {
            // Packed for good when it is merged.
            true => Compression::Lz4,
            false => Compression::Zstd,
        };
        let writer = TableWriter::create(path, block_bytes(family), compression)
            .map_err(|error| self.io_error(path, &error))?;
        let path = path.to_owned();
        Ok(Box::new(RocksFileWriter {
            writer,
            file: SortedFile { family, path },
            store: self,
        }))
    }

    fn ingest(&self, files: &[SortedFile]) -> Result<(), StoreError> {
        self.ingest_by(files, |file, link| std::fs::hard_link(file, link))
    }

    fn set_loading(&self, is_loading: bool) -> Result<(), StoreError> {
        if self.options.changes.contains(FILES_MERGED_OPTION) {
            return Ok(());
        }
        let files = files_merged(is_loading).to_string();
        let option = [(FILES_MERGED_OPTION, files.as_str())];
        let set = |family| self.db.set_options_cf(self.family(family), &option);
        OVERLAPPING
            .into_iter()
            .try_for_each(set)
            .map_err(|error| self.error(error))
    }

    fn compact(&self, family: Family) -> Result<(), StoreError> {
        self.finish_writes()?;
        let mut options = CompactOptions::default();
        options.set_bottommost_level_compaction(BottommostLevelCompaction::Force);
        self.db
            .compact_range_cf_opt(self.family(family), None::<&[u8]>, None::<&[u8]>, &options);
        Ok(())
    }

    fn purge(&self, families: &[Family], go_on: &dyn Fn() -> bool) -> Result<bool, StoreError> {
        let failed = |error| self.error(error);
        self.flush()?;
        // A cursor may hold a file that an earlier compaction has replaced.
        let mut old = OldFiles::default();
        old.add(&self.path, "sst")
            .map_err(|error| self.io_error(&self.path, &error))?;
        let mut spared = self.db.live_files().map_err(failed)?;
        spared.retain(|file| {
            families
                .iter()
                .all(|it| it.name() != file.column_family_name)
        });
        old.spare(|path| {
            let mut names = spared.iter().map(|file| file.name.trim_start_matches('/'));
            names.any(|name| path.ends_with(name))
        });
        for &family in families {
            if !go_on() {
                return Ok(false);
            }
            old.rewrite(&self.db, family.name(), self.family(family))
                .map_err(failed)?;
        }
        let meta = self.family(Family::Meta);
        old.replace_manifest(&self.db, meta).map_err(failed)?;
        old.rewrite(&self.db, Family::Meta.name(), meta)
            .map_err(failed)?;
        // A full disk shows here.
        self.flush()?;
        Ok(old.are_gone())
    }

    fn approximate_size(
        &self,
        family: Family,
        lower: &[u8],
        upper: &[u8],
    ) -> Result<u64, StoreError> {
        let sizes = self
            .db
            .get_approximate_sizes_cf(self.family(family), &[Range::new(lower, upper)]);
        Ok(sizes.first().copied().unwrap_or(0))
    }

    fn directory(&self) -> Option<&Path> {
        Some(&self.path)
    }

    fn statistics(&self) -> Option<StoreStatistics> {
        let of_store = |name| self.db.property_int_value(name).ok().flatten();
        let of_families = |name| -> u64 {
            let values = Family::ALL.iter().map(|family| {
                let value = self.db.property_int_value_cf(self.family(*family), name);
                value.ok().flatten().unwrap_or(0)
            });
            values.sum()
        };
        Some(StoreStatistics {
            memtable_bytes: of_families(properties::CUR_SIZE_ALL_MEM_TABLES),
            file_bytes: of_families(properties::TOTAL_SST_FILES_SIZE),
            rows: of_families(properties::ESTIMATE_NUM_KEYS),
            pending_compaction_bytes: of_families(properties::ESTIMATE_PENDING_COMPACTION_BYTES),
            running_compactions: of_store(properties::NUM_RUNNING_COMPACTIONS).unwrap_or(0),
            background_errors: of_store(properties::BACKGROUND_ERRORS).unwrap_or(0),
            is_write_stopped: of_store(properties::IS_WRITE_STOPPED).unwrap_or(0) > 0,
        })
    }
}

impl RocksStore {
    /// A cursor over all that was written, the pending batches included.
    fn cursor(
        &self,
        family: Family,
        keys: std::ops::Range<&[u8]>,
        reverse: bool,
        fills_cache: bool,
    ) -> Box<dyn RowCursor + '_> {
        count_row();
        let (start, end) = (keys.start, keys.end);
        let mut options = ReadOptions::default();
        options.fill_cache(fills_cache);
        options.set_iterate_lower_bound(start);
        options.set_iterate_upper_bound(end);
        let (mut rows, pending) = self.writes.with_pending(|batches| {
            let rows = self.db.raw_iterator_cf_opt(self.family(family), options);
            (rows, batches.to_vec())
        });
        if start >= end {
            // RocksDB's answer to an empty range is unspecified; a seek past the end is not.
            rows.seek(end);
        } else if reverse {
            rows.seek_to_last();
        } else {
            rows.seek(start);
        }
        let stored = Box::new(RocksCursor {
            is_valid: rows.valid(),
            rows,
            reverse,
            path: &self.path,
        });
        sorted_batch::over(pending, stored, family, keys, reverse)
    }

    fn io_error(&self, path: &Path, error: &std::io::Error) -> StoreError {
        let detail = format!("{}: {error}", path.display());
        let path = self.path.clone();
        if error.kind() == std::io::ErrorKind::StorageFull {
            StoreError::NoSpace { path, detail }
        } else {
            StoreError::Failed { path, detail }
        }
    }
}

struct RocksCursor<'a> {
    rows: DBRawIterator<'a>,
    /// Kept here, since it is asked several times for each row.
    is_valid: bool,
    reverse: bool,
    path: &'a Path,
}

impl RowCursor for RocksCursor<'_> {
    fn valid(&self) -> bool {
        self.is_valid
    }

    fn key(&self) -> &[u8] {
        self.rows.key().unwrap_or(&[])
    }

    fn value(&self) -> &[u8] {
        self.rows.value().unwrap_or(&[])
    }

    fn next(&mut self) {
        if !self.is_valid {
            return;
        }
        count_row();
        if self.reverse {
            self.rows.prev();
        } else {
            self.rows.next();
        }
        self.is_valid = self.rows.valid();
    }

    fn seek(&mut self, key: &[u8]) {
        count_row();
        if self.reverse {
            self.rows.seek_for_prev(key);
        } else {
            self.rows.seek(key);
        }
        self.is_valid = self.rows.valid();
    }

    fn status(&self) -> Result<(), StoreError> {
        self.rows
            .status()
            .map_err(|error| store_error(self.path, error))
    }
}

/// A sorted file in RocksDB's table format.
struct RocksFileWriter<'s> {
    writer: TableWriter,
    file: SortedFile,
    store: &'s RocksStore,
}

impl RocksFileWriter<'_> {
    fn error(&self, refusal: Refusal) -> StoreError {
        let path = &self.file.path;
        match refusal {
            Refusal::Unsorted => StoreError::Unsorted { path: path.clone() },
            Refusal::Io(error) => self.store.io_error(path, &error),
        }
    }
}

impl SortedFileWriter for RocksFileWriter<'_> {
    fn leave_filters_out(&mut self) {
        self.writer.leave_filters_out();
    }

    fn put(&mut self, key: &[u8], value: &[u8]) -> Result<(), StoreError> {
        self.writer
            .put(key, value)
            .map_err(|refusal| self.error(refusal))
    }

    fn put_all(&mut self, keys: &[u8], length: usize, value: &[u8]) -> Result<(), StoreError> {
        let put = self.writer.put_all(keys.chunks(length), value);
        put.map_err(|refusal| self.error(refusal))
    }

    fn finish(self: Box<Self>) -> Result<SortedFile, StoreError> {
        let finished = self.writer.finish();
        finished.map_err(|error| self.store.io_error(&self.file.path, &error))?;
        Ok(self.file)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sorted_files_are_taken_in_where_there_are_no_hard_links() {
        let folder = tempfile::tempdir().unwrap();
        let store =
            RocksStore::open(&folder.path().join("store"), &RocksOptions::default()).unwrap();
        let (family, path) = (Family::Index, folder.path().join("rows.sst"));
        let mut writer = store.write_sorted(family, &path).unwrap();
        writer.put(b"key", b"value").unwrap();
        writer.finish().unwrap();
        let refused = |_: &Path, _: &Path| Err(std::io::ErrorKind::PermissionDenied.into());
        let file = SortedFile {
            family,
            path: path.clone(),
        };
        store.ingest_by(&[file], refused).unwrap();
        assert_eq!(
            store.get(family, b"key").unwrap().as_deref(),
            Some(&b"value"[..])
        );
        assert!(path.exists() && !path.with_extension("taken").exists());
    }
}
