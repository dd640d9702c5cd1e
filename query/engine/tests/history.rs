//! Who changed what, and what later statements of a transaction may mend.

#![allow(
    clippy::unwrap_used,
    clippy::panic,
    reason = "a test fails by panicking"
)]

use std::sync::Arc;

use retrograph_engine::{
    Collected, Engine, EngineSettings, Output, Parameters, QueryError, RunOptions,
};
use retrograph_graph::value::text::to_text;
use retrograph_graph::{CommitInfo, Graph};

struct Fixture {
    engine: Engine,
    graph: Arc<Graph>,
}

impl Fixture {
    fn new() -> Self {
        Self {
            engine: Engine::new(EngineSettings::default()),
            graph: Graph::in_memory().unwrap(),
        }
    }

    fn run_as(&self, actor: &str, text: &str) -> Result<Vec<String>, QueryError> {
        let mut found = Collected::default();
        let options = RunOptions {
            commit: CommitInfo {
                actor: actor.into(),
                activity: Some("a test".into()),
                ..CommitInfo::default()
            },
            ..RunOptions::default()
        };
        self.engine
            .run(&self.graph, text, &Parameters::new(), &options, &mut found)?;
        let shown = |output: &Output| match output {
            Output::Value(value) => to_text(value).to_string(),
            other => format!("{other:?}"),
        };
        let rows = found.rows.iter();
        Ok(rows
            .map(|row| row.iter().map(shown).collect::<Vec<_>>().join(" "))
            .collect())
    }

    fn rows(&self, text: &str) -> Vec<String> {
        self.run_as("eva", text).unwrap()
    }

    /// Runs statements in one transaction; none is to fail before the commit.
    fn together(&self, texts: &[&str]) -> Result<(), QueryError> {
        let options = RunOptions::default();
        let transaction = self.engine.begin(&self.graph, options.clone()).unwrap();
        for text in texts {
            let mut found = Collected::default();
            self.engine
                .run_in(&transaction, text, &Parameters::new(), &options, &mut found)
                .unwrap_or_else(|error| panic!("{text}: {error}"));
        }
        transaction.commit().map(drop)
    }
}

#[test]
fn commits_tell_who_changed_how_much_the_last_first() {
    let fixture = Fixture::new();
    fixture
        .run_as("ana", "CREATE (:P {n: 1})-[:R]->(:Q)")
        .unwrap();
    fixture.run_as("bob", "MATCH (p:P) SET p.n = 2").unwrap();
    fixture
        .run_as("ana", "MATCH (p:P) DETACH DELETE p")
        .unwrap();
    let text = "CALL graph.commits() YIELD version, actor, activity, nodes, relationships \
                RETURN version, actor, activity, nodes, relationships";
    assert_eq!(
        fixture.rows(text),
        ["3 ana a test 1 1", "2 bob a test 1 0", "1 ana a test 2 1"]
    );
    for (bounds, expected) in [
        ("(2)", &["3", "2"][..]),
        ("(null, 2)", &["2", "1"]),
        ("(2, 2)", &["2"]),
        ("(null, null, 1)", &["3"]),
        ("(3, 2)", &[]),
        ("(datetime() + duration('PT1H'))", &[]),
        ("('2000-01-01T00:00Z')", &["3", "2", "1"]),
        ("(null, '2000-01-01T00:00Z')", &[]),
        ("(null, datetime() + duration('PT1H'))", &["3", "2", "1"]),
    ] {
        let text = format!("CALL graph.commits{bounds} YIELD version RETURN version");
        assert_eq!(fixture.rows(&text), expected, "{bounds}");
    }
    let text = "CALL graph.commits() YIELD time, version WITH time ORDER BY version LIMIT 1 \
                CALL graph.commits(time, time) YIELD version RETURN version";
    assert_eq!(fixture.rows(text), ["1"]);
    assert!(fixture.run_as("eva", "CALL graph.commits('soon')").is_err());
}

#[test]
fn an_element_tells_what_became_of_it() {
    let fixture = Fixture::new();
    fixture
        .run_as("ana", "CREATE (:P {n: 1})-[:R {w: 1}]->(:Q)")
        .unwrap();
    fixture
        .run_as("bob", "MATCH (p:P) SET p.n = 2, p:L")
        .unwrap();
    let id = fixture.rows("MATCH (p:P) RETURN elementId(p)").remove(0);
    let history = "YIELD version, change, actor, labels, type, properties \
                   RETURN version, change, actor, labels, type, properties";
    let of_node = fixture.rows(&format!("MATCH (p:P) CALL graph.history(p) {history}"));
    assert_eq!(of_node.len(), 2);
    for (row, begins, holds) in [
        (&of_node[0], "2 changed bob ", ["\"L\"", "Int(2)"]),
        (&of_node[1], "1 created ana ", ["\"P\"", "Int(1)"]),
    ] {
        assert!(row.starts_with(begins), "{row}");
        assert!(holds.iter().all(|part| row.contains(part)), "{row}");
    }
    let text = format!("MATCH ()-[r:R]->() CALL graph.history(r) {history}");
    let of_relationship = fixture.rows(&text);
    assert!(
        of_relationship[0].contains("created ana null R"),
        "{of_relationship:?}"
    );
    fixture
        .run_as("eva", "MATCH (p:P) DETACH DELETE p")
        .unwrap();
    let deleted = fixture.rows(&format!("CALL graph.history('{id}') {history}"));
    assert_eq!(deleted[0], "3 deleted eva null null null");
    assert_eq!(deleted.len(), 3);
    assert!(fixture.rows("CALL graph.history(null)").is_empty());
    assert!(fixture.run_as("eva", "CALL graph.history('x')").is_err());
}

#[test]
fn what_a_later_statement_mends_counts_at_the_end_of_the_transaction() {
    let graph = "CREATE (:P {k: 1})-[:R]->(:Q), (:P {k: 2})-[:R]->(:Q)";
    for (texts, left) in [
        (
            &["MATCH (p:P) DELETE p", "MATCH ()-[r:R]->() DELETE r"][..],
            Some("2"),
        ),
        (
            &["MATCH (p:P) DELETE p", "MATCH (q:Q)<-[r]-() DELETE r"],
            Some("2"),
        ),
        (
            &["MATCH (p:P) DELETE p", "MATCH (q:Q) DETACH DELETE q"],
            Some("0"),
        ),
        (&["MATCH (p:P) DELETE p"], None),
        (
            &[
                "MATCH (p:P) DELETE p",
                "MATCH (:Q)<-[r:R]-() WITH r LIMIT 1 DELETE r",
            ],
            None,
        ),
    ] {
        let fixture = Fixture::new();
        fixture.rows(graph);
        let done = fixture.together(texts);
        match left {
            Some(left) => {
                done.unwrap_or_else(|error| panic!("{texts:?}: {error}"));
                assert_eq!(fixture.rows("MATCH (n) RETURN count(n)"), [left]);
            }
            None => {
                let error = done.unwrap_err().to_string();
                assert!(error.contains("still has relationship"), "{error}");
                assert!(error.contains("DETACH DELETE"), "{error}");
                assert_eq!(fixture.rows("MATCH (n) RETURN count(n)"), ["4"]);
            }
        }
    }
    let fixture = Fixture::new();
    fixture.rows("CREATE CONSTRAINT FOR (n:N) REQUIRE n.x IS NOT NULL");
    fixture
        .together(&["CREATE (:N)", "MATCH (n:N) SET n.x = 1"])
        .unwrap();
    let error = fixture
        .together(&["CREATE (:N)", "CREATE (:M)"])
        .unwrap_err();
    assert!(error.to_string().contains("N.x"), "{error}");
    assert_eq!(fixture.rows("MATCH (n) RETURN count(n)"), ["1"]);
}

#[test]
fn a_column_that_is_asked_for_alone_is_what_it_is_among_all() {
    let fixture = Fixture::new();
    for text in [
        "CREATE (:P {n: 1})-[:R {n: 1}]->(:Q)",
        "MATCH (p:P)-[r]->() SET p.n = 2, r.n = 2 PROVENANCE {source: 's', activity: 'a', purpose: 'p'}",
        "CREATE INDEX FOR (p:P) ON (p.n)",
        "MATCH (p:P) DETACH DELETE p",
        "CALL graph.restoreAll(1)",
    ] {
        fixture.rows(text);
    }
    let (history, commit) = (
        "change labels type properties before after",
        "version time actor actorName onBehalfOf source activity purpose commit",
    );
    for (call, own) in [
        ("commits()", "changes nodes relationships"),
        ("changes(1)", "kind change id before after complete"),
        ("history('n:0')", history),
        ("history('r:0', true)", history),
    ] {
        let columns = Vec::from_iter(commit.split(' ').chain(own.split(' ')));
        let all = columns.join(", ");
        for column in columns {
            let among_all = fixture.rows(&format!(
                "CALL graph.{call} YIELD {all} RETURN [{column}, {all}][0]"
            ));
            assert!(among_all.len() >= 4, "{call}");
            let alone = fixture.rows(&format!("CALL graph.{call} YIELD {column} RETURN {column}"));
            assert_eq!(alone, among_all, "{call}: {column}");
        }
    }
}
