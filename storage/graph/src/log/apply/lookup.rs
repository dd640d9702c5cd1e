//! Looking up many rows at once.

use crate::ids::{ElementId, Version};
use crate::log::replica::Replica;
use crate::read::place;
use crate::store::blocks::BLOCK_IDS;
use crate::store::key_list::KeyList;
use crate::store::kv::{Family, OrderedStore, StoreError};
use crate::store::rows::element_key;

/// A cursor reads so many keys or more whose ids follow each other at such a distance or less. The distance also bounds
/// the deleted rows that it passes.
const RUN_MIN: usize = 8;
const DISTANCE_MAX: u64 = 8;

/// The current records of some elements.
///
/// A cached page holds the same bytes as the rows, and has them sooner.
pub(super) struct Records {
    /// Of each element; empty where no page has it.
    of_pages: KeyList,
    /// Of the others.
    of_rows: KeyList,
}

impl Records {
    /// At the version that was applied last.
    pub fn of(
        replica: &Replica,
        version: Version,
        elements: &[ElementId],
    ) -> Result<Self, StoreError> {
        let (mut of_pages, mut keys) = (KeyList::default(), Vec::new());
        for element in elements {
            let (space, id) = place(*element);
            let found = replica
                .page_cache
                .built_records(space, id / BLOCK_IDS, version);
            let record = found
                .as_ref()
                .and_then(|found| found.page.get(id % BLOCK_IDS, version.0));
            of_pages.push(record.unwrap_or_default());
            keys.extend(record.is_none().then(|| element_key(*element)));
        }
        let of_rows = values(replica.store.as_ref(), Family::Element, &keys)?;
        Ok(Self { of_pages, of_rows })
    }

    /// In the order of the elements; an empty one for each that does not exist.
    pub fn iter(&self) -> impl Iterator<Item = &[u8]> {
        let mut of_rows = (0..self.of_rows.len()).map(|at| self.of_rows.get(at));
        (0..self.of_pages.len()).map(move |at| match self.of_pages.get(at) {
            [] => of_rows.next().unwrap_or_default(),
            record => record,
        })
    }
}

/// The values of some rows whose keys end in an id; an empty one where there is no row. Ascending keys are found sooner.
pub(super) fn values<K: AsRef<[u8]>>(
    store: &dyn OrderedStore,
    family: Family,
    keys: &[K],
) -> Result<KeyList, StoreError> {
    let mut values = KeyList::default();
    for run in keys.chunk_by(|one, next| is_near(one.as_ref(), next.as_ref())) {
        if run.len() < RUN_MIN {
            for key in run {
                if !store.get_with(family, key.as_ref(), &mut |value| values.push(value))? {
                    values.push(&[]);
                }
            }
            continue;
        }
        let end = [run[run.len() - 1].as_ref(), &[0]].concat();
        let mut rows = store.scan(family, run[0].as_ref(), &end, false)?;
        for key in run.iter().map(K::as_ref) {
            while rows.valid() && rows.key() < key {
                rows.next();
            }
            values.push(if rows.key() == key { rows.value() } else { &[] });
        }
        rows.status()?;
    }
    Ok(values)
}

fn is_near(one: &[u8], next: &[u8]) -> bool {
    let ids = one.split_last_chunk().zip(next.split_last_chunk());
    ids.is_some_and(|((start, id), (next_start, next_id))| {
        let distance = u64::from_be_bytes(*next_id).checked_sub(u64::from_be_bytes(*id));
        distance.is_some_and(|distance| distance <= DISTANCE_MAX) && start == next_start
    })
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;
    use crate::store::kv::{MemoryStore, WriteBatch};

    proptest! {
        #[test]
        fn rows_are_found_as_one_by_one(
            stored in vec((0..2_u8, 0..200_u64), 0..400),
            mut wanted in vec((0..2_u8, 0..200_u64), 0..150),
            sorted in 0..150_usize,
        ) {
            let key = |(set, id): &(u8, u64)| [&[*set][..], &id.to_be_bytes()].concat();
            let (store, mut batch) = (MemoryStore::new(), WriteBatch::new());
            stored.iter().map(key).for_each(|key| batch.put(Family::Index, &key, &key));
            store.write(batch)?;
            let sorted = sorted.min(wanted.len());
            wanted[..sorted].sort_unstable();
            let keys: Vec<_> = wanted.iter().map(key).collect();
            let found = values(&store, Family::Index, &keys)?;
            prop_assert_eq!(found.len(), keys.len());
            for (at, key) in keys.iter().enumerate() {
                prop_assert_eq!(found.get(at), store.get(Family::Index, key)?.unwrap_or_default());
            }
        }
    }
}
