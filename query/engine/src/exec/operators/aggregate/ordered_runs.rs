//! Rows that [come node by node](crate::optimize::aggregate::streaming): where the run of each node begins and ends.

use retrograph_graph::ids::NodeId;

use crate::exec::batch::Batch;
use crate::exec::vector::Vector;
use crate::plan::Slot;

/// A step lets go of what it has of earlier nodes once that takes so much, which the cache of a processor holds.
pub(crate) const HELD_BYTES_MAX: usize = 256 << 10;

/// Those of a batch that has rows.
#[derive(Clone, Copy)]
pub(crate) struct Runs<'b> {
    nodes: &'b Vector,
    rows: usize,
}

impl<'b> Runs<'b> {
    pub(crate) fn of(batch: &'b Batch, by: Slot) -> Self {
        Self {
            nodes: batch.column(by),
            rows: batch.rows,
        }
    }

    pub(crate) fn node(self, row: usize) -> Option<NodeId> {
        Some(self.nodes.node_at(row).ok()??.id)
    }

    pub(super) fn last_node(self) -> Option<NodeId> {
        self.node(self.rows - 1)
    }

    /// The first row of that node.
    pub(crate) fn last_start(self) -> usize {
        let (rows, last) = ((0..self.rows).rev(), self.last_node());
        self.rows - rows.take_while(|row| self.node(*row) == last).count()
    }

    /// The first row from one on that is not of a node.
    pub(crate) fn end_of(self, node: Option<NodeId>, first: usize) -> usize {
        let rows = first..self.rows;
        first + rows.take_while(|row| self.node(*row) == node).count()
    }
}
