//! The explicit transactions that are open between requests.
//!
//! Each is an open [`Link`]. A request borrows the link, and returns it if the transaction stays open. Any other end of
//! the request drops the link, which rolls the transaction back.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use retrograph_bolt::Failure;
use retrograph_errors::ErrorCode;
use retrograph_graph::clock::{Clock, MachineClock};
use tokio::task::AbortHandle;

use super::link::Link;
use super::sessions::secret;

/// Who may use a transaction, and under which path.
#[derive(PartialEq, Eq)]
pub(super) struct Owner {
    pub(super) actor: Arc<str>,
    pub(super) database: String,
}

struct Slot {
    owner: Owner,
    /// The link and the timer that drops it, unless a request uses the transaction.
    idle: Option<(Link, AbortHandle)>,
}

/// See the module.
pub(super) struct Transactions {
    slots: Mutex<HashMap<String, Slot>>,
    idle_max: Duration,
    /// Each transaction holds a worker, and no closed socket frees it if its client forgets it.
    count_max: usize,
}

/// A request's exclusive use of a transaction. Dropping it forgets the transaction, unless it was [kept](Self::keep).
pub(super) struct Lease {
    transactions: Arc<Transactions>,
    pub(super) id: String,
    is_kept: bool,
}

impl Transactions {
    pub(super) fn new(idle_max: Duration, count_max: usize) -> Arc<Self> {
        let slots = Mutex::default();
        Arc::new(Self {
            slots,
            idle_max,
            count_max,
        })
    }

    fn lease(self: &Arc<Self>, id: String) -> Lease {
        Lease {
            transactions: Arc::clone(self),
            id,
            is_kept: false,
        }
    }

    /// Registers a transaction that is about to begin. One user may have half of all places.
    pub(super) fn register(self: &Arc<Self>, owner: Owner) -> Result<Lease, Failure> {
        let (id, mut slots) = (secret(), self.slots.lock());
        let own = slots
            .values()
            .filter(|slot| slot.owner.actor == owner.actor)
            .count();
        if slots.len() >= self.count_max || own >= self.count_max.div_ceil(2) {
            let message = format!(
                "{} transactions are open, {own} of them yours; end some, or raise http.transactions_max",
                slots.len()
            );
            return Err(Failure::new(ErrorCode::TooManyTransactions, message));
        }
        slots.insert(id.clone(), Slot { owner, idle: None });
        Ok(self.lease(id))
    }

    /// Borrows a transaction. To anybody but its owner it does not exist.
    pub(super) fn borrow(
        self: &Arc<Self>,
        id: String,
        owner: &Owner,
    ) -> Result<(Link, Lease), Failure> {
        let mut slots = self.slots.lock();
        let Some(slot) = slots.get_mut(&id).filter(|slot| slot.owner == *owner) else {
            let message = "there is no such transaction: it has ended, failed or timed out, or it runs on another member";
            return Err(Failure::new(ErrorCode::TransactionNotFound, message));
        };
        let Some((link, timer)) = slot.idle.take() else {
            let message = "another request uses this transaction; wait for its response";
            return Err(Failure::new(ErrorCode::TransactionBusy, message));
        };
        timer.abort();
        Ok((link, self.lease(id)))
    }

    async fn expire(self: Arc<Self>, id: String) {
        tokio::time::sleep(self.idle_max).await;
        let mut slots = self.slots.lock();
        // A request may have come at the last moment.
        let idle = slots.get(&id).and_then(|slot| slot.idle.as_ref());
        if idle.is_some_and(|(_, timer)| timer.id() == tokio::task::id()) {
            slots.remove(&id);
        }
    }
}

impl Lease {
    /// Keeps the transaction for a later request. Returns when it expires, in seconds since 1970.
    pub(super) fn keep(&mut self, link: Link) -> i64 {
        let transactions = &self.transactions;
        if let Some(slot) = transactions.slots.lock().get_mut(&self.id) {
            let timer = tokio::spawn(Arc::clone(transactions).expire(self.id.clone()));
            slot.idle = Some((link, timer.abort_handle()));
            self.is_kept = true;
        }
        MachineClock.now().0 / 1_000_000 + transactions.idle_max.as_secs().cast_signed()
    }
}

impl Drop for Lease {
    fn drop(&mut self) {
        if !self.is_kept {
            self.transactions.slots.lock().remove(&self.id);
        }
    }
}
