//! The rows of an index in their order, in arrays: each value once, and its elements.
//!
//! A row is a value and eight bytes of its element. No value is the start of another.

use std::ops::Range;

use memchr::memmem::Finder;

use crate::page_cache::arrays::ids::Ids;
use crate::store::key_list::{KeyList, partition};
use crate::store::rows::Key;

/// The value and the element of a row.
pub(super) fn parts(row: &[u8]) -> (&[u8], u64) {
    let parts = row.split_last_chunk();
    parts.map_or((row, 0), |(value, id)| (value, u64::from_be_bytes(*id)))
}

/// See the module. The elements are a `Vec` while rows are added.
#[derive(Default)]
pub(super) struct SortedRows<E = Ids> {
    values: KeyList,
    /// By value, the number of its first row. The bounds on the bytes of a page keep it within 32 bits.
    starts: Vec<u32>,
    pub elements: E,
}

/// Rows that are being added, ascending.
pub(super) type NewRows = SortedRows<Vec<u64>>;

impl NewRows {
    pub fn push(&mut self, row: &[u8]) {
        let (value, element) = parts(row);
        self.begin(value);
        self.elements.push(element);
    }

    /// Adds some of other rows.
    pub fn extend(&mut self, other: &SortedRows, rows: Range<usize>) {
        for (value, rows) in other.by_value(rows, None) {
            self.begin(value);
            other.elements.extend(rows, |id| id, &mut self.elements);
        }
    }

    fn begin(&mut self, value: &[u8]) {
        let last = self.values.len().checked_sub(1);
        if last.is_none_or(|last| self.values.get(last) != value) {
            self.values.push(value);
            self.starts.push(self.elements.len() as u32);
        }
    }

    pub fn bytes(&self) -> usize {
        self.values.size() + 4 * self.starts.len() + 8 * self.elements.len()
    }

    pub fn finish(mut self) -> SortedRows {
        self.values.shrink();
        self.starts.shrink_to_fit();
        SortedRows {
            values: self.values,
            starts: self.starts,
            elements: Ids::new(&self.elements),
        }
    }
}

impl SortedRows {
    pub fn len(&self) -> usize {
        self.elements.len()
    }

    pub fn bytes(&self) -> usize {
        self.values.size() + 4 * self.starts.len() + self.elements.bytes()
    }

    fn start(&self, value: usize) -> usize {
        self.starts
            .get(value)
            .map_or_else(|| self.len(), |start| *start as usize)
    }

    /// The number of the value of a row.
    fn value_of(&self, row: usize) -> usize {
        match self.starts.len() == self.len() {
            true => row,
            false => self.starts.partition_point(|start| *start as usize <= row) - 1,
        }
    }

    pub fn row(&self, at: usize) -> Key {
        let mut row = Key::from(self.values.get(self.value_of(at)));
        row.extend_from_slice_copy(&self.elements.get(at).to_be_bytes());
        row
    }

    /// How many rows are less than some bytes.
    pub fn before(&self, bound: &[u8]) -> usize {
        let value = partition(self.values.len(), |at| {
            let value = self.values.get(at);
            value < &bound[..value.len().min(bound.len())]
        });
        let (start, end) = (self.start(value), self.start(value + 1));
        let element = (start < end).then(|| bound.strip_prefix(self.values.get(value)));
        start
            + element.flatten().map_or(0, |element| {
                partition(end - start, |at| {
                    self.elements.get(start + at).to_be_bytes()[..] < *element
                })
            })
    }

    /// The values of some rows, each with those among them that have it. Values without a part may be left out.
    pub fn by_value(
        &self,
        rows: Range<usize>,
        part: Option<&Finder<'_>>,
    ) -> impl Iterator<Item = (&[u8], Range<usize>)> {
        let mut values = match rows.is_empty() {
            true => 0..0,
            false => self.value_of(rows.start)..self.value_of(rows.end - 1) + 1,
        };
        std::iter::from_fn(move || {
            if let Some(part) = part {
                values.start = self.values.find(values.clone(), part)?;
            }
            let value = values.next()?;
            Some((
                self.values.get(value),
                self.start(value).max(rows.start)..self.start(value + 1).min(rows.end),
            ))
        })
    }
}
