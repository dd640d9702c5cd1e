//! Values of the engine as receipts write them, and parameters read back.

use std::sync::Arc;

use coset::cbor::Value as Item;
use retrograph_engine::output::{NodeOutput, Output, RelationshipOutput};
use retrograph_engine::{Parameters, QueryError, Views};
use retrograph_graph::value::temporal::{Date, DateTime, Duration, LocalDateTime, LocalTime, Time};
use retrograph_graph::value::text::to_text;
use retrograph_graph::value::{Point, Value, Vector};
use retrograph_receipt::Temporal;
use retrograph_receipt::cbor::Writer;

/// Writes a value of a row as the client gets it.
pub(super) fn write_shown(
    value: &Value,
    views: &Views,
    out: &mut Writer,
) -> Result<(), QueryError> {
    match value {
        Value::List(_)
        | Value::Map(_)
        | Value::Node(_)
        | Value::Relationship(_)
        | Value::Path(_) => write(&Output::of(value, views)?, out),
        plain => write_plain(plain, out),
    }
    Ok(())
}

/// Writes a value of a row as receipts hash it.
pub fn write(output: &Output, out: &mut Writer) {
    match output {
        Output::Value(value) => write_plain(value, out),
        Output::List(items) => {
            out.begin_list();
            items.iter().for_each(|item| write(item, out));
            out.end();
        }
        Output::Map(entries) => {
            out.begin_map();
            for (key, value) in entries {
                write(value, out.key(key));
            }
            out.end();
        }
        Output::Node(node) => write_node(node, out),
        Output::Relationship(relationship) => write_relationship(relationship, out),
        Output::Path(path) => {
            out.begin_path();
            let mut relationships = path.relationships.iter();
            for node in &path.nodes {
                write_node(node, out);
                if let Some((relationship, _)) = relationships.next() {
                    write_relationship(relationship, out);
                }
            }
            out.end();
        }
    }
}

fn write_node(node: &NodeOutput, out: &mut Writer) {
    out.begin_node(node.id.0, &node.labels);
    for (key, value) in &node.properties {
        write_plain(value, out.key(key));
    }
    out.end_element();
}

fn write_relationship(of: &RelationshipOutput, out: &mut Writer) {
    out.begin_relationship(of.id.0, &of.type_name, of.start.0, of.end.0);
    for (key, value) in &of.properties {
        write_plain(value, out.key(key));
    }
    out.end_element();
}

/// Writes a value without elements.
fn write_plain(value: &Value, out: &mut Writer) {
    match value {
        Value::Null => out.null(),
        Value::Bool(value) => out.bool(*value),
        Value::Int(value) => out.int(*value),
        Value::Float(value) => out.float(*value),
        Value::String(value) => out.text(value),
        Value::Bytes(value) => out.bytes(value),
        Value::List(items) => {
            out.begin_list();
            items.iter().for_each(|item| write_plain(item, out));
            out.end();
        }
        Value::Map(entries) => {
            out.begin_map();
            for (key, value) in entries.iter() {
                write_plain(value, out.key(key));
            }
            out.end();
        }
        Value::Date(value) => out.temporal(Temporal::Date, value),
        Value::LocalTime(value) => out.temporal(Temporal::LocalTime, value),
        Value::Time(value) => out.temporal(Temporal::Time, value),
        Value::LocalDateTime(value) => out.temporal(Temporal::LocalDateTime, value),
        Value::DateTime(value) => out.temporal(Temporal::DateTime, value),
        Value::Duration(value) => out.duration(
            value.months,
            value.days,
            value.seconds,
            value.nanoseconds.into(),
        ),
        Value::Point(point) => {
            let dimensions = usize::from(point.dimensions).min(point.coordinates.len());
            out.point(point.srid, &point.coordinates[..dimensions]);
        }
        Value::Vector(vector) => match &**vector {
            Vector::F32(items) => out.vector_f32(items),
            Vector::F64(items) => out.vector_f64(items),
        },
        // Elements are spelled out before, and sealed values are shown as text.
        Value::Sealed(_) | Value::Node(_) | Value::Relationship(_) | Value::Path(_) => {
            out.text(&to_text(value));
        }
    }
}

/// Encodes named values as an opening has the parameters of a query.
#[must_use]
pub fn write_parameters(parameters: &Parameters) -> Vec<u8> {
    let mut out = Writer::new();
    out.begin_map();
    for (name, value) in parameters {
        write_plain(value, out.key(name));
    }
    out.end();
    out.into_bytes()
}

/// Reads what [`write_parameters`] wrote; `None` if it is something else.
#[must_use]
pub fn read_parameters(bytes: &[u8]) -> Option<Parameters> {
    let item: Item = coset::cbor::from_reader(bytes).ok()?;
    let entries = item.into_map().ok()?;
    let entries = entries
        .into_iter()
        .map(|(name, value)| Some((name.into_text().ok()?, read(value)?)));
    entries.collect()
}

fn read(item: Item) -> Option<Value> {
    Some(match item {
        Item::Null => Value::Null,
        Item::Bool(value) => Value::Bool(value),
        Item::Integer(value) => Value::Int(i64::try_from(i128::from(value)).ok()?),
        Item::Float(value) => Value::Float(value),
        Item::Text(value) => Value::String(value.into()),
        Item::Bytes(value) => Value::Bytes(value.into()),
        Item::Array(items) => {
            let items: Option<Vec<Value>> = items.into_iter().map(read).collect();
            Value::List(items?.into())
        }
        Item::Map(entries) => {
            let entries = entries.into_iter().map(|(key, value)| {
                let key: Arc<str> = key.into_text().ok()?.into();
                Some((key, read(value)?))
            });
            let entries: Option<Vec<_>> = entries.collect();
            Value::Map(Arc::new(entries?.into_iter().collect()))
        }
        Item::Tag(tag, content) => read_tagged(tag, *content)?,
        _ => return None,
    })
}

fn read_tagged(tag: u64, content: Item) -> Option<Value> {
    const FIRST: u64 = 0x5247_0101;
    let numbers = |content: Item| -> Option<Vec<f64>> {
        let items = content.into_array().ok()?.into_iter();
        let number = |item| match item {
            Item::Float(value) => Some(value),
            Item::Integer(value) => Some(i128::from(value) as f64),
            _ => None,
        };
        items.map(number).collect()
    };
    Some(match (tag, content) {
        (85, Item::Bytes(bytes)) => {
            let (items, []) = bytes.as_chunks::<4>() else {
                return None;
            };
            let items = items.iter().map(|item| f32::from_le_bytes(*item));
            Value::Vector(Arc::new(Vector::F32(items.collect())))
        }
        (86, Item::Bytes(bytes)) => {
            let (items, []) = bytes.as_chunks::<8>() else {
                return None;
            };
            let items = items.iter().map(|item| f64::from_le_bytes(*item));
            Value::Vector(Arc::new(Vector::F64(items.collect())))
        }
        (FIRST, Item::Text(text)) => Value::Date(Date::parse(&text).ok()?),
        (0x5247_0102, Item::Text(text)) => Value::LocalTime(LocalTime::parse(&text).ok()?),
        (0x5247_0103, Item::Text(text)) => Value::Time(Time::parse(&text).ok()?),
        (0x5247_0104, Item::Text(text)) => Value::LocalDateTime(LocalDateTime::parse(&text).ok()?),
        (0x5247_0105, Item::Text(text)) => Value::DateTime(Arc::new(DateTime::parse(&text).ok()?)),
        (0x5247_0106, content) => {
            let items = content.into_array().ok()?.into_iter();
            let parts = items.map(|item| i64::try_from(i128::from(item.into_integer().ok()?)).ok());
            let parts: Option<Vec<i64>> = parts.collect();
            let [months, days, seconds, nanoseconds] = parts?[..] else {
                return None;
            };
            Value::Duration(Arc::new(Duration {
                months,
                days,
                seconds,
                nanoseconds: i32::try_from(nanoseconds).ok()?,
            }))
        }
        (0x5247_0107, content) => {
            let parts = numbers(content)?;
            let (srid, axes) = parts.split_first()?;
            let mut coordinates = [0.0; 3];
            coordinates.get_mut(..axes.len())?.copy_from_slice(axes);
            Value::Point(Arc::new(Point {
                srid: *srid as u32,
                coordinates,
                dimensions: u8::try_from(axes.len()).ok()?,
            }))
        }
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parameters_come_back_as_they_went() {
        let date = Date::parse("2026-12-24").expect("a date");
        let time = DateTime::parse("2026-12-24T12:00:00.5+01:00").expect("a time");
        let duration = Duration::parse("P1M2DT3.5S").expect("a duration");
        let point = Point {
            srid: 7203,
            coordinates: [1.0, -2.5, 0.0],
            dimensions: 2,
        };
        let values = [
            Value::Null,
            Value::Int(i64::MIN),
            Value::Float(1.0),
            Value::string("ä"),
            Value::Bytes([1, 2].into()),
            Value::Date(date),
            Value::DateTime(Arc::new(time)),
            Value::Duration(Arc::new(duration)),
            Value::Point(Arc::new(point)),
            Value::Vector(Arc::new(Vector::F32(vec![1.5, 2.0]))),
            Value::map([("a", Value::Bool(true))]),
        ];
        let parameters = Parameters::from([
            ("all".to_owned(), Value::List(values.to_vec().into())),
            ("x".to_owned(), Value::Int(1)),
        ]);
        let bytes = write_parameters(&parameters);
        let read = read_parameters(&bytes).expect("parameters");
        assert_eq!(write_parameters(&read), bytes);
        assert_eq!(to_text(&read["all"]), to_text(&parameters["all"]));
        assert!(read_parameters(&bytes[1..]).is_none());
    }
}
