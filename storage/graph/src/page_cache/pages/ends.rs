//! Pages of ends: type, start and end of the relationships of a block, in arrays.
//!
//! None of the three ever changes, so a relationship is there or it is not. They lie at its number within the block, and
//! a bit in [stages](crate::page_cache::arrays::stages) says whether it is there.

use std::ops::{Range, RangeInclusive};
use std::sync::Arc;

use parking_lot::Mutex;

use crate::ids::{Direction, LabelId, NodeId, TypeId};
use crate::page_cache::arrays::ids::{Ids, Life, Types, joined_pairs, split_pairs};
use crate::page_cache::arrays::mask::{Mask, bits, is_set};
use crate::page_cache::arrays::stages::{Stages, changes};
use crate::page_cache::delta::Delta;
use crate::page_cache::directory::{Absorb, Page};
use crate::read::elements::bounds;

/// Type, start and end of a relationship.
pub(crate) type Ends = (TypeId, NodeId, NodeId);

/// The node whose relationship it is in a direction.
fn end_of((_, start, end): Ends, direction: Direction) -> NodeId {
    [start, end][direction as usize]
}

/// A change of a relationship: its ends if it is there after it.
pub(crate) type EndsChange = Option<Ends>;

/// Type and ends of the relationships of a block.
#[derive(Default)]
pub(crate) struct EndsPage {
    types: Types,
    starts: Ids,
    ends: Ids,
    /// The least and the greatest of the starts, and of the ends.
    bounds: Option<[(u64, u64); 2]>,
    there: Stages<Vec<u64>>,
    /// Labels that all starts or all ends were found to have, each with the version at which they were.
    labelled: Mutex<Vec<((Direction, LabelId), u64)>>,
    delta: Arc<Delta<EndsChange>>,
}

impl Page for EndsPage {
    type Change = EndsChange;

    fn delta(&self) -> &Arc<Delta<EndsChange>> {
        &self.delta
    }

    fn bytes(&self) -> usize {
        self.types.bytes()
            + self.starts.bytes()
            + self.ends.bytes()
            + self.there.bytes(|words| 8 * words.len())
    }

    fn rows(&self) -> usize {
        self.starts.len()
    }

    fn split(&self, arrays: &mut Vec<u8>) -> Option<Self> {
        self.with_ids(split_pairs([&self.starts, &self.ends], arrays)?)
    }

    fn joined(&self, arrays: &[u8]) -> Option<Self> {
        self.with_ids(joined_pairs([&self.starts, &self.ends], arrays)?)
    }
}

impl Absorb for EndsPage {
    fn absorb(&self, version: u64, delta: Arc<Delta<Self::Change>>) -> Option<Self> {
        let (page, _) = self.at(version);
        Some(Self { delta, ..page })
    }
}

/// The relationships of a page to be, by their numbers.
#[derive(Default)]
pub(crate) struct EndsRows(Vec<Option<Ends>>);

impl EndsRows {
    pub fn push(&mut self, local: usize, ends: Ends) {
        if self.0.len() <= local {
            self.0.resize(local + 1, None);
        }
        self.0[local] = Some(ends);
    }

    /// The page of one moment, at which all are there.
    pub fn finish(self, delta: Arc<Delta<EndsChange>>) -> EndsPage {
        let there = Stages::constant(self.0.len(), bits(&self.0, Option::is_some));
        self.page(there, delta)
    }

    fn page(self, there: Stages<Vec<u64>>, delta: Arc<Delta<EndsChange>>) -> EndsPage {
        let Some(first) = self.0.iter().flatten().next().copied() else {
            return EndsPage {
                delta,
                ..EndsPage::default()
            };
        };
        // Where nothing is, something stands that makes nothing wider.
        let rows = || self.0.iter().map(|row| row.unwrap_or(first));
        let (starts, ends): (Vec<_>, Vec<_>) =
            rows().map(|(_, start, end)| (start.0, end.0)).unzip();
        EndsPage {
            types: match rows().all(|(type_id, ..)| type_id == first.0) {
                true => Types::One(first.0),
                false => Types::Each(rows().map(|(type_id, ..)| type_id).collect()),
            },
            starts: Ids::new(&starts),
            ends: Ids::new(&ends),
            bounds: Some([starts, ends].map(|ids| bounds(ids.iter().copied()))),
            there,
            labelled: Mutex::default(),
            delta,
        }
    }
}

impl EndsPage {
    /// The page of a stretch of versions, from the versions of the relationships in any order.
    pub(crate) fn of_interval(entries: Vec<((usize, Ends), Life)>, stretch: &Range<u64>) -> Self {
        let mut rows = EndsRows::default();
        let lives = entries.into_iter().map(|((local, ends), life)| {
            rows.push(local, ends);
            ((local as u16, true), life)
        });
        let changes = changes(lives.collect(), stretch, bool::eq);
        let there = Stages::new(changes, |there| bits(there, |is_there| *is_there));
        rows.page(there, Arc::default())
    }

    fn with_ids(&self, [starts, ends]: [Ids; 2]) -> Option<Self> {
        Some(Self {
            types: self.types.clone(),
            starts,
            ends,
            bounds: self.bounds,
            there: self.there.with_entries(|words| Some(words.clone()))?,
            labelled: Mutex::default(),
            delta: Arc::clone(&self.delta),
        })
    }

    fn entry(&self, local: usize) -> Ends {
        let type_id = match &self.types {
            Types::One(type_id) => *type_id,
            Types::Each(types) => types[local],
        };
        (
            type_id,
            NodeId(self.starts.get(local)),
            NodeId(self.ends.get(local)),
        )
    }

    /// What the delta says of a relationship, if anything.
    #[inline]
    fn changed(&self, local: u64, version: u64) -> Option<EndsChange> {
        match self.delta.touches(local) {
            true => self.delta.changes(local, version).next().copied(),
            false => None,
        }
    }

    /// The ends of a relationship, if it is there.
    pub fn get(&self, local: u64, version: u64) -> EndsChange {
        self.changed(local, version).unwrap_or_else(|| {
            let (stage, local) = (self.there.at(version)?, local as usize);
            is_set(stage.entries, stage.entry(local)?).then(|| self.entry(local))
        })
    }

    /// The ends of a relationship that is there.
    #[inline]
    fn known(&self, local: usize, version: u64) -> Ends {
        let changed = self.changed(local as u64, version).flatten();
        changed.unwrap_or_else(|| self.entry(local))
    }

    /// Appends start and end of the first `limit` of some relationships that are there.
    pub fn copy(
        &self,
        of: &Mask,
        limit: usize,
        version: u64,
        [starts, ends]: [&mut Vec<NodeId>; 2],
    ) {
        if self.delta.is_empty() {
            self.starts.extend_by(of, limit, starts);
            self.ends.extend_by(of, limit, ends);
            return;
        }
        of.extend(limit, |local| self.known(local, version).1, starts);
        of.extend(limit, |local| self.known(local, version).2, ends);
    }

    /// Two nodes between which lie all that its relationships are of in a direction, up to a version; none if it has none.
    pub fn bounds(&self, direction: Direction, version: u64) -> Option<(NodeId, NodeId)> {
        let changes = self.delta.all(version).filter_map(|(_, ends)| *ends);
        let changed = changes.map(|ends| end_of(ends, direction).0);
        let base = self.bounds.map(|bounds| bounds[direction as usize]);
        let all = changed.map(|node| (node, node)).chain(base);
        let (least, most) = all.reduce(|one, other| (one.0.min(other.0), one.1.max(other.1)))?;
        Some((NodeId(least), NodeId(most)))
    }

    /// Whether all starts, or all ends, were [found](Self::have_all) to have a label at one of some versions.
    pub fn had_all(&self, wanted: (Direction, LabelId), versions: RangeInclusive<u64>) -> bool {
        let labelled = self.labelled.lock();
        let mut found = labelled.iter();
        found.any(|(of, version)| *of == wanted && versions.contains(version))
    }

    /// Whether all starts, or all ends, have a label at a version, as `has` says of each. If so, that is remembered.
    pub fn have_all(
        &self,
        wanted: (Direction, LabelId),
        version: u64,
        has: impl Fn(NodeId) -> bool,
    ) -> bool {
        let have = self.scan(0, &[], version, |_, ends| has(end_of(ends, wanted.0)));
        if have {
            let mut labelled = self.labelled.lock();
            labelled.retain(|(of, _)| *of != wanted);
            labelled.push((wanted, version));
        }
        have
    }

    /// The same of those alone that the delta has brought.
    pub fn have_all_new(
        &self,
        direction: Direction,
        version: u64,
        has: impl Fn(NodeId) -> bool,
    ) -> bool {
        self.delta.all(version).all(|(local, ends)| {
            ends.is_none_or(|ends| has(end_of(ends, direction)))
                || self.get(local, version).is_none()
        })
    }

    /// The type of its relationships up to a version, if they have one.
    pub fn only_type(&self, version: u64) -> Option<TypeId> {
        let Types::One(own) = self.types else {
            return None;
        };
        let changed = self.delta.all(version).filter_map(|(_, ends)| *ends);
        let base = self.bounds.map(|_| own);
        let mut types = base.into_iter().chain(changed.map(|(type_id, ..)| type_id));
        let first = types.next()?;
        types.all(|other| other == first).then_some(first)
    }

    /// The relationships of some types, of all if none is given, from a number on.
    pub fn mask(&self, first: u64, types: &[TypeId], version: u64) -> Mask {
        let is_wanted = |type_id: &TypeId| types.is_empty() || types.contains(type_id);
        let stage = self.there.at(version);
        let mut mask = stage.map_or_else(Mask::default, |stage| stage.mask(stage.entries));
        match &self.types {
            Types::One(type_id) if is_wanted(type_id) => {}
            Types::One(_) => mask = Mask::default(),
            Types::Each(all) => mask &= &Mask::of(&bits(all, is_wanted), all.len()),
        }
        for (local, ends) in self.delta.all(version) {
            mask.set(local as usize, ends.is_some_and(|ends| is_wanted(&ends.0)));
        }
        mask.set_all(0..first as usize, false);
        mask
    }

    /// Visits the relationships of a [`mask`](Self::mask), ascending, until `visit` returns false. Returns whether it
    /// came to the end.
    pub fn scan(
        &self,
        first: u64,
        types: &[TypeId],
        version: u64,
        mut visit: impl FnMut(u64, Ends) -> bool,
    ) -> bool {
        let mask = self.mask(first, types, version);
        mask.all(|local| visit(local as u64, self.known(local, version)))
    }

    /// The page of one moment, and the versions around it in which the base does not change.
    pub fn at(&self, version: u64) -> (Self, Range<u64>) {
        let mut rows = EndsRows::default();
        self.scan(0, &[], version, |local, ends| {
            rows.push(local as usize, ends);
            true
        });
        (rows.finish(Arc::default()), self.there.calm(version))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store::blocks::BLOCK_IDS;

    fn ends(type_id: u32, start: u64, end: u64) -> Ends {
        (TypeId(type_id), NodeId(start), NodeId(end))
    }

    /// What a page shows from a number on; each way to ask must say the same.
    fn shown(page: &EndsPage, first: u64, types: &[u32], version: u64) -> Vec<(u64, Ends)> {
        let types: Vec<TypeId> = types.iter().copied().map(TypeId).collect();
        let mut found = Vec::new();
        assert!(page.scan(first, &types, version, |local, ends| {
            found.push((local, ends));
            true
        }));
        let single: Vec<_> = (first..BLOCK_IDS)
            .filter_map(|local| Some((local, page.get(local, version)?)))
            .filter(|(_, ends)| types.is_empty() || types.contains(&ends.0))
            .collect();
        assert_eq!(found, single);
        if let Some((local, ends)) = found.first() {
            let mut one = None;
            assert!(!page.scan(first, &types, version, |local, ends| {
                one = Some((local, ends));
                false
            }));
            assert_eq!(one, Some((*local, *ends)));
        }
        let (mut starts, mut ends) = (Vec::new(), Vec::new());
        let mask = page.mask(first, &types, version);
        page.copy(&mask, usize::MAX, version, [&mut starts, &mut ends]);
        let expected = found.iter().map(|(_, (_, start, end))| (*start, *end));
        for (direction, nodes) in Direction::ALL.into_iter().zip([&starts, &ends]) {
            let bounds = page.bounds(direction, version);
            let is_within =
                |node| bounds.is_some_and(|(least, most)| (least..=most).contains(node));
            assert!(nodes.iter().all(is_within));
        }
        assert!(starts.into_iter().zip(ends).eq(expected));
        found
    }

    #[test]
    fn relationships_come_back_by_number() {
        let far = 5 << 40;
        let all = [
            (0, ends(1, 7, far)),
            (63, ends(1, 8, 9)),
            (64, ends(1, far, 9)),
            (4_095, ends(1, 1, 2)),
        ];
        for second in [1, 2] {
            let mut rows = EndsRows::default();
            let mut expected = all.to_vec();
            expected[1].1.0 = TypeId(second);
            for (local, ends) in &expected {
                rows.push(*local as usize, *ends);
            }
            let page = rows.finish(Arc::default());
            assert_eq!(shown(&page, 0, &[], 1), expected);
            assert_eq!(shown(&page, 64, &[1, 2], 1), expected[2..]);
            let of_second = expected.iter().filter(|(_, ends)| ends.0.0 == second);
            assert!(of_second.eq(&shown(&page, 0, &[second], 1)));
            assert_eq!(shown(&page, 0, &[3], 1), []);
            page.delta.append(63, 5, None);
            page.delta.append(70, 6, Some(ends(3, 1, 1)));
            assert_eq!(shown(&page, 0, &[], 4), expected);
            assert_eq!(shown(&page, 63, &[], 5), expected[2..]);
            assert_eq!(shown(&page, 1, &[3], 6), [(70, ends(3, 1, 1))]);
        }
        let empty = EndsRows::default().finish(Arc::default());
        assert_eq!(shown(&empty, 0, &[], 1), []);
        empty.delta.append(9, 2, Some(ends(1, 1, 1)));
        assert_eq!(shown(&empty, 0, &[], 2), [(9, ends(1, 1, 1))]);
    }

    #[test]
    fn relationships_of_an_interval_have_lives() {
        let mut rows = Vec::new();
        let mut push = |local, ends, from, to| rows.push(((local, ends), Life { from, to }));
        push(2, ends(1, 1, 2), 5, 9);
        push(2, ends(1, 1, 2), 3, 5);
        push(4, ends(1, 3, 4), 1, 2);
        // Deleted and restored, twice; the parts come in any order.
        for (from, to) in [(20, u64::MAX), (4, 6), (6, 7), (10, 12), (9, 10)] {
            push(6, ends(1, 5, 6), from, to);
        }
        push(5, ends(1, 3, 4), 9, u64::MAX);
        let page = EndsPage::of_interval(rows, &(0..30));
        assert_eq!(shown(&page, 0, &[], 1), [(4, ends(1, 3, 4))]);
        assert_eq!(shown(&page, 0, &[], 2), []);
        assert_eq!(shown(&page, 0, &[], 3), [(2, ends(1, 1, 2))]);
        assert_eq!(shown(&page, 0, &[1], 8), [(2, ends(1, 1, 2))]);
        let restored = (6, ends(1, 5, 6));
        assert_eq!(shown(&page, 0, &[], 9), [(5, ends(1, 3, 4)), restored]);
        for version in 0..30 {
            let is_there = shown(&page, 6, &[], version) == [restored];
            let expected = matches!(version, 4..7 | 9..12 | 20..);
            assert_eq!(is_there, expected, "{version}");
            let moment = page.at(version).0;
            assert_eq!(
                shown(&moment, 0, &[], version),
                shown(&page, 0, &[], version)
            );
        }
    }
}
