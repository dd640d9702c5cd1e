//! The rows of a label or an index within a stretch of versions.
//!
//! Closed sets are [split by time](crate::store::rows::closed). So the segment of the version that is asked for is read first, and
//! then those after and before it for as long as the stretch reaches them, which becomes shorter as rows come in: a page
//! takes time by its stretch, not by all that the set ever had.

use super::arrays::ids::Life;
use super::gather::Gathering;
use super::scan::{FOREVER, Scanner, too_short};
use crate::error::GraphError;
use crate::ids::Version;
use crate::store::history::{Cursor, segment_at};
use crate::store::rows::closed::{SetRange, trailing_version};
use crate::store::rows::{VERSION_BYTES, prefix_end, read_from};

type Result<T> = std::result::Result<T, GraphError>;

/// Takes rows of a set into a page to be.
struct Taker<'g, T, P> {
    gathering: &'g mut Gathering<T>,
    /// Makes a row of what follows the common start of a key.
    pick: P,
    /// The length of the key of a marker.
    marker: usize,
}

impl<T, P: Fn(&[u8]) -> Result<T>> Taker<'_, T, P> {
    fn take(&mut self, rest: &[u8], value: &[u8], to: u64) -> Result<()> {
        let from = read_from(value)?.0;
        self.gathering.push((self.pick)(rest)?, Life { from, to })
    }

    /// Takes a closed row: of those that were copied when their segment was sealed, or else of those that ended in it.
    fn take_closed(&mut self, key: &[u8], value: &[u8], of_copies: bool) -> Result<()> {
        if key.len() <= self.marker + VERSION_BYTES {
            return Ok(());
        }
        let rest = &key[self.marker..key.len() - VERSION_BYTES];
        match (trailing_version(key).ok_or_else(too_short)?, of_copies) {
            (Version::MAX, true) => self.take(rest, value, FOREVER),
            (Version::MAX, false) | (_, true) => Ok(()),
            (to, false) => self.take(rest, value, to.0),
        }
    }
}

impl Scanner<'_> {
    /// Gathers what `pick` makes of the rows of a set, given what follows the common start; in no particular order.
    pub(super) fn gather_set<T>(
        &self,
        set: &SetRange,
        gathering: &mut Gathering<T>,
        pick: impl Fn(&[u8]) -> Result<T>,
    ) -> Result<()> {
        // Made first, so that no row is missed that is being moved.
        let current = self
            .store
            .scan(set.family, &set.prefix, &prefix_end(&set.prefix), false)?;
        let first = set.closed_prefix();
        let mut earliest = self.segment_before(set, gathering.version().next())?;
        let mut taker = Taker {
            gathering,
            pick,
            marker: first.len() + VERSION_BYTES,
        };
        let mut latest = earliest;
        let mut closed = self.history().segments_from(set, earliest)?;
        while let Some(segment) = segment_at(closed.as_ref(), first.len())?
            && (segment == latest || segment.0 < taker.gathering.stretch().end)
        {
            self.check_stop()?;
            latest = segment;
            taker.take_closed(closed.key(), closed.value(), false)?;
            closed.next();
        }
        // What has not ended by then was copied into the last of them, if another follows.
        match closed.valid() {
            true => self.each(self.segment(set, latest)?, |key, value| {
                taker.take_closed(key, value, true)
            })?,
            false => self.each(current, |key, value| {
                taker.take(&key[set.prefix.len()..], value, FOREVER)
            })?,
        }
        while earliest.0 > taker.gathering.stretch().start {
            earliest = self.segment_before(set, earliest)?;
            self.each(self.segment(set, earliest)?, |key, value| {
                taker.take_closed(key, value, false)
            })?;
        }
        Ok(())
    }

    /// The start of the last segment that begins before a version; the first one begins with the graph.
    fn segment_before(&self, set: &SetRange, version: Version) -> Result<Version> {
        Ok(self
            .history()
            .segment_before(set, version)?
            .unwrap_or_default())
    }

    fn segment(&self, set: &SetRange, start: Version) -> Result<Cursor<'_>> {
        self.history().segment(set, start, &[], None)
    }
}
