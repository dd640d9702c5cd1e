//! `apoc.any`, `apoc.create`, `apoc.label`, `apoc.meta.cypher` and `apoc.schema`: single elements and values.

use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use retrograph_graph::value::{Map, Value};
use uuid::Uuid;

use super::{Outcome, any, entry, int_at, list, map_from, names_at, size_of_int, str_at, string};
use crate::base::error::{QueryError, RuntimeError};
use crate::base::schema_items::{constraint_items, index_items};
use crate::base::types::Type;
use crate::functions::procedures::with_arguments;
use crate::functions::registry::{function, parameter};
use crate::functions::{CallContext, Function, Procedure, conversion, graph, property};

fn types(context: &mut CallContext<'_>, arguments: &[Value]) -> Outcome {
    let named = |(key, value): (&Arc<str>, &Value)| (Arc::clone(key), type_text(value).into());
    let properties = property::properties_of(context, &arguments[0])?;
    let types: Map = properties.iter().map(named).collect();
    Ok(Value::Map(Arc::new(types)))
}

/// The name of a type with underscores: `DATE_TIME`, `LIST OF INTEGER`.
fn type_text(value: &Value) -> String {
    match value {
        Value::List(items) => {
            let mut names = items.iter().map(type_text);
            match names.next() {
                Some(first) if names.all(|name| name == first) => format!("LIST OF {first}"),
                _ => "LIST OF ANY".to_owned(),
            }
        }
        Value::Time(_) => "TIME".to_owned(),
        Value::LocalTime(_) => "LOCAL_TIME".to_owned(),
        Value::DateTime(_) => "DATE_TIME".to_owned(),
        Value::LocalDateTime(_) => "LOCAL_DATE_TIME".to_owned(),
        other => other.type_name().replace(' ', "_"),
    }
}

/// Whether an index or a constraint is on these properties of a label or type.
fn has_rule(
    context: &CallContext<'_>,
    arguments: &[Value],
    of_relationships: bool,
    is_constraint: bool,
) -> Outcome {
    let Some(name) = str_at(arguments, 0)? else {
        return Ok(Value::Null);
    };
    let properties = names_at(arguments, 1)?;
    let has = match is_constraint {
        true => constraint_items(context.read).iter().any(|item| {
            item.is_relationship == of_relationships
                && item.target == *name
                && item.properties == properties
        }),
        false => index_items(context.read).iter().any(|item| {
            item.is_relationship == of_relationships
                && item.names.contains(name)
                && item.properties == properties
        }),
    };
    Ok(Value::Bool(has))
}

fn read_uuid(text: &str) -> Result<Uuid, QueryError> {
    Uuid::parse_str(text).map_err(|_| RuntimeError::argument(format!("'{text}' is no UUID")).into())
}

#[allow(clippy::too_many_lines, reason = "a table")]
pub(super) fn functions() -> Vec<Function> {
    let thing = |name| parameter(name, [Type::Node, Type::Relationship, Type::Map]);
    let element = |name| parameter(name, [Type::Node, Type::Relationship]);
    let on = |name| [string(name), list("propertyName")];
    vec![
        entry(
            "apoc.any.isDeleted",
            "Whether a node or relationship does not exist any more.",
            [element("object")],
            0,
            Type::Boolean,
            |context, a| {
                Ok(Value::Bool(match &a[0] {
                    Value::Node(node) => !context.view(node.view).node_exists(node.id)?,
                    Value::Relationship(found) => {
                        !context.view(found.view).relationship_exists(found.id)?
                    }
                    _ => true,
                }))
            },
        ),
        entry(
            "apoc.any.properties",
            "The properties of a node or relationship or the entries of a map; only these, if keys are given.",
            [thing("thing"), list("keys")],
            1,
            Type::Map,
            |context, a| {
                if a[0].is_null() {
                    return Ok(Value::Null);
                }
                let mut properties = property::properties_of(context, &a[0])?;
                if a.get(1).is_some_and(|keys| !keys.is_null()) {
                    let keys = names_at(a, 1)?;
                    properties.retain(|key, _| keys.contains(key));
                }
                Ok(map_from(properties))
            },
        ),
        function(
            "apoc.any.property",
            "A property of a node or relationship, or an entry of a map; null if there is none.",
            [thing("thing"), string("key")],
            Type::Any,
            |context, a| property::index(context, &a[0], &a[1]),
        ),
        entry(
            "apoc.create.uuid",
            "A random UUID.",
            [],
            0,
            Type::String,
            conversion::random_uuid,
        )
        .volatile(),
        entry(
            "apoc.create.uuidBase64",
            "A random UUID in Base64.",
            [],
            0,
            Type::String,
            |context, _| {
                let uuid = conversion::random_uuid(context, &[])?;
                let text = str_at(&[uuid], 0)?
                    .map(|text| read_uuid(text))
                    .transpose()?;
                Ok(text.map_or(Value::Null, |uuid| {
                    STANDARD_NO_PAD.encode(uuid.as_bytes()).into()
                }))
            },
        )
        .volatile(),
        entry(
            "apoc.create.uuidBase64ToHex",
            "The UUID that Base64 stands for.",
            [string("base64Uuid")],
            0,
            Type::String,
            |_, a| {
                let Some(text) = str_at(a, 0)? else {
                    return Ok(Value::Null);
                };
                let bytes = STANDARD_NO_PAD.decode(text.trim_end_matches('=')).ok();
                let uuid = bytes.and_then(|bytes| Uuid::from_slice(&bytes).ok());
                let uuid = uuid.ok_or_else(|| {
                    RuntimeError::argument(format!("'{text}' is no UUID in Base64"))
                })?;
                Ok(uuid.to_string().into())
            },
        ),
        entry(
            "apoc.create.uuidHexToBase64",
            "A UUID in Base64.",
            [string("uuid")],
            0,
            Type::String,
            |_, a| {
                let uuid = str_at(a, 0)?.map(|text| read_uuid(text)).transpose()?;
                Ok(uuid.map_or(Value::Null, |uuid| {
                    STANDARD_NO_PAD.encode(uuid.as_bytes()).into()
                }))
            },
        ),
        entry(
            "apoc.label.exists",
            "Whether a node has a label, or a relationship a type.",
            [element("node"), string("label")],
            0,
            Type::Boolean,
            |context, a| {
                let one = std::slice::from_ref(&a[0]);
                let own = match &a[0] {
                    Value::Node(_) => graph::labels(context, one)?,
                    Value::Relationship(_) => graph::relationship_type(context, one)?,
                    _ => return Ok(Value::Bool(false)),
                };
                Ok(Value::Bool(match &own {
                    Value::List(labels) => labels.contains(&a[1]),
                    own => *own == a[1],
                }))
            },
        ),
        entry(
            "apoc.meta.cypher.isType",
            "Whether a value is of a type, by the names that `apoc.meta.cypher.type` gives.",
            [any("value"), string("type")],
            0,
            Type::Boolean,
            |_, a| {
                Ok(Value::Bool(str_at(a, 1)?.is_some_and(|name| {
                    type_text(&a[0]).eq_ignore_ascii_case(name)
                })))
            },
        ),
        entry(
            "apoc.meta.cypher.type",
            "The name of the type of a value.",
            [any("value")],
            0,
            Type::String,
            |_, a| Ok(type_text(&a[0]).into()),
        ),
        function(
            "apoc.meta.cypher.types",
            "The names of the types of the properties of a node or relationship, or of the entries of a map.",
            [thing("props")],
            Type::Map,
            types,
        ),
        entry(
            "apoc.schema.node.constraintExists",
            "Whether a constraint is on these properties of a label.",
            on("labelName"),
            0,
            Type::Boolean,
            |context, a| has_rule(context, a, false, true),
        ),
        entry(
            "apoc.schema.node.indexExists",
            "Whether an index is on these properties of a label.",
            on("labelName"),
            0,
            Type::Boolean,
            |context, a| has_rule(context, a, false, false),
        ),
        entry(
            "apoc.schema.relationship.constraintExists",
            "Whether a constraint is on these properties of a relationship type.",
            on("type"),
            0,
            Type::Boolean,
            |context, a| has_rule(context, a, true, true),
        ),
        entry(
            "apoc.schema.relationship.indexExists",
            "Whether an index is on these properties of a relationship type.",
            on("type"),
            0,
            Type::Boolean,
            |context, a| has_rule(context, a, true, false),
        ),
    ]
}

pub(super) fn procedures() -> Vec<Procedure> {
    vec![with_arguments(
        "apoc.create.uuids",
        "So many random UUIDs.",
        &[("count", Type::Integer)],
        1,
        &[("row", Type::Integer), ("uuid", Type::String)],
        |context, arguments, sink| {
            for row in 0..size_of_int(int_at(arguments, 0)?.unwrap_or(0)) {
                let uuid = conversion::random_uuid(context, &[])?;
                sink(vec![super::whole(row), uuid])?;
            }
            Ok(())
        },
    )]
}
