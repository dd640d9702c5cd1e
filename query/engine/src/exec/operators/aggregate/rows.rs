//! The rows that an aggregate is given.

use std::borrow::Cow;

use crate::exec::vector::{Nulls, Vector, is_null_at};

/// The arguments of an aggregate for some rows, and their groups.
#[derive(Clone, Copy)]
pub(super) struct Rows<'r> {
    pub(super) count: usize,
    pub(super) argument: &'r Vector,
    /// The fraction of a percentile, or the weight of a row of a sum.
    pub(super) second: Option<&'r Vector>,
    /// None where there is only one.
    pub(super) groups: Option<&'r [u32]>,
}

impl Rows<'_> {
    #[inline]
    pub(super) fn group(self, row: usize) -> usize {
        self.groups.map_or(0, |groups| groups[row] as usize)
    }

    /// Each row whose argument is not null, with its group.
    pub(super) fn known(self) -> impl Iterator<Item = (usize, usize)> {
        (0..self.count)
            .filter(move |row| !self.argument.is_null(*row))
            .map(move |row| (row, self.group(row)))
    }

    /// Each value of a flat argument that is not null, with its group.
    #[inline]
    pub(super) fn flat<T: Copy>(
        self,
        values: &[T],
        nulls: &Nulls,
    ) -> impl DoubleEndedIterator<Item = (T, usize)> {
        let known = values
            .iter()
            .enumerate()
            .filter(|(row, _)| !is_null_at(nulls, *row));
        known.map(move |(row, value)| (*value, self.group(row)))
    }
}

/// The values that are not null; aggregates ignore null.
pub(super) fn without_nulls<'v, T: Copy>(values: &'v [T], nulls: &Nulls) -> Cow<'v, [T]> {
    match nulls {
        None => Cow::Borrowed(values),
        Some(nulls) => Cow::Owned(
            values
                .iter()
                .zip(nulls)
                .filter(|(_, is_null)| !**is_null)
                .map(|(v, _)| *v)
                .collect(),
        ),
    }
}
