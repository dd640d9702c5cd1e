//! Checks that the store can evaluate a policy, whoever the principal is.
//!
//! A condition may compare one property of the element with anything that does not depend on the element. Such comparisons
//! may be combined with `&&`, `||`, `!` and `if`.

use std::collections::BTreeSet;

use cedar_policy::pst::{BinaryOp, Clause, Expr, Literal, UnaryOp, Var};

use crate::declarations::{AttributeType, Declarations};
use crate::schema::{LABELS, OF_CONTEXT, OF_PRINCIPAL, PROPERTY};

/// How deeply conditions may be nested. Each operator of a chain such as `a || b || c` counts, and so does each clause.
const DEPTH_MAX: usize = 200;

/// The name of the attribute, if an expression reads one of a variable.
pub(crate) fn attribute_of(variable: Var, expression: &Expr) -> Option<&str> {
    match expression {
        Expr::GetAttr { expr, attr } if matches!(&**expr, Expr::Var(own) if *own == variable) => {
            Some(attr)
        }
        _ => None,
    }
}

/// The parts of an expression; `None` for a kind of expression that is not known here.
fn parts(expression: &Expr) -> Option<Vec<&Expr>> {
    Some(match expression {
        Expr::Literal(_) | Expr::Var(_) => Vec::new(),
        Expr::UnaryOp { expr, .. }
        | Expr::GetAttr { expr, .. }
        | Expr::HasAttr { expr, .. }
        | Expr::Like { expr, .. } => vec![expr],
        Expr::BinaryOp { left, right, .. } => vec![left, right],
        Expr::Is { expr, in_expr, .. } => {
            Vec::from_iter([expr].into_iter().chain(in_expr).map(|part| &**part))
        }
        Expr::IfThenElse {
            cond,
            then_expr,
            else_expr,
        } => vec![cond, then_expr, else_expr],
        Expr::Set(items) => items.iter().map(|item| &**item).collect(),
        Expr::Record(fields) => fields.values().map(|field| &**field).collect(),
        _ => return None,
    })
}

fn depth(expression: &Expr) -> usize {
    1 + parts(expression)
        .into_iter()
        .flatten()
        .map(depth)
        .max()
        .unwrap_or(0)
}

pub(crate) fn check_depth(clauses: &[Clause]) -> Result<(), String> {
    let each = clauses
        .iter()
        .map(|(Clause::When(condition) | Clause::Unless(condition))| depth(condition));
    match clauses.len() + each.max().unwrap_or(0) <= DEPTH_MAX {
        true => Ok(()),
        false => Err(format!(
            "a condition is nested more than {DEPTH_MAX} levels deep; write many alternatives as `[…].contains(…)`"
        )),
    }
}

fn reads_element(expression: &Expr) -> bool {
    matches!(expression, Expr::Var(Var::Resource))
        || parts(expression).is_none_or(|parts| parts.into_iter().any(reads_element))
}

/// Refuses a condition that uses the element in a way that the store cannot evaluate.
pub(crate) fn check_condition(condition: &Expr, declarations: &Declarations) -> Result<(), String> {
    let attribute = |expression| attribute_of(Var::Resource, expression);
    let is_resource = |expression: &Expr| matches!(expression, Expr::Var(Var::Resource));
    let is_supported = match condition {
        Expr::UnaryOp {
            op: UnaryOp::Not, ..
        }
        | Expr::BinaryOp {
            op: BinaryOp::And | BinaryOp::Or,
            ..
        }
        | Expr::IfThenElse { .. } => {
            let mut parts = parts(condition).into_iter().flatten();
            return parts.try_for_each(|part| check_condition(part, declarations));
        }
        _ if !reads_element(condition) => true,
        Expr::HasAttr { expr, attrs } => is_resource(expr) && attrs.len() == 1,
        Expr::Is { expr, in_expr, .. } => is_resource(expr) && in_expr.is_none(),
        Expr::GetAttr { .. } => attribute(condition).is_some(),
        Expr::Like { expr, .. }
        | Expr::UnaryOp {
            op: UnaryOp::IsEmpty,
            expr,
        } => attribute(expr).is_some_and(|name| name != LABELS),
        Expr::BinaryOp { op, left, right } => {
            let (name, other, is_left) = match attribute(left) {
                Some(name) => (Some(name), right, true),
                None => (attribute(right), left, false),
            };
            let is_single = |name| {
                matches!(
                    declarations.properties.get(name),
                    Some(AttributeType::One(_))
                )
            };
            name.filter(|_| !reads_element(other))
                .is_some_and(|name| match op {
                    BinaryOp::Eq
                    | BinaryOp::NotEq
                    | BinaryOp::Less
                    | BinaryOp::LessEq
                    | BinaryOp::Greater
                    | BinaryOp::GreaterEq => is_single(name),
                    BinaryOp::Contains => is_left || is_single(name),
                    BinaryOp::ContainsAll => is_left || name != LABELS,
                    BinaryOp::ContainsAny => true,
                    _ => false,
                })
        }
        _ => false,
    };
    match is_supported {
        true => Ok(()),
        false => Err(format!(
            "`{condition}` cannot be evaluated for each element; compare a single property of `resource` with a value \
             that does not depend on `resource`"
        )),
    }
}

/// Adds the keys with which a condition compares `context.property`. All other keys are then decided alike.
pub(crate) fn collect_keys(condition: &Expr, keys: &mut BTreeSet<String>) -> Result<(), String> {
    let is_key = |expression| attribute_of(Var::Context, expression) == Some(PROPERTY);
    let compared = match condition {
        Expr::BinaryOp {
            op: BinaryOp::Eq | BinaryOp::NotEq,
            left,
            right,
        } if is_key(left) || is_key(right) => {
            vec![if is_key(left) { &**right } else { &**left }]
        }
        Expr::BinaryOp {
            op: BinaryOp::Contains,
            left,
            right,
        } if is_key(right) && matches!(**left, Expr::Set(_)) => parts(left).unwrap_or_default(),
        Expr::GetAttr { expr, .. } | Expr::HasAttr { expr, .. }
            if matches!(**expr, Expr::Var(Var::Context)) && !is_key(condition) =>
        {
            return Ok(());
        }
        // The key itself, or the whole context that has it.
        Expr::Var(Var::Context) => vec![condition],
        _ => {
            return parts(condition)
                .into_iter()
                .flatten()
                .try_for_each(|part| collect_keys(part, keys));
        }
    };
    for expression in compared {
        let Expr::Literal(Literal::String(key)) = expression else {
            return Err(format!(
                "`context.{PROPERTY}` can only be compared with names in quotes, as in `context.{PROPERTY} == \"passport\"` or \
                 `[\"born\", \"passport\"].contains(context.{PROPERTY})`"
            ));
        };
        keys.insert(key.to_string());
    }
    Ok(())
}

/// Whether a condition reads `context.time`.
pub(crate) fn reads_time(condition: &Expr) -> bool {
    attribute_of(Var::Context, condition) == Some("time")
        || parts(condition).into_iter().flatten().any(reads_time)
}

/// Refuses a name that is not declared, and returns it with a message. Cedar takes `has` to be false for such a name, so a
/// typing mistake would switch a `forbid` off.
pub(crate) fn check_names(
    condition: &Expr,
    declarations: &Declarations,
) -> Result<(), (String, String)> {
    let read = match condition {
        Expr::HasAttr { expr, attrs } => Some((&**expr, attrs.first().as_str())),
        Expr::GetAttr { expr, attr } => Some((&**expr, attr.as_str())),
        _ => None,
    };
    if let Some((Expr::Var(variable), name)) = read {
        let declare = |annotation| {
            format!("write @{annotation}(\"{name}: String\"), with its type, before the statement")
        };
        let remedy = match variable {
            Var::Resource if name != LABELS && !declarations.properties.contains_key(name) => {
                Some(declare("properties"))
            }
            Var::Principal
                if !OF_PRINCIPAL.contains(&name) && !declarations.attributes.contains_key(name) =>
            {
                Some(declare("attributes"))
            }
            Var::Context if !OF_CONTEXT.contains(&name) => {
                Some(format!("the context has {}", OF_CONTEXT.join(", ")))
            }
            _ => None,
        };
        if let Some(remedy) = remedy {
            return Err((
                name.to_owned(),
                format!("`{name}` in `{condition}` is not declared; {remedy}"),
            ));
        }
    }
    parts(condition)
        .into_iter()
        .flatten()
        .try_for_each(|part| check_names(part, declarations))
}
