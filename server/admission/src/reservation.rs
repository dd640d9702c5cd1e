//! Memory that somebody holds: operators of a query, the changes of a transaction, rows on their way to a client.
//!
//! It is taken from the pool of whom a [`Ticket`] is for, in pieces, and given back when the reservation is dropped.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};

use crate::memory::{OverBudget, Pool};
use crate::ticket::Ticket;

/// Memory is taken in pieces of at least, and normally at most, so many bytes.
const PIECE_BYTES_MIN: usize = 64 << 10;
const PIECE_BYTES_MAX: usize = 1 << 20;

/// See the module. Without a ticket memory is not counted.
#[derive(Debug, Default)]
pub struct Reservation {
    ticket: OnceLock<Arc<Ticket>>,
    bytes: AtomicUsize,
    /// The budget of disk space, and how much of it is held, once a transaction is staged.
    disk: OnceLock<(Arc<Pool>, AtomicUsize)>,
}

/// Somebody got no more memory.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{operator} needs more memory: {over}")]
pub struct NoMemory {
    /// What needs it.
    pub operator: &'static str,
    /// Whose memory is used up. It counts as shared only if there would be enough without others.
    pub over: OverBudget,
}

impl Reservation {
    /// What outlives a query and is no larger is not worth counting: there is at most one of it for each worker.
    pub const FREE_BYTES: usize = 16 << 10;

    /// Nothing yet, of the memory that a ticket has.
    #[must_use]
    pub fn of(ticket: Arc<Ticket>) -> Self {
        Self {
            ticket: ticket.into(),
            bytes: AtomicUsize::new(0),
            disk: OnceLock::new(),
        }
    }

    /// Says whose memory it is, unless that is known or something is held already.
    pub fn charge_to(&self, ticket: &Arc<Ticket>) {
        if self.bytes() == 0 {
            self.ticket.get_or_init(|| Arc::clone(ticket));
        }
    }

    /// How much is held.
    #[must_use]
    pub fn bytes(&self) -> usize {
        self.bytes.load(Ordering::Relaxed)
    }

    /// Sees to it that so many bytes are held, all in all, if that is worth counting.
    ///
    /// # Errors
    /// There is no memory left.
    pub fn cover(&self, operator: &'static str, bytes: usize) -> Result<(), NoMemory> {
        match bytes > Self::FREE_BYTES {
            true => self.cover_beside(operator, bytes, 0),
            false => Ok(()),
        }
    }

    /// Sees to it that so many bytes are held, all in all, by one who holds so much elsewhere. Takes a piece if there
    /// is one, else what is needed.
    ///
    /// # Errors
    /// There is no memory left.
    pub fn cover_beside(
        &self,
        operator: &'static str,
        bytes: usize,
        elsewhere: usize,
    ) -> Result<(), NoMemory> {
        let held = self.bytes();
        if bytes <= held {
            return Ok(());
        }
        let missing = bytes - held;
        let piece = missing.max((held / 4).clamp(PIECE_BYTES_MIN, PIECE_BYTES_MAX));
        let Some(ticket) = self.ticket.get() else {
            self.bytes.store(bytes, Ordering::Relaxed);
            return Ok(());
        };
        let pool = ticket.pool();
        let taken = match pool.take(piece) {
            Ok(()) => piece,
            Err(_) => match pool.take(missing) {
                Ok(()) => missing,
                Err(over) => {
                    // Where it would not get what it needs if it were alone, trying again makes no sense.
                    let is_shared =
                        over.is_shared && bytes.saturating_add(elsewhere) <= over.bytes_max;
                    let over = OverBudget { is_shared, ..over };
                    return Err(NoMemory { operator, over });
                }
            },
        };
        self.bytes.store(held + taken, Ordering::Relaxed);
        Ok(())
    }

    /// Sees to it that so much disk space is held for a staged transaction. Its file only grows, so the space stays held.
    ///
    /// # Errors
    /// The user or the tenant may stage no more.
    pub fn cover_disk(&self, bytes: usize) -> Result<(), OverBudget> {
        let Some(ticket) = self.ticket.get() else {
            return Ok(());
        };
        let (pool, held) = self
            .disk
            .get_or_init(|| (ticket.disk_pool(), AtomicUsize::new(0)));
        let missing = bytes.saturating_sub(held.load(Ordering::Relaxed));
        pool.take(missing)?;
        held.fetch_add(missing, Ordering::Relaxed);
        Ok(())
    }

    /// Gives back what so many bytes do not need.
    pub fn settle(&self, bytes: usize) {
        let held = self.bytes();
        if held <= bytes {
            return;
        }
        if let Some(ticket) = self.ticket.get() {
            ticket.pool().give_back(held - bytes);
        }
        self.bytes.store(bytes, Ordering::Relaxed);
    }

    /// Gives back what so many bytes do not need, once that is much.
    pub fn trim(&self, bytes: usize) {
        if self.bytes().saturating_sub(bytes) > 4 * PIECE_BYTES_MAX {
            self.settle(bytes.saturating_add(PIECE_BYTES_MAX));
        }
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        self.settle(0);
        if let Some((pool, held)) = self.disk.take() {
            pool.give_back(held.into_inner());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Admission, Requester, Settings};

    #[test]
    fn memory_is_taken_in_pieces_and_given_back() {
        let admission = Admission::new(&Settings {
            memory_bytes_max: 8 << 20,
            ..Settings::default()
        });
        let ticket = Ticket::new(
            &admission,
            Requester {
                tenant: "t".into(),
                quota: "t".into(),
                user: "u".into(),
                tenant_limits: Arc::default(),
                user_limits: Arc::default(),
            },
        );
        let held = || admission.memory().bytes();
        let one = Reservation::of(Arc::clone(&ticket));
        one.cover("Sort", Reservation::FREE_BYTES).expect("little");
        assert_eq!(held(), 0);
        one.cover("Sort", Reservation::FREE_BYTES + 1)
            .expect("room");
        assert_eq!(held(), PIECE_BYTES_MIN);
        one.cover("Sort", 6 << 20).expect("room");
        assert_eq!((held(), one.bytes()), (6 << 20, 6 << 20));

        let other = Reservation::default();
        other.cover("Join", 1 << 30).expect("nobody counts");
        drop(other);
        let other = Reservation::of(Arc::clone(&ticket));
        for (bytes, elsewhere, is_shared) in [
            (2 << 20, 0, true),
            (2 << 20, 6 << 20, false),
            (9 << 20, 0, false),
        ] {
            let refused = other.cover_beside("Join", bytes, elsewhere);
            let refused = refused.expect_err("too much");
            assert_eq!(
                (refused.operator, refused.over.is_shared),
                ("Join", is_shared)
            );
        }
        one.trim(5 << 20);
        assert_eq!(one.bytes(), 6 << 20, "not for little");
        one.trim(0);
        assert_eq!((held(), one.bytes()), (PIECE_BYTES_MAX, PIECE_BYTES_MAX));
        drop(one);
        assert_eq!(held(), 0);
    }
}
