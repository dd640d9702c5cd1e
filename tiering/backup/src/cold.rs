//! The cold files of a graph in a repository. Each is read from its store once, and later backups name the same chunks.

use std::collections::HashMap;
use std::fs::{self, File};
use std::io;
use std::path::Path;

use retrograph_graph::cold::Tiers;
use retrograph_server::{ColdTierError, Database, DatabaseError};

use crate::catalog::Catalog;
use crate::chunks::{StoredFile, Uploader};
use crate::error::{Result, damage_apart};
use crate::index::Snapshot;

/// What the names of cold files begin with, among the files of a snapshot.
pub(crate) const COLD_PREFIX: &str = "cold-";

impl Uploader<'_> {
    /// Stores the cold files of the graph that a snapshot is of.
    pub(crate) fn upload_cold(
        &self,
        database: &Database,
        tiers: &Tiers,
        snapshot: &Snapshot,
    ) -> Result<Vec<StoredFile>> {
        // The files that the members keep are in the graph's own store.
        if tiers.in_stores().next().is_none() {
            return Ok(Vec::new());
        }
        let catalog = Catalog::read(self.repository)?;
        let last = catalog.latest_of(snapshot.group, &snapshot.line);
        let earlier = last
            .map(|last| damage_apart(self.repository.files_of(last)))
            .transpose()?;
        let earlier = earlier
            .and_then(std::result::Result::ok)
            .into_iter()
            .flatten();
        let mut earlier: HashMap<_, _> = earlier.map(|file| (file.name.clone(), file)).collect();
        self.job
            .expect(tiers.in_stores().map(|file| file.bytes).sum());
        let mut files = Vec::new();
        for file in tiers.in_stores() {
            let name = format!("{COLD_PREFIX}{}", file.copy_name());
            let known = earlier
                .remove(&name)
                .map(|earlier| self.reuse_all(&earlier.chunks));
            let chunks = match known.transpose()?.flatten() {
                Some(chunks) => chunks,
                None => {
                    let read = || {
                        database
                            .cold_tier()?
                            .read_file(file)
                            .map_err(ColdTierError::from)
                    };
                    self.store_all(&read().map_err(DatabaseError::from)?)?
                }
            };
            self.job.advance(file.bytes);
            files.push(StoredFile {
                name,
                bytes: file.bytes,
                chunks,
            });
        }
        Ok(files)
    }
}

/// Puts the downloaded cold files into the folder that a backup directory has for them.
pub(crate) fn place_cold(from: &Path, files: &[String], to: &Path) -> io::Result<()> {
    for (name, copy) in files
        .iter()
        .filter_map(|name| Some((name, name.strip_prefix(COLD_PREFIX)?)))
    {
        fs::create_dir_all(to)?;
        let (from, copy) = (from.join(name), to.join(copy));
        if !copy.exists() && fs::hard_link(&from, &copy).is_err() {
            fs::copy(&from, &copy)?;
        }
        File::open(&copy)?.sync_all()?;
        File::open(to)?.sync_all()?;
    }
    Ok(())
}
