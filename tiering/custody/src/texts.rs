//! The retention of query texts, which destroys the keys of old openings.
//!
//! ```text
//! (:TextRetention {domain, family, group, graph, period, until, dropped})
//! ```
//!
//! The openings up to `until` have expired. The record outlives its graph, whose openings remain in forks and backups.

use std::borrow::Cow;
use std::sync::Arc;

use retrograph_engine::types::Type;
use retrograph_engine::{Needs, QueryError};
use retrograph_graph::Graph;
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_graph::incarnation::Cause;
use retrograph_graph::value::{Value, temporal};
use retrograph_identity::Rows;
use retrograph_keyring::KeyRange;
use retrograph_server::{Database, Record, SettingKind, generation_domain, text_domain};

use crate::custody::{has_records, own};
use crate::keyring;
use crate::procedure::{Call, Declared, failed, int, refused};

/// Texts expire in steps of one of so many parts of their period, because each step changes the keyring and its backup.
const PARTS: i64 = 32;

/// The shortest period, and the shortest step, in microseconds.
const MINUTE: i64 = 60_000_000;

/// A copy seals its openings under keys of its own, so its record has another domain.
pub(crate) const SETTING: SettingKind = SettingKind {
    noun: "text retention",
    read: Cow::Borrowed(
        "MATCH (t:TextRetention {group: g.group}) WHERE t.period IS NOT NULL WITH 'period' AS name, t {.period} AS fields",
    ),
    remove: Cow::Borrowed("MATCH (t:TextRetention {group: g.group}) REMOVE t.period"),
    add: Cow::Borrowed(
        "MERGE (t:TextRetention {domain: $own.domain}) SET t += $fields, t.family = $own.family, t.group = g.group, t.graph = g.name",
    ),
    own: |records, graph| {
        keyring::settings(records)?;
        Ok(Value::map([
            ("domain", int(domain_of(graph)?)),
            ("family", int(generation_domain(graph))),
        ]))
    },
};

/// The domain of the keys that seal the openings of a graph.
fn domain_of(graph: &Graph) -> Result<u64, QueryError> {
    let identity = graph
        .identity()
        .ok_or_else(|| refused("the graph has no leader yet"))?;
    Ok(text_domain(identity.graph))
}

pub(crate) fn procedures() -> Vec<Declared> {
    let retain = Declared {
        name: "graph.retainTexts",
        needs: Needs::ADMINISTER,
        description: "Says for how long the receipts of a graph keep their query texts and parameters, such as duration('P30D'); \
                      null is for ever. It applies to the openings that are sealed: those from now on, and those since the graph has \
                      personal properties.",
        parameters: vec![("graph", Type::String), ("period", Type::Duration)],
        required: 2,
        results: Vec::new(),
        body: retain,
    };
    let list = Declared {
        name: "graph.textRetention",
        needs: Needs::INSPECT,
        description: "For how long graphs keep the query texts of their receipts, and up to when these have expired.",
        parameters: Vec::new(),
        required: 0,
        results: vec![
            ("graph", Type::String),
            ("period", Type::Duration),
            ("expiredUntil", Type::DateTime),
        ],
        body: list,
    };
    vec![retain, list]
}

fn retain(call: &Call<'_, '_>) -> Result<Rows, QueryError> {
    let (database, info) = (call.database, call.graph()?);
    let period = match call.arguments.value(1) {
        Value::Null => Value::Null,
        given => {
            let micros = |it: &temporal::Duration| {
                it.days
                    .checked_mul(86_400)?
                    .checked_add(it.seconds)?
                    .checked_mul(1_000_000)
            };
            let micros = match given {
                Value::Duration(period) if period.months == 0 => micros(period),
                _ => None,
            };
            let wrong = || {
                call.arguments.wrong(
                    1,
                    "a duration of a minute or more, without months and years",
                )
            };
            Value::Int(
                micros
                    .filter(|micros| *micros >= MINUTE)
                    .ok_or_else(wrong)?,
            )
        }
    };
    let graph = database.graph(&info.name).map_err(failed)?;
    let domain = domain_of(&graph)?;
    // An original that still exists has a retention of its own.
    let mut existing = Vec::new();
    for other in database.graphs().map_err(failed)? {
        match database.graph(&other.name) {
            Ok(other) => existing.extend(other.identity().map(|identity| identity.graph)),
            Err(error)
                if database
                    .common_version([&info.name, &other.name])
                    .map_err(failed)?
                    .is_some() =>
            {
                return Err(failed(error));
            }
            Err(_) => {}
        }
    }
    let inherited = inherited(&graph)
        .into_iter()
        .filter(|id| !existing.contains(id));
    let inherited = Value::List(inherited.map(|id| int(text_domain(id))).collect());
    let fields = [
        ("period", period),
        ("family", int(generation_domain(&graph))),
        ("group", int(info.group)),
        ("graph", Value::String(Arc::clone(&info.name))),
    ];
    database.change_records(
        &call.by(format!("keep the query texts of graph `{}`", info.name)),
        |records| {
            keyring::settings(records)?;
            let text = "MERGE (t:TextRetention {domain: $domain}) SET t += $fields \
                        FOREACH (domain IN $inherited | MERGE (old:TextRetention {domain: domain}) \
                        SET old += t {.period, .family}, old.dropped = coalesce(old.dropped, $created))";
            records.run(
                text,
                [
                    ("domain", int(domain)),
                    ("fields", Value::map(fields.clone())),
("inherited", inherited.clone()),
("created", Value::Int(info.created.0)),
                ],
            )
        },
    )?;
    database.spread_rules();
    call.custody.maintain()?;
    Ok(Rows::new())
}

fn list(call: &Call<'_, '_>) -> Result<Rows, QueryError> {
    let text = "MATCH (t:TextRetention), (g:Graph {group: t.group}) \
                RETURN t {.until, graph: g.name, period: duration({days: t.period / 86400000000, microseconds: t.period % 86400000000})} ORDER BY g.name";
    let all = call.database.records()?.run(text, [])?;
    Ok(all
        .iter()
        .map(|it| vec![it.value("graph"), it.value("period"), it.datetime("until")])
        .collect())
}

/// The ids of the graphs that a graph was restored from. It has their receipts, whose openings are sealed under their keys.
pub(crate) fn inherited(graph: &Graph) -> Vec<[u8; 16]> {
    let incarnation_entries = graph.incarnation_entries();
    let restores = incarnation_entries
        .iter()
        .rev()
        .take_while(|incarnation_entry| incarnation_entry.cause != Cause::Fork);
    restores
        .filter(|incarnation_entry| incarnation_entry.parent.0 != incarnation_entry.incarnation.0)
        .map(|incarnation_entry| incarnation_entry.parent.0)
        .collect()
}

/// The keys of the openings of a graph up to an instant.
pub(crate) fn keys_until(domain: u64, micros: i64) -> KeyRange {
    KeyRange {
        domain,
        first: 0,
        last: micros.max(0).cast_unsigned() / 1_000,
    }
}

/// Up to when the texts of a record are to expire, if that is worth a step.
fn due(retention: &Record, now: i64) -> Option<i64> {
    let (period, until) = (
        retention.optional_int("period")?,
        retention.optional_int("until").unwrap_or(0),
    );
    let is_over = retention
        .optional_int("dropped")
        .is_some_and(|dropped| dropped <= until);
    let is_due = now - period - until >= (period / PARTS).max(MINUTE);
    (is_due && !is_over && retention.value("isHeld") != Value::Bool(true)).then_some(now - period)
}

/// Destroys the keys of the openings that have become too old, unless a hold is on their graph, or on a fork or copy of it.
pub(crate) fn expire(database: &Database) -> Result<(), QueryError> {
    if !has_records(database, "TextRetention")
        || database.are_holds_unconfirmed().map_err(failed)?
    {
        return Ok(());
    }
    let now = MachineClock.now().0;
    database.change_records(&own("let query texts expire".to_owned()), |records| {
        let text = "MATCH (t:TextRetention) WHERE t.dropped IS NULL AND NOT EXISTS { (:Graph {group: t.group}) } SET t.dropped = $now";
        records.run(text, [("now", Value::Int(now))])?;
        let text = "MATCH (t:TextRetention) RETURN t {.*, isHeld: EXISTS { (:Hold {family: t.family, state: 'active'}) }}";
        let mut ranges = Vec::new();
        for retention in records.run(text, [])? {
            if let Some(until) = due(&retention, now) {
                ranges.push(keys_until(retention.optional_int("domain").unwrap_or(0).cast_unsigned(), until));
                let text = "MATCH (t:TextRetention {domain: $domain}) SET t.until = $until";
                records.run(text, [("domain", retention.value("domain")), ("until", Value::Int(until))])?;
            }
        }
        match ranges.is_empty() {
            true => Ok(()),
            false => keyring::order_destruction(database, records, &ranges).map(drop),
        }
    })?;
    Ok(())
}
