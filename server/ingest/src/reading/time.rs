//! Dates and times: ISO 8601, and the forms that databases, spreadsheets and people write instead.

use std::cell::Cell;
use std::sync::Arc;

use retrograph_graph::value::temporal::{Date, DateTime, LocalDateTime, LocalTime, Time, Zone};

use super::Unreadable;
use super::pattern::Pattern;

const SECONDS_PER_DAY: i64 = 86_400;
const NANOSECONDS_PER_SECOND: u64 = 1_000_000_000;

/// What a column says about its dates and times.
#[derive(Clone, Debug, Default)]
pub(crate) struct Custom {
    /// The zone of those that name none; UTC if absent.
    pub(crate) zone: Option<Zone>,
    /// How dates are written.
    pub(crate) format: Option<Arc<Pattern>>,
    /// Whether the dates of the column have had the day before the month, once one has shown its order.
    pub(crate) is_day_first: Cell<Option<bool>>,
}

/// A time of day as written.
#[derive(Clone, Debug)]
pub(crate) struct Clock {
    pub(crate) nanosecond_of_day: u64,
    /// Its zone, and the offset if there are both.
    pub(crate) zone: Option<(Zone, Option<i32>)>,
}

/// A date; one with a time of day only if that is midnight.
pub(crate) fn date(text: &str, custom: &Custom) -> Result<Date, Unreadable> {
    if custom.format.is_none()
        && let Ok(date) = Date::parse(text)
    {
        return Ok(date);
    }
    match moment(text, custom)? {
        (_, Some(clock)) if clock.nanosecond_of_day != 0 => Err(Some(
            "it has a time of day; give it the type localdatetime or datetime".to_owned(),
        )),
        (date, _) => Ok(date),
    }
}

/// A time of day without offset.
pub(crate) fn local_time(text: &str) -> Result<LocalTime, Unreadable> {
    if let Ok(time) = LocalTime::parse(text) {
        return Ok(time);
    }
    let clock = clock(text)?;
    match clock.zone {
        None => Ok(LocalTime {
            nanosecond_of_day: clock.nanosecond_of_day,
        }),
        Some(_) => Err(Some("it has an offset; give it the type time".to_owned())),
    }
}

/// A time of day with an offset.
pub(crate) fn time(text: &str, custom: &Custom) -> Result<Time, Unreadable> {
    if let Ok(time) = LocalTime::parse(text) {
        return Ok(Time {
            nanosecond_of_day: time.nanosecond_of_day,
            offset_seconds: custom.zone.as_ref().map_or(0, standard_offset),
        });
    }
    if let Ok(time) = Time::parse(text) {
        return Ok(time);
    }
    let clock = clock(text)?;
    let offset_seconds = match clock.zone {
        None => custom.zone.as_ref().map_or(0, standard_offset),
        Some((Zone::Offset(offset), _)) => offset,
        Some((Zone::Named(..), _)) => {
            return Err(Some(
                "a zone has an offset only together with a date; write the offset".to_owned(),
            ));
        }
    };
    Ok(Time {
        nanosecond_of_day: clock.nanosecond_of_day,
        offset_seconds,
    })
}

/// A date and time without zone.
pub(crate) fn local_date_time(text: &str, custom: &Custom) -> Result<LocalDateTime, Unreadable> {
    if custom.format.is_none()
        && let Ok(value) = LocalDateTime::parse(text)
    {
        return Ok(value);
    }
    match moment(text, custom)? {
        (_, Some(Clock { zone: Some(_), .. })) => Err(Some(
            "it names a zone or an offset; give it the type datetime".to_owned(),
        )),
        (date, clock) => Ok(at(date, clock.map_or(0, |clock| clock.nanosecond_of_day))),
    }
}

/// An instant with its zone.
pub(crate) fn date_time(text: &str, custom: &Custom) -> Result<DateTime, Unreadable> {
    let default = custom.zone.as_ref().unwrap_or(&Zone::UTC);
    let in_zone = |local, zone: &Zone, offset| {
        let value = DateTime::from_local(local, zone, offset);
        value.map_err(|error| Some(error.to_string()))
    };
    if custom.format.is_none() {
        if custom.zone.is_some()
            && let Ok(local) = LocalDateTime::parse(text)
        {
            return in_zone(local, default, None);
        }
        if let Ok(value) = DateTime::parse(text) {
            return Ok(value);
        }
    }
    let (date, clock) = moment(text, custom)?;
    let local = at(
        date,
        clock.as_ref().map_or(0, |clock| clock.nanosecond_of_day),
    );
    let Some((zone, offset)) = clock.and_then(|clock| clock.zone) else {
        return in_zone(local, default, None);
    };
    let value = in_zone(local, &zone, offset)?;
    match offset {
        Some(offset) if offset != value.offset_seconds => {
            Err(Some("its zone has another offset then".to_owned()))
        }
        _ => Ok(value),
    }
}

/// Microseconds since the Unix epoch.
pub(crate) fn microseconds(time: &DateTime) -> Option<i64> {
    time.epoch_second
        .checked_mul(1_000_000)?
        .checked_add(i64::from(time.nanosecond / 1_000))
}

fn at(date: Date, nanosecond_of_day: u64) -> LocalDateTime {
    let second = (nanosecond_of_day / NANOSECONDS_PER_SECOND).cast_signed();
    LocalDateTime {
        epoch_second: date.epoch_day * SECONDS_PER_DAY + second,
        nanosecond: (nanosecond_of_day % NANOSECONDS_PER_SECOND) as u32,
    }
}

/// The offset of a zone without daylight saving time.
fn standard_offset(zone: &Zone) -> i32 {
    let at_month = |month| {
        let date = Date::from_ymd(2024, month, 1).ok()?;
        let there = DateTime::from_local(at(date, 0), zone, None).ok()?;
        Some(there.offset_seconds)
    };
    [1, 7].into_iter().filter_map(at_month).min().unwrap_or(0)
}

/// A date, and the time of day behind it if there is one.
fn moment(text: &str, custom: &Custom) -> Result<(Date, Option<Clock>), Unreadable> {
    let (date, known, rest) = match &custom.format {
        Some(format) => match format.read(text) {
            Some(read) => read?,
            // What begins with the year can be taken for nothing else.
            None if text
                .split(['-', '/'])
                .next()
                .is_some_and(|year| year.len() == 4) =>
            {
                let (date, rest) = calendar(text, custom)?;
                (date, None, rest)
            }
            None => return Err(Some(format!("dates are of the form {format}, it was said"))),
        },
        None => {
            let (date, rest) = calendar(text, custom)?;
            (date, None, rest)
        }
    };
    let rest = rest.trim_start_matches([',', ' ', '\t']);
    let rest = rest.strip_prefix(['T', 't']).unwrap_or(rest);
    match (known, rest.is_empty()) {
        (known, true) => Ok((date, known)),
        (None, false) => Ok((date, Some(clock(rest)?))),
        (Some(_), false) => Err(None),
    }
}

/// What is left of a text that is being read.
pub(super) struct Scan<'t>(pub(super) &'t str);

impl<'t> Scan<'t> {
    /// The digits that follow, but no more than so many.
    pub(super) fn digits(&mut self, count_max: usize) -> Option<&'t str> {
        let digits = self.0.bytes().take_while(u8::is_ascii_digit);
        self.take(digits.take(count_max).count())
    }

    fn letters(&mut self) -> Option<&'t str> {
        self.take(self.0.bytes().take_while(u8::is_ascii_alphabetic).count())
    }

    fn take(&mut self, count: usize) -> Option<&'t str> {
        let (taken, rest) = self.0.split_at_checked(count)?;
        self.0 = rest;
        (count > 0).then_some(taken)
    }

    /// The first of these characters, if it follows.
    pub(super) fn eat(&mut self, characters: &[char]) -> Option<char> {
        let first = self.0.chars().next().filter(|c| characters.contains(c))?;
        self.0 = &self.0[first.len_utf8()..];
        Some(first)
    }

    /// A month by its English name or the first three letters of it.
    pub(super) fn month(&mut self) -> Option<i64> {
        const MONTHS: [&str; 12] = [
            "january",
            "february",
            "march",
            "april",
            "may",
            "june",
            "july",
            "august",
            "september",
            "october",
            "november",
            "december",
        ];
        let before = self.0;
        let name = self.letters()?.to_ascii_lowercase();
        let is_short =
            |month: &&str| name == month[..3] || (name == "sept" && **month == *"september");
        let found = MONTHS
            .iter()
            .position(|month| *month == name || is_short(month));
        if found.is_none() {
            self.0 = before;
        }
        found.map(|place| place as i64 + 1)
    }
}

/// A date whose parts can be told from each other, and what follows it.
fn calendar<'t>(text: &'t str, custom: &Custom) -> Result<(Date, &'t str), Unreadable> {
    let mut scan = Scan(text);
    let number = |digits: &str| digits.parse::<i64>().map_err(|_| None);
    let year = |digits: Option<&str>| match digits {
        Some(digits) if digits.len() == 4 => number(digits),
        Some(digits) if digits.len() == 2 => Err(Some(
            "its year has two digits; say how dates are written, such as --date-format dd.MM.yy"
                .to_owned(),
        )),
        _ => Err(None),
    };
    let made = |year, month, day, rest| match Date::from_ymd(year, month, day) {
        Ok(date) => Ok((date, rest)),
        Err(error) => Err(Some(error.to_string())),
    };
    let between = |scan: &mut Scan<'_>| while scan.eat(&[' ', ',', '-', '.', '/']).is_some() {};

    let Some(first) = scan.digits(4) else {
        // Mar 25, 2015
        let month = scan.month().ok_or(None)?;
        between(&mut scan);
        let day = number(scan.digits(2).ok_or(None)?)?;
        between(&mut scan);
        let year = year(scan.digits(4))?;
        return made(year, month, day, scan.0);
    };
    let separator = scan.eat(&['-', '/', '.', ' ']).ok_or(None)?;
    if let Some(month) = scan.month() {
        // 25 March 2015, 25-Mar-2015
        between(&mut scan);
        let year = year(scan.digits(4))?;
        return made(year, month, number(first)?, scan.0);
    }
    let second = scan.digits(2).ok_or(None)?;
    scan.eat(&[separator]).filter(|&c| c != ' ').ok_or(None)?;
    let third = scan.digits(4).ok_or(None)?;
    if first.len() == 4 && third.len() <= 2 {
        return made(number(first)?, number(second)?, number(third)?, scan.0);
    }
    if first.len() > 2 {
        return Err(None);
    }
    let year = year(Some(third))?;
    let (first, second) = (number(first)?, number(second)?);
    match (first > 12, second > 12) {
        (is_day_first, is_month_first) if is_day_first != is_month_first => {
            let (month, day) = if is_day_first {
                (second, first)
            } else {
                (first, second)
            };
            let date = made(year, month, day, scan.0)?;
            if custom.is_day_first.get() == Some(is_month_first) {
                return Err(Some(
                    "earlier rows have day and month in the other order; say how dates are \
                     written, such as --date-format dd/MM/yyyy"
                        .to_owned(),
                ));
            }
            custom.is_day_first.set(Some(is_day_first));
            Ok(date)
        }
        _ if first == second => made(year, first, second, scan.0),
        _ => Err(Some(
            "day and month cannot be told from each other; say how dates are written, such as \
             --date-format dd/MM/yyyy"
                .to_owned(),
        )),
    }
}

/// A time of day: `9:05`, `12:30:00.5 +01:00`, `9:05 PM`, `12:30:00 UTC`.
fn clock(text: &str) -> Result<Clock, Unreadable> {
    let mut scan = Scan(text);
    let number = |digits: Option<&str>| {
        digits
            .and_then(|digits| digits.parse::<u64>().ok())
            .ok_or(None)
    };
    let hour = number(scan.digits(2))?;
    scan.eat(&[':']).ok_or(None)?;
    let minute = number(scan.digits(2).filter(|digits| digits.len() == 2))?;
    let mut second = 0;
    let mut nanosecond = 0;
    if scan.eat(&[':']).is_some() {
        second = number(scan.digits(2).filter(|digits| digits.len() == 2))?;
        if scan.eat(&['.', ',']).is_some() {
            nanosecond = number(
                scan.digits(9)
                    .map(|digits| format!("{digits:0<9}"))
                    .as_deref(),
            )?;
        }
    }
    let mut rest = scan.0.trim();
    let mut half = None;
    for (word, is_afternoon) in [("am", false), ("pm", true)] {
        if let Some((found, behind)) = rest.split_at_checked(2)
            && found.eq_ignore_ascii_case(word)
        {
            half = Some(is_afternoon);
            rest = behind.trim_start();
        }
    }
    Ok(Clock {
        nanosecond_of_day: nanosecond_of_day(hour, minute, second, nanosecond, half).ok_or(None)?,
        zone: zone(rest)?,
    })
}

/// The time of a day; `half` says of an hour from 1 to 12 whether it is after noon.
pub(super) fn nanosecond_of_day(
    hour: u64,
    minute: u64,
    second: u64,
    nanosecond: u64,
    half: Option<bool>,
) -> Option<u64> {
    let hour = match half {
        None => hour,
        Some(is_afternoon) if (1..=12).contains(&hour) => hour % 12 + 12 * u64::from(is_afternoon),
        Some(_) => return None,
    };
    let is_time = hour < 24 && minute < 60 && second < 60;
    is_time.then(|| ((hour * 60 + minute) * 60 + second) * NANOSECONDS_PER_SECOND + nanosecond)
}

/// `Z`, `UTC`, `+01`, `Europe/Berlin`, `+01:00[Europe/Berlin]`, or nothing.
pub(super) fn zone(text: &str) -> Result<Option<(Zone, Option<i32>)>, Unreadable> {
    let named = |name: &str| Zone::parse(name).map_err(|error| Some(error.to_string()));
    if text.is_empty() {
        return Ok(None);
    }
    if ["z", "utc", "gmt"]
        .iter()
        .any(|utc| utc.eq_ignore_ascii_case(text))
    {
        return Ok(Some((Zone::UTC, None)));
    }
    if let Some((offset, name)) = text.strip_suffix(']').and_then(|text| text.split_once('[')) {
        let offset = match offset.trim() {
            "" => None,
            offset => match named(offset)? {
                Zone::Offset(offset) => Some(offset),
                Zone::Named(..) => return Err(None),
            },
        };
        return Ok(Some((named(name)?, offset)));
    }
    let begins_zone = text.starts_with(['+', '-']) || text.contains('/');
    if !begins_zone {
        return Err(None);
    }
    Ok(Some((named(text)?, None)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn custom(zone: Option<&str>, format: Option<&str>) -> Custom {
        Custom {
            zone: zone.map(|zone| Zone::parse(zone).unwrap()),
            format: format.map(|format| Arc::new(Pattern::parse(format).unwrap())),
            ..Custom::default()
        }
    }

    #[test]
    fn a_date_is_read_in_every_form_that_has_one_meaning() {
        for text in [
            "2024-01-25",
            "2024-1-25",
            "2024/01/25",
            "2024.01.25",
            "20240125",
            "2024-01-25T00:00:00",
            "2024-01-25 00:00:00.000",
            "2024-01-25T00:00Z",
            "25/01/2024",
            "1/25/2024",
            "25.1.2024 00:00",
            "Jan 25, 2024",
            "25 January 2024",
            "25-JAN-2024",
        ] {
            let date = date(text, &Custom::default()).unwrap_or_else(|e| panic!("{text}: {e:?}"));
            assert_eq!(date.to_string(), "2024-01-25", "{text}");
        }
        for (text, hint) in [
            ("05/01/2024", "--date-format"),
            ("05.01.24", "--date-format"),
            ("2024-01-25T12:00", "localdatetime"),
        ] {
            let said = date(text, &Custom::default()).unwrap_err().unwrap();
            assert!(said.contains(hint), "{text}: {said}");
        }
        for text in [
            "soon",
            "2024-01-25 noon",
            "12:30",
            "1 2 2024",
            "2024-13-01",
            "2024-1-251",
        ] {
            assert!(date(text, &Custom::default()).is_err(), "{text}");
        }
    }

    #[test]
    fn a_format_settles_what_a_date_means() {
        for (format, text) in [
            ("dd/MM/yyyy", "05/01/2024"),
            ("dd/mm/yyyy", "5/1/2024"),
            ("MM/dd/yyyy", "01/05/2024"),
            ("%d.%m.%y", "05.01.24"),
            ("DMY", "5-1-2024"),
            ("MDY", "1/5/24"),
            ("ddMMyyyy", "05012024"),
            ("d MMM yyyy", "5 Jan 2024"),
            ("dd/MM/yyyy", "2024-01-05"),
        ] {
            let date = date(text, &custom(None, Some(format)));
            let date = date.unwrap_or_else(|error| panic!("{format} {text}: {error:?}"));
            assert_eq!(date.to_string(), "2024-01-05", "{format} {text}");
        }
        let read = |text: &str, format: &str| {
            let value = local_date_time(text, &custom(None, Some(format)));
            value
                .unwrap_or_else(|error| panic!("{text}: {error:?}"))
                .to_string()
        };
        assert_eq!(read("05/01/2024 9:05 PM", "dd/MM/yyyy"), "2024-01-05T21:05");
        assert_eq!(
            read("01/05/2024 09:05 pm", "MM/dd/yyyy hh:mm a"),
            "2024-01-05T21:05"
        );
        assert!(date("13/13/2024", &custom(None, Some("dd/MM/yyyy"))).is_err());
        for wrong in ["dd/MM", "yyyy-MM-dd QQ", ""] {
            assert!(Pattern::parse(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn times_keep_their_zone_or_take_that_of_the_column() {
        let none = Custom::default();
        let stockholm = custom(Some("Europe/Stockholm"), None);
        let instant = |text: &str, custom: &Custom| {
            let value = date_time(text, custom);
            value
                .unwrap_or_else(|error| panic!("{text}: {error:?}"))
                .to_string()
        };
        for (text, read) in [
            ("2024-01-05 12:30:00", "2024-01-05T12:30Z"),
            ("2024-01-05 12:30:00+01", "2024-01-05T12:30+01:00"),
            ("2024-01-05 12:30:00 +0100", "2024-01-05T12:30+01:00"),
            ("2024-01-05 12:30:00 UTC", "2024-01-05T12:30Z"),
            ("2024/1/5 9:05", "2024-01-05T09:05Z"),
            ("2024-01-05 12:30:00.123456", "2024-01-05T12:30:00.123456Z"),
            (
                "2024-07-05 12:30 Europe/Berlin",
                "2024-07-05T12:30+02:00[Europe/Berlin]",
            ),
        ] {
            assert_eq!(instant(text, &none), read, "{text}");
        }
        assert_eq!(
            instant("2024-07-05 12:30", &stockholm),
            "2024-07-05T12:30+02:00[Europe/Stockholm]"
        );
        assert_eq!(
            instant("2024-07-05T12:30Z", &stockholm),
            "2024-07-05T12:30Z"
        );
        assert_eq!(
            time("12:30", &stockholm).unwrap().to_string(),
            "12:30+01:00"
        );
        assert_eq!(
            time("12:30:00 +02:00", &none).unwrap().to_string(),
            "12:30+02:00"
        );
        assert_eq!(local_time("9:05").unwrap().to_string(), "09:05");
        assert!(local_date_time("2024-01-05 12:30Z", &none).is_err());
        for text in ["9", "9:5:1:2", "25:00", "13:00 pm", "12:30 later"] {
            assert!(local_time(text).is_err(), "{text}");
        }
    }
}
