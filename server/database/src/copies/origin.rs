//! Where a copy gets its settings and policies from.

use std::collections::HashMap;
use std::sync::Arc;

use retrograph_engine::QueryError;
use retrograph_graph::GraphRead;
use retrograph_graph::ids::{NodeId, Version};
use retrograph_graph::value::Value;

use super::denials::with_denials;
use super::lineage::Lineage;
use super::{Policies, Settings, int};
use crate::cold::ColdPlace;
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
        let (read, is_it) = (system.read_latest(), |it: &GraphInfo| {
            (it.group, it.created) == (graph.group, graph.created)
        });
        if GraphInfo::all_at(system, read.version())?.iter().any(is_it) {
            return Ok(Self::Listed);
        }
        Ok(match last_listed(&read, graph.group)? {
            Some(version) if GraphInfo::all_at(system, version)?.iter().any(is_it) => {
                Self::Dropped(version)
            }
            _ => Self::Foreign(source),
        })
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
                let now = database.system.graph().read_latest();
                settings.rename_roles(&present_roles(&then, &now)?);
                // A source that is listed covers the restored graph by itself, but one that is dropped can no longer hand its denials down.
                let sources = Vec::from_iter(Lineage::read(&now)?.sources_of(group));
                let mut stored = Vec::new();
                for &dropped in [group].iter().chain(&sources) {
                    if let Some(version) = last_listed(&now, dropped)? {
                        let then = database.system.graph().read_at(version)?;
                        let (roles, all) = (present_roles(&then, &now)?, Policies::read(&then)?);
                        let own = all
                            .in_force()
                            .filter(|policy| policy.group == Some(dropped));
                        stored.extend(own.filter_map(|policy| policy.with_roles(&roles)));
                    }
                }
                Ok(Bequest {
                    settings,
                    policies: with_denials(&stored, group, sources.into_iter()),
                    former_policies: Vec::new(),
                })
            }
            Self::Foreign(backup) => {
                let records = backup.records()?;
                let settings =
                    Settings::read_kinds(database.setting_kinds(), &records, group, None)?;
                let [stored, former_policies] = policies::ever(backup.system.graph())?;
                let lineage = backup.completed_lineage(&records)?;
                let covering = Vec::from_iter(lineage.sources_of(group).chain([group]));
                let is_covering =
                    |policy: &StoredPolicy| covering.iter().any(|group| policy.is_of(*group));
                Ok(Bequest {
                    // The members and the cold store are those of another database.
                    settings: settings.of_copy(
                        &[&["members", "hotRetention"][..], &ColdPlace::PROPERTIES].concat(),
                    ),
                    policies: as_own(with_denials(&stored, group, lineage.sources_of(group))),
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

/// The last version of `system` before the graph of a group was dropped, if it was.
fn last_listed(read: &GraphRead, group: u64) -> Result<Option<Version>, RegistryError> {
    for node in nodes(read, "DroppedGraph")? {
        // A copy has such a node while it is made, too, but that one is deleted when the copy is listed.
        if property(read, node.into(), key(read, "group"))? == int(group) {
            let dropped = read.next_change(node.into(), Version(0))?;
            return Ok(dropped
                .and_then(|version| version.0.checked_sub(1))
                .map(Version));
        }
    }
    Ok(None)
}

/// The present names of the roles of an earlier state. A role that was dropped has none, even if another one has its name now.
fn present_roles(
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
    Ok(pairs.collect())
}
