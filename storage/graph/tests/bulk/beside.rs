//! Bulk batches beside other writers and readers: they conflict where transactions would, and nowhere else.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use retrograph_graph::bulk::BulkLoader;
use retrograph_graph::ids::{Direction, KeyId, LabelId, NodeId, SystemTime, TypeId};
use retrograph_graph::transaction::Writing;
use retrograph_graph::value::Value;
use retrograph_graph::{
    CommitError, CommitInfo, Graph, GraphError, Isolation, Period, ScanCursor, Sequence,
    Transaction,
};

const SEQ: Sequence = Sequence(0);

/// People with a unique number, of whom there are four, and the first knows the second.
struct People {
    graph: Arc<Graph>,
    label: LabelId,
    key: KeyId,
    knows: TypeId,
    nodes: [NodeId; 4],
}

impl People {
    fn new() -> Self {
        let graph = Graph::in_memory().unwrap();
        let transaction = graph.begin(Isolation::Serializable);
        let label = transaction.label_id("Person").unwrap();
        let key = transaction.key_id("id").unwrap();
        transaction
            .create_unique_constraint("ids", label, key)
            .unwrap();
        transaction.commit(CommitInfo::default()).unwrap();
        let transaction = graph.begin(Isolation::Serializable);
        let knows = transaction.type_id("KNOWS").unwrap();
        let nodes = [0, 1, 2, 3].map(|id| {
            let id = vec![(key, Value::Int(id))];
            transaction.create_node(SEQ, &[label], id).unwrap()
        });
        transaction
            .create_relationship(SEQ, knows, nodes[0], nodes[1], vec![])
            .unwrap();
        transaction.commit(CommitInfo::default()).unwrap();
        Self {
            graph,
            label,
            key,
            knows,
            nodes,
        }
    }

    fn id(&self, id: i64) -> Vec<(KeyId, Value)> {
        vec![(self.key, Value::Int(id))]
    }

    /// A batch with person 100, who knows the second and the last.
    fn batch(&self) -> BulkLoader {
        let mut loader = self.graph.bulk().unwrap();
        let new = loader.create_node(&[self.label], self.id(100)).unwrap();
        for end in [self.nodes[1], self.nodes[3]] {
            loader
                .create_relationship(self.knows, new, end, vec![])
                .unwrap();
        }
        loader
    }

    fn create(&self, transaction: &Transaction, id: i64) {
        transaction
            .create_node(SEQ, &[self.label], self.id(id))
            .unwrap();
    }

    fn delete(&self, transaction: &Transaction, at: usize) {
        transaction.delete_node(SEQ, self.nodes[at]).unwrap();
    }

    /// Commits something, and more behind it, so that it is not the only thing that is remembered.
    fn commit(&self, write: impl FnOnce(&Transaction)) {
        let transaction = self.graph.begin(Isolation::Serializable);
        write(&transaction);
        transaction.commit(CommitInfo::default()).unwrap();
        for _ in 0..2 {
            let transaction = self.graph.begin(Isolation::Serializable);
            transaction.create_node(SEQ, &[], vec![]).unwrap();
            transaction.commit(CommitInfo::default()).unwrap();
        }
    }
}

/// What a transaction does, and whether that conflicts with [`People::batch`].
type Case = (fn(&People, &Transaction), bool);

fn is_conflict<T>(committed: Result<T, CommitError>) -> bool {
    match committed {
        Err(CommitError::Conflict { .. }) => true,
        committed => committed.map(|_| false).unwrap(),
    }
}

const WRITES: [Case; 5] = [
    (|people, it| people.create(it, 100), true),
    (|people, it| people.create(it, 99), false),
    (|people, it| people.delete(it, 3), true),
    (|people, it| people.delete(it, 2), false),
    (
        |people, it| {
            it.set_property(SEQ, people.nodes[3].into(), people.key, Value::Int(7))
                .unwrap()
        },
        false,
    ),
];

#[test]
fn a_batch_is_refused_only_if_others_have_changed_what_it_relies_on() {
    for (number, (write, conflicts)) in WRITES.into_iter().enumerate() {
        let people = People::new();
        let mut loader = people.batch();
        people.commit(|transaction| write(&people, transaction));
        assert_eq!(
            is_conflict(loader.commit(CommitInfo::default())),
            conflicts,
            "{number}"
        );
        people.graph.verify().unwrap();
    }
}

#[test]
fn a_transaction_is_refused_only_if_a_batch_has_changed_what_it_read() {
    let reads: [Case; 6] = [
        (|_, it| _ = it.read().count_nodes(None).unwrap(), true),
        (
            |people, it| _ = it.read().count_nodes(Some(people.label)).unwrap(),
            true,
        ),
        (
            |_, it| _ = it.read().count_relationships(None).unwrap(),
            true,
        ),
        (
            |people, it| _ = it.read().degree(people.nodes[1], None, &[]).unwrap(),
            true,
        ),
        (
            |people, it| _ = it.read().degree(people.nodes[0], None, &[]).unwrap(),
            false,
        ),
        (
            |people, it| _ = it.read().node(people.nodes[1]).unwrap(),
            false,
        ),
    ];
    for (number, (ask, conflicts)) in reads.into_iter().chain(WRITES).enumerate() {
        let people = People::new();
        let transaction = people.graph.begin(Isolation::Serializable);
        ask(&people, &transaction);
        transaction.create_node(SEQ, &[], vec![]).unwrap();
        people.batch().commit(CommitInfo::default()).unwrap();
        assert_eq!(
            is_conflict(transaction.commit(CommitInfo::default())),
            conflicts,
            "{number}"
        );
        people.graph.verify().unwrap();
    }
}

#[test]
fn a_node_that_an_earlier_batch_knew_may_be_gone() {
    let people = People::new();
    let mut loader = people.graph.bulk().unwrap();
    let gone = loader.create_node(&[], vec![]).unwrap();
    loader.commit(CommitInfo::default()).unwrap();
    people.commit(|transaction| transaction.delete_node(SEQ, gone).unwrap());
    // This batch does not need the node, and the next one is not certified against its deletion.
    let other = loader.create_node(&[], vec![]).unwrap();
    loader.commit(CommitInfo::default()).unwrap();
    let refused = loader.create_relationship(people.knows, other, gone, vec![]);
    assert!(matches!(refused, Err(GraphError::NoSuchEnd(node)) if node == gone));
}

#[test]
fn an_end_whose_time_was_known_may_have_got_an_end() {
    let since = |micros| Writing {
        valid: Some(Period::since(SystemTime(micros))),
        ..SEQ.into()
    };
    for is_meanwhile in [false, true] {
        let people = People::new();
        let transaction = people.graph.begin(Isolation::Serializable);
        let node = transaction.create_node(since(0), &[], vec![]).unwrap();
        transaction.commit(CommitInfo::default()).unwrap();
        let mut loader = people.graph.bulk().unwrap();
        let link = |loader: &mut BulkLoader, to| {
            let valid = Some(Period {
                from: SystemTime(10),
                to: Some(SystemTime(to)),
            });
            let writing = Writing { valid, ..since(0) };
            loader.create_relationship_as(&writing, people.knows, [node; 2], &[])
        };
        link(&mut loader, 20).unwrap();
        if !is_meanwhile {
            loader.commit(CommitInfo::default()).unwrap();
            loader.create_node(&[], vec![]).unwrap();
        }
        let transaction = people.graph.begin(Isolation::Serializable);
        transaction.delete_node(since(30), node).unwrap();
        transaction.commit(CommitInfo::default()).unwrap();
        assert_eq!(
            is_conflict(loader.commit(CommitInfo::default())),
            is_meanwhile
        );
        if !is_meanwhile {
            link(&mut loader, 30).unwrap();
            let outside = link(&mut loader, 31);
            assert!(matches!(outside, Err(GraphError::OutsideNode { .. })));
        }
    }
}

#[test]
fn batches_get_through_between_commits_that_never_cease() {
    let (people, is_over) = (People::new(), AtomicBool::new(false));
    let written = std::thread::scope(|scope| {
        let writers = [1, 2].map(|writer| {
            let (people, is_over) = (&people, &is_over);
            scope.spawn(move || {
                let mut count = 0;
                while !is_over.load(Ordering::Relaxed) {
                    let transaction = people.graph.begin(Isolation::Serializable);
                    people.create(&transaction, -2 * count - writer);
                    transaction.commit(CommitInfo::default()).unwrap();
                    count += 1;
                }
                count
            })
        });
        let mut loader = people.graph.bulk().unwrap();
        let loaded = (0..20).try_for_each(|batch| {
            for id in 1_000 + batch * 200..1_200 + batch * 200 {
                let new = loader.create_node(&[people.label], people.id(id))?;
                loader.create_relationship(people.knows, people.nodes[2], new, vec![])?;
            }
            loader.commit(CommitInfo::default()).map(drop)
        });
        is_over.store(true, Ordering::Relaxed);
        loaded.unwrap();
        writers.map(|writer| writer.join().unwrap())
    });
    let count = people.graph.read_latest().count_nodes(None).unwrap();
    assert_eq!(count as i64, 4 + 4_000 + written[0] + written[1]);
    people.graph.verify().unwrap();
}

#[test]
fn pages_follow_a_batch_if_they_are_read_and_go_if_not() {
    for is_read in [true, false] {
        let people = People::new();
        let ask = || {
            let (read, mut nodes) = (people.graph.read_latest(), Vec::new());
            read.scan_label(people.label, &mut ScanCursor::default(), 100, &mut nodes)
                .unwrap();
            let known = read.degree(people.nodes[1], Some(Direction::Incoming), &[]);
            (
                nodes.len(),
                known.unwrap(),
                read.count_relationships(None).unwrap(),
            )
        };
        people.graph.warm().unwrap();
        if is_read {
            assert_eq!(ask(), (4, 1, 1));
        }
        people.batch().commit(CommitInfo::default()).unwrap();
        assert_eq!(people.graph.image_statistics().bytes > 0, is_read);
        assert_eq!(ask(), (5, 2, 3));
    }
}

/// A loader whose batch, [`People::batch`] with a person of a new label, is on its way. Gives that person.
fn with_batch_on_its_way(people: &People) -> (BulkLoader, NodeId) {
    let mut loader = people.batch();
    let labels = [people.label, loader.label_id("Guest")];
    let guest = loader.create_node(&labels, people.id(101)).unwrap();
    loader.commit_pipelined(CommitInfo::default()).unwrap();
    (loader, guest)
}

#[test]
fn a_batch_builds_on_the_one_that_is_on_its_way() {
    let people = People::new();
    let before = people.graph.latest().0;
    let (mut loader, mut last) = with_batch_on_its_way(&people);
    for id in 102..110 {
        let labels = [people.label, loader.label_id("Guest")];
        for taken in [0, 100, id - 1] {
            let refused = loader.create_node(&labels, people.id(taken));
            assert!(matches!(refused, Err(GraphError::NotUnique { .. })));
        }
        let new = loader.create_node(&labels, people.id(id)).unwrap();
        let follows = loader.type_id("FOLLOWS");
        loader
            .create_relationship(follows, new, last, vec![])
            .unwrap();
        loader.commit_pipelined(CommitInfo::default()).unwrap();
        last = new;
    }
    loader.settle().unwrap();
    let versions = loader.take_commits().into_iter().map(|it| it.version.0);
    assert!(versions.eq(before + 1..=before + 9));
    let read = people.graph.read_latest();
    assert_eq!(read.count_nodes(Some(loader.label_id("Guest"))).unwrap(), 9);
    assert_eq!(read.count_relationships(None).unwrap(), 11);
    people.graph.verify().unwrap();
}

#[test]
fn a_batch_is_certified_against_those_who_come_behind_the_one_before() {
    for (number, conflicts) in [true, true, false].into_iter().enumerate() {
        let people = People::new();
        let (mut loader, guest) = with_batch_on_its_way(&people);
        let new = loader.create_node(&[people.label], people.id(102)).unwrap();
        loader
            .create_relationship(people.knows, new, guest, vec![])
            .unwrap();
        loader.settle().unwrap();
        people.commit(|transaction| match number {
            0 => transaction.delete_node(SEQ, guest).unwrap(),
            1 => people.create(transaction, 102),
            _ => people.create(transaction, 103),
        });
        loader.commit_pipelined(CommitInfo::default()).unwrap();
        assert_eq!(is_conflict(loader.settle()), conflicts, "{number}");
        assert_eq!(loader.take_commits().len(), 2 - usize::from(conflicts));
        people.graph.verify().unwrap();
    }
}

#[test]
fn nothing_is_committed_behind_a_batch_that_failed() {
    let people = People::new();
    let mut loader = people.batch();
    let lost = loader.create_node(&[], vec![]).unwrap();
    people.commit(|transaction| people.create(transaction, 100));
    let latest = people.graph.latest();
    loader.commit_pipelined(CommitInfo::default()).unwrap();
    for is_first in [true, false] {
        loader
            .create_relationship(people.knows, lost, lost, vec![])
            .unwrap();
        let error = loader.commit_pipelined(CommitInfo::default()).unwrap_err();
        assert_eq!(matches!(error, CommitError::Conflict { .. }), is_first);
    }
    assert!(loader.take_commits().is_empty());
    drop(loader);
    assert_eq!(people.graph.latest(), latest);
    people.graph.verify().unwrap();
}

#[test]
fn a_very_large_batch_is_committed_at_once() {
    let people = People::new();
    let (mut loader, _) = with_batch_on_its_way(&people);
    // Each takes 8,000 bytes in the index, and so among the keys that the leader remembers.
    for number in 0..4_400 {
        let id = vec![(people.key, Value::string(format!("{number:7900}")))];
        loader.create_node(&[people.label], id).unwrap();
    }
    loader.commit_pipelined(CommitInfo::default()).unwrap();
    let commits = loader.take_commits();
    assert_eq!(commits.len(), 2);
    assert_eq!(commits[1].version, people.graph.latest());
}

#[test]
fn relationships_get_ids_of_their_own_which_leave_no_gap_unless_others_write_meanwhile() {
    let people = People::new();
    let (knows, [start, end, ..]) = (people.knows, people.nodes);
    let by_transaction = || {
        let transaction = people.graph.begin(Isolation::Serializable);
        let id = transaction.create_relationship(SEQ, knows, start, end, vec![]);
        transaction.commit(CommitInfo::default()).unwrap();
        id.unwrap().0
    };
    let in_bulk = |loader: &mut BulkLoader| {
        let id = loader.create_relationship(knows, start, end, vec![]);
        id.unwrap().0
    };
    // The first person knows the second already.
    let mut ids = vec![0];
    for (count, is_committed) in [(1, true), (5_000, true), (3, false)] {
        let mut loader = people.graph.bulk().unwrap();
        ids.extend((0..count).map(|_| in_bulk(&mut loader)));
        if is_committed {
            loader.commit(CommitInfo::default()).unwrap();
            ids.push(by_transaction());
        }
    }
    ids.push(by_transaction());
    assert_eq!(ids, Vec::from_iter(0..ids.len() as u64));

    let mut loader = people.graph.bulk().unwrap();
    for _ in 0..20 {
        for _ in 0..3 {
            ids.extend((0..70).map(|_| in_bulk(&mut loader)));
            ids.push(by_transaction());
        }
        loader.commit(CommitInfo::default()).unwrap();
    }
    ids.sort_unstable();
    ids.dedup();
    let expected = 1 + (1 + 1) + (5_000 + 1) + (3 + 1) + 20 * 3 * (70 + 1);
    assert_eq!(ids.len(), expected);
    let stored = people.graph.read_latest().count_relationships(None);
    assert_eq!(stored.unwrap(), expected as u64 - 3);
    people.graph.verify().unwrap();
}
