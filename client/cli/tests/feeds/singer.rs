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
    // The schema changes, and a row is deleted.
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
    assert_eq!(
        rows(
            &retrograph,
            "MATCH (n) RETURN n.id, n.sum, n.at.day, n.place_city, n.new, size(keys(n))"
        ),
        "9007199254740993,12345678901234567890.123,10,Oslo,1,5"
    );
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
