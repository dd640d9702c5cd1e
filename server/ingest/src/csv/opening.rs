//! Opening the files of a group, and reading and checking their headers.

use std::collections::HashSet;
use std::io::{self, BufRead};
use std::path::Path;
use std::sync::Arc;

use super::delimiter::{self, Candidate};
use super::header::{Field, FileKind, Header, cell_of_data, told};
use super::reader::{Outcome, Reader, Record};
use super::titles::{Likeness, OTHER_HEADER, Titles};
use super::{CsvOptions, CsvSource, foreign};
use crate::input::Input;
use crate::source::{Place, SourceError};

impl CsvSource {
    /// Reads the beginning of every file, so that nothing is loaded if a header is wrong.
    pub(super) fn check_headers(&mut self) -> Result<(), SourceError> {
        let (mut used, mut first) = (HashSet::new(), String::new());
        for group in 0..self.groups.len() {
            (self.group, self.file) = (group, 0);
            self.delimiter = self.options.delimiter;
            self.open_file()?;
            if group == 0 {
                first = Vec::from_iter(self.record.fields().take(30)).join(", ");
            }
            let kind = self.groups[group].0;
            let columns = self.record.fields();
            let columns = columns.filter_map(|text| told(text, &self.options.columns, kind));
            used.extend(columns.map(str::to_owned));
            self.note_integer_ids();
            self.check_further_files()?;
        }
        if let Some(told) = self.options.columns.iter().find(|it| !used.contains(*it)) {
            return Err(SourceError::Command {
                command: format!("--column {told}"),
                message: format!(
                    "no file has such a column; write its name, a colon and what it holds, as in from:START_ID. The first \
                     file has {first}; --skip-lines passes over title lines"
                ),
            });
        }
        self.group = 0;
        self.delimiter = self.options.delimiter;
        self.reader = None;
        self.header = None;
        Ok(())
    }

    fn note_integer_ids(&mut self) {
        let Some(header) = &self.header else { return };
        for (space, columns) in &header.ids {
            for (part, &column) in columns.iter().enumerate() {
                if let Field::Id { is_integer, .. } = header.fields[column] {
                    *self
                        .integer_ids
                        .entry((space.clone(), part))
                        .or_insert(true) &= is_integer;
                }
            }
        }
    }

    /// Refuses a further file of the group that begins with a header of other columns.
    fn check_further_files(&self) -> Result<(), SourceError> {
        let Some(titles) = &self.titles else {
            return Ok(());
        };
        let is_reordered = |titles: &Titles, record: &Record| {
            titles.likeness(record) == Some(Likeness::OtherOrder)
        };
        // The parts may name their columns alike among themselves, and otherwise than the header does.
        let mut first_skipped: Option<Titles> = None;
        let mut record = Record::default();
        for path in &self.groups[self.group].1.files[1..] {
            let mut reader = open(path, &self.options, self.delimiter.unwrap_or(b','), false)?;
            if read_first(&mut reader, &mut record).map_err(unread(path))? != Outcome::Record {
                continue;
            }
            let is_other = if self.options.ignore_data_headers {
                let first = first_skipped.get_or_insert_with(|| Titles::of(&record));
                is_reordered(titles, &record) || is_reordered(first, &record)
            } else {
                is_reordered(titles, &record) || titles.is_renamed_in(&record)
            };
            if is_other {
                let file = path.display().to_string().into();
                return Err(wrong(&file, (record.line, 1), OTHER_HEADER.to_owned()));
            }
        }
        Ok(())
    }

    /// Opens the current file; the first of a group yields the header.
    pub(super) fn open_file(&mut self) -> Result<(), SourceError> {
        let (kind, group) = &self.groups[self.group];
        let (path, has_header) = (&group.files[self.file], self.file == 0);
        self.file_name = path.display().to_string().into();
        let mut reader;
        if has_header {
            let outcome;
            (reader, outcome) =
                open_with_header(path, &self.options, self.delimiter, &mut self.record)?;
            self.delimiter = Some(reader.delimiter());
            let mut header = self.read_header(outcome, *kind)?;
            header.apply(&self.options);
            header.text = self.record.source().into_owned();
            header.is_spaced = self.record.is_spaced();
            for (space, columns) in &header.ids {
                for (part, &column) in columns.iter().enumerate() {
                    let is_integer = self.integer_ids.get(&(space.clone(), part));
                    header.is_integer_id[column] = is_integer == Some(&true);
                }
            }
            self.has_stated |= header.has_stated();
            self.header = Some(header);
            self.titles = Some(Titles::of(&self.record));
        } else {
            reader = open(path, &self.options, self.delimiter.unwrap_or(b','), false)?;
            if self.options.ignore_data_headers {
                read_first(&mut reader, &mut self.record).map_err(unread(path))?;
            }
        }
        self.row_number = 0;
        self.names = None;
        self.reader = Some(reader);
        Ok(())
    }

    fn read_header(&self, outcome: Outcome, kind: FileKind) -> Result<Header, SourceError> {
        let (record, file) = (&self.record, &self.file_name);
        match outcome {
            Outcome::Record => {}
            Outcome::Malformed(bad) => return Err(wrong(file, (bad.line, bad.column), bad.reason)),
            Outcome::End if self.options.skip_lines > 0 => {
                return Err(wrong(
                    file,
                    (1, 1),
                    "no header follows the lines of --skip-lines".to_owned(),
                ));
            }
            Outcome::End => {
                let message = "the file is empty; it needs a header line".to_owned();
                return Err(wrong(file, (1, 1), message));
            }
        }
        let columns = record.fields();
        let columns = columns.map(|text| told(text, &self.options.columns, kind).unwrap_or(text));
        let columns: Vec<&str> = columns.collect();
        if let [only] = columns[..]
            && !record.is_quoted(0)
            && let Some(other) = delimiter::name_within(only)
        {
            let message = format!(
                "the header is one column, `{only}`; if {other} stands between columns, say \
                 --delimiter {other}"
            );
            return Err(wrong(file, (record.line, 1), message));
        }
        if let Some(message) = foreign::dialect_of(&columns) {
            return Err(wrong(file, (record.line, 1), message.to_owned()));
        }
        if let Some(at) = cell_of_data(&columns) {
            let message = format!(
                "the first line has the number {0}, so it seems to be a row and no header; put a header in a file of its own, as in \
                 --nodes Label=header.csv,data.csv. If it is a header, say --column {0}:string",
                columns[at].trim()
            );
            return Err(wrong(file, record.place(at), message));
        }
        Header::parse(columns.into_iter(), kind)
            .map_err(|bad| wrong(file, record.place(bad.index), bad.message))
    }
}

/// Opens a file, and reads its header into `record`. Without a `delimiter`, the header shows which it has.
pub(crate) fn open_with_header(
    path: &Path,
    options: &CsvOptions,
    delimiter: Option<u8>,
    record: &mut Record,
) -> Result<(Reader<Input>, Outcome), SourceError> {
    let mut reader = open(path, options, delimiter.unwrap_or(b','), true)?;
    let mut outcome = read_first(&mut reader, record).map_err(unread(path))?;
    if delimiter.is_none() && !reader.is_delimiter_named() && outcome != Outcome::End {
        let guessed = guess_delimiter(path, options, record)?;
        if guessed != reader.delimiter() {
            reader = open(path, options, guessed, true)?;
            outcome = read_first(&mut reader, record).map_err(unread(path))?;
        }
    }
    Ok((reader, outcome))
}

/// What stands between the columns of a file with this header.
fn guess_delimiter(path: &Path, options: &CsvOptions, header: &Record) -> Result<u8, SourceError> {
    let source = header.source();
    let line = source.split(['\n', '\r']).next().unwrap_or_default();
    let mut candidates = Candidate::all_in(line, options.quote);
    if candidates.len() > 1 {
        for candidate in &mut candidates {
            let reader = open(path, options, candidate.delimiter, true)?;
            candidate.fitting_rows = fitting_rows(reader).map_err(unread(path))?;
        }
    }
    delimiter::choose(candidates, line).map_err(|message| {
        wrong(
            &path.display().to_string().into(),
            (header.line, 1),
            message,
        )
    })
}

/// Opens a file, unless it is text of another format.
fn open(
    path: &Path,
    options: &CsvOptions,
    delimiter: u8,
    has_header: bool,
) -> Result<Reader<Input>, SourceError> {
    let mut input = Input::open(path, options.encoding).map_err(unread(path))?;
    let head = input.fill_buf().map_err(unread(path))?;
    match foreign::format_of(head, has_header) {
        Some(format) => Err(unread(path)(io::Error::new(
            io::ErrorKind::InvalidData,
            format,
        ))),
        None => {
            let mut reader = Reader::new(input, delimiter, options.quote)
                .with_backslash_escapes(options.has_backslash_escapes);
            if has_header || options.ignore_data_headers {
                reader
                    .skip_lines(options.skip_lines)
                    .map_err(unread(path))?;
            }
            Ok(reader)
        }
    }
}

/// The first record that holds something.
pub(crate) fn read_first(reader: &mut Reader<Input>, record: &mut Record) -> io::Result<Outcome> {
    loop {
        match reader.read(record)? {
            Outcome::Record if record.is_blank() => {}
            outcome => return Ok(outcome),
        }
    }
}

/// How many of the first records have as many fields as the header, itself included; 0 if it is malformed.
fn fitting_rows(mut reader: Reader<Input>) -> io::Result<usize> {
    const SAMPLE_ROWS: usize = 100;
    let mut record = Record::default();
    if read_first(&mut reader, &mut record)? != Outcome::Record {
        return Ok(0);
    }
    let (columns, mut rows) = (record.len(), 1);
    for _ in 1..SAMPLE_ROWS {
        match read_first(&mut reader, &mut record) {
            Ok(Outcome::Record) => rows += usize::from(record.len() == columns),
            Ok(Outcome::Malformed(_)) => {}
            // If the delimiter is the right one, the error comes again when the file is loaded.
            Ok(Outcome::End) | Err(_) => break,
        }
    }
    Ok(rows)
}

fn unread(path: &Path) -> impl Fn(io::Error) -> SourceError {
    move |source| SourceError::Read {
        path: path.to_owned(),
        source,
    }
}

fn wrong(file: &Arc<str>, (line, column): (u64, u64), message: String) -> SourceError {
    let file = file.clone();
    SourceError::Header {
        place: Place { file, line, column },
        message,
    }
}
