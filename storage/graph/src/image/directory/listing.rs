//! The pages of the present of a directory, all behind one pointer.
//!
//! Borrowing a page from its slot takes atomic operations, and the processor waits for memory at each of them. Ids that jump from
//! block to block need dozens of pages, so their reader borrows the listing once. It is never changed: whoever replaces a page copies
//! the table that has it, and the list of tables.

use std::ops::Deref;
use std::sync::Arc;

use arc_swap::Guard;

use super::{Dated, Directory, Found, Page, Slot};
use crate::ids::Version;
use crate::reads::count_page;

/// The slots of a table.
const TABLE_SLOTS: usize = 32;

type Table<P> = [Option<(Arc<Dated<P>>, Arc<Slot<P>>)>; TABLE_SLOTS];

/// See the module.
pub(super) type Listing<P> = Vec<Option<Arc<Table<P>>>>;

/// A listing as the reader of a version has it. It keeps all its pages in memory, so it is held for one batch only.
pub(crate) struct Pages<P> {
    listing: Option<Guard<Arc<Listing<P>>>>,
    version: Version,
    is_latest: bool,
    tick: u64,
}

/// A page in use, however it was come by.
pub(crate) enum Held<'p, P> {
    Listed(&'p P),
    Found(Found<P>),
}

impl<P> Deref for Held<'_, P> {
    type Target = P;

    #[inline]
    fn deref(&self) -> &P {
        match self {
            Self::Listed(page) => page,
            Self::Found(found) => &found.page,
        }
    }
}

impl<P: Page> Directory<P> {
    /// The pages for a reader; the arguments are those of [`find`](Self::find).
    pub fn pages(&self, version: Version, is_latest: bool, tick: u64) -> Pages<P> {
        Pages {
            listing: Some(self.listing.load()),
            version,
            is_latest,
            tick,
        }
    }

    /// Gives a slot its page of the present, or none. The lock must be held.
    pub(super) fn set_present(&self, at: u64, slot: &Arc<Slot<P>>, page: Option<Arc<Dated<P>>>) {
        let (number, place) = (at as usize / TABLE_SLOTS, at as usize % TABLE_SLOTS);
        let mut listing = Listing::clone(&self.listing.load());
        listing.resize(listing.len().max(number + 1), None);
        let table = listing[number].get_or_insert_default();
        Arc::make_mut(table)[place] = page.clone().map(|page| (page, Arc::clone(slot)));
        self.listing.store(Arc::new(listing));
        slot.present
            .store(page.unwrap_or_else(|| Arc::clone(&self.absent)));
    }
}

impl<P: Page> Pages<P> {
    /// Of no directory.
    pub const fn none() -> Self {
        Self {
            listing: None,
            version: Version(0),
            is_latest: false,
            tick: 0,
        }
    }

    /// The page of a slot: the listed one if there is no more to it, else what `find` finds.
    #[inline]
    pub fn get(&self, at: u64, find: impl FnOnce() -> Option<Found<P>>) -> Option<Held<'_, P>> {
        match self.listed(at) {
            Some(page) => Some(Held::Listed(page)),
            None => find().map(Held::Found),
        }
    }

    /// Puts the page of each of some slots into its place. False once one is not [listed](Self::listed).
    #[inline]
    pub fn fill<'p>(
        &'p self,
        slots: impl Iterator<Item = u64>,
        pages: &mut [Option<&'p P>],
    ) -> bool {
        pages.iter_mut().zip(slots).all(|(page, at)| {
            *page = self.listed(at);
            page.is_some()
        })
    }

    /// The listed page of a slot, if there is no more to it.
    #[inline]
    pub fn listed(&self, at: u64) -> Option<&P> {
        let at = usize::try_from(at).ok()?;
        let table = self.listing.as_ref()?.get(at / TABLE_SLOTS)?.as_ref()?;
        let (dated, slot) = table[at % TABLE_SLOTS].as_ref()?;
        if !dated.covers(self.version) {
            return None;
        }
        if !dated.page.delta().is_empty() {
            // Whether a page with changes is to get a better one is looked at where it is found.
            if !self.is_latest || dated.is_due() {
                return None;
            }
            dated.hit();
        }
        slot.note_use(self.tick);
        count_page();
        Some(&dated.page)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::image::column::ColumnPage;
    use crate::image::directory::{AnyDirectory, Room};
    use crate::value::Value;

    const AT: u64 = 2 * TABLE_SLOTS as u64 + 1;

    fn install(directory: &Directory<ColumnPage>, at: u64, version: u64) {
        let page = ColumnPage::new(vec![Value::Int(version.cast_signed())], directory.begin(at));
        assert!(directory.install(at, Version(version), Version(version), page));
    }

    fn value(pages: &Pages<ColumnPage>, at: u64) -> Option<Value> {
        Some(pages.listed(at)?.value(0, pages.version.0))
    }

    #[test]
    fn a_listing_has_the_pages_that_the_slots_had_when_it_was_taken() {
        let directory = Directory::default();
        let pages = |version| directory.pages(Version(version), true, 7);
        install(&directory, AT, 3);
        install(&directory, AT + 1, 3);
        let first = pages(4);
        assert_eq!(value(&first, AT), Some(Value::Int(3)));
        for other in [0, AT - 1, 10 * AT, u64::MAX] {
            assert_eq!(value(&first, other), None);
        }
        assert_eq!(value(&pages(2), AT), None, "it is younger");
        let mut ticks = Vec::new();
        directory.usage(&mut |_, usage| ticks.push(usage.tick));
        assert_eq!(ticks, [7, 0]);

        install(&directory, AT, 5);
        assert_eq!(value(&pages(5), AT), Some(Value::Int(5)));
        assert_eq!(value(&first, AT), Some(Value::Int(3)));

        let file = &|| None;
        directory.evict(AT, &Room { bytes: 0, file });
        assert_eq!(value(&pages(5), AT), None);
        assert_eq!(value(&pages(5), AT + 1), Some(Value::Int(3)));
        directory.clear();
        assert_eq!(value(&pages(5), AT + 1), None);
    }

    #[test]
    fn a_page_with_changes_is_left_to_be_found_when_it_is_due() {
        let directory = Directory::default();
        install(&directory, AT, 3);
        directory.record(AT, 0, |delta| {
            delta.append(0, 4, Value::Int(4));
        });
        assert_eq!(value(&directory.pages(Version(3), false, 0), AT), None);
        let latest = directory.pages(Version(4), true, 0);
        let listed: Vec<_> = std::iter::from_fn(|| value(&latest, AT))
            .take(100)
            .collect();
        assert_eq!(listed, vec![Value::Int(4); 15]);
        assert!(directory.present(AT).is_some_and(|found| found.hit()));
        assert_eq!(value(&latest, AT), Some(Value::Int(4)));
    }
}
