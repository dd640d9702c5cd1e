//! Who changed what, and what later statements of a transaction may mend.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};

use retrograph_admission::CancelToken;
use retrograph_engine::{
    Collected, Engine, EngineSettings, Output, Parameters, QueryError, RunOptions,
};
use retrograph_graph::clock::Clock;
use retrograph_graph::ids::SystemTime;
use retrograph_graph::value::text::to_text;
use retrograph_graph::{CommitInfo, Graph, Reads};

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

/// A node whose value on each of 120 days is the number of the day, as so many days are told in each commit.
fn with_days(each: u32) -> Fixture {
    let fixture = Fixture::new();
    fixture.rows("CREATE (:P {n: -1}) VALID FROM date('2020-01-01')");
    fixture.rows(&format!(
        "UNWIND range(0, 119) AS i CALL (i) {{
           WITH i * 7 % 120 AS day MATCH (p:P) SET p.n = day
           VALID FROM date('2020-01-01') + duration({{days: day}}) TO date('2020-01-02') + duration({{days: day}})
         }} IN TRANSACTIONS OF {each} ROWS"
    ));
    fixture
}

#[test]
fn a_series_of_values_reads_alike_however_it_was_told_and_asked_before() {
    for each in [1, 50, 120] {
        let fixture = with_days(each);
        let window = "FOR VALID_TIME FROM '2020-02-01T12:00:00Z' TO '2020-02-03T12:00:00Z' MATCH (p:P)
                      RETURN p.n, date(valid_from()), date(valid_to()), date(valid_from(p)) ORDER BY p.n";
        let day = |n| format!("{n} 2020-02-0{} 2020-02-0{} 2020-02-0{0}", n - 30, n - 29);
        for _ in 0..2 {
            assert_eq!(fixture.rows(window), [31, 32, 33].map(day), "{each}");
            let all = fixture.rows("FOR VALID_TIME ALL MATCH (p:P) RETURN count(*), sum(p.n)");
            assert_eq!(all, [format!("121 {}", 119 * 60 - 1)]);
            assert_eq!(
                fixture.rows("MATCH (p:P) RETURN date(valid_from(p)), valid_to(p) IS NULL"),
                ["2020-04-30 true"]
            );
        }
        let last = "MATCH (p:P) CALL graph.history(p) YIELD properties, after RETURN properties.n, size(after.times) LIMIT 1";
        assert_eq!(fixture.rows(last), ["-1 121"]);
    }
}

#[test]
fn the_properties_in_a_history_are_read_without_all_times_of_each_version() {
    let (fixture, before) = (with_days(1), Reads::of_thread());
    let found =
        fixture.rows("MATCH (p:P) CALL graph.history(p) YIELD properties RETURN sum(properties.n)");
    assert_eq!(found, ["-121"]);
    let now = Reads::of_thread();
    let reads = now.rows + now.pages - before.rows - before.pages;
    assert!(reads < 20 * 120, "{reads}");
}

/// A clock that cancels a statement when it is read for the tenth time.
#[derive(Default)]
struct Cancelling(CancelToken, AtomicI64);

impl Clock for Cancelling {
    fn now(&self) -> SystemTime {
        let readings = self.1.fetch_add(1, Ordering::Relaxed);
        if readings == 9 {
            self.0.cancel();
        }
        SystemTime(readings)
    }
}

#[test]
fn a_statement_is_cancelled_between_two_views_and_two_stated_writes() {
    let graph = with_days(1).graph;
    for text in [
        "FOR VALID_TIME ALL MATCH (p:P) WHERE datetime.realtime().year > p.n RETURN count(*)",
        "UNWIND range(1, 99) AS i MATCH (p:P) SET p.n = datetime.realtime() VALID FROM date('2021-01-01') + duration({days: i})",
    ] {
        let clock = Arc::new(Cancelling::default());
        let engine = Engine::new(EngineSettings {
            clock: Arc::clone(&clock) as _,
            ..EngineSettings::default()
        });
        let options = RunOptions {
            cancel: Some(clock.0.clone()),
            ..RunOptions::default()
        };
        let ran = engine.run(
            &graph,
            text,
            &Parameters::new(),
            &options,
            &mut Collected::default(),
        );
        assert!(matches!(ran, Err(QueryError::Cancelled)), "{text}: {ran:?}");
        assert!(clock.now() < SystemTime(15), "{text}");
    }
}
