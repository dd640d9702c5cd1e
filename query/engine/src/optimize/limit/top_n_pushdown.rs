//! The first rows of an order are chosen before their details are found:
//! `MATCH (n) OPTIONAL MATCH (n)-->(m) WITH n, collect(m) AS all RETURN n, all ORDER BY n.name LIMIT 20`.
//!
//! Such steps keep the order of their rows, and make one or more of each. So the first 20 that they are given make the first 20 that they give.

use crate::base::determinism::Repeats;
use crate::optimize::aggregate::elimination::{distinct_node, keeps_rows_distinct};
use crate::optimize::projection::late_projection::note_elements;
use crate::plan::expression::{Expression, Slot};
use crate::plan::operator::{Operator, Pipeline, SortKey, Step};
use crate::plan::purity::is_steady;
use crate::plan::slots::{SlotSet, Uses, expression_reads};
use crate::plan::{determinism, visit};
use crate::rules::{Rule, Rules};

/// A sort is moved ahead of so many steps at most.
const STEPS_MAX: usize = 64;

/// Moves each sort with a limit ahead of the first such step that it can pass.
pub(crate) fn pipeline(pipeline: &mut Pipeline, rules: &Rules) {
    for at in 0..pipeline.steps.len() {
        if let Some((place, moved)) = earliest(pipeline, at) {
            rules.note(Rule::TopNPushdown);
            let steps = &mut pipeline.steps;
            steps[place..=at].rotate_right(1);
            steps[place].rows_estimated = steps[place - 1].rows_estimated;
            if let Operator::Sort { keys, .. } = &mut steps[place].operator {
                *keys = moved;
            }
        }
    }
}

/// Where a step can go if it is such a sort, and its keys there.
fn earliest(pipeline: &mut Pipeline, at: usize) -> Option<(usize, Vec<SortKey>)> {
    let mut order = match &pipeline.steps[at].operator {
        Operator::Sort {
            keys,
            limit: Some(limit),
        } if is_steady(limit) && keys.iter().all(|key| is_steady(&key.expression)) => Order {
            keys: keys.clone(),
            grouped_by: None,
        },
        _ => return None,
    };
    let mut found = None;
    for place in (at.saturating_sub(STEPS_MAX).max(1)..at).rev() {
        let step = &mut pipeline.steps[place];
        if determinism::of_step(step) == Repeats::Never || order.pass(&step.operator).is_none() {
            break;
        }
        if matches!(
            step.operator,
            Operator::Optional { .. } | Operator::Apply { .. }
        ) && order.suits(pipeline, place)
        {
            found = Some((place, order.keys.clone()));
        }
    }
    found.filter(|(place, _)| holds_only_elements(pipeline.steps[..at].split_at(*place)))
}

/// A sort on its way to the front.
struct Order {
    keys: Vec<SortKey>,
    /// Once it has passed an aggregation: the variables that are keys of each that it has passed.
    grouped_by: Option<SlotSet>,
}

impl Order {
    /// None if a step may drop rows, or gives what they are sorted by.
    fn pass(&mut self, operator: &Operator) -> Option<()> {
        match operator {
            Operator::Project(items) => items.iter().rev().for_each(|item| self.substitute(item)),
            Operator::Aggregate { keys, .. } => {
                let all = SlotSet::from_iter(keys.iter().map(|(slot, _)| *slot));
                let grouped_by = self.grouped_by.take().map(|later| &later & &all);
                self.grouped_by = grouped_by.or(Some(all));
                keys.iter().for_each(|key| self.substitute(key));
            }
            Operator::Apply { inner, view: None } if gives_one_row(inner) => {}
            Operator::Optional { .. }
            | Operator::Degree {
                keeps_all: true, ..
            } => {}
            _ => return None,
        }
        let mut uses = Uses::default();
        uses.operator(operator);
        let mut reads = self
            .keys
            .iter()
            .map(|key| expression_reads(&key.expression));
        reads
            .all(|reads| reads.is_disjoint(&uses.fills))
            .then_some(())
    }

    /// Reads what a variable is made of in its place, if that is another one or a property of one.
    fn substitute(&mut self, (slot, value): &(Slot, Expression)) {
        if let Some(grouped_by) = &mut self.grouped_by
            && grouped_by.remove(slot)
            && let Expression::Slot(source) = value
        {
            grouped_by.insert(*source);
        }
        let is_plain = match value {
            Expression::Property(of, _) => matches!(**of, Expression::Slot(_)),
            value => matches!(value, Expression::Slot(_)),
        };
        for key in self.keys.iter_mut().filter(|_| is_plain) {
            visit::parts_first(&mut key.expression, &mut |part| {
                if matches!(part, Expression::Slot(read) if read == slot) {
                    *part = value.clone();
                }
            });
        }
    }

    /// Whether no two of the rows that come to a step can fall into one group.
    fn suits(&self, pipeline: &Pipeline, place: usize) -> bool {
        let is_kept = |step: &Step| keeps_rows_distinct(&step.operator);
        self.grouped_by.as_ref().is_none_or(|keys| {
            distinct_node(pipeline).is_some_and(|node| keys.contains(&node))
                && pipeline.steps[..place].iter().skip(2).all(is_kept)
        })
    }
}

/// Whether a subquery ends in an aggregation without keys.
fn gives_one_row(inner: &Pipeline) -> bool {
    let mut operators = inner.steps.iter().map(|step| &step.operator);
    let last = operators.rfind(|operator| !matches!(operator, Operator::Project(_)));
    matches!(last, Some(Operator::Aggregate { keys, .. }) if keys.is_empty())
}

/// Whether some steps read only nodes and relationships of those before them. Other values may be far larger than what is made of them.
fn holds_only_elements((before, behind): (&[Step], &[Step])) -> bool {
    let (mut elements, mut uses) = (SlotSet::new(), Uses::default());
    before
        .iter()
        .for_each(|step| note_elements(&step.operator, &mut elements));
    behind.iter().for_each(|step| uses.operator(&step.operator));
    uses.outside().is_subset(&elements)
}
