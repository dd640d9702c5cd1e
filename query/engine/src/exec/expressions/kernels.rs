//! Typed loops over flat vectors, each equal to the operator applied row by row.

use std::borrow::Cow;
use std::cmp::Ordering;

use retrograph_graph::NULL_CODE;
use retrograph_graph::value::Value;
use retrograph_graph::value::temporal::Scale;

use super::{map_pairs, map_rows, not_a_boolean, per_row};
use crate::base::error::QueryError;
use crate::exec::vector::{NULL_ID, Nulls, Vector};
use crate::functions::operators;
use crate::plan::expression::{Arithmetic, Comparison};

/// The truth of a row; fails if it is no boolean.
#[inline]
pub(crate) fn ternary(vector: &Vector, row: usize) -> Result<Option<bool>, QueryError> {
    vector
        .ternary_at(row)
        .ok_or_else(|| not_a_boolean(&vector.get(row)))
}

/// NOT.
pub(crate) fn not(of: &Vector, rows: usize) -> Result<Vector, QueryError> {
    if let Vector::Bool { values, nulls } = of {
        let values = values.iter().map(|value| !value).collect();
        return Ok(Vector::Bool {
            values,
            nulls: nulls.clone(),
        });
    }
    per_row(
        if matches!(of, Vector::Constant(_)) {
            1
        } else {
            rows
        },
        |row| Ok(ternary(of, row)?.map_or(Value::Null, |truth| Value::Bool(!truth))),
    )
}

/// XOR.
pub(crate) fn xor(left: &Vector, right: &Vector, rows: usize) -> Result<Vector, QueryError> {
    per_row(rows, |row| {
        Ok(match (ternary(left, row)?, ternary(right, row)?) {
            (Some(left), Some(right)) => Value::Bool(left != right),
            _ => Value::Null,
        })
    })
}

/// IS NULL (`wanted` true) and IS NOT NULL.
pub(crate) fn is_null(of: &Vector, rows: usize, wanted: bool) -> Vector {
    match of {
        Vector::Absent => Vector::Constant(Value::Bool(wanted)),
        Vector::Constant(value) => Vector::Constant(Value::Bool(value.is_null() == wanted)),
        of => Vector::bools(match of.nulls() {
            Some(None) => vec![!wanted; rows],
            Some(Some(nulls)) => nulls.iter().map(|is_null| *is_null == wanted).collect(),
            None => (0..rows).map(|row| of.is_null(row) == wanted).collect(),
        }),
    }
}

/// The union of two null masks.
fn merge_nulls(left: &Nulls, right: &Nulls) -> Nulls {
    match (left, right) {
        (None, None) => None,
        (Some(mask), None) | (None, Some(mask)) => Some(mask.clone()),
        (Some(left), Some(right)) => Some(
            left.iter()
                .zip(right)
                .map(|(left, right)| *left || *right)
                .collect(),
        ),
    }
}

/// Compares slices or a slice with a constant; the operator is chosen outside of the loop.
fn compare_slices<T: PartialOrd + Copy>(
    comparison: Comparison,
    left: &[T],
    right: impl Fn(usize) -> T,
) -> Vec<bool> {
    fn run<T: Copy>(
        left: &[T],
        right: impl Fn(usize) -> T,
        test: impl Fn(&T, &T) -> bool,
    ) -> Vec<bool> {
        left.iter()
            .enumerate()
            .map(|(row, value)| test(value, &right(row)))
            .collect()
    }
    match comparison {
        Comparison::Equal => run(left, right, T::eq),
        Comparison::NotEqual => run(left, right, T::ne),
        Comparison::Less => run(left, right, T::lt),
        Comparison::LessOrEqual => run(left, right, T::le),
        Comparison::Greater => run(left, right, T::gt),
        Comparison::GreaterOrEqual => run(left, right, T::ge),
    }
}

/// Compares the numbers of a scale with a value that has a position on it. Of those of the same instant the zones decide.
fn compare_temporal(
    comparison: Comparison,
    values: &[i64],
    scale: &Scale,
    right: &Value,
) -> Vec<bool> {
    let number = scale.position(right).unwrap_or_default();
    let comparison = match (comparison, scale.value(number).cmp_order(right)) {
        (comparison, Ordering::Equal) => comparison,
        (Comparison::Equal, _) => return vec![false; values.len()],
        (Comparison::NotEqual, _) => return vec![true; values.len()],
        (Comparison::Less | Comparison::LessOrEqual, Ordering::Less) => Comparison::LessOrEqual,
        (Comparison::Less | Comparison::LessOrEqual, Ordering::Greater) => Comparison::Less,
        (Comparison::Greater | Comparison::GreaterOrEqual, Ordering::Greater) => {
            Comparison::GreaterOrEqual
        }
        (Comparison::Greater | Comparison::GreaterOrEqual, Ordering::Less) => Comparison::Greater,
    };
    compare_slices(comparison, values, |_| number)
}

fn ids_equal(wanted: bool, left: &[u64], right: impl Fn(usize) -> u64) -> Vector {
    Vector::ternary(left.iter().enumerate().map(|(row, &left)| {
        let right = right(row);
        (left != NULL_ID && right != NULL_ID).then_some((left == right) == wanted)
    }))
}

/// Whether a float surely has all digits of an integer.
const fn is_float(number: &i64) -> bool {
    number.unsigned_abs() <= 1 << f64::MANTISSA_DIGITS
}

/// A comparison.
pub(crate) fn compare(
    comparison: Comparison,
    left: &Vector,
    right: &Vector,
    rows: usize,
) -> Vector {
    let equality = match comparison {
        Comparison::Equal => Some(true),
        Comparison::NotEqual => Some(false),
        _ => None,
    };
    match (left, right) {
        (Vector::Constant(left), Vector::Constant(right)) => {
            return Vector::Constant(operators::compare(comparison, left, right));
        }
        (Vector::Constant(_), right) if !matches!(right, Vector::Absent) => {
            return compare(comparison.mirrored(), right, left, rows);
        }
        (Vector::Int { values, nulls }, Vector::Constant(Value::Int(right))) => {
            let values = compare_slices(comparison, values, |_| *right);
            return Vector::Bool {
                values,
                nulls: nulls.clone(),
            };
        }
        (Vector::Float { .. }, Vector::Constant(Value::Int(right))) if is_float(right) => {
            return compare(
                comparison,
                left,
                &Vector::Constant(Value::Float(*right as f64)),
                rows,
            );
        }
        (Vector::Float { .. }, Vector::Int { .. }) => {
            return compare(comparison.mirrored(), right, left, rows);
        }
        (
            Vector::Int { values, nulls },
            Vector::Float { .. } | Vector::Constant(Value::Float(_)),
        ) if values.iter().all(is_float) => {
            let left = Vector::Float {
                values: values.iter().map(|value| *value as f64).collect(),
                nulls: nulls.clone(),
            };
            return compare(comparison, &left, right, rows);
        }
        (Vector::Float { values, nulls }, Vector::Constant(Value::Float(right))) => {
            let values = compare_slices(comparison, values, |_| *right);
            return Vector::Bool {
                values,
                nulls: nulls.clone(),
            };
        }
        (
            Vector::Temporal {
                values,
                nulls,
                scale,
            },
            Vector::Constant(right),
        ) if scale.position(right).is_some() => {
            return Vector::Bool {
                values: compare_temporal(comparison, values, scale, right),
                nulls: nulls.clone(),
            };
        }
        (
            Vector::Temporal {
                values,
                nulls,
                scale,
            },
            Vector::Temporal {
                values: others,
                nulls: other_nulls,
                scale: other,
            },
        ) if scale == other => {
            let values = compare_slices(comparison, values, |row| others[row]);
            return Vector::Bool {
                values,
                nulls: merge_nulls(nulls, other_nulls),
            };
        }
        (
            Vector::Int { values, nulls },
            Vector::Int {
                values: others,
                nulls: other_nulls,
            },
        ) => {
            let values = compare_slices(comparison, values, |row| others[row]);
            return Vector::Bool {
                values,
                nulls: merge_nulls(nulls, other_nulls),
            };
        }
        (
            Vector::Float { values, nulls },
            Vector::Float {
                values: others,
                nulls: other_nulls,
            },
        ) => {
            let values = compare_slices(comparison, values, |row| others[row]);
            return Vector::Bool {
                values,
                nulls: merge_nulls(nulls, other_nulls),
            };
        }
        _ => {}
    }
    if let Some(wanted) = equality {
        match (left, right) {
            (Vector::Nodes { ids, .. }, Vector::Nodes { ids: others, .. }) => {
                let ids: Vec<u64> = ids.iter().map(|id| id.0).collect();
                return ids_equal(wanted, &ids, |row| others[row].0);
            }
            (Vector::Nodes { ids, .. }, Vector::Constant(Value::Node(other))) => {
                let ids: Vec<u64> = ids.iter().map(|id| id.0).collect();
                return ids_equal(wanted, &ids, |_| other.id.0);
            }
            (Vector::Relationships { ids, .. }, Vector::Relationships { ids: others, .. }) => {
                let ids: Vec<u64> = ids.iter().map(|id| id.0).collect();
                return ids_equal(wanted, &ids, |row| others[row].0);
            }
            _ => {}
        }
    }
    let truth = |left: &Value, right: &Value| match operators::compare(comparison, left, right) {
        Value::Bool(truth) => Some(truth),
        _ => None,
    };
    match (left, right) {
        (Vector::Any(left), Vector::Constant(right)) => {
            Vector::ternary(left.iter().map(|left| truth(left, right)))
        }
        (Vector::Dictionary { codes, values }, Vector::Constant(right)) => {
            // A comparison never fails, so it does no harm to compare a value that no row has.
            let of_null = truth(&Value::Null, right);
            let truths: Vec<Option<bool>> = values.iter().map(|left| truth(left, right)).collect();
            Vector::ternary(codes.iter().map(|code| match *code {
                NULL_CODE => of_null,
                code => truths[code as usize],
            }))
        }
        _ => Vector::ternary((0..rows).map(|row| truth(&left.value(row), &right.value(row)))),
    }
}

/// IN.
pub(crate) fn is_in(item: &Vector, list: &Vector, rows: usize) -> Result<Vector, QueryError> {
    let int = |item: &Value| match item {
        Value::Int(number) => Some(*number),
        _ => None,
    };
    // Of an empty list even null is known not to be in it.
    if let (Vector::Int { values, nulls }, Vector::Constant(Value::List(items))) = (item, list)
        && !items.is_empty()
        && let Some(mut wanted) = items.iter().map(int).collect::<Option<Vec<i64>>>()
    {
        wanted.sort_unstable();
        let values = values
            .iter()
            .map(|value| wanted.binary_search(value).is_ok());
        return Ok(Vector::Bool {
            values: values.collect(),
            nulls: nulls.clone(),
        });
    }
    map_pairs(item, list, rows, operators::is_in)
}

/// Integer arithmetic that is checked; `None` where it fails, so that the operator itself says what is wrong.
fn int_loop(
    left: &[i64],
    right: &[i64],
    nulls: &Nulls,
    operate: impl Fn(i64, i64) -> Option<i64>,
) -> Option<Vec<i64>> {
    let mut has_failed = false;
    let values = left
        .iter()
        .zip(right)
        .enumerate()
        .map(|(row, (left, right))| {
            let value = operate(*left, *right);
            // A null row holds an arbitrary number, which may fail without harm.
            has_failed |= value.is_none() && !nulls.as_ref().is_some_and(|nulls| nulls[row]);
            value.unwrap_or(0)
        });
    let values = values.collect();
    (!has_failed).then_some(values)
}

/// The integers of a vector that has nothing else but nulls.
pub(crate) fn ints(vector: &Vector, rows: usize) -> Option<(Cow<'_, [i64]>, &Nulls)> {
    match vector {
        Vector::Int { values, nulls } => Some((values.into(), nulls)),
        Vector::Constant(Value::Int(value)) => Some((vec![*value; rows].into(), &None)),
        _ => None,
    }
}

/// The same for numbers, as floats.
pub(crate) fn floats(vector: &Vector, rows: usize) -> Option<(Cow<'_, [f64]>, &Nulls)> {
    match vector {
        Vector::Float { values, nulls } => Some((values.into(), nulls)),
        Vector::Constant(Value::Float(value)) => Some((vec![*value; rows].into(), &None)),
        _ => ints(vector, rows)
            .map(|(values, nulls)| (values.iter().map(|value| *value as f64).collect(), nulls)),
    }
}

/// Arithmetic of numbers that lie flat, unless it fails.
fn flat_arithmetic(
    operator: Arithmetic,
    left: &Vector,
    right: &Vector,
    rows: usize,
) -> Option<Vector> {
    if matches!((left, right), (Vector::Constant(_), Vector::Constant(_))) {
        return None;
    }
    if let (
        Vector::Temporal {
            values,
            nulls,
            scale,
        },
        Vector::Constant(Value::Duration(duration)),
    ) = (left, right)
    {
        let values = match operator {
            Arithmetic::Add => scale.sums(values, duration),
            Arithmetic::Subtract => scale.sums(values, &duration.negated().ok()?),
            _ => None,
        }?;
        return Some(Vector::Temporal {
            values,
            nulls: nulls.clone(),
            scale: scale.clone(),
        });
    }
    if operator != Arithmetic::Power
        && let Some(((left, nulls), (right, others))) = ints(left, rows).zip(ints(right, rows))
    {
        let nulls = merge_nulls(nulls, others);
        let values = match operator {
            Arithmetic::Add => int_loop(&left, &right, &nulls, i64::checked_add),
            Arithmetic::Subtract => int_loop(&left, &right, &nulls, i64::checked_sub),
            Arithmetic::Multiply => int_loop(&left, &right, &nulls, i64::checked_mul),
            Arithmetic::Divide => int_loop(&left, &right, &nulls, i64::checked_div),
            Arithmetic::Modulo => int_loop(&left, &right, &nulls, i64::checked_rem),
            Arithmetic::Power => None,
        }?;
        return Some(Vector::Int { values, nulls });
    }
    let ((left, nulls), (right, others)) = (floats(left, rows)?, floats(right, rows)?);
    let pairs = left.iter().zip(right.iter());
    let values = match operator {
        Arithmetic::Add => pairs.map(|(left, right)| left + right).collect(),
        Arithmetic::Subtract => pairs.map(|(left, right)| left - right).collect(),
        Arithmetic::Multiply => pairs.map(|(left, right)| left * right).collect(),
        Arithmetic::Divide => pairs.map(|(left, right)| left / right).collect(),
        Arithmetic::Modulo => pairs.map(|(left, right)| left % right).collect(),
        Arithmetic::Power => pairs.map(|(left, right)| left.powf(*right)).collect(),
    };
    let nulls = merge_nulls(nulls, others);
    Some(Vector::Float { values, nulls })
}

/// Arithmetic.
pub(crate) fn arithmetic(
    operator: Arithmetic,
    left: &Vector,
    right: &Vector,
    rows: usize,
) -> Result<Vector, QueryError> {
    match flat_arithmetic(operator, left, right, rows) {
        Some(vector) => Ok(vector),
        None => map_pairs(left, right, rows, |left, right| {
            operators::arithmetic(operator, left, right)
        }),
    }
}

/// Unary minus.
pub(crate) fn negate(of: &Vector, rows: usize) -> Result<Vector, QueryError> {
    Ok(match of {
        Vector::Int { values, nulls } if !values.contains(&i64::MIN) => Vector::Int {
            values: values.iter().map(|value| -value).collect(),
            nulls: nulls.clone(),
        },
        Vector::Float { values, nulls } => Vector::Float {
            values: values.iter().map(|value| -value).collect(),
            nulls: nulls.clone(),
        },
        _ => map_rows(of, rows, operators::negate)?,
    })
}

/// The rows that a predicate keeps.
pub(crate) enum Selected {
    /// Every row.
    All,
    /// So many, and these.
    Some(Vec<u32>),
}

impl Selected {
    /// Keeps these of the items of a list from a place on.
    pub(crate) fn retain_from<T: Copy>(&self, items: &mut Vec<T>, begin: usize) {
        if let Self::Some(kept) = self {
            for (to, from) in kept.iter().enumerate() {
                items[begin + to] = items[begin + *from as usize];
            }
            items.truncate(begin + kept.len());
        }
    }
}

/// Whether a predicate is true, for each row.
pub(crate) fn truths(predicate: &Vector, rows: usize) -> Result<Cow<'_, [bool]>, QueryError> {
    match predicate {
        Vector::Bool {
            values,
            nulls: None,
        } => Ok(values.into()),
        Vector::Bool {
            values,
            nulls: Some(nulls),
        } => Ok(values
            .iter()
            .zip(nulls)
            .map(|(keep, null)| keep & !null)
            .collect()),
        _ => (0..rows)
            .map(|row| Ok(ternary(predicate, row)? == Some(true)))
            .collect(),
    }
}

/// Where few rows are kept, so many are passed over at once.
const SKIPPED_TOGETHER: usize = 32;

/// The rows for which a predicate is true.
pub(crate) fn selected(predicate: &Vector, rows: usize) -> Result<Selected, QueryError> {
    if let Vector::Constant(_) | Vector::Absent = predicate {
        return Ok(match ternary(predicate, 0)? {
            Some(true) => Selected::All,
            _ => Selected::Some(Vec::new()),
        });
    }
    let keep = &*truths(predicate, rows)?;
    let count = keep.iter().filter(|keep| **keep).count();
    if count == keep.len() {
        return Ok(Selected::All);
    }
    // Every row is written and only those that are kept move the place on: no branch to mispredict.
    let (mut kept, mut place) = (vec![0u32; count + 1], 0);
    let mut note = |first: usize, keep: &[bool]| {
        for (row, keep) in (first as u32..).zip(keep) {
            kept[place] = row;
            place += usize::from(*keep);
        }
    };
    if count * SKIPPED_TOGETHER < keep.len() {
        let (chunks, rest) = keep.as_chunks::<SKIPPED_TOGETHER>();
        for (at, chunk) in chunks.iter().enumerate() {
            if chunk.iter().fold(false, |any, keep| any | keep) {
                note(at * SKIPPED_TOGETHER, chunk);
            }
        }
        note(keep.len() - rest.len(), rest);
    } else {
        note(0, keep);
    }
    kept.truncate(count);
    Ok(Selected::Some(kept))
}

/// How many rows a flat predicate keeps, where which ones does not matter.
pub(crate) fn count_selected(predicate: &Vector) -> Option<usize> {
    match predicate {
        Vector::Bool {
            values,
            nulls: None,
        } => Some(values.iter().filter(|keep| **keep).count()),
        Vector::Bool {
            values,
            nulls: Some(nulls),
        } => Some(
            values
                .iter()
                .zip(nulls)
                .filter(|(keep, null)| **keep & !**null)
                .count(),
        ),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use retrograph_graph::ids::NodeId;
    use retrograph_graph::value::NodeRef;
    use retrograph_graph::value::temporal::DateTime;

    use super::*;

    const COMPARISONS: [Comparison; 6] = [
        Comparison::Equal,
        Comparison::NotEqual,
        Comparison::Less,
        Comparison::LessOrEqual,
        Comparison::Greater,
        Comparison::GreaterOrEqual,
    ];

    #[test]
    fn the_rows_that_are_kept_are_found_however_few() {
        for rows in [1, 31, 32, 33, 64, 200, 2_047] {
            for (first, step) in [
                (0, 2),
                (1, 33),
                (31, 64),
                (32, 500),
                (rows - 1, 7),
                (rows, 1),
            ] {
                let kept = Vec::from_iter((first..rows).step_by(step));
                let predicate = Vector::bools((0..rows).map(|row| kept.contains(&row)).collect());
                match selected(&predicate, rows as usize).unwrap() {
                    Selected::All => assert_eq!(kept.len(), rows as usize),
                    Selected::Some(found) => assert_eq!(found, kept),
                }
            }
        }
    }

    #[test]
    fn datetimes_compare_as_their_values() {
        let time = |epoch_second, offset_seconds| DateTime {
            epoch_second,
            nanosecond: 0,
            offset_seconds,
            zone: None,
        };
        let scale = Scale::of(&time(0, 3_600).into()).unwrap();
        let values = vec![0, 1_000_000_000, 2_000_000_000];
        let flat = Vector::Temporal {
            values,
            nulls: Some(vec![false, false, true]),
            scale,
        };
        let whole = Vector::Any((0..3).map(|row| flat.get(row)).collect());
        let others = [(1, 3_600), (1, 0), (1, 7_200), (5, 0), (i64::MAX / 2, 0)];
        for (seconds, offset) in others {
            let other = Vector::Constant(Value::DateTime(time(seconds, offset).into()));
            for comparison in COMPARISONS {
                let text = |vector: &Vector| {
                    let found = compare(comparison, vector, &other, 3);
                    format!("{:?}", (0..3).map(|row| found.get(row)).collect::<Vec<_>>())
                };
                assert_eq!(
                    text(&flat),
                    text(&whole),
                    "{comparison:?} {seconds} {offset}"
                );
            }
        }
    }

    /// Values of one kind with nulls, so that flat vectors come about.
    fn values(rows: usize) -> impl Strategy<Value = Vec<Value>> {
        let int = prop_oneof![any::<i64>(), -3..4i64].prop_map(Value::Int);
        let float = prop_oneof![any::<f64>(), (-3..4i32).prop_map(f64::from), Just(f64::NAN)]
            .prop_map(Value::Float);
        let node = (0..4u64).prop_map(|id| {
            Value::Node(NodeRef {
                id: NodeId(id),
                view: 0,
            })
        });
        let bool = any::<bool>().prop_map(Value::Bool);
        let text = "[ab]{0,2}".prop_map(|text| Value::String(text.into()));
        let kinds = prop_oneof![
            int.boxed(),
            float.boxed(),
            node.boxed(),
            bool.boxed(),
            text.boxed()
        ]
        .boxed();
        prop_oneof![
            kinds.clone().prop_flat_map(move |sample| {
                let item = of_kind(&sample);
                prop::collection::vec(prop_oneof![4 => item, 1 => Just(Value::Null)], rows)
            }),
            prop::collection::vec(kinds, rows),
        ]
    }

    /// A dictionary with nulls both as values and as codes, and with a value that no row has.
    fn dictionary(values: &[Value]) -> Vector {
        let codes = (0u32..).zip(values).map(|(row, value)| match value {
            Value::Null if row % 2 == 0 => NULL_CODE,
            _ => row,
        });
        let unused = [Value::String("unused".into())];
        Vector::Dictionary {
            codes: codes.collect(),
            values: values.iter().chain(&unused).cloned().collect(),
        }
    }

    fn of_kind(sample: &Value) -> BoxedStrategy<Value> {
        match sample {
            Value::Int(_) => prop_oneof![any::<i64>(), -3..4i64]
                .prop_map(Value::Int)
                .boxed(),
            Value::Float(_) => any::<f64>().prop_map(Value::Float).boxed(),
            Value::Node(_) => (0..4u64)
                .prop_map(|id| {
                    Value::Node(NodeRef {
                        id: NodeId(id),
                        view: 0,
                    })
                })
                .boxed(),
            Value::Bool(_) => any::<bool>().prop_map(Value::Bool).boxed(),
            _ => "[ab]{0,2}"
                .prop_map(|text| Value::String(text.into()))
                .boxed(),
        }
    }

    fn same(vector: &Vector, row: usize, expected: &Value) -> bool {
        vector.get(row).equivalent(expected)
            && std::mem::discriminant(&vector.get(row)) == std::mem::discriminant(expected)
    }

    const ROWS: usize = 6;

    proptest! {
        #[test]
        fn kernels_equal_operators_row_by_row(
            left in values(ROWS),
            right in values(ROWS),
            shapes in (0..3, 0..3),
        ) {
            let vector = |values: &[Value], shape: i32| match shape {
                0 => Vector::from_values(values.to_vec()),
                1 => Vector::Constant(values[0].clone()),
                _ => dictionary(values),
            };
            let (left, right) = (vector(&left, shapes.0), vector(&right, shapes.1));
            for comparison in COMPARISONS {
                let found = compare(comparison, &left, &right, ROWS);
                for row in 0..ROWS {
                    let expected = operators::compare(comparison, &left.get(row), &right.get(row));
                    prop_assert!(same(&found, row, &expected), "{comparison:?} {row}");
                }
            }
            for length in 0..ROWS {
                let list = Value::list((0..length).map(|row| right.get(row)).collect::<Vec<_>>());
                let found = is_in(&left, &Vector::Constant(list.clone()), ROWS).unwrap();
                for row in 0..ROWS {
                    let expected = operators::is_in(&left.get(row), &list).unwrap();
                    prop_assert!(same(&found, row, &expected), "IN {length} {row}");
                }
            }
            for operator in [
                Arithmetic::Add,
                Arithmetic::Subtract,
                Arithmetic::Multiply,
                Arithmetic::Divide,
                Arithmetic::Modulo,
                Arithmetic::Power,
            ] {
                let expected: Result<Vec<Value>, QueryError> = (0..ROWS)
                    .map(|row| operators::arithmetic(operator, &left.get(row), &right.get(row)))
                    .collect();
                match (arithmetic(operator, &left, &right, ROWS), expected) {
                    (Ok(found), Ok(expected)) => {
                        for (row, expected) in expected.iter().enumerate() {
                            prop_assert!(same(&found, row, expected), "{operator:?} {row}");
                        }
                    }
                    (Err(_), Err(_)) => {}
                    (found, _) => prop_assert!(false, "{operator:?} {found:?}"),
                }
            }
        }

        #[test]
        fn filters_keep_what_is_true(truths in prop::collection::vec(any::<Option<bool>>(), ROWS)) {
            let value = |truth: &Option<bool>| truth.map_or(Value::Null, Value::Bool);
            let vector = Vector::from_values(truths.iter().map(value).collect());
            let kept = match selected(&vector, ROWS).unwrap() {
                Selected::All => (0..ROWS as u32).collect(),
                Selected::Some(kept) => kept,
            };
            let expected: Vec<u32> = (0u32..)
                .zip(&truths)
                .filter(|(_, truth)| **truth == Some(true))
                .map(|(row, _)| row)
                .collect();
            if let Some(count) = count_selected(&vector) {
                prop_assert_eq!(count, expected.len());
            }
            prop_assert_eq!(kept, expected);
            let negated = not(&vector, ROWS).unwrap();
            for (row, truth) in truths.iter().enumerate() {
                prop_assert_eq!(ternary(&negated, row).unwrap(), truth.map(|truth| !truth));
            }
        }
    }
}
