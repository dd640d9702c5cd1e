//! Elements as they were, and commits: what procedures tell of them, as messages.

use std::collections::BTreeMap;

use prost_types::Timestamp;
use retrograph_cluster::bookmark;
use retrograph_engine::output::element_of;
use retrograph_graph::Graph;
use retrograph_graph::ids::Version;
use retrograph_graph::value::{Map, Value};
use retrograph_proto::v1;
use retrograph_proto::v1::element::Kind;
use tonic::Status;

use super::{status, values};

/// Refuses what is no element id.
pub fn check_id(text: &str) -> Result<(), Status> {
    match element_of(text) {
        Some(_) => Ok(()),
        None => Err(status::invalid(
            "element_id",
            "no element id of this server",
        )),
    }
}

fn text(of: &Map, name: &str) -> Option<String> {
    match of.get(name) {
        Some(Value::String(text)) => Some(text.to_string()),
        _ => None,
    }
}

fn number(of: &Map, name: &str) -> u64 {
    match of.get(name) {
        Some(Value::Int(number)) => u64::try_from(*number).unwrap_or_default(),
        _ => 0,
    }
}

/// An instant; nothing for another value.
pub fn time(value: &Value) -> Option<Timestamp> {
    match value {
        Value::DateTime(time) => Some(Timestamp {
            seconds: time.epoch_second,
            nanos: i32::try_from(time.nanosecond).unwrap_or_default(),
        }),
        _ => None,
    }
}

/// An element in a state; nothing if it was not there.
pub fn element(id: &str, state: &Value) -> Option<v1::Element> {
    let Value::Map(state) = state else {
        return None;
    };
    let properties: BTreeMap<_, _> = match state.get("properties") {
        Some(Value::Map(properties)) => properties
            .iter()
            .map(|(key, value)| (key.to_string(), values::property(value)))
            .collect(),
        _ => BTreeMap::new(),
    };
    let element_id = id.to_owned();
    let kind = match state.get("labels") {
        Some(Value::List(labels)) => Kind::Node(v1::Node {
            element_id,
            labels: labels
                .iter()
                .filter_map(|label| match label {
                    Value::String(label) => Some(label.to_string()),
                    _ => None,
                })
                .collect(),
            properties,
        }),
        _ => Kind::Relationship(v1::Relationship {
            element_id,
            r#type: text(state, "type").unwrap_or_default(),
            start_element_id: text(state, "start").unwrap_or_default(),
            end_element_id: text(state, "end").unwrap_or_default(),
            properties,
        }),
    };
    Some(v1::Element { kind: Some(kind) })
}

/// What became of an element between two states.
pub fn change(id: &Value, before: &Value, after: &Value) -> Option<v1::ElementChange> {
    let Value::String(id) = id else { return None };
    Some(v1::ElementChange {
        element_id: id.to_string(),
        before: element(id, before),
        after: element(id, after),
        ..v1::ElementChange::default()
    })
}

/// The version of a commit.
pub fn version(commit: &Value) -> u64 {
    match commit {
        Value::Map(commit) => number(commit, "version"),
        _ => 0,
    }
}

/// A commit, by all that is recorded of it.
pub fn commit(graph: &Graph, recorded: &Value) -> v1::Commit {
    let Value::Map(recorded) = recorded else {
        return v1::Commit::default();
    };
    let version = number(recorded, "version");
    v1::Commit {
        version,
        time: recorded.get("time").and_then(time),
        time_is_asserted: matches!(recorded.get("timeIsAsserted"), Some(Value::Bool(true))),
        actor: text(recorded, "actor").unwrap_or_default(),
        on_behalf_of: text(recorded, "onBehalfOf"),
        source: text(recorded, "source"),
        activity: text(recorded, "activity"),
        purpose: text(recorded, "purpose"),
        job: text(recorded, "job").map(|job| v1::JobStep {
            job,
            sequence: number(recorded, "step"),
        }),
        effects: number(recorded, "changes"),
        bookmark: bookmark::of(graph, Version(version)).unwrap_or_default(),
    }
}
