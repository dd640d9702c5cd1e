//! What the clauses after `CALL { … } IN TRANSACTIONS` see.
//!
//! They read the version that the last transaction left, so their rows wait for it in a barrier. The barrier is left out if they
//! do not read the graph, and a load of any size then holds no rows.

use crate::base::types::Type;
use crate::bind::{Binder, Steps};
use crate::functions::Aggregator;
use crate::plan::purity::{all_parts, is_local};
use crate::plan::slots::{SlotSet, expression_reads};
use crate::plan::{Expression, Operator, Slot, Step};

/// The place after a clause that commits as it goes.
pub(crate) struct AfterCommits {
    /// The number of steps before it.
    steps: usize,
    /// The variables there that may hold nodes, relationships or paths.
    elements: SlotSet,
}

impl Binder<'_> {
    /// Notes that the last step of the statement so far commits as it goes.
    pub(crate) fn note_commits(&mut self, steps: &Steps) {
        let mut plain = SlotSet::new();
        for step in &steps.steps {
            match &step.operator {
                Operator::InTransactions(call) => plain.extend(call.status),
                Operator::LoadCsv(load) => plain.extend([load.row]),
                _ => {}
            }
        }
        let variables = self.scope.visible();
        let elements =
            variables.filter(|it| may_hold_elements(&it.ty) && !plain.contains(&it.slot));
        self.after_commits.push(AfterCommits {
            steps: steps.steps.len(),
            elements: elements.map(|variable| variable.slot).collect(),
        });
    }

    /// Adds the barriers to the steps of the whole statement, whose result has some columns.
    pub(crate) fn await_commits(&mut self, steps: &mut Vec<Step>, columns: &[Slot]) {
        for place in std::mem::take(&mut self.after_commits).into_iter().rev() {
            let reads = |step: &Step| reads_graph(&step.operator, &place.elements);
            if steps[place.steps..].iter().any(reads)
                || columns.iter().any(|slot| place.elements.contains(slot))
            {
                let barrier = Step {
                    operator: Operator::Barrier { live: Vec::new() },
                    ..steps[place.steps - 1]
                };
                steps.insert(place.steps, barrier);
            }
        }
    }
}

fn may_hold_elements(ty: &Type) -> bool {
    match ty {
        Type::Any | Type::Map | Type::Node | Type::Relationship | Type::Path => true,
        Type::List(item) => may_hold_elements(item),
        _ => false,
    }
}

/// Whether a step may read the graph, or more than the identity of one of some elements.
fn reads_graph(operator: &Operator, elements: &SlotSet) -> bool {
    let reads = |value: &Expression| {
        !all_parts(value, &is_local) || !expression_reads(value).is_disjoint(elements)
    };
    match operator {
        Operator::Distinct { .. }
        | Operator::Skip(_)
        | Operator::Limit(_)
        | Operator::Barrier { .. } => false,
        Operator::Filter(value) | Operator::Unwind { list: value, .. } => reads(value),
        Operator::Project(items) => items.iter().any(|(_, value)| reads(value)),
        Operator::Sort { keys, .. } => keys.iter().any(|key| reads(&key.expression)),
        Operator::Aggregate {
            keys, aggregates, ..
        } => {
            let mut calls = aggregates.iter().filter(|call| {
                call.aggregator != Aggregator::Count
                    || !matches!(call.arguments[..], [Expression::Slot(_)])
            });
            keys.iter().any(|(_, key)| reads(key))
                || calls.any(|call| call.arguments.iter().any(reads))
        }
        _ => true,
    }
}
