//! Policies and residency rules, as every member of a cluster keeps them.

use retrograph_bolt::Value;
use retrograph_bolt::message::request::Mode;

use crate::cluster::rights::{PASSWORD, administer, with_reader};
use crate::cluster::{Cluster, eventually, run};

const SECRETS: &str = "MATCH (s:Secret) RETURN count(s)";
const HIDE: &str = r#"CREATE POLICY secrets ON GRAPH neo4j AS
    'forbid (principal == User::"ben", action, resource) when { resource.labels.contains("Secret") };'"#;

/// The number that ben is told, or the reason for which he is not.
fn count(cluster: &Cluster, member: usize, text: &str, mode: Mode) -> Result<Value, String> {
    let logged_in = cluster.log_in(member, "ben".to_owned(), PASSWORD.to_owned());
    let mut client = logged_in.map_err(|error| error.to_string())?;
    client
        .ask(run(text, mode))
        .map_err(|error| error.to_string())?;
    Ok(client.answer().map_err(|error| error.to_string())?.0[0][0].clone())
}

#[test]
fn a_policy_holds_before_later_data_is_read_and_through_a_failover() {
    let (mut cluster, leader, follower) = with_reader();
    let mut admin = cluster.connect(leader);
    for round in 1..=4 {
        assert_eq!(
            count(&cluster, follower, SECRETS, Mode::Read),
            Ok(Value::Int(round))
        );
        // The follower gets the policy, the data and the question at once.
        let mut ben = cluster
            .log_in(follower, "ben".to_owned(), PASSWORD.to_owned())
            .expect("let in");
        cluster.members[follower].pause(true);
        administer(&mut admin, HIDE);
        admin
            .ask(run("CREATE (:Secret)", Mode::Write))
            .expect("sent");
        admin.answer().expect("it is written");
        ben.ask(run(SECRETS, Mode::Read)).expect("sent");
        cluster.members[follower].pause(false);
        assert_eq!(ben.answer().expect("answered").0, [[Value::Int(0)]]);
        administer(&mut admin, "DROP POLICY secrets ON GRAPH neo4j");
    }
    administer(&mut admin, HIDE);
    cluster.members[leader].kill();
    let sees_none = |cluster: &Cluster, member| {
        for (text, mode) in [
            (SECRETS, Mode::Read),
            (SECRETS, Mode::Write),
            ("AS OF VERSION 1 MATCH (s) RETURN count(s)", Mode::Read),
        ] {
            assert_eq!(
                eventually("it answers", || count(cluster, member, text, mode).ok()),
                Value::Int(0),
                "{member}: {text}"
            );
        }
    };
    (0..3)
        .filter(|member| *member != leader)
        .for_each(|member| sees_none(&cluster, member));
    cluster.members[leader].start();
    sees_none(&cluster, leader);
}

#[test]
fn a_member_that_holds_the_format_back_keeps_policies_from_being_made() {
    let (mut cluster, leader, follower) = with_reader();
    cluster.members[follower].stop();
    cluster.members[follower].start_with(&["--format-level", "6"]);
    eventually("it is heard of again", || {
        let listed = cluster
            .run(leader, &["cluster", "status", "--output", "csv"])
            .out;
        let bolt = &cluster.members[follower].running().bolt;
        listed.contains(bolt.as_str()).then_some(())
    });
    let refused = cluster.run(leader, &["query", "system", HIDE]).failure(1);
    assert!(refused.contains("upgrade all members"), "{refused}");
}

#[test]
fn a_graph_is_kept_and_read_only_in_its_regions() {
    let (mut cluster, _, _) = with_reader();
    for (member, region) in ["eu", "eu", "us"].into_iter().enumerate() {
        cluster.members[member].stop();
        cluster.members[member].start_with(&["--region", region]);
    }
    let on_system = |text: &str| cluster.run(0, &["query", "system", text, "--output", "csv"]);
    eventually("the regions are known", || {
        on_system("CALL cluster.members() YIELD region RETURN region")
            .out
            .contains("eu\neu\nus")
            .then_some(())
    });
    assert!(
        on_system("CALL graph.setResidency('neo4j', ['asia'])")
            .failure(1)
            .contains("no member is in asia")
    );
    on_system("CALL graph.setResidency('neo4j', ['eu'])").success();
    eventually("the copy outside is removed", || {
        let copies = on_system(
            "CALL cluster.graphs() YIELD graph, copies WHERE graph = 'neo4j' RETURN copies = [1, 2]",
        );
        copies.out.contains("true").then_some(())
    });
    assert_eq!(
        eventually("it answers", || count(&cluster, 1, SECRETS, Mode::Read)
            .ok()),
        Value::Int(1)
    );
    for mode in [Mode::Read, Mode::Write] {
        let refused = count(&cluster, 2, SECRETS, mode).expect_err("it is outside");
        assert!(
            refused.contains("only in eu, and this member is in us"),
            "{refused}"
        );
    }
    assert!(cluster.query(2, SECRETS).failure(1).contains("only in eu"));
    let refusal = eventually("the leader has heard that the copy is gone", || {
        Some(on_system("CALL cluster.moveGraph('neo4j', [2, 3])").failure(1))
            .filter(|it| !it.contains("still being moved"))
    });
    assert!(refusal.contains("where member 3 is not"), "{refusal}");
    on_system("CALL graph.setResidency('neo4j', [])").success();
    assert_eq!(
        eventually("it answers again", || count(
            &cluster,
            2,
            SECRETS,
            Mode::Read
        )
        .ok()),
        Value::Int(1)
    );
}
