//! Rows as CSV: null is an empty field, strings and numbers are plain, and what has parts is JSON.

use std::io::{self, Write};
use std::sync::Arc;

use retrograph_engine::output::Output;
use retrograph_graph::value::Value;
use retrograph_ingest::export::{Formulas, is_formula, needs_apostrophe};

use crate::json::Json;
use crate::terminal;

pub struct Csv<'w> {
    out: &'w mut dyn Write,
    formulas: Formulas,
    is_for_spreadsheet: bool,
    formula_count: u64,
    /// The line that is being made.
    line: Vec<u8>,
}

impl<'w> Csv<'w> {
    pub fn new(out: &'w mut dyn Write, formulas: Formulas) -> Self {
        Self {
            out,
            formulas,
            is_for_spreadsheet: false,
            formula_count: 0,
            line: Vec::new(),
        }
    }

    /// Also marks the encoding, and the texts that a spreadsheet would take for numbers, dates or truth values.
    pub fn for_spreadsheet(self) -> Self {
        Self {
            is_for_spreadsheet: true,
            ..self
        }
    }

    pub fn head(&mut self, columns: &[Arc<str>]) -> io::Result<()> {
        // Without a byte order mark, Excel reads a file in the code page of the system.
        if self.is_for_spreadsheet {
            self.line.extend("\u{FEFF}".bytes());
        }
        for column in columns {
            self.push_text(column);
        }
        self.end_line()
    }

    pub fn row(&mut self, row: &[Output]) -> io::Result<()> {
        for output in row {
            match output {
                // An empty line would be no row to whoever reads it.
                Output::Value(Value::Null) => self.push("", row.len() == 1),
                Output::Value(Value::String(text)) => self.push_text(text),
                Output::Value(value) if !matches!(value, Value::Point(_) | Value::Vector(_)) => {
                    self.push(&value.to_string(), false);
                }
                composite => self.push(&serde_json::to_string(&Json(composite))?, false),
            }
        }
        self.end_line()
    }

    pub fn finish(&mut self) -> io::Result<()> {
        warn_of_formulas(std::mem::take(&mut self.formula_count));
        self.out.flush()
    }

    fn push_text(&mut self, text: &str) {
        match self.formulas {
            Formulas::Marked
                if is_formula(text) || self.is_for_spreadsheet && needs_apostrophe(text) =>
            {
                return self.push(&format!("'{text}"), false);
            }
            Formulas::Marked => {}
            Formulas::Counted => self.formula_count += u64::from(is_formula(text)),
        }
        // Without quotes, these two stand for null.
        self.push(text, text.is_empty() || text == "\\N");
    }

    /// Adds a field and the comma after it.
    fn push(&mut self, field: &str, is_quoted: bool) {
        if is_quoted || field.contains([',', '"', '\n', '\r']) {
            self.line.push(b'"');
            self.line.extend(field.replace('"', "\"\"").bytes());
            self.line.push(b'"');
        } else {
            self.line.extend(field.bytes());
        }
        self.line.push(b',');
    }

    fn end_line(&mut self) -> io::Result<()> {
        self.line.pop();
        self.line.push(b'\n');
        let written = self.out.write_all(&self.line);
        self.line.clear();
        written
    }
}

/// Warns that CSV was written with cells that a spreadsheet would run, if there are any.
pub fn warn_of_formulas(count: u64) {
    if count > 0 {
        terminal::complain(&format!(
            "warning: a spreadsheet would take {} for formulas, because they begin with =, +, - or \
             @; --spreadsheet (or --output spreadsheet) keeps them as text",
            terminal::count(count, "cell")
        ));
    }
}
