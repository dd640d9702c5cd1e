//! Stores of older formats, brought to the format of this program when they are opened.
//!
//! What a migration adds is written first, as often as it takes; one batch then brings the new format and removes
//! what that does not know. So a crash leaves a store that is migrated anew, or a new one. Rows of elements and of
//! their past stay as they are.
//!
//! **From 1 to 2.** The first programs knew indexes on one property of nodes apart from all others:
//!
//! ```text
//! 4 ‖ index(4)    → created dropped label key flags(1) name [build]    1: unique, 2: built in steps
//! ```
//!
//! They become rules like the others, which remember where their rows lie
//! ([`RuleDefinition::is_by_property`]).
//!
//! Steps of jobs, which only the headers of their commits told, get rows of their own, so that history can be
//! pruned.
//!
//! **From 2 to 3 and 4.** Format 3 is format 2 with a [horizon](super::retention), format 4 either of them with
//! [timelines](crate::valid_time::timeline); the entry that brings the first one writes the number.
//!
//! A group of several members has no store of format 1: it began with programs that know format 2.

use super::encoding::DecodeError;
use super::encoding::varint::Reader;
use super::kv::{Family, OrderedStore, WriteBatch};
use super::rows::entry::{CommitRow, commit_key};
use super::rows::meta::{
    FORMAT_KEY, NEWEST_FORMAT, STORE_FORMAT, format_value, job_step_key, job_step_value,
    read_format, read_index_key, rule_row_key,
};
use super::rows::read_text;
use crate::error::CommitError;
use crate::error::GraphError;
use crate::graph::Graph;
use crate::ids::{IndexId, KeyId, LabelId, Version};
use crate::log::commit::CommitHeader;
use crate::log::entry::Entry;
use crate::schema::index::{IndexSort, RuleDefinition, RuleKind, Target};
use crate::schema::index_build::Build;

/// How many bytes of rows are written at once.
const PIECE_BYTES: usize = 4 << 20;
/// The first byte of the rows of indexes in format 1.
const INDEX: u8 = 4;
/// Flag of an index row: it belongs to a unique constraint.
const UNIQUE: u8 = 1;
/// Flag of an index row: it is built step by step.
const BUILT: u8 = 2;

/// The format of a store; `None` if it is empty.
///
/// # Errors
/// The store cannot be read.
pub fn stored_format(store: &dyn OrderedStore) -> Result<Option<u32>, GraphError> {
    let row = store.get(Family::Meta, &FORMAT_KEY)?;
    Ok(row.map(|row| read_format(&row)).transpose()?)
}

/// Brings a store to the format of this program.
///
/// # Errors
/// A newer program wrote it, or it cannot be read or written.
pub(crate) fn migrate(store: &dyn OrderedStore) -> Result<(), GraphError> {
    let Some(found) = stored_format(store)? else {
        return Ok(());
    };
    if found > NEWEST_FORMAT {
        return Err(GraphError::NewerFormat {
            found,
            supported: NEWEST_FORMAT,
        });
    }
    if found >= STORE_FORMAT {
        return Ok(());
    }
    put_job_steps(store)?;
    let mut batch = WriteBatch::new();
    let mut cursor = store.scan(Family::Meta, &[INDEX], &[INDEX + 1], false)?;
    while cursor.valid() {
        let id = read_index_key(cursor.key())?;
        let rule = read_index(id, cursor.value())?;
        batch.put(Family::Meta, &rule_row_key(id), &rule.encode_row());
        cursor.next();
    }
    cursor.status()?;
    drop(cursor);
    batch.delete_range(Family::Meta, &[INDEX], &[INDEX + 1]);
    batch.put(Family::Meta, &FORMAT_KEY, &format_value(STORE_FORMAT));
    Ok(store.write(batch)?)
}

/// Writes the rows of the steps of jobs that the commits tell of.
fn put_job_steps(store: &dyn OrderedStore) -> Result<(), GraphError> {
    let (first, end) = (commit_key(Version(0)), commit_key(Version::MAX));
    let mut commits = store.scan(Family::Entry, &first, &end, false)?;
    let mut piece = WriteBatch::new();
    while commits.valid() {
        let header = CommitHeader::decode(CommitRow::decode(commits.value())?.header)?;
        if let Some(job) = &header.job {
            let key = job_step_key(header.version);
            piece.put(Family::Meta, &key, &job_step_value(job));
            if piece.size() >= PIECE_BYTES {
                store.write(std::mem::take(&mut piece))?;
            }
        }
        commits.next();
    }
    commits.status()?;
    Ok(store.write(piece)?)
}

/// Reads the row of an index of format 1.
fn read_index(id: IndexId, bytes: &[u8]) -> Result<RuleDefinition, DecodeError> {
    let mut reader = Reader::new(bytes);
    let created = Version(reader.varint("created")?);
    let dropped = match reader.varint("dropped")? {
        0 => None,
        version => Some(Version(version)),
    };
    let label = LabelId(reader.varint_u32("label")?);
    let key = KeyId(reader.varint_u32("key")?);
    let offset = reader.offset();
    let flags = reader.u8("flags of an index")?;
    if flags & !(UNIQUE | BUILT) != 0 {
        return Err(DecodeError::Unknown {
            what: "flags of an index",
            found: flags,
            offset,
        });
    }
    let name = read_text(&mut reader, "index name")?.into();
    let (build, covers_from) = match flags & BUILT {
        0 => (None, created),
        _ => {
            let (build, covers_from) = Build::decode(&mut reader)?;
            (Some(build), covers_from)
        }
    };
    Ok(RuleDefinition {
        id,
        name,
        targets: vec![Target::Label(label)],
        keys: vec![key],
        kind: match flags & UNIQUE {
            0 => RuleKind::Index(IndexSort::Range),
            _ => RuleKind::Unique,
        },
        created,
        covers_from,
        build,
        dropped,
        is_by_property: true,
    })
}

impl Graph {
    /// Raises the store format on every member, so that programs that know only older formats refuse the graph. Returns
    /// false, and changes nothing, if a member cannot apply that format yet or holds it back.
    ///
    /// # Errors
    /// This member does not lead the graph, or the log cannot be written.
    pub fn require_format(&self, format: u32) -> Result<bool, CommitError> {
        if self.replica().format() >= format {
            return Ok(true);
        }
        // From format 6 on, a format and the level of its entries have the same number.
        if !self.can_apply(format) {
            return Ok(false);
        }
        self.leader()?
            .put_alone(self, &Entry::RequiredFormat(format), 0)?;
        Ok(true)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::schema::catalog::Catalog;
    use crate::store::kv::MemoryStore;

    #[test]
    fn indexes_of_format_1_become_rules() {
        let store = MemoryStore::new();
        let mut batch = WriteBatch::new();
        batch.put(Family::Meta, &FORMAT_KEY, &format_value(1));
        let unique = [1, 9, 2, 3, 1, 1, b'n'];
        let built = [1, 0, 2, 3, 2, 1, b'm', 1, 4];
        batch.put(Family::Meta, &[INDEX, 0, 0, 0, 7], &unique);
        batch.put(Family::Meta, &[INDEX, 0, 0, 0, 8], &built);
        store.write(batch).unwrap();
        // Twice, as after a crash behind it.
        for _ in 0..2 {
            migrate(&store).unwrap();
            let catalog = Catalog::load(&store).unwrap();
            let dropped = catalog.rule(IndexId(7)).unwrap();
            assert_eq!(dropped.kind, RuleKind::Unique);
            assert_eq!(dropped.dropped, Some(Version(9)));
            assert_eq!(dropped.covers_from, Version(1));
            let index = catalog.rule(IndexId(8)).unwrap();
            assert_eq!(index.one_property(), Some((LabelId(2), KeyId(3))));
            assert_eq!(index.kind, RuleKind::Index(IndexSort::Range));
            assert_eq!(index.covers_from, Version(4));
            assert_eq!(index.build, Some(Build::Complete));
            assert!(index.is_by_property);
            let format = store.get(Family::Meta, &FORMAT_KEY).unwrap().unwrap();
            assert_eq!(read_format(&format).unwrap(), STORE_FORMAT);
            assert!(
                store
                    .get(Family::Meta, &[INDEX, 0, 0, 0, 7])
                    .unwrap()
                    .is_none()
            );
        }
    }

    #[test]
    fn unknown_flags_are_refused() {
        assert!(read_index(IndexId(1), &[1, 0, 2, 3, 4, 1, b'n']).is_err());
    }
}
