//! Rows that a step holds back, with the memory it was charged for them.

use retrograph_graph::value::Value;

use super::batch::{All, Batch, Wanted};
use super::context::Context;
use super::vector::{Vector, are_shared, value_bytes};
use crate::base::error::QueryError;

/// Of a list or map with so many items the size is remembered.
const ITEMS_MIN: usize = 256;

/// Rows held back. What was charged is what is to be released: rows that came one batch at a time may
/// take another number of bytes together.
#[derive(Default)]
pub(crate) struct Held {
    /// The rows.
    pub(crate) rows: Batch,
    /// What they were charged as.
    pub(crate) charged: usize,
}

impl Held {
    /// Holds the rows of a batch.
    pub(crate) fn push(
        &mut self,
        operator: &'static str,
        batch: Batch,
        context: &mut Context<'_>,
    ) -> Result<(), QueryError> {
        let bytes = bytes_behind(&self.rows, &batch, &All, context);
        context.charge(operator, bytes)?;
        self.charged += bytes;
        self.rows.extend(batch);
        Ok(())
    }
}

/// What the rows of a batch take behind those that are held. A long list that all share is charged once, and gone through once.
pub(super) fn bytes_behind(
    held: &Batch,
    batch: &Batch,
    wanted: &impl Wanted,
    context: &mut Context<'_>,
) -> usize {
    let each = batch.columns(wanted).map(|(slot, column)| {
        let Some(value) = shared(column) else {
            return column.bytes_behind(held.column(*slot), batch.rows);
        };
        let places = batch.rows * size_of::<Value>();
        if held.rows > 0 && are_shared(value, &held.get(*slot, held.rows - 1)) {
            return places;
        }
        let (last, bytes) = context.memo().sizes.entry(*slot).or_default();
        if !are_shared(last, value) {
            (*last, *bytes) = (value.clone(), value_bytes(value));
        }
        places + *bytes
    });
    each.sum()
}

/// The long list or map that all rows have.
fn shared(column: &Vector) -> Option<&Value> {
    let (first, others) = match column {
        Vector::Constant(value) => (value, &[][..]),
        Vector::Any(values) => values.split_first()?,
        _ => return None,
    };
    let items = match first {
        Value::List(items) => items.len(),
        Value::Map(map) => map.len(),
        _ => 0,
    };
    (items >= ITEMS_MIN && others.iter().all(|other| are_shared(first, other))).then_some(first)
}
