//! Shortest paths whose rows are likely to have an end in common: from all users to one group, from one table to all others.
//!
//! That is so where the ends are found independently, so that the rows are a product. Pairs that come of one row, or of a walk, are
//! left to the search for single pairs, which stops sooner.

use std::collections::BTreeMap;

use crate::plan::expression::{Expression, Slot};
use crate::plan::operator::{Each, Operator, Pipeline, Seek};
use crate::plan::purity::is_movable_test;
use crate::plan::slots::{SlotSet, Uses, expression_reads};
use crate::plan::visit;
use crate::plan::visit::each_pipeline;
use crate::rules::{Rule, Rules};

/// Fewer rows have little to share.
const ROWS_MIN: f64 = 10.0;

/// For each variable that follows from others, the last of these that follows from none.
#[derive(Default)]
struct Sources(BTreeMap<Slot, Slot>);

impl Sources {
    fn of(&self, slot: Slot) -> Slot {
        self.0.get(&slot).copied().unwrap_or(slot)
    }

    fn derive(&mut self, slot: Slot, reads: &SlotSet) {
        let source = reads.iter().map(|read| self.of(*read)).max();
        self.0.extend(source.map(|source| (slot, source)));
    }

    fn note(&mut self, operator: &Operator) {
        match operator {
            Operator::Project(items) | Operator::Aggregate { keys: items, .. } => {
                for (slot, value) in items {
                    self.derive(*slot, &expression_reads(value));
                }
            }
            // The steps within have been noted.
            Operator::Optional { .. } | Operator::Apply { .. } => {}
            // Rows that differ find the same ones, as with `a.id < b.id`.
            Operator::Unwind { .. }
            | Operator::SeekNodes {
                seek: Seek::Range(..),
                ..
            } => {}
            _ => {
                let mut uses = Uses::default();
                uses.operator(operator);
                let reads = uses.outside();
                let mut fills = uses.fills.iter();
                // A scan of relationships gives both ends.
                let reads = match reads.is_empty() {
                    true => fills.next().into_iter().copied().collect(),
                    false => reads,
                };
                fills.for_each(|slot| self.derive(*slot, &reads));
            }
        }
    }

    /// Marks those of a pipeline, given the most rows that any step before has. What filters leave of these is a guess.
    fn mark(&mut self, pipeline: &mut Pipeline, mut rows: f64, rules: &Rules) {
        for step in &mut pipeline.steps {
            visit::nested(&mut step.operator, &mut |inner| {
                self.mark(inner, rows, rules)
            });
            visit::expressions(&mut step.operator, &mut |expression| {
                if let Expression::Subquery(inner, _) = expression {
                    self.mark(inner, rows, rules);
                }
            });
            if let Operator::ShortestPath {
                walk,
                each,
                shares_ends,
                ..
            } = &mut step.operator
            {
                *shares_ends = rows >= ROWS_MIN
                    && self.of(walk.from) != self.of(walk.to)
                    && each.iter().all(is_same_for_all_rows);
                if *shares_ends {
                    rules.note(Rule::SharedPathSearch);
                }
            }
            self.note(&step.operator);
            rows = rows.max(step.rows_estimated);
        }
    }
}

/// Marks those of a plan.
pub(crate) fn mark(pipeline: &mut Pipeline, rules: &Rules) {
    let mut has_any = false;
    each_pipeline(pipeline, &mut |pipeline| {
        let mut operators = pipeline.steps.iter().map(|step| &step.operator);
        has_any |= operators.any(|operator| matches!(operator, Operator::ShortestPath { .. }));
    });
    if has_any {
        Sources::default().mark(pipeline, 1.0, rules);
    }
}

/// Nor may it fail: a shared search comes to elements that none of the single ones would.
fn is_same_for_all_rows(each: &Each) -> bool {
    each.needs().is_empty() && is_movable_test(&each.test)
}
