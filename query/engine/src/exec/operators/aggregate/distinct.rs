//! DISTINCT.

use retrograph_graph::ids::NodeId;
use retrograph_graph::value::Value;
use smallvec::SmallVec;

use super::ordered_runs::{HELD_BYTES_MAX, Runs};
use crate::base::error::QueryError;
use crate::exec::batch::Batch;
use crate::exec::context::Context;
use crate::exec::hash::id_set::IdSet;
use crate::exec::hash::key_table::KeyTable;
use crate::exec::pipeline::Rest;
use crate::exec::spill::overflow::Overflow;
use crate::exec::vector::{NULL_ID, Vector, are_short_texts};
use crate::plan::Slot;

/// The rows seen so far. Rows of one node are kept as ids, all others as keys.
#[derive(Default)]
pub(crate) struct DistinctState {
    nodes: IdSet,
    keys: KeyTable,
    charged: usize,
    /// Where the rows come node by node: that of the last.
    last_node: Option<NodeId>,
    /// Once the keys take too much memory: the rows whose keys are not among them.
    overflow: Option<Box<Overflow>>,
}

impl DistinctState {
    /// Forgets everything.
    pub(crate) fn begin(&mut self) {
        self.nodes.clear();
        self.keys = KeyTable::default();
        self.charged = 0;
        self.overflow = None;
    }

    /// The rows that are equivalent to none before, and go on now; `None` if all do.
    pub(crate) fn fresh(
        &mut self,
        slots: &[Slot],
        batch: &Batch,
        context: &mut Context<'_>,
    ) -> Result<Option<Vec<u32>>, QueryError> {
        if self.keys.len() == 0 {
            self.keys = KeyTable::new(slots.len());
        }
        let columns: SmallVec<&Vector, 8> = slots.iter().map(|slot| batch.column(*slot)).collect();
        if self.overflow.is_none() && context.should_spill(self.keys.bytes(), self.charged) {
            self.overflow = Overflow::open("Distinct", slots.to_vec(), self.charged, context);
        }
        if let Some(overflow) = &mut self.overflow {
            let mut unknown = self.keys.unknown(&columns, batch.rows);
            if let [column] = columns[..] {
                unknown.retain(|row| !matches!(*column.value(*row as usize), Value::Node(node) if self.nodes.contains(node.id.0)));
            }
            overflow.push(batch.clone(), &unknown, context)?;
            return Ok(Some(Vec::new()));
        }
        let rows = 0..batch.rows as u32;
        let mut kept = Vec::with_capacity(batch.rows);
        match columns[..] {
            [Vector::Nodes { ids, .. }] => {
                kept.extend(rows.filter(|row| match ids[*row as usize].0 {
                    NULL_ID => self.keys.number(&[Value::Null]).1,
                    id => self.nodes.insert(id),
                }))
            }
            [column] if !is_plain(column) => {
                kept.extend(rows.filter(|row| match column.get(*row as usize) {
                    Value::Node(node) => self.nodes.insert(node.id.0),
                    value => self.keys.number(&[value]).1,
                }))
            }
            _ => kept = self.keys.numbers(&columns, batch.rows).new,
        }
        let bytes = self.nodes.bytes() + self.keys.bytes();
        if bytes > self.charged {
            context.charge("Distinct", bytes - self.charged)?;
            self.charged = bytes;
        }
        Ok((kept.len() < batch.rows).then_some(kept))
    }

    /// Keeps only the rows of the last node of the batch just seen, if there are many others. The node in a slot never comes again.
    pub(crate) fn forget_earlier_nodes(
        &mut self,
        slots: &[Slot],
        by: Slot,
        batch: &Batch,
        context: &mut Context<'_>,
    ) -> Result<(), QueryError> {
        let runs = Runs::of(batch, by);
        let before = std::mem::replace(&mut self.last_node, runs.last_node());
        if before != self.last_node && self.charged >= HELD_BYTES_MAX && self.overflow.is_none() {
            self.forget(context);
            // These rows have gone on already, so they must not be spilled.
            let spill = context.spill.take();
            let seen = self.fresh(
                slots,
                &batch.part(runs.last_start()..batch.rows, slots),
                context,
            );
            context.spill = spill;
            seen?;
        }
        Ok(())
    }

    /// Gives the memory back, and pushes on the distinct rows among those that were spilled.
    pub(crate) fn finish(
        &mut self,
        context: &mut Context<'_>,
        rest: &mut Rest<'_>,
    ) -> Result<(), QueryError> {
        let overflow = self.overflow.take();
        self.forget(context);
        if let Some(overflow) = overflow {
            overflow.drain_distinct(context, &mut |part, context| rest.push(context, part.rows))?;
        }
        Ok(())
    }

    fn forget(&mut self, context: &mut Context<'_>) {
        context.release(self.charged);
        self.begin();
    }
}

/// Whether a column surely has no nodes, nor lists that its rows share from batch to batch.
fn is_plain(column: &Vector) -> bool {
    match column {
        Vector::Any(values) => are_short_texts(values),
        Vector::Constant(_) | Vector::Nodes { .. } | Vector::NodeRange { .. } => false,
        _ => true,
    }
}
