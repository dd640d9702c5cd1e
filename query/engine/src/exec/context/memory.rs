//! The memory that the operators and the changes of an execution take.

use retrograph_admission::Reservation;

use super::Context;
use crate::base::error::QueryError;
use crate::exec::caches::Memo;

/// The memo takes this part at most of the memory that the query has left.
const MEMO_PART: usize = 4;

/// An operator that holds less gains nothing by spilling.
const SPILLED_BYTES_MIN: usize = 32 << 10;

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

    /// Takes memory for what an operator has changed by now.
    pub(crate) fn charge_changes(&mut self, operator: &'static str) -> Result<(), QueryError> {
        let Some(writer) = &mut self.writer else {
            return Ok(());
        };
        let bytes = writer.transaction.memory_bytes();
        let [before, last] = &mut writer.memory;
        if bytes <= *last {
            return Ok(());
        }
        if let Some(profiler) = &mut self.profiler {
            profiler.hold(|held| held.saturating_add(bytes - *last));
        }
        *last = bytes;
        self.changes_bytes = bytes.saturating_sub(*before);
        if bytes > Reservation::FREE_BYTES {
            let elsewhere = self.limits.account.taken();
            let reservation = writer.reservation;
            reservation.cover_beside(operator, bytes, elsewhere)?;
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

    /// The least of the query's own limit and those of the budgets that it shares.
    pub(crate) fn least_memory_limit(&self) -> usize {
        let ticket = self.limits.account.ticket();
        let shared = ticket.map_or(usize::MAX, |ticket| ticket.pool().least_bytes_max());
        shared.min(self.limits.memory_bytes_max)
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
