//! The one interface to the history rows: the versions of elements and the rows of sets that have ended.
//!
//! No other module reads or writes the column family that holds these rows. [`rows::closed`](super::rows::closed)
//! describes their keys, which the cursors show as they are stored.
//!
//! A commit moves a row from the current rows to the history in one batch. A reader of both must therefore open its cursor
//! over the current rows first.

use std::ops::Range;

use super::blocks::Space;
use super::kv::{Family, OrderedStore, RowCursor, WriteBatch};
use super::rows::closed::{SetRange, closed_element_key, trailing_version, version_in};
use super::rows::{prefix_end, read_element_key};
use crate::error::GraphError;
use crate::ids::{ElementId, Version};

type Result<T> = std::result::Result<T, GraphError>;

/// A cursor over history rows in the order of their keys.
pub(crate) type Cursor<'s> = Box<dyn RowCursor + 's>;

/// Every id that an element can have.
pub(crate) const ALL_IDS: Range<u64> = 0..u64::MAX;

/// The history rows of a store.
#[derive(Clone, Copy)]
pub(crate) struct History<'s> {
    store: &'s dyn OrderedStore,
}

impl<'s> History<'s> {
    pub const fn of(store: &'s dyn OrderedStore) -> Self {
        Self { store }
    }

    fn scan(self, lower: &[u8], upper: &[u8]) -> Result<Cursor<'s>> {
        Ok(self.store.scan(Family::Closed, lower, upper, false)?)
    }

    /// Reads the key of the last row in a range.
    fn last<T>(
        self,
        lower: &[u8],
        upper: &[u8],
        read: impl FnOnce(&[u8]) -> Result<T>,
    ) -> Result<Option<T>> {
        let rows = self.store.scan(Family::Closed, lower, upper, true)?;
        rows.status()?;
        rows.valid().then(|| read(rows.key())).transpose()
    }

    /// All rows: the versions of elements, and then the rows of sets.
    pub fn all(self) -> Result<Cursor<'s>> {
        self.scan(&[], &prefix_end(&[]))
    }

    /// The rows from a key on, for a pass that is not repeated soon and should take no room in the cache.
    pub fn once_from(self, key: &[u8]) -> Result<Cursor<'s>> {
        Ok(self.store.scan_once(Family::Closed, key, &[0xff])?)
    }
}

/// The versions of elements.
impl<'s> History<'s> {
    /// The versions of an element that ended after a version, oldest first.
    pub fn versions_after(self, element: ElementId, version: Version) -> Result<Cursor<'s>> {
        let [lower, upper] =
            [version.next(), Version::MAX].map(|to| closed_element_key(element, to));
        self.scan(&lower, &upper)
    }

    /// The versions of the elements with some ids. Versions that ended before `ended_from` may be left out.
    pub fn versions_within(
        self,
        space: Space,
        ids: Range<u64>,
        ended_from: Version,
    ) -> Result<Cursor<'s>> {
        self.scan(
            &closed_element_key(space.element(ids.start), ended_from),
            &closed_element_key(space.element(ids.end), Version(0)),
        )
    }

    /// Passes the record of the version that a commit ended to `read`, if there is such a version.
    pub fn version_ended_at(
        self,
        element: ElementId,
        to: Version,
        read: &mut dyn FnMut(&[u8]),
    ) -> Result<()> {
        let key = closed_element_key(element, to);
        self.store.get_with(Family::Closed, &key, read)?;
        Ok(())
    }

    /// The last commit before `version` that ended a version of an element.
    pub fn last_end_before(self, element: ElementId, version: Version) -> Result<Option<Version>> {
        let [lower, upper] = [Version(0), version].map(|to| closed_element_key(element, to));
        let end = self.last(&lower, &upper, |key| Ok(trailing_version(key)))?;
        Ok(end.flatten())
    }

    /// The element with the highest of some ids that has an ended version.
    pub fn last_element_within(self, space: Space, ids: Range<u64>) -> Result<Option<ElementId>> {
        let [lower, upper] =
            [ids.start, ids.end].map(|id| closed_element_key(space.element(id), Version(0)));
        self.last(&lower, &upper, |key| Ok(read_element_key(&key[1..])?))
    }
}

/// The rows of sets, which are split into segments by time.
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
        let prefix = set.segment_prefix(start);
        let within = |rest: &[u8]| {
            let mut key = prefix.clone();
            key.extend_from_slice(rest);
            key
        };
        let end = upper.map_or_else(|| prefix_end(&prefix), within);
        self.scan(&within(lower), &end)
    }

    /// The rows and markers of all sets whose history keys lie from `lower` up to, not including, `upper`.
    pub fn sets_between(self, lower: &[u8], upper: &[u8]) -> Result<Cursor<'s>> {
        self.scan(lower, upper)
    }

    /// The rows and markers of all sets whose history keys have a prefix.
    pub fn sets_under(self, prefix: &[u8]) -> Result<Cursor<'s>> {
        self.scan(prefix, &prefix_end(prefix))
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
