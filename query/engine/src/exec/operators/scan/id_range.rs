//! The ids that conditions ask of what a scan finds: `WHERE id(n) > $last`. It begins and ends there, and the conditions still judge.

use std::ops::Range;

use retrograph_graph::value::Value;

use super::block_filters::{Filters, leading};
use crate::base::error::QueryError;
use crate::exec::context::Context;
use crate::plan::expression::Comparison;
use crate::plan::purity::{all_parts, is_movable_test};
use crate::plan::{Expression, Step};
use crate::rules::Rule;

/// Ids among which are all that the filters at the beginning of some steps let pass, or for which one fails.
pub(crate) fn range(
    steps: &[Step],
    element: &Filters<'_>,
    context: &mut Context<'_>,
) -> Result<Range<u64>, QueryError> {
    let mut ids = 0..u64::MAX;
    if !context.rules.allows(Rule::IdRangeScan)
        || leading(steps).all(|test| all_parts(test, &|part| !element.is_call(part, "id")))
    {
        return Ok(ids);
    }
    for test in leading(steps) {
        match range_by(test, element, context)? {
            Some(own) => {
                context.rules.note(Rule::IdRangeScan);
                ids = ids.start.max(own.start)..ids.end.min(own.end);
            }
            None if is_movable_test(test) => {}
            None => break,
        }
    }
    Ok(ids)
}

/// The same for one test, if it compares the id with a number.
fn range_by(
    test: &Expression,
    element: &Filters<'_>,
    context: &mut Context<'_>,
) -> Result<Option<Range<u64>>, QueryError> {
    let (comparison, bound) = match test {
        Expression::Compare(comparison, id, bound) if element.is_call(id, "id") => {
            (*comparison, bound)
        }
        Expression::Compare(comparison, bound, id) if element.is_call(id, "id") => {
            (comparison.mirrored(), bound)
        }
        Expression::Or(arms) => {
            return match &arms[..] {
                [given, test] if element.holds_for_none(given, context)? => {
                    range_by(test, element, context)
                }
                _ => Ok(None),
            };
        }
        _ => return Ok(None),
    };
    let id = match element.constant(bound, context)? {
        Some(Value::Int(id)) => id.max(0).cast_unsigned(),
        Some(Value::Float(id)) if !id.is_nan() => id as u64,
        _ => return Ok(None),
    };
    Ok(match comparison {
        Comparison::Greater | Comparison::GreaterOrEqual => Some(id..u64::MAX),
        Comparison::Less | Comparison::LessOrEqual => Some(0..id.saturating_add(1)),
        Comparison::Equal | Comparison::NotEqual => None,
    })
}
