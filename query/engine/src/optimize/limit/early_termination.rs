//! Matches of which only the first matter: counts that are compared with 0, and lists of a subquery of which the first items are read.
//!
//! Finding all is quicker where they are few. So a subquery has to expect many, or to walk far between two known nodes.

use retrograph_graph::value::Value;

use super::collect_limit::items_read;
use crate::base::determinism::Repeats;
use crate::functions::Aggregator;
use crate::optimize::aggregate::optional_factorization::may_stand_between;
use crate::plan::expression::{Comparison, Expression, Slot, SubqueryResult};
use crate::plan::operator::{Operator, Pipeline, Step, Walk};
use crate::plan::slots::{SlotSet, Uses};
use crate::plan::{determinism, visit};
use crate::rules::{Rule, Rules};

/// So many matches are many, if they are also so many times those that matter.
const MATCHES_MANY: f64 = 128.0;
const TIMES_MANY: f64 = 8.0;

/// A walk between two nodes that has up to so many steps has few matches.
const STEPS_FEW: u32 = 3;

/// Makes an EXISTS of each `COUNT { … }` that is only asked whether it is 0.
pub(crate) fn exists(pipeline: &mut Pipeline, rules: &Rules) {
    visit::all_expressions(pipeline, &mut |expression| {
        if let Some((count, is_positive)) = test_of_zero(expression)
            && let Expression::Subquery(inner, SubqueryResult::Count) = count
            && finds_more_than(1, &inner.steps)
        {
            rules.note(Rule::CountToExists);
            let exists = Expression::Subquery(std::mem::take(inner), SubqueryResult::Exists);
            *expression = match is_positive {
                true => exists,
                false => Expression::Not(exists.into()),
            };
        }
    });
}

/// Has a LIMIT end each subquery whose list is read for its first items alone.
pub(crate) fn limit_lists(pipeline: &mut Pipeline, rules: &Rules) {
    visit::all_expressions(pipeline, &mut |expression| {
        let Some((Expression::Subquery(..), count)) = items_read(expression) else {
            return;
        };
        visit::children_mut(expression, &mut |list| {
            if let Expression::Subquery(inner, SubqueryResult::Collect(_)) = list
                && finds_more_than(count, &inner.steps)
                && inner.steps.iter_mut().skip(1).all(may_stand_between)
                && let Some(last) = inner.steps.last()
            {
                rules.note(Rule::SubqueryLimit);
                inner.steps.push(limit(count, last));
            }
        });
    });
}

/// Has a LIMIT end the walks of a query whose only aggregate is such a count: `MATCH p = (a)-[*]-(b) RETURN count(p) > 0`.
pub(crate) fn limit_count(pipeline: &mut Pipeline, columns: &SlotSet, rules: &Rules) {
    let Some((place, count, argument)) = first_count(&pipeline.steps) else {
        return;
    };
    let before = &pipeline.steps[..place];
    // A LIMIT would keep a scan from using free cores.
    let is_scan = |step: &Step| {
        matches!(
            step.operator,
            Operator::ScanNodes { .. } | Operator::ScanRelationships { .. }
        )
    };
    if !has_walk(before, |_, _| true)
        || before.get(1).is_some_and(is_scan)
        || columns.contains(&count)
    {
        return;
    }
    let mut without = pipeline.clone();
    visit::all_expressions(&mut without, &mut |expression| {
        if matches!(test_of_zero(expression), Some((Expression::Slot(slot), _)) if *slot == count) {
            *expression = Expression::Literal(Value::Null);
        }
    });
    let mut uses = Uses::default();
    uses.pipeline(&without);
    let is_repeated = |step: &mut Step| determinism::of_step(step) != Repeats::Never;
    if uses.reads.contains(&count) || !without.steps[..place].iter_mut().all(is_repeated) {
        return;
    }
    let aggregation = &pipeline.steps[place];
    let known = argument.map(|slot| Step {
        operator: Operator::Filter(Expression::IsNotNull(Expression::Slot(slot).into())),
        ..*aggregation
    });
    let steps = Vec::from_iter(known.into_iter().chain([limit(1, aggregation)]));
    rules.note(Rule::CountLimit);
    pipeline.steps.splice(place..place, steps);
}

/// The place of the first aggregation, if it is one count of rows or of a variable, with its slot and that variable.
fn first_count(steps: &[Step]) -> Option<(usize, Slot, Option<Slot>)> {
    let is_aggregation = |step: &Step| matches!(step.operator, Operator::Aggregate { .. });
    let place = steps.iter().position(is_aggregation)?;
    let Operator::Aggregate {
        keys, aggregates, ..
    } = &steps[place].operator
    else {
        return None;
    };
    let ([], [call]) = (&keys[..], &aggregates[..]) else {
        return None;
    };
    match (call.aggregator, &call.arguments[..]) {
        (Aggregator::CountRows, []) => Some((place, call.slot, None)),
        (Aggregator::Count, [Expression::Slot(slot)]) => Some((place, call.slot, Some(*slot))),
        _ => None,
    }
}

/// The count of which a comparison asks only whether it is 0, and whether it is true of the others.
fn test_of_zero(expression: &mut Expression) -> Option<(&mut Expression, bool)> {
    let Expression::Compare(comparison, left, right) = expression else {
        return None;
    };
    let (count, comparison, number) = match (&mut **left, &mut **right) {
        (count, Expression::Literal(Value::Int(number))) => (count, *comparison, *number),
        (Expression::Literal(Value::Int(number)), count) => (count, comparison.mirrored(), *number),
        _ => return None,
    };
    match (comparison, number) {
        (Comparison::Greater | Comparison::NotEqual, 0) | (Comparison::GreaterOrEqual, 1) => {
            Some((count, true))
        }
        (Comparison::Equal | Comparison::LessOrEqual, 0) | (Comparison::Less, 1) => {
            Some((count, false))
        }
        _ => None,
    }
}

/// Whether the steps of a subquery may find far more than so many matches.
fn finds_more_than(count: usize, steps: &[Step]) -> bool {
    let many = MATCHES_MANY.max(TIMES_MANY * count as f64);
    let is_many =
        |(first, last): (&Step, &Step)| last.rows_estimated >= many * first.rows_estimated.max(1.0);
    let is_long =
        |walk: &Walk, max: Option<u32>| walk.into && max.is_none_or(|max| max > STEPS_FEW);
    has_walk(steps, is_long) || steps.first().zip(steps.last()).is_some_and(is_many)
}

/// Whether one of some steps is a walk of variable length that passes a test, which is told its greatest length if it has one.
fn has_walk(steps: &[Step], test: fn(&Walk, Option<u32>) -> bool) -> bool {
    steps.iter().any(|step| match &step.operator {
        Operator::Optional { inner, .. } => has_walk(&inner.steps, test),
        Operator::ExpandVariable { walk, max, .. } => test(walk, *max),
        Operator::ExpandPath { walk, .. } => test(walk, None),
        _ => false,
    })
}

/// A LIMIT beside a step.
fn limit(count: usize, beside: &Step) -> Step {
    let number = Value::Int(i64::try_from(count).unwrap_or(i64::MAX));
    Step {
        operator: Operator::Limit(Expression::Literal(number)),
        rows_estimated: beside.rows_estimated.min(count as f64),
        ..*beside
    }
}
