//! Writes sorted rows as a block-based table of RocksDB, which a store takes over as it is.
//!
//! RocksDB's own writer does much for each row, however small; see docs/decisions/0025-tables-of-bulk-loads.md.
//!
//! ```text
//! table := blocks of rows  [filters  their index]  indexes of blocks  their index  properties  where these are  footer
//! ```
//!
//! An index has a row for each block: a key that none in the block is greater than and all in the next are, and where the block is.
//! Numbers are varints, or little-endian where they have a width.

mod block;
mod file;
mod filter;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::io;
use std::path::Path;

use self::block::{Block, shared_length};
pub(crate) use self::file::Compression;
use self::file::{FORMAT, Handle, TableFile};
use self::filter::Filter;
use crate::store::encoding::varint::put_u64;

const ROWS_PER_RESTART: usize = 16;

/// Filters and the index of blocks come in partitions of this size.
const PARTITION_BYTES: usize = 4 << 10;

/// A value of up to so many bytes has no room for a sentence.
const SMALL_VALUE_BYTES: u64 = 48;

/// What stands behind each key: that the row is a put, and sequence number 0. The store gives a file its number when it takes it over.
const PUT: [u8; 8] = 1_u64.to_le_bytes();

/// Partitions, each with its key in their index. They are written behind all rows, where one read fetches them.
type Partitions = Vec<(Vec<u8>, Vec<u8>)>;

/// Why a row was not taken.
#[derive(Debug)]
pub(super) enum Refusal {
    /// Its key is not greater than the one before.
    Unsorted,
    Io(io::Error),
}

/// A table that is being written.
pub(super) struct TableWriter {
    file: TableFile,
    block_bytes: usize,
    compression: Compression,
    last_key: Vec<u8>,
    block: Block,
    index: Block,
    indexes: Partitions,
    /// None if the table is to have no filters.
    filter: Option<Filter>,
    filters: Partitions,
    counts: Counts,
}

/// What RocksDB plans its merges by.
#[derive(Default)]
struct Counts {
    rows: u64,
    blocks: u64,
    key_bytes: u64,
    value_bytes: u64,
}

impl TableWriter {
    /// Begins a file whose blocks have about so many bytes before they are compressed.
    pub fn create(path: &Path, block_bytes: usize, compression: Compression) -> io::Result<Self> {
        Ok(Self {
            file: TableFile::create(path)?,
            block_bytes,
            compression,
            last_key: Vec::new(),
            block: Block::new(ROWS_PER_RESTART),
            index: Block::new(1),
            indexes: Vec::new(),
            filter: Some(Filter::default()),
            filters: Vec::new(),
            counts: Counts::default(),
        })
    }

    /// Has the table go without filters. To find that it lacks a key then takes the read of a block.
    pub fn leave_filters_out(&mut self) {
        self.filter = None;
    }

    #[inline]
    pub fn put(&mut self, key: &[u8], value: &[u8]) -> Result<(), Refusal> {
        self.put_all([key], value)
    }

    /// Appends rows that have the same value. Only the last key is copied.
    #[inline]
    pub fn put_all<'k>(
        &mut self,
        keys: impl IntoIterator<Item = &'k [u8]>,
        value: &[u8],
    ) -> Result<(), Refusal> {
        let (mut before, mut last) = (std::mem::take(&mut self.last_key), None);
        let put = keys.into_iter().try_for_each(|key| {
            self.put_behind(last.unwrap_or(&before), key, value)?;
            last = Some(key);
            Ok(())
        });
        if let Some(last) = last {
            last.clone_into(&mut before);
        }
        self.last_key = before;
        put
    }

    #[inline(always)]
    fn put_behind(&mut self, last_key: &[u8], key: &[u8], value: &[u8]) -> Result<(), Refusal> {
        let shared = shared_length(last_key, key);
        if self.counts.rows > 0 && key.get(shared) <= last_key.get(shared) {
            return Err(Refusal::Unsorted);
        }
        if let Some(filter) = &mut self.filter {
            if filter.size() >= PARTITION_BYTES {
                self.filters.push((last_key.to_vec(), filter.finish()));
            }
            filter.add(key);
        }
        if self.block.size() > 0 && self.block.size() + value.len() > self.block_bytes {
            // The start of the next key tells the blocks apart as well, unless it is that key.
            let separator = match &key[..=shared] {
                start if start.len() < key.len() => start,
                _ => last_key,
            };
            self.end_block(separator.to_vec(), false)
                .map_err(Refusal::Io)?;
        }
        self.block.push(shared, key, PUT, value);
        self.counts.rows += 1;
        self.counts.key_bytes += (key.len() + PUT.len()) as u64;
        self.counts.value_bytes += value.len() as u64;
        Ok(())
    }

    fn end_block(&mut self, separator: Vec<u8>, is_last: bool) -> io::Result<()> {
        let are_small = self.counts.value_bytes <= self.counts.rows * SMALL_VALUE_BYTES;
        self.file.expect_small_rows(are_small)?;
        let append = |block: &[u8]| self.file.append(block, self.compression);
        let handle = self.block.finish(append)?;
        self.counts.blocks += 1;
        self.index.push(0, &separator, [], &handle.bytes());
        if is_last || self.index.size() >= PARTITION_BYTES {
            let index = self.index.finish(<[u8]>::to_vec);
            self.indexes.push((separator, index));
        }
        Ok(())
    }

    /// Completes the file and makes its bytes durable. It must have a row.
    pub fn finish(mut self) -> io::Result<()> {
        if self.counts.rows == 0 {
            return Err(io::Error::other("a table must have a row"));
        }
        self.end_block(self.last_key.clone(), true)?;
        let data_end = self.file.size;
        let mut named = Vec::new();
        if let Some(filter) = &mut self.filter {
            self.filters.push((self.last_key.clone(), filter.finish()));
            let filters = append_partitions(&mut self.file, &self.filters)?;
            named.push((
                "partitionedfilter.rocksdb.BuiltinBloomFilter",
                filters.bytes(),
            ));
        }
        let filters_end = self.file.size;
        let indexes = append_partitions(&mut self.file, &self.indexes)?;
        let properties = self.properties(data_end, filters_end);
        let properties = self.file.append(&properties, Compression::None)?;
        named.push(("rocksdb.index", indexes.bytes()));
        named.push(("rocksdb.properties", properties.bytes()));
        self.file.finish(&Block::of(named))
    }

    /// The block that says how the table is laid out, and what it holds.
    fn properties(&self, data_end: u64, filters_end: u64) -> Vec<u8> {
        const TWO_LEVEL_INDEX: u32 = 2;
        const EXTERNAL_FILE_VERSION: u32 = 2;
        const ANY_FAMILY: u64 = i32::MAX as u64;
        let (filtered_rows, policy): (_, &[u8]) = match self.filter {
            Some(_) => (self.counts.rows, b"bloomfilter"),
            None => (0, b""),
        };
        let numbers = [
            ("rocksdb.column.family.id", ANY_FAMILY),
            ("rocksdb.data.size", data_end),
            ("rocksdb.filter.size", filters_end - data_end),
            ("rocksdb.format.version", FORMAT.into()),
            ("rocksdb.index.key.is.user.key", 1),
            ("rocksdb.index.partitions", self.indexes.len() as u64),
            ("rocksdb.index.size", self.file.size - filters_end),
            ("rocksdb.key.largest.seqno", 0),
            ("rocksdb.key.smallest.seqno", 0),
            ("rocksdb.num.data.blocks", self.counts.blocks),
            ("rocksdb.num.entries", self.counts.rows),
            ("rocksdb.num.filter_entries", filtered_rows),
            ("rocksdb.original.file.number", 1),
            ("rocksdb.raw.key.size", self.counts.key_bytes),
            ("rocksdb.raw.value.size", self.counts.value_bytes),
            ("rocksdb.tail.start.offset", data_end),
        ];
        // The blocks of a file are known in the cache by this, so each file has its own: twenty digits and capitals.
        let session = format!("{:020X}", rand::random::<u128>() >> 48);
        let others: [(_, &[u8]); _] = [
            (
                "rocksdb.block.based.table.decoupled.partitioned.filters",
                b"1",
            ),
            (
                "rocksdb.block.based.table.index.type",
                &TWO_LEVEL_INDEX.to_le_bytes(),
            ),
            ("rocksdb.block.based.table.prefix.filtering", b"0"),
            ("rocksdb.block.based.table.whole.key.filtering", b"1"),
            ("rocksdb.comparator", b"leveldb.BytewiseComparator"),
            ("rocksdb.compression", self.compression.name().as_bytes()),
            ("rocksdb.creating.db.identity", b"retrograph"),
            ("rocksdb.creating.session.identity", session.as_bytes()),
            ("rocksdb.external_sst_file.global_seqno", &[0; 8]),
            (
                "rocksdb.external_sst_file.version",
                &EXTERNAL_FILE_VERSION.to_le_bytes(),
            ),
            ("rocksdb.filter.policy", policy),
        ];
        let mut all = BTreeMap::from(others.map(|(name, bytes)| (name, bytes.to_vec())));
        for (name, number) in numbers {
            put_u64(number, all.entry(name).or_default());
        }
        Block::of(all)
    }
}

/// Appends partitions and their index, and tells where that is.
fn append_partitions(file: &mut TableFile, partitions: &Partitions) -> io::Result<Handle> {
    let mut index = Block::new(1);
    for (key, partition) in partitions {
        let handle = file.append(partition, Compression::None)?;
        index.push(0, key, [], &handle.bytes());
    }
    index.finish(|index| file.append(index, Compression::None))
}
