//! Retention: from which version on history is kept.
//!
//! The leader moves the *horizon* by an entry of the log, so that all members refuse the same reads. What only older
//! versions need is then removed from the closed rows by each member for itself, in pieces, while the graph is used;
//! current rows, commits and the ledger stay. A view from before the horizon that is still being read says that it
//! is, rather than miss something.

use std::sync::atomic::Ordering;

use super::blocks::Removed;
use super::history::{self, History};
use super::holds::Hold;
use super::kv::{Family, OrderedStore, RowCursor, WriteBatch};
use super::rows::closed::{segment_offset, trailing_version, version_in};
use super::rows::entry::ranges_before;
use super::rows::meta::{HORIZON_KEY, MOVED_KEY, SWEPT_KEY, integer_value, read_integer};
use super::rows::{Key, VERSION_BYTES, prefix_end, read_element_key, version_bytes};
use crate::error::{CommitError, GraphError};
use crate::graph::Graph;
use crate::ids::{SystemTime, Version};
use crate::log::entry::Entry;
use crate::log::replica::Replica;

/// How many rows are removed at once.
const PIECE_ROWS: usize = 4_096;

/// The horizon that a store has.
pub(crate) fn read_horizon(store: &dyn OrderedStore) -> Result<Version, GraphError> {
    read_version(store, &HORIZON_KEY)
}

fn read_version(store: &dyn OrderedStore, key: &[u8]) -> Result<Version, GraphError> {
    match store.get(Family::Meta, key)? {
        Some(value) => Ok(Version(read_integer(&value)?)),
        None => Ok(Version(0)),
    }
}

impl Graph {
    /// The oldest version that can be read; 0 if history is whole.
    #[must_use]
    pub fn horizon(&self) -> Version {
        self.replica().horizon()
    }

    /// Gives up the versions before one, for good. Where older ones are given up already nothing happens.
    ///
    /// # Errors
    /// A [hold](super::holds) keeps an older version, this member does not lead the graph, there is no such version, or the log
    /// cannot be written.
    pub fn retain_from(&self, version: Version) -> Result<(), CommitError> {
        let replica = self.replica();
        replica.check_readable(version)?;
        if version <= replica.horizon() {
            return Ok(());
        }
        let check_holds = || match self.hold_before(version) {
            Some(Hold { id, case, from, .. }) => Err(GraphError::Held { id, case, from }),
            None => Ok(()),
        };
        check_holds()?;
        self.leader()?
            .put_alone(self, &Entry::Horizon(version), 0)?;
        // A hold may have come in between.
        Ok(check_holds()?)
    }

    /// The last version at or before an instant that has been reached; none before the first commit.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn reached_at(&self, time: SystemTime) -> Result<Option<Version>, GraphError> {
        match self.replica().version_at(time) {
            Ok(version) => Ok(Some(version)),
            Err(GraphError::BeforeGraph { .. } | GraphError::BeforeHorizon { .. }) => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Removes rows that only versions before the horizon need, and the hot copies of cold rows, as long as `go_on` says so.
    /// Returns how many.
    ///
    /// # Errors
    /// The store cannot be read or written.
    pub fn sweep(&self, go_on: &dyn Fn() -> bool) -> Result<u64, GraphError> {
        self.replica().sweep(go_on)
    }
}

impl Replica {
    /// The oldest version that can be read.
    pub fn horizon(&self) -> Version {
        Version(self.horizon.load(Ordering::Acquire))
    }

    pub fn sweep(&self, go_on: &dyn Fn() -> bool) -> Result<u64, GraphError> {
        let _alone = self.cold.sweeping.lock();
        self.remove_released_files()?;
        let (horizon, tiers) = (self.horizon(), self.cold.tiers());
        let store = self.store.as_ref();
        let is_swept = read_version(store, &SWEPT_KEY)? >= horizon;
        let is_moved = read_version(store, &MOVED_KEY)? >= tiers.boundary;
        // Readers take the tiers for hot until the boundary has been published too.
        if (is_swept && is_moved) || self.cold.boundary() < tiers.boundary {
            return Ok(0);
        }
        if !is_swept {
            // They would tell of values that are gone.
            self.remove_fingerprints(None);
        }
        let mut removed = match is_moved {
            true => 0,
            false => self.remove_cold_entries(&tiers)?,
        };
        let mut next = Key::new();
        loop {
            let mut piece = Piece::default();
            let is_done = piece.gather(store, horizon.max(tiers.boundary), &mut next)?;
            removed += piece.rows;
            piece.elements.write(store, &mut piece.batch)?;
            if is_done {
                for [first, end] in ranges_before(horizon.next()) {
                    piece.batch.delete_range(Family::Entry, &first, &end);
                }
                piece
                    .batch
                    .put(Family::Meta, &SWEPT_KEY, &integer_value(horizon.0));
                if !is_moved {
                    piece
                        .batch
                        .put(Family::Meta, &MOVED_KEY, &integer_value(tiers.boundary.0));
                }
            }
            store.write(piece.batch)?;
            if is_done && (removed > 0 || !is_moved) {
                // Only deletions that are in files have the store rewrite those with the rows.
                store.flush()?;
            }
            if is_done || !go_on() {
                return Ok(removed);
            }
        }
    }
}

/// Closed rows to be removed together.
#[derive(Default)]
struct Piece {
    batch: WriteBatch,
    elements: Removed,
    rows: u64,
}

impl Piece {
    /// Goes on from a key, to which it is moved; returns whether it came to the end.
    fn gather(
        &mut self,
        store: &dyn OrderedStore,
        horizon: Version,
        next: &mut Key,
    ) -> Result<bool, GraphError> {
        let mut cursor = History::hot(store).once_from(next)?;
        let mut ahead = History::hot(store).once_from(next)?;
        // The segment under the cursor, and whether later versions read another one.
        let mut segment: Option<(Key, bool)> = None;
        let mut looked_at = 0;
        while cursor.valid() {
            if looked_at == PIECE_ROWS {
                *next = Key::from(cursor.key());
                return Ok(false);
            }
            looked_at += 1;
            let key = cursor.key();
            let Some(offset) = segment_offset(key) else {
                // An element as it was.
                if trailing_version(key).is_some_and(|to| to <= horizon) {
                    self.elements.add(read_element_key(&key[1..])?);
                    history::remove(&mut self.batch, key);
                    self.rows += 1;
                }
                cursor.next();
                continue;
            };
            let Some(prefix) = key.get(..offset + VERSION_BYTES) else {
                return Err(GraphError::corrupt("closed row", "its key is too short"));
            };
            if segment.as_ref().is_none_or(|(known, _)| **known != *prefix) {
                let is_past = is_followed(ahead.as_mut(), prefix, offset, horizon)?;
                segment = Some((Key::from(prefix), is_past));
            }
            if let Some((prefix, true)) = &segment {
                history::remove_under(&mut self.batch, prefix);
                self.rows += 1;
                cursor.seek(&prefix_end(prefix));
                continue;
            }
            let is_row = key.len() > prefix.len();
            if is_row && trailing_version(key).is_some_and(|to| to <= horizon) {
                history::remove(&mut self.batch, key);
                self.rows += 1;
            }
            cursor.next();
        }
        cursor.status()?;
        Ok(true)
    }
}

/// Whether the segment behind one of a set begins at the horizon or before, so that no version that can be read needs
/// this one.
fn is_followed(
    cursor: &mut dyn RowCursor,
    segment: &[u8],
    offset: usize,
    horizon: Version,
) -> Result<bool, GraphError> {
    let Some(start) = version_in(segment, offset) else {
        return Ok(false);
    };
    let set = &segment[..offset];
    let mut next = Key::from(set);
    next.extend_from_slice_copy(&version_bytes(start.next()));
    cursor.seek(&next);
    let follows = cursor.valid()
        && cursor.key().starts_with(set)
        && version_in(cursor.key(), offset).is_some_and(|next| next <= horizon);
    cursor.status()?;
    Ok(follows)
}
