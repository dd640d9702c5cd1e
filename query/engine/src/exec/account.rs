//! What one execution has taken and used.

use std::cell::Cell;
use std::sync::Arc;
use std::time::Duration;

use retrograph_admission::{Charge, Reservation, Ticket, Usage};

use crate::base::error::QueryError;

/// What one execution has taken and used.
#[derive(Debug, Default)]
pub(crate) struct Account {
    ticket: Option<Arc<Ticket>>,
    /// What operators hold, and rows that are held until a commit.
    memory: Reservation,
    /// The most that was taken at a time.
    most: Cell<usize>,
    by_operators: Cell<usize>,
    by_rows: Cell<usize>,
    /// How much changes use, which is taken elsewhere.
    by_changes: Cell<usize>,
    scanned: Cell<u64>,
    returned: Cell<u64>,
    written: Cell<u64>,
    /// How long other threads worked for it.
    helped: Cell<Duration>,
}

impl Account {
    pub(crate) fn new(ticket: Arc<Ticket>) -> Self {
        Self {
            memory: Reservation::of(Arc::clone(&ticket)),
            ticket: Some(ticket),
            ..Self::default()
        }
    }

    /// Operators use so much.
    #[inline]
    pub(crate) fn operators(&self, operator: &'static str, bytes: usize) -> Result<(), QueryError> {
        self.by_operators.set(bytes);
        self.cover(operator, bytes.saturating_add(self.by_rows.get()))
    }

    /// Rows that are held use so much.
    pub(crate) fn rows(&self, bytes: usize) -> Result<(), QueryError> {
        self.by_rows.set(bytes);
        self.cover("Result", bytes.saturating_add(self.by_operators.get()))
    }

    /// Sees to it that what is taken covers what operators are about to use for a moment.
    #[inline]
    pub(crate) fn cover(&self, operator: &'static str, bytes: usize) -> Result<(), QueryError> {
        if bytes <= self.memory.bytes() {
            return Ok(());
        }
        self.take(operator, bytes)
    }

    #[cold]
    fn take(&self, operator: &'static str, bytes: usize) -> Result<(), QueryError> {
        let elsewhere = self.by_changes.get();
        self.memory.cover_beside(operator, bytes, elsewhere)?;
        self.most.set(self.most.get().max(self.memory.bytes()));
        Ok(())
    }

    /// Operators use less than before; what is not needed is given back once it is much.
    pub(crate) fn released(&self, bytes: usize) {
        self.by_operators.set(bytes);
        self.memory.trim(bytes.saturating_add(self.by_rows.get()));
    }

    /// Changes take so much, which is taken elsewhere.
    pub(crate) fn changes(&self, bytes: usize) {
        self.by_changes.set(bytes);
        let most = self.memory.bytes().saturating_add(bytes);
        self.most.set(self.most.get().max(most));
    }

    /// How much is taken here.
    pub(crate) fn taken(&self) -> usize {
        self.memory.bytes()
    }

    /// Counts rows that operators found or passed on.
    pub(crate) fn scanned(&self, rows: u64) {
        self.scanned.set(self.scanned.get().saturating_add(rows));
    }

    /// Counts rows of the result and changes.
    pub(crate) fn produced(&self, rows: u64, changes: u64) {
        self.returned.set(self.returned.get().saturating_add(rows));
        self.written.set(self.written.get().saturating_add(changes));
    }

    /// Counts the time of another thread.
    pub(crate) fn helped(&self, time: Duration) {
        self.helped.set(self.helped.get().saturating_add(time));
    }

    /// The ticket, for those who know when to pause.
    pub(crate) const fn ticket(&self) -> Option<&Arc<Ticket>> {
        self.ticket.as_ref()
    }

    /// Memory that may outlive the execution, of the same caller.
    pub(crate) fn reservation(&self) -> Reservation {
        self.ticket
            .clone()
            .map_or_else(Reservation::default, Reservation::of)
    }

    /// What was used.
    pub(crate) fn usage(&self) -> Usage {
        Usage {
            scanned: self.scanned.get(),
            returned: self.returned.get(),
            written: self.written.get(),
            time: self.helped.get(),
        }
    }

    /// The most memory that was taken, in whole pieces.
    pub(crate) fn memory_bytes(&self) -> usize {
        self.most.get()
    }

    /// The execution is over. What that came to, if it had begun and somebody counts.
    pub(crate) fn finish(&self) -> Option<Charge> {
        self.ticket.as_ref()?.finish(self.usage())
    }
}
