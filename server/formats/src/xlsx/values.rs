//! The values of cells, and the one type that each column gets.

use std::sync::Arc;

use calamine::{DataRef, ExcelDateTime};
use retrograph_graph::value::Value;
use retrograph_graph::value::temporal::{Duration, LocalDateTime, LocalTime};
use retrograph_ingest::{parse_text, records};

/// The type of a column that holds all its cells.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum ColumnType {
    /// Texts that are all numbers. The column stays text unless it also has real numbers.
    Digits,
    Number,
    Date,
    DateTime,
    /// Booleans, times or durations, with the name of their type.
    Other(&'static str),
    Text,
}

impl ColumnType {
    pub fn of(value: &Value) -> Self {
        match value {
            Value::String(text) if number_in(text).is_some() => Self::Digits,
            Value::String(_) => Self::Text,
            Value::Int(_) | Value::Float(_) => Self::Number,
            Value::Date(_) => Self::Date,
            Value::LocalDateTime(_) => Self::DateTime,
            other => Self::Other(other.type_name()),
        }
    }

    /// The type that holds the cells of two types.
    pub fn with(self, other: Self) -> Self {
        match (self, other) {
            _ if self == other => self,
            (Self::Digits | Self::Number, Self::Digits | Self::Number) => Self::Number,
            (Self::Date | Self::DateTime, Self::Date | Self::DateTime) => Self::DateTime,
            _ => Self::Text,
        }
    }

    pub fn convert(self, value: Value) -> Value {
        match (self, &value) {
            (Self::Number, Value::String(text)) => number_in(text).unwrap_or(value),
            (Self::DateTime, Value::Date(date)) => Value::LocalDateTime(LocalDateTime {
                epoch_second: date.epoch_day * 86_400,
                nanosecond: 0,
            }),
            (Self::Text, Value::String(_)) => value,
            (Self::Text, other) => Value::string(other.to_string()),
            _ => value,
        }
    }
}

/// The number that was typed as a text, unless its leading zeros or its many digits would be lost.
fn number_in(text: &str) -> Option<Value> {
    let text = text.trim();
    let digits = text.strip_prefix('-').unwrap_or(text).as_bytes();
    let is_plain = digits
        .iter()
        .all(|byte| byte.is_ascii_digit() || *byte == b'.')
        && matches!(digits, [b'1'..=b'9', ..] | [b'0'] | [b'0', b'.', ..]);
    is_plain
        .then(|| records::number(text))
        .filter(|value| !matches!(value, Value::String(_)))
}

/// A whole number as a format such as `00000000` or `000\-00` shows it. Such formats are for identifiers with leading zeros.
pub(super) fn padded(value: &Value, format: &str) -> Option<Value> {
    let &Value::Int(number @ 0..) = value else {
        return None;
    };
    let is_mask = format.starts_with("00") && format.chars().all(|it| "0- \\\"".contains(it));
    let width = is_mask.then(|| format.matches('0').count())?;
    let digits = format!("{number:0width$}");
    let (extra, rest) = digits.split_at(digits.len() - width);
    let mut rest = rest.chars();
    let shown = format.chars().filter(|it| !"\\\"".contains(*it));
    let shown = shown.filter_map(|it| if it == '0' { rest.next() } else { Some(it) });
    Some(Value::string(String::from_iter(extra.chars().chain(shown))))
}

pub(super) fn value_of(cell: &DataRef<'_>) -> Result<Value, String> {
    let text = |text: &str| {
        if text.trim().is_empty() {
            Value::Null
        } else {
            text.into()
        }
    };
    Ok(match cell {
        DataRef::Empty => Value::Null,
        DataRef::Bool(truth) => Value::Bool(*truth),
        DataRef::Int(integer) => Value::Int(*integer),
        // A sheet has only floats, of which it keeps 15 digits.
        DataRef::Float(number) if number.fract() == 0.0 && number.abs() < 1e15 => {
            Value::Int(*number as i64)
        }
        DataRef::Float(number) => Value::Float(*number),
        DataRef::String(own) => text(own),
        DataRef::SharedString(own) => text(own),
        DataRef::DateTime(time) => time_of(time)?,
        DataRef::DateTimeIso(own) => parse_text(
            if own.contains('T') {
                "localdatetime"
            } else if own.contains(':') {
                "localtime"
            } else {
                "date"
            },
            own,
        )
        .unwrap_or_else(|_| text(own)),
        DataRef::DurationIso(own) => parse_text("duration", own)?,
        DataRef::Error(error) => return Err(format!("the cell has the error {error}")),
    })
}

fn time_of(time: &ExcelDateTime) -> Result<Value, String> {
    let days = time.as_f64();
    let milliseconds = (days * 86_400_000.0).round() as i64;
    if time.is_duration() {
        return Ok(Value::Duration(Arc::new(Duration {
            months: 0,
            days: 0,
            seconds: milliseconds.div_euclid(1_000),
            nanoseconds: milliseconds.rem_euclid(1_000) as i32 * 1_000_000,
        })));
    }
    if (0..86_400_000).contains(&milliseconds) {
        return Ok(Value::LocalTime(LocalTime {
            nanosecond_of_day: milliseconds.cast_unsigned() * 1_000_000,
        }));
    }
    if !(1.0..3_000_000.0).contains(&days) {
        return Err(format!("{days} is formatted as a date, but is none"));
    }
    match time.to_ymd_hms_milli() {
        (year, month, day, 0, 0, 0, 0) => {
            parse_text("date", &format!("{year:04}-{month:02}-{day:02}"))
        }
        (year, month, day, hour, minute, second, milli) => parse_text(
            "localdatetime",
            &format!("{year:04}-{month:02}-{day:02}T{hour:02}:{minute:02}:{second:02}.{milli:03}"),
        ),
    }
}
