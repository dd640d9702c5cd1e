//! Parts of a pattern that multiply rows before a step that ignores duplicates:
//! `MATCH (a)-[:IN]->(c)<-[:AT]-(b) RETURN c, count(DISTINCT a), count(DISTINCT b)`.
//!
//! As with [OPTIONAL MATCH](super::optional_factorization), one row of each `c` needs all matches of the part, and the others one each. If nothing
//! reads the matches, each row needs just one.

use super::optional_factorization::{STEPS_MAX, may_stand_between, read_with_matches, uses_of};
use crate::base::determinism::Repeats;
use crate::functions::Aggregator;
use crate::optimize::path::reachability::ignores_duplicates;
use crate::plan::determinism;
use crate::plan::expression::{Comparison, Expression, Slot, SubqueryResult};
use crate::plan::operator::{AggregateCall, Operator, Pipeline, Step};
use crate::plan::purity::{all_parts, is_movable, is_movable_test};
use crate::plan::slots::{SlotSet, Uses, expression_reads};
use crate::rules::{Rule, Rules};

/// A part is expected to be given so many rows, and to make so many of them.
const ROWS_BEFORE_MIN: f64 = 8.0;
const ROWS_MIN: f64 = 256.0;

/// A step multiplies if it is expected to make so many rows of each.
const MATCHES_MIN: f64 = 2.0;

/// With fewer for each row, finding all takes no longer than sparing them.
const MATCHES_MANY: f64 = 64.0;

/// Replaces each such part by one step.
pub(crate) fn pipeline(Pipeline { steps }: &mut Pipeline, rules: &Rules) {
    let mut end = 0;
    while end < steps.len() {
        if drops_duplicates(&mut steps[end]) {
            end = replace_before(steps, end, rules);
        }
        end += 1;
    }
}

/// Replaces those before the step at a place, the last first, and gives its new place.
fn replace_before(steps: &mut Vec<Step>, mut end: usize, rules: &Rules) -> usize {
    for at in (end.saturating_sub(STEPS_MAX).max(1)..end).rev() {
        if !may_stand_between(&mut steps[at]) {
            break;
        }
        if let Some((count, step)) = Part::at(&steps[..=end], at).and_then(Part::replacement) {
            rules.note(Rule::PatternFactorization);
            steps.splice(at..at + count, [step]);
            end -= count - 1;
        }
    }
    end
}

fn drops_duplicates(step: &mut Step) -> bool {
    let is_blind =
        |call: &AggregateCall| ignores_duplicates(call) || call.aggregator == Aggregator::First;
    let is_such = match &step.operator {
        Operator::Aggregate { aggregates, .. } => aggregates.iter().all(is_blind),
        operator => matches!(operator, Operator::Distinct { .. }),
    };
    is_such && determinism::of_step(step) != Repeats::Never
}

/// A step that multiplies, and those behind it up to the last that may drop a row for what it has found.
struct Part<'s> {
    before: &'s [Step],
    steps: &'s [Step],
    /// They end with the one that drops duplicates.
    behind: &'s [Step],
}

impl<'s> Part<'s> {
    fn at(steps: &'s [Step], at: usize) -> Option<Self> {
        let (before, others) = steps.split_at(at);
        if before.last()?.rows_estimated < ROWS_BEFORE_MIN
            || !multiplies(&steps[at - 1..=at])
            || may_be_joined(others)
        {
            return None;
        }
        let (steps, behind) = others.split_at(length_of_part(&others[..others.len() - 1]));
        (most_rows(steps) >= ROWS_MIN).then_some(Self {
            before,
            steps,
            behind,
        })
    }

    /// How many steps it has, and what takes their place.
    fn replacement(self) -> Option<(usize, Step)> {
        let (own, later) = (uses_of_all(self.steps), uses_of_all(self.behind));
        let inner = self.pipeline()?;
        let is_large = has_many_matches(&inner);
        let operator = if is_large && self.is_one_walk() && own.fills.is_disjoint(&later.reads) {
            Operator::Filter(Expression::Subquery(inner.into(), SubqueryResult::Exists))
        } else {
            let all_reads = &(&own.outside() | &later.outside()) - &own.fills;
            let alike_in = read_with_matches(own, self.behind).unwrap_or(all_reads);
            self.is_repeated(&alike_in, is_large)
                .then(|| Operator::MatchOnce {
                    inner,
                    alike_in: Vec::from_iter(alike_in),
                })?
        };
        let last = self.steps.last()?;
        Some((self.steps.len(), Step { operator, ..*last }))
    }

    fn pipeline(&self) -> Option<Pipeline> {
        let argument = Step {
            operator: Operator::Argument,
            rows_estimated: self.before.last()?.rows_estimated,
            ..self.steps[0]
        };
        let steps = [argument].into_iter().chain(self.steps.iter().cloned());
        Some(Pipeline {
            steps: steps.collect(),
        })
    }

    /// Whether it is one step with conditions, which can end early at hubs.
    fn is_one_walk(&self) -> bool {
        let is_filter = |step: &Step| matches!(step.operator, Operator::Filter(_));
        matches!(self.steps[0].operator, Operator::Expand { .. })
            && self.steps[1..].iter().all(is_filter)
    }

    /// Whether rows that are alike in some slots are to be expected, and may be spared the work.
    fn is_repeated(&self, alike_in: &SlotSet, is_large: bool) -> bool {
        let is_worth = match &self.steps[0].operator {
            // It spares small ones by itself.
            Operator::Optional { .. } => is_large,
            // Each row has relationships of its own.
            Operator::Expand { walk, .. }
            | Operator::ExpandVariable { walk, .. }
            | Operator::ExpandPath { walk, .. } => walk.distinct_from.is_empty(),
            _ => true,
        };
        // Rows go on later than they would, which an error must not tell.
        let takes_all = matches!(
            self.behind.last().map(|step| &step.operator),
            Some(Operator::Aggregate { ordered, .. }) if ordered.is_none_or(|it| !it.is_limited)
        );
        is_worth
            && (takes_all || self.steps.iter().all(cannot_fail))
            && varying(self.before).any(|slot| !alike_in.contains(&slot))
    }
}

/// Whether a part is expected to make many rows of each.
pub fn has_many_matches(Pipeline { steps }: &Pipeline) -> bool {
    let is_many = |first: &Step| most_rows(steps) >= MATCHES_MANY * first.rows_estimated;
    steps.first().is_some_and(is_many)
}

fn most_rows(steps: &[Step]) -> f64 {
    steps.iter().map(|it| it.rows_estimated).fold(0.0, f64::max)
}

/// Whether the second of two steps finds elements, and makes several rows of each.
fn multiplies(pair: &[Step]) -> bool {
    !found(&pair[1].operator).is_empty()
        && pair[1].rows_estimated >= MATCHES_MIN * pair[0].rows_estimated
}

/// Whether a hash join may take in the first of some steps. It would end at what replaces that.
fn may_be_joined(steps: &[Step]) -> bool {
    let is_key = |it: &_| {
        matches!(
            it,
            Expression::Compare(Comparison::Equal, ..) | Expression::In(..)
        )
    };
    let tests = steps[1..].iter().map_while(|step| match &step.operator {
        Operator::Filter(test) => Some(Some(test)),
        Operator::Expand { .. } | Operator::ExpandVariable { .. } => Some(None),
        _ => None,
    });
    (tests.flatten())
        .any(|test| expression_reads(test).len() > 1 && !all_parts(test, &|it| !is_key(it)))
}

/// The nodes, or the items, by which the rows differ that a step makes of one.
fn found(operator: &Operator) -> Vec<Slot> {
    match operator {
        Operator::ScanNodes { node, .. }
        | Operator::SeekNodes { node, .. }
        | Operator::SeekNodeIds { node, .. }
        | Operator::ScanLabels { node, .. }
        | Operator::Unwind { item: node, .. } => vec![*node],
        Operator::ScanRelationships { start, end, .. } => vec![*start, *end],
        Operator::Expand { walk, .. }
        | Operator::ExpandVariable { walk, .. }
        | Operator::ExpandPath { walk, .. }
            if !walk.into =>
        {
            vec![walk.to]
        }
        Operator::SeekRows(_) => Vec::from_iter(uses_of(operator).fills),
        Operator::Optional { inner, .. } => {
            let steps = inner.steps.iter();
            steps.flat_map(|step| found(&step.operator)).collect()
        }
        _ => Vec::new(),
    }
}

/// The slots in which the rows differ that leave some steps.
fn varying(steps: &[Step]) -> impl Iterator<Item = Slot> {
    let mut slots = Vec::new();
    for pair in steps.windows(2).rev().take(STEPS_MAX) {
        match &pair[1].operator {
            Operator::Aggregate { keys, .. } => slots.extend(keys.iter().map(|(slot, _)| slot)),
            Operator::Distinct { slots: keys, .. } => slots.extend(keys),
            operator => {
                slots.extend(found(operator).iter().filter(|_| multiplies(pair)));
                continue;
            }
        }
        break;
    }
    slots.into_iter()
}

/// How many of some steps belong to the part that begins with the first.
fn length_of_part(steps: &[Step]) -> usize {
    // What is made of the part, and what else has been filled behind it.
    let (mut length, mut own, mut others) = (0, SlotSet::new(), SlotSet::new());
    for (count, step) in (1..).zip(steps) {
        let uses = uses_of(&step.operator);
        if count > 1 && uses.reads.is_disjoint(&own) {
            others.extend(uses.fills);
            continue;
        }
        own.extend(uses.fills);
        let keeps_rows = matches!(
            step.operator,
            Operator::Project(_) | Operator::Optional { .. }
        );
        if count == 1 || !keeps_rows {
            own.append(&mut others);
            length = count;
        }
    }
    length
}

fn uses_of_all(steps: &[Step]) -> Uses {
    let mut uses = Uses::default();
    steps.iter().for_each(|step| uses.operator(&step.operator));
    uses
}

fn cannot_fail(step: &Step) -> bool {
    match &step.operator {
        Operator::Argument
        | Operator::ScanNodes { .. }
        | Operator::Expand { .. }
        | Operator::Degree { .. } => true,
        Operator::Filter(test) => is_movable_test(test),
        Operator::Project(items) => items.iter().all(|(_, item)| is_movable(item)),
        Operator::Optional { inner, .. } | Operator::MatchOnce { inner, .. } => {
            inner.steps.iter().all(cannot_fail)
        }
        _ => false,
    }
}
