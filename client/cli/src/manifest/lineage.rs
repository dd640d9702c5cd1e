//! A manifest as events of OpenLineage: the beginning of the run, and how it stands.

use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_ledger::leaf_hash;
use retrograph_receipt::ReceiptId;
use serde_json::{Value as Json, json};

use super::Manifest;
use crate::moment::format_instant;

const SCHEMA: &str = "https://openlineage.io/spec/2-0-2/OpenLineage.json#/$defs/RunEvent";

/// Who makes the events.
const PRODUCER: &str = "urn:retrograph";

/// A UUID that is the same for the same bytes: version 8 of RFC 9562.
fn uuid(of: &[u8]) -> String {
    let hash = leaf_hash(of);
    let mut id = [0; 16];
    id.copy_from_slice(&hash.as_bytes()[..16]);
    id[6] = 0x80 | id[6] & 0x0f;
    id[8] = 0x80 | id[8] & 0x3f;
    ReceiptId(id).to_string()
}

/// The events, one a line.
pub fn events(manifest: &Manifest) -> Vec<Json> {
    let (Some(first), Some(last)) = (manifest.steps.first(), manifest.steps.last()) else {
        return Vec::new();
    };
    let mut sources: Vec<&str> = manifest
        .steps
        .iter()
        .filter_map(super::Step::file)
        .collect();
    sources.sort_unstable();
    sources.dedup();
    // The ledger does not know where a file lies, and files of one name are different ones in different runs.
    let ledger = manifest.head().head().origin();
    let name = |source| format!("job/{}/{}/{source}", manifest.job, first.leaf);
    let files = sources.iter();
    let files: Json = files
        .map(|source| json!({"namespace": ledger, "name": name(source)}))
        .collect();
    let graph = json!([{"namespace": ledger, "name": manifest.graph}]);
    let (inputs, outputs) = match manifest.last() {
        Some(_) => (graph, files),
        None => (files, graph),
    };
    let event = |kind: &str, time: String| {
        json!({
            "eventType": kind,
            "eventTime": time,
            "run": {"runId": uuid(&first.entry)},
            "job": {"namespace": ledger, "name": manifest.job},
            "inputs": inputs,
            "outputs": outputs,
            "producer": PRODUCER,
            "schemaURL": SCHEMA,
        })
    };
    let now = match manifest.state() {
        "complete" => "COMPLETE",
        "removed" | "cancelled" => "ABORT",
        "failed" => "FAIL",
        _ => "RUNNING",
    };
    // Of an import that asserts its times, the ledger does not know when it ran; the events then say when they were made.
    let made = format_instant(MachineClock.now()).replace(' ', "T");
    let time = |step: &super::Step| {
        if step.is_asserted() {
            made.clone()
        } else {
            step.time()
        }
    };
    vec![event("START", time(first)), event(now, time(last))]
}
