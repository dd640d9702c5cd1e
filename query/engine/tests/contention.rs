//! Many who want the same at once: everything arrives, nobody fails, whoever takes long gets through.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};
use std::thread;
use std::time::Duration;

use retrograph_engine::{
    CancelToken, Collected, Engine, EngineSettings, Output, Parameters, QueryError, RunOptions,
};
use retrograph_graph::value::Value;
use retrograph_graph::{Graph, Isolation};

struct Fixture {
    engine: Engine,
    graph: Arc<Graph>,
}

impl Fixture {
    fn new(statements: &[&str]) -> Self {
        let fixture = Self {
            engine: Engine::new(EngineSettings::default()),
            graph: Graph::in_memory().unwrap(),
        };
        for statement in statements {
            fixture.run(statement, &[]).unwrap();
        }
        fixture
    }

    fn run_with(
        &self,
        text: &str,
        parameters: &[(&str, i64)],
        options: &RunOptions,
    ) -> Result<Collected, QueryError> {
        let mut found = Collected::default();
        let parameters: Parameters = parameters
            .iter()
            .map(|(name, value)| ((*name).to_owned(), Value::Int(*value)))
            .collect();
        self.engine
            .run(&self.graph, text, &parameters, options, &mut found)?;
        Ok(found)
    }

    fn run(&self, text: &str, parameters: &[(&str, i64)]) -> Result<Collected, QueryError> {
        self.run_with(text, parameters, &RunOptions::default())
    }

    fn int(&self, text: &str) -> i64 {
        int(&self.run(text, &[]).unwrap())
    }
}

fn int(found: &Collected) -> i64 {
    match found.rows[0][0] {
        Output::Value(Value::Int(value)) => value,
        ref other => panic!("no integer: {other:?}"),
    }
}

/// Has so many clients work until so many things are done; each is told which one it does.
fn together(clients: usize, work: i64, does: impl Fn(i64) + Sync) {
    let next = AtomicI64::new(0);
    thread::scope(|scope| {
        for _ in 0..clients {
            scope.spawn(|| {
                loop {
                    let number = next.fetch_add(1, Ordering::Relaxed);
                    if number >= work {
                        return;
                    }
                    does(number);
                }
            });
        }
    });
}

#[test]
fn single_statements_that_want_the_same_all_succeed_and_nothing_is_lost() {
    for (what, statement, counted, expected) in [
        (
            "a counter",
            "MATCH (c:C) SET c.v = c.v + 1",
            "MATCH (c:C) RETURN c.v",
            400,
        ),
        (
            "a counter that is merged",
            "MERGE (c:C) ON MATCH SET c.v = c.v + 1",
            "MATCH (c:C) RETURN c.v",
            400,
        ),
        (
            "two counters, changed in either order",
            "UNWIND CASE $i % 2 WHEN 0 THEN ['C', 'D'] ELSE ['D', 'C'] END AS label \
             MATCH (c) WHERE label IN labels(c) SET c.v = c.v + 1",
            "MATCH (c) WITH DISTINCT c.v AS v WITH collect(v) AS all RETURN all[0] + 1000 * (size(all) - 1)",
            400,
        ),
        (
            "a counter in transactions of its own",
            "UNWIND [1, 2] AS one CALL (one) { MATCH (c:C) SET c.v = c.v + 1 } IN TRANSACTIONS OF 1 ROW",
            "MATCH (c:C) RETURN c.v",
            800,
        ),
        (
            "merged nodes without a constraint",
            "MERGE (n:N {k: $i % 7})",
            "MATCH (n:N) RETURN count(n)",
            7,
        ),
        (
            "merged relationships",
            "MATCH (c:C), (d:D) MERGE (c)-[r:R]->(d) SET r.n = coalesce(r.n, 0) + 1",
            "MATCH ()-[r:R]->() RETURN sum(r.n) + 1000 * (count(r) - 1)",
            400,
        ),
        (
            "a list that grows",
            "MATCH (c:C) SET c.l = coalesce(c.l, []) + $i",
            "MATCH (c:C) UNWIND c.l AS i RETURN count(DISTINCT i)",
            400,
        ),
    ] {
        let fixture = Fixture::new(&["CREATE (:C {v: 0})", "CREATE (:D {v: 0})"]);
        together(16, 400, |i| {
            let done = fixture.run(statement, &[("i", i)]);
            assert!(done.is_ok(), "{what}: {}", done.unwrap_err());
        });
        assert_eq!(fixture.int(counted), expected, "{what}");
    }
}

#[test]
fn a_unique_value_is_given_once_and_the_others_are_told_why() {
    let fixture = Fixture::new(&["CREATE CONSTRAINT FOR (n:N) REQUIRE n.k IS UNIQUE"]);
    let made = AtomicI64::new(0);
    together(16, 200, |i| {
        match fixture.run("CREATE (:N {k: $i / 10})", &[("i", i)]) {
            Ok(_) => drop(made.fetch_add(1, Ordering::Relaxed)),
            Err(QueryError::Runtime(error)) => assert_eq!(error.detail, "UniquenessViolation"),
            Err(other) => panic!("{other}"),
        }
    });
    assert_eq!(made.into_inner(), 20);
    assert_eq!(fixture.int("MATCH (n:N) RETURN count(n)"), 20);
}

#[test]
fn a_long_transaction_gets_through_beside_steady_writers() {
    for isolation in [Isolation::Serializable, Isolation::Snapshot] {
        let fixture = Fixture::new(&["UNWIND range(0, 99) AS i CREATE (:Item {i: i, v: 0})"]);
        let is_over = AtomicBool::new(false);
        let options = RunOptions {
            isolation,
            ..RunOptions::default()
        };
        let attempt = || {
            let transaction = fixture.engine.begin(&fixture.graph, options.clone())?;
            let parameters = Parameters::new();
            let mut found = Collected::default();
            for text in [
                "MATCH (n:Item) RETURN sum(n.v) AS sum",
                "CREATE (:Sum {of: 'items'})",
            ] {
                let engine = &fixture.engine;
                engine.run_in(&transaction, text, &parameters, &options, &mut found)?;
                // The client does something of its own.
                thread::sleep(Duration::from_millis(10));
            }
            transaction.commit()
        };
        thread::scope(|scope| {
            for writer in 0..3 {
                let (fixture, is_over) = (&fixture, &is_over);
                scope.spawn(move || {
                    let mut i = writer;
                    while !is_over.load(Ordering::Relaxed) {
                        i = (i + 7) % 100;
                        let text = "MATCH (n:Item {i: $i}) SET n.v = n.v + 1";
                        fixture.run(text, &[("i", i)]).unwrap();
                    }
                });
            }
            let mut tries = 0;
            let done = loop {
                tries += 1;
                match attempt() {
                    Ok(_) => break true,
                    Err(QueryError::Commit(error)) if error.is_transient() && tries < 5 => {
                        // As long as drivers pause, others are not held up.
                        thread::sleep(Duration::from_millis(300));
                    }
                    Err(_) => break false,
                }
            };
            is_over.store(true, Ordering::Relaxed);
            assert!(done, "{isolation:?}");
        });
        assert_eq!(fixture.int("MATCH (n:Sum) RETURN count(n)"), 1);
    }
}

#[test]
fn transactions_of_several_statements_that_want_the_same_take_turns() {
    let fixture = Fixture::new(&["CREATE (:C {v: 0})"]);
    let repeated = AtomicI64::new(0);
    together(8, 80, |_| {
        loop {
            let options = RunOptions::default();
            let parameters = Parameters::new();
            let engine = &fixture.engine;
            let transaction = engine.begin(&fixture.graph, options.clone()).unwrap();
            for text in ["MATCH (c:C) RETURN c.v", "MATCH (c:C) SET c.v = c.v + 1"] {
                let mut found = Collected::default();
                engine
                    .run_in(&transaction, text, &parameters, &options, &mut found)
                    .unwrap();
            }
            match transaction.commit() {
                Ok(_) => break,
                Err(QueryError::Commit(error)) if error.is_transient() => {
                    repeated.fetch_add(1, Ordering::Relaxed);
                }
                Err(other) => panic!("{other}"),
            }
        }
    });
    assert_eq!(fixture.int("MATCH (c:C) RETURN c.v"), 80);
    // Once they know of each other, they wait instead of losing.
    assert!(repeated.into_inner() < 80);
}

#[test]
fn who_waits_for_a_turn_can_be_cancelled_and_runs_out_of_time() {
    let fixture = Fixture::new(&["CREATE (:C {v: 0})"]);
    let options = RunOptions::default();
    let parameters = Parameters::new();
    let begin = || {
        let engine = &fixture.engine;
        let transaction = engine.begin(&fixture.graph, options.clone()).unwrap();
        let text = "MATCH (c:C) SET c.v = c.v + 1";
        let mut found = Collected::default();
        engine
            .run_in(&transaction, text, &parameters, &options, &mut found)
            .unwrap();
        transaction
    };
    // One that lost before stands in the line, and its client takes its time.
    let lost = begin();
    fixture.run("MATCH (c:C) SET c.v = 10", &[]).unwrap();
    assert!(matches!(lost.commit(), Err(QueryError::Commit(error)) if error.is_transient()));
    let open = begin();
    let timed = RunOptions {
        timeout: Some(Duration::from_millis(20)),
        ..RunOptions::default()
    };
    let text = "MATCH (c:C) SET c.v = c.v + 100";
    let late = fixture.run_with(text, &[], &timed);
    assert!(matches!(late, Err(QueryError::TimedOut { .. })), "{late:?}");
    let cancel = CancelToken::new();
    cancel.cancel();
    let cancelled = RunOptions {
        cancel: Some(cancel),
        ..RunOptions::default()
    };
    let ended = fixture.run_with(text, &[], &cancelled);
    assert!(matches!(ended, Err(QueryError::Cancelled)), "{ended:?}");
    open.commit().unwrap();
    assert_eq!(fixture.int("MATCH (c:C) RETURN c.v"), 11);
}
