//! Canonical text of temporal values: ISO 8601, extended form, no more parts than needed.
//!
//! Seconds are left out if they and the fraction are zero; fractions have no trailing zeros. Years
//! have four digits at least, and a sign beyond that. What is printed here parses to an equal value.

use std::fmt::{Display, Error, Formatter, Result, Write};

use super::calendar::NANOSECONDS_PER_SECOND;
use super::{Date, DateTime, Duration, LocalDateTime, LocalTime, Time};
use crate::value::Value;

/// Room for a datetime with nanoseconds and an offset.
const TEXT_BYTES: usize = 40;

/// Writes a text with the two digits of some numbers at their places. Padding each number takes several times as long.
fn pairs<const BYTES: usize, const NUMBERS: usize>(
    mut text: [u8; BYTES],
    numbers: [(usize, i64); NUMBERS],
    f: &mut Formatter<'_>,
) -> Result {
    for (at, number) in numbers {
        [text[at], text[at + 1]] = [number / 10, number % 10].map(|digit| b'0' + digit as u8);
    }
    f.write_str(str::from_utf8(&text).map_err(|_| Error)?)
}

impl Display for Date {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let ymd = self.ymd();
        match ymd.year {
            0..=9999 => pairs(*b"0000", [(0, ymd.year / 100), (2, ymd.year % 100)], f)?,
            10_000.. => write!(f, "+{}", ymd.year)?,
            _ => write!(f, "-{:04}", ymd.year.unsigned_abs())?,
        }
        pairs(*b"-00-00", [(1, ymd.month), (4, ymd.day)], f)
    }
}

impl Display for LocalTime {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        pairs(*b"00:00", [(0, self.hour()), (3, self.minute())], f)?;
        if self.second() != 0 || self.nanosecond() != 0 {
            pairs(*b":00", [(1, self.second())], f)?;
        }
        fraction(self.nanosecond(), f)
    }
}

/// The text of a time or a datetime with its seconds, also if they are zero.
#[must_use]
pub fn with_seconds(value: &Value) -> String {
    let time = match value {
        Value::LocalTime(time) => *time,
        Value::Time(time) => LocalTime {
            nanosecond_of_day: time.nanosecond_of_day,
        },
        Value::LocalDateTime(local) => local.time(),
        Value::DateTime(instant) => instant.local().time(),
        _ => return value.to_string(),
    };
    let mut text = String::with_capacity(TEXT_BYTES);
    // A string takes all that is written.
    let _ = write!(text, "{value}");
    if time.second() == 0 && time.nanosecond() == 0 {
        let minutes = text.find(':').map_or(text.len(), |colon| colon + 3);
        text.insert_str(minutes, ":00");
    }
    text
}

impl Display for Time {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        LocalTime {
            nanosecond_of_day: self.nanosecond_of_day,
        }
        .fmt(f)?;
        Offset(self.offset_seconds).fmt(f)
    }
}

impl Display for LocalDateTime {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "{}T{}", self.date(), self.time())
    }
}

impl Display for DateTime {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "{}{}", self.local(), Offset(self.offset_seconds))?;
        match &self.zone {
            Some(zone) => write!(f, "[{zone}]"),
            None => Ok(()),
        }
    }
}

impl Display for Duration {
    /// `PnYnMnDTnHnMnS`; every part has its own sign, parts that are zero are left out.
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        f.write_str("P")?;
        let part = |n: i64, unit: char, f: &mut Formatter<'_>| match n {
            0 => Ok(()),
            n => write!(f, "{n}{unit}"),
        };
        part(self.months / 12, 'Y', f)?;
        part(self.months % 12, 'M', f)?;
        part(self.days, 'D', f)?;
        let total = self.second_nanoseconds();
        if total == 0 {
            return if self.months == 0 && self.days == 0 {
                f.write_str("T0S")
            } else {
                Ok(())
            };
        }
        f.write_str("T")?;
        // The sign of seconds and fraction is one: -0.4 s is stored as -1 s + 0.6 s.
        let sign = if total < 0 { "-" } else { "" };
        let total = total.unsigned_abs();
        let second = u128::from(NANOSECONDS_PER_SECOND.cast_unsigned());
        let (seconds, nanoseconds) = (total / second, (total % second) as i64);
        let (hours, minutes, seconds) = (seconds / 3_600, seconds / 60 % 60, seconds % 60);
        if hours != 0 {
            write!(f, "{sign}{hours}H")?;
        }
        if minutes != 0 {
            write!(f, "{sign}{minutes}M")?;
        }
        if seconds != 0 || nanoseconds != 0 {
            write!(f, "{sign}{seconds}")?;
            fraction(nanoseconds, f)?;
            f.write_str("S")?;
        }
        Ok(())
    }
}

/// An offset from UTC: `Z`, `+01:00`, `-02:05:07`.
pub(super) struct Offset(pub i32);

impl Display for Offset {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        if self.0 == 0 {
            return f.write_str("Z");
        }
        let sign = if self.0 < 0 { '-' } else { '+' };
        let seconds = self.0.unsigned_abs();
        write!(f, "{sign}{:02}:{:02}", seconds / 3_600, seconds / 60 % 60)?;
        match seconds % 60 {
            0 => Ok(()),
            rest => write!(f, ":{rest:02}"),
        }
    }
}

fn fraction(nanoseconds: i64, f: &mut Formatter<'_>) -> Result {
    if nanoseconds == 0 {
        return Ok(());
    }
    let (mut digits, mut width) = (nanoseconds, 9);
    while digits % 10 == 0 {
        digits /= 10;
        width -= 1;
    }
    write!(f, ".{digits:0width$}")
}
