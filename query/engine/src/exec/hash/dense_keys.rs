//! The rows of a batch that have identical values, found without hashing.
//!
//! Booleans, codes of a dictionary, and integers or dates that lie close together are the digits of a number. Where there are
//! fewer such numbers than rows, an array tells the first row with each. Functions and lookups of groups are done for those alone.

use smallvec::SmallVec;

use crate::exec::vector::{Nulls, Vector, are_short_texts};

/// Fewer rows are not worth a look.
const ROWS_MIN: usize = 16;

/// See the module.
pub(crate) struct Alike {
    /// The first row with each combination of values, ascending.
    pub(crate) firsts: Vec<u32>,
    /// For each row the place of the first like it.
    places: Vec<u32>,
}

/// A column as digits from 0 on, of which the last stands for null.
struct Digits<'v> {
    count: u32,
    of: Source<'v>,
    nulls: &'v Nulls,
}

enum Source<'v> {
    Truths(&'v [bool]),
    Codes(&'v [u32]),
    /// With the least of them.
    Numbers(&'v [i64], i64),
}

impl<'v> Digits<'v> {
    /// Those of a column, if it takes so many at most.
    fn of(column: &'v Vector, most: usize) -> Option<Self> {
        let (count, of, nulls) = match column {
            Vector::Bool { values, nulls } => (2, Source::Truths(values), nulls),
            Vector::Dictionary { codes, values } => (values.len(), Source::Codes(codes), &None),
            Vector::Int { values, nulls } | Vector::Temporal { values, nulls, .. } => {
                let (least, count) = span(values, most)?;
                (count, Source::Numbers(values, least), nulls)
            }
            _ => return None,
        };
        (count < most).then_some(Self {
            count: count as u32 + 1,
            of,
            nulls,
        })
    }

    /// Gives the number of each row one more digit.
    fn append_to(&self, numbers: &mut [u32]) {
        match self.of {
            Source::Truths(truths) => self.append(truths, u32::from, numbers),
            Source::Codes(codes) => self.append(codes, |code| code.min(self.count - 1), numbers),
            Source::Numbers(values, least) => {
                self.append(values, |value| value.wrapping_sub(least) as u32, numbers)
            }
        }
    }

    fn append<T: Copy>(&self, values: &[T], digit: impl Fn(T) -> u32, numbers: &mut [u32]) {
        let (rows, count) = (numbers.iter_mut().zip(values), self.count);
        match self.nulls {
            None => rows.for_each(|(number, value)| *number = *number * count + digit(*value)),
            Some(nulls) => rows.zip(nulls).for_each(|((number, value), is_null)| {
                *number = *number * count + digit(*value).max(u32::from(*is_null) * (count - 1));
            }),
        }
    }
}

/// The least of some numbers, and how many there are from it to the greatest, if no more than `most`.
fn span(numbers: &[i64], most: usize) -> Option<(i64, usize)> {
    let (first, last) = (*numbers.first()?, *numbers.last()?);
    let (mut least, mut greatest) = (first.min(last), first.max(last));
    for some in numbers.chunks(64) {
        for number in some {
            (least, greatest) = (least.min(*number), greatest.max(*number));
        }
        if greatest.abs_diff(least) >= most as u64 {
            return None;
        }
    }
    Some((least, greatest.abs_diff(least) as usize + 1))
}

impl Alike {
    /// Those of some columns, if there are `share` rows or more for each combination that they may have.
    #[inline]
    pub(crate) fn of<'v>(
        columns: impl IntoIterator<Item = &'v Vector>,
        rows: usize,
        share: usize,
    ) -> Option<Self> {
        if rows < ROWS_MIN {
            return None;
        }
        let (mut all, mut combinations) = (SmallVec::<Digits<'_>, 4>::new(), 1);
        for column in columns {
            if !matches!(column, Vector::Constant(_) | Vector::Absent) {
                let digits = Digits::of(column, rows / share / combinations)?;
                combinations *= digits.count as usize;
                all.push(digits);
            }
        }
        Some(Self::of_digits(&all, rows, combinations))
    }

    fn of_digits(all: &[Digits<'_>], rows: usize, combinations: usize) -> Self {
        let (mut firsts, mut places) = (Vec::with_capacity(combinations), vec![0; rows]);
        all.iter().for_each(|digits| digits.append_to(&mut places));
        let mut known = vec![u32::MAX; combinations];
        for (row, number) in (0..).zip(&mut places) {
            let place = &mut known[*number as usize];
            if *place == u32::MAX {
                *place = firsts.len() as u32;
                firsts.push(row);
            }
            *number = *place;
        }
        Self { firsts, places }
    }

    /// The numbers of all rows, from those of the firsts.
    pub(crate) fn numbers(mut self, of_firsts: &[u32]) -> Vec<u32> {
        for place in &mut self.places {
            *place = of_firsts[*place as usize];
        }
        self.places
    }

    /// The values of all rows, likewise. Short strings stay a dictionary, for the next function.
    pub(crate) fn values(self, of_firsts: Vector) -> Vector {
        match of_firsts {
            Vector::Any(values) if are_short_texts(&values) => Vector::Dictionary {
                codes: self.places,
                values: values.into(),
            },
            // Whoever holds rows back is charged for a constant once.
            Vector::Constant(only) => self.values(Vector::from_values(vec![only])),
            others => others.gather(&self.places),
        }
    }
}
