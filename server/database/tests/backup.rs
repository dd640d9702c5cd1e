//! Backups of a database that is being used.

use std::fs;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};
use std::thread;

use retrograph_engine::{Collected, Output, Parameters, RunOptions};
use retrograph_graph::CommitInfo;
use retrograph_graph::value::Value;
use retrograph_server::{DataDirError, Database, DatabaseError, OpenOptions};

fn open(path: &Path) -> Arc<Database> {
    Database::open(path, OpenOptions::creating()).unwrap()
}

fn ask(database: &Database, graph: &str, text: &str) -> Option<i64> {
    let graph = database.graph(graph).unwrap();
    let mut found = Collected::default();
    let options = RunOptions::default();
    let engine = database.engine();
    engine
        .run(&graph, text, &Parameters::new(), &options, &mut found)
        .unwrap();
    match found.rows.first().and_then(|row| row.first()) {
        Some(Output::Value(Value::Int(number))) => Some(*number),
        _ => None,
    }
}

#[test]
fn one_graph_comes_back_beside_the_others() {
    let place = tempfile::tempdir().unwrap();
    let database = open(&place.path().join("data"));
    drop(database.create_graph("a").unwrap());
    ask(&database, "a", "CREATE (:N {x: 1})");
    ask(&database, "a", "CREATE (:N {x: 2})");
    let backup = place.path().join("backup");
    database.back_up(&backup).unwrap();
    ask(&database, "a", "MATCH (n:N {x: 1}) DELETE n");
    let restore = |name: &str, to: &str, moment: Option<i64>| {
        let moment = moment.map(Value::Int);
        let by = CommitInfo::default();
        let restored = database.restore_graph_by(&backup, name, to, moment.as_ref(), by);
        restored.map(|graph| graph.latest())
    };
    let refused = restore("a", "a", None);
    assert!(matches!(refused, Err(DatabaseError::GraphExists { .. })));
    let refused = restore("b", "b", None);
    assert!(matches!(refused, Err(DatabaseError::NoSuchGraph { .. })));
    restore("a", "whole", None).unwrap();
    restore("a", "first", Some(1)).unwrap();
    let sum = "MATCH (n:N) RETURN sum(n.x)";
    assert_eq!(ask(&database, "whole", sum), Some(3));
    assert_eq!(ask(&database, "first", sum), Some(1));
    let past = "AS OF VERSION 1 MATCH (n:N) RETURN sum(n.x)";
    assert_eq!(ask(&database, "whole", past), Some(1));
    // What they have in common is known, as of a fork.
    let compared = "CALL graph.compare('a', 'whole') YIELD change RETURN count(*)";
    assert_eq!(ask(&database, "system", compared), Some(1));

    // A dropped graph comes back under its name, and into another database, too.
    database.drop_graph("a").unwrap();
    restore("a", "a", None).unwrap();
    assert_eq!(ask(&database, "a", sum), Some(3));
    let other = open(&place.path().join("other"));
    drop(other.create_graph("a").unwrap());
    ask(&other, "a", "CREATE (:N {x: 7})");
    let by = CommitInfo::default();
    let restored = other.restore_graph_by(&backup, "a", "b", None, by);
    drop(restored.unwrap());
    assert_eq!(ask(&other, "b", sum), Some(3));
    let related = other.graph("system").unwrap();
    let options = RunOptions::default();
    let mut found = Collected::default();
    let engine = other.engine();
    let compared = engine.run(&related, compared, &Parameters::new(), &options, &mut found);
    assert!(compared.is_err(), "they have no past in common");
}

#[test]
fn it_holds_whole_commits_and_all_from_before_it_began() {
    let place = tempfile::tempdir().unwrap();
    let database = open(&place.path().join("data"));
    for name in ["one", "other"] {
        drop(database.create_graph(name).unwrap());
    }
    ask(&database, "other", "CREATE (:Old {x: 1})");
    ask(&database, "other", "MATCH (n:Old) SET n.x = 2");
    let (written, is_over) = (AtomicI64::new(0), AtomicBool::new(false));
    let backups = thread::scope(|scope| {
        scope.spawn(|| {
            while !is_over.load(Ordering::Relaxed) {
                ask(&database, "one", "CREATE (:A)-[:R]->(:B)");
                written.fetch_add(1, Ordering::Release);
            }
        });
        let backups = (0..3).map(|number| {
            while written.load(Ordering::Acquire) < 20 * number {
                thread::yield_now();
            }
            let before = written.load(Ordering::Acquire);
            // As people name them.
            let target = place.path().join(format!("deep/backup.{number}/"));
            let graphs = database.back_up(&target).unwrap();
            let names = graphs.iter().map(|(name, _)| &**name);
            assert_eq!(names.collect::<Vec<_>>(), ["one", "other"]);
            #[cfg(unix)]
            {
                use std::os::unix::fs::PermissionsExt;
                let mode = fs::metadata(&target).unwrap().permissions().mode();
                assert_eq!(mode & 0o777, 0o700, "others cannot read it");
            }
            (target, before)
        });
        let backups: Vec<_> = backups.collect();
        is_over.store(true, Ordering::Relaxed);
        backups
    });
    for (target, before) in backups {
        let copy = open(&target);
        let count = |text| ask(&copy, "one", text).unwrap();
        let (a, pairs) = (
            count("MATCH (a:A) RETURN count(a)"),
            count("MATCH (:A)-[r:R]->(:B) RETURN count(r)"),
        );
        assert!(a >= before, "{a} of {before}");
        assert_eq!(a, pairs);
        assert_eq!(
            ask(
                &copy,
                "other",
                "MATCH (n:Old) CALL graph.history(n) YIELD version RETURN count(version)"
            ),
            Some(2),
            "the past is there too"
        );
        ask(&copy, "one", "CREATE (:A)");
        assert_eq!(count("MATCH (a:A) RETURN count(a)"), a + 1);
        drop(copy);
        // It goes on like any other after a restart.
        assert_eq!(
            ask(&open(&target), "one", "MATCH (a:A) RETURN count(a)"),
            Some(a + 1)
        );
    }
    let left = fs::read_dir(place.path().join("deep")).unwrap().count();
    assert_eq!(left, 3);
}

#[test]
fn nothing_is_written_over_and_nothing_is_left_of_a_failure() {
    let place = tempfile::tempdir().unwrap();
    let data = place.path().join("data");
    let database = open(&data);
    drop(database.create_graph("g").unwrap());
    for taken in [&data, &data.join("FORMAT")] {
        let refused = database.back_up(taken).unwrap_err();
        assert!(matches!(refused, DatabaseError::DataDir(_)), "{refused}");
    }
    let target = place.path().join("backup");
    fs::create_dir(place.path().join("backup.unfinished")).unwrap();
    let refused = database.back_up(&target).unwrap_err();
    assert!(
        matches!(&refused, DatabaseError::DataDir(DataDirError::Taken { path }) if path.ends_with("backup.unfinished")),
        "{refused}"
    );
    assert!(!target.exists());
}

#[test]
fn neither_a_hold_nor_an_alias_of_a_graph_without_a_copy_stops_a_restore_or_a_recovery() {
    let folder = tempfile::tempdir().unwrap();
    let database = Database::open(folder.path(), OpenOptions::creating()).unwrap();
    database.create_graph("g").unwrap();
    let text = "MATCH (g:Graph {name: 'g'}) CREATE (:Alias {name: 'door', group: g.group}), \
                (:Hold {id: 'h', case: '12', group: g.group, fromTime: 0, state: 'active'})";
    let by = CommitInfo::default();
    database
        .change_records(&by, |records| records.run(text, []))
        .unwrap();
    assert!(database.drop_graph("g").is_err());
    database
        .drop_stored_graph(&database.graphs().unwrap()[0])
        .unwrap();
    assert!(database.graphs().unwrap().is_empty());
    assert!(database.holds().unwrap()[0].is_active);
}
