//! An exact sum for numbers that come one by one, as those of a group do.
//!
//! Numbers of similar magnitude are added as whole multiples of one power of two, in 128 bits. Only the others take an expansion.

use super::{ExactSum, power_of_two};

/// The last bit of a number may lie so many places above the unit; that of the first lies halfway.
const PLACES: i16 = 60;

/// After so many numbers that did not fit, the unit is chosen anew: the first was not like the others, or the integer is full.
const MISSES_MAX: u8 = 16;

/// See the module.
#[derive(Clone, Debug, Default)]
pub(crate) struct RunningSum {
    units: i128,
    /// The exponent of their power of two.
    unit: i16,
    /// Whether a number went into them. The sum is not -0.0 then.
    has_units: bool,
    misses: u8,
    others: Option<Box<ExactSum>>,
}

impl RunningSum {
    #[inline]
    pub(crate) fn add(&mut self, number: f64) {
        let bits = number.to_bits().cast_signed();
        let last_bit = (bits >> 52 & 0x7ff) as i16 - 1075;
        if self.units == 0 {
            // Far from subnormal numbers, and from huge ones.
            self.unit = last_bit.clamp(-700, 700) - PLACES / 2;
        }
        let mantissa = (bits & ((1 << 52) - 1) | 1 << 52) * (bits >> 63 | 1);
        let sum = match last_bit - self.unit {
            shift @ 0..PLACES => self.units.checked_add(i128::from(mantissa) << shift),
            _ => (bits == 0).then_some(self.units),
        };
        match sum {
            Some(sum) => (self.units, self.has_units) = (sum, true),
            None => self.add_other(number),
        }
    }

    #[inline(never)]
    fn add_other(&mut self, number: f64) {
        let others = self.others.get_or_insert_default();
        others.add(number);
        self.misses = (self.misses + 1) % MISSES_MAX;
        if self.misses == 0 {
            others.add_units(std::mem::take(&mut self.units), self.unit.into());
        }
    }

    /// Adds a number so many times.
    pub(crate) fn add_times(&mut self, number: f64, times: u64) {
        let product = number * times as f64;
        if times < 1 << f64::MANTISSA_DIGITS && product.is_finite() {
            // What the product has lost by rounding is a float itself.
            let lost = number.mul_add(times as f64, -product);
            self.add(product);
            if lost != 0.0 {
                self.add(lost);
            }
            return;
        }
        let mut power = Self::default();
        power.add(number);
        for bit in 0..u64::BITS - times.leading_zeros() {
            if times >> bit & 1 == 1 {
                self.merge(&power);
            }
            power.merge(&power.clone());
        }
    }

    pub(crate) fn add_all(&mut self, numbers: &[f64]) {
        match numbers.len() < super::BULK_MIN {
            true => numbers.iter().for_each(|number| self.add(*number)),
            false => self.others.get_or_insert_default().add_all(numbers),
        }
    }

    /// Adds the numbers of another sum.
    pub(crate) fn merge(&mut self, other: &Self) {
        let unit = match (self.units, other.units) {
            (0, _) => other.unit,
            (_, 0) => self.unit,
            _ => self.unit.min(other.unit),
        };
        match self
            .units_of(unit)
            .zip(other.units_of(unit))
            .and_then(|(own, more)| own.checked_add(more))
        {
            Some(sum) => (self.units, self.unit) = (sum, unit),
            None => self
                .others
                .get_or_insert_default()
                .add_units(other.units, other.unit.into()),
        }
        self.has_units |= other.has_units;
        if let Some(others) = &other.others {
            self.others.get_or_insert_default().merge(others);
        }
    }

    /// The units as smaller ones, if they fit.
    fn units_of(&self, unit: i16) -> Option<i128> {
        if self.units == 0 {
            return Some(0);
        }
        let shift = u32::try_from(self.unit - unit).ok()?;
        (shift < self.units.unsigned_abs().leading_zeros()).then(|| self.units << shift)
    }

    /// Whether no number was added.
    pub(crate) const fn is_empty(&self) -> bool {
        !self.has_units && self.others.is_none()
    }

    /// Its sum with an integer, rounded once, and then divided by a count.
    #[inline]
    pub(crate) fn quotient(&self, integer: i128, count: u64) -> f64 {
        if self.others.is_none() && integer == 0 {
            // The cast rounds to the nearest, ties to even; the unit changes the exponent alone.
            return self.units as f64 * power_of_two(self.unit.into()) / count as f64;
        }
        let mut sum = self.exact();
        sum.add_integer(integer);
        sum.mean(count)
    }

    /// All of it as an expansion, which can be rounded.
    pub(crate) fn exact(&self) -> ExactSum {
        let mut sum = self.others.as_deref().cloned().unwrap_or_default();
        if self.has_units {
            sum.add(0.0);
            sum.add_units(self.units, self.unit.into());
        }
        sum
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Adds numbers in parts of some length, merges these, and compares every bit with an expansion.
    fn compare(numbers: &[f64], length: usize) {
        let (mut sum, mut expected) = (RunningSum::default(), ExactSum::default());
        for numbers in numbers.chunks(length) {
            let mut part = RunningSum::default();
            numbers.iter().for_each(|number| part.add(*number));
            numbers.iter().for_each(|number| expected.add(*number));
            sum.merge(&part);
        }
        assert_eq!(sum.quotient(0, 1).to_bits(), expected.value().to_bits());
        assert_eq!(sum.quotient(0, 7).to_bits(), expected.mean(7).to_bits());
        let [found, expected] =
            [sum.exact(), expected].map(|sum| (sum.value().to_bits(), sum.canonical_parts()));
        assert_eq!(found, expected, "{:?} by {length}", &numbers[..3]);
    }

    #[test]
    fn sums_are_exact_where_numbers_fill_the_integer_or_miss_it() {
        for (first, least, spread) in [
            (0, 0, 1),
            (-29, 0, 1),
            (0, -40, 90),
            (-670, -700, 60),
            (760, 740, 60),
        ] {
            let others = (0..70_000)
                .map(|at| (f64::from(at).sin() + 0.9) * power_of_two(least + at % spread));
            let numbers = Vec::from_iter([power_of_two(first)].into_iter().chain(others));
            for length in [7, 20_000, usize::MAX] {
                compare(&numbers, length);
            }
        }
    }

    #[test]
    fn zeros_and_extremes_sum_as_in_an_expansion() {
        let all = [
            0.0,
            -0.0,
            1.5,
            -1.5,
            1.5 + f64::EPSILON,
            1e-7,
            5e-324,
            1e200,
            f64::MAX,
            f64::NEG_INFINITY,
            f64::NAN,
        ];
        for at in 0..all.len().pow(3) {
            let numbers = [0, 1, 2].map(|place| all[at / all.len().pow(place) % all.len()]);
            (1..=3).for_each(|length| compare(&numbers, length));
        }
    }
}
