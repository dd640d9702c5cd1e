//! What runs while one member hands the lead to another.

use std::sync::atomic::{AtomicBool, Ordering};

use retrograph_bolt::message::request::Mode;
use retrograph_client::{Error, Retry};

use crate::cluster::{Cluster, FOR_EVER, eventually, run};

/// Has the next member lead, and waits until it has written the graph.
fn transfer(cluster: &Cluster) {
    let next = (cluster.leader(0) + 1) % 3;
    // Members are numbered in the order in which they joined.
    let id = (next + 1).to_string();
    eventually("the next one leads", || {
        cluster.run(next, &["cluster", "transfer-leader", &id]);
        let leads = cluster.leader(0) == next && cluster.leader(next) == next;
        (leads && cluster.query(next, "CREATE (:Led)").code == 0).then_some(())
    });
}

fn count(cluster: &Cluster, of: &str) -> usize {
    let counted = cluster.query(0, &format!("MATCH (n:N) RETURN count({of})"));
    let counted = counted.success();
    let row = counted.lines().nth(1).expect("there is a row");
    row.parse().expect("it is a number")
}

#[tokio::test(flavor = "multi_thread")]
async fn a_transaction_that_the_old_leader_refuses_is_run_again() {
    let cluster = &Cluster::of_three();
    let mut written = 0;
    for (behind_leader, writes_again) in [(0, false), (1, true), (2, false)] {
        let graph = cluster.grpc((cluster.leader(0) + behind_leader) % 3).await;
        let is_first = &AtomicBool::new(true);
        let committed = graph.write(|transaction| async move {
            transaction.query("CREATE (:N)").run().await?;
            if is_first.swap(false, Ordering::Relaxed) {
                transfer(cluster);
            }
            if writes_again {
                transaction.query("CREATE (:Unheard)").run().await?;
            }
            Ok::<_, Error>(())
        });
        committed.await.expect("the next leader commits it");
        written += 1;
        assert_eq!(count(cluster, "n"), written);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_query_that_has_committed_a_part_is_not_run_again() {
    let cluster = Cluster::of_three();
    let graph = cluster.grpc(cluster.leader(0)).await;
    let endless =
        "UNWIND range(1, 1000000000) AS i CALL (i) { CREATE (:N {i: i}) } IN TRANSACTIONS OF 1 ROW";
    let endless = tokio::spawn(graph.query(endless).run());
    eventually("it has begun", || (count(&cluster, "n") > 1).then_some(()));
    transfer(&cluster);
    let ended = tokio::time::timeout(FOR_EVER, endless).await;
    let ended = ended.expect("it ends").expect("the client does not panic");
    let error = ended.expect_err("its leader is gone");
    assert_ne!(error.retry(), Retry::Safe, "{error}");
    assert_eq!(count(&cluster, "n"), count(&cluster, "DISTINCT n.i"));
}

#[test]
fn a_driver_at_a_follower_is_answered_by_the_old_leader() {
    let cluster = Cluster::of_three();
    let next = (cluster.leader(0) + 1) % 3;
    // This statement surely runs there while the lead is handed on.
    let transfer = format!("CALL cluster.transferLeader({})", next + 1);
    eventually("the next one leads", || {
        let mut client = cluster.connect(next);
        let mut statement = run(&transfer, Mode::Write);
        statement.extra.database = Some("system".to_owned());
        client.ask(statement).expect("sent");
        client.answer().ok()
    });
    assert_eq!(cluster.leader(next), next);
}

#[test]
fn a_transfer_to_a_member_that_is_down_fails_and_writes_go_on() {
    let mut cluster = Cluster::of_three();
    let leader = cluster.leader(0);
    let down = (leader + 1) % 3;
    cluster.members[down].kill();
    let id = (down + 1).to_string();
    let refused = cluster.run(leader, &["cluster", "transfer-leader", &id]);
    assert_ne!(refused.code, 0, "{}", refused.err);
    assert!(
        refused.err.contains(&format!("member {id}")),
        "{}",
        refused.err
    );
    eventually("a write is taken", || {
        (cluster.query(leader, "CREATE (:N)").code == 0).then_some(())
    });
}
