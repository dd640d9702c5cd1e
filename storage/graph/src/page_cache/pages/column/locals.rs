//! The elements of a block whose values are wanted: ranges of them, a set, or some in any order.

use std::ops::Range;

use crate::ids::{ElementId, NodeId, RelationshipId};
use crate::page_cache::arrays::mask::Mask;
use crate::store::blocks::BLOCK_IDS;

/// Numbers of elements within their block.
pub(crate) trait Locals: Clone {
    /// All of them, if they are given as ranges.
    fn ranges(&self) -> Option<&[Range<usize>]>;
    /// How many there are.
    fn count(&self) -> usize;
    /// Whether all are less than a number.
    fn are_below(&self, end: usize) -> bool;
    /// Visits them in order.
    fn for_each(self, f: impl FnMut(u64));
    /// Appends what `f` makes of each, in order.
    fn append<T: Copy>(self, out: &mut Vec<T>, f: impl Fn(usize) -> T);
}

impl Locals for &[Range<usize>] {
    fn ranges(&self) -> Option<&[Range<usize>]> {
        Some(self)
    }

    fn count(&self) -> usize {
        self.iter().map(Range::len).sum()
    }

    fn are_below(&self, end: usize) -> bool {
        self.iter().all(|range| range.end <= end)
    }

    fn for_each(self, mut f: impl FnMut(u64)) {
        let locals = self.iter().cloned().flatten();
        locals.for_each(|local| f(local as u64));
    }

    fn append<T: Copy>(self, out: &mut Vec<T>, f: impl Fn(usize) -> T) {
        out.extend(self.iter().cloned().flatten().map(f));
    }
}

impl Locals for &Mask {
    fn ranges(&self) -> Option<&[Range<usize>]> {
        None
    }

    fn count(&self) -> usize {
        Mask::count(self)
    }

    fn are_below(&self, end: usize) -> bool {
        self.bounds().is_none_or(|bounds| bounds.end <= end)
    }

    fn for_each(self, mut f: impl FnMut(u64)) {
        self.all(|local| {
            f(local as u64);
            true
        });
    }

    fn append<T: Copy>(self, out: &mut Vec<T>, f: impl Fn(usize) -> T) {
        self.extend(usize::MAX, f, out);
    }
}

/// The numbers of some ids, in any order.
#[derive(Clone, Copy)]
pub(crate) struct Scattered<'a, T>(pub &'a [T]);

fn local_of<T: Copy + Into<ElementId>>(id: &T) -> u64 {
    let (ElementId::Node(NodeId(id)) | ElementId::Relationship(RelationshipId(id))) = (*id).into();
    id % BLOCK_IDS
}

impl<T: Copy + Into<ElementId>> Locals for Scattered<'_, T> {
    fn ranges(&self) -> Option<&[Range<usize>]> {
        None
    }

    fn count(&self) -> usize {
        self.0.len()
    }

    fn are_below(&self, end: usize) -> bool {
        // Looking at all is quicker than stopping early.
        let last = || self.0.iter().map(local_of).fold(0, u64::max);
        end as u64 >= BLOCK_IDS || self.0.is_empty() || last() < end as u64
    }

    fn for_each(self, f: impl FnMut(u64)) {
        self.0.iter().map(local_of).for_each(f);
    }

    fn append<U: Copy>(self, out: &mut Vec<U>, f: impl Fn(usize) -> U) {
        out.extend(self.0.iter().map(|id| f(local_of(id) as usize)));
    }
}
