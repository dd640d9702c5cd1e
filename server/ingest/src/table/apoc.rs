//! What `apoc.export.csv` writes: nodes and relationships in one table, with the columns `_id`, `_labels`, the properties of nodes,
//! `_start`, `_end`, `_type`, and the properties of relationships.

use std::io;
use std::ops::Range;
use std::path::Path;

use retrograph_graph::value::Value;

use super::{CsvTable, Next, Table};
use crate::csv::CsvOptions;
use crate::source::Progress;

/// The nodes of an export, or its relationships.
struct Half {
    table: CsvTable,
    columns: Vec<String>,
    own: Range<usize>,
    /// The place of `_start`, which only relationships have a value in.
    start: usize,
    is_relationships: bool,
}

/// With `useTypes`, a type follows each name.
fn name(column: &str) -> &str {
    column.split(':').next().unwrap_or_default()
}

fn start_of(columns: &[String]) -> Option<usize> {
    let has = |at: usize, names: &[&str]| {
        columns
            .get(at..at + names.len())
            .is_some_and(|own| own.iter().map(|it| name(it)).eq(names.iter().copied()))
    };
    (2..columns.len())
        .find(|at| has(0, &["_id", "_labels"]) && has(*at, &["_start", "_end", "_type"]))
}

/// Whether a file is such an export.
#[must_use]
pub fn is_apoc_export(path: &Path, options: &CsvOptions) -> bool {
    path.is_file()
        && CsvTable::open(path, options).is_ok_and(|table| start_of(table.columns()).is_some())
}

/// Opens the nodes of an export, or its relationships.
///
/// # Errors
/// The file cannot be read, or is no such export.
pub fn open_apoc_export(
    path: &Path,
    options: &CsvOptions,
    is_relationships: bool,
) -> io::Result<Box<dyn Table>> {
    let table = CsvTable::open(path, options)?;
    let start = start_of(table.columns())
        .ok_or_else(|| io::Error::new(io::ErrorKind::InvalidData, "it is no export of APOC"))?;
    let (own, roles) = match is_relationships {
        true => (
            start..table.columns().len(),
            &[":START_ID", ":END_ID", ":TYPE"][..],
        ),
        false => (0..start, &[":ID", ":LABEL"][..]),
    };
    let columns = roles
        .iter()
        .map(|role| (*role).to_owned())
        .chain(
            table.columns()[own.clone()]
                .iter()
                .skip(roles.len())
                .cloned(),
        )
        .collect();
    Ok(Box::new(Half {
        table,
        columns,
        own,
        start,
        is_relationships,
    }))
}

impl Table for Half {
    fn columns(&self) -> &[String] {
        &self.columns
    }

    fn read(&mut self, row: &mut Vec<Value>) -> io::Result<Next> {
        // APOC writes an absent property as "".
        let is_absent =
            |cell: &Value| cell.is_null() || matches!(cell, Value::String(text) if text.is_empty());
        loop {
            match self.table.read(row)? {
                Next::Row(line) if is_absent(&row[self.start]) != self.is_relationships => {
                    *row = row
                        .drain(self.own.clone())
                        .map(|cell| if is_absent(&cell) { Value::Null } else { cell })
                        .collect();
                    return Ok(Next::Row(line));
                }
                Next::Row(_) => {}
                // It has been rejected among the nodes.
                Next::Malformed(..) if self.is_relationships => {}
                other => return Ok(other),
            }
        }
    }

    fn progress(&self) -> Progress {
        self.table.progress()
    }
}
