//! Hands patterns to the planner, and counts those that have several orders: an alternative names one by its number.

use crate::bind::Binder;
use crate::optimize::join_order;
use crate::optimize::join_order::{Setting, Solution};
use crate::optimize::query_graph::QueryGraph;
use crate::plan::slots::Earlier;
use crate::rules::Rule;

/// The steps of a pattern, before they are a part of the plan.
pub(super) struct Ordered {
    pub(super) solution: Solution,
    /// The number of the pattern, if it has several orders.
    pub(super) number: Option<u32>,
    /// Whether a trial has asked for this order.
    pub(super) is_tried: bool,
}

impl Binder<'_> {
    /// Plans a query graph for the rows that come in.
    pub(crate) fn solve(&self, graph: &QueryGraph, earlier: Earlier, rows: f64) -> Solution {
        self.adopt(self.ordered(graph, earlier, rows).solution)
    }

    /// Numbers a query graph, and plans it in the order that is being tried, or else in the cheapest.
    pub(super) fn ordered(&self, graph: &QueryGraph, earlier: Earlier, rows: f64) -> Ordered {
        let (bound, setting) = (graph.arguments(earlier), self.setting(rows));
        let has_other_orders =
            join_order::has_other_orders(graph) && self.rules.applies(Rule::JoinOrder);
        let number = has_other_orders.then(|| self.patterns.replace(self.patterns.get() + 1));
        let opening = number.and_then(|number| {
            let other_orders = || join_order::other_orders(graph, &bound, setting);
            if let Some(of_patterns) = self.other_orders {
                of_patterns.borrow_mut().push(other_orders());
            }
            let alternative = self.schema.alternative().filter(|it| it.pattern == number);
            match self.rules.settings.stress.takes_last_order {
                false => alternative.map(|alternative| alternative.opening),
                true => other_orders().last().map(|order| order.opening),
            }
        });
        Ordered {
            solution: join_order::solve(graph, &bound, setting, opening),
            number,
            is_tried: opening.is_some(),
        }
    }

    /// Has no other order of a pattern tried, because a larger pattern has taken its place.
    pub(super) fn forget_orders(&self, number: u32) {
        if let Some(of_patterns) = self.other_orders
            && let Some(orders) = of_patterns.borrow_mut().get_mut(number as usize)
        {
            orders.clear();
        }
    }

    /// Records the rules of a solution that becomes a part of the plan.
    pub(super) fn adopt(&self, solution: Solution) -> Solution {
        solution.rules.iter().for_each(|rule| self.rules.note(rule));
        solution
    }

    /// Plans a query graph in the cheapest order, whichever is being tried.
    pub(crate) fn cheapest(&self, graph: &QueryGraph, earlier: Earlier, rows: f64) -> Solution {
        join_order::solve(graph, &graph.arguments(earlier), self.setting(rows), None)
    }

    fn setting(&self, rows: f64) -> Setting<'_> {
        Setting {
            schema: self.schema,
            clause: self.clause,
            rows,
            rules: &self.rules,
            is_stopped: self.is_stopped,
        }
    }
}
