//! The calendar periods, in UTC, after which a budget or a quota renews.

use retrograph_graph::ids::SystemTime;
use retrograph_graph::value::temporal::Date;

/// A day in microseconds.
pub const DAY: i64 = 86_400_000_000;

/// The names of the periods. The last one never ends.
pub const PERIODS: [&str; 5] = ["day", "week", "month", "year", "total"];

/// The start of the period that holds an instant, and the start of the next one if there is one.
#[must_use]
pub fn around(period: &str, now: SystemTime) -> (SystemTime, Option<SystemTime>) {
    let today = Date {
        epoch_day: now.0.div_euclid(DAY),
    };
    let (day, year, month) = (today.epoch_day, today.year(), today.month());
    let first = |year, month| Date::from_ymd(year, month, 1).map_or(day, |date| date.epoch_day);
    let (start, end) = match period {
        "day" => (day, day + 1),
        "week" => (day + 1 - today.day_of_week(), day + 8 - today.day_of_week()),
        "month" => (first(year, month), first(year + month / 12, month % 12 + 1)),
        "year" => (first(year, 1), first(year + 1, 1)),
        _ => return (SystemTime(i64::MIN), None),
    };
    (SystemTime(start * DAY), Some(SystemTime(end * DAY)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn periods_follow_the_calendar() {
        let noon = SystemTime(Date::parse("2026-12-31").expect("a date").epoch_day * DAY + DAY / 2);
        let days = |period| {
            let (start, end) = around(period, noon);
            end.map(|end| {
                [start, end]
                    .map(|time| time.datetime().local().date().to_string())
                    .join(" ")
            })
        };
        let expected = [
            "2026-12-31 2027-01-01",
            "2026-12-28 2027-01-04",
            "2026-12-01 2027-01-01",
            "2026-01-01 2027-01-01",
        ];
        assert_eq!(
            PERIODS[..4]
                .iter()
                .filter_map(|period| days(period))
                .collect::<Vec<_>>(),
            expected
        );
        assert_eq!(days("total"), None);
    }
}
