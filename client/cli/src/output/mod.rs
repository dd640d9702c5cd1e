//! Results on standard output: tables, JSON Lines, CSV.

mod csv;
mod table;
mod text;

use std::io::{self, Write};
use std::sync::Arc;

use clap::ValueEnum;
use retrograph_engine::QueryError;
use retrograph_engine::output::{Control, Output, RowSink, Views};
use retrograph_graph::value::Value;
use retrograph_ingest::export::Formulas;

use self::csv::Csv;
pub use self::csv::warn_of_formulas;
pub use table::Table;

use crate::failure::{Failure, Kind};
use crate::{json, terminal};

/// How results are printed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub enum Format {
    /// Aligned columns for people
    #[default]
    Table,
    /// One JSON object a row and line
    Json,
    /// RFC 4180 with a header; lists, maps and elements as JSON
    Csv,
    /// CSV with an apostrophe before texts that a spreadsheet would change, such as =1+1 or 007
    Spreadsheet,
    /// CSV for programs that is also safe to open: only formulas get an apostrophe.
    #[value(skip)]
    Guarded,
}

impl Format {
    /// The format that `--output` and `--spreadsheet` ask for together.
    pub fn with_spreadsheet(self, is_asked: bool) -> Result<Self, Failure> {
        match (self, is_asked) {
            (_, false) => Ok(self),
            (Self::Json, true) => Err(Failure::of(
                Kind::Usage,
                "--spreadsheet writes CSV, so it does not go with --output json",
            )),
            (_, true) => Ok(Self::Spreadsheet),
        }
    }
}

/// Prints a whole table on standard output.
pub fn print_table(
    format: Format,
    columns: &[&str],
    rows: impl IntoIterator<Item = impl IntoIterator<Item = Value>>,
) -> Result<(), Failure> {
    let mut out = terminal::results();
    let mut printer = Printer::new(format, &mut out, terminal::width());
    printer.head(columns);
    for row in rows {
        printer.print(&Vec::from_iter(row.into_iter().map(Output::Value)));
    }
    Ok(printer.finish()?)
}

/// Prints the rows of one result as they come.
///
/// A reader that goes away (`| head`) is no error: nothing more is printed.
pub struct Printer<'w> {
    columns: Vec<Arc<str>>,
    sheet: Sheet<'w>,
    /// A line of JSON while it is made.
    buffer: Vec<u8>,
    rows: u64,
    has_begun: bool,
    failed: Option<io::Error>,
}

enum Sheet<'w> {
    Table(Table<'w>),
    Json(&'w mut dyn Write),
    Csv(Csv<'w>),
}

impl<'w> Printer<'w> {
    /// Prints to `out`; tables wider than `width_max` cells are turned into one block a row.
    pub fn new(format: Format, out: &'w mut dyn Write, width_max: Option<usize>) -> Self {
        let sheet = match format {
            Format::Table => Sheet::Table(Table::new(out, width_max)),
            Format::Json => Sheet::Json(out),
            Format::Csv => Sheet::Csv(Csv::new(out, Formulas::Counted)),
            Format::Guarded => Sheet::Csv(Csv::new(out, Formulas::Marked)),
            Format::Spreadsheet => Sheet::Csv(Csv::new(out, Formulas::Marked).for_spreadsheet()),
        };
        Self {
            columns: Vec::new(),
            sheet,
            buffer: Vec::new(),
            rows: 0,
            has_begun: false,
            failed: None,
        }
    }

    /// Sets the columns of a result that is no query's.
    pub fn head(&mut self, columns: &[&str]) {
        let columns: Vec<Arc<str>> = columns.iter().map(|&column| column.into()).collect();
        self.start(&columns);
    }

    fn start(&mut self, columns: &[Arc<str>]) {
        self.columns = columns.to_vec();
        if let Sheet::Table(table) = &mut self.sheet {
            table.head(columns);
        }
    }

    /// Whether nothing more is printed: the output cannot be written.
    pub const fn has_failed(&self) -> bool {
        self.failed.is_some()
    }

    /// Prints the header of a CSV. That of a table comes with the rows it is aligned with.
    fn begin(&mut self) {
        if let Sheet::Csv(csv) = &mut self.sheet
            && !std::mem::replace(&mut self.has_begun, true)
            && !self.columns.is_empty()
        {
            let header = csv.head(&self.columns);
            self.note(header);
        }
    }

    /// Prints a row.
    pub fn print(&mut self, row: &[Output]) {
        self.rows += 1;
        self.begin();
        if self.failed.is_some() || self.columns.is_empty() {
            return;
        }
        let printed = match &mut self.sheet {
            Sheet::Table(table) => table.row(row),
            Sheet::Json(out) => write_json(&json::Row(&self.columns, row), &mut self.buffer, out),
            Sheet::Csv(csv) => csv.row(row),
        };
        self.note(printed);
    }

    fn note(&mut self, result: io::Result<()>) {
        if let Err(error) = result {
            self.failed.get_or_insert(error);
        }
    }

    /// Prints what is held back.
    ///
    /// # Errors
    /// The output could not be written, other than because its reader went away.
    pub fn finish(mut self) -> io::Result<()> {
        self.begin();
        self.flush()
    }

    /// Prints the rows that came before an error, if any did.
    ///
    /// # Errors
    /// As for [`finish`](Self::finish).
    pub fn abandon(mut self) -> io::Result<()> {
        if self.rows == 0 { Ok(()) } else { self.flush() }
    }

    fn flush(&mut self) -> io::Result<()> {
        let flushed = match &mut self.sheet {
            Sheet::Table(table) => table.finish(),
            Sheet::Json(out) => out.flush(),
            Sheet::Csv(csv) => csv.finish(),
        };
        match self.failed.take().map_or(flushed, Err) {
            Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(()),
            result => result,
        }
    }
}

impl RowSink for Printer<'_> {
    fn columns(&mut self, columns: &[Arc<str>]) -> Result<(), QueryError> {
        self.start(columns);
        Ok(())
    }

    fn row(&mut self, row: &[Value], views: &Views) -> Result<Control, QueryError> {
        let row: Vec<Output> = row
            .iter()
            .map(|value| Output::of(value, views))
            .collect::<Result<_, _>>()?;
        self.print(&row);
        Ok(if self.has_failed() {
            Control::Stop
        } else {
            Control::Continue
        })
    }
}

fn write_json(row: &json::Row<'_>, line: &mut Vec<u8>, out: &mut dyn Write) -> io::Result<()> {
    line.clear();
    serde_json::to_writer(&mut *line, row)?;
    line.push(b'\n');
    out.write_all(line)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn printed(format: Format) -> String {
        let mut out = Vec::new();
        let mut printer = Printer::new(format, &mut out, None);
        printer.head(&["name", "n", "list"]);
        let value = |value: Value| Output::Value(value);
        let list = Output::List(vec![value("a, b".into()), value(Value::Null)]);
        printer.print(&[value("Zoë, \"Z\"".into()), value(Value::Int(12)), list]);
        printer.print(&[
            value(Value::Null),
            value(Value::Int(-1)),
            Output::List(Vec::new()),
        ]);
        printer.finish().expect("memory takes everything");
        String::from_utf8(out).expect("text is UTF-8")
    }

    #[test]
    fn csv_quotes_and_leaves_null_empty() {
        let expected = "name,n,list\n\"Zoë, \"\"Z\"\"\",12,\"[\"\"a, b\"\",null]\"\n,-1,[]\n";
        assert_eq!(printed(Format::Csv), expected);
    }

    #[test]
    fn json_is_one_object_a_line() {
        let expected = "{\"name\":\"Zoë, \\\"Z\\\"\",\"n\":12,\"list\":[\"a, b\",null]}\n\
                        {\"name\":null,\"n\":-1,\"list\":[]}\n";
        assert_eq!(printed(Format::Json), expected);
    }

    #[test]
    fn tables_align() {
        let expected = " name     │  n │ list\n\
                        ──────────┼────┼────────────────\n \
                         Zoë, \"Z\" │ 12 │ ['a, b', null]\n \
                         null     │ -1 │ []\n";
        assert_eq!(printed(Format::Table), expected);
    }

    /// A result without columns, such as that of a CREATE, prints nothing.
    #[test]
    fn nothing_is_printed_without_columns() {
        for format in [Format::Table, Format::Json, Format::Csv] {
            let mut out = Vec::new();
            let mut printer = Printer::new(format, &mut out, None);
            printer.head(&[]);
            printer.print(&[]);
            printer.finish().expect("memory takes everything");
            assert!(out.is_empty(), "{format:?}");
        }
    }
}
