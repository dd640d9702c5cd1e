//! Applying the entries of the [cold tier](crate::cold). No cold file is read for that.

use super::{Machine, Stop};
use crate::log::replica::Replica;
use crate::store::cold::{ColdFile, TierChange, Tiers, kept};
use crate::store::kv::{Family, WriteBatch};
use crate::store::rows::meta::{
    ARRIVING_PREFIX, COLD_KEY_FORMAT, RELEASED_PREFIX, TIER_FORMAT, file_mark_key,
};

impl Replica {
    pub(super) fn apply_tier_change(
        &self,
        machine: &mut Machine,
        mut batch: WriteBatch,
        (kind, payload): (u8, &[u8]),
        change: TierChange,
    ) -> Result<(), Stop> {
        let applied = machine.applied;
        if !(change.after..=applied.version).contains(&change.boundary)
            || change.leaves >= applied.leaves
        {
            return Err(Stop::Diverged(format!(
                "the boundary cannot move to version {}",
                change.boundary
            )));
        }
        // Auditors read the ledger, so the leaf ends before the keys.
        let leaf = &payload[..payload.len() - change.key_bytes()];
        let format = match change.key_bytes() {
            0 => TIER_FORMAT,
            _ => COLD_KEY_FORMAT,
        };
        let (mut tiers, arrived) = (
            Tiers::clone(&self.cold.tiers()),
            kept::arrived(&*self.store)?,
        );
        let is_there = |file: &ColdFile| {
            !file.is_kept()
                || tiers.has(&file.sha256)
                || arrived.contains(&(file.sha256, file.bytes))
        };
        if !self.cold.ignores_changes && change.added.iter().all(is_there) {
            tiers.change(change, &mut batch);
        }
        tiers.prune(self.horizon(), &mut batch);
        for (sha256, _) in &arrived {
            batch.delete(Family::Meta, &file_mark_key(ARRIVING_PREFIX, sha256));
            if !tiers.has(sha256) {
                batch.put(Family::Meta, &file_mark_key(RELEASED_PREFIX, sha256), &[]);
            }
        }
        self.count_released_files(machine, &tiers, &mut batch);
        machine.append_entry(leaf, &mut batch);
        machine.put_position(kind, &mut batch);
        self.raise_format(format, &mut batch);
        self.store.write(batch)?;
        self.cold.publish(tiers);
        Ok(())
    }

    pub(super) fn apply_cold_piece(
        &self,
        machine: &mut Machine,
        mut batch: WriteBatch,
        kind: u8,
        (sha256, offset, bytes): (&[u8; 32], u64, &[u8]),
    ) -> Result<(), Stop> {
        if !self.cold.ignores_changes {
            kept::add_piece(&*self.store, sha256, offset, bytes, &mut batch)?;
        }
        machine.put_position(kind, &mut batch);
        self.raise_format(COLD_KEY_FORMAT, &mut batch);
        Ok(self.store.write(batch)?)
    }

    /// Counts a removal if the next tiers lack a kept file that may have an erased value. The store and the log are then
    /// rewritten once more, because both have the file and its key.
    pub(super) fn count_released_files(
        &self,
        machine: &Machine,
        next: &Tiers,
        batch: &mut WriteBatch,
    ) {
        let is_released = |file: &ColdFile| {
            file.is_kept() && self.cold.is_outdated(file) && !next.has(&file.sha256)
        };
        if self.cold.tiers().files.iter().any(|file| is_released(file)) {
            self.redactions.count_removal(machine.applied.index, batch);
        }
    }
}
