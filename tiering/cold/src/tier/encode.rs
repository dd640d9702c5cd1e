//! Turns sorted rows of the store into the bytes of one cold file.
//!
//! Nodes and relationships get the columns of an export, and `stored_properties` for the exact form of all that these columns
//! do not hold. The other tables have the columns `key` and `value`.

use std::collections::BTreeMap;
use std::sync::Arc;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use retrograph_graph::cold::{Block, ColdTable};
use retrograph_graph::encoding::record::RecordRef;
use retrograph_graph::encoding::value::encode_value;
use retrograph_graph::encoding::varint::put_u64;
use retrograph_graph::rows::closed::trailing_version;
use retrograph_graph::value::Value;
use retrograph_graph::{ElementState, ReadCatalog};
use roaring::RoaringTreemap;
use sha2::{Digest as _, Sha256};

use super::footer::{BlockEntry, FORMAT, Footer, METADATA_KEY, Malformed};
use crate::elements::ElementWriter;
use crate::properties::Census;
use crate::row::{ElementKind, Row, Shape};
use crate::table::{Cell, Column, Scalar, TableWriter};

/// A block is the least that a read fetches and decodes. It ends at this many rows, or once its rows take this many bytes.
const BLOCK_ROWS_MAX: usize = 4_096;
const BLOCK_BYTES_MAX: usize = 1 << 20;

/// The bytes of a file, of which the last `footer_bytes` are its footer.
pub(super) struct Encoded {
    pub bytes: Vec<u8>,
    pub footer_bytes: usize,
}

/// Encodes some rows of a table. The catalog must know all their tokens.
pub(super) fn encode(
    table: ColdTable,
    rows: &Block,
    catalog: &ReadCatalog,
) -> Result<Encoded, Malformed> {
    let mut footer = Footer {
        format: FORMAT,
        salt: hex::encode(rand::random::<[u8; 16]>()),
        ..Footer::default()
    };
    let mut writer = match table {
        ColdTable::Nodes => Writer::of_elements(ElementKind::Node, rows, catalog, &mut footer)?,
        ColdTable::Relationships => {
            Writer::of_elements(ElementKind::Relationship, rows, catalog, &mut footer)?
        }
        _ => {
            let columns = [
                Column::single("key", Scalar::SortedBytes),
                Column::single("value", Scalar::Bytes),
            ];
            Writer::Plain(TableWriter::new(Vec::new(), &columns)?)
        }
    };
    let (mut ids, mut first, mut bytes) = (RoaringTreemap::new(), 0, 0);
    for (at, (key, value)) in rows.rows().enumerate() {
        ids.extend(table.id_in(key));
        writer.write(table, key, value, catalog)?;
        bytes += key.len() + value.len();
        if at + 1 == rows.len() || at + 1 - first == BLOCK_ROWS_MAX || bytes >= BLOCK_BYTES_MAX {
            let file = writer.table();
            let offset = file.bytes_written();
            file.end_group()?;
            let group = &file.flushed()?[offset..];
            footer.blocks.push(BlockEntry {
                first_key: hex::encode(rows.row(first).0),
                last_key: hex::encode(key),
                offset: offset as u64,
                bytes: group.len() as u64,
                sha256: hex::encode(Sha256::digest(group)),
            });
            (first, bytes) = (at + 1, 0);
        }
    }
    let mut bitmap = Vec::new();
    ids.optimize();
    ids.serialize_into(&mut bitmap)?;
    footer.ids = BASE64_STANDARD.encode(bitmap);
    let file = writer.table();
    file.describe(METADATA_KEY, serde_json::to_string(&footer)?);
    let bytes = std::mem::take(file.finish()?);
    // A Parquet file ends with its metadata, the length of that, and four magic bytes.
    let tail = bytes
        .last_chunk::<8>()
        .and_then(|tail| tail.first_chunk::<4>());
    let footer_bytes = u32::from_le_bytes(*tail.ok_or("the file has no footer")?) as usize + 8;
    Ok(Encoded {
        bytes,
        footer_bytes,
    })
}

enum Writer {
    Elements(ElementWriter<Vec<u8>>),
    Plain(TableWriter<Vec<u8>>),
}

impl Writer {
    /// Chooses the columns for some versions of elements, and notes their tokens in the footer.
    fn of_elements(
        kind: ElementKind,
        rows: &Block,
        catalog: &ReadCatalog,
        footer: &mut Footer,
    ) -> Result<Self, Malformed> {
        let (mut census, mut tokens) = (Census::default(), BTreeMap::new());
        for (_, record) in rows.rows() {
            let state = RecordRef::parse(record)?.state()?;
            match &state {
                ElementState::Node { labels, .. } => {
                    tokens.extend(labels.iter().map(|id| (id.0, catalog.label_name(*id))))
                }
                ElementState::Relationship { type_id, .. } => {
                    drop(tokens.insert(type_id.0, catalog.type_name(*type_id)))
                }
            }
            census.add(named(&state, catalog));
        }
        for (token, name) in tokens {
            footer.tokens.insert(
                name.ok_or("a label or a type has no name")?.to_string(),
                token,
            );
        }
        let stored = Column::single("stored_properties", Scalar::Bytes);
        let writer = ElementWriter::new(Vec::new(), kind, census, Some(stored))?;
        for column in writer.property_columns() {
            let key = catalog
                .key(&column.key)
                .ok_or("a property key has no token")?;
            footer.properties.push((key.0, column.of_type));
        }
        Ok(Self::Elements(writer))
    }

    fn table(&mut self) -> &mut TableWriter<Vec<u8>> {
        match self {
            Self::Elements(writer) => &mut writer.table,
            Self::Plain(table) => table,
        }
    }

    fn write(
        &mut self,
        table: ColdTable,
        key: &[u8],
        value: &[u8],
        catalog: &ReadCatalog,
    ) -> Result<(), Malformed> {
        let writer = match self {
            Self::Elements(writer) => writer,
            Self::Plain(file) => {
                file.set_first([Some(Cell::Bytes(key)), Some(Cell::Bytes(value))]);
                file.end_row();
                return Ok(());
            }
        };
        let record = RecordRef::parse(value)?;
        let state = record.state()?;
        let others = writer.set_row(Row {
            id: table.id_in(key).ok_or("a key has no id")?,
            shape: Shape::of(record.ends(), state.labels(), catalog),
            properties: named(&state, catalog),
            from: record.from(),
            to: trailing_version(key),
            valid: None,
        });
        let mut stored = Vec::new();
        for (key, value) in state.properties() {
            let is_other = |name: Arc<str>| {
                others
                    .binary_search_by(|(other, _)| other.cmp(&name))
                    .is_ok()
            };
            if catalog.key_name(*key).is_none_or(is_other) {
                put_u64(key.0.into(), &mut stored);
                encode_value(value, &mut stored)?;
            }
        }
        if !stored.is_empty() {
            writer.set_extra(Cell::Bytes(&stored));
        }
        writer.table.end_row();
        Ok(())
    }
}

/// The properties that have a name. The timeline and the provenance of a record have none.
fn named(state: &ElementState, catalog: &ReadCatalog) -> Vec<(Arc<str>, Value)> {
    let properties = state.properties().iter();
    properties
        .filter_map(|(key, value)| Some((catalog.key_name(*key)?, value.clone())))
        .collect()
}
