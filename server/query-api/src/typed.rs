//! Reads parameters of the form `{"$type": "Integer", "_value": "39"}`.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use retrograph_bolt::{Map, Value};

use crate::scalar;

/// The value that a typed JSON object stands for.
pub(crate) fn read(json: Value) -> Result<Value, String> {
    let Value::Map(mut fields) = json else {
        let found = json.type_name();
        return Err(format!(
            "expected an object with `$type` and `_value`, found {found}"
        ));
    };
    let Some(Value::String(name)) = fields.remove("$type") else {
        return Err("`$type` is missing".to_owned());
    };
    let value = fields.remove("_value").unwrap_or_default();
    let unreadable = |text: &str| format!("`{text:.80}` is not a value of the type {name}");
    Ok(match (name.as_str(), value) {
        ("Null", Value::Null) => Value::Null,
        ("Boolean", value @ Value::Bool(_))
        | ("Integer", value @ Value::Int(_))
        | ("Float", value @ Value::Float(_))
        | ("String", value @ Value::String(_)) => value,
        ("Float", Value::Int(int)) => Value::Float(int as f64),
        ("Boolean", Value::String(text)) => {
            Value::Bool(text.parse().map_err(|_| unreadable(&text))?)
        }
        ("Integer", Value::String(text)) => {
            Value::Int(text.parse().map_err(|_| unreadable(&text))?)
        }
        ("Float", Value::String(text)) => {
            Value::Float(text.parse().map_err(|_| unreadable(&text))?)
        }
        ("Base64", Value::String(text)) => {
            Value::Bytes(STANDARD.decode(&text).map_err(|_| unreadable(&text))?)
        }
        ("List", Value::List(items)) => {
            Value::List(items.into_iter().map(read).collect::<Result<_, _>>()?)
        }
        ("Map", Value::Map(entries)) => Value::Map(read_entries(entries)?),
        ("Vector", Value::Map(fields)) => {
            vector(fields).ok_or("expected a list of numbers as `coordinates`")?
        }
        (_, Value::String(text)) => Value::structure(scalar::parse(&name, &text)?),
        (_, other) => {
            let found = other.type_name();
            return Err(format!(
                "a parameter cannot have the type `{name:.80}` with {found} as its value"
            ));
        }
    })
}

/// A vector becomes a list of floats, as over Bolt 5.
fn vector(mut fields: Map) -> Option<Value> {
    let Value::List(coordinates) = fields.remove("coordinates")? else {
        return None;
    };
    let floats = coordinates.into_iter().map(|coordinate| match coordinate {
        Value::String(text) => text.parse().ok().map(Value::Float),
        _ => None,
    });
    floats.collect::<Option<_>>().map(Value::List)
}

/// Reads each value of a map. An error names its key.
pub(crate) fn read_entries(entries: Map) -> Result<Map, String> {
    let entries = entries.into_iter().map(|(key, value)| match read(value) {
        Ok(value) => Ok((key, value)),
        Err(problem) => Err(format!("`{key:.80}`: {problem}")),
    });
    entries.collect()
}

/// Whether a JSON value has the form of a typed one.
pub(crate) fn is_typed(json: &Value) -> bool {
    matches!(json, Value::Map(fields) if fields.contains_key("$type"))
}
