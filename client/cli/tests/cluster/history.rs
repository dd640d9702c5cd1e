//! What was, asked of a cluster.

use retrograph_client::{Client, Error};
use tokio::sync::mpsc;

use crate::cluster::{Cluster, FOR_EVER, eventually};

/// The feed is read at the leader, which is killed under it.
#[tokio::test(flavor = "multi_thread")]
async fn a_feed_tells_each_commit_once_through_a_change_of_the_leader() {
    let mut cluster = Cluster::of_three();
    let leader = cluster.leader(0);
    let other = (leader + 1) % 3;
    cluster.query(other, "CREATE (:N)").success();
    let (user, password) = cluster.user();
    let builder = [leader, other]
        .into_iter()
        .fold(Client::builder(), |builder, member| {
            builder.endpoint(&cluster.members[member].running().grpc)
        });
    let client = builder.user(user, password).connect().await;
    let changes = client.expect("it is let in").graph("neo4j").changes();
    let mut feed = changes.follow().stream().await.expect("it begins");
    let (tell, mut told) = mpsc::unbounded_channel();
    let following = tokio::spawn(async move {
        while let Some(changes) = feed.next().await? {
            // Nobody listens once the test is over.
            let _ = tell.send(changes.commit.version);
        }
        Ok::<_, Error>(())
    });
    let mut next = async || {
        tokio::time::timeout(FOR_EVER, told.recv())
            .await
            .expect("in time")
    };
    assert_eq!(next().await, Some(1));
    cluster.query(other, "CREATE (:N)").success();
    cluster.members[leader].kill();
    eventually("a commit is made without the leader", || {
        let merged = cluster.query(other, "MERGE (:M) RETURN 'made' AS it");
        merged.out.contains("made").then_some(())
    });
    cluster.query(other, "CREATE (:N)").success();
    for version in 2..=4 {
        assert_eq!(next().await, Some(version));
    }
    following.abort();
}

#[test]
fn every_member_tells_where_a_deletion_comes_from() {
    const SOURCES: &str = "CALL graph.changes(1) YIELD source RETURN source";
    let cluster = Cluster::of_three();
    // Members tell each other now and then what they can apply.
    eventually("the leader knows that all can keep it", || {
        cluster.query(1, "CREATE (:N)").success();
        let deletion = "MATCH (n:N) DELETE n PROVENANCE {source: 'court'}";
        cluster.query(1, deletion).success();
        cluster
            .query(1, SOURCES)
            .out
            .contains("court")
            .then_some(())
    });
    for member in [0, 2] {
        assert!(
            cluster.query(member, SOURCES).out.contains("court"),
            "{member}"
        );
    }
}
