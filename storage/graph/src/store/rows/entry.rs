//! The rows about entries: commits by version, entries by log index, versions by time, statements by id, where
//! deletions come from, and the leaves of the ledger that are no commits.
//!
//! ```text
//! commit    0 ‖ version(6)     → format(1) log index, leaf, header (length before), touched
//! log index 1 ‖ index(8)       → kind(1) version
//! time      2 ‖ time(8)        → version
//! statement 3 ‖ id(16)         → leaf, public part (length before), private part
//! deletion  4 ‖ version(6) ‖ element(9) → source, activity, purpose (length before each)
//! leaf      5 ‖ leaf(8)        → 0 ‖ the entry  |  1 ‖ the ids(16) of the statements from that leaf on
//! salt      6 ‖ version(6)     → the salt of the commit, or nothing if its properties have their own
//! salts     7 ‖ version(6) ‖ element(9) → (key salt(32))…
//! timeline  8 ‖ version(6) ‖ element(9) → the salt of a redacted timeline
//! piece     9 ‖ sha256(32) ‖ offset(8) → bytes of a cold file that the members keep
//! touched   := tokens, schema changes, nodes, relationships, each a count and then
//!              token: kind(1) id    schema change: index id, dropped(1)    id - id before
//! ```
//!
//! The effects of a commit are not stored: they follow from the rows of what it touched.

use super::meta::TokenKind;
use super::{Key, element_key, read_bytes, read_u64, version_bytes};
use crate::ElementSet;
use crate::ids::{ElementId, IndexId, SystemTime, Version};
use crate::store::blocks::Space;
use crate::store::encoding::DecodeError;
use crate::store::encoding::varint::{Reader, put_u64};

/// The format of commit rows written today.
pub const FORMAT: u8 = 1;

const COMMIT: u8 = 0;
const LOG_INDEX: u8 = 1;
const TIME: u8 = 2;
const STATEMENT: u8 = 3;
const DELETION: u8 = 4;
const LEAF: u8 = 5;
const COMMIT_SALT: u8 = 6;
const PROPERTY_SALTS: u8 = 7;
const TIMELINE_SALT: u8 = 8;
const COLD_PIECE: u8 = 9;

fn versioned(tag: u8, version: Version, rest: &[u8]) -> Key {
    let mut key = Key::from(&[tag]);
    key.extend_from_slice_copy(&version_bytes(version));
    key.extend_from_slice_copy(rest);
    key
}

/// Key of the [salt](crate::redaction) of a commit.
#[must_use]
pub fn commit_salt_key(version: Version) -> Key {
    versioned(COMMIT_SALT, version, &[])
}

/// Key of the salts of the properties that a commit has given to an element.
#[must_use]
pub fn property_salts_key(version: Version, element: ElementId) -> Key {
    versioned(PROPERTY_SALTS, version, &element_key(element))
}

/// Key of the salt of a redacted timeline.
#[must_use]
pub fn timeline_salt_key(version: Version, element: ElementId) -> Key {
    versioned(TIMELINE_SALT, version, &element_key(element))
}

/// Key of the piece of a cold file that begins at an offset.
#[must_use]
pub fn cold_piece_key(sha256: &[u8; 32], offset: u64) -> Key {
    Key::from(&[&[COLD_PIECE][..], sha256, &offset.to_be_bytes()].concat()[..])
}

/// The ranges of the rows that only the effects of commits before a version need.
#[must_use]
pub fn ranges_before(version: Version) -> [[Key; 2]; 4] {
    [DELETION, COMMIT_SALT, PROPERTY_SALTS, TIMELINE_SALT]
        .map(|tag| [Version(0), version].map(|version| versioned(tag, version, &[])))
}

/// Key of the row of a commit.
#[must_use]
pub fn commit_key(version: Version) -> [u8; 7] {
    let mut key = [COMMIT; 7];
    key[1..].copy_from_slice(&version_bytes(version));
    key
}

/// Key of the row of a log index.
#[must_use]
pub fn log_index_key(index: u64) -> [u8; 9] {
    let mut key = [LOG_INDEX; 9];
    key[1..].copy_from_slice(&index.to_be_bytes());
    key
}

/// Key of the row that finds the version of a time. Times order as they do, also before 1970.
#[must_use]
pub fn time_key(time: SystemTime) -> [u8; 9] {
    let mut key = [TIME; 9];
    key[1..].copy_from_slice(&(time.0.cast_unsigned() ^ 1 << 63).to_be_bytes());
    key
}

/// Key of the row of a statement.
#[must_use]
pub fn statement_key(id: &[u8; 16]) -> [u8; 17] {
    let mut key = [STATEMENT; 17];
    key[1..].copy_from_slice(id);
    key
}

/// Reads the id from the key of the row of a statement.
pub fn read_statement_key(key: &[u8]) -> Result<[u8; 16], DecodeError> {
    Reader::at(key, 1).array("id of a statement")
}

/// Key of the row that says where the deletion of an element comes from.
#[must_use]
pub fn deletion_key(version: Version, element: ElementId) -> Key {
    versioned(DELETION, version, &element_key(element))
}

/// Key of the row that says what a leaf of the ledger is.
#[must_use]
pub fn leaf_key(leaf: u64) -> [u8; 9] {
    let mut key = [LEAF; 9];
    key[1..].copy_from_slice(&leaf.to_be_bytes());
    key
}

/// Reads the number from the key of the row of a leaf.
pub fn read_leaf_key(key: &[u8]) -> Result<u64, DecodeError> {
    read_u64(&mut Reader::at(key, 1), "leaf")
}

/// What the row of a leaf says.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LeafRow<'a> {
    /// The leaf is of this entry as a whole.
    Entry(&'a [u8]),
    /// It and those behind it are of the statements with these ids.
    Statements(&'a [[u8; 16]]),
}

impl<'a> LeafRow<'a> {
    /// The bytes.
    #[must_use]
    pub fn encode(self) -> Vec<u8> {
        match self {
            Self::Entry(entry) => [&[0], entry].concat(),
            Self::Statements(ids) => [&[1], ids.as_flattened()].concat(),
        }
    }

    /// Reads the bytes.
    pub fn decode(bytes: &'a [u8]) -> Result<Self, DecodeError> {
        let mut reader = Reader::new(bytes);
        Ok(match reader.flag("kind of a leaf")? {
            false => Self::Entry(reader.rest()),
            true => Self::Statements(reader.rest().as_chunks().0),
        })
    }
}

/// The least key of all time rows.
#[must_use]
pub fn time_prefix() -> Key {
    Key::from(&[TIME])
}

/// Reads the time from the key of a time row.
pub fn read_time_key(key: &[u8]) -> Result<SystemTime, DecodeError> {
    let bits = read_u64(&mut Reader::at(key, 1), "time")?;
    Ok(SystemTime((bits ^ 1 << 63).cast_signed()))
}

/// What a commit touched, in the order of its effects.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Touched {
    /// Tokens named in it, whether new or not.
    pub tokens: Vec<(TokenKind, u32)>,
    /// Indexes created (`false`) or dropped (`true`).
    pub schema: Vec<(IndexId, bool)>,
    /// The elements that it created, changed or deleted.
    pub elements: ElementSet,
}

impl Touched {
    /// Appends the bytes.
    pub fn encode(&self, out: &mut Vec<u8>) {
        put_u64(self.tokens.len() as u64, out);
        for (kind, id) in &self.tokens {
            out.push(*kind as u8);
            put_u64(u64::from(*id), out);
        }
        put_u64(self.schema.len() as u64, out);
        for (id, dropped) in &self.schema {
            put_u64(u64::from(id.0), out);
            out.push(u8::from(*dropped));
        }
        let [nodes, relationships] = self.elements.counts();
        put_ids(self.elements.nodes().map(|id| id.0), nodes, out);
        put_ids(
            self.elements.relationships().map(|id| id.0),
            relationships,
            out,
        );
    }

    /// Reads the bytes.
    pub fn decode(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let mut touched = Self::decode_without_ids(reader)?;
        for space in Space::ALL {
            let mut id = 0;
            for _ in 0..reader.count(1, "touched ids")? {
                let (what, offset) = ("touched id", reader.offset());
                id = read_id_after(id, reader)?;
                if !touched.elements.insert(space.element(id)) {
                    return Err(DecodeError::Invalid { what, offset });
                }
            }
        }
        Ok(touched)
    }

    /// Reads what stands before the ids.
    pub(crate) fn decode_without_ids(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let mut touched = Self::default();
        for _ in 0..reader.count(2, "tokens")? {
            let offset = reader.offset();
            let kind = TokenKind::from_byte(reader.u8("token kind")?, offset)?;
            touched.tokens.push((kind, reader.varint_u32("token")?));
        }
        for _ in 0..reader.count(2, "schema changes")? {
            let id = IndexId(reader.varint_u32("index")?);
            touched.schema.push((id, reader.flag("schema change")?));
        }
        Ok(touched)
    }
}

fn put_ids(ids: impl Iterator<Item = u64>, count: usize, out: &mut Vec<u8>) {
    put_u64(count as u64, out);
    let mut before = 0;
    for id in ids {
        put_u64(id - before, out);
        before = id;
    }
}

/// Reads a touched id, which is written as its distance from the one before.
pub(crate) fn read_id_after(before: u64, reader: &mut Reader<'_>) -> Result<u64, DecodeError> {
    let (what, offset) = ("touched id", reader.offset());
    before
        .checked_add(reader.varint(what)?)
        .ok_or(DecodeError::Invalid { what, offset })
}

/// The row of a commit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CommitRow<'a> {
    /// The log index of its entry.
    pub index: u64,
    /// The number of its leaf in the ledger.
    pub leaf: u64,
    /// The canonical bytes of its header.
    pub header: &'a [u8],
    /// The bytes of [`Touched`].
    pub touched: &'a [u8],
}

impl<'a> CommitRow<'a> {
    /// The bytes of the row.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        let mut out = Vec::with_capacity(self.header.len() + self.touched.len() + 16);
        out.push(FORMAT);
        put_u64(self.index, &mut out);
        put_u64(self.leaf, &mut out);
        super::put_bytes(self.header, &mut out);
        out.extend_from_slice(self.touched);
        out
    }

    /// Reads the bytes of the row.
    pub fn decode(bytes: &'a [u8]) -> Result<Self, DecodeError> {
        let mut reader = Reader::new(bytes);
        let found = reader.u8("commit row")?;
        if found != FORMAT {
            return Err(DecodeError::Unknown {
                what: "format of a commit row",
                found,
                offset: 0,
            });
        }
        Ok(Self {
            index: reader.varint("log index")?,
            leaf: reader.varint("leaf")?,
            header: read_bytes(&mut reader, "header")?,
            touched: reader.rest(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ids::{NodeId, RelationshipId};

    #[test]
    fn rows_keep_their_bytes() {
        assert_eq!(commit_key(Version(258)), [0, 0, 0, 0, 0, 1, 2]);
        assert_eq!(log_index_key(3), [1, 0, 0, 0, 0, 0, 0, 0, 3]);
        assert_eq!(
            time_key(SystemTime(-1)),
            [2, 0x7f, 255, 255, 255, 255, 255, 255, 255]
        );
        assert_eq!(time_key(SystemTime(1)), [2, 0x80, 0, 0, 0, 0, 0, 0, 1]);
        assert_eq!(
            read_time_key(&time_key(SystemTime(-7))).ok(),
            Some(SystemTime(-7))
        );
        let touched = Touched {
            tokens: vec![(TokenKind::Label, 1)],
            schema: vec![(IndexId(2), true)],
            elements: ElementSet::from_iter([
                NodeId(5).into(),
                NodeId(7).into(),
                RelationshipId(300).into(),
            ]),
        };
        let mut bytes = Vec::new();
        touched.encode(&mut bytes);
        assert_eq!(bytes, [1, 0, 1, 1, 2, 1, 2, 5, 2, 1, 0xac, 0x02]);
        assert_eq!(
            Touched::decode(&mut Reader::new(&bytes)).ok(),
            Some(touched)
        );
        let row = CommitRow {
            index: 9,
            leaf: 8,
            header: &[1, 2],
            touched: &[3],
        };
        assert_eq!(row.encode(), [1, 9, 8, 2, 1, 2, 3]);
        assert_eq!(CommitRow::decode(&[1, 9, 8, 2, 1, 2, 3]).ok(), Some(row));
    }
}
