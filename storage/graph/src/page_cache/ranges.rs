//! Reads of a range of versions. Pages answer one after the other, each from where the one before it ends: as a rule that of
//! an interval, and then that of the present. If one is missing there is no answer.

use std::collections::BTreeMap;
use std::ops::{Range, RangeInclusive};

use super::arrays::mask::Mask;
use super::directory::{Directory, Found, Page};
use super::pages::column::ColumnPage;
use super::pages::label::LabelPage;
use super::pages::record::RecordPage;
use super::{PageCache, What};
use crate::error::GraphError;
use crate::ids::{Direction, ElementId, KeyId, LabelId, NodeId, RelationshipId, TypeId, Version};
use crate::read::counters::count_pages;
use crate::read::{Life, place};
use crate::store::blocks::{BLOCK_IDS, Space};
use crate::store::encoding::record::RecordRef;

impl PageCache {
    /// The versions of an element that were in force within a range, in their order, with what `read` makes of each record.
    pub fn lives<T>(
        &self,
        element: ElementId,
        versions: &RangeInclusive<Version>,
        read: impl Fn(&RecordRef<'_>) -> Result<T, GraphError>,
    ) -> Result<Option<Vec<Life<T>>>, GraphError> {
        let (space, id) = place(element);
        let (block, local) = (id / BLOCK_IDS, id % BLOCK_IDS);
        let directory = &self.shared.records[space as usize];
        let (latest, mut at) = (self.shared.recorded(), *versions.start());
        let page_at =
            |version| self.longest(directory, block, version, What::Records(space, block));
        let life = |record: &RecordRef<'_>| {
            read(record).map(|state| Life {
                from: record.from(),
                to: None,
                state,
            })
        };
        if *versions.end() > latest {
            return Ok(None);
        }
        // What has not changed since needs no page of the past.
        if let Some(found) = page_at(latest)
            && let Some(record) = found
                .page
                .get(local, latest.0)
                .map(RecordRef::parse)
                .transpose()?
            && record.from() <= at
        {
            return Ok(Some(vec![life(&record)?]));
        }
        let mut lives: Vec<Life<T>> = Vec::new();
        while at <= latest {
            let Some(found) = page_at(at) else {
                return Ok(None);
            };
            // A page that was replaced just now may end at `at`; its successor is found next.
            let end = found.to().min(latest.next());
            while at < end {
                let record = found
                    .page
                    .get(local, at.0)
                    .map(RecordRef::parse)
                    .transpose()?;
                let open = lives.last_mut().filter(|life| life.to.is_none());
                if open.as_ref().map(|life| life.from) != record.as_ref().map(RecordRef::from) {
                    if let Some(open) = open {
                        open.to = Some(at);
                    }
                    lives.extend(
                        record
                            .as_ref()
                            .filter(|_| versions.contains(&at))
                            .map(life)
                            .transpose()?,
                    );
                }
                at = found
                    .page
                    .next_change(local, at.0)
                    .map_or(end, |next| end.min(Version(next)));
                if at > *versions.end() && lives.last().is_none_or(|life| life.to.is_some()) {
                    return Ok(Some(lives));
                }
            }
        }
        Ok(Some(lives))
    }

    /// Visits the relationships that a node had within a range, some of them several times. Returns whether these were all.
    pub fn expand_within(
        &self,
        node: NodeId,
        direction: Direction,
        types: &[TypeId],
        versions: &RangeInclusive<Version>,
        mut visit: impl FnMut(NodeId, RelationshipId),
    ) -> bool {
        let directory = &self.shared.adjacency[direction as usize];
        let (block, local) = (node.0 / BLOCK_IDS, node.0 % BLOCK_IDS);
        let what = What::Adjacency(direction, block);
        self.pages_within(directory, block, versions, what, |page, versions| {
            page.visit_within(local, types, versions, &mut visit);
        })
    }

    /// The nodes that had a label within a range, and some others, by their blocks.
    pub fn label_within(
        &self,
        label: LabelId,
        versions: &RangeInclusive<Version>,
    ) -> Option<BTreeMap<u64, Mask>> {
        let (directory, mut blocks) = (&self.shared.labels, BTreeMap::new());
        let add = |page: &LabelPage, versions| page.add_within(&versions, &mut blocks);
        self.pages_within(directory, label.0.into(), versions, What::Label(label), add)
            .then_some(blocks)
    }

    /// The elements of a block that `find` finds in some page of a property, which is given its part of a range.
    pub fn column_within(
        &self,
        (space, block): (Space, u64),
        key: KeyId,
        versions: &RangeInclusive<Version>,
        find: impl Fn(&ColumnPage, &Range<u64>) -> Mask,
    ) -> Option<Mask> {
        let (what, mut mask) = (What::Column(space, key, block), Mask::default());
        let columns = self.shared.columns[space as usize].load();
        let Some(directory) = columns.get(&key) else {
            // That counts as a miss.
            self.column(space, key, block, *versions.start());
            return None;
        };
        let add = |page: &ColumnPage, versions| mask |= &find(page, &versions);
        self.pages_within(directory, block, versions, what, add)
            .then_some(mask)
    }

    /// The elements of a block that had a record within a range which passes a test, and some others.
    pub fn records_within(
        &self,
        (space, block): (Space, u64),
        versions: &RangeInclusive<Version>,
        passes: impl Fn(&RecordRef<'_>) -> bool,
    ) -> Option<Mask> {
        let (directory, mut mask) = (&self.shared.records[space as usize], Mask::default());
        let add = |page: &RecordPage, versions| {
            for (local, bytes) in page.within(versions) {
                // Who reads the element is told if its record is damaged.
                let local = local as usize;
                let passes = mask.contains(local)
                    || RecordRef::parse(bytes)
                        .ok()
                        .is_none_or(|record| passes(&record));
                mask.set(local, passes);
            }
        };
        self.pages_within(directory, block, versions, What::Records(space, block), add)
            .then_some(mask)
    }

    /// Visits the pages of a slot, each with its part of a range. Returns whether none was missing.
    #[inline]
    fn pages_within<P: Page>(
        &self,
        directory: &Directory<P>,
        slot: u64,
        versions: &RangeInclusive<Version>,
        what: What,
        mut visit: impl FnMut(&P, Range<u64>),
    ) -> bool {
        let mut at = *versions.start();
        while at <= *versions.end() {
            let Some(found) = self.longest(directory, slot, at, what) else {
                return false;
            };
            let end = found.to().min(versions.end().next());
            if at < end {
                visit(&found.page, at.0..end.0);
                at = end;
            }
        }
        true
    }

    fn longest<P: Page>(
        &self,
        directory: &Directory<P>,
        block: u64,
        version: Version,
        what: What,
    ) -> Option<Found<P>> {
        let found = directory.find_longest(block, version, self.shared.options.memory.tick());
        found
            .inspect(|_| count_pages(1))
            .or_else(|| self.find_for(1, directory, block, version, || what))
    }
}
