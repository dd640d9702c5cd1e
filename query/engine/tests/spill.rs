//! Sorts, aggregations and hash joins that exceed their memory go on with rows on disk, and give the same answer.

use std::sync::Arc;

use retrograph_engine::{
    Collected, Engine, EngineSettings, Output, Parameters, QueryError, RunOptions, SpillSpace,
};
use retrograph_graph::Graph;

const MEMORY: usize = 2 << 20;

/// Each holds several times the memory.
const QUERIES: [&str; 7] = [
    "MATCH (n:N) RETURN n.id, n.text ORDER BY n.id % 97 DESC",
    "MATCH (n:N) WITH n, {at: [n, date('2020-01-01')], text: n.text} AS held ORDER BY n.id % 5, n.text RETURN held.at[0].id, held.text",
    "MATCH (n:N) RETURN n.text ORDER BY n.text SKIP 39000 LIMIT 5",
    "MATCH (n:N) UNWIND [0.1, 0.2] AS x RETURN n.text, count(*), sum(x * n.id), collect(x)",
    "UNWIND [1, 2] AS again MATCH (n:N) RETURN DISTINCT n.text",
    "MATCH (n:N) RETURN count(DISTINCT n.text), count(*)",
    "MATCH (m:M) MATCH (n:N) WHERE n.text = m.text RETURN m.id, n.id",
];

fn graph() -> Arc<Graph> {
    let graph = Graph::in_memory().unwrap();
    let text = "UNWIND range(1, 40000) AS id WITH id, toString(id * 7919 % 39000) + reduce(all = '', k IN range(1, 12) | all + 'abcdefghij') AS text \
                CREATE (:N {id: id, text: text}) FOREACH (_ IN CASE WHEN id % 20 = 0 THEN [1] END | CREATE (:M {id: id, text: text}))";
    run(&Engine::new(EngineSettings::default()), &graph, text, None).unwrap();
    graph
}

fn run(
    engine: &Engine,
    graph: &Arc<Graph>,
    text: &str,
    memory_bytes_max: Option<usize>,
) -> Result<Vec<Vec<Output>>, QueryError> {
    let (options, mut found) = (
        RunOptions {
            memory_bytes_max,
            ..RunOptions::default()
        },
        Collected::default(),
    );
    engine
        .run(graph, text, &Parameters::new(), &options, &mut found)
        .map(|_| found.rows)
}

fn spilling_to(space: &Arc<SpillSpace>) -> Engine {
    let engine = Engine::new(EngineSettings::default());
    engine.spill_to(Arc::clone(space));
    engine
}

#[test]
fn the_rows_and_their_order_are_those_of_enough_memory() {
    let (graph, space) = (graph(), SpillSpace::new(std::env::temp_dir(), 1 << 30));
    let (engine, without) = (spilling_to(&space), Engine::new(EngineSettings::default()));
    for text in QUERIES {
        // A join without room for its table falls back to a loop, which takes long.
        if !text.contains(":M") {
            let failed = run(&without, &graph, text, Some(MEMORY)).map(|rows| rows.len());
            assert!(
                matches!(failed, Err(QueryError::OutOfMemory { .. })),
                "{text}: {failed:?}"
            );
        }
        let expected = run(&without, &graph, text, None).expect(text);
        assert!(
            !expected.is_empty()
                && run(&engine, &graph, text, Some(MEMORY)).expect(text) == expected,
            "{text}"
        );
        assert_eq!(space.bytes(), 0, "{text}");
    }
}

#[test]
fn a_query_fails_clearly_without_room_on_disk() {
    let graph = graph();
    let missing = std::env::temp_dir().join("retrograph-no-such-directory");
    for (directory, bytes_max) in [
        (std::env::temp_dir(), 0),
        (std::env::temp_dir(), 3 << 20),
        (missing, 1 << 30),
    ] {
        let space = SpillSpace::new(directory, bytes_max);
        let error = run(&spilling_to(&space), &graph, QUERIES[0], Some(MEMORY))
            .map(|rows| rows.len())
            .unwrap_err();
        assert!(
            error.to_string().contains("engine.memory_bytes_max"),
            "{error}"
        );
        assert_eq!(
            matches!(error, QueryError::SpillFailed { .. }),
            bytes_max == 3 << 20,
            "{error}"
        );
        assert_eq!(space.bytes(), 0);
    }
}
