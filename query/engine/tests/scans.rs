//! Scans of many elements answer from pages as they do from rows, at every version: with filters that they apply
//! themselves, with degrees, with the first rows of an order, and shared among threads.

use std::sync::Arc;
use std::time::Duration;

use retrograph_engine::{
    AsOf, Collected, Engine, EngineSettings, Output, Parameters, QueryError, RunOptions,
};
use retrograph_graph::ids::Version;
use retrograph_graph::kv::MemoryStore;
use retrograph_graph::{Graph, GraphOptions, ImageMemory, PageCacheOptions};

/// Several blocks of nodes and of relationships, then changes of every kind. The last ones are few, and stay in deltas.
const HISTORY: [&str; 8] = [
    "UNWIND range(0, 8999) AS i CREATE (:N {i: i, x: i * 7919 % 1000, f: i % 50 / 4.0, s: 'v' + i % 7,
        small: CASE WHEN i % 100 > 0 THEN i % 256 - 128 END, large: 4000000000000 - i,
        late: 'w' + i / 1000, mixed: CASE WHEN i < 5000 THEN 'u' + i % 3 ELSE 'u' + i END,
        t: datetime({epochSeconds: i * 31 % 5000})})-[:R {x: i * 31 % 1000}]->(:M {i: i})",
    "MATCH (n:N) WHERE n.i % 11 = 0 DETACH DELETE n",
    "MATCH (n:N)-[r:R]->() WHERE n.i % 13 = 0 SET n.x = n.x + 100000, r.x = null",
    "MATCH (n:N)-[:R]->(m) WHERE n.i % 9 = 0 CREATE (n)-[:R {x: 500.5}]->(m), (n)-[:S {x: 999}]->(m)",
    "MATCH (n:N) WHERE n.i > 8000 AND n.i % 5 = 0 SET n.x = 'text'",
    "MATCH (n:N) WHERE n.i % 17 = 0 REMOVE n:N",
    "MATCH (n:N)-[r:R]->() WHERE n.i % 500 = 1 SET n.x = -5, n.s = 'v3', n.small = 1000 DELETE r",
    "MATCH (n:N)-[:R]->(m) WHERE n.i % 700 = 2 SET m:N, m.x = 777 CREATE (n)-[:R {x: 900}]->(n), (:N {i: n.i + 9000, x: 777})
        WITH n MATCH (gone:M {i: n.i + 1}) DETACH DELETE gone",
];

/// From this step of the history on, the present has its pages.
const WARM_FROM: usize = 6;

const QUERIES: [&str; 37] = [
    "MATCH (n) WHERE 100 < id(n) < 13000 RETURN collect(n.i)",
    "MATCH ()-[r]->() WHERE id(r) >= 77 AND type(r) IN ['S', 'T'] RETURN collect(id(r))",
    "MATCH (n) UNWIND keys(n) AS key RETURN key, count(n[key])",
    "MATCH (n:N) RETURN n.s, n.small, count(n.t), min(n.x), max(n.x), collect(n.i)[..3], percentileCont(n.f, 0.5)",
    "MATCH (n) WHERE n.f < 6 RETURN n.late, 1, count(DISTINCT n.mixed), sum(n.f)",
    "MATCH (n:N) RETURN sum(n.i), avg(n.f), count(*)",
    "MATCH (:N)-[r:R]->(:M) RETURN r.x, count(*)",
    "MATCH ()-[r]->() WHERE r.x > 30 RETURN min(r.x), max(r.x), stDev(r.x)",
    "MATCH (n) WHERE 400 < n.i < 8500 RETURN sum(n.small), count(*)",
    "MATCH (n {x: 777}) RETURN n.i",
    "MATCH (n:N) WHERE n.f = 0.25 AND (n.mixed IN ['u1', 'u5051'] OR n.x < 0) RETURN n.i",
    "MATCH (n:N) WHERE n.mixed CONTAINS '77' OR n.x STARTS WITH 'te' RETURN n.i",
    "MATCH (n:N) WHERE n.i > 900 AND n.s ENDS WITH '3' RETURN sum(n.i)",
    "MATCH (n:N) WHERE n.x IN [777, -5, 20.0, null, 'text', [1]] RETURN n.i",
    "MATCH (n:N) WHERE n.s IN [] OR n.small > 100 OR 5 < n.f <= 6 AND n.s IN ['v1', 'v3'] RETURN sum(n.i)",
    "MATCH ()-[r]->(b) WHERE r.x < 3 OR r.x > 997 OR r.x = null RETURN b.i",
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
    "MATCH (n:N) WITH n ORDER BY n.i * 7919 % 9001 RETURN n.s, n.x, n.f, n.t, n.small, n.late, n.mixed",
    "MATCH (n:N) RETURN n.late, n.mixed, count(*), avg(n.i)",
    "MATCH (m:M)<--(n) RETURN n.x AS x, m.i % 5 AS rest, n.s AS s, n.i AS i ORDER BY rest DESC, s, i LIMIT 30",
    "MATCH (n:N) RETURN sum(n.i), count(*), avg(n.i)",
    "MATCH (n:N) WHERE n.i < 8000 RETURN avg(n.x), sum(n.small), sum(n.large), sum(n.none)",
    "MATCH ()-[r:R]->() RETURN sum(r.x), count(*)",
    "MATCH (n:N) WHERE n.x = 5 OR n.small > 100 OR n.x < n.i AND n.s <> 'v1' RETURN count(*)",
    "MATCH (n:N) RETURN n.x > 500 OR n.small = 3 AS one, n.x > 500 AND n.f > 1 AS all, count(*)",
    "MATCH (n:N) RETURN COUNT { (n)-[:R]->() } AS degree, count(*) ORDER BY degree",
];

fn graph(memory: ImageMemory) -> Arc<Graph> {
    let page_cache = PageCacheOptions {
        memory,
        misses: 1,
        background: false,
        ..PageCacheOptions::default()
    };
    let options = GraphOptions {
        page_cache,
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
fn values_that_are_sought_together_find_what_each_finds_in_rows() {
    let (paged, plain) = (graph(ImageMemory::default()), graph(ImageMemory::new(0)));
    let index = "CREATE INDEX FOR (n:N) ON (n.x)";
    let odd = "CREATE (:N {i: -1, x: 0.0 / 0.0}), (:N {i: -2, x: [1, 2]})";
    for (step, change) in [index].iter().chain(&HISTORY).chain([&odd]).enumerate() {
        if step == WARM_FROM {
            paged.warm().unwrap();
        }
        run(&paged, change, None);
        run(&plain, change, None);
    }
    // One of them has more nodes than the first batches take.
    let values = "['text', null, 0.0 / 0.0, 5.0, [1, 2], -5] + range(-70, 300) + ['text', 777, 5]";
    for end in ["", "LIMIT 500"] {
        let text = format!(
            "UNWIND {values} AS x MATCH (n:N {{x: x}}) RETURN toStringOrNull(x), n.i {end}"
        );
        for version in [None, Some(4)] {
            let expected = run(&plain, &text, version).0;
            assert!(expected.len() >= 500);
            for _ in 0..3 {
                assert_eq!(run(&paged, &text, version).0, expected, "{version:?}");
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

/// Beside those above: what depends on the order of rows, what fails, and what other threads cannot do.
const IN_ORDER: [&str; 20] = [
    "MATCH (n:N) RETURN collect(n.i), collect(DISTINCT n.s), count(DISTINCT n.x), stDev(n.f)",
    "MATCH (n) RETURN n.i % 1013, n.s, collect(n.x), percentileDisc(DISTINCT n.i, 0.5), min(n.t)",
    "MATCH (n:N)-[r:R]->(m) RETURN count(DISTINCT m), count(DISTINCT r), count(DISTINCT CASE WHEN n.i > 7000 THEN n.s ELSE r END), count(DISTINCT CASE WHEN n.i > 7000 THEN 1 ELSE m END)",
    "MATCH (n:N)-[:R]->(m) RETURN n.i % 13, count(DISTINCT m), count(DISTINCT CASE WHEN n.i > 7000 THEN n.s ELSE m END), count(DISTINCT CASE WHEN n.i < 10 THEN n.s ELSE m END)",
    "MATCH (n) RETURN count(DISTINCT CASE WHEN n.i < 10 THEN n.i ELSE n END), count(DISTINCT CASE WHEN n.i < 10 THEN n.s ELSE n END), count(DISTINCT CASE WHEN n.i > 7000 THEN n.i / 2.0 ELSE n.i END)",
    "MATCH (a)-[r]-(b) RETURN b, count(*), sum(r.x)",
    "MATCH (n:N) OPTIONAL MATCH (n)-[:S]->(m) RETURN m.i % 3, count(n), max(COUNT { (n)--() })",
    "MATCH (n:M) RETURN n.i ORDER BY n.i % 3 DESC LIMIT 40",
    "MATCH (n) WHERE n.i > 8500 RETURN n.i, n.s ORDER BY n.s",
    "MATCH ()-[r]->(m) RETURN r, m.i ORDER BY r.x SKIP 7000",
    "MATCH (n) OPTIONAL MATCH (n)-[r]-(m) RETURN n, collect(m.i), count(DISTINCT r)",
    "MATCH (n) OPTIONAL MATCH (n)--(m) WITH n, m, count(*) AS c RETURN collect(id(n) * c)",
    "MATCH (n) OPTIONAL MATCH (n)--(m) WITH n, m, count(*) AS c WITH n, max(c) AS c RETURN n.i, c SKIP 9000",
    "MATCH (n) OPTIONAL MATCH (n)--(m) WITH n, sum(CASE WHEN n:M THEN 1 / (n.i - 8000) END) AS c RETURN sum(c)",
    "MATCH (a:M) WHERE a.i IN [10, 3000, 6000] WITH a SKIP 0 MATCH (n:N) WHERE n.i > 5000 WITH a, n.i % 3000 AS k, count(*) AS c RETURN collect(c)",
    "MATCH (n) UNWIND [1, 2, 3] AS k RETURN n.mixed, n.i, sum(k) ORDER BY n.mixed LIMIT 500",
    "MATCH (n:N) RETURN sum(n.x)",
    "MATCH (n) RETURN sum(CASE WHEN n:M THEN n.i / (n.i - 8000) ELSE toInteger(n.i > 8900) * n.x END)",
    "MATCH (n:N) CALL (n) { AS OF VERSION 1 MATCH (n)-->(m) RETURN m } RETURN collect(m.i)",
    "UNWIND [1, 2] AS k CALL (k) { MATCH (n:N) RETURN sum(n.i * k) AS sum } RETURN sum",
];

fn sharing(cores: usize) -> Engine {
    Engine::new(EngineSettings {
        cores,
        shared_after: Duration::ZERO,
        past_answers_bytes_max: 0,
        ..EngineSettings::default()
    })
}

fn ask(
    engine: &Engine,
    graph: &Arc<Graph>,
    text: &str,
    options: &RunOptions,
) -> Result<Vec<Vec<Output>>, QueryError> {
    let mut found = Collected::default();
    engine.run(graph, text, &Parameters::new(), options, &mut found)?;
    Ok(found.rows)
}

#[test]
#[ignore = "slow: make test-long"]
fn shared_scans_give_the_rows_and_errors_of_one_thread_in_their_order() {
    let (alone, shared) = (sharing(1), sharing(4));
    let mut failures = 0;
    for memory in [ImageMemory::default(), ImageMemory::new(0)] {
        let graph = graph(memory);
        for change in HISTORY {
            run(&graph, change, None);
        }
        graph.warm().unwrap();
        for text in QUERIES.into_iter().chain(IN_ORDER) {
            // With little memory, helpers give up or fail.
            for (version, memory_bytes_max) in
                [(None, None), (Some(5), None), (None, Some(6 << 20))]
            {
                let options = RunOptions {
                    as_of: version.map(|version| AsOf::Version(Version(version))),
                    memory_bytes_max,
                    ..RunOptions::default()
                };
                let answer =
                    |engine| ask(engine, &graph, text, &options).map_err(|it| it.to_string());
                let (expected, lent) = (answer(&alone), shared.cores_lent());
                assert_eq!(answer(&shared), expected, "{text} at {version:?}");
                let is_shared = shared.cores_lent() > lent;
                assert!(
                    is_shared || !IN_ORDER.contains(&text),
                    "{text}: {:?}",
                    expected.err()
                );
                failures += usize::from(expected.is_err());
            }
        }
    }
    assert_eq!((alone.cores_lent(), failures), (0, 18));
}

#[test]
fn threads_make_one_group_of_the_nodes_that_lack_a_unique_property() {
    let (graph, shared) = (graph(ImageMemory::default()), sharing(4));
    run(&graph, HISTORY[0], None);
    let text = "MATCH (n:N) RETURN n.large, n.s, count(*), collect(n.x)";
    run(&graph, "MATCH (n:N) WHERE n.i % 9 = 0 REMOVE n.large", None);
    let options = RunOptions::default();
    let expected = ask(&sharing(1), &graph, text, &options).unwrap();
    run(
        &graph,
        "CREATE CONSTRAINT FOR (n:N) REQUIRE n.large IS UNIQUE",
        None,
    );
    assert!(ask(&shared, &graph, text, &options).unwrap() == expected);
    assert_eq!((expected.len(), shared.cores_lent() > 0), (8_007, true));
}

#[test]
fn what_threads_have_read_for_a_transaction_makes_it_conflict_and_nothing_else() {
    let (graph, engine) = (graph(ImageMemory::default()), sharing(4));
    run(&graph, HISTORY[0], None);
    graph.warm().unwrap();
    let (none, options) = (Parameters::new(), RunOptions::default());
    let walk = "MATCH (n:N) WHERE n.i >= 0 OPTIONAL MATCH (n)-[r:R]->(m) RETURN sum(n.x), sum(r.x), count(m.f)";
    for (read, change, conflicts) in [
        (walk, "SET n.x = n.x + 1", true),
        (walk, "SET r.x = r.x + 1", true),
        (walk, "SET m.f = coalesce(m.f, 0) + 1", true),
        (walk, "CREATE (n)-[:R]->(:Other)", true),
        (walk, "CREATE (:N {i: -1})", true),
        (walk, "CREATE (m)-[:S]->(:Other)", false),
        (
            "MATCH ()-[r:R]->() RETURN max(r.x % 7)",
            "SET r.x = r.x + 1",
            true,
        ),
        (
            "MATCH ()-[r:R]->() RETURN max(r.x % 7)",
            "SET n.x = n.x + 1",
            false,
        ),
    ] {
        let transaction = engine.begin(&graph, options.clone()).unwrap();
        let ask_in = |text| {
            let mut found = Collected::default();
            (engine.run_in(&transaction, text, &none, &options, &mut found)).unwrap();
            found.rows
        };
        let (expected, lent) = (ask(&engine, &graph, read, &options), engine.cores_lent());
        assert_eq!(ask_in(read), expected.unwrap());
        assert!(engine.cores_lent() > lent, "{read}");
        let change = format!("MATCH (n:N {{i: 8990}})-[r:R]->(m:M) {change}");
        run(&graph, &change, None);
        ask_in("CREATE (:Report)");
        assert_eq!(transaction.commit().is_err(), conflicts, "{change}");
    }
}

#[test]
fn a_shared_scan_ends_when_its_time_is_over() {
    let (graph, engine) = (graph(ImageMemory::default()), sharing(3));
    run(&graph, HISTORY[0], None);
    let endless = "MATCH (n) UNWIND range(0, CASE WHEN n:M THEN 1000000000000 ELSE 0 END) AS i RETURN sum(i % 7)";
    let options = RunOptions {
        timeout: Some(Duration::from_secs(3)),
        ..RunOptions::default()
    };
    let ended = ask(&engine, &graph, endless, &options);
    assert!(
        matches!(ended, Err(QueryError::TimedOut { .. })),
        "{ended:?}"
    );
    assert!(engine.cores_lent() > 0);
}
