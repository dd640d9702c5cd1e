//! Who needs which cold file, kept in the object store itself so that it holds across members, forks and clusters.
//!
//! ```text
//! holders/<graph>-<incarnation>/<leaves>-<root>-<random>   the names of the files that a graph needs, as JSON
//! trash/<due>-<random>                                     the names of files that a graph has let go of
//! ```
//!
//! A graph writes its list before the log names a new file, and removes its older lists afterwards. A file that it no longer
//! needs goes to the trash. Once that is due, the file is deleted unless some list names it.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use retrograph_graph::Graph;
use retrograph_graph::clock::{Clock as _, MachineClock};
use retrograph_graph::cold::{ColdError, ColdFile};
use retrograph_objects::Objects;

use super::mover::TierError;
use super::store::ColdStore;

const HOLDERS: &str = "holders";
pub(super) const TRASH: &str = "trash";

pub(super) type Names = BTreeSet<String>;

/// The folder in which one incarnation of a graph writes its files.
pub(super) fn folder_of(graph: &Graph) -> String {
    let identity = graph.identity();
    identity.map_or_else(String::new, |identity| {
        format!("{}-{}", hex::encode(identity.graph), identity.incarnation)
    })
}

/// The end of a name that nothing else has.
pub(super) fn unique() -> String {
    hex::encode(rand::random::<[u8; 8]>())
}

/// The names of some files, by store.
pub(super) fn by_store<'f>(files: impl Iterator<Item = &'f ColdFile>) -> BTreeMap<Arc<str>, Names> {
    let mut all = BTreeMap::<_, Names>::new();
    for file in files {
        all.entry(Arc::clone(&file.store))
            .or_default()
            .insert(file.name.to_string());
    }
    all
}

pub(super) fn write_list(objects: &Objects, name: &str, names: &Names) -> Result<(), TierError> {
    let text = serde_json::Value::from_iter(names.iter().map(String::as_str)).to_string();
    objects.create(name, text.into_bytes())?;
    Ok(())
}

/// The names in a list; none if the list has been removed.
pub(super) fn read_list(objects: &Objects, name: &str) -> Result<Option<Names>, TierError> {
    let read = |object: retrograph_objects::Object| {
        serde_json::from_slice(&object.bytes).map_err(|error| ColdError::Damaged {
            file: objects.url_of(name),
            problem: format!("is not a list of names: {error}"),
        })
    };
    Ok(objects.get(name, None)?.map(read).transpose()?)
}

/// Whether a list was written at a state that this graph has had. Two copies of one backup share their folder, but not that.
fn is_own(graph: &Graph, list: &str, leaves_max: u64) -> bool {
    let mut parts = list.rsplit('/').next().unwrap_or_default().split('-');
    let leaves = parts
        .next()
        .and_then(|leaves| leaves.parse().ok())
        .filter(|leaves| *leaves <= leaves_max);
    let root = leaves.and_then(|leaves| graph.ledger().root(leaves).ok());
    root.is_some_and(|root| parts.next() == Some(&root.to_string()))
}

impl ColdStore {
    /// Writes the lists of a graph: its files, and some that it is about to record. Returns the lists with their stores.
    pub(super) fn hold(&self, graph: &Graph, coming: &[ColdFile]) -> Result<Vec<Held>, TierError> {
        // The head is taken first, so that a list is never older than its name says.
        let (leaves, root) = graph.ledger_root();
        let (tiers, mut held) = (graph.tiers(), Vec::new());
        for (store, names) in by_store(tiers.files.iter().map(Arc::as_ref).chain(coming)) {
            let objects = self.objects(&store, true)?;
            let list = format!(
                "{HOLDERS}/{}/{leaves:020}-{root}-{}",
                folder_of(graph),
                unique()
            );
            write_list(&objects, &list, &names)?;
            held.push(Held {
                objects,
                list,
                leaves,
                names,
            });
        }
        Ok(held)
    }

    /// Renews the lists of a graph, puts what it no longer needs into the trash for a time, and empties the trash that is due.
    /// Files that an interrupted move has left behind go the same way. No move of the graph may be under way.
    ///
    /// # Errors
    /// A store cannot be read or written.
    pub fn tidy(&self, graph: &Graph, delete_after: Duration) -> Result<(), TierError> {
        let held = self.hold(graph, &[])?;
        // Two URLs can name the same place, so each store is judged by all lists and names.
        let names = Names::from_iter(held.iter().flat_map(|held| held.names.iter().cloned()));
        let is_new = |list: &String| held.iter().any(|held| held.list == *list);
        for &Held {
            ref objects,
            leaves,
            ..
        } in &held
        {
            let names_in = |folder: &str| {
                Ok::<_, TierError>(objects.list(folder)?.into_iter().map(|object| object.name))
            };
            let mut older = Vec::from_iter(names_in(&format!("{HOLDERS}/{}", folder_of(graph)))?);
            older.retain(|other| !is_new(other) && is_own(graph, other, leaves));
            let mut released = Names::from_iter(names_in(&folder_of(graph))?);
            for other in &older {
                released.extend(read_list(objects, other)?.unwrap_or_default());
            }
            released.retain(|name| !names.contains(name));
            if !released.is_empty() {
                let due = MachineClock
                    .now()
                    .0
                    .saturating_add(delete_after.as_micros().try_into().unwrap_or(i64::MAX));
                write_list(
                    objects,
                    &format!("{TRASH}/{due:020}-{}", unique()),
                    &released,
                )?;
            }
            objects.delete(&older)?;
            empty_trash(objects)?;
        }
        Ok(())
    }

    /// See [`ColdTier::adopt`](retrograph_server::ColdTier::adopt).
    pub(super) fn adopt_files(&self, graph: &Graph, copies: &Path) -> Result<(), TierError> {
        self.hold(graph, &[])?;
        for file in &graph.tiers().files {
            let objects = self.objects(&file.store, true)?;
            let copy = copies.join(file.copy_name());
            // What can be repaired is read in full. A fork has no copies, and must not wait for that.
            let is_there = match copy.exists().then(|| self.read_back(file, &mut |_| ())) {
                Some(Err(ColdError::Damaged { .. })) => false,
                Some(read) => read.map(|()| true)?,
                None => objects.size(&file.name)? == Some(file.bytes),
            };
            if is_there {
                continue;
            }
            let problem = |problem: String| ColdError::Damaged {
                file: file.url(),
                problem,
            };
            let bytes = fs::read(&copy).map_err(|error| {
                problem(format!(
                    "is missing, and {} cannot be read: {error}",
                    copy.display()
                ))
            })?;
            super::store::check_hash(file, &bytes)?;
            objects.delete(&[file.name.to_string()])?;
            objects.create(&file.name, bytes)?;
            self.read_back(file, &mut |_| ())?;
        }
        Ok(())
    }
}

/// The list of a graph in one store.
pub(super) struct Held {
    objects: Objects,
    list: String,
    /// The size of the ledger when it was written.
    leaves: u64,
    names: Names,
}

pub(super) fn empty_trash(objects: &Objects) -> Result<(), TierError> {
    let now = format!("{TRASH}/{:020}.", MachineClock.now().0);
    let due = Vec::from_iter(
        objects
            .list(TRASH)?
            .into_iter()
            .map(|object| object.name)
            .filter(|name| *name < now),
    );
    let mut unwanted = Names::new();
    for list in &due {
        unwanted.extend(read_list(objects, list)?.unwrap_or_default());
    }
    if due.is_empty() {
        return Ok(());
    }
    for list in objects.list(HOLDERS)? {
        // A list that has just been replaced has a successor that this listing may lack.
        let Some(needed) = read_list(objects, &list.name)? else {
            return Ok(());
        };
        unwanted.retain(|name| !needed.contains(name));
    }
    unwanted.retain(|name| name.ends_with(".parquet"));
    objects.delete(&Vec::from_iter(unwanted))?;
    Ok(objects.delete(&due)?)
}
