//! Makes a fork or a restored graph a holder of the cold files that it names.
//!
//! The original may be deleting such a file. Whoever deletes reads the trash, then the lists, then deletes the files, and removes the
//! trash last. The copy therefore writes its list, then reads the trash, and then looks for the files: a file that is in no trash
//! is either gone already, or is spared by whoever deletes later.

use std::fs;
use std::io::ErrorKind;
use std::path::Path;
use std::sync::Arc;

use retrograph_graph::cold::{ColdError, ColdFile};
use retrograph_objects::Objects;
use retrograph_server::{ColdPlace, Holder};

use super::holders::{TRASH, hold, names_in, read_lists, stores_of};
use super::mover::{Mover, TierError};
use super::store::{ColdStore, check_hash, damaged, whole_content};

/// The stored bytes of a file's copy, if there is one. A fork has no copies.
fn copy_of(file: &ColdFile, copies: &Path) -> Result<Option<Vec<u8>>, ColdError> {
    let path = copies.join(file.copy_name());
    match fs::read(&path) {
        Ok(bytes) => check_hash(file, &bytes).map(|()| Some(bytes)),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) => Err(damaged(
            file,
            &format!("its copy {} cannot be read: {error}", path.display()).into(),
        )),
    }
}

impl ColdStore {
    /// See [`ColdTier::adopt`](retrograph_server::ColdTier::adopt).
    pub(super) fn adopt_files(
        &self,
        holder: &Holder,
        copies: &Path,
        place: Option<&ColdPlace>,
    ) -> Result<(), TierError> {
        let rewrite = |file: &Arc<ColdFile>, stored, place: &ColdPlace| {
            Mover::new(holder, self, place, &|_| true)?.rewrite(file, whole_content(file, stored)?)
        };
        // The store that a graph has left may no longer exist, or be in another region. A plain file is not put back either.
        for (file, place) in holder
            .graph
            .tiers()
            .in_stores()
            .filter_map(|file| Some((file, place?)))
        {
            let is_misplaced = file.store != place.url || file.key.is_none() && place.is_encrypted;
            if is_misplaced && let Some(stored) = copy_of(file, copies)? {
                rewrite(file, stored, place)?;
            }
        }
        for url in stores_of(&holder.graph) {
            let objects = match copies.exists() {
                true => self.objects(&url, true)?,
                false => self.used(&url, &holder.graph.tiers().files)?,
            };
            hold(&objects, holder, &[])?;
            let doomed = read_lists(&objects, &names_in(&objects, TRASH)?)?;
            for file in holder
                .graph
                .tiers()
                .files
                .iter()
                .filter(|file| file.store == url)
            {
                match copy_of(file, copies)? {
                    Some(stored) if doomed.contains(&*file.name) => {
                        let is_encrypted = file.key.is_some();
                        rewrite(
                            file,
                            stored,
                            &ColdPlace {
                                is_encrypted,
                                ..ColdPlace::at(&url)
                            },
                        )?;
                    }
                    Some(stored) => self.repair(&objects, file, stored)?,
                    None => {
                        let state = match objects.size(&file.name)? {
                            Some(bytes) if bytes == file.bytes => continue,
                            Some(_) => "damaged",
                            None => "missing",
                        };
                        let problem =
                            format!("is {state}, and {} has no copy of it", copies.display());
                        return Err(ColdError::Damaged {
                            file: file.url(),
                            problem,
                        }
                        .into());
                    }
                }
            }
        }
        Ok(())
    }

    /// Puts a file back if its store lacks it, or has other bytes.
    fn repair(&self, objects: &Objects, file: &ColdFile, stored: Vec<u8>) -> Result<(), TierError> {
        match self.read_back(file, &mut |_| ()) {
            Err(ColdError::Damaged { .. }) => {
                objects.delete(&[file.name.to_string()])?;
                objects.create(&file.name, stored)?;
                Ok(self.read_back(file, &mut |_| ())?)
            }
            read => Ok(read?),
        }
    }
}
