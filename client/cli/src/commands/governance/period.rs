//! Periods and moments as the governance commands read them. All are in UTC.

use std::ops::Range;

use clap::Args;
use jiff::Timestamp;
use jiff::tz::TimeZone;
use retrograph_graph::clock::{Clock, MachineClock};
use retrograph_graph::ids::SystemTime;
use retrograph_graph::value::Value;
use retrograph_identity::period::{DAY, around};

use crate::failure::{Failure, Kind};
use crate::moment::parse_instant;

pub(super) type Period = Range<SystemTime>;

/// A period in UTC.
#[derive(Debug, Args)]
pub struct PeriodArguments {
    /// A month, such as 2027-01 [default: this one]
    #[arg(long, conflicts_with_all = ["week", "from", "to"])]
    pub month: Option<String>,
    /// An ISO week, such as 2027-W01
    #[arg(long, conflicts_with_all = ["from", "to"])]
    pub week: Option<String>,
    /// From this month, day or instant on
    #[arg(long, value_name = "TIME")]
    pub from: Option<String>,
    /// Up to this one, which is left out [default: now]
    #[arg(long, value_name = "TIME", requires = "from")]
    pub to: Option<String>,
}

fn instant(text: &str) -> Result<SystemTime, Failure> {
    parse_instant(text).map_err(|reason| Failure::of(Kind::Usage, reason))
}

/// The month or the week that holds an instant.
fn whole(unit: &str, time: SystemTime) -> Period {
    let (start, end) = around(unit, time);
    start..end.unwrap_or(time)
}

pub(super) fn of(arguments: &PeriodArguments) -> Result<Period, Failure> {
    Ok(match (&arguments.month, &arguments.week, &arguments.from) {
        (Some(month), ..) => whole("month", instant(month)?),
        (_, Some(week), _) => whole("week", instant(week)?),
        (.., Some(from)) => {
            instant(from)?
                ..arguments
                    .to
                    .as_deref()
                    .map_or_else(|| Ok(MachineClock.now()), instant)?
        }
        _ => whole("month", MachineClock.now()),
    })
}

/// The week of a text, or else the last whole one, with its name.
pub(super) fn week(text: Option<&str>) -> Result<(Period, String), Failure> {
    let week = whole(
        "week",
        text.map_or_else(|| Ok(SystemTime(MachineClock.now().0 - 7 * DAY)), instant)?,
    );
    let monday = Timestamp::from_microsecond(week.start.0)
        .map_err(|_| Failure::of(Kind::Usage, "that week is out of range"))?;
    let date = monday
        .to_zoned_datetime(TimeZone::UTC)
        .date()
        .iso_week_date();
    Ok((week, format!("{}-W{:02}", date.year(), date.week())))
}

/// An instant, or the last time that it was a time of day such as `14:05`.
pub(super) fn moment(text: &str) -> Result<SystemTime, Failure> {
    let now = MachineClock.now().0;
    match parse_instant(&format!("1970-01-01T{text}"))
        .ok()
        .filter(|_| text.contains(':'))
    {
        Some(of_day) => Ok(SystemTime(now - (now - of_day.0).rem_euclid(DAY))),
        None => instant(text),
    }
}

pub(super) fn value(time: SystemTime) -> Value {
    Value::DateTime(time.datetime().into())
}

/// The parameters `$from` and `$to`.
pub(super) fn parameters(period: &Period) -> [(&'static str, Value); 2] {
    [("from", value(period.start)), ("to", value(period.end))]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn weeks_are_those_of_iso_8601() {
        for (text, monday, name) in [
            ("2027-W01", "2027-01-04", "2027-W01"),
            ("2027-01-03", "2026-12-28", "2026-W53"),
        ] {
            let (period, found) = week(Some(text)).expect("a week");
            assert_eq!(
                (Ok(period.start), period.end.0 - period.start.0, &*found),
                (parse_instant(monday), 7 * DAY, name)
            );
        }
        assert!(week(Some("2027-W54")).is_err());
    }

    #[test]
    fn a_time_of_day_is_within_the_last_day() {
        let found = moment("14:05").expect("a time").0;
        assert_eq!(found.rem_euclid(DAY), (14 * 60 + 5) * 60_000_000);
        assert!((0..DAY + 60_000_000).contains(&(MachineClock.now().0 - found)));
    }
}
