//! The relationships of many trails as a tree: trails that begin alike share their beginning.
//!
//! Most trails that a variable-length pattern finds end at a node that the next filter refuses, or are only measured. So a trail becomes a
//! list value only when it is read, and finding one takes no longer for its length.

use std::ops::Range;
use std::sync::Arc;

use retrograph_graph::ids::RelationshipId;
use retrograph_graph::value::{RelationshipRef, Value, ViewNumber};
use smallvec::SmallVec;

/// See the module.
#[derive(Clone, Debug, Default)]
pub(crate) struct TrailList {
    links: Arc<Vec<Link>>,
    ends: Vec<End>,
    /// Whether the lists go from the last relationship that was walked to the first.
    is_reversed: bool,
}

/// A relationship, and the place of the one that was walked before it.
#[derive(Clone, Copy, Debug)]
struct Link {
    id: RelationshipId,
    before: usize,
}

/// The place of the last relationship of a trail, and how many it has.
#[derive(Clone, Copy, Debug, Default)]
struct End {
    last: usize,
    length: usize,
}

/// The list value of a trail.
pub(crate) fn path_list(path: &[RelationshipId], view: ViewNumber) -> Value {
    let value = |id: &RelationshipId| Value::Relationship(RelationshipRef { id: *id, view });
    Value::List(path.iter().map(value).collect())
}

impl TrailList {
    /// The relationships of a row, from the last that was walked to the first.
    pub(crate) fn backwards(&self, row: usize) -> impl Iterator<Item = RelationshipId> {
        let End { mut last, length } = self.ends[row];
        (0..length).map(move |_| {
            let link = self.links[last];
            last = link.before;
            link.id
        })
    }

    /// The trail of a row.
    pub(crate) fn get(&self, row: usize) -> SmallVec<RelationshipId, 8> {
        let mut trail = SmallVec::from_iter(self.backwards(row));
        if !self.is_reversed {
            trail.reverse();
        }
        trail
    }

    /// One of its relationships; below zero they are counted from its end.
    pub(crate) fn at(&self, row: usize, place: i64) -> Option<RelationshipId> {
        let passed = usize::try_from(if place < 0 { !place } else { place }).ok()?;
        let is_from_last_walked = (place < 0) != self.is_reversed;
        self.backwards(row).nth(match is_from_last_walked {
            true => passed,
            false => self.length(row).checked_sub(passed)?.checked_sub(1)?,
        })
    }

    /// How many relationships the trail of a row has.
    pub(crate) fn length(&self, row: usize) -> usize {
        self.ends[row].length
    }

    /// How many all have.
    pub(crate) fn relationships(&self) -> usize {
        self.ends.iter().map(|end| end.length).sum()
    }

    /// The lists of some rows. A row that is named several times in a row has one list.
    pub(crate) fn lists(&self, rows: &[u32], view: ViewNumber) -> Vec<Value> {
        let mut lists = Vec::with_capacity(rows.len());
        for same in rows.chunk_by(|one, next| one == next) {
            let list = path_list(&self.get(same[0] as usize), view);
            lists.extend(std::iter::repeat_n(list, same.len()));
        }
        lists
    }

    /// Some rows.
    pub(crate) fn gather(&self, rows: impl Iterator<Item = usize>) -> Self {
        Self {
            links: Arc::clone(&self.links),
            ends: rows.map(|row| self.ends[row]).collect(),
            is_reversed: self.is_reversed,
        }
    }

    /// Keeps the first rows.
    pub(crate) fn truncate(&mut self, rows: usize) {
        self.ends.truncate(rows);
    }
}

/// Collects the trails of a search that goes depth first.
pub(crate) struct TrailBuilder {
    list: TrailList,
    /// The places of the first relationships of the path that the search is on.
    path: Vec<usize>,
}

impl TrailBuilder {
    pub(crate) fn new(is_reversed: bool) -> Self {
        Self {
            list: TrailList {
                is_reversed,
                ..TrailList::default()
            },
            path: Vec::new(),
        }
    }

    /// Adds a trail without relationships.
    pub(crate) fn push_empty(&mut self) {
        self.list.ends.push(End::default());
    }

    /// Adds the trails that go on from a path by one relationship each. The path begins with the one before, as far as the
    /// search has not [gone back](Self::back_to) since.
    pub(crate) fn extend(
        &mut self,
        path: &[RelationshipId],
        lasts: impl ExactSizeIterator<Item = RelationshipId>,
    ) {
        let links = Arc::make_mut(&mut self.list.links);
        let mut before = self.path.last().copied().unwrap_or(0);
        for &id in &path[self.path.len()..] {
            links.push(Link { id, before });
            before = links.len() - 1;
            self.path.push(before);
        }
        let (places, length) = (links.len()..links.len() + lasts.len(), path.len() + 1);
        (self.list.ends).extend(places.map(|last| End { last, length }));
        links.extend(lasts.map(|id| Link { id, before }));
    }

    /// Notes that the search has gone back to so many relationships of its path.
    pub(crate) fn back_to(&mut self, length: usize) {
        self.path.truncate(length);
    }

    /// Some of the trails.
    pub(crate) fn part(&self, rows: Range<usize>) -> TrailList {
        self.list.gather(rows)
    }

    /// Forgets the trails. The path stays, as far as it lies at the very front.
    pub(crate) fn clear(&mut self) {
        let path = &self.path;
        self.back_to(path.partition_point(|place| path.get(*place) == Some(place)));
        Arc::make_mut(&mut self.list.links).truncate(self.path.len());
        self.list.ends.clear();
    }
}

#[cfg(test)]
mod tests {
    use rand::rngs::SmallRng;
    use rand::{RngExt, SeedableRng};

    use super::*;

    #[test]
    fn each_trail_is_the_path_of_its_time_with_one_relationship_more() {
        let mut random = SmallRng::seed_from_u64(7);
        for is_reversed in [false, true] {
            let (mut builder, mut path) = (TrailBuilder::new(is_reversed), Vec::new());
            let (mut expected, mut parts) = (Vec::new(), Vec::new());
            for number in 0..3_000 {
                match random.random_range(0..10) {
                    0 => {
                        path.truncate(path.len().saturating_sub(random.random_range(0..8)));
                        builder.back_to(path.len());
                    }
                    1 => {
                        let rows = 0..expected.len();
                        parts.push((builder.part(rows), std::mem::take(&mut expected)));
                        builder.clear();
                    }
                    2..6 => path.push(RelationshipId(number)),
                    _ => {
                        let lasts = [number, number + 10_000].map(RelationshipId);
                        builder.extend(&path, lasts.into_iter());
                        expected.extend(lasts.map(|last| [&path[..], &[last]].concat()));
                    }
                }
            }
            for (part, expected) in parts {
                for (row, mut trail) in expected.into_iter().enumerate() {
                    if is_reversed {
                        trail.reverse();
                    }
                    assert_eq!(part.get(row)[..], trail);
                }
            }
        }
    }

    #[test]
    fn a_chain_is_not_copied_for_each_batch() {
        let chain = Vec::from_iter((0..100).map(RelationshipId));
        let mut builder = TrailBuilder::new(false);
        for length in 0..chain.len() {
            builder.extend(&chain[..length], [chain[length]].into_iter());
            builder.clear();
            assert_eq!(builder.path.len(), length);
        }
    }
}
