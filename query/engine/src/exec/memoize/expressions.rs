//! Loops over lists, and functions of large values, are computed once for rows in succession that give them the same arguments.
//!
//! So `[x IN list | x / apoc.coll.sum(list)]` adds the list up once. Lists and maps are the same if they share their memory; no item
//! is looked at. The last value is kept from batch to batch, for as long as the view stays the same.

use std::borrow::Cow;

use retrograph_graph::value::Value;
use smallvec::SmallVec;

use super::key::identity_key;
use super::{Site, at};
use crate::base::error::QueryError;
use crate::exec::batch::Batch;
use crate::exec::context::Context;
use crate::exec::expressions::used;
use crate::exec::vector::{LONG_TEXT_BYTES, Vector, are_shared};
use crate::plan::Expression;
use crate::plan::expression::LoopId;
use crate::plan::purity::is_steady;
use crate::rules::Rule;

/// With fewer items, computing a value again takes no longer than keeping it.
const ITEMS_MIN: usize = 32;

/// Whether nothing tells two values apart, as far as that is seen at once.
fn are_identical(left: &Value, right: &Value) -> bool {
    are_shared(left, right) || !matches!(left, Value::List(_) | Value::Map(_)) && left.same(right)
}

/// Whether the first or the last row has a large value.
#[inline]
pub(crate) fn is_large(column: &Vector, rows: usize) -> bool {
    let is_large = |row| match &*column.value(row) {
        Value::List(items) => items.len() >= ITEMS_MIN,
        Value::Map(map) => map.len() >= ITEMS_MIN,
        Value::String(text) => text.len() >= LONG_TEXT_BYTES,
        Value::Path(path) => path.nodes.len() >= ITEMS_MIN,
        _ => false,
    };
    rows > 0
        && matches!(
            column,
            Vector::Constant(_) | Vector::Any(_) | Vector::Dictionary { .. }
        )
        && (is_large(0) || is_large(rows - 1))
}

/// The values of a deterministic function or operator, which `compute` gives for the arguments of so many rows.
#[inline]
pub(crate) fn of_call(
    site: Site,
    arguments: &[Cow<'_, Vector>],
    rows: usize,
    context: &mut Context<'_>,
    compute: impl Fn(&[Cow<'_, Vector>], usize, &mut Context<'_>) -> Result<Vector, QueryError>,
) -> Result<Vector, QueryError> {
    let is_due = context.rules.threshold(
        arguments.iter().any(|column| is_large(column, rows)),
        rows > 0 && !arguments.is_empty(),
    );
    if !is_due || !context.rules.allows(Rule::MemoizeExpression) {
        return compute(arguments, rows, context);
    }
    context.check_limits()?;
    let columns: SmallVec<&Vector, 4> = arguments.iter().map(|column| &**column).collect();
    by_runs(site, &columns, rows, context, &mut |firsts, context| {
        if firsts.len() == rows {
            return compute(arguments, rows, context);
        }
        let some = columns
            .iter()
            .map(|column| Cow::Owned(column.gather(firsts)));
        compute(&Vec::from_iter(some), firsts.len(), context)
    })
}

/// The values of a loop, which `compute` gives for a batch.
pub(crate) fn of_loop(
    (id, expression): (&LoopId, &Expression),
    batch: &Batch,
    context: &mut Context<'_>,
    compute: &mut Compute<'_, Batch>,
) -> Result<Vector, QueryError> {
    let site = Site::Loop(id.number());
    if !context.rules.allows(Rule::MemoizeExpression) {
        return compute(batch, context);
    }
    let is_known = context
        .memo_if_any()
        .is_some_and(|memo| memo.memoized.contains_key(&site));
    if batch.rows < 2 && !is_known {
        // Single rows are compared once one has had many items.
        let before = context.ticks();
        let value = compute(batch, context);
        if context.ticks() >= before + context.rules.threshold(ITEMS_MIN, 1) as u64 {
            context.memo().memoized.entry(site).or_default();
        }
        return value;
    }
    if !is_steady(expression) {
        return compute(batch, context);
    }
    let slots = used(expression);
    let columns: SmallVec<&Vector, 4> = slots.iter().map(|slot| batch.column(*slot)).collect();
    by_runs(
        site,
        &columns,
        batch.rows,
        context,
        &mut |firsts, context| match firsts.len() == batch.rows {
            true => compute(batch, context),
            false => compute(&batch.gather(firsts, &slots), context),
        },
    )
}

/// Gives the values of some rows.
type Compute<'c, Rows> = dyn FnMut(&Rows, &mut Context<'_>) -> Result<Vector, QueryError> + 'c;

/// Whether a row may differ from the one before it.
#[inline]
pub(crate) fn changes_at(columns: &[&Vector], row: usize) -> bool {
    columns.iter().any(|column| match column {
        Vector::Absent | Vector::Constant(_) => false,
        Vector::Trails { .. } | Vector::NodeRange { .. } => true,
        Vector::Nodes { ids, .. } => ids[row - 1] != ids[row],
        Vector::Int {
            values,
            nulls: None,
        } => values[row - 1] != values[row],
        _ => !are_identical(&column.value(row - 1), &column.value(row)),
    })
}

/// The values of all rows, from those of the first of each run with identical arguments.
fn by_runs(
    site: Site,
    columns: &[&Vector],
    rows: usize,
    context: &mut Context<'_>,
    compute: &mut Compute<'_, [u32]>,
) -> Result<Vector, QueryError> {
    let (mut firsts, mut runs) = (Vec::new(), Vec::with_capacity(rows));
    for row in 0..rows {
        if row == 0 || changes_at(columns, row) {
            firsts.push(row as u32);
        }
        runs.push(firsts.len() as u32 - 1);
    }
    if firsts.len() < rows {
        context.rules.note(Rule::MemoizeExpression);
    }
    match firsts.len() {
        1 => at(site, context, |memoize, context| {
            let key = identity_key(columns.iter().map(|column| column.value(0)));
            let compute = |context: &mut Context<'_>| Ok(compute(&[0], context)?.get(0));
            let value = memoize.table.latest_value(key, rows > 1, context, compute);
            value.map(Vector::Constant)
        }),
        all if all == rows => compute(&firsts, context),
        _ => Ok(compute(&firsts, context)?.gather(&runs)),
    }
}
