//! The ledger's tiles as rows: what each entry added while a tile grows, one row once it is full.

use std::ops::Deref;

use retrograph_ledger::{Appended, TileId, TileStore};

use crate::store::kv::{Family, OrderedStore, StoreError, WriteBatch};
use crate::store::rows::meta::{tile_key, tile_slot_key, tile_slot_prefix};
use crate::store::rows::prefix_end;

/// The tiles in a store.
pub(crate) struct Tiles<S>(pub S);

impl<S> TileStore for Tiles<S>
where
    S: Deref,
    S::Target: OrderedStore,
{
    type Error = StoreError;

    fn get(&self, tile: TileId) -> Result<Option<Vec<u8>>, StoreError> {
        if let Some(hashes) = self.0.get(Family::Meta, &tile_key(tile))? {
            return Ok(Some(hashes));
        }
        let prefix = tile_slot_prefix(tile);
        let mut cursor = self
            .0
            .scan(Family::Meta, &prefix, &prefix_end(&prefix), false)?;
        let mut hashes = Vec::new();
        while cursor.valid() {
            hashes.extend_from_slice(cursor.value());
            cursor.next();
        }
        cursor.status()?;
        Ok((!hashes.is_empty()).then_some(hashes))
    }
}

/// Appends to the batch what the ledger gained.
pub(super) fn put(mut appended: Vec<Appended>, batch: &mut WriteBatch) {
    appended.sort_by_key(|new| (new.tile.level, new.tile.index));
    for of_tile in appended.chunk_by(|one, other| one.tile == other.tile) {
        let (first, last) = (&of_tile[0], &of_tile[of_tile.len() - 1]);
        match &last.filled {
            Some(hashes) => {
                // One by one: a batch that deletes a range waits until the store has it, and all before it.
                for slot in 0..first.slot {
                    batch.delete(Family::Meta, &tile_slot_key(first.tile, slot as u8));
                }
                batch.put(Family::Meta, &tile_key(first.tile), hashes);
            }
            None => {
                let hashes: Vec<_> = of_tile.iter().map(|new| new.hash.0).collect();
                let key = tile_slot_key(first.tile, first.slot as u8);
                batch.put(Family::Meta, &key, hashes.as_flattened());
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use retrograph_ledger::{Ledger, leaf_hash};

    use super::*;
    use crate::store::kv::MemoryStore;

    #[test]
    fn a_ledger_opens_as_it_was_however_many_leaves_came_together() {
        let (store, mut ledger) = (MemoryStore::new(), Ledger::new());
        for count in [1, 1, 100, 154, 256, 3, 700, 1, 66_000, 2] {
            let leaves = (0..count).flat_map(|_| {
                let leaf = leaf_hash(&ledger.size().to_be_bytes());
                ledger.append(leaf)
            });
            let mut batch = WriteBatch::new();
            put(leaves.collect(), &mut batch);
            store.write(batch).unwrap();
            let opened = Ledger::open(Tiles(&store), ledger.size()).unwrap();
            assert_eq!(opened.root(), ledger.root(), "{count}");
            for index in 0..ledger.size() / 256 {
                let prefix = tile_slot_prefix(TileId { level: 0, index });
                let slots = store.scan(Family::Meta, &prefix, &prefix_end(&prefix), false);
                assert!(!slots.unwrap().valid(), "tile {index} has kept slots");
            }
        }
    }
}
