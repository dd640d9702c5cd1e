//! Rights, aliases, backups, jobs, holds and releases of graphs that the leader of the cluster does not lead, asked for at the
//! third member.

use retrograph_bolt::message::request::Run;
use retrograph_bolt::message::request::{Extra, Mode, Request};

use super::backups::Bucket;
use super::leaders::{by_driver, led_by, query, with_six_graphs};
use super::rights::{PASSWORD, administer};
use crate::cluster::{Cluster, Member, eventually, run};
use crate::support::Retrograph;

const COUNT: &str = "MATCH (n) RETURN count(*) AS n";

/// A graph, the member that leads it, and the member that leads neither it nor the cluster.
struct Delegated {
    graph: String,
    leader: usize,
    follower: usize,
}

/// The leader of the cluster, and the graphs that others lead. Most administration takes a graph back for some minutes, so each
/// case needs one of its own.
fn delegated(cluster: &Cluster) -> (usize, [Delegated; 4]) {
    let (spread, first) = (
        led_by(cluster, 0, |counts| counts == [2, 2, 2]),
        cluster.leader(0),
    );
    let others = spread.into_iter().filter(|(_, leader)| *leader != first);
    let others = Vec::from_iter(others.map(|(graph, leader)| Delegated {
        graph,
        leader,
        follower: 3 - first - leader,
    }));
    (first, others.try_into().ok().expect("four are delegated"))
}

/// The leader of the graph is paused during each change, so that it gets the change and the write at once.
#[test]
#[ignore = "slow: make test-long"]
fn no_write_follows_a_revocation_or_goes_by_an_old_alias() {
    let cluster = &with_six_graphs(Member::new());
    let (first, [one, other, ..]) = delegated(cluster);
    let mut admin = cluster.connect(first);
    let on = |database: &str| Extra {
        database: Some(database.to_owned()),
        ..Extra::default()
    };
    let write = |database: &str| Run {
        extra: on(database),
        ..run("CREATE (:N)", Mode::Write)
    };
    for (user, revocation) in [
        ("ana", "REVOKE ROLE editor FROM ana"),
        ("ben", "DROP USER ben"),
    ] {
        administer(
            &mut admin,
            &format!("CREATE USER {user} SET PASSWORD '{PASSWORD}' CHANGE NOT REQUIRED"),
        );
        administer(&mut admin, &format!("GRANT ROLE editor TO {user}"));
        let log_in = |member| {
            cluster
                .log_in(member, user.to_owned(), PASSWORD.to_owned())
                .expect("let in")
        };
        let (mut open, mut later) = (log_in(one.leader), log_in(one.follower));
        open.send(&[Request::Begin(on(&one.graph))]).expect("sent");
        open.success().expect("it begins");
        open.ask(run("CREATE (:N)", Mode::Write)).expect("sent");
        open.answer().expect("it is written");
        cluster.members[one.leader].pause(true);
        administer(&mut admin, revocation);
        later.ask(write(&one.graph)).expect("sent");
        open.send(&[Request::Commit]).expect("sent");
        cluster.members[one.leader].pause(false);
        open.success().expect_err("the right is gone");
        later.answer().expect_err("the right is gone");
        let count = eventually("the graph has a leader", || {
            Some(cluster.run(first, &["query", &one.graph, COUNT, "--output", "csv"]))
                .filter(|it| it.code == 0)
        });
        assert_eq!(count.out, "n\n0\n", "{revocation}");
    }

    administer(
        &mut admin,
        &format!("CREATE ALIAS live FOR DATABASE {}", one.graph),
    );
    let mut writer = cluster.connect(one.leader);
    cluster.members[one.leader].pause(true);
    administer(
        &mut admin,
        &format!("ALTER ALIAS live SET DATABASE TARGET {}", other.graph),
    );
    writer.ask(write("live")).expect("sent");
    cluster.members[one.leader].pause(false);
    // It may fail, as when a leader changes, but it does not reach the graph that the alias has left.
    let _ = writer.answer();
    by_driver(cluster, one.follower, "live", "CREATE (:N)");
    assert_eq!(query(cluster, first, &one.graph, COUNT), "n\n0\n");
}

#[test]
#[ignore = "slow: make test-long"]
fn a_dropped_graph_comes_back_whole_and_holds_jobs_and_releases_work() {
    let bucket = Bucket::new(None, "archive_interval = '5s'");
    let cluster = &with_six_graphs(bucket.member());
    let (_, [dropped, held, released, imported]) = delegated(cluster);

    let Delegated {
        graph, follower, ..
    } = &imported;
    let file = cluster.members[*follower]
        .retrograph
        .file("people.csv", "id:ID,:LABEL\n1,Person\n2,Person\n");
    cluster
        .run(
            *follower,
            &["import", "csv", "--graph", graph, "--nodes", &file],
        )
        .success();
    let jobs = cluster
        .run(*follower, &["job", "list", graph, "--output", "csv"])
        .success();
    assert!(
        jobs.lines()
            .any(|job| job.contains("import") && job.contains(",admin,")),
        "{jobs}"
    );
    // Reads stay at a member, and projections must not.
    by_driver(
        cluster,
        *follower,
        graph,
        "CALL gds.graph.project('p', '*', '*')",
    );
    let mut degrees = run("CALL gds.degree.stream('p')", Mode::Read);
    degrees.extra.database = Some(graph.clone());
    let mut reader = cluster.connect(*follower);
    reader.ask(degrees).expect("sent");
    assert_eq!(reader.answer().expect("the projection is found").0.len(), 2);

    let Delegated {
        graph, follower, ..
    } = &dropped;
    bucket.await_backup_of(graph);
    for _ in 0..21 {
        by_driver(cluster, *follower, graph, "CREATE (:N)");
    }
    query(
        cluster,
        *follower,
        "system",
        &format!("CALL graph.drop('{graph}')"),
    );
    cluster
        .run(*follower, &["restore", &bucket.url, graph])
        .success();
    assert_eq!(query(cluster, *follower, graph, COUNT), "n\n21\n");

    let Delegated {
        graph, follower, ..
    } = &held;
    by_driver(cluster, *follower, graph, "CREATE (:N)");
    query(
        cluster,
        *follower,
        "system",
        &format!("CALL hold.place('{graph}', 'case 1', 'the court')"),
    );
    let refused = cluster.run(
        *follower,
        &["query", "system", &format!("DROP DATABASE {graph}")],
    );
    assert!(refused.err.contains("legal hold"), "{refused:?}");

    let Delegated {
        graph, follower, ..
    } = &released;
    by_driver(cluster, *follower, graph, "CREATE (:N)");
    for text in [
        format!("CREATE ALIAS shop FOR DATABASE {graph}"),
        "CALL release.start('shop', 'CREATE (:M)')".to_owned(),
        "CALL release.promote('shop', {force: 'trial'})".to_owned(),
    ] {
        query(cluster, *follower, "system", &text);
    }
    for member in 0..3 {
        assert_eq!(query(cluster, member, "shop", COUNT), "n\n2\n");
    }
}

/// The leader of the cluster is paused, so the archive of `system` stays behind that of a graph.
#[test]
#[ignore = "slow: make test-long"]
fn a_full_restore_has_no_data_that_is_newer_than_its_rights() {
    let bucket = Bucket::new(None, "");
    let cluster = &with_six_graphs(bucket.member());
    let (
        first,
        [
            Delegated {
                graph, follower, ..
            },
            ..,
        ],
    ) = delegated(cluster);
    for graph in ["g1", "g2", "g3", "g4", "g5"] {
        bucket.await_backup_of(graph);
    }
    by_driver(cluster, follower, &graph, "CREATE (:Early)");
    let restored_count = || {
        let copy = Retrograph::empty();
        let restored = bucket.run(&copy, &["restore"], &[]);
        (restored.code == 0).then(|| {
            copy.run(&["query", &graph, COUNT, "--output", "csv"])
                .success()
        })
    };
    eventually("the write can be restored", || {
        restored_count().filter(|count| count == "n\n1\n")
    });
    // The write is archived by the leader of its graph before the others notice that `system` has lost its leader.
    let (mut client, mut late) = (
        cluster.connect(3 - first - follower),
        run("CREATE (:Late)", Mode::Write),
    );
    late.extra.database = Some(graph.clone());
    cluster.members[first].pause(true);
    client.ask(late).expect("sent");
    let _ = client.answer();
    let listed = bucket
        .run(&Retrograph::empty(), &["restore"], &[])
        .success();
    cluster.members[first].pause(false);
    let through = |name: &str| {
        listed
            .lines()
            .find_map(|line| line.strip_prefix(&format!("{name},"))?.rsplit(',').next())
    };
    assert!(
        through(&graph).is_some() && through(&graph) <= through("system"),
        "{listed}"
    );
}

#[test]
fn the_retention_of_a_graph_on_other_members_is_set_and_guarded() {
    let cluster = &Cluster::of_three();
    let first = cluster.leader(0);
    let holders = [1, 2].map(|step| ((first + step) % 3 + 1).to_string());
    query(cluster, first, "system", "CREATE DATABASE far");
    query(
        cluster,
        first,
        "far",
        "CREATE (:Then) VALID FROM '2001-01-01'",
    );
    cluster
        .run(
            first,
            &["cluster", "move-graph", "far", &holders[0], &holders[1]],
        )
        .success();
    for member in 0..3 {
        let refused = cluster.run(member, &["retention", "set", "far", "--keep", "30d"]);
        assert!(refused.err.contains("--accept-loss"), "{refused:?}");
        cluster
            .run(member, &["retention", "set", "far", "--keep", "36500d"])
            .success();
    }
}

#[test]
fn a_call_through_a_follower_outlasts_the_time_for_a_first_call() {
    let mut first = Member::new();
    let config = first
        .retrograph
        .file("retrograph.toml", "[grpc]\nfirst_call_time = '2s'\n");
    first.flags = vec!["--config".to_owned(), config];
    let cluster = &Cluster::around(first);
    let follower = (cluster.leader(0) + 1) % 3;
    query(
        cluster,
        follower,
        "neo4j",
        "CALL apoc.util.sleep(4000) CREATE (:Slow)",
    );
    assert_eq!(query(cluster, follower, "neo4j", COUNT), "n\n1\n");
}
