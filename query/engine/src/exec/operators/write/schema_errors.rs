//! Errors of commands on indexes and constraints, told apart as clients of Neo4j do.

use std::sync::Arc;

use retrograph_errors::ErrorCode;
use retrograph_graph::{GraphError, GraphRead};

use crate::base::error::{QueryError, RuntimeError, RuntimeKind};
use crate::base::schema_items::{constraint_items, index_items};
use crate::plan::operator::{SchemaChange, SchemaName};

/// What a command is about.
struct Subject<'c> {
    name: Option<&'c SchemaName>,
    targets: Vec<&'c str>,
    keys: Vec<&'c str>,
}

impl<'c> Subject<'c> {
    fn of(change: &'c SchemaChange) -> Option<Self> {
        let subject = |name: &'c Option<SchemaName>, targets, keys| {
            Some(Self {
                name: name.as_ref(),
                targets,
                keys,
            })
        };
        match change {
            SchemaChange::CreateRule {
                name,
                targets,
                keys,
                ..
            } => {
                let all = |names: &'c [Arc<str>]| names.iter().map(|name| &**name).collect();
                subject(name, all(targets), all(keys))
            }
            SchemaChange::CreateVectorIndex {
                name, target, key, ..
            } => subject(name, vec![&**target], vec![&**key]),
            _ => None,
        }
    }

    fn is_about(&self, targets: &[Arc<str>], keys: &[Arc<str>]) -> bool {
        let same = |own: &[&str], others: &[Arc<str>]| {
            own.len() == others.len() && own.iter().zip(others).all(|(own, other)| **own == **other)
        };
        same(&self.targets, targets) && same(&self.keys, keys)
    }
}

/// The error of a command, with the code and the detail by which programs know it.
pub(crate) fn told(change: &SchemaChange, error: QueryError, read: &GraphRead) -> QueryError {
    let code = match &error {
        QueryError::Graph(
            GraphError::SchemaExists { existing } | GraphError::IndexInTheWay { index: existing },
        ) => exists(change, existing, read),
        QueryError::Graph(GraphError::NoSuchSchema { .. }) => match change {
            SchemaChange::DropConstraint { .. } => ErrorCode::ConstraintDropFailed,
            _ => ErrorCode::IndexDropFailed,
        },
        QueryError::Runtime(broken)
            if broken.kind == RuntimeKind::ConstraintValidationFailed
                && Subject::of(change).is_some() =>
        {
            ErrorCode::ConstraintCreationFailed
        }
        _ => return error,
    };
    RuntimeError::new(
        RuntimeKind::ConstraintValidationFailed,
        code.title(),
        error.to_string(),
    )
    .with_code(code)
    .into()
}

/// What there is already: the same, something else of that name, or the same under another name.
fn exists(change: &SchemaChange, existing: &str, read: &GraphRead) -> ErrorCode {
    let Some(subject) = Subject::of(change) else {
        // A lookup index.
        return ErrorCode::IndexExists;
    };
    let constraint = constraint_items(read)
        .into_iter()
        .find(|item| *item.name == *existing);
    let is_about = match &constraint {
        Some(item) => subject.is_about(std::slice::from_ref(&item.target), &item.properties),
        None => index_items(read)
            .iter()
            .any(|item| *item.name == *existing && subject.is_about(&item.names, &item.properties)),
    };
    let is_named = match subject.name {
        Some(SchemaName::Written(name)) => **name == *existing,
        // Where no name is given, what is about the same has the name that would have been made.
        Some(SchemaName::Given(_)) | None => is_about,
    };
    match (is_named, is_about, constraint.is_some()) {
        (true, true, is_constraint) if is_constraint == makes_constraint(change) => {
            ErrorCode::SchemaExists
        }
        (true, false, true) => ErrorCode::ConstraintNameTaken,
        (true, false, false) => ErrorCode::IndexNameTaken,
        (_, _, true) => ErrorCode::ConstraintExists,
        (_, _, false) => ErrorCode::IndexExists,
    }
}

fn makes_constraint(change: &SchemaChange) -> bool {
    match change {
        SchemaChange::CreateRule { kind, .. } => kind.is_constraint(),
        _ => false,
    }
}
