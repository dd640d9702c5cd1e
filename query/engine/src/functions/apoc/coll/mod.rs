//! `apoc.coll`: lists. Items are alike if DISTINCT takes them for one value.

mod shared;

use retrograph_graph::value::Value;
use retrograph_graph::value::order::exact_int;
pub(super) use shared::distinct;
use shared::{
    among, combinations, contains_all, counted, extreme, flattened, has, numbers, pairs,
    pairs_with_offset, partitions, random_place, running_total, shuffled, sort_by_key, sorted,
    sorted_by, spliced, sum, with_counts, zipped,
};

use super::{
    any, bool_at, entry, flag, int_at, integer, items, list, list_of, map_at, map_from, map_of,
    names_at, size_of_int, string, whole, wrong,
};
use crate::base::types::Type;
use crate::functions::exact_sum::Deviation;
use crate::functions::procedures::with_arguments;
use crate::functions::{Function, Procedure, overflow};

#[allow(clippy::too_many_lines, reason = "a table")]
pub(super) fn functions() -> Vec<Function> {
    let anything = || Type::list();
    vec![
        entry(
            "apoc.coll.avg",
            "The mean of the numbers of a list; null if there are none.",
            [list("coll")],
            0,
            Type::Float,
            |_, a| {
                let Some(items) = items(a, 0)?.filter(|items| !items.is_empty()) else {
                    return Ok(Value::Null);
                };
                #[allow(clippy::cast_precision_loss)]
                let count = items.len() as f64;
                Ok(Value::Float(sum(items)? / count))
            },
        ),
        entry(
            "apoc.coll.combinations",
            "All combinations of `minSelect` to `maxSelect` items of a list.",
            [list("coll"), integer("minSelect"), integer("maxSelect")],
            1,
            anything(),
            combinations,
        ),
        entry(
            "apoc.coll.contains",
            "Whether a list has an item.",
            [list("coll"), any("value")],
            0,
            Type::Boolean,
            |_, a| {
                Ok(Value::Bool(
                    items(a, 0)?.is_some_and(|items| has(items, &a[1])),
                ))
            },
        ),
        entry(
            "apoc.coll.containsAll",
            "Whether a list has all items of another.",
            [list("coll1"), list("coll2")],
            0,
            Type::Boolean,
            contains_all,
        ),
        entry(
            "apoc.coll.containsAllSorted",
            "Whether a list has all items of another.",
            [list("coll1"), list("coll2")],
            0,
            Type::Boolean,
            contains_all,
        ),
        entry(
            "apoc.coll.containsDuplicates",
            "Whether a list has an item more than once.",
            [list("coll")],
            0,
            Type::Boolean,
            |_, a| {
                let items = items(a, 0)?.unwrap_or_default();
                Ok(Value::Bool(counted(items).len() < items.len()))
            },
        ),
        entry(
            "apoc.coll.containsSorted",
            "Whether a list has an item.",
            [list("coll"), any("value")],
            0,
            Type::Boolean,
            |_, a| {
                Ok(Value::Bool(
                    items(a, 0)?.is_some_and(|items| has(items, &a[1])),
                ))
            },
        ),
        entry(
            "apoc.coll.different",
            "Whether a list has no item more than once.",
            [list("coll")],
            0,
            Type::Boolean,
            |_, a| {
                Ok(Value::Bool(
                    items(a, 0)?.is_some_and(|items| counted(items).len() == items.len()),
                ))
            },
        ),
        entry(
            "apoc.coll.disjunction",
            "The items that are in one of two lists and not in the other, each once.",
            [list("list1"), list("list2")],
            0,
            anything(),
            |_, a| {
                let (Some(left), right) = (items(a, 0)?, items(a, 1)?.unwrap_or_default()) else {
                    return Ok(a.get(1).cloned().unwrap_or_default());
                };
                let (in_left, in_right) = (among(left), among(right));
                let alone = left.iter().filter(|item| !in_right(item));
                Ok(distinct(
                    alone.chain(right.iter().filter(|item| !in_left(item))),
                ))
            },
        ),
        entry(
            "apoc.coll.dropDuplicateNeighbors",
            "A list without the items that repeat the one before them.",
            [list("list")],
            0,
            anything(),
            |_, a| {
                let Some(items) = items(a, 0)? else {
                    return Ok(Value::Null);
                };
                let mut kept = items.to_vec();
                kept.dedup_by(|next, item| next.equivalent(item));
                Ok(list_of(kept))
            },
        ),
        entry(
            "apoc.coll.duplicates",
            "The items that a list has more than once.",
            [list("coll")],
            0,
            anything(),
            |_, a| {
                let counts = counted(items(a, 0)?.unwrap_or_default()).into_iter();
                Ok(list_of(
                    counts
                        .filter(|(_, count)| *count > 1)
                        .map(|(item, _)| item.clone()),
                ))
            },
        ),
        entry(
            "apoc.coll.duplicatesWithCount",
            "The items that a list has more than once, as maps of `item` and `count`.",
            [list("coll")],
            0,
            anything(),
            |_, a| {
                let counts = counted(items(a, 0)?.unwrap_or_default()).into_iter();
                Ok(with_counts(
                    counts
                        .filter(|(_, count)| *count > 1)
                        .map(|(item, count)| (item.clone(), count)),
                ))
            },
        ),
        entry(
            "apoc.coll.fill",
            "A list of so many times the same item.",
            [string("item"), integer("count")],
            0,
            anything(),
            |context, a| {
                let count = size_of_int(int_at(a, 1)?.unwrap_or(0));
                (context.check)(count.saturating_mul(2 * size_of::<Value>()))?;
                Ok(list_of(std::iter::repeat_n(a[0].clone(), count)))
            },
        ),
        entry(
            "apoc.coll.flatten",
            "A list with the items of the lists in it in their place; those within these too if asked.",
            [list("coll"), flag("recursive")],
            1,
            anything(),
            |_, a| {
                let items = items(a, 0)?.unwrap_or_default();
                let mut flat = Vec::with_capacity(items.len());
                flattened(items, bool_at(a, 1, false)?, &mut flat);
                Ok(list_of(flat))
            },
        ),
        entry(
            "apoc.coll.frequencies",
            "How often each item occurs in a list, as maps of `item` and `count`.",
            [list("coll")],
            0,
            anything(),
            |_, a| {
                let counts = counted(items(a, 0)?.unwrap_or_default()).into_iter();
                Ok(with_counts(
                    counts.map(|(item, count)| (item.clone(), count)),
                ))
            },
        ),
        entry(
            "apoc.coll.frequenciesAsMap",
            "How often each item occurs in a list, by its text.",
            [list("coll")],
            0,
            Type::Map,
            |_, a| {
                let counts = counted(items(a, 0)?.unwrap_or_default()).into_iter();
                let text = |item: &Value| retrograph_graph::value::text::to_text(item).into();
                Ok(map_from(
                    counts
                        .map(|(item, count)| (text(item), whole(count)))
                        .collect(),
                ))
            },
        ),
        entry(
            "apoc.coll.indexOf",
            "The place of the first item that is a value, counted from 0; -1 if there is none.",
            [list("coll"), any("value")],
            0,
            Type::Integer,
            |_, a| {
                let items = items(a, 0)?.unwrap_or_default();
                Ok(items
                    .iter()
                    .position(|item| item.equivalent(&a[1]))
                    .map_or(Value::Int(-1), whole))
            },
        ),
        entry(
            "apoc.coll.insert",
            "A list with a value put in at a place.",
            [list("coll"), integer("index"), any("value")],
            0,
            anything(),
            |_, a| {
                let (Some(items), Some(at)) = (items(a, 0)?, int_at(a, 1)?) else {
                    return Ok(Value::Null);
                };
                Ok(spliced(items, at, 0, &a[2..3]))
            },
        ),
        entry(
            "apoc.coll.insertAll",
            "A list with the items of another put in at a place.",
            [list("coll"), integer("index"), list("values")],
            0,
            anything(),
            |_, a| {
                let (Some(own), Some(at)) = (items(a, 0)?, int_at(a, 1)?) else {
                    return Ok(Value::Null);
                };
                Ok(spliced(own, at, 0, items(a, 2)?.unwrap_or_default()))
            },
        ),
        entry(
            "apoc.coll.intersection",
            "The items that are in both of two lists, each once.",
            [list("list1"), list("list2")],
            0,
            anything(),
            |_, a| {
                let (Some(left), Some(right)) = (items(a, 0)?, items(a, 1)?) else {
                    return Ok(list_of([]));
                };
                let in_right = among(right);
                Ok(distinct(left.iter().filter(|item| in_right(item))))
            },
        ),
        entry(
            "apoc.coll.isEqualCollection",
            "Whether two lists have the same items, each as often, in any order.",
            [list("coll"), list("values")],
            0,
            Type::Boolean,
            |_, a| {
                let (Some(left), Some(right)) = (items(a, 0)?, items(a, 1)?) else {
                    return Ok(Value::Bool(a[0].is_null() && a[1].is_null()));
                };
                Ok(Value::Bool(
                    left.len() == right.len() && {
                        let (left, right) = (sorted(left), sorted(right));
                        left.iter()
                            .zip(&right)
                            .all(|(left, right)| left.equivalent(right))
                    },
                ))
            },
        ),
        entry(
            "apoc.coll.max",
            "The greatest item of a list.",
            [list("values")],
            0,
            Type::Any,
            |_, a| Ok(extreme(items(a, 0)?.unwrap_or_default(), true)),
        ),
        entry(
            "apoc.coll.min",
            "The least item of a list.",
            [list("values")],
            0,
            Type::Any,
            |_, a| Ok(extreme(items(a, 0)?.unwrap_or_default(), false)),
        ),
        entry(
            "apoc.coll.occurrences",
            "How often a list has an item.",
            [list("coll"), any("item")],
            0,
            Type::Integer,
            |_, a| {
                let items = items(a, 0)?.unwrap_or_default();
                Ok(whole(
                    items.iter().filter(|item| item.equivalent(&a[1])).count(),
                ))
            },
        ),
        entry(
            "apoc.coll.pairs",
            "Each item of a list with the next, the last with null.",
            [list("list")],
            0,
            anything(),
            |_, a| Ok(items(a, 0)?.map_or(Value::Null, |items| pairs(items, true))),
        ),
        entry(
            "apoc.coll.pairsMin",
            "Each item of a list but the last with the next.",
            [list("list")],
            0,
            anything(),
            |_, a| Ok(items(a, 0)?.map_or(Value::Null, |items| pairs(items, false))),
        ),
        entry(
            "apoc.coll.pairWithOffset",
            "Each item of a list with the one so many places behind it.",
            [list("coll"), integer("offset")],
            0,
            anything(),
            |_, a| {
                let (Some(items), Some(offset)) = (items(a, 0)?, int_at(a, 1)?) else {
                    return Ok(Value::Null);
                };
                Ok(list_of(pairs_with_offset(items, offset)))
            },
        ),
        entry(
            "apoc.coll.partition",
            "A list in parts of so many items; the last may have fewer.",
            [list("coll"), integer("batchSize")],
            0,
            anything(),
            |_, a| {
                let Some(items) = items(a, 0)?.filter(|items| !items.is_empty()) else {
                    return Ok(list_of([]));
                };
                Ok(list_of(partitions(items, int_at(a, 1)?.unwrap_or(0))?))
            },
        ),
        entry(
            "apoc.coll.randomItem",
            "One of the items of a list.",
            [list("coll")],
            0,
            Type::Any,
            |context, a| {
                let Some(items) = items(a, 0)?.filter(|items| !items.is_empty()) else {
                    return Ok(Value::Null);
                };
                Ok(items[random_place(context, items.len())].clone())
            },
        )
        .volatile(),
        entry(
            "apoc.coll.randomItems",
            "So many of the items of a list, none twice unless that is allowed.",
            [list("coll"), integer("itemCount"), flag("allowRepick")],
            1,
            anything(),
            |context, a| {
                let Some(items) = items(a, 0)?.filter(|items| !items.is_empty()) else {
                    return Ok(list_of([]));
                };
                let count = size_of_int(int_at(a, 1)?.unwrap_or(0));
                if bool_at(a, 2, false)? {
                    (context.check)(count.saturating_mul(2 * size_of::<Value>()))?;
                    return Ok(list_of(
                        (0..count).map(|_| items[random_place(context, items.len())].clone()),
                    ));
                }
                Ok(list_of(shuffled(context, items).into_iter().take(count)))
            },
        )
        .volatile(),
        entry(
            "apoc.coll.remove",
            "A list without the items from a place on, by default one.",
            [list("coll"), integer("index"), integer("length")],
            1,
            anything(),
            |_, a| {
                let (Some(items), Some(at)) = (items(a, 0)?, int_at(a, 1)?) else {
                    return Ok(Value::Null);
                };
                Ok(spliced(
                    items,
                    at,
                    size_of_int(int_at(a, 2)?.unwrap_or(1)),
                    &[],
                ))
            },
        ),
        entry(
            "apoc.coll.removeAll",
            "A list without the items that another has.",
            [list("list1"), list("list2")],
            0,
            anything(),
            |_, a| {
                let Some(left) = items(a, 0)? else {
                    return Ok(Value::Null);
                };
                let in_right = among(items(a, 1)?.unwrap_or_default());
                Ok(list_of(left.iter().filter(|item| !in_right(item)).cloned()))
            },
        ),
        entry(
            "apoc.coll.runningTotal",
            "For each number of a list, the sum up to it.",
            [list("list")],
            0,
            anything(),
            running_total,
        ),
        entry(
            "apoc.coll.set",
            "A list with the item at a place replaced.",
            [list("coll"), integer("index"), any("value")],
            0,
            anything(),
            |_, a| {
                let (Some(items), Some(at)) = (items(a, 0)?, int_at(a, 1)?) else {
                    return Ok(Value::Null);
                };
                let is_there = usize::try_from(at).is_ok_and(|at| at < items.len());
                Ok(if is_there {
                    spliced(items, at, 1, &a[2..3])
                } else {
                    a[0].clone()
                })
            },
        ),
        entry(
            "apoc.coll.shuffle",
            "The items of a list in a random order.",
            [list("coll")],
            0,
            anything(),
            |context, a| {
                let items = items(a, 0)?.unwrap_or_default();
                Ok(list_of(shuffled(context, items)))
            },
        )
        .volatile(),
        entry(
            "apoc.coll.sort",
            "The items of a list in the order of ORDER BY.",
            [list("coll")],
            0,
            anything(),
            |_, a| Ok(list_of(sorted(items(a, 0)?.unwrap_or_default()))),
        ),
        entry(
            "apoc.coll.sortMaps",
            "Maps by the value of a key, the greatest first; with `^` before the key, the least first.",
            [list("list"), string("prop")],
            0,
            anything(),
            sort_by_key,
        ),
        entry(
            "apoc.coll.sortMulti",
            "Maps by several keys, the greatest values first; with `^` before a key, the least first.",
            [
                list("coll"),
                list("orderFields"),
                integer("limit"),
                integer("skip"),
            ],
            3,
            anything(),
            |context, a| {
                let mut sorted = items(a, 0)?.unwrap_or_default().to_vec();
                // Sorting is stable, so the last key goes first.
                for key in names_at(a, 1)?.iter().rev() {
                    sorted = sorted_by(context, sorted, key)?;
                }
                let limit = int_at(a, 2)?
                    .and_then(|limit| usize::try_from(limit).ok())
                    .unwrap_or(usize::MAX);
                Ok(list_of(
                    sorted
                        .into_iter()
                        .skip(size_of_int(int_at(a, 3)?.unwrap_or(0)))
                        .take(limit),
                ))
            },
        ),
        entry(
            "apoc.coll.sortNodes",
            "Nodes by the value of a property, the greatest first; with `^` before the key, the least first.",
            [list("coll"), string("prop")],
            0,
            anything(),
            sort_by_key,
        ),
        entry(
            "apoc.coll.sortText",
            "The strings of a list in order.",
            [list("coll"), map_of("conf")],
            1,
            anything(),
            |_, a| {
                map_at(a, 1)?;
                Ok(list_of(sorted(items(a, 0)?.unwrap_or_default())))
            },
        ),
        entry(
            "apoc.coll.stdev",
            "The standard deviation of the numbers of a list, of a sample unless told otherwise.",
            [list("list"), flag("isBiasCorrected")],
            1,
            Type::Number,
            |_, a| {
                let Some(items) = items(a, 0)?.filter(|items| !items.is_empty()) else {
                    return Ok(Value::Null);
                };
                let mut deviation = Deviation::default();
                numbers(items)?
                    .into_iter()
                    .for_each(|number| deviation.add(number));
                let deviation = deviation.value(!bool_at(a, 1, true)?);
                Ok(exact_int(deviation).map_or(Value::Float(deviation), Value::Int))
            },
        ),
        entry(
            "apoc.coll.subtract",
            "The items of a list that another does not have, each once.",
            [list("list1"), list("list2")],
            0,
            anything(),
            |_, a| {
                let Some(left) = items(a, 0)? else {
                    return Ok(Value::Null);
                };
                let in_right = among(items(a, 1)?.unwrap_or_default());
                Ok(distinct(left.iter().filter(|item| !in_right(item))))
            },
        ),
        entry(
            "apoc.coll.sum",
            "The sum of the numbers of a list.",
            [list("coll")],
            0,
            Type::Float,
            |_, a| {
                let Some(items) = items(a, 0)?.filter(|items| !items.is_empty()) else {
                    return Ok(Value::Null);
                };
                sum(items).map(Value::Float)
            },
        ),
        entry(
            "apoc.coll.sumLongs",
            "The sum of the numbers of a list, each without its fraction.",
            [list("coll")],
            0,
            Type::Integer,
            |_, a| {
                let Some(items) = items(a, 0)?.filter(|items| !items.is_empty()) else {
                    return Ok(Value::Null);
                };
                let mut sum = 0_i128;
                for item in items {
                    #[allow(clippy::cast_possible_truncation)]
                    match item {
                        Value::Null => {}
                        Value::Int(number) => sum += i128::from(*number),
                        Value::Float(number) => sum += i128::from(*number as i64),
                        other => return Err(wrong("a list of numbers", other)),
                    }
                }
                i64::try_from(sum)
                    .map(Value::Int)
                    .map_err(|_| overflow("apoc.coll.sumLongs()"))
            },
        ),
        entry(
            "apoc.coll.toSet",
            "The items of a list, each once.",
            [list("coll")],
            0,
            anything(),
            |_, a| Ok(items(a, 0)?.map_or(Value::Null, |items| distinct(items.iter()))),
        ),
        entry(
            "apoc.coll.union",
            "The items of two lists, each once.",
            [list("list1"), list("list2")],
            0,
            anything(),
            |_, a| match (items(a, 0)?, items(a, 1)?) {
                (Some(left), Some(right)) => Ok(distinct(left.iter().chain(right))),
                (Some(_), None) => Ok(a[0].clone()),
                (None, _) => Ok(a[1].clone()),
            },
        ),
        entry(
            "apoc.coll.unionAll",
            "The items of two lists, one behind the other.",
            [list("list1"), list("list2")],
            0,
            anything(),
            |_, a| {
                let (left, right) = (items(a, 0)?, items(a, 1)?);
                if left.is_none() && right.is_none() {
                    return Ok(Value::Null);
                }
                let right = right.unwrap_or_default().iter();
                Ok(list_of(
                    left.unwrap_or_default().iter().chain(right).cloned(),
                ))
            },
        ),
        entry(
            "apoc.coll.zip",
            "The items of two lists in pairs.",
            [list("list1"), list("list2")],
            0,
            anything(),
            |_, a| Ok(zipped(a)?.map_or(Value::Null, list_of)),
        ),
    ]
}

/// The procedures: the same lists, row by row.
pub(super) fn procedures() -> Vec<Procedure> {
    vec![
        with_arguments(
            "apoc.coll.partition",
            "A list in parts of so many items, one a row.",
            &[("coll", Type::list()), ("batchSize", Type::Integer)],
            2,
            &[("value", Type::list())],
            |_, a, sink| {
                let items = items(a, 0)?.unwrap_or_default();
                let parts = partitions(items, int_at(a, 1)?.unwrap_or(0))?;
                parts.into_iter().try_for_each(|part| sink(vec![part]))
            },
        ),
        with_arguments(
            "apoc.coll.pairWithOffset",
            "Each item of a list with the one so many places behind it, one pair a row.",
            &[("coll", Type::list()), ("offset", Type::Integer)],
            2,
            &[("value", Type::list())],
            |_, a, sink| {
                let items = items(a, 0)?.unwrap_or_default();
                let pairs = pairs_with_offset(items, int_at(a, 1)?.unwrap_or(0));
                pairs.into_iter().try_for_each(|pair| sink(vec![pair]))
            },
        ),
        with_arguments(
            "apoc.coll.split",
            "The parts of a list between the items that are a value.",
            &[("coll", Type::list()), ("value", Type::Any)],
            2,
            &[("value", Type::list())],
            |_, a, sink| {
                let parts = items(a, 0)?
                    .unwrap_or_default()
                    .split(|item| item.equivalent(&a[1]));
                let mut parts = parts.filter(|part| !part.is_empty());
                parts.try_for_each(|part| sink(vec![list_of(part.to_vec())]))
            },
        ),
        with_arguments(
            "apoc.coll.zipToRows",
            "The items of two lists in pairs, one a row.",
            &[("list1", Type::list()), ("list2", Type::list())],
            2,
            &[("value", Type::list())],
            |_, a, sink| {
                let pairs = zipped(a)?.unwrap_or_default();
                pairs.into_iter().try_for_each(|pair| sink(vec![pair]))
            },
        ),
    ]
}
