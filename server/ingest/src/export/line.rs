//! Lines of JSON Lines, written member by member.

use std::io::{self, Write};
use std::sync::Arc;

use retrograph_graph::ids::NodeId;
use retrograph_graph::value::Value;
use serde::Serialize;

use crate::json;

/// An object that is not closed yet.
#[must_use]
pub struct Line(Vec<u8>);

impl Line {
    /// That of a node.
    pub fn node<'p>(
        id: NodeId,
        labels: &[Arc<str>],
        properties: impl Iterator<Item = (&'p Arc<str>, &'p Value)>,
    ) -> Self {
        let labels: Vec<&str> = labels.iter().map(|label| &**label).collect();
        let line = Self::of_type("node").with_id(id.0);
        line.with("labels", Some(labels))
            .with_properties(properties)
    }

    /// That of a relationship between two nodes of the same export.
    pub fn relationship<'p>(
        type_name: &str,
        [start, end]: [NodeId; 2],
        properties: impl Iterator<Item = (&'p Arc<str>, &'p Value)>,
    ) -> Self {
        let mut line = Self::of_type("relationship").with("label", Some(type_name));
        line.put(r#","start":{"id":""#, start.0, "\"}");
        line.put(r#","end":{"id":""#, end.0, "\"}");
        line.with_properties(properties)
    }

    /// That of a constraint or an index.
    pub fn schema(statement: &str) -> Self {
        Self::of_type("schema").with("statement", Some(statement))
    }

    pub(super) fn of_type(name: &str) -> Self {
        let mut line = Self(Vec::with_capacity(256));
        line.put(r#"{"type":"#, name, "");
        line
    }

    pub(super) fn with_id(mut self, id: u64) -> Self {
        self.put(r#","id":""#, id, "\"");
        self
    }

    /// With one more member, if there is a value for it.
    pub(super) fn with(mut self, name: &str, value: Option<impl Serialize>) -> Self {
        if let Some(value) = value {
            self.put(",", name, ":");
            self.put("", value, "");
        }
        self
    }

    fn with_properties<'p>(
        mut self,
        properties: impl Iterator<Item = (&'p Arc<str>, &'p Value)>,
    ) -> Self {
        self.0.extend_from_slice(br#","properties":{"#);
        for (at, (key, value)) in properties.enumerate() {
            self.put(if at > 0 { "," } else { "" }, &**key, ":");
            self.put("", json::write_property(value), "");
        }
        self.0.push(b'}');
        self
    }

    /// Appends a value as JSON, between two pieces that are JSON already.
    #[inline]
    fn put(&mut self, before: &'static str, value: impl Serialize, after: &'static str) {
        self.0.extend_from_slice(before.as_bytes());
        serde_json::to_writer(&mut self.0, &value).expect("memory takes texts, numbers and JSON");
        self.0.extend_from_slice(after.as_bytes());
    }

    /// Closes it, and gives its bytes with the end of the line.
    #[must_use]
    pub fn into_bytes(mut self) -> Vec<u8> {
        self.0.extend_from_slice(b"}\n");
        self.0
    }

    pub(super) fn write(self, out: &mut dyn Write) -> io::Result<()> {
        out.write_all(&self.into_bytes())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn texts_stay_texts_wherever_they_stand() {
        let text = "\"},\\\n\u{1}é";
        let (name, other, value) = (Arc::from(text), Arc::from("$a"), Value::from(text));
        let properties = || [(&name, &value), (&other, &Value::Int(1))].into_iter();
        for (line, expected) in [
            (
                Line::node(NodeId(7), std::slice::from_ref(&name), properties()),
                json!({"type": "node", "id": "7", "labels": [text], "properties": {text: text, "$a": 1}}),
            ),
            (
                Line::relationship(text, [NodeId(0), NodeId(8)], properties().take(0)).with_id(3),
                json!({"type": "relationship", "label": text, "start": {"id": "0"}, "end": {"id": "8"}, "properties": {}, "id": "3"}),
            ),
            (
                Line::schema(text),
                json!({"type": "schema", "statement": text}),
            ),
        ] {
            assert_eq!(line.into_bytes(), format!("{expected}\n").as_bytes());
        }
    }
}
