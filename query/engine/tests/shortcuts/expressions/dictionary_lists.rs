//! Lists that many rows share, and properties by the names in them.

use retrograph_engine::RunOptions;

use crate::shortcuts::Runner;

/// Nodes with a few sets of keys, whose values are of all kinds.
const GRAPH: [&str; 2] = [
    "UNWIND range(0, 1499) AS i CREATE (n:N {i: i, name: 'n' + i, kind: 'k' + i % 5,
       day: CASE WHEN i % 3 = 0 THEN date('2020-01-01') + duration({days: i}) END,
       flag: CASE WHEN i % 4 = 0 THEN i % 8 = 0 END, tags: CASE WHEN i % 2 = 0 THEN ['a', 'k' + i % 3] END})
     CREATE (n)-[:R {i: i, flag: CASE WHEN i % 2 = 0 THEN true END}]->(n)",
    "UNWIND range(0, 9) AS i CREATE (:N)",
];

const CHANGES: [&str; 3] = [
    "MATCH (n:N) WHERE n.i % 7 = 0 REMOVE n.kind SET n.new = 'k1'",
    "MATCH (n:N) WHERE n.i % 11 = 0 SET n.later = 1 VALID FROM datetime('2200-01-01')",
    "MATCH (n:N) WHERE n.i % 13 = 0 SET n.name = 'k1' PROVENANCE {source: 'test'}",
];

const VALUES: [&str; 11] = [
    "keys(x)",
    "any(k IN keys(x) WHERE x[k] = 'k1')",
    "all(k IN keys(x) WHERE x[k] <> 12)",
    "none(k IN ['flag', 'unknown'] WHERE x[k])",
    "single(k IN ['kind', 'name', 'new', null] WHERE x[k] STARTS WITH 'k')",
    "single(m IN [2, 3, 5] WHERE x.i % m = 0)",
    "any(k IN [] WHERE x[k] = 1)",
    "any(d IN [1, 0, 2] WHERE x.i IS NULL OR 1 / d > 0)",
    "any(truth IN [true, 1] WHERE truth)",
    "[k IN keys(x) WHERE k <> 'i' | x[k]]",
    "reduce(text = '', k IN keys(x) | text + k + valueType(x[k]))",
];

/// A question as people write it, and so that each element is asked by itself.
fn spellings(pattern: &str, value: &str) -> [String; 2] {
    [
        format!("WITH x, {value} AS value"),
        format!("CALL (x) {{ RETURN {value} AS value LIMIT 1 }}"),
    ]
    .map(|value| format!("MATCH {pattern} {value} RETURN value"))
}

#[test]
fn values_are_those_of_each_element() {
    let of_nodes = VALUES.map(|value| spellings("(x:N)", value));
    let of_relationships = VALUES[..4]
        .iter()
        .map(|value| spellings("()-[x]->()", value));
    let unwound = ["keys(x)", "['day', null, 'tags', 'unknown']", "[]"].map(|list| {
        [
            format!("UNWIND {list} AS k WITH x, k, x[k] AS value"),
            format!("CALL (x) {{ UNWIND {list} AS k RETURN k, x[k] AS value LIMIT 100 }}"),
        ]
        .map(|rows| format!("MATCH (x:N) {rows} RETURN id(x), k, value"))
    });
    let pairs = of_nodes.into_iter().chain(of_relationships).chain(unwound);
    Runner::new(&GRAPH).agrees_behind(&CHANGES, &Vec::from_iter(pairs));
}

#[test]
fn the_first_row_that_fails_raises_its_error() {
    let runner = Runner::new(&GRAPH);
    for value in [
        "any(k IN keys(x) WHERE toLower(x[k]) = 'n7')",
        "all(i IN [901, 900] WHERE CASE WHEN x.i = i THEN date('x' + i) IS NULL ELSE true END)",
        "all(k IN ['flag', 'name'] WHERE x[k])",
    ] {
        let [usual, single] = spellings("(x:N)", value).map(|text| runner.outcome(&text));
        assert!(usual.is_err(), "{value}");
        assert_eq!(usual, single);
        // An aggregation does not try again with fewer rows.
        let counted = runner.outcome(&format!("MATCH (x:N) RETURN count({value})"));
        assert_eq!(counted, single);
    }
    let text = "MATCH (x:N) DETACH DELETE x WITH x UNWIND ['i', 'name'] AS k RETURN x[k]";
    assert!(
        runner
            .outcome(text)
            .is_err_and(|error| error.contains("was deleted"))
    );
}

#[test]
fn properties_by_the_names_of_a_list_are_read_as_columns() {
    let runner = Runner::new(&GRAPH);
    for value in [
        "any(k IN keys(x) WHERE x[k] = 'k9')",
        "[k IN ['i', 'name'] | x[k]]",
    ] {
        let [usual, single] = spellings("(x:N)", value).map(|text| {
            runner.rows(&text);
            runner.graph.warm().unwrap();
            let (_, summary) = runner
                .run(&format!("PROFILE {text}"), &RunOptions::default())
                .unwrap();
            let steps = summary.profile.into_iter().flatten();
            steps
                .map(|step| step.page_hits + step.store_reads)
                .max()
                .unwrap()
        });
        assert!(2 * usual < single, "{value}: {usual} {single}");
    }
}

#[test]
fn a_transaction_conflicts_with_whoever_changes_keys_that_it_has_listed() {
    let text = "MATCH (n:N) WITH count(DISTINCT keys(n)) AS sets CREATE (:Note {sets: sets})";
    assert!(!Runner::new(&GRAPH).commits_behind(text, "MATCH (n:N {i: 1000}) SET n.other = 1"));
}
