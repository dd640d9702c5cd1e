//! The transactions and imports that may write on this member, so that a graph changes its leader between them.

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use retrograph_raft::GroupId;

use crate::PAUSE;

/// A writer that has run for so long is a long one. It is also how long the others are waited for.
const LONG: Duration = Duration::from_secs(1);

#[derive(Default)]
pub(crate) struct Writers {
    /// When each began, by its graph and in the order of that time.
    running: Mutex<BTreeMap<(GroupId, u64), Instant>>,
    next: AtomicU64,
    /// The graphs for which new writers wait.
    held: Mutex<HashSet<GroupId>>,
}

/// A writer runs until this is dropped.
pub struct Writer {
    writers: Arc<Writers>,
    key: (GroupId, u64),
}

/// New writers of a graph wait until this is dropped.
pub(crate) struct Held<'w> {
    writers: &'w Writers,
    group: GroupId,
}

impl Writers {
    pub(crate) fn begin(self: &Arc<Self>, group: GroupId) -> Writer {
        let key = (group, self.next.fetch_add(1, Ordering::Relaxed));
        self.running.lock().insert(key, Instant::now());
        Writer {
            writers: Arc::clone(self),
            key,
        }
    }

    /// When the oldest writer of a graph began.
    fn oldest(&self, group: GroupId) -> Option<Instant> {
        self.running
            .lock()
            .range((group, 0)..=(group, u64::MAX))
            .next()
            .map(|(_, begun)| *begun)
    }

    /// Whether a graph has a writer for which a change of its leader would be costly.
    pub(crate) fn has_long(&self, group: GroupId) -> bool {
        self.oldest(group)
            .is_some_and(|begun| begun.elapsed() >= LONG)
    }

    /// Has new writers of a graph wait, and waits a moment for those that run.
    pub(crate) fn hold(&self, group: GroupId) -> Held<'_> {
        self.held.lock().insert(group);
        let begun = Instant::now();
        while self.oldest(group).is_some() && begun.elapsed() < LONG {
            std::thread::sleep(PAUSE);
        }
        Held {
            writers: self,
            group,
        }
    }

    /// Whether new writers are to wait for a graph, whose group is looked up only if any is held.
    pub(crate) fn is_held(&self, group: impl FnOnce() -> Option<GroupId>) -> bool {
        let held = self.held.lock().clone();
        !held.is_empty() && group().is_some_and(|group| held.contains(&group))
    }
}

impl Drop for Writer {
    fn drop(&mut self) {
        self.writers.running.lock().remove(&self.key);
    }
}

impl Drop for Held<'_> {
    fn drop(&mut self) {
        self.writers.held.lock().remove(&self.group);
    }
}
