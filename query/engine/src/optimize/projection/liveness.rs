//! Which slots are still needed where.
//!
//! Goes through a pipeline from its end: a slot is live before a step if the step reads it, or if it
//! is live behind the step and the step does not fill it. A barrier shows the live
//! slots, and a walk does not hand out relationships that nobody reads.

use crate::plan::explain::SHOWN_MAX;
use crate::plan::expression::{Expression, SubqueryResult};
use crate::plan::operator::{Operator, Pipeline};
use crate::plan::slots::{SlotSet, Uses, expression_reads};
use crate::plan::visit;
use crate::rules::{Rule, Rules};

/// Marks a pipeline, and turns the slots that are live behind it into those live before it.
pub(crate) fn mark(pipeline: &mut Pipeline, live: &mut SlotSet, rules: &Rules) {
    for step in pipeline.steps.iter_mut().rev() {
        visit::expressions(&mut step.operator, &mut |expression| {
            if let Expression::Subquery(inner, result) = expression {
                let mut wanted = match result {
                    SubqueryResult::Collect(item) => expression_reads(item),
                    SubqueryResult::Exists | SubqueryResult::Count => SlotSet::new(),
                };
                mark(inner, &mut wanted, rules);
            }
        });
        mark_operator(&mut step.operator, live, rules);
    }
}

fn mark_operator(operator: &mut Operator, live: &mut SlotSet, rules: &Rules) {
    match operator {
        Operator::Barrier { live: shown } => {
            *shown = live.iter().copied().take(SHOWN_MAX + 1).collect()
        }
        Operator::Expand {
            relationship: found,
            ..
        }
        | Operator::ExpandVariable {
            relationships: found,
            ..
        }
        | Operator::ExpandPath {
            relationships: found,
            ..
        } => {
            found.take_if(|slot| !live.contains(slot) && rules.applies(Rule::UnusedRelationships));
        }
        _ => {}
    }
    let mut uses = Uses::default();
    uses.operator(operator);
    let behind = match operator {
        Operator::Foreach { .. } => &mut SlotSet::new(),
        Operator::InTransactions(call) if !call.returns => &mut SlotSet::new(),
        Operator::Merge { .. } => {
            live.extend(&uses.reads);
            &mut *live
        }
        _ => &mut *live,
    };
    // Each branch of a union fills the same slots.
    let wanted = &uses.fills & &*behind;
    visit::nested(operator, &mut |inner| {
        behind.extend(&wanted);
        mark(inner, behind, rules);
    });
    for slot in &uses.fills {
        live.remove(slot);
    }
    live.extend(uses.outside());
}
