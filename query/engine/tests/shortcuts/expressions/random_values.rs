//! Conditions that draw random numbers take no shortcut that would draw fewer, or twice. Each expected range reaches seven deviations or more from its mean.

#![expect(
    clippy::single_range_in_vec_init,
    reason = "each column has one expected range"
)]

use std::ops::RangeInclusive;

use retrograph_engine::Output;
use retrograph_graph::value::Value;

use crate::shortcuts::Runner;

/// A thousand nodes with ten relationships each. `plain` and `share` are in no index.
const GRAPH: [&str; 7] = [
    "CREATE CONSTRAINT FOR (n:N) REQUIRE n.id IS UNIQUE",
    "CREATE CONSTRAINT FOR (n:N) REQUIRE (n.high, n.low) IS UNIQUE",
    "CREATE INDEX FOR (n:N) ON (n.half)",
    "CREATE TEXT INDEX FOR (n:N) ON (n.text)",
    "CREATE INDEX FOR ()-[r:T]-() ON (r.id)",
    "UNWIND range(0, 999) AS i CREATE (:N {id: i, plain: i, high: i / 10, low: i % 10, half: 0.5, share: 0.5, text: 'a'})",
    "UNWIND range(0, 9999) AS i MATCH (a:N {id: i / 10}), (b:N {id: i * 7 % 1000}) CREATE (a)-[:T {id: i}]->(b)",
];

fn runner() -> Runner {
    let runner = Runner::new(&GRAPH);
    runner.rows("CALL db.awaitIndexes()");
    runner
}

/// Checks the integers that a query returns in one row.
fn check(runner: &Runner, text: &str, expected: &[RangeInclusive<i64>]) {
    let rows = runner.rows(text);
    let is_within = |(found, range): (&Output, &RangeInclusive<i64>)| {
        range
            .clone()
            .any(|number| *found == Output::Value(Value::Int(number)))
    };
    assert!(
        rows[0].len() == expected.len() && rows[0].iter().zip(expected).all(is_within),
        "{text}: {rows:?}"
    );
}

#[test]
fn each_match_is_judged_by_a_draw_of_its_own() {
    let runner = runner();
    for condition in [
        "rand() < 0.5",
        "randomUUID() < '8'",
        "apoc.coll.randomItem([true, false])",
        "EXISTS { UNWIND [1] AS i WITH i WHERE rand() < 0.5 RETURN i }",
        "n.share > rand()",
        "n.half > rand()",
        "n.half >= 0 AND n.half <= rand()",
        "n.text CONTAINS apoc.coll.randomItem(['a', 'b'])",
        "rand() < 0.5 AND 1 / (n.id + 1) >= 0",
    ] {
        let nodes = [380..=620];
        for pattern in [
            "MATCH (n:N) WHERE ?",
            "MATCH (n:N WHERE ?)",
            "OPTIONAL MATCH (n:N) WHERE ?",
            "FOR SYSTEM_TIME ALL MATCH (n:N) WHERE ?",
        ] {
            if !(pattern.starts_with("FOR") && condition.starts_with("EXISTS")) {
                check(
                    &runner,
                    &format!("{} RETURN count(n)", pattern.replace('?', condition)),
                    &nodes,
                );
            }
        }
        let text = format!("RETURN COUNT {{ MATCH (n:N) WHERE {condition} }}");
        check(&runner, &text, &nodes);
        // Hardly any node loses all its relationships, unless the draw is of an earlier clause.
        let counts = "RETURN count(*), count(DISTINCT n)";
        for pattern in [
            "MATCH (n:N)-->(m)",
            "MATCH (n:N) OPTIONAL MATCH (n)-[:T*1]->(m)",
            "MATCH (n:N), (m:N {high: 3})",
        ] {
            check(
                &runner,
                &format!("{pattern} WHERE {condition} {counts}"),
                &[4_600..=5_400, 980..=1_000],
            );
        }
        let text = format!("MATCH (n:N) WHERE {condition} MATCH (n)-->() {counts}");
        check(&runner, &text, &[3_800..=6_200, 380..=620]);
    }
}

#[test]
fn a_value_that_is_sought_is_drawn_once_for_each_row() {
    let runner = runner();
    for pattern in [
        "MATCH (x:N {id: ?})",
        "MATCH (x:N) WHERE ? = x.id",
        "MATCH (x:N) WHERE x.id IN [?, -i]",
        "MATCH (x:N {id: (i + ?) % 1000})",
        "MATCH (x:N {high: ? / 10, low: ? % 10})",
        "MATCH (x:N {id: COLLECT { UNWIND [1] AS j WITH ? AS id RETURN id }[0]})",
        "MATCH (x) WHERE id(x) = ?",
        "MATCH ()-[x:T {id: ?}]->()",
        "MATCH ()-[x]->() WHERE id(x) = ?",
        "OPTIONAL MATCH (x:N {id: ?})",
        "CALL () { MATCH (x:N {id: ?}) RETURN x }",
        "WITH COLLECT { MATCH (x:N {id: ?}) RETURN x }[0] AS x",
        "MERGE (x:N {id: ?})",
    ] {
        let pattern = pattern.replace('?', "toInteger(rand() * 1000)");
        let text =
            format!("UNWIND range(1, 300) AS i {pattern} RETURN count(x), count(DISTINCT x)");
        check(&runner, &text, &[300..=300, 210..=300]);
        assert!(!runner.plan(&text).contains("Scan"), "{text}");
    }
    // Without an index each node has its own chance.
    let text = "UNWIND range(1, 300) AS i MATCH (x:N {plain: toInteger(rand() * 1000)}) RETURN count(x), count(DISTINCT i)";
    check(&runner, text, &[175..=430, 125..=255]);
}

#[test]
fn rows_are_skipped_and_limited_by_one_draw() {
    let runner = runner();
    for key in ["id", "plain"] {
        let counts = "SKIP toInteger(rand() * 990) LIMIT 5";
        let rows = format!(
            "MATCH (n:N) WHERE n.{key} IS NOT NULL WITH n ORDER BY n.{key} {counts} RETURN count(*) AS rows"
        );
        check(
            &runner,
            &format!("UNWIND range(1, 40) AS i CALL () {{ {rows} }} RETURN min(rows)"),
            &[5..=5],
        );
    }
    // The lesser of two draws would be 0 for three in four.
    let rows = "UNWIND [2, 1] AS n WITH n ORDER BY n LIMIT toInteger(rand() * 2) RETURN n";
    check(
        &runner,
        &format!("UNWIND range(1, 1000) AS i CALL () {{ {rows} }} RETURN count(*)"),
        &[380..=620],
    );
}

#[test]
fn each_trail_draws_though_only_distinct_values_count() {
    let runner = runner();
    let trails = runner.rows("MATCH (:N {id: 1})-[*1..4]->(b) RETURN count(*)");
    for drawn in [
        "WITH b, randomUUID() AS drawn",
        "UNWIND [randomUUID()] AS drawn",
        "WITH randomUUID() AS drawn, count(DISTINCT b) AS ends",
    ] {
        let text =
            format!("MATCH (:N {{id: 1}})-[*1..4]->(b) {drawn} RETURN count(DISTINCT drawn)");
        assert_eq!(runner.rows(&text), trails, "{text}");
    }
    check(
        &runner,
        "MATCH (:N {id: 1})-[*1..4]->(b) WHERE rand() < 0.5 RETURN count(DISTINCT b)",
        &[950..=1_000],
    );
}

#[test]
fn a_clock_is_no_draw() {
    let runner = runner();
    for clock in [
        "datetime.realtime().epochMillis",
        "apoc.date.currentTimestamp()",
    ] {
        let plan = runner.plan(&format!("MATCH (n:N) WHERE n.id > {clock} RETURN n"));
        assert!(plan.contains("SeekNodes"), "{plan}");
    }
}
