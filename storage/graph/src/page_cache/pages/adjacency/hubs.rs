//! Nodes with many changes in the delta of their page.
//!
//! A chain of changes is in the order of time, so a degree or one relationship would cost all of them. Whoever finds a long chain
//! sums it up as of the own version. Later readers take that summary and the few changes since.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::RwLock;
use smallvec::SmallVec;

use super::{AdjacencyChange, AdjacencyPage, Row, is_wanted};
use crate::ids::{NodeId, TypeId};

/// A reader passes no more changes of a node one by one.
const PASSED_MAX: usize = 128;

/// To find a change of one node and its place in the list takes as long as to pass so many of a page in their order.
const SCATTERED_COST: usize = 24;

/// So many summaries of a node are kept, for readers of different versions.
const SUMMARIES_MAX: usize = 3;

/// Relationships in their order, and whether they are there.
pub(super) type Changed = SmallVec<(Row, bool), 16>;

/// The summaries of the nodes of a page, the one that was made last at the end.
pub(super) type Hubs = RwLock<BTreeMap<u64, Vec<Arc<Summary>>>>;

/// The changes of a node up to a version.
pub(super) struct Summary {
    version: u64,
    /// The last of each relationship.
    rows: Changed,
    /// By how much the node has more relationships than in the base.
    growth: BTreeMap<TypeId, i64>,
}

impl Summary {
    /// Those of some types, and to `other` only, if given.
    fn rows(
        &self,
        types: &[TypeId],
        other: Option<NodeId>,
    ) -> impl Iterator<Item = &[(Row, bool)]> {
        let wanted = self
            .growth
            .keys()
            .filter(|type_id| is_wanted(types, **type_id));
        wanted.map(move |type_id| {
            let [least, most] = [0, u64::MAX].map(|end| (*type_id, other.unwrap_or(NodeId(end))));
            let rest = &self.rows[self.rows.partition_point(|(row, _)| (row.0, row.1) < least)..];
            &rest[..rest.partition_point(|(row, _)| (row.0, row.1) <= most)]
        })
    }
}

impl AdjacencyChange {
    /// What it adds to a degree, unless the base has it already.
    pub(super) const fn step(&self) -> i64 {
        if self.is_there { 1 } else { -1 }
    }
}

impl AdjacencyPage {
    /// What the delta says of the relationships of a node.
    #[inline]
    pub(super) fn changed(
        &self,
        local: u64,
        types: &[TypeId],
        other: Option<NodeId>,
        version: u64,
    ) -> Changed {
        self.changed_with(
            self.summary(local, version).as_deref(),
            local,
            types,
            other,
            version,
        )
    }

    /// By how much a node has more relationships of some types than in the base, which may have changes up to `from`.
    pub(super) fn growth(&self, local: u64, types: &[TypeId], from: u64, version: u64) -> i64 {
        let summary = self.summary(local, version);
        if summary.is_none()
            && self
                .delta
                .of_place(local)
                .any(|(changed, _)| changed <= from)
        {
            let changed = self.changed_with(None, local, types, None, version);
            return changed
                .iter()
                .map(|row| self.against_base(local, *row))
                .sum();
        }
        let known = summary.iter().flat_map(|summary| &summary.growth);
        let known = known.map(|(type_id, by)| (*type_id, *by));
        let since = self.since(summary.as_deref(), local, version);
        let all = known.chain(since.map(|change| (change.type_id, change.step())));
        all.filter_map(|(type_id, by)| is_wanted(types, type_id).then_some(by))
            .sum()
    }

    fn against_base(&self, local: u64, (row, is_there): (Row, bool)) -> i64 {
        let at = (local - self.first) as usize;
        i64::from(is_there)
            - i64::from(self.lists.of(&[row.0]).any(|lists| lists.contains(at, row)))
    }

    /// The changes of a node behind a summary up to a version, the newest first.
    #[inline]
    fn since(
        &self,
        summary: Option<&Summary>,
        local: u64,
        version: u64,
    ) -> impl Iterator<Item = &AdjacencyChange> {
        let first = summary.map_or(0, |summary| summary.version + 1);
        let chain = self.delta.of_place(local);
        let behind = chain.take_while(move |(changed, _)| first <= version.min(*changed));
        behind.filter_map(move |(changed, change)| (changed <= version).then_some(change))
    }

    #[inline]
    fn changed_with(
        &self,
        summary: Option<&Summary>,
        local: u64,
        types: &[TypeId],
        other: Option<NodeId>,
        version: u64,
    ) -> Changed {
        let mut changed: Changed = self
            .since(summary, local, version)
            .filter(|of| {
                is_wanted(types, of.type_id) && other.is_none_or(|other| other == of.neighbour)
            })
            .map(|of| ((of.type_id, of.neighbour, of.relationship), of.is_there))
            .collect();
        if let Some(summary) = summary {
            summary
                .rows(types, other)
                .for_each(|rows| changed.extend_from_slice_copy(rows));
        }
        // The newest change of a relationship counts; a stable sort keeps it before older ones.
        changed.sort_by_key(|(row, _)| *row);
        changed.dedup_by_key(|(row, _)| *row);
        changed
    }

    /// A summary that leaves few changes of a node to pass; none if it has no more.
    #[inline]
    fn summary(&self, local: u64, version: u64) -> Option<Arc<Summary>> {
        let mut chain = self.delta.of_place(local);
        let passed = chain.by_ref().take(PASSED_MAX).count();
        self.delta.note_passed(passed * SCATTERED_COST);
        let (far, _) = chain.next()?;
        let nearest = self.hubs.read().get(&local).and_then(|all| {
            let earlier = all.iter().filter(|summary| summary.version <= version);
            earlier.max_by_key(|summary| summary.version).cloned()
        });
        Some(match nearest {
            Some(summary) if summary.version >= far.min(version) => summary,
            earlier => self.sum_up(earlier.as_deref(), local, version),
        })
    }

    /// Makes a summary, which takes the place of the one that it builds on.
    #[cold]
    fn sum_up(&self, earlier: Option<&Summary>, local: u64, version: u64) -> Arc<Summary> {
        let mut rows = self.changed_with(earlier, local, &[], None, version);
        rows.shrink_to_fit();
        let mut growth = earlier.map(|of| of.growth.clone()).unwrap_or_default();
        let mut add = |type_id, by| *growth.entry(type_id).or_default() += by;
        match earlier {
            // The page answers the version of that one, so its base has nothing of what came later.
            Some(_) => self
                .since(earlier, local, version)
                .for_each(|change| add(change.type_id, change.step())),
            None => rows
                .iter()
                .for_each(|row| add(row.0.0, self.against_base(local, *row))),
        }
        let summary = Arc::new(Summary {
            version,
            rows,
            growth,
        });
        let mut hubs = self.hubs.write();
        let all = hubs.entry(local).or_default();
        let replaced = earlier.map_or(version, |earlier| earlier.version)..=version;
        all.retain(|other| !replaced.contains(&other.version));
        all.drain(..all.len().saturating_sub(SUMMARIES_MAX - 1));
        all.push(Arc::clone(&summary));
        summary
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;
    use crate::ids::RelationshipId;
    use crate::page_cache::directory::Absorb;

    proptest! {
        #[test]
        fn a_hub_is_read_at_any_version_while_it_changes(
            commits in vec((vec((0..3_u32, 0..30_u64, 0..3_u64), 0..200), vec(0..12_usize, 0..4)), 1..12),
        ) {
            let (mut page, mut rows, mut states) = (AdjacencyPage::default(), BTreeSet::new(), Vec::new());
            for (now, (toggled, asked)) in (1..).zip(commits) {
                for (type_id, neighbour, id) in toggled {
                    let row @ (type_id, neighbour, relationship) = (TypeId(type_id), NodeId(neighbour), RelationshipId(id));
                    let is_there = !rows.remove(&row) && rows.insert(row);
                    page.delta.append(7, now, AdjacencyChange { type_id, neighbour, relationship, is_there });
                }
                if now == 1 {
                    // The first commit is both in the base and in the delta.
                    page = page.absorb(1, Arc::clone(&page.delta)).unwrap();
                }
                states.push((now, rows.clone()));
                for at in asked {
                    let (version, rows) = &states[at.min(states.len() - 1)];
                    for types in [&[][..], &[TypeId(2), TypeId(0), TypeId(2)]] {
                        let rows = rows.iter().copied().filter(|row| is_wanted(types, row.0));
                        let (mut count, mut neighbours, mut ids, mut to_one) = ([0], vec![], vec![], vec![]);
                        page.count(7, types, 1..=*version, &mut count);
                        prop_assert_eq!(count, [rows.clone().count() as u64]);
                        page.append(7, types, *version, &mut neighbours, Some(&mut ids));
                        prop_assert_eq!((neighbours, ids), rows.clone().map(|row| (row.1, row.2)).unzip());
                        page.visit(7, types, Some(NodeId(5)), *version, |type_id, other, id| to_one.push((type_id, other, id)));
                        prop_assert_eq!(to_one, Vec::from_iter(rows.filter(|row| row.1 == NodeId(5))));
                    }
                    let summary = page.summary(7, *version);
                    prop_assert!(page.since(summary.as_deref(), 7, *version).count() <= PASSED_MAX);
                    prop_assert!(page.hubs.read().values().all(|all| all.len() <= SUMMARIES_MAX));
                }
            }
        }
    }
}
