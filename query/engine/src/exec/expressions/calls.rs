//! Functions over a batch, and the operators whose work grows with their lists and texts.

use std::borrow::Cow;

use retrograph_graph::value::Value;
use smallvec::SmallVec;

use super::epochs::Instants;
use super::size_limit::Made;
use super::{
    element_calls, elements, eval_part, kernels, map_pairs, map_rows, per_row, per_unlike_row,
    size_limit, vectorized_calls,
};
use crate::base::error::QueryError;
use crate::exec::batch::Batch;
use crate::exec::caches::address;
use crate::exec::context::Context;
use crate::exec::memoize::Site;
use crate::exec::memoize::expressions::of_call;
use crate::exec::vector::Vector;
use crate::functions::internal::HAS_LABELS;
use crate::functions::{Function, operators};
use crate::plan::Expression;
use crate::plan::expression::{Arithmetic, StringTest};
use crate::rules::Rule;

/// `function(arguments)`.
pub(crate) fn call(
    function: &'static Function,
    arguments: &[Expression],
    batch: &Batch,
    context: &mut Context<'_>,
) -> Result<Vector, QueryError> {
    if batch.rows > 1
        && let Some(instants) = Instants::of(function, arguments)
        && context.rules.applies(Rule::EpochKernel)
    {
        return instants.values(batch, context);
    }
    let site = Site::Call {
        function: address(function),
        address: address(arguments),
    };
    let arguments = arguments
        .iter()
        .map(|argument| eval_part(argument, batch, context))
        .collect::<Result<SmallVec<_, 4>, _>>()?;
    let compute = |arguments: &[Cow<'_, Vector>], rows, context: &mut Context<'_>| {
        apply(function, arguments, rows, context)
    };
    // These take less time than keeping their values.
    if !function.is_deterministic || matches!(function.name, "size" | "head" | "last") {
        return compute(&arguments, batch.rows, context);
    }
    of_call(site, &arguments, batch.rows, context, compute)
}

/// The values of a function for so many rows.
pub(crate) fn apply(
    function: &Function,
    arguments: &[Cow<'_, Vector>],
    rows: usize,
    context: &Context<'_>,
) -> Result<Vector, QueryError> {
    let rows = if function.is_deterministic
        && arguments
            .iter()
            .all(|argument| matches!(**argument, Vector::Constant(_)))
    {
        1
    } else {
        rows
    };
    // A single trail is not made into a list either.
    if (rows > 1 || matches!(arguments, [only] if matches!(**only, Vector::Trails { .. })))
        && let Some(values) = vectorized_calls::of(function, arguments, rows)
    {
        return Ok(values);
    }
    let (deleted, mut made) = (context.deleted.is_some(), Made::of(rows));
    if rows > 1
        && !deleted
        && function.name == HAS_LABELS.name
        && let Some(values) = element_calls::have_labels(arguments, rows, context)?
    {
        return Ok(values);
    }
    context.call(|call| {
        let mut value = |values: &[Value]| {
            if function.null_propagates && values.iter().any(Value::is_null) {
                return Ok(Value::Null);
            }
            if deleted && let Some(known) = elements::of_deleted(function.name, values, context)? {
                return Ok(known);
            }
            let value = (function.body)(call, values);
            if let Ok(value) = &value {
                made.add(value, context)?;
            }
            value
        };
        if let [only] = arguments
            && function.is_deterministic
            && !deleted
        {
            return match element_calls::of(function.name, only, rows, context)? {
                Some(values) => Ok(values),
                None => map_rows(only, rows, |only| value(std::slice::from_ref(only))),
            };
        }
        let mut values: SmallVec<Value, 4> =
            std::iter::repeat_n(Value::Null, arguments.len()).collect();
        let of_row = |row| {
            for (value, argument) in values.iter_mut().zip(arguments) {
                if row == 0 || !matches!(**argument, Vector::Constant(_)) {
                    *value = argument.get(row);
                }
            }
            value(&values)
        };
        match function.is_deterministic {
            true => per_unlike_row(arguments.iter().map(|column| &**column), rows, of_row),
            false => per_row(rows, of_row),
        }
    })
}

/// `of[from..to]`.
pub(crate) fn slice(
    of: &Expression,
    bounds: [Option<&Expression>; 2],
    batch: &Batch,
    context: &mut Context<'_>,
) -> Result<Vector, QueryError> {
    let ends = [0, i64::MAX].map(|end| Expression::Literal(Value::Int(end)));
    let arguments = [
        eval_part(of, batch, context)?,
        eval_part(bounds[0].unwrap_or(&ends[0]), batch, context)?,
        eval_part(bounds[1].unwrap_or(&ends[1]), batch, context)?,
    ];
    let site = Site::Slice(address(of));
    of_call(
        site,
        &arguments,
        batch.rows,
        context,
        |arguments, rows, context| sliced(arguments, rows, context),
    )
}

fn sliced(
    arguments: &[Cow<'_, Vector>],
    rows: usize,
    context: &Context<'_>,
) -> Result<Vector, QueryError> {
    let mut made = Made::of(rows);
    per_row(rows, |row| {
        let (from, to) = (arguments[1].value(row), arguments[2].value(row));
        let slice = operators::slice(&arguments[0].value(row), &from, &to);
        if let Ok(slice) = &slice {
            made.add(slice, context)?;
        }
        slice
    })
}

/// `STARTS WITH` and its kin.
pub(crate) fn string_test(
    expression: &Expression,
    test: StringTest,
    sides: [Cow<'_, Vector>; 2],
    rows: usize,
    context: &mut Context<'_>,
) -> Result<Vector, QueryError> {
    let site = Site::StringTest {
        test: test as u8,
        address: address(expression),
    };
    of_call(site, &sides, rows, context, |sides, rows, _| {
        map_pairs(&sides[0], &sides[1], rows, |left, right| {
            operators::string_test(test, left, right)
        })
    })
}

/// `+`.
#[inline]
pub(crate) fn add(
    expression: &Expression,
    sides: [Cow<'_, Vector>; 2],
    rows: usize,
    context: &mut Context<'_>,
) -> Result<Vector, QueryError> {
    let site = Site::Concatenation(address(expression));
    of_call(site, &sides, rows, context, |sides, rows, context| {
        let bytes = joinable_bytes(&sides[0], rows).saturating_add(joinable_bytes(&sides[1], rows));
        size_limit::check_ahead(rows, bytes)?;
        check_joined_bytes(bytes, context)?;
        kernels::arithmetic(Arithmetic::Add, &sides[0], &sides[1], rows)
    })
}

/// Joined strings and lists that are no longer than this together need no look at the limits.
const JOINED_BYTES_FREE: usize = 64 << 10;

/// Fails if there is no room for what strings and lists are to be joined to: doubled time and again, the
/// shortest one outgrows every machine.
pub(super) fn check_joined_bytes(bytes: usize, context: &Context<'_>) -> Result<(), QueryError> {
    if bytes <= JOINED_BYTES_FREE {
        return Ok(());
    }
    context.charge_at_least("Joining strings or lists", bytes)
}

/// What the strings and lists of a vector add to what they are joined to.
fn joinable_bytes(vector: &Vector, rows: usize) -> usize {
    let of = |value: &Value| match value {
        Value::String(text) => text.len(),
        Value::List(items) => size_of_val(&items[..]),
        _ => 0,
    };
    match vector {
        Vector::Constant(value) => rows.saturating_mul(of(value)),
        Vector::Any(values) => values.iter().map(of).sum(),
        Vector::Trails { trails, .. } => size_of::<Value>() * trails.relationships(),
        Vector::Dictionary { codes, values } => {
            let longest = values.iter().map(of).max().unwrap_or(0);
            codes.len().saturating_mul(longest)
        }
        _ => 0,
    }
}
