//! Patterns that multiply their rows before a step that ignores duplicates.

use rand::prelude::*;

use crate::shortcuts::Runner;

/// So many people and firms in twelve towns. Half are in one town, and one town has firms alone.
fn towns([people, firms]: [u64; 2]) -> Runner {
    Runner::new(&[
        "CREATE CONSTRAINT FOR (n:T) REQUIRE n.i IS UNIQUE",
        "UNWIND range(0, 11) AS i CREATE (:T {i: i, k: i % 3})",
        "MATCH (t:T), (next:T) WHERE next.i - t.i IN [1, 2, 5] CREATE (t)-[:ROAD]->(next)",
        &format!(
            "UNWIND range(0, {people} - 1) AS i MATCH (t:T {{i: i % 2 * i % 11}})
             CREATE (:P {{i: i, k: CASE WHEN i % 13 > 0 THEN i * 7 % 9 END}})-[:IN]->(t)"
        ),
        &format!(
            "UNWIND range(0, {firms} - 1) AS i MATCH (t:T {{i: i % 2 * (i / 2) % 12}})
             CREATE (:F {{i: i, k: i % 5}})-[:AT]->(t)"
        ),
    ])
}

#[test]
fn rows_grow_with_the_graph_and_not_with_the_pairs() {
    let [few, many] = [[800, 800], [8_000, 8_000]].map(towns);
    for (start, end) in [
        (
            "MATCH (p:P)-[:IN]->(t)<-[:AT]-(f:F)",
            "RETURN t.i, count(DISTINCT p), collect(DISTINCT f)",
        ),
        (
            "MATCH (f:F {k: 1})-[:AT]->(t)<-[:IN]-(p:P)",
            "RETURN DISTINCT p.i",
        ),
        (
            "MATCH (t:T) MATCH (t)<-[:IN]-(p) MATCH (t)<-[:AT]-(f)",
            "RETURN t.k, max(p.i), min(f.k)",
        ),
        (
            "MATCH (p:P)-[:IN]->(t) OPTIONAL MATCH (t)<-[:AT]-(f)",
            "RETURN t, count(DISTINCT p), count(DISTINCT f)",
        ),
        (
            "MATCH (p:P), (f:F)",
            "RETURN count(DISTINCT p), count(DISTINCT f)",
        ),
    ] {
        let text = &format!("{start} {end}");
        let (rows, most) = few.profile(text);
        let plain = few.rows(&format!("{start} WITH * SKIP 0 {end}"));
        let sorted = |rows: &[_]| {
            std::collections::BTreeSet::from_iter(rows.iter().map(|row| format!("{row:?}")))
        };
        assert_eq!(sorted(&rows), sorted(&plain), "{text}");
        let more = many.profile(text).1;
        assert!(
            more < 20 * most && more < 40_000,
            "{most} {more} {}",
            many.plan(text)
        );
    }
}

/// Clauses that go on from `t`, and the variables that they name.
fn clauses(random: &mut SmallRng) -> (String, Vec<String>) {
    let starts = [
        "MATCH (a:F)-[:AT]->(t:T)",
        "MATCH (t:T)<-[:AT]-(a)",
        "MATCH (a:F) OPTIONAL MATCH (a)-[:AT]->(t {k: 0})",
        "UNWIND range(0, 29) AS i MATCH (a:T {i: i % 12}), (t:T {i: i * i % 12})",
    ];
    let mut text = format!("{} WITH * SKIP 0 ", starts.choose(random).unwrap());
    let mut names = vec!["a".to_owned(), "t".to_owned()];
    for number in 0..random.random_range(1..3) {
        let (to, other) = (format!("n{number}"), names.choose(random).unwrap());
        text += &match random.random_range(0..12) {
            0 => format!("MATCH (t)<-[:IN]-({to}) WHERE {to}.k > 6 "),
            1 => format!("MATCH (t)<-[:IN]-({to}) WHERE {to}.k < {other}.k "),
            2 => format!("MATCH (t)<-[:IN]-({to}) WHERE {to}.k = {other}.k "),
            3 => format!("MATCH (t)<-[:IN]-({to}) WHERE 60 / ({to}.i - 77) <> 5 "),
            4 => format!("OPTIONAL MATCH (t)<-[:IN]-({to}) WHERE {to}.i < 9 "),
            5 => format!("MATCH (t)-[:ROAD]->()<-[:AT]-({to}) "),
            6 => format!(
                "MATCH w{number} = (t)-[:ROAD*1..2]->({to}) WITH * WHERE size(nodes(w{number})) > 1 "
            ),
            7 => format!("MATCH ({to}:T) WHERE {to}.k > 0 "),
            8 => format!(
                "MATCH (t)<-[:AT]-(m{number}) WITH *, m{number} AS {to}, m{number}.k AS k{number} "
            ),
            9 => format!("MATCH (t)-[:ROAD]->({to}) WITH * WHERE {other}.k > 0 "),
            _ => format!("MATCH (t)<-[:IN]-({to}:P) "),
        };
        names.push(to);
    }
    (text, names)
}

#[test]
fn rows_and_their_order_are_those_of_all_pairs() {
    let (runner, mut random) = (towns([780, 24]), SmallRng::seed_from_u64(1));
    let mut spared = 0;
    for _ in 0..500 {
        let (clauses, names) = clauses(&mut random);
        let [x, y, z] = [(); 3].map(|()| names.choose(&mut random).unwrap());
        let end = [
            format!("RETURN t, collect(DISTINCT {x}), collect(DISTINCT {y}.k), min({z}.i)"),
            format!("RETURN {x}.k, collect(DISTINCT {y}), count(DISTINCT {z})"),
            format!("RETURN collect(DISTINCT [{x}.k, {y}.k]), collect(DISTINCT {z}.i)"),
            format!("RETURN t.i, count({x}), collect(DISTINCT {y})"),
            format!("RETURN DISTINCT {x}.i AS x, {y}.k AS y"),
            format!("RETURN DISTINCT {x} LIMIT 25"),
        ];
        let end = end.choose(&mut random).unwrap();
        let [usual, plain] = ["", "WITH * SKIP 0"].map(|fence| format!("{clauses} {fence} {end}"));
        let (plan, expected) = (runner.plan(&usual), runner.outcome(&plain));
        spared += usize::from(plan.contains("MatchOnce"));
        // An EXISTS ends before the match that fails.
        if expected.is_ok() || !plan.contains("EXISTS") {
            assert_eq!(runner.outcome(&usual), expected, "{usual}");
        }
    }
    assert!(spared > 100, "{spared}");
}

#[test]
fn each_run_of_a_subquery_and_each_view_has_its_own_matches() {
    let runner = towns([780, 200]);
    let before = runner.graph.latest().0;
    runner.rows("MATCH (t:T) SET t.k = 7");
    let pairs = [
        "UNWIND [0, 1, 0] AS k CALL (k) { MATCH (f:F)-[:AT]->(t) WHERE f.k > k WITH * SKIP 0 MATCH (t)<-[:IN]-(p) §
         RETURN count(DISTINCT p) AS people, count(DISTINCT f) AS firms } RETURN people, firms",
        &format!(
            "CALL {{ CALL {{ AS OF VERSION {before} MATCH (f:F)-[:AT]->(t) RETURN f, t }} RETURN f, t
             UNION ALL MATCH (f:F)-[:AT]->(t) RETURN f, t }} WITH DISTINCT f, t, t.k AS k WITH f, t SKIP 0
             MATCH (t)<-[:IN]-(p) § RETURN t.k, count(DISTINCT p), count(DISTINCT f)"
        ),
    ]
    .map(|text| ["", "WITH * SKIP 0"].map(|fence| text.replace('§', fence)));
    for [usual, _] in &pairs {
        assert!(runner.plan(usual).contains("MatchOnce"), "{usual}");
    }
    let changes = [
        "MATCH (p:P {k: 3}) DETACH DELETE p",
        "MATCH (t:T {i: 11}) CREATE (:P {i: -1})-[:IN]->(t)",
    ];
    runner.agrees_behind(&changes, &pairs);
}

#[test]
fn keys_beyond_what_is_kept_are_matched_again() {
    let runner = Runner::new(&[
        "UNWIND range(0, 399) AS i CREATE (:N {i: i})",
        "MATCH (n:N) UNWIND range(1, 64) AS j CREATE (n)-[:R]->(:M {i: n.i * 3 + j % 3})",
    ]);
    // Each of 160,000 keys comes twice.
    let text = "UNWIND [1, 2] AS round MATCH (a:N), (b:N) WITH * SKIP 0 MATCH (a)-[:R]->(m)
        RETURN count(DISTINCT m.i * 400 + b.i), count(DISTINCT round)";
    assert!(runner.plan(text).contains("MatchOnce"));
    assert_eq!(runner.rows(text), runner.rows("RETURN 480000, 2"));
}

#[test]
fn a_hub_is_noticed_where_few_matches_are_expected() {
    let runner = Runner::new(&[
        "UNWIND range(0, 2999) AS i CREATE (:P)-[:IN]->(:T {i: i})<-[:AT]-(:F)",
        "MATCH (t:T {i: 0}) UNWIND range(1, 6000) AS i CREATE (:P)-[:IN]->(t)<-[:AT]-(:F)",
    ]);
    let text = "MATCH (p:P)-[:IN]->(t)<-[:AT]-(f:F) RETURN count(DISTINCT p), count(DISTINCT f)";
    let (rows, most) = runner.profile(text);
    assert_eq!(rows, runner.rows("RETURN 9000 AS people, 9000"));
    // One batch is crossed with the hub.
    assert!(most < 2_100 * 6_000, "{most}");
}

#[test]
fn a_join_of_two_patterns_stays_one() {
    let runner = towns([3_000, 1_000]);
    let text = "MATCH (a:P) WITH * SKIP 0 MATCH (f:F) WITH * SKIP 0 MATCH (f)-[:AT]->(t)-[:ROAD]->(u) WHERE u.i = a.i
        RETURN count(DISTINCT u)";
    assert!(!runner.plan(text).contains("MatchOnce"));
    let text = text.replace("u.i = a.i", "u.i < a.i");
    assert!(runner.plan(&text).contains("MatchOnce"));
}
