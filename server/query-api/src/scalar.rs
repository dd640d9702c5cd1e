//! The texts of temporal values and points: ISO 8601, and well-known text with an SRID.

use retrograph_bolt::value::Structure;
use retrograph_graph::value::Value;
use retrograph_graph::value::temporal::{
    Date, DateTime, Duration, LocalDateTime, LocalTime, TemporalError, Time, Zone, with_seconds,
};

use crate::values::float_text;

/// The type name and the text of a temporal value or a point. Other structures have none.
pub(crate) fn text_of(structure: &Structure) -> Option<(&'static str, String)> {
    let (name, value) = match *structure {
        Structure::Date { days } => ("Date", Value::Date(Date { epoch_day: days })),
        Structure::LocalTime { nanoseconds } => {
            let nanosecond_of_day = nanoseconds.try_into().ok()?;
            (
                "LocalTime",
                Value::LocalTime(LocalTime { nanosecond_of_day }),
            )
        }
        Structure::Time {
            nanoseconds,
            offset_seconds,
        } => {
            let time = Time {
                nanosecond_of_day: nanoseconds.try_into().ok()?,
                offset_seconds: offset_seconds.try_into().ok()?,
            };
            ("Time", Value::Time(time))
        }
        Structure::LocalDateTime {
            seconds,
            nanoseconds,
        } => {
            let local = LocalDateTime {
                epoch_second: seconds,
                nanosecond: nanoseconds.try_into().ok()?,
            };
            ("LocalDateTime", Value::LocalDateTime(local))
        }
        Structure::DateTime {
            seconds,
            nanoseconds,
            offset_seconds,
        } => {
            let zone = Zone::Offset(offset_seconds.try_into().ok()?);
            ("OffsetDateTime", instant(seconds, nanoseconds, &zone)?)
        }
        Structure::DateTimeZoneId {
            seconds,
            nanoseconds,
            ref zone,
        } => {
            let zone = Zone::named(zone).ok()?;
            ("ZonedDateTime", instant(seconds, nanoseconds, &zone)?)
        }
        Structure::Duration {
            months,
            days,
            seconds,
            nanoseconds,
        } => {
            let duration = Duration {
                months,
                days,
                seconds,
                nanoseconds: nanoseconds.try_into().ok()?,
            };
            ("Duration", Value::Duration(duration.into()))
        }
        Structure::Point2D { srid, x, y } => {
            let [x, y] = [x, y].map(float_text);
            return Some(("Point", format!("SRID={srid};POINT ({x} {y})")));
        }
        Structure::Point3D { srid, x, y, z } => {
            let [x, y, z] = [x, y, z].map(float_text);
            return Some(("Point", format!("SRID={srid};POINT Z ({x} {y} {z})")));
        }
        _ => return None,
    };
    Some((name, without_trailing_zeros(with_seconds(&value))))
}

/// Shortens the fraction of a second, if there is one.
fn without_trailing_zeros(mut text: String) -> String {
    if let Some(point) = text.find('.') {
        let digits = text[point + 1..].bytes().take_while(u8::is_ascii_digit);
        let end = point + 1 + digits.count();
        text.replace_range(text[..end].trim_end_matches('0').len()..end, "");
    }
    text
}

fn instant(seconds: i64, nanoseconds: i64, zone: &Zone) -> Option<Value> {
    let instant = DateTime::from_instant(seconds, nanoseconds.try_into().ok()?, zone);
    Some(Value::DateTime(instant.into()))
}

/// Reads the text of a temporal value or a point with the given type name.
pub(crate) fn parse(name: &str, text: &str) -> Result<Structure, String> {
    let wrong = |error: TemporalError| error.to_string();
    // The parsers of the language would assume UTC.
    let has_offset = |time: &str| time.contains(['Z', '+', '-']);
    let missing = match name {
        "Time" if !has_offset(text) => Some("an offset"),
        "OffsetDateTime"
            if !text
                .split_once('T')
                .is_some_and(|(_, time)| has_offset(time)) =>
        {
            Some("an offset")
        }
        "ZonedDateTime" if !text.ends_with(']') => Some("a zone in brackets"),
        _ => None,
    };
    if let Some(missing) = missing {
        return Err(format!("a value of the type {name} needs {missing}"));
    }
    Ok(match name {
        "Date" => Structure::Date {
            days: Date::parse(text).map_err(wrong)?.epoch_day,
        },
        "LocalTime" => {
            let time = LocalTime::parse(text).map_err(wrong)?;
            let nanoseconds = time.nanosecond_of_day.cast_signed();
            Structure::LocalTime { nanoseconds }
        }
        "Time" => {
            let time = Time::parse(text).map_err(wrong)?;
            Structure::Time {
                nanoseconds: time.nanosecond_of_day.cast_signed(),
                offset_seconds: time.offset_seconds.into(),
            }
        }
        "LocalDateTime" => {
            let local = LocalDateTime::parse(text).map_err(wrong)?;
            Structure::LocalDateTime {
                seconds: local.epoch_second,
                nanoseconds: local.nanosecond.into(),
            }
        }
        "OffsetDateTime" | "ZonedDateTime" => {
            let instant = DateTime::parse(text).map_err(wrong)?;
            let (seconds, nanoseconds) = (instant.epoch_second, instant.nanosecond.into());
            match instant.zone {
                Some(zone) => Structure::DateTimeZoneId {
                    seconds,
                    nanoseconds,
                    zone: zone.to_string(),
                },
                None => Structure::DateTime {
                    seconds,
                    nanoseconds,
                    offset_seconds: instant.offset_seconds.into(),
                },
            }
        }
        "Duration" => {
            let duration = Duration::parse(text).map_err(wrong)?;
            Structure::Duration {
                months: duration.months,
                days: duration.days,
                seconds: duration.seconds,
                nanoseconds: duration.nanoseconds.into(),
            }
        }
        "Point" => point(text).ok_or("expected a point such as `SRID=7203;POINT (1.5 2.0)`")?,
        _ => return Err(format!("a parameter cannot have the type `{name:.80}`")),
    })
}

fn point(text: &str) -> Option<Structure> {
    let (srid, shape) = text.trim().strip_prefix("SRID=")?.split_once(';')?;
    let srid = srid.trim().parse().ok()?;
    let (kind, coordinates) = shape.strip_suffix(')')?.split_once('(')?;
    let coordinates = coordinates.split_whitespace().map(|text| text.parse().ok());
    let coordinates: Vec<f64> = coordinates.collect::<Option<_>>()?;
    match (kind.trim(), &coordinates[..]) {
        ("POINT", &[x, y]) => Some(Structure::Point2D { srid, x, y }),
        ("POINT" | "POINT Z", &[x, y, z]) => Some(Structure::Point3D { srid, x, y, z }),
        _ => None,
    }
}
