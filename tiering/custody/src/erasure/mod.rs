//! Erasure, which destroys the keys of some elements.
//!
//! ```text
//! (:Erasure {id, graph, group, family, elements, keys, sealed, plain, unreached, textDomain, reason, requestedBy, requested,
//!            state, epoch, erased, finalized, members, backup, writtenOff, earlierBackups})
//! ```
//!
//! An erasure is `deferred` while a hold covers it. It is `erased` once `system` orders its keys destroyed, from when on no
//! member reads the values. It is `final` once no member and no backup of the keyring has these keys. An
//! erasure that is withdrawn while it is deferred is `cancelled`.
//!
//! The state `partial` is not stored. It is shown in place of `erased` and `final` if something [remains] that gives a value back.

pub(crate) mod job;
mod moved;
mod procedures;
mod reach;
mod record;

use std::collections::{BTreeSet, HashSet};
use std::sync::Arc;

use retrograph_engine::QueryError;
use retrograph_engine::output::element_of;
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_graph::value::Value;
use retrograph_keyring::KeyRange;
use retrograph_server::{Database, Record, Records};

pub(crate) use self::procedures::procedures;
use self::reach::{Reach, has_plain_versions};
pub use self::record::RECORD_TITLE;
use crate::custody::{has_records, own};
use crate::keyring::{self, Settled};
use crate::procedure::{failed, int, list_of, now, refused};
use crate::{holds, texts};

/// A domain of keys, which `system` stores as a signed number.
fn domain(erasure: &Record, field: &str) -> Option<u64> {
    erasure.optional_int(field).map(i64::cast_unsigned)
}

/// What can give a value back although the keys of an erasure are destroyed.
fn remains(erasure: &Record) -> BTreeSet<String> {
    let plain = erasure.texts("plain");
    let both = erasure
        .texts("sealed")
        .into_iter()
        .filter(|name| plain.contains(name));
    let unreached = erasure
        .texts("unreached")
        .into_iter()
        .map(|it| it.to_string());
    both.map(|name| has_plain_versions(&name))
        .chain(unreached)
        .collect()
}

/// The state of an erasure as it is shown and signed.
fn state(erasure: &Record) -> Arc<str> {
    match erasure.text("state") {
        state if matches!(&*state, "erased" | "final") && !remains(erasure).is_empty() => {
            "partial".into()
        }
        state => state,
    }
}

/// What the elements of a deferred erasure have now, added to what they had when it was requested. They may have got new keys
/// in a fork meanwhile. Returns the fields that change.
fn reached_now(database: &Database, erasure: &Record) -> Result<Value, QueryError> {
    let listed = database.graphs().map_err(failed)?.into_iter();
    let Some(info) = listed
        .into_iter()
        .find(|info| int(info.group) == erasure.value("group"))
    else {
        return Ok(Value::map::<&str>([]));
    };
    let elements = erasure
        .texts("elements")
        .iter()
        .filter_map(|id| element_of(id))
        .collect();
    let graph = database.current_graph(&info.name).map_err(failed);
    // The keys that are known are destroyed in any case.
    let mut reach = graph.and_then(|graph| Reach::of(database, (&info, &graph), &elements, &|| Ok(()))).unwrap_or_else(|error| Reach {
        unreached: [format!("the elements may have got further keys while the erasure waited, and cannot be read: {error}")].into(),
        ..Reach::default()
    });
    reach
        .unreached
        .extend(erasure.texts("unreached").iter().map(ToString::to_string));
    reach.keys.extend(keys_of(erasure)?);
    reach.sealed.extend(erasure.texts("sealed"));
    reach.plain.extend(erasure.texts("plain"));
    Ok(Value::map([
        (
            "keys",
            Value::Bytes(KeyRange::encode_all(&reach.keys).into()),
        ),
        ("sealed", list_of(reach.sealed)),
        ("plain", list_of(reach.plain)),
        ("unreached", list_of(reach.unreached)),
    ]))
}

fn keys_of(erasure: &Record) -> Result<Vec<KeyRange>, QueryError> {
    let keys = erasure
        .bytes("keys")
        .and_then(|keys| KeyRange::decode_all(&keys));
    keys.ok_or_else(|| {
        refused(format!(
            "the keys of erasure {} cannot be read",
            erasure.text("id")
        ))
    })
}

/// What an erasure has to wait for.
fn obstacles(records: &Records<'_>, erasure: &Record) -> Result<Vec<String>, QueryError> {
    let elements: HashSet<_> = erasure.texts("elements").into_iter().collect();
    let mut holds = holds::active_in(records, erasure.value("family"))?;
    // Any hold covers the query texts of its graph.
    holds.retain(|hold| {
        hold.value("elements").is_null()
            || domain(erasure, "textDomain").is_some()
            || hold
                .texts("elements")
                .iter()
                .any(|element| elements.contains(element))
    });
    let mut obstacles = Vec::from_iter(holds.iter().map(holds::named));
    obstacles.dedup();
    let unconfirmed = records.run("MATCH (:UnconfirmedHolds) RETURN {found: true}", [])?;
    obstacles.extend(
        unconfirmed
            .first()
            .map(|_| "`retrograph hold confirm` after the restore".to_owned()),
    );
    Ok(obstacles)
}

/// Orders the keys of a deferred erasure destroyed, unless it has to wait. Returns whether it did.
fn carry_out(
    database: &Database,
    records: &Records<'_>,
    erasure: &Record,
) -> Result<bool, QueryError> {
    if !obstacles(records, erasure)?.is_empty() {
        return Ok(false);
    }
    let mut ranges = keys_of(erasure)?;
    let keyring = database.keyring().current().map_err(failed)?;
    let generation = domain(erasure, "family").and_then(|family| keyring.first_key(family));
    ranges.extend(generation.map(|name| KeyRange {
        first: 0,
        ..name.into()
    }));
    ranges.extend(
        domain(erasure, "textDomain").map(|domain| texts::keys_until(domain, MachineClock.now().0)),
    );
    let epoch = keyring::order_destruction(database, records, &ranges)?;
    let text =
        "MATCH (e:Erasure {id: $id}) SET e.state = 'erased', e.epoch = $epoch, e.erased = $now";
    records.run(
        text,
        [
            ("id", erasure.value("id")),
            ("epoch", int(epoch)),
            ("now", now()),
        ],
    )?;
    Ok(true)
}

/// Carries out the erasures that no hold covers any more.
pub(crate) fn carry_out_deferred(database: &Database) -> Result<(), QueryError> {
    if !has_records(database, "Erasure") {
        return Ok(());
    }
    let text = "MATCH (e:Erasure {state: 'deferred'}) RETURN properties(e) ORDER BY e.requested";
    let mut is_any = false;
    for erasure in database.records()?.run(text, [])? {
        if !obstacles(&database.records()?, &erasure)?.is_empty() {
            continue;
        }
        let fields = reached_now(database, &erasure)?;
        let by = own(format!("carry out erasure {}", erasure.text("id")));
        let (is_erased, _) = database.change_records(&by, |records| {
            let text = "MATCH (e:Erasure {id: $id, state: 'deferred'}) SET e += $fields RETURN properties(e)";
            let updated = records.run(text, [("id", erasure.value("id")), ("fields", fields.clone())])?;
            updated.first().map_or(Ok(false), |erasure| carry_out(database, records, erasure))
        })?;
        is_any |= is_erased;
    }
    if is_any {
        database.spread_rules();
    }
    Ok(())
}

/// Marks the erasures as final that all holders of the keyring have settled.
pub(crate) fn finalize(
    database: &Database,
    settings: &Record,
    settled: &[(u64, Result<Settled, String>)],
) -> Result<(), QueryError> {
    let epochs = settled
        .iter()
        .map(|(_, settled)| settled.as_ref().map_or(0, |settled| settled.epoch));
    let epoch = epochs.min().unwrap_or(0);
    database.change_records(
        &own(format!(
            "declare the erasures up to key epoch {epoch} final"
        )),
        |records| {
            // A member or a store that was added meanwhile has not been asked.
            if keyring::settings(records)?.fields() != settings.fields() {
                return Ok(());
            }
            let fields = [
                ("state", "final".into()),
                ("finalized", now()),
                ("members", list_of(settings.texts("holders"))),
                ("backup", settings.value("backup")),
                ("writtenOff", settings.value("writtenOff")),
                ("earlierBackups", settings.value("earlierBackups")),
            ];
            let text =
                "MATCH (e:Erasure {state: 'erased'}) WHERE e.epoch <= $epoch SET e += $fields";
            records
                .run(
                    text,
                    [("epoch", int(epoch)), ("fields", Value::map(fields))],
                )
                .map(drop)
        },
    )?;
    Ok(())
}
