//! Plain JSON records as a table. The file is read twice, first for the names of its fields.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use std::sync::Arc;

use retrograph_graph::value::{Map, Value};

use super::{Next, Table};
use crate::Encoding;
use crate::csv::CsvOptions;
use crate::records::{JsonRecords, Record, flatten};
use crate::source::Progress;

/// The most fields that the records of a file have together. More are mostly the keys of a map of ids.
const COLUMNS_MAX: usize = 4_096;

/// A column for each [flattened](flatten) field.
pub struct JsonTable {
    columns: Vec<String>,
    places: BTreeMap<Arc<str>, usize>,
    records: Selected,
    bytes: u64,
}

/// The records of a file, or those that the objects of the file wrap.
struct Selected {
    file: JsonRecords,
    path: Option<String>,
    wrapped: std::vec::IntoIter<Record>,
}

impl Selected {
    fn open(file: &Path, options: &CsvOptions) -> io::Result<Self> {
        Ok(Self {
            file: JsonRecords::open(file, options.encoding)?,
            path: options.records.clone().filter(|path| path != "."),
            wrapped: Vec::new().into_iter(),
        })
    }

    fn read(&mut self) -> io::Result<Option<Record>> {
        loop {
            if let Some(record) = self.wrapped.next() {
                return Ok(Some(record));
            }
            let (line, wrapper, path) = match (self.file.read()?, &self.path) {
                (
                    Some(Record {
                        line,
                        value: Ok(wrapper),
                    }),
                    Some(path),
                ) => (line, wrapper, path),
                (other, _) => return Ok(other),
            };
            let values = unwrapped(&wrapper, path).ok_or_else(|| {
                invalid(format!(
                    "line {line}: the object has no records at `{path}`, which --records names"
                ))
            })?;
            let records = values.into_iter().map(|value| Record {
                line,
                value: Ok(value),
            });
            self.wrapped = Vec::from_iter(records).into_iter();
        }
    }
}

fn invalid(message: String) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, message)
}

/// The items of the list at a path such as `data.results`. A final `*` stands for the values of an object, which get their name as `key`.
fn unwrapped(value: &Value, path: &str) -> Option<Vec<Value>> {
    match (value, path.split_once('.').unwrap_or((path, ""))) {
        (Value::List(items), ("", "")) => Some(items.to_vec()),
        (Value::Map(entries), ("*", "")) => Some(Vec::from_iter(entries.iter().map(
            |(key, record)| match record {
                Value::Map(fields) => {
                    let mut fields = Map::clone(fields);
                    let mut name = "key".to_owned();
                    while fields.contains_key(name.as_str()) {
                        name.insert(0, '_');
                    }
                    fields.insert(name.into(), Value::String(Arc::clone(key)));
                    Value::Map(Arc::new(fields))
                }
                other => other.clone(),
            },
        ))),
        (Value::Map(entries), (name, rest)) => unwrapped(entries.get(name)?, rest),
        _ => None,
    }
}

/// The path of the records that an object seems to wrap.
fn wrapped_path(object: &Map) -> Option<String> {
    let is_object = |value: &Value| matches!(value, Value::Map(_));
    let within = object.iter().find_map(|(name, value)| match value {
        Value::List(items) if items.first().is_some_and(is_object) => Some(name.to_string()),
        _ => None,
    });
    let nested = || {
        object.iter().find_map(|(name, value)| match value {
            Value::Map(inner) => Some(format!("{name}.{}", wrapped_path(inner)?)),
            _ => None,
        })
    };
    let keyed = || (object.len() > 1 && object.values().all(is_object)).then(|| "*".to_owned());
    within.or_else(keyed).or_else(nested)
}

/// Whether a file begins with an object that is not in the format of an export.
#[must_use]
pub fn has_plain_records(path: &Path, encoding: Option<Encoding>) -> bool {
    let first = path
        .is_file()
        .then(|| JsonRecords::open(path, encoding).ok()?.read().ok()?)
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
    /// It cannot be read, has too many fields, or is one object that may be either a record or a wrapper of records.
    pub fn open(path: &Path, options: &CsvOptions) -> io::Result<Self> {
        let (mut records, mut places) = (Selected::open(path, options)?, BTreeMap::new());
        let (mut first_error, mut count, mut wrapped) = (None, 0_u64, None);
        while let Some(record) = records.read()? {
            first_error = first_error.or_else(|| {
                Some(format!(
                    "line {}: {}",
                    record.line,
                    record.value.as_ref().err()?
                ))
            });
            count += 1;
            if let Ok(Value::Map(fields)) = record.value {
                wrapped = (count == 1).then(|| wrapped_path(&fields)).flatten();
                places.extend(flatten(&fields).into_keys().map(|key| (key, 0)));
            }
            if places.len() > COLUMNS_MAX {
                let message = format!(
                    "its records have more than {COLUMNS_MAX} different fields; an adapter can map such records"
                );
                return Err(invalid(message));
            }
        }
        if places.is_empty() {
            let message = first_error
                .unwrap_or_else(|| "it has no records, which are JSON objects".to_owned());
            return Err(invalid(message));
        }
        let is_described = options.columns.iter().any(|told| {
            places
                .keys()
                .any(|name| told.starts_with(&format!("{name}:")))
        });
        if let Some(path) = wrapped.filter(|_| {
            count == 1 && options.records.is_none() && !is_described && !records.file.is_list()
        }) {
            return Err(invalid(format!(
                "it is one object that seems to wrap the records; say --records '{path}' to load those, or --records . to load the object itself"
            )));
        }
        places
            .values_mut()
            .zip(0..)
            .for_each(|(place, at)| *place = at);
        Ok(Self {
            columns: places.keys().map(ToString::to_string).collect(),
            places,
            bytes: records.file.position(),
            records: Selected::open(path, options)?,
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
                    self.records.file.text().into_owned(),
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
            done: self.records.file.position(),
            total: self.bytes,
        }
    }
}
