//! Procedures that are queries: what each does is written in Cypher, over variables with the names of its
//! parameters, and planned as a part of the query that calls it. So they find by indexes, write as the language does,
//! and read the past where the query does.
//!
//! Functions whose names begin with a blank are for these queries alone.

use std::sync::LazyLock;

use retrograph_cypher::ast::{Query, StatementBody};
use retrograph_graph::ids::ElementId;
use retrograph_graph::value::Value;

use super::path::nodes_of;
use super::{any, convert, entry, list_of};
use crate::base::error::{QueryError, RuntimeError};
use crate::base::needs::Needs;
use crate::base::output::element_named;
use crate::base::types::Type;
use crate::functions::procedures::with_arguments;
use crate::functions::{CallContext, Function, Procedure};

/// What the table says of a procedure.
struct Entry {
    name: &'static str,
    description: &'static str,
    parameters: &'static [(&'static str, Kind)],
    required: usize,
    results: &'static [(&'static str, Kind)],
    writes: bool,
    query: &'static str,
}

/// Types of parameters and results.
#[derive(Clone, Copy)]
enum Kind {
    Any,
    Int,
    List,
    Map,
    Node,
    Relationship,
    String,
}

impl Kind {
    fn ty(self) -> Type {
        match self {
            Self::Any => Type::Any,
            Self::Int => Type::Integer,
            Self::List => Type::list(),
            Self::Map => Type::Map,
            Self::Node => Type::Node,
            Self::Relationship => Type::Relationship,
            Self::String => Type::String,
        }
    }
}

use Kind::{Any, Int, List, Map as Entries, Node, Relationship, String as Text};

const NODE: &[(&str, Kind)] = &[("node", Node)];
const RELATIONSHIP: &[(&str, Kind)] = &[("rel", Relationship)];

static ENTRIES: &[Entry] = &[
    Entry {
        name: "apoc.atomic.add",
        description: "Adds a number to a property.",
        parameters: &[
            ("container", Any),
            ("propertyName", Text),
            ("number", Any),
            ("retryAttempts", Int),
        ],
        required: 3,
        results: &[
            ("container", Any),
            ("property", Text),
            ("oldValue", Any),
            ("newValue", Any),
        ],
        writes: true,
        query: "WITH container, propertyName AS property, container[propertyName] AS oldValue, number \
                SET container[property] = oldValue + number \
                RETURN container, property, oldValue, oldValue + number AS newValue",
    },
    Entry {
        name: "apoc.atomic.concat",
        description: "Appends a text to a property.",
        parameters: &[
            ("container", Any),
            ("propertyName", Text),
            ("string", Text),
            ("retryAttempts", Int),
        ],
        required: 3,
        results: &[
            ("container", Any),
            ("property", Text),
            ("oldValue", Any),
            ("newValue", Any),
        ],
        writes: true,
        query: "WITH container, propertyName AS property, container[propertyName] AS oldValue, string \
                SET container[property] = oldValue + string \
                RETURN container, property, oldValue, oldValue + string AS newValue",
    },
    Entry {
        name: "apoc.atomic.subtract",
        description: "Subtracts a number from a property.",
        parameters: &[
            ("container", Any),
            ("propertyName", Text),
            ("number", Any),
            ("retryAttempts", Int),
        ],
        required: 3,
        results: &[
            ("container", Any),
            ("property", Text),
            ("oldValue", Any),
            ("newValue", Any),
        ],
        writes: true,
        query: "WITH container, propertyName AS property, container[propertyName] AS oldValue, number \
                SET container[property] = oldValue - number \
                RETURN container, property, oldValue, oldValue - number AS newValue",
    },
    Entry {
        name: "apoc.convert.setJsonProperty",
        description: "Sets a property of a node to a value as JSON.",
        parameters: &[("node", Node), ("key", Text), ("value", Any)],
        required: 3,
        results: &[],
        writes: true,
        query: "SET node[key] = ` json`(value)",
    },
    Entry {
        name: "apoc.create.addLabels",
        description: "Gives labels to nodes.",
        parameters: &[("nodes", Any), ("labels", List)],
        required: 2,
        results: NODE,
        writes: true,
        query: "UNWIND ` nodes`(nodes) AS node SET node:$(labels) RETURN node",
    },
    Entry {
        name: "apoc.create.node",
        description: "Makes a node with these labels and properties.",
        parameters: &[("labels", List), ("props", Entries)],
        required: 2,
        results: NODE,
        writes: true,
        query: "CREATE (node:$(coalesce(labels, []))) SET node = coalesce(props, {}) RETURN node",
    },
    Entry {
        name: "apoc.create.nodes",
        description: "Makes a node with these labels for each map of properties.",
        parameters: &[("labels", List), ("props", List)],
        required: 2,
        results: NODE,
        writes: true,
        query: "UNWIND props AS map CREATE (node:$(coalesce(labels, []))) SET node = map RETURN node",
    },
    Entry {
        name: "apoc.create.relationship",
        description: "Makes a relationship of this type with these properties from one node to another.",
        parameters: &[
            ("from", Node),
            ("relType", Text),
            ("props", Entries),
            ("to", Node),
        ],
        required: 4,
        results: RELATIONSHIP,
        writes: true,
        query: "CREATE (from)-[rel:$(relType)]->(to) SET rel = coalesce(props, {}) RETURN rel",
    },
    Entry {
        name: "apoc.create.removeLabels",
        description: "Takes labels from nodes.",
        parameters: &[("nodes", Any), ("labels", List)],
        required: 2,
        results: NODE,
        writes: true,
        query: "UNWIND ` nodes`(nodes) AS node REMOVE node:$(labels) RETURN node",
    },
    Entry {
        name: "apoc.create.removeProperties",
        description: "Removes properties of nodes.",
        parameters: &[("nodes", Any), ("keys", List)],
        required: 2,
        results: NODE,
        writes: true,
        query: "UNWIND ` nodes`(nodes) AS node SET node += apoc.map.fromLists(keys, []) RETURN node",
    },
    Entry {
        name: "apoc.create.removeRelProperties",
        description: "Removes properties of relationships.",
        parameters: &[("rels", Any), ("keys", List)],
        required: 2,
        results: RELATIONSHIP,
        writes: true,
        query: "UNWIND ` relationships`(rels) AS rel SET rel += apoc.map.fromLists(keys, []) RETURN rel",
    },
    Entry {
        name: "apoc.create.setLabels",
        description: "Gives these labels to nodes and takes all others from them.",
        parameters: &[("nodes", Any), ("labels", List)],
        required: 2,
        results: NODE,
        writes: true,
        query: "UNWIND ` nodes`(nodes) AS node \
                REMOVE node:$([label IN labels(node) WHERE NOT label IN labels]) SET node:$(labels) RETURN node",
    },
    Entry {
        name: "apoc.create.setProperties",
        description: "Sets properties of nodes, given by a list of keys and a list of values.",
        parameters: &[("nodes", Any), ("keys", List), ("values", List)],
        required: 3,
        results: NODE,
        writes: true,
        query: "UNWIND ` nodes`(nodes) AS node SET node += apoc.map.fromLists(keys, values) RETURN node",
    },
    Entry {
        name: "apoc.create.setProperty",
        description: "Sets a property of nodes.",
        parameters: &[("nodes", Any), ("key", Text), ("value", Any)],
        required: 3,
        results: NODE,
        writes: true,
        query: "UNWIND ` nodes`(nodes) AS node SET node[key] = value RETURN node",
    },
    Entry {
        name: "apoc.create.setRelProperties",
        description: "Sets properties of relationships, given by a list of keys and a list of values.",
        parameters: &[("rels", Any), ("keys", List), ("values", List)],
        required: 3,
        results: RELATIONSHIP,
        writes: true,
        query: "UNWIND ` relationships`(rels) AS rel SET rel += apoc.map.fromLists(keys, values) RETURN rel",
    },
    Entry {
        name: "apoc.create.setRelProperty",
        description: "Sets a property of relationships.",
        parameters: &[("rels", Any), ("key", Text), ("value", Any)],
        required: 3,
        results: RELATIONSHIP,
        writes: true,
        query: "UNWIND ` relationships`(rels) AS rel SET rel[key] = value RETURN rel",
    },
    Entry {
        name: "apoc.nodes.delete",
        description: "Deletes nodes with their relationships, all in the transaction of the query.",
        parameters: &[("nodes", Any), ("batchSize", Int)],
        required: 2,
        results: &[("value", Int)],
        writes: true,
        query: "WITH ` nodes`(nodes) AS all FOREACH (node IN all | DETACH DELETE node) RETURN size(all) AS value",
    },
    Entry {
        name: "apoc.nodes.link",
        description: "Connects each node of a list with the next by a relationship of this type.",
        parameters: &[("nodes", List), ("type", Text), ("config", Entries)],
        required: 2,
        results: &[],
        writes: true,
        query: "UNWIND range(0, size(nodes) - 2) AS place WITH type, nodes[place] AS a, nodes[place + 1] AS b \
                CREATE (a)-[:$(type)]->(b)",
    },
    Entry {
        name: "apoc.nodes.rels",
        description: "The relationships of numbers or element ids.",
        parameters: &[("rels", Any)],
        required: 1,
        results: RELATIONSHIP,
        writes: false,
        query: "UNWIND ` relationships`(rels) AS rel RETURN rel",
    },
    Entry {
        name: "apoc.schema.properties.distinct",
        description: "The values that a property of the nodes with a label has, each once.",
        parameters: &[("label", Text), ("key", Text)],
        required: 2,
        results: &[("value", List)],
        writes: false,
        query: "CALL (label, key) { MATCH (node:$(label)) WITH DISTINCT node[key] AS one WHERE one IS NOT NULL \
                RETURN one ORDER BY one } RETURN collect(one) AS value",
    },
    Entry {
        name: "apoc.schema.properties.distinctCount",
        description: "The values that a property of the nodes with a label has, and how many have each.",
        parameters: &[("label", Text), ("key", Text)],
        required: 2,
        results: &[
            ("label", Text),
            ("key", Text),
            ("value", Any),
            ("count", Int),
        ],
        writes: false,
        query: "MATCH (node:$(label)) WITH label, key, node[key] AS value WHERE value IS NOT NULL \
                RETURN label, key, value, count(*) AS count ORDER BY value",
    },
];

/// A procedure that is a query.
pub(crate) struct Written {
    /// Its text, for the names of columns.
    pub text: &'static str,
    /// What it says.
    pub query: Query,
}

static QUERIES: LazyLock<Vec<Option<Written>>> = LazyLock::new(|| {
    let parsed = ENTRIES.iter().map(|entry| {
        let statement = retrograph_cypher::parse(entry.query).ok()?;
        match statement.body {
            StatementBody::Query(query) => Some(Written {
                text: entry.query,
                query,
            }),
            _ => None,
        }
    });
    parsed.collect()
});

fn place_of(procedure: &str) -> Option<usize> {
    ENTRIES
        .iter()
        .position(|entry| entry.name.eq_ignore_ascii_case(procedure))
}

/// The query that the procedure of this name is.
pub(crate) fn query(procedure: &str) -> Option<&'static Written> {
    QUERIES.get(place_of(procedure)?)?.as_ref()
}

/// Whether the procedure of this name is a query that writes.
pub(crate) fn writes(procedure: &str) -> bool {
    place_of(procedure).is_some_and(|place| ENTRIES[place].writes)
}

pub(super) fn procedures() -> Vec<Procedure> {
    let typed = |columns: &[(&'static str, Kind)]| -> Vec<(&'static str, Type)> {
        columns
            .iter()
            .map(|(name, kind)| (*name, kind.ty()))
            .collect()
    };
    ENTRIES
        .iter()
        .map(|entry| {
            let (parameters, results) = (typed(entry.parameters), typed(entry.results));
            let name = entry.name;
            with_arguments(
                name,
                entry.description,
                &parameters,
                entry.required,
                &results,
                move |_, _, _| {
                    Err(RuntimeError::argument(format!(
                        "{name}() is a part of the query that calls it"
                    ))
                    .into())
                },
            )
            .needing(if entry.writes {
                Needs::WRITE
            } else {
                Needs::READ
            })
        })
        .collect()
}

static OWN: LazyLock<Vec<Function>> = LazyLock::new(|| {
    vec![
        entry(
            " json",
            "A value as JSON.",
            [any("value")],
            0,
            Type::String,
            convert::json_text,
        ),
        entry(
            " nodes",
            "The nodes of a node, a list, numbers or element ids, each once.",
            [any("value")],
            0,
            Type::List(Box::new(Type::Node)),
            |context, a| {
                let view = context.number;
                let mut seen = hashbrown::HashSet::new();
                let nodes = nodes_of(context, &a[0])?
                    .into_iter()
                    .filter(|id| seen.insert(*id));
                Ok(list_of(nodes.map(|id| {
                    Value::Node(retrograph_graph::value::NodeRef { id, view })
                })))
            },
        ),
        entry(
            " relationships",
            "The relationships of a relationship, a list, numbers or element ids.",
            [any("value")],
            0,
            Type::List(Box::new(Type::Relationship)),
            |context, a| {
                let mut found = Vec::new();
                relationships(context, &a[0], &mut found)?;
                Ok(list_of(found))
            },
        ),
    ]
});

/// A function that only these queries call.
pub(crate) fn function(name: &str) -> Option<&'static Function> {
    OWN.iter().find(|function| function.name == name)
}

/// The nodes or relationships of an element, a list, numbers or element ids, each once.
pub(crate) fn elements(
    context: &CallContext<'_>,
    value: &Value,
    are_relationships: bool,
) -> Result<Vec<ElementId>, QueryError> {
    let mut all = Vec::new();
    if are_relationships {
        let mut found = Vec::new();
        relationships(context, value, &mut found)?;
        all.extend(found.iter().filter_map(|it| match it {
            Value::Relationship(relationship) => Some(ElementId::from(relationship.id)),
            _ => None,
        }));
    } else {
        all.extend(nodes_of(context, value)?.into_iter().map(ElementId::from));
    }
    let mut seen = hashbrown::HashSet::new();
    all.retain(|element| seen.insert(*element));
    Ok(all)
}

fn relationships(
    context: &CallContext<'_>,
    value: &Value,
    out: &mut Vec<Value>,
) -> Result<(), QueryError> {
    match value {
        Value::Null => {}
        Value::Relationship(_) => out.push(value.clone()),
        Value::List(items) => {
            for item in items.iter() {
                relationships(context, item, out)?;
            }
        }
        other => {
            let Some(ElementId::Relationship(id)) = element_named(other, true) else {
                return Err(super::wrong("relationships", other));
            };
            if context.read.relationship_exists(id)? {
                let view = context.number;
                out.push(Value::Relationship(
                    retrograph_graph::value::RelationshipRef { id, view },
                ));
            }
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_query_is_one() {
        for (entry, query) in ENTRIES.iter().zip(QUERIES.iter()) {
            let error = retrograph_cypher::parse(entry.query).err();
            assert!(query.is_some(), "{}: {error:?}", entry.name);
        }
    }
}
