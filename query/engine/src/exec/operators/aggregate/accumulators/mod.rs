//! What one aggregating function has seen for all groups, in arrays by group.
//!
//! But for `collect` and first values, the result does not depend on the order of the rows. DISTINCT is left to the caller.

use std::cmp::Ordering;

use retrograph_graph::value::Value;

use super::extremes::Extremes;
use super::firsts::Firsts;
use super::lists::Lists;
use super::rows::{Rows, without_nulls};
use super::sums::Sums;
use crate::base::error::QueryError;
use crate::exec::growing_vector::Column;
use crate::exec::vector::Vector;
use crate::functions::exact_sum::Deviation;
use crate::functions::percentile::Percentile;
use crate::functions::{Aggregator, wrong_type};

/// See the module.
pub(super) enum Accumulators {
    Counts(Vec<u64>),
    Sums(Sums),
    Extremes(Extremes),
    Lists(Lists),
    Firsts(Firsts),
    Deviations {
        groups: Vec<Deviation>,
        of_population: bool,
    },
    Percentiles {
        groups: Vec<Percentile>,
        interpolates: bool,
    },
}

impl Accumulators {
    /// For no groups yet.
    pub(super) fn new(aggregator: Aggregator) -> Self {
        match aggregator {
            Aggregator::CountRows | Aggregator::Count => Self::Counts(Vec::new()),
            Aggregator::Sum | Aggregator::Avg => {
                Self::Sums(Sums::new(aggregator == Aggregator::Avg))
            }
            Aggregator::Min => Self::Extremes(Extremes::new(Ordering::Less)),
            Aggregator::Max => Self::Extremes(Extremes::new(Ordering::Greater)),
            Aggregator::Collect => Self::Lists(Lists::default()),
            Aggregator::First | Aggregator::Any => Self::Firsts(Firsts::default()),
            Aggregator::StDev | Aggregator::StDevP => Self::Deviations {
                groups: Vec::new(),
                of_population: aggregator == Aggregator::StDevP,
            },
            Aggregator::PercentileCont | Aggregator::PercentileDisc => Self::Percentiles {
                groups: Vec::new(),
                interpolates: aggregator == Aggregator::PercentileCont,
            },
        }
    }

    /// Has so many groups from now on: none, or no fewer than before.
    pub(super) fn resize(&mut self, count: usize) {
        match self {
            Self::Counts(counts) => counts.resize(count, 0),
            Self::Sums(sums) => sums.resize(count),
            Self::Extremes(extremes) => extremes.best.resize_with(count, Value::default),
            Self::Lists(lists) => lists.resize(count),
            Self::Firsts(firsts) => firsts.resize(count),
            Self::Deviations { groups, .. } => groups.resize_with(count, Deviation::default),
            Self::Percentiles {
                groups,
                interpolates,
            } => groups.resize_with(count, || Percentile::new(*interpolates)),
        }
    }

    /// Adds so many rows to each of some groups, if it counts.
    pub(super) fn count(&mut self, rows: impl IntoIterator<Item = (usize, u64)>) {
        if let Self::Counts(counts) = self {
            let counts = &mut counts[..];
            rows.into_iter()
                .for_each(|(group, rows)| counts[group] += rows);
        }
    }

    /// Takes some rows; returns the bytes it has to remember for them.
    pub(super) fn add(&mut self, rows: Rows<'_>) -> Result<usize, QueryError> {
        let known = || rows.argument.count_known(rows.count);
        match self {
            Self::Counts(counts) if rows.groups.is_none() => counts[0] += known() as u64,
            Self::Counts(_) => self.count(rows.known().map(|(_, group)| (group, 1))),
            Self::Sums(sums) => sums.add(rows)?,
            Self::Extremes(extremes) => extremes.add(rows),
            Self::Lists(lists) => return Ok(lists.add(rows, usize::MAX)),
            Self::Firsts(firsts) => {
                let new = firsts.new_rows((0..rows.count).map(|row| rows.group(row)));
                return Ok(firsts.add(rows.argument, &new));
            }
            Self::Deviations {
                groups,
                of_population,
            } => add_to_deviations(groups, rows, *of_population)?,
            Self::Percentiles { groups, .. } => {
                add_to_percentiles(groups, rows)?;
                return Ok(known() * size_of::<Value>());
            }
        }
        Ok(0)
    }

    /// Takes what others of the same function have seen, as if it came now. Their groups have these numbers here.
    pub(super) fn merge(&mut self, other: Self, numbers: &[u32]) {
        let here = numbers.iter().map(|group| *group as usize);
        match (self, other) {
            (Self::Lists(lists), Self::Lists(more)) => lists.merge(more, numbers),
            (Self::Firsts(firsts), Self::Firsts(more)) => firsts.merge(&more, here),
            (Self::Percentiles { groups, .. }, Self::Percentiles { groups: more, .. }) => here
                .zip(more)
                .for_each(|(group, more)| groups[group].merge(more)),
            (own, other) => own.merge_groups(&other, here.enumerate()),
        }
    }

    /// The same for some of their groups, each with its number here. The function keeps no more for many rows than for one.
    pub(super) fn merge_groups(
        &mut self,
        other: &Self,
        pairs: impl Iterator<Item = (usize, usize)> + Clone,
    ) {
        match (self, other) {
            (own, Self::Counts(more)) => own.count(pairs.map(|(from, to)| (to, more[from]))),
            (Self::Sums(sums), Self::Sums(more)) => sums.merge(more, pairs),
            (Self::Extremes(extremes), Self::Extremes(more)) => {
                pairs.for_each(|(from, to)| extremes.add_value(to, &more.best[from]));
            }
            (Self::Deviations { groups, .. }, Self::Deviations { groups: more, .. }) => {
                pairs.for_each(|(from, to)| groups[to].merge(&more[from]));
            }
            _ => debug_assert!(false, "accumulators of different functions"),
        }
    }

    /// Takes out the result of each group.
    pub(super) fn finish(&mut self) -> Result<Column, QueryError> {
        Ok(match self {
            Self::Counts(counts) => Column::ints(
                (counts.iter())
                    .map(|count| i64::try_from(*count).unwrap_or(i64::MAX))
                    .collect(),
            ),
            Self::Sums(sums) => sums.finish()?,
            Self::Extremes(extremes) => extremes.best.drain(..).collect(),
            Self::Lists(lists) => lists.finish(),
            Self::Firsts(firsts) => firsts.finish(),
            Self::Deviations {
                groups,
                of_population,
            } => {
                let results = groups.iter().map(|deviation| match deviation.is_empty() {
                    true => Value::Null,
                    false => Value::Float(deviation.value(*of_population)),
                });
                results.collect()
            }
            Self::Percentiles { groups, .. } => groups.drain(..).map(Percentile::result).collect(),
        })
    }
}

fn add_to_deviations(
    groups: &mut [Deviation],
    rows: Rows<'_>,
    of_population: bool,
) -> Result<(), QueryError> {
    if let Vector::Float { values, nulls } = rows.argument {
        rows.flat(values, nulls)
            .for_each(|(number, group)| groups[group].add(number));
        return Ok(());
    }
    let name = if of_population { "stDevP" } else { "stDev" };
    for (row, group) in rows.known() {
        groups[group].add(match &*rows.argument.value(row) {
            Value::Int(number) => *number as f64,
            Value::Float(number) => *number,
            other => return Err(wrong_type(name, "numbers", other)),
        });
    }
    Ok(())
}

/// The second argument is checked in each row, also where the first is null.
fn add_to_percentiles(groups: &mut [Percentile], rows: Rows<'_>) -> Result<(), QueryError> {
    match (
        rows.argument,
        rows.second.unwrap_or(&Vector::Absent),
        rows.groups,
    ) {
        _ if rows.count == 0 => {}
        (Vector::Int { values, nulls }, Vector::Constant(fraction), None) => {
            groups[0].check_fraction(fraction)?;
            groups[0].push_ints(&without_nulls(values, nulls));
        }
        (Vector::Float { values, nulls }, Vector::Constant(fraction), None) => {
            groups[0].check_fraction(fraction)?;
            groups[0].push_floats(&without_nulls(values, nulls));
        }
        (numbers, fractions, _) => {
            for row in 0..rows.count {
                let group = &mut groups[rows.group(row)];
                group.check_fraction(&fractions.value(row))?;
                if !numbers.is_null(row) {
                    group.push(&numbers.value(row))?;
                }
            }
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests;
