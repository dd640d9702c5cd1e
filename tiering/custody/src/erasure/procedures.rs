//! The procedures `erasure.*`.

use std::cell::Cell;
use std::sync::Arc;

use retrograph_approvals::commit_guarded;
use retrograph_engine::output::element_id;
use retrograph_engine::types::Type;
use retrograph_engine::{Duty, Needs, QueryError};
use retrograph_errors::chain;
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_graph::value::{Map, Value};
use retrograph_identity::Rows;
use retrograph_keyring::KeyRange;
use retrograph_server::{Database, Field, SystemRecord, datetime, generation_domain, text_domain};

use super::reach::Reach;
use super::{Erasure, approval, carry_out, job, obstacles, record, remains, state};
use crate::procedure::{Call, Declared, failed, int, list_of, new_id, refused, texts_type};
use crate::{elements, holds, keyring, texts};

/// How many elements an erasure may have unless its caller allows more. It cannot be undone, so a query that finds far more
/// than one person is taken for a mistake.
const ELEMENTS: usize = 20;
const ELEMENTS_MAX: usize = 100_000;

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
        ]
    };
    vec![
        Declared {
            name: "erasure.request",
            needs: Needs::duty(Duty::Erase),
            description: "Erases the personal properties of the elements that the query `subject` finds, in every version, fork and \
                          backup. The options are its `parameters`, a `reason`, `atMost` so many elements, `texts` to erase all query \
                          texts of the graph too, and `dryRun`.",
            parameters: vec![
                ("graph", Type::String),
                ("subject", Type::String),
                ("options", Type::Map),
            ],
            required: 2,
            results: columns(),
            body: request,
        },
        Declared {
            name: "erasure.list",
            needs: Needs::LOGIN,
            description: "The erasures, the latest first. Each is `deferred` by a hold, `cancelled`, `erased`, `final`, or `partial` if a value stays readable somewhere.",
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
fn waits_for(
    database: &Database,
    erasure: &Erasure,
    trouble: Option<String>,
) -> Result<Vec<String>, QueryError> {
    let mut all = match &*erasure.state {
        "cancelled" => return Ok(Vec::new()),
        "final" => Vec::new(),
        "erased" => vec![trouble.unwrap_or_else(|| {
            "a member or the backup of the keyring; see `retrograph keyring status`".to_owned()
        })],
        _ => obstacles(&database.records()?, erasure)?,
    };
    all.extend(remains(erasure));
    Ok(all)
}

fn row(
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
        erasure.sealed.to_value(),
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
    Ok(row)
}

fn signed_record(call: &Call<'_, '_>) -> Result<Rows, QueryError> {
    let id = call.arguments.text(0)?;
    let unknown = || {
        refused(format!(
            "there is no erasure `{id:.40}` for you; `retrograph erasure list` shows them"
        ))
    };
    let erasure = visible(call, id.as_str().into())?
        .into_iter()
        .next()
        .ok_or_else(unknown)?;
    let waits_for = waits_for(call.database, &erasure, None)?;
    Ok(vec![vec![Value::string(record::signed(
        call.database,
        &erasure,
        &waits_for,
    )?)]])
}

fn is_set(options: &Map, name: &str) -> Result<bool, QueryError> {
    match options.get(name) {
        None => Ok(false),
        Some(Value::Bool(is_set)) => Ok(*is_set),
        Some(_) => Err(refused(format!("the option `{name}` is true or false"))),
    }
}

/// The record of the erasure that a call asks for, as one that is deferred.
fn requested(call: &Call<'_, '_>, options: &Map) -> Result<Erasure, QueryError> {
    let (info, text) = (call.graph()?, call.arguments.text(1)?);
    let graph = call.database.recalled_graph(&info.name).map_err(failed)?;
    let limit = match options.get("atMost") {
        None => ELEMENTS,
        Some(Value::Int(limit)) if (1..=ELEMENTS_MAX as i64).contains(limit) => *limit as usize,
        Some(_) => {
            return Err(refused(format!(
                "the option `atMost` is a number from 1 to {ELEMENTS_MAX}"
            )));
        }
    };
    let reason = [options.get("reason").cloned().unwrap_or_default()];
    if !reason[0].is_null() {
        retrograph_approvals::reason(
            &retrograph_identity::Arguments::new("the option `reason`", &reason),
            0,
        )?;
    }
    let too_many = || {
        refused(format!(
            "the query finds more than {limit} elements, and an erasure cannot be undone; allow more with `atMost` (--at-most)"
        ))
    };
    let elements = elements::find(call, &graph, (&text, options), limit)?.ok_or_else(too_many)?;
    let Reach {
        mut keys,
        sealed,
        plain,
        unreached,
    } = Reach::of(call.database, (&info, &graph), &elements, &|| {
        (call.context.check)(0).map(drop)
    })?;
    if keys.is_empty() {
        return Err(refused(format!(
            "the elements have no sealed property, so nothing can be erased; declare properties with `REQUIRE … IS PERSONAL`, and write them again. Their plain properties are: {}",
            Vec::from_iter(plain).join(", ")
        )));
    }
    let has_texts = is_set(options, "texts")?;
    if has_texts {
        let inherited = texts::inherited(&graph).into_iter();
        keys.extend(inherited.map(|id| texts::keys_until(text_domain(id), info.created.0)));
    }
    let text_domain = graph
        .identity()
        .filter(|_| has_texts)
        .map(|of| text_domain(of.graph));
    Ok(Erasure {
        id: new_id().into(),
        graph: Arc::clone(&info.name),
        group: info.group,
        family: generation_domain(&graph),
        elements: elements
            .into_iter()
            .map(|id| Arc::from(element_id(id)))
            .collect(),
        keys: KeyRange::encode_all(&keys).into(),
        sealed: sealed.into_iter().collect(),
        plain: plain.into_iter().collect(),
        unreached: Some(unreached.into_iter().map(Arc::from).collect()),
        text_domain,
        reason: Field::from_value(&reason[0]),
        requested_by: Arc::clone(&call.context.caller.user),
        requested: MachineClock.now(),
        state: "deferred".into(),
        epoch: None,
        erased: None,
        finalized: None,
        members: None,
        backup: None,
        written_off: None,
        earlier_backups: None,
        is_approved: None,
        lost_holds: None,
    })
}

fn request(call: &Call<'_, '_>) -> Result<Rows, QueryError> {
    let (database, options) = (
        call.database,
        call.options(2, &["parameters", "reason", "atMost", "texts", "dryRun"])?,
    );
    let caller = call.context.caller;
    database.require_in_relatives(caller, Duty::Erase, &call.arguments.text(0)?)?;
    keyring::settings(&database.records()?)?;
    let erasure = requested(call, &options)?;
    if is_set(&options, "dryRun")? {
        let mut row = row(database, &erasure, None)?;
        (row[0], row[2]) = (Value::Null, "dry run".into());
        if caller.authorizer.is_some()
            && approval::needed(&database.records()?, &erasure, caller)?.is_some()
        {
            let others = waits_for(database, &erasure, None)?.into_iter();
            row[6] = list_of(others.chain(["the approval of an ombudsperson".to_owned()]));
        }
        return Ok(vec![row]);
    }
    let changing = call.custody.changing.lock();
    holds::reconcile(database)?;
    let activity = format!(
        "request erasure {} in graph `{}`",
        erasure.id, erasure.graph
    );
    let is_erased = Cell::new(false);
    commit_guarded(database, &caller.into(), &activity, |records| {
        let change = approval::needed(records, &erasure, caller)?;
        let is_approved = (change.is_some() && caller.authorizer.is_some()).then_some(true);
        records.create(&Erasure {
            is_approved,
            ..erasure.clone()
        })?;
        is_erased.set(carry_out(database, records, &erasure)?);
        Ok(change)
    })?;
    // A step that cannot be stated now is stated by the upkeep, and must not make the erasure look refused.
    let record_job = |erasure| drop(job::record(database, erasure, &caller.actor));
    record_job(&erasure);
    drop(changing);
    let mut trouble = None;
    if is_erased.get() {
        database.spread_rules();
        trouble = keyring::maintain(call.custody, database)
            .err()
            .map(|error| chain(&error));
    } else {
        // The upkeep tries again to save the request beside the keyring's backup, and reports a failure.
        let _ = keyring::maintain(call.custody, database);
    }
    let stored = database
        .records()?
        .find::<Erasure>(&[("id", erasure.id.to_value())])?;
    stored.iter().for_each(record_job);
    stored
        .iter()
        .map(|erasure| row(database, erasure, trouble.clone()))
        .collect()
}
