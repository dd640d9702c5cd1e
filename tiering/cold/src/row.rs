//! One state of an element, with the versions and the valid time in which it holds.

use std::sync::Arc;

use retrograph_graph::ids::{LabelId, NodeId, TypeId, Version};
use retrograph_graph::value::Value;
use retrograph_graph::{Period, ReadCatalog};

/// Nodes and relationships have a file each.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ElementKind {
    /// Nodes.
    Node,
    /// Relationships.
    Relationship,
}

/// What an element has besides its id and its properties.
#[derive(Clone, Debug, PartialEq)]
pub enum Shape {
    /// A node.
    Node {
        /// Its labels.
        labels: Vec<Arc<str>>,
    },
    /// A relationship.
    Relationship {
        /// Its type.
        type_name: Arc<str>,
        /// The node at which it starts.
        start: NodeId,
        /// The node at which it ends.
        end: NodeId,
    },
}

impl Shape {
    /// That of a relationship with a type and ends, or else that of a node with some labels.
    pub(crate) fn of(
        ends: Option<(TypeId, NodeId, NodeId)>,
        labels: &[LabelId],
        catalog: &ReadCatalog,
    ) -> Self {
        match ends {
            Some((type_id, start, end)) => Self::Relationship {
                type_name: catalog.type_name(type_id).unwrap_or_default(),
                start,
                end,
            },
            None => Self::Node {
                labels: labels
                    .iter()
                    .filter_map(|label| catalog.label_name(*label))
                    .collect(),
            },
        }
    }
}

/// One state of an element.
#[derive(Clone, Debug, PartialEq)]
pub struct Row {
    /// The id, which is unique among the elements of one kind.
    pub id: u64,
    /// The labels, or the type and the ends.
    pub shape: Shape,
    /// The properties.
    pub properties: Vec<(Arc<str>, Value)>,
    /// The first version that has the row.
    pub from: Version,
    /// The first version that no longer has the row.
    pub to: Option<Version>,
    /// The period of valid time. Without one, the row is valid from the commit `from` until the commit `to`.
    pub valid: Option<Period>,
}
