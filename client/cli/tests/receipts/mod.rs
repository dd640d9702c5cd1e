//! Receipts, as somebody uses them who asks, one who audits, and one who only has the files.

mod disclosure;
mod jobs;
mod replay;
mod trust;

use std::fs;

use crate::support::{Outcome, Retrograph};

const KEY: [&str; 2] = ["--log-key", "data/signing.pub"];

/// People and a receipt of what was asked of them, in `r.cose`.
fn asked() -> Retrograph {
    let retrograph = Retrograph::with_graph();
    let people = "UNWIND ['Ada', 'Bob', 'Cy'] AS name CREATE (:Person {name: name})";
    retrograph.query(people).success();
    let question = "MATCH (p:Person) WHERE p.name >= $from RETURN p.name AS name";
    let query = ["query", "g", question, "--param", "from=Bob"];
    let answer = retrograph.run(&[&query[..], &["--receipt", "r.cose"]].concat());
    assert!(answer.success().contains("Cy"));
    retrograph
}

/// Runs a command whose arguments have no spaces in them.
fn run(retrograph: &Retrograph, line: &str) -> Outcome {
    retrograph.run(&line.split(' ').collect::<Vec<_>>())
}

/// Runs `retrograph verify` with the key of the data directory.
fn verify(retrograph: &Retrograph, arguments: &str) -> Outcome {
    run(retrograph, &format!("verify {arguments} {}", KEY.join(" ")))
}

/// Checks that `retrograph verify` refuses a file with one bit changed, wherever that is.
fn refuses_changes(retrograph: &Retrograph, option: &str, file: &str) {
    let original = fs::read(retrograph.directory().join(file)).expect("it was written");
    for at in (0..original.len()).step_by(23) {
        let mut changed = original.clone();
        changed[at] ^= 0x04;
        fs::write(retrograph.directory().join("changed"), changed).expect("room");
        let refused = verify(retrograph, &format!("{option}changed"));
        assert!(refused.err.contains("proves nothing"), "{at}: {refused:#?}");
    }
}

#[test]
fn a_receipt_is_checked_offline_and_finds_every_change() {
    let retrograph = asked();
    let verify =
        |path: &str, more: &[&str]| retrograph.run(&[&["verify", path], &KEY[..], more].concat());
    let said = verify("r.cose", &[]).success();
    assert!(
        said.contains("MATCH (p:Person)") && said.contains("rows"),
        "{said}"
    );
    let original = fs::read(retrograph.directory().join("r.cose")).expect("it was written");
    for at in (0..original.len()).step_by(61) {
        let mut changed = original.clone();
        changed[at] ^= 0x10;
        fs::write(retrograph.directory().join("changed.cose"), changed).expect("room");
        let refused = verify("changed.cose", &[]).failure(1);
        assert!(refused.contains("proves nothing"), "{at}: {refused}");
    }
    retrograph.file("other.pub", "retrograph+00000000+AQ==\n");
    let wrong = ["verify", "r.cose", "--log-key", "other.pub"];
    assert!(
        retrograph
            .run(&wrong)
            .failure(1)
            .contains("has no public key")
    );

    let disclose = ["disclose", "r.cose", "--row", "2", "--to", "row.proof"];
    retrograph.run(&disclose).success();
    let shown = verify("r.cose", &["--row", "row.proof"]).success();
    assert!(
        shown.contains("[\"Cy\"]") && !shown.contains("[\"Bob\"]"),
        "{shown}"
    );
    let missing = ["disclose", "r.cose", "--row", "3", "--to", "row.proof"];
    assert!(retrograph.run(&missing).failure(1).contains("no row 3"));
}

#[test]
fn the_manifest_of_an_import_is_checked_offline_and_finds_every_change() {
    let retrograph = Retrograph::with_graph();
    let rows: String = (0..25).map(|id| format!("{id},Person {id}\n")).collect();
    retrograph.file("people.csv", &format!("id:ID,name\n{rows}"));
    let import = ["import", "csv", "--graph", "g", "--nodes", "people.csv"];
    let import = retrograph.run(&[&import[..], &["--batch", "10"]].concat());
    import.success();
    let manifest = retrograph.run(&["manifest", "g", "people"]).success();
    let lines: Vec<&str> = manifest.lines().collect();
    assert_eq!(lines.len(), 5, "{manifest}");
    let verify = |text: &str| {
        retrograph.file("people.manifest", text);
        retrograph.run(&[&["verify", "--manifest", "people.manifest"][..], &KEY[..]].concat())
    };
    let found = verify(&manifest);
    assert!(found.err.contains("complete: 3 commits"), "{found:#?}");
    for at in 0..lines.len() {
        let mut without = lines.clone();
        without.remove(at);
        verify(&without.join("\n")).failure(1);
    }
    for at in (5..manifest.len()).step_by(71) {
        let mut changed = manifest.clone().into_bytes();
        changed[at] ^= 1;
        let changed = String::from_utf8_lossy(&changed).into_owned();
        verify(&changed).failure(1);
    }
    let missing = retrograph.run(&["manifest", "g", "others"]).failure(1);
    assert!(missing.contains("no import `others`"), "{missing}");
}

#[test]
fn receipts_outlive_the_key_that_signed_them() {
    let retrograph = asked();
    let first =
        fs::read_to_string(retrograph.directory().join("data/signing.pub")).expect("it is there");
    retrograph.run(&["receipts", "rotate-key"]).success();
    let both =
        fs::read_to_string(retrograph.directory().join("data/signing.pub")).expect("it is there");
    assert!(
        both.ends_with(&first) && both.lines().count() == 2,
        "{both}"
    );
    let query = ["query", "g", "RETURN 1", "--receipt", "s.cose"];
    retrograph.run(&query).success();
    for receipt in ["r.cose", "s.cose"] {
        retrograph
            .run(&[&["verify", receipt][..], &KEY[..]].concat())
            .success();
    }
    // Without the machine key nothing is signed, and all else goes on.
    fs::remove_file(retrograph.directory().join("data/machine.key")).expect("it is there");
    let locked = retrograph.run(&query).failure(1);
    assert!(locked.contains("locked"), "{locked}");
    retrograph.query("RETURN 1").success();
    retrograph
        .run(&["receipts", "rotate-key", "--lost"])
        .success();
    retrograph.run(&query).success();
    for receipt in ["r.cose", "s.cose"] {
        retrograph
            .run(&[&["verify", receipt][..], &KEY[..]].concat())
            .success();
    }
}

#[test]
fn an_answer_is_repeated_and_compared_with_today() {
    let retrograph = asked();
    let changed = "MATCH (p:Person {name: 'Cy'}) SET p.name = 'Cyd'";
    retrograph.query(changed).success();
    let same = retrograph.run(&["replay", "r.cose"]);
    assert!(same.err.contains("identical"), "{same:#?}");
    let now = ["replay", "r.cose", "--against", "now", "--output", "csv"];
    let differences = retrograph.run(&now).success();
    assert_eq!(differences, "change,name\nremoved,Cy\nadded,Cyd\n");
    let checked = ["verify", "--store", "--head", "r.cose"];
    let checked = retrograph.run(&[&checked[..], &KEY[..]].concat());
    assert!(
        checked.err.contains("goes on from that of the receipt"),
        "{checked:#?}"
    );
    // A receipt of another data directory is of no graph here.
    let other = asked();
    let theirs = other.directory().join("r.cose");
    let refused = retrograph.run(&["replay", &theirs.to_string_lossy()]);
    assert!(
        refused
            .failure(1)
            .contains("no graph here has this receipt")
    );
}

#[test]
fn an_audit_counts_answers_and_hands_over_what_proves_them() {
    let retrograph = asked();
    retrograph
        .run(&["receipts", "keep", "g", "--for", "all"])
        .success();
    for _ in 0..3 {
        retrograph
            .query("MATCH (p:Person) RETURN count(p)")
            .success();
    }
    let audit = ["audit", "g", "--export", "pack", "--output", "csv"];
    let report = retrograph.run(&audit).success();
    let line = report.lines().nth(1).unwrap_or_default();
    assert!(line.starts_with("local,,"), "{report}");
    let pack = retrograph.directory().join("pack");
    let mut receipts = 0;
    for file in fs::read_dir(&pack).expect("it was made") {
        let path = file.expect("it can be read").path();
        if path
            .extension()
            .is_some_and(|extension| extension == "cose")
        {
            receipts += 1;
            let checked = [
                "verify",
                &path.to_string_lossy(),
                "--log-key",
                "pack/signing.pub",
            ];
            retrograph.run(&checked).success();
        }
    }
    assert!(receipts >= 4, "{receipts}");
    assert!(pack.join("README.txt").exists());
    let all = retrograph
        .run(&["replay", "--all", "g", "--output", "csv"])
        .success();
    assert!(all.contains("identical,4,"), "{all}");
}

#[test]
fn a_promise_is_kept_by_its_receipt_and_by_no_other() {
    let retrograph = asked();
    let query = ["query", "g", "RETURN 7", "--receipt", "p.cose", "--promise"];
    retrograph.run(&query).success();
    let said = verify(&retrograph, "p.cose").success();
    assert!(
        said.contains("promised by") && said.contains("RETURN 7"),
        "{said}"
    );
    refuses_changes(&retrograph, "", "p.cose");
    run(&retrograph, "receipts redeem p.cose --to kept.cose").success();
    let kept = verify(&retrograph, "kept.cose --promise p.cose").success();
    assert!(kept.contains("kept"), "{kept}");
    let other = verify(&retrograph, "r.cose --promise p.cose").failure(1);
    assert!(other.contains("the promise is about receipt"), "{other}");
    // It is no tree head, as a receipt is.
    verify(&retrograph, "--store --head p.cose").failure(1);
    let promise = retrograph.directory().join("p.cose");
    let redeem = format!("receipts redeem {} --to x.cose", promise.display());
    assert!(
        run(&asked(), &redeem)
            .failure(1)
            .contains("the promise is broken")
    );
}

#[test]
fn who_is_shown_the_openings_of_others_leaves_a_receipt_of_that() {
    let retrograph = asked();
    let released = || {
        let report = run(&retrograph, "receipts list g --output csv").success();
        report.matches("release of openings").count()
    };
    assert_eq!([released(), released()], [0, 0]);
    let query = [
        "query",
        "g",
        "RETURN 7",
        "--actor",
        "ana",
        "--receipt",
        "s.cose",
    ];
    retrograph.run(&query).success();
    run(&retrograph, "disclose s.cose --fields query --to s.jwt").success();
    // Each list is a release, too.
    assert_eq!([released(), released()], [2, 3]);
}

#[test]
fn an_auditor_builds_the_graph_anew_and_gets_the_same_answers() {
    let retrograph = asked();
    let rows: String = (0..9000).map(|id| format!("{id},Person {id}\n")).collect();
    retrograph.file("people.csv", &format!("id:ID,name\n{rows}"));
    run(
        &retrograph,
        "import csv --graph g --nodes Person=people.csv",
    )
    .success();
    run(&retrograph, "receipts keep g --for all").success();
    for text in [
        "CREATE INDEX FOR (p:Person) ON (p.name)",
        "MATCH (a:Person {name: 'Ada'}), (b:Person {name: 'Person 7'}) CREATE (a)-[:KNOWS]->(b)",
        "MATCH (p:Person) WHERE p.name >= 'Person 89' RETURN p.name LIMIT 5",
        "MATCH (a)-[r]->(b) RETURN a, r, b",
        "MATCH (p:Person {name: 'Ada'}) DETACH DELETE p",
    ] {
        retrograph.query(text).success();
    }
    let past = "AS OF datetime() MATCH (p:Person) RETURN count(p)";
    retrograph
        .run(&["query", "g", past, "--receipt", "s.cose"])
        .success();
    retrograph.query("CREATE (:Later)").success();
    let checked = verify(&retrograph, "--store --head s.cose --replay");
    assert!(
        checked
            .err
            .contains("7 answers, 4 identical, 3 not replayable"),
        "{checked:#?}"
    );
    checked.success();
}

#[test]
fn transactions_and_acts_of_administration_have_receipts_of_their_commits() {
    let retrograph = asked();
    run(&retrograph, "receipts get g --commit 1 --to c.cose").success();
    let said = verify(&retrograph, "c.cose --output csv").success();
    assert!(said.contains("\nversion,1\n"), "{said}");
    refuses_changes(&retrograph, "", "c.cose");
    run(&retrograph, "receipts get g --commit 2 --to c.cose").failure(1);

    run(&retrograph, "graph create harbor").success();
    let last = "CALL graph.commits() YIELD version RETURN max(version)";
    let last = retrograph
        .run(&["query", "system", last, "--output", "csv"])
        .success();
    let last = last.lines().last().unwrap_or_default();
    run(
        &retrograph,
        &format!("receipts get system --commit {last} --to a.cose"),
    )
    .success();
    let said = verify(&retrograph, "a.cose --output csv").success();
    assert!(said.contains("activity,create graph `harbor`"), "{said}");
}
