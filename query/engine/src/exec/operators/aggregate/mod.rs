//! Aggregation: groups and the accumulators of each.
//!
//! Rows are numbered by group first; then each aggregate takes its argument's vector. Without keys
//! there is one group, which takes whole vectors at once, and counts of distinct nodes are sets of
//! bits. Groups leave in the order in which they first appeared: at the end, or [in between](streaming). Groups that exceed the memory
//! go [to disk](spilled).

mod accumulators;
mod call;
pub(crate) mod distinct;
mod distinct_count;
mod extremes;
mod firsts;
mod lists;
mod node_groups;
mod node_lists;
mod ordered_runs;
mod partials;
pub(crate) mod per_row;
mod rows;
mod spilled;
mod streaming;
mod sums;

use retrograph_graph::IntegerSum;
use retrograph_graph::ids::NodeId;
use smallvec::SmallVec;

use self::call::Aggregate;
use self::node_groups::NodeGroups;
pub(crate) use self::partials::Partials;
pub(crate) use self::streaming::OrderedStep;
use crate::base::error::QueryError;
use crate::exec::batch::Batch;
use crate::exec::context::Context;
use crate::exec::expressions::eval;
use crate::exec::growing_vector::Column;
use crate::exec::hash::groups::Groups;
use crate::exec::live_slots::Live;
use crate::exec::pipeline::{Flow, Rest, push_in_parts};
use crate::exec::vector::Vector;
use crate::plan::operator::AggregateCall;
use crate::plan::{Expression, Slot};

/// The groups and accumulators of an aggregation.
pub(crate) struct AggregateState {
    groups: Groups,
    of_nodes: NodeGroups,
    aggregates: Vec<Aggregate>,
    /// The row with which the pipeline began: the slots that are neither keys nor aggregates.
    entry: Batch,
    charged: usize,
    /// How many rows its groups were made of.
    rows: usize,
    /// Of an ordered one: the node of the last row, and whether it keeps its groups nevertheless, to be merged.
    last_node: Option<NodeId>,
    pub(crate) holds_all: bool,
    /// They are here while it is given rows that stand for several.
    pub(crate) partials: Option<Box<Partials>>,
    /// Whether it holds all groups until its input ends, and whether that input is a partition of another aggregation.
    is_blocking: bool,
    is_partition: bool,
    spilled: Option<Box<spilled::Spilled>>,
}

impl AggregateState {
    /// An empty state. One that is not blocking holds few groups at a time, and never spills.
    pub(crate) fn new(
        keys: &[(Slot, Expression)],
        aggregates: &[AggregateCall],
        is_blocking: bool,
    ) -> Self {
        Self {
            groups: Groups::new(keys.len()),
            of_nodes: NodeGroups::default(),
            aggregates: aggregates
                .iter()
                .map(|call| Aggregate::new(call, !keys.is_empty()))
                .collect(),
            entry: Batch::default(),
            charged: 0,
            rows: 0,
            last_node: None,
            holds_all: false,
            partials: None,
            is_blocking,
            is_partition: false,
            spilled: None,
        }
    }

    const fn may_spill(&self) -> bool {
        self.is_blocking && self.partials.is_none()
    }

    /// Empties the state for a pipeline that begins with a row.
    pub(crate) fn begin(&mut self, entry: &Batch) {
        self.clear();
        self.entry = entry.clone();
        self.entry.tags = None;
        self.charged = 0;
        self.last_node = None;
    }

    fn clear(&mut self) {
        self.rows = 0;
        self.spilled = None;
        self.groups.clear();
        self.of_nodes = NodeGroups::default();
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
        self.spill_if_large(keys.len(), calls, context);
        if self.spilled.is_some() {
            return self.push_by_values(keys, calls, batch, context);
        }
        match (self.of_nodes).of_rows(keys, &mut self.groups, batch, context)? {
            Some(numbers) => self.add(calls, Some(&numbers), batch, context),
            None => self.push_by_values(keys, calls, batch, context),
        }
    }

    /// The same without a look at the nodes that its keys may be of.
    pub(super) fn push_by_values(
        &mut self,
        keys: &[(Slot, Expression)],
        calls: &[AggregateCall],
        batch: &Batch,
        context: &mut Context<'_>,
    ) -> Result<(), QueryError> {
        self.spill_if_large(keys.len(), calls, context);
        if let Some(mut spilled) = self.spilled.take() {
            let pushed = self.push_spilling(&mut spilled, (keys, calls), batch, context);
            self.spilled = Some(spilled);
            return pushed;
        }
        let vectors = keys
            .iter()
            .map(|(_, key)| eval(key, batch, context))
            .collect::<Result<SmallVec<_, 4>, _>>()?;
        if let [vector] = &vectors[..]
            && let Vector::Dictionary { codes, values } = &**vector
            && calls.iter().all(|call| call.arguments.is_empty())
            && self.partials.is_none()
        {
            self.rows += batch.rows;
            let counted = self.groups.count_codes(codes, values);
            for aggregate in &mut self.aggregates {
                aggregate.accumulators.resize(self.groups.count());
                aggregate
                    .accumulators
                    .count(counted.iter().map(|&(group, rows)| (group as usize, rows)));
            }
            return context.charge_at_least("Aggregate", self.bytes());
        }
        let numbers = (!keys.is_empty()).then(|| self.groups.of_rows(&vectors, batch.rows));
        self.add(calls, numbers.as_deref(), batch, context)
    }

    /// The same where their groups are known, if there are keys.
    fn add(
        &mut self,
        calls: &[AggregateCall],
        numbers: Option<&[u32]>,
        batch: &Batch,
        context: &mut Context<'_>,
    ) -> Result<(), QueryError> {
        self.rows += batch.rows;
        let may_spill = self.may_spill();
        for (at, (aggregate, call)) in self.aggregates.iter_mut().zip(calls).enumerate() {
            aggregate.accumulators.resize(self.groups.count());
            if let Some(partials) = &self.partials
                && let own = (at, call, &mut aggregate.accumulators)
                && partials.merge_into(own, numbers, batch, context)?
            {
                continue;
            }
            if may_spill {
                aggregate.spill_if_large(call, numbers.is_some(), context);
            }
            let grown = aggregate.push(call, numbers, batch, context)?;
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
            aggregate.accumulators.resize(1);
            aggregate.push_sum(rows, &mut sums);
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
        self.last_node = other.last_node.or(self.last_node);
        let numbers = self.groups.of_groups(other.groups);
        for (aggregate, other) in self.aggregates.iter_mut().zip(other.aggregates) {
            aggregate.accumulators.resize(self.groups.count());
            aggregate.merge(other, &numbers, self.groups.has_keys())?;
        }
        context.charge_at_least("Aggregate", self.bytes())
    }

    /// How many groups and distinct values it has, if nearly each row has brought a new one.
    pub(crate) fn count_if_mostly_new(&self) -> Option<usize> {
        let distinct = self.aggregates.iter().map(Aggregate::hashed);
        let count = distinct.fold(self.groups.count(), usize::max);
        (self.rows > 0 && count > self.rows - self.rows / 8).then_some(count)
    }

    /// How many of its groups are found by a hash of their keys.
    pub(crate) fn hashed_groups(&self) -> u32 {
        self.groups.hashed()
    }

    /// The bytes of the groups, without the values that aggregates keep.
    fn bytes(&self) -> usize {
        let count = self.groups.count();
        let aggregates = self
            .aggregates
            .iter()
            .map(|aggregate| aggregate.bytes(count));
        self.groups.bytes() + self.of_nodes.bytes() + aggregates.sum::<usize>()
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
        for aggregate in &mut self.aggregates {
            self.charged += aggregate.add_spilled(context)?;
        }
        let spilled = self.spilled.take();
        let groups = self.take_groups(keys, calls, live)?;
        match (self.push_groups(groups, live, context, rest)?, spilled) {
            (Flow::More, Some(spilled)) => {
                self.finish_spilled(*spilled, (keys, calls, live), context, rest)
            }
            (flow, _) => Ok(flow),
        }
    }

    /// Takes out a row for each group.
    fn take_groups(
        &mut self,
        keys: &[(Slot, Expression)],
        calls: &[AggregateCall],
        live: &Live,
    ) -> Result<Batch, QueryError> {
        let count = self.groups.count();
        if count == 0 {
            return Ok(Batch::default());
        }
        let mut batch = self.entry.row(0, live);
        batch.rows = count;
        for ((slot, _), column) in keys.iter().zip(self.groups.take_keys()) {
            batch.set(*slot, vector_of(column));
        }
        for (aggregate, call) in self.aggregates.iter_mut().zip(calls) {
            aggregate.accumulators.resize(count);
            batch.set(call.slot, vector_of(aggregate.finish()?));
        }
        self.clear();
        Ok(batch)
    }

    /// Pushes these on, and gives their memory back.
    fn push_groups(
        &mut self,
        groups: Batch,
        live: &Live,
        context: &mut Context<'_>,
        rest: &mut Rest<'_>,
    ) -> Result<Flow, QueryError> {
        let flow = push_in_parts(groups, live, context, rest)?;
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn groups_are_mostly_new_where_more_than_seven_of_eight_rows_bring_one() {
        for (rows, groups, expected) in [(0, 1, None), (80, 70, None), (80, 71, Some(71))] {
            let mut state = AggregateState::new(&[(Slot(0), Expression::Slot(Slot(1)))], &[], true);
            let keys = Vector::ints((0..rows).map(|row| row % groups).collect());
            state.rows = rows as usize;
            state.groups.of_rows(&[keys], state.rows);
            assert_eq!(state.count_if_mostly_new(), expected);
        }
    }
}
