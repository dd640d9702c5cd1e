//! Graphs of many types, many keys and long values: their pages take room by what is in them, and answer as rows do.

use std::sync::Arc;

use retrograph_graph::ids::{Direction, NodeId, RelationshipId, SystemTime, TypeId, Version};
use retrograph_graph::kv::MemoryStore;
use retrograph_graph::transaction::Writing;
use retrograph_graph::value::Value;
use retrograph_graph::{
    CommitInfo, Expansion, Graph, GraphOptions, GraphRead, ImageMemory, Isolation, Period, Reads,
    Sequence, Transaction,
};

const SEQ: Sequence = Sequence(0);
const NODES: u64 = 500;

fn graph(memory_bytes: usize) -> Arc<Graph> {
    let mut options = GraphOptions::default();
    options.page_cache.memory = ImageMemory::new(memory_bytes);
    options.page_cache.spill_directory = Some(std::env::temp_dir());
    options.page_cache.background = false;
    let graph = Graph::loopback(Arc::new(MemoryStore::new()), options).unwrap();
    commit(&graph, NODES, |transaction, _| {
        _ = transaction.create_node(always(), &[], vec![]).unwrap()
    });
    graph
}

fn always() -> Writing {
    during(Period::ALWAYS)
}

fn during(period: Period) -> Writing {
    Writing {
        valid: Some(period),
        ..SEQ.into()
    }
}

fn commit(graph: &Arc<Graph>, count: u64, mut write: impl FnMut(&Transaction, u64)) {
    let transaction = graph.begin(Isolation::Snapshot);
    (0..count).for_each(|number| write(&transaction, number));
    transaction.commit(CommitInfo::default()).unwrap();
}

fn link(transaction: &Transaction, writing: Writing, number: u64, types: u64) -> RelationshipId {
    let type_id = transaction
        .type_id(&format!("T{}", number % types))
        .unwrap();
    let [start, end] = [number * number % 97, number * 7 % NODES].map(NodeId);
    transaction
        .create_relationship(writing, type_id, start, end, vec![])
        .unwrap()
}

fn lists(read: &GraphRead) -> (Expansion, Vec<u64>) {
    let (nodes, mut found, mut degrees) = (
        Vec::from_iter((0..120).map(NodeId)),
        Expansion::default(),
        Vec::new(),
    );
    for direction in [None, Some(Direction::Outgoing), Some(Direction::Incoming)] {
        for types in [&[][..], &[TypeId(3)], &[250, 0, 9_999, 17].map(TypeId)] {
            read.expand_batch(&nodes, direction, types, true, usize::MAX, &mut found)
                .unwrap();
            read.degrees(&nodes, direction, types, &mut degrees)
                .unwrap();
            read.expand_into(nodes[9], direction, types, nodes[21], |_, id, _| {
                found.relationships.push(id)
            })
            .unwrap();
        }
    }
    (found, degrees)
}

#[test]
fn lists_of_many_types_are_small_and_as_their_rows_now_and_in_the_past() {
    let [rows, spilled, pages] = &[0, 80_000, 1 << 30].map(graph);
    for (count, types) in [(1_000, 10), (3_000, 307), (50, 307), (700, 307)] {
        for graph in [rows, spilled, pages] {
            let mut made = Vec::new();
            commit(graph, count, |transaction, number| {
                made.push(link(transaction, SEQ.into(), number, types))
            });
            commit(graph, count / 9, |transaction, number| {
                transaction
                    .delete_relationship(SEQ, made[9 * number as usize])
                    .unwrap()
            });
        }
        let expected = lists(&rows.read_latest());
        for graph in [spilled, pages].repeat(2) {
            assert!(lists(&graph.read_latest()) == expected);
            graph.build_images().unwrap();
        }
    }
    assert!(spilled.image_statistics().spilled_bytes > 0);
    pages.clear_images();
    lists(&pages.read_latest());
    pages.build_images().unwrap();
    assert!((50_000..150_000).contains(&pages.image_statistics().bytes));
    for version in (1..9).map(Version) {
        let expected = lists(&rows.read_at(version).unwrap());
        for _ in 0..3 {
            assert!(lists(&pages.read_at(version).unwrap()) == expected);
            pages.build_images().unwrap();
        }
    }
}

#[test]
fn degrees_in_any_order_count_a_loop_once_whenever_it_came() {
    let [rows, pages] = &[0, 1 << 30].map(graph);
    let ascending = Vec::from_iter((0..3 * NODES).map(NodeId));
    let scattered = Vec::from_iter(
        ascending
            .iter()
            .map(|node| NodeId(node.0 * 7 % (3 * NODES))),
    );
    let join = |count, ends: fn(u64) -> [u64; 2]| {
        for graph in [rows, pages] {
            commit(graph, count, |transaction, number| {
                let (type_id, [start, end]) =
                    (transaction.type_id("T").unwrap(), ends(number).map(NodeId));
                transaction
                    .create_relationship(SEQ, type_id, start, end, vec![])
                    .unwrap();
            });
        }
    };
    let compare = || {
        for (graph, nodes) in [(rows, &ascending), (pages, &ascending), (pages, &scattered)] {
            let (read, mut degrees) = (graph.read_latest(), Vec::new());
            read.degrees(nodes, None, &[], &mut degrees).unwrap();
            for (node, degree) in nodes.iter().zip(degrees) {
                let mut count = 0;
                read.expand(*node, None, &[], |_, _, _| count += 1).unwrap();
                assert_eq!(degree, count, "{node}");
            }
        }
    };
    join(2 * NODES, |number| {
        [number % NODES, (number % NODES + 1 + number % 5) % NODES]
    });
    pages.warm().unwrap();
    compare();
    join(3, |number| [number * 100; 2]);
    compare();
    pages.clear_images();
    pages.warm().unwrap();
    compare();
}

#[test]
fn rare_and_long_properties_get_no_column_unasked() {
    let graph = graph(1 << 30);
    commit(&graph, NODES, |transaction, number| {
        let keys =
            [&format!("k{number}"), "embedding"].map(|name| transaction.key_id(name).unwrap());
        let values = [
            Value::Float(0.1),
            Value::List(vec![Value::Float(0.1); 100].into()),
        ];
        transaction
            .set_properties(
                SEQ,
                NodeId(number).into(),
                &Vec::from_iter(keys.into_iter().zip(values)),
            )
            .unwrap();
    });
    graph.warm().unwrap();
    assert!((400_000..500_000).contains(&graph.image_statistics().bytes));
}

#[test]
fn a_block_that_grows_too_large_loses_its_pages_and_is_read_from_rows() {
    let graph = graph(32 << 20);
    let text = |number| Value::string(&*format!("{number:8}").repeat(12_500));
    for (count, bytes) in [(10, 2_000_000..2_100_000), (100, 0..1)] {
        commit(&graph, count, |transaction, number| {
            let key = transaction.key_id("text").unwrap();
            transaction
                .set_property(SEQ, NodeId(number).into(), key, text(number))
                .unwrap();
        });
        let read = graph.read_latest();
        for number in 0..count {
            assert!(
                read.property(NodeId(number).into(), read.catalog().key("text").unwrap())
                    .unwrap()
                    == text(number)
            );
            graph.build_images().unwrap();
        }
        graph.warm().unwrap();
        assert!(
            bytes.contains(&graph.image_statistics().bytes),
            "{:?}",
            graph.image_statistics()
        );
    }
}

#[test]
fn periods_are_judged_by_a_few_pages_and_no_row() {
    let graph = graph(1 << 30);
    commit(&graph, 3_000, |transaction, number| {
        let period = Period {
            from: SystemTime(5),
            to: (number % 3 == 0).then_some(SystemTime(9)),
        };
        link(transaction, during(period), number, 1);
    });
    let [_, (rows, pages)] = [(); 2].map(|()| {
        let (read, before, mut degrees) = (graph.read_latest(), Reads::of_thread(), Vec::new());
        read.degrees(
            &Vec::from_iter((0..NODES).map(NodeId)),
            Some(Direction::Outgoing),
            &[],
            &mut degrees,
        )
        .unwrap();
        assert_eq!(
            [
                degrees.iter().sum(),
                read.count_relationships(None).unwrap()
            ],
            [2_000; 2]
        );
        let after = Reads::of_thread();
        graph.build_images().unwrap();
        (after.rows - before.rows, after.pages - before.pages)
    });
    assert!(rows == 0 && pages < 20, "{rows} rows, {pages} pages");
}
