//! The limit on how deep a query nests lists and maps. Whatever looks at a value, or drops it, goes down into it on the stack.

use retrograph_graph::value::{Map, Value};

use crate::base::error::QueryError;
use crate::exec::context::Context;
use crate::exec::vector::{Vector, are_shared};
use crate::functions::check_depth;

/// Fails if a value is too deep; `of` says whose it is. One that has the same list in many places takes long, and can be stopped.
pub(crate) fn check(value: &Value, of: &str, context: &Context<'_>) -> Result<(), QueryError> {
    let is_nested = |value: &&Value| matches!(value, Value::List(_) | Value::Map(_));
    let mut open = Vec::from_iter(Some(value).filter(is_nested).map(|value| (value, 0)));
    let mut seen = 0_u64;
    while let Some((value, depth)) = open.pop() {
        check_depth(depth, of)?;
        match value {
            Value::List(items) => {
                open.extend(items.iter().filter(is_nested).map(|item| (item, depth + 1)))
            }
            Value::Map(map) => {
                open.extend(map.values().filter(is_nested).map(|item| (item, depth + 1)))
            }
            _ => {}
        }
        seen += 1;
        if seen.is_multiple_of(1_024) {
            context.check_limits()?;
        }
    }
    Ok(())
}

/// The same for what an inner query is given: many of them may each nest a little. What the last one was given is known.
pub(crate) fn check_given(given: &Map, context: &mut Context<'_>) -> Result<(), QueryError> {
    for (name, value) in given {
        if !context
            .memo()
            .given
            .get(name)
            .is_some_and(|last| are_shared(last, value))
        {
            check(value, "a parameter", context)?;
        }
    }
    context.memo().given.clone_from(given);
    Ok(())
}

/// The same for the values of a variable.
#[cold]
pub(super) fn check_variable(vector: &Vector, context: &Context<'_>) -> Result<(), QueryError> {
    let values = match vector {
        Vector::Constant(value) => std::slice::from_ref(value),
        Vector::Dictionary { values, .. } => values,
        Vector::Any(values) => values,
        _ => &[],
    };
    values
        .chunk_by(are_shared)
        .try_for_each(|run| check(&run[0], "a variable", context))
}
