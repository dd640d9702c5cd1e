//! Aggregates below joins: `MATCH (a)-->(b)-->(c)-->(d) RETURN a.name, count(*)`.
//!
//! An aggregation needs to know how often a row comes, but not each copy. So one row may stand for many, and carries their number as its
//! *weight*. Two rules make such rows:
//!
//! * [`count_pushdown`] replaces a branch of the pattern, of which nothing is read, by the number of its matches;
//! * [`eager_aggregation`] merges the rows that have reached the same nodes, and adds their weights.
//!
//! Both keep the order in which distinct rows first appear, and sums stay exact. So the result is the same in every bit.

use retrograph_graph::ids::Direction;

use super::count_subtraction::{Names, new_slot, only_value};
use super::count_to_degree::is_blind;
use super::{count_pushdown, eager_aggregation};
use crate::base::determinism::Repeats;
use crate::functions::Aggregator;
use crate::optimize::cost;
use crate::optimize::path::reachability::treats_rows_alike;
use crate::plan::expression::{Arithmetic, Expression, Slot, SubqueryResult};
use crate::plan::operator::{AggregateCall, Operator, Pipeline, Step};
use crate::plan::schema::Schema;
use crate::plan::slots::{SlotSet, Uses};
use crate::plan::visit::each_pipeline;
use crate::plan::{determinism, visit};
use crate::rules::{Rule, Rules};

/// A pattern that is expected to make fewer rows is enumerated.
const ROWS_MIN: f64 = 4_096.0;

/// A `COUNT { … }` runs for many rows at once unless it is expected to make so many rows for each.
const ROWS_FOR_EACH_MIN: f64 = 256.0;

/// So many steps before an aggregation are looked at.
const STEPS_MAX: usize = 64;

/// What the rules work with.
pub(super) struct Setting<'s> {
    pub(super) names: &'s mut Names,
    pub(super) schema: &'s dyn Schema,
    pub(super) rules: &'s Rules,
}

/// Steps whose rows may stand for several each.
pub(super) struct Weighted {
    /// The first only gives the rows, and stays as it is.
    pub(super) steps: Vec<Step>,
    /// The slots whose product is the weight of a row.
    pub(super) factors: Vec<Slot>,
}

/// Applies the rules before each aggregation and `DISTINCT` of a plan, and within each `COUNT { … }`.
pub(crate) fn pipeline(
    pipeline: &mut Pipeline,
    names: &mut Names,
    schema: &dyn Schema,
    rules: &Rules,
) {
    let setting = &mut Setting {
        names,
        schema,
        rules,
    };
    each_pipeline(pipeline, &mut |Pipeline { steps }| {
        let mut at = 1;
        while at < steps.len() {
            visit::expressions(&mut steps[at].operator, &mut |part| {
                if let Some(count) = counted_subquery(part, setting) {
                    *part = count;
                }
            });
            at = before_step(steps, at, setting).unwrap_or(at) + 1;
        }
    });
}

/// A `COUNT { … }` as an aggregation, if the rules apply to that.
fn counted_subquery(expression: &Expression, setting: &mut Setting<'_>) -> Option<Expression> {
    let Expression::Subquery(inner, SubqueryResult::Count) = expression else {
        return None;
    };
    let (first, last) = (inner.steps.first()?, inner.steps.last()?);
    let rows_min = setting.rules.threshold(ROWS_FOR_EACH_MIN, 0.0) * first.rows_estimated;
    let walks = inner
        .steps
        .iter()
        .filter(|step| !matches!(step.operator, Operator::Argument | Operator::Filter(_)));
    if most_rows(&inner.steps) < rows_min || walks.count() < 2 {
        return None;
    }
    let names = setting.names.len();
    let slot = new_slot("matches", setting.names)?;
    let operator = Operator::Aggregate {
        keys: Vec::new(),
        aggregates: vec![sum_of(None, slot)],
        ordered: None,
    };
    let mut steps = inner.steps.clone();
    steps.push(Step {
        operator,
        rows_estimated: first.rows_estimated,
        ..*last
    });
    if before_step(&mut steps, inner.steps.len(), setting).is_none() {
        setting.names.truncate(names);
        return None;
    }
    Some(only_value(steps, slot))
}

/// Applies the rules to the steps before the one at a place, and gives its new place. None if nothing has changed.
fn before_step(steps: &mut Vec<Step>, end: usize, setting: &mut Setting<'_>) -> Option<usize> {
    if !matches!(
        steps[end].operator,
        Operator::Aggregate { .. } | Operator::Distinct { .. }
    ) {
        return None;
    }
    let stays = |step: &Step| {
        !treats_rows_alike(&step.operator) || matches!(step.operator, Operator::Sort { .. })
    };
    // It drops rows only to spare the aggregation work.
    let last = end
        - usize::from(matches!(
            steps[end - 1].operator,
            Operator::TopFilter { .. }
        ));
    let first = (last.saturating_sub(STEPS_MAX)..last)
        .rfind(|at| stays(&steps[*at]))
        .unwrap_or(last.saturating_sub(STEPS_MAX));
    if most_rows(&steps[first..last]) < setting.rules.threshold(ROWS_MIN, 0.0) {
        return None;
    }
    let mut consumer = steps[end].clone();
    if determinism::of_step(&mut consumer) == Repeats::Never {
        return None;
    }
    let mut weighted = Weighted {
        steps: steps[first..last].to_vec(),
        factors: Vec::new(),
    };
    let (is_counting, is_streaming) = match &mut consumer.operator {
        Operator::Aggregate {
            aggregates,
            ordered,
            ..
        } => (weighted.prepare(aggregates)?, ordered.is_some()),
        _ => (false, false),
    };
    let mut uses = Uses::default();
    steps[last..end]
        .iter()
        .chain([&consumer])
        .for_each(|step| uses.operator(&step.operator));
    let rules = setting.rules;
    let mut has_changed = is_counting
        && rules.allows(Rule::CountPushdown)
        && count_pushdown::apply(&mut weighted, &uses.reads, setting);
    // Merged rows are held until the last has come, so groups could not go on in between.
    let is_held_back = is_counting && is_streaming;
    if !is_held_back
        && !matches!(steps[0].operator, Operator::Input)
        && rules.allows(Rule::EagerAggregation)
    {
        let earlier = filled_by(&steps[..first]);
        has_changed |=
            eager_aggregation::apply(&mut weighted, (&earlier, &uses.reads), is_counting, setting);
    }
    if !has_changed {
        return None;
    }
    if let (true, Operator::Aggregate { aggregates, .. }) = (is_counting, &mut consumer.operator) {
        let weight = weighted.weight(setting.names)??;
        aggregates
            .iter_mut()
            .filter(|call| !takes_any_copy(call))
            .for_each(|call| weigh(call, weight));
    }
    steps[end] = consumer;
    let length = weighted.steps.len();
    steps.splice(first..last, weighted.steps);
    Some(first + length + end - last)
}

impl Weighted {
    /// Turns the aggregates that only count rows into `count(*)`. Returns whether any needs to know how often a row comes, or none if one
    /// needs each copy.
    fn prepare(&mut self, calls: &mut [AggregateCall]) -> Option<bool> {
        let mut calls = Vec::from_iter(calls.iter_mut().filter(|call| !takes_any_copy(call)));
        let slot_of = |call: &AggregateCall, aggregator| match call.arguments[..] {
            [Expression::Slot(slot)] if call.aggregator == aggregator => Some(slot),
            _ => None,
        };
        // The rule `count_to_degree` has left a weight if all add up the same degree.
        let degree = calls.first().and_then(|call| slot_of(call, Aggregator::Sum)).filter(|degree| {
            let fills = |step: &Step| matches!(step.operator, Operator::Degree { slot, keeps_all: false, .. } if slot == *degree);
            self.steps.iter().any(fills) && calls.iter().all(|call| slot_of(call, Aggregator::Sum) == Some(*degree))
        });
        self.factors.extend(degree);
        for call in &mut calls {
            let is_found = |slot: Slot| self.steps.iter().any(|step| finds(step, slot));
            if degree.is_some() || slot_of(call, Aggregator::Count).is_some_and(is_found) {
                **call = sum_of(None, call.slot);
            }
        }
        let takes_weights = |call: &&mut AggregateCall| {
            matches!(
                call.aggregator,
                Aggregator::CountRows | Aggregator::Count | Aggregator::Sum | Aggregator::Avg
            ) && call.arguments.len() < 2
        };
        calls.iter().all(takes_weights).then_some(!calls.is_empty())
    }

    /// The slot with the weight of the rows, if they have one; a step is added if it is a product. None if there are no more slots.
    pub(super) fn weight(&mut self, names: &mut Names) -> Option<Option<Slot>> {
        if self.factors.len() > 1 {
            let (slot, last) = (new_slot("weight", names)?, self.steps.last()?);
            let operator = Operator::Project(vec![(slot, product(&self.factors)?)]);
            self.steps.push(Step { operator, ..*last });
            self.factors = vec![slot];
        }
        Some(self.factors.first().copied())
    }
}

/// Whether an aggregate is the same for one row as for any number of equal ones.
fn takes_any_copy(call: &AggregateCall) -> bool {
    is_blind(call) || call.aggregator == Aggregator::First
}

/// Has an aggregate take each row as often as a slot says.
fn weigh(call: &mut AggregateCall, weight: Slot) {
    match (call.aggregator, call.arguments.pop()) {
        (Aggregator::Count, Some(counted)) => {
            let known = Expression::Case {
                operand: None,
                arms: vec![(
                    Expression::IsNotNull(counted.into()),
                    Expression::Slot(weight),
                )],
                otherwise: None,
            };
            *call = sum_of(Some(known), call.slot);
        }
        (_, Some(added)) => call.arguments = vec![added, Expression::Slot(weight)],
        (_, None) => *call = sum_of(Some(Expression::Slot(weight)), call.slot),
    }
}

/// The sum of some weights, or the number of rows if they have none.
pub(super) fn sum_of(weight: Option<Expression>, slot: Slot) -> AggregateCall {
    AggregateCall {
        slot,
        aggregator: weight
            .as_ref()
            .map_or(Aggregator::CountRows, |_| Aggregator::Sum),
        distinct: false,
        arguments: Vec::from_iter(weight),
        items_read: None,
    }
}

/// The product of some slots, if there are any.
pub(super) fn product(factors: &[Slot]) -> Option<Expression> {
    let factors = factors.iter().map(|slot| Expression::Slot(*slot));
    factors
        .reduce(|one, other| Expression::Arithmetic(Arithmetic::Multiply, one.into(), other.into()))
}

fn most_rows(steps: &[Step]) -> f64 {
    steps
        .iter()
        .map(|step| step.rows_estimated)
        .fold(0.0, f64::max)
}

pub(super) fn filled_by(steps: &[Step]) -> SlotSet {
    let mut uses = Uses::default();
    steps.iter().for_each(|step| uses.operator(&step.operator));
    uses.fills
}

/// Whether a step gives each of its rows a new node or relationship in a slot.
fn finds(step: &Step, slot: Slot) -> bool {
    match &step.operator {
        Operator::Expand { relationship, .. } if *relationship == Some(slot) => true,
        Operator::ScanRelationships { relationship, .. } if *relationship == slot => true,
        _ => finds_node(step, slot),
    }
}

/// The same for a node.
pub(super) fn finds_node(step: &Step, slot: Slot) -> bool {
    match &step.operator {
        Operator::ScanNodes { node, .. } | Operator::SeekNodes { node, .. } => *node == slot,
        Operator::ScanRelationships { start, end, .. } => [*start, *end].contains(&slot),
        Operator::Expand { walk, .. } | Operator::ExpandVariable { walk, .. } => {
            !walk.into && walk.to == slot
        }
        _ => false,
    }
}

/// About how many different nodes the rows of some steps can have in a slot. None unless one of the steps finds them.
pub(super) fn distinct_nodes(steps: &[Step], slot: Slot, schema: &dyn Schema) -> Option<f64> {
    let at = steps.iter().position(|step| finds_node(step, slot))?;
    let labels = steps[at..]
        .iter()
        .filter_map(|step| step.operator.labels_of(slot))
        .flatten();
    let of_type = match &steps[at].operator {
        Operator::Expand { walk, .. } => {
            let is_start = walk
                .direction
                .map(|direction| direction == Direction::Incoming);
            cost::end_nodes(schema, &walk.types, is_start)
        }
        _ => cost::nodes(schema),
    };
    let bounds = labels.map(|label| cost::nodes_with(schema, label));
    Some(
        bounds
            .fold(of_type.min(steps[at].rows_estimated), f64::min)
            .max(1.0),
    )
}
