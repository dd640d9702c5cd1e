//! Sets of keys that only grow, partly in memory and partly staged.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::{Arc, OnceLock};

use parking_lot::Mutex;

use super::CANDIDATE_MEMORY;
use super::runs::{Runs, StageFile};
use crate::store::rows::Key;

/// The items of two ascending sequences, each once.
pub(super) fn merged<T: Ord>(
    one: impl Iterator<Item = T>,
    other: impl Iterator<Item = T>,
) -> impl Iterator<Item = T> {
    let (mut one, mut other) = (one.peekable(), other.peekable());
    std::iter::from_fn(move || {
        let Some(first) = one.peek() else {
            return other.next();
        };
        other.next_if(|next| next < first).or_else(|| {
            let first = one.next()?;
            other.next_if_eq(&first);
            Some(first)
        })
    })
}

/// See the module.
#[derive(Default)]
pub(crate) struct KeySet {
    /// Those in memory: as they came, and in order from when they are first asked for.
    unsorted: Mutex<Vec<Key>>,
    sorted: OnceLock<BTreeSet<Key>>,
    staged: Option<Runs>,
}

impl KeySet {
    fn sorted(&self) -> &BTreeSet<Key> {
        let sort = || BTreeSet::from_iter(std::mem::take(&mut *self.unsorted.lock()));
        self.sorted.get_or_init(sort)
    }

    /// Adds a key, and returns the memory that this takes. One that `may_be_there` already takes none again.
    pub fn insert(&mut self, key: Key, may_be_there: bool) -> usize {
        if may_be_there {
            self.sorted();
        }
        let bytes = size_of::<Key>() + CANDIDATE_MEMORY + if key.spilled() { key.len() } else { 0 };
        match self.sorted.get_mut() {
            Some(sorted) => bytes * usize::from(sorted.insert(key)),
            None => {
                self.unsorted.get_mut().push(key);
                bytes
            }
        }
    }

    /// The keys within a range, ascending.
    pub fn range(&self, keys: Range<Key>) -> impl Iterator<Item = Cow<'_, [u8]>> {
        let staged = (self.staged.as_ref()).map(|runs| runs.range(&keys.start, keys.end.clone()));
        let staged = staged.into_iter().flatten();
        merged(
            self.sorted().range(keys).map(|key| Cow::Borrowed(&key[..])),
            staged.map(|row| Cow::Owned(row.key().to_vec())),
        )
    }

    /// Moves the keys that are in memory to a file. Returns the memory that the set takes afterwards.
    pub(super) fn stage(&mut self, file: &Arc<StageFile>) -> usize {
        let mut keys = std::mem::take(self.unsorted.get_mut());
        keys.sort_unstable();
        keys.dedup();
        keys.extend(self.sorted.take().into_iter().flatten());
        let runs = self.staged.get_or_insert_with(|| Runs::new(file));
        runs.add(|run| keys.iter().for_each(|key| run.push(key, |_| {})));
        runs.memory()
    }
}
