//! Whether a query gives the same answer again, over the same state.

use retrograph_cypher::ast::{Clause, ExpressionKind, ProjectionItem, Statement, StatementBody};

use super::expression::{Expression, SubqueryResult};
use super::operator::{Operator, Pipeline, Step};
use super::path_program::Select;
use super::visit::{expressions, nested, parts_first};
use crate::base::determinism::Repeats;
use crate::functions::Aggregator;

/// Functions that tell when a version of an element ended, which commits behind the view decide.
const OF_LATER_COMMITS: [&str; 2] = ["system_to", "system time"];

/// Whether a statement sorts its rows by all that they show, so that it leaves no choice about their order.
pub fn is_ordered(statement: &Statement) -> bool {
    let StatementBody::Query(query) = &statement.body else {
        return false;
    };
    let Some(Clause::Return(last)) = query.first.clauses.last() else {
        return false;
    };
    let projection = &last.projection;
    if projection.order_by.is_empty() || projection.star {
        return false;
    }
    let keys = projection.order_by.iter();
    let keys: Vec<String> = keys.map(|key| key.expression.to_string()).collect();
    let is_key = |item: &ProjectionItem| {
        let mut sorted = projection.order_by.iter().map(|key| &key.expression.kind);
        let alias = item.alias.as_ref().map(|alias| &alias.name);
        keys.contains(&item.expression.to_string())
            || sorted
                .any(|key| matches!(key, ExpressionKind::Variable(key) if Some(&key.name) == alias))
    };
    query.unions.is_empty() && query.next.is_none() && projection.items.iter().all(is_key)
}

/// How far a plan repeats.
pub fn of(pipeline: &mut Pipeline) -> Repeats {
    let steps = pipeline.steps.iter_mut();
    steps.map(of_step).max().unwrap_or_default()
}

/// How many steps come before the first that writes, states something of writes, or does not repeat.
pub fn steps_that_repeat(pipeline: &mut Pipeline) -> usize {
    let ends = |step: &mut Step| {
        matches!(step.operator, Operator::Stating(_)) || of_step(step) == Repeats::Never
    };
    pipeline
        .steps
        .iter_mut()
        .position(ends)
        .unwrap_or(pipeline.steps.len())
}

/// How far a step repeats.
pub fn of_step(step: &mut Step) -> Repeats {
    let mut found = of_operator(&step.operator);
    nested(&mut step.operator, &mut |inner| {
        found = found.max(of(inner))
    });
    expressions(&mut step.operator, &mut |part| {
        found = found.max(of_part(part))
    });
    found
}

/// How far an expression repeats.
pub fn of_expression(expression: &mut Expression) -> Repeats {
    let mut found = Repeats::Always;
    parts_first(expression, &mut |part| found = found.max(of_part(part)));
    found
}

fn of_part(part: &mut Expression) -> Repeats {
    match part {
        Expression::Call(function, _) if !function.is_deterministic => Repeats::Never,
        Expression::Call(function, _) if OF_LATER_COMMITS.contains(&function.name) => {
            Repeats::Never
        }
        Expression::Subquery(inner, SubqueryResult::Collect(_)) => {
            Repeats::WithSamePlan.max(of(inner))
        }
        Expression::Subquery(inner, _) => of(inner),
        _ => Repeats::Always,
    }
}

fn of_operator(operator: &Operator) -> Repeats {
    match operator {
        Operator::Skip(_) | Operator::Limit(_) | Operator::ShortestPath { .. } => {
            Repeats::WithSamePlan
        }
        Operator::ExpandPath { program, .. } if matches!(program.select, Select::Paths(_)) => {
            Repeats::WithSamePlan
        }
        Operator::Aggregate { aggregates, .. } => {
            let mut aggregates = aggregates.iter();
            match aggregates
                .any(|call| matches!(call.aggregator, Aggregator::Collect | Aggregator::First))
            {
                true => Repeats::WithSamePlan,
                false => Repeats::Always,
            }
        }
        Operator::CallProcedure { .. }
        | Operator::LoadCsv(_)
        | Operator::InTransactions(_)
        | Operator::Create(_)
        | Operator::Merge { .. }
        | Operator::Update(_)
        | Operator::Delete { .. }
        | Operator::Foreach { .. }
        | Operator::Schema(_) => Repeats::Never,
        _ => Repeats::Always,
    }
}
