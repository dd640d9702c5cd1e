//! `import singer`.

use super::rows;
use crate::support::{Outcome, Retrograph};

const SCHEMA: &str = r#"{"type": "SCHEMA", "stream": "crm-firms", "key_properties": ["id"], "schema": {"properties": {"at": {"format": "date-time"}}}}"#;
const ACTIVATE: &str = r#"{"type": "ACTIVATE_VERSION", "stream": "crm-firms", "version": 7}"#;
const FINAL: &str = r#"{"type": "STATE", "value": {"lsn": 123456789012345678901234567890}}"#;
const IDS: &str = "MATCH (n:crm_firms) RETURN n.id ORDER BY n.id";

fn record(fields: &str) -> String {
    format!(r#"{{"type": "RECORD", "stream": "crm-firms", "record": {{{fields}}}}}"#)
}

fn pipe(retrograph: &Retrograph, lines: &[&str]) -> Outcome {
    retrograph.feed(&["import", "singer", "--graph", "g"], &lines.join("\n"))
}

#[test]
fn records_become_nodes_with_exact_numbers_and_the_state_follows_them() {
    let retrograph = Retrograph::empty();
    let first = record(
        r#""id": 9007199254740993, "sum": 12345678901234567890.123, "at": "2026-01-10T12:00:00Z", "place": {"city": "Oslo"}, "_sdc_sequence": 1"#,
    );
    assert_eq!(
        pipe(&retrograph, &[SCHEMA, &first, &record(r#""id": 2"#), FINAL]).success(),
        "{\"lsn\": 123456789012345678901234567890}\n"
    );
    let before = rows(
        &retrograph,
        "CALL graph.commits() YIELD version RETURN max(version)",
    );
    // The schema changes, fields are withdrawn, and a row is deleted.
    pipe(
        &retrograph,
        &[
            SCHEMA,
            &record(r#""id": 9007199254740993, "new": 1"#),
            SCHEMA,
            &record(r#""id": 2, "_sdc_deleted_at": "2026-01-11""#),
        ],
    )
    .success();
    let row = "MATCH (n {id: 9007199254740993}) RETURN n.id, n.sum, n.at.day, n.place_city, n.new, size(keys(n))";
    assert_eq!(
        rows(&retrograph, &format!("AS OF VERSION {before} {row}")),
        "9007199254740993,12345678901234567890.123,10,Oslo,,4"
    );
    assert_eq!(rows(&retrograph, row), "9007199254740993,,,,1,2");
    assert_eq!(rows(&retrograph, IDS), "9007199254740993");
}

#[test]
fn no_state_follows_a_record_that_stops_the_import() {
    for bad in [record(r#""name": "no key""#), "{\"type\": \"REC".to_owned()] {
        let retrograph = Retrograph::empty();
        let outcome = pipe(&retrograph, &[SCHEMA, &record(r#""id": 1"#), &bad, FINAL]);
        assert_eq!(outcome.out, "");
        assert!(outcome.failure(4).contains("tap:3"));
        assert_eq!(rows(&retrograph, IDS), "1");
    }
}

#[test]
fn rows_are_deleted_only_after_a_whole_table() {
    let (one, two) = (record(r#""id": 1"#), record(r#""id": 2"#));
    let versioned = one.replace("\"record\"", "\"version\": 7, \"record\"");
    let incremental = SCHEMA.replace(
        "\"schema\"",
        "\"bookmark_properties\": [\"at\"], \"schema\"",
    );
    // A tap without an exit status is read from a pipe.
    for (lines, status, has_state, left) in [
        (&[SCHEMA, &versioned, ACTIVATE, FINAL][..], None, true, "1"),
        (&[SCHEMA, ACTIVATE, &one], Some(0), false, "1"),
        (&[SCHEMA, ACTIVATE, FINAL], Some(0), true, ""),
        (&[SCHEMA, ACTIVATE, &one, FINAL], Some(1), false, "1;2"),
        (&[SCHEMA, ACTIVATE, &one, FINAL], None, false, "1;2"),
        (
            &[&incremental, ACTIVATE, &versioned, FINAL],
            Some(0),
            true,
            "1;2",
        ),
        (&[SCHEMA, &one, FINAL], Some(0), true, "1;2"),
    ] {
        let retrograph = Retrograph::empty();
        pipe(&retrograph, &[SCHEMA, &one, &two]).success();
        retrograph.file("messages", &lines.join("\n"));
        let outcome = status.map_or_else(
            || pipe(&retrograph, lines),
            |status| {
                let mut command = retrograph.command(&["import", "singer", "--graph", "g"]);
                Outcome::of(
                    command
                        .args(["--", "sh", "-c", &format!("cat messages; exit {status}")])
                        .output()
                        .unwrap(),
                )
            },
        );
        assert_eq!(
            (
                outcome.code,
                !outcome.out.is_empty(),
                &*rows(&retrograph, IDS)
            ),
            (status.unwrap_or(0), has_state, left),
            "{lines:?}: {outcome:?}"
        );
    }
}

/// Runs a tap that ends well.
fn tap(retrograph: &Retrograph, lines: &[String], flags: &[&str]) -> Outcome {
    retrograph.file("messages", &lines.join("\n"));
    let mut command = retrograph.command(&[&["import", "singer", "--graph", "g"], flags].concat());
    Outcome::of(command.args(["--", "cat", "messages"]).output().unwrap())
}

/// The messages of a table in a version, which is activated after its rows.
fn table(version: u32, ids: impl IntoIterator<Item = u32>) -> Vec<String> {
    let versioned = |id| {
        record(&format!(r#""id": {id}"#))
            .replace("\"record\"", &format!("\"version\": {version}, \"record\""))
    };
    let activate = ACTIVATE.replace('7', &version.to_string());
    [SCHEMA.to_owned()]
        .into_iter()
        .chain(ids.into_iter().map(versioned))
        .chain([activate])
        .collect()
}

const COUNT: &str = "MATCH (n:crm_firms) RETURN count(n)";

#[test]
fn an_incremental_run_of_the_active_version_deletes_nothing() {
    let retrograph = Retrograph::empty();
    tap(&retrograph, &table(1, 1..=100), &[]).success();
    tap(&retrograph, &table(1, [100, 101]), &[]).success();
    assert_eq!(rows(&retrograph, COUNT), "101");
    tap(&retrograph, &table(2, 1..=95), &[]).success();
    assert_eq!(rows(&retrograph, COUNT), "95");
}

#[test]
fn a_tap_deletes_neither_an_unusual_share_nor_the_rows_of_others() {
    let retrograph = Retrograph::empty();
    tap(&retrograph, &table(1, 1..=100), &["--source", "eu"]).success();
    tap(&retrograph, &table(1, 101..=105), &["--source", "us"]).success();
    retrograph.query("CREATE (:crm_firms {id: 1000})").success();
    let stopped = tap(&retrograph, &table(2, 1..=10), &["--source", "eu"]);
    assert!(
        stopped.code != 0 && stopped.err.contains("--deletions-max"),
        "{stopped:?}"
    );
    assert_eq!(rows(&retrograph, COUNT), "106");
    tap(
        &retrograph,
        &table(2, 1..=10),
        &["--source", "eu", "--deletions-max", "90"],
    )
    .success();
    assert_eq!(rows(&retrograph, COUNT), "16");
}

#[test]
fn a_stream_without_a_key_is_appended_only_on_request() {
    let retrograph = Retrograph::empty();
    let lines = [SCHEMA.replace(r#"["id"]"#, "[]"), record(r#""id": 1"#)];
    let refused = tap(&retrograph, &lines, &[]);
    assert!(
        refused.code != 0 && refused.err.contains("--append"),
        "{refused:?}"
    );
    tap(&retrograph, &lines, &["--append"]).success();
    assert_eq!(rows(&retrograph, COUNT), "1");
}

#[test]
fn a_row_that_has_values_from_another_source_is_kept() {
    let retrograph = Retrograph::empty();
    tap(&retrograph, &table(1, 1..=100), &["--source", "a"]).success();
    tap(
        &retrograph,
        &[SCHEMA.to_owned(), record(r#""id": 100, "other": 1"#)],
        &["--source", "b"],
    )
    .success();
    tap(&retrograph, &table(2, 1..=98), &["--source", "a"]).success();
    assert_eq!(
        rows(
            &retrograph,
            "MATCH (n) WHERE n.id > 98 RETURN n.id, n.other"
        ),
        "100,1"
    );
}

#[test]
fn a_time_gets_no_part_that_the_tap_has_not_sent() {
    let retrograph = Retrograph::empty();
    let times = [
        "1980",
        "2020-01-02",
        "2020-01-02T10:00:01",
        "2020-01-02T10:00:01Z",
    ];
    let records = times
        .iter()
        .enumerate()
        .map(|(id, at)| record(&format!(r#""id": {id}, "at": "{at}""#)));
    tap(
        &retrograph,
        &Vec::from_iter([SCHEMA.to_owned()].into_iter().chain(records)),
        &[],
    )
    .success();
    assert_eq!(
        rows(&retrograph, "MATCH (n) RETURN n.at ORDER BY n.id"),
        times.join(";")
    );
}
