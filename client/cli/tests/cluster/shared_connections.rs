//! Calls of gRPC that share a connection leave each other alone: those of one client, and those that a member passes on.

use std::time::Duration;

use retrograph_client::{Graph, Rows};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use super::{Cluster, FOR_EVER};

/// The rows of a query that are far more than any buffer holds.
async fn endless(graph: &Graph) -> Rows {
    let query = graph
        .query("UNWIND range(1, 1000000000) AS i RETURN $text")
        .param("text", "x".repeat(70_000));
    let rows = timeout(FOR_EVER, query.stream()).await;
    rows.expect("it is not held up").expect("it begins")
}

/// Reads more of them than can have been on their way.
async fn read_on(rows: &mut Rows) {
    for _ in 0..200 {
        let row = timeout(FOR_EVER, rows.next())
            .await
            .expect("it is not held up");
        assert!(row.expect("its connection lasts").is_some());
    }
}

#[tokio::test]
async fn a_call_goes_on_beside_others_that_are_not_read() {
    let cluster = Cluster::of_three();
    let leader = cluster.leader(0);
    for member in [leader, (leader + 1) % 3] {
        let (graph, mut unread) = (cluster.grpc(member).await, Vec::new());
        for _ in 0..12 {
            unread.push(endless(&graph).await);
        }
        read_on(&mut endless(&graph).await).await;
    }
}

#[tokio::test]
#[ignore = "slow: make test-long"]
async fn a_call_goes_on_beside_many_that_are_dropped() {
    let cluster = Cluster::of_three();
    let leader = cluster.leader(0);
    for member in [leader, (leader + 1) % 3] {
        let graph = cluster.grpc(member).await;
        let mut lasting = endless(&graph).await;
        for _ in 0..20 {
            let mut calls = JoinSet::new();
            for _ in 0..100 {
                let graph = graph.clone();
                calls.spawn(async move { drop(endless(&graph).await) });
            }
            calls.join_all().await;
        }
        // These are dropped before the leader has looked at them.
        cluster.members[leader].pause(true);
        let calls = JoinSet::from_iter((0..100).map(|_| graph.query("RETURN 1").run()));
        sleep(Duration::from_millis(50)).await;
        drop(calls);
        sleep(Duration::from_millis(50)).await;
        cluster.members[leader].pause(false);
        read_on(&mut lasting).await;
    }
}
