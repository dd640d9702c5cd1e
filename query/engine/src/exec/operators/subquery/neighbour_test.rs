//! Whether the nodes of a few rows are connected with one that all have: `NOT (me)-[:KNOWS]-(other)` for a page of results.
//!
//! Each is searched for in the list of that node, and no pipeline runs. For more rows an [expand](crate::exec::operators::expand) reads the list whole.

use retrograph_graph::ids::Direction;
use retrograph_graph::value::Value;

use crate::base::error::QueryError;
use crate::exec::batch::Batch;
use crate::exec::context::Context;
use crate::exec::vector::Vector;
use crate::plan::{Operator, Pipeline};
use crate::rules::Rule;

const ROWS_MAX: usize = 64;

/// Whether a pipeline has a match for each row; none unless it is such a step, and the list is in memory.
pub(super) fn exist(
    pipeline: &Pipeline,
    batch: &Batch,
    context: &mut Context<'_>,
) -> Result<Option<Vector>, QueryError> {
    let [first, step] = &pipeline.steps[..] else {
        return Ok(None);
    };
    let (Operator::Argument, Operator::Expand { walk, .. }) = (&first.operator, &step.operator)
    else {
        return Ok(None);
    };
    if !context.rules.allows(Rule::NeighbourTest)
        || batch.rows > ROWS_MAX
        || !walk.into
        || !walk.distinct_from.is_empty()
    {
        return Ok(None);
    }
    let (node, direction, others) = match [walk.from, walk.to].map(|end| batch.column(end)) {
        [
            Vector::Constant(Value::Node(node)),
            Vector::Nodes { ids, .. },
        ] => (node.id, walk.direction, ids),
        [
            Vector::Nodes { ids, .. },
            Vector::Constant(Value::Node(node)),
        ] => (node.id, walk.direction.map(Direction::reverse), ids),
        _ => return Ok(None),
    };
    let (saved, types) = (context.enter(step, false), context.types(&walk.types));
    let found = types.and_then(|types| {
        context
            .read()
            .are_neighbours(node, direction, &types, others)
    });
    context.leave(&saved);
    let Some(found) = found else {
        return Ok(None);
    };
    context.rules.note(Rule::NeighbourTest);
    context.count_rows(Some(first.id), batch.rows);
    context.count_rows(
        Some(step.id),
        found.iter().filter(|is_found| **is_found).count(),
    );
    context.tick(batch.rows)?;
    Ok(Some(Vector::bools(found)))
}
