//! Walks of which one trail to each end is enough, so that they can go breadth first.

use std::sync::Arc;

use crate::base::determinism::Repeats;
use crate::functions::Aggregator;
use crate::plan::expression::{Expression, Slot, SubqueryResult};
use crate::plan::operator::{AggregateCall, Operator, Pipeline, Step, Walk};
use crate::plan::purity::{draws, is_volatile};
use crate::plan::slots::{SlotSet, Uses, expression_reads};
use crate::plan::visit::each_pipeline;
use crate::plan::{Plan, determinism, visit};
use crate::rules::{Edition, Rule, Rules};

/// A walk to a known end is enumerated if its least and its greatest length are closer than this.
const GUIDED_LENGTHS: u32 = 6;

/// Marks those of a plan, whose unused relationships have been dropped.
pub(crate) fn mark(plan: &mut Plan, rules: &Rules) {
    each_pipeline(&mut plan.pipeline, &mut |pipeline| {
        ends_only(pipeline, false, rules)
    });
    match rules.edition >= Edition::Clauses {
        true => subqueries_ends_only(&mut plan.pipeline, rules),
        false => exists_ends_only(&mut plan.pipeline, rules),
    }
    each_pipeline(&mut plan.pipeline, &mut |pipeline| {
        least_lengths(pipeline, None, rules);
        split_walks(pipeline, &mut plan.slot_names);
    });
}

/// Marks the variable-length walks whose duplicates a later step drops: between the two stand only
/// steps that treat equal rows alike, and nothing reads the relationships.
fn ends_only(pipeline: &mut Pipeline, mut drops_duplicates: bool, rules: &Rules) {
    for step in pipeline.steps.iter_mut().rev() {
        if drops_duplicates {
            match &mut step.operator {
                Operator::Optional { inner, .. } | Operator::Apply { inner, .. } => {
                    ends_only(inner, true, rules);
                }
                Operator::Union(branches) | Operator::Fork(branches)
                    if rules.edition >= Edition::Clauses =>
                {
                    for branch in branches {
                        ends_only(branch, true, rules);
                    }
                }
                operator => mark_walk(operator, rules, |_| false),
            }
        }
        drops_duplicates = match &step.operator {
            Operator::Distinct { .. } => true,
            Operator::Aggregate {
                keys, aggregates, ..
            } => !any_draws(keys) && aggregates.iter().all(ignores_duplicates),
            Operator::Apply { .. } | Operator::Union(_) | Operator::ShortestPath { .. } => {
                drops_duplicates
                    && rules.edition >= Edition::Clauses
                    && determinism::of_step(step) != Repeats::Never
            }
            operator => drops_duplicates && treats_rows_alike(operator),
        };
    }
}

/// The subquery of an `EXISTS`, and one whose list is searched with `IN`, need each end only once.
fn subqueries_ends_only(pipeline: &mut Pipeline, rules: &Rules) {
    visit::all_expressions(pipeline, &mut |expression| match expression {
        Expression::Subquery(inner, SubqueryResult::Exists) => ends_only(inner, true, rules),
        Expression::In(_, list) => {
            if let Expression::Subquery(inner, SubqueryResult::Collect(item)) = &mut **list
                && !draws(item)
            {
                ends_only(inner, true, rules);
            }
        }
        _ => {}
    });
}

/// The same before [`Edition::Clauses`]: for an `EXISTS` alone, and not within its nested pipelines.
fn exists_ends_only(pipeline: &mut Pipeline, rules: &Rules) {
    visit::all_expressions(pipeline, &mut |expression| {
        if let Expression::Subquery(inner, SubqueryResult::Exists) = expression {
            let mut drops_duplicates = true;
            for step in inner.steps.iter_mut().rev() {
                if drops_duplicates {
                    mark_walk(&mut step.operator, rules, |_| false);
                }
                drops_duplicates = match &step.operator {
                    Operator::Distinct { .. } => true,
                    operator => drops_duplicates && treats_rows_alike(operator),
                };
            }
        }
    });
}

/// Marks a walk whose duplicates are dropped, if it fills no slot with its relationships or a shortest trail will do there.
fn mark_walk(operator: &mut Operator, rules: &Rules, takes_shortest: impl Fn(Slot) -> bool) {
    let is_marked = match operator {
        Operator::ExpandVariable {
            relationships,
            ends_only,
            min,
            ..
        } => {
            *ends_only |= relationships.is_none_or(|slot| *min <= 1 && takes_shortest(slot));
            *ends_only
        }
        Operator::ExpandPath {
            relationships,
            ends_only,
            program,
            ..
        } => {
            *ends_only |=
                relationships.is_none_or(takes_shortest) && program.is_reached_by_shortest_walks();
            *ends_only
        }
        _ => false,
    };
    if is_marked {
        rules.note(Rule::Reachability);
    }
}

/// Marks the walks whose trails only `min(length(p))` reads. `read` has what else is read, where duplicates are dropped.
fn least_lengths(pipeline: &mut Pipeline, mut read: Option<SlotSet>, rules: &Rules) {
    for step in pipeline.steps.iter_mut().rev() {
        match (&mut step.operator, &mut read) {
            (
                Operator::Aggregate {
                    keys, aggregates, ..
                },
                _,
            ) if !any_draws(keys) && aggregates.iter().all(ignores_duplicates) => {
                let others = aggregates.iter().filter(|call| !is_least_length(call));
                let values = others
                    .flat_map(|call| &call.arguments)
                    .chain(keys.iter().map(|(_, key)| key));
                read = Some(values.flat_map(expression_reads).collect());
            }
            (Operator::Project(items), Some(read)) if !any_draws(items) => {
                for (slot, value) in items.iter().rev() {
                    if read.contains(slot) || !matches!(value, Expression::Path(_)) {
                        read.extend(expression_reads(value));
                    }
                }
            }
            (operator, Some(read)) if treats_rows_alike(operator) => {
                if let Operator::Optional { inner, .. } = operator {
                    least_lengths(inner, Some(read.clone()), rules);
                }
                mark_walk(operator, rules, |slot| !read.contains(&slot));
                let mut uses = Uses::default();
                uses.operator(operator);
                read.extend(uses.reads);
            }
            _ => read = None,
        }
    }
}

fn is_least_length(call: &AggregateCall) -> bool {
    let (Aggregator::Min, [Expression::Call(function, arguments)]) =
        (call.aggregator, &call.arguments[..])
    else {
        return false;
    };
    matches!(
        (function.name, &arguments[..]),
        ("length" | "size", [Expression::Slot(_)])
    )
}

/// Makes two of each marked walk with a least length above 1, where that pays.
fn split_walks(pipeline: &mut Pipeline, names: &mut Vec<Arc<str>>) {
    for at in (0..pipeline.steps.len()).rev() {
        if let Some(operator) = split_walk(&mut pipeline.steps[at].operator, names) {
            pipeline.steps.insert(
                at,
                Step {
                    operator,
                    ..pipeline.steps[at]
                },
            );
        }
    }
}

/// Takes the first relationships off a walk, and gives what enumerates them. The rest has a least length of 1.
fn split_walk(operator: &mut Operator, names: &mut Vec<Arc<str>>) -> Option<Operator> {
    let Operator::ExpandVariable {
        walk,
        min: min @ 2..,
        max,
        each,
        ends_only: true,
        ..
    } = operator
    else {
        return None;
    };
    let is_within = |lengths| max.is_some_and(|max| max.saturating_sub(*min) < lengths);
    // Distances guide the trails to a known end, and few are in vain unless they are long. They would guide neither the
    // first relationships nor a breadth-first search with conditions.
    let is_better_split = || *min == 2 && each.is_empty() && !is_within(GUIDED_LENGTHS);
    if is_within(2) || walk.into && !is_better_split() {
        return None;
    }
    let last = u16::try_from(names.len() + 1).ok()?;
    let (via, first, length) = (Slot(last - 1), Slot(last), *min - 1);
    names.extend(["_via".into(), "_first".into()]);
    let beginning = Operator::ExpandVariable {
        walk: Walk {
            to: via,
            into: false,
            ..walk.clone()
        },
        relationships: Some(first),
        reversed: false,
        min: length,
        max: Some(length),
        each: each.clone(),
        ends_only: false,
    };
    (walk.from, *min, *max) = (via, 1, max.map(|max| max - length));
    walk.distinct_from.push(first);
    Some(beginning)
}

/// Whether an aggregate is the same with any number of equal rows.
pub fn ignores_duplicates(call: &AggregateCall) -> bool {
    call.distinct || matches!(call.aggregator, Aggregator::Min | Aggregator::Max)
}

fn any_draws(items: &[(Slot, Expression)]) -> bool {
    items.iter().any(|(_, value)| draws(value))
}

/// Whether a step makes the same rows of equal rows, however many, so that dropping duplicates before
/// it or after it comes to the same.
pub fn treats_rows_alike(operator: &Operator) -> bool {
    match operator {
        Operator::Filter(value) | Operator::Unwind { list: value, .. } => !draws(value),
        Operator::Project(items) => !any_draws(items),
        Operator::ScanNodes { .. }
        | Operator::SeekNodes { .. }
        | Operator::SeekRows(_)
        | Operator::SeekNodeIds { .. }
        | Operator::ScanLabels { .. }
        | Operator::ScanRelationships { .. }
        | Operator::SeekRelationshipIds { .. }
        | Operator::Expand { .. }
        | Operator::Degree { .. }
        | Operator::ExpandVariable { .. }
        | Operator::ExpandPath { .. }
        | Operator::BindEnds { .. }
        | Operator::BindWalk { .. }
        | Operator::Optional { .. }
        | Operator::Sort { limit: None, .. } => !is_volatile(operator),
        _ => false,
    }
}
