//! The rules by which a merge decides between the values that several elements have for one property.

use retrograph_graph::value::{Map, Value};

use crate::base::error::{QueryError, RuntimeError};
use crate::functions::apoc::list_of;
use crate::functions::regex;

/// The value of a property that both the element so far and the next one have.
pub(super) fn merged(
    config: &Map,
    is_relationship: bool,
    key: &str,
    [own, next]: [&Value; 2],
) -> Result<Value, QueryError> {
    let rule = match config.get("properties") {
        None | Some(Value::Null) if is_relationship => "combine",
        Some(Value::String(rule)) => rule,
        Some(Value::Map(rules)) => {
            let mut found = "overwrite";
            for (pattern, rule) in rules.iter() {
                if let Value::String(rule) = rule
                    && (**pattern == *key || regex::is_match(key, pattern)?)
                {
                    found = rule;
                    if &**pattern != ".*" {
                        break;
                    }
                }
            }
            found
        }
        _ => "overwrite",
    };
    match rule {
        "discard" => Ok(own.clone()),
        "combine" => Ok(combined(own, next, config.get("singleElementAsArray"))),
        "overwrite" | "override" => Ok(next.clone()),
        other => {
            let message = format!(
                "properties are merged by 'overwrite', 'discard' or 'combine', not by '{other}'"
            );
            Err(RuntimeError::argument(message).into())
        }
    }
}

/// The values of two properties, each once: a list if they are several.
fn combined(left: &Value, right: &Value, keeps_list: Option<&Value>) -> Value {
    let mut values: Vec<Value> = Vec::new();
    for side in [left, right] {
        let items = match side {
            Value::List(items) => items.to_vec(),
            one => vec![one.clone()],
        };
        for item in items {
            if !values.contains(&item) {
                values.push(item);
            }
        }
    }
    match values.as_slice() {
        [only] if keeps_list != Some(&Value::Bool(true)) => only.clone(),
        _ => list_of(values),
    }
}
