//! Where a copy gets its settings and policies from.

use std::collections::HashMap;
use std::sync::Arc;

use retrograph_engine::QueryError;
use retrograph_graph::GraphRead;
use retrograph_graph::ids::{NodeId, Version};
use retrograph_graph::value::Value;

use super::{Policies, Settings, int};
use crate::database::Database;
use crate::registry::policies::{self, StoredPolicy};
use crate::registry::{GraphInfo, RegistryError, key, nodes, property};
use crate::system_records::Records;

/// The graph that is copied, as the database knows it that gets the copy. What that database knows is newer than any backup.
#[derive(Clone, Copy)]
pub(super) enum Origin<'b> {
    /// The graph is listed.
    Listed,
    /// The graph has been dropped, and this is the last version of `system` that lists it.
    Dropped(Version),
    /// Only this backup knows the graph.
    Foreign(&'b Database),
}

/// What a copy gets from its origin.
pub(super) struct Bequest {
    pub settings: Settings,
    pub policies: Vec<StoredPolicy>,
    /// The policies that receipts may name, and that this database lacks.
    pub former_policies: Vec<StoredPolicy>,
}

impl<'b> Origin<'b> {
    /// Looks in a database for a graph of a `source`, which is the database itself or a backup.
    pub fn find(
        database: &Database,
        source: &'b Database,
        graph: &GraphInfo,
    ) -> Result<Self, RegistryError> {
        let system = database.system.graph();
        let read = system.read_latest();
        let is_listed_at = |version| {
            let mut listed = GraphInfo::all_at(system, version)?.into_iter();
            Ok::<_, RegistryError>(
                listed.any(|it| (it.group, it.created) == (graph.group, graph.created)),
            )
        };
        if is_listed_at(read.version())? {
            return Ok(Self::Listed);
        }
        for node in nodes(&read, "DroppedGraph")? {
            // A copy has such a node while it is made, too, but that one is deleted when the copy is listed.
            if property(&read, node.into(), key(&read, "group"))? == int(graph.group)
                && let Some(Version(dropped @ 1..)) = read.next_change(node.into(), Version(0))?
                && is_listed_at(Version(dropped - 1))?
            {
                return Ok(Self::Dropped(Version(dropped - 1)));
            }
        }
        Ok(Self::Foreign(source))
    }

    /// What a copy of the graph of a group gets, if it is listed in the transaction of `records`.
    pub fn bequest(self, records: &Records<'_>, group: u64) -> Result<Bequest, QueryError> {
        let database = records.database;
        match self {
            Self::Listed => {
                let settings = Settings::read(records, group, None)?.of_copy(&[]);
                let mut policies = policies::current(&records.state())?;
                policies.retain(|policy| policy.group == Some(group));
                Ok(Bequest {
                    settings,
                    policies,
                    former_policies: Vec::new(),
                })
            }
            Self::Dropped(version) => {
                let then = database.system.graph().read_at(version)?;
                // The members that held the graph may have left.
                let mut settings =
                    Settings::read(records, group, Some(version))?.of_copy(&["members"]);
                let renamed = renamed_roles(&then, &records.state())?;
                settings.rename_roles(&renamed);
                let all = Policies::read(&then)?;
                let own = all.in_force().filter(|policy| policy.group == Some(group));
                Ok(Bequest {
                    settings,
                    policies: own.map(|policy| policy.with_roles(&renamed)).collect(),
                    former_policies: Vec::new(),
                })
            }
            Self::Foreign(backup) => {
                let settings = Settings::read_kinds(
                    database.setting_kinds(),
                    &backup.records()?,
                    group,
                    None,
                )?;
                let [_, former_policies] = policies::ever(backup.system.graph())?;
                let all = Policies::read(&backup.system.graph().read_latest())?;
                let covering = Vec::from_iter(all.lineage.sources_of(group).chain([group]));
                let is_covering =
                    |policy: &StoredPolicy| covering.iter().any(|group| policy.is_of(*group));
                Ok(Bequest {
                    // The members and the cold store are those of another database.
                    settings: settings.of_copy(&["members", "hotRetention", "coldStore"]),
                    policies: as_own(all.of(group).cloned().collect()),
                    former_policies: former_policies.into_iter().filter(is_covering).collect(),
                })
            }
        }
    }
}

/// Renames the policies on every graph whose names are taken by policies of the graph, so that all can be stored for that graph.
fn as_own(mut policies: Vec<StoredPolicy>) -> Vec<StoredPolicy> {
    let own = policies.iter().filter(|policy| policy.group.is_some());
    let own = Vec::from_iter(own.map(|policy| Arc::clone(&policy.name)));
    for policy in &mut policies {
        if policy.group.is_none() && own.contains(&policy.name) {
            policy.name = format!("{}.all", policy.name).into();
        }
    }
    policies
}

/// The present names of the roles that had other names in an earlier state.
fn renamed_roles(
    then: &GraphRead,
    now: &GraphRead,
) -> Result<HashMap<Arc<str>, Arc<str>>, RegistryError> {
    let names = |read: &GraphRead| {
        let named = |node: NodeId| match property(read, node.into(), key(read, "name"))? {
            Value::String(name) => Ok((node, name)),
            _ => Err(RegistryError::Malformed(node)),
        };
        nodes(read, "Role")?
            .into_iter()
            .map(named)
            .collect::<Result<HashMap<_, _>, _>>()
    };
    let mut present = names(now)?;
    let pairs = names(then)?
        .into_iter()
        .filter_map(|(node, old)| Some((old, present.remove(&node)?)));
    Ok(pairs.filter(|(old, new)| old != new).collect())
}
