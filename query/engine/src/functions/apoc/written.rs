//! Procedures that are queries: what each does is written in Cypher, over variables with the names of its
//! parameters, and planned as a part of the query that calls it. So they find by indexes, write as the language does,
//! and read the past where the query does.
//!
//! Functions whose names begin with a blank are for these queries alone.

use std::sync::LazyLock;

use retrograph_cypher::ast::{Query, StatementBody};
use retrograph_graph::value::{Map, Value};

use super::path::nodes_of;
use super::{any, convert, entry, items, list, list_of, map_at, map_from, map_of};
use crate::base::error::{QueryError, RuntimeError};
use crate::base::needs::Needs;
use crate::base::output::element_named;
use crate::base::types::Type;
use crate::functions::procedures::with_arguments;
use crate::functions::{CallContext, Function, Procedure, property, regex};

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
    Bool,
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
            Self::Bool => Type::Boolean,
            Self::Int => Type::Integer,
            Self::List => Type::list(),
            Self::Map => Type::Map,
            Self::Node => Type::Node,
            Self::Relationship => Type::Relationship,
            Self::String => Type::String,
        }
    }
}

use Kind::{Any, Bool, Int, List, Map as Entries, Node, Relationship, String as Text};

const NODE: &[(&str, Kind)] = &[("node", Node)];
const RELATIONSHIP: &[(&str, Kind)] = &[("rel", Relationship)];
/// What refactorings say of each element.
const CHANGED: &[(&str, Kind)] = &[("input", Int), ("output", Relationship), ("error", Text)];
const CLONED: &[(&str, Kind)] = &[("input", Int), ("output", Node), ("error", Text)];
const RENAMED: &[(&str, Kind)] = &[("total", Int), ("committedOperations", Int)];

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
        name: "apoc.refactor.cloneNodes",
        description: "Makes copies of nodes, with copies of their relationships if asked, and without some properties.",
        parameters: &[
            ("nodes", List),
            ("withRelationships", Bool),
            ("skipProperties", List),
        ],
        required: 1,
        results: CLONED,
        writes: true,
        query: "UNWIND ` nodes`(nodes) AS old \
                CREATE (output:$(labels(old))) \
                SET output = apoc.map.removeKeys(properties(old), coalesce(skipProperties, [])) \
                CALL (old, output, withRelationships) { \
                  MATCH (old)-[r]->(other) WHERE withRelationships AND other <> old \
                  CREATE (output)-[copy:$(type(r))]->(other) SET copy = properties(r) } \
                CALL (old, output, withRelationships) { \
                  MATCH (old)<-[r]-(other) WHERE withRelationships AND other <> old \
                  CREATE (output)<-[copy:$(type(r))]-(other) SET copy = properties(r) } \
                RETURN id(old) AS input, output, null AS error",
    },
    Entry {
        name: "apoc.refactor.from",
        description: "Replaces a relationship with a copy that starts at `newNode`. The copy has a new ID.",
        parameters: &[
            ("rel", Relationship),
            ("newNode", Node),
            ("config", Entries),
        ],
        required: 2,
        results: CHANGED,
        writes: true,
        query: "WITH rel, newNode AS a, endNode(rel) AS b, id(rel) AS input WHERE rel IS NOT NULL \
                CREATE (a)-[output:$(type(rel))]->(b) SET output = properties(rel) \
                DELETE rel RETURN input, output, null AS error",
    },
    Entry {
        name: "apoc.refactor.invert",
        description: "Replaces a relationship with a copy in the opposite direction. The copy has a new ID.",
        parameters: &[("rel", Relationship), ("config", Entries)],
        required: 1,
        results: CHANGED,
        writes: true,
        query: "WITH rel, startNode(rel) AS b, endNode(rel) AS a, id(rel) AS input WHERE rel IS NOT NULL \
                CREATE (a)-[output:$(type(rel))]->(b) SET output = properties(rel) \
                DELETE rel RETURN input, output, null AS error",
    },
    Entry {
        name: "apoc.refactor.mergeNodes",
        description: "Merges nodes into the first of them, which gets their labels, relationships and properties. \
                      `properties` is 'overwrite', 'discard' or 'combine', for all or by key; `mergeRels` makes one of \
                      relationships that become alike.",
        parameters: &[("nodes", List), ("config", Entries)],
        required: 1,
        results: NODE,
        writes: true,
        query: "WITH ` nodes`(nodes) AS all, coalesce(config, {}) AS config \
                WITH all[0] AS node, all[1..] AS others, config, ` merged`(all, config) AS merged, \
                  reduce(names = [], one IN all | names + labels(one)) AS names \
                WHERE node IS NOT NULL \
                CALL (node, others, config) { \
                  UNWIND others AS other MATCH (other)-[r]-() \
                  WITH DISTINCT r, node, others, config \
                  WITH r, startNode(r) = endNode(r) AS wasSelf, config, \
                    CASE WHEN startNode(r) IN others THEN node ELSE startNode(r) END AS a, \
                    CASE WHEN endNode(r) IN others THEN node ELSE endNode(r) END AS b \
                  WHERE a <> b OR CASE WHEN wasSelf THEN coalesce(config.preserveExistingSelfRels, true) \
                    ELSE coalesce(config.produceSelfRel, true) END \
                  CREATE (a)-[copy:$(type(r))]->(b) SET copy = properties(r) } \
                FOREACH (other IN others | DETACH DELETE other) \
                SET node = merged SET node:$(names) \
                CALL (node, config) { \
                  MATCH (node)-[r]-() WHERE coalesce(config.mergeRels, false) \
                  WITH startNode(r) AS a, endNode(r) AS b, type(r) AS name, config, collect(DISTINCT r) AS alike \
                  WHERE size(alike) > 1 \
                  WITH alike[0] AS kept, alike[1..] AS gone, ` merged`(alike, config) AS merged \
                  SET kept = merged FOREACH (r IN gone | DELETE r) } \
                RETURN node",
    },
    Entry {
        name: "apoc.refactor.mergeRelationships",
        description: "Merges relationships into the first of them, which gets their properties, as with \
                      `apoc.refactor.mergeNodes`.",
        parameters: &[("rels", List), ("config", Entries)],
        required: 1,
        results: RELATIONSHIP,
        writes: true,
        query: "WITH ` relationships`(rels) AS all, coalesce(config, {}) AS config \
                WITH all[0] AS rel, all[1..] AS gone, ` merged`(all, config) AS merged WHERE rel IS NOT NULL \
                SET rel = merged FOREACH (r IN gone | DELETE r) RETURN rel",
    },
    Entry {
        name: "apoc.refactor.rename.label",
        description: "Gives another label to all nodes with a label, or to those of a list.",
        parameters: &[("oldLabel", Text), ("newLabel", Text), ("nodes", List)],
        required: 2,
        results: RENAMED,
        writes: true,
        query: "MATCH (node:$(oldLabel)) WHERE size(coalesce(nodes, [])) = 0 OR node IN nodes \
                SET node:$(newLabel) REMOVE node:$(oldLabel) \
                RETURN count(*) AS total, count(*) AS committedOperations",
    },
    Entry {
        name: "apoc.refactor.rename.nodeProperty",
        description: "Gives another name to a property of all nodes that have it, or of those of a list.",
        parameters: &[
            ("oldName", Text),
            ("newName", Text),
            ("nodes", List),
            ("config", Entries),
        ],
        required: 2,
        results: RENAMED,
        writes: true,
        query: "MATCH (node) WHERE node[oldName] IS NOT NULL AND (size(coalesce(nodes, [])) = 0 OR node IN nodes) \
                SET node[newName] = node[oldName] REMOVE node[oldName] \
                RETURN count(*) AS total, count(*) AS committedOperations",
    },
    Entry {
        name: "apoc.refactor.rename.type",
        description: "Gives another type to all relationships of a type, or to those of a list.",
        parameters: &[
            ("oldType", Text),
            ("newType", Text),
            ("rels", List),
            ("config", Entries),
        ],
        required: 2,
        results: RENAMED,
        writes: true,
        query: "MATCH (a)-[old:$(oldType)]->(b) WHERE size(coalesce(rels, [])) = 0 OR old IN rels \
                CREATE (a)-[new:$(newType)]->(b) SET new = properties(old) DELETE old \
                RETURN count(*) AS total, count(*) AS committedOperations",
    },
    Entry {
        name: "apoc.refactor.rename.typeProperty",
        description: "Gives another name to a property of all relationships that have it, or of those of a list.",
        parameters: &[
            ("oldName", Text),
            ("newName", Text),
            ("rels", List),
            ("config", Entries),
        ],
        required: 2,
        results: RENAMED,
        writes: true,
        query: "MATCH ()-[rel]->() WHERE rel[oldName] IS NOT NULL AND (size(coalesce(rels, [])) = 0 OR rel IN rels) \
                SET rel[newName] = rel[oldName] REMOVE rel[oldName] \
                RETURN count(*) AS total, count(*) AS committedOperations",
    },
    Entry {
        name: "apoc.refactor.setType",
        description: "Replaces a relationship with a copy of type `newType`. The copy has a new ID.",
        parameters: &[
            ("rel", Relationship),
            ("newType", Text),
            ("config", Entries),
        ],
        required: 2,
        results: CHANGED,
        writes: true,
        query: "WITH rel, newType, startNode(rel) AS a, endNode(rel) AS b, id(rel) AS input WHERE rel IS NOT NULL \
                CREATE (a)-[output:$(newType)]->(b) SET output = properties(rel) \
                DELETE rel RETURN input, output, null AS error",
    },
    Entry {
        name: "apoc.refactor.to",
        description: "Replaces a relationship with a copy that ends at `endNode`. The copy has a new ID.",
        parameters: &[
            ("rel", Relationship),
            ("endNode", Node),
            ("config", Entries),
        ],
        required: 2,
        results: CHANGED,
        writes: true,
        query: "WITH rel, startNode(rel) AS a, endNode AS b, id(rel) AS input WHERE rel IS NOT NULL \
                CREATE (a)-[output:$(type(rel))]->(b) SET output = properties(rel) \
                DELETE rel RETURN input, output, null AS error",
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
            " merged",
            "The properties of elements in one map.",
            [list("elements"), map_of("config")],
            0,
            Type::Map,
            merged,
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
            let Some(retrograph_graph::ids::ElementId::Relationship(id)) =
                element_named(other, true)
            else {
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

/// The properties of elements in one map, the first element first, by what the settings say of keys that several have.
fn merged(context: &mut CallContext<'_>, arguments: &[Value]) -> Result<Value, QueryError> {
    let config = map_at(arguments, 1)?.cloned().unwrap_or_default();
    let mut all = Map::default();
    for element in items(arguments, 0)?.unwrap_or_default() {
        let is_relationship = matches!(element, Value::Relationship(_));
        for (key, value) in property::properties_of(context, element)? {
            let Some(own) = all.get(&key) else {
                all.insert(key, value);
                continue;
            };
            let rule = match config.get("properties") {
                None | Some(Value::Null) if is_relationship => "combine",
                Some(Value::String(rule)) => rule,
                Some(Value::Map(rules)) => {
                    let mut found = "overwrite";
                    for (pattern, rule) in rules.iter() {
                        if let Value::String(rule) = rule
                            && (**pattern == *key || regex::is_match(&key, pattern)?)
                        {
                            found = rule;
                            if &**pattern != ".*" {
                                break;
                            }
                        }
                    }
                    found
                }
                _ => "overwrite",
            };
            match rule {
                "discard" => {}
                "combine" => {
                    let combined = combined(own, &value, config.get("singleElementAsArray"));
                    all.insert(key, combined);
                }
                "overwrite" | "override" => drop(all.insert(key, value)),
                other => {
                    let message = format!(
                        "properties are merged by 'overwrite', 'discard' or 'combine', not by '{other}'"
                    );
                    return Err(RuntimeError::argument(message).into());
                }
            }
        }
    }
    Ok(map_from(all))
}

/// The values of two properties, each once: a list if they are several.
fn combined(left: &Value, right: &Value, keeps_list: Option<&Value>) -> Value {
    let mut values: Vec<Value> = Vec::new();
    for side in [left, right] {
        let items = match side {
            Value::List(items) => items.to_vec(),
            one => vec![one.clone()],
        };
        for item in items {
            if !values.contains(&item) {
                values.push(item);
            }
        }
    }
    match values.as_slice() {
        [only] if keeps_list != Some(&Value::Bool(true)) => only.clone(),
        _ => list_of(values),
    }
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
