//! The change that an object of JSON describes.

use std::sync::Arc;

use retrograph_graph::ids::SystemTime;
use serde_json::Value as Json;

use super::tree::Tree;
use crate::change::{Change, ExternalId, Mode, Properties};
use crate::json;
use crate::reading::time::{Custom, date_time, microseconds};
use crate::source::Stated;

pub(crate) const KEYS: &[&str] = &[
    "type",
    "id",
    "space",
    "labels",
    "label",
    "start",
    "end",
    "properties",
    "op",
    "time",
    "valid_from",
    "valid_to",
    "source",
    "statement",
];

/// Reads an object; `kind` is its type if it names none itself.
pub(super) fn change(
    object: &Tree<'_>,
    kind: Option<&str>,
) -> Result<(Change, Option<SystemTime>, Stated), String> {
    let Tree::Object(members) = object else {
        return Err("a line must be a JSON object".to_owned());
    };
    if let Some((unknown, _)) = members.iter().find(|(key, _)| !KEYS.contains(&&**key)) {
        return Err(format!(
            "unknown key `{unknown}`; known are {}",
            KEYS.join(", ")
        ));
    }
    let mode = mode(object.get("op"))?;
    let instant = |name: &str| {
        let found = object.get(name).filter(|json| !json.is_null());
        found.map(|json| time(name, json)).transpose()
    };
    let stated = Stated {
        valid_from: instant("valid_from")?,
        valid_to: instant("valid_to")?,
        source: match object.get("source") {
            None | Some(Tree::Other(Json::Null)) => None,
            Some(Tree::Text(source)) => Some(source.as_ref().into()),
            Some(_) => return Err("`source` must be a string".to_owned()),
        },
    };
    let time = object
        .get("time")
        .map(|json| time("time", json))
        .transpose()?;
    let properties = properties(object.get("properties"))?;
    let change = match object.get("type").and_then(Tree::as_str).or(kind) {
        Some("node") => {
            let key = object.get("id").map(|_| external_id(object)).transpose()?;
            if key.is_none() && mode != Mode::Create {
                return Err("a node to change or delete needs an `id`".to_owned());
            }
            Change::Node {
                key,
                more_keys: Vec::new(),
                labels: names(object.get("labels"))?,
                properties,
                mode,
            }
        }
        Some("relationship") => {
            let end = |name: &str| {
                let end = object.get(name);
                external_id(end.ok_or_else(|| format!("a relationship needs `{name}`"))?)
            };
            // Only where lines may speak of one again are relationships told apart by their ids: elsewhere there would
            // be as much to remember as there are relationships.
            let is_named = time.is_some() || stated.valid_from.is_some();
            let key = object.get("id").filter(|_| is_named);
            Change::Relationship {
                key: key.map(|_| external_id(object)).transpose()?,
                type_name: object
                    .get("label")
                    .and_then(Tree::as_str)
                    .ok_or("a relationship needs its type as the string `label`")?
                    .into(),
                start: end("start")?,
                end: end("end")?,
                properties,
                mode,
            }
        }
        Some("schema") => Change::Schema {
            statement: statement(object)?,
        },
        _ => return Err("`type` must be \"node\", \"relationship\" or \"schema\"".to_owned()),
    };
    Ok((change, time, stated))
}

fn mode(op: Option<&Tree<'_>>) -> Result<Mode, String> {
    let Some(op) = op else {
        return Ok(Mode::Create);
    };
    Ok(match op.as_str().ok_or("`op` must be a string")? {
        "create" => Mode::Create,
        "merge" => Mode::Merge,
        "update" => Mode::Update,
        "replace" => Mode::Replace,
        "delete" => Mode::Delete,
        "put" => Mode::Put,
        other => {
            return Err(format!(
                "op `{other}` is none of create, merge, update, replace, delete, put"
            ));
        }
    })
}

fn statement(object: &Tree<'_>) -> Result<Arc<str>, String> {
    let statement = object.get("statement").and_then(Tree::as_str);
    let statement = statement.ok_or("a constraint or an index needs its `statement`")?;
    Ok(statement.into())
}

fn external_id(json: &Tree<'_>) -> Result<ExternalId, String> {
    let id = match json.get("id") {
        Some(Tree::Text(id)) => id.as_ref().into(),
        Some(Tree::Other(Json::Number(id))) => id.to_string().into(),
        _ => return Err("`id` must be a string or a number".to_owned()),
    };
    let space = match json.get("space") {
        None => "".into(),
        Some(Tree::Text(space)) => space.as_ref().into(),
        Some(_) => return Err("`space` must be a string".to_owned()),
    };
    Ok(ExternalId { space, id })
}

fn names(json: Option<&Tree<'_>>) -> Result<Vec<Arc<str>>, String> {
    let Some(json) = json.filter(|json| !json.is_null()) else {
        return Ok(Vec::new());
    };
    json.json()
        .as_array()
        .and_then(|items| {
            items
                .iter()
                .map(|item| item.as_str().map(Arc::from))
                .collect()
        })
        .ok_or_else(|| "`labels` must be a list of strings".to_owned())
}

fn properties(json: Option<&Tree<'_>>) -> Result<Properties, String> {
    match json {
        None | Some(Tree::Other(Json::Null)) => Ok(Properties::new()),
        Some(Tree::Object(object)) => object
            .iter()
            .map(|(key, json)| {
                let value = json::read_property(&json.json());
                let value = value.map_err(|reason| format!("property `{key}`: {reason}"))?;
                Ok((key.as_ref().into(), value))
            })
            .collect(),
        Some(_) => Err("`properties` must be an object".to_owned()),
    }
}

fn time(name: &str, json: &Tree<'_>) -> Result<SystemTime, String> {
    if let Some(milliseconds) = json.json().as_i64() {
        return milliseconds
            .checked_mul(1_000)
            .map(SystemTime)
            .ok_or_else(|| format!("`{name}` {milliseconds} is too large"));
    }
    let text = json
        .as_str()
        .ok_or_else(|| format!("`{name}` must be ISO 8601 text or milliseconds since 1970"))?;
    let time = date_time(text, &Custom::default())
        .map_err(|hint| format!("`{name}` `{text}`: {}", hint.unwrap_or("no instant".into())))?;
    microseconds(&time)
        .map(SystemTime)
        .ok_or_else(|| format!("`{name}` `{text}` lies outside the times that can be recorded"))
}
