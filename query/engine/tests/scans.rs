//! Scans of many elements answer from pages as they do from rows, at every version: with filters that they apply
//! themselves, with degrees, and with the first rows of an order.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::sync::Arc;

use retrograph_engine::{AsOf, Collected, Engine, EngineSettings, Output, Parameters, RunOptions};
use retrograph_graph::ids::Version;
use retrograph_graph::kv::MemoryStore;
use retrograph_graph::{Graph, GraphOptions, ImageMemory, ImageOptions};

/// Several blocks of nodes and of relationships, then changes of every kind. The last ones are few, and stay in deltas.
const HISTORY: [&str; 8] = [
    "UNWIND range(0, 8999) AS i CREATE (:N {i: i, x: i * 7919 % 1000, f: i % 50 / 4.0, s: 'v' + i % 7,
        t: datetime({epochSeconds: i * 31 % 5000})})-[:R {x: i * 31 % 1000}]->(:M {i: i})",
    "MATCH (n:N) WHERE n.i % 11 = 0 DETACH DELETE n",
    "MATCH (n:N)-[r:R]->() WHERE n.i % 13 = 0 SET n.x = n.x + 100000, r.x = null",
    "MATCH (n:N)-[:R]->(m) WHERE n.i % 9 = 0 CREATE (n)-[:R {x: 500.5}]->(m), (n)-[:S {x: 999}]->(m)",
    "MATCH (n:N) WHERE n.i > 8000 AND n.i % 5 = 0 SET n.x = 'text'",
    "MATCH (n:N) WHERE n.i % 17 = 0 REMOVE n:N",
    "MATCH (n:N)-[r:R]->() WHERE n.i % 500 = 1 SET n.x = -5, n.s = 'v3' DELETE r",
    "MATCH (n:N)-[:R]->(m) WHERE n.i % 700 = 2 SET m:N, m.x = 777 CREATE (n)-[:R {x: 900}]->(n)",
];

/// From this step of the history on, the present has its pages.
const WARM_FROM: usize = 6;

const QUERIES: [&str; 13] = [
    "MATCH (n:N) WHERE n.x > 500 RETURN count(*)",
    "MATCH (n:N) WHERE 200 <= n.x < 400.5 AND n.s = 'v3' RETURN n.i, n.f",
    "MATCH (n:N) WHERE n.f >= 12 AND n.t < datetime({epochSeconds: 2000}) AND n.i % 2 = 0 RETURN sum(n.i)",
    "MATCH (n:N) WHERE n.x = 777 RETURN n.i",
    "MATCH (n:N) WHERE n.x < null RETURN count(*)",
    "MATCH ()-[r:R]->() WHERE r.x > 500 RETURN count(*)",
    "MATCH (a)-[r:R]->(b) WHERE r.x >= 990 RETURN a.i, r.x, b.i",
    "MATCH ()-[r]->(b) WHERE 998 < r.x RETURN type(r), count(b)",
    "MATCH (a)-[r:R]-() WHERE r.x = 900 RETURN a.i",
    "UNWIND [1, 2] AS k OPTIONAL MATCH ()-[r:R]->() WHERE r.x <= 3 RETURN k, count(r)",
    "MATCH (n:N) RETURN n.s AS s, count(*), max(n.t), sum(n.f) ORDER BY s",
    "MATCH (n) RETURN n.s AS s, count(*)",
    "MATCH (n:N) RETURN COUNT { (n)-[:R]->() } AS degree, count(*) ORDER BY degree",
];

fn graph(memory: ImageMemory) -> Arc<Graph> {
    let images = ImageOptions {
        memory,
        misses: 1,
        background: false,
        ..ImageOptions::default()
    };
    let options = GraphOptions {
        images,
        ..GraphOptions::default()
    };
    Graph::loopback(Arc::new(MemoryStore::new()), options).unwrap()
}

/// The rows of a query, and how many left each step.
fn run(graph: &Arc<Graph>, text: &str, version: Option<u64>) -> (Vec<Vec<Output>>, Vec<u64>) {
    let options = RunOptions {
        as_of: version.map(|version| AsOf::Version(Version(version))),
        ..RunOptions::default()
    };
    let (engine, text) = (
        Engine::new(EngineSettings::default()),
        format!("PROFILE {text}"),
    );
    let mut found = Collected::default();
    let summary = engine.run(graph, &text, &Parameters::new(), &options, &mut found);
    let steps = summary.unwrap().profile.unwrap();
    (found.rows, steps.iter().map(|step| step.rows).collect())
}

#[test]
fn pages_answer_as_rows_do() {
    let (paged, plain) = (graph(ImageMemory::default()), graph(ImageMemory::new(0)));
    for (step, change) in HISTORY.iter().enumerate() {
        if step == WARM_FROM {
            paged.warm().unwrap();
        }
        run(&paged, change, None);
        run(&plain, change, None);
    }
    for text in QUERIES {
        for version in [None, Some(1), Some(3), Some(5), Some(7)] {
            let expected = run(&plain, text, version);
            // A read has the pages built that it missed, and may miss others behind them.
            for _ in 0..3 {
                assert_eq!(
                    run(&paged, text, version),
                    expected,
                    "{text} at {version:?}"
                );
                paged.build_images().unwrap();
            }
        }
    }
}

#[test]
fn the_first_rows_of_an_order_are_those_of_the_whole() {
    let graph = graph(ImageMemory::default());
    for change in HISTORY {
        run(&graph, change, None);
    }
    graph.warm().unwrap();
    for order in [
        "n.x",
        "n.x DESC",
        "n.t DESC, n.x",
        "n.i % 10, n.f DESC",
        "n.i DESC",
    ] {
        let text = format!("MATCH (n:N) RETURN n.i ORDER BY {order}");
        let (whole, _) = run(&graph, &text, None);
        for limit in [1, 10, 1_500] {
            let (first, _) = run(&graph, &format!("{text} LIMIT {limit}"), None);
            assert_eq!(first, whole[..limit], "{order}, {limit}");
        }
    }
}
