//! Functions of flat vectors, each equal to its body applied row by row.

use std::borrow::Cow;

use retrograph_graph::value::Value;
use retrograph_graph::value::temporal::{Scale, TemporalType, Zone};

use super::epochs;
use super::kernels::floats;
use super::lists::relationships_at;
use crate::exec::vector::Vector;
use crate::functions::Function;
use crate::functions::math::round_half_up;

/// The values of a function; none unless it has a loop for these vectors, and no row fails.
pub(crate) fn of(
    function: &Function,
    arguments: &[Cow<'_, Vector>],
    rows: usize,
) -> Option<Vector> {
    match arguments {
        [only] => of_one(function, only, rows),
        [first, second] => match (function.name, &**first, &**second) {
            ("round", _, Vector::Constant(Value::Int(places @ 0..))) => {
                map_floats(first, rows, |number| round_half_up(number, *places))
            }
            (name, Vector::Constant(Value::String(unit)), times) => truncated(name, unit, times),
            _ => None,
        },
        _ => None,
    }
}

fn of_one(function: &Function, argument: &Vector, rows: usize) -> Option<Vector> {
    match (function.name, argument) {
        ("abs", Vector::Int { values, nulls }) => {
            (!values.contains(&i64::MIN)).then(|| Vector::Int {
                values: values.iter().map(|number| number.abs()).collect(),
                nulls: nulls.clone(),
            })
        }
        ("abs", Vector::Float { .. }) => map_floats(argument, rows, f64::abs),
        ("toFloat", _) => map_floats(argument, rows, |number| number),
        ("toInteger", Vector::Int { .. }) => Some(argument.clone()),
        ("toInteger", Vector::Float { values, nulls }) => Some(Vector::Int {
            values: values.iter().map(|number| *number as i64).collect(),
            nulls: nulls.clone(),
        }),
        (
            "date",
            Vector::Temporal {
                values,
                nulls,
                scale,
            },
        ) => Some(Vector::Temporal {
            values: values
                .iter()
                .map(|number| scale.local(*number).date().epoch_day)
                .collect(),
            nulls: nulls.clone(),
            scale: Scale::Days,
        }),
        ("datetime.fromepochmillis", _) => {
            epochs::times(argument, epochs::MILLISECOND, Scale::Zoned(Zone::UTC))
        }
        ("size", Vector::Trails { trails, .. }) => Some(Vector::ints(
            (0..rows).map(|row| trails.length(row) as i64).collect(),
        )),
        ("head", _) => relationships_at(argument, 0, rows),
        ("last", _) => relationships_at(argument, -1, rows),
        _ => map_floats(argument, rows, function.of_float?),
    }
}

fn map_floats(numbers: &Vector, rows: usize, float: impl Fn(f64) -> f64) -> Option<Vector> {
    let (values, nulls) = floats(numbers, rows)?;
    Some(Vector::Float {
        values: values.iter().copied().map(float).collect(),
        nulls: nulls.clone(),
    })
}

fn truncated(function: &str, unit: &str, times: &Vector) -> Option<Vector> {
    let Vector::Temporal {
        values,
        nulls,
        scale,
    } = times
    else {
        return None;
    };
    let kind = match function {
        "date.truncate" => TemporalType::Date,
        "localdatetime.truncate" => TemporalType::LocalDateTime,
        "datetime.truncate" => TemporalType::DateTime,
        _ => return None,
    };
    let (values, scale) = scale.truncated(kind, unit, values)?;
    Some(Vector::Temporal {
        values,
        nulls: nulls.clone(),
        scale,
    })
}
