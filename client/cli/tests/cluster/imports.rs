//! What an import states reaches all members.

use crate::{Cluster, eventually};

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
