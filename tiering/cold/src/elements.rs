//! The files of nodes and of relationships.

use std::path::Path;

use retrograph_graph::Period;
use retrograph_ingest::json::write_property;

use crate::error::ExportError;
use crate::properties::{Census, DAYS, PropertyColumn, PropertyColumns, SECONDS_PER_DAY};
use crate::row::{ElementKind, Row, Shape};
use crate::table::{Cell, Column, Scalar, TableWriter, Written};

/// The columns with which both files begin.
const COMMON: [(&str, Scalar); 5] = [
    ("id", Scalar::Sequence),
    ("from_version", Scalar::Integer),
    ("to_version", Scalar::Integer),
    ("valid_from", Scalar::Instant),
    ("valid_to", Scalar::Instant),
];

/// The first instant of the year 1, in microseconds.
const FIRST_INSTANT: i64 = *DAYS.start() * SECONDS_PER_DAY * 1_000_000;

/// A file of elements that is being written.
pub(crate) struct ElementWriter {
    table: TableWriter,
    properties: PropertyColumns,
    /// The position of the column `other_properties`.
    others: usize,
}

impl ElementWriter {
    pub fn create(path: &Path, kind: ElementKind, census: Census) -> Result<Self, ExportError> {
        let mut columns = Vec::from(COMMON.map(|(name, scalar)| Column::single(name, scalar)));
        match kind {
            ElementKind::Node => columns.push(Column {
                is_list: true,
                ..Column::single("labels", Scalar::String)
            }),
            ElementKind::Relationship => columns.extend([
                Column::single("src", Scalar::Sequence),
                Column::single("dst", Scalar::Sequence),
                Column::single("type", Scalar::String),
            ]),
        }
        let properties = census.choose(&mut columns);
        let others = columns.len();
        columns.push(Column::single("other_properties", Scalar::String));
        Ok(Self {
            table: TableWriter::create(path, &columns)?,
            properties,
            others,
        })
    }

    /// Appends a row of the file's kind.
    pub fn write(&mut self, row: Row) -> Result<(), ExportError> {
        let table = &mut self.table;
        table.set_first([
            Some(Cell::number(row.id)),
            Some(Cell::number(row.from.0)),
            row.to.map(|to| Cell::number(to.0)),
            row.valid.map(|period| Cell::Int64(beginning(period))),
            row.valid
                .and_then(|period| period.to)
                .map(|to| Cell::Int64(to.0)),
        ]);
        let next = COMMON.len();
        match row.shape {
            Shape::Node { mut labels } => {
                labels.sort_unstable();
                table.set_list(next, labels.iter().map(|label| Cell::text(label)));
            }
            Shape::Relationship {
                type_name,
                start,
                end,
            } => {
                table.set(next, Cell::number(start.0));
                table.set(next + 1, Cell::number(end.0));
                table.set(next + 2, Cell::text(&type_name));
            }
        }
        let mut others = row.properties;
        others.retain(|(key, value)| !self.properties.put(table, key, value));
        if !others.is_empty() {
            others.sort_unstable_by(|(one, _), (other, _)| one.cmp(other));
            let members = others
                .iter()
                .map(|(key, value)| (&**key, write_property(value)));
            table.set(
                self.others,
                Cell::text(&serde_json::Value::from_iter(members).to_string()),
            );
        }
        table.end_row()
    }

    pub fn finish(self) -> Result<(Written, Vec<PropertyColumn>), ExportError> {
        Ok((self.table.finish()?, self.properties.listed))
    }
}

/// Readers cannot show the least instant, so a period that has no beginning is said to begin with the year 1.
fn beginning(period: Period) -> i64 {
    match period.from == Period::ALWAYS.from {
        true => period
            .to
            .map_or(FIRST_INSTANT, |to| FIRST_INSTANT.min(to.0 - 1)),
        false => period.from.0,
    }
}
