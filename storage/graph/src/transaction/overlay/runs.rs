//! Sorted rows in a temporary file.
//!
//! Rows arrive as sorted *runs*, and a row of a later run replaces the one with its key in an earlier run. Runs of like size are
//! merged, so a lookup reads few of them. A merge takes over each block that no other run reaches into: rows that arrive in
//! ascending order, as those of new elements do, are written only once.
//!
//! ```text
//! block := (key value)… end(4)… count(4)       where each key and each value ends
//! ```

use std::hash::BuildHasher;
use std::sync::{Arc, OnceLock};

use foldhash::fast::FixedState;
use parking_lot::Mutex;
use retrograph_spill::{Block, SpillFile};

use crate::error::GraphError;
use crate::store::key_list::partition;
use crate::store::rows::Key;

/// A block ends once it has so many bytes.
const BLOCK_BYTES: usize = 8 << 10;

/// So many blocks are kept after they were read, unless they are far larger than usual.
const CACHED_BLOCKS: usize = 256;
const CACHED_BYTES_MAX: usize = 4 * BLOCK_BYTES;

/// So many runs of one level become one run of the next.
const MERGED_RUNS: usize = 4;

type Cached = (Block, Arc<Rows>);

/// The file of a staged transaction.
///
/// A block that cannot be read or written counts as empty, and the failure is kept. Each statement and each commit
/// [checks](Self::check) for one before it succeeds, so readers need not.
pub(super) struct StageFile {
    file: SpillFile,
    cache: Mutex<Vec<Option<Cached>>>,
    failure: OnceLock<String>,
}

impl StageFile {
    pub fn new(file: SpillFile) -> Arc<Self> {
        Arc::new(Self {
            file,
            cache: Mutex::new(vec![None; CACHED_BLOCKS]),
            failure: OnceLock::new(),
        })
    }

    pub fn bytes(&self) -> u64 {
        self.file.bytes()
    }

    /// The value of a result, or `None` after its failure has been noted.
    pub fn note<T>(&self, result: Result<T, impl ToString>) -> Option<T> {
        let noted = result.map_err(|error| self.failure.get_or_init(|| error.to_string()));
        noted.ok()
    }

    pub fn check(&self) -> Result<(), GraphError> {
        let failure = self.failure.get().cloned();
        failure.map_or(Ok(()), |reason| Err(GraphError::Staging(reason)))
    }

    fn read(&self, block: Block) -> Option<Arc<Rows>> {
        let slot = FixedState::default().hash_one(block) as usize % CACHED_BLOCKS;
        if let Some((cached, rows)) = &self.cache.lock()[slot]
            && *cached == block
        {
            return Some(Arc::clone(rows));
        }
        let rows = Arc::new(Rows::new(self.note(self.file.read(block))?));
        if rows.bytes.len() <= CACHED_BYTES_MAX {
            self.cache.lock()[slot] = Some((block, Arc::clone(&rows)));
        }
        Some(rows)
    }
}

/// The rows of a block. The file has authenticated its bytes.
struct Rows {
    bytes: Vec<u8>,
    count: usize,
}

impl Rows {
    fn new(bytes: Vec<u8>) -> Self {
        let count = bytes
            .last_chunk()
            .map_or(0, |count| u32::from_le_bytes(*count));
        Self {
            bytes,
            count: count as usize,
        }
    }

    /// The key or value with this number.
    fn field(&self, at: usize) -> &[u8] {
        let ends = &self.bytes[self.bytes.len() - 4 * (2 * self.count + 1)..];
        let end = |at: usize| u32::from_le_bytes(ends.as_chunks().0[at]) as usize;
        &self.bytes[at.checked_sub(1).map_or(0, end)..end(at)]
    }

    /// The number of rows before a key.
    fn position(&self, key: &[u8]) -> usize {
        partition(self.count, |at| self.field(2 * at) < key)
    }
}

/// A row that was read.
#[derive(Clone)]
pub(super) struct Row(Arc<Rows>, usize);

impl Row {
    pub fn key(&self) -> &[u8] {
        self.0.field(2 * self.1)
    }

    pub fn value(&self) -> &[u8] {
        self.0.field(2 * self.1 + 1)
    }
}

#[derive(Default)]
struct Run {
    /// Each with its first key.
    blocks: Vec<(Key, Block)>,
    last: Key,
    /// How often its rows have been merged.
    level: u8,
}

impl Run {
    /// The block in which a key would be, or the first one.
    fn block_of(&self, key: &[u8]) -> usize {
        let behind = self.blocks.partition_point(|(first, _)| first[..] <= *key);
        behind.saturating_sub(1)
    }

    fn spans(&self, key: &[u8]) -> bool {
        let first = self.blocks.first();
        first.is_some_and(|(first, _)| (&first[..]..=&self.last[..]).contains(&key))
    }
}

/// Writes a run. Its keys have to ascend.
pub(super) struct RunWriter<'f> {
    file: &'f StageFile,
    run: Run,
    bytes: Vec<u8>,
    ends: Vec<u32>,
}

impl RunWriter<'_> {
    /// Appends a row with the value that `write` appends to some bytes.
    pub fn push(&mut self, key: &[u8], write: impl FnOnce(&mut Vec<u8>)) {
        if self.bytes.len() >= BLOCK_BYTES {
            self.end_block();
        }
        if self.ends.is_empty() {
            self.bytes.reserve(2 * BLOCK_BYTES);
        }
        self.bytes.extend_from_slice(key);
        self.ends.push(self.bytes.len() as u32);
        write(&mut self.bytes);
        let end = self.file.note(u32::try_from(self.bytes.len()));
        self.ends.push(end.unwrap_or(u32::MAX));
    }

    fn end_block(&mut self) {
        let Some(&first_end) = self.ends.first() else {
            return;
        };
        let (mut bytes, count) = (std::mem::take(&mut self.bytes), self.ends.len() / 2);
        let first = Key::from(&bytes[..first_end as usize]);
        let last_start = (2 * count).checked_sub(3).map_or(0, |at| self.ends[at]);
        self.run.last = Key::from(&bytes[last_start as usize..self.ends[2 * count - 2] as usize]);
        let numbers = self.ends.drain(..).chain([count as u32]);
        bytes.extend(numbers.flat_map(u32::to_le_bytes));
        if self.file.failure.get().is_none() {
            let block = self.file.note(self.file.file.append(bytes));
            self.run.blocks.extend(block.map(|block| (first, block)));
        }
    }
}

/// See the module.
pub(super) struct Runs {
    file: Arc<StageFile>,
    /// The earliest first. None is empty.
    runs: Vec<Run>,
}

impl Runs {
    pub fn new(file: &Arc<StageFile>) -> Self {
        let (file, runs) = (Arc::clone(file), Vec::new());
        Self { file, runs }
    }

    /// About the memory that it takes.
    pub fn memory(&self) -> usize {
        let blocks: usize = self.runs.iter().map(|run| run.blocks.capacity()).sum();
        blocks * size_of::<(Key, Block)>()
    }

    /// Adds the rows that `fill` writes.
    pub fn add(&mut self, fill: impl FnOnce(&mut RunWriter<'_>)) {
        let run = self.write(fill);
        self.runs.extend(run);
        while let Some(first) = self.runs.len().checked_sub(MERGED_RUNS)
            && let (alike, level) = (&self.runs[first..], self.runs[first].level)
            && alike.iter().all(|run| run.level == level)
        {
            let merged = self.write(|writer| Merge::new(&self.file, alike, &[]).copy_to(writer));
            self.runs.truncate(first);
            let level = level + 1;
            self.runs.extend(merged.map(|run| Run { level, ..run }));
        }
    }

    fn write(&self, fill: impl FnOnce(&mut RunWriter<'_>)) -> Option<Run> {
        let mut writer = RunWriter {
            file: &self.file,
            run: Run::default(),
            bytes: Vec::new(),
            ends: Vec::new(),
        };
        fill(&mut writer);
        writer.end_block();
        writer.run.blocks.shrink_to_fit();
        Some(writer.run).filter(|run| !run.blocks.is_empty())
    }

    pub fn get(&self, key: &[u8]) -> Option<Row> {
        let mut spanning = self.runs.iter().rev().filter(|run| run.spans(key));
        spanning.find_map(|run| {
            let rows = self.file.read(run.blocks[run.block_of(key)].1)?;
            let at = rows.position(key);
            (at < rows.count && rows.field(2 * at) == key).then_some(Row(rows, at))
        })
    }

    /// The rows from a key on, up to and not including another, ascending.
    pub fn range(&self, lower: &[u8], upper: Key) -> impl Iterator<Item = Row> + use<'_> {
        let mut merge = Merge::new(&self.file, &self.runs, lower);
        std::iter::from_fn(move || {
            let least = merge
                .least()
                .filter(|at| merge.cursors[*at].key() < &upper[..])?;
            merge.take(least)
        })
    }
}

/// A place in a run. A block is read only when one of its rows is needed.
struct Cursor<'r> {
    run: &'r Run,
    block: usize,
    /// `None` at the start of a block that has not been read.
    row: Option<Row>,
}

impl Cursor<'_> {
    fn key(&self) -> &[u8] {
        let row = self.row.as_ref();
        row.map_or(&self.run.blocks[self.block].0, Row::key)
    }

    fn is_done(&self) -> bool {
        self.block == self.run.blocks.len()
    }

    fn go_to(&mut self, rows: Option<Arc<Rows>>, at: usize) {
        self.row = rows
            .filter(|rows| at < rows.count)
            .map(|rows| Row(rows, at));
        self.block += usize::from(self.row.is_none());
    }

    fn take(&mut self, file: &StageFile) -> Option<Row> {
        let first = || Some(Row(file.read(self.run.blocks[self.block].1)?, 0));
        let row = self.row.take().or_else(first);
        let next = row.as_ref().map_or(0, |row| row.1 + 1);
        self.go_to(row.as_ref().map(|row| Arc::clone(&row.0)), next);
        row
    }
}

/// The rows of several runs in the order of their keys.
struct Merge<'r> {
    file: &'r StageFile,
    /// Those of later runs first. None is done.
    cursors: Vec<Cursor<'r>>,
}

impl<'r> Merge<'r> {
    fn new(file: &'r StageFile, runs: &'r [Run], lower: &[u8]) -> Self {
        let reaching = runs.iter().rev().filter(|run| *lower <= run.last[..]);
        let cursors = reaching.map(|run| {
            let (block, row) = (run.block_of(lower), None);
            let mut cursor = Cursor { run, block, row };
            if cursor.key() < lower {
                let rows = file.read(run.blocks[block].1);
                let at = rows.as_ref().map_or(0, |rows| rows.position(lower));
                cursor.go_to(rows, at);
            }
            cursor
        });
        let cursors = cursors.filter(|cursor| !cursor.is_done()).collect();
        Self { file, cursors }
    }

    /// The cursor with the next row.
    fn least(&self) -> Option<usize> {
        (0..self.cursors.len()).min_by_key(|at| self.cursors[*at].key())
    }

    /// Takes the row of a cursor, and passes the rows that it replaces.
    fn take(&mut self, least: usize) -> Option<Row> {
        let row = self.cursors[least].take(self.file);
        for cursor in &mut self.cursors[least + 1..] {
            if row.as_ref().is_some_and(|row| row.key() == cursor.key()) {
                cursor.take(self.file);
            }
        }
        self.cursors.retain(|cursor| !cursor.is_done());
        row
    }

    /// Whether a cursor stands at the start of a block whose rows all come before those of the other cursors.
    fn is_ahead(&self, least: usize) -> bool {
        let Cursor { run, block, row } = &self.cursors[least];
        let next = run.blocks.get(block + 1).map(|(first, _)| &first[..]);
        let mut others = self
            .cursors
            .iter()
            .enumerate()
            .filter(|(at, _)| *at != least);
        let is_behind = |key: &[u8]| next.map_or(run.last[..] < *key, |next| next <= key);
        row.is_none() && others.all(|(_, other)| is_behind(other.key()))
    }

    fn copy_to(mut self, writer: &mut RunWriter<'_>) {
        let last = self.cursors.iter().map(|it| &it.run.last).max().cloned();
        while let Some(least) = self.least() {
            if self.is_ahead(least) {
                writer.end_block();
                let cursor = &mut self.cursors[least];
                writer
                    .run
                    .blocks
                    .push(cursor.run.blocks[cursor.block].clone());
                cursor.block += 1;
                self.cursors.retain(|cursor| !cursor.is_done());
            } else if let Some(row) = self.take(least) {
                writer.push(row.key(), |value| value.extend_from_slice(row.value()));
            }
        }
        writer.end_block();
        writer.run.last = last.unwrap_or_default();
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::collection::{btree_map, vec};
    use proptest::prelude::*;
    use retrograph_spill::SpillSpace;

    use super::*;

    fn file(bytes_max: u64) -> Arc<StageFile> {
        let space = SpillSpace::new(std::env::temp_dir(), bytes_max);
        StageFile::new(space.create(0).unwrap())
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(48))]
        #[test]
        fn runs_answer_as_a_map_does(
            added in vec((0..6_u16, btree_map(0..120_u16, 0..3_000_usize, 0..30)), 0..22),
            bounds in vec((0..700_u16, 0..700_u16), 8),
        ) {
            let (mut runs, mut model) = (Runs::new(&file(u64::MAX)), BTreeMap::new());
            for (number, (region, rows)) in (0_u8..).zip(added) {
                runs.add(|writer| {
                    for (key, length) in rows {
                        let (key, value) = ((region * 100 + key).to_be_bytes(), vec![number; length]);
                        writer.push(&key, |out| out.extend(&value));
                        model.insert(key, value);
                    }
                });
            }
            for key in (0..700_u16).map(u16::to_be_bytes) {
                let found = runs.get(&key);
                prop_assert_eq!(found.as_ref().map(Row::value), model.get(&key).map(Vec::as_slice));
            }
            for (one, other) in bounds.into_iter().chain([(0, 700)]) {
                let [lower, upper] = [one.min(other), one.max(other)].map(u16::to_be_bytes);
                let found = Vec::from_iter(runs.range(&lower, Key::from(&upper)));
                let expected = model.range(lower..upper).map(|(key, value)| (&key[..], &value[..]));
                prop_assert!(found.iter().map(|row| (row.key(), row.value())).eq(expected));
            }
        }
    }

    fn add_ascending(runs: &mut Runs, count: u32) {
        for run in 0..count {
            runs.add(|writer| {
                for key in run * 100..(run + 1) * 100 {
                    writer.push(&key.to_be_bytes(), |out| out.extend([0; 988]));
                }
            });
        }
    }

    #[test]
    fn ascending_rows_are_written_once() {
        let file = file(u64::MAX);
        let mut runs = Runs::new(&file);
        add_ascending(&mut runs, 64);
        assert_eq!(runs.runs.len(), 1);
        assert!((6_400_000..6_450_000).contains(&file.bytes()));
    }

    #[test]
    fn a_file_without_room_reports_it() {
        let file = file(150_000);
        add_ascending(&mut Runs::new(&file), 8);
        assert!(matches!(file.check(), Err(GraphError::Staging(_))));
    }
}
