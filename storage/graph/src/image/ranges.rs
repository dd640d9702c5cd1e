//! Reads of a range of versions. Pages answer one after the other, each from where the one before it ends: as a rule that of
//! an interval, and then that of the present. If one is missing there is no answer.

use std::ops::RangeInclusive;

use super::directory::{Directory, Found, Page};
use super::{Images, What};
use crate::blocks::BLOCK_IDS;
use crate::encoding::record::RecordRef;
use crate::error::GraphError;
use crate::ids::{Direction, ElementId, NodeId, RelationshipId, TypeId, Version};
use crate::read::{Life, place};
use crate::reads::count_pages;

impl Images {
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
        let (directory, block) = (
            &self.shared.adjacency[direction as usize],
            node.0 / BLOCK_IDS,
        );
        let mut at = *versions.start();
        while at <= *versions.end() {
            let Some(found) = self.longest(directory, block, at, What::Adjacency(direction, block))
            else {
                return false;
            };
            let end = found.to().min(versions.end().next());
            if at < end {
                found
                    .page
                    .visit_within(node.0 % BLOCK_IDS, types, at.0..end.0, &mut visit);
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
