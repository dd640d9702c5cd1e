//! A last step that counts the others at a hub.

use rand::prelude::*;

use crate::shortcuts::Runner;

/// So many people in three towns, some of them twice. One is alone in a fourth, and a town is in itself and in another.
fn towns(count: u64) -> Runner {
    Runner::new(&[
        "UNWIND range(0, 3) AS i CREATE (:T {i: i, k: 1})",
        &format!(
            "UNWIND range(0, {count}) AS i MATCH (t:T {{i: CASE WHEN i = 7 THEN 3 ELSE i * i % 5 % 3 END}})
             CREATE (:P {{i: i, k: CASE WHEN i % 13 > 0 THEN i % 4 END}})-[:IN {{w: i % 3}}]->(t)"
        ),
        "MATCH (p:P)-[:IN]->(t) WHERE p.i % 7 = 0 CREATE (p)-[:IN {w: 1}]->(t)",
        "MATCH (p:P)-[:IN]->(t) WHERE p.i % 11 = 0 CREATE (p)-[:AT {w: 1}]->(t)",
        "MATCH (t:T {i: 0}), (u:T {i: 1}) CREATE (t)-[:IN {w: 1}]->(t)-[:IN]->(u)",
    ])
}

#[test]
fn counts_are_those_of_all_pairs() {
    let (runner, mut random) = (towns(400), SmallRng::seed_from_u64(1));
    let mut pick = |all: &[&'static str]| *all.choose(&mut random).unwrap();
    let mut pairs = Vec::new();
    for _ in 0..200 {
        let pattern = pick(&[
            "(a)-[:IN]->(t)<-[r:IN]-(b)",
            "(a:P)-[:IN]->(t:T)-[r:IN]-(b)",
            "(a)-[:IN|AT]-(t:T)<-[r:IN]-(b:P)",
            "(a)-[:AT]->(t)<-[r:IN]-(b)",
            "(a)-[:IN]->(t) WITH * SKIP 0 MATCH (t)<-[r:IN]-(b)",
            "(t:T) OPTIONAL MATCH (a {k: 1})-[:AT]->(t) WITH * SKIP 0 MATCH (t)<-[r:IN]-(b)",
        ]);
        let test = pick(&[
            "a <> b",
            "b <> a AND b.k = 1",
            "b.k > 1",
            "r.w = 1",
            "r.w = 1 AND a <> b",
            "t <> b",
            "id(a) <> id(b) AND NOT b.k = 2",
            "NOT elementId(b) = elementId(a)",
            "NOT a <> b",
            "a <> b AND t <> b",
            "a <> b AND b.k = a.k",
        ]);
        let end = pick(&[
            "RETURN count(*)",
            "RETURN a.i AS i, count(b) AS n ORDER BY i, n",
            "RETURN t.i AS i, count(r), count(DISTINCT a), max(a.k) ORDER BY i LIMIT 3",
            "WITH a.k AS k, b RETURN k, count(*) ORDER BY k",
            "RETURN b.k AS k, count(*) ORDER BY k",
            "RETURN count(*), sum(a.k)",
        ]);
        pairs.push(
            ["", "WITH * SKIP 0"]
                .map(|fence| format!("MATCH {pattern} WHERE {test} {fence} {end}")),
        );
    }
    pairs.retain(|[usual, plain]| {
        assert_eq!(runner.rows(usual), runner.rows(plain), "{usual}");
        runner.plan(usual).contains("AS others")
    });
    assert!(pairs.len() > 30, "{}", pairs.len());
    runner.agrees_behind(&["MATCH (p:P {k: 3}) DETACH DELETE p"], &pairs[..10]);
}

#[test]
fn so_are_those_of_subqueries_and_of_optional_patterns() {
    let runner = towns(400);
    let before = runner.graph.latest().0;
    runner.rows("MATCH (p:P) WHERE p.i % 3 = 0 SET p.k = 1 CREATE (:P {i: -p.i})");
    let mut count = 0;
    for pattern in [
        "(a)-[:IN]->(t)<-[r:IN]-(b)",
        "(a)-[:IN]-(t:T)-[r:IN]-(b:P) WHERE a <> b",
        "(a)-[:IN]->(t)<-[r:IN]-(b {k: 1})",
        "(a)-[:AT]->(t)<-[r:IN]-(b) WHERE r.w = 1",
        "(a)-[:AT]->(t)-[:IN]->()<-[r:IN]-(b)",
    ] {
        for start in [
            "MATCH (a)".to_owned(),
            format!("CALL {{ AS OF VERSION {before} MATCH (a:P) RETURN a }}"),
        ] {
            let optional = format!("{start} OPTIONAL MATCH {pattern}");
            let expected = runner.rows(&format!(
                "{optional} WITH * SKIP 0 RETURN id(a) AS i, count(b) ORDER BY i"
            ));
            for text in [
                format!("{optional} RETURN id(a) AS i, count(r) ORDER BY i"),
                format!("{start} RETURN id(a) AS i, COUNT {{ {pattern} }} ORDER BY i"),
                format!("{start} RETURN id(a) AS i, size([{pattern} | b]) ORDER BY i"),
            ] {
                assert_eq!(runner.rows(&text), expected, "{text}");
                count += usize::from(runner.plan(&text).contains("AS others"));
            }
            let [all, plain] = ["", "WITH * SKIP 0"]
                .map(|fence| runner.rows(&format!("{optional} {fence} RETURN count(*), count(b)")));
            assert_eq!(all, plain, "{optional}");
        }
    }
    assert!(count >= 18, "{count}");
}

#[test]
fn such_an_answer_follows_from_the_state_alone() {
    let (runner, text) = (
        towns(400),
        "MATCH (a:P) RETURN COUNT { (a)-[:IN]->()<-[:IN]-() }",
    );
    assert!(runner.plan(text).contains("AS others"));
    let (_, summary) = runner.run(text, &Default::default()).unwrap();
    assert_eq!(summary.repeats, retrograph_engine::Repeats::Always);
}

#[test]
fn rows_grow_with_the_graph_and_not_with_the_pairs() {
    let runner = towns(10_000);
    for test in ["a <> b", "b.k = 1", "a <> b AND b.k > 0"] {
        let text = format!(
            "MATCH (a:P)-[:IN]->(t) WITH * SKIP 0 MATCH (a)-[:IN]->(t)<-[:IN]-(b) WHERE {test} RETURN a, count(b)"
        );
        let most = runner.profile(&text).1;
        assert!(most < 100_000, "{most} {}", runner.plan(&text));
    }
}

#[test]
fn a_list_that_is_none_fails_only_where_there_are_others() {
    let runner = towns(400);
    let text =
        "MATCH (a:P {i: 7})-[:IN]->(t)<-[:IN]-(b) WHERE a <> b AND b.k IN $list RETURN count(*)";
    let mut parameters = retrograph_engine::Parameters::new();
    parameters.insert("list".into(), retrograph_graph::value::Value::Int(1));
    let (options, mut found) = (Default::default(), retrograph_engine::Collected::default());
    (runner
        .engine
        .run(&runner.graph, text, &parameters, &options, &mut found))
    .unwrap();
    assert_eq!(found.rows, runner.rows("RETURN 0"));
}
