//! IN over a long list that many rows share: its items are hashed once, and not compared with each row.

use std::hash::{BuildHasher, Hasher};
use std::sync::Arc;

use hashbrown::HashTable;
use retrograph_graph::value::Value;

use super::context::Context;
use super::expression::map_pairs;
use super::kernels;
use super::memo::address;
use super::vector::Vector;
use crate::base::error::QueryError;
use crate::functions::operators;
use crate::plan::Expression;

/// Shorter lists are searched.
const ITEMS_MIN: usize = 16;

/// So many searches of a list take about as long as hashing it.
const SEARCHES_MAX: usize = 8;

/// The list that an IN had last.
#[derive(Default)]
pub(super) struct Membership {
    items: Arc<[Value]>,
    searches: usize,
    /// The places of the items that equal themselves.
    definite: HashTable<usize>,
    /// Those of the others, which are or hold null or NaN.
    others: Vec<usize>,
    hasher: foldhash::fast::RandomState,
}

/// The values of the expression `item IN list`.
pub(super) fn test(
    expression: &Expression,
    item: &Vector,
    list: &Vector,
    rows: usize,
    context: &mut Context<'_>,
) -> Result<Vector, QueryError> {
    if matches!(list, Vector::Constant(Value::List(items)) if items.len() < ITEMS_MIN) {
        return kernels::is_in(item, list, rows);
    }
    let last = context.memo().lists.entry(address(expression)).or_default();
    map_pairs(item, list, rows, |item, list| {
        last.find(item, list)
            .map_or_else(|| operators::is_in(item, list), Ok)
    })
}

fn is_definite(value: &Value) -> bool {
    value.equals(value) == Some(true)
}

impl Membership {
    /// `item IN list`; none if the list has to be searched.
    fn find(&mut self, item: &Value, list: &Value) -> Option<Value> {
        let items = match list {
            Value::List(items) if items.len() >= ITEMS_MIN => items,
            _ => return None,
        };
        if !is_definite(item) {
            return item.is_null().then_some(Value::Null);
        }
        if !Arc::ptr_eq(items, &self.items) {
            // A list such as that of range() is made anew for each batch.
            if !list.same(&Value::List(Arc::clone(&self.items))) {
                *self = Self::default();
            }
            self.items = Arc::clone(items);
        }
        self.searches += 1;
        if self.searches < SEARCHES_MAX {
            return None;
        }
        let hash = |value: &Value| {
            let mut state = self.hasher.build_hasher();
            value.hash_equivalent(&mut state);
            state.finish()
        };
        let is_at = |value: &Value, at: &usize| value.equals(&items[*at]) == Some(true);
        if self.searches == SEARCHES_MAX {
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
                if let Some(found) = last.find(item, &list) {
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
