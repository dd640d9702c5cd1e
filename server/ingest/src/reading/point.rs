//! Points: as a map of coordinates, or as well-known text.

use std::sync::Arc;

use retrograph_engine::functions::point_of;
use retrograph_graph::value::{Map, Value};

use super::Unreadable;

/// `{x: 1.0, y: 2.0}`, `{longitude: 12.9, latitude: 55.6, height: 3, crs: 'WGS-84-3D'}` and so on, or
/// `POINT (12.9 55.6)`. `system` is the reference system of points that name none.
pub(crate) fn point(text: &str, system: Option<&Arc<str>>) -> Result<Value, Unreadable> {
    let mut map = map_of(text).ok_or(None)?;
    if let Some(system) = system
        && !map.contains_key("crs")
        && !map.contains_key("srid")
    {
        map.insert("crs".into(), Value::String(system.clone()));
    }
    match point_of(&map) {
        Ok(value @ Value::Point(_)) => Ok(value),
        Ok(_) => Err(None),
        Err(error) => Err(Some(error.to_string())),
    }
}

fn map_of(text: &str) -> Option<Map> {
    if let Some(coordinates) = well_known_text(text) {
        let numbers: Vec<f64> = coordinates
            .split_whitespace()
            .map(|number| number.parse().ok())
            .collect::<Option<_>>()?;
        let names = ["x", "y", "z"].into_iter();
        return (2..=3).contains(&numbers.len()).then(|| {
            let coordinates = names.zip(numbers);
            coordinates
                .map(|(name, number)| (name.into(), Value::Float(number)))
                .collect()
        });
    }
    let inner = text.strip_prefix('{')?.strip_suffix('}')?;
    let mut map = Map::new();
    for entry in inner.split(',') {
        let (name, value) = entry.split_once(':')?;
        let (name, value) = (name.trim().trim_matches(['\'', '"']), value.trim());
        let value = match (value.parse::<i64>(), value.parse::<f64>()) {
            // APOC writes `"height": null` for a point in a plane.
            _ if value == "null" => continue,
            (Ok(number), _) => Value::Int(number),
            (_, Ok(number)) => Value::Float(number),
            _ => Value::String(value.trim_matches(['\'', '"']).into()),
        };
        if map.insert(name.into(), value).is_some() {
            return None;
        }
    }
    Some(map)
}

/// What stands within `POINT (…)` or `POINT Z (…)`.
fn well_known_text(text: &str) -> Option<&str> {
    let (word, rest) = text.split_at_checked(5)?;
    let rest = rest.trim_start();
    let rest = rest.strip_prefix(['Z', 'z']).unwrap_or(rest).trim_start();
    let inner = rest.strip_prefix('(')?.strip_suffix(')')?;
    word.eq_ignore_ascii_case("point").then_some(inner)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn points_take_their_system_from_themselves_or_from_the_column() {
        let read =
            |text: &str, system: Option<&str>| match point(text, system.map(Arc::from).as_ref()) {
                Ok(Value::Point(point)) => Ok((point.srid, point.coordinates)),
                Ok(other) => panic!("{other}"),
                Err(error) => Err(error),
            };
        assert_eq!(read("{x: 1, y: 2.5}", None), Ok((7203, [1.0, 2.5, 0.0])));
        let earth = Some("WGS-84");
        assert_eq!(
            read("{y: 51.5, x: -0.1}", earth),
            Ok((4326, [-0.1, 51.5, 0.0]))
        );
        assert_eq!(
            read("POINT (-0.1 51.5)", earth),
            Ok((4326, [-0.1, 51.5, 0.0]))
        );
        assert_eq!(
            read(
                "{latitude: 37.5, longitude: -122.3, height: 100, crs: 'WGS-84-3D'}",
                earth
            ),
            Ok((4979, [-122.3, 37.5, 100.0]))
        );
        assert_eq!(
            read("{x: 1.0, y: 2.0, srid: 4326}", None),
            Ok((4326, [1.0, 2.0, 0.0]))
        );
        for text in [
            "1;2",
            "{x: 1}",
            "{x: 1, y: 2, x: 3}",
            "POINT (1)",
            "{latitude: 91, longitude: 0}",
        ] {
            assert!(read(text, None).is_err(), "{text}");
        }
    }
}
