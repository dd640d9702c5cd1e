//! What each of our settings of RocksDB is worth: the same work on a store in which one of them is otherwise.
//!
//! There are no cached pages, and the cache of blocks holds a part of the graph, so that reads go to the files.

use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context as _, ensure};
use clap::Parser;
use rand::{RngExt as _, SeedableRng as _};
use rand_chacha::ChaCha8Rng;
use retrograph_engine::{Collected, Engine, EngineSettings, RunOptions};
use retrograph_graph::kv::{
    Family, RocksOptions, RocksResources, RocksStore, StoreStatistics, WriteBatch,
};
use retrograph_graph::value::Value;
use retrograph_graph::{CommitInfo, Graph, GraphOptions, ImageMemory, PageCacheOptions};

use crate::measure::Cap;
use crate::resources::compacted_bytes;
use crate::write::parameters;

/// How a store differs from ours, in words and as RocksDB reads it.
pub const STORES: [(&str, &str); 14] = [
    ("as it is", ""),
    (
        "blocks of 4 KiB",
        "block_based_table_factory={block_size=4K}",
    ),
    (
        "blocks of 64 KiB",
        "block_based_table_factory={block_size=64K}",
    ),
    (
        "no Bloom filters",
        "block_based_table_factory={filter_policy=nullptr}",
    ),
    (
        "indexes of files outside the cache",
        "block_based_table_factory={cache_index_and_filter_blocks=false}",
    ),
    (
        "indexes and filters of files in one piece",
        "block_based_table_factory={index_type=kBinarySearch;partition_filters=false}",
    ),
    (
        "no compression",
        "compression=kNoCompression;bottommost_compression=kNoCompression",
    ),
    (
        "LZ4 in the last level too",
        "bottommost_compression=kLZ4Compression;bottommost_compression_opts={enabled=false}",
    ),
    (
        "history at zstd's level 3",
        "bottommost_compression_opts={enabled=false}",
    ),
    ("write buffers of 4 MiB", "write_buffer_size=4M"),
    (
        "no places remembered in write buffers",
        "memtable_insert_with_hint_prefix_extractor=nullptr",
    ),
    (
        "no flush for deleted rows",
        "memtable_op_scan_flush_trigger=0",
    ),
    (
        "bulk files merged by 4",
        "level0_file_num_compaction_trigger=4",
    ),
    (
        "writers slowed from 20 files on",
        "level0_slowdown_writes_trigger=20;level0_stop_writes_trigger=36",
    ),
];

/// What is measured: changes a second, kilobytes, and then microseconds.
pub const FIGURES: [&str; 12] = [
    "changes/s",
    "disk, kB",
    "absent row",
    "point read",
    "1-hop",
    "past read",
    "scan",
    "small commit",
    "after deletions",
    "bulk batch",
    "commit beside it",
    "scattered rows",
];

/// How many people one commit is about.
const COMMIT: i64 = 100;

/// How often each store is read.
const TURNS: usize = 16;

/// How many batches a bulk load has. With the commits between them it makes twice as many files.
const BULK_BATCHES: u32 = 16;

/// The rows of adjacency of 1,000 relationships, and how often each store is given many batches of them.
const SCATTERED_ROWS: usize = 2_000;
const SCATTERED_TURNS: u64 = 3;

/// Each is asked for all people, in commits.
const CHANGES: [&str; 3] = [
    "UNWIND range($id, $id + 99) AS id CREATE (:Person {id: id, name: 'person ' + id, age: id * 7 % 75})",
    "UNWIND range($id, $id + 99) AS id MATCH (p:Person {id: id}) UNWIND range(1, 10) AS step
     MATCH (q:Person {id: (id * 7919 + step * step * 104729) % $people}) CREATE (p)-[:KNOWS {since: id * step % 9973}]->(q)",
    "UNWIND range($id, $id + 99) AS id MATCH (:Person {id: id})<-[k]-() WHERE k.since % 2 = 0 SET k.since = k.since + 1",
];

/// Measures stores with other settings of RocksDB.
#[derive(Clone, Debug, Parser)]
pub struct Settings {
    /// Hundreds of people, each of whom knows ten.
    #[arg(long, default_value_t = 200, value_parser = clap::value_parser!(i64).range(1..))]
    pub hundreds: i64,
    /// Milliseconds for each read in a turn.
    #[arg(long, default_value_t = 25)]
    pub milliseconds: u64,
}

/// The [`FIGURES`] of each of the [`STORES`]. They are read in turns and the best turn counts, as the machine's speed drifts.
///
/// # Errors
/// If RocksDB does not take a change, or a store fails.
#[allow(clippy::cast_precision_loss)]
pub fn measure(settings: &Settings) -> anyhow::Result<Vec<Vec<f64>>> {
    let people = settings.hundreds * COMMIT;
    let stores = STORES
        .iter()
        .map(|(_, changes)| Store::open(people, changes));
    let stores = stores.collect::<anyhow::Result<Vec<_>>>()?;
    let mut times = vec![Duration::ZERO; stores.len()];
    let (mut changes, mut past) = (0, String::new());
    for text in CHANGES {
        let version = stores[0].graph.latest().0;
        past = format!(
            "AS OF VERSION {version} MATCH (:Person {{id: $id}})-[k]->() RETURN sum(k.since)"
        );
        for first in (0..people).step_by(COMMIT as usize) {
            for (store, time) in stores.iter().zip(&mut times) {
                let begun = Instant::now();
                changes += store.ask(text, first)?;
                *time += begun.elapsed();
            }
        }
    }
    let mut figures = Vec::new();
    for (store, time) in stores.iter().zip(times) {
        let rate = changes as f64 / stores.len() as f64 / time.as_secs_f64();
        figures.push(vec![rate, compacted_bytes(&store.graph)? as f64 / 1e3]);
    }
    let cap = Cap {
        calls: 1_000_000,
        time: Duration::from_millis(settings.milliseconds),
    };
    let mut in_turns = |call: &dyn Fn(&Store, i64) -> anyhow::Result<u64>| {
        let mut best = vec![u64::MAX; stores.len()];
        for turn in 0..TURNS * stores.len() {
            let at = turn % stores.len();
            let id = |number| (number + turn) as i64 * 7_919 % people;
            let times = cap.time(|number| call(&stores[at], id(number)).map(drop))?;
            best[at] = best[at].min(times.median_ns);
        }
        for (figures, best) in figures.iter_mut().zip(best) {
            figures.push(best as f64 / 1e3);
        }
        anyhow::Ok(())
    };
    in_turns(&|store, id| {
        let key = [&id.to_be_bytes()[..], b"none"].concat();
        let found = store.graph.store().get(Family::Adjacency, &key)?;
        ensure!(found.is_none(), "there is such a row");
        Ok(0)
    })?;
    for text in [
        "MATCH (p:Person {id: $id}) RETURN p.name",
        "MATCH (:Person {id: $id})-->(q) RETURN sum(q.age)",
        &past,
        "MATCH ()-[k]->() RETURN sum(k.since)",
    ] {
        in_turns(&|store, id| store.ask(text, id))?;
    }
    in_turns(&|store, id| store.ask("CREATE (:Note {id: $id})", id))?;
    // Much work has come and gone. A little more comes, and is looked for.
    for store in &stores {
        store.ask("UNWIND range(1, $people) AS id CREATE (:Task {id: id})", 0)?;
        store.ask("MATCH (t:Task) DELETE t", 0)?;
    }
    in_turns(&|store, id| {
        store.ask("CREATE (:Task {id: $id})", id)?;
        store.ask("MATCH (t:Task) RETURN t.id LIMIT 1", id)
    })?;
    for (figures, times) in figures.iter_mut().zip(load(&stores)?) {
        figures.extend(times.map(|time| (time / BULK_BATCHES).as_secs_f64() * 1e6));
    }
    // This comes last, as its rows are of no graph.
    let mut best = vec![Duration::MAX; stores.len()];
    for turn in 0..SCATTERED_TURNS {
        for (store, best) in stores.iter().zip(&mut best) {
            *best = store.scatter(turn, settings.hundreds)?.min(*best);
        }
    }
    for (figures, best) in figures.iter_mut().zip(best) {
        figures.push(best.as_secs_f64() * 1e6 / settings.hundreds as f64);
    }
    Ok(figures)
}

/// Loads relationships in bulk into the stores in turns, with a commit behind each batch. Gives the time of both for each
/// store; the first has that of merging files.
fn load(stores: &[Store]) -> anyhow::Result<Vec<[Duration; 2]>> {
    let mut loads = Vec::new();
    for store in stores {
        let mut loader = store.graph.bulk()?;
        let nodes = (0..store.people).map(|_| loader.create_node(&[], Vec::new()));
        let nodes = nodes.collect::<Result<Vec<_>, _>>()?;
        loads.push((loader, nodes));
    }
    let mut times = vec![[Duration::ZERO; 2]; stores.len()];
    for batch in 0..BULK_BATCHES {
        for ((store, (loader, nodes)), times) in stores.iter().zip(&mut loads).zip(&mut times) {
            let (begun, pays) = (Instant::now(), loader.type_id("PAYS"));
            for (at, start) in nodes.iter().enumerate() {
                let end = nodes[(at * 7_919 + batch as usize * 104_729) % nodes.len()];
                loader.create_relationship(pays, *start, end, Vec::new())?;
            }
            loader.commit(CommitInfo::default())?;
            store.wait_for_merges();
            let loaded = Instant::now();
            store.ask(CHANGES[1], i64::from(batch) * COMMIT % store.people)?;
            *times = [times[0] + (loaded - begun), times[1] + loaded.elapsed()];
        }
    }
    for ((store, load), times) in stores.iter().zip(loads).zip(&mut times) {
        let begun = Instant::now();
        drop(load);
        store.graph.end_idle_load(Duration::ZERO);
        store.wait_for_merges();
        times[0] += begun.elapsed();
    }
    Ok(times)
}

struct Store {
    graph: Arc<Graph>,
    engine: Engine,
    people: i64,
    _directory: tempfile::TempDir,
}

impl Store {
    fn open(people: i64, changes: &str) -> anyhow::Result<Self> {
        let directory = tempfile::tempdir()?;
        let options = RocksOptions {
            resources: RocksResources::new(people as usize * 400, 192 << 20),
            changes: changes.to_owned(),
            ..RocksOptions::default()
        };
        let rows = Arc::new(RocksStore::open(directory.path(), &options)?);
        let page_cache = PageCacheOptions {
            memory: ImageMemory::new(0),
            ..PageCacheOptions::default()
        };
        let options = GraphOptions {
            page_cache,
            ..GraphOptions::default()
        };
        let settings = EngineSettings {
            cores: 1,
            past_answers_bytes_max: 0,
            ..EngineSettings::default()
        };
        let store = Self {
            graph: Graph::loopback(rows, options)?,
            engine: Engine::new(settings),
            people,
            _directory: directory,
        };
        store.ask("CREATE CONSTRAINT FOR (p:Person) REQUIRE p.id IS UNIQUE", 0)?;
        Ok(store)
    }

    fn wait_for_merges(&self) {
        let is_merging = |store: StoreStatistics| store.running_compactions > 0;
        loop {
            // One that is due may not have begun yet.
            std::thread::sleep(Duration::from_millis(1));
            if !self.graph.store().statistics().is_some_and(is_merging) {
                return;
            }
        }
    }

    /// Writes some batches of rows in no order, and gives the time until they are in a file.
    fn scatter(&self, seed: u64, batches: i64) -> anyhow::Result<Duration> {
        let (rows, mut rng) = (self.graph.store(), ChaCha8Rng::seed_from_u64(seed));
        rows.flush()?;
        self.wait_for_merges();
        let begun = Instant::now();
        for _ in 0..batches {
            let mut batch = WriteBatch::new();
            for _ in 0..SCATTERED_ROWS {
                let key = [rng.random_range(0..self.people), rng.random()].map(i64::to_be_bytes);
                batch.put(Family::Adjacency, key.as_flattened(), &[1]);
            }
            rows.write(batch)?;
        }
        rows.flush()?;
        let time = begun.elapsed();
        self.wait_for_merges();
        Ok(time)
    }

    /// Runs a query, and gives how many elements and properties it made.
    fn ask(&self, text: &str, id: i64) -> anyhow::Result<u64> {
        let given = parameters([("id", Value::Int(id)), ("people", Value::Int(self.people))]);
        let (options, sink) = (RunOptions::default(), &mut Collected::default());
        let ran = self.engine.run(&self.graph, text, &given, &options, sink);
        let made = ran.with_context(|| text.to_owned())?.counters;
        Ok(made.nodes_created + made.relationships_created + made.properties_set)
    }
}
