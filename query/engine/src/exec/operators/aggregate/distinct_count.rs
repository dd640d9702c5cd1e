//! Distinct elements and integers that are only counted, so that neither their order nor their values are kept.

use hashbrown::HashSet;
use retrograph_graph::ids::{NodeId, RelationshipId};
use retrograph_graph::value::{NodeRef, RelationshipRef, Value};

use crate::exec::hash::id_set::IdSet;
use crate::exec::vector::{NULL_ID, Vector, is_null_at};

/// See the module.
pub(super) struct Counted {
    nodes: IdSet,
    relationships: IdSet,
    integers: HashSet<i64, foldhash::fast::RandomState>,
}

impl Default for Counted {
    fn default() -> Self {
        Self {
            nodes: IdSet::default(),
            relationships: IdSet::hashed_at_first(),
            integers: HashSet::default(),
        }
    }
}

impl Counted {
    /// Adds the values of a vector, up to one of another type; tells whether that were all.
    pub(super) fn add(&mut self, vector: &Vector, rows: usize) -> bool {
        match vector {
            Vector::Nodes { ids, .. } => self.nodes.insert_nodes(ids),
            Vector::Relationships { ids, .. } => {
                for id in ids.iter().filter(|id| id.0 != NULL_ID) {
                    self.relationships.insert(id.0);
                }
            }
            Vector::Int { values, nulls } => {
                for row in (0..rows).filter(|row| !is_null_at(nulls, *row)) {
                    self.integers.insert(values[row]);
                }
            }
            _ => return (0..rows).all(|row| self.add_value(&vector.value(row))),
        }
        true
    }

    fn add_value(&mut self, value: &Value) -> bool {
        match value {
            Value::Node(node) => _ = self.nodes.insert(node.id.0),
            Value::Relationship(of) => _ = self.relationships.insert(of.id.0),
            Value::Int(number) => _ = self.integers.insert(*number),
            other => return other.is_null(),
        }
        true
    }

    pub(super) fn merge(&mut self, other: &Self) {
        other.nodes.ids().for_each(|id| _ = self.nodes.insert(id));
        other
            .relationships
            .ids()
            .for_each(|id| _ = self.relationships.insert(id));
        self.integers.extend(&other.integers);
    }

    /// All of them, in no order.
    pub(super) fn values(&self) -> impl Iterator<Item = Value> {
        let nodes = self.nodes.ids().map(|id| {
            Value::Node(NodeRef {
                id: NodeId(id),
                view: 0,
            })
        });
        let relationships = self.relationships.ids().map(|id| {
            Value::Relationship(RelationshipRef {
                id: RelationshipId(id),
                view: 0,
            })
        });
        nodes
            .chain(relationships)
            .chain(self.integers.iter().copied().map(Value::Int))
    }

    pub(super) fn len(&self) -> u64 {
        self.nodes.len() + self.relationships.len() + self.integers.len() as u64
    }

    pub(super) fn bytes(&self) -> usize {
        self.nodes.bytes() + self.relationships.bytes() + self.integers.allocation_size()
    }

    pub(super) fn clear(&mut self) {
        self.nodes.clear();
        if self.len() > 0 {
            (self.relationships, self.integers) = (IdSet::hashed_at_first(), HashSet::default());
        }
    }
}
