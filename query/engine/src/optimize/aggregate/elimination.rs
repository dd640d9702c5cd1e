//! Aggregations whose groups have one row each.
//!
//! Where the rows differ in a node that is among the keys, no two rows fall into one group, and nothing needs to
//! be hashed: the aggregates are computed row by row.

use retrograph_graph::value::Value;

use crate::functions::Aggregator;
use crate::plan::expression::{Expression, Slot};
use crate::plan::operator::{AggregateCall, Operator, Pipeline};
use crate::plan::slots::SlotSet;
use crate::rules::{Rule, Rules};

/// Replaces the first aggregation of a pipeline if its groups have one row each. `numbers` are slots that hold an
/// integer in every row.
pub(crate) fn pipeline(pipeline: &mut Pipeline, numbers: &SlotSet, rules: &Rules) {
    let Some(node) = distinct_node(pipeline) else {
        return;
    };
    for step in &mut pipeline.steps[2..] {
        match &mut step.operator {
            operator if keeps_rows_distinct(operator) => {}
            Operator::Aggregate {
                keys, aggregates, ..
            } => {
                let is_key =
                    |key: &Expression| matches!(key, Expression::Slot(slot) if *slot == node);
                let values = aggregates
                    .iter()
                    .map(|call| Some((call.slot, of_one_row(call, node, numbers)?)));
                let values: Option<Vec<_>> = values.collect();
                if keys.iter().any(|(_, key)| is_key(key))
                    && let Some(values) = values
                {
                    rules.note(Rule::AggregateElimination);
                    let mut items = std::mem::take(keys);
                    items.extend(values);
                    step.operator = Operator::Project(items);
                }
                return;
            }
            _ => return,
        }
    }
}

/// The node that is another one in each row that leaves the second step.
pub(crate) fn distinct_node(pipeline: &Pipeline) -> Option<Slot> {
    let [first, second, ..] = &pipeline.steps[..] else {
        return None;
    };
    if !matches!(first.operator, Operator::Unit | Operator::Argument) {
        return None;
    }
    match &second.operator {
        Operator::ScanNodes { node, .. }
        | Operator::ScanLabels { node, .. }
        | Operator::SeekNodes { node, .. }
        | Operator::SeekNodeIds { node, .. } => Some(*node),
        _ => None,
    }
}

/// Whether a step makes at most one row of each, and leaves the node as it is.
pub(crate) fn keeps_rows_distinct(operator: &Operator) -> bool {
    matches!(
        operator,
        Operator::Filter(_)
            | Operator::Project(_)
            | Operator::Degree { .. }
            | Operator::TopFilter { .. }
    )
}

/// What an aggregate is of a single row, if that is plain to see.
fn of_one_row(call: &AggregateCall, node: Slot, numbers: &SlotSet) -> Option<Expression> {
    match (call.aggregator, &call.arguments[..]) {
        (Aggregator::CountRows, []) => Some(Expression::Literal(Value::Int(1))),
        (Aggregator::Count, [Expression::Slot(slot)]) if *slot == node => {
            Some(Expression::Literal(Value::Int(1)))
        }
        (Aggregator::Sum, [Expression::Slot(slot)]) if numbers.contains(slot) => {
            Some(Expression::Slot(*slot))
        }
        _ => None,
    }
}
