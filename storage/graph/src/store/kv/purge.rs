//! Makes a RocksDB instance let go of all files that may have overwritten or deleted rows.
//!
//! The library reports no failure of a manual compaction, and keeps a replaced file for as long as a cursor reads it. So the
//! result is judged by the directory.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use rocksdb::{BottommostLevelCompaction, ColumnFamily, CompactOptions, DB, WriteOptions};

/// How often the directory is looked at for files that are about to be deleted, and how far apart.
const LOOKS: u32 = 40;
const PAUSE: Duration = Duration::from_millis(50);

/// The library begins a new manifest once the old one has this size, and six times the size that it began with.
pub(super) const MANIFEST_BYTES_MIN: usize = 256 << 10;

/// The length of the key with which the manifest is filled, and how often that is tried.
const PADDING_BYTES: usize = 256 << 10;
const PADDINGS_MAX: usize = 256;

/// The files that a purge has to get rid of.
#[derive(Default)]
pub struct OldFiles(Vec<PathBuf>);

impl OldFiles {
    /// Notes the sorted files that a family has now, and compacts them into new ones. The family must have been flushed.
    ///
    /// # Errors
    /// The library cannot list its files.
    pub fn rewrite(
        &mut self,
        db: &DB,
        name: &str,
        family: &ColumnFamily,
    ) -> Result<(), rocksdb::Error> {
        let mut files = db.live_files()?;
        files.retain(|file| file.column_family_name == name);
        let paths = files.iter().map(|file| file.name.trim_start_matches('/'));
        self.0.extend(paths.map(|name| db.path().join(name)));
        let mut options = CompactOptions::default();
        options.set_bottommost_level_compaction(BottommostLevelCompaction::ForceOptimized);
        db.compact_range_cf_opt(family, None::<&[u8]>, None::<&[u8]>, &options);
        Ok(())
    }

    /// Notes the files of a directory that have an extension.
    ///
    /// # Errors
    /// The directory cannot be read.
    pub fn add(&mut self, directory: &Path, extension: &str) -> std::io::Result<()> {
        for entry in fs::read_dir(directory)? {
            let path = entry?.path();
            let is_wanted = path.extension().is_some_and(|it| it == extension);
            self.0.extend(is_wanted.then_some(path));
        }
        Ok(())
    }

    /// Forgets the files that are to stay.
    pub(super) fn spare(&mut self, is_spared: impl Fn(&Path) -> bool) {
        self.0.retain(|path| !is_spared(path));
    }

    /// Has the library begin a new manifest. The old one lists the first and the last key of each file that there ever was, and keys
    /// of indexes hold values. The crate has no call for this, so the manifest is filled with the bounds of files that have only a
    /// deletion with a long key.
    pub(super) fn replace_manifest(
        &mut self,
        db: &DB,
        family: &ColumnFamily,
    ) -> Result<(), rocksdb::Error> {
        let current = || fs::read_to_string(db.path().join("CURRENT")).unwrap_or_default();
        let (old, mut unlogged) = (current(), WriteOptions::default());
        unlogged.disable_wal(true);
        self.0.push(db.path().join(old.trim()));
        let padding = vec![0xfe; PADDING_BYTES];
        for _ in (0..PADDINGS_MAX).take_while(|_| current() == old) {
            db.delete_cf_opt(family, &padding, &unlogged)?;
            let families = super::Family::ALL
                .iter()
                .filter_map(|it| db.cf_handle(it.name()));
            db.flush_cfs_opt(&Vec::from_iter(families), &Default::default())?;
        }
        Ok(())
    }

    /// Whether all the files are gone, or go within a moment.
    #[must_use]
    pub fn are_gone(&self) -> bool {
        let is_any_left = || self.0.iter().any(|path| path.exists());
        for _ in (0..LOOKS).take_while(|_| is_any_left()) {
            std::thread::sleep(PAUSE);
        }
        !is_any_left()
    }
}
