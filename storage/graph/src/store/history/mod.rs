//! The one interface to the history rows: the versions of elements and the rows of sets that have ended.
//!
//! No other module reads or writes the column family that holds these rows. [`rows::closed`](super::rows::closed)
//! describes their keys, which the cursors show as they are stored.
//!
//! A commit moves a row from the current rows to the history in one batch. A reader of both must therefore open its cursor
//! over the current rows first. Old history rows move on to the [cold tier](super::cold), and the cursors here show both tiers
//! as one.

mod segment;
mod versions;

use std::ops::Range;
use std::sync::Arc;

use super::cold::{Cold, ColdTable, Span, Tiers, merged};
use super::kv::{Family, OrderedStore, RowCursor, WriteBatch};
use super::rows::closed::{SetRange, version_in};
use super::rows::prefix_end;
use crate::error::GraphError;
use crate::ids::Version;

type Result<T> = std::result::Result<T, GraphError>;

/// A cursor over history rows in the order of their keys.
pub(crate) type Cursor<'s> = Box<dyn RowCursor + 's>;

/// Every id that an element can have.
pub(crate) const ALL_IDS: Range<u64> = 0..u64::MAX;

/// The history rows of a graph.
#[derive(Clone, Copy)]
pub(crate) struct History<'s> {
    store: &'s dyn OrderedStore,
    cold: Option<&'s Cold>,
}

impl<'s> History<'s> {
    /// The rows of both tiers.
    pub const fn of(store: &'s dyn OrderedStore, cold: &'s Cold) -> Self {
        Self {
            store,
            cold: Some(cold),
        }
    }

    /// The hot rows alone, for work that must never wait for a cold file.
    pub const fn hot(store: &'s dyn OrderedStore) -> Self {
        Self { store, cold: None }
    }

    /// The oldest version that needs no cold row.
    #[inline]
    pub fn boundary(self) -> Version {
        self.cold.map_or(Version(0), Cold::boundary)
    }

    /// The cold tier, if it may have rows that ended after a version.
    #[inline]
    fn cold_after(self, version: Version) -> Option<(&'s Cold, Arc<Tiers>)> {
        self.cold
            .filter(|cold| version < cold.boundary())
            .map(|cold| (cold, cold.tiers()))
    }

    fn get(self, key: &[u8], read: &mut dyn FnMut(&[u8])) -> Result<bool> {
        Ok(self.store.get_with(Family::Closed, key, read)?)
    }

    fn scan_towards(self, lower: &[u8], upper: &[u8], is_reverse: bool) -> Result<Cursor<'s>> {
        Ok(self.store.scan(Family::Closed, lower, upper, is_reverse)?)
    }

    fn scan(self, lower: &[u8], upper: &[u8]) -> Result<Cursor<'s>> {
        self.scan_towards(lower, upper, false)
    }

    /// Reads the key of the last row in a range.
    fn last<T>(
        self,
        lower: &[u8],
        upper: &[u8],
        read: impl FnOnce(&[u8]) -> Result<T>,
    ) -> Result<Option<T>> {
        let rows = self.scan_towards(lower, upper, true)?;
        rows.status()?;
        rows.valid().then(|| read(rows.key())).transpose()
    }

    /// All hot rows: the versions of elements, and then the rows of sets.
    pub fn all(self) -> Result<Cursor<'s>> {
        self.scan(&[], &prefix_end(&[]))
    }

    /// The hot rows from a key on, for a pass that is not repeated soon and should take no room in the cache.
    pub fn once_from(self, key: &[u8]) -> Result<Cursor<'s>> {
        Ok(self.store.scan_once(Family::Closed, key, &[0xff])?)
    }
}

/// The hot rows of sets, which are split into segments by time.
impl<'s> History<'s> {
    /// The start of the last segment of a set that begins before a version.
    pub fn segment_before(self, set: &SetRange, version: Version) -> Result<Option<Version>> {
        let first = set.closed_prefix();
        self.last(&first, &set.segment_prefix(version), |key| {
            segment_in(key, first.len())
        })
    }

    /// The start of the first segment of a set that begins at a version or later.
    pub fn segment_from(self, set: &SetRange, version: Version) -> Result<Option<Version>> {
        let rows = self.segments_from(set, version)?;
        segment_at(rows.as_ref(), set.closed_prefix().len())
    }

    /// The rows and markers of the segments of a set that begin at a version or later.
    pub fn segments_from(self, set: &SetRange, version: Version) -> Result<Cursor<'s>> {
        self.scan(&set.segment_prefix(version), &set.closed_bounds().1)
    }

    /// The rows of one segment whose keys continue with something from `lower` up to, not including, `upper`. If `lower` is
    /// empty, the segment's marker comes first.
    pub fn segment(
        self,
        set: &SetRange,
        start: Version,
        lower: &[u8],
        upper: Option<&[u8]>,
    ) -> Result<Cursor<'s>> {
        let [lower, upper] = segment::bounds(set, start, lower, upper);
        self.scan(&lower, &upper)
    }

    /// The rows and markers of all sets whose history keys lie from `lower` up to, not including, `upper`.
    pub fn sets_between(self, lower: &[u8], upper: &[u8]) -> Result<Cursor<'s>> {
        self.scan(lower, upper)
    }

    /// The rows and markers of all sets whose history keys have a prefix.
    pub fn sets_under(self, prefix: &[u8]) -> Result<Cursor<'s>> {
        self.scan(prefix, &prefix_end(prefix))
    }

    /// The same for the adjacency of one node, together with its cold rows that ended after a version.
    pub fn adjacency_under(self, prefix: &[u8], after: Version) -> Result<Cursor<'s>> {
        let (hot, end, table) = (
            self.sets_under(prefix)?,
            prefix_end(prefix),
            ColdTable::Adjacency,
        );
        let Some((cold, tiers)) = self.cold_after(after) else {
            return Ok(hot);
        };
        let files = tiers.of(table).iter().filter(|file| file.until > after);
        let spans = files.filter_map(|file| Span::new(file, prefix, &end, table.id_in(prefix)));
        Ok(merged(cold, Some(hot), spans.collect(), false)?)
    }
}

/// The start of the segment of the row under a cursor. `offset` is the length of the set's prefix.
pub(crate) fn segment_at(cursor: &dyn RowCursor, offset: usize) -> Result<Option<Version>> {
    if !cursor.valid() {
        cursor.status()?;
        return Ok(None);
    }
    segment_in(cursor.key(), offset).map(Some)
}

fn segment_in(key: &[u8], offset: usize) -> Result<Version> {
    version_in(key, offset).ok_or_else(|| GraphError::corrupt("closed row", "its key is too short"))
}

/// Adds a row to the history.
#[inline]
pub(crate) fn put(batch: &mut WriteBatch, key: &[u8], value: &[u8]) {
    batch.put(Family::Closed, key, value);
}

/// Removes a row from the history.
pub(crate) fn remove(batch: &mut WriteBatch, key: &[u8]) {
    batch.delete(Family::Closed, key);
}

/// Removes all rows whose keys have a prefix, such as those of a segment or of a set.
pub(crate) fn remove_under(batch: &mut WriteBatch, prefix: &[u8]) {
    batch.delete_range(Family::Closed, prefix, &prefix_end(prefix));
}
