//! Counts in memory, between two writes of the record.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, AtomicUsize, Ordering};

use parking_lot::Mutex;
use retrograph_extension::Statement;
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_graph::ids::SystemTime;

use crate::{Figures, hour_of};

/// Threads count in separate places, so that they seldom wait for each other.
const SHARDS: usize = 16;

/// Figures by hour and tenant.
pub(crate) type Hours = BTreeMap<i64, BTreeMap<Arc<str>, Figures>>;

/// See the module.
#[derive(Debug, Default)]
pub struct Meter {
    shards: [Mutex<Hours>; SHARDS],
    /// Earlier hours are complete, even if the clock is set back.
    first_open: AtomicI64,
}

fn own_shard() -> usize {
    static THREADS: AtomicUsize = AtomicUsize::new(0);
    thread_local!(static SHARD: usize = THREADS.fetch_add(1, Ordering::Relaxed) % SHARDS);
    SHARD.try_with(|shard| *shard).unwrap_or(0)
}

impl Meter {
    /// Counts a statement of a tenant.
    pub fn count(&self, tenant: &Arc<str>, statement: &Statement<'_>) {
        self.change(tenant, |figures| figures.count(statement));
    }

    /// Changes the figures of a tenant in the present hour.
    pub(crate) fn change(&self, tenant: &Arc<str>, change: impl FnOnce(&mut Figures)) {
        let mut shard = self.shards[own_shard()].lock();
        let hour = hour_of(MachineClock.now()).max(self.first_open.load(Ordering::Acquire));
        let tenants = shard.entry(hour).or_default();
        match tenants.get_mut(tenant) {
            Some(figures) => change(figures),
            None => change(tenants.entry(Arc::clone(tenant)).or_default()),
        }
    }

    /// Hands over what was counted since the last call. Nothing is counted for an hour before that of `now` afterwards.
    pub(crate) fn drain(&self, now: SystemTime) -> [Hours; SHARDS] {
        self.first_open.store(hour_of(now), Ordering::Release);
        self.shards
            .each_ref()
            .map(|shard| std::mem::take(&mut *shard.lock()))
    }
}
