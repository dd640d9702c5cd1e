//! A FOREACH of a single clause gives that its items in batches.

use retrograph_engine::RunOptions;

use crate::shortcuts::{Runner, rows_of};

const GRAPH: [&str; 2] = [
    "CREATE INDEX FOR (n:N) ON (n.i)",
    "UNWIND range(0, 9) AS i CREATE (:N {i: i, all: range(1, i % 4), sum: 0})",
];

/// What a statement counts, or its error, and the graph afterwards.
fn outcome(text: &str) -> (Result<String, String>, String) {
    let runner = Runner::new(&GRAPH);
    let ran = runner.run(text, &RunOptions::default());
    let told = ran.map(|(rows, summary)| format!("{rows:?} {:?}", summary.counters));
    let all = "MATCH (n) OPTIONAL MATCH (n)-[r]->() RETURN n, r ORDER BY id(n), id(r)";
    let all = format!("{:?}", runner.rows(all));
    (told.map_err(|error| error.to_string()), all)
}

#[test]
fn a_batch_of_items_leaves_what_a_turn_for_each_does() {
    let mut failures = 0;
    for rows in [
        "MATCH (a:N), (b:N {i: 3})",
        "MATCH (a:N {i: 7}), (b:N {i: 3})",
    ] {
        for list in [
            "a.all",
            "b.all",
            "CASE WHEN a.i % 2 = 1 THEN [a.i] WHEN a.i > 4 THEN [] END",
            "range(0, COUNT { (:N) } % 7)",
            "[1, 6 / (a.i - 7)]",
            "CASE a.i WHEN 7 THEN a.i ELSE a.all END",
        ] {
            for body in [
                "SET b.sum = b.sum * 2 % 1000 + x, b.all = b.all + x",
                "SET a.sum = COUNT { (n:N WHERE n.sum = 0) } + x",
                "REMOVE b.all",
                "MERGE (n:N {i: 8 + x}) ON CREATE SET n.sum = b.sum ON MATCH SET n.sum = n.sum + a.i",
                "MERGE (b)-[:HAS]->(:Leaf {i: x})",
                "MERGE (:N {i: COUNT { (:N) }})",
                "CREATE (a)-[:HAS {x: x}]->(:N {i: b.i})",
                "CREATE (:N {i: x})-[:HAS]->(:Leaf {i: a.i})",
                "CREATE (:N {i: COUNT { (:N) }})",
                "CREATE (b)-[:HAS {x: apoc.node.degree(b)}]->(a)",
            ] {
                // A second clause gives each item a turn.
                let [batched, in_turns] = ["", "FOREACH (y IN [] | CREATE ())"].map(|more| {
                    outcome(&format!(
                        "{rows} FOREACH (x IN {list} | {body} {more}) RETURN a.i, a.sum, COUNT {{ () }}"
                    ))
                });
                assert_eq!(batched, in_turns, "{rows} {list} {body}");
                failures += usize::from(batched.0.is_err());
            }
        }
    }
    assert_eq!(failures, 40);
}

#[test]
fn the_items_of_many_rows_are_merged_together() {
    let text = "PROFILE UNWIND range(1, 3000) AS i FOREACH (x IN [i % 5, 7] | MERGE (:N {i: x}))";
    let (_, summary) = Runner::new(&GRAPH)
        .run(text, &RunOptions::default())
        .unwrap();
    assert!((6..100).contains(&rows_of("SeekNodes", &summary)));
}
