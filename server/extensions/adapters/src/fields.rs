//! The fields that a manifest declares for a stream. A value is converted only if it can be converted back.

use std::collections::BTreeMap;
use std::sync::Arc;

use retrograph_graph::value::{Map, Value};
use retrograph_ingest::parse_text;
use serde::Deserialize;

/// The declared fields of a stream, by name.
pub(crate) type Fields = BTreeMap<String, Field>;

/// The type of a field.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum FieldType {
    Integer,
    Date,
    DateTime,
    LocalDateTime,
    Any,
}

/// A declaration such as `date`, or `date?` for a field that an input may lack.
#[derive(Clone, Copy, Deserialize)]
#[serde(try_from = "String")]
pub(crate) struct Field {
    pub field_type: FieldType,
    pub is_optional: bool,
}

impl TryFrom<String> for Field {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        let name = text.strip_suffix('?').unwrap_or(&text);
        let field_type = FieldType::ALL.into_iter().find(|it| it.name() == name);
        let field_type = field_type.ok_or_else(|| {
            let names = FieldType::ALL.map(FieldType::name).join(", ");
            format!("`{text}` is no type of a field; the types are {names}")
        })?;
        Ok(Self {
            field_type,
            is_optional: name != text,
        })
    }
}

impl FieldType {
    /// All types. `Any` is last, because every value fits it.
    pub const ALL: [Self; 5] = [
        Self::Integer,
        Self::Date,
        Self::DateTime,
        Self::LocalDateTime,
        Self::Any,
    ];

    pub const fn name(self) -> &'static str {
        match self {
            Self::Integer => "integer",
            Self::Date => "date",
            Self::DateTime => "datetime",
            Self::LocalDateTime => "localdatetime",
            Self::Any => "any",
        }
    }

    /// The value as this type, or none if that would add, drop or change anything.
    pub fn convert(self, value: &Value) -> Option<Value> {
        let text = match (self, value) {
            (Self::Any, _)
            | (_, Value::Null)
            | (Self::Integer, Value::Int(_))
            | (Self::Date, Value::Date(_))
            | (Self::DateTime, Value::DateTime(_))
            | (Self::LocalDateTime, Value::LocalDateTime(_)) => return Some(value.clone()),
            (_, Value::String(text)) => &**text,
            _ => return None,
        };
        let has_day = matches!(text.as_bytes().get(4..10), Some([b'-', _, _, b'-', _, _]));
        let time = text.get(10..).and_then(|rest| rest.strip_prefix('T'));
        let has_zone = time.map(|time| time.contains(['Z', '+', '-', '[']));
        let fits = match self {
            _ if text.is_empty() => return Some(Value::Null),
            Self::Integer => text.parse::<i64>().is_ok_and(|it| it.to_string() == text),
            Self::Date => has_day && text.len() == 10,
            Self::DateTime => has_day && has_zone == Some(true),
            Self::LocalDateTime | Self::Any => has_day && has_zone == Some(false),
        };
        fits.then(|| parse_text(self.name(), text).ok()).flatten()
    }
}

/// Gives the fields of a record their declared types, or says which value does not fit.
pub(crate) fn convert(fields: &Fields, record: &mut Arc<Map>) -> Result<(), String> {
    for (name, Field { field_type, .. }) in fields {
        if *field_type != FieldType::Any
            && let Some(value) = Arc::make_mut(record).get_mut(name.as_str())
        {
            *value = field_type.convert(value).ok_or_else(|| {
                format!(
                    "the field `{name}` is declared as {}, which cannot hold {value} unchanged; \
                     to keep such values as they are, declare it as \"any\" in adapter.toml",
                    field_type.name()
                )
            })?;
        }
    }
    Ok(())
}
