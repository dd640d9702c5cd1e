//! Valid time against a model that keeps what every element holds at every instant, for every version.
//!
//! Whatever is said late, ahead, corrected or taken back: every version answers for every instant as it knew it, by
//! every way of reading.

use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use proptest::prelude::*;
use retrograph_graph::clock::ManualClock;
use retrograph_graph::ids::{
    Direction, ElementId, IndexId, KeyId, LabelId, NodeId, RelationshipId, SystemTime, TypeId,
    Version,
};
use retrograph_graph::kv::{MemoryStore, OrderedStore};
use retrograph_graph::replicate::Loopback;
use retrograph_graph::transaction::Writing;
use retrograph_graph::value::Value;
use retrograph_graph::{
    BLOCK_IDS, Column, CommitError, CommitInfo, Condition, Expansion, Filter, Graph, GraphError,
    GraphOptions, GraphRead, Isolation, Period, ScanCursor, Sequence,
};

/// When the graph was made. Commits follow every 100, and whatever is said begins and ends at a multiple of 50.
const BEGUN: i64 = 1_000;
/// The instants that the model knows: between all those at which something can change.
const INSTANTS: usize = 70;

fn instant(place: usize) -> SystemTime {
    SystemTime(25 + 50 * place as i64)
}

#[derive(Clone, Debug)]
enum Write {
    CreateNode {
        label: u8,
        value: u8,
    },
    CreateRelationship {
        start: u8,
        end: u8,
        value: u8,
    },
    Set {
        element: u8,
        value: u8,
    },
    /// Sets a property that the model does not have, and that no rule is about.
    Note {
        element: u8,
        value: u8,
    },
    Delete {
        element: u8,
    },
}

#[derive(Clone, Copy, Debug)]
struct Said {
    from: u8,
    length: u8,
}

type Step = (Vec<(Write, Option<Said>)>, bool);

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let byte = any::<u8>;
    let write = prop_oneof![
        4 => (0_u8..2, 0_u8..6).prop_map(|(label, value)| Write::CreateNode { label, value }),
        4 => (byte(), byte(), 0_u8..6)
            .prop_map(|(start, end, value)| Write::CreateRelationship { start, end, value }),
        5 => (byte(), 0_u8..6).prop_map(|(element, value)| Write::Set { element, value }),
        2 => (byte(), 0_u8..6).prop_map(|(element, value)| Write::Note { element, value }),
        2 => byte().prop_map(|element| Write::Delete { element }),
    ];
    let said = (0_u8..60, 0_u8..30).prop_map(|(from, length)| Said { from, length });
    let writes = prop::collection::vec((write, prop::option::of(said)), 1..4);
    prop::collection::vec((writes, prop::bool::weighted(0.2)), 4..14)
}

/// A node with a label, or a relationship with its ends, and what it holds at each instant.
#[derive(Clone, Debug, PartialEq)]
struct Element {
    label: u8,
    ends: Option<(NodeId, NodeId)>,
    held: Vec<Option<i64>>,
}

type World = BTreeMap<ElementId, Element>;

struct Names {
    labels: [LabelId; 2],
    type_id: TypeId,
    key: KeyId,
    index: IndexId,
}

fn is_within(said: Option<Period>, now: SystemTime, place: usize) -> bool {
    let at = instant(place);
    match said {
        None => at >= now,
        Some(period) => at >= period.from && period.to.is_none_or(|to| at < to),
    }
}

/// Whether a relationship holds without a node of its, or two nodes of the first label have one value at once.
fn is_broken(world: &World) -> bool {
    (0..INSTANTS).any(|place| {
        let mut values = Vec::new();
        world.values().any(|element| {
            let Some(value) = element.held[place] else {
                return false;
            };
            match element.ends {
                Some((start, end)) => [start, end]
                    .iter()
                    .any(|node| world[&ElementId::Node(*node)].held[place].is_none()),
                None if element.label == 0 => {
                    let is_taken = values.contains(&value);
                    values.push(value);
                    is_taken
                }
                None => false,
            }
        })
    })
}

fn nodes_of(read: &GraphRead, label: Option<LabelId>) -> Vec<NodeId> {
    let (mut cursor, mut nodes) = (ScanCursor::default(), Vec::new());
    while !cursor.is_done() {
        match label {
            None => read.scan_nodes(&mut cursor, 2, &mut nodes).unwrap(),
            Some(label) => read.scan_label(label, &mut cursor, 2, &mut nodes).unwrap(),
        }
    }
    nodes
}

fn check(read: &GraphRead, world: &World, place: usize, names: &Names, what: &str) {
    let held: Vec<(ElementId, &Element, i64)> = world
        .iter()
        .filter_map(|(id, element)| Some((*id, element, element.held[place]?)))
        .collect();
    let nodes = |label: Option<u8>| -> Vec<NodeId> {
        let of_label = held.iter().filter(|(_, element, _)| {
            element.ends.is_none() && label.is_none_or(|label| label == element.label)
        });
        of_label
            .map(|(id, ..)| match id {
                ElementId::Node(id) => *id,
                ElementId::Relationship(_) => panic!("it has ends"),
            })
            .collect()
    };
    assert_eq!(nodes_of(read, None), nodes(None), "nodes {what}");
    assert_eq!(
        read.count_nodes(None).unwrap(),
        nodes(None).len() as u64,
        "{what}"
    );
    for (at, label) in names.labels.iter().enumerate() {
        let expected = nodes(Some(at as u8));
        assert_eq!(nodes_of(read, Some(*label)), expected, "label {at} {what}");
        let count = read.count_nodes(Some(*label)).unwrap();
        assert_eq!(count, expected.len() as u64, "count {at} {what}");
    }
    for (id, _, value) in &held {
        let found = read.property(*id, names.key).unwrap();
        assert_eq!(found, Value::Int(*value), "{id:?} {what}");
    }
    for value in 0..6 {
        let (mut cursor, mut found) = (ScanCursor::default(), Vec::new());
        while !cursor.is_done() {
            let value = Value::Int(value);
            let sought = read.seek_equal(names.index, &value, &mut cursor, 1, &mut found);
            sought.unwrap_or_else(|error| panic!("{what}: {error}"));
        }
        let expected: Vec<NodeId> = nodes(Some(0))
            .into_iter()
            .filter(|id| world[&ElementId::Node(*id)].held[place] == Some(value))
            .collect();
        assert_eq!(found, expected, "value {value} {what}");
        let (mut each, values) = (Vec::new(), [9, value].map(Value::Int).into_iter());
        if read.seek_each(names.index, values, 8, &mut each).unwrap() == 2 {
            let expected = expected.into_iter().map(|node| (1, node));
            assert_eq!(each, Vec::from_iter(expected), "value {value} {what}");
        }
    }
    let (mut cursor, mut rows) = (ScanCursor::default(), Vec::new());
    while !cursor.is_done() {
        read.scan_relationships(&[names.type_id], &mut cursor, 2, &mut rows)
            .unwrap();
    }
    let relationships: Vec<(RelationshipId, NodeId, NodeId)> = held
        .iter()
        .filter_map(|(id, element, _)| match (id, element.ends) {
            (ElementId::Relationship(id), Some((start, end))) => Some((*id, start, end)),
            _ => None,
        })
        .collect();
    let found: Vec<_> = rows.iter().map(|row| (row.0, row.2, row.3)).collect();
    assert_eq!(found, relationships, "relationships {what}");
    for type_id in [None, Some(names.type_id)] {
        assert_eq!(
            read.count_relationships(type_id).unwrap(),
            rows.len() as u64,
            "{what}"
        );
    }
    let (mut cursor, mut ids) = (ScanCursor::default(), Vec::new());
    while !cursor.is_done() {
        read.scan_relationship_columns(&[], &mut cursor, 2, &mut ids, None)
            .unwrap();
    }
    assert_eq!(ids, Vec::from_iter(rows.iter().map(|row| row.0)), "{what}");
    check_batches(read, world, names, what);
    check_selections(read, &ids, names, what);
    for node in nodes(None) {
        for (direction, types) in [
            (Some(Direction::Outgoing), &[names.type_id][..]),
            (Some(Direction::Incoming), &[]),
            (None, &[]),
        ] {
            let mut found = Vec::new();
            read.expand(node, direction, types, |_, id, _| found.push(id))
                .unwrap();
            found.sort_unstable();
            let mut expected: Vec<RelationshipId> = relationships
                .iter()
                .filter(|(_, start, end)| match direction {
                    Some(Direction::Outgoing) => *start == node,
                    Some(Direction::Incoming) => *end == node,
                    None => *start == node || *end == node,
                })
                .map(|(id, ..)| *id)
                .collect();
            expected.sort_unstable();
            assert_eq!(found, expected, "{direction:?} of {node} {what}");
            let degree = read.degree(node, direction, types).unwrap();
            assert_eq!(degree, expected.len() as u64, "degree of {node} {what}");
        }
    }
}

/// Whole blocks have the relationships that hold, with their values and types.
fn check_selections(read: &GraphRead, holding: &[RelationshipId], names: &Names, what: &str) {
    let value_of = |id: &RelationshipId| read.property((*id).into(), names.key).unwrap();
    let condition = Condition {
        key: names.key,
        side: Ordering::Less,
        or_equal: false,
        value: Value::Int(4),
    };
    let (mut cursor, filter) = (ScanCursor::default(), [Filter::One(condition.clone())]);
    while let Some(selected) = read.select_relationships(&[], &filter, &mut cursor) {
        let mut found = Vec::new();
        selected.relationships(usize::MAX, &mut found, None);
        let expected = holding.iter().copied();
        let expected = expected
            .filter(|id| id.0 / BLOCK_IDS == selected.block() && condition.holds(&value_of(id)));
        assert_eq!(found, Vec::from_iter(expected), "{what}");
        if let Some(column) = read.column_of(&selected, names.key) {
            let values = (0..column.len()).map(|row| column.get(row));
            assert!(values.eq(found.iter().map(value_of)), "{what}");
        }
    }
    let types = read.types_of(holding).unwrap();
    assert_eq!(types, Some(vec![names.type_id; holding.len()]), "{what}");
}

/// Many elements, whether they hold or not, are read as each by itself.
fn check_batches(read: &GraphRead, world: &World, names: &Names, what: &str) {
    let (mut nodes, mut relationships) = (Vec::new(), Vec::new());
    for element in world.keys() {
        match *element {
            ElementId::Node(id) => nodes.push(id),
            ElementId::Relationship(id) => relationships.push(id),
        }
    }
    let mut columns = [Column::default(), Column::default()];
    read.node_properties(&nodes, names.key, &mut columns[0])
        .unwrap();
    read.relationship_properties(&relationships, names.key, &mut columns[1])
        .unwrap();
    let found = columns
        .iter()
        .flat_map(|column| (0..column.len()).map(|row| column.get(row)));
    assert!(
        found.eq(world
            .keys()
            .map(|id| read.property(*id, names.key).unwrap())),
        "{what}"
    );
    for label in names.labels {
        let (expected, mut has) = (nodes_of(read, Some(label)), vec![true; nodes.len()]);
        read.have_label(&nodes, label, &mut has).unwrap();
        for (node, has) in nodes.iter().zip(has) {
            assert_eq!(has, expected.contains(node), "{node} {what}");
            assert!(
                has || !read.are_within_label(&[*node], label),
                "{node} {what}"
            );
        }
        let (mut cursor, mut found) = (ScanCursor::default(), Vec::new());
        while !cursor.is_done() {
            found.extend(
                read.scan_label_run(label, &mut cursor, 1)
                    .into_iter()
                    .flatten()
                    .map(NodeId),
            );
            match read.select_label(label, &[], &mut cursor) {
                Some(selected) => selected.nodes(&mut found),
                None => read.scan_label(label, &mut cursor, 2, &mut found).unwrap(),
            }
        }
        assert_eq!(found, expected, "{what}");
    }
    for direction in [None, Some(Direction::Incoming)] {
        let (mut found, mut degrees, mut expected) = (Expansion::default(), Vec::new(), Vec::new());
        read.expand_batch(&nodes, direction, &[], true, usize::MAX, &mut found)
            .unwrap();
        read.degrees(&nodes, direction, &[], &mut degrees).unwrap();
        for (node, degree) in nodes.iter().zip(degrees) {
            let before = expected.len();
            read.expand(*node, direction, &[], |_, id, _| expected.push(id))
                .unwrap();
            assert_eq!(degree, (expected.len() - before) as u64, "{node} {what}");
        }
        assert_eq!(found.relationships, expected, "{what}");
    }
}

fn open(store: &Arc<MemoryStore>, clock: &Arc<ManualClock>, log: &Loopback) -> Arc<Graph> {
    let mut options = GraphOptions {
        clock: Arc::clone(clock) as _,
        ..GraphOptions::default()
    };
    options.genesis.segment_rows_min = 1;
    options.page_cache.background = false;
    let store = Arc::clone(store) as Arc<dyn OrderedStore>;
    let graph = Arc::new(Graph::open(store, options).unwrap());
    log.attach(&graph).unwrap();
    graph
}

fn run(steps: &[Step]) {
    let store = Arc::new(MemoryStore::new());
    let clock = Arc::new(ManualClock::new(SystemTime(BEGUN)));
    let log = Loopback::new();
    let mut graph = open(&store, &clock, &log);
    let transaction = graph.begin(Isolation::Serializable);
    let labels = [
        transaction.label_id("A").unwrap(),
        transaction.label_id("B").unwrap(),
    ];
    let key = transaction.key_id("x").unwrap();
    let index = transaction
        .create_unique_constraint("u", labels[0], key)
        .unwrap();
    let type_id = transaction.type_id("R").unwrap();
    transaction.commit(CommitInfo::default()).unwrap();
    let names = Names {
        labels,
        type_id,
        key,
        index,
    };
    let mut worlds = vec![World::new(); graph.latest().0 as usize + 1];
    for (number, (writes, is_warm)) in steps.iter().enumerate() {
        let now = SystemTime(BEGUN + 100 * (number as i64 + 1));
        clock.set(now);
        let mut world = worlds.last().unwrap().clone();
        let transaction = graph.begin(Isolation::Serializable);
        // A name that no commit has used yet is forgotten with its leader.
        assert_eq!(transaction.label_id("B").unwrap(), labels[1]);
        assert_eq!(transaction.type_id("R").unwrap(), type_id);
        for (write, said) in writes {
            let valid = said.map(|said| Period {
                from: SystemTime(50 * i64::from(said.from)),
                // What ends behind the instants that the model knows has no end.
                to: (said.length > 0 && usize::from(said.from + said.length) < INSTANTS)
                    .then(|| SystemTime(50 * i64::from(said.from + said.length))),
            });
            let writing = Writing {
                sequence: Sequence(0),
                valid,
                provenance: None,
            };
            let pick = |at: u8, world: &World| -> Option<ElementId> {
                let at = usize::from(at).checked_rem(world.len())?;
                world.keys().nth(at).copied()
            };
            let holds = |value: &u8| -> Vec<Option<i64>> {
                let places = 0..INSTANTS;
                let value = i64::from(*value);
                places
                    .map(|place| is_within(valid, now, place).then_some(value))
                    .collect()
            };
            let change = |element: ElementId, world: &mut World, to: Option<i64>| -> bool {
                let held = &mut world.get_mut(&element).unwrap().held;
                let mut is_any = false;
                for (place, value) in held.iter_mut().enumerate() {
                    if value.is_some() && is_within(valid, now, place) {
                        *value = to;
                        is_any = true;
                    }
                }
                is_any
            };
            match write {
                Write::CreateNode { label, value } => {
                    let properties = vec![(key, Value::Int(i64::from(*value)))];
                    let label_id = labels[usize::from(*label)];
                    let id = transaction.create_node(writing.clone(), &[label_id], properties);
                    let element = Element {
                        label: *label,
                        ends: None,
                        held: holds(value),
                    };
                    world.insert(id.unwrap().into(), element);
                }
                Write::CreateRelationship { start, end, value } => {
                    let ends = (pick(*start, &world), pick(*end, &world));
                    let (Some(ElementId::Node(start)), Some(ElementId::Node(end))) = ends else {
                        continue;
                    };
                    let properties = vec![(key, Value::Int(i64::from(*value)))];
                    match transaction.create_relationship(writing, type_id, start, end, properties)
                    {
                        Ok(id) => {
                            let element = Element {
                                label: 0,
                                ends: Some((start, end)),
                                held: holds(value),
                            };
                            world.insert(id.into(), element);
                        }
                        Err(GraphError::NoSuchEnd(_)) => {}
                        Err(error) => panic!("{error}"),
                    }
                }
                Write::Set { element, value } => {
                    let Some(element) = pick(*element, &world) else {
                        continue;
                    };
                    let set = transaction.set_property(
                        writing.clone(),
                        element,
                        key,
                        Value::Int(i64::from(*value)),
                    );
                    let is_any = change(element, &mut world, Some(i64::from(*value)));
                    assert_eq!(
                        set.is_ok(),
                        is_any,
                        "{element:?} {write:?} {valid:?} {set:?}"
                    );
                }
                Write::Note { element, value } => {
                    if let Some(element) = pick(*element, &world) {
                        let (key, value) = (
                            transaction.key_id("y").unwrap(),
                            Value::Int(i64::from(*value)),
                        );
                        let set = transaction.set_property(writing, element, key, value);
                        assert_eq!(
                            set.is_ok(),
                            change(element, &mut world.clone(), None),
                            "{set:?}"
                        );
                    }
                }
                Write::Delete { element } => {
                    let Some(element) = pick(*element, &world) else {
                        continue;
                    };
                    let deleted = match element {
                        ElementId::Node(id) => transaction.delete_node(writing, id),
                        ElementId::Relationship(id) => transaction.delete_relationship(writing, id),
                    };
                    if change(element, &mut world, None) {
                        deleted.unwrap();
                    }
                }
            }
        }
        let place = ((now.0 + 25) / 50) as usize;
        let own = transaction.read().valid_at(instant(place)).unwrap();
        let broken = is_broken(&world);
        if !broken {
            check(&own, &world, place, &names, "in the transaction");
        }
        match transaction.commit(CommitInfo::default()) {
            Ok(committed) => {
                assert!(!broken, "step {number}: {writes:?}\n{world:?}");
                if committed.version.0 as usize == worlds.len() {
                    worlds.push(world);
                }
            }
            Err(CommitError::Graph(
                error @ (GraphError::OutsideNode { .. }
                | GraphError::NodeStillConnected { .. }
                | GraphError::NotUnique { .. }),
            )) => assert!(broken, "step {number}: {error}"),
            Err(error) => panic!("{error}"),
        }
        if *is_warm {
            graph.warm().unwrap();
            graph.build_images().unwrap();
        }
        clock.set(instant(place));
        let latest = graph.read_latest();
        check(&latest, worlds.last().unwrap(), place, &names, "now");
        if number == steps.len() / 4 {
            let image = graph.store().checkpoint(Path::new("image")).unwrap();
            graph.install(image).unwrap();
            log.attach(&graph).unwrap();
        }
        if number == steps.len() / 2 {
            graph.flush().unwrap();
            graph = open(&store, &clock, &log);
        }
    }
    let (size, root) = graph.ledger_root();
    let rebuilt = graph.rebuild((size, &root), Arc::new(MemoryStore::new()));
    for (graph, which, step) in [
        (&graph, "the graph", 3),
        (&rebuilt.unwrap(), "one rebuilt", 7),
    ] {
        for (version, world) in worlds.iter().enumerate().skip(1) {
            let read = graph.read_at(Version(version as u64)).unwrap();
            for place in (0..INSTANTS).step_by(step) {
                let view = read.valid_at(instant(place)).unwrap();
                let what = format!("at {} in version {version} of {which}", instant(place));
                check(&view, world, place, &names, &what);
            }
            graph.build_images().unwrap();
        }
    }
    // With half of the history given up, what is not refused is as it was.
    let horizon = worlds.len() / 2;
    graph.retain_from(Version(horizon as u64)).unwrap();
    graph.sweep(&|| true).unwrap();
    let kept_from = graph.version_time(Version(horizon as u64)).unwrap();
    for (version, world) in worlds.iter().enumerate().skip(horizon.max(1)) {
        let read = graph.read_at(Version(version as u64)).unwrap();
        for place in (1..INSTANTS).step_by(5) {
            let what = format!("at {} in version {version} of {horizon} on", instant(place));
            match read.valid_at(instant(place)) {
                Ok(view) => check(&view, world, place, &names, &what),
                Err(error) => assert!(instant(place) < kept_from, "{what}: {error}"),
            }
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 60, ..ProptestConfig::default() })]

    #[test]
    fn every_version_answers_for_every_instant(steps in steps()) {
        run(&steps);
    }
}
