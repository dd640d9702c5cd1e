//! The commands for a bad day, and what drivers are told on it. Member 1 is the first in the list, and leads.

use retrograph_bolt::message::request::Route;

use super::*;

const COUNT: &str = "MATCH (n) RETURN count(n)";

fn await_copies(cluster: &Cluster, graph: &str, members: &str) {
    let listing = format!(
        "CALL cluster.graphs() YIELD graph, members, copies WHERE graph = '{graph}' RETURN members = {members} AND copies = members"
    );
    eventually("it is where it belongs", || {
        cluster
            .query(0, &listing)
            .out
            .ends_with("\ntrue\n")
            .then_some(())
    });
}

#[test]
fn no_command_gives_the_majority_away_or_targets_a_dead_member() {
    let mut cluster = Cluster::of_three();
    cluster.members[2].kill();
    for (command, reason) in [
        (&["cluster", "remove", "2"][..], "these members are down: 3"),
        (&["cluster", "leave"], "these members are down: 3"),
        (
            &["cluster", "move-graph", "neo4j", "3"],
            "these members are down: 3",
        ),
        (
            &["cluster", "move-graph", "neo4j", "1", "3"],
            "these members are down: 3",
        ),
        (
            &["cluster", "move-graph", "neo4j", "--cancel"],
            "is not being moved",
        ),
        (&["cluster", "move-graph", "system", "1"], "moved"),
        (&["cluster", "transfer-leader", "3"], "does not lead"),
        (&["cluster", "recover-graph", "neo4j"], "needs no recovery"),
        (&["cluster", "remove", "9"], "there is no member 9"),
    ] {
        let refused = cluster.run(0, command).failure(1);
        assert!(refused.contains(reason), "{command:?}: {refused}");
    }
    let authority = cluster.members[0]
        .retrograph
        .directory()
        .join("data/cluster/authority.pem");
    let (wiped, address) = (Retrograph::empty(), &cluster.members[2].address);
    let join = [
        "cluster",
        "join",
        "--address",
        address,
        "--authority",
        authority.to_str().unwrap(),
        &cluster.members[0].address,
    ];
    assert!(
        wiped
            .run(&join)
            .failure(3)
            .contains("retrograph cluster remove 3")
    );
    assert!(
        wiped
            .run(&["serve", "--cluster-required", "--listen", "127.0.0.1:0"])
            .err
            .contains("belongs to no cluster")
    );
    cluster.run(0, &["cluster", "remove", "3"]).success();
    cluster.query(1, "CREATE (:N)").success();
}

#[test]
fn a_move_whose_target_dies_is_cancelled_and_a_graph_on_two_is_recovered() {
    let mut cluster = Cluster::of_three();
    cluster.query(0, "CREATE (:N)").success();
    cluster
        .run(0, &["cluster", "move-graph", "neo4j", "1"])
        .success();
    await_copies(&cluster, "neo4j", "[1]");
    // The target answers the probe, and is gone before it has the graph.
    eventually("a move is cancelled", || {
        cluster
            .run(0, &["cluster", "move-graph", "neo4j", "3"])
            .success();
        cluster.members[2].pause(true);
        let cancelled = cluster.run(0, &["cluster", "move-graph", "neo4j", "--cancel"]);
        let is_on_first = cancelled.code == 0 && cluster.query(0, "CALL cluster.graphs() YIELD graph, members WHERE graph = 'neo4j' RETURN members").out.ends_with("[1]\n");
        if is_on_first {
            cluster.query(0, "MATCH (n) SET n.x = 1").success();
        }
        cluster.members[2].pause(false);
        eventually("it is back", || {
            (cluster
                .run(0, &["cluster", "move-graph", "neo4j", "1"])
                .code
                == 0)
                .then_some(())
        });
        await_copies(&cluster, "neo4j", "[1]");
        is_on_first.then_some(())
    });

    let moved = eventually("it is moved", || {
        Some(cluster.run(0, &["cluster", "move-graph", "neo4j", "2", "3"]))
            .filter(|it| it.code == 0)
    });
    assert!(moved.err.contains("fewer than three"), "{moved:?}");
    await_copies(&cluster, "neo4j", "[2, 3]");
    eventually("a member without a copy passes it on", || {
        (cluster
            .run(0, &["cluster", "compare", "neo4j", "--output", "csv"])
            .out
            .matches(",true,")
            .count()
            == 2)
            .then_some(())
    });
    cluster.members[2].kill();
    assert!(
        cluster
            .run(0, &["cluster", "recover-graph", "neo4j"])
            .failure(1)
            .contains("remove them")
    );
    let removed = cluster.run(0, &["cluster", "remove", "3"]);
    assert!(
        removed.code == 0 && removed.err.contains("cluster recover-graph neo4j"),
        "{removed:?}"
    );
    cluster
        .run(0, &["cluster", "recover-graph", "neo4j"])
        .success();
    await_copies(&cluster, "neo4j", "[1, 2]");
    eventually("it takes writes", || {
        (cluster.query(0, "MERGE (:Again)").code == 0).then_some(())
    });
    cluster.members[1].stop();
    cluster.members[1].start();
    eventually("both have it", || {
        (cluster.query(1, COUNT).out == "count(n)\n2\n").then_some(())
    });
}

#[test]
fn a_member_without_a_majority_tells_its_state_backs_up_and_sends_drivers_on() {
    let mut cluster = Cluster::of_three();
    cluster.query(0, "CREATE (:N)").success();
    let mut client = cluster.connect(2);
    client.ask(run(COUNT, Mode::Read)).unwrap();
    client.answer().unwrap();
    let others = [0, 1].map(|member| cluster.members[member].running().bolt.clone());
    let mut await_roles = |roles: usize| {
        eventually("the routing table names the others", || {
            let context = Map::from([("address".to_owned(), "cluster:7687".into())]);
            client
                .send(&[Request::Route(Route {
                    context,
                    ..Route::default()
                })])
                .unwrap();
            let table = format!("{:?}", client.success().unwrap());
            assert!(
                !table.contains("cluster:7687"),
                "the name of the whole cluster is no member: {table}"
            );
            others
                .iter()
                .all(|address| table.matches(address).count() == roles)
                .then_some(())
        });
    };
    await_roles(2);
    cluster.members[..2].iter_mut().for_each(Member::kill);
    await_roles(3);

    let stopped = &cluster.members[0].retrograph;
    stopped.run(&["verify", "--store"]).success();
    assert!(
        stopped
            .run(&["backup", "create", "copy", "--output", "csv"])
            .success()
            .contains("neo4j,1")
    );
    assert!(
        stopped
            .run(&["export", "neo4j"])
            .success()
            .contains("\"N\"")
    );

    cluster.members[2].kill();
    cluster.members[2].start();
    let status = cluster
        .run(2, &["cluster", "status", "--output", "csv"])
        .success();
    assert!(
        status.lines().count() == 4 && status.contains("isDrained"),
        "{status}"
    );
    eventually("it knows of no leader", || {
        (!cluster
            .run(2, &["cluster", "status", "--output", "csv"])
            .success()
            .contains("leader"))
        .then_some(())
    });
    let url = format!(
        "file://{}/repository",
        cluster.members[2].retrograph.directory().display()
    );
    let backed_up = cluster.run(2, &["backup", "create", &url, "--output", "csv"]);
    assert!(
        backed_up.out.contains("neo4j,") && backed_up.err.contains("keep a copy"),
        "{backed_up:?}"
    );
}

#[test]
fn the_owner_of_a_member_resets_a_lost_password() {
    let mut cluster = Cluster::of_three();
    let follower = &cluster.members[1].retrograph;
    assert!(
        follower
            .run(&["user", "reset-password", "nobody"])
            .failure(1)
            .contains("nobody")
    );
    follower.run(&["user", "reset-password", "admin"]).success();
    cluster.query(2, "RETURN 1").failure(3);
    cluster.credential = follower
        .directory()
        .join("data/admin.credential")
        .to_str()
        .unwrap()
        .to_owned();
    cluster.query(2, "RETURN 1").success();
    cluster.members[1].kill();
    assert!(
        cluster.members[1]
            .retrograph
            .run(&["user", "reset-password", "admin"])
            .failure(3)
            .contains("start this member")
    );
}

#[test]
fn a_driver_that_waits_hears_signs_of_life() {
    let mut first = Member::new();
    first.flags = vec!["--cluster-driver-timeout".to_owned(), "1s".to_owned()];
    let cluster = Cluster::around(first);
    for member in [0, 1] {
        let mut client = cluster.connect(member);
        client.ask(run("UNWIND range(1, 100000) AS a UNWIND range(1, 10000000) AS b WITH a WHERE rand() > 2 RETURN count(*)", Mode::Write)).unwrap();
        // The answer to RUN ends with two zeros, and each sign of life is two more.
        let mut heard = Vec::new();
        while !heard.ends_with(&[0; 8]) {
            let mut byte = [0];
            client.stream().read_exact(&mut byte).unwrap();
            heard.extend(byte);
        }
    }
}
