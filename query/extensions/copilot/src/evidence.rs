//! Turns a declared query into the one that runs, which also returns the paths that support each row.
//!
//! ```text
//! MATCH (m:Movie)-[:DIRECTED_BY]->(p) WHERE m = $Movie RETURN p.name
//!
//! MATCH evidence1 = (m:Movie)-[:DIRECTED_BY]->(p) WHERE elementId(m) = $Movie
//! RETURN p.name, [[x IN nodes(evidence1) + relationships(evidence1) | elementId(x)]] AS evidence
//! ```
//!
//! A receipt cannot record a node as a parameter, so the parameters of the placeholders become element ids. Each projection
//! carries the evidence on. One that aggregates keeps the paths of all its rows, and one with `DISTINCT` the least of them.

use std::collections::BTreeSet;
use std::sync::Arc;

use retrograph_cypher::ast::{
    Clause, ComparisonOperator, Expression, ExpressionKind, Identifier, LogicalOperator, Match,
    PathStep, Projection, ProjectionItem, Query, Statement, StatementBody,
};
use retrograph_engine::bind::contains_aggregate;

/// How the name of the last column begins.
pub(crate) const EVIDENCE: &str = "evidence";

/// A query that returns its evidence.
pub(crate) struct CitedQuery {
    pub text: String,
    /// The relationship types of its patterns.
    pub types: BTreeSet<Arc<str>>,
}

impl CitedQuery {
    /// Rewrites a query whose `parameters` stand for nodes, or says why its answers cannot be cited.
    pub fn new(declared: &str, parameters: &BTreeSet<&str>) -> Result<Self, String> {
        let printed = parse(declared)?.to_string();
        let mut column = EVIDENCE.to_owned();
        while printed.contains(&column) {
            column.push('_');
        }
        let mut query = parse(&with_nodes(&printed, parameters)?)?;
        let (mut types, mut pending, mut paths) = (BTreeSet::new(), Vec::new(), 0);
        for clause in &mut query.first.clauses {
            let projection = match clause {
                Clause::Match(clause) => {
                    seek_by_id(clause, parameters)?;
                    for pattern in &mut clause.patterns {
                        let steps = pattern.steps.iter().filter_map(PathStep::relationship);
                        types.extend(
                            steps
                                .flat_map(|step| &step.types)
                                .map(|it| Arc::clone(&it.name)),
                        );
                        paths += 1;
                        let path = pattern.variable.get_or_insert(Identifier::new(
                            format!("{column}{paths}"),
                            pattern.span,
                        ));
                        let path =
                            Expression::new(ExpressionKind::Variable(path.clone()), path.span);
                        pending.push(format!(
                            "[x IN nodes({path}) + relationships({path}) | elementId(x)]"
                        ));
                    }
                    continue;
                }
                Clause::With(clause) => &mut clause.projection,
                Clause::Return(clause) => &mut clause.projection,
                Clause::Unwind(_)
                | Clause::Filter(_)
                | Clause::Let(_)
                | Clause::Page(_)
                | Clause::Subquery(_) => continue,
                other => {
                    return Err(format!(
                        "the query of a question cannot have {}",
                        other.keyword()
                    ));
                }
            };
            carry(projection, &format!("[{}]", pending.join(", ")), &column)?;
            pending = vec![column.clone()];
        }
        match query.first.clauses.last() {
            Some(Clause::Return(_)) if paths > 0 => Ok(Self { text: query.to_string(), types }),
            _ => Err("the query of a question needs a MATCH, whose paths are cited, and has to end with RETURN".to_owned()),
        }
    }
}

fn parse(text: &str) -> Result<Query, String> {
    match retrograph_cypher::parse(text).map_err(|error| format!("the query cannot be read: {}", error.message))? {
        Statement { mode: None, graph: None, policy: None, private: None, body: StatementBody::Query(query), .. }
            if query.time.is_none() && query.unions.is_empty() && query.next.is_none() =>
        {
            Ok(query)
        }
        _ => Err("a question needs a plain query, without UNION, NEXT, USE, EXPLAIN, a time clause or a policy clause".to_owned()),
    }
}

fn expression(text: &str) -> Result<Expression, String> {
    match parse(&format!("RETURN {text}"))?.first.clauses.pop() {
        Some(Clause::Return(mut clause)) => {
            clause.projection.items.pop().map(|item| item.expression)
        }
        _ => None,
    }
    .ok_or_else(|| format!("{text} is no expression"))
}

/// The node whose element id a parameter is.
fn node(parameter: &str) -> String {
    format!(
        "head(COLLECT {{ MATCH (`{parameter} node`) WHERE elementId(`{parameter} node`) = ${parameter} RETURN `{parameter} node` }})"
    )
}

/// Replaces each parameter of a printed query by its node.
fn with_nodes(printed: &str, parameters: &BTreeSet<&str>) -> Result<String, String> {
    let (mut out, mut rest, mut unused) = (String::new(), printed, parameters.clone());
    let mut quote = None;
    while let Some(letter) = rest.chars().next() {
        let mut length = letter.len_utf8();
        match (quote, letter) {
            (None, '$') => {
                let name = rest[1..]
                    .split(|it: char| it != '_' && !it.is_alphanumeric())
                    .next()
                    .unwrap_or_default();
                if !parameters.contains(name) {
                    return Err(format!(
                        "the query uses ${name}, but the wordings have no such placeholder"
                    ));
                }
                unused.remove(name);
                out.push_str(&node(name));
                rest = &rest[1 + name.len()..];
                continue;
            }
            (None, '\'' | '"' | '`') => quote = Some(letter),
            (Some('\'' | '"'), '\\') => {
                length += rest[1..].chars().next().map_or(0, char::len_utf8)
            }
            (Some(open), _) if open == letter => quote = None,
            _ => {}
        }
        out.push_str(&rest[..length]);
        rest = &rest[length..];
    }
    match unused.first() {
        Some(name) => Err(format!(
            "the query does not use ${name}, so its answer would not depend on the name in the question"
        )),
        None => Ok(out),
    }
}

/// Writes each condition `m = $Movie` so that the planner starts at that node.
fn seek_by_id(clause: &mut Match, parameters: &BTreeSet<&str>) -> Result<(), String> {
    let conditions = match &mut clause.predicate {
        Some(Expression {
            kind:
                ExpressionKind::Logical {
                    operator: LogicalOperator::And,
                    operands,
                },
            ..
        }) => &mut operands[..],
        predicate => predicate.as_mut_slice(),
    };
    for parameter in parameters {
        let node = expression(&node(parameter))?;
        for condition in &mut *conditions {
            if let Some(variable) = equal_to(condition, &node) {
                *condition = expression(&format!("elementId({variable}) = ${parameter}"))?;
            }
        }
    }
    Ok(())
}

/// The variable that a condition compares with a node for equality.
fn equal_to<'e>(condition: &'e Expression, node: &Expression) -> Option<&'e Expression> {
    let ExpressionKind::Comparison(comparison) = &condition.kind else {
        return None;
    };
    let other = match &comparison.links[..] {
        [link] if link.operator == ComparisonOperator::Equal && link.operand == *node => {
            &comparison.first
        }
        [link] if link.operator == ComparisonOperator::Equal && *comparison.first == *node => {
            &link.operand
        }
        _ => return None,
    };
    matches!(other.kind, ExpressionKind::Variable(_)).then_some(other)
}

/// Adds the evidence to a projection, without changing its rows.
fn carry(projection: &mut Projection, evidence: &str, column: &str) -> Result<(), String> {
    if projection.star {
        return Err(
            "the query of a question has to name the columns of WITH and RETURN, in place of `*`"
                .to_owned(),
        );
    }
    let aggregates = projection
        .items
        .iter()
        .any(|item| contains_aggregate(&item.expression));
    let text = match (aggregates, std::mem::take(&mut projection.distinct)) {
        (true, _) => format!("collect({evidence})"),
        (false, true) => format!("min({evidence})"),
        (false, false) => evidence.to_owned(),
    };
    let span = projection.span;
    projection.items.push(ProjectionItem {
        expression: expression(&text)?,
        alias: Some(Identifier::new(column, span)),
        span,
    });
    Ok(())
}
