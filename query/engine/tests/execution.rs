//! Each execution is reported exactly once, however it ends.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, Mutex};

use retrograph_admission::{Admission, Length, Settings};
use retrograph_engine::{
    Authorizer, Collected, Control, Engine, EngineSettings, Listener, Listeners, Outcome,
    Parameters, QueryError, Refusal, Report, RequiredPrivileges, Rights, RowSink, RunOptions,
    Subject, Tickets as _, Views,
};
use retrograph_graph::value::Value;
use retrograph_graph::{CommitInfo, Graph};

use crate::giver::Giver;

/// What was reported: the subject, how it ended, the version, who did it.
type Told = (Subject, String, Option<u64>, Arc<str>);

#[derive(Debug, Default)]
struct Reports {
    told: Mutex<Vec<Told>>,
    digests: Mutex<Vec<[u8; 32]>>,
    returned: Mutex<u64>,
}

impl Listener for Reports {
    fn ended(&self, report: &Report<'_>) {
        let outcome = match report.outcome {
            Outcome::Done => "done".to_owned(),
            Outcome::RolledBack => "rolled back".to_owned(),
            Outcome::Failed(error) => error.kind().to_owned(),
            Outcome::Panicked => "panicked".to_owned(),
        };
        let version = report.version.map(|version| version.0);
        let told = (report.subject, outcome, version, Arc::clone(report.actor));
        self.told.lock().unwrap().push(told);
        let digest = report.parameters_digest();
        self.digests.lock().unwrap().push(digest);
        *self.returned.lock().unwrap() += report.usage.returned;
    }
}

/// Forbids writing.
#[derive(Debug)]
struct Reader;

impl Authorizer for Reader {
    fn authorize_text(&self, _: &str) -> Result<(), Refusal> {
        Ok(())
    }

    fn authorize(&self, required: &RequiredPrivileges<'_>) -> Result<(), Refusal> {
        match required.access {
            retrograph_engine::plan::Access::Read => Ok(()),
            _ => Err(Refusal::Forbidden("only reading".to_owned())),
        }
    }

    fn may_see(&self, _: &str) -> bool {
        true
    }

    fn rights(&self) -> Rights {
        Rights::default()
    }
}

/// A client that is gone when the first row comes, or one at which the server stumbles.
struct Broken {
    panics: bool,
}

impl RowSink for Broken {
    fn columns(&mut self, _: &[Arc<str>]) -> Result<(), QueryError> {
        Ok(())
    }

    fn row(&mut self, _: &[Value], _: &Views) -> Result<Control, QueryError> {
        assert!(!self.panics, "as it is meant to");
        Err(QueryError::Cancelled)
    }
}

struct Fixture {
    engine: Engine,
    graph: Arc<Graph>,
    reports: Arc<Reports>,
    admission: Arc<Admission>,
    options: RunOptions,
}

impl Fixture {
    fn new() -> Self {
        let reports = Arc::new(Reports::default());
        let admission = Admission::new(&Settings {
            slots: 1,
            queued_max: 0,
            ..Settings::default()
        });
        Self {
            engine: Engine::new(EngineSettings::default()),
            graph: Graph::in_memory().unwrap(),
            options: RunOptions {
                tickets: Some(Arc::new(Giver(Arc::clone(&admission)))),
                listeners: Listeners::from_iter([Arc::clone(&reports) as Arc<dyn Listener>]),
                commit: CommitInfo {
                    actor: "ana".into(),
                    ..CommitInfo::default()
                },
                ..RunOptions::default()
            },
            reports,
            admission,
        }
    }

    fn run(&self, text: &str, options: &RunOptions, sink: &mut dyn RowSink) {
        let none = Parameters::new();
        let _: Result<_, QueryError> = self.engine.run(&self.graph, text, &none, options, sink);
    }

    /// What was reported since the last look; nothing may hold a slot or memory by then.
    fn told(&self) -> Vec<Told> {
        assert_eq!(
            (self.admission.load(), self.admission.memory().bytes()),
            ((0, 0), 0)
        );
        std::mem::take(&mut *self.reports.told.lock().unwrap())
    }
}

fn told(subject: Subject, outcome: &str, version: Option<u64>) -> Told {
    (subject, outcome.to_owned(), version, "ana".into())
}

#[test]
fn each_exit_of_a_statement_is_reported_once() {
    let fixture = Fixture::new();
    let options = &fixture.options;
    let statement = |outcome, version| vec![told(Subject::Statement, outcome, version)];

    fixture.run("CREATE (:N)", options, &mut Collected::default());
    assert_eq!(fixture.told(), statement("done", Some(1)), "a commit");
    fixture.run("MATCH (n) RETURN n", options, &mut Collected::default());
    assert_eq!(fixture.told(), statement("done", Some(1)), "a read");
    assert_eq!(*fixture.reports.returned.lock().unwrap(), 1);

    fixture.run("MATCH (n RETURN n", options, &mut Collected::default());
    assert_eq!(fixture.told(), statement("Compile", None));
    fixture.run("RETURN 1 / 0", options, &mut Collected::default());
    assert_eq!(fixture.told(), statement("Runtime", None));

    let confined = RunOptions {
        authorizer: Some(Arc::new(Reader)),
        ..options.clone()
    };
    fixture.run("CREATE (:N)", &confined, &mut Collected::default());
    assert_eq!(fixture.told(), statement("Refused", None));

    let running = Giver(Arc::clone(&fixture.admission)).ticket().unwrap();
    running.begin(Length::Long, [None, None], None).unwrap();
    fixture.run("RETURN 1", options, &mut Collected::default());
    drop(running);
    assert_eq!(
        fixture.told(),
        statement("Overloaded", None),
        "a full queue"
    );

    fixture.run("RETURN 1", options, &mut Broken { panics: false });
    assert_eq!(fixture.told(), statement("Cancelled", None), "a client");
    let ran = catch_unwind(AssertUnwindSafe(|| {
        fixture.run("RETURN 1", options, &mut Broken { panics: true });
    }));
    assert!(ran.is_err());
    assert_eq!(fixture.told(), statement("panicked", None));
}

#[test]
fn each_exit_of_a_transaction_is_reported_once() {
    let fixture = Fixture::new();
    let begin = || {
        let options = fixture.options.clone();
        fixture.engine.begin(&fixture.graph, options).unwrap()
    };
    let run = |open: &_, text: &str| {
        let (none, own) = (Parameters::new(), RunOptions::default());
        let mut found = Collected::default();
        fixture
            .engine
            .run_in(open, text, &none, &own, &mut found)
            .unwrap();
    };
    let statement = || told(Subject::Statement, "done", None);
    let transaction = |outcome, version| told(Subject::Transaction, outcome, version);

    let open = begin();
    run(&open, "CREATE (:N {x: 1})");
    open.commit().unwrap();
    assert_eq!(
        fixture.told(),
        [statement(), transaction("done", Some(1))],
        "a commit"
    );
    let open = begin();
    run(&open, "CREATE (:N {x: 1})");
    open.rollback();
    assert_eq!(
        fixture.told(),
        [statement(), transaction("rolled back", None)]
    );
    drop(begin());
    assert_eq!(fixture.told(), [transaction("rolled back", None)], "gone");

    let (one, other) = (begin(), begin());
    run(&one, "MATCH (n:N) SET n.x = n.x + 1");
    run(&other, "MATCH (n:N) SET n.x = n.x + 1");
    one.commit().unwrap();
    other.commit().unwrap_err();
    assert_eq!(
        fixture.told()[2..],
        [transaction("done", Some(2)), transaction("Commit", None)]
    );

    let past = RunOptions {
        as_of: Some(retrograph_engine::AsOf::Version(
            retrograph_graph::ids::Version(99),
        )),
        ..fixture.options.clone()
    };
    assert!(fixture.engine.begin(&fixture.graph, past).is_err());
    assert_eq!(fixture.told(), [transaction("Graph", None)], "no such view");
}

#[test]
fn equal_parameters_have_one_digest() {
    let fixture = Fixture::new();
    for value in [Value::Int(1), Value::Int(1), Value::Float(1.0)] {
        let given = Parameters::from([("x".to_owned(), value)]);
        let (text, mut found) = ("RETURN $x", Collected::default());
        fixture
            .engine
            .run(&fixture.graph, text, &given, &fixture.options, &mut found)
            .unwrap();
    }
    let digests = fixture.reports.digests.lock().unwrap();
    assert_eq!(digests[0], digests[1]);
    assert_ne!(digests[0], digests[2], "they are of another type");
}
