//! Times, and the names of objects that begin with one, such as `20270110T120000.000000Z-1f2e3d4c`.

use std::time::Duration;

use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::TimeZone;

/// Microseconds since 1970.
pub(crate) type Time = i64;

/// By how much the clocks of members may differ before a restore misses a segment. It then reports a broken archive.
pub(crate) const CLOCK_MARGIN: Time = 300_000_000;

const FORMAT: &str = "%Y%m%dT%H%M%S%.6fZ";

pub(crate) fn now() -> Time {
    Timestamp::now().as_microsecond()
}

pub(crate) fn micros(duration: Duration) -> Time {
    Time::try_from(duration.as_micros()).unwrap_or(Time::MAX)
}

pub(crate) fn age(time: Time) -> Duration {
    Duration::from_micros(now().saturating_sub(time).max(0).cast_unsigned())
}

fn timestamp(time: Time) -> Timestamp {
    Timestamp::from_microsecond(time.clamp(0, Timestamp::MAX.as_microsecond())).unwrap_or_default()
}

/// A time as `--as-of` takes it.
pub(crate) fn shown(time: Time) -> String {
    timestamp(time).to_string()
}

/// A name that no other object has. Names order as their times do.
pub(crate) fn unique(time: Time) -> String {
    format!(
        "{}-{:08x}",
        timestamp(time).strftime(FORMAT),
        rand::random::<u32>()
    )
}

/// The hour of a time, with which its names begin.
pub(crate) fn hour(time: Time) -> String {
    timestamp(time).strftime("%Y%m%dT%H").to_string()
}

/// The time in the last part of the name of an object; none if another program chose the name.
pub(crate) fn time_of(name: &str) -> Option<Time> {
    let (time, rest) = name.rsplit(['/', '_']).next()?.split_once('-')?;
    rest.bytes()
        .all(|byte| byte.is_ascii_alphanumeric() || byte == b'-')
        .then_some(())?;
    let time = DateTime::strptime("%Y%m%dT%H%M%S%.fZ", time).ok()?;
    Some(TimeZone::UTC.to_timestamp(time).ok()?.as_microsecond())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_gives_its_time_back() {
        for time in [0, 1, 1_799_000_000_000_000, 1_799_000_000_123_456] {
            assert_eq!(time_of(&format!("index/{}", unique(time))), Some(time));
            assert_eq!(
                time_of(&format!("chunks/ab/abcd_{}", unique(time))),
                Some(time)
            );
            assert!(unique(time) < unique(time + 1) && unique(time).starts_with(&hour(time)));
        }
        assert_eq!(time_of("index/.DS_Store"), None);
        assert_eq!(time_of(&format!("index/{}.bak", unique(5))), None);
    }
}
