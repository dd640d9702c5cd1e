//! Cold files that the members keep in the graph's own store, in place of an object store.
//!
//! The bytes of such a file come with the log, in entries before the change of tiers that names the file. The pieces of a file
//! that the tiers no longer name stay until no reader has that file.

use std::ops::Range;
use std::sync::{Arc, Weak};

use super::{ColdError, ColdFile};
use crate::error::{CommitError, GraphError};
use crate::graph::Graph;
use crate::log::entry::Entry;
use crate::log::replica::Replica;
use crate::store::kv::{Family, OrderedStore, WriteBatch};
use crate::store::rows::entry::cold_piece_key;
use crate::store::rows::meta::{
    ARRIVING_PREFIX, COLD_KEY_FORMAT, RELEASED_PREFIX, file_mark_key, integer_value, read_integer,
};
use crate::store::rows::prefix_end;

/// The store of the files that the members keep, in place of a URL.
pub const MEMBERS: &str = "members";

/// The size of a row. A read takes whole rows.
const ROW_BYTES: usize = 64 << 10;

/// The size of an entry of the log.
const ENTRY_BYTES: usize = 16 * ROW_BYTES;

/// The hash of a file, and the value of its mark.
type Mark = ([u8; 32], Vec<u8>);

/// The cold files that one member keeps of a graph.
pub struct KeptFiles(pub(super) Arc<dyn OrderedStore>);

impl KeptFiles {
    /// Some bytes of a file. The caller checks them against their hash.
    ///
    /// # Errors
    /// The store cannot be read, or lacks some of the bytes.
    pub fn read(&self, file: &ColdFile, range: Range<u64>) -> Result<Vec<u8>, ColdError> {
        let damaged = |problem: String| ColdError::Damaged {
            file: file.url(),
            problem,
        };
        let (first, mut bytes) = (range.start - range.start % ROW_BYTES as u64, Vec::new());
        for offset in (first..range.end).step_by(ROW_BYTES) {
            let key = cold_piece_key(&file.sha256, offset);
            let read = self
                .0
                .get_with(Family::Entry, &key, &mut |row| bytes.extend_from_slice(row));
            read.map_err(|error| damaged(format!("cannot be read: {error}")))?;
        }
        let wanted = bytes.get((range.start - first) as usize..(range.end - first) as usize);
        wanted
            .map(<[u8]>::to_vec)
            .ok_or_else(|| damaged("is missing".to_owned()))
    }
}

fn marks(store: &dyn OrderedStore, prefix: [u8; 1]) -> Result<Vec<Mark>, GraphError> {
    let (mut rows, mut all) = (
        store.scan(Family::Meta, &prefix, &prefix_end(&prefix), false)?,
        Vec::new(),
    );
    while rows.valid() {
        let sha256 = rows.key()[prefix.len()..].try_into();
        let sha256 =
            sha256.map_err(|_| GraphError::corrupt("cold files", "a mark is malformed"))?;
        all.push((sha256, rows.value().to_vec()));
        rows.next();
    }
    rows.status()?;
    Ok(all)
}

/// The files of which pieces have come since the last change of tiers, each with the number of those bytes.
pub(crate) fn arrived(store: &dyn OrderedStore) -> Result<Vec<([u8; 32], u64)>, GraphError> {
    let all = marks(store, ARRIVING_PREFIX)?.into_iter();
    all.map(|(sha256, bytes)| Ok((sha256, read_integer(&bytes)?)))
        .collect()
}

/// Stores some bytes of a file, if they follow those that have arrived.
pub(crate) fn add_piece(
    store: &dyn OrderedStore,
    sha256: &[u8; 32],
    offset: u64,
    bytes: &[u8],
    batch: &mut WriteBatch,
) -> Result<(), GraphError> {
    let mark = file_mark_key(ARRIVING_PREFIX, sha256);
    if store
        .get(Family::Meta, &mark)?
        .map_or(Ok(0), |row| read_integer(&row))?
        == offset
    {
        for (offset, row) in (offset..).step_by(ROW_BYTES).zip(bytes.chunks(ROW_BYTES)) {
            batch.put(Family::Entry, &cold_piece_key(sha256, offset), row);
        }
        batch.put(
            Family::Meta,
            &mark,
            &integer_value(offset + bytes.len() as u64),
        );
    }
    Ok(())
}

impl Graph {
    /// The cold files that this member keeps.
    #[must_use]
    pub fn kept_files(&self) -> KeptFiles {
        KeptFiles(Arc::clone(&self.replica().store))
    }

    /// Sends a new cold file to all members. They keep it if the next change of tiers names it.
    ///
    /// # Errors
    /// This member does not lead the graph, a member cannot apply the entries yet, or the log cannot be written.
    pub fn keep_file(&self, sha256: [u8; 32], file: &[u8]) -> Result<(), CommitError> {
        self.check_cold_format(COLD_KEY_FORMAT)?;
        let leader = self.leader()?;
        for (offset, bytes) in (0..).step_by(ENTRY_BYTES).zip(file.chunks(ENTRY_BYTES)) {
            leader.put_alone(
                self,
                &Entry::ColdPiece {
                    sha256,
                    offset,
                    bytes,
                },
                bytes.len(),
            )?;
        }
        Ok(())
    }
}

impl Replica {
    /// Removes the pieces of the files that the tiers no longer name. Returns whether all are gone, which they are not while a
    /// query reads one.
    pub(crate) fn remove_released_files(&self) -> Result<bool, GraphError> {
        // The tiers that an entry leaves are published after its rows are written.
        let released = marks(&*self.store, RELEASED_PREFIX)?;
        let in_use = Vec::from_iter(self.cold.in_use.lock().iter().filter_map(Weak::upgrade));
        let (mut batch, mut are_gone) = (WriteBatch::new(), true);
        for (sha256, _) in &released {
            if in_use
                .iter()
                .any(|file: &Arc<ColdFile>| file.sha256 == *sha256)
            {
                are_gone = false;
                continue;
            }
            let [first, end] = [0, u64::MAX].map(|offset| cold_piece_key(sha256, offset));
            batch.delete_range(Family::Entry, &first, &end);
            batch.delete(Family::Meta, &file_mark_key(RELEASED_PREFIX, sha256));
        }
        if !batch.is_empty() {
            self.store.write(batch)?;
        }
        Ok(are_gone)
    }
}
