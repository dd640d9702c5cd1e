//! The change that a row makes.

use std::sync::Arc;

use retrograph_graph::ids::SystemTime;
use retrograph_graph::value::Value;
use smallvec::{SmallVec, smallvec};

use super::header::{Column, ColumnType, Field, FileKind, Header};
use super::reader::Record;
use super::{CsvOptions, other_delimiter, value};
use crate::change::{Change, ExternalId, Mode, Properties};
use crate::source::{Event, Item, Place, Reject, Stated};

/// What databases write for "no value" where they write tables.
const NULL: &str = "\\N";

/// A record with what is needed to make a change of it.
pub(super) struct Row<'a> {
    pub(super) record: &'a Record,
    pub(super) header: &'a Header,
    pub(super) names: &'a [Arc<str>],
    pub(super) options: &'a CsvOptions,
    pub(super) delimiter: u8,
    pub(super) file: &'a Arc<str>,
}

/// The ids of an element, one for each space.
type Ids = SmallVec<[ExternalId; 1]>;

/// Which field is wrong, and why.
type Wrong = (usize, String);

impl Row<'_> {
    /// The change, or the reject that the row is. `row_number` is that of the row before, in files
    /// whose first column numbers them.
    pub(super) fn event(&self, kind: FileKind, row_number: &mut u64) -> Event {
        match self.item(kind, row_number) {
            Ok(item) => Event::Item(item),
            Err((index, reason)) => {
                let last = self.record.len().saturating_sub(1);
                let (line, column) = self.record.place(index.min(last));
                Event::Reject(Reject {
                    place: Place {
                        file: self.file.clone(),
                        line,
                        column,
                    },
                    reason,
                    text: self.record.source().into_owned(),
                })
            }
        }
    }

    fn item(&self, kind: FileKind, row_number: &mut u64) -> Result<Item, Wrong> {
        self.check_count()?;
        let mut keys = Ids::new();
        let (mut start, mut end) = (Ids::new(), Ids::new());
        let mut names: SmallVec<[_; 2]> = self.names.into();
        let mut properties = Properties::new();
        let mut time = None;
        let mut stated = Stated::default();
        for (index, field) in self.header.fields.iter().enumerate() {
            let text = self.text(index);
            let wrong = |reason: String| (index, reason);
            match field {
                Field::Ignore => {}
                Field::Nameless => self.check_nameless(index, row_number).map_err(wrong)?,
                Field::Id { space, property } => {
                    let id = self.required(index, "id")?;
                    add_id(&mut keys, space, id);
                    if let Some((name, column)) = property {
                        let value = value::parse(column, id, self.options.decimal);
                        properties.push((name.clone(), value.map_err(wrong)?));
                    }
                }
                Field::Start { space } => {
                    add_id(&mut start, space, self.required(index, "start id")?);
                }
                Field::End { space } => add_id(&mut end, space, self.required(index, "end id")?),
                Field::Labels if self.is_null(index) => {}
                Field::Labels => names.extend(self.labels(text)),
                Field::RelationshipType => {
                    let name = self.required(index, "relationship type")?;
                    names = smallvec![name.into()];
                }
                Field::Time(_) if text.is_empty() || self.is_null(index) => {}
                Field::Time(unit) => {
                    time = Some(value::parse_time(*unit, text).map_err(wrong)?);
                }
                Field::ValidFrom(_) | Field::ValidTo(_) | Field::Source
                    if text.is_empty() || self.is_null(index) => {}
                Field::ValidFrom(unit) => {
                    let from = value::parse_time(*unit, text).map_err(wrong)?;
                    stated.valid_from = Some(SystemTime(from));
                }
                Field::ValidTo(unit) => {
                    let to = value::parse_time(*unit, text).map_err(wrong)?;
                    stated.valid_to = Some(SystemTime(to));
                }
                Field::Source => stated.source = Some(text.into()),
                Field::Property { name, column } => {
                    if let Some(value) = self.value(index, column).map_err(wrong)? {
                        properties.push((name.clone(), value));
                    }
                }
            }
        }
        let change = match kind {
            FileKind::Nodes => {
                let mut keys = keys.into_iter();
                Change::Node {
                    key: keys.next(),
                    more_keys: keys.collect(),
                    labels: names.into_vec(),
                    properties,
                    mode: Mode::Create,
                }
            }
            FileKind::Relationships => {
                let type_name = names.pop().ok_or_else(|| {
                    (
                        0,
                        "no relationship type: add a `:TYPE` column or TYPE=file".to_owned(),
                    )
                })?;
                let (Some(start), Some(end)) = (start.pop(), end.pop()) else {
                    return Err((0, "no start or end id".to_owned()));
                };
                Change::relationship(type_name, start, end, properties)
            }
        };
        Ok(Item {
            change,
            time: time.map(SystemTime),
            stated,
            place: Place {
                file: self.file.clone(),
                line: self.record.line,
                column: 0,
            },
            text: Some(self.record.source().into()),
        })
    }

    /// Fields beyond the header may only be the empty ones that a delimiter at the end of a line makes.
    fn check_count(&self) -> Result<(), Wrong> {
        let (count, columns) = (self.record.len(), self.header.fields.len());
        let is_empty = |index| self.record.field(index).is_empty() && !self.record.is_quoted(index);
        if count == columns || (count > columns && (columns..count).all(is_empty)) {
            return Ok(());
        }
        let mut reason = format!("{count} columns, the header has {columns}");
        if count > columns {
            let delimiter = match self.delimiter {
                b'\t' => "a tab".to_owned(),
                delimiter => format!("`{}`", char::from(delimiter)),
            };
            reason += &format!("; quote a field that holds {delimiter}");
        } else if count == 1
            && let Some(other) = other_delimiter(self.record.field(0))
        {
            reason += &format!("; if {other} stands between columns, say --delimiter {other}");
        }
        Err((columns, reason))
    }

    /// The text of a field, without the blanks that follow delimiters in some files.
    fn text(&self, index: usize) -> &str {
        let text = self.record.field(index);
        match self.header.is_spaced && !self.record.is_quoted(index) {
            true => text.trim_start_matches(' '),
            false => text,
        }
    }

    /// Whether a field holds one of the texts that stand for no value.
    fn is_null(&self, index: usize) -> bool {
        let text = self.text(index);
        (text == NULL && !self.record.is_quoted(index))
            || self.options.nulls.iter().any(|null| **null == *text.trim())
    }

    fn required(&self, index: usize, what: &str) -> Result<&str, Wrong> {
        let text = self.text(index);
        match text.is_empty() || self.is_null(index) {
            true => Err((index, format!("no {what}"))),
            false => Ok(text),
        }
    }

    /// Labels between delimiters, or each behind a colon, as APOC writes them.
    fn labels(&self, text: &str) -> Vec<Arc<str>> {
        let delimiter = match text.trim_start().starts_with(':') {
            true => ':',
            false => self.options.array_delimiter,
        };
        let labels = text.split(delimiter).map(str::trim);
        labels
            .filter(|label| !label.is_empty())
            .map(Arc::from)
            .collect()
    }

    /// The value of a field, if it holds one. `""` is an empty text, and an empty list unless the file
    /// quotes every field; for other types it is no value.
    fn value(&self, index: usize, column: &Column) -> Result<Option<Value>, String> {
        let text = self.text(index);
        let is_text = column.column_type == ColumnType::String;
        let is_absent = match text.is_empty() {
            true if column.is_list => !self.record.is_quoted(index) || self.record.is_all_quoted(),
            true => !self.record.is_quoted(index) || !is_text,
            false => text.trim().is_empty() && !is_text,
        };
        if is_absent || self.is_null(index) {
            return Ok(None);
        }
        let (delimiter, decimal) = (self.options.array_delimiter, self.options.decimal);
        let value = match column {
            Column { is_list: true, .. } => value::parse_list(column, text, delimiter, decimal),
            Column {
                column_type: ColumnType::Vector,
                ..
            } => value::parse_vector(column, text, delimiter),
            _ => value::parse(column, text, decimal),
        };
        value.map(Some)
    }

    /// A column without a name may be empty, or number the rows in front of the others.
    fn check_nameless(&self, index: usize, row_number: &mut u64) -> Result<(), String> {
        let text = self.record.field(index).trim();
        if text.is_empty() {
            return Ok(());
        }
        let number = text.parse::<u64>().ok().filter(|_| index == 0);
        if let Some(number) = number.filter(|&n| n <= 1 || n == *row_number + 1) {
            *row_number = number;
            return Ok(());
        }
        Err(format!(
            "`{text}` stands in a column without a name; name it in the first line of the file, which is the \
             header, or write :IGNORE there"
        ))
    }
}

/// Adds an id to those of an element. Several columns of one space make one id together.
fn add_id(ids: &mut Ids, space: &Arc<str>, id: &str) {
    match ids.iter_mut().find(|known| known.space == *space) {
        Some(known) => known.id = format!("{}{id}", known.id).into(),
        None => ids.push(ExternalId {
            space: space.clone(),
            id: id.into(),
        }),
    }
}
