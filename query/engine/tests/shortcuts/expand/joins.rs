//! Hash joins.

use retrograph_engine::RunOptions;
use retrograph_graph::PageCacheOptions;

use crate::shortcuts::{Runner, most_reads, most_rows};

const NODES: [&str; 3] = [
    "UNWIND range(0, 299) AS i CREATE (:N {i: i, k: i % 100, s: 'Name' + i % 150})",
    "UNWIND [7.0, '7', [7], [7.0], 0.0 / 0.0, -0.0, null] AS k CREATE (:N:Odd {i: -1, k: k, s: 1})",
    "MATCH (n:N) WHERE n.i % 9 = 0 SET n.k = n.k + 1",
];

/// A query with the conditions between `<<` and `>>` as they are, and hidden in an expression.
pub(crate) fn spellings(text: &str) -> [String; 2] {
    [("", ""), ("coalesce(", ", false)")]
        .map(|(open, close)| text.replace("<<", open).replace(">>", close))
}

#[test]
fn a_join_gives_the_rows_of_the_scan_in_their_order() {
    let runner = Runner::new(&NODES);
    for rest in [
        "MATCH (b:N) WHERE <<b.k = a.k>> RETURN id(a), id(b)",
        "MATCH (b) WHERE <<a.i < b.i AND a <> b AND a.k = b.k>> RETURN id(a), id(b)",
        "MATCH (b:N) WHERE <<b.i % 2 = a.i % 2 AND b.s = a.s>> RETURN id(a), id(b)",
        "MATCH (b:N) WHERE <<b.i >= 0 AND toLower(b.s) = 'name' + a.i>> RETURN id(a), id(b)",
        "OPTIONAL MATCH (b:N) WHERE <<b.k = a.i>> RETURN id(a), id(b)",
        "RETURN EXISTS { (b:N) WHERE <<b.k = a.i>> }",
        "CALL (a) { MATCH (b:N) WHERE <<b.k = a.i>> RETURN max(b.i) AS last } RETURN last",
        "CALL (a) { AS OF VERSION 1 MATCH (b:N) WHERE <<b.k = a.k>> RETURN b } RETURN id(a), b.i",
    ] {
        let [joined, scanned] =
            spellings(&format!("MATCH (a:N) {rest}")).map(|text| runner.profile(&text));
        assert_eq!(joined.0, scanned.0, "{rest}");
        assert!(
            !joined.0.is_empty() && joined.1 * 10 < scanned.1,
            "{rest}: {}",
            joined.1
        );
    }
}

#[test]
fn a_join_fails_where_the_scan_does() {
    let runner = Runner::new(&NODES);
    for (rest, is_answered) in [
        ("<<b.i = 200 / (200 - i)>> RETURN b.i", false),
        ("<<b.i = 200 / (200 - i)>> RETURN b.i LIMIT 150", true),
        (
            "<<b.i < 200 / (200 - i) AND b.s = 'Name' + i>> RETURN b.i",
            false,
        ),
        ("<<b.i = i AND toLower(b.s) = 'name' + i>> RETURN b.i", true),
        (
            "<<b.i = 200 - i AND toLower(b.s) = 'name' + i>> RETURN b.i",
            false,
        ),
    ] {
        let texts = spellings(&format!(
            "UNWIND range(0, 299) AS i MATCH (b:N) WHERE {rest}"
        ));
        let [joined, scanned] = texts.map(|text| {
            runner
                .run(&text, &RunOptions::default())
                .ok()
                .map(|(rows, _)| rows)
        });
        assert_eq!(joined, scanned, "{rest}");
        assert_eq!(joined.is_some(), is_answered, "{rest}");
    }
}

#[test]
fn a_join_sees_the_writes_that_a_seek_does() {
    let find = "MATCH (n:N {k: i * 7 % 130})";
    for write in [
        "MERGE (n:N {k: i % 170}) ON CREATE SET n.i = i ON MATCH SET n.i = n.i + 1".to_owned(),
        "MERGE (n:N {k: i % 170}) ON MATCH SET n.k = i * 7 % 170".to_owned(),
        "MERGE (n:N {k: i % 170}) SET n.k = i * 7 % 170".to_owned(),
        "FOREACH (k IN [i, i + 1] | MERGE (n:N {k: k % 170}) SET n.k = k * 7 % 170)".to_owned(),
        "MERGE (n:N {k: i % 170}) VALID FROM date('1990-01-01')".to_owned(),
        "MERGE (n:N {k: i % 70}) VALID FROM date({year: 1990 - i / 100})".to_owned(),
        format!("{find} SET n.k = i % 130"),
        format!("CALL (i) {{ {find} SET n.k = (n.i + i) % 130 }}"),
        format!("CALL (i) {{ {find} REMOVE n:N CREATE (:N {{i: n.i, k: (n.i + i) % 130}}) }}"),
        format!("CALL (i) {{ {find} CREATE (:N {{i: n.i, k: (n.i + i) % 130}}) DELETE n }}"),
        format!("CALL (i) {{ {find} SET n.k = (n.i + i) % 130 }} IN TRANSACTIONS OF 100 ROWS"),
    ] {
        let [joined, sought] = ["RETURN 1", "CREATE INDEX FOR (n:N) ON (n.k)"].map(|index| {
            let runner = Runner::new(&[index, NODES[0]]);
            let (_, most) = runner.profile(&format!("UNWIND range(0, 399) AS i {write}"));
            assert!(most < 20_000, "{write}: {most}");
            runner.rows("MATCH (n) RETURN n:N AS is, n.i, n.k ORDER BY is, n.i, n.k")
        });
        assert_eq!(joined, sought, "{write}");
    }
}

#[test]
fn without_memory_for_a_table_the_scan_goes_on() {
    let runner = Runner::new(&NODES);
    let text = "PROFILE MATCH (a:N) MATCH (b:N {k: a.k}) RETURN count(*)";
    let options = RunOptions {
        memory_bytes_max: Some(8_000),
        ..RunOptions::default()
    };
    let (rows, summary) = runner.run(text, &options).unwrap();
    assert_eq!((rows, most_rows(&summary)), (runner.rows(text), 307 * 307));
}

#[test]
fn duplicates_are_joined_though_an_index_has_their_order() {
    let runner = Runner::new(&["CREATE INDEX FOR (n:N) ON (n.i)", NODES[0]]);
    let (rows, most) =
        runner.profile("MATCH (a:N), (b:N) WHERE a.i < b.i AND a.s = b.s RETURN a.i");
    assert_eq!(rows.len(), 150);
    assert!(most < 5_000, "{most}");
}

/// With two relationships for each node.
fn linked() -> Runner {
    let links = "MATCH (a:N) UNWIND [1, 7] AS step MATCH (b:N {i: (a.i * step + 5) % 300}) CREATE (a)-[:R {k: a.k, step: step}]->(b)";
    Runner::new(&[
        NODES[0],
        NODES[1],
        links,
        NODES[2],
        "CREATE INDEX FOR (n:N) ON (n.i)",
    ])
}

#[test]
fn patterns_and_subqueries_are_joined_with_the_same_rows_in_the_same_order() {
    let runner = linked();
    for rest in [
        "MATCH (b)-[r]->() WHERE <<r.k = a.k>> RETURN id(own), id(r), b.i",
        "MATCH (b)-[r]-() WHERE <<r.k = a.k AND NOT r = own AND b.i < a.i>> RETURN id(own), id(r)",
        "OPTIONAL MATCH ()-[r]->() WHERE <<r.k = a.i>> RETURN id(own), id(r)",
        "RETURN COUNT { ()-[r]->() WHERE <<r.k = a.i>> }",
        "MATCH (b:N WHERE b.i IN [1, 2, 3])-[*..5]->(c) WHERE <<c.s = a.s>> RETURN id(own), b.i, c.i",
        "CALL () { MATCH (b:N) RETURN b.s AS s, collect(b) AS all } WITH * WHERE <<s = a.s>> RETURN id(own), all",
    ] {
        let texts = spellings(&format!("MATCH (a:N)-[own]-() WITH a, own SKIP 0 {rest}"));
        let [joined, walked] = texts.map(|text| runner.profile(&text));
        assert_eq!(joined.0, walked.0, "{rest}");
        assert!(
            !joined.0.is_empty() && joined.1 * 4 < walked.1,
            "{rest}: {} and {}",
            joined.1,
            walked.1
        );
    }
}

#[test]
fn joined_patterns_of_one_match_share_no_relationship() {
    let runner = linked();
    let [joined, walked] = spellings(
        "MATCH (a:N)--()--()--()--(x), (b:N)--()--()--()--(y) WHERE a.i IN [1, 2, 3, 4] AND b.i IN [1, 2, 6, 7] AND <<x.k = y.k>>
         RETURN a.i, b.i, count(*), sum(x.i * y.i) ORDER BY a.i, b.i",
    ).map(|text| runner.profile(&text));
    assert_eq!(joined.0, walked.0);
    assert!(joined.1 * 3 < walked.1, "{} and {}", joined.1, walked.1);
}

#[test]
fn a_subquery_that_reads_nothing_of_its_row_is_kept_unless_it_may_answer_otherwise() {
    let runner = linked();
    for (subquery, values, is_kept) in [
        ("() { MATCH (b:N) RETURN sum(b.i) AS value }", 1, true),
        (
            "() { AS OF VERSION 1 MATCH (b:N) RETURN b AS value ORDER BY b.s LIMIT 2 }",
            2,
            true,
        ),
        (
            "() { MATCH (b:N) WITH rand() AS drawn RETURN sum(drawn) AS value }",
            300,
            false,
        ),
        (
            "(i) { MATCH (b:N) RETURN sum(b.i) + i AS value }",
            300,
            false,
        ),
        (
            "() { CALL () { MATCH (b:N) RETURN sum(b.i) AS value } CREATE (:N {i: 1}) RETURN value }",
            300,
            false,
        ),
    ] {
        let (rows, most) = runner.profile(&format!(
            "UNWIND range(1, 300) AS i CALL {subquery} RETURN DISTINCT value"
        ));
        assert_eq!((rows.len(), most < 9_000), (values, is_kept), "{subquery}");
    }
}

#[test]
fn a_joined_pattern_fails_writes_and_does_without_memory_as_a_walked_one() {
    for (rest, memory_bytes_max, is_answered) in [
        (
            "MATCH ()-[r]->() WHERE <<r.k = 400 / (400 - i)>> RETURN id(r)",
            None,
            false,
        ),
        (
            "MATCH ()-[r]->() WHERE <<r.k = 400 / (400 - i)>> RETURN id(r) LIMIT 1500",
            None,
            true,
        ),
        (
            "MATCH ()-[r]->() WHERE <<r.k = 20 + i AND 1 / r.k = 0>> RETURN id(r)",
            None,
            true,
        ),
        (
            "MATCH ()-[r]->() WHERE <<r.k = i % 100>> RETURN count(*)",
            Some(8_000),
            true,
        ),
        (
            "MATCH ()-[r]->() WHERE <<r.k = i % 100>> SET r.k = i % 7 RETURN id(r)",
            None,
            true,
        ),
        (
            "CALL (i) { MATCH ()-[r]->() WHERE <<r.k = i % 100>> SET r.k = (id(r) + i) % 100 RETURN r } RETURN id(r)",
            None,
            true,
        ),
    ] {
        let options = RunOptions {
            memory_bytes_max,
            ..RunOptions::default()
        };
        let texts = spellings(&format!("UNWIND range(0, 499) AS i {rest}"));
        let [joined, walked] =
            texts.map(|text| linked().run(&text, &options).ok().map(|(rows, _)| rows));
        assert_eq!(joined, walked, "{rest}");
        assert_eq!(joined.is_some(), is_answered, "{rest}");
    }
}

#[test]
fn a_table_is_given_up_that_would_take_for_ever() {
    // No row lets the walk begin, and no trail would come to the table.
    let rows = linked().rows("UNWIND range(1, 5000) AS i MATCH (b:N {i: 1}) WHERE b.k < -i MATCH (b)-[*]-(c {s: 'none'}) WHERE c.k = i RETURN c");
    assert!(rows.is_empty());
}

#[test]
fn nodes_of_computed_labels_are_joined_each_with_their_own() {
    let runner = Runner::new(&NODES[..1]);
    let (_, most) = runner
        .profile("UNWIND range(0, 2999) AS i MERGE (n:$(['N', 'M', ['O']][i % 3]) {i: i % 500})");
    assert!(most < 40_000, "{most}");
    assert_eq!(
        runner.rows(
            "MATCH (n) RETURN labels(n)[0] AS label, count(*), count(DISTINCT n.i) ORDER BY label"
        ),
        runner.rows("UNWIND ['M', 'N', 'O'] AS label RETURN label, 500 AS nodes, 500 AS values")
    );
}

#[test]
fn what_rows_find_from_the_same_node_or_in_the_same_list_is_joined() {
    let runner = linked();
    for (shared, found) in [
        ("a", "MATCH (a)--()--()--()--()--(b)"),
        ("a", "MATCH (a)-[*..7]->(b)"),
        (
            "a, COLLECT { MATCH (n:N) WHERE n.i > a.i RETURN n } AS all",
            "UNWIND all AS b WITH *",
        ),
    ] {
        let [joined, walked] = spellings(&format!(
            "MATCH (a:N WHERE a.i IN [1, 2, 30]) CALL (a) {{
               WITH {shared} UNWIND range(0, 999) AS i {found} WHERE <<b.k = i % 100>> RETURN i, b SKIP 0
             }} RETURN a.i, i, b.i"
        )).map(|text| runner.profile(&text));
        assert_eq!(joined.0, walked.0, "{found}");
        assert!(
            !joined.0.is_empty() && joined.1 * 4 < walked.1,
            "{found}: {} and {}",
            joined.1,
            walked.1
        );
    }
}

#[test]
fn nodes_that_are_not_connected_are_each_tested_before_the_next_is_scanned() {
    let runner = Runner::new(&NODES[..1]);
    for conditions in [
        "a.i = row.a AND b.i = row.b",
        "b.i = row.b AND a.i = row.a",
        "a.i = row.a AND b.i = a.k + 1",
    ] {
        let (rows, most) = runner.profile(&format!("UNWIND [i IN range(1, 99) | {{a: i, b: i + 1}}] AS row MATCH (a:N), (b:N) WHERE {conditions} RETURN a"));
        assert!(rows.len() == 99 && most < 9_000, "{conditions}: {most}");
    }
}

#[test]
fn a_query_of_many_clauses_does_not_run_out_of_stack() {
    let runner = Runner::new(&["CREATE (:N {i: 1})"]);
    for clause in [
        "CALL () { RETURN 1 AS x# }",
        "OPTIONAL MATCH (x#:N {i: i})",
        "CALL (i) { RETURN i AS x# UNION RETURN i AS x# }",
    ] {
        let clauses =
            Vec::from_iter((0..300).map(|number| clause.replace('#', &number.to_string())));
        let text = format!("UNWIND range(1, 100) AS i {} RETURN i", clauses.join(" "));
        assert_eq!(runner.rows(&text).len(), 100, "{clause}");
    }
}

#[test]
fn a_few_nodes_are_connected_with_a_hub_without_reading_its_rows() {
    let runner = Runner::with_page_cache(PageCacheOptions {
        misses: u32::MAX / 16,
        background: false,
        ..PageCacheOptions::default()
    });
    runner.rows(
        "CREATE (hub:Hub) WITH hub UNWIND range(1, 5000) AS i CREATE (:N {i: i})-[:R]->(hub)",
    );
    runner.rows("MATCH (n:N) WHERE n.i <= 4 SET n:Few");
    for pattern in [
        "(n)-[:R]->(hub)",
        "(hub)<-[:R]-(n)",
        "(n)-->(hub)",
        "(hub)-[:R|S]-(n)",
    ] {
        let text =
            format!("PROFILE MATCH (hub:Hub), (n:Few) WITH * SKIP 0 MATCH {pattern} RETURN n");
        let (rows, summary) = runner.run(&text, &RunOptions::default()).unwrap();
        assert_eq!(rows.len(), 4, "{pattern}");
        assert!(
            most_reads(&summary) < 200,
            "{pattern}: {}",
            most_reads(&summary)
        );
    }
}

/// With lists that repeat an item, and with one that is no list.
fn listed() -> Runner {
    let runner = linked();
    runner.rows(
        "MATCH (n:N) WHERE n.i % 7 > 0 SET n.l = [n.i, n.i * 3 % 300, n.i, 1000.0][..n.i % 4], n.names = [n.s, 'N' + n.i]",
    );
    runner.rows("MATCH (n:N) SET n.wrong = CASE n.i WHEN 250 THEN 1 ELSE [n.i] END");
    runner.rows("MATCH (n:N)-[r]->() SET r.l = n.l");
    runner
}

#[test]
fn lists_and_arms_are_joined_with_the_same_rows_in_the_same_order() {
    let runner = listed();
    for test in [
        "a.i IN b.l",
        "b.k IN a.l",
        "toFloat(a.i) IN b.l AND b.k <> a.k",
        "a.i IN b.l AND b.i % 2 = a.i % 2",
        "any(x IN a.l WHERE x IN b.l)",
        "any(x IN b.names WHERE toLower(x) = 'n' + a.i)",
        "any(x IN a.l WHERE any(y IN b.l WHERE x + 1 = y))",
        "a.i < b.i AND (a.k = b.k OR a.s = b.s)",
        "(b.k = a.i OR b.k = a.k OR a.s IN b.names OR b.k = 7)",
        "(b.k = a.k AND b.i > a.i AND a.i % 2 = 0 OR NOT b.s STARTS WITH a.s AND b.k = a.i)",
    ] {
        for pattern in ["(b)", "()-[b]->()"] {
            let text = format!(
                "MATCH (a:N) WITH a SKIP 0 OPTIONAL MATCH {pattern} WHERE <<{test}>> RETURN id(a), id(b)"
            );
            let [joined, scanned] = spellings(&text).map(|text| runner.profile(&text));
            assert!(joined.0 == scanned.0, "{text}");
            assert!(joined.1 * 3 < scanned.1, "{text}: {}", joined.1);
        }
    }
}

#[test]
fn lists_and_arms_fail_where_the_scan_does() {
    let runner = listed();
    for (rest, is_answered) in [
        ("<<a.i IN b.wrong>> RETURN b.i", false),
        ("<<b.k IN a.wrong>> RETURN b.i", false),
        ("<<b.k IN a.wrong>> RETURN b.i LIMIT 200", true),
        ("<<(b.k = a.k OR b.k = 1 / (250 - a.i))>> RETURN b.i", false),
        (
            "<<(b.k = a.k OR b.none = a.k AND a.wrong)>> RETURN b.i",
            false,
        ),
        (
            "<<(b.k = a.k OR b.k = a.i AND b.i / (a.i + 9) > 1)>> RETURN b.i",
            true,
        ),
        (
            "<<any(x IN a.l WHERE b.k = 1 / (x - 250))>> RETURN b.i",
            false,
        ),
        ("<<b.k IN range(a.i, 2 * a.i)>> RETURN b.i", true),
    ] {
        let texts = spellings(&format!(
            "MATCH (a:N) WITH a SKIP 0 MATCH (b:N) WHERE {rest}"
        ));
        let [joined, scanned] = texts.map(|text| {
            let answer = runner.run(&text, &RunOptions::default());
            answer.ok().map(|(rows, _)| rows)
        });
        assert!(joined == scanned, "{rest}");
        assert_eq!(joined.is_some(), is_answered, "{rest}");
    }
}

#[test]
fn a_join_by_lists_follows_own_writes() {
    let text = "UNWIND range(0, 399) AS i CALL (i) { MATCH (n:N) WHERE <<i % 90 IN n.l>> SET n.l = tail(n.l) + (n.i + i) % 90 }";
    let [joined, scanned] = spellings(text).map(|text| {
        let runner = listed();
        let (_, most) = runner.profile(&text);
        (runner.rows("MATCH (n) RETURN n.l"), most)
    });
    assert!(
        joined.0 == scanned.0 && joined.1 * 5 < scanned.1,
        "{}",
        joined.1
    );
}

#[test]
fn duplicates_by_either_key_are_joined() {
    let runner = Runner::new(&["CREATE INDEX FOR (n:N) ON (n.i)", NODES[0]]);
    let text =
        "MATCH (a:N), (b:N) WHERE a.i < b.i AND (a.s = b.s OR a.k = b.k) RETURN collect(a.i)";
    let most = runner.profile(text).1;
    assert!(most < 8_000, "{most}");
}

#[test]
fn no_condition_fails_for_a_node_that_a_range_left_out() {
    let runner = Runner::new(&[
        "CREATE INDEX FOR (n:N) ON (n.i)",
        "UNWIND range(1, 200) AS i CREATE (:N {i: i, l: [i - 1], s: 's', is: true})",
        "CREATE (:N {l: 1, s: 1, is: 1})",
    ]);
    for range in ["a.i < b.i", "a.i + 1 <= b.i"] {
        for other in ["a.i > 0", "b.is", "toLower(b.s) = 's'"] {
            for order in [
                [0, 1, 2],
                [0, 2, 1],
                [1, 0, 2],
                [1, 2, 0],
                [2, 0, 1],
                [2, 1, 0],
            ] {
                let tests = order.map(|at| [range, other, "a.i IN b.l"][at]);
                let text = format!(
                    "MATCH (a:N) WITH a SKIP 0 MATCH (b:N) WHERE {} RETURN count(*)",
                    tests.join(" AND ")
                );
                assert_eq!(runner.rows(&text), runner.rows("RETURN 199"), "{text}");
            }
        }
    }
}
