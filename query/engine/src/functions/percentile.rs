//! `percentileCont` and `percentileDisc`.
//!
//! Of equivalent numbers, such as 1 and 1.0, the answer is the one that a stable sort has at its place. Where equivalent numbers are
//! identical, they are kept flat and one is selected without sorting.

use std::cmp::Ordering;

use retrograph_graph::value::Value;

use super::{out_of_range, wrong_type};
use crate::base::error::QueryError;

/// The state of one group.
#[derive(Clone, Debug)]
pub(crate) struct Percentile {
    numbers: Numbers,
    /// The percentile of the first row.
    fraction: Option<f64>,
    interpolates: bool,
}

/// Numbers in the order in which they came.
#[derive(Clone, Debug)]
enum Numbers {
    Ints(Vec<i64>),
    Floats(Vec<f64>),
    Mixed(Vec<Value>),
}

impl Numbers {
    const fn len(&self) -> usize {
        match self {
            Self::Ints(numbers) => numbers.len(),
            Self::Floats(numbers) => numbers.len(),
            Self::Mixed(numbers) => numbers.len(),
        }
    }

    fn into_values(self) -> Vec<Value> {
        match self {
            Self::Ints(numbers) => numbers.into_iter().map(Value::Int).collect(),
            Self::Floats(numbers) => numbers.into_iter().map(Value::Float).collect(),
            Self::Mixed(numbers) => numbers,
        }
    }

    fn mix(&mut self, more: impl IntoIterator<Item = Value>) {
        let mut all = std::mem::replace(self, Self::Ints(Vec::new())).into_values();
        all.extend(more);
        *self = Self::Mixed(all);
    }

    /// Those at two places of their order, which are the same or next to each other.
    fn at(self, places: [usize; 2]) -> [Value; 2] {
        let has_equivalents =
            |number: &f64| number.is_nan() || number.to_bits() == (-0.0_f64).to_bits();
        match self {
            Self::Ints(numbers) => select(numbers, places, i64::cmp).map(Value::Int),
            Self::Floats(numbers) if !numbers.iter().any(has_equivalents) => {
                select(numbers, places, f64::total_cmp).map(Value::Float)
            }
            others => {
                let mut all = others.into_values();
                all.sort_by(Value::cmp_order);
                places.map(|place| all[place].clone())
            }
        }
    }
}

fn select<T: Copy>(
    mut numbers: Vec<T>,
    [below, above]: [usize; 2],
    order: impl Fn(&T, &T) -> Ordering,
) -> [T; 2] {
    let (_, low, greater) = numbers.select_nth_unstable_by(below, &order);
    let next = (above > below).then(|| greater.iter().copied().min_by(order));
    [*low, next.flatten().unwrap_or(*low)]
}

impl Percentile {
    pub(crate) const fn new(interpolates: bool) -> Self {
        Self {
            numbers: Numbers::Ints(Vec::new()),
            fraction: None,
            interpolates,
        }
    }

    pub(crate) fn push(&mut self, value: &Value) -> Result<(), QueryError> {
        match value {
            Value::Int(number) => self.push_ints(&[*number]),
            Value::Float(number) => self.push_floats(&[*number]),
            other => return Err(wrong_type(self.name(), "numbers", other)),
        }
        Ok(())
    }

    #[inline]
    pub(crate) fn push_ints(&mut self, more: &[i64]) {
        match &mut self.numbers {
            _ if more.is_empty() => {}
            Numbers::Ints(numbers) => numbers.extend_from_slice(more),
            numbers => numbers.mix(more.iter().copied().map(Value::Int)),
        }
    }

    #[inline]
    pub(crate) fn push_floats(&mut self, more: &[f64]) {
        match &mut self.numbers {
            _ if more.is_empty() => {}
            Numbers::Floats(numbers) => numbers.extend_from_slice(more),
            none if none.len() == 0 => *none = Numbers::Floats(more.to_vec()),
            numbers => numbers.mix(more.iter().copied().map(Value::Float)),
        }
    }

    /// Takes the numbers of another, which came later.
    pub(crate) fn merge(&mut self, other: Self) {
        self.fraction = self.fraction.or(other.fraction);
        match other.numbers {
            Numbers::Ints(more) => self.push_ints(&more),
            Numbers::Floats(more) => self.push_floats(&more),
            Numbers::Mixed(more) => self.numbers.mix(more),
        }
    }

    fn name(&self) -> &'static str {
        if self.interpolates {
            "percentileCont"
        } else {
            "percentileDisc"
        }
    }

    /// Checks the percentile of a row and keeps the first one.
    pub(crate) fn check_fraction(&mut self, given: &Value) -> Result<(), QueryError> {
        let fraction = match given {
            #[allow(clippy::cast_precision_loss)]
            Value::Int(number) => *number as f64,
            Value::Float(number) => *number,
            other => return Err(wrong_type(self.name(), "a number as percentile", other)),
        };
        if !(0.0..=1.0).contains(&fraction) {
            return Err(out_of_range(format!(
                "{}() takes a percentile between 0 and 1, not {fraction}",
                self.name()
            )));
        }
        self.fraction.get_or_insert(fraction);
        Ok(())
    }

    pub(crate) fn result(self) -> Value {
        let Some(fraction) = self.fraction else {
            return Value::Null;
        };
        let Some(last) = self.numbers.len().checked_sub(1) else {
            return Value::Null;
        };
        #[allow(
            clippy::cast_precision_loss,
            clippy::cast_possible_truncation,
            clippy::cast_sign_loss
        )]
        if self.interpolates {
            let place = fraction * last as f64;
            let below = (place.floor() as usize).min(last);
            let above = (place.ceil() as usize).min(last);
            let [low, high] = self.numbers.at([below, above]).each_ref().map(as_float);
            let share = place - below as f64;
            let between = low * (1.0 - share) + high * share;
            Value::Float(if below == above { low } else { between })
        } else {
            // The least number with at least this fraction of the numbers at or below it.
            let place = (fraction * self.numbers.len() as f64).ceil() as usize;
            self.numbers.at([place.saturating_sub(1).min(last); 2])[0].clone()
        }
    }
}

#[allow(clippy::cast_precision_loss)]
fn as_float(number: &Value) -> f64 {
    match number {
        Value::Int(number) => *number as f64,
        Value::Float(number) => *number,
        _ => f64::NAN,
    }
}
