//! A staged transaction is committed whole or not at all, whatever fails at whichever step.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, OnceLock, Weak};

use retrograph_graph::ids::{NodeId, Version};
use retrograph_graph::kv::{Family, MemoryStore, OrderedStore};
use retrograph_graph::replicate::{Loopback, Pending, Refusal, Replicate, Room};
use retrograph_graph::value::Value;
use retrograph_graph::{
    CommitError, CommitInfo, Committed, Graph, GraphError, GraphOptions, IsOver, Isolation,
    ScanCursor, Sequence, Staging, StagingPhase, Transaction,
};
use retrograph_spill::SpillSpace;

use crate::watched::{Action, Watched};

const SEQ: Sequence = Sequence::new(0, 0);
const NODES: u64 = 300;
const THRESHOLD: usize = 16 << 10;

/// The numbers of nodes and relationships before the large change, and after it.
const BEFORE: [u64; 2] = [NODES, NODES / 3];
const AFTER: [u64; 2] = [NODES, NODES / 3 * 2];

pub fn staging_from(threshold: usize) -> GraphOptions {
    let staging = Staging::new(SpillSpace::new(std::env::temp_dir(), 1 << 30));
    staging.set_threshold(threshold);
    GraphOptions {
        staging: Some(staging),
        ..GraphOptions::default()
    }
}

fn open(store: Arc<dyn OrderedStore>) -> Arc<Graph> {
    Arc::new(Graph::open(store, staging_from(THRESHOLD)).unwrap())
}

fn commit(transaction: Transaction) -> Result<Committed, CommitError> {
    transaction.commit(CommitInfo::default())
}

fn create(transaction: &Transaction, label: &str, number: u64) -> NodeId {
    let properties = vec![(transaction.key_id("n").unwrap(), Value::Int(number as i64))];
    transaction
        .create_node(SEQ, &[transaction.label_id(label).unwrap()], properties)
        .unwrap()
}

fn link(transaction: &Transaction, start: NodeId, end: NodeId) {
    let type_id = transaction.type_id("R").unwrap();
    transaction
        .create_relationship(SEQ, type_id, start, end, vec![])
        .unwrap();
}

/// A graph with an index and some elements at version 2.
fn filled(options: GraphOptions) -> (Arc<Graph>, Arc<MemoryStore>, Loopback) {
    let (store, log) = (Arc::new(MemoryStore::new()), Loopback::new());
    let graph = Arc::new(Graph::open(Arc::<MemoryStore>::clone(&store), options).unwrap());
    log.attach(&graph).unwrap();
    let transaction = graph.begin(Isolation::Serializable);
    let (label, key) = (
        transaction.label_id("N").unwrap(),
        transaction.key_id("n").unwrap(),
    );
    transaction.create_index("numbers", label, key).unwrap();
    commit(transaction).unwrap();
    let transaction = graph.begin(Isolation::Serializable);
    let nodes = Vec::from_iter((0..NODES).map(|number| create(&transaction, "N", number)));
    nodes
        .chunks(3)
        .for_each(|three| link(&transaction, three[0], three[1]));
    commit(transaction).unwrap();
    (graph, store, log)
}

/// Of each three nodes, one is updated and linked to a new one, and one is deleted.
fn large_change(graph: &Arc<Graph>) -> Result<Transaction, GraphError> {
    let (transaction, mut nodes) = (graph.begin(Isolation::Serializable), Vec::new());
    graph
        .read_at(Version(2))?
        .scan_nodes(&mut ScanCursor::default(), usize::MAX, &mut nodes)?;
    let (label, key, type_id) = (
        transaction.label_id("N")?,
        transaction.key_id("n")?,
        transaction.type_id("R")?,
    );
    for three in nodes.chunks(3) {
        transaction.set_property(SEQ, three[0].into(), key, Value::Int(-1))?;
        let new = transaction.create_node(SEQ, &[label], vec![(key, Value::Int(-2))])?;
        transaction.create_relationship(SEQ, type_id, three[0], new, vec![])?;
        transaction.delete_node(SEQ, three[2])?;
    }
    Ok(transaction)
}

/// The numbers of nodes with the label and of relationships, each found in two ways.
fn counts(graph: &Arc<Graph>) -> [u64; 2] {
    let (read, mut nodes) = (graph.read_latest(), Vec::new());
    read.scan_nodes(&mut ScanCursor::default(), usize::MAX, &mut nodes)
        .unwrap();
    let degrees: u64 = nodes
        .iter()
        .map(|node| read.degree(*node, None, &[]).unwrap())
        .sum();
    let counts = [
        read.count_nodes(None).unwrap(),
        read.count_relationships(None).unwrap(),
    ];
    assert_eq!(counts, [nodes.len() as u64, degrees / 2]);
    [
        read.count_nodes(read.catalog().label("N")).unwrap(),
        counts[1],
    ]
}

fn has_staged_rows(store: &MemoryStore) -> bool {
    store
        .rows(Family::Meta)
        .iter()
        .any(|(key, _)| (32..=34).contains(&key[0]))
}

/// A log that calls a function before it takes an entry.
struct Interrupted<F>(Loopback, F);

impl<F: Fn() -> Result<(), Refusal> + Send + Sync> Replicate for Interrupted<F> {
    fn reserve(&self, bytes: usize, is_over: IsOver<'_>) -> Result<Room, Refusal> {
        self.1()?;
        self.0.reserve(bytes, is_over)
    }

    fn propose(&self, payload: Vec<u8>, room: Option<Room>) -> Result<Box<dyn Pending>, Refusal> {
        self.0.propose(payload, room)
    }
}

/// Commits the large change, and calls a function when it is about to send the entry with a number.
fn commit_with(
    (graph, log): (&Arc<Graph>, &Loopback),
    number: usize,
    meanwhile: fn(&Arc<Graph>) -> Result<(), Refusal>,
) -> Result<Committed, CommitError> {
    let (count, weak) = (
        Arc::new(AtomicUsize::new(usize::MAX / 2)),
        Arc::downgrade(graph),
    );
    let left = Arc::clone(&count);
    let before_entry = move || match left.fetch_sub(1, Ordering::SeqCst) {
        0 => meanwhile(&weak.upgrade().unwrap()),
        _ => Ok(()),
    };
    graph
        .lead(Arc::new(Interrupted(log.clone(), before_entry)))
        .unwrap();
    let transaction = large_change(graph).unwrap();
    assert!(transaction.staged_bytes() > 0);
    count.store(number, Ordering::SeqCst);
    commit(transaction)
}

#[test]
fn a_member_that_stops_at_any_write_has_all_or_nothing_and_goes_on() {
    let (leader, leaders, log) = filled(staging_from(THRESHOLD));
    commit(large_change(&leader).unwrap()).unwrap();
    assert_eq!((leader.latest(), counts(&leader)), (Version(3), AFTER));
    for writes in 1.. {
        let (store, left) = (Arc::new(MemoryStore::new()), AtomicUsize::new(writes));
        let has_room = move |action| {
            action == Action::Flush
                || left
                    .try_update(Ordering::SeqCst, Ordering::SeqCst, |left| {
                        left.checked_sub(1)
                    })
                    .is_ok()
        };
        let member = open(Watched::new(&store, has_room));
        let entries = log.entries();
        if (1..)
            .zip(&entries)
            .all(|(index, entry)| member.apply(index, entry).is_ok())
        {
            assert!(writes > 20, "the commits took only {writes} writes");
            break;
        }
        drop(member);
        let member = open(Arc::<MemoryStore>::clone(&store));
        match member.latest() {
            Version(3) => assert_eq!(counts(&member), AFTER),
            Version(2) => assert_eq!(counts(&member), BEFORE),
            _ => assert_eq!(counts(&member), [0, 0]),
        }
        for (index, entry) in (1..).zip(&entries).skip(member.applied().index as usize) {
            member.apply(index, entry).unwrap();
        }
        for family in Family::ALL {
            assert!(
                store.rows(family) == leaders.rows(family),
                "{} after {writes} writes",
                family.name()
            );
        }
    }
    leader.verify().unwrap();
    assert!(!has_staged_rows(&leaders));
}

#[test]
fn readers_see_none_of_it_until_all_is_applied() {
    let (leader, _, log) = filled(staging_from(THRESHOLD));
    commit(large_change(&leader).unwrap()).unwrap();
    let (reader, seen) = (
        Arc::new(OnceLock::<Weak<Graph>>::new()),
        Arc::new(Mutex::new(Vec::new())),
    );
    let (reading, noted) = (Arc::clone(&reader), Arc::clone(&seen));
    let member = open(Watched::new(&Arc::new(MemoryStore::new()), move |_| {
        noted.lock().unwrap().extend(
            reading
                .get()
                .and_then(Weak::upgrade)
                .map(|graph| counts(&graph)),
        );
        true
    }));
    for (index, entry) in (1..).zip(log.entries()) {
        member.apply(index, &entry).unwrap();
        if member.latest() == Version(2) {
            reader.get_or_init(|| Arc::downgrade(&member));
        }
    }
    let seen = seen.lock().unwrap().clone();
    assert!(
        seen.len() > 10 && seen.iter().all(|counts| *counts == BEFORE),
        "{seen:?}"
    );
    assert_eq!(counts(&member), AFTER);
}

#[test]
fn a_change_of_leader_or_a_cancellation_at_any_piece_leaves_nothing() {
    let cancel = |graph: &Arc<Graph>| {
        let [staged] = &graph.staged_transactions()[..] else {
            panic!("it is not listed");
        };
        assert_ne!(staged.phase, StagingPhase::Writing);
        graph.cancel_staged(staged.number);
        Ok(())
    };
    let depose = |_: &Arc<Graph>| Err(Refusal::NotLeader { leader: None });
    let troubles: [fn(&Arc<Graph>) -> _; 2] = [cancel, depose];
    for trouble in troubles {
        let options = staging_from(THRESHOLD);
        let space = Arc::clone(options.staging.as_ref().unwrap().space());
        let (graph, store, log) = filled(options);
        let mut failures = 0;
        while commit_with((&graph, &log), failures, trouble).is_err() {
            failures += 1;
            log.attach(&graph).unwrap();
            assert_eq!((graph.latest(), counts(&graph)), (Version(2), BEFORE));
            assert!(
                !has_staged_rows(&store)
                    && space.bytes() == 0
                    && graph.staged_transactions().is_empty()
            );
        }
        assert!(failures > 3, "only {failures} pieces");
        assert_eq!(counts(&graph), AFTER);
        graph.verify().unwrap();
    }
}

#[test]
fn small_commits_go_on_between_the_pieces() {
    let (graph, _, log) = filled(staging_from(THRESHOLD));
    let unrelated = |graph: &Arc<Graph>| {
        let transaction = graph.begin(Isolation::Serializable);
        create(&transaction, "Other", 1);
        assert_eq!(commit(transaction).unwrap().version, Version(3));
        Ok(())
    };
    assert_eq!(
        commit_with((&graph, &log), 2, unrelated).unwrap().version,
        Version(4)
    );
    assert_eq!(counts(&graph), AFTER);
    graph.verify().unwrap();
}

#[test]
fn a_transaction_without_room_for_its_file_fails_and_leaves_nothing() {
    let options = staging_from(THRESHOLD);
    let space = Arc::clone(options.staging.as_ref().unwrap().space());
    let (graph, _, _) = filled(options);
    space.limit(12 << 10);
    let error = large_change(&graph)
        .map_err(CommitError::from)
        .and_then(commit)
        .unwrap_err();
    assert!(
        matches!(error, CommitError::Graph(GraphError::Staging(_))),
        "{error}"
    );
    assert_eq!((counts(&graph), space.bytes()), (BEFORE, 0));
}
