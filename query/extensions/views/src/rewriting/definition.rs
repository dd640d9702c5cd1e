//! What a view stores for its query.

use retrograph_cypher::ast::{Clause, Query, StatementBody, SystemTime, ValidTime};
use retrograph_engine::QueryError;
use retrograph_engine::types::Type;

use super::expression::{Name, any, is_aggregate, is_opaque, quoted};
use super::grouping::{Grouping, projection_of};
use super::pattern::Pattern;
use super::rewrite::{Rewritten, Rows, rewrite};
use crate::refused;

pub(crate) enum Definition {
    /// The groups of a fixed-length pattern. They serve the queries that begin with the same pattern.
    Groups(Grouping),
    /// The result of any other query. It serves that query alone.
    Result { query: Box<Query>, text: String },
}

impl Definition {
    pub fn parse(text: &str) -> Result<Self, QueryError> {
        let statement = retrograph_cypher::parse(text)?;
        let is_bare =
            statement.mode.is_none() && statement.private.is_none() && statement.policy.is_none();
        let (StatementBody::Query(query), true) = (statement.body, is_bare) else {
            return Err(refused(
                "only a query without a prefix such as `EXPLAIN` can be materialised",
            ));
        };
        Ok(match grouping_of(&query) {
            Some(grouping) => Self::Groups(grouping),
            None => Self::Result {
                query: Box::new(without_state(&query)),
                text: text.to_owned(),
            },
        })
    }

    /// The groups, if they are maintained incrementally.
    pub const fn incremental(&self) -> Option<&Grouping> {
        match self {
            Self::Groups(grouping) if grouping.is_incremental() => Some(grouping),
            _ => None,
        }
    }

    /// The query that fills the view.
    pub fn filling(&self) -> String {
        match self {
            Self::Groups(grouping) => grouping.all_matches(),
            Self::Result { text, .. } => text.clone(),
        }
    }

    /// How the view answers a query, if it can. `width` gives the number of columns of a stored result.
    pub fn rewrite(
        &self,
        query: &Query,
        width: impl FnOnce() -> Option<usize>,
    ) -> Option<Rewritten> {
        if !reads_one_state(query) {
            return None;
        }
        match self {
            Self::Groups(grouping) => rewrite(grouping, query),
            Self::Result { query: own, .. } if **own == without_state(query) => {
                let names = Vec::from_iter(
                    (1..=width()?).map(|number| Name::from(format!("column{number}"))),
                );
                Some(Rewritten {
                    clauses: format!(
                        "RETURN {}",
                        Vec::from_iter(names.iter().map(|name| quoted(name))).join(", ")
                    ),
                    columns: names.into_iter().map(|name| (name, Type::Any)).collect(),
                    rows: Rows::AsStored,
                    anchor: None,
                    needs_all: true,
                })
            }
            Self::Result { .. } => None,
        }
    }
}

/// The groups of a query that matches a pattern, and after that at most aggregates, filters, sorts and cuts.
fn grouping_of(query: &Query) -> Option<Grouping> {
    let (pattern, rest) = Pattern::leading(query)?;
    let first = projection_of(rest.first()?)?;
    let is_cheap = |clause: &Clause| {
        let predicate = match clause {
            Clause::With(with) => with.predicate.as_ref(),
            _ => None,
        };
        projection_of(clause).is_some_and(|it| {
            !it.items
                .iter()
                .map(|item| &item.expression)
                .chain(predicate)
                .any(|it| any(it, is_opaque))
        })
    };
    // The groups of a query that keeps a few of its matches would be much larger than its result.
    let keeps_all = rest.len() == 1 && first.limit.is_none();
    let aggregates = first
        .items
        .iter()
        .any(|item| any(&item.expression, is_aggregate));
    if !(rest.iter().all(is_cheap) && (aggregates || keeps_all)) {
        return None;
    }
    Grouping::new(pattern, first).filter(|grouping| rewrite(grouping, query).is_some())
}

fn reads_one_state(query: &Query) -> bool {
    query.time.as_deref().is_none_or(|time| {
        matches!(
            time.system,
            None | Some(SystemTime::AsOf(_) | SystemTime::Version(_))
        ) && matches!(time.valid, None | Some(ValidTime::AsOf(_)))
    })
}

/// A query without the clauses that say which graph and which moment it reads.
fn without_state(query: &Query) -> Query {
    let mut query = Query {
        time: None,
        ..query.clone()
    };
    query.first.graph = None;
    query
}
