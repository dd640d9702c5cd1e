//! OPTIONAL MATCH clauses that multiply each other's rows, before aggregates that ignore duplicates:
//! `MATCH (a) OPTIONAL MATCH (a)-->(x) OPTIONAL MATCH (a)<--(y) RETURN a, collect(DISTINCT x), collect(DISTINCT y)`.
//!
//! Nothing there reads an `x` together with a `y`. So it is enough that each `y` comes with the first `x`, and each other `x` with one `y`.

use std::collections::BTreeMap;

use crate::base::determinism::Repeats;
use crate::optimize::path::reachability::{ignores_duplicates, treats_rows_alike};
use crate::plan::determinism;
use crate::plan::expression::Slot;
use crate::plan::operator::{Operator, Pipeline, Step};
use crate::plan::slots::{SlotSet, Uses, expression_reads};
use crate::rules::{Rule, Rules};

/// So many steps before an aggregation are looked at, each with all behind it.
pub(crate) const STEPS_MAX: usize = 32;

/// Marks those of a pipeline.
pub(crate) fn mark(Pipeline { steps }: &mut Pipeline, rules: &Rules) {
    for end in 0..steps.len() {
        if !matches!(&steps[end].operator, Operator::Aggregate { aggregates, .. } if aggregates.iter().all(ignores_duplicates))
            || determinism::of_step(&mut steps[end]) == Repeats::Never
        {
            continue;
        }
        for at in (end.saturating_sub(STEPS_MAX)..end).rev() {
            if !may_stand_between(&mut steps[at]) {
                break;
            }
            if matches!(steps[at].operator, Operator::Optional { .. })
                && let Some(slots) =
                    read_with_matches(uses_of(&steps[at].operator), &steps[at + 1..=end])
                && let Operator::Optional { alike_in, .. } = &mut steps[at].operator
            {
                rules.note(Rule::OptionalFactorization);
                *alike_in = Some(Vec::from_iter(slots));
            }
        }
    }
}

/// Whether a step makes the same of each row, and leaves them in their order.
pub(crate) fn may_stand_between(step: &mut Step) -> bool {
    treats_rows_alike(&step.operator)
        && !matches!(step.operator, Operator::Sort { .. })
        && determinism::of_step(step) != Repeats::Never
}

/// The variables from before a pattern that decide what becomes of its matches. None if a step behind it may drop a row for its
/// match, or the last one groups by it.
pub(super) fn read_with_matches(own: Uses, behind: &[Step]) -> Option<SlotSet> {
    let mut flow = Dependencies {
        deciding: own.outside(),
        sources: BTreeMap::from_iter(own.fills.iter().map(|slot| (*slot, SlotSet::new()))),
        of_match: own.fills,
    };
    for step in behind {
        match &step.operator {
            Operator::Project(items) => {
                for (slot, value) in items {
                    flow.compute(&expression_reads(value), [*slot]);
                }
            }
            Operator::Aggregate {
                keys, aggregates, ..
            } => {
                for (_, key) in keys {
                    flow.select_by(&expression_reads(key))?;
                }
                for call in aggregates {
                    let reads = call.arguments.iter().flat_map(expression_reads);
                    flow.compute(&reads.collect(), []);
                }
            }
            operator => {
                let uses = uses_of(operator);
                if !matches!(operator, Operator::Optional { .. }) {
                    flow.select_by(&uses.outside())?;
                }
                flow.compute(&uses.outside(), uses.fills);
            }
        }
    }
    Some(flow.deciding)
}

pub(super) fn uses_of(operator: &Operator) -> Uses {
    let mut uses = Uses::default();
    uses.operator(operator);
    uses
}

/// What the steps behind a pattern make of which variables.
struct Dependencies {
    /// See [`read_with_matches`].
    deciding: SlotSet,
    /// For each variable from there on, those from before that it is made of.
    sources: BTreeMap<Slot, SlotSet>,
    /// Those that are made of a match.
    of_match: SlotSet,
}

impl Dependencies {
    fn sources_of(&self, reads: &SlotSet) -> SlotSet {
        let of_one = |slot: &Slot| (self.sources.get(slot).cloned()).unwrap_or([*slot].into());
        reads.iter().flat_map(of_one).collect()
    }

    /// Notes that some variables are made of others.
    fn compute(&mut self, reads: &SlotSet, fills: impl IntoIterator<Item = Slot>) {
        let sources = self.sources_of(reads);
        let is_of_match = !reads.is_disjoint(&self.of_match);
        for slot in fills {
            self.sources.insert(slot, sources.clone());
            self.of_match.extend(is_of_match.then_some(slot));
        }
        if is_of_match {
            self.deciding.extend(sources);
        }
    }

    /// Notes that rows are dropped or grouped by some; none if these are made of a match.
    fn select_by(&mut self, reads: &SlotSet) -> Option<()> {
        self.deciding.extend(self.sources_of(reads));
        reads.is_disjoint(&self.of_match).then_some(())
    }
}
