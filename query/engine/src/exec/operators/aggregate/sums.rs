//! `sum` and `avg` of all groups. Integers are added in 128 bits and floats exactly, so the order of rows does not matter.

use retrograph_graph::IntegerSum;
use retrograph_graph::value::Value;
use retrograph_graph::value::temporal::Duration;

use super::rows::{Rows, without_nulls};
use crate::base::error::QueryError;
use crate::exec::growing_vector::Column;
use crate::exec::vector::Vector;
use crate::functions::exact_sum::RunningSum;
use crate::functions::{overflow, wrong_type};

const NANOSECONDS_PER_SECOND: i128 = 1_000_000_000;

/// So many halves of integers have a sum of 64 bits.
const HALVES_MAX: usize = 1 << 30;

/// The exact sum of integers: that of their upper and that of their lower halves, each in 64 bits,
/// which the processor adds several at a time.
fn sum_of_integers(numbers: &[i64]) -> i128 {
    let part = |numbers: &[i64]| {
        let (mut upper, mut lower) = (0_i64, 0_i64);
        for number in numbers {
            upper += number >> 32;
            lower += number & 0xffff_ffff;
        }
        (i128::from(upper) << 32) + i128::from(lower)
    };
    numbers.chunks(HALVES_MAX).map(part).sum()
}

/// See the module. The sums of a type have a place for each group only once a value of it comes.
#[derive(Default)]
pub(super) struct Sums {
    is_mean: bool,
    /// How many numbers each group has.
    counts: Vec<u64>,
    integers: Vec<i128>,
    floats: Vec<RunningSum>,
    durations: Vec<DurationSum>,
}

#[derive(Clone, Copy, Default)]
struct DurationSum {
    count: u64,
    months: i128,
    days: i128,
    nanoseconds: i128,
}

/// Sums with a place for each of the counts.
#[inline]
fn for_all<'s, T: Default>(sums: &'s mut Vec<T>, counts: &[u64]) -> &'s mut [T] {
    if sums.len() < counts.len() {
        sums.resize_with(counts.len(), T::default);
    }
    sums
}

/// The sums that there are at the first places of some pairs, each with the second.
fn picked<T>(
    sums: &[T],
    pairs: impl Iterator<Item = (usize, usize)>,
) -> impl Iterator<Item = (&T, usize)> {
    let pairs = pairs.take_while(|_| !sums.is_empty());
    pairs.filter_map(|(from, to)| Some((sums.get(from)?, to)))
}

impl Sums {
    pub(super) fn new(is_mean: bool) -> Self {
        Self {
            is_mean,
            ..Self::default()
        }
    }

    const fn name(&self) -> &'static str {
        if self.is_mean { "avg" } else { "sum" }
    }

    /// Has so many groups from now on.
    pub(super) fn resize(&mut self, groups: usize) {
        self.counts.resize(groups, 0);
        self.integers.truncate(groups);
        self.floats.truncate(groups);
        self.durations.truncate(groups);
    }

    pub(super) fn add(&mut self, rows: Rows<'_>) -> Result<(), QueryError> {
        if let Some(weights) = rows.second {
            return self.add_weighted(rows, weights);
        }
        let counts = &mut self.counts[..];
        match (rows.argument, rows.groups) {
            (Vector::Int { values, nulls }, None) => {
                let known = without_nulls(values, nulls);
                self.add_integers(IntegerSum {
                    sum: sum_of_integers(&known),
                    count: known.len() as u64,
                });
            }
            (Vector::Float { values, nulls }, None) => {
                let known = without_nulls(values, nulls);
                counts[0] += known.len() as u64;
                for_all(&mut self.floats, counts)[0].add_all(&known);
            }
            (Vector::Int { values, nulls }, Some(_)) => {
                let sums = for_all(&mut self.integers, counts);
                for (number, group) in rows.flat(values, nulls) {
                    counts[group] += 1;
                    sums[group] += i128::from(number);
                }
            }
            (Vector::Float { values, nulls }, Some(_)) => {
                let sums = for_all(&mut self.floats, counts);
                for (number, group) in rows.flat(values, nulls) {
                    counts[group] += 1;
                    sums[group].add(number);
                }
            }
            (argument, _) => rows
                .known()
                .try_for_each(|(row, group)| self.add_value(group, &argument.value(row)))?,
        }
        Ok(())
    }

    /// Adds the argument of each row as often as its weight says. The counts stay below 2⁶³, so the sums of integers fit.
    fn add_weighted(&mut self, rows: Rows<'_>, weights: &Vector) -> Result<(), QueryError> {
        let name = self.name();
        let too_many = || overflow(format!("{name}()"));
        if let (
            Vector::Int { values, .. },
            Vector::Int {
                values: weights, ..
            },
        ) = (rows.argument, weights)
        {
            let sums = for_all(&mut self.integers, &self.counts);
            for (row, group) in rows.known() {
                let count = self.counts[group].cast_signed().checked_add(weights[row]);
                self.counts[group] = count.ok_or_else(too_many)?.cast_unsigned();
                sums[group] += i128::from(values[row]) * i128::from(weights[row]);
            }
            return Ok(());
        }
        for (row, group) in rows.known() {
            let weight = weights.integer_at(row);
            match &*rows.argument.value(row) {
                Value::Int(number) => {
                    for_all(&mut self.integers, &self.counts)[group] +=
                        i128::from(*number) * i128::from(weight);
                }
                Value::Float(number) => for_all(&mut self.floats, &self.counts)[group]
                    .add_times(*number, weight.cast_unsigned()),
                Value::Duration(duration) => {
                    let sum = &mut for_all(&mut self.durations, &self.counts)[group];
                    *sum = sum.with_times(duration, weight).ok_or_else(too_many)?;
                    continue;
                }
                other => return Err(wrong_type(name, "numbers or durations", other)),
            }
            let count = self.counts[group].cast_signed().checked_add(weight);
            self.counts[group] = count.ok_or_else(too_many)?.cast_unsigned();
        }
        Ok(())
    }

    /// Gives the only group integers that were added up before.
    pub(super) fn add_integers(&mut self, integers: IntegerSum) {
        self.counts[0] += integers.count;
        for_all(&mut self.integers, &self.counts)[0] += integers.sum;
    }

    fn add_value(&mut self, group: usize, value: &Value) -> Result<(), QueryError> {
        match value {
            Value::Int(number) => {
                for_all(&mut self.integers, &self.counts)[group] += i128::from(*number)
            }
            Value::Float(number) => for_all(&mut self.floats, &self.counts)[group].add(*number),
            Value::Duration(duration) => {
                for_all(&mut self.durations, &self.counts)[group].add(&DurationSum::of(duration));
                return Ok(());
            }
            other => return Err(wrong_type(self.name(), "numbers or durations", other)),
        }
        self.counts[group] += 1;
        Ok(())
    }

    /// Adds the sums of groups of others, each to a group here.
    pub(super) fn merge(
        &mut self,
        other: &Self,
        pairs: impl Iterator<Item = (usize, usize)> + Clone,
    ) {
        for (more, group) in picked(&other.counts, pairs.clone()) {
            self.counts[group] += more;
        }
        for (more, group) in picked(&other.integers, pairs.clone()) {
            for_all(&mut self.integers, &self.counts)[group] += more;
        }
        for (more, group) in picked(&other.floats, pairs.clone()) {
            for_all(&mut self.floats, &self.counts)[group].merge(more);
        }
        for (more, group) in picked(&other.durations, pairs) {
            for_all(&mut self.durations, &self.counts)[group].add(more);
        }
    }

    /// What each group comes to.
    pub(super) fn finish(&self) -> Result<Column, QueryError> {
        let are_integers = self.floats.is_empty() && self.durations.is_empty();
        if are_integers
            && !self.is_mean
            && self.integers.len() == self.counts.len()
            && self.integers.iter().all(|sum| i64::try_from(*sum).is_ok())
        {
            return Ok(Column::ints(
                self.integers.iter().map(|sum| *sum as i64).collect(),
            ));
        }
        let groups = 0..self.counts.len();
        groups.map(|group| self.result(group)).collect()
    }

    #[inline]
    fn result(&self, group: usize) -> Result<Value, QueryError> {
        let (count, integers) = (
            self.counts[group],
            self.integers.get(group).copied().unwrap_or(0),
        );
        if let Some(durations) = self.durations.get(group).filter(|sum| sum.count > 0) {
            return match count {
                0 => durations.divided_by(if self.is_mean {
                    durations.count.into()
                } else {
                    1
                }),
                // Which came first does not matter for the message.
                _ => Err(wrong_type(
                    self.name(),
                    "numbers or durations, not both",
                    &Value::Int(0),
                )),
            };
        }
        Ok(
            match (
                self.floats.get(group).filter(|sum| !sum.is_empty()),
                self.is_mean,
            ) {
                (Some(floats), is_mean) => {
                    Value::Float(floats.quotient(integers, if is_mean { count } else { 1 }))
                }
                (None, false) => {
                    Value::Int(i64::try_from(integers).map_err(|_| overflow("sum()"))?)
                }
                (None, true) if count == 0 => Value::Null,
                (None, true) => Value::Float(integers as f64 / count as f64),
            },
        )
    }
}

impl DurationSum {
    fn of(duration: &Duration) -> Self {
        Self {
            count: 1,
            months: duration.months.into(),
            days: duration.days.into(),
            nanoseconds: i128::from(duration.seconds) * NANOSECONDS_PER_SECOND
                + i128::from(duration.nanoseconds),
        }
    }

    /// This sum and so many times a duration, unless that is too much.
    fn with_times(self, duration: &Duration, times: i64) -> Option<Self> {
        let one = Self::of(duration);
        let sum = |own: i128, more: i128| more.checked_mul(times.into())?.checked_add(own);
        Some(Self {
            count: self.count.checked_add_signed(times)?,
            months: sum(self.months, one.months)?,
            days: sum(self.days, one.days)?,
            nanoseconds: sum(self.nanoseconds, one.nanoseconds)?,
        })
    }

    const fn add(&mut self, other: &Self) {
        self.count += other.count;
        self.months += other.months;
        self.days += other.days;
        self.nanoseconds += other.nanoseconds;
    }

    /// The duration divided by a count. What is left of the months goes to the days at the length
    /// of an average month, what is left of the days to the seconds, as in division of durations.
    fn divided_by(self, count: i128) -> Result<Value, QueryError> {
        /// 365.2425 days in twelve parts.
        const SECONDS_PER_MONTH: i128 = 2_629_746;
        const SECONDS_PER_DAY: i128 = 86_400;
        let months_left = self.months % count;
        // In seconds times the count: the days that the rest of the months makes.
        let from_months = months_left * SECONDS_PER_MONTH;
        let day = SECONDS_PER_DAY * count;
        let days = self.days / count + from_months / day;
        let seconds_times_count = (self.days % count) * SECONDS_PER_DAY + from_months % day;
        let nanoseconds = (self.nanoseconds + seconds_times_count * NANOSECONDS_PER_SECOND) / count;
        let fits = |number: i128| i64::try_from(number).map_err(|_| overflow("a sum of durations"));
        Ok(Value::Duration(std::sync::Arc::new(Duration {
            months: fits(self.months / count)?,
            days: fits(days)?,
            seconds: fits(nanoseconds.div_euclid(NANOSECONDS_PER_SECOND))?,
            nanoseconds: i32::try_from(nanoseconds.rem_euclid(NANOSECONDS_PER_SECOND)).unwrap_or(0),
        })))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn integers_taken_at_once_have_the_sum_of_those_taken_one_by_one() {
        let extremes = [
            i64::MIN,
            i64::MAX,
            -1,
            0,
            1,
            1 << 32,
            -(1 << 32),
            u32::MAX.into(),
        ];
        for count in 0..200 {
            let numbers: Vec<i64> = (0..count)
                .map(|at: usize| extremes[at * at % extremes.len()].wrapping_add(at as i64))
                .collect();
            let expected: i128 = numbers.iter().map(|number| i128::from(*number)).sum();
            assert_eq!(sum_of_integers(&numbers), expected, "{count}");
        }
    }
}
