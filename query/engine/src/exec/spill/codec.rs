//! The bytes of spilled rows. They are read by the process that wrote them, so the format has no version.
//!
//! ```text
//! part  := rows, columns, keys; for each column its slot and its values; for each key its values
//! value := a storable value other than a list, as the store encodes it, or a tag below and what that needs
//! ```

use std::sync::Arc;

use retrograph_graph::encoding::value::{decode_value, encode_value};
use retrograph_graph::encoding::varint::{Reader, put_u64};
use retrograph_graph::encoding::{DecodeError, EncodeError};
use retrograph_graph::ids::{NodeId, RelationshipId};
use retrograph_graph::value::{NodeRef, Path, RelationshipRef, Value};

use super::Part;
use crate::exec::batch::{All, Batch};
use crate::exec::vector::{Vector, are_shared};
use crate::plan::Slot;

/// Tags that the store does not use.
const LIST: u8 = 0xf0;
const MAP: u8 = 0xf1;
const NODE: u8 = 0xf2;
const RELATIONSHIP: u8 = 0xf3;
const PATH: u8 = 0xf4;
const SHARED: u8 = 0xf5;

/// So many values of at least so many bytes stay in memory if rows share them.
const SHARED_MAX: usize = 16;
const SHARED_BYTES_MIN: usize = 4 << 10;

/// Adds the large values that the first rows of a column have in common to those that stay in memory.
pub(super) fn note_shared(part: &Part, shared: &mut Vec<Value>) {
    for (_, column) in part.rows.columns(&All).filter(|_| part.rows.rows > 1) {
        let first = column.value(0);
        if shared.len() < SHARED_MAX
            && are_shared(&first, &column.value(1))
            && !shared.iter().any(|known| are_shared(known, &first))
            && first.heap_bytes() >= SHARED_BYTES_MIN
        {
            shared.push(first.into_owned());
        }
    }
}

/// Appends some rows of a part.
pub(super) fn encode(
    part: &Part,
    rows: &[u32],
    shared: &[Value],
    out: &mut Vec<u8>,
) -> Result<(), EncodeError> {
    for count in [rows.len(), part.rows.width(), part.keys.len()] {
        put_u64(count as u64, out);
    }
    let columns = part
        .rows
        .columns(&All)
        .map(|(slot, column)| (Some(slot), column));
    for (slot, column) in columns.chain(part.keys.iter().map(|key| (None, key))) {
        slot.inspect(|slot| put_u64(slot.0.into(), out));
        for row in rows {
            let value = column.value(*row as usize);
            match shared.iter().position(|known| are_shared(known, &value)) {
                Some(place) => put_all(SHARED, [place as u64], out),
                None => put_value(&value, out)?,
            }
        }
    }
    Ok(())
}

fn put_all(tag: u8, numbers: impl IntoIterator<Item = u64>, out: &mut Vec<u8>) {
    out.push(tag);
    numbers.into_iter().for_each(|number| put_u64(number, out));
}

fn put_value(value: &Value, out: &mut Vec<u8>) -> Result<(), EncodeError> {
    match value {
        Value::List(items) => {
            put_all(LIST, [items.len() as u64], out);
            items.iter().try_for_each(|item| put_value(item, out))?;
        }
        Value::Map(map) => {
            put_all(MAP, [map.len() as u64], out);
            for (key, value) in map.iter() {
                encode_value(&Value::String(Arc::clone(key)), out)?;
                put_value(value, out)?;
            }
        }
        Value::Node(node) => put_all(NODE, [node.id.0, node.view.into()], out),
        Value::Relationship(of) => put_all(RELATIONSHIP, [of.id.0, of.view.into()], out),
        Value::Path(path) => {
            let counts = [
                path.nodes.len() as u64,
                path.relationships.len() as u64,
                path.view.into(),
            ];
            let relationships = path
                .relationships
                .iter()
                .flat_map(|(id, is_forward)| [id.0, (*is_forward).into()]);
            put_all(
                PATH,
                counts
                    .into_iter()
                    .chain(path.nodes.iter().map(|id| id.0))
                    .chain(relationships),
                out,
            );
        }
        storable => encode_value(storable, out)?,
    }
    Ok(())
}

/// Reads the parts of a block as one.
pub(super) fn decode(bytes: &[u8], shared: &[Value]) -> Result<Part, DecodeError> {
    let (reader, mut all) = (&mut Reader::new(bytes), Part::default());
    while reader.remaining() > 0 {
        let (rows, columns, keys) = (number(reader)? as usize, number(reader)?, number(reader)?);
        let vector =
            |reader: &mut Reader<'_>| values(reader, rows as u64, shared).map(Vector::from_values);
        let mut part = Part {
            rows: Batch::of_rows(rows),
            keys: Vec::new(),
        };
        for _ in 0..columns {
            part.rows.set(Slot(number(reader)? as u16), vector(reader)?);
        }
        part.keys = (0..keys)
            .map(|_| vector(reader))
            .collect::<Result<_, _>>()?;
        match all.rows.rows {
            0 => all = part,
            _ => all.append(&part),
        }
    }
    Ok(all)
}

fn number(reader: &mut Reader<'_>) -> Result<u64, DecodeError> {
    reader.varint("number of a spilled row")
}

fn values(
    reader: &mut Reader<'_>,
    count: u64,
    shared: &[Value],
) -> Result<Vec<Value>, DecodeError> {
    let mut values = Vec::with_capacity(reader.remaining().min(count as usize));
    for _ in 0..count {
        values.push(value(reader, shared)?);
    }
    Ok(values)
}

fn value(reader: &mut Reader<'_>, shared: &[Value]) -> Result<Value, DecodeError> {
    if reader.rest().first().is_none_or(|tag| *tag < LIST) {
        return decode_value(reader);
    }
    let (tag, first) = (reader.u8("tag")?, number(reader)?);
    Ok(match tag {
        LIST => Value::list(values(reader, first, shared)?),
        MAP => {
            let mut entries = values(reader, 2 * first, shared)?.into_iter();
            Value::map(std::iter::from_fn(|| {
                match (entries.next()?, entries.next()?) {
                    (Value::String(key), value) => Some((key, value)),
                    _ => None,
                }
            }))
        }
        NODE => Value::Node(NodeRef {
            id: NodeId(first),
            view: reader.varint_u32("view")?,
        }),
        RELATIONSHIP => Value::Relationship(RelationshipRef {
            id: RelationshipId(first),
            view: reader.varint_u32("view")?,
        }),
        PATH => {
            let (count, view) = (number(reader)?, reader.varint_u32("view")?);
            let nodes = (0..first)
                .map(|_| number(reader).map(NodeId))
                .collect::<Result<_, _>>()?;
            let relationships =
                (0..count).map(|_| Ok((RelationshipId(number(reader)?), number(reader)? == 1)));
            let relationships = relationships.collect::<Result<_, DecodeError>>()?;
            Value::Path(Arc::new(Path {
                nodes,
                relationships,
                view,
            }))
        }
        _ => shared.get(first as usize).cloned().unwrap_or_default(),
    })
}
