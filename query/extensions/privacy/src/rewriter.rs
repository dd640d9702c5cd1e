//! Turns a private query into a call of the procedure that answers it.
//!
//! ```text
//!   PRIVATE EPSILON 1 MATCH (p:Person) RETURN p.city, count(*) AS n ORDER BY n
//!
//!   CALL privacy.query('PRIVATE EPSILON 1 MATCH (p:Person) RETURN p.city, count(*)', {}) YIELD row
//!   RETURN row[0] AS `p.city`, row[1] AS n, row[2] AS n_interval ORDER BY n
//! ```
//!
//! The text in the call has no aliases, order or limit, so queries that differ only in these share one stored answer.
//! The rewritten statement has no expression of the analyst, who may lack the right to read the graph.

use std::fmt::Write as _;

use retrograph_cypher::ast::{
    Clause, Expression, ExpressionKind, Literal, Projection, Protection, Statement, StatementBody,
};
use retrograph_cypher::{Diagnostic, parse};
use retrograph_engine::{PRIVATE_QUERY, Rewriter};
use retrograph_graph::GraphRead;
use retrograph_graph::value::Map;

use crate::quoted;
use crate::shape::{Checked, Item, Shape, refuse};

/// See the module.
#[derive(Debug)]
pub struct PrivateRewriter;

impl Rewriter for PrivateRewriter {
    fn rewrite(&self, statement: &mut Statement, _: &GraphRead) -> Result<(), Diagnostic> {
        if statement.private.is_some() {
            let text = call(statement)?;
            // Its spans belong to no text of the analyst.
            let relocated = |error: Diagnostic| {
                Diagnostic::error(error.detail, statement.span, error.message.clone())
            };
            statement.body = parse(&text).map_err(relocated)?.body;
        }
        Ok(())
    }
}

pub(crate) fn call(statement: &Statement) -> Checked<String> {
    let Shape {
        query, projection, ..
    } = Shape::of(statement, Map::new())?;
    let has_intervals = statement
        .private
        .as_ref()
        .is_some_and(|it| matches!(it.protection, Protection::Noise { .. }));
    let mut names = Vec::new();
    for ((item, text), written) in query.items.iter().zip(&projection.items) {
        let name = written
            .alias
            .as_ref()
            .map_or(text.as_str(), |alias| alias.as_str());
        names.push(name.to_owned());
        if has_intervals && !matches!(item, Item::Key(_)) {
            names.push(format!("{name}_interval"));
        }
        if let Some((_, twice)) = names
            .iter()
            .enumerate()
            .find(|(index, name)| names[..*index].contains(name))
        {
            return refuse(
                written.span,
                format!("two columns have the name `{twice}`"),
                "rename one with AS",
            );
        }
    }
    let literal = Expression::new(
        ExpressionKind::Literal(Literal::String(canonical(statement).into())),
        statement.span,
    );
    let parameters = Vec::from_iter(
        query
            .used
            .iter()
            .map(|name| format!("{0}: ${0}", quoted(name))),
    );
    let columns = Vec::from_iter(
        names
            .iter()
            .enumerate()
            .map(|(index, name)| format!("row[{index}] AS {}", quoted(name))),
    );
    let (parameters, columns) = (parameters.join(", "), columns.join(", "));
    Ok(format!(
        "CALL {PRIVATE_QUERY}({literal}, {{{parameters}}}) YIELD row RETURN {columns}{}",
        paging(projection)?
    ))
}

/// The statement without what only presents its result.
fn canonical(statement: &Statement) -> String {
    let mut statement = Statement {
        mode: None,
        options: Vec::new(),
        ..statement.clone()
    };
    if let StatementBody::Query(query) = &mut statement.body
        && let Some(Clause::Return(last)) = query.first.clauses.last_mut()
    {
        let projection = &mut last.projection;
        (projection.order_by, projection.skip, projection.limit) = (Vec::new(), None, None);
        projection
            .items
            .iter_mut()
            .for_each(|item| item.alias = None);
    }
    statement.to_string()
}

/// ORDER BY, SKIP and LIMIT, which apply to the protected rows.
fn paging(projection: &Projection) -> Checked<String> {
    let mut text = String::new();
    for (index, key) in projection.order_by.iter().enumerate() {
        let written = key.expression.to_string();
        let name =
            projection
                .items
                .iter()
                .find_map(|item| match (&item.alias, &key.expression.kind) {
                    (Some(alias), ExpressionKind::Variable(name)) if alias.name == name.name => {
                        Some(alias.as_str())
                    }
                    (alias, _) if item.expression.to_string() == written => {
                        Some(alias.as_ref().map_or(written.as_str(), |it| it.as_str()))
                    }
                    _ => None,
                });
        let Some(name) = name else {
            return refuse(
                key.span,
                "a private query can be sorted only by its own columns",
                "return this value, and sort by its name",
            );
        };
        let (start, direction) = (
            if index == 0 { " ORDER BY" } else { "," },
            if key.descending { " DESC" } else { "" },
        );
        let _ = write!(text, "{start} {}{direction}", quoted(name));
    }
    for (word, count) in [("SKIP", &projection.skip), ("LIMIT", &projection.limit)] {
        let Some(count) = count else { continue };
        if !matches!(
            count.kind,
            ExpressionKind::Literal(Literal::Integer(0..)) | ExpressionKind::Parameter(_)
        ) {
            return refuse(
                count.span,
                format!("{word} of a private query takes a number or a parameter"),
                format!("write `{word} 10`"),
            );
        }
        let _ = write!(text, " {word} {count}");
    }
    Ok(text)
}
