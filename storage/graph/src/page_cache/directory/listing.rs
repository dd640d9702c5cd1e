//! The pages of the present of a directory, all behind one pointer.
//!
//! Borrowing a page from its slot takes atomic operations, and the processor waits for memory at each of them. Ids that jump from
//! block to block need dozens of pages, so their reader borrows the listing once. It is never changed: whoever replaces a page copies
//! the table that has it, and the list of tables. Of a page without changes its reader touches neither the slot nor the delta, each
//! of which lies somewhere else in memory.

use std::ops::Deref;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use arc_swap::Guard;

use super::{Dated, Directory, Found, Page, Slot, note_use};
use crate::ids::Version;
use crate::page_cache::{PageCache, What};
use crate::read::counters::count_pages;

/// The slots of a table.
const TABLE_SLOTS: usize = 64;

type Table<P> = [Option<Arc<Dated<P>>>; TABLE_SLOTS];

/// See the module.
pub(super) type Listing<P> = Vec<Option<Arc<Table<P>>>>;

/// A listing as the reader of a version has it. It keeps all its pages in memory, so it is held for one batch only.
pub(crate) struct Pages<'i, P> {
    listing: Option<Guard<Arc<Listing<P>>>>,
    /// Who looks at pages with changes now and then, and what the page of the first block shows.
    owner: Option<(&'i PageCache, What)>,
    version: Version,
    is_latest: bool,
    tick: u64,
}

/// A page of a listing.
pub(crate) struct Listed<'p, P> {
    pub page: &'p P,
    /// If not, its delta need not be looked at.
    pub has_changes: bool,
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
    pub fn pages(&self, version: Version, is_latest: bool, tick: u64) -> Pages<'static, P> {
        Pages {
            listing: Some(self.listing.load()),
            owner: None,
            version,
            is_latest,
            tick,
        }
    }

    /// Gives a slot its page of the present, or none. The lock must be held.
    pub(super) fn set_present(&self, at: u64, slot: &Slot<P>, page: Option<Arc<Dated<P>>>) {
        slot.used.store(slot.last_use(), Ordering::Relaxed);
        if let Some(dated) = &page {
            let has_changes = !dated.page.delta().is_empty();
            dated.has_changes.store(has_changes, Ordering::Relaxed);
        }
        let (number, place) = (at as usize / TABLE_SLOTS, at as usize % TABLE_SLOTS);
        let mut listing = Listing::clone(&self.listing.load());
        listing.resize(listing.len().max(number + 1), None);
        let table = listing[number].get_or_insert_with(|| Arc::new([const { None }; _]));
        Arc::make_mut(table)[place].clone_from(&page);
        self.listing.store(Arc::new(listing));
        slot.present
            .store(page.unwrap_or_else(|| Arc::clone(&self.absent)));
    }
}

impl<'i, P: Page> Pages<'i, P> {
    /// Of no directory.
    pub const fn none() -> Self {
        Self {
            listing: None,
            owner: None,
            version: Version(0),
            is_latest: false,
            tick: 0,
        }
    }

    /// The same as pages of some kinds, which show something of the first block and of those behind it.
    #[inline]
    pub(in crate::page_cache) fn of(self, page_cache: &'i PageCache, first: What) -> Self {
        let owner = Some((page_cache, first));
        Self { owner, ..self }
    }

    /// The page of a slot: the listed one if there is no more to it, else what `find` finds.
    #[inline]
    pub fn get(&self, at: u64, find: impl FnOnce() -> Option<Found<P>>) -> Option<Held<'_, P>> {
        match self.listed(at) {
            Some(listed) => Some(Held::Listed(listed.page)),
            None => find().map(Held::Found),
        }
    }

    /// The listed page of a slot, if there is no more to it.
    #[inline]
    pub fn listed(&self, at: u64) -> Option<Listed<'_, P>> {
        let mut found = None;
        self.each([(at, ())], |(), listed| found = Some(listed));
        found
    }

    /// The page of the present of a slot, whichever versions it answers. That does not count as a use.
    #[inline]
    pub fn peek(&self, at: u64) -> Option<&P> {
        Some(&dated(self.listing.as_ref()?, at)?.page)
    }

    /// Visits some items, each with the page of its slot. False once one is not [listed](Self::listed).
    #[inline(always)]
    pub fn each<'p, T>(
        &'p self,
        items: impl IntoIterator<Item = (u64, T)>,
        mut visit: impl FnMut(T, Listed<'p, P>),
    ) -> bool {
        let tables = self.listing.as_ref().map_or(&[][..], |tables| tables);
        let (version, is_latest, tick) = (self.version, self.is_latest, self.tick);
        let listed = |at: u64| {
            let dated = dated(tables, at).filter(|dated| dated.covers(version))?;
            let has_changes = dated.has_changes.load(Ordering::Relaxed);
            if has_changes {
                // A page of the moment may answer an older version better.
                if !is_latest && dated.has_moments.load(Ordering::Relaxed) {
                    return None;
                }
                if dated.hit()
                    && let Some((page_cache, first)) = self.owner
                {
                    page_cache.look_at_listed(dated, version, first.of_block(at));
                }
            }
            note_use(&dated.used, tick);
            let page = &dated.page;
            Some(Listed { page, has_changes })
        };
        let mut count = 0;
        for (at, item) in items {
            let Some(listed) = listed(at) else {
                count_pages(count);
                return false;
            };
            visit(item, listed);
            count += 1;
        }
        count_pages(count);
        true
    }
}

#[inline(always)]
fn dated<P>(tables: &[Option<Arc<Table<P>>>], at: u64) -> Option<&Dated<P>> {
    let at = usize::try_from(at).ok()?;
    tables.get(at / TABLE_SLOTS)?.as_ref()?[at % TABLE_SLOTS].as_deref()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::page_cache::directory::{AnyDirectory, Room};
    use crate::page_cache::pages::column::ColumnPage;
    use crate::page_cache::spill::SpillFile;
    use crate::value::Value;

    const AT: u64 = 2 * TABLE_SLOTS as u64 + 1;

    fn install(directory: &Directory<ColumnPage>, at: u64, version: u64) {
        let page = ColumnPage::new(vec![Value::Int(version.cast_signed())], directory.begin(at));
        assert!(directory.install(at, Version(version), Version(version), page));
    }

    fn value(pages: &Pages<'_, ColumnPage>, at: u64) -> Option<Value> {
        Some(pages.listed(at)?.page.value(0, pages.version.0))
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
    fn a_listed_page_is_known_to_have_changes_however_it_came_by_them() {
        let directory = Directory::default();
        let change = |version| {
            directory.record(AT, Version(version), 0, |delta| {
                _ = delta.append(0, version, Value::Null)
            })
        };
        let has_changes = || {
            let pages = directory.pages(Version(9), true, 7);
            pages.listed(AT).map(|listed| listed.has_changes)
        };
        install(&directory, AT, 1);
        assert_eq!(has_changes(), Some(false));
        change(2);
        assert_eq!(has_changes(), Some(true));

        let built = ColumnPage::new(vec![Value::Int(2)], directory.begin(AT));
        change(3);
        assert!(directory.install(AT, Version(2), Version(3), built));
        assert_eq!(has_changes(), Some(true), "while it was built");

        install(&directory, AT, 4);
        directory.usage(&mut |_, usage| assert_eq!(usage.tick, 7, "that of the page before"));
        let folder = tempfile::tempdir().unwrap();
        let file = &|| SpillFile::create(folder.path()).ok();
        directory.evict(
            AT,
            &Room {
                bytes: usize::MAX,
                file,
            },
        );
        change(5);
        assert_eq!(has_changes(), None);
        assert!(directory.restore(AT));
        assert_eq!(has_changes(), Some(true), "while it was in the file");
    }

    #[test]
    fn a_page_with_changes_stays_listed_unless_a_moment_may_answer() {
        let directory = Directory::default();
        install(&directory, AT, 3);
        directory.record(AT, Version(4), 0, |delta| {
            delta.append(0, 4, Value::Int(4));
        });
        let values = || [3, 4].map(|at| value(&directory.pages(Version(at), at == 4, 0), AT));
        for _ in 0..100 {
            assert_eq!(values(), [3, 4].map(|value| Some(Value::Int(value))));
        }
        let moment = Dated::new(Version(3), Version(4), false, ColumnPage::default());
        directory.install_past(AT, moment);
        assert_eq!(values(), [None, Some(Value::Int(4))]);
    }
}
