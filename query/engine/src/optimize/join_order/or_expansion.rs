//! Patterns with an OR about several of their elements: `MATCH (a)-[r]->(b) WHERE a.id = $id OR b.id = $id`.
//!
//! No one start serves all arms, so the whole pattern is solved once for each. A branch has the matches for which its arm is the
//! first that holds.

use super::node_access::none_holds;
use super::semi_join::{all_conditions, is_plain};
use super::{RUN_COST, Solution, Solver, enumeration, is_scan};
use crate::optimize::query_graph::{Length, QueryGraph};
use crate::plan::expression::Expression;
use crate::plan::operator::{Operator, Step};
use crate::plan::purity::is_steady;
use crate::rules::Rule;

/// Planning takes time by the product of the arms, the relationships, and the conditions that are weighed.
const ARMS_MAX: usize = 8;
const RELATIONSHIPS_MAX: usize = 8;
const CONDITIONS_MAX: usize = 2;

/// By how much the branches have to beat the planned order.
const GAIN_MIN: f64 = 2.0;

impl Solver<'_> {
    /// A union from here on, if that costs clearly less than so much.
    pub(super) fn by_arms(&self, planned: f64) -> Option<Solution> {
        let is_weighed = self.setting.weighs(Rule::OrExpansion) && !self.is_large();
        let places = (0..self.graph.predicates.len()).filter(|_| is_weighed);
        let ors = places.filter_map(|place| Some((place, self.arms(place)?)));
        let unions = (ors.take(CONDITIONS_MAX))
            .filter_map(|(place, arms)| self.union_of(place, arms, planned / GAIN_MIN));
        unions.min_by(|left, right| left.cost.total_cmp(&right.cost))
    }

    /// Those of a predicate, unless they are plain conditions on one node, for which [that has a union](super::node_access).
    fn arms(&self, place: usize) -> Option<&[Expression]> {
        let predicate = &self.graph.predicates[place];
        let Expression::Or(arms) = &predicate.expression else {
            return None;
        };
        let open = predicate.reads.difference(&self.bound).count();
        let is_apart = open > 1 || open == 1 && !is_steady(&predicate.expression);
        let are_plain = || arms.iter().all(is_plain);
        (is_apart && arms.len() <= ARMS_MAX && are_plain() && can_be_copied(self.graph))
            .then_some(arms)
    }

    /// The union, if it costs less than a limit and no branch has to scan.
    fn union_of(&self, place: usize, arms: &[Expression], limit: f64) -> Option<Solution> {
        let mut cost = self.setting.rows * RUN_COST * arms.len() as f64;
        let (mut branches, mut rows) = (Vec::new(), 0.0);
        for (at, arm) in arms.iter().enumerate() {
            let mut graph = (cost < limit).then(|| self.graph.clone())?;
            let later = graph.predicates.split_off(place + 1);
            let in_where = graph.predicates.pop()?.in_where;
            graph.demand(arm.clone(), in_where);
            if let Some(is_first) = none_holds(&arms[..at]) {
                graph.demand(is_first, in_where);
            }
            graph.predicates.extend(later);
            let branch = enumeration::cheapest(Solver::new(&graph, &self.bound, self.setting));
            if branch.steps.iter().any(is_scan) {
                return None;
            }
            (cost, rows) = (cost + branch.total(), rows + branch.rows);
            branches.push(branch.into_pipeline());
        }
        let steps = vec![Step {
            operator: Operator::Union(branches),
            clause: self.setting.clause,
            id: 0,
            rows_estimated: rows,
        }];
        (cost < limit).then_some(Solution {
            steps,
            rows,
            cost,
            rules: [Rule::OrExpansion].into_iter().collect(),
        })
    }
}

/// Whether a pattern may stand in several branches. No walk of variable length goes breadth first there, and a value would be drawn in each.
fn can_be_copied(graph: &QueryGraph) -> bool {
    let (parts, mut predicates) = (&graph.relationships, graph.predicates.iter());
    parts.len() <= RELATIONSHIPS_MAX
        && parts.iter().all(|part| part.length == Length::One)
        && graph.drawn.is_empty()
        && predicates.all(|predicate| all_conditions(&predicate.expression, &is_steady))
}
