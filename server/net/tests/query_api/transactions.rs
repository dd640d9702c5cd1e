//! Explicit transactions.

use std::time::Duration;

use retrograph_testing::http::Request;
use serde_json::json;

use super::{assert_fails, rows, server, server_with};
use crate::fixture::Fixture;

const COUNT: &str = "MATCH (a:A) RETURN count(a)";

/// Begins a transaction of `ana` that creates a node, and returns its path.
fn begin(fixture: &Fixture) -> String {
    let begun = fixture.send_as("ana", run("/db/g/query/v2/tx", "CREATE (:A)"));
    format!(
        "/db/g/query/v2/tx/{}",
        begun.json()["transaction"]["id"].as_str().unwrap()
    )
}

fn run(path: &str, text: &str) -> Request {
    Request::post(path, &json!({"statement": text}))
}

#[test]
fn only_its_owner_sees_and_commits_a_transaction() {
    let fixture = server();
    let path = begin(&fixture);
    assert_eq!(
        rows(&fixture.send_as("ana", run(&path, COUNT))),
        json!([[1]])
    );
    assert_eq!(fixture.rows(COUNT), json!([[0]]));
    assert_fails(
        &fixture.send_as("root", run(&path, COUNT)),
        404,
        "no such transaction",
    );
    let elsewhere = path.replace("/g/", "/system/");
    assert_fails(
        &fixture.send_as("ana", run(&elsewhere, COUNT)),
        404,
        "no such transaction",
    );
    let committed = fixture.send_as("ana", run(&format!("{path}/commit"), "CREATE (:A)"));
    assert!(
        committed.json()["bookmarks"][0].is_string(),
        "{}",
        committed.json()
    );
    assert_eq!(fixture.rows(COUNT), json!([[2]]));
    assert_fails(
        &fixture.send_as("ana", run(&path, COUNT)),
        404,
        "no such transaction",
    );
}

#[test]
fn a_rollback_and_a_failed_statement_each_end_the_transaction() {
    let fixture = server();
    let (rolled_back, failed) = (begin(&fixture), begin(&fixture));
    assert_eq!(
        fixture
            .send_as("ana", Request::new("DELETE", &rolled_back))
            .status,
        200
    );
    assert_fails(
        &fixture.send_as("ana", run(&failed, "RETURN 1 / 0")),
        400,
        "ArithmeticError",
    );
    for path in [rolled_back, failed] {
        let commit = Request::new("POST", &format!("{path}/commit"));
        assert_fails(&fixture.send_as("ana", commit), 404, "no such transaction");
    }
    fixture.await_transactions(0);
    assert_eq!(fixture.rows(COUNT), json!([[0]]));
}

#[test]
fn an_idle_transaction_is_rolled_back() {
    let fixture = server_with(|options| {
        options.http.console.as_mut().unwrap().transaction_idle = Duration::from_millis(100);
    });
    let path = begin(&fixture);
    fixture.await_transactions(0);
    assert_fails(
        &fixture.send_as("ana", run(&path, COUNT)),
        404,
        "no such transaction",
    );
    assert_eq!(fixture.rows(COUNT), json!([[0]]));
}

#[test]
fn a_conflict_at_the_commit_is_reported() {
    let fixture = server();
    fixture.rows("CREATE (:Counter {n: 0})");
    let path = begin(&fixture);
    let add = "MATCH (c:Counter) SET c.n = c.n + 1";
    rows(&fixture.send_as("ana", run(&path, add)));
    fixture.rows(add);
    let commit = Request::new("POST", &format!("{path}/commit"));
    assert_fails(&fixture.send_as("ana", commit), 400, "TransientError");
}

#[test]
fn forgotten_transactions_of_one_user_leave_room_for_others() {
    let fixture = server();
    let _forgotten = (begin(&fixture), begin(&fixture));
    let another = || Request::new("POST", "/db/g/query/v2/tx");
    assert_fails(
        &fixture.send_as("ana", another()),
        503,
        "http.transactions_max",
    );
    assert_eq!(fixture.send_as("root", another()).status, 202);
}

#[test]
fn a_moment_is_refused_after_the_beginning() {
    let fixture = server();
    let late = json!({"statement": COUNT, "txMetadata": {"as_of": 0}});
    assert_fails(
        &fixture.send_as("ana", Request::post(&begin(&fixture), &late)),
        400,
        "txMetadata",
    );
}
