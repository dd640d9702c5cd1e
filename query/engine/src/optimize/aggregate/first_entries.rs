//! `head(collect({a: x, b: y}))` of which only entries are read, as people ask for the best row of each group. An aggregate for
//! each entry keeps its first value, and no map or list is made.

use std::collections::BTreeMap;
use std::sync::Arc;

use retrograph_graph::value::Value;

use crate::functions::Aggregator;
use crate::plan::expression::{Expression, Slot};
use crate::plan::operator::AggregateCall;
use crate::plan::slots::{SlotSet, Uses};
use crate::plan::{Operator, Pipeline, visit};
use crate::rules::{Rule, Rules};

/// So many calls of a statement are tried, as each takes a pass over its plan.
const CALLS_MAX: usize = 16;

/// Replaces each such `collect` among the steps of the outermost pipeline.
pub(crate) fn pipeline(
    pipeline: &mut Pipeline,
    columns: &SlotSet,
    names: &mut Vec<Arc<str>>,
    rules: &Rules,
) {
    let calls = pipeline.steps.iter().flat_map(|step| match &step.operator {
        Operator::Aggregate { aggregates, .. } => &aggregates[..],
        _ => &[],
    });
    let calls = calls.filter(|call| entries(call).is_some());
    for list in Vec::from_iter(calls.map(|call| call.slot).take(CALLS_MAX)) {
        let known = names.len();
        match replaced(pipeline, list, columns, names) {
            Some(replaced) => {
                rules.note(Rule::FirstEntries);
                *pipeline = replaced;
            }
            None => names.truncate(known),
        }
    }
}

/// Those of the maps that a call collects.
fn entries(call: &AggregateCall) -> Option<&[(Arc<str>, Expression)]> {
    match (call.aggregator, call.distinct, &call.arguments[..]) {
        (Aggregator::Collect, false, [Expression::Map(entries)]) if !entries.is_empty() => {
            Some(entries)
        }
        _ => None,
    }
}

/// The pipeline without the call that collects a list, unless more is read of that.
fn replaced(
    pipeline: &Pipeline,
    list: Slot,
    columns: &SlotSet,
    names: &mut Vec<Arc<str>>,
) -> Option<Pipeline> {
    let mut pipeline = pipeline.clone();
    // The slot of each entry, and the variables that stood for the first map.
    let (mut firsts, mut maps) = (BTreeMap::new(), SlotSet::new());
    for mut step in std::mem::take(&mut pipeline.steps) {
        match &mut step.operator {
            Operator::Aggregate { aggregates, .. } => {
                if let Some(at) = aggregates.iter().position(|call| call.slot == list) {
                    let calls = first_calls(&aggregates[at], names, &mut firsts)?;
                    aggregates.splice(at..=at, calls);
                }
            }
            Operator::Project(items) if !items.is_empty() => {
                let heads = items.extract_if(.., |(_, value)| is_head(value, list));
                maps.extend(heads.map(|(slot, _)| slot));
                if items.is_empty() {
                    continue;
                }
            }
            _ => {}
        }
        pipeline.steps.push(step);
    }
    visit::all_expressions(&mut pipeline, &mut |expression| {
        if let Expression::Property(of, key) = expression
            && (is_head(of, list) || matches!(**of, Expression::Slot(of) if maps.contains(&of)))
        {
            let first = firsts.get(&key.name).copied();
            *expression = first.map_or(Expression::Literal(Value::Null), Expression::Slot);
        }
    });
    let mut uses = Uses::default();
    uses.pipeline(&pipeline);
    maps.insert(list);
    (maps.is_disjoint(&uses.reads) && maps.is_disjoint(columns)).then_some(pipeline)
}

/// A call for each entry of the maps that one collects, with a new slot that is noted by its key. Of equal keys the last counts.
fn first_calls(
    call: &AggregateCall,
    names: &mut Vec<Arc<str>>,
    slots: &mut BTreeMap<Arc<str>, Slot>,
) -> Option<Vec<AggregateCall>> {
    let calls = entries(call)?.iter().map(|(key, value)| {
        let slot = Slot(names.len().try_into().ok()?);
        names.push(Arc::clone(key));
        slots.insert(Arc::clone(key), slot);
        Some(AggregateCall {
            slot,
            aggregator: Aggregator::First,
            distinct: false,
            arguments: vec![value.clone()],
            items_read: None,
        })
    });
    calls.collect()
}

/// Whether an expression is the first item of a list.
fn is_head(expression: &Expression, list: Slot) -> bool {
    let of = match expression {
        Expression::Call(function, arguments) if function.name == "head" => arguments.first(),
        Expression::Index(of, at) if matches!(**at, Expression::Literal(Value::Int(0))) => {
            Some(&**of)
        }
        _ => None,
    };
    matches!(of, Some(Expression::Slot(slot)) if *slot == list)
}
