//! Keeps the log of a group until the archive has it.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use parking_lot::Mutex;

/// Whether the logs of a database are archived.
#[derive(Clone, Default)]
pub(crate) struct Archiving {
    pub is_on: Arc<AtomicBool>,
    /// How much log of one group may wait for the archive.
    pub bytes_max: Arc<AtomicU64>,
}

/// How much of the log of one group may be purged.
#[derive(Default)]
pub(crate) struct LogHold {
    archiving: Archiving,
    /// The last entry that the archive is known to have.
    archived: AtomicU64,
    /// The flushes whose entries are held: the last index and the bytes of each.
    held: Mutex<VecDeque<(u64, u64)>>,
}

impl LogHold {
    pub(crate) fn new(archiving: Archiving) -> Self {
        Self {
            archiving,
            ..Self::default()
        }
    }

    pub(crate) fn release(&self, index: u64) {
        self.archived.fetch_max(index, Ordering::Relaxed);
    }

    /// The last entry that may be purged after a flush of so many bytes. A full disk would stop the database, so the hold
    /// gives way at its limit, and the archive has a gap.
    pub(crate) fn purgeable(&self, flushed: u64, bytes: u64) -> u64 {
        if !self.archiving.is_on.load(Ordering::Relaxed) {
            return flushed;
        }
        let (archived, mut held) = (self.archived.load(Ordering::Relaxed), self.held.lock());
        held.push_back((flushed, bytes));
        held.retain(|(index, bytes)| *index > archived && *bytes > 0);
        if held.iter().map(|(_, bytes)| bytes).sum::<u64>()
            > self.archiving.bytes_max.load(Ordering::Relaxed)
        {
            held.clear();
            return flushed;
        }
        // The last archived entry stays, because it tells whether a bulk load behind it has its files in the log.
        flushed.min(archived.saturating_sub(1))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_log_waits_for_the_archive_up_to_a_limit() {
        let archiving = Archiving::default();
        let hold = LogHold::new(archiving.clone());
        assert_eq!(hold.purgeable(10, 60), 10);
        archiving.is_on.store(true, Ordering::Relaxed);
        archiving.bytes_max.store(100, Ordering::Relaxed);
        assert_eq!(hold.purgeable(20, 60), 0);
        hold.release(25);
        assert_eq!(hold.purgeable(30, 60), 24);
        assert_eq!(hold.purgeable(40, 60), 40);
    }
}
