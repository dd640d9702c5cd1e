//! The writes of a transaction that somebody who follows it has not seen yet.

use std::collections::BTreeSet;

use crate::ids::{ElementId, NodeId};

/// So many stay listed when the transaction is staged.
const LISTED_MAX: usize = 4_096;

/// See the module.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct ElementWrites {
    /// By their sequences.
    listed: BTreeSet<(u64, ElementId)>,
    /// Writes with this sequence or a greater one may be missing from the list.
    unlisted_from: u64,
}

impl Default for ElementWrites {
    fn default() -> Self {
        Self {
            listed: BTreeSet::new(),
            unlisted_from: u64::MAX,
        }
    }
}

impl ElementWrites {
    pub(super) fn insert(&mut self, sequence: u64, element: ElementId) {
        if sequence < self.unlisted_from {
            self.listed.insert((sequence, element));
        }
    }

    pub(super) fn unlist_from(&mut self, sequence: u64) {
        self.unlisted_from = self.unlisted_from.min(sequence);
        self.listed.split_off(&(sequence, NodeId(0).into()));
    }

    /// Forgets the list if it is long.
    pub(super) fn keep_small(&mut self) {
        if let Some(&(first, _)) = self
            .listed
            .first()
            .filter(|_| self.listed.len() > LISTED_MAX)
        {
            self.unlist_from(first);
        }
    }

    /// Takes out the elements that were written below a sequence, ascending. `None` if some of them are not listed.
    pub fn take_below(&mut self, below: u64) -> Option<Vec<ElementId>> {
        if below > self.unlisted_from {
            return None;
        }
        let seen = self
            .listed
            .extract_if(..(below, NodeId(0).into()), |_| true);
        let mut elements = Vec::from_iter(seen.map(|(_, element)| element));
        elements.sort_unstable();
        elements.dedup();
        Some(elements)
    }
}
