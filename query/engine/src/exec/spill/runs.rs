//! Runs: rows that are written block by block, and read again in the same order.

use retrograph_spill::Block;

use super::{Part, Store, codec};
use crate::base::error::QueryError;
use crate::exec::batch::BATCH_ROWS_MAX;
use crate::exec::context::Context;

/// The blocks of a run that has been written. Each has at least one row.
pub(in crate::exec) type Run = Vec<Block>;

/// A run that is being written.
#[derive(Default)]
pub(in crate::exec) struct RunWriter {
    blocks: Run,
    /// The next block, and how many rows it has.
    buffer: Vec<u8>,
    rows: usize,
    /// What a row has taken lately, once that is known.
    row_bytes: Option<usize>,
}

impl RunWriter {
    /// Appends some rows of a part.
    pub(in crate::exec) fn write(
        &mut self,
        part: &Part,
        rows: &[u32],
        store: &mut Store,
        context: &mut Context<'_>,
    ) -> Result<(), QueryError> {
        context.tick(rows.len())?;
        self.append(part, rows, store)
    }

    /// The same where the caller checks the limits of the query.
    pub(super) fn append(
        &mut self,
        part: &Part,
        mut rows: &[u32],
        store: &mut Store,
    ) -> Result<(), QueryError> {
        codec::note_shared(part, &mut store.shared);
        while !rows.is_empty() {
            let (before, fitting) = (
                self.buffer.len(),
                self.row_bytes
                    .map_or(0, |bytes| (store.block_bytes - self.buffer.len()) / bytes),
            );
            let some;
            (some, rows) = rows.split_at(
                (fitting + 1)
                    .min(BATCH_ROWS_MAX - self.rows)
                    .min(rows.len()),
            );
            codec::encode(part, some, &store.shared, &mut self.buffer)
                .map_err(|error| store.failure(error))?;
            self.row_bytes = Some((self.buffer.len() - before).div_ceil(some.len()));
            self.rows += some.len();
            if self.buffer.len() >= store.block_bytes || self.rows == BATCH_ROWS_MAX {
                self.end_block(store)?;
            }
        }
        Ok(())
    }

    /// Writes the rows so far as a block, if there are any.
    fn end_block(&mut self, store: &mut Store) -> Result<(), QueryError> {
        if std::mem::take(&mut self.rows) > 0 {
            let block = store.file.append(std::mem::take(&mut self.buffer));
            self.blocks
                .push(block.map_err(|error| store.failure(error))?);
        }
        Ok(())
    }

    /// Writes some rows of a part as a block of their own.
    pub(super) fn write_block(
        &mut self,
        part: &Part,
        rows: &[u32],
        store: &mut Store,
        context: &mut Context<'_>,
    ) -> Result<(), QueryError> {
        context.tick(rows.len())?;
        codec::encode(part, rows, &store.shared, &mut self.buffer)
            .map_err(|error| store.failure(error))?;
        self.rows += rows.len();
        self.end_block(store)
    }

    pub(in crate::exec) fn finish(mut self, store: &mut Store) -> Result<Run, QueryError> {
        self.end_block(store)?;
        Ok(self.blocks)
    }
}

impl Store {
    /// The rows of a block.
    pub(in crate::exec) fn read(
        &self,
        block: Block,
        context: &mut Context<'_>,
    ) -> Result<Part, QueryError> {
        let part = self.decoded(block)?;
        context.tick(part.rows.rows)?;
        Ok(part)
    }

    /// The same where the caller checks the limits of the query.
    pub(super) fn decoded(&self, block: Block) -> Result<Part, QueryError> {
        let bytes = self.file.read(block).map_err(|error| self.failure(error))?;
        codec::decode(&bytes, &self.shared).map_err(|error| self.failure(error))
    }
}
