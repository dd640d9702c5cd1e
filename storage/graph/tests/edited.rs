//! Whichever row of a store is edited, the check of the store finds it.

use std::collections::BTreeSet;
use std::sync::Arc;

use retrograph_graph::Provenance;
use retrograph_graph::commit::JobStep;
use retrograph_graph::entry::Stated;
use retrograph_graph::ids::{NodeId, SystemTime, Version};
use retrograph_graph::incarnation::Wanted;
use retrograph_graph::kv::{Family, MemoryStore, OrderedStore, WriteBatch};
use retrograph_graph::replicate::Loopback;
use retrograph_graph::rows::meta::{
    APPLIED_KEY, AppliedRow, HORIZON_KEY, SWEPT_KEY, integer_value,
};
use retrograph_graph::rows::{element_key, prefix_end};
use retrograph_graph::rule::{IndexSort, RuleKind, Target};
use retrograph_graph::transaction::{Transaction, Writing};
use retrograph_graph::value::Value;
use retrograph_graph::{CommitInfo, Graph, GraphError, GraphOptions, Isolation, Period, Sequence};

type Row = (Family, Vec<u8>, Vec<u8>);

fn commit(graph: &Arc<Graph>, info: CommitInfo, write: impl FnOnce(&Transaction)) {
    let transaction = graph.begin(Isolation::Serializable);
    write(&transaction);
    transaction.commit(info).unwrap();
}

/// A graph that has rows of all kinds but those of a horizon.
fn of_all_kinds() -> Arc<Graph> {
    let mut options = GraphOptions::default();
    options.genesis.segment_rows_min = 1;
    let (graph, log) = (
        Arc::new(Graph::open(Arc::new(MemoryStore::new()), options).unwrap()),
        Loopback::new(),
    );
    log.attach(&graph).unwrap();
    let (plain, sequence) = (CommitInfo::default, Sequence::default());
    commit(&graph, plain(), |it| {
        let (label, name) = (it.label_id("P").unwrap(), it.key_id("name").unwrap());
        for (rule, kind) in [
            ("unique", RuleKind::Unique),
            ("text", RuleKind::Index(IndexSort::Text)),
        ] {
            it.create_rule(rule, vec![Target::Label(label)], vec![name], kind)
                .unwrap();
        }
    });
    let catalog = graph.read_latest().catalog();
    let (label, name) = (catalog.label("P").unwrap(), catalog.key("name").unwrap());
    let named = |text: &str| vec![(name, Value::string(text))];
    let (mut nodes, mut links) = (Vec::new(), Vec::new());
    let job = JobStep {
        id: "j".into(),
        sequence: 1,
        watermark: vec![1].into(),
    };
    commit(
        &graph,
        CommitInfo {
            token: Some([7; 16]),
            job: Some(job),
            ..plain()
        },
        |it| {
            nodes.extend(
                ["a", "b", "c", "d"]
                    .map(|text| it.create_node(sequence, &[label], named(text)).unwrap()),
            );
            let knows = it.type_id("K").unwrap();
            links.extend([(); 5].map(|()| {
                it.create_relationship(sequence, knows, nodes[0], nodes[1], vec![])
                    .unwrap()
            }));
        },
    );
    commit(&graph, plain(), |it| {
        it.set_properties(sequence, nodes[0].into(), &named("e"))
            .unwrap()
    });
    for link in &links[1..] {
        commit(&graph, plain(), |it| {
            it.delete_relationship(sequence, *link).unwrap()
        });
    }
    let provenance = Provenance {
        source: Some("court".into()),
        ..Provenance::default()
    };
    let with_source = Writing {
        provenance: Some(Arc::new(provenance)),
        ..sequence.into()
    };
    commit(&graph, plain(), |it| {
        it.delete_node(with_source, nodes[2]).unwrap()
    });
    commit(&graph, plain(), |it| {
        let since = |from| Writing {
            valid: Some(Period::since(SystemTime(from))),
            ..sequence.into()
        };
        let node = it.create_node(since(1_000), &[label], named("f")).unwrap();
        it.set_properties(since(i64::MAX / 4), node.into(), &named("g"))
            .unwrap();
    });
    graph.resolve(graph.now()).unwrap();
    // So many fill a tile of the ledger.
    let ids: Vec<[u8; 16]> = (0..=u8::MAX).map(|number| [number; 16]).collect();
    graph
        .state(
            ids.iter()
                .map(|id| Stated {
                    id: *id,
                    public: id,
                    private: b"",
                })
                .collect(),
        )
        .unwrap();
    graph.want_incarnation_entry(Wanted::KEY);
    log.attach(&graph).unwrap();
    commit(&graph, plain(), |it| {
        it.delete_node(sequence, nodes[3]).unwrap()
    });
    graph
}

fn rows_of(graph: &Graph) -> Vec<Row> {
    let (store, mut found) = (graph.store(), Vec::new());
    for family in Family::ALL {
        let mut rows = store.scan(family, &[], &prefix_end(&[]), false).unwrap();
        while rows.valid() {
            found.push((family, rows.key().to_vec(), rows.value().to_vec()));
            rows.next();
        }
    }
    found
}

/// Checks a store of these rows in which one key has another value, or none.
fn check(
    rows: &[Row],
    (family, key): (Family, &[u8]),
    value: Option<&[u8]>,
) -> Result<(), GraphError> {
    let (store, mut batch) = (MemoryStore::new(), WriteBatch::new());
    rows.iter()
        .for_each(|(family, key, value)| batch.put(*family, key, value));
    match value {
        Some(value) => batch.put(family, key, value),
        None => batch.delete(family, key),
    }
    store.write(batch).unwrap();
    Graph::open(Arc::new(store), GraphOptions::default())?
        .check_rows()
        .map(drop)
}

#[test]
fn each_row_that_is_taken_away_or_changed_is_found() {
    let rows = rows_of(&of_all_kinds());
    let (mut kinds, mut missed) = (BTreeSet::new(), BTreeSet::new());
    for (family, key, value) in &rows {
        let kind = format!(
            "{family:?} {}",
            if *family == Family::Adjacency {
                0
            } else {
                key[0]
            }
        );
        // One statement stands for all.
        if !kinds.insert(kind.clone()) && kind == "Entry 3" {
            continue;
        }
        check(&rows, (*family, key), Some(value)).unwrap();
        if check(&rows, (*family, key), None).is_ok() {
            missed.insert(format!("{kind} removed"));
        }
        let mut changed = value.clone();
        if let Some(last) = changed.last_mut() {
            // A relationship's row is read only at the versions of its segment, so its beginning is moved into these.
            // The next format may be a known one, which changes no answer.
            let is_coarse = matches!(kind.as_str(), "Adjacency 0" | "Closed 1" | "Meta 1");
            *last ^= if is_coarse { 0x20 } else { 0x01 };
            if check(&rows, (*family, key), Some(&changed)).is_ok() {
                missed.insert(format!("{kind} changed"));
            }
        }
    }
    // A new kind of row has to be added here, and so gets its check.
    let all = "Adjacency 0, Closed 0, Closed 1, Closed 2, Element 0, Element 1, Entry 0, Entry 1, Entry 2, Entry 3, Entry 4, \
               Entry 5, Index 0, Index 2, Meta 0, Meta 1, Meta 10, Meta 11, Meta 12, Meta 13, Meta 14, Meta 18, Meta 19, \
               Meta 2, Meta 20, Meta 3, Meta 5, Meta 6, Meta 7, Meta 8";
    assert_eq!(Vec::from_iter(kinds).join(", "), all);
    let harmless = [
        // Where an entry lay in the log, and which leadership wrote the last one.
        "Entry 1 changed",
        "Entry 1 removed",
        // The first entry follows from the identity, and is counted among the leaves without data.
        "Entry 5 removed",
        "Meta 0 changed",
        // The first version for which an index is used, as long as its rows are right from then on.
        "Meta 12 changed",
        // Which ids are given out next, and the labels by which the planner estimates a block of nodes.
        "Meta 14 removed",
        "Meta 6 changed",
    ];
    assert_eq!(Vec::from_iter(missed), harmless);
}

#[test]
fn rows_that_were_put_in_and_another_position_are_found() {
    let graph = of_all_kinds();
    let rows = rows_of(&graph);
    for (family, key, value) in rows.iter().filter(|(family, key, _)| match family {
        Family::Closed | Family::Element => true,
        Family::Entry => key[0] == 2,
        _ => false,
    }) {
        // The byte before the last is of an id, a version or a time.
        let mut other = key.clone();
        other[key.len() - 2] ^= 0x01;
        let is_marker = *family == Family::Closed && value.is_empty();
        assert!(
            is_marker || check(&rows, (*family, &other), Some(value)).is_err(),
            "{family:?} {key:?}"
        );
    }
    let stored = graph
        .store()
        .get(Family::Meta, &APPLIED_KEY)
        .unwrap()
        .unwrap();
    let applied = AppliedRow::decode(&stored).unwrap();
    for other in [
        AppliedRow {
            version: Version(applied.version.0 - 1),
            ..applied
        },
        AppliedRow {
            time: SystemTime(applied.time.0 + 1),
            ..applied
        },
        AppliedRow {
            leaves: applied.leaves - 1,
            ..applied
        },
        AppliedRow {
            observed: false,
            ..applied
        },
    ] {
        check(&rows, (Family::Meta, &APPLIED_KEY), Some(&other.encode())).unwrap_err();
    }
}

#[test]
fn a_horizon_cannot_be_moved_to_hide_an_edit() {
    let graph = of_all_kinds();
    graph.retain_from(Version(4)).unwrap();
    graph.sweep(&|| true).unwrap();
    assert!(graph.check_rows().unwrap().before_horizon > 0);
    let (rows, later) = (rows_of(&graph), integer_value(5));
    for (key, value) in [
        (HORIZON_KEY, Some(&later[..])),
        (HORIZON_KEY, None),
        (SWEPT_KEY, Some(&later[..])),
    ] {
        check(&rows, (Family::Meta, &key), value).unwrap_err();
    }
    check(
        &rows,
        (Family::Element, &element_key(NodeId(1).into())),
        None,
    )
    .unwrap_err();
}
