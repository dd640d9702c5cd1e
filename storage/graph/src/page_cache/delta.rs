//! What changed since a page was built: append-only, each entry stamped with its version.
//!
//! One thread appends at a time (the one that applies commits); readers never wait. Entries of
//! places that share a bucket form a chain from the newest to the oldest, so a reader walks only
//! what concerns its place, and a place without changes costs one load.
//!
//! An entry is written before the head of its chain points to it, and the version that made it is
//! published after that. So a reader that has seen a version published sees every entry of it, and
//! what it sees of later versions it skips.

use std::ops::Range;
use std::sync::atomic::{AtomicU64, AtomicUsize};

use super::sync::{AtomicU32, OnceLock, Ordering};
use crate::prefetch::prefetch;

/// The least number of buckets; it is always a power of two.
#[cfg(not(loom))]
const BUCKETS: usize = 4_096;
#[cfg(loom)]
const BUCKETS: usize = 2;

/// Entries of the first chunk; every further chunk has twice as many as the one before.
#[cfg(not(loom))]
const FIRST: u32 = 32;
#[cfg(loom)]
const FIRST: u32 = 1;

#[cfg(not(loom))]
const CHUNKS: usize = 27;
#[cfg(loom)]
const CHUNKS: usize = 3;

/// To set an entry waits until its memory is there, so that is asked for so many entries before.
const ENTRIES_AHEAD: usize = 4;

/// A page is built anew when it has more than one change for so many rows.
const ROWS_PER_CHANGE: usize = 32;

/// To make the successor of a page takes about as long as to pass a change for so many of its rows, and so many changes more.
const ROWS_PER_PASSED: usize = 8;
const PASSED_PER_BUILD: usize = 16_384;

/// Changes that hold more than this are many, whatever their number.
const HEAP_BYTES_MAX: usize = 8 << 20;

struct Entry<T> {
    place: u64,
    version: u64,
    /// One more than the number of the entry before it in the chain; 0 at its end.
    before: u32,
    item: T,
}

type Chunk<T> = Box<[OnceLock<Entry<T>>]>;

type Bits = [AtomicU64; BUCKETS.div_ceil(64)];

struct Inner<T> {
    /// One more than the number of the newest entry of each bucket; 0 if there is none.
    heads: Box<[AtomicU32]>,
    chunks: [OnceLock<Chunk<T>>; CHUNKS],
    /// A bit for each of the least number of buckets that has a change. Other than the heads, those of many pages fit into
    /// the cache of a processor.
    touched: Bits,
    /// The least and the greatest place.
    least: AtomicU64,
    greatest: AtomicU64,
    passed: Passed,
}

/// How many changes readers have gone through. They write it, so it has a cache line to itself.
#[derive(Default)]
#[repr(align(64))]
struct Passed(AtomicUsize);

impl<T> Inner<T> {
    #[inline]
    fn head(&self, place: u64) -> &AtomicU32 {
        &self.heads[place as usize & (self.heads.len() - 1)]
    }
}

/// Which elements of a block have a change, by their numbers.
#[derive(Clone, Copy)]
pub(crate) struct Touched<'d>(&'d Bits);

impl Default for Touched<'_> {
    fn default() -> Self {
        static NONE: Bits = [const { AtomicU64::new(0) }; _];
        Self(&NONE)
    }
}

impl Touched<'_> {
    #[inline]
    pub fn has(self, local: u64) -> bool {
        let word = self.0[local as usize % BUCKETS / 64].load(Ordering::Relaxed);
        word & 1 << (local % 64) != 0
    }
}

/// Changes by place: the number of an element within its block, an id, or a hash.
pub(crate) struct Delta<T> {
    inner: OnceLock<Box<Inner<T>>>,
    length: AtomicU32,
    /// The bytes that the changes have elsewhere.
    heap: AtomicUsize,
    /// How many buckets the first change makes.
    buckets: AtomicUsize,
}

impl<T> Default for Delta<T> {
    fn default() -> Self {
        Self {
            inner: OnceLock::new(),
            length: AtomicU32::new(0),
            heap: AtomicUsize::new(0),
            buckets: AtomicUsize::new(BUCKETS),
        }
    }
}

/// The chunk of an entry and its place within.
const fn locate(number: u32) -> (usize, usize) {
    let at = number as u64 + FIRST as u64;
    let chunk = at.ilog2() - FIRST.ilog2();
    (chunk as usize, (at - ((FIRST as u64) << chunk)) as usize)
}

impl<T> Delta<T> {
    /// Keeps the chains short beside a page of so many rows, each at a place of its own. Too late after the first change.
    pub fn size_for(&self, rows: usize) {
        let buckets = (2 * rows / ROWS_PER_CHANGE).next_power_of_two();
        self.buckets.store(buckets.max(BUCKETS), Ordering::Relaxed);
    }

    /// Appends a change. Only one thread may append at a time, and only in order of versions.
    pub fn append(&self, place: u64, version: u64, item: T) -> u32 {
        let inner = self.inner.get_or_init(|| {
            Box::new(Inner {
                heads: (0..self.buckets.load(Ordering::Relaxed))
                    .map(|_| AtomicU32::new(0))
                    .collect(),
                chunks: std::array::from_fn(|_| OnceLock::new()),
                touched: std::array::from_fn(|_| AtomicU64::new(0)),
                least: AtomicU64::new(place),
                greatest: AtomicU64::new(place),
                passed: Passed::default(),
            })
        });
        let (word, bit) = (
            &inner.touched[place as usize % BUCKETS / 64],
            1 << (place % 64),
        );
        word.store(word.load(Ordering::Relaxed) | bit, Ordering::Relaxed);
        if place < inner.least.load(Ordering::Relaxed) {
            inner.least.store(place, Ordering::Relaxed);
        } else if place > inner.greatest.load(Ordering::Relaxed) {
            inner.greatest.store(place, Ordering::Relaxed);
        }
        let number = self.length.load(Ordering::Relaxed);
        let (chunk, at) = locate(number);
        let slots = inner.chunks[chunk].get_or_init(|| {
            (0..(FIRST as usize) << chunk)
                .map(|_| OnceLock::new())
                .collect()
        });
        prefetch(slots, at + ENTRIES_AHEAD);
        let head = inner.head(place);
        let before = head.load(Ordering::Relaxed);
        let is_free = slots[at]
            .set(Entry {
                place,
                version,
                before,
                item,
            })
            .is_ok();
        debug_assert!(is_free, "two threads append to one delta");
        head.store(number + 1, Ordering::Release);
        self.length.store(number + 1, Ordering::Release);
        number + 1
    }

    /// Reads where changes of some places are to be hung, to no end but that the processor has it afterwards. To append, it waits
    /// for each by itself.
    pub fn fetch(&self, places: impl Iterator<Item = u64>) {
        if let Some(inner) = self.inner.get() {
            let heads = places.map(|place| inner.head(place).load(Ordering::Relaxed));
            std::hint::black_box(heads.max());
        }
    }

    /// Prefetches what a pass over [all](Self::all) changes begins with.
    pub fn prefetch(&self) {
        let Some(inner) = self.inner.get() else {
            return;
        };
        prefetch(std::slice::from_ref(&inner.passed), 0);
        if let Some(slots) = inner.chunks[0].get() {
            (0..self.len().min(FIRST)).for_each(|at| prefetch(slots, at as usize));
        }
    }

    /// Prefetches what a pass over those [of a place](Self::of_place) begins with.
    #[inline]
    pub fn prefetch_newest(&self, place: u64) {
        if let Some(inner) = self.inner.get()
            && let Some((chunk, at)) = inner
                .head(place)
                .load(Ordering::Relaxed)
                .checked_sub(1)
                .map(locate)
            && let Some(slots) = inner.chunks[chunk].get()
        {
            prefetch(slots, at);
        }
    }

    /// The number of changes.
    pub fn len(&self) -> u32 {
        self.length.load(Ordering::Acquire)
    }

    /// Notes bytes that changes have elsewhere.
    pub fn add_heap(&self, bytes: usize) {
        self.heap.fetch_add(bytes, Ordering::Relaxed);
    }

    /// Roughly its memory.
    pub fn bytes(&self) -> usize {
        self.inner.get().map_or(0, |inner| {
            let entries = (FIRST as usize + 2 * self.len() as usize) * (size_of::<T>() + 24);
            size_of::<Inner<T>>()
                + size_of_val(&*inner.heads)
                + entries
                + self.heap.load(Ordering::Relaxed)
        })
    }

    /// Whether a page of so many rows is better built anew, which takes more than `least` changes unless they are large.
    pub fn is_long(&self, rows: usize, least: u32) -> bool {
        self.len() as usize > (rows / ROWS_PER_CHANGE).max(least as usize)
            || self.heap.load(Ordering::Relaxed) > HEAP_BYTES_MAX
    }

    /// Notes that a reader has spent as long on changes as it takes to pass so many in their order.
    #[inline]
    pub fn note_passed(&self, changes: usize) {
        if let Some(Passed(passed)) = self.inner.get().map(|inner| &inner.passed) {
            // Of notes at the same time one may be lost.
            let all = passed.load(Ordering::Relaxed).saturating_add(changes);
            passed.store(all, Ordering::Relaxed);
        }
    }

    /// Whether readers have spent longer on the changes than it takes to build a page of so many rows anew.
    pub fn has_cost_much(&self, rows: usize) -> bool {
        let passed = |inner: &Inner<T>| inner.passed.0.load(Ordering::Relaxed);
        self.inner.get().map_or(0, |inner| passed(inner))
            > rows / ROWS_PER_PASSED + PASSED_PER_BUILD
    }

    /// Whether nothing has changed.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Whether there may be a change of a place.
    #[inline]
    pub fn touches(&self, place: u64) -> bool {
        !self.is_empty()
            && self.inner.get().is_some_and(|inner| {
                Touched(&inner.touched).has(place) && inner.head(place).load(Ordering::Acquire) != 0
            })
    }

    /// For the page of a block: the elements that have a change.
    #[inline]
    pub fn touched(&self) -> Touched<'_> {
        let inner = self.inner.get();
        inner.map_or_else(Touched::default, |inner| Touched(&inner.touched))
    }

    /// The part of a range that lies between the least and the greatest place with a change.
    pub fn narrow(&self, places: Range<u64>) -> Range<u64> {
        self.inner.get().map_or(0..0, |inner| {
            let start = places.start.max(inner.least.load(Ordering::Relaxed));
            let end = inner.greatest.load(Ordering::Relaxed).saturating_add(1);
            start..places.end.min(end).max(start)
        })
    }

    /// The least place of a range that has a change.
    pub fn first_touched(&self, places: Range<u64>) -> Option<u64> {
        let mut places = self.narrow(places);
        // No more buckets are looked at than there are changes.
        let mut near = places.by_ref().take(self.len() as usize);
        let found = near.find(|place| self.of_place(*place).next().is_some());
        if found.is_some() || places.is_empty() {
            return found;
        }
        let all = self.entries().map(|entry| entry.place);
        all.filter(|place| places.contains(place)).min()
    }

    fn entry(&self, number: u32) -> Option<&Entry<T>> {
        let (chunk, at) = locate(number);
        self.inner.get()?.chunks[chunk].get()?[at].get()
    }

    /// A change by its number, with its version.
    pub fn get(&self, number: u32) -> Option<(u64, &T)> {
        self.entry(number).map(|entry| (entry.version, &entry.item))
    }

    /// All entries, the oldest first.
    fn entries(&self) -> impl Iterator<Item = &Entry<T>> {
        let chunks = self.inner.get().into_iter().flat_map(|inner| &inner.chunks);
        let slots = chunks.map_while(OnceLock::get).flatten();
        slots.take(self.len() as usize).map_while(OnceLock::get)
    }

    /// The changes of a place up to a version, the newest first.
    pub fn changes(&self, place: u64, version: u64) -> impl Iterator<Item = &T> {
        self.of_place(place)
            .filter_map(move |(changed, item)| (changed <= version).then_some(item))
    }

    /// All changes of a place with their versions, the newest first.
    #[inline]
    pub fn of_place(&self, place: u64) -> impl Iterator<Item = (u64, &T)> {
        let head = self.inner.get().map(|inner| inner.head(place));
        let mut next = head.map_or(0, |head| head.load(Ordering::Acquire));
        std::iter::from_fn(move || {
            loop {
                let entry = self.entry(next.checked_sub(1)?)?;
                next = entry.before;
                if entry.place == place {
                    return Some((entry.version, &entry.item));
                }
            }
        })
    }

    /// The versions of all changes, ascending.
    pub fn versions(&self) -> impl Iterator<Item = u64> {
        self.entries().map(|entry| entry.version)
    }

    /// All changes up to a version, the oldest first.
    pub fn all(&self, version: u64) -> impl Iterator<Item = (u64, &T)> {
        self.dated(version).map(|(place, _, item)| (place, item))
    }

    /// The same, the newest first.
    pub fn newest_first(&self, version: u64) -> impl Iterator<Item = (u64, &T)> {
        let length = self.len();
        if length > 0 {
            self.note_passed(length as usize);
        }
        let entries = (0..length).rev().filter_map(|number| self.entry(number));
        entries
            .skip_while(move |entry| entry.version > version)
            .map(|entry| (entry.place, &entry.item))
    }

    /// How many changes there are up to a version, and the places of those that lie between so many and `count`.
    pub fn between(&self, count: u32, version: u64) -> (u32, impl Iterator<Item = u64>) {
        let is_seen = |number: &u32| self.entry(*number).is_some_and(|it| it.version <= version);
        let last = (0..count).rfind(is_seen).map_or(0, |last| last + 1);
        let seen = last + (last..self.len()).take_while(is_seen).count() as u32;
        let entries = (seen.min(count)..seen.max(count)).filter_map(|number| self.entry(number));
        (seen, entries.map(|entry| entry.place))
    }

    /// As [`Self::all`], with the version of each behind its place.
    pub fn dated(&self, version: u64) -> impl Iterator<Item = (u64, u64, &T)> {
        self.note_passed(self.len() as usize);
        self.entries()
            .take_while(move |entry| entry.version <= version)
            .map(|entry| (entry.place, entry.version, &entry.item))
    }
}

#[cfg(all(test, not(loom)))]
mod tests {
    use super::*;

    #[test]
    fn entries_lie_in_chunks_that_double() {
        assert_eq!(locate(0), (0, 0));
        assert_eq!(locate(31), (0, 31));
        assert_eq!(locate(32), (1, 0));
        assert_eq!(locate(95), (1, 63));
        assert_eq!(locate(96), (2, 0));
        assert_eq!(locate(u32::MAX - 64).0, CHUNKS - 1);
    }

    #[test]
    fn most_buckets_stay_empty_beside_a_page_of_any_size() {
        for rows in [100, 100_000, 3_000_000] {
            let delta = Delta::default();
            delta.size_for(rows);
            while !delta.is_long(rows, 512) {
                delta.append(delta.len().into(), 1, ());
            }
            let touched = (0..1 << 20).filter(|place| delta.touches(*place));
            assert!(touched.count() <= 1 << 19, "{rows}");
        }
    }

    #[test]
    fn a_reader_sees_the_changes_of_its_place_up_to_its_version() {
        let delta = Delta::default();
        assert!(delta.is_empty() && !delta.touches(7));
        for version in 1..=300 {
            delta.append(version % 3, version, version);
            // Shares the bucket of place 1.
            delta.append(1 + BUCKETS as u64, version, 1_000 + version);
        }
        assert_eq!(delta.len(), 600);
        let of = |place, version| delta.changes(place, version).copied().collect::<Vec<_>>();
        assert_eq!(of(1, 8), [7, 4, 1]);
        assert!(of(2, 1).is_empty());
        assert_eq!(of(1 + BUCKETS as u64, 2), [1_002, 1_001]);
        assert_eq!(of(0, 1_000).len(), 100);
        assert!(delta.touches(2) && !delta.touches(5));
        let firsts = [2..9, 0..1, 3..1 << 40, 3..4_000, 2..2, 4_098..1 << 40]
            .map(|places| delta.first_touched(places));
        assert_eq!(firsts, [Some(2), Some(0), Some(4_097), None, None, None]);
        assert!(
            delta
                .versions()
                .eq((1..=300).flat_map(|version| [version; 2]))
        );
        let all: Vec<_> = delta.all(2).collect();
        assert_eq!(all, [(1, &1), (4_097, &1_001), (2, &2), (4_097, &1_002)]);
        assert!(delta.newest_first(2).eq(all.into_iter().rev()));
    }
}
