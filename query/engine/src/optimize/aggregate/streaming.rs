//! Aggregations and DISTINCT whose rows come node by node.
//!
//! The scan or seek with which a query begins finds each node once, and most steps leave their rows in order. If that node is among
//! the keys of an aggregation, its groups are complete as soon as another one comes, and need not be held until the end.

use super::elimination::{distinct_node, keeps_rows_distinct};
use crate::plan::expression::{Expression, Slot};
use crate::plan::operator::{Operator, Ordered, Pipeline};
use crate::plan::slots::SlotSet;
use crate::rules::{Rule, Rules};

/// Marks those of the outermost pipeline of a query. Each clause that writes has a barrier behind it.
pub(crate) fn mark(pipeline: &mut Pipeline, rules: &Rules) {
    let Some(node) = distinct_node(pipeline).filter(|_| pipeline.steps[1].rows_estimated > 1.0)
    else {
        return;
    };
    // The variables that have this node.
    let mut names = SlotSet::from_iter([node]);
    // While each has a single row, they may come in any order.
    let mut are_single = true;
    for step in &mut pipeline.steps[2..] {
        let may_be_sorted = are_single;
        are_single &= keeps_rows_distinct(&step.operator);
        match &mut step.operator {
            Operator::Sort { limit: Some(_), .. } if may_be_sorted => {}
            Operator::Project(items) => {
                let more = Vec::from_iter(copies(items, &names).map(|(slot, _)| slot));
                names.extend(more);
            }
            Operator::Aggregate { keys, ordered, .. } => {
                let Some((slot, by)) = copies(keys, &names).next() else {
                    break;
                };
                names = SlotSet::from_iter([slot]);
                rules.note(Rule::StreamingAggregation);
                *ordered = Some(Ordered {
                    by,
                    is_limited: false,
                });
            }
            // A single node takes a bit.
            Operator::Distinct { slots, ordered_by } if slots.len() > 1 => {
                *ordered_by = slots.iter().copied().find(|slot| names.contains(slot));
                if ordered_by.is_some() {
                    rules.note(Rule::StreamingAggregation);
                }
            }
            operator if holds_all(operator) => break,
            _ => {}
        }
    }
    let mut is_limited = false;
    for step in pipeline.steps.iter_mut().rev() {
        match &mut step.operator {
            Operator::Limit(_) => is_limited = true,
            Operator::Aggregate {
                ordered: Some(ordered),
                ..
            } => ordered.is_limited = is_limited,
            operator => is_limited &= !holds_all(operator),
        }
    }
}

/// The items that are one of some variables: where each goes, and which it is.
fn copies(items: &[(Slot, Expression)], of: &SlotSet) -> impl Iterator<Item = (Slot, Slot)> {
    items.iter().filter_map(|(slot, item)| match item {
        Expression::Slot(from) if of.contains(from) => Some((*slot, *from)),
        _ => None,
    })
}

/// Whether no row leaves a step before the last has come.
const fn holds_all(operator: &Operator) -> bool {
    matches!(
        operator,
        Operator::Aggregate { ordered: None, .. }
            | Operator::Sort { .. }
            | Operator::Barrier { .. }
            | Operator::Fork(_)
    )
}
