//! Checking what is stored against what was committed to.
//!
//! The effects of a commit are not kept: they follow from the rows. So rebuilding them and hashing
//! them again checks the rows, current and closed, against the root in the header; hashing the
//! header checks it against the ledger. Rows of adjacency, labels and rules are under no hash: they are
//! [derived](derived) anew, as are their periods, the counts, and the rows about commits ([`history`]).

mod derived;
mod history;
mod log;
mod sums;

use std::cell::RefCell;

use retrograph_ledger::{Builder, Hash, Ledger, TILE_WIDTH, TileId, TileStore, leaf_hash};

use super::receipts::read_row;
use crate::error::GraphError;
use crate::ids::{ElementId, Version};
use crate::log::commit::CommitHeader;
use crate::log::effect::Effect;
use crate::log::replica::Replica;
use crate::log::{entry, incarnation};
use crate::schema::index::RuleDefinition;
use crate::store::cold::AllTiles;
use crate::store::encoding::record::RecordRef;
use crate::store::encoding::varint::Reader;
use crate::store::rows::entry::{
    CommitRow, LeafRow, Touched, commit_key, read_statement_key, statement_key,
};
use crate::store::rows::meta::incarnation_entry_key;
use crate::store::rows::prefix_end;

/// So many effects of a commit are in memory at a time. It is a power of two, so that each run is a subtree of the commit's tree.
pub(crate) const RUN_EFFECTS: usize = 4_096;

impl Replica {
    /// Visits the effects of a commit, rebuilt from the rows, in runs of [`RUN_EFFECTS`]. The last run may be shorter, and
    /// version 0 has none.
    pub fn each_effect_run(
        &self,
        version: Version,
        mut visit: impl FnMut(&[Effect]) -> Result<(), GraphError>,
    ) -> Result<(), GraphError> {
        self.check_readable(version)?;
        // What a commit replaced is kept for those behind the horizon.
        if version <= self.horizon() && version > Version(0) {
            let horizon = self.horizon();
            return Err(GraphError::BeforeHorizon { version, horizon });
        }
        let Some(row) = self.entry(&commit_key(version))? else {
            return Ok(());
        };
        let row = CommitRow::decode(&row)?;
        let touched = Touched::decode(&mut Reader::new(row.touched))?;
        let catalog = self.catalog.load();
        let mut effects = Vec::new();
        for (kind, id) in touched.tokens {
            let Some((name, _)) = catalog.token_name(kind, id) else {
                return Err(lost(version, format!("{} {id}", kind.name())));
            };
            effects.push(Effect::Token {
                kind,
                id,
                name: name.clone(),
            });
        }
        for (id, dropped) in touched.schema {
            effects.push(match catalog.rule(id) {
                _ if dropped => Effect::DropIndex { id },
                Some(rule) => created(rule),
                None => return Err(lost(version, format!("index {id}"))),
            });
        }
        let mut elements = touched.elements.into_iter();
        loop {
            let some = elements
                .by_ref()
                .take(RUN_EFFECTS - effects.len() % RUN_EFFECTS);
            self.add_effects_on(&Vec::from_iter(some), version, &mut effects)?;
            if effects.is_empty() {
                return Ok(());
            }
            effects.chunks(RUN_EFFECTS).try_for_each(&mut visit)?;
            effects.clear();
        }
    }

    /// Appends the effects of a commit on some of the elements that it touched.
    fn add_effects_on(
        &self,
        elements: &[ElementId],
        version: Version,
        effects: &mut Vec<Effect>,
    ) -> Result<(), GraphError> {
        let stored = self.stored(version);
        let read = |record: &RecordRef<'_>| Ok((record.from(), record.state()?));
        stored.each_written(elements, read, |element, previous, now| {
            let state = match now {
                Some((from, state)) if from == version => Some(state),
                Some(_) => return Err(lost(version, format!("{element:?}"))),
                None => None,
            };
            if state.is_none() && previous.is_none() {
                return Err(lost(version, format!("{element:?}")));
            }
            let provenance = match state {
                None => self.provenance_of_deletion(version, element)?,
                Some(_) => None,
            };
            effects.push(Effect::on(element, previous, state, provenance));
            Ok(())
        })
    }

    /// Checks a commit: rebuilds its effects from the rows and compares their root with the header,
    /// and the hash of the header with its leaf in the ledger.
    pub fn verify_version(&self, version: Version) -> Result<(), GraphError> {
        let Some(bytes) = self.entry(&commit_key(version))? else {
            return Err(lost(version, "its row"));
        };
        let row = CommitRow::decode(&bytes)?;
        let header = CommitHeader::decode(row.header)?;
        let (salts, mut tree) = (self.salts(version)?, Builder::new());
        self.each_effect_run(version, |run| {
            tree.push_hashes(salts.leaf_hashes(run)?);
            Ok(())
        })?;
        let (count, root) = (tree.size(), tree.root());
        let what = || format!("commit {version}");
        if (count, root) != (header.effect_count, header.effects_root) {
            return Err(GraphError::corrupt(
                what(),
                format!(
                    "its rows give {count} effects with root {root}, its header says {} with root {}",
                    header.effect_count, header.effects_root
                ),
            ));
        }
        self.verify_leaf(row.leaf, row.header, what)
    }

    /// Checks that the stored redactions are exactly those that the ledger names.
    fn verify_redactions(&self) -> Result<(), GraphError> {
        let (redactions, mut leaves) = (self.redactions.all(), Vec::new());
        self.leaf_rows(0..u64::MAX, &mut |leaf, row| {
            if let LeafRow::Entry(entry @ [entry::FORMAT, entry::REDACTION, ..]) = row {
                leaves.push((Some(leaf), entry.to_vec()));
            }
            Ok(())
        })?;
        let stored = redactions.iter().map(|redaction| {
            let commit = self.commit_leaf(redaction.version)?;
            Ok((commit.map(|(leaf, _)| leaf + 1), redaction.leaf()))
        });
        match stored.collect::<Result<Vec<_>, GraphError>>()? == leaves {
            true => Ok(()),
            false => Err(GraphError::corrupt(
                "redactions",
                "they are not those that the ledger names",
            )),
        }
    }

    /// The hash that the ledger has as a leaf, if it has that leaf.
    pub(crate) fn leaf_hash(&self, leaf: u64) -> Result<Option<Hash>, GraphError> {
        let tile = TileId {
            level: 0,
            index: leaf / TILE_WIDTH as u64,
        };
        let hashes = AllTiles(self).get(tile)?.unwrap_or_default();
        let (hashes, _) = hashes.as_chunks::<{ Hash::BYTES }>();
        let hash = hashes.get((leaf % TILE_WIDTH as u64) as usize);
        Ok(hash.copied().map(Hash))
    }

    /// Checks the entries that are kept as a whole against their leaves.
    fn verify_entries(&self) -> Result<(), GraphError> {
        self.leaf_rows(0..u64::MAX, &mut |leaf, row| match row {
            LeafRow::Entry(entry) => self.verify_leaf(leaf, entry, || format!("entry {leaf}")),
            LeafRow::Statements(ids) => (leaf..).zip(ids).try_for_each(|(leaf, id)| {
                let what = || format!("statement {id:02x?}");
                let row = self.entry(&statement_key(id))?;
                let row =
                    row.ok_or_else(|| GraphError::corrupt(what(), "it is not in the store"))?;
                self.verify_leaf(leaf, read_row(*id, &row)?.1.public, what)
            }),
        })
    }

    /// Checks that the rows of incarnation entries are those of their leaves, and that each has the key that its leaf commits to.
    fn verify_incarnation_entries(&self) -> Result<(), GraphError> {
        let wrong = |detail| Err(GraphError::corrupt("incarnation entries", detail));
        let mut leaves = Vec::new();
        self.leaf_rows(0..u64::MAX, &mut |leaf, row| {
            if let LeafRow::Entry(entry @ [_, entry::INCARNATION, ..]) = row {
                leaves.push((incarnation_entry_key(leaf).to_vec(), entry.to_vec()));
            }
            Ok(())
        })?;
        let mut leaves = leaves.into_iter();
        incarnation::each_stored(self.store.as_ref(), |incarnation_entry, key, value| {
            let wanted = (key.to_vec(), incarnation::leaf_of(value).to_vec());
            let is_keyless = self.redactions.keyless_from().is_some();
            match leaves.next() == Some(wanted) && (is_keyless || incarnation_entry.has_its_key()) {
                true => Ok(()),
                false => wrong("a row is not that of its leaf in the ledger"),
            }
        })?;
        match leaves.next() {
            Some(_) => wrong("the row of one is not in the store"),
            None => Ok(()),
        }
    }

    /// Checks that a leaf of the ledger is that of these bytes.
    fn verify_leaf(
        &self,
        leaf: u64,
        bytes: &[u8],
        what: impl Fn() -> String,
    ) -> Result<(), GraphError> {
        if self.leaf_hash(leaf)? != Some(leaf_hash(bytes)) {
            let detail = "it is not that of its leaf in the ledger";
            return Err(GraphError::corrupt(what(), detail));
        }
        Ok(())
    }

    /// Checks every statement against its leaf. Returns how many there are.
    fn verify_statements(&self) -> Result<u64, GraphError> {
        let (first, end) = (
            statement_key(&[0; 16]),
            prefix_end(&statement_key(&[0; 16])[..1]),
        );
        let mut rows = self.scan_entries(&first, &end, false)?;
        let mut count = 0;
        while rows.valid() {
            let id = read_statement_key(rows.key())?;
            let (leaf, stated) = read_row(id, rows.value())?;
            self.verify_leaf(leaf, stated.public, || format!("statement {id:02x?}"))?;
            count += 1;
            rows.next();
        }
        rows.status()?;
        Ok(count)
    }

    /// Checks that the root of the ledger follows from its leaves.
    fn verify_root(&self) -> Result<(), GraphError> {
        let (size, root) = self.machine.lock().ledger_root();
        let tiles = AllTiles(self);
        let mut ledger = Ledger::new();
        while ledger.size() < size {
            let index = ledger.size() / TILE_WIDTH as u64;
            let hashes = tiles.get(TileId { level: 0, index })?.unwrap_or_default();
            let wanted = usize::try_from(size - ledger.size()).unwrap_or(usize::MAX);
            let (leaves, _) = hashes.as_chunks::<{ Hash::BYTES }>();
            if leaves.len() < wanted.min(TILE_WIDTH) {
                let detail = format!("leaves from {} on are missing", ledger.size());
                return Err(GraphError::corrupt("ledger", detail));
            }
            for leaf in leaves.iter().take(wanted) {
                for grown in ledger.append(Hash(*leaf)) {
                    if grown.tile.level > 0
                        && grown.filled.is_some()
                        && tiles.get(grown.tile)? != grown.filled
                    {
                        return Err(GraphError::corrupt(
                            "ledger",
                            "a tile does not follow from its leaves",
                        ));
                    }
                }
            }
        }
        match ledger.root() == root {
            true => Ok(()),
            false => Err(GraphError::corrupt(
                "ledger",
                "its root does not follow from its leaves",
            )),
        }
    }

    /// See [`Graph::verify_commit`](crate::Graph::verify_commit).
    pub fn verify_commit(&self, version: Version) -> Result<(), GraphError> {
        match self.verify_version(version) {
            // The horizon may also have passed it meanwhile.
            Err(_) if version <= self.horizon() => {}
            found => return found,
        }
        let Some(bytes) = self.entry(&commit_key(version))? else {
            return Ok(());
        };
        let row = CommitRow::decode(&bytes)?;
        self.verify_leaf(row.leaf, row.header, || format!("commit {version}"))
    }

    /// See [`Graph::verify_all_but_commits`](crate::Graph::verify_all_but_commits).
    pub fn verify_all_but_commits<E: From<GraphError>>(
        &self,
        go_on: &dyn Fn() -> Result<(), E>,
    ) -> Result<Verified, E> {
        self.store.verify().map_err(GraphError::from)?;
        go_on()?;
        let statements = self.verify_statements()?;
        go_on()?;
        self.verify_entries()?;
        self.verify_incarnation_entries()?;
        self.verify_redactions()?;
        self.verify_root()?;
        let rows = self.verify_derived(go_on)?;
        let stopped = RefCell::new(Ok(()));
        let uncovered =
            self.verify_history(&|| go_on().map_err(|error| stopped.replace(Err(error))).is_ok());
        stopped.into_inner()?;
        let uncovered = uncovered.map_err(|ended| match ended {
            history::Ended::Wrong(error) => error,
            history::Ended::Stopped => GraphError::corrupt("history", "its check was stopped"),
        })?;
        Ok(Verified {
            commits: self.latest().0,
            statements,
            rows,
            before_horizon: uncovered.records,
            unknown_leaves: uncovered.leaves,
            redactions: self.redactions.all().len() as u64,
        })
    }
}

/// What was found to be right.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Verified {
    /// The commits.
    pub commits: u64,
    /// The statements about answers.
    pub statements: u64,
    /// The rows that follow from elements: of adjacency, labels and rules.
    pub rows: u64,
    /// The records that were written at or before the horizon. The rows agree with them, but the other effects of their
    /// commits are gone, so no hash covers them.
    pub before_horizon: u64,
    /// The leaves whose entries a program of format 1 did not keep.
    pub unknown_leaves: u64,
    /// The redactions. Every value that is missing from a commit is one that they name.
    pub redactions: u64,
}

/// The effect that a rule came by.
fn created(rule: &RuleDefinition) -> Effect {
    match rule.one_property() {
        Some((label, key)) if rule.is_by_property => Effect::CreateIndex {
            id: rule.id,
            label,
            key,
            unique: rule.kind.is_unique(),
            in_steps: rule.build.is_some(),
            name: rule.name.clone(),
        },
        _ => Effect::CreateRule(rule.clone()),
    }
}

fn lost(version: Version, what: impl std::fmt::Display) -> GraphError {
    GraphError::corrupt(
        format!("commit {version}"),
        format!("{what}, which it touched, is not in the store"),
    )
}
