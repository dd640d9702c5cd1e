//! The filters of a join, as they read its *own* slots, which its table has, and the row that asks.

use std::borrow::Cow;
use std::hash::{BuildHasher, Hasher};

use retrograph_graph::value::Value;

use crate::base::error::QueryError;
use crate::exec::batch::{Batch, all_rows};
use crate::exec::context::Context;
use crate::exec::expressions::kernels::{Selected, selected};
use crate::exec::expressions::lists::length;
use crate::exec::expressions::size_limit::if_possible;
use crate::exec::expressions::{eval, used};
use crate::exec::operators::scan::known;
use crate::exec::vector::Vector;
use crate::optimize::join_keys::{Operand, Overlap, Side};
use crate::plan::Expression;
use crate::plan::expression::Comparison;
use crate::plan::purity::{all_parts, is_local, is_steady};
use crate::plan::slots::SlotSet;

/// Rows, ascending, each with a hash of its keys. A row with null equals nothing, and has none; one with lists or arms has several.
pub(super) type Hashes = Vec<(u32, u64)>;

/// Looking an item of a row up takes about as long as testing so many rows of the table.
const ITEM_ROWS: usize = 8;

/// So many items of a row are looked up however small the table is.
const ITEMS_FREE: usize = 16;

/// See the module.
#[derive(Default)]
pub(super) struct Conditions {
    /// Those that read nothing but own slots.
    pub(super) filters: Vec<Expression>,
    /// The others. They raise no error for rows that have hashes.
    pub(super) comparisons: Vec<Expression>,
    /// Of each of these, the side that reads own slots alone and the side that reads none.
    sides: [Vec<Compared>; 2],
    /// But for one, which is of this kind.
    overlap: Option<Overlap>,
    hasher: foldhash::fast::RandomState,
}

struct Compared {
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
        let side = |value: &Expression| Compared {
            value: value.clone(),
            is_key: *comparison == Comparison::Equal && !is_negated,
        };
        self.sides[Side::Own as usize].push(side(own));
        self.sides[Side::Row as usize].push(side(other));
        self.comparisons.push(test.clone());
        true
    }

    /// Takes in a filter that is an [`Overlap`], if there is no key yet.
    pub(super) fn add_overlap(&mut self, own: &SlotSet, test: &Expression) -> bool {
        if self.has_key() {
            return false;
        }
        self.overlap = Overlap::of(own, test);
        self.comparisons
            .extend(self.has_key().then(|| test.clone()));
        self.has_key()
    }

    /// Whether one holds only for values that are equal.
    pub(super) fn has_key(&self) -> bool {
        self.overlap.is_some() || self.sides[0].iter().any(|side| side.is_key)
    }

    /// Those of rows for a table, unless a value cannot be computed.
    pub(super) fn own_hashes(
        &self,
        batch: &Batch,
        context: &mut Context<'_>,
    ) -> Result<Option<Hashes>, QueryError> {
        self.hashes(Side::Own, usize::MAX, batch, context)
    }

    /// The same of those that pass the filters.
    pub(super) fn passing_hashes(
        &self,
        mut batch: Batch,
        context: &mut Context<'_>,
    ) -> Result<Option<Hashes>, QueryError> {
        context.tick(batch.rows)?;
        let mut places = all_rows(batch.rows);
        for filter in &self.filters {
            let selected =
                eval(filter, &batch, context).and_then(|keep| selected(&keep, batch.rows));
            match known(selected)? {
                Some(Selected::All) => {}
                Some(Selected::Some(kept)) if kept.is_empty() => return Ok(Some(Vec::new())),
                Some(Selected::Some(kept)) => {
                    places = kept.iter().map(|row| places[*row as usize]).collect();
                    batch = batch.gather_all(&kept);
                }
                None => return Ok(None),
            }
        }
        let hashes = self.own_hashes(&batch, context)?;
        let placed = |(row, hash): (u32, u64)| (places[row as usize], hash);
        Ok(hashes.map(|hashes| hashes.into_iter().map(placed).collect()))
    }

    /// Those of rows that ask a table with so many hashes. None too if they have so many items that they do better without it.
    pub(super) fn row_hashes(
        &self,
        table_hashes: usize,
        batch: &Batch,
        context: &mut Context<'_>,
    ) -> Result<Option<Hashes>, QueryError> {
        let items_max = (table_hashes / ITEM_ROWS).max(ITEMS_FREE * batch.rows);
        self.hashes(Side::Row, items_max, batch, context)
    }

    fn hashes(
        &self,
        side: Side,
        items_max: usize,
        batch: &Batch,
        context: &mut Context<'_>,
    ) -> Result<Option<Hashes>, QueryError> {
        let mut keys = Vec::new();
        for compared in &self.sides[side as usize] {
            let Some(values) = known(eval(&compared.value, batch, context))? else {
                return Ok(None);
            };
            keys.extend(compared.is_key.then_some(values));
        }
        let states = (0..batch.rows).filter_map(|row| {
            let mut state = self.hasher.build_hasher();
            for key in &keys {
                let value = Some(key.value(row)).filter(|value| !value.is_null())?;
                value.hash_equivalent(&mut state);
            }
            Some((row as u32, state))
        });
        let Some(overlap) = &self.overlap else {
            return Ok(Some(
                states.map(|(row, state)| (row, state.finish())).collect(),
            ));
        };
        let arms = &overlap.keys[side as usize];
        let operands = arms.iter().chain(&overlap.others[side as usize]);
        let values = operands.map(|operand| values_of(operand, batch, context));
        let Some(values) = values.collect::<Result<Option<Vec<_>>, _>>()? else {
            return Ok(None);
        };
        let lists = values.iter().zip(arms).filter(|(_, arm)| arm.is_list);
        let items = lists.flat_map(|(lists, _)| (0..batch.rows).map(|row| length(lists, row)));
        if items.sum::<usize>() > items_max {
            return Ok(None);
        }
        let mut hashes = Vec::new();
        for (row, state) in states {
            for (number, (arm, values)) in arms.iter().zip(&values).enumerate() {
                let value = values.value(row as usize);
                let items = match &*value {
                    Value::List(items) if arm.is_list => items,
                    value => std::slice::from_ref(value),
                };
                for item in items.iter().filter(|item| !item.is_null()) {
                    let mut state = state.clone();
                    state.write_usize(number);
                    item.hash_equivalent(&mut state);
                    hashes.push((row, state.finish()));
                }
            }
        }
        context.tick(hashes.len())?;
        Ok(Some(hashes))
    }
}

/// None if they cannot be computed, or are not the lists that they have to be.
fn values_of(
    operand: &Operand,
    batch: &Batch,
    context: &mut Context<'_>,
) -> Result<Option<Vector>, QueryError> {
    let values = if_possible(eval(&operand.value, batch, context))?;
    let are_lists = |values: &Vector| {
        (0..batch.rows).all(|row| matches!(*values.value(row), Value::List(_) | Value::Null))
    };
    Ok(values
        .map(Cow::into_owned)
        .filter(|values| !operand.is_list || are_lists(values)))
}
