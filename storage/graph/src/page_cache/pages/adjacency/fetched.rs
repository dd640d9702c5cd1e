//! The lists of some nodes, found together.
//!
//! A list is two steps away from the arrays of its type: its start, and its entries. Each step is [prefetched](crate::prefetch) for
//! all nodes before it is taken for the first. The loops stand apart, so that each has the registers to itself.

use std::iter::repeat_n;
use std::ops::Range;

use super::{AdjacencyPage, Lists};
use crate::ids::{NodeId, RelationshipId, TypeId};
use crate::prefetch::prefetch;
use crate::read::expand::expansion::Expansion;
use crate::store::blocks::BLOCK_IDS;

/// The lists of so many nodes are found together: a word has a bit for each.
pub(crate) const FETCHED_TOGETHER: usize = 64;

/// The relationships of one type that a node has in the base of its page.
#[derive(Clone, Copy)]
struct List<'p> {
    lists: &'p Lists,
    /// The place of the node in its batch.
    row: u32,
    /// Until the list is found, the number of the node in its block.
    start: u32,
    end: u32,
}

/// See the module.
pub(crate) struct Fetched<'p> {
    lists: Vec<List<'p>>,
    /// How many of them were passed.
    passed: usize,
    with_relationships: bool,
    /// How many relationships they have.
    pub entries: usize,
}

/// Some nodes of a batch with their pages.
#[derive(Clone, Copy)]
pub(crate) struct Paged<'n, 'p> {
    /// The place of the first in the batch.
    pub first: usize,
    pub nodes: &'n [NodeId],
    pub pages: &'n [Option<&'p AdjacencyPage>],
}

impl Paged<'_, '_> {
    /// Prefetches the newest change of each of the nodes that have a bit.
    #[inline]
    pub fn prefetch_changes(self, mut bits: u64) {
        while let Some(node) = self.nodes.get(bits.trailing_zeros() as usize) {
            if let Some(page) = self.pages[bits.trailing_zeros() as usize] {
                page.delta.prefetch_newest(node.0 % BLOCK_IDS);
            }
            bits &= bits - 1;
        }
    }
}

impl<'p> Fetched<'p> {
    /// Finds the lists of some nodes.
    pub fn new(paged: Paged<'_, 'p>, types: &[TypeId], with_relationships: bool) -> Self {
        let mut lists = match *types {
            [only] => arrays(paged, |page| page.lists.of_one(only)),
            _ => arrays(paged, |page| page.lists.of(types)),
        };
        let (found, mut kept) = (&mut lists[..], 0);
        for at in 0..found.len() {
            let list = found[at];
            let range = list.lists.range(list.start as usize);
            let (start, end) = (range.start as u32, range.end as u32);
            // Which are empty cannot be foreseen, so nothing branches on it.
            found[kept] = List { start, end, ..list };
            kept += usize::from(start < end);
        }
        lists.truncate(kept);
        for list in &lists {
            let places = [list.start as usize, list.end as usize - 1];
            list.lists.neighbours.prefetch(places);
            if with_relationships {
                list.lists.relationships.prefetch(places);
            }
        }
        let lengths = lists.iter().map(|list| (list.end - list.start) as usize);
        Self {
            entries: lengths.sum(),
            lists,
            passed: 0,
            with_relationships,
        }
    }

    /// Prefetches where a search of each list begins.
    pub fn prefetch_middles(&self) {
        for list in &self.lists {
            let place = |quarters: usize| {
                list.start as usize + (list.end - list.start) as usize * quarters / 4
            };
            list.lists.neighbours.prefetch([1, 2, 3].map(place));
        }
    }

    /// Appends what the nodes at some places have, which are [plain](AdjacencyPage::is_plain) and follow those that were asked for.
    /// Stops after the node with which there are `limit` entries, and returns its place.
    pub fn append(
        &mut self,
        rows: Range<usize>,
        limit: usize,
        out: &mut Expansion,
    ) -> Option<usize> {
        let before = |row: usize| move |list: &&List<'_>| (list.row as usize) < row;
        let rest = &self.lists[self.passed..];
        let skipped = rest.iter().take_while(before(rows.start)).count();
        let mut lists = &rest[skipped..];
        if lists
            .last()
            .is_some_and(|last| last.row as usize >= rows.end)
        {
            lists = &lists[..lists.iter().take_while(before(rows.end)).count()];
        }
        let mut last = None;
        if out.len() + self.entries >= limit {
            let mut count = out.len();
            let full = lists.iter().find(|list| {
                count += (list.end - list.start) as usize;
                count >= limit
            });
            last = full.map(|list| list.row as usize);
        }
        if let Some(last) = last {
            lists = &lists[..lists.iter().take_while(before(last + 1)).count()];
        }
        self.passed += skipped + lists.len();
        match self.entries == self.lists.len() {
            true => copy_singles(lists, self.with_relationships, out),
            false => copy(lists, self.with_relationships, out),
        }
        last
    }
}

/// The arrays in which the lists of some nodes are to be found: those that `wanted` gives of their pages.
#[inline(never)]
fn arrays<'p, L: IntoIterator<Item = &'p Lists>>(
    paged: Paged<'_, 'p>,
    wanted: impl Fn(&'p AdjacencyPage) -> L,
) -> Vec<List<'p>> {
    let mut all = Vec::with_capacity(paged.nodes.len());
    for (row, (node, page)) in (paged.first as u32..).zip(paged.nodes.iter().zip(paged.pages)) {
        let Some(page) = page else { continue };
        let local = (node.0 % BLOCK_IDS) as u32;
        for lists in wanted(page) {
            prefetch(&lists.starts, local as usize);
            all.push(List {
                lists,
                row,
                start: local,
                end: 0,
            });
        }
    }
    all
}

/// Appends the entries of some lists.
#[inline(never)]
fn copy(lists: &[List<'_>], with_relationships: bool, out: &mut Expansion) {
    for list in lists {
        let ([nodes, ids], range) = (list.lists.ids(), list.start as usize..list.end as usize);
        nodes.extend(range.clone(), NodeId, &mut out.neighbours);
        if with_relationships {
            ids.extend(range.clone(), RelationshipId, &mut out.relationships);
        }
        match range.len() {
            1 => out.rows.push(list.row),
            count => out.rows.extend(repeat_n(list.row, count)),
        }
    }
}

/// The same if each has one, as do those of a message to its author.
fn copy_singles(lists: &[List<'_>], with_relationships: bool, out: &mut Expansion) {
    let places = lists.iter().map(|list| (list.lists, list.start as usize));
    out.rows.extend(lists.iter().map(|list| list.row));
    let nodes = places.clone().map(|(lists, at)| lists.neighbours.get(at));
    out.neighbours.extend(nodes.map(NodeId));
    if with_relationships {
        let ids = places.map(|(lists, at)| lists.relationships.get(at));
        out.relationships.extend(ids.map(RelationshipId));
    }
}
