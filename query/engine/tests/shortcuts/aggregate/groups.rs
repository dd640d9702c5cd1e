//! Groups whose rows come node by node are not held until the end, and keys of a node are computed once for it.

use retrograph_engine::{QueryError, RunOptions};

use crate::shortcuts::Runner;

/// 6,000 people, of whom most know some others, also twice or themselves. Number 700 knows more than fit into a batch.
fn people() -> Runner {
    Runner::new(&[
        "UNWIND range(0, 5999) AS i CREATE (:P {i: i, name: CASE WHEN i % 50 > 0 THEN 'p' + i % 4000 END, town: i % 300})",
        "CREATE INDEX FOR (p:P) ON (p.town)",
        "MATCH (p:P) WITH collect(p) AS all UNWIND all AS a
         UNWIND range(1, CASE a.i WHEN 700 THEN 9000 ELSE a.i % 11 END) AS n
         WITH a, n, all[(a.i * 31 + n * n % 5003 / 5 * 7) % 6000] AS b CREATE (a)-[:K {n: n}]->(b)",
    ])
}

/// How rows come to a grouping, with `a`, `k` and `b`.
const STARTS: [&str; 6] = [
    "MATCH (a:P) WITH a SKIP 0 MATCH (a)-[k:K]->(b)",
    "MATCH (a:P) OPTIONAL MATCH (a)-[k:K]-(b)",
    "MATCH (a:P) WHERE a.town IN [100, 7, 100, 3] + range(20, 90) OPTIONAL MATCH (a)-[k:K]->()-[:K]->(b)",
    "MATCH (p:P) WITH p AS a CALL (a) { MATCH (a)-[k:K]->(b) RETURN k, b ORDER BY k.n DESC }",
    "MATCH (a:P) UNWIND [0, 1] AS rest OPTIONAL MATCH (a)-[k:K]->(b) WHERE b.i % 2 = rest",
    "MATCH (a:P) OPTIONAL MATCH (a)-[k:K]->(b) WITH a, b, head(collect(k)) AS k",
];

#[test]
fn ordered_groups_are_those_of_all_rows_in_their_order() {
    let runner = people();
    let groupings = [
        "a, collect(b.i), count(DISTINCT b), count(DISTINCT k), avg(k.n)",
        "b, a, count(*), max(k.n)",
        "b.town % 3, a AS x, collect(k.n)[..2], collect(DISTINCT b.name)",
        "DISTINCT b.name, a",
    ];
    for (start, grouping) in STARTS.iter().flat_map(|at| groupings.map(|by| (at, by))) {
        // A sort by nothing keeps the order, but the planner does not know that.
        let sorted = format!("{start} WITH a, k, b ORDER BY 0 * a.i RETURN {grouping}");
        let last = |text: &str| runner.plan(text).rsplit_once("Sort").unwrap().1.to_owned();
        assert!(!last(&sorted).contains("Ordered"), "{sorted}");
        let expected = runner.rows(&sorted);
        for count in [None, Some(1), Some(1_500)] {
            let limit = count.map_or(String::new(), |count| format!("LIMIT {count}"));
            let text = format!("{start} RETURN {grouping} {limit}");
            assert!(runner.plan(&text).contains("Ordered"), "{text}");
            let count = count.unwrap_or(usize::MAX).min(expected.len());
            assert!(runner.rows(&text) == expected[..count], "{text}");
        }
    }
}

#[test]
fn nodes_that_may_come_again_order_nothing() {
    let runner = people();
    for text in [
        "UNWIND [1, 2, 1] AS town MATCH (a:P {town: town})-[k:K]->(b) RETURN a, sum(k.n)",
        "MATCH (a:P) OPTIONAL MATCH (a)-[k:K]->(b) RETURN b, sum(k.n)",
        "MATCH (a:P) OPTIONAL MATCH (a)-[k:K]->(b) RETURN a.name, sum(k.n)",
        "MATCH (a:P) OPTIONAL MATCH (a)-[k:K]->(b) WITH coalesce(b, a) AS a, k RETURN DISTINCT a, k.n",
        "MATCH (a:P) OPTIONAL MATCH (a)-[k:K]->(b) SET b.x = k.n RETURN a, sum(b.x)",
        // A group that fails is to do so before anything is committed.
        "MATCH (a:P) OPTIONAL MATCH (a)-[k:K]->() WITH a, sum(k.n) AS n CALL (a, n) { SET a.n = n } IN TRANSACTIONS",
    ] {
        assert!(!runner.plan(text).contains("Ordered"), "{text}");
    }
}

#[test]
fn a_limit_ends_ordered_groups_and_what_lies_behind_it_raises_no_error() {
    let runner = people();
    let text = "MATCH (a:P) OPTIONAL MATCH (a)-[:K]->(b) RETURN a, collect(b.name) LIMIT 3";
    assert!(runner.profile(text).1 < 200);
    // An argument fails, a sum, and a step before them.
    let failures = [
        ("", "1 / (a.i - $at)"),
        ("", "CASE a.i WHEN $at THEN 9223372036854775807 END"),
        ("WITH a, 1 / (a.i - $at) AS x", "x"),
    ];
    for (at, (before, added)) in [5, 16, 17, 81, 700, 2_500]
        .iter()
        .flat_map(|at| failures.map(|of| (at, of)))
    {
        let rows = |limit: usize| {
            let text = format!(
                "MATCH (a:P) UNWIND [1, 2] AS twice {before} RETURN a, sum({added}) LIMIT {limit}"
            );
            let ran = runner.run(
                &text.replace("$at", &at.to_string()),
                &RunOptions::default(),
            );
            ran.map(|(rows, _)| rows.len()).ok()
        };
        // A group is complete when a row of the next node has come.
        let complete = at - usize::from(!before.is_empty());
        assert_eq!(
            [rows(complete), rows(complete + 1)],
            [Some(complete), None],
            "{added} at {at}"
        );
    }
}

#[test]
fn pairs_of_ends_take_the_memory_of_few_nodes() {
    let runner = people();
    let options = RunOptions {
        memory_bytes_max: Some(1_500_000),
        ..RunOptions::default()
    };
    for (pattern, grouping) in [
        ("(a)-[k]->(b)", "a, b, count(*) AS n"),
        ("(a:P)<-[k:K]-(b:P)", "a, b, sum(k.n) AS n"),
        ("(a)-[k]-(b)", "DISTINCT a, b, k.n AS n"),
    ] {
        let text = |between| {
            format!(
                "MATCH {pattern} {between} WITH {grouping} RETURN count(*), sum(n * n), sum(a.i * b.i) LIMIT 1"
            )
        };
        let (ordered, plain) = (text(""), text("WITH [a][0] AS a, k, [b][0] AS b"));
        assert_eq!(
            runner.run(&ordered, &options).expect(&ordered).0,
            runner.rows(&plain)
        );
        let refused = runner.run(&plain, &options);
        assert!(
            matches!(refused, Err(QueryError::OutOfMemory { .. })),
            "{plain}"
        );
    }
}

#[test]
fn writes_behind_ordered_groups_change_none_of_them() {
    let runner = people();
    let pairs = "MATCH (a)-[k:K]->(b) WITH a, b, collect(k) AS all";
    let count = "MATCH ()-[k:K]->() RETURN count(k)";
    let expected = runner.rows(&format!("{pairs} RETURN 2 * count(*)"));
    let text = format!("{pairs} FOREACH (k IN tail(all) | DELETE k) CREATE (b)-[:K]->(a)");
    assert!(runner.plan(&text).contains("Ordered"));
    runner.rows(&text);
    assert_eq!(runner.rows(count), expected);
}

#[test]
fn keys_of_a_node_make_the_groups_that_those_of_each_row_do() {
    let runner = people();
    runner.rows("MATCH (p:P) WHERE p.i % 3 = 0 SET p.name = 'renamed ' + p.i");
    let starts = [
        "MATCH (a:P) OPTIONAL MATCH (a)-[k:K]->(b)",
        "MATCH (b:P) OPTIONAL MATCH (b)-[k:K]-(a)",
        // The same nodes, as they are and as they were.
        "CALL { MATCH (a)-[k:K]->(b) RETURN k, b UNION ALL CALL { AS OF VERSION 3 MATCH (a)-[k:K]->(b) RETURN k, b } RETURN k, b }",
    ];
    for start in starts {
        for keys in [
            "b.name",
            "b.town",
            "b.town; toUpper(b.name); 1",
            "b; b.i % 2",
            "b.name; k.n % 2",
        ] {
            // What reads a second variable is computed for each row.
            let rows = |more: fn(&str) -> String| {
                let keys = (0..)
                    .zip(keys.split("; "))
                    .map(|(at, key)| format!("{} AS key{at}", more(key)));
                let keys = Vec::from_iter(keys).join(", ");
                runner.rows(&format!("{start} RETURN {keys}, count(*), collect(k.n)"))
            };
            assert!(
                rows(str::to_owned) == rows(|key| format!("[{key}, k][0]")),
                "{start} by {keys}"
            );
        }
    }
    let drawn = "MATCH ()-[:K]->(b) WITH b.i + toInteger(rand() * 2) / 2.0 AS key, count(*) AS n RETURN count(*) > 7000";
    assert_eq!(runner.rows(drawn), runner.rows("RETURN true"));
}

#[test]
fn paths_that_are_only_counted_are_not_built() {
    let runner = people();
    let text = |counted| {
        format!("MATCH p = (a:P {{town: 5}})-[:K*0..2]->(b) RETURN a.i % 7, count({counted})")
    };
    assert!(!runner.plan(&text("p")).contains("Project"));
    assert_eq!(runner.rows(&text("p")), runner.rows(&text("[p]")));
    let optional = "MATCH (a:P {town: 0}) OPTIONAL MATCH p = (a)-[:NONE]->() RETURN count(p)";
    assert_eq!(runner.rows(optional), runner.rows("RETURN 0"));
}

#[test]
fn counts_by_type_and_label_are_those_of_the_elements_in_each_view() {
    let runner = Runner::new(&[
        "UNWIND range(0, 299) AS i CREATE (a:A {i: i})-[:$('T' + i % 4)]->(b) WITH * WHERE i % 3 = 0 SET a:B, b:C",
        "MATCH ()-[r:T1]->() DELETE r",
        "MATCH (n:C) REMOVE n:C",
        "CREATE (:Old)-[:OLD]->(:A) VALID FROM datetime('2001-01-01') TO datetime('2002-01-01')",
    ]);
    let questions = [
        (
            "MATCH (a)-[r]->() # RETURN type(r) AS x, count(*), count(a) ORDER BY x",
            true,
        ),
        (
            "MATCH ()-[r:T0|T1|T2|NONE]->() # RETURN DISTINCT toLower(type(r)) AS x ORDER BY x",
            true,
        ),
        (
            "MATCH ()-[r]->() # RETURN count(DISTINCT type(r)), count(r)",
            true,
        ),
        ("MATCH ()-[r:NONE]->() # RETURN type(r), count(*)", true),
        (
            "MATCH (n) UNWIND labels(n) AS x # RETURN x, count(n), count(x) ORDER BY x",
            true,
        ),
        (
            "MATCH (n) UNWIND labels(n) AS x # RETURN count(DISTINCT n)",
            false,
        ),
        (
            "MATCH (n:B) UNWIND labels(n) AS x # RETURN x, count(*) ORDER BY x",
            false,
        ),
        (
            "MATCH (a)-[r]->() # RETURN type(r) AS x, max(a.i) ORDER BY x",
            false,
        ),
        (
            "MATCH ()-[r]-() # RETURN type(r) AS x, count(*) ORDER BY x",
            false,
        ),
        (
            "MATCH ()-[r]->() # WITH r, count(*) AS n RETURN type(r) AS x, sum(n) ORDER BY x",
            false,
        ),
    ];
    for (at, (question, is_stored)) in questions.into_iter().enumerate() {
        let [stored, scanned] = ["", "WITH * SKIP 0"].map(|step| question.replace('#', step));
        assert_eq!(
            runner.plan(&stored).contains("CountStore"),
            is_stored,
            "{stored}"
        );
        for view in [
            "",
            "AS OF VERSION 1",
            "FOR VALID_TIME AS OF datetime('2001-06-01')",
        ] {
            let [found, expected] =
                [&stored, &scanned].map(|text| runner.rows(&format!("{view} {text}")));
            assert_eq!(found, expected, "{view} {stored}");
        }
        let write =
            format!("MATCH (a:A {{i: {at}}}) DETACH DELETE a CREATE (:New{at})-[:NEW{at}]->()");
        let [found, expected] = runner.rows_behind(&write, [&stored, &scanned]);
        assert_eq!(found, expected, "{stored}");
    }
}
