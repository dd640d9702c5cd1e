//! Answers about the past are kept, and remain right.

use std::sync::Arc;

use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};
use retrograph_engine::{
    AsOf, Collected, Engine, EngineSettings, Output, Parameters, Repeats, RunOptions,
};
use retrograph_graph::Graph;
use retrograph_graph::ids::Version;
use retrograph_graph::value::Value;

/// A scan that takes longer than what is not worth keeping.
const QUERY: &str = "MATCH (n:N) WHERE n.x % $by = 0 RETURN count(n) AS n, sum(n.x) AS sum";

fn run(
    engine: &Engine,
    graph: &Arc<Graph>,
    text: &str,
    by: i64,
    version: Option<u64>,
) -> Vec<Vec<Output>> {
    let options = RunOptions {
        as_of: version.map(|version| AsOf::Version(Version(version))),
        ..RunOptions::default()
    };
    let parameters = Parameters::from([("by".to_owned(), Value::Int(by))]);
    let mut found = Collected::default();
    engine
        .run(graph, text, &parameters, &options, &mut found)
        .unwrap();
    found.rows
}

#[test]
fn an_answer_is_known_the_second_time_and_no_other_is_given_for_it() {
    let engine = Engine::new(EngineSettings::default());
    let graph = Graph::in_memory().unwrap();
    run(
        &engine,
        &graph,
        "UNWIND range(1, 50000) AS x CREATE (:N {x: x + 0 * $by})",
        1,
        None,
    );
    run(
        &engine,
        &graph,
        "MATCH (n:N) WHERE n.x > 100 * $by DELETE n",
        1,
        None,
    );
    let hits = || engine.past_answer_statistics().hits;
    let first = run(&engine, &graph, QUERY, 7, Some(1));
    assert_eq!(
        (run(&engine, &graph, QUERY, 7, Some(1)), hits()),
        (first.clone(), 1)
    );
    // Another parameter, another version, and the present are other questions.
    assert_ne!(run(&engine, &graph, QUERY, 5, Some(1)), first);
    assert_ne!(run(&engine, &graph, QUERY, 7, Some(2)), first);
    assert_ne!(run(&engine, &graph, QUERY, 7, None), first);
    assert_eq!(hits(), 1);
    // Elements are read at the version of the answer.
    let nodes = "MATCH (n:N) WHERE toInteger(toString(n.x)) > 49990 * $by RETURN n";
    let first = run(&engine, &graph, nodes, 1, Some(1));
    assert!(matches!(&first[0][0], Output::Node(node) if node.properties.len() == 1));
    assert_eq!(
        (run(&engine, &graph, nodes, 1, Some(1)), hits()),
        (first, 2)
    );
    // What may differ from time to time is not kept.
    for text in [
        "MATCH (n:N) RETURN count(n) + rand() * $by",
        "MATCH (n:N) RETURN count(n) + timestamp() * $by",
        "MATCH (n:N) RETURN collect(n.x)[$by]",
    ] {
        run(&engine, &graph, text, 1, Some(1));
        run(&engine, &graph, text, 1, Some(1));
    }
    assert_eq!(hits(), 2);
    // What is not kept any more is refused, though its answer is known.
    graph.retain_from(Version(2)).unwrap();
    let options = RunOptions {
        as_of: Some(AsOf::Version(Version(1))),
        ..RunOptions::default()
    };
    let parameters = Parameters::from([("by".to_owned(), Value::Int(7))]);
    let refused = engine.run(
        &graph,
        QUERY,
        &parameters,
        &options,
        &mut Collected::default(),
    );
    assert!(refused.is_err());
}

/// Questions that take long enough to be kept, by every way of reading. `$v` is the version.
const QUESTIONS: [&str; 9] = [
    "MATCH (n:N) WHERE n.x % 7 = 0 RETURN count(n), sum(n.x)",
    "MATCH (n:N) WHERE n.x >= 100 AND n.y > 3 RETURN count(n), sum(n.y)",
    "MATCH (:N)-[r:R]->(m) RETURN sum(r.w), sum(m.y)",
    "MATCH ()-[r:R]->() WHERE r.w > 5 RETURN sum(r.w * 2)",
    "MATCH (n:N) RETURN sum(COUNT { (n)-->() } * n.x)",
    "MATCH (n) RETURN labels(n), sum(size(keys(n)))",
    "MATCH (n:N) OPTIONAL MATCH (n)-[:R*1..2]->(m:Late) RETURN count(m), sum(n.late)",
    "MATCH (n:N) RETURN max(system_from(n))",
    "MATCH (n:N) RETURN sum(n.x) + $v",
];

#[test]
fn an_answer_is_given_for_other_versions_only_if_they_agree_in_what_it_read() {
    let engine = Engine::new(EngineSettings::default());
    let graph = Graph::in_memory().unwrap();
    let write = |text: &str| run(&engine, &graph, text, 0, None);
    write("CREATE INDEX FOR (n:N) ON (n.x)");
    write("UNWIND range(1, 1500) AS x CREATE (:N {x: x, y: x % 10})-[:R {w: x % 9}]->(:M {y: x})");
    write("CREATE (:Other {z: 0})");
    let mut random = SmallRng::seed_from_u64(1);
    for step in 0..90 {
        let x = random.random_range(1..1500);
        write(&match random.random_range(0..24) {
            0 => format!("MATCH (n:N {{x: {x}}}) SET n.x = n.x + 7"),
            1 => format!("MATCH (n:N {{x: {x}}}) SET n.y = 9"),
            2 => format!("MATCH (n:N {{x: {x}}}) DETACH DELETE n"),
            3 => format!("MATCH (n:N {{x: {x}}}) REMOVE n:N"),
            4 => format!("MATCH (:N {{x: {x}}})-[r]->() SET r.w = 8"),
            5 => format!("MATCH (:N {{x: {x}}})-->(m) SET m.y = 0, m:Late"),
            6 => format!("MATCH (n:N {{x: {x}}}) CREATE (n)-[:R {{w: 7}}]->(n) SET n.late = 1"),
            7 => format!("CREATE (:N {{x: {}, y: 5}})", 7 * x),
            _ => format!("MATCH (o:Other) SET o.z = {step} + 1"),
        });
    }
    let ask = |question: &str, version: u64, is_anew: bool| {
        let parameters = Parameters::from([("v".to_owned(), Value::Int(version.cast_signed()))]);
        let options = RunOptions {
            is_anew,
            ..RunOptions::default()
        };
        let (text, mut found) = (format!("AS OF VERSION $v {question}"), Collected::default());
        let ran = engine.run(&graph, &text, &parameters, &options, &mut found);
        ran.unwrap();
        let mut rows: Vec<_> = found.rows.iter().map(|row| format!("{row:?}")).collect();
        rows.sort();
        rows
    };
    for question in QUESTIONS {
        // No version is asked for twice.
        for version in 3..=graph.latest().0 {
            let found = ask(question, version, false);
            assert_eq!(found, ask(question, version, true), "{version}: {question}");
        }
    }
    assert!(engine.past_answer_statistics().hits > 0);
}

#[test]
fn what_later_commits_decide_is_neither_kept_nor_said_to_repeat() {
    let engine = Engine::new(EngineSettings::default());
    let graph = Graph::in_memory().unwrap();
    let write = |text: &str| run(&engine, &graph, text, 0, None);
    write("UNWIND range(1, 5000) AS x CREATE (:N {x: x})");
    for (x, text) in (1..).zip([
        "MATCH (n:N) RETURN count(system_to(n))",
        "FOR SYSTEM_TIME ALL MATCH (n:N) RETURN count(system_to())",
    ]) {
        let before = run(&engine, &graph, text, 0, Some(1));
        write(&format!("MATCH (n:N {{x: {x}}}) SET n.changed = true"));
        assert_ne!(run(&engine, &graph, text, 0, Some(1)), before, "{text}");
        let (parameters, options) = (Parameters::new(), RunOptions::default());
        let ran = engine.run(
            &graph,
            text,
            &parameters,
            &options,
            &mut Collected::default(),
        );
        assert_eq!(ran.unwrap().repeats, Repeats::Never, "{text}");
    }
}
