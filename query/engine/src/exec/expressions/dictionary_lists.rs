//! Short lists of which the rows of a batch have few different ones, such as `keys(n)` or a parameter.
//!
//! Their items are a dictionary, so what is computed of an item is computed once, and `n[item]` reads a column for each.

use std::ops::Range;
use std::sync::Arc;

use retrograph_graph::value::Value;

use crate::exec::vector::{Vector, are_short_texts};
use crate::rules::{Rule, Rules};

/// It takes so many rows for each different value, on average, to be worth computing those of a value together.
pub(super) const ROWS_PER_VALUE_MIN: usize = 16;

/// Fewer rows are not worth a look.
const ROWS_MIN: usize = 64;

/// The items of a longer list are many enough to be computed together.
const ITEMS_MAX: usize = 64;

/// See the module.
pub(crate) struct SharedLists<'v> {
    /// The items of one list after the other, and where each list begins and the last ends.
    items: Arc<[Value]>,
    starts: Vec<u32>,
    /// For each row the place of its list; none if there is only one.
    places: Option<&'v [u32]>,
}

/// For each of so many codes the rows that have it.
pub(super) fn rows_by_code(codes: &[u32], count: usize) -> Vec<Vec<u32>> {
    let mut all = vec![Vec::new(); count];
    for (row, code) in (0..).zip(codes) {
        if let Some(rows) = all.get_mut(*code as usize) {
            rows.push(row);
        }
    }
    all
}

impl<'v> SharedLists<'v> {
    /// Those of a column of so many rows, if each has one.
    pub(crate) fn of(column: &'v Vector, rows: usize, rules: &Rules) -> Option<Self> {
        let (lists, places) = match column {
            _ if rows < rules.threshold(ROWS_MIN, 2) || !rules.allows(Rule::DictionaryLists) => {
                return None;
            }
            Vector::Constant(list) => (std::slice::from_ref(list), None),
            Vector::Dictionary { codes, values }
                if values.len() <= rows / rules.threshold(ROWS_PER_VALUE_MIN, 1)
                    && codes.iter().all(|code| (*code as usize) < values.len()) =>
            {
                (&values[..], Some(&codes[..]))
            }
            _ => return None,
        };
        let (mut items, mut starts) = (Vec::new(), vec![0]);
        for list in lists {
            match list {
                Value::List(own) if own.len() <= ITEMS_MAX => items.extend_from_slice(own),
                _ => return None,
            }
            starts.push(items.len() as u32);
        }
        Some(Self {
            items: items.into(),
            starts,
            places,
        })
    }

    /// The same if their items are short strings. Numbers are quicker as a flat vector.
    pub(crate) fn of_texts(column: &'v Vector, rows: usize, rules: &Rules) -> Option<Self> {
        Self::of(column, rows, rules).filter(|lists| are_short_texts(&lists.items))
    }

    /// The codes of the items of a row.
    pub(crate) fn codes(&self, row: usize) -> Range<u32> {
        let place = self.places.map_or(0, |places| places[row] as usize);
        self.starts[place]..self.starts[place + 1]
    }

    /// The items that have some codes.
    pub(crate) fn items(&self, codes: Vec<u32>) -> Vector {
        let values = Arc::clone(&self.items);
        Vector::Dictionary { codes, values }
    }

    /// Each list with those of so many rows that have it.
    pub(super) fn with_rows(&self, rows: usize) -> impl Iterator<Item = (&[Value], Vec<u32>)> {
        let rows = match self.places {
            Some(places) => rows_by_code(places, self.starts.len() - 1),
            None => vec![(0..rows as u32).collect()],
        };
        let ends = self.starts.windows(2);
        ends.map(|ends| &self.items[ends[0] as usize..ends[1] as usize])
            .zip(rows)
    }
}
