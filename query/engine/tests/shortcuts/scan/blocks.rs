//! Whole blocks and parts of indexes in a transaction: it sees its own writes, and is certified against what it read.

use retrograph_engine::{Collected, Parameters, RunOptions};
use retrograph_graph::PageCacheOptions;

use crate::shortcuts::{Rows, Runner, most_reads};

const GRAPH: [&str; 3] = [
    "CREATE INDEX FOR (n:N) ON (n.i)",
    "UNWIND range(0, 12999) AS i CREATE (n:N {i: i, x: i % 10})-[:R {x: i % 10}]->(n)",
    "CREATE (a:Other {x: 9})-[:S {x: 9}]->(a)",
];

const FILTER: &str = "MATCH (n:N) WHERE n.x > 5 RETURN count(*)";
const SUM: &str = "MATCH (n:N) RETURN sum(n.x)";
const GROUPS: &str = "MATCH (n:N) RETURN n.x, count(*)";
const LINKS: &str = "MATCH ()-[r:R]->() WHERE r.x > 5 RETURN count(*)";
const ENDS: &str = "MATCH ()-[r:R]->(n) RETURN type(r), n:N, count(*)";
const LAST: &str = "MATCH (n:N) WHERE n.i > 0 RETURN n.i ORDER BY n.i DESC LIMIT 3";
const JOIN: &str = "UNWIND range(20, 60) AS x MATCH (n:N {x: x}) RETURN count(*)";

/// The rows of a read behind a write in one transaction, and whether that commits behind another's statement.
fn in_transaction(runner: &Runner, write: &str, read: &str, other: &str) -> (Rows, bool) {
    let (engine, options) = (&runner.engine, RunOptions::default());
    runner.graph.warm().unwrap();
    let transaction = engine.begin(&runner.graph, options.clone()).unwrap();
    let [_, rows] = [write, read].map(|text| {
        let mut found = Collected::default();
        engine
            .run_in(&transaction, text, &Parameters::new(), &options, &mut found)
            .expect(text);
        found.rows
    });
    runner.rows(other);
    (rows, transaction.commit().is_ok())
}

#[test]
fn a_transaction_reads_what_it_will_have_committed() {
    let (runner, mut at) = (Runner::new(&GRAPH), 0);
    for write in [
        "SET n.x = 50, r.x = 50",
        "DETACH DELETE n",
        "REMOVE n:N",
        "CREATE (n)-[:R {x: 50}]->(:N {i: n.i + 20000, x: 50})",
        "CREATE (n)-[:R {x: 50}]->(m:Other {x: 50}) SET m:N",
    ] {
        for read in [FILTER, SUM, GROUPS, LINKS, ENDS, LAST, JOIN] {
            at = (at + 4_099) % 13_000;
            let write = format!("MATCH (n:N {{i: {at}}})-[r]->(n) {write}");
            let found = in_transaction(&runner, &write, read, "RETURN 1");
            assert_eq!(found, (runner.rows(read), true), "{write} {read}");
        }
    }
}

#[test]
fn a_transaction_conflicts_with_changes_of_what_it_read_and_no_others() {
    let (runner, mut at) = (Runner::new(&GRAPH), 5_000);
    for (change, disturbed) in [
        ("SET n.x = 50", &[FILTER, SUM, GROUPS, JOIN][..]),
        ("SET r.x = 50", &[LINKS, ENDS]),
        ("DELETE r", &[LINKS, ENDS]),
        ("CREATE (n)-[:R]->(n)", &[LINKS, ENDS]),
        ("REMOVE n:N", &[FILTER, SUM, GROUPS, ENDS, JOIN]),
        (
            "CREATE (:N {i: n.i + 20000})",
            &[FILTER, SUM, GROUPS, LAST, JOIN],
        ),
        ("CREATE (n)-[:S]->(:Other)", &[]),
    ] {
        for read in [FILTER, SUM, GROUPS, LINKS, ENDS, LAST, JOIN] {
            at += 1;
            let change = format!("MATCH (n:N {{i: {at}}})-[r]->(n) {change}");
            // With the same first statement it would count as the next attempt of one that lost, and be waited for.
            let write = format!("CREATE (:Other {{x: {at}}})");
            let (_, commits) = in_transaction(&runner, &write, read, &change);
            assert_eq!(commits, !disturbed.contains(&read), "{change} {read}");
        }
    }
}

#[test]
fn elements_that_the_transaction_changed_are_passed_once() {
    // No sorted page is built meanwhile, so the store counts each row that is passed.
    let runner = Runner::with_page_cache(PageCacheOptions {
        background: false,
        ..PageCacheOptions::default()
    });
    for statement in GRAPH {
        runner.rows(statement);
    }
    runner.graph.warm().unwrap();
    let text = "PROFILE MATCH (n:N) SET n.x = 1 WITH count(*) AS all MATCH (n:N) WHERE n.i >= 0 RETURN sum(n.x) - max(all)";
    let (rows, summary) = runner.run(text, &RunOptions::default()).unwrap();
    assert_eq!(rows, runner.rows("RETURN 0"));
    let reads = most_reads(&summary);
    assert!((13_000..26_000).contains(&reads), "{reads:?}");
}

#[test]
fn nodes_from_all_over_many_blocks_have_their_own_properties() {
    let runner = Runner::new(&[
        "UNWIND range(1, 5000) AS i CREATE (:Other)",
        "UNWIND range(1, 34000) AS i CREATE (:P {wide: i * i * i, town: 't' + i % 3, name: 'n' + i, some: [i][i % 7]})",
    ]);
    for change in [
        "RETURN 1",
        "MATCH (p:P) WHERE id(p) % 1000 = 0 SET p.wide = 0.5, p.town = null",
    ] {
        runner.rows(change);
        let shuffled = "MATCH (p:P) WITH p ORDER BY id(p) % 1000 LIMIT 3000";
        let values = "RETURN p.wide, p.town, p.name, p.some";
        assert_eq!(
            runner.rows(&format!("{shuffled} {values}")),
            runner.rows(&format!("{shuffled} WITH properties(p) AS p {values}"))
        );
    }
}

#[test]
fn ends_of_whole_blocks_have_their_own_labels() {
    let runner = Runner::new(&[
        "UNWIND range(0, 99) AS i CREATE (:A:B {i: i})",
        "UNWIND range(0, 99) AS i CREATE (:C {i: i})",
        "MATCH (a:A), (c:C) CREATE (a)-[:R {x: a.i + c.i}]->(c)",
    ]);
    for change in [
        "RETURN 1",
        "MATCH (c:C {i: 5}), (a:A {i: 5}) CREATE (c)-[:R {x: 500}]->(a)",
        "MATCH (c:C {i: 50}) REMOVE c:C",
        "MATCH (a:A {i: 99}) REMOVE a:B",
    ] {
        runner.rows(change);
        for (start, end) in [
            ("A", "C"),
            ("A:B", "C"),
            ("C", "A"),
            ("A", "A"),
            ("A", "None"),
        ] {
            // The plan does not begin with labels that are asked behind a limit.
            let scan = "MATCH (a)-[r:R]->(c) WHERE r.x > 9";
            let labels = format!("a:{start} AND c:{end}");
            for answer in ["count(*)", "sum(a.i - c.i)"] {
                assert_eq!(
                    runner.rows(&format!("{scan} AND {labels} RETURN {answer}")),
                    runner.rows(&format!(
                        "{scan} WITH * LIMIT 99999 WHERE {labels} RETURN {answer}"
                    )),
                    "{change} {labels}"
                );
            }
        }
    }
}

#[test]
fn texts_that_mostly_differ_are_found_like_any() {
    let runner = Runner::new(&[
        "UNWIND range(0, 12999) AS i
         CREATE (:T {i: i, text: CASE WHEN i % 9 = 0 THEN null WHEN i / 4096 = 1 THEN 't' + i % 7 ELSE 't' + i % 3000 END})",
    ]);
    for change in [
        "RETURN 1",
        "MATCH (t:T) WHERE t.i % 500 = 0 SET t.text = ['t1', null, 1][t.i % 3]",
    ] {
        runner.rows(change);
        for test in [
            "t.text = 't1'",
            "t.text < 't2'",
            "t.text ENDS WITH '1'",
            "t.i > 12200 AND t.text >= 't25'",
        ] {
            let answer = format!("WHERE {test} RETURN t.i, t.text ORDER BY t.i % 100, t.i");
            assert_eq!(
                runner.rows(&format!("MATCH (t:T) {answer}")),
                runner.rows(&format!("MATCH (t:T) WITH properties(t) AS t {answer}")),
                "{change} {test}"
            );
        }
    }
}

#[test]
fn nodes_between_gaps_have_their_own_properties() {
    let runner = Runner::new(&[
        "UNWIND range(0, 8999) AS i CREATE (:P {i: i, town: 't' + i % 3, some: [i][i % 7]})",
    ]);
    let mut left = Vec::from_iter(0..9_000);
    for distance in [1_000, 100, 64, 31, 5] {
        runner.rows(&format!("MATCH (p:P) WHERE p.i % {distance} = 0 DELETE p"));
        left.retain(|i| i % distance != 0);
        let expected = runner.rows(&format!(
            "UNWIND {left:?} AS i RETURN i, 't' + i % 3, [i][i % 7]"
        ));
        for _ in ["with changes", "with new pages"] {
            let found = runner.rows("MATCH (p:P) RETURN p.i, p.town, p.some");
            assert!(found == expected, "{distance}");
            runner.graph.clear_images();
            runner.graph.warm().unwrap();
        }
    }
}

#[test]
fn columns_of_blocks_have_what_holds_at_a_stated_time() {
    let runner = Runner::new(&[
        "UNWIND range(0, 12999) AS i CREATE (:N {i: i, x: i % 7}) VALID FROM date({year: 2000 + i % 5})",
        "MATCH (n:N) WHERE n.i % 50 = 0 DELETE n VALID FROM date('2010-01-01')",
        "MATCH (n:N) WHERE n.i % 900 = 1 AND n.i > 9000 SET n.x = 70 VALID FROM date('2005-01-01') TO date('2999-01-01')",
    ]);
    let years = [2002, 2007, 3000].map(|year| format!("FOR VALID_TIME AS OF date('{year}-06-01')"));
    for view in years.iter().map(String::as_str).chain([""]) {
        for shown in ["@.x, count(*), max(@.i)", "sum(@.x)"] {
            let [written, plain] = ["n", "coalesce(n)"]
                .map(|node| format!("{view} MATCH (n:N) RETURN {}", shown.replace('@', node)));
            assert_eq!(runner.rows(&written), runner.rows(&plain), "{written}");
        }
    }
}
