//! Walks whose rows are only counted.
//!
//! Where an aggregation only counts what an expand finds, each row comes once, with the number of relationships, and the numbers
//! are added up. So too where the expand is all of an OPTIONAL MATCH, unless its empty rows count, and where duplicates are dropped.
//! The relationships that a row has used on its way are taken off, if their ends tell whether the expand would come to them.

use std::sync::Arc;

use retrograph_graph::ids::Direction;

use crate::functions::Aggregator;
use crate::optimize::passes::counts_rows;
use crate::optimize::path::reachability::ignores_duplicates;
use crate::plan::expression::{Expression, LabelToken, Slot, TypeToken};
use crate::plan::operator::{AggregateCall, Operator, Pipeline, Step, Used, Walk};
use crate::plan::purity::is_steady;
use crate::plan::slots::{SlotSet, expression_reads};
use crate::rules::{Rule, Rules};

/// An expand that goes to any node, or to any with some labels.
pub struct PlainWalk<'p> {
    /// The expand.
    pub step: &'p Step,
    /// How it walks.
    pub walk: &'p Walk,
    /// What the filter behind it asks; empty if there is none.
    pub labels: &'p [LabelToken],
    relationship: Option<Slot>,
}

impl<'p> PlainWalk<'p> {
    /// That which is all of a nested pipeline, and excludes nothing.
    #[must_use]
    pub fn of_pipeline(pipeline: &'p Pipeline) -> Option<Self> {
        let (first, steps) = pipeline.steps.split_first()?;
        let plain = Self::ending(steps).filter(|plain| plain.length() == steps.len());
        let is_free = |plain: &Self| plain.walk.distinct_from.is_empty();
        plain.filter(|plain| matches!(first.operator, Operator::Argument) && is_free(plain))
    }

    /// That with which some steps end.
    fn ending(steps: &'p [Step]) -> Option<Self> {
        let (step, filter) = match steps {
            [.., step, last] if matches!(last.operator, Operator::Filter(_)) => (step, Some(last)),
            _ => (steps.last()?, None),
        };
        let Operator::Expand { walk, relationship } = &step.operator else {
            return None;
        };
        let labels = match filter {
            // It sees the same writes.
            Some(filter) if filter.clause == step.clause => filter.operator.labels_of(walk.to)?,
            Some(_) => return None,
            None => &[],
        };
        (!walk.into).then_some(Self {
            step,
            walk,
            labels,
            relationship: *relationship,
        })
    }

    /// The number of its steps.
    fn length(&self) -> usize {
        1 + usize::from(!self.labels.is_empty())
    }
}

/// Has degrees stand for the walks of a pipeline that are only counted. Returns the slots of the degrees.
pub(crate) fn pipeline(
    pipeline: &mut Pipeline,
    names: &mut Vec<Arc<str>>,
    rules: &Rules,
) -> SlotSet {
    let (mut numbers, mut at) = (SlotSet::new(), 1);
    while let (Some((before, behind)), Ok(slot)) = (
        pipeline.steps.split_at_mut_checked(at),
        u16::try_from(names.len()).map(Slot),
    ) {
        at += 1;
        let Some((length, degree)) = counted(before, behind, slot) else {
            continue;
        };
        rules.note(Rule::CountToDegree);
        names.push("degree".into());
        numbers.insert(slot);
        add_up(behind, slot);
        let first = before.len() - length;
        let entering = first.checked_sub(1).map(|at| before[at].rows_estimated);
        let step = &mut before[first];
        step.rows_estimated = step.rows_estimated.min(entering.unwrap_or(f64::INFINITY));
        step.operator = degree;
        pipeline.steps.drain(first + 1..first + length);
    }
    numbers
}

/// How many of the last steps before some others can be replaced by a degree, and this with its number in a slot.
fn counted(steps: &[Step], behind: &[Step], slot: Slot) -> Option<(usize, Operator)> {
    let (plain, keeps_all) = match &steps.last()?.operator {
        Operator::Optional { inner, .. } => (PlainWalk::of_pipeline(inner)?, true),
        _ => (PlainWalk::ending(steps)?, false),
    };
    let found = Vec::from_iter(std::iter::once(plain.walk.to).chain(plain.relationship));
    if !only_count(behind, plain.walk.from, &found, keeps_all) {
        return None;
    }
    let excluded = plain.walk.distinct_from.iter();
    let degree = Operator::Degree {
        used: (excluded.map(|slot| used(*slot, steps, plain.walk))).collect::<Option<_>>()?,
        walk: Walk {
            distinct_from: Vec::new(),
            repeats_from: Vec::new(),
            ..plain.walk.clone()
        },
        labels: plain.labels.to_vec(),
        slot,
        keeps_all,
    };
    Some((if keeps_all { 1 } else { plain.length() }, degree))
}

/// Where a walk would come to a relationship that one of some steps has found. None unless its ends tell that.
fn used(slot: Slot, steps: &[Step], walk: &Walk) -> Option<Used> {
    // One that was bound before the pattern has other variables for its ends.
    let operators = steps.iter().rev().map(|step| &step.operator);
    let mut of_pattern =
        operators.take_while(|operator| !matches!(operator, Operator::BindEnds { .. }));
    let (mut ends, direction, types) = of_pattern.find_map(|operator| match operator {
        Operator::Expand { walk, relationship } if *relationship == Some(slot) => {
            Some(([walk.from, walk.to], walk.direction, &walk.types))
        }
        Operator::ScanRelationships {
            relationship,
            start,
            end,
            types,
            directed,
        } if *relationship == slot => Some((
            [*start, *end],
            directed.then_some(Direction::Outgoing),
            types,
        )),
        _ => None,
    })?;
    if let Some(wanted) = walk.direction
        && direction? != wanted
    {
        ends.reverse();
    }
    let is_walked = |own: &TypeToken| walk.types.iter().any(|other| other.name == own.name);
    let is_of_types = walk.types.is_empty() || !types.is_empty() && types.iter().all(is_walked);
    is_of_types.then_some(Used {
        ends,
        is_either: walk.direction.is_none(),
    })
}

/// Whether the steps behind a walk from a node want no more of what it finds than how many rows it makes. With `keeps_all` it
/// makes one of nulls where it finds nothing.
pub(crate) fn only_count(steps: &[Step], from: Slot, found: &[Slot], keeps_all: bool) -> bool {
    // It has one value for all rows that come of one.
    let is_alike = |value: &Expression| {
        let reads = expression_reads(value);
        !found.iter().any(|slot| reads.contains(slot)) && is_steady(value)
    };
    let is_served = |call: &AggregateCall| match is_blind(call) {
        true => call.arguments.iter().all(is_alike),
        false if keeps_all => !call.arguments.is_empty() && counts_rows(call, found),
        false => counts_rows(call, found) || counts_rows(call, &[from]),
    };
    for step in steps {
        match &step.operator {
            Operator::Project(items) if items.iter().all(|(_, item)| is_alike(item)) => {}
            Operator::Distinct { slots, .. } => {
                return !found.iter().any(|slot| slots.contains(slot));
            }
            Operator::Aggregate {
                keys, aggregates, ..
            } => {
                return keys.iter().all(|(_, key)| is_alike(key))
                    && aggregates.iter().all(is_served);
            }
            _ => break,
        }
    }
    false
}

/// Whether one row does for an aggregate what any number of equal ones do.
pub(super) fn is_blind(call: &AggregateCall) -> bool {
    ignores_duplicates(call) || call.aggregator == Aggregator::Any
}

/// Has some steps that [only count](only_count) add up the numbers in a slot for that.
pub(super) fn add_up(steps: &mut [Step], degree: Slot) {
    let mut operators = steps.iter_mut().map(|step| &mut step.operator);
    let last = operators.find(|operator| !matches!(operator, Operator::Project(_)));
    if let Some(Operator::Aggregate { aggregates, .. }) = last {
        for call in aggregates.iter_mut().filter(|call| !is_blind(call)) {
            (call.aggregator, call.arguments) = (Aggregator::Sum, vec![Expression::Slot(degree)]);
        }
    }
}

/// Puts the degree in the place of a subquery that returns nothing else.
pub(crate) fn unnest(pipeline: &mut Pipeline, rules: &Rules) {
    for step in &mut pipeline.steps {
        unnest_step(step, rules);
    }
}

fn unnest_step(step: &mut Step, rules: &Rules) {
    if let Operator::Apply { inner, view: None } = &step.operator
        && let [argument, degree, sum] = &inner.steps[..]
        && let Operator::Argument = argument.operator
        && let Operator::Degree {
            walk, labels, slot, ..
        } = &degree.operator
        && let Operator::Aggregate {
            keys, aggregates, ..
        } = &sum.operator
        && let ([], [call]) = (&keys[..], &aggregates[..])
        && matches!(call.arguments[..], [Expression::Slot(added)] if added == *slot)
    {
        rules.note(Rule::DegreeUnnesting);
        step.clause = degree.clause;
        step.operator = Operator::Degree {
            walk: walk.clone(),
            labels: labels.clone(),
            used: Vec::new(),
            slot: call.slot,
            keeps_all: true,
        };
    }
}
