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

/// What every erasure leaves, beside the properties that it does not name.
const STAYS: [&str; 6] = [
    "the elements themselves: their ids, labels, types, relationships and valid times",
    "the names of the erased properties and when each changed; for a sealed value, also whether it returned to an earlier one, and its length to within 16 bytes",
    "commit headers with the checksums of imported files and of release scripts, the provenance that writers gave, and who ran each query that has a receipt",
    "values that were copied to other properties or to elements that are not listed here, and the definitions of views, policies, indexes and the copilot's questions",
    "later queries that quote a value again, reads whose text computes a value and whose answer does not depend on it, and the keyed hashes by which imports recognise the subject",
    "copies outside the database, such as results, exports, openings that clients keep, log files, snapshots of volumes, disks of former members, cold files that releases before format 11 left behind, and copies of backups or of the keyring; and the SHA-256 of each export that ran as a job",
];

/// What an erasure leaves that only destroys keys.
const STAYS_WITHOUT_REDACTION: &str = "openings from before the graph had personal properties";

pub(super) fn signed(
    database: &Database,
    erasure: &Erasure,
    waits_for: &[String],
) -> Result<String, QueryError> {
    let time = |time: Option<SystemTime>| time.map(|time| time.datetime().to_string());
    let texts = |texts: &Option<Vec<_>>| texts.clone().unwrap_or_default();
    let (state, has_texts) = (super::state(erasure), erasure.text_domain.is_some());
    let mut stays = Vec::from(STAYS);
    let is_redaction = erasure
        .orders()?
        .first()
        .is_some_and(|it| it.extent.removes_values());
    stays.extend((!is_redaction).then_some(STAYS_WITHOUT_REDACTION));
    if !(has_texts || is_redaction) {
        stays.push("query texts that quote a value without having read or written it, until their retention ends");
    }
    let record = json!({
        "id": *erasure.id,
        "graph": *erasure.graph,
        "state": *state,
        "final": &*state == "final",
        "waitsFor": waits_for,
        "expectedFinal": time(erasure.until),
        "reason": erasure.reason,
        "requestedBy": *erasure.requested_by,
        "requested": time(Some(erasure.requested)),
        "erased": time(erasure.erased),
        "finalSince": time(erasure.finalized).filter(|_| &*state == "final"),
        "signed": MachineClock.now().datetime().to_string(),
        "elements": erasure.elements,
        "erases": {
            "properties": erasure.erases(),
            "redacted": texts(&erasure.redacted),
            "where": match super::remains(erasure).is_empty() {
                true if &*state != "final" => "every version, member, fork, cold file, archive and backup, once the erasure is final",
                true if erasure.declared_gone.is_some() => "every version, member and fork; see `files.copiesWrittenOff` for the rest",
                true => "every version, member, fork, cold file, archive and backup",
                false => "these elements; see `stays.copies`",
            },
            "openings": match has_texts {
                true => "all sealed openings of the graph up to the erasure",
                false if is_redaction => "those that quoted, wrote or may have returned an erased value",
                false => "those that concerned these elements, many subjects or unknown ones",
            },
        },
        "files": {
            "rewrittenOnAllMembers": time(erasure.scrubbed),
            "copiesWrittenOff": texts(&erasure.declared_gone),
        },
        "keys": {
            "epoch": erasure.epoch,
            "destroyedOnMembers": texts(&erasure.members),
            "destroyedInBackup": erasure.backup,
            "copiesWrittenOff": texts(&erasure.written_off),
            "earlierBackups": texts(&erasure.earlier_backups),
        },
        "stays": { "plainProperties": erasure.plain, "related": texts(&erasure.related), "copies": super::remains(erasure), "other": stays },
    });
    // A note has no control characters, and JSON leaves this one as it is.
    let text = format!("{RECORD_TITLE}\n{record:#}\n").replace('\u{7f}', "\\u007f");
    let mut note = SignedNote::new(text).map_err(failed)?;
    database
        .sign_note(&mut note, &database.signing_key().map_err(failed)?.key)
        .map_err(failed)?;
    Ok(note.to_string())
}
