//! Rows in chunks of columns. A query keeps the chunks that it reads, so a change copies a chunk only while one does.

use std::sync::Arc;

use retrograph_engine::materialized::Chunk;
use retrograph_graph::value::Value;

const CHUNK_ROWS: usize = 1_024;

#[derive(Default)]
pub(super) struct Chunks {
    chunks: Vec<Arc<Chunk>>,
    rows: usize,
    bytes: usize,
}

pub(super) fn bytes_of(values: &[Value]) -> usize {
    size_of_val(values) + values.iter().map(Value::heap_bytes).sum::<usize>()
}

impl Chunks {
    pub const fn len(&self) -> usize {
        self.rows
    }

    pub const fn bytes(&self) -> usize {
        self.bytes
    }

    pub fn all(&self) -> &[Arc<Chunk>] {
        &self.chunks
    }

    pub fn get(&self, place: usize, column: usize) -> &Value {
        &self.chunks[place / CHUNK_ROWS][column][place % CHUNK_ROWS]
    }

    pub fn row(&self, place: usize) -> Vec<Value> {
        self.chunks[place / CHUNK_ROWS]
            .iter()
            .map(|column| column[place % CHUNK_ROWS].clone())
            .collect()
    }

    pub fn set(&mut self, place: usize, column: usize, value: Value) {
        let cell =
            &mut Arc::make_mut(&mut self.chunks[place / CHUNK_ROWS])[column][place % CHUNK_ROWS];
        self.bytes = self.bytes + value.heap_bytes() - cell.heap_bytes();
        *cell = value;
    }

    pub fn push(&mut self, row: Vec<Value>) {
        if self.rows.is_multiple_of(CHUNK_ROWS) {
            self.chunks.push(Arc::new(vec![Vec::new(); row.len()]));
        }
        self.bytes += bytes_of(&row);
        let chunk = Arc::make_mut(&mut self.chunks[self.rows / CHUNK_ROWS]);
        chunk
            .iter_mut()
            .zip(row)
            .for_each(|(column, value)| column.push(value));
        self.rows += 1;
    }

    /// Removes a row, and puts the last one in its place.
    pub fn swap_remove(&mut self, place: usize) {
        self.rows -= 1;
        let chunk = Arc::make_mut(&mut self.chunks[self.rows / CHUNK_ROWS]);
        let last = Vec::from_iter(chunk.iter_mut().filter_map(Vec::pop));
        self.bytes -= bytes_of(&last);
        self.chunks.truncate(self.rows.div_ceil(CHUNK_ROWS));
        if place < self.rows {
            last.into_iter()
                .enumerate()
                .for_each(|(column, value)| self.set(place, column, value));
        }
    }
}

impl FromIterator<Vec<Value>> for Chunks {
    fn from_iter<I: IntoIterator<Item = Vec<Value>>>(rows: I) -> Self {
        let mut chunks = Self::default();
        rows.into_iter().for_each(|row| chunks.push(row));
        chunks
    }
}
