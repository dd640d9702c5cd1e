//! Sessions on a data directory of this process.

use std::ops::ControlFlow;

use retrograph_daemon::{Session, SessionError};
use retrograph_engine::{AsOf, Collected};
use retrograph_server::{Database, OpenOptions};

fn session(directory: &tempfile::TempDir) -> Session {
    let database = Database::open(&directory.path().join("data"), OpenOptions::creating()).unwrap();
    database.create_graph("g").unwrap();
    Session::new(database, "tester".into())
}

fn rows(session: &Session, text: &str) -> u64 {
    session
        .run(text, None, &mut Collected::default())
        .unwrap()
        .0
        .rows
}

#[test]
fn a_session_keeps_its_graph_its_transaction_and_its_moment() {
    let directory = tempfile::tempdir().unwrap();
    let mut session = session(&directory);
    assert!(matches!(session.begin(), Err(SessionError::NoGraph)));
    session.use_graph("g").unwrap();
    session.begin().unwrap();
    rows(&session, "CREATE ()");
    assert!(matches!(
        session.use_graph("g"),
        Err(SessionError::InTransaction(_))
    ));
    let first = session.commit().unwrap();
    assert!(matches!(
        session.rollback(),
        Err(SessionError::NoTransaction)
    ));
    rows(&session, "CREATE ()");
    session.begin().unwrap();
    rows(&session, "CREATE ()");
    session.rollback().unwrap();
    assert_eq!(rows(&session, "MATCH (n) RETURN n"), 2);
    session.travel(Some(AsOf::Version(first))).unwrap();
    assert_eq!(rows(&session, "MATCH (n) RETURN n"), 1);
}

#[test]
fn a_session_waits_for_the_indexes_that_it_has_created() {
    let directory = tempfile::tempdir().unwrap();
    let mut session = session(&directory);
    session.use_graph("g").unwrap();
    rows(&session, "UNWIND range(1, 50000) AS k CREATE (:N {k: k})");
    rows(&session, "CREATE INDEX FOR (n:N) ON (n.k)");
    session
        .wait_for_indexes(&mut |_| ControlFlow::Continue(()))
        .unwrap();
    assert_eq!(
        rows(
            &session,
            "SHOW INDEXES WHERE state = 'ONLINE' AND properties = ['k']"
        ),
        1
    );
}
