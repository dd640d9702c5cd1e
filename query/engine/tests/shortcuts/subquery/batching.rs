//! Small subqueries that sort, group or unite run for many rows together. Each reads its row, or it would be a hash join.

use retrograph_engine::{Collected, Parameters, RunOptions};

use crate::shortcuts::expressions::calls::GRAPH;
use crate::shortcuts::{Runner, most_rows, rows_of};

/// A text as it is, and with a step for each `@` that gives each row a run of its own.
fn spellings(text: &str) -> [String; 2] {
    ["", "WITH * SKIP 0"].map(|apart| text.replace('@', apart))
}

#[test]
fn each_row_gets_what_a_run_of_its_own_gives_in_that_order() {
    let runner = Runner::new(&GRAPH);
    for inner in [
        "@ MATCH (a)-[r]->(b) RETURN id(r) AS x ORDER BY b.s DESC LIMIT 2",
        "@ MATCH (a)-[r]-(b) RETURN [id(r), a.i] AS x ORDER BY r.f, b.s DESC SKIP 1 LIMIT 40",
        "@ MATCH (a)-[r]->(b) RETURN id(r) AS x ORDER BY a.i, coalesce(b.s, r.f) SKIP 2",
        "@ MATCH (a)-->(b) RETURN DISTINCT b.s AS x",
        "@ MATCH (a)-[r]-(b) WHERE r.x > 1 RETURN b.i AS x LIMIT 2",
        "@ MATCH (a)-[r]->(b) WITH DISTINCT b, r.x % 2 AS odd ORDER BY odd LIMIT 3 RETURN b.i AS x",
        "@ MATCH (a)-[r]->(b) WITH b ORDER BY r.x DESC LIMIT 2 RETURN [a.i, collect(b.s), count(*)] AS x",
        "@ MATCH (a)-[r]->(b) WITH b.s AS s, sum(r.f) AS f, count(DISTINCT b) AS n RETURN [a.i, s, f, n] AS x",
        "@ MATCH (a)-[r]->(b) WITH b, collect(r.x) AS all ORDER BY size(all) DESC LIMIT 1 RETURN [b.i] + all AS x",
        "@ MATCH (a)-[r]->(b) WITH b, count(*) AS n RETURN [max(n), head(collect(b.i))] AS x",
        "@ MATCH (a)-[r]->(b) WITH b ORDER BY r.x LIMIT 1 MATCH (b)-[r]->() RETURN r.f AS x ORDER BY x DESC LIMIT 2",
        "@ OPTIONAL MATCH (a)-[r {x: 4}]->(b) RETURN b.i AS x ORDER BY x",
        "@ UNWIND [a.s, 1, 1.0, null, a.i % 3] AS x RETURN DISTINCT x ORDER BY x DESC",
        "@ MATCH (a)-->(b) RETURN b.i AS x UNION ALL @ MATCH (a)<-[{x: 1}]-(b) RETURN b.s AS x",
        "@ MATCH (a)-->(b) RETURN b.s AS x UNION @ RETURN a.s AS x UNION @ MATCH (a)-->(b) RETURN max(b.s) AS x",
        "WHEN a.i % 2 = 0 THEN @ MATCH (a)-->(b) RETURN b.i AS x ORDER BY x LIMIT 1 ELSE @ RETURN a.s AS x",
        "@ MATCH (a)-[{x: 5}]->(b) CALL (b) { @ MATCH (b)-[r]->() RETURN r.x AS y ORDER BY y DESC LIMIT 2 } RETURN DISTINCT y AS x",
        "AS OF VERSION 3 @ MATCH (a)-->(b) RETURN b.i AS x ORDER BY x LIMIT 2",
    ] {
        for (before, end) in [
            ("CALL (a)", "RETURN a.i, a.s, x"),
            ("OPTIONAL CALL (a)", "RETURN a.i, x LIMIT 705"),
            (
                "WITH CASE WHEN a.i % 5 > 0 THEN a END AS a, a.s AS s CALL (a)",
                "RETURN s, x",
            ),
            ("RETURN a.i, COLLECT", ""),
            ("RETURN a.i, COUNT", ""),
        ] {
            if end.is_empty() && inner.starts_with("AS OF") {
                continue;
            }
            let text = format!("MATCH (a:N) WHERE a.i < 1200 {before} {{ {inner} }} {end}");
            let [together, single] = spellings(&text).map(|text| runner.rows(&text));
            assert!(together.len() > 100 && together == single, "{text}");
        }
    }
}

#[test]
fn an_error_comes_behind_the_rows_before_it_and_not_at_all_behind_a_limit() {
    let runner = Runner::new(&[]);
    for inner in [
        "UNWIND [1, 2] AS x RETURN x ORDER BY x / (i - 20) LIMIT 1",
        "UNWIND [1, 2] AS k WITH k ORDER BY k LIMIT 1 RETURN k / (i - 20) AS x",
        "UNWIND [1, 2] AS k RETURN DISTINCT 0 / (i - 20) AS x",
        "UNWIND [1, CASE i WHEN 20 THEN 'a' END] AS k WITH i, sum(k) AS x RETURN x",
        "WITH i WHERE i < 0 RETURN 1 AS x UNION ALL RETURN 1 / (i - 20) AS x",
    ] {
        let text = format!("UNWIND range(1, 30) AS i CALL (i) {{ {inner} }} RETURN i, x");
        let before = runner.rows(&format!("{text} LIMIT 19"));
        let (mut found, options) = (Collected::default(), RunOptions::default());
        let none = Parameters::new();
        let ended = (runner.engine).run(&runner.graph, &text, &none, &options, &mut found);
        assert!(ended.is_err() && before.len() == 19, "{inner}");
        assert_eq!(found.rows, before, "{inner}");
    }
}

#[test]
fn an_error_behind_the_limit_of_a_row_is_not_raised() {
    let runner = Runner::new(&[]);
    for inner in [
        "UNWIND [1, i - i] AS k WITH k ORDER BY k DESC LIMIT 1 RETURN 1 / k AS x",
        "UNWIND [1, i - i] AS k WITH k WHERE 1 / k > 0 RETURN k AS x ORDER BY x LIMIT 0",
        "UNWIND [1, i - i] AS k WITH k ORDER BY k DESC WITH k WHERE 1 / k > 0 RETURN k AS x LIMIT 1",
    ] {
        let text = format!("UNWIND range(1, 99) AS i CALL (i) {{ @ {inner} }} RETURN i, x");
        let [together, single] = spellings(&text).map(|text| runner.rows(&text));
        assert_eq!(together, single, "{inner}");
    }
}

#[test]
fn what_rows_cannot_hold_together_they_hold_one_by_one() {
    let runner = Runner::new(&[]);
    let little = RunOptions {
        memory_bytes_max: Some(200_000),
        ..RunOptions::default()
    };
    for inner in [
        "UNWIND range(i, 5000) AS k RETURN k AS x ORDER BY k DESC LIMIT 1",
        "UNWIND range(1, 5) AS k WITH [j IN range(1, 500) | i] AS all ORDER BY k RETURN size(collect(all)) * 1000 AS x",
        "UNWIND range(1, 5) AS k WITH k ORDER BY k WITH collect([j IN range(1, 500) | k + i]) AS all RETURN size(all[0] + all[1]) * 5 AS x",
    ] {
        let text = format!("UNWIND range(1, 300) AS i CALL (i) {{ {inner} }} RETURN sum(x)");
        let (rows, _) = runner.run(&text, &little).expect(inner);
        assert_eq!(rows, runner.rows("RETURN 1500000"), "{inner}");
    }
}

#[test]
fn the_branches_of_a_union_hold_no_more_than_one_may() {
    let branches = ["UNWIND range(i, i + 899) AS k RETURN k"; 50].join(" UNION ALL ");
    let (rows, summary) = Runner::new(&[])
        .run(
            &format!("PROFILE UNWIND range(1, 30) AS i CALL (*) {{ {branches} }} RETURN i LIMIT 1"),
            &RunOptions::default(),
        )
        .unwrap();
    let found: u64 = summary.profile.iter().flatten().map(|step| step.rows).sum();
    assert!(
        rows.len() == 1 && (8 * 900..40_000).contains(&found),
        "{found}"
    );
}

#[test]
fn before_a_limit_a_few_rows_run_together_and_no_more() {
    let (rows, most) = Runner::new(&[]).profile(
        "UNWIND range(1, 5000) AS i WITH i ORDER BY -i
         CALL (i) { UNWIND range(i, i + 999) AS k RETURN k ORDER BY k LIMIT 1 } RETURN i LIMIT 1",
    );
    assert_eq!((rows.len(), most), (1, 8 * 1_000));
}

#[test]
fn an_exists_of_several_steps_tells_each_row_what_a_count_does() {
    let runner = Runner::new(&GRAPH);
    for inner in [
        "(a)-->()-->()",
        "(a)-->(b)-[{x: 2}]->(c) WHERE c.i > b.i",
        "(a)-->()-->(:N {i: 8})",
        "(a)<--()-->(c) WHERE c.s = a.s AND c.i % 2 = 0",
        "MATCH (a)-->(b) WITH b, count(*) AS n WHERE n > 1 RETURN b",
        "MATCH (a)-->(b) WHERE NOT EXISTS { (b)-->()-[{x: 5}]->() } RETURN b",
    ] {
        let [exists, counted] = ["EXISTS { @ }", "COUNT { @ } > 0"].map(|test| {
            let test = test.replace('@', inner);
            runner.rows(&format!(
                "MATCH (a:N) WHERE a.i < 1200 AND {test} RETURN a.i"
            ))
        });
        assert!(
            (1..1200).contains(&exists.len()) && exists == counted,
            "{inner}"
        );
    }
}

#[test]
fn an_exists_still_ends_at_its_first_match() {
    let runner = Runner::new(&[
        "UNWIND range(1, 9000) AS i CREATE (:Hub)",
        "CREATE (hub:Hub) WITH hub UNWIND range(0, 9999) AS i CREATE (hub)-[:HAS]->(:Leaf {i: i})",
        "MATCH (hub:Hub) WHERE (hub)-->() UNWIND range(1, 500) AS i CREATE (:Start {i: i})-[:TO]->(hub)",
    ]);
    let text = |test| {
        format!(
            "MATCH (a:Start) WHERE EXISTS {{ (a)-[:TO]->()-[:HAS]->(c) WHERE {test} }} RETURN count(*)"
        )
    };
    let profile = format!("PROFILE {}", text("c.i * a.i < 1"));
    let (rows, summary) = runner.run(&profile, &RunOptions::default()).unwrap();
    assert_eq!(rows, runner.rows("RETURN 500"));
    // A few rows were tried together, in vain.
    assert!((501..600).contains(&rows_of("Argument", &summary)));
    assert!(most_rows(&summary) < 500 * 3_000);
    assert_eq!(runner.rows(&text("a.i / (c.i - 9999) < 1")), rows);
}
