//! The records of runs on either side, their listing and their receipts.

use retrograph_engine::functions::Signature;
use retrograph_engine::types::Type;
use retrograph_engine::{Needs, QueryError};
use retrograph_errors::{ErrorCode, chain};
use retrograph_graph::ids::{SystemTime, Version};
use retrograph_graph::value::Value;
use retrograph_identity::{Call, Directory, Entry, ForUsers, Principal, Record, Records};
use retrograph_psi::{Question, Signed};

use crate::access::oversees;
use crate::{failure, refused, stored};

/// The sides. A run between two tenants of one cluster has a record for each.
pub(crate) const ASKER: &str = "asker";
pub(crate) const RESPONDER: &str = "responder";

/// The states. A run that is `open` has a call, or had one at a member that failed.
pub(crate) const OPEN: &str = "open";
pub(crate) const STOPPED: &str = "stopped";
pub(crate) const COMPLETE: &str = "complete";

pub(crate) fn find(
    records: &Records<'_>,
    side: &str,
    id: &str,
) -> Result<Option<Record>, QueryError> {
    let text = "MATCH (r:PsiRun {id: $id, side: $side}) RETURN properties(r)";
    Ok(records
        .run(text, [("id", id.into()), ("side", side.into())])?
        .pop())
}

/// Creates the record of a run, or changes some of its fields.
pub(crate) fn write(
    records: &Records<'_>,
    side: &str,
    id: &str,
    fields: Value,
) -> Result<(), QueryError> {
    let text = "MERGE (r:PsiRun {id: $id, side: $side}) SET r += $fields";
    records
        .run(
            text,
            [("id", id.into()), ("side", side.into()), ("fields", fields)],
        )
        .map(drop)
}

/// The fields that an open run has on both sides, and some more.
pub(crate) fn opened<const N: usize>(
    question: &Signed<Question>,
    user: &Principal,
    started: SystemTime,
    more: [(&str, Value); N],
) -> Value {
    let fields = [
        ("state", OPEN.into()),
        ("offer", question.statement.offer.as_str().into()),
        ("mode", question.statement.mode.name().into()),
        ("elements", stored(question.statement.elements)),
        ("question", question.digest.as_str().into()),
        ("user", Value::String(user.id.clone())),
        ("userName", Value::String(user.name.clone())),
        ("tenant", Value::String(user.tenant.clone())),
        ("started", Value::Int(started.0)),
    ];
    Record::of(fields.into_iter().chain(more)).fields()
}

/// Refuses to resume the run of another user or of another commitment.
pub(crate) fn require_same(
    run: &Record,
    question: &Signed<Question>,
    user: &Principal,
) -> Result<(), QueryError> {
    match run.text("user") == user.id && *run.text("question") == *question.digest {
        true => Ok(()),
        false => Err(refused(format!(
            "run {} was begun by another user or with another commitment",
            run.text("id")
        ))),
    }
}

/// The receipt of the commit that ended a run.
pub(crate) fn receipt(directory: &Directory, version: Version) -> Result<Vec<u8>, QueryError> {
    let database = directory.database();
    let receipt = database
        .commit_receipt(database.system_graph(), version)
        .map_err(|error| chain(&error));
    receipt.and_then(|receipt| receipt.ok_or_else(|| "its commit is not kept".to_owned())).map_err(|reason| {
        failure(ErrorCode::ProcedureCallFailed, format!("the run is recorded as version {version} of `system`, but has no receipt: {reason}"))
    })
}

pub(crate) fn entries() -> Vec<Entry> {
    const TEXTS: [(&str, &str); 8] = [
        ("run", "id"),
        ("side", "side"),
        ("state", "state"),
        ("offer", "offer"),
        ("mode", "mode"),
        ("user", "userName"),
        ("tenant", "tenant"),
        ("peer", "peer"),
    ];
    let description = "The runs of private set intersection, the latest first. Users see their own, auditors those of their tenant, and administrators all.";
    let runs = TEXTS.iter().fold(
        Signature::new(Needs::LOGIN, "psi.runs", description),
        |entry, (column, _)| entry.gives(column, Type::String),
    );
    let runs = runs
        .gives("elements", Type::Integer)
        .gives("charged", Type::Integer)
        .gives("started", Type::DateTime)
        .rows(|call| {
            let row = |run: &Record| {
                let mut row = Vec::from(TEXTS.map(|(_, key)| run.value(key)));
                row.extend([
                    run.value("elements"),
                    run.value("charged"),
                    run.datetime("started"),
                ]);
                row
            };
            Ok(visible(
                call,
                "MATCH (r:PsiRun) RETURN properties(r) ORDER BY r.started DESC, r.side",
                Value::Null,
            )?
            .iter()
            .map(row)
            .collect())
        });
    let receipts = Signature::new(
        Needs::LOGIN,
        "psi.receipt",
        "The receipt of a run that has ended, for those whom psi.runs shows it.",
    );
    let receipts = receipts.takes("run", Type::String).gives("side", Type::String).gives("receipt", Type::Any).rows(|call| {
        let text = "MATCH (r:PsiRun {id: $id}) RETURN r {.*, ended: system_from(r)} ORDER BY r.side DESC";
        let mut rows = Vec::new();
        for run in visible(call, text, call.arguments.value(0).clone())? {
            if let (Value::DateTime(ended), false) = (run.value("ended"), &*run.text("state") == OPEN) {
                let ended = SystemTime(ended.epoch_second * 1_000_000 + i64::from(ended.nanosecond) / 1_000);
                let version = call.directory.database().system_graph().resolve(ended)?;
                rows.push(vec![run.value("side"), Value::Bytes(receipt(call.directory, version)?.into())]);
            }
        }
        match rows.is_empty() {
            true => Err(refused("no run with this id has ended; `retrograph psi runs` lists yours")),
            false => Ok(rows),
        }
    });
    vec![runs, receipts]
}

fn visible(call: &Call<'_, '_>, text: &str, id: Value) -> Result<Vec<Record>, QueryError> {
    let (caller, mut runs) = (
        call.user()?.principal()?,
        call.directory.records()?.run(text, [("id", id)])?,
    );
    runs.retain(|run| {
        let oversees = |key| oversees(call, &caller, &run.text(key));
        run.text("user") == caller.id
            || oversees("tenant")
            || &*run.text("side") == RESPONDER && oversees("peer")
    });
    Ok(runs)
}
