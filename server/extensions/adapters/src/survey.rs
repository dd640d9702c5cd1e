//! The first pass over the files of a stream, which finds what must be known before anything is written.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use retrograph_graph::value::Value;

use crate::adapter::Stream;
use crate::files::Records;
use crate::mapping::{KeyHash, Mapping};
use crate::{AdapterError, of_file};

/// If so many JSON records all lack a required field, that is no coincidence.
const SHAPE_RECORDS_MIN: u64 = 20;

/// What the files of one delivery contain.
#[derive(Default)]
pub(crate) struct Survey {
    /// The keys of a complete stream. None if a record has no key, because what that record stands for must not be deleted.
    pub present: Option<HashSet<KeyHash>>,
    /// For each key that several records have, the number of the last one, counted from 1.
    pub last_of_repeated: HashMap<KeyHash, u64>,
    /// The file and line of the first record that repeats a key.
    pub first_repeat: Option<String>,
    /// A file that lacks its last line end.
    pub unterminated: Option<PathBuf>,
}

impl Survey {
    pub fn of(stream: &Stream, files: &[PathBuf]) -> Result<Self, AdapterError> {
        let mapping = &stream.mapping;
        let (mut survey, mut keys) = (Self::default(), HashSet::new());
        let (mut number, mut has_gap) = (0, false);
        for path in files {
            let mut records = Records::open(path, stream.encoding).map_err(of_file(path))?;
            // The fields of JSON records, and how many records have each.
            let (mut counts, mut objects) = (BTreeMap::<Arc<str>, u64>::new(), 0);
            let is_table = records.columns().is_some();
            if let Some(columns) = records.columns() {
                check_columns(mapping, path, columns)?;
            }
            while let Some(record) = records.read().map_err(of_file(path))? {
                number += 1;
                let Ok(Value::Map(fields)) = record.value else {
                    has_gap = true;
                    continue;
                };
                let fields = mapping.shaped(fields);
                if !is_table && !mapping.fields.is_empty() {
                    objects += 1;
                    for name in fields.keys() {
                        *counts.entry(Arc::clone(name)).or_default() += 1;
                    }
                }
                if mapping.missing_key(&fields).is_some() {
                    has_gap = true;
                } else if !mapping.key.is_empty() {
                    let key = mapping.key_hash(&fields);
                    if !keys.insert(key) {
                        survey.last_of_repeated.insert(key, number);
                        survey
                            .first_repeat
                            .get_or_insert_with(|| format!("{}:{}", path.display(), record.line));
                    }
                }
            }
            check_objects(mapping, path, &counts, objects)?;
            if records.may_be_cut_off() {
                survey.unterminated = Some(path.clone());
            }
        }
        if stream.is_complete && number == 0 {
            return Err(AdapterError::Invalid(format!(
                "the stream `{}` is complete and has no records; nothing was written",
                mapping.stream
            )));
        }
        survey.present = (stream.is_complete && !has_gap).then_some(keys);
        Ok(survey)
    }
}

/// A table must have the key, the required fields, and the fields that the mapping reads.
fn check_columns(mapping: &Mapping, path: &Path, columns: &[Arc<str>]) -> Result<(), AdapterError> {
    let undeclared = mapping
        .fields_read
        .iter()
        .filter(|name| !mapping.fields.contains_key(*name));
    let mut needed = mapping
        .key
        .iter()
        .chain(mapping.required_fields())
        .chain(undeclared);
    match needed.find(|name| !columns.iter().any(|column| **column == ***name)) {
        Some(name) => Err(lacking(mapping, path, name, columns.iter())),
        None => Ok(()),
    }
}

/// JSON records omit the fields that have no value. A required field is missing only if no record has it, and either the records
/// are many or they all have an undeclared field, which may be its new name.
fn check_objects(
    mapping: &Mapping,
    path: &Path,
    counts: &BTreeMap<Arc<str>, u64>,
    objects: u64,
) -> Result<(), AdapterError> {
    let is_new = |(name, count): (&Arc<str>, &u64)| {
        let is_parent = |field: &String| field.starts_with(&format!("{name}_"));
        *count == objects
            && !mapping.fields.contains_key(&**name)
            && !mapping.fields.keys().any(is_parent)
    };
    match mapping
        .required_fields()
        .find(|name| !counts.contains_key(name.as_str()))
    {
        Some(name) if objects >= SHAPE_RECORDS_MIN || counts.iter().any(is_new) => {
            Err(lacking(mapping, path, name, counts.keys()))
        }
        _ => Ok(()),
    }
}

fn lacking<'n>(
    mapping: &Mapping,
    path: &Path,
    name: &str,
    found: impl Iterator<Item = &'n Arc<str>>,
) -> AdapterError {
    AdapterError::Invalid(format!(
        "{}: the stream `{}` needs the field `{name}`, but the file has only {}; nothing was written. \
         If the provider has renamed the field, adjust the adapter. If the field may be absent, declare it in adapter.toml with a question mark, as in {} = \"any?\"",
        path.display(),
        mapping.stream,
        Vec::from_iter(found.take(30).map(|name| &**name)).join(", "),
        crate::scaffold::field_key(name),
    ))
}
