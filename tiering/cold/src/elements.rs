//! The files of nodes and of relationships.

use std::io::Write;
use std::sync::Arc;

use parquet::errors::ParquetError;
use retrograph_graph::Period;
use retrograph_graph::value::Value;
use retrograph_ingest::json::write_property;

use crate::properties::{Census, DAYS, PropertyColumn, PropertyColumns, SECONDS_PER_DAY};
use crate::row::{ElementKind, Row, Shape};
use crate::table::{Cell, Column, Scalar, TableWriter};

/// How many columns precede those of the labels, or of the ends and the type.
pub(crate) const COMMON_COLUMNS: usize = 5;

/// The columns with which both files begin.
const COMMON: [(&str, Scalar); COMMON_COLUMNS] = [
    ("id", Scalar::Integer),
    ("from_version", Scalar::Integer),
    ("to_version", Scalar::Integer),
    ("valid_from", Scalar::Instant),
    ("valid_to", Scalar::Instant),
];

/// The first instant of the year 1, in microseconds.
const FIRST_INSTANT: i64 = *DAYS.start() * SECONDS_PER_DAY * 1_000_000;

/// A file of elements that is being written.
pub(crate) struct ElementWriter<W: Write + Send> {
    pub table: TableWriter<W>,
    properties: PropertyColumns,
    /// The position of the column `other_properties`.
    others: usize,
}

impl<W: Write + Send> ElementWriter<W> {
    /// Begins a file with the columns that a census asks for, and perhaps an extra one at the end.
    pub fn new(
        out: W,
        kind: ElementKind,
        census: Census,
        extra: Option<Column>,
    ) -> Result<Self, ParquetError> {
        let mut columns = Vec::from(COMMON.map(|(name, scalar)| Column::single(name, scalar)));
        match kind {
            ElementKind::Node => columns.push(Column {
                is_list: true,
                ..Column::single("labels", Scalar::String)
            }),
            ElementKind::Relationship => columns.extend([
                Column::single("src", Scalar::Integer),
                Column::single("dst", Scalar::Integer),
                Column::single("type", Scalar::String),
            ]),
        }
        let properties = census.choose(&mut columns);
        let others = columns.len();
        columns.push(Column::single("other_properties", Scalar::String));
        columns.extend(extra);
        Ok(Self {
            table: TableWriter::new(out, &columns)?,
            properties,
            others,
        })
    }

    pub fn property_columns(&self) -> &[PropertyColumn] {
        &self.properties.listed
    }

    /// Sets the extra column in the current row.
    pub fn set_extra(&mut self, cell: Cell<'_>) {
        self.table.set(self.others + 1, cell);
    }

    /// Fills the current row. Returns the properties that no column holds exactly, sorted by key.
    pub fn set_row(&mut self, row: Row) -> Vec<(Arc<str>, Value)> {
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
        let next = COMMON_COLUMNS;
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
        others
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
