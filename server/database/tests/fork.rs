//! Graphs that begin as others.

use std::path::Path;
use std::sync::Arc;

use retrograph_engine::{Collected, Output, Parameters, QueryError, RunOptions};
use retrograph_graph::CommitInfo;
use retrograph_graph::value::text::to_text;
use retrograph_server::{Database, OpenOptions};

fn open(path: &Path) -> Arc<Database> {
    Database::open(path, OpenOptions::creating()).unwrap()
}

/// The rows, their cells between bars.
fn ask(database: &Database, graph: &str, text: &str) -> Result<Vec<String>, QueryError> {
    let graph = database.graph(graph).unwrap();
    let mut found = Collected::default();
    let (parameters, options) = (Parameters::new(), RunOptions::default());
    let engine = database.engine();
    engine.run(&graph, text, &parameters, &options, &mut found)?;
    let cell = |cell: &Output| match cell {
        Output::Value(value) => to_text(value).to_string(),
        other => panic!("{other:?}"),
    };
    let row = |row: &Vec<Output>| row.iter().map(cell).collect::<Vec<_>>().join(" | ");
    Ok(found.rows.iter().map(row).collect())
}

/// People with names that were not unique at first: version 3 is the last in which two are called Ana.
fn people(database: &Database) {
    database.create_graph("people").unwrap();
    for text in [
        "CREATE INDEX age FOR (p:Person) ON (p.age)",
        "CREATE (:Person {name: 'Ana', age: 30})-[:KNOWS]->(:Person {name: 'Ana', age: 40})",
        "MATCH (p:Person {age: 40}) CREATE (p)-[:KNOWS]->(:Person {name: 'Bo', age: 50})",
        "MATCH (p:Person {age: 40}) SET p.name = 'Anna'",
        "DROP INDEX age",
        "CREATE CONSTRAINT name FOR (p:Person) REQUIRE p.name IS UNIQUE",
        "MATCH (p:Person {name: 'Bo'}) DETACH DELETE p",
        "CREATE (:Person {name: 'Cy', age: 60, city: 'Oslo'})",
    ] {
        ask(database, "people", text).unwrap();
    }
}

const ALL: &str = "MATCH (p:Person) OPTIONAL MATCH (p)-[:KNOWS]->(q) \
                   RETURN elementId(p), p.name, p.age, p.city, elementId(q) ORDER BY p.age";

#[test]
fn a_fork_has_the_past_of_its_graph_and_a_future_of_its_own() {
    let directory = tempfile::tempdir().unwrap();
    let database = open(directory.path());
    people(&database);
    let (now, then) = (ALL.to_owned(), format!("AS OF VERSION 3 {ALL}"));
    let expected = [&now, &then].map(|text| ask(&database, "people", text).unwrap());
    ask(&database, "people", "FORK GRAPH people AS trial").unwrap();
    let check = |database: &Database| {
        let found = [&now, &then].map(|text| ask(database, "trial", text).unwrap());
        assert_eq!(found, expected);
        database.graph("trial").unwrap().verify().unwrap();
    };
    check(&database);
    drop(database);
    let database = open(directory.path());
    check(&database);

    ask(&database, "trial", "CREATE (:Person {name: 'Di', age: 70})").unwrap();
    ask(
        &database,
        "people",
        "CREATE (:Person {name: 'Ed', age: 80})",
    )
    .unwrap();
    ask(
        &database,
        "people",
        "MATCH (p:Person {name: 'Cy'}) SET p.city = 'Rome'",
    )
    .unwrap();
    let compared = |one, other| {
        let text = format!(
            "CALL graph.compare('{one}', '{other}') YIELD change, before, after \
             RETURN change, before.properties.name AS a, after.properties.name AS b, after.properties.city AS c \
             ORDER BY change, b"
        );
        ask(&database, "people", &text)
    };
    let expected = [
        "changed | Cy | Cy | Rome",
        "created | null | Ed | null",
        "deleted | Di | null | null",
    ];
    assert_eq!(compared("trial", "people").unwrap(), expected);
    assert!(compared("people", "people").unwrap().is_empty());
    // Of one origin over two forks.
    ask(&database, "trial", "CALL graph.fork('people', 'second')").unwrap();
    assert_eq!(compared("trial", "second").unwrap(), expected);
    database.create_graph("other").unwrap();
    let refused = compared("trial", "other").unwrap_err().to_string();
    assert!(refused.contains("neither"), "{refused}");

    database.drop_graph("people").unwrap();
    check_alone(&database);
}

/// The graph it comes from is not needed any more.
fn check_alone(database: &Database) {
    let counted = ask(database, "trial", "MATCH (p:Person) RETURN count(p)");
    assert_eq!(counted.unwrap(), ["4"]);
}

#[test]
fn a_fork_of_a_moment_has_its_constraints_and_indexes() {
    let directory = tempfile::tempdir().unwrap();
    let database = open(directory.path());
    people(&database);
    let then = ask(&database, "people", &format!("AS OF VERSION 3 {ALL}")).unwrap();
    assert_eq!(then.len(), 3);
    ask(
        &database,
        "people",
        "FORK GRAPH people AS OF VERSION 3 AS trial",
    )
    .unwrap();
    assert_eq!(ask(&database, "trial", ALL).unwrap(), then);
    let schema = "SHOW INDEXES YIELD name, type WHERE type = 'RANGE' RETURN name";
    assert_eq!(ask(&database, "trial", schema).unwrap(), ["age"]);
    ask(&database, "trial", "CREATE (:Person {name: 'Bo'})").unwrap();
    database.graph("trial").unwrap().verify().unwrap();
}

#[test]
fn what_cannot_be_forked_leaves_nothing() {
    let directory = tempfile::tempdir().unwrap();
    let database = open(directory.path());
    people(&database);
    let groups = || {
        std::fs::read_dir(directory.path().join("groups"))
            .unwrap()
            .count()
    };
    let before = groups();
    for (text, reason) in [
        ("FORK GRAPH nobody AS trial", "`nobody` does not exist"),
        (
            "FORK GRAPH people AS people",
            "there is a graph `people` already",
        ),
        ("FORK GRAPH people AS `a b`", "cannot be the name"),
        (
            "FORK GRAPH people AS OF datetime('2999-01-01') AS trial",
            "lies in the future",
        ),
        (
            "FORK GRAPH people AS OF VERSION 99 AS trial",
            "does not exist yet",
        ),
        (
            "FORK GRAPH people AS OF 'soon' AS trial",
            "a bound is a version",
        ),
    ] {
        let refused = ask(&database, "people", text).unwrap_err().to_string();
        assert!(refused.contains(reason), "{text}: {refused}");
    }
    assert_eq!(groups(), before);
    assert_eq!(database.graphs().unwrap().len(), 1);
}

#[test]
fn the_copies_of_a_release_without_sources_are_linked_at_the_next_start() {
    let directory = tempfile::tempdir().unwrap();
    let open = || Database::open(directory.path(), OpenOptions::creating()).unwrap();
    let database = open();
    database.create_graph("old").unwrap();
    for (parent, fork) in [("old", "middle"), ("middle", "leaf"), ("old", "promoted")] {
        database
            .fork_graph_by(parent, fork, None, CommitInfo::default())
            .unwrap();
    }
    database.drop_graph("middle").unwrap();
    let earlier = "CALL () { MATCH (g:Graph|DroppedGraph) REMOVE g.source } \
                   MATCH (old:Graph {name: 'old'}), (new:Graph {name: 'promoted'}) SET old.standby = true \
                   CREATE (:Release {number: 1, state: 'promoted', way: 'alias', group: old.group, candidate: new.group})";
    database
        .change_records(&CommitInfo::default(), |records| records.run(earlier, []))
        .unwrap();
    database.flush().unwrap();
    drop(database);

    let text = "MATCH (g:Graph|DroppedGraph), (s:Graph|DroppedGraph {group: g.source}) \
                RETURN {link: g.name + ' < ' + s.name} ORDER BY g.name";
    let database = open();
    let links = database.records().unwrap().run(text, []).unwrap();
    let links = Vec::from_iter(links.iter().map(|row| row.text("link").to_string()));
    assert_eq!(
        links,
        [
            "leaf < middle",
            "middle < old",
            "old < promoted",
            "promoted < promoted"
        ]
    );
    let version = database.system_graph().latest();
    drop(database);
    assert_eq!(open().system_graph().latest(), version);
}
