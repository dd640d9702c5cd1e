//! Values as JSON, both ways: in JSON Lines, in parameters and in results.
//!
//! Null, booleans, numbers, strings, lists and maps are what they are in JSON. Everything else is an
//! object with one key that begins with `$`:
//!
//! ```text
//! {"$date": "2026-01-10"}   $time  $localtime  $datetime  $localdatetime  $duration
//! {"$bytes": "00ff"}        hexadecimal
//! {"$float": "NaN"}         NaN, Infinity, -Infinity
//! {"$point": {"x": 5.3, "y": 60.4, "srid": 4326}}
//! {"$vector": [0.5, 1.0]}   of 64-bit floats; {"$vector32": […]} of 32-bit ones
//! {"$map": {…}}             a map with a key that begins with `$`
//! ```

use std::sync::Arc;

use retrograph_engine::functions::point_of;
use retrograph_engine::output::element_id;
use retrograph_graph::value::temporal::Duration;
use retrograph_graph::value::{Value, Vector};
use serde::Deserialize;
use serde_json::{Map, Number, Value as Json, json};

use crate::reading::time::{self, Custom};

/// What is said of JSON that has bytes which are no UTF-8. Queries and taps have no option for the encoding.
pub(crate) const NOT_UTF_8: &str =
    "it is not UTF-8; convert it, or name the encoding of an imported file with --encoding";

/// Why a text is not read as JSON.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ParseError {
    /// It is none.
    #[error("not JSON: {message}")]
    NotJson {
        /// What is wrong.
        message: String,
        /// Where, in bytes from 1; 0 if unknown.
        column: usize,
    },
    /// An integer is too large, and would become a float.
    #[error("{number} does not fit into 64 bits")]
    TooLarge {
        /// The integer as written.
        number: String,
        /// Where, in bytes from 1.
        column: usize,
    },
}

/// Reads a text of JSON. Integers are those of 64 bits: a longer one is an error, never a float.
///
/// # Errors
/// See [`ParseError`].
pub fn parse(text: &[u8]) -> Result<Json, ParseError> {
    parse_as(text)
}

/// The same into any type that takes all JSON.
pub(crate) fn parse_as<'t, T: Deserialize<'t>>(text: &'t [u8]) -> Result<T, ParseError> {
    let json = serde_json::from_slice(text).map_err(|error| ParseError::NotJson {
        message: std::str::from_utf8(text)
            .map_or_else(|_| NOT_UTF_8.to_owned(), |_| error.to_string()),
        column: error.column(),
    })?;
    match oversized_integer(text) {
        None => Ok(json),
        Some((at, number)) => Err(ParseError::TooLarge {
            number: String::from_utf8_lossy(number).into_owned(),
            column: at + 1,
        }),
    }
}

/// The same text with `NaN`, `Infinity` and `-Infinity`, which Python and others write though JSON has no
/// such numbers, in the form that [`read`] takes; none if it has none of them.
pub(crate) fn with_spelled_floats(text: &[u8]) -> Option<Vec<u8>> {
    const NAMES: [&str; 3] = ["NaN", "Infinity", "-Infinity"];
    let mut spelled = Vec::with_capacity(text.len() + 32);
    let (mut at, mut is_text, mut is_found) = (0, false, false);
    while let Some(&byte) = text.get(at) {
        let mut names = NAMES.iter();
        let name = names.find(|name| !is_text && text[at..].starts_with(name.as_bytes()));
        if let Some(name) = name {
            spelled.extend_from_slice(format!("{{\"$float\":\"{name}\"}}").as_bytes());
            at += name.len();
            is_found = true;
            continue;
        }
        is_text ^= byte == b'"';
        // What is escaped does not end a text.
        let count = 1 + usize::from(is_text && byte == b'\\' && at + 1 < text.len());
        spelled.extend_from_slice(&text[at..at + count]);
        at += count;
    }
    is_found.then_some(spelled)
}

/// The first integer of a text of JSON that does not fit into 64 bits, and where it stands.
fn oversized_integer(text: &[u8]) -> Option<(usize, &[u8])> {
    const DIGITS_SAFE: usize = 18;
    // A longer number fills one of these pieces, wherever it begins.
    let (pieces, _) = text.as_chunks::<{ DIGITS_SAFE / 2 + 1 }>();
    pieces
        .iter()
        .find(|piece| piece.iter().all(u8::is_ascii_digit))?;
    let mut at = 0;
    while let Some(&byte) = text.get(at) {
        let start = at;
        at += 1;
        if byte == b'"' {
            while let Some(&within) = text.get(at) {
                at += 1 + usize::from(within == b'\\');
                if within == b'"' {
                    break;
                }
            }
        } else if byte == b'-' || byte.is_ascii_digit() {
            let of_number = |byte: &&u8| byte.is_ascii_digit() || b".eE+-".contains(byte);
            at += text[at..].iter().take_while(of_number).count();
            let number = &text[start..at];
            let is_integer = !number.iter().any(|byte| b".eE".contains(byte));
            if number.len() > DIGITS_SAFE && is_integer {
                let fits = std::str::from_utf8(number).is_ok_and(|n| n.parse::<i64>().is_ok());
                if !fits {
                    return Some((start, number));
                }
            }
        }
    }
    None
}

/// A map as JSON.
fn object<'m>(members: impl Iterator<Item = (&'m Arc<str>, Json)>) -> Json {
    let members: Map<String, Json> = members.map(|(key, json)| (key.to_string(), json)).collect();
    if members.keys().any(|key| key.starts_with('$')) {
        return json!({ "$map": members });
    }
    Json::Object(members)
}

/// A value as JSON; of an element, which only its view can spell out, the id.
pub fn write(value: &Value) -> Json {
    let typed = |kind: &str| json!({ kind: value.to_string() });
    match value {
        Value::Null => Json::Null,
        Value::Bool(bool) => Json::Bool(*bool),
        Value::Int(int) => Json::Number((*int).into()),
        Value::Float(float) => {
            Number::from_f64(*float).map_or_else(|| typed("$float"), Json::Number)
        }
        Value::String(text) => Json::from(&**text),
        Value::Bytes(bytes) => {
            let hexadecimal: String = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
            json!({ "$bytes": hexadecimal })
        }
        Value::List(items) => Json::Array(items.iter().map(write).collect()),
        Value::Map(map) => object(map.iter().map(|(key, value)| (key, write(value)))),
        Value::Date(_) => typed("$date"),
        Value::LocalTime(_) => typed("$localtime"),
        Value::Time(_) => typed("$time"),
        Value::LocalDateTime(_) => typed("$localdatetime"),
        Value::DateTime(_) => typed("$datetime"),
        Value::Duration(_) => typed("$duration"),
        Value::Point(point) => {
            let named = ["x", "y", "z"].into_iter().zip(point.coordinates);
            let mut fields: Map<String, Json> = named
                .take(usize::from(point.dimensions))
                .map(|(name, coordinate)| (name.to_owned(), json!(coordinate)))
                .collect();
            fields.insert("srid".to_owned(), json!(point.srid));
            json!({ "$point": fields })
        }
        Value::Vector(vector) => match &**vector {
            Vector::F32(items) => {
                json!({ "$vector": floats(items.iter().copied().map(f64::from)) })
            }
            Vector::F64(items) => json!({ "$vector": floats(items.iter().copied()) }),
        },
        Value::Sealed(sealed) => json!({ "$sealed": { "key": sealed.key_id } }),
        Value::Node(node) => json!({ "$node": element_id(node.id.into()) }),
        Value::Relationship(of) => json!({ "$relationship": element_id(of.id.into()) }),
        Value::Path(_) => json!({ "$path": value.to_string() }),
    }
}

/// The value of a property as JSON from which [`read_property`] makes the same: of a vector also whether
/// its floats have 32 bits, which results do not say.
pub fn write_property(value: &Value) -> Json {
    if let Value::Vector(vector) = value
        && let Vector::F32(items) = &**vector
    {
        return json!({ "$vector32": floats(items.iter().copied().map(short)) });
    }
    write(value)
}

fn floats(items: impl Iterator<Item = f64>) -> Json {
    Json::Array(items.map(|item| write(&Value::Float(item))).collect())
}

/// The float of 64 bits with the fewest digits that becomes this one of 32 bits again.
fn short(item: f32) -> f64 {
    let exact = f64::from(item);
    let short = item.to_string().parse().unwrap_or(exact);
    #[allow(clippy::cast_possible_truncation)]
    let is_same = (short as f32).to_bits() == item.to_bits();
    if is_same { short } else { exact }
}

/// The value of a property from JSON. A map can be none, so that one of coordinates and their reference
/// system, as APOC writes points, is a point.
///
/// # Errors
/// What is no value, and why.
pub fn read_property(json: &Json) -> Result<Value, String> {
    let value = match json {
        Json::Object(members) if is_point(members) => {
            let known = members.iter().filter(|(_, json)| !json.is_null());
            let members: Map<String, Json> = known
                .map(|(key, json)| (key.clone(), json.clone()))
                .collect();
            return read_point(&Json::Object(members));
        }
        Json::Array(items) => {
            let items = items.iter().map(read_property);
            Value::from(items.collect::<Result<Vec<_>, _>>()?)
        }
        json => read(json)?,
    };
    match &value {
        _ if value.is_null() || value.is_storable() => Ok(value),
        Value::List(items) if items.iter().any(Value::is_null) => {
            Err("a list in a property cannot hold null".to_owned())
        }
        Value::List(_) => Err("a list in a property holds neither lists nor maps".to_owned()),
        value => Err(format!("a property cannot be a {}", value.type_name())),
    }
}

fn is_point(members: &Map<String, Json>) -> bool {
    const KEYS: [&str; 8] = [
        "crs",
        "srid",
        "x",
        "y",
        "z",
        "latitude",
        "longitude",
        "height",
    ];
    let has = |key: &str| members.get(key).is_some_and(|json| !json.is_null());
    members.keys().all(|key| KEYS.contains(&key.as_str()))
        && (has("crs") || has("srid") || (has("latitude") && has("longitude")))
}

/// A value from JSON. Elements cannot be given.
///
/// # Errors
/// What is no value, and why.
pub fn read(json: &Json) -> Result<Value, String> {
    Ok(match json {
        Json::Null => Value::Null,
        Json::Bool(bool) => Value::Bool(*bool),
        Json::Number(number) => match (number.as_i64(), number.as_f64()) {
            (Some(int), _) => Value::Int(int),
            (None, Some(float)) if !number.is_u64() => Value::Float(float),
            _ => return Err(format!("{number} does not fit into 64 bits")),
        },
        Json::String(text) => Value::from(text.as_str()),
        Json::Array(items) => Value::from(items.iter().map(read).collect::<Result<Vec<_>, _>>()?),
        Json::Object(members) => {
            if members.len() == 1
                && let Some((kind, json)) = members.iter().next()
                && kind.starts_with('$')
            {
                return read_typed(kind, json);
            }
            read_map(members)?
        }
    })
}

fn read_map(members: &Map<String, Json>) -> Result<Value, String> {
    let entries = members
        .iter()
        .map(|(key, json)| Ok((key.as_str(), read(json)?)));
    Ok(Value::map(entries.collect::<Result<Vec<_>, String>>()?))
}

fn read_typed(kind: &str, json: &Json) -> Result<Value, String> {
    match (kind, json) {
        ("$map", Json::Object(members)) => read_map(members),
        ("$point", json) => read_point(json),
        ("$vector" | "$vector32", Json::Array(items)) => {
            let float = |item: &Json| match read(item) {
                Ok(Value::Float(float)) => Some(float),
                Ok(Value::Int(_)) => item.as_f64(),
                _ => None,
            };
            let items: Option<Vec<f64>> = items.iter().map(float).collect();
            let items = items.ok_or_else(|| format!("a {kind} holds numbers only"))?;
            #[allow(clippy::cast_possible_truncation)]
            let vector = match kind {
                "$vector" => Vector::F64(items),
                _ => Vector::F32(items.into_iter().map(|item| item as f32).collect()),
            };
            Ok(Value::Vector(Arc::new(vector)))
        }
        (kind, Json::String(text)) => read_text(kind, text),
        (kind, json) => Err(format!("{{\"{kind}\": {json}}} is no value")),
    }
}

fn read_text(kind: &str, text: &str) -> Result<Value, String> {
    let custom = Custom::default();
    let parsed = match kind {
        "$date" => time::date(text, &custom).map(Value::from),
        "$localtime" => time::local_time(text).map(Value::from),
        "$time" => time::time(text, &custom).map(Value::from),
        "$localdatetime" => time::local_date_time(text, &custom).map(Value::from),
        "$datetime" => time::date_time(text, &custom).map(Value::from),
        "$duration" => Duration::parse(text)
            .map(Value::from)
            .map_err(|error| Some(error.to_string())),
        "$bytes" => {
            return hexadecimal(text)
                .map(|bytes| Value::Bytes(bytes.into()))
                .ok_or_else(|| format!("`{text}` is not hexadecimal"));
        }
        "$float" => match text {
            "NaN" => return Ok(Value::Float(f64::NAN)),
            "Infinity" => return Ok(Value::Float(f64::INFINITY)),
            "-Infinity" => return Ok(Value::Float(f64::NEG_INFINITY)),
            _ => return Err(format!("`{text}` is not NaN, Infinity or -Infinity")),
        },
        _ => {
            return Err(format!(
                "`{kind}` is no type of value; known are $date, $time, $localtime, $datetime, \
                 $localdatetime, $duration, $bytes, $float, $point, $vector, $vector32, $map"
            ));
        }
    };
    parsed.map_err(|hint| {
        let hint = hint.map(|hint| format!(": {hint}"));
        format!("`{text}` is no {}{}", &kind[1..], hint.unwrap_or_default())
    })
}

fn read_point(json: &Json) -> Result<Value, String> {
    let fields = json
        .as_object()
        .ok_or("a $point is an object such as {\"x\": 1.0, \"y\": 2.0}")?;
    let map = fields
        .iter()
        .map(|(name, json)| Ok((name.as_str().into(), read(json)?)))
        .collect::<Result<_, String>>()?;
    point_of(&map).map_err(|error| error.to_string())
}

/// Bytes written as digits, two for each.
#[must_use]
pub fn hexadecimal(text: &str) -> Option<Vec<u8>> {
    if !text.len().is_multiple_of(2) || !text.is_ascii() {
        return None;
    }
    (0..text.len() / 2)
        .map(|at| digits(&text[at * 2..at * 2 + 2]))
        .collect()
}

/// `from_str_radix` alone would take a sign.
fn digits(text: &str) -> Option<u8> {
    let is_number = text.bytes().all(|byte| byte.is_ascii_hexdigit());
    u8::from_str_radix(text, 16).ok().filter(|_| is_number)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_integer_that_is_too_large_is_found_wherever_it_stands() {
        for width in 19..45 {
            for number in ["9223372036854775808", "-9223372036854775809"] {
                let found = parse(format!("{number:>width$}").as_bytes());
                assert!(matches!(found, Err(ParseError::TooLarge { .. })));
            }
        }
    }

    /// What is printed can be given as a parameter again.
    #[test]
    fn values_come_back() {
        for text in [
            "null",
            "true",
            "-7",
            "1.5",
            "\"it's\"",
            "[1,[2,null]]",
            r#"{"a":1,"b":{"c":[]}}"#,
            r#"{"$date":"2026-01-10"}"#,
            r#"{"$time":"12:00+01:00"}"#,
            r#"{"$localtime":"12:00:00.5"}"#,
            r#"{"$datetime":"2026-01-10T12:00Z"}"#,
            r#"{"$localdatetime":"2026-01-10T12:00"}"#,
            r#"{"$duration":"P1M2DT3S"}"#,
            r#"{"$bytes":"00ff"}"#,
            r#"{"$float":"-Infinity"}"#,
            r#"{"$point":{"x":1.0,"y":2.0,"srid":7203}}"#,
            r#"{"$vector":[0.5,1.0,{"$float":"NaN"}]}"#,
            r#"{"$vector32":[1.5,2.25,0.1]}"#,
            "-953808.5579095037",
            "9223372036854775807",
            "5e-324",
            r#"{"$map":{"$date":1}}"#,
        ] {
            let json: Json = serde_json::from_str(text).expect("the test writes JSON");
            let value = read(&json).unwrap_or_else(|error| panic!("{text}: {error}"));
            assert_eq!(write_property(&value).to_string(), text);
        }
    }

    #[test]
    fn what_is_no_value_is_refused() {
        for text in [
            "9223372036854775808",
            "18446744073709551615",
            r#"{"$date":"2026-13-10"}"#,
            r#"{"$date":3}"#,
            r#"{"$bytes":"0"}"#,
            r#"{"$bytes":"+1"}"#,
            r#"{"$node":"n:1"}"#,
            r#"{"$point":{"srid":4326,"x":1}}"#,
        ] {
            let json: Json = serde_json::from_str(text).expect("the test writes JSON");
            assert!(read(&json).is_err(), "{text}");
        }
    }

    #[test]
    fn an_integer_beyond_64_bits_never_becomes_a_float() {
        for text in [
            "18446744073709551616",
            "[1.5,-9223372036854775809]",
            r#"{"a":99999999999999999999}"#,
        ] {
            let error = parse(text.as_bytes()).unwrap_err();
            assert!(
                matches!(error, ParseError::TooLarge { .. }),
                "{text}: {error}"
            );
        }
        for text in [
            r#"["99999999999999999999","a\\","\"99999999999999999999"]"#,
            "1e30",
            "123456789012345678.5",
            "-9223372036854775808",
        ] {
            assert!(parse(text.as_bytes()).is_ok(), "{text}");
        }
    }

    #[test]
    fn numbers_that_json_does_not_have_are_spelled_out() {
        let spelled = |text: &str| {
            let spelled = with_spelled_floats(text.as_bytes());
            spelled.map(|text| String::from_utf8(text).unwrap())
        };
        assert_eq!(
            spelled(r#"{"NaN":[NaN,-Infinity],"a\\":"\"NaN"}"#).unwrap(),
            r#"{"NaN":[{"$float":"NaN"},{"$float":"-Infinity"}],"a\\":"\"NaN"}"#
        );
        assert_eq!(spelled(r#"{"a":"NaN"}"#), None);
    }

    #[test]
    fn a_map_of_coordinates_is_a_point_where_a_property_stands() {
        let read = |text: &str| read_property(&parse(text.as_bytes()).unwrap());
        let point = r#"{"crs":"wgs-84","latitude":13.1,"longitude":33.4,"height":null}"#;
        for text in [point.to_owned(), format!("[{point}]")] {
            let shown = read(&text).unwrap().to_string();
            assert!(shown.contains("33.4") && shown.contains("13.1"), "{shown}");
        }
        for text in [r#"{"x":1,"y":2}"#, r#"{"a":1}"#, "[1,null]", "[[1]]"] {
            assert!(read(text).is_err(), "{text}");
        }
    }
}
