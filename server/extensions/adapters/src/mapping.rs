//! The statements that apply a mapping to a batch of records.

use std::sync::Arc;

use retrograph_cypher::{keys_read_from, split_statements};
use retrograph_graph::value::{Map, Value};
use retrograph_ingest::records::flatten;
use sha2::{Digest, Sha256};

use crate::deletion::owner_queries;
use crate::fields::Fields;

/// In the activity of a commit, this text comes before the name of the stream.
pub(crate) const STREAM_MARK: &str = "; stream: ";

/// Stands for the key of a record in the set of those that an input has.
pub(crate) type KeyHash = [u8; 16];

/// How the records of one stream are written.
#[derive(Clone)]
pub(crate) struct Mapping {
    pub stream: String,
    /// The fields that identify a record.
    pub key: Vec<String>,
    pub flattens: bool,
    pub fields: Fields,
    /// The fields that the statements read by name.
    pub fields_read: Vec<String>,
    /// Statements over the parameter `$records`.
    pub upsert: String,
    pub deletion: Option<String>,
    /// Queries of who wrote what the deletion would delete.
    pub owner_queries: Vec<String>,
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

/// The condition that a commit was made by the adapter or tap of this run.
pub(crate) fn is_of_feed(commit: &str) -> String {
    format!("{commit}.source + ':' STARTS WITH $source")
}

/// The condition that a commit was made by another adapter or tap.
pub(crate) fn is_of_other_feed(commit: &str) -> String {
    format!(
        "{commit}.activity CONTAINS '{STREAM_MARK}' AND NOT ({})",
        is_of_feed(commit)
    )
}

/// The condition that a commit was made by this stream. Stored commits that name no stream count for every stream of their feed.
pub(crate) fn is_of_stream(commit: &str) -> String {
    format!(
        "{}\n  AND coalesce(split({commit}.activity, '{STREAM_MARK}')[1], $stream) = $stream",
        is_of_feed(commit)
    )
}

/// The statement that makes a node mirror its record, and leaves alone the properties that others have set.
pub(crate) fn mirror(label: &str, key: &[String]) -> String {
    format!(
        "MERGE {}
SET n += record
// Remove the properties that this stream has set and the record no longer has.
// If you compute further properties, exempt them in the next line.
WITH n, [key IN keys(n) WHERE NOT key IN keys(record)] AS others
UNWIND others AS key
CALL graph.blameCandidates(n, key) YIELD commit
WITH n, key, collect(commit) AS commits
WHERE all(commit IN commits WHERE {})
REMOVE n[key]",
        pattern(label, key),
        is_of_stream("commit")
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
            fields: Fields::new(),
            fields_read: keys_read_from(script, "record"),
            upsert: batched(script),
            deletion: None,
            owner_queries: Vec::new(),
            listing: None,
        }
    }

    /// Each record is a node with its fields as properties. Without a key, each is a new one.
    pub fn of_nodes(stream: &str, label: &str, key: &[String]) -> Self {
        let node = pattern(label, key);
        let script = match key {
            [] => format!("CREATE {node} SET n += record"),
            _ => mirror(label, key),
        };
        let mut mapping = Self {
            flattens: true,
            ..Self::new(stream.to_owned(), key.to_vec(), &script)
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
        self.owner_queries = script.map(owner_queries).unwrap_or_default();
    }

    /// A record, flattened if the stream asks for that.
    pub fn shaped(&self, record: Arc<Map>) -> Arc<Map> {
        match self.flattens {
            true => Arc::new(flatten(&record)),
            false => record,
        }
    }

    /// The declared fields that every input must have.
    pub fn required_fields(&self) -> impl Iterator<Item = &String> {
        let required = self.fields.iter().filter(|(_, field)| !field.is_optional);
        required.map(|(name, _)| name)
    }

    /// The first field of the key that a record has no value for.
    pub fn missing_key(&self, record: &Map) -> Option<&str> {
        self.key
            .iter()
            .map(String::as_str)
            .find(|field| record.get(*field).is_none_or(Value::is_null))
    }

    /// The key of a record as it was read, if it has one.
    pub fn key_of(&self, record: &Value) -> Option<KeyHash> {
        let Value::Map(fields) = record else {
            return None;
        };
        let fields = self.shaped(Arc::clone(fields));
        self.missing_key(&fields)
            .is_none()
            .then(|| self.key_hash(&fields))
    }

    /// A key is compared by its text, because a mapping may store the text `7` of a CSV file as a number. A field
    /// with a declared type gets that type first, because a time has several spellings.
    pub fn key_hash(&self, record: &Map) -> KeyHash {
        let mut digest = Sha256::new();
        for name in &self.key {
            let Some(value) = record.get(name.as_str()) else {
                continue;
            };
            let declared = self.fields.get(name);
            let typed = declared.and_then(|field| field.field_type.convert(value));
            let text = match typed.as_ref().unwrap_or(value) {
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
