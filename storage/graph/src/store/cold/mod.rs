//! The cold tier: old rows that lie in immutable files, normally outside of the store.
//!
//! The *boundary* is the oldest version that the hot rows can answer by themselves. The history rows that ended at or before
//! it are in cold files, and so are older commits, receipts and tiles. The log says which files there are, so all members
//! read the same ones. A member removes its own copies of the rows only after it has applied that entry.
//!
//! A reader opens its cursor over the hot rows first, and looks at the boundary afterwards. It therefore cannot miss a row
//! that moves meanwhile. Rows that are in both tiers are seen once.
//!
//! This crate does not know how a file is encoded or where it lies. A [`ColdReader`] provides its rows. Applying an entry,
//! building a cached page and reading a version from the boundary on never ask the reader for history rows.

mod cursor;
pub(crate) mod kept;
mod ledger;
mod moving;
mod tiers;

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};

use arc_swap::ArcSwap;
use parking_lot::Mutex;
use roaring::RoaringTreemap;

pub(crate) use self::cursor::{Span, merged};
pub use self::kept::{KeptFiles, MEMBERS};
pub(crate) use self::ledger::AllTiles;
pub use self::moving::TierStep;
pub use self::tiers::{ColdFile, ColdTable, FileKey, TierChange, Tiers};
use super::key_list::KeyList;
use crate::error::GraphError;
use crate::graph::GraphOptions;
use crate::ids::Version;
use crate::redaction::ColdFilter;

/// A cold file cannot be read.
#[derive(Clone, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ColdError {
    /// The file's store does not answer. Another attempt may succeed.
    #[error("cannot read the cold file {file}: {cause}")]
    Unreachable {
        /// The URL of the file.
        file: String,
        /// What went wrong.
        cause: String,
    },
    /// The file is missing, or is not the one that the log names.
    #[error("the cold file {file} {problem}")]
    Damaged {
        /// The URL of the file.
        file: String,
        /// What is wrong with it, such as "is missing".
        problem: String,
    },
}

/// Reads cold files. It must check what it reads against the hashes of a [`ColdFile`].
pub trait ColdReader: Send + Sync {
    /// The index of a file.
    fn index(&self, file: &ColdFile, kept: &KeptFiles) -> Result<Arc<FileIndex>, ColdError>;

    /// The rows of one of the blocks that the index lists.
    fn block(
        &self,
        file: &ColdFile,
        number: usize,
        kept: &KeptFiles,
    ) -> Result<Arc<Block>, ColdError>;
}

/// What a file holds where.
#[derive(Clone, Debug, Default)]
pub struct FileIndex {
    /// The first and the last key of each block, ascending.
    pub blocks: Vec<[Vec<u8>; 2]>,
    /// The [ids](ColdTable::id_in) in the keys of the file.
    pub ids: RoaringTreemap,
}

/// Rows in the order of their keys.
#[derive(Default)]
pub struct Block {
    keys: KeyList,
    values: KeyList,
    bytes: usize,
}

impl Block {
    /// Appends a row.
    pub fn push(&mut self, key: &[u8], value: &[u8]) {
        self.keys.push(key);
        self.values.push(value);
        self.bytes += key.len() + value.len() + 2 * size_of::<usize>();
    }

    /// The number of rows.
    #[must_use]
    pub fn len(&self) -> usize {
        self.keys.len()
    }

    /// Whether there is no row.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// About the memory that the rows take.
    #[must_use]
    pub const fn bytes(&self) -> usize {
        self.bytes
    }

    /// The key and the value of a row.
    #[must_use]
    pub fn row(&self, at: usize) -> (&[u8], &[u8]) {
        (self.keys.get(at), self.values.get(at))
    }

    /// The keys and values of all rows.
    pub fn rows(&self) -> impl Iterator<Item = (&[u8], &[u8])> {
        (0..self.len()).map(|at| self.row(at))
    }
}

/// The cold tier of a replica.
pub(crate) struct Cold {
    reader: Option<Arc<dyn ColdReader>>,
    tiers: ArcSwap<Tiers>,
    /// That of the tiers, for readers that mostly need nothing else. It is set after them.
    pub boundary: Arc<AtomicU64>,
    pub ignores_changes: bool,
    /// Held while hot copies are removed.
    pub sweeping: Mutex<()>,
    filter: ColdFilter,
    kept: KeptFiles,
    /// The kept files that have been published. A reader may still have one that the tiers no longer name.
    in_use: Mutex<Vec<Weak<ColdFile>>>,
}

impl Cold {
    pub fn load(filter: ColdFilter, options: &GraphOptions) -> Result<Self, GraphError> {
        let tiers = Tiers::load(filter.store.as_ref())?;
        let cold = Self {
            kept: KeptFiles(Arc::clone(&filter.store)),
            filter,
            in_use: Mutex::default(),
            reader: options.cold.clone(),
            ignores_changes: options.ignores_tier_changes,
            sweeping: Mutex::default(),
            boundary: Arc::default(),
            tiers: ArcSwap::default(),
        };
        cold.publish(tiers);
        Ok(cold)
    }

    #[inline]
    pub fn boundary(&self) -> Version {
        Version(self.boundary.load(Ordering::SeqCst))
    }

    pub fn tiers(&self) -> Arc<Tiers> {
        self.tiers.load_full()
    }

    pub fn publish(&self, tiers: Tiers) {
        let (boundary, mut in_use) = (tiers.boundary, self.in_use.lock());
        in_use.retain(|file| file.strong_count() > 0);
        let new = tiers
            .files
            .iter()
            .filter(|file| file.is_kept() && Arc::weak_count(file) == 0);
        in_use.extend(new.map(Arc::downgrade));
        self.tiers.store(Arc::new(tiers));
        self.boundary.store(boundary.0, Ordering::SeqCst);
    }

    /// Whether a file was written before a removal that may concern it.
    pub fn is_outdated(&self, file: &ColdFile) -> bool {
        self.filter.is_outdated(file)
    }

    fn index(&self, file: &ColdFile) -> Result<Arc<FileIndex>, ColdError> {
        self.reader(file)?.index(file, &self.kept)
    }

    /// A block of a file as the redactions have left it, and whether they have changed it.
    fn block(&self, file: &ColdFile, number: usize) -> Result<(Arc<Block>, bool), ColdError> {
        let block = self.reader(file)?.block(file, number, &self.kept)?;
        if !self.is_outdated(file) {
            return Ok((block, false));
        }
        match self.filter.redacted(file.table, &block) {
            Ok(None) => Ok((block, false)),
            Ok(Some(redacted)) => Ok((Arc::new(redacted), true)),
            Err(error) => Err(ColdError::Damaged {
                file: file.url(),
                problem: format!("cannot be redacted: {error}"),
            }),
        }
    }

    fn reader(&self, file: &ColdFile) -> Result<&dyn ColdReader, ColdError> {
        self.reader
            .as_deref()
            .ok_or_else(|| ColdError::Unreachable {
                file: file.url(),
                cause: "the graph was opened without access to cold files".to_owned(),
            })
    }
}
