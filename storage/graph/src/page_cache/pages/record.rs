//! Record pages: the records of a block of elements as they are stored, one after another.

use std::ops::Range;
use std::sync::Arc;

use crate::page_cache::arrays::ids::{Intervals, Life, entry_at};
use crate::page_cache::arrays::mask::{Mask, bits};
use crate::page_cache::delta::Delta;
use crate::page_cache::directory::{Absorb, Page};
use crate::page_cache::spill::Span;
use crate::store::blocks::BLOCK_IDS;

/// In a page that is spilled, the starts of a whole block come before the records.
const STARTS_BYTES: usize = 4 * (BLOCK_IDS as usize + 1);

/// The records of the elements of a block.
#[derive(Default)]
pub(crate) struct RecordPage {
    /// Where each entry starts; one more than there are entries. Without intervals an element's
    /// number is that of its entry, and an empty one is an element that does not exist.
    starts: Box<[u32]>,
    bytes: Box<[u8]>,
    /// The number of the element of the first entry: 0, but for [a page of one element](Self::of_element).
    first: u64,
    /// The elements before this number are known to be in the base.
    gapless: u64,
    /// Those that are in it, if it has gaps.
    there: Option<Box<Mask>>,
    /// In a page of an interval: where the entries of each element start, and their lives.
    intervals: Option<Intervals>,
    delta: Arc<Delta<Option<Arc<[u8]>>>>,
}

impl Page for RecordPage {
    type Change = Option<Arc<[u8]>>;

    fn delta(&self) -> &Arc<Delta<Self::Change>> {
        &self.delta
    }

    fn bytes(&self) -> usize {
        let intervals = self.intervals.as_ref();
        self.starts.len() * 4
            + self.bytes.len()
            + self.there.as_deref().map_or(0, size_of_val)
            + intervals.map_or(0, |(starts, lives)| {
                starts.len() * 4 + size_of_val::<[Life]>(lives)
            })
    }

    fn heap_of(change: &Self::Change) -> usize {
        change.as_deref().map_or(0, <[u8]>::len)
    }

    fn rows(&self) -> usize {
        self.starts.len()
    }

    fn split(&self, arrays: &mut Vec<u8>) -> Option<Self> {
        let starts = self
            .starts
            .iter()
            .chain(std::iter::repeat(self.starts.last()?));
        arrays.extend(
            starts
                .flat_map(|start| start.to_ne_bytes())
                .take(STARTS_BYTES),
        );
        arrays.extend_from_slice(&self.bytes);
        Some(self.with_records(0, Box::default(), &[]))
    }

    fn joined(&self, arrays: &[u8]) -> Option<Self> {
        let (starts, bytes) = arrays.split_at_checked(STARTS_BYTES)?;
        Some(self.with_records(0, read_starts(starts), bytes))
    }
}

/// The entries that are not empty.
fn there(starts: &[u32]) -> Mask {
    let are_there = Vec::from_iter(starts.windows(2).map(|entry| entry[0] < entry[1]));
    Mask::of(&bits(&are_there, |is_there| *is_there), are_there.len())
}

fn read_starts(bytes: &[u8]) -> Box<[u32]> {
    let starts = bytes.as_chunks().0.iter();
    starts.copied().map(u32::from_ne_bytes).collect()
}

impl Absorb for RecordPage {
    fn absorb(&self, version: u64, delta: Arc<Delta<Self::Change>>) -> Option<Self> {
        let mut records = Records::default();
        let fits = self.scan(0, version, |local| {
            let absent = local as usize - records.len();
            (0..absent).all(|_| records.push(&[]))
                && records.push(self.get(local, version).unwrap_or_default())
        });
        fits.then(|| records.finish(None, delta))
    }
}

/// Records gathered for a page.
pub(crate) struct Records {
    starts: Vec<u32>,
    bytes: Vec<u8>,
}

impl Default for Records {
    fn default() -> Self {
        Self {
            starts: vec![0],
            bytes: Vec::new(),
        }
    }
}

impl Records {
    /// The number of entries.
    pub fn len(&self) -> usize {
        self.starts.len() - 1
    }

    /// Appends an entry. Returns false if the page would become too large for its offsets.
    pub fn push(&mut self, record: &[u8]) -> bool {
        let end = u32::try_from(self.bytes.len() + record.len());
        if let Ok(end) = end {
            self.bytes.extend_from_slice(record);
            self.starts.push(end);
        }
        end.is_ok()
    }

    pub fn finish(
        self,
        intervals: Option<(Box<[u32]>, Vec<Life>)>,
        delta: Arc<Delta<Option<Arc<[u8]>>>>,
    ) -> RecordPage {
        let is_there = |entry: &&[u32]| intervals.is_none() && entry[0] < entry[1];
        let gapless = self.starts.windows(2).take_while(is_there).count();
        let has_gaps = intervals.is_none() && gapless < self.len();
        RecordPage {
            gapless: gapless as u64,
            there: has_gaps.then(|| Box::new(there(&self.starts))),
            starts: self.starts.into(),
            bytes: self.bytes.into(),
            first: 0,
            intervals: intervals.map(|(starts, lives)| (starts, lives.into())),
            delta,
        }
    }
}

impl RecordPage {
    /// A page of the present with the same delta.
    fn with_records(&self, first: u64, starts: Box<[u32]>, bytes: &[u8]) -> Self {
        Self {
            starts,
            bytes: bytes.into(),
            first,
            gapless: 0,
            there: None,
            intervals: None,
            delta: Arc::clone(&self.delta),
        }
    }

    /// Of a page that is spilled, that with the record of one element. It is good for [`get`](Self::get) of that element.
    pub(crate) fn of_element(&self, local: u64, span: &Span) -> Option<Self> {
        let at = 4 * local as usize;
        let [start, end] = *span.read(at..at + 8, |bytes| Some(read_starts(bytes)))? else {
            return None;
        };
        span.read(
            STARTS_BYTES + start as usize..STARTS_BYTES + end as usize,
            |record| Some(self.with_records(local, [0, end - start].into(), record)),
        )
    }

    fn base(&self, entry: usize) -> Option<&[u8]> {
        let range = self.starts.get(entry..entry + 2)?;
        Some(&self.bytes[range[0] as usize..range[1] as usize]).filter(|bytes| !bytes.is_empty())
    }

    /// Visits the numbers of the elements that exist, from one on, ascending, until `visit` returns false. Returns
    /// whether it came to the end. What lies behind the last entry costs nothing unless it has changed.
    pub fn scan(&self, first: u64, version: u64, mut visit: impl FnMut(u64) -> bool) -> bool {
        let is_there = |local: &u64| self.has(*local, version);
        if let Some((starts, _)) = &self.intervals {
            return (first..starts.len() as u64 - 1).filter(is_there).all(visit);
        }
        let entries = self.starts.len().saturating_sub(1) as u64;
        let behind = first.max(entries);
        let changed = self.delta.all(version).map(|(local, _)| local);
        let mut changed: Vec<u64> = changed.filter(|local| *local >= behind).collect();
        changed.sort_unstable();
        changed.dedup();
        (first..entries).filter(is_there).all(&mut visit)
            && changed.into_iter().filter(is_there).all(visit)
    }

    /// The elements that exist.
    pub fn mask(&self, version: u64) -> Mask {
        let mut mask = Mask::default();
        if self.intervals.is_some() {
            self.scan(0, version, |local| {
                mask.set(local as usize, true);
                true
            });
        } else if self.gapless as usize + 1 >= self.starts.len() {
            mask.set_all(0..self.gapless as usize, true);
        } else {
            mask = (self.there.as_deref().cloned()).unwrap_or_else(|| there(&self.starts));
        }
        for (local, record) in self.delta.all(version) {
            mask.set(local as usize, record.is_some());
        }
        mask
    }

    /// Whether an element exists. Mostly that takes no look at the arrays.
    pub fn has(&self, local: u64, version: u64) -> bool {
        let is_in_base = local < self.gapless
            || (self.there.as_ref()).is_some_and(|there| there.contains(local as usize));
        (is_in_base && !self.delta.touches(local)) || self.get(local, version).is_some()
    }

    /// The first version behind one in which an element changes, as far as the page knows.
    pub fn next_change(&self, local: u64, version: u64) -> Option<u64> {
        let Some((starts, lives)) = &self.intervals else {
            let changes = self.delta.of_place(local).map(|(changed, _)| changed);
            return changes.take_while(|changed| *changed > version).last();
        };
        let own = starts.get(local as usize..local as usize + 2)?;
        let own = &lives[own[0] as usize..own[1] as usize];
        let life = own.get(own.partition_point(|life| life.to <= version))?;
        Some(if life.holds(version) {
            life.to
        } else {
            life.from
        })
    }

    /// The records that elements had at some version of a range, with their numbers; beside them some that were replaced before.
    pub fn within(&self, versions: Range<u64>) -> impl Iterator<Item = (u64, &[u8])> {
        let changes = self.delta.all(versions.end - 1);
        let changes = changes.filter_map(|(local, record)| Some((local, record.as_deref()?)));
        let starts = self
            .intervals
            .as_ref()
            .map_or(&self.starts, |(starts, _)| starts);
        let base = (0..).zip(starts.windows(2)).flat_map(move |(local, own)| {
            let (entries, lives) = match &self.intervals {
                Some((_, lives)) => (own[0] as usize..own[1] as usize, &lives[..]),
                None => (local as usize..local as usize + 1, &[][..]),
            };
            let is_within = move |life: &Life| life.from < versions.end && versions.start < life.to;
            let entries = entries.filter(move |entry| lives.get(*entry).is_none_or(is_within));
            entries.filter_map(move |entry| Some((local, self.base(entry)?)))
        });
        base.chain(changes)
    }

    /// The record of an element, if it exists.
    pub fn get(&self, local: u64, version: u64) -> Option<&[u8]> {
        if self.delta.touches(local)
            && let Some(changed) = self.delta.changes(local, version).next()
        {
            return changed.as_deref();
        }
        let local = (local - self.first) as usize;
        match &self.intervals {
            None => self.base(local),
            Some((starts, lives)) => {
                let own = starts.get(local..local + 2)?;
                let entry = entry_at(lives, own[0] as usize..own[1] as usize, version)?;
                self.base(entry)
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn records_come_back_by_number_and_version() {
        let mut records = Records::default();
        for record in [&b"one"[..], b"", b"three"] {
            assert!(records.push(record));
        }
        let page = records.finish(None, Arc::default());
        page.delta.append(1, 4, Some(b"two"[..].into()));
        page.delta.append(0, 5, None);
        assert_eq!(page.get(0, 4), Some(&b"one"[..]));
        assert_eq!(page.get(0, 5), None);
        assert_eq!(page.get(1, 3), None);
        assert_eq!(page.get(1, 9), Some(&b"two"[..]));
        assert_eq!(page.get(2, 9), Some(&b"three"[..]));
        assert_eq!(page.get(3, 9), None);
        let scan = |page: &RecordPage, first, version| {
            let mut found = Vec::new();
            assert!(page.scan(first, version, |local| {
                found.push(local);
                true
            }));
            found
        };
        assert_eq!(scan(&page, 0, 3), [0, 2]);
        assert_eq!(scan(&page, 1, 9), [1, 2]);
        page.delta.append(7, 10, Some(b"seven"[..].into()));
        page.delta.append(5, 10, Some(b"five"[..].into()));
        page.delta.append(7, 11, None);
        assert_eq!(scan(&page, 2, 10), [2, 5, 7]);
        assert!(scan(&page, 6, 11).is_empty());
        let gone = Records::default().finish(None, Arc::default());
        assert!(scan(&gone, 0, 9).is_empty());
    }

    #[test]
    fn records_of_an_interval_have_lives() {
        let mut records = Records::default();
        for record in [&b"a"[..], b"b", b"c"] {
            assert!(records.push(record));
        }
        let life = |from, to| Life { from, to };
        let intervals = ([0, 2, 3].into(), vec![life(1, 3), life(5, 9), life(2, 4)]);
        let page = records.finish(Some(intervals), Arc::default());
        assert_eq!(page.get(0, 2), Some(&b"a"[..]));
        assert_eq!(page.get(0, 4), None);
        assert_eq!(page.get(0, 5), Some(&b"b"[..]));
        assert_eq!(page.get(1, 3), Some(&b"c"[..]));
    }
}
