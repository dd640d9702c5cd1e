//! `labels()` of many nodes, from the pages of the labels.

use retrograph_engine::RunOptions;

use crate::shortcuts::{Runner, most_reads};

const GRAPH: [&str; 2] = [
    "UNWIND range(0, 2999) AS i CREATE (n {i: i})-[:R]->(:A:B {i: -1 - i})
     SET n:$([bit IN [1, 2, 4] WHERE i / bit % 2 = 1 | 'L' + bit])",
    "UNWIND range(3000, 3999) AS i CREATE (:C {i: i})",
];

const CHANGES: [&str; 7] = [
    "RETURN 1",
    "MATCH (n:B) WHERE n.i % 7 = 0 REMOVE n:A SET n:New",
    "MATCH (n) WHERE n.i % 11 = 0 DETACH DELETE n CREATE (:A:Late {i: 5000})",
    "MATCH (n:C) WHERE n.i % 5 = 0 REMOVE n:C",
    "MATCH (n:L1) WHERE n.i % 3 = 0 CREATE (:Future:L1 {i: n.i}) VALID FROM datetime('2200-01-01')",
    "MATCH (n:L2) WHERE n.i % 5 = 0 DETACH DELETE n VALID FROM datetime('2200-01-01')",
    // More than there are bits for.
    "MATCH (n:B) SET n:$('T' + n.i % 40)",
];

/// A question as people write it, and so that each node is asked by itself.
fn spellings(pattern: &str) -> [String; 2] {
    [
        "WITH n, labels(n) AS labels",
        "CALL (n) { RETURN labels(n) AS labels LIMIT 1 }",
    ]
    .map(|labels| {
        format!("MATCH {pattern} {labels} RETURN labels, count(*), sum(n.i) ORDER BY labels")
    })
}

#[test]
fn labels_follow_own_writes_commits_and_both_times() {
    let runner = Runner::new(&GRAPH);
    let [all, ends] = ["(n)", "()--(n)"].map(spellings);
    for change in CHANGES {
        let own = runner.rows_behind(change, [&all[0], &all[1], &ends[0], &ends[1]]);
        assert_eq!((&own[0], &own[2]), (&own[1], &own[3]), "{change}");
        let before = format!("AS OF VERSION {}", runner.graph.latest().0 - 1);
        for view in ["", &before, "FOR VALID_TIME AS OF datetime('2201-01-01')"] {
            for [usual, single] in [&all, &ends] {
                let expected = runner.rows(&format!("{view} {single}"));
                for _ in 0..3 {
                    let found = runner.rows(&format!("{view} {usual}"));
                    assert_eq!(found, expected, "{change} {view} {usual}");
                    runner.graph.warm().unwrap();
                }
            }
        }
    }
}

#[test]
fn a_transaction_conflicts_with_whoever_changes_labels_that_it_has_listed() {
    let text = "MATCH (n:B) WITH count(DISTINCT labels(n)) AS sets CREATE (:Note {sets: sets})";
    assert!(!Runner::new(&GRAPH).commits_behind(text, "MATCH (n:B {i: -2000}) SET n:C"));
}

#[test]
fn computed_labels_are_those_of_each_node() {
    let pairs = [
        "n:$('L1')",
        "n:$(['L1', 'L2'])",
        "n:$any(['L4', 'A', 'Unknown'])",
        "n:$('L' + n.i % 3)",
        "n:$(CASE WHEN n.i % 2 = 0 THEN 'A' END)",
        "n:$([]) AND NOT n:$any([])",
    ]
    .map(|test| {
        [
            format!("WITH n, {test} AS has"),
            format!("CALL (n) {{ RETURN {test} AS has LIMIT 1 }}"),
        ]
        .map(|has| format!("MATCH (n) {has} RETURN has, count(*), sum(n.i) ORDER BY has"))
    });
    Runner::new(&GRAPH).agrees_behind(&CHANGES[1..3], &pairs);
}

#[test]
fn the_labels_of_many_nodes_take_no_records() {
    let runner = Runner::new(&GRAPH);
    let hits = |text: &str| {
        let (_, summary) = runner
            .run(&format!("PROFILE {text}"), &RunOptions::default())
            .unwrap();
        assert_eq!(most_reads(&summary), 0, "{text}");
        summary
            .profile
            .iter()
            .flatten()
            .map(|step| step.page_hits)
            .sum::<u64>()
    };
    let [usual, single] = spellings("(n:B)").map(|text| hits(&text));
    assert!(4 * usual < single, "{usual} {single}");
}
