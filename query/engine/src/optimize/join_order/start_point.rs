//! Queries that begin with most relationships of a type: `MATCH (a:Account)-[t:PAID]->(b:Account)`.
//!
//! The order of a pattern is chosen without a look at what is read behind it. For this one that decides: counts for each `b` are
//! the degrees of `b`, `sum(t.amount)` is quickest in the order of the columns of the type, and an index has the first `b` of an order.

use retrograph_graph::ids::Direction;

use crate::optimize::aggregate::count_to_degree::only_count;
use crate::optimize::cost;
use crate::optimize::limit::ordered_index;
use crate::plan::expression::{Expression, LabelToken, Slot, TypeToken};
use crate::plan::operator::{Operator, Pipeline, Step, Walk};
use crate::plan::schema::Schema;
use crate::plan::visit;
use crate::rules::{Rule, Rules};

/// The part of the relationships that a walk has to find at least.
const FOUND_MIN: f64 = 0.5;

/// With fewer for each node of an end, the relationships are quicker to pass than the degrees.
const RELATIONSHIPS_PER_NODE_MIN: f64 = 2.0;

/// A node of the pattern, and the labels that are asked of it.
struct End {
    node: Slot,
    labels: Vec<LabelToken>,
}

/// The first steps of a query, which find the relationships and their ends.
struct Pattern {
    /// Start and end.
    ends: [End; 2],
    relationship: Slot,
    types: Vec<TypeToken>,
    is_directed: bool,
    /// The node from which they walk; none if they scan the relationships.
    from: Option<Slot>,
    /// The number of the first step behind them.
    behind: usize,
}

impl Pattern {
    fn of(steps: &[Step], schema: &dyn Schema) -> Option<Self> {
        let [unit, scan, next, ..] = steps else {
            return None;
        };
        let end = |node: &Slot| End {
            node: *node,
            labels: Vec::new(),
        };
        let mut pattern = match (&unit.operator, &scan.operator, &next.operator) {
            (
                Operator::Unit,
                Operator::ScanRelationships {
                    relationship,
                    start,
                    end: other,
                    types,
                    directed,
                },
                _,
            ) if start != other => Self {
                ends: [start, other].map(end),
                relationship: *relationship,
                types: types.clone(),
                is_directed: *directed,
                from: None,
                behind: 2,
            },
            (
                Operator::Unit,
                Operator::ScanNodes { node, label },
                Operator::Expand { walk, relationship },
            ) if walk.from == *node
                && !walk.into
                && next.rows_estimated >= FOUND_MIN * cost::relationships(schema, &walk.types) =>
            {
                let mut ends = [node, &walk.to].map(end);
                ends[0].labels.extend(label.clone());
                if walk.direction == Some(Direction::Incoming) {
                    ends.reverse();
                }
                Self {
                    ends,
                    relationship: (*relationship)?,
                    types: walk.types.clone(),
                    is_directed: walk.direction.is_some(),
                    from: Some(*node),
                    behind: 3,
                }
            }
            _ => return None,
        };
        while let Some(step) = steps.get(pattern.behind)
            && let Some((end, labels)) = (pattern.ends.iter_mut()).find_map(|end| {
                step.operator
                    .labels_of(end.node)
                    .map(|labels| (end, labels))
            })
        {
            end.labels.extend_from_slice(labels);
            pattern.behind += 1;
        }
        Some(pattern)
    }

    /// Whether the steps behind it group its rows by both ends, or drop duplicates so. There are about as many groups as rows then.
    fn is_grouped_by_ends(&self, steps: &[Step]) -> bool {
        let mut operators = steps[self.behind..].iter().map(|step| &step.operator);
        let grouping = operators.find(|operator| !matches!(operator, Operator::Project(_)));
        let is_key = |end: &End| match grouping {
            Some(Operator::Distinct { slots, .. }) => slots.contains(&end.node),
            Some(Operator::Aggregate { keys, .. }) => keys
                .iter()
                .any(|(_, key)| matches!(key, Expression::Slot(slot) if *slot == end.node)),
            _ => false,
        };
        self.ends.iter().all(is_key)
    }

    /// Makes it a scan of so many nodes of one end, and a walk from there.
    fn walk(&self, pipeline: &mut Pipeline, direction: Direction, nodes: f64) {
        let [from, to] = [direction, direction.reverse()].map(|at| &self.ends[at as usize]);
        let scan = Operator::ScanNodes {
            node: from.node,
            label: from.labels.first().cloned(),
        };
        let expand = Operator::Expand {
            walk: Walk {
                from: from.node,
                to: to.node,
                into: false,
                direction: self.is_directed.then_some(direction),
                types: self.types.clone(),
                distinct_from: Vec::new(),
                repeats_from: Vec::new(),
            },
            relationship: Some(self.relationship),
        };
        let rows = pipeline.steps[self.behind - 1].rows_estimated;
        let filter = to.filter().map(|filter| (filter, rows));
        self.replace(
            pipeline,
            [(scan, nodes), (expand, rows)].into_iter().chain(filter),
        );
    }

    /// Puts other operators in the place of its steps, each with the rows that are estimated for it.
    fn replace(&self, pipeline: &mut Pipeline, operators: impl Iterator<Item = (Operator, f64)>) {
        let clause = pipeline.steps[1].clause;
        let steps = operators.map(|(operator, rows_estimated)| Step {
            operator,
            clause,
            id: 0,
            rows_estimated,
        });
        pipeline.steps.splice(1..self.behind, steps);
    }
}

impl End {
    fn filter(&self) -> Option<Operator> {
        let node = Box::new(Expression::Slot(self.node));
        (!self.labels.is_empty())
            .then(|| Operator::Filter(Expression::HasLabels(node, self.labels.clone())))
    }
}

/// Has a query walk from the end for which it counts, so that [degrees](crate::optimize::aggregate::count_to_degree) can answer; and from either if it groups by
/// both, so that its groups are [ordered](crate::optimize::aggregate::streaming).
pub(crate) fn begin_at_groups(pipeline: &mut Pipeline, schema: &dyn Schema, rules: &Rules) {
    let Some(pattern) = Pattern::of(&pipeline.steps, schema) else {
        return;
    };
    let behind = &pipeline.steps[pattern.behind..];
    let is_paired = pattern.is_grouped_by_ends(&pipeline.steps);
    let ways = Direction::ALL.into_iter().filter_map(|direction| {
        let [from, to] = [direction, direction.reverse()].map(|at| &pattern.ends[at as usize]);
        let is_counted = only_count(behind, from.node, &[to.node, pattern.relationship], false);
        (is_counted || is_paired).then_some((direction, from))
    });
    let ways = Vec::from_iter(ways);
    if ways.iter().any(|(_, from)| Some(from.node) == pattern.from) {
        return;
    }
    let all = cost::relationships(schema, &pattern.types);
    let chosen = ways.into_iter().find_map(|(direction, from)| {
        let nodes = match &from.labels[..] {
            [] => cost::nodes(schema),
            [label] => cost::nodes_with(schema, label),
            _ => return None,
        };
        (nodes * RELATIONSHIPS_PER_NODE_MIN <= all).then_some((direction, nodes))
    });
    if let Some((direction, nodes)) = chosen {
        rules.note(Rule::StartAtGroupKey);
        pattern.walk(pipeline, direction, nodes);
    }
}

/// Has a query walk from the end by which it wants its first rows, if an index has that order and most of these nodes have a row.
pub(crate) fn begin_at_order(pipeline: &mut Pipeline, schema: &dyn Schema, rules: &Rules) {
    let Some(pattern) = Pattern::of(&pipeline.steps, schema) else {
        return;
    };
    let (own, behind) = pipeline.steps.split_at(pattern.behind);
    let rows = own[own.len() - 1].rows_estimated;
    let chosen = Direction::ALL.into_iter().find_map(|direction| {
        let from = &pattern.ends[direction as usize];
        let (top, [label]) = (ordered_index::behind(from.node, behind)?, &from.labels[..]) else {
            return None;
        };
        // A condition may keep so few that all relationships have to be passed.
        let is_condition = |step: &Step| matches!(&step.operator, Operator::Filter(test) if !matches!(test, Expression::HasLabels(..)));
        let nodes = cost::nodes_with(schema, label);
        (Some(from.node) != pattern.from
            && nodes >= ordered_index::NODES_MIN as f64
            && rows >= FOUND_MIN * nodes
            && !behind[..top.place].iter().any(is_condition)
            && ordered_index::index_on(label, top.key, schema).is_some())
        .then_some((direction, nodes))
    });
    if let Some((direction, nodes)) = chosen {
        rules.note(Rule::StartAtSortKey);
        pattern.walk(pipeline, direction, nodes);
    }
}

/// Has a query scan the relationships, if it aggregates or sorts their properties. The lists of nodes name them in no order.
pub(crate) fn scan_relationships(pipeline: &mut Pipeline, schema: &dyn Schema, rules: &Rules) {
    let Some(pattern) = Pattern::of(&pipeline.steps, schema) else {
        return;
    };
    let is_paired = pattern.is_grouped_by_ends(&pipeline.steps);
    let behind = &mut pipeline.steps[pattern.behind..];
    if is_paired
        || pattern.from.is_none()
        || !pattern.is_directed
        || !take_all_by(behind, pattern.relationship)
    {
        return;
    }
    rules.note(Rule::RelationshipScan);
    let scan = Operator::ScanRelationships {
        relationship: pattern.relationship,
        start: pattern.ends[0].node,
        end: pattern.ends[1].node,
        types: pattern.types.clone(),
        directed: true,
    };
    let all = cost::relationships(schema, &pattern.types);
    let rows = pipeline.steps[pattern.behind - 1].rows_estimated;
    let filters = pattern.ends.iter().filter_map(End::filter);
    let filters = filters.map(|filter| (filter, rows));
    pattern.replace(pipeline, std::iter::once((scan, all)).chain(filters));
}

/// Whether some steps group or sort all rows, and read a property of a relationship for that.
fn take_all_by(steps: &mut [Step], relationship: Slot) -> bool {
    let mut is_read = false;
    for Step { operator, .. } in steps {
        visit::expressions(operator, &mut |expression| {
            is_read |= expression.key_of(relationship).is_some();
        });
        match operator {
            Operator::Aggregate { .. } | Operator::Sort { .. } => return is_read,
            Operator::Project(_) => {}
            _ => break,
        }
    }
    false
}
