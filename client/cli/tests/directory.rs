//! Data directories and graphs: making, listing, locking, exit codes.

use std::io::{BufRead, BufReader, Write};
use std::process::Stdio;

use crate::support::Retrograph;

#[test]
fn a_directory_that_is_none_is_said_to_be_none() {
    let retrograph = Retrograph::empty();
    let error = retrograph.query("RETURN 1").failure(3);
    assert!(error.contains("is no data directory"), "{error}");
    std::fs::create_dir(retrograph.directory().join("data")).expect("it can be made");
    std::fs::write(retrograph.directory().join("data/thesis.txt"), "precious").expect("written");
    let error = retrograph.run(&["graph", "create", "g"]).failure(3);
    assert!(error.contains("not empty"), "{error}");
}

#[test]
fn graphs_are_made_and_listed() {
    let retrograph = Retrograph::with_graph();
    retrograph.run(&["graph", "create", "other"]).success();
    let twice = retrograph.run(&["graph", "create", "g"]).failure(1);
    assert!(twice.contains("already"), "{twice}");
    let bad = retrograph.run(&["graph", "create", "No Such"]).failure(1);
    assert!(bad.contains("lower-case"), "{bad}");
    let list = retrograph
        .run(&["graph", "list", "--output", "csv"])
        .success();
    let names: Vec<&str> = list
        .lines()
        .skip(1)
        .filter_map(|line| line.split(',').next())
        .collect();
    assert_eq!(names, ["g", "other"]);
    let missing = retrograph.run(&["query", "nosuch", "RETURN 1"]).failure(1);
    assert!(
        missing.contains("nosuch") && missing.contains("other"),
        "{missing}"
    );
}

/// The second process is told who has the directory; it works again once the first has ended.
#[test]
fn one_process_uses_a_directory_at_a_time() {
    let retrograph = Retrograph::with_graph();
    let mut shell = retrograph.command(&["shell", "g", "--output", "csv"]);
    let mut shell = shell
        .stdin(Stdio::piped())
        .spawn()
        .expect("the shell starts");
    let mut stdin = shell.stdin.take().expect("it is piped");
    let mut stdout = BufReader::new(shell.stdout.take().expect("it is piped"));
    writeln!(stdin, "RETURN 'ready' AS state;").expect("the shell reads");
    let mut lines = String::new();
    while !lines.contains("ready\n") {
        assert_ne!(
            stdout.read_line(&mut lines).expect("it is UTF-8"),
            0,
            "the shell ended"
        );
    }
    let error = retrograph.query("RETURN 1").failure(3);
    assert!(error.contains("in use by process"), "{error}");
    assert!(error.contains(&shell.id().to_string()), "{error}");
    drop(stdin);
    assert!(shell.wait().expect("the shell ends").success());
    retrograph.query("RETURN 1").success();
}

#[test]
fn info_counts_what_is_there() {
    let retrograph = Retrograph::with_graph();
    retrograph
        .query("CREATE (:Person)-[:KNOWS]->(:Person)-[:OWNS]->(:Account {id: 'A-1'})")
        .success();
    let all = retrograph.run(&["info", "--output", "json"]).success();
    let row: serde_json::Value = serde_json::from_str(&all).expect("one row of JSON");
    assert_eq!(row["graph"], "g");
    assert_eq!(
        (row["nodes"].as_i64(), row["relationships"].as_i64()),
        (Some(3), Some(2))
    );
    assert_eq!(row["version"], 1);
    let one = retrograph.run(&["info", "g", "--output", "csv"]).success();
    for line in [
        "nodes :Person,2",
        "nodes :Account,1",
        "relationships :KNOWS,1",
        "version,1",
    ] {
        assert!(one.lines().any(|found| found == line), "{line}: {one}");
    }
}

#[test]
fn info_lists_indexes_and_constraints_of_every_kind() {
    let retrograph = Retrograph::with_graph();
    for text in [
        "CREATE INDEX of_x FOR (a:A) ON (a.x)",
        "CREATE INDEX of_r FOR ()-[r:R]-() ON (r.x, r.y)",
        "CREATE TEXT INDEX of_t FOR (a:A) ON (a.t)",
        "CREATE FULLTEXT INDEX words FOR (n:A|B) ON EACH [n.t, n.u]",
        "CREATE CONSTRAINT one FOR (a:A) REQUIRE a.id IS UNIQUE",
        "CREATE CONSTRAINT there FOR (a:A) REQUIRE a.t IS NOT NULL",
        "CREATE CONSTRAINT typed FOR (a:A) REQUIRE a.n IS :: INTEGER",
        "CREATE CONSTRAINT key FOR (b:B) REQUIRE (b.x, b.y) IS NODE KEY",
    ] {
        retrograph.query(text).success();
    }
    let info = retrograph.run(&["info", "g", "--output", "csv"]).success();
    for line in [
        "index of_x,on A.x",
        "index of_r,\"on R.(x, y)\"",
        "index of_t,text on A.t",
        "index words,\"fulltext on A|B.(t, u)\"",
        "constraint one,A.id is unique",
        "constraint there,A.t is there",
        "constraint typed,A.n is INTEGER",
        "constraint key,\"B.(x, y) is a key\"",
    ] {
        assert!(info.lines().any(|found| found == line), "{line}: {info}");
    }
}

#[test]
fn usage_mistakes_have_their_own_code() {
    let retrograph = Retrograph::empty();
    for arguments in [
        &["frobnicate"][..],
        &["query"],
        &["query", "g"],
        &["demo", "--size", "huge"],
    ] {
        assert_eq!(retrograph.run(arguments).code, 2, "{arguments:?}");
    }
    assert!(retrograph.run(&["--help"]).success().contains("Exit codes"));
}

#[test]
fn nothing_is_served_to_other_machines_without_authentication_or_in_the_clear() {
    let retrograph = Retrograph::empty();
    let error = retrograph
        .run(&["serve", "--no-auth", "--listen", "0.0.0.0:0"])
        .failure(1);
    assert!(
        error.contains("nobody would be asked") && error.contains("127.0.0.1:7687"),
        "{error}"
    );
    let error = retrograph
        .run(&["serve", "--listen", "0.0.0.0:0"])
        .failure(1);
    assert!(error.contains("--allow-plaintext"), "{error}");
}

#[test]
fn commands_open_more_files_than_a_process_begins_with() {
    let retrograph = Retrograph::empty();
    for graph in 0..10 {
        retrograph
            .run(&["graph", "create", &format!("g{graph}")])
            .success();
    }
    for command in ["info", "verify --store", "backup create copy"] {
        let line = format!("ulimit -Sn 64; exec \"$0\" {command} --data data");
        let mut shell = std::process::Command::new("sh");
        shell.args(["-c", &line, env!("CARGO_BIN_EXE_retrograph")]);
        let ran = shell.current_dir(retrograph.directory()).output();
        crate::support::Outcome::of(ran.expect("the shell starts")).success();
    }
}

#[test]
fn commands_that_only_look_leave_a_backup_as_it_is() {
    fn files(folder: &std::path::Path) -> Vec<(std::path::PathBuf, Vec<u8>)> {
        let entries = std::fs::read_dir(folder).unwrap();
        let mut paths: Vec<_> = entries.map(|entry| entry.unwrap().path()).collect();
        paths.sort();
        let read = |path: std::path::PathBuf| match path.is_dir() {
            true => files(&path),
            false => vec![(path.clone(), std::fs::read(path).unwrap())],
        };
        paths.into_iter().flat_map(read).collect()
    }

    let (original, copy) = (Retrograph::with_graph(), Retrograph::empty());
    original.query("CREATE (:N {v: 1})").success();
    let backup = copy.directory().join("data");
    let create = ["backup", "create", backup.to_str().unwrap()];
    original.run(&create).success();
    let before = files(&backup);
    for command in [
        "info",
        "graph list",
        "log g",
        "diff g 0",
        "blame g n:0",
        "retention list",
        "verify --store",
    ] {
        copy.run(&command.split(' ').collect::<Vec<_>>()).success();
        assert!(files(&backup) == before, "{command} wrote to the backup");
    }
}
