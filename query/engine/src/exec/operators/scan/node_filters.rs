//! Filters that read nothing but one node, applied to a list of nodes outside of the pipeline.

use retrograph_graph::ids::NodeId;

use super::known;
use crate::base::error::QueryError;
use crate::exec::batch::Batch;
use crate::exec::context::Context;
use crate::exec::expressions::kernels::Selected;
use crate::exec::expressions::{eval, kernels, used};
use crate::exec::row_expander::node_vector;
use crate::plan::purity::is_steady;
use crate::plan::{Expression, Operator, Slot, Step};

/// The filters at the beginning of some steps that read nothing but a slot, and say the same whenever they are asked.
pub(crate) fn filters_on(slot: Slot, steps: &[Step]) -> Vec<&Expression> {
    let filters = steps.iter().map_while(|step| match &step.operator {
        Operator::Filter(test) if used(test) == [slot] && is_steady(test) => Some(test),
        _ => None,
    });
    filters.collect()
}

/// Rows that have nothing but a node each.
pub(crate) fn batch_of(slot: Slot, nodes: &[NodeId], context: &Context<'_>) -> Batch {
    let mut batch = Batch::unit();
    batch.rows = nodes.len();
    batch.set(slot, node_vector(nodes.to_vec(), context.view));
    batch
}

/// Those of some nodes that pass such filters. None if one fails: it raises the error itself, if it comes to that node.
pub(crate) fn passing<'p>(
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
