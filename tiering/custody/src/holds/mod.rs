//! Legal holds.
//!
//! A hold is first an entry of its graph's log, which stops the horizon, and then a record of `system`, which stops erasures,
//! drops and the pruning of backups. A release goes the other way. [`reconcile`] completes what a crash or a restore has
//! left in between, always towards keeping the hold.
//!
//! ```text
//! (:Hold {id, case, authority, graph, group, family, fromVersion, fromTime, toVersion, toTime, elements, placedBy, placed,
//!         state, releasedBy, released, approval})
//! ```
//!
//! `family` is shared by a graph and its forks. `elements` is absent if the whole graph is held.

mod procedures;

use std::sync::Arc;

use retrograph_engine::QueryError;
use retrograph_graph::value::Value;
use retrograph_graph::{Graph, Hold};
use retrograph_raft::GroupId;
use retrograph_server::{
    Database, GraphInfo, Record, Records, generation_domain, read_parameters, write_parameters,
};

pub(crate) use self::procedures::{procedures, release_entry};
use crate::custody::own;
use crate::procedure::{failed, int};

/// The entry for a graph's log. It has all fields of the record that do not depend on the database around the graph.
fn entry_of(record: &Record) -> Hold {
    const FIELDS: [&str; 7] = [
        "authority",
        "fromTime",
        "toVersion",
        "toTime",
        "elements",
        "placedBy",
        "placed",
    ];
    let fields = FIELDS
        .into_iter()
        .map(|name| (name.to_owned(), record.value(name)));
    Hold {
        id: record.text("id"),
        case: record.text("case"),
        from: retrograph_graph::ids::Version(record.count("fromVersion")),
        description: write_parameters(&fields.collect()).into(),
    }
}

/// Lists a hold that a graph has in `system`.
fn register(
    records: &Records<'_>,
    (info, graph): (&GraphInfo, &Graph),
    hold: &Hold,
) -> Result<(), QueryError> {
    let described = read_parameters(&hold.description).unwrap_or_default();
    let fields = [
        ("id", Value::String(Arc::clone(&hold.id))),
        ("case", Value::String(Arc::clone(&hold.case))),
        ("fromVersion", int(hold.from.0)),
        ("graph", Value::String(Arc::clone(&info.name))),
        ("group", int(info.group)),
        ("family", int(generation_domain(graph))),
        ("state", "active".into()),
    ];
    let text = "MATCH (:Graph {group: $fields.group}) CREATE (h:Hold) SET h = $described, h += $fields RETURN {id: h.id}";
    let made = records.run(
        text,
        [
            ("described", Value::map(described)),
            ("fields", Value::map(fields)),
        ],
    )?;
    match made.is_empty() {
        true => Err(crate::procedure::refused(format!(
            "graph `{}` was dropped meanwhile",
            info.name
        ))),
        false => Ok(()),
    }
}

/// The holds in force on a graph and its forks.
pub(crate) fn active_in(records: &Records<'_>, family: Value) -> Result<Vec<Record>, QueryError> {
    let text =
        "MATCH (h:Hold {family: $family, state: 'active'}) RETURN properties(h) ORDER BY h.placed";
    records.run(text, [("family", family)])
}

/// A hold as messages name it.
pub(crate) fn named(hold: &Record) -> String {
    format!(
        "legal hold {} (case {})",
        hold.text("id"),
        hold.text("case")
    )
}

/// Makes the logs of the open graphs and `system` agree on the holds, as far as this member leads them.
pub(crate) fn reconcile(database: &Database) -> Result<(), QueryError> {
    let mut listed = database.holds().map_err(failed)?;
    for info in database.graphs().map_err(failed)? {
        let Some(graph) = database.graph_of(GroupId(info.group)) else {
            continue;
        };
        let entries = graph.holds();
        for hold in entries.iter().filter(|_| database.leads()) {
            let mut records = listed.iter().filter(|record| record.id == hold.id);
            if records.all(|record| record.is_active && record.group != info.group) {
                let by = own(format!(
                    "list legal hold {} of graph `{}`",
                    hold.id, info.name
                ));
                database.change_records(&by, |records| register(records, (&info, &graph), hold))?;
            }
        }
        if !graph.is_leading() {
            continue;
        }
        let is_lacking = |id: &str| entries.iter().all(|hold| *hold.id != *id);
        if listed
            .iter()
            .any(|hold| hold.group == info.group && hold.is_active && is_lacking(&hold.id))
        {
            // This member may not have heard of a release yet, which the leader before it has applied.
            database.catch_up(database.system_graph()).map_err(failed)?;
            listed = database.holds().map_err(failed)?;
        }
        for hold in &entries {
            if listed
                .iter()
                .any(|record| record.id == hold.id && !record.is_active)
            {
                graph.release_hold(&hold.id)?;
            }
        }
        for hold in listed
            .iter()
            .filter(|hold| hold.group == info.group && hold.is_active && is_lacking(&hold.id))
        {
            let text = "MATCH (h:Hold {id: $id}) RETURN properties(h) LIMIT 1";
            for record in database
                .records()?
                .run(text, [("id", Value::String(Arc::clone(&hold.id)))])?
            {
                let entry = entry_of(&record);
                graph.place_hold(Hold {
                    from: entry.from.max(graph.horizon()),
                    ..entry
                })?;
            }
        }
    }
    Ok(())
}
