//! Batches whose ids lie in many blocks get what their elements get one by one.

#![allow(clippy::unwrap_used)]

use std::sync::Arc;

use rand::prelude::*;
use retrograph_graph::ids::{Direction, KeyId, NodeId, TypeId};
use retrograph_graph::kv::MemoryStore;
use retrograph_graph::value::Value;
use retrograph_graph::{
    Column, CommitInfo, Expansion, Graph, GraphOptions, GraphRead, Isolation, Sequence, Transaction,
};

const SEQ: Sequence = Sequence(0);

/// Each label has a block of its own.
const LABELS: u64 = 150;

/// Writes relationships of three types, and properties of three kinds.
fn write(transaction: &Transaction, nodes: &[NodeId], count: usize, random: &mut SmallRng) {
    for _ in 0..count {
        let [start, end] = [(); 2].map(|()| *nodes.choose(random).unwrap());
        let (kind, number) = (random.random_range(0..3), random.random_range(0..1_000));
        let type_id = transaction.type_id(&format!("T{kind}")).unwrap();
        transaction
            .create_relationship(SEQ, type_id, start, end, vec![])
            .unwrap();
        let values = [
            Value::Int(number * number),
            Value::string(number.to_string()),
            Value::Float(number as f64),
        ];
        let key = transaction.key_id(&format!("k{kind}")).unwrap();
        transaction
            .set_property(SEQ, start.into(), key, values[kind].clone())
            .unwrap();
    }
}

fn check_lists(read: &GraphRead, nodes: &[NodeId], random: &mut SmallRng) {
    let direction = *[None, Some(Direction::Outgoing), Some(Direction::Incoming)]
        .choose(random)
        .unwrap();
    let types = *[&[][..], &[TypeId(1)], &[TypeId(0), TypeId(2)]]
        .choose(random)
        .unwrap();
    let (with_ids, limit) = (
        random.random(),
        *[0, 1, 9, 150, usize::MAX].choose(random).unwrap(),
    );
    let (mut expected, mut done) = (Expansion::default(), 0);
    while done < nodes.len() && (done == 0 || expected.len() < limit) {
        let add = |neighbour, id, _| {
            expected.rows.push(done as u32);
            expected.neighbours.push(neighbour);
            expected.relationships.extend(Some(id).filter(|_| with_ids));
        };
        read.expand(nodes[done], direction, types, add).unwrap();
        done += 1;
    }
    let mut found = Expansion::default();
    let count = read.expand_batch(nodes, direction, types, with_ids, limit, &mut found);
    assert_eq!((count.unwrap(), found), (done, expected));
}

fn check(read: &GraphRead, all: &[NodeId], random: &mut SmallRng) {
    for count in [0, 1, 2, 3, 9, 63, 64, 65, 200, 700].repeat(4) {
        let among = &all[..*[3, 20, all.len()].choose(random).unwrap()];
        let nodes = Vec::from_iter((0..count).map(|_| *among.choose(random).unwrap()));
        check_lists(read, &nodes, random);
        let (key, mut column) = (KeyId(random.random_range(0..3)), Column::default());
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
    options.images.background = false;
    let graph = Graph::loopback(Arc::new(MemoryStore::new()), options).unwrap();
    let random = &mut SmallRng::seed_from_u64(1);
    let transaction = graph.begin(Isolation::Snapshot);
    let node = |number: u64| {
        let label = transaction
            .label_id(&format!("L{}", number % LABELS))
            .unwrap();
        transaction.create_node(SEQ, &[label], vec![]).unwrap()
    };
    let nodes = Vec::from_iter((0..4 * LABELS).map(node));
    assert!(nodes[149].0 > 100 * 4_096);
    write(&transaction, &nodes, 2_000, random);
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
