//! How much deeper a plan can nest the lists and maps that it is given.

use super::{Expression, Operator, Pipeline, visit};
use crate::plan::visit::each_pipeline;

/// So many levels may be added to a value before its depth is looked at.
pub const UNCHECKED_MAX: usize = 512;

/// Whether an expression itself may put a computed value into a list or map.
fn wraps(expression: &Expression) -> bool {
    match expression {
        Expression::MapProjection(..)
        | Expression::ListComprehension { .. }
        | Expression::Subquery(..) => true,
        Expression::List(_) | Expression::Map(_) | Expression::Call(..) => {
            let mut computes = false;
            visit::children(expression, &mut |part| {
                computes |= !matches!(part, Expression::Literal(_) | Expression::Parameter(_))
            });
            computes
        }
        _ => false,
    }
}

/// The levels that an expression adds at most. A `reduce` within it looks at its value itself.
pub fn of_expression(expression: &Expression) -> usize {
    let mut levels = usize::from(wraps(expression));
    visit::children(expression, &mut |part| levels += of_expression(part));
    if let Expression::Subquery(pipeline, _) = expression {
        levels += of_pipeline(&mut pipeline.clone());
    }
    levels
}

/// The same for all steps of a pipeline.
pub fn of_pipeline(pipeline: &mut Pipeline) -> usize {
    let mut levels = 0;
    visit::all_expressions(pipeline, &mut |expression| {
        levels += usize::from(wraps(expression))
    });
    each_pipeline(pipeline, &mut |pipeline| {
        let steps = pipeline.steps.iter();
        levels += steps
            .filter(|step| {
                matches!(
                    step.operator,
                    Operator::Aggregate { .. } | Operator::CallProcedure { .. }
                )
            })
            .count();
    });
    levels
}
