//! The rows of a result, made of the columns of its batches.
//!
//! Some rows at a time are filled column by column: the kind of a column is then looked at once, and values are moved, not copied.

use std::mem::swap;
use std::ops::Range;

use retrograph_graph::value::Value;
use smallvec::SmallVec;

use super::batch::Batch;
use super::pipeline::Flow;
use super::vector::Vector;
use crate::base::error::QueryError;
use crate::base::output::Control;
use crate::plan::Slot;

/// So many rows are filled at a time.
const ROWS_MAX: usize = 16;

/// See the module.
pub(crate) struct ResultRows<'p> {
    /// Those of the columns; there is at least one.
    slots: &'p [Slot],
    /// Row after row.
    values: Vec<Value>,
}

impl<'p> ResultRows<'p> {
    pub(crate) const fn new(slots: &'p [Slot]) -> Self {
        Self {
            slots,
            values: Vec::new(),
        }
    }

    /// Gives the rows of a batch to `consume`, until that has enough. It may take their values.
    pub(crate) fn each(
        &mut self,
        mut batch: Batch,
        mut consume: impl FnMut(&mut [Value]) -> Result<Control, QueryError>,
    ) -> Result<Flow, QueryError> {
        let flow = |control| match control {
            Control::Continue => Flow::More,
            Control::Stop => Flow::Stop,
        };
        if batch.rows == 1 {
            self.values.clear();
            self.values
                .extend(self.slots.iter().map(|slot| batch.get(*slot, 0)));
            return consume(&mut self.values).map(flow);
        }
        let (mut columns, width) = (self.columns(&mut batch), self.slots.len());
        for first in (0..batch.rows).step_by(ROWS_MAX) {
            let rows = first..batch.rows.min(first + ROWS_MAX);
            self.values.resize_with(rows.len() * width, Value::default);
            for (at, column) in columns.iter_mut().enumerate() {
                fill(
                    column,
                    rows.clone(),
                    self.values.chunks_exact_mut(width).map(|row| &mut row[at]),
                );
            }
            for row in self.values.chunks_exact_mut(width) {
                if consume(row)? == Control::Stop {
                    return Ok(Flow::Stop);
                }
            }
        }
        Ok(Flow::More)
    }

    /// Takes the columns out of a batch. A slot may be that of several.
    fn columns(&self, batch: &mut Batch) -> SmallVec<Vector, 8> {
        let mut columns = SmallVec::<Vector, 8>::with_capacity(self.slots.len());
        for slot in self.slots {
            let mut earlier = self.slots.iter().zip(&columns);
            let column = match batch.take(*slot) {
                Vector::Absent => earlier
                    .find(|(own, _)| *own == slot)
                    .map_or(Vector::Absent, |(_, column)| column.clone()),
                column => column,
            };
            columns.push(column);
        }
        columns
    }
}

/// Puts the values of some rows of a column into their places. The column need not keep them.
fn fill<'v>(column: &mut Vector, rows: Range<usize>, places: impl Iterator<Item = &'v mut Value>) {
    match column {
        Vector::Any(values) => places
            .zip(&mut values[rows])
            .for_each(|(place, value)| swap(place, value)),
        Vector::Int {
            values,
            nulls: None,
        } => {
            for (place, number) in places.zip(&values[rows]) {
                match place {
                    Value::Int(last) => *last = *number,
                    _ => *place = Value::Int(*number),
                }
            }
        }
        _ => places
            .zip(rows)
            .for_each(|(place, row)| *place = column.get(row)),
    }
}
