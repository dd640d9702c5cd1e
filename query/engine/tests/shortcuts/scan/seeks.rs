//! Indexes for the first rows of an order, and for OR.

use retrograph_engine::RunOptions;

use crate::shortcuts::Runner;

/// The first version with all nodes is 6.
const HISTORY: [&str; 9] = [
    "CREATE INDEX FOR (n:N) ON (n.x)",
    "CREATE INDEX FOR (n:N) ON (n.s)",
    "CREATE INDEX FOR (n:M) ON (n.x)",
    "CREATE INDEX FOR (n:M) ON (n.part, n.y)",
    "CREATE INDEX FOR ()-[r:R]-() ON (r.x)",
    "UNWIND range(0, 2999) AS i WITH i, i * 7919 % 500 AS x
     CREATE (:N {i: i, x: x, s: 'v' + i % 700})-[:R {i: i, x: x}]->(:M {i: i, x: x, y: x, part: i % 2})",
    "MATCH (n:N) WHERE n.i % 7 = 0 DETACH DELETE n",
    "MATCH (n:N) WHERE n.i % 5 = 0 SET n.x = n.x + 3.0, n:M",
    "UNWIND ['text', [1], true, 0.0 / 0.0, date('2026-01-10'), null] AS x CREATE (:N {i: -1, x: x, s: 'v7'})",
];

#[test]
fn a_seek_ends_with_the_first_rows_of_the_whole_order() {
    let runner = Runner::new(&HISTORY);
    let own = "MATCH (n:N) WHERE n.x IN [4, 5, 498] SET n.x = 502 - n.x WITH count(*) AS changed";
    for before in ["", "AS OF VERSION 6", own] {
        for query in [
            "MATCH (n:N) WHERE n.x > 3 RETURN n.i ORDER BY n.x",
            "MATCH (n:N) WHERE 3 <= n.x < 499 AND n.i % 3 > 0 RETURN n.i, n.x AS x ORDER BY x",
            "MATCH (n:N) WHERE n.x IS NOT NULL RETURN id(n) ORDER BY n.x",
            "MATCH (n:N) WHERE n.s STARTS WITH 'v' MATCH (n)-->(m) RETURN m.i ORDER BY n.s",
            "MATCH (n:M) WHERE n.part IN [0, 1] AND n.y > 3 RETURN n.i ORDER BY n.y",
            "MATCH ()-[n:R]->() WHERE n.x > 3 RETURN n.i ORDER BY n.x",
            "UNWIND [9, 3] AS least MATCH (n:N) WHERE n.x > least RETURN least, n.i ORDER BY n.x",
        ] {
            for order in ["", "DESC", "DESC, n.i DESC"] {
                for (skip, limit) in [(0, 1), (29, 4), (0, 700)] {
                    let (first, most) = runner.profile(&format!(
                        "{before} {query} {order} SKIP {skip} LIMIT {limit}"
                    ));
                    // What was an own write is committed by now.
                    let view = if before == own { "" } else { before };
                    let whole = runner.rows(&format!("{view} {query} {order}"));
                    assert_eq!(first, whole[skip..][..limit], "{before} {query} {order}");
                    assert!(
                        limit > 4 || most < 1_000,
                        "{before} {query} {order}: {most}"
                    );
                }
            }
        }
    }
}

#[test]
fn the_arms_of_an_or_are_sought_and_find_each_node_once() {
    let runner = Runner::new(&HISTORY);
    for (node, condition, is_sought) in [
        ("n:N", "n.x = 7 OR n.x = 7.0 OR n.x = null OR n.x = 8", true),
        ("n:N", "n.x = row.x OR n.s = row.s", true),
        (
            "n:N:M",
            "n.x IN [8, 13] AND n.i > 900 OR n.s = 'v5' OR id(n) = 10",
            true,
        ),
        ("n", "(n:N OR n:M) AND n.x = row.x", true),
        ("n", "n:N AND n.s = 'v5' OR n:M AND n.x = 98", true),
        ("n:N", "n.x = 7 OR n.i = 8", false),
        (
            "n:N",
            "n.i > 0 AND (n.s = 'v7' AND n.x / 2 > 0 OR n.x = 8)",
            false,
        ),
    ] {
        let [sought, scanned] = [condition.to_owned(), format!("coalesce({condition}, false)")].map(|condition| {
            runner.profile(&format!(
                "UNWIND [{{x: 98, s: 'v5'}}, {{s: 'v7'}}, {{}}] AS row OPTIONAL MATCH ({node}) WHERE {condition}
                 RETURN row, id(n) AS id ORDER BY row, id"
            ))
        });
        assert_eq!(sought.0, scanned.0, "{condition}");
        assert!(sought.0.len() > 3, "{condition}");
        assert_eq!(sought.1 < 200, is_sought, "{condition}");
    }
}

#[test]
fn an_index_serves_an_or_and_the_first_rows_of_an_order() {
    let runner = Runner::new(&HISTORY);
    for text in [
        "MATCH (n:N) WHERE n.x = 8 OR n.x = 7 RETURN collect(n.i)",
        "MATCH (n:N) WHERE n.x IS NOT NULL RETURN n.i ORDER BY n.x LIMIT 1",
    ] {
        assert!(runner.profile(text).1 <= 2_000, "{text}");
    }
}

#[test]
fn a_pattern_begins_at_the_nodes_of_a_list() {
    let runner = Runner::new(&HISTORY);
    let [sought, scanned] = ["a IN some", "coalesce(a IN some)"].map(|condition| {
        runner.profile(&format!(
            "MATCH (n:N {{x: 7}}) WITH collect(n) + collect(n) + [null, 1] AS some
             MATCH (a)-->(b) WHERE {condition} RETURN b.i ORDER BY b.i"
        ))
    });
    assert_eq!(sought.0, scanned.0);
    assert!(!sought.0.is_empty() && sought.1 < 20);
}

#[test]
fn the_nodes_of_two_lists_are_not_paired() {
    let runner = Runner::new(&[
        "CREATE CONSTRAINT FOR (n:N) REQUIRE n.i IS UNIQUE",
        "UNWIND range(0, 299) AS i CREATE (:N {i: i})",
        "MATCH (a:N) UNWIND range(1, 30) AS k MATCH (b:N {i: (a.i + k) % 300}) CREATE (a)-[:R]->(b)",
    ]);
    for of in ["#.i", "id(#)", "elementId(#)", "#"] {
        let [n, a, b] = ["n", "a", "b"].map(|node| of.replace('#', node));
        let text = format!(
            "MATCH (n:N) WITH collect({n}) AS some MATCH (a:N)-->(b:N) WHERE {a} IN some AND {b} IN some RETURN count(*)"
        );
        assert_eq!(
            runner.profile(&text),
            (runner.rows("RETURN 9000"), 9_000),
            "{of}"
        );
    }
}

#[test]
fn what_is_no_list_fails_behind_in_as_it_does_in_a_scan() {
    let runner = Runner::new(&["CREATE (:N)-[:R]->(:N)"]);
    for sought in ["a", "id(a)", "elementId(a)", "r", "id(r)", "elementId(r)"] {
        for (value, is_answered) in [
            ("'x'", false),
            ("999999", false),
            ("{}", false),
            ("null", true),
            ("['x']", true),
        ] {
            let text = format!(
                "WITH {{some: {value}}} AS given MATCH (a)-[r]->() WHERE {sought} IN given.some RETURN a"
            );
            assert_eq!(
                runner.run(&text, &RunOptions::default()).is_ok(),
                is_answered,
                "{text}"
            );
        }
    }
}

#[test]
fn a_pattern_begins_at_the_relationships_of_a_list() {
    let runner = Runner::new(&HISTORY);
    let [sought, scanned] = ["r IN some", "coalesce(r IN some)"].map(|condition| {
        runner.profile(&format!(
            "MATCH (:N {{x: 7}})-[r]->() WITH collect(r) + collect(r) + [null, 1] AS some
             MATCH (a)-[r]-(b) WHERE {condition} RETURN a.i, b.i ORDER BY a.i, b.i"
        ))
    });
    assert_eq!(sought.0, scanned.0);
    assert!(!sought.0.is_empty() && sought.1 < 40);
}

#[test]
fn a_range_of_time_begins_at_an_id_or_a_whole_key() {
    let runner = Runner::new(&[
        "CREATE INDEX FOR (a:A) ON (a.k)",
        "CREATE INDEX FOR (a:A) ON (a.x, a.y)",
        "CREATE INDEX FOR ()-[r:R]-() ON (r.k)",
        "UNWIND range(1, 9) AS k CREATE (:A {k: k, x: k, y: k})-[:R {k: k}]->()",
    ]);
    for (test, is_sought) in [
        ("a.k = 1", true),
        ("a.k IN [1]", true),
        ("id(a) = 0", true),
        ("id(r) = 0", true),
        ("r.k = 1", true),
        ("r.k IN [1]", true),
        ("a.y = 1 AND 1 = a.x", true),
        ("a.x = 1", false),
    ] {
        let text =
            format!("FOR SYSTEM_TIME ALL MATCH (a:A)-[r:R]->() WHERE {test} RETURN collect(a.k)");
        assert_eq!(runner.plan(&text).contains(" BY "), is_sought, "{test}");
    }
}

#[test]
fn rows_with_the_same_list_each_get_what_it_finds() {
    let runner = Runner::new(&HISTORY);
    for list in ["[7, null, 3, 7.0, 'text']", "range(0, 200)", "[]", "null"] {
        // The second reads the row.
        let [shared, each] = ["list", "coalesce(list, [[i]][1])"].map(|sought| {
            let text = format!(
                "WITH {list} AS list UNWIND range(1, 40) AS i WITH * SKIP 0 MATCH (n:N) WHERE n.x IN {sought} RETURN i, id(n)"
            );
            assert!(runner.plan(&text).contains("SeekNodes"), "{text}");
            runner.rows(&text)
        });
        assert!(shared == each, "{list}");
    }
}
