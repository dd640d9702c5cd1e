//! Checking the rows finds what was changed behind the back of the graph, and names it.

use std::sync::Arc;

use retrograph_graph::entry::Stated;
use retrograph_graph::ids::{Direction, NodeId, SystemTime, Version};
use retrograph_graph::kv::{Family, MemoryStore, WriteBatch};
use retrograph_graph::rows::closed::closed_element_key;
use retrograph_graph::rows::entry::statement_key;
use retrograph_graph::rows::meta::{FORMAT_KEY, format_value};
use retrograph_graph::rows::{AdjacencyKey, element_key, from_value, label_key, property_prefix};
use retrograph_graph::transaction::Writing;
use retrograph_graph::value::Value;
use retrograph_graph::value::key::key_of;
use retrograph_graph::{CommitError, CommitInfo, Graph, GraphOptions, Isolation, Period, Sequence};
use retrograph_ledger::root_of;

/// Two nodes with an indexed name and a relationship between them, and a statement.
fn graph() -> Arc<Graph> {
    let graph = Graph::in_memory().unwrap();
    let transaction = graph.begin(Isolation::Serializable);
    let label = transaction.label_id("Person").unwrap();
    let name = transaction.key_id("name").unwrap();
    transaction.create_index("names", label, name).unwrap();
    transaction.commit(CommitInfo::default()).unwrap();
    let transaction = graph.begin(Isolation::Serializable);
    let sequence = Sequence::default();
    let person = |value: &str| {
        let properties = vec![(name, Value::string(value))];
        transaction.create_node(sequence, &[label], properties)
    };
    let (ada, bob) = (person("Ada").unwrap(), person("Bob").unwrap());
    let knows = transaction.type_id("KNOWS").unwrap();
    let made = transaction.create_relationship(sequence, knows, ada, bob, vec![]);
    made.unwrap();
    transaction.commit(CommitInfo::default()).unwrap();
    let stated = Stated {
        id: [7; 16],
        public: b"said",
        private: b"to whom",
    };
    graph.state(vec![stated]).unwrap();
    graph
}

/// The only row of a relationship at one of its ends.
fn adjacency(graph: &Graph, direction: Direction) -> AdjacencyKey {
    let store = graph.store();
    let mut rows = store.scan(Family::Adjacency, &[], &[0xff], false).unwrap();
    loop {
        let key = AdjacencyKey::read(rows.key()).unwrap();
        if key.direction == direction {
            return key;
        }
        rows.next();
    }
}

fn refusal(graph: &Graph, change: impl FnOnce(&mut WriteBatch)) -> String {
    let mut batch = WriteBatch::new();
    change(&mut batch);
    graph.store().write(batch).unwrap();
    graph.verify().unwrap_err().to_string()
}

#[test]
fn what_is_right_is_counted() {
    let checked = graph().check_rows().unwrap();
    // Two ends of a relationship, two labels, two names.
    assert_eq!(
        (checked.commits, checked.statements, checked.rows),
        (2, 1, 6)
    );
}

#[test]
fn a_row_that_was_taken_away_is_found() {
    let graph = graph();
    let row = adjacency(&graph, Direction::Incoming);
    let found = refusal(&graph, |batch| {
        batch.delete(Family::Adjacency, &row.bytes());
    });
    assert!(found.contains("lacks the incoming row"), "{found}");
}

#[test]
fn a_row_that_was_put_in_is_found() {
    let graph = graph();
    let row = adjacency(&graph, Direction::Outgoing);
    let other = AdjacencyKey {
        node: row.neighbour,
        ..row
    };
    let from = from_value(graph.latest());
    let found = refusal(&graph, |batch| {
        batch.put(Family::Adjacency, &other.bytes(), &from);
    });
    assert!(found.contains("is not what the outgoing row"), "{found}");

    let graph = self::graph();
    let label = graph.read_latest().catalog().label("Person").unwrap();
    let found = refusal(&graph, |batch| {
        batch.put(Family::Index, &label_key(label, NodeId(999)), &from);
    });
    assert!(found.contains("is not what a row of a label"), "{found}");
}

#[test]
fn a_relationship_without_one_of_its_nodes_is_found() {
    for direction in Direction::ALL {
        let graph = graph();
        let node = adjacency(&graph, direction).node;
        let mut batch = WriteBatch::new();
        batch.delete(Family::Element, &element_key(node.into()));
        graph.store().write(batch).unwrap();
        let found = graph.verify_all_but_commits(&|| Ok::<_, CommitError>(()));
        let found = format!("{:?}", found.unwrap_err());
        assert!(
            found.contains(&format!("has an end at {node:?}")),
            "{found}"
        );
    }
}

#[test]
fn a_unique_value_that_two_have_at_once_is_found() {
    let graph = Graph::in_memory().unwrap();
    let transaction = graph.begin(Isolation::Serializable);
    let label = transaction.label_id("Person").unwrap();
    let name = transaction.key_id("name").unwrap();
    transaction
        .create_unique_constraint("names", label, name)
        .unwrap();
    transaction.commit(CommitInfo::default()).unwrap();
    let transaction = graph.begin(Isolation::Serializable);
    let person = |value: &str, from: Option<i64>| {
        let mut writing = Writing::from(Sequence::default());
        writing.valid = from.map(|from| Period {
            from: SystemTime(from),
            to: Some(SystemTime(from + 10)),
        });
        transaction
            .create_node(writing, &[label], vec![(name, Value::string(value))])
            .unwrap()
    };
    person("Ada", Some(10));
    let ada = person("Ada", None);
    person("Ada", Some(20));
    let bob = person("Bob", None);
    transaction.commit(CommitInfo::default()).unwrap();
    graph.verify().expect("one after the other");

    // Bob becomes a copy of Ada, with the row that goes with it.
    let (store, mut batch) = (graph.store(), WriteBatch::new());
    let record = store
        .get(Family::Element, &element_key(ada.into()))
        .unwrap();
    batch.put(Family::Element, &element_key(bob.into()), &record.unwrap());
    let mut rows = store.scan(Family::Index, &[1], &[0xff], false).unwrap();
    while rows.valid() {
        if let Some(value) = rows.key().strip_suffix(&ada.0.to_be_bytes()) {
            batch.put(
                Family::Index,
                &[value, &bob.0.to_be_bytes()].concat(),
                rows.value(),
            );
        } else if rows.key().ends_with(&bob.0.to_be_bytes()) {
            batch.delete(Family::Index, rows.key());
        }
        rows.next();
    }
    drop(rows);
    store.write(batch).unwrap();
    let found = graph.verify_all_but_commits(&|| Ok::<_, CommitError>(()));
    let found = format!("{:?}", found.unwrap_err());
    let expected = format!("Node({ada:?}) and Node({bob:?}) have one value of `names`");
    assert!(found.contains(&expected), "{found}");
}

/// Two nodes with one name in a store of format 1, whose indexes on that property have these flags and ends, and share their rows.
fn with_old_indexes(indexes: &[(u8, Option<u8>)]) -> Arc<Graph> {
    let store = Arc::new(MemoryStore::new());
    let graph = Graph::loopback(store.clone(), GraphOptions::default()).unwrap();
    let transaction = graph.begin(Isolation::Serializable);
    let label = transaction.label_id("Person").unwrap();
    let (name, ada) = (transaction.key_id("name").unwrap(), Value::string("Ada"));
    let mut batch = WriteBatch::new();
    for _ in 0..2 {
        let node =
            transaction.create_node(Sequence::default(), &[label], vec![(name, ada.clone())]);
        let row = [
            &property_prefix(label, name)[..],
            &key_of(&ada),
            &node.unwrap().0.to_be_bytes(),
        ];
        batch.put(Family::Index, &row.concat(), &from_value(Version(1)));
    }
    transaction.commit(CommitInfo::default()).unwrap();
    for (id, (flags, dropped)) in (0..).zip(indexes) {
        let [label, name] = [label.0, name.0].map(|token| u8::try_from(token).unwrap());
        let row = [0, dropped.unwrap_or(0), label, name, *flags, 1, b'a' + id];
        batch.put(Family::Meta, &[4, 0, 0, 0, id], &row);
    }
    batch.put(Family::Meta, &FORMAT_KEY, &format_value(1));
    graph.store().write(batch).unwrap();
    drop(graph);
    Graph::loopback(store, GraphOptions::default()).unwrap()
}

#[test]
fn rows_are_of_the_rule_that_has_taken_the_place_of_a_dropped_one() {
    const PLAIN: u8 = 0;
    const UNIQUE: u8 = 1;
    let verify = |indexes: &[(u8, Option<u8>)]| {
        let found = with_old_indexes(indexes).verify_all_but_commits(&|| Ok::<_, CommitError>(()));
        found
            .map(|found| found.rows)
            .map_err(|error| format!("{error:?}"))
    };
    for dropped in [PLAIN, UNIQUE] {
        // The rows are right; what is found next is that no commit made these rules.
        let planted = verify(&[(dropped, Some(1)), (PLAIN, None)]).unwrap_err();
        assert!(!planted.contains("derived rows"), "{planted}");
        let twice = verify(&[(dropped, Some(1)), (UNIQUE, None)]).unwrap_err();
        assert!(twice.contains("have one value of `b`"), "{twice}");
        let left = verify(&[(dropped, Some(1))]).unwrap_err();
        assert!(left.contains("is not what a row of `a` says"), "{left}");
    }
}

#[test]
fn a_statement_that_was_changed_is_found() {
    let graph = graph();
    let key = statement_key(&[7; 16]);
    let mut value = graph.store().get(Family::Entry, &key).unwrap().unwrap();
    value[3] ^= 1;
    let found = refusal(&graph, |batch| batch.put(Family::Entry, &key, &value));
    assert!(found.contains("not that of its leaf"), "{found}");
}

#[test]
fn a_statement_that_was_taken_away_is_found() {
    let found = refusal(&graph(), |batch| {
        batch.delete(Family::Entry, &statement_key(&[7; 16]));
    });
    assert!(found.contains("it is not in the store"), "{found}");
}

#[test]
fn the_leaves_are_those_of_the_ledger_wherever_they_are_cut() {
    let graph = graph();
    for round in 0..4_u8 {
        let texts: Vec<[u8; 16]> = (0..=round).map(|at| [round * 16 + at + 8; 16]).collect();
        let stated = texts.iter().map(|text| Stated {
            id: *text,
            public: text,
            private: b"",
        });
        graph.state(stated.collect()).unwrap();
        let transaction = graph.begin(Isolation::Serializable);
        let made = transaction.create_node(Sequence::default(), &[], vec![]);
        made.unwrap();
        transaction.commit(CommitInfo::default()).unwrap();
    }
    graph.retain_from(graph.latest()).unwrap();
    graph.sweep(&|| true).unwrap();
    let (size, root) = graph.ledger_root();
    let all = graph.leaves(0..size).unwrap().unwrap();
    assert_eq!(root_of(all.iter()), root);
    for first in 0..size {
        for end in first..=size {
            let some = graph.leaves(first..end).unwrap().unwrap();
            assert_eq!(some, all[first as usize..end as usize], "{first}..{end}");
        }
    }
    assert_eq!(graph.leaves(0..size + 1).unwrap(), None);
}

#[test]
fn a_graph_that_is_rebuilt_has_nothing_but_what_the_ledger_says() {
    let graph = graph();
    let (size, root) = graph.ledger_root();
    let rebuild = |root| graph.rebuild((size, root), Arc::new(MemoryStore::new()));
    let row = adjacency(&graph, Direction::Incoming);
    refusal(&graph, |batch| {
        batch.delete(Family::Adjacency, &row.bytes())
    });
    let rebuilt = rebuild(&root).unwrap();
    assert_eq!(adjacency(&rebuilt, Direction::Incoming), row);
    assert_eq!(rebuilt.check_rows().unwrap().rows, 6);

    let other = self::graph().ledger_root().1;
    let refused = rebuild(&other).err().unwrap().to_string();
    assert!(refused.contains("another root"), "{refused}");

    let [ada, bob] = [row.neighbour, row.node].map(|node| element_key(node.into()));
    let record = graph.store().get(Family::Element, &bob).unwrap().unwrap();
    refusal(&graph, |batch| batch.put(Family::Element, &ada, &record));
    let refused = rebuild(&root).err().unwrap().to_string();
    assert!(refused.contains("commit 2"), "{refused}");
}

#[test]
fn what_is_written_meanwhile_is_no_fault() {
    let graph = graph();
    let write = || {
        let transaction = graph.begin(Isolation::Serializable);
        let (label, sequence) = (transaction.label_id("Person")?, Sequence::default());
        let node = transaction.create_node(sequence, &[label], vec![])?;
        let knows = transaction.type_id("KNOWS")?;
        transaction.create_relationship(sequence, knows, node, node, vec![])?;
        transaction.commit(CommitInfo::default())?;
        Ok::<_, CommitError>(())
    };
    let checked = graph.verify_all_but_commits(&write).unwrap();
    assert!(checked.rows < graph.check_rows().unwrap().rows);
}

/// 60 nodes are made in version 1. Versions 2 and 3 change them, and delete every seventh.
fn crowd() -> (Arc<Graph>, Vec<NodeId>) {
    let (graph, sequence) = (Graph::in_memory().unwrap(), Sequence::default());
    let transaction = graph.begin(Isolation::Serializable);
    let nodes = (0..60).map(|_| transaction.create_node(sequence, &[], vec![]).unwrap());
    let mut nodes: Vec<_> = nodes.collect();
    transaction.commit(CommitInfo::default()).unwrap();
    for round in 0..2 {
        let transaction = graph.begin(Isolation::Serializable);
        let key = transaction.key_id("round").unwrap();
        for node in nodes.extract_if(.., |node| node.0 % 7 == round) {
            transaction.delete_node(sequence, node).unwrap();
        }
        for node in &nodes {
            let value = Value::Int(round.cast_signed());
            transaction
                .set_property(sequence, (*node).into(), key, value)
                .unwrap();
        }
        transaction.commit(CommitInfo::default()).unwrap();
    }
    (graph, nodes)
}

#[test]
fn each_record_that_is_missing_among_many_of_a_commit_is_found() {
    let (graph, nodes) = crowd();
    graph.verify().unwrap();
    for node in nodes {
        let current = (Family::Element, element_key(node.into()).to_vec());
        let closed = |to| {
            (
                Family::Closed,
                closed_element_key(node.into(), Version(to)).to_vec(),
            )
        };
        for (family, key) in [current, closed(2), closed(3)] {
            let found = refusal(&crowd().0, |batch| batch.delete(family, &key));
            assert!(found.contains("commit"), "{found}");
        }
    }
}
