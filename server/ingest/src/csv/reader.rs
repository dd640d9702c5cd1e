//! A reader of RFC 4180: what is malformed is reported with its place, never guessed at.
//!
//! Of a malformed record only the first line is skipped, and its further lines are read again, so that a
//! stray quote does not take the rest of the file with it. Fields may span lines inside quotes; a quote inside quotes is doubled;
//! blanks around a quoted field do not count. A quote within a field that does not begin with one is a
//! character like others: `5" pipe`. Lines end with LF, CR LF or CR. A first line `sep=;`, which
//! spreadsheets write and read, names the delimiter.

use std::borrow::Cow;
use std::io::{self, BufRead};
use std::ops::Range;

use super::plain_lines::PlainLines;
use super::rewind::Rewind;
use crate::lines::{self, RECORD_BYTES_MAX, without_end};

/// One record: its fields as ranges of a buffer that is reused.
#[derive(Debug, Default)]
pub(crate) struct Record {
    text: String,
    fields: Vec<Field>,
    /// Whether `text` is the line as it was read, with its delimiters.
    is_verbatim: bool,
    /// The lines of the record as read, unless it is verbatim.
    raw: Vec<u8>,
    /// The line on which the record begins.
    pub(crate) line: u64,
    /// If its first line leaves a quote open: the offset of that quote, and the length of the line.
    open: Option<(usize, usize)>,
    /// The first byte of it that is no UTF-8.
    undecodable: Option<Malformed>,
}

#[derive(Debug)]
struct Field {
    text: Range<usize>,
    is_quoted: bool,
    /// Where it begins: its line, the offset of that in `raw`, and its own.
    start: (u64, usize, usize),
}

impl Record {
    /// Empties it, for a row of a table that is no text.
    pub(crate) fn begin(&mut self, line: u64) {
        self.text.clear();
        self.fields.clear();
        (self.line, self.is_verbatim) = (line, true);
    }

    /// Adds a field to such a row.
    #[inline]
    pub(crate) fn push_field(&mut self, is_quoted: bool, write: impl FnOnce(&mut String)) {
        if !self.fields.is_empty() {
            self.text.push(',');
        }
        let start = self.text.len();
        write(&mut self.text);
        self.fields.push(Field {
            text: start..self.text.len(),
            is_quoted,
            start: (self.line, 0, start),
        });
    }

    pub(crate) fn len(&self) -> usize {
        self.fields.len()
    }

    #[inline]
    pub(crate) fn field(&self, index: usize) -> &str {
        &self.text[self.fields[index].text.clone()]
    }

    pub(crate) fn fields(&self) -> impl Iterator<Item = &str> {
        (0..self.len()).map(|index| self.field(index))
    }

    /// Whether the field was quoted: `""` is an empty string, nothing between two delimiters is no
    /// value.
    pub(crate) fn is_quoted(&self, index: usize) -> bool {
        self.fields[index].is_quoted
    }

    /// Whether no field holds anything but blanks, as in the lines that spreadsheets leave behind a
    /// table. One field of `""` is a text.
    pub(crate) fn is_blank(&self) -> bool {
        self.fields()
            .all(|field| field.chars().all(char::is_whitespace))
            && !matches!(&self.fields[..], [only] if only.is_quoted)
    }

    /// Whether every field is quoted, so that quotes say nothing about an empty one.
    pub(crate) fn is_all_quoted(&self) -> bool {
        self.fields.iter().all(|field| field.is_quoted)
    }

    /// Whether blanks stand behind the delimiters and are no part of the texts.
    pub(crate) fn is_spaced(&self) -> bool {
        let mut plain = (1..self.len()).filter(|&at| !self.is_quoted(at)).peekable();
        plain.peek().is_some() && plain.all(|at| self.field(at).starts_with(' '))
    }

    /// The record as it was read.
    #[inline]
    pub(crate) fn source(&self) -> Cow<'_, str> {
        match self.is_verbatim {
            true => Cow::Borrowed(&self.text),
            false => lines::text_of(without_end(&self.raw)),
        }
    }

    /// The line and column at which a field begins.
    pub(crate) fn place(&self, index: usize) -> (u64, u64) {
        let (line, line_start, at) = self.fields[index].start;
        (line, self.column(line_start, at))
    }

    /// The column, in characters from 1, of an offset of `raw`.
    fn column(&self, line_start: usize, at: usize) -> u64 {
        let raw = match self.is_verbatim {
            true => self.text.as_bytes(),
            false => &self.raw,
        };
        let bytes = &raw[line_start.min(at)..at];
        1 + bytes.iter().filter(|&&b| (b & 0xC0) != 0x80).count() as u64
    }

    fn malformed(&self, line: u64, line_start: usize, at: usize, reason: String) -> Malformed {
        Malformed {
            line,
            column: self.column(line_start, at),
            reason,
            remedy: None,
            text: lossy(first_line(&self.raw[line_start..])),
        }
    }

    /// Appends bytes of `raw` to the text of the current field. Bytes that are no UTF-8 are noted, and the
    /// record is read to its end all the same.
    fn push_text(&mut self, range: Range<usize>, line: u64, line_start: usize) {
        match std::str::from_utf8(&self.raw[range.clone()]) {
            Ok(text) => self.text.push_str(text),
            Err(_) if self.undecodable.is_some() => {}
            Err(error) => {
                let at = range.start + error.valid_up_to();
                let reason = format!(
                    "invalid UTF-8: byte 0x{:02X}; convert the file to UTF-8",
                    self.raw[at]
                );
                self.undecodable = Some(Malformed {
                    remedy: Some(retrograph_textfile::NAME_THE_ENCODING),
                    ..self.malformed(line, line_start, at, reason)
                });
            }
        }
    }
}

/// Why a record is malformed.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Malformed {
    pub(crate) line: u64,
    pub(crate) column: u64,
    pub(crate) reason: String,
    /// The option of an import that may help.
    pub(crate) remedy: Option<&'static str>,
    /// The line as read, as far as it was.
    pub(crate) text: String,
}

/// What reading gives.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Outcome {
    Record,
    Malformed(Malformed),
    End,
}

/// Reads records from bytes.
pub(crate) struct Reader<R> {
    input: Rewind<R>,
    plain: PlainLines,
    delimiter: u8,
    is_delimiter_named: bool,
    /// None if quotes are characters like others.
    quote: Option<u8>,
    has_backslash_escapes: bool,
    line: u64,
    record_bytes_max: usize,
}

/// What came of reading a line.
#[derive(Clone, Copy, PartialEq, Eq)]
enum LineRead {
    Whole,
    /// The record is longer than allowed.
    Cut,
    /// There is none.
    End,
}

impl<R: BufRead> Reader<R> {
    pub(crate) fn new(input: R, delimiter: u8, quote: Option<u8>) -> Self {
        Self {
            input: Rewind::new(input),
            plain: PlainLines::default(),
            delimiter,
            is_delimiter_named: false,
            quote,
            has_backslash_escapes: false,
            line: 0,
            record_bytes_max: RECORD_BYTES_MAX,
        }
    }

    /// Says whether a backslash within quotes makes the quote or the backslash after it a character like others.
    pub(crate) fn with_backslash_escapes(self, has_backslash_escapes: bool) -> Self {
        Self {
            has_backslash_escapes,
            ..self
        }
    }

    /// Passes over lines, whatever they hold.
    pub(crate) fn skip_lines(&mut self, count: u64) -> io::Result<()> {
        while self.line < count && self.read_line(&mut Vec::new())? != LineRead::End {}
        Ok(())
    }

    /// Passes over the empty lines that come next, unless `is_over` says that nobody waits for the record behind them.
    pub(crate) fn skip_empty_lines(&mut self, is_over: &dyn Fn() -> bool) -> io::Result<()> {
        let lines = lines::skip_empty(&mut self.input, is_over)?;
        if lines > 0 {
            self.plain.clear();
            self.line += lines;
        }
        Ok(())
    }

    /// What is read from.
    pub(crate) fn input(&self) -> &R {
        self.input.inner()
    }

    /// Whether the file names its delimiter in a first line such as `sep=;`.
    pub(crate) fn is_delimiter_named(&self) -> bool {
        self.is_delimiter_named
    }

    /// Between fields: what it was told, or what the file says itself.
    pub(crate) fn delimiter(&self) -> u8 {
        self.delimiter
    }

    /// Appends one physical line, with its end, to `raw`. A line that makes the record too long is kept
    /// whole, to be read again, unless it is too long by itself.
    fn read_line(&mut self, raw: &mut Vec<u8>) -> io::Result<LineRead> {
        let is_further = !raw.is_empty();
        let line = lines::read_line(&mut self.input, raw, self.record_bytes_max)?;
        if line.count == 0 {
            return Ok(LineRead::End);
        }
        self.line += 1;
        if line.is_cut && is_further {
            // This stands for the rest of the line, which is then too long again.
            raw.extend_from_slice(b"?\n");
        }
        match line.is_cut || raw.len() > self.record_bytes_max {
            true => Ok(LineRead::Cut),
            false => Ok(LineRead::Whole),
        }
    }

    fn too_long(&self, record: &Record, at: (u64, usize, usize)) -> Malformed {
        let reason = lines::too_long("record", self.record_bytes_max);
        record.malformed(at.0, at.1, at.2, reason)
    }

    /// Reads the next record into `record`. Empty lines are skipped.
    pub(crate) fn read(&mut self, record: &mut Record) -> io::Result<Outcome> {
        record.is_verbatim = self.read_verbatim(record)?;
        if record.is_verbatim {
            return Ok(Outcome::Record);
        }
        self.plain.clear();
        (record.open, record.undecodable) = (None, None);
        let outcome = self.read_fields(record)?;
        let open = record.open.filter(|_| self.line > record.line);
        Ok(match (outcome, record.undecodable.take(), open) {
            (Outcome::Malformed(bad), _, Some(open)) => {
                Outcome::Malformed(self.keep_first_line(record, open, bad)?)
            }
            (_, Some(bad), Some(_)) => Outcome::Malformed(Malformed {
                text: record.source().into_owned(),
                ..bad
            }),
            (_, Some(bad), None) => Outcome::Malformed(bad),
            (outcome, None, _) => outcome,
        })
    }

    /// Blames the first line of a malformed record of several lines, and has the others read again.
    fn keep_first_line(
        &mut self,
        record: &Record,
        (quote, first_bytes): (usize, usize),
        bad: Malformed,
    ) -> io::Result<Malformed> {
        self.input.give_back(&record.raw[first_bytes..]);
        self.line = record.line;
        if self.input.repetitions() > REPETITIONS_MAX {
            let message = format!(
                "line {} and many before it open a quote that is not closed; {QUOTE_NONE}",
                record.line
            );
            return Err(io::Error::new(io::ErrorKind::InvalidData, message));
        }
        if bad.line == record.line {
            return Ok(bad);
        }
        let reason = format!(
            "the quote opened here is never closed, or wrongly in line {}: {}",
            bad.line, bad.reason
        );
        Ok(Malformed {
            remedy: Some(QUOTE_NONE),
            ..record.malformed(record.line, 0, quote, reason)
        })
    }

    fn read_fields(&mut self, record: &mut Record) -> io::Result<Outcome> {
        loop {
            record.raw.clear();
            match self.read_line(&mut record.raw)? {
                LineRead::End => return Ok(Outcome::End),
                LineRead::Cut => {
                    return Ok(Outcome::Malformed(self.too_long(record, (self.line, 0, 0))));
                }
                LineRead::Whole => {}
            }
            if let (1, Some(delimiter)) = (self.line, named_delimiter(&record.raw)) {
                (self.delimiter, self.is_delimiter_named) = (delimiter, true);
                continue;
            }
            if !without_end(&record.raw).is_empty() {
                break;
            }
        }
        record.line = self.line;
        record.text.clear();
        record.fields.clear();

        let mut line_start = 0;
        let mut at = 0;
        loop {
            let field_start = record.text.len();
            let start = (self.line, line_start, at);
            let quote = at + self.blanks(&record.raw[at..]);
            let is_quoted = self.quote.is_some() && record.raw.get(quote) == self.quote.as_ref();
            if is_quoted {
                at = quote;
                if let Err(malformed) = self.read_quoted(record, &mut line_start, &mut at)? {
                    return Ok(Outcome::Malformed(malformed));
                }
            } else {
                self.read_plain(record, line_start, &mut at);
            }
            record.fields.push(Field {
                text: field_start..record.text.len(),
                is_quoted,
                start,
            });

            if is_quoted {
                at += self.blanks(&record.raw[at..]);
            }
            match &record.raw[at..] {
                [] | [b'\n' | b'\r', ..] => return Ok(Outcome::Record),
                [b, ..] if *b == self.delimiter => at += 1,
                _ => {
                    let reason = "text after a closing quote; double a quote that belongs to the \
                                  text"
                        .to_owned();
                    return Ok(Outcome::Malformed(Malformed {
                        remedy: Some(QUOTE_NONE),
                        ..record.malformed(self.line, line_start, at, reason)
                    }));
                }
            }
        }
    }

    /// Reads a line that is sound, has no quotes and lies whole in the buffer, as most do: its fields are parts of it. False for
    /// any other and the first, of which nothing is consumed.
    #[inline]
    fn read_verbatim(&mut self, record: &mut Record) -> io::Result<bool> {
        if self.line == 0 || !self.delimiter.is_ascii() {
            return Ok(false);
        }
        for is_refilled in [false, true] {
            if is_refilled {
                match self.input.fill_buf() {
                    Err(error) if error.kind() == io::ErrorKind::Interrupted => break,
                    buffer => self.plain.refill(buffer?, self.quote),
                }
            }
            record.fields.clear();
            let field = |text: Range<usize>| {
                record.fields.push(Field {
                    start: (self.line + 1, 0, text.start),
                    text,
                    is_quoted: false,
                });
            };
            let Some((line, length)) = self.plain.next(self.delimiter, field) else {
                continue;
            };
            if line.is_empty() || length > self.record_bytes_max {
                break;
            }
            line.clone_into(&mut record.text);
            self.line += 1;
            record.line = self.line;
            self.input.consume(length);
            return Ok(true);
        }
        Ok(false)
    }

    /// How many blanks a text begins with, unless they stand between fields.
    fn blanks(&self, text: &[u8]) -> usize {
        match self.delimiter {
            b' ' => 0,
            _ => text.iter().take_while(|&&byte| byte == b' ').count(),
        }
    }

    /// Reads a quoted field, which may span lines; `at` ends behind the closing quote.
    fn read_quoted(
        &mut self,
        record: &mut Record,
        line_start: &mut usize,
        at: &mut usize,
    ) -> io::Result<Result<(), Malformed>> {
        let opened = (self.line, *line_start, *at);
        let quote = record.raw[*at];
        *at += 1;
        loop {
            let escape = if self.has_backslash_escapes {
                b'\\'
            } else {
                quote
            };
            match memchr::memchr2(quote, escape, &record.raw[*at..]) {
                Some(length) if record.raw[*at + length] != quote => {
                    record.push_text(*at..*at + length, self.line, *line_start);
                    *at += length + 1;
                    let escaped = record
                        .raw
                        .get(*at)
                        .copied()
                        .filter(|next| [quote, escape].contains(next));
                    record.text.push(char::from(escaped.unwrap_or(escape)));
                    *at += usize::from(escaped.is_some());
                }
                Some(length) => {
                    record.push_text(*at..*at + length, self.line, *line_start);
                    *at += length + 1;
                    if record.raw.get(*at) != Some(&quote) {
                        return Ok(Ok(()));
                    }
                    record.text.push(char::from(quote));
                    *at += 1;
                }
                None => {
                    record.push_text(*at..record.raw.len(), self.line, *line_start);
                    *at = record.raw.len();
                    record.open.get_or_insert((opened.2, *at));
                    *line_start = *at;
                    match self.read_line(&mut record.raw)? {
                        LineRead::Whole => {}
                        LineRead::Cut => {
                            let mut malformed = self.too_long(record, opened);
                            malformed.reason += "; is the quote opened here never closed?";
                            malformed.remedy = Some(QUOTE_NONE);
                            return Ok(Err(malformed));
                        }
                        LineRead::End => {
                            let reason = "the quote opened here is never closed".to_owned();
                            let (line, line_start, at) = opened;
                            return Ok(Err(Malformed {
                                remedy: Some(QUOTE_NONE),
                                ..record.malformed(line, line_start, at, reason)
                            }));
                        }
                    }
                }
            }
        }
    }

    /// Reads a field without quotes; `at` ends at the delimiter or line end behind it.
    fn read_plain(&self, record: &mut Record, line_start: usize, at: &mut usize) {
        let stop = |&b: &u8| b == self.delimiter || b == b'\n' || b == b'\r';
        let length = record.raw[*at..]
            .iter()
            .position(stop)
            .unwrap_or(record.raw.len() - *at);
        let end = *at + length;
        record.push_text(*at..end, self.line, line_start);
        *at = end;
    }
}

/// How often the bytes of a file may be read again. Lines such as `x","y` each leave a quote open to the end of
/// the file, so that the time would grow with the square of their number.
const REPETITIONS_MAX: u64 = 16;

/// What helps where quotes are characters like others.
const QUOTE_NONE: &str = "if quotes are characters like others in this file, say --quote none";

/// The delimiter that a first line `sep=;` names.
fn named_delimiter(line: &[u8]) -> Option<u8> {
    let line = without_end(line);
    let line = line
        .strip_prefix(b"\"")
        .and_then(|line| line.strip_suffix(b"\""))
        .unwrap_or(line);
    match line.strip_prefix(b"sep=") {
        Some(&[delimiter]) if delimiter.is_ascii() => Some(delimiter),
        _ => None,
    }
}

fn first_line(bytes: &[u8]) -> &[u8] {
    let end = bytes.iter().position(|&b| b == b'\n' || b == b'\r');
    &bytes[..end.unwrap_or(bytes.len())]
}

fn lossy(bytes: &[u8]) -> String {
    const TEXT_CHARS_MAX: usize = 500;
    String::from_utf8_lossy(bytes)
        .chars()
        .take(TEXT_CHARS_MAX)
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::csv::plain_lines::TOGETHER_BYTES;

    fn read_all(text: &[u8]) -> Vec<Result<Vec<String>, (u64, u64, String)>> {
        let mut reader = Reader::new(text, b',', Some(b'"'));
        let mut record = Record::default();
        let mut rows = Vec::new();
        loop {
            match reader.read(&mut record).unwrap() {
                Outcome::Record => rows.push(Ok((0..record.len())
                    .map(|i| record.field(i).to_owned())
                    .collect())),
                Outcome::Malformed(bad) => rows.push(Err((bad.line, bad.column, bad.reason))),
                Outcome::End => return rows,
            }
        }
    }

    fn ok(fields: &[&str]) -> Result<Vec<String>, (u64, u64, String)> {
        Ok(fields.iter().map(|s| (*s).to_owned()).collect())
    }

    #[test]
    fn reads_quotes_line_ends_and_empty_fields() {
        assert_eq!(
            read_all(b"a,b,c\r\n1,\"x, \"\"y\"\"\nz\",\n\n,,\nlast,1,2"),
            vec![
                ok(&["a", "b", "c"]),
                ok(&["1", "x, \"y\"\nz", ""]),
                ok(&["", "", ""]),
                ok(&["last", "1", "2"]),
            ]
        );
    }

    #[test]
    fn a_record_that_is_too_long_is_malformed_and_the_next_is_read() {
        let text = b"a,b\n123456789,1\nc,d\ne,\"f\ng\nhijk\nl,m\n";
        let mut reader = Reader::new(&text[..], b',', Some(b'"'));
        reader.record_bytes_max = 8;
        let mut record = Record::default();
        assert_eq!(reader.read(&mut record).unwrap(), Outcome::Record);
        let malformed = |outcome: Outcome| match outcome {
            Outcome::Malformed(bad) => (bad.line, bad.column, bad.reason),
            other => panic!("{other:?}"),
        };
        let reason = "the record is longer than 8 bytes, which is the most that is read";
        let first = malformed(reader.read(&mut record).unwrap());
        assert_eq!(first, (2, 1, reason.to_owned()));
        assert_eq!(reader.read(&mut record).unwrap(), Outcome::Record);
        assert_eq!((record.field(0), record.line), ("c", 3));
        let second = malformed(reader.read(&mut record).unwrap());
        let reason = format!("{reason}; is the quote opened here never closed?");
        assert_eq!(second, (4, 3, reason));
        for wanted in [("g", 5), ("hijk", 6), ("l", 7)] {
            assert_eq!(reader.read(&mut record).unwrap(), Outcome::Record);
            assert_eq!((record.field(0), record.line), wanted);
        }
    }

    #[test]
    fn a_line_without_quotes_has_the_fields_that_it_has_before_a_quoted_one() {
        let pieces: [&[u8]; 5] = [b",", b" ", b"a", "é".as_bytes(), b"\xC3"];
        let fields = |line: &[u8], last: &[u8]| {
            let (text, mut record) = ([line, last].concat(), Record::default());
            let mut reader = Reader::new(&text[..], b',', Some(b'"'));
            reader.line = 1;
            if let Outcome::Malformed(bad) = reader.read(&mut record).unwrap() {
                return Err((bad.column, bad.reason));
            }
            assert_eq!(record.source().as_bytes(), without_end(&text));
            let all = (0..record.len()).map(|at| (record.field(at).to_owned(), record.place(at)));
            Ok((all.collect::<Vec<_>>(), record.is_blank()))
        };
        for number in 0..625 {
            let line = [1, 5, 25, 125].map(|by| pieces[number / by % 5]).concat();
            assert_eq!(fields(&line, b",\r\n"), fields(&line, b",\"\"\r\n"));
        }
    }

    #[test]
    fn records_are_the_same_wherever_the_buffer_ends() {
        let pieces: [&[u8]; 7] = [b",", b"\r", b"\n", b"ab", b"\"", "é".as_bytes(), b"\xC3"];
        let read = |text: &[u8], buffer_bytes| {
            let input = io::BufReader::with_capacity(buffer_bytes, text);
            let (mut reader, mut record) =
                (Reader::new(input, b',', Some(b'"')), Record::default());
            reader.record_bytes_max = 6;
            Vec::from_iter(std::iter::from_fn(|| {
                match reader.read(&mut record).unwrap() {
                    Outcome::Record => {
                        let places =
                            (0..record.len()).map(|at| (record.field(at), record.place(at)));
                        let fields = Vec::from_iter(places);
                        Some(format!("{} {} {fields:?}", record.line, record.source()))
                    }
                    Outcome::Malformed(bad) => Some(format!("{bad:?}")),
                    Outcome::End => None,
                }
            }))
        };
        for number in 0..7_usize.pow(5) {
            let line = [1, 7, 49, 343, 2_401]
                .map(|by| pieces[number / by % 7])
                .concat();
            let text = [b"h\n", &line[..], b"\nz\n"].concat();
            // No line lies whole in a buffer of one byte.
            let expected = read(&text, 1);
            for buffer_bytes in [4, 5, 64] {
                assert_eq!(read(&text, buffer_bytes), expected);
            }
        }
    }

    #[test]
    fn records_are_the_same_wherever_the_lines_that_are_checked_together_end() {
        let endings: [&[u8]; 6] = [
            b"\r\n",
            b"\r",
            b"\n\n",
            b",\"x\ny\"\n",
            "é\n".as_bytes(),
            b"\xC3\n",
        ];
        let fields = |text: &[u8], buffer_bytes| {
            let input = io::BufReader::with_capacity(buffer_bytes, text);
            let (mut reader, mut record) =
                (Reader::new(input, b',', Some(b'"')), Record::default());
            Vec::from_iter(std::iter::from_fn(|| {
                match reader.read(&mut record).unwrap() {
                    Outcome::Record => Some(format!(
                        "{} {:?}",
                        record.line,
                        Vec::from_iter(record.fields())
                    )),
                    Outcome::Malformed(bad) => Some(format!("{bad:?}")),
                    Outcome::End => None,
                }
            }))
        };
        for ending in endings {
            for length in TOGETHER_BYTES - 12..TOGETHER_BYTES + 4 {
                let text = [b"h\na,b\n", &vec![b'c'; length][..], ending, b"d,e\nf"].concat();
                assert_eq!(fields(&text, text.len()), fields(&text, 1));
            }
        }
    }

    #[test]
    fn tells_an_empty_string_from_no_value() {
        let mut reader = Reader::new(&b"\"\",\n"[..], b',', Some(b'"'));
        let mut record = Record::default();
        assert_eq!(reader.read(&mut record).unwrap(), Outcome::Record);
        assert!(record.is_quoted(0) && !record.is_quoted(1));
        assert_eq!(record.place(1), (1, 4));
    }

    #[test]
    fn names_the_place_of_what_is_malformed_and_goes_on() {
        let rows = read_all(b"a,b\n1,\"x\"y\nab\"c,1\n\xC3\xA4,\xFFz\n5,6\n7,\"open\nmore\n");
        assert_eq!(rows[0], ok(&["a", "b"]));
        let error = |row: usize| rows[row].clone().unwrap_err();
        assert_eq!((error(1).0, error(1).1), (2, 6));
        assert!(error(1).2.contains("after a closing quote"));
        assert_eq!(rows[2], ok(&["ab\"c", "1"]));
        assert_eq!((error(3).0, error(3).1), (4, 3));
        assert!(error(3).2.contains("0xFF"));
        assert_eq!(rows[4], ok(&["5", "6"]));
        assert_eq!((error(5).0, error(5).1), (6, 3));
        assert!(error(5).2.contains("never closed"));
    }

    #[test]
    fn files_of_spreadsheets_and_people_are_read() {
        for (text, rows) in [
            (
                &b"a,b\r1,2\r3,4\r"[..],
                vec![ok(&["a", "b"]), ok(&["1", "2"]), ok(&["3", "4"])],
            ),
            (b"sep=;\r\na;b\r\n", vec![ok(&["a", "b"])]),
            (b"1, \"x, y\" , z\n", vec![ok(&["1", "x, y", " z"])]),
            (b"1,5\" pipe\n", vec![ok(&["1", "5\" pipe"])]),
        ] {
            assert_eq!(read_all(text), rows, "{}", String::from_utf8_lossy(text));
        }
        let mut reader = Reader::new(&b"\"a,b\"c\n"[..], b',', None);
        let mut record = Record::default();
        assert_eq!(reader.read(&mut record).unwrap(), Outcome::Record);
        assert_eq!((record.field(0), record.field(1)), ("\"a", "b\"c"));
    }
}
