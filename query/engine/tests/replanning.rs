//! A cached plan is made again when the data has drifted, or when the caches are cleared.

use std::sync::Arc;

use retrograph_engine::{Collected, Engine, EngineSettings, Parameters, RunOptions};
use retrograph_graph::Graph;

const QUERY: &str = "MATCH (a:A)-[:R]->(b:B) WHERE a.x = b.x RETURN a.x";

fn run(engine: &Engine, graph: &Arc<Graph>, text: &str) -> Option<String> {
    let ran = engine.run(
        graph,
        text,
        &Parameters::new(),
        &RunOptions::default(),
        &mut Collected::default(),
    );
    ran.expect(text).plan
}

/// Whether running a text makes a plan.
fn is_planned(engine: &Engine, graph: &Arc<Graph>, text: &str) -> bool {
    let before = engine.plan_statistics().compiled;
    run(engine, graph, text);
    engine.plan_statistics().compiled > before
}

fn graph(engine: &Engine) -> Arc<Graph> {
    let graph = Graph::in_memory().unwrap();
    run(
        engine,
        &graph,
        "CREATE (:A {x: 1})-[:R]->(:B {x: 1}), (:Other {x: 1})",
    );
    graph
}

#[test]
fn a_plan_follows_growth_and_shrinkage() {
    let engine = Engine::new(EngineSettings::default());
    let (graph, explained) = (graph(&engine), format!("EXPLAIN {QUERY}"));
    let begins_at = |label: &str| {
        let plan = run(&engine, &graph, &explained).unwrap();
        assert!(
            plan.lines()
                .any(|line| line.contains("Scan") && line.contains(label)),
            "{plan}"
        );
    };
    run(
        &engine,
        &graph,
        "UNWIND range(1, 500) AS x CREATE (:B {x: x})-[:R]->(:Other)",
    );
    begins_at(":A");
    run(
        &engine,
        &graph,
        "UNWIND range(1, 20000) AS x CREATE (:A {x: x})-[:R]->(:Other)",
    );
    begins_at(":B");
    run(&engine, &graph, "MATCH (a:A) WHERE a.x > 1 DETACH DELETE a");
    begins_at(":A");
}

#[test]
fn steady_growth_replans_rarely() {
    let engine = Engine::new(EngineSettings::default());
    let graph = graph(&engine);
    let grows = |_: &u32| {
        run(
            &engine,
            &graph,
            "UNWIND range(1, 20) AS x CREATE (:A {x: x})",
        );
        is_planned(&engine, &graph, QUERY)
    };
    let plans = (0..200).filter(grows).count();
    assert!((4..=14).contains(&plans), "{plans} plans");
}

#[test]
fn the_caches_of_one_graph_are_cleared() {
    let engine = Engine::new(EngineSettings::default());
    let [one, other] = [(); 2].map(|()| graph(&engine));
    for procedure in ["db.clearQueryCaches", "db.prepareForReplanning"] {
        run(&engine, &one, QUERY);
        run(&engine, &other, QUERY);
        assert!(!is_planned(&engine, &one, QUERY));
        run(&engine, &one, &format!("CALL {procedure}()"));
        assert!(
            is_planned(&engine, &one, QUERY) && !is_planned(&engine, &other, QUERY),
            "{procedure}"
        );
    }
}
