//! Whether the nodes of a few rows are connected with one that all have, which is told without a pipeline.

use retrograph_engine::RunOptions;

use crate::shortcuts::Runner;

/// Person 1 has a loop, and two relationships to each of some others.
const GRAPH: [&str; 4] = [
    "CREATE INDEX FOR (p:P) ON (p.i)",
    "UNWIND range(0, 39) AS i CREATE (:P {i: i})",
    "MATCH (a:P), (b:P) WHERE (a.i + 2 * b.i) % 7 = 3 CREATE (a)-[:K]->(b), (a)-[:K]->(b)",
    "MATCH (a:P), (b:P) WHERE (a.i + 3 * b.i) % 5 = 0 CREATE (a)-[:L]->(b)",
];

/// Some of its rows lack the other node.
fn question(test: &str) -> String {
    format!(
        "MATCH (me:P {{i: 1}}) UNWIND range(-2, 41) AS i OPTIONAL MATCH (other:P {{i: i}}) RETURN {test}"
    )
}

#[test]
fn connections_follow_own_writes_commits_and_the_past() {
    let links = [
        "-[:K]->",
        "<-[:K]-",
        "-[:K]-",
        "-->",
        "-[:L|K]-",
        "-[:Absent]-",
    ];
    let patterns = links.map(|link| [format!("(me){link}(other)"), format!("(other){link}(me)")]);
    let pairs = patterns.as_flattened().iter().map(|pattern| {
        [
            format!("EXISTS {{ {pattern} }}"),
            format!("size(COLLECT {{ MATCH {pattern} RETURN 1 }}) % 99 <> 0"),
        ]
        .map(|test| question(&test))
    });
    let (runner, pairs) = (Runner::new(&GRAPH), Vec::from_iter(pairs));
    for change in [
        "CREATE (:P {i: 40})",
        "MATCH (a:P {i: 1}), (b:P {i: 40}) CREATE (a)-[:K]->(b)",
        "MATCH (:P {i: 1})-[k]-(:P {i: 8}) DELETE k",
        "MATCH (p:P {i: 15}) DETACH DELETE p",
        "MATCH (a:P {i: 1}), (b:P {i: 0}) CREATE (a)-[:K]->(b) VALID FROM date('2999-01-01')",
    ] {
        runner.agrees_behind(&[change], &pairs);
        runner.graph.warm().unwrap();
        for [usual, plain] in &pairs {
            assert_eq!(runner.rows(usual), runner.rows(plain), "{change} {usual}");
        }
    }
}

#[test]
fn one_relationship_is_enough_for_a_row() {
    let text = format!("PROFILE {}", question("EXISTS { (me)-[:K]->(other) }"));
    let (_, summary) = Runner::new(&GRAPH)
        .run(&text, &RunOptions::default())
        .unwrap();
    // The step within EXISTS would find both relationships to each.
    assert_eq!(summary.profile.unwrap().last().unwrap().rows, 6);
}

#[test]
fn a_transaction_that_found_none_conflicts_with_a_new_one() {
    let text = question("EXISTS { (me)-[:K]->(other) } AS has CREATE (:Seen {has: has})")
        .replace("RETURN", "WITH");
    for (start, commits) in [(2, true), (1, false)] {
        let other = format!("MATCH (a:P {{i: {start}}}), (b:P {{i: 0}}) CREATE (a)-[:K]->(b)");
        assert_eq!(Runner::new(&GRAPH).commits_behind(&text, &other), commits);
    }
}
