//! Finding the value of a key in maps.

use retrograph_graph::value::{Map, Value};

use super::vector::Vector;

/// A map with more entries is searched by the order of its keys.
const SMALL_MAP_MAX: usize = 11;

/// The values of a key in some maps. Rows of a parameter mostly have the same keys, so it is sought first where the first map has it.
///
/// Entries, keys and values are read in a short loop each, so that the processor waits for the memory of several maps at once.
pub(super) fn entries(maps: &[Value], key: &str) -> Vector {
    let maps = maps.iter().map(|map| match map {
        Value::Map(map) => Some(&**map),
        _ => None,
    });
    let place = maps.clone().flatten().next().and_then(|first| {
        let mut keys = first.keys().take(SMALL_MAP_MAX);
        keys.position(|own| is_same(own, key))
    });
    let likely = Vec::from_iter(maps.clone().map(|map| map?.iter().nth(place?)));
    let found = Vec::from_iter(maps.zip(likely).map(|(map, likely)| match likely {
        Some((own, value)) if is_same(own, key) => Some(value),
        _ => entry(map?, key),
    }));
    let values = found.iter().map(|value| value.cloned().unwrap_or_default());
    Vector::from_values(values.collect())
}

/// The value of a key.
#[inline]
pub(super) fn entry<'m>(map: &'m Map, key: &str) -> Option<&'m Value> {
    if map.len() > SMALL_MAP_MAX {
        return map.get(key);
    }
    Some(map.iter().find(|(own, _)| is_same(own, key))?.1)
}

/// Keys are too short for a call of `memcmp`, and most differ in their length.
#[inline]
fn is_same(one: &str, other: &str) -> bool {
    one.len() == other.len() && one.bytes().zip(other.bytes()).all(|(a, b)| a == b)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;

    #[test]
    fn each_map_gives_its_own_value_whatever_keys_the_first_has() {
        let ranges = [0..3, 0..3, 1..4, 2..3, 0..0, 0..30, 9..13, 5..17];
        let mut maps = Vec::from_iter((0_i64..).zip(ranges).map(|(row, keys)| {
            let entry = |key: i64| (format!("k{key}").into(), Value::Int(100 * row + key));
            Arc::new(Map::from_iter(keys.map(entry)))
        }));
        for _ in 0..maps.len() {
            maps.rotate_left(1);
            let values = Vec::from_iter(maps.iter().cloned().map(Value::Map));
            for key in (0..31).map(|key| format!("k{key}")) {
                let found = entries(&values, &key);
                for (row, map) in maps.iter().enumerate() {
                    let expected = map.get(&*key).cloned().unwrap_or_default();
                    assert_eq!(found.get(row), expected, "{key} of {map:?}");
                }
            }
        }
    }
}
