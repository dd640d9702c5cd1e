//! A short code for each of some wide numbers, by which most of them are compared without being read.
//!
//! The codes keep the order of the numbers, so only those with the code of a bound have to be looked at (B. Hentschel,
//! M. Kester, S. Idreos, "Column Sketches", SIGMOD 2018; here with steps of equal width). They lie bit by bit, so that
//! many are compared at once (Y. Li, J. Patel, "BitWeaving", SIGMOD 2013).

use std::array::from_fn;

use super::mask::{bits, each_set, is_set};
use crate::prefetch::prefetch;

/// There are four times as many codes as a block has elements, so that mostly none has to be looked at: to wait for one from memory
/// takes about as long as to compare the codes of all.
const CODE_BITS: usize = 14;

/// If more than one of so many numbers has to be looked at, reading all is quicker.
const UNSURE_PART_MAX: usize = 8;

/// So many words of one bit of the codes lie side by side, so that an instruction takes several.
const GROUP_WORDS: usize = 8;

/// A bit for each number of a group.
type Plane = [u64; GROUP_WORDS];

/// See the module.
pub(super) struct Sketch {
    least: i64,
    most: i64,
    /// How many low bits of the distance from the least number are left out.
    shift: u32,
    /// For each group: the highest bit of its codes, the next one, and so on.
    groups: Box<[[Plane; CODE_BITS]]>,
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
            groups: Box::default(),
        };
        let codes = Vec::from_iter(numbers.iter().map(|number| sketch.code(*number)));
        let plane = |codes: &[u16], place: usize| {
            let words = bits(codes, |code| has_bit(*code, place));
            from_fn(|at| words.get(at).copied().unwrap_or_default())
        };
        sketch.groups = codes
            .chunks(64 * GROUP_WORDS)
            .map(|codes| from_fn(|place| plane(codes, place)))
            .collect();
        sketch
    }

    pub const fn bytes(&self) -> usize {
        size_of_val(&*self.groups)
    }

    fn code(&self, number: i64) -> u16 {
        (number.clamp(self.least, self.most).abs_diff(self.least) >> self.shift) as u16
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
        (0..self.groups.len()).for_each(|group| prefetch(&self.groups, group));
        let mut words = vec![u64::MAX; self.groups.len() * GROUP_WORDS];
        if let [last, spare @ ..] = &mut words[numbers.len() / 64..] {
            *last = (1 << (numbers.len() % 64)) - 1;
            spare.fill(0);
        }
        for (word, nulls) in words.iter_mut().zip(nulls) {
            *word &= !nulls;
        }
        let mut looks_left = numbers.len() / UNSURE_PART_MAX;
        let cuts = [
            (least > self.least).then_some((least, 0)),
            (most < self.most).then_some((most, u64::MAX)),
        ];
        for (bound, inverse) in cuts.into_iter().flatten() {
            let code = self.code(bound);
            let zeros = from_fn(|place| u64::from(has_bit(code, place)).wrapping_sub(1));
            let groups = words.as_chunks_mut().0.iter_mut().zip(&self.groups);
            for ((words, planes), numbers) in groups.zip(numbers.chunks(64 * GROUP_WORDS)) {
                let unsure = cut(words, planes, &zeros, inverse);
                if unsure.iter().fold(0, |any, word| any | word) == 0 {
                    continue;
                }
                let looks = unsure.iter().map(|word| word.count_ones() as usize);
                looks_left = looks_left.checked_sub(looks.sum())?;
                each_set(&unsure, 0..numbers.len(), |at| {
                    let is_outside = (numbers[at] < least) | (numbers[at] > most);
                    words[at / 64] &= !(u64::from(is_outside) << (at % 64));
                });
            }
        }
        Some(words)
    }
}

/// Whether a code has the bit at a place, counted from the highest.
const fn has_bit(code: u16, place: usize) -> bool {
    code >> (CODE_BITS - 1 - place) & 1 == 1
}

/// Takes the numbers of a group out of `words` whose code is below that of a bound, or above it if `inverse` has all bits. Returns
/// those left that have the same code. `zeros` has all bits where the code of the bound has none.
#[inline(never)]
fn cut(
    words: &mut Plane,
    planes: &[Plane; CODE_BITS],
    zeros: &[u64; CODE_BITS],
    inverse: u64,
) -> Plane {
    let (mut above, mut same) = ([0; GROUP_WORDS], *words);
    for (plane, zero) in planes.iter().zip(zeros) {
        above = from_fn(|at| above[at] | same[at] & plane[at] & zero);
        same = from_fn(|at| same[at] & (plane[at] ^ zero));
    }
    *words = from_fn(|at| words[at] & (same[at] | above[at] ^ inverse));
    same
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_codes_find_what_the_numbers_do() {
        let nulls = [0b1001, 1 << 63];
        let spread = |count: i64, step: i64, first: i64| -> Vec<i64> {
            let number = |at: i64| first.wrapping_add((at * 37 % count).wrapping_mul(step));
            (0..count).map(number).collect()
        };
        let all = [301, 320, 512, 513, 1_100].into_iter().flat_map(|count| {
            let wide = spread(count, i64::MAX / (count / 2), i64::MIN);
            [
                spread(count, 1, -7),
                spread(count, 1_000_003, 1 << 40),
                wide,
            ]
        });
        for numbers in all {
            let sketch = Sketch::new(&nulls, &numbers);
            let near = numbers
                .iter()
                .step_by(numbers.len() / 13)
                .flat_map(|it| [it.saturating_sub(1), *it]);
            let bounds: Vec<i64> = near.chain([i64::MIN, i64::MAX]).collect();
            for (least, most) in bounds.iter().flat_map(|a| bounds.iter().map(|b| (*a, *b))) {
                let found = sketch.within(&nulls, &numbers, [least, most]).unwrap();
                for (at, number) in numbers.iter().enumerate() {
                    let expected = !is_set(&nulls, at) && (least..=most).contains(number);
                    assert_eq!(is_set(&found, at), expected, "{number} in {least}..={most}");
                }
                assert!(!(numbers.len()..64 * found.len()).any(|at| is_set(&found, at)));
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
