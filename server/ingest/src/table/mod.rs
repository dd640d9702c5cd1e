//! Tables whose cells have types, such as those of Parquet and xlsx, as a source. Their columns are described like those of CSV.

mod apoc;
mod delimited;
mod json;

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use retrograph_graph::value::Value;

pub use self::apoc::{is_apoc_export, open_apoc_export};
pub use self::delimited::CsvTable;
pub use self::json::{JsonTable, has_plain_records};
use crate::csv::header::{Field, FileKind, Header, cell_of_data, names_a_type, told};
use crate::csv::names::Names;
use crate::csv::reader::Record;
use crate::csv::row::Row;
use crate::csv::{CsvOptions, file_name, schema};
use crate::events::Events;
use crate::source::{Event, Place, Progress, Reject, Source, SourceError};
use crate::{archive, files};

/// What a header may say in any table.
const ROLES: [&str; 10] = [
    ":ID",
    ":LABEL",
    ":START_ID",
    ":END_ID",
    ":TYPE",
    ":IGNORE",
    ":TIME",
    ":VALID_FROM",
    ":VALID_TO",
    ":SOURCE",
];

/// What reading a row of a table gives.
pub enum Next {
    /// A row, with its number as users count it.
    Row(u64),
    /// A row that cannot be read: its number, the reason and its text.
    Malformed(u64, String, String),
    /// The table has ended.
    End,
}

/// An open table.
pub trait Table: Send {
    /// The names of its columns.
    fn columns(&self) -> &[String];

    /// Whether a header such as `born:date` names a type. Otherwise the colon belongs to the name, as in `addr:street`.
    fn has_typed_header(&self) -> bool {
        true
    }

    /// Says that a column will not be used, so that it need not be readable.
    fn ignore(&mut self, _column: usize) {}

    /// Says that a column is wanted as text, so that its numbers keep all their digits.
    fn read_as_text(&mut self, _column: usize) {}

    /// Replaces `row` by the next one, which has a value for each column.
    ///
    /// # Errors
    /// The rest of the table cannot be read.
    fn read(&mut self, row: &mut Vec<Value>) -> io::Result<Next>;

    /// Whether a table that has been read to its end may have been cut off within its last row.
    fn may_be_cut_off(&self) -> bool {
        false
    }

    /// How much of it has been read.
    fn progress(&self) -> Progress;
}

/// Opens a file as a table of nodes or, if told so, of relationships.
pub type Opener = Arc<dyn Fn(&Path, bool) -> io::Result<Box<dyn Table>> + Send + Sync>;

struct File {
    kind: FileKind,
    names: Vec<Arc<str>>,
    path: PathBuf,
    bytes: u64,
}

struct Reading {
    table: Box<dyn Table>,
    header: Header,
    /// For each column, whether it is a property that keeps the type of its cells.
    keeps_type: Vec<bool>,
    file_name: Arc<str>,
    names: Option<Names>,
    row_number: u64,
}

/// Tables of nodes, and then tables of relationships. Each file has its own header.
pub struct TableSource {
    format: &'static str,
    options: CsvOptions,
    open: Opener,
    files: Vec<File>,
    schema: std::vec::IntoIter<Event>,
    has_stated: bool,
    /// The file that is being read.
    at: usize,
    reading: Option<Reading>,
    row: Vec<Value>,
    record: Record,
    sorted: Option<std::vec::IntoIter<Event>>,
}

fn unread(path: &Path) -> impl Fn(io::Error) -> SourceError {
    move |source| SourceError::Read {
        path: path.to_owned(),
        source,
    }
}

impl TableSource {
    /// Reads the headers of all files, so that a wrong one is known before anything is loaded.
    ///
    /// # Errors
    /// A file cannot be read, or a header is wrong.
    pub fn open(
        format: &'static str,
        options: CsvOptions,
        open: Opener,
    ) -> Result<Self, SourceError> {
        let mut files = Vec::new();
        let nodes = options.nodes.iter().map(|group| (FileKind::Nodes, group));
        for (kind, group) in nodes.chain(
            options
                .relationships
                .iter()
                .map(|group| (FileKind::Relationships, group)),
        ) {
            for form in &group.files {
                for path in files::expand(form)? {
                    let bytes = std::fs::metadata(archive::split(&path).0)
                        .map_err(unread(&path))?
                        .len();
                    files.push(File {
                        kind,
                        names: group.names.clone(),
                        path,
                        bytes,
                    });
                }
            }
        }
        let schema = options
            .schema
            .as_deref()
            .map(|path| schema::read(path, options.encoding).map_err(unread(path)));
        let schema = schema.transpose()?.unwrap_or_default().into_iter();
        let mut source = Self {
            format,
            options,
            open,
            files,
            schema,
            has_stated: false,
            at: 0,
            reading: None,
            row: Vec::new(),
            record: Record::default(),
            sorted: None,
        };
        let mut unused = source.options.columns.clone();
        for at in (0..source.files.len()).rev() {
            let reading = source.begin(&source.files[at])?;
            for column in reading.table.columns() {
                unused.retain(|it| {
                    told(column, &source.options.columns, source.files[at].kind) != Some(it)
                });
            }
            source.has_stated |= reading.header.has_stated();
            source.reading = Some(reading);
        }
        if let Some(told) = unused.first() {
            let first = source
                .reading
                .iter()
                .flat_map(|it| it.table.columns())
                .take(30)
                .cloned();
            let message = format!(
                "no file has such a column; the first file has {}{}",
                Vec::from_iter(first).join(", "),
                if format == "xlsx" {
                    "; --skip-lines passes over title lines"
                } else {
                    ""
                }
            );
            return Err(SourceError::Command {
                command: format!("--column {told}"),
                message,
            });
        }
        if source.options.sort_by_time {
            let mut events = Vec::new();
            while let Some(event) = source.next()? {
                events.push(event);
            }
            events.sort_by_key(|event| match event {
                Event::Item(item) => item.time,
                Event::Reject(_) => None,
            });
            source.sorted = Some(events.into_iter());
        }
        Ok(source)
    }

    fn begin(&self, file: &File) -> Result<Reading, SourceError> {
        let mut table = (self.open)(&file.path, file.kind == FileKind::Relationships)
            .map_err(unread(&file.path))?;
        let file_name: Arc<str> = file.path.display().to_string().into();
        let is_name = |text: &str| {
            text.contains(':')
                && !(table.has_typed_header() && names_a_type(text))
                && !ROLES.iter().any(|role| text.contains(role))
        };
        let texts =
            table
                .columns()
                .iter()
                .map(|text| match told(text, &self.options.columns, file.kind) {
                    Some(told) => (told.to_owned(), false),
                    None if is_name(text) => (format!("{text}:string"), true),
                    None => (text.clone(), false),
                });
        let texts = Vec::from_iter(texts);
        let headings = Vec::from_iter(texts.iter().map(|(text, _)| text.as_str()));
        if let Some(at) = cell_of_data(&headings).filter(|_| table.has_typed_header()) {
            return Err(SourceError::Header {
                place: Place {
                    file: file_name,
                    line: 1,
                    column: at as u64 + 1,
                },
                message: format!(
                    "the first row has the number {0}, so it seems to be no header; add a header row. If it is a header, say --column {0}:string",
                    headings[at]
                ),
            });
        }
        let mut header = Header::parse(texts.iter().map(|(text, _)| text.as_str()), file.kind)
            .map_err(|bad| SourceError::Header {
                place: Place {
                    file: file_name.clone(),
                    line: 1,
                    column: bad.index as u64 + 1,
                },
                message: bad.message,
            })?;
        header.apply(&self.options);
        let keeps_type =
            header
                .fields
                .iter()
                .zip(&texts)
                .map(|(field, (text, is_name))| match field {
                    Field::Property { name, .. } => *is_name || **name == *text.trim(),
                    Field::Id {
                        property: Some((name, _)),
                        is_integer: false,
                        ..
                    } => text
                        .trim()
                        .rsplit_once(':')
                        .is_some_and(|(before, _)| *before == **name),
                    _ => false,
                });
        let keeps_type: Vec<bool> = keeps_type.collect();
        for (at, field) in header.fields.iter().enumerate() {
            match field {
                Field::Ignore => table.ignore(at),
                _ if !keeps_type[at] => table.read_as_text(at),
                _ => {}
            }
        }
        Ok(Reading {
            table,
            header,
            keeps_type,
            file_name,
            names: None,
            row_number: 0,
        })
    }
}

impl Reading {
    /// Writes the cells that have to be parsed as the fields of a record. Only those that keep their type stay in the row.
    fn spell(&self, line: u64, row: &mut [Value], record: &mut Record, item_delimiter: char) {
        record.begin(line);
        for ((cell, field), keeps_type) in row
            .iter_mut()
            .zip(&self.header.fields)
            .zip(&self.keeps_type)
        {
            let is_property = matches!(field, Field::Property { .. });
            if matches!(field, Field::Ignore)
                || (*keeps_type && is_property && !matches!(cell, Value::String(_)))
            {
                record.push_field(false, |_| {});
                continue;
            }
            record.push_field(!cell.is_null(), |text| {
                write_text(cell, item_delimiter, text)
            });
            if !keeps_type {
                *cell = Value::Null;
            }
        }
    }
}

/// A cell as it would stand in a CSV file.
fn write_text(cell: &Value, item_delimiter: char, text: &mut String) {
    use std::fmt::Write as _;
    match cell {
        Value::Null => {}
        Value::String(own) => text.push_str(own),
        // pandas turns a column of integers with gaps into one of floats.
        Value::Float(number) if number.fract() == 0.0 && number.abs() < 1e15 => {
            _ = write!(text, "{number}")
        }
        Value::List(items) => {
            for (at, item) in items.iter().enumerate() {
                text.extend((at > 0).then_some(item_delimiter));
                write_text(item, item_delimiter, text);
            }
        }
        other => _ = write!(text, "{other}"),
    }
}

impl Source for TableSource {
    fn describe(&self) -> String {
        let mut names = Vec::from_iter(self.files.iter().map(|file| file_name(&file.path)));
        names.dedup();
        format!("{} {}", self.format, names.join(", "))
    }

    fn fingerprint(&self) -> String {
        let files = Vec::from_iter(
            self.files
                .iter()
                .map(|file| format!("{}:{}", file_name(&file.path), file.bytes)),
        );
        format!("{} {}", self.format, files.join(" "))
    }

    fn next(&mut self) -> Result<Option<Event>, SourceError> {
        let mut single = Events::default();
        self.append_next(&mut single)?;
        Ok(single.pop())
    }

    fn append_next(&mut self, events: &mut Events) -> Result<bool, SourceError> {
        if let Some(event) = self.sorted.as_mut().unwrap_or(&mut self.schema).next() {
            events.push(event);
            return Ok(true);
        }
        while let Some(file) = self.files.get(self.at) {
            let Some(reading) = &mut self.reading else {
                self.reading = Some(self.begin(file)?);
                continue;
            };
            match reading
                .table
                .read(&mut self.row)
                .map_err(unread(&file.path))?
            {
                Next::End => (self.reading, self.at) = (None, self.at + 1),
                Next::Malformed(line, reason, text) => {
                    events.push_reject(Reject {
                        place: Place {
                            file: reading.file_name.clone(),
                            line,
                            column: 0,
                        },
                        reason,
                        text,
                    });
                    return Ok(true);
                }
                Next::Row(line) => {
                    reading.spell(
                        line,
                        &mut self.row,
                        &mut self.record,
                        self.options.item_delimiter(),
                    );
                    reading.names.take_if(|names| !names.are_of(events));
                    let names = reading.names.get_or_insert_with(|| {
                        Names::new(&reading.file_name, &file.names, &reading.header, events)
                    });
                    let row = Row {
                        record: &self.record,
                        cells: &self.row,
                        header: &reading.header,
                        names,
                        options: &self.options,
                        delimiter: b',',
                        file: &reading.file_name,
                        is_all_quoted: false.into(),
                    };
                    row.append(file.kind, &mut reading.row_number, events);
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }

    fn for_reading_ahead(&mut self) -> Option<&mut (dyn Source + Send)> {
        Some(self)
    }

    fn only_creates(&self) -> bool {
        !self.has_stated && self.schema.len() == 0 && self.sorted.is_none()
    }

    fn files(&self) -> Vec<Arc<str>> {
        self.files
            .iter()
            .map(|file| file.path.display().to_string().into())
            .collect()
    }

    fn progress(&self) -> Progress {
        let bytes = |files: &[File]| files.iter().map(|file| file.bytes).sum::<u64>();
        let within =
            self.reading
                .as_ref()
                .zip(self.files.get(self.at))
                .map_or(0, |(reading, file)| {
                    let Progress { done, total } = reading.table.progress();
                    (u128::from(file.bytes) * u128::from(done.min(total))
                        / u128::from(total.max(1))) as u64
                });
        Progress {
            done: bytes(&self.files[..self.at]) + within,
            total: bytes(&self.files),
        }
    }
}
