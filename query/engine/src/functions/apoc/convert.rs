//! `apoc.convert` and `apoc.json`: between values, and to and from JSON.

use std::sync::Arc;

use retrograph_graph::value::Value;
use serde_json::Value as Json;

use super::json::{at_path, from_json, parse, to_json};
use super::{Outcome, any, bool_at, entry, flag, list, list_of, map_from, str_at, string, wrong};
use crate::base::error::{QueryError, RuntimeError};
use crate::base::types::Type;
use crate::functions::registry::parameter;
use crate::functions::{CallContext, Function, property};

/// What a text of JSON says at the path behind it.
fn read(arguments: &[Value], text: usize, path: usize) -> Result<Option<Json>, QueryError> {
    let Some(text) = str_at(arguments, text)? else {
        return Ok(None);
    };
    match (parse(text)?, str_at(arguments, path)?) {
        (Some(json), Some(path)) if !path.is_empty() => at_path(&json, path),
        (json, _) => Ok(json),
    }
}

fn as_list(json: Option<Json>) -> Outcome {
    match json {
        None | Some(Json::Null) => Ok(Value::Null),
        Some(list @ Json::Array(_)) => from_json(&list),
        Some(other) => Err(no_such("a list", &other)),
    }
}

fn as_map(json: Option<Json>) -> Outcome {
    match json {
        None | Some(Json::Null) => Ok(Value::Null),
        Some(map @ Json::Object(_)) => from_json(&map),
        Some(other) => Err(no_such("a map", &other)),
    }
}

fn no_such(wanted: &str, found: &Json) -> QueryError {
    let found = match found {
        Json::Array(_) => "a list",
        Json::Object(_) => "a map",
        _ => "a single value",
    };
    RuntimeError::argument(format!("the JSON is {found}, not {wanted}")).into()
}

fn sorted(json: Json, ignores_case: bool) -> Json {
    match json {
        Json::Object(entries) => {
            let mut entries: Vec<(String, Json)> = entries
                .into_iter()
                .map(|(key, value)| (key, sorted(value, ignores_case)))
                .collect();
            entries.sort_by(|(left, _), (right, _)| match ignores_case {
                true => left.to_lowercase().cmp(&right.to_lowercase()),
                false => left.cmp(right),
            });
            Json::Object(entries.into_iter().collect())
        }
        Json::Array(items) => Json::Array(
            items
                .into_iter()
                .map(|item| sorted(item, ignores_case))
                .collect(),
        ),
        other => other,
    }
}

fn to_list(value: &Value) -> Value {
    match value {
        Value::Null | Value::List(_) => value.clone(),
        other => list_of([other.clone()]),
    }
}

/// The items of a list that are of a type; an error for others.
fn only(value: &Value, wanted: &str, is_one: fn(&Value) -> bool) -> Outcome {
    let Value::List(items) = to_list(value) else {
        return Ok(Value::Null);
    };
    match items.iter().find(|item| !item.is_null() && !is_one(item)) {
        Some(other) => Err(wrong(wanted, other)),
        None => Ok(Value::List(items)),
    }
}

fn is_node(value: &Value) -> bool {
    matches!(value, Value::Node(_))
}

fn is_relationship(value: &Value) -> bool {
    matches!(value, Value::Relationship(_))
}

fn property_json(
    context: &mut CallContext<'_>,
    arguments: &[Value],
) -> Result<Option<Json>, QueryError> {
    let text = property::index(context, &arguments[0], &arguments[1])?;
    let path = arguments.get(2).cloned().unwrap_or_default();
    read(&[text, path], 0, 1)
}

pub(super) fn functions() -> Vec<Function> {
    let path = || string("path");
    let options = || list("pathOptions");
    let node = || parameter("node", [Type::Node]);
    vec![
        entry(
            "apoc.convert.fromJsonList",
            "The list that a text of JSON says, at a path in it if one is given.",
            [string("list"), path(), options()],
            2,
            Type::list(),
            |_, a| as_list(read(a, 0, 1)?),
        ),
        entry(
            "apoc.convert.fromJsonMap",
            "The map that a text of JSON says, at a path in it if one is given.",
            [string("map"), path(), options()],
            2,
            Type::Map,
            |_, a| as_map(read(a, 0, 1)?),
        ),
        entry(
            "apoc.convert.getJsonProperty",
            "What the JSON in a property of a node says, at a path in it if one is given.",
            [node(), string("key"), path(), options()],
            2,
            Type::Any,
            |context, a| {
                property_json(context, a)?
                    .as_ref()
                    .map_or(Ok(Value::Null), from_json)
            },
        ),
        entry(
            "apoc.convert.getJsonPropertyMap",
            "The map that the JSON in a property of a node says, at a path in it if one is given.",
            [node(), string("key"), path(), options()],
            2,
            Type::Map,
            |context, a| as_map(property_json(context, a)?),
        ),
        entry(
            "apoc.convert.toJson",
            "A value as JSON.",
            [any("value")],
            0,
            Type::String,
            |context, a| Ok(to_json(context, &a[0])?.to_string().into()),
        ),
        entry(
            "apoc.convert.toList",
            "The value as a list: a list as it is, anything else as its only item.",
            [any("value")],
            0,
            Type::list(),
            |_, a| Ok(to_list(&a[0])),
        ),
        entry(
            "apoc.convert.toMap",
            "The entries of a map, or the properties of a node or relationship.",
            [any("map")],
            0,
            Type::Map,
            |context, a| match a[0].is_null() {
                true => Ok(Value::Null),
                false => property::properties_of(context, &a[0]).map(map_from),
            },
        ),
        entry(
            "apoc.convert.toNode",
            "The value if it is a node.",
            [any("node")],
            0,
            Type::Node,
            |_, a| match a[0].is_null() || is_node(&a[0]) {
                true => Ok(a[0].clone()),
                false => Err(wrong("a node", &a[0])),
            },
        ),
        entry(
            "apoc.convert.toNodeList",
            "The value as a list of nodes.",
            [any("list")],
            0,
            Type::List(Box::new(Type::Node)),
            |_, a| only(&a[0], "a list of nodes", is_node),
        ),
        entry(
            "apoc.convert.toRelationship",
            "The value if it is a relationship.",
            [any("relationship")],
            0,
            Type::Relationship,
            |_, a| match a[0].is_null() || is_relationship(&a[0]) {
                true => Ok(a[0].clone()),
                false => Err(wrong("a relationship", &a[0])),
            },
        ),
        entry(
            "apoc.convert.toRelationshipList",
            "The value as a list of relationships.",
            [any("relList")],
            0,
            Type::List(Box::new(Type::Relationship)),
            |_, a| only(&a[0], "a list of relationships", is_relationship),
        ),
        entry(
            "apoc.convert.toSet",
            "The value as a list without repeated items.",
            [any("list")],
            0,
            Type::list(),
            |_, a| {
                let Value::List(items) = to_list(&a[0]) else {
                    return Ok(Value::Null);
                };
                Ok(super::coll::distinct(items.iter()))
            },
        ),
        entry(
            "apoc.convert.toSortedJsonMap",
            "A map or the properties of a node as JSON with sorted keys. Sorting ignores case unless `ignoreCase` is false.",
            [any("value"), flag("ignoreCase")],
            1,
            Type::String,
            |context, a| {
                let map = map_from(property::properties_of(context, &a[0])?);
                let json = to_json(context, &map)?;
                Ok(sorted(json, bool_at(a, 1, true)?).to_string().into())
            },
        ),
        entry(
            "apoc.json.path",
            "What a text of JSON says at a path in it, such as `$.a.b[0]`.",
            [string("json"), path(), options()],
            2,
            Type::Any,
            |_, a| read(a, 0, 1)?.as_ref().map_or(Ok(Value::Null), from_json),
        ),
    ]
}

/// The text that a value is stored as by `apoc.convert.setJsonProperty`.
pub(super) fn json_text(context: &mut CallContext<'_>, arguments: &[Value]) -> Outcome {
    let json = to_json(context, &arguments[0])?;
    Ok(Value::String(Arc::from(json.to_string())))
}
