//! `apoc.number`, `apoc.math` and `apoc.bitwise`.

use retrograph_graph::value::Value;

use super::{
    Outcome, any, entry, float_at, float_of, int_at, integer, number, str_at, string, wrong,
};
use crate::base::error::{QueryError, RuntimeError};
use crate::base::types::Type;
use crate::functions::{CallContext, Function};

/// A number with a sign between each three digits before the point.
pub(super) fn grouped(text: &str, separator: char) -> String {
    let (sign, digits) = match text.strip_prefix('-') {
        Some(digits) => ("-", digits),
        None => ("", text),
    };
    let whole = digits.find('.').unwrap_or(digits.len());
    let mut out = sign.to_owned();
    for (place, digit) in digits.chars().enumerate() {
        if place > 0 && place < whole && (whole - place).is_multiple_of(3) {
            out.push(separator);
        }
        out.push(digit);
    }
    out
}

/// The signs between thousands and before decimals in a language.
fn signs(language: Option<&str>) -> (char, char) {
    match language.unwrap_or("en").split(['-', '_']).next() {
        Some("de" | "it" | "es" | "nl" | "da" | "pt" | "tr" | "id" | "el") => ('.', ','),
        Some("fr" | "sv" | "nb" | "no" | "fi" | "pl" | "cs" | "ru" | "uk") => ('\u{a0}', ','),
        _ => (',', '.'),
    }
}

/// The pattern and the language: the second argument may be either.
fn style(arguments: &[Value]) -> Result<(String, Option<String>), QueryError> {
    let (pattern, language) = (str_at(arguments, 1)?, str_at(arguments, 2)?);
    let is_pattern = |text: &str| text.contains(['#', '0']);
    Ok(match (pattern, language) {
        (Some(first), None) if !first.is_empty() && !is_pattern(first) => {
            ("#,##0.###".to_owned(), Some(first.to_string()))
        }
        (pattern, language) => {
            let pattern = pattern.filter(|pattern| !pattern.is_empty());
            let pattern = pattern.map_or("#,##0.###", |pattern| pattern);
            (
                pattern.to_owned(),
                language.map(|language| language.to_string()),
            )
        }
    })
}

/// A number by a pattern such as `#,##0.00`; behind a `;` stands the one of negative numbers.
fn format(_: &mut CallContext<'_>, arguments: &[Value]) -> Outcome {
    let value = match &arguments[0] {
        Value::Null => return Ok(Value::Null),
        Value::String(text) => {
            let read: Result<f64, _> = text.parse();
            Value::Float(read.map_err(|_| wrong("a number", &arguments[0]))?)
        }
        other => other.clone(),
    };
    let number = float_of(&value).ok_or_else(|| wrong("a number", &value))?;
    let (pattern, language) = style(arguments)?;
    let (positive, negative) = match pattern.split_once(';') {
        Some((positive, negative)) => (positive, Some(negative)),
        None => (pattern.as_str(), None),
    };
    let is_negative = number < 0.0;
    let used = if is_negative {
        negative.unwrap_or(positive)
    } else {
        positive
    };
    let is_sign = |c: char| "#0,.".contains(c);
    let start = used.find(is_sign).unwrap_or(used.len());
    let end = used.rfind(is_sign).map_or(used.len(), |end| end + 1);
    let (prefix, digits, suffix) = (
        &used[..start],
        &positive_digits(positive),
        &used[end.max(start)..],
    );
    let (whole, fraction) = digits.split_once('.').unwrap_or((digits, ""));
    super::check_digits(fraction.len())?;
    let least = fraction.matches('0').count();
    let scale = if suffix.contains('%') { 100.0 } else { 1.0 };
    let mut text = match &value {
        Value::Int(number) if scale == 1.0 => number.unsigned_abs().to_string(),
        _ => rounded((number * scale).abs(), fraction.len()),
    };
    if text.contains('.') {
        while text.ends_with('0') && text.len() - text.find('.').unwrap_or(0) - 1 > least {
            text.pop();
        }
        text.truncate(text.trim_end_matches('.').len());
    } else if least > 0 {
        text = format!("{text}.{}", "0".repeat(least));
    }
    let wanted = whole.matches('0').count();
    let found = text.find('.').unwrap_or(text.len());
    text.insert_str(0, &"0".repeat(wanted.saturating_sub(found)));
    if wanted == 0 && text.starts_with("0.") {
        text.remove(0);
    }
    if whole.contains(',') {
        text = grouped(&text, ',');
    }
    let (thousands, point) = signs(language.as_deref());
    let text: String = text
        .chars()
        .map(|c| match c {
            ',' => thousands,
            '.' => point,
            other => other,
        })
        .collect();
    let sign = if is_negative && negative.is_none() {
        "-"
    } else {
        ""
    };
    Ok(format!("{sign}{prefix}{text}{suffix}").into())
}

fn positive_digits(pattern: &str) -> String {
    pattern.chars().filter(|c| "#0,.".contains(*c)).collect()
}

/// Rounded to the nearest, ties to the even digit.
fn rounded(number: f64, places: usize) -> String {
    format!("{number:.places$}")
}

fn parsed(arguments: &[Value]) -> Result<Option<f64>, QueryError> {
    let Some(text) = str_at(arguments, 0)? else {
        return Ok(None);
    };
    let (_, language) = style(arguments)?;
    let (thousands, point) = signs(language.as_deref());
    let plain: String = text
        .trim()
        .chars()
        .filter(|c| *c != thousands && !(thousands == '\u{a0}' && *c == ' '))
        .map(|c| if c == point { '.' } else { c })
        .collect();
    let is_number = plain
        .bytes()
        .all(|byte| matches!(byte, b'0'..=b'9' | b'-' | b'.' | b'E' | b'e'));
    Ok(plain.parse().ok().filter(|_| is_number))
}

const ROMAN: [(i64, &str); 13] = [
    (1000, "M"),
    (900, "CM"),
    (500, "D"),
    (400, "CD"),
    (100, "C"),
    (90, "XC"),
    (50, "L"),
    (40, "XL"),
    (10, "X"),
    (9, "IX"),
    (5, "V"),
    (4, "IV"),
    (1, "I"),
];

fn bitwise(_: &mut CallContext<'_>, arguments: &[Value]) -> Outcome {
    let (Some(a), Some(operator), Some(b)) = (
        int_at(arguments, 0)?,
        str_at(arguments, 1)?,
        int_at(arguments, 2)?,
    ) else {
        return Ok(Value::Null);
    };
    // As in Java, only the low six bits of a distance count.
    let shift = u32::try_from(b & 63).unwrap_or(0);
    Ok(Value::Int(match operator.to_lowercase().as_str() {
        "&" | "and" => a & b,
        "|" | "or" => a | b,
        "^" | "xor" => a ^ b,
        "~" | "not" => !a,
        "<<" | "left shift" => a.wrapping_shl(shift),
        ">>" | "right shift" => a.wrapping_shr(shift),
        ">>>" | "right shift unsigned" => a.cast_unsigned().wrapping_shr(shift).cast_signed(),
        _ => {
            let message = format!("there is no bitwise operator '{operator}'");
            return Err(RuntimeError::argument(message).into());
        }
    }))
}

/// A function of one number that is null for null.
macro_rules! of_number {
    ($name:literal, $description:literal, |$x:ident| $body:expr) => {
        entry(
            $name,
            $description,
            [number("value")],
            0,
            Type::Float,
            |_, a| Ok(float_at(a, 0)?.map_or(Value::Null, |$x| Value::Float($body))),
        )
    };
}

#[allow(clippy::too_many_lines, reason = "a table")]
pub(super) fn functions() -> Vec<Function> {
    let constant =
        |name, description, returns, body| entry(name, description, [], 0, returns, body);
    vec![
        entry(
            "apoc.bitwise.op",
            "Two integers joined bit by bit: `&`, `|`, `^`, `~`, `<<`, `>>` or `>>>`.",
            [integer("a"), string("operator"), integer("b")],
            0,
            Type::Integer,
            bitwise,
        ),
        of_number!("apoc.math.cosh", "The hyperbolic cosine.", |x| x.cosh()),
        of_number!("apoc.math.coth", "The hyperbolic cotangent.", |x| 1.0
            / x.tanh()),
        of_number!("apoc.math.csch", "The hyperbolic cosecant.", |x| 1.0
            / x.sinh()),
        constant(
            "apoc.math.maxDouble",
            "The greatest float.",
            Type::Float,
            |_, _| Ok(Value::Float(f64::MAX)),
        ),
        constant(
            "apoc.math.maxInt",
            "The greatest 32-bit integer.",
            Type::Integer,
            |_, _| Ok(Value::Int(i32::MAX.into())),
        ),
        constant(
            "apoc.math.maxLong",
            "The greatest integer.",
            Type::Integer,
            |_, _| Ok(Value::Int(i64::MAX)),
        ),
        constant(
            "apoc.math.minInt",
            "The least 32-bit integer.",
            Type::Integer,
            |_, _| Ok(Value::Int(i32::MIN.into())),
        ),
        constant(
            "apoc.math.minLong",
            "The least integer.",
            Type::Integer,
            |_, _| Ok(Value::Int(i64::MIN)),
        ),
        of_number!("apoc.math.sech", "The hyperbolic secant.", |x| 1.0
            / x.cosh()),
        of_number!("apoc.math.sigmoid", "The logistic function.", |x| 1.0
            / (1.0 + (-x).exp())),
        of_number!(
            "apoc.math.sigmoidPrime",
            "The derivative of the logistic function.",
            |x| {
                let sigmoid = 1.0 / (1.0 + (-x).exp());
                sigmoid * (1.0 - sigmoid)
            }
        ),
        of_number!("apoc.math.sinh", "The hyperbolic sine.", |x| x.sinh()),
        of_number!("apoc.math.tanh", "The hyperbolic tangent.", |x| x.tanh()),
        entry(
            "apoc.number.arabicToRoman",
            "A number in Roman numerals.",
            [any("number")],
            0,
            Type::String,
            |_, a| {
                let Some(mut left) = int_at(a, 0)?.filter(|number| (1..=3_999).contains(number))
                else {
                    return Ok(Value::Null);
                };
                let mut out = String::new();
                for (value, numeral) in ROMAN {
                    while left >= value {
                        out.push_str(numeral);
                        left -= value;
                    }
                }
                Ok(out.into())
            },
        ),
        entry(
            "apoc.number.format",
            "A number by a pattern such as '#,##0.00', with the signs of a language.",
            [any("number"), string("pattern"), string("lang")],
            2,
            Type::String,
            format,
        ),
        entry(
            "apoc.number.parseFloat",
            "The float that a text says, with the signs of a language; null if it says none.",
            [string("text"), string("pattern"), string("lang")],
            2,
            Type::Float,
            |_, a| Ok(parsed(a)?.map_or(Value::Null, Value::Float)),
        ),
        entry(
            "apoc.number.parseInt",
            "The integer that a text says, with the signs of a language; null if it says none.",
            [string("text"), string("pattern"), string("lang")],
            2,
            Type::Integer,
            |_, a| {
                #[allow(clippy::cast_possible_truncation)]
                Ok(parsed(a)?.map_or(Value::Null, |number| Value::Int(number as i64)))
            },
        ),
        entry(
            "apoc.number.romanToArabic",
            "The number that Roman numerals say.",
            [string("romanNumber")],
            0,
            Type::Integer,
            |_, a| {
                let Some(text) = str_at(a, 0)? else {
                    return Ok(Value::Null);
                };
                let upper = text.to_uppercase();
                let (mut rest, mut sum) = (upper.as_str(), 0);
                while let Some((value, behind)) = ROMAN
                    .iter()
                    .find_map(|(value, numeral)| Some((value, rest.strip_prefix(numeral)?)))
                {
                    sum += value;
                    rest = behind;
                }
                Ok(if rest.is_empty() && sum > 0 {
                    Value::Int(sum)
                } else {
                    Value::Null
                })
            },
        ),
    ]
}
