//! Values and times from the text of a field.

use std::sync::Arc;

use retrograph_graph::value::temporal::Duration;
use retrograph_graph::value::{Value, Vector};

use super::CsvOptions;
use super::brackets::{Brackets, in_brackets, items_of};
use super::header::{Column, ColumnType, TimeUnit};
use crate::reading::number::{self, DecimalMark};
use crate::reading::time::{self, Custom};
use crate::reading::{Unreadable, boolean, point::point};

/// Texts that tables write for "no value". In a column that holds no text they can be nothing else, but
/// the columns of text beside it need to be told.
const USUAL_NULLS: &[&str] = &[
    "null", "na", "n/a", "#n/a", "none", "nil", "nan", "nat", "-", "\\n", "?",
];

/// The value of a field that holds one.
pub(crate) fn parse(
    column: &Column,
    text: &str,
    decimal: Option<DecimalMark>,
) -> Result<Value, String> {
    let trimmed = text.trim();
    let custom = &column.custom;
    let value = match column.column_type {
        ColumnType::String => Ok(Value::String(text.into())),
        ColumnType::Integer => number::integer(trimmed, decimal).map(Value::Int),
        ColumnType::Float => number::float(trimmed, decimal).map(Value::Float),
        ColumnType::Boolean => boolean(trimmed).map(Value::Bool),
        ColumnType::Date => time::date(trimmed, custom).map(Value::Date),
        ColumnType::LocalTime => time::local_time(trimmed).map(Value::LocalTime),
        ColumnType::Time => time::time(trimmed, custom).map(Value::Time),
        ColumnType::LocalDateTime => {
            time::local_date_time(trimmed, custom).map(Value::LocalDateTime)
        }
        ColumnType::DateTime => {
            time::date_time(trimmed, custom).map(|value| Value::DateTime(Arc::new(value)))
        }
        ColumnType::Duration => Duration::parse(trimmed)
            .map(|value| Value::Duration(Arc::new(value)))
            .map_err(|_| None),
        ColumnType::Point => point(trimmed, column.system.as_ref()),
        ColumnType::Vector => return Err("a vector stands alone in its field".to_owned()),
    };
    value.map_err(|hint| refusal(column.column_type, text, hint))
}

/// The value of a text, for a type that a header can name, such as `long` or `date`.
///
/// # Errors
/// There is no such type, or the text is not of it.
pub fn parse_text(type_name: &str, text: &str) -> Result<Value, String> {
    let column = Column::parse(type_name).filter(|column| !column.is_list);
    parse(
        &column.ok_or_else(|| format!("`{type_name}` is no type"))?,
        text,
        None,
    )
}

fn refusal(column_type: ColumnType, text: &str, hint: Unreadable) -> String {
    let plain = format!("`{text}` is not {}", column_type.example());
    let is_null = USUAL_NULLS
        .iter()
        .any(|null| null.eq_ignore_ascii_case(text.trim()));
    match hint {
        _ if is_null => format!("{plain}; if it stands for no value, say --null '{text}'"),
        Some(hint) => format!("{plain}: {hint}"),
        None => plain,
    }
}

/// The list in a field: every delimiter counts, so that each item keeps its place.
pub(crate) fn parse_list(
    column: &Column,
    text: &str,
    options: &CsvOptions,
) -> Result<Value, String> {
    if text.is_empty() {
        return Ok(Value::List(Arc::default()));
    }
    let (delimiter, decimal) = (options.item_delimiter(), options.decimal);
    if column.column_type != ColumnType::Point
        && let Some(inner) = in_brackets(text, delimiter)
    {
        match column.brackets.or(options.brackets) {
            Some(Brackets::Text) => {}
            Some(Brackets::Lists) => {
                let items = items_of(inner)
                    .ok_or_else(|| format!("`{text}` is no list of values between commas"))?;
                let items = items.iter();
                let items = items.map(|item| parse(column, item, Some(DecimalMark::Point)));
                return Ok(Value::List(items.collect::<Result<_, _>>()?));
            }
            None => {
                return Err(format!(
                    "`{text}` stands in brackets; say --brackets lists if they hold the items, or \
                     --brackets text if they belong to an item"
                ));
            }
        }
    }
    let may_part = |c: char| c == ' ' || (c == ',' && decimal != Some(DecimalMark::Comma));
    if matches!(column.column_type, ColumnType::Integer | ColumnType::Float)
        && options.array_delimiter.is_none()
        && !text.contains(delimiter)
        && text.trim().contains(may_part)
    {
        return Err(format!(
            "`{text}` may be one number or several; say what stands between items: \
             --array-delimiter comma, space or semicolon"
        ));
    }
    let items = text.split(delimiter).enumerate().map(|(place, item)| {
        let place = place + 1;
        if item.trim().is_empty() && column.column_type != ColumnType::String {
            return Err(format!(
                "item {place} of the list `{text}` is empty, and only a text can be"
            ));
        }
        parse(column, item, decimal).map_err(|reason| format!("item {place} of the list: {reason}"))
    });
    Ok(Value::List(items.collect::<Result<_, _>>()?))
}

/// The vector in a field: its components between delimiters, perhaps within brackets.
pub(crate) fn parse_vector(column: &Column, text: &str, delimiter: char) -> Result<Value, String> {
    let trimmed = text.trim();
    let inner = trimmed
        .strip_prefix('[')
        .and_then(|text| text.strip_suffix(']'));
    let (inner, delimiter) = match inner {
        Some(inner) if !inner.contains(delimiter) => (inner, ','),
        Some(inner) => (inner, delimiter),
        None => (trimmed, delimiter),
    };
    let wrong = || format!("`{text}` is not {}", ColumnType::Vector.example());
    let items = inner.split(delimiter).map(str::trim);
    let vector = if column.is_single {
        Vector::F32(
            items
                .map(str::parse)
                .collect::<Result<_, _>>()
                .map_err(|_| wrong())?,
        )
    } else {
        Vector::F64(
            items
                .map(str::parse)
                .collect::<Result<_, _>>()
                .map_err(|_| wrong())?,
        )
    };
    let count = match &vector {
        Vector::F32(items) => items.len(),
        Vector::F64(items) => items.len(),
    };
    match column.dimensions {
        Some(dimensions) if dimensions != count => Err(format!(
            "the vector has {count} components, the header says {dimensions}"
        )),
        _ => Ok(Value::Vector(Arc::new(vector))),
    }
}

/// A system time in microseconds since the Unix epoch.
pub(crate) fn parse_time(
    unit: TimeUnit,
    text: &str,
    [plain, told]: &[Custom; 2],
) -> Result<i64, String> {
    let text = text.trim();
    let factor = match unit {
        TimeUnit::Text => {
            let time = time::date_time(text, plain)
                .or_else(|hint| match told.format {
                    Some(_) => time::date_time(text, told),
                    None => Err(hint),
                })
                .map_err(|hint| refusal(ColumnType::DateTime, text, hint))?;
            return time::microseconds(&time)
                .ok_or_else(|| format!("`{text}` lies outside the times that can be recorded"));
        }
        TimeUnit::Seconds => 1_000_000,
        TimeUnit::Milliseconds => 1_000,
        TimeUnit::Microseconds => 1,
    };
    let count = number::integer(text, Some(DecimalMark::Point)).ok();
    count
        .and_then(|count| count.checked_mul(factor))
        .ok_or_else(|| format!("`{text}` is not a whole number of seconds, ms or us since 1970"))
}
