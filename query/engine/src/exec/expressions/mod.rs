//! Evaluates expressions over batches.
//!
//! [`eval`] gives the vector of an expression's values over the rows of a batch. Constants stay
//! constants, so a batch of one row is computed without allocating; flat vectors go through the
//! kernels of [`kernels`]; everything else goes row by row through the operators of
//! [`crate::functions`]. Parts that must not run on every row (later arms of AND, OR, CASE,
//! `coalesce`) run on a batch gathered from the rows still undecided.

mod calls;
mod conditional;
pub(crate) mod depth_limit;
pub(crate) mod dictionary_lists;
mod element_calls;
pub(crate) mod elements;
mod epochs;
pub(crate) mod in_list;
pub(crate) mod kernels;
pub(crate) mod lists;
mod quantifiers;
mod reduce;
pub(crate) mod size_limit;
mod system_times;
mod vectorized_calls;

use std::borrow::Cow;
use std::sync::Arc;

use retrograph_graph::value::{Map, Value};
use smallvec::SmallVec;

use self::conditional::{case, coalesce};
use self::quantifiers::Quantified;
use super::batch::{Batch, all_rows};
use super::context::Context;
use super::hash::dense_keys::Alike;
use super::memoize::expressions::of_loop;
use super::operators::scan::known;
use super::operators::subquery;
use super::vector::Vector;
use crate::base::error::{QueryError, RuntimeError};
use crate::functions::types::is_of_type;
use crate::functions::{operators, property};
use crate::plan::expression::{Arithmetic, Projection};
use crate::plan::slots::Uses;
use crate::plan::{Expression, Slot};

/// Shorthand for the result of evaluating over a batch.
pub(crate) type Evaluated<'b> = Result<Cow<'b, Vector>, QueryError>;

fn constant<'b>(value: Value) -> Cow<'b, Vector> {
    Cow::Owned(Vector::Constant(value))
}

/// The values of `expression` over the rows of `batch`.
#[inline]
pub(crate) fn eval<'b>(
    expression: &Expression,
    batch: &'b Batch,
    context: &mut Context<'_>,
) -> Evaluated<'b> {
    let mut values = eval_part(expression, batch, context);
    if values.as_ref().is_err_and(size_limit::is_given_up) {
        values = size_limit::by_fewer_rows(expression, batch, context).map(Cow::Owned);
    }
    values
}

/// The same for a part of an expression, which may [give up](size_limit).
pub(super) fn eval_part<'b>(
    expression: &Expression,
    batch: &'b Batch,
    context: &mut Context<'_>,
) -> Evaluated<'b> {
    Ok(match expression {
        Expression::Literal(value) => constant(value.clone()),
        Expression::Parameter(at) => constant(context.parameters[usize::from(*at)].clone()),
        Expression::Slot(slot) => {
            let column = batch.column(*slot);
            if context.nests_deeply {
                depth_limit::check_variable(column, context)?;
            }
            Cow::Borrowed(column)
        }
        Expression::Property(of, key) => {
            let of = eval_part(of, batch, context)?;
            Cow::Owned(elements::property(&of, key, batch.rows, context)?)
        }
        Expression::HasLabels(of, labels) => {
            let of = eval_part(of, batch, context)?;
            Cow::Owned(elements::has_labels(&of, labels, batch.rows, context)?)
        }
        Expression::Not(inner) => {
            let inner = eval_part(inner, batch, context)?;
            Cow::Owned(kernels::not(&inner, batch.rows)?)
        }
        Expression::And(parts) => Cow::Owned(junction(parts, false, batch, context)?),
        Expression::Or(parts) => Cow::Owned(junction(parts, true, batch, context)?),
        Expression::Xor(left, right) => {
            let left = eval_part(left, batch, context)?;
            let right = eval_part(right, batch, context)?;
            Cow::Owned(kernels::xor(&left, &right, batch.rows)?)
        }
        Expression::Compare(comparison, left, right) => {
            let left = eval_part(left, batch, context)?;
            let right = eval_part(right, batch, context)?;
            Cow::Owned(kernels::compare(*comparison, &left, &right, batch.rows))
        }
        Expression::Arithmetic(operator, left, right) => {
            let left = eval_part(left, batch, context)?;
            let right = eval_part(right, batch, context)?;
            Cow::Owned(match operator {
                Arithmetic::Add => calls::add(expression, [left, right], batch.rows, context)?,
                _ => kernels::arithmetic(*operator, &left, &right, batch.rows)?,
            })
        }
        Expression::Negate(inner) => {
            let inner = eval_part(inner, batch, context)?;
            Cow::Owned(kernels::negate(&inner, batch.rows)?)
        }
        Expression::Plus(inner) => {
            let inner = eval_part(inner, batch, context)?;
            Cow::Owned(map_rows(&inner, batch.rows, operators::plus)?)
        }
        Expression::In(item, list) => {
            let item = eval_part(item, batch, context)?;
            let list = eval_part(list, batch, context)?;
            Cow::Owned(in_list::test(
                expression, &item, &list, batch.rows, context,
            )?)
        }
        Expression::StringTest(test, left, right) => {
            let left = eval_part(left, batch, context)?;
            let right = eval_part(right, batch, context)?;
            Cow::Owned(calls::string_test(
                expression,
                *test,
                [left, right],
                batch.rows,
                context,
            )?)
        }
        Expression::IsTyped(inner, ty) => {
            let inner = eval_part(inner, batch, context)?;
            Cow::Owned(map_rows(&inner, batch.rows, |value| {
                Ok(Value::Bool(is_of_type(value, ty)))
            })?)
        }
        Expression::IsNull(inner) => {
            let inner = eval_part(inner, batch, context)?;
            Cow::Owned(kernels::is_null(&inner, batch.rows, true))
        }
        Expression::IsNotNull(inner) => {
            let inner = eval_part(inner, batch, context)?;
            Cow::Owned(kernels::is_null(&inner, batch.rows, false))
        }
        Expression::Index(of, index) => {
            let of = eval_part(of, batch, context)?;
            let index = eval_part(index, batch, context)?;
            if let Some(values) = elements::named_property(&of, &index, batch.rows, context)? {
                return Ok(Cow::Owned(values));
            }
            if let Vector::Constant(Value::Int(place)) = *index
                && let Some(found) = lists::relationships_at(&of, place, batch.rows)
            {
                return Ok(Cow::Owned(found));
            }
            elements::check_vector(&of, batch.rows, context)?;
            if let Some(floats) = lists::floats_at(&of, &index) {
                return Ok(Cow::Owned(floats));
            }
            Cow::Owned(context.call(|call| {
                map_pairs(&of, &index, batch.rows, |of, index| {
                    property::index(call, of, index)
                })
            })?)
        }
        Expression::Slice(of, from, to) => Cow::Owned(calls::slice(
            of,
            [from.as_deref(), to.as_deref()],
            batch,
            context,
        )?),
        Expression::List(items) => Cow::Owned(list(items, batch, context)?),
        Expression::Map(entries) => Cow::Owned(map(entries, batch, context)?),
        Expression::MapProjection(of, selectors) => {
            Cow::Owned(map_projection(of, selectors, batch, context)?)
        }
        Expression::Case {
            operand,
            arms,
            otherwise,
        } => Cow::Owned(case(
            operand.as_deref(),
            arms,
            otherwise.as_deref(),
            batch,
            context,
        )?),
        Expression::Coalesce(parts) => Cow::Owned(coalesce(parts, batch, context)?),
        Expression::Call(function, arguments) => {
            Cow::Owned(calls::call(function, arguments, batch, context)?)
        }
        Expression::ListComprehension {
            id,
            item,
            list,
            filter,
            map,
        } => Cow::Owned(of_loop(
            (id, expression),
            batch,
            context,
            &mut |batch, context| {
                let of = eval_part(list, batch, context)?;
                lists::in_parts(&of, batch, context, &mut |of, part, context| {
                    lists::comprehension(
                        *item,
                        of,
                        filter.as_deref(),
                        map.as_deref(),
                        part,
                        context,
                    )
                })
            },
        )?),
        Expression::Quantified {
            id,
            quantifier,
            item,
            list,
            predicate,
        } => Cow::Owned(of_loop(
            (id, expression),
            batch,
            context,
            &mut |batch, context| {
                let of = eval_part(list, batch, context)?;
                match in_list::quantified((id, *quantifier), *item, &of, predicate, batch, context)?
                {
                    Some(found) => Ok(found),
                    None => Quantified {
                        quantifier: *quantifier,
                        item: *item,
                        predicate,
                    }
                    .values(&of, batch, context),
                }
            },
        )?),
        Expression::Reduce {
            id,
            accumulator,
            initial,
            item,
            list,
            body,
            predicate,
        } => Cow::Owned(of_loop(
            (id, expression),
            batch,
            context,
            &mut |batch, context| {
                let reduction = reduce::Reduction {
                    accumulator: *accumulator,
                    initial,
                    item: *item,
                    list,
                    body,
                    predicate: predicate.as_deref(),
                };
                reduce::reduce(&reduction, batch, context)
            },
        )?),
        Expression::Subquery(pipeline, result) => {
            Cow::Owned(subquery::eval(pipeline, result, batch, context)?)
        }
        Expression::Path(parts) => Cow::Owned(elements::paths(parts, batch, context)?),
    })
}

/// The value of an expression that has the same value for every row, such as a LIMIT.
pub(crate) fn eval_single(
    expression: &Expression,
    context: &mut Context<'_>,
) -> Result<Value, QueryError> {
    Ok(eval(expression, &Batch::unit(), context)?.get(0))
}

/// A vector from a function of the row; constant if there is one row.
pub(crate) fn per_row(
    rows: usize,
    mut value: impl FnMut(usize) -> Result<Value, QueryError>,
) -> Result<Vector, QueryError> {
    if rows == 1 {
        return Ok(Vector::Constant(value(0)?));
    }
    let mut values = Vec::with_capacity(rows);
    for row in 0..rows {
        values.push(value(row)?);
    }
    Ok(Vector::from_values(values))
}

/// The same for a function of some columns, which is not asked again for rows that are [alike](super::hash::dense_keys).
pub(super) fn per_unlike_row<'v>(
    columns: impl IntoIterator<Item = &'v Vector>,
    rows: usize,
    mut value: impl FnMut(usize) -> Result<Value, QueryError>,
) -> Result<Vector, QueryError> {
    let Some(alike) = Alike::of(columns, rows, 1) else {
        return per_row(rows, value);
    };
    let values = per_row(alike.firsts.len(), |at| value(alike.firsts[at] as usize))?;
    Ok(alike.values(values))
}

/// A vector from a function of one value.
pub(crate) fn map_rows(
    of: &Vector,
    rows: usize,
    mut value: impl FnMut(&Value) -> Result<Value, QueryError>,
) -> Result<Vector, QueryError> {
    match of {
        Vector::Constant(of) => Ok(Vector::Constant(value(of)?)),
        Vector::Any(values) => per_row(rows, |row| value(&values[row])),
        of => per_unlike_row([of], rows, |row| value(&of.value(row))),
    }
}

/// A vector from a function of two values.
pub(crate) fn map_pairs(
    left: &Vector,
    right: &Vector,
    rows: usize,
    mut value: impl FnMut(&Value, &Value) -> Result<Value, QueryError>,
) -> Result<Vector, QueryError> {
    match (left, right) {
        (Vector::Constant(left), Vector::Constant(right)) => {
            Ok(Vector::Constant(value(left, right)?))
        }
        (Vector::Any(left), Vector::Constant(right)) => {
            per_row(rows, |row| value(&left[row], right))
        }
        _ => per_unlike_row([left, right], rows, |row| {
            value(&left.value(row), &right.value(row))
        }),
    }
}

/// Evaluates on some rows of a batch only; the result has one row for each of `rows`.
pub(crate) fn eval_on(
    expression: &Expression,
    batch: &Batch,
    rows: &[u32],
    context: &mut Context<'_>,
) -> Result<Vector, QueryError> {
    if rows.len() == batch.rows {
        return Ok(eval(expression, batch, context)?.into_owned());
    }
    let slots = used(expression);
    let part = batch.gather(rows, &slots);
    Ok(eval(expression, &part, context)?.into_owned())
}

/// Whether an expression only gathers variables, and properties of elements of which none can have been deleted. It need not be
/// evaluated for rows that are not wanted.
pub(super) fn cannot_fail(expression: &Expression, batch: &Batch, context: &Context<'_>) -> bool {
    let is_safe = |part| cannot_fail(part, batch, context);
    match expression {
        Expression::Slot(_) | Expression::Literal(_) => true,
        Expression::List(items) => items.iter().all(is_safe),
        Expression::Map(entries) => entries.iter().all(|(_, value)| is_safe(value)),
        Expression::Property(of, _) => {
            let Expression::Slot(slot) = **of else {
                return false;
            };
            batch.column(slot).has_elements() && context.deleted.is_none()
        }
        _ => false,
    }
}

/// The slots that an expression reads.
pub(crate) fn used(expression: &Expression) -> Vec<Slot> {
    let mut uses = Uses::default();
    uses.expression(expression);
    Vec::from_iter(uses.carried())
}

/// AND (`decisive` false) and OR (`decisive` true).
fn junction(
    parts: &[Expression],
    decisive: bool,
    batch: &Batch,
    context: &mut Context<'_>,
) -> Result<Vector, QueryError> {
    if batch.rows == 1 {
        let mut result = Some(!decisive);
        for part in parts {
            let value = eval_part(part, batch, context)?;
            match kernels::ternary(&value, 0)? {
                Some(truth) if truth == decisive => {
                    return Ok(Vector::Constant(Value::Bool(decisive)));
                }
                Some(_) => {}
                None => result = None,
            }
        }
        return Ok(Vector::Constant(result.map_or(Value::Null, Value::Bool)));
    }
    let (mut decided, mut unknown) = (vec![false; batch.rows], vec![false; batch.rows]);
    for part in parts {
        let open = decided.iter().filter(|is_decided| !**is_decided).count();
        let whole = match open {
            0 => break,
            _ if open == batch.rows => Some(eval_part(part, batch, context)?),
            // Picking out the open rows would take longer. An error may be of one that is not.
            _ if open > batch.rows / 2 && is_cheap(part) && !context.read().notes_reads() => {
                let whole = known(eval_part(part, batch, context))?;
                whole.filter(|whole| matches!(**whole, Vector::Bool { .. }))
            }
            _ => None,
        };
        if matches!(whole.as_deref(), Some(Vector::Constant(Value::Bool(truth))) if *truth != decisive)
        {
            continue;
        }
        if let Some(Vector::Bool { values, nulls }) = whole.as_deref() {
            let rows = decided.iter_mut().zip(values);
            match nulls {
                None => rows.for_each(|(decided, value)| *decided |= *value == decisive),
                Some(nulls) => {
                    for (((decided, value), unknown), is_null) in rows.zip(&mut unknown).zip(nulls)
                    {
                        *decided |= (*value == decisive) & !is_null;
                        *unknown |= is_null;
                    }
                }
            }
            continue;
        }
        let mut open = all_rows(batch.rows);
        open.retain(|row| !decided[*row as usize]);
        let values = match whole {
            Some(whole) => whole,
            None => Cow::Owned(eval_on(part, batch, &open, context)?),
        };
        for (at, row) in open.into_iter().enumerate() {
            match kernels::ternary(&values, at)? {
                Some(truth) => decided[row as usize] = truth == decisive,
                None => unknown[row as usize] = true,
            }
        }
    }
    for (unknown, is_decided) in unknown.iter_mut().zip(&decided) {
        *unknown &= !is_decided;
    }
    let has_nulls = unknown.iter().fold(false, |any, unknown| any | unknown);
    let values = decided.iter().zip(&unknown);
    let values = values.map(|(is_decided, unknown)| (*is_decided == decisive) & !unknown);
    Ok(Vector::Bool {
        values: values.collect(),
        nulls: has_nulls.then_some(unknown),
    })
}

/// Whether an expression only compares properties and given values.
fn is_cheap(expression: &Expression) -> bool {
    let is_operand = |operand: &Expression| match operand {
        Expression::Property(of, _) => matches!(**of, Expression::Slot(_)),
        other => matches!(other, Expression::Literal(_) | Expression::Parameter(_)),
    };
    matches!(expression, Expression::Compare(_, left, right) if is_operand(left) && is_operand(right))
}

fn list(
    items: &[Expression],
    batch: &Batch,
    context: &mut Context<'_>,
) -> Result<Vector, QueryError> {
    let items = items
        .iter()
        .map(|item| eval_part(item, batch, context))
        .collect::<Result<SmallVec<_, 4>, _>>()?;
    let rows = if items
        .iter()
        .all(|item| matches!(**item, Vector::Constant(_)))
    {
        1
    } else {
        batch.rows
    };
    per_row(rows, |row| {
        Ok(Value::List(
            items.iter().map(|item| item.get(row)).collect(),
        ))
    })
}

fn map(
    entries: &[(Arc<str>, Expression)],
    batch: &Batch,
    context: &mut Context<'_>,
) -> Result<Vector, QueryError> {
    let values = entries
        .iter()
        .map(|(_, value)| eval_part(value, batch, context))
        .collect::<Result<SmallVec<_, 4>, _>>()?;
    maps(entries, &values, batch.rows)
}

/// The maps of so many rows, given the values of each entry.
pub(super) fn maps(
    entries: &[(Arc<str>, Expression)],
    values: &[Cow<'_, Vector>],
    rows: usize,
) -> Result<Vector, QueryError> {
    let rows = if values
        .iter()
        .all(|value| matches!(**value, Vector::Constant(_)))
    {
        1
    } else {
        rows
    };
    per_row(rows, |row| {
        // Collecting would sort a copy first.
        let mut map = Map::new();
        map.extend(
            entries
                .iter()
                .zip(values)
                .map(|((key, _), value)| (Arc::clone(key), value.get(row))),
        );
        Ok(Value::Map(Arc::new(map)))
    })
}

fn map_projection(
    of: &Expression,
    selectors: &[Projection],
    batch: &Batch,
    context: &mut Context<'_>,
) -> Result<Vector, QueryError> {
    /// Values stand by row, those of entries by place in `present`.
    enum Part {
        All,
        Property(Arc<str>, Vector),
        Entry(Arc<str>, Vector),
    }
    let of = eval_part(of, batch, context)?;
    elements::check_vector(&of, batch.rows, context)?;
    // Of null, there is nothing to evaluate.
    let present: Vec<u32> = all_rows(batch.rows)
        .into_iter()
        .filter(|row| !of.get(*row as usize).is_null())
        .collect();
    let mut parts = Vec::with_capacity(selectors.len());
    for selector in selectors {
        parts.push(match selector {
            Projection::All => Part::All,
            Projection::Property(key) => Part::Property(
                Arc::clone(&key.name),
                elements::property(&of, key, batch.rows, context)?,
            ),
            Projection::Entry(_, _) if present.is_empty() => continue,
            Projection::Entry(name, value) => {
                Part::Entry(Arc::clone(name), eval_on(value, batch, &present, context)?)
            }
        });
    }
    let mut projected = vec![Value::Null; batch.rows];
    context.call(|call| {
        for (place, &row) in present.iter().enumerate() {
            let row = row as usize;
            let mut map = Map::new();
            for part in &parts {
                let (name, value) = match part {
                    Part::All => {
                        // An entry that is written out wins, wherever `.*` stands.
                        let written = map;
                        map = property::properties_of(call, &of.get(row))?;
                        map.extend(written);
                        continue;
                    }
                    Part::Property(name, values) => (name, values.get(row)),
                    Part::Entry(name, values) => (name, values.get(place)),
                };
                map.insert(Arc::clone(name), value);
            }
            projected[row] = Value::Map(Arc::new(map));
        }
        Ok::<(), QueryError>(())
    })?;
    Ok(Vector::Any(projected))
}

/// The error for a value that should be a boolean.
pub(crate) fn not_a_boolean(value: &Value) -> QueryError {
    RuntimeError::type_error(format!(
        "a predicate must be a boolean, but this one is {}",
        value.type_name()
    ))
    .into()
}
