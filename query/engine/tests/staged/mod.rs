//! A change that exceeds the memory of its query is one commit, with the outcome that it has with enough memory.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;

use retrograph_engine::{
    Collected, Engine, EngineSettings, Output, Parameters, QueryError, RunOptions, SpillSpace,
};
use retrograph_graph::kv::MemoryStore;
use retrograph_graph::replicate::Loopback;
use retrograph_graph::value::Value;
use retrograph_graph::{Graph, GraphOptions, Staging};

const MEMORY: usize = 1 << 20;

const SCHEMA: [&str; 3] = [
    "CREATE CONSTRAINT FOR (n:N) REQUIRE n.id IS UNIQUE",
    "CREATE INDEX FOR ()-[r:R]-() ON r.weight",
    "CREATE FULLTEXT INDEX words FOR (n:N) ON EACH [n.text]",
];

const CREATE: &str = "UNWIND range(1, 6000) AS id CREATE (:N {id: id, text: 'w' + id % 7})-[:R {weight: id % 5}]->(:M {id: id})";

/// Each takes several times the memory. They are the versions from 4 on.
const CHANGES: [&str; 10] = [
    CREATE,
    "MATCH (n:N) SET n.id = 6001 - n.id, n:Turned RETURN n.id, n.text + reduce(all = '', k IN range(1, 20) | all + 'abcdefghij')",
    "UNWIND range(1, 12000) AS id MERGE (n:N {id: id * 7919 % 9000}) ON CREATE SET n.text = 'new' ON MATCH SET n.seen = coalesce(n.seen, 0) + 1",
    "MATCH (n:N) CREATE (n)-[:R {weight: 9}]->(k:K) WITH count(*) AS made MATCH (n:N)-[:R {weight: 9}]->(k:K) SET k.of = n.id RETURN made, count(k)",
    "MATCH (:N)-[r:R]->(m:M) DELETE r, m RETURN type(r), r",
    "CALL graph.revert(8) YIELD change, id RETURN change, id",
    "MATCH (k:K) CREATE (k)-[r:Short]->(k) DELETE r SET k.passed = true RETURN type(r), count(*)",
    "MATCH (n:N) WITH n, reduce(all = '', k IN range(1, 20) | all + toString(n.id)) AS text DETACH DELETE n WITH text MATCH (m:M {id: 0}) RETURN text",
    "CALL graph.restoreAll(5) YIELD change RETURN change, count(*) ORDER BY change",
    "FOR VALID_TIME FROM date('2100-01-01') TO date('2101-01-01') MATCH (n:N) SET n.text = 'then'",
];

const STATE: [&str; 4] = [
    "MATCH (n) RETURN n",
    "MATCH ()-[r:R {weight: 3}]->() RETURN r ORDER BY elementId(r)",
    "CALL db.index.fulltext.queryNodes('words', 'w3') YIELD node RETURN count(node)",
    "MATCH (n:N) WHERE n.id > 5900 RETURN n.id ORDER BY n.id",
];

struct Site {
    engine: Engine,
    graph: Arc<Graph>,
    staging: Arc<Staging>,
    options: RunOptions,
}

impl Site {
    fn new(memory_bytes_max: Option<usize>) -> Self {
        let space = SpillSpace::new(std::env::temp_dir(), 1 << 30);
        let (engine, staging) = (
            Engine::new(EngineSettings::default()),
            Staging::new(Arc::clone(&space)),
        );
        engine.spill_to(space);
        let options = GraphOptions {
            staging: Some(Arc::clone(&staging)),
            ..GraphOptions::default()
        };
        let graph = Arc::new(Graph::open(Arc::new(MemoryStore::new()), options).unwrap());
        Loopback::new().attach(&graph).unwrap();
        let options = RunOptions {
            memory_bytes_max,
            ..RunOptions::default()
        };
        let site = Self {
            engine,
            graph,
            staging,
            options,
        };
        for text in SCHEMA {
            site.run(text).unwrap();
        }
        site
    }

    fn run(&self, text: &str) -> Result<Vec<Vec<Output>>, QueryError> {
        let mut found = Collected::default();
        self.engine.run(
            &self.graph,
            text,
            &Parameters::new(),
            &self.options,
            &mut found,
        )?;
        Ok(found.rows)
    }

    fn count(&self, text: &str) -> i64 {
        match self.run(text).expect(text)[0][0] {
            Output::Value(Value::Int(count)) => count,
            ref other => panic!("no integer: {other:?}"),
        }
    }
}

#[test]
fn each_large_change_is_one_version_and_gives_what_enough_memory_gives() {
    let (short, ample) = (Site::new(Some(MEMORY)), Site::new(None));
    for (version, text) in (4..).zip(CHANGES) {
        assert!(
            short.run(text).expect(text) == ample.run(text).expect(text),
            "{text}"
        );
        assert_eq!(
            (short.graph.latest().0, short.staging.sent()),
            (version, version - 3),
            "{text}"
        );
        assert_eq!(short.staging.space().bytes(), 0, "{text}");
        for state in STATE {
            assert!(
                short.run(state).expect(state) == ample.run(state).expect(state),
                "{state} after {text}"
            );
        }
    }
    short.graph.verify().unwrap();
    short.graph.check_rows().unwrap();
}

#[test]
fn a_statement_that_fails_late_is_taken_back_alone() {
    let site = Site::new(Some(MEMORY));
    let twice = "UNWIND range(7000, 14000) + [8000] AS id CREATE (:N {id: id})";
    assert!(site.run(twice).unwrap_err().to_string().contains("8000"));
    let transaction = site
        .engine
        .begin(&site.graph, site.options.clone())
        .unwrap();
    let run = |text| {
        site.engine.run_in(
            &transaction,
            text,
            &Parameters::new(),
            &site.options,
            &mut Collected::default(),
        )
    };
    run(CREATE).unwrap();
    run("MATCH (n:N) SET n.text = toString(1 / (6000 - n.id))").unwrap_err();
    run("MATCH (n:N {text: 'w0'}) DETACH DELETE n").unwrap();
    transaction.commit().unwrap();
    assert_eq!(site.graph.latest().0, 4);
    assert_eq!(
        site.count("MATCH (n:N) WHERE n.text STARTS WITH 'w' RETURN count(n)"),
        6000 - 6000 / 7
    );
}

#[test]
fn a_large_change_gets_through_while_small_ones_change_what_it_reads() {
    let (site, is_done) = (Site::new(Some(MEMORY)), AtomicBool::new(false));
    site.run(CREATE).unwrap();
    let raise = "SET n.count = coalesce(n.count, 0) + 1";
    let small = thread::scope(|scope| {
        let small = scope.spawn(|| {
            let ids = (0..).take_while(|_| !is_done.load(Ordering::SeqCst));
            ids.map(|id| {
                site.run(&format!("MATCH (n:N {{id: {}}}) {raise}", id % 50 + 1))
                    .unwrap()
            })
            .count()
        });
        let large = Vec::from_iter((0..3).map(|_| site.run(&format!("MATCH (n:N) {raise}"))));
        is_done.store(true, Ordering::SeqCst);
        assert!(large.iter().all(Result::is_ok), "{large:?}");
        small.join().unwrap()
    });
    assert_eq!(
        site.count("MATCH (n:N) RETURN sum(n.count)"),
        3 * 6000 + small as i64
    );
}

#[test]
fn the_file_grows_no_faster_than_the_writes_to_the_same_elements() {
    let merges = "UNWIND range(1, $passes * 600) AS i MERGE (n:N {id: i % 600}) SET n.count = coalesce(n.count, 0) + 1";
    let passes = "UNWIND range(1, $passes) AS i MATCH (n:N) SET n.count = coalesce(n.count, 0) + 1";
    for text in [merges, passes] {
        let [few, many] = [4, 40].map(|passes| {
            let site = Site::new(Some(MEMORY));
            site.staging.set_threshold(32 << 10);
            site.run("UNWIND range(0, 599) AS id CREATE (:N {id: id})")
                .unwrap();
            let transaction = site
                .engine
                .begin(&site.graph, site.options.clone())
                .unwrap();
            let parameters = Parameters::from([("passes".to_owned(), Value::Int(passes))]);
            site.engine
                .run_in(
                    &transaction,
                    text,
                    &parameters,
                    &site.options,
                    &mut Collected::default(),
                )
                .unwrap();
            let bytes = site.staging.space().bytes();
            transaction.commit().unwrap();
            assert_eq!(site.count("MATCH (n:N) RETURN sum(n.count)"), passes * 600);
            bytes
        });
        assert!(few > 0 && many < 25 * few, "{text}: {few}, {many}");
    }
}
