//! The extension point for cold history. The crate `retrograph-cold` implements it.

mod place;
mod stores;

use std::error::Error;
use std::fs;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use retrograph_graph::cold::{Block, ColdError, ColdFile, ColdReader, FileIndex, KeptFiles};
use retrograph_graph::ids::SystemTime;
use retrograph_graph::{CommitInfo, Graph};

pub use self::place::ColdPlace;
pub use self::stores::{FormerStore, Holder};
use crate::data_dir::{DataDirError, write_durably};
use crate::database::{Database, DatabaseError};
use crate::erasure::Remainder;

/// The folder in which a backup directory has its own copies of cold files.
pub const COLD_FOLDER: &str = "cold";

/// Cold history cannot be set up, copied or shared.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ColdTierError {
    /// The program has not called [`Database::use_cold_tier`].
    #[error("this program has no access to cold files; use the `retrograph` command or its server")]
    Absent,
    /// Not all members know the format.
    #[error(
        "this cold history needs format {0}: upgrade all members, and start them without --format-level"
    )]
    FormatHeld(u32),
    /// The periods and the store do not go together.
    #[error("{0}")]
    Periods(&'static str),
    /// The object store does not answer. Another attempt may succeed.
    #[error(transparent)]
    Unreachable(Box<dyn Error + Send + Sync>),
    /// The object store cannot be used.
    #[error(transparent)]
    Store(Box<dyn Error + Send + Sync>),
}

impl From<ColdError> for ColdTierError {
    fn from(error: ColdError) -> Self {
        match error {
            ColdError::Unreachable { .. } => Self::Unreachable(error.into()),
            _ => Self::Store(error.into()),
        }
    }
}

/// What a member has done with cold files since it started.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ColdStatistics {
    /// The requests that read from object stores.
    pub requests: u64,
    /// The bytes that they asked for.
    pub bytes: u64,
    /// The reads that have failed.
    pub read_failures: u64,
    /// The attempts to move history, or to look after its files, that have failed.
    pub move_failures: u64,
    /// The memory that the cache takes now.
    pub cached_bytes: usize,
}

/// Gives a database access to the cold files of its graphs.
pub trait ColdTier: ColdReader {
    /// Checks that the URL of a place is valid and that there are credentials for it. No request is sent.
    ///
    /// # Errors
    /// It is not, or there are none.
    fn check(&self, place: &ColdPlace) -> Result<(), ColdTierError>;

    /// All bytes of a file in an object store, checked against its hash.
    ///
    /// # Errors
    /// The file cannot be read, or is not the one that the log names.
    fn read_file(&self, file: &ColdFile) -> Result<Vec<u8>, ColdError>;

    /// Makes a new copy of a graph a holder of the files that it names, so that no other graph deletes them. Files that their
    /// store lacks or may be deleting, and files outside of `place`, are written anew from the folder `copies`. If a store cannot be
    /// written, the members keep those copies.
    ///
    /// # Errors
    /// A file has no copy, and its store lacks it or cannot be written.
    fn adopt(
        &self,
        holder: &Holder,
        copies: &Path,
        place: Option<&ColdPlace>,
    ) -> Result<(), ColdTierError>;

    /// Replaces the files of a group's graph, which this member leads, if they have something that a redaction has removed.
    ///
    /// # Errors
    /// The store cannot be read or written, or `go_on` has ended the work.
    fn scrub(
        &self,
        database: &Database,
        group: u64,
        go_on: &dyn Fn() -> bool,
    ) -> Result<(), ColdTierError>;

    /// Replaces the cold files of a restored graph that have something which a redaction has removed. The members keep the new files
    /// until the graph moves them, so no store is written.
    ///
    /// # Errors
    /// A file cannot be read, or the graph cannot be written.
    fn keep_redacted(&self, holder: &Holder) -> Result<(), ColdTierError>;

    /// Deletes the files that are due in the stores of some graphs, and in the [former stores](Database::former_cold_stores).
    /// Returns the stores that still have a file which was replaced or dropped before an instant.
    ///
    /// # Errors
    /// A store cannot be read or written.
    fn remainders(
        &self,
        database: &Database,
        graphs: &[&Arc<Graph>],
        before: SystemTime,
    ) -> Result<Vec<Remainder>, ColdTierError>;

    /// What this member has done so far.
    fn statistics(&self) -> ColdStatistics;
}

/// Lets the graphs that are open already use a tier that is attached later.
#[derive(Default)]
pub(crate) struct ColdAccess(OnceLock<Arc<dyn ColdTier>>);

impl ColdAccess {
    fn tier(&self, file: &ColdFile) -> Result<&dyn ColdTier, ColdError> {
        let absent = || ColdError::Unreachable {
            file: file.url(),
            cause: ColdTierError::Absent.to_string(),
        };
        self.0.get().map(Arc::as_ref).ok_or_else(absent)
    }
}

impl ColdReader for ColdAccess {
    fn index(&self, file: &ColdFile, kept: &KeptFiles) -> Result<Arc<FileIndex>, ColdError> {
        self.tier(file)?.index(file, kept)
    }

    fn block(
        &self,
        file: &ColdFile,
        number: usize,
        kept: &KeptFiles,
    ) -> Result<Arc<Block>, ColdError> {
        self.tier(file)?.block(file, number, kept)
    }
}

impl Database {
    /// Lets graphs read cold files. Only the first call counts.
    pub fn use_cold_tier(&self, tier: Arc<dyn ColdTier>) {
        self.cold.0.get_or_init(|| tier);
    }

    /// What reads the cold files of this database.
    ///
    /// # Errors
    /// There is nothing.
    pub fn cold_tier(&self) -> Result<&dyn ColdTier, ColdTierError> {
        self.cold
            .0
            .get()
            .map(Arc::as_ref)
            .ok_or(ColdTierError::Absent)
    }

    /// The copies of cold files that a restored database has brought along.
    ///
    /// # Errors
    /// Their folder cannot be read.
    pub fn cold_copies(&self) -> io::Result<Vec<PathBuf>> {
        copies_in(&self.path().join(COLD_FOLDER))
    }

    /// Removes the copies of cold files that no graph names any more.
    pub(crate) fn remove_unneeded_copies(&self) -> Result<(), DatabaseError> {
        let (folder, mut needed) = (self.path().join(COLD_FOLDER), Vec::new());
        for info in self.held_graphs()? {
            self.graph(&info.name)?;
        }
        // A copy that is being made is open, and not on the list yet.
        for group in self.groups.lock().values() {
            let tiers = group.graph().tiers();
            needed.extend(tiers.in_stores().map(|file| folder.join(file.copy_name())));
        }
        let remove = || {
            let mut copies = self.cold_copies()?;
            copies.retain(|copy| !needed.contains(copy));
            copies.iter().try_for_each(fs::remove_file)
        };
        Ok(remove().map_err(|error| DataDirError::io("remove", &folder, error))?)
    }

    /// Gives a backup directory its own copy of each cold file of a graph.
    pub(crate) fn copy_cold_files(
        &self,
        graph: &Graph,
        backup: &Path,
    ) -> Result<(), DatabaseError> {
        keep_copies(graph, backup, |file| self.read_cold_file(file))
    }

    fn read_cold_file(&self, file: &ColdFile) -> Result<Vec<u8>, DatabaseError> {
        let read = self.cold_tier()?.read_file(file);
        Ok(read.map_err(ColdTierError::from)?)
    }

    /// Lets a fork or a restored graph share the cold files of its original, which is in the database `source`. A restored database
    /// keeps them in its folder until it is confirmed.
    pub(crate) fn adopt_cold_files(
        &self,
        (group, copy): (u64, &Arc<Graph>),
        source: &Self,
        place: Option<&ColdPlace>,
        by: &CommitInfo,
    ) -> Result<(), DatabaseError> {
        let copies = source.path().join(COLD_FOLDER);
        if copy.tiers().in_stores().next().is_none() {
            return Ok(());
        }
        if !self.is_unconfirmed() {
            // The list of a copy that fails is removed with those of the dropped graphs.
            let known = Vec::from_iter(self.former_cold_stores()?.into_iter().map(|it| it.url));
            let tiers = copy.tiers();
            let urls = tiers.in_stores().map(|file| Arc::clone(&file.store));
            let is_used = |url: &Arc<str>| place.is_none_or(|place| place.url == *url);
            self.note_cold_stores(
                urls.filter(|url| is_used(url) && !known.contains(url))
                    .collect(),
                by,
            )?;
            return Ok(self
                .cold_tier()?
                .adopt(&self.cold_holder(group, copy), &copies, place)?);
        }
        keep_copies(copy, self.path(), |file| {
            match fs::read(copies.join(file.copy_name())) {
                Err(error) if error.kind() == ErrorKind::NotFound => self.read_cold_file(file),
                read => Ok(read.map_err(|error| DataDirError::io("read", &copies, error))?),
            }
        })
    }
}

/// The copies of cold files in a folder. An operator may have put other things there, such as a store, whose files are in subfolders.
fn copies_in(folder: &Path) -> io::Result<Vec<PathBuf>> {
    let entries = match fs::read_dir(folder) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
        entries => entries?,
    };
    let mut paths = entries
        .map(|entry| Ok(entry?.path()))
        .collect::<io::Result<Vec<_>>>()?;
    // The last of these is a copy whose writing was interrupted.
    paths.retain(|path| {
        path.is_file()
            && path
                .extension()
                .is_some_and(|it| ["parquet", "enc", "new"].iter().any(|known| it == *known))
    });
    Ok(paths)
}

/// Writes into a directory a copy of each cold file of a graph that it lacks.
fn keep_copies(
    graph: &Graph,
    directory: &Path,
    read: impl Fn(&ColdFile) -> Result<Vec<u8>, DatabaseError>,
) -> Result<(), DatabaseError> {
    let folder = directory.join(COLD_FOLDER);
    for file in graph.tiers().in_stores() {
        let path = folder.join(file.copy_name());
        // A fork may have brought it already.
        if path.exists() {
            continue;
        }
        let bytes = read(file)?;
        let written =
            fs::create_dir_all(&folder).and_then(|()| write_durably(&folder, &path, &bytes));
        written.map_err(|error| DataDirError::io("write", &path, error))?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_store_or_a_note_beside_the_copies_is_not_taken_for_one() {
        let folder = tempfile::tempdir().unwrap();
        let path = |name| folder.path().join(name);
        assert!(copies_in(&path("absent")).unwrap().is_empty());
        fs::create_dir(path("graph")).unwrap();
        for name in ["graph/0-3.parquet.enc", "notes.txt", "c0ffee.parquet.enc"] {
            fs::write(path(name), "").unwrap();
        }
        assert_eq!(
            copies_in(folder.path()).unwrap(),
            [path("c0ffee.parquet.enc")]
        );
    }
}
