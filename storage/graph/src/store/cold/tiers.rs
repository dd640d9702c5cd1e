//! Which rows are cold and in which files, as the log says it and as the store keeps it.
//!
//! ```text
//! change := after boundary leaves count file… count sha256(32)… [removals [key(32)…]]
//! file   := table(1) after until rows bytes index bytes, sha256(32) index sha256(32), store name first key last key
//! row    := file [removals [key(32)]]
//! ```

use std::sync::Arc;

use super::MEMBERS;
use crate::error::GraphError;
use crate::ids::Version;
use crate::store::encoding::DecodeError;
use crate::store::encoding::varint::{Reader, put_u64};
use crate::store::kv::{Family, OrderedStore, WriteBatch};
use crate::store::rows::meta::{
    BOUNDARY_KEY, RELEASED_PREFIX, cold_file_key, cold_file_prefix, file_mark_key,
};
use crate::store::rows::{prefix_end, put_bytes, read_bytes, read_text};

/// The kind of rows in a cold file. Their keys and values are those of the store, but the rows of sets have the segment 0.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[repr(u8)]
pub enum ColdTable {
    /// The versions of nodes that have ended.
    Nodes = 0,
    /// The versions of relationships that have ended.
    Relationships = 1,
    /// Deleted relationships by each of their ends.
    Adjacency = 2,
    /// The rows of labels and indexes that have ended.
    Index = 3,
    /// The headers of commits, with what they touched.
    Commits = 4,
    /// Receipts with their openings.
    Receipts = 5,
    /// The leaves of the ledger that are not commits.
    Leaves = 6,
    /// The full tiles of the ledger's lowest level.
    Tiles = 7,
}

impl ColdTable {
    /// All tables, in the order of their numbers.
    pub const ALL: [Self; 8] = [
        Self::Nodes,
        Self::Relationships,
        Self::Adjacency,
        Self::Index,
        Self::Commits,
        Self::Receipts,
        Self::Leaves,
        Self::Tiles,
    ];

    /// The name in files and listings.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Nodes => "nodes",
            Self::Relationships => "relationships",
            Self::Adjacency => "adjacency",
            Self::Index => "index",
            Self::Commits => "commits",
            Self::Receipts => "receipts",
            Self::Leaves => "leaves",
            Self::Tiles => "tiles",
        }
    }

    /// Whether its rows are history rows, which end at the horizon. The others belong to the ledger, and are kept for ever.
    #[must_use]
    pub const fn is_history(self) -> bool {
        matches!(
            self,
            Self::Nodes | Self::Relationships | Self::Adjacency | Self::Index
        )
    }

    /// Whether its rows hold values of properties or texts of queries.
    #[must_use]
    pub const fn holds_values(self) -> bool {
        matches!(
            self,
            Self::Nodes | Self::Relationships | Self::Index | Self::Receipts
        )
    }

    /// The id of the element that a key is about, in the tables that are read by element.
    #[must_use]
    pub fn id_in(self, key: &[u8]) -> Option<u64> {
        let at = match self {
            Self::Nodes | Self::Relationships => 2,
            Self::Adjacency => 1,
            _ => return None,
        };
        key.get(at..)?
            .first_chunk()
            .copied()
            .map(u64::from_be_bytes)
    }
}

/// The key that encrypts one cold file, and no other.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct FileKey(pub [u8; 32]);

impl std::fmt::Debug for FileKey {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_tuple("FileKey").finish_non_exhaustive()
    }
}

/// An immutable file with sorted rows of one table.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ColdFile {
    /// The kind of its rows.
    pub table: ColdTable,
    /// The boundary before its rows became cold. Its history rows ended after this version.
    pub after: Version,
    /// The boundary afterwards. Its history rows ended at or before this version.
    pub until: Version,
    /// How many rows it has.
    pub rows: u64,
    /// Its size as it is stored.
    pub bytes: u64,
    /// How many of the last bytes of its content hold its index.
    pub index_bytes: u64,
    /// The hash of the whole file as it is stored, which identifies it.
    pub sha256: [u8; 32],
    /// The hash of its index, which has the hashes of its blocks.
    pub index_sha256: [u8; 32],
    /// The URL of its object store, or [`MEMBERS`].
    pub store: Arc<str>,
    /// Its name within the store.
    pub name: Arc<str>,
    /// No row has a key before this one.
    pub first_key: Vec<u8>,
    /// No row has a key after this one.
    pub last_key: Vec<u8>,
    /// It is known to have nothing that so many [removals](crate::redaction::Removals) have removed. All files of one change
    /// have the same number.
    pub removals: u64,
    /// Its key, if it is encrypted. Either all files of one change have keys, or none has.
    pub key: Option<FileKey>,
}

impl ColdFile {
    /// Whether the members keep it, and no object store.
    #[must_use]
    pub fn is_kept(&self) -> bool {
        *self.store == *MEMBERS
    }

    /// How its name ends.
    #[must_use]
    pub const fn extension(&self) -> &'static str {
        match self.key {
            Some(_) => "parquet.enc",
            None => "parquet",
        }
    }

    /// Where it lies.
    #[must_use]
    pub fn url(&self) -> String {
        format!("{}/{}", self.store, self.name)
    }

    /// The name that a copy of it has in a backup.
    #[must_use]
    pub fn copy_name(&self) -> String {
        format!(
            "{}.{}",
            retrograph_ledger::Hash(self.sha256),
            self.extension()
        )
    }

    fn encode(&self, out: &mut Vec<u8>) {
        out.push(self.table as u8);
        for number in [
            self.after.0,
            self.until.0,
            self.rows,
            self.bytes,
            self.index_bytes,
        ] {
            put_u64(number, out);
        }
        out.extend([self.sha256, self.index_sha256].as_flattened());
        for bytes in [
            self.store.as_bytes(),
            self.name.as_bytes(),
            &self.first_key,
            &self.last_key,
        ] {
            put_bytes(bytes, out);
        }
    }

    fn decode(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let (what, offset) = ("cold file", reader.offset());
        let found = reader.u8(what)?;
        let table = ColdTable::ALL.get(usize::from(found));
        Ok(Self {
            table: *table.ok_or(DecodeError::Unknown {
                what: "cold table",
                found,
                offset,
            })?,
            after: Version(reader.varint(what)?),
            until: Version(reader.varint(what)?),
            rows: reader.varint(what)?,
            bytes: reader.varint(what)?,
            index_bytes: reader.varint(what)?,
            sha256: reader.array(what)?,
            index_sha256: reader.array(what)?,
            store: read_text(reader, what)?.into(),
            name: read_text(reader, what)?.into(),
            first_key: read_bytes(reader, what)?.to_vec(),
            last_key: read_bytes(reader, what)?.to_vec(),
            removals: 0,
            key: None,
        })
    }
}

/// Appends the number of removals and the keys of some files. Programs before format 11 know neither, and then get no byte.
fn put_tail(files: &[ColdFile], out: &mut Vec<u8>) {
    let removals = files.iter().map(|file| file.removals).min().unwrap_or(0);
    let keys = Vec::from_iter(files.iter().filter_map(|file| Some(file.key?.0)));
    if removals > 0 || !keys.is_empty() {
        put_u64(removals, out);
        out.extend(keys.as_flattened());
    }
}

fn read_tail(reader: &mut Reader<'_>, files: &mut [ColdFile]) -> Result<(), DecodeError> {
    if reader.remaining() > 0 {
        let (removals, has_keys) = (reader.varint("removals")?, reader.remaining() > 0);
        for file in files {
            let key = has_keys.then(|| reader.array("key of a cold file"));
            (file.removals, file.key) = (removals, key.transpose()?.map(FileKey));
        }
    }
    Ok(())
}

/// An entry of the log that moves the boundary, or that replaces files by others with the same rows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TierChange {
    /// The boundary that the files were written for. If the graph has another one, the entry changes nothing.
    pub after: Version,
    /// The new boundary.
    pub boundary: Version,
    /// The number of the leaves of the ledger that are cold from now on.
    pub leaves: u64,
    /// The new files.
    pub added: Vec<ColdFile>,
    /// The hashes of the files that they replace. If the graph lacks one of them, the entry changes nothing.
    pub removed: Vec<[u8; 32]>,
}

impl TierChange {
    /// How many bytes at the end of its entry are keys.
    pub(crate) fn key_bytes(&self) -> usize {
        self.added.iter().filter_map(|file| file.key).count() * size_of::<FileKey>()
    }

    pub(crate) fn encode(&self, out: &mut Vec<u8>) {
        for number in [
            self.after.0,
            self.boundary.0,
            self.leaves,
            self.added.len() as u64,
        ] {
            put_u64(number, out);
        }
        for file in &self.added {
            file.encode(out);
        }
        put_u64(self.removed.len() as u64, out);
        out.extend(self.removed.as_flattened());
        put_tail(&self.added, out);
    }

    pub(crate) fn decode(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let what = "change of tiers";
        let mut change = Self {
            after: Version(reader.varint(what)?),
            boundary: Version(reader.varint(what)?),
            leaves: reader.varint(what)?,
            added: (0..reader.count(64, what)?)
                .map(|_| ColdFile::decode(reader))
                .collect::<Result<_, _>>()?,
            removed: (0..reader.count(32, what)?)
                .map(|_| reader.array(what))
                .collect::<Result<_, _>>()?,
        };
        read_tail(reader, &mut change.added)?;
        Ok(change)
    }
}

/// Where the hot tier ends, and the files of the cold tier.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Tiers {
    /// The oldest version that the hot rows can answer by themselves; 0 if nothing is cold.
    pub boundary: Version,
    /// The leaves of the ledger before this one are cold.
    pub leaves: u64,
    /// The files by table, and within a table by age and then by key.
    pub files: Vec<Arc<ColdFile>>,
}

impl Tiers {
    pub(crate) fn load(store: &dyn OrderedStore) -> Result<Self, GraphError> {
        let Some(row) = store.get(Family::Meta, &BOUNDARY_KEY)? else {
            return Ok(Self::default());
        };
        let mut reader = Reader::new(&row);
        let mut tiers = Self {
            boundary: Version(reader.varint("boundary")?),
            leaves: reader.varint("cold leaves")?,
            files: Vec::new(),
        };
        let prefix = cold_file_prefix();
        let mut rows = store.scan(Family::Meta, &prefix, &prefix_end(&prefix), false)?;
        while rows.valid() {
            let mut reader = Reader::new(rows.value());
            let mut file = ColdFile::decode(&mut reader)?;
            read_tail(&mut reader, std::slice::from_mut(&mut file))?;
            tiers.files.push(Arc::new(file));
            rows.next();
        }
        rows.status()?;
        tiers.sort();
        Ok(tiers)
    }

    fn sort(&mut self) {
        self.files.sort_by(|one, other| {
            (one.table, one.until, &one.first_key).cmp(&(
                other.table,
                other.until,
                &other.first_key,
            ))
        });
    }

    /// Whether there is a file with a hash.
    #[must_use]
    pub fn has(&self, sha256: &[u8; 32]) -> bool {
        self.files.iter().any(|file| file.sha256 == *sha256)
    }

    /// The files that lie in object stores.
    pub fn in_stores(&self) -> impl Iterator<Item = &Arc<ColdFile>> {
        self.files.iter().filter(|file| !file.is_kept())
    }

    /// The files of one table.
    #[must_use]
    pub fn of(&self, table: ColdTable) -> &[Arc<ColdFile>] {
        let start = self.files.partition_point(|file| file.table < table);
        &self.files[start..self.files.partition_point(|file| file.table <= table)]
    }

    /// Makes a change and adds its rows to a batch, unless it was made for other tiers.
    pub(crate) fn change(&mut self, change: TierChange, batch: &mut WriteBatch) {
        if change.after != self.boundary || !change.removed.iter().all(|hash| self.has(hash)) {
            return;
        }
        (self.boundary, self.leaves) = (change.boundary, change.leaves);
        let mut value = Vec::new();
        put_u64(self.boundary.0, &mut value);
        put_u64(self.leaves, &mut value);
        batch.put(Family::Meta, &BOUNDARY_KEY, &value);
        self.remove(batch, |file| change.removed.contains(&file.sha256));
        for file in change.added {
            value.clear();
            file.encode(&mut value);
            put_tail(std::slice::from_ref(&file), &mut value);
            if file.is_kept() {
                // The change may have named it among the replaced files too.
                batch.delete(Family::Meta, &file_mark_key(RELEASED_PREFIX, &file.sha256));
            }
            batch.put(Family::Meta, &cold_file_key(&file.sha256), &value);
            self.files.push(Arc::new(file));
        }
        self.sort();
    }

    /// Forgets the files that only versions before the horizon need.
    pub(crate) fn prune(&mut self, horizon: Version, batch: &mut WriteBatch) {
        self.remove(batch, |file| {
            file.table.is_history() && file.until <= horizon
        });
    }

    fn remove(&mut self, batch: &mut WriteBatch, is_removed: impl Fn(&ColdFile) -> bool) {
        for file in self.files.extract_if(.., |file| is_removed(file)) {
            batch.delete(Family::Meta, &cold_file_key(&file.sha256));
            if file.is_kept() {
                batch.put(
                    Family::Meta,
                    &file_mark_key(RELEASED_PREFIX, &file.sha256),
                    &[],
                );
            }
        }
    }
}
