//! From a time clause to the state it names, or to an error that points at its operand.

use std::sync::Arc;

use retrograph_cypher::{Detail, Diagnostic, Span};
use retrograph_graph::ids::{SystemTime, Version};
use retrograph_graph::value::Value;
use retrograph_graph::{GraphError, GraphRead, Sequence};

use crate::base::determinism::Source;
use crate::base::error::{QueryError, RuntimeError};
use crate::exec::context::Context;
use crate::exec::expressions::eval_single;
use crate::functions::temporal::{beginning_of, instant_utc, moment_of};
use crate::plan::ViewClause;
use crate::plan::time_range::{Axis, VersionRange};

/// What ranges of time are called in errors.
const RANGE: &str = "a range of time";

/// A state of the graph: a version, and the instant that is asked about if it is not the version's own.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Moment {
    pub(crate) version: Version,
    pub(crate) valid: Option<SystemTime>,
    /// Whether the view is one of the transaction, with all of its writes, so that its elements can be changed.
    pub(crate) is_own: bool,
}

impl Moment {
    pub(crate) const fn of(version: Version) -> Self {
        Self {
            version,
            valid: None,
            is_own: false,
        }
    }

    /// The view of it.
    pub(crate) fn view(self, read: &GraphRead) -> Result<GraphRead, QueryError> {
        if let (true, Some(instant)) = (self.is_own, self.valid) {
            let mut read = read.valid_at(instant)?;
            read.see_below(Sequence(u64::MAX));
            return Ok(read);
        }
        let read = read.at(self.version)?;
        Ok(match self.valid {
            Some(instant) => read.valid_at(instant)?,
            None => read,
        })
    }
}

/// The state that a time clause names; none if it names none.
pub(crate) fn resolve(
    clause: &ViewClause,
    context: &mut Context<'_>,
) -> Result<Option<Moment>, QueryError> {
    let mut valid = None;
    let version = if let Some(version) = &clause.version {
        let version = eval_single(version, context)?;
        Some(numbered(&version, "AS OF VERSION", clause.span, context)?)
    } else if let Some(time) = &clause.system_time {
        let time = instant(&eval_single(time, context)?, "AS OF")?;
        // What was stated to begin or end after the version's own time counts.
        let has_stated = context.views.get(0).valid_instant().is_some();
        valid = has_stated.then_some(time);
        Some(at(time, "`AS OF`", clause.span, context)?)
    } else {
        None
    };
    if version.is_some() {
        context.drawn.note(Source::NamedVersion);
    }
    let Some(time) = &clause.valid_time else {
        return Ok(version.map(|version| Moment {
            valid,
            ..Moment::of(version)
        }));
    };
    let time = instant(&eval_single(time, context)?, "FOR VALID_TIME AS OF")?;
    let version = version.unwrap_or_else(|| latest(context));
    may_ask_of(time, version, clause.span, context)?;
    Ok(Some(Moment {
        valid: Some(time),
        ..Moment::of(version)
    }))
}

/// What a time clause takes for the latest version. It is the same throughout a statement, and in its replay.
fn latest(context: &Context<'_>) -> Version {
    let read = context.views.get(0);
    let latest = context.latest.max(read.version());
    latest.min(read.latest()).min(context.last)
}

/// Refuses an instant in the world of which a version knows nothing any more.
fn may_ask_of(
    time: SystemTime,
    version: Version,
    span: Span,
    context: &Context<'_>,
) -> Result<(), QueryError> {
    let rows = context.views.get(0).version_or_zero(time)?.min(version);
    kept(rows, "`FOR VALID_TIME`", span, context).map(drop)
}

/// The first point and the last of a range; none if the last is before the first.
pub(crate) fn resolve_range(
    range: &VersionRange,
    context: &mut Context<'_>,
) -> Result<[i64; 2], QueryError> {
    if range.axis == Axis::System {
        let ends = versions(range, context)?;
        return Ok(ends.map(|version| version.0.cast_signed()));
    }
    let what = "a range of valid time";
    let [from, to] = bounds_of(range, context)?;
    let first = match &from {
        // What was given up is none of all there is.
        Value::Null => match context.views.get(0).horizon() {
            Version(0) => SystemTime(i64::MIN),
            horizon => context.views.get(0).version_time(horizon)?,
        },
        from => instant(from, what)?,
    };
    let last = (!to.is_null()).then(|| instant(&to, what)).transpose()?;
    if !from.is_null() {
        if let Some(last) = last.filter(|last| *last < first) {
            return Err(inverted(range.span, text_of(first), text_of(last)));
        }
        may_ask_of(first, context.last, range.span, context)?;
    }
    let last = last.map_or(i64::MAX, |last| {
        last.0.saturating_sub(i64::from(!range.has_last))
    });
    Ok([first.0, last])
}

/// The bounds of a range; null stands for none.
fn bounds_of(range: &VersionRange, context: &mut Context<'_>) -> Result<[Value; 2], QueryError> {
    let bounds = match &range.bounds {
        Some([from, to]) => [eval_single(from, context)?, eval_single(to, context)?],
        None => [Value::Null, Value::Null],
    };
    if bounds[0].is_null() {
        context.drawn.note(Source::AllHistory);
    }
    Ok(bounds)
}

/// The first and the last version of a range; none if the last is before the first.
fn versions(range: &VersionRange, context: &mut Context<'_>) -> Result<[Version; 2], QueryError> {
    let [from, to] = bounds_of(range, context)?;
    let is_open = match &to {
        Value::Null => true,
        Value::Int(_) => false,
        to => matches!(
            final_version(instant(to, RANGE)?, context)?,
            Err(GraphError::FutureInstant { .. })
        ),
    };
    if !is_open {
        context.drawn.note(Source::NamedVersion);
    }
    if is_open || from.is_null() {
        let first = match &from {
            // Before the first commit there was nothing.
            Value::Null => context.views.get(0).horizon().max(Version(1)),
            Value::Int(_) => end_of(&from, true, range.span, context)?,
            _ => first_since(&from, range.span, context)?,
        };
        let last = match is_open {
            true => latest(context),
            false => end_of(&to, range.has_last, range.span, context)?,
        };
        return Ok([first, last]);
    }
    let (first, last) = match (&from, &to) {
        (Value::Int(first), Value::Int(last)) if last < first => {
            return Err(inverted(range.span, first.to_string(), last.to_string()));
        }
        (Value::Int(_), _) | (_, Value::Int(_)) => (
            end_of(&from, true, range.span, context)?,
            end_of(&to, range.has_last, range.span, context)?,
        ),
        _ => {
            let [first, last] = [instant(&from, RANGE)?, instant(&to, RANGE)?];
            if last < first {
                return Err(inverted(range.span, text_of(first), text_of(last)));
            }
            // Nothing lies between an instant and itself.
            if first == last && !range.has_last {
                return Ok([Version(1), Version(0)]);
            }
            let begin = first_since(&from, range.span, context)?;
            (begin, end_of(&to, range.has_last, range.span, context)?)
        }
    };
    Ok([first, last])
}

/// The first version of a range that begins at an instant, which may lie before the graph.
fn first_since(from: &Value, span: Span, context: &Context<'_>) -> Result<Version, QueryError> {
    match final_version(instant(from, RANGE)?, context)? {
        Err(GraphError::BeforeGraph { .. }) => Ok(Version(1)),
        _ => end_of(from, true, span, context),
    }
}

fn inverted(span: Span, from: String, to: String) -> QueryError {
    Diagnostic::error(
        Detail::InvalidTimeClause,
        span,
        "the range of time ends before it begins",
    )
    .label(format!("from {from} to {to}"))
    .into()
}

/// The version at the end of a range, or, if that does not belong to it, the last before it.
fn end_of(
    end: &Value,
    belongs: bool,
    span: Span,
    context: &Context<'_>,
) -> Result<Version, QueryError> {
    if matches!(end, Value::Int(_)) {
        let Version(version) = numbered(end, "a range of versions", span, context)?;
        return Ok(Version(version.saturating_sub(u64::from(!belongs))));
    }
    let SystemTime(time) = instant(end, RANGE)?;
    let time = SystemTime(time.saturating_sub(i64::from(!belongs)));
    at(time, "the range of time", span, context)
}

/// What the graph answers for an instant. One that it has not reached waits for the log.
fn final_version(
    time: SystemTime,
    context: &Context<'_>,
) -> Result<Result<Version, GraphError>, QueryError> {
    let read = context.views.get(0);
    match time <= read.reached() {
        true => Ok(read.resolve(time)),
        false => context.limits.wait(|| read.resolve(time)),
    }
}

/// The last version at an instant; `what` names it in errors.
fn at(
    time: SystemTime,
    what: &str,
    span: Span,
    context: &Context<'_>,
) -> Result<Version, QueryError> {
    match final_version(time, context)? {
        Ok(version) => kept(version.min(context.last), what, span, context),
        Err(GraphError::BeforeGraph { oldest, .. }) => Err(Diagnostic::error(
            Detail::TimeBeforeHistory,
            span,
            format!("{what} lies before the graph existed"),
        )
        .label(format!("the oldest readable moment is {}", text_of(oldest)))
        .into()),
        Err(GraphError::FutureInstant { closed, .. }) => Err(Diagnostic::error(
            Detail::TimeInFuture,
            span,
            format!("{what} lies in the future"),
        )
        .label(format!("the latest readable moment is {}", text_of(closed)))
        .into()),
        Err(error) => Err(error.into()),
    }
}

fn numbered(
    version: &Value,
    what: &str,
    span: Span,
    context: &Context<'_>,
) -> Result<Version, QueryError> {
    let Value::Int(number) = *version else {
        return Err(RuntimeError::type_error(format!(
            "{what} takes an integer, not {}",
            version.type_name()
        ))
        .into());
    };
    let Ok(number) = u64::try_from(number) else {
        return Err(RuntimeError::argument(format!(
            "{what} takes the number of a version, which cannot be {number}"
        ))
        .into());
    };
    let latest = context.views.get(0).latest().min(context.last);
    if Version(number) > latest {
        return Err(Diagnostic::error(
            Detail::TimeInFuture,
            span,
            format!("version {number} does not exist yet"),
        )
        .label(format!("the latest version is {latest}"))
        .into());
    }
    kept(Version(number), what, span, context)
}

/// Refuses a version that the graph does not keep any more.
fn kept(
    version: Version,
    what: &str,
    span: Span,
    context: &Context<'_>,
) -> Result<Version, QueryError> {
    let read = context.views.get(0);
    let horizon = read.horizon();
    if version >= horizon {
        return Ok(version);
    }
    let since = text_of(read.version_time(horizon)?);
    Err(Diagnostic::error(
        Detail::TimeBeforeHistory,
        span,
        format!("{what} lies before the history that the graph keeps"),
    )
    .label(format!(
        "the oldest readable moment is {since}, version {horizon}"
    ))
    .into())
}

/// An instant as a literal of the language shows it.
fn text_of(time: SystemTime) -> String {
    instant_utc(time.0).to_string()
}

/// The instant that a value names: a date-time with a zone, or a date, which stands for its beginning in UTC. `what` takes
/// it.
pub(crate) fn instant(value: &Value, what: &str) -> Result<SystemTime, QueryError> {
    match value {
        Value::DateTime(time) => {
            let micros = time
                .epoch_second
                .checked_mul(1_000_000)
                .and_then(|micros| micros.checked_add(i64::from(time.nanosecond / 1000)));
            micros.map(SystemTime).ok_or_else(|| {
                let message = format!("{what} takes an instant within 292,000 years of 1970");
                RuntimeError::argument(message).into()
            })
        }
        Value::Date(date) => instant(&Value::DateTime(Arc::new(beginning_of(*date))), what),
        Value::String(text) => match moment_of(text) {
            Some(time) => instant(&Value::DateTime(Arc::new(time)), what),
            None => Err(RuntimeError::argument(format!(
                "{what} takes a date-time such as '2026-01-10T12:00:00Z', which '{text}' is not"
            ))
            .into()),
        },
        other => Err(RuntimeError::type_error(format!(
            "{what} takes a date or a date-time with a zone, not {}",
            other.type_name()
        ))
        .into()),
    }
}
