//! The life of graphs: made, renamed, dropped, and made anew.

use std::fs;
use std::path::Path;
use std::sync::Arc;

use retrograph_engine::{Collected, Output, Parameters, QueryError, RunOptions};
use retrograph_graph::Graph;
use retrograph_graph::value::Value;
use retrograph_server::{Database, DatabaseError, OpenOptions};

fn open(path: &Path) -> Arc<Database> {
    Database::open(path, OpenOptions::creating()).unwrap()
}

fn ask(database: &Database, graph: &Arc<Graph>, text: &str) -> Result<Vec<Value>, QueryError> {
    let mut found = Collected::default();
    let options = RunOptions::default();
    let engine = database.engine();
    engine.run(graph, text, &Parameters::new(), &options, &mut found)?;
    let first = |row: Vec<Output>| match row.into_iter().next() {
        Some(Output::Value(value)) => value,
        other => panic!("{other:?}"),
    };
    Ok(found.rows.into_iter().map(first).collect())
}

fn names(database: &Database) -> Vec<String> {
    let graphs = database.graphs().unwrap();
    graphs.iter().map(|graph| graph.name.to_string()).collect()
}

fn count(database: &Database, graph: &str) -> Value {
    let graph = database.graph(graph).unwrap();
    let counted = ask(database, &graph, "MATCH (n) RETURN count(n)");
    counted.unwrap().remove(0)
}

#[test]
fn a_dropped_graph_is_gone_with_its_files_and_its_name_is_free() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("data");
    let database = open(&path);
    for name in ["a", "b"] {
        let graph = database.create_graph(name).unwrap();
        ask(&database, &graph, "CREATE (:N), (:N)").unwrap();
    }
    let groups = || {
        let entries = fs::read_dir(path.join("groups")).unwrap();
        let names = entries.map(|entry| entry.unwrap().file_name().into_string().unwrap());
        let mut names: Vec<_> = names.collect();
        names.sort();
        names
    };
    assert_eq!(groups(), ["0", "1", "2"]);
    let reader = database.graph("b").unwrap();
    let engine = database.engine();
    let open_transaction = engine.begin(&reader, RunOptions::default()).unwrap();
    database.drop_graph("b").unwrap();
    assert_eq!(names(&database), ["a"]);
    assert_eq!(groups(), ["0", "1"]);
    for error in [
        ask(&database, &reader, "MATCH (n) RETURN count(n)").unwrap_err(),
        ask(&database, &reader, "CREATE ()").unwrap_err(),
        open_transaction.commit().unwrap_err(),
    ] {
        assert_eq!(error.to_string(), "graph `b` was dropped");
    }
    assert!(matches!(
        database.drop_graph("b"),
        Err(DatabaseError::NoSuchGraph { .. })
    ));
    database.create_graph("b").unwrap();
    assert_eq!(count(&database, "b"), Value::Int(0));
    assert_eq!(groups(), ["0", "1", "3"], "a number is not used twice");
    drop((reader, database));

    let database = open(&path);
    assert_eq!(names(&database), ["a", "b"]);
    assert_eq!(count(&database, "a"), Value::Int(2));
    assert_eq!(count(&database, "b"), Value::Int(0));
    let system = database.graph("system").unwrap();
    let past = "CALL graph.commits() YIELD activity WHERE activity CONTAINS '`b`' RETURN activity";
    let done = ask(&database, &system, past).unwrap();
    assert_eq!(
        done,
        ["create graph `b`", "drop graph `b`", "create graph `b`"].map(Value::from)
    );
}

#[test]
fn what_a_killed_process_left_of_a_dropped_graph_is_removed() {
    let directory = tempfile::tempdir().unwrap();
    let database = open(directory.path());
    database.create_graph("a").unwrap();
    let kept = database.create_graph("b").unwrap();
    ask(&database, &kept, "CREATE ()").unwrap();
    database.drop_graph("a").unwrap();
    drop((kept, database));
    // As if it had been killed behind the commit that drops the graph.
    let left = directory.path().join("groups/1");
    fs::create_dir(&left).unwrap();
    fs::write(left.join("CURRENT"), "x").unwrap();
    let unknown = directory.path().join("groups/77");
    fs::create_dir(&unknown).unwrap();
    let database = open(directory.path());
    assert!(!left.exists());
    assert!(unknown.exists(), "nobody knows what it is");
    assert_eq!(count(&database, "b"), Value::Int(1));
}

#[test]
fn a_renamed_graph_is_the_same_under_another_name() {
    let directory = tempfile::tempdir().unwrap();
    let database = open(directory.path());
    let graph = database.create_graph("old").unwrap();
    database.create_graph("other").unwrap();
    ask(&database, &graph, "CREATE ()").unwrap();
    let before = database.names_version();
    for (from, to) in [
        ("old", "other"),
        ("none", "new"),
        ("old", "No Name"),
        ("system", "new"),
        ("old", "system"),
    ] {
        assert!(database.rename_graph(from, to).is_err(), "{from} {to}");
    }
    database.rename_graph("old", "new").unwrap();
    assert_ne!(database.names_version(), before);
    assert_eq!(names(&database), ["new", "other"]);
    assert_eq!(count(&database, "new"), Value::Int(1));
    database.create_graph("old").unwrap();
    assert_eq!(count(&database, "old"), Value::Int(0));
    drop((graph, database));
    let database = open(directory.path());
    assert_eq!(count(&database, "new"), Value::Int(1));
}

#[test]
fn what_was_granted_on_a_graph_goes_with_it() {
    let directory = tempfile::tempdir().unwrap();
    let database = open(directory.path());
    let system = database.graph("system").unwrap();
    for name in ["dropped", "renamed", "kept"] {
        database.create_graph(name).unwrap();
        let text = format!(
            "CREATE (:Role {{name: '{name}'}})-[:GRANTS]->(:Grant {{graph: '{name}', actions: ['read']}})"
        );
        ask(&database, &system, &text).unwrap();
    }
    database.drop_graph("dropped").unwrap();
    database.rename_graph("renamed", "new").unwrap();
    let text = "MATCH (:Role)-[:GRANTS]->(g) RETURN g.graph ORDER BY g.graph";
    let left = ask(&database, &system, text).unwrap();
    assert_eq!(left, ["kept", "new"].map(Value::from));
    let roles = ask(&database, &system, "MATCH (r:Role) RETURN count(r)");
    assert_eq!(roles.unwrap(), [Value::Int(3)]);
}

#[test]
fn graphs_are_made_dropped_and_renamed_by_procedure() {
    let directory = tempfile::tempdir().unwrap();
    let database = open(directory.path());
    let home = database.create_graph("home").unwrap();
    for (call, expected) in [
        ("graph.create('x')", Some(&["home", "x"][..])),
        ("graph.create('x')", None),
        ("graph.create('x', true)", Some(&["home", "x"])),
        ("graph.create('Not good')", None),
        ("graph.create(null)", None),
        ("graph.rename('x', 'y')", Some(&["home", "y"])),
        ("graph.rename('x', 'z')", None),
        ("graph.drop('x')", None),
        ("graph.drop('x', true)", Some(&["home", "y"])),
        ("graph.drop('y')", Some(&["home"])),
        ("graph.drop('system')", None),
        ("graph.drop('home')", Some(&[])),
    ] {
        let done = ask(&database, &home, &format!("CALL {call}"));
        match expected {
            Some(expected) => {
                done.unwrap_or_else(|error| panic!("{call}: {error}"));
                assert_eq!(names(&database), expected, "{call}");
            }
            None => assert!(done.is_err(), "{call}"),
        }
    }
}

#[test]
fn a_graph_that_is_opened_for_an_import_merges_seldom_from_the_start() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("data");
    // RocksDB keeps its last two options. They are set family by family, so both are whole only if it was opened with them.
    let is_seldom = |graph: Arc<Graph>| {
        let files = fs::read_dir(graph.store().directory().unwrap()).unwrap();
        let paths = files.map(|file| file.unwrap().path());
        let mut options = paths.filter(|path| path.to_string_lossy().contains("/OPTIONS-"));
        options.all(|path| {
            let written = fs::read_to_string(path).unwrap();
            written.matches("num_compaction_trigger=128").count() == 2
        })
    };
    let database = open(&path);
    assert!(!is_seldom(database.create_graph("a").unwrap()));
    drop(database);
    let database = open(&path);
    assert!(is_seldom(database.graph_to_load("a").unwrap()));
}
