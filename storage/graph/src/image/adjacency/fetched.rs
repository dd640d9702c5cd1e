//! The lists of some nodes, found together.
//!
//! The processor waits for as much memory at once as it can see ahead, so the loops that first read something do nothing else.

use std::hint::black_box;
use std::ops::Range;

use smallvec::SmallVec;

use super::{AdjacencyPage, Lists};
use crate::ids::{NodeId, RelationshipId, TypeId};
use crate::image::ids::Ids;

/// For the lists of so many nodes the processor waits at once.
pub(crate) const FETCHED_TOGETHER: usize = 32;

/// The relationships of one type that a node has in the base of its page.
struct List<'p> {
    /// The place of the node among the others.
    row: usize,
    lists: &'p Lists,
    range: Range<usize>,
}

/// See the module.
#[derive(Default)]
pub(crate) struct Fetched<'p> {
    lists: SmallVec<[List<'p>; FETCHED_TOGETHER]>,
    /// How many of them were passed.
    passed: usize,
}

impl<'p> Fetched<'p> {
    /// Finds the lists of some nodes, given by place, page and number in it, and reads both their ends, so that the processor has
    /// them afterwards.
    #[inline]
    pub fn fetch(
        &mut self,
        nodes: impl Iterator<Item = (usize, &'p AdjacencyPage, u64)>,
        types: &'p [TypeId],
        with_relationships: bool,
    ) {
        for (row, page, local) in nodes {
            // Until it is read, the range is that of the node among the starts.
            let range = local as usize..local as usize + 1;
            for lists in page.of(types) {
                let range = range.clone();
                self.lists.push(List { row, lists, range });
            }
        }
        let found = &mut self.lists[..];
        for list in &mut *found {
            list.range = list.lists.range(list.range.start);
        }
        let mut kept = 0;
        for at in 0..found.len() {
            // Which are empty cannot be foreseen, so nothing branches on it.
            let is_empty = found[at].range.is_empty();
            found.swap(kept, at);
            kept += usize::from(!is_empty);
        }
        self.lists.truncate(kept);
        let mut ends = 0;
        for List { lists, range, .. } in &self.lists {
            for ids in &lists.ids()[..=usize::from(with_relationships)] {
                if let Ids::Narrow { values, .. } = ids {
                    ends ^= values[range.start] ^ values[range.end - 1];
                }
            }
        }
        black_box(ends);
    }

    /// Appends what the node at a place has, if it is [plain](AdjacencyPage::is_plain) and follows those that were asked for.
    #[inline]
    pub fn append(
        &mut self,
        row: usize,
        neighbours: &mut Vec<NodeId>,
        mut relationships: Option<&mut Vec<RelationshipId>>,
    ) {
        while let Some(list) = self.lists.get(self.passed).filter(|list| list.row <= row) {
            self.passed += 1;
            if list.row < row {
                continue;
            }
            let [nodes, ids] = list.lists.ids();
            nodes.extend(list.range.clone(), NodeId, neighbours);
            if let Some(relationships) = &mut relationships {
                ids.extend(list.range.clone(), RelationshipId, relationships);
            }
        }
    }
}
