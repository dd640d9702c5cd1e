//! The records of runs on either side, their listing and their receipts.

use retrograph_server::{Field, SystemRecord, datetime, record};
use std::sync::Arc;

use retrograph_engine::functions::Signature;
use retrograph_engine::types::Type;
use retrograph_engine::{Needs, QueryError};
use retrograph_errors::{ErrorCode, chain};
use retrograph_graph::ids::{SystemTime, Version};
use retrograph_graph::value::Value;
use retrograph_identity::{Call, Directory, Entry, ForUsers, Principal, Record, Records};
use retrograph_psi::{Question, Signed};

use crate::access::oversees;
use crate::{failure, refused};

/// The sides. A run between two tenants of one cluster has a record for each.
pub(crate) const ASKER: &str = "asker";
pub(crate) const RESPONDER: &str = "responder";

/// The states. A run that is `open` has a call, or had one at a member that failed.
pub(crate) const OPEN: &str = "open";
pub(crate) const STOPPED: &str = "stopped";
pub(crate) const COMPLETE: &str = "complete";

record! {
    /// A run as one side knows it.
    pub(crate) struct RunRecord: "PsiRun" {
        "id" => id: Arc<str>,
        "side" => side: Arc<str>,
        "state" => state: Arc<str>,
        "offer" => offer: Arc<str>,
        "mode" => mode: Arc<str>,
        "elements" => elements: u64,
        /// The digests of the two commitments. The asker learns the reply at the end.
        "question" => question: Arc<str>,
        "reply" => reply: Option<Arc<str>>,
        "user" => user: Arc<str>,
        "userName" => user_name: Arc<str>,
        "tenant" => tenant: Arc<str>,
        /// The other side: for the responder the offer's tenant, and for the asker the responder's address.
        "peer" => peer: Arc<str>,
        "started" => started: SystemTime,
    }
}

record! {
    /// What the responder's record of a run has besides.
    pub(crate) struct Answered: "PsiRun" {
        "revision" => revision: Arc<str>,
        "rights" => rights: Arc<str>,
        /// The version of the graph that the set is read from.
        "version" => version: Version,
        /// How many calls have opened the run.
        "attempt" => attempt: u64,
        "charged" => charged: u64,
    }
}

record! {
    /// What the asker's record of a run has besides.
    pub(crate) struct Asked: "PsiRun" {
        "graph" => graph: Arc<str>,
    }
}

fn key(side: &str, id: &str) -> [(&'static str, Value); 2] {
    [("id", id.into()), ("side", side.into())]
}

/// The record of a run on one side, with what that side has besides.
pub(crate) fn find<T: SystemRecord>(
    records: &Records<'_>,
    side: &str,
    id: &str,
) -> Result<Option<(RunRecord, T)>, QueryError> {
    let text = "MATCH (r:PsiRun {id: $id, side: $side}) RETURN properties(r)";
    let found = records.run(text, key(side, id))?.pop();
    found
        .map(|run| Ok((RunRecord::read(&run)?, T::read(&run)?)))
        .transpose()
}

/// Changes some fields of the record of a run.
pub(crate) fn update(
    records: &Records<'_>,
    side: &str,
    id: &str,
    fields: Value,
) -> Result<(), QueryError> {
    let [id, side] = key(side, id);
    let text = "MATCH (r:PsiRun {id: $id, side: $side}) SET r += $fields";
    records.run(text, [id, side, ("fields", fields)]).map(drop)
}

impl RunRecord {
    pub(crate) fn open(
        side: &str,
        question: &Signed<Question>,
        user: &Principal,
        peer: &str,
        started: SystemTime,
    ) -> Self {
        let asked = &question.statement;
        Self {
            id: asked.run.as_str().into(),
            side: side.into(),
            state: OPEN.into(),
            offer: asked.offer.as_str().into(),
            mode: asked.mode.name().into(),
            elements: asked.elements,
            question: question.digest.as_str().into(),
            reply: None,
            user: Arc::clone(&user.id),
            user_name: Arc::clone(&user.name),
            tenant: Arc::clone(&user.tenant),
            peer: peer.into(),
            started,
        }
    }

    /// Creates or replaces the record, with what its side has besides.
    pub(crate) fn save(
        &self,
        records: &Records<'_>,
        besides: &impl SystemRecord,
    ) -> Result<(), QueryError> {
        let key = key(&self.side, &self.id);
        records.save(&key, self)?;
        records.save(&key, besides)
    }

    /// Refuses to resume the run of another user or of another commitment.
    pub(crate) fn require_same(
        &self,
        question: &Signed<Question>,
        user: &Principal,
    ) -> Result<(), QueryError> {
        match self.user == user.id && *self.question == *question.digest {
            true => Ok(()),
            false => Err(refused(format!(
                "run {} was begun by another user or with another commitment",
                self.id
            ))),
        }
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
            let row = |(run, properties): &(RunRecord, Record)| {
                let mut row = Vec::from(TEXTS.map(|(_, key)| properties.value(key)));
                row.extend([
                    run.elements.to_value(),
                    properties.value("charged"),
                    datetime(run.started),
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
        for (run, properties) in visible(call, text, call.arguments.value(0).clone())? {
            if let (Value::DateTime(ended), false) = (properties.value("ended"), &*run.state == OPEN) {
                let ended = SystemTime(ended.epoch_second * 1_000_000 + i64::from(ended.nanosecond) / 1_000);
                let version = call.directory.database().system_graph().resolve(ended)?;
                rows.push(vec![run.side.to_value(), Value::Bytes(receipt(call.directory, version)?.into())]);
            }
        }
        match rows.is_empty() {
            true => Err(refused("no run with this id has ended; `retrograph psi runs` lists yours")),
            false => Ok(rows),
        }
    });
    vec![runs, receipts]
}

/// The runs that a statement returns and the caller may see, each with all that the statement says of it.
fn visible(
    call: &Call<'_, '_>,
    text: &str,
    id: Value,
) -> Result<Vec<(RunRecord, Record)>, QueryError> {
    let (caller, mut runs) = (call.user()?.principal()?, Vec::new());
    for properties in call.directory.records()?.run(text, [("id", id)])? {
        let run = RunRecord::read(&properties)?;
        if run.user == caller.id
            || oversees(call, &caller, &run.tenant)
            || &*run.side == RESPONDER && oversees(call, &caller, &run.peer)
        {
            runs.push((run, properties));
        }
    }
    Ok(runs)
}
