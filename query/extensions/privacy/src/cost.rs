//! Amounts of privacy loss, and how they add up.

use retrograph_graph::value::Value;

use crate::Refused;

const EPSILON_UNITS: f64 = 1e6;
const DELTA_UNITS: f64 = 1e15;

/// An amount of ε and δ. Both are integers, so sums are exact and no rounding can be spent.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Cost {
    /// ε in millionths.
    pub epsilon: u64,
    /// δ in units of 10⁻¹⁵.
    pub delta: u64,
}

impl Cost {
    /// The least ε of a query, in millionths.
    pub const EPSILON_MIN: u64 = 1_000;

    /// The cost of one query. δ may be null.
    ///
    /// # Errors
    /// ε is not from 0.001 to 10, or δ is not from 10⁻¹⁵ to 0.001.
    pub fn of_query(epsilon: &Value, delta: &Value) -> Result<Self, Refused> {
        Ok(Self {
            epsilon: units("EPSILON", epsilon, [0.001, 10.0], EPSILON_UNITS)?,
            delta: match delta {
                Value::Null => 0,
                delta => units("DELTA", delta, [1e-15, 0.001], DELTA_UNITS)?,
            },
        })
    }

    /// The size of a budget. Null stands for zero.
    ///
    /// # Errors
    /// ε is not from 0 to 1,000,000, or δ is not from 0 to 0.1.
    pub fn of_budget(epsilon: &Value, delta: &Value) -> Result<Self, Refused> {
        let or_zero = |value: &Value| {
            if value.is_null() {
                Value::Int(0)
            } else {
                value.clone()
            }
        };
        Ok(Self {
            epsilon: units("epsilon", &or_zero(epsilon), [0.0, 1e6], EPSILON_UNITS)?,
            delta: units("delta", &or_zero(delta), [0.0, 0.1], DELTA_UNITS)?,
        })
    }

    /// ε as a number.
    #[must_use]
    pub fn epsilon(self) -> f64 {
        self.epsilon as f64 / EPSILON_UNITS
    }

    /// δ as a number.
    #[must_use]
    pub fn delta(self) -> f64 {
        self.delta as f64 / DELTA_UNITS
    }

    /// The sum of two amounts.
    #[must_use]
    pub const fn plus(self, other: Self) -> Self {
        Self {
            epsilon: self.epsilon.saturating_add(other.epsilon),
            delta: self.delta.saturating_add(other.delta),
        }
    }

    /// What is left of this amount after another one; never less than nothing.
    #[must_use]
    pub const fn minus(self, other: Self) -> Self {
        Self {
            epsilon: self.epsilon.saturating_sub(other.epsilon),
            delta: self.delta.saturating_sub(other.delta),
        }
    }

    /// Whether neither part exceeds that of a limit.
    #[must_use]
    pub const fn is_within(self, limit: Self) -> bool {
        self.epsilon <= limit.epsilon && self.delta <= limit.delta
    }
}

fn units(name: &str, value: &Value, [min, max]: [f64; 2], units: f64) -> Result<u64, Refused> {
    let number = match *value {
        Value::Int(int) => int as f64,
        Value::Float(float) => float,
        _ => f64::NAN,
    };
    match (min..=max).contains(&number) {
        true => Ok((number * units).round() as u64),
        false => Err(Refused(format!(
            "`{name}` must be a number from {min:?} to {max:?}, not {:.40}",
            value.to_string()
        ))),
    }
}

/// Bounds the privacy loss of several queries together. Analysts choose each cost after seeing earlier answers, so the
/// bound must hold for adaptively chosen costs.
pub trait Accountant: Send + Sync {
    /// The loss of queries, given as costs with the number of queries that had each.
    fn compose(&self, spends: &[(Cost, u64)]) -> Cost;
}

/// The basic composition theorem: ε and δ each add up.
#[derive(Clone, Copy, Debug, Default)]
pub struct BasicComposition;

impl Accountant for BasicComposition {
    fn compose(&self, spends: &[(Cost, u64)]) -> Cost {
        let totals = spends.iter().map(|(cost, count)| Cost {
            epsilon: cost.epsilon.saturating_mul(*count),
            delta: cost.delta.saturating_mul(*count),
        });
        totals.fold(Cost::default(), Cost::plus)
    }
}
