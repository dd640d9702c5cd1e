//! The order of a pattern by dynamic programming.
//!
//! Of all orders that have found the same parts only the cheapest is gone on with. So a step is taken that makes more rows
//! than another, if it leads to a condition that leaves few.

use std::collections::BTreeMap;

use super::Solver;
use crate::optimize::query_graph::{Length, QueryGraph};
use crate::plan::slots::SlotSet;
use crate::rules::Rule;

/// Patterns with more relationships keep their greedy order.
const RELATIONSHIPS_MAX: usize = 12;

/// How many of the orders that are equally far are gone on with: the cheapest.
const ORDERS_MAX: usize = 32;

/// By how much an order has to beat the greedy one. The cheapest of many estimates is likely to be too low.
const GAIN_MIN: f64 = 1.5;

/// The relationships that an order has found, and the slots that it has bound.
type Reached = (Vec<bool>, SlotSet);

/// The greedy order from `start` on, or one that is clearly cheaper.
pub(super) fn cheapest(start: Solver<'_>) -> Solver<'_> {
    let (setting, mut greedy) = (start.setting, start.clone());
    greedy.run();
    match setting.weighs(Rule::JoinEnumeration) && !start.is_large() {
        true => cheaper(start, &greedy).unwrap_or(greedy),
        false => greedy,
    }
}

fn cheaper<'a>(mut start: Solver<'a>, greedy: &Solver<'a>) -> Option<Solver<'a>> {
    if !is_searched(start.graph) {
        return None;
    }
    let (mut best, mut limit) = (None, greedy.total() / GAIN_MIN);
    start.place_predicates();
    let mut open = Open::default();
    open.offer(start);
    while let Some(orders) = open.least_far() {
        for mut order in orders {
            let moves = order.moves();
            if moves.is_empty() && !order.found.contains(&false) {
                order.run();
                if order.total() < limit {
                    limit = order.total();
                    order.applied.insert(Rule::JoinEnumeration);
                    best = Some(order);
                }
                continue;
            }
            for next in moves {
                let mut longer = order.clone();
                longer.make(next);
                longer.place_predicates();
                if longer.cost < limit {
                    open.offer(longer);
                }
            }
        }
    }
    best
}

/// Whether a pattern has several orders, and estimates for each step. Shortest and quantified paths have none.
fn is_searched(graph: &QueryGraph) -> bool {
    let mut parts = graph.relationships.iter();
    (2..=RELATIONSHIPS_MAX).contains(&parts.len())
        && parts.all(|part| {
            !part.is_bound && matches!(part.length, Length::One | Length::Variable { .. })
        })
}

/// Orders that are not at their end, by how many parts they have found.
#[derive(Default)]
struct Open<'a>(BTreeMap<usize, BTreeMap<Reached, Solver<'a>>>);

impl<'a> Open<'a> {
    /// Keeps an order unless a cheaper one has reached the same.
    fn offer(&mut self, order: Solver<'a>) {
        let nodes = order.graph.nodes.iter();
        let nodes = nodes.filter(|node| order.is_bound(node.slot));
        let parts = nodes.count() + order.found.iter().filter(|found| **found).count();
        let equally_far = self.0.entry(parts).or_default();
        let reached = (order.found.clone(), order.bound.clone());
        let known = equally_far.get(&reached);
        if known.is_none_or(|known| order.total() < known.total()) {
            equally_far.insert(reached, order);
        }
    }

    /// Takes the orders that have found least.
    fn least_far(&mut self) -> Option<Vec<Solver<'a>>> {
        let mut orders: Vec<_> = self.0.pop_first()?.1.into_values().collect();
        orders.sort_by(|left, right| left.total().total_cmp(&right.total()));
        orders.truncate(ORDERS_MAX);
        Some(orders)
    }
}
