//! The scan of a materialised view.

use retrograph_graph::value::Value;

use crate::base::error::QueryError;
use crate::exec::batch::{BATCH_ROWS_MAX, Batch};
use crate::exec::context::Context;
use crate::exec::live_slots::Live;
use crate::exec::pipeline::{Flow, Rest};
use crate::exec::vector::Vector;
use crate::plan::Slot;

/// Pushes the rows that the context has. The scan is the first step of its plan, so no other variable is bound.
pub(crate) fn scan(
    yields: &[(u16, Slot)],
    live: &Live,
    context: &mut Context<'_>,
    rest: &mut Rest<'_>,
) -> Result<Flow, QueryError> {
    let Some(rows) = context.materialized else {
        return Ok(Flow::More);
    };
    for chunk in &rows.chunks {
        let Some(first) = chunk.first().filter(|first| !first.is_empty()) else {
            continue;
        };
        let mut batch = Batch::of_rows(first.len());
        for (column, slot) in yields.iter().filter(|(_, slot)| live.contains(slot)) {
            batch.set(*slot, vector(&chunk[usize::from(*column)]));
        }
        let flow = if rows.are_repeated && first.iter().any(|count| integer(count) != Some(1)) {
            push_repeated(&batch, first, live, context, rest)?
        } else {
            context.tick(batch.rows)?;
            rest.push(context, batch)?
        };
        if flow == Flow::Stop {
            return Ok(Flow::Stop);
        }
    }
    Ok(Flow::More)
}

fn push_repeated(
    batch: &Batch,
    counts: &[Value],
    live: &Live,
    context: &mut Context<'_>,
    rest: &mut Rest<'_>,
) -> Result<Flow, QueryError> {
    let mut all = counts
        .iter()
        .zip(0_u32..)
        .flat_map(|(count, row)| (0..integer(count).unwrap_or(0)).map(move |_| row));
    loop {
        let origins: Vec<u32> = all.by_ref().take(BATCH_ROWS_MAX).collect();
        if origins.is_empty() {
            return Ok(Flow::More);
        }
        context.tick(origins.len())?;
        if rest.push(context, batch.gather(&origins, live))? == Flow::Stop {
            return Ok(Flow::Stop);
        }
    }
}

const fn integer(value: &Value) -> Option<i64> {
    match value {
        Value::Int(number) => Some(*number),
        _ => None,
    }
}

/// Columns of nodes and of counts, the usual ones, are converted without a copy of their values.
fn vector(values: &[Value]) -> Vector {
    let node = |value: &Value| match value {
        Value::Node(node) => Some(node.id),
        _ => None,
    };
    if let Some(ids) = values.iter().map(node).collect() {
        return Vector::Nodes { ids, view: 0 };
    }
    match values.iter().map(integer).collect() {
        Some(numbers) => Vector::ints(numbers),
        None => Vector::from_values(values.to_vec()),
    }
}
