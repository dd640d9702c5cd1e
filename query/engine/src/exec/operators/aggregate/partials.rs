//! Partial aggregates: what the matches of a pattern for one row come to, so that [other rows](crate::exec::memoize::steps) need not find them.
//!
//! Matches that are alike in all keys of the aggregation are a *part*. The aggregation is given the first match of each part, with the
//! number of the part, and merges its accumulators in place of that row.

use smallvec::SmallVec;

use super::accumulators::Accumulators;
use super::rows::Rows;
use crate::base::determinism::Repeats;
use crate::base::error::QueryError;
use crate::exec::batch::{Batch, all_rows};
use crate::exec::context::Context;
use crate::exec::expressions::eval;
use crate::exec::hash::key_table::KeyTable;
use crate::exec::vector::Vector;
use crate::functions::Aggregator;
use crate::optimize::path::reachability::ignores_duplicates;
use crate::plan::operator::AggregateCall;
use crate::plan::slots::{SlotSet, expression_reads};
use crate::plan::{Expression, Operator, Slot, Step, determinism};

/// About what an accumulator takes for a part.
const ACCUMULATOR_BYTES: usize = 64;

/// What an aggregate makes of a part.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Role {
    /// It has an accumulator for each.
    Merged,
    /// It counts their rows, if its argument is not null. That reads nothing of a match.
    Counted,
    /// It takes such an argument as often.
    Repeated,
    /// The first match will do.
    First,
    /// The same, as its arguments are keys of the parts.
    Key,
}

impl Role {
    /// None if it needs each row.
    fn of(call: &AggregateCall, reads_match: bool) -> Option<Self> {
        Some(match call.aggregator {
            Aggregator::Any => Self::First,
            // Its rows have weights.
            Aggregator::Sum | Aggregator::Avg if call.arguments.len() > 1 => return None,
            Aggregator::Min | Aggregator::Max if reads_match && !call.distinct => Self::Merged,
            aggregator if aggregator == Aggregator::First || ignores_duplicates(call) => {
                match reads_match {
                    true => Self::Key,
                    false => Self::First,
                }
            }
            Aggregator::CountRows | Aggregator::Count if !reads_match => Self::Counted,
            Aggregator::Count
            | Aggregator::Sum
            | Aggregator::Avg
            | Aggregator::StDev
            | Aggregator::StDevP => match reads_match {
                true => Self::Merged,
                false => Self::Repeated,
            },
            _ => return None,
        })
    }
}

/// Some parts.
struct Parts {
    /// How many matches each has.
    rows: Vec<u64>,
    /// For each aggregate that is [merged](Role::Merged).
    accumulators: Vec<Option<Accumulators>>,
}

impl Parts {
    fn new(calls: &[AggregateCall], roles: &[Role]) -> Self {
        let each = calls.iter().zip(roles).map(|(call, role)| {
            (*role == Role::Merged).then(|| Accumulators::new(call.aggregator))
        });
        Self {
            rows: Vec::new(),
            accumulators: each.collect(),
        }
    }

    fn resize(&mut self, count: usize) {
        self.rows.resize(count, 0);
        let accumulators = self.accumulators.iter_mut().flatten();
        accumulators.for_each(|own| own.resize(count));
    }

    fn bytes(&self) -> usize {
        let merged = self.accumulators.iter().flatten().count();
        self.rows.len() * (2 * size_of::<u64>() + merged * ACCUMULATOR_BYTES)
    }
}

/// The parts of all rows so far.
pub(crate) struct Partials {
    /// Where a row has the number of its part.
    slot: Slot,
    /// The places of the keys that read a match.
    own_keys: Vec<usize>,
    roles: Vec<Role>,
    parts: Parts,
}

/// The keys and the aggregates of a step.
fn items(step: &Step) -> (&[(Slot, Expression)], &[AggregateCall]) {
    match &step.operator {
        Operator::Aggregate {
            keys, aggregates, ..
        } => (keys, aggregates),
        _ => (&[], &[]),
    }
}

impl Partials {
    /// For an aggregation behind a pattern that fills some slots, unless it needs each row. No step uses the spare slot.
    pub(crate) fn new(step: &Step, own: &SlotSet, spare: Slot) -> Option<Self> {
        let (keys, calls) = items(step);
        let reads_match = |value: &Expression| !expression_reads(value).is_disjoint(own);
        let role = |call: &AggregateCall| Role::of(call, call.arguments.iter().any(reads_match));
        let roles = calls.iter().map(role).collect::<Option<Vec<_>>>()?;
        (determinism::of_step(&mut step.clone()) != Repeats::Never).then(|| Self {
            slot: spare,
            own_keys: Vec::from_iter((0..keys.len()).filter(|at| reads_match(&keys[*at].1))),
            parts: Parts::new(calls, &roles),
            roles,
        })
    }

    /// The arguments of the aggregates that have a role.
    fn arguments<'p>(&self, step: &'p Step, role: Role) -> impl Iterator<Item = &'p Expression> {
        let calls = items(step).1.iter().zip(&self.roles);
        (calls.filter(move |(_, own)| **own == role)).flat_map(|(call, _)| &call.arguments)
    }

    /// What tells parts apart.
    fn keys<'p>(&self, step: &'p Step) -> impl Iterator<Item = &'p Expression> {
        let keys = self.own_keys.iter().map(|at| &items(step).0[*at].1);
        keys.chain(self.arguments(step, Role::Key))
    }

    /// All that is computed for a match.
    pub(crate) fn values<'p>(&self, step: &'p Step) -> impl Iterator<Item = &'p Expression> {
        self.keys(step).chain(self.arguments(step, Role::Merged))
    }

    /// Begins the parts of one more row.
    pub(crate) fn begin<'p>(&self, step: &'p Step) -> RowParts<'p> {
        let keys = Vec::from_iter(self.keys(step));
        RowParts {
            step,
            table: KeyTable::new(keys.len()),
            keys,
            parts: Parts::new(items(step).1, &self.roles),
        }
    }

    /// Takes these, and gives their first matches their numbers. Returns their bytes.
    pub(crate) fn append(&mut self, new: RowParts<'_>, firsts: &mut Batch) -> usize {
        let (first, count) = (self.parts.rows.len(), new.parts.rows.len());
        self.parts.rows.extend(&new.parts.rows);
        self.parts.resize(first + count);
        let all = self.parts.accumulators.iter_mut().flatten();
        for (own, more) in all.zip(new.parts.accumulators.iter().flatten()) {
            own.merge_groups(more, (0..count).zip(first..));
        }
        let numbers = (first as i64..).take(count);
        firsts.set(self.slot, Vector::ints(numbers.collect()));
        new.parts.bytes()
    }

    pub(crate) fn clear(&mut self) {
        self.parts.resize(0);
    }

    /// Gives the accumulators of the aggregate at a place the parts that some rows stand for. False if it is to be given the rows.
    pub(super) fn merge_into(
        &self,
        (at, call, accumulators): (usize, &AggregateCall, &mut Accumulators),
        groups: Option<&[u32]>,
        batch: &Batch,
        context: &mut Context<'_>,
    ) -> Result<bool, QueryError> {
        let Vector::Int { values: parts, .. } = batch.column(self.slot) else {
            return Ok(false);
        };
        let group = |row: usize| groups.map_or(0, |groups| groups[row] as usize);
        let pair = |row: usize| (parts[row] as usize, group(row));
        if let Some(merged) = &self.parts.accumulators[at] {
            accumulators.merge_groups(merged, (0..batch.rows).map(pair));
            return Ok(true);
        }
        if matches!(self.roles[at], Role::First | Role::Key) {
            return Ok(false);
        }
        let argument = call.arguments.first().map(|it| eval(it, batch, context));
        let times = |(part, group): (usize, usize)| (group, self.parts.rows[part]);
        match (self.roles[at], argument.transpose()?) {
            (Role::Repeated, Some(argument)) => {
                let times = Vec::from_iter((0..batch.rows).map(pair).map(times));
                add_repeated(accumulators, call.aggregator, &argument, &times)?;
            }
            (_, argument) => {
                let is_counted = |row: &usize| argument.as_ref().is_none_or(|it| !it.is_null(*row));
                accumulators.count((0..batch.rows).filter(is_counted).map(pair).map(times));
            }
        }
        Ok(true)
    }
}

/// Gives each of some values to a group so many times. It is doubled for each bit of that number, which keeps sums exact.
fn add_repeated(
    accumulators: &mut Accumulators,
    aggregator: Aggregator,
    values: &Vector,
    times: &[(usize, u64)],
) -> Result<(), QueryError> {
    let for_each_value = || {
        let mut own = Accumulators::new(aggregator);
        own.resize(times.len());
        own
    };
    let mut power = for_each_value();
    power.add(Rows {
        count: times.len(),
        argument: values,
        second: None,
        groups: Some(&all_rows(times.len())),
    })?;
    let all_bits = times.iter().fold(0, |bits, (_, count)| bits | count);
    for bit in 0..u64::BITS - all_bits.leading_zeros() {
        let with_bit = (0..)
            .zip(times)
            .filter(|(_, (_, count))| count >> bit & 1 == 1);
        accumulators.merge_groups(&power, with_bit.map(|(row, (group, _))| (row, *group)));
        let mut twice = for_each_value();
        twice.merge_groups(&power, (0..2 * times.len()).map(|at| (at / 2, at / 2)));
        power = twice;
    }
    Ok(())
}

/// The parts of one row, while its matches come.
pub(crate) struct RowParts<'p> {
    step: &'p Step,
    keys: Vec<&'p Expression>,
    table: KeyTable,
    parts: Parts,
}

impl RowParts<'_> {
    /// Takes some matches; gives those that begin a part.
    pub(crate) fn add(
        &mut self,
        found: &Batch,
        context: &mut Context<'_>,
    ) -> Result<Vec<u32>, QueryError> {
        context.tick(found.rows)?;
        let saved = context.enter(self.step, false);
        let keys = self.keys.iter().map(|key| eval(key, found, context));
        let keys = keys.collect::<Result<SmallVec<_, 4>, _>>()?;
        let (new, numbers) = if keys.is_empty() {
            (
                Vec::from_iter(self.parts.rows.is_empty().then_some(0)),
                None,
            )
        } else {
            let columns = Vec::from_iter(keys.iter().map(|key| &**key));
            let numbered = self.table.numbers(&columns, found.rows);
            (numbered.new, Some(numbered.numbers))
        };
        self.parts.resize(self.parts.rows.len() + new.len());
        match &numbers {
            Some(numbers) => (numbers.iter()).for_each(|part| self.parts.rows[*part as usize] += 1),
            None => self.parts.rows[0] += found.rows as u64,
        }
        for (call, own) in items(self.step).1.iter().zip(&mut self.parts.accumulators) {
            if let (Some(own), Some(argument)) = (own, call.arguments.first()) {
                own.add(Rows {
                    count: found.rows,
                    argument: &*eval(argument, found, context)?,
                    second: None,
                    groups: numbers.as_deref(),
                })?;
            }
        }
        context.leave(&saved);
        Ok(new)
    }

    pub(crate) fn bytes(&self) -> usize {
        self.table.bytes() + self.parts.bytes()
    }
}
