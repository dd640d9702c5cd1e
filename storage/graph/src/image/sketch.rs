//! A short code for each of some wide numbers, by which most of them are compared without being read.
//!
//! The codes keep the order of the numbers, so only those with the code of a bound have to be looked at (B. Hentschel,
//! M. Kester, S. Idreos, "Column Sketches", SIGMOD 2018; here with steps of equal width). They lie bit by bit, so that
//! 64 are compared at once (Y. Li, J. Patel, "BitWeaving", SIGMOD 2013).

use std::array::from_fn;

use super::mask::{bits, each_set, is_set};

/// There are as many codes as a block has elements.
const CODE_BITS: usize = 12;

/// If more than one of so many numbers has to be looked at, reading all is quicker.
const UNSURE_PART_MAX: usize = 8;

/// See the module.
pub(super) struct Sketch {
    least: i64,
    most: i64,
    /// How many low bits of the distance from the least number are left out.
    shift: u32,
    /// For each 64 numbers: the lowest bit of their codes, the next one, and so on.
    planes: Box<[[u64; CODE_BITS]]>,
}

impl Sketch {
    /// Of the numbers whose bit in `nulls` is not set.
    pub fn new(nulls: &[u64], numbers: &[i64]) -> Self {
        let known = (0..).zip(numbers).filter(|(at, _)| !is_set(nulls, *at));
        let (least, most) = known.fold((i64::MAX, i64::MIN), |(least, most), (_, number)| {
            (least.min(*number), most.max(*number))
        });
        let mut sketch = Self {
            least: least.min(most),
            most,
            shift: (u64::BITS - CODE_BITS as u32)
                .saturating_sub(most.abs_diff(least).leading_zeros()),
            planes: Box::default(),
        };
        let codes = Vec::from_iter(numbers.iter().map(|number| sketch.code(*number)));
        let planes: [_; CODE_BITS] = from_fn(|bit| bits(&codes, |code| code >> bit & 1 == 1));
        sketch.planes = (0..planes[0].len())
            .map(|word| from_fn(|bit| planes[bit][word]))
            .collect();
        sketch
    }

    pub const fn bytes(&self) -> usize {
        size_of_val(&*self.planes)
    }

    fn code(&self, number: i64) -> u16 {
        (number.clamp(self.least, self.most).abs_diff(self.least) >> self.shift) as u16
    }

    /// For each 64 numbers: those whose code is above that of a bound, and those whose code is the same.
    fn compared(&self, bound: i64) -> impl Iterator<Item = (u64, u64)> {
        let code = self.code(bound);
        let zeros: [u64; CODE_BITS] = from_fn(|bit| u64::from(code >> bit & 1).wrapping_sub(1));
        self.planes.iter().map(move |planes| {
            let (mut above, mut same) = (0, u64::MAX);
            for bit in (0..CODE_BITS).rev() {
                above |= same & planes[bit] & zeros[bit];
                same &= planes[bit] ^ zeros[bit];
            }
            (above, same)
        })
    }

    /// A bit for each number that is not null and lies between two; `None` if the codes tell too little.
    pub fn within(
        &self,
        nulls: &[u64],
        numbers: &[i64],
        [least, most]: [i64; 2],
    ) -> Option<Vec<u64>> {
        if least > self.most || most < self.least {
            return Some(Vec::new());
        }
        let mut words = vec![u64::MAX; self.planes.len()];
        *words.last_mut()? >>= 64 * self.planes.len() - numbers.len();
        for (word, nulls) in words.iter_mut().zip(nulls) {
            *word &= !nulls;
        }
        let mut looks_left = numbers.len() / UNSURE_PART_MAX;
        let cuts = [
            (least > self.least).then_some((least, 0)),
            (most < self.most).then_some((most, u64::MAX)),
        ];
        for (bound, inverse) in cuts.into_iter().flatten() {
            for (at, (word, (above, same))) in
                words.iter_mut().zip(self.compared(bound)).enumerate()
            {
                *word &= same | above ^ inverse;
                let unsure = *word & same;
                if unsure != 0 {
                    looks_left = looks_left.checked_sub(unsure.count_ones() as usize)?;
                    each_set(&[unsure], 0..64, |bit| {
                        let number = numbers[64 * at + bit];
                        *word &= !(u64::from((number < least) | (number > most)) << bit);
                    });
                }
            }
        }
        Some(words)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_codes_find_what_the_numbers_do() {
        let nulls = [0b1001, 1 << 63];
        let spread = |step: i64, first: i64| -> Vec<i64> {
            let number = |at: i64| first.wrapping_add((at * 37 % 301).wrapping_mul(step));
            (0..301).map(number).collect()
        };
        let wide = spread(i64::MAX / 150, i64::MIN);
        for numbers in [spread(1, -7), spread(1_000_003, 1 << 40), wide] {
            let sketch = Sketch::new(&nulls, &numbers);
            let near = numbers
                .iter()
                .step_by(23)
                .flat_map(|it| [it.saturating_sub(1), *it]);
            let bounds: Vec<i64> = near.chain([i64::MIN, i64::MAX]).collect();
            for (least, most) in bounds.iter().flat_map(|a| bounds.iter().map(|b| (*a, *b))) {
                let found = sketch.within(&nulls, &numbers, [least, most]).unwrap();
                for (at, number) in numbers.iter().enumerate() {
                    let expected = !is_set(&nulls, at) && (least..=most).contains(number);
                    assert_eq!(is_set(&found, at), expected, "{number} in {least}..={most}");
                }
            }
        }
    }

    #[test]
    fn numbers_that_crowd_beside_a_far_one_are_left_to_be_read() {
        let numbers: Vec<i64> = (0..100).chain([i64::MAX]).collect();
        assert_eq!(
            Sketch::new(&[], &numbers).within(&[], &numbers, [5, 9]),
            None
        );
    }
}
