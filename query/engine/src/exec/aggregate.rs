//! Aggregation: groups and the accumulators of each.
//!
//! Rows are numbered by group first; then each aggregate takes its argument's vector. Without keys
//! there is one group, which takes whole vectors at once, and counts of distinct nodes are sets of
//! bits. Groups leave in the order in which they first appeared.

mod call;
mod counted;

use retrograph_graph::IntegerSum;
use retrograph_graph::value::Value;
use smallvec::SmallVec;

use self::call::{Aggregate, collect_first, take};
use super::batch::Batch;
use super::column::Column;
use super::context::Context;
use super::expression::eval;
use super::groups::Groups;
use super::live::Live;
use super::pipeline::{Flow, Rest, push_in_parts};
use super::vector::Vector;
use crate::base::error::QueryError;
use crate::plan::operator::AggregateCall;
use crate::plan::{Expression, Slot};

/// The groups and accumulators of an aggregation.
pub(crate) struct AggregateState {
    groups: Groups,
    aggregates: Vec<Aggregate>,
    /// The row with which the pipeline began: the slots that are neither keys nor aggregates.
    entry: Batch,
    charged: usize,
}

impl AggregateState {
    /// An empty state.
    pub(crate) fn new(keys: &[(Slot, Expression)], aggregates: &[AggregateCall]) -> Self {
        Self {
            groups: Groups::new(keys.len()),
            aggregates: aggregates
                .iter()
                .map(|call| Aggregate::new(call, !keys.is_empty()))
                .collect(),
            entry: Batch::default(),
            charged: 0,
        }
    }

    /// Empties the state for a pipeline that begins with a row.
    pub(crate) fn begin(&mut self, entry: &Batch) {
        self.clear();
        self.entry = entry.clone();
        self.entry.tags = None;
        self.charged = 0;
    }

    fn clear(&mut self) {
        self.groups.clear();
        self.aggregates.iter_mut().for_each(Aggregate::clear);
    }

    /// Takes the rows of a batch.
    pub(crate) fn push(
        &mut self,
        keys: &[(Slot, Expression)],
        calls: &[AggregateCall],
        batch: &Batch,
        context: &mut Context<'_>,
    ) -> Result<(), QueryError> {
        let vectors = keys
            .iter()
            .map(|(_, key)| eval(key, batch, context))
            .collect::<Result<SmallVec<[_; 4]>, _>>()?;
        let counts_rows = |aggregate: &Aggregate| matches!(aggregate, Aggregate::Rows(_));
        if let [vector] = &vectors[..]
            && let Vector::Dictionary { codes, values } = &**vector
            && self.aggregates.iter().all(counts_rows)
        {
            let counted = self.groups.count_codes(codes, values);
            for aggregate in &mut self.aggregates {
                aggregate.grow(self.groups.count());
                aggregate.count(counted.iter().copied());
            }
            return context.charge_at_least("Aggregate", self.bytes());
        }
        let numbers = (!keys.is_empty()).then(|| self.groups.of_rows(&vectors, batch.rows));
        for (aggregate, call) in self.aggregates.iter_mut().zip(calls) {
            aggregate.grow(self.groups.count());
            match &numbers {
                None => aggregate.count([(0, batch.rows as u64)]),
                Some(numbers) => aggregate.count(numbers.iter().map(|group| (*group, 1))),
            }
            if counts_rows(aggregate) {
                continue;
            }
            if let (Some(wanted), Aggregate::Plain { groups, .. }, [item]) =
                (call.items_read, &mut *aggregate, &call.arguments[..])
            {
                let grown = collect_first(wanted, item, groups, &numbers, batch, context)?;
                context.charge("Aggregate", grown)?;
                self.charged += grown;
                continue;
            }
            let arguments = call
                .arguments
                .iter()
                .map(|argument| eval(argument, batch, context))
                .collect::<Result<SmallVec<[_; 2]>, _>>()?;
            let Some(argument) = arguments.first() else {
                continue;
            };
            let second = arguments.get(1).map(|second| &**second);
            if let Aggregate::Counted(counted) = aggregate
                && !counted.add(argument, batch.rows)
            {
                aggregate.make_keys()?;
            }
            let grown = take(aggregate, argument, second, &numbers, batch.rows)?;
            if grown > 0 {
                context.charge("Aggregate", grown)?;
                self.charged += grown;
            }
        }
        context.charge_at_least("Aggregate", self.bytes())
    }

    /// Takes so many rows of an aggregation without keys, with the sum of each argument that is added up.
    pub(crate) fn push_sums(&mut self, rows: usize, sums: impl IntoIterator<Item = IntegerSum>) {
        let mut sums = sums.into_iter();
        for aggregate in &mut self.aggregates {
            aggregate.grow(1);
            aggregate.count([(0, rows as u64)]);
            if let Aggregate::Plain { groups, .. } = aggregate {
                groups[0].push_sum(sums.next().unwrap_or_default());
            }
        }
    }

    /// Takes what another state of the same step has, as if its rows came now.
    pub(crate) fn merge(
        &mut self,
        other: Self,
        context: &mut Context<'_>,
    ) -> Result<(), QueryError> {
        context.charge("Aggregate", other.charged)?;
        self.charged += other.charged;
        let numbers = self.groups.of_groups(other.groups);
        for (aggregate, other) in self.aggregates.iter_mut().zip(other.aggregates) {
            aggregate.grow(self.groups.count());
            aggregate.merge(other, &numbers, self.groups.has_keys())?;
        }
        context.charge_at_least("Aggregate", self.bytes())
    }

    /// The bytes of the groups, without the values that aggregates keep.
    fn bytes(&self) -> usize {
        let aggregates = self.aggregates.iter().map(|aggregate| match aggregate {
            Aggregate::Counted(counted) => counted.bytes(),
            Aggregate::Distinct { seen, groups, .. } => seen.bytes() + groups.len() * 64,
            Aggregate::Plain { groups, .. } => groups.len() * 64,
            Aggregate::Rows(_) => 0,
        });
        self.groups.bytes() + self.groups.count() * 16 + aggregates.sum::<usize>()
    }

    /// Pushes on a row for each group.
    pub(crate) fn finish(
        &mut self,
        keys: &[(Slot, Expression)],
        calls: &[AggregateCall],
        live: &Live,
        context: &mut Context<'_>,
        rest: &mut Rest<'_>,
    ) -> Result<Flow, QueryError> {
        let count = self.groups.count();
        if count == 0 {
            return Ok(Flow::More);
        }
        let mut batch = self.entry.row(0, live);
        batch.rows = count;
        let vector = |mut values: Vec<Value>| match values.len() {
            1 => Vector::Constant(values.pop().unwrap_or_default()),
            _ => Vector::from_values(values),
        };
        for ((slot, _), column) in keys.iter().zip(self.groups.take_keys()) {
            batch.set(*slot, vector_of(column));
        }
        for (aggregate, call) in self.aggregates.iter_mut().zip(calls) {
            aggregate.grow(count);
            let values = (0..count).map(|group| aggregate.finish(group));
            batch.set(call.slot, vector(values.collect::<Result<_, _>>()?));
        }
        self.clear();
        let flow = push_in_parts(batch, live, context, rest)?;
        context.release(std::mem::take(&mut self.charged));
        Ok(flow)
    }
}

/// The vector of a value for each group. What follows is quickest with a single one as a constant.
fn vector_of(mut column: Column) -> Vector {
    match column.vector() {
        Vector::Constant(_) => column.into_vector(),
        _ if column.len() == 1 => Vector::Constant(column.take(0)),
        _ => column.into_vector(),
    }
}
