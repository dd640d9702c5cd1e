//! Materialised views across members, a failover and a restart.

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use crate::cluster::{Cluster, eventually};

const PATTERN: &str = "MATCH (a:Movie)-[r:HAS_TAG]->()<-[:HAS_TAG]-(b)";

fn write(random: &mut StdRng) -> String {
    let (movie, tag, weight) = (
        random.random_range(0..6),
        random.random_range(0..3),
        random.random_range(0..9),
    );
    let valid = [
        "",
        "",
        "VALID FROM datetime('2020-01-01')",
        "VALID FROM datetime('2020-01-01') TO datetime('2021-01-01')",
    ][random.random_range(0..4)];
    match random.random_range(0..4) {
        0 => format!("MATCH (:Movie {{id: {movie}}})-[r]->({{id: {tag}}}) DELETE r {valid}"),
        1 => format!("MATCH (:Movie {{id: {movie}}})-[r]->() SET r.weight = {weight}.1 {valid}"),
        _ => format!(
            "MATCH (m:Movie {{id: {movie}}}), (t:Tag {{id: {tag}}}) CREATE (m)-[:HAS_TAG {{weight: {weight}}}]->(t) {valid}"
        ),
    }
}

fn hits(cluster: &Cluster, member: usize) -> Option<u64> {
    let printed = cluster.query(member, "SHOW VIEWS YIELD hits").success();
    printed
        .split(|it: char| !it.is_ascii_digit())
        .find_map(|digits| digits.parse().ok())
}

/// No view serves a query that does not begin with its `MATCH`.
fn assert_equal(cluster: &Cluster, member: usize) {
    let text = format!(
        "{PATTERN} RETURN a.id AS x, b.id AS y, count(*) AS n, sum(r.weight) AS weight ORDER BY x, y"
    );
    let before = eventually("the definition", || hits(cluster, member));
    assert_eq!(
        cluster.query(member, &text).success(),
        cluster
            .query(member, &format!("WITH 1 AS one {text}"))
            .success()
    );
    assert_eq!(hits(cluster, member), Some(before + 1));
}

#[test]
fn every_member_has_the_view_at_every_version_also_after_a_failover() {
    let (mut cluster, mut random) = (Cluster::of_three(), StdRng::seed_from_u64(90));
    let leader = cluster.leader(0);
    let others = [(leader + 1) % 3, (leader + 2) % 3];
    let nodes = "UNWIND range(0, 5) AS id CREATE (:Movie {id: id}), (:Tag {id: id}) VALID FROM datetime('2019-01-01')";
    cluster.query(leader, nodes).success();
    cluster
        .query(
            others[0],
            &format!(
                "CREATE MATERIALIZED VIEW alike AS {PATTERN} RETURN a, b, count(*), sum(r.weight)"
            ),
        )
        .success();
    for step in 0..24 {
        if step == 8 {
            cluster.members[leader].kill();
            eventually("a new leader", || {
                (cluster.query(others[0], "CREATE (:Note)").code == 0).then_some(())
            });
        } else if step == 16 {
            cluster.members[leader].start();
            eventually("the member", || {
                (cluster.query(leader, "RETURN 1").code == 0).then_some(())
            });
        }
        let written = cluster.query(others[step % 2], &write(&mut random));
        assert!(
            written.code == 0 || written.err.contains("nothing to change then"),
            "{written:?}"
        );
        (0..3)
            .filter(|member| *member != leader || !(8..16).contains(&step))
            .for_each(|member| assert_equal(&cluster, member));
    }

    // A replay runs the query's own plan.
    cluster
        .run(
            leader,
            &["receipts", "keep", "neo4j", "--for", "all", "--required"],
        )
        .success();
    let before = hits(&cluster, leader);
    let replayed = "CALL graph.receipts() YIELD id, query WHERE query STARTS WITH 'MATCH' CALL graph.replay(id) YIELD verdict RETURN DISTINCT verdict";
    let verdicts = eventually("a receipt", || {
        cluster
            .query(leader, &format!("{PATTERN} RETURN a, b, sum(r.weight)"))
            .success();
        Some(cluster.query(leader, replayed).success())
            .filter(|verdicts| verdicts.lines().count() > 1)
    });
    assert!(hits(&cluster, leader) > before);
    assert_eq!(verdicts.lines().skip(1).collect::<Vec<_>>(), ["identical"]);
}
