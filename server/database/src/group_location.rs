//! Where the rows of a group lie.
//!
//! ```text
//! groups/<group>/            the store, until an image of the group is installed
//! groups/<group>.<number>/   the store that the last image brought
//! groups/<group>.store       names the store in use, once it is not the first
//! groups/<group>.images/     images on their way to and from other members
//! groups/<group>.left        the rest is to be removed: other members hold the graph now, or a copy is incomplete
//! ```

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use retrograph_graph::kv::{OrderedStore, RocksOptions, RocksStore, StoreError};
use retrograph_raft::GroupId;

use crate::data_dir::write_durably;

/// The place of a group's rows in the folder of all groups.
pub(crate) struct Place {
    groups: PathBuf,
    group: GroupId,
    options: RocksOptions,
    /// Stores that views may still read, and where they lie.
    left: Mutex<Vec<(Weak<dyn OrderedStore>, PathBuf)>>,
}

impl Place {
    pub(crate) fn new(groups: PathBuf, group: GroupId, options: RocksOptions) -> Self {
        Self {
            groups,
            group,
            options,
            left: Mutex::default(),
        }
    }

    /// The name of the store in use.
    fn current(&self) -> io::Result<String> {
        match fs::read_to_string(self.pointer()) {
            Ok(name) => Ok(name.trim().to_owned()),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(self.group.to_string()),
            Err(error) => Err(error),
        }
    }

    fn pointer(&self) -> PathBuf {
        self.groups.join(format!("{}.store", self.group))
    }

    /// Where images of the group are written and received.
    pub(crate) fn images(&self) -> PathBuf {
        self.groups.join(format!("{}.images", self.group))
    }

    /// Opens the store in use, and removes those that were left. Only a store that `is_shadow` of one that cannot be
    /// written may have symbolic links; programs before format 6 left some in restored graphs.
    pub(crate) fn open(&self, is_shadow: bool) -> Result<Arc<dyn OrderedStore>, StoreError> {
        let failed = |source: io::Error| StoreError::Failed {
            path: self.groups.clone(),
            detail: source.to_string(),
        };
        let current = self.current().map_err(failed)?;
        for name in stores(&self.groups, self.group).map_err(failed)? {
            if name != current {
                fs::remove_dir_all(self.groups.join(name)).map_err(failed)?;
            }
        }
        let is_new = !self.groups.join(&current).exists();
        if !is_new && !is_shadow {
            retrograph_graph::kv::own_files(&self.groups.join(&current)).map_err(failed)?;
        }
        let open = |name: &str| RocksStore::open(&self.groups.join(name), &self.options);
        let mut name = current.clone();
        let store = loop {
            match open(&name) {
                // Views may still read one that was here before this member let the graph go.
                Err(StoreError::Locked { .. }) if is_new => {
                    let number = number(&name, self.group).unwrap_or_default();
                    name = format!("{}.{}", self.group, number + 1);
                }
                opened => break opened?,
            }
        };
        if name != current {
            write_durably(&self.groups, &self.pointer(), name.as_bytes()).map_err(failed)?;
        }
        Ok(Arc::new(store))
    }

    /// Moves the files of an image here, and opens them as a store that is not in use yet.
    pub(crate) fn move_in(&self, image: &Path) -> io::Result<(String, Arc<dyn OrderedStore>)> {
        let name = self.next_name()?;
        let path = self.groups.join(&name);
        fs::rename(image, &path)?;
        File::open(&self.groups)?.sync_all()?;
        let store = RocksStore::open(&path, &self.options).map_err(io::Error::other)?;
        Ok((name, Arc::new(store)))
    }

    /// Has a store be the one in use from now on, durably. The one before goes when nobody reads it any more.
    pub(crate) fn use_store(&self, name: &str, before: &Arc<dyn OrderedStore>) -> io::Result<()> {
        let old = self.groups.join(self.current()?);
        write_durably(&self.groups, &self.pointer(), name.as_bytes())?;
        self.left.lock().push((Arc::downgrade(before), old));
        Ok(())
    }

    /// Makes a copy of a store, and has that be the one in use from now on. The store itself goes when the group is opened next.
    pub(crate) fn use_copy_of(&self, store: &Arc<dyn OrderedStore>) -> Result<(), StoreError> {
        let failed = |source: io::Error| StoreError::Failed {
            path: self.groups.clone(),
            detail: source.to_string(),
        };
        let name = self.next_name().map_err(failed)?;
        store.checkpoint(&self.groups.join(&name))?;
        self.use_store(&name, store).map_err(failed)
    }

    /// A name that no store of the group has.
    fn next_name(&self) -> io::Result<String> {
        let numbers = stores(&self.groups, self.group)?;
        let numbers = numbers.iter().filter_map(|name| number(name, self.group));
        Ok(format!(
            "{}.{}",
            self.group,
            numbers.max().unwrap_or_default() + 1
        ))
    }

    /// Whether a store that was left or an image has files.
    pub(crate) fn has_other_files(&self) -> bool {
        !self.left.lock().is_empty() || has_files(&self.images())
    }

    /// Removes stores that nobody reads any more.
    pub(crate) fn clean(&self) {
        self.left.lock().retain(|(store, path)| {
            // What cannot be removed now is removed when the group is opened next.
            store.strong_count() > 0 || fs::remove_dir_all(path).is_err()
        });
    }
}

/// Whether there is a file anywhere below a folder.
pub(crate) fn has_files(folder: &Path) -> bool {
    let mut paths = fs::read_dir(folder)
        .into_iter()
        .flatten()
        .flatten()
        .map(|it| it.path());
    paths.any(|path| path.is_file() || has_files(&path))
}

/// The names of everything that belongs to a group.
pub(crate) fn files(groups: &Path, group: GroupId) -> io::Result<Vec<String>> {
    let entries = match fs::read_dir(groups) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        entries => entries?,
    };
    let group = group.to_string();
    let mut files = Vec::new();
    for entry in entries {
        let name = entry?.file_name().to_string_lossy().into_owned();
        if name.split('.').next() == Some(&group) {
            files.push(name);
        }
    }
    Ok(files)
}

/// The folders of stores of a group.
fn stores(groups: &Path, group: GroupId) -> io::Result<Vec<String>> {
    let mut files = files(groups, group)?;
    files.retain(|name| number(name, group).is_some());
    Ok(files)
}

/// Which store of the group has a name, if one has; the first is 0.
fn number(name: &str, group: GroupId) -> Option<u64> {
    let rest = name.strip_prefix(&group.to_string())?;
    match rest.strip_prefix('.') {
        None => rest.is_empty().then_some(0),
        Some(number) => number.parse().ok(),
    }
}

#[cfg(test)]
mod tests {
    use retrograph_graph::kv::{Family, WriteBatch};

    use super::*;

    fn has(store: &Arc<dyn OrderedStore>, key: &[u8]) -> bool {
        store.get(Family::Meta, key).unwrap().is_some()
    }

    #[test]
    fn a_new_store_does_not_wait_for_readers_of_one_that_was_removed() {
        let directory = tempfile::tempdir().unwrap();
        let place = || {
            let groups = directory.path().to_owned();
            Place::new(groups, GroupId(1), RocksOptions::default())
        };
        let mut batch = WriteBatch::default();
        batch.put(Family::Meta, b"k", b"v");
        let read = place().open(false).unwrap();
        read.write(batch.clone()).unwrap();
        fs::rename(directory.path().join("1"), directory.path().join("gone")).unwrap();
        let new = place().open(false).unwrap();
        assert!(!has(&new, b"k"));
        new.write(batch).unwrap();
        drop(new);
        drop(read);
        assert!(
            has(&place().open(false).unwrap(), b"k"),
            "it is the one that is used"
        );
    }

    #[test]
    fn an_installed_store_is_the_one_that_is_opened_next() {
        let directory = tempfile::tempdir().unwrap();
        let place = || {
            let groups = directory.path().to_owned();
            Place::new(groups, GroupId(1), RocksOptions::default())
        };
        fs::create_dir(directory.path().join("10")).unwrap();
        let first = place();
        let old = first.open(false).unwrap();
        let mut batch = WriteBatch::default();
        batch.put(Family::Meta, b"k", b"v");
        old.write(batch).unwrap();
        let image = directory.path().join("image");
        drop(old.checkpoint(&image).unwrap());
        let (name, new) = first.move_in(&image).unwrap();
        first.use_store(&name, &old).unwrap();
        first.clean();
        assert!(has(&old, b"k"), "it is still read");
        drop(old);
        first.clean();
        assert!(!directory.path().join("1").exists());
        drop(new);
        assert!(has(&place().open(false).unwrap(), b"k"));
        assert!(
            directory.path().join("10").exists(),
            "it is another group's"
        );
    }
}
