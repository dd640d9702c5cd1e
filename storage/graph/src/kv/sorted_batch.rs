//! A batch in the order of its rows, and reading a store as if it had been written.

use std::cmp::Ordering;
use std::ops::Range;
use std::sync::Arc;

use super::{Family, Operation, OperationKind, RowCursor, StoreError, WriteBatch};
use crate::key_list::order;

/// A batch with one step for each of its rows, by family and key. In that order each row finds its place in a write buffer from
/// the one before.
pub(super) struct SortedBatch(WriteBatch);

impl SortedBatch {
    /// Gives the batch back if it deletes a range, which has no one place.
    pub fn new(mut batch: WriteBatch) -> Result<Self, WriteBatch> {
        let steps = &batch.operations;
        let is_range = |step: &Operation| step.kind == OperationKind::DeleteRange;
        if steps.iter().any(is_range) {
            return Err(batch);
        }
        let by_key = order(steps.len(), |at| batch.pieces(&steps[at]).0);
        let mut steps: Vec<Operation> = by_key.map(|at| steps[at]).collect();
        steps.sort_by_key(|step| step.family);
        // The last step on a row counts.
        steps.dedup_by(|next, before| {
            let row = |step: &Operation| (step.family, batch.pieces(step).0);
            let is_same = row(next) == row(before);
            if is_same {
                *before = *next;
            }
            is_same
        });
        batch.operations = steps;
        Ok(Self(batch))
    }

    pub const fn batch(&self) -> &WriteBatch {
        &self.0
    }

    /// How many steps are before a row.
    fn before(&self, family: Family, key: &[u8]) -> usize {
        let steps = &self.0.operations;
        steps.partition_point(|step| (step.family, self.0.pieces(step).0) < (family, key))
    }

    /// The key of a step, and the value that it leaves.
    fn row(&self, at: usize) -> (&[u8], Option<&[u8]>) {
        let step = &self.0.operations[at];
        let (key, value) = self.0.pieces(step);
        (key, (step.kind == OperationKind::Put).then_some(value))
    }

    /// The value that the batch leaves of a row, if it has a step on it.
    pub fn get(&self, family: Family, key: &[u8]) -> Option<Option<&[u8]>> {
        let at = self.before(family, key);
        let is_of_family = self.0.operations.get(at)?.family == family;
        let (found, value) = self.row(at);
        (is_of_family && found == key).then_some(value)
    }

    /// A cursor over a range of a store that shows the steps of the batch too, whether the store has them or not.
    pub fn over<'s>(
        self: Arc<Self>,
        stored: Box<dyn RowCursor + 's>,
        family: Family,
        keys: Range<&[u8]>,
        reverse: bool,
    ) -> Box<dyn RowCursor + 's> {
        let steps = self.before(family, keys.start)..self.before(family, keys.end);
        if steps.is_empty() {
            return stored;
        }
        let mut cursor = Merged {
            batch: self,
            stored,
            family,
            reverse,
            ahead: steps.clone(),
            steps,
            own: None,
        };
        cursor.settle();
        Box::new(cursor)
    }
}

/// The rows of a store and those of a batch, which come first.
struct Merged<'s> {
    batch: Arc<SortedBatch>,
    stored: Box<dyn RowCursor + 's>,
    family: Family,
    reverse: bool,
    /// The steps within the range, and those that have not been reached.
    steps: Range<usize>,
    ahead: Range<usize>,
    /// The step on which it stands, unless that is a row of the store.
    own: Option<usize>,
}

impl Merged<'_> {
    /// Goes to the nearer of the store's row and the next step, passing what is deleted or overwritten.
    fn settle(&mut self) {
        self.own = None;
        while self.own.is_none() {
            let mut ahead = self.ahead.clone();
            let step = match self.reverse {
                true => ahead.next_back(),
                false => ahead.next(),
            };
            let Some(step) = step else { return };
            let (key, value) = self.batch.row(step);
            let order = match self.stored.valid() {
                true if self.reverse => self.stored.key().cmp(key),
                true => key.cmp(self.stored.key()),
                false if self.stored.status().is_err() => return,
                false => Ordering::Less,
            };
            match order {
                Ordering::Greater => return,
                Ordering::Equal => self.stored.next(),
                Ordering::Less => (self.ahead, self.own) = (ahead, value.map(|_| step)),
            }
        }
    }
}

impl RowCursor for Merged<'_> {
    fn valid(&self) -> bool {
        self.own.is_some() || self.stored.valid()
    }

    fn key(&self) -> &[u8] {
        let own = self.own.map(|step| self.batch.row(step).0);
        own.unwrap_or_else(|| self.stored.key())
    }

    fn value(&self) -> &[u8] {
        let own = self.own.and_then(|step| self.batch.row(step).1);
        own.unwrap_or_else(|| self.stored.value())
    }

    fn next(&mut self) {
        if self.own.is_none() {
            self.stored.next();
        }
        self.settle();
    }

    fn seek(&mut self, key: &[u8]) {
        self.stored.seek(key);
        let (before, Range { start, end }) = (self.batch.before(self.family, key), &self.steps);
        let is_there = self.batch.get(self.family, key).is_some();
        self.ahead = match self.reverse {
            true => *start..(before + usize::from(is_there)).min(*end),
            false => before.max(*start)..*end,
        };
        self.settle();
    }

    fn status(&self) -> Result<(), StoreError> {
        self.stored.status()
    }
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;
    use crate::kv::{MemoryStore, OrderedStore};

    /// Few, so that they meet.
    fn key() -> impl Strategy<Value = Vec<u8>> {
        vec(0..3_u8, 0..3)
    }

    fn steps() -> impl Strategy<Value = Vec<(usize, Vec<u8>, Option<u8>)>> {
        vec((0..3_usize, key(), any::<Option<u8>>()), 0..40)
    }

    fn batch_of(steps: &[(usize, Vec<u8>, Option<u8>)]) -> WriteBatch {
        let mut batch = WriteBatch::new();
        for (family, key, value) in steps {
            match value {
                Some(value) => batch.put(Family::ALL[*family], key, &[*value]),
                None => batch.delete(Family::ALL[*family], key),
            }
        }
        batch
    }

    proptest! {
        #[test]
        fn a_store_is_read_as_if_the_batch_were_written(
            (earlier, steps) in (steps(), steps()),
            (lower, upper, reverse) in (key(), key(), any::<bool>()),
            is_written in any::<bool>(),
            moves in vec(prop::option::weighted(0.3, key()), 0..30),
        ) {
            let (family, [store, expected]) = (Family::ALL[1], [(); 2].map(|()| MemoryStore::new()));
            store.write(batch_of(&earlier))?;
            expected.write(batch_of(&[earlier, steps.clone()].concat()))?;
            let sorted = Arc::new(SortedBatch::new(batch_of(&steps)).ok().unwrap());
            if is_written {
                store.write(sorted.batch().clone())?;
            }
            let own = sorted.get(family, &lower).map(|value| value.map(<[u8]>::to_vec));
            prop_assert_eq!(own.unwrap_or(store.get(family, &lower)?), expected.get(family, &lower)?);

            let stored = store.scan(family, &lower, &upper, reverse)?;
            let mut found = sorted.over(stored, family, &lower[..]..&upper[..], reverse);
            let mut expected = expected.scan(family, &lower, &upper, reverse)?;
            for sought in moves {
                prop_assert_eq!(
                    (found.valid(), found.key(), found.value()),
                    (expected.valid(), expected.key(), expected.value())
                );
                for cursor in [&mut found, &mut expected] {
                    match &sought {
                        Some(key) => cursor.seek(key),
                        None => cursor.next(),
                    }
                }
            }
        }
    }
}
