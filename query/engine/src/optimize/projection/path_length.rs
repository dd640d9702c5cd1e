//! The length of a path of which nothing else is read: it is the number of its relationships, so its nodes need not be looked up.

use std::collections::BTreeMap;

use crate::functions;
use crate::plan::expression::{Expression, PathPart, Slot};
use crate::plan::slots::SlotSet;
use crate::plan::visit::each_pipeline;
use crate::plan::{Operator, Pipeline, visit};
use crate::rules::{Rule, Rules};

/// The variable of `length(variable)`.
fn measured(expression: &Expression) -> Option<Slot> {
    match expression {
        Expression::Call(function, arguments) if function.name == "length" => match arguments[..] {
            [Expression::Slot(slot)] => Some(slot),
            _ => None,
        },
        _ => None,
    }
}

/// Rewrites the lengths of paths that are one walk, and no columns.
pub(crate) fn pipeline(pipeline: &mut Pipeline, columns: &SlotSet, rules: &Rules) {
    let mut other_reads = BTreeMap::<Slot, isize>::new();
    visit::all_expressions(
        pipeline,
        &mut |expression| match (measured(expression), expression) {
            (Some(path), _) => *other_reads.entry(path).or_default() -= 1,
            (_, Expression::Slot(slot)) => *other_reads.entry(*slot).or_default() += 1,
            _ => {}
        },
    );
    let is_only_measured =
        |path: &Slot| other_reads.get(path) == Some(&0) && !columns.contains(path);
    each_pipeline(pipeline, &mut |pipeline| {
        let mut walks = BTreeMap::new();
        for step in &mut pipeline.steps {
            visit::expressions(&mut step.operator, &mut |expression| {
                if let Some(walk) = measured(expression).and_then(|path| walks.get(&path))
                    && let Some(size) = functions::scalar("size")
                {
                    rules.note(Rule::PathLength);
                    *expression = Expression::Call(size, vec![Expression::Slot(*walk)]);
                }
            });
            let Operator::Project(items) = &step.operator else {
                continue;
            };
            for (path, value) in items.iter().filter(|(path, _)| is_only_measured(path)) {
                if let Expression::Path(parts) = value
                    && let [_, PathPart::Relationships(walk), _] = parts[..]
                {
                    walks.insert(*path, walk);
                }
            }
        }
    });
}
