//! Redaction, which removes values from all versions of some elements and leaves every proof valid.
//!
//! ```text
//! Order ──plan──▶ entry of the log ──apply──▶ markers in the rows ──scrub──▶ no value and no salt in any file
//!        leader                     each member                      each member
//! ```
//!
//! A redaction is a commit without effects, followed by a leaf that binds its [record](record). Each removed value leaves a
//! [marker](marker), which reads as null. The record has the salted hash of the value, so the root of the commit that wrote it
//! can still be computed. The [scrub](scrub) then destroys the [salt](salts), without which no guess can be tested against
//! that hash.
//!
//! Applying a redaction rewrites only hot rows. Cold rows are [redacted as they are read](cold) until their files are replaced.

mod cold;
pub(crate) mod marker;
mod order;
mod plan;
mod record;
pub(crate) mod salts;
mod scrub;
mod suppression;

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use parking_lot::RwLock;

pub(crate) use self::cold::ColdFilter;
pub use self::order::{Extent, Order, Subject};
use self::record::Replacement;
pub use self::record::{ErasedOpenings, Redaction};
use self::suppression::Suppressions;
pub use self::suppression::{REFUSES_ERASED, SUPPRESSED};
use crate::error::GraphError;
use crate::graph::Graph;
use crate::ids::{ElementId, KeyId, Version};
use crate::log::replica::Replica;
use crate::read::place;
use crate::store::blocks::Space;
use crate::store::encoding::varint::{Reader, put_u64};
use crate::store::kv::{Family, OrderedStore, WriteBatch};
use crate::store::rows::closed::version_in;
use crate::store::rows::meta::{REDACTIONS_PREFIX, REMOVALS_KEY};
use crate::store::rows::prefix_end;

/// Identifies the past of a graph. Two views of one version show the same if these are equal, so a cache needs it in its key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct PastId {
    /// The id of the graph, and its incarnation.
    pub incarnation: ([u8; 16], u64),
    /// The version of the last redaction, or 0.
    pub redacted_at: Version,
}

/// The entries that have removed values or openings from the rows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Removals {
    /// How many there were.
    pub count: u64,
    /// The log index of the last one. Earlier entries of the log may hold what it has removed.
    pub index: u64,
}

/// The replaced hashes of one commit.
pub(crate) type Replacements = BTreeMap<(ElementId, KeyId), Replacement>;

/// All redactions of a graph, and what is derived from them.
#[derive(Default)]
pub(crate) struct Redactions {
    lists: RwLock<Lists>,
    /// Whether a row may have a marker. It is set before the first one is written.
    has_markers: AtomicBool,
    /// The version of the last redaction. It is set once no cache has what that removed.
    last: AtomicU64,
}

#[derive(Default)]
struct Lists {
    by_version: BTreeMap<Version, Arc<Redaction>>,
    by_erasure: HashMap<Arc<str>, Vec<Arc<Redaction>>>,
    /// Those that rewrite an element, in their order.
    by_element: BTreeMap<ElementId, Vec<Arc<Redaction>>>,
    by_commit: BTreeMap<Version, Arc<Replacements>>,
    /// By space: the properties that have markers.
    marked: [BTreeSet<KeyId>; 2],
    suppressions: Suppressions,
    /// The first redaction that destroys the salt keys. Later commits carry their salts.
    keyless_from: Option<Version>,
    removals: Removals,
}

impl Redactions {
    /// Reads them from a store, in place of those that are known.
    pub fn load(&self, store: &dyn OrderedStore) -> Result<(), GraphError> {
        let mut lists = Lists::default();
        each_stored(store, |redaction| {
            lists.add(Arc::new(redaction));
            Ok(())
        })?;
        if let Some(row) = store.get(Family::Meta, &REMOVALS_KEY)? {
            let mut reader = Reader::new(&row);
            lists.removals = Removals {
                count: reader.varint("removals")?,
                index: reader.varint("index of a removal")?,
            };
        }
        let last = lists.by_version.keys().next_back().copied();
        self.has_markers
            .store(!lists.by_element.is_empty(), Ordering::SeqCst);
        *self.lists.write() = lists;
        self.publish(last.unwrap_or_default());
        Ok(())
    }

    /// Adds a redaction whose rows are about to be written.
    pub fn add(&self, redaction: Arc<Redaction>) {
        let mut lists = self.lists.write();
        lists.add(redaction);
        self.has_markers
            .store(!lists.by_element.is_empty(), Ordering::SeqCst);
    }

    /// Counts the entry with a log index as one that removes something.
    pub fn count_removal(&self, index: u64, batch: &mut WriteBatch) {
        let removals = &mut self.lists.write().removals;
        (removals.count, removals.index) = (removals.count + 1, index);
        let mut row = Vec::new();
        put_u64(removals.count, &mut row);
        put_u64(index, &mut row);
        batch.put(Family::Meta, &REMOVALS_KEY, &row);
    }

    pub fn publish(&self, version: Version) {
        self.last.store(version.0, Ordering::SeqCst);
    }

    #[inline]
    pub fn last(&self) -> Version {
        Version(self.last.load(Ordering::Acquire))
    }

    #[inline]
    pub fn has_markers(&self) -> bool {
        self.has_markers.load(Ordering::Acquire)
    }

    /// Whether some element of a space has a marker for a property that `is_wanted` accepts.
    pub fn marks(&self, space: Space, is_wanted: impl FnMut(&KeyId) -> bool) -> bool {
        self.has_markers()
            && self.lists.read().marked[space as usize]
                .iter()
                .any(is_wanted)
    }

    pub fn removals(&self) -> Removals {
        self.lists.read().removals
    }

    pub fn keyless_from(&self) -> Option<Version> {
        self.lists.read().keyless_from
    }

    pub fn at(&self, version: Version) -> Option<Arc<Redaction>> {
        (self.last() >= version).then(|| self.lists.read().by_version.get(&version).cloned())?
    }

    pub fn all(&self) -> Vec<Arc<Redaction>> {
        self.lists.read().by_version.values().cloned().collect()
    }

    /// The redactions that rewrite an element, in their order.
    pub fn of_element(&self, element: ElementId) -> Vec<Arc<Redaction>> {
        let lists = self.lists.read();
        lists.by_element.get(&element).cloned().unwrap_or_default()
    }

    pub fn of_commit(&self, version: Version) -> Option<Arc<Replacements>> {
        self.has_markers()
            .then(|| self.lists.read().by_commit.get(&version).cloned())?
    }

    fn of_erasure(&self, id: &str) -> Vec<Arc<Redaction>> {
        let lists = self.lists.read();
        lists.by_erasure.get(id).cloned().unwrap_or_default()
    }
}

impl Lists {
    fn add(&mut self, redaction: Arc<Redaction>) {
        if redaction.extent.removes_values() {
            self.keyless_from.get_or_insert(redaction.version);
            for (element, keys) in &redaction.elements {
                self.marked[place(*element).0 as usize].extend(keys);
                let own = self.by_element.entry(*element).or_default();
                own.push(Arc::clone(&redaction));
            }
        }
        for ((version, element, key), replacement) in &redaction.replacements {
            let of_commit = Arc::make_mut(self.by_commit.entry(*version).or_default());
            // The root of the commit needs the first hash, and the row has to fit the last.
            of_commit
                .entry((*element, *key))
                .or_insert(*replacement)
                .after = replacement.after;
        }
        self.suppressions.add(&redaction);
        let of_erasure = self.by_erasure.entry(Arc::clone(&redaction.erasure));
        of_erasure.or_default().push(Arc::clone(&redaction));
        self.by_version.insert(redaction.version, redaction);
    }
}

/// Hands over the redactions of a store in their order.
fn each_stored(
    store: &dyn OrderedStore,
    mut each: impl FnMut(Redaction) -> Result<(), GraphError>,
) -> Result<(), GraphError> {
    let end = prefix_end(&REDACTIONS_PREFIX);
    let mut rows = store.scan(Family::Meta, &REDACTIONS_PREFIX, &end, false)?;
    while rows.valid() {
        let version = version_in(rows.key(), 1).unwrap_or_default();
        each(Redaction::decode(version, rows.value())?)?;
        rows.next();
    }
    Ok(rows.status()?)
}

impl Replica {
    /// The removals whose rows are written. It waits for an entry that is being applied.
    pub fn settled_removals(&self) -> Removals {
        let _between_entries = self.machine.lock();
        self.redactions.removals()
    }

    /// Runs a check of rows, and repeats it if it has failed while a redaction was rewriting them.
    pub fn between_removals<T, E>(&self, check: impl Fn() -> Result<T, E>) -> Result<T, E> {
        loop {
            let before = self.redactions.last();
            match check() {
                Err(_) if self.settled_last_redaction() != before => {}
                outcome => return outcome,
            }
        }
    }

    /// The version of the last redaction, after an entry that is being applied.
    pub fn settled_last_redaction(&self) -> Version {
        let _between_entries = self.machine.lock();
        self.redactions.last()
    }
}

impl Graph {
    /// Its redactions, in their order.
    #[must_use]
    pub fn redactions(&self) -> Vec<Arc<Redaction>> {
        self.replica().redactions.all()
    }

    /// The version of its last redaction, or 0.
    #[must_use]
    pub fn last_redaction(&self) -> Version {
        self.replica().redactions.last()
    }

    /// The entries so far that have removed values or openings.
    #[must_use]
    pub fn removals(&self) -> Removals {
        self.replica().settled_removals()
    }
}
