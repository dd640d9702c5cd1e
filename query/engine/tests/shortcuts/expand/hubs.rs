//! Joins at hubs: nodes with many relationships, pairs with many between them, and values that many nodes have in an index.

use retrograph_engine::RunOptions;

use super::joins::spellings;
use crate::shortcuts::{Rows, Runner, most_rows};

/// Four hubs with 250 nodes each and 250 relationships to the next, and hubs in name only. Types are not in the order of their nodes.
const GRAPH: [&str; 7] = [
    "CREATE CONSTRAINT FOR (n:H) REQUIRE n.i IS UNIQUE",
    "CREATE INDEX FOR (n:C) ON (n.hub)",
    "UNWIND range(0, 5) AS i CREATE (hub:H {i: i, k: 7})-[:HAS {k: 7}]->(hub)",
    "UNWIND range(0, 999) AS i MATCH (hub:H {i: i % 4}) CREATE (hub)-[:$(['ALSO', 'HAS', 'HAS'][i % 3]) {k: i % 97}]->(:C {i: i, hub: hub.i, k: i % 101})",
    "UNWIND range(0, 999) AS i MATCH (a:H {i: i % 4}), (b:H {i: (i + 1) % 4}) CREATE (a)-[:PAID {k: i % 101}]->(b)",
    "MATCH (hub:H) UNWIND [7.0, '7', [7], 0.0 / 0.0, null] AS k CREATE (hub)-[:HAS {k: k}]->(:C {i: -1, hub: toFloat(hub.i), k: k})",
    "MATCH (n:C) WHERE n.i % 50 = 0 MATCH (hub:H {i: 1}) CREATE (hub)-[:HAS {k: n.k}]->(n), (n)-[:HAS {k: n.k}]->(hub)",
];

/// Rows that go round the hubs, and one that is not there.
const ROWS: &str = "UNWIND range(0, 1399) AS i OPTIONAL MATCH (a:H {i: i % 7}) OPTIONAL MATCH (b:H {i: (i + 1) % 7})
     WITH i, a, b, CASE WHEN i % 50 > 0 THEN i % 103 END AS k SKIP 0";

#[test]
fn rows_get_from_a_table_what_they_would_find_in_that_order() {
    let runner = Runner::new(&GRAPH);
    for rest in [
        "MATCH (a)-[r]->(c) WHERE <<c.k = k>> RETURN i, id(r), id(c)",
        "MATCH (a)-[r:HAS|ALSO]-(c:C) WHERE <<c.i % 2 = 0 AND k = c.k AND r.k < i>> RETURN i, id(r)",
        "MATCH (a)<-[r]-(c) WHERE <<r.k = toFloat(k)>> RETURN i, id(r), id(c)",
        "MATCH (a)-->(c) WHERE <<c.k + c.hub = k + a.i>> RETURN i, count(*)",
        "MATCH (a)-[r]->(c) WHERE <<c.i % 100 > 95 AND r.k < i>> RETURN i, id(r)",
        "MATCH (c:C {hub: i % 7}) WHERE <<c.k = 7 AND c.i < i>> RETURN i, id(c)",
        "MATCH (a)-[r]-(b) WHERE <<r.k = k>> RETURN i, id(r)",
        "MATCH (a)-[r:PAID]->(b) WHERE <<r.k = k>> RETURN i, id(r)",
        "OPTIONAL MATCH (a)-[:HAS]->(c) WHERE <<c.k = k>> RETURN i, id(c)",
        "RETURN i, EXISTS { (a)-[:HAS]->(c) WHERE <<c.k = k>> }",
        "RETURN i, EXISTS { MATCH (a)-[:HAS]->(c) WHERE <<c.k = 1 + i % 90>> MATCH (c)<--() }",
        "CALL (a, k) { MATCH (a)-->(c) WHERE <<c.k = k>> RETURN c ORDER BY c.i LIMIT 1 } RETURN i, id(c)",
        "CALL (a, k) { AS OF VERSION 5 MATCH (a)-->(c) WHERE <<c.k = k>> RETURN c } RETURN i, id(c)",
        "MATCH (c:C {hub: i % 7}) WHERE <<c.k = k>> RETURN i, id(c)",
        "MATCH (c:C {hub: a.i}) WHERE <<c.k = k>> RETURN i, id(c)",
        "CALL (i, k) { MATCH (c:C {hub: toFloat(i % 7)}) WHERE <<c.k = k>> RETURN c LIMIT 9 } RETURN i, id(c)",
    ] {
        let [joined, walked] = spellings(&format!("{ROWS} {rest}")).map(|it| runner.profile(&it));
        assert!(joined.0 == walked.0 && !joined.0.is_empty(), "{rest}");
        assert!(joined.1 * 3 < walked.1, "{rest}: {} {}", joined.1, walked.1);
    }
}

#[test]
fn nodes_that_share_a_hub_are_compared_without_using_a_relationship_twice() {
    let runner = Runner::new(&GRAPH);
    let [joined, walked] =
        spellings("MATCH (c:C)<--(:H)-->(other) WHERE <<other.k = c.k>> RETURN id(c), id(other) ORDER BY id(c), id(other)")
            .map(|text| runner.profile(&text));
    assert!(joined.0 == walked.0 && joined.1 * 3 < walked.1);
}

#[test]
fn a_join_at_a_hub_fails_where_the_walk_does() {
    let runner = Runner::new(&GRAPH);
    for (rest, is_answered) in [
        ("<<c.i = 900 / (900 - i)>> RETURN i", false),
        ("<<c.k = i % 103 + 0 / (900 - i)>> RETURN i LIMIT 500", true),
        ("<<c.k = k AND c.i / (c.i - 700) < i>> RETURN i", false),
        ("<<c.i = i % 600 AND 1 / (c.i - 700) < i>> RETURN i", true),
    ] {
        for pattern in ["(a)-->(c)", "(c:C {hub: i % 7})"] {
            let texts = spellings(&format!("{ROWS} MATCH {pattern} WHERE {rest}"));
            let [joined, walked] = texts.map(|text| {
                let answer = runner.run(&text, &RunOptions::default());
                answer.ok().map(|(rows, _)| rows)
            });
            assert!(joined == walked, "{pattern} {rest}");
            assert_eq!(joined.is_some(), is_answered, "{pattern} {rest}");
        }
    }
}

/// What a query gives on a new graph and leaves of it, and the most rows that left a step.
fn written(text: &str) -> ([Rows; 3], u64) {
    let runner = Runner::new(&GRAPH);
    let (rows, most) = runner.profile(text);
    let [nodes, relationships] = [
        "MATCH (n) RETURN id(n), labels(n), toString(n.i), toStringOrNull(n.k), n.hub",
        "MATCH (a)-[r]->(b) RETURN id(r), id(a), id(b), toStringOrNull(r.k), r.i",
    ]
    .map(|all| runner.rows(all));
    ([rows, nodes, relationships], most)
}

#[test]
fn tables_follow_own_writes() {
    let (walk, pair, seek) = (
        "(a)-[r:HAS]-(c:C) WHERE <<c.k = k>>",
        "(a)-[r]-(b) WHERE <<r.k = k>>",
        "(c:C {hub: i % 7}) WHERE <<c.k = k>>",
    );
    for (pattern, write) in [
        (walk, "SET c.k = (c.i + i) % 103"),
        (
            walk,
            "SET c.k = null CREATE (a)<-[:HAS]-(:C {i: i, k: i * 7 % 103})",
        ),
        (
            walk,
            "CREATE (a)-[:HAS]->(d:D {i: i}) REMOVE c:C SET d:C, d.k = i * 7 % 103",
        ),
        (
            walk,
            "CREATE (a)-[:HAS]->(:C {i: i, k: i * 7 % 103}) DETACH DELETE c",
        ),
        (walk, "CREATE (b)-[:HAS]->(c), (a)-[:ALSO]->(c) DELETE r"),
        (
            walk,
            "SET c.k = (c.i + i) % 103 VALID FROM date('2001-01-01')",
        ),
        (
            "(a)-[r:NEW|HAS]->() WHERE <<r.k = k>>",
            "CREATE (a)-[:NEW {k: i * 7 % 103}]->(a) DELETE r",
        ),
        (
            "(a)-[r:HAS]->(c) WHERE <<r.k = 7 AND c.i < i + 1000>>",
            "SET r.k = i + 8 CREATE (a)-[:HAS {k: 7}]->(:C {i: i})",
        ),
        (pair, "SET r.k = (id(r) + i) % 103"),
        (pair, "CREATE (b)-[:BACK {k: i * 7 % 103}]->(a) DELETE r"),
        (seek, "SET c.hub = (c.i + i) % 4, c.k = (c.i + i) % 103"),
        (seek, "SET c.hub = (c.i + i) % 4"),
        (
            seek,
            "REMOVE c:C CREATE (:C {i: i, hub: toFloat(c.hub), k: i * 7 % 103})",
        ),
        (
            seek,
            "CREATE (:C {i: i, hub: c.hub, k: i * 7 % 103}) DETACH DELETE c",
        ),
    ] {
        let text = format!(
            "{ROWS} WHERE b IS NOT NULL CALL (*) {{ MATCH {pattern} WITH * ORDER BY i LIMIT 2 {write} RETURN i AS row }} RETURN row"
        );
        let [joined, walked] = spellings(&text).map(|text| written(&text));
        assert!(joined.0 == walked.0, "{pattern} {write}");
        assert!(
            joined.1 * 2 < walked.1,
            "{write}: {} {}",
            joined.1,
            walked.1
        );
    }
}

#[test]
fn a_write_to_the_end_of_a_relationship_counts_for_its_conditions() {
    let text = format!(
        "{ROWS} CALL (*) {{ MATCH (a)-[r]->(b) WHERE <<r.k + endNode(r).k = k>> SET b.k = i % 9 RETURN r }} RETURN i, id(r)"
    );
    let [joined, walked] = spellings(&text).map(|text| written(&text).0);
    assert!(joined == walked && joined[0].len() > 500);
}

#[test]
fn merge_at_hubs_makes_each_once_and_looks_at_few() {
    for (merge, made) in [
        ("MERGE (a)-[:OWNS]->(n:New {k: k})", "(:H)-[:OWNS]->(n)"),
        (
            "FOREACH (k IN [k] | MERGE (a)<-[:OWNS]-(:New {k: k}))",
            "(:H)<-[:OWNS]-(n)",
        ),
        (
            "MERGE (a)-[n:SENT {k: k}]->(b) ON MATCH SET n.again = true",
            "()-[n:SENT]->()",
        ),
        ("MERGE (a)-[:SENT]->(n:New {k: k})-[:TO]->(b)", "(n:New)"),
        ("MERGE (n:C {hub: a.i, k: k}) SET n:New", "(n:New)"),
    ] {
        let runner = Runner::new(&GRAPH);
        let (_, most) = runner.profile(&format!(
            "UNWIND range(0, 5999) AS i MATCH (a:H {{i: i % 2}}), (b:H {{i: 5}}) WITH a, b, 1000 + i % 2500 / 2 AS k {merge}"
        ));
        assert!(most < 60_000, "{merge}: {most}");
        assert_eq!(
            runner.rows(&format!(
                "MATCH {made} RETURN count(*), count(DISTINCT n.k)"
            )),
            runner.rows("RETURN 2500, 1250"),
            "{merge}"
        );
    }
}

#[test]
fn a_table_is_made_behind_earlier_statements_and_within_transactions() {
    let merge = "MATCH (a:H {i: i % 2}) MERGE (a)-[:OWNS]->(:New {k: i / 2})";
    let runner = Runner::new(&GRAPH);
    let count = "MATCH (n:New) RETURN count(*)";
    let [_, in_one] = runner.rows_behind(
        &format!("UNWIND range(0, 499) AS i {merge}"),
        [
            &format!("UNWIND range(0, 1999) AS i WITH i % 1000 AS i {merge}"),
            count,
        ],
    );
    assert_eq!(in_one, runner.rows("RETURN 1000"));
    runner.rows(&format!(
        "UNWIND range(0, 2999) AS i CALL (i) {{ WITH i % 1500 AS i {merge} }} IN TRANSACTIONS OF 400 ROWS"
    ));
    assert_eq!(runner.rows(count), runner.rows("RETURN 1500"));
}

#[test]
fn without_memory_for_tables_the_walk_goes_on() {
    let runner = Runner::new(&GRAPH);
    let text = format!("PROFILE {ROWS} MATCH (a)-->(c {{k: k}}) RETURN count(*)");
    let [short, ample] = [Some(40_000), None].map(|memory_bytes_max| {
        let options = RunOptions {
            memory_bytes_max,
            ..RunOptions::default()
        };
        runner.run(&text, &options).unwrap()
    });
    assert!(short.0 == ample.0 && most_rows(&short.1) > 3 * most_rows(&ample.1));
}

#[test]
fn the_tables_of_steps_that_are_over_leave_their_memory_to_later_ones() {
    let runner = Runner::new(&GRAPH);
    let fits = |join: &str, bytes| {
        let options = RunOptions {
            memory_bytes_max: Some(bytes),
            ..RunOptions::default()
        };
        let text = format!(
            "{ROWS} MATCH (a)-->(c) WHERE {join} WITH count(*) AS found UNWIND range(found, found + 99999) AS i RETURN size(collect(i))"
        );
        runner.run(&text, &options).is_ok()
    };
    let limits = Vec::from_iter((1..400).map(|part| part * 20_000));
    let least = limits[limits.partition_point(|bytes| !fits("coalesce(c.k = k, false)", *bytes))];
    assert!(fits("c.k = k", least), "{least}");
}
