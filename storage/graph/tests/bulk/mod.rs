//! Bulk batches: the same graph as by transactions, and nothing lost or doubled in a crash.

mod beside;
mod into;

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use retrograph_graph::ids::{ElementId, NodeId, Version};
use retrograph_graph::kv::{Family, MemoryStore, OrderedStore, RocksOptions, RocksStore};
use retrograph_graph::replicate::{Loopback, Pending, Refusal, Replicate, Room};
use retrograph_graph::value::Value;
use retrograph_graph::{
    CommitError, CommitInfo, Genesis, Graph, GraphError, GraphOptions, IsOver, Isolation, JobStep,
    Sequence,
};

use crate::watched::{Action, Watched};

fn options() -> GraphOptions {
    GraphOptions {
        genesis: Genesis {
            graph: [1; 16],
            salt_key: [2; 32],
            ..Genesis::default()
        },
        ..GraphOptions::default()
    }
}

fn on_disk(path: &Path) -> Arc<dyn OrderedStore> {
    Arc::new(RocksStore::open(path, &RocksOptions::default()).unwrap())
}

fn info(sequence: u64) -> CommitInfo {
    CommitInfo {
        actor: "importer".into(),
        job: Some(JobStep {
            id: "job".into(),
            sequence,
            watermark: sequence.to_be_bytes().to_vec().into(),
        }),
        ..CommitInfo::default()
    }
}

const PEOPLE: i64 = 300;

fn make_index(graph: &Arc<Graph>) {
    let transaction = graph.begin(Isolation::Serializable);
    let person = transaction.label_id("Person").unwrap();
    let key = transaction.key_id("id").unwrap();
    transaction
        .create_unique_constraint("person_id", person, key)
        .unwrap();
    transaction.commit(CommitInfo::default()).unwrap();
}

fn people(graph: &Arc<Graph>) -> Vec<NodeId> {
    let mut loader = graph.bulk().unwrap();
    let (person, id, knows, since) = (
        loader.label_id("Person"),
        loader.key_id("id"),
        loader.type_id("KNOWS"),
        loader.key_id("since"),
    );
    let mut nodes = Vec::new();
    for batch in 0..2 {
        for i in 0..PEOPLE {
            let number = Value::Int(batch * PEOPLE + i);
            nodes.push(loader.create_node(&[person], vec![(id, number)]).unwrap());
        }
        // The second batch knows people of the first.
        for i in 0..nodes.len() {
            let other = nodes[(i * 7 + 1) % nodes.len()];
            let year = vec![(since, Value::Int(2000 + i as i64))];
            loader
                .create_relationship(knows, nodes[i], other, year)
                .unwrap();
        }
        loader.commit(info(batch as u64)).unwrap();
    }
    nodes
}

fn by_transactions(graph: &Arc<Graph>) {
    let mut nodes = Vec::new();
    let seq = Sequence::default();
    for batch in 0..2 {
        let transaction = graph.begin(Isolation::Serializable);
        let (person, id, knows, since) = (
            transaction.label_id("Person").unwrap(),
            transaction.key_id("id").unwrap(),
            transaction.type_id("KNOWS").unwrap(),
            transaction.key_id("since").unwrap(),
        );
        for i in 0..PEOPLE {
            let number = Value::Int(batch * PEOPLE + i);
            nodes.push(
                transaction
                    .create_node(seq, &[person], vec![(id, number)])
                    .unwrap(),
            );
        }
        for i in 0..nodes.len() {
            let other = nodes[(i * 7 + 1) % nodes.len()];
            let year = vec![(since, Value::Int(2000 + i as i64))];
            transaction
                .create_relationship(seq, knows, nodes[i], other, year)
                .unwrap();
        }
        transaction.commit(info(batch as u64)).unwrap();
    }
}

fn rows(graph: &Graph, family: Family) -> BTreeMap<Vec<u8>, Vec<u8>> {
    let store = graph.store();
    let mut cursor = store.scan(family, &[], &[0xff; 64], false).unwrap();
    let mut rows = BTreeMap::new();
    while cursor.valid() {
        rows.insert(cursor.key().to_vec(), cursor.value().to_vec());
        cursor.next();
    }
    rows
}

fn assert_same(one: &Graph, other: &Graph) {
    for family in [
        Family::Element,
        Family::Adjacency,
        Family::Index,
        Family::Closed,
    ] {
        assert_eq!(rows(one, family), rows(other, family), "{}", family.name());
    }
    for version in 1..=one.applied().version.0 {
        let headers =
            [one, other].map(|graph| graph.commit_header(Version(version)).unwrap().unwrap());
        assert_eq!(headers[0].effects_root, headers[1].effects_root);
        assert_eq!(headers[0].effect_count, headers[1].effect_count);
        assert_eq!(headers[0].job, headers[1].job);
        one.verify_version(Version(version)).unwrap();
    }
    let (one, other) = (
        one.effects(Version(2)).unwrap(),
        other.effects(Version(2)).unwrap(),
    );
    assert_eq!(one, other);
}

#[test]
fn a_bulk_load_makes_the_graph_that_transactions_make() {
    let directory = tempfile::tempdir().unwrap();
    let stores: [Arc<dyn OrderedStore>; 2] =
        [Arc::new(MemoryStore::new()), on_disk(directory.path())];
    for store in stores {
        let bulk = Graph::loopback(store, options()).unwrap();
        let plain = Graph::loopback(Arc::new(MemoryStore::new()), options()).unwrap();
        make_index(&bulk);
        make_index(&plain);
        people(&bulk);
        by_transactions(&plain);
        assert_same(&bulk, &plain);
        for graph in [&bulk, &plain] {
            let read = graph.read_latest();
            assert_eq!(read.count_nodes(None).unwrap(), 2 * PEOPLE as u64);
            assert_eq!(read.count_relationships(None).unwrap(), 3 * PEOPLE as u64);
            assert_eq!(read.estimates().unwrap().indexes.len(), 1);
        }
        bulk.verify().unwrap();
    }
}

/// Two threads hash a large batch, each a subtree.
#[test]
fn batches_of_all_sizes_have_the_root_of_their_effects() {
    let graph = Graph::loopback(Arc::new(MemoryStore::new()), options()).unwrap();
    let mut loader = graph.bulk().unwrap();
    // New names and nodes: around the least effects for two threads, whole trees, and names up to the right subtree and into it.
    let sizes = [
        (0, 8_191),
        (0, 8_192),
        (1, 8_192),
        (3, 12_285),
        (0, 16_384),
        (4_096, 4_096),
        (4_097, 4_095),
    ];
    for (batch, (names, nodes)) in sizes.into_iter().enumerate() {
        for name in 0..names {
            loader.label_id(&format!("L{batch}_{name}"));
        }
        let key = loader.key_id("key");
        for number in 0..nodes - i64::from(batch == 0) {
            loader
                .create_node(&[], vec![(key, Value::Int(number))])
                .unwrap();
        }
        let version = loader.commit(CommitInfo::default()).unwrap().version;
        let header = graph.commit_header(version).unwrap().unwrap();
        assert_eq!(header.effect_count, names + nodes as u64);
        graph.verify_version(version).unwrap();
    }
}

#[test]
fn labels_and_properties_may_come_in_any_order_and_twice() {
    let graph = Graph::loopback(Arc::new(MemoryStore::new()), options()).unwrap();
    make_index(&graph);
    let mut loader = graph.bulk().unwrap();
    let [person, other] = ["Person", "Other"].map(|name| loader.label_id(name));
    let [id, age, gone] = ["id", "age", "gone"].map(|name| loader.key_id(name));
    let (one, two, null) = (&Value::Int(1), &Value::Int(2), &Value::Null);
    let mixed = [(gone, one), (age, one), (id, one), (gone, null), (id, two)];
    let node = loader
        .create_node_from(&[other, person, other], &mixed)
        .unwrap();
    let refused = loader.create_node_from(&[person], &[(id, two)]);
    assert!(matches!(refused, Err(GraphError::NotUnique { .. })));
    let knows = loader.type_id("KNOWS");
    let made = loader
        .create_relationship_from(knows, node, node, &[(age, two), (gone, null)])
        .unwrap();
    loader.commit(CommitInfo::default()).unwrap();
    let read = graph.read_latest();
    assert_eq!(read.labels_of(node).unwrap().unwrap(), [person, other]);
    let properties = read.node(node).unwrap().unwrap().properties().unwrap();
    assert_eq!(properties, [(id, two.clone()), (age, one.clone())]);
    let properties = read
        .relationship(made)
        .unwrap()
        .unwrap()
        .properties()
        .unwrap();
    assert_eq!(properties, [(age, two.clone())]);
    graph.verify().unwrap();
}

/// Whether the latest options that RocksDB has written down are those of a load.
fn merges_seldom(store: &Path) -> bool {
    let files = std::fs::read_dir(store)
        .unwrap()
        .map(|file| file.unwrap().path());
    let options = files.filter(|path| path.to_string_lossy().contains("/OPTIONS-"));
    let latest = std::fs::read_to_string(options.max().unwrap()).unwrap();
    latest.contains("level0_file_num_compaction_trigger=128")
}

#[test]
fn other_members_make_the_files_of_what_came_with_the_log() {
    /// The log of a graph that other members have, too.
    struct Shared(Loopback);
    impl Replicate for Shared {
        fn reserve(&self, bytes: usize, is_over: IsOver<'_>) -> Result<Room, Refusal> {
            self.0.reserve(bytes, is_over)
        }

        fn propose(
            &self,
            payload: Vec<u8>,
            room: Option<Room>,
        ) -> Result<Box<dyn Pending>, Refusal> {
            self.0.propose(payload, room)
        }

        fn is_shared(&self) -> bool {
            true
        }
    }
    let directory = tempfile::tempdir().unwrap();
    let [leading, following] = ["leading", "following"].map(|name| directory.path().join(name));
    let log = Loopback::new();
    let graph = Arc::new(Graph::open(on_disk(&leading), options()).unwrap());
    log.attach(&graph).unwrap();
    graph.lead(Arc::new(Shared(log.clone()))).unwrap();
    people(&graph);
    let mut loader = graph.bulk().unwrap();
    let (text, label) = (loader.key_id("text"), loader.label_id("Text"));
    // More than one entry holds, and nothing makes it smaller.
    let mut state = 1_u64;
    for _ in 0..10 {
        let mut next = || {
            state = state
                .wrapping_mul(6_364_136_223_846_793_005)
                .wrapping_add(1);
            char::from(b' ' + (state >> 58) as u8)
        };
        let long: String = (0..1 << 20).map(|_| next()).collect();
        let properties = vec![(text, Value::String(long.into()))];
        loader.create_node(&[label], properties).unwrap();
    }
    loader.commit(info(2)).unwrap();
    let entries = log.entries();
    let (last, before) = entries.split_last().unwrap();

    let follower = Graph::open(on_disk(&following), options()).unwrap();
    for (index, entry) in (1..).zip(before) {
        follower.apply(index, entry).unwrap();
    }
    // What came is there after a restart, too.
    follower.flush().unwrap();
    drop(follower);
    let follower = Graph::open(on_disk(&following), options()).unwrap();
    follower.apply(entries.len() as u64, last).unwrap();
    assert_same(&follower, &graph);
    follower.verify().unwrap();
    // It merges files as seldom as the leader, until it has heard of no batch for a while.
    follower.end_idle_load(Duration::from_secs(3_600));
    assert!(merges_seldom(&leading) && merges_seldom(&following));
    follower.end_idle_load(Duration::ZERO);
    assert!(!merges_seldom(&following));
    for path in [leading, following] {
        let left = std::fs::read_dir(path.join("ingest")).unwrap();
        assert_eq!(left.count(), 0, "files stay behind");
    }
}

#[test]
fn a_batch_is_there_whole_or_not_at_all_wherever_the_crash_comes() {
    let store = Arc::new(MemoryStore::new());
    let log = Loopback::new();
    let graph = Arc::new(Graph::open(store.clone(), options()).unwrap());
    log.attach(&graph).unwrap();
    make_index(&graph);
    // Not flushed: a bulk batch must not leave its rows beside a state from before this.
    let nodes = people(&graph);
    let transaction = graph.begin(Isolation::Serializable);
    transaction
        .set_property(
            Sequence::default(),
            ElementId::Node(nodes[3]),
            transaction.key_id("id").unwrap(),
            Value::Int(-3),
        )
        .unwrap();
    transaction.commit(CommitInfo::default()).unwrap();
    let again = Arc::new(Graph::open(Arc::new(store.crash()), options()).unwrap());
    assert_eq!(
        again.applied().version,
        Version(3),
        "flushed with the batch"
    );
    log.attach(&again).unwrap();
    assert_same(&again, &graph);
}

#[test]
fn a_batch_is_applied_again_over_its_own_rows() {
    for flushes in 0..=4 {
        let inner = Arc::new(MemoryStore::new());
        // Flushes fail from a certain one on, as if the crash had come there.
        let left = AtomicI64::new(flushes);
        let store = Watched::new(&inner, move |action| {
            action == Action::Write || left.fetch_sub(1, Ordering::SeqCst) > 0
        });
        let log = Loopback::new();
        let graph = Arc::new(Graph::open(store, options()).unwrap());
        log.attach(&graph).unwrap();
        make_index(&graph);
        let mut loader = graph.bulk().unwrap();
        let (person, id) = (loader.label_id("Person"), loader.key_id("id"));
        let mut outcomes = Vec::new();
        for batch in 0..2 {
            for i in 0..10 {
                let number = Value::Int(batch * 10 + i);
                loader.create_node(&[person], vec![(id, number)]).unwrap();
            }
            outcomes.push(loader.commit(info(batch as u64)));
            if outcomes.last().is_some_and(Result::is_err) {
                break;
            }
        }
        assert_eq!(outcomes.iter().all(Result::is_ok), flushes == 4);
        // Whatever the failed batch left, replaying the log gives a whole state.
        let again = Arc::new(Graph::open(Arc::new(inner.crash()), options()).unwrap());
        log.attach(&again).unwrap();
        let expected = 10 * outcomes.len() as u64;
        assert_eq!(again.read_latest().count_nodes(None).unwrap(), expected);
        again.verify().unwrap();
    }
}

/// A graph whose members know the levels up to `known`. `visit` is given each file of a batch and its entry, before that is proposed.
fn visiting_files(
    directory: &Path,
    known: u32,
    visit: impl Fn(&Path, &[u8]) + Send + Sync + 'static,
) -> Arc<Graph> {
    struct Visiting<V>(Loopback, std::path::PathBuf, V);
    impl<V: Fn(&Path, &[u8]) + Send + Sync + 'static> Replicate for Visiting<V> {
        fn reserve(&self, bytes: usize, is_over: IsOver<'_>) -> Result<Room, Refusal> {
            self.0.reserve(bytes, is_over)
        }

        fn propose(
            &self,
            payload: Vec<u8>,
            room: Option<Room>,
        ) -> Result<Box<dyn Pending>, Refusal> {
            for file in std::fs::read_dir(&self.1).into_iter().flatten() {
                self.2(&file.unwrap().path(), &payload);
            }
            self.0.propose(payload, room)
        }
    }
    let options = GraphOptions {
        can_apply: Some(Arc::new(move |level| level <= known)),
        ..options()
    };
    let log = Loopback::new();
    let graph = Arc::new(Graph::open(on_disk(directory), options).unwrap());
    log.attach(&graph).unwrap();
    let log = Visiting(log, directory.join("ingest"), visit);
    graph.lead(Arc::new(log)).unwrap();
    graph
}

#[test]
fn a_changed_file_is_noticed() {
    for known in [4, 5] {
        let directory = tempfile::tempdir().unwrap();
        let graph = visiting_files(directory.path(), known, |path, _| {
            let mut bytes = std::fs::read(path).unwrap();
            bytes[100] ^= 1;
            std::fs::write(path, bytes).unwrap();
        });
        let mut loader = graph.bulk().unwrap();
        let person = loader.label_id("Person");
        for _ in 0..100 {
            loader.create_node(&[person], vec![]).unwrap();
        }
        let refused = loader.commit(CommitInfo::default());
        let Err(CommitError::OutcomeUnknown { reason }) = refused else {
            panic!("the change went unnoticed: {refused:?}");
        };
        assert!(reason.contains("checksum"), "{reason}");
        assert_eq!(graph.read_latest().count_nodes(None).unwrap(), 0);
    }
}

#[test]
fn files_have_a_sha_256_until_all_members_know_the_crc() {
    for known in [4, 5] {
        let directory = tempfile::tempdir().unwrap();
        let (tell, told) = std::sync::mpsc::channel();
        let graph = visiting_files(directory.path(), known, move |path, entry| {
            let hash = retrograph_ledger::sha256(&std::fs::read(path).unwrap());
            tell.send(entry.windows(32).any(|it| it == hash.0)).unwrap();
        });
        people(&graph);
        assert_eq!(Vec::from_iter(told.try_iter()), [known == 4; 6]);
        graph.verify().unwrap();
    }
}

#[test]
fn bad_batches_are_refused() {
    let graph = Graph::loopback(Arc::new(MemoryStore::new()), options()).unwrap();
    make_index(&graph);
    people(&graph);
    let mut loader = graph.bulk().unwrap();
    let (person, id) = (loader.label_id("Person"), loader.key_id("id"));
    let knows = loader.type_id("KNOWS");
    let nobody = NodeId(1 << 40);
    let refused = loader.create_relationship(knows, nobody, nobody, vec![]);
    assert!(matches!(refused, Err(GraphError::NoSuchEnd(node)) if node == nobody));
    let mut make = |value| loader.create_node(&[person], vec![(id, value)]);
    assert!(matches!(
        make(Value::Int(5)),
        Err(GraphError::NotUnique { .. })
    ));
    make(Value::Int(-5)).unwrap();
    assert!(matches!(
        make(Value::Float(-5.0)),
        Err(GraphError::NotUnique { .. })
    ));
    let long = make(Value::string("a".repeat(9_000)));
    assert!(matches!(long, Err(GraphError::IndexedValueTooLong { .. })));
    assert!(make(Value::Map(Arc::default())).is_err());
    loader.commit(CommitInfo::default()).unwrap();
    let count = graph.read_latest().count_nodes(Some(person)).unwrap();
    assert_eq!(count, 2 * PEOPLE as u64 + 1);
    graph.verify().unwrap();
}

#[test]
fn the_files_of_a_load_are_merged_when_it_is_over() {
    let directory = tempfile::tempdir().unwrap();
    let store = on_disk(directory.path());
    let graph = Graph::loopback(Arc::clone(&store), options()).unwrap();
    let mut loader = graph.bulk().unwrap();
    let knows = loader.type_id("KNOWS");
    let nodes = [(); 1_000].map(|()| loader.create_node(&[], vec![]).unwrap());
    for batch in 0..8 {
        for at in 0..10_000 {
            let [start, end] = [at / 10, (at * at + batch as usize) % 997].map(|at| nodes[at]);
            loader
                .create_relationship(knows, start, end, vec![])
                .unwrap();
        }
        loader.commit(info(batch)).unwrap();
    }
    let bytes = || {
        store
            .approximate_size(Family::Adjacency, &[], &[0xff])
            .unwrap()
    };
    let loaded = bytes();
    drop(loader);
    // Another one may follow.
    assert!(merges_seldom(directory.path()));
    graph.end_idle_load(Duration::ZERO);
    // Merged files are packed tighter.
    let mut pauses = (0..6_000).map(|_| std::thread::sleep(Duration::from_millis(10)));
    assert!(
        pauses.any(|()| bytes() < loaded * 3 / 4),
        "{loaded}, {}",
        bytes()
    );
    graph.verify().unwrap();
}
