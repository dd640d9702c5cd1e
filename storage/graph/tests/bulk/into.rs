//! Bulk loads into a graph that has data: they refuse what transactions would, and seldom ask the store.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::PathBuf;
use std::sync::Arc;

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use retrograph_graph::bulk::BulkLoader;
use retrograph_graph::ids::{KeyId, LabelId, NodeId};
use retrograph_graph::kv::{RocksOptions, RocksStore};
use retrograph_graph::value::Value;
use retrograph_graph::{
    CommitInfo, Graph, GraphError, GraphOptions, ImageMemory, Isolation, Reads, Sequence,
};

const SEQ: Sequence = Sequence(0);

/// The even numbers below this are taken at first.
const NUMBERS: i64 = 4_000;

/// The even numbers below this are enough for their fingerprints to be saved.
const SAVED: i64 = 140_000;

/// People with a unique number.
struct People {
    graph: Arc<Graph>,
    label: LabelId,
    key: KeyId,
    by_number: BTreeMap<i64, NodeId>,
    directory: tempfile::TempDir,
}

impl People {
    /// They have the even numbers below one.
    fn new(numbers: i64) -> Self {
        Self::of((0..numbers).step_by(2), GraphOptions::default())
    }

    /// They have the even numbers below [`SAVED`], which came in no order.
    fn unordered() -> Self {
        let numbers = (0..SAVED).step_by(2).map(|at| at * 7_919 % SAVED);
        let mut options = GraphOptions::default();
        // A page of the index would answer in place of fingerprints.
        options.page_cache.background = false;
        Self::of(numbers, options)
    }

    fn of(numbers: impl Iterator<Item = i64>, options: GraphOptions) -> Self {
        let directory = tempfile::tempdir().unwrap();
        let store = RocksStore::open(directory.path(), &RocksOptions::default()).unwrap();
        let graph = Graph::loopback(Arc::new(store), options).unwrap();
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
            directory,
        };
        for number in numbers {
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

    fn saved(&self) -> PathBuf {
        self.directory.path().join("fingerprints/0")
    }

    /// A loader that has looked up enough values to take saved fingerprints, and too few to read all rows.
    fn loader(&mut self) -> BulkLoader {
        let mut loader = self.graph.bulk().unwrap();
        (0..5).for_each(|_| self.load(&mut loader, 0));
        loader
    }

    /// Whether a load takes saved fingerprints. Either way it has to refuse all numbers that came later, and some of the first.
    fn is_saved_used(&mut self) -> bool {
        let (mut loader, before) = (self.loader(), Reads::of_thread().rows);
        loader.create_node(&[self.label], self.number(-1)).unwrap();
        let is_used = Reads::of_thread().rows == before;
        let taken = self
            .by_number
            .keys()
            .filter(|it| *it % 2 == 1 || *it % 200 == 0);
        for number in Vec::from_iter(taken.copied()) {
            self.load(&mut loader, number);
        }
        is_used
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
fn saved_fingerprints_have_what_was_written_beside_and_between_loads() {
    let (mut people, mut rng) = (People::unordered(), StdRng::seed_from_u64(1));
    let mut draw = || BTreeSet::from_iter((0..150).map(|_| rng.random_range(1..NUMBERS)));
    for round in 0..8 {
        let mut loader = people.loader();
        for batch in 0..2 {
            let loaded = draw();
            loaded
                .iter()
                .for_each(|number| people.load(&mut loader, *number));
            loader.settle().unwrap();
            people.toggle(&(&draw() - &loaded));
            match round >> batch & 1 {
                0 => loader.commit_pipelined(CommitInfo::default()).unwrap(),
                _ => drop(loader.commit(CommitInfo::default()).unwrap()),
            }
        }
        loader.settle().unwrap();
        people.toggle(&draw());
        drop(loader);
        people.toggle(&draw());

        // One gets another number, and a node with a number gets the label.
        let [changed, labelled] = [1, 3].map(|odd| SAVED / 2 + 4 * round + odd);
        let (_, node) = people.by_number.pop_last().unwrap();
        let transaction = people.graph.begin(Isolation::Serializable);
        transaction
            .set_property(SEQ, node.into(), people.key, Value::Int(changed))
            .unwrap();
        let other = transaction
            .create_node(SEQ, &[], people.number(labelled))
            .unwrap();
        transaction.commit(CommitInfo::default()).unwrap();
        let transaction = people.graph.begin(Isolation::Serializable);
        transaction.add_labels(SEQ, other, &[people.label]).unwrap();
        transaction.commit(CommitInfo::default()).unwrap();
        people
            .by_number
            .extend([(changed, node), (labelled, other)]);

        assert!(people.is_saved_used(), "{round}");
    }
    people.toggle(&(1..NUMBERS).collect());
    assert!(!people.is_saved_used(), "too much has changed since");
}

#[test]
fn saved_fingerprints_have_a_commit_that_overtakes_the_last_batch() {
    let mut people = People::unordered();
    // Which comes first is open. Mostly it is the transaction, as the batch has its keys to list.
    for round in 1..6 {
        let (mut loader, number) = (people.loader(), 2 * round + 1);
        (0..5_000).for_each(|at| people.load(&mut loader, round * SAVED + 2 * at));
        let transaction = people.graph.begin(Isolation::Serializable);
        let node = transaction.create_node(SEQ, &[people.label], people.number(number));
        people.by_number.insert(number, node.unwrap());
        transaction.check_statement().unwrap();
        loader.commit_pipelined(CommitInfo::default()).unwrap();
        transaction.commit(CommitInfo::default()).unwrap();
        loader.settle().unwrap();
        drop(loader);
        assert!(people.is_saved_used());
    }
}

#[test]
fn fingerprints_that_are_torn_damaged_or_of_another_graph_are_not_used() {
    let mut people = People::unordered();
    // So that there is a later version which the file could name.
    people.toggle(&BTreeSet::from([1]));
    let whole = fs::read(people.saved()).unwrap();
    let places = [
        0,
        1_000,
        whole.len() * 3 / 4,
        whole.len() - 40,
        whole.len() - 1,
    ];
    let torn = places.map(|length| whole[..length].to_vec());
    let damaged = places.map(|at| [&whole[..at], &[whole[at] ^ 1], &whole[at + 1..]].concat());
    let foreign = fs::read(People::unordered().saved()).unwrap();
    for bytes in torn
        .into_iter()
        .chain(damaged)
        .chain([foreign, whole.clone()])
    {
        fs::write(people.saved(), &bytes).unwrap();
        assert_eq!(people.is_saved_used(), bytes == whole);
    }
}

#[test]
fn fingerprints_are_saved_once_they_are_needed_and_go_with_history_and_with_their_rule() {
    let mut people = People::new(SAVED);
    assert!(!people.saved().exists(), "the numbers ascended");
    let mut odd = (1..).step_by(2);
    let mut load = |people: &mut People| {
        let mut loader = people.loader();
        odd.by_ref()
            .take(200)
            .for_each(|number| people.load(&mut loader, number));
        loader.commit(CommitInfo::default()).unwrap();
        loader
    };
    // Nothing can be written there.
    let folder = people.directory.path().join("fingerprints");
    fs::write(&folder, []).unwrap();
    drop(load(&mut people));
    fs::remove_file(folder).unwrap();
    drop(load(&mut people));
    assert!(people.is_saved_used());

    people.graph.retain_from(people.graph.latest()).unwrap();
    people.graph.sweep(&|| true).unwrap();
    assert!(!people.saved().exists());
    drop(load(&mut people));
    assert!(people.saved().exists());

    let loader = load(&mut people);
    let transaction = people.graph.begin(Isolation::Serializable);
    transaction.drop_constraint("numbers").unwrap();
    transaction.commit(CommitInfo::default()).unwrap();
    drop(loader);
    assert!(!people.saved().exists());
}

#[test]
fn a_load_whose_leadership_has_ended_saves_nothing() {
    let mut people = People::unordered();
    let (before, mut loader) = (fs::read(people.saved()).unwrap(), people.loader());
    people.load(&mut loader, 1);
    loader.commit(CommitInfo::default()).unwrap();
    people.graph.resign();
    drop(loader);
    assert!(fs::read(people.saved()).unwrap() == before);
}

#[test]
fn transactions_that_check_many_values_get_the_page_of_the_index_if_there_is_room() {
    for (checks, memory, pages) in [
        (1_000, 1 << 30, 0),
        (5_000, 1 << 30, 1),
        (5_000, 500_000, 0),
        (5_000, 0, 0),
    ] {
        let mut options = GraphOptions::default();
        (options.page_cache.memory, options.page_cache.background) =
            (ImageMemory::new(memory), false);
        let mut people = People::of((0..NUMBERS).step_by(2), options);
        people.toggle(&(NUMBERS..NUMBERS + checks).collect());
        people.graph.build_images().unwrap();
        assert_eq!(people.graph.image_statistics().built, pages);
        let before = Reads::of_thread().rows;
        people.toggle(&(-200..0).collect());
        assert_eq!(Reads::of_thread().rows - before < 200, pages == 1);
        for taken in [-1, 2, NUMBERS] {
            let transaction = people.graph.begin(Isolation::Serializable);
            transaction
                .create_node(SEQ, &[people.label], people.number(taken))
                .unwrap();
            let checked = transaction.check_statement();
            assert!(matches!(checked, Err(GraphError::NotUnique { .. })));
        }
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
