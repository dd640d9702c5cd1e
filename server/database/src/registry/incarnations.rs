//! What `system` says of graphs that were made from others.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use retrograph_engine::{Collected, Engine, Output, Parameters, RunOptions};
use retrograph_graph::Graph;
use retrograph_graph::ids::Version;
use retrograph_graph::value::Value;
use retrograph_raft::GroupId;

use super::{GROUP, LABEL, PARENT, RegistryError, key, nodes, property};

/// Whose receipts a graph shows as its own.
#[derive(Clone, Copy)]
pub(crate) enum OwnSince {
    /// Those of this incarnation and later ones.
    Incarnation(u64),
    /// A program before format 6 made the graph, and did not say.
    Unsaid {
        /// Whether it restored the graph.
        is_restored: bool,
    },
}

pub(crate) fn own_since(system: &Arc<Graph>) -> Result<HashMap<GroupId, OwnSince>, RegistryError> {
    let read = system.read_latest();
    let keys = [GROUP, "ownSince"].map(|name| key(&read, name));
    let mut found = HashMap::new();
    for node in nodes(&read, LABEL)? {
        let [group, since] = keys.map(|key| property(&read, node.into(), key));
        let Value::Int(group) = group? else { continue };
        let since = match since? {
            Value::Int(incarnation) => OwnSince::Incarnation(incarnation.cast_unsigned()),
            _ => {
                let made = read.next_change(node.into(), Version(0))?;
                let header = made
                    .map(|version| system.commit_header(version))
                    .transpose()?;
                let activity = header.flatten().and_then(|header| header.activity);
                let is_restored = activity.is_some_and(|it| it.starts_with("restore graph"));
                OwnSince::Unsaid { is_restored }
            }
        };
        found.insert(GroupId(group.cast_unsigned()), since);
    }
    Ok(found)
}

/// The graphs that gave their salt keys to a fork or a restored copy, even to one that has been dropped since.
/// Such a copy was made without an incarnation entry, and is listed as incarnation 1.
pub(crate) fn sharing_parents(
    engine: &Engine,
    system: &Arc<Graph>,
) -> Result<HashSet<GroupId>, RegistryError> {
    if key(&system.read_latest(), PARENT).is_none() {
        return Ok(HashSet::new());
    }
    let text = "FOR SYSTEM_TIME ALL MATCH (copy:Graph) WHERE copy.parent IS NOT NULL AND copy.incarnation = 1 \
                RETURN DISTINCT copy.parent";
    let mut found = Collected::default();
    let ran = engine.run(
        system,
        text,
        &Parameters::new(),
        &RunOptions::default(),
        &mut found,
    );
    ran.map_err(Box::new)?;
    let groups = found.rows.iter().flatten().filter_map(|cell| match cell {
        Output::Value(Value::Int(group)) => Some(GroupId(group.cast_unsigned())),
        _ => None,
    });
    Ok(groups.collect())
}
