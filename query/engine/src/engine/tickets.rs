//! When a statement runs, what it may take, and what it has used.
//!
//! The engine runs what it is handed at once, on the caller's thread. Who serves many callers says by [`Tickets`] for
//! whom it runs: once a statement is compiled and allowed, the engine asks for a ticket and waits until there is room,
//! takes memory by it, holds no slot while the commit waits for the disk, and has it charged when the statement is over.
//! Whoever takes the rows ([`RowSink::begun`](crate::RowSink::begun)) pauses it while the client does not want any.

use std::fmt::Debug;
use std::sync::Arc;
use std::time::Instant;

use retrograph_admission::Ticket;

use super::prepared::Prepared;
use crate::base::error::QueryError;
use crate::exec::account::Account;
use crate::exec::context::Limits;

/// Gives tickets to the statements of one caller.
pub trait Tickets: Debug + Send + Sync {
    /// A ticket for a statement that has arrived.
    ///
    /// # Errors
    /// It is not known what the caller may take.
    fn ticket(&self) -> Result<Arc<Ticket>, QueryError>;

    /// Whether a statement that does nothing but call a procedure or listing, and choose among its rows, runs
    /// without waiting.
    fn runs_at_once(&self, procedure: &str) -> bool;

    /// Whether any statement waits for a turn. If none does, the tickets only count memory.
    fn takes_turns(&self) -> bool {
        true
    }
}

/// Waits until a statement may run; the limits are then those of its caller as well.
pub(crate) fn begin(
    tickets: &dyn Tickets,
    limits: &mut Limits,
    prepared: &Prepared,
) -> Result<Arc<Ticket>, QueryError> {
    let ticket = tickets.ticket()?;
    if !tickets.takes_turns()
        || prepared
            .plan
            .only_call()
            .is_some_and(|procedure| tickets.runs_at_once(procedure))
    {
        ticket.begin_at_once();
    } else {
        let cancel = [limits.cancel.as_ref(), limits.terminated.as_ref()];
        let begun = ticket.begin(prepared.length(), cancel, limits.deadline.map(|(at, _)| at));
        // The limits know better why it did not wait any longer.
        begun.map_err(|rejected| limits.check().err().unwrap_or_else(|| rejected.into()))?;
    }
    limits.rows_max = ticket.requester().rows_max();
    let ends = ticket
        .requester()
        .time_max()
        .and_then(|time| Some((Instant::now().checked_add(time)?, time)));
    limits.deadline = match (limits.deadline, ends) {
        (Some(one), Some(other)) => Some(if one.0 <= other.0 { one } else { other }),
        (one, other) => one.or(other),
    };
    limits.account = Account::new(Arc::clone(&ticket));
    Ok(ticket)
}
