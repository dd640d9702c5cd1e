//! What is computed of the first rows of an order only: of a hundred thousand rows of which twenty are wanted, the others
//! need no more than what they are ordered by.

use retrograph_graph::value::Value;

use super::expression::{Expression, Slot, SubqueryResult};
use super::operator::{Operator, Pipeline, Step};
use super::slots::{SlotSet, expression_reads, may_raise};
use super::visit;
use crate::functions::Aggregator;

/// Moves what a projection computes behind the ORDER BY with a LIMIT that follows it, as far as its first key does not need it
/// and nothing can fail.
pub fn pipeline(pipeline: &mut Pipeline) {
    let mut elements = SlotSet::new();
    let mut at = 0;
    while at + 1 < pipeline.steps.len() {
        note_elements(&pipeline.steps[at].operator, &mut elements);
        if let Some(late) = take_late(&mut pipeline.steps[at..at + 2], &elements) {
            pipeline.steps.insert(at + 2, late);
            let is_empty = matches!(&pipeline.steps[at].operator, Operator::Project(items) if items.is_empty());
            if is_empty {
                pipeline.steps.remove(at);
            }
        }
        at += 1;
    }
}

fn take_late(steps: &mut [Step], elements: &SlotSet) -> Option<Step> {
    let [projection, sort] = steps else {
        return None;
    };
    let clause = projection.clause;
    let (
        Operator::Project(items),
        Operator::Sort {
            keys,
            limit: Some(_),
            ..
        },
    ) = (&mut projection.operator, &mut sort.operator)
    else {
        return None;
    };
    // A property that only breaks ties is read by the sort, for the rows that get so far.
    for key in keys.iter_mut().skip(1) {
        let mut computed = items.iter();
        let found = computed
            .find(|(slot, _)| matches!(key.expression, Expression::Slot(of) if of == *slot));
        if let Some((_, property @ Expression::Property(..))) = found
            && !may_raise(property, elements)
        {
            key.expression = property.clone();
        }
    }
    let wanted: SlotSet = keys
        .iter()
        .flat_map(|key| expression_reads(&key.expression))
        .collect();
    let is_late = |(slot, expression): &mut (Slot, Expression)| {
        !wanted.contains(slot)
            && !matches!(expression, Expression::Literal(_) | Expression::Slot(_))
            && !may_fail(expression, elements)
    };
    let late: Vec<_> = items.extract_if(.., is_late).collect();
    (!late.is_empty()).then(|| Step {
        operator: Operator::Project(late),
        clause,
        id: 0,
        rows_estimated: sort.rows_estimated,
    })
}

/// As [`may_raise`], but `EXISTS` and `COUNT` over single relationships are known not to.
fn may_fail(expression: &Expression, elements: &SlotSet) -> bool {
    let mut rest = expression.clone();
    visit::parts_first(&mut rest, &mut |part| {
        if let Expression::Subquery(inner, SubqueryResult::Exists | SubqueryResult::Count) = part
            && only_walks(inner, elements)
        {
            *part = Expression::Literal(Value::Null);
        }
    });
    may_raise(&rest, elements)
}

/// Whether a pipeline only goes from elements along relationships, with tests that cannot fail.
fn only_walks(pipeline: &Pipeline, elements: &SlotSet) -> bool {
    let mut elements = elements.clone();
    pipeline.steps.iter().all(|step| {
        let is_safe = match &step.operator {
            Operator::Argument => true,
            Operator::Filter(test) => !may_raise(test, &elements),
            Operator::Expand { walk, .. } => {
                elements.contains(&walk.from) && (!walk.into || elements.contains(&walk.to))
            }
            _ => false,
        };
        note_elements(&step.operator, &mut elements);
        is_safe
    })
}

/// The slots that hold a node or relationship, or null, in all rows that leave a step.
fn note_elements(operator: &Operator, elements: &mut SlotSet) {
    match operator {
        Operator::ScanNodes { node, .. }
        | Operator::SeekNodes { node, .. }
        | Operator::SeekNodeIds { node, .. }
        | Operator::ScanLabels { node, .. } => {
            elements.insert(*node);
        }
        Operator::Expand { walk, relationship } => {
            elements.insert(walk.to);
            elements.extend(relationship);
        }
        Operator::ExpandVariable { walk, .. } => {
            elements.insert(walk.to);
        }
        Operator::Aggregate { aggregates, .. } => {
            for call in aggregates {
                if let (Aggregator::First, [Expression::Slot(of)]) =
                    (call.aggregator, &call.arguments[..])
                    && elements.contains(of)
                {
                    elements.insert(call.slot);
                }
            }
        }
        Operator::Optional { inner, .. } => {
            for step in &inner.steps {
                note_elements(&step.operator, elements);
            }
        }
        _ => {}
    }
}
