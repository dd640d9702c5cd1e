//! The records of a file: JSON, or by the end of its name CSV, Parquet or xlsx.

use std::io;
use std::path::Path;
use std::sync::Arc;

use retrograph_formats::{ParquetTable, XlsxTable};
use retrograph_graph::value::Value;
use retrograph_ingest::csv::CsvOptions;
use retrograph_ingest::records::{JsonRecords, Record};
use retrograph_ingest::table::{CsvTable, Next, Table};
use retrograph_ingest::{Encoding, json};

pub(crate) enum Records {
    Json(JsonRecords),
    Table {
        table: Box<dyn Table>,
        names: Vec<Arc<str>>,
        row: Vec<Value>,
        malformed: Option<String>,
    },
}

impl Records {
    pub fn open(path: &Path, encoding: Option<Encoding>) -> io::Result<Self> {
        let name = path.to_string_lossy().to_ascii_lowercase();
        let options = CsvOptions {
            encoding,
            ..CsvOptions::default()
        };
        let table: Box<dyn Table> = match name
            .trim_end_matches(".gz")
            .trim_end_matches(".zip")
            .rsplit('.')
            .next()
        {
            Some("csv" | "tsv") => Box::new(CsvTable::open(path, &options)?),
            Some("parquet") => Box::new(ParquetTable::open(path)?),
            Some("xlsx") => Box::new(XlsxTable::open(path, None, &options)?),
            _ => return JsonRecords::open(path, encoding).map(Self::Json),
        };
        Ok(Self::Table {
            names: table
                .columns()
                .iter()
                .map(|name| name.as_str().into())
                .collect(),
            table,
            row: Vec::new(),
            malformed: None,
        })
    }

    /// The columns of a table. JSON has none.
    pub fn columns(&self) -> Option<&[Arc<str>]> {
        match self {
            Self::Json(_) => None,
            Self::Table { names, .. } => Some(names),
        }
    }

    pub fn read(&mut self) -> io::Result<Option<Record>> {
        let (table, names, row, malformed) = match self {
            Self::Json(records) => return records.read(),
            Self::Table {
                table,
                names,
                row,
                malformed,
            } => (table, names, row, malformed),
        };
        *malformed = None;
        Ok(match table.read(row)? {
            Next::End => None,
            Next::Row(line) => Some(Record {
                line,
                value: Ok(Value::map(names.iter().cloned().zip(row.iter().cloned()))),
            }),
            Next::Malformed(line, reason, text) => {
                *malformed = Some(text);
                Some(Record {
                    line,
                    value: Err(reason),
                })
            }
        })
    }

    /// Whether a file that has been read to its end may have been cut off. JSON that is cut off does not parse.
    pub fn may_be_cut_off(&self) -> bool {
        matches!(self, Self::Table { table, .. } if table.may_be_cut_off())
    }

    /// The text of the last record.
    pub fn text(&self) -> String {
        match self {
            Self::Json(records) => records.text().into_owned(),
            Self::Table {
                malformed: Some(text),
                ..
            } => text.clone(),
            Self::Table { row, .. } => {
                json::write(&Value::List(row.iter().cloned().collect())).to_string()
            }
        }
    }

    /// About how many bytes the last record has.
    pub fn bytes(&self) -> usize {
        match self {
            Self::Json(records) => records.text().len(),
            Self::Table { row, .. } => row
                .iter()
                .map(|cell| {
                    if let Value::String(text) = cell {
                        text.len()
                    } else {
                        size_of::<Value>()
                    }
                })
                .sum(),
        }
    }
}
