//! The change that a row makes.

use std::borrow::Cow;
use std::cell::OnceCell;
use std::sync::Arc;

use retrograph_graph::ids::SystemTime;
use retrograph_graph::value::Value;

use super::header::{Column, ColumnType, Field, FileKind, Header};
use super::names::Names;
use super::reader::Record;
use super::{Brackets, CsvOptions, brackets, delimiter, value};
use crate::change::{ID_FORMS, ID_PARTS, Mode};
use crate::events::{Details, Events, Head, Kind, Name};
use crate::reading::number;
use crate::source::{Place, Reject};

/// What databases write for "no value" where they write tables.
const NULL: &str = "\\N";

/// A record with what is needed to make a change of it.
pub(crate) struct Row<'a> {
    pub(crate) record: &'a Record,
    /// If the row is of a table with types: its values, which count in place of the fields unless they are null.
    pub(crate) cells: &'a [Value],
    pub(crate) header: &'a Header,
    pub(crate) names: &'a Names,
    pub(crate) options: &'a CsvOptions,
    pub(crate) delimiter: u8,
    pub(crate) file: &'a Arc<str>,
    pub(crate) is_all_quoted: OnceCell<bool>,
}

/// Which field is wrong, and why.
type Wrong = (usize, String);

impl Row<'_> {
    /// Appends the change, or the reject that the row is. `row_number` is that of the row before, in files
    /// whose first column numbers them.
    pub(crate) fn append(&self, kind: FileKind, row_number: &mut u64, events: &mut Events) {
        if let Err((index, reason)) = self.append_item(kind, row_number, events) {
            let last = self.record.len().saturating_sub(1);
            let (line, column) = match self.cells {
                [] => self.record.place(index.min(last)),
                _ => (self.record.line, index as u64 + 1),
            };
            events.push_reject(Reject {
                place: Place {
                    file: self.file.clone(),
                    line,
                    column,
                },
                reason,
                text: self.whole_text(),
            });
        }
    }

    /// The row as it was read, or the values of its cells between commas.
    fn whole_text(&self) -> String {
        if self.cells.is_empty() {
            return self.record.source().into_owned();
        }
        let texts = self
            .record
            .fields()
            .zip(self.cells)
            .map(|(field, cell)| match (field, cell) {
                ("", Value::Null) => String::new(),
                ("", cell) => cell.to_string(),
                (field, _) => field.to_owned(),
            });
        Vec::from_iter(texts).join(",")
    }

    fn append_item(
        &self,
        kind: FileKind,
        row_number: &mut u64,
        events: &mut Events,
    ) -> Result<(), Wrong> {
        self.check_count()?;
        let (mut labels, mut type_name) = (None, None);
        let mut details: Option<Box<Details>> = None;
        for (index, (field, key)) in self.header.fields.iter().zip(&self.names.keys).enumerate() {
            let text = self.text(index);
            let is_null = self.is_null(index, text);
            let wrong = |reason: String| (index, reason);
            let required = |what: &str| match text.is_empty() || is_null {
                true => Err(wrong(format!("no {what}"))),
                false => Ok(text),
            };
            let time = |unit| {
                value::parse_time(unit, text, &self.header.times)
                    .map(SystemTime)
                    .map_err(wrong)
            };
            let cell = self
                .cells
                .get(index)
                .filter(|cell| !cell.is_null() && !matches!(cell, Value::String(_)));
            if let (Some(cell), Some(name)) = (cell, *key) {
                if !cell.is_storable() {
                    return Err(wrong(format!("a property cannot hold {cell}")));
                }
                events.push_property(name, cell.clone());
                continue;
            }
            match field {
                Field::Ignore => {}
                Field::Nameless => self.check_nameless(index, row_number).map_err(wrong)?,
                Field::Id { property, .. } => {
                    let id = required("id")?;
                    if let (Some((_, column)), Some(name)) = (property, *key) {
                        let value = value::parse(column, id, self.options.decimal);
                        events.push_property(name, value.map_err(wrong)?);
                    }
                }
                Field::Start { .. } => _ = required("start id")?,
                Field::End { .. } => _ = required("end id")?,
                Field::Labels | Field::Property { .. } if is_null => {}
                Field::Labels => labels = Some(self.labels(text).map_err(wrong)?),
                Field::RelationshipType if text.is_empty() && !self.names.of_group.is_empty() => {}
                Field::RelationshipType => {
                    type_name = Some(events.name_of(required("relationship type")?));
                }
                Field::Time(_) | Field::ValidFrom(_) | Field::ValidTo(_) | Field::Source
                    if text.is_empty() || is_null => {}
                Field::Time(unit) => details.get_or_insert_default().time = Some(time(*unit)?),
                Field::ValidFrom(unit) => {
                    details.get_or_insert_default().stated.valid_from = Some(time(*unit)?);
                }
                Field::ValidTo(unit) => {
                    details.get_or_insert_default().stated.valid_to = Some(time(*unit)?);
                }
                Field::Source => details.get_or_insert_default().stated.source = Some(text.into()),
                Field::Property { column, .. } => {
                    let Some(name) = *key else { continue };
                    // The commonest value goes straight to its place.
                    if let (ColumnType::Integer, false) = (column.column_type, column.is_list)
                        && let Ok(number) = text.parse()
                    {
                        events.push_property(name, Value::Int(number));
                    } else if let Some(value) = self.value(index, text, column).map_err(wrong)? {
                        events.push_property(name, value);
                    }
                }
            }
        }
        for ((_, columns), space) in self.header.ids.iter().zip(&self.names.spaces) {
            self.push_id(*space, columns, events);
        }
        let kind = match kind {
            FileKind::Nodes => {
                self.push_labels(labels.as_deref().unwrap_or_default(), events);
                Kind::Node
            }
            FileKind::Relationships => {
                let type_name = type_name.or_else(|| self.names.of_group.last().copied());
                let missing = "no relationship type: add a `:TYPE` column or TYPE=file";
                Kind::Relationship(type_name.ok_or_else(|| (0, missing.to_owned()))?)
            }
        };
        let head = Head {
            kind,
            mode: Mode::Create,
            file: self.names.file,
            line: self.record.line,
        };
        if let Some(details) = details {
            events.push_details(*details);
        }
        events.end_item(head, &self.record.source());
        Ok(())
    }

    /// Adds the id that these columns make; see [`IdRef::exact`](crate::change::IdRef::exact).
    #[inline]
    fn push_id(&self, space: Name, columns: &[usize], events: &mut Events) {
        let written = columns.iter().map(|index| self.text(*index));
        if matches!(columns, [only] if self.respelled(*only).is_none()) {
            return events.push_id(space, written);
        }
        let exact = |&index: &usize| {
            self.respelled(index)
                .unwrap_or_else(|| self.text(index).into())
        };
        let exact = columns.iter().map(exact).collect::<Vec<_>>().join(ID_PARTS);
        events.push_id(
            space,
            [ID_FORMS, &exact, ID_FORMS].into_iter().chain(written),
        );
    }

    /// The usual spelling of an id that is an integer, if the field has another, such as `007`.
    #[inline]
    fn respelled(&self, index: usize) -> Option<String> {
        if !self.header.is_integer_id[index] {
            return None;
        }
        let text = self.text(index);
        if !text.starts_with('0') && text.bytes().all(|byte| byte.is_ascii_digit()) {
            return None;
        }
        let number = number::integer(text.trim(), self.options.decimal).ok()?;
        Some(number.to_string()).filter(|usual| usual != text)
    }

    /// The labels of a field, with the delimiter of lists between them.
    fn labels<'t>(&self, text: &'t str) -> Result<Cow<'t, str>, String> {
        if !brackets::is_list_of_labels(text) {
            return Ok(Cow::Borrowed(text));
        }
        let delimiter = self.options.item_delimiter();
        match self.options.brackets {
            Some(Brackets::Text) => Ok(Cow::Borrowed(text)),
            Some(Brackets::Lists) => brackets::in_brackets(text, delimiter)
                .and_then(brackets::items_of)
                .map(|labels| Cow::Owned(labels.join(&delimiter.to_string())))
                .ok_or_else(|| format!("`{text}` is no list of labels between commas")),
            None => Err(format!(
                "`{text}` stands in brackets; say --brackets lists if they hold the labels, or \
                 --brackets text if they belong to a label"
            )),
        }
    }

    /// Fields beyond the header may only be the empty ones that a delimiter at the end of a line makes.
    fn check_count(&self) -> Result<(), Wrong> {
        let (count, columns) = (self.record.len(), self.header.fields.len());
        let is_empty = |index| self.record.field(index).is_empty() && !self.record.is_quoted(index);
        if count == columns
            || (count > columns
                && (self.options.ignores_extra_columns || (columns..count).all(is_empty)))
        {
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
            && let Some(other) = delimiter::name_within(self.record.field(0))
        {
            reason += &format!("; if {other} stands between columns, say --delimiter {other}");
        }
        if self.record.source().contains(['\n', '\r']) {
            reason += "; it spans several lines, so a quote may be astray";
        }
        Err((columns, reason))
    }

    /// The text of a field, without the blanks that follow delimiters in some files.
    #[inline(always)]
    fn text(&self, index: usize) -> &str {
        let text = self.record.field(index);
        match self.header.is_spaced && !self.record.is_quoted(index) {
            _ if self.options.trims_strings => text.trim(),
            true => text.trim_start_matches(' '),
            false => text,
        }
    }

    /// Whether a field holds one of the texts that stand for no value.
    #[inline]
    fn is_null(&self, index: usize, text: &str) -> bool {
        (text == NULL && !self.record.is_quoted(index))
            || self.options.nulls.iter().any(|null| **null == *text.trim())
    }

    /// Adds the labels of the file, and those of a field: between delimiters, or each behind a colon, as APOC writes them.
    fn push_labels(&self, text: &str, events: &mut Events) {
        for label in &self.names.of_group {
            events.push_label(*label);
        }
        if text.is_empty() {
            return;
        }
        let delimiter = match text.trim_start().starts_with(':') {
            true => ':',
            false => self.options.item_delimiter(),
        };
        let names = text.split(delimiter).map(str::trim);
        for name in names.filter(|name| !name.is_empty()) {
            let label = events.name_of(name);
            events.push_label(label);
        }
    }

    /// The value of a field, if it holds one. `""` is an empty text, and an empty list unless the file
    /// quotes every field; for other types it is no value.
    fn value(&self, index: usize, text: &str, column: &Column) -> Result<Option<Value>, String> {
        let is_text = column.column_type == ColumnType::String;
        let is_absent = match text.is_empty() {
            true if self.options.ignores_empty_strings => true,
            true if column.is_list => {
                !self.record.is_quoted(index)
                    || *self
                        .is_all_quoted
                        .get_or_init(|| self.record.is_all_quoted())
            }
            true => !self.record.is_quoted(index) || !is_text,
            false => !is_text && text.chars().all(char::is_whitespace),
        };
        if is_absent {
            return Ok(None);
        }
        let text = match column.is_marked {
            true => text.strip_prefix('\'').unwrap_or(text),
            false => text,
        };
        let (delimiter, decimal) = (self.options.item_delimiter(), self.options.decimal);
        let value = match column {
            Column { is_list: true, .. } => value::parse_list(column, text, self.options),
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
