//! A plan whose estimates are wrong is given up for a better one, at a bounded cost and with the same answer.
//!
//! Nothing is timed: the clock of the engine goes on whenever it is read, which is about once in 4,096 rows.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};
use std::time::Duration;

use retrograph_engine::{
    Answers, Collected, Control, Engine, EngineSettings, Listener, Output, Parameters, QueryError,
    Report, RowSink, Rule, RuleSet, RuleSettings, RunOptions, StepProfile, Summary, Views,
};
use retrograph_graph::Graph;
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_graph::ids::SystemTime;
use retrograph_graph::value::Value;

type Rows = Vec<Vec<Output>>;

/// The planner begins at the city, which most people live in, and comes to their few rare badges last.
const HUB: &str = "MATCH (c:City {id: $city})<-[:LIVES_IN]-(p:Person)-[:HAS]->(b:Badge {kind: 7})";

const PEOPLE: u64 = 4_000;

/// Tells the microseconds since its start by how often it has been read.
struct Counting {
    start: SystemTime,
    readings: AtomicI64,
    elapsed_us: fn(i64) -> i64,
}

impl Clock for Counting {
    fn now(&self) -> SystemTime {
        SystemTime(self.start.0 + (self.elapsed_us)(self.readings.fetch_add(1, Ordering::Relaxed)))
    }
}

/// The work that the last statement was charged.
#[derive(Debug, Default)]
struct Work(AtomicU64);

impl Listener for Work {
    fn ended(&self, report: &Report<'_>) {
        self.0.store(report.usage.scanned, Ordering::Relaxed);
    }
}

fn settings() -> EngineSettings {
    settings_with(|readings| 100 * readings)
}

fn settings_with(elapsed_us: fn(i64) -> i64) -> EngineSettings {
    EngineSettings {
        clock: Arc::new(Counting {
            start: MachineClock.now(),
            readings: AtomicI64::new(0),
            elapsed_us,
        }),
        cores: 1,
        past_answers_bytes_max: 0,
        ..EngineSettings::default()
    }
}

fn city(id: i64) -> Parameters {
    Parameters::from([("city".to_owned(), Value::Int(id))])
}

fn sorted(mut rows: Rows) -> Rows {
    rows.sort_by_cached_key(|row| format!("{row:?}"));
    rows
}

struct Runner {
    engine: Engine,
    graph: Arc<Graph>,
    work: Arc<Work>,
}

impl Runner {
    /// So many people in city 0, and one in each of as many others. The former have 50 common badges; the first, the 100th and the last
    /// in city 0 have a rare one, too.
    fn new(people: u64) -> Self {
        let runner = Self {
            engine: Engine::new(settings()),
            graph: Graph::in_memory().unwrap(),
            work: Arc::default(),
        };
        for statement in [
            "CREATE CONSTRAINT FOR (c:City) REQUIRE c.id IS UNIQUE",
            "UNWIND range(1, 100) AS id CREATE (:Badge {id: id, kind: -1 - id % 2})",
            &format!(
                "CREATE (c:City {{id: 0}}) WITH c UNWIND range(1, {people}) AS id \
                 CREATE (:Person {{id: id}})-[:LIVES_IN]->(c), (:Person {{id: -id}})-[:LIVES_IN]->(:City {{id: id}})"
            ),
            "MATCH (p:Person), (b:Badge) WHERE b.kind = -1 - p.id % 2 AND p.id > 0 CREATE (p)-[:HAS]->(b)",
            &format!(
                "CREATE (b:Badge {{id: 0, kind: 7}}) WITH b MATCH (p:Person) WHERE p.id IN [1, 100, {people}] CREATE (p)-[:HAS]->(b)"
            ),
        ] {
            runner.run(statement);
        }
        runner.graph.warm().unwrap();
        runner
    }

    /// Another engine over the same graph, which has learnt nothing.
    fn with(&self, settings: EngineSettings) -> Self {
        Self {
            engine: Engine::new(settings),
            graph: Arc::clone(&self.graph),
            work: Arc::default(),
        }
    }

    /// One that keeps the order that is written.
    fn plain(&self) -> Self {
        self.with(EngineSettings {
            rules: RuleSettings {
                disabled: RuleSet::all(),
                ..RuleSettings::default()
            },
            ..settings()
        })
    }

    fn options(&self) -> RunOptions {
        let mut options = RunOptions::default();
        options.listeners.push(self.work.clone());
        options
    }

    fn run_to(&self, text: &str, sink: &mut dyn RowSink) -> Result<Summary, QueryError> {
        let options = self.options();
        self.engine.run(&self.graph, text, &city(0), &options, sink)
    }

    fn run(&self, text: &str) -> (Rows, Summary) {
        let mut found = Collected::default();
        let summary = self.run_to(text, &mut found).expect(text);
        (found.rows, summary)
    }

    fn work(&self, text: &str) -> u64 {
        self.run(text);
        self.work.0.load(Ordering::Relaxed)
    }
}

fn given_up_after(summary: &Summary) -> Option<Duration> {
    summary.trials?.given_up_after
}

/// Has enough after one row.
struct First;

impl RowSink for First {
    fn columns(&mut self, _: &[Arc<str>]) -> Result<(), QueryError> {
        Ok(())
    }

    fn row(&mut self, _: &[Value], _: &Views) -> Result<Control, QueryError> {
        Ok(Control::Stop)
    }
}

#[test]
fn whatever_follows_a_wrong_order_has_the_rows_of_a_right_one() {
    let runner = Runner::new(PEOPLE);
    let optional = HUB.replace("MATCH", "OPTIONAL MATCH");
    for text in [
        format!("{HUB} RETURN p, b.kind"),
        format!("{HUB} RETURN DISTINCT c.id"),
        format!("{HUB} RETURN count(*), sum(p.id)"),
        format!("{HUB} RETURN p.id ORDER BY p.id DESC LIMIT 2"),
        format!("{HUB} FINISH"),
        format!("{optional} RETURN p.id"),
        format!("RETURN COUNT {{ {HUB} }}"),
        format!("RETURN 0 AS id UNION ALL {HUB} RETURN p.id AS id"),
        format!("AS OF VERSION {} {HUB} RETURN p", runner.graph.latest().0),
        format!("CALL () {{ AS OF datetime() {HUB} RETURN p }} RETURN p"),
    ] {
        let (rows, summary) = runner.with(settings()).run(&text);
        assert!(given_up_after(&summary).is_some(), "{text}");
        assert!(summary.rules.contains(Rule::AdaptiveJoinOrder), "{text}");
        assert!(runner.plain().run(&text).1.trials.is_none(), "{text}");
        assert_eq!(summary.rows, rows.len() as u64, "{text}");
        assert_eq!(sorted(rows), sorted(runner.plain().run(&text).0), "{text}");
    }
}

#[test]
fn the_work_follows_the_best_order_and_not_the_graph() {
    let text = format!("{HUB} RETURN p.id");
    let [(small, _), (large, written)] = [PEOPLE, 4 * PEOPLE].map(|people| {
        let runner = Runner::new(people);
        (runner.work(&text), runner.plain().work(&text))
    });
    assert!(large < 2 * small, "{small}, then {large}");
    assert!(large * 4 < written, "{large} in place of {written}");
}

#[test]
fn a_run_learns_from_the_last_and_other_parameters_keep_the_planned_order() {
    let runner = Runner::new(PEOPLE);
    let text = &format!("{HUB} RETURN sum(p.id)");
    let [first, second] = [(); 2].map(|()| given_up_after(&runner.run(text).1).unwrap());
    assert!(second * 2 < first, "{first:?}, then {second:?}");

    let (options, mut found) = (runner.options(), Collected::default());
    let run = runner
        .engine
        .run(&runner.graph, text, &city(5), &options, &mut found);
    assert_eq!(run.unwrap().trials, None);
    assert!(runner.work.0.load(Ordering::Relaxed) < 200);
}

#[test]
fn a_plan_is_tried_less_if_it_keeps_what_it_finds_or_has_proved_right() {
    let runner = Runner::new(PEOPLE);
    let time = |kept: &str| {
        let pattern = HUB.replace("{kind: 7}", "WHERE b.id >= 0");
        let trials = runner
            .run(&format!(
                "{pattern} WHERE (b.id + p.id) % {kept} = 0 RETURN sum(p.id)"
            ))
            .1
            .trials;
        trials.map_or(Duration::ZERO, |trials| trials.time)
    };
    let [all, few, few_again] = ["1", "1000", "1000"].map(time);
    assert!(
        all * 2 < few && few_again * 2 < few,
        "{all:?}, {few:?}, {few_again:?}"
    );
}

#[test]
fn a_plan_is_not_given_up_for_having_waited() {
    let stalled = settings_with(|readings| if readings < 6 { 0 } else { 900_000 });
    let text =
        "MATCH (b:Badge)<-[:HAS]-(p)-[:LIVES_IN]->(c) WHERE b.id IN [1, 2, 3, 4] RETURN sum(c.id)";
    let trials = Runner::new(PEOPLE).with(stalled).run(text).1.trials;
    assert_eq!(trials.unwrap().given_up_after, None);
}

#[test]
fn a_scan_that_threads_share_is_given_up_too() {
    let runner = Runner::new(1).with(EngineSettings {
        cores: 3,
        shared_after: Duration::ZERO,
        ..EngineSettings::default()
    });
    for statement in [
        "UNWIND range(1, 20000) AS id CREATE (:Note)-[:ON]->(:Account {id: id})<-[:ON]-(:Note)",
        "UNWIND range(1, 300000) AS id CREATE (:Flag {id: id})",
        "MATCH (f:Flag {id: 9}), (a:Account {id: 9}) CREATE (f)-[:ON]->(a)",
    ] {
        runner.run(statement);
    }
    // The second half of the scan of accounts would take ten billion ticks.
    let text = "MATCH (f:Flag {id: 9})-[:ON]->(a:Account) \
                WHERE a.id < 10000 OR reduce(s = 0, n IN range(1, 1000000) | s + n % a.id) = 0 RETURN count(*)";
    let (rows, summary) = runner.run(text);
    assert_eq!(rows, [[Output::Value(Value::Int(1))]]);
    assert!(runner.engine.cores_lent() > 0);
    assert!(given_up_after(&summary).is_some());
    assert!(runner.work.0.load(Ordering::Relaxed) < 4_000_000_000);
}

#[test]
fn an_answer_that_follows_the_plan_is_repeated_by_the_order_that_gave_it() {
    let runner = Runner::new(PEOPLE);
    let text = &format!("PROFILE {HUB} RETURN collect(p.id)");
    let (rows, first) = runner.run(text);
    let plan = first.plan.unwrap();
    let lines = Vec::from_iter(plan.lines());
    assert!(
        lines[1].starts_with("Trials") && lines[1].contains("given up"),
        "{plan}"
    );
    assert!(lines[3].contains("(b:Badge)"), "{plan}");

    let options = RunOptions {
        answers: Some(Arc::new(
            Answers::decode(&first.answers.unwrap().encode()).unwrap(),
        )),
        ..RunOptions::default()
    };
    let (other, mut found) = (Engine::new(settings()), Collected::default());
    let again = other
        .run(&runner.graph, text, &city(0), &options, &mut found)
        .unwrap();
    let steps = |profile: Option<Vec<_>>| {
        Vec::from_iter(profile.unwrap().iter().map(|step: &StepProfile| step.rows))
    };
    assert_eq!((found.rows, again.trials), (rows, None));
    assert_eq!(steps(again.profile), steps(first.profile));
}

#[test]
fn the_planned_order_is_kept_once_rows_have_left() {
    let runner = Runner::new(PEOPLE);
    for count in [100, 1000] {
        let text =
            format!("UNWIND range(1, {count}) AS n RETURN n UNION ALL {HUB} RETURN count(*) AS n");
        let (rows, summary) = runner.run(&text);
        assert_eq!(rows.len(), count + 1);
        assert_eq!(given_up_after(&summary).is_some(), count < 1000);
    }
    let large = "RETURN range(1, 100000) AS n UNION ALL";
    let (rows, summary) = runner.run(&format!("{large} {large} {HUB} RETURN p.id AS n"));
    assert_eq!((rows.len(), given_up_after(&summary)), (5, None));
}

#[test]
fn a_row_that_is_found_late_is_not_held() {
    let runner = Runner::new(PEOPLE).with(settings_with(|readings| 1_000_000 * readings));
    let endless = "UNWIND range(1, 1000000) AS i UNWIND range(1, 1000000) AS j";
    let text = format!(
        "MATCH (:City {{id: 5}})<-[:LIVES_IN]-(p) {endless} WITH * WHERE i = 2 AND j = 1 RETURN p"
    );
    assert_eq!(runner.run_to(&text, &mut First).unwrap().rows, 1);
}

#[test]
fn rows_that_are_held_come_before_an_error_and_may_be_enough() {
    let runner = Runner::new(100);
    let text = "MATCH (:City {id: 5})<-[:LIVES_IN]-(p) UNWIND [2, 1, 0] AS n RETURN 2 / n";
    let mut found = Collected::default();
    assert!(matches!(
        runner.run_to(text, &mut found),
        Err(QueryError::Runtime(_))
    ));
    assert_eq!(
        found.rows,
        [
            [Output::Value(Value::Int(1))],
            [Output::Value(Value::Int(2))]
        ]
    );
    assert_eq!(runner.run_to(text, &mut First).unwrap().rows, 1);
}

#[test]
fn an_error_of_another_order_is_not_that_of_the_query() {
    let runner = Runner::new(PEOPLE);
    runner.run("CREATE (:Badge {kind: 0})");
    let text = format!(
        "{} WHERE 7 / b.kind = 1 RETURN p.id",
        HUB.replace("{kind: 7}", "")
    );
    let (rows, summary) = runner.run(&text);
    assert_eq!(rows.len(), 3);
    assert!(
        summary
            .trials
            .is_some_and(|trials| trials.given_up_after.is_none())
    );
}

#[test]
fn in_a_transaction_own_writes_count_and_what_lost_trials_read_does_not() {
    let runner = Runner::new(PEOPLE);
    let begin = |texts: [&str; 2]| {
        let transaction = runner
            .engine
            .begin(&runner.graph, RunOptions::default())
            .unwrap();
        let [_, last] = texts.map(|text| {
            let (options, mut found) = (RunOptions::default(), Collected::default());
            let run = runner
                .engine
                .run_in(&transaction, text, &city(0), &options, &mut found);
            (found.rows, run.unwrap().trials)
        });
        (transaction, last.0, last.1.unwrap())
    };
    let award = "MATCH (:City {id: 0})<--(p {id: 2}) CREATE (p)-[:HAS]->(:Badge {kind: 7})";
    let (transaction, rows, trials) = begin([award, &format!("{HUB} RETURN count(*)")]);
    assert_eq!(rows, [[Output::Value(Value::Int(4))]]);
    assert!(trials.given_up_after.is_some(), "{trials:?}");
    transaction.rollback();

    // A trial scans the badges; the planned order reads only those that people have.
    let all = format!(
        "{} WHERE b.id = p.id RETURN count(*)",
        HUB.replace("{kind: 7}", "WHERE b.id >= 0")
    );
    let (transaction, _, trials) = begin(["CREATE (:Note)", &all]);
    assert_eq!(trials.given_up_after, None);
    runner.run("CREATE (:Badge {id: 101})");
    transaction.commit().unwrap();
}

#[test]
fn what_is_written_is_written_once_by_the_order_that_ends_first() {
    let runner = Runner::new(PEOPLE);
    for (writes, count) in [
        ("CREATE (:Note)", 3),
        ("MERGE (:Note {of: p.id}) RETURN p", 3),
        (
            "WITH count(*) AS n CREATE (:Note {n: n}) WITH 1 AS one MATCH (m:Note) RETURN count(m)",
            1,
        ),
        ("CREATE (:Note) VALID FROM datetime('2020-01-01')", 3),
        ("CALL () { CREATE (:Note) } IN TRANSACTIONS OF 2 ROWS", 3),
    ] {
        let (_, summary) = runner.run(&format!("{HUB} {writes}"));
        assert!(given_up_after(&summary).is_some(), "{writes}");
        assert_eq!(summary.counters.nodes_created, count, "{writes}");
        assert_eq!(
            runner
                .run("MATCH (n:Note) DELETE n")
                .1
                .counters
                .nodes_deleted,
            count,
            "{writes}"
        );
    }
    let (_, summary) = runner.run(&format!("CREATE (:Note) WITH 1 AS one {HUB} RETURN p"));
    assert_eq!(
        (summary.trials, summary.counters.nodes_created, summary.rows),
        (None, 1, 3)
    );
}
