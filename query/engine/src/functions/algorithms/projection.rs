//! Copies the part of a view that an algorithm looks at.
//!
//! Nodes are numbered in ascending order of id, relationships in the order of their start, so that the
//! same version always gives the same copy.

use retrograph_algorithms::{Edge, Graph, Orientation, Watch};
use retrograph_graph::ids::{Direction, NodeId};
use retrograph_graph::value::{NodeRef, Value, ViewNumber};

use super::guard::Guard;
use super::part::{BATCH, Part};
use super::settings::Settings;
use crate::base::error::QueryError;
use crate::functions::CallContext;

/// A copy of a part of a view.
pub(super) struct Projection {
    /// The nodes by number, ascending.
    pub(super) nodes: Vec<NodeId>,
    /// The structure.
    pub(super) graph: Graph,
    /// The number of the view.
    view: ViewNumber,
}

impl Projection {
    /// Copies the nodes with one of the labels of the settings, and the relationships of their types
    /// between them. Names that the view does not know match nothing.
    pub(super) fn new(
        context: &CallContext<'_>,
        settings: &Settings<'_>,
        orientation: Orientation,
        guard: &mut Guard<'_>,
    ) -> Result<Self, QueryError> {
        let read = context.read;
        let part = Part::new(read, settings)?;
        let nodes = part.nodes(guard)?;
        let (mut edges, mut held) = (Vec::new(), 0);
        if let Some(types) = &part.types {
            let numbers = Numbers::new(&nodes);
            guard.keep(numbers.bytes())?;
            // The last relationships, which are yet to be weighed.
            let mut ids = Vec::new();
            for (from, node) in (0u32..).zip(&nodes) {
                let before = edges.len();
                read.expand(*node, Some(Direction::Outgoing), types, |other, id, _| {
                    if let Some(to) = numbers.of(&nodes, other) {
                        edges.push(Edge {
                            from,
                            to,
                            weight: part.default_weight,
                        });
                        ids.push(id);
                    }
                })?;
                guard.work(1 + edges.len() - before)?;
                if ids.len() >= BATCH || Some(node) == nodes.last() {
                    let bytes = edges.capacity() * size_of::<Edge>();
                    guard.keep(bytes - held)?;
                    held = bytes;
                    let first = edges.len() - ids.len();
                    part.weigh(&ids, edges[first..].iter_mut().map(|edge| &mut edge.weight))?;
                    ids.clear();
                }
            }
            guard.release(numbers.bytes());
        }
        let weighted = settings.name("weight")?.is_some();
        guard.keep(Graph::bytes_of(
            nodes.len(),
            edges.len(),
            orientation,
            weighted,
        ))?;
        let count = u32::try_from(nodes.len()).ok();
        let graph = count.and_then(|count| Graph::new(count, &edges, orientation, weighted));
        guard.release(held);
        Ok(Self {
            nodes,
            graph: graph.ok_or_else(|| settings.too_many())?,
            view: context.number,
        })
    }

    /// The number of a node given as an argument.
    pub(super) fn number(
        &self,
        settings: &Settings<'_>,
        what: &str,
        value: &Value,
    ) -> Result<u32, QueryError> {
        let Value::Node(node) = value else {
            return Err(settings.wrong(what, "a node", value));
        };
        let place = self.nodes.binary_search(&node.id).ok();
        place
            .and_then(|place| u32::try_from(place).ok())
            .ok_or_else(|| settings.outside(what))
    }

    /// A node by number.
    pub(super) fn node(&self, number: u32) -> Value {
        Value::Node(NodeRef {
            id: self.nodes[number as usize],
            view: self.view,
        })
    }

    /// The bytes it takes.
    pub(super) fn bytes(&self) -> usize {
        self.nodes.capacity() * 8 + self.graph.bytes()
    }
}

/// Numbers by node: a table where ids lie close together, else a search.
struct Numbers {
    first: u64,
    table: Vec<u32>,
}

impl Numbers {
    fn new(nodes: &[NodeId]) -> Self {
        let (Some(first), Some(last)) = (nodes.first(), nodes.last()) else {
            return Self {
                first: 0,
                table: Vec::new(),
            };
        };
        let span = (last.0 - first.0 + 1) as usize;
        let mut table = Vec::new();
        if span <= 4 * nodes.len() + 1024 {
            table = vec![u32::MAX; span];
            for (number, node) in (0u32..).zip(nodes) {
                table[(node.0 - first.0) as usize] = number;
            }
        }
        Self {
            first: first.0,
            table,
        }
    }

    fn of(&self, nodes: &[NodeId], node: NodeId) -> Option<u32> {
        if self.table.is_empty() {
            return nodes.binary_search(&node).ok().map(|place| place as u32);
        }
        let place = usize::try_from(node.0.checked_sub(self.first)?).ok()?;
        self.table
            .get(place)
            .copied()
            .filter(|number| *number != u32::MAX)
    }

    fn bytes(&self) -> usize {
        self.table.len() * size_of::<u32>()
    }
}
