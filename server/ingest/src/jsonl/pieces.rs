//! Objects in a text of JSON that are not one a line: the elements of a list, of lists by name, or one
//! behind the other. They are cut out one by one, so that a file may be larger than memory.
//!
//! ```text
//! [{…}, {…}]        {"nodes": [{…}], "rels": [{…}]}        {"nodes": {"7": {…}}, "rels": {"0": {…}}}
//! ```

use std::io::{self, BufRead, ErrorKind};

use crate::lines;

/// Where in the text the reader stands.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Form {
    /// Objects one behind the other.
    Sequence,
    /// Before a list.
    List,
    /// Before an object of lists.
    Document,
    /// Between the lists of an object.
    Sections,
    /// Among elements.
    Elements {
        /// Their type, if the list has it in its name.
        kind: Option<&'static str>,
        /// Whether each stands behind a key.
        is_keyed: bool,
    },
    End,
}

/// Which of these forms a text has, as far as its beginning shows; none if it is one object a line.
pub(crate) fn form_of(head: &[u8]) -> Option<Form> {
    let head = head.trim_ascii_start();
    if head.first() == Some(&b'[') {
        return Some(Form::List);
    }
    let behind = head.strip_prefix(b"{")?.trim_ascii_start();
    if SECTIONS
        .iter()
        .any(|(name, _)| behind.starts_with(format!("\"{name}\"").as_bytes()))
    {
        return Some(Form::Document);
    }
    // An object that goes on in the next line.
    let end = head
        .iter()
        .position(|&byte| byte == b'\n' || byte == b'\r')?;
    let last = head[..end].trim_ascii_end().last();
    matches!(last, Some(b'{' | b'[' | b',')).then_some(Form::Sequence)
}

/// The lists of an export by name, and the type of their elements.
const SECTIONS: [(&str, &str); 3] = [
    ("nodes", "node"),
    ("rels", "relationship"),
    ("relationships", "relationship"),
];

/// Cuts the objects out.
pub(crate) struct Pieces<R> {
    input: R,
    line: u64,
    form: Form,
    is_document: bool,
}

/// Why there is no next object.
type Trouble = String;

impl<R: BufRead> Pieces<R> {
    pub(crate) fn new(input: R, form: Form) -> Self {
        Self {
            input,
            line: 1,
            form,
            is_document: form == Form::Document,
        }
    }

    pub(crate) fn input(&self) -> &R {
        &self.input
    }

    pub(crate) fn line(&self) -> u64 {
        self.line
    }

    /// Reads the next object into `buffer`, and its type if its list has one; none at the end.
    #[allow(clippy::type_complexity)]
    pub(crate) fn next(
        &mut self,
        buffer: &mut Vec<u8>,
        bytes_max: usize,
    ) -> io::Result<Result<Option<Option<&'static str>>, Trouble>> {
        loop {
            let Some(byte) = self.peek()? else {
                return Ok(match self.form {
                    Form::End | Form::Sequence => Ok(None),
                    _ => Err("the file ends within its JSON; is it whole?".to_owned()),
                });
            };
            match (self.form, byte) {
                (Form::List, b'[') => {
                    self.input.consume(1);
                    self.form = Form::Elements {
                        kind: None,
                        is_keyed: false,
                    };
                }
                (Form::Document, b'{') => {
                    self.input.consume(1);
                    self.form = Form::Sections;
                }
                (Form::Sections | Form::Elements { .. } | Form::Sequence, b',') => {
                    self.input.consume(1);
                }
                (Form::Sections, b'}') => {
                    self.input.consume(1);
                    self.form = Form::End;
                }
                (Form::Sections, b'"') => match self.section(buffer, bytes_max)? {
                    Ok(form) => self.form = form,
                    Err(trouble) => return Ok(Err(trouble)),
                },
                (Form::Elements { .. }, b']' | b'}') => {
                    self.input.consume(1);
                    self.form = match self.is_document {
                        true => Form::Sections,
                        false => Form::End,
                    };
                }
                (Form::Elements { kind, is_keyed }, _) => {
                    if is_keyed && !self.key(buffer, bytes_max)? {
                        return Ok(Err("a key and a colon should stand here".to_owned()));
                    }
                    return Ok(self.value(buffer, bytes_max)?.map(|()| Some(kind)));
                }
                (Form::Sequence, b'{') => {
                    return Ok(self.value(buffer, bytes_max)?.map(|()| Some(None)));
                }
                _ => {
                    let byte = char::from(byte);
                    return Ok(Err(format!("not JSON of this form: unexpected `{byte}`")));
                }
            }
        }
    }

    /// The form behind the name of a list.
    fn section(
        &mut self,
        buffer: &mut Vec<u8>,
        bytes_max: usize,
    ) -> io::Result<Result<Form, Trouble>> {
        if !self.key(buffer, bytes_max)? {
            return Ok(Err("a key and a colon should stand here".to_owned()));
        }
        let name = String::from_utf8_lossy(buffer).trim_matches('"').to_owned();
        let Some((_, kind)) = SECTIONS.iter().find(|(known, _)| *known == name) else {
            return Ok(Err(format!(
                "the object has `{name}` beside its lists; there may be nodes and rels"
            )));
        };
        let is_keyed = match self.peek()? {
            Some(b'[') => false,
            Some(b'{') => true,
            _ => return Ok(Err(format!("`{name}` should be a list"))),
        };
        self.input.consume(1);
        Ok(Ok(Form::Elements {
            kind: Some(kind),
            is_keyed,
        }))
    }

    /// Reads a key with its colon; false if there is none.
    fn key(&mut self, buffer: &mut Vec<u8>, bytes_max: usize) -> io::Result<bool> {
        if self.peek()? != Some(b'"') || self.value(buffer, bytes_max)?.is_err() {
            return Ok(false);
        }
        if self.peek()? != Some(b':') {
            return Ok(false);
        }
        self.input.consume(1);
        self.peek()?;
        Ok(true)
    }

    /// The next byte that is no space.
    fn peek(&mut self) -> io::Result<Option<u8>> {
        loop {
            let available = match self.input.fill_buf() {
                Ok(available) => available,
                Err(error) if error.kind() == ErrorKind::Interrupted => continue,
                Err(error) => return Err(error),
            };
            match available.first() {
                Some(byte) if byte.is_ascii_whitespace() => {
                    self.line += u64::from(*byte == b'\n');
                    self.input.consume(1);
                }
                other => return Ok(other.copied()),
            }
        }
    }

    /// Reads a value: up to the end of its brackets, or of its text or number.
    fn value(&mut self, buffer: &mut Vec<u8>, bytes_max: usize) -> io::Result<Result<(), Trouble>> {
        buffer.clear();
        let (mut depth, mut is_text, mut is_escaped) = (0_usize, false, false);
        loop {
            let available = match self.input.fill_buf() {
                Ok(available) => available,
                Err(error) if error.kind() == ErrorKind::Interrupted => continue,
                Err(error) => return Err(error),
            };
            if available.is_empty() {
                return Ok(Err("the file ends within its JSON; is it whole?".to_owned()));
            }
            let mut end = None;
            for (at, &byte) in available.iter().enumerate() {
                self.line += u64::from(byte == b'\n');
                if is_text {
                    is_text = is_escaped || byte != b'"';
                    is_escaped = !is_escaped && byte == b'\\';
                    if !is_text && depth == 0 {
                        end = Some(at + 1);
                        break;
                    }
                    continue;
                }
                match byte {
                    b'"' => is_text = true,
                    b'{' | b'[' => depth += 1,
                    b'}' | b']' if depth > 1 => depth -= 1,
                    b'}' | b']' if depth == 1 => {
                        end = Some(at + 1);
                        break;
                    }
                    // A number or a word ends before what follows it.
                    b'}' | b']' | b',' if depth == 0 => {
                        end = Some(at);
                        break;
                    }
                    _ => {}
                }
            }
            let count = end.unwrap_or(available.len());
            buffer.extend_from_slice(&available[..count]);
            self.input.consume(count);
            if buffer.len() > bytes_max {
                return Ok(Err(lines::too_long("object", bytes_max)));
            }
            if end.is_some() {
                return Ok(Ok(()));
            }
        }
    }
}
