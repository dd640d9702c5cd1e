//! `apoc.node`, `apoc.nodes` and `apoc.rel`: what leads away from nodes.

use std::sync::Arc;

use retrograph_graph::GraphRead;
use retrograph_graph::ids::{Direction, NodeId, TypeId};
use retrograph_graph::value::{NodeRef, Value, ViewNumber};

use super::{Outcome, entry, list_of, map_from, str_at, string, whole, wrong};
use crate::base::error::QueryError;
use crate::base::types::Type;
use crate::functions::registry::parameter;
use crate::functions::{CallContext, Function, graph};

/// Relationships of a type, or of any, in a direction, or in either.
#[derive(Clone, Debug)]
pub(super) struct Kind {
    pub name: Option<Arc<str>>,
    /// The type in the view; none if nothing has it, or if any will do.
    pub type_id: Option<TypeId>,
    pub direction: Option<Direction>,
}

impl Kind {
    /// The types to ask for; none if there can be no such relationship.
    pub(super) fn types(&self) -> Option<Vec<TypeId>> {
        match (&self.name, self.type_id) {
            (Some(_), None) => None,
            (_, found) => Some(found.into_iter().collect()),
        }
    }
}

/// Reads `KNOWS>|<LIKES|WORKS_AT`; an empty text stands for all relationships.
pub(super) fn kinds(read: &GraphRead, written: &str) -> Vec<Kind> {
    let catalog = read.catalog();
    let parts = written.split('|').map(str::trim);
    let mut kinds: Vec<Kind> = parts
        .filter(|part| !part.is_empty())
        .map(|part| {
            let (is_in, is_out) = (part.starts_with('<'), part.ends_with('>'));
            let name = part
                .trim_start_matches('<')
                .trim_end_matches('>')
                .trim_matches('`');
            Kind {
                name: (!name.is_empty()).then(|| Arc::from(name)),
                type_id: catalog.relationship_type(name),
                direction: match (is_in, is_out) {
                    (true, false) => Some(Direction::Incoming),
                    (false, true) => Some(Direction::Outgoing),
                    _ => None,
                },
            }
        })
        .collect();
    if kinds.is_empty() {
        kinds.push(Kind {
            name: None,
            type_id: None,
            direction: None,
        });
    }
    kinds
}

fn node_at<'a>(
    context: &'a CallContext<'_>,
    arguments: &[Value],
) -> Result<Option<(&'a GraphRead, NodeId, ViewNumber)>, QueryError> {
    match &arguments[0] {
        Value::Null => Ok(None),
        Value::Node(node) => Ok(Some((context.view(node.view), node.id, node.view))),
        other => Err(wrong("a node", other)),
    }
}

fn kinds_at(read: &GraphRead, arguments: &[Value], place: usize) -> Result<Vec<Kind>, QueryError> {
    Ok(kinds(
        read,
        str_at(arguments, place)?.map_or("", |text| text),
    ))
}

/// The number of relationships of some kinds, all in one direction if one is given.
fn degree(
    read: &GraphRead,
    node: NodeId,
    kinds: &[Kind],
    only: Option<Direction>,
) -> Result<u64, QueryError> {
    let mut sum = 0;
    for kind in kinds {
        if let Some(types) = kind.types() {
            sum += read.degree(node, only.or(kind.direction), &types)?;
        }
    }
    Ok(sum)
}

fn degree_of(
    context: &mut CallContext<'_>,
    arguments: &[Value],
    only: Option<Direction>,
) -> Outcome {
    let Some((read, node, _)) = node_at(context, arguments)? else {
        return Ok(Value::Null);
    };
    let degree = degree(read, node, &kinds_at(read, arguments, 1)?, only)?;
    Ok(Value::Int(i64::try_from(degree).unwrap_or(i64::MAX)))
}

fn type_names(read: &GraphRead, node: NodeId, kinds: &[Kind]) -> Result<Vec<Arc<str>>, QueryError> {
    let mut found = std::collections::BTreeSet::new();
    for kind in kinds {
        if let Some(types) = kind.types() {
            read.expand(node, kind.direction, &types, |_, _, type_id| {
                found.insert(type_id);
            })?;
        }
    }
    let catalog = read.catalog();
    let mut names: Vec<Arc<str>> = found
        .into_iter()
        .filter_map(|id| catalog.type_name(id))
        .collect();
    names.sort();
    Ok(names)
}

#[allow(clippy::too_many_lines, reason = "a table")]
pub(super) fn functions() -> Vec<Function> {
    let node = |name| parameter(name, [Type::Node]);
    let relationship = || parameter("rel", [Type::Relationship]);
    let types = || string("relTypes");
    vec![
        entry(
            "apoc.node.degree",
            "The number of relationships of a node, of types such as 'KNOWS>|<LIKES'.",
            [node("node"), types()],
            1,
            Type::Integer,
            |context, a| degree_of(context, a, None),
        ),
        entry(
            "apoc.node.degree.in",
            "The number of relationships that lead to a node.",
            [node("node"), types()],
            1,
            Type::Integer,
            |context, a| degree_of(context, a, Some(Direction::Incoming)),
        ),
        entry(
            "apoc.node.degree.out",
            "The number of relationships that lead away from a node.",
            [node("node"), types()],
            1,
            Type::Integer,
            |context, a| degree_of(context, a, Some(Direction::Outgoing)),
        ),
        entry(
            "apoc.node.id",
            "The number of a node.",
            [node("node")],
            0,
            Type::Integer,
            |context, a| {
                Ok(node_at(context, a)?
                    .map_or(Value::Null, |(_, node, _)| Value::Int(node.0.cast_signed())))
            },
        ),
        entry(
            "apoc.node.labels",
            "The labels of a node.",
            [node("node")],
            0,
            Type::List(Box::new(Type::String)),
            |context, a| match a[0].is_null() {
                true => Ok(Value::Null),
                false => graph::labels(context, a),
            },
        ),
        entry(
            "apoc.node.relationship.exists",
            "Whether a node has a relationship, of types such as 'KNOWS>|<LIKES'.",
            [node("node"), types()],
            1,
            Type::Boolean,
            |context, a| {
                let Some((read, node, _)) = node_at(context, a)? else {
                    return Ok(Value::Null);
                };
                Ok(Value::Bool(
                    degree(read, node, &kinds_at(read, a, 1)?, None)? > 0,
                ))
            },
        ),
        entry(
            "apoc.node.relationship.types",
            "The types of the relationships of a node.",
            [node("node"), types()],
            1,
            Type::List(Box::new(Type::String)),
            |context, a| {
                let Some((read, node, _)) = node_at(context, a)? else {
                    return Ok(Value::Null);
                };
                let names = type_names(read, node, &kinds_at(read, a, 1)?)?;
                Ok(list_of(names.into_iter().map(Value::String)))
            },
        ),
        entry(
            "apoc.node.relationships.exist",
            "For each of some types, whether a node has a relationship of it.",
            [node("node"), types()],
            1,
            Type::Map,
            |context, a| {
                let Some((read, node, _)) = node_at(context, a)? else {
                    return Ok(Value::Null);
                };
                let written = str_at(a, 1)?.map_or("", |text| text);
                let names: Vec<Arc<str>> = match written.is_empty() {
                    true => type_names(read, node, &kinds(read, ""))?,
                    false => written.split('|').map(|part| part.trim().into()).collect(),
                };
                let has = |name: Arc<str>| {
                    let degree = degree(read, node, &kinds(read, &name), None)?;
                    Ok((name, Value::Bool(degree > 0)))
                };
                names
                    .into_iter()
                    .map(has)
                    .collect::<Result<_, QueryError>>()
                    .map(map_from)
            },
        ),
        entry(
            "apoc.nodes.connected",
            "Whether two nodes are the same node or are joined by a relationship. Any type and direction counts, unless `types` gives a filter such as 'KNOWS>|<LIKES'.",
            [node("startNode"), node("endNode"), string("types")],
            1,
            Type::Boolean,
            |context, a| {
                let (Some((read, start, _)), Value::Node(NodeRef { id: end, .. })) =
                    (node_at(context, a)?, &a[1])
                else {
                    return Ok(Value::Null);
                };
                let mut is_connected = start == *end;
                for kind in kinds_at(read, a, 2)? {
                    if let Some(types) = kind.types() {
                        read.expand_into(start, kind.direction, &types, *end, |_, _, _| {
                            is_connected = true
                        })?;
                    }
                }
                Ok(Value::Bool(is_connected))
            },
        ),
        entry(
            "apoc.nodes.isDense",
            "Whether a node has more than 50 relationships.",
            [node("node")],
            0,
            Type::Boolean,
            |context, a| {
                let Some((read, node, _)) = node_at(context, a)? else {
                    return Ok(Value::Null);
                };
                Ok(Value::Bool(read.degree(node, None, &[])? > 50))
            },
        ),
        entry(
            "apoc.rel.endNode",
            "The node where a relationship ends.",
            [relationship()],
            0,
            Type::Node,
            |context, a| graph::end_of(context, &a[0], false),
        ),
        entry(
            "apoc.rel.id",
            "The number of a relationship.",
            [relationship()],
            0,
            Type::Integer,
            |_, a| match &a[0] {
                Value::Null => Ok(Value::Null),
                Value::Relationship(found) => {
                    Ok(whole(usize::try_from(found.id.0).unwrap_or(usize::MAX)))
                }
                other => Err(wrong("a relationship", other)),
            },
        ),
        entry(
            "apoc.rel.startNode",
            "The node where a relationship starts.",
            [relationship()],
            0,
            Type::Node,
            |context, a| graph::end_of(context, &a[0], true),
        ),
        entry(
            "apoc.rel.type",
            "The type of a relationship.",
            [relationship()],
            0,
            Type::String,
            |context, a| match a[0].is_null() {
                true => Ok(Value::Null),
                false => graph::relationship_type(context, a),
            },
        ),
    ]
}
