//! The memory that the operators and the changes of an execution take.

use retrograph_admission::Reservation;
use retrograph_errors::ErrorCode;

use super::{Context, Limits};
use crate::base::error::{QueryError, RuntimeError};
use crate::exec::caches::Memo;

/// The memo takes this part at most of the memory that the query has left.
const MEMO_PART: usize = 4;

/// An operator that holds less gains nothing by spilling.
const SPILLED_BYTES_MIN: usize = 32 << 10;

/// Changes are staged once they take this part of the query's memory, unless they take so little that nothing is gained.
const CHANGES_PART: usize = 8;
const STAGED_BYTES_MIN: usize = 128 << 10;

impl Limits {
    /// The least of the query's own limit of memory and those of the budgets that it shares.
    pub(crate) fn least_memory_limit(&self) -> usize {
        let shared = self
            .account
            .ticket()
            .map(|ticket| ticket.pool().least_bytes_max());
        shared.unwrap_or(usize::MAX).min(self.memory_bytes_max)
    }
}

impl Context<'_> {
    /// What is kept for later rows.
    pub(crate) fn memo(&mut self) -> &mut Memo {
        self.memo.get_or_insert_default()
    }

    /// The same, unless nothing has been kept.
    #[inline]
    pub(crate) fn memo_if_any(&mut self) -> Option<&mut Memo> {
        self.memo.as_deref_mut()
    }

    /// What the memo is charged.
    pub(super) fn memo_bytes(&self) -> usize {
        self.memo.as_ref().map_or(0, |memo| memo.bytes)
    }

    /// By how much it may grow.
    pub(crate) fn memo_room(&self) -> usize {
        (self.memory_left() / MEMO_PART).saturating_sub(self.memo_bytes())
    }

    /// Has a part of the memo be charged so many bytes in place of those that it is; false, and as before, if there is no room.
    pub(crate) fn resize_memo(&mut self, charged: &mut usize, bytes: usize) -> bool {
        let all = self.memo_bytes() - *charged + bytes;
        if bytes <= *charged {
            self.release(*charged - bytes);
        } else if bytes - *charged > self.memo_room() {
            return false;
        } else if self.charge("Memo", bytes - *charged).is_err() {
            self.release(bytes - *charged);
            return false;
        }
        (self.memo().bytes, *charged) = (all, bytes);
        true
    }

    /// The same for a part that another thread of the query can begin without.
    pub(crate) fn resize_memoized(&mut self, charged: &mut usize, bytes: usize) -> bool {
        let before = *charged;
        let fits = self.resize_memo(charged, bytes);
        let memo = self.memo();
        memo.memoized_bytes = memo.memoized_bytes - before + *charged;
        fits
    }

    /// Drops all that the memo is charged for. No step may be running, as those hold their parts of it.
    pub(crate) fn clear_memo(&mut self) {
        let bytes = self.memo_bytes();
        if bytes > 0 {
            self.release(bytes);
            self.memo().clear();
        }
    }

    /// Takes memory for an operator.
    pub(crate) fn charge(
        &mut self,
        operator: &'static str,
        bytes: usize,
    ) -> Result<(), QueryError> {
        if let Some(profiler) = &mut self.profiler {
            profiler.hold(|held| held.saturating_add(bytes));
        }
        self.memory_bytes = self.memory_bytes.saturating_add(bytes);
        self.check_memory(operator, self.memory_bytes)?;
        self.limits.account.operators(operator, self.memory_bytes)
    }

    /// Fails if operators that hold so much are, with the execution's changes, above its limit.
    fn check_memory(&self, operator: &'static str, bytes: usize) -> Result<(), QueryError> {
        let limit_bytes = self.limits.memory_bytes_max;
        if bytes.saturating_add(self.changes_bytes) > limit_bytes {
            return Err(QueryError::OutOfMemory {
                operator,
                limit_bytes,
            });
        }
        Ok(())
    }

    /// Takes memory for what an operator has changed by now. Changes that take too much of it are staged on disk.
    pub(crate) fn charge_changes(&mut self, operator: &'static str) -> Result<(), QueryError> {
        let Some(writer) = &self.writer else {
            return Ok(());
        };
        let (transaction, [_, last]) = (writer.transaction, writer.memory);
        let bytes = transaction.memory_bytes();
        if bytes == last {
            return Ok(());
        }
        let covered = self.cover_changes(operator, bytes);
        let stageable = match bytes > STAGED_BYTES_MIN {
            true => transaction.stageable_bytes(),
            false => 0,
        };
        if stageable <= STAGED_BYTES_MIN
            || covered.is_ok() && stageable <= self.least_memory_limit() / CHANGES_PART
        {
            return covered;
        }
        transaction.stage()?;
        self.cover_changes(operator, transaction.memory_bytes())
    }

    /// Has the changes of the transaction be charged so much memory, and the disk space that they take.
    fn cover_changes(&mut self, operator: &'static str, bytes: usize) -> Result<(), QueryError> {
        let Some(writer) = &mut self.writer else {
            return Ok(());
        };
        let ([before, last], reservation) = (&mut writer.memory, writer.reservation);
        if let Some(profiler) = &mut self.profiler {
            profiler.hold(|held| held.saturating_add(bytes).saturating_sub(*last));
        }
        (*before, *last) = (bytes.min(*before), bytes);
        self.changes_bytes = bytes - *before;
        let staged = writer.transaction.staged_bytes();
        if staged > writer.staged_bytes {
            writer.staged_bytes = staged;
            reservation.settle(bytes);
            if let Some(caller) = self.caller {
                writer.transaction.name_actor(&caller.actor);
            }
            reservation.cover_disk(staged as usize).map_err(|over| {
                let message = format!(
                    "the transaction cannot be staged, because the limit `stagedBytes` of {} ({} bytes) is used up",
                    over.whose, over.bytes_max
                );
                RuntimeError::argument(message).with_code(ErrorCode::OutOfMemory)
            })?;
        }
        if bytes > Reservation::FREE_BYTES {
            reservation.cover_beside(operator, bytes, self.limits.account.taken())?;
        }
        self.limits.account.changes(self.changes_bytes);
        self.check_memory(operator, self.memory_bytes)
    }

    /// Fails if an operator's own memory alone is above the limit; for memory that grows and shrinks
    /// within one call.
    pub(crate) fn charge_at_least(
        &self,
        operator: &'static str,
        bytes: usize,
    ) -> Result<(), QueryError> {
        if let Some(profiler) = &self.profiler {
            profiler.need(bytes);
        }
        let bytes = self.memory_bytes.saturating_add(bytes);
        self.check_memory(operator, bytes)?;
        self.limits.account.cover(operator, bytes)
    }

    /// How many more bytes the query may take.
    pub(crate) fn memory_left(&self) -> usize {
        self.limits
            .memory_bytes_max
            .saturating_sub(self.memory_bytes)
            .saturating_sub(self.changes_bytes)
    }

    /// See [`Limits::least_memory_limit`].
    pub(crate) fn least_memory_limit(&self) -> usize {
        self.limits.least_memory_limit()
    }

    /// Whether an operator that holds so many bytes, of which some are charged, should move rows to disk. It does so at half of what
    /// the others leave it, because the operators after it need memory while it gives its rows.
    #[inline]
    pub(crate) fn should_spill(&self, bytes: usize, charged: usize) -> bool {
        let others = self.memory_bytes.saturating_sub(charged) + self.changes_bytes;
        let is_short = || {
            bytes >= SPILLED_BYTES_MIN
                && bytes >= self.least_memory_limit().saturating_sub(others) / 2
        };
        self.spill.is_some() && (self.rules.settings.stress.spills_early || is_short())
    }

    /// Gives memory back.
    pub(crate) fn release(&mut self, bytes: usize) {
        if let Some(profiler) = &mut self.profiler {
            profiler.hold(|held| held.saturating_sub(bytes));
        }
        self.memory_bytes = self.memory_bytes.saturating_sub(bytes);
        self.limits.account.released(self.memory_bytes);
    }

    /// Memory for the changes of a transaction of its own.
    pub(crate) fn reservation(&self) -> Reservation {
        self.limits.account.reservation()
    }
}
