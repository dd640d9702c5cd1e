//! The expressions of a private query. Evaluating one cannot fail, because a failure would tell that some row caused it.
//!
//! Every operand and every branch is evaluated, so an analyst cannot make one person's row take a slow branch.

use std::sync::Arc;

use retrograph_cypher::ast::{BinaryOperator, ComparisonOperator, LogicalOperator};
use retrograph_graph::value::Value;
use retrograph_graph::value::order::exact_int;
use retrograph_graph::value::temporal::{Date, DateTime};

/// The value of a group key. Equal values have one form, because the form of a released key must not reveal a row.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Key {
    Bool(bool),
    Int(i64),
    Date(i64),
    Text(Arc<str>),
    /// Also every value of another type.
    Null,
}

impl Key {
    pub(crate) fn of(value: &Value) -> Self {
        match value {
            Value::Bool(bool) => Self::Bool(*bool),
            Value::Int(int) => Self::Int(*int),
            Value::Float(float) => exact_int(*float).map_or(Self::Null, Self::Int),
            Value::Date(date) => Self::Date(date.epoch_day),
            Value::String(text) => Self::Text(Arc::clone(text)),
            _ => Self::Null,
        }
    }

    pub(crate) fn value(&self) -> Value {
        match self {
            Self::Bool(bool) => Value::Bool(*bool),
            Self::Int(int) => Value::Int(*int),
            Self::Date(epoch_day) => Value::Date(Date {
                epoch_day: *epoch_day,
            }),
            Self::Text(text) => Value::String(Arc::clone(text)),
            Self::Null => Value::Null,
        }
    }
}

/// A function of one value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Function {
    Not,
    IsNull,
    Abs,
    Date,
    DateTime,
    Year,
    Month,
}

/// See the module.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Term {
    Constant(Value),
    /// The property at this position of a row.
    Column(usize),
    Unary(Function, Box<Self>),
    Binary(BinaryOperator, Box<[Self; 2]>),
    Comparison(ComparisonOperator, Box<[Self; 2]>),
    Logical(LogicalOperator, Vec<Self>),
    Coalesce(Vec<Self>),
    /// Conditions with their results, and the result if none holds.
    Case(Vec<[Self; 2]>, Box<Self>),
    /// The lower edge of the bin that holds a number. The last edge only ends the last bin.
    Bin(Box<Self>, Value),
}

impl Term {
    pub(crate) fn holds(&self, row: &[Value]) -> bool {
        truth(&self.evaluate(row)) == Some(true)
    }

    pub(crate) fn evaluate(&self, row: &[Value]) -> Value {
        let value = match self {
            Self::Constant(value) => Some(value.clone()),
            Self::Column(column) => row.get(*column).cloned(),
            Self::Unary(function, operand) => unary(*function, &operand.evaluate(row)),
            Self::Binary(operator, operands) => binary(
                *operator,
                &operands[0].evaluate(row),
                &operands[1].evaluate(row),
            ),
            Self::Comparison(operator, operands) => compare(
                *operator,
                &operands[0].evaluate(row),
                &operands[1].evaluate(row),
            )
            .map(Value::Bool),
            Self::Logical(operator, operands) => logical(
                *operator,
                operands.iter().map(|operand| truth(&operand.evaluate(row))),
            )
            .map(Value::Bool),
            Self::Coalesce(operands) => operands
                .iter()
                .map(|operand| operand.evaluate(row))
                .reduce(|first, next| if first.is_null() { next } else { first }),
            Self::Case(branches, otherwise) => {
                let mut chosen = otherwise.evaluate(row);
                for [when, then] in branches.iter().rev() {
                    let result = then.evaluate(row);
                    if when.holds(row) {
                        chosen = result;
                    }
                }
                Some(chosen)
            }
            Self::Bin(operand, edges) => bin(&operand.evaluate(row), edges),
        };
        value.unwrap_or_default()
    }
}

const fn truth(value: &Value) -> Option<bool> {
    match value {
        Value::Bool(bool) => Some(*bool),
        _ => None,
    }
}

pub(crate) const fn number(value: &Value) -> Option<f64> {
    match *value {
        Value::Int(int) => Some(int as f64),
        Value::Float(float) => Some(float),
        _ => None,
    }
}

fn date(value: &Value) -> Option<Date> {
    match value {
        Value::Date(date) => Some(*date),
        Value::LocalDateTime(local) => Some(local.date()),
        Value::DateTime(instant) => Some(instant.local().date()),
        _ => None,
    }
}

fn unary(function: Function, value: &Value) -> Option<Value> {
    Some(match (function, value) {
        (Function::Not, _) => Value::Bool(!truth(value)?),
        (Function::IsNull, _) => Value::Bool(value.is_null()),
        (Function::Abs, Value::Int(int)) => Value::Int(int.checked_abs()?),
        (Function::Abs, _) => Value::Float(number(value)?.abs()),
        (Function::Date, Value::String(text)) => Value::Date(Date::parse(text).ok()?),
        (Function::Date, _) => Value::Date(date(value)?),
        (Function::DateTime, Value::String(text)) => {
            Value::DateTime(DateTime::parse(text).ok()?.into())
        }
        (Function::DateTime, Value::DateTime(_)) => value.clone(),
        (Function::DateTime, _) => return None,
        (Function::Year, _) => Value::Int(date(value)?.year()),
        (Function::Month, _) => Value::Int(date(value)?.month()),
    })
}

fn binary(operator: BinaryOperator, left: &Value, right: &Value) -> Option<Value> {
    use BinaryOperator::{
        Add, Contains, Divide, EndsWith, In, Modulo, Multiply, StartsWith, Subtract,
    };
    Some(match (operator, left, right) {
        (In, _, Value::List(items)) => Value::Bool(logical(
            LogicalOperator::Or,
            items.iter().map(|item| left.equals(item)),
        )?),
        (StartsWith, Value::String(text), Value::String(part)) => {
            Value::Bool(text.starts_with(&**part))
        }
        (EndsWith, Value::String(text), Value::String(part)) => {
            Value::Bool(text.ends_with(&**part))
        }
        (Contains, Value::String(text), Value::String(part)) => Value::Bool(text.contains(&**part)),
        (_, &Value::Int(left), &Value::Int(right)) => Value::Int(match operator {
            Add => left.checked_add(right)?,
            Subtract => left.checked_sub(right)?,
            Multiply => left.checked_mul(right)?,
            Divide => left.checked_div(right)?,
            Modulo => left.checked_rem(right)?,
            _ => return None,
        }),
        _ => {
            let (left, right) = (number(left)?, number(right)?);
            Value::Float(match operator {
                Add => left + right,
                Subtract => left - right,
                Multiply => left * right,
                Divide => left / right,
                Modulo => left % right,
                _ => return None,
            })
        }
    })
}

fn compare(operator: ComparisonOperator, left: &Value, right: &Value) -> Option<bool> {
    match operator {
        ComparisonOperator::Equal => left.equals(right),
        ComparisonOperator::NotEqual => left.equals(right).map(|is_equal| !is_equal),
        ComparisonOperator::Less => left.compare(right).is_lt(),
        ComparisonOperator::LessOrEqual => left.compare(right).is_le(),
        ComparisonOperator::Greater => left.compare(right).is_gt(),
        ComparisonOperator::GreaterOrEqual => left.compare(right).is_ge(),
    }
}

/// Three-valued logic.
fn logical(
    operator: LogicalOperator,
    operands: impl Iterator<Item = Option<bool>>,
) -> Option<bool> {
    let decisive = operator == LogicalOperator::Or;
    let mut result = Some(operator == LogicalOperator::And);
    for operand in operands {
        result = match operator {
            LogicalOperator::Xor => result.zip(operand).map(|(left, right)| left != right),
            _ if result == Some(decisive) || operand == Some(decisive) => Some(decisive),
            _ => result.and(operand),
        };
    }
    result
}

fn bin(value: &Value, edges: &Value) -> Option<Value> {
    let Value::List(edges) = edges else {
        return None;
    };
    let passed = edges.partition_point(|edge| edge.compare(value).is_le() == Some(true));
    edges[..edges.len().checked_sub(1)?]
        .get(passed.checked_sub(1)?)
        .cloned()
}
