//! A CSV file as a table of strings.

use std::io;
use std::path::Path;

use retrograph_graph::value::Value;
use retrograph_textfile::NAME_THE_ENCODING;

use super::{Next, Table};
use crate::csv::CsvOptions;
use crate::csv::opening::{open_with_header, read_first};
use crate::csv::reader::{Outcome, Reader, Record};
use crate::input::Input;
use crate::source::Progress;

/// A CSV file with a header. An empty field without quotes is null.
pub struct CsvTable {
    columns: Vec<String>,
    reader: Reader<Input>,
    record: Record,
    bytes: u64,
}

impl CsvTable {
    /// Opens a file, and reads its header.
    ///
    /// # Errors
    /// The file cannot be read, or has no header.
    pub fn open(path: &Path, options: &CsvOptions) -> io::Result<Self> {
        let invalid = |message: String| io::Error::new(io::ErrorKind::InvalidData, message);
        let mut record = Record::default();
        let (reader, outcome) = open_with_header(path, options, options.delimiter, &mut record)
            .map_err(|error| match error {
                crate::SourceError::Read { source, .. } => source,
                other => invalid(other.to_string()),
            })?;
        match outcome {
            Outcome::Record => {}
            Outcome::Malformed(bad) => {
                return Err(invalid(format!("line {}: {}", bad.line, bad.reason)));
            }
            Outcome::End => {
                return Err(invalid(
                    "the file is empty; it needs a header line".to_owned(),
                ));
            }
        }
        let columns = record.fields().map(|name| name.trim().to_owned()).collect();
        Ok(Self {
            columns,
            reader,
            record,
            bytes: std::fs::metadata(crate::archive::split(path).0)?.len(),
        })
    }
}

impl Table for CsvTable {
    fn columns(&self) -> &[String] {
        &self.columns
    }

    fn read(&mut self, row: &mut Vec<Value>) -> io::Result<Next> {
        let record = match read_first(&mut self.reader, &mut self.record)? {
            Outcome::End => return Ok(Next::End),
            Outcome::Malformed(bad) => {
                // The other remedies are options of `import csv` alone.
                let reason = match bad.remedy.filter(|remedy| *remedy == NAME_THE_ENCODING) {
                    Some(remedy) => format!("{}; {remedy}", bad.reason),
                    None => bad.reason,
                };
                return Ok(Next::Malformed(bad.line, reason, bad.text));
            }
            Outcome::Record => &self.record,
        };
        let width = self.columns.len();
        if record.len() < width || record.fields().skip(width).any(|field| !field.is_empty()) {
            return Ok(Next::Malformed(
                record.line,
                format!("{} columns, the header has {width}", record.len()),
                record.source().into_owned(),
            ));
        }
        row.clear();
        row.extend((0..width).map(|at| match record.field(at) {
            "" if !record.is_quoted(at) => Value::Null,
            text => text.into(),
        }));
        Ok(Next::Row(record.line))
    }

    fn may_be_cut_off(&self) -> bool {
        self.reader.input().may_be_cut_off()
    }

    fn progress(&self) -> Progress {
        Progress {
            done: self.reader.input().position(),
            total: self.bytes,
        }
    }
}
