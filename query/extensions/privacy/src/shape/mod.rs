//! The closed set of shapes that a private query may have, checked on the syntax tree.
//!
//! ```text
//!   PRIVATE … MATCH fixed-length patterns [WHERE condition] … RETURN keys, aggregates [ORDER BY …] [SKIP …] [LIMIT …]
//! ```
//!
//! Everything else is refused with the reason and a rewrite. These checks need no model; `plan` has those that do.

mod expression;
mod pattern;

use std::collections::BTreeSet;
use std::sync::Arc;

use retrograph_cypher::ast::{
    Clause, Expression, ExpressionKind, NameOrParameter, Projection, Protection, Statement,
    StatementBody, StatementMode,
};
use retrograph_cypher::{Detail, Diagnostic, Span};
use retrograph_graph::value::{Map, Value};

pub(crate) use self::pattern::{Element, Pattern};
use crate::term::{Function, Term};

pub(crate) type Checked<T> = Result<T, Diagnostic>;

pub(crate) fn refuse<T>(
    span: Span,
    reason: impl Into<String>,
    rewrite: impl Into<String>,
) -> Checked<T> {
    Err(Diagnostic::error(Detail::InvalidClauseComposition, span, reason).help(rewrite))
}

/// A property that the scan reads.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Column {
    pub(crate) element: Element,
    pub(crate) key: Arc<str>,
}

/// An item of RETURN.
#[derive(Clone, Debug)]
pub(crate) enum Item {
    Key(Term),
    /// The rows for which a condition holds.
    Count(Term),
    /// `count(DISTINCT variable)`.
    Distinct(Element),
    /// Of a column.
    Sum(usize),
    Average(usize),
}

/// The operands of the `PRIVATE` clause, not yet checked.
#[derive(Clone, Debug)]
pub(crate) enum Operands {
    Noise { epsilon: Value, delta: Value },
    Threshold(Value),
}

/// A query whose shape is accepted, with the values of its parameters.
#[derive(Debug, Default)]
pub(crate) struct PrivateQuery {
    pub(crate) pattern: Pattern,
    pub(crate) conditions: Vec<Term>,
    pub(crate) columns: Vec<Column>,
    /// The items, each with its text.
    pub(crate) items: Vec<(Item, String)>,
    /// The names of the parameters that it uses.
    pub(crate) used: BTreeSet<Arc<str>>,
    /// Those that are missing are null.
    parameters: Map,
}

/// An accepted statement.
pub(crate) struct Shape<'s> {
    pub(crate) query: PrivateQuery,
    pub(crate) operands: Operands,
    pub(crate) release: Value,
    pub(crate) projection: &'s Projection,
}

impl<'s> Shape<'s> {
    pub(crate) fn of(statement: &'s Statement, parameters: Map) -> Checked<Self> {
        const FORM: &str = "write `PRIVATE EPSILON e MATCH … WHERE … RETURN keys, aggregates`";
        let (Some(clause), StatementBody::Query(body)) = (&statement.private, &statement.body)
        else {
            return refuse(
                statement.span,
                "`PRIVATE` stands before a query, not before a command",
                FORM,
            );
        };
        if statement.mode == Some(StatementMode::Profile) {
            return refuse(
                clause.span,
                "a profile has exact figures about the rows that were read",
                "leave out PROFILE, or use EXPLAIN",
            );
        }
        if let Some(span) = body
            .time
            .as_ref()
            .map(|time| time.span)
            .or(statement.policy.as_ref().map(|it| it.span))
        {
            let rewrite =
                "name a declared release, as in `PRIVATE EPSILON 1 RELEASE january MATCH …`";
            return refuse(
                span,
                "a private query reads a release, under today's policies",
                rewrite,
            );
        }
        if !body.unions.is_empty() || body.next.is_some() || body.first.graph.is_some() {
            let rewrite =
                "send each part as a query of its own, and choose the graph in the session";
            return refuse(
                body.span,
                "a private query cannot have UNION, NEXT or USE",
                rewrite,
            );
        }
        let mut query = PrivateQuery {
            parameters,
            ..PrivateQuery::default()
        };
        let operands = match &clause.protection {
            Protection::Noise { epsilon, delta } => Operands::Noise {
                epsilon: query.constant(epsilon)?,
                delta: delta
                    .as_ref()
                    .map(|delta| query.constant(delta))
                    .transpose()?
                    .unwrap_or_default(),
            },
            Protection::Threshold(k) => Operands::Threshold(query.constant(k)?),
        };
        let release = match &clause.release {
            None => Value::Null,
            Some(NameOrParameter::Name(name)) => Value::String(Arc::clone(&name.name)),
            Some(NameOrParameter::Parameter(name)) => query.parameter(name),
        };
        for (index, clause) in body.first.clauses.iter().enumerate() {
            match clause {
                Clause::Match(matching) if !matching.optional => query.matching(matching)?,
                Clause::Return(last) if index > 0 => {
                    query.returning(&last.projection)?;
                    let projection = &last.projection;
                    return Ok(Self {
                        query,
                        operands,
                        release,
                        projection,
                    });
                }
                other => {
                    let reason = format!(
                        "`{}` cannot stand here, because it is not known how much one unit could change the result",
                        other.keyword()
                    );
                    return refuse(other.span(), reason, FORM);
                }
            }
        }
        refuse(body.span, "a private query ends with RETURN", FORM)
    }
}

impl PrivateQuery {
    fn returning(&mut self, projection: &Projection) -> Checked<()> {
        const REWRITE: &str = "return group keys and aggregates, as in `RETURN p.city, count(*)`";
        if projection.star || projection.distinct {
            return refuse(
                projection.span,
                "a private query cannot return rows of the graph",
                REWRITE,
            );
        }
        for item in &projection.items {
            let checked = self.item(&item.expression)?;
            self.items.push((checked, item.expression.to_string()));
        }
        match self
            .items
            .iter()
            .all(|(item, _)| matches!(item, Item::Key(_)))
        {
            true => refuse(
                projection.span,
                "a private query needs an aggregate",
                REWRITE,
            ),
            false => Ok(()),
        }
    }

    fn item(&mut self, expression: &Expression) -> Checked<Item> {
        let every_row = Item::Count(Term::Constant(Value::Bool(true)));
        let call = match &expression.kind {
            ExpressionKind::CountStar => return Ok(every_row),
            ExpressionKind::Function(call) => call,
            _ => return self.term(expression).map(Item::Key),
        };
        let name = call.name.to_string().to_ascii_lowercase();
        let ("count" | "sum" | "avg", [argument]) = (name.as_str(), &call.arguments[..]) else {
            return self.term(expression).map(Item::Key);
        };
        match (name.as_str(), &argument.kind, call.distinct) {
            ("count", ExpressionKind::Variable(variable), true) => {
                self.pattern.element(variable).map(Item::Distinct)
            }
            ("count", ExpressionKind::Variable(variable), false) => {
                self.pattern.element(variable).map(|_| every_row)
            }
            (_, _, true) => refuse(
                expression.span,
                "only units can be counted with DISTINCT",
                "write `count(DISTINCT p)`, where `p` is the unit",
            ),
            ("count", _, false) => {
                let is_null = Term::Unary(Function::IsNull, self.term(argument)?.into());
                Ok(Item::Count(Term::Unary(Function::Not, is_null.into())))
            }
            _ => match self.term(argument)? {
                Term::Column(column) if name == "sum" => Ok(Item::Sum(column)),
                Term::Column(column) => Ok(Item::Average(column)),
                _ => refuse(
                    argument.span,
                    "only a property has declared bounds",
                    format!("write `{name}(p.property)`, and calculate with the result"),
                ),
            },
        }
    }
}
