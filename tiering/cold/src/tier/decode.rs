//! Turns the bytes of a cold file back into rows of the store.

use std::ops::Range;
use std::sync::Arc;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use bytes::Bytes;
use parquet::file::metadata::{ParquetMetaData, ParquetMetaDataReader};
use retrograph_graph::cold::{Block, ColdTable, FileIndex};
use retrograph_graph::encoding::record::{encode_record, normalize_properties};
use retrograph_graph::encoding::value::decode_value;
use retrograph_graph::encoding::varint::Reader;
use retrograph_graph::ids::{ElementId, KeyId, LabelId, NodeId, RelationshipId, TypeId, Version};
use retrograph_graph::rows::closed::closed_element_key;
use retrograph_graph::value::temporal::{Date, DateTime, LocalDateTime};
use retrograph_graph::value::{Value, Vector};
use retrograph_graph::{ElementState, set_property};
use roaring::RoaringTreemap;
use sha2::{Digest as _, Sha256};

use super::columns::Group;
use super::footer::{FORMAT, Footer, METADATA_KEY, Malformed};
use crate::elements::COMMON_COLUMNS;
use crate::properties::PropertyType;

/// The footer of a file, with which its blocks can be found and decoded.
pub(super) struct Layout {
    table: ColdTable,
    metadata: ParquetMetaData,
    footer: Footer,
    pub index: Arc<FileIndex>,
    /// About the memory that this takes.
    pub bytes: usize,
}

impl Layout {
    /// Reads the last bytes of a file, from the beginning of its metadata on.
    pub fn decode(table: ColdTable, tail: &[u8]) -> Result<Self, Malformed> {
        let metadata = ParquetMetaDataReader::decode_metadata(tail)?;
        let mut pairs = metadata
            .file_metadata()
            .key_value_metadata()
            .into_iter()
            .flatten();
        let text = pairs
            .find(|pair| pair.key == METADATA_KEY)
            .and_then(|pair| pair.value.as_deref());
        let footer: Footer = serde_json::from_str(text.ok_or("it is not a cold file")?)?;
        if footer.format != FORMAT {
            return Err(format!(
                "it has format {}, and this release reads format {FORMAT}",
                footer.format
            )
            .into());
        }
        let keys = footer.blocks.iter().map(|block| {
            Ok([
                hex::decode(&block.first_key)?,
                hex::decode(&block.last_key)?,
            ])
        });
        let index = FileIndex {
            blocks: keys.collect::<Result<_, Malformed>>()?,
            ids: RoaringTreemap::deserialize_from(&*BASE64_STANDARD.decode(&footer.ids)?)?,
        };
        Ok(Self {
            table,
            bytes: metadata.memory_size() + 2 * tail.len(),
            metadata,
            footer,
            index: Arc::new(index),
        })
    }

    /// Where a block lies in the file.
    pub fn range(&self, number: usize) -> Result<Range<u64>, Malformed> {
        let block = self.footer.blocks.get(number).ok_or("a block is missing")?;
        Ok(block.offset..block.offset + block.bytes)
    }

    /// Checks the bytes of a block against their hash, and decodes them.
    pub fn block(&self, number: usize, bytes: Bytes) -> Result<Block, Malformed> {
        let found = self
            .footer
            .blocks
            .get(number)
            .zip(self.metadata.row_groups().get(number));
        let (entry, metadata) = found.ok_or("a block is missing")?;
        if hex::encode(Sha256::digest(&bytes)) != entry.sha256 {
            return Err(format!(
                "the bytes from offset {} on have the wrong hash",
                entry.offset
            )
            .into());
        }
        let (group, mut rows) = (Group::new(metadata, entry.offset, bytes)?, Block::default());
        match self.table {
            ColdTable::Nodes | ColdTable::Relationships => self.elements(&group, &mut rows)?,
            _ => {
                for (key, value) in group.column(0)?.iter().zip(&group.column(1)?) {
                    rows.push(bytes_of(key)?, bytes_of(value)?);
                }
            }
        }
        Ok(rows)
    }

    fn elements(&self, group: &Group<'_>, rows: &mut Block) -> Result<(), Malformed> {
        let (mut states, first_property) = self.shapes(group)?;
        for (column, (key, of_type)) in (first_property..).zip(&self.footer.properties) {
            for (state, value) in states.iter_mut().zip(group.column(column)?) {
                if !value.is_null() {
                    state
                        .properties_mut()
                        .push((KeyId(*key), restored(*of_type, value)?));
                }
            }
        }
        // `other_properties` comes between, and is only for other programs.
        let stored = group.column(first_property + self.footer.properties.len() + 1)?;
        let ([ids, froms, tos], mut record) = (
            [group.column(0)?, group.column(1)?, group.column(2)?],
            Vec::new(),
        );
        for (at, mut state) in states.into_iter().enumerate() {
            normalize_properties(state.properties_mut());
            let mut reader = Reader::new(bytes_of(&stored[at]).unwrap_or_default());
            while reader.remaining() > 0 {
                let key = KeyId(reader.varint_u32("property key")?);
                set_property(state.properties_mut(), key, decode_value(&mut reader)?);
            }
            let element: ElementId = match state {
                ElementState::Node { .. } => NodeId(number_of(&ids[at])?).into(),
                ElementState::Relationship { .. } => RelationshipId(number_of(&ids[at])?).into(),
            };
            record.clear();
            encode_record(Version(number_of(&froms[at])?), &state, &mut record)?;
            rows.push(
                &closed_element_key(element, Version(number_of(&tos[at])?)),
                &record,
            );
        }
        Ok(())
    }

    /// The elements of a row group without their properties, and the number of the first column of properties.
    fn shapes(&self, group: &Group<'_>) -> Result<(Vec<ElementState>, usize), Malformed> {
        let token = |name: &Value| -> Result<u32, Malformed> {
            let token = self
                .footer
                .tokens
                .get(std::str::from_utf8(bytes_of(name)?)?);
            Ok(*token.ok_or("a label or a type has no token")?)
        };
        let first = group.column(COMMON_COLUMNS)?;
        if self.table == ColdTable::Nodes {
            let nodes = first.iter().map(|names| {
                let labels = items_of(names)?.iter().map(|name| token(name).map(LabelId));
                let mut labels = labels.collect::<Result<Vec<_>, _>>()?;
                labels.sort_unstable();
                Ok(ElementState::Node {
                    labels,
                    properties: Vec::new(),
                })
            });
            return Ok((nodes.collect::<Result<_, Malformed>>()?, COMMON_COLUMNS + 1));
        }
        let (ends, types) = (
            group.column(COMMON_COLUMNS + 1)?,
            group.column(COMMON_COLUMNS + 2)?,
        );
        let relationships = first
            .iter()
            .zip(&ends)
            .zip(&types)
            .map(|((start, end), name)| {
                Ok(ElementState::Relationship {
                    type_id: TypeId(token(name)?),
                    start: NodeId(number_of(start)?),
                    end: NodeId(number_of(end)?),
                    properties: Vec::new(),
                })
            });
        Ok((
            relationships.collect::<Result<_, Malformed>>()?,
            COMMON_COLUMNS + 3,
        ))
    }
}

const WRONG_TYPE: &str = "a column has the wrong type";

fn bytes_of(value: &Value) -> Result<&[u8], &'static str> {
    match value {
        Value::Bytes(bytes) => Ok(bytes),
        _ => Err(WRONG_TYPE),
    }
}

fn items_of(value: &Value) -> Result<&[Value], &'static str> {
    match value {
        Value::List(items) => Ok(items),
        _ => Err(WRONG_TYPE),
    }
}

fn number_of(value: &Value) -> Result<u64, &'static str> {
    match value {
        Value::Int(number) => Ok(number.cast_unsigned()),
        _ => Err(WRONG_TYPE),
    }
}

/// The value of a property from that of its column.
fn restored(of_type: PropertyType, value: Value) -> Result<Value, Malformed> {
    let text = |value: &Value| -> Result<Value, Malformed> {
        Ok(Value::string(std::str::from_utf8(bytes_of(value)?)?))
    };
    let floats = |value: &Value| -> Result<Vec<f64>, &'static str> {
        let items = items_of(value)?.iter();
        items
            .map(|item| {
                if let Value::Float(float) = item {
                    Ok(*float)
                } else {
                    Err(WRONG_TYPE)
                }
            })
            .collect()
    };
    let seconds = |microseconds: i64| {
        (
            microseconds.div_euclid(1_000_000),
            microseconds.rem_euclid(1_000_000) as u32 * 1_000,
        )
    };
    Ok(match (of_type, value) {
        (PropertyType::String, value) => text(&value)?,
        (PropertyType::Strings, value) => Value::List(
            items_of(&value)?
                .iter()
                .map(text)
                .collect::<Result<_, _>>()?,
        ),
        (PropertyType::Date, Value::Int(epoch_day)) => Value::Date(Date { epoch_day }),
        (PropertyType::DateTime, Value::Int(microseconds)) => {
            let (epoch_second, nanosecond) = seconds(microseconds);
            Value::DateTime(Arc::new(DateTime {
                epoch_second,
                nanosecond,
                offset_seconds: 0,
                zone: None,
            }))
        }
        (PropertyType::LocalDateTime, Value::Int(microseconds)) => {
            let (epoch_second, nanosecond) = seconds(microseconds);
            Value::LocalDateTime(LocalDateTime {
                epoch_second,
                nanosecond,
            })
        }
        (PropertyType::Vector32, value) => Value::Vector(Arc::new(Vector::F32(
            floats(&value)?
                .into_iter()
                .map(|item| item as f32)
                .collect(),
        ))),
        (PropertyType::Vector64, value) => Value::Vector(Arc::new(Vector::F64(floats(&value)?))),
        (_, value) => value,
    })
}
