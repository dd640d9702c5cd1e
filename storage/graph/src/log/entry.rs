//! Entries: what a graph puts into its log.
//!
//! ```text
//! entry   := format(1) kind(1) [leadership number] [salt(32)] body     the kind has bit 7 set if there is a salt
//! genesis := identity                              the first entry: who the graph is
//! commit  := header(length before) parts grants effects…
//! mark    := time(zigzag)                          nothing but a time
//! part    := number bytes…                         effects of a transaction larger than an entry
//! ingest  := header(length before) grants plan     a bulk batch in sorted files
//! timed   := header(length before) grants periods(length before) plan     the same, where it states times
//! build   := index part id elements bytes          a step of building an index
//! lead    :=                                       the first entry of a leadership
//! horizon := version                               the oldest version that can be read from now on
//! statements := (id(16) public private)…           what was stated of answers: each public part is a leaf of the ledger
//! incarnation := see that module                    a new incarnation or salt key
//! format  := number                                the store format that a program has to know from here on
//! tier    := see the cold module                   files of the cold tier
//! piece   := sha256(32) offset bytes…              a piece of a cold file that the members keep
//! hold    := id case version description…          a legal hold
//! release := id                                    the end of a hold
//! redaction := header(length before) secret(32) record…     a commit that removes values; see that module
//! openings := see the same module                   openings that are erased
//! staged piece := stage chunk piece bytes…         effects of a staged transaction, ahead of its commit
//! staged commit := header(length before) stage chunks grants effects…     publishes them; its own effects name tokens
//! unstage := stage                                 drops them
//! grants  := count (space(1) block owner)…
//! ```
//!
//! A transaction whose effects do not fit one entry is [staged](super::stage): other entries may come between its pieces.
//! Bulk batches and redactions send their bytes as parts 0, 1, … followed at once by the entry that needs them, and so do
//! transactions before level 11. Applying a part only stores it; parts without such an entry are dropped by what follows.
//!
//! Entries of format 2 name their leadership and their place in it ([`EntryId`]): one that does not follow
//! the last applied entry is passed over. Those of format 1 have no such name, and follow whatever is there:
//! the genesis entry, and everything in logs of older programs.

use super::incarnation::IncarnationEntry;
use crate::error::ApplyError;
use crate::ids::{SystemTime, Version};
use crate::redaction::ErasedOpenings;
use crate::schema::index_build::BuildStep;
use crate::store::cold::TierChange;
use crate::store::encoding::DecodeError;
use crate::store::encoding::varint::{Reader, put_i64, put_u64};
use crate::store::holds::Hold;
use crate::store::rows::meta::{Identity, put_owner, read_owner};
use crate::store::rows::{put_bytes, read_bytes, read_text};

/// The newest format of entries this program reads and the one it writes.
pub const FORMAT: u8 = 2;

/// What entries this program can apply: it grows with each kind of content that programs before cannot. A leader writes
/// such entries only once all members can apply them.
///
/// 1: bulk batches whose files come with the log.
/// 2: tokens of commits are remembered for a time, so that one that is not found never was.
/// 3: deletions that say where they come from.
/// 4: bulk batches that state times.
/// 5: bulk batches whose files are checked by their CRC.
/// 6: incarnation entries.
/// 7: entries that require a store format.
/// 8: changes of tiers.
/// 9: legal holds, and constraints that declare properties personal.
/// 10: no new entry, but the store format of aliases.
/// 11: redactions, commits that carry their salts, staged transactions, keys and pieces of cold files, and the store format of separate duties.
pub const LEVEL: u32 = 11;

/// The level of [incarnation entries](super::incarnation).
pub const INCARNATION_LEVEL: u32 = 6;

/// The format of entries that name no leadership.
const FORMAT_UNNAMED: u8 = 1;

/// The largest entry.
pub const ENTRY_BYTES_MAX: usize = 4 << 20;

/// The level of staged transactions.
pub(crate) const STAGING_LEVEL: u32 = 11;

/// The most bytes that an entry has together with its parts.
pub(crate) const PARTS_BYTES_MAX: usize = 64 << 20;

const GENESIS: u8 = 1;
const COMMIT: u8 = 2;
const MARK: u8 = 3;
const PART: u8 = 4;
const INGEST: u8 = 5;
const BUILD: u8 = 6;
const LEAD: u8 = 7;
const HORIZON: u8 = 8;
const STATEMENTS: u8 = 9;
const TIMED_INGEST: u8 = 10;
pub(crate) const INCARNATION: u8 = 11;
const REQUIRED_FORMAT: u8 = 12;
const TIER: u8 = 13;
const HOLD: u8 = 14;
const RELEASE: u8 = 15;
pub(crate) const REDACTION: u8 = 16;
const OPENINGS: u8 = 17;
const COLD_PIECE: u8 = 18;
const STAGED_PIECE: u8 = 19;
const STAGED_COMMIT: u8 = 20;
const UNSTAGE: u8 = 21;

/// Set in the kind of a commit that carries its salt.
const SALTED: u8 = 0x80;

/// Which entry of which leadership one is, and by that which one it follows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct EntryId {
    /// The number of the leadership: each has one more than the last one in the log.
    pub leadership: u64,
    /// The place in it, counted from 0: the entry that begins the leadership.
    pub number: u64,
}

impl EntryId {
    /// Whether nothing is missing between another entry and this one.
    #[must_use]
    pub const fn follows(self, last: Self) -> bool {
        if self.number == 0 {
            self.leadership == last.leadership + 1
        } else {
            self.leadership == last.leadership && self.number == last.number + 1
        }
    }
}

/// A block of ids given to an owner.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Grant {
    /// 0 for nodes, 1 for relationships.
    pub space: u8,
    /// Which block.
    pub block: u64,
    /// The label set or the type.
    pub owner: Vec<u32>,
}

impl Grant {
    /// The most bytes that it takes in an entry.
    pub(crate) fn bytes_max(&self) -> usize {
        16 + 5 * self.owner.len()
    }
}

/// An entry in borrowed bytes.
#[derive(Clone, Debug)]
pub enum Entry<'a> {
    /// The first entry.
    Genesis(Identity),
    /// A transaction's effects.
    Commit {
        /// The canonical bytes of the header.
        header: &'a [u8],
        /// How many parts precede it.
        parts: u32,
        /// The blocks of ids it brings into use.
        grants: Vec<Grant>,
        /// The effects, those of the parts excepted.
        effects: &'a [u8],
        /// Its salt, if the graph has given up its salt key.
        salt: Option<[u8; 32]>,
    },
    /// Bytes of a chunk of a staged transaction.
    StagedPiece {
        /// The number of the transaction within its leadership.
        stage: u64,
        /// The number of the chunk, and that of the piece within it.
        place: [u32; 2],
        /// The piece.
        bytes: &'a [u8],
    },
    /// The commit of a staged transaction.
    StagedCommit(StagedCommit<'a>),
    /// The staged transaction with this number will not commit.
    Unstage(u64),
    /// Nothing but a time.
    Mark(SystemTime),
    /// The oldest version that can be read from now on.
    Horizon(Version),
    /// A piece of the effects of the commit to come.
    Part {
        /// Counted from 0.
        number: u32,
        /// The piece.
        bytes: &'a [u8],
    },
    /// A bulk batch.
    Ingest {
        /// The canonical bytes of the header.
        header: &'a [u8],
        /// The blocks of ids it brings into use.
        grants: Vec<Grant>,
        /// When its elements hold; empty unless that is stated.
        periods: &'a [u8],
        /// What to take over; see the bulk module.
        plan: &'a [u8],
        /// Its salt, if the graph has given up its salt key.
        salt: Option<[u8; 32]>,
    },
    /// A commit that removes values from earlier versions.
    Redaction {
        /// The canonical bytes of the header.
        header: &'a [u8],
        /// The new salts of timelines derive from it.
        secret: [u8; 32],
        /// The bytes of its record, those of the parts excepted.
        record: &'a [u8],
    },
    /// Openings are erased.
    Openings(ErasedOpenings),
    /// A step of building an index.
    Build(BuildStep),
    /// The beginning of a leadership.
    Lead,
    /// What was stated of answers.
    Statements(Vec<Stated<'a>>),
    /// A new incarnation or salt key.
    Incarnation(IncarnationEntry),
    /// The store format that a program has to know from here on.
    RequiredFormat(u32),
    /// Rows become cold, or cold files are replaced.
    Tier(TierChange),
    /// Bytes of a cold file that the members are to keep. They count only if the next change of tiers names the file.
    ColdPiece {
        /// The hash of the file.
        sha256: [u8; 32],
        /// Where the bytes stand in it.
        offset: u64,
        /// The bytes.
        bytes: &'a [u8],
    },
    /// A legal hold begins.
    Hold(Hold),
    /// The hold of this id ends.
    Release(&'a str),
}

/// The entry that publishes a staged transaction.
#[derive(Clone, Debug)]
pub struct StagedCommit<'a> {
    /// The canonical bytes of the header.
    pub header: &'a [u8],
    /// The number of the transaction within its leadership.
    pub stage: u64,
    /// How many chunks it has.
    pub chunks: u32,
    /// The blocks of ids it brings into use.
    pub grants: Vec<Grant>,
    /// The effects on the catalog. Those on elements are in the chunks.
    pub effects: &'a [u8],
    /// Its salt, if the graph has given up its salt key.
    pub salt: Option<[u8; 32]>,
}

/// What was stated of an answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Stated<'a> {
    /// An id that nothing else has. Statements are found again in the order of their ids.
    pub id: [u8; 16],
    /// The leaf of the ledger.
    pub public: &'a [u8],
    /// What is kept beside it, and is in no leaf.
    pub private: &'a [u8],
}

impl<'a> Entry<'a> {
    /// The kind, as stored beside the log index.
    #[must_use]
    pub const fn kind(&self) -> u8 {
        match self {
            Self::Genesis(_) => GENESIS,
            Self::Commit { .. } => COMMIT,
            Self::StagedPiece { .. } => STAGED_PIECE,
            Self::StagedCommit(_) => STAGED_COMMIT,
            Self::Unstage(_) => UNSTAGE,
            Self::Mark(_) => MARK,
            Self::Part { .. } => PART,
            Self::Ingest { periods: [], .. } => INGEST,
            Self::Ingest { .. } => TIMED_INGEST,
            Self::Build(_) => BUILD,
            Self::Lead => LEAD,
            Self::Horizon(_) => HORIZON,
            Self::Statements(_) => STATEMENTS,
            Self::Incarnation(_) => INCARNATION,
            Self::RequiredFormat(_) => REQUIRED_FORMAT,
            Self::Tier(_) => TIER,
            Self::ColdPiece { .. } => COLD_PIECE,
            Self::Hold(_) => HOLD,
            Self::Release(_) => RELEASE,
            Self::Redaction { .. } => REDACTION,
            Self::Openings(_) => OPENINGS,
        }
    }

    /// The bytes of its header, if it is a commit of any kind.
    #[must_use]
    pub const fn header(&self) -> Option<&'a [u8]> {
        match self {
            Self::Commit { header, .. }
            | Self::StagedCommit(StagedCommit { header, .. })
            | Self::Ingest { header, .. }
            | Self::Redaction { header, .. } => Some(header),
            _ => None,
        }
    }

    /// The bytes of the entry as this one of a leadership, or of none.
    #[must_use]
    pub fn encode(&self, id: Option<EntryId>) -> Vec<u8> {
        let mut out = Vec::with_capacity(match self {
            Self::Commit {
                header, effects, ..
            } => header.len() + effects.len() + 64,
            _ => 32,
        });
        let salt = match self {
            Self::Commit { salt, .. } | Self::Ingest { salt, .. } => *salt,
            Self::StagedCommit(commit) => commit.salt,
            _ => None,
        };
        let kind = self.kind() | salt.map_or(0, |_| SALTED);
        match id {
            None => out.extend([FORMAT_UNNAMED, kind]),
            Some(id) => {
                out.extend([FORMAT, kind]);
                put_u64(id.leadership, &mut out);
                put_u64(id.number, &mut out);
            }
        }
        out.extend(salt.iter().flatten());
        match self {
            Self::Genesis(identity) => identity.encode(&mut out),
            Self::Commit {
                header,
                parts,
                grants,
                effects,
                ..
            } => {
                put_bytes(header, &mut out);
                put_u64(u64::from(*parts), &mut out);
                put_grants(grants, &mut out);
                out.extend_from_slice(effects);
            }
            Self::StagedPiece {
                stage,
                place: [chunk, piece],
                bytes,
            } => {
                for number in [*stage, u64::from(*chunk), u64::from(*piece)] {
                    put_u64(number, &mut out);
                }
                out.extend_from_slice(bytes);
            }
            Self::StagedCommit(commit) => {
                put_bytes(commit.header, &mut out);
                put_u64(commit.stage, &mut out);
                put_u64(u64::from(commit.chunks), &mut out);
                put_grants(&commit.grants, &mut out);
                out.extend_from_slice(commit.effects);
            }
            Self::Unstage(stage) => put_u64(*stage, &mut out),
            Self::Mark(time) => put_i64(time.0, &mut out),
            Self::Part { number, bytes } => {
                out.reserve(bytes.len() + 8);
                put_u64(u64::from(*number), &mut out);
                out.extend_from_slice(bytes);
            }
            Self::Ingest {
                header,
                grants,
                periods,
                plan,
                ..
            } => {
                put_bytes(header, &mut out);
                put_grants(grants, &mut out);
                if !periods.is_empty() {
                    put_bytes(periods, &mut out);
                }
                out.extend_from_slice(plan);
            }
            Self::Redaction {
                header,
                secret,
                record,
            } => {
                put_bytes(header, &mut out);
                out.extend_from_slice(secret);
                out.extend_from_slice(record);
            }
            Self::Openings(erased) => erased.encode(&mut out),
            Self::Build(step) => step.encode(&mut out),
            Self::Lead => {}
            Self::Incarnation(incarnation_entry) => incarnation_entry.encode(&mut out),
            Self::Tier(change) => change.encode(&mut out),
            Self::ColdPiece {
                sha256,
                offset,
                bytes,
            } => {
                out.extend_from_slice(sha256);
                put_u64(*offset, &mut out);
                out.extend_from_slice(bytes);
            }
            Self::Hold(hold) => hold.encode(&mut out),
            Self::Release(id) => put_bytes(id.as_bytes(), &mut out),
            Self::RequiredFormat(format) => put_u64(u64::from(*format), &mut out),
            Self::Horizon(version) => put_u64(version.0, &mut out),
            Self::Statements(statements) => {
                for stated in statements {
                    out.extend_from_slice(&stated.id);
                    put_bytes(stated.public, &mut out);
                    put_bytes(stated.private, &mut out);
                }
            }
        }
        out
    }

    /// Reads the bytes of the entry with this log index, and which one of its leadership it is.
    pub fn decode(index: u64, bytes: &'a [u8]) -> Result<(Option<EntryId>, Self), ApplyError> {
        if let Some(&found) = bytes.first()
            && found > FORMAT
        {
            return Err(ApplyError::NewerFormat {
                index,
                found,
                supported: FORMAT,
            });
        }
        Self::read(bytes).map_err(|source| ApplyError::Malformed { index, source })
    }

    fn read(bytes: &'a [u8]) -> Result<(Option<EntryId>, Self), DecodeError> {
        let mut reader = Reader::new(bytes);
        let found = reader.u8("entry format")?;
        if !(FORMAT_UNNAMED..=FORMAT).contains(&found) {
            return Err(DecodeError::Unknown {
                what: "entry format",
                found,
                offset: 0,
            });
        }
        let kind = reader.u8("entry kind")?;
        let id = match found {
            FORMAT_UNNAMED => None,
            _ => Some(EntryId {
                leadership: reader.varint("leadership")?,
                number: reader.varint("number in a leadership")?,
            }),
        };
        let (kind, salt) = match kind ^ SALTED {
            kind @ (COMMIT | STAGED_COMMIT | INGEST | TIMED_INGEST) => {
                (kind, Some(reader.array("salt")?))
            }
            _ => (kind, None),
        };
        let entry = match kind {
            GENESIS => Self::Genesis(Identity::decode(&mut reader)?),
            COMMIT => Self::Commit {
                header: read_bytes(&mut reader, "header")?,
                parts: reader.varint_u32("parts")?,
                grants: read_grants(&mut reader)?,
                effects: reader.rest(),
                salt,
            },
            STAGED_PIECE => Self::StagedPiece {
                stage: reader.varint("stage")?,
                place: [reader.varint_u32("chunk")?, reader.varint_u32("piece")?],
                bytes: reader.rest(),
            },
            STAGED_COMMIT => Self::StagedCommit(StagedCommit {
                header: read_bytes(&mut reader, "header")?,
                stage: reader.varint("stage")?,
                chunks: reader.varint_u32("chunks")?,
                grants: read_grants(&mut reader)?,
                effects: reader.rest(),
                salt,
            }),
            UNSTAGE => Self::Unstage(reader.varint("stage")?),
            REDACTION => Self::Redaction {
                header: read_bytes(&mut reader, "header")?,
                secret: reader.array("secret of a redaction")?,
                record: reader.rest(),
            },
            OPENINGS => Self::Openings(ErasedOpenings::decode(&mut reader)?),
            MARK => Self::Mark(SystemTime(reader.signed("time")?)),
            PART => Self::Part {
                number: reader.varint_u32("part")?,
                bytes: reader.rest(),
            },
            INGEST | TIMED_INGEST => Self::Ingest {
                header: read_bytes(&mut reader, "header")?,
                grants: read_grants(&mut reader)?,
                periods: match kind {
                    INGEST => &[],
                    _ => read_bytes(&mut reader, "periods")?,
                },
                plan: reader.rest(),
                salt,
            },
            BUILD => Self::Build(BuildStep::decode(&mut reader)?),
            LEAD => Self::Lead,
            INCARNATION => Self::Incarnation(IncarnationEntry::decode(&mut reader)?),
            TIER => Self::Tier(TierChange::decode(&mut reader)?),
            COLD_PIECE => Self::ColdPiece {
                sha256: reader.array("hash of a cold file")?,
                offset: reader.varint("offset of a piece")?,
                bytes: reader.rest(),
            },
            HOLD => Self::Hold(Hold::decode(&mut reader)?),
            RELEASE => Self::Release(read_text(&mut reader, "id of a hold")?),
            REQUIRED_FORMAT => Self::RequiredFormat(reader.varint_u32("store format")?),
            HORIZON => Self::Horizon(Version(reader.varint("horizon")?)),
            STATEMENTS => {
                let mut statements = Vec::new();
                while reader.remaining() > 0 {
                    statements.push(Stated {
                        id: reader.array("id of a statement")?,
                        public: read_bytes(&mut reader, "statement")?,
                        private: read_bytes(&mut reader, "private part of a statement")?,
                    });
                }
                Self::Statements(statements)
            }
            found => {
                return Err(DecodeError::Unknown {
                    what: "entry kind",
                    found,
                    offset: 1,
                });
            }
        };
        Ok((id, entry))
    }
}

fn put_grants(grants: &[Grant], out: &mut Vec<u8>) {
    put_u64(grants.len() as u64, out);
    for grant in grants {
        out.push(grant.space);
        put_u64(grant.block, out);
        put_owner(&grant.owner, out);
    }
}

fn read_grants(reader: &mut Reader<'_>) -> Result<Vec<Grant>, DecodeError> {
    let count = reader.count(3, "grants")?;
    (0..count)
        .map(|_| {
            Ok(Grant {
                space: reader.u8("id space")?,
                block: reader.varint("block")?,
                owner: read_owner(reader)?,
            })
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ids::IndexId;
    use crate::schema::index_build::{Position, StepBounds};

    fn read(bytes: &[u8]) -> Vec<u8> {
        let (id, entry) = Entry::decode(1, bytes).unwrap();
        entry.encode(id)
    }

    #[test]
    fn entries_keep_their_bytes() {
        let commit = Entry::Commit {
            header: &[7, 7],
            parts: 2,
            grants: vec![Grant {
                space: 1,
                block: 3,
                owner: vec![9],
            }],
            effects: &[5],
            salt: None,
        };
        let bytes = [1, 2, 2, 7, 7, 2, 1, 1, 3, 1, 9, 5];
        assert_eq!(commit.encode(None), bytes);
        assert_eq!(read(&bytes), bytes);
        let id = EntryId {
            leadership: 300,
            number: 4,
        };
        let bytes = [2, 2, 0xac, 0x02, 4, 2, 7, 7, 2, 1, 1, 3, 1, 9, 5];
        assert_eq!(commit.encode(Some(id)), bytes);
        assert_eq!(read(&bytes), bytes);
        let salted = [&[1, 0x82][..], &[9; 32], &[1, 7, 0, 0, 5]].concat();
        assert!(matches!(
            Entry::decode(1, &salted),
            Ok((
                _,
                Entry::Commit {
                    salt: Some([9, ..]),
                    effects: [5],
                    ..
                }
            ))
        ));
        assert_eq!(read(&salted), salted);
        assert_eq!(Entry::Mark(SystemTime(-1)).encode(None), [1, 3, 1]);
        assert_eq!(Entry::Lead.encode(Some(id)), [2, 7, 0xac, 0x02, 4]);
        for (periods, bytes) in [
            (&[][..], &[1, 5, 1, 7, 0, 6][..]),
            (&[3, 4], &[1, 10, 1, 7, 0, 2, 3, 4, 6]),
        ] {
            let ingest = Entry::Ingest {
                header: &[7],
                grants: Vec::new(),
                periods,
                plan: &[6],
                salt: None,
            };
            assert_eq!(ingest.encode(None), bytes);
            assert_eq!(read(bytes), bytes);
        }
        let piece = Entry::StagedPiece {
            stage: 3,
            place: [2, 1],
            bytes: &[4],
        };
        let staged = Entry::StagedCommit(StagedCommit {
            header: &[7],
            stage: 3,
            chunks: 2,
            grants: Vec::new(),
            effects: &[5],
            salt: None,
        });
        for (entry, bytes) in [
            (piece, &[1, 19, 3, 2, 1, 4][..]),
            (staged, &[1, 20, 1, 7, 3, 2, 0, 5]),
            (Entry::Unstage(3), &[1, 21, 3]),
        ] {
            assert_eq!(entry.encode(None), bytes);
            assert_eq!(read(bytes), bytes);
        }
        let part = Entry::Part {
            number: 1,
            bytes: &[4],
        };
        assert_eq!(part.encode(None), [1, 4, 1, 4]);
        let stated = Stated {
            id: [7; 16],
            public: &[8, 9],
            private: &[6],
        };
        let statements = Entry::Statements(vec![stated]).encode(None);
        assert_eq!(statements[..2], [1, 9]);
        assert_eq!(statements[2..], [vec![7; 16], vec![2, 8, 9, 1, 6]].concat());
        assert_eq!(read(&statements), statements);
        let bytes = [1, 6, 3, 0, 0xac, 0x02, 9, 8];
        assert!(matches!(
            Entry::decode(1, &bytes),
            Ok((
                None,
                Entry::Build(BuildStep {
                    index: IndexId(3),
                    from: Position { part: 0, id: 300 },
                    bounds: StepBounds {
                        elements: 9,
                        bytes: 8
                    },
                })
            ))
        ));
        assert_eq!(read(&bytes), bytes);
    }

    #[test]
    fn an_entry_follows_one_alone() {
        let id = |leadership, number| EntryId { leadership, number };
        let last = id(3, 5);
        let around = (0..6).flat_map(|leadership| (0..8).map(move |number| (leadership, number)));
        let following =
            around.filter(|(leadership, number)| id(*leadership, *number).follows(last));
        assert_eq!(following.collect::<Vec<_>>(), [(3, 6), (4, 0)]);
    }

    #[test]
    fn a_newer_format_is_named() {
        assert!(matches!(
            Entry::decode(7, &[9, 2]),
            Err(ApplyError::NewerFormat {
                index: 7,
                found: 9,
                ..
            })
        ));
        assert!(matches!(
            Entry::decode(7, &[1, 99]),
            Err(ApplyError::Malformed { .. })
        ));
        assert!(matches!(
            Entry::decode(7, &[0, 3, 1]),
            Err(ApplyError::Malformed { .. })
        ));
        assert!(matches!(
            Entry::decode(7, &[]),
            Err(ApplyError::Malformed { .. })
        ));
    }
}
