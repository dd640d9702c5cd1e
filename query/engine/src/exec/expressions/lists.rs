//! Expressions that bind a variable to each item of a list.
//!
//! The items of the lists of all rows form one inner batch, beside which the columns that the body
//! needs are repeated; so the body runs over flat vectors, too.

use std::sync::Arc;

use retrograph_graph::ids::RelationshipId;
use retrograph_graph::value::Value;

use super::dictionary_lists::SharedLists;
use super::kernels::Selected;
use super::size_limit::Made;
use super::{eval, kernels, per_row, used};
use crate::base::error::{QueryError, RuntimeError};
use crate::exec::batch::Batch;
use crate::exec::context::Context;
use crate::exec::vector::{NULL_ID, Vector};
use crate::plan::{Expression, Slot};
use crate::rules::Rule;

/// The items of the lists of a batch.
pub(crate) struct Items {
    /// The batch with one row for each item.
    pub(crate) batch: Batch,
    /// For each row of the outer batch the number of its items; `None` for a null list.
    pub(crate) counts: Vec<Option<usize>>,
}

pub(super) fn not_a_list(value: &Value) -> QueryError {
    RuntimeError::type_error(format!("a list is needed here, not {}", value.type_name())).into()
}

/// The lists of several rows are unfolded together if they have no more items than this.
const ITEMS_MAX: usize = 1 << 14;

/// A list of so many items is unfolded alone: what its row has is then a constant, and not repeated for each item.
const ALONE_ITEMS_MIN: usize = 128;

/// Computes a value for each row from its list.
type Work<'w> = dyn FnMut(&Vector, &Batch, &mut Context<'_>) -> Result<Vector, QueryError> + 'w;

/// How many items the list of a row has.
pub(crate) fn length(lists: &Vector, row: usize) -> usize {
    match lists {
        Vector::Trails { trails, .. } => trails.length(row),
        _ => match &*lists.value(row) {
            Value::List(items) => items.len(),
            _ => 0,
        },
    }
}

/// Has work done for so few rows at a time that their items take little memory.
pub(crate) fn in_parts(
    lists: &Vector,
    batch: &Batch,
    context: &mut Context<'_>,
    work: &mut Work<'_>,
) -> Result<Vector, QueryError> {
    let (mut values, mut made, mut start) = (Vector::Absent, Made::of(batch.rows), 0);
    while start < batch.rows {
        let mut items = 0;
        let fitting = (start..batch.rows)
            .map(|row| length(lists, row))
            .take_while(|length| {
                items += length;
                *length < ALONE_ITEMS_MIN && items <= ITEMS_MAX
            });
        let count = fitting.count().max(1);
        if count == batch.rows {
            return work(lists, batch, context);
        }
        let rows = Vec::from_iter((start..start + count).map(|row| row as u32));
        let more = work(&lists.gather(&rows), &batch.gather_all(&rows), context)?;
        made.add_all(&more, count, context)?;
        values.append(start, &more, count);
        start += count;
    }
    Ok(values)
}

pub(super) fn unfold(
    lists: &Vector,
    item: Slot,
    bodies: &[&Expression],
    batch: &Batch,
    context: &mut Context<'_>,
) -> Result<Items, QueryError> {
    let mut counts = Vec::with_capacity(batch.rows);
    let mut origins: Vec<u32> = Vec::new();
    let items = if let Some(shared) = SharedLists::of_texts(lists, batch.rows, context.rules) {
        context.rules.note(Rule::DictionaryLists);
        let mut codes = Vec::new();
        for (row, number) in (0..batch.rows).zip(0u32..) {
            codes.extend(shared.codes(row));
            counts.push(Some(codes.len() - origins.len()));
            origins.resize(codes.len(), number);
        }
        shared.items(codes)
    } else {
        let mut items: Vec<Value> = Vec::new();
        for (row, number) in (0..batch.rows).zip(0u32..) {
            match lists.get(row) {
                Value::Null => counts.push(None),
                Value::List(list) => {
                    counts.push(Some(list.len()));
                    origins.resize(origins.len() + list.len(), number);
                    items.extend(list.iter().cloned());
                }
                other => return Err(not_a_list(&other)),
            }
        }
        Vector::from_values(items)
    };
    context.tick(origins.len())?;
    let mut slots: Vec<Slot> = bodies.iter().flat_map(|body| used(body)).collect();
    slots.retain(|slot| *slot != item);
    let mut inner = if batch.rows == 1 {
        // One row: its values are constants for all items.
        let mut inner = batch.row(0, &slots);
        inner.rows = origins.len();
        inner
    } else {
        batch.gather(&origins, &slots)
    };
    inner.tags = None;
    inner.set(item, items);
    Ok(Items {
        batch: inner,
        counts,
    })
}

/// `list[place]` for one list and many places, if each is counted from the start and has a float.
pub(super) fn floats_at(list: &Vector, places: &Vector) -> Option<Vector> {
    let (
        Vector::Constant(Value::List(items)),
        Vector::Int {
            values: places,
            nulls: None,
        },
    ) = (list, places)
    else {
        return None;
    };
    let mut values = Vec::with_capacity(places.len());
    for place in places {
        match items.get(usize::try_from(*place).ok()?)? {
            Value::Float(float) => values.push(*float),
            _ => return None,
        }
    }
    Some(Vector::Float {
        values,
        nulls: None,
    })
}

/// `list[place]` for lists that are trails.
pub(super) fn relationships_at(lists: &Vector, place: i64, rows: usize) -> Option<Vector> {
    let Vector::Trails { trails, view } = lists else {
        return None;
    };
    let ids = (0..rows).map(|row| trails.at(row, place).unwrap_or(RelationshipId(NULL_ID)));
    Some(Vector::Relationships {
        ids: ids.collect(),
        view: *view,
    })
}

/// `[item IN list WHERE filter | map]`.
pub(crate) fn comprehension(
    item: Slot,
    lists: &Vector,
    filter: Option<&Expression>,
    map: Option<&Expression>,
    batch: &Batch,
    context: &mut Context<'_>,
) -> Result<Vector, QueryError> {
    let bodies: Vec<&Expression> = filter.iter().chain(&map).copied().collect();
    let mut items = unfold(lists, item, &bodies, batch, context)?;
    if let Some(filter) = filter
        && items.batch.rows > 0
    {
        let keep = eval(filter, &items.batch, context)?.into_owned();
        if let Selected::Some(kept) = kernels::selected(&keep, items.batch.rows)? {
            let mut kept_before = 0;
            let mut end = 0;
            for count in items.counts.iter_mut().flatten() {
                end += *count;
                let kept_so_far = kept.partition_point(|&row| (row as usize) < end);
                *count = kept_so_far - kept_before;
                kept_before = kept_so_far;
            }
            items.batch = items.batch.gather_all(&kept);
        }
    }
    let values = match map {
        Some(map) if items.batch.rows > 0 => eval(map, &items.batch, context)?.into_owned(),
        _ => items.batch.column(item).clone(),
    };
    let mut at = 0;
    per_row(batch.rows, |row| {
        let Some(count) = items.counts[row] else {
            return Ok(Value::Null);
        };
        let list: Arc<[Value]> = match &values {
            Vector::Float {
                values,
                nulls: None,
            } => values[at..at + count]
                .iter()
                .copied()
                .map(Value::Float)
                .collect(),
            values => (at..at + count).map(|at| values.get(at)).collect(),
        };
        at += count;
        Ok(Value::List(list))
    })
}
