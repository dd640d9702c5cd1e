//! Whether a view has changed, and in which nodes: for those who keep something that they have made of it.

use std::sync::Arc;

use super::GraphRead;
use crate::ids::{NodeId, SystemTime, Version};
use crate::overlay::NodeWrites;

/// Follows a view as it comes to see more of the writes of its transaction.
pub struct NodeWatch {
    read: GraphRead,
    /// Those that the view has not seen.
    writes: Arc<NodeWrites>,
}

/// Views of one transaction, or of none, show the same if their stamps are equal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ViewStamp {
    version: Version,
    instant: Option<SystemTime>,
    /// If own writes are seen: below which sequence, and how many there have been.
    writes: Option<(u64, u64)>,
}

impl GraphRead {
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
    pub fn watch_nodes(&self) -> NodeWatch {
        NodeWatch {
            read: self.clone(),
            writes: self.own.as_ref().map(|own| own.watch()).unwrap_or_default(),
        }
    }
}

impl NodeWatch {
    /// Goes on to a view, and gives the nodes that may look otherwise there than in the last one, ascending. `None` if
    /// that may be any: the view is of another version, instant or transaction, or it sees less.
    pub fn advance(&mut self, read: &GraphRead) -> Option<Vec<NodeId>> {
        let state = |read: &GraphRead| {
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
        let mut writes = self.writes.lock();
        let seen = writes.extract_if(..(below, NodeId(0)), |_| true);
        let mut nodes: Vec<NodeId> = seen.map(|(_, node)| node).collect();
        nodes.sort_unstable();
        nodes.dedup();
        Some(nodes)
    }
}
