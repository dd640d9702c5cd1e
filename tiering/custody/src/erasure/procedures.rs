//! The procedures `erasure.*`.

use std::sync::Arc;

use retrograph_engine::types::Type;
use retrograph_engine::{Duty, Needs, QueryError};
use retrograph_graph::value::Value;
use retrograph_identity::Rows;
use retrograph_server::{Database, Field, SystemRecord, datetime};

use super::{Erasure, Stage, declare_final, obstacles, progress, record, remains, request, state};
use crate::procedure::{Call, Declared, int, list_of, refused, texts_type};

pub(crate) fn procedures() -> Vec<Declared> {
    let columns = || {
        vec![
            ("id", Type::String),
            ("graph", Type::String),
            ("state", Type::String),
            ("elements", Type::Integer),
            ("erases", texts_type()),
            ("keeps", texts_type()),
            ("waitsFor", texts_type()),
            ("requestedBy", Type::String),
            ("requested", Type::DateTime),
            ("erased", Type::DateTime),
            ("final", Type::DateTime),
            ("until", Type::DateTime),
            ("related", texts_type()),
        ]
    };
    vec![
        Declared {
            name: "erasure.request",
            needs: Needs::duty(Duty::Erase),
            description: "Erases properties of the elements that the query `subject` finds, in every version, fork and backup: the \
                          personal ones, and those of the option `properties`, where ['*'] is all. The other options are the query's \
                          `parameters`, the ids of further `elements`, `include` for 'relationships', 'twins', 'merged' and 'matches', \
                          the properties by which imports `suppress` the subject, a `reason`, `atMost` so many elements, `texts` to \
                          erase all sealed query texts of the graph too, and `dryRun`.",
            parameters: vec![
                ("graph", Type::String),
                ("subject", Type::String),
                ("options", Type::Map),
            ],
            required: 2,
            results: columns(),
            body: request::request,
        },
        Declared {
            name: "erasure.list",
            needs: Needs::LOGIN,
            description: "The erasures, the latest first. Each is `deferred` by a hold, `cancelled`, `erasing`, `erased`, `final`, or `partial` if a value stays readable somewhere.",
            parameters: Vec::new(),
            required: 0,
            results: columns(),
            body: |call| {
                visible(call, Value::Null)?
                    .iter()
                    .map(|erasure| row(call.database, erasure, None))
                    .collect()
            },
        },
        Declared {
            name: "erasure.record",
            needs: Needs::LOGIN,
            description: "The signed record of an erasure as it stands: what went, what stays, and whether it is final.",
            parameters: vec![("id", Type::String)],
            required: 1,
            results: vec![("record", Type::String)],
            body: signed_record,
        },
        Declared {
            name: "erasure.resume",
            needs: Needs::duty(Duty::Erase),
            description: "Goes on with the erasures that are not final, and lists all erasures. A server does the same by itself.",
            parameters: Vec::new(),
            required: 0,
            results: columns(),
            body: resume,
        },
        Declared {
            name: "erasure.writeOff",
            needs: Needs::ADMINISTER,
            description: "Declares that the backups and cold files which an erasure waits for are destroyed. The record says so.",
            parameters: vec![("id", Type::String)],
            required: 1,
            results: columns(),
            body: write_off,
        },
    ]
}

/// The erasures that the caller may see: all, or the one with an id.
fn visible(call: &Call<'_, '_>, id: Value) -> Result<Vec<Erasure>, QueryError> {
    call.check_oversees(Duty::Erase)?;
    call.database.refresh_users(None);
    let text = "MATCH (e:Erasure) WHERE $id IS NULL OR e.id = $id OPTIONAL MATCH (g:Graph {group: e.group}) \
                RETURN e {.*, graph: coalesce(g.name, e.graph), isListed: g IS NOT NULL} ORDER BY e.requested DESC";
    let all = call.database.records()?.run(text, [("id", id)])?;
    // The record names elements and properties, which a policy may hide.
    let seen = call
        .audited(Duty::Erase, all)?
        .into_iter()
        .filter(|(_, is_restricted)| !is_restricted);
    seen.map(|(erasure, _)| Erasure::read(&erasure)).collect()
}

/// What keeps an erasure from being final. `trouble` is what the last attempt has met.
pub(super) fn waits_for(
    database: &Database,
    erasure: &Erasure,
    trouble: Option<String>,
) -> Result<Vec<String>, QueryError> {
    let mut all = match &*erasure.state {
        "cancelled" => return Ok(Vec::new()),
        "final" => Vec::new(),
        "erased" => {
            let mut all =
                Vec::from_iter(erasure.remainders.iter().flatten().map(ToString::to_string));
            if all.is_empty() {
                all.extend(match erasure.stage {
                    Some(Stage::Values) => Some("the redaction of the graphs".to_owned()),
                    Some(Stage::Files) => {
                        Some("the members, which are rewriting their files".to_owned())
                    }
                    Some(Stage::Copies) => Some("a check of the backups and cold files".to_owned()),
                    Some(Stage::Done) | None => None,
                });
            }
            let is_held_up = erasure.stage == Some(Stage::Files) && erasure.remainders.is_some();
            all.extend(
                is_held_up.then(|| "after that, any older backups and cold files".to_owned()),
            );
            let holds = erasure.kept_for.iter().flatten();
            all.extend(holds.map(|hold| {
                format!(
                    "{hold}, which keeps a query text that is sealed under a key of this erasure"
                )
            }));
            let has_keys = erasure.epoch.is_some() && erasure.members.is_none();
            let of_keys = "a member or the backup of the keyring; see `retrograph keyring status`";
            all.extend(trouble.or_else(|| has_keys.then(|| of_keys.to_owned())));
            all
        }
        _ => obstacles(database, &database.records()?, erasure)?,
    };
    all.extend(remains(erasure));
    Ok(all)
}

pub(super) fn row(
    database: &Database,
    erasure: &Erasure,
    trouble: Option<String>,
) -> Result<Vec<Value>, QueryError> {
    let state = state(erasure);
    let mut row = vec![
        erasure.id.to_value(),
        erasure.graph.to_value(),
        Value::String(Arc::clone(&state)),
    ];
    row.extend([
        int(erasure.elements.len() as u64),
        erasure.erases().to_value(),
        erasure.plain.to_value(),
    ]);
    row.extend([
        list_of(waits_for(database, erasure, trouble)?),
        erasure.requested_by.to_value(),
    ]);
    row.extend([datetime(erasure.requested), datetime(erasure.erased)]);
    row.push(if &*state == "final" {
        datetime(erasure.finalized)
    } else {
        Value::Null
    });
    row.extend([
        datetime(erasure.until),
        erasure.related.clone().unwrap_or_default().to_value(),
    ]);
    Ok(row)
}

/// The erasure whose id is the first argument.
fn the_one(call: &Call<'_, '_>) -> Result<Erasure, QueryError> {
    let id = call.arguments.text(0)?;
    let unknown = || {
        refused(format!(
            "there is no erasure `{id:.40}` for you; `retrograph erasure list` shows them"
        ))
    };
    visible(call, id.as_str().into())?
        .into_iter()
        .next()
        .ok_or_else(unknown)
}

fn signed_record(call: &Call<'_, '_>) -> Result<Rows, QueryError> {
    let erasure = the_one(call)?;
    let waits_for = waits_for(call.database, &erasure, None)?;
    Ok(vec![vec![Value::string(record::signed(
        call.database,
        &erasure,
        &waits_for,
    )?)]])
}

/// Does at once what the upkeep would do soon. Without a server, nothing else goes on with an erasure.
fn resume(call: &Call<'_, '_>) -> Result<Rows, QueryError> {
    call.check_oversees(Duty::Erase)?;
    let outcome = call
        .custody
        .maintain()
        .and(progress::await_members(call.custody, call.database));
    let trouble = outcome.err().map(|error| retrograph_errors::chain(&error));
    let all = visible(call, Value::Null)?;
    all.iter()
        .map(|erasure| row(call.database, erasure, trouble.clone()))
        .collect()
}

fn write_off(call: &Call<'_, '_>) -> Result<Rows, QueryError> {
    let erasure = the_one(call)?;
    let by = call.by(format!(
        "write off the copies that erasure {} waits for",
        erasure.id
    ));
    let text = "MATCH (e:Erasure {id: $id, stage: 'copies'}) WHERE size(e.remainders) > 0 \
                SET e.stage = 'done', e.declaredGone = e.remainders, e.remainders = null, e.until = null RETURN {id: e.id}";
    call.database.change_records(&by, |records| {
        match records.run(text, [("id", erasure.id.to_value())])?.is_empty() {
            true => Err(refused("only an erasure that waits for nothing but backups and cold files can have these written off")),
            false => declare_final(records),
        }
    })?;
    Ok(vec![row(call.database, &the_one(call)?, None)?])
}
