//! CSV with typed headers: constraints and indexes first, then files of nodes, then files of relationships.
//!
//! With history, rows carry times (`:TIME`). They are then read into memory and sorted by time,
//! because the files of a set are in no common order; rows without a time come first.

mod brackets;
mod delimiter;
mod foreign;
pub(crate) mod header;
pub(crate) mod names;
pub(crate) mod opening;
mod options;
mod plain_lines;
pub(crate) mod reader;
mod rewind;
pub(crate) mod row;
pub(crate) mod schema;
mod titles;
mod value;

use std::cell::OnceCell;
use std::collections::HashMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::events::Events;
use crate::files;
use crate::input::Input;
use crate::source::{Event, Place, Progress, Reject, Source, SourceError};
use header::{FileKind, Header};
use names::Names;
use reader::{Outcome, Reader, Record};
use row::Row;
use titles::{Likeness, OTHER_HEADER, Titles};

pub use crate::reading::number::DecimalMark;
pub use crate::reading::pattern::Pattern;
pub use brackets::Brackets;
pub(crate) use brackets::{in_brackets, is_list_of_labels};
pub(crate) use header::names_property;
pub use options::{CsvOptions, FileGroup};
pub use value::parse_text;

/// CSV files as a source.
pub struct CsvSource {
    options: CsvOptions,
    groups: Vec<(FileKind, FileGroup)>,
    sizes: Vec<(PathBuf, u64)>,
    /// The constraints and indexes that are still to come.
    schema: std::vec::IntoIter<Event>,
    /// The group and file being read.
    group: usize,
    file: usize,
    header: Option<Header>,
    titles: Option<Titles>,
    /// For each id space and each part of its ids, whether all files of nodes say that it is an integer.
    integer_ids: HashMap<(Arc<str>, usize), bool>,
    /// Whether the header of any group [has columns for what is stated](Header::has_stated).
    has_stated: bool,
    /// Between the fields of the group.
    delimiter: Option<u8>,
    reader: Option<Reader<Input>>,
    file_name: Arc<str>,
    names: Option<Names>,
    record: Record,
    /// The number of the last row, in files whose first column numbers them.
    row_number: u64,
    bytes_of_earlier_files: u64,
    sorted: Option<std::vec::IntoIter<Event>>,
    /// Where an event is put together that is asked for by itself.
    single: Option<Box<Events>>,
}

impl CsvSource {
    /// Opens the files and reads their headers, so that a wrong header is known before anything is
    /// loaded.
    ///
    /// # Errors
    /// A file that cannot be read, or a wrong header.
    pub fn open(options: CsvOptions) -> Result<Self, SourceError> {
        let nodes = options.nodes.iter().map(|group| (FileKind::Nodes, group));
        let relationships = options.relationships.iter();
        let relationships = relationships.map(|group| (FileKind::Relationships, group));
        let mut groups = Vec::new();
        let (mut sizes, mut schema) = (Vec::new(), Vec::new());
        if let Some(path) = &options.schema {
            sizes.push((path.clone(), size_of(path)?));
            schema = schema::read(path, options.encoding).map_err(|source| SourceError::Read {
                path: path.clone(),
                source,
            })?;
        }
        let bytes_of_earlier_files = sizes.first().map_or(0, |(_, size)| *size);
        for (kind, group) in nodes.chain(relationships) {
            let mut found = Vec::new();
            for path in &group.files {
                found.extend(files::expand(path)?);
            }
            for path in &found {
                sizes.push((path.clone(), size_of(path)?));
            }
            let names = group.names.clone();
            groups.push((
                kind,
                FileGroup {
                    names,
                    files: found,
                },
            ));
        }
        let mut source = Self {
            options,
            groups,
            sizes,
            schema: schema.into_iter(),
            group: 0,
            file: 0,
            header: None,
            titles: None,
            integer_ids: HashMap::new(),
            has_stated: false,
            delimiter: None,
            reader: None,
            file_name: "".into(),
            names: None,
            record: Record::default(),
            row_number: 0,
            bytes_of_earlier_files,
            sorted: None,
            single: None,
        };
        source.check_headers()?;
        if source.options.sort_by_time {
            source.sort()?;
        }
        Ok(source)
    }

    fn sort(&mut self) -> Result<(), SourceError> {
        let mut events = Vec::new();
        while let Some(event) = self.read_event()? {
            events.push(event);
        }
        // Stable, and nodes were read before relationships: at equal times they stay before them.
        events.sort_by_key(|event| match event {
            Event::Item(item) => item.time,
            Event::Reject(_) => None,
        });
        self.sorted = Some(events.into_iter());
        Ok(())
    }

    fn read_event(&mut self) -> Result<Option<Event>, SourceError> {
        let (mut single, group) = (self.single.take().unwrap_or_default(), self.group);
        self.append_event(&mut single)?;
        let event = single.pop();
        // Another group has other names.
        self.single = (self.group == group).then_some(single);
        Ok(event)
    }

    /// Appends the event of the next statement or row; false behind the last file.
    fn append_event(&mut self, events: &mut Events) -> Result<bool, SourceError> {
        if let Some(event) = self.schema.next() {
            events.push(event);
            return Ok(true);
        }
        loop {
            if self.group >= self.groups.len() {
                return Ok(false);
            }
            if self.reader.is_none() {
                self.open_file()?;
            }
            let (Some(reader), Some(header)) = (&mut self.reader, &self.header) else {
                return Ok(false);
            };
            let (kind, group) = &self.groups[self.group];
            let outcome = reader
                .read(&mut self.record)
                .map_err(|source| SourceError::Read {
                    path: group.files[self.file].clone(),
                    source,
                })?;
            match outcome {
                Outcome::Record if self.record.is_blank() => {}
                // A part of a table that repeats the header.
                Outcome::Record
                    if self.file > 0
                        && self.record.line == 1
                        && self.record.source() == header.text => {}
                Outcome::Record => {
                    let place = || Place {
                        file: self.file_name.clone(),
                        line: self.record.line,
                        column: 1,
                    };
                    let titles = self.titles.as_ref();
                    match titles.and_then(|titles| titles.likeness_of_row(&self.record)) {
                        None => {}
                        Some(Likeness::Same) if self.options.ignore_data_headers => continue,
                        Some(Likeness::Same) => {
                            events.push_reject(Reject {
                                place: place(),
                                reason: titles::REPEATED_HEADER.to_owned(),
                                text: self.record.source().into_owned(),
                            });
                            return Ok(true);
                        }
                        // All rows after it would get the values of other columns.
                        Some(Likeness::OtherOrder) => {
                            return Err(SourceError::Header {
                                place: place(),
                                message: OTHER_HEADER.to_owned(),
                            });
                        }
                    }
                    self.names.take_if(|names| !names.are_of(events));
                    let names = || Names::new(&self.file_name, &group.names, header, events);
                    let row = Row {
                        record: &self.record,
                        cells: &[],
                        header,
                        names: self.names.get_or_insert_with(names),
                        options: &self.options,
                        delimiter: reader.delimiter(),
                        file: &self.file_name,
                        is_all_quoted: OnceCell::new(),
                    };
                    row.append(*kind, &mut self.row_number, events);
                    return Ok(true);
                }
                Outcome::Malformed(bad) => {
                    let remedy = bad.remedy.map(|remedy| format!("; {remedy}"));
                    events.push_reject(Reject {
                        place: Place {
                            file: self.file_name.clone(),
                            line: bad.line,
                            column: bad.column,
                        },
                        reason: bad.reason + &remedy.unwrap_or_default(),
                        text: bad.text,
                    });
                    return Ok(true);
                }
                Outcome::End => {
                    self.bytes_of_earlier_files += reader.input().position();
                    self.reader = None;
                    self.file += 1;
                    if self.file == group.files.len() {
                        self.file = 0;
                        self.group += 1;
                        self.header = None;
                        self.delimiter = self.options.delimiter;
                    }
                }
            }
        }
    }
}

/// The size of an ordinary file. Others cannot be read twice, first for their header.
fn size_of(path: &Path) -> Result<u64, SourceError> {
    let read_error = |source| SourceError::Read {
        path: path.to_owned(),
        source,
    };
    let data = std::fs::metadata(crate::archive::split(path).0).map_err(read_error)?;
    if !data.is_file() {
        return Err(read_error(std::io::Error::new(
            std::io::ErrorKind::InvalidInput,
            "it is no ordinary file; save what it gives to one first",
        )));
    }
    Ok(data.len())
}

impl Source for CsvSource {
    fn describe(&self) -> String {
        let names: Vec<_> = self.sizes.iter().map(|(path, _)| file_name(path)).collect();
        format!("CSV {}", names.join(", "))
    }

    fn fingerprint(&self) -> String {
        let files: Vec<_> = self
            .sizes
            .iter()
            .map(|(path, size)| format!("{}:{size}", file_name(path)))
            .collect();
        let order = if self.options.sort_by_time {
            " by time"
        } else {
            ""
        };
        format!("csv {}{order}", files.join(" "))
    }

    fn next(&mut self) -> Result<Option<Event>, SourceError> {
        match &mut self.sorted {
            Some(events) => Ok(events.next()),
            None => self.read_event(),
        }
    }

    fn append_next(&mut self, events: &mut Events) -> Result<bool, SourceError> {
        match &mut self.sorted {
            Some(sorted) => Ok(sorted.next().map(|event| events.push(event)).is_some()),
            None => self.append_event(events),
        }
    }

    fn for_reading_ahead(&mut self) -> Option<&mut (dyn Source + Send)> {
        Some(self)
    }

    fn only_creates(&self) -> bool {
        !self.has_stated && self.schema.len() == 0 && self.sorted.is_none()
    }

    fn files(&self) -> Vec<Arc<str>> {
        let paths = self.sizes.iter().map(|(path, _)| path);
        paths
            .map(|path| path.display().to_string().into())
            .collect()
    }

    fn progress(&self) -> Progress {
        let current = self.reader.as_ref();
        Progress {
            done: self.bytes_of_earlier_files
                + current.map_or(0, |reader| reader.input().position()),
            total: self.sizes.iter().map(|&(_, size)| size).sum(),
        }
    }
}

pub(crate) fn file_name(path: &Path) -> String {
    path.file_name()
        .unwrap_or(path.as_os_str())
        .to_string_lossy()
        .into_owned()
}
