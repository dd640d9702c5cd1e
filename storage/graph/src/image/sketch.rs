//! A byte for each of some wide numbers, by which most of them are compared without being read.
//!
//! The bytes keep the order of the numbers, so only those with the byte of a bound have to be looked at (B. Hentschel,
//! M. Kester, S. Idreos, "Column Sketches", SIGMOD 2018; here with steps of equal width).

use smallvec::SmallVec;

use super::mask::{bits_but, each_set, is_set};

/// If more than one of so many numbers has to be looked at, reading all is quicker.
const UNSURE_PART_MAX: usize = 8;

/// See the module.
pub(super) struct Sketch {
    least: i64,
    most: i64,
    /// How many low bits of the distance from the least number are left out.
    shift: u32,
    heads: Box<[u8]>,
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
            shift: (u64::BITS - u8::BITS).saturating_sub(most.abs_diff(least).leading_zeros()),
            heads: Box::default(),
        };
        sketch.heads = numbers.iter().map(|number| sketch.head(*number)).collect();
        sketch
    }

    pub const fn bytes(&self) -> usize {
        self.heads.len()
    }

    fn head(&self, number: i64) -> u8 {
        (number.clamp(self.least, self.most).abs_diff(self.least) >> self.shift) as u8
    }

    /// A bit for each number that is not null and lies between two; `None` if the bytes tell too little.
    pub fn within(
        &self,
        nulls: &[u64],
        numbers: &[i64],
        [least, most]: [i64; 2],
    ) -> Option<Vec<u64>> {
        if least > self.most || most < self.least {
            return Some(Vec::new());
        }
        let (low, high) = (self.head(least), self.head(most));
        let (cuts_low, cuts_high) = (least > self.least, most < self.most);
        let unsure = bits_but(nulls, &self.heads, |head| {
            cuts_low & (*head == low) | cuts_high & (*head == high)
        });
        // Listed first, so that the processor waits for the memory of all at once.
        let mut places = SmallVec::<[usize; 64]>::new();
        each_set(&unsure, 0..numbers.len(), |at| places.push(at));
        if places.len() * UNSURE_PART_MAX > numbers.len() {
            return None;
        }
        let mut words = bits_but(nulls, &self.heads, |head| (low <= *head) & (*head <= high));
        for at in places {
            let is_outside = (numbers[at] < least) | (numbers[at] > most);
            words[at / 64] &= !(u64::from(is_outside) << (at % 64));
        }
        Some(words)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_bytes_find_what_the_numbers_do() {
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
