//! The relationships of the nodes that a search comes to next, read together.
//!
//! Finding the list of one node takes longer than copying it, and most nodes of a tree have none.

use retrograph_graph::ids::{Direction, NodeId, RelationshipId, TypeId};
use retrograph_graph::{Expansion, GraphRead};

use crate::base::error::QueryError;

/// So many nodes are read together at least, and at most.
const NODES_MIN: usize = 4;
pub(crate) const NODES_MAX: usize = 64;

/// No further node is read once there are so many relationships.
const RELATIONSHIPS_MAX: usize = 512;

/// The neighbours of a node, and the relationship to each.
pub(crate) type List<'l> = (&'l [NodeId], &'l [RelationshipId]);

/// The lists of some nodes, all of one view, direction and types.
#[derive(Default)]
pub(super) struct ReadAhead {
    nodes: Vec<NodeId>,
    found: Expansion,
    /// The first node and the first entry that have not been passed.
    next_node: usize,
    next_entry: usize,
    /// How many nodes were asked for. No more are read ahead, so a search that ends early has lost little.
    asked: usize,
}

impl ReadAhead {
    /// The list of a node, behind which some others may be asked for in their order. None if it is better read by itself.
    pub(crate) fn list(
        &mut self,
        node: NodeId,
        later: impl Iterator<Item = NodeId>,
        (direction, types): (Direction, &[TypeId]),
        read: &GraphRead,
    ) -> Result<Option<List<'_>>, QueryError> {
        self.asked += 1;
        let mut waiting = self.nodes[self.next_node..].iter();
        if let Some(skipped) = waiting.position(|waiting| *waiting == node) {
            self.next_node += skipped;
            return Ok(Some(self.next_list()));
        }
        (self.next_node, self.next_entry) = (0, 0);
        let (nodes, found) = (&mut self.nodes, &mut self.found);
        nodes.clear();
        if self.asked >= NODES_MIN {
            nodes.extend(later.take(self.asked.min(NODES_MAX) - 1));
        }
        if nodes.len() + 1 < NODES_MIN {
            nodes.clear();
            return Ok(None);
        }
        nodes.insert(0, node);
        found.clear();
        let direction = Some(direction);
        let done = read.expand_batch(nodes, direction, types, true, RELATIONSHIPS_MAX, found)?;
        nodes.truncate(done);
        Ok(Some(self.next_list()))
    }

    fn next_list(&mut self) -> List<'_> {
        let found = &self.found;
        let first_of = |node: usize, from: usize| {
            let rows = found.rows[from..].iter();
            from + rows.take_while(|row| (**row as usize) < node).count()
        };
        let first = first_of(self.next_node, self.next_entry);
        let end = first_of(self.next_node + 1, first);
        (self.next_node, self.next_entry) = (self.next_node + 1, end);
        (
            &found.neighbours[first..end],
            &found.relationships[first..end],
        )
    }
}
