//! Counts as the store keeps them.

use std::sync::Arc;

use retrograph_graph::GraphError;
use retrograph_graph::value::Value;

use crate::exec::batch::Batch;
use crate::exec::context::Context;
use crate::exec::vector::Vector;
use crate::plan::Slot;
use crate::plan::operator::StoredCount;

/// Some rows with a count in a slot. Those for each name are made of the one row with which a query begins.
pub(crate) fn counted(
    count: &StoredCount,
    slot: Slot,
    mut batch: Batch,
    context: &Context<'_>,
) -> Result<Batch, GraphError> {
    let read = context.read();
    let count = match count {
        StoredCount::Nodes(None) => read.count_nodes(None)?,
        StoredCount::Nodes(Some(label)) => match context.label(label) {
            Some(label) => read.count_nodes(Some(label))?,
            None => 0,
        },
        StoredCount::Relationships(types) => match context.types(types).as_deref() {
            None => 0,
            Some([]) => read.count_relationships(None)?,
            Some(types) => (types.iter().map(|id| read.count_relationships(Some(*id))))
                .sum::<Result<_, _>>()?,
        },
        StoredCount::EachLabel(name) => {
            read.note_names();
            let labels = read.label_names()?;
            return rows(labels, |id| read.count_nodes(Some(id)), [*name, slot]);
        }
        StoredCount::EachType(wanted, name) => {
            read.note_names();
            let mut types = read.type_names()?;
            types.retain(|(_, own)| {
                wanted.is_empty() || wanted.iter().any(|token| token.name == *own)
            });
            return rows(
                types,
                |id| read.count_relationships(Some(id)),
                [*name, slot],
            );
        }
    };
    batch.set(slot, Vector::Constant(Value::Int(count.cast_signed())));
    Ok(batch)
}

/// A row with name and count for each of some labels or types that any element has.
fn rows<Id>(
    all: Vec<(Id, Arc<str>)>,
    count: impl Fn(Id) -> Result<u64, GraphError>,
    [of_names, of_counts]: [Slot; 2],
) -> Result<Batch, GraphError> {
    let (mut names, mut counts) = (Vec::new(), Vec::new());
    for (id, name) in all {
        if let count @ 1.. = count(id)? {
            names.push(Value::String(name));
            counts.push(count.cast_signed());
        }
    }
    let mut batch = Batch::of_rows(names.len());
    batch.set(of_names, Vector::Any(names));
    batch.set(of_counts, Vector::ints(counts));
    Ok(batch)
}
