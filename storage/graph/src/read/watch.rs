//! Which nodes a transaction changes, for those who keep something that they have made of its view.

use std::sync::Arc;

use super::GraphRead;
use crate::ids::NodeId;
use crate::overlay::NodeWrites;

/// Follows a view as it comes to see more of the writes of its transaction.
pub struct NodeWatch {
    read: GraphRead,
    /// Those that the view has not seen.
    writes: Arc<NodeWrites>,
}

impl GraphRead {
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
