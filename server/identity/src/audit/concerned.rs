//! Which tenants a change of `system` concerns. That is derived from what the commit touched, so it holds for all past commits.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use retrograph_graph::ids::{ElementId, NodeId, Version};
use retrograph_graph::value::Value;
use retrograph_graph::{Graph, GraphError, GraphRead, ScanCursor};

use crate::DEFAULT_TENANT;

/// The tenants of what a commit touched, before and after it. A change that concerns none belongs to the default tenant.
pub(super) fn tenants(
    system: &Arc<Graph>,
    version: Version,
    last: &LastTenants,
) -> Result<BTreeSet<Arc<str>>, GraphError> {
    let touched = system
        .commit_record(version)?
        .map(|commit| commit.touched)
        .unwrap_or_default();
    let mut tenants = BTreeSet::new();
    for version in [Version(version.0 - 1), version] {
        let state = State(system.read_at(version)?, last);
        for element in &touched {
            match element {
                ElementId::Node(node) => tenants.extend(state.tenant_of(node)?),
                ElementId::Relationship(id) => {
                    for end in state
                        .0
                        .ends(id)?
                        .into_iter()
                        .flat_map(|(_, start, end)| [start, end])
                    {
                        if state.is(end, "User")? || state.is(end, "Tenant")? {
                            tenants.extend(state.tenant_of(end)?);
                        }
                    }
                }
            }
        }
    }
    if tenants.is_empty() {
        tenants.insert(DEFAULT_TENANT.into());
    }
    Ok(tenants)
}

/// The last tenant of each graph that was ever listed, by its group.
type LastTenants = HashMap<u64, Option<Arc<str>>>;

/// A version of `system`.
struct State<'a>(GraphRead, &'a LastTenants);

impl State<'_> {
    fn is(&self, node: NodeId, label: &str) -> Result<bool, GraphError> {
        let labels = self.0.labels_of(node)?.unwrap_or_default();
        Ok(self
            .0
            .catalog()
            .label(label)
            .is_some_and(|label| labels.contains(&label)))
    }

    fn property(&self, node: NodeId, name: &str) -> Result<Value, GraphError> {
        self.0
            .catalog()
            .key(name)
            .map_or(Ok(Value::Null), |key| self.0.property(node.into(), key))
    }

    /// The tenant of a record, or of the graph that the record is about.
    fn tenant_of(&self, node: NodeId) -> Result<Option<Arc<str>>, GraphError> {
        if self.0.labels_of(node)?.is_none() || self.is(node, "LastGroup")? {
            return Ok(None);
        }
        let own = if self.is(node, "Tenant")? {
            "name"
        } else {
            "tenant"
        };
        if let Value::String(tenant) = self.property(node, own)? {
            return Ok(Some(tenant));
        }
        if self.is(node, "User")? || self.is(node, "Graph")? {
            return Ok(Some(DEFAULT_TENANT.into()));
        }
        let (key, value) = match self.is(node, "Grant")? {
            true => ("name", self.property(node, "graph")?),
            false => ("group", self.property(node, "group")?),
        };
        let Some(label) = self.0.catalog().label("Graph").filter(|_| !value.is_null()) else {
            return Ok(None);
        };
        let (mut cursor, mut graphs) = (ScanCursor::default(), Vec::new());
        while !cursor.is_done() {
            self.0.scan_label(label, &mut cursor, 256, &mut graphs)?;
        }
        for graph in graphs {
            if self.property(graph, key)? == value {
                return self.tenant_of(graph);
            }
        }
        // The graph is dropped, or it is a fork that is not listed yet.
        Ok(match value {
            Value::Int(group) => self.1.get(&group.cast_unsigned()).cloned().flatten(),
            _ => None,
        })
    }
}
