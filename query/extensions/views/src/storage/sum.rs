//! A sum from which values can be taken out again. Its value is that of `sum()` to the last bit.

use std::sync::Arc;

use retrograph_engine::functions::exact_sum::ExactSum;
use retrograph_graph::value::Value;
use retrograph_graph::value::temporal::Duration;

use super::Failure;

const NANOSECONDS_PER_SECOND: i128 = 1_000_000_000;

/// The floats that adding their negation does not take out of a sum.
const SPECIAL: [f64; 4] = [f64::NAN, f64::INFINITY, f64::NEG_INFINITY, -0.0];

#[derive(Default)]
pub(super) struct Sum {
    integers: i128,
    integer_count: i64,
    floats: ExactSum,
    float_count: i64,
    rare: Option<Box<Rare>>,
}

#[derive(Default)]
struct Rare {
    /// How often each of [`SPECIAL`] occurs.
    special_counts: [i64; 4],
    duration_count: i64,
    months: i128,
    days: i128,
    nanoseconds: i128,
}

impl Sum {
    /// Adds a value, or takes it out if `sign` is -1.
    pub fn add(&mut self, value: &Value, sign: i64) -> Result<(), Failure> {
        let signed = |number: i128| i128::from(sign) * number;
        match value {
            Value::Null => {}
            Value::Int(number) => {
                self.integers += signed((*number).into());
                self.integer_count += sign;
            }
            Value::Float(number) => match SPECIAL
                .iter()
                .position(|it| it.to_bits() == number.to_bits() || (it.is_nan() && number.is_nan()))
            {
                Some(at) => self.rare.get_or_insert_default().special_counts[at] += sign,
                None => {
                    self.floats.add(if sign < 0 { -number } else { *number });
                    self.float_count += sign;
                }
            },
            Value::Duration(duration) => {
                let rare = self.rare.get_or_insert_default();
                rare.duration_count += sign;
                rare.months += signed(duration.months.into());
                rare.days += signed(duration.days.into());
                rare.nanoseconds += signed(
                    i128::from(duration.seconds) * NANOSECONDS_PER_SECOND
                        + i128::from(duration.nanoseconds),
                );
            }
            _ => {
                return Err(Failure::Sum(
                    "has a value that is neither a number nor a duration",
                ));
            }
        }
        Ok(())
    }

    /// The sum; null if it has no values.
    pub fn value(&self) -> Result<Value, Failure> {
        let narrow = |number: i128| i64::try_from(number).map_err(|_| Failure::Sum("overflows"));
        Ok(
            match (
                self.exact(),
                self.rare.as_deref().filter(|rare| rare.duration_count > 0),
            ) {
                (None, Some(rare)) if self.integer_count == 0 => {
                    Value::Duration(Arc::new(Duration {
                        months: narrow(rare.months)?,
                        days: narrow(rare.days)?,
                        seconds: narrow(rare.nanoseconds.div_euclid(NANOSECONDS_PER_SECOND))?,
                        nanoseconds: rare.nanoseconds.rem_euclid(NANOSECONDS_PER_SECOND) as i32,
                    }))
                }
                (_, Some(_)) => return Err(Failure::Sum("has both numbers and durations")),
                (Some(exact), None) => Value::Float(exact.value()),
                (None, None) if self.integer_count == 0 => Value::Null,
                (None, None) => Value::Int(narrow(self.integers)?),
            },
        )
    }

    /// The floats that have to be added to the [value](Self::value) to give the exact sum; `None` if finite values overflow.
    pub fn remainders(&self) -> Option<Vec<f64>> {
        let is_finite = self.rare.as_ref().is_none_or(|rare| {
            SPECIAL
                .iter()
                .zip(rare.special_counts)
                .all(|(it, count)| it.is_finite() || count == 0)
        });
        let Some(mut rest) = self.exact().filter(|_| is_finite) else {
            return Some(Vec::new());
        };
        let mut parts = Vec::new();
        loop {
            let part = Some(rest.value()).filter(|part| part.is_finite())?;
            if part == 0.0 {
                return Some(parts.into_iter().skip(1).collect());
            }
            rest.add(-part);
            parts.push(part);
        }
    }

    /// The sum of all numbers, if any of them is a float.
    fn exact(&self) -> Option<ExactSum> {
        let counts = self
            .rare
            .as_ref()
            .map_or([0; 4], |rare| rare.special_counts);
        if self.float_count == 0 && counts == [0; 4] {
            return None;
        }
        let mut sum = if self.float_count > 0 {
            self.floats.clone()
        } else {
            ExactSum::default()
        };
        SPECIAL
            .iter()
            .zip(counts)
            .filter(|(_, count)| *count > 0)
            .for_each(|(special, _)| sum.add(*special));
        sum.add_integer(self.integers);
        Some(sum)
    }
}
