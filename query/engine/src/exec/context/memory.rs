//! The memory that the operators and the changes of an execution take.

use retrograph_admission::Reservation;

use super::Context;
use crate::base::error::QueryError;

impl Context<'_> {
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
