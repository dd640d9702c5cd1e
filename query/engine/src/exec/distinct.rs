//! DISTINCT.

use retrograph_graph::value::Value;
use smallvec::SmallVec;

use super::batch::Batch;
use super::context::Context;
use super::id_set::IdSet;
use super::key_table::KeyTable;
use super::vector::{NULL_ID, Vector};
use crate::base::error::QueryError;
use crate::plan::Slot;

/// The rows seen so far. Rows of one node are kept as ids, all others as keys.
#[derive(Default)]
pub(crate) struct DistinctState {
    nodes: IdSet,
    keys: KeyTable,
    charged: usize,
}

impl DistinctState {
    /// Forgets everything.
    pub(crate) fn begin(&mut self) {
        self.nodes.clear();
        self.keys = KeyTable::default();
        self.charged = 0;
    }

    /// The rows that are equivalent to none before; `None` if all are.
    pub(crate) fn fresh(
        &mut self,
        slots: &[Slot],
        batch: &Batch,
        context: &mut Context<'_>,
    ) -> Result<Option<Vec<u32>>, QueryError> {
        if self.keys.len() == 0 {
            self.keys = KeyTable::new(slots.len());
        }
        let mut kept = Vec::with_capacity(batch.rows);
        let rows = (0..batch.rows).zip(0u32..);
        match slots {
            [slot] => match batch.column(*slot) {
                Vector::Nodes { ids, .. } => {
                    for (row, number) in rows {
                        let id = ids[row].0;
                        let is_new = if id == NULL_ID {
                            self.keys.number(&[Value::Null]).1
                        } else {
                            self.nodes.insert(id)
                        };
                        if is_new {
                            kept.push(number);
                        }
                    }
                }
                Vector::Dictionary { codes, values } => {
                    // Null has the last place.
                    let mut is_first = vec![true; values.len() + 1];
                    for (row, number) in rows {
                        let code = values.len().min(codes[row] as usize);
                        if std::mem::take(&mut is_first[code])
                            && self.keys.number(&[batch.get(*slot, row)]).1
                        {
                            kept.push(number);
                        }
                    }
                }
                column => {
                    for (row, number) in rows {
                        let is_new = match column.get(row) {
                            Value::Node(node) => self.nodes.insert(node.id.0),
                            value => self.keys.number(&[value]).1,
                        };
                        if is_new {
                            kept.push(number);
                        }
                    }
                }
            },
            slots => {
                let columns: SmallVec<[&Vector; 8]> =
                    slots.iter().map(|slot| batch.column(*slot)).collect();
                let numbers = (0..).zip(self.keys.numbers(&columns, batch.rows));
                kept.extend(numbers.filter_map(|(row, (_, is_new))| is_new.then_some(row)));
            }
        }
        let bytes = self.nodes.bytes() + self.keys.bytes();
        if bytes > self.charged {
            context.charge("Distinct", bytes - self.charged)?;
            self.charged = bytes;
        }
        Ok((kept.len() < batch.rows).then_some(kept))
    }

    /// Gives the memory back.
    pub(crate) fn finish(&mut self, context: &mut Context<'_>) {
        context.release(self.charged);
        self.begin();
    }
}
