//! The value of the first row of each group, be it null. Groups are numbered as they appear, so these values come in their order.

use retrograph_graph::value::Value;

use crate::exec::growing_vector::Column;
use crate::exec::vector::Vector;

/// See the module.
#[derive(Default)]
pub(super) struct Firsts {
    values: Column,
    /// One more than there are values, while the only group has no row.
    groups: usize,
}

impl Firsts {
    /// Has so many groups from now on: none, or no fewer than before.
    pub(super) fn resize(&mut self, groups: usize) {
        self.groups = groups;
        if groups == 0 {
            self.values = Column::default();
        }
    }

    /// Of some rows that are in these groups, those that are the first of theirs.
    pub(super) fn new_rows(&self, groups: impl ExactSizeIterator<Item = usize>) -> Vec<u32> {
        // Which they are cannot be foreseen, so nothing branches on it.
        let (known, mut rows, mut count) = (self.values.len(), vec![0; groups.len()], 0);
        for (row, group) in (0..).zip(groups) {
            rows[count] = row;
            count += usize::from(group == known + count);
        }
        rows.truncate(count);
        rows
    }

    /// Takes the values of [new rows](Self::new_rows); returns their bytes.
    pub(super) fn add(&mut self, values: &Vector, rows: &[u32]) -> usize {
        let known = self.values.len();
        self.values.extend(values, rows);
        self.values.bytes_from(known, |_, _| false)
    }

    /// Takes the values of later rows, whose groups have these numbers here.
    pub(super) fn merge(&mut self, other: &Self, numbers: impl ExactSizeIterator<Item = usize>) {
        let rows = self.new_rows(numbers.take(other.values.len()));
        self.add(other.values.vector(), &rows);
    }

    /// Takes out the value of each group.
    pub(super) fn finish(&mut self) -> Column {
        (self.values.len()..self.groups).for_each(|_| self.values.push(Value::Null));
        std::mem::take(&mut self.values)
    }
}
