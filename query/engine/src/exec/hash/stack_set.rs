//! What a path has passed: a stack that tells at once whether it has an item, however long it is.

use std::hash::Hash;
use std::ops::Deref;

use hashbrown::HashSet;

/// So many of the first items are searched one by one.
const SEARCHED_MAX: usize = 32;

/// A stack of items that differ.
pub(crate) struct StackSet<T> {
    items: Vec<T>,
    /// Those behind the first.
    hashed: HashSet<T, foldhash::fast::RandomState>,
}

impl<T> Default for StackSet<T> {
    fn default() -> Self {
        Self {
            items: Vec::new(),
            hashed: HashSet::default(),
        }
    }
}

impl<T> Deref for StackSet<T> {
    type Target = [T];

    fn deref(&self) -> &[T] {
        &self.items
    }
}

impl<T: Copy + Eq + Hash> StackSet<T> {
    pub(crate) fn push(&mut self, item: T) {
        if self.items.len() >= SEARCHED_MAX {
            self.hashed.insert(item);
        }
        self.items.push(item);
    }

    pub(crate) fn truncate(&mut self, length: usize) {
        for item in self.items.iter().skip(length.max(SEARCHED_MAX)) {
            self.hashed.remove(item);
        }
        self.items.truncate(length);
    }

    #[inline]
    pub(crate) fn contains(&self, item: &T) -> bool {
        self.items.iter().take(SEARCHED_MAX).any(|own| own == item)
            || self.items.len() > SEARCHED_MAX && self.hashed.contains(item)
    }
}
