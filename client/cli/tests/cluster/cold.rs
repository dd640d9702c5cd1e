//! Cold history as its users meet it: by itself, with forks and backups, and in a cluster.

use std::fs;
use std::path::{Path, PathBuf};

use retrograph_testing::object_store::ObjectStore;

use super::backups::Bucket;
use super::rights::{PASSWORD, administer};
use super::*;

/// Imports a history of 2020 in which a counter is raised each day, and a node of that day replaces the previous one.
fn import_history(retrograph: &Retrograph, graph: &str) {
    let days = (1..=28).map(|day| {
        let (time, op) = (format!(r#""time":"2020-02-{day:02}T00:00:00Z""#), if day == 1 { "create" } else { "replace" });
        let mut lines = vec![
            format!(r#"{{"type":"node","id":"c","op":"{op}","labels":["Counter"],"properties":{{"day":{day}}},{time}}}"#),
            format!(r#"{{"type":"node","id":"{day}","labels":["Day"],"properties":{{"day":{day}}},{time}}}"#),
        ];
        lines.extend((day > 1).then(|| format!(r#"{{"type":"node","id":"{}","op":"delete",{time}}}"#, day - 1)));
        lines.join("\n") + "\n"
    });
    let file = retrograph.file("history.jsonl", &days.collect::<String>());
    retrograph
        .run(&["import", "jsonl", "--history", "--graph", graph, &file])
        .success();
}

const PAST: &str =
    "AS OF datetime('2020-02-10T12:00Z') MATCH (c:Counter), (d:Day) RETURN c.day + d.day AS sum";
const ANSWER: &str = "sum\n20\n";

/// Runs a command whose arguments have no spaces in them.
fn command(retrograph: &Retrograph, line: &str) -> Outcome {
    retrograph.run(&line.split(' ').collect::<Vec<_>>())
}

fn past(retrograph: &Retrograph, graph: &str) -> Outcome {
    retrograph.run(&["query", graph, PAST, "--output", "csv"])
}

/// A graph `g` whose history lies in the folder `bucket`.
fn tiered() -> (Retrograph, PathBuf) {
    let retrograph = Retrograph::empty();
    import_history(&retrograph, "g");
    let bucket = retrograph.directory().join("bucket");
    command(
        &retrograph,
        &format!(
            "retention set g --hot 90d --cold 100y --store file://{}",
            bucket.display()
        ),
    )
    .success();
    command(&retrograph, "tier run g").success();
    (retrograph, bucket)
}

#[test]
fn a_receipt_from_before_the_move_replays_from_s3() {
    let Some(store) = ObjectStore::start("s3") else {
        return;
    };
    let retrograph = Retrograph::empty();
    import_history(&retrograph, "g");
    let with_keys = |arguments: &[&str]| {
        Outcome::of(
            retrograph
                .command(arguments)
                .envs(store.variables.clone())
                .output()
                .unwrap(),
        )
    };
    retrograph
        .run(&["query", "g", PAST, "--receipt", "r.cose"])
        .success();
    with_keys(&[
        "retention",
        "set",
        "g",
        "--hot",
        "90d",
        "--store",
        "s3://plain/history",
    ])
    .success();
    let moved = with_keys(&["tier", "run", "g", "--output", "csv"]).success();
    assert!(
        moved.starts_with("hotVersion,files,rows,bytes\n28,"),
        "{moved}"
    );
    let replayed = with_keys(&["replay", "r.cose"]);
    assert!(
        format!("{replayed:?}").contains("identical") && replayed.code == 0,
        "{replayed:#?}"
    );
    let profile = with_keys(&["query", "g", &format!("PROFILE {PAST}")]);
    assert!(
        format!("{profile:?}").contains("cold_requests"),
        "{profile:#?}"
    );
    with_keys(&["verify", "--store"]).success();
    // Without credentials the present is still there.
    assert!(
        past(&retrograph, "g")
            .failure(1)
            .contains("AWS_ACCESS_KEY_ID")
    );
    assert_eq!(
        retrograph
            .query("MATCH (c:Counter) RETURN c.day AS day")
            .success(),
        "day\n28\n"
    );
}

#[test]
fn periods_that_would_lose_history_by_mistake_are_refused_or_kept() {
    let (retrograph, _) = tiered();
    let inside = format!(
        "--hot 90d --store file://{}/data/cold",
        retrograph.directory().display()
    );
    for (arguments, code, reason) in [
        (&*inside, 1, "outside the data directory"),
        ("--hot 90d --store file://", 1, "a directory of its own"),
        ("--hot 90d --cold 7y", 2, "--store"),
        (
            "--hot 90d --cold 30d --store file:///nowhere",
            1,
            "shorter than the hot period",
        ),
        (
            "--hot 90d --store ftp://host/folder",
            1,
            "scheme is unknown",
        ),
    ] {
        let refusal = command(&retrograph, &format!("retention set g {arguments}")).failure(code);
        assert!(refusal.contains(reason), "{refusal}");
    }
    command(&retrograph, "retention set g --hot 1d").success();
    let status = command(&retrograph, "tier status --output csv").success();
    assert!(status.contains("\ng,P1D,P36525D,file://"), "{status}");
    assert_eq!(past(&retrograph, "g").success(), ANSWER);
    command(&retrograph, "graph create other").success();
    assert!(
        command(&retrograph, "tier run other")
            .failure(1)
            .contains("has no store")
    );
}

#[test]
fn a_file_is_deleted_only_when_neither_a_graph_nor_its_fork_needs_it() {
    let (retrograph, bucket) = tiered();
    command(&retrograph, "graph fork g copy").success();
    assert!(
        command(&retrograph, "tier status --output csv")
            .success()
            .contains("\ncopy,P90D,P36525D,file://")
    );
    let files = command(&retrograph, "tier files g --output csv").success();
    let of_nodes = files
        .lines()
        .find(|line| line.starts_with("nodes,"))
        .unwrap();
    let file = Path::new(
        of_nodes
            .split(',')
            .nth(5)
            .unwrap()
            .strip_prefix("file://")
            .unwrap(),
    );
    for (graph, is_kept) in [("g", true), ("copy", false)] {
        assert_eq!(past(&retrograph, graph).success(), ANSWER);
        command(
            &retrograph,
            &format!(
                "retention set {graph} --hot 90d --cold 90d --store file://{}",
                bucket.display()
            ),
        )
        .success();
        let mut run = retrograph.command(&["tier", "run", graph]);
        Outcome::of(
            run.env("RETROGRAPH_COLD_DELETE_AFTER", "0s")
                .output()
                .unwrap(),
        )
        .success();
        assert!(
            past(&retrograph, graph)
                .failure(1)
                .contains("oldest readable")
        );
        assert_eq!(file.exists(), is_kept, "{graph}");
    }
    command(&retrograph, "verify --store").success();
}

/// The cold files below a folder.
fn cold_files(folder: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(folder)
        .into_iter()
        .flatten()
        .flatten()
        .map(|entry| entry.path());
    let mut all = Vec::from_iter(paths.flat_map(|path| {
        if path.is_dir() {
            cold_files(&path)
        } else {
            vec![path]
        }
    }));
    all.retain(|path| path.to_string_lossy().contains(".parquet"));
    all
}

#[test]
fn cold_files_follow_their_graph_to_other_places_and_go_with_the_last_copy() {
    let (retrograph, bucket) = tiered();
    let mut member = Member::new();
    member.retrograph = retrograph;
    member.start_with(&["--cold-interval", "100ms", "--cold-delete-after", "0s"]);
    let (retrograph, second) = (&member.retrograph, bucket.with_file_name("second"));
    let is_encrypted = |file: &PathBuf| !fs::read(file).unwrap().starts_with(b"PAR1");
    assert!(!cold_files(&bucket).is_empty() && cold_files(&bucket).iter().all(is_encrypted));
    for (store, left) in [
        ("members".to_owned(), &bucket),
        (format!("file://{}", second.display()), &bucket),
    ] {
        command(
            retrograph,
            &format!("retention set g --hot 90d --store {store}"),
        )
        .success();
        command(retrograph, "tier run g").success();
        eventually("the former store is empty", || {
            cold_files(left).is_empty().then_some(())
        });
        assert_eq!(past(retrograph, "g").success(), ANSWER);
    }
    command(retrograph, "graph fork g copy").success();
    command(retrograph, "graph drop g").success();
    eventually("the list of the dropped graph is gone", || {
        let folders = fs::read_dir(second.join("holders")).unwrap().flatten();
        let with_lists = folders
            .filter(|it| fs::read_dir(it.path()).is_ok_and(|mut lists| lists.next().is_some()));
        (with_lists.count() == 1).then_some(())
    });
    assert_eq!(past(retrograph, "copy").success(), ANSWER);
    command(retrograph, "graph drop copy").success();
    eventually("no file is left", || {
        cold_files(&second).is_empty().then_some(())
    });
}

#[test]
fn cold_files_stay_in_the_regions_of_their_graph() {
    let (retrograph, bucket) = tiered();
    let mut member = Member::new();
    member.retrograph = retrograph;
    member.start_with(&["--region", "eu"]);
    let retrograph = &member.retrograph;
    let restrict = || retrograph.run(&["query", "system", "CALL graph.setResidency('g', ['eu'])"]);
    let set = |options: &str| {
        command(
            retrograph,
            &format!(
                "retention set g --hot 90d --store file://{}{options}",
                bucket.display()
            ),
        )
    };
    assert!(restrict().failure(1).contains("in no stated region"));
    set(" --store-region eu").success();
    restrict().success();
    assert!(set(" --store-region us").failure(1).contains("is in us"));
    assert!(set("-other").failure(1).contains("in no stated region"));
    command(retrograph, "retention set g --hot 90d --store members").success();
}

#[test]
fn a_restore_needs_neither_a_store_that_is_broken_nor_that_of_another_database() {
    let (retrograph, bucket) = tiered();
    command(&retrograph, "backup create folder").success();
    let restore = |into: &Retrograph| {
        let backup = retrograph.directory().join("folder");
        command(into, &format!("restore {} g --into copy", backup.display())).success();
        assert_eq!(past(into, "copy").success(), ANSWER);
        assert!(
            !command(into, "tier files copy")
                .success()
                .contains("bucket")
        );
    };
    let lists = || fs::read_dir(bucket.join("holders")).unwrap().count();
    let (other, before) = (Retrograph::empty(), lists());
    command(&other, "graph create own").success();
    restore(&other);
    assert_eq!(lists(), before);

    let away = retrograph.directory().join("away");
    fs::rename(&bucket, &away).unwrap();
    fs::write(&bucket, "").unwrap();
    restore(&retrograph);
    assert_eq!(past(&other, "copy").success(), ANSWER);

    fs::remove_file(&bucket).unwrap();
    fs::rename(&away, &bucket).unwrap();
    command(&retrograph, "tier run copy").success();
    let files = command(&retrograph, "tier files copy --output csv").success();
    assert!(
        files.lines().skip(1).all(|file| file.contains("bucket")),
        "{files}"
    );
    assert_eq!(past(&retrograph, "copy").success(), ANSWER);
}

#[test]
fn a_replay_of_all_receipts_fails_if_one_cannot_be_checked() {
    let (retrograph, bucket) = tiered();
    retrograph
        .run(&["query", "g", PAST, "--receipt", "r.cose"])
        .success();
    assert!(
        command(&retrograph, "replay --all g")
            .success()
            .contains("identical")
    );
    fs::remove_dir_all(bucket).unwrap();
    assert!(
        command(&retrograph, "replay --all g")
            .failure(1)
            .contains("were not checked")
    );
}

#[test]
fn backups_have_their_own_copies_and_put_lost_files_back() {
    let (retrograph, bucket) = tiered();
    let repository = format!("file://{}/repository", retrograph.directory().display());
    command(&retrograph, "backup key key").success();
    command(&retrograph, "backup create folder").success();
    command(
        &retrograph,
        &format!("backup create {repository} --key key"),
    )
    .success();
    fs::remove_dir_all(&bucket).unwrap();
    assert!(past(&retrograph, "g").failure(1).contains(".parquet"));
    // The second backup reads no cold file.
    command(
        &retrograph,
        &format!("backup create {repository} --key key"),
    )
    .success();
    command(
        &retrograph,
        &format!("backup verify {repository} --key key --deep"),
    )
    .success();
    for (from, into) in [
        ("folder".to_owned(), "one"),
        (format!("{repository} --key key"), "two"),
    ] {
        command(&retrograph, &format!("restore {from} g --into {into}")).success();
        // It has no settings yet, and a hot period alone deletes nothing.
        command(&retrograph, &format!("retention set {into} --hot 1d")).success();
        assert_eq!(past(&retrograph, into).success(), ANSWER);
        command(&retrograph, "verify --store").success();
        fs::remove_dir_all(&bucket).unwrap();
    }

    let (mut restored, key) = (Member::new(), retrograph.directory().join("key"));
    command(
        &restored.retrograph,
        &format!("restore {repository} --key {}", key.display()),
    )
    .success();
    assert_eq!(past(&restored.retrograph, "g").success(), ANSWER);
    let copies = restored.retrograph.directory().join("data/cold");
    assert!(copies.exists() && !bucket.exists());
    command(&restored.retrograph, "restore confirm").success();
    restored.start_with(&["--cold-interval", "100ms"]);
    eventually("the files are back in their store", || {
        (!copies.exists()).then_some(())
    });
    restored.stop();
    assert_eq!(past(&restored.retrograph, "g").success(), ANSWER);
    command(&restored.retrograph, "verify --store").success();
}

#[test]
fn a_cluster_moves_history_by_itself_and_every_member_and_the_archive_have_it() {
    let repository = Bucket::new(None, "[cold]\ninterval = '100ms'");
    let first = repository.member();
    import_history(&first.retrograph, "neo4j");
    let mut cluster = Cluster::around(first);
    repository.await_backup_of("neo4j");
    let bucket = repository.files.directory().join("bucket");
    let store = format!("file://{}", bucket.display());
    cluster
        .run(
            1,
            &[
                "retention",
                "set",
                "neo4j",
                "--hot",
                "90d",
                "--store",
                &store,
            ],
        )
        .success();
    for member in 0..3 {
        eventually("the member knows the files", || {
            let status = cluster
                .run(member, &["tier", "status", "--output", "csv"])
                .out;
            status.contains(",28,2020-02-28T00:00Z,").then_some(())
        });
        assert_eq!(cluster.query(member, PAST).success(), ANSWER);
    }
    let mut admin = cluster.connect(0);
    for text in [
        &format!("CREATE USER ben SET PASSWORD '{PASSWORD}' CHANGE NOT REQUIRED"),
        "GRANT ROLE reader TO ben",
        "CREATE ROLE analyst",
        "GRANT ROLE analyst TO ben",
        "DENY TRAVERSE ON GRAPH neo4j FOR (d:Day) WHERE d.day = 10 TO analyst",
    ] {
        administer(&mut admin, text);
    }
    let mut ben = cluster
        .log_in(0, "ben".to_owned(), PASSWORD.to_owned())
        .expect("let in");
    for (version, days) in [(10, 0), (11, 1)] {
        ben.ask(run(
            &format!("AS OF VERSION {version} MATCH (d:Day) RETURN count(d)"),
            Mode::Read,
        ))
        .expect("sent");
        assert_eq!(
            ben.answer().expect("answered").0,
            [[Value::Int(days)]],
            "a policy holds for cold rows"
        );
    }
    cluster
        .query(2, "MATCH (c:Counter) SET c.day = 29")
        .success();
    let restored = eventually("the archive has the last commit", || {
        let restored = Retrograph::empty();
        repository.run(&restored, &["restore"], &[]).success();
        let day = restored.run(&[
            "query",
            "neo4j",
            "MATCH (c:Counter) RETURN c.day",
            "--output",
            "csv",
        ]);
        day.out.ends_with("\n29\n").then_some(restored)
    });

    let leader = cluster.leader(0);
    cluster.members[leader].kill();
    let other = (leader + 1) % 3;
    eventually("another member leads", || {
        (cluster.run(other, &["tier", "run", "neo4j"]).code == 0).then_some(())
    });
    assert_eq!(cluster.query(other, PAST).success(), ANSWER);

    // The archive has the move, and the backup before it has the rows. The restored graph needs no file that may be gone.
    drop(cluster);
    fs::remove_dir_all(&bucket).unwrap();
    assert!(!restored.directory().join("data/cold").exists());
    assert_eq!(past(&restored, "neo4j").success(), ANSWER);
    command(&restored, "verify --store").success();
}

#[test]
fn a_server_that_holds_the_format_back_gets_no_store() {
    let mut member = Member::new();
    import_history(&member.retrograph, "g");
    member.start_with(&["--format-level", "7"]);
    let refusal = command(
        &member.retrograph,
        "retention set g --hot 90d --store file:///nowhere",
    )
    .failure(1);
    assert!(refusal.contains("needs format 8"), "{refusal}");
    assert_eq!(past(&member.retrograph, "g").success(), ANSWER);
}

#[test]
fn the_move_of_a_graph_on_other_members_is_shown_and_its_former_store_is_not_forgotten() {
    let (retrograph, bucket) = tiered();
    let blocked = retrograph.file("blocked", "");
    let mut first = Member::new();
    first.retrograph = retrograph;
    let cluster = Cluster::around(first);
    let run = |line: &str| cluster.run(0, &line.split(' ').collect::<Vec<_>>());
    run("cluster move-graph g 2 3").success();
    run(&format!(
        "retention set g --hot 90d --cold 100y --store file://{blocked}"
    ))
    .success();
    eventually("the failure and the files to move are shown", || {
        run("tier run g").failure(1);
        let status = run("tier status --output csv").success();
        (status.contains("cannot open") && !status.trim_end().ends_with(',')).then_some(())
    });
    let refusal = run(&format!("tier forget file://{}", bucket.display())).failure(1);
    assert!(
        refusal.contains("graph `g` still has cold files"),
        "{refusal}"
    );
}
