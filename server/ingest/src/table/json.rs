//! Plain JSON records as a table. The file is read twice, first for the names of its fields.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use std::sync::Arc;

use retrograph_graph::value::Value;

use super::{Next, Table};
use crate::records::{JsonRecords, Record, flatten};
use crate::source::Progress;

/// The most fields that the records of a file have together. More are mostly the keys of a map of ids.
const COLUMNS_MAX: usize = 4_096;

/// A column for each [flattened](flatten) field.
pub struct JsonTable {
    columns: Vec<String>,
    places: BTreeMap<Arc<str>, usize>,
    records: JsonRecords,
    bytes: u64,
}

/// Whether a file begins with an object that is not in the format of an export.
#[must_use]
pub fn has_plain_records(path: &Path) -> bool {
    let first = path
        .is_file()
        .then(|| JsonRecords::open(path).ok()?.read().ok()?)
        .flatten();
    let Some(Record {
        value: Ok(Value::Map(first)),
        ..
    }) = first
    else {
        return false;
    };
    let is_typed = matches!(first.get("type"), Some(Value::String(kind)) if ["node", "relationship", "schema"].contains(&&**kind));
    let is_nested = ["properties", "nodes", "rels", "start"]
        .iter()
        .any(|key| matches!(first.get(*key), Some(Value::Map(_) | Value::List(_))));
    !is_typed
        && !is_nested
        && first
            .keys()
            .any(|key| !crate::jsonl::KEYS.contains(&&**key) && **key != *"relationships")
}

impl JsonTable {
    /// Opens a file.
    ///
    /// # Errors
    /// It cannot be read, or has too many fields.
    pub fn open(path: &Path) -> io::Result<Self> {
        let (mut records, mut places) = (JsonRecords::open(path)?, BTreeMap::new());
        let mut first_error = None;
        while let Some(record) = records.read()? {
            first_error = first_error.or_else(|| {
                Some(format!(
                    "line {}: {}",
                    record.line,
                    record.value.as_ref().err()?
                ))
            });
            if let Ok(Value::Map(fields)) = record.value {
                places.extend(flatten(&fields).into_keys().map(|key| (key, 0)));
            }
            if places.len() > COLUMNS_MAX {
                let message = format!(
                    "its records have more than {COLUMNS_MAX} different fields; an adapter can map such records"
                );
                return Err(io::Error::new(io::ErrorKind::InvalidData, message));
            }
        }
        if places.is_empty() {
            let message = first_error
                .unwrap_or_else(|| "it has no records, which are JSON objects".to_owned());
            return Err(io::Error::new(io::ErrorKind::InvalidData, message));
        }
        places
            .values_mut()
            .zip(0..)
            .for_each(|(place, at)| *place = at);
        Ok(Self {
            columns: places.keys().map(ToString::to_string).collect(),
            places,
            bytes: records.position(),
            records: JsonRecords::open(path)?,
        })
    }
}

impl Table for JsonTable {
    fn columns(&self) -> &[String] {
        &self.columns
    }

    fn read(&mut self, row: &mut Vec<Value>) -> io::Result<Next> {
        let Some(Record { line, value }) = self.records.read()? else {
            return Ok(Next::End);
        };
        let fields = match value {
            Ok(Value::Map(fields)) => fields,
            other => {
                return Ok(Next::Malformed(
                    line,
                    other
                        .err()
                        .unwrap_or_else(|| "a record must be a JSON object".to_owned()),
                    self.records.text().into_owned(),
                ));
            }
        };
        row.clear();
        row.resize(self.columns.len(), Value::Null);
        for (key, value) in flatten(&fields) {
            let place = self
                .places
                .get(&key)
                .ok_or_else(|| io::Error::other("the file has changed while it was read"))?;
            row[*place] = value;
        }
        Ok(Next::Row(line))
    }

    fn has_typed_header(&self) -> bool {
        false
    }

    fn progress(&self) -> Progress {
        Progress {
            done: self.records.position(),
            total: self.bytes,
        }
    }
}
