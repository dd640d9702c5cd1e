//! The columns of properties: one for each key and type.
//!
//! One key can have values of several types, and readers convert silently or fail if one column has two. Readers also
//! ignore the case of a column's name. Whatever no column holds exactly is left to the column of other properties.

use std::cmp::Reverse;
use std::io::Write;
use std::ops::RangeInclusive;
use std::sync::Arc;

use foldhash::{HashMap, HashMapExt as _};
use retrograph_graph::value::{Value, Vector};
use serde::{Deserialize, Serialize};

use crate::table::{Cell, Column, Scalar, TableWriter};

/// A file has at most this many columns of properties, because every column costs time in every row.
const COLUMNS_MAX: usize = 1_000;

/// The days of the years 1 to 9999, which all readers can show.
pub(crate) const DAYS: RangeInclusive<i64> = -719_162..=2_932_896;

pub(crate) const SECONDS_PER_DAY: i64 = 86_400;

/// The type of a column of properties.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[allow(
    missing_docs,
    reason = "each is named after the values that it stands for"
)]
pub enum PropertyType {
    Boolean,
    Integer,
    Float,
    String,
    Bytes,
    Date,
    DateTime,
    LocalDateTime,
    Booleans,
    Integers,
    Floats,
    Strings,
    Vector32,
    Vector64,
}

impl PropertyType {
    /// The type of the column for a value, if there is one. An empty list has no type of its own.
    fn of(value: &Value) -> Option<Self> {
        Some(match value {
            Value::List(items) => {
                let first = Self::of(items.first()?);
                match first.filter(|_| items.iter().all(|item| Self::of(item) == first))? {
                    Self::Boolean => Self::Booleans,
                    Self::Integer => Self::Integers,
                    Self::Float => Self::Floats,
                    Self::String => Self::Strings,
                    _ => return None,
                }
            }
            Value::Vector(vector) => match **vector {
                Vector::F32(_) => Self::Vector32,
                Vector::F64(_) => Self::Vector64,
            },
            single => cell_of(single)?.0,
        })
    }

    /// The end of the column's name, the type of its values, and whether it holds lists of them.
    const fn description(self) -> (&'static str, Scalar, bool) {
        match self {
            Self::Boolean => ("boolean", Scalar::Boolean, false),
            Self::Integer => ("integer", Scalar::Integer, false),
            Self::Float => ("float", Scalar::Double, false),
            Self::String => ("string", Scalar::String, false),
            Self::Bytes => ("bytes", Scalar::Bytes, false),
            Self::Date => ("date", Scalar::Date, false),
            Self::DateTime => ("datetime", Scalar::Instant, false),
            Self::LocalDateTime => ("localdatetime", Scalar::LocalDateTime, false),
            Self::Booleans => ("booleans", Scalar::Boolean, true),
            Self::Integers => ("integers", Scalar::Integer, true),
            Self::Floats => ("floats", Scalar::Double, true),
            Self::Strings => ("strings", Scalar::String, true),
            Self::Vector32 => ("vector32", Scalar::Float, true),
            Self::Vector64 => ("vector64", Scalar::Double, true),
        }
    }

    const fn is_list(self) -> bool {
        matches!(
            self,
            Self::Booleans | Self::Integers | Self::Floats | Self::Strings
        )
    }
}

/// A single value as its column holds it.
fn cell_of(value: &Value) -> Option<(PropertyType, Cell<'_>)> {
    let microseconds = |second: i64, nanosecond: u32| {
        let is_shown = DAYS.contains(&second.div_euclid(SECONDS_PER_DAY));
        is_shown.then(|| Cell::Int64(second * 1_000_000 + i64::from(nanosecond / 1_000)))
    };
    Some(match value {
        Value::Bool(value) => (PropertyType::Boolean, Cell::Boolean(*value)),
        Value::Int(value) => (PropertyType::Integer, Cell::Int64(*value)),
        Value::Float(value) => (PropertyType::Float, Cell::Double(*value)),
        Value::String(value) => (PropertyType::String, Cell::text(value)),
        Value::Bytes(value) => (PropertyType::Bytes, Cell::Bytes(value)),
        Value::Date(date) if DAYS.contains(&date.epoch_day) => (
            PropertyType::Date,
            Cell::Int32(date.epoch_day.try_into().ok()?),
        ),
        Value::DateTime(at) => (
            PropertyType::DateTime,
            microseconds(at.epoch_second, at.nanosecond)?,
        ),
        Value::LocalDateTime(at) => (
            PropertyType::LocalDateTime,
            microseconds(at.epoch_second, at.nanosecond)?,
        ),
        _ => return None,
    })
}

/// Whether a value loses nothing in its column. A timestamp has neither nanoseconds nor a zone.
fn is_exact(value: &Value) -> bool {
    match value {
        Value::DateTime(at) => {
            at.nanosecond % 1_000 == 0 && at.offset_seconds == 0 && at.zone.is_none()
        }
        Value::LocalDateTime(at) => at.nanosecond % 1_000 == 0,
        _ => true,
    }
}

/// How many rows have a value of each key and type.
#[derive(Default)]
pub(crate) struct Census(HashMap<(Arc<str>, PropertyType), u64>);

impl Census {
    pub fn add(&mut self, properties: Vec<(Arc<str>, Value)>) {
        for (key, value) in properties {
            if let Some(of_type) = PropertyType::of(&value) {
                *self.0.entry((key, of_type)).or_default() += 1;
            }
        }
    }

    /// Gives columns to the most frequent keys and types, and appends these to the columns of a file.
    pub fn choose(self, columns: &mut Vec<Column>) -> PropertyColumns {
        let mut chosen = Vec::from_iter(self.0);
        chosen.sort_unstable_by(|(one, rows), (other, other_rows)| {
            (Reverse(rows), one).cmp(&(Reverse(other_rows), other))
        });
        chosen.truncate(COLUMNS_MAX);
        // Of the keys that compete for a name, the one that is already plain and in lower case gets it.
        chosen.sort_by_cached_key(|((key, of_type), _)| {
            let folded = fold(&plain(key));
            let is_altered = folded != **key;
            (folded, is_altered, Arc::clone(key), *of_type)
        });
        let (mut uses, mut all) = (HashMap::<String, u32>::new(), PropertyColumns::default());
        for ((key, of_type), _) in chosen {
            let (suffix, scalar, is_list) = of_type.description();
            let mut name = format!("{}_{suffix}", plain(&key));
            let count = uses.entry(fold(&name)).or_default();
            *count += 1;
            if *count > 1 {
                name = format!("{name}_{count}");
            }
            all.listed.push(PropertyColumn {
                column: name.clone(),
                key: key.to_string(),
                of_type,
            });
            all.by_key
                .entry(key)
                .or_default()
                .push((of_type, columns.len()));
            columns.push(Column {
                name,
                scalar,
                is_list,
            });
        }
        all
    }
}

/// A key with `_` in place of each character that would need quoting.
fn plain(key: &str) -> String {
    key.replace(|character: char| !character.is_alphanumeric(), "_")
}

/// Names that a reader may take for equal have the same result. The detour through upper case joins `ı` and `i`, as Java does.
fn fold(name: &str) -> String {
    let folded = name
        .chars()
        .flat_map(char::to_uppercase)
        .flat_map(char::to_lowercase);
    folded
        .filter(|character| character.is_alphanumeric() || *character == '_')
        .collect()
}

/// The column of one key and type, as the listing of an export names it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct PropertyColumn {
    /// The name of the column.
    pub column: String,
    /// The property key.
    pub key: String,
    /// The type of the values, as in the name of the column.
    #[serde(rename = "type")]
    pub of_type: PropertyType,
}

/// The columns of properties in one file.
#[derive(Default)]
pub(crate) struct PropertyColumns {
    pub listed: Vec<PropertyColumn>,
    by_key: HashMap<Arc<str>, Vec<(PropertyType, usize)>>,
}

impl PropertyColumns {
    /// Puts a property into its column of the current row, if it has one. Returns whether the column holds the exact value.
    pub fn put(
        &self,
        table: &mut TableWriter<impl Write + Send>,
        key: &str,
        value: &Value,
    ) -> bool {
        let wanted = PropertyType::of(value);
        let is_empty_list = matches!(value, Value::List(items) if items.is_empty());
        let mut of_key = self.by_key.get(key).into_iter().flatten();
        let found = of_key
            .find(|(of_type, _)| Some(*of_type) == wanted || (is_empty_list && of_type.is_list()));
        let Some(&(_, column)) = found else {
            return false;
        };
        match value {
            Value::List(items) => table.set_list(
                column,
                items.iter().filter_map(cell_of).map(|(_, cell)| cell),
            ),
            Value::Vector(vector) => match &**vector {
                Vector::F32(items) => {
                    table.set_list(column, items.iter().copied().map(Cell::Float))
                }
                Vector::F64(items) => {
                    table.set_list(column, items.iter().copied().map(Cell::Double))
                }
            },
            single => match cell_of(single) {
                Some((_, cell)) => table.set(column, cell),
                None => return false,
            },
        }
        is_exact(value)
    }
}
