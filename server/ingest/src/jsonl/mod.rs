//! JSON: one change a line, in the format of APOC's exports with a few keys more.
//!
//! ```text
//! {"type":"node","id":"7","labels":["Person"],"properties":{"name":"Ana"}}
//! {"type":"relationship","label":"KNOWS","start":{"id":"7"},"end":{"id":"8"},"properties":{}}
//! {"type":"node","id":"7","op":"update","properties":{"name":"Anna"},"time":"2026-01-10T12:00:00Z"}
//! {"type":"schema","statement":"CREATE CONSTRAINT …"}
//! ```
//!
//! More keys: `space` (of a node, and within `start` and `end`), `op` (`create`, `merge`, `update`,
//! `replace`, `delete`), `time` (ISO 8601, or milliseconds since 1970). Values that JSON has no type for
//! are objects with one key, see [`crate::json`].
//!
//! The other forms of APOC's exports hold the same objects, in a list or in an object with `nodes` and
//! `rels`; see [`pieces`].

mod change;
pub(crate) mod pieces;
mod tree;

pub(crate) use change::KEYS;

use std::io::BufRead;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::csv::file_name;
use crate::json::{self, ParseError};
use crate::lines::{self, RECORD_BYTES_MAX};
use crate::source::{Event, Item, Place, Progress, Reject, Source, SourceError};
use crate::{Encoding, Input};
use pieces::Pieces;
use tree::Tree;

/// A file of JSON as a source.
pub struct JsonLinesSource {
    path: PathBuf,
    name: Arc<str>,
    size: u64,
    /// Whether it can be read again.
    is_file: bool,
    encoding: Option<Encoding>,
    form: Form,
    line: u64,
    buffer: Vec<u8>,
    line_bytes_max: usize,
}

enum Form {
    /// One object a line.
    Lines(Input),
    /// Objects that are not told apart by lines.
    Pieces(Pieces<Input>),
}

impl JsonLinesSource {
    /// Opens a file.
    ///
    /// # Errors
    /// If it cannot be read.
    pub fn open(path: &Path, encoding: Option<Encoding>) -> Result<Self, SourceError> {
        let error = |source| SourceError::Read {
            path: path.to_owned(),
            source,
        };
        let data = std::fs::metadata(path).map_err(error)?;
        Ok(Self {
            path: path.to_owned(),
            name: path.display().to_string().into(),
            size: data.len(),
            is_file: data.is_file(),
            encoding,
            form: open(path, encoding).map_err(error)?,
            line: 0,
            buffer: Vec::new(),
            line_bytes_max: RECORD_BYTES_MAX,
        })
    }

    fn read_error(&self, source: std::io::Error) -> SourceError {
        SourceError::Read {
            path: self.path.clone(),
            source,
        }
    }

    fn place(&self, column: u64) -> Place {
        Place {
            file: self.name.clone(),
            line: self.line,
            column,
        }
    }

    /// Reads the next object into the buffer, and which type it has if it does not say so itself; none
    /// at the end. What is wrong with it, if it is too long.
    #[allow(clippy::type_complexity)]
    fn read(&mut self) -> Result<Option<Result<Option<&'static str>, String>>, SourceError> {
        loop {
            self.buffer.clear();
            match &mut self.form {
                Form::Lines(input) => {
                    let line = lines::read_line(input, &mut self.buffer, self.line_bytes_max)
                        .map_err(|error| self.read_error(error))?;
                    if line.count == 0 {
                        return Ok(None);
                    }
                    self.line += 1;
                    if line.is_cut {
                        return Ok(Some(Err(lines::too_long("line", self.line_bytes_max))));
                    }
                    if !self.buffer.trim_ascii().is_empty() {
                        return Ok(Some(Ok(None)));
                    }
                }
                Form::Pieces(pieces) => {
                    let piece = pieces.next(&mut self.buffer, self.line_bytes_max);
                    self.line = pieces.line();
                    return match piece.map_err(|error| self.read_error(error))? {
                        Ok(Some(kind)) => Ok(Some(Ok(kind))),
                        Ok(None) => Ok(None),
                        // Nobody knows where the next object begins.
                        Err(message) => Err(SourceError::Header {
                            place: self.place(0),
                            message,
                        }),
                    };
                }
            }
        }
    }
}

fn open(path: &Path, encoding: Option<Encoding>) -> std::io::Result<Form> {
    let mut input = Input::open(path, encoding)?;
    let form = pieces::form_of(input.fill_buf()?);
    Ok(match form {
        None => Form::Lines(input),
        Some(form) => Form::Pieces(Pieces::new(input, form)),
    })
}

/// What `read` makes of an object, or in which column what is wrong.
fn parse<T>(
    text: &[u8],
    read: impl Fn(&Tree<'_>) -> Result<T, String>,
) -> Result<T, (u64, String)> {
    let read =
        |text: &[u8]| json::parse_as(text).map(|tree| read(&tree).map_err(|reason| (0, reason)));
    let error = match read(text) {
        Ok(read) => return read,
        Err(error) => error,
    };
    if let Some(spelled) = json::with_spelled_floats(text)
        && let Ok(read) = read(&spelled)
    {
        return read;
    }
    if let Err(error) = std::str::from_utf8(text) {
        let at = error.valid_up_to();
        let reason = format!(
            "invalid UTF-8: byte 0x{:02X}; convert the file to UTF-8, or name its encoding with --encoding",
            text[at]
        );
        return Err((at as u64 + 1, reason));
    }
    let (ParseError::NotJson { column, .. } | ParseError::TooLarge { column, .. }) = &error;
    Err((*column as u64, error.to_string()))
}

impl Source for JsonLinesSource {
    fn describe(&self) -> String {
        format!("JSON Lines {}", file_name(&self.path))
    }

    fn fingerprint(&self) -> String {
        format!("jsonl {}:{}", file_name(&self.path), self.size)
    }

    fn next(&mut self) -> Result<Option<Event>, SourceError> {
        let Some(read) = self.read()? else {
            return Ok(None);
        };
        let read = read
            .map_err(|reason| (0, reason))
            .and_then(|kind| parse(&self.buffer, |tree| change::change(tree, kind)));
        let text = lines::text_of(self.buffer.trim_ascii());
        Ok(Some(match read {
            Ok((change, time, stated)) => Event::Item(Item {
                change,
                time,
                stated,
                place: self.place(0),
                text: Some(text.into()),
            }),
            Err((column, reason)) => Event::Reject(Reject {
                place: self.place(column),
                reason,
                text: text.into_owned(),
            }),
        }))
    }

    fn progress(&self) -> Progress {
        Progress {
            done: match &self.form {
                Form::Lines(input) => input.position(),
                Form::Pieces(pieces) => pieces.input().position(),
            },
            total: self.size,
        }
    }

    fn for_reading_ahead(&mut self) -> Option<&mut (dyn Source + Send)> {
        self.is_file.then_some(self)
    }

    fn files(&self) -> Vec<Arc<str>> {
        vec![self.name.clone()]
    }

    fn refers_ahead(&self) -> bool {
        self.is_file
    }

    fn restart(&mut self) -> Result<(), SourceError> {
        self.form = open(&self.path, self.encoding).map_err(|error| self.read_error(error))?;
        self.line = 0;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_that_is_too_long_is_rejected_and_the_next_is_read() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("changes.jsonl");
        let node = r#"{"type":"node","id":"7","properties":{}}"#;
        let long = r#"{"type":"node","id":"8","properties":{"text":"0123456789"}}"#;
        std::fs::write(&path, format!("{node}\n{long}\n{node}\n")).unwrap();
        let mut source = JsonLinesSource::open(&path, None).unwrap();
        source.line_bytes_max = node.len() + 1;
        let mut next = || match source.next().unwrap() {
            Some(Event::Item(item)) => Ok(item.place.line),
            Some(Event::Reject(reject)) => Err((reject.place.line, reject.reason)),
            _ => panic!("the file has three lines"),
        };
        assert_eq!(next(), Ok(1));
        let (line, reason) = next().unwrap_err();
        assert_eq!(line, 2);
        assert!(reason.contains("longer than"), "{reason}");
        assert_eq!(next(), Ok(3));
    }

    #[test]
    fn every_form_of_an_export_gives_the_same_changes() {
        let node = |id: u8| {
            format!(r#"{{"type":"node","id":"{id}","labels":["P"],"properties":{{"a":"]}}"}}}}"#)
        };
        let rel =
            r#"{"id":"0","type":"relationship","label":"K","start":{"id":"1"},"end":{"id":"2"}}"#;
        let (one, two) = (node(1), node(2));
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("export.json");
        let read = |text: &str| -> Vec<String> {
            std::fs::write(&path, text).unwrap();
            let mut source = JsonLinesSource::open(&path, None).unwrap();
            std::iter::from_fn(|| match source.next().unwrap()? {
                Event::Item(item) => Some(format!("{:?}", item.change)),
                Event::Reject(reject) => panic!("{text}: {reject:?}"),
            })
            .collect()
        };
        let wanted = read(&format!("{one}\n{two}\n{rel}\n"));
        assert_eq!(wanted.len(), 3);
        for text in [
            format!("[{one},\n{two},{rel}]\n"),
            format!("{{\"nodes\":[{one},{two}],\"rels\":[{rel}]}}"),
            format!("{{\"nodes\":{{\"1\":{one},\"2\":{two}}},\"rels\":{{\"0\":{rel}}}}}"),
            format!("{one}\n{two}\n{rel}").replace(",\"", ",\n  \""),
        ] {
            assert_eq!(read(&text), wanted, "{text}");
        }
        std::fs::write(&path, format!("[{one},")).unwrap();
        let mut source = JsonLinesSource::open(&path, None).unwrap();
        assert!(source.next().is_ok());
        assert!(source.next().unwrap_err().to_string().contains("ends"));
    }
}
