//! What the value of an expression depends on beside its row.

use super::slots::{expression_reads, may_raise};
use super::{Expression, Operator, visit};

/// Whether an expression has the same value whenever it is computed for the same row.
pub fn is_steady(expression: &Expression) -> bool {
    all_parts(expression, &|part| match part {
        Expression::Call(function, _) => function.is_deterministic,
        Expression::Subquery(..) => false,
        _ => true,
    })
}

/// Whether it may be computed sooner, or not at all: it is steady, and fails only for a property of a variable that has none.
pub fn is_movable(expression: &Expression) -> bool {
    let joins_tests = |part: &Expression| match part {
        Expression::And(parts) | Expression::Or(parts) => parts.iter().all(is_test),
        Expression::Xor(left, right) => is_test(left) && is_test(right),
        Expression::Not(part) => is_test(part),
        _ => true,
    };
    is_steady(expression)
        && !may_raise(expression, &expression_reads(expression))
        && all_parts(expression, &joins_tests)
}

/// The same of a condition. A bare property is none: it fails where it is no boolean.
pub fn is_movable_test(condition: &Expression) -> bool {
    is_test(condition) && is_movable(condition)
}

/// Whether it is a boolean or null whatever the data.
const fn is_test(expression: &Expression) -> bool {
    matches!(
        expression,
        Expression::And(_)
            | Expression::Or(_)
            | Expression::Xor(..)
            | Expression::Not(_)
            | Expression::Compare(..)
            | Expression::In(..)
            | Expression::StringTest(..)
            | Expression::HasLabels(..)
            | Expression::IsNull(_)
            | Expression::IsNotNull(_)
            | Expression::IsTyped(..)
    )
}

/// Whether it draws random numbers, itself or in a subquery.
pub fn draws(expression: &Expression) -> bool {
    let is_draw =
        |part: &Expression| matches!(part, Expression::Call(function, _) if function.draws());
    !all_parts(expression, &|part| {
        let mut has_draw = is_draw(part);
        if let Expression::Subquery(inner, _) = part {
            visit::all_expressions(&mut inner.clone(), &mut |part| has_draw |= is_draw(part));
        }
        !has_draw
    })
}

/// Whether a step, or one within it, draws random numbers or calls a procedure, so that equal rows may get different results.
pub fn is_volatile(operator: &Operator) -> bool {
    fn has_volatile(operator: &mut Operator) -> bool {
        let mut found = matches!(operator, Operator::CallProcedure { .. });
        visit::expressions(operator, &mut |part| {
            found |= matches!(part, Expression::Call(..) | Expression::Subquery(..)) && draws(part);
        });
        visit::nested(operator, &mut |inner| {
            found |= inner
                .steps
                .iter_mut()
                .any(|step| has_volatile(&mut step.operator));
        });
        found
    }
    has_volatile(&mut operator.clone())
}

/// Whether it reads no elements but those that it is given, and their ends. Some functions of APOC follow relationships.
pub fn is_local(part: &Expression) -> bool {
    match part {
        Expression::Subquery(..) => false,
        Expression::Call(function, _) => !function.name.contains('.'),
        _ => true,
    }
}

/// Whether it goes from a relationship to one of its ends.
pub fn reads_ends(part: &Expression) -> bool {
    matches!(part, Expression::Call(function, _) if matches!(function.name, "startNode" | "endNode"))
}

/// Whether an expression and all within it pass a test.
pub fn all_parts(expression: &Expression, test: &dyn Fn(&Expression) -> bool) -> bool {
    let mut all = test(expression);
    visit::children(expression, &mut |part| all &= all_parts(part, test));
    all
}
