//! Batches: rows in columns.

use std::ops::Range;

use retrograph_graph::value::Value;

use super::live_slots::Live;
use super::vector::Vector;
use crate::plan::Slot;

/// The number of rows of a full batch.
pub(crate) const BATCH_ROWS_MAX: usize = 2048;
/// The number of rows of the first batch of a source, so that a LIMIT above it wastes little.
pub(crate) const BATCH_ROWS_FIRST: usize = 32;

/// A batch that needs room for a column takes that for so many: most steps add some.
const COLUMNS_SPARE: usize = 8;

/// Which columns of a batch are wanted.
pub(crate) trait Wanted {
    fn has(&self, slot: Slot) -> bool;
}

/// All columns.
pub(crate) struct All;

impl Wanted for All {
    fn has(&self, _: Slot) -> bool {
        true
    }
}

impl Wanted for Live {
    #[inline]
    fn has(&self, slot: Slot) -> bool {
        self.contains(&slot)
    }
}

impl<T: AsRef<[Slot]> + ?Sized> Wanted for T {
    fn has(&self, slot: Slot) -> bool {
        self.as_ref().contains(&slot)
    }
}

/// Rows on their way through a pipeline.
#[derive(Clone, Debug, Default)]
pub(crate) struct Batch {
    /// The slots that have values, ascending. So a step pays for the variables that it is given, not for all of its plan.
    columns: Vec<(Slot, Vector)>,
    /// The number of rows.
    pub(crate) rows: usize,
    /// In a nested pipeline: for each row, the row of the enclosing step that it belongs to.
    /// Ascending.
    pub(crate) tags: Option<Vec<u32>>,
}

impl Batch {
    /// One row with no variables.
    pub(crate) const fn unit() -> Self {
        Self::of_rows(1)
    }

    /// So many rows with no variables.
    pub(crate) const fn of_rows(rows: usize) -> Self {
        Self {
            columns: Vec::new(),
            rows,
            tags: None,
        }
    }

    /// How many columns it has.
    pub(crate) const fn width(&self) -> usize {
        self.columns.len()
    }

    #[inline]
    fn place(&self, slot: Slot) -> Result<usize, usize> {
        self.columns.binary_search_by_key(&slot, |(own, _)| *own)
    }

    /// The column of a slot.
    #[inline]
    pub(crate) fn column(&self, slot: Slot) -> &Vector {
        static ABSENT: Vector = Vector::Absent;
        self.place(slot).map_or(&ABSENT, |at| &self.columns[at].1)
    }

    /// The wanted columns, by their slots.
    pub(crate) fn columns(
        &self,
        wanted: &(impl Wanted + ?Sized),
    ) -> impl Iterator<Item = &(Slot, Vector)> {
        self.columns.iter().filter(|(slot, _)| wanted.has(*slot))
    }

    /// Replaces the column of a slot.
    pub(crate) fn set(&mut self, slot: Slot, vector: Vector) {
        match (self.place(slot), vector) {
            (Ok(at), Vector::Absent) => _ = self.columns.remove(at),
            (Err(_), Vector::Absent) => {}
            (Ok(at), vector) => self.columns[at].1 = vector,
            (Err(at), vector) => {
                if self.columns.len() == self.columns.capacity() {
                    self.columns.reserve(COLUMNS_SPARE);
                }
                self.columns.insert(at, (slot, vector));
            }
        }
    }

    /// Takes the column of a slot out.
    pub(crate) fn take(&mut self, slot: Slot) -> Vector {
        let place = self.place(slot);
        place.map_or(Vector::Absent, |at| std::mem::take(&mut self.columns[at].1))
    }

    /// The value of a slot in a row.
    pub(crate) fn get(&self, slot: Slot, row: usize) -> Value {
        self.column(slot).get(row)
    }

    /// What `make` makes of the wanted columns, with room for those of the next steps.
    #[inline]
    fn map_columns(
        &self,
        wanted: &(impl Wanted + ?Sized),
        make: impl Fn(&Vector) -> Vector,
    ) -> Vec<(Slot, Vector)> {
        let mut columns = Vec::new();
        for (slot, column) in self.columns(wanted) {
            if columns.is_empty() {
                columns = Vec::with_capacity(COLUMNS_SPARE);
            }
            columns.push((*slot, make(column)));
        }
        columns
    }

    /// The batch of these rows in this order, with the wanted columns.
    pub(crate) fn gather(&self, rows: &[u32], wanted: &(impl Wanted + ?Sized)) -> Self {
        let tags = self.tags.as_ref();
        Self {
            columns: self.map_columns(wanted, |column| column.gather(rows)),
            rows: rows.len(),
            tags: tags.map(|tags| rows.iter().map(|&r| tags[r as usize]).collect()),
        }
    }

    /// The batch of these rows with all columns.
    pub(crate) fn gather_all(&self, rows: &[u32]) -> Self {
        self.gather(rows, &All)
    }

    /// The batch of a range of rows, with the wanted columns.
    pub(crate) fn part(&self, rows: Range<usize>, wanted: &(impl Wanted + ?Sized)) -> Self {
        self.gather(&Vec::from_iter(rows.map(|row| row as u32)), wanted)
    }

    /// Forgets the columns that are not wanted.
    pub(crate) fn retain(&mut self, wanted: &impl Wanted) {
        self.columns.retain(|(slot, _)| wanted.has(*slot));
    }

    /// Keeps the first rows.
    pub(crate) fn truncate(&mut self, rows: usize) {
        for (_, column) in &mut self.columns {
            column.truncate(rows);
        }
        if let Some(tags) = &mut self.tags {
            tags.truncate(rows);
        }
        self.rows = self.rows.min(rows);
    }

    /// Appends the rows of `other`, in the wanted columns. A column that one of the two lacks is null in its rows.
    pub(crate) fn append(&mut self, other: &Self, wanted: &impl Wanted) {
        if self.rows == 0 {
            self.columns.clear();
        }
        let own = self.columns.len();
        for (slot, _) in other.columns(wanted) {
            if self.columns[..own]
                .binary_search_by_key(slot, |(own, _)| *own)
                .is_err()
            {
                self.columns.push((*slot, Vector::Absent));
            }
        }
        self.columns.sort_unstable_by_key(|(slot, _)| *slot);
        for (slot, column) in &mut self.columns {
            match other.column(*slot) {
                // Later steps are quicker with it, and mostly no other batch comes.
                first @ Vector::Constant(Value::Node(_)) if self.rows == 0 => {
                    *column = first.clone()
                }
                more => column.append(self.rows, more, other.rows),
            }
        }
        if let Some(tags) = &other.tags {
            self.tags.get_or_insert_default().extend_from_slice(tags);
        }
        self.rows += other.rows;
    }

    /// The same with all columns. A single first row is taken as it is.
    pub(crate) fn extend(&mut self, other: Self) {
        match (self.rows, other.rows) {
            (0, 1) => *self = other,
            _ => self.append(&other, &All),
        }
    }

    /// One row of a batch as a batch.
    pub(crate) fn row(&self, row: usize, wanted: &(impl Wanted + ?Sized)) -> Self {
        Self {
            columns: self.map_columns(wanted, |column| Vector::Constant(column.get(row))),
            rows: 1,
            tags: None,
        }
    }

    /// The bytes of the columns.
    pub(crate) fn bytes(&self) -> usize {
        self.columns
            .iter()
            .map(|(_, column)| column.bytes(self.rows))
            .sum()
    }
}

/// The rows `0..count` as indices.
pub(crate) fn all_rows(count: usize) -> Vec<u32> {
    (0..u32::try_from(count).unwrap_or(u32::MAX)).collect()
}
