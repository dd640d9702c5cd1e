//! Other orders of a pattern, for when the estimates are wrong.
//!
//! They differ in their first two moves, which decide most: what condition is met first, and what next. They go on greedily,
//! but do not trust the average degree of a node that is sought. Receipts name these orders, too, so a change of them is a new edition.

use super::{Move, Solver};
use crate::base::planner_statistics::Opening;
use crate::optimize::query_graph::{Length, QueryGraph};

/// Patterns with more relationships have no other orders.
const RELATIONSHIPS_MAX: usize = 12;

/// Another order of a pattern.
#[derive(Clone, Copy, Debug)]
pub struct OtherOrder {
    /// How it begins.
    pub opening: Opening,
    /// Whether a cheaper one has the same first move, the planned one included.
    pub is_second: bool,
    /// How many elements its first move scans.
    pub scanned: u64,
    /// Whether that move meets a condition, which may leave far fewer rows than estimated.
    pub meets_condition: bool,
}

/// Whether the order of a pattern may matter. A shortest path is searched from both its ends in any order.
pub fn has_other_orders(graph: &QueryGraph) -> bool {
    let mut parts = graph.relationships.iter();
    (1..=RELATIONSHIPS_MAX).contains(&parts.len())
        && graph.nodes.len() <= 2 * RELATIONSHIPS_MAX
        && !graph.is_merged
        && parts.all(|part| !matches!(part.length, Length::Shortest { .. }))
}

impl Solver<'_> {
    /// The orders from here on but for the planned one, the cheapest first.
    pub(super) fn other_orders(mut self, planned: &Self) -> Vec<OtherOrder> {
        self.avoids_hubs = true;
        let mut found = Vec::new();
        for (first, next) in (0..).zip(self.moves()) {
            let (scanned, mut begun) = (self.scanned_by(&next), self.clone());
            begun.make(next);
            // One move may be all there is to do.
            for second in 0..begun.moves().len().max(1) as u32 {
                let mut order = begun.clone();
                order.run_from(&[second]);
                let other = OtherOrder {
                    opening: [first, second],
                    is_second: false,
                    scanned,
                    meets_condition: begun.placed != self.placed,
                };
                found.push((order.total(), order.order, other));
            }
        }
        found.sort_by(|left, right| left.0.total_cmp(&right.0));
        let (mut known, mut others) = (vec![planned.order.clone()], Vec::new());
        for (_, order, other) in found {
            if !known.contains(&order) {
                let is_second = known.iter().any(|known| known.first() == order.first());
                others.push(OtherOrder { is_second, ..other });
                known.push(order);
            }
        }
        others
    }

    /// Finds everything, beginning so.
    pub(super) fn run_from(&mut self, opening: &[u32]) {
        self.avoids_hubs = true;
        for &place in opening {
            if let Some(next) = self.moves().into_iter().nth(place as usize) {
                self.make(next);
            }
        }
        self.run();
    }

    /// Places the predicates whose time has come, and gives all that can be done next.
    pub(super) fn moves(&mut self) -> Vec<Move> {
        self.place_predicates();
        let moves = Vec::from_iter(self.ways_on().into_iter().map(|(_, next)| next));
        match moves.is_empty() {
            true => self.starts(),
            false => moves,
        }
    }

    fn scanned_by(&self, next: &Move) -> u64 {
        match next {
            Move::Find(_, access) if !access.is_seek => access.rows as u64,
            Move::Scan(place, None) => self.scan_cost(*place, None) as u64,
            _ => 0,
        }
    }
}
