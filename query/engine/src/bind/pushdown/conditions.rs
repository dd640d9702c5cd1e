//! What the text of a condition tells about it.

use retrograph_cypher::ast::{
    BinaryOperator, ComparisonOperator, Expression, ExpressionKind, LabelExpression, LabelFormula,
    LogicalOperator, UnaryOperator,
};

/// The parts of a condition that AND joins.
pub(super) fn conjuncts(predicate: &Expression) -> &[Expression] {
    match &predicate.kind {
        ExpressionKind::Logical {
            operator: LogicalOperator::And,
            operands,
        } => operands,
        _ => std::slice::from_ref(predicate),
    }
}

/// What a test may name.
pub(super) struct Names<'n> {
    /// The nodes and relationships, whose properties and labels it may read.
    pub is_element: &'n dyn Fn(&str) -> bool,
    pub is_known: &'n dyn Fn(&str) -> bool,
    /// Whether it may have [distances](is_distance).
    pub has_distances: bool,
}

impl Names<'_> {
    /// For a condition as it is written.
    pub const ANY: Names<'static> = Names {
        is_element: &|_| true,
        is_known: &|_| true,
        has_distances: false,
    };

    /// Whether a condition may be looked at before others: it comes to the same whenever that is, and cannot fail.
    pub fn is_test(&self, condition: &Expression) -> bool {
        match &condition.kind {
            ExpressionKind::Logical { operands, .. } => {
                operands.iter().all(|part| self.is_test(part))
            }
            ExpressionKind::Unary {
                operator: UnaryOperator::Not,
                operand,
            } => self.is_test(operand),
            ExpressionKind::Comparison(comparison) => {
                let mut others = comparison.links.iter().map(|link| &link.operand);
                self.is_value(&comparison.first) && others.all(|other| self.is_value(other))
            }
            ExpressionKind::IsNull { operand, .. } => self.is_value(operand),
            ExpressionKind::Binary {
                operator,
                left,
                right,
            } => {
                let is_list = || {
                    let list = &right.kind;
                    matches!(list, ExpressionKind::List(_) | ExpressionKind::Parameter(_))
                };
                (is_string_test(*operator) || *operator == BinaryOperator::In && is_list())
                    && self.is_value(left)
                    && self.is_value(right)
            }
            ExpressionKind::HasLabels { subject, labels } => {
                self.names_element(subject) && !is_computed(labels)
            }
            _ => false,
        }
    }

    fn is_value(&self, expression: &Expression) -> bool {
        match &expression.kind {
            ExpressionKind::Literal(_) | ExpressionKind::Parameter(_) => true,
            ExpressionKind::Variable(variable) => (self.is_known)(&variable.name),
            ExpressionKind::Property { subject, .. } => self.names_element(subject),
            ExpressionKind::List(items) => items.iter().all(|item| self.is_value(item)),
            _ => self.has_distances && is_distance(expression),
        }
    }

    fn names_element(&self, expression: &Expression) -> bool {
        matches!(&expression.kind, ExpressionKind::Variable(it) if (self.is_element)(&it.name))
    }
}

const fn is_string_test(operator: BinaryOperator) -> bool {
    matches!(
        operator,
        BinaryOperator::StartsWith | BinaryOperator::EndsWith | BinaryOperator::Contains
    )
}

/// Whether the name of a label is computed.
fn is_computed(labels: &LabelExpression) -> bool {
    fn is_so(formula: &LabelFormula) -> bool {
        match formula {
            LabelFormula::Label(_) | LabelFormula::Any(_) => false,
            LabelFormula::Dynamic { .. } => true,
            LabelFormula::Not(part) => is_so(part),
            LabelFormula::And(parts) | LabelFormula::Or(parts) => parts.iter().any(is_so),
        }
    }
    matches!(labels, LabelExpression::Formula(formula) if is_so(formula))
}

/// Whether it is a variable, a property of one, a literal or a parameter. A condition hardly grows when that takes the place of a name.
pub(super) fn is_name_or_constant(value: &Expression) -> bool {
    !matches!(value.kind, ExpressionKind::List(_)) && Names::ANY.is_value(value)
}

/// Whether it is `point.distance` of such values, or of points that are made of them.
pub(super) fn is_distance(value: &Expression) -> bool {
    let is_point = |point: &Expression| match arguments_of("point", point) {
        Some([map]) => match &map.kind {
            ExpressionKind::Map(entries) => entries.iter().all(|it| is_name_or_constant(&it.value)),
            _ => is_name_or_constant(map),
        },
        _ => is_name_or_constant(point),
    };
    arguments_of("point.distance", value).is_some_and(|points| points.iter().all(is_point))
}

fn arguments_of<'e>(function: &str, value: &'e Expression) -> Option<&'e [Expression]> {
    match &value.kind {
        ExpressionKind::Function(call) if call.name.to_string().eq_ignore_ascii_case(function) => {
            Some(&call.arguments)
        }
        _ => None,
    }
}

/// Whether a test has `IN $parameter`, which fails unless that is a list or null.
pub(super) fn has_list_parameter(test: &Expression) -> bool {
    match &test.kind {
        ExpressionKind::Logical { operands, .. } => operands.iter().any(has_list_parameter),
        ExpressionKind::Unary { operand, .. } => has_list_parameter(operand),
        ExpressionKind::Binary {
            operator: BinaryOperator::In,
            right,
            ..
        } => matches!(right.kind, ExpressionKind::Parameter(_)),
        _ => false,
    }
}

/// Whether a test asks for some values or a range of them, as an index can.
pub(super) fn narrows(test: &Expression) -> bool {
    match &test.kind {
        ExpressionKind::Logical { operator, operands } => {
            *operator != LogicalOperator::Xor && operands.iter().all(narrows)
        }
        ExpressionKind::Comparison(comparison) => {
            let links = || comparison.links.iter();
            let operands = links()
                .map(|link| &link.operand)
                .chain([&*comparison.first]);
            let properties =
                operands.filter(|it| matches!(it.kind, ExpressionKind::Property { .. }));
            let is_range = properties.count() <= 1;
            links().all(|link| match link.operator {
                ComparisonOperator::Equal => true,
                ComparisonOperator::NotEqual => false,
                _ => is_range,
            })
        }
        ExpressionKind::Binary { operator, .. } => {
            matches!(operator, BinaryOperator::In | BinaryOperator::StartsWith)
        }
        _ => false,
    }
}

/// Whether a test is never true where a variable is null.
pub(super) fn rejects_null(test: &Expression, name: &str) -> bool {
    match &test.kind {
        ExpressionKind::Logical { operator, operands } => match operator {
            LogicalOperator::Or => operands.iter().all(|part| rejects_null(part, name)),
            LogicalOperator::And => operands.iter().any(|part| rejects_null(part, name)),
            LogicalOperator::Xor => false,
        },
        ExpressionKind::IsNull { operand, negated } => *negated && is_null_with(operand, name),
        ExpressionKind::Unary { operand, .. } => match &operand.kind {
            ExpressionKind::IsNull { operand, negated } => !negated && is_null_with(operand, name),
            _ => is_null_with(operand, name),
        },
        ExpressionKind::Comparison(comparison) => {
            let mut others = comparison.links.iter().map(|link| &link.operand);
            is_null_with(&comparison.first, name) || others.any(|it| is_null_with(it, name))
        }
        ExpressionKind::Binary {
            operator: BinaryOperator::In,
            left,
            ..
        } => is_null_with(left, name),
        _ => is_null_with(test, name),
    }
}

/// Whether a part of a test is null wherever a variable is.
fn is_null_with(part: &Expression, name: &str) -> bool {
    match &part.kind {
        ExpressionKind::Variable(variable) => *variable.name == *name,
        ExpressionKind::Property { subject, .. } | ExpressionKind::HasLabels { subject, .. } => {
            is_null_with(subject, name)
        }
        ExpressionKind::Comparison(comparison) => {
            matches!(&comparison.links[..], [only] if is_null_with(&comparison.first, name) || is_null_with(&only.operand, name))
        }
        ExpressionKind::Binary {
            operator,
            left,
            right,
        } => is_string_test(*operator) && (is_null_with(left, name) || is_null_with(right, name)),
        _ => false,
    }
}

/// Replaces each variable of a test by what is given for its name and itself; none if nothing is for one.
pub(super) fn replace_variables(
    test: &mut Expression,
    value_of: &mut dyn FnMut(&str, &Expression) -> Option<Expression>,
) -> Option<()> {
    if let ExpressionKind::Variable(variable) = &test.kind {
        *test = value_of(&variable.name, test)?;
        return Some(());
    }
    let mut replace = |part: &mut Expression| replace_variables(part, value_of);
    match &mut test.kind {
        ExpressionKind::Logical {
            operands: parts, ..
        }
        | ExpressionKind::List(parts) => parts.iter_mut().try_for_each(replace),
        ExpressionKind::Unary { operand: part, .. }
        | ExpressionKind::IsNull { operand: part, .. }
        | ExpressionKind::Property { subject: part, .. }
        | ExpressionKind::HasLabels { subject: part, .. } => replace(part),
        ExpressionKind::Comparison(comparison) => {
            replace(&mut comparison.first)?;
            let mut links = comparison.links.iter_mut();
            links.try_for_each(|link| replace(&mut link.operand))
        }
        ExpressionKind::Binary { left, right, .. } => replace(left).and_then(|()| replace(right)),
        _ => Some(()),
    }
}
