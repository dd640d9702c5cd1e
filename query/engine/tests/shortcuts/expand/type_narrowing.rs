//! Types of relationships that are asked for by a condition.

use retrograph_engine::RunOptions;

use crate::shortcuts::Runner;

/// A hub with hundreds of relationships of two types, and a few of two others, which lead on.
const GRAPH: [&str; 5] = [
    "CREATE (:Hub {i: -1})",
    "MATCH (h:Hub) UNWIND range(0, 299) AS i CREATE (h)-[:FOLLOWS]->(:N {i: i})-[:LIKES]->(h)",
    "MATCH (h:Hub), (n:N) WHERE n.i < 4 CREATE (h)-[:OWNS {i: n.i}]->(n)",
    "MATCH (h:Hub), (n:N) WHERE 2 < n.i < 6 CREATE (h)<-[:KNOWS {i: n.i}]-(n)",
    "MATCH (n:N), (m:N {i: n.i + 10}) WHERE n.i < 6 CREATE (n)-[:KNOWS {i: n.i}]->(m), (m)-[:OWNS {i: 0}]->(m)",
];

const CHANGES: [&str; 3] = [
    "MATCH (h:Hub), (n:N {i: 20}) CREATE (h)-[:NEW {i: 1}]->(n)-[:OWNS {i: 2}]->(h)",
    "MATCH (:Hub)-[r:OWNS {i: 1}]->() DELETE r",
    "MATCH (h:Hub), (n:N {i: 30}) CREATE (h)-[:KNOWS {i: 3}]->(n) VALID FROM datetime('2200-01-01')",
];

/// Each lets a few pass.
const NARROW: [&str; 13] = [
    "type(r) = 'OWNS'",
    "'NEW' = type(r)",
    "type(r) = toUpper('knows')",
    "type(r) IN ['OWNS', 'KNOWS', 'NEW', 'OWNS', 7, null]",
    "type(r) IN split('NEW KNOWS', ' ')",
    "type(r) = null",
    "r:OWNS",
    "r:KNOWS|NEW|OWNS",
    "r:$('OWNS')",
    "r:$any(['KNOWS', 'OWNS'])",
    "'OWNS' IS NULL OR type(r) = 'OWNS'",
    "r.i > 0 AND type(r) = 'OWNS'",
    "type(r) = 'OWNS' AND r.i > 1 OR r:KNOWS",
];

const WIDE: [&str; 6] = [
    "null IS NULL OR type(r) = null",
    "type(r) = 'OWNS' OR r.i > 3",
    "NOT type(r) IN ['LIKES']",
    "r:!LIKES&!FOLLOWS",
    "r:$([])",
    "type(r) = type(r)",
];

/// Questions with `@` for a condition.
const STEPS: [&str; 3] = [
    "MATCH (h:Hub) WITH h SKIP 0 MATCH (h)-[r]-(n) WHERE @ RETURN id(r), n.i",
    "MATCH (h:Hub) WITH h SKIP 0 MATCH (h)-[r:OWNS|FOLLOWS]->(n:N) WHERE @ RETURN id(r), n.i",
    "MATCH ()-[r]->() WHERE @ RETURN id(r)",
];

const SEARCHES: [&str; 4] = [
    "MATCH (h:Hub) WITH h SKIP 0 MATCH (h)-[rs*1..3]-(n) WHERE all(r IN rs WHERE @) RETURN [r IN rs | id(r)]",
    "MATCH (h:Hub) WITH h SKIP 0 MATCH p = (h) (()-[r WHERE @]-()){1,3} (n) RETURN p",
    "MATCH (h:Hub), (n:N) WHERE n.i < 15 WITH * SKIP 0 MATCH p = shortestPath((h)-[*]-(n)) WHERE all(r IN relationships(p) WHERE @) RETURN p",
    "MATCH (h:Hub), (n:N {i: 13}) WITH * SKIP 0 MATCH p = ANY SHORTEST (h)-[r WHERE @]-+(n) RETURN p",
];

/// A question as people write it, and so that its condition is not seen through.
fn spellings(question: &str, test: &str) -> [String; 2] {
    [format!("({test})"), format!("coalesce({test}, false)")]
        .map(|test| question.replace('@', &test))
}

#[test]
fn only_the_types_of_a_condition_are_read() {
    let runner = Runner::new(&GRAPH);
    for test in NARROW {
        for question in STEPS {
            let [usual, plain] = spellings(question, test).map(|text| runner.profile(&text).1);
            assert!(
                usual < 30 && plain >= 300,
                "{question} {test}: {usual} {plain}"
            );
        }
        for question in &SEARCHES[..2] {
            let [usual, plain] = spellings(question, test).map(|text| runner.search(&text).1);
            assert!(
                usual < 100 && plain >= 600,
                "{question} {test}: {usual} {plain}"
            );
        }
    }
    let text = "UNWIND ['OWNS', 'NONE', 'KNOWS'] AS name MATCH ()-[r]->() WHERE type(r) = name RETURN name, count(*)";
    let expected =
        runner.rows("RETURN 'OWNS' AS name, 10 AS n UNION ALL RETURN 'KNOWS' AS name, 9 AS n");
    assert_eq!(runner.profile(text), (expected, 19));
}

#[test]
fn rows_and_their_order_are_those_of_all_types() {
    let narrow = NARROW.iter().flat_map(|test| {
        let questions = STEPS.iter().chain(&SEARCHES);
        questions.map(|question| spellings(question, test))
    });
    let wide = WIDE
        .iter()
        .flat_map(|test| STEPS.map(|question| spellings(question, test)));
    Runner::new(&GRAPH).agrees_behind(&CHANGES, &Vec::from_iter(narrow.chain(wide)));
}

#[test]
fn a_hub_of_other_types_still_decides_among_shortest_paths() {
    // The two paths cross, so that it matters from which end they are found.
    let runner = Runner::new(&[
        "CREATE (s:Start), (a:N), (b:N), (c:N), (d:N), (t:End),
                (s)-[:OWNS]->(a)-[:OWNS]->(d)-[:OWNS]->(t), (s)-[:OWNS]->(b)-[:OWNS]->(c)-[:OWNS]->(t)",
        "MATCH (s:Start) UNWIND range(1, 5000) AS i CREATE (s)-[:LIKES]->(s)",
    ]);
    for path in [
        "shortestPath((s)-[*]->(t)) WHERE all(r IN relationships(p) WHERE @)",
        "ANY SHORTEST (s)-[r WHERE @]->+(t)",
    ] {
        let question = format!(
            "MATCH (s:Start), (t:End) WITH * SKIP 0 MATCH p = {path} RETURN [n IN nodes(p) | id(n)]"
        );
        let [usual, plain] = spellings(&question, "r:OWNS").map(|text| runner.rows(&text));
        assert_eq!((usual.len(), &usual), (1, &plain), "{path}");
    }
}

#[test]
fn errors_are_those_of_all_types() {
    let runner = Runner::new(&GRAPH);
    for test in [
        "1 / (size(type(r)) - 5) > 0 AND type(r) = toUpper('owns')",
        "1 / (size(type(r)) - 5) > 0 OR type(r) = 'OWNS'",
        "type(r) = 'X' + 1 / 0",
        "r:$(['OWNS', ''])",
    ] {
        for question in [STEPS[0], STEPS[2], SEARCHES[0], SEARCHES[1]] {
            let [usual, plain] = spellings(question, test).map(|text| runner.outcome(&text));
            assert!(usual.is_err(), "{question} {test}");
            assert_eq!(usual, plain);
        }
    }
}

#[test]
fn a_name_that_no_relationship_asks_for_may_be_too_large() {
    let options = RunOptions {
        memory_bytes_max: Some(1 << 20),
        ..RunOptions::default()
    };
    let text = "MATCH (h:Hub) WITH h SKIP 0 MATCH (h)-[r]->(h) WHERE type(r) IN [i IN range(0, 1000000) | 'T' + i] RETURN count(*)";
    let runner = Runner::new(&GRAPH);
    assert_eq!(
        runner.run(text, &options).unwrap().0,
        runner.rows("RETURN 0")
    );
}

#[test]
fn a_transaction_conflicts_with_whoever_adds_a_type_that_it_has_asked_for() {
    for pattern in ["(:Hub)-[r]->()", "()-[r]->()"] {
        let runner = Runner::new(&GRAPH);
        let text = format!(
            "MATCH {pattern} WHERE type(r) IN ['OWNS', 'NEW'] WITH count(*) AS n CREATE (:Note {{n: n}})"
        );
        for (added, commits) in [("LIKES", true), ("OWNS", false), ("NEW", false)] {
            let other = format!("MATCH (h:Hub) CREATE (h)-[:{added}]->(h)");
            assert_eq!(
                runner.commits_behind(&text, &other),
                commits,
                "{pattern} {added}"
            );
        }
    }
}

#[test]
fn a_merge_finds_what_it_has_made_of_a_type_that_was_unknown() {
    let runner = Runner::new(&GRAPH);
    let text = "MATCH (h:Hub) UNWIND range(0, 999) AS i MERGE (h)-[r:$(toUpper('new'))]->(:M {i: i % 100}) RETURN count(DISTINCT r)";
    assert_eq!(runner.rows(text), runner.rows("RETURN 100"));
}
