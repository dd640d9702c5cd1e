//! `ORDER BY id(n) LIMIT …` behind the scan that finds `n`. Its rows come in that order, so it ends with the first of them.

use crate::optimize::aggregate::elimination::keeps_rows_distinct;
use crate::plan::expression::Expression;
use crate::plan::operator::{Operator, Pipeline};
use crate::plan::slots::SlotSet;
use crate::rules::{Rule, Rules};

/// Has a limit stand in place of such a sort, in the outermost pipeline of a query.
pub(crate) fn pipeline(pipeline: &mut Pipeline, rules: &Rules) {
    let [_, scan, steps @ ..] = &mut pipeline.steps[..] else {
        return;
    };
    let (Operator::ScanNodes { node: element, .. }
    | Operator::ScanRelationships {
        relationship: element,
        directed: true,
        ..
    }) = scan.operator
    else {
        return;
    };
    // The variables that have the element or its id.
    let mut ascending = SlotSet::from_iter([element]);
    for step in steps {
        match &step.operator {
            Operator::Project(items) => {
                let more = items.iter().filter(|(_, item)| ascends(item, &ascending));
                let more = Vec::from_iter(more.map(|(slot, _)| *slot));
                ascending.extend(more);
            }
            Operator::Sort {
                keys,
                limit: Some(limit),
            } if keys
                .first()
                .is_some_and(|key| !key.descending && ascends(&key.expression, &ascending)) =>
            {
                rules.note(Rule::SortElimination);
                step.operator = Operator::Limit(limit.clone());
                return;
            }
            operator if keeps_rows_distinct(operator) => {}
            _ => return,
        }
    }
}

/// Whether an expression is one of some variables, or the id of one.
fn ascends(expression: &Expression, ascending: &SlotSet) -> bool {
    let of = expression.arguments_of("id").first().unwrap_or(expression);
    matches!(of, Expression::Slot(slot) if ascending.contains(slot))
}
