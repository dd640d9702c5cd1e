//! Whether a statement may run.
//!
//! The engine does not know users; it asks whoever does. It asks twice: before a text is compiled, since what is
//! wrong with it is told with the names that the graph has; and once it is compiled, so that the answer rests on
//! what the plan does and not on what the text looks like, before anything of it runs.

use crate::base::restriction::{Restriction, ViewRequest};
use std::any::Any;
use std::fmt::Debug;
use std::sync::Arc;

use retrograph_cypher::ast::{
    Clause, Expression, ExpressionKind, Query, SchemaCommand, StatementBody,
};

use super::access::Access;
use super::administration::procedure;
use super::needs::{Duty, Right};

/// What a statement is about to do.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RequiredPrivileges<'p> {
    /// Whether it reads, writes or changes the schema.
    pub access: Access,
    /// Whether it reads a state other than the latest one.
    pub reads_past: bool,
    /// Whether it reads files.
    pub reads_files: bool,
    /// The procedure that it calls, if it does nothing but call it and choose among its rows.
    pub only_call: Option<&'p str>,
    /// The right that this procedure declares, if the statement is the call alone, with constants and parameters as arguments.
    pub bare_right: Option<Right>,
}

impl<'p> RequiredPrivileges<'p> {
    /// What reads, writes or changes the schema of the present graph, and does nothing else.
    #[must_use]
    pub const fn only(access: Access) -> Self {
        Self {
            access,
            reads_past: false,
            reads_files: false,
            only_call: None,
            bare_right: None,
        }
    }
}

/// What a text looks like before anything of the graph is looked at.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Shape {
    /// It makes or removes indexes or constraints.
    Schema,
    /// It calls the procedure of this name with constants and parameters, and does nothing else.
    Call(String),
    /// It begins with `PRIVATE`.
    Private,
    /// It cannot be read, so that it tells what is wrong before the graph is looked at.
    Unreadable,
    /// Anything else.
    Other,
}

impl Shape {
    /// The shape of a text.
    #[must_use]
    pub fn of(text: &str) -> Self {
        let Ok(statement) = retrograph_cypher::parse(text) else {
            return Self::Unreadable;
        };
        match &statement.body {
            _ if statement.private.is_some() => Self::Private,
            StatementBody::Schema(SchemaCommand::Show(_)) => Self::Other,
            StatementBody::Schema(_) => Self::Schema,
            // Their arguments are given, but for lists of them.
            StatementBody::Administration(statement) => {
                Self::Call(procedure(&statement.command).to_owned())
            }
            StatementBody::Query(query) => match only_clause(query) {
                Some(Clause::Call(call)) if call.arguments.iter().flatten().all(is_given) => {
                    Self::Call(call.name.to_string())
                }
                _ => Self::Other,
            },
        }
    }
}

fn only_clause(query: &Query) -> Option<&Clause> {
    match query.first.clauses.as_slice() {
        [only] if query.time.is_none() && query.unions.is_empty() && query.next.is_none() => {
            Some(only)
        }
        _ => None,
    }
}

/// Whether an expression is a constant or a parameter, or a list or a map of those.
fn is_given(expression: &Expression) -> bool {
    match &expression.kind {
        ExpressionKind::Literal(_) | ExpressionKind::Parameter(_) => true,
        ExpressionKind::List(items) => items.iter().all(is_given),
        ExpressionKind::Map(entries) => entries.iter().all(|entry| is_given(&entry.value)),
        _ => false,
    }
}

/// A statement may not run.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Refusal {
    /// It is not allowed; the text says what is missing.
    #[error("{0}")]
    Forbidden(String),
    /// What the caller was recognised by has ended.
    #[error("{0}")]
    Expired(String),
    /// The caller has to change their credentials first.
    #[error("{0}")]
    ChangeCredentials(String),
    /// Secrets were guessed too often.
    #[error("{0}")]
    TooOften(String),
    /// It cannot be decided now.
    #[error("{0}")]
    Undecided(String),
}

/// What a caller may do beside running statements on a graph.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Rights {
    /// Whether they see and end what others run, and administer.
    pub administers: bool,
    /// Whether they read who did what in their own tenant.
    pub audits: bool,
    /// Whether they also do so for the graph of the statement, which may be another tenant's.
    pub audits_graph: bool,
}

/// Decides for one caller on one graph.
pub trait Authorizer: Any + Debug + Send + Sync {
    /// Whether a text may be compiled: errors in it are told with names that the graph has.
    ///
    /// # Errors
    /// If not, and why.
    fn authorize_text(&self, text: &str) -> Result<(), Refusal>;

    /// Whether a statement may run.
    ///
    /// # Errors
    /// If not, and why.
    fn authorize(&self, required: &RequiredPrivileges<'_>) -> Result<(), Refusal>;

    /// What the caller may see and change of the graph.
    ///
    /// The engine asks before it plans a statement, and again after it has chosen the version to read. The answer has to
    /// follow a policy that is at least as new as the graph's latest version at the time of the call.
    ///
    /// # Errors
    /// It cannot be decided. The statement then fails.
    fn view(&self, _request: &ViewRequest) -> Result<Restriction, Refusal> {
        Ok(Restriction::default())
    }

    /// Whether a policy hides anything of a database from the caller, or that cannot be decided.
    fn is_restricted_on(&self, _database: &str) -> bool {
        false
    }

    /// Whether the caller is told that there is a database.
    fn may_see(&self, database: &str) -> bool;

    /// Whether the caller reads who did what in a database.
    fn may_audit(&self, _database: &str) -> bool {
        self.rights().audits
    }

    /// Whether the caller may read a database.
    fn may_read(&self, _database: &str) -> bool {
        self.rights().administers
    }

    /// Whether the caller has a duty in a database, or in any if none is named.
    fn has_duty(&self, _duty: Duty, _database: Option<&str>) -> bool {
        self.rights().administers
    }

    /// The tenant of the caller, if they belong to one.
    fn tenant(&self) -> Option<Arc<str>> {
        None
    }

    /// What the caller may do beside.
    fn rights(&self) -> Rights;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shapes_are_told_from_the_text_alone() {
        for text in [
            "CREATE INDEX FOR (n:N) ON (n.x)",
            "DROP CONSTRAINT c IF EXISTS",
        ] {
            assert_eq!(Shape::of(text), Shape::Schema, "{text}");
        }
        for text in [
            "CALL a.b('x', $y)",
            "CALL a.b",
            "CALL a.b({x: [1, $y]})",
            "CALL a.b() YIELD x",
        ] {
            assert_eq!(Shape::of(text), Shape::Call("a.b".to_owned()), "{text}");
        }
        for (text, name) in [
            (
                "ALTER CURRENT USER SET PASSWORD FROM 'a' TO $b",
                "user.changePassword",
            ),
            ("DROP USER ana", "user.drop"),
        ] {
            assert_eq!(Shape::of(text), Shape::Call(name.to_owned()), "{text}");
        }
        for text in [
            "RETURN 1",
            "SHOW INDEXES",
            "CALL a.b('x', COUNT { MATCH (n) RETURN n })",
            "CALL a.b({x: [COUNT { MATCH (n) RETURN n }]})",
            "CALL a.b('x') CALL a.b('y')",
            "AS OF VERSION 1 CALL a.b('x')",
        ] {
            assert_eq!(Shape::of(text), Shape::Other, "{text}");
        }
        assert_eq!(Shape::of("CREATE INDEX FOR"), Shape::Unreadable);
    }
}
