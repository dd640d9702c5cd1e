//! RocksDB itself reads what is written here.

use rand::prelude::*;
use rocksdb::statistics::Ticker;
use rocksdb::{BlockBasedOptions, DB, Direction, IteratorMode, Options};
use tempfile::TempDir;

use super::*;

type Rows = BTreeMap<Vec<u8>, Vec<u8>>;

const COMPRESSIONS: [Compression; 3] = [Compression::None, Compression::Lz4, Compression::Zstd];

/// Keys of few letters, so that many begin with others, behind a start that all have. Values of which some cannot be compressed.
fn rows(random: &mut SmallRng, count: usize, start_bytes: usize, value_bytes_max: usize) -> Rows {
    let mut row = || {
        let mut key = vec![7; start_bytes];
        for _ in 0..random.random_range(0..20) {
            key.push([0, 1, 0x80, 0xff][random.random_range(0..4)]);
        }
        let mut value = vec![0; random.random_range(0..=value_bytes_max)];
        if random.random() {
            random.fill_bytes(&mut value);
        }
        (key, value)
    };
    (0..count).map(|_| row()).collect()
}

fn table(rows: &Rows, block_bytes: usize, compression: Compression) -> Vec<u8> {
    let file = tempfile::NamedTempFile::new().unwrap();
    let mut writer = TableWriter::create(file.path(), block_bytes, compression).unwrap();
    for (key, value) in rows {
        writer.put(key, value).unwrap();
    }
    writer.finish().unwrap();
    std::fs::read(file.path()).unwrap()
}

struct Store {
    db: DB,
    options: Options,
    directory: TempDir,
}

impl Store {
    fn new() -> Self {
        let (mut options, mut blocks) = (Options::default(), BlockBasedOptions::default());
        blocks.set_bloom_filter(10.0, false);
        options.set_block_based_table_factory(&blocks);
        options.create_if_missing(true);
        options.enable_statistics();
        let directory = tempfile::tempdir().unwrap();
        Self {
            db: DB::open(&options, directory.path().join("store")).unwrap(),
            options,
            directory,
        }
    }

    fn take(&self, table: &[u8]) -> Result<(), rocksdb::Error> {
        let path = self.directory.path().join("rows");
        std::fs::write(&path, table).unwrap();
        self.db.ingest_external_file(vec![path])
    }

    fn all(&self) -> Result<Rows, rocksdb::Error> {
        let rows = self.db.iterator(IteratorMode::Start);
        rows.map(|row| row.map(|(key, value)| (key.into(), value.into())))
            .collect()
    }

    /// Reads it in both directions, each row by itself, and around each.
    fn assert_has(&self, rows: &Rows) {
        assert!(self.all().unwrap() == *rows);
        let backwards = self.db.iterator(IteratorMode::End);
        let backwards = backwards.map(|row| row.unwrap().0.into_vec());
        assert!(backwards.eq(rows.keys().rev().cloned()));
        let seek = |key: &[u8], direction| {
            let found = self.db.iterator(IteratorMode::From(key, direction)).next();
            found.map(|row| row.unwrap().0.into_vec())
        };
        for (key, value) in rows {
            assert_eq!(self.db.get(key).unwrap().as_ref(), Some(value));
            for near in [[key, &[0][..]].concat(), key[..key.len() * 3 / 4].to_vec()] {
                assert_eq!(self.db.get(&near).unwrap().as_ref(), rows.get(&near));
                let next = rows.range(near.clone()..).next().map(|row| row.0);
                assert_eq!(seek(&near, Direction::Forward).as_ref(), next);
                let before = rows.range(..=near.clone()).next_back().map(|row| row.0);
                assert_eq!(seek(&near, Direction::Reverse).as_ref(), before);
            }
        }
    }
}

#[test]
fn rocksdb_finds_every_row_of_tables_of_all_shapes() {
    let mut random = SmallRng::seed_from_u64(1);
    // Rows, bytes that all keys begin with, most bytes of a value, bytes of a block.
    let shapes = [
        (1, 0, 0, 64),
        (17, 0, 3, 16 << 10),
        (300, 120, 140, 1),
        (40, 8_000, 10, 16 << 10),
        (12, 0, 300_000, 16 << 10),
        (10_000, 0, 4, 256),
    ];
    for compression in COMPRESSIONS {
        for (count, start_bytes, value_bytes_max, block_bytes) in shapes {
            let rows = rows(&mut random, count, start_bytes, value_bytes_max);
            let store = Store::new();
            store.take(&table(&rows, block_bytes, compression)).unwrap();
            store.assert_has(&rows);
        }
    }
}

#[test]
fn rows_may_come_some_at_a_time_but_only_in_order() {
    let rows = rows(&mut SmallRng::seed_from_u64(2), 10_000, 0, 0);
    let keys = Vec::from_iter(rows.keys().map(Vec::as_slice));
    for together in [1, 7, 5_000] {
        let file = tempfile::NamedTempFile::new().unwrap();
        let mut writer = TableWriter::create(file.path(), 256, Compression::Lz4).unwrap();
        for some in keys.chunks(together) {
            let last = some[some.len() - 1];
            let put = writer.put_all(some.iter().copied().chain([last]), &[]);
            assert!(matches!(put, Err(Refusal::Unsorted)));
            writer.put_all([], &[]).unwrap();
            assert!(matches!(writer.put(last, &[]), Err(Refusal::Unsorted)));
        }
        writer.finish().unwrap();
        let store = Store::new();
        store.take(&std::fs::read(file.path()).unwrap()).unwrap();
        store.assert_has(&rows);
    }
}

#[test]
fn later_tables_replace_rows_and_stay_so_when_merged_and_opened_again() {
    let mut random = SmallRng::seed_from_u64(2);
    let (store, mut all) = (Store::new(), Rows::new());
    for compression in COMPRESSIONS {
        let rows = rows(&mut random, 500, 0, 30);
        store.take(&table(&rows, 512, compression)).unwrap();
        all.extend(rows);
        store.assert_has(&all);
    }
    drop(store.db);
    let db = DB::open(&store.options, store.directory.path().join("store")).unwrap();
    let store = Store { db, ..store };
    store.assert_has(&all);
    store.db.compact_range(None::<&[u8]>, None::<&[u8]>);
    store.assert_has(&all);
}

#[test]
fn filters_spare_the_reads_of_nearly_all_absent_rows() {
    const ROWS: u64 = 20_000;
    let key = |number: u64| [&[1][..], &number.to_be_bytes()].concat();
    let rows = (0..=ROWS).map(|number| (key(2 * number), Vec::new()));
    let (rows, store) = (rows.collect(), Store::new());
    store.take(&table(&rows, 4096, Compression::Lz4)).unwrap();
    for number in 0..2 * ROWS {
        let found = store.db.get(key(number)).unwrap();
        assert_eq!(found.is_some(), number % 2 == 0);
    }
    let spared = store.options.get_ticker_count(Ticker::BloomFilterUseful);
    assert!(spared > ROWS * 97 / 100, "{spared}");
}

#[test]
fn a_table_without_filters_is_smaller_and_has_every_row() {
    let rows = rows(&mut SmallRng::seed_from_u64(4), 5_000, 0, 4);
    let file = tempfile::NamedTempFile::new().unwrap();
    let mut writer = TableWriter::create(file.path(), 256, Compression::Lz4).unwrap();
    writer.leave_filters_out();
    for (key, value) in &rows {
        writer.put(key, value).unwrap();
    }
    writer.finish().unwrap();
    let (bytes, store) = (std::fs::read(file.path()).unwrap(), Store::new());
    assert!(bytes.len() + rows.len() < table(&rows, 256, Compression::Lz4).len());
    store.take(&bytes).unwrap();
    store.assert_has(&rows);
}

#[test]
fn blocks_are_compressed_where_that_saves_room() {
    let rows: Rows = (0..=u8::MAX).map(|key| (vec![key], vec![1; 500])).collect();
    let [plain, lz4, zstd] = COMPRESSIONS.map(|of| table(&rows, 16 << 10, of).len());
    assert!(lz4.max(zstd) < plain / 10, "{plain} {lz4} {zstd}");
}

#[test]
fn a_damaged_table_gives_an_error_or_the_right_rows() {
    let rows = rows(&mut SmallRng::seed_from_u64(3), 200, 0, 10);
    let whole = table(&rows, 256, Compression::Lz4);
    let (places, mut refused) = ((0..whole.len()).step_by(whole.len() / 40), 0);
    for at in places.clone() {
        let (mut damaged, store) = (whole.clone(), Store::new());
        damaged[at] ^= 4;
        match store.take(&damaged).and_then(|()| store.all()) {
            Ok(_) => store.assert_has(&rows),
            Err(_) => refused += 1,
        }
    }
    // A filter that is damaged is only not used.
    assert!(refused > places.count() * 4 / 5, "{refused}");
}
