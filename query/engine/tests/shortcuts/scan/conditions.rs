//! Patterns that begin where a condition says: at a pattern within it, at each arm of an OR, or in a later clause.

use crate::shortcuts::Runner;

/// Some relationships are parallel, some loops, and some end at other nodes.
const GRAPH: [&str; 5] = [
    "CREATE CONSTRAINT FOR (n:N) REQUIRE n.i IS UNIQUE",
    "CREATE INDEX FOR ()-[r:K]-() ON (r.k)",
    "UNWIND range(0, 1999) AS i CREATE (:N {i: i, odd: CASE i % 3 WHEN 0 THEN null ELSE i % 2 = 1 END})",
    "UNWIND range(0, 5999) AS k MATCH (a:N {i: k / 3}), (b:N {i: k * 7 % 1999}) CREATE (a)-[:K {k: k}]->(b)",
    "MATCH (a:N {i: 7}), (b:N {i: 8}) SET b:M
     CREATE (a)-[:K {k: -1}]->(b), (a)-[:K {k: -2}]->(b), (b)-[:K {k: -3}]->(a), (a)-[:K {k: -4}]->(a), (:Other)-[:K]->(a), (b)-[:L]->(a)",
];

const ROWS: &str =
    "UNWIND [{x: 7, y: 8}, {x: 8, y: 8}, {x: 7}, {}] AS row OPTIONAL MATCH (c:N {i: row.y})";

/// Compares a condition with the same in words that leave no shortcut, also behind a write and in the past.
fn compare(runner: &Runner, (pattern, shown): (&str, &str), condition: &str, is_sought: bool) {
    let [usual, plain] = [condition.to_owned(), format!("CASE WHEN {condition} THEN true END")].map(|condition| {
        format!("{ROWS} OPTIONAL MATCH {pattern} WHERE {condition} RETURN row, {shown} AS found ORDER BY row, found")
    });
    let (rows, most) = runner.profile(&usual);
    assert_eq!(rows, runner.rows(&plain), "{usual}");
    assert!(rows.len() > 4, "{usual}");
    assert_eq!(most < 500, is_sought, "{}", runner.plan(&usual));
    let version = runner.graph.latest().0;
    let write =
        "MATCH (a:N {i: 7}), (b:N {i: 900}) CREATE (b)-[:K {new: true}]->(a)-[:K {new: true}]->(b)";
    let [own, expected] = runner.rows_behind(write, [&usual, &plain]);
    assert_eq!(own, expected, "{usual}");
    assert_eq!(
        runner.rows(&format!("AS OF VERSION {version} {usual}")),
        rows
    );
    runner.rows("MATCH ()-[r:K {new: true}]->() DELETE r");
}

#[test]
fn each_arm_of_an_or_has_its_own_start_and_each_match_comes_once() {
    let runner = Runner::new(&GRAPH);
    for pattern in [
        "(a:N)-[r]->(b:N)",
        "(a:N)-[r:K]-(b:N)",
        "p = (a:N)-[r:K]->()<-[:K]-(b:N)",
    ] {
        for (condition, is_sought) in [
            ("a.i = 7 OR b.i = 7", true),
            ("a.i = row.x OR b.i = row.y", true),
            (
                "a.i = 7 AND b.i > 8 OR b.i = 7 AND a.odd = true OR a.i IN [7, 8] AND NOT b.odd = true",
                true,
            ),
            (
                "a.i = row.x AND b.i <> row.y OR b.i = row.x AND a.i <> row.y",
                true,
            ),
            (
                "b.i > 0 AND (a.i = 7 OR b.i = 7 AND a:M) AND 100 / b.i >= 0",
                true,
            ),
            ("id(a) = 7 OR b.i = 8 AND NOT (b)-[:L]->(:Other)", true),
            ("a.i = 7 OR b.odd = true", false),
            ("a.i = 7 OR b.i = 7 AND 1 / b.i = 0", false),
        ] {
            compare(
                &runner,
                (pattern, "[id(a), id(r), id(b)]"),
                condition,
                is_sought,
            );
        }
    }
    let shown = ("(a:N)-[r:K]->(b)", "[id(a), id(r), id(b)]");
    compare(&runner, shown, "a.i = 7 OR r.k = 100", true);
}

#[test]
fn a_node_is_found_by_the_pattern_that_it_has_to_have() {
    let runner = Runner::new(&GRAPH);
    for (condition, is_sought) in [
        ("(a)-[:K]->(:N {i: 7})", true),
        ("(a)--(c)", true),
        ("(a)-->(:M)", true),
        (
            "EXISTS { (a)<-[r]-(b:N) WHERE b.i = row.x AND r.k <> -1 AND a <> b }",
            true,
        ),
        ("EXISTS { MATCH (a)-[:K]-(b:N) WHERE b.i IN [7, 8] }", true),
        ("EXISTS { (a)-[:K]-(b) WHERE id(b) = 7 }", true),
        ("EXISTS { (a)-[:K]->()<-[:K]-(:N {i: 900}) }", true),
        (
            "EXISTS { MATCH (a)-[:K]->(b) MATCH (b)<-[:K]-(:N {i: 900}) }",
            false,
        ),
        (
            "COUNT { (a)-[:K]->(:N {i: 7}) } > 0 AND 100 / (a.i - 1) < 500",
            true,
        ),
        ("size([(a)-[:K]->(b:N {i: 7}) | b]) >= 1", true),
        ("(a)-[:K]->(:N {i: 7}) OR (a)<--(c) OR a.i = 8", true),
        ("COUNT { (a)-[:K]->(:N {i: 8}) } > 1 OR a.i < 3", false),
        ("EXISTS { MATCH (a)-[:K]->(b:N {i: 7}) RETURN b.i }", true),
        ("(a)-[:K*..3]->(:N {i: 7})", true),
        ("(a)<-[*0..2]-(c) OR (a)-[*1..2]-(:N {i: 900})", true),
        (
            "EXISTS { (a)-[rs:K*]->(:N {i: 7}) WHERE all(r IN rs WHERE r.k < 900) }",
            true,
        ),
        (
            "EXISTS { (a)-[rs:K*..3]->(:N {i: 7}) WHERE rs <> [] }",
            false,
        ),
        ("(a)-[:K*2..3]->(:N {i: 7})", false),
        ("NOT (a)-[:K]->(:N {i: 7})", false),
        ("EXISTS { (a)-[:K]->(b:N {i: 7}) WHERE rand() < 2 }", false),
    ] {
        compare(&runner, ("(a:N)", "id(a)"), condition, is_sought);
    }
    let walk = ("(a)-[r:K]->(b:N)", "[id(a), id(r), id(b)]");
    compare(&runner, walk, "(a)-[:K]->(:N {i: 7})", true);
}

#[test]
fn clauses_in_a_row_begin_at_the_seek_of_any() {
    let runner = Runner::new(&GRAPH);
    for (clauses, is_sought) in [
        ("MATCH (a:N) ; MATCH (a)-[r]->(b:N {i: row.x})", true),
        (
            "MATCH (a:N)-[r]-(b) ; MATCH (b)-[s]-(d) WHERE a.i = 7 AND d:N",
            true,
        ),
        (
            "MATCH (a:N)-[r]->(b)<-[]-() ; MATCH (b)<-[s]-(d)-[t]-(c)",
            true,
        ),
        (
            "MATCH (a:N) WITH row, c, a ; MATCH (b:N {i: 7}) ; MATCH p = (a)-[r:K*..2]->(b)",
            true,
        ),
        (
            "MATCH (a:N) ; MATCH (b:N {i: 7}) WHERE (a)-->(b) ; MATCH (b)-[r]->()",
            true,
        ),
        (
            "MATCH (a)-[r:K]->(b) ; MATCH (b:N) WHERE a:N AND (a.i = 7 OR b.i = 7)",
            true,
        ),
        (
            "MATCH (a:N) ; WITH * WHERE (a)-->(:N {i: 7}) ; MATCH (a)-[r]->(b)",
            true,
        ),
        (
            "MATCH (a:N)-[r]->(b) ; MATCH (b)-->() ; FILTER a.i = 7",
            true,
        ),
        (
            "MATCH (a:N) WHERE a.i <> 3 ; MATCH (a)-[r]->(b) ; WITH row, a, b, r WHERE a.i = row.x",
            true,
        ),
        ("MATCH (a:N)-[r]->(b) ; MATCH (:N {i: 7})-[r]->()", false),
        (
            "MATCH (a:N) WITH row, a ORDER BY a.i LIMIT 99 ; MATCH (a)-[r]->(b:N {i: 7})",
            false,
        ),
        (
            "MATCH (a:N) WHERE a.i > 0 ; MATCH (a)-[r]->(b:N {i: 7}) WHERE 100 / a.i >= 0",
            false,
        ),
        (
            "MATCH (a:N) WHERE a.odd = true ; MATCH r = shortestPath((a)-[*0..2]->(b:N {i: 7}))",
            false,
        ),
    ] {
        let [usual, apart] = ["", "UNWIND [1] AS one WITH * WHERE one = 1"].map(|between| {
            let parts = clauses.split(';').enumerate();
            let parts = parts.map(|(at, part)| {
                format!("{part} {}", between.replace("one", &format!("one{at}")))
            });
            format!(
                "{ROWS} {} RETURN row, id(a) AS a, id(b) AS b, count(r) ORDER BY row, a, b",
                String::from_iter(parts)
            )
        });
        let (rows, most) = runner.profile(&usual);
        assert_eq!(rows, runner.rows(&apart), "{usual}");
        assert!(!rows.is_empty(), "{usual}");
        assert_eq!(most < 1_900, is_sought, "{}", runner.plan(&usual));
    }
}

#[test]
fn selective_conditions_leave_no_scan() {
    let runner = Runner::new(&GRAPH);
    for text in [
        "MATCH (a:N)-->(b:N) WHERE a.i = 7 OR b.i = 7 RETURN collect(a.i)",
        "MATCH (a:N) WHERE (a)-->(:N {i: 7}) RETURN collect(a.i)",
        "MATCH (a:N) MATCH (a)-->(:N {i: 7}) RETURN collect(a.i)",
        "MATCH (a:N {i: 7})-[*..6]->(b) WITH DISTINCT b MATCH (a:N) WHERE (a)-->(b) RETURN a.i LIMIT 3",
    ] {
        let plan = runner.plan(text);
        assert!(!plan.contains("ScanNodes"), "{plan}");
    }
}

#[test]
fn a_condition_that_seeks_a_common_value_stops_at_its_first_match() {
    let runner = Runner::new(&GRAPH);
    runner.rows("CREATE INDEX FOR (n:N) ON (n.odd)");
    let (rows, most) = runner.profile(
        "UNWIND range(-500, -1) AS x WITH x WHERE EXISTS { (n:N {odd: true}) WHERE n.i > x } RETURN count(*)",
    );
    assert_eq!(rows, runner.rows("RETURN 500"));
    assert!(most < 500 * 100, "{most}");
}

#[test]
fn long_walks_do_not_begin_where_they_would_pass_a_chain_again_and_again() {
    let runner = Runner::new(&[
        "CREATE CONSTRAINT FOR (n:N) REQUIRE n.i IS UNIQUE",
        "UNWIND range(0, 2999) AS i CREATE (n:N {i: i}) WITH n WHERE n.i % 20 = 19 SET n:M",
        "MATCH (a:N), (b:N) WHERE b.i = a.i + 1 CREATE (a)-[:K]->(b)",
    ]);
    let plan = runner.plan("MATCH (a:N) WHERE (a)-[:K*]->(:M) RETURN count(*)");
    assert!(plan.contains("EXISTS"), "{plan}");
    let plan = runner.plan("MATCH (a:N) WHERE a.rare = 1 MATCH (a)-[:K*]->(:N {i: 2999}) RETURN a");
    assert!(plan.contains("ScanNodes"), "{plan}");
    let (rows, passed) =
        runner.search("MATCH (a:N) WHERE (a)-[:K*]->(:N {i: 2999}) RETURN count(*)");
    assert_eq!(rows, runner.rows("RETURN 2999"));
    assert!(passed < 3_100, "{passed}");
}

#[test]
fn a_property_that_is_no_boolean_fails_only_where_the_written_order_comes_to_it() {
    let runner = Runner::new(&[
        "CREATE CONSTRAINT FOR (n:N) REQUIRE n.i IS UNIQUE",
        "UNWIND range(0, 999) AS i CREATE (:N {i: i, near: i < 3, flag: CASE i WHEN 7 THEN 'yes' ELSE true END})",
        "MATCH (a:N), (b:N) WHERE b.i = a.i + 1 CREATE (a)-[:K]->(b)",
    ]);
    for flag in ["b.flag", "NOT b.flag", "(b.flag OR b.i < 0) = true"] {
        for rest in [
            format!("MATCH (a)-->(b:N {{i: 7}}) WHERE {flag}"),
            format!("MATCH (a)-->(b:N {{i: 7}}) WITH * WHERE {flag}"),
        ] {
            let text = format!("MATCH (a:N) WHERE a.near = true {rest} RETURN a");
            assert!(runner.rows(&text).is_empty(), "{text}");
        }
    }
}
