//! What statements take of the budgets of whoever serves their callers, and when they hold a slot.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use retrograph_admission::{Admission, Settings};
use retrograph_engine::{
    Collected, Control, Engine, EngineSettings, Listener, OpenTransaction, Parameters, QueryError,
    Report, RowSink, RunOptions, Views,
};
use retrograph_graph::Graph;
use retrograph_graph::value::Value;

use crate::giver::Giver;

struct Fixture {
    engine: Engine,
    graph: Arc<Graph>,
    admission: Arc<Admission>,
    options: RunOptions,
}

impl Fixture {
    /// Who holds much gets seven eighths of the memory.
    fn new(bytes_max: usize) -> Self {
        let admission = Admission::new(&Settings {
            slots: 1,
            memory_bytes_max: bytes_max / 7 * 8,
            ..Settings::default()
        });
        Self {
            engine: Engine::new(EngineSettings::default()),
            graph: Graph::in_memory().unwrap(),
            options: RunOptions {
                tickets: Some(Arc::new(Giver(Arc::clone(&admission)))),
                ..RunOptions::default()
            },
            admission,
        }
    }

    fn run_given(&self, text: &str, parameters: &Parameters) -> Result<Collected, QueryError> {
        let mut found = Collected::default();
        let (engine, options) = (&self.engine, &self.options);
        engine.run(&self.graph, text, parameters, options, &mut found)?;
        Ok(found)
    }

    fn run(&self, text: &str) -> Result<Collected, QueryError> {
        self.run_given(text, &Parameters::new())
    }

    fn run_in(&self, open: &OpenTransaction, text: &str) -> Result<(), QueryError> {
        let (mut found, none) = (Collected::default(), Parameters::new());
        let options = RunOptions::default();
        let ran = self.engine.run_in(open, text, &none, &options, &mut found);
        ran.map(|_| ())
    }

    fn held(&self) -> usize {
        self.admission.memory().bytes()
    }
}

const MANY: &str = "UNWIND range(1, 5000) AS n CREATE (:N {n: n, text: 'text' + n})";

/// The operator that got no memory, and whether trying again may help.
#[track_caller]
fn short<T>(ran: Result<T, QueryError>) -> (&'static str, bool) {
    match ran {
        Err(QueryError::OverBudget {
            operator,
            is_shared,
            ..
        }) => (operator, is_shared),
        Err(QueryError::OutOfMemory { operator, .. }) => (operator, false),
        Err(QueryError::AfterCommits { error, .. }) => short::<()>(Err(*error)),
        Err(error) => panic!("{error}"),
        Ok(_) => panic!("it had enough"),
    }
}

#[test]
fn the_changes_of_a_transaction_are_charged_until_it_ends() {
    let fixture = Fixture::new(64 << 20);
    let begin = || {
        let options = fixture.options.clone();
        fixture.engine.begin(&fixture.graph, options).unwrap()
    };
    let open = begin();
    fixture.run_in(&open, MANY).unwrap();
    let once = fixture.held();
    assert!(once > 5_000 * 300, "{once}");
    fixture
        .run_in(&open, "MATCH (n:N) RETURN count(n.text)")
        .unwrap();
    assert_eq!(fixture.held(), once, "reading takes none");
    fixture.run_in(&open, MANY).unwrap();
    let twice = fixture.held();
    assert!(twice > once + once / 2, "{twice}");
    // What is undone is given back, but for what finds it.
    let undone = format!("{MANY} WITH count(*) AS n RETURN 1 / (n - 5000)");
    assert!(fixture.run_in(&open, &undone).is_err());
    assert!(fixture.held() < twice + once / 2, "{}", fixture.held());
    open.rollback();
    assert_eq!(fixture.held(), 0);
    let open = begin();
    fixture.run_in(&open, MANY).unwrap();
    fixture
        .run_in(&open, "MATCH (n:N) SET n.more = n.text + n.text")
        .unwrap();
    open.commit().unwrap();
    assert_eq!(fixture.held(), 0);
    fixture.run(MANY).unwrap();
    fixture
        .run("MATCH (n:N) CALL (n) { SET n.n = 1 } IN TRANSACTIONS OF 1000 ROWS")
        .unwrap();
    assert_eq!(fixture.held(), 0);
}

#[test]
fn whoever_changes_too_much_fails_by_the_name_of_the_operator() {
    let fixture = Fixture::new(1 << 20);
    let over = "needs more than all there is";
    for (text, operator) in [
        (MANY, "Create"),
        ("UNWIND range(1, 5000) AS n MERGE (:N {n: n})", "Merge"),
        (
            "FOREACH (n IN range(1, 5000) | CREATE (:N {n: n}))",
            "Create",
        ),
        (
            "UNWIND range(1, 5000) AS n CALL (n) { CREATE (:N) } IN TRANSACTIONS OF 5000 ROWS",
            "Create",
        ),
    ] {
        let (by, is_shared) = short(fixture.run(text));
        assert_eq!((by, is_shared), (operator, false), "{over}: {text}");
        assert_eq!(fixture.held(), 0, "{text}");
    }
    fixture
        .run("UNWIND range(1, 1000) AS n CREATE (:N {n: n})")
        .unwrap();
    fixture
        .run("UNWIND range(1, 1000) AS n CREATE (:N {n: n})")
        .unwrap();
    let (by, _) =
        short(fixture.run("MATCH (n:N) SET n.text = reduce(t = 'text', i IN range(1, 7) | t + t)"));
    assert_eq!(by, "Update");
    // What others hold may come back.
    let options = fixture.options.clone();
    let open = fixture.engine.begin(&fixture.graph, options).unwrap();
    fixture
        .run_in(&open, "UNWIND range(1, 1500) AS n CREATE (:M {n: n})")
        .unwrap();
    let (by, is_shared) = short(fixture.run("UNWIND range(1, 1500) AS n CREATE (:M {n: n})"));
    assert_eq!((by, is_shared), ("Create", true));
    drop(open);
    assert_eq!(fixture.held(), 0);
    fixture
        .run("UNWIND range(1, 1500) AS n CREATE (:M {n: n})")
        .unwrap();
}

#[test]
fn changes_count_for_the_limit_of_the_query_as_well() {
    let fixture = Fixture::new(1 << 30);
    let options = RunOptions {
        memory_bytes_max: Some(1 << 20),
        ..RunOptions::default()
    };
    let (mut found, none) = (Collected::default(), Parameters::new());
    let mut run = |text: &str| {
        let engine = &fixture.engine;
        engine.run(&fixture.graph, text, &none, &options, &mut found)
    };
    match run(MANY) {
        Err(QueryError::OutOfMemory { operator, .. }) => assert_eq!(operator, "Create"),
        other => panic!("{other:?}"),
    }
    run("UNWIND range(1, 500) AS n CREATE (:N {n: n})").unwrap();
}

#[test]
fn long_parameters_are_charged_while_the_statement_runs() {
    let fixture = Fixture::new(1 << 20);
    let text = |bytes: usize| Value::String("x".repeat(bytes).into());
    let given = |bytes| Parameters::from_iter([("text".to_owned(), text(bytes))]);
    let size = "RETURN size($text)";
    fixture.run_given(size, &given(500_000)).unwrap();
    assert_eq!(fixture.held(), 0);
    let (by, is_shared) = short(fixture.run_given(size, &given(2_000_000)));
    assert_eq!((by, is_shared), ("Parameters", false));
    assert_eq!(fixture.held(), 0);
}

#[test]
fn strings_and_lists_that_grow_without_end_are_stopped() {
    let fixture = Fixture::new(16 << 20);
    for (text, by) in [
        (
            "RETURN size(reduce(t = 'x', i IN range(1, 60) | t + t))",
            "Joining strings or lists",
        ),
        (
            "RETURN size(reduce(l = [1], i IN range(1, 60) | l + l))",
            "Joining strings or lists",
        ),
        (
            "UNWIND [1, 2] AS n RETURN size(reduce(t = 'x', i IN range(1, 60) | t + t))",
            "Joining strings or lists",
        ),
        (
            "WITH reduce(t = 'x', i IN range(1, 20) | t + t) AS t RETURN size(replace(t, 'x', t))",
            "A function or procedure",
        ),
        (
            "WITH reduce(t = 'x', i IN range(1, 22) | t + t) AS t RETURN size(split(t, ''))",
            "A function or procedure",
        ),
    ] {
        assert_eq!(short(fixture.run(text)), (by, false), "{text}");
        assert_eq!(fixture.held(), 0);
    }
    let grown = fixture
        .run("RETURN size(reduce(t = 'x', i IN range(1, 20) | t + t)) AS n")
        .unwrap();
    assert_eq!(format!("{:?}", grown.rows), "[[Value(Int(1048576))]]");
}

/// Notes how many run when rows come; waits at the first one until somebody else waits for room, or has run.
struct Watched<'a> {
    admission: &'a Admission,
    waits: bool,
    running: Vec<u32>,
    /// Whether somebody else has run, by the last row.
    was_let_in: &'a AtomicBool,
    let_in: bool,
}

impl RowSink for Watched<'_> {
    fn columns(&mut self, _: &[Arc<str>]) -> Result<(), QueryError> {
        Ok(())
    }

    fn row(&mut self, _: &[Value], _: &Views) -> Result<Control, QueryError> {
        if std::mem::take(&mut self.waits) {
            while self.admission.load().1 == 0 && !self.was_let_in.load(Ordering::SeqCst) {
                std::thread::yield_now();
            }
        }
        self.running.push(self.admission.load().0);
        self.let_in = self.was_let_in.load(Ordering::SeqCst);
        Ok(Control::Continue)
    }
}

#[test]
fn no_slot_is_held_while_a_commit_waits_for_the_disk() {
    let fixture = Fixture::new(64 << 20);
    let was_let_in = AtomicBool::new(false);
    let run = |text: &str, waits| {
        let mut sink = Watched {
            admission: &fixture.admission,
            waits,
            running: Vec::new(),
            was_let_in: &was_let_in,
            let_in: false,
        };
        let (engine, options) = (&fixture.engine, &fixture.options);
        let none = Parameters::new();
        engine
            .run(&fixture.graph, text, &none, options, &mut sink)
            .unwrap();
        sink
    };
    let written = run("CREATE (n:N) RETURN n.x", false);
    assert_eq!(written.running, [0], "all is done but handing out rows");
    // Others run while a batch is committed.
    std::thread::scope(|scope| {
        scope.spawn(|| {
            while fixture.admission.load().0 == 0 {
                std::thread::yield_now();
            }
            fixture.run("RETURN 1").unwrap();
            was_let_in.store(true, Ordering::SeqCst);
        });
        let batches = "UNWIND range(1, 5000) AS n CALL (n) { CREATE (:N {n: n}) } IN TRANSACTIONS OF 100 ROWS \
                       RETURN n";
        assert!(run(batches, true).let_in);
    });
}

/// What the last statement read.
#[derive(Debug, Default)]
struct Scanned(AtomicU64);

impl Listener for Scanned {
    fn ended(&self, report: &Report<'_>) {
        self.0.store(report.usage.scanned, Ordering::Relaxed);
    }
}

/// However long the history is.
#[test]
fn what_is_told_of_the_past_costs_what_is_taken_of_it() {
    let fixture = Fixture::new(64 << 20);
    fixture
        .run("UNWIND range(1, 50) AS n CREATE (:N {n: n})")
        .unwrap();
    for _ in 0..400 {
        fixture
            .run("MATCH (n:N {n: 7}) SET n.x = coalesce(n.x, 0) + 1")
            .unwrap();
    }
    let scanned = Arc::new(Scanned::default());
    let options = RunOptions {
        listeners: [Arc::clone(&scanned) as Arc<dyn Listener>]
            .into_iter()
            .collect(),
        ..fixture.options.clone()
    };
    let cost = |text: &str| {
        let mut found = Collected::default();
        let run = fixture.engine.run(
            &fixture.graph,
            text,
            &Parameters::new(),
            &options,
            &mut found,
        );
        run.unwrap();
        (found.rows.len(), scanned.0.load(Ordering::Relaxed))
    };
    for (text, rows, scanned_max) in [
        (
            "CALL graph.commits() YIELD version RETURN version LIMIT 1",
            1,
            100,
        ),
        (
            "CALL graph.changes(1) YIELD id, after RETURN id, after LIMIT 1",
            1,
            200,
        ),
        ("CALL graph.changes(395) YIELD id", 7, 60),
        (
            "MATCH (n:N {n: 8}) CALL graph.history(n) YIELD version RETURN version",
            1,
            200,
        ),
        (
            "MATCH (n:N {n: 7}) CALL graph.history(n) YIELD version RETURN version LIMIT 1",
            1,
            300,
        ),
        ("CALL graph.diff(398) YIELD id", 1, 20),
    ] {
        let (found, scanned) = cost(text);
        assert_eq!(found, rows, "{text}");
        assert!(scanned <= scanned_max, "{text}: {scanned}");
    }
}
