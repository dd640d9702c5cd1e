//! Whether a query gives the same answer again, over the same state.

use retrograph_cypher::ast::{Clause, ExpressionKind, ProjectionItem, Statement, StatementBody};

use super::expression::{Expression, SubqueryResult};
use super::operator::{Operator, Pipeline, Step};
use super::path_program::Select;
use super::visit::{each_pipeline, expressions, nested, parts_first};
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

/// Whether a statement is one sequence of simple clauses, so that its variables tell all its rows apart.
pub fn is_flat(statement: &Statement) -> bool {
    let StatementBody::Query(query) = &statement.body else {
        return false;
    };
    let is_simple = |clause: &Clause| {
        matches!(
            clause,
            Clause::Match(_)
                | Clause::With(_)
                | Clause::Return(_)
                | Clause::Unwind(_)
                | Clause::Filter(_)
                | Clause::Let(_)
                | Clause::Call(_)
        )
    };
    query.unions.is_empty() && query.next.is_none() && query.first.clauses.iter().all(is_simple)
}

/// How far the answer of a plan repeats, before the optimiser has changed the plan, and whether the plan chooses among rows anywhere
/// but in its outermost limits and lists. Procedures that only read the state repeat here, although the optimiser must not move them.
pub fn of_answer(pipeline: &Pipeline) -> (Repeats, bool) {
    let mut copy = pipeline.clone();
    each_pipeline(&mut copy, &mut |pipeline| {
        for step in &mut pipeline.steps {
            if let Operator::CallProcedure {
                procedure,
                arguments,
                ..
            } = &mut step.operator
                && procedure.needs.is_of_state
            {
                step.operator = Operator::Filter(Expression::List(std::mem::take(arguments)));
            }
        }
    });
    let whole = of(&mut copy);
    for step in &mut copy.steps {
        match &mut step.operator {
            Operator::Skip(count) | Operator::Limit(count) => {
                step.operator = Operator::Filter(count.clone())
            }
            Operator::Aggregate { aggregates, .. } => aggregates
                .iter_mut()
                .for_each(|call| call.aggregator = Aggregator::Count),
            _ => {}
        }
    }
    (whole, of(&mut copy) != Repeats::Always)
}

/// Whether a plan keeps the first of several values that are equivalent but may differ, as 1 and 1.0 do.
pub fn merges_values(pipeline: &mut Pipeline) -> bool {
    let mut merges = false;
    each_pipeline(pipeline, &mut |pipeline| {
        merges |= pipeline.steps.iter().any(|step| match &step.operator {
            Operator::Distinct { .. } => true,
            Operator::Aggregate {
                keys, aggregates, ..
            } => !keys.is_empty() || aggregates.iter().any(|call| call.distinct),
            _ => false,
        });
    });
    merges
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
