//! How long graphs keep their history, and from which age on it is cold.
//!
//! `retention` is the whole period, hot and cold. A release that knows no cold history therefore deletes nothing too early.

use std::collections::HashMap;
use std::sync::Arc;

use retrograph_engine::Engine;
use retrograph_graph::value::Value;
use retrograph_graph::{CommitInfo, Graph};
use retrograph_raft::GroupId;

use super::{GROUP, GraphInfo, LABEL, RegistryError, change, key, nodes, property};
use crate::cold::ColdPlace;
use crate::typed_records::Field as _;

/// The periods of one graph, in microseconds.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Periods {
    /// For how long history can be read; none for ever.
    pub total: Option<i64>,
    /// For how long it stays hot, if the graph has a store; none for ever.
    pub hot: Option<i64>,
    /// Where its cold files go.
    pub store: Option<ColdPlace>,
}

impl Periods {
    /// For how long history stays on the members; none for ever.
    pub fn on_members(&self) -> Option<i64> {
        if self.store.is_some() {
            self.hot
        } else {
            self.total
        }
    }
}

pub(crate) fn set(
    engine: &Engine,
    system: &Arc<Graph>,
    info: &GraphInfo,
    periods: Periods,
    by: CommitInfo,
) -> Result<(), RegistryError> {
    let text = "MATCH (g:Graph {name: $name}) SET g.retention = $total, g.hotRetention = $hot, g.coldStore = $store, \
                g.coldRegion = $region, g.coldPlain = $plain";
    let place = periods.store.as_ref();
    let parameters = [
        ("name", Value::String(Arc::clone(&info.name))),
        ("total", periods.total.map_or(Value::Null, Value::Int)),
        ("hot", periods.hot.map_or(Value::Null, Value::Int)),
        ("store", place.map(|it| Arc::clone(&it.url)).to_value()),
        ("region", place.and_then(|it| it.region.clone()).to_value()),
        (
            "plain",
            place
                .is_some_and(|it| !it.is_encrypted)
                .then_some(true)
                .to_value(),
        ),
    ];
    change(engine, system, by, text, parameters)
}

/// The periods of the graphs that do not keep all their history hot.
pub(crate) fn all(system: &Arc<Graph>) -> Result<HashMap<GroupId, Periods>, RegistryError> {
    let read = system.read_latest();
    let [group, total, hot] = [GROUP, "retention", "hotRetention"].map(|name| key(&read, name));
    let place = ColdPlace::PROPERTIES.map(|name| key(&read, name));
    let mut all = HashMap::new();
    if total.or(place[0]).is_none() {
        return Ok(all);
    }
    for node in nodes(&read, LABEL)? {
        let integer = |key| {
            Ok::<_, RegistryError>(
                if let Value::Int(value) = property(&read, node.into(), key)? {
                    Some(value)
                } else {
                    None
                },
            )
        };
        let [url, region, plain] = place.map(|key| property(&read, node.into(), key));
        let periods = Periods {
            total: integer(total)?,
            hot: integer(hot)?,
            store: ColdPlace::of([url?, region?, plain?]),
        };
        if let Some(group) = integer(group)?.filter(|_| periods != Periods::default()) {
            all.insert(GroupId(group.cast_unsigned()), periods);
        }
    }
    Ok(all)
}
