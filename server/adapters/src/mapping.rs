//! The statements that apply a mapping to a batch of records.

use retrograph_cypher::split_statements;
use retrograph_graph::value::{Map, Value};
use sha2::{Digest, Sha256};

/// Stands for the key of a record in the set of those that an input has.
pub(crate) type KeyHash = [u8; 16];

/// How the records of one stream are written.
#[derive(Clone)]
pub(crate) struct Mapping {
    pub stream: String,
    /// The fields that identify a record.
    pub key: Vec<String>,
    pub flattens: bool,
    /// Statements over the parameter `$records`.
    pub upsert: String,
    pub deletion: Option<String>,
    /// A query of the keys that the graph has, with a column for each field.
    pub listing: Option<String>,
}

/// A name as Cypher text.
pub(crate) fn quoted(name: &str) -> String {
    let is_plain = name.starts_with(|first: char| first.is_ascii_alphabetic() || first == '_')
        && name
            .chars()
            .all(|it| it.is_ascii_alphanumeric() || it == '_');
    match is_plain {
        true => name.to_owned(),
        false => format!("`{}`", name.replace('`', "``")),
    }
}

/// The pattern of the node of a record.
pub(crate) fn pattern(label: &str, key: &[String]) -> String {
    let fields = Vec::from_iter(
        key.iter()
            .map(|field| format!("{0}: record.{0}", quoted(field))),
    );
    format!("(n:{} {{{}}})", quoted(label), fields.join(", "))
}

/// The constraint with whose index such nodes are found.
pub(crate) fn constraint(label: &str, key: &[String]) -> String {
    let fields = Vec::from_iter(key.iter().map(|field| format!("n.{}", quoted(field))));
    format!(
        "CREATE CONSTRAINT IF NOT EXISTS FOR (n:{}) REQUIRE ({}) IS UNIQUE",
        quoted(label),
        fields.join(", ")
    )
}

/// Each statement of a mapping is a subquery, so that one which finds nothing does not end the others.
fn batched(script: &str) -> String {
    let calls = String::from_iter(
        split_statements(script)
            .iter()
            .map(|statement| format!("CALL (record) {{\n{statement}\n}} ")),
    );
    format!("UNWIND $records AS record {calls}FINISH")
}

impl Mapping {
    pub fn new(stream: String, key: Vec<String>, script: &str) -> Self {
        Self {
            stream,
            key,
            flattens: false,
            upsert: batched(script),
            deletion: None,
            listing: None,
        }
    }

    /// Each record is a node with its fields as properties. Without a key, each is a new one.
    pub fn of_nodes(stream: &str, label: &str, key: &[String]) -> Self {
        let (node, verb) = (
            pattern(label, key),
            if key.is_empty() { "CREATE" } else { "MERGE" },
        );
        let mut mapping = Self {
            flattens: true,
            ..Self::new(
                stream.to_owned(),
                key.to_vec(),
                &format!("{verb} {node} SET n += record"),
            )
        };
        if !key.is_empty() {
            let columns = Vec::from_iter(
                key.iter()
                    .map(|field| format!("n.{0} AS {0}", quoted(field))),
            );
            let listing = format!("MATCH (n:{}) RETURN {}", quoted(label), columns.join(", "));
            mapping.delete_with(
                Some(&format!("MATCH {node} DETACH DELETE n")),
                Some(listing),
            );
        }
        mapping
    }

    pub fn delete_with(&mut self, script: Option<&str>, listing: Option<String>) {
        (self.deletion, self.listing) = (script.map(batched), listing);
    }

    /// The first field of the key that a record has no value for.
    pub fn missing_key(&self, record: &Map) -> Option<&str> {
        self.key
            .iter()
            .map(String::as_str)
            .find(|field| record.get(*field).is_none_or(Value::is_null))
    }

    /// A key is compared by its text, because a mapping may store the text `7` of a CSV file as a number.
    pub fn key_hash(&self, record: &Map) -> KeyHash {
        let mut digest = Sha256::new();
        for value in self
            .key
            .iter()
            .filter_map(|field| record.get(field.as_str()))
        {
            let text = match value {
                Value::String(text) => text.to_string(),
                other => other.to_string(),
            };
            digest.update(text.len().to_le_bytes());
            digest.update(text);
        }
        let mut hash = KeyHash::default();
        hash.copy_from_slice(&digest.finalize()[..size_of::<KeyHash>()]);
        hash
    }
}
