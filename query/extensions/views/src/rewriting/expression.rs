//! Questions about expressions, and changes to them.

use std::sync::Arc;

use retrograph_cypher::Span;
use retrograph_cypher::ast::{
    Expression, ExpressionKind as Kind, FunctionCall, Identifier, LabelExpression, LabelFormula,
    LogicalOperator, QualifiedName,
};
use retrograph_engine::functions;

/// The name of a variable, a label, a type or a key.
pub(crate) type Name = Arc<str>;

pub(crate) fn of_kind(kind: Kind) -> Expression {
    Expression::new(kind, Span::default())
}

pub(crate) fn identifier(name: &str) -> Identifier {
    Identifier::new(name, Span::default())
}

pub(crate) fn variable(name: &str) -> Expression {
    of_kind(Kind::Variable(identifier(name)))
}

pub(crate) fn call(name: &str, arguments: Vec<Expression>) -> Expression {
    let name = QualifiedName {
        namespace: Vec::new(),
        name: identifier(name),
        span: Span::default(),
    };
    of_kind(Kind::Function(FunctionCall {
        name,
        distinct: false,
        arguments,
    }))
}

/// A name as a query has to spell it.
pub(crate) fn quoted(name: &str) -> String {
    variable(name).to_string()
}

/// The name, if the expression is a variable.
pub(crate) const fn as_variable(expression: &Expression) -> Option<&Name> {
    match &expression.kind {
        Kind::Variable(variable) => Some(&variable.name),
        _ => None,
    }
}

/// ` WHERE a AND b`, or nothing.
pub(crate) fn where_clause(predicates: &[Expression]) -> String {
    match predicates {
        [] => String::new(),
        [only] => format!(" WHERE {only}"),
        all => format!(
            " WHERE {}",
            of_kind(Kind::Logical {
                operator: LogicalOperator::And,
                operands: all.to_vec()
            })
        ),
    }
}

/// The operands of an expression. Those of an [opaque](is_opaque) one are left out.
pub(crate) fn operands(expression: &mut Expression) -> Vec<&mut Expression> {
    match &mut expression.kind {
        Kind::Literal(_)
        | Kind::Parameter(_)
        | Kind::Variable(_)
        | Kind::CountStar
        | Kind::CaseSubject => Vec::new(),
        Kind::Subquery { .. }
        | Kind::Pattern(_)
        | Kind::PatternComprehension(_)
        | Kind::MapProjection { .. } => Vec::new(),
        Kind::List(items)
        | Kind::Logical {
            operands: items, ..
        }
        | Kind::Function(FunctionCall {
            arguments: items, ..
        }) => items.iter_mut().collect(),
        Kind::Map(entries) => entries.iter_mut().map(|entry| &mut entry.value).collect(),
        Kind::Property { subject: only, .. }
        | Kind::HasLabels { subject: only, .. }
        | Kind::Unary { operand: only, .. }
        | Kind::IsNull { operand: only, .. }
        | Kind::IsTyped { operand: only, .. }
        | Kind::IsNormalized { operand: only, .. } => vec![only],
        Kind::Index {
            subject: left,
            index: right,
        }
        | Kind::Binary { left, right, .. } => vec![left, right],
        Kind::Slice { subject, from, to } => [&mut **subject]
            .into_iter()
            .chain(from.as_deref_mut())
            .chain(to.as_deref_mut())
            .collect(),
        Kind::Comparison(chain) => [&mut *chain.first]
            .into_iter()
            .chain(chain.links.iter_mut().map(|link| &mut link.operand))
            .collect(),
        Kind::Case(case) => {
            let branches = case.branches.iter_mut().flat_map(|it| {
                [&mut it.when, &mut it.then]
                    .into_iter()
                    .chain(&mut it.others)
            });
            branches
                .chain(case.subject.as_deref_mut())
                .chain(case.otherwise.as_deref_mut())
                .collect()
        }
        Kind::ListComprehension(it) => [&mut *it.list]
            .into_iter()
            .chain(it.predicate.as_deref_mut())
            .chain(it.projection.as_deref_mut())
            .collect(),
        Kind::Quantified(it) => vec![&mut it.list, &mut it.predicate],
        Kind::Reduce(it) => [&mut *it.initial, &mut it.list, &mut it.step]
            .into_iter()
            .chain(it.predicate.as_deref_mut())
            .collect(),
    }
}

/// Calls `visit` for an expression and, where it returns true, for the operands.
pub(crate) fn walk(expression: &mut Expression, visit: &mut dyn FnMut(&mut Expression) -> bool) {
    if visit(expression) {
        operands(expression)
            .into_iter()
            .for_each(|operand| walk(operand, visit));
    }
}

/// Whether an expression, or any part of it, passes a test.
pub(crate) fn any(expression: &Expression, test: impl Fn(&Expression) -> bool) -> bool {
    let mut found = false;
    walk(&mut expression.clone(), &mut |part| {
        found = found || test(part);
        !found
    });
    found
}

/// Whether an expression may use variables other than through its [operands].
pub(crate) fn is_opaque(expression: &Expression) -> bool {
    match &expression.kind {
        Kind::Subquery { .. }
        | Kind::Pattern(_)
        | Kind::PatternComprehension(_)
        | Kind::MapProjection { .. } => true,
        Kind::HasLabels {
            labels: LabelExpression::Formula(formula),
            ..
        } => is_dynamic(formula),
        _ => false,
    }
}

fn is_dynamic(formula: &LabelFormula) -> bool {
    match formula {
        LabelFormula::Label(_) | LabelFormula::Any(_) => false,
        LabelFormula::Dynamic { .. } => true,
        LabelFormula::Not(part) => is_dynamic(part),
        LabelFormula::And(parts) | LabelFormula::Or(parts) => parts.iter().any(is_dynamic),
    }
}

pub(crate) fn is_aggregate(expression: &Expression) -> bool {
    match &expression.kind {
        Kind::CountStar => true,
        Kind::Function(call) => functions::aggregate(&call.name.to_string()).is_some(),
        _ => false,
    }
}

/// Whether a text has a name as a word, or in backticks.
pub(crate) fn spells(text: &str, name: &str) -> bool {
    let mut words = text.split(|it: char| !it.is_alphanumeric() && it != '_');
    words.any(|word| word == name)
        || (!name.chars().all(|it| it.is_alphanumeric() || it == '_')
            && text.contains(&quoted(name)))
}

/// Whether an expression may read a variable. Opaque parts are judged by their text.
pub(crate) fn mentions(expression: &Expression, name: &str) -> bool {
    any(expression, |part| {
        as_variable(part).is_some_and(|own| **own == *name)
            || (is_opaque(part) && spells(&part.to_string(), name))
    })
}

/// Whether an expression declares a variable of its own that has one of some names.
pub(crate) fn shadows(expression: &Expression, names: &[Name]) -> bool {
    any(expression, |part| match &part.kind {
        Kind::ListComprehension(it) => names.contains(&it.variable.name),
        Kind::Quantified(it) => names.contains(&it.variable.name),
        Kind::Reduce(it) => {
            names.contains(&it.variable.name) || names.contains(&it.accumulator.name)
        }
        _ => false,
    })
}
