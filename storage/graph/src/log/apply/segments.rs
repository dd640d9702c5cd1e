//! Splitting closed sets by time (see [`crate::store::rows::closed`] for the rows).
//!
//! A row that ends goes to the open segment of its set. When a commit leaves the open segment with
//! more rows than the set has live ones, and more than the least number, the segment is sealed: the
//! rows still alive are copied into it, with an end that never comes, and a marker starts the next
//! one. From then on a read of that time opens this segment alone, so it costs what was alive then,
//! not what ever was.
//!
//! Counting the live rows takes a scan, so the question is asked only when the size of the segment
//! passes the least number times a power of two. The answer depends on the rows alone: a member
//! that replays after a crash decides the same.
//!
//! What one commit does for this is bounded: the question is not asked of segments with more than
//! [`SEALED_ROWS_MAX`] rows, and so no more rows than that are ever looked at or copied at once, nor
//! counted when a set is met for the first time after a start. The open segment of a set with more live
//! rows, such as the terms of a large full-text index, only grows: a read of the past that looks for one
//! value or term finds its rows there by key, one that walks the whole set passes all that ended since.

use std::collections::HashMap;

use foldhash::fast::RandomState;

use crate::error::GraphError;
use crate::ids::Version;
use crate::store::history::{self, Cursor, History, segment_at};
use crate::store::key_list::KeyList;
use crate::store::kv::{Family, OrderedStore, WriteBatch};
use crate::store::rows::closed::SetRange;
use crate::store::rows::{Key, VERSION_BYTES, from_value, prefix_end};

/// A segment with more rows is not sealed.
const SEALED_ROWS_MAX: u64 = 1 << 21;

/// How many open segments are remembered; when there are more, all are forgotten and read again.
const REMEMBERED_MAX: usize = 1 << 20;

/// From so many rows on, the sets of a commit are counted by one cursor. It may pass what was removed between them.
const SHARED_CURSOR_ROWS: usize = 256;

/// The open segments of the sets that were touched lately.
#[derive(Default)]
pub(super) struct Segments {
    open: HashMap<SetRange, Open, RandomState>,
}

#[derive(Clone, Copy, Default)]
struct Open {
    start: Version,
    /// Exact up to [`SEALED_ROWS_MAX`]; beyond it, only that there are more.
    rows: u64,
    /// The set has at least so many live rows, which saves counting them.
    alive_min: u64,
}

/// A row of a set that ends with a commit.
pub(super) struct EndingRow<'a> {
    pub key: &'a [u8],
    /// How much of the key names the set.
    pub prefix_bytes: usize,
    /// Its value.
    pub from: &'a [u8],
}

impl EndingRow<'_> {
    fn prefix(&self) -> &[u8] {
        &self.key[..self.prefix_bytes]
    }

    fn set(&self, family: Family) -> SetRange {
        SetRange::new(family, Key::from(self.prefix()))
    }

    /// Moves it to a segment of its set.
    fn close(&self, set: &SetRange, segment: Version, version: Version, batch: &mut WriteBatch) {
        let closed = set.closed_key(segment, &self.key[self.prefix_bytes..], version);
        batch.delete(set.family, self.key);
        history::put(batch, &closed, self.from);
    }
}

impl Segments {
    /// Moves all rows of a family that a commit ends, ascending, to the history rows of their sets, and seals the
    /// segments that this makes too large.
    pub fn close(
        &mut self,
        store: &dyn OrderedStore,
        family: Family,
        rows: &[EndingRow<'_>],
        version: Version,
        rows_min: u32,
        batch: &mut WriteBatch,
    ) -> Result<(), GraphError> {
        if self.open.len() >= REMEMBERED_MAX {
            self.open.clear();
        }
        let mut shared = None;
        for ending in rows.chunk_by(|one, next| one.prefix() == next.prefix()) {
            let set = ending[0].set(family);
            let open = match self.open.get_mut(&set) {
                Some(open) => open,
                None => {
                    let open = match &mut shared {
                        _ if rows.len() < SHARED_CURSOR_ROWS => {
                            count(store, &set, &mut closed_rows(store, &set, &set)?)
                        }
                        Some(cursor) => count(store, &set, cursor),
                        None => {
                            let cursor =
                                closed_rows(store, &set, &rows[rows.len() - 1].set(family))?;
                            count(store, &set, shared.insert(cursor))
                        }
                    };
                    self.open.entry(set.clone()).or_insert(open?)
                }
            };
            for row in ending {
                row.close(&set, open.start, version, batch);
            }
            let before = doublings(open.rows, rows_min);
            open.rows += ending.len() as u64;
            open.alive_min = open.alive_min.saturating_sub(ending.len() as u64);
            if doublings(open.rows, rows_min) > before
                && (open.alive_min + 1..=SEALED_ROWS_MAX).contains(&open.rows)
            {
                open.seal_if_larger(store, &set, ending, version, batch)?;
            }
        }
        Ok(())
    }

    /// Forgets a set whose rows are dropped.
    pub fn forget(&mut self, set: &SetRange) {
        self.open.remove(set);
    }
}

/// Closes the rows of a staged commit, chunk after chunk.
///
/// A segment cannot be sealed before the last chunk, so nothing is counted meanwhile. The sets that lose many rows to one chunk
/// are *due*: at the end each is [sealed if it has become too large](seal_after_chunks).
pub(super) struct ChunkCloser<'s> {
    store: &'s dyn OrderedStore,
    /// The closed rows from before the commit. A later cursor would have to pass those of all earlier chunks.
    before: Cursor<'s>,
    version: Version,
    rows_min: u32,
}

impl<'s> ChunkCloser<'s> {
    pub fn new(
        store: &'s dyn OrderedStore,
        version: Version,
        rows_min: u32,
    ) -> Result<Self, GraphError> {
        Ok(Self {
            store,
            before: History::hot(store).all()?,
            version,
            rows_min,
        })
    }

    /// Moves the rows of a family that a chunk ends, ascending, to the history rows of their sets. Returns the sets that are due.
    pub fn close(
        &mut self,
        family: Family,
        rows: &[EndingRow<'_>],
        batch: &mut WriteBatch,
    ) -> Result<Vec<SetRange>, GraphError> {
        let mut due = Vec::new();
        if let Some(first) = rows.first() {
            self.before.seek(&first.set(family).closed_prefix());
        }
        for ending in rows.chunk_by(|one, next| one.prefix() == next.prefix()) {
            let set = ending[0].set(family);
            let start = match count_few(&set, &mut self.before)? {
                Some(open) => open.start,
                None => last_start(self.store, &set)?,
            };
            for row in ending {
                row.close(&set, start, self.version, batch);
            }
            due.extend((ending.len() > self.rows_min as usize).then_some(set));
        }
        Ok(due)
    }
}

/// Seals the open segment of a set if a staged commit, whose rows are all written, has made it too large.
pub(super) fn seal_after_chunks(
    store: &dyn OrderedStore,
    set: &SetRange,
    version: Version,
    batch: &mut WriteBatch,
) -> Result<(), GraphError> {
    let mut open = count_last(store, set, SEALED_ROWS_MAX)?;
    match (1..=SEALED_ROWS_MAX).contains(&open.rows) {
        true => open.seal_if_larger(store, set, &[], version, batch),
        false => Ok(()),
    }
}

impl Open {
    /// Seals the segment if it has more rows than a commit leaves of its set.
    fn seal_if_larger(
        &mut self,
        store: &dyn OrderedStore,
        set: &SetRange,
        ending: &[EndingRow<'_>],
        version: Version,
        batch: &mut WriteBatch,
    ) -> Result<(), GraphError> {
        let (mut rests, mut values) = (KeyList::default(), KeyList::default());
        let own = from_value(version);
        visit_alive(store, set, ending, &mut |rest, from| {
            // The store has the new rows of a staged commit already, and they do not belong to the sealed segment.
            if *from != *own {
                rests.push(rest);
                values.push(from);
            }
            (rests.len() as u64) < self.rows
        })?;
        self.alive_min = rests.len() as u64;
        if self.alive_min >= self.rows {
            return Ok(());
        }
        for at in 0..rests.len() {
            let key = set.closed_key(self.start, rests.get(at), Version::MAX);
            history::put(batch, &key, values.get(at));
        }
        history::put(batch, &set.segment_prefix(version), &[]);
        (self.start, self.rows) = (version, 0);
        Ok(())
    }
}

/// Visits the rows of a set that a commit leaves, with their values, as long as `visit` says so.
fn visit_alive(
    store: &dyn OrderedStore,
    set: &SetRange,
    ending: &[EndingRow<'_>],
    visit: &mut dyn FnMut(&[u8], &[u8]) -> bool,
) -> Result<(), GraphError> {
    let end = prefix_end(&set.prefix);
    let mut cursor = store.scan(set.family, &set.prefix, &end, false)?;
    let mut ending = ending.iter().peekable();
    while cursor.valid() {
        let key = cursor.key();
        while ending.next_if(|row| row.key < key).is_some() {}
        let is_ending = ending.peek().is_some_and(|row| row.key == key);
        if !is_ending && !visit(&key[set.prefix.len()..], cursor.value()) {
            break;
        }
        cursor.next();
    }
    Ok(cursor.status()?)
}

/// How often the least number has been passed and doubled; 0 while it has not been passed.
const fn doublings(rows: u64, rows_min: u32) -> u32 {
    let min = if rows_min == 0 { 1 } else { rows_min as u64 };
    if rows <= min {
        0
    } else {
        ((rows - 1) / min).ilog2() + 1
    }
}

/// A set with at most this many closed rows is counted from its beginning, in one walk.
const WALKED_MAX: u64 = 256;

/// The closed rows of the sets from one to another.
fn closed_rows<'s>(
    store: &'s dyn OrderedStore,
    first: &SetRange,
    last: &SetRange,
) -> Result<Cursor<'s>, GraphError> {
    History::hot(store).sets_between(&first.closed_prefix(), &last.closed_bounds().1)
}

/// Finds the open segment of a set and counts its rows, with a cursor that has passed none of them.
fn count(
    store: &dyn OrderedStore,
    set: &SetRange,
    cursor: &mut Cursor<'_>,
) -> Result<Open, GraphError> {
    count_few(set, cursor)?.map_or_else(|| count_last(store, set, SEALED_ROWS_MAX), Ok)
}

/// The same in one walk; `None` if the set has too many closed rows for that.
fn count_few(set: &SetRange, cursor: &mut Cursor<'_>) -> Result<Option<Open>, GraphError> {
    let first = set.closed_prefix();
    let mut open = Open::default();
    cursor.skip_to(&first);
    let mut walked = 0;
    while cursor.key().starts_with(&first)
        && let Some(start) = segment_at(cursor.as_ref(), first.len())?
    {
        if start != open.start {
            (open.start, open.rows) = (start, 0);
        }
        open.rows += u64::from(cursor.key().len() > first.len() + VERSION_BYTES);
        walked += 1;
        if walked > WALKED_MAX {
            return Ok(None);
        }
        cursor.next();
    }
    cursor.status()?;
    Ok(Some(open))
}

/// The start of the open segment of a set.
fn last_start(store: &dyn OrderedStore, set: &SetRange) -> Result<Version, GraphError> {
    let start = History::hot(store).segment_before(set, Version::MAX)?;
    Ok(start.unwrap_or_default())
}

/// Does what [`count`] does by going to the last segment first. Beyond `most` rows it stops: all larger
/// segments are treated alike.
fn count_last(store: &dyn OrderedStore, set: &SetRange, most: u64) -> Result<Open, GraphError> {
    let (history, start) = (History::hot(store), last_start(store, set)?);
    let prefix = set.segment_prefix(start);
    let mut cursor = history.segment(set, start, &[], None)?;
    let mut rows = 0;
    while cursor.valid() && rows <= most {
        rows += u64::from(cursor.key().len() > prefix.len());
        cursor.next();
    }
    cursor.status()?;
    Ok(Open {
        start,
        rows,
        alive_min: 0,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store::kv::MemoryStore;

    #[test]
    fn a_large_segment_is_counted_only_so_far() {
        let store = MemoryStore::new();
        let set = SetRange::new(Family::Index, Key::from(&[2, 0, 0, 0, 7]));
        let mut batch = WriteBatch::default();
        history::put(&mut batch, &set.segment_prefix(Version(4)), &[]);
        for row in 0..300_u64 {
            let (start, rest) = match row < 100 {
                true => (Version(0), row),
                false => (Version(4), row),
            };
            let key = set.closed_key(start, &rest.to_be_bytes(), Version(9));
            history::put(&mut batch, &key, &[1]);
        }
        store.write(batch).unwrap();
        let counted = |most| {
            let open = count_last(&store, &set, most).unwrap();
            (open.start, open.rows)
        };
        assert_eq!(counted(1_000), (Version(4), 200));
        assert_eq!(counted(200), (Version(4), 200));
        assert_eq!(counted(50), (Version(4), 51));
        let open = count(&store, &set, &mut closed_rows(&store, &set, &set).unwrap()).unwrap();
        assert_eq!((open.start, open.rows), (Version(4), 200));
    }

    #[test]
    fn the_same_rows_are_written_whatever_is_remembered_or_closed_together() {
        let key = |set: u8, row: u64| [&[1, 0, 0, 0, set][..], &row.to_be_bytes()].concat();
        let closed = |remembers: bool, is_together: bool| {
            let (store, mut segments) = (MemoryStore::new(), Segments::default());
            for version in 0..40 {
                let (mut batch, mut keys) = (WriteBatch::default(), Vec::new());
                // A set loses as many rows as its number in most commits, and the even ones get new rows.
                for (set, step) in (0..36).zip(0..) {
                    let new = match version {
                        0 => 0..40 * step,
                        _ => version << 16..(version << 16) + (1 - step % 2) * step / 2,
                    };
                    new.for_each(|row| batch.put(Family::Index, &key(set, row), &[1]));
                    if version > 0 && (version + step) % 5 > 0 {
                        keys.extend(
                            (version * step..(version + 1) * step).map(|row| key(set, row)),
                        );
                    }
                }
                let rows = keys.iter().map(|key| EndingRow {
                    key,
                    prefix_bytes: 5,
                    from: &[1],
                });
                for rows in Vec::from_iter(rows)
                    .chunk_by(|one, next| is_together || one.prefix() == next.prefix())
                {
                    segments
                        .close(&store, Family::Index, rows, Version(version), 4, &mut batch)
                        .unwrap();
                }
                store.write(batch).unwrap();
                segments.open.retain(|_, _| remembers);
            }
            let (mut rows, mut keys) = (History::hot(&store).all().unwrap(), Vec::new());
            while rows.valid() {
                keys.push(rows.key().to_vec());
                rows.next();
            }
            keys
        };
        let expected = closed(false, false);
        let markers = expected.iter().filter(|key| key.len() == 6 + VERSION_BYTES);
        assert!(markers.count() > 5);
        assert!(closed(false, true) == expected && closed(true, true) == expected);
    }

    #[test]
    fn the_question_is_asked_when_the_least_number_is_passed_and_doubled() {
        assert_eq!(doublings(0, 64), 0);
        assert_eq!(doublings(64, 64), 0);
        assert_eq!(doublings(65, 64), 1);
        assert_eq!(doublings(128, 64), 1);
        assert_eq!(doublings(129, 64), 2);
        assert_eq!(doublings(256, 64), 2);
        assert_eq!(doublings(257, 64), 3);
        assert_eq!(doublings(2, 1), 1);
    }
}
