//! The rows of a log store in RocksDB, with a [journal](super::journal) in front.
//!
//! A small round that deletes nothing goes into the journal, and its rows are read from memory. Any other, or one for which the
//! journal has no room, goes into RocksDB in one synced batch with these rows and the number of the journal's next generation. So
//! the log is what RocksDB has, and then the records of the generation that it names. Closing leaves no journal.

use std::collections::BTreeMap;
use std::fs::{self, File, TryLockError};
use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use parking_lot::Mutex;
use rocksdb::{
    BlockBasedOptions, Cache, ColumnFamily, ColumnFamilyDescriptor, DB, DBCompressionType,
    DBRecoveryMode, FlushOptions, Options, ReadOptions, WriteBatch, WriteOptions,
};

use super::journal::{self, Journal};
use super::steps::{self, Key, Step};
use super::{Rows, WriteError};
use retrograph_graph::kv::OldFiles;
use retrograph_lock::FileLock;

use crate::error::LogError;
use crate::pending::{Log, Request};
use crate::record::{self, OWN_ROWS, Row};
use crate::stamps::Stamped;
use crate::types::{GroupId, LogEntry, LogIndex};
use crate::wal;

const LOG: &str = "log";
const META: &str = "meta";
/// The file of the journal, and an empty family that is there until the store is closed. Programs that would overlook the
/// file refuse a family that they do not know.
const JOURNAL: &str = "journal";
/// The journal is made after so many small rounds, which would have saved about the time that this takes.
const ROUNDS_WITHOUT_JOURNAL: u32 = 64;
/// The file whose lock says that the store is open.
const LOCK: &str = "in-use";

/// The logs are read after a restart, by a slow follower, and hardly else.
const CACHE_BYTES: usize = 8 << 20;
/// Log lines of RocksDB itself, which are kept for two runs.
const INFO_LOG_BYTES_MAX: usize = 1 << 20;

/// The store on disk.
pub(crate) struct RocksRows {
    db: DB,
    path: PathBuf,
    writer: Mutex<Writer>,
    /// The rows that only the journal has. Entries among them are the last of their logs.
    journaled: Mutex<BTreeMap<Key, Vec<u8>>>,
    /// Keeps others out while the files are checked, which RocksDB's own lock does not cover.
    _lock: FileLock,
}

#[derive(Default)]
struct Writer {
    journal: Option<Journal>,
    /// The small rounds since the store was opened, or a journal could not be made.
    small_rounds: u32,
    /// Whether the journal of the last run is taken over, and no write has failed. If not, closing touches nothing.
    is_sound: bool,
}

impl RocksRows {
    /// Opens the store in the directory `path`, or makes it.
    pub(crate) fn open(path: &Path, memtable_bytes: usize) -> Result<Self, LogError> {
        let lock = lock(path)?;
        wal::check_and_cut(path)?;
        let families = [LOG, META, JOURNAL]
            .map(|name| ColumnFamilyDescriptor::new(name, family_options(memtable_bytes)));
        let opened = DB::open_cf_descriptors(&store_options(memtable_bytes), path, families);
        let unopened = |source| LogError::Open {
            path: path.to_owned(),
            source,
        };
        let mut rows = Self {
            db: opened.map_err(unopened)?,
            path: path.to_owned(),
            writer: Mutex::default(),
            journaled: Mutex::default(),
            _lock: lock,
        };
        if let Some(generation) = rows.row(OWN_ROWS, Row::Journal, record::decode_number)? {
            let path = path.join(JOURNAL);
            let steps = steps::decode(&journal::read(&path, generation)?);
            let steps = steps.ok_or(LogError::DamagedFile {
                path,
                offset: 0,
                reason: "its records hold no rows",
            })?;
            rows.end_journal(steps).map_err(unopened)?;
        }
        rows.writer.get_mut().is_sound = true;
        Ok(rows)
    }

    /// Makes the steps of a round durable, in the journal or in RocksDB.
    fn write_steps(&self, writer: &mut Writer, mut steps: Vec<Step>) -> Result<(), WriteError> {
        let failed = |error: io::Error| {
            let named = format!("{}: {error}", self.path.join(JOURNAL).display());
            Arc::new(io::Error::new(error.kind(), named)) as WriteError
        };
        match (&mut writer.journal, steps::encode(&steps)) {
            (Some(journal), Some(record)) if journal.has_room(record.len()) => {
                journal.append(&record).map_err(failed)?;
                let mut journaled = self.journaled.lock();
                for step in steps {
                    if let Step::Put(key, value) = step {
                        journaled.insert(key, value);
                    }
                }
                return Ok(());
            }
            (None, Some(_)) if writer.small_rounds == ROUNDS_WITHOUT_JOURNAL => {
                // A disk without room for it may have some for the round.
                let made = Journal::create(&self.path.join(JOURNAL));
                writer.journal = made.inspect_err(|_| self.remove_journal()).ok();
                writer.small_rounds = 0;
            }
            (None, Some(_)) => writer.small_rounds += 1,
            _ => {}
        }
        if let Some(journal) = &mut writer.journal {
            let generation = journal.begin_generation().map_err(failed)?;
            let key = Key::row(OWN_ROWS, Row::Journal);
            steps.push(Step::put(key, generation, record::encode_number));
        }
        self.store(&steps).map_err(shared)
    }

    /// Writes the rows of the journal and then some steps into RocksDB. Always with a sync: what the journal takes next builds on it.
    fn store(&self, steps: &[Step]) -> Result<(), rocksdb::Error> {
        let mut batch = WriteBatch::default();
        for (key, value) in self.journaled.lock().iter() {
            batch.put_cf(self.family_of(key), key.bytes(), value);
        }
        for step in steps {
            match step {
                Step::Put(key, value) => batch.put_cf(self.family_of(key), key.bytes(), value),
                Step::Delete(key) => batch.delete_cf(self.family_of(key), key.bytes()),
                Step::DeleteRange(Range { start, end }) => {
                    batch.delete_range_cf(self.family_of(start), start.bytes(), end.bytes());
                }
            }
        }
        let mut options = WriteOptions::default();
        options.set_sync(true);
        self.db.write_opt(batch, &options)?;
        self.journaled.lock().clear();
        Ok(())
    }

    /// [Stores](Self::store) steps, and that there is no journal.
    fn end_journal(&self, mut steps: Vec<Step>) -> Result<(), rocksdb::Error> {
        steps.push(Step::Delete(Key::row(OWN_ROWS, Row::Journal)));
        self.store(&steps)?;
        self.remove_journal();
        Ok(())
    }

    fn remove_journal(&self) {
        // One that RocksDB does not name is never read.
        let _ = fs::remove_file(self.path.join(JOURNAL));
    }

    fn family_of(&self, key: &Key) -> &ColumnFamily {
        self.family(match key {
            Key::Log(_) => LOG,
            Key::Meta(_) => META,
        })
    }

    #[expect(
        clippy::expect_used,
        reason = "opening lists both families, and neither is dropped"
    )]
    fn family(&self, name: &str) -> &ColumnFamily {
        self.db
            .cf_handle(name)
            .expect("both column families were opened")
    }

    fn row<T>(
        &self,
        group: GroupId,
        row: Row,
        decode: impl Fn(&[u8], &[u8]) -> Result<T, record::Reason>,
    ) -> Result<Option<T>, LogError> {
        let key = record::row_key(group, row);
        let journaled = self.journaled.lock().get(&Key::Meta(key)).cloned();
        let found = match journaled {
            None => self.db.get_cf(self.family(META), key),
            journaled => Ok(journaled),
        };
        let Some(value) = found.map_err(|source| self.unreadable(group, source))? else {
            return Ok(None);
        };
        decode(&key, &value)
            .map(Some)
            .map_err(|reason| LogError::DamagedRow {
                group,
                row: row.name(),
                location: self.location(META, &key),
                reason,
            })
    }

    fn last_entry(&self, group: GroupId, purged: LogIndex) -> Result<Option<LogEntry>, LogError> {
        let highest = LogIndex(u64::MAX);
        let mut entries = self.db.raw_iterator_cf_opt(
            self.family(LOG),
            range_options(group, purged.next(), highest),
        );
        entries.seek_to_last();
        match entries.item() {
            Some((key, value)) => self.decode(group, key, value).map(Some),
            None => entries
                .status()
                .map(|()| None)
                .map_err(|e| self.unreadable(group, e)),
        }
    }

    fn decode(&self, group: GroupId, key: &[u8], value: &[u8]) -> Result<LogEntry, LogError> {
        // Keys of this family are 16 bytes: the bounds of every iterator see to that.
        let index = record::index_of(key).unwrap_or_default();
        record::decode_entry(index, key, value).map_err(|reason| LogError::DamagedEntry {
            group,
            index,
            location: self.location(LOG, key),
            reason,
        })
    }

    fn unreadable(&self, group: GroupId, source: rocksdb::Error) -> LogError {
        LogError::Read {
            group,
            path: self.path.clone(),
            source,
        }
    }

    fn missing(&self, group: GroupId, index: LogIndex) -> LogError {
        LogError::MissingEntry {
            group,
            index,
            path: self.path.clone(),
        }
    }

    /// The files that may hold a key.
    fn location(&self, family: &str, key: &[u8]) -> String {
        let files = self.db.live_files().unwrap_or_default();
        let names: Vec<_> = files
            .iter()
            .filter(|file| file.column_family_name == family)
            .filter(|file| file.start_key.as_deref().is_none_or(|start| start <= key))
            .filter(|file| file.end_key.as_deref().is_none_or(|end| key <= end))
            .map(|file| file.name.trim_start_matches('/'))
            .collect();
        match names.is_empty() {
            true => format!("{} (write-ahead log)", self.path.display()),
            false => format!("{} ({})", self.path.display(), names.join(", ")),
        }
    }

    #[cfg(test)]
    pub(crate) fn put_raw(&self, key: &[u8], value: &[u8]) {
        let step = Step::Put(Key::of(key).expect("a key"), value.to_vec());
        self.store(&[step]).expect("written");
    }

    #[cfg(test)]
    pub(crate) fn flush(&self) {
        self.store(&[]).expect("written");
        self.db.flush_cf(self.family(LOG)).expect("flushed");
    }
}

impl Drop for RocksRows {
    /// What fails here is done when the store is next open.
    fn drop(&mut self) {
        let writer = std::mem::take(self.writer.get_mut());
        if writer.is_sound && (writer.journal.is_none() || self.end_journal(Vec::new()).is_ok()) {
            let _ = self.db.drop_cf(JOURNAL);
        }
    }
}

impl Rows for RocksRows {
    fn path(&self) -> &Path {
        &self.path
    }

    fn load(&self, group: GroupId) -> Result<Log, LogError> {
        let vote = self.row(group, Row::Vote, record::decode_vote)?;
        let purged = self
            .row(group, Row::Purged, record::decode_position)?
            .unwrap_or_default();
        let committed = self.row(group, Row::Committed, record::decode_index)?;
        let last = self.last_entry(group, purged.index)?;
        if let Some(last) = &last {
            // The first must be there too: a log with a lost beginning is not a log.
            let first = purged.index.next();
            self.entries(group, first..last.index.next(), 0, &mut |_| {})?;
        }
        let last = last.map_or(purged, |entry| entry.position());
        let closed = self.row(group, Row::Closed, record::decode_time)?;
        let mut log = Log::new(purged, last, vote, committed, closed);
        log.members = self.row(group, Row::Members, record::decode_members_at)?;
        log.image = self.row(group, Row::Image, record::decode_image)?;
        Ok(log)
    }

    fn load_stamps(&self) -> Result<Stamped, LogError> {
        let stamped = self.row(OWN_ROWS, Row::Stamps, record::decode_stamps)?;
        Ok(stamped.unwrap_or_default())
    }

    fn entries(
        &self,
        group: GroupId,
        range: Range<LogIndex>,
        bytes_max: usize,
        take: &mut dyn FnMut(LogEntry),
    ) -> Result<(), LogError> {
        let Range { start, end } = range;
        // Before RocksDB is looked at: rows leave the journal after they are there.
        let journaled: BTreeMap<_, _> = {
            let journaled = self.journaled.lock();
            let rows = journaled.range(Key::entry(group, start)..Key::entry(group, end.max(start)));
            rows.map(|(key, value)| (*key, value.clone())).collect()
        };
        let mut rows = self
            .db
            .raw_iterator_cf_opt(self.family(LOG), range_options(group, start, end));
        rows.seek_to_first();
        let (mut next, mut bytes) = (start, 0);
        while next < end && (next == start || bytes < bytes_max) {
            let own = journaled.get_key_value(&Key::entry(group, next));
            let own = own.map(|(key, value)| (key.bytes(), &value[..]));
            let Some((key, value)) = own.or_else(|| rows.item()) else {
                rows.status()
                    .map_err(|source| self.unreadable(group, source))?;
                return Err(self.missing(group, next));
            };
            if record::index_of(key) != Some(next) {
                return Err(self.missing(group, next));
            }
            let entry = self.decode(group, key, value)?;
            bytes += entry.payload.len();
            take(entry);
            next = next.next();
            rows.next();
        }
        Ok(())
    }

    fn bytes(&self, group: GroupId, Range { start, end }: Range<LogIndex>) -> u64 {
        let (start, end) = (record::log_key(group, start), record::log_key(group, end));
        let range = rocksdb::Range::new(&start, &end);
        // Without what is in memory only, which is little.
        let sizes = self.db.get_approximate_sizes_cf(self.family(LOG), &[range]);
        sizes.into_iter().sum()
    }

    fn write(&self, round: &[Request]) -> Result<(), WriteError> {
        let mut writer = self.writer.lock();
        let written = self.write_steps(&mut writer, steps::of_round(round));
        writer.is_sound &= written.is_ok();
        written
    }

    fn scrub(&self) -> Result<bool, WriteError> {
        let (mut old, mut writer) = (OldFiles::default(), self.writer.lock());
        if !writer.is_sound {
            return Ok(false);
        }
        // The journal keeps the records of earlier generations until they are overwritten.
        if writer.journal.is_some() {
            let ended = self.end_journal(Vec::new());
            writer.is_sound = ended.is_ok();
            ended.map_err(shared)?;
            (writer.journal, writer.small_rounds) = (None, 0);
        }
        if self.path.join(JOURNAL).exists() {
            fs::remove_file(self.path.join(JOURNAL)).map_err(shared)?;
        }
        // A flush begins a new write-ahead log only if there is something to flush.
        let nothing = Step::Delete(Key::row(OWN_ROWS, Row::Journal));
        self.store(&[nothing]).map_err(shared)?;
        old.add(&self.path, "log").map_err(shared)?;
        old.add(&self.path, "sst").map_err(shared)?;
        drop(writer);
        let families = [LOG, META].map(|name| self.family(name));
        let flushed = self.db.flush_cfs_opt(&families, &FlushOptions::default());
        flushed.map_err(shared)?;
        for name in [LOG, META] {
            old.rewrite(&self.db, name, self.family(name))
                .map_err(shared)?;
        }
        Ok(old.are_gone())
    }
}

fn shared(error: impl std::error::Error + Send + Sync + 'static) -> WriteError {
    Arc::new(error)
}

/// Makes the directory, if it has to be made, and takes it for this store alone.
fn lock(directory: &Path) -> Result<FileLock, LogError> {
    let path = directory.join(LOCK);
    let failed = |source: io::Error| LogError::Check {
        path: path.clone(),
        source: Arc::new(source),
    };
    retrograph_graph::kv::create_durably(directory).map_err(failed)?;
    let file = File::options()
        .create(true)
        .truncate(false)
        .write(true)
        .open(&path);
    let file = file.map_err(failed)?;
    match FileLock::exclusive(file) {
        Ok(lock) => Ok(lock),
        Err(TryLockError::WouldBlock) => Err(LogError::InUse {
            path: directory.to_owned(),
        }),
        Err(TryLockError::Error(source)) => Err(failed(source)),
    }
}

/// Bounds an iterator to entries of one group; without them it would step over all tombstones of
/// purged entries.
fn range_options(group: GroupId, first: LogIndex, end: LogIndex) -> ReadOptions {
    let mut options = ReadOptions::default();
    options.set_iterate_lower_bound(record::log_key(group, first));
    options.set_iterate_upper_bound(record::log_key(group, end));
    options.fill_cache(false);
    options
}

fn store_options(memtable_bytes: usize) -> Options {
    let mut options = Options::default();
    options.create_if_missing(true);
    options.create_missing_column_families(true);
    // `wal::check_and_cut` has cut off a torn end, so whatever else is incomplete is damage. The
    // other modes drop what follows it: all of them some of the damage there can be.
    options.set_wal_recovery_mode(DBRecoveryMode::AbsoluteConsistency);
    // Recycled logs end in old records, which cannot be told from damage.
    options.set_recycle_log_file_num(0);
    // Notices a synced log that is missing or too short once a newer one has been begun.
    options.set_track_and_verify_wals_in_manifest(true);
    options.set_paranoid_checks(true);
    options.set_max_total_wal_size(4 * memtable_bytes as u64);
    options.set_max_background_jobs(2);
    options.set_stats_dump_period_sec(0);
    options.set_keep_log_file_num(2);
    options.set_max_log_file_size(INFO_LOG_BYTES_MAX);
    options
}

fn family_options(memtable_bytes: usize) -> Options {
    let mut table = BlockBasedOptions::default();
    table.set_block_cache(&Cache::new_lru_cache(CACHE_BYTES));
    table.set_block_size(32 << 10);
    table.set_format_version(6);
    let mut options = Options::default();
    options.set_block_based_table_factory(&table);
    options.set_write_buffer_size(memtable_bytes);
    options.set_max_write_buffer_number(3);
    // Entries are purged soon after they are flushed, and most never leave the memtable.
    options.set_compression_type(DBCompressionType::None);
    options
}
