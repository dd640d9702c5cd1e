//! The functions of Neo4j's Graph Data Science library that need no projection. The crate `retrograph-gds` has its procedures.

use retrograph_graph::ids::NodeId;
use retrograph_graph::value::{NodeRef, Value};

use super::registry::{function, parameter};
use super::{CallContext, Function, wrong_type};
use crate::base::error::QueryError;
use crate::base::types::Type;

/// The release of the library whose names are followed. Its client chooses its calls by this.
const VERSION: &str = "2.13.0";

pub(super) fn functions() -> Vec<Function> {
    let number = || [parameter("value", [Type::Integer, Type::Float])];
    vec![
        function(
            "gds.version",
            "The release of Neo4j's Graph Data Science library whose names `gds.*` follows.",
            [],
            Type::String,
            |_, _| Ok(VERSION.into()),
        ),
        function(
            "gds.util.asNode",
            "The node of a `nodeId`, or null if there is none.",
            [parameter("nodeId", [Type::Integer, Type::Node])],
            Type::Node,
            |context, arguments| node(context, &arguments[0]),
        ),
        function(
            "gds.util.asNodes",
            "The nodes of a list of `nodeIds`.",
            [parameter("nodeIds", [Type::list()])],
            Type::list(),
            |context, arguments| match &arguments[0] {
                Value::List(ids) => ids
                    .iter()
                    .map(|id| node(context, id))
                    .collect::<Result<_, _>>()
                    .map(Value::List),
                other => Err(wrong_type("gds.util.asNodes", "a list", other)),
            },
        ),
        function(
            "gds.util.NaN",
            "The float that is no number.",
            [],
            Type::Float,
            |_, _| Ok(Value::Float(f64::NAN)),
        ),
        function(
            "gds.util.infinity",
            "Positive infinity.",
            [],
            Type::Float,
            |_, _| Ok(Value::Float(f64::INFINITY)),
        ),
        function(
            "gds.util.isFinite",
            "Whether a number is neither infinite nor NaN.",
            number(),
            Type::Boolean,
            |_, arguments| Ok(Value::Bool(is_finite(&arguments[0]))),
        )
        .sees_null(),
        function(
            "gds.util.isInfinite",
            "Whether a number is infinite, NaN or null.",
            number(),
            Type::Boolean,
            |_, arguments| Ok(Value::Bool(!is_finite(&arguments[0]))),
        )
        .sees_null(),
    ]
}

fn is_finite(value: &Value) -> bool {
    matches!(value, Value::Int(_)) || matches!(value, Value::Float(number) if number.is_finite())
}

fn node(context: &CallContext<'_>, id: &Value) -> Result<Value, QueryError> {
    match id {
        Value::Node(_) | Value::Null => Ok(id.clone()),
        Value::Int(number @ 0..) if context.read.node_exists(NodeId(number.cast_unsigned()))? => {
            Ok(Value::Node(NodeRef {
                id: NodeId(number.cast_unsigned()),
                view: context.number,
            }))
        }
        Value::Int(_) => Ok(Value::Null),
        other => Err(wrong_type("gds.util.asNode", "the id of a node", other)),
    }
}
