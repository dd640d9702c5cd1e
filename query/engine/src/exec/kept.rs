//! Scans that several rows ask for: the nodes found for the first row are kept for those behind it, also in later batches.
//!
//! Filters that follow and read nothing but the node would keep the same nodes for every row, so only these are kept.
//! The filters run again on them, which costs little.

use retrograph_graph::ScanCursor;
use retrograph_graph::ids::{LabelId, NodeId};

use super::batch::{BATCH_ROWS_MAX, Batch};
use super::context::Context;
use super::expression::{eval, used};
use super::kernels::{self, Selected};
use super::memo::{View, address, view_of};
use super::pipeline::{Flow, Rest};
use super::reuse::room;
use super::row_expander::{Added, RowExpander, node_vector};
use super::scan::{draw_page_of, known};
use crate::base::error::QueryError;
use crate::plan::purity::is_steady;
use crate::plan::{Expression, Operator, Slot, Step};

/// How many nodes are kept at most.
const NODES_MAX: usize = 1 << 16;

/// The filters at the beginning of some steps that read nothing but a slot, and say the same whenever they are asked.
pub(crate) fn filters_on(slot: Slot, steps: &[Step]) -> Vec<&Expression> {
    let filters = steps.iter().map_while(|step| match &step.operator {
        Operator::Filter(test) if used(test) == [slot] && is_steady(test) => Some(test),
        _ => None,
    });
    filters.collect()
}

/// Rows that have nothing but a node each.
pub(super) fn batch_of(slot: Slot, nodes: &[NodeId], context: &Context<'_>) -> Batch {
    let mut batch = Batch::unit();
    batch.rows = nodes.len();
    batch.set(slot, node_vector(nodes.to_vec(), context.view));
    batch
}

/// Those of some nodes that pass such filters. None if one fails: it raises the error itself, if it comes to that node.
pub(super) fn passing<'p>(
    slot: Slot,
    mut nodes: Vec<NodeId>,
    filters: impl IntoIterator<Item = &'p Expression>,
    context: &mut Context<'_>,
) -> Result<Option<Vec<NodeId>>, QueryError> {
    for filter in filters {
        if nodes.is_empty() {
            break;
        }
        let batch = batch_of(slot, &nodes, context);
        let keep = eval(filter, &batch, context);
        match known(keep.and_then(|keep| kernels::selected(&keep, nodes.len())))? {
            Some(Selected::All) => {}
            Some(Selected::Some(kept)) => {
                nodes = kept.iter().map(|at| nodes[*at as usize]).collect()
            }
            None => return Ok(None),
        }
    }
    Ok(Some(nodes))
}

/// A scan for the rows of a batch.
pub(crate) struct KeptScan<'p> {
    node: Slot,
    /// Those with this label, or all.
    label: Option<LabelId>,
    filters: Vec<&'p Expression>,
    found: Found,
    /// Its place in the memo, and the view that it reads.
    key: (usize, Option<LabelId>),
    view: View,
}

/// The nodes that pass the filters in a view.
pub(super) struct KeptNodes(View, Vec<NodeId>);

enum Found {
    Growing(Vec<NodeId>),
    Whole(Vec<NodeId>),
    TooMany,
}

impl<'p> KeptScan<'p> {
    /// For a scan with some steps behind it. It has the nodes of an earlier batch, if they are of this view.
    pub(crate) fn begin(
        (node, label): (Slot, Option<LabelId>),
        steps: &'p [Step],
        context: &mut Context<'_>,
    ) -> Self {
        let (key, view) = ((address(steps), label), view_of(context));
        let filters = filters_on(node, steps);
        let kept = context
            .memo_if_any()
            .filter(|_| !filters.is_empty())
            .and_then(|memo| {
                let kept = memo.kept_nodes.remove(&key)?;
                memo.recorded_bytes -= size_of_val(&kept.1[..]);
                Some(kept)
            });
        let found = match kept {
            Some(KeptNodes(own, nodes)) if own == view => Found::Whole(nodes),
            _ => Found::Growing(Vec::new()),
        };
        Self {
            node,
            label,
            filters,
            found,
            key,
            view,
        }
    }

    pub(crate) const fn has_filters(&self) -> bool {
        !self.filters.is_empty()
    }

    /// Leaves its nodes for the next batch.
    pub(crate) fn end(self, context: &mut Context<'_>) {
        if self.has_filters()
            && let Found::Whole(nodes) = self.found
            && let bytes = size_of_val(&nodes[..])
            && bytes <= room(context)
        {
            let memo = context.memo();
            memo.recorded_bytes += bytes;
            memo.kept_nodes
                .insert(self.key, KeptNodes(self.view, nodes));
        }
    }

    /// Draws the nodes for a row.
    pub(crate) fn draw(
        &mut self,
        expander: &mut RowExpander<'_>,
        row: u32,
        context: &mut Context<'_>,
        rest: &mut Rest<'_>,
    ) -> Result<Flow, QueryError> {
        if let Found::Whole(nodes) = &self.found {
            for part in nodes.chunks(BATCH_ROWS_MAX) {
                context.tick(part.len())?;
                part.iter().for_each(|id| expander.add_node(row, *id));
                if expander.flush_full(context, rest)? == Flow::Stop {
                    return Ok(Flow::Stop);
                }
            }
            return Ok(Flow::More);
        }
        let mut cursor = ScanCursor::default();
        while !cursor.is_done() {
            let drawn = expander.origins.len();
            draw_page_of(self.label, expander, row, &mut cursor, context)?;
            if let Some(Added::Nodes(_, ids)) = expander.added.first() {
                self.keep(&ids[drawn..], context)?;
            }
            if expander.flush_full(context, rest)? == Flow::Stop {
                return Ok(Flow::Stop);
            }
        }
        if let Found::Growing(nodes) = &mut self.found {
            self.found = Found::Whole(std::mem::take(nodes));
        }
        Ok(Flow::More)
    }

    fn keep(&mut self, drawn: &[NodeId], context: &mut Context<'_>) -> Result<(), QueryError> {
        if let Found::Growing(kept) = &mut self.found {
            match passing(
                self.node,
                drawn.to_vec(),
                self.filters.iter().copied(),
                context,
            )? {
                Some(nodes) if kept.len() + nodes.len() <= NODES_MAX => kept.extend(nodes),
                _ => self.found = Found::TooMany,
            }
        }
        Ok(())
    }
}
