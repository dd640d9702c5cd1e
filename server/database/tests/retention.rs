//! History that is kept for a while: what is older is refused, also after a restart.

use std::sync::Arc;
use std::time::Duration;

use retrograph_engine::{Collected, Output, Parameters, QueryError, RunOptions};
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_graph::ids::{SystemTime, Version};
use retrograph_graph::value::Value;
use retrograph_graph::value::text::to_text;
use retrograph_graph::{CommitInfo, Graph, Isolation, Sequence};
use retrograph_raft::GroupId;
use retrograph_server::{Database, DatabaseError, OpenOptions};

const DAY: Duration = Duration::from_secs(86_400);

fn days_ago(days: i64) -> SystemTime {
    SystemTime(MachineClock.now().0 - days * 86_400_000_000)
}

/// A graph with one node, that counted the days up to yesterday.
fn count_days(graph: &Arc<Graph>, days: i64) {
    let mut node = None;
    for day in (1..=days).rev() {
        let transaction = graph.begin(Isolation::Serializable);
        let key = transaction.key_id("daysAgo").unwrap();
        let value = Value::Int(day);
        match node {
            None => {
                let label = transaction.label_id("Counter").unwrap();
                let created = transaction.create_node(Sequence(0), &[label], vec![(key, value)]);
                node = Some(created.unwrap());
            }
            Some(node) => transaction
                .set_property(Sequence(0), node.into(), key, value)
                .unwrap(),
        }
        let info = CommitInfo {
            asserted_time: Some(days_ago(day)),
            ..CommitInfo::default()
        };
        transaction.commit(info).unwrap();
    }
}

fn ask(database: &Database, text: &str) -> Result<Vec<String>, QueryError> {
    let graph = database.graph("g").unwrap();
    let mut found = Collected::default();
    let (parameters, options) = (Parameters::new(), RunOptions::default());
    database
        .engine()
        .run(&graph, text, &parameters, &options, &mut found)?;
    let shown = |row: &Vec<Output>| {
        let cells = row.iter().map(|cell| match cell {
            Output::Value(value) => to_text(value).to_string(),
            other => format!("{other:?}"),
        });
        cells.collect::<Vec<_>>().join(" ")
    };
    Ok(found.rows.iter().map(shown).collect())
}

#[test]
fn what_is_older_than_the_history_to_keep_is_refused_for_good() {
    let directory = tempfile::tempdir().unwrap();
    let open = || Database::open(directory.path(), OpenOptions::creating()).unwrap();
    let database = open();
    let graph = database.create_graph("g").unwrap();
    count_days(&graph, 20);
    let daily = "FOR SYSTEM_TIME ALL MATCH (c:Counter) RETURN count(*)";
    assert_eq!(ask(&database, daily).unwrap(), ["20"]);

    let refused = database.set_retention_by("g", Some(DAY / 2_000), CommitInfo::default());
    assert!(matches!(refused, Err(DatabaseError::TooShort)));
    for bad in ["'g', duration('P3M')", "'nobody', duration('P3D')"] {
        assert!(ask(&database, &format!("CALL graph.retain({bad})")).is_err());
    }
    ask(&database, "CALL graph.retain('g', duration('P5DT1H'))").unwrap();
    // The state of five days and an hour ago is that of six days ago.
    assert_eq!(graph.horizon(), Version(15));
    let kept =
        "CALL graph.retention() YIELD graph, hot, oldestVersion RETURN graph, hot, oldestVersion";
    assert_eq!(ask(&database, kept).unwrap(), ["g P5DT1H 15"]);
    drop((graph, database));

    // Also where rows are gone, and after a restart.
    let database = open();
    let graph = database.graph("g").unwrap();
    let removed = graph.sweep(&|| true).unwrap();
    assert!(removed <= 14, "{removed}");
    assert_eq!(graph.sweep(&|| true).unwrap(), 0);
    assert_eq!(graph.horizon(), Version(15));
    assert_eq!(ask(&database, daily).unwrap(), ["6"]);
    let then = "MATCH (c:Counter) RETURN c.daysAgo";
    assert_eq!(
        ask(&database, &format!("AS OF VERSION 15 {then}")).unwrap(),
        ["6"]
    );
    assert_eq!(ask(&database, then).unwrap(), ["1"]);
    for text in [
        format!("AS OF VERSION 14 {then}"),
        format!("AS OF datetime() - duration('P9D') {then}"),
        format!("FOR SYSTEM_TIME FROM 3 TO 17 {then}"),
        "CALL graph.diff(3)".to_owned(),
        "CALL graph.restore('n:0', 3)".to_owned(),
    ] {
        let error = ask(&database, &text).unwrap_err().to_string();
        assert!(
            error.contains("keeps") || error.contains("oldest readable"),
            "{text}: {error}"
        );
    }
    let told =
        "MATCH (c:Counter) CALL graph.history(c) YIELD version RETURN count(*), min(version)";
    assert_eq!(ask(&database, told).unwrap(), ["5 16"]);
    // Who committed what is known for ever.
    assert_eq!(
        ask(
            &database,
            "CALL graph.commits() YIELD version RETURN count(*)"
        )
        .unwrap(),
        ["20"]
    );
    assert!(graph.verify_version(Version(15)).is_err());
    graph.verify_version(Version(16)).unwrap();
}

#[test]
fn the_last_changes_of_a_quiet_graph_are_let_go() {
    let directory = tempfile::tempdir().unwrap();
    let database = Database::open(directory.path(), OpenOptions::creating()).unwrap();
    let graph = database.create_graph("g").unwrap();
    // Less than a step of the horizon lies between them.
    for day in [100, 99] {
        let transaction = graph.begin(Isolation::Serializable);
        transaction.create_node(Sequence(0), &[], vec![]).unwrap();
        let info = CommitInfo {
            asserted_time: Some(days_ago(day)),
            ..CommitInfo::default()
        };
        transaction.commit(info).unwrap();
    }
    for (hot, oldest) in [(99 * DAY + DAY / 2, 1), (90 * DAY, 2)] {
        database
            .set_retention_by("g", Some(hot), CommitInfo::default())
            .unwrap();
        assert_eq!(graph.horizon(), Version(oldest));
    }
}

#[test]
fn the_disk_is_given_back_without_further_writes() {
    let directory = tempfile::tempdir().unwrap();
    let database = Database::open(directory.path(), OpenOptions::creating()).unwrap();
    let graph = database.create_graph("g").unwrap();
    ask(&database, "UNWIND range(1, 1000) AS i CREATE ()").unwrap();
    for _ in 0..10 {
        ask(&database, "MATCH (n) SET n.text = randomUUID()").unwrap();
    }
    graph.flush().unwrap();
    let bytes = || graph.store().statistics().unwrap().file_bytes;
    let before = bytes();
    graph.retain_from(graph.latest()).unwrap();
    graph.sweep(&|| true).unwrap();
    let has_shrunk = (0..3_000).any(|_| {
        std::thread::sleep(Duration::from_millis(20));
        bytes() < before / 2
    });
    assert!(has_shrunk, "{} of {before} bytes are left", bytes());
}

#[test]
fn a_graph_that_nobody_asks_for_lets_go_of_its_history_too() {
    let directory = tempfile::tempdir().unwrap();
    let open = || Database::open(directory.path(), OpenOptions::creating()).unwrap();
    let database = open();
    let graph = database.create_graph("g").unwrap();
    database.create_graph("whole").unwrap();
    ask(&database, "CALL graph.retain('g', duration('P5DT1H'))").unwrap();
    drop((graph, database));
    count_days(&open().graph("g").unwrap(), 20);

    let database = open();
    let horizons = || -> Vec<_> {
        let graphs = database.graphs().unwrap().into_iter();
        let open = graphs.filter_map(|info| database.graph_of(GroupId(info.group)));
        open.map(|graph| graph.horizon()).collect()
    };
    database.resume_retention(&|| false);
    assert_eq!(horizons(), []);
    database.resume_retention(&|| true);
    let has_moved = (0..3_000).any(|_| {
        std::thread::sleep(Duration::from_millis(20));
        horizons() == [Version(15)]
    });
    assert!(has_moved, "{:?}", horizons());
}
