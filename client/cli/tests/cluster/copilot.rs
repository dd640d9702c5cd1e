//! Questions and citations across members and a failover.

use crate::cluster::{Cluster, eventually};

#[test]
fn every_member_answers_and_its_citations_hold_after_a_failover() {
    let mut cluster = Cluster::of_three();
    let leader = cluster.leader(0);
    let other = (leader + 1) % 3;
    cluster
        .query(
            other,
            "CREATE (:Movie {name: 'The Hunters'})-[:DIRECTED_BY]->(:Person {name: 'Dick Powell'})",
        )
        .success();
    let define = "CALL copilot.define('director', ['who directed {Movie}'], 'MATCH (m)-[:DIRECTED_BY]->(p) WHERE m = $Movie RETURN p.name')";
    cluster.query(other, define).success();
    let ask = |cluster: &Cluster, member| {
        let printed = cluster
            .run(
                member,
                &[
                    "ask",
                    "neo4j",
                    "Who directed The Hunters?",
                    "--output",
                    "json",
                ],
            )
            .success();
        let reply: serde_json::Value = serde_json::from_str(&printed).unwrap();
        assert_eq!(reply["rows"][0][0], "Dick Powell");
        format!(
            "CALL copilot.check({}) YIELD status",
            reply["citations"][0]["id"]
        )
    };
    let at_once = "CALL copilot.ask('who directed the hunters') YIELD citations CALL copilot.check(citations[0]) YIELD status RETURN status";
    assert!(cluster.query(other, at_once).success().contains("holds"));
    let checks = [0, 1, 2].map(|member| ask(&cluster, member));
    for check in &checks {
        assert!(
            cluster.query(other, check).success().contains("holds"),
            "{check}"
        );
    }
    cluster.members[leader].kill();
    eventually("a new leader", || {
        (cluster.query(other, "CREATE (:Note)").code == 0).then_some(())
    });
    for check in checks.iter().chain([&ask(&cluster, other)]) {
        assert!(
            cluster.query(other, check).success().contains("holds"),
            "{check}"
        );
    }
}
