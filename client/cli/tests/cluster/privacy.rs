//! Privacy budgets across members, a failover and a restore, and their audit.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;

use retrograph_bolt::Value;
use retrograph_bolt::message::request::Mode;

use crate::cluster::rights::PASSWORD;
use crate::cluster::{Cluster, Member, eventually, run};

const SETUP: [&str; 4] = [
    "UNWIND range(1, 50) AS age CREATE (:Person {age: age})",
    "CALL privacy.declare('neo4j', {unit: 'Person'})",
    "CALL privacy.release('neo4j', 'first')",
    "CALL privacy.setBudget('neo4j', 'tenant', 'main', {epsilon: 3, period: 'total'})",
];

fn older(age: usize) -> String {
    format!("PRIVATE EPSILON 0.1 MATCH (p:Person) WHERE p.age > {age} RETURN count(*)")
}

#[test]
fn members_that_race_through_a_failover_never_answer_more_than_the_budget_pays_for() {
    let cluster = Cluster::of_three();
    let leader = cluster.leader(0);
    SETUP
        .iter()
        .for_each(|text| drop(cluster.query(leader, text).success()));
    let (asked, answered) = (AtomicUsize::new(0), AtomicUsize::new(0));
    thread::scope(|scope| {
        for racer in 0..4 {
            let (cluster, asked, answered) = (&cluster, &asked, &answered);
            scope.spawn(move || {
                let (mut client, mode) = (
                    cluster.connect((leader + 1 + racer % 2) % 3),
                    [Mode::Read, Mode::Write][racer / 2],
                );
                eventually("the budget is used up", || {
                    client
                        .ask(run(&older(asked.fetch_add(1, Ordering::Relaxed)), mode))
                        .expect("sent");
                    match client.answer() {
                        Ok((rows, _)) => drop(answered.fetch_add(rows.len(), Ordering::Relaxed)),
                        Err(error) if error.to_string().contains("PrivacyBudgetExceeded") => {
                            return Some(());
                        }
                        Err(_) => {}
                    }
                    None
                });
            });
        }
        eventually("some are answered", || {
            (answered.load(Ordering::Relaxed) >= 8).then_some(())
        });
        let process = cluster.members[leader].running().child.id();
        retrograph_jepsen::fault::signal(process, "KILL").expect("it is signalled");
    });
    // A query that was charged when the leader died has no answer and no refund.
    assert!(
        (8..=30).contains(&answered.load(Ordering::Relaxed)),
        "{answered:?}"
    );
    for member in [(leader + 1) % 3, (leader + 2) % 3] {
        let mut client = cluster.connect(member);
        client
            .ask(run("SHOW BUDGETS YIELD spent", Mode::Read))
            .expect("sent");
        assert_eq!(client.answer().expect("listed").0, [[Value::Float(3.0)]]);
    }
}

#[test]
fn a_pack_gives_the_spending_and_a_restore_freezes_the_budgets_until_two_people_agree() {
    let mut server = Member::new();
    server.start();
    let query = |server: &Member, text: &str| {
        server
            .retrograph
            .run(&["query", "neo4j", text, "--output", "csv"])
    };
    let auditor = format!("CREATE USER aud SET PASSWORD '{PASSWORD}' CHANGE NOT REQUIRED");
    for text in SETUP
        .into_iter()
        .chain([&*auditor, "GRANT ROLE auditor TO aud"])
    {
        query(&server, text).success();
    }
    for (age, purpose) in [
        (1, "case 12"),
        (2, "case 12"),
        (2, "case 12"),
        (3, "case 13"),
    ] {
        server
            .retrograph
            .run(&["query", "neo4j", &older(age), "--purpose", purpose])
            .success();
    }
    server
        .retrograph
        .run(&["audit", "neo4j", "--export", "pack"])
        .success();
    server
        .retrograph
        .run(&[
            "flag",
            "set",
            "reports",
            "on",
            "--tenant",
            "main",
            "--reason",
            "it's a trial",
            "--until",
            "2999-01-01",
        ])
        .success();
    assert!(
        server
            .retrograph
            .run(&["flag", "list", "--output", "csv"])
            .success()
            .contains("main,reports,true,2999-01-01")
    );
    server.stop();

    let report = server
        .retrograph
        .run(&[
            "audit",
            "--pack",
            "pack",
            "--log-key",
            "data/signing.pub",
            "--output",
            "csv",
        ])
        .success();
    let lines = Vec::from_iter(
        report
            .lines()
            .skip(1)
            .filter_map(|line| Some(line.split_once(',')?.1)),
    );
    assert_eq!(
        lines,
        [
            "main,admin,case 12,3,1,0,0.2,0.0",
            "main,admin,case 13,1,0,0,0.1,0.0"
        ]
    );
    let folder = server.retrograph.directory().to_owned();
    let mut files = std::fs::read_dir(folder.join("pack"))
        .expect("exported")
        .map(|entry| entry.expect("readable").path());
    let opening = files
        .find(|path| {
            path.extension()
                .is_some_and(|extension| extension == "open")
        })
        .expect("an opening");
    let mut bytes = std::fs::read(&opening).expect("readable");
    let at = bytes
        .windows(4)
        .position(|window| window == b"main")
        .expect("it names the tenant");
    bytes[at] = b'p';
    std::fs::write(&opening, bytes).expect("written");
    assert!(
        server
            .retrograph
            .run(&["audit", "--pack", "pack", "--log-key", "data/signing.pub"])
            .failure(1)
            .contains("proves nothing")
    );

    server
        .retrograph
        .run(&["backup", "create", "backup"])
        .success();
    std::fs::rename(folder.join("data"), folder.join("lost")).expect("moved");
    std::fs::rename(folder.join("backup"), folder.join("data")).expect("moved");
    std::fs::copy(
        folder.join("lost/admin.credential"),
        folder.join("data/admin.credential"),
    )
    .expect("copied");
    server.retrograph.run(&["restore", "confirm"]).success();
    server.start();
    assert!(query(&server, &older(4)).failure(1).contains("frozen"));
    let reopen = "CALL privacy.reopen('neo4j', 'no query ran after the backup')";
    let requested = query(&server, reopen).success();
    let (id, is_open) = requested
        .lines()
        .last()
        .and_then(|line| line.split_once(','))
        .expect("a row");
    assert_eq!(is_open, "false");
    assert!(
        server
            .retrograph
            .run(&["approval", "approve", id])
            .failure(1)
            .contains("second person")
    );
    let credential = server
        .retrograph
        .file("aud.credential", &format!("aud:{PASSWORD}"));
    assert!(
        server
            .retrograph
            .run(&["approval", "list", "--credential", &credential])
            .success()
            .contains("pending")
    );
    server
        .retrograph
        .run(&[
            "approval",
            "approve",
            id,
            "--credential",
            &credential,
            "--receipt",
            "approved.cose",
        ])
        .success();
    assert!(
        server
            .retrograph
            .run(&["verify", "approved.cose", "--log-key", "data/signing.pub"])
            .success()
            .contains(id)
    );
    assert!(query(&server, reopen).success().ends_with(",true\n"));
    query(&server, &older(4)).success();
    assert_eq!(
        query(&server, "SHOW BUDGETS YIELD spent").success(),
        "spent\n0.4\n"
    );
}

#[test]
fn an_analyst_who_may_not_read_uses_the_command_line() {
    let mut server = Member::new();
    server.start();
    let analyst = format!("CREATE USER ana SET PASSWORD '{PASSWORD}' CHANGE NOT REQUIRED");
    for text in SETUP.into_iter().chain([
        &*analyst,
        "CREATE ROLE analyst",
        "CALL role.allow('analyst', 'neo4j', ['private'])",
        "GRANT ROLE analyst TO ana",
    ]) {
        server.retrograph.run(&["query", "neo4j", text]).success();
    }
    let credential = server
        .retrograph
        .file("ana.credential", &format!("ana:{PASSWORD}"));
    let ask = |text: &str, parameter: &str| {
        server.retrograph.run(&[
            "query",
            "neo4j",
            text,
            "--param",
            parameter,
            "--credential",
            &credential,
        ])
    };
    let private = "PRIVATE EPSILON $e MATCH (p:Person) RETURN count(*) AS people";
    assert!(ask(private, "e=0.5").success().contains("people_interval"));
    assert!(
        ask(private, "e=COUNT { () }")
            .failure(1)
            .contains("must be a number")
    );
    assert!(
        ask("MATCH (p:Person) RETURN count(*)", "e=1")
            .failure(1)
            .contains("not granted")
    );
}
