//! The lists of some nodes, found together.
//!
//! A list is three steps away from its page: the arrays of its type, its start, its entries. Each step is
//! [prefetched](crate::prefetch) for all nodes before it is taken for the first.

use std::ops::Range;

use smallvec::SmallVec;

use super::{AdjacencyPage, Lists};
use crate::expansion::Expansion;
use crate::ids::{NodeId, RelationshipId, TypeId};
use crate::prefetch::prefetch;

/// The lists of so many nodes are found together: a word has a bit for each.
pub(crate) const FETCHED_TOGETHER: usize = 64;

/// The relationships of one type that a node has in the base of its page.
#[derive(Clone, Copy)]
struct List<'p> {
    lists: &'p Lists,
    /// The place of the node in its batch.
    row: u32,
    /// Until the list is [found](Fetched::find), the number of the node in its block.
    start: u32,
    end: u32,
}

/// See the module.
#[derive(Default)]
pub(crate) struct Fetched<'p> {
    lists: SmallVec<[List<'p>; FETCHED_TOGETHER]>,
    /// How many of them were passed.
    passed: usize,
    with_relationships: bool,
}

impl AdjacencyPage {
    /// Prefetches where the arrays of the first types are.
    #[inline]
    pub fn prefetch(&self) {
        (0..4).for_each(|at| prefetch(&self.lists, at));
    }
}

impl<'p> Fetched<'p> {
    /// Adds the next node, by its place in the batch, its page and its number there.
    #[inline]
    pub fn add(&mut self, row: usize, page: &'p AdjacencyPage, local: u64, types: &'p [TypeId]) {
        for lists in page.of(types) {
            prefetch(&lists.starts, local as usize);
            self.lists.push(List {
                lists,
                row: row as u32,
                start: local as u32,
                end: 0,
            });
        }
    }

    /// Finds the lists of the nodes that were added.
    #[inline]
    pub fn find(&mut self, with_relationships: bool) {
        self.with_relationships = with_relationships;
        let (found, mut kept) = (&mut self.lists[..], 0);
        for at in 0..found.len() {
            let list = found[at];
            let range = list.lists.range(list.start as usize);
            let (start, end) = (range.start as u32, range.end as u32);
            // Which are empty cannot be foreseen, so nothing branches on it.
            found[kept] = List { start, end, ..list };
            kept += usize::from(start < end);
        }
        self.lists.truncate(kept);
        for list in &self.lists {
            for ids in &list.lists.ids()[..=usize::from(with_relationships)] {
                ids.prefetch([list.start as usize, list.end as usize - 1]);
            }
        }
    }

    /// Appends what the nodes at some places have, which are [plain](AdjacencyPage::is_plain) and follow those that were asked for.
    /// Stops after the node with which there are `limit` entries, and returns its place.
    #[inline]
    pub fn append(
        &mut self,
        rows: Range<usize>,
        limit: usize,
        out: &mut Expansion,
    ) -> Option<usize> {
        let (mut end, mut last) = (rows.end, None);
        for list in &self.lists[self.passed..] {
            let (row, range) = (list.row as usize, list.start as usize..list.end as usize);
            if row >= end {
                break;
            }
            self.passed += 1;
            if row < rows.start {
                continue;
            }
            let [nodes, ids] = list.lists.ids();
            nodes.extend(range.clone(), NodeId, &mut out.neighbours);
            if self.with_relationships {
                ids.extend(range, RelationshipId, &mut out.relationships);
            }
            out.rows.resize(out.neighbours.len(), list.row);
            if out.len() >= limit {
                (end, last) = (row + 1, Some(row));
            }
        }
        last
    }
}
