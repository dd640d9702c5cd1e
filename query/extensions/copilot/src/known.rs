//! What is known about the things that a question names, for when it cannot be answered.

use retrograph_engine::output::element_id;
use retrograph_engine::{Parameters, QueryError};
use retrograph_graph::value::Value;

use crate::ask::plain;
use crate::asker::Asker;
use crate::names::Mention;

/// How many nodes are described.
const NODES_MAX: usize = 10;

const DESCRIBE: &str = "MATCH (n) WHERE elementId(n) = $id \
    RETURN {id: $id, name: $name, labels: labels(n), properties: properties(n), relationships: COLLECT { \
        MATCH (n)-[r]-() WITH n, type(r) AS type, startNode(r) = n AS isOut, count(*) AS count ORDER BY type, isOut \
        RETURN {type: type, direction: CASE WHEN isOut THEN 'out' ELSE 'in' END, count: count, names: COLLECT { \
            MATCH (n)-[r]-(other) WHERE type(r) = type AND (startNode(r) = n) = isOut \
            RETURN coalesce(other[$property], other.name, other.title, elementId(other)) LIMIT 10 }} }}";

/// A map for each of the first nodes of some mentions, with the number and the first names of its neighbours by type.
pub(crate) fn describe(
    asker: &Asker<'_, '_>,
    mentions: &[&Mention<'_>],
) -> Result<Vec<Value>, QueryError> {
    let nodes = mentions
        .iter()
        .flat_map(|mention| mention.nodes.iter().map(|node| (mention.namespace, node)));
    let mut known = Vec::new();
    for (namespace, (node, name)) in nodes.take(NODES_MAX) {
        let parameters = [
            ("id", &*element_id(*node)),
            ("name", name),
            ("property", &namespace.property),
        ]
        .map(|(name, text)| (name.to_owned(), Value::string(text)));
        let (found, _) = asker.run(DESCRIBE, &Parameters::from(parameters), &asker.reading())?;
        known.extend(found.rows.iter().flatten().map(plain));
    }
    Ok(known)
}
