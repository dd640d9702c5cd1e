//! Translates the metadata at the end of a Bolt result into the fields that follow the rows.

use retrograph_bolt::value::map;
use retrograph_bolt::{Map, Value};

use crate::json;
use crate::media::Format;
use crate::values::ValueWriter;

/// Metadata that only change their names. Those from `version` on are Retrograph's own.
const RENAMED: [(&str, &str); 9] = [
    ("type", "queryType"),
    ("t_first", "resultAvailableAfter"),
    ("t_last", "resultConsumedAfter"),
    ("version", "version"),
    ("consistency", "consistency"),
    ("valid_at", "validAt"),
    ("receipt", "receipt"),
    ("promise", "promise"),
    ("opening", "opening"),
];

const COUNTERS: [(&str, &str); 12] = [
    ("nodes-created", "nodesCreated"),
    ("nodes-deleted", "nodesDeleted"),
    ("properties-set", "propertiesSet"),
    ("relationships-created", "relationshipsCreated"),
    ("relationships-deleted", "relationshipsDeleted"),
    ("labels-added", "labelsAdded"),
    ("labels-removed", "labelsRemoved"),
    ("indexes-added", "indexesAdded"),
    ("indexes-removed", "indexesRemoved"),
    ("constraints-added", "constraintsAdded"),
    ("constraints-removed", "constraintsRemoved"),
    ("system-updates", "systemUpdates"),
];

const FLAGS: [(&str, &str); 2] = [
    ("contains-updates", "containsUpdates"),
    ("contains-system-updates", "containsSystemUpdates"),
];

/// The fields of a response for the metadata of a result.
pub(crate) fn fields(mut metadata: Map, includes_counters: bool, format: Format) -> Map {
    let mut fields = renamed(&mut metadata, &RENAMED);
    let mut put = |name: &str, value: Value| drop(fields.insert(name.to_owned(), value));
    if let Some(bookmark) = metadata.remove("bookmark") {
        put("bookmarks", vec![bookmark].into());
    }
    if includes_counters {
        put(
            "counters",
            counters(into_map(metadata.remove("stats"))).into(),
        );
    }
    let statuses = into_list(metadata.remove("statuses"));
    let notifications: Vec<Value> = statuses.into_iter().filter_map(notification).collect();
    if !notifications.is_empty() {
        put("notifications", notifications.into());
    }
    for (key, name) in [("plan", "queryPlan"), ("profile", "profiledQueryPlan")] {
        if let Some(root) = metadata.remove(key) {
            put(name, operator(root, format));
        }
    }
    fields
}

fn renamed(from: &mut Map, names: &[(&str, &str)]) -> Map {
    let found = names.iter();
    found
        .filter_map(|(key, name)| Some(((*name).to_owned(), from.remove(*key)?)))
        .collect()
}

fn into_map(value: Option<Value>) -> Map {
    match value {
        Some(Value::Map(map)) => map,
        _ => Map::new(),
    }
}

fn into_list(value: Option<Value>) -> Vec<Value> {
    match value {
        Some(Value::List(items)) => items,
        _ => Vec::new(),
    }
}

/// Bolt omits counters that are zero, and the Query API lists all.
fn counters(mut stats: Map) -> Map {
    let mut counters = map(COUNTERS.map(|(_, name)| (name, 0)));
    counters.extend(map(FLAGS.map(|(_, name)| (name, false))));
    counters.extend(renamed(&mut stats, &COUNTERS));
    counters.extend(renamed(&mut stats, &FLAGS));
    counters
}

/// The notification in a GQL status, unless the status only reports success.
fn notification(status: Value) -> Option<Value> {
    let mut status = into_map(Some(status));
    let mut record = into_map(status.remove("diagnostic_record"));
    let mut notification = map([("code", status.remove("neo4j_code")?)]);
    let texts = [("title", "title"), ("description", "description")];
    notification.extend(renamed(&mut status, &texts));
    let details = [
        ("_severity", "severity"),
        ("_classification", "category"),
        ("_position", "position"),
    ];
    notification.extend(renamed(&mut record, &details));
    Some(notification.into())
}

/// An operator of a plan. Only its arguments are values of the language, and so have types in the typed format.
fn operator(sent: Value, format: Format) -> Value {
    let mut operator = into_map(Some(sent));
    let mut arguments = into_map(operator.remove("args"));
    if format == Format::Typed {
        arguments
            .values_mut()
            .for_each(|value| *value = with_types(value));
    }
    operator.insert("arguments".to_owned(), arguments.into());
    let records = renamed(&mut operator, &[("rows", "records")]);
    operator.extend(records);
    let count = |key: &str| match operator.get(key) {
        Some(Value::Int(count)) => Some(*count as f64),
        _ => None,
    };
    if let (Some(hits), Some(misses)) = (count("pageCacheHits"), count("pageCacheMisses")) {
        operator.extend(map([
            ("hasPageCacheStats", Value::Bool(hits + misses > 0.0)),
            (
                "pageCacheHitRatio",
                Value::Float(hits / (hits + misses).max(1.0)),
            ),
        ]));
    }
    let children = into_list(operator.remove("children")).into_iter();
    let children = Value::List(
        children
            .map(|child| self::operator(child, format))
            .collect(),
    );
    operator.insert("children".to_owned(), children);
    operator.into()
}

/// The JSON objects that stand for a value in the typed format.
fn with_types(value: &Value) -> Value {
    let (mut text, format) = (Vec::new(), Format::Typed);
    ValueWriter {
        out: &mut text,
        format,
    }
    .value(value);
    json::read(&text, usize::MAX).unwrap_or_default()
}
