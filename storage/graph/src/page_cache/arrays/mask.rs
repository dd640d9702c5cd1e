//! Sets of the elements of one block, a bit for each.

use std::ops::{BitAndAssign, BitOrAssign, Not, Range};

use crate::store::blocks::BLOCK_IDS;

const WORDS: usize = BLOCK_IDS as usize / 64;

/// A word with so many bits is read by their runs.
const DENSE_MIN: usize = 61;

/// Some elements of a block, by their numbers within it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Mask([u64; WORDS]);

impl Default for Mask {
    fn default() -> Self {
        Self([0; WORDS])
    }
}

impl Mask {
    /// The set of the first `count` bits of some words.
    pub fn of(words: &[u64], count: usize) -> Self {
        let mut mask = Self::default();
        for (own, word) in mask.0.iter_mut().zip(words) {
            *own = *word;
        }
        mask.set_all(count..BLOCK_IDS as usize, false);
        mask
    }

    #[inline]
    pub fn contains(&self, local: usize) -> bool {
        is_set(&self.0, local)
    }

    #[inline]
    pub fn set(&mut self, local: usize, is_in: bool) {
        let word = &mut self.0[local / 64];
        *word = *word & !(1 << (local % 64)) | u64::from(is_in) << (local % 64);
    }

    pub fn set_all(&mut self, locals: Range<usize>, is_in: bool) {
        let mut next = locals.start;
        while next < locals.end {
            let end = locals.end.min((next / 64 + 1) * 64);
            let bits = u64::MAX >> (64 - (end - next)) << (next % 64);
            match is_in {
                true => self.0[next / 64] |= bits,
                false => self.0[next / 64] &= !bits,
            }
            next = end;
        }
    }

    /// Takes out the numbers below one.
    pub fn without_first(mut self, count: u64) -> Self {
        self.set_all(0..count as usize, false);
        self
    }

    /// From the least number to behind the greatest, if there is one.
    pub fn bounds(&self) -> Option<Range<usize>> {
        let first = self.0.iter().position(|word| *word != 0)?;
        let last = self.0.iter().rposition(|word| *word != 0)?;
        let start = first * 64 + self.0[first].trailing_zeros() as usize;
        Some(start..(last + 1) * 64 - self.0[last].leading_zeros() as usize)
    }

    /// The ranges of numbers that follow one another, unless they are more than so many.
    pub fn runs(&self, count_max: usize) -> Option<Vec<Range<usize>>> {
        let (mut runs, mut start, mut before) = (Vec::with_capacity(count_max), None, 0);
        for (at, word) in self.0.iter().chain(&[0]).enumerate() {
            // The bits that differ from the one below.
            let mut edges = word ^ (word << 1 | before >> 63);
            before = *word;
            while edges != 0 {
                let edge = at * 64 + edges.trailing_zeros() as usize;
                edges &= edges - 1;
                match start.take() {
                    Some(start) => runs.push(start..edge),
                    None if runs.len() == count_max => return None,
                    None => start = Some(edge),
                }
            }
        }
        Some(runs)
    }

    pub const fn words_mut(&mut self) -> &mut [u64] {
        &mut self.0
    }

    pub const fn words(&self) -> &[u64] {
        &self.0
    }

    pub fn is_empty(&self) -> bool {
        self.0.iter().all(|word| *word == 0)
    }

    pub fn count(&self) -> usize {
        self.0.iter().map(|word| word.count_ones() as usize).sum()
    }

    /// Visits the numbers, ascending, until `visit` returns false. Returns whether it came to the end.
    #[inline]
    pub fn all(&self, mut visit: impl FnMut(usize) -> bool) -> bool {
        for (at, word) in self.0.iter().enumerate() {
            let mut word = *word;
            while word != 0 {
                if !visit(at * 64 + word.trailing_zeros() as usize) {
                    return false;
                }
                word &= word - 1;
            }
        }
        true
    }

    /// The numbers, ascending.
    pub fn into_locals(self) -> impl Iterator<Item = usize> {
        (0..).step_by(64).zip(self.0).flat_map(|(first, mut word)| {
            (0..word.count_ones()).map(move |_| {
                let local = first + word.trailing_zeros() as usize;
                word &= word - 1;
                local
            })
        })
    }

    /// The sum of the integers that stand at its numbers.
    pub fn sum<T: Copy + Into<i64>>(&self, values: &[T]) -> i128 {
        let mut sum = 0;
        for (word, values) in self.0.iter().zip(values.chunks(64)) {
            let wide = |value: &T| -> i64 { (*value).into() };
            let all = || match size_of::<T>() {
                // The narrower the sum, the more of them the processor adds at a time.
                1 => values.iter().map(|it| wide(it) as i16).sum::<i16>().into(),
                2 => values.iter().map(|it| wide(it) as i32).sum::<i32>().into(),
                4 => values.iter().map(wide).sum::<i64>().into(),
                _ => values.iter().map(|it| i128::from(wide(it))).sum::<i128>(),
            };
            let some = |mut word: u64| {
                let mut part = 0;
                while word != 0 {
                    part += i128::from(wide(&values[word.trailing_zeros() as usize]));
                    word &= word - 1;
                }
                part
            };
            sum += match *word {
                u64::MAX => all(),
                word if values.len() == 64 && word.count_zeros() < 24 => all() - some(!word),
                word => some(word),
            };
        }
        sum
    }

    /// Takes out the numbers whose bits are set in some words.
    pub fn remove(&mut self, words: &[u64]) {
        for (own, word) in self.0.iter_mut().zip(words) {
            *own &= !word;
        }
    }

    /// Appends what `make` makes of the first `limit` numbers.
    #[inline]
    pub fn extend<T: Copy>(&self, limit: usize, make: impl Fn(usize) -> T, out: &mut Vec<T>) {
        let mut left = limit.min(self.count());
        out.reserve(left);
        for (at, word) in self.0.iter().enumerate() {
            let count = left.min(word.count_ones() as usize);
            if left == 0 {
                return;
            }
            left -= count;
            if count == 64 {
                out.extend((at * 64..at * 64 + 64).map(&make));
                continue;
            }
            let mut word = *word;
            if count >= DENSE_MIN && count == word.count_ones() as usize {
                while word != 0 {
                    let start = word.trailing_zeros() as usize;
                    let end = start + (word >> start).trailing_ones() as usize;
                    out.extend((at * 64 + start..at * 64 + end).map(&make));
                    word &= word.wrapping_add(1 << start);
                }
                continue;
            }
            out.extend((0..count).map(|_| {
                let local = at * 64 + word.trailing_zeros() as usize;
                word &= word - 1;
                make(local)
            }));
        }
    }
}

impl BitAndAssign<&Self> for Mask {
    fn bitand_assign(&mut self, other: &Self) {
        for (own, other) in self.0.iter_mut().zip(&other.0) {
            *own &= other;
        }
    }
}

impl BitOrAssign<&Self> for Mask {
    fn bitor_assign(&mut self, other: &Self) {
        for (own, other) in self.0.iter_mut().zip(&other.0) {
            *own |= other;
        }
    }
}

impl Not for Mask {
    type Output = Self;

    fn not(self) -> Self {
        Self(self.0.map(|word| !word))
    }
}

/// Whether a bit of some words is set; those behind them are not.
#[inline]
pub(crate) fn is_set(words: &[u64], bit: usize) -> bool {
    let word = words.get(bit / 64);
    word.is_some_and(|word| word >> (bit % 64) & 1 == 1)
}

/// Visits the bits of a range that are set.
#[inline]
pub(crate) fn each_set(words: &[u64], bits: Range<usize>, mut visit: impl FnMut(usize)) {
    let within = words.iter().enumerate().take(bits.end.div_ceil(64));
    for (at, word) in within.skip(bits.start / 64) {
        let mut word = *word;
        while word != 0 {
            let bit = at * 64 + word.trailing_zeros() as usize;
            if bits.contains(&bit) {
                visit(bit);
            }
            word &= word - 1;
        }
    }
}

/// A bit for each value: whether it passes a test.
#[inline]
pub(crate) fn bits<T>(values: &[T], passes: impl Fn(&T) -> bool) -> Vec<u64> {
    bits_but(&[], values, passes)
}

/// The same, but for those whose bit is set in `left_out`.
#[inline]
pub(super) fn bits_but<T>(left_out: &[u64], values: &[T], passes: impl Fn(&T) -> bool) -> Vec<u64> {
    let (whole, rest) = values.as_chunks::<64>();
    let kept = |at: usize| !left_out.get(at).copied().unwrap_or_default();
    let mut words = Vec::with_capacity(whole.len() + 1);
    words.extend(
        (0..)
            .zip(whole)
            .map(|(at, values)| word(values, &passes) & kept(at)),
    );
    words.extend((!rest.is_empty()).then(|| word(rest, &passes) & kept(whole.len())));
    words
}

/// The bits of up to 64 values, in the way that the processor makes most of at a time.
#[inline]
fn word<T>(values: &[T], passes: impl Fn(&T) -> bool) -> u64 {
    if size_of::<T>() >= size_of::<u64>() {
        let bits = values.iter().enumerate();
        return bits.fold(0, |word, (at, value)| word | u64::from(passes(value)) << at);
    }
    let mut bytes = [0_u8; 64];
    for (byte, value) in bytes.iter_mut().zip(values) {
        *byte = u8::from(passes(value));
    }
    // One product gathers eight of them.
    let eights = bytes.as_chunks::<8>().0.iter().enumerate();
    eights.fold(0, |word, (at, eight)| {
        let bits = u64::from_le_bytes(*eight).wrapping_mul(0x0102_0408_1020_4080) >> 56;
        word | bits << (8 * at)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wide_integers_are_added_up_exactly() {
        let values = Vec::from_iter((0..200).map(|at| [i64::MIN, -1, i64::MAX, i64::MAX][at % 4]));
        for gap in [3, 50, 1_000] {
            let is_in = |at: &usize| at % gap != 2;
            let mask = Mask::of(&bits(&Vec::from_iter(0..200), is_in), 200);
            let expected = (0..200).filter(is_in).map(|at| i128::from(values[at]));
            assert_eq!(mask.sum(&values), expected.sum());
        }
    }

    #[test]
    fn every_way_to_read_a_mask_says_what_was_put_in() {
        let is_in = |local: &usize| {
            local.is_multiple_of(3) || (128..400).contains(local) && !local.is_multiple_of(32)
        };
        let locals: Vec<usize> = (0..5_000).collect();
        for count in [0, 1, 63, 64, 65, 1_000, 4_096] {
            let mut mask = Mask::of(&bits(&locals, is_in), count);
            mask.set_all(60..70, false);
            mask.set_all(4_090..4_096, true);
            mask.set(7, true);
            let expected: Vec<usize> = (0..4_096)
                .filter(|local| match local {
                    60..70 => false,
                    7 | 4_090.. => true,
                    _ => *local < count && is_in(local),
                })
                .collect();
            assert_eq!(mask.count(), expected.len());
            let contained = (0..4_096).filter(|local| mask.contains(*local));
            assert!(contained.eq(expected.iter().copied()));
            let runs = mask.runs(expected.len()).unwrap();
            assert!(mask.runs(runs.len() - 1).is_none());
            assert!(runs.is_sorted_by(|run, next| run.end < next.start));
            assert!(runs.into_iter().flatten().eq(expected.iter().copied()));
            let mut next = expected.iter();
            assert!(mask.all(|local| next.next() == Some(&local)) && next.next().is_none());
            for limit in [0, 1, 100, usize::MAX] {
                let mut found = Vec::new();
                mask.extend(limit, |local| local, &mut found);
                assert!(found.iter().eq(expected.iter().take(limit)));
            }
        }
    }
}
