//! Bulk loads into a graph that has data: they refuse what transactions would, and seldom ask the store.

#![allow(clippy::unwrap_used, clippy::panic)]

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use retrograph_graph::bulk::BulkLoader;
use retrograph_graph::ids::{KeyId, LabelId, NodeId};
use retrograph_graph::kv::{RocksOptions, RocksStore};
use retrograph_graph::value::Value;
use retrograph_graph::{CommitInfo, Graph, GraphError, GraphOptions, Isolation, Reads, Sequence};

const SEQ: Sequence = Sequence(0);

/// The even numbers below this are taken at first.
const NUMBERS: i64 = 4_000;

/// People with a unique number.
struct People {
    graph: Arc<Graph>,
    label: LabelId,
    key: KeyId,
    by_number: BTreeMap<i64, NodeId>,
    _directory: tempfile::TempDir,
}

impl People {
    /// They have the even numbers below one.
    fn new(numbers: i64) -> Self {
        let directory = tempfile::tempdir().unwrap();
        let store = RocksStore::open(directory.path(), &RocksOptions::default()).unwrap();
        let graph = Graph::loopback(Arc::new(store), GraphOptions::default()).unwrap();
        let transaction = graph.begin(Isolation::Serializable);
        let label = transaction.label_id("Person").unwrap();
        let key = transaction.key_id("number").unwrap();
        transaction
            .create_unique_constraint("numbers", label, key)
            .unwrap();
        transaction.commit(CommitInfo::default()).unwrap();
        let mut loader = graph.bulk().unwrap();
        let mut people = Self {
            graph,
            label,
            key,
            by_number: BTreeMap::new(),
            _directory: directory,
        };
        for number in (0..numbers).step_by(2) {
            people.load(&mut loader, number);
        }
        loader.commit(CommitInfo::default()).unwrap();
        people
    }

    fn number(&self, number: i64) -> Vec<(KeyId, Value)> {
        vec![(self.key, Value::Int(number))]
    }

    /// Loads somebody, which has to succeed just if the number is free.
    fn load(&mut self, loader: &mut BulkLoader, number: i64) {
        match loader.create_node(&[self.label], self.number(number)) {
            Ok(node) => assert_eq!(self.by_number.insert(number, node), None, "{number}"),
            Err(GraphError::NotUnique { .. }) => assert!(self.by_number.contains_key(&number)),
            Err(error) => panic!("{error}"),
        }
    }

    /// Deletes those who have some numbers, and gives the others to new people. Returns who is gone.
    fn toggle(&mut self, numbers: &BTreeSet<i64>) -> Vec<NodeId> {
        let transaction = self.graph.begin(Isolation::Serializable);
        let mut gone = Vec::new();
        for number in numbers {
            if let Some(node) = self.by_number.remove(number) {
                transaction.delete_node(SEQ, node).unwrap();
                gone.push(node);
            } else {
                let node = transaction.create_node(SEQ, &[self.label], self.number(*number));
                self.by_number.insert(*number, node.unwrap());
            }
        }
        transaction.commit(CommitInfo::default()).unwrap();
        gone
    }
}

#[test]
fn values_and_ends_are_judged_rightly_while_others_change_them() {
    for seed in 0..4 {
        let (mut people, mut rng) = (People::new(NUMBERS), StdRng::seed_from_u64(seed));
        let mut loader = people.graph.bulk().unwrap();
        let knows = loader.type_id("KNOWS");
        // These get relationships, and others leave them alone.
        let ends = Vec::from_iter(people.by_number.range(..100).map(|(_, node)| *node));
        let (mut changed, mut gone) = (BTreeSet::new(), Vec::new());
        for _ in 0..12 {
            let mut draw = |count| {
                BTreeSet::from_iter((0..count).map(|_| rng.random_range(100..NUMBERS + 1_000)))
            };
            let loaded = &draw(100) | &changed;
            for number in &loaded {
                people.load(&mut loader, *number);
            }
            changed = &draw(20) - &loaded;
            for _ in 0..4 {
                let end = ends[rng.random_range(0..ends.len())];
                let mut link = |start| loader.create_relationship(knows, start, end, vec![]);
                link(end).unwrap();
                for node in &gone {
                    assert!(matches!(link(*node), Err(GraphError::NoSuchEnd(_))));
                }
            }
            loader.settle().unwrap();
            gone.extend(people.toggle(&changed));
            match rng.random() {
                true => loader.commit_pipelined(CommitInfo::default()).unwrap(),
                false => drop(loader.commit(CommitInfo::default()).unwrap()),
            }
        }
        loader.settle().unwrap();
        people.graph.verify().unwrap();
    }
}

#[test]
fn new_values_are_not_looked_up_one_by_one() {
    const NEW: i64 = 10_000;
    // Behind all that are there they need no rows; else those are read once.
    for (first, rows_max) in [(NUMBERS, 50), (-NEW, NUMBERS as u64 / 2 + 200)] {
        let mut people = People::new(NUMBERS);
        let mut loader = people.graph.bulk().unwrap();
        let mut rows = 0;
        for batch in 0..4 {
            let before = Reads::of_thread().rows;
            for at in (batch..NEW).step_by(4) {
                people.load(&mut loader, first + at * 7_919 % NEW);
            }
            rows += Reads::of_thread().rows - before;
            loader.commit(CommitInfo::default()).unwrap();
        }
        assert!(rows <= rows_max, "{rows}");
    }
}

#[test]
fn stored_values_are_read_early_if_many_are_expected_and_none_is_left_out() {
    const MANY: i64 = 200_000;
    let mut people = People::new(MANY);
    // To read the rows takes about as long as 100 lookups.
    for (expected, are_read) in [(0, false), (MANY as usize, true)] {
        let mut loader = people.graph.bulk().unwrap();
        loader.expect(expected);
        let mut rows_of = |numbers: &mut dyn Iterator<Item = i64>| {
            let before = Reads::of_thread().rows;
            numbers.for_each(|number| people.load(&mut loader, number));
            Reads::of_thread().rows - before
        };
        rows_of(&mut (0..40).map(|at| at * 2 * 7_919 % MANY));
        let first = i64::from(are_read) * 100 + 1;
        let rows = rows_of(&mut (first..first + 40).step_by(2));
        assert_eq!(rows < 10, are_read, "{rows}");
        rows_of(&mut (0..MANY).step_by(2));
    }
}

#[test]
fn a_label_is_passed_as_of_its_view_without_read_images() {
    let mut people = People::new(NUMBERS);
    let mut views = Vec::new();
    for step in [3, 5, 7] {
        views.push((people.graph.latest(), people.by_number.clone()));
        people.toggle(&(0..NUMBERS).step_by(step).collect());
        let (number, node) = people.by_number.pop_first().unwrap();
        let transaction = people.graph.begin(Isolation::Serializable);
        let value = Value::Int(NUMBERS * step as i64 + number);
        transaction
            .set_property(SEQ, node.into(), people.key, value)
            .unwrap();
        transaction.create_node(SEQ, &[], people.number(1)).unwrap();
        transaction.commit(CommitInfo::default()).unwrap();
        people
            .by_number
            .insert(NUMBERS * step as i64 + number, node);
    }
    views.push((people.graph.latest(), people.by_number));
    people.graph.warm().unwrap();
    for (version, expected) in views {
        let (read, mut found) = (people.graph.read_at(version).unwrap(), BTreeMap::new());
        let pages = Reads::of_thread().pages;
        read.pass_nodes_of(Some(people.label), |node, data| {
            let Value::Int(number) = data.property(people.key)? else {
                panic!("{node:?} has no number");
            };
            assert_eq!(found.insert(number, node), None);
            Ok::<_, GraphError>(())
        })
        .unwrap();
        assert_eq!((found, Reads::of_thread().pages), (expected, pages));
    }
}
