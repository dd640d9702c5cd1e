//! Failures as gRPC tells them: a status with its details.
//!
//! Each has a `google.rpc.ErrorInfo` of the domain `retrograph`: a `reason` that programs act on, and in its
//! metadata `code`, what Bolt calls the same failure, and `retryable`, whether running the transaction again
//! may help. Of queries it says more there: what exactly is wrong (`detail`), where in the text, and how much was
//! committed before.

use std::collections::HashMap;
use std::time::Duration;

use retrograph_bolt::Failure;
use retrograph_engine::QueryError;
use retrograph_errors::{ErrorCode, GrpcStatus};
use retrograph_proto::ERROR_DOMAIN;
use tonic::{Code, Status};
use tonic_types::{ErrorDetails, StatusExt};

use crate::failures::{self, Source};

/// After how long a client that was turned away may try again.
const RETRY: Duration = Duration::from_secs(1);

/// The status of a failure.
pub fn of(failure: &Failure) -> Status {
    let code = failure.code;
    plain(code, code, failure.message.clone())
}

/// The status of a query that failed.
pub fn of_query<'t>(error: &QueryError, source: impl Into<Source<'t>>) -> Status {
    let source = source.into();
    let Failure {
        code,
        message,
        position,
    } = failures::of_query(error, source);
    let committed = error.transactions_committed();
    // What has committed a part cannot be run again as a whole.
    let is_retryable = code.is_transient() && committed.unwrap_or_default() == 0;
    let mut metadata = metadata(code, is_retryable);
    let mut tell = |name: &str, text: String| metadata.insert(name.to_owned(), text);
    if let Some(detail) = failures::detail_of(error) {
        tell("detail", detail.to_owned());
    }
    if let QueryError::Compile(diagnostic) = error {
        tell("problem", failures::problem_of(diagnostic));
    }
    if let Some(place) = position {
        tell("line", place.line.to_string());
        tell("column", place.column.to_string());
        tell("offset", place.offset.to_string());
        tell("length", place.length.to_string());
    }
    if let Some(committed) = committed {
        tell("transactionsCommitted", committed.to_string());
    }
    let mut details = ErrorDetails::with_error_info(code.reason(), ERROR_DOMAIN, metadata);
    if is_retryable && is_turned_away(code) {
        let told = error.retry_after_ms().map(Duration::from_millis);
        details.set_retry_info(Some(told.unwrap_or(RETRY)));
    }
    Status::with_error_details(number(code), message, details)
}

/// A request whose field cannot be what it is.
pub fn invalid(field: &str, problem: impl Into<String>) -> Status {
    let problem = problem.into();
    let code = ErrorCode::InvalidRequest;
    let mut details = details(code, code);
    details.add_bad_request_violation(field, problem.clone());
    Status::with_error_details(number(code), format!("`{field}`: {problem}"), details)
}

/// A failure of the call itself, which Bolt does not know: `code` then says whether the request or the moment is
/// wrong.
pub fn of_call(code: ErrorCode, message: impl Into<String>) -> Status {
    let known = match code.is_transient() {
        true => ErrorCode::Unavailable,
        false => ErrorCode::InvalidRequest,
    };
    plain(code, known, message)
}

/// A status without more details than all have. Bolt knows the failure as `known`.
fn plain(code: ErrorCode, known: ErrorCode, message: impl Into<String>) -> Status {
    let mut details = details(code, known);
    if is_turned_away(code) && (code.is_transient() || code == ErrorCode::TooManyLogins) {
        details.set_retry_info(Some(RETRY));
    }
    Status::with_error_details(number(code), message, details)
}

fn details(code: ErrorCode, known: ErrorCode) -> ErrorDetails {
    let metadata = metadata(known, code.is_transient());
    ErrorDetails::with_error_info(code.reason(), ERROR_DOMAIN, metadata)
}

fn metadata(known: ErrorCode, is_retryable: bool) -> HashMap<String, String> {
    HashMap::from([
        ("code".to_owned(), known.neo4j().to_owned()),
        ("retryable".to_owned(), is_retryable.to_string()),
    ])
}

fn number(code: ErrorCode) -> Code {
    Code::from_i32(code.grpc() as i32)
}

/// Whether nothing is wrong with a request but that there is no room for it now.
const fn is_turned_away(code: ErrorCode) -> bool {
    matches!(
        code.grpc(),
        GrpcStatus::ResourceExhausted | GrpcStatus::Unavailable
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_status_says_what_programs_act_on() {
        let status = of(&Failure::new(ErrorCode::Conflict, "lost"));
        assert_eq!(status.code(), Code::Aborted);
        let info = status.get_details_error_info().expect("details");
        assert_eq!((&*info.reason, &*info.domain), ("CONFLICT", "retrograph"));
        assert_eq!(info.metadata["retryable"], "true");
        assert_eq!(
            info.metadata["code"],
            "Neo.TransientError.Transaction.Outdated"
        );

        let status = of(&Failure::new(ErrorCode::CommitOutcomeUnknown, "fsync"));
        assert_eq!(status.code(), Code::Unknown);
        let info = status.get_details_error_info().expect("details");
        assert_eq!(info.metadata["retryable"], "false");

        // Of a call Bolt knows no more than whose fault it is.
        for (code, known, is_retryable) in [
            (
                ErrorCode::Forbidden,
                "Neo.ClientError.Request.Invalid",
                "false",
            ),
            (
                ErrorCode::Busy,
                "Neo.TransientError.General.DatabaseUnavailable",
                "true",
            ),
        ] {
            let status = of_call(code, "no");
            let info = status.get_details_error_info().expect("details");
            assert_eq!(info.reason, code.reason());
            assert_eq!(info.metadata["code"], known);
            assert_eq!(info.metadata["retryable"], is_retryable);
        }

        let overloaded = || QueryError::Overloaded {
            reason: "used up".to_owned(),
            retry_after_ms: 12_500,
        };
        let status = of_query(&overloaded(), "");
        assert_eq!(status.code(), Code::Unavailable);
        let hint = status.get_details_retry_info().expect("a hint");
        assert_eq!(hint.retry_delay, Some(Duration::from_millis(12_500)));
        // What has committed a part is not to be tried again, and says how much it was.
        for (count, wanted) in [(0, "true"), (3, "false")] {
            let partly = QueryError::AfterCommits {
                error: Box::new(overloaded()),
                count,
            };
            let status = of_query(&partly, "");
            let info = status.get_details_error_info().expect("details");
            assert_eq!(info.metadata["retryable"], wanted);
            assert_eq!(info.metadata["transactionsCommitted"], count.to_string());
            assert_eq!(status.get_details_retry_info().is_some(), count == 0);
        }

        let status = invalid("as_of", "is needed");
        assert_eq!(status.message(), "`as_of`: is needed");
        let violations = status.get_details_bad_request().expect("a field");
        assert_eq!(violations.field_violations[0].field, "as_of");
    }
}
