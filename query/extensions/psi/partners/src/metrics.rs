//! What each tenant has asked for on this member since its start.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;
use retrograph_extension::{Exposition, Kind};

/// The counts of one tenant.
#[derive(Clone, Copy, Default)]
pub(crate) struct Count {
    /// The elements that were evaluated.
    pub evaluated: u64,
    /// The elements that the tenant was told to send again later.
    pub deferred: u64,
    /// The batches in which elements were evaluated.
    pub batches: u64,
}

#[derive(Default)]
pub(crate) struct Counts(Mutex<BTreeMap<Arc<str>, Count>>);

impl Counts {
    pub fn change(&self, tenant: &Arc<str>, change: impl FnOnce(&mut Count)) {
        change(self.0.lock().entry(Arc::clone(tenant)).or_default());
    }

    pub fn write(&self, out: &mut Exposition) {
        let all = self.0.lock().clone();
        let help = "Elements that a tenant has sent for private set intersection, by whether they were evaluated or deferred.";
        let mut family = out.family("retrograph_psi_elements_total", Kind::Counter, help);
        for (tenant, count) in &all {
            for (end, elements) in [("evaluated", count.evaluated), ("deferred", count.deferred)] {
                family.sample("", &[("tenant", tenant), ("end", end)], elements as f64);
            }
        }
        let help = "Batches in which the elements of a tenant were evaluated.";
        let mut family = out.family("retrograph_psi_batches_total", Kind::Counter, help);
        for (tenant, count) in &all {
            family.sample("", &[("tenant", tenant)], count.batches as f64);
        }
    }
}
