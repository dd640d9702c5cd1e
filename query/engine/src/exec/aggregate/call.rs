//! One aggregating call of an aggregation: its accumulators, and how they take vectors.

use std::borrow::Cow;

use retrograph_graph::value::Value;
use smallvec::SmallVec;

use super::counted::Counted;
use crate::base::error::QueryError;
use crate::exec::batch::Batch;
use crate::exec::column::batches;
use crate::exec::context::Context;
use crate::exec::expression::{cannot_fail, eval_on};
use crate::exec::key_table::KeyTable;
use crate::exec::vector::{Nulls, Vector, is_null_at, value_bytes};
use crate::functions::{Accumulator, Aggregator};
use crate::plan::Expression;
use crate::plan::operator::AggregateCall;

/// One aggregate of all groups.
pub(super) enum Aggregate {
    /// `count(*)`
    Rows(Vec<u64>),
    /// `count(DISTINCT x)` of elements and integers without groups; turns into `Distinct` if something else appears.
    Counted(Counted),
    /// Without DISTINCT.
    Plain {
        aggregator: Aggregator,
        groups: Vec<Accumulator>,
    },
    /// With DISTINCT: the arguments seen so far, followed by their group if there are keys.
    Distinct {
        aggregator: Aggregator,
        groups: Vec<Accumulator>,
        seen: KeyTable,
    },
}

impl Aggregate {
    pub(super) fn new(call: &AggregateCall, has_keys: bool) -> Self {
        let aggregator = call.aggregator;
        match aggregator {
            Aggregator::CountRows => Self::Rows(Vec::new()),
            Aggregator::Count if call.distinct && !has_keys => Self::Counted(Counted::default()),
            _ if call.distinct => Self::Distinct {
                aggregator,
                groups: Vec::new(),
                seen: KeyTable::new(call.arguments.len() + usize::from(has_keys)),
            },
            _ => Self::Plain {
                aggregator,
                groups: Vec::new(),
            },
        }
    }

    pub(super) fn clear(&mut self) {
        match self {
            Self::Rows(counts) => counts.clear(),
            Self::Counted(counted) => counted.clear(),
            Self::Plain { groups, .. } => groups.clear(),
            Self::Distinct { groups, seen, .. } => {
                groups.clear();
                seen.clear();
            }
        }
    }

    /// Makes room for `count` groups.
    pub(super) fn grow(&mut self, count: usize) {
        match self {
            Self::Rows(counts) => counts.resize(count, 0),
            Self::Counted(_) => {}
            Self::Plain { aggregator, groups }
            | Self::Distinct {
                aggregator, groups, ..
            } => {
                groups.resize_with(count, || Accumulator::new(*aggregator));
            }
        }
    }

    /// Adds so many rows to each of some groups, if it is `count(*)`.
    pub(super) fn count(&mut self, rows: impl IntoIterator<Item = (u32, u64)>) {
        if let Self::Rows(counts) = self {
            let counts = &mut counts[..];
            for (group, rows) in rows {
                counts[group as usize] += rows;
            }
        }
    }

    /// Turns what was counted into keys, so that other values can join them.
    pub(super) fn make_keys(&mut self) -> Result<(), QueryError> {
        let Self::Counted(counted) = self else {
            return Ok(());
        };
        let (mut count, mut seen) = (Accumulator::new(Aggregator::Count), KeyTable::new(1));
        for value in counted.values() {
            count.push(&value, None)?;
            seen.number(&[value]);
        }
        *self = Self::Distinct {
            aggregator: Aggregator::Count,
            groups: vec![count],
            seen,
        };
        Ok(())
    }

    /// Takes what another has seen, whose groups have these numbers here.
    pub(super) fn merge(
        &mut self,
        mut other: Self,
        numbers: &[u32],
        has_keys: bool,
    ) -> Result<(), QueryError> {
        if let (Self::Counted(counted), Self::Counted(more)) = (&mut *self, &other) {
            counted.merge(more);
            return Ok(());
        }
        self.make_keys()?;
        other.make_keys()?;
        // A count knows no order, so the fewer values are looked up among the others.
        if let (
            Self::Distinct {
                aggregator: Aggregator::Count,
                seen,
                ..
            },
            Self::Distinct { seen: more, .. },
        ) = (&*self, &other)
            && !has_keys
            && seen.len() < more.len()
        {
            std::mem::swap(self, &mut other);
        }
        match (self, other) {
            (Self::Plain { groups, .. }, Self::Plain { groups: more, .. }) => {
                for (group, more) in numbers.iter().zip(more) {
                    groups[*group as usize].merge(more);
                }
            }
            (own, Self::Distinct { seen, .. }) => {
                for (mut columns, rows) in batches(seen.into_columns()) {
                    let groups = match columns.pop_if(|_| has_keys) {
                        Some(Vector::Int { values, .. }) => Some(
                            values
                                .iter()
                                .map(|group| numbers[*group as usize])
                                .collect(),
                        ),
                        _ => None,
                    };
                    take(own, &columns[0], columns.get(1), &groups, rows)?;
                }
            }
            (own, Self::Rows(more)) => own.count(numbers.iter().copied().zip(more)),
            _ => debug_assert!(false, "aggregates of different calls"),
        }
        Ok(())
    }

    pub(super) fn finish(&mut self, group: usize) -> Result<Value, QueryError> {
        match self {
            Self::Rows(counts) => Ok(Value::Int(i64::try_from(counts[group]).unwrap_or(i64::MAX))),
            Self::Counted(counted) => {
                Ok(Value::Int(i64::try_from(counted.len()).unwrap_or(i64::MAX)))
            }
            Self::Plain { aggregator, groups }
            | Self::Distinct {
                aggregator, groups, ..
            } => std::mem::replace(&mut groups[group], Accumulator::new(*aggregator)).finish(),
        }
    }
}

/// The group of each row of a batch; none where there is only one.
pub(super) type Numbers = Option<Vec<u32>>;

/// Gives the values of a vector to an aggregate; returns the bytes it has to remember for them.
pub(super) fn take(
    aggregate: &mut Aggregate,
    argument: &Vector,
    second: Option<&Vector>,
    numbers: &Numbers,
    rows: usize,
) -> Result<usize, QueryError> {
    match aggregate {
        Aggregate::Rows(_) | Aggregate::Counted(_) => Ok(0),
        Aggregate::Plain { aggregator, groups } => {
            let is_taken = match (numbers, second) {
                (None, None) => take_together(*aggregator, &mut groups[0], argument, rows)?,
                (None, Some(Vector::Constant(second))) if rows > 0 => {
                    groups[0].push(&Value::Null, Some(second))?;
                    take_together(*aggregator, &mut groups[0], argument, rows)?
                }
                (Some(numbers), None) => take_by_group(*aggregator, groups, argument, numbers)?,
                _ => false,
            };
            let keeps = keeps_values(*aggregator);
            if is_taken {
                return Ok(if keeps {
                    argument.count_known(rows) * size_of::<Value>()
                } else {
                    0
                });
            }
            let mut bytes = 0;
            for row in 0..rows {
                let value = argument.value(row);
                let second = second.map(|second| second.value(row));
                if keeps {
                    bytes += value_bytes(&value);
                }
                groups[group_of(numbers, row)].push(&value, second.as_deref())?;
            }
            Ok(bytes)
        }
        Aggregate::Distinct {
            aggregator,
            groups,
            seen,
        } => {
            let mut bytes = 0;
            let of_rows = numbers
                .as_ref()
                .map(|groups| Vector::ints(groups.iter().map(|group| (*group).into()).collect()));
            let columns: SmallVec<[&Vector; 3]> = [argument]
                .into_iter()
                .chain(second)
                .chain(&of_rows)
                .collect();
            for row in seen.numbers(&columns, rows).new {
                let row = row as usize;
                let value = argument.value(row);
                if keeps_values(*aggregator) {
                    bytes += value_bytes(&value);
                }
                let second = second.map(|second| second.get(row));
                groups[group_of(numbers, row)].push(&value, second.as_ref())?;
            }
            Ok(bytes)
        }
    }
}

/// Gives a vector to the only group, if that takes no values of it; tells whether it did.
fn take_together(
    aggregator: Aggregator,
    group: &mut Accumulator,
    argument: &Vector,
    rows: usize,
) -> Result<bool, QueryError> {
    match (aggregator, argument) {
        (Aggregator::Count, _) => group.push_rows(argument.count_known(rows) as u64),
        (_, Vector::Int { values, nulls }) => group.push_ints(&without_nulls(values, nulls))?,
        (_, Vector::Float { values, nulls }) => group.push_floats(&without_nulls(values, nulls))?,
        (
            Aggregator::Min | Aggregator::Max,
            Vector::Temporal {
                values,
                nulls,
                scale,
            },
        ) => {
            let known = without_nulls(values, nulls);
            for number in known.iter().min().into_iter().chain(known.iter().max()) {
                group.push_time(scale, *number)?;
            }
        }
        _ => return Ok(false),
    }
    Ok(true)
}

/// The same with a group for each row.
fn take_by_group(
    aggregator: Aggregator,
    groups: &mut [Accumulator],
    argument: &Vector,
    numbers: &[u32],
) -> Result<bool, QueryError> {
    let rows = numbers.iter().map(|group| *group as usize).enumerate();
    let known = |nulls| {
        rows.clone()
            .filter(move |(row, _)| !is_null_at(nulls, *row))
    };
    match (aggregator, argument) {
        (Aggregator::Count, _) => {
            rows.for_each(|(row, group)| groups[group].push_rows((!argument.is_null(row)).into()))
        }
        (_, Vector::Int { values, nulls }) => {
            known(nulls).try_for_each(|(row, group)| groups[group].push_int(values[row]))?
        }
        (_, Vector::Float { values, nulls }) => {
            known(nulls).try_for_each(|(row, group)| groups[group].push_float(values[row]))?
        }
        (
            Aggregator::Min | Aggregator::Max,
            Vector::Temporal {
                values,
                nulls,
                scale,
            },
        ) => {
            let push = |(row, group): (usize, usize)| groups[group].push_time(scale, values[row]);
            // Times often ascend, and only a new extreme is made into a value.
            match aggregator {
                Aggregator::Max => known(nulls).rev().try_for_each(push)?,
                _ => known(nulls).try_for_each(push)?,
            }
        }
        _ => return Ok(false),
    }
    Ok(true)
}

/// Gives items to the groups of a `collect` that have fewer than are wanted; returns the bytes of these.
pub(super) fn collect_first(
    wanted: usize,
    item: &Expression,
    groups: &mut [Accumulator],
    numbers: &Numbers,
    batch: &Batch,
    context: &mut Context<'_>,
) -> Result<usize, QueryError> {
    let mut rows: Vec<u32> = (0..batch.rows as u32).collect();
    if cannot_fail(item, batch, context) {
        // Lists and maps are never null, so it is known beforehand which rows fill a group.
        let is_known = matches!(item, Expression::List(_) | Expression::Map(_));
        let mut coming = foldhash::HashMap::<usize, usize>::default();
        rows.retain(|row| {
            let group = group_of(numbers, *row as usize);
            let lacking = wanted.saturating_sub(groups[group].collected());
            if lacking == 0 || !is_known {
                return lacking > 0;
            }
            let count = coming.entry(group).or_default();
            *count += 1;
            *count <= lacking
        });
    }
    if rows.is_empty() {
        return Ok(0);
    }
    let (items, mut bytes) = (eval_on(item, batch, &rows, context)?, 0);
    for (at, row) in rows.into_iter().enumerate() {
        let group = &mut groups[group_of(numbers, row as usize)];
        if group.collected() < wanted && !items.is_null(at) {
            let item = items.value(at);
            bytes += value_bytes(&item);
            group.push(&item, None)?;
        }
    }
    Ok(bytes)
}

/// The values that are not null; aggregates ignore null.
fn without_nulls<'v, T: Copy>(values: &'v [T], nulls: &Nulls) -> Cow<'v, [T]> {
    match nulls {
        None => Cow::Borrowed(values),
        Some(nulls) => Cow::Owned(
            values
                .iter()
                .zip(nulls)
                .filter(|(_, is_null)| !**is_null)
                .map(|(v, _)| *v)
                .collect(),
        ),
    }
}

fn group_of(numbers: &Numbers, row: usize) -> usize {
    numbers.as_ref().map_or(0, |numbers| numbers[row] as usize)
}

/// Whether an aggregate remembers every value.
fn keeps_values(aggregator: Aggregator) -> bool {
    matches!(
        aggregator,
        Aggregator::Collect | Aggregator::PercentileCont | Aggregator::PercentileDisc
    )
}
