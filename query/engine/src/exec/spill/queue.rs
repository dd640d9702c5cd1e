//! Rows that are held back and then given in the order of their arrival. The older ones go to disk once they take much memory.

use std::sync::Arc;

use retrograph_graph::value::Value;
use retrograph_spill::SpillSpace;

use super::runs::RunWriter;
use super::{Part, Store};
use crate::base::error::QueryError;
use crate::exec::batch::{Batch, all_rows};
use crate::exec::context::Context;
use crate::exec::live_slots::Live;
use crate::exec::pipeline::{Flow, Rest, push_in_parts};
use crate::exec::row_buffer::Held;
use crate::exec::vector::{Vector, value_bytes};
use crate::plan::Slot;

/// A [`RowQueue`] keeps this part of the query's memory at most, and no more than so many bytes.
const ROWS_PART: usize = 8;
const ROWS_BYTES_MAX: usize = 16 << 20;

/// The older rows of a queue.
struct Spilled {
    store: Store,
    run: RunWriter,
}

impl Spilled {
    fn to(store: Store) -> Box<Self> {
        let run = RunWriter::default();
        Box::new(Self { store, run })
    }

    fn append(&mut self, rows: Batch) -> Result<(), QueryError> {
        let (all, keys) = (all_rows(rows.rows), Vec::new());
        self.run.append(&Part { rows, keys }, &all, &mut self.store)
    }

    fn drain(
        mut self,
        mut each: impl FnMut(Batch) -> Result<Flow, QueryError>,
    ) -> Result<Flow, QueryError> {
        for block in self.run.finish(&mut self.store)? {
            if each(self.store.decoded(block)?.rows)? == Flow::Stop {
                return Ok(Flow::Stop);
            }
        }
        Ok(Flow::More)
    }
}

/// The rows that a barrier holds back.
#[derive(Default)]
pub(crate) struct BatchQueue {
    held: Held,
    spilled: Option<Box<Spilled>>,
}

impl BatchQueue {
    pub(crate) fn push(
        &mut self,
        batch: Batch,
        context: &mut Context<'_>,
    ) -> Result<(), QueryError> {
        if self.spilled.is_some() {
            context.tick(batch.rows)?;
        }
        if let Some(spilled) = &mut self.spilled {
            return spilled.append(batch);
        }
        self.held.push("Barrier", batch, context)?;
        let bytes = self.held.charged;
        if context.should_spill(bytes, bytes)
            && let Some(store) = Store::open("Barrier", bytes, context)
        {
            self.spilled
                .insert(Spilled::to(store))
                .append(std::mem::take(&mut self.held).rows)?;
            context.release(bytes);
        }
        Ok(())
    }

    /// Pushes all rows on.
    pub(crate) fn drain(
        self,
        live: &Live,
        context: &mut Context<'_>,
        rest: &mut Rest<'_>,
    ) -> Result<Flow, QueryError> {
        if let Some(spilled) = self.spilled {
            return spilled.drain(|batch| {
                context.tick(batch.rows)?;
                rest.push(context, batch)
            });
        }
        let flow = push_in_parts(self.held.rows, live, context, rest)?;
        context.release(self.held.charged);
        Ok(flow)
    }
}

/// Rows of equal width that arrive one by one, while the context of the query is in use.
pub(crate) struct RowQueue<'s> {
    operator: &'static str,
    space: Option<&'s Arc<SpillSpace>>,
    memory_bytes_max: usize,
    width: usize,
    /// The rows in memory, one after the other, and what they take.
    values: Vec<Value>,
    bytes: usize,
    spilled: Option<Box<Spilled>>,
}

impl<'s> RowQueue<'s> {
    /// A queue of a query with a limit of memory. Without a space, all rows stay in memory.
    pub(crate) fn new(
        operator: &'static str,
        width: usize,
        space: Option<&'s Arc<SpillSpace>>,
        memory_bytes_max: usize,
    ) -> Self {
        Self {
            operator,
            space,
            memory_bytes_max,
            // Rows without columns have to be counted too.
            width: width.max(1),
            values: Vec::new(),
            bytes: 0,
            spilled: None,
        }
    }

    pub(crate) const fn is_empty(&self) -> bool {
        self.values.is_empty() && self.spilled.is_none()
    }

    /// Adds a row, whose missing columns are null. Returns the memory that the queue takes.
    pub(crate) fn push(
        &mut self,
        row: impl IntoIterator<Item = Value>,
    ) -> Result<usize, QueryError> {
        let start = self.values.len();
        self.values.extend(row);
        self.values.resize(start + self.width, Value::Null);
        self.bytes += self.values[start..].iter().map(value_bytes).sum::<usize>();
        if self.bytes > (self.memory_bytes_max / ROWS_PART).min(ROWS_BYTES_MAX) {
            self.spill()?;
        }
        Ok(self.bytes)
    }

    fn spill(&mut self) -> Result<(), QueryError> {
        if let Some(space) = self.space.take() {
            self.spilled = Store::create(self.operator, space, self.bytes, self.memory_bytes_max)
                .map(Spilled::to);
        }
        let Some(spilled) = &mut self.spilled else {
            return Ok(());
        };
        let mut batch = Batch::of_rows(self.values.len() / self.width);
        for (column, slot) in (0..self.width).zip(0..) {
            let values = self.values[column..].iter_mut().step_by(self.width);
            batch.set(
                Slot(slot),
                Vector::from_values(values.map(std::mem::take).collect()),
            );
        }
        self.values.clear();
        self.bytes = 0;
        spilled.append(batch)
    }

    /// Gives all rows, some at a time.
    pub(crate) fn drain(
        self,
        mut each: impl FnMut(std::slice::Chunks<'_, Value>) -> Result<Flow, QueryError>,
    ) -> Result<Flow, QueryError> {
        let width = self.width;
        let older = |batch: Batch| {
            let row = |row| (0..).take(width).map(move |slot| (Slot(slot), row));
            let values = (0..batch.rows)
                .flat_map(row)
                .map(|(slot, row)| batch.get(slot, row));
            each(Vec::from_iter(values).chunks(width))
        };
        match self
            .spilled
            .map_or(Ok(Flow::More), |spilled| spilled.drain(older))?
        {
            Flow::More => each(self.values.chunks(width)),
            Flow::Stop => Ok(Flow::Stop),
        }
    }
}
