//! `adapter init`, `adapter run` and `adapter test`.

use super::{read, rows};
use crate::support::{Outcome, Retrograph};

const SAMPLE: &str = "name,code,parent_code,founded,staff\nNorth,n,,2001-02-03,10\nSouth,s,n,2002-03-04,10\nEast,e,n,2003-04-05,30\n";

/// With the adapter `firms`, whose licence is declared.
fn scaffolded() -> Retrograph {
    let retrograph = Retrograph::empty();
    retrograph.file("firms.csv", SAMPLE);
    retrograph
        .run(&[
            "adapter",
            "init",
            "firms",
            "--from",
            "firms.csv",
            "--label",
            "Firm",
        ])
        .success();
    for (old, new) in [
        ("LicenseRef-Unknown", "CC0-1.0"),
        ("\"\"", "\"The register\""),
        ("throughput_min = 100\n", ""),
    ] {
        edit(&retrograph, old, new);
    }
    retrograph
}

fn edit(retrograph: &Retrograph, old: &str, new: &str) {
    let manifest = read(retrograph, "firms/adapter.toml");
    assert!(manifest.contains(old), "{manifest}");
    retrograph.file("firms/adapter.toml", &manifest.replace(old, new));
}

fn run(retrograph: &Retrograph, input: &str, flags: &[&str]) -> Outcome {
    retrograph.file("tonight.csv", input);
    retrograph.run(
        &[
            &[
                "adapter",
                "run",
                "firms",
                "--from",
                "tonight.csv",
                "--graph",
                "g",
            ],
            flags,
        ]
        .concat(),
    )
}

#[test]
fn the_scaffold_guesses_key_types_and_references_and_history_has_real_changes_only() {
    let retrograph = scaffolded();
    run(&retrograph, SAMPLE, &[]).success();
    assert_eq!(
        rows(
            &retrograph,
            "MATCH (a)-[:PARENT_CODE]->(b) RETURN a.code, a.founded.year, a.staff + 1, b.name ORDER BY a.code"
        ),
        "e,2003,31,North;s,2002,11,North"
    );
    let versions = || {
        rows(
            &retrograph,
            "MATCH (n:Firm) RETURN n.code, COUNT { CALL graph.history(elementId(n)) YIELD version RETURN version } ORDER BY n.code",
        )
    };
    let commits = || {
        rows(
            &retrograph,
            "CALL graph.commits() YIELD version RETURN count(*)",
        )
    };
    let before = commits();
    run(&retrograph, SAMPLE, &["--batch", "1"]).success();
    assert_eq!(commits(), before);
    run(&retrograph, &SAMPLE.replace("East,e,n", "East,e,s"), &[]).success();
    assert_eq!(versions(), "e,2;n,1;s,1");
    assert_eq!(
        rows(&retrograph, "MATCH ({code: 'e'})-->(b) RETURN b.code"),
        "s"
    );
    let recorded = rows(
        &retrograph,
        "CALL graph.commits() YIELD version, source, activity RETURN source, activity ORDER BY version DESC LIMIT 1",
    );
    assert!(
        recorded.starts_with("adapter firms: tonight.csv,licence: CC0-1.0"),
        "{recorded}"
    );
}

#[test]
fn a_record_that_does_not_fit_is_a_reject_and_a_stopped_run_is_resumed() {
    let retrograph = scaffolded();
    let input =
        format!("{SAMPLE}West,w,,someday,1\nNameless,,,2001-01-01,1\nLast,l,,2001-01-01,1\n");
    let stopped = run(&retrograph, &input, &["--batch", "2"]).failure(4);
    assert!(
        stopped.contains("tonight.csv:5: stream `firms`"),
        "{stopped}"
    );
    let resumed = run(&retrograph, &input, &["--skip-rejects"]);
    assert!(
        resumed.err.contains("after 2 of an earlier run"),
        "{resumed:?}"
    );
    assert_eq!(
        rows(&retrograph, "MATCH (n) RETURN n.code ORDER BY n.code"),
        "e;l;n;s"
    );
    let rejects = read(&retrograph, "firms.rejects.csv");
    assert!(
        rejects.contains("someday")
            && rejects.contains("tonight.csv,6,0,stream `firms`: the key `code` has no value"),
        "{rejects}"
    );
    assert_eq!(
        rows(
            &retrograph,
            "CALL graph.jobs() YIELD kind, state, done WHERE kind = 'adapter' RETURN state, done"
        ),
        "complete,6"
    );
    retrograph.file("firms/mapping.cypher", "// Nothing yet.");
    assert!(
        run(&retrograph, SAMPLE, &[])
            .failure(1)
            .contains("has no statement")
    );
    // A mistake of the mapping is none of its records.
    retrograph.file("firms/mapping.cypher", "MERGE (n:Firm {code: recrod.code})");
    assert!(
        run(&retrograph, SAMPLE, &["--skip-rejects"])
            .failure(1)
            .contains("recrod")
    );
}

/// With the adapter `firms`, whose input is complete.
fn deleting() -> Retrograph {
    let retrograph = scaffolded();
    retrograph.file(
        "firms/delete.cypher",
        "MATCH (n:Firm {code: record.code}) DETACH DELETE n",
    );
    retrograph.file("firms/list.cypher", "MATCH (n:Firm) RETURN n.code AS code");
    edit(
        &retrograph,
        "flatten = true",
        "complete = true\ndeletion = 'delete.cypher'\nlisting = 'list.cypher'",
    );
    retrograph
}

/// An input with so many firms.
fn firms(count: u32) -> String {
    let lines = (1..=count).map(|number| format!("Firm {number},f{number},,2001-02-03,{number}\n"));
    String::from_iter(
        ["name,code,parent_code,founded,staff\n".to_owned()]
            .into_iter()
            .chain(lines),
    )
}

const COUNT: &str = "MATCH (n:Firm) RETURN count(n)";

#[test]
fn an_input_that_was_cut_off_deletes_nothing_until_that_is_allowed() {
    let retrograph = deleting();
    run(&retrograph, &firms(200), &[]).success();
    let stopped = run(&retrograph, &firms(30), &[]);
    assert!(
        stopped.code != 0 && stopped.err.contains("170") && stopped.err.contains("--deletions-max"),
        "{stopped:?}"
    );
    assert_eq!(rows(&retrograph, COUNT), "200");
    run(&retrograph, &firms(190), &[]).success();
    assert_eq!(rows(&retrograph, COUNT), "190");
    run(&retrograph, &firms(30), &["--deletions-max", "90%"]).success();
    assert_eq!(rows(&retrograph, COUNT), "30");
}

#[test]
fn a_run_deletes_and_withdraws_only_what_its_stream_has_written() {
    let retrograph = deleting();
    run(&retrograph, SAMPLE, &[]).success();
    let by_hand = "CREATE (:Firm {code: 'mine'}) WITH 1 AS made MATCH (e:Firm {code: 'e'}), (s:Firm {code: 's'}) \
                   SET e.note = 'checked' CREATE (e)-[:PARENT_CODE]->(s)";
    retrograph.query(by_hand).success();
    run(
        &retrograph,
        &SAMPLE.replace("East,e,n,2003-04-05,30", "East,e,,2003-04-05,"),
        &[],
    )
    .success();
    assert_eq!(rows(&retrograph, COUNT), "4");
    assert_eq!(
        rows(
            &retrograph,
            "MATCH (e {code: 'e'})-->(p) RETURN e.note, e.staff, e.parent_code, p.code"
        ),
        "checked,,,s"
    );
    run(&retrograph, SAMPLE, &["--adopt"]).success();
    assert_eq!(rows(&retrograph, COUNT), "3");
}

#[test]
fn a_value_that_its_type_would_change_is_a_reject_and_a_missing_column_stops_the_run() {
    let retrograph = scaffolded();
    run(&retrograph, SAMPLE, &[]).success();
    let state = || {
        rows(
            &retrograph,
            "MATCH (n:Firm) RETURN n.code, n.staff, n.founded ORDER BY n.code",
        )
    };
    let before = state();
    for staff in ["30.5", "030", "many", "1e3", "99999999999999999999"] {
        let stopped = run(
            &retrograph,
            &SAMPLE.replace(",30", &format!(",{staff}")),
            &[],
        )
        .failure(4);
        assert!(stopped.contains("staff"), "{staff}: {stopped}");
    }
    run(&retrograph, &SAMPLE.replace("2003-04-05", "2003-04"), &[]).failure(4);
    let renamed = run(
        &retrograph,
        &SAMPLE.replace("staff", "employees"),
        &["--skip-rejects"],
    );
    assert!(
        renamed.code != 0 && renamed.err.contains("`staff`"),
        "{renamed:?}"
    );
    assert_eq!(state(), before);
}

#[test]
fn what_a_complete_input_lacks_is_deleted_unless_the_input_is_empty_or_has_a_gap() {
    let retrograph = deleting();
    let (codes, lines) = (
        || rows(&retrograph, "MATCH (n) RETURN n.code ORDER BY n.code"),
        Vec::from_iter(SAMPLE.lines()),
    );
    run(&retrograph, SAMPLE, &[]).success();
    run(&retrograph, lines[0], &[]).failure(1);
    run(
        &retrograph,
        &SAMPLE.replace("East,e,", "East,"),
        &["--skip-rejects"],
    )
    .success();
    assert_eq!(codes(), "e;n;s");
    run(&retrograph, &(lines[..3].join("\n") + "\n"), &[]).success();
    assert_eq!(codes(), "n;s");
}

#[test]
fn the_contract_passes_a_sound_adapter_and_each_check_can_fail() {
    let failed = |change: &dyn Fn(&Retrograph)| {
        let retrograph = scaffolded();
        change(&retrograph);
        let outcome = retrograph.run(&["adapter", "test", "firms", "--junit", "report.xml"]);
        let report = read(&retrograph, "report.xml");
        let failures = Vec::from_iter(
            report
                .lines()
                .filter(|line| line.contains("<failure"))
                .map(|line| line.split('"').nth(3).unwrap()),
        );
        assert_eq!(outcome.code == 0, failures.is_empty(), "{outcome:?}");
        failures.join("; ")
    };
    let mapping =
        |text: &'static str| move |it: &Retrograph| drop(it.file("firms/mapping.cypher", text));
    assert_eq!(failed(&|_| {}), "");
    assert_eq!(
        failed(&|it| edit(it, "CC0-1.0", "CC-BY-NC-4.0")),
        "the licence is on the list"
    );
    assert_eq!(
        failed(&|it| edit(it, "[[3]]", "[[4]]")),
        "expected result 1"
    );
    assert_eq!(
        failed(&|it| edit(
            it,
            "rejects_max",
            "throughput_min = 1_000_000_000\nrejects_max"
        )),
        "the throughput holds"
    );
    assert_eq!(
        failed(&mapping(
            "MERGE (n:Firm {code: record.code}) ON CREATE SET n.luck = rand()"
        )),
        "two runs give the same graph; a killed run ends the same"
    );
    assert_eq!(
        failed(&mapping(
            "MERGE (n:Firm {code: record.code}) CREATE (n)-[:SEEN]->(n)"
        )),
        "a further run changes nothing; a killed run ends the same"
    );
}

#[test]
fn an_adapter_reads_nothing_outside_of_its_folder() {
    let retrograph = scaffolded();
    edit(&retrograph, "\"mapping.cypher\"", "\"../firms.csv\"");
    assert!(
        run(&retrograph, SAMPLE, &[])
            .failure(1)
            .contains("outside of the adapter's folder")
    );
}

#[test]
fn retention_does_not_make_a_feed_the_author_of_what_others_wrote() {
    let retrograph = deleting();
    retrograph.run(&["graph", "create", "g"]).success();
    retrograph
        .query("CREATE (:Firm {code: 'f30', note: 'made by hand'})")
        .success();
    run(&retrograph, &firms(30), &[]).success();
    retrograph
        .query("MATCH (f:Firm {code: 'f1'}) SET f.note = 'set by hand'")
        .success();
    let renamed = |count| firms(count).replace("Firm ", "Company ");
    run(&retrograph, &renamed(30), &[]).success();
    retrograph.forget_history();
    run(&retrograph, &renamed(28), &[]).success();
    assert_eq!(
        rows(&retrograph, "MATCH (f:Firm) RETURN count(f), count(f.note)"),
        "29,2"
    );
    // The feed wrote each node twice before the horizon. Somebody else wrote to f1 and f30, so their names may not be the feed's.
    let nameless = renamed(28).lines().map(without_name).collect::<String>();
    run(&retrograph, &nameless, &[]).success();
    let named = "MATCH (f:Firm) WHERE f.name IS NOT NULL OR f.note IS NOT NULL RETURN f.code ORDER BY f.code";
    assert_eq!(rows(&retrograph, named), "f1;f30");
}

fn without_name(line: &str) -> String {
    match line.split_once(',') {
        Some((name, rest)) if name.starts_with("Company") => format!(",{rest}\n"),
        _ => format!("{line}\n"),
    }
}

#[test]
fn a_file_that_is_cut_off_at_any_byte_of_a_line_deletes_nothing() {
    let retrograph = deleting();
    run(&retrograph, &firms(100), &[]).success();
    let (whole, shorter) = (firms(96), firms(95));
    for end in shorter.len() + 1..whole.len() {
        run(&retrograph, &whole[..end], &[]);
        assert_eq!(
            rows(&retrograph, COUNT),
            "100",
            "{}",
            &whole[shorter.len()..end]
        );
    }
    let refused = run(&retrograph, whole.trim_end(), &[]).failure(1);
    assert!(
        refused.contains("line end") && refused.contains("--deletions-max"),
        "{refused}"
    );
    run(&retrograph, firms(100).trim_end(), &[]).success();
    run(&retrograph, whole.trim_end(), &["--deletions-max", "10%"]).success();
    assert_eq!(rows(&retrograph, COUNT), "96");
}

#[test]
fn a_key_with_a_declared_type_is_found_in_the_listing_however_the_input_spells_it() {
    let retrograph = deleting();
    edit(
        &retrograph,
        "fields.code = \"any\"",
        "fields.code = \"datetime\"",
    );
    let times = [
        "10:00:00Z",
        "10:00:05.500Z",
        "10:00:06+00:00",
        "10:00:07+01:00",
    ];
    let input = times
        .iter()
        .zip(1..)
        .fold(firms(4), |input, (time, number)| {
            input.replace(&format!(",f{number},"), &format!(",2024-01-01T{time},"))
        });
    for _ in 0..2 {
        run(&retrograph, &input, &[]).success();
        assert_eq!(rows(&retrograph, COUNT), "4");
    }
}

#[test]
fn every_form_of_a_deletion_spares_the_nodes_of_others() {
    let node = "(n:Firm {code: record.code})";
    for (deletion, left) in [
        (format!("MATCH p = {node} DETACH DELETE p"), "f1;f2;mine"),
        (
            format!("MATCH {node} OPTIONAL MATCH (n)-[r]->() DELETE r WITH n DETACH DELETE n"),
            "f1;f2;f3;mine",
        ),
        (
            format!("MATCH {node}-[r]->() DELETE r; MATCH {node} CALL (n) {{ DETACH DELETE n }}"),
            "f1;f2;f3;mine",
        ),
        (
            format!(
                "MATCH {node} CALL (n) {{ DETACH DELETE n }} WITH 1 AS one MATCH {node} DELETE n"
            ),
            "f1;f2;f3;mine",
        ),
    ] {
        let retrograph = deleting();
        retrograph.file("firms/delete.cypher", &deletion);
        run(&retrograph, &firms(3), &[]).success();
        retrograph.query("CREATE (:Firm {code: 'mine'})").success();
        run(
            &retrograph,
            &format!("{}Mine,mine,f1,2001-02-03,1\n", firms(3)),
            &[],
        )
        .success();
        run(&retrograph, &firms(2), &[]).success();
        let codes = rows(&retrograph, "MATCH (n:Firm) RETURN n.code ORDER BY n.code");
        assert_eq!(codes, left, "{deletion}");
    }
}
