//! When a label was last taken from a node that stayed. As long as that does not happen, the ends of a relationship keep it.

use std::sync::atomic::{AtomicU64, Ordering};

use crate::ids::{LabelId, Version};

/// Labels share so many places, so that none needs a lock.
const PLACES: usize = 64;

/// See the module.
pub(super) struct Unlabelled([AtomicU64; PLACES]);

impl Unlabelled {
    /// Nothing is known of the commits up to one.
    pub fn since(applied: Version) -> Self {
        Self(std::array::from_fn(|_| AtomicU64::new(applied.0)))
    }

    /// Notes a commit, before its version is published.
    pub fn note(&self, label: LabelId, version: Version) {
        self.0[label.0 as usize % PLACES].fetch_max(version.0, Ordering::Relaxed);
    }

    /// A version behind which no published commit has done so.
    pub fn last(&self, label: LabelId) -> Version {
        Version(self.0[label.0 as usize % PLACES].load(Ordering::Relaxed))
    }
}
