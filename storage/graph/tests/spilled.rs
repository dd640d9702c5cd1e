//! Pages for which there is no memory answer from their file as rows do, whatever is committed meanwhile.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use retrograph_graph::ids::{Direction, NodeId, RelationshipId, Version};
use retrograph_graph::kv::MemoryStore;
use retrograph_graph::value::Value;
use retrograph_graph::{
    Column, CommitInfo, Expansion, Graph, GraphOptions, GraphRead, ImageMemory, Isolation,
    PageCacheOptions, Reads, ScanCursor, Sequence,
};

const SEQ: Sequence = Sequence(0);
const NODES: u64 = 5_000;
const RELATIONSHIPS: u64 = 40_000;

/// Less than half of what the pages take that are read.
const MEMORY_BYTES: usize = 700_000;

/// A property for each kind of array.
const KEYS: [&str; 7] = ["8", "16", "32", "64", "float", "bool", "text"];

fn values(number: u64) -> [Value; 7] {
    let number = number as i64;
    [
        Value::Int(number % 100),
        Value::Int(number % 30_000),
        Value::Int(number * 1_000),
        if number % 9 == 0 {
            Value::Null
        } else {
            Value::Int(number << 40)
        },
        Value::Float(number as f64 / 8.0),
        Value::Bool(number % 3 == 0),
        Value::string(["a", "b", "c"][number as usize % 3]),
    ]
}

fn graph(page_cache: PageCacheOptions) -> Arc<Graph> {
    let options = GraphOptions {
        page_cache,
        ..GraphOptions::default()
    };
    let graph = Graph::loopback(Arc::new(MemoryStore::new()), options).unwrap();
    let mut loader = graph.bulk().unwrap();
    let types = ["ONE", "TWO"].map(|name| loader.type_id(name));
    let keys = KEYS.map(|name| loader.key_id(name));
    for _ in 0..NODES {
        loader.create_node(&[], vec![]).unwrap();
    }
    for number in 0..RELATIONSHIPS {
        let [start, end] = [number * number % NODES, number * 7_919 % NODES].map(NodeId);
        let properties = keys.into_iter().zip(values(number)).collect();
        loader
            .create_relationship(types[usize::from(number % 5 == 0)], start, end, properties)
            .unwrap();
    }
    loader.commit(CommitInfo::default()).unwrap();
    graph
}

fn spilling(background: bool) -> PageCacheOptions {
    PageCacheOptions {
        memory: ImageMemory::new(MEMORY_BYTES),
        spill_directory: Some(std::env::temp_dir()),
        misses: 1,
        delta_rows: 8,
        background,
        ..PageCacheOptions::default()
    }
}

fn without_pages() -> Arc<Graph> {
    graph(PageCacheOptions {
        memory: ImageMemory::new(0),
        ..PageCacheOptions::default()
    })
}

/// Those that are asked about and changed: some of every block.
fn relationships() -> impl Iterator<Item = RelationshipId> {
    (0..RELATIONSHIPS).step_by(211).map(RelationshipId)
}

/// Reads of all kinds of pages that are spilled.
fn answers(read: &GraphRead) -> String {
    let nodes: Vec<_> = (4_000..4_200).map(NodeId).collect();
    let (mut degrees, mut expansion) = (Vec::new(), Expansion::default());
    let two = [read.catalog().relationship_type("TWO").unwrap()];
    for direction in Direction::ALL.map(Some) {
        for types in [&[][..], &two] {
            read.degrees(&nodes, direction, types, &mut degrees)
                .unwrap();
            degrees.push(read.degree(nodes[1], direction, types).unwrap());
            read.expand_batch(&nodes, direction, types, true, usize::MAX, &mut expansion)
                .unwrap();
        }
    }
    let ids: Vec<_> = relationships().collect();
    let ends: Vec<_> = ids.iter().map(|id| read.ends(*id).unwrap()).collect();
    let properties = KEYS.map(|key| {
        let (key, mut column) = (read.catalog().key(key).unwrap(), Column::default());
        read.relationship_properties(&ids, key, &mut column)
            .unwrap();
        Vec::from_iter((0..ids.len()).map(|at| column.get(at)))
    });
    let record = |id: &RelationshipId| {
        read.relationship(*id)
            .unwrap()
            .map(|it| it.properties().unwrap())
    };
    let (records, mut all) = (Vec::from_iter(ids.iter().map(record)), Vec::new());
    read.scan_nodes(&mut ScanCursor::from_id(4_000), 2_000, &mut all)
        .unwrap();
    format!("{degrees:?} {expansion:?} {ends:?} {properties:?} {records:?} {all:?}")
}

/// Deletes a relationship, changes another, and makes some.
fn change(graph: &Arc<Graph>, round: u64) {
    let transaction = graph.begin(Isolation::Snapshot);
    let mut ids = relationships().skip(round as usize * 2);
    transaction
        .delete_relationship(SEQ, ids.next().unwrap())
        .unwrap();
    let changed = ids.next().unwrap().into();
    for (key, value) in KEYS.into_iter().zip(values(round)) {
        transaction
            .set_property(SEQ, changed, transaction.key_id(key).unwrap(), value)
            .unwrap();
    }
    let two = transaction.type_id("TWO").unwrap();
    for start in (4_000..4_200).step_by(2).map(NodeId) {
        transaction
            .create_relationship(SEQ, two, start, NodeId(4_001 + round), vec![])
            .unwrap();
    }
    transaction.commit(CommitInfo::default()).unwrap();
}

#[test]
fn spilled_pages_answer_without_a_row_and_follow_commits() {
    let (spilling, plain) = (graph(spilling(false)), without_pages());
    let ask = |version| {
        let [found, expected] = [&spilling, &plain].map(|graph| graph.read_at(version).unwrap());
        let before = Reads::of_thread().rows;
        let found = answers(&found);
        let rows = Reads::of_thread().rows - before;
        assert!(found == answers(&expected), "{version}");
        while let Err(error) = spilling.build_images() {
            // Pages of the past do not fit.
            assert!(
                error.to_string().contains("no memory for a page"),
                "{error}"
            );
        }
        assert!(spilling.image_statistics().bytes <= MEMORY_BYTES);
        rows
    };
    assert!(ask(Version(1)) > 0);
    assert!((0..40).any(|_| ask(Version(1)) == 0), "rows are still read");
    assert!(spilling.image_statistics().spilled_bytes > MEMORY_BYTES as u64 / 2);
    for round in 0..12 {
        change(&spilling, round);
        change(&plain, round);
        ask(plain.latest());
        ask(Version(round + 1));
    }
    spilling.clear_images();
    assert_eq!(spilling.image_statistics().spilled_bytes, 0);
}

#[test]
fn a_batch_is_right_that_is_about_more_spilled_pages_than_it_may_hold() {
    let options = GraphOptions {
        page_cache: spilling(false),
        ..GraphOptions::default()
    };
    let graph = Graph::loopback(Arc::new(MemoryStore::new()), options).unwrap();
    let mut loader = graph.bulk().unwrap();
    let key = loader.key_id("64");
    // Each label has blocks of its own.
    let labels: Vec<_> = (0..200)
        .map(|number| loader.label_id(&number.to_string()))
        .collect();
    let mut nodes = Vec::new();
    for (number, label) in (0..160_000).zip(labels.iter().cycle()) {
        let [_, _, _, value, ..] = values(number);
        let node = loader
            .create_node(&[*label], vec![(key, value.clone())])
            .unwrap();
        nodes.extend((number % 79 == 0).then_some((node, value)));
    }
    loader.commit(CommitInfo::default()).unwrap();
    let (ids, expected): (Vec<_>, Vec<_>) = nodes.into_iter().unzip();
    let mut rows_read = 0;
    for _ in 0..6 {
        let (before, mut column) = (Reads::of_thread(), Column::default());
        graph
            .read_latest()
            .node_properties(&ids, key, &mut column)
            .unwrap();
        rows_read = Reads::of_thread().rows - before.rows;
        let found: Vec<_> = (0..column.len()).map(|row| column.get(row)).collect();
        assert_eq!(found, expected);
        graph.build_images().unwrap();
    }
    assert_eq!(rows_read, 0);
    assert!(graph.image_statistics().spilled_bytes > 50 * 800 * 8);
}

#[test]
fn readers_are_right_while_pages_go_to_the_file_and_come_back() {
    let (spilling, plain) = (graph(spilling(true)), without_pages());
    (0..30).for_each(|round| change(&plain, round));
    let versions = (0..=plain.latest().0).map(|version| Version(version.max(1)));
    let expected: Vec<_> = versions
        .map(|version| answers(&plain.read_at(version).unwrap()))
        .collect();
    let ask = || {
        let read = spilling.read_latest();
        assert!(answers(&read) == expected[read.version().0 as usize]);
    };
    while spilling.image_statistics().spilled_bytes == 0 {
        ask();
    }
    let is_over = AtomicBool::new(false);
    std::thread::scope(|scope| {
        for _ in 0..2 {
            scope.spawn(|| {
                while !is_over.load(Ordering::Relaxed) {
                    ask();
                }
            });
        }
        for round in 0..30 {
            change(&spilling, round);
            std::thread::sleep(Duration::from_millis(20));
        }
        is_over.store(true, Ordering::Relaxed);
    });
    ask();
}

#[test]
fn without_a_file_pages_are_dropped() {
    let spill_directory = Some(std::env::temp_dir().join("there is no such directory"));
    let (dropping, plain) = (
        graph(PageCacheOptions {
            spill_directory,
            ..spilling(false)
        }),
        without_pages(),
    );
    for _ in 0..3 {
        assert!(answers(&dropping.read_latest()) == answers(&plain.read_latest()));
        dropping.build_images().unwrap();
    }
    let statistics = dropping.image_statistics();
    assert!(statistics.evicted > 0 && statistics.bytes <= MEMORY_BYTES);
    assert_eq!(statistics.spilled_bytes, 0);
}

#[test]
fn a_replaced_page_goes_once_nobody_reads_it() {
    let graph = graph(PageCacheOptions {
        delta_rows: 8,
        ..PageCacheOptions::default()
    });
    graph.warm().unwrap();
    let before = graph.image_statistics().bytes;
    change(&graph, 0);
    graph.warm().unwrap();
    // The pages that were replaced are a sixth of all.
    let mut pauses = (0..6_000).map(|_| std::thread::sleep(Duration::from_millis(10)));
    assert!(pauses.any(|()| graph.image_statistics().bytes < before + before / 50));
}
