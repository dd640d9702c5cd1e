//! Functions and procedures by the names that people and tools know them by from the APOC library, with its
//! parameters and its answers to null.
//!
//! Each is declared once, with its description, in the file of its prefix. `SHOW FUNCTIONS`, `apoc.help` and the
//! reference are made of these declarations. Procedures that can be said in Cypher are: see [`written`].

mod coll;
mod convert;
mod date;
mod entities;
mod export;
pub(crate) mod files;
mod hashes;
mod help;
pub(crate) mod json;
mod map;
mod node;
mod numbers;
mod path;
mod pattern;
mod refactor;
pub(crate) mod running;
mod similarity;
mod text;
mod tree;
mod util;
pub(crate) mod written;

use std::sync::Arc;

use retrograph_graph::value::{Map, Value};

use super::procedures::listing::Listed;
use super::registry::{function, parameter};
use super::{Function, Parameter, Procedure, ScalarBody};
use crate::base::error::{QueryError, RuntimeError};
use crate::base::types::Type;

type Outcome = Result<Value, QueryError>;

/// The functions.
pub(super) fn functions() -> Vec<Function> {
    [
        coll::functions(),
        convert::functions(),
        date::functions(),
        entities::functions(),
        hashes::functions(),
        help::functions(),
        map::functions(),
        node::functions(),
        numbers::functions(),
        running::functions(),
        text::functions(),
        util::functions(),
    ]
    .into_iter()
    .flatten()
    .collect()
}

/// The procedures.
pub(super) fn procedures(listed: &Listed) -> Vec<Procedure> {
    let of_state = |all: Vec<Procedure>| all.into_iter().map(Procedure::of_state).collect();
    [
        of_state(coll::procedures()),
        entities::procedures(),
        export::procedures(),
        files::procedures(),
        help::procedures(listed),
        of_state(path::procedures()),
        running::procedures(),
        of_state(tree::procedures()),
        util::procedures(),
        written::procedures(),
    ]
    .into_iter()
    .flatten()
    .collect()
}

/// Whether the procedure of this name writes.
pub(crate) fn writes(procedure: &str) -> bool {
    running::may(procedure) == running::May::Write || written::writes(procedure)
}

/// A function that sees null, of whose parameters the last few may be left out.
fn entry<const N: usize>(
    name: &'static str,
    description: &'static str,
    parameters: [Parameter; N],
    optional: usize,
    returns: Type,
    body: ScalarBody,
) -> Function {
    function(name, description, parameters, returns, body)
        .optional(optional)
        .sees_null()
}

// Parameters by what they accept.

fn list(name: &'static str) -> Parameter {
    parameter(name, [Type::list()])
}

fn string(name: &'static str) -> Parameter {
    parameter(name, [Type::String])
}

fn integer(name: &'static str) -> Parameter {
    parameter(name, [Type::Integer])
}

fn number(name: &'static str) -> Parameter {
    parameter(name, [Type::Number])
}

fn flag(name: &'static str) -> Parameter {
    parameter(name, [Type::Boolean])
}

fn map_of(name: &'static str) -> Parameter {
    parameter(name, [Type::Map])
}

fn any(name: &'static str) -> Parameter {
    parameter(name, [Type::Any])
}

// Arguments by what they are; none for null and for what was left out.

fn wrong(wanted: &str, got: &Value) -> QueryError {
    let message = format!("{wanted} is wanted here, not {}", got.type_name());
    RuntimeError::type_error(message).into()
}

fn given<'a, T>(
    arguments: &'a [Value],
    place: usize,
    wanted: &str,
    read: impl FnOnce(&'a Value) -> Option<T>,
) -> Result<Option<T>, QueryError> {
    match arguments.get(place) {
        None | Some(Value::Null) => Ok(None),
        Some(value) => read(value).map(Some).ok_or_else(|| wrong(wanted, value)),
    }
}

fn items(arguments: &[Value], place: usize) -> Result<Option<&[Value]>, QueryError> {
    given(arguments, place, "a list", |value| match value {
        Value::List(items) => Some(&**items),
        _ => None,
    })
}

fn str_at(arguments: &[Value], place: usize) -> Result<Option<&Arc<str>>, QueryError> {
    given(arguments, place, "a string", |value| match value {
        Value::String(text) => Some(text),
        _ => None,
    })
}

fn int_at(arguments: &[Value], place: usize) -> Result<Option<i64>, QueryError> {
    given(arguments, place, "an integer", |value| match value {
        Value::Int(number) => Some(*number),
        _ => None,
    })
}

fn float_of(value: &Value) -> Option<f64> {
    match value {
        #[allow(clippy::cast_precision_loss, reason = "as numbers mix elsewhere")]
        Value::Int(number) => Some(*number as f64),
        Value::Float(number) => Some(*number),
        _ => None,
    }
}

fn float_at(arguments: &[Value], place: usize) -> Result<Option<f64>, QueryError> {
    given(arguments, place, "a number", float_of)
}

fn bool_at(arguments: &[Value], place: usize, default: bool) -> Result<bool, QueryError> {
    let given = given(arguments, place, "true or false", |value| match value {
        Value::Bool(truth) => Some(*truth),
        _ => None,
    })?;
    Ok(given.unwrap_or(default))
}

fn map_at(arguments: &[Value], place: usize) -> Result<Option<&Arc<Map>>, QueryError> {
    given(arguments, place, "a map", |value| match value {
        Value::Map(map) => Some(map),
        _ => None,
    })
}

fn names_at(arguments: &[Value], place: usize) -> Result<Vec<Arc<str>>, QueryError> {
    let items = items(arguments, place)?.unwrap_or_default().iter();
    let names = items.map(|item| match item {
        Value::String(name) => Ok(Arc::clone(name)),
        other => Err(wrong("a list of strings", other)),
    });
    names.collect()
}

/// Fails if a pattern asks for more digits than the formatting of Rust takes.
fn check_digits(digits: usize) -> Result<(), QueryError> {
    const MOST: usize = u16::MAX as usize - 1;
    match digits {
        ..=MOST => Ok(()),
        _ => Err(
            RuntimeError::argument(format!("a number is shown with {MOST} digits at most")).into(),
        ),
    }
}

/// A place or number of items that is not negative.
fn size_of_int(number: i64) -> usize {
    usize::try_from(number).unwrap_or(0)
}

fn whole(number: usize) -> Value {
    Value::Int(i64::try_from(number).unwrap_or(i64::MAX))
}

fn list_of(items: impl IntoIterator<Item = Value>) -> Value {
    Value::List(items.into_iter().collect())
}

fn map_from(map: Map) -> Value {
    Value::Map(Arc::new(map))
}
