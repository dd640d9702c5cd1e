//! An aggregation that wants no more of what a scan finds than some properties: `RETURN p.city, avg(p.age)`.
//!
//! It is given these as columns, block by block, so that no element gets an id. If it only adds them up, it is given their sums.

use retrograph_graph::Selection;
use retrograph_graph::ids::KeyId;
use smallvec::SmallVec;

use crate::base::error::QueryError;
use crate::exec::batch::Batch;
use crate::exec::context::Context;
use crate::exec::operators::aggregate::AggregateState;
use crate::functions::Aggregator;
use crate::plan::operator::AggregateCall;
use crate::plan::{Expression, Operator, Slot};

/// Once so many blocks have had fewer rows than these on average, a list of ids is quicker.
const BLOCKS_MIN: usize = 8;
const ROWS_PER_BLOCK_MIN: usize = 64;

/// See the module.
pub(super) struct BlockAggregation {
    form: Form,
    /// How many blocks and rows it was given.
    blocks: usize,
    rows: usize,
}

enum Form {
    /// The property of each call that does not count rows.
    Sums(SmallVec<KeyId, 4>),
    /// Its keys and calls as they read a batch that has each property in the slot of its place.
    Columns {
        properties: SmallVec<KeyId, 4>,
        keys: Vec<(Slot, Expression)>,
        calls: Vec<AggregateCall>,
    },
}

impl Form {
    /// That of an operator on the elements in a slot; no sums unless they may be of integers.
    fn of(
        operator: &Operator,
        slot: Slot,
        may_add_up: bool,
        context: &Context<'_>,
    ) -> Option<Self> {
        let Operator::Aggregate {
            keys, aggregates, ..
        } = operator
        else {
            return None;
        };
        let key_of = |expression: &Expression| key_of(expression, slot, context);
        let sums = (may_add_up && keys.is_empty()).then(|| Self::sums(aggregates, key_of));
        sums.flatten()
            .or_else(|| Self::columns(keys, aggregates, key_of))
    }

    fn sums(
        aggregates: &[AggregateCall],
        key_of: impl Fn(&Expression) -> Option<KeyId>,
    ) -> Option<Self> {
        let calls = aggregates.iter();
        let calls = calls.filter(|call| call.aggregator != Aggregator::CountRows);
        let summed = calls.map(|call| match (call.aggregator, &call.arguments[..]) {
            (Aggregator::Sum | Aggregator::Avg, [of]) if !call.distinct => key_of(of),
            _ => None,
        });
        let summed: SmallVec<_, _> = summed.collect::<Option<_>>()?;
        (!summed.is_empty()).then_some(Self::Sums(summed))
    }

    fn columns(
        keys: &[(Slot, Expression)],
        aggregates: &[AggregateCall],
        key_of: impl Fn(&Expression) -> Option<KeyId>,
    ) -> Option<Self> {
        let mut properties = SmallVec::new();
        let mut column = |expression: &Expression| {
            if let Expression::Literal(_) | Expression::Parameter(_) = expression {
                return Some(expression.clone());
            }
            let key = key_of(expression)?;
            if !properties.contains(&key) {
                properties.push(key);
            }
            let place = properties.iter().position(|own| *own == key)?;
            Some(Expression::Slot(Slot(place.try_into().ok()?)))
        };
        let keys = keys.iter().map(|(slot, key)| Some((*slot, column(key)?)));
        let keys = keys.collect::<Option<_>>()?;
        let calls = aggregates.iter().map(|call| {
            let arguments = call.arguments.iter().map(&mut column);
            let arguments = arguments.collect::<Option<_>>()?;
            Some(AggregateCall { arguments, ..*call })
        });
        let calls = calls.collect::<Option<_>>()?;
        (!properties.is_empty()).then_some(Self::Columns {
            properties,
            keys,
            calls,
        })
    }
}

/// The property that an expression reads of the element in a slot, if it is nothing else.
pub(super) fn key_of(expression: &Expression, slot: Slot, context: &Context<'_>) -> Option<KeyId> {
    context.key_in(context.view, expression.key_of(slot)?)
}

impl BlockAggregation {
    /// That which an operator is of the elements in a slot, if it is one.
    pub(crate) fn of(operator: &Operator, slot: Slot, context: &Context<'_>) -> Option<Self> {
        Some(Self {
            form: Form::of(operator, slot, true, context)?,
            blocks: 0,
            rows: 0,
        })
    }

    pub(super) const fn takes_sums(&self) -> bool {
        matches!(self.form, Form::Sums(_))
    }

    /// Whether its blocks have had few rows.
    pub(super) const fn is_sparse(&self) -> bool {
        self.blocks >= BLOCKS_MIN && self.rows < self.blocks * ROWS_PER_BLOCK_MIN
    }

    /// Gives the state of its operator the elements of a block, if pages have their properties. Returns whether it did.
    pub(crate) fn push(
        &mut self,
        found: &Selection,
        (operator, slot): (&Operator, Slot),
        state: &mut AggregateState,
        context: &mut Context<'_>,
    ) -> Result<bool, QueryError> {
        let mut batch = Batch::of_rows(found.count());
        if let Form::Sums(summed) = &self.form {
            let sums = summed.iter().map(|key| context.read().sum_of(found, *key));
            match sums.collect::<Option<SmallVec<_, 4>>>() {
                Some(sums) => state.push_sums(batch.rows, sums),
                // They are no integers, and those of the other blocks are likely to be the same.
                None => match Form::of(operator, slot, false, context) {
                    Some(form) => self.form = form,
                    None => return Ok(false),
                },
            }
        }
        if let Form::Columns {
            properties,
            keys,
            calls,
        } = &self.form
        {
            for (place, key) in (0..).zip(properties) {
                let Some(column) = context.read().column_of(found, *key) else {
                    return Ok(false);
                };
                batch.set(Slot(place), column.into());
            }
            state.push_by_values(keys, calls, &batch, context)?;
        }
        self.blocks += 1;
        self.rows += batch.rows;
        Ok(true)
    }
}
