//! Imports into a cluster whose leader is lost.

use crate::cluster::{Cluster, Outcome, eventually};

/// It is asked of a follower, and the leader dies while it runs.
#[test]
fn an_import_goes_on_after_its_leader_is_gone() {
    const PEOPLE: usize = 40_000;
    let mut cluster = Cluster::of_three();
    let leader = cluster.leader(0);
    let (asked, other) = ((leader + 1) % 3, (leader + 2) % 3);
    let line = |id| {
        format!(
            "{{\"type\":\"node\",\"id\":\"{id}\",\"labels\":[\"Person\"],\"properties\":{{\"id\":{id}}}}}\n"
        )
    };
    let lines: String = (0..PEOPLE).map(line).collect();
    let member = &cluster.members[asked];
    let file = member.retrograph.file("people.jsonl", &lines);
    let mut command = member
        .retrograph
        .command(&["import", "jsonl", "--graph", "neo4j"]);
    command.args([&file, "--batch", "500", "--credential", &cluster.credential]);
    command.args(["--server", &member.running().grpc]);
    let import = command.spawn().expect("the command starts");
    let count = "MATCH (p:Person) RETURN count(p), count(DISTINCT p.id)";
    eventually("some are there", || {
        let counted = cluster.query(other, count).out;
        let row = counted.lines().nth(1)?.split(',').next()?.to_owned();
        (row.parse::<usize>().ok()? > 2_000).then_some(())
    });
    cluster.members[leader].kill();
    Outcome::of(import.wait_with_output().expect("it ends")).success();
    for member in [asked, other] {
        let counted = cluster.query(member, count).success();
        let row = counted.lines().nth(1).expect("there is a row").to_owned();
        assert_eq!(row, format!("{PEOPLE},{PEOPLE}"));
    }
}

#[test]
fn all_members_know_when_imported_relationships_hold() {
    const BATCH: usize = 10_000;
    let mut cluster = Cluster::of_three();
    let leader = cluster.leader(0);
    let file = |name, header: &str, line: &dyn Fn(usize) -> String| {
        let lines = (0..BATCH).map(line).collect::<Vec<_>>().join("\n");
        let retrograph = &cluster.members[leader].retrograph;
        retrograph.file(name, &format!("{header}\n{lines}\n"))
    };
    let nodes = file("n.csv", "id:ID,:VALID_FROM", &|id| {
        format!("{id},2000-01-01")
    });
    let header = ":START_ID,:END_ID,:TYPE,:VALID_FROM,:VALID_TO";
    let periods = ["2001-01-01,2005-01-01", "2003-01-01,", "2010-01-01,", ","];
    let relationships = file("r.csv", header, &|id| {
        format!("{id},{},OWNS,{}", id / 2, periods[id % 4])
    });
    let import = [
        "import",
        "csv",
        "--graph",
        "neo4j",
        "--batch",
        &BATCH.to_string(),
    ];
    let files = ["--nodes", &nodes, "--relationships", &relationships];
    cluster
        .run(leader, &[&import[..], &files].concat())
        .success();
    cluster.members[leader].kill();
    for member in [1, 2].map(|behind| (leader + behind) % 3) {
        for (moment, quarters) in [
            ("FOR VALID_TIME AS OF date('2002-01-01')", 1),
            ("FOR VALID_TIME AS OF date('2004-01-01')", 2),
            ("", 3),
        ] {
            let text = format!("{moment} MATCH ()-[r]->() RETURN count(r) AS count");
            let counted = eventually("another one leads", || {
                Some(cluster.query(member, &text)).filter(|outcome| outcome.code == 0)
            });
            assert_eq!(counted.out, format!("count\n{}\n", quarters * BATCH / 4));
        }
    }
}

#[test]
fn an_adapter_runs_at_a_follower_with_its_rejects_its_job_and_its_licence() {
    let cluster = Cluster::of_three();
    let follower = (cluster.leader(0) + 1) % 3;
    let local = &cluster.members[follower].retrograph;
    let sample = "{\"id\": 1, \"since\": \"2020-01-01\"}\n{\"id\": 2, \"since\": \"2021-01-01\"}\n";
    local
        .run(&[
            "adapter",
            "init",
            "firms",
            "--from",
            &local.file("firms.jsonl", sample),
        ])
        .success();
    let input = local.file(
        "all.jsonl",
        &format!("{sample}{{\"id\": 3, \"since\": \"never\"}}\n"),
    );
    cluster
        .query(follower, "CREATE ALIAS register FOR DATABASE neo4j")
        .success();
    let run = |graph| {
        cluster.run(
            follower,
            &[
                "adapter",
                "run",
                "firms",
                "--from",
                &input,
                "--graph",
                graph,
                "--skip-rejects",
            ],
        )
    };
    for graph in ["register", "unknown"] {
        assert!(run(graph).err.contains("3 records, 1 reject"), "{graph}");
    }
    let again = run("neo4j");
    assert!(again.err.contains("nothing has changed"), "{again:?}");
    let asked = "CALL graph.commits() YIELD source, activity WHERE source ENDS WITH 'all.jsonl' AND activity STARTS WITH 'licence' \
        RETURN DISTINCT COUNT { (:Firms) } AS firms, COUNT { CALL graph.jobs() YIELD kind, state WHERE kind = 'adapter' AND state = 'complete' RETURN 1 } AS jobs";
    assert_eq!(
        cluster.query(follower, asked).success(),
        "firms,jobs\n2,2\n"
    );
}
