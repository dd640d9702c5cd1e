//! The record of an erasure: a signed note whose text is a title and a JSON object.

use retrograph_engine::QueryError;
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_graph::ids::SystemTime;
use retrograph_keys::SignedNote;
use retrograph_server::Database;
use serde_json::json;

use super::Erasure;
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
    erasure: &Erasure,
    waits_for: &[String],
) -> Result<String, QueryError> {
    let time = |time: Option<SystemTime>| time.map(|time| time.datetime().to_string());
    let texts = |texts: &Option<Vec<_>>| texts.clone().unwrap_or_default();
    let (state, has_texts) = (super::state(erasure), erasure.text_domain.is_some());
    let mut stays = Vec::from(STAYS);
    if !has_texts {
        stays.push("query texts that quote a value without having read or written it, until their retention ends");
    }
    let record = json!({
        "id": *erasure.id,
        "graph": *erasure.graph,
        "state": *state,
        "final": &*state == "final",
        "waitsFor": waits_for,
        "reason": erasure.reason,
        "requestedBy": *erasure.requested_by,
        "requested": time(Some(erasure.requested)),
        "erased": time(erasure.erased),
        "finalSince": time(erasure.finalized).filter(|_| &*state == "final"),
        "signed": MachineClock.now().datetime().to_string(),
        "elements": erasure.elements,
        "erases": {
            "properties": erasure.sealed,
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
            "epoch": erasure.epoch,
            "destroyedOnMembers": texts(&erasure.members),
            "destroyedInBackup": erasure.backup,
            "copiesWrittenOff": texts(&erasure.written_off),
            "earlierBackups": texts(&erasure.earlier_backups),
        },
        "stays": { "plainProperties": erasure.plain, "copies": super::remains(erasure), "other": stays },
    });
    // A note has no control characters, and JSON leaves this one as it is.
    let text = format!("{RECORD_TITLE}\n{record:#}\n").replace('\u{7f}', "\\u007f");
    let mut note = SignedNote::new(text).map_err(failed)?;
    database
        .sign_note(&mut note, &database.signing_key().map_err(failed)?.key)
        .map_err(failed)?;
    Ok(note.to_string())
}
