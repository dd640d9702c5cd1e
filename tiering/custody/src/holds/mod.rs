//! Legal holds.
//!
//! A hold is first an entry of its graph's log, which stops the horizon, and then a record of `system`, which stops erasures,
//! drops and the pruning of backups. A release goes the other way. [`reconcile`] completes what a crash or a restore has
//! left in between, always towards keeping the hold.

mod procedures;

use std::sync::Arc;

use retrograph_engine::QueryError;
use retrograph_graph::ids::{SystemTime, Version};
use retrograph_graph::value::Value;
use retrograph_graph::{Graph, Hold};
use retrograph_raft::GroupId;
use retrograph_server::{
    Database, Field, GraphInfo, Records, SystemRecord, generation_domain, read_parameters, record,
    write_parameters,
};

pub(crate) use self::procedures::{at_confirmation, procedures, release_entry};
use crate::custody::own;
use crate::procedure::{failed, int};

record! {
    /// What a hold says, whichever database its graph is in.
    pub(crate) struct Terms: "Hold" {
        "id" => id: Arc<str>,
        "case" => case: Arc<str>,
        "authority" => authority: Arc<str>,
        "fromVersion" => from_version: Version,
        "fromTime" => from_time: SystemTime,
        "toVersion" => to_version: Option<Version>,
        "toTime" => to_time: Option<SystemTime>,
        /// The ids of the held elements. There are none if the whole graph is held.
        "elements" => elements: Option<Vec<Arc<str>>>,
        "placedBy" => placed_by: Arc<str>,
        "placed" => placed: SystemTime,
    }
}

record! {
    /// What the record of a hold has beside its [`Terms`].
    pub(crate) struct HoldRecord: "Hold" {
        "graph" => graph: Arc<str>,
        "group" => group: u64,
        /// What the graph shares with its forks.
        "family" => family: u64,
        /// `active` or `released`.
        "state" => state: Arc<str>,
        "releasedBy" => released_by: Option<Arc<str>>,
        "released" => released: Option<SystemTime>,
        "approval" => approval: Option<Arc<str>>,
    }
}

/// The entry for a graph's log.
fn entry_of(terms: &Terms) -> Hold {
    let record = terms.properties();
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
        id: Arc::clone(&terms.id),
        case: Arc::clone(&terms.case),
        from: terms.from_version,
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

/// The holds in force on a graph and its forks, each with the group of its graph.
pub(crate) fn active_in(
    records: &Records<'_>,
    family: u64,
) -> Result<Vec<(u64, Terms)>, QueryError> {
    let text =
        "MATCH (h:Hold {family: $family, state: 'active'}) RETURN properties(h) ORDER BY h.placed";
    let found = records.run(text, [("family", family.to_value())])?;
    found
        .iter()
        .map(|hold| Ok((hold.count("group"), Terms::read(hold)?)))
        .collect()
}

/// A hold as messages name it.
pub(crate) fn named(hold: &Terms) -> String {
    format!("legal hold {} (case {})", hold.id, hold.case)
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
            if let Some(terms) = database
                .records()?
                .find(&[("id", hold.id.to_value())])?
                .pop()
            {
                let entry = entry_of(&terms);
                graph.place_hold(Hold {
                    from: entry.from.max(graph.horizon()),
                    ..entry
                })?;
            }
        }
    }
    Ok(())
}
