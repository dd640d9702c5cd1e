//! Paths of one walk are built as late as can be, or not at all.
//!
//! Building one looks up the ends of each relationship. Its length, its relationships and its last node are known without that.

use retrograph_graph::value::Value;

use super::late_projection::note_elements;
use crate::functions;
use crate::plan::expression::{Expression, PathPart, Slot};
use crate::plan::operator::{Operator, Pipeline, Step};
use crate::plan::slots::{SlotSet, Uses};
use crate::plan::visit;
use crate::rules::{Rule, Rules};

/// The variables of such a path.
struct Path {
    slot: Slot,
    relationships: Slot,
    last: Slot,
}

/// Moves each behind the steps that can do without it. One that nothing reads then is left to be dropped.
pub(crate) fn pipeline(pipeline: &mut Pipeline, rules: &Rules) {
    // What this pipeline has found is seen in one view, as all of a path is.
    let (mut elements, mut walks) = (SlotSet::new(), SlotSet::new());
    for step in &pipeline.steps {
        note_elements(&step.operator, &mut elements);
        if let Operator::ExpandVariable { relationships, .. } = &step.operator {
            walks.extend(relationships);
        }
    }
    for at in (0..pipeline.steps.len()).rev() {
        if let Some(path) = Path::built_by(&pipeline.steps[at])
            && walks.contains(&path.relationships)
            && elements.contains(&path.last)
        {
            let passed = path.spare(&mut pipeline.steps[at + 1..]);
            if passed > 0 {
                rules.note(Rule::LatePaths);
            }
            pipeline.steps[at..=at + passed].rotate_left(1);
            let rows = pipeline.steps[at + passed - 1].rows_estimated;
            pipeline.steps[at + passed].rows_estimated = rows;
        }
    }
}

impl Path {
    fn built_by(step: &Step) -> Option<Self> {
        let Operator::Project(items) = &step.operator else {
            return None;
        };
        let [(slot, Expression::Path(parts))] = &items[..] else {
            return None;
        };
        let [_, PathPart::Relationships(walk), PathPart::Node(last)] = parts[..] else {
            return None;
        };
        Some(Self {
            slot: *slot,
            relationships: walk,
            last,
        })
    }

    /// Rewrites the first of some steps so that they do not read it, and tells behind how many it may be built.
    fn spare(&self, steps: &mut [Step]) -> usize {
        let can_pass = |step: &Step| {
            matches!(
                step.operator,
                Operator::Filter(_)
                    | Operator::Project(_)
                    | Operator::Sort { limit: Some(_), .. }
                    | Operator::Skip(_)
                    | Operator::Limit(_)
            )
        };
        for (at, step) in steps.iter_mut().enumerate() {
            let is_aggregate = matches!(step.operator, Operator::Aggregate { .. });
            let is_spared = (can_pass(step) || is_aggregate) && self.rewrite(&mut step.operator);
            if !is_spared || is_aggregate {
                return at;
            }
        }
        steps.len()
    }

    /// False if an operator needs the path itself; it is left as it is then.
    fn rewrite(&self, operator: &mut Operator) -> bool {
        let (mut rewritten, mut uses) = (operator.clone(), Uses::default());
        visit::expressions(&mut rewritten, &mut |expression| {
            if let Some(part) = self.part(expression) {
                *expression = part;
            }
        });
        uses.operator(&rewritten);
        let is_spared = !uses.reads.contains(&self.slot);
        if is_spared {
            *operator = rewritten;
        }
        is_spared
    }

    /// What an expression reads of it, told by its other variables.
    fn part(&self, expression: &Expression) -> Option<Expression> {
        let is_call = |name, expression: &Expression| matches!(expression.arguments_of(name), [Expression::Slot(slot)] if *slot == self.slot);
        let list = Expression::Slot(self.relationships);
        let last_of = match expression {
            _ if is_call("relationships", expression) => return Some(list),
            _ if is_call("length", expression) => {
                return Some(Expression::Call(functions::scalar("size")?, vec![list]));
            }
            Expression::Index(of, at) if matches!(**at, Expression::Literal(Value::Int(-1))) => of,
            _ => expression.arguments_of("last").first()?,
        };
        is_call("nodes", last_of).then_some(Expression::Slot(self.last))
    }
}
