//! Moving the boundary: which rows become cold, the entry that records their files, and the removal of the hot copies.

use std::sync::Arc;

use retrograph_ledger::{TILE_WIDTH, TileId};

use super::{ColdError, ColdFile, ColdTable, Span, TierChange, Tiers, merged};
use crate::error::{CommitError, GraphError};
use crate::graph::Graph;
use crate::ids::Version;
use crate::log::entry::{ENTRY_BYTES_MAX, Entry};
use crate::log::replica::Replica;
use crate::proof::receipts::read_row;
use crate::store::blocks::Space;
use crate::store::history::{ALL_IDS, Cursor, History};
use crate::store::key_list::{KeyList, order};
use crate::store::kv::{Family, WriteBatch};
use crate::store::rows::closed::{
    closed_adjacency_prefix, closed_index_prefix, segment_offset, trailing_version,
};
use crate::store::rows::entry::{commit_key, leaf_key, read_statement_key, statement_key};
use crate::store::rows::meta::{COLD_KEY_FORMAT, TIER_FORMAT, tile_key};
use crate::store::rows::{Key, VERSION_BYTES, prefix_end};

/// Statements with this id or a later one stay hot. They record keys, tree heads and jobs, which a running server looks up.
const FIRST_RECORD: [u8; 16] = [0xf0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0];

/// How many receipts are removed at once.
const PIECE_ROWS: usize = 4_096;

/// Is given the key and the value of one row after another.
type VisitRow<'v, E> = &'v mut dyn FnMut(&[u8], &[u8]) -> Result<(), E>;

/// One move of the boundary.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TierStep {
    /// The boundary before.
    pub after: Version,
    /// The boundary afterwards.
    pub until: Version,
    /// The number of cold leaves before and afterwards.
    leaves: [u64; 2],
}

impl TierStep {
    /// The change that makes the step, given the files with all rows that [leave](Graph::pass_leaving).
    #[must_use]
    pub fn with_files(self, added: Vec<ColdFile>) -> TierChange {
        TierChange {
            after: self.after,
            boundary: self.until,
            leaves: self.leaves[1],
            added,
            removed: Vec::new(),
        }
    }

    /// The family and the key range of the rows that leave a table of the ledger, but for receipts.
    fn range(self, table: ColdTable) -> (Family, [Key; 2]) {
        let tile = |leaves| {
            tile_key(TileId {
                level: 0,
                index: leaves / TILE_WIDTH as u64,
            })
        };
        match table {
            ColdTable::Commits => (
                Family::Entry,
                [self.after, self.until].map(|version| Key::from(&commit_key(version))),
            ),
            ColdTable::Leaves => (
                Family::Entry,
                self.leaves.map(|leaf| Key::from(&leaf_key(leaf.max(1)))),
            ),
            _ => (Family::Meta, self.leaves.map(tile)),
        }
    }
}

impl Graph {
    /// The boundary between the tiers, and the cold files.
    #[must_use]
    pub fn tiers(&self) -> Arc<Tiers> {
        self.replica().cold.tiers()
    }

    /// The step that moves the boundary to a version; none if the boundary has reached that version.
    ///
    /// # Errors
    /// There is no such version, or the store cannot be read.
    pub fn tier_step(&self, until: Version) -> Result<Option<TierStep>, GraphError> {
        let tiers = self.tiers();
        if until <= tiers.boundary {
            return Ok(None);
        }
        let leaf = self.replica().commit_leaf(until)?;
        Ok(leaf.map(|(leaf, _)| TierStep {
            after: tiers.boundary,
            until,
            leaves: [tiers.leaves, leaf],
        }))
    }

    /// Visits the rows of a table that a step makes cold, in the order of their keys. The rows of one set are held in memory.
    ///
    /// # Errors
    /// The store cannot be read, or `visit` fails.
    pub fn pass_leaving<E: From<GraphError>>(
        &self,
        step: TierStep,
        table: ColdTable,
        visit: VisitRow<'_, E>,
    ) -> Result<(), E> {
        let replica = self.replica();
        let (history, oldest) = (
            History::hot(&*replica.store),
            step.after.max(replica.horizon()),
        );
        let has_ended =
            |key: &[u8]| trailing_version(key).is_some_and(|to| oldest < to && to <= step.until);
        let mut elements = |space| {
            let rows = history.versions_within(space, ALL_IDS, oldest.next())?;
            pass(rows, &mut |key, value| {
                if has_ended(key) {
                    visit(key, value)
                } else {
                    Ok(())
                }
            })
        };
        match table {
            ColdTable::Nodes => elements(Space::Nodes),
            ColdTable::Relationships => elements(Space::Relationships),
            ColdTable::Adjacency => pass_sets(
                history.sets_under(&closed_adjacency_prefix(&[]))?,
                has_ended,
                visit,
            ),
            ColdTable::Index => pass_sets(
                history.sets_under(&closed_index_prefix())?,
                has_ended,
                visit,
            ),
            ColdTable::Receipts => replica.pass_hot_receipts(&mut |leaf, key, value| {
                let is_leaving = step.leaves[0] <= leaf && leaf < step.leaves[1];
                if is_leaving {
                    visit(key, value)
                } else {
                    Ok(())
                }
            }),
            ColdTable::Commits | ColdTable::Leaves | ColdTable::Tiles => {
                let (family, [lower, upper]) = step.range(table);
                pass(
                    replica
                        .store
                        .scan_once(family, &lower, &upper)
                        .map_err(GraphError::from)?,
                    visit,
                )
            }
        }
    }

    /// Visits the rows of some cold files of one table, in the order of their keys.
    ///
    /// # Errors
    /// A file cannot be read, or `visit` fails.
    pub fn pass_cold<E: From<GraphError>>(
        &self,
        files: &[Arc<ColdFile>],
        visit: VisitRow<'_, E>,
    ) -> Result<(), E> {
        let (replica, end) = (self.replica(), prefix_end(&[]));
        let spans = files
            .iter()
            .filter_map(|file| Span::new(file, &[], &end, None));
        pass(
            merged(&replica.cold, None, spans.collect(), false).map_err(GraphError::from)?,
            visit,
        )
    }

    /// The cold files that were written before a removal, and may have what it has removed.
    #[must_use]
    pub fn outdated_files(&self) -> Vec<Arc<ColdFile>> {
        let (replica, mut files) = (self.replica(), self.tiers().files.clone());
        files.retain(|file| replica.cold.is_outdated(file));
        files
    }

    /// Whether a cold file has something that a redaction has removed.
    ///
    /// # Errors
    /// The file cannot be read.
    pub fn has_removed_rows(&self, file: &ColdFile) -> Result<bool, ColdError> {
        let cold = &self.replica().cold;
        let index = cold.index(file)?;
        if cold.filter.may_concern(file.table, &index) {
            for number in 0..index.blocks.len() {
                if cold.block(file, number)?.1 {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }

    /// Records new cold files in the log. The caller must have read them back, because every member then removes its own
    /// copies of their rows. If the tiers have changed since the change was made, nothing happens.
    ///
    /// # Errors
    /// This member does not lead the graph, a member cannot apply the entry yet, or the log cannot be written.
    pub fn change_tiers(&self, change: TierChange) -> Result<(), CommitError> {
        self.replica().check_readable(change.boundary)?;
        self.check_cold_format(match change.key_bytes() {
            0 => TIER_FORMAT,
            _ => COLD_KEY_FORMAT,
        })?;
        let mut body = Vec::new();
        change.encode(&mut body);
        if body.len() > ENTRY_BYTES_MAX / 2 {
            let reason = format!(
                "{} cold files are too many for one entry of the log",
                change.added.len()
            );
            return Err(CommitError::Refused { reason });
        }
        self.leader()?
            .put_alone(self, &Entry::Tier(change), body.len())
    }

    pub(super) fn check_cold_format(&self, format: u32) -> Result<(), CommitError> {
        match self.can_apply(format) {
            true => Ok(()),
            false => Err(CommitError::Refused {
                reason: format!(
                    "this cold history needs storage format {format}, which a member does not allow yet"
                ),
            }),
        }
    }
}

fn pass<E: From<GraphError>>(mut rows: Cursor<'_>, visit: VisitRow<'_, E>) -> Result<(), E> {
    while rows.valid() {
        visit(rows.key(), rows.value())?;
        rows.next();
    }
    Ok(rows.status().map_err(GraphError::from)?)
}

/// Members seal segments at different versions, so the cold rows of a set are given the segment 0 and sorted anew.
fn pass_sets<E: From<GraphError>>(
    rows: Cursor<'_>,
    has_ended: impl Fn(&[u8]) -> bool,
    visit: VisitRow<'_, E>,
) -> Result<(), E> {
    let mut set = (Key::new(), KeyList::default(), KeyList::default());
    let mut flush = |(_, keys, values): (Key, KeyList, KeyList)| {
        let mut sorted = order(keys.len(), |at| keys.get(at));
        sorted.try_for_each(|at| visit(keys.get(at), values.get(at)))
    };
    pass(rows, &mut |key, value| {
        // A marker ends with its segment, and a copy of a live row with a version that never comes.
        let Some(offset) = segment_offset(key)
            .filter(|offset| key.len() > offset + VERSION_BYTES && has_ended(key))
        else {
            return Ok(());
        };
        if *set.0 != key[..offset] {
            flush(std::mem::replace(
                &mut set,
                (
                    Key::from(&key[..offset]),
                    KeyList::default(),
                    KeyList::default(),
                ),
            ))?;
        }
        let mut key = Key::from(key);
        key[offset..offset + VERSION_BYTES].fill(0);
        set.1.push(&key);
        set.2.push(value);
        Ok::<_, E>(())
    })?;
    flush(set)
}

impl Replica {
    /// Visits the receipts that the store has, each with the number of its leaf.
    fn pass_hot_receipts<E: From<GraphError>>(
        &self,
        visit: &mut impl FnMut(u64, &[u8], &[u8]) -> Result<(), E>,
    ) -> Result<(), E> {
        let [lower, upper] = [[0; 16], FIRST_RECORD].map(|id| statement_key(&id));
        let rows = self
            .store
            .scan_once(Family::Entry, &lower, &upper)
            .map_err(GraphError::from)?;
        pass(rows, &mut |key, value| {
            let id = read_statement_key(key).map_err(GraphError::from)?;
            visit(read_row(id, value)?.0, key, value)
        })
    }

    /// Removes the hot copies of the cold rows of the ledger, and returns how many receipts these were.
    pub(crate) fn remove_cold_entries(&self, tiers: &Tiers) -> Result<u64, GraphError> {
        let (mut batch, mut removed) = (WriteBatch::new(), 0);
        self.pass_hot_receipts(&mut |leaf, key, _| {
            if leaf < tiers.leaves {
                batch.delete(Family::Entry, key);
                removed += 1;
            }
            if batch.len() == PIECE_ROWS {
                self.store.write(std::mem::take(&mut batch))?;
            }
            Ok::<_, GraphError>(())
        })?;
        let all = TierStep {
            after: Version(0),
            until: tiers.boundary,
            leaves: [0, tiers.leaves],
        };
        for table in [ColdTable::Commits, ColdTable::Leaves, ColdTable::Tiles] {
            let (family, [lower, upper]) = all.range(table);
            if lower < upper {
                batch.delete_range(family, &lower, &upper);
            }
        }
        self.store.write(batch)?;
        Ok(removed)
    }
}
