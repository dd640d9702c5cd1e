//! Batches in the order of their rows, and reading a store as if they had been written.

use std::cmp::Ordering;
use std::ops::Range;
use std::sync::{Arc, OnceLock};

use super::{Family, Operation, OperationKind, RowCursor, StoreError, WriteBatch};
use crate::store::key_list::order;

/// A batch whose rows can be looked up.
pub(super) struct SortedBatch {
    batch: WriteBatch,
    /// Most batches are never read.
    steps: OnceLock<Vec<Operation>>,
}

/// The last step on each row of a batch, by family and key.
fn sorted_steps(batch: &WriteBatch) -> Vec<Operation> {
    let mut by_family = batch.operations.clone();
    by_family.sort_by_key(|step| step.family);
    let mut steps = Vec::with_capacity(by_family.len());
    for alike in by_family.chunk_by(|one, next| one.family == next.family) {
        steps.extend(order(alike.len(), |at| batch.pieces(&alike[at]).0).map(|at| alike[at]));
    }
    steps.dedup_by(|next, before| {
        let row = |step: &Operation| (step.family, batch.pieces(step).0);
        let is_same = row(next) == row(before);
        if is_same {
            *before = *next;
        }
        is_same
    });
    steps
}

/// One batch that does what some do in their order. It is sorted, so that each row finds its place in a write buffer from the one
/// before.
pub(super) fn merge(batches: &[Arc<SortedBatch>]) -> WriteBatch {
    if let [only] = batches {
        // Whoever reads it meanwhile needs the same order.
        let (operations, bytes) = (only.steps().to_vec(), only.batch.bytes.clone());
        return WriteBatch { operations, bytes };
    }
    let mut merged = WriteBatch::new();
    for batch in batches.iter().map(|sorted| &sorted.batch) {
        let moved = |step: &Operation| Operation {
            start: merged.bytes.len() + step.start,
            ..*step
        };
        merged.operations.extend(batch.operations.iter().map(moved));
        merged.bytes.extend_from_slice(&batch.bytes);
    }
    merged.operations = sorted_steps(&merged);
    merged
}

/// The value that some batches leave of a row, if one has a step on it.
pub(super) fn get<'b>(
    batches: &'b [Arc<SortedBatch>],
    family: Family,
    key: &[u8],
) -> Option<Option<&'b [u8]>> {
    batches
        .iter()
        .rev()
        .find_map(|batch| batch.get(family, key))
}

/// A cursor over a range of a store that shows the steps of some batches too, whether the store has them or not.
pub(super) fn over<'s>(
    batches: Vec<Arc<SortedBatch>>,
    stored: Box<dyn RowCursor + 's>,
    family: Family,
    keys: Range<&[u8]>,
    reverse: bool,
) -> Box<dyn RowCursor + 's> {
    let parts = batches.into_iter().rev().map(|batch| {
        let steps = batch.before(family, keys.start)..batch.before(family, keys.end);
        let ahead = steps.clone();
        Part {
            batch,
            steps,
            ahead,
        }
    });
    let parts: Vec<_> = parts.filter(|part| !part.steps.is_empty()).collect();
    if parts.is_empty() {
        return stored;
    }
    let mut cursor = Merged {
        parts,
        stored,
        family,
        reverse,
        nearest: None,
        own: None,
    };
    cursor.find_nearest();
    cursor.settle();
    Box::new(cursor)
}

impl SortedBatch {
    /// Gives the batch back if it deletes a range, which has no one place.
    pub fn new(batch: WriteBatch) -> Result<Self, WriteBatch> {
        let is_range = |step: &Operation| step.kind == OperationKind::DeleteRange;
        if batch.operations.iter().any(is_range) {
            return Err(batch);
        }
        let steps = OnceLock::new();
        Ok(Self { batch, steps })
    }

    /// The batch as it came.
    pub const fn batch(&self) -> &WriteBatch {
        &self.batch
    }

    /// Whether its rows were asked for.
    pub fn was_read(&self) -> bool {
        self.steps.get().is_some()
    }

    fn steps(&self) -> &[Operation] {
        self.steps.get_or_init(|| sorted_steps(&self.batch))
    }

    /// How many steps are before a row.
    fn before(&self, family: Family, key: &[u8]) -> usize {
        let steps = self.steps();
        steps.partition_point(|step| (step.family, self.batch.pieces(step).0) < (family, key))
    }

    /// The key of a step, and the value that it leaves.
    fn row(&self, at: usize) -> (&[u8], Option<&[u8]>) {
        let step = &self.steps()[at];
        let (key, value) = self.batch.pieces(step);
        (key, (step.kind == OperationKind::Put).then_some(value))
    }

    fn get(&self, family: Family, key: &[u8]) -> Option<Option<&[u8]>> {
        let at = self.before(family, key);
        let is_of_family = self.steps().get(at)?.family == family;
        let (found, value) = self.row(at);
        (is_of_family && found == key).then_some(value)
    }
}

/// The steps of a batch within the range of a cursor, and those that have not been reached.
struct Part {
    batch: Arc<SortedBatch>,
    steps: Range<usize>,
    ahead: Range<usize>,
}

/// The number of a part, and that of a step in its batch.
type Place = (usize, usize);

/// The rows of a store and those of batches, which come first.
struct Merged<'s> {
    /// The newest first.
    parts: Vec<Part>,
    stored: Box<dyn RowCursor + 's>,
    family: Family,
    reverse: bool,
    /// The newest step on the next row that has one.
    nearest: Option<Place>,
    /// The step on which it stands, unless that is a row of the store.
    own: Option<Place>,
}

impl Merged<'_> {
    fn row(&self, (part, step): Place) -> (&[u8], Option<&[u8]>) {
        self.parts[part].batch.row(step)
    }

    /// Which of two keys the cursor reaches first.
    fn compare(&self, one: &[u8], other: &[u8]) -> Ordering {
        match self.reverse {
            true => other.cmp(one),
            false => one.cmp(other),
        }
    }

    /// The next step of a part, and those behind it.
    fn peek(&self, part: usize) -> Option<(Place, Range<usize>)> {
        let mut ahead = self.parts[part].ahead.clone();
        let step = match self.reverse {
            true => ahead.next_back()?,
            false => ahead.next()?,
        };
        Some(((part, step), ahead))
    }

    fn find_nearest(&mut self) {
        let next = (0..self.parts.len()).filter_map(|part| Some(self.peek(part)?.0));
        self.nearest = next.min_by(|one, other| self.compare(self.row(*one).0, self.row(*other).0));
    }

    /// Passes the nearest step, and older ones on its row.
    fn pass(&mut self, nearest: Place) {
        for part in nearest.0..self.parts.len() {
            if let Some((next, ahead)) = self.peek(part)
                && self.row(next).0 == self.row(nearest).0
            {
                self.parts[part].ahead = ahead;
            }
        }
        self.find_nearest();
    }

    /// Goes to the nearer of the store's row and the next step, passing what is deleted or overwritten.
    fn settle(&mut self) {
        self.own = None;
        while let (None, Some(nearest)) = (self.own, self.nearest) {
            let (key, value) = self.row(nearest);
            let order = match self.stored.valid() {
                true => self.compare(key, self.stored.key()),
                false if self.stored.status().is_err() => return,
                false => Ordering::Less,
            };
            match order {
                Ordering::Greater => return,
                Ordering::Equal => self.stored.next(),
                Ordering::Less => {
                    self.own = value.map(|_| nearest);
                    self.pass(nearest);
                }
            }
        }
    }
}

impl RowCursor for Merged<'_> {
    fn valid(&self) -> bool {
        self.own.is_some() || self.stored.valid()
    }

    fn key(&self) -> &[u8] {
        let own = self.own.map(|step| self.row(step).0);
        own.unwrap_or_else(|| self.stored.key())
    }

    fn value(&self) -> &[u8] {
        let own = self.own.and_then(|step| self.row(step).1);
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
        for Part {
            batch,
            steps,
            ahead,
        } in &mut self.parts
        {
            let before = batch.before(self.family, key);
            let is_there = || batch.get(self.family, key).is_some();
            *ahead = match self.reverse {
                true => steps.start..(before + usize::from(is_there())).min(steps.end),
                false => before.max(steps.start)..steps.end,
            };
        }
        self.find_nearest();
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
    use crate::store::kv::{MemoryStore, OrderedStore};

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
        fn a_store_is_read_as_if_the_batches_were_written(
            (earlier, steps) in (steps(), vec(steps(), 0..5)),
            (lower, upper, reverse) in (key(), key(), any::<bool>()),
            written in 0..5_usize,
            moves in vec(prop::option::weighted(0.3, key()), 0..30),
        ) {
            let (family, [store, expected]) = (Family::ALL[1], [(); 2].map(|()| MemoryStore::new()));
            store.write(batch_of(&earlier))?;
            expected.write(batch_of(&[earlier, steps.concat()].concat()))?;
            let sorted = steps.iter().map(|steps| SortedBatch::new(batch_of(steps)).ok().unwrap());
            let sorted: Vec<_> = sorted.map(Arc::new).collect();
            store.write(merge(&sorted[..written.min(sorted.len())]))?;
            let own = get(&sorted, family, &lower).map(|value| value.map(<[u8]>::to_vec));
            prop_assert_eq!(own.unwrap_or(store.get(family, &lower)?), expected.get(family, &lower)?);

            let stored = store.scan(family, &lower, &upper, reverse)?;
            let mut found = over(sorted, stored, family, &lower[..]..&upper[..], reverse);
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
