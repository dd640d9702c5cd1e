//! A CALL that aggregates runs for many rows together.

use retrograph_engine::{Collected, Parameters, RunOptions};

use crate::shortcuts::Runner;

/// Most nodes have a few relationships, some none, and two many more than a batch holds.
pub(crate) const GRAPH: [&str; 4] = [
    "CREATE INDEX FOR (n:N) ON (n.i)",
    "UNWIND range(0, 2999) AS i CREATE (:N {i: i, s: CASE WHEN i % 4 > 0 THEN 's' + i % 7 END})",
    "MATCH (a:N) UNWIND range(1, a.i % 6) AS k MATCH (b:N {i: a.i * (k % 3) % 2999}) CREATE (a)-[:K {x: k, f: k / 7.0}]->(b)",
    "MATCH (a:N) WHERE a.i IN [700, 701] MATCH (b:N) UNWIND [1, 2] AS k CREATE (a)-[:K {x: k}]->(b)",
];

#[test]
fn each_row_gets_what_a_run_of_its_own_gives() {
    let runner = Runner::new(&GRAPH);
    for inner in [
        "MATCH (a)-[r]->(b) RETURN [count(*), count(b.s), sum(r.f), avg(r.x), min(b.s), max(b.i), stDev(r.f)] AS x",
        "MATCH (a)-[r]->(b) RETURN [collect(b.s), collect(DISTINCT b.i), head(collect(r.x)), collect(b.i)[..2]] AS x",
        "MATCH (a)-[r]->(b) RETURN [count(DISTINCT b), count(DISTINCT b.s), sum(DISTINCT r.x)] AS x",
        "MATCH (a)-[r]->(b) RETURN percentileDisc(b.i, a.i % 3 / 2.0) AS x",
        "MATCH (a)-[r]->(b) WITH count(r.f) AS n WHERE n > 2 UNWIND [n, a.i] AS x RETURN x",
        "MATCH (a)-->()-->(c) WHERE a.i < 700 RETURN count(*) AS x",
        "OPTIONAL MATCH (a)-[r {x: 4}]->(b) RETURN [count(*), count(r)] AS x",
        "UNWIND range(1, a.i % 3) AS k MATCH (b:N {i: k}) RETURN collect(b.i) AS x",
        "MATCH (a)-[r {x: 5}]->(b) CALL (b) { MATCH (b)-[r]->() RETURN sum(r.x) AS y } RETURN collect(y) AS x",
    ] {
        for (before, call, end) in [
            ("", "CALL", ""),
            ("", "OPTIONAL CALL", "LIMIT 705"),
            ("WITH CASE WHEN a.i % 5 > 0 THEN a END AS a", "CALL", ""),
        ] {
            let [together, single] = ["", "WITH * SKIP 0"].map(|apart| {
                let inner = inner.replace("RETURN sum(r.x)", &format!("{apart} RETURN sum(r.x)"));
                runner.rows(&format!(
                    "MATCH (a:N) {before} {call} (a) {{ {apart} {inner} }} RETURN a.i, x {end}"
                ))
            });
            assert!(together.len() > 500, "{before} {call} {inner}");
            assert!(together == single, "{before} {call} {inner}");
        }
    }
}

#[test]
fn the_lists_of_all_rows_are_not_held_at_once() {
    let runner = Runner::new(&[]);
    let text = "UNWIND range(1, 500) AS i CALL (i) { UNWIND range(1, 5000) AS k RETURN collect([i, k]) AS x } RETURN sum(size(x))";
    let little = RunOptions {
        memory_bytes_max: Some(32 << 20),
        ..RunOptions::default()
    };
    assert_eq!(
        runner.run(text, &little).unwrap().0,
        runner.rows("RETURN 2500000")
    );
}

#[test]
fn a_limit_ends_it() {
    let runner = Runner::new(&[]);
    let (rows, most) = runner.profile(
        "UNWIND range(1, 30) AS i CALL (i) { UNWIND range(1, 5000) AS k RETURN sum(i * k) AS x } RETURN x LIMIT 1",
    );
    assert_eq!(rows, runner.rows("RETURN 12502500"));
    assert!(most < 15_000, "{most}");
}

#[test]
fn an_error_comes_behind_the_rows_before_it_and_not_at_all_behind_a_limit() {
    let runner = Runner::new(&[]);
    for inner in [
        "UNWIND range(1, 900) AS k RETURN sum(k / (i - 20)) AS x",
        "UNWIND range(1, 900) AS k WITH k WHERE k / (i - 20) < 9 RETURN count(*) AS x",
        "UNWIND [1, CASE i WHEN 20 THEN 'a' END] AS k RETURN avg(k) AS x",
        "UNWIND [1, CASE i WHEN 20 THEN 9223372036854775807 END] AS k RETURN sum(k) AS x",
        "UNWIND [1, 2] AS k RETURN count(*) / (i - 20) AS x",
    ] {
        let text =
            |apart| format!("UNWIND range(1, 30) AS i CALL (i) {{ {apart} {inner} }} RETURN i, x");
        let [together, single] =
            ["", "WITH * SKIP 0"].map(|apart| runner.rows(&(text(apart) + " LIMIT 19")));
        assert_eq!((together.len(), &together), (19, &single), "{inner}");
        let (mut found, options) = (Collected::default(), RunOptions::default());
        let ended = (runner.engine).run(
            &runner.graph,
            &text(""),
            &Parameters::new(),
            &options,
            &mut found,
        );
        assert!(ended.is_err() && found.rows == single, "{inner}");
    }
}
