//! Commits, receipts, leaves and tiles, from whichever tier has them.
//!
//! The rows that find a version by its time or its log index always stay hot, and so does the first leaf, which has the
//! graph's salt key.

use std::ops::Deref;

use retrograph_ledger::{TileId, TileStore};

use super::{ColdTable, Span, Tiers, merged};
use crate::ids::Version;
use crate::log::apply::Tiles;
use crate::log::replica::Replica;
use crate::store::history::Cursor;
use crate::store::kv::{Family, StoreError};
use crate::store::rows::meta::tile_key;
use crate::store::rows::prefix_end;

/// The tables with rows of the family `entry`.
const OF_ENTRIES: [ColdTable; 3] = [ColdTable::Commits, ColdTable::Receipts, ColdTable::Leaves];

fn spans(tiers: &Tiers, tables: &[ColdTable], lower: &[u8], upper: &[u8]) -> Vec<Span> {
    let files = tables.iter().flat_map(|table| tiers.of(*table));
    files
        .filter_map(|file| Span::new(file, lower, upper, None))
        .collect()
}

impl Replica {
    /// The rows of the family `entry` from `lower` up to, not including, `upper`.
    pub fn scan_entries(
        &self,
        lower: &[u8],
        upper: &[u8],
        is_reverse: bool,
    ) -> Result<Cursor<'_>, StoreError> {
        let hot = self.store.scan(Family::Entry, lower, upper, is_reverse)?;
        if self.cold.boundary() == Version(0) {
            return Ok(hot);
        }
        let spans = spans(&self.cold.tiers(), &OF_ENTRIES, lower, upper);
        merged(&self.cold, Some(hot), spans, is_reverse)
    }

    /// Joins the cold rows to a cursor over the whole family `entry` that was opened with these tiers.
    pub fn with_cold_entries<'s>(
        &'s self,
        hot: Cursor<'s>,
        tiers: &Tiers,
    ) -> Result<Cursor<'s>, StoreError> {
        merged(
            &self.cold,
            Some(hot),
            spans(tiers, &OF_ENTRIES, &[], &prefix_end(&[])),
            false,
        )
    }

    /// Passes the value of a row of the family `entry` to `read`, if the row exists.
    pub fn with_entry(&self, key: &[u8], read: &mut dyn FnMut(&[u8])) -> Result<(), StoreError> {
        if !self.store.get_with(Family::Entry, key, read)? {
            self.with_cold_row(&OF_ENTRIES, key, read)?;
        }
        Ok(())
    }

    /// The value of a row of the family `entry`.
    pub fn entry(&self, key: &[u8]) -> Result<Option<Vec<u8>>, StoreError> {
        let mut found = None;
        self.with_entry(key, &mut |value| found = Some(value.to_vec()))?;
        Ok(found)
    }

    fn with_cold_row(
        &self,
        tables: &[ColdTable],
        key: &[u8],
        read: &mut dyn FnMut(&[u8]),
    ) -> Result<(), StoreError> {
        let spans = spans(&self.cold.tiers(), tables, key, &[key, &[0]].concat());
        let rows = merged(&self.cold, None, spans, false)?;
        if rows.valid() {
            read(rows.value());
        }
        Ok(())
    }
}

/// The tiles of a replica in both tiers.
pub(crate) struct AllTiles<R>(pub R);

impl<R: Deref<Target = Replica>> TileStore for AllTiles<R> {
    type Error = StoreError;

    fn get(&self, tile: TileId) -> Result<Option<Vec<u8>>, StoreError> {
        let mut found = Tiles(self.0.store.as_ref()).get(tile)?;
        if found.is_none() {
            self.0
                .with_cold_row(&[ColdTable::Tiles], &tile_key(tile), &mut |hashes| {
                    found = Some(hashes.to_vec())
                })?;
        }
        Ok(found)
    }
}
