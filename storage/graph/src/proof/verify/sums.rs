//! Comparing two large collections in one pass and without memory.
//!
//! One side adds a randomly keyed hash of each of its items to a sum, and the other subtracts. The sum comes to zero only
//! if both have the same items, but for a chance that whoever edited a store cannot improve.

use std::collections::BTreeMap;
use std::hash::{BuildHasher, Hash, RandomState};

use crate::error::GraphError;
use crate::ids::Version;

/// What is compared.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Kind {
    Times,
    Catalog,
    Records,
    Sets,
    Counts,
    Jobs,
    Tokens,
}

impl Kind {
    const fn name(self) -> &'static str {
        match self {
            Self::Times => "times of commits",
            Self::Catalog => "names and rules",
            Self::Records => "versions of elements",
            Self::Sets => "periods of the rows of adjacency, labels and rules",
            Self::Counts => "counts",
            Self::Jobs => "steps of jobs",
            Self::Tokens => "tokens of commits",
        }
    }
}

#[derive(Default)]
pub(super) struct Sums {
    keys: RandomState,
    sums: BTreeMap<Kind, i128>,
}

impl Sums {
    /// Counts an item so many times. Both sides have to give it as the same type.
    pub(super) fn add(&mut self, kind: Kind, item: impl Hash, times: i64) {
        let hash = i128::from(self.keys.hash_one(item));
        let sum = self.sums.entry(kind).or_default();
        *sum = sum.wrapping_add(hash.wrapping_mul(times.into()));
    }

    /// Counts an item for the versions from one up to another. Adjacent spans add up to the whole.
    pub(super) fn span(
        &mut self,
        kind: Kind,
        item: impl Hash + Copy,
        [from, to]: [Version; 2],
        times: i64,
    ) {
        if from < to {
            self.add(kind, (item, from), times);
            self.add(kind, (item, to), times.wrapping_neg());
        }
    }

    pub(super) fn check(&self) -> Result<(), GraphError> {
        match self.sums.iter().find(|(_, sum)| **sum != 0) {
            Some((kind, _)) => Err(GraphError::corrupt(
                kind.name(),
                "they do not follow from the commits",
            )),
            None => Ok(()),
        }
    }
}
