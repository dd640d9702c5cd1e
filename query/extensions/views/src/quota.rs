//! The memory that the views of one tenant share on this member.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use retrograph_engine::Tickets;

/// The cap of a tenant that has no limit `viewBytes`.
pub(crate) const DEFAULT_CAP: usize = 256 << 20;

pub(crate) struct Quota {
    pub tenant: Arc<str>,
    pub cap: AtomicUsize,
    /// Counts the memory of upkeep against that of all queries, at a server.
    pub tickets: Option<Arc<dyn Tickets>>,
    used: AtomicUsize,
}

#[derive(Debug, thiserror::Error)]
#[error(
    "it takes more than the {room} bytes that are left of the {cap} that tenant `{tenant}` has for views; raise the tenant's limit `viewBytes`, or drop a view"
)]
pub(crate) struct OverCap {
    tenant: Arc<str>,
    room: usize,
    cap: usize,
}

impl Quota {
    pub const fn new(tenant: Arc<str>, tickets: Option<Arc<dyn Tickets>>) -> Self {
        Self {
            tenant,
            tickets,
            cap: AtomicUsize::new(DEFAULT_CAP),
            used: AtomicUsize::new(0),
        }
    }

    /// The bytes that no view takes.
    pub fn room(&self) -> usize {
        self.cap
            .load(Ordering::Relaxed)
            .saturating_sub(self.used.load(Ordering::Relaxed))
    }

    /// The memory that a query of upkeep may take. Its groups are held in the engine before they are stored.
    pub fn working_bytes(&self) -> usize {
        self.cap
            .load(Ordering::Relaxed)
            .saturating_mul(2)
            .max(64 << 20)
    }
}

/// The bytes of one view. They are given back when it is dropped.
pub(crate) struct Charge {
    quota: Arc<Quota>,
    bytes: usize,
}

impl Charge {
    pub fn new(quota: &Arc<Quota>) -> Self {
        Self {
            quota: Arc::clone(quota),
            bytes: 0,
        }
    }

    pub const fn bytes(&self) -> usize {
        self.bytes
    }

    pub fn resize(&mut self, bytes: usize) -> Result<(), OverCap> {
        let cap = self.quota.cap.load(Ordering::Relaxed);
        let resized = |used: usize| Some(used - self.bytes + bytes).filter(|used| *used <= cap);
        let over = |used: usize| OverCap {
            tenant: self.quota.tenant.clone(),
            room: cap.saturating_sub(used - self.bytes),
            cap,
        };
        self.quota
            .used
            .try_update(Ordering::Relaxed, Ordering::Relaxed, resized)
            .map_err(over)?;
        self.bytes = bytes;
        Ok(())
    }
}

impl Drop for Charge {
    fn drop(&mut self) {
        self.quota.used.fetch_sub(self.bytes, Ordering::Relaxed);
    }
}
