//! The values of rows in words.

use serde_json::Value as Json;

/// A value as text. A date or an instant is an object with one key, such as `{"$date": "2027-01-10"}`.
#[must_use]
pub fn text(value: &Json) -> String {
    match value {
        Json::Null => String::new(),
        Json::String(text) => text.clone(),
        Json::Object(fields)
            if fields.len() == 1 && fields.keys().all(|key| key.starts_with('$')) =>
        {
            fields.values().map(text).collect()
        }
        other => other.to_string(),
    }
}

pub(crate) fn number(value: &Json) -> f64 {
    value.as_f64().unwrap_or(0.0)
}

/// The day of an instant.
pub(crate) fn day(value: &Json) -> String {
    text(value).chars().take(10).collect()
}

/// A number with separators, and with so many decimals.
pub(crate) fn grouped(number: f64, decimals: usize) -> String {
    let mut text = format!("{number:.decimals$}");
    let (first, mut at) = (
        usize::from(text.starts_with('-')),
        text.find('.').unwrap_or(text.len()),
    );
    while at > first + 3 {
        at -= 3;
        text.insert(at, ',');
    }
    text
}

pub(crate) fn count(value: &Json) -> String {
    grouped(number(value), 0)
}

pub(crate) fn percent(share: f64) -> String {
    format!("{} %", grouped(100.0 * share, 1))
}

pub(crate) fn duration(seconds: f64) -> String {
    match seconds {
        ..120.0 => format!("{seconds:.0} seconds"),
        ..7_200.0 => format!("{:.0} minutes", seconds / 60.0),
        _ => format!("{} hours", grouped(seconds / 3_600.0, 1)),
    }
}
