//! `collect` of which only the first items are read, as by `head(collect(x))` or `collect(x)[..3]`: it need not keep the others.

use std::collections::BTreeMap;

use retrograph_graph::value::Value;

use crate::functions::Aggregator;
use crate::plan::expression::{Expression, Slot};
use crate::plan::operator::AggregateCall;
use crate::plan::slots::{SlotSet, Uses};
use crate::plan::visit::each_pipeline;
use crate::plan::{Operator, Pipeline, visit};
use crate::rules::{Rule, Rules};

/// Tells each `collect` whose list is no column how many of its items are read, where that is known.
pub(crate) fn mark(pipeline: &mut Pipeline, columns: &SlotSet, rules: &Rules) {
    let mut lists = SlotSet::new();
    each_collect(pipeline, |call| _ = lists.insert(call.slot));
    let mut wanted = BTreeMap::<Slot, usize>::new();
    visit::all_expressions(pipeline, &mut |expression| {
        if let Some((list, count)) = first_items(expression)
            && lists.contains(&list)
        {
            let most = wanted.entry(list).or_default();
            *most = count.max(*most);
        }
    });
    if wanted.is_empty() {
        return;
    }
    // What is read otherwise is what a plan without these expressions reads.
    let (mut without, mut uses) = (pipeline.clone(), Uses::default());
    visit::all_expressions(&mut without, &mut |expression| {
        if first_items(expression).is_some() {
            *expression = Expression::Literal(Value::Null);
        }
    });
    uses.pipeline(&without);
    wanted.retain(|list, _| !uses.reads.contains(list) && !columns.contains(list));
    if !wanted.is_empty() {
        rules.note(Rule::CollectLimit);
    }
    each_collect(pipeline, |call| {
        call.items_read = wanted.get(&call.slot).copied()
    });
}

fn each_collect(pipeline: &mut Pipeline, mut visit: impl FnMut(&mut AggregateCall)) {
    each_pipeline(pipeline, &mut |pipeline| {
        for step in &mut pipeline.steps {
            if let Operator::Aggregate { aggregates, .. } = &mut step.operator {
                let calls = aggregates.iter_mut();
                calls
                    .filter(|call| call.aggregator == Aggregator::Collect && !call.distinct)
                    .for_each(&mut visit);
            }
        }
    });
}

/// The variable of which an expression reads no more than so many first items.
fn first_items(expression: &Expression) -> Option<(Slot, usize)> {
    match items_read(expression)? {
        (Expression::Slot(list), count) => Some((*list, count)),
        _ => None,
    }
}

/// The same of any list.
pub(crate) fn items_read(expression: &Expression) -> Option<(&Expression, usize)> {
    let place = |expression: &Expression| match expression {
        Expression::Literal(Value::Int(place)) => usize::try_from(*place).ok(),
        _ => None,
    };
    Some(match expression {
        Expression::Call(function, arguments) if function.name == "head" => (arguments.first()?, 1),
        Expression::Index(list, at) => (&**list, place(at)?.checked_add(1)?),
        Expression::Slice(list, from, Some(to)) => {
            from.as_deref().map_or(Some(0), place)?;
            (&**list, place(to)?)
        }
        _ => return None,
    })
}
