//! What the history of `system` says about graphs that may have been dropped since.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use retrograph_engine::{
    Caller, Collected, Duty, Output, Parameters, QueryError, Refusal, RunOptions, RuntimeError,
};
use retrograph_errors::ErrorCode;
use retrograph_graph::ids::Version;
use retrograph_graph::value::Value;
use retrograph_raft::GroupId;

use super::{RegistryError, common_among};
use crate::{Database, DatabaseError};

/// A graph that shares a part of its history with another one.
#[derive(Clone, Debug)]
pub struct Relative {
    /// Its last name.
    pub name: Arc<str>,
    /// Its group.
    pub group: u64,
    /// The last version that both have.
    pub common: Version,
}

/// The last record of a graph.
struct Former {
    name: Arc<str>,
    tenant: Option<Arc<str>>,
    origin: Option<(GroupId, Version)>,
}

impl Database {
    /// All graphs that were ever listed, by their groups.
    fn former_graphs(&self) -> Result<BTreeMap<u64, Former>, RegistryError> {
        let text = "FOR SYSTEM_TIME ALL MATCH (g:Graph) RETURN g.group, g.name, g.tenant, g.parent, g.forkedAt ORDER BY system_from(g)";
        let mut found = Collected::default();
        let ran = self.engine.run(
            self.system.graph(),
            text,
            &Parameters::new(),
            &RunOptions::default(),
            &mut found,
        );
        ran.map_err(Box::new)?;
        let number = |cell: &Output| match cell {
            Output::Value(Value::Int(number)) => Some(number.cast_unsigned()),
            _ => None,
        };
        let text = |cell: &Output| match cell {
            Output::Value(Value::String(text)) => Some(Arc::clone(text)),
            _ => None,
        };
        let former = |row: &Vec<Output>| {
            let [group, name, tenant, parent, version] = row.as_array()?;
            let origin = number(parent)
                .map(GroupId)
                .zip(number(version).map(Version));
            Some((
                number(group)?,
                Former {
                    name: text(name)?,
                    tenant: text(tenant),
                    origin,
                },
            ))
        };
        let mut graphs = BTreeMap::new();
        // A later record replaces an earlier one.
        graphs.extend(found.rows.iter().filter_map(former));
        Ok(graphs)
    }

    /// The parent of each graph that was ever listed with one, by their groups.
    pub(crate) fn former_parents(&self) -> Result<HashMap<u64, u64>, RegistryError> {
        let graphs = self.former_graphs()?.into_iter();
        Ok(graphs
            .filter_map(|(group, graph)| Some((group, graph.origin?.0.0)))
            .collect())
    }

    /// The graphs that are or were related to the graph of a group by forks and restores.
    ///
    /// # Errors
    /// The system graph cannot be read.
    pub fn relatives(&self, group: u64) -> Result<Vec<Relative>, DatabaseError> {
        let graphs = self.former_graphs()?;
        let parents = HashMap::from_iter(
            graphs
                .iter()
                .filter_map(|(group, graph)| Some((GroupId(*group), graph.origin?))),
        );
        let related = graphs
            .into_iter()
            .filter(|(other, _)| *other != group)
            .filter_map(|(other, graph)| {
                let common = common_among(&parents, [group, other].map(GroupId))?;
                Some(Relative {
                    name: graph.name,
                    group: other,
                    common,
                })
            });
        Ok(related.collect())
    }

    /// Refuses a caller who lacks a duty in a graph, or in one that is related to it. Related graphs share keys and budgets.
    ///
    /// # Errors
    /// The caller lacks the duty, or the system graph cannot be read.
    pub fn require_in_relatives(
        &self,
        caller: &Caller,
        duty: Duty,
        name: &str,
    ) -> Result<(), QueryError> {
        caller.require(duty, name)?;
        if !caller.is_confined {
            return Ok(());
        }
        let list = self.list()?;
        let unknown = || {
            RuntimeError::argument(format!("there is no graph `{name}`"))
                .with_code(ErrorCode::GraphNotFound)
        };
        let relatives = self.relatives(list.find(name).ok_or_else(unknown)?.group);
        let relatives = relatives.map_err(crate::failed)?;
        // A graph on standby has only the grants that its release has left there.
        let mut others = list
            .in_service()
            .filter(|info| relatives.iter().any(|it| it.group == info.group));
        match others.all(|info| caller.has_duty(duty, Some(&info.name))) {
            true => Ok(()),
            false => Err(Refusal::Forbidden(format!(
                "this change also reaches the source and the copies of graph `{name}`, and the action `{}` is not granted on all of them",
                duty.action()
            )).into()),
        }
    }

    /// The last tenant of each graph that was ever listed, by its group. The default tenant is none.
    ///
    /// # Errors
    /// The system graph cannot be read.
    pub fn last_tenants(&self) -> Result<HashMap<u64, Option<Arc<str>>>, DatabaseError> {
        Ok(self
            .former_graphs()?
            .into_iter()
            .map(|(group, graph)| (group, graph.tenant))
            .collect())
    }
}
