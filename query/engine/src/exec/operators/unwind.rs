//! UNWIND: one row for each item of a list.
//!
//! `UNWIND range(…)` makes no list: the integers come one batch at a time, so that a long range takes no
//! memory, and stops soon when the query is cancelled or wants no more.

use std::sync::Arc;

use retrograph_graph::value::Value;

use crate::base::error::QueryError;
use crate::exec::batch::{BATCH_ROWS_MAX, Batch};
use crate::exec::context::Context;
use crate::exec::expressions::dictionary_lists::SharedLists;
use crate::exec::expressions::eval;
use crate::exec::live_slots::Live;
use crate::exec::pipeline::{Flow, Rest};
use crate::exec::row_expander::{Added, RowExpander};
use crate::exec::vector::Vector;
use crate::functions::lists::range_items_unbounded;
use crate::plan::{Expression, Slot};
use crate::rules::Rule;

/// What is unwound, for the rows of a batch.
pub(crate) enum Items {
    Lists(Vector),
    /// Integers from, to and by.
    Ranges(Vec<Vector>),
}

/// Computes what is to be unwound.
pub(crate) fn items(
    list: &Expression,
    batch: &Batch,
    context: &mut Context<'_>,
) -> Result<Items, QueryError> {
    Ok(match list {
        Expression::Call(function, arguments) if function.name == "range" => {
            let mut bounds = Vec::with_capacity(arguments.len());
            for argument in arguments {
                bounds.push(eval(argument, batch, context)?.into_owned());
            }
            Items::Ranges(bounds)
        }
        list => Items::Lists(eval(list, batch, context)?.into_owned()),
    })
}

/// UNWIND.
pub(crate) fn unwind(
    items: &Items,
    item: Slot,
    batch: &Batch,
    live: &Live,
    context: &mut Context<'_>,
    rest: &mut Rest<'_>,
) -> Result<Flow, QueryError> {
    if let Items::Lists(lists) = items
        && let Some(lists) = SharedLists::of_texts(lists, batch.rows, context.rules)
    {
        context.rules.note(Rule::DictionaryLists);
        return shared(&lists, item, batch, live, context, rest);
    }
    let added = vec![Added::Values(item, Vec::new())];
    let mut expander = RowExpander::new(batch, live, context.view, added);
    let drawn = match items {
        Items::Ranges(bounds) => ranges(bounds, batch.rows, &mut expander, context, rest),
        Items::Lists(of_rows) => lists(of_rows, batch.rows, &mut expander, context, rest),
    };
    expander.end(drawn, context, rest)
}

/// The items stay a dictionary, in batches about as large as the one that has come.
fn shared(
    lists: &SharedLists<'_>,
    item: Slot,
    batch: &Batch,
    live: &Live,
    context: &mut Context<'_>,
    rest: &mut Rest<'_>,
) -> Result<Flow, QueryError> {
    let rows = (0..batch.rows).zip(0u32..);
    let mut all = rows.flat_map(|(row, number)| lists.codes(row).map(move |code| (number, code)));
    loop {
        let some = all.by_ref().take(batch.rows.min(BATCH_ROWS_MAX));
        let (origins, codes): (Vec<_>, Vec<_>) = some.unzip();
        if origins.is_empty() {
            return Ok(Flow::More);
        }
        context.tick(origins.len())?;
        let mut rows = batch.gather(&origins, live);
        if live.contains(&item) {
            rows.set(item, lists.items(codes));
        }
        if rest.push(context, rows)? == Flow::Stop {
            return Ok(Flow::Stop);
        }
    }
}

fn lists(
    lists: &Vector,
    rows: usize,
    expander: &mut RowExpander<'_>,
    context: &mut Context<'_>,
    rest: &mut Rest<'_>,
) -> Result<Flow, QueryError> {
    for (row, number) in (0..rows).zip(0u32..) {
        let items: Arc<[Value]> = match lists.get(row) {
            Value::Null => continue,
            Value::List(items) => items,
            other => Arc::from([other]),
        };
        for part in items.chunks(BATCH_ROWS_MAX) {
            context.tick(part.len())?;
            if push(expander, number, part.iter().cloned(), context, rest)? == Flow::Stop {
                return Ok(Flow::Stop);
            }
        }
    }
    Ok(Flow::More)
}

fn ranges(
    bounds: &[Vector],
    rows: usize,
    expander: &mut RowExpander<'_>,
    context: &mut Context<'_>,
    rest: &mut Rest<'_>,
) -> Result<Flow, QueryError> {
    for (row, number) in (0..rows).zip(0u32..) {
        let values: Vec<Value> = bounds.iter().map(|bound| bound.get(row)).collect();
        // The range is null then, and null has no items.
        if values.iter().any(Value::is_null) {
            continue;
        }
        let mut items = range_items_unbounded(&values)?;
        while items.count_left() > 0 {
            let part = items.by_ref().take(BATCH_ROWS_MAX).map(Value::Int);
            context.tick(BATCH_ROWS_MAX)?;
            if push(expander, number, part, context, rest)? == Flow::Stop {
                return Ok(Flow::Stop);
            }
        }
    }
    Ok(Flow::More)
}

/// Adds items of one row, and hands on what fills a batch.
fn push(
    expander: &mut RowExpander<'_>,
    row: u32,
    part: impl Iterator<Item = Value>,
    context: &mut Context<'_>,
    rest: &mut Rest<'_>,
) -> Result<Flow, QueryError> {
    if let Some(Added::Values(_, values)) = expander.added.first_mut() {
        values.extend(part);
        let rows = values.len();
        expander.origins.resize(rows, row);
    }
    expander.flush_full(context, rest)
}
