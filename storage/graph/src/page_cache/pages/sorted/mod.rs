//! Sorted pages: all rows of an index in their order, for ranges, prefixes, texts and points, and for whatever else no
//! [hash](super::index) finds.
//!
//! A delta is in the order of time. So its changes are also [put in order](SortedPage::order_changes) of rows, and a range costs
//! by those within it. Most commits do that themselves; behind one with very many the store answers until the builder has.

mod rows;
mod scan;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, btree_map};
use std::ops::{Bound, ControlFlow, Range};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use memchr::memmem::Finder;
use parking_lot::RwLock;
use smallvec::SmallVec;

use self::rows::{NewRows, SortedRows, parts};
use crate::error::GraphError;
use crate::page_cache::arrays::ids::Life;
use crate::page_cache::delta::Delta;
use crate::page_cache::directory::{Absorb, Page};
use crate::store::rows::{Key, prefix_end};
use crate::store::versioned_read::Skipping;

/// A reader copies so many changes at a time, so that a commit does not wait for its scan.
const COPIED_CHANGES: usize = 16;

/// A commit puts two changes in order for each of its elements, within these bounds. Texts have far more.
const FEW_CHANGES: [usize; 2] = [256, 1 << 15];

/// More changes are not put in order: until the page is built anew, the store answers for their versions.
const ORDERED_MAX: u32 = 1 << 18;

/// A row, and whether it is there from now on.
pub(crate) type RowChange = (Key, bool);

/// From a row up to, not including, another; both without what all rows of the index begin with.
pub(crate) type Between<'a> = (&'a [u8], &'a [u8]);

/// The rows of an index.
#[derive(Default)]
pub(crate) struct SortedPage {
    base: SortedRows,
    /// By row, in the page of an interval.
    lives: Option<Box<[Life]>>,
    delta: Arc<Delta<RowChange>>,
    /// The first changes of the delta, and how many they are.
    ordered: RwLock<Ordered>,
    ordered_count: AtomicU32,
}

/// Changes by row.
type Ordered = BTreeMap<Key, Changed>;

struct Changed {
    /// Where the base has the row; if empty, where it would have it.
    place: Range<usize>,
    /// From which versions on it is there or not, ascending.
    states: SmallVec<(u64, bool), 1>,
}

impl Changed {
    fn is_there(&self, version: u64) -> bool {
        let known = &self.states[..self.states.partition_point(|(from, _)| *from <= version)];
        known
            .last()
            .map_or(!self.place.is_empty(), |(_, is_there)| *is_there)
    }
}

/// Rows that follow one another in a version.
enum Run<'a> {
    Base(Range<usize>),
    Changed(&'a [u8]),
}

impl Page for SortedPage {
    type Change = RowChange;

    fn delta(&self) -> &Arc<Delta<RowChange>> {
        &self.delta
    }

    fn bytes(&self) -> usize {
        self.base.bytes() + self.lives.as_deref().map_or(0, size_of_val)
    }

    fn heap_of((row, _): &RowChange) -> usize {
        size_of::<(Key, Changed)>() + 2 * row.len()
    }

    fn rows(&self) -> usize {
        self.base.len()
    }
}

impl Absorb for SortedPage {
    fn absorb(&self, version: u64, delta: Arc<Delta<RowChange>>) -> Option<Self> {
        self.order_changes();
        self.is_ordered(version).then(|| {
            let mut rows = NewRows::default();
            let _ = self.runs((&[], &prefix_end(&[])), version, |run| {
                match run {
                    Run::Base(range) => rows.extend(&self.base, range),
                    Run::Changed(row) => rows.push(row),
                }
                ControlFlow::<()>::Continue(())
            });
            Self::new(rows, delta)
        })
    }
}

impl SortedPage {
    fn new(rows: NewRows, delta: Arc<Delta<RowChange>>) -> Self {
        Self {
            base: rows.finish(),
            delta,
            ..Self::default()
        }
    }

    /// The page of a stretch of versions, from its rows in any order.
    fn of_interval(mut entries: Vec<(Key, Life)>) -> Self {
        // They come in long runs, which this sort merges.
        entries.sort();
        entries.dedup_by(|next, before| next.0 == before.0 && next.1.from == before.1.from);
        let mut rows = NewRows::default();
        entries.iter().for_each(|(row, _)| rows.push(row));
        Self {
            lives: Some(entries.iter().map(|(_, life)| *life).collect()),
            ..Self::new(rows, Arc::default())
        }
    }

    /// Puts in order what has been appended to the delta.
    pub(crate) fn order_changes(&self) {
        while self.delta.len() <= ORDERED_MAX {
            let mut ordered = self.ordered.write();
            let Some((version, (row, is_there))) = self.unordered() else {
                return;
            };
            let changed = ordered.entry(row.clone()).or_insert_with(|| {
                let at = self.base.before(row);
                let is_known = at < self.base.len() && self.base.row(at) == *row;
                Changed {
                    place: at..at + usize::from(is_known),
                    states: SmallVec::new(),
                }
            });
            changed.states.push((version, *is_there));
            self.ordered_count.fetch_add(1, Ordering::Release);
        }
    }

    /// The same, if that adds little to a commit of so many elements.
    pub(crate) fn order_few_changes(&self, elements: usize) {
        let few = (2 * elements).clamp(FEW_CHANGES[0], FEW_CHANGES[1]) as u32;
        if self.delta.len() <= self.ordered_count.load(Ordering::Acquire) + few {
            self.order_changes();
        }
    }

    /// The first change that is not in order, with its version.
    fn unordered(&self) -> Option<(u64, &RowChange)> {
        self.delta.get(self.ordered_count.load(Ordering::Acquire))
    }

    /// Whether all changes up to a version are in order. Else the page must not be asked about it.
    pub(crate) fn is_ordered(&self, version: u64) -> bool {
        self.unordered().is_none_or(|(next, _)| next > version)
    }

    /// Visits the rows of a range in runs, ascending. Those of the base are yet to be judged by their lives.
    fn runs<B>(
        &self,
        (lower, upper): Between<'_>,
        version: u64,
        mut visit: impl FnMut(Run<'_>) -> ControlFlow<B>,
    ) -> ControlFlow<B> {
        if upper <= lower {
            return ControlFlow::Continue(());
        }
        let mut next = self.base.before(lower);
        let mut from = (!self.delta.is_empty()).then(|| Key::from(lower));
        while let Some(lower) = from.take() {
            let ordered = self.ordered.read();
            let mut changes = within(&ordered, (&lower, upper));
            let copied: Vec<_> = (changes.by_ref().take(COPIED_CHANGES))
                .map(|(row, changed)| {
                    (
                        changed.place.clone(),
                        changed.is_there(version).then(|| row.clone()),
                    )
                })
                .collect();
            from = changes.next().map(|(row, _)| row.clone());
            drop(ordered);
            for (place, row) in copied {
                if next < place.start {
                    visit(Run::Base(next..place.start))?;
                }
                if let Some(row) = row {
                    visit(Run::Changed(&row))?;
                }
                next = place.end;
            }
        }
        visit(Run::Base(next..self.base.before(upper)))
    }

    fn holds(&self, row: usize, version: u64) -> bool {
        self.lives
            .as_ref()
            .is_none_or(|lives| lives[row].holds(version))
    }

    /// Appends the elements of the first `limit` rows of a range, of one at least. If there may be more, returns the last of these rows.
    pub fn elements<T>(
        &self,
        between: Between<'_>,
        version: u64,
        limit: usize,
        make: impl Fn(u64) -> T + Copy,
        out: &mut Vec<T>,
    ) -> Option<Key> {
        let full = out.len().saturating_add(limit.max(1));
        let cut = self.runs(between, version, |run| {
            let room = full - out.len();
            let last = match run {
                Run::Changed(row) => {
                    out.push(make(parts(row).1));
                    (room == 1).then(|| Key::from(row))
                }
                Run::Base(rows) if self.lives.is_none() => {
                    let end = rows.start + room.min(rows.len());
                    self.base.elements.extend(rows.start..end, make, out);
                    (room <= rows.len()).then(|| self.base.row(end - 1))
                }
                Run::Base(rows) => {
                    let mut last = 0;
                    for row in rows.filter(|row| self.holds(*row, version)).take(room) {
                        out.push(make(self.base.elements.get(row)));
                        last = row;
                    }
                    (out.len() == full).then(|| self.base.row(last))
                }
            };
            last.map_or(ControlFlow::Continue(()), ControlFlow::Break)
        });
        cut.break_value()
    }

    /// Visits the rows of a range as [those of the store](crate::store::versioned_read::Stored::skip_scan_set) are visited.
    pub fn scan(
        &self,
        between: Between<'_>,
        version: u64,
        visit: impl FnMut(&[u8]) -> Result<Skipping, GraphError>,
    ) -> Result<(), GraphError> {
        self.scan_for(&[], between, version, visit)
    }

    /// The same, where rows may be left out whose values lack some bytes: these are looked for in all values at once.
    pub fn scan_for(
        &self,
        part: &[u8],
        (lower, upper): Between<'_>,
        version: u64,
        mut visit: impl FnMut(&[u8]) -> Result<Skipping, GraphError>,
    ) -> Result<(), GraphError> {
        let part = (!part.is_empty()).then(|| Finder::new(part));
        let (mut lower, mut row) = (Key::from(lower), Vec::new());
        let mut take = |row: &[u8]| match visit(row) {
            Ok(ControlFlow::Continue(None)) => ControlFlow::Continue(()),
            other => ControlFlow::Break(other),
        };
        loop {
            let left = self.runs((&lower, upper), version, |run| match run {
                Run::Changed(row) => take(row),
                Run::Base(rows) => {
                    self.base
                        .by_value(rows, part.as_ref())
                        .try_for_each(|(value, rows)| {
                            value.clone_into(&mut row);
                            rows.filter(|at| self.holds(*at, version))
                                .try_for_each(|at| {
                                    row.truncate(value.len());
                                    row.extend_from_slice(
                                        &self.base.elements.get(at).to_be_bytes(),
                                    );
                                    take(&row)
                                })
                        })
                }
            });
            match left.break_value().transpose()? {
                Some(ControlFlow::Continue(Some(next))) => lower = Key::from_vec(next),
                _ => return Ok(()),
            }
        }
    }

    /// A row of a range from which on it has about so many, of any version; none if it has fewer.
    pub fn near_end(&self, (lower, upper): Between<'_>, count: usize) -> Option<Key> {
        let of_base = self
            .base
            .before(upper)
            .checked_sub(count)
            .map(|at| self.base.row(at));
        let of_base = of_base.filter(|row| row[..] >= *lower);
        let ordered = self.ordered.read();
        let changed =
            within(&ordered, (of_base.as_deref().unwrap_or(lower), upper)).nth_back(count);
        changed.map(|(row, _)| row.clone()).or(of_base)
    }
}

fn within<'o>(
    ordered: &'o Ordered,
    (lower, upper): Between<'_>,
) -> btree_map::Range<'o, Key, Changed> {
    ordered.range::<[u8], _>((Bound::Included(lower), Bound::Excluded(upper.max(lower))))
}
