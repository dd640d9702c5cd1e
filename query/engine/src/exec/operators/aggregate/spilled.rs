//! An aggregation whose groups exceed its memory.
//!
//! The groups so far stay, and go on taking their rows. For the rows of other groups, the keys and the arguments are computed and
//! [overflow](crate::exec::spill::overflow) to disk. In the end each partition of these is aggregated by itself.

use std::borrow::Cow;

use super::AggregateState;
use crate::base::error::QueryError;
use crate::exec::batch::Batch;
use crate::exec::context::Context;
use crate::exec::expressions::eval;
use crate::exec::live_slots::Live;
use crate::exec::pipeline::{Flow, Rest};
use crate::exec::spill::Part;
use crate::exec::spill::overflow::{Overflow, Partition};
use crate::functions::Aggregator;
use crate::plan::operator::AggregateCall;
use crate::plan::{Expression, Slot};

/// The rows of the groups that have no room.
pub(super) struct Spilled {
    overflow: Box<Overflow>,
    /// The aggregation over the computed values, which are in the first slots: the keys, and then the arguments.
    keys: Vec<(Slot, Expression)>,
    calls: Vec<AggregateCall>,
    /// The next slot has the sequence number of a row, and the one after that has the first such number of a group.
    sequence: [Slot; 2],
}

impl Spilled {
    /// None if the disk has no room, or the aggregation has more values than a row has slots.
    fn open(
        keys: usize,
        calls: &[AggregateCall],
        bytes: usize,
        context: &mut Context<'_>,
    ) -> Option<Box<Self>> {
        let mut slots = (0..=u16::MAX).map(Slot);
        let key_slots = Vec::from_iter(slots.by_ref().take(keys));
        let mut calls = calls.to_vec();
        for argument in calls.iter_mut().flat_map(|call| &mut call.arguments) {
            *argument = Expression::Slot(slots.next()?);
        }
        let sequence = [slots.next()?, slots.next()?];
        for call in &mut calls {
            call.slot = slots.next()?;
        }
        Some(Box::new(Self {
            keys: key_slots
                .iter()
                .map(|slot| (*slot, Expression::Slot(*slot)))
                .collect(),
            overflow: Overflow::open("Aggregate", key_slots, bytes, context)?,
            calls,
            sequence,
        }))
    }
}

impl AggregateState {
    /// Whether it has rows on disk. It then takes neither partial aggregates nor the groups of another thread.
    pub(crate) fn has_spilled(&self) -> bool {
        self.spilled.is_some() || self.aggregates.iter().any(super::Aggregate::has_spilled)
    }

    /// Takes no more groups if those so far take too much.
    #[inline]
    pub(super) fn spill_if_large(
        &mut self,
        keys: usize,
        calls: &[AggregateCall],
        context: &mut Context<'_>,
    ) {
        let is_possible = self.may_spill()
            && self.spilled.is_none()
            && keys > 0
            && (self.groups.count() > 0 || !self.is_partition);
        if is_possible && context.should_spill(self.bytes() + self.charged, self.charged) {
            self.spilled = Spilled::open(keys, calls, self.bytes() + self.charged, context);
            if self.spilled.is_some() {
                self.groups.freeze();
            }
        }
    }

    /// Takes the rows of a batch after that.
    pub(super) fn push_spilling(
        &mut self,
        spilled: &mut Spilled,
        (keys, calls): (&[(Slot, Expression)], &[AggregateCall]),
        batch: &Batch,
        context: &mut Context<'_>,
    ) -> Result<(), QueryError> {
        let values = keys
            .iter()
            .map(|(_, key)| key)
            .chain(calls.iter().flat_map(|call| &call.arguments));
        let mut computed = Batch::of_rows(batch.rows);
        for (slot, value) in (0..).map(Slot).zip(values) {
            computed.set(slot, eval(value, batch, context).map(Cow::into_owned)?);
        }
        let columns = Vec::from_iter(spilled.keys.iter().map(|(slot, _)| computed.column(*slot)));
        let (mut known, mut groups, mut others) = (Vec::new(), Vec::new(), Vec::new());
        for (row, group) in (0..).zip(self.groups.known(&columns, batch.rows)) {
            groups.extend(group);
            if group.is_some() {
                known.push(row)
            } else {
                others.push(row)
            }
        }
        if !known.is_empty() {
            self.add(
                &spilled.calls,
                Some(&groups),
                &computed.gather_all(&known),
                context,
            )?;
        }
        spilled.overflow.push(computed, &others, context)
    }

    /// Pushes on a row for each group whose rows are on disk.
    pub(super) fn finish_spilled(
        &self,
        spilled: Spilled,
        (keys, calls, live): (&[(Slot, Expression)], &[AggregateCall], &Live),
        context: &mut Context<'_>,
        rest: &mut Rest<'_>,
    ) -> Result<Flow, QueryError> {
        let Spilled {
            overflow,
            keys: own_keys,
            calls: mut own_calls,
            sequence,
        } = spilled;
        let own_slots = Vec::from_iter(
            own_keys
                .iter()
                .map(|(slot, _)| *slot)
                .chain(own_calls.iter().map(|call| call.slot)),
        );
        own_calls.push(AggregateCall {
            slot: sequence[1],
            aggregator: Aggregator::First,
            distinct: false,
            arguments: vec![Expression::Slot(sequence[0])],
            items_read: None,
        });
        let own_live = Live::of(&own_slots).with([sequence[1]]);
        let handle = &mut |partition: &mut Partition<'_>, context: &mut Context<'_>| {
            let mut state = Self {
                is_partition: true,
                ..Self::new(&own_keys, &own_calls, true)
            };
            while let Some(Part { mut rows, mut keys }) = partition.read(context)? {
                rows.set(sequence[0], keys.pop().unwrap_or_default());
                state.push(&own_keys, &own_calls, &rows, context)?;
            }
            let out = &mut |context: &mut Context<'_>, mut rows: Batch| {
                let keys = vec![rows.take(sequence[1])];
                partition.write(&Part { rows, keys }, context)
            };
            state
                .finish(
                    &own_keys,
                    &own_calls,
                    &own_live,
                    context,
                    &mut Rest::new(&[], &mut [], out),
                )
                .map(drop)
        };
        overflow.drain(handle, context, &mut |Part { mut rows, .. }, context| {
            let mut groups = self.entry.row(0, live);
            groups.rows = rows.rows;
            let slots = keys
                .iter()
                .map(|(slot, _)| *slot)
                .chain(calls.iter().map(|call| call.slot));
            slots
                .zip(&own_slots)
                .for_each(|(slot, own)| groups.set(slot, rows.take(*own)));
            rest.push(context, groups)
        })
    }
}
