//! Functions that operators of the language stand for. No query can call them by name.

use std::ops::Range;
use std::sync::{Arc, LazyLock};

use retrograph_errors::ErrorCode;
use retrograph_graph::ids::{SystemTime, Version};
use retrograph_graph::value::Value;

use super::registry::{function, parameter};
use super::strings::{is_normalized, string};
use super::temporal::instant_utc;
use super::{Function, list, text};
use crate::base::error::{QueryError, RuntimeError, RuntimeKind};
use crate::base::types::Type;

/// `system_from()`, `system_to()`: the time of a version; null if there is none yet.
pub static VERSION_TIME: LazyLock<Function> = LazyLock::new(|| {
    function(
        "system time",
        "When a version was committed.",
        [parameter("version", [Type::Integer])],
        Type::DateTime,
        |context, arguments| {
            let Value::Int(number) = arguments[0] else {
                return Ok(Value::Null);
            };
            let version = Version(number.cast_unsigned());
            if version > context.read.latest() {
                return Ok(Value::Null);
            }
            let SystemTime(time_us) = context.read.version_time(version)?;
            Ok(instant_utc(time_us))
        },
    )
});

/// `valid_from()`, `valid_to()`: an instant of valid time; null at either end of time.
pub static VALID_TIME: LazyLock<Function> = LazyLock::new(|| {
    function(
        "valid time",
        "An instant.",
        [parameter("microseconds", [Type::Integer])],
        Type::DateTime,
        |_, arguments| {
            Ok(match arguments[0] {
                Value::Int(i64::MIN | i64::MAX) => Value::Null,
                Value::Int(time_us) => instant_utc(time_us),
                _ => Value::Null,
            })
        },
    )
});

/// The beginning of the period of a row, cut to the range of a statement that writes.
pub static PORTION_FROM: LazyLock<Function> = LazyLock::new(|| {
    let points = ["since", "first"].map(|name| parameter(name, [Type::Integer]));
    function(
        "portion from",
        "An instant.",
        points,
        Type::DateTime,
        |_, arguments| {
            Ok(match arguments {
                [Value::Int(since), Value::Int(first)] => instant_utc(*since.max(first)),
                _ => Value::Null,
            })
        },
    )
});

/// The end of that period; null if it has none.
pub static PORTION_TO: LazyLock<Function> = LazyLock::new(|| {
    let points = ["until", "last"].map(|name| parameter(name, [Type::Integer]));
    function(
        "portion to",
        "An instant.",
        points,
        Type::DateTime,
        |_, arguments| {
            let end = match arguments {
                [Value::Int(until), Value::Int(last)] => last.saturating_add(1).min(*until),
                _ => i64::MAX,
            };
            Ok(if end == i64::MAX {
                Value::Null
            } else {
                instant_utc(end)
            })
        },
    )
});
/// The rows of an `OPTIONAL CALL` over a range of time. Each is a list that begins with its period. A list with nothing but
/// a period is added for each part of the outer row's period, within the range, that no row covers.
pub static WITH_GAPS: LazyLock<Function> = LazyLock::new(|| {
    let point = |name| parameter(name, [Type::Integer]);
    let rows = parameter("rows", [Type::list()]);
    function(
        "with gaps",
        "Rows with periods, and the periods without a row.",
        [
            rows,
            point("first"),
            point("last"),
            point("from"),
            point("to"),
        ],
        Type::list(),
        |_, arguments| {
            let [
                Value::List(rows),
                Value::Int(first),
                Value::Int(last),
                Value::Int(from),
                Value::Int(to),
            ] = arguments
            else {
                return Ok(Value::Null);
            };
            let period_of = |row: &Value| match row {
                Value::List(items) => match items[..] {
                    [Value::Int(from), Value::Int(to), ..] => Some(from..to),
                    _ => None,
                },
                _ => None,
            };
            let whole = *from.max(first)..last.saturating_add(1).min(*to);
            let gaps = gaps(whole, rows.iter().filter_map(period_of).collect());
            let gaps = gaps
                .into_iter()
                .map(|gap| Value::List([Value::Int(gap.start), Value::Int(gap.end)].into()));
            Ok(Value::List(rows.iter().cloned().chain(gaps).collect()))
        },
    )
});

/// The parts of a period that none of some others covers, in order.
pub(crate) fn gaps(whole: Range<i64>, mut covered: Vec<Range<i64>>) -> Vec<Range<i64>> {
    covered.sort_unstable_by_key(|period| period.start);
    let (mut gaps, mut from) = (Vec::new(), whole.start);
    for period in covered
        .into_iter()
        .chain(std::iter::once(whole.end..whole.end))
    {
        let gap = from..period.start.min(whole.end);
        if !gap.is_empty() {
            gaps.push(gap);
        }
        from = from.max(period.end);
    }
    gaps
}

/// `left || right`.
pub static CONCATENATE: LazyLock<Function> = LazyLock::new(|| {
    let operand = |name| parameter(name, [Type::String, Type::list()]);
    function(
        "||",
        "Two strings or two lists joined.",
        [operand("left"), operand("right")],
        Type::Any,
        |_, arguments| concatenate(&arguments[0], &arguments[1]),
    )
});

/// `text IS NFC NORMALIZED`, the form given as a string; null for what is no string.
pub static IS_NORMALIZED: LazyLock<Function> = LazyLock::new(|| {
    let input = parameter("input", [Type::Any]);
    let form = parameter("form", [Type::String]);
    function(
        "IS NORMALIZED",
        "Whether a string is in a normal form.",
        [input, form],
        Type::Boolean,
        |_, arguments| {
            let Value::String(input) = &arguments[0] else {
                return Ok(Value::Null);
            };
            is_normalized(input, string("IS NORMALIZED", &arguments[1])?).map(Value::Bool)
        },
    )
});

/// `element:$(names)`, `element:$any(names)`: whether an element has all or any of these labels, or a
/// relationship this type.
pub static HAS_LABELS: LazyLock<Function> = LazyLock::new(|| {
    let element = parameter("element", [Type::Node, Type::Relationship]);
    let names = parameter("names", [Type::String, Type::list()]);
    let any = parameter("any", [Type::Boolean]);
    function(
        "has labels",
        "Whether an element has labels given by name.",
        [element, names, any],
        Type::Boolean,
        |context, arguments| {
            let own = match &arguments[0] {
                Value::Node(_) => super::graph::labels(context, arguments)?,
                _ => super::graph::relationship_type(context, arguments)?,
            };
            has_names(&own, &arguments[1], &arguments[2])
        },
    )
});

/// The same, given the labels or the type of the element.
pub(crate) fn has_names(own: &Value, names: &Value, any: &Value) -> Result<Value, QueryError> {
    let (names, own) = (names_of(names)?, names_of(own)?);
    let has = |name: &Arc<str>| own.contains(name);
    Ok(Value::Bool(match any {
        Value::Bool(true) => names.iter().any(has),
        _ => names.iter().all(has),
    }))
}

/// `USE name`: whether this is the graph that the statement runs on. Another one is an error.
pub static IS_OWN_GRAPH: LazyLock<Function> = LazyLock::new(|| {
    function(
        "USE",
        "Whether a name is that of the graph that is asked.",
        [parameter("name", [Type::String])],
        Type::Boolean,
        |context, arguments| {
            let own = context.caller.origin.database();
            let name = string("USE", &arguments[0])?;
            if name.eq_ignore_ascii_case(own) {
                return Ok(Value::Bool(true));
            }
            Err(RuntimeError::new(
                RuntimeKind::ArgumentError,
                "GraphNotFound",
                format!(
                    "graph `{name}` does not exist for this statement, which runs on the graph of its session, `{own}`; \
                     to ask another, name it as the database when connecting"
                ),
            )
            .with_code(ErrorCode::GraphNotFound)
            .into())
        },
    )
});

/// Whether a constraint vouches for a property of the nodes of a label, for [groups by it](crate::optimize::aggregate::unique_key).
pub static IS_UNIQUE: LazyLock<Function> = LazyLock::new(|| {
    function(
        "unique",
        "Whether no two nodes of a label have the same value of a property.",
        ["label", "key"].map(|name| parameter(name, [Type::String])),
        Type::Boolean,
        |context, arguments| {
            let (read, catalog) = (context.read, context.read.catalog());
            let label = catalog.label(string("unique", &arguments[0])?);
            let both = label.zip(catalog.key(string("unique", &arguments[1])?));
            Ok(Value::Bool(
                both.is_some_and(|(label, key)| read.is_unique(label, key)),
            ))
        },
    )
});

/// The names that a string or a list of strings gives.
pub(crate) fn names_of(value: &Value) -> Result<Vec<Arc<str>>, QueryError> {
    let name = |value: &Value| match value {
        Value::String(name) if !name.is_empty() => Ok(Arc::clone(name)),
        Value::String(_) => {
            Err(RuntimeError::argument("a label or type has a name, not ''").into())
        }
        other => Err(RuntimeError::type_error(format!(
            "labels and types are named by strings, not by {}",
            other.type_name()
        ))
        .into()),
    };
    match value {
        Value::List(names) => names.iter().map(name).collect(),
        one => Ok(vec![name(one)?]),
    }
}

fn concatenate(left: &Value, right: &Value) -> Result<Value, QueryError> {
    match (left, right) {
        (Value::String(left), Value::String(right)) => Ok(text(format!("{left}{right}"))),
        (Value::List(left), Value::List(right)) => {
            Ok(list(left.iter().chain(right.iter()).cloned()))
        }
        _ => Err(RuntimeError::type_error(format!(
            "`||` joins two strings or two lists, not {} and {}",
            left.type_name(),
            right.type_name()
        ))
        .into()),
    }
}
