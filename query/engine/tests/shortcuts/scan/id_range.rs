//! Ranges of ids, and pages in their order.

use crate::shortcuts::Runner;

/// Three blocks of nodes, and as many of relationships.
const GRAPH: [&str; 2] = [
    "UNWIND range(0, 11999) AS i CREATE (n:N {i: i})-[:R]->(n)",
    "MATCH (n:N) WHERE n.i % 7 = 0 SET n:Some",
];

const CHANGES: [&str; 3] = [
    "MATCH (n:N) WHERE n.i % 500 = 1 DETACH DELETE n CREATE (m:N:Some {i: -1})-[:R]->(m)",
    "MATCH (n:N) WHERE n.i % 1000 = 2 DETACH DELETE n VALID FROM datetime('2200-01-01')",
    "CREATE (n:N:Some {i: -2})-[:R]->(n) VALID FROM datetime('2200-01-01')",
];

const PATTERNS: [&str; 3] = ["(x)", "(x:Some)", "()-[x]->()"];

/// A question as people write it, and so that the id is not seen.
fn spellings(question: &str) -> [String; 2] {
    ["id(x)", "(id(x) + 0)"].map(|id| question.replace('@', id))
}

#[test]
fn a_scan_begins_and_ends_at_the_ids_of_its_conditions() {
    let runner = Runner::new(&GRAPH);
    for pattern in PATTERNS {
        for test in [
            "@ > 11900",
            "4000 <= @ < 4050.5",
            "x.i IS NULL AND @ >= 11900.0",
            "7 IS NULL OR 11000 + 900 < @",
        ] {
            let question = format!("MATCH {pattern} WHERE {test} RETURN count(*)");
            let [usual, plain] = spellings(&question).map(|text| runner.profile(&text));
            assert!(
                usual.0 == plain.0 && 10 * usual.1 < plain.1,
                "{question}: {usual:?} {plain:?}"
            );
        }
    }
}

#[test]
fn a_page_in_the_order_of_ids_ends_the_scan() {
    let runner = Runner::new(&GRAPH);
    for pattern in PATTERNS {
        for rest in [
            "RETURN x.i ORDER BY @ LIMIT 10",
            "WHERE @ > 5000 RETURN @ AS id, x.i AS i ORDER BY id, i DESC SKIP 5 LIMIT 10",
            "WITH x ORDER BY @ LIMIT 10 SET x.isSeen = true RETURN id(x)",
        ] {
            let question = format!("MATCH {pattern} {rest}");
            let [usual, plain] = spellings(&question).map(|text| runner.profile(&text));
            assert!(
                usual.0 == plain.0 && 4 * usual.1 < plain.1,
                "{question}: {usual:?} {plain:?}"
            );
        }
    }
}

#[test]
fn rows_are_those_of_the_whole_scan() {
    let questions = [
        "WHERE @ >= 4096 AND @ <= 8192 RETURN count(*), min(id(x)), max(id(x))",
        "WHERE @ > -5 AND 4095.5 > @ RETURN count(*), max(id(x))",
        "WHERE @ > 11990 RETURN id(x)",
        "WHERE @ > 1e300 OR @ < 2 RETURN id(x)",
        "WHERE @ > 9223372036854775807 RETURN id(x)",
        "WHERE 9000 < @ < 100 RETURN id(x)",
        "WHERE null IS NULL OR @ > 11000 RETURN count(*)",
        "WHERE @ > 11950 RETURN id(x) ORDER BY @ SKIP 3 LIMIT 100",
        "RETURN id(x) ORDER BY @ DESC LIMIT 3",
        "RETURN id(x) ORDER BY x.i, @ LIMIT 3",
    ];
    let pairs =
        PATTERNS.map(|pattern| questions.map(|rest| spellings(&format!("MATCH {pattern} {rest}"))));
    Runner::new(&GRAPH).agrees_behind(&CHANGES, pairs.as_flattened());
}

#[test]
fn a_condition_before_the_range_still_fails() {
    let runner = Runner::new(&GRAPH);
    let [usual, plain] =
        spellings("MATCH (x) WHERE 1 / (x.i - 5) < 9 AND @ > 4000 + 1000 RETURN count(*)")
            .map(|text| runner.outcome(&text));
    assert!(usual.is_err());
    assert_eq!(usual, plain);
}

#[test]
fn a_transaction_conflicts_with_whoever_adds_a_node_to_its_range() {
    let runner = Runner::new(&GRAPH);
    let text = "MATCH (x:Some) WHERE id(x) > 9000 WITH count(*) AS n CREATE (:Note {n: n})";
    assert!(runner.commits_behind(text, "MATCH (n:N {i: 8}) SET n:Some"));
    assert!(!runner.commits_behind(text, "MATCH (n:N {i: 9501}) SET n:Some"));
}
