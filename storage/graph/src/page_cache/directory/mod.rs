//! Where pages of one kind are found, and how they are replaced while being read.
//!
//! A directory is an array of slots by block (or token). A slot has at most one page of the
//! present, whose delta grows with every commit, and some of the past. Readers load a page and keep
//! it as long as they like; who replaces pages or appends to deltas holds the lock of the directory.
//!
//! Building runs unlocked: [`Directory::begin`] hangs a fresh delta beside the page, to which
//! commits are appended from then on; only after that the rows are read. So whatever the rows lack
//! is in the delta. They may also hold more than the delta starts with: changes are stated so that
//! stating them twice does no harm.
//!
//! A page that is read much while it changes is replaced many times a second. So that older views need not have all these pages, the
//! first of them is *followed*: commits are appended to it for some time more, and those behind it are dropped as they are replaced.

mod eviction;
mod listing;

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::atomic::{AtomicBool, AtomicU32, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, LazyLock, OnceLock};
use std::time::Instant;

use arc_swap::{ArcSwap, ArcSwapOption, Guard};
use eviction::Spilled;
pub(super) use eviction::{AnyDirectory, Room, Usage};
use listing::Listing;
pub(crate) use listing::{Held, Pages};
use parking_lot::Mutex;
use smallvec::SmallVec;

use super::arrays::strings::SharedStrings;
use super::delta::Delta;
use crate::ids::Version;
use crate::value::Value;

/// A slot whose number is larger is never imaged: 2⁶⁴ ids have more blocks than an array can hold.
pub(super) const SLOTS_MAX: u64 = 1 << 24;
/// How many pages of the past a slot keeps: of moments, of intervals, replaced ones.
const PAST_MAX: [usize; 3] = [8, 16, 4];
/// A page that has not been changed for so long is worth building anew if it is read.
const CALM_SECONDS: u64 = 2;

/// How many uses of a page with changes pass between two looks at whether it is to get a better one.
pub(super) const HITS_PER_LOOK: u32 = 16;

/// A page of a moment is missed by a version that leads by one read for so many rows, within these bounds.
const ROWS_PER_READ: usize = 128;
const LEAD_MIN: u64 = 32;
const LEAD_MAX: u64 = u16::MAX as u64;

/// What every kind of page has.
pub(crate) trait Page: Default + Send + Sync + 'static {
    /// One change of what the page shows.
    type Change: Send + Sync + 'static;

    /// Whether a page that is replaced goes on to answer the versions it knows.
    const KEEPS_PAST: bool = true;

    /// The changes since the page was built.
    fn delta(&self) -> &Arc<Delta<Self::Change>>;

    /// Bytes of memory, without the delta.
    fn bytes(&self) -> usize;

    /// The bytes that a change has elsewhere, if they can be many.
    fn heap_of(_change: &Self::Change) -> usize {
        0
    }

    /// Entries of the base.
    fn rows(&self) -> usize;

    /// Whether the places of its changes grow with its rows, other than those within a block.
    const HAS_MANY_PLACES: bool = false;

    /// Whether the changes of one commit are at places far apart, and cost nothing to list twice.
    const CHANGES_ARE_SCATTERED: bool = false;

    /// Takes what it has in common with the other pages of its directory, before anybody reads it.
    fn share(&mut self, _strings: &mut SharedStrings) {}

    /// Appends the long arrays of a page of the present to `arrays`, and gives the page without them, which answers
    /// nothing. `None` if it has none that are worth it.
    fn split(&self, _arrays: &mut Vec<u8>) -> Option<Self> {
        None
    }

    /// The page that was split into this one and some arrays.
    fn joined(&self, _arrays: &[u8]) -> Option<Self> {
        None
    }
}

/// A page of the present whose successor can be made from it, without a look at the rows.
pub(crate) trait Absorb: Page {
    /// The page that has as its base what this one shows at a version; none if it cannot be had so.
    fn absorb(&self, version: u64, delta: Arc<Delta<Self::Change>>) -> Option<Self>;
}

/// A page and the versions it answers. What a reader of the [listing] looks at comes first, side by side.
#[repr(C)]
pub(crate) struct Dated<P> {
    pub from: Version,
    /// The first version it does not answer any more.
    to: AtomicU64,
    /// The tick of its last use through the listing.
    used: AtomicU64,
    /// How often it was used since it was looked at; counted for pages with changes.
    hits: AtomicU32,
    /// Whether its delta may have a change; kept while it is listed.
    has_changes: AtomicBool,
    /// Whether it was read lately; noted for pages of the past.
    was_read: AtomicBool,
    /// Whether a page of a moment was made beside it; noted for that of the present.
    has_moments: AtomicBool,
    /// Whether the entries of the page have intervals of their own.
    pub is_interval: bool,
    pub page: P,
    /// How many changes it had when that was last looked at, and, in the upper half, since which second it has them.
    calm: AtomicU64,
    /// The version that is asked for most lately, and in the upper 16 bits by how many reads it leads.
    favourite: AtomicU64,
}

impl<P> Dated<P> {
    pub fn new(from: Version, to: Version, is_interval: bool, page: P) -> Self {
        Self {
            from,
            to: AtomicU64::new(to.0),
            used: AtomicU64::new(0),
            hits: AtomicU32::new(0),
            has_changes: AtomicBool::new(false),
            calm: AtomicU64::new(0),
            favourite: AtomicU64::new(0),
            was_read: AtomicBool::new(true),
            has_moments: AtomicBool::new(false),
            is_interval,
            page,
        }
    }

    pub fn to(&self) -> Version {
        Version(self.to.load(Ordering::Acquire))
    }

    #[inline]
    pub fn covers(&self, version: Version) -> bool {
        self.from <= version && version.0 < self.to.load(Ordering::Relaxed)
    }

    /// Counts a use; returns whether it is one at which the changes are looked at.
    #[inline]
    pub fn hit(&self) -> bool {
        // Of uses at the same time one may be lost.
        let hits = (self.hits.load(Ordering::Relaxed) + 1) % HITS_PER_LOOK;
        self.hits.store(hits, Ordering::Relaxed);
        hits == 0
    }
}

impl<P: Page> Dated<P> {
    /// Counts some reads for the version that leads, or against it. Returns whether theirs has got so far ahead that a page of
    /// its moment would pay, which takes longer for a large page; then the count begins anew.
    pub fn votes_for(&self, version: Version, reads: u64) -> bool {
        let needed = ((self.page.rows() / ROWS_PER_READ) as u64).clamp(LEAD_MIN, LEAD_MAX);
        let seen = self.favourite.load(Ordering::Relaxed);
        let (favourite, lead) = match (seen << 16 >> 16, seen >> 48) {
            (favourite, lead) if favourite == version.0 => (favourite, lead + reads),
            (favourite, lead) if lead >= reads => (favourite, lead - reads),
            _ => (version.0, 0),
        };
        let has_won = lead >= needed;
        let lead = if has_won { 0 } else { lead };
        // Of votes at the same time one may be lost.
        self.favourite
            .store(lead << 48 | favourite, Ordering::Relaxed);
        has_won
    }

    /// Whether its changes have cost readers more than a successor would.
    pub fn has_cost_much(&self) -> bool {
        P::KEEPS_PAST && self.page.delta().has_cost_much(self.page.rows())
    }

    /// Whether nothing has been changed for a while. Asked now and then: the first time it is not known yet.
    pub fn is_calm(&self) -> bool {
        static BEGUN: LazyLock<Instant> = LazyLock::new(Instant::now);
        let now = BEGUN.elapsed().as_secs() + 1;
        let seen = self.calm.load(Ordering::Relaxed);
        let changes = u64::from(self.page.delta().len());
        if seen >> 32 > 0 && seen & u64::from(u32::MAX) == changes {
            return now - (seen >> 32) >= CALM_SECONDS;
        }
        self.calm.store(now << 32 | changes, Ordering::Relaxed);
        false
    }
}

/// Sets the tick of a last use. Mostly it is set already, and the cores go on sharing its cache line.
#[inline]
fn note_use(used: &AtomicU64, tick: u64) {
    if used.load(Ordering::Relaxed) != tick {
        used.store(tick, Ordering::Relaxed);
    }
}

/// A page in use.
pub(crate) type Found<P> = Guard<Arc<Dated<P>>>;

struct Slot<P> {
    present: ArcSwap<Dated<P>>,
    /// The page of the present in the file. It stays when the page is brought back, so that it can go again at no cost.
    spilled: ArcSwapOption<Spilled<P>>,
    past: ArcSwap<Vec<Arc<Dated<P>>>>,
    /// The tick of the last use, for eviction. The page of the present may know of a later one.
    used: AtomicU64,
    /// Its part of the bytes of the directory. Its deltas and sketches may have grown since.
    counted: AtomicUsize,
}

impl<P: Page> Slot<P> {
    fn new(absent: &Arc<Dated<P>>) -> Self {
        Self {
            present: ArcSwap::new(Arc::clone(absent)),
            spilled: ArcSwapOption::empty(),
            past: ArcSwap::default(),
            used: AtomicU64::new(0),
            counted: AtomicUsize::new(0),
        }
    }

    /// The tick of the last use of any of its pages.
    fn last_use(&self) -> u64 {
        let listed = self.present.load().used.load(Ordering::Relaxed);
        listed.max(self.used.load(Ordering::Relaxed))
    }

    fn bytes(&self) -> usize {
        let size = |dated: &Dated<P>| dated.page.bytes() + dated.page.delta().bytes();
        let (present, spilled) = (self.present.load(), self.spilled.load());
        let rest = spilled.as_ref().map_or(0, |spilled| {
            let delta = spilled.rest.delta();
            let is_counted = Arc::ptr_eq(delta, present.page.delta());
            spilled.bytes() + if is_counted { 0 } else { delta.bytes() }
        });
        let past: usize = self.past.load().iter().map(|past| size(past)).sum();
        size(&present) + rest + past
    }
}

/// A replaced page to which commits are still appended.
struct Followed<P> {
    dated: Arc<Dated<P>>,
    /// How often replaced pages were looked at since.
    looks: u32,
}

struct Writing<P: Page> {
    pending: HashMap<u64, Arc<Delta<P::Change>>>,
    followed: BTreeMap<u64, Followed<P>>,
    /// The slots that may have replaced pages.
    replaced: BTreeSet<u64>,
    bytes: usize,
}

impl<P: Page> Writing<P> {
    /// Keeps a page that is being replaced for the versions up to `recorded`, unless a followed one has them.
    fn retire(&mut self, at: u64, slot: &Slot<P>, dated: Arc<Dated<P>>, recorded: Version) {
        let is_covered = self.followed.contains_key(&at);
        if !is_covered && dated.has_cost_much() {
            let dated = Arc::clone(&dated);
            self.followed.insert(at, Followed { dated, looks: 0 });
        } else {
            dated.to.store(recorded.0 + 1, Ordering::Release);
        }
        if !is_covered && P::KEEPS_PAST {
            put_past(slot, dated);
        }
    }

    /// Lets the followed page of a slot answer the versions before one only. It is kept like one that was just replaced.
    fn unfollow(&mut self, at: u64, to: Version) {
        if let Some(Followed { dated, .. }) = self.followed.remove(&at) {
            dated.to.store(to.0, Ordering::Release);
            dated.was_read.store(true, Ordering::Relaxed);
        }
    }

    /// Has the pages of a slot changed, and counts their bytes.
    fn change<T>(&mut self, slot: &Slot<P>, change: impl FnOnce() -> T) -> T {
        let changed = change();
        self.count(slot);
        changed
    }

    /// Counts the bytes of a slot anew, and returns them.
    fn count(&mut self, slot: &Slot<P>) -> usize {
        let bytes = slot.bytes();
        self.bytes = self.bytes + bytes - slot.counted.swap(bytes, Ordering::Relaxed);
        bytes
    }
}

/// The pages of one kind.
pub(crate) struct Directory<P: Page> {
    /// A slot is made with its first page: a property has none in most blocks.
    slots: ArcSwap<Vec<OnceLock<Arc<Slot<P>>>>>,
    listing: ArcSwap<Listing<P>>,
    /// Stands where there is no page: covers no version.
    absent: Arc<Dated<P>>,
    writing: Mutex<Writing<P>>,
    strings: Mutex<SharedStrings>,
}

impl<P: Page> Default for Directory<P> {
    fn default() -> Self {
        Self {
            slots: ArcSwap::default(),
            listing: ArcSwap::default(),
            absent: Arc::new(Dated::new(Version::MAX, Version(0), false, P::default())),
            writing: Mutex::new(Writing {
                pending: HashMap::new(),
                followed: BTreeMap::new(),
                replaced: BTreeSet::new(),
                bytes: 0,
            }),
            strings: Mutex::default(),
        }
    }
}

impl<P: Page> Directory<P> {
    /// The page that answers a version: that of the present, unless it has changed since a version
    /// that is not the latest, and there is one of the moment.
    #[inline]
    pub fn find(&self, at: u64, version: Version, is_latest: bool, tick: u64) -> Option<Found<P>> {
        let slots = self.slots.load();
        let slot = slots.get(usize::try_from(at).ok()?)?.get()?;
        note_use(&slot.used, tick);
        let present = slot.present.load();
        let is_present = present.covers(version);
        if is_present && (is_latest || !present.has_moments.load(Ordering::Relaxed)) {
            return Some(present);
        }
        let past = slot.past.load();
        match past.iter().find(|dated| dated.covers(version)) {
            Some(found) if !(is_present && (found.is_interval || is_replaced(found))) => {
                if !found.was_read.load(Ordering::Relaxed) {
                    found.was_read.store(true, Ordering::Relaxed);
                }
                Some(Guard::from_inner(Arc::clone(found)))
            }
            _ => is_present.then_some(present),
        }
    }

    /// Of the pages that answer a version, the one that answers most of those behind it.
    pub fn find_longest(&self, at: u64, version: Version, tick: u64) -> Option<Found<P>> {
        let slots = self.slots.load();
        let slot = slots.get(usize::try_from(at).ok()?)?.get()?;
        note_use(&slot.used, tick);
        let present = slot.present.load();
        if present.covers(version) {
            return Some(present);
        }
        let past = slot.past.load();
        let found = past
            .iter()
            .filter(|dated| dated.covers(version))
            .max_by_key(|dated| dated.to())?;
        Some(Guard::from_inner(Arc::clone(found)))
    }

    /// Whether there is a page in memory that answers a version.
    pub fn covers(&self, at: u64, version: Version) -> bool {
        self.known_slot(at).is_some_and(|slot| {
            slot.present.load().covers(version)
                || slot.past.load().iter().any(|dated| dated.covers(version))
        })
    }

    /// Whether there is a page of the present, be it in the file.
    pub fn has_present(&self, at: u64) -> bool {
        self.present(at).is_some() || self.spilled(at, Version::MAX).is_some()
    }

    /// The page of the present, if it is in memory.
    pub fn present(&self, at: u64) -> Option<Found<P>> {
        let slots = self.slots.load();
        let slot = slots.get(usize::try_from(at).ok()?)?.get()?;
        let present = slot.present.load();
        (!Arc::ptr_eq(&present, &self.absent)).then_some(present)
    }

    /// Begins to build a page of the present.
    pub fn begin(&self, at: u64) -> Arc<Delta<P::Change>> {
        let delta = Arc::new(Delta::default());
        if P::HAS_MANY_PLACES
            && let Some(found) = self.present(at)
        {
            delta.size_for(found.page.rows());
        }
        self.writing.lock().pending.insert(at, Arc::clone(&delta));
        delta
    }

    /// Gives up building a page.
    pub fn abandon(&self, at: u64) {
        self.writing.lock().pending.remove(&at);
    }

    /// Puts a page of the present in place of the one before, which goes on to answer versions up
    /// to `recorded`. Returns whether it did: everything may have been cleared meanwhile.
    pub fn install(&self, at: u64, from: Version, recorded: Version, mut page: P) -> bool {
        if P::HAS_MANY_PLACES {
            page.delta().size_for(page.rows());
        }
        page.share(&mut self.strings.lock());
        let mut writing = self.writing.lock();
        match writing.pending.remove(&at) {
            Some(pending) if Arc::ptr_eq(&pending, page.delta()) => {}
            Some(other) => {
                writing.pending.insert(at, other);
                return false;
            }
            None => return false,
        }
        let Some(slot) = self.slot(at) else {
            return false;
        };
        writing.replaced.insert(at);
        let old = slot.present.load_full();
        if !Arc::ptr_eq(&old, &self.absent) {
            writing.retire(at, &slot, old, recorded);
        }
        slot.spilled.store(None);
        let new = Dated::new(from, Version::MAX, false, page);
        self.set_present(at, &slot, Some(Arc::new(new)));
        writing.count(&slot);
        true
    }

    /// Adds a page of the past. Returns whether another one of an interval had to make way for it.
    pub fn install_past(&self, at: u64, mut dated: Dated<P>) -> bool {
        dated.page.share(&mut self.strings.lock());
        let mut writing = self.writing.lock();
        let Some(slot) = self.slot(at) else {
            return false;
        };
        if !dated.is_interval
            && let Some(present) = self.present(at)
        {
            present.has_moments.store(true, Ordering::Relaxed);
        }
        writing.change(&slot, || put_past(&slot, Arc::new(dated)))
    }

    /// As [`SharedStrings::intern`].
    pub fn intern(&self, value: Value) -> Value {
        match value {
            Value::String(_) => self.strings.lock().intern(value),
            _ => value,
        }
    }

    fn known_slot(&self, at: u64) -> Option<Arc<Slot<P>>> {
        self.slots
            .load()
            .get(usize::try_from(at).ok()?)?
            .get()
            .cloned()
    }

    /// The slot of a number, made if it is not there yet. The lock must be held.
    fn slot(&self, at: u64) -> Option<Arc<Slot<P>>> {
        if at >= SLOTS_MAX {
            return None;
        }
        let at = at as usize;
        let slots = self.slots.load();
        if slots.len() <= at {
            let mut longer = Vec::clone(&slots);
            longer.resize_with((at + 1).max(slots.len() * 3 / 2), OnceLock::new);
            self.slots.store(Arc::new(longer));
        }
        Some(Arc::clone(
            self.slots.load()[at].get_or_init(|| Arc::new(Slot::new(&self.absent))),
        ))
    }

    /// Hands the deltas that the changes of a version in a slot belong to over to `append`. Returns whether that of the
    /// present page, if there is one, [is long](Delta::is_long).
    pub fn record(
        &self,
        at: u64,
        version: Version,
        least: u32,
        mut append: impl FnMut(&Delta<P::Change>),
    ) -> Option<bool> {
        let mut writing = self.writing.lock();
        if let Some(pending) = writing.pending.get(&at) {
            append(pending);
        }
        if let Some(page) = writing.followed.get(&at).map(|it| &it.dated.page) {
            match page.delta().is_long(page.rows(), least) {
                true => writing.unfollow(at, version),
                false => append(page.delta()),
            }
        }
        let slots = self.slots.load();
        let slot = usize::try_from(at)
            .ok()
            .and_then(|at| slots.get(at)?.get())?;
        let present = slot.present.load();
        let mut append = |delta: &Delta<P::Change>, rows| {
            append(delta);
            Some(delta.is_long(rows, least))
        };
        if Arc::ptr_eq(&present, &self.absent) {
            let spilled = slot.spilled.load();
            let spilled = spilled.as_ref()?;
            return append(spilled.rest.delta(), spilled.rows);
        }
        // Readers learn of it as of the changes: before their version is published.
        if !present.has_changes.load(Ordering::Relaxed) {
            present.has_changes.store(true, Ordering::Relaxed);
        }
        append(present.page.delta(), present.page.rows())
    }

    /// The numbers of slots that have a page or are getting one.
    pub fn live(&self) -> SmallVec<u64, 8> {
        let (writing, mut live) = (self.writing.lock(), SmallVec::new());
        for (at, slot) in numbered(&self.slots.load()) {
            if !Arc::ptr_eq(&slot.present.load(), &self.absent) {
                live.push(at);
            }
        }
        for at in writing.pending.keys() {
            if let Err(place) = live.binary_search(at) {
                live.insert(place, *at);
            }
        }
        live
    }
}

/// The slots that have been made.
fn numbered<S>(slots: &[OnceLock<S>]) -> impl Iterator<Item = (u64, &S)> {
    (0..)
        .zip(slots)
        .filter_map(|(at, slot)| Some((at, slot.get()?)))
}

/// Whether a page of the past was one of the present.
fn is_replaced<P: Page>(dated: &Dated<P>) -> bool {
    !dated.is_interval && !dated.page.delta().is_empty()
}

/// Adds a page of the past, and lets go of those of intervals that it makes superfluous and of the oldest of its
/// kind if there are many; returns whether there were many of intervals. The quickest come first: pages of one
/// moment, then pages of intervals, then pages of the present that were replaced, which have changes to look
/// through.
fn put_past<P: Page>(slot: &Slot<P>, dated: Arc<Dated<P>>) -> bool {
    let rank = |dated: &Dated<P>| match dated.is_interval {
        true => 1,
        false if is_replaced(dated) => 2,
        false => 0,
    };
    let is_superfluous = |old: &Dated<P>| {
        let is_within = dated.from <= old.from && old.to() <= dated.to();
        dated.is_interval && old.is_interval && is_within
    };
    let past = slot.past.load();
    let old = past.iter().filter(|old| !is_superfluous(old)).cloned();
    let mut past = vec![Arc::clone(&dated)];
    past.extend(old);
    past.sort_by_key(|dated| rank(dated));
    let mut counts = [0; 3];
    past.retain(|dated| {
        let rank = rank(dated);
        counts[rank] += 1;
        counts[rank] <= PAST_MAX[rank]
    });
    slot.past.store(Arc::new(past));
    counts[1] > PAST_MAX[1]
}

#[cfg(test)]
mod tests {
    use std::thread;
    use std::time::Duration;

    use super::*;
    use crate::page_cache::pages::column::ColumnPage;

    /// The memory of a replaced page goes to the next page of any slot. Before 1.9.5, `arc-swap` could give that one to a reader
    /// that was interrupted on its way to the replaced one.
    #[test]
    fn an_interrupted_reader_never_gets_the_page_of_another_slot() {
        const REPLACEMENTS: u64 = 1_000_000;
        const INTERRUPTERS: usize = 2;

        let page = |at| {
            let page = ColumnPage::default();
            Arc::new(Dated::new(Version(at), Version::MAX, false, page))
        };
        let slots = [0, 1].map(|at| Slot::new(&page(at)));
        let is_done = AtomicBool::new(false);
        let repeat = |step: &dyn Fn()| {
            while !is_done.load(Ordering::Relaxed) {
                step();
            }
        };
        thread::scope(|scope| {
            scope.spawn(|| repeat(&|| assert_eq!(slots[0].present.load().from, Version(0))));
            for _ in 0..INTERRUPTERS {
                // A thread that wakes takes the core from one that is busy.
                scope.spawn(|| repeat(&|| thread::sleep(Duration::from_micros(1))));
            }
            for at in (0..REPLACEMENTS).map(|turn| turn % 2) {
                slots[at as usize].present.store(page(at));
            }
            is_done.store(true, Ordering::Relaxed);
        });
    }
}
