//! Calls of functions over a batch.

use retrograph_graph::value::Value;
use smallvec::SmallVec;

use super::batch::Batch;
use super::context::Context;
use super::expression::{eval, map_rows, per_row};
use super::vector::Vector;
use super::{elements, names};
use crate::base::error::QueryError;
use crate::functions::Function;
use crate::plan::Expression;

pub(super) fn call(
    function: &'static Function,
    arguments: &[Expression],
    batch: &Batch,
    context: &mut Context<'_>,
) -> Result<Vector, QueryError> {
    let arguments = arguments
        .iter()
        .map(|argument| eval(argument, batch, context))
        .collect::<Result<SmallVec<[_; 4]>, _>>()?;
    let rows = if function.is_deterministic
        && arguments
            .iter()
            .all(|argument| matches!(**argument, Vector::Constant(_)))
    {
        1
    } else {
        batch.rows
    };
    let deleted = context.deleted.is_some();
    context.call(|call| {
        let mut value = |values: &[Value]| {
            if function.null_propagates && values.iter().any(Value::is_null) {
                return Ok(Value::Null);
            }
            if deleted && let Some(known) = elements::of_deleted(function.name, values, context)? {
                return Ok(known);
            }
            (function.body)(call, values)
        };
        if let [only] = &arguments[..]
            && function.is_deterministic
            && !deleted
        {
            return match names::of(function.name, only, rows, context)? {
                Some(names) => Ok(names),
                None => map_rows(only, rows, |only| value(std::slice::from_ref(only))),
            };
        }
        let mut values = SmallVec::<[Value; 4]>::from_elem(Value::Null, arguments.len());
        per_row(rows, |row| {
            for (value, argument) in values.iter_mut().zip(&arguments) {
                if row == 0 || !matches!(**argument, Vector::Constant(_)) {
                    *value = argument.get(row);
                }
            }
            value(&values)
        })
    })
}
