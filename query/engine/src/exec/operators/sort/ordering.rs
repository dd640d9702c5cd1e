//! The order of rows by some columns. Rows that are equal stay in the order in which they came.
//!
//! Many rows are sorted by an abbreviated key, a number that lies beside each; only those with the same one are looked at again.

use std::borrow::Cow;
use std::cmp::Ordering;
use std::ops::Range;

use retrograph_graph::value::Value;
use smallvec::SmallVec;

use crate::exec::batch::all_rows;
use crate::exec::vector::{Nulls, Vector};

/// Fewer rows are compared as they are.
const ABBREVIATED_ROWS_MIN: usize = 8;

/// So many rows beyond a limit are sorted with the others: to pick them out takes longer.
const SORTED_SPARE_MAX: usize = 32;

/// Up to so many rows are sorted by key and row as one number. More are sorted by the key, which is quick where many are equal.
const WHOLE_ENTRIES_MAX: usize = 2_048;

/// The first of some rows, by columns that each descend or not.
pub(crate) fn first_rows<'c>(
    columns: impl Iterator<Item = (&'c Vector, bool)>,
    rows: usize,
    limit: usize,
) -> Vec<u32> {
    let mut order = all_rows(rows);
    put_first(&mut order, &keys_of(columns, rows), limit);
    order.truncate(limit);
    order
}

/// The same of the rows of each tag. The tags ascend.
pub(crate) fn first_rows_of_each<'c>(
    columns: impl Iterator<Item = (&'c Vector, bool)>,
    tags: &[u32],
    limit: usize,
) -> Vec<u32> {
    let (keys, mut order, mut first) = (keys_of(columns, tags.len()), Vec::new(), 0);
    for same in tags.chunk_by(u32::eq) {
        let (start, end) = (order.len(), first + same.len() as u32);
        order.extend(std::mem::replace(&mut first, end)..end);
        put_first(&mut order[start..], &keys, limit);
        order.truncate(start.saturating_add(limit));
    }
    order
}

fn keys_of<'c>(columns: impl Iterator<Item = (&'c Vector, bool)>, rows: usize) -> Vec<Key<'c>> {
    let columns =
        columns.filter(|(column, _)| !matches!(column, Vector::Constant(_) | Vector::Absent));
    Vec::from_iter(columns.map(|(column, descends)| Key {
        values: Values::new(column, rows),
        descends,
    }))
}

/// Puts so many of some rows in order before the others.
fn put_first(mut order: &mut [u32], keys: &[Key<'_>], limit: usize) {
    if limit.saturating_add(SORTED_SPARE_MAX) < order.len() {
        order = order
            .select_nth_unstable_by(limit, |left, right| compare(keys, *left, *right))
            .0;
    }
    // The runs of rows that are equal so far, with the keys that are left to tell them apart.
    let mut runs = SmallVec::<_, 4>::from_iter([(order, keys)]);
    while let Some((mut rows, keys)) = runs.pop() {
        let Some((key, sorted)) = keys.first().and_then(|key| Some((key, key.sorted(rows)?)))
        else {
            rows.sort_unstable_by(|left, right| compare(keys, *left, *right));
            continue;
        };
        let Abbreviated {
            entries,
            row_bits,
            is_cut,
        } = sorted;
        for (place, entry) in rows.iter_mut().zip(&entries) {
            *place = (entry & ((1 << row_bits) - 1)) as u32;
        }
        for same in entries.chunk_by(|one, next| one >> row_bits == next >> row_bits) {
            let run;
            (run, rows) = rows.split_at_mut(same.len());
            match run.len() {
                1 => {}
                ABBREVIATED_ROWS_MIN..
                    if run.iter().all(|row| key.compare(run[0], *row).is_eq()) =>
                {
                    runs.push((run, &keys[1..]));
                }
                // These lie closer together, so less is cut off.
                ABBREVIATED_ROWS_MIN.. if is_cut => runs.push((run, keys)),
                _ => run.sort_unstable_by(|left, right| compare(keys, *left, *right)),
            }
        }
    }
}

/// The runs of two rows or more that have the same value in a column, by their places in an order of that.
pub(super) fn ties(column: &Vector, order: &[u32]) -> Vec<Range<usize>> {
    let key = Key {
        values: Values::new(column, order.len()),
        descends: false,
    };
    match &key.values {
        Values::Numbers(numbers, None) => runs(order, |one, next| {
            numbers[one as usize] == numbers[next as usize]
        }),
        _ => runs(order, |one, next| key.compare(one, next).is_eq()),
    }
}

/// The places of the runs of two rows or more that are equal.
fn runs(order: &[u32], are_equal: impl Fn(u32, u32) -> bool) -> Vec<Range<usize>> {
    let (mut runs, mut start) = (Vec::new(), 0);
    for run in order.chunk_by(|one, next| are_equal(*one, *next)) {
        if run.len() > 1 {
            runs.push(start..start + run.len());
        }
        start += run.len();
    }
    runs
}

/// The abbreviated keys of the rows of a column, with room for one more; none if a row has no such key.
pub(crate) fn ranks(column: &Vector, rows: usize, descends: bool) -> Option<Vec<u64>> {
    let values = Values::new(column, rows);
    let (key, mut ranks) = (Key { values, descends }, Vec::with_capacity(rows + 1));
    match &key.values {
        Values::Numbers(numbers, None) => ranks.extend(numbers.iter().map(|it| key.ranked(*it))),
        _ => {
            for row in 0..rows {
                ranks.push(key.abbreviated(row)?);
            }
        }
    }
    Some(ranks)
}

/// The last of the first so many values of a column of more, if they are numbers or times, and it is not null.
pub(super) fn last_of_first(
    column: &Vector,
    rows: usize,
    count: usize,
    descends: bool,
) -> Option<Value> {
    if !matches!(
        column,
        Vector::Int { .. } | Vector::Float { .. } | Vector::Temporal { .. }
    ) {
        return None;
    }
    let (ranks, last) = (ranks(column, rows, descends)?, count.checked_sub(1)?);
    let row = if ranks.is_sorted_by(|rank, next| rank >= next) {
        rows - count
    } else {
        let rank = *ranks.clone().select_nth_unstable(last).1;
        ranks.iter().position(|own| *own == rank)?
    };
    Some(column.get(row)).filter(|value| !value.is_null())
}

fn compare(keys: &[Key<'_>], left: u32, right: u32) -> Ordering {
    keys.iter()
        .map(|key| key.compare(left, right))
        .find(|ordering| ordering.is_ne())
        .unwrap_or(left.cmp(&right))
}

/// Rows in the order of their abbreviated keys.
struct Abbreviated {
    /// For each how far its key is from the least, and in the low bits the row.
    entries: Vec<u64>,
    row_bits: u32,
    /// Whether low bits of the keys had to make room for these.
    is_cut: bool,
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

    /// The abbreviated key of a row, if it has one. A row with a lower one comes before.
    #[inline(always)]
    fn abbreviated(&self, row: usize) -> Option<u64> {
        let key = match &self.values {
            Values::Numbers(numbers, nulls) => number(numbers, nulls, row).1,
            Values::Other(values) => match &values[row] {
                Value::String(text) => {
                    i64::from_be_bytes(std::array::from_fn(|at| {
                        text.as_bytes().get(at).copied().unwrap_or(0)
                    })) ^ i64::MIN
                }
                Value::Null => i64::MAX,
                _ => return None,
            },
        };
        Some(self.ranked(key))
    }

    /// That of a number.
    #[inline(always)]
    const fn ranked(&self, number: i64) -> u64 {
        (if self.descends { !number } else { number } ^ i64::MIN).cast_unsigned()
    }

    /// Some rows with their abbreviated keys, in the order of these; none if the rows are few, or one has no such key.
    fn sorted(&self, rows: &[u32]) -> Option<Abbreviated> {
        let (mut least, mut greatest, mut all_rows) = (u64::MAX, 0, 0);
        let mut entries =
            Vec::with_capacity(Some(rows.len()).filter(|count| *count >= ABBREVIATED_ROWS_MIN)?);
        for &row in rows {
            let key = self.abbreviated(row as usize)?;
            (least, greatest, all_rows) = (least.min(key), greatest.max(key), all_rows | row);
            entries.push(key);
        }
        let row_bits = u32::BITS - all_rows.leading_zeros();
        let cut = row_bits.saturating_sub((greatest - least).leading_zeros());
        for (entry, row) in entries.iter_mut().zip(rows) {
            *entry = (*entry - least) >> cut << row_bits | u64::from(*row);
        }
        match rows.len() <= WHOLE_ENTRIES_MAX {
            true => entries.sort_unstable(),
            false => entries.sort_by_key(|entry| entry >> row_bits),
        }
        Some(Abbreviated {
            entries,
            row_bits,
            is_cut: cut > 0,
        })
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
        for round in 0..200 {
            let most = [40, 800, 800, 3 * WHOLE_ENTRIES_MAX][round % 4];
            let rows = random.random_range(0..most);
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
