//! The versions that arguments name: by their numbers, or by instants.

use retrograph_graph::ids::{SystemTime, Version};
use retrograph_graph::value::Value;
use retrograph_graph::{GraphError, GraphRead};

use crate::base::error::{QueryError, RuntimeError};
use crate::functions::CallContext;
use crate::functions::temporal::{beginning_of, instant_utc, moment_of};

enum Moment {
    Version(Version),
    Time(SystemTime),
}

fn named(argument: &Value) -> Result<Moment, QueryError> {
    let wrong = || {
        let wanted = "a bound is a version, a date, a datetime or the text of one, such as '2026-01-10T12:00:00Z'";
        RuntimeError::argument(wanted)
    };
    let time = match argument {
        Value::Int(version) => {
            let version = u64::try_from(*version).map_err(|_| wrong())?;
            return Ok(Moment::Version(Version(version)));
        }
        Value::DateTime(time) => (**time).clone(),
        Value::Date(date) => beginning_of(*date),
        Value::String(time) => moment_of(time).ok_or_else(wrong)?,
        _ => return Err(wrong().into()),
    };
    let micros = time.epoch_second.checked_mul(1_000_000);
    let micros = micros.and_then(|micros| micros.checked_add(i64::from(time.nanosecond / 1_000)));
    Ok(Moment::Time(SystemTime(micros.ok_or_else(wrong)?)))
}

/// The version whose state an argument names.
///
/// # Errors
/// The moment lies in the future or before the graph.
pub(super) fn state_at(context: &CallContext<'_>, argument: &Value) -> Result<Version, QueryError> {
    version_named(context.read, (context.now_us)(), argument)
}

/// The instant that an argument names.
///
/// # Errors
/// It names none.
pub fn instant_named(argument: &Value) -> Result<SystemTime, QueryError> {
    match named(argument)? {
        Moment::Time(time) => Ok(time),
        Moment::Version(version) => {
            let message = format!("expected an instant, such as datetime(), found {version}");
            Err(RuntimeError::type_error(message).into())
        }
    }
}

/// The same of a view, at a time of the clock.
///
/// # Errors
/// As [`state_at`].
pub fn version_named(
    read: &GraphRead,
    now_us: i64,
    argument: &Value,
) -> Result<Version, QueryError> {
    match named(argument)? {
        Moment::Version(version) if version <= read.version() => Ok(version),
        Moment::Version(version) => Err(not_there_yet(read, version)),
        Moment::Time(time) if time.0 > now_us.max(read.reached().0) => {
            let time = instant_utc(time.0);
            Err(RuntimeError::argument(format!("{time} lies in the future")).into())
        }
        Moment::Time(time) => match read.version_at(time) {
            Err(GraphError::BeforeGraph { oldest, .. }) => Err(RuntimeError::argument(format!(
                "{} lies before the graph existed; the oldest readable moment is {}",
                instant_utc(time.0),
                instant_utc(oldest.0)
            ))
            .into()),
            found => Ok(found?),
        },
    }
}

pub(super) fn not_there_yet(read: &GraphRead, version: Version) -> QueryError {
    RuntimeError::argument(format!(
        "version {version} does not exist yet; the latest version is {}",
        read.version()
    ))
    .into()
}

/// The last version at or before a bound.
pub(super) fn last_to(read: &GraphRead, bound: &Value) -> Result<Version, QueryError> {
    match named(bound)? {
        Moment::Version(version) => Ok(version),
        Moment::Time(time) => Ok(read.version_or_zero(time)?),
    }
}

/// The first version at or after a bound.
pub(super) fn first_from(read: &GraphRead, bound: &Value) -> Result<Version, QueryError> {
    let first = match named(bound)? {
        Moment::Version(version) => version,
        Moment::Time(time) => read
            .version_or_zero(SystemTime(time.0.saturating_sub(1)))?
            .next(),
    };
    // Nothing was committed to make the empty graph.
    Ok(first.max(Version(1)))
}
