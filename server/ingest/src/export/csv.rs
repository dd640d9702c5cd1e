//! A graph as two CSV files with typed headers.
//!
//! There is one column for each property key, so a key whose values have several types cannot be
//! exported, nor can what would be read back as something else. Nothing is written before that is known.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{BufWriter, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use retrograph_engine::schema_statements;
use retrograph_graph::GraphRead;
use retrograph_graph::ids::KeyId;
use retrograph_graph::value::text::to_text;
use retrograph_graph::value::{Value, Vector};

use super::{ExportError, ExportReport, Names};
use crate::csv::{in_brackets, is_list_of_labels, names_property};

/// What is done with texts that a spreadsheet would take for formulas.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Formulas {
    /// They are written as they are, and counted.
    Counted,
    /// They get an apostrophe in front, which the header tells the import to take off again.
    Marked,
}

/// Whether a spreadsheet would take a cell of this text for a formula.
pub fn is_formula(text: &str) -> bool {
    text.starts_with(['\t', '\r']) || text.trim_start().starts_with(['=', '+', '-', '@'])
}

/// Whether a spreadsheet would take a cell of this text for a formula, a number, a date, a time or a boolean.
pub fn needs_apostrophe(text: &str) -> bool {
    const MONTHS: &str =
        " january february march april may june july august september october november december";
    let lower = text.trim().to_lowercase();
    let is_part = |word: &str| {
        ["", "e", "t", "z", "am", "pm"].contains(&word)
            || word.len() > 2 && MONTHS.contains(&format!(" {word}"))
    };
    let has_only_parts = lower.split(|it: char| !it.is_alphabetic()).all(is_part);
    is_formula(text)
        || ["true", "false"].contains(&&*lower)
        || has_only_parts && lower.contains(|it: char| it.is_ascii_digit())
}

/// The options of a column that make the import read its cells as they were meant.
const BRACKETS_ARE_TEXT: &str = "brackets:text";
const FORMULAS_ARE_MARKED: &str = "spreadsheet:true";

/// Between the items of lists, and between labels.
const ARRAY_DELIMITER: &str = ";";

/// What unquoted stands for no value.
const NULL: &str = "\\N";

/// The type of a column, and whether it holds lists. None for the items of lists that are all empty.
type Kind = (Option<&'static str>, bool);

/// The columns of a CSV file.
struct Columns {
    /// For each key the type of its values, and the options of its column.
    by_key: BTreeMap<KeyId, (Kind, BTreeSet<&'static str>)>,
    formulas: Formulas,
    /// The cells that are formulas and are not marked.
    formula_count: u64,
}

impl Columns {
    const fn new(formulas: Formulas) -> Self {
        Self {
            by_key: BTreeMap::new(),
            formulas,
            formula_count: 0,
        }
    }

    /// Notes a cell that holds a name, which cannot be marked.
    fn add_name(&mut self, what: &'static str, name: &str) -> Result<(), ExportError> {
        if is_formula(name) && self.formulas == Formulas::Marked {
            return Err(ExportError::NotCsv {
                what,
                name: name.into(),
                problem: "would be a formula in a spreadsheet".to_owned(),
            });
        }
        self.formula_count += u64::from(is_formula(name));
        Ok(())
    }

    fn add(&mut self, names: &Names, properties: &[(KeyId, Value)]) -> Result<(), ExportError> {
        for (key, value) in properties {
            let not_csv = |problem: String| ExportError::NotCsv {
                what: "property",
                name: names.key(*key),
                problem,
            };
            let kind = kind_of(value).map_err(not_csv)?;
            if !self.by_key.contains_key(key) {
                self.add_name("property", &names.key(*key))?;
            }
            let (known, options) = self.by_key.entry(*key).or_insert((kind, BTreeSet::new()));
            if let (Some("string"), is_list) = kind {
                let text = text_of(value);
                if is_list && in_brackets(&text, ';').is_some() {
                    options.insert(BRACKETS_ARE_TEXT);
                }
                match self.formulas {
                    Formulas::Counted => self.formula_count += u64::from(is_formula(&text)),
                    Formulas::Marked if needs_apostrophe(&text) => {
                        _ = options.insert(FORMULAS_ARE_MARKED)
                    }
                    Formulas::Marked => {}
                }
            }
            match (*known, kind) {
                (known, kind) if known == kind => {}
                // An empty list is one of any type.
                ((None, true), (_, true)) => *known = kind,
                ((_, true), (None, true)) => {}
                _ => return Err(not_csv("has values of several types".to_owned())),
            }
        }
        Ok(())
    }

    /// The columns of the header; an error if one would be read as something else.
    fn header(&self, names: &Names) -> Result<Vec<String>, ExportError> {
        let columns = self.by_key.iter().map(|(key, ((name, is_list), options))| {
            let key = names.key(*key);
            let list = if *is_list { "[]" } else { "" };
            let mut text = format!("{key}:{}{list}", name.unwrap_or("string"));
            if !options.is_empty() {
                text += &format!("{{{}}}", Vec::from_iter(options.iter().copied()).join(","));
            }
            match names_property(&text, &key) {
                true => Ok(text),
                false => Err(ExportError::NotCsv {
                    what: "property",
                    name: key,
                    problem: "has a name that a header would change".to_owned(),
                }),
            }
        });
        columns.collect()
    }

    fn fields(&self, properties: &[(KeyId, Value)]) -> impl Iterator<Item = Option<String>> {
        // Both ascend by key, and each property has a column.
        let mut properties = properties.iter().peekable();
        self.by_key.iter().map(move |(key, (_, options))| {
            let (_, value) = properties.next_if(|(other, _)| other == key)?;
            let mut text = text_of(value);
            if options.contains(FORMULAS_ARE_MARKED)
                && (needs_apostrophe(&text) || text.starts_with('\''))
            {
                text.insert(0, '\'');
            }
            Some(text)
        })
    }
}

/// The type of the column that holds a value, or why there is none.
fn kind_of(value: &Value) -> Result<Kind, String> {
    let Value::List(items) = value else {
        let name = type_name(value).ok_or_else(|| format!("has a {}", value.type_name()))?;
        return Ok((Some(name), false));
    };
    let mut name = None;
    for item in items.iter() {
        let of_item = type_name(item).filter(|name| !name.starts_with("vector"));
        let of_item = of_item.ok_or_else(|| format!("has a list with a {}", item.type_name()))?;
        if *name.get_or_insert(of_item) != of_item {
            return Err("has a list of values of several types".to_owned());
        }
        if to_text(item).contains(ARRAY_DELIMITER) {
            return Err("has list items with a semicolon".to_owned());
        }
    }
    match &items[..] {
        [Value::String(only)] if only.is_empty() => {
            Err("has a list of one empty text, which looks like an empty list".to_owned())
        }
        _ => Ok((name, true)),
    }
}

fn type_name(value: &Value) -> Option<&'static str> {
    Some(match value {
        Value::Bool(_) => "boolean",
        Value::Int(_) => "long",
        Value::Float(_) => "double",
        Value::String(_) => "string",
        Value::Date(_) => "date",
        Value::LocalTime(_) => "localtime",
        Value::Time(_) => "time",
        Value::LocalDateTime(_) => "localdatetime",
        Value::DateTime(_) => "datetime",
        Value::Duration(_) => "duration",
        Value::Point(_) => "point",
        Value::Vector(vector) => match **vector {
            Vector::F32(_) => "vector{coordinateType:float}",
            Vector::F64(_) => "vector{coordinateType:double}",
        },
        _ => return None,
    })
}

fn text_of(value: &Value) -> String {
    let join = |items: Vec<String>| items.join(ARRAY_DELIMITER);
    match value {
        Value::List(items) => join(items.iter().map(text_of).collect()),
        Value::Vector(vector) => match &**vector {
            Vector::F32(items) => join(items.iter().map(|item| format!("{item:?}")).collect()),
            Vector::F64(items) => join(items.iter().map(|item| format!("{item:?}")).collect()),
        },
        Value::Point(point) => {
            let [x, y, z] = point.coordinates;
            let height = match point.dimensions {
                3 => format!(", z: {z:?}"),
                _ => String::new(),
            };
            format!("{{x: {x:?}, y: {y:?}{height}, srid: {}}}", point.srid)
        }
        value => to_text(value),
    }
}

/// Labels are split and trimmed where they are read.
fn check_label(label: &Arc<str>) -> Result<(), ExportError> {
    let is_kept = !label.is_empty()
        && label.trim() == &**label
        && !label.contains(ARRAY_DELIMITER)
        && !label.starts_with(':')
        && !is_list_of_labels(label)
        && &**label != NULL;
    match is_kept {
        true => Ok(()),
        false => Err(ExportError::NotCsv {
            what: "label",
            name: label.clone(),
            problem: "is empty, has a semicolon, or begins with a colon, a bracket or a blank"
                .to_owned(),
        }),
    }
}

/// Writes the graph as `nodes.csv` and `relationships.csv` into a directory, which is made if needed.
/// Constraints and indexes are counted, but have no place there.
///
/// # Errors
/// If it cannot be read or written, or holds what CSV cannot give back the same.
pub fn export_csv(
    read: &GraphRead,
    directory: &Path,
    formulas: Formulas,
) -> Result<ExportReport, ExportError> {
    let names = Names::of(read)?;
    let (mut node_columns, mut relationship_columns) =
        (Columns::new(formulas), Columns::new(formulas));
    read.pass_nodes(|_, data| {
        let labels = names.labels(&data);
        labels.iter().try_for_each(check_label)?;
        if let Some(first) = labels.first() {
            node_columns.add_name("label", first)?;
        }
        node_columns.add(&names, &data.properties()?)
    })?;
    read.pass_relationships(|data| {
        let type_name = names.relationship_type(data.type_id());
        relationship_columns.add_name("relationship type", &type_name)?;
        if type_name.is_empty() {
            return Err(ExportError::NotCsv {
                what: "relationship type",
                name: "".into(),
                problem: "is empty".to_owned(),
            });
        }
        relationship_columns.add(&names, &data.properties()?)
    })?;
    let node_header = node_columns.header(&names)?;
    let relationship_header = relationship_columns.header(&names)?;

    let mut report = ExportReport {
        schema: schema_statements(read).len() as u64,
        formulas: node_columns.formula_count + relationship_columns.formula_count,
        ..ExportReport::default()
    };
    std::fs::create_dir_all(directory).map_err(|source| ExportError::Write {
        path: directory.to_owned(),
        source,
    })?;
    let mut nodes = CsvFile::create(directory.join("nodes.csv"))?;
    let header = [":ID", ":LABEL"].map(str::to_owned).into_iter();
    nodes.write_header(header.chain(node_header), formulas)?;
    read.pass_nodes(|node, data| {
        report.nodes += 1;
        let labels = names.labels(&data).join(ARRAY_DELIMITER);
        let fixed = [node.0.to_string(), labels].map(Some);
        let properties = data.properties()?;
        let properties = node_columns.fields(&properties);
        nodes.write(fixed.into_iter().chain(properties))
    })?;
    nodes.finish()?;
    let mut relationships = CsvFile::create(directory.join("relationships.csv"))?;
    let header = [":START_ID", ":END_ID", ":TYPE"].map(str::to_owned);
    relationships.write_header(header.into_iter().chain(relationship_header), formulas)?;
    read.pass_relationships(|data| {
        let (type_id, start, end) = (data.type_id(), data.start(), data.end());
        report.relationships += 1;
        let type_name = String::from(&*names.relationship_type(type_id));
        let fixed = [start.0.to_string(), end.0.to_string(), type_name].map(Some);
        let properties = data.properties()?;
        let properties = relationship_columns.fields(&properties);
        relationships.write(fixed.into_iter().chain(properties))
    })?;
    relationships.finish()?;
    Ok(report)
}

/// A CSV file being written. An absent value is nothing, an empty string is quoted.
struct CsvFile {
    path: PathBuf,
    out: BufWriter<File>,
}

impl CsvFile {
    fn create(path: PathBuf) -> Result<Self, ExportError> {
        match File::create(&path) {
            Ok(file) => Ok(Self {
                path,
                out: BufWriter::new(file),
            }),
            Err(source) => Err(ExportError::Write { path, source }),
        }
    }

    /// Without a byte order mark, Excel reads a file in the code page of the system.
    fn write_header(
        &mut self,
        columns: impl Iterator<Item = String>,
        formulas: Formulas,
    ) -> Result<(), ExportError> {
        let mut columns = Vec::from_iter(columns);
        if formulas == Formulas::Marked {
            columns[0].insert(0, '\u{FEFF}');
        }
        self.write(columns.into_iter().map(Some))
    }

    fn write(&mut self, fields: impl Iterator<Item = Option<String>>) -> Result<(), ExportError> {
        let mut line = String::with_capacity(256);
        for (number, field) in fields.enumerate() {
            if number > 0 {
                line.push(',');
            }
            let Some(field) = field else { continue };
            let needs_quotes = field.is_empty()
                || field == NULL
                || field.contains([',', '"', '\n', '\r'])
                || field.starts_with(' ');
            if needs_quotes {
                line.push('"');
                line.push_str(&field.replace('"', "\"\""));
                line.push('"');
            } else {
                line.push_str(&field);
            }
        }
        line.push('\n');
        self.out
            .write_all(line.as_bytes())
            .map_err(|source| ExportError::Write {
                path: self.path.clone(),
                source,
            })
    }

    fn finish(mut self) -> Result<(), ExportError> {
        self.out
            .flush()
            .and_then(|()| self.out.get_ref().sync_all())
            .map_err(|source| ExportError::Write {
                path: self.path.clone(),
                source,
            })
    }
}
