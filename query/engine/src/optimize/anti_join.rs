//! The rows for which a pattern is not found: `OPTIONAL MATCH (a)-->(b) WITH a, b WHERE b IS NULL`.
//!
//! They are those of `NOT EXISTS`, which makes no rows of what it finds, and may read degrees.

use retrograph_graph::value::Value;

use super::aggregate::pattern_factorization::has_many_matches;
use crate::plan::expression::{Expression, Slot, SubqueryResult};
use crate::plan::operator::{Operator, Pipeline};
use crate::plan::slots::{expression_reads, hops};
use crate::rules::{Rule, Rules};

/// Replaces each such pair of steps, if the pattern is one step long, and cannot fail or looks for a later one among many.
pub(crate) fn pipeline(pipeline: &mut Pipeline, rules: &Rules) {
    for at in 1..pipeline.steps.len() {
        if let [optional, filter, ..] = &mut pipeline.steps[at - 1..]
            && let Operator::Optional {
                inner, introduced, ..
            } = &optional.operator
            && let Operator::Filter(Expression::IsNull(of)) = &filter.operator
            && matches!(**of, Expression::Slot(slot) if finds(inner, slot))
            && (matches!(hops(inner), Some(0 | 1)) || asks_for_extreme(inner))
        {
            rules.note(Rule::AntiJoin);
            let null = |slot: &Slot| (*slot, Expression::Literal(Value::Null));
            filter.operator = Operator::Project(introduced.iter().map(null).collect());
            let exists = Expression::Subquery(inner.clone().into(), SubqueryResult::Exists);
            optional.operator = Operator::Filter(Expression::Not(exists.into()));
            optional.rows_estimated = filter.rows_estimated;
        }
    }
}

/// Whether a pattern is one large step whose conditions order two variables, as `later.at > e.at` does. Rows can share its extreme.
fn asks_for_extreme(pipeline: &Pipeline) -> bool {
    let mut is_ordered = false;
    let are_tests = pipeline.steps.iter().skip(2).all(|step| {
        let Operator::Filter(test) = &step.operator else {
            return false;
        };
        is_ordered |= matches!(test, Expression::Compare(comparison, ..) if comparison.is_order())
            && expression_reads(test).len() > 1;
        true
    });
    are_tests && is_ordered && has_many_matches(pipeline)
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
