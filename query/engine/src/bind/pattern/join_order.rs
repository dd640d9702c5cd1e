//! Hands patterns to the planner, and counts those that have several orders: an alternative names one by its number.

use crate::bind::Binder;
use crate::optimize::join_order;
use crate::optimize::join_order::{Setting, Solution};
use crate::optimize::query_graph::QueryGraph;
use crate::plan::slots::Earlier;
use crate::rules::Rule;

impl Binder<'_> {
    /// Plans a query graph for the rows that come in.
    pub(crate) fn solve(&self, graph: &QueryGraph, earlier: Earlier, rows: f64) -> Solution {
        let (bound, setting) = (graph.arguments(earlier), self.setting(rows));
        if !join_order::has_other_orders(graph) || !self.rules.applies(Rule::JoinOrder) {
            return self.adopt(join_order::solve(graph, &bound, setting, None));
        }
        let number = self.patterns.replace(self.patterns.get() + 1);
        let other_orders = || join_order::other_orders(graph, &bound, setting);
        if let Some(of_patterns) = self.other_orders {
            of_patterns.borrow_mut().push(other_orders());
        }
        let alternative = self.schema.alternative().filter(|it| it.pattern == number);
        let opening = match self.rules.settings.stress.takes_last_order {
            false => alternative.map(|alternative| alternative.opening),
            true => other_orders().last().map(|order| order.opening),
        };
        self.adopt(join_order::solve(graph, &bound, setting, opening))
    }

    /// Records the rules of a solution that becomes a part of the plan.
    pub(super) fn adopt(&self, solution: Solution) -> Solution {
        solution.rules.iter().for_each(|rule| self.rules.note(rule));
        solution
    }

    /// The same in the cheapest order, whichever is being tried.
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
