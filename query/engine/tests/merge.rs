//! MERGE does for a batch what it does for one row after the other.

use std::sync::Arc;

use proptest::collection::vec;
use proptest::prelude::*;
use retrograph_engine::{
    Collected, Engine, EngineSettings, Output, Parameters, QueryError, RunOptions, Summary,
};
use retrograph_graph::kv::MemoryStore;
use retrograph_graph::{Graph, GraphOptions, ImageMemory};

const SET_UP: [&str; 5] = [
    "CREATE INDEX FOR (n:N) ON (n.id)",
    "CREATE INDEX FOR (n:M) ON (n.id, n.part)",
    "CREATE INDEX FOR ()-[r:R]-() ON (r.x)",
    "UNWIND [0, 1, 2, 3, 3] AS i CREATE (:N {id: i, next: i + 1, seen: 0}), (:M {id: i, part: i % 2})",
    "UNWIND range(0, 5) AS i CREATE (:End {id: i}) WITH count(*) AS made
     UNWIND [[0, 1], [0, 1], [1, 2], [3, 3], [4, 0]] AS pair
     MATCH (a:End {id: pair[0]}), (b:End {id: pair[1]}) CREATE (a)-[:R {x: pair[0] % 2, seen: 0}]->(b)",
];

/// Each has `row`, the nodes `a`, `b` and `known`, and binds `e`. In the later ones a row changes what another one finds or reads.
const MERGES: [&str; 41] = [
    "(e:N {id: row.a})",
    "(e:N {id: row.a, other: toString(row.b % 2)})",
    "(e:N {id: CASE row.b % 2 WHEN 0 THEN row.a ELSE row.a * 1.0 END})",
    "(e:N {id: row.b, id: row.a})",
    "(e:M {id: row.a, part: row.b % 2}) ON CREATE SET e:New, e.at = row.at",
    "(e:N {id: row.a}) ON CREATE SET e.seen = known.seen ON MATCH SET e.seen = e.seen + known.seen + 1",
    "(e:N {id: 12 / row.a})",
    "(e:N {id: toInteger(toString(row.a)) + 1}) ON MATCH SET e.seen = coalesce(e.seen, 0) + 1",
    "(e:N {id: toInteger(known.next) + 0}) ON MATCH SET e.next = row.b",
    "(e:Unindexed {id: row.a})",
    "(e:N)",
    "(a)-[e:R]->(b)",
    "(a)-[e:R]-(b) ON CREATE SET e.seen = 0 ON MATCH SET e.seen = e.seen + 1",
    "(a)<-[e:R {x: row.at % 2}]-(b) ON CREATE SET e.at = row.at",
    "(a)-[e:R]->(:Leaf {id: row.b})",
    "(a)-[r:R {x: row.at % 2}]-(e:End) ON CREATE SET e.at = row.at ON MATCH SET r.seen = row.at",
    "(e {id: row.b % 2})<-[:R]-(a) ON MATCH SET e:Again, e.seen = coalesce(e.seen, 0) + 1",
    "(e:Loop {id: row.a})-[:R]->(e)",
    "(a)-[e:$(['R', 'S'][row.at % 2])]->(b)",
    "(a)-[:$(['R', 'S'][row.b % 2])]->(e)",
    "(e:$(['N', 'M'][row.b % 2]) {id: row.a})",
    "(a)-[:R]->(e:$(['End', 'M'][row.b % 2]))",
    "(e:Unindexed {id: row.a % 2}) ON CREATE SET e.seen = [row.at] ON MATCH SET e.seen = e.seen + row.at",
    "(e:Unindexed {id: [row.a % 2, 0.0 / 0.0]})",
    "(e:Unindexed {id: [row.a % 2, 9007199254740993, 0.5]})",
    "(e:Unindexed {id: row.a % 2}) VALID FROM date('1990-01-01') TO date('1991-01-01')",
    "(a)-[:R]->(e:Leaf {id: row.b % 2}) VALID FROM date('2990-01-01')",
    "(a)-[:R]->(e:Leaf {id: row.b})<-[:R]-(b)",
    "(:Leaf {id: row.a})-[:R]-(e:Leaf {id: row.b})",
    "(a)-[:R]->(e:Leaf {id: row.b % 2}) ON CREATE SET e.id = row.a",
    "(a)-[:R]->(e:Leaf {id: coalesce(a.next, 0)}) ON CREATE SET a.next = row.b",
    "(e:N {id: row.a}) ON CREATE SET e.id = row.b",
    "(e:N {id: row.a}) ON MATCH SET e.id = row.b",
    "(e:N {id: row.a}) ON CREATE SET e += {id: row.b}",
    "(e:N {id: row.a}) ON MATCH SET known.id = row.b",
    "(e:N {id: known.next}) ON MATCH SET e.next = row.b",
    "(e:N {id: properties(known).next}) ON MATCH SET e.next = row.b",
    "(e:N {id: row.a}) ON CREATE SET e.seen = COUNT { (:N) }",
    "(e:N {id: row.a + COUNT { (:N) }})",
    "(a)-[e:R]->(b) ON CREATE SET e.seen = apoc.node.degree(a)",
    "(a)-[e:R {x: apoc.node.degree(a) % 2}]->(b)",
];

fn run(graph: &Arc<Graph>, text: &str) -> Result<(Summary, Vec<Vec<Output>>), QueryError> {
    let (engine, mut found) = (Engine::new(EngineSettings::default()), Collected::default());
    let options = RunOptions::default();
    let summary = engine.run(graph, text, &Parameters::new(), &options, &mut found)?;
    Ok((summary, found.rows))
}

fn graph() -> Arc<Graph> {
    let graph = Graph::in_memory().unwrap();
    for statement in SET_UP {
        run(&graph, statement).unwrap();
    }
    graph
}

/// What a statement answers and counts, or its error, and the graph afterwards.
fn outcome(text: &str) -> String {
    let graph = graph();
    let told = match run(&graph, text) {
        Ok((summary, rows)) => format!("{rows:?} {:?}", summary.counters),
        Err(error) => {
            let error = error.to_string();
            assert!(error.contains("by zero"), "{text}: {error}");
            "division by zero".to_owned()
        }
    };
    let all = "MATCH (n) OPTIONAL MATCH (n)-[r]->() RETURN n, r ORDER BY id(n), id(r)";
    format!("{told} {:?}", run(&graph, all).unwrap().1)
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 16, ..ProptestConfig::default() })]

    #[test]
    #[ignore = "slow: make test-long"]
    fn a_batch_is_merged_as_its_rows_are_in_turn(ends in vec((0..6, 0..6), 2..24)) {
        let rows = ends.iter().enumerate().map(|(at, (a, b))| format!("{{at: {at}, a: {a}, b: {b}}}"));
        let given = format!(
            "UNWIND [{}] AS row MATCH (a:End {{id: row.a}}), (b:End {{id: row.b}}), (known:N {{id: row.b % 3}})
             WITH row, a, b, known ORDER BY row.at",
            Vec::from_iter(rows).join(", ")
        );
        for merge in MERGES {
            let told = "RETURN row.at, id(e)";
            // A subquery that writes runs for one row after the other.
            let in_turn = format!("{given} CALL (*) {{ MERGE {merge} RETURN e }} {told}");
            let together = format!("{given} MERGE {merge} {told}");
            prop_assert_eq!(outcome(&together), outcome(&in_turn), "{}", merge);
        }
    }
}

/// Patterns, what ON CREATE sets, and further actions. In the later ones the values cannot be given when the elements are made.
const SETTINGS: [(&str, &str, &str); 22] = [
    (
        "(e:N {id: row.a + 2})",
        "e.at = row.at, e.b = [row.b, 1]",
        "",
    ),
    ("(e:Bare)", "e.at = row.at", ""),
    (
        "(e:N {id: row.a + 2})",
        "e.at = CASE row.b WHEN 1 THEN 1 END",
        "",
    ),
    (
        "(e:N {id: row.a + 2})",
        "e.at = timestamp() * 0",
        "ON MATCH SET e.at = e.at + 1",
    ),
    ("(e:N {id: row.a + 2})", "e.at = known.next", ""),
    (
        "(a)-[e:R {x: row.at % 2}]-(b)",
        "e.at = row.at",
        "ON MATCH SET e.seen = e.at",
    ),
    (
        "(a)-[r:R]->(e:Leaf {id: row.b})",
        "r.at = row.at, e.at = row.a, r.id = 1",
        "",
    ),
    (
        "(e:Leaf {id: row.a})-[:R]->(f:Leaf {id: row.b})",
        "f.at = row.at, e.seen = 1",
        "",
    ),
    ("(e:N {id: row.a + 2})", "e.at = 12 / (row.b - 5)", ""),
    ("(e:N {id: row.a + 2})", "e.at = 1, e.at = null", ""),
    ("(e:N {id: row.a + 2})", "e.at = row.at, e.seen = e.at", ""),
    ("(e:N {id: row.a + 2})", "e.seen = size(keys(e))", ""),
    ("(e:N {id: row.a + 2, at: 1})", "e.at = null", ""),
    (
        "(e:N {id: row.a + 2})",
        "e.at = row.at, known.next = row.b",
        "",
    ),
    (
        "(e:N {id: row.a + 1})",
        "e.at = known.next",
        "ON MATCH SET e.next = row.at",
    ),
    (
        "(e:N {id: row.a + 1})",
        "e.at = properties(known).next",
        "ON MATCH SET e.next = row.at",
    ),
    (
        "(e:N {id: row.a + 1})",
        "e.at = known:Met",
        "ON MATCH SET e:Met",
    ),
    ("(e:N {id: row.a + 2})", "e.at = COUNT { (:N) }", ""),
    ("(a)-[e:R]->(b)", "e.at = apoc.node.degree(a)", ""),
    ("p = (a)-[e:R]->(b)", "e.at = length(p)", ""),
    (
        "(e:$(['N', 'M'][row.b % 2]) {id: row.a + 2})",
        "e.at = row.at",
        "",
    ),
    (
        "(e:N {id: row.a + 2})",
        "e.at = null",
        "VALID FROM date('1990-01-01')",
    ),
];

#[test]
fn elements_are_made_with_what_on_create_would_set_afterwards() {
    for last in [0, 4, 40] {
        let given = format!(
            "UNWIND range(0, {last}) AS at WITH {{at: at, a: at * 5 % 6, b: at % 7}} AS row
             MATCH (a:End {{id: row.a}}), (b:End {{id: row.b}}), (known:N {{id: row.b % 3}})
             WITH row, a, b, known ORDER BY row.at"
        );
        for (pattern, settings, more) in SETTINGS {
            // A map that is added, be it empty, leaves all updates until the elements are made.
            let [at_once, afterwards] = ["", ", e += {}"].map(|map| {
                outcome(&format!(
                    "{given} MERGE {pattern} ON CREATE SET {settings}{map} {more} RETURN row.at, id(e)"
                ))
            });
            assert_eq!(at_once, afterwards, "{pattern} {settings} {more}");
        }
    }
}

#[test]
fn a_null_is_refused_in_a_pattern_and_a_map_in_on_create() {
    for (merge, message) in [
        ("(e:N {id: null}) ON CREATE SET e.at = 1", "id = null"),
        ("(e:N {id: i}) ON CREATE SET e.at = {}", "at cannot be"),
    ] {
        let error = run(&graph(), &format!("UNWIND [7, 8] AS i MERGE {merge}")).unwrap_err();
        assert!(error.to_string().contains(message), "{error}");
    }
}

#[test]
fn the_values_of_a_batch_are_sought_together() {
    let graph = graph();
    let merge =
        "PROFILE UNWIND range(10, 2009) AS id MERGE (n:N {id: id}) ON CREATE SET n.seen = 0";
    assert_eq!(run(&graph, merge).unwrap().0.counters.nodes_created, 2_000);
    graph.warm().unwrap();
    let (again, _) = run(&graph, merge).unwrap();
    assert_eq!(again.counters.nodes_created, 0);
    let steps = again.profile.unwrap();
    let looks: u64 = steps.iter().map(|it| it.page_hits + it.store_reads).sum();
    assert!((1..500).contains(&looks), "{looks}");
}

#[test]
fn what_many_rows_ask_for_is_looked_for_once_in_a_batch() {
    for (pattern, made) in [
        ("(:N {id: 10 + i % 7})", 7),
        ("(:Unindexed {id: i % 7})", 7),
        ("(a)-[:R]->(:Leaf {id: i % 7})", 14),
        ("(a)-[:S]->(a)", 1),
    ] {
        let graph = graph();
        let merge =
            format!("PROFILE MATCH (a:End {{id: 0}}) UNWIND range(1, 5000) AS i MERGE {pattern}");
        let (summary, _) = run(&graph, &merge).unwrap();
        let counters = summary.counters;
        assert_eq!(
            counters.nodes_created + counters.relationships_created,
            made
        );
        let plan = summary.plan.unwrap();
        let mut steps = plan.lines().skip(1).zip(summary.profile.iter().flatten());
        let (_, asked) = steps.find(|(line, _)| line.contains("Argument")).unwrap();
        assert!((1..100).contains(&asked.rows), "{plan}");
    }
}

#[test]
fn rows_that_ask_for_the_same_each_get_all_of_many_matches() {
    let graph = graph();
    run(
        &graph,
        "UNWIND range(1, 3000) AS id CREATE (:Many {id: id, seen: 0})",
    )
    .unwrap();
    let merge = "UNWIND range(1, 5) AS i MERGE (n:Many) ON MATCH SET n.seen = n.seen + i
        RETURN count(*), sum(i * n.id), min(n.seen)";
    let expected = "RETURN 5 * 3000, 15 * 3000 * 3001 / 2, 15";
    assert_eq!(
        run(&graph, merge).unwrap().1,
        run(&graph, expected).unwrap().1
    );
}

#[test]
fn a_seek_for_fields_finds_and_fails_as_a_scan_does() {
    let graph = graph();
    graph.warm().unwrap();
    let right = "{a: 1, b: 1}, {a: 3.0, b: 2}, {a: null, b: 0}, {a: '1'}, {a: [1]}, {a: 0.0 / 0.0}, null, {a: 2, b: 3}";
    for rows in [right.to_owned(), format!("{right}, 7")] {
        for condition in [
            "n.id = row.a",
            "row.a = n.id",
            "n.id = row.a AND n.id = row.b",
            "n.next = row.a AND n.id = row.a",
            "n.next = row.b AND n.id = row.a",
            "n.id <> row.a AND n.id = row.a",
            "row <> 7 AND n.id = row.a",
        ] {
            let [sought, scanned] = ["n.id", "(n.id + 0)"].map(|id| {
                let condition = condition.replace("n.id", id);
                let text = format!(
                    "UNWIND [{rows}] AS row MATCH (n:N) WHERE {condition} RETURN row.b, id(n)"
                );
                run(&graph, &text).map(|(_, rows)| rows).ok()
            });
            assert_eq!(sought, scanned, "{condition} of {rows}");
            assert_eq!(sought.is_some(), rows == right || condition.contains('7'));
        }
    }
}

#[test]
fn a_unique_end_is_sought_and_not_looked_for_among_all_neighbours() {
    for pattern in [
        "(hub)-[:HAS]->(:One {id: i % 300})",
        "(:One {id: i % 300})-[:HAS]-(hub)",
        "(hub)<-[:HAS]-(:Two {id: i % 300, part: 1})",
        "(hub)-[:HAS]->(:One {id: i % 300})-[:HAS]->(:Leaf)",
    ] {
        let graph = graph();
        run(
            &graph,
            "CREATE CONSTRAINT FOR (n:One) REQUIRE n.id IS UNIQUE",
        )
        .unwrap();
        run(
            &graph,
            "CREATE CONSTRAINT FOR (n:Two) REQUIRE (n.id, n.part) IS UNIQUE",
        )
        .unwrap();
        let merge =
            format!("PROFILE MATCH (hub:End {{id: 0}}) UNWIND range(1, 600) AS i MERGE {pattern}");
        let (summary, _) = run(&graph, &merge).unwrap();
        let made = 300 * pattern.matches("HAS").count() as u64;
        assert_eq!(summary.counters.relationships_created, made, "{pattern}");
        let rows = summary.profile.unwrap().iter().map(|step| step.rows).max();
        assert!(rows <= Some(1_200), "{pattern}: {rows:?}");
    }
}

/// The store reads of a statement, and its rows.
fn profiled(graph: &Arc<Graph>, text: &str) -> (u64, Vec<Vec<Output>>) {
    let (summary, rows) = run(graph, &format!("PROFILE {text}")).unwrap();
    let steps = summary.profile.unwrap();
    (steps.iter().map(|step| step.store_reads).sum(), rows)
}

#[test]
fn what_held_before_the_graph_is_merged_by_the_index() {
    // Without cached pages the store counts each row that is passed.
    let mut options = GraphOptions::default();
    options.page_cache.memory = ImageMemory::new(0);
    let graph = Graph::loopback(Arc::new(MemoryStore::new()), options).unwrap();
    run(&graph, SET_UP[0]).unwrap();
    let merge = "UNWIND range(1, 300) AS id MERGE (n:N {id: id}) VALID FROM date('1990-01-01') RETURN id(n)";
    let (_, made) = profiled(&graph, merge);
    let (reads, found) = profiled(&graph, merge);
    assert_eq!(found, made);
    assert!((300..9_000).contains(&reads), "{reads}");
}

/// It has no rows of what was corrected before it was made.
#[test]
fn an_index_that_is_younger_than_what_was_told_is_not_asked() {
    let graph = graph();
    let until = "VALID FROM date('1990-01-01') TO date('2000-01-01')";
    run(&graph, &format!("CREATE (:Late {{id: 1}}) {until}")).unwrap();
    run(
        &graph,
        "CREATE (:Late {id: 2}) VALID FROM date('1997-01-01')",
    )
    .unwrap();
    run(&graph, "MATCH (n:Late {id: 2}) SET n.id = 3").unwrap();
    run(&graph, "CREATE INDEX FOR (n:Late) ON (n.id)").unwrap();
    let merge = "UNWIND [1, 2] AS id MERGE (n:Late {id: id}) VALID FROM date('1998-01-01')";
    assert_eq!(run(&graph, merge).unwrap().0.counters.nodes_created, 0);
}
