//! Who needs which cold file, kept in the object store itself so that it holds across members, forks and clusters.
//!
//! ```text
//! holders/<graph>-<incarnation>/<leaves>-<root>-<random>-<timeline>-<group>-<time>   the files that a graph needs, as JSON
//! trash/<due>-<random>                                                               the files that a graph has let go of
//! ```
//!
//! A graph writes its list before the log names a new file, and removes its older lists afterwards. A file that it no longer
//! needs goes to the trash. Once that is due, the file is deleted unless some list names it.

use std::collections::BTreeSet;
use std::sync::Arc;

use retrograph_graph::Graph;
use retrograph_graph::clock::{Clock as _, MachineClock};
use retrograph_graph::cold::{ColdError, ColdFile};
use retrograph_graph::ids::SystemTime;
use retrograph_objects::Objects;
use retrograph_server::Holder;

use super::mover::TierError;
use super::store::ColdStore;

pub(super) const HOLDERS: &str = "holders";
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

/// The object stores in which a graph has files.
pub(super) fn stores_of(graph: &Graph) -> BTreeSet<Arc<str>> {
    graph
        .tiers()
        .in_stores()
        .map(|file| Arc::clone(&file.store))
        .collect()
}

pub(super) fn names_in(objects: &Objects, folder: &str) -> Result<Vec<String>, TierError> {
    Ok(objects
        .list(folder)?
        .into_iter()
        .map(|object| object.name)
        .collect())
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

/// The names in some lists. A list that has been removed adds none.
pub(super) fn read_lists(objects: &Objects, lists: &[String]) -> Result<Names, TierError> {
    let mut names = Names::new();
    for list in lists {
        names.extend(read_list(objects, list)?.unwrap_or_default());
    }
    Ok(names)
}

/// The parts of the name of a list, without its folders.
fn parts_of(list: &str) -> impl Iterator<Item = &str> {
    list.rsplit('/').next().unwrap_or_default().split('-')
}

/// Whether a list was written at a state that this graph has had. Two plain copies of a graph share their folder, but not that.
fn is_own(graph: &Graph, list: &str, leaves_max: u64) -> bool {
    let mut parts = parts_of(list);
    let leaves = parts
        .next()
        .and_then(|leaves| leaves.parse().ok())
        .filter(|leaves| *leaves <= leaves_max);
    let root = leaves.and_then(|leaves| graph.ledger().root(leaves).ok());
    root.is_some_and(|root| parts.next() == Some(&root.to_string()))
}

/// The timeline and the group of the graph that wrote a list, and when it did. Releases before format 11 did not say.
pub(super) fn writer_of(list: &str) -> Option<(&str, u64, SystemTime)> {
    let mut parts = parts_of(list).skip(3);
    Some((
        parts.next()?,
        parts.next()?.parse().ok()?,
        SystemTime(parts.next()?.parse().ok()?),
    ))
}

/// When the files in a list of the trash are due.
pub(super) fn due_of(list: &str) -> Option<SystemTime> {
    parts_of(list).next()?.parse().ok().map(SystemTime)
}

/// Writes the list of a graph in one store: its files there, and some that it is about to record. Returns the name of the list.
pub(super) fn hold(
    objects: &Objects,
    holder: &Holder,
    coming: &[&ColdFile],
) -> Result<String, TierError> {
    let Holder {
        graph,
        timeline,
        group,
    } = holder;
    // The head is taken first, so that a list is never older than its name says.
    let ((leaves, root), tiers) = (graph.ledger_root(), graph.tiers());
    let files = tiers
        .files
        .iter()
        .map(Arc::as_ref)
        .chain(coming.iter().copied());
    let names = files
        .filter(|file| *file.store == *objects.url())
        .map(|file| file.name.to_string());
    let (folder, now) = (folder_of(graph), MachineClock.now().0);
    let list = format!(
        "{HOLDERS}/{folder}/{leaves:020}-{root}-{}-{timeline}-{group}-{now}",
        unique()
    );
    write_list(objects, &list, &names.collect())?;
    Ok(list)
}

/// Removes some lists, and puts the files that they name or that lie in their folders into the trash, except for the `needed` ones.
pub(super) fn release(
    objects: &Objects,
    lists: &[String],
    folders: &[&str],
    needed: &Names,
    due: SystemTime,
) -> Result<(), TierError> {
    let mut released = read_lists(objects, lists)?;
    for folder in folders {
        released.extend(names_in(objects, folder)?);
    }
    released.retain(|name| !needed.contains(name));
    if !released.is_empty() {
        write_list(
            objects,
            &format!("{TRASH}/{:020}-{}", due.0, unique()),
            &released,
        )?;
    }
    Ok(objects.delete(lists)?)
}

impl ColdStore {
    /// Renews the lists of a graph, puts what it no longer needs into the trash for a time, and empties the trash that is due.
    /// Files that an interrupted move has left behind go the same way. No move of the graph may be under way.
    ///
    /// # Errors
    /// A store cannot be read or written.
    pub fn tidy(&self, holder: &Holder) -> Result<(), TierError> {
        let (leaves, _) = holder.graph.ledger_root();
        let stores = stores_of(&holder.graph)
            .into_iter()
            .map(|url| self.used(&url, &holder.graph.tiers().files));
        let stores = stores.collect::<Result<Vec<_>, _>>()?;
        // Two URLs can name the same place, so each store is judged by all lists and names.
        let new = stores.iter().map(|objects| hold(objects, holder, &[]));
        let new = new.collect::<Result<Vec<_>, _>>()?;
        for objects in &stores {
            let mut older = own_lists(objects, &holder.graph, leaves)?;
            older.retain(|list| !new.contains(list));
            self.release_own(objects, &holder.graph, &older)?;
            empty_trash(objects)?;
        }
        Ok(())
    }

    /// Lets go of all that a graph had in a store in which it has no file any more. No move of the graph may be under way.
    ///
    /// # Errors
    /// The store cannot be read or written.
    pub fn leave(&self, graph: &Graph, objects: &Objects) -> Result<(), TierError> {
        let lists = own_lists(objects, graph, graph.ledger_root().0)?;
        // If a list names a present file, the graph still uses the store, perhaps by another URL.
        match lists.is_empty() || !read_lists(objects, &lists)?.is_disjoint(&names_of(graph)) {
            true => Ok(()),
            false => self.release_own(objects, graph, &lists),
        }
    }

    fn release_own(
        &self,
        objects: &Objects,
        graph: &Graph,
        lists: &[String],
    ) -> Result<(), TierError> {
        let due = self.due_after(MachineClock.now());
        release(objects, lists, &[&folder_of(graph)], &names_of(graph), due)
    }
}

fn names_of(graph: &Graph) -> Names {
    graph
        .tiers()
        .files
        .iter()
        .map(|file| file.name.to_string())
        .collect()
}

fn own_lists(objects: &Objects, graph: &Graph, leaves_max: u64) -> Result<Vec<String>, TierError> {
    let mut lists = names_in(objects, &format!("{HOLDERS}/{}", folder_of(graph)))?;
    lists.retain(|list| is_own(graph, list, leaves_max));
    Ok(lists)
}

/// The files that any list names; none if a list was replaced meanwhile, because the listing may lack its successor.
pub(super) fn needed_files(objects: &Objects) -> Result<Option<Names>, TierError> {
    let mut needed = Names::new();
    for list in names_in(objects, HOLDERS)? {
        let Some(names) = read_list(objects, &list)? else {
            return Ok(None);
        };
        needed.extend(names);
    }
    Ok(Some(needed))
}

pub(super) fn empty_trash(objects: &Objects) -> Result<(), TierError> {
    let mut due = names_in(objects, TRASH)?;
    due.retain(|list| due_of(list).is_some_and(|due| due <= MachineClock.now()));
    let unwanted = read_lists(objects, &due)?;
    let Some(needed) = (!due.is_empty())
        .then(|| needed_files(objects))
        .transpose()?
        .flatten()
    else {
        return Ok(());
    };
    let is_cold_file = |name: &&String| name.trim_end_matches(".enc").ends_with(".parquet");
    objects.delete(&Vec::from_iter(
        unwanted.difference(&needed).filter(is_cold_file).cloned(),
    ))?;
    Ok(objects.delete(&due)?)
}
