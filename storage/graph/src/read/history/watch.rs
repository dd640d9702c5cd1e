//! Whether a view has changed, and in which elements: for those who keep something that they have made of it.

use std::sync::Arc;

use crate::ids::{ElementId, SystemTime, Version};
use crate::read::RawRead;
use crate::transaction::overlay::ElementWrites;

/// Follows a view as it comes to see more of the writes of its transaction.
pub struct ElementWatch {
    read: RawRead,
    /// Those that the view has not seen.
    writes: Arc<parking_lot::Mutex<ElementWrites>>,
}

/// The same for nodes alone.
pub struct NodeWatch(pub(crate) ElementWatch);

/// Views of one transaction, or of none, show the same if their stamps are equal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ViewStamp {
    version: Version,
    instant: Option<SystemTime>,
    /// If own writes are seen: below which sequence, and how many there have been.
    writes: Option<(u64, u64)>,
}

impl RawRead {
    /// Its stamp.
    #[must_use]
    pub fn stamp(&self) -> ViewStamp {
        let own = self.written();
        ViewStamp {
            version: self.version,
            instant: self.valid_instant(),
            writes: own.map(|own| own.with(|overlay, below| (below, overlay.changes))),
        }
    }

    /// Begins to follow the view.
    #[must_use]
    pub fn watch_elements(&self) -> ElementWatch {
        ElementWatch {
            read: self.clone(),
            writes: self.own.as_ref().map(|own| own.watch()).unwrap_or_default(),
        }
    }
}

impl ElementWatch {
    /// Goes on to a view, and gives the elements that may look otherwise there than in the last one, ascending. `None` if
    /// that may be any: the view is of another version, instant or transaction, it sees less, or the
    /// writes between the two have been staged.
    pub(crate) fn advance_to(&mut self, read: &RawRead) -> Option<Vec<ElementId>> {
        let state = |read: &RawRead| {
            (
                Arc::as_ptr(&read.replica),
                read.version,
                read.valid_instant(),
            )
        };
        let follows = match (&self.read.own, &read.own) {
            (Some(before), Some(now)) => now.includes(before),
            (before, now) => before.is_none() && now.is_none(),
        };
        if !follows || state(read) != state(&self.read) {
            return None;
        }
        self.read.own.clone_from(&read.own);
        let below = read
            .own
            .as_ref()
            .map_or(0, |own| own.with(|_, below| below));
        self.writes.lock().take_below(below)
    }
}
