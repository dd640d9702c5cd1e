//! An id names one node or none: ids of several columns, ids that are integers, and nodes that exist already.

use std::sync::Arc;

use retrograph_graph::Graph;
use retrograph_ingest::csv::CsvOptions;
use retrograph_ingest::jsonl::JsonLinesSource;
use retrograph_ingest::{ExistingSpace, LoadError, LoadOptions};

use crate::load::support::{Watch, import, lenient, one, run, write};

#[test]
fn ids_are_compared_by_column_and_by_type() {
    let (pair, pairs) = (
        ":START_ID,:END_ID\n",
        ":START_ID,:START_ID,:END_ID,:END_ID\n",
    );
    let composite = "a:ID,b:ID,n\n1,23,x\n4,5,y\n12,3,z\n";
    for (nodes, header, row, wanted) in [
        (
            "a:ID,b:ID,n\n1,23,x\n4,5,y\n",
            pairs,
            "12,3,4,5",
            "dangling",
        ),
        (composite, pairs, "12,3,4,5", "z y"),
        (composite, pairs, "1,23,4,5", "x y"),
        (composite, pair, "123,45", "several nodes"),
        (":ID,:ID,n\naa,11,x\nbb,22,y\n", pair, "aa11,bb22", "x y"),
        ("id:ID{id-type:long},n\n007,x\n8,y\n", pair, "7,8", "x y"),
        (":ID{id-type:long},n\n007,x\n8,y\n", pair, "007,08", "x y"),
        ("id:long:ID,n\n7,x\n8,y\n", pair, "7.0,+8", "x y"),
        ("id:long:ID,n\n07,x\n7,y\n", pair, "", "'7' exists already"),
        ("id:ID,n\n07,x\n7,y\n", pair, "07,7", "x y"),
    ] {
        let imported = import(
            &[nodes],
            &[&format!("{header}{row}\n")],
            &CsvOptions::default(),
        )
        .unwrap();
        let mut seen = imported.rows("MATCH (a)-->(b) RETURN a.n, b.n");
        seen.extend(imported.rejects.iter().map(|reject| reject.reason.clone()));
        assert!(
            matches!(&seen[..], [only] if only.contains(wanted)),
            "{nodes}{row}: {seen:?}"
        );
    }
}

/// Loads JSON Lines beside existing nodes, and gives the reasons of the rejects.
fn change(graph: &Arc<Graph>, existing: &str, lines: &str) -> Result<Vec<String>, LoadError> {
    let folder = tempfile::tempdir().unwrap();
    let mut source =
        JsonLinesSource::open(&write(folder.path(), "a.jsonl", lines.as_bytes()), None).unwrap();
    let options = LoadOptions {
        job: format!("{existing} {lines}").into(),
        existing: vec![ExistingSpace::parse(existing).unwrap()],
        create_ends: Some("P".into()),
        ..lenient()
    };
    let mut watch = Watch::default();
    watch.load(graph, &mut source, &options)?;
    Ok(watch
        .rejects
        .into_iter()
        .map(|reject| reject.reason)
        .collect())
}

fn node(id: &str, operation: &str, more: &str) -> String {
    format!(r#"{{"type":"node","id":"{id}","op":"{operation}","properties":{{"x":1}}{more}}}"#)
}

fn link(start: &str) -> String {
    format!(
        r#"{{"type":"relationship","label":"K","start":{{"id":"{start}"}},"end":{{"id":"Bo"}}}}"#
    )
}

#[test]
fn an_id_that_several_existing_nodes_have_names_none() {
    let graph = Graph::in_memory().unwrap();
    run(
        &graph,
        "UNWIND ['Ann', 'Ann', 'Ann', 'Bo', 7, '7'] AS id CREATE (:P {id: id})",
    );
    let mut lines = vec![link("Ann"), link("7")];
    for operation in ["merge", "update", "replace", "delete"] {
        lines.extend(["", r#","space":"P""#].map(|more| node("Ann", operation, more)));
    }
    for line in lines {
        let reasons = change(&graph, "P.id", &line).unwrap();
        assert!(
            matches!(&reasons[..], [only] if only.contains("several nodes")),
            "{line}: {reasons:?}"
        );
    }
    assert_eq!(
        one(
            &graph,
            "MATCH (p) WHERE p.x IS NULL AND NOT (p)--() RETURN count(*)"
        ),
        "6"
    );
    assert_eq!(change(&graph, "P.id", &link("Bo")).unwrap(), [""; 0]);
}

#[test]
fn an_existing_node_is_changed_without_naming_its_space() {
    let graph = Graph::in_memory().unwrap();
    run(&graph, "CREATE (:P {id: 'Ann'})");
    let state = "MATCH (p) RETURN collect(coalesce(p.id, '-') + p.x)";
    let other = change(&graph, "P.id", &node("Ann", "merge", r#","labels":["Q"]"#)).unwrap();
    assert!(other[0].contains("also the id of a P"), "{other:?}");
    assert_eq!(
        change(&graph, "P.id", &node("Ann", "merge", "")).unwrap(),
        [""; 0]
    );
    assert_eq!(one(&graph, state), "['Ann1']");
    let anew = [node("Ann", "delete", ""), node("Ann", "merge", "")].join("\n");
    assert_eq!(change(&graph, "P.id", &anew).unwrap(), [""; 0]);
    assert_eq!(one(&graph, state), "['-1']");
}

#[test]
fn a_misspelt_space_of_existing_nodes_loads_nothing() {
    let graph = Graph::in_memory().unwrap();
    assert_eq!(change(&graph, "P.id", &link("Ann")).unwrap(), [""; 0]);
    let version = graph.latest();
    for existing in ["P.ID", "p.id", "Person.id"] {
        let error = change(&graph, existing, &link("Ann")).unwrap_err();
        assert!(matches!(error, LoadError::NoExisting(_)), "{error}");
    }
    assert_eq!(graph.latest(), version);
}
