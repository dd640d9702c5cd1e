//! The body of a request.

use std::time::Duration;

use retrograph_bolt::message::request::{Extra, Mode, NotificationFilter};
use retrograph_bolt::{Failure, Map, Value};

use crate::media::Format;
use crate::{json, typed};

/// What a client asks for.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct QueryRequest {
    /// The query. Requests that begin, extend or commit a transaction need none.
    pub statement: Option<String>,
    /// Its parameters.
    pub parameters: Map,
    /// The options of the transaction, without the database, which the path names.
    pub options: Extra,
    /// Whether the response reports what was changed.
    pub includes_counters: bool,
}

impl QueryRequest {
    /// Reads a body. An empty one has no statement.
    ///
    /// # Errors
    /// The body is not valid JSON, a field has the wrong type, or the values take too much memory.
    pub fn parse(body: &[u8], format: Format, memory_bytes_max: usize) -> Result<Self, Failure> {
        if body.trim_ascii().is_empty() {
            return Ok(Self::default());
        }
        let json = json::read(body, memory_bytes_max).map_err(|error| {
            Failure::invalid(format!("the body cannot be read as JSON: {error}"))
        })?;
        let Value::Map(fields) = json else {
            return Err(Failure::invalid("the body must be a JSON object"));
        };
        let mut request = Self::default();
        for (name, value) in fields {
            let set = request.set(&name, value, format);
            set.map_err(|problem| Failure::invalid(format!("field `{name:.80}`: {problem}")))?;
        }
        Ok(request)
    }

    fn set(&mut self, name: &str, value: Value, format: Format) -> Result<(), String> {
        match name {
            _ if value == Value::Null => {}
            "statement" => self.statement = Some(text(value)?).filter(|it| !it.trim().is_empty()),
            "parameters" => {
                self.parameters = match format {
                    Format::Plain => object(value)?,
                    Format::Typed => typed::read_entries(object(value)?)?,
                }
            }
            "txMetadata" => self.options.metadata = metadata(object(value)?, format)?,
            "includeCounters" => {
                let Value::Bool(is_wanted) = value else {
                    return Err(expected("true or false", &value));
                };
                self.includes_counters = is_wanted;
            }
            "accessMode" => {
                self.options.mode = match text(value)?.to_ascii_lowercase().as_str() {
                    "read" => Mode::Read,
                    "write" => Mode::Write,
                    _ => return Err("expected \"Read\" or \"Write\"".to_owned()),
                }
            }
            "bookmarks" => self.options.bookmarks = texts(value)?,
            "notificationsFilter" => self.options.notifications = filter(object(value)?)?,
            "impersonatedUser" => {
                self.options.impersonated = Some(text(value)?).filter(|user| !user.is_empty());
            }
            "maxExecutionTime" => self.options.timeout = timeout(&value)?,
            // Neo4j accepts this field, and it has no effect there.
            "txType" => {}
            _ => return Err("there is no such field".to_owned()),
        }
        Ok(())
    }
}

fn expected(what: &str, found: &Value) -> String {
    format!("expected {what}, found {}", found.type_name())
}

fn text(value: Value) -> Result<String, String> {
    match value {
        Value::String(text) => Ok(text),
        other => Err(expected("a string", &other)),
    }
}

fn texts(value: Value) -> Result<Vec<String>, String> {
    match value {
        Value::List(items) => items.into_iter().map(text).collect(),
        other => Err(expected("a list of strings", &other)),
    }
}

fn object(value: Value) -> Result<Map, String> {
    match value {
        Value::Map(map) => Ok(map),
        other => Err(expected("an object", &other)),
    }
}

fn filter(mut fields: Map) -> Result<NotificationFilter, String> {
    let mut field = |name| fields.remove(name).filter(|value| *value != Value::Null);
    let severity_min = field("minimumSeverityLevel").map(text).transpose()?;
    if !matches!(
        severity_min.as_deref(),
        None | Some("OFF" | "WARNING" | "INFORMATION")
    ) {
        return Err("`minimumSeverityLevel` must be OFF, WARNING or INFORMATION".to_owned());
    }
    Ok(NotificationFilter {
        severity_min,
        disabled: field("disabledCategories").map(texts).transpose()?,
    })
}

/// Clients of the typed format send metadata with and without types.
fn metadata(entries: Map, format: Format) -> Result<Map, String> {
    let has_type = |value: &Value| format == Format::Typed && typed::is_typed(value);
    let (typed, mut plain): (Map, Map) =
        entries.into_iter().partition(|(_, value)| has_type(value));
    plain.extend(typed::read_entries(typed)?);
    Ok(plain)
}

/// A number of seconds, where zero means no limit of the client's own.
fn timeout(value: &Value) -> Result<Option<Duration>, String> {
    let seconds = match *value {
        Value::Int(int) => int as f64,
        Value::Float(float) => float,
        _ => return Err(expected("a number of seconds", value)),
    };
    // Bolt counts milliseconds in 64 signed bits.
    let milliseconds = (seconds * 1e3).ceil() as i64;
    match u64::try_from(milliseconds) {
        Ok(0) if seconds >= 0.0 => Ok(None),
        Ok(milliseconds @ 1..) => Ok(Some(Duration::from_millis(milliseconds))),
        _ => Err("the number of seconds is negative".to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use retrograph_bolt::value::map;

    use super::*;

    fn parse(body: &str, format: Format) -> Result<QueryRequest, String> {
        QueryRequest::parse(body.as_bytes(), format, 1 << 20).map_err(|failure| failure.message)
    }

    #[test]
    fn all_fields_are_read_after_a_byte_order_mark() {
        let body = r#"{"statement": "RETURN $a", "parameters": {"a": {"$type": "Integer", "_value": "9007199254740993"}},
            "accessMode": "READ", "bookmarks": ["b"], "impersonatedUser": "ana", "maxExecutionTime": 1.5,
            "includeCounters": true, "notificationsFilter": null,
            "txMetadata": {"as_of": 4, "receipt": {"$type": "Boolean", "_value": true}}}"#;
        let expected = QueryRequest {
            statement: Some("RETURN $a".to_owned()),
            parameters: map([("a", 9_007_199_254_740_993)]),
            options: Extra {
                mode: Mode::Read,
                bookmarks: vec!["b".to_owned()],
                impersonated: Some("ana".to_owned()),
                timeout: Some(Duration::from_millis(1_500)),
                metadata: map([("as_of", Value::Int(4)), ("receipt", true.into())]),
                ..Extra::default()
            },
            includes_counters: true,
        };
        assert_eq!(
            parse(&format!("\u{feff}{body}"), Format::Typed),
            Ok(expected)
        );
    }

    #[test]
    fn an_error_names_its_cause() {
        let deep = format!(r#"{{"parameters": {{"a": {}"#, "[".repeat(100_000));
        let wide = format!(r#"{{"parameters": {{"a": [{}0]}}}}"#, "0,".repeat(100_000));
        let parameter = |json: &str| format!(r#"{{"parameters": {{"a": {json}}}}}"#);
        for (body, cause) in [
            ("{", "EOF while parsing"),
            ("[]", "must be a JSON object"),
            ("{} {}", "trailing characters"),
            (r#"{"statement": 1}"#, "`statement`: expected a string"),
            (r#"{"accessMode": "both"}"#, "`accessMode`"),
            (r#"{"asOf": 4}"#, "`asOf`: there is no such field"),
            (r#"{"maxExecutionTime": -0.0001}"#, "negative"),
            (&parameter("9223372036854775808"), "does not fit"),
            (
                &parameter(r#"["\\", -99999999999999999999]"#),
                "does not fit",
            ),
            (
                &parameter(r#"{"$type": "Time", "_value": "12:00"}"#),
                "needs an offset",
            ),
            (
                &parameter(r#"{"$type": "OffsetDateTime", "_value": "2024-01-05T12:00"}"#),
                "needs an offset",
            ),
            (
                &parameter(r#"{"$type": "ZonedDateTime", "_value": "2024-01-05T12:00Z"}"#),
                "needs a zone",
            ),
            (&parameter("1"), "`a`: expected an object with `$type`"),
            (&parameter(r#"{"$type": "Date", "_value": "soon"}"#), "soon"),
            (&parameter(r#"{"$type": "Node", "_value": {}}"#), "`Node`"),
            (&deep, "recursion limit"),
            (&wide, "bolt.message_memory_max"),
        ] {
            let message = parse(body, Format::Typed).expect_err(cause);
            assert!(message.contains(cause), "{message}");
        }
    }
}
