//! Index pages: which nodes have a value, found by the hash of its key bytes.

use std::hash::BuildHasher;
use std::hint::black_box;
use std::ops::Range;
use std::slice;
use std::sync::Arc;

use foldhash::fast::FixedState;
use hashbrown::HashTable;
use smallvec::SmallVec;

use crate::ids::NodeId;
use crate::page_cache::arrays::ids::{Ids, Life};
use crate::page_cache::delta::Delta;
use crate::page_cache::directory::{Absorb, Page};
use crate::prefetch::prefetch;
use crate::store::key_list::{KeyList, partition};
use crate::store::rows::Key;

/// A node that got or lost a value.
#[derive(Clone, Debug)]
pub(crate) struct IndexChange {
    pub key: Key,
    pub node: NodeId,
    pub is_there: bool,
}

/// The longest key that an entry holds itself: those of all numbers, and of short strings.
const SHORT_KEY_BYTES: usize = 14;

/// About as many as a batch has rows.
const CHANGES_MAX: usize = 1_024;

/// A value and its nodes.
#[derive(Clone)]
enum Entry {
    /// A short key with its length, and the one node that has it: a look-up waits for memory once.
    Single([u8; SHORT_KEY_BYTES], u8, NodeId),
    /// Where the key lies, and the nodes: the processor fetches both at once.
    Listed { key: Range<u32>, nodes: Range<u32> },
}

impl Entry {
    fn key<'a>(&'a self, keys: &'a [u8]) -> &'a [u8] {
        match self {
            Self::Single(key, length, _) => &key[..usize::from(*length)],
            Self::Listed { key, .. } => &keys[wide(key)],
        }
    }
}

/// A key as an entry holds it, if it is short.
fn short_key(key: &[u8]) -> Option<([u8; SHORT_KEY_BYTES], u8)> {
    let mut short = [0; SHORT_KEY_BYTES];
    short.get_mut(..key.len())?.copy_from_slice(key);
    Some((short, key.len() as u8))
}

fn narrow(start: usize, length: usize) -> Option<Range<u32>> {
    Some(start.try_into().ok()?..(start + length).try_into().ok()?)
}

const fn wide(range: &Range<u32>) -> Range<usize> {
    range.start as usize..range.end as usize
}

/// The nodes of an index by value.
#[derive(Default)]
pub(crate) struct IndexPage {
    values: HashTable<Entry>,
    /// The key bytes of listed values, one after another.
    keys: Box<[u8]>,
    /// Ascending within a value.
    nodes: Ids,
    lives: Option<Box<[Life]>>,
    rows: usize,
    /// By the hash of the key.
    delta: Arc<Delta<IndexChange>>,
}

/// The hash of the key bytes of a value; the place of its changes.
pub(crate) fn hash(key: &[u8]) -> u64 {
    FixedState::with_seed(0).hash_one(key)
}

impl Page for IndexPage {
    type Change = IndexChange;

    const HAS_MANY_PLACES: bool = true;

    fn delta(&self) -> &Arc<Delta<IndexChange>> {
        &self.delta
    }

    fn bytes(&self) -> usize {
        self.values.allocation_size()
            + self.keys.len()
            + self.nodes.bytes()
            + self
                .lives
                .as_ref()
                .map_or(0, |lives| size_of_val::<[Life]>(lives))
    }

    fn rows(&self) -> usize {
        self.rows
    }
}

impl Absorb for IndexPage {
    fn absorb(&self, version: u64, delta: Arc<Delta<Self::Change>>) -> Option<Self> {
        let mut changes: Vec<_> = self.delta.all(version).collect();
        changes.sort_by_key(|(hash, change)| (*hash, &change.key));
        let by_value = || changes.chunk_by(|one, next| one.1.key == next.1.key);
        // What has not changed is not hashed again.
        let mut values = self.values.clone();
        for (hash, change) in by_value().map(|changes| changes[0]) {
            if let Ok(found) =
                values.find_entry(hash, |entry| *entry.key(&self.keys) == *change.key)
            {
                found.remove();
            }
        }
        let mut lists = Lists::default();
        for entry in &mut values {
            match entry {
                Entry::Single(..) => lists.rows += 1,
                Entry::Listed { key, nodes } => {
                    let nodes = wide(nodes).map(|at| self.nodes.get(at));
                    *entry = lists.entry(&self.keys[wide(key)], nodes, false)?;
                }
            }
        }
        let mut nodes = Vec::new();
        for changes in by_value() {
            let (hash, key) = (changes[0].0, &changes[0].1.key);
            let changes = changes.iter().rev().map(|(_, change)| *change);
            merge(self.base(key, hash, NodeId(0), version), changes, |node| {
                nodes.push(node.0);
                true
            });
            if !nodes.is_empty() {
                let entry = lists.entry(key, nodes.drain(..), false)?;
                values.insert_unique(hash, entry, |entry| lists.hash(entry));
            }
        }
        values.shrink_to_fit(|entry| lists.hash(entry));
        Some(lists.into_page(values, delta))
    }
}

/// What the entries of a page to be point to.
#[derive(Default)]
struct Lists {
    keys: Vec<u8>,
    nodes: Vec<u64>,
    /// The nodes of all entries, the single ones too.
    rows: usize,
}

impl Lists {
    /// The entry of a value with some nodes; `None` if there is too much for the offsets.
    fn entry(
        &mut self,
        key: &[u8],
        mut nodes: impl ExactSizeIterator<Item = u64>,
        is_interval: bool,
    ) -> Option<Entry> {
        self.rows += nodes.len();
        if nodes.len() == 1
            && !is_interval
            && let Some((key, length)) = short_key(key)
        {
            return Some(Entry::Single(key, length, NodeId(nodes.next()?)));
        }
        let entry = Entry::Listed {
            key: narrow(self.keys.len(), key.len())?,
            nodes: narrow(self.nodes.len(), nodes.len())?,
        };
        self.keys.extend_from_slice(key);
        self.nodes.extend(nodes);
        Some(entry)
    }

    fn hash(&self, entry: &Entry) -> u64 {
        hash(entry.key(&self.keys))
    }

    fn into_page(self, values: HashTable<Entry>, delta: Arc<Delta<IndexChange>>) -> IndexPage {
        IndexPage {
            values,
            keys: self.keys.into(),
            nodes: Ids::new(&self.nodes),
            lives: None,
            rows: self.rows,
            delta,
        }
    }
}

/// The rows of a page to be.
#[derive(Default)]
pub(crate) struct IndexRows {
    rows: Vec<(Key, u64, Life)>,
}

impl IndexRows {
    pub fn push(&mut self, key: &[u8], node: NodeId, life: Life) {
        self.rows.push((Key::from(key), node.0, life));
    }

    /// `None` if the keys are too many for the page's offsets.
    pub fn finish(
        mut self,
        is_interval: bool,
        delta: Arc<Delta<IndexChange>>,
    ) -> Option<IndexPage> {
        // They come in long runs, which this sort merges.
        self.rows.sort();
        self.rows.dedup_by(|next, before| {
            next.0 == before.0 && next.1 == before.1 && next.2.from == before.2.from
        });
        let of_values = || self.rows.chunk_by(|one, next| one.0 == next.0);
        let mut values = HashTable::with_capacity(of_values().count());
        let mut lists = Lists::default();
        for rows in of_values() {
            let (key, nodes) = (&rows[0].0, rows.iter().map(|(_, node, _)| *node));
            let entry = lists.entry(key, nodes, is_interval)?;
            values.insert_unique(hash(key), entry, |entry| lists.hash(entry));
        }
        Some(IndexPage {
            lives: is_interval.then(|| self.rows.iter().map(|(_, _, life)| *life).collect()),
            ..lists.into_page(values, delta)
        })
    }
}

impl IndexPage {
    fn entry(&self, key: &[u8], hash: u64) -> Option<&Entry> {
        // The table waits for its tags before it looks at an entry, which mostly lies in the first bucket of its hash or near it.
        let first = hash as usize & (self.values.num_buckets() - 1);
        if let Some(near) = self.values.get_bucket(first) {
            prefetch(slice::from_ref(near), 0);
        }
        let short = short_key(key);
        self.values.find(hash, |entry| match entry {
            Entry::Single(own, length, _) => short == Some((*own, *length)),
            listed => listed.key(&self.keys) == key,
        })
    }

    /// Reads the entries of some values, to no end but that the processor has them afterwards: it waits for all at once.
    pub fn fetch(&self, keys: &KeyList) {
        let hashes: SmallVec<u64, 64> = (0..keys.len()).map(|at| hash(keys.get(at))).collect();
        for hash in hashes {
            let entry = self.values.find(hash, |_| true);
            black_box(matches!(entry, Some(Entry::Single(..))));
        }
    }

    /// Whether a value has more changes than each batch of a seek should sort.
    pub fn has_changed_much(&self, key: &[u8]) -> bool {
        self.delta.len() as usize > CHANGES_MAX
            && self.delta.of_place(hash(key)).nth(CHANGES_MAX).is_some()
    }

    /// Visits the nodes of a value, ascending, until `visit` returns false.
    pub fn find(&self, key: &[u8], version: u64, visit: impl FnMut(NodeId) -> bool) {
        self.find_from(key, NodeId(0), version, visit);
    }

    /// The same from a node on.
    pub fn find_from(
        &self,
        key: &[u8],
        first: NodeId,
        version: u64,
        mut visit: impl FnMut(NodeId) -> bool,
    ) {
        let hash = hash(key);
        let mut base = self.base(key, hash, first, version);
        if !self.delta.touches(hash) {
            base.all(&mut visit);
            return;
        }
        let changes = self.delta.changes(hash, version);
        merge(
            base,
            changes.filter(|change| change.node >= first && change.key.as_slice() == key),
            visit,
        );
    }

    /// The nodes of a value from one on, without the changes.
    #[inline]
    fn base(
        &self,
        key: &[u8],
        hash: u64,
        first: NodeId,
        version: u64,
    ) -> impl Iterator<Item = NodeId> {
        let (range, single) = match self.entry(key, hash) {
            Some(Entry::Single(_, _, node)) => (0..0, Some(*node).filter(|node| *node >= first)),
            Some(Entry::Listed { nodes, .. }) => (wide(nodes), None),
            None => (0..0, None),
        };
        let before = match first {
            NodeId(0) => 0,
            NodeId(first) => partition(range.len(), |at| self.nodes.get(range.start + at) < first),
        };
        (range.start + before..range.end)
            .filter(move |at| {
                self.lives
                    .as_ref()
                    .is_none_or(|lives| lives[*at].holds(version))
            })
            .map(|at| NodeId(self.nodes.get(at)))
            .chain(single)
    }
}

/// Visits what some changes, the newest first, make of ascending nodes, until `visit` returns false.
fn merge<'c>(
    base: impl Iterator<Item = NodeId>,
    changes: impl Iterator<Item = &'c IndexChange>,
    mut visit: impl FnMut(NodeId) -> bool,
) {
    let mut changed: SmallVec<(NodeId, bool), 8> = changes
        .map(|change| (change.node, change.is_there))
        .collect();
    changed.sort_by_key(|(node, _)| *node);
    changed.dedup_by_key(|(node, _)| *node);
    let mut changed = changed.into_iter().peekable();
    for node in base {
        while let Some((before, is_there)) = changed.next_if(|(before, _)| *before < node) {
            if is_there && !visit(before) {
                return;
            }
        }
        let now = changed.next_if(|(same, _)| *same == node);
        if now.is_none_or(|(_, is_there)| is_there) && !visit(node) {
            return;
        }
    }
    for (node, is_there) in changed {
        if is_there && !visit(node) {
            return;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn find(page: &IndexPage, key: &[u8], version: u64) -> Vec<u64> {
        let mut found = Vec::new();
        page.find(key, version, |node| {
            found.push(node.0);
            true
        });
        for first in 0..10 {
            let mut later = found.iter().filter(|node| **node >= first);
            page.find_from(key, NodeId(first), version, |node| {
                assert_eq!(Some(&node.0), later.next());
                true
            });
            assert_eq!(later.next(), None);
        }
        found
    }

    #[test]
    fn values_are_found_with_their_changes() {
        let forever = Life { from: 0, to: 9 };
        let mut rows = IndexRows::default();
        for (key, node) in [("b", 5), ("a", 1), ("b", 3), ("longer", 7)] {
            rows.push(key.as_bytes(), NodeId(node), forever);
        }
        let page = rows.finish(false, Arc::default()).unwrap();
        for (key, node, version, is_there) in [
            ("b", 3, 4, false),
            ("new", 8, 5, true),
            ("b", 4, 5, true),
            ("b", 3, 6, true),
        ] {
            let change = IndexChange {
                key: Key::from(key.as_bytes()),
                node: NodeId(node),
                is_there,
            };
            page.delta.append(hash(key.as_bytes()), version, change);
        }
        assert_eq!(find(&page, b"a", 3), [1]);
        assert_eq!(find(&page, b"b", 3), [3, 5]);
        assert_eq!(find(&page, b"b", 4), [5]);
        assert_eq!(find(&page, b"b", 5), [4, 5]);
        assert_eq!(find(&page, b"b", 6), [3, 4, 5]);
        assert!(find(&page, b"new", 4).is_empty());
        assert_eq!(find(&page, b"new", 5), [8]);
        assert_eq!(find(&page, b"longer", 1), [7]);
        assert!(find(&page, b"", 1).is_empty());
    }

    #[test]
    fn keys_of_any_length_keep_their_nodes_in_the_next_page() {
        let mut page = IndexPage::default();
        let keys = || {
            (0..2 * SHORT_KEY_BYTES).map(|length| (Key::from(vec![0; length]), 10 * length as u64))
        };
        for (node, is_there, left) in [
            (2, true, &[2][..]),
            (1, true, &[1, 2]),
            (2, false, &[1]),
            (1, false, &[]),
        ] {
            for (key, first) in keys() {
                let node = NodeId(first + node);
                page.delta.append(
                    hash(&key),
                    1,
                    IndexChange {
                        key,
                        node,
                        is_there,
                    },
                );
            }
            page = page.absorb(1, Arc::default()).unwrap();
            for (key, first) in keys() {
                let left: Vec<_> = left.iter().map(|node| first + node).collect();
                assert_eq!(find(&page, &key, 1), left);
            }
        }
    }

    #[test]
    fn rows_of_an_interval_have_lives() {
        let mut rows = IndexRows::default();
        for (node, from, to) in [(1, 1, 4), (2, 4, 9), (2, 4, 7)] {
            rows.push(b"k", NodeId(node), Life { from, to });
        }
        let page = rows.finish(true, Arc::default()).unwrap();
        assert!(find(&page, b"k", 0).is_empty());
        assert_eq!(find(&page, b"k", 3), [1]);
        assert_eq!(find(&page, b"k", 5), [2]);
    }
}
