//! The table of a hash join on disk: its rows sorted by hash, with the first hash of each block in memory.
//!
//! A probe reads the blocks of its hash, which is mostly one small block. The rows that probe therefore need not be partitioned, and
//! keep their order.

use super::merge::Merge;
use super::runs::{Run, RunWriter};
use super::{Part, Store};
use crate::base::error::QueryError;
use crate::exec::batch::{Batch, all_rows};
use crate::exec::context::Context;
use crate::exec::operators::sort::ordering::first_rows;
use crate::exec::vector::Vector;

/// A block of the finished table has so many rows at most, because a probe decodes all of them.
const BLOCK_ROWS_MAX: usize = 64;

/// The keys of a row are its hash and its number. The table is sorted by the first.
const DESCENDING: [bool; 1] = [false];

/// A table that is being built.
pub(in crate::exec) struct TableWriter {
    store: Store,
    runs: Vec<Run>,
    /// The rows of the next run, and what they take.
    part: Part,
    bytes: usize,
}

/// See the module.
pub(in crate::exec) struct SpilledTable {
    store: Store,
    blocks: Run,
    firsts: Vec<i64>,
    entries: usize,
}

impl TableWriter {
    /// A table for a join that would hold so many bytes, if the disk has room.
    pub(in crate::exec) fn open(bytes: usize, context: &mut Context<'_>) -> Option<Self> {
        let store = Store::open("A hash join", bytes, context)?;
        Some(Self {
            store,
            runs: Vec::new(),
            part: Part::default(),
            bytes: 0,
        })
    }

    /// Takes a row for each of some entries, which have its hash and its number.
    pub(in crate::exec) fn push(
        &mut self,
        rows: Batch,
        entries: impl Iterator<Item = (u64, u64)>,
        context: &mut Context<'_>,
    ) -> Result<(), QueryError> {
        let (hashes, numbers) = entries
            .map(|(hash, number)| (hash.cast_signed(), number.cast_signed()))
            .unzip();
        let part = Part {
            rows,
            keys: vec![Vector::ints(hashes), Vector::ints(numbers)],
        };
        if part.rows.rows > 0 {
            self.bytes += part.bytes();
            self.part.append(&part);
        }
        match self.bytes >= context.memo_room() / 2 {
            true => self.end_run(context),
            false => Ok(()),
        }
    }

    fn end_run(&mut self, context: &mut Context<'_>) -> Result<(), QueryError> {
        let (part, mut writer) = (std::mem::take(&mut self.part), RunWriter::default());
        let order = first_rows(part.keys.iter().zip(DESCENDING), part.rows.rows, usize::MAX);
        writer.write(&part, &order, &mut self.store, context)?;
        self.runs.push(writer.finish(&mut self.store)?);
        self.bytes = 0;
        Ok(())
    }

    pub(in crate::exec) fn finish(
        mut self,
        context: &mut Context<'_>,
    ) -> Result<SpilledTable, QueryError> {
        self.end_run(context)?;
        let (mut store, mut writer) = (self.store, RunWriter::default());
        let mut merge = Merge::new(self.runs, &DESCENDING, &mut store, context)?;
        let (mut firsts, mut entries) = (Vec::new(), 0);
        while let Some(part) = merge.next(&store, context)? {
            for rows in all_rows(part.rows.rows).chunks(BLOCK_ROWS_MAX) {
                writer.write_block(&part, rows, &mut store, context)?;
                firsts.push(part.keys[0].integer_at(rows[0] as usize));
            }
            entries += part.rows.rows;
        }
        Ok(SpilledTable {
            blocks: writer.finish(&mut store)?,
            store,
            firsts,
            entries,
        })
    }
}

impl SpilledTable {
    /// How many hashes it has.
    pub(in crate::exec) const fn len(&self) -> usize {
        self.entries
    }

    /// What it takes in memory.
    pub(in crate::exec) fn bytes(&self) -> usize {
        size_of_val(&self.blocks[..]) + size_of_val(&self.firsts[..])
    }

    /// The rows that have any of some hashes, each once and in the order of their numbers, and these numbers.
    pub(in crate::exec) fn find(
        &self,
        hashes: impl Iterator<Item = u64>,
        context: &mut Context<'_>,
    ) -> Result<(Batch, Vec<u64>), QueryError> {
        let mut found = Part::default();
        for hash in hashes.map(u64::cast_signed) {
            let first = self
                .firsts
                .partition_point(|first| *first < hash)
                .saturating_sub(1);
            for block in &self.blocks[first..self.firsts.partition_point(|first| *first <= hash)] {
                let part = self.store.read(*block, context)?;
                let mut rows = all_rows(part.rows.rows);
                rows.retain(|row| part.keys[0].integer_at(*row as usize) == hash);
                if !rows.is_empty() {
                    found.append(&part.gather(&rows));
                }
            }
        }
        context.charge_at_least(self.store.operator, found.bytes())?;
        let number = |row: &u32| found.keys[1].integer_at(*row as usize).cast_unsigned();
        let mut order = all_rows(found.rows.rows);
        order.sort_unstable_by_key(number);
        order.dedup_by_key(|row| number(row));
        Ok((
            found.rows.gather_all(&order),
            order.iter().map(number).collect(),
        ))
    }
}
