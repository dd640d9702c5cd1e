//! Plain JSON records: one on each line, in a list, or one after the other. No number is rounded.

use std::borrow::Cow;
use std::fmt;
use std::io::{self, BufRead};
use std::path::Path;
use std::sync::Arc;

use retrograph_graph::value::{Map, Value};
use serde::Deserialize;
use serde::de::{Deserializer, MapAccess, SeqAccess, Visitor};

use crate::jsonl::pieces::{Form, Pieces, form_of};
use crate::lines::{self, RECORD_BYTES_MAX};
use crate::{Encoding, Input};

/// A float holds any decimal number of so many digits.
const DIGITS_SAFE: usize = 15;

/// A piece of input.
pub struct Record {
    /// Its line or row, counted from 1.
    pub line: u64,
    /// Its value, or why it has none.
    pub value: Result<Value, String>,
}

/// The records of a file.
pub struct JsonRecords {
    text: Text,
    is_list: bool,
    buffer: Vec<u8>,
}

enum Text {
    Lines(Input, u64),
    Pieces(Pieces<Input>),
}

impl JsonRecords {
    /// Opens a file.
    ///
    /// # Errors
    /// It cannot be read.
    pub fn open(path: &Path, encoding: Option<Encoding>) -> io::Result<Self> {
        let mut input = Input::open(path, encoding)?;
        let form = form_of(input.fill_buf()?);
        let is_list = matches!(form, Some(Form::List));
        let text = match form {
            None => Text::Lines(input, 0),
            Some(Form::List) => Text::Pieces(Pieces::new(input, Form::List)),
            Some(_) => Text::Pieces(Pieces::new(input, Form::Sequence)),
        };
        Ok(Self {
            text,
            is_list,
            buffer: Vec::new(),
        })
    }

    /// Whether the records are the items of a list.
    pub(crate) const fn is_list(&self) -> bool {
        self.is_list
    }

    /// How many bytes of the file have been read.
    #[must_use]
    pub fn position(&self) -> u64 {
        match &self.text {
            Text::Lines(input, _) => input.position(),
            Text::Pieces(pieces) => pieces.input().position(),
        }
    }

    /// The text of the last record.
    #[must_use]
    pub fn text(&self) -> Cow<'_, str> {
        lines::text_of(self.buffer.trim_ascii())
    }

    /// The next record; none at the end.
    ///
    /// # Errors
    /// The file cannot be read, or it is not known where the next record begins.
    pub fn read(&mut self) -> io::Result<Option<Record>> {
        self.buffer.clear();
        let line = match &mut self.text {
            Text::Lines(input, line) => return read_line(input, line, &mut self.buffer),
            Text::Pieces(pieces) => match pieces.next(&mut self.buffer, RECORD_BYTES_MAX)? {
                Ok(None) => return Ok(None),
                Ok(Some(_)) => pieces.line().saturating_sub(
                    memchr::memchr_iter(b'\n', self.buffer.trim_ascii()).count() as u64,
                ),
                Err(message) => {
                    return Err(io::Error::new(
                        io::ErrorKind::InvalidData,
                        format!("line {}: {message}", pieces.line()),
                    ));
                }
            },
        };
        Ok(Some(Record {
            line,
            value: parse(&self.buffer),
        }))
    }
}

/// Reads the next line that is not blank into `buffer`, and parses it. `line` counts the lines.
///
/// # Errors
/// The input cannot be read.
pub fn read_line(
    input: &mut impl BufRead,
    line: &mut u64,
    buffer: &mut Vec<u8>,
) -> io::Result<Option<Record>> {
    loop {
        buffer.clear();
        *line += lines::skip_empty(input, &|| false)?;
        let read = lines::read_line(input, buffer, RECORD_BYTES_MAX)?;
        if read.count == 0 {
            return Ok(None);
        }
        *line += 1;
        let value = match buffer
            .strip_prefix("\u{FEFF}".as_bytes())
            .unwrap_or(buffer)
            .trim_ascii()
        {
            _ if read.is_cut => Err(lines::too_long("line", RECORD_BYTES_MAX)),
            [] => continue,
            text => parse(text),
        };
        return Ok(Some(Record { line: *line, value }));
    }
}

/// The value of a JSON text. A number that neither an integer nor a float holds exactly becomes a string of its digits.
///
/// # Errors
/// It is no JSON.
pub fn parse(text: &[u8]) -> Result<Value, String> {
    let parsed = serde_json::from_slice(&with_inexact_quoted(text));
    parsed.map(|Exact(value)| value).map_err(|error| {
        if std::str::from_utf8(text).is_err() {
            return crate::json::NOT_UTF_8.to_owned();
        }
        // The parser counts the lines of this text, which are not those of its file.
        let message = error.to_string();
        let reason = message
            .rsplit_once(" at line ")
            .map_or(&*message, |(reason, _)| reason);
        let hint = if memchr::memmem::find(text, b"NaN").is_some() {
            "; JSON has no NaN"
        } else {
            ""
        };
        format!("not JSON: {reason}{hint}")
    })
}

/// The value of a decimal number: an integer, a float that is written with the same digits, or else the text.
#[must_use]
pub fn number(text: &str) -> Value {
    let is_integer = !text.contains(['.', 'e', 'E']);
    let digits = |text: &str| {
        let mantissa = text.split(['e', 'E']).next().unwrap_or_default();
        mantissa
            .replace(['-', '.'], "")
            .trim_matches('0')
            .to_owned()
    };
    match (text.parse::<i64>(), text.parse::<f64>()) {
        (Ok(integer), _) => Value::Int(integer),
        // Programs that print 17 digits mean a float, too.
        (_, Ok(float))
            if !is_integer
                && float.is_finite()
                && [format!("{float:e}"), format!("{float:.16e}")]
                    .iter()
                    .any(|own| digits(own) == digits(text)) =>
        {
            Value::Float(float)
        }
        _ => text.into(),
    }
}

fn with_inexact_quoted(text: &[u8]) -> Cow<'_, [u8]> {
    let (mut quoted, mut copied, mut at) = (Vec::new(), 0, 0);
    while let Some(&byte) = text.get(at) {
        let start = at;
        at += 1;
        if byte == b'"' {
            while let Some(length) = text
                .get(at..)
                .and_then(|rest| memchr::memchr2(b'"', b'\\', rest))
            {
                at += length + 1;
                if text[at - 1] == b'"' {
                    break;
                }
                at += 1;
            }
        } else if byte == b'-' || byte.is_ascii_digit() {
            at += text[at..]
                .iter()
                .take_while(|byte| byte.is_ascii_digit() || b".eE+-".contains(byte))
                .count();
            let written = &text[start..at];
            let may_round = written.len() > DIGITS_SAFE
                || written.iter().any(|byte| byte.eq_ignore_ascii_case(&b'e'));
            if may_round
                && std::str::from_utf8(written).is_ok_and(|it| {
                    it.parse::<f64>().is_ok() && matches!(number(it), Value::String(_))
                })
            {
                quoted.extend([&text[copied..start], b"\"", written, b"\""].concat());
                copied = at;
            }
        }
    }
    match copied {
        0 => Cow::Borrowed(text),
        _ => Cow::Owned([&quoted, &text[copied..]].concat()),
    }
}

/// The fields of a record as properties can hold them: `{a: {b: 1}}` has the field `a_b`, and a list of maps is JSON text.
#[must_use]
pub fn flatten(record: &Map) -> Map {
    fn add(prefix: &str, fields: &Map, flat: &mut Map) {
        // A field of that very name comes before a nested one, which then keeps the dot.
        for (key, value) in fields
            .iter()
            .filter(|(_, value)| !matches!(value, Value::Map(_)))
        {
            let mut name: Arc<str> = if prefix.is_empty() {
                key.clone()
            } else {
                format!("{}_{key}", prefix.replace('.', "_")).into()
            };
            if flat.contains_key(&name) {
                name = format!("{prefix}.{key}").into();
            }
            let is_storable = value.is_null() || value.is_storable();
            flat.insert(
                name,
                if is_storable {
                    value.clone()
                } else {
                    Value::string(crate::json::write(value).to_string())
                },
            );
        }
        for (key, value) in fields {
            if let Value::Map(inner) = value {
                add(
                    &if prefix.is_empty() {
                        key.to_string()
                    } else {
                        format!("{prefix}.{key}")
                    },
                    inner,
                    flat,
                );
            }
        }
    }
    let mut flat = Map::new();
    add("", record, &mut flat);
    flat
}

struct Exact(Value);

impl<'t> Deserialize<'t> for Exact {
    fn deserialize<D: Deserializer<'t>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(ValueVisitor).map(Self)
    }
}

#[derive(Deserialize)]
struct Key<'t>(#[serde(borrow)] Cow<'t, str>);

struct ValueVisitor;

impl<'t> Visitor<'t> for ValueVisitor {
    type Value = Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("JSON")
    }

    fn visit_unit<E>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }

    fn visit_bool<E>(self, truth: bool) -> Result<Value, E> {
        Ok(Value::Bool(truth))
    }

    fn visit_i64<E>(self, integer: i64) -> Result<Value, E> {
        Ok(Value::Int(integer))
    }

    fn visit_u64<E>(self, integer: u64) -> Result<Value, E> {
        Ok(i64::try_from(integer).map_or_else(|_| Value::string(integer.to_string()), Value::Int))
    }

    fn visit_f64<E>(self, float: f64) -> Result<Value, E> {
        Ok(Value::Float(float))
    }

    fn visit_str<E>(self, text: &str) -> Result<Value, E> {
        Ok(text.into())
    }

    fn visit_seq<A: SeqAccess<'t>>(self, mut items: A) -> Result<Value, A::Error> {
        let mut list = Vec::new();
        while let Some(Exact(item)) = items.next_element()? {
            list.push(item);
        }
        Ok(Value::list(list))
    }

    fn visit_map<A: MapAccess<'t>>(self, mut entries: A) -> Result<Value, A::Error> {
        let mut map = Map::new();
        while let Some((Key(key), Exact(value))) = entries.next_entry()? {
            map.insert(key.as_ref().into(), value);
        }
        Ok(Value::Map(Arc::new(map)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_number_is_rounded() {
        for (text, value) in [
            ("9007199254740993", Value::Int(9_007_199_254_740_993)),
            ("9223372036854775808", "9223372036854775808".into()),
            (
                "12345678901234567890.0123456789",
                "12345678901234567890.0123456789".into(),
            ),
            ("0.30000000000000004", Value::Float(0.1 + 0.2)),
            ("0.10000000000000001", Value::Float(0.1)),
            ("1.50000000000000000000", Value::Float(1.5)),
            ("-1e400", "-1e400".into()),
            ("1e-400", "1e-400".into()),
            ("2E3", Value::Float(2000.0)),
        ] {
            let read = parse(format!(r#"{{"a\"1e999": [{text}], "b": "\\"}}"#).as_bytes()).unwrap();
            assert!(
                read.same(&Value::map([
                    ("a\"1e999", Value::list([value])),
                    ("b", "\\".into())
                ])),
                "{text}: {read}"
            );
        }
        assert!(parse(b"[1e999999-, \"").is_err());
    }

    #[test]
    fn flattening_loses_no_field() {
        let Ok(Value::Map(record)) =
            parse(br#"{"a": {"b": 1, "c": {"d": [{"e": 2}]}}, "a_b": 3, "l": [1, null]}"#)
        else {
            panic!("a map");
        };
        let wanted = Value::map([
            ("a.b", Value::Int(1)),
            ("a_b", Value::Int(3)),
            ("a_c_d", r#"[{"e":2}]"#.into()),
            ("l", "[1,null]".into()),
        ]);
        assert_eq!(Value::Map(Arc::new(flatten(&record))), wanted);
    }
}
