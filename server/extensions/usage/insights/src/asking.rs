//! What the procedures have in common: their declaration, their arguments, and whose figures the caller may see.

use std::ops::Range;
use std::sync::Arc;

use retrograph_engine::functions::Signature;
use retrograph_engine::types::Type;
use retrograph_engine::{Collected, Needs, Output, Parameters, QueryError, Refusal, RunOptions};
use retrograph_graph::ids::SystemTime;
use retrograph_graph::value::Value;
use retrograph_graph::value::temporal::DateTime;
use retrograph_identity::period::{self, DAY};
use retrograph_identity::{Call, Record};
use retrograph_usage::{HOUR, hour_of};

use crate::{instant, refused};

/// Instants lie within so many microseconds of 1970, so that sums of them cannot overflow.
const TIME_MAX: i64 = 3_000_000 * DAY;

/// A procedure whose first arguments are a period.
pub(crate) fn of_period(needs: Needs, name: &'static str, description: &'static str) -> Signature {
    Signature::new(needs, name, description)
        .takes("from", Type::Any)
        .takes("to", Type::Any)
}

pub(crate) fn giving<const N: usize>(entry: Signature, columns: [(&str, Type); N]) -> Signature {
    entry.gives_all(&columns)
}

pub(crate) fn time(call: &Call<'_, '_>, place: usize) -> Result<i64, QueryError> {
    let time = match call.arguments.value(place) {
        Value::Date(date) => date.epoch_day.checked_mul(DAY),
        Value::String(text) => DateTime::parse(text)
            .ok()
            .and_then(|time| instant(&Value::DateTime(time.into()))),
        value => instant(value),
    };
    time.filter(|time| (-TIME_MAX..TIME_MAX).contains(time))
        .ok_or_else(|| {
            call.arguments
                .wrong(place, "a date, a zoned datetime, or the text of one")
        })
}

pub(crate) fn period(call: &Call<'_, '_>) -> Result<Range<i64>, QueryError> {
    let period = time(call, 0)?..time(call, 1)?;
    if period.is_empty() {
        Err(refused("`from` must be before `to`"))
    } else {
        Ok(period)
    }
}

/// An integer argument within a range.
pub(crate) fn number(
    call: &Call<'_, '_>,
    place: usize,
    default: i64,
    most: i64,
) -> Result<i64, QueryError> {
    match *call.arguments.value(place) {
        Value::Null => Ok(default),
        Value::Int(number) if (1..=most).contains(&number) => Ok(number),
        _ => Err(call.arguments.wrong(place, &format!("from 1 to {most}"))),
    }
}

/// The tenant whose figures are given, or none for all. A tenant that was dropped still has its figures.
pub(crate) fn tenant(call: &Call<'_, '_>, place: usize) -> Result<Option<Arc<str>>, QueryError> {
    let (caller, named) = (call.context.caller, call.arguments.optional_text(place)?);
    if !caller.is_confined {
        return Ok(named.map(Arc::from));
    }
    let own = call.user()?.principal()?.tenant;
    match caller.is_auditor && named.is_none_or(|named| *named == *own) {
        true => Ok(Some(own)),
        false => Err(Refusal::Forbidden(
            "the usage of a tenant is told to its auditors and to administrators".to_owned(),
        )
        .into()),
    }
}

/// How a period is divided.
#[derive(Clone, Copy)]
pub(crate) struct By(&'static str);

impl By {
    /// One of some names, of which the first is the default.
    pub(crate) fn of(
        call: &Call<'_, '_>,
        place: usize,
        names: &[&'static str],
    ) -> Result<Self, QueryError> {
        let given = call.arguments.optional_text(place)?;
        let found = names
            .iter()
            .find(|name| given.as_ref().is_none_or(|given| given == *name));
        found.map(|name| Self(name)).ok_or_else(|| {
            call.arguments
                .wrong(place, &format!("one of '{}'", names.join("', '")))
        })
    }

    /// The part that holds an instant. For `total` that is all time.
    pub(crate) fn around(self, time: i64) -> Range<i64> {
        if self.0 == "hour" {
            return hour_of(SystemTime(time))..hour_of(SystemTime(time)) + HOUR;
        }
        let (start, end) = period::around(self.0, SystemTime(time));
        start.0..end.map_or(i64::MAX, |end| end.0)
    }
}

/// The rows of a procedure that the caller calls on `system`.
pub(crate) fn rows_of(call: &Call<'_, '_>, procedure: &str) -> Result<Vec<Record>, QueryError> {
    let (database, caller, mut found) = (
        call.directory.database(),
        call.context.caller,
        Collected::default(),
    );
    let options = RunOptions {
        authorizer: caller.authorizer.clone(),
        origin: caller.origin.clone(),
        ..RunOptions::default()
    };
    database.engine().run(
        database.system_graph(),
        &format!("CALL {procedure}()"),
        &Parameters::new(),
        &options,
        &mut found,
    )?;
    let value = |output: &Output| match output {
        Output::Value(value) => value.clone(),
        _ => Value::Null,
    };
    Ok(found
        .rows
        .iter()
        .map(|row| {
            Record::of(
                found
                    .columns
                    .iter()
                    .map(|name| &**name)
                    .zip(row.iter().map(value)),
            )
        })
        .collect())
}
