//! Incarnation entries: the entries with which a history that branches gets an identity and a salt key of its own.
//!
//! ```text
//! entry := cause(1) id(16) incarnation parent-id(16) parent-incarnation kept leaves root(32) first key-hash(32) key(32)
//! ```
//!
//! An incarnation entry is a leaf of the ledger that names the tree head of the parent. The new key is not in the leaf, because
//! auditors read leaves. A leadership proposes an incarnation entry before it takes transactions, so no transaction sees two keys.
//! Nothing older is rewritten: the key of a commit is found by its version.

use std::sync::Arc;

use retrograph_ledger::{Hash, leaf_hash};

use super::entry::{Entry, INCARNATION_LEVEL};
use super::replica::Replica;
use crate::error::GraphError;
use crate::graph::{Genesis, Graph};
use crate::ids::Version;
use crate::store::encoding::DecodeError;
use crate::store::encoding::varint::{Reader, put_u64};
use crate::store::kv::{Family, OrderedStore, WriteBatch};
use crate::store::rows::entry::log_index_key;
use crate::store::rows::meta::{Identity, incarnation_entry_key};

const KEY_BYTES: usize = 32;

/// Why a graph gets a new incarnation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub enum Cause {
    /// It shares its salt key with a fork or a parent, as programs before format 6 left them. Only the key changes.
    Key = 0,
    /// It is a fork.
    Fork = 1,
    /// It is restored beside the graph that the backup was made of.
    Restore = 2,
    /// It is restored where that graph is not, and takes its place.
    Replace = 3,
    /// It is part of a backup that is used as a data directory.
    Serve = 4,
    /// Its member goes on without the rest of its cluster.
    Recover = 5,
}

impl Cause {
    const ALL: [Self; 6] = [
        Self::Key,
        Self::Fork,
        Self::Restore,
        Self::Replace,
        Self::Serve,
        Self::Recover,
    ];

    /// Whether the graph keeps its id, so that only the incarnation tells it from its parent.
    const fn is_in_place(self) -> bool {
        matches!(self, Self::Serve | Self::Recover)
    }
}

/// The id of a graph and an incarnation of it.
pub type Incarnation = ([u8; 16], u64);

/// See the module.
#[derive(Clone, PartialEq, Eq)]
pub struct IncarnationEntry {
    /// Why.
    pub cause: Cause,
    /// What the graph is from here on.
    pub incarnation: Incarnation,
    /// What it comes from.
    pub parent: Incarnation,
    /// The last version that is sure to be the parent's, too.
    pub kept: Version,
    /// The size of the parent's ledger at that version.
    pub leaves: u64,
    /// The root of that ledger.
    pub root: Hash,
    /// The first commit with the new key.
    pub first: Version,
    /// The key's hash as a leaf. Its plain SHA-256 is secret, because it seeds the fingerprints of bulk loads.
    key_hash: Hash,
    key: [u8; KEY_BYTES],
}

impl std::fmt::Debug for IncarnationEntry {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("IncarnationEntry")
            .field("cause", &self.cause)
            .field("incarnation", &self.incarnation)
            .field("parent", &self.parent)
            .field("kept", &self.kept)
            .finish_non_exhaustive()
    }
}

impl IncarnationEntry {
    pub(crate) fn encode(&self, out: &mut Vec<u8>) {
        out.push(self.cause as u8);
        for (id, incarnation) in [self.incarnation, self.parent] {
            out.extend_from_slice(&id);
            put_u64(incarnation, out);
        }
        put_u64(self.kept.0, out);
        put_u64(self.leaves, out);
        out.extend_from_slice(&self.root.0);
        put_u64(self.first.0, out);
        out.extend_from_slice(&self.key_hash.0);
        out.extend_from_slice(&self.key);
    }

    pub(crate) fn decode(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let found = reader.u8("cause of an incarnation entry")?;
        let unknown = DecodeError::Unknown {
            what: "cause of an incarnation entry",
            found,
            offset: 0,
        };
        Ok(Self {
            cause: Cause::ALL
                .into_iter()
                .find(|it| *it as u8 == found)
                .ok_or(unknown)?,
            incarnation: (reader.array("graph id")?, reader.varint("incarnation")?),
            parent: (reader.array("graph id")?, reader.varint("incarnation")?),
            kept: Version(reader.varint("kept version")?),
            leaves: reader.varint("leaves")?,
            root: Hash(reader.array("root")?),
            first: Version(reader.varint("first version")?),
            key_hash: Hash(reader.array("hash of the salt key")?),
            key: reader.array("salt key")?,
        })
    }

    /// Whether the key is the one that the leaf commits to.
    pub(crate) fn has_its_key(&self) -> bool {
        leaf_hash(&self.key) == self.key_hash
    }
}

/// The leaf of an incarnation entry: its entry without the key.
pub(crate) fn leaf_of(entry: &[u8]) -> &[u8] {
    &entry[..entry.len().saturating_sub(KEY_BYTES)]
}

/// Hands over the incarnation entries of a store in their order, each with the key and the value of its row.
pub(crate) fn each_stored(
    store: &dyn OrderedStore,
    mut each: impl FnMut(IncarnationEntry, &[u8], &[u8]) -> Result<(), GraphError>,
) -> Result<(), GraphError> {
    let mut rows = store.scan(
        Family::Meta,
        &incarnation_entry_key(0),
        &incarnation_entry_key(u64::MAX),
        false,
    )?;
    while rows.valid() {
        let Ok((_, Entry::Incarnation(incarnation_entry))) = Entry::decode(0, rows.value()) else {
            return Err(GraphError::corrupt(
                "incarnation entry",
                "its row cannot be read",
            ));
        };
        each(incarnation_entry, rows.key(), rows.value())?;
        rows.next();
    }
    Ok(rows.status()?)
}

/// Has a batch overwrite the keys of all incarnation entries with zeros.
pub(crate) fn destroy_keys(
    store: &dyn OrderedStore,
    batch: &mut WriteBatch,
) -> Result<(), GraphError> {
    each_stored(store, |_, key, value| {
        batch.put(
            Family::Meta,
            key,
            &[leaf_of(value), &[0; KEY_BYTES]].concat(),
        );
        Ok(())
    })
}

pub(crate) fn load(store: &dyn OrderedStore) -> Result<Vec<IncarnationEntry>, GraphError> {
    let mut incarnation_entries = Vec::new();
    each_stored(store, |incarnation_entry, _, _| {
        incarnation_entries.push(incarnation_entry);
        Ok(())
    })?;
    Ok(incarnation_entries)
}

/// How much of a graph is sure to be its parent's, too.
#[derive(Clone, Copy, Debug)]
pub enum Kept {
    /// All of it.
    All,
    /// Up to a version, and so many leaves.
    Head(Version, u64),
    /// Up to an entry of its log.
    Index(u64),
}

/// An incarnation entry that is still to be made.
#[derive(Clone, Copy, Debug)]
pub struct Wanted {
    /// Why.
    pub cause: Cause,
    /// What the graph comes from, unless that is what it is now.
    pub parent: Option<Incarnation>,
    /// How much they have in common.
    pub kept: Kept,
}

impl Wanted {
    /// A new key, unless the graph has had one.
    pub const KEY: Self = Self {
        cause: Cause::Key,
        parent: None,
        kept: Kept::All,
    };
}

impl Replica {
    /// The key of the salts of a commit, unless a redaction has destroyed the keys.
    pub(crate) fn salt_key_at(&self, version: Version) -> Option<[u8; KEY_BYTES]> {
        // The entries come first, because they lose their keys after the identity.
        let incarnation_entries = self.incarnation_entries.load();
        let first_key = self.identity()?.salt_key.kept()?;
        let incarnation_entry = incarnation_entries
            .iter()
            .rfind(|incarnation_entry| incarnation_entry.first <= version);
        Some(incarnation_entry.map_or(first_key, |incarnation_entry| incarnation_entry.key))
    }

    /// The latest version after an entry of the log.
    fn version_at_index(&self, index: u64) -> Result<Version, GraphError> {
        let end = log_index_key(index.saturating_add(1));
        let rows = self
            .store
            .scan(Family::Entry, &log_index_key(0), &end, true)?;
        if !rows.valid() {
            rows.status()?;
            return Ok(Version(0));
        }
        let mut reader = Reader::new(rows.value());
        reader.u8("entry kind")?;
        Ok(Version(reader.varint("version")?))
    }
}

impl Graph {
    /// The incarnation entries in its history, the oldest first.
    #[must_use]
    pub fn incarnation_entries(&self) -> Arc<Vec<IncarnationEntry>> {
        self.replica().incarnation_entries.load_full()
    }

    /// Has the next leadership on this member begin with an incarnation entry, unless one is wanted already.
    pub fn want_incarnation_entry(&self, wanted: Wanted) {
        self.wanted.lock().get_or_insert(wanted);
    }

    /// The incarnation entry with which a leadership would begin now. A new key alone waits until all members can apply it.
    #[must_use]
    pub fn due_incarnation_entry(&self) -> Option<Wanted> {
        let wanted = self.identity().map(|_| *self.wanted.lock())?;
        if wanted.is_some_and(|wanted| wanted.cause != Cause::Key) {
            return wanted;
        }
        (self.shares_key(wanted.is_some()) && self.can_apply(INCARNATION_LEVEL))
            .then_some(Wanted::KEY)
    }

    /// Whether the graph has the same salt key as another one: it is a copy or `has_copies`, and got no key of its own since.
    #[must_use]
    pub fn shares_key(&self, has_copies: bool) -> bool {
        self.identity().is_some_and(|identity| {
            let has_own_key = self
                .incarnation_entries()
                .last()
                .is_some_and(|incarnation_entry| incarnation_entry.incarnation.0 == identity.graph);
            let is_keyless = self.replica().redactions.keyless_from().is_some();
            !(has_own_key || is_keyless) && (has_copies || identity.incarnation > 1)
        })
    }

    /// Its incarnation, if its id alone does not tell its ledger from another.
    #[must_use]
    pub fn ledger_incarnation(&self) -> Option<u64> {
        let identity = self.identity()?;
        let is_own = |incarnation_entry: &IncarnationEntry| {
            incarnation_entry.cause.is_in_place()
                && incarnation_entry.incarnation.0 == identity.graph
        };
        self.incarnation_entries()
            .iter()
            .any(is_own)
            .then_some(identity.incarnation)
    }

    /// The incarnations whose place it has taken, the latest first, each with the last version that it has of them.
    #[must_use]
    pub fn predecessors(&self) -> Vec<(Incarnation, Version)> {
        let (incarnation_entries, mut kept) = (self.incarnation_entries(), Version::MAX);
        let own = incarnation_entries.iter().rev();
        let own = own.take_while(|incarnation_entry| {
            !matches!(incarnation_entry.cause, Cause::Fork | Cause::Restore)
        });
        let replacing = own.filter(|incarnation_entry| incarnation_entry.cause != Cause::Key);
        replacing
            .map(|incarnation_entry| {
                kept = kept.min(incarnation_entry.kept);
                (incarnation_entry.parent, kept)
            })
            .collect()
    }

    pub(crate) fn incarnation_entry_for(
        &self,
        wanted: Wanted,
        identity: &Identity,
    ) -> Result<IncarnationEntry, GraphError> {
        let (latest, (size, _)) = (self.latest(), self.ledger_root());
        let (kept, leaves) = match wanted.kept {
            Kept::All => (latest, size),
            Kept::Head(version, leaves) => (version.min(latest), leaves.min(size)),
            Kept::Index(index) => {
                let version = self.replica().version_at_index(index)?;
                (
                    version,
                    self.commit_leaf(version)?.map_or(1, |(leaf, _)| leaf + 1),
                )
            }
        };
        let root = self.ledger().root(leaves);
        // A random step tells two copies of one backup apart.
        let step = match wanted.cause.is_in_place() {
            true => 1 + u64::from(rand::random::<u32>()),
            false => 0,
        };
        let key = Genesis::default().salt_key;
        Ok(IncarnationEntry {
            cause: wanted.cause,
            incarnation: (identity.graph, identity.incarnation + step),
            parent: wanted
                .parent
                .unwrap_or((identity.graph, identity.incarnation)),
            kept,
            leaves,
            root: root.map_err(GraphError::of_ledger)?,
            first: latest.next(),
            key_hash: leaf_hash(&key),
            key,
        })
    }
}
