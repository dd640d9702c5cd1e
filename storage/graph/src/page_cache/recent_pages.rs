//! Pages kept at hand for ids that jump from block to block, as those of neighbours do.

use std::iter::repeat_n;
use std::ops::Range;

use smallvec::SmallVec;

use super::directory::{Found, Held};
use crate::read::elements::bounds;
use crate::store::blocks::BLOCK_IDS;

/// How many pages are found again, at most.
const SLOTS_MAX: usize = 1_024;

/// With fewer ids for each block between the least and the greatest, few of them share a page.
const IDS_PER_BLOCK_MIN: u64 = 2;

/// A thread can borrow eight pointers without counting (arc-swap). Were all of them kept here, each look-up would be slow.
const BORROWED_MAX: usize = 4;

/// The number of the page of an element among some, and its number in the block.
pub(crate) type Place = (u32, u32);

/// The blocks from the least of some ids to the greatest, unless the ids are too few to share them.
///
/// If they are, each had better take its page from the [listing](super::directory::Pages): without a branch on whether that is at
/// hand, the processor waits for many pages at once.
pub(crate) fn shared_blocks(ids: impl ExactSizeIterator<Item = u64> + Clone) -> Option<Range<u64>> {
    let count = ids.len() as u64;
    let (least, most) = bounds(ids);
    let blocks = least / BLOCK_IDS..most / BLOCK_IDS + 1;
    (blocks.end.checked_sub(blocks.start)? <= count / IDS_PER_BLOCK_MIN).then_some(blocks)
}

/// The pages that were looked up, by their numbers.
pub(crate) struct AtHand<'p, P> {
    /// A block and the number of its page. It has its slot by the block, and gives way to another one that has the same.
    slots: SmallVec<(u64, u32), 32>,
    pages: SmallVec<Option<Held<'p, P>>, 32>,
}

impl<'p, P> AtHand<'p, P> {
    /// For these ids.
    pub fn new(ids: impl ExactSizeIterator<Item = u64>) -> Self {
        let count = ids.len().clamp(32, SLOTS_MAX);
        let blocks = ids.fold(0, |bits, id| bits | id) / BLOCK_IDS + 1;
        let slots = blocks.min(count as u64).next_power_of_two();
        Self {
            slots: repeat_n((u64::MAX, 0), slots as usize).collect(),
            pages: SmallVec::new(),
        }
    }

    /// The place of each id. Its page is looked up by `find` unless it is at hand.
    #[inline]
    pub fn places(
        &mut self,
        ids: impl Iterator<Item = u64>,
        mut find: impl FnMut(u64) -> Option<Held<'p, P>>,
    ) -> impl Iterator<Item = Place> {
        let (slots, pages) = (&mut self.slots[..], &mut self.pages);
        ids.map(move |id| {
            let block = id / BLOCK_IDS;
            let slot = &mut slots[block as usize & (slots.len() - 1)];
            if slot.0 != block {
                *slot = (block, Self::keep(pages, || find(id)));
            }
            (slot.1, (id % BLOCK_IDS) as u32)
        })
    }

    /// Looks a page up and gives it a number. Apart from the loop over ids, which it would crowd.
    #[inline(never)]
    fn keep(
        pages: &mut SmallVec<Option<Held<'p, P>>, 32>,
        find: impl FnOnce() -> Option<Held<'p, P>>,
    ) -> u32 {
        let number = pages.len();
        pages.push(match find() {
            Some(Held::Found(found)) if number >= BORROWED_MAX => {
                Some(Held::Found(Found::from_inner(Found::into_inner(found))))
            }
            held => held,
        });
        number as u32
    }

    /// Puts the page of each id into its place, if there is one.
    #[inline]
    pub fn fill<'s>(
        &'s mut self,
        ids: impl Iterator<Item = u64>,
        find: impl FnMut(u64) -> Option<Held<'p, P>>,
        pages: &mut [Option<&'s P>],
    ) {
        let mut numbers: SmallVec<u32, 64> = repeat_n(0, pages.len()).collect();
        for (number, place) in numbers.iter_mut().zip(self.places(ids, find)) {
            *number = place.0;
        }
        let known = &self.pages[..];
        for (page, number) in pages.iter_mut().zip(&numbers) {
            *page = known[*number as usize].as_deref();
        }
    }

    /// All pages, by their numbers.
    pub fn pages(&self) -> Vec<Option<&P>> {
        self.pages.iter().map(Option::as_deref).collect()
    }
}
