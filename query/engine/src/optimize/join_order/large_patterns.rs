//! Patterns of many nodes, as programs write them. Playing each start through takes time by the fourth power of their number, so
//! the starts are ranked once, by what their first step costs.

use super::{Move, Solver};
use crate::rules::Rule;

/// A pattern with more nodes is large.
const NODES_MAX: usize = 48;

impl Solver<'_> {
    pub(super) fn is_large(&self) -> bool {
        self.graph.nodes.len() > NODES_MAX && self.setting.weighs(Rule::JoinOrder)
    }

    /// The starts of a large pattern, the cheapest first; none of another.
    pub(super) fn ranked_starts(&self) -> Vec<Move> {
        if !self.is_large() {
            return Vec::new();
        }
        let mut starts = Vec::from_iter(self.starts().into_iter().map(|start| {
            let cost = match &start {
                Move::Find(_, access) => access.cost.max(access.rows),
                Move::Scan(place, seek) => self.scan_cost(*place, seek.as_ref()),
                Move::Walk { .. } => 0.0,
            };
            (cost, start)
        }));
        starts.sort_by(|left, right| left.0.total_cmp(&right.0));
        starts.into_iter().map(|(_, start)| start).collect()
    }

    /// One of them, if nothing of it has been found meanwhile. What has been may serve to seek its node.
    pub(super) fn renewed(&self, start: Move) -> Option<Move> {
        match start {
            Move::Find(place, _) => {
                let node = &self.graph.nodes[place];
                (!self.is_bound(node.slot)).then(|| Move::Find(place, Box::new(self.start(node))))
            }
            Move::Scan(place, _) | Move::Walk { place, .. } => {
                let part = &self.graph.relationships[place];
                (!self.is_bound(part.left) && !self.is_bound(part.right)).then_some(start)
            }
        }
    }
}
