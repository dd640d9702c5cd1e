//! Applying entries: a pure function of the rows and the entry.
//!
//! Everything a commit changes goes into one write batch together with the applied index, so a
//! crash leaves a state from which replay goes on exactly; only a [staged] commit takes several. Nothing here looks at a clock, at
//! memory-only state or at options: what is kept in memory (counts, sizes of segments, the edge of
//! the ledger, pages of records) is derived from rows and could be rebuilt at any time.
//!
//! Each effect names the version it replaces. If that is not what this member has, the member has
//! diverged: the entry is refused and nothing is applied after it.
//!
//! An entry whose leadership is over, or that follows one which never came, was proposed for another state
//! than this one. Every member passes it over, and whoever proposed it learns that it is not committed.

mod build;
mod closings;
mod commit;
mod lookup;
mod new_rows;
mod redaction;
mod rules;
mod segments;
mod staged;
mod tiers;
mod tiles;

use std::sync::Arc;
use std::sync::atomic::Ordering;

use foldhash::HashMap;
use retrograph_ledger::{Hash, Ledger, leaf_hash};

pub(crate) use self::commit::Outcome;
use self::segments::Segments;
pub(crate) use self::tiles::Tiles;
use super::commit::CommitHeader;
use super::entry::{Entry, Grant};
use super::incarnation;
use super::incarnation::IncarnationEntry;
use super::outcomes::Outcomes;
use super::replica::Replica;
use crate::error::{ApplyError, GraphError};
use crate::graph::Applied;
use crate::ids::{ElementId, SystemTime, Version};
use crate::proof::receipts::statement_row;
use crate::schema::catalog::Catalog;
use crate::store::blocks::Blocks;
use crate::store::cold::Tiers;
use crate::store::encoding::DecodeError;
use crate::store::encoding::record::RecordRef;
use crate::store::encoding::varint::Reader;
use crate::store::holds::{Hold, Holds};
use crate::store::kv::{Family, OrderedStore, StoreError, WriteBatch};
use crate::store::retention::read_horizon;
use crate::store::rows::entry::{LeafRow, commit_salt_key, leaf_key, log_index_key, statement_key};
use crate::store::rows::meta::{
    APPLIED_KEY, AppliedRow, BLOCKS_GIVEN_KEY, CUSTODY_FORMAT, HORIZON_FORMAT, HORIZON_KEY,
    IDENTITY_KEY, INCARNATION_FORMAT, Identity, NEWEST_FORMAT, STAGING_FORMAT, STORE_FORMAT,
    Statistic, block_key, blocks_given_value, incarnation_entry_key, integer_value, part_key,
    part_prefix, put_owner, read_integer, statistic_prefix,
};
use crate::store::rows::prefix_end;
use crate::store::rows::stage::piece_key;
use crate::valid_time::asserted_times::StatedTimes;

/// One change of a commit, as observers are told.
#[derive(Clone, Copy, Debug)]
pub struct Change<'a> {
    /// What changed.
    pub element: ElementId,
    /// Its record before; `None` if it was created.
    pub before: Option<RecordRef<'a>>,
    /// Its record after; `None` if it was deleted.
    pub after: Option<RecordRef<'a>>,
}

/// Told of every commit after its rows are written and *before* its version is published, so that
/// what is derived from the graph never lags behind a view.
pub trait ApplyObserver: Send + Sync {
    /// A commit changed these elements. Called in version order, never concurrently.
    fn committed(&self, version: Version, changes: &[Change<'_>]);

    /// A bulk batch or a staged commit changed elements that are not listed one by one.
    fn ingested(&self, version: Version);

    /// The graph is not to be used any more.
    fn retired(&self) {}
}

/// What became of an entry of the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// It is part of the graph.
    Applied,
    /// It does not follow the last one applied, and changed nothing.
    PassedOver,
}

/// The state of the state machine: what is derived from the rows and kept at hand.
pub(crate) struct Machine {
    pub applied: AppliedRow,
    pub identity: Option<Arc<Identity>>,
    ledger: Ledger,
    segments: Segments,
    pub outcomes: Outcomes,
    /// How many parts of a large transaction are stored.
    parts: u32,
    /// Whether the store may have rows of staged transactions.
    has_stages: bool,
    /// The log index of a staged commit of which the store has some rows only.
    pub unfinished: Option<u64>,
    /// Set when an entry could not be applied; nothing is applied after it.
    is_broken: bool,
}

/// Why applying stopped.
pub(crate) enum Stop {
    Decode(DecodeError),
    Diverged(String),
    Graph(GraphError),
}

impl Stop {
    fn at(self, index: u64) -> ApplyError {
        match self {
            Self::Decode(source) => ApplyError::Malformed { index, source },
            Self::Diverged(detail) => ApplyError::Diverged { index, detail },
            Self::Graph(source) => ApplyError::Graph { index, source },
        }
    }
}

impl From<DecodeError> for Stop {
    fn from(error: DecodeError) -> Self {
        Self::Decode(error)
    }
}

impl From<GraphError> for Stop {
    fn from(error: GraphError) -> Self {
        Self::Graph(error)
    }
}

impl From<StoreError> for Stop {
    fn from(error: StoreError) -> Self {
        Self::Graph(error.into())
    }
}

impl Machine {
    /// Reads the state from the rows.
    pub fn load(store: &dyn OrderedStore) -> Result<(Self, HashMap<Statistic, u64>), GraphError> {
        let applied = match store.get(Family::Meta, &APPLIED_KEY)? {
            Some(bytes) => AppliedRow::decode(&bytes)?,
            None => AppliedRow::default(),
        };
        let identity = match store.get(Family::Meta, &IDENTITY_KEY)? {
            Some(bytes) => Some(Arc::new(Identity::decode(&mut Reader::new(&bytes))?)),
            None => None,
        };
        let ledger = Ledger::open(Tiles(store), applied.leaves).map_err(GraphError::of_ledger)?;
        let mut counts = HashMap::default();
        let prefix = statistic_prefix();
        let end = prefix_end(&prefix);
        // The last row of each statistic counts; the one before it in a backward walk is of the
        // statistic before.
        let mut cursor = store.scan(Family::Meta, &prefix, &end, true)?;
        while cursor.valid() {
            let (statistic, _) = Statistic::read_key(cursor.key())?;
            counts.insert(statistic, read_integer(cursor.value())?);
            let start = statistic.prefix();
            cursor.seek(&start);
        }
        cursor.status()?;
        let prefix = part_prefix();
        let mut cursor = store.scan(Family::Meta, &prefix, &prefix_end(&prefix), false)?;
        let mut parts = 0;
        while cursor.valid() {
            parts += 1;
            cursor.next();
        }
        cursor.status()?;
        drop(cursor);
        let machine = Self {
            applied,
            identity,
            ledger,
            segments: Segments::default(),
            outcomes: Outcomes::default(),
            parts,
            has_stages: staged::has_stages(store)?,
            unfinished: staged::unfinished(store)?.map(|(index, _)| index),
            is_broken: false,
        };
        Ok((machine, counts))
    }

    /// How far the log has been applied.
    pub fn applied(&self) -> Applied {
        Applied {
            index: self.applied.index,
            version: self.applied.version,
            time: self.applied.time,
        }
    }

    /// The root of the ledger over all entries applied.
    pub fn ledger_root(&self) -> (u64, Hash) {
        (self.ledger.size(), self.ledger.root())
    }

    /// Appends leaves to the ledger, and their hashes to the batch. Returns the number of the first.
    fn append_leaves<'l>(
        &mut self,
        leaves: impl IntoIterator<Item = &'l [u8]>,
        batch: &mut WriteBatch,
    ) -> u64 {
        let first = self.ledger.size();
        let leaves = leaves.into_iter();
        let appended = leaves.flat_map(|data| self.ledger.append(leaf_hash(data)));
        tiles::put(appended.collect(), batch);
        self.applied.leaves = self.ledger.size();
        first
    }

    /// Appends the leaf of an entry as a whole, and keeps the entry for those who audit.
    fn append_entry(&mut self, payload: &[u8], batch: &mut WriteBatch) {
        let leaf = self.append_leaves([payload], batch);
        batch.put(
            Family::Entry,
            &leaf_key(leaf),
            &LeafRow::Entry(payload).encode(),
        );
    }

    fn put_position(&self, kind: u8, batch: &mut WriteBatch) {
        let mut value = integer_value(self.applied.version.0);
        value.insert(0, kind);
        batch.put(Family::Entry, &log_index_key(self.applied.index), &value);
        batch.put(Family::Meta, &APPLIED_KEY, &self.applied.encode());
    }

    /// Notes an entry that changes nothing else.
    fn pass_over(&self, store: &dyn OrderedStore) -> Result<Verdict, StoreError> {
        let mut batch = WriteBatch::new();
        batch.put(Family::Meta, &APPLIED_KEY, &self.applied.encode());
        store.write(batch)?;
        Ok(Verdict::PassedOver)
    }

    /// Removes the parts of a large transaction.
    fn drop_parts(&mut self, batch: &mut WriteBatch) {
        if self.parts > 0 {
            let prefix = part_prefix();
            batch.delete_range(Family::Meta, &prefix, &prefix_end(&prefix));
            self.parts = 0;
        }
    }
}

impl Replica {
    /// Applies an entry; see [`Graph::apply`](crate::graph::Graph::apply).
    pub fn apply(&self, index: u64, payload: &[u8]) -> Result<Verdict, ApplyError> {
        let mut machine = self.machine.lock();
        if index <= machine.applied.index {
            return Err(ApplyError::OutOfOrder {
                expected: machine.applied.index + 1,
                found: index,
            });
        }
        if machine.is_broken {
            return Err(ApplyError::Diverged {
                index,
                detail: "an earlier entry could not be applied".to_owned(),
            });
        }
        if let Some(begun) = machine.unfinished.filter(|begun| *begun != index) {
            let detail = format!("the staged commit of entry {begun} is not applied in full");
            return Err(ApplyError::Diverged { index, detail });
        }
        let result = Entry::decode(index, payload).and_then(|(id, entry)| {
            machine.applied.index = index;
            if let Some(id) = id {
                if !id.follows(machine.applied.entry) {
                    let passed = machine.pass_over(self.store.as_ref());
                    return passed.map_err(|error| Stop::from(error).at(index));
                }
                machine.applied.entry = id;
            }
            self.apply_entry(&mut machine, payload, entry)
                .map_err(|stop| stop.at(index))?;
            Ok(Verdict::Applied)
        });
        if result.is_err() {
            machine.is_broken = true;
        } else {
            self.publish(machine.applied());
        }
        result
    }

    /// Takes the state anew from the rows; see [`Graph::reload`](crate::graph::Graph::reload).
    pub fn reload(&self) -> Result<(), GraphError> {
        let mut machine = self.machine.lock();
        let store = self.store.as_ref();
        let (loaded, counts) = Machine::load(store)?;
        let mut catalog = Catalog::load(store)?;
        let blocks = Blocks::load(store)?;
        // Plans made with what is taken back are made anew.
        catalog.epoch = self.catalog.load().epoch + 1;
        self.catalog.store(Arc::new(catalog));
        *self.counts.write() = counts;
        self.stated.replace(&StatedTimes::load(store, &blocks)?);
        *self.blocks.write() = blocks;
        self.distinct.lock().clear();
        self.load_format()?;
        self.begin_writing(match loaded.unfinished {
            Some(_) => loaded.applied.version.next(),
            None => loaded.applied.version,
        });
        self.horizon
            .store(read_horizon(store)?.0, Ordering::Release);
        self.cold.publish(Tiers::load(store)?);
        self.holds.store(Arc::new(Holds::load(store)?));
        self.redactions.load(store)?;
        self.identity.store(loaded.identity.clone());
        self.incarnation_entries
            .store(Arc::new(incarnation::load(store)?));
        *machine = loaded;
        drop(machine);
        self.page_cache.clear();
        self.moments.clear();
        self.commit_times.clear();
        self.summaries.clear();
        self.expect_pages();
        Ok(())
    }

    /// Puts the owners of blocks that come into use, and how many were ever given out. They are known before their elements are.
    fn put_grants(&self, grants: &[Grant], batch: &mut WriteBatch) {
        if grants.is_empty() {
            return;
        }
        for grant in grants {
            let mut value = Vec::new();
            put_owner(&grant.owner, &mut value);
            batch.put(Family::Meta, &block_key(grant.space, grant.block), &value);
        }
        let mut blocks = self.blocks.write();
        blocks.extend(grants);
        batch.put(
            Family::Meta,
            &BLOCKS_GIVEN_KEY,
            &blocks_given_value(blocks.given()),
        );
    }

    fn apply_entry(
        &self,
        machine: &mut Machine,
        payload: &[u8],
        entry: Entry<'_>,
    ) -> Result<(), Stop> {
        let kind = entry.kind();
        if machine.identity.is_none() != matches!(entry, Entry::Genesis(_)) {
            return Err(Stop::Diverged(
                "a graph begins with one genesis entry and has no other".to_owned(),
            ));
        }
        let mut batch = WriteBatch::new();
        match entry {
            Entry::Genesis(identity) => {
                let mut value = Vec::new();
                identity.encode(&mut value);
                batch.put(Family::Meta, &IDENTITY_KEY, &value);
                self.raise_format(STORE_FORMAT, &mut batch);
                machine.identity = Some(Arc::new(identity));
                machine.applied.time = SystemTime(i64::MIN);
                machine.append_entry(payload, &mut batch);
                machine.put_position(kind, &mut batch);
                self.store.write(batch)?;
                self.identity.store(machine.identity.clone());
            }
            Entry::Mark(time) => {
                check_time(machine, time)?;
                machine.applied.time = time;
                machine.drop_parts(&mut batch);
                machine.append_entry(payload, &mut batch);
                machine.put_position(kind, &mut batch);
                self.store.write(batch)?;
            }
            Entry::Part { number, bytes } => {
                if number == 0 {
                    machine.drop_parts(&mut batch);
                }
                if number != machine.parts {
                    return Err(Stop::Diverged(format!(
                        "part {number} of a transaction follows {} parts",
                        machine.parts
                    )));
                }
                machine.parts += 1;
                batch.put(Family::Meta, &part_key(number), bytes);
                machine.put_position(kind, &mut batch);
                self.store.write(batch)?;
            }
            Entry::Commit {
                header,
                parts,
                grants,
                effects,
                salt,
            } => {
                let decoded = begin_commit(machine, header, salt, &mut batch)?;
                let whole = self.join_parts(machine, parts, effects)?;
                machine.drop_parts(&mut batch);
                self.put_grants(&grants, &mut batch);
                self.apply_commit(
                    machine,
                    batch,
                    kind,
                    (header, &decoded),
                    whole.as_deref().unwrap_or(effects),
                )?;
            }
            Entry::StagedPiece {
                stage,
                place,
                bytes,
            } => {
                machine.drop_parts(&mut batch);
                machine.has_stages = true;
                batch.put(Family::Meta, &piece_key(stage, place), bytes);
                machine.put_position(kind, &mut batch);
                self.raise_format(STAGING_FORMAT, &mut batch);
                self.store.write(batch)?;
            }
            Entry::StagedCommit(commit) => {
                let decoded = begin_commit(machine, commit.header, commit.salt, &mut batch)?;
                machine.drop_parts(&mut batch);
                self.put_grants(&commit.grants, &mut batch);
                self.apply_staged(machine, batch, (kind, payload), &decoded, &commit)?;
            }
            Entry::Unstage(stage) => {
                machine.drop_parts(&mut batch);
                staged::drop_stage(stage, &mut batch);
                machine.put_position(kind, &mut batch);
                self.store.write(batch)?;
            }
            Entry::Ingest {
                header,
                grants,
                periods,
                plan,
                salt,
            } => {
                let decoded = begin_commit(machine, header, salt, &mut batch)?;
                let contents = self.join_parts(machine, machine.parts, &[])?;
                machine.drop_parts(&mut batch);
                self.put_grants(&grants, &mut batch);
                self.apply_ingest(
                    machine,
                    batch,
                    kind,
                    (header, &decoded),
                    (periods, plan),
                    contents.as_deref(),
                )?;
            }
            Entry::Redaction {
                header,
                secret,
                record,
            } => {
                let decoded = begin_commit(machine, header, None, &mut batch)?;
                let whole = self.join_parts(machine, machine.parts, record)?;
                machine.drop_parts(&mut batch);
                // They may have values that are to be removed.
                machine.drop_stages(&mut batch);
                let content = (&secret, whole.as_deref().unwrap_or(record));
                self.apply_redaction(machine, batch, kind, (header, &decoded), content)?;
            }
            Entry::Openings(erased) => {
                machine.drop_parts(&mut batch);
                self.apply_openings(machine, batch, kind, &erased)?;
            }
            Entry::Lead => {
                machine.drop_stages(&mut batch);
                machine.drop_parts(&mut batch);
                machine.put_position(kind, &mut batch);
                self.store.write(batch)?;
                let AppliedRow { entry, version, .. } = machine.applied;
                let before = entry.leadership.saturating_sub(1);
                machine.outcomes.end(before, version);
            }
            Entry::Horizon(version) => {
                if version > machine.applied.version {
                    return Err(Stop::Diverged(format!(
                        "the horizon {version} lies behind the latest version"
                    )));
                }
                machine.drop_parts(&mut batch);
                machine.append_entry(payload, &mut batch);
                machine.put_position(kind, &mut batch);
                let horizon = self.holds.load().limit(version).max(self.horizon());
                batch.put(Family::Meta, &HORIZON_KEY, &integer_value(horizon.0));
                self.raise_format(HORIZON_FORMAT, &mut batch);
                let mut tiers = Tiers::clone(&self.cold.tiers());
                tiers.prune(horizon, &mut batch);
                self.count_released_files(machine, &tiers, &mut batch);
                self.store.write(batch)?;
                // First, so that a reader who misses a file finds out why.
                self.horizon.store(horizon.0, Ordering::SeqCst);
                self.cold.publish(tiers);
            }
            Entry::Tier(change) => {
                machine.drop_parts(&mut batch);
                self.apply_tier_change(machine, batch, (kind, payload), change)?;
            }
            Entry::ColdPiece {
                sha256,
                offset,
                bytes,
            } => {
                machine.drop_parts(&mut batch);
                self.apply_cold_piece(machine, batch, kind, (&sha256, offset, bytes))?;
            }
            Entry::Hold(hold) => {
                let (mut holds, key, mut row) = (
                    Holds::clone(&self.holds.load()),
                    Hold::key(&hold.id),
                    Vec::new(),
                );
                hold.encode(&mut row);
                if holds.place(hold, self.horizon()) {
                    batch.put(Family::Meta, &key, &row);
                }
                self.apply_holds(machine, batch, (kind, payload), holds)?;
            }
            Entry::Release(id) => {
                let mut holds = Holds::clone(&self.holds.load());
                holds.release(id);
                batch.delete(Family::Meta, &Hold::key(id));
                self.apply_holds(machine, batch, (kind, payload), holds)?;
            }
            Entry::RequiredFormat(found) => {
                if found > NEWEST_FORMAT {
                    let supported = NEWEST_FORMAT;
                    return Err(GraphError::NewerFormat { found, supported }.into());
                }
                machine.drop_parts(&mut batch);
                machine.put_position(kind, &mut batch);
                self.raise_format(found, &mut batch);
                self.store.write(batch)?;
            }
            Entry::Statements(statements) => {
                machine.drop_parts(&mut batch);
                let ids: Vec<_> = statements.iter().map(|stated| stated.id).collect();
                let row = LeafRow::Statements(&ids).encode();
                let leaves = statements.iter().map(|stated| stated.public);
                let first = machine.append_leaves(leaves, &mut batch);
                batch.put(Family::Entry, &leaf_key(first), &row);
                for (leaf, stated) in (first..).zip(statements) {
                    let row = statement_row(leaf, stated.public, stated.private);
                    batch.put(Family::Entry, &statement_key(&stated.id), &row);
                }
                machine.put_position(kind, &mut batch);
                self.store.write(batch)?;
            }
            Entry::Build(step) => {
                machine.drop_parts(&mut batch);
                self.apply_build(machine, batch, (kind, payload), &step)?;
            }
            Entry::Incarnation(incarnation_entry) => {
                machine.drop_parts(&mut batch);
                self.apply_incarnation_entry(machine, batch, (kind, payload), incarnation_entry)?;
            }
        }
        Ok(())
    }

    fn apply_holds(
        &self,
        machine: &mut Machine,
        mut batch: WriteBatch,
        (kind, payload): (u8, &[u8]),
        holds: Holds,
    ) -> Result<(), Stop> {
        machine.drop_parts(&mut batch);
        machine.append_entry(payload, &mut batch);
        machine.put_position(kind, &mut batch);
        self.raise_format(CUSTODY_FORMAT, &mut batch);
        self.store.write(batch)?;
        self.holds.store(Arc::new(holds));
        Ok(())
    }

    fn apply_incarnation_entry(
        &self,
        machine: &mut Machine,
        mut batch: WriteBatch,
        (kind, payload): (u8, &[u8]),
        incarnation_entry: IncarnationEntry,
    ) -> Result<(), Stop> {
        let ((graph, incarnation), next) = (
            incarnation_entry.incarnation,
            machine.applied.version.next(),
        );
        let before = machine.identity.as_deref();
        let Some(before) = before.filter(|of| of.graph == graph && incarnation_entry.first == next)
        else {
            let reason = "it is an incarnation entry of another graph or version";
            return Err(Stop::Diverged(reason.to_owned()));
        };
        let identity = Identity {
            incarnation,
            ..before.clone()
        };
        let mut value = Vec::new();
        identity.encode(&mut value);
        batch.put(Family::Meta, &IDENTITY_KEY, &value);
        batch.put(
            Family::Meta,
            &incarnation_entry_key(machine.applied.leaves),
            payload,
        );
        machine.append_entry(incarnation::leaf_of(payload), &mut batch);
        machine.put_position(kind, &mut batch);
        self.raise_format(INCARNATION_FORMAT, &mut batch);
        self.store.write(batch)?;
        machine.identity = Some(Arc::new(identity));
        let mut incarnation_entries = Vec::clone(&self.incarnation_entries.load());
        incarnation_entries.push(incarnation_entry);
        self.incarnation_entries
            .store(Arc::new(incarnation_entries));
        self.identity.store(machine.identity.clone());
        Ok(())
    }

    /// The effects of a commit with those of its parts before them; `None` without parts.
    fn join_parts(
        &self,
        machine: &Machine,
        parts: u32,
        effects: &[u8],
    ) -> Result<Option<Vec<u8>>, Stop> {
        if parts == 0 {
            return Ok(None);
        }
        if machine.parts != parts {
            return Err(Stop::Diverged(format!(
                "a commit of {parts} parts follows {} parts",
                machine.parts
            )));
        }
        let mut whole = Vec::new();
        for part in 0..parts {
            let found = self
                .store
                .get_with(Family::Meta, &part_key(part), &mut |bytes| {
                    whole.extend_from_slice(bytes);
                })?;
            if !found {
                return Err(Stop::Diverged(format!(
                    "part {part} of a commit is missing"
                )));
            }
        }
        whole.extend_from_slice(effects);
        Ok(Some(whole))
    }
}

fn check_time(machine: &Machine, time: SystemTime) -> Result<(), Stop> {
    if machine.applied.time >= time {
        return Err(Stop::Diverged(format!(
            "its time {time} does not follow {}",
            machine.applied.time
        )));
    }
    Ok(())
}

/// Reads the header of a commit, checks that the commit is the next, and stores the salt that it carries.
fn begin_commit(
    machine: &Machine,
    header: &[u8],
    salt: Option<[u8; 32]>,
    batch: &mut WriteBatch,
) -> Result<CommitHeader, Stop> {
    let header = CommitHeader::decode(header)?;
    if header.version != machine.applied.version.next() {
        return Err(Stop::Diverged(format!(
            "it makes version {} where {} is next",
            header.version,
            machine.applied.version.next()
        )));
    }
    check_time(machine, header.time)?;
    if let Some(salt) = salt {
        batch.put(Family::Entry, &commit_salt_key(header.version), &salt);
    }
    Ok(header)
}

impl Replica {
    pub(crate) fn begin_writing(&self, version: Version) {
        self.writing.store(version.0, Ordering::SeqCst);
    }
}
