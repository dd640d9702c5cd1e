//! The filters of a join, as they read its *own* slots, which its table has, and the row that asks.

use std::hash::{BuildHasher, Hasher};

use crate::base::error::QueryError;
use crate::exec::batch::Batch;
use crate::exec::context::Context;
use crate::exec::expression::{eval, used};
use crate::exec::scan::known;
use crate::plan::Expression;
use crate::plan::expression::Comparison;
use crate::plan::purity::{all_parts, is_local, is_steady};
use crate::plan::slots::SlotSet;

/// The hash of the keys of each row. A row with null equals nothing, and has none.
type Hashes = Vec<Option<u64>>;

/// See the module.
#[derive(Default)]
pub(super) struct Conditions {
    /// Those that read nothing but own slots.
    pub(super) filters: Vec<Expression>,
    /// The others. They raise no error for rows that have hashes.
    pub(super) comparisons: Vec<Expression>,
    /// Of each of these, the side that reads own slots alone and the side that reads none.
    of_own: Vec<Side>,
    of_row: Vec<Side>,
    hasher: foldhash::fast::RandomState,
}

struct Side {
    value: Expression,
    /// Whether the sides have to be equal. Others are computed only to know that they raise no error.
    is_key: bool,
}

impl Conditions {
    /// Takes a filter in; false if it is of neither kind.
    pub(super) fn add(&mut self, own: &SlotSet, test: &Expression) -> bool {
        let is_own = |part: &Expression| {
            let slots = used(part);
            !slots.is_empty()
                && slots.iter().all(|slot| own.contains(slot))
                && all_parts(part, &is_local)
        };
        let is_of_row = |part: &Expression| !used(part).iter().any(|slot| own.contains(slot));
        let (compared, is_negated) = match test {
            _ if !is_steady(test) => return false,
            _ if is_own(test) => {
                self.filters.push(test.clone());
                return true;
            }
            Expression::Not(compared) => (&**compared, true),
            compared => (compared, false),
        };
        let Expression::Compare(comparison, left, right) = compared else {
            return false;
        };
        let mut ways = [(left, right), (right, left)].into_iter();
        let Some((own, other)) = ways.find(|(own, other)| is_own(own) && is_of_row(other)) else {
            return false;
        };
        let side = |value: &Expression| Side {
            value: value.clone(),
            is_key: *comparison == Comparison::Equal && !is_negated,
        };
        self.of_own.push(side(own));
        self.of_row.push(side(other));
        self.comparisons.push(test.clone());
        true
    }

    /// Whether one is an equality.
    pub(super) fn has_key(&self) -> bool {
        self.of_own.iter().any(|side| side.is_key)
    }

    /// Those of rows for a table, unless a value cannot be computed.
    pub(super) fn own_hashes(
        &self,
        batch: &Batch,
        context: &mut Context<'_>,
    ) -> Result<Option<Hashes>, QueryError> {
        self.hashes(&self.of_own, batch, context)
    }

    /// The same of rows that ask.
    pub(super) fn row_hashes(
        &self,
        batch: &Batch,
        context: &mut Context<'_>,
    ) -> Result<Option<Hashes>, QueryError> {
        self.hashes(&self.of_row, batch, context)
    }

    fn hashes(
        &self,
        sides: &[Side],
        batch: &Batch,
        context: &mut Context<'_>,
    ) -> Result<Option<Hashes>, QueryError> {
        let mut keys = Vec::new();
        for side in sides {
            let Some(values) = known(eval(&side.value, batch, context))? else {
                return Ok(None);
            };
            keys.extend(side.is_key.then_some(values));
        }
        let hash = |row| {
            let mut state = self.hasher.build_hasher();
            for key in &keys {
                let value = Some(key.value(row)).filter(|value| !value.is_null())?;
                value.hash_equivalent(&mut state);
            }
            Some(state.finish())
        };
        Ok(Some((0..batch.rows).map(hash).collect()))
    }
}
