//! Batches whose ids lie in many blocks get what their elements get one by one.

use std::sync::Arc;

use rand::prelude::*;
use retrograph_graph::ids::{Direction, KeyId, NodeId, TypeId};
use retrograph_graph::kv::MemoryStore;
use retrograph_graph::value::Value;
use retrograph_graph::value::temporal::{Scale, Zone};
use retrograph_graph::{
    Column, CommitInfo, Expansion, Graph, GraphOptions, GraphRead, Isolation, Reads, Sequence,
    Transaction,
};

const SEQ: Sequence = Sequence(0);

/// Each label has a block of its own.
const LABELS: u64 = 150;

/// The types that are used. Pages look for the first and the last in the same place.
const TYPES: [TypeId; 3] = [TypeId(0), TypeId(1), TypeId(32)];

const KEYS: usize = 8;

/// Writes relationships of the types, and properties of all kinds.
fn write(transaction: &Transaction, nodes: &[NodeId], count: usize, random: &mut SmallRng) {
    for _ in 0..count {
        let [start, end] = [(); 2].map(|()| *nodes.choose(random).unwrap());
        transaction
            .create_relationship(SEQ, *TYPES.choose(random).unwrap(), start, end, vec![])
            .unwrap();
        let (kind, number) = (random.random_range(0..KEYS), random.random_range(0..1_000));
        let zone = Zone::Offset(3_600 * i32::from(number > 900));
        let values: [Value; KEYS] = [
            Value::Int(number * number),
            Value::string(number.to_string()),
            Value::Float(number as f64),
            Value::Bool(number % 2 == 0),
            Scale::Days.value(number),
            Scale::Zoned(zone).value(number),
            Value::string("all alike"),
            [Value::Int(number), Scale::Local.value(number)][usize::from(number > 500)].clone(),
        ];
        transaction
            .set_property(SEQ, start.into(), KeyId(kind as u32), values[kind].clone())
            .unwrap();
    }
}

fn check_lists(read: &GraphRead, nodes: &[NodeId], random: &mut SmallRng) {
    let direction = *[None, Some(Direction::Outgoing), Some(Direction::Incoming)]
        .choose(random)
        .unwrap();
    let types = *[
        &[][..],
        &TYPES[..1],
        &TYPES[2..],
        &TYPES[1..],
        &[TypeId(33)],
    ]
    .choose(random)
    .unwrap();
    let (with_ids, limit) = (
        random.random::<bool>(),
        *[0, 1, 9, 150, usize::MAX].choose(random).unwrap(),
    );
    let (mut expected, mut done) = (Expansion::default(), 0);
    while done < nodes.len() && (done == 0 || expected.len() < limit) {
        let add = |neighbour, id, _| {
            expected.rows.push(done as u32);
            expected.neighbours.push(neighbour);
            expected.relationships.extend(with_ids.then_some(id));
        };
        read.expand(nodes[done], direction, types, add).unwrap();
        done += 1;
    }
    let mut found = Expansion::default();
    let count = read.expand_batch(nodes, direction, types, with_ids, limit, &mut found);
    assert_eq!((count.unwrap(), found), (done, expected));
}

fn check(read: &GraphRead, all: &[NodeId], random: &mut SmallRng) {
    for count in [0, 1, 2, 3, 9, 63, 64, 65, 200, 700].repeat(KEYS) {
        let among = &all[..*[3, 20, all.len()].choose(random).unwrap()];
        let nodes = Vec::from_iter((0..count).map(|_| *among.choose(random).unwrap()));
        check_lists(read, &nodes, random);
        let (key, mut column) = (
            KeyId(random.random_range(0..KEYS as u32)),
            Column::default(),
        );
        read.node_properties(&nodes, key, &mut column).unwrap();
        assert_eq!(column.len(), count);
        for (row, node) in nodes.into_iter().enumerate() {
            assert_eq!(column.get(row), read.property(node.into(), key).unwrap());
        }
    }
}

#[test]
fn with_and_without_pages_changes_and_own_writes_and_in_the_past() {
    let mut options = GraphOptions::default();
    options.page_cache.background = false;
    let graph = Graph::loopback(Arc::new(MemoryStore::new()), options).unwrap();
    let random = &mut SmallRng::seed_from_u64(1);
    let transaction = graph.begin(Isolation::Snapshot);
    for number in 0..34 {
        assert_eq!(
            transaction.type_id(&format!("T{number}")).unwrap(),
            TypeId(number)
        );
        assert_eq!(
            transaction.key_id(&format!("k{number}")).unwrap(),
            KeyId(number)
        );
    }
    let node = |number: u64| {
        let label = transaction
            .label_id(&format!("L{}", number % LABELS))
            .unwrap();
        transaction.create_node(SEQ, &[label], vec![]).unwrap()
    };
    let nodes = Vec::from_iter((0..4 * LABELS).map(node));
    assert!(nodes[149].0 > 100 * 4_096);
    write(&transaction, &nodes, 4_000, random);
    transaction.commit(CommitInfo::default()).unwrap();
    let first = graph.latest();
    for changes in [3, 300] {
        for _ in 0..3 {
            check(&graph.read_latest(), &nodes, random);
            graph.build_images().unwrap();
        }
        let transaction = graph.begin(Isolation::Serializable);
        write(&transaction, &nodes, changes, random);
        check(&transaction.read(), &nodes, random);
        transaction.commit(CommitInfo::default()).unwrap();
    }
    for _ in 0..3 {
        check(&graph.read_latest(), &nodes, random);
        check(&graph.read_at(first).unwrap(), &nodes, random);
        graph.build_images().unwrap();
    }
}

#[test]
fn a_batch_that_finds_no_pages_reads_their_blocks_in_bulk() {
    let graph = Graph::in_memory().unwrap();
    let transaction = graph.begin(Isolation::Snapshot);
    let type_id = transaction.type_id("T").unwrap();
    let nodes =
        Vec::from_iter((0..20_000).map(|_| transaction.create_node(SEQ, &[], vec![]).unwrap()));
    for pair in nodes.chunks(20) {
        transaction
            .create_relationship(SEQ, type_id, pair[0], pair[1], vec![])
            .unwrap();
    }
    transaction.commit(CommitInfo::default()).unwrap();
    graph.clear_images();
    let (read, mut found, before) = (
        graph.read_latest(),
        Expansion::default(),
        Reads::of_thread().rows,
    );
    read.expand_batch(
        &nodes,
        Some(Direction::Outgoing),
        &[],
        false,
        usize::MAX,
        &mut found,
    )
    .unwrap();
    assert!(found.neighbours.iter().eq(nodes.iter().skip(1).step_by(20)));
    let rows = Reads::of_thread().rows - before;
    assert!(rows < 10_000, "{rows} rows were read");
}

#[test]
fn a_batch_does_not_read_all_relationships_of_hubs_for_a_few() {
    let graph = Graph::in_memory().unwrap();
    let transaction = graph.begin(Isolation::Snapshot);
    let [rare, common] = ["RARE", "COMMON"].map(|name| transaction.type_id(name).unwrap());
    let nodes =
        Vec::from_iter((0..300).map(|_| transaction.create_node(SEQ, &[], vec![]).unwrap()));
    for pair in nodes.windows(2) {
        for type_id in [rare].into_iter().chain([common; 100]) {
            transaction
                .create_relationship(SEQ, type_id, pair[0], pair[1], vec![])
                .unwrap();
        }
    }
    transaction.commit(CommitInfo::default()).unwrap();
    graph.clear_images();
    let (read, mut found, before) = (
        graph.read_latest(),
        Expansion::default(),
        Reads::of_thread().rows,
    );
    read.expand_batch(
        &nodes,
        Some(Direction::Outgoing),
        &[rare],
        false,
        usize::MAX,
        &mut found,
    )
    .unwrap();
    assert_eq!(found.neighbours, nodes[1..]);
    let rows = Reads::of_thread().rows - before;
    assert!(rows < 10_000, "{rows} rows were read");
}

#[test]
fn after_opening_one_pass_yields_the_pages_of_both_directions() {
    let store = Arc::new(MemoryStore::new());
    let open = || {
        let mut options = GraphOptions::default();
        options.page_cache.background = false;
        Graph::loopback(store.clone(), options).unwrap()
    };
    let graph = open();
    let transaction = graph.begin(Isolation::Snapshot);
    let type_id = transaction.type_id("T").unwrap();
    let nodes =
        Vec::from_iter((0..100).map(|_| transaction.create_node(SEQ, &[], vec![]).unwrap()));
    for pair in nodes.windows(2) {
        transaction
            .create_relationship(SEQ, type_id, pair[0], pair[1], vec![])
            .unwrap();
    }
    transaction.commit(CommitInfo::default()).unwrap();
    drop(graph);
    let graph = open();
    let neighbours = |direction| {
        let mut found = Expansion::default();
        let read = graph.read_latest();
        read.expand_batch(&nodes, Some(direction), &[], false, usize::MAX, &mut found)
            .unwrap();
        found.neighbours
    };
    for _ in 0..3 {
        assert_eq!(neighbours(Direction::Outgoing), nodes[1..]);
    }
    graph.build_images().unwrap();
    let before = Reads::of_thread().rows;
    assert_eq!(neighbours(Direction::Incoming), nodes[..99]);
    assert_eq!(Reads::of_thread().rows, before);
}
