//! A last step that counts the others at a hub: `MATCH (a)-[:IN]->(t)<-[:IN]-(b) WHERE a <> b RETURN a, count(b)`.
//!
//! What it finds differs for each row, so rows cannot share it. But they can share the count of all at `t`, from which each takes
//! off the matches that lead back to its own `a`. So too within a `COUNT { … }`, or an OPTIONAL MATCH that is only counted.

use std::sync::Arc;

use retrograph_graph::value::Value;

use super::count_to_degree::{add_up, is_blind, only_count};
use crate::functions::Aggregator;
use crate::plan::expression::{Arithmetic, Comparison, Expression, Slot, SubqueryResult};
use crate::plan::operator::{AggregateCall, Operator, Pipeline, Step, Walk};
use crate::plan::purity::{all_parts, is_movable_test};
use crate::plan::slots::expression_reads;
use crate::plan::visit;
use crate::rules::{Rule, Rules};

/// With fewer matches expected for each row, they are found as quickly.
const MATCHES_MIN: f64 = 64.0;

pub(super) type Names = Vec<Arc<str>>;

/// Replaces such steps of a pipeline, and of the patterns that its steps count.
pub(crate) fn pipeline(Pipeline { steps }: &mut Pipeline, names: &mut Names, rules: &Rules) {
    let mut at = 1;
    while at < steps.len() {
        visit::expressions(&mut steps[at].operator, &mut |part| {
            if let Expression::Subquery(inner, SubqueryResult::Count) = part
                && let Some(sum) = sum_of(inner, names)
            {
                rules.note(Rule::CountSubtraction);
                *part = sum;
            }
        });
        if let Some((length, count, replacement)) = replacement(steps, at, names) {
            let behind = &mut steps[at + length..];
            let is_aggregation = |step: &Step| matches!(step.operator, Operator::Aggregate { .. });
            let end = behind.iter().position(is_aggregation).unwrap_or(0);
            add_up(&mut behind[end..], count);
            rules.note(Rule::CountSubtraction);
            steps.splice(at..at + length, replacement);
        }
        at += 1;
    }
}

/// How many steps from a place on are only counted, and the slot into which some others put that number.
fn replacement(steps: &[Step], at: usize, names: &mut Names) -> Option<(usize, Slot, Vec<Step>)> {
    if let Operator::Optional {
        inner, introduced, ..
    } = &steps[at].operator
    {
        // Where all rows are kept, it does not matter from which node they are found.
        let from = *introduced.first()?;
        let is_counted = are_counted(&steps[at + 1..], from, introduced, true);
        let sum = is_counted.then(|| sum_of(inner, names))??;
        let count = new_slot("matches", names)?;
        let step = Step {
            operator: Operator::Project(vec![(count, sum)]),
            rows_estimated: steps[at - 1].rows_estimated,
            ..steps[at]
        };
        return Some((1, count, vec![step]));
    }
    let others = Others::at(steps, at).filter(|others| others.left_out.is_some())?;
    let behind = &steps[at + others.length..];
    if !are_counted(behind, others.walk.from, &others.found(), false) {
        return None;
    }
    let (count, project) = others.counted(names)?;
    let zero = Expression::Literal(Value::Int(0)).into();
    let any = Expression::Compare(Comparison::Greater, Expression::Slot(count).into(), zero);
    let filter = others.for_each_row(Operator::Filter(any));
    Some((others.length, count, vec![project, filter]))
}

/// The number of the matches of a pattern that comes to a hub before its last step.
fn sum_of(Pipeline { steps }: &Pipeline, names: &mut Names) -> Option<Expression> {
    let is_walk = |step: &Step| matches!(step.operator, Operator::Expand { .. });
    let is_filter = |step: &Step| matches!(step.operator, Operator::Filter(_));
    let at = steps.iter().rposition(|step| !is_filter(step))?;
    let (first, before) = steps[..at].split_first()?;
    if !before.iter().any(is_walk) || !before.iter().all(|step| is_walk(step) || is_filter(step)) {
        return None;
    }
    let others = Others::at(steps, at)?;
    let ((count, project), sum) = (others.counted(names)?, new_slot("sum", names)?);
    let call = AggregateCall {
        slot: sum,
        aggregator: Aggregator::Sum,
        distinct: false,
        arguments: vec![Expression::Slot(count)],
        items_read: None,
    };
    let aggregate = Step {
        operator: Operator::Aggregate {
            keys: Vec::new(),
            aggregates: vec![call],
            ordered: None,
        },
        rows_estimated: first.rows_estimated,
        ..project
    };
    let steps = Vec::from_iter(steps[..at].iter().cloned().chain([project, aggregate]));
    Some(only_value(steps, sum))
}

/// The value that the only row of a subquery has in a slot.
pub(super) fn only_value(steps: Vec<Step>, slot: Slot) -> Expression {
    let values = SubqueryResult::Collect(Expression::Slot(slot).into());
    Expression::Index(
        Expression::Subquery(Pipeline { steps }.into(), values).into(),
        Expression::Literal(Value::Int(0)).into(),
    )
}

pub(super) fn new_slot(name: &str, names: &mut Names) -> Option<Slot> {
    let slot = Slot(u16::try_from(names.len()).ok()?);
    names.push(name.into());
    Some(slot)
}

/// An expand with the filters behind it.
struct Others<'s> {
    before: &'s Step,
    step: &'s Step,
    walk: &'s Walk,
    relationship: Option<Slot>,
    /// How many steps they are, and the filters that read only a match.
    length: usize,
    tests: Vec<&'s Step>,
    left_out: Option<LeftOut>,
}

/// The matches that do not count for a row.
#[derive(Clone, Copy)]
pub(super) enum LeftOut {
    /// That of a relationship which it has used.
    Used(Slot),
    /// All that lead to a node.
    To(Slot),
}

impl LeftOut {
    /// The steps that find these matches of a walk which excludes nothing. Their relationships go into `link`.
    pub(super) fn operators(self, walk: Walk, link: Slot) -> [Operator; 2] {
        let find = match self {
            Self::Used(used) => Operator::Project(vec![(link, Expression::Slot(used))]),
            Self::To(to) => Operator::Expand {
                walk: Walk {
                    to,
                    into: true,
                    ..walk.clone()
                },
                relationship: Some(link),
            },
        };
        [
            find,
            Operator::BindEnds {
                relationship: link,
                walk,
                from_bound: true,
            },
        ]
    }
}

impl<'s> Others<'s> {
    fn at(steps: &'s [Step], at: usize) -> Option<Self> {
        let (earlier, [step, behind @ ..]) = steps.split_at(at) else {
            return None;
        };
        let (before, Operator::Expand { walk, relationship }) = (earlier.last()?, &step.operator)
        else {
            return None;
        };
        if walk.into || step.rows_estimated < MATCHES_MIN * before.rows_estimated.max(1.0) {
            return None;
        }
        let (mut own, left_out) = match walk.distinct_from[..] {
            [] => (None, None),
            [used] => (
                Some(other_end(used, walk.from, earlier)?),
                Some(LeftOut::Used(used)),
            ),
            _ => return None,
        };
        let mut others = Self {
            before,
            step,
            walk,
            relationship: *relationship,
            length: 1,
            tests: Vec::new(),
            left_out,
        };
        for step in behind {
            let Operator::Filter(test) = &step.operator else {
                break;
            };
            let is_node = |slot: &Slot| earlier.iter().any(|step| has_node(step, *slot));
            match differing(test, walk.to).filter(is_node) {
                Some(node) if *own.get_or_insert(node) == node => {
                    others.left_out = Some(LeftOut::To(node));
                }
                None if is_of_match(test, &others.found()) => others.tests.push(step),
                _ => return None,
            }
            others.length += 1;
        }
        Some(others)
    }

    fn found(&self) -> Vec<Slot> {
        Vec::from_iter(std::iter::once(self.walk.to).chain(self.relationship))
    }

    /// A step that puts their number into a new slot.
    fn counted(&self, names: &mut Names) -> Option<(Slot, Step)> {
        let walk = Walk {
            distinct_from: Vec::new(),
            repeats_from: Vec::new(),
            ..self.walk.clone()
        };
        let operator = Operator::Expand {
            walk: walk.clone(),
            relationship: self.relationship,
        };
        let mut others = self.count_of(
            [Step {
                operator,
                ..*self.step
            }],
            f64::INFINITY,
        );
        if let Some(left_out) = self.left_out {
            let link = self.relationship.or_else(|| new_slot("_own", names))?;
            let own = left_out
                .operators(walk, link)
                .map(|operator| self.for_each_row(operator));
            let own = self.count_of(own, self.before.rows_estimated);
            others = Expression::Arithmetic(Arithmetic::Subtract, others.into(), own.into());
        }
        let count = new_slot("others", names)?;
        Some((
            count,
            self.for_each_row(Operator::Project(vec![(count, others)])),
        ))
    }

    /// The count of the rows of some steps that pass the tests, of which so many are expected at most.
    fn count_of(&self, steps: impl IntoIterator<Item = Step>, rows_max: f64) -> Expression {
        let tests = self.tests.iter().map(|test| Step {
            rows_estimated: test.rows_estimated.min(rows_max),
            ..(*test).clone()
        });
        let first = [self.for_each_row(Operator::Argument)].into_iter();
        let steps = first.chain(steps).chain(tests).collect();
        Expression::Subquery(Pipeline { steps }.into(), SubqueryResult::Count)
    }

    fn for_each_row(&self, operator: Operator) -> Step {
        Step {
            operator,
            rows_estimated: self.before.rows_estimated,
            ..*self.step
        }
    }
}

/// Whether some steps end in an aggregation that counts the rows of a walk, and wants no more of what it finds.
fn are_counted(mut steps: &[Step], from: Slot, found: &[Slot], keeps_all: bool) -> bool {
    if let [first, others @ ..] = steps
        && let Operator::TopFilter { key, .. } = &first.operator
        && !(expression_reads(&key.expression).iter()).any(|slot| found.contains(slot))
    {
        steps = others;
    }
    let mut operators = steps.iter().map(|step| &step.operator);
    let last = operators.find(|operator| !matches!(operator, Operator::Project(_)));
    matches!(last, Some(Operator::Aggregate { aggregates, .. }) if !aggregates.iter().all(is_blind))
        && only_count(steps, from, found, keeps_all)
}

/// The variable of `variable <> node`, also with `NOT … =`, and by `id` or `elementId`.
pub(super) fn differing(test: &Expression, node: Slot) -> Option<Slot> {
    let (comparison, test) = match test {
        Expression::Not(test) => (Comparison::Equal, &**test),
        test => (Comparison::NotEqual, test),
    };
    let Expression::Compare(own, left, right) = test else {
        return None;
    };
    let ids = ["id", "elementId"].map(|name| (left.arguments_of(name), right.arguments_of(name)));
    let sides = ids
        .into_iter()
        .find_map(|(left, right)| left.first().zip(right.first()));
    match sides.unwrap_or((left, right)) {
        _ if *own != comparison => None,
        (Expression::Slot(one), Expression::Slot(other)) if *one == node => Some(*other),
        (Expression::Slot(other), Expression::Slot(one)) if *one == node => Some(*other),
        _ => None,
    }
}

/// Whether a test fails if a parameter is no list.
pub(super) fn may_find_no_list(test: &Expression) -> bool {
    !all_parts(
        test,
        &|part| !matches!(part, Expression::In(_, list) if matches!(**list, Expression::Parameter(_))),
    )
}

/// Whether a test reads nothing but a match, and cannot fail: it is asked of those that do not count, too.
fn is_of_match(test: &Expression, found: &[Slot]) -> bool {
    is_movable_test(test)
        && !may_find_no_list(test)
        && (expression_reads(test).iter()).all(|slot| found.contains(slot))
}

/// Where a relationship leads from a node, if one of some steps has found it there.
pub(super) fn other_end(relationship: Slot, node: Slot, steps: &[Step]) -> Option<Slot> {
    let ends = steps.iter().find_map(|step| match &step.operator {
        Operator::Expand {
            walk,
            relationship: Some(own),
        } if *own == relationship => Some([walk.from, walk.to]),
        Operator::ScanRelationships {
            relationship: own,
            start,
            end,
            ..
        } if *own == relationship => Some([*start, *end]),
        _ => None,
    })?;
    let place = ends.iter().position(|end| *end == node)?;
    Some(ends[1 - place])
}

/// Whether each row that leaves a step has a node in a slot.
pub(super) fn has_node(step: &Step, slot: Slot) -> bool {
    match &step.operator {
        Operator::ScanNodes { node, .. } | Operator::SeekNodes { node, .. } => *node == slot,
        Operator::ScanRelationships { start, end, .. } => [*start, *end].contains(&slot),
        Operator::Expand { walk, .. } => [walk.from, walk.to].contains(&slot),
        _ => false,
    }
}
