//! Exports, long queries, verifications and builds of indexes as jobs.

use std::fs;
use std::process::Command;

use retrograph_server::{Database, OpenOptions};

use crate::receipts::{run, verify};
use crate::support::Retrograph;

/// JSON takes six bytes for each character of these texts, so that what is written of them is larger than any file of the store.
const PAGES: &str = "WITH reduce(text = '', i IN range(1, 750) | text + '\\u0001') AS text \
                     UNWIND range(1, 3000) AS i CREATE (:Page {i: i, text: text})";

/// Has the system kill a command when its file has one size after another. The graph changes meanwhile.
fn kill(retrograph: &Retrograph, command: &str) {
    for mebibytes in [3, 5, 5, 11] {
        // The system kills it at that size.
        let program = env!("CARGO_BIN_EXE_retrograph");
        let line = format!(
            "ulimit -f {}; exec \"$0\" {command} --data data",
            mebibytes * 2048
        );
        let ended = Command::new("sh")
            .args(["-c", &line, program])
            .current_dir(retrograph.directory())
            .output();
        assert!(!ended.expect("there is a shell").status.success());
        retrograph.query("CREATE (:Page {i: 0})").success();
    }
}

#[test]
fn an_export_that_is_killed_goes_on_and_its_manifest_proves_the_file() {
    let retrograph = Retrograph::with_graph();
    retrograph.query(PAGES).success();
    run(&retrograph, "export g --to whole.jsonl").success();
    let export = "export g --to g.jsonl --job january";
    kill(&retrograph, export);
    let path = |name: &str| retrograph.directory().join(name);
    let written = fs::read(path("g.jsonl")).expect("it is there");
    fs::write(path("g.jsonl"), &written[1..]).expect("room");
    run(&retrograph, export).success();
    run(&retrograph, "export g --to later.jsonl").success();
    let again = "export g --to lost.jsonl --job february";
    kill(&retrograph, again);
    fs::remove_file(path("lost.jsonl")).expect("it is there");
    run(&retrograph, again).success();
    assert!(fs::read(path("lost.jsonl")).ok() == fs::read(path("later.jsonl")).ok());
    assert!(fs::read(path("g.jsonl")).ok() == fs::read(path("whole.jsonl")).ok());
    assert!(run(&retrograph, export).failure(1).contains("is complete"));

    let manifest = run(&retrograph, "manifest g january").success();
    retrograph.file("g.manifest", &manifest);
    let checked = verify(&retrograph, "--manifest g.manifest --file g.jsonl");
    assert!(checked.err.contains("is complete"), "{checked:#?}");
    let other = verify(&retrograph, "--manifest g.manifest --file g.manifest");
    assert!(other.failure(1).contains("is not what `january` wrote"));
    retrograph.file(
        "g.manifest",
        &manifest.replace("\"version\":1", "\"version\":2"),
    );
    verify(&retrograph, "--manifest g.manifest").failure(1);
    run(&retrograph, "verify --store").success();
}

#[test]
fn a_long_query_that_is_killed_goes_on_with_its_version() {
    let retrograph = Retrograph::with_graph();
    retrograph.query(PAGES).success();
    retrograph.file(
        "q.cypher",
        "MATCH (p:Page) WHERE p.i < $below RETURN p.i, p.text",
    );
    let query = "query g --file q.cypher --output json --param below=2999";
    let whole = run(&retrograph, query).success();
    let job = format!("{query} --job pages --to pages.json");
    kill(&retrograph, &job.replace("2999", "2999 --actor ana"));
    let of_others = run(&retrograph, &format!("{job} --actor bob"));
    assert!(of_others.failure(1).contains("somebody else"));
    let job = format!("{job} --actor ana");
    let other = run(&retrograph, &job.replace("2999", "7"));
    assert!(other.failure(1).contains("something else"));
    run(&retrograph, &job).success();
    assert!(fs::read_to_string(retrograph.directory().join("pages.json")).ok() == Some(whole));

    let rollup = run(&retrograph, "manifest g pages --as rollup").success();
    assert_eq!(rollup.lines().count(), 4);
    retrograph.file("rollup", &rollup);
    let checked = verify(&retrograph, "--manifest rollup --file pages.json");
    assert!(
        checked.err.contains("the query `pages` is complete"),
        "{checked:#?}"
    );
    // What says that it has all steps has to have them.
    retrograph.file("rollup", &rollup.replace(",\"rollup\":true", ""));
    assert!(
        verify(&retrograph, "--manifest rollup")
            .failure(1)
            .contains("step 2 is missing")
    );
}

#[test]
fn a_query_that_writes_fails_or_does_not_repeat_completes_no_job() {
    let retrograph = Retrograph::with_graph();
    retrograph.query(PAGES).success();
    let job = |name: &str, text: &str| {
        retrograph.file("q.cypher", text);
        format!("query g --file q.cypher --output json --job {name} --to {name}.json")
    };
    run(&retrograph, &job("writes", "CREATE (:Page)")).failure(1);
    run(
        &retrograph,
        &job("fails", "UNWIND [1, 0] AS n RETURN 1 / n"),
    )
    .failure(1);
    let random = job("random", "MATCH (p:Page) RETURN rand(), p.text");
    let line = format!("ulimit -f 12000; exec \"$0\" {random} --data data");
    let mut shell = Command::new("sh");
    shell.args(["-c", &line, env!("CARGO_BIN_EXE_retrograph")]);
    shell
        .current_dir(retrograph.directory())
        .output()
        .expect("there is a shell");
    assert!(
        run(&retrograph, &random)
            .failure(1)
            .contains("began with other bytes")
    );
    let jobs = "CALL graph.jobs() YIELD job, state RETURN job, state";
    assert_eq!(
        retrograph.query(jobs).success(),
        "job,state\nfails,running\nrandom,running\nwrites,running\n"
    );
    retrograph
        .query("CALL graph.cancelJob('random', 'query')")
        .success();
    assert!(
        run(&retrograph, &random)
            .failure(1)
            .contains("is cancelled")
    );
}

#[test]
fn verifications_and_indexes_have_manifests_that_outlast_the_history() {
    let retrograph = Retrograph::with_graph();
    retrograph
        .query("UNWIND range(1, 9000) AS i CREATE (:N {i: i})")
        .success();
    for statement in [
        "CREATE INDEX numbers FOR (n:N) ON (n.j)",
        "DROP INDEX numbers",
        "CREATE INDEX numbers FOR (n:N) ON (n.i)",
    ] {
        retrograph.query(statement).success();
    }
    // One step by hand, and the rest by another process.
    retrograph.query("CALL graph.verify('weekly')").success();
    retrograph.query("MATCH (n:N {i: 1}) SET n.i = 0").success();
    let verified = run(&retrograph, "job verify g weekly");
    assert!(
        verified.err.contains("4 commits") && verified.err.contains("18000 index rows"),
        "{verified:#?}"
    );
    assert!(
        run(&retrograph, "job verify g weekly")
            .failure(1)
            .contains("is complete")
    );

    let steps = |job: &str, what: &str| {
        let manifest = run(&retrograph, &format!("manifest g {job}")).success();
        retrograph.file("manifest", &manifest);
        let checked = verify(&retrograph, "--manifest manifest");
        assert!(checked.err.contains(what), "{checked:#?}");
        let steps = manifest
            .lines()
            .skip(1)
            .map(|line| line.split("\"proof\"").next());
        steps.flatten().collect::<String>()
    };
    let all = || {
        [
            steps("weekly", "the verification `weekly` is complete"),
            steps("numbers", "the index `numbers@4` is complete"),
            steps("numbers@2", "the index `numbers@2` is complete"),
        ]
    };
    let before = all();
    {
        // `retention set` keeps a minute at least.
        let data = retrograph.directory().join("data");
        let database = Database::open(&data, OpenOptions::default()).expect("it is closed");
        let graph = database.graph("g").expect("it is there");
        graph.retain_from(graph.latest()).expect("room");
    }
    retrograph.query("AS OF VERSION 1 RETURN 1").failure(1);
    assert_eq!(all(), before);
    run(&retrograph, "job verify g pruned").success();
}

#[test]
fn a_parquet_export_that_is_cut_off_has_no_listing_and_keeps_its_version() {
    let retrograph = Retrograph::with_graph();
    retrograph.query(PAGES).success();
    let read = |name: &str| fs::read(retrograph.directory().join(name)).expect("it is there");
    let export = "export g --format parquet --history --to";
    run(&retrograph, &format!("{export} whole")).success();
    assert!(
        run(&retrograph, &format!("{export} whole"))
            .failure(1)
            .contains("already holds an export")
    );

    // A directory in place of the second file fails the job after it has begun.
    let obstacle = retrograph.directory().join("cut/relationships.parquet");
    fs::create_dir_all(&obstacle).expect("room");
    let job = format!("{export} cut --job january");
    assert!(
        run(&retrograph, &job)
            .failure(1)
            .contains("cut/relationships.parquet")
    );
    assert!(read("cut/export.json").is_empty());
    fs::remove_dir(obstacle).expect("it is there");
    retrograph.query("CREATE (:Page)").success();
    run(&retrograph, &job).success();
    for name in [
        "export.json",
        "nodes.parquet",
        "relationships.parquet",
        "commits.parquet",
    ] {
        assert!(
            read(&format!("cut/{name}")) == read(&format!("whole/{name}")),
            "{name}"
        );
    }
    retrograph.file(
        "g.manifest",
        &run(&retrograph, "manifest g january").success(),
    );
    let checked = verify(&retrograph, "--manifest g.manifest --file cut/export.json");
    assert!(checked.err.contains("is complete"), "{checked:#?}");
}

#[test]
fn a_job_exports_what_was_valid_at_its_instant() {
    let retrograph = Retrograph::with_graph();
    retrograph
        .query("CREATE (:Offer) VALID FROM datetime() TO datetime() + duration('PT1S')")
        .success();
    std::thread::sleep(std::time::Duration::from_millis(1_100));
    let now = retrograph
        .query("RETURN toString(datetime()) AS now")
        .success();
    let export = format!(
        "export g --as-of {} --to g.jsonl --job late",
        now.lines().last().expect("a row")
    );
    run(&retrograph, &export).success();
    assert_eq!(
        fs::read_to_string(retrograph.directory().join("g.jsonl")).expect("it is there"),
        ""
    );
}
