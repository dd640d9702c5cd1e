//! OPTIONAL MATCH clauses that multiply their rows, and those that add to the first rows of an order.

use rand::prelude::*;
use retrograph_engine::{Rule, RunOptions};

use crate::shortcuts::Runner;

/// Nodes with up to 14 relationships of each of two types, and some with none.
fn graph() -> Runner {
    Runner::new(&[
        "UNWIND range(0, 59) AS i CREATE (:N {i: i, k: CASE WHEN i % 11 > 0 THEN i * 7 % 9 END})",
        "MATCH (a:N) UNWIND range(1, a.i % 15) AS n MATCH (b:N {i: (a.i * n * n + n) % 57}) CREATE (a)-[:R {n: n}]->(b)",
        "MATCH (a:N) UNWIND range(1, a.i * 7 % 13) AS n MATCH (b:N {i: (a.i + n * n) % 60}) CREATE (a)-[:S {n: n}]->(b)",
    ])
}

#[test]
fn matches_that_nothing_reads_together_are_not_crossed() {
    let runner = graph();
    let start = "MATCH (a:N) OPTIONAL MATCH (a)-[:R]->(x) OPTIONAL MATCH (a)-[:S]->(y) OPTIONAL MATCH (a)<--(z)";
    let end =
        "RETURN a.i, collect(DISTINCT x), collect(DISTINCT {k: y.k}), count(DISTINCT z), max(z.k)";
    let [written, plain] =
        ["", "WITH * SKIP 0"].map(|between| runner.profile(&format!("{start} {between} {end}")));
    assert!(
        written.0 == plain.0 && written.1 * 10 < plain.1,
        "{} {}",
        written.1,
        plain.1
    );
}

/// Clauses that go on from `a`, and the variables that they name.
fn clauses(random: &mut SmallRng) -> (String, Vec<String>) {
    let (mut text, mut names) = (String::new(), vec!["a".to_owned()]);
    for number in 0..random.random_range(1..4) {
        let from = ["a", names.choose(random).unwrap()].map(str::to_owned);
        let (from, other) = (from.choose(random).unwrap(), names.choose(random).unwrap());
        let (to, arrow) = (
            format!("n{number}"),
            ["-[:R]->", "<-[:S]-"].choose(random).unwrap(),
        );
        let walk = format!("MATCH ({from}){arrow}({to})");
        text += &match random.random_range(0..12) {
            0 => format!("{walk} "),
            1 => format!("OPTIONAL {walk} WHERE {to}.k < {other}.k "),
            2 => format!("OPTIONAL {walk} WITH * WHERE {other}.k > 2 "),
            3 => format!("WITH *, {other} AS {to} "),
            4 => format!(
                "CALL ({from}) {{ MATCH ({from}){arrow}(b) RETURN head(collect(b)) AS {to} }} "
            ),
            5 => format!("OPTIONAL CALL ({from}) {{ {walk} RETURN {to} LIMIT 2 }} "),
            _ => format!("OPTIONAL {walk} "),
        };
        names.push(to);
    }
    (text, names)
}

#[test]
fn aggregates_and_pages_are_those_of_all_rows() {
    let (runner, mut random) = (graph(), SmallRng::seed_from_u64(1));
    // Both spellings are to start at the same node, so that their rows have the same order.
    runner
        .engine
        .disable_rules([Rule::MatchMerging].into_iter().collect());
    let mut spared = 0;
    for _ in 0..400 {
        let (clauses, names) = clauses(&mut random);
        let [x, y, z] = [(); 3].map(|()| names.choose(&mut random).unwrap());
        let start = ["MATCH (a:N)", "MATCH (:N {k: 3})-[:R]->(a)"]
            .choose(&mut random)
            .unwrap();
        let end = [
            format!("RETURN a, collect(DISTINCT {x}), collect(DISTINCT {y}.k), min({z}.i)"),
            format!("RETURN {x}.k, collect(DISTINCT {y}), count(DISTINCT {z})"),
            format!("RETURN collect(DISTINCT [{x}.k, {y}.k]), collect(DISTINCT {z}.i)"),
            format!("RETURN a.i, count({x}), collect(DISTINCT {y})"),
            format!("RETURN a.k AS k, {x} AS x, {y} AS y ORDER BY k DESC, {z}.i SKIP 2 LIMIT 9"),
            format!("RETURN a, {x}.i ORDER BY a.k LIMIT 30"),
            format!(
                "WITH a, {x} AS x, collect({y}.i) AS all RETURN a.i, x, all ORDER BY a.k DESC LIMIT 7"
            ),
            format!(
                "WITH a AS b, collect({x}) AS all OPTIONAL MATCH (b)-->(c) RETURN b, all, count(c) ORDER BY b.k LIMIT 5"
            ),
            format!("RETURN a.k AS k, count({x}) ORDER BY k LIMIT 3"),
            format!("RETURN a, count({x}) AS n ORDER BY a.k, n LIMIT 3"),
        ];
        let end = end.choose(&mut random).unwrap();
        // A SKIP needs all rows before it, and a LIMIT that draws is not known to the sort.
        let plain = match end.contains(" LIMIT ") {
            true => end.replace(" LIMIT ", " LIMIT toInteger(rand()) + "),
            false => format!("WITH * SKIP 0 {end}"),
        };
        let [written, plain] =
            [end, &plain].map(|end| runner.profile(&format!("{start} {clauses} {end}")));
        assert!(written.0 == plain.0, "{start} {clauses} {end}");
        spared += usize::from(written.1 < plain.1);
    }
    assert!(spared > 80, "{spared}");
}

#[test]
fn rows_of_a_subquery_are_not_taken_for_those_of_another_row() {
    let runner = graph();
    let [written, plain] = ["", "WITH * SKIP 0"].map(|between| {
        runner.rows(&format!(
            "MATCH (a:N {{k: 3}}) UNWIND [1, 2] AS n CALL (a, n) {{
               OPTIONAL MATCH (a)-[:R {{n: n}}]->(x) OPTIONAL MATCH (a)-[:S]->(y) {between} RETURN collect(DISTINCT x) AS xs, collect(DISTINCT y) AS ys
             }} RETURN xs, ys"
        ))
    });
    assert_eq!(written, plain);
}

#[test]
fn a_page_is_chosen_before_its_details() {
    let runner = graph();
    let text = "MATCH (a:N) OPTIONAL MATCH (a)--(b) WITH a, collect(b.i) AS all RETURN a.i, all ORDER BY a.i LIMIT 2";
    assert_eq!(runner.profile(text).1, 60);
}

#[test]
fn a_late_page_does_not_hold_the_details_of_those_before_it() {
    let runner = Runner::new(&[
        "CREATE (hub) WITH hub UNWIND range(1, 500) AS i CREATE (hub)-[:S]->({i: i})",
        "MATCH (hub) WHERE hub.i IS NULL UNWIND range(1, 2000) AS i CREATE (:N {i: i})-[:R]->(hub)",
    ]);
    let options = RunOptions {
        memory_bytes_max: Some(3 << 20),
        ..RunOptions::default()
    };
    let text = "MATCH (a:N) OPTIONAL MATCH (a)-[:R]->()-[:S]->(b) WITH a, collect(b.i) AS all
                RETURN a.i, all[-1] ORDER BY a.i DESC SKIP 1999 LIMIT 1";
    let (rows, _) = runner.run(text, &options).unwrap();
    assert_eq!(rows, runner.rows("RETURN 1, 500"));
}

#[test]
fn an_index_ends_with_the_page_though_its_details_break_ties() {
    let runner = Runner::new(&[
        "CREATE INDEX FOR (n:N) ON (n.i)",
        "UNWIND range(0, 2999) AS i CREATE (:N {i: i / 2})-[:R]->({k: i % 7})",
    ]);
    let [written, plain] = ["", " + 0"].map(|hidden| {
        let text = format!("MATCH (a:N) WHERE a.i{hidden} > 5 OPTIONAL MATCH (a)-->(b) RETURN a.i, b.k ORDER BY a.i DESC, b.k LIMIT 5");
        runner.profile(&text)
    });
    assert_eq!(written.0, plain.0);
    assert!(written.1 < 200, "{}", written.1);
}
