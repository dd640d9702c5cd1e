//! Scans that several rows ask for: the nodes found for the first row are kept for those behind it.
//!
//! Filters that follow and read nothing but the node would keep the same nodes for every row, so only these are kept.
//! The filters run again on them, which costs little.

use retrograph_graph::ScanCursor;
use retrograph_graph::ids::{LabelId, NodeId};

use super::batch::{BATCH_ROWS_MAX, Batch};
use super::context::Context;
use super::expression::{eval, used};
use super::kernels::{self, Selected};
use super::pipeline::{Flow, Rest};
use super::row_expander::{Added, RowExpander, node_vector};
use super::scan::draw_page_of;
use crate::base::error::QueryError;
use crate::plan::visit::children;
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

/// Whether an expression has the same value whenever it is computed for the same row.
pub(super) fn is_steady(expression: &Expression) -> bool {
    let mut steady = match expression {
        Expression::Call(function, _) => function.is_deterministic,
        Expression::Subquery(..) => false,
        _ => true,
    };
    children(expression, &mut |part| steady = steady && is_steady(part));
    steady
}

/// A scan for the rows of a batch.
pub(crate) struct KeptScan<'p> {
    node: Slot,
    /// Those with this label, or all.
    label: Option<LabelId>,
    filters: Vec<&'p Expression>,
    found: Found,
}

enum Found {
    Growing(Vec<NodeId>),
    Whole(Vec<NodeId>),
    TooMany,
}

impl<'p> KeptScan<'p> {
    pub(crate) fn new(node: Slot, label: Option<LabelId>, filters: Vec<&'p Expression>) -> Self {
        Self {
            node,
            label,
            filters,
            found: Found::Growing(Vec::new()),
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
        if !matches!(self.found, Found::Growing(_)) {
            return Ok(());
        }
        let mut nodes = drawn.to_vec();
        for filter in &self.filters {
            if nodes.is_empty() {
                break;
            }
            let mut batch = Batch::unit(context.width);
            batch.rows = nodes.len();
            batch.set(self.node, node_vector(nodes.clone(), context.view));
            let standing = context.standing();
            match eval(filter, &batch, context) {
                Ok(keep) => {
                    if let Selected::Some(kept) = kernels::selected(&keep, nodes.len())? {
                        nodes = kept.iter().map(|at| nodes[*at as usize]).collect();
                    }
                }
                // The filter itself raises the error, if it comes to that node.
                Err(QueryError::Runtime(_)) => {
                    context.return_to(&standing);
                    self.found = Found::TooMany;
                    return Ok(());
                }
                Err(error) => return Err(error),
            }
        }
        if let Found::Growing(kept) = &mut self.found {
            kept.append(&mut nodes);
            if kept.len() > NODES_MAX {
                self.found = Found::TooMany;
            }
        }
        Ok(())
    }
}
