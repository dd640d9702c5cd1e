//! The nodes of external ids.

use std::collections::hash_map::Entry;
use std::ops::Range;

use compact_str::CompactString;
use foldhash::HashMap;
use retrograph_graph::ids::NodeId;

use crate::by_name::ByName;
use crate::change::IdRef;

/// The nodes of external ids. Ids that are decimal numbers, the usual case, are kept as numbers.
#[derive(Default)]
pub(crate) struct IdMap {
    spaces: ByName<Space>,
}

#[derive(Default)]
struct Space {
    numbers: Numbers,
    texts: HashMap<CompactString, NodeId>,
}

/// Nodes by numbers. Most files count theirs from 0 or 1, and an array of them is quicker and smaller than a hash table.
#[derive(Default)]
struct Numbers {
    /// The first numbers, as far as they follow each other and their nodes do, too. They need no array.
    run: Range<u64>,
    node_of_run: u64,
    /// By number; [`NO_NODE`] where there is none, or it is among the others.
    dense: Vec<NodeId>,
    others: HashMap<u64, NodeId>,
    count: u64,
}

const NO_NODE: NodeId = NodeId(u64::MAX);

impl Numbers {
    #[inline]
    fn get(&self, number: u64) -> Option<NodeId> {
        if self.run.contains(&number) {
            return Some(self.in_run(number));
        }
        let dense = usize::try_from(number)
            .ok()
            .and_then(|at| self.dense.get(at));
        let dense = dense.filter(|node| **node != NO_NODE);
        dense.or_else(|| self.others.get(&number)).copied()
    }

    const fn in_run(&self, number: u64) -> NodeId {
        NodeId(self.node_of_run + (number - self.run.start))
    }

    fn insert(&mut self, number: u64, node: NodeId) -> bool {
        if self.get(number).is_some() {
            return false;
        }
        if self.count == 0 {
            (self.run, self.node_of_run) = (number..number, node.0);
        }
        self.count += 1;
        match number.checked_add(1) {
            Some(next) if number == self.run.end && node == self.in_run(number) => {
                self.run.end = next
            }
            _ => self.put(number, node),
        }
        true
    }

    fn put(&mut self, number: u64, node: NodeId) {
        // At least every third place of the array was taken.
        match usize::try_from(number) {
            Ok(at) if number / 3 <= self.count => {
                self.dense.resize(self.dense.len().max(at + 1), NO_NODE);
                self.dense[at] = node;
            }
            _ => drop(self.others.insert(number, node)),
        }
    }

    fn remove(&mut self, number: u64) {
        if self.run.contains(&number) {
            for behind in number + 1..self.run.end {
                self.put(behind, self.in_run(behind));
            }
            self.run.end = number;
        }
        if let Some(node) = usize::try_from(number)
            .ok()
            .and_then(|at| self.dense.get_mut(at))
        {
            *node = NO_NODE;
        }
        self.others.remove(&number);
    }
}

/// The number that a text is the only spelling of.
fn as_number(id: &str) -> Option<u64> {
    if matches!(id.as_bytes(), [] | [b'0', _, ..]) {
        return None;
    }
    // So many digits cannot overflow. Longer ids are kept as texts.
    const DIGITS_MAX: usize = 19;
    let digits = id.as_bytes();
    if digits.len() > DIGITS_MAX {
        return None;
    }
    digits.iter().try_fold(0, |number, byte| {
        let digit = byte.wrapping_sub(b'0');
        (digit < 10).then(|| number * 10 + u64::from(digit))
    })
}

impl IdMap {
    /// Whether no node has an id.
    pub(crate) fn is_empty(&self) -> bool {
        self.spaces.is_empty()
    }

    #[inline]
    pub(crate) fn get(&self, key: IdRef<'_>) -> Option<NodeId> {
        let space = self.spaces.get(key.space)?;
        match as_number(key.exact()) {
            Some(number) => space.numbers.get(number),
            None => space.texts.get(key.exact()).copied(),
        }
    }

    /// Adds an id; false if it has a node already, which it keeps.
    pub(crate) fn insert(&mut self, key: IdRef<'_>, node: NodeId) -> bool {
        let space = self.spaces.entry(key.space, Space::default);
        match as_number(key.exact()) {
            Some(number) => space.numbers.insert(number, node),
            None => match space.texts.entry(key.exact().into()) {
                Entry::Occupied(_) => false,
                Entry::Vacant(entry) => {
                    entry.insert(node);
                    true
                }
            },
        }
    }

    pub(crate) fn remove(&mut self, key: IdRef<'_>) {
        if let Some(space) = self.spaces.get_mut(key.space) {
            match as_number(key.exact()) {
                Some(number) => space.numbers.remove(number),
                None => drop(space.texts.remove(key.exact())),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::change::ExternalId;

    #[test]
    fn a_run_of_numbers_may_be_broken_anywhere() {
        for (first, gap, gone) in [0, 5, 1 << 40, u64::MAX - 7]
            .into_iter()
            .flat_map(|first| (0..64).map(move |n| (first, n / 8, n % 8)))
        {
            let node = |at: u64| NodeId(100 + at + u64::from(at > gap));
            let mut numbers = Numbers::default();
            assert!((0..8).all(|at| numbers.insert(first + at, node(at))));
            numbers.remove(first + gone);
            for at in 0..8 {
                assert_eq!(numbers.get(first + at), (at != gone).then(|| node(at)));
                assert_eq!(numbers.insert(first + at, NodeId(1)), at == gone);
            }
            assert_eq!(numbers.get(first + gone), Some(NodeId(1)));
        }
    }

    #[test]
    fn spellings_and_spaces_are_told_apart() {
        let key = |space: &str, id: &str| ExternalId {
            space: space.into(),
            id: id.into(),
        };
        let mut map = IdMap::default();
        let long = ["9999999999999999999", "18446744073709551623"];
        let keys = ["7", "07", "+7", "", ":", "10", long[0], long[1]].map(|id| key("a", id));
        let keys = keys.each_ref().map(ExternalId::borrowed);
        for (number, key) in keys.into_iter().enumerate() {
            assert!(map.insert(key, NodeId(number as u64)));
            assert!(!map.insert(key, NodeId(100)));
        }
        for (number, key) in keys.into_iter().enumerate() {
            assert_eq!(map.get(key), Some(NodeId(number as u64)));
        }
        assert_eq!(map.get(key("b", "7").borrowed()), None);
        map.remove(keys[0]);
        assert_eq!(map.get(keys[0]), None);
        assert_eq!(map.get(keys[1]), Some(NodeId(1)));
    }

    #[test]
    fn numbers_in_any_order_are_kept_as_by_a_hash_table_in_about_its_room() {
        let (mut numbers, mut expected) = (Numbers::default(), HashMap::default());
        for step in 0..20_000_u64 {
            let number = (step * step % 7_919) << (step % 5 * 12);
            assert_eq!(numbers.get(number), expected.get(&number).copied());
            if step % 7 == 0 {
                numbers.remove(number);
                expected.remove(&number);
            } else {
                let is_new = *expected.entry(number).or_insert(NodeId(step)) == NodeId(step);
                assert_eq!(numbers.insert(number, NodeId(step)), is_new);
            }
        }
        assert!((1_000..60_000).contains(&numbers.dense.len()));
        assert!(
            expected
                .iter()
                .all(|(number, node)| numbers.get(*number) == Some(*node))
        );
    }
}
