//! Sets of element ids.

use hashbrown::HashSet;
use retrograph_graph::ids::NodeId;

use crate::exec::vector::NULL_ID;

/// Ids below this are kept as bits: at most 8 MiB of them.
const DENSE_MAX: u64 = 1 << 26;

/// So many ids are hashed in about the time that making room for their bits may take.
const HASHED_MAX: u64 = 4096;

/// A set of ids: bits for the low ones, which are the usual ones since ids are granted densely, and
/// a hash set for the others.
#[derive(Clone, Debug, Default)]
pub(crate) struct IdSet {
    words: Vec<u64>,
    /// The words that are not zero, so that clearing costs what was set.
    touched: Vec<u32>,
    sparse: HashSet<u64, foldhash::fast::RandomState>,
    count: u64,
    /// Whether the low ones are hashed too, for now.
    is_hashed: bool,
}

impl IdSet {
    /// One that turns to bits only once it has many ids, as it is not used again.
    pub(crate) fn hashed_at_first() -> Self {
        Self {
            is_hashed: true,
            ..Self::default()
        }
    }

    /// Adds an id; false if it was there.
    #[inline]
    pub(crate) fn insert(&mut self, id: u64) -> bool {
        if id >= DENSE_MAX || self.is_hashed {
            return self.insert_hashed(id);
        }
        let word = (id / 64) as usize;
        if word >= self.words.len() {
            self.words.resize((word + 1).next_power_of_two(), 0);
        }
        let bit = 1 << (id % 64);
        let before = self.words[word];
        if before & bit != 0 {
            return false;
        }
        if before == 0 {
            self.touched.push(word as u32);
        }
        self.words[word] = before | bit;
        self.count += 1;
        true
    }

    fn insert_hashed(&mut self, id: u64) -> bool {
        let is_new = self.sparse.insert(id);
        self.count += u64::from(is_new);
        if self.is_hashed && self.count > HASHED_MAX {
            std::mem::take(self)
                .ids()
                .for_each(|id| _ = self.insert(id));
        }
        is_new
    }

    /// Adds the ids of nodes, but for null. Whether one is new cannot be foreseen, so nothing branches on it.
    pub(crate) fn insert_nodes(&mut self, nodes: &[NodeId]) {
        let bits = nodes.iter().fold(0, |bits, node| bits | node.0);
        if bits >= DENSE_MAX || self.is_hashed {
            for node in nodes.iter().filter(|node| node.0 != NULL_ID) {
                self.insert(node.0);
            }
            return;
        }
        let words = ((bits / 64) as usize + 1).next_power_of_two();
        self.words.resize(words.max(self.words.len()), 0);
        let (mut used, mut added) = (self.touched.len(), 0);
        self.touched.resize(used + nodes.len(), 0);
        let (words, touched) = (&mut self.words[..], &mut self.touched[..]);
        for NodeId(id) in nodes {
            let word = (id / 64) as usize;
            let before = words[word];
            words[word] = before | 1 << (id % 64);
            added += u64::from(words[word] != before);
            touched[used] = word as u32;
            used += usize::from(before == 0);
        }
        self.touched.truncate(used);
        self.count += added;
    }

    /// Whether it has an id.
    #[inline]
    pub(crate) fn contains(&self, id: u64) -> bool {
        if id >= DENSE_MAX || self.is_hashed {
            return self.sparse.contains(&id);
        }
        let word = self.words.get((id / 64) as usize);
        word.is_some_and(|word| word >> (id % 64) & 1 == 1)
    }

    /// The number of ids.
    pub(crate) fn len(&self) -> u64 {
        self.count
    }

    /// The ids, in no particular order.
    pub(crate) fn ids(&self) -> impl Iterator<Item = u64> {
        let dense = self.touched.iter().flat_map(|&word| {
            let bits = self.words[word as usize];
            (0..64)
                .filter(move |bit| bits >> bit & 1 == 1)
                .map(move |bit| u64::from(word) * 64 + bit)
        });
        dense.chain(self.sparse.iter().copied())
    }

    /// Empties the set and keeps its memory.
    pub(crate) fn clear(&mut self) {
        for word in self.touched.drain(..) {
            self.words[word as usize] = 0;
        }
        self.sparse.clear();
        self.count = 0;
    }

    /// The bytes it occupies.
    pub(crate) fn bytes(&self) -> usize {
        self.words.capacity() * 8 + self.touched.capacity() * 4 + self.sparse.capacity() * 10
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn holds_low_and_high_ids_and_forgets_them() {
        let mut set = IdSet::default();
        for id in [0, 63, 64, 1_000_000, DENSE_MAX, u64::MAX] {
            assert!(set.insert(id));
            assert!(!set.insert(id));
        }
        assert_eq!(set.len(), 6);
        assert_eq!(set.ids().count(), 6);
        set.clear();
        assert_eq!(set.len(), 0);
        assert!(set.insert(64) && set.insert(u64::MAX));
    }

    #[test]
    fn ids_stay_when_a_set_turns_to_bits() {
        let (mut set, step) = (IdSet::hashed_at_first(), DENSE_MAX / HASHED_MAX);
        for count in 1..=2 * HASHED_MAX {
            assert!(set.insert(count * step) && !set.insert(count.div_ceil(2) * step));
            assert_eq!(
                (set.len(), set.words.is_empty()),
                (count, count <= HASHED_MAX)
            );
        }
        assert_eq!(set.ids().count() as u64, set.len());
    }

    #[test]
    fn many_nodes_are_added_as_each_by_itself() {
        let mut set = IdSet::default();
        for ids in [
            &[5, 64, 5, 70, 9_000][..],
            &[],
            &[70, NULL_ID, DENSE_MAX],
            &[9_001],
        ] {
            set.insert_nodes(&ids.iter().copied().map(NodeId).collect::<Vec<_>>());
        }
        let mut ids: Vec<_> = set.ids().collect();
        ids.sort_unstable();
        assert_eq!(
            (set.len(), ids),
            (6, vec![5, 64, 70, 9_000, 9_001, DENSE_MAX])
        );
        set.clear();
        assert!(set.insert(9_001));
    }
}
