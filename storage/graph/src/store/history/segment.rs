//! The segment that answers a version of a set, in whichever tier its rows lie.
//!
//! Cold rows belong to no segment. For a version before the boundary, the hot segment that holds the boundary has all rows that
//! were in force then and had not ended by the boundary. Together with the cold rows it is shown as one segment that starts at 0.

use super::{Cursor, History, Result};
use crate::ids::Version;
use crate::store::cold::{ColdTable, Span, merged};
use crate::store::kv::{Family, RowCursor, StoreError};
use crate::store::rows::closed::SetRange;
use crate::store::rows::{Key, VERSION_BYTES, prefix_end, version_bytes};

/// Some rows of one segment of a set.
pub(crate) struct Segment<'s> {
    /// The start that the keys of the rows have.
    pub start: Version,
    /// The start of the next segment. Without one, the segment answers only together with the current rows.
    pub next: Option<Version>,
    pub rows: Cursor<'s>,
}

/// The bounds of the keys of a segment that continue with something from `lower` up to, not including, `upper`.
pub(super) fn bounds(
    set: &SetRange,
    start: Version,
    lower: &[u8],
    upper: Option<&[u8]>,
) -> [Key; 2] {
    let prefix = set.segment_prefix(start);
    let within = |rest: &[u8]| {
        let mut key = prefix.clone();
        key.extend_from_slice_copy(rest);
        key
    };
    [
        within(lower),
        upper.map_or_else(|| prefix_end(&prefix), within),
    ]
}

impl<'s> History<'s> {
    /// The segment that answers a version, with the rows that [`Self::segment`] gives; none if no row of the set has ended.
    pub fn segment_of(
        self,
        set: &SetRange,
        version: Version,
        lower: &[u8],
        upper: Option<&[u8]>,
    ) -> Result<Option<Segment<'s>>> {
        loop {
            let cold = self.cold_after(version);
            let base = cold.as_ref().map_or(version, |(_, tiers)| tiers.boundary);
            let (start, next) = (
                self.segment_before(set, base.next())?,
                self.segment_from(set, base.next())?,
            );
            let is_needed = start.or(next).is_some() || cold.is_some();
            let start = start.unwrap_or_default();
            let rows = is_needed
                .then(|| self.segment(set, start, lower, upper))
                .transpose()?;
            // The segment may have been removed if the boundary has moved on meanwhile.
            if self.boundary() > base {
                continue;
            }
            let (rows, (cold, tiers)) = match (rows, cold) {
                (Some(rows), Some(cold)) => (rows, cold),
                (rows, _) => return Ok(rows.map(|rows| Segment { start, next, rows })),
            };
            let table = if set.family == Family::Adjacency {
                ColdTable::Adjacency
            } else {
                ColdTable::Index
            };
            let [lower, upper] = bounds(set, Version(0), lower, upper);
            let files = tiers.of(table).iter().filter(|file| file.until > version);
            let spans =
                files.filter_map(|file| Span::new(file, &lower, &upper, table.id_in(&lower)));
            let hot = Rebased::new(rows, set.closed_prefix().len(), start);
            let rows = merged(cold, Some(Box::new(hot)), spans.collect(), false)?;
            return Ok(Some(Segment {
                start: Version(0),
                next,
                rows,
            }));
        }
    }
}

/// The rows of one segment, shown as if that started at version 0.
struct Rebased<'s> {
    rows: Cursor<'s>,
    /// Where the start of the segment stands in a key.
    offset: usize,
    start: Version,
    key: Key,
}

impl<'s> Rebased<'s> {
    fn new(rows: Cursor<'s>, offset: usize, start: Version) -> Self {
        let mut rebased = Self {
            rows,
            offset,
            start,
            key: Key::new(),
        };
        rebased.take_key();
        rebased
    }

    fn with_start(&self, key: &[u8], start: Version) -> Key {
        let mut key = Key::from(key);
        if let Some(place) = key.get_mut(self.offset..self.offset + VERSION_BYTES) {
            place.copy_from_slice(&version_bytes(start));
        }
        key
    }

    fn take_key(&mut self) {
        self.key = self.with_start(self.rows.key(), Version(0));
    }
}

impl RowCursor for Rebased<'_> {
    fn valid(&self) -> bool {
        self.rows.valid()
    }

    fn key(&self) -> &[u8] {
        &self.key
    }

    fn value(&self) -> &[u8] {
        self.rows.value()
    }

    fn next(&mut self) {
        self.rows.next();
        self.take_key();
    }

    fn seek(&mut self, key: &[u8]) {
        self.rows.seek(&self.with_start(key, self.start));
        self.take_key();
    }

    fn status(&self) -> std::result::Result<(), StoreError> {
        self.rows.status()
    }
}
