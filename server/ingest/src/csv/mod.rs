//! CSV with typed headers: constraints and indexes first, then files of nodes, then files of relationships.
//!
//! With history, rows carry times (`:TIME`). They are then read into memory and sorted by time,
//! because the files of a set are in no common order; rows without a time come first.

mod header;
mod names;
mod plain_lines;
pub(crate) mod reader;
mod row;
mod schema;
mod value;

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

pub use crate::input::Encoding;
pub use crate::reading::number::DecimalMark;
pub use crate::reading::pattern::Pattern;
pub(crate) use header::names_property;

/// What tables have between their columns.
const USUAL_DELIMITERS: [u8; 4] = [b',', b';', b'\t', b'|'];

/// Some files of one kind that share a header.
#[derive(Clone, Debug)]
pub struct FileGroup {
    /// Labels that every node of the files gets, or the type of their relationships.
    pub names: Vec<Arc<str>>,
    /// The first line of the first file is the header of all of them. A name may have `*` and `?`.
    pub files: Vec<PathBuf>,
}

impl FileGroup {
    /// Reads `[Label1:Label2=]header.csv,data.csv,…`.
    ///
    /// # Errors
    /// If no file is named.
    pub fn parse(text: &str) -> Result<Self, String> {
        let (names, files) = text.split_once('=').unwrap_or(("", text));
        let files: Vec<PathBuf> = files
            .split(',')
            .map(str::trim)
            .filter(|f| !f.is_empty())
            .map(PathBuf::from)
            .collect();
        if files.is_empty() {
            return Err(format!(
                "`{text}` names no file; write [Label=]file.csv[,file.csv…]"
            ));
        }
        let names = names.split(':').map(str::trim).filter(|n| !n.is_empty());
        Ok(Self {
            names: names.map(Arc::from).collect(),
            files,
        })
    }
}

/// How CSV files are read.
#[derive(Clone, Debug)]
pub struct CsvOptions {
    /// A file of statements that make constraints and indexes.
    pub schema: Option<PathBuf>,
    /// Files of nodes.
    pub nodes: Vec<FileGroup>,
    /// Files of relationships.
    pub relationships: Vec<FileGroup>,
    /// Between fields; if none is named, what the header line has between its columns.
    pub delimiter: Option<u8>,
    /// Between the items of a list.
    pub array_delimiter: char,
    /// Around fields; none if quotes are characters like others.
    pub quote: Option<u8>,
    /// Texts that stand for no value. An unquoted `\N` always does.
    pub nulls: Vec<Arc<str>>,
    /// What stands before the decimals of numbers; if it is not said, a number in which a comma could
    /// stand for either is refused.
    pub decimal: Option<DecimalMark>,
    /// How dates are written that do not begin with the year.
    pub date_format: Option<Arc<Pattern>>,
    /// The encoding of files that do not say it themselves; UTF-8 if it is not named.
    pub encoding: Option<Encoding>,
    /// Files after the first of a group begin with a header line of their own, to be skipped. One that
    /// is the same as the first is skipped anyway.
    pub ignore_data_headers: bool,
    /// Rows are yielded in the order of their times.
    pub sort_by_time: bool,
}

impl Default for CsvOptions {
    fn default() -> Self {
        Self {
            schema: None,
            nodes: Vec::new(),
            relationships: Vec::new(),
            delimiter: None,
            array_delimiter: ';',
            quote: Some(b'"'),
            nulls: Vec::new(),
            decimal: None,
            date_format: None,
            encoding: None,
            ignore_data_headers: false,
            sort_by_time: false,
        }
    }
}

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

    fn check_headers(&mut self) -> Result<(), SourceError> {
        for group in 0..self.groups.len() {
            self.group = group;
            self.file = 0;
            self.delimiter = self.options.delimiter;
            self.open_file()?;
        }
        self.group = 0;
        self.delimiter = self.options.delimiter;
        self.reader = None;
        self.header = None;
        Ok(())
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

    /// Opens the current file; the first of a group yields the header.
    fn open_file(&mut self) -> Result<(), SourceError> {
        let (kind, group) = &self.groups[self.group];
        let path = &group.files[self.file];
        let read_error = |source| SourceError::Read {
            path: path.clone(),
            source,
        };
        self.file_name = path.display().to_string().into();
        let open = |delimiter| -> Result<_, SourceError> {
            let input = Input::open(path, self.options.encoding).map_err(read_error)?;
            Ok(Reader::new(input, delimiter, self.options.quote))
        };
        let mut reader = open(self.delimiter.unwrap_or(b','))?;
        let first = (self.file == 0 || self.options.ignore_data_headers)
            .then(|| read_first(&mut reader, &mut self.record))
            .transpose()
            .map_err(read_error)?;
        if let Some(mut outcome) = first.filter(|_| self.file == 0) {
            let line = self.record.source().into_owned();
            let usual = usual_delimiter(&line, reader.delimiter());
            if self.delimiter.is_none() && outcome == Outcome::Record && usual != reader.delimiter()
            {
                reader = open(usual)?;
                outcome = read_first(&mut reader, &mut self.record).map_err(read_error)?;
            }
            self.delimiter = Some(reader.delimiter());
            let mut header = read_header(outcome, &self.record, *kind, &self.file_name)?;
            header.set_date_format(self.options.date_format.as_ref());
            header.text = line;
            header.is_spaced = self.record.is_spaced();
            self.has_stated |= header.has_stated();
            self.header = Some(header);
        }
        self.row_number = 0;
        self.names = None;
        self.reader = Some(reader);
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
                    self.names.take_if(|names| !names.are_of(events));
                    let names = || Names::new(&self.file_name, &group.names, header, events);
                    let row = Row {
                        record: &self.record,
                        header,
                        names: self.names.get_or_insert_with(names),
                        options: &self.options,
                        delimiter: reader.delimiter(),
                        file: &self.file_name,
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
    let data = std::fs::metadata(path).map_err(read_error)?;
    if !data.is_file() {
        return Err(read_error(std::io::Error::new(
            std::io::ErrorKind::InvalidInput,
            "it is no ordinary file; save what it gives to one first",
        )));
    }
    Ok(data.len())
}

/// The first record that holds something.
fn read_first(reader: &mut Reader<Input>, record: &mut Record) -> std::io::Result<Outcome> {
    loop {
        match reader.read(record)? {
            Outcome::Record if record.is_blank() => {}
            outcome => return Ok(outcome),
        }
    }
}

/// What a header line has between its columns, if that is another character than `assumed`.
fn usual_delimiter(line: &str, assumed: u8) -> u8 {
    let count = |delimiter: u8| {
        let mut is_within = false;
        let outside = line.bytes().filter(|&byte| {
            is_within = match byte {
                b'"' => !is_within,
                b'{' => true,
                b'}' => false,
                _ => is_within,
            };
            byte == delimiter && !is_within
        });
        outside.count()
    };
    let others = USUAL_DELIMITERS.into_iter().filter(|&d| d != assumed);
    match others.map(|delimiter| (count(delimiter), delimiter)).max() {
        Some((most, delimiter)) if most > count(assumed) => delimiter,
        _ => assumed,
    }
}

fn read_header(
    outcome: Outcome,
    record: &Record,
    kind: FileKind,
    file: &Arc<str>,
) -> Result<Header, SourceError> {
    let error = |line, column, message: String| SourceError::Header {
        place: Place {
            file: file.clone(),
            line,
            column,
        },
        message,
    };
    match outcome {
        Outcome::Record => {
            if let [only] = record.fields().collect::<Vec<_>>()[..]
                && !record.is_quoted(0)
                && let Some(other) = other_delimiter(only)
            {
                let message = format!(
                    "the header is one column, `{only}`; if {other} stands between columns, say \
                     --delimiter {other}"
                );
                return Err(error(record.line, 1, message));
            }
            Header::parse(record.fields(), kind).map_err(|bad| {
                let (line, column) = record.place(bad.index);
                error(line, column, bad.message)
            })
        }
        Outcome::Malformed(bad) => Err(error(bad.line, bad.column, bad.reason)),
        Outcome::End => Err(error(
            1,
            1,
            "the file is empty; it needs a header line".to_owned(),
        )),
    }
}

/// A character in a text that usually stands between columns, as `--delimiter` takes it.
fn other_delimiter(text: &str) -> Option<&'static str> {
    let names = ["comma", "semicolon", "tab", "pipe"];
    let mut named = USUAL_DELIMITERS.into_iter().zip(names);
    named
        .find(|&(delimiter, _)| text.bytes().any(|byte| byte == delimiter))
        .map(|(_, name)| name)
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

fn file_name(path: &Path) -> String {
    path.file_name()
        .unwrap_or(path.as_os_str())
        .to_string_lossy()
        .into_owned()
}
