//! Results as JSON: values as [`retrograph_ingest::json`] writes them, and elements as
//!
//! ```text
//! {"$node": "n:7", "labels": ["Person"], "properties": {…}}
//! {"$relationship": "r:9", "type": "KNOWS", "start": "n:7", "end": "n:8", "properties": {…}}
//! {"$path": [node, relationship, node, …]}
//! ```

use std::collections::BTreeMap;
use std::sync::Arc;

use retrograph_engine::output::{NodeOutput, Output, PathOutput, RelationshipOutput, element_id};
use retrograph_graph::value::Value;
use serde::ser::{Serialize, SerializeMap, SerializeSeq, Serializer};

/// A part of a result, which is written as JSON without a tree in between.
pub struct Json<'o, T>(pub &'o T);

/// A row as an object, by the names of its columns.
pub struct Row<'o>(pub &'o [Arc<str>], pub &'o [Output]);

impl Serialize for Row<'_> {
    fn serialize<S: Serializer>(&self, out: S) -> Result<S::Ok, S::Error> {
        out.collect_map(
            self.0
                .iter()
                .map(|name| &**name)
                .zip(self.1.iter().map(Json)),
        )
    }
}

impl Serialize for Json<'_, Output> {
    fn serialize<S: Serializer>(&self, out: S) -> Result<S::Ok, S::Error> {
        match self.0 {
            Output::Value(value) => Json(value).serialize(out),
            Output::List(items) => out.collect_seq(items.iter().map(Json)),
            Output::Map(map) if map.keys().any(|key| key.starts_with('$')) => {
                out.collect_map([("$map", Json(map))])
            }
            Output::Map(map) => Json(map).serialize(out),
            Output::Node(node) => Json(node).serialize(out),
            Output::Relationship(relationship) => Json(relationship).serialize(out),
            Output::Path(path) => out.collect_map([("$path", Json(path))]),
        }
    }
}

impl Serialize for Json<'_, Value> {
    fn serialize<S: Serializer>(&self, out: S) -> Result<S::Ok, S::Error> {
        match self.0 {
            Value::String(text) => out.serialize_str(text),
            other => retrograph_ingest::json::write(other).serialize(out),
        }
    }
}

impl<'o, T> Serialize for Json<'o, BTreeMap<Arc<str>, T>>
where
    Json<'o, T>: Serialize,
{
    fn serialize<S: Serializer>(&self, out: S) -> Result<S::Ok, S::Error> {
        out.collect_map(self.0.iter().map(|(key, value)| (&**key, Json(value))))
    }
}

impl Serialize for Json<'_, NodeOutput> {
    fn serialize<S: Serializer>(&self, out: S) -> Result<S::Ok, S::Error> {
        let (node, mut out) = (self.0, out.serialize_map(None)?);
        out.serialize_entry("$node", &node.element_id())?;
        out.serialize_entry(
            "labels",
            &Vec::from_iter(node.labels.iter().map(|label| &**label)),
        )?;
        out.serialize_entry("properties", &Json(&node.properties))?;
        out.end()
    }
}

impl Serialize for Json<'_, RelationshipOutput> {
    fn serialize<S: Serializer>(&self, out: S) -> Result<S::Ok, S::Error> {
        let (relationship, mut out) = (self.0, out.serialize_map(None)?);
        out.serialize_entry("$relationship", &relationship.element_id())?;
        out.serialize_entry("type", &*relationship.type_name)?;
        out.serialize_entry("start", &element_id(relationship.start.into()))?;
        out.serialize_entry("end", &element_id(relationship.end.into()))?;
        out.serialize_entry("properties", &Json(&relationship.properties))?;
        out.end()
    }
}

impl Serialize for Json<'_, PathOutput> {
    fn serialize<S: Serializer>(&self, out: S) -> Result<S::Ok, S::Error> {
        let mut out = out.serialize_seq(None)?;
        for (place, node) in self.0.nodes.iter().enumerate() {
            out.serialize_element(&Json(node))?;
            if let Some((relationship, _)) = self.0.relationships.get(place) {
                out.serialize_element(&Json(relationship))?;
            }
        }
        out.end()
    }
}
