//! IN over a long list that many rows share: its items are hashed once, and not compared with each row.

use std::borrow::Cow;
use std::hash::{BuildHasher, Hasher};
use std::sync::Arc;

use hashbrown::HashTable;
use retrograph_graph::value::Value;

use super::lists::{comprehension, in_parts};
use super::{eval, kernels, map_pairs, used};
use crate::base::error::QueryError;
use crate::exec::batch::Batch;
use crate::exec::caches::address;
use crate::exec::context::Context;
use crate::exec::memoize::Site;
use crate::exec::memoize::expressions::{is_large, of_call};
use crate::exec::operators::scan::known;
use crate::exec::vector::Vector;
use crate::functions::operators;
use crate::plan::expression::{Comparison, LoopId, Quantifier};
use crate::plan::purity::is_steady;
use crate::plan::{Expression, Slot};
use crate::rules::{Rule, Rules};

/// Shorter lists are searched.
const ITEMS_MIN: usize = 16;

/// So many searches of a list take about as long as hashing it.
const SEARCHES_MAX: usize = 8;

/// What an item takes in a table, at most.
const ITEM_BYTES: usize = 21;

/// The list that an IN had last.
#[derive(Default)]
pub(crate) struct Membership {
    items: Arc<[Value]>,
    searches: usize,
    /// The places of the items that equal themselves.
    definite: HashTable<usize>,
    /// Those of the others, which are or hold null or NaN.
    others: Vec<usize>,
    hasher: foldhash::fast::RandomState,
    charged: usize,
}

/// The values of the expression `item IN list`.
pub(crate) fn test(
    expression: &Expression,
    item: &Vector,
    list: &Vector,
    rows: usize,
    context: &mut Context<'_>,
) -> Result<Vector, QueryError> {
    let rules = context.rules;
    let is_short = |items: &[Value]| items.len() < rules.threshold(ITEMS_MIN, 1);
    if matches!(list, Vector::Constant(Value::List(items)) if is_short(items))
        || !context.rules.allows(Rule::InListHashing)
    {
        return kernels::is_in(item, list, rows);
    }
    let mut last = context
        .memo()
        .lists
        .remove(&address(expression))
        .unwrap_or_default();
    let values = map_pairs(item, list, rows, |item, list| {
        let resize = |charged: &mut usize, bytes| context.resize_memo(charged, bytes);
        last.find(item, list, rules, resize)
            .map_or_else(|| operators::is_in(item, list), Ok)
    });
    context.memo().lists.insert(address(expression), last);
    values
}

/// The values of `any(item IN list WHERE item.key = …)`, of `none(…)` or of `all(… <> …)`, by IN. None for other predicates, and if a
/// value cannot be computed.
pub(crate) fn quantified(
    (id, quantifier): (&LoopId, Quantifier),
    item: Slot,
    list: &Vector,
    predicate: &Expression,
    batch: &Batch,
    context: &mut Context<'_>,
) -> Result<Option<Vector>, QueryError> {
    let ((Quantifier::Any | Quantifier::None, Expression::Compare(Comparison::Equal, left, right))
    | (Quantifier::All, Expression::Compare(Comparison::NotEqual, left, right))) =
        (quantifier, predicate)
    else {
        return Ok(None);
    };
    let is_item = |key: &Expression| matches!(key, Expression::Slot(slot) if *slot == item);
    let mut ways = [(&**left, right), (&**right, left)].into_iter();
    let Some((key, sought)) = ways.find(|(key, other)| {
        (is_item(key) || is_large(list, batch.rows) && used(key) == [item])
            && is_steady(predicate)
            && !used(other).contains(&item)
    }) else {
        return Ok(None);
    };
    let found = eval(sought, batch, context).and_then(|sought| {
        if is_item(key) {
            return test(predicate, &sought, list, batch.rows, context);
        }
        let (site, lists) = (Site::LoopKeys(id.number()), [Cow::Borrowed(list)]);
        let keys = of_call(site, &lists, batch.rows, context, |lists, rows, context| {
            in_parts(
                &lists[0],
                &Batch::of_rows(rows),
                context,
                &mut |lists, part, context| {
                    comprehension(item, lists, None, Some(key), part, context)
                },
            )
        })?;
        test(predicate, &sought, &keys, batch.rows, context)
    });
    known(match quantifier {
        Quantifier::Any => found,
        _ => found.and_then(|found| kernels::not(&found, batch.rows)),
    })
}

fn is_definite(value: &Value) -> bool {
    value.equals(value) == Some(true)
}

impl Membership {
    /// `item IN list`; none if the list has to be searched. `resize` takes memory, if there is room.
    fn find(
        &mut self,
        item: &Value,
        list: &Value,
        rules: &Rules,
        mut resize: impl FnMut(&mut usize, usize) -> bool,
    ) -> Option<Value> {
        let items = match list {
            Value::List(items) if items.len() >= rules.threshold(ITEMS_MIN, 1) => items,
            _ => return None,
        };
        if !is_definite(item) {
            return item.is_null().then_some(Value::Null);
        }
        if !Arc::ptr_eq(items, &self.items) {
            // A list such as that of range() is made anew for each batch.
            if !list.same(&Value::List(Arc::clone(&self.items))) {
                resize(&mut self.charged, 0);
                *self = Self::default();
            }
            self.items = Arc::clone(items);
        }
        self.searches += 1;
        let searches_max = rules.threshold(SEARCHES_MAX, 1);
        if self.searches == searches_max && !resize(&mut self.charged, items.len() * ITEM_BYTES) {
            self.searches = 0;
        }
        if self.searches < searches_max {
            return None;
        }
        rules.note(Rule::InListHashing);
        let hash = |value: &Value| {
            let mut state = self.hasher.build_hasher();
            value.hash_equivalent(&mut state);
            state.finish()
        };
        let is_at = |value: &Value, at: &usize| value.equals(&items[*at]) == Some(true);
        if self.searches == searches_max {
            for (place, new) in items.iter().enumerate() {
                if is_definite(new) {
                    let entry =
                        self.definite
                            .entry(hash(new), |at| is_at(new, at), |at| hash(&items[*at]));
                    entry.or_insert(place);
                } else {
                    self.others.push(place);
                }
            }
        }
        let is_found = self
            .definite
            .find(hash(item), |at| is_at(item, at))
            .is_some();
        let is_known = is_found
            || self
                .others
                .iter()
                .all(|at| item.equals(&items[*at]).is_some());
        Some(if is_known {
            Value::Bool(is_found)
        } else {
            Value::Null
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::{Edition, RuleSettings};

    fn rules() -> Rules {
        Rules::new(RuleSettings::default(), Edition::default())
    }

    #[test]
    fn a_list_is_searched_for_whose_table_there_is_no_room() {
        let (mut last, list) = (
            Membership::default(),
            Value::List((0..100).map(Value::Int).collect()),
        );
        assert!((0..100).all(|item| {
            last.find(&Value::Int(item), &list, &rules(), |_, _| false)
                .is_none()
        }));
    }

    #[test]
    fn a_hashed_list_answers_as_a_searched_one() {
        let pair = |last| Value::list(vec![Value::Int(1), last]);
        let single = [
            Value::Int(0),
            Value::Float(-0.0),
            Value::Float(f64::NAN),
            Value::Null,
            Value::string("0"),
        ];
        let all = [single.clone(), single.map(pair)].concat();
        let (mut last, mut hashed) = (Membership::default(), 0);
        for choice in 0..1 << all.len() {
            let chosen = all
                .iter()
                .enumerate()
                .filter(|(at, _)| choice >> at & 1 == 1);
            let items = chosen
                .map(|(_, item)| item.clone())
                .chain((1..20).map(Value::Int));
            let list = Value::List(items.collect());
            for item in all.iter().cycle().take(3 * all.len()) {
                if let Some(found) = last.find(item, &list, &rules(), |_, _| true) {
                    assert!(
                        found.same(&operators::is_in(item, &list).unwrap()),
                        "{item:?} IN {list:?}"
                    );
                    hashed += 1;
                }
            }
        }
        assert!(hashed > all.len() << all.len());
    }
}
