//! Tells when the data has drifted so far from the counts of a cached plan that the plan is made again.

use std::sync::atomic::{AtomicU64, Ordering};

use retrograph_graph::{Counted, Estimates, Graph};

use crate::base::planner_statistics::Answers;

/// A count has drifted if it has grown or shrunk by this factor. A graph that only grows therefore replans a query rarely.
const FACTOR: u64 = 2;

/// Below this, counts differ too little for plans to matter.
const COUNT_MIN: u64 = 100;

/// The counts for which a plan was made.
pub(super) struct PlannedCounts {
    counts: Box<[(Counted, u64)]>,
    /// The last version at which none had drifted.
    checked: AtomicU64,
}

impl PlannedCounts {
    /// Those of some estimates that the planner has asked for. A restricted caller has no estimates, so its plans never drift.
    pub(super) fn new(asked: &Answers, estimates: Option<&Estimates>) -> Self {
        let nodes = asked.nodes.keys().copied().map(Counted::Nodes);
        let relationships = asked
            .relationships
            .keys()
            .copied()
            .map(Counted::Relationships);
        let indexes = asked.indexes.values().flatten().map(|(index, _)| *index);
        let indexes = indexes.chain(asked.rows.values().flatten().map(|(index, ..)| *index));
        let all = nodes
            .chain(relationships)
            .chain(indexes.map(Counted::Entries));
        Self {
            counts: all
                .filter_map(|counted| Some((counted, estimates?.count(counted))))
                .collect(),
            checked: AtomicU64::new(u64::MAX),
        }
    }

    /// Whether one of them is far from what the graph has now.
    pub(super) fn have_drifted(&self, graph: &Graph) -> bool {
        let version = graph.latest().0;
        if self.checked.load(Ordering::Relaxed) == version {
            return false;
        }
        let has_drifted = |(counted, then): &(Counted, u64)| {
            let now = graph.estimate(*counted);
            now.max(*then) >= COUNT_MIN.max(FACTOR.saturating_mul(now.min(*then)))
        };
        let have_drifted = self.counts.iter().any(has_drifted);
        if !have_drifted {
            self.checked.store(version, Ordering::Relaxed);
        }
        have_drifted
    }
}
