//! What the host does for a feature that the server knows nothing of.

use std::sync::Arc;
use std::sync::mpsc::{Sender, channel};
use std::time::Duration;

use retrograph_engine::Needs;
use retrograph_engine::types::Type;
use retrograph_extension::{Extension, Kind, Registry, Schedule, Signature, UnderPolicy};
use retrograph_graph::CommitInfo;
use retrograph_graph::value::Value;
use retrograph_testing::wait::until;

use crate::fixture::user::{PASSWORD, User};
use crate::fixture::{Fixture, ask_users, assert_tells, scrape};

#[path = "../../../examples/extension/census.rs"]
mod census;

/// Tells of each round of its task whether that is the last one.
struct Probe(Sender<bool>);

impl Extension for Probe {
    fn register(&self, registry: &mut Registry<'_>) -> std::io::Result<()> {
        for (name, needs) in [
            ("probe.read", Needs::READ),
            ("probe.administer", Needs::ADMINISTER),
        ] {
            let signature = Signature::new(needs, name, "Doubles a number.")
                .takes("number", Type::Integer)
                .gives("double", Type::Integer);
            registry.procedure(
                signature,
                UnderPolicy::Refused("the probe"),
                |call| match call.arguments.value(0) {
                    Value::Int(number) => Ok(vec![vec![Value::Int(2 * number)]]),
                    _ => Err(call.arguments.wrong(0, "a number")),
                },
            );
        }
        registry.metrics(|_, out| out.single("probe_up", Kind::Gauge, "Always 1.", 1.0));
        let (schedule, rounds) = (Schedule::when_woken("probe"), self.0.clone());
        registry.task(
            schedule.first_after(Duration::ZERO).with_last_round(),
            move |_, round| {
                rounds.send(round.is_last).unwrap();
                Err("it always fails".to_owned())
            },
        )
    }
}

#[test]
fn the_host_checks_rights_and_policies_tells_metrics_and_stops_tasks() {
    let (sender, rounds) = channel();
    let fixture = Fixture::with_database(|database, options| {
        ask_users(
            database,
            options,
            PASSWORD,
            &[("root", "admin"), ("ana", "reader")],
        );
        options.http.metrics = Some("127.0.0.1:0".parse().unwrap());
        options.extensions = vec![Arc::new(Probe(sender))];
    });
    let [mut root, mut ana] = ["root", "ana"].map(|name| User::of(&fixture, name));
    assert_eq!(ana.sees("CALL probe.read(21)"), "42");
    assert_eq!(root.sees("CALL probe.administer(21)"), "42");
    assert!(ana.tries("CALL probe.administer(21)").is_err());
    root.does(&[
        "CREATE ROLE analyst",
        "GRANT ROLE analyst TO ana",
        "DENY TRAVERSE ON GRAPH g NODES Informant TO analyst",
    ]);
    ana.is_refused("CALL probe.read(21)", "the probe is not available");

    assert_eq!(rounds.recv(), Ok(false));
    let failed = "retrograph_task_failures_total{task=\"probe\"} 1";
    let mut scrapes = std::iter::repeat_with(|| scrape(fixture.http[0])).take(1_000);
    assert_tells(
        &scrapes.find(|it| it.contains(failed)).unwrap(),
        "probe_up 1",
    );
    drop((root, ana));
    drop(fixture);
    assert_eq!(Vec::from_iter(rounds), [true]);
}

fn with_census() -> Fixture {
    Fixture::with_database(|database, options| {
        ask_users(
            database,
            options,
            PASSWORD,
            &[("root", "admin"), ("ana", "reader")],
        );
        options.http.metrics = Some("127.0.0.1:0".parse().unwrap());
        options.extensions = vec![Arc::new(census::Feature)];
    })
}

#[test]
fn the_example_has_a_procedure_a_record_a_job_and_a_metric() {
    let fixture = with_census();
    let [mut root, mut ana] = ["root", "ana"].map(|name| User::of(&fixture, name));
    root.does(&["CREATE (), ()", "CREATE ()"]);
    assert_eq!(root.sees("CALL census.take('g')"), "3");
    root.does(&["CREATE ()"]);
    assert_eq!(root.sees("CALL census.take('g')"), "4");

    let records = fixture.database.records().unwrap();
    let stored = records
        .run("MATCH (c:Census) RETURN properties(c)", [])
        .unwrap();
    assert_eq!(
        Vec::from_iter(stored.iter().map(|it| it.count("changes"))),
        [4]
    );
    root.is_refused("DROP DATABASE g", "graph `g` has a census");

    let jobs = "SHOW JOBS YIELD kind, graph, user, state, percent \
                WHERE [kind, graph, user, state, percent] = ['census', 'g', 'root', 'complete', 100.0] RETURN count(*)";
    until("both jobs are complete", || root.sees(jobs) == "2");
    assert_eq!(ana.sees(jobs), "0");
    assert_tells(&scrape(fixture.http[0]), "retrograph_censuses_total 2");
}

#[test]
fn a_record_that_lacks_a_field_or_has_another_type_in_it_is_an_error() {
    for damage in ["REMOVE c.changes", "SET c.changes = 'many'"] {
        let fixture = with_census();
        let mut root = User::of(&fixture, "root");
        root.does(&["CALL census.take('g')"]);
        let text = format!("MATCH (c:Census) {damage}");
        let damaged = fixture
            .database
            .change_records(&CommitInfo::default(), |records| records.run(&text, []));
        damaged.unwrap();
        let error = fixture.database.drop_graph("g").unwrap_err();
        assert!(
            retrograph_errors::chain(&error)
                .contains("`Census` of the graph `system` has no valid `changes`")
        );
    }
}
