//! The rows for which a pattern is not found: `OPTIONAL MATCH (a)-->(b) WITH a, b WHERE b IS NULL`.
//!
//! They are those of `NOT EXISTS`, which makes no rows of what it finds, and may read degrees.

use retrograph_graph::value::Value;

use super::expression::{Expression, Slot, SubqueryResult};
use super::operator::{Operator, Pipeline};
use super::slots::hops;

/// Replaces each such pair of steps, if the pattern is one step long and cannot fail.
pub fn pipeline(pipeline: &mut Pipeline) {
    for at in 1..pipeline.steps.len() {
        if let [optional, filter, ..] = &mut pipeline.steps[at - 1..]
            && let Operator::Optional {
                inner, introduced, ..
            } = &optional.operator
            && let Operator::Filter(Expression::IsNull(of)) = &filter.operator
            && matches!(**of, Expression::Slot(slot) if finds(inner, slot))
            && matches!(hops(inner), Some(0 | 1))
        {
            let null = |slot: &Slot| (*slot, Expression::Literal(Value::Null));
            filter.operator = Operator::Project(introduced.iter().map(null).collect());
            let exists = Expression::Subquery(inner.clone().into(), SubqueryResult::Exists);
            optional.operator = Operator::Filter(Expression::Not(exists.into()));
            optional.rows_estimated = filter.rows_estimated;
        }
    }
}

/// Whether each row of a pipeline has an element in a slot that one of its walks has put there.
fn finds(pipeline: &Pipeline, slot: Slot) -> bool {
    pipeline.steps.iter().any(|step| match &step.operator {
        Operator::Expand { walk, relationship } => {
            *relationship == Some(slot) || !walk.into && walk.to == slot
        }
        _ => false,
    })
}
