//! Numbers: with an exponent, with separators between thousands, with a decimal comma.

use std::borrow::Cow;

use super::Unreadable;

/// What stands before the decimals of a number.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DecimalMark {
    /// `1234.5`, perhaps `1,234.5`.
    Point,
    /// `1234,5`, perhaps `1.234,5`.
    Comma,
}

impl DecimalMark {
    /// Reads `.` or `,`, or their names.
    ///
    /// # Errors
    /// If it is neither.
    pub fn parse(text: &str) -> Result<Self, String> {
        match text {
            "." | "point" => Ok(Self::Point),
            "," | "comma" => Ok(Self::Comma),
            _ => Err(format!("`{text}` is neither a point nor a comma")),
        }
    }
}

/// A whole number. One with a point is read if nothing is lost: `42.0`, `1e3`.
pub(crate) fn integer(text: &str, mark: Option<DecimalMark>) -> Result<i64, Unreadable> {
    if let Ok(number) = text.parse() {
        return Ok(number);
    }
    if mark.is_none() && may_have_thousands_point(text) {
        return Err(Some(
            "if the point stands between thousands, say --decimal ','; if it stands before \
             decimals, say --decimal '.'"
                .to_owned(),
        ));
    }
    let plain = plain(text, mark)?;
    match whole(&plain) {
        Some(digits) if is_cut(&plain, &digits) => Err(Some(
            "its last digits are cut off, as a spreadsheet does with long numbers; save the column \
             as text there, or give it the type double"
                .to_owned(),
        )),
        Some(digits) => digits
            .parse()
            .map_err(|_| Some("it does not fit into 64 bits".to_owned())),
        None if plain.parse::<f64>().is_ok_and(f64::is_finite) => Err(Some(
            "it has decimals; give the column the type double".to_owned(),
        )),
        None => Err(None),
    }
}

/// Whether a text such as `12.000` may mean twelve thousand.
fn may_have_thousands_point(text: &str) -> bool {
    let parts = text.trim_start_matches(['-', '+']).split_once('.');
    parts.is_some_and(|(before, after)| {
        (1..=3).contains(&before.len())
            && !before.starts_with('0')
            && after.len() == 3
            && before
                .bytes()
                .chain(after.bytes())
                .all(|byte| byte.is_ascii_digit())
    })
}

/// Whether a text such as `1.23457E+15` lacks some of its digits. Spreadsheets write numbers of 12 or more
/// digits that way.
fn is_cut(text: &str, digits: &str) -> bool {
    let count = |text: &str| text.bytes().filter(u8::is_ascii_digit).count();
    text.split_once(['e', 'E']).is_some_and(|(mantissa, _)| {
        (12..=19).contains(&count(digits))
            && count(digits) > count(mantissa)
            && (mantissa.contains('.') || text.contains("E+"))
    })
}

/// A floating-point number, the nearest to what is written.
pub(crate) fn float(text: &str, mark: Option<DecimalMark>) -> Result<f64, Unreadable> {
    let plain = plain(text, mark)?;
    match plain.parse::<f64>() {
        Ok(number) if number.is_infinite() && plain.bytes().any(|b| b.is_ascii_digit()) => {
            Err(Some("it is beyond what 64 bits can hold".to_owned()))
        }
        Ok(number) => Ok(number),
        Err(_) => Err(None),
    }
}

/// The digits of a number without decimals, exactly: `42.0` as `42`, `1.5e3` as `1500`.
fn whole(text: &str) -> Option<String> {
    const DIGITS_MAX: i64 = 40;
    let (mantissa, exponent) = match text.split_once(['e', 'E']) {
        Some((mantissa, exponent)) => (mantissa, exponent.parse::<i64>().ok()?),
        None => (text, 0),
    };
    let (sign, digits) = match mantissa.strip_prefix('-') {
        Some(digits) => ("-", digits),
        None => ("", mantissa.strip_prefix('+').unwrap_or(mantissa)),
    };
    let (before, after) = digits.split_once('.').unwrap_or((digits, ""));
    let mut digits = format!("{before}{after}");
    if digits.is_empty() || !digits.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    let shift = exponent.checked_sub(i64::try_from(after.len()).ok()?)?;
    if digits.bytes().all(|byte| byte == b'0') {
        return Some("0".to_owned());
    }
    if shift > DIGITS_MAX {
        // Too large for an integer however it goes on.
        return Some("9".repeat(DIGITS_MAX.unsigned_abs() as usize));
    }
    for _ in 0..shift {
        digits.push('0');
    }
    for _ in shift..0 {
        if digits.pop() != Some('0') {
            return None;
        }
    }
    Some(format!(
        "{sign}{}",
        if digits.is_empty() { "0" } else { &digits }
    ))
}

/// The number without separators between its thousands, and with a point before its decimals.
fn plain(text: &str, mark: Option<DecimalMark>) -> Result<Cow<'_, str>, Unreadable> {
    const SPACES: [char; 4] = [' ', '\u{A0}', '\u{202F}', '\''];
    let has_comma = text.contains(',');
    let has_space = text.contains(SPACES);
    if !has_comma && !has_space && mark != Some(DecimalMark::Comma) {
        return Ok(Cow::Borrowed(text));
    }
    let (point, between) = match mark {
        Some(DecimalMark::Comma) => (',', '.'),
        _ => ('.', ','),
    };
    let (whole, decimals) = match text.split_once(point) {
        Some((whole, decimals)) => (whole, Some(decimals)),
        None => (text, None),
    };
    let sign_bytes = usize::from(whole.starts_with(['-', '+']));
    let (sign, whole) = whole.split_at(sign_bytes);
    let separator = whole.chars().find(|c| *c == between || SPACES.contains(c));
    let groups: Vec<&str> = match separator {
        Some(separator) => whole.split(separator).collect(),
        None => vec![whole],
    };
    let are_thousands = groups.len() == 1
        || ((1..=3).contains(&groups[0].len())
            && groups[1..].iter().all(|group| group.len() == 3)
            && groups
                .iter()
                .all(|group| group.bytes().all(|b| b.is_ascii_digit())));
    let ambiguous = || {
        Some(match mark {
            None => "if the comma stands before decimals, say --decimal ','; if it stands between \
                     thousands, say --decimal '.'"
                .to_owned(),
            Some(DecimalMark::Comma) => {
                "with --decimal ',' a point stands between thousands".to_owned()
            }
            Some(DecimalMark::Point) => {
                "with --decimal '.' a comma stands between thousands".to_owned()
            }
        })
    };
    let is_number = |text: &str| {
        text.chars()
            .all(|c| c.is_ascii_digit() || ",.eE+-".contains(c))
    };
    if !are_thousands || decimals.is_some_and(|decimals| decimals.contains(between)) {
        return Err(ambiguous().filter(|_| is_number(text)));
    }
    // One comma and no point: 1,234 may be either.
    if mark.is_none() && separator == Some(',') && groups.len() == 2 && decimals.is_none() {
        return Err(ambiguous());
    }
    let whole = groups.concat();
    Ok(Cow::Owned(match decimals {
        Some(decimals) => format!("{sign}{whole}.{decimals}"),
        None => format!("{sign}{whole}"),
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn whole_numbers_are_exact_in_every_form() {
        for (text, number) in [
            ("42", 42),
            ("+7", 7),
            ("42.0", 42),
            ("-42.00", -42),
            ("0.000", 0),
            ("1234.000", 1_234),
            ("1e12", 1_000_000_000_000),
            ("1.234567890123457E+15", 1_234_567_890_123_457),
            ("1e3", 1_000),
            ("1.5E2", 150),
            ("1200e-2", 12),
            ("0.0", 0),
            ("9007199254740993.0", 9_007_199_254_740_993),
            ("-9223372036854775808.0", i64::MIN),
            ("1,234,567", 1_234_567),
            ("1 234 567", 1_234_567),
            ("1,234.00", 1_234),
        ] {
            assert_eq!(integer(text, None), Ok(number), "{text}");
        }
        for text in [
            "42.5",
            "1e-1",
            "9223372036854775808",
            "1e400",
            "1,234",
            "1,5",
            "x",
            "",
            "1e",
        ] {
            assert!(integer(text, None).is_err(), "{text}");
        }
    }

    #[test]
    fn a_comma_counts_as_it_is_said_to() {
        let (comma, point) = (Some(DecimalMark::Comma), Some(DecimalMark::Point));
        assert_eq!(float("1,5", comma), Ok(1.5));
        assert_eq!(float("1.234,5", comma), Ok(1_234.5));
        assert_eq!(float("1.234", comma), Ok(1_234.0));
        assert_eq!(float("-1,234.5", None), Ok(-1_234.5));
        assert_eq!(float("1,234", point), Ok(1_234.0));
        assert_eq!(float("1.234", None), Ok(1.234));
        for (text, mark) in [
            ("1,5", None),
            ("1,234", None),
            ("1.5", comma),
            ("1,5", point),
        ] {
            let hint = float(text, mark).unwrap_err().unwrap();
            assert!(hint.contains("--decimal"), "{text}: {hint}");
        }
        assert!(float("12,34,5", None).unwrap_err().is_some());
        assert_eq!(float("a, b", None), Err(None));
    }

    #[test]
    fn floats_are_the_nearest_and_never_turn_infinite() {
        assert_eq!(
            float("-953808.5579095037", None),
            Ok(-953_808.557_909_503_7)
        );
        assert_eq!(float("-Infinity", None), Ok(f64::NEG_INFINITY));
        assert!(float("NaN", None).unwrap().is_nan());
        assert!(float("1e999", None).is_err());
    }
}
