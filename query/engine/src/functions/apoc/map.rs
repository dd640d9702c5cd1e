//! `apoc.map`: maps.

use std::sync::Arc;

use retrograph_graph::value::text::to_text;
use retrograph_graph::value::{Map, Value};

use super::{
    Outcome, any, bool_at, entry, flag, given, items, list, list_of, map_at, map_from, map_of,
    names_at, str_at, string, wrong,
};
use crate::base::error::{QueryError, RuntimeError};
use crate::base::types::Type;
use crate::functions::{CallContext, Function, property};

/// The map that is the first argument; an empty one for null.
fn shared(arguments: &[Value]) -> Result<&Map, QueryError> {
    static EMPTY: Map = Map::new();
    Ok(map_at(arguments, 0)?.map_or(&EMPTY, |map| map))
}

/// A copy of it.
fn own(arguments: &[Value]) -> Result<Map, QueryError> {
    shared(arguments).cloned()
}

/// A pair of a key and a value.
fn pair(item: &Value) -> Result<Option<(Arc<str>, Value)>, QueryError> {
    match item {
        Value::Null => Ok(None),
        Value::List(pair) => match (pair.first(), pair.get(1)) {
            (None | Some(Value::Null), _) => Ok(None),
            (Some(key), value) => Ok(Some((
                to_text(key).into(),
                value.cloned().unwrap_or_default(),
            ))),
        },
        other => Err(wrong("a list of pairs", other)),
    }
}

fn pairs(arguments: &[Value], place: usize) -> Result<Map, QueryError> {
    let pairs = items(arguments, place)?.unwrap_or_default().iter();
    pairs.filter_map(|item| pair(item).transpose()).collect()
}

/// Keys and values that take turns.
fn turns(items: &[Value]) -> Map {
    let pairs = items.chunks(2).filter(|pair| !pair[0].is_null());
    let entry = |pair: &[Value]| {
        let value = pair.get(1).cloned().unwrap_or_default();
        (Arc::from(to_text(&pair[0])), value)
    };
    pairs.map(entry).collect()
}

fn by_place(keys: Vec<Arc<str>>, values: &[Value]) -> Map {
    let value = |place: usize| values.get(place).cloned().unwrap_or_default();
    let keys = keys.into_iter().enumerate();
    keys.map(|(place, key)| (key, value(place))).collect()
}

fn missing(key: &str, map: &Map) -> QueryError {
    let known: Vec<&str> = map.keys().map(|key| &**key).collect();
    let message = format!("the map has no key `{key}`; it has {}", known.join(", "));
    RuntimeError::argument(message).into()
}

/// The value of a key, or else a default; without one an error, if that is wanted.
fn value_or(map: &Map, key: &str, default: Option<&Value>, fails: bool) -> Outcome {
    match (map.get(key), default) {
        (Some(value), _) => Ok(value.clone()),
        (None, Some(default)) if !default.is_null() => Ok(default.clone()),
        _ if fails => Err(missing(key, map)),
        _ => Ok(Value::Null),
    }
}

fn several(arguments: &[Value]) -> Result<Vec<(Arc<str>, Value)>, QueryError> {
    let map = shared(arguments)?;
    let defaults = items(arguments, 2)?.unwrap_or_default();
    let fails = bool_at(arguments, 3, true)?;
    let keys = names_at(arguments, 1)?.into_iter().enumerate();
    keys.map(|(place, key)| {
        let value = value_or(map, &key, defaults.get(place), fails)?;
        Ok((key, value))
    })
    .collect()
}

fn without(map: &Map, keys: &[Arc<str>], is_deep: bool) -> Map {
    let kept = map.iter().filter(|(key, _)| !keys.contains(key));
    let inner = |value: &Value| match value {
        Value::Map(inner) if is_deep => {
            let inner = without(inner, keys, true);
            (!inner.is_empty()).then(|| map_from(inner))
        }
        Value::List(items) if is_deep => Some(list_of(items.iter().map(|item| match item {
            Value::Map(inner) => map_from(without(inner, keys, true)),
            other => other.clone(),
        }))),
        other => Some(other.clone()),
    };
    kept.filter_map(|(key, value)| Some((Arc::clone(key), inner(value)?)))
        .collect()
}

fn is_recursive(arguments: &[Value]) -> Result<bool, QueryError> {
    let config = map_at(arguments, 2)?;
    let recursive = config.and_then(|config| config.get("recursive"));
    Ok(recursive == Some(&Value::Bool(true)))
}

fn flatten(map: &Map, prefix: &str, delimiter: &str, out: &mut Map) {
    for (key, value) in map {
        let key = format!("{prefix}{key}");
        match value {
            Value::Map(inner) => flatten(inner, &format!("{key}{delimiter}"), delimiter, out),
            other => drop(out.insert(key.into(), other.clone())),
        }
    }
}

fn put(map: &mut Map, path: &[&str], value: Value) {
    let Some((first, rest)) = path.split_first() else {
        return;
    };
    if rest.is_empty() {
        map.insert((*first).into(), value);
        return;
    }
    let mut inner = match map.remove(*first) {
        Some(Value::Map(inner)) => Arc::unwrap_or_clone(inner),
        _ => Map::default(),
    };
    put(&mut inner, rest, value);
    map.insert((*first).into(), map_from(inner));
}

fn grouped(context: &mut CallContext<'_>, arguments: &[Value], takes_all: bool) -> Outcome {
    let (Some(items), Some(key)) = (items(arguments, 0)?, str_at(arguments, 1)?) else {
        return Ok(Value::Null);
    };
    let mut groups: std::collections::BTreeMap<Arc<str>, Vec<Value>> = Default::default();
    for item in items.iter().filter(|item| !item.is_null()) {
        let value = property::index(context, item, &Value::String(Arc::clone(key)))?;
        if !value.is_null() {
            let group = groups.entry(to_text(&value).into()).or_default();
            if !takes_all {
                group.clear();
            }
            group.push(item.clone());
        }
    }
    Ok(map_from(
        groups
            .into_iter()
            .map(|(name, mut items)| {
                let value = match takes_all {
                    true => list_of(items),
                    false => items.pop().unwrap_or_default(),
                };
                (name, value)
            })
            .collect(),
    ))
}

fn updated(tree: &Value, key: &str, data: &[(Value, Map)]) -> Value {
    match tree {
        Value::Map(map) => {
            let mut new: Map = map
                .iter()
                .map(|(name, value)| (Arc::clone(name), updated(value, key, data)))
                .collect();
            let own = map.get(key);
            let found = data
                .iter()
                .find(|(value, _)| own.is_some_and(|own| own.equivalent(value)));
            if let Some((_, more)) = found {
                new.extend(
                    more.iter()
                        .map(|(name, value)| (Arc::clone(name), value.clone())),
                );
            }
            map_from(new)
        }
        Value::List(items) => list_of(items.iter().map(|item| updated(item, key, data))),
        other => other.clone(),
    }
}

#[allow(clippy::too_many_lines, reason = "a table")]
pub(super) fn functions() -> Vec<Function> {
    vec![
        entry(
            "apoc.map.clean",
            "A map without these keys, and without the entries whose values are null or one of these.",
            [map_of("map"), list("keys"), list("values")],
            0,
            Type::Map,
            |_, a| {
                let (keys, values) = (names_at(a, 1)?, items(a, 2)?.unwrap_or_default());
                let mut map = own(a)?;
                map.retain(|key, value| {
                    !value.is_null()
                        && !keys.contains(key)
                        && !values.iter().any(|one| one.equivalent(value))
                });
                Ok(map_from(map))
            },
        ),
        entry(
            "apoc.map.flatten",
            "A map with the entries of the maps in it, under joined keys.",
            [map_of("map"), string("delimiter")],
            1,
            Type::Map,
            |_, a| {
                let Some(map) = map_at(a, 0)? else {
                    return Ok(Value::Null);
                };
                let mut flat = Map::default();
                flatten(map, "", str_at(a, 1)?.map_or(".", |text| text), &mut flat);
                Ok(map_from(flat))
            },
        ),
        entry(
            "apoc.map.fromLists",
            "A map of a list of keys and a list of values.",
            [list("keys"), list("values")],
            0,
            Type::Map,
            |_, a| {
                Ok(map_from(by_place(
                    names_at(a, 0)?,
                    items(a, 1)?.unwrap_or_default(),
                )))
            },
        ),
        entry(
            "apoc.map.fromPairs",
            "A map of a list of pairs of key and value.",
            [list("pairs")],
            0,
            Type::Map,
            |_, a| match a[0].is_null() {
                true => Ok(Value::Null),
                false => pairs(a, 0).map(map_from),
            },
        ),
        entry(
            "apoc.map.fromValues",
            "A map of a list in which keys and values take turns.",
            [list("values")],
            0,
            Type::Map,
            |_, a| Ok(items(a, 0)?.map_or(Value::Null, |items| map_from(turns(items)))),
        ),
        entry(
            "apoc.map.get",
            "The value of a key, or else a default. Without one a missing key is an error, unless `fail` is false.",
            [map_of("map"), string("key"), any("value"), flag("fail")],
            2,
            Type::Any,
            |_, a| {
                let Some(key) = str_at(a, 1)? else {
                    return Ok(Value::Null);
                };
                value_or(shared(a)?, key, a.get(2), bool_at(a, 3, true)?)
            },
        ),
        entry(
            "apoc.map.groupBy",
            "A map of maps, nodes or relationships by the value of a property; the last of each value.",
            [list("values"), string("key")],
            0,
            Type::Map,
            |context, a| grouped(context, a, false),
        ),
        entry(
            "apoc.map.groupByMulti",
            "A map of lists of maps, nodes or relationships by the value of a property.",
            [list("values"), string("key")],
            0,
            Type::Map,
            |context, a| grouped(context, a, true),
        ),
        entry(
            "apoc.map.merge",
            "The entries of two maps; the second one's where both have a key.",
            [map_of("map1"), map_of("map2")],
            0,
            Type::Map,
            |_, a| {
                let mut map = own(a)?;
                let more = map_at(a, 1)?.map(|map| (**map).clone());
                map.extend(more.unwrap_or_default());
                Ok(map_from(map))
            },
        ),
        entry(
            "apoc.map.mergeList",
            "The entries of all maps of a list; those of later ones where several have a key.",
            [list("maps")],
            0,
            Type::Map,
            |_, a| {
                let mut all = Map::default();
                for item in items(a, 0)?.unwrap_or_default() {
                    let map =
                        given(
                            std::slice::from_ref(item),
                            0,
                            "a list of maps",
                            |value| match value {
                                Value::Map(map) => Some(map),
                                _ => None,
                            },
                        )?;
                    all.extend(map.map(|map| (**map).clone()).unwrap_or_default());
                }
                Ok(map_from(all))
            },
        ),
        entry(
            "apoc.map.mget",
            "The values of several keys, or else their defaults. Without one a missing key is an error, unless `fail` is false.",
            [map_of("map"), list("keys"), list("values"), flag("fail")],
            2,
            Type::list(),
            |_, a| Ok(list_of(several(a)?.into_iter().map(|(_, value)| value))),
        ),
        entry(
            "apoc.map.removeKey",
            "A map without a key; with `{recursive: true}` the maps in it too.",
            [map_of("map"), string("key"), map_of("config")],
            1,
            Type::Map,
            |_, a| {
                let keys: Vec<Arc<str>> = str_at(a, 1)?.cloned().into_iter().collect();
                Ok(map_from(without(shared(a)?, &keys, is_recursive(a)?)))
            },
        ),
        entry(
            "apoc.map.removeKeys",
            "A map without these keys; with `{recursive: true}` the maps in it too.",
            [map_of("map"), list("keys"), map_of("config")],
            1,
            Type::Map,
            |_, a| {
                Ok(map_from(without(
                    shared(a)?,
                    &names_at(a, 1)?,
                    is_recursive(a)?,
                )))
            },
        ),
        entry(
            "apoc.map.setEntry",
            "A map with an entry added or replaced.",
            [map_of("map"), string("key"), any("value")],
            0,
            Type::Map,
            set_key,
        ),
        entry(
            "apoc.map.setKey",
            "A map with an entry added or replaced.",
            [map_of("map"), string("key"), any("value")],
            0,
            Type::Map,
            set_key,
        ),
        entry(
            "apoc.map.setLists",
            "A map with the entries of a list of keys and a list of values.",
            [map_of("map"), list("keys"), list("values")],
            0,
            Type::Map,
            |_, a| {
                let mut map = own(a)?;
                map.extend(by_place(names_at(a, 1)?, items(a, 2)?.unwrap_or_default()));
                Ok(map_from(map))
            },
        ),
        entry(
            "apoc.map.setPairs",
            "A map with the entries of a list of pairs of key and value.",
            [map_of("map"), list("pairs")],
            0,
            Type::Map,
            |_, a| {
                let mut map = own(a)?;
                map.extend(pairs(a, 1)?);
                Ok(map_from(map))
            },
        ),
        entry(
            "apoc.map.setValues",
            "A map with the entries of a list in which keys and values take turns.",
            [map_of("map"), list("pairs")],
            0,
            Type::Map,
            |_, a| {
                let mut map = own(a)?;
                map.extend(turns(items(a, 1)?.unwrap_or_default()));
                Ok(map_from(map))
            },
        ),
        entry(
            "apoc.map.sortedProperties",
            "The entries of a map as `[key, value]` pairs, sorted by key. Sorting ignores case unless `ignoreCase` is false.",
            [map_of("map"), flag("ignoreCase")],
            1,
            Type::list(),
            |_, a| {
                let mut entries: Vec<(Arc<str>, Value)> = own(a)?.into_iter().collect();
                if bool_at(a, 1, true)? {
                    entries.sort_by_key(|(key, _)| key.to_lowercase());
                }
                Ok(list_of(
                    entries
                        .into_iter()
                        .map(|(key, value)| list_of([Value::String(key), value])),
                ))
            },
        ),
        entry(
            "apoc.map.submap",
            "A map of these keys only, or else their defaults. Without one a missing key is an error, unless `fail` is false.",
            [map_of("map"), list("keys"), list("values"), flag("fail")],
            2,
            Type::Map,
            |_, a| Ok(map_from(several(a)?.into_iter().collect())),
        ),
        entry(
            "apoc.map.unflatten",
            "A map with maps in it, by the parts of its keys: the opposite of `apoc.map.flatten`.",
            [map_of("map"), string("delimiter")],
            1,
            Type::Map,
            |_, a| {
                let Some(map) = map_at(a, 0)? else {
                    return Ok(Value::Null);
                };
                let delimiter = str_at(a, 1)?.map_or(".", |text| text);
                let mut nested = Map::default();
                for (key, value) in map.iter() {
                    let path: Vec<&str> = match delimiter.is_empty() {
                        true => vec![&**key],
                        false => key.split(delimiter).collect(),
                    };
                    crate::functions::check_depth(path.len(), "apoc.map.unflatten()")?;
                    put(&mut nested, &path, value.clone());
                }
                Ok(map_from(nested))
            },
        ),
        entry(
            "apoc.map.updateTree",
            "Updates a tree of nested maps. `data` is a list of `[value, map]` pairs: each map in the tree whose `key` equals a pair's value gets that pair's entries.",
            [map_of("tree"), string("key"), list("data")],
            0,
            Type::Map,
            |_, a| {
                let Some(key) = str_at(a, 1)? else {
                    return Ok(a[0].clone());
                };
                let mut data = Vec::new();
                for item in items(a, 2)?.unwrap_or_default() {
                    match item {
                        Value::List(pair) => match &pair[..] {
                            [value, Value::Map(more)] => {
                                data.push((value.clone(), (**more).clone()))
                            }
                            _ => return Err(wrong("a list of pairs of value and map", item)),
                        },
                        other => return Err(wrong("a list of pairs of value and map", other)),
                    }
                }
                Ok(updated(&a[0], key, &data))
            },
        ),
        entry(
            "apoc.map.values",
            "The values of the given keys. Missing keys are skipped, or give null if `addNullsForMissing` is true.",
            [map_of("map"), list("keys"), flag("addNullsForMissing")],
            2,
            Type::list(),
            |_, a| {
                let (map, tells) = (own(a)?, bool_at(a, 2, false)?);
                let values = names_at(a, 1)?
                    .into_iter()
                    .filter_map(|key| match map.get(&key) {
                        Some(value) => Some(value.clone()),
                        None => tells.then_some(Value::Null),
                    });
                Ok(list_of(values))
            },
        ),
    ]
}

fn set_key(_: &mut CallContext<'_>, arguments: &[Value]) -> Outcome {
    let mut map = own(arguments)?;
    if let Some(key) = str_at(arguments, 1)? {
        map.insert(Arc::clone(key), arguments[2].clone());
    }
    Ok(map_from(map))
}
