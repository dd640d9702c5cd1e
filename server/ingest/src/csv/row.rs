//! The change that a row makes.

use std::sync::Arc;

use retrograph_graph::ids::SystemTime;
use retrograph_graph::value::Value;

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

/// The ids of an element, one for each space. The end of a relationship has one.
#[derive(Default)]
struct Ids {
    first: Option<ExternalId>,
    more: Vec<ExternalId>,
}

impl Ids {
    /// Several columns of one space make one id together.
    #[inline]
    fn add(&mut self, space: &Arc<str>, id: &str) {
        let new = || ExternalId {
            space: space.clone(),
            id: id.into(),
        };
        let Some(first) = &mut self.first else {
            self.first = Some(new());
            return;
        };
        match std::iter::once(first)
            .chain(&mut self.more)
            .find(|known| known.space == *space)
        {
            Some(known) => known.id.push_str(id),
            None => self.more.push(new()),
        }
    }
}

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
        let mut keys = Ids::default();
        let (mut start, mut end) = (Ids::default(), Ids::default());
        let (mut labels, mut type_name) = (Vec::new(), None);
        let mut properties = Properties::new();
        let mut time = None;
        let mut stated = Stated::default();
        for (index, field) in self.header.fields.iter().enumerate() {
            let text = self.text(index);
            let is_null = self.is_null(index, text);
            let wrong = |reason: String| (index, reason);
            let required = |what: &str| match text.is_empty() || is_null {
                true => Err(wrong(format!("no {what}"))),
                false => Ok(text),
            };
            match field {
                Field::Ignore => {}
                Field::Nameless => self.check_nameless(index, row_number).map_err(wrong)?,
                Field::Id { space, property } => {
                    let id = required("id")?;
                    keys.add(space, id);
                    if let Some((name, column)) = property {
                        let value = value::parse(column, id, self.options.decimal);
                        properties.push((name.clone(), value.map_err(wrong)?));
                    }
                }
                Field::Start { space } => {
                    start.add(space, required("start id")?);
                }
                Field::End { space } => end.add(space, required("end id")?),
                Field::Labels | Field::Property { .. } if is_null => {}
                Field::Labels => labels = self.labels(text),
                Field::RelationshipType => {
                    let name = required("relationship type")?;
                    type_name = Some(name.into());
                }
                Field::Time(_) if text.is_empty() || is_null => {}
                Field::Time(unit) => {
                    time = Some(value::parse_time(*unit, text).map_err(wrong)?);
                }
                Field::ValidFrom(_) | Field::ValidTo(_) | Field::Source
                    if text.is_empty() || is_null => {}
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
                    if let Some(value) = self.value(index, text, column).map_err(wrong)? {
                        // Room for as many as may follow: a batch holds many rows.
                        if properties.len() == properties.capacity() {
                            properties.reserve_exact(
                                (self.header.fields.len() - index).min(properties.len() + 8),
                            );
                        }
                        properties.push((name.clone(), value));
                    }
                }
            }
        }
        let change = match kind {
            FileKind::Nodes => Change::Node {
                key: keys.first,
                more_keys: keys.more,
                labels: self.names.iter().cloned().chain(labels).collect(),
                properties,
                mode: Mode::Create,
            },
            FileKind::Relationships => {
                let type_name = type_name.or_else(|| self.names.last().cloned());
                let type_name = type_name.ok_or_else(|| {
                    (
                        0,
                        "no relationship type: add a `:TYPE` column or TYPE=file".to_owned(),
                    )
                })?;
                let (Some(start), Some(end)) = (start.first, end.first) else {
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
    fn is_null(&self, index: usize, text: &str) -> bool {
        (text == NULL && !self.record.is_quoted(index))
            || self.options.nulls.iter().any(|null| **null == *text.trim())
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
    fn value(&self, index: usize, text: &str, column: &Column) -> Result<Option<Value>, String> {
        let is_text = column.column_type == ColumnType::String;
        let is_absent = match text.is_empty() {
            true if column.is_list => !self.record.is_quoted(index) || self.record.is_all_quoted(),
            true => !self.record.is_quoted(index) || !is_text,
            false => !is_text && text.chars().all(char::is_whitespace),
        };
        if is_absent {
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
