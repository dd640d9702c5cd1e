//! The nodes of external ids.

use std::collections::hash_map::Entry;
use std::sync::Arc;

use foldhash::HashMap;
use retrograph_graph::ids::NodeId;

use crate::change::ExternalId;

/// The nodes of external ids. Ids that are decimal numbers, the usual case, are kept as numbers.
#[derive(Default)]
pub(crate) struct IdMap {
    spaces: HashMap<Arc<str>, Space>,
}

#[derive(Default)]
struct Space {
    numbers: Numbers,
    texts: HashMap<Arc<str>, NodeId>,
}

/// Nodes by numbers. Most files count theirs from 0 or 1, and an array of them is quicker and smaller than a hash table.
#[derive(Default)]
struct Numbers {
    /// By number; [`NO_NODE`] where there is none, or it is among the others.
    dense: Vec<NodeId>,
    others: HashMap<u64, NodeId>,
    count: u64,
}

const NO_NODE: NodeId = NodeId(u64::MAX);

impl Numbers {
    fn get(&self, number: u64) -> Option<NodeId> {
        let dense = usize::try_from(number)
            .ok()
            .and_then(|at| self.dense.get(at));
        let dense = dense.filter(|node| **node != NO_NODE);
        dense.or_else(|| self.others.get(&number)).copied()
    }

    fn insert(&mut self, number: u64, node: NodeId) -> bool {
        if self.get(number).is_some() {
            return false;
        }
        self.count += 1;
        // At least every third place of the array was taken.
        match usize::try_from(number) {
            Ok(at) if number / 3 <= self.count => {
                self.dense.resize(self.dense.len().max(at + 1), NO_NODE);
                self.dense[at] = node;
            }
            _ => drop(self.others.insert(number, node)),
        }
        true
    }

    fn remove(&mut self, number: u64) {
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
    let is_canonical =
        id.bytes().all(|b| b.is_ascii_digit()) && (id == "0" || !id.starts_with('0'));
    if is_canonical { id.parse().ok() } else { None }
}

impl IdMap {
    /// Whether no node has an id.
    pub(crate) fn is_empty(&self) -> bool {
        self.spaces.is_empty()
    }

    pub(crate) fn get(&self, key: &ExternalId) -> Option<NodeId> {
        let space = self.spaces.get(&key.space)?;
        match as_number(&key.id) {
            Some(number) => space.numbers.get(number),
            None => space.texts.get(&key.id).copied(),
        }
    }

    /// Adds an id; false if it has a node already, which it keeps.
    pub(crate) fn insert(&mut self, key: &ExternalId, node: NodeId) -> bool {
        let space = match self.spaces.entry(key.space.clone()) {
            Entry::Occupied(space) => space.into_mut(),
            Entry::Vacant(space) => space.insert(Space::default()),
        };
        match as_number(&key.id) {
            Some(number) => space.numbers.insert(number, node),
            None => match space.texts.entry(key.id.clone()) {
                Entry::Occupied(_) => false,
                Entry::Vacant(entry) => {
                    entry.insert(node);
                    true
                }
            },
        }
    }

    pub(crate) fn remove(&mut self, key: &ExternalId) {
        if let Some(space) = self.spaces.get_mut(&key.space) {
            match as_number(&key.id) {
                Some(number) => space.numbers.remove(number),
                None => drop(space.texts.remove(&key.id)),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spellings_and_spaces_are_told_apart() {
        let key = |space: &str, id: &str| ExternalId {
            space: space.into(),
            id: id.into(),
        };
        let mut map = IdMap::default();
        let keys = ["7", "07", "+7", "", "99999999999999999999999"].map(|id| key("a", id));
        for (number, key) in keys.iter().enumerate() {
            assert!(map.insert(key, NodeId(number as u64)));
            assert!(!map.insert(key, NodeId(100)));
        }
        for (number, key) in keys.iter().enumerate() {
            assert_eq!(map.get(key), Some(NodeId(number as u64)));
        }
        assert_eq!(map.get(&key("b", "7")), None);
        map.remove(&keys[0]);
        assert_eq!(map.get(&keys[0]), None);
        assert_eq!(map.get(&keys[1]), Some(NodeId(1)));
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
