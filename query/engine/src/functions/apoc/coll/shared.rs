//! What the functions of lists share.

use std::collections::HashMap;

use retrograph_graph::value::{Map, Value};

use super::super::{
    Outcome, float_of, int_at, items, list_of, map_from, size_of_int, str_at, whole, wrong,
};
use crate::base::equivalent::Equivalent;
use crate::base::error::{QueryError, RuntimeError};
use crate::functions::CallContext;
use crate::functions::exact_sum::ExactSum;
use crate::functions::operators::Arithmetic;
use crate::functions::{operators, property};

/// How often each item occurs, in the order of the first occurrences.
pub(super) fn counted(items: &[Value]) -> Vec<(&Value, usize)> {
    let mut places: HashMap<Equivalent<&Value>, usize, foldhash::fast::FixedState> =
        HashMap::default();
    let mut counts: Vec<(&Value, usize)> = Vec::new();
    for item in items {
        let place = *places.entry(Equivalent(item)).or_insert_with(|| {
            counts.push((item, 0));
            counts.len() - 1
        });
        counts[place].1 += 1;
    }
    counts
}

pub(crate) fn distinct<'v>(items: impl Iterator<Item = &'v Value>) -> Value {
    let mut seen = hashbrown::HashSet::new();
    list_of(items.filter(|&item| seen.insert(Equivalent(item))).cloned())
}

/// Tells of many values whether a list has them.
pub(super) fn among(items: &[Value]) -> impl Fn(&Value) -> bool {
    let set: hashbrown::HashSet<_> = items.iter().map(Equivalent).collect();
    move |item| set.contains(&Equivalent(item))
}

pub(super) fn has(items: &[Value], item: &Value) -> bool {
    items.iter().any(|own| own.equivalent(item))
}

pub(super) fn with_counts(counts: impl IntoIterator<Item = (Value, usize)>) -> Value {
    list_of(counts.into_iter().map(|(item, count)| {
        map_from(Map::from_iter([
            ("item".into(), item),
            ("count".into(), whole(count)),
        ]))
    }))
}

/// The numbers of a list; an error for anything else in it.
pub(super) fn numbers(items: &[Value]) -> Result<Vec<f64>, QueryError> {
    let numbers = items.iter().filter(|item| !item.is_null());
    let number = |item| float_of(item).ok_or_else(|| wrong("a list of numbers", item));
    numbers.map(number).collect()
}

pub(super) fn sum(items: &[Value]) -> Result<f64, QueryError> {
    let mut sum = ExactSum::default();
    numbers(items)?
        .into_iter()
        .for_each(|number| sum.add(number));
    Ok(sum.value())
}

/// The greatest or least item by the order of ORDER BY, null apart.
pub(super) fn extreme(items: &[Value], greatest: bool) -> Value {
    let items = items.iter().filter(|item| !item.is_null());
    let found = match greatest {
        true => items.max_by(|left, right| left.cmp_order(right)),
        false => items.min_by(|left, right| left.cmp_order(right)),
    };
    found.cloned().unwrap_or_default()
}

pub(super) fn sorted(items: &[Value]) -> Vec<Value> {
    let mut sorted = items.to_vec();
    sorted.sort_by(Value::cmp_order);
    sorted
}

pub(super) fn pairs(items: &[Value], with_last: bool) -> Value {
    let mut pairs: Vec<Value> = items
        .windows(2)
        .map(|pair| list_of(pair.to_vec()))
        .collect();
    if with_last && let Some(last) = items.last() {
        pairs.push(list_of([last.clone(), Value::Null]));
    }
    list_of(pairs)
}

pub(super) fn flattened(items: &[Value], is_deep: bool, out: &mut Vec<Value>) {
    for item in items {
        match item {
            Value::List(inner) if is_deep => flattened(inner, true, out),
            Value::List(inner) => out.extend(inner.iter().cloned()),
            other => out.push(other.clone()),
        }
    }
}

/// The value by which a map, node or relationship is sorted.
pub(super) fn key_of(context: &CallContext<'_>, item: &Value, key: &str) -> Outcome {
    property::index(context, item, &Value::from(key))
}

/// Sorts by the values of a key, the greatest first; what has none comes last.
pub(super) fn sorted_by(
    context: &CallContext<'_>,
    items: Vec<Value>,
    key: &str,
) -> Result<Vec<Value>, QueryError> {
    let (is_ascending, key) = match key.strip_prefix('^') {
        Some(key) => (true, key),
        None => (false, key),
    };
    let keyed = items
        .into_iter()
        .map(|item| Ok((key_of(context, &item, key)?, item)));
    let mut keyed = keyed.collect::<Result<Vec<_>, QueryError>>()?;
    keyed.sort_by(
        |(left, _), (right, _)| match (left.is_null(), right.is_null()) {
            (false, false) if is_ascending => left.cmp_order(right),
            (false, false) => right.cmp_order(left),
            (left, right) => left.cmp(&right),
        },
    );
    Ok(keyed.into_iter().map(|(_, item)| item).collect())
}

pub(super) fn random_place(context: &mut CallContext<'_>, length: usize) -> usize {
    let drawn = (context.random)() % (length.max(1) as u64);
    usize::try_from(drawn).unwrap_or(0)
}

pub(super) fn shuffled(context: &mut CallContext<'_>, items: &[Value]) -> Vec<Value> {
    let mut shuffled = items.to_vec();
    for place in (1..shuffled.len()).rev() {
        let other = random_place(context, place + 1);
        shuffled.swap(place, other);
    }
    shuffled
}

/// `items` with those from a place on replaced.
pub(super) fn spliced(items: &[Value], from: i64, removed: usize, added: &[Value]) -> Value {
    let Ok(from) = usize::try_from(from) else {
        return list_of(items.to_vec());
    };
    if from > items.len() {
        return list_of(items.to_vec());
    }
    let rest = items
        .get(from.saturating_add(removed)..)
        .unwrap_or_default();
    list_of(items[..from].iter().chain(added).chain(rest).cloned())
}

pub(super) fn combinations(context: &mut CallContext<'_>, arguments: &[Value]) -> Outcome {
    let Some(items) = items(arguments, 0)? else {
        return Ok(list_of([]));
    };
    let least = int_at(arguments, 1)?.unwrap_or(1);
    let most = int_at(arguments, 2)?
        .filter(|most| *most >= 0)
        .unwrap_or(least);
    let mut found: Vec<Value> = Vec::new();
    if least < 1 {
        return Ok(list_of([]));
    }
    for size in size_of_int(least)..=size_of_int(most).min(items.len()) {
        let mut chosen: Vec<usize> = (0..size).collect();
        loop {
            found.push(list_of(chosen.iter().map(|place| items[*place].clone())));
            (context.check)(found.len() * (size + 2) * size_of::<Value>())?;
            // The last place that can move on, and those behind it right after it.
            let moved = (0..size)
                .rev()
                .find(|at| chosen[*at] < items.len() - size + at);
            let Some(at) = moved else { break };
            let next = chosen[at] + 1;
            for (offset, place) in chosen[at..].iter_mut().enumerate() {
                *place = next + offset;
            }
        }
    }
    Ok(list_of(found))
}

pub(super) fn partitions(items: &[Value], size: i64) -> Result<Vec<Value>, QueryError> {
    let size = usize::try_from(size).ok().filter(|size| *size > 0);
    let size = size.ok_or_else(|| RuntimeError::argument("a part has at least one item"))?;
    Ok(items
        .chunks(size)
        .map(|part| list_of(part.to_vec()))
        .collect())
}

pub(super) fn zipped(arguments: &[Value]) -> Result<Option<Vec<Value>>, QueryError> {
    let (Some(left), Some(right)) = (items(arguments, 0)?, items(arguments, 1)?) else {
        return Ok(None);
    };
    let pair = |(place, item): (usize, &Value)| {
        list_of([item.clone(), right.get(place).cloned().unwrap_or_default()])
    };
    Ok(Some(left.iter().enumerate().map(pair).collect()))
}

pub(super) fn pairs_with_offset(items: &[Value], offset: i64) -> Vec<Value> {
    let place = |at: usize| i64::try_from(at).unwrap_or(i64::MAX).saturating_add(offset);
    let other = |at: usize| usize::try_from(place(at)).ok().and_then(|at| items.get(at));
    let pair = |(at, item): (usize, &Value)| {
        list_of([item.clone(), other(at).cloned().unwrap_or_default()])
    };
    items.iter().enumerate().map(pair).collect()
}

pub(super) fn contains_all(_: &mut CallContext<'_>, arguments: &[Value]) -> Outcome {
    let (Some(left), Some(right)) = (items(arguments, 0)?, items(arguments, 1)?) else {
        return Ok(Value::Bool(false));
    };
    Ok(Value::Bool(right.iter().all(among(left))))
}

pub(super) fn running_total(_: &mut CallContext<'_>, arguments: &[Value]) -> Outcome {
    let Some(items) = items(arguments, 0)? else {
        return Ok(Value::Null);
    };
    let mut total = Value::Int(0);
    let mut totals = Vec::with_capacity(items.len());
    for item in items {
        if float_of(item).is_none() {
            return Err(wrong("a list of numbers", item));
        }
        total = operators::arithmetic(Arithmetic::Add, &total, item)?;
        totals.push(total.clone());
    }
    Ok(list_of(totals))
}

pub(super) fn sort_by_key(context: &mut CallContext<'_>, arguments: &[Value]) -> Outcome {
    let (Some(items), Some(key)) = (items(arguments, 0)?, str_at(arguments, 1)?) else {
        return Ok(arguments[0].clone());
    };
    Ok(list_of(sorted_by(context, items.to_vec(), key)?))
}
