//! The usage record in a database of this process.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::sync::Arc;
use std::time::Duration;

use retrograph_engine::{Collected, Parameters, RunOptions};
use retrograph_extension::{Ending, Statement};
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_graph::entry::Stated;
use retrograph_graph::ids::SystemTime;
use retrograph_server::{Database, OpenOptions, Scope};
use retrograph_usage::{
    Batch, Figures, Gap, HOUR, Meter, Recorder, RunHour, Sampled, Sampler, UsageError, UsageRecord,
};
use tempfile::TempDir;

fn open(folder: &TempDir, name: &str) -> Arc<Database> {
    Database::open(&folder.path().join(name), OpenOptions::creating()).unwrap()
}

fn count(meter: &Meter, ending: Ending) {
    let statement = Statement {
        user: "1",
        graph: "g",
        ending,
        milliunits: 1_500,
        time: Some(Duration::from_millis(7)),
        waited: Duration::ZERO,
    };
    meter.count(&"acme".into(), &statement);
}

fn total(database: &Database) -> Figures {
    let mut total = Figures::default();
    let add = |row: retrograph_usage::TenantHour| {
        total.add(&row.figures);
        Ok(())
    };
    UsageRecord(database)
        .each_tenant_hour(0..i64::MAX, Some("acme"), add)
        .unwrap();
    total
}

#[test]
fn a_batch_counts_once_however_often_and_late_it_arrives() {
    let (folder, meter, now) = (
        TempDir::new().unwrap(),
        Arc::new(Meter::default()),
        MachineClock.now(),
    );
    let database = open(&folder, "data");
    let (record, mut sent) = (UsageRecord(&database), Vec::new());
    let mut recorder = Recorder::new(Arc::clone(&database), Arc::clone(&meter), 1, now);
    for (step, ending) in (1..).zip([
        Ending::Done,
        Ending::Rejected,
        Ending::Denied("read on g".to_owned()),
    ]) {
        count(&meter, ending);
        // The answer to the second batch is lost.
        let written = recorder.write(SystemTime(now.0 + step), false, None, |batch| {
            sent.push(batch.clone());
            record.store(batch)?;
            if step == 2 {
                Err(UsageError::Leader("lost".to_owned()))
            } else {
                Ok(())
            }
        });
        assert_eq!(written.is_ok(), step != 2);
    }
    for batch in sent.iter().rev() {
        record.store(batch).unwrap();
    }
    let total = total(&database);
    assert_eq!(
        (
            total.queries,
            total.milliunits,
            total.rejected,
            total.denied(),
            total.latency_ms(0.99)
        ),
        (3, 4_500, 1, 1, Some(10))
    );
}

#[test]
fn the_record_has_no_name_but_is_backed_up() {
    let (folder, meter) = (TempDir::new().unwrap(), Arc::new(Meter::default()));
    let database = open(&folder, "data");
    database.create_graph("g").unwrap();
    count(&meter, Ending::Done);
    let mut recorder = Recorder::new(Arc::clone(&database), meter, 1, MachineClock.now());
    recorder
        .write(MachineClock.now(), true, None, |batch| {
            UsageRecord(&database).store(batch)
        })
        .unwrap();
    let name = Arc::clone(&database.internal_graphs().unwrap()[0].name);
    assert!(
        database.graph(&name).is_err()
            && database.drop_graph(&name).is_err()
            && database.resolve(&name).is_none()
    );
    assert_eq!(database.graphs().unwrap().len(), 1);
    database.back_up(&folder.path().join("backup")).unwrap();
    assert_eq!(total(&open(&folder, "backup")).queries, 1);
}

#[test]
fn time_without_counts_is_a_gap() {
    let folder = TempDir::new().unwrap();
    let database = open(&folder, "data");
    let run = |hour, run, until, has_ended| RunHour {
        hour,
        member: 1,
        run,
        until,
        has_ended,
        ..RunHour::default()
    };
    let runs = vec![
        run(0, 5, HOUR, false),
        run(HOUR, 5, HOUR + 10, false),
        run(HOUR, HOUR + 50, HOUR + 60, true),
        run(HOUR, HOUR + 70, HOUR + 80, false),
    ];
    let record = UsageRecord(&database);
    record
        .store(&Batch {
            runs,
            tenants: Vec::new(),
        })
        .unwrap();
    let gap = |period, was_stopped| Gap {
        member: 1,
        period,
        was_stopped,
    };
    let gaps = [
        gap(HOUR + 10..HOUR + 50, false),
        gap(HOUR + 60..HOUR + 70, true),
        gap(HOUR + 80..3 * HOUR, false),
    ];
    assert_eq!(
        record.gaps(&(0..i64::MAX), SystemTime(HOUR + 90)).unwrap(),
        gaps[..2]
    );
    assert_eq!(
        record.gaps(&(0..i64::MAX), SystemTime(3 * HOUR)).unwrap(),
        gaps
    );
    assert_eq!(record.gaps(&(0..HOUR), SystemTime(3 * HOUR)).unwrap(), []);
}

#[test]
fn the_sampler_finds_a_receipt_whose_answer_is_not_that_of_its_query() {
    let (folder, started) = (TempDir::new().unwrap(), SystemTime(0));
    let database = open(&folder, "data");
    let graph = database.create_graph("g").unwrap();
    for text in ["CREATE (:A)", "MATCH (a:A) RETURN count(a)"] {
        database
            .run(
                Scope::Alone(&graph),
                text,
                &Parameters::new(),
                &RunOptions::default(),
                true,
                &mut Collected::default(),
            )
            .unwrap();
    }
    let counts = || {
        let sampler = Sampler::new(1.0, started);
        sampler.round(&database, None).unwrap();
        Sampled::ALL.map(|(end, _)| sampler.count(end))
    };
    assert_eq!(counts(), [1, 0, 0, 1]);

    let mut forged = database
        .traffic(&graph, started, 2)
        .unwrap()
        .requests
        .pop()
        .unwrap()
        .statement;
    let private = graph.statement(&forged.id.0).unwrap().unwrap().private;
    forged.id.0[15] ^= 1;
    forged.answer.0[0] ^= 1;
    graph
        .state(vec![Stated {
            id: forged.id.0,
            public: &forged.encode(),
            private: &private,
        }])
        .unwrap();
    assert_eq!(counts(), [1, 1, 0, 1]);
}

#[test]
fn a_run_that_is_killed_before_its_first_write_is_a_gap_with_lost_counts() {
    let folder = TempDir::new().unwrap();
    let (database, meter) = (open(&folder, "data"), Arc::new(Meter::default()));
    let record = UsageRecord(&database);
    let start = |at| Recorder::new(Arc::clone(&database), Arc::clone(&meter), 1, SystemTime(at));
    count(&meter, Ending::Done);
    start(HOUR)
        .write(SystemTime(HOUR + 10), true, None, |batch| {
            record.store(batch)
        })
        .unwrap();
    drop(start(2 * HOUR));
    let mut third = start(3 * HOUR);
    assert!(third.has_lost_runs());
    third
        .write(SystemTime(3 * HOUR + 10), false, None, |batch| {
            record.store(batch)
        })
        .unwrap();
    let gaps = record
        .gaps(&(0..i64::MAX), SystemTime(3 * HOUR + 10))
        .unwrap();
    assert_eq!(
        Vec::from_iter(gaps.iter().map(|gap| gap.was_stopped)),
        [true, false]
    );
    assert!(!start(4 * HOUR).has_lost_runs());
}
