//! Stated times cost only what they are stated of: other types, other nodes and other properties are read and written as without them.

use std::sync::Arc;

use retrograph_graph::clock::ManualClock;
use retrograph_graph::ids::{Direction, KeyId, LabelId, NodeId, SystemTime, TypeId};
use retrograph_graph::kv::MemoryStore;
use retrograph_graph::replicate::Loopback;
use retrograph_graph::transaction::Writing;
use retrograph_graph::value::Value;
use retrograph_graph::{
    CommitInfo, EndCheck, Graph, GraphError, GraphOptions, Isolation, Period, Reads, Sequence,
    Transaction,
};

const NOW: i64 = 1_000;
const NODES: i64 = 50;

type Write<'w> = &'w dyn Fn(&Transaction) -> Result<(), GraphError>;

fn stating(from: i64, to: Option<i64>) -> Writing {
    let (from, to) = (SystemTime(from), to.map(SystemTime));
    Writing {
        valid: Some(Period { from, to }),
        ..Sequence(0).into()
    }
}

fn open(store: &Arc<MemoryStore>, log: &Loopback) -> Arc<Graph> {
    let mut options = GraphOptions {
        clock: Arc::new(ManualClock::new(SystemTime(NOW))),
        ..GraphOptions::default()
    };
    options.page_cache.background = false;
    let graph = Arc::new(Graph::open(Arc::clone(store) as _, options).unwrap());
    log.attach(&graph).unwrap();
    graph
}

fn reads_of(work: impl FnOnce()) -> (u64, u64) {
    let before = Reads::of_thread();
    work();
    let after = Reads::of_thread();
    (after.pages - before.pages, after.rows - before.rows)
}

/// A ring of nodes of a label, which are unique by the first of many keys, joined by the first of two types.
struct Ring {
    store: Arc<MemoryStore>,
    log: Loopback,
    graph: Arc<Graph>,
    label: LabelId,
    keys: Vec<KeyId>,
    types: [TypeId; 2],
    nodes: Vec<NodeId>,
}

impl Ring {
    fn new(writing: &Writing) -> Self {
        let (store, log) = (Arc::new(MemoryStore::new()), Loopback::new());
        let graph = open(&store, &log);
        let transaction = graph.begin(Isolation::Serializable);
        let label = transaction.label_id("A").unwrap();
        let keys = Vec::from_iter((0..70).map(|at| transaction.key_id(&format!("k{at}")).unwrap()));
        let types = ["P", "Q"].map(|name| transaction.type_id(name).unwrap());
        (transaction.create_unique_constraint("u", label, keys[0])).unwrap();
        transaction.commit(CommitInfo::default()).unwrap();
        let transaction = graph.begin(Isolation::Serializable);
        let nodes = Vec::from_iter((0..NODES).map(|at| {
            let properties = vec![(keys[0], Value::Int(at))];
            (transaction.create_node(writing.clone(), &[label], properties)).unwrap()
        }));
        for (start, end) in nodes.iter().zip(nodes.iter().cycle().skip(1)) {
            (transaction.create_relationship(writing.clone(), types[0], *start, *end, Vec::new()))
                .unwrap();
        }
        transaction.commit(CommitInfo::default()).unwrap();
        Self {
            store,
            log,
            graph,
            label,
            keys,
            types,
            nodes,
        }
    }

    fn commit(&self, write: impl FnOnce(&Transaction)) {
        let transaction = self.graph.begin(Isolation::Serializable);
        write(&transaction);
        transaction.commit(CommitInfo::default()).unwrap();
    }

    /// Adds two loops of the second type that do not hold now: at a node that has ended, and at the first of the ring.
    fn state_times(&self) {
        self.commit(|transaction| {
            let (past, future) = (stating(10, Some(20)), stating(5_000, Some(6_000)));
            let node = transaction
                .create_node(past.clone(), &[], Vec::new())
                .unwrap();
            for (writing, node) in [(past, node), (future, self.nodes[0])] {
                (transaction.create_relationship(writing, self.types[1], node, node, Vec::new()))
                    .unwrap();
            }
        });
    }

    /// The degrees of all nodes, added up, and how often pages and rows were read for them.
    fn degrees(&self, types: &[TypeId]) -> (u64, (u64, u64)) {
        self.graph.warm().unwrap();
        let (read, mut degrees) = (self.graph.read_latest(), Vec::new());
        let reads = reads_of(|| {
            read.degrees(&self.nodes, None, types, &mut degrees)
                .unwrap()
        });
        (degrees.iter().sum(), reads)
    }

    /// Whether all relationships of some types are known to end at the label.
    fn end_at_label(&self, types: &[TypeId]) -> bool {
        let (read, wanted) = (
            self.graph.read_latest(),
            [(Direction::Incoming, self.label)],
        );
        (read.check_ends(&mut EndCheck::default(), types, &wanted, 1 << 20)).unwrap()
    }
}

#[test]
fn a_type_without_times_is_read_as_if_there_were_none() {
    let mut ring = Ring::new(&Sequence(0).into());
    let ([plain, timed], all) = (ring.types, 2 * NODES as u64);
    let before = ring.degrees(&[plain]);
    ring.state_times();
    for _ in 0..2 {
        assert_eq!(ring.degrees(&[plain]), before);
        assert!(ring.end_at_label(&[plain]));
        for (types, sum) in [(&[timed][..], 0), (&[plain, timed], all), (&[], all)] {
            assert_eq!(ring.degrees(types).0, sum);
            assert!(!ring.end_at_label(types));
        }
        ring.graph.flush().unwrap();
        ring.graph = open(&ring.store, &ring.log);
    }
    ring.commit(|transaction| {
        let mut ids = Vec::new();
        (transaction.read())
            .expand(ring.nodes[7], None, &[], |_, id, _| ids.push(id))
            .unwrap();
        transaction
            .delete_relationship(stating(0, Some(4_000)), ids[0])
            .unwrap();
    });
    assert_eq!(ring.degrees(&[plain]).0, all - 2);
}

#[test]
fn ends_are_tested_once_a_node_of_their_label_has_times() {
    let ring = Ring::new(&Sequence(0).into());
    ring.commit(|transaction| {
        (transaction.create_node(stating(10, Some(20)), &[ring.label], Vec::new())).unwrap();
    });
    ring.graph.warm().unwrap();
    assert!(!ring.end_at_label(&ring.types[..1]));
}

#[test]
fn a_property_without_a_rule_is_set_without_a_look_at_others() {
    for writing in [
        Sequence(0).into(),
        stating(10, Some(9_000)),
        stating(20, None),
    ] {
        let ring = Ring::new(&writing);
        ring.state_times();
        let (transaction, mut all) = (ring.graph.begin(Isolation::Serializable), Vec::new());
        for node in &ring.nodes {
            all.push((*node).into());
            (transaction.read())
                .expand(*node, None, &ring.types[..1], |_, id, _| {
                    all.push(id.into())
                })
                .unwrap();
        }
        for element in all {
            for (key, writing) in [(1, Sequence(0).into()), (2, stating(5_000, Some(6_000)))] {
                (transaction.set_property(writing, element, ring.keys[key], Value::Int(1)))
                    .unwrap();
            }
        }
        assert_eq!(reads_of(|| transaction.check_statement().unwrap()), (0, 0));
    }
}

#[test]
fn a_unique_value_is_checked_whatever_is_written_before_and_behind_it() {
    for writing in [Sequence(0).into(), stating(10, Some(9_000))] {
        let ring = Ring::new(&writing);
        ring.state_times();
        for other in &ring.keys[1..] {
            let transaction = ring.graph.begin(Isolation::Serializable);
            let set = |key, value| {
                (transaction.set_property(
                    writing.clone(),
                    ring.nodes[1].into(),
                    key,
                    Value::Int(value),
                ))
                .unwrap()
            };
            set(*other, 2);
            transaction.check_so_far().unwrap();
            set(ring.keys[0], 2);
            set(*other, 3);
            let checked = transaction.check_so_far();
            assert!(
                matches!(checked, Err(GraphError::NotUnique { .. })),
                "{other:?}: {checked:?}"
            );
        }
    }
}

#[test]
fn a_node_that_gets_a_label_or_other_properties_is_checked() {
    for writing in [Sequence(0).into(), stating(10, Some(9_000))] {
        let (ring, mut nodes) = (Ring::new(&writing), Vec::new());
        ring.state_times();
        let taken = || vec![(ring.keys[0], Value::Int(3))];
        ring.commit(|transaction| {
            nodes.extend(transaction.create_node(writing.clone(), &[], taken()))
        });
        let writes: [Write<'_>; 2] = [
            &|transaction| transaction.add_labels(Sequence(0), nodes[0], &[ring.label]),
            &|transaction| {
                transaction.replace_properties(writing.clone(), ring.nodes[0].into(), taken())
            },
        ];
        for write in writes {
            let transaction = ring.graph.begin(Isolation::Serializable);
            write(&transaction).unwrap();
            assert!(matches!(
                transaction.check_statement(),
                Err(GraphError::NotUnique { .. })
            ));
        }
    }
}

#[test]
fn a_new_label_is_checked_for_all_of_the_time_of_its_node() {
    for (from, is_taken) in [(499, true), (500, false)] {
        let (ring, mut nodes) = (Ring::new(&stating(10, Some(500))), Vec::new());
        let taken = vec![(ring.keys[0], Value::Int(3))];
        ring.commit(|transaction| {
            nodes.extend(transaction.create_node(stating(from, None), &[], taken))
        });
        let transaction = ring.graph.begin(Isolation::Serializable);
        transaction
            .add_labels(Sequence(0), nodes[0], &[ring.label])
            .unwrap();
        let checked = transaction.check_statement();
        assert_eq!(
            matches!(checked, Err(GraphError::NotUnique { .. })),
            is_taken,
            "{checked:?}"
        );
    }
}
