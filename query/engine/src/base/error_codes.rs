//! The codes by which clients know the errors of queries.

use retrograph_cypher::ErrorKind;
use retrograph_errors::ErrorCode;
use retrograph_graph::cold::ColdError;
use retrograph_graph::kv::StoreError;
use retrograph_graph::{CommitError, GraphError};

use super::authorizer::Refusal;
use super::error::{QueryError, RuntimeKind};

impl QueryError {
    /// The code by which clients know it.
    #[must_use]
    pub fn code(&self) -> ErrorCode {
        match self {
            Self::Compile(diagnostic) => of_text(diagnostic.kind),
            Self::Runtime(error) => error.code(),
            Self::Graph(error) => of_graph(error),
            Self::Commit(error) => of_commit(error),
            Self::Refused(refusal) => refusal.code(),
            Self::Cancelled | Self::Terminated => ErrorCode::Terminated,
            Self::TimedOut { .. } => ErrorCode::TimedOut,
            // Others give back what they hold; what is too much for its own limit always will be.
            Self::OverBudget {
                is_shared: true, ..
            } => ErrorCode::MemoryShort,
            Self::OverBudget { .. } | Self::OutOfMemory { .. } | Self::SpillFailed { .. } => {
                ErrorCode::OutOfMemory
            }
            Self::TooManyRows { .. } => ErrorCode::TooManyRows,
            Self::Overloaded { .. } => ErrorCode::Overloaded,
            Self::AfterCommits { error, .. } => error.code(),
        }
    }
}

impl Refusal {
    /// The code by which clients know it.
    #[must_use]
    pub const fn code(&self) -> ErrorCode {
        match self {
            Self::Forbidden(_) => ErrorCode::Forbidden,
            Self::Expired(_) => ErrorCode::TokenExpired,
            Self::ChangeCredentials(_) => ErrorCode::PasswordMustChange,
            Self::TooOften(_) => ErrorCode::TooManyLogins,
            Self::Undecided(_) => ErrorCode::Unavailable,
        }
    }
}

impl RuntimeKind {
    /// The code of errors of this kind, unless they have one of their own.
    pub(crate) const fn code(self) -> ErrorCode {
        match self {
            Self::SemanticError => ErrorCode::SemanticError,
            Self::TypeError => ErrorCode::TypeError,
            Self::ArgumentError => ErrorCode::ArgumentError,
            Self::ArithmeticError => ErrorCode::ArithmeticError,
            Self::EntityNotFound => ErrorCode::ElementNotFound,
            Self::PropertyNotFound => ErrorCode::PropertyNotFound,
            Self::LabelNotFound => ErrorCode::LabelNotFound,
            Self::SyntaxError => ErrorCode::SyntaxError,
            Self::ConstraintValidationFailed | Self::ConstraintVerificationFailed => {
                ErrorCode::ConstraintViolated
            }
            Self::ParameterMissing => ErrorCode::ParameterMissing,
            Self::ProcedureError => ErrorCode::ProcedureCallFailed,
        }
    }
}

/// The code of a mistake in a text.
const fn of_text(kind: ErrorKind) -> ErrorCode {
    match kind {
        ErrorKind::SemanticError
        | ErrorKind::SyntaxError
        | ErrorKind::ConstraintVerificationFailed => ErrorCode::SyntaxError,
        ErrorKind::TypeError => ErrorCode::TypeError,
        ErrorKind::ArgumentError => ErrorCode::ArgumentError,
        ErrorKind::ArithmeticError => ErrorCode::ArithmeticError,
        ErrorKind::EntityNotFound => ErrorCode::ElementNotFound,
        ErrorKind::ParameterMissing => ErrorCode::ParameterMissing,
        ErrorKind::ProcedureError => ErrorCode::ProcedureNotFound,
    }
}

/// The code of a refusal or failure of the store.
#[must_use]
pub const fn of_graph(error: &GraphError) -> ErrorCode {
    match error {
        GraphError::FutureVersion { .. }
        | GraphError::BeforeHorizon { .. }
        | GraphError::FutureInstant { .. }
        | GraphError::BeforeGraph { .. }
        | GraphError::IndexedValueTooLong { .. }
        | GraphError::Personal(_)
        | GraphError::Held { .. }
        | GraphError::TooManyProperties { .. } => ErrorCode::ArgumentError,
        GraphError::TransactionTooLarge { .. }
        | GraphError::TooManyTerms { .. }
        | GraphError::StagingHeldBack { .. } => ErrorCode::OutOfMemory,
        GraphError::StagingCancelled | GraphError::Interrupted => ErrorCode::Terminated,
        GraphError::SchemaExists { .. } | GraphError::IndexInTheWay { .. } => {
            ErrorCode::SchemaExists
        }
        GraphError::NoSuchSchema { .. } => ErrorCode::SchemaNotFound,
        GraphError::SchemaAndData | GraphError::Denied(_) | GraphError::Restricted(_) => {
            ErrorCode::Forbidden
        }
        GraphError::Keyring(_) => ErrorCode::ProcedureCallFailed,
        GraphError::Suppressed => ErrorCode::ConstraintViolated,
        GraphError::Encode(_) => ErrorCode::TypeError,
        GraphError::NotLeading { .. } => ErrorCode::NotLeading,
        // Others give their temporary files back, and a disk gets room again.
        GraphError::Staging(_)
        | GraphError::Store(StoreError::Cold(ColdError::Unreachable { .. })) => {
            ErrorCode::Unavailable
        }
        // Who tries again finds out what became of the graph.
        GraphError::NotCaughtUp { .. } | GraphError::NotClosed { .. } | GraphError::Gone(_) => {
            ErrorCode::Unavailable
        }
        _ => ErrorCode::Internal,
    }
}

/// The code of a commit that has failed.
#[must_use]
pub const fn of_commit(error: &CommitError) -> ErrorCode {
    match error {
        CommitError::Conflict { .. } | CommitError::ViewTooOld { .. } => ErrorCode::Conflict,
        CommitError::NotLeading => ErrorCode::NotLeading,
        CommitError::Clock { .. } | CommitError::Refused { .. } | CommitError::Stopped { .. } => {
            ErrorCode::Unavailable
        }
        CommitError::OutcomeUnknown { .. } => ErrorCode::CommitOutcomeUnknown,
        CommitError::Graph(error) => of_graph(error),
        _ => ErrorCode::Internal,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_may_be_retried_is_transient_and_nothing_else() {
        let conflict = CommitError::Conflict {
            version: retrograph_graph::ids::Version(1),
            what: "n".to_owned(),
        };
        assert!(of_commit(&conflict).is_transient());
        let unknown = CommitError::OutcomeUnknown {
            reason: "fsync".to_owned(),
        };
        assert!(!of_commit(&unknown).is_transient());
        assert_eq!(of_commit(&CommitError::NotLeading), ErrorCode::NotLeading);
        let stopped = CommitError::Stopped {
            reason: "no space left".to_owned(),
        };
        assert!(of_commit(&stopped).is_transient());
        let overloaded = QueryError::Overloaded {
            reason: "too much".to_owned(),
            retry_after_ms: 5,
        };
        assert!(overloaded.code().is_transient());
        assert!(!QueryError::TooManyRows { limit: 1 }.code().is_transient());
        let own = QueryError::OutOfMemory {
            operator: "Sort",
            limit_bytes: 1,
        };
        assert!(!own.code().is_transient());
        for is_shared in [true, false] {
            let short = QueryError::OverBudget {
                operator: "Sort",
                whose: "the server".to_owned(),
                bytes_max: 1,
                is_shared,
            };
            assert_eq!(short.code().is_transient(), is_shared);
        }
        assert!(!QueryError::TimedOut { limit_ms: 1 }.code().is_transient());
        for ended in [QueryError::Cancelled, QueryError::Terminated] {
            assert_eq!(ended.code(), ErrorCode::Terminated);
        }
    }
}
