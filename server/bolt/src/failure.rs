//! Failures as clients are told of them.
//!
//! Clients act on the code: they retry what is transient. From 5.7 on a GQL status goes with it.

use retrograph_errors::{Class, ErrorCode, GqlStatus};

use crate::pack::Encoder;
use crate::value::{Map, Value, map};
use crate::version::Version;

/// A failure of a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    /// What clients act on.
    pub code: ErrorCode,
    /// What people read.
    pub message: String,
    /// Where the text of the query is wrong, if it is.
    pub position: Option<Position>,
}

/// A piece of a query's text, measured in characters.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Position {
    /// The line, counted from 1.
    pub line: u32,
    /// The column, counted from 1.
    pub column: u32,
    /// The characters before it.
    pub offset: u32,
    /// The characters in it.
    pub length: u32,
}

impl Position {
    /// The position as clients receive it.
    #[must_use]
    pub fn to_map(self) -> Map {
        map([
            ("line", i64::from(self.line)),
            ("column", self.column.into()),
            ("offset", self.offset.into()),
            ("length", self.length.into()),
        ])
    }

    fn of_map(position: &Map) -> Option<Self> {
        let number = |key: &str| match position.get(key)? {
            Value::Int(number) => u32::try_from(*number).ok(),
            _ => None,
        };
        Some(Self {
            line: number("line")?,
            column: number("column")?,
            offset: number("offset")?,
            length: number("length")?,
        })
    }
}

impl Failure {
    /// A failure.
    pub fn new(code: ErrorCode, message: impl Into<String>) -> Self {
        Self {
            code,
            message: message.into(),
            position: None,
        }
    }

    /// The failure that the map of a FAILURE message stands for.
    #[must_use]
    pub fn of_map(failure: &Map) -> Self {
        let text = |key: &str| match failure.get(key) {
            Some(Value::String(text)) => Some(text.as_str()),
            _ => None,
        };
        let code = text("neo4j_code").or_else(|| text("code"));
        let code = code.and_then(|code| ErrorCode::of_neo4j(code, text("gql_status")));
        let position = match failure.get("diagnostic_record") {
            Some(Value::Map(record)) => record.get("_position"),
            _ => None,
        };
        Self {
            code: code.unwrap_or(ErrorCode::Internal),
            message: text("message").unwrap_or_default().to_owned(),
            position: match position {
                Some(Value::Map(position)) => Position::of_map(position),
                _ => None,
            },
        }
    }

    /// A request that breaks the protocol.
    pub fn invalid(message: impl Into<String>) -> Self {
        Self::new(ErrorCode::InvalidRequest, message)
    }

    /// Writes the map of a FAILURE message.
    pub(crate) fn encode(&self, encoder: &mut Encoder<'_>, version: Version) {
        let code = self.code.neo4j();
        if !version.has_gql_failures() {
            encoder.map(2);
            for (key, text) in [("code", code), ("message", &*self.message)] {
                encoder.string(key);
                encoder.string(text);
            }
            return;
        }
        let GqlStatus { status, condition } = self.code.gql();
        let description = format!("error: {condition}. {}", self.message);
        encoder.map(5);
        for (key, text) in [
            ("neo4j_code", code),
            ("message", &*self.message),
            ("gql_status", status),
            ("description", &*description),
        ] {
            encoder.string(key);
            encoder.string(text);
        }
        let classification = match self.code.class() {
            Class::ClientError => "CLIENT_ERROR",
            Class::TransientError => "TRANSIENT_ERROR",
            Class::DatabaseError => "DATABASE_ERROR",
        };
        encoder.string("diagnostic_record");
        encoder.map(4 + usize::from(self.position.is_some()));
        if let Some(position) = self.position {
            encoder.string("_position");
            encoder.entries(&position.to_map(), version.dialect());
        }
        for (key, text) in [
            ("_classification", classification),
            ("OPERATION", ""),
            ("OPERATION_CODE", "0"),
            ("CURRENT_SCHEMA", "/"),
        ] {
            encoder.string(key);
            encoder.string(text);
        }
    }
}
