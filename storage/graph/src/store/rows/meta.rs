//! The rows about the graph itself.
//!
//! ```text
//! 0                                  → applied: log index, version, time, leaves, flags(1)
//!                                      [leadership, number of the entry in it]
//! 1                                  → store format
//! 2                                  → identity: id(16) incarnation created salt key(32) segment [1: the key is destroyed]
//! 3 ‖ token kind(1) ‖ id(4)          → created name
//! 4 ‖ index(4)                       → only in format 1: see [`crate::store::migration`]
//! 5 ‖ statistic(1) ‖ id(4) ‖ version(6) → count
//! 6 ‖ space(1) ‖ block(8)            → owner: count of labels or 1, tokens
//! 7 ‖ token(16)                      → version                    idempotency window
//! 8 ‖ version(6)                     → token(16)                  the same, by age
//! 9 ‖ part(4)                        → bytes                      parts of a large transaction
//! 10 ‖ level(1) ‖ tile(8)            → hashes                     full tile of the ledger
//! 11 ‖ level(1) ‖ tile(8) ‖ slot(1)  → hash                       hash of a tile not yet full
//! 12 ‖ rule(4)                       → created dropped rule [build]
//! 13 ‖ version(6)                    → job sequence watermark    the step of a job that a commit is
//! 14                                 → blocks of nodes and of relationships ever given out
//! 15                                 → horizon: the oldest version that can be read
//! 16                                 → the horizon up to which this member has removed rows
//! 17 ‖ space(1) ‖ block(8)           → the first id behind those whose rows this member has removed
//! 18 ‖ space(1) ‖ block(8)           → 1 if properties differ by time, else 0: a block with stated times ahead
//! 19 ‖ version(6)                    → nothing: a commit that says something of instants before it
//! 20 ‖ leaf(8)                       → the whole entry of an incarnation entry
//! 21                                 → boundary, cold leaves      see [`crate::cold`]
//! 22 ‖ sha256(32)                    → a cold file
//! 23                                 → the boundary up to which this member has removed rows
//! 24 ‖ id                            → a legal hold
//! 25 ‖ version(6)                    → a redaction                see [`crate::redaction`]
//! 26 ‖ receipt(16)                   → what is left of an opening that was erased
//! 27 ‖ id                            → nothing: an erasure after which all openings were examined
//! 28                                 → the number of removals, and the log index of the last
//! 29                                 → the number of removals that this member has scrubbed
//! 30 ‖ sha256(32)                    → how many bytes have arrived of a cold file that the members are to keep
//! 31 ‖ sha256(32)                    → nothing: the pieces of that file are to be removed
//! 32 to 34                           → staged transactions        see [`super::stage`]
//! ```

use std::sync::Arc;

use retrograph_ledger::{TileId, sha256};
use smallvec::SmallVec;

use super::{Key, put_bytes, read_bytes, read_text, version_bytes};
use crate::ids::{IndexId, LabelId, SystemTime, TypeId, Version};
use crate::log::commit::JobStep;
use crate::log::entry::EntryId;
use crate::store::encoding::DecodeError;
use crate::store::encoding::varint::{Reader, put_i64, put_u64};

/// The store format this program writes. Older ones are [migrated](crate::store::migration).
pub const STORE_FORMAT: u32 = 2;

/// The same where history has a horizon, which older programs would not see.
pub const HORIZON_FORMAT: u32 = 3;

/// The same where times were stated, with a horizon or without.
pub const TIMELINE_FORMAT: u32 = 4;

/// The same where a deletion says where it comes from.
pub const DELETION_FORMAT: u32 = 5;

/// The same where the history has an [incarnation entry](crate::log::incarnation).
pub const INCARNATION_FORMAT: u32 = 6;

/// The same where the data has rules that older programs would ignore: policies and residency.
pub const POLICY_FORMAT: u32 = 7;

/// The same where rows lie in [cold files](crate::cold).
pub const TIER_FORMAT: u32 = 8;

/// The same where there are legal holds, personal properties or sealed openings.
pub const CUSTODY_FORMAT: u32 = 9;

/// The same where the data has aliases or graphs on standby, which older programs would ignore.
pub const ALIAS_FORMAT: u32 = 10;

/// The format of a graph `system` that grants a separate duty, or has an offer whose secret is kept outside of it.
pub const GUARD_FORMAT: u32 = 11;

/// The format of a graph that has a [redaction](crate::redaction).
pub const REDACTION_FORMAT: u32 = 11;

/// The format of a graph that has encrypted cold files, or keeps cold files on the members.
pub const COLD_KEY_FORMAT: u32 = 11;

/// The format of a graph that has had a staged transaction.
pub const STAGING_FORMAT: u32 = 11;

/// The newest store format that this program reads.
pub const NEWEST_FORMAT: u32 = REDACTION_FORMAT;

/// Key of the applied position.
pub const APPLIED_KEY: [u8; 1] = [0];
/// Key of the store format.
pub const FORMAT_KEY: [u8; 1] = [1];
/// Key of the identity.
pub const IDENTITY_KEY: [u8; 1] = [2];

const TOKEN: u8 = 3;
const STATISTIC: u8 = 5;
const BLOCK: u8 = 6;
const OUTCOME: u8 = 7;
const OUTCOME_AGE: u8 = 8;
const PART: u8 = 9;
const TILE: u8 = 10;
const TILE_SLOT: u8 = 11;
const RULE: u8 = 12;
const JOB_STEP: u8 = 13;
const REMOVED: u8 = 17;
const TIMED_BLOCK: u8 = 18;
const BACKDATED: u8 = 19;
const INCARNATION: u8 = 20;
const COLD_FILE: u8 = 22;
const ERASED_OPENING: u8 = 26;
const EXAMINED: u8 = 27;

/// Key of the incarnation entry that is a leaf of the ledger. The value is its whole entry.
#[must_use]
pub fn incarnation_entry_key(leaf: u64) -> [u8; 9] {
    let mut key = [INCARNATION; 9];
    key[1..].copy_from_slice(&leaf.to_be_bytes());
    key
}

/// Key of the number of blocks of ids that were ever given out.
pub const BLOCKS_GIVEN_KEY: [u8; 1] = [14];

/// Key of the horizon.
pub const HORIZON_KEY: [u8; 1] = [15];
/// Key of the horizon up to which rows have been removed.
pub const SWEPT_KEY: [u8; 1] = [16];

/// Key of the boundary between the tiers.
pub const BOUNDARY_KEY: [u8; 1] = [21];
/// Key of the boundary up to which the hot copies of cold rows have been removed.
pub const MOVED_KEY: [u8; 1] = [23];

/// The common start of the keys of legal holds.
pub const HOLDS_PREFIX: [u8; 1] = [24];

/// The common start of the keys of redactions.
pub const REDACTIONS_PREFIX: [u8; 1] = [25];
/// Key of the number of removals.
pub const REMOVALS_KEY: [u8; 1] = [28];
/// Key of the number of removals that are scrubbed.
pub const SCRUBBED_KEY: [u8; 1] = [29];
/// The common start of the keys of the cold files whose pieces are arriving.
pub const ARRIVING_PREFIX: [u8; 1] = [30];
/// The common start of the keys of the cold files whose pieces are to be removed.
pub const RELEASED_PREFIX: [u8; 1] = [31];

/// Key of the mark that a cold file has under one of these two prefixes.
#[must_use]
pub fn file_mark_key([tag]: [u8; 1], sha256: &[u8; 32]) -> Key {
    tagged(tag, &[sha256])
}

/// Key of the redaction that is the commit of a version.
#[must_use]
pub fn redaction_key(version: Version) -> Key {
    tagged(REDACTIONS_PREFIX[0], &[&version_bytes(version)])
}

/// Key of what is left of the opening of a receipt.
#[must_use]
pub fn erased_opening_key(id: &[u8; 16]) -> Key {
    tagged(ERASED_OPENING, &[id])
}

/// Key of the row which says that all openings were examined for an erasure.
#[must_use]
pub fn examined_key(erasure: &str) -> Key {
    tagged(EXAMINED, &[erasure.as_bytes()])
}

/// The common start of the keys of cold files.
#[must_use]
pub const fn cold_file_prefix() -> [u8; 1] {
    [COLD_FILE]
}

/// Key of a cold file.
#[must_use]
pub fn cold_file_key(sha256: &[u8; 32]) -> Key {
    tagged(COLD_FILE, &[sha256])
}

/// What a token stands for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[repr(u8)]
pub enum TokenKind {
    /// A label.
    Label = 0,
    /// A relationship type.
    Type = 1,
    /// A property key.
    Key = 2,
}

impl TokenKind {
    /// All kinds.
    pub const ALL: [Self; 3] = [Self::Label, Self::Type, Self::Key];

    /// Reads the byte of a kind, found at `offset`.
    pub fn from_byte(byte: u8, offset: usize) -> Result<Self, DecodeError> {
        match byte {
            0 => Ok(Self::Label),
            1 => Ok(Self::Type),
            2 => Ok(Self::Key),
            found => Err(DecodeError::Unknown {
                what: "token kind",
                found,
                offset,
            }),
        }
    }

    /// As users know it.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Label => "label",
            Self::Type => "relationship type",
            Self::Key => "property key",
        }
    }
}

fn tagged(tag: u8, parts: &[&[u8]]) -> Key {
    let mut key = Key::new();
    key.push(tag);
    for part in parts {
        key.extend_from_slice_copy(part);
    }
    key
}

/// How far the log has been applied, as stored.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct AppliedRow {
    /// The last log index.
    pub index: u64,
    /// The latest version.
    pub version: Version,
    /// The time of the last entry that has one.
    pub time: SystemTime,
    /// The number of leaves of the ledger.
    pub leaves: u64,
    /// Whether some commit has a time of this database's own.
    pub observed: bool,
    /// The last entry that was not passed over; zeros before the first that names its leadership.
    pub entry: EntryId,
}

impl AppliedRow {
    /// The bytes of the row.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        let mut out = Vec::with_capacity(64);
        put_u64(self.index, &mut out);
        put_u64(self.version.0, &mut out);
        put_i64(self.time.0, &mut out);
        put_u64(self.leaves, &mut out);
        out.push(u8::from(self.observed));
        if self.entry != EntryId::default() {
            put_u64(self.entry.leadership, &mut out);
            put_u64(self.entry.number, &mut out);
        }
        out
    }

    /// Reads the bytes of the row.
    pub fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        let mut reader = Reader::new(bytes);
        let mut row = Self {
            index: reader.varint("applied index")?,
            version: Version(reader.varint("applied version")?),
            time: SystemTime(reader.signed("applied time")?),
            leaves: reader.varint("leaves")?,
            observed: reader.flag("applied flags")?,
            entry: EntryId::default(),
        };
        if reader.remaining() > 0 {
            row.entry = EntryId {
                leadership: reader.varint("leadership")?,
                number: reader.varint("number in a leadership")?,
            };
        }
        Ok(row)
    }
}

/// The value of the format row.
#[must_use]
pub fn format_value(format: u32) -> [u8; 4] {
    format.to_be_bytes()
}

/// Reads the value of the format row.
pub fn read_format(bytes: &[u8]) -> Result<u32, DecodeError> {
    super::read_u32(&mut Reader::new(bytes), "store format")
}

/// The first salt key of a graph, which its copies inherit.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum FirstKey {
    /// The key.
    Kept([u8; 32]),
    /// A redaction has destroyed it. This is the [family](Identity::family) that it gave.
    Destroyed([u8; 32]),
}

impl FirstKey {
    /// The key, unless it is destroyed.
    #[must_use]
    pub const fn kept(self) -> Option<[u8; 32]> {
        match self {
            Self::Kept(key) => Some(key),
            Self::Destroyed(_) => None,
        }
    }
}

/// Who the graph is. The first entry of its log sets it; a copy gets another id, and an incarnation entry another incarnation.
#[derive(Clone, PartialEq, Eq)]
pub struct Identity {
    /// The id of the graph.
    pub graph: [u8; 16],
    /// Its incarnation: 1 at first, and greater after each fork, restore or recovery.
    pub incarnation: u64,
    /// When it was made.
    pub created: SystemTime,
    /// The key of the salts in effect hashes, up to the first [incarnation entry](crate::log::incarnation).
    pub salt_key: FirstKey,
    /// A closed segment of at most this many rows is never sealed.
    pub segment_rows_min: u32,
}

impl std::fmt::Debug for Identity {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Identity")
            .field("graph", &self.graph)
            .field("incarnation", &self.incarnation)
            .field("created", &self.created)
            .field("segment_rows_min", &self.segment_rows_min)
            .finish_non_exhaustive()
    }
}

impl Identity {
    /// What a graph has in common with its forks and restored copies, and with no other graph.
    #[must_use]
    pub fn family(&self) -> [u8; 32] {
        match self.salt_key {
            FirstKey::Kept(key) => sha256(&[&b"retrograph key domain"[..], &key].concat()).0,
            FirstKey::Destroyed(family) => family,
        }
    }

    /// The same identity after the destruction of its key.
    #[must_use]
    pub fn without_key(&self) -> Self {
        Self {
            salt_key: FirstKey::Destroyed(self.family()),
            ..self.clone()
        }
    }

    /// Appends the bytes of the row.
    pub fn encode(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(&self.graph);
        put_u64(self.incarnation, out);
        put_i64(self.created.0, out);
        let (FirstKey::Kept(bytes) | FirstKey::Destroyed(bytes)) = &self.salt_key;
        out.extend_from_slice(bytes);
        put_u64(u64::from(self.segment_rows_min), out);
        out.extend(self.salt_key.kept().is_none().then_some(1));
    }

    /// Reads the bytes of the row.
    pub fn decode(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let (graph, incarnation) = (reader.array("graph id")?, reader.varint("incarnation")?);
        let (created, bytes) = (reader.signed("created")?, reader.array("salt key")?);
        let segment_rows_min = reader.varint_u32("segment rows")?;
        Ok(Self {
            graph,
            incarnation,
            created: SystemTime(created),
            salt_key: match reader.remaining() > 0 && reader.flag("state of the salt key")? {
                true => FirstKey::Destroyed(bytes),
                false => FirstKey::Kept(bytes),
            },
            segment_rows_min,
        })
    }
}

/// The start of all token rows.
#[must_use]
pub fn token_prefix() -> Key {
    tagged(TOKEN, &[])
}

/// Key of a token row.
#[must_use]
pub fn token_key(kind: TokenKind, id: u32) -> Key {
    tagged(TOKEN, &[&[kind as u8], &id.to_be_bytes()])
}

/// Reads the key of a token row.
pub fn read_token_key(key: &[u8]) -> Result<(TokenKind, u32), DecodeError> {
    let mut reader = Reader::at(key, 1);
    let kind = TokenKind::from_byte(reader.u8("token kind")?, 1)?;
    Ok((kind, super::read_u32(&mut reader, "token")?))
}

/// The value of a token row.
#[must_use]
pub fn token_value(created: Version, name: &str) -> Vec<u8> {
    let mut out = Vec::with_capacity(name.len() + 8);
    put_u64(created.0, &mut out);
    put_bytes(name.as_bytes(), &mut out);
    out
}

/// Reads the value of a token row.
pub fn read_token(value: &[u8]) -> Result<(Version, &str), DecodeError> {
    let mut reader = Reader::new(value);
    let created = Version(reader.varint("created")?);
    Ok((created, read_text(&mut reader, "token name")?))
}

/// The start of all rows of rules.
#[must_use]
pub fn rule_row_prefix() -> Key {
    tagged(RULE, &[])
}

/// Key of the row of a rule.
#[must_use]
pub fn rule_row_key(id: IndexId) -> Key {
    tagged(RULE, &[&id.0.to_be_bytes()])
}

/// Reads the key of an index row.
pub fn read_index_key(key: &[u8]) -> Result<IndexId, DecodeError> {
    Ok(IndexId(super::read_u32(&mut Reader::at(key, 1), "index")?))
}

/// The numbers of statistics of texts: one for each of the fields that an index may have.
const TEXTS: u8 = 64;
const FIELDS_MAX: u8 = 64;
const TEXT_LENGTH: u8 = TEXTS + FIELDS_MAX;
const TEXT_LENGTH_END: u8 = TEXT_LENGTH + FIELDS_MAX;

/// What is counted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Statistic {
    /// All nodes.
    Nodes,
    /// All relationships.
    Relationships,
    /// The nodes of a label.
    Label(LabelId),
    /// The relationships of a type.
    Type(TypeId),
    /// The rows of an index.
    Index(IndexId),
    /// The elements that have texts in a field of a full-text index.
    Texts(IndexId, u8),
    /// The terms of those texts, with repetitions.
    TextLength(IndexId, u8),
}

impl Statistic {
    fn parts(self) -> (u8, u32) {
        match self {
            Self::Nodes => (0, 0),
            Self::Relationships => (1, 0),
            Self::Label(id) => (2, id.0),
            Self::Type(id) => (3, id.0),
            Self::Index(id) => (4, id.0),
            Self::Texts(id, field) => (TEXTS + field % FIELDS_MAX, id.0),
            Self::TextLength(id, field) => (TEXT_LENGTH + field % FIELDS_MAX, id.0),
        }
    }

    /// The index whose rows it counts, if it is about one.
    pub(crate) const fn index(self) -> Option<IndexId> {
        match self {
            Self::Index(id) | Self::Texts(id, _) | Self::TextLength(id, _) => Some(id),
            _ => None,
        }
    }

    /// The common start of the rows of a statistic.
    #[must_use]
    pub fn prefix(self) -> Key {
        let (kind, id) = self.parts();
        tagged(STATISTIC, &[&[kind], &id.to_be_bytes()])
    }

    /// Key of the row of a statistic since a version.
    #[must_use]
    pub fn key(self, version: Version) -> Key {
        let mut key = self.prefix();
        key.extend_from_slice_copy(&version_bytes(version));
        key
    }

    /// Reads a key.
    pub fn read_key(key: &[u8]) -> Result<(Self, Version), DecodeError> {
        let mut reader = Reader::at(key, 1);
        let kind = reader.u8("statistic")?;
        let id = super::read_u32(&mut reader, "statistic")?;
        let statistic = match kind {
            0 => Self::Nodes,
            1 => Self::Relationships,
            2 => Self::Label(LabelId(id)),
            3 => Self::Type(TypeId(id)),
            4 => Self::Index(IndexId(id)),
            TEXTS..TEXT_LENGTH => Self::Texts(IndexId(id), kind - TEXTS),
            TEXT_LENGTH..TEXT_LENGTH_END => Self::TextLength(IndexId(id), kind - TEXT_LENGTH),
            found => {
                return Err(DecodeError::Unknown {
                    what: "statistic",
                    found,
                    offset: 1,
                });
            }
        };
        Ok((statistic, super::read_version(&mut reader, "statistic")?))
    }
}

/// The start of all statistics.
#[must_use]
pub fn statistic_prefix() -> Key {
    tagged(STATISTIC, &[])
}

/// The value of a count, a version or another single integer.
#[must_use]
pub fn integer_value(mut n: u64) -> SmallVec<u8, 10> {
    let mut value = SmallVec::new();
    while n >= 0x80 {
        value.push(n as u8 | 0x80);
        n >>= 7;
    }
    value.push(n as u8);
    value
}

/// Reads [`integer_value`].
pub fn read_integer(bytes: &[u8]) -> Result<u64, DecodeError> {
    Reader::new(bytes).varint("count")
}

/// The start of all rows of id blocks.
#[must_use]
pub fn block_prefix() -> Key {
    tagged(BLOCK, &[])
}

/// Key of the row of a block of ids; `space` is 0 for nodes, 1 for relationships.
#[must_use]
pub fn block_key(space: u8, block: u64) -> Key {
    tagged(BLOCK, &[&[space], &block.to_be_bytes()])
}

/// Key of the row that says which ids of a block were used though their rows are gone.
#[must_use]
pub fn removed_key(space: u8, block: u64) -> Key {
    tagged(REMOVED, &[&[space], &block.to_be_bytes()])
}

/// The start of all rows of blocks with stated times.
#[must_use]
pub fn timed_block_prefix() -> Key {
    tagged(TIMED_BLOCK, &[])
}

/// Key of the row of a block in which elements do not always hold, or not always alike.
#[must_use]
pub fn timed_block_key(space: u8, block: u64) -> Key {
    tagged(TIMED_BLOCK, &[&[space], &block.to_be_bytes()])
}

/// The start of all rows of commits that say something of the past.
#[must_use]
pub fn backdated_prefix() -> Key {
    tagged(BACKDATED, &[])
}

/// Key of the row of a commit that says something of instants before it.
#[must_use]
pub fn backdated_key(version: Version) -> Key {
    tagged(BACKDATED, &[&version_bytes(version)])
}

/// Reads the key of a row about a block.
pub fn read_block_key(key: &[u8]) -> Result<(u8, u64), DecodeError> {
    let mut reader = Reader::at(key, 1);
    Ok((
        reader.u8("id space")?,
        super::read_u64(&mut reader, "block")?,
    ))
}

/// Appends the tokens that own a block.
pub fn put_owner(owner: &[u32], out: &mut Vec<u8>) {
    put_u64(owner.len() as u64, out);
    for token in owner {
        put_u64(u64::from(*token), out);
    }
}

/// Reads [`put_owner`].
pub fn read_owner(reader: &mut Reader<'_>) -> Result<Vec<u32>, DecodeError> {
    let count = reader.count(1, "owner")?;
    (0..count).map(|_| reader.varint_u32("owner")).collect()
}

/// The value of the row of blocks given out: how many of nodes, how many of relationships.
#[must_use]
pub fn blocks_given_value(given: [u64; 2]) -> Vec<u8> {
    let mut out = Vec::with_capacity(6);
    given.into_iter().for_each(|count| put_u64(count, &mut out));
    out
}

/// Reads [`blocks_given_value`].
pub fn read_blocks_given(bytes: &[u8]) -> Result<[u64; 2], DecodeError> {
    let mut reader = Reader::new(bytes);
    Ok([reader.varint("blocks")?, reader.varint("blocks")?])
}

/// The start of all steps of jobs.
#[must_use]
pub fn job_step_prefix() -> Key {
    tagged(JOB_STEP, &[])
}

/// Key of the step of a job that a commit is.
#[must_use]
pub fn job_step_key(version: Version) -> Key {
    tagged(JOB_STEP, &[&version_bytes(version)])
}

/// The value of a step of a job.
#[must_use]
pub fn job_step_value(step: &JobStep) -> Vec<u8> {
    let mut out = Vec::with_capacity(step.id.len() + step.watermark.len() + 12);
    put_bytes(step.id.as_bytes(), &mut out);
    put_u64(step.sequence, &mut out);
    put_bytes(&step.watermark, &mut out);
    out
}

/// Reads [`job_step_value`].
pub fn read_job_step(bytes: &[u8]) -> Result<JobStep, DecodeError> {
    let mut reader = Reader::new(bytes);
    Ok(JobStep {
        id: read_text(&mut reader, "job")?.into(),
        sequence: reader.varint("step of a job")?,
        watermark: read_shared(&mut reader, "watermark")?,
    })
}

/// Key of the outcome of an idempotency token.
#[must_use]
pub fn outcome_key(token: &[u8; 16]) -> Key {
    tagged(OUTCOME, &[token])
}

/// Key that orders outcomes by age.
#[must_use]
pub fn outcome_age_key(version: Version) -> Key {
    tagged(OUTCOME_AGE, &[&version_bytes(version)])
}

/// The start of all parts.
#[must_use]
pub fn part_prefix() -> Key {
    tagged(PART, &[])
}

/// Key of a part of a large transaction.
#[must_use]
pub fn part_key(part: u32) -> Key {
    tagged(PART, &[&part.to_be_bytes()])
}

/// Key of a full tile.
#[must_use]
pub fn tile_key(tile: TileId) -> Key {
    tagged(TILE, &[&[tile.level], &tile.index.to_be_bytes()])
}

/// The common start of the hashes of a tile that is not full.
#[must_use]
pub fn tile_slot_prefix(tile: TileId) -> Key {
    tagged(TILE_SLOT, &[&[tile.level], &tile.index.to_be_bytes()])
}

/// Key of one hash of a tile that is not full.
#[must_use]
pub fn tile_slot_key(tile: TileId, slot: u8) -> Key {
    let mut key = tile_slot_prefix(tile);
    key.push(slot);
    key
}

/// Reads bytes of unknown content with their length before them.
pub(crate) fn read_shared(
    reader: &mut Reader<'_>,
    what: &'static str,
) -> Result<Arc<[u8]>, DecodeError> {
    Ok(read_bytes(reader, what)?.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_keep_their_bytes() {
        let applied = AppliedRow {
            index: 3,
            version: Version(2),
            time: SystemTime(-1),
            leaves: 300,
            observed: true,
            entry: EntryId::default(),
        };
        assert_eq!(applied.encode(), [3, 2, 1, 0xac, 0x02, 1]);
        assert_eq!(AppliedRow::decode(&applied.encode()).ok(), Some(applied));
        let led = AppliedRow {
            entry: EntryId {
                leadership: 2,
                number: 0,
            },
            ..applied
        };
        assert_eq!(led.encode(), [3, 2, 1, 0xac, 0x02, 1, 2, 0]);
        assert_eq!(AppliedRow::decode(&led.encode()).ok(), Some(led));
        assert_eq!(token_key(TokenKind::Type, 2).as_slice(), [3, 1, 0, 0, 0, 2]);
        assert_eq!(token_value(Version(1), "AB"), [1, 2, b'A', b'B']);
        assert_eq!(
            Statistic::Label(LabelId(7)).key(Version(2)).as_slice(),
            [5, 2, 0, 0, 0, 7, 0, 0, 0, 0, 0, 2]
        );
        for (statistic, kind) in [
            (Statistic::Index(IndexId(7)), 4),
            (Statistic::Texts(IndexId(7), 0), 64),
            (Statistic::Texts(IndexId(7), 63), 127),
            (Statistic::TextLength(IndexId(7), 0), 128),
            (Statistic::TextLength(IndexId(7), 63), 191),
        ] {
            let key = statistic.key(Version(2));
            assert_eq!(key.as_slice(), [5, kind, 0, 0, 0, 7, 0, 0, 0, 0, 0, 2]);
            assert_eq!(
                Statistic::read_key(&key).ok(),
                Some((statistic, Version(2)))
            );
        }
        assert!(Statistic::read_key(&[5, 192, 0, 0, 0, 7, 0, 0, 0, 0, 0, 2]).is_err());
        assert_eq!(block_key(1, 2).as_slice(), [6, 1, 0, 0, 0, 0, 0, 0, 0, 2]);
        assert_eq!(part_key(1).as_slice(), [9, 0, 0, 0, 1]);
        let step = JobStep {
            id: "j".into(),
            sequence: 300,
            watermark: Arc::from([7, 8]),
        };
        let bytes = [1, b'j', 0xac, 0x02, 2, 7, 8];
        assert_eq!(job_step_value(&step), bytes);
        assert_eq!(read_job_step(&bytes).ok(), Some(step));
        assert_eq!(
            job_step_key(Version(258)).as_slice(),
            [13, 0, 0, 0, 0, 1, 2]
        );
        assert_eq!(blocks_given_value([300, 1]), [0xac, 0x02, 1]);
        assert_eq!(read_blocks_given(&[0xac, 0x02, 1]).ok(), Some([300, 1]));
        let tile = TileId { level: 1, index: 2 };
        assert_eq!(tile_key(tile).as_slice(), [10, 1, 0, 0, 0, 0, 0, 0, 0, 2]);
        assert_eq!(
            tile_slot_key(tile, 9).as_slice(),
            [11, 1, 0, 0, 0, 0, 0, 0, 0, 2, 9]
        );
    }

    #[test]
    fn identities_survive() {
        let identity = Identity {
            graph: [7; 16],
            incarnation: 1,
            created: SystemTime(5),
            salt_key: FirstKey::Kept([8; 32]),
            segment_rows_min: 64,
        };
        let mut bytes = Vec::new();
        identity.encode(&mut bytes);
        assert_eq!(
            Identity::decode(&mut Reader::new(&bytes)).ok(),
            Some(identity.clone())
        );
        assert!(!format!("{identity:?}").contains("8, 8"));
    }
}
