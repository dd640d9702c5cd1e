//! Changes that exceed the memory of a query, through a follower of a cluster.

use std::time::Instant;

use retrograph_bolt::message::request::{Extra, Mode, Request};
use retrograph_testing::wait::eventually;

use super::{Cluster, Member, run};

const CREATE: &str = "UNWIND range(1, 20000) AS id CREATE (:N {id: id})-[:R]->(:M)";

fn cluster() -> Cluster {
    let mut first = Member::new();
    first.flags = vec!["--engine-memory-bytes-max=2MiB".to_owned()];
    Cluster::around(first)
}

fn value(cluster: &Cluster, member: usize, text: &str) -> String {
    let answer = cluster.query(member, text).success();
    answer.lines().nth(1).unwrap_or_default().to_owned()
}

/// Creates, updates and deletes some nodes and as many relationships, and reverts each change.
#[allow(clippy::print_stderr, reason = "`make large` reports the times")]
fn change_and_revert(cluster: &Cluster, asked: usize, pairs: u64) {
    let revert =
        |version| format!("CALL graph.revert({version}) YIELD change RETURN count(change)");
    let steps = [
        (
            format!("UNWIND range(1, {pairs}) AS id CREATE (n:N {{id: id}})-[:R]->(n)"),
            [pairs, 0],
        ),
        (
            "MATCH (n:N)-[r:R]->() SET n.seen = true, r.seen = true".to_owned(),
            [pairs, pairs],
        ),
        ("MATCH (n) DETACH DELETE n".to_owned(), [0, 0]),
        (revert(3), [pairs, pairs]),
        (revert(2), [pairs, 0]),
        (revert(1), [0, 0]),
    ];
    for (version, (change, [all, seen])) in (1..).zip(steps) {
        let begun = Instant::now();
        cluster.query(asked, &change).success();
        eprintln!("{:.1?}: {change}", begun.elapsed());
        for member in 0..cluster.members.len() {
            let count = "MATCH (n:N)-[r:R]->() RETURN count(r), count(n.seen), count(r.seen)";
            // A member answers once it has applied the change.
            let counts = (0..100)
                .map(|_| cluster.query(member, count))
                .find(|it| it.code == 0);
            let counts = counts.expect("the member catches up").out;
            assert!(
                counts.ends_with(&format!("\n{all},{seen},{seen}\n")),
                "{change}: {counts}"
            );
            let latest = "CALL graph.versions() YIELD version RETURN max(version)";
            assert_eq!(value(cluster, member, latest), version.to_string());
        }
    }
}

#[test]
fn each_is_one_version_on_all_members_and_is_reverted_as_one() {
    let cluster = cluster();
    change_and_revert(&cluster, (cluster.leader(0) + 1) % 3, 20_000);
}

/// `make large` runs it with 20 million elements.
#[test]
#[cfg(target_os = "linux")]
#[ignore = "slow: make test-long"]
#[allow(clippy::print_stderr, reason = "`make large` reports the memory")]
fn servers_stay_within_512_mib() {
    let elements = std::env::var("ELEMENTS").map_or(1_000_000, |it| it.parse().expect("a number"));
    for is_cluster in [false, true] {
        let mut first = Member::new();
        // The defaults on a machine with 512 MiB.
        let flags = [
            "admission-memory-bytes-max=256",
            "caches-image-bytes-max=128",
            "caches-block-bytes-max=32",
            "caches-write-buffer-bytes-max=16",
            "caches-plan-bytes-max=4",
        ];
        first.flags = Vec::from(flags.map(|flag| format!("--{flag}MiB")));
        let cluster = if is_cluster {
            Cluster::around(first)
        } else {
            first.start();
            let credential = first.retrograph.directory().join("data/admin.credential");
            Cluster {
                credential: credential.display().to_string(),
                members: vec![first],
            }
        };
        change_and_revert(&cluster, 0, elements / 2);
        for member in &cluster.members {
            let status =
                std::fs::read_to_string(format!("/proc/{}/status", member.running().child.id()))
                    .expect("it runs");
            let most = status.lines().find_map(|line| {
                line.strip_prefix("VmHWM:")?
                    .trim()
                    .strip_suffix(" kB")?
                    .parse::<u64>()
                    .ok()
            });
            let most = most.expect("the system tells") >> 10;
            eprintln!("{most} MiB at most");
            assert!(most <= 512);
        }
    }
}

#[test]
fn a_staged_transaction_is_a_job_that_counts_against_its_tenant() {
    let cluster = cluster();
    let leader = cluster.leader(0);
    let mut client = cluster.connect(leader);
    client
        .send(&[Request::Begin(Extra::default())])
        .expect("sent");
    client.success().expect("it begins");
    client.ask(run(CREATE, Mode::Write)).expect("sent");
    client.answer().expect("it is staged");
    let id = eventually("a follower lists the job", || {
        let listed = value(
            &cluster,
            (leader + 1) % 3,
            "SHOW JOBS YIELD id, kind, subject WHERE kind = 'staging' RETURN id, subject",
        );
        listed.strip_suffix(",writing").map(str::to_owned)
    });
    cluster.run(leader, &["job", "cancel", &id]).success();
    client.send(&[Request::Commit]).expect("sent");
    let error = client.success().expect_err("it is cancelled");
    assert!(error.to_string().contains("cancelled"), "{error}");

    cluster
        .query(
            leader,
            "CALL tenant.setLimits('main', {stagedBytes: 100000})",
        )
        .success();
    let refused = cluster.query(leader, CREATE);
    assert!(
        refused.err.contains("`stagedBytes` of the tenant `main`"),
        "{refused:?}"
    );
    assert_eq!(value(&cluster, leader, "MATCH (n) RETURN count(n)"), "0");
}
