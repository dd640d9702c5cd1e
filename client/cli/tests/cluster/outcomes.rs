//! What clients are told of a write that was passed on to a leader who is lost.

use std::net::TcpStream;

use retrograph_bolt::Value;
use retrograph_bolt::client::{Client, ClientError};
use retrograph_bolt::message::request::{Extra, Mode, Portion, Request};
use retrograph_bolt::message::response::Received;
use retrograph_bolt::value::Map;
use retrograph_client::{Retry, TransactionBuilder};

use crate::cluster::{Cluster, eventually, run};

/// A driver with a transaction that has made a node.
fn begun(cluster: &Cluster, member: usize, token: Option<&str>) -> Client<TcpStream> {
    let mut client = cluster.connect(member);
    let token = token.map(|token| ("token".to_owned(), Value::from(token)));
    let extra = Extra {
        metadata: Map::from_iter(token),
        ..Extra::default()
    };
    client.send(&[Request::Begin(extra)]).expect("sent");
    client.success().expect("it is begun");
    client.ask(run("CREATE (:N)", Mode::Write)).expect("sent");
    client.answer().expect("it is written");
    client
}

fn assert_denied(error: &ClientError) {
    let said = error.to_string();
    let is_denied = said.contains("TransientError") && said.contains("nothing was committed");
    assert!(is_denied, "{said}");
}

/// Has a member that was paused lead again, so that it could commit what it was sent meanwhile, and counts the nodes.
fn count_under(cluster: &Cluster, member: usize) -> String {
    cluster.members[member].pause(false);
    let id = (member + 1).to_string();
    eventually("it leads again", || {
        cluster.run(member, &["cluster", "transfer-leader", &id]);
        let is_written = cluster.query(member, "CREATE (:Other)").code == 0;
        (is_written && cluster.leader(member) == member).then_some(())
    });
    let count = "MATCH (n:N) RETURN count(n) AS n";
    cluster.query(member, count).success()
}

#[test]
fn a_driver_is_told_whether_its_commit_took_place() {
    let cluster = Cluster::of_three();
    let leader = cluster.leader(0);
    let follower = (leader + 1) % 3;
    let mut first = begun(&cluster, follower, Some("order 17"));
    first.send(&[Request::Commit]).expect("sent");
    let committed = first.success().expect("it is committed");
    let mut repeated = begun(&cluster, follower, Some("order 17"));
    let mut other = begun(&cluster, follower, None);

    cluster.members[leader].pause(true);
    first.ask(run("CREATE (:N)", Mode::Write)).expect("sent");
    for client in [&mut repeated, &mut other] {
        client.send(&[Request::Commit]).expect("sent");
    }
    let repeated = repeated.success().expect("it is found");
    assert_eq!(repeated["version"], committed["version"]);
    assert_denied(&other.success().expect_err("it never arrived"));
    // It may have been held until another member led.
    let made = match first.answer() {
        Ok(_) => 2,
        Err(error) => {
            assert_denied(&error);
            1
        }
    };
    assert_eq!(count_under(&cluster, leader), format!("n\n{made}\n"));
}

/// A driver runs again what fails with a transient error.
#[test]
fn a_statement_whose_rows_are_lost_is_not_said_to_have_had_no_effect() {
    let mut cluster = Cluster::of_three();
    let leader = cluster.leader(0);
    let mut client = cluster.connect((leader + 1) % 3);
    let text = "UNWIND [1, 2, 3] AS i CREATE (:N) RETURN i";
    let pull = |rows| Request::Pull(Portion { rows, result: None });
    let requests = [Request::Run(run(text, Mode::Write)), pull(Some(1))];
    client.send(&requests).expect("sent");
    client.success().expect("it runs");
    while !matches!(client.receive().expect("a row"), Received::Success(_)) {}
    cluster.members[leader].kill();
    client.send(&[pull(None)]).expect("sent");
    let said = client.success().expect_err("they are lost").to_string();
    let is_told = !said.contains("TransientError") && said.contains("was committed as version");
    assert!(is_told, "{said}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_client_of_grpc_is_told_whether_its_commit_took_place() {
    let cluster = Cluster::of_three();
    let leader = cluster.leader(0);
    let graph = cluster.grpc((leader + 1) % 3).await;
    let begun = async |builder: TransactionBuilder| {
        let transaction = builder.begin().await.expect("it is begun");
        let made = transaction.query("CREATE (:N)").run().await;
        made.expect("it is written");
        transaction
    };
    let named = || graph.transaction().token("order 17");
    let committed = begun(named()).await.commit().await;
    let committed = committed.expect("it is committed");
    let repeated = begun(named()).await;
    let other = begun(graph.transaction()).await;

    cluster.members[leader].pause(true);
    let alone = graph.query("CREATE (:N)").run();
    let (repeated, other, alone) = tokio::join!(repeated.commit(), other.commit(), alone);
    // The bookmark may be a later one, if the statement has been committed meanwhile.
    let repeated = repeated.expect("it is found");
    assert_eq!(
        (repeated.version, repeated.time),
        (committed.version, committed.time)
    );
    let denied = other.expect_err("it never arrived");
    assert_eq!(denied.retry(), Retry::Safe, "{denied}");
    // The client has run it again.
    alone.expect("it is written");
    assert_eq!(count_under(&cluster, leader), "n\n2\n");
}

/// The open transaction keeps the leader from ending for some seconds.
#[test]
fn a_leader_that_is_stopped_hands_over_while_it_waits_for_its_clients() {
    let mut cluster = Cluster::of_three();
    let leader = cluster.leader(0);
    let _open = begun(&cluster, leader, None);
    let log = cluster.members[leader].stop();
    let serving = log
        .iter()
        .take_while(|line| !line.contains("making everything durable"));
    let last_change = serving
        .filter(|line| line.contains("leads the cluster"))
        .last();
    assert!(
        last_change.is_some_and(|line| line.contains("another member")),
        "{log:#?}"
    );
    cluster.query((leader + 1) % 3, "CREATE (:N)").success();
}

#[test]
fn a_repetition_that_fails_on_its_first_run_says_that_it_was_committed() {
    let cluster = Cluster::of_three();
    cluster
        .query(
            0,
            "CREATE CONSTRAINT FOR (p:Payment) REQUIRE p.id IS UNIQUE",
        )
        .success();
    let mut client = cluster.connect(1);
    let mut pay = |token: &str| {
        let mut statement = run("CREATE (:Payment {id: 1})", Mode::Write);
        statement
            .extra
            .metadata
            .insert("token".to_owned(), token.into());
        client.ask(statement).expect("sent");
        client.answer().map(drop).map_err(|error| error.to_string())
    };
    assert_eq!(pay("one"), Ok(()));
    assert!(pay("one").unwrap_err().contains("was committed as version"));
    assert!(
        pay("other")
            .unwrap_err()
            .contains("ConstraintValidationFailed")
    );
}

#[test]
fn a_repetition_returns_no_rows_of_changes_that_are_not_stored() {
    let cluster = Cluster::of_three();
    let mut client = cluster.connect(1);
    let mut count = || {
        let text = "MERGE (c:Counter) SET c.n = coalesce(c.n, 0) + 1 RETURN c.n";
        let mut statement = run(text, Mode::Write);
        statement
            .extra
            .metadata
            .insert("token".to_owned(), "one".into());
        client.ask(statement).expect("sent");
        client.answer().map(drop).map_err(|error| error.to_string())
    };
    assert_eq!(count(), Ok(()));
    assert!(count().unwrap_err().contains("was committed as version"));
    let counted = cluster.query(0, "MATCH (c:Counter) RETURN c.n").success();
    assert_eq!(counted, "c.n\n1\n");
}
