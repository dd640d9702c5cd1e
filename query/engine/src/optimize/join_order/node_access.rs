//! The choice of a way to find a node, beyond one scan or seek: a union for the arms of an OR, and a hash join.

use std::ops::Bound;

use retrograph_graph::value::Value;

use super::Solver;
use crate::optimize::index_selection;
use crate::optimize::index_selection::{Access, Candidates};
use crate::optimize::join_keys::Overlap;
use crate::optimize::query_graph::{PatternNode, QueryGraph};
use crate::plan::expression::{Comparison, Expression, Slot};
use crate::plan::operator::{Ids, Operator, Pipeline, Seek, Step};
use crate::plan::purity::{is_movable_test, is_steady};
use crate::plan::slots::expression_reads;
use crate::rules::Rule;

/// An OR of more arms is left to a filter: each branch of a union tests all arms before its own.
const ARMS_MAX: usize = 32;

/// What a node costs in a union, against one in a scan.
const UNION_COST: f64 = 4.0;

/// For fewer rows a hash join is mostly scans.
const JOINED_ROWS_MIN: f64 = 100.0;

/// In a pattern of more nodes the next start is not weighed: the time for that grows with the cube of their number.
const WEIGHED_NODES_MAX: usize = 16;

impl Solver<'_> {
    /// The cheapest way to find a node.
    pub(super) fn access(&self, node: &PatternNode) -> Access {
        let schema = self.setting.schema;
        let mut best = index_selection::best(schema, node, &self.candidates());
        if !self.setting.weighs(Rule::JoinOrder) {
            return best;
        }
        let is_joined = self.is_joined(node.slot);
        if self.rows >= JOINED_ROWS_MIN
            && is_open_range_of_row(&best.operator)
            && (is_joined || self.overlaps_within(node.slot, &best))
        {
            let mut placed = self.placed.clone();
            best.narrowed.iter().for_each(|place| placed[*place] = true);
            let others = Candidates {
                placed: &placed,
                ..self.candidates()
            };
            best = index_selection::best(schema, node, &others);
        }
        if !self.setting.weighs(Rule::IndexUnion) {
            return best;
        }
        for place in self.testing(node.slot) {
            // A scan within a union does not see the filter that would make it a join.
            let union = self
                .union(node, place)
                .filter(|union| union.is_seek || !is_joined);
            best = union.filter(|union| union.cost < best.cost).unwrap_or(best);
        }
        best
    }

    /// The same where a pattern begins. There a [pattern in a condition](super::semi_join) serves too.
    pub(super) fn start(&self, node: &PatternNode) -> Access {
        let best = self.access_or_list(node);
        if !self.setting.weighs(Rule::SemiJoinReordering)
            || !best.is_seek && self.is_joined(node.slot)
        {
            return best;
        }
        let most = best.rows;
        let ways = (self.testing(node.slot)).filter_map(|at| self.by_pattern(node, most, at));
        ways.fold(best, |best, way| match way.cost < best.cost {
            true => way,
            false => best,
        })
    }

    /// Its access, or `node IN list`: however long the list is, it beats a scan.
    fn access_or_list(&self, node: &PatternNode) -> Access {
        let best = self.access(node);
        if best.is_seek || !self.setting.weighs(Rule::JoinOrder) {
            return best;
        }
        self.listed(node.slot).map_or(best, |(ids, place)| {
            index_selection::by_ids(node.slot, ids, place)
        })
    }

    /// What it costs at least to begin another part of the pattern for all rows, if one is left.
    pub(super) fn next_start_cost(&self) -> f64 {
        if self.graph.nodes.len() > WEIGHED_NODES_MAX {
            return 0.0;
        }
        let left = self
            .graph
            .nodes
            .iter()
            .filter(|node| !self.is_bound(node.slot));
        self.rows
            * left
                .map(|node| self.start(node).cost)
                .reduce(f64::min)
                .unwrap_or(0.0)
    }

    /// The list of a predicate `element IN list`, and the place of that.
    pub(super) fn listed(&self, element: Slot) -> Option<(Ids, usize)> {
        self.testing(element).find_map(|place| {
            let Expression::In(item, list) = &self.graph.predicates[place].expression else {
                return None;
            };
            let is_own = matches!(**item, Expression::Slot(slot) if slot == element);
            let is_known = is_steady(list) && !expression_reads(list).contains(&element);
            (is_own && is_known).then(|| {
                (
                    Ids {
                        value: (**list).clone(),
                        is_list: true,
                    },
                    place,
                )
            })
        })
    }

    /// Whether a seek would pair each node of one list with each of another, where one step leads there. No estimate says how
    /// long the lists are, and that walk takes no more than the relationships of the first.
    pub(super) fn pairs_lists(&self, node: Slot, access: &Access) -> bool {
        access.is_of_unknown_list() && self.has_sought_list && self.connecting(node) <= 1.0
    }

    /// The open predicates that wait for nothing but a node.
    fn testing(&self, node: Slot) -> impl Iterator<Item = usize> {
        let waits = move |place: usize| {
            self.graph.predicates[place]
                .reads
                .difference(&self.bound)
                .eq([&node])
        };
        (0..self.placed.len()).filter(move |place| !self.placed[*place] && waits(*place))
    }

    /// Whether something of a node has to equal something of the row.
    fn is_joined(&self, node: Slot) -> bool {
        self.testing(node).any(|place| {
            let Expression::Compare(Comparison::Equal, left, right) =
                &self.graph.predicates[place].expression
            else {
                return false;
            };
            let (left, right) = (expression_reads(left), expression_reads(right));
            let mut ways = [(&left, &right), (&right, &left)].into_iter();
            ways.any(|(own, other)| {
                own.iter().eq([&node]) && !other.is_empty() && !other.contains(&node)
            })
        })
    }

    /// Whether something of a node has to have [a value in common](Overlap) with something of the row, and no predicate can fail for
    /// the nodes that a range would have left out.
    fn overlaps_within(&self, node: Slot, range: &Access) -> bool {
        let predicates = &self.graph.predicates;
        let Some(&guard) = range.narrowed.first() else {
            return false;
        };
        let is_safe = |at: usize| {
            let own = &predicates[at];
            match own.may_raise {
                true => at >= guard,
                false => is_movable_test(&own.expression),
            }
        };
        let overlaps = |at: usize| Overlap::of(&[node].into(), &predicates[at].expression);
        self.testing(node).all(is_safe) && self.testing(node).find_map(overlaps).is_some()
    }

    /// A branch for each arm of a predicate, if that is an OR which no other one has to guard.
    fn union(&self, node: &PatternNode, place: usize) -> Option<Access> {
        let predicate = &self.graph.predicates[place];
        let Expression::Or(arms) = &predicate.expression else {
            return None;
        };
        let is_guarded = predicate.may_raise && self.placed[..place].contains(&false);
        if is_guarded || arms.len() > ARMS_MAX || !is_steady(&predicate.expression) {
            return None;
        }
        let ways = Vec::from_iter(arms.iter().map(|arm| self.access_by(node, arm)));
        let branches = ways
            .iter()
            .enumerate()
            .map(|(at, way)| self.branch(node, way, &arms[..at], &arms[at]));
        Some(Access {
            operator: Operator::Union(branches.collect()),
            rows: ways.iter().map(|way| way.rows).sum(),
            cost: ways.iter().map(|way| UNION_COST * way.cost).sum(),
            label: node.labels.first().cloned(),
            solved: vec![place],
            narrowed: Vec::new(),
            is_seek: ways.iter().all(|way| way.is_seek),
            is_unique: false,
        })
    }

    /// The cheapest scan or seek for a node that also meets one arm.
    fn access_by(&self, node: &PatternNode, arm: &Expression) -> Access {
        let open = self
            .testing(node.slot)
            .map(|place| &self.graph.predicates[place]);
        let open = open.filter(|predicate| !matches!(predicate.expression, Expression::Or(_)));
        let mut graph = QueryGraph {
            nodes: vec![node.clone()],
            predicates: open.cloned().collect(),
            ..QueryGraph::default()
        };
        graph.demand(arm.clone(), true);
        let candidates = Candidates {
            predicates: &graph.predicates,
            placed: &vec![false; graph.predicates.len()],
            bound: &self.bound,
        };
        index_selection::best(self.setting.schema, &graph.nodes[0], &candidates)
    }

    /// Finds the nodes for which an arm is the first that holds. So each comes once, and no arm is asked that OR would not ask.
    fn branch(
        &self,
        node: &PatternNode,
        way: &Access,
        earlier: &[Expression],
        arm: &Expression,
    ) -> Pipeline {
        let mut labels = node.labels.clone();
        labels.retain(|label| Some(label) != way.label.as_ref());
        let labels = (!labels.is_empty())
            .then(|| Expression::HasLabels(Box::new(Expression::Slot(node.slot)), labels));
        let is_first = none_holds(earlier);
        let step = |operator, rows: f64| Step {
            operator,
            clause: self.setting.clause,
            id: 0,
            rows_estimated: self.rows * rows,
        };
        let mut steps = vec![
            step(Operator::Argument, 1.0),
            step(way.operator.clone(), way.rows),
        ];
        let tests = labels.into_iter().chain(is_first).chain([arm.clone()]);
        steps.extend(tests.map(|test| step(Operator::Filter(test), way.rows)));
        Pipeline { steps }
    }
}

/// That none of some arms is true, if there are any.
pub(super) fn none_holds(arms: &[Expression]) -> Option<Expression> {
    (!arms.is_empty()).then(|| {
        let known = vec![
            Expression::Or(arms.to_vec()),
            Expression::Literal(Value::Bool(false)),
        ];
        Expression::Not(Box::new(Expression::Coalesce(known)))
    })
}

/// Whether it seeks all values beyond one of the row, as for `a.id < b.id`.
fn is_open_range_of_row(operator: &Operator) -> bool {
    let Operator::SeekNodes {
        seek: Seek::Range(end, Bound::Unbounded) | Seek::Range(Bound::Unbounded, end),
        ..
    } = operator
    else {
        return false;
    };
    matches!(end, Bound::Included(value) | Bound::Excluded(value) if !expression_reads(value).is_empty())
}
