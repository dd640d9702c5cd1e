//! The order of rows by some columns. Rows that are equal stay in the order in which they came.
//!
//! Many rows are sorted by an abbreviated key, a number that lies beside each; only those with the same one are looked at again.

use std::borrow::Cow;
use std::cmp::Ordering;

use retrograph_graph::value::Value;

use super::batch::all_rows;
use super::vector::{Nulls, Vector};

/// Fewer rows are compared as they are.
const ABBREVIATED_ROWS_MIN: usize = 32;

/// The first of some rows, by columns that each descend or not.
pub(super) fn first_rows<'c>(
    columns: impl Iterator<Item = (&'c Vector, bool)>,
    rows: usize,
    limit: usize,
) -> Vec<u32> {
    let columns =
        columns.filter(|(column, _)| !matches!(column, Vector::Constant(_) | Vector::Absent));
    let keys = Vec::from_iter(columns.map(|(column, descends)| Key {
        values: Values::new(column, rows),
        descends,
    }));
    let mut order = all_rows(rows);
    if limit < rows {
        order.select_nth_unstable_by(limit, |left, right| compare(&keys, *left, *right));
        order.truncate(limit);
    }
    // The runs of rows that are equal so far, with the keys that are left to tell them apart.
    let mut runs = vec![(&mut order[..], &keys[..])];
    while let Some((mut rows, keys)) = runs.pop() {
        let Some((key, abbreviated)) = keys.first().and_then(|key| Some((key, key.sorted(rows)?)))
        else {
            rows.sort_unstable_by(|left, right| compare(keys, *left, *right));
            continue;
        };
        for same in abbreviated.chunk_by(|one, next| one.0 == next.0) {
            let run;
            (run, rows) = rows.split_at_mut(same.len());
            run.iter_mut()
                .zip(same)
                .for_each(|(place, (_, row))| *place = *row);
            match run.len() >= ABBREVIATED_ROWS_MIN
                && run.iter().all(|row| key.compare(run[0], *row).is_eq())
            {
                true => runs.push((run, &keys[1..])),
                false if run.len() == 1 => {}
                false => run.sort_unstable_by(|left, right| compare(keys, *left, *right)),
            }
        }
    }
    order
}

fn compare(keys: &[Key<'_>], left: u32, right: u32) -> Ordering {
    keys.iter()
        .map(|key| key.compare(left, right))
        .find(|ordering| ordering.is_ne())
        .unwrap_or(left.cmp(&right))
}

struct Key<'c> {
    values: Values<'c>,
    descends: bool,
}

enum Values<'c> {
    /// Numbers in the order of what they stand for.
    Numbers(Cow<'c, [i64]>, &'c Nulls),
    Other(Cow<'c, [Value]>),
}

impl<'c> Values<'c> {
    fn new(column: &'c Vector, rows: usize) -> Self {
        match column {
            Vector::Int { values, nulls } | Vector::Temporal { values, nulls, .. } => {
                Self::Numbers(values.into(), nulls)
            }
            Vector::Float { values, nulls } => {
                Self::Numbers(values.iter().copied().map(rank).collect(), nulls)
            }
            Vector::Any(values) => Self::Other(values.into()),
            other => Self::Other((0..rows).map(|row| other.get(row)).collect()),
        }
    }
}

/// An integer in the order of floats: zeros are alike, and NaN comes last.
fn rank(number: f64) -> i64 {
    let magnitude = number.abs().to_bits().cast_signed();
    match number.partial_cmp(&0.0) {
        None => i64::MAX,
        Some(Ordering::Less) => -magnitude,
        Some(_) => magnitude,
    }
}

/// Whether a row is null, and its number if not.
#[inline]
fn number(numbers: &[i64], nulls: &Nulls, row: usize) -> (bool, i64) {
    match nulls {
        Some(nulls) if nulls[row] => (true, i64::MAX),
        _ => (false, numbers[row]),
    }
}

impl Key<'_> {
    #[inline]
    fn compare(&self, left: u32, right: u32) -> Ordering {
        let [left, right] = if self.descends {
            [right, left]
        } else {
            [left, right]
        }
        .map(|row| row as usize);
        match &self.values {
            Values::Numbers(numbers, nulls) => {
                number(numbers, nulls, left).cmp(&number(numbers, nulls, right))
            }
            Values::Other(values) => values[left].cmp_order(&values[right]),
        }
    }

    /// Some rows with their abbreviated keys, in the order of these; none if the rows are few, or one has no such key.
    fn sorted(&self, rows: &[u32]) -> Option<Vec<(i64, u32)>> {
        let mut sorted =
            Vec::with_capacity(Some(rows.len()).filter(|count| *count >= ABBREVIATED_ROWS_MIN)?);
        for &row in rows {
            let key = match &self.values {
                Values::Numbers(numbers, nulls) => number(numbers, nulls, row as usize).1,
                Values::Other(values) => match &values[row as usize] {
                    Value::String(text) => {
                        i64::from_be_bytes(std::array::from_fn(|at| {
                            text.as_bytes().get(at).copied().unwrap_or(0)
                        })) ^ i64::MIN
                    }
                    Value::Null => i64::MAX,
                    _ => return None,
                },
            };
            sorted.push((if self.descends { !key } else { key }, row));
        }
        sorted.sort_by_key(|(key, _)| *key);
        Some(sorted)
    }
}

#[cfg(test)]
mod tests {
    use rand::prelude::*;

    use super::*;

    #[test]
    fn rows_are_in_the_order_of_their_values() {
        let floats =
            [f64::NEG_INFINITY, -1.5, -0.0, 0.0, 1.0, f64::NAN, -f64::NAN].map(Value::Float);
        let texts = ["", "\0", "a", "12345678b", "12345678a", "é", "\u{10ffff}"].map(Value::string);
        let ints = [i64::MIN, -1, 0, 1, 2, i64::MAX - 1, i64::MAX].map(Value::Int);
        let (all, mut random) = ([floats, ints, texts].concat(), SmallRng::seed_from_u64(1));
        for _ in 0..200 {
            let rows = random.random_range(0..800);
            let columns = [(); 3].map(|()| {
                let kind = [&all[..7], &all[7..14], &all[14..], &all[15..17], &all]
                    [random.random_range(0..5)];
                let values = (0..rows).map(|_| {
                    kind.get(random.random_range(0..=kind.len()))
                        .cloned()
                        .unwrap_or_default()
                });
                (Vector::from_values(values.collect()), random.random())
            });
            let mut expected = all_rows(rows);
            for (column, descends) in columns.iter().rev() {
                expected.sort_by(|left, right| {
                    let ordering = column
                        .get(*left as usize)
                        .cmp_order(&column.get(*right as usize));
                    if *descends {
                        ordering.reverse()
                    } else {
                        ordering
                    }
                });
            }
            for limit in [0, 1, rows / 2, usize::MAX] {
                assert_eq!(
                    first_rows(
                        columns.iter().map(|(column, descends)| (column, *descends)),
                        rows,
                        limit
                    ),
                    expected[..limit.min(rows)]
                );
            }
        }
    }
}
