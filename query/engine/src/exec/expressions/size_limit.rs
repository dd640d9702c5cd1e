//! The bound on the lists, maps and texts that the parts of an expression make for a batch.
//!
//! A part that would make too much for all rows gives up early, and the whole expression is evaluated for fewer rows at a time. So
//! `size(list[..i])` holds a few slices, and not one for each row.

use std::sync::Arc;

use retrograph_graph::value::Value;

use super::{eval_part, used};
use crate::base::error::QueryError;
use crate::exec::batch::{Batch, all_rows};
use crate::exec::context::Context;
use crate::exec::operators::scan::known;
use crate::exec::vector::Vector;
use crate::plan::Expression;

/// What a part may make for several rows.
const BYTES_MAX: usize = 4 << 20;

/// So many bytes are made between two looks at that, and at the clock.
const BYTES_PER_LOOK: usize = 128 << 10;

/// Who is out of memory: a part, which no caller of `eval` is told, or the whole.
const PART: &str = "A part of an expression";
const WHOLE: &str = "An expression";

/// Whether a part has given up.
pub(super) fn is_given_up(error: &QueryError) -> bool {
    matches!(error, QueryError::OutOfMemory { operator: PART, .. })
}

/// Whether the values of an expression are above the limit of the query; those of fewer rows may not be.
pub(crate) fn are_too_large(error: &QueryError) -> bool {
    matches!(
        error,
        QueryError::OutOfMemory {
            operator: WHOLE,
            ..
        }
    )
}

/// What is computed only to spare work; none if a value is wrong, or they are too large.
pub(crate) fn if_possible<T>(computed: Result<T, QueryError>) -> Result<Option<T>, QueryError> {
    match computed {
        Err(QueryError::OutOfMemory { .. }) => Ok(None),
        computed => known(computed),
    }
}

/// Has a part give up if it is yet to make too many bytes, unless it has a single row.
#[inline]
pub(super) const fn check_ahead(rows: usize, bytes: usize) -> Result<(), QueryError> {
    match rows > 1 && bytes > BYTES_MAX {
        true => Err(QueryError::OutOfMemory {
            operator: PART,
            limit_bytes: BYTES_MAX,
        }),
        false => Ok(()),
    }
}

/// What a part has made so far.
#[derive(Default)]
pub(super) struct Made {
    rows: usize,
    done: usize,
    bytes: usize,
}

impl Made {
    /// Nothing yet, of so many rows.
    pub(crate) fn of(rows: usize) -> Self {
        Self {
            rows,
            ..Self::default()
        }
    }

    /// Counts the value of a row.
    #[inline]
    pub(crate) fn add(&mut self, value: &Value, context: &Context<'_>) -> Result<(), QueryError> {
        match self.rows {
            1 => Ok(()),
            _ => self.count(1, own_bytes(value), context),
        }
    }

    /// Counts the values of some rows.
    pub(crate) fn add_all(
        &mut self,
        values: &Vector,
        rows: usize,
        context: &Context<'_>,
    ) -> Result<(), QueryError> {
        self.count(rows, own_bytes_of_all(values), context)
    }

    #[inline]
    fn count(
        &mut self,
        rows: usize,
        bytes: usize,
        context: &Context<'_>,
    ) -> Result<(), QueryError> {
        let looks = self.bytes / BYTES_PER_LOOK;
        self.done += rows;
        self.bytes += bytes;
        if self.bytes / BYTES_PER_LOOK == looks {
            Ok(())
        } else {
            let open = self.rows.saturating_sub(self.done);
            check_ahead(self.rows, open.saturating_mul(self.bytes / self.done))?;
            context.check_limits()
        }
    }
}

/// About the bytes on the heap that a value shares with no other.
#[inline]
fn own_bytes(value: &Value) -> usize {
    match value {
        Value::String(text) if Arc::strong_count(text) == 1 => text.len(),
        Value::List(items) if Arc::strong_count(items) == 1 => own_bytes_within(items.iter()),
        Value::Map(map) if Arc::strong_count(map) == 1 => own_bytes_within(map.values()),
        Value::Vector(vector) if Arc::strong_count(vector) == 1 => value.heap_bytes(),
        _ => 0,
    }
}

#[inline(never)]
fn own_bytes_within<'v>(items: impl Iterator<Item = &'v Value>) -> usize {
    items.map(|item| size_of::<Value>() + own_bytes(item)).sum()
}

fn own_bytes_of_all(values: &Vector) -> usize {
    match values {
        Vector::Constant(value) => own_bytes(value),
        Vector::Any(values) => values.iter().map(own_bytes).sum(),
        _ => 0,
    }
}

/// The values of an expression of which a part has given up. They count towards the limit of the query while they are made.
#[cold]
pub(super) fn by_fewer_rows(
    expression: &Expression,
    batch: &Batch,
    context: &mut Context<'_>,
) -> Result<Vector, QueryError> {
    let (slots, rows) = (used(expression), all_rows(batch.rows));
    let (mut values, mut done, mut bytes) = (Vector::Absent, 0, 0);
    let mut at_once = batch.rows.div_ceil(8);
    while done < batch.rows {
        let some = batch.gather(&rows[done..batch.rows.min(done + at_once)], &slots);
        match eval_part(expression, &some, context) {
            Ok(more) => {
                bytes += own_bytes_of_all(&more);
                context.charge_at_least(WHOLE, bytes)?;
                context.check_limits()?;
                values.append(done, &more, some.rows);
                done += some.rows;
            }
            Err(error) if is_given_up(&error) && some.rows > 1 => at_once = some.rows.div_ceil(8),
            Err(error) => return Err(error),
        }
    }
    Ok(values)
}
