//! A cluster with a repository.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::SystemTime;

use retrograph_testing::object_store::ObjectStore;

use super::*;

/// A repository, and the configuration that names it.
pub(super) struct Bucket {
    pub url: String,
    pub config: String,
    pub files: Retrograph,
}

impl Bucket {
    /// The repository is in a store, or else in a directory.
    pub fn new(store: Option<&ObjectStore>, settings: &str) -> Self {
        let files = Retrograph::empty();
        let url = store.map_or_else(
            || format!("file://{}/repository", files.directory().display()),
            |_| "s3://plain/prod".to_owned(),
        );
        files.run(&["backup", "key", "key"]).success();
        files.file(
            "credentials",
            &store.map(ObjectStore::credentials).unwrap_or_default(),
        );
        let config = format!(
            "[backup]\nrepository = '{url}'\nkey_file = 'key'\ncredentials_file = 'credentials'\n{settings}\n"
        );
        Self {
            config: files.file("retrograph.toml", &config),
            url,
            files,
        }
    }

    pub fn member(&self) -> Member {
        let mut member = Member::new();
        member.flags = vec!["--config".to_owned(), self.config.clone()];
        member
    }

    /// Runs a command on the repository, with the data directory of a member.
    pub fn run(&self, at: &Retrograph, command: &[&str], more: &[&str]) -> Outcome {
        at.run(
            &[
                command,
                &[&self.url, "--config", &self.config, "--output", "csv"],
                more,
            ]
            .concat(),
        )
    }

    pub fn await_backup_of(&self, graph: &str) {
        eventually("it is backed up", || {
            self.run(&self.files, &["backup", "list"], &[])
                .out
                .contains(&format!(",{graph},"))
                .then_some(())
        });
    }
}

fn micros() -> i64 {
    SystemTime::UNIX_EPOCH.elapsed().unwrap().as_micros() as i64
}

#[test]
#[allow(clippy::print_stdout, reason = "the test reports what was lost")]
fn all_members_are_lost_under_load_and_a_new_cluster_comes_from_the_bucket() {
    let Some(store) = ObjectStore::start("s3") else {
        return;
    };
    let bucket = Bucket::new(Some(&store), "");
    let mut cluster = Cluster::around(bucket.member());
    let credential = bucket.files.file(
        "admin.credential",
        &std::fs::read_to_string(&cluster.credential).unwrap(),
    );
    cluster
        .query(0, "UNWIND range(1, 100) AS i CREATE (:Case {i: i})")
        .success();
    cluster.query(0, "CREATE DATABASE moved").success();
    cluster
        .run(0, &["cluster", "move-graph", "moved", "2", "3"])
        .success();
    eventually("it is moved", || {
        cluster
            .run(0, &["query", "moved", "MERGE (:Far)"])
            .out
            .is_empty()
            .then_some(())
            .filter(|()| {
                !cluster.members[0]
                    .retrograph
                    .directory()
                    .join("data/groups/2")
                    .exists()
            })
    });
    let backed_up = cluster
        .run(0, &["backup", "create", &bucket.url, "--output", "csv"])
        .success();
    assert!(
        backed_up.contains("moved,") && backed_up.contains("neo4j,1"),
        "{backed_up}"
    );
    cluster
        .run(0, &["query", "moved", "MERGE (:Far) CREATE (:Later)"])
        .success();

    // Each receipt is signed by another member, and only the archive has it.
    let (question, mut receipts) = (
        "MATCH (c:Case) WHERE c.i < 4 RETURN elementId(c), c.i ORDER BY c.i",
        Vec::new(),
    );
    let answer = cluster.query(0, question).success();
    for (member, id) in [(1, "2"), (2, "3")] {
        eventually("it leads", || {
            (cluster.run(0, &["cluster", "transfer-leader", id]).code == 0
                && cluster.leader(0) == member)
                .then_some(())
        });
        cluster.query(0, "CREATE (:Between)").success();
        receipts.push(bucket.files.file(&format!("{id}.cose"), ""));
        cluster
            .run(
                0,
                &[
                    "query",
                    "neo4j",
                    question,
                    "--receipt",
                    receipts.last().unwrap(),
                ],
            )
            .success();
    }
    eventually("all keys are recorded", || {
        cluster
            .query(0, "CALL graph.receiptKeys() YIELD key RETURN count(key)")
            .out
            .ends_with("\n3\n")
            .then_some(())
    });

    let (is_over, mut client) = (AtomicBool::new(false), cluster.connect(2));
    let (acknowledged, lost_at) = thread::scope(|scope| {
        let writer = scope.spawn(|| {
            let mut times = Vec::new();
            while !is_over.load(Ordering::Relaxed) {
                let write = run(
                    &format!("CREATE (:Load {{i: {}}})", times.len() + 1),
                    Mode::Write,
                );
                if client.ask(write).is_err() || client.answer().is_err() {
                    break;
                }
                times.push(micros());
            }
            times
        });
        thread::sleep(Duration::from_secs(4));
        let archived = bucket
            .run(&bucket.files, &["backup", "list"], &[])
            .success();
        assert!(archived.contains(",moved,"), "{archived}");
        cluster.members.iter_mut().rev().for_each(Member::kill);
        is_over.store(true, Ordering::Relaxed);
        (writer.join().unwrap(), micros())
    });
    drop(cluster);

    let first = bucket.member();
    bucket
        .run(&first.retrograph, &["backup", "verify"], &["--deep"])
        .success();
    bucket.run(&first.retrograph, &["restore"], &[]).success();
    let data = first.retrograph.directory().join("data");
    std::fs::copy(&credential, data.join("admin.credential")).unwrap();
    let cluster = Cluster::around(first);
    assert_eq!(cluster.query(1, question).success(), answer);
    let far = eventually("it has holders again", || {
        Some(cluster.run(
            1,
            &[
                "query",
                "moved",
                "MATCH (n) RETURN count(n)",
                "--output",
                "csv",
            ],
        ))
        .filter(|it| it.code == 0)
    });
    assert_eq!(far.out, "count(n)\n2\n");
    let keys = data.join("former-signing.pub");
    for receipt in &receipts {
        bucket
            .files
            .run(&["verify", receipt, "--log-key", keys.to_str().unwrap()])
            .success();
        let replayed = cluster.run(2, &["replay", receipt]);
        assert!(
            replayed.code == 0 && (replayed.out.clone() + &replayed.err).contains("identical"),
            "{replayed:?}"
        );
    }
    let counts = cluster
        .query(
            0,
            "MATCH (n:Load) RETURN count(n) AS n, count(n) = max(n.i) AS hasNoHole",
        )
        .success();
    let kept: usize = counts
        .strip_prefix("n,hasNoHole\n")
        .and_then(|rest| rest.strip_suffix(",true\n"))
        .expect(&counts)
        .parse()
        .unwrap();
    let seconds = acknowledged
        .get(kept)
        .map_or(0.0, |first_lost| (lost_at - first_lost) as f64 / 1e6);
    println!(
        "{} of {} acknowledged writes were lost, those of the last {seconds:.2} seconds",
        acknowledged.len().saturating_sub(kept),
        acknowledged.len()
    );
}

#[test]
fn a_graph_restored_into_a_cluster_has_the_rights_of_today() {
    let bucket = Bucket::new(None, "");
    let cluster = Cluster::around(bucket.member());
    for statement in [
        "CREATE (:Open), (:Secret)",
        "CREATE USER ben SET PASSWORD 'a long password of ben' CHANGE NOT REQUIRED",
        "CREATE ROLE viewer",
        "GRANT ROLE viewer TO ben",
        "GRANT MATCH {*} ON GRAPH neo4j TO viewer",
    ] {
        cluster.query(0, statement).success();
    }
    cluster
        .run(1, &["backup", "create", &bucket.url, "--graph", "neo4j"])
        .success();
    cluster
        .query(0, "DENY TRAVERSE ON GRAPH neo4j NODES Secret TO viewer")
        .success();
    cluster.query(0, "MATCH (n) DELETE n").success();
    cluster
        .run(
            2,
            &[
                "restore",
                &bucket.url,
                "neo4j",
                "--into",
                "earlier",
                "--as-of",
                "1",
            ],
        )
        .success();

    let ben = bucket.files.file("ben", "ben:a long password of ben");
    let count = [
        "query",
        "earlier",
        "MATCH (n) RETURN count(n)",
        "--output",
        "csv",
    ];
    let as_ben = || {
        bucket.files.run(
            &[
                &count[..],
                &[
                    "--server",
                    &cluster.members[1].running().grpc,
                    "--credential",
                    &ben,
                ],
            ]
            .concat(),
        )
    };
    assert_eq!(cluster.run(1, &count).success(), "count(n)\n2\n");
    as_ben().failure(1);
    cluster
        .query(0, "GRANT MATCH {*} ON GRAPH earlier TO viewer")
        .success();
    assert_eq!(as_ben().success(), "count(n)\n1\n");
}
