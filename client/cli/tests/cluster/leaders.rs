//! The leaders of graphs are spread over the members, and everything still works through any member.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::thread;

use retrograph_bolt::Value;
use retrograph_bolt::message::request::Mode;
use retrograph_client::Error;

use crate::cluster::{Cluster, Member, eventually, only, run};

const GRAPHS: [&str; 6] = ["neo4j", "g1", "g2", "g3", "g4", "g5"];

pub(super) fn with_six_graphs(mut first: Member) -> Cluster {
    first
        .flags
        .push("--cluster-balance-leaders=true".to_owned());
    let cluster = Cluster::around(first);
    for graph in &GRAPHS[1..] {
        cluster
            .query(0, &format!("CREATE DATABASE {graph}"))
            .success();
    }
    cluster
}

/// The member that leads each graph but `system`, by its place, as one member knows. None while a graph has no leader.
fn leaders(cluster: &Cluster, asked: usize) -> Option<BTreeMap<String, usize>> {
    let text =
        "CALL cluster.graphs() YIELD graph, leader WHERE graph <> 'system' RETURN graph, leader";
    let listed = cluster.run(asked, &["query", "system", text, "--output", "csv"]);
    let rows = listed.out.lines().skip(1).map(|row| {
        let (graph, leader) = row.split_once(',')?;
        Some((graph.to_owned(), leader.parse::<usize>().ok()? - 1))
    });
    rows.collect::<Option<_>>().filter(|_| listed.code == 0)
}

/// Waits until the members lead so many graphs each.
pub(super) fn led_by(
    cluster: &Cluster,
    asked: usize,
    is_wanted: impl Fn([usize; 3]) -> bool,
) -> BTreeMap<String, usize> {
    eventually("the graphs have the expected leaders", || {
        leaders(cluster, asked).filter(|leaders| {
            is_wanted(
                [0, 1, 2]
                    .map(|member| leaders.values().filter(|leader| **leader == member).count()),
            )
        })
    })
}

pub(super) fn query(cluster: &Cluster, member: usize, graph: &str, text: &str) -> String {
    cluster
        .run(member, &["query", graph, text, "--output", "csv"])
        .success()
        .to_owned()
}

pub(super) fn by_driver(
    cluster: &Cluster,
    member: usize,
    graph: &str,
    text: &str,
) -> Vec<Vec<Value>> {
    let (mut client, mut statement) = (cluster.connect(member), run(text, Mode::Write));
    statement.extra.database = Some(graph.to_owned());
    client.ask(statement).expect("sent");
    client.answer().expect(text).0
}

/// The member to which drivers are told to send the writes of a graph.
fn writer_of(cluster: &Cluster, asked: usize, graph: &str) -> Option<usize> {
    let text = format!(
        "CALL dbms.routing.getRoutingTable({{}}, '{graph}') YIELD servers UNWIND servers AS server \
         WITH server WHERE server.role = 'WRITE' RETURN server.addresses[0]"
    );
    let rows = by_driver(cluster, asked, "system", &text);
    cluster
        .members
        .iter()
        .position(|member| only(&rows) == Some(&member.running().bolt.as_str().into()))
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: make test-long"]
async fn delegated_graphs_are_written_and_administered_through_any_member() {
    let cluster = &with_six_graphs(Member::new());
    let (spread, first) = (
        led_by(cluster, 0, |counts| counts == [2, 2, 2]),
        cluster.leader(0),
    );
    assert_eq!(spread["neo4j"], first);
    for (graph, leader) in &spread {
        for member in 0..3 {
            eventually("drivers are routed to the leader", || {
                (writer_of(cluster, member, graph) == Some(*leader)).then_some(())
            });
            by_driver(cluster, member, graph, "CREATE (:Person {age: 30})");
            query(cluster, member, graph, "CREATE (:Person {age: 40})");
        }
        assert_eq!(
            query(cluster, first, graph, "MATCH (n) RETURN count(*) AS n"),
            "n\n6\n"
        );
    }
    assert_eq!(leaders(cluster, first).as_ref(), Some(&spread));

    // Each of these needs `system` and a graph that another member leads.
    let delegated = Vec::from_iter(spread.iter().filter(|(_, leader)| **leader != first));
    let [
        (by_bolt, its_leader),
        (in_transaction, _),
        (forked, _),
        (private, _),
    ] = delegated[..]
    else {
        panic!("{spread:?}")
    };
    by_driver(cluster, *its_leader, by_bolt, "CALL role.create('by_bolt')");
    let (user, password) = cluster.user();
    let client = retrograph_client::Client::builder()
        .user(user, password)
        .endpoint(&cluster.members[first].running().grpc);
    let graph = client
        .connect()
        .await
        .expect("it is let in")
        .graph(in_transaction.as_str());
    let created = graph.write(|transaction| async move {
        transaction
            .query("CALL role.create('in_transaction')")
            .run()
            .await?;
        Ok::<_, Error>(())
    });
    created
        .await
        .expect("it is run again at the leader of the cluster");
    query(
        cluster,
        first,
        "system",
        &format!("CALL graph.fork('{forked}', 'copy')"),
    );
    assert_eq!(
        query(cluster, first, "copy", "MATCH (n) RETURN count(*) AS n"),
        "n\n6\n"
    );
    for call in [
        "declare('G', {unit: 'Person'})",
        "release('G', 'first')",
        "setBudget('G', 'tenant', 'main', {epsilon: 3, period: 'total'})",
    ] {
        query(
            cluster,
            first,
            "system",
            &format!("CALL privacy.{}", call.replace('G', private)),
        );
    }
    let answered = by_driver(
        cluster,
        (first + 1) % 3,
        private,
        "PRIVATE EPSILON 0.1 MATCH (p:Person) RETURN count(*)",
    );
    assert_eq!(answered.len(), 1);
    let recalled = eventually("all graphs have leaders", || leaders(cluster, first));
    assert!(
        delegated.iter().all(|(graph, _)| recalled[*graph] == first),
        "{recalled:?}"
    );
}

#[test]
#[ignore = "slow: make test-long"]
fn busy_graphs_move_and_no_write_is_lost_or_made_twice() {
    let cluster = &with_six_graphs(Member::new());
    let (is_over, acknowledged, unknown) = (
        &AtomicBool::new(false),
        &AtomicUsize::new(0),
        &AtomicUsize::new(0),
    );
    thread::scope(|scope| {
        for (number, graph) in GRAPHS.into_iter().enumerate() {
            scope.spawn(move || {
                let mut client = cluster.connect(number % 3);
                while !is_over.load(Ordering::Relaxed) {
                    let mut statement = run("CREATE (:N)", Mode::Write);
                    statement.extra.database = Some(graph.to_owned());
                    client.ask(statement).expect("sent");
                    match client.answer() {
                        Ok(_) => drop(acknowledged.fetch_add(1, Ordering::Relaxed)),
                        Err(error)
                            if error.to_string().contains("Transient")
                                || error.to_string().contains("NotALeader") => {}
                        Err(_) => drop(unknown.fetch_add(1, Ordering::Relaxed)),
                    }
                }
            });
        }
        let spread = thread::scope(|scope| {
            scope
                .spawn(|| led_by(cluster, 0, |counts| counts.iter().all(|count| *count > 0)))
                .join()
        });
        is_over.store(true, Ordering::Relaxed);
        spread.expect("every member leads a graph");
    });
    let count = |graph| {
        query(cluster, 0, graph, "MATCH (n:N) RETURN count(*) AS n")[2..]
            .trim()
            .parse::<usize>()
            .expect("it is a number")
    };
    let written: usize = GRAPHS.into_iter().map(count).sum();
    assert_eq!(
        (written, unknown.load(Ordering::Relaxed)),
        (acknowledged.load(Ordering::Relaxed), 0)
    );
}

#[test]
#[ignore = "slow: make test-long"]
fn graphs_leave_a_member_that_is_killed_stopped_or_drained_and_return() {
    let mut cluster = with_six_graphs(Member::new());
    let first = cluster.leader(0);
    let [one, other] = [1, 2].map(|next| (first + next) % 3);
    for (leaving, leave) in [
        (one, Member::kill as fn(&mut Member)),
        (other, |member| drop(member.stop())),
    ] {
        led_by(&cluster, first, |counts| counts == [2, 2, 2]);
        // Idle groups have gone to sleep by then.
        thread::sleep(std::time::Duration::from_secs(4));
        leave(&mut cluster.members[leaving]);
        for graph in GRAPHS {
            query(&cluster, first, graph, "CREATE (:N)");
        }
        cluster.members[leaving].start();
    }
    led_by(&cluster, first, |counts| counts[one] > 0);
    cluster
        .run(first, &["cluster", "drain", &(one + 1).to_string()])
        .success();
    led_by(&cluster, first, |counts| counts[one] == 0);
}

#[test]
#[ignore = "slow: make test-long"]
fn a_graph_is_led_by_one_of_its_holders() {
    let cluster = with_six_graphs(Member::new());
    for graph in &GRAPHS[1..] {
        eventually("it is placed", || {
            (cluster
                .run(0, &["cluster", "move-graph", graph, "1", "2"])
                .code
                == 0)
                .then_some(())
        });
    }
    led_by(&cluster, 0, |counts| counts == [3, 3, 0]);
    for graph in GRAPHS {
        query(&cluster, 2, graph, "CREATE (:N)");
    }
}
