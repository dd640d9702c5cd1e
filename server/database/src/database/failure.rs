//! How a procedure fails for an error of another type. Drivers repeat a statement only if its code says that the cause may pass,
//! so the code must not get lost on the way.

use std::error::Error;
use std::io;
use std::sync::Arc;

use retrograph_engine::error_codes::{of_commit, of_graph};
use retrograph_engine::{QueryError, RuntimeError};
use retrograph_errors::{Class, ErrorCode, chain};
use retrograph_graph::kv::StoreError;
use retrograph_graph::{CommitError, Graph, GraphError};

use super::DatabaseError;
use crate::ForkError;

/// An error whose cause may pass, although its type does not say so.
#[derive(Debug, thiserror::Error)]
#[error(transparent)]
pub struct Passing(pub Box<dyn Error + Send + Sync>);

/// The error within a variant that shows itself as that error, and so does not name it as its source.
fn wrapped<'e>(error: &'e (dyn Error + 'static)) -> Option<&'e (dyn Error + 'static)> {
    match (
        error.downcast_ref(),
        error.downcast_ref(),
        error.downcast_ref(),
    ) {
        (Some(ForkError::Store(inner)), ..) | (.., Some(GraphError::Store(inner))) => Some(inner),
        (Some(ForkError::Graph(inner)), ..) | (_, Some(CommitError::Graph(inner)), _) => {
            Some(inner)
        }
        (Some(ForkError::Commit(inner)), ..) => Some(inner),
        (Some(ForkError::Query(inner)), ..) => Some(&**inner),
        _ => error
            .downcast_ref::<Box<QueryError>>()
            .map(|inner| &**inner as _),
    }
}

/// The code of one error, if its type has codes.
fn own_code(error: &(dyn Error + 'static)) -> Option<ErrorCode> {
    let is_full = |it: &io::Error| {
        matches!(
            it.kind(),
            io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded
        )
    };
    let is_full = error.downcast_ref().is_some_and(is_full)
        || matches!(error.downcast_ref(), Some(StoreError::NoSpace { .. }));
    match error.downcast_ref() {
        Some(CommitError::NotLeading) => Some(ErrorCode::Unavailable),
        Some(commit) => Some(of_commit(commit)),
        _ if is_full || error.is::<Passing>() => Some(ErrorCode::Unavailable),
        _ => (error.downcast_ref().map(of_graph))
            .or_else(|| error.downcast_ref().map(QueryError::code))
            .or_else(|| error.downcast_ref().map(DatabaseError::code)),
    }
}

/// The first code among an error and its causes which says that the statement may succeed later, or may have succeeded. Without
/// such a code, the caller is at fault.
fn code_of(error: &(dyn Error + 'static)) -> ErrorCode {
    let mut codes = std::iter::successors(Some(error), |&error| {
        wrapped(error).or_else(|| error.source())
    })
    .filter_map(own_code);
    codes
        .find(|code| code.is_transient() || *code == ErrorCode::CommitOutcomeUnknown)
        .unwrap_or(ErrorCode::ArgumentError)
}

/// The error of a procedure that has failed for another error.
pub fn failed(error: impl Error + 'static) -> QueryError {
    failed_saying(chain(&error), &error)
}

/// The same with a message of its own.
pub fn failed_saying(message: String, error: &(dyn Error + 'static)) -> QueryError {
    RuntimeError::argument(message)
        .with_code(code_of(error))
        .into()
}

/// The error of a statement with an idempotency token. A repetition sees the effects of the first run, and may fail on them, as on its
/// own unique key. A client's error would then wrongly say that the write had no effect.
pub(crate) fn failed_repetition(
    error: QueryError,
    graph: &Arc<Graph>,
    token: Option<[u8; 16]>,
) -> QueryError {
    let code = error.code();
    let committed = token
        .filter(|_| code.class() == Class::ClientError && !code.is_about_access())
        .and_then(|token| graph.read_latest().committed_with(&token).ok()?);
    let Some(version) = committed else {
        return error;
    };
    let message = format!(
        "the write with this token was committed as version {version}, but its result is lost, and its repetition fails: {}",
        chain(&error)
    );
    RuntimeError::argument(message)
        .with_code(ErrorCode::CommitOutcomeUnknown)
        .into()
}

impl From<DatabaseError> for QueryError {
    fn from(error: DatabaseError) -> Self {
        match error.code() {
            ErrorCode::ArgumentError => failed(error),
            code => RuntimeError::argument(chain(&error)).with_code(code).into(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Debug, thiserror::Error)]
    #[error("the step has failed")]
    struct Step(#[source] Box<dyn Error + Send + Sync>);

    #[test]
    fn a_cause_that_may_pass_decides_the_code_at_any_depth() {
        let cases: [(Box<dyn Error + Send + Sync>, _); 8] = [
            (
                io::Error::from(io::ErrorKind::StorageFull).into(),
                ErrorCode::Unavailable,
            ),
            (
                io::Error::from(io::ErrorKind::NotFound).into(),
                ErrorCode::ArgumentError,
            ),
            (
                Passing("the store is silent".into()).into(),
                ErrorCode::Unavailable,
            ),
            (DatabaseError::NoLeader.into(), ErrorCode::Unavailable),
            (
                DatabaseError::RetentionOption.into(),
                ErrorCode::ArgumentError,
            ),
            (CommitError::NotLeading.into(), ErrorCode::Unavailable),
            (
                ForkError::from(CommitError::NotLeading).into(),
                ErrorCode::Unavailable,
            ),
            (
                QueryError::from(CommitError::NotLeading).into(),
                ErrorCode::NotLeading,
            ),
        ];
        for (cause, code) in cases {
            let error = failed(Step(Step(cause).into()));
            assert_eq!(error.code(), code, "{error}");
        }
    }
}
