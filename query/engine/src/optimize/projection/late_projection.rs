//! What is computed of the first rows of an order only: of a hundred thousand rows of which twenty are wanted, the others
//! need no more than what they are ordered by.

use crate::base::determinism::Repeats;
use crate::functions::Aggregator;
use crate::plan::determinism;
use crate::plan::expression::{Expression, Projection, Slot};
use crate::plan::operator::{Operator, Pipeline, Step};
use crate::plan::slots::{SlotSet, expression_reads, may_raise};
use crate::rules::{Rule, Rules};

/// Moves what a projection computes behind the ORDER BY with a LIMIT that follows it, as far as its keys do not need it.
/// What would fail in a row that the limit drops then does not, as in Neo4j.
pub(crate) fn pipeline(pipeline: &mut Pipeline, rules: &Rules) {
    let mut elements = SlotSet::new();
    let mut at = 0;
    while at + 1 < pipeline.steps.len() {
        note_elements(&pipeline.steps[at].operator, &mut elements);
        if let Some(late) = take_late(&mut pipeline.steps[at..at + 2], &elements) {
            rules.note(Rule::LateProjection);
            pipeline.steps.insert(at + 2, late);
            let is_empty = matches!(&pipeline.steps[at].operator, Operator::Project(items) if items.is_empty());
            if is_empty {
                pipeline.steps.remove(at);
            }
        }
        at += 1;
    }
}

/// Moves each SKIP ahead of the projections between it and a sort with a limit, so that a late page costs no more of them than the first.
pub(crate) fn skip_first(pipeline: &mut Pipeline, rules: &Rules) {
    let mut first = None;
    for at in 0..pipeline.steps.len() {
        let step = &mut pipeline.steps[at];
        first = match (&step.operator, first) {
            (Operator::Sort { limit: Some(_), .. }, _) => Some(at + 1),
            (Operator::Project(_), Some(_)) => {
                first.filter(|_| determinism::of_step(step) != Repeats::Never)
            }
            (Operator::Skip(_), Some(first)) => {
                if first < at {
                    rules.note(Rule::SkipPushdown);
                }
                pipeline.steps[first..=at].rotate_right(1);
                None
            }
            _ => None,
        };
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
    for key in keys.iter_mut() {
        if let Some(entry) = entry_of(&key.expression, items)
            && !may_raise(&entry, elements)
        {
            key.expression = entry;
        }
    }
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
    let passed = items.iter().filter_map(|item| match item {
        (_, Expression::Slot(of)) => Some(*of),
        _ => None,
    });
    // The sort holds what is read later. Other variables may be far larger than what is made of them.
    let held: SlotSet = passed
        .chain(wanted.iter().chain(elements).copied())
        .collect();
    let is_late = |(slot, expression): &mut (Slot, Expression)| {
        !wanted.contains(slot)
            && !matches!(expression, Expression::Literal(_) | Expression::Slot(_))
            && (!may_raise(expression, elements)
                || expression_reads(expression).is_subset(&held)
                    && determinism::of_expression(expression) != Repeats::Never)
    };
    let late: Vec<_> = items.extract_if(.., is_late).collect();
    (!late.is_empty()).then(|| Step {
        operator: Operator::Project(late),
        clause,
        id: 0,
        rows_estimated: sort.rows_estimated,
    })
}

/// What `map.key` is made of, where the map is among some items: `RETURN n {.name, …} AS n ORDER BY n.name`.
fn entry_of(read: &Expression, items: &[(Slot, Expression)]) -> Option<Expression> {
    let mut items = items.iter();
    let (key, map) = items.find_map(|(slot, map)| Some((read.key_of(*slot)?, map)))?;
    match map {
        Expression::Map(entries) => {
            let (_, value) = entries.iter().rfind(|(name, _)| *name == key.name)?;
            Some(value.clone())
        }
        Expression::MapProjection(of, selectors) => {
            let is_other = |it: &_| matches!(it, Projection::Entry(name, _) if *name == key.name);
            let is_taken = |selector: &_| match selector {
                Projection::Property(own) => own.name == key.name,
                Projection::All => true,
                Projection::Entry(..) => false,
            };
            (selectors.iter().any(is_taken) && !selectors.iter().any(is_other))
                .then(|| Expression::Property(of.clone(), key.clone()))
        }
        _ => None,
    }
}

/// The slots that hold a node or relationship, or null, in all rows that leave a step.
pub(crate) fn note_elements(operator: &Operator, elements: &mut SlotSet) {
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
