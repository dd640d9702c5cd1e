//! The values that are to be unique in a batch, and whose they are.
//!
//! They lie one after another, so that the table, which is read at random places, has only a number for each.

use std::hash::BuildHasher;

use hashbrown::HashTable;

use super::room::reserve_times;
use crate::ids::ElementId;
use crate::store::key_list::KeyList;

/// See the module.
#[derive(Default)]
pub(super) struct UniqueValues {
    values: KeyList,
    elements: Vec<ElementId>,
    numbers: HashTable<u32>,
    hasher: foldhash::fast::RandomState,
}

impl UniqueValues {
    /// Makes room for so many times the values that it has.
    pub fn reserve_times(&mut self, times: usize) {
        reserve_times(&mut self.elements, times);
        let more = self.elements.len() * times.saturating_sub(1);
        let hash = |number: &u32| self.hasher.hash_one(self.values.get(*number as usize));
        self.numbers.reserve(more, hash);
    }

    /// Adds values that it does not have, as their row begins.
    pub fn insert(&mut self, values: &[u8], element: ElementId) {
        let number = self.elements.len() as u32;
        self.values.push(values);
        self.elements.push(element);
        let hash = |number: &u32| self.hasher.hash_one(self.values.get(*number as usize));
        self.numbers
            .insert_unique(self.hasher.hash_one(values), number, hash);
    }

    /// The element that has some values.
    pub fn get(&self, values: &[u8]) -> Option<ElementId> {
        let is_same = |number: &u32| self.values.get(*number as usize) == values;
        let number = self.numbers.find(self.hasher.hash_one(values), is_same)?;
        Some(self.elements[*number as usize])
    }
}
