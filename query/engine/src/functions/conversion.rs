//! Conversions between types, and what type a value has.
//!
//! A string that does not read as the wanted type gives null; a value of a type that never converts
//! is an error, or null for the forms that end in `OrNull`.

use super::registry::{function, parameter};
use super::{CallContext, Function, list, text, wrong_type};
use crate::base::error::{QueryError, RuntimeError};
use crate::base::types::Type;
use retrograph_graph::value::Value;
use retrograph_graph::value::temporal::with_seconds;

type Outcome = Result<Value, QueryError>;

/// Whether a value of this type converts at all, and to what.
type Conversion = fn(&Value) -> Result<Option<Value>, QueryError>;

/// The three functions of one conversion: strict, `OrNull`, and over a list.
macro_rules! conversions {
    ($out:ident, $to:literal, $article:literal, $description:literal, $accepts:expr, $returns:expr, $convert:ident) => {
        $out.push(function(
            $to,
            $description,
            [parameter("input", $accepts)],
            $returns,
            |_, arguments| {
                $convert(&arguments[0])?.ok_or_else(|| {
                    wrong_type($to, concat!("what converts to ", $article), &arguments[0])
                })
            },
        ));
        $out.push(function(
            concat!($to, "OrNull"),
            concat!(
                "The value as ",
                $article,
                "; null if it does not convert to one."
            ),
            [parameter("input", [Type::Any])],
            $returns,
            |_, arguments| Ok($convert(&arguments[0])?.unwrap_or_default()),
        ));
        $out.push(function(
            concat!($to, "List"),
            concat!(
                "The items of a list, each as ",
                $article,
                " or null if it does not convert."
            ),
            [parameter("input", [Type::list()])],
            Type::List(Box::new($returns)),
            |_, arguments| convert_items(concat!($to, "List"), &arguments[0], $convert),
        ));
    };
}

pub(super) fn functions() -> Vec<Function> {
    let mut out = Vec::new();
    conversions!(
        out,
        "toBoolean",
        "a boolean",
        "The value as a boolean; null for a string other than true and false.",
        [Type::Boolean, Type::Integer, Type::String],
        Type::Boolean,
        to_boolean
    );
    conversions!(
        out,
        "toInteger",
        "an integer",
        "The value as an integer, without its fraction; null for a string that is no number.",
        [Type::Number, Type::Boolean, Type::String],
        Type::Integer,
        to_integer
    );
    conversions!(
        out,
        "toFloat",
        "a float",
        "The value as a float; null for a string that is no number.",
        [Type::Number, Type::String],
        Type::Float,
        to_float
    );
    conversions!(
        out,
        "toString",
        "a string",
        "The value as a string.",
        [
            Type::String,
            Type::Number,
            Type::Boolean,
            Type::Date,
            Type::LocalTime,
            Type::Time,
            Type::LocalDateTime,
            Type::DateTime,
            Type::Duration,
            Type::Point,
        ],
        Type::String,
        to_text
    );
    out.extend([
        function(
            "nullIf",
            "Null if the two are equal, else the first.",
            [
                parameter("value", [Type::Any]),
                parameter("other", [Type::Any]),
            ],
            Type::Any,
            |_, arguments| {
                let is_equal = arguments[0].equals(&arguments[1]) == Some(true);
                Ok(if is_equal {
                    Value::Null
                } else {
                    arguments[0].clone()
                })
            },
        )
        .sees_null(),
        function(
            "valueType",
            "The most precise name of a value's type.",
            [parameter("input", [Type::Any])],
            Type::String,
            |_, arguments| Ok(text(super::types::type_text(&arguments[0]))),
        )
        .sees_null(),
        function(
            "randomUUID",
            "A random UUID of version 4.",
            [],
            Type::String,
            random_uuid,
        )
        .volatile(),
    ]);
    out
}

fn to_boolean(value: &Value) -> Result<Option<Value>, QueryError> {
    Ok(Some(match value {
        Value::Bool(_) => value.clone(),
        Value::Int(number) => Value::Bool(*number != 0),
        Value::String(written) => {
            let written = written.trim();
            if written.eq_ignore_ascii_case("true") {
                Value::Bool(true)
            } else if written.eq_ignore_ascii_case("false") {
                Value::Bool(false)
            } else {
                Value::Null
            }
        }
        _ => return Ok(None),
    }))
}

fn to_integer(value: &Value) -> Result<Option<Value>, QueryError> {
    Ok(Some(match value {
        Value::Int(_) => value.clone(),
        Value::Bool(truth) => Value::Int(i64::from(*truth)),
        // Beyond the integers the nearest of them; 0 for NaN.
        #[allow(clippy::cast_possible_truncation)]
        Value::Float(number) => Value::Int(*number as i64),
        Value::String(written) => match whole_part(written) {
            Some(Some(number)) => Value::Int(number),
            Some(None) => {
                return Err(RuntimeError::type_error(format!(
                    "'{written}' is too large to be an integer"
                ))
                .into());
            }
            None => Value::Null,
        },
        _ => return Ok(None),
    }))
}

/// A number written in decimal without its fraction, digit by digit, so that none is lost on the way. None
/// if the text is no number, and none in that if it does not fit.
fn whole_part(written: &str) -> Option<Option<i64>> {
    if let Ok(number) = written.parse() {
        return Some(Some(number));
    }
    let (sign, digits) = match written.strip_prefix('-') {
        Some(digits) => ("-", digits),
        None => ("", written.strip_prefix('+').unwrap_or(written)),
    };
    let (mantissa, exponent) = match digits.split_once(['e', 'E']) {
        Some((mantissa, exponent)) => (mantissa, exponent.parse::<i32>().ok()?),
        None => (digits, 0),
    };
    let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
    let all = format!("{whole}{fraction}");
    if all.is_empty() || !all.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    let significant = all.trim_start_matches('0');
    if significant.is_empty() {
        return Some(Some(0));
    }
    // Where the point is, counted from the first digit that is not zero.
    let point = i64::try_from(whole.len()).ok()? + i64::from(exponent)
        - i64::try_from(all.len() - significant.len()).ok()?;
    if point > 19 {
        return Some(None);
    }
    let point = usize::try_from(point).unwrap_or(0);
    let mut kept: String = significant.chars().take(point).collect();
    kept.extend(std::iter::repeat_n('0', point.saturating_sub(kept.len())));
    if kept.is_empty() {
        return Some(Some(0));
    }
    Some(format!("{sign}{kept}").parse().ok())
}

fn to_float(value: &Value) -> Result<Option<Value>, QueryError> {
    Ok(Some(match value {
        Value::Float(_) => value.clone(),
        #[allow(clippy::cast_precision_loss)]
        Value::Int(number) => Value::Float(*number as f64),
        Value::String(written) => float_from(written.trim()).map_or(Value::Null, Value::Float),
        _ => return Ok(None),
    }))
}

/// A float written in decimal, or one of the names of the special numbers.
fn float_from(written: &str) -> Option<f64> {
    match written {
        "NaN" => Some(f64::NAN),
        "Infinity" | "+Infinity" => Some(f64::INFINITY),
        "-Infinity" => Some(f64::NEG_INFINITY),
        _ => {
            // A letter may say that it is a float, as in Java.
            let number = written
                .strip_suffix(['f', 'F', 'd', 'D'])
                .unwrap_or(written);
            // Rust reads more names than Cypher writes.
            let is_plain = number
                .bytes()
                .all(|byte| matches!(byte, b'0'..=b'9' | b'+' | b'-' | b'.' | b'e' | b'E'));
            is_plain.then(|| number.parse().ok()).flatten()
        }
    }
}

fn to_text(value: &Value) -> Result<Option<Value>, QueryError> {
    Ok(match value {
        Value::String(_) => Some(value.clone()),
        Value::Bool(_)
        | Value::Int(_)
        | Value::Float(_)
        | Value::Date(_)
        | Value::Duration(_)
        | Value::Point(_) => Some(text(value.to_string())),
        Value::LocalTime(_) | Value::Time(_) | Value::LocalDateTime(_) | Value::DateTime(_) => {
            Some(text(with_seconds(value)))
        }
        _ => None,
    })
}

fn convert_items(name: &str, argument: &Value, convert: Conversion) -> Outcome {
    let Value::List(items) = argument else {
        return Err(wrong_type(name, "a list", argument));
    };
    let converted: Result<Vec<Value>, QueryError> = items
        .iter()
        .map(|item| Ok(convert(item)?.unwrap_or_default()))
        .collect();
    Ok(list(converted?))
}

pub(super) fn random_uuid(context: &mut CallContext<'_>, _: &[Value]) -> Outcome {
    let mut bytes = [0; 16];
    for half in bytes.as_chunks_mut::<8>().0 {
        half.copy_from_slice(&(context.random)().to_le_bytes());
    }
    Ok(text(
        uuid::Builder::from_random_bytes(bytes)
            .into_uuid()
            .to_string(),
    ))
}

#[cfg(test)]
mod tests {
    use super::super::strings::string;
    use super::super::testing::{error_of, eval, evaluates};
    use super::*;
    use Value::{Bool, Float, Int, Null};

    fn made(function: &str, written: &str) -> Value {
        eval(function, &[text(written)]).expect("a value")
    }

    #[test]
    fn results_follow_the_table() {
        evaluates(&[
            ("toBoolean", vec![Bool(true)], Bool(true)),
            ("toBoolean", vec![text(" TRUE ")], Bool(true)),
            ("toBoolean", vec![text("false")], Bool(false)),
            ("toBoolean", vec![text("yes")], Null),
            ("toBoolean", vec![Int(0)], Bool(false)),
            ("toBoolean", vec![Null], Null),
            ("toBooleanOrNull", vec![Float(1.0)], Null),
            ("toBooleanOrNull", vec![text("true")], Bool(true)),
            (
                "toBooleanList",
                vec![list([text("true"), Float(1.0), Null])],
                list([Bool(true), Null, Null]),
            ),
            ("toInteger", vec![Float(82.9)], Int(82)),
            ("toInteger", vec![Float(-2.9)], Int(-2)),
            ("toInteger", vec![text("2.9")], Int(2)),
            ("toInteger", vec![text(" 42 ")], Null),
            ("toInteger", vec![text("-2.9e1")], Int(-29)),
            (
                "toInteger",
                vec![text("9007199254740993.5")],
                Int(9_007_199_254_740_993),
            ),
            ("toInteger", vec![text("0.0001e4")], Int(1)),
            ("toInteger", vec![text("1e-30")], Int(0)),
            ("toInteger", vec![text("0x10")], Null),
            ("toInteger", vec![text("NaN")], Null),
            ("toInteger", vec![Float(9.3e18)], Int(i64::MAX)),
            ("toInteger", vec![Float(f64::NEG_INFINITY)], Int(i64::MIN)),
            ("toInteger", vec![text("1e3")], Int(1000)),
            ("toInteger", vec![text("foo")], Null),
            ("toInteger", vec![text("")], Null),
            (
                "toInteger",
                vec![text("-9223372036854775808")],
                Int(i64::MIN),
            ),
            ("toInteger", vec![Bool(true)], Int(1)),
            ("toInteger", vec![Null], Null),
            ("toIntegerOrNull", vec![list([])], Null),
            (
                "toIntegerList",
                vec![list([text("2"), text("x"), Float(2.5)])],
                list([Int(2), Null, Int(2)]),
            ),
            ("toFloat", vec![Int(3)], Float(3.0)),
            ("toFloat", vec![Float(3.4)], Float(3.4)),
            ("toFloat", vec![text("5")], Float(5.0)),
            ("toFloat", vec![text(" -1.5e2 ")], Float(-150.0)),
            ("toFloat", vec![text("foo")], Null),
            ("toFloat", vec![text("inf")], Null),
            ("toFloat", vec![text("")], Null),
            ("toFloat", vec![text("NaN")], Float(f64::NAN)),
            ("toFloat", vec![Null], Null),
            ("toFloatOrNull", vec![Bool(true)], Null),
            (
                "toFloatList",
                vec![list([Int(1), text("x")])],
                list([Float(1.0), Null]),
            ),
            ("toString", vec![Bool(true)], text("true")),
            ("toString", vec![Int(-4)], text("-4")),
            ("toString", vec![Float(2.3)], text("2.3")),
            ("toString", vec![Float(1.0)], text("1.0")),
            ("toString", vec![text("it's")], text("it's")),
            (
                "toString",
                vec![made("time", "10:00+01:00")],
                text("10:00:00+01:00"),
            ),
            (
                "toString",
                vec![made("localtime", "10:20:30.1")],
                text("10:20:30.1"),
            ),
            (
                "toString",
                vec![made("localdatetime", "2022-01-01T10:20")],
                text("2022-01-01T10:20:00"),
            ),
            (
                "toString",
                vec![made("datetime", "2020-01-01T00:00[Europe/Paris]")],
                text("2020-01-01T00:00:00+01:00[Europe/Paris]"),
            ),
            (
                "toString",
                vec![
                    eval("point", &[Value::map([("x", Int(1)), ("y", Int(2))])]).expect("a point"),
                ],
                text("point({x: 1.0, y: 2.0, crs: 'cartesian'})"),
            ),
            ("toString", vec![Null], Null),
            ("toStringOrNull", vec![list([])], Null),
            (
                "toStringList",
                vec![list([Int(1), list([])])],
                list([text("1"), Null]),
            ),
            ("nullIf", vec![Int(1), Float(1.0)], Null),
            ("nullIf", vec![Int(1), Int(2)], Int(1)),
            ("nullIf", vec![Int(1), Null], Int(1)),
            ("nullIf", vec![Null, Null], Null),
            ("valueType", vec![Null], text("NULL")),
            ("valueType", vec![Int(1)], text("INTEGER NOT NULL")),
            ("valueType", vec![list([])], text("LIST<NOTHING> NOT NULL")),
            (
                "valueType",
                vec![list([text("a"), Int(1), Int(2)])],
                text("LIST<STRING NOT NULL | INTEGER NOT NULL> NOT NULL"),
            ),
        ]);
    }

    #[test]
    fn wrong_arguments_are_errors() {
        let kind = ("TypeError", "InvalidArgumentValue");
        let map = Value::Map(Default::default());
        for (name, wrong) in [
            ("toBoolean", Float(1.0)),
            ("toBoolean", list([])),
            ("toInteger", list([])),
            ("toInteger", map.clone()),
            ("toFloat", Bool(true)),
            ("toFloat", list([])),
            ("toString", list([])),
            ("toString", map),
            ("toStringList", Int(1)),
        ] {
            assert_eq!(error_of(name, &[wrong]), kind, "{name}");
        }
        for beyond in ["9223372036854775808", "1e19", "-1e300"] {
            let got = error_of("toInteger", &[text(beyond)]);
            assert_eq!(got, ("TypeError", "InvalidArgumentType"));
        }
    }

    #[test]
    fn a_random_uuid_has_version_four() {
        let uuid = eval("randomUUID", &[]).expect("a string");
        let written = string("test", &uuid).expect("a string").to_owned();
        let parsed = uuid::Uuid::parse_str(&written).expect("a UUID");
        assert_eq!(parsed.get_version_num(), 4);
    }
}
