//! The plans that a statement could have in place of its own, and what its runs have learnt of them.
//!
//! Each looks for one pattern in another order. They are listed and made when a [trial](super) needs them.

use std::sync::{Arc, OnceLock};

use parking_lot::Mutex;

use super::schedule::Learnt;
use crate::base::planner_statistics::{Alternative, Answers};
use crate::engine::prepared::Prepared;
use crate::optimize::join_order::OtherOrder;

/// So many are tried at most.
const ALTERNATIVES_MAX: usize = 12;

/// How many elements a scan can drop by a condition in a microsecond, and how many it can pass on to a walk.
const DROPPED_PER_US: u64 = 1_000;
const PASSED_PER_US: u64 = 250;

/// See the module.
pub(crate) struct Alternatives {
    /// What the planner was told for the statement's own plan.
    pub(crate) told: Arc<Answers>,
    pub(super) listed: OnceLock<Vec<Listed>>,
    /// Of the likely ones, and of the others.
    pub(super) learnt: Mutex<[Learnt; 2]>,
}

/// One of them.
pub(super) struct Listed {
    pub(crate) alternative: Alternative,
    /// Whether it is the cheapest that begins at some condition.
    pub(super) is_likely: bool,
    /// What its first scan takes at least, in microseconds.
    pub(super) least_us: u64,
    pub(crate) plan: OnceLock<Arc<Prepared>>,
}

impl Alternatives {
    pub(crate) fn new(told: Arc<Answers>, planning_us: u64) -> Self {
        Self {
            told,
            listed: OnceLock::new(),
            learnt: Mutex::new([Learnt::after_planning(planning_us); 2]),
        }
    }

    /// Takes those that are to be tried of the other orders of each pattern: first those that begin elsewhere, at a
    /// condition, and of each pattern in turn.
    pub(super) fn list(&self, of_patterns: Vec<Vec<OtherOrder>>) {
        let mut all = Vec::new();
        for (pattern, mut orders) in (0..).zip(of_patterns) {
            orders.sort_by_key(|order| (order.is_second, !order.meets_condition));
            all.extend(
                (0..)
                    .zip(orders)
                    .map(|(rank, order)| (rank, pattern, order)),
            );
        }
        all.sort_by_key(|(rank, ..): &(u32, _, _)| *rank);
        let listed = all.into_iter().map(|(_, pattern, order)| Listed {
            alternative: Alternative {
                pattern,
                opening: order.opening,
            },
            is_likely: order.meets_condition && !order.is_second,
            least_us: order.scanned
                / if order.meets_condition {
                    DROPPED_PER_US
                } else {
                    PASSED_PER_US
                },
            plan: OnceLock::new(),
        });
        self.listed
            .get_or_init(|| listed.take(ALTERNATIVES_MAX).collect());
    }

    /// About how many bytes the plans occupy that have been made.
    pub(crate) fn bytes(&self) -> usize {
        let listed = self.listed.get().into_iter().flatten();
        let plans = listed.filter_map(|listed| listed.plan.get());
        plans.map(|plan| plan.bytes()).sum()
    }
}
