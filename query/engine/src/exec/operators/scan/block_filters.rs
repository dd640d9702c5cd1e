//! Conditions on the properties of an element, as filters that the store applies to whole blocks.

use std::cmp::Ordering;

use retrograph_graph::value::Value;
use retrograph_graph::{Condition, Filter};

use super::block_aggregation::key_of;
use crate::base::error::QueryError;
use crate::exec::batch::Batch;
use crate::exec::context::Context;
use crate::exec::expressions::size_limit::if_possible;
use crate::exec::expressions::{eval, eval_single, used};
use crate::functions::operators::substring_test;
use crate::plan::expression::Comparison;
use crate::plan::purity::is_steady;
use crate::plan::{Expression, Operator, Slot, Step};

/// `IN` is a comparison for each item of a list of so many at most.
const ITEMS_MAX: usize = 15;

/// The conditions of the filters with which some steps begin.
pub(crate) fn leading(steps: &[Step]) -> impl Iterator<Item = &Expression> + Clone {
    steps.iter().map_while(|step| match &step.operator {
        Operator::Filter(test) => Some(test),
        _ => None,
    })
}

/// Makes filters for the elements in a slot.
pub(crate) struct Filters<'r> {
    slot: Slot,
    /// A row whose variables they may compare with, and the slots that are not of that row.
    row: Option<(&'r Batch, &'r [Slot])>,
}

impl<'r> Filters<'r> {
    /// For all rows.
    pub(crate) const fn on(slot: Slot) -> Self {
        Self { slot, row: None }
    }

    /// For one row, as far as its slots are not among some that are yet to be filled.
    pub(crate) const fn for_row(slot: Slot, row: &'r Batch, unknown: &'r [Slot]) -> Self {
        let row = Some((row, unknown));
        Self { slot, row }
    }

    /// The filter that passes what a test is true of, if there is one.
    pub(crate) fn of(
        &self,
        test: &Expression,
        context: &mut Context<'_>,
    ) -> Result<Option<Filter>, QueryError> {
        let mut each = |parts: &[Expression]| {
            parts
                .iter()
                .map(|part| self.of(part, context))
                .collect::<Result<Option<_>, _>>()
        };
        Ok(match test {
            Expression::Or(parts) => each(parts)?.map(Filter::Any),
            Expression::And(parts) => each(parts)?.map(Filter::All),
            Expression::Compare(comparison, left, right) => self
                .condition(*comparison, left, right, context)?
                .map(Filter::One),
            Expression::StringTest(test, subject, other) => {
                let Some((key, test)) =
                    key_of(subject, self.slot, context).zip(substring_test(*test))
                else {
                    return Ok(None);
                };
                match self.constant(other, context)? {
                    Some(Value::String(other)) => Some(Filter::Text(key, test, other)),
                    _ => None,
                }
            }
            Expression::In(item, list) => {
                let Some(key) = key_of(item, self.slot, context) else {
                    return Ok(None);
                };
                let equal = |value: &Value| {
                    Filter::One(Condition {
                        key,
                        side: Ordering::Equal,
                        or_equal: true,
                        value: value.clone(),
                    })
                };
                match self.constant(list, context)? {
                    Some(Value::List(items)) if items.len() <= ITEMS_MAX => {
                        Some(Filter::Any(items.iter().map(equal).collect()))
                    }
                    _ => None,
                }
            }
            _ => None,
        })
    }

    fn condition(
        &self,
        comparison: Comparison,
        left: &Expression,
        right: &Expression,
        context: &mut Context<'_>,
    ) -> Result<Option<Condition>, QueryError> {
        let (key, comparison, value) = match (
            key_of(left, self.slot, context),
            key_of(right, self.slot, context),
        ) {
            (Some(key), _) => (key, comparison, right),
            (_, Some(key)) => (key, comparison.mirrored(), left),
            _ => return Ok(None),
        };
        let (side, or_equal) = match comparison {
            Comparison::Less => (Ordering::Less, false),
            Comparison::LessOrEqual => (Ordering::Less, true),
            Comparison::Equal => (Ordering::Equal, true),
            Comparison::GreaterOrEqual => (Ordering::Greater, true),
            Comparison::Greater => (Ordering::Greater, false),
            Comparison::NotEqual => return Ok(None),
        };
        Ok(self.constant(value, context)?.map(|value| Condition {
            key,
            side,
            or_equal,
            value,
        }))
    }

    /// Whether an expression is the element.
    pub(crate) fn is_element(&self, expression: &Expression) -> bool {
        matches!(expression, Expression::Slot(slot) if *slot == self.slot)
    }

    /// Whether it is a function of the element, such as `id`.
    pub(crate) fn is_call(&self, expression: &Expression, function: &str) -> bool {
        matches!(expression.arguments_of(function), [of] if self.is_element(of))
    }

    /// Whether a test is false or null, whatever the element.
    pub(crate) fn holds_for_none(
        &self,
        test: &Expression,
        context: &mut Context<'_>,
    ) -> Result<bool, QueryError> {
        let truth = self.constant(test, context)?;
        Ok(matches!(truth, Some(Value::Bool(false) | Value::Null)))
    }

    /// The value of an expression, if it is the same for all elements. What cannot be computed fails in the test, if a row comes to it.
    pub(crate) fn constant(
        &self,
        expression: &Expression,
        context: &mut Context<'_>,
    ) -> Result<Option<Value>, QueryError> {
        let slots = used(expression);
        match self.row {
            _ if !is_steady(expression) => Ok(None),
            None if slots.is_empty() => if_possible(eval_single(expression, context)),
            Some((row, unknown)) if !slots.iter().any(|slot| unknown.contains(slot)) => {
                if_possible(eval(expression, row, context).map(|value| value.get(0)))
            }
            _ => Ok(None),
        }
    }
}
