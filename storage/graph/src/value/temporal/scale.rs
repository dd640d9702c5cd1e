//! Dates and datetimes as plain numbers, where all are of one type and zone.

use super::calendar::{NANOSECONDS_PER_SECOND, SECONDS_PER_DAY};
use super::component::{of_date, of_time};
use super::{Date, DateTime, Duration, LocalDateTime, NANOSECONDS_PER_DAY, Zone};
use crate::value::Value;

/// What numbers stand for. Values are in the order of their numbers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Scale {
    /// Dates, in days since 1970.
    Days,
    /// Local datetimes, in nanoseconds since 1970.
    Local,
    /// Datetimes that are shown in a zone, likewise.
    Zoned(Zone),
}

impl Scale {
    /// That of a value, if it has one.
    #[must_use]
    pub fn of(value: &Value) -> Option<Self> {
        match value {
            Value::Date(_) => Some(Self::Days),
            Value::LocalDateTime(_) => Some(Self::Local),
            Value::DateTime(time) => time.zone().ok().map(Self::Zoned),
            _ => None,
        }
    }

    /// Where a value lies, in whichever zone it is shown. None if it is of another type, or too far from 1970.
    #[inline]
    #[must_use]
    pub fn position(&self, value: &Value) -> Option<i64> {
        let (second, nanosecond) = match (self, value) {
            (Self::Days, Value::Date(date)) => return Some(date.epoch_day),
            (Self::Local, Value::LocalDateTime(time)) => (time.epoch_second, time.nanosecond),
            (Self::Zoned(_), Value::DateTime(time)) => (time.epoch_second, time.nanosecond),
            _ => return None,
        };
        second
            .checked_mul(NANOSECONDS_PER_SECOND)?
            .checked_add(nanosecond.into())
    }

    /// The number that stands for a value, if one does. The offset of a stored one may follow rules that have changed since.
    #[inline]
    #[must_use]
    pub fn number(&self, value: &Value) -> Option<i64> {
        self.position(value).filter(|_| match (self, value) {
            (Self::Zoned(zone), Value::DateTime(time)) => {
                zone.name() == time.zone.as_ref()
                    && zone.offset_at(time.epoch_second) == time.offset_seconds
            }
            _ => true,
        })
    }

    /// The value of a number.
    #[inline]
    #[must_use]
    pub fn value(&self, number: i64) -> Value {
        match (self, split(number)) {
            (Self::Days, _) => Value::Date(Date { epoch_day: number }),
            (Self::Local, time) => Value::LocalDateTime(time),
            (Self::Zoned(zone), time) => {
                DateTime::from_instant(time.epoch_second, time.nanosecond, zone).into()
            }
        }
    }

    /// What calendar and clock show at a number.
    #[inline]
    #[must_use]
    pub fn local(&self, number: i64) -> LocalDateTime {
        match (self, split(number)) {
            (Self::Days, _) => Date { epoch_day: number }.at_midnight(),
            (Self::Local, time) => time,
            (Self::Zoned(zone), time) => LocalDateTime {
                epoch_second: time.epoch_second + i64::from(zone.offset_at(time.epoch_second)),
                ..time
            },
        }
    }

    /// A [component](super::component) of each of some numbers; none if they lack it, or it is one of the zone.
    #[must_use]
    pub fn components(&self, name: &str, numbers: &[i64]) -> Option<Vec<i64>> {
        let locals = numbers.iter().map(|number| self.local(*number));
        let units = |unit| {
            numbers
                .iter()
                .map(|number| number.div_euclid(unit))
                .collect()
        };
        Some(match (self, name, of_date(name), of_time(name)) {
            (_, _, Some(part), _) => locals.map(|local| part(local.date())).collect(),
            (Self::Local | Self::Zoned(_), _, _, Some(part)) => {
                locals.map(|local| part(local.time())).collect()
            }
            (Self::Zoned(_), "epochSeconds", ..) => units(NANOSECONDS_PER_SECOND),
            (Self::Zoned(_), "epochMillis", ..) => units(NANOSECONDS_PER_SECOND / 1_000),
            _ => return None,
        })
    }

    /// The [sum](super::add) of each of some numbers and a duration; none if its length depends on the date, or a sum is far away.
    #[must_use]
    pub fn sums(&self, numbers: &[i64], duration: &Duration) -> Option<Vec<i64>> {
        let days = i128::from(i32::try_from(duration.days).ok()?);
        let (step, far) = match self {
            _ if duration.months != 0 => return None,
            Self::Zoned(Zone::Named(..)) if days != 0 => return None,
            Self::Days => (
                days + i128::from(duration.seconds / SECONDS_PER_DAY),
                1 << 32,
            ),
            _ => (
                days * i128::from(NANOSECONDS_PER_DAY) + duration.second_nanoseconds(),
                1 << 62,
            ),
        };
        let (step, is_near) = (i64::try_from(step).ok()?, |number: &i64| {
            number.unsigned_abs() < far
        });
        (is_near(&step) && numbers.iter().all(is_near))
            .then(|| numbers.iter().map(|number| number + step).collect())
    }
}

const fn split(nanoseconds: i64) -> LocalDateTime {
    LocalDateTime {
        epoch_second: nanoseconds.div_euclid(NANOSECONDS_PER_SECOND),
        nanosecond: nanoseconds.rem_euclid(NANOSECONDS_PER_SECOND) as u32,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_has_a_number_only_if_it_comes_back_as_it_was() {
        let berlin = Zone::named("Europe/Berlin").unwrap();
        let scales = [
            Scale::Days,
            Scale::Local,
            Scale::Zoned(Zone::Offset(3_600)),
            Scale::Zoned(berlin.clone()),
        ];
        for scale in &scales {
            for number in [0, -1, 1_690_000_000_000_000_005, -9_000_000_000_000_000_001] {
                let value = scale.value(number);
                assert_eq!(Scale::of(&value).as_ref(), Some(scale));
                for other in &scales {
                    assert_eq!(other.number(&value), (other == scale).then_some(number));
                }
            }
        }
        let by_other_rules = DateTime {
            offset_seconds: 0,
            ..DateTime::from_instant(0, 0, &berlin)
        };
        for time in [by_other_rules, DateTime::from_instant(1 << 40, 0, &berlin)] {
            assert_eq!(scales[3].number(&time.into()), None);
        }
    }
}
