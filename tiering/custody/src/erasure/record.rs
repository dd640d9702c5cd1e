//! The record of an erasure: a signed note whose text is a title and a JSON object.

use retrograph_engine::QueryError;
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_keys::SignedNote;
use retrograph_server::{Database, Record};
use serde_json::json;

use super::domain;
use crate::procedure::failed;

/// The first line of a record, which tells it from other notes that the same key signs.
pub const RECORD_TITLE: &str = "retrograph erasure record 1";

/// What every erasure leaves, beside the plain properties of its elements.
const STAYS: [&str; 7] = [
    "the elements themselves: their ids, labels, types, relationships and valid times",
    "the names of the erased properties, when each changed, whether it returned to an earlier value, and its length to within 16 bytes",
    "commit headers, the provenance that writers gave, and who ran each query that has a receipt",
    "values that were copied to plain properties, and the personal properties of elements that are not listed here",
    "plain versions that retention has removed from the graph, in older backups and in the archive",
    "openings from before the graph had personal properties, and those of later queries that quote a value again",
    "copies outside the database, such as results, exports, openings that clients keep, log files and copies of the keyring; and the SHA-256 of each export that ran as a job",
];

pub(super) fn signed(
    database: &Database,
    erasure: &Record,
    waits_for: &[String],
) -> Result<String, QueryError> {
    let time = |key| erasure.time(key).map(|time| time.datetime().to_string());
    let texts = |key| Vec::from_iter(erasure.texts(key).iter().map(ToString::to_string));
    let (state, has_texts) = (
        super::state(erasure),
        domain(erasure, "textDomain").is_some(),
    );
    let mut stays = Vec::from(STAYS);
    if !has_texts {
        stays.push("query texts that quote a value without having read or written it, until their retention ends");
    }
    let record = json!({
        "id": *erasure.text("id"),
        "graph": *erasure.text("graph"),
        "state": *state,
        "final": &*state == "final",
        "waitsFor": waits_for,
        "reason": Some(erasure.text("reason").to_string()).filter(|reason| !reason.is_empty()),
        "requestedBy": *erasure.text("requestedBy"),
        "requested": time("requested"),
        "erased": time("erased"),
        "finalSince": time("finalized").filter(|_| &*state == "final"),
        "signed": MachineClock.now().datetime().to_string(),
        "elements": texts("elements"),
        "erases": {
            "properties": texts("sealed"),
            "where": match super::remains(erasure).is_empty() {
                true => "every version, member, fork, cold file, archive and backup",
                false => "the versions that are sealed with these keys; see `stays.copies`",
            },
            "openings": match has_texts {
                true => "all sealed openings of the graph up to the erasure",
                false => "those that concerned these elements, many subjects or unknown ones",
            },
        },
        "keys": {
            "epoch": erasure.optional_int("epoch"),
            "destroyedOnMembers": texts("members"),
            "destroyedInBackup": Some(erasure.text("backup").to_string()).filter(|url| !url.is_empty()),
            "copiesWrittenOff": texts("writtenOff"),
            "earlierBackups": texts("earlierBackups"),
        },
        "stays": { "plainProperties": texts("plain"), "copies": super::remains(erasure), "other": stays },
    });
    // A note has no control characters, and JSON leaves this one as it is.
    let text = format!("{RECORD_TITLE}\n{record:#}\n").replace('\u{7f}', "\\u007f");
    let mut note = SignedNote::new(text).map_err(failed)?;
    database
        .sign_note(&mut note, &database.signing_key().map_err(failed)?.key)
        .map_err(failed)?;
    Ok(note.to_string())
}
