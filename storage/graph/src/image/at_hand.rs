//! Pages kept at hand for ids that jump from block to block, as those of neighbours do.

use smallvec::{SmallVec, smallvec};

use super::directory::{Found, Held};

/// How many pages are found again, at most.
const SLOTS_MAX: usize = 1_024;

/// A thread can borrow eight pointers without counting (arc-swap). Were all of them kept here, each look-up would be slow.
const BORROWED_MAX: usize = 4;

/// The pages that were looked up, by their numbers.
pub(crate) struct AtHand<'p, P> {
    /// A block and the number of its page. It has its slot by the block, and gives way to another one that has the same.
    slots: SmallVec<[(u64, usize); 32]>,
    pages: SmallVec<[Option<Held<'p, P>>; 32]>,
}

impl<'p, P> AtHand<'p, P> {
    /// For so many ids.
    pub fn new(ids: usize) -> Self {
        Self {
            slots: smallvec![(u64::MAX, 0); ids.next_power_of_two().min(SLOTS_MAX)],
            pages: SmallVec::new(),
        }
    }

    /// The number of the page of a block, which is looked up unless it is at hand.
    #[inline]
    pub fn number(&mut self, block: u64, find: impl FnOnce() -> Option<Held<'p, P>>) -> usize {
        let slot = block as usize & (self.slots.len() - 1);
        let (known, number) = &mut self.slots[slot];
        if *known != block {
            (*known, *number) = (block, self.pages.len());
            self.pages.push(match find() {
                Some(Held::Found(found)) if *number >= BORROWED_MAX => {
                    Some(Held::Found(Found::from_inner(Found::into_inner(found))))
                }
                held => held,
            });
        }
        *number
    }

    /// The page of a number, if there is one.
    #[inline]
    pub fn page(&self, number: usize) -> Option<&P> {
        self.pages[number].as_deref()
    }

    /// All of them.
    pub fn pages(&self) -> Vec<Option<&P>> {
        (0..self.pages.len()).map(|at| self.page(at)).collect()
    }
}
