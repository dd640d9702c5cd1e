//! Who calls, from where, and until when they wait.

use std::sync::Arc;
use std::time::{Duration, Instant};

use opentelemetry::trace::SpanContext;
use parking_lot::Mutex;
use retrograph_cluster::Tag;
use retrograph_engine::Needs;
use tonic::metadata::MetadataMap;
use tonic::{Extensions, Request, Status};

use super::opaque::Opaque;
use super::status;
use crate::target::{Caller, Targets};

/// Who calls on a connection, as a service finds it with the request.
pub struct Session {
    /// Who they are.
    pub caller: Caller,
    /// Finds graphs for the connection.
    pub targets: Arc<Mutex<Targets>>,
    /// The span of the call, if traces are kept.
    pub span: Option<SpanContext>,
    /// The tag that the member gave the call which passed it on.
    pub tag: Option<Tag>,
    /// What the method has declared.
    pub needs: Needs,
}

/// A call.
#[derive(Clone)]
pub struct Call {
    /// Who calls.
    pub session: Opaque<Session>,
    /// When they stop waiting, and how long they wait in all.
    pub deadline: Option<(Instant, Duration)>,
}

impl Call {
    /// What is known of a request besides its message.
    pub fn of<T>(request: &Request<T>) -> Result<Self, Status> {
        Self::told_by(request.extensions(), request.metadata())
    }

    fn told_by(extensions: &Extensions, metadata: &MetadataMap) -> Result<Self, Status> {
        let Some(session) = extensions.get::<Opaque<Session>>() else {
            return Err(super::responses::lost());
        };
        let timeout = match metadata.get("grpc-timeout") {
            None => None,
            Some(text) => {
                let parsed = text.to_str().ok().and_then(timeout);
                let problem = "not a timeout as gRPC writes it, such as `5S`";
                Some(parsed.ok_or_else(|| status::invalid("grpc-timeout", problem))?)
            }
        };
        Ok(Self {
            session: session.clone(),
            deadline: timeout.and_then(|limit| Some((Instant::now().checked_add(limit)?, limit))),
        })
    }

    /// How long something may take that may take so long of itself.
    pub fn shorten(&self, timeout: Option<Duration>) -> Option<Duration> {
        let rest = self
            .deadline
            .map(|(at, _)| at.saturating_duration_since(Instant::now()));
        match (timeout, rest) {
            (Some(timeout), Some(rest)) => Some(timeout.min(rest)),
            (timeout, rest) => timeout.or(rest),
        }
    }
}

/// Reads a timeout: at most eight digits and a unit.
fn timeout(text: &str) -> Option<Duration> {
    let (digits, unit) = text.split_at_checked(text.len().checked_sub(1)?)?;
    let is_number = (1..=8).contains(&digits.len()) && digits.bytes().all(|b| b.is_ascii_digit());
    let number: u64 = digits.parse().ok().filter(|_| is_number)?;
    Some(match unit {
        "H" => Duration::from_secs(number * 3_600),
        "M" => Duration::from_secs(number * 60),
        "S" => Duration::from_secs(number),
        "m" => Duration::from_millis(number),
        "u" => Duration::from_micros(number),
        "n" => Duration::from_nanos(number),
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timeouts_are_read_as_grpc_writes_them() {
        assert_eq!(timeout("5S"), Some(Duration::from_secs(5)));
        assert_eq!(
            timeout("99999999H").map(|it| it.as_secs()),
            Some(99_999_999 * 3_600)
        );
        assert_eq!(timeout("20m"), Some(Duration::from_millis(20)));
        for bad in ["", "S", "5", "5s", "-5S", "+5S", "123456789S", "5 S", "5é"] {
            assert_eq!(timeout(bad), None, "{bad}");
        }
    }
}
