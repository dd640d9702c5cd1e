//! Rights that are granted or revoked at one member, as the others decide by them.

use std::net::TcpStream;

use retrograph_bolt::Value;
use retrograph_bolt::client::Client;
use retrograph_bolt::message::request::Mode;

use crate::cluster::{Cluster, eventually, run};

const SECRETS: &str = "MATCH (s:Secret) RETURN count(s)";
const PAST: &str = "AS OF VERSION 1 MATCH (s:Secret) RETURN count(s)";
pub(super) const PASSWORD: &str = "a long enough password";

pub(super) fn administer(client: &mut Client<TcpStream>, text: &str) {
    let mut statement = run(text, Mode::Write);
    statement.extra.database = Some("system".to_owned());
    client.ask(statement).expect("sent");
    client.answer().expect("it is done");
}

/// A cluster with one version of data and the reader `ben`; its leader and a follower.
pub(super) fn with_reader() -> (Cluster, usize, usize) {
    let cluster = Cluster::of_three();
    let leader = cluster.leader(0);
    cluster.query(leader, "CREATE (:Secret)").success();
    let mut admin = cluster.connect(leader);
    administer(
        &mut admin,
        &format!("CREATE USER ben SET PASSWORD '{PASSWORD}' CHANGE NOT REQUIRED"),
    );
    administer(&mut admin, "GRANT ROLE reader TO ben");
    (cluster, leader, (leader + 1) % 3)
}

/// What ben is told, or the reason for which he is not.
fn ask(cluster: &Cluster, member: usize, text: &str) -> Result<(), String> {
    let logged_in = cluster.log_in(member, "ben".to_owned(), PASSWORD.to_owned());
    let mut client = logged_in.map_err(|error| error.to_string())?;
    client.ask(run(text, Mode::Read)).expect("sent");
    client.answer().map(drop).map_err(|error| error.to_string())
}

/// The follower is paused meanwhile, so that it gets the revocation, the data and the question at once.
#[test]
fn a_revocation_holds_before_later_data_is_read_and_a_grant_holds_at_once() {
    let (cluster, leader, follower) = with_reader();
    let mut admin = cluster.connect(leader);
    for round in 0..3 {
        let ben = || cluster.log_in(follower, "ben".to_owned(), PASSWORD.to_owned());
        let (mut revoked, mut granted) = (ben().expect("let in"), ben().expect("let in"));
        cluster.members[follower].pause(true);
        administer(&mut admin, "REVOKE ROLE reader FROM ben");
        admin
            .ask(run("CREATE (:Secret)", Mode::Write))
            .expect("sent");
        let (_, written) = admin.answer().expect("it is written");
        let mut read = run(SECRETS, Mode::Read);
        match (round % 3, &written["bookmark"]) {
            (0, Value::String(bookmark)) => read.extra.bookmarks = vec![bookmark.clone()],
            (1, _) => drop(
                read.extra
                    .metadata
                    .insert("as_of".to_owned(), written["version"].clone()),
            ),
            _ => {}
        }
        revoked.ask(read).expect("sent");
        cluster.members[follower].pause(false);
        let refusal = revoked
            .answer()
            .expect_err("the role is revoked")
            .to_string();
        assert!(refusal.contains("Forbidden"), "{refusal}");

        cluster.members[follower].pause(true);
        administer(&mut admin, "GRANT ROLE reader TO ben");
        granted.ask(run(SECRETS, Mode::Read)).expect("sent");
        cluster.members[follower].pause(false);
        granted.answer().expect("the role is granted");
    }
}

#[test]
#[ignore = "slow: make test-long"]
fn a_member_that_starts_without_a_majority_serves_no_user_unless_told_to() {
    let (mut cluster, leader, follower) = with_reader();
    assert_eq!(ask(&cluster, follower, SECRETS), Ok(()));
    // A member that is killed may need a majority to learn again how much of its log is committed.
    cluster.members[follower].stop();
    administer(&mut cluster.connect(leader), "DROP USER ben");
    cluster.members[leader].kill();
    cluster.members[(follower + 1) % 3].kill();
    cluster.members[follower].start();
    let refusal = ask(&cluster, follower, PAST).expect_err("he may be gone");
    assert!(refusal.contains("no majority"), "{refusal}");
    let users = cluster.run(follower, &["query", "system", "SHOW USERS"]);
    assert!(users.err.contains("no majority"), "{}", users.err);
    cluster.run(follower, &["cluster", "status"]).success();

    cluster.members[follower].kill();
    cluster.members[follower].start_with(&["--trust-stale-users"]);
    eventually("it has applied its log", || {
        ask(&cluster, follower, PAST).ok()
    });
    cluster.members[leader].start();
    eventually("he is gone", || ask(&cluster, follower, PAST).err());
}

#[test]
fn a_removed_member_serves_nobody() {
    let (cluster, leader, follower) = with_reader();
    let mut open = cluster.connect(follower);
    let id = (follower + 1).to_string();
    cluster.run(leader, &["cluster", "remove", &id]).success();
    eventually("it knows", || {
        cluster.members[follower]
            .health()
            .contains("removed")
            .then_some(())
    });
    assert!(
        ask(&cluster, follower, PAST)
            .expect_err("it is removed")
            .contains("removed")
    );
    open.ask(run(PAST, Mode::Read)).expect("sent");
    assert!(
        open.answer()
            .expect_err("it is removed")
            .to_string()
            .contains("removed")
    );
}

/// The others may have created the user or the graph, or granted the role, meanwhile.
#[test]
fn a_member_without_a_majority_gives_no_final_verdict_on_users_or_graphs() {
    let (mut cluster, leader, follower) = with_reader();
    let mut admin = cluster.connect(leader);
    cluster.members[follower].kill();
    cluster.members[(follower + 1) % 3].kill();
    for (graph, text) in [
        ("system", "REVOKE ROLE editor FROM ben"),
        ("main", "REVOKE ROLE editor FROM ben"),
        ("system", "DROP USER cleo IF EXISTS"),
        ("system", "DROP USER cleo"),
        ("young", "RETURN 1"),
    ] {
        let mut statement = run(text, Mode::Write);
        statement.extra.database = Some(graph.to_owned());
        admin.ask(statement).expect("sent");
        let error = admin.answer().expect_err(text).to_string();
        assert!(
            error.contains("Transient") || error.contains("NotALeader"),
            "{text}: {error}"
        );
    }
}

#[test]
fn the_command_line_caps_a_tenant_and_lifts_the_cap() {
    let mut server = super::Member::new();
    server.start();
    let tenant = |arguments: &[&str]| server.retrograph.run(&[&["tenant"], arguments].concat());
    let is_capped = || {
        tenant(&["list", "--output", "csv"])
            .success()
            .contains("4321")
    };
    tenant(&["cap", "main", "--units", "4321", "--for", "30m"]).success();
    assert!(is_capped());
    assert!(
        tenant(&["cap", "it's", "--units", "1", "--for", "1s"])
            .failure(1)
            .contains("it's")
    );
    tenant(&["uncap", "main"]).success();
    assert!(!is_capped());
}

#[test]
fn a_revocation_that_removes_nothing_says_so() {
    let (cluster, _, follower) = with_reader();
    let administer = |text| cluster.run(follower, &["query", "system", text]);
    administer("CREATE ROLE analyst").success();
    for (grant, revoke) in [
        ("GRANT ROLE analyst TO ben", "REVOKE ROLE analyst FROM ben"),
        (
            "GRANT WRITE ON GRAPH neo4j TO analyst",
            "REVOKE WRITE ON GRAPH neo4j FROM analyst",
        ),
        (
            "DENY TRAVERSE ON GRAPH neo4j NODES * TO analyst",
            "REVOKE DENY TRAVERSE ON GRAPH neo4j NODES * FROM analyst",
        ),
    ] {
        administer(grant).success();
        for is_gone in [false, true] {
            let revoked = administer(revoke);
            assert_eq!(
                revoked.err.contains("nothing was revoked"),
                is_gone,
                "{revoked:?}"
            );
            revoked.success();
        }
    }
}
