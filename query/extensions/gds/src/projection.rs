//! A projected graph. A mutation makes a new one that shares the unchanged parts.

use std::collections::BTreeMap;
use std::sync::Arc;

use retrograph_engine::QueryError;
use retrograph_graph::ids::{NodeId, RelationshipId};
use retrograph_graph::value::Value;

use crate::refused;

/// The label, and the type, of what was projected with `*`.
pub(crate) const ALL: &str = "__ALL__";

pub(crate) type Name = Arc<str>;

/// The relationships of one projected type. Nodes are named by their places in [`Projection::nodes`].
#[derive(Clone, Default)]
pub(crate) struct Relationships {
    /// Whether each is walked both ways. It is stored once.
    pub is_undirected: bool,
    pub ends: Vec<[u32; 2]>,
    /// Empty unless each stands for one relationship of the graph.
    pub ids: Vec<RelationshipId>,
    pub properties: BTreeMap<Name, Vec<f64>>,
}

#[derive(Clone, Default)]
pub(crate) struct Projection {
    /// Ascending.
    pub nodes: Arc<[NodeId]>,
    /// For each label, whether each node has it.
    pub labels: BTreeMap<Name, Arc<[bool]>>,
    /// Numbers, lists of numbers, or null.
    pub properties: BTreeMap<Name, Arc<[Value]>>,
    pub relationships: BTreeMap<Name, Arc<Relationships>>,
    /// What it was made with.
    pub configuration: Value,
    /// When it was made, and when it was changed last, in microseconds.
    pub times: [i64; 2],
}

impl Relationships {
    /// GDS counts an undirected relationship twice.
    pub fn count(&self) -> usize {
        self.ends.len() * (1 + usize::from(self.is_undirected))
    }

    pub fn bytes(&self) -> usize {
        8 * (self.ends.len() * (1 + self.properties.len()) + self.ids.len())
    }
}

impl Projection {
    pub fn relationship_count(&self) -> usize {
        self.relationships.values().map(|it| it.count()).sum()
    }

    pub fn bytes(&self) -> usize {
        let values = self
            .properties
            .values()
            .flat_map(|it| it.iter())
            .map(|value| size_of::<Value>() + value.heap_bytes());
        self.nodes.len() * (8 + self.labels.len())
            + values.sum::<usize>()
            + self
                .relationships
                .values()
                .map(|it| it.bytes())
                .sum::<usize>()
    }

    pub fn place(&self, node: NodeId) -> Option<u32> {
        self.nodes
            .binary_search(&node)
            .ok()
            .map(|place| place as u32)
    }

    pub fn property(&self, name: &str) -> Result<&Arc<[Value]>, QueryError> {
        part(&self.properties, "node property", name)
    }

    /// The places of the nodes that have one of some labels, or of all.
    pub fn labelled(&self, labels: Option<&[Name]>) -> Result<Vec<u32>, QueryError> {
        let sets = labels
            .into_iter()
            .flatten()
            .map(|label| part(&self.labels, "label", label))
            .collect::<Result<Vec<_>, _>>()?;
        Ok((0..self.nodes.len() as u32)
            .filter(|node| labels.is_none() || sets.iter().any(|has| has[*node as usize]))
            .collect())
    }
}

/// A label, a type or a property of a projection.
pub(crate) fn part<'p, T>(
    parts: &'p BTreeMap<Name, T>,
    what: &str,
    name: &str,
) -> Result<&'p T, QueryError> {
    parts.get(name).ok_or_else(|| {
        refused(format!(
            "the projection has no {what} `{name}`; it has [{}]",
            Vec::from_iter(parts.keys().cloned()).join(", ")
        ))
    })
}

/// A node, or the id of one, as GDS takes either.
pub(crate) fn node_id(value: &Value) -> Option<NodeId> {
    match value {
        Value::Node(node) => Some(node.id),
        Value::Int(id) => u64::try_from(*id).ok().map(NodeId),
        _ => None,
    }
}

pub(crate) const fn id_value(node: NodeId) -> Value {
    Value::Int(node.0.cast_signed())
}
