//! CASE and `coalesce`: each part is computed for the rows that are left to it, and the results are put together.

use std::borrow::Cow;

use retrograph_graph::NULL_CODE;
use retrograph_graph::value::Value;

use super::{eval, eval_on, kernels};
use crate::base::error::QueryError;
use crate::exec::batch::{Batch, all_rows};
use crate::exec::context::Context;
use crate::exec::vector::{Nulls, Vector};
use crate::plan::Expression;
use crate::plan::expression::Comparison;

/// Some rows, and a value for each.
type Part = (Vec<u32>, Vector);

pub(crate) fn case(
    operand: Option<&Expression>,
    arms: &[(Expression, Expression)],
    otherwise: Option<&Expression>,
    batch: &Batch,
    context: &mut Context<'_>,
) -> Result<Vector, QueryError> {
    let operand = operand
        .map(|operand| eval(operand, batch, context))
        .transpose()?;
    let (mut open, mut parts) = (all_rows(batch.rows), Vec::new());
    for (when, then) in arms {
        let mut tests = eval_on(when, batch, &open, context)?;
        if let Some(operand) = &operand {
            tests = kernels::compare(
                Comparison::Equal,
                &operand.gather(&open),
                &tests,
                open.len(),
            );
        }
        let holds = kernels::truths(&tests, open.len())?;
        let taken = take(&mut open, &holds);
        if !taken.is_empty() {
            let values = eval_on(then, batch, &taken, context)?;
            parts.push((taken, values));
        }
        if open.is_empty() {
            break;
        }
    }
    if let Some(otherwise) = otherwise.filter(|_| !open.is_empty()) {
        let values = eval_on(otherwise, batch, &open, context)?;
        parts.push((open, values));
    }
    Ok(merged(parts, batch.rows))
}

pub(super) fn coalesce(
    arguments: &[Expression],
    batch: &Batch,
    context: &mut Context<'_>,
) -> Result<Vector, QueryError> {
    let (mut open, mut parts) = (all_rows(batch.rows), Vec::new());
    for argument in arguments {
        let values = eval_on(argument, batch, &open, context)?;
        let nulls = (0..open.len()).filter(|at| values.is_null(*at));
        let left = nulls.map(|at| open[at]).collect();
        parts.push((std::mem::replace(&mut open, left), values));
        if open.is_empty() {
            break;
        }
    }
    Ok(merged(parts, batch.rows))
}

/// Takes some rows out of a list, without a branch to mispredict.
fn take(rows: &mut Vec<u32>, which: &[bool]) -> Vec<u32> {
    let (mut taken, mut count) = (vec![0; rows.len()], 0);
    for (at, is_taken) in which.iter().enumerate() {
        taken[count] = rows[at];
        rows[at - count] = rows[at];
        count += usize::from(*is_taken);
    }
    rows.truncate(rows.len() - count);
    taken.truncate(count);
    taken
}

/// The vector of all rows, each with its value in the last part that has it, or null. An earlier part that has it has null.
fn merged(mut parts: Vec<Part>, rows: usize) -> Vector {
    parts.retain(|(_, values)| !matches!(values, Vector::Absent | Vector::Constant(Value::Null)));
    match parts.pop_if(|(taken, _)| taken.len() == rows) {
        Some((_, values)) if rows == 1 => return Vector::Constant(values.get(0)),
        Some((_, values)) => return values,
        None if parts.is_empty() => return Vector::Constant(Value::Null),
        None => {}
    }
    if parts
        .iter()
        .any(|(_, values)| matches!(values, Vector::Any(_)))
    {
        return of_values(parts, rows);
    }
    let all_are = |test: fn(&Vector) -> bool| parts.iter().all(|(_, values)| test(values));
    if let Some(dictionary) = coded(&parts, rows) {
        return dictionary;
    }
    if all_are(|values| {
        matches!(
            values,
            Vector::Float { .. } | Vector::Constant(Value::Float(_))
        )
    }) && let Some((values, nulls)) = flat(&parts, rows, kernels::floats)
    {
        return Vector::Float { values, nulls };
    }
    if let Some((values, nulls)) = flat(&parts, rows, kernels::ints) {
        return Vector::Int { values, nulls };
    }
    of_values(parts, rows)
}

/// The same value by value. Those that a part has as they are, are moved.
fn of_values(parts: Vec<Part>, rows: usize) -> Vector {
    let mut parts = parts.into_iter().peekable();
    let mut all = match parts
        .next_if(|part| matches!(part, (taken, Vector::Any(_)) if taken.len() == rows))
    {
        Some((_, Vector::Any(values))) => values,
        _ => vec![Value::Null; rows],
    };
    for (taken, mut values) in parts {
        for (at, row) in taken.into_iter().enumerate() {
            all[row as usize] = match &mut values {
                Vector::Any(values) => std::mem::take(&mut values[at]),
                values => values.get(at),
            };
        }
    }
    Vector::from_values(all)
}

/// The same if each part is a string, or a dictionary with fewer values than there are rows.
fn coded(parts: &[Part], rows: usize) -> Option<Vector> {
    let (mut all, mut distinct) = (vec![NULL_CODE; rows], Vec::new());
    for (taken, values) in parts {
        let first = distinct.len() as u32;
        match values {
            Vector::Constant(text @ Value::String(_)) => {
                taken.iter().for_each(|row| all[*row as usize] = first);
                distinct.push(text.clone());
            }
            Vector::Dictionary { codes, values } if values.len() < rows => {
                for (row, code) in taken.iter().zip(codes) {
                    // That of null is the greatest.
                    all[*row as usize] = code.saturating_add(first);
                }
                distinct.extend_from_slice(values);
            }
            _ => return None,
        }
    }
    Some(Vector::Dictionary {
        codes: all,
        values: distinct.into(),
    })
}

/// The same if `numbers` has those of each part.
fn flat<'p, T: Copy + Default + 'p>(
    parts: &'p [Part],
    rows: usize,
    numbers: impl Fn(&'p Vector, usize) -> Option<(Cow<'p, [T]>, &'p Nulls)>,
) -> Option<(Vec<T>, Nulls)> {
    let (mut all, mut unknown) = (vec![T::default(); rows], vec![true; rows]);
    for (taken, values) in parts {
        let (values, nulls) = numbers(values, taken.len())?;
        for (at, (row, value)) in taken.iter().zip(&*values).enumerate() {
            all[*row as usize] = *value;
            unknown[*row as usize] = nulls.as_ref().is_some_and(|nulls| nulls[at]);
        }
    }
    Some((all, unknown.contains(&true).then_some(unknown)))
}
