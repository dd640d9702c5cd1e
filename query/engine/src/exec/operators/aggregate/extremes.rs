//! `min` and `max` of all groups.

use std::cmp::Ordering;

use retrograph_graph::value::Value;
use retrograph_graph::value::temporal::Scale;

use super::rows::{Rows, without_nulls};
use crate::exec::vector::Vector;

/// See the module.
pub(super) struct Extremes {
    /// That of each group so far.
    pub(super) best: Vec<Value>,
    /// How a better value compares with it.
    wanted: Ordering,
}

impl Extremes {
    pub(super) const fn new(wanted: Ordering) -> Self {
        Self {
            best: Vec::new(),
            wanted,
        }
    }

    pub(super) fn add(&mut self, rows: Rows<'_>) {
        match (rows.argument, rows.groups) {
            (Vector::Int { values, nulls }, None) => {
                if let Some(best) = self.best_of(&without_nulls(values, nulls)) {
                    self.add_int(0, best);
                }
            }
            (
                Vector::Temporal {
                    values,
                    nulls,
                    scale,
                },
                None,
            ) => {
                if let Some(best) = self.best_of(&without_nulls(values, nulls)) {
                    self.add_time(0, scale, best);
                }
            }
            (Vector::Int { values, nulls }, _) => rows
                .flat(values, nulls)
                .for_each(|(number, group)| self.add_int(group, number)),
            (Vector::Float { values, nulls }, _) => rows
                .flat(values, nulls)
                .for_each(|(number, group)| self.add_float(group, number)),
            (
                Vector::Temporal {
                    values,
                    nulls,
                    scale,
                },
                _,
            ) => {
                let (wanted, times) = (self.wanted, rows.flat(values, nulls));
                let add = |(number, group)| self.add_time(group, scale, number);
                // Times often ascend, and only a new extreme is made into a value.
                match wanted {
                    Ordering::Greater => times.rev().for_each(add),
                    _ => times.for_each(add),
                }
            }
            (argument, _) => rows
                .known()
                .for_each(|(row, group)| self.add_value(group, &argument.value(row))),
        }
    }

    fn best_of(&self, numbers: &[i64]) -> Option<i64> {
        match self.wanted {
            Ordering::Less => numbers.iter().copied().min(),
            _ => numbers.iter().copied().max(),
        }
    }

    #[inline]
    fn add_int(&mut self, group: usize, number: i64) {
        match (&mut self.best[group], self.wanted) {
            (Value::Int(best), Ordering::Less) => *best = number.min(*best),
            (Value::Int(best), _) => *best = number.max(*best),
            _ => self.add_value(group, &Value::Int(number)),
        }
    }

    #[inline]
    fn add_float(&mut self, group: usize, number: f64) {
        if let Value::Float(best) = &mut self.best[group]
            && let Some(side) = number.partial_cmp(best)
        {
            if side == self.wanted {
                *best = number;
            }
        } else {
            self.add_value(group, &Value::Float(number));
        }
    }

    #[inline]
    fn add_time(&mut self, group: usize, scale: &Scale, number: i64) {
        if scale
            .position(&self.best[group])
            .is_none_or(|best| best.cmp(&number) != self.wanted)
        {
            self.add_value(group, &scale.value(number));
        }
    }

    pub(super) fn add_value(&mut self, group: usize, value: &Value) {
        let best = &mut self.best[group];
        if best.is_null() || !value.is_null() && is_better(value, best, self.wanted) {
            *best = value.clone();
        }
    }
}

/// Whether a value is to take the place of the extreme so far. Of equivalent numbers the integer is
/// kept, so that the choice does not depend on the order in which they came.
fn is_better(value: &Value, best: &Value, wanted: Ordering) -> bool {
    let ordering = value.cmp_order(best);
    ordering == wanted
        || (ordering.is_eq() && matches!((value, best), (Value::Int(_), Value::Float(_))))
}
