//! The rows of the keys for which a hash table has no room.
//!
//! Each row gets a sequence number, and goes to the partition of its key's hash. In the end each partition is handled by itself, which may
//! overflow again. The results are merged by sequence number, so keys come in the order in which they first appeared.

use super::merge::Merge;
use super::runs::{Run, RunWriter};
use super::{FAN_OUT, Part, Store};
use crate::base::error::QueryError;
use crate::exec::batch::{Batch, all_rows};
use crate::exec::context::Context;
use crate::exec::hash::key_hasher::KeyHasher;
use crate::exec::hash::key_table::KeyTable;
use crate::exec::pipeline::Flow;
use crate::exec::vector::Vector;
use crate::plan::Slot;

/// See the module.
pub(in crate::exec) struct Overflow {
    store: Store,
    /// The columns of the key.
    slots: Vec<Slot>,
    /// Each overflow has a seed of its own, so the next level splits a partition again.
    hasher: KeyHasher,
    partitions: Vec<RunWriter>,
    rows: i64,
}

/// Takes rows in the order of their sequence numbers, which are their only key.
pub(in crate::exec) type Take<'t> =
    dyn FnMut(Part, &mut Context<'_>) -> Result<Flow, QueryError> + 't;

/// A partition that is being handled: its rows are read, and its results are written.
pub(in crate::exec) struct Partition<'p> {
    store: &'p mut Store,
    blocks: <Run as IntoIterator>::IntoIter,
    results: RunWriter,
}

impl Partition<'_> {
    /// The next rows, with their sequence numbers.
    pub(in crate::exec) fn read(
        &mut self,
        context: &mut Context<'_>,
    ) -> Result<Option<Part>, QueryError> {
        self.blocks
            .next()
            .map(|block| self.store.read(block, context))
            .transpose()
    }

    /// Appends results, whose sequence numbers ascend.
    pub(in crate::exec) fn write(
        &mut self,
        part: &Part,
        context: &mut Context<'_>,
    ) -> Result<Flow, QueryError> {
        self.results
            .write(part, &all_rows(part.rows.rows), self.store, context)?;
        Ok(Flow::More)
    }
}

impl Overflow {
    /// An overflow for an operator that holds so many bytes, if the disk has room.
    pub(in crate::exec) fn open(
        operator: &'static str,
        slots: Vec<Slot>,
        bytes: usize,
        context: &mut Context<'_>,
    ) -> Option<Box<Self>> {
        Some(Box::new(Self {
            store: Store::open(operator, bytes, context)?,
            slots,
            hasher: KeyHasher::default(),
            partitions: (0..FAN_OUT).map(|_| RunWriter::default()).collect(),
            rows: 0,
        }))
    }

    /// Takes some rows of a batch.
    pub(in crate::exec) fn push(
        &mut self,
        batch: Batch,
        rows: &[u32],
        context: &mut Context<'_>,
    ) -> Result<(), QueryError> {
        let numbers = Vector::ints((self.rows..).take(batch.rows).collect());
        self.rows += batch.rows as i64;
        self.push_numbered(
            &Part {
                rows: batch,
                keys: vec![numbers],
            },
            rows,
            context,
        )
    }

    fn push_numbered(
        &mut self,
        part: &Part,
        rows: &[u32],
        context: &mut Context<'_>,
    ) -> Result<(), QueryError> {
        let hashes = self
            .hasher
            .of_rows(&columns(&part.rows, &self.slots), part.rows.rows);
        let mut of_partitions = vec![Vec::new(); FAN_OUT];
        for row in rows {
            // The high bits are the well-mixed ones.
            of_partitions[(hashes[*row as usize] >> 16) as usize % FAN_OUT].push(*row);
        }
        let mut each = self.partitions.iter_mut().zip(of_partitions);
        each.try_for_each(|(writer, rows)| writer.write(part, &rows, &mut self.store, context))
    }

    /// Has each partition handled, and gives all results in order.
    pub(in crate::exec) fn drain(
        self,
        handle: &mut dyn FnMut(&mut Partition<'_>, &mut Context<'_>) -> Result<(), QueryError>,
        context: &mut Context<'_>,
        take: &mut Take<'_>,
    ) -> Result<Flow, QueryError> {
        let (mut store, mut results) = (self.store, Vec::new());
        let runs = self
            .partitions
            .into_iter()
            .map(|writer| writer.finish(&mut store));
        for run in runs
            .collect::<Result<Vec<_>, _>>()?
            .into_iter()
            .filter(|run| !run.is_empty())
        {
            let mut partition = Partition {
                store: &mut store,
                blocks: run.into_iter(),
                results: RunWriter::default(),
            };
            handle(&mut partition, context)?;
            results.push(partition.results.finish(&mut store)?);
        }
        let mut merge = Merge::new(results, &[false], &mut store, context)?;
        while let Some(part) = merge.next(&store, context)? {
            if take(part, context)? == Flow::Stop {
                return Ok(Flow::Stop);
            }
        }
        Ok(Flow::More)
    }

    /// Gives the first row of each key, in order.
    pub(in crate::exec) fn drain_distinct(
        self,
        context: &mut Context<'_>,
        take: &mut Take<'_>,
    ) -> Result<Flow, QueryError> {
        let (operator, slots) = (self.store.operator, self.slots.clone());
        let handle = &mut |partition: &mut Partition<'_>, context: &mut Context<'_>| {
            let (mut seen, mut overflow) = (KeyTable::new(slots.len()), None::<Box<Self>>);
            while let Some(part) = partition.read(context)? {
                let keys = columns(&part.rows, &slots);
                if let Some(overflow) = &mut overflow {
                    overflow.push_numbered(&part, &seen.unknown(&keys, part.rows.rows), context)?;
                    continue;
                }
                partition.write(
                    &part.gather(&seen.numbers(&keys, part.rows.rows).new),
                    context,
                )?;
                context.charge_at_least(operator, seen.bytes())?;
                if context.should_spill(seen.bytes(), 0) {
                    overflow = Self::open(operator, slots.clone(), seen.bytes(), context);
                }
            }
            drop(seen);
            let drained = overflow.map(|more| {
                more.drain_distinct(context, &mut |part, context| {
                    partition.write(&part, context)
                })
            });
            drained.transpose().map(drop)
        };
        self.drain(handle, context, take)
    }
}

fn columns<'b>(batch: &'b Batch, slots: &[Slot]) -> Vec<&'b Vector> {
    slots.iter().map(|slot| batch.column(*slot)).collect()
}
