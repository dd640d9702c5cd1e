//! A sheet of an xlsx workbook as a table. The sheet is read once for the types of its columns, and then for its rows.

mod rows;
mod values;
mod workbook;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::ops::ControlFlow;
use std::path::Path;
use std::sync::mpsc::{Receiver, sync_channel};

use calamine::XlsxError;
use retrograph_graph::value::Value;
use retrograph_ingest::Progress;
use retrograph_ingest::csv::CsvOptions;
use retrograph_ingest::table::{Next, Table};

use self::rows::{Sheet, SheetRow};
use self::values::ColumnType;
use crate::invalid;

/// A sheet whose header has been read.
pub struct XlsxTable {
    columns: Vec<String>,
    /// The place of the first column in the sheet.
    first: usize,
    ignored: Vec<usize>,
    /// The columns that are text only because of some cells, each with the row of the first of those.
    mixed: Vec<(String, u64)>,
    /// The types of the columns that have values, by their place in the sheet.
    types: BTreeMap<usize, ColumnType>,
    /// The library's reader borrows the workbook, so a thread holds both.
    rows: Receiver<io::Result<Option<SheetRow>>>,
    progress: Progress,
}

impl XlsxTable {
    /// The columns whose numbers or dates are read as text because some cells have text, each with the row of the first of those.
    #[must_use]
    pub fn mixed_columns(&self) -> &[(String, u64)] {
        &self.mixed
    }

    /// Opens a sheet, or the only visible one. Its header is the first row with cells after the title lines.
    ///
    /// # Errors
    /// The file is no workbook, expands past a limit, or has no such sheet or no usable header.
    pub fn open(path: &Path, sheet: Option<&str>, options: &CsvOptions) -> io::Result<Self> {
        let (book, name) = workbook::open(path, sheet)?;
        let sheet = match Sheet::scan(book, name.clone()) {
            Err(XlsxError::UnexpectedNode(_)) => {
                Sheet::scan(workbook::without_extensions(path)?, name)
            }
            scanned => scanned,
        };
        let (mut sheet, skipped) = (sheet.map_err(invalid)?, options.skip_lines);
        let (mut header, mut types, mut total) = (None, BTreeMap::new(), 0);
        let (mut first_texts, mut typed) = (BTreeMap::new(), BTreeSet::new());
        let is_null = |cell: &Value| matches!(cell, Value::String(text) if options.nulls.iter().any(|null| **null == *text.trim()));
        sheet.each_row(skipped, |row| {
            total = row.number;
            match header {
                None => header = Some(row),
                Some(_) => {
                    for (at, cell) in row.cells.iter().filter(|(_, cell)| !is_null(cell)) {
                        let own = ColumnType::of(cell);
                        match own {
                            ColumnType::Text => _ = first_texts.entry(*at).or_insert(row.number),
                            ColumnType::Digits => {}
                            _ => _ = typed.insert(*at),
                        }
                        types
                            .entry(*at)
                            .and_modify(|known: &mut ColumnType| *known = known.with(own))
                            .or_insert(own);
                    }
                }
            }
            ControlFlow::Continue(())
        })?;
        let header = header.ok_or_else(|| invalid("the sheet is empty; it needs a header row"))?;
        if let Some((at, error)) = header.errors.first() {
            return Err(invalid(format!(
                "row {}, column {}: {error}; this row is the header, unless --skip-lines passes over it",
                header.number,
                at + 1
            )));
        }
        let first = header.cells.iter().map(|(at, _)| *at).min().unwrap_or(0);
        let mut columns = Vec::new();
        for (at, cell) in header.cells {
            columns.resize(columns.len().max(at + 1 - first), String::new());
            columns[at - first] = match cell {
                Value::String(text) => text.trim().to_owned(),
                other => other.to_string(),
            };
        }
        let mixed = first_texts.into_iter().filter(|(at, _)| typed.contains(at));
        let mixed = Vec::from_iter(
            mixed.filter_map(|(at, row)| Some((columns.get(at.checked_sub(first)?)?.clone(), row))),
        );
        let (sender, rows) = sync_channel(256);
        std::thread::Builder::new()
            .name("xlsx".into())
            .spawn(move || {
                let ended = sheet.each_row(skipped, |row| {
                    match row.number != header.number && sender.send(Ok(Some(row))).is_err() {
                        true => ControlFlow::Break(()),
                        false => ControlFlow::Continue(()),
                    }
                });
                // Nobody listens any more if the import has stopped.
                let _ = sender.send(ended.map(|()| None));
            })?;
        Ok(Self {
            columns,
            first,
            ignored: Vec::new(),
            mixed,
            types,
            rows,
            progress: Progress { done: 0, total },
        })
    }

    fn next_row(&mut self) -> io::Result<Option<SheetRow>> {
        self.rows
            .recv()
            .unwrap_or_else(|_| Err(invalid("the workbook is damaged")))
    }
}

impl Table for XlsxTable {
    fn columns(&self) -> &[String] {
        &self.columns
    }

    fn ignore(&mut self, column: usize) {
        self.ignored.push(column + self.first);
    }

    fn read_as_text(&mut self, column: usize) {
        self.types.remove(&(column + self.first));
    }

    fn read(&mut self, row: &mut Vec<Value>) -> io::Result<Next> {
        let Some(SheetRow {
            number,
            cells,
            errors,
        }) = self.next_row()?
        else {
            return Ok(Next::End);
        };
        self.progress.done = number;
        let is_outside =
            |(at, _): &(usize, Value)| !(self.first..self.first + self.columns.len()).contains(at);
        let wrong = errors
            .into_iter()
            .find(|(at, _)| !self.ignored.contains(at))
            .map(|(at, error)| format!("column {}: {error}", at + 1));
        let outside = || {
            cells.iter().any(is_outside).then(|| "it has a cell outside the columns of the header; if a title stands above the header, use --skip-lines".to_owned())
        };
        if let Some(reason) = wrong.or_else(outside) {
            return Ok(Next::Malformed(
                number,
                reason,
                Vec::from_iter(cells.iter().map(|(_, cell)| cell.to_string())).join(","),
            ));
        }
        row.clear();
        row.resize(self.columns.len(), Value::Null);
        for (at, cell) in cells {
            row[at - self.first] = match self.types.get(&at) {
                Some(column_type) => column_type.convert(cell),
                None => cell,
            };
        }
        Ok(Next::Row(number))
    }

    fn progress(&self) -> Progress {
        self.progress
    }
}
