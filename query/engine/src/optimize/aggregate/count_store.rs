//! Counts that the store keeps, in place of scans.

use std::sync::Arc;

use super::count_to_degree::{add_up, only_count};
use crate::optimize::passes::counts_rows;
use crate::plan::expression::{Expression, Slot};
use crate::plan::operator::{Operator, Pipeline, Step, StoredCount};
use crate::plan::visit;
use crate::rules::{Rule, Rules};

/// `MATCH (n:L) RETURN count(*)` and `MATCH ()-[r:T]->() RETURN count(r)`: nothing but a scan and a
/// count of its rows.
pub(crate) fn of_all(pipeline: &mut Pipeline, rules: &Rules) {
    let [unit, scan, aggregate, ..] = &pipeline.steps[..] else {
        return;
    };
    let Operator::Aggregate {
        keys, aggregates, ..
    } = &aggregate.operator
    else {
        return;
    };
    let ([], [call]) = (&keys[..], &aggregates[..]) else {
        return;
    };
    let (found, count) = match &scan.operator {
        Operator::ScanNodes { node, label } => (vec![*node], StoredCount::Nodes(label.clone())),
        Operator::ScanRelationships {
            relationship,
            types,
            directed: true,
            ..
        } => (
            vec![*relationship],
            StoredCount::Relationships(types.clone()),
        ),
        _ => return,
    };
    let is_entry = matches!(unit.operator, Operator::Unit | Operator::Argument);
    if !is_entry || !counts_rows(call, &found) {
        return;
    }
    let step = Step {
        operator: Operator::CountStore {
            slot: call.slot,
            count,
        },
        clause: scan.clause,
        id: 0,
        rows_estimated: 1.0,
    };
    rules.note(Rule::CountStore);
    pipeline.steps.splice(1..3, [step]);
}

/// `MATCH ()-[r]->() RETURN type(r), count(*)` and `MATCH (n) UNWIND labels(n) AS label RETURN DISTINCT label`: a query that wants no
/// more of the elements than how many have each name.
pub(crate) fn of_each(pipeline: &mut Pipeline, names: &mut Vec<Arc<str>>, rules: &Rules) {
    let Ok(free) = u16::try_from(names.len() + 1) else {
        return;
    };
    let (number, type_name) = (Slot(free - 1), Slot(free));
    let [_, scan, behind @ ..] = &pipeline.steps[..] else {
        return;
    };
    let (count, name, found, mut behind) = match (&scan.operator, behind) {
        (
            Operator::ScanNodes { node, label: None },
            [
                Step {
                    operator: Operator::Unwind { list, item },
                    ..
                },
                behind @ ..,
            ],
        ) if is_call(list, "labels", *node) => (
            StoredCount::EachLabel(*item),
            *item,
            vec![*node],
            behind.to_vec(),
        ),
        (
            Operator::ScanRelationships {
                relationship,
                start,
                end,
                types,
                directed: true,
            },
            _,
        ) => {
            let Some(behind) = with_type_in(type_name, *relationship, behind) else {
                return;
            };
            let count = StoredCount::EachType(types.clone(), type_name);
            (count, type_name, vec![*relationship, *start, *end], behind)
        }
        _ => return,
    };
    if !only_count(&behind, name, &found, false) {
        return;
    }
    rules.note(Rule::GroupedCountStore);
    add_up(&mut behind, number);
    names.extend(["count", "type"].map(Arc::from));
    let step = Step {
        operator: Operator::CountStore {
            slot: number,
            count,
        },
        rows_estimated: 1.0,
        ..scan.clone()
    };
    pipeline
        .steps
        .splice(1.., std::iter::once(step).chain(behind));
}

/// Some steps with a slot in place of the type of a relationship, if they read that.
fn with_type_in(slot: Slot, relationship: Slot, steps: &[Step]) -> Option<Vec<Step>> {
    let (mut steps, mut is_read) = (steps.to_vec(), false);
    for step in &mut steps {
        visit::expressions(&mut step.operator, &mut |expression| {
            if is_call(expression, "type", relationship) {
                (*expression, is_read) = (Expression::Slot(slot), true);
            }
        });
    }
    is_read.then_some(steps)
}

fn is_call(expression: &Expression, name: &str, of: Slot) -> bool {
    matches!(expression, Expression::Call(function, arguments)
        if function.name == name && matches!(arguments[..], [Expression::Slot(slot)] if slot == of))
}
