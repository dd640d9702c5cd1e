//! The relationships of many trails in one array.
//!
//! Most trails that a variable-length pattern finds end at a node that the next filter refuses. So a trail becomes a list value
//! only when its row is picked or read.

use std::ops::Range;

use retrograph_graph::ids::RelationshipId;
use retrograph_graph::value::{RelationshipRef, Value, ViewNumber};

/// See the module.
#[derive(Clone, Debug, Default)]
pub(crate) struct TrailList {
    ids: Vec<RelationshipId>,
    /// Where each trail ends.
    ends: Vec<usize>,
}

/// The list value of a trail.
pub(crate) fn path_list(path: &[RelationshipId], view: ViewNumber) -> Value {
    let value = |id: &RelationshipId| Value::Relationship(RelationshipRef { id: *id, view });
    Value::List(path.iter().map(value).collect())
}

impl TrailList {
    /// Adds a trail.
    pub(crate) fn push(&mut self, trail: &[RelationshipId]) {
        self.ids.extend_from_slice(trail);
        self.ends.push(self.ids.len());
    }

    /// Adds the trails that begin alike and end with one relationship more each; or the same from their ends.
    pub(crate) fn extend(
        &mut self,
        start: &[RelationshipId],
        lasts: impl ExactSizeIterator<Item = RelationshipId>,
        is_reversed: bool,
    ) {
        let (first, count, length) = (self.ids.len(), lasts.len(), start.len() + 1);
        self.ends
            .extend((1..=count).map(|number| first + number * length));
        self.ids.resize(first + count * length, RelationshipId(0));
        for (trail, last) in self.ids[first..].chunks_exact_mut(length).zip(lasts) {
            trail[..start.len()].copy_from_slice(start);
            trail[start.len()] = last;
            if is_reversed {
                trail.reverse();
            }
        }
    }

    /// The trail of a row.
    pub(crate) fn get(&self, row: usize) -> &[RelationshipId] {
        let start = row.checked_sub(1).map_or(0, |before| self.ends[before]);
        &self.ids[start..self.ends[row]]
    }

    /// How many relationships all trails have.
    pub(crate) fn relationships(&self) -> usize {
        self.ids.len()
    }

    /// The lists of some rows. A row that is named several times in a row has one list.
    pub(crate) fn lists(&self, rows: &[u32], view: ViewNumber) -> Vec<Value> {
        let mut lists = Vec::with_capacity(rows.len());
        for same in rows.chunk_by(|one, next| one == next) {
            let list = path_list(self.get(same[0] as usize), view);
            lists.extend(std::iter::repeat_n(list, same.len()));
        }
        lists
    }

    /// Some rows. All of them are taken out, a part is copied.
    pub(crate) fn part(&mut self, rows: Range<usize>) -> Self {
        if rows.len() == self.ends.len() {
            let room = Self {
                ids: Vec::with_capacity(self.ids.len()),
                ends: Vec::with_capacity(self.ends.len()),
            };
            return std::mem::replace(self, room);
        }
        let mut part = Self::default();
        rows.for_each(|row| part.push(self.get(row)));
        part
    }

    /// Keeps the first rows.
    pub(crate) fn truncate(&mut self, rows: usize) {
        self.ends.truncate(rows);
        self.ids.truncate(self.ends.last().copied().unwrap_or(0));
    }
}
