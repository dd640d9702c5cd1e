//! Dates and times by patterns such as `yyyy-MM-dd HH:mm`, with the letters that Java gives them, in English; and
//! by the names of formats such as `iso_date_time`.

use std::sync::Arc;

use retrograph_graph::value::Value;
use retrograph_graph::value::temporal::{Date, DateTime, Duration, LocalTime, Zone};

use crate::base::error::{QueryError, RuntimeError};

/// What is known of a point in time.
#[derive(Clone, Debug, Default)]
pub(super) struct Moment {
    pub date: Option<Date>,
    pub time: Option<LocalTime>,
    pub offset_seconds: Option<i32>,
    pub zone: Option<Arc<str>>,
}

const MONTHS: [&str; 12] = [
    "January",
    "February",
    "March",
    "April",
    "May",
    "June",
    "July",
    "August",
    "September",
    "October",
    "November",
    "December",
];
const DAYS: [&str; 7] = [
    "Monday",
    "Tuesday",
    "Wednesday",
    "Thursday",
    "Friday",
    "Saturday",
    "Sunday",
];

/// A time with a fraction if it has one.
const CLOCK: char = '\u{1}';
/// An offset if there is one: `Z` or `+01:00`.
const OFFSET: char = '\u{2}';
/// The name of a zone in brackets if there is one.
const ZONE: char = '\u{3}';
/// An offset as in mails: `GMT` or `+0100`.
const MAIL_OFFSET: char = '\u{4}';

/// The pattern of a named format.
fn named(name: &str) -> Option<&'static str> {
    Some(match name.to_ascii_lowercase().as_str() {
        "basic_date" => "yyyyMMdd",
        "basic_date_time" => "yyyyMMdd'T'HHmmss.SSSXX",
        "basic_date_time_no_millis" => "yyyyMMdd'T'HHmmssXX",
        "basic_iso_date" => "yyyyMMdd",
        "date" | "year_month_day" | "iso_local_date" | "strict_date" => "yyyy-MM-dd",
        "date_hour" => "yyyy-MM-dd'T'HH",
        "date_hour_minute" => "yyyy-MM-dd'T'HH:mm",
        "date_hour_minute_second" => "yyyy-MM-dd'T'HH:mm:ss",
        "date_hour_minute_second_fraction" | "date_hour_minute_second_millis" => {
            "yyyy-MM-dd'T'HH:mm:ss.SSS"
        }
        "date_time" => "yyyy-MM-dd'T'HH:mm:ss.SSSXXX",
        "date_time_no_millis" => "yyyy-MM-dd'T'HH:mm:ssXXX",
        "hour" => "HH",
        "hour_minute" => "HH:mm",
        "hour_minute_second" => "HH:mm:ss",
        "hour_minute_second_fraction" | "hour_minute_second_millis" => "HH:mm:ss.SSS",
        "iso_date" | "iso_offset_date" => "yyyy-MM-dd\u{2}",
        "iso_date_time" | "iso_zoned_date_time" => "yyyy-MM-dd'T'\u{1}\u{2}\u{3}",
        "iso_instant" | "iso_offset_date_time" => "yyyy-MM-dd'T'\u{1}\u{2}",
        "iso_local_date_time" => "yyyy-MM-dd'T'\u{1}",
        "iso_local_time" => "\u{1}",
        "iso_ordinal_date" | "ordinal_date" => "yyyy-DDD",
        "iso_time" | "iso_offset_time" => "\u{1}\u{2}",
        "iso_week_date" => "YYYY-'W'ww-e",
        "rfc_1123_date_time" => "EEE, d MMM yyyy HH:mm:ss \u{4}",
        "time" => "HH:mm:ss.SSSXXX",
        "time_no_millis" => "HH:mm:ssXXX",
        "year" => "yyyy",
        "year_month" => "yyyy-MM",
        _ => return None,
    })
}

/// A letter so many times, or text as it is.
#[derive(Clone, PartialEq, Debug)]
enum Piece {
    Field(char, usize),
    Text(String),
}

/// The pieces of a pattern or a named format.
fn pieces(pattern: &str) -> Result<Vec<Piece>, QueryError> {
    let pattern = named(pattern).unwrap_or(pattern);
    let mut pieces: Vec<Piece> = Vec::new();
    let mut rest = pattern.chars().peekable();
    let push_text = |pieces: &mut Vec<Piece>, character: char| match pieces.last_mut() {
        Some(Piece::Text(text)) => text.push(character),
        _ => pieces.push(Piece::Text(character.to_string())),
    };
    while let Some(character) = rest.next() {
        match character {
            '\'' if rest.peek() == Some(&'\'') => {
                rest.next();
                push_text(&mut pieces, '\'');
            }
            '\'' => loop {
                match rest.next() {
                    Some('\'') if rest.peek() == Some(&'\'') => {
                        rest.next();
                        push_text(&mut pieces, '\'');
                    }
                    Some('\'') => break,
                    Some(quoted) => push_text(&mut pieces, quoted),
                    None => {
                        let message = format!("a quote in the pattern '{pattern}' is not closed");
                        return Err(RuntimeError::argument(message).into());
                    }
                }
            },
            CLOCK | OFFSET | ZONE | MAIL_OFFSET => pieces.push(Piece::Field(character, 1)),
            letter if letter.is_ascii_alphabetic() => {
                let mut count = 1;
                while rest.next_if_eq(&letter).is_some() {
                    count += 1;
                }
                if !"yuYMLdDEecaHhKkmsSnzVZXxOQqwG".contains(letter) {
                    let message = format!(
                        "`{letter}` in the pattern '{pattern}' is no part of a date or time"
                    );
                    return Err(RuntimeError::argument(message).into());
                }
                super::check_digits(count)?;
                pieces.push(Piece::Field(letter, count));
            }
            // What stands in brackets may be missing when a text is read.
            '[' | ']' => {}
            other => push_text(&mut pieces, other),
        }
    }
    Ok(pieces)
}

fn offset_text(seconds: i32, colon: bool, zero: &str) -> String {
    if seconds == 0 && !zero.is_empty() {
        return zero.to_owned();
    }
    let (sign, seconds) = (if seconds < 0 { '-' } else { '+' }, seconds.unsigned_abs());
    let colon = if colon { ":" } else { "" };
    format!(
        "{sign}{:02}{colon}{:02}",
        seconds / 3_600,
        seconds / 60 % 60
    )
}

impl Moment {
    /// What a temporal value says; none for others.
    pub(super) fn of(value: &Value) -> Option<Self> {
        Some(match value {
            Value::Date(date) => Self {
                date: Some(*date),
                ..Self::default()
            },
            Value::LocalTime(time) => Self {
                time: Some(*time),
                ..Self::default()
            },
            Value::Time(time) => Self {
                time: Some(LocalTime {
                    nanosecond_of_day: time.nanosecond_of_day,
                }),
                offset_seconds: Some(time.offset_seconds),
                ..Self::default()
            },
            Value::LocalDateTime(local) => Self {
                date: Some(local.date()),
                time: Some(local.time()),
                ..Self::default()
            },
            Value::DateTime(instant) => Self::at(instant),
            _ => return None,
        })
    }

    pub(super) fn at(instant: &DateTime) -> Self {
        let local = instant.local();
        Self {
            date: Some(local.date()),
            time: Some(local.time()),
            offset_seconds: Some(instant.offset_seconds),
            zone: instant.zone.clone(),
        }
    }

    /// The moment by a pattern or the name of a format.
    pub(super) fn format(&self, pattern: &str) -> Result<String, QueryError> {
        let mut out = String::new();
        for piece in pieces(pattern)? {
            match piece {
                Piece::Text(text) => out.push_str(&text),
                Piece::Field(letter, count) => match self.field(letter, count) {
                    Some(text) => out.push_str(&text),
                    None => {
                        let message = format!("there is no `{letter}` in the value to format");
                        return Err(RuntimeError::argument(message).into());
                    }
                },
            }
        }
        Ok(out)
    }

    fn field(&self, letter: char, count: usize) -> Option<String> {
        let padded = |number: i64| format!("{number:0count$}");
        let name = |names: &[&str], place: i64| {
            let name = names.get(usize::try_from(place - 1).ok()?)?;
            Some(match count {
                4 => (*name).to_owned(),
                5 => name.chars().take(1).collect(),
                _ => name.chars().take(3).collect(),
            })
        };
        let year = |year: i64| match count {
            2 => format!("{:02}", year.rem_euclid(100)),
            _ => padded(year),
        };
        Some(match letter {
            'y' | 'u' => year(self.date?.year()),
            'Y' => year(self.date?.week_year()),
            'M' | 'L' if count > 2 => name(&MONTHS, self.date?.month())?,
            'M' | 'L' => padded(self.date?.month()),
            'd' => padded(self.date?.day()),
            'D' => padded(self.date?.ordinal_day()),
            'E' => name(&DAYS, self.date?.day_of_week())?,
            'e' | 'c' if count > 2 => name(&DAYS, self.date?.day_of_week())?,
            'e' | 'c' => padded(self.date?.day_of_week()),
            'w' => padded(self.date?.week()),
            'Q' | 'q' => padded(self.date?.quarter()),
            'G' => (if self.date?.year() > 0 { "AD" } else { "BC" }).to_owned(),
            'a' => (if self.time?.hour() < 12 { "AM" } else { "PM" }).to_owned(),
            'H' => padded(self.time?.hour()),
            'h' => padded((self.time?.hour() + 11) % 12 + 1),
            'K' => padded(self.time?.hour() % 12),
            'k' => padded((self.time?.hour() + 23) % 24 + 1),
            'm' => padded(self.time?.minute()),
            's' => padded(self.time?.second()),
            'S' => format!("{:09}", self.time?.nanosecond())
                .chars()
                .take(count)
                .collect(),
            'n' => padded(self.time?.nanosecond()),
            CLOCK => {
                let time = self.time?;
                let mut text = format!(
                    "{:02}:{:02}:{:02}",
                    time.hour(),
                    time.minute(),
                    time.second()
                );
                if time.nanosecond() > 0 {
                    let fraction = format!("{:09}", time.nanosecond());
                    text.push('.');
                    text.push_str(fraction.trim_end_matches('0'));
                }
                text
            }
            OFFSET => self
                .offset_seconds
                .map_or_else(String::new, |at| offset_text(at, true, "Z")),
            ZONE => self
                .zone
                .as_ref()
                .map_or_else(String::new, |zone| format!("[{zone}]")),
            MAIL_OFFSET => offset_text(self.offset_seconds?, false, "GMT"),
            'z' | 'V' => match &self.zone {
                Some(zone) => zone.to_string(),
                None if count < 2 => offset_text(self.offset_seconds?, true, "UTC"),
                None => offset_text(self.offset_seconds?, true, "Z"),
            },
            'Z' if count == 5 => offset_text(self.offset_seconds?, true, "Z"),
            'Z' => offset_text(self.offset_seconds?, false, ""),
            'O' => match offset_text(self.offset_seconds?, true, "GMT") {
                zero if zero == "GMT" => zero,
                other => format!("GMT{other}"),
            },
            'X' | 'x' => {
                let zero = if letter == 'X' { "Z" } else { "" };
                let text = offset_text(self.offset_seconds?, count > 2, zero);
                match text.strip_suffix("00") {
                    Some(hours) if count == 1 => hours.to_owned(),
                    _ => text,
                }
            }
            _ => return None,
        })
    }

    /// Reads a text by a pattern or the name of a format. Whether something may stand behind is for the caller.
    pub(super) fn parse(text: &str, pattern: &str, takes_rest: bool) -> Result<Self, QueryError> {
        let pieces = pieces(pattern)?;
        let mut read = Reading::default();
        let rest = read
            .all(text, &pieces)
            .filter(|rest| takes_rest || rest.trim().is_empty());
        let unreadable = || {
            let message = format!("'{text}' cannot be read by the pattern '{pattern}'");
            QueryError::from(RuntimeError::argument(message))
        };
        rest.ok_or_else(unreadable)?;
        read.moment().ok_or_else(unreadable)
    }

    /// The instant, in a zone if the moment has none of its own.
    pub(super) fn instant(&self, zone: &Zone) -> Result<DateTime, QueryError> {
        let refused = |error: retrograph_graph::value::temporal::TemporalError| {
            QueryError::from(RuntimeError::argument(error.to_string()))
        };
        let date = self
            .date
            .map_or_else(|| Date::from_epoch_day(0), Ok)
            .map_err(refused)?;
        let local = date.at(self.time.unwrap_or(LocalTime {
            nanosecond_of_day: 0,
        }));
        let zone = match (&self.zone, self.offset_seconds) {
            (Some(name), _) => Zone::named(name).map_err(refused)?,
            (None, Some(offset)) => Zone::Offset(offset),
            (None, None) => zone.clone(),
        };
        DateTime::from_local(local, &zone, self.offset_seconds).map_err(refused)
    }
}

/// The fields that were read.
#[derive(Default)]
struct Reading {
    year: Option<i64>,
    month: Option<i64>,
    day: Option<i64>,
    ordinal_day: Option<i64>,
    hour: Option<i64>,
    is_afternoon: Option<bool>,
    minute: Option<i64>,
    second: Option<i64>,
    nanosecond: Option<i64>,
    offset_seconds: Option<i32>,
    zone: Option<Arc<str>>,
}

impl Reading {
    /// Reads all pieces and gives what is left.
    fn all<'t>(&mut self, mut text: &'t str, pieces: &[Piece]) -> Option<&'t str> {
        for (place, piece) in pieces.iter().enumerate() {
            text = match piece {
                Piece::Text(expected) => text.strip_prefix(expected.as_str())?,
                Piece::Field(letter, count) => {
                    // Digits without anything between them are told apart by their number.
                    let is_tight = matches!(pieces.get(place + 1), Some(Piece::Field(next, _)) if "yuYMdDHhKkmsSn".contains(*next));
                    self.one(text, *letter, *count, is_tight)?
                }
            };
        }
        Some(text)
    }

    fn one<'t>(
        &mut self,
        text: &'t str,
        letter: char,
        count: usize,
        is_tight: bool,
    ) -> Option<&'t str> {
        let number = |text: &'t str| -> Option<(i64, &'t str)> {
            let most = if is_tight { count } else { usize::MAX };
            let digits = text
                .bytes()
                .take(most)
                .take_while(u8::is_ascii_digit)
                .count();
            let (digits, rest) = text.split_at(digits);
            Some((digits.parse().ok()?, rest))
        };
        let name = |names: &[&str]| -> Option<(i64, &'t str)> {
            (1..).zip(names).find_map(|(place, name)| {
                let is_here = |length: usize| {
                    text.get(..length)
                        .is_some_and(|text| text.eq_ignore_ascii_case(&name[..length]))
                };
                let length = [name.len(), 3]
                    .into_iter()
                    .find(|length| is_here(*length))?;
                Some((place, &text[length..]))
            })
        };
        let slot = match letter {
            'y' | 'u' | 'Y' => {
                let (year, rest) = number(text)?;
                let is_short = count == 2 && text.len() - rest.len() == 2;
                self.year = Some(if is_short { 2000 + year } else { year });
                return Some(rest);
            }
            'M' | 'L' if count > 2 => {
                let (month, rest) = name(&MONTHS)?;
                self.month = Some(month);
                return Some(rest);
            }
            'E' => return Some(name(&DAYS)?.1),
            'a' => {
                let is_afternoon = text.get(..2)?.eq_ignore_ascii_case("pm");
                if !is_afternoon && !text.get(..2)?.eq_ignore_ascii_case("am") {
                    return None;
                }
                self.is_afternoon = Some(is_afternoon);
                return Some(&text[2..]);
            }
            'S' => {
                let digits = text.bytes().take_while(u8::is_ascii_digit).count().min(9);
                let (digits, rest) = text.split_at(digits);
                let fraction: i64 = format!("{digits:0<9}").parse().ok()?;
                self.nanosecond = Some(fraction);
                return Some(rest);
            }
            CLOCK => {
                let end = text.find(|c: char| !c.is_ascii_digit() && c != ':' && c != '.');
                let (clock, rest) = text.split_at(end.unwrap_or(text.len()));
                let time = LocalTime::parse(clock).ok()?;
                self.hour = Some(time.hour());
                self.minute = Some(time.minute());
                self.second = Some(time.second());
                self.nanosecond = Some(time.nanosecond());
                return Some(rest);
            }
            OFFSET | MAIL_OFFSET | 'Z' | 'X' | 'x' | 'O' => {
                return self.offset(text, letter == OFFSET);
            }
            ZONE => {
                let Some(rest) = text.strip_prefix('[') else {
                    return Some(text);
                };
                let (zone, rest) = rest.split_once(']')?;
                self.zone = Some(zone.into());
                return Some(rest);
            }
            'z' | 'V' => {
                let is_part = |c: char| c.is_ascii_alphanumeric() || "/_+-:".contains(c);
                let end = text.find(|c: char| !is_part(c)).unwrap_or(text.len());
                let (zone, rest) = text.split_at(end);
                match self.offset(zone, false) {
                    Some("") => {}
                    _ => self.zone = Some(Zone::named(zone).ok()?.name()?.clone()),
                }
                return Some(rest);
            }
            'M' | 'L' => &mut self.month,
            'd' => &mut self.day,
            'D' => &mut self.ordinal_day,
            'H' | 'h' | 'K' | 'k' => &mut self.hour,
            'm' => &mut self.minute,
            's' => &mut self.second,
            'n' => &mut self.nanosecond,
            _ => return None,
        };
        let (found, rest) = number(text)?;
        *slot = Some(match letter {
            'h' => found % 12,
            'k' => found % 24,
            _ => found,
        });
        Some(rest)
    }

    fn offset<'t>(&mut self, text: &'t str, may_miss: bool) -> Option<&'t str> {
        for zero in ["Z", "GMT", "UTC"] {
            if let Some(rest) = text.strip_prefix(zero) {
                self.offset_seconds = Some(0);
                if zero == "Z" || !rest.starts_with(['+', '-']) {
                    return Some(rest);
                }
                return self.offset(rest, false);
            }
        }
        let end = text.find(|c: char| !c.is_ascii_digit() && !"+-:".contains(c));
        let (offset, rest) = text.split_at(end.unwrap_or(text.len()));
        match Zone::parse(offset) {
            Ok(Zone::Offset(seconds)) => {
                self.offset_seconds = Some(seconds);
                Some(rest)
            }
            _ if may_miss => Some(text),
            _ => None,
        }
    }

    fn moment(self) -> Option<Moment> {
        let has_date = self.year.is_some() || self.month.is_some() || self.day.is_some();
        let year = self.year.unwrap_or(1970);
        let date = match self.ordinal_day {
            Some(day) => {
                let first = Date::from_ymd(year, 1, 1).ok()?;
                Some(Date::from_epoch_day(first.epoch_day + day - 1).ok()?)
            }
            None if has_date => {
                Some(Date::from_ymd(year, self.month.unwrap_or(1), self.day.unwrap_or(1)).ok()?)
            }
            None => None,
        };
        let hour = match self.is_afternoon {
            Some(true) => self.hour.map(|hour| hour % 12 + 12),
            Some(false) => self.hour.map(|hour| hour % 12),
            None => self.hour,
        };
        let time = match hour.or(self.minute).or(self.second) {
            Some(_) => {
                let part = |part: Option<i64>| part.unwrap_or(0);
                let (minute, second) = (part(self.minute), part(self.second));
                Some(LocalTime::from_hms(part(hour), minute, second, part(self.nanosecond)).ok()?)
            }
            None => None,
        };
        Some(Moment {
            date,
            time,
            offset_seconds: self.offset_seconds,
            zone: self.zone,
        })
    }
}

/// A duration by a pattern: `d` days, `H` hours, `m` minutes, `s` seconds, `S` fractions; `y` and `M` too.
pub(super) fn format_duration(duration: &Duration, pattern: &str) -> Result<String, QueryError> {
    let mut out = String::new();
    for piece in pieces(pattern)? {
        let (letter, count) = match piece {
            Piece::Text(text) => {
                out.push_str(&text);
                continue;
            }
            Piece::Field(letter, count) => (letter, count),
        };
        let number = match letter {
            'y' | 'u' => duration.months / 12,
            'M' => duration.months % 12,
            'd' => duration.days,
            'H' | 'h' => duration.seconds / 3_600,
            'm' => duration.seconds / 60 % 60,
            's' => duration.seconds % 60,
            'S' => {
                let fraction = format!("{:09}", duration.nanoseconds);
                out.extend(fraction.chars().take(count));
                continue;
            }
            _ => {
                let message = format!("a duration has no `{letter}`");
                return Err(RuntimeError::argument(message).into());
            }
        };
        out.push_str(&format!("{number:0count$}"));
    }
    Ok(out)
}
