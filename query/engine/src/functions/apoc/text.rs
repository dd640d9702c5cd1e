//! `apoc.text`: strings.

use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, URL_SAFE};
use retrograph_graph::value::Value;
use retrograph_graph::value::text::to_text;
use unicode_normalization::UnicodeNormalization;
use unicode_normalization::char::is_combining_mark;

use super::{
    Outcome, any, bool_at, entry, int_at, integer, items, list, list_of, map_at, map_from, map_of,
    size_of_int, str_at, string, whole,
};
use crate::base::error::{QueryError, RuntimeError};
use crate::base::types::Type;
use crate::functions::{CallContext, Function, regex};

/// A function of one string that is null for null.
macro_rules! of_text {
    ($name:literal, $description:literal, $returns:expr, |$text:ident| $body:expr) => {
        entry(
            $name,
            $description,
            [string("text")],
            0,
            $returns,
            |_, a| {
                let Some($text) = str_at(a, 0)? else {
                    return Ok(Value::Null);
                };
                Ok($body.into())
            },
        )
    };
}

/// A function of two strings that is null if one of them is.
macro_rules! of_two {
    ($name:literal, $description:literal, $returns:expr, |$left:ident, $right:ident| $body:expr) => {
        entry(
            $name,
            $description,
            [string("text1"), string("text2")],
            0,
            $returns,
            |_, a| {
                let (Some($left), Some($right)) = (str_at(a, 0)?, str_at(a, 1)?) else {
                    return Ok(Value::Null);
                };
                Ok($body)
            },
        )
    };
}

/// Shorter texts are made without asking for memory.
const LONG_BYTES: usize = 64 << 10;

/// Fails if the query has no room for a text.
fn check_room(context: &CallContext<'_>, bytes: usize) -> Result<(), QueryError> {
    match bytes {
        ..LONG_BYTES => Ok(()),
        _ => (context.check)(bytes),
    }
}

fn with_first(text: &str, change: fn(char) -> String) -> String {
    let mut characters = text.chars();
    match characters.next() {
        Some(first) => change(first) + characters.as_str(),
        None => String::new(),
    }
}

fn upper(first: char) -> String {
    first.to_uppercase().collect()
}

fn lower(first: char) -> String {
    first.to_lowercase().collect()
}

/// Letters without their marks and digits, in lower case.
fn cleaned(text: &str) -> String {
    let spelled: String = text
        .chars()
        .flat_map(|character| -> Vec<char> {
            let out = match character {
                'ä' | 'Ä' => "ae",
                'ö' | 'Ö' => "oe",
                'ü' | 'Ü' => "ue",
                'ß' => "ss",
                other => return vec![other],
            };
            out.chars().collect()
        })
        .collect();
    let letters = spelled
        .nfd()
        .filter(|character| !is_combining_mark(*character));
    let kept = letters.filter(|character| character.is_alphanumeric());
    kept.collect::<String>().to_lowercase()
}

fn camel(text: &str) -> String {
    let words =
        text.split(|character: char| !character.is_alphabetic() && !character.is_ascii_digit());
    let joined: String = words
        .map(|word| with_first(&word.to_lowercase(), upper))
        .collect();
    with_first(&joined, lower)
}

/// The parts of a text that begin with a character for which `begins` holds.
fn parts(text: &str, begins: impl Fn(char) -> bool) -> Vec<String> {
    let mut parts: Vec<String> = vec![String::new()];
    for character in text.chars() {
        if begins(character) {
            parts.push(String::new());
        }
        if let Some(last) = parts.last_mut() {
            last.push(character);
        }
    }
    parts
}

fn snake(text: &str) -> String {
    let is_constant = !text.is_empty()
        && text
            .chars()
            .all(|c| c.is_uppercase() || c.is_ascii_digit() || c == '_');
    let text = match is_constant {
        true => text.to_lowercase().replace('_', " "),
        false => text.to_owned(),
    };
    let parts = parts(&text, |c| !c.is_lowercase() && !c.is_ascii_digit());
    let words: Vec<&str> = parts
        .iter()
        .map(|part| part.trim())
        .filter(|part| !part.is_empty())
        .collect();
    words.join("-").to_lowercase().replace("--", "-")
}

fn constant(text: &str) -> String {
    let parts = parts(text, |c| !c.is_ascii_lowercase() && !c.is_ascii_digit());
    let words = parts.iter().map(|part| {
        let letters = part.chars().filter(char::is_ascii_alphanumeric);
        letters.collect::<String>().to_ascii_uppercase()
    });
    words
        .filter(|word| !word.is_empty())
        .collect::<Vec<_>>()
        .join("_")
}

/// American Soundex of a word.
fn soundex(word: &str) -> String {
    let code = |letter: char| match letter {
        'B' | 'F' | 'P' | 'V' => Some('1'),
        'C' | 'G' | 'J' | 'K' | 'Q' | 'S' | 'X' | 'Z' => Some('2'),
        'D' | 'T' => Some('3'),
        'L' => Some('4'),
        'M' | 'N' => Some('5'),
        'R' => Some('6'),
        _ => None,
    };
    let letters = word.to_ascii_uppercase();
    let mut letters = letters.chars().filter(char::is_ascii_uppercase);
    let Some(first) = letters.next() else {
        return String::new();
    };
    let mut out = first.to_string();
    let mut last = code(first);
    for letter in letters {
        let found = code(letter);
        if let Some(digit) = found
            && found != last
        {
            out.push(digit);
        }
        if !matches!(letter, 'H' | 'W') {
            last = found;
        }
        if out.len() == 4 {
            return out;
        }
    }
    format!("{out:0<4}")
}

fn padded(context: &CallContext<'_>, arguments: &[Value], is_left: bool) -> Outcome {
    let (Some(text), Some(width)) = (str_at(arguments, 0)?, int_at(arguments, 1)?) else {
        return Ok(Value::Null);
    };
    let filler = str_at(arguments, 2)?.map_or(" ", |text| text);
    let missing = size_of_int(width).saturating_sub(text.chars().count());
    check_room(
        context,
        missing.saturating_mul(filler.chars().next().map_or(0, char::len_utf8)),
    )?;
    // As in the original, the filler is its first character.
    let filling: String = filler.chars().take(1).cycle().take(missing).collect();
    Ok(match is_left {
        true => format!("{filling}{text}").into(),
        false => format!("{text}{filling}").into(),
    })
}

/// What a replacement says for one match: `$1` and `${name}` are groups, `\` takes what follows as it is.
fn replaced(
    context: &CallContext<'_>,
    text: &str,
    groups: &regex::Groups,
    names: &[Option<String>],
    replacement: &str,
) -> Result<String, QueryError> {
    let mut out = String::new();
    let group = |place: usize| -> Result<&str, QueryError> {
        let group = groups.get(place).ok_or_else(|| {
            RuntimeError::argument(format!("the expression has no group {place}"))
        })?;
        Ok(group
            .clone()
            .and_then(|range| text.get(range))
            .unwrap_or_default())
    };
    let mut rest = replacement.chars().peekable();
    while let Some(character) = rest.next() {
        match character {
            '\\' => out.extend(rest.next()),
            '$' if rest.peek() == Some(&'{') => {
                let name: String = rest.by_ref().skip(1).take_while(|c| *c != '}').collect();
                let place = names
                    .iter()
                    .position(|known| known.as_deref() == Some(name.as_str()));
                let place = place.ok_or_else(|| {
                    RuntimeError::argument(format!("the expression has no group `{name}`"))
                })?;
                out.push_str(group(place)?);
            }
            '$' => {
                let digit = rest.next().and_then(|digit| digit.to_digit(10));
                let digit = digit.ok_or_else(|| {
                    RuntimeError::argument(
                        "`$` in a replacement names a group; write `\\$` for the sign",
                    )
                })?;
                let mut place = digit as usize;
                while let Some(next) = rest.peek().and_then(|digit| digit.to_digit(10)) {
                    let longer = 10 * place + next as usize;
                    if longer >= groups.len() {
                        break;
                    }
                    place = longer;
                    rest.next();
                }
                out.push_str(group(place)?);
            }
            other => out.push(other),
        }
        if character == '$' {
            check_room(context, out.len())?;
        }
    }
    Ok(out)
}

fn replace(context: &mut CallContext<'_>, arguments: &[Value]) -> Outcome {
    let (Some(text), Some(pattern), Some(replacement)) = (
        str_at(arguments, 0)?,
        str_at(arguments, 1)?,
        str_at(arguments, 2)?,
    ) else {
        return Ok(Value::Null);
    };
    let names = regex::group_names(pattern)?;
    let (mut out, mut end) = (String::new(), 0);
    for groups in regex::matches(text, pattern)? {
        let Some(Some(whole)) = groups.first().cloned() else {
            continue;
        };
        out.push_str(&text[end..whole.start]);
        out.push_str(&replaced(context, text, &groups, &names, replacement)?);
        check_room(context, out.len())?;
        end = whole.end;
    }
    out.push_str(&text[end..]);
    Ok(out.into())
}

fn split(_: &mut CallContext<'_>, arguments: &[Value]) -> Outcome {
    let (Some(text), Some(pattern)) = (str_at(arguments, 0)?, str_at(arguments, 1)?) else {
        return Ok(Value::Null);
    };
    let limit = int_at(arguments, 2)?.unwrap_or(0);
    let most = usize::try_from(limit)
        .ok()
        .filter(|limit| *limit > 0)
        .unwrap_or(usize::MAX);
    let (mut parts, mut end) = (Vec::new(), 0);
    for groups in regex::matches(text, pattern)? {
        let Some(Some(whole)) = groups.first().cloned() else {
            continue;
        };
        // An empty match at the beginning separates nothing.
        if whole.end == 0
            || parts.len() + 1 >= most
            || whole.start >= text.len() && whole.is_empty()
        {
            continue;
        }
        parts.push(&text[end..whole.start]);
        end = whole.end;
    }
    parts.push(&text[end..]);
    if limit == 0 {
        while parts.len() > 1 && parts.last().is_some_and(|part| part.is_empty()) {
            parts.pop();
        }
    }
    Ok(list_of(parts.into_iter().map(Value::from)))
}

fn part_of(text: &str, range: Option<std::ops::Range<usize>>) -> Value {
    range
        .and_then(|range| text.get(range))
        .map_or(Value::Null, Value::from)
}

fn groups(_: &mut CallContext<'_>, arguments: &[Value]) -> Outcome {
    let (Some(text), Some(pattern)) = (str_at(arguments, 0)?, str_at(arguments, 1)?) else {
        return Ok(list_of([]));
    };
    let found = regex::matches(text, pattern)?.into_iter();
    Ok(list_of(found.map(|groups| {
        list_of(groups.into_iter().map(|range| part_of(text, range)))
    })))
}

fn groups_by_name(_: &mut CallContext<'_>, arguments: &[Value]) -> Outcome {
    let (Some(text), Some(pattern)) = (str_at(arguments, 0)?, str_at(arguments, 1)?) else {
        return Ok(list_of([]));
    };
    let names = regex::group_names(pattern)?;
    let found = regex::matches(text, pattern)?.into_iter();
    Ok(list_of(found.map(|groups| {
        let whole = groups.first().cloned().flatten();
        let named = names
            .iter()
            .zip(groups)
            .filter_map(|(name, range)| Some((Arc::from(name.as_deref()?), part_of(text, range))));
        let named = map_from(named.collect());
        Value::map([("group", part_of(text, whole)), ("matches", named)])
    })))
}

/// The places of one text in another, counted in characters.
fn places(arguments: &[Value]) -> Result<Option<Vec<usize>>, QueryError> {
    let (Some(text), Some(sought)) = (str_at(arguments, 0)?, str_at(arguments, 1)?) else {
        return Ok(None);
    };
    let (text, sought): (Vec<char>, Vec<char>) = (text.chars().collect(), sought.chars().collect());
    let from = size_of_int(int_at(arguments, 2)?.unwrap_or(0));
    let to = int_at(arguments, 3)?.and_then(|to| usize::try_from(to).ok());
    let to = to.unwrap_or(text.len()).min(text.len());
    if sought.is_empty() || from >= to {
        return Ok(Some(Vec::new()));
    }
    let found = text[from..to].windows(sought.len()).enumerate();
    let found = found.filter(|(_, part)| *part == sought);
    Ok(Some(found.map(|(place, _)| place + from).collect()))
}

fn percent_encoded(text: &str) -> String {
    let mut out = String::new();
    for byte in text.bytes() {
        match byte {
            b'a'..=b'z' | b'A'..=b'Z' | b'0'..=b'9' | b'.' | b'-' | b'*' | b'_' => {
                out.push(char::from(byte))
            }
            b' ' => out.push('+'),
            other => out.push_str(&format!("%{other:02X}")),
        }
    }
    out
}

fn percent_decoded(text: &str) -> Result<String, QueryError> {
    let wrong = || RuntimeError::argument(format!("'{text}' is not encoded as for URLs"));
    let (bytes, mut out, mut at) = (text.as_bytes(), Vec::new(), 0);
    while let Some(byte) = bytes.get(at) {
        at += 1;
        out.push(match byte {
            b'+' => b' ',
            b'%' => {
                let digits = text.get(at..at + 2).ok_or_else(wrong)?;
                at += 2;
                u8::from_str_radix(digits, 16).map_err(|_| wrong())?
            }
            other => *other,
        });
    }
    Ok(String::from_utf8(out).map_err(|_| wrong())?)
}

fn from_base64(text: &str, engine: &base64::engine::GeneralPurpose) -> Outcome {
    let bytes = engine
        .decode(text)
        .ok()
        .and_then(|bytes| String::from_utf8(bytes).ok());
    bytes
        .map(Value::from)
        .ok_or_else(|| RuntimeError::argument(format!("'{text}' is no text in Base64")).into())
}

/// A value as it is written in a query.
fn cypher(value: &Value) -> String {
    match value {
        Value::String(text) => format!("'{}'", text.replace('\\', "\\\\").replace('\'', "\\'")),
        Value::List(items) => {
            let items: Vec<String> = items.iter().map(cypher).collect();
            format!("[{}]", items.join(","))
        }
        Value::Map(map) => {
            let is_plain = |key: &str| {
                key.starts_with(|c: char| c.is_alphabetic() || c == '_')
                    && key.chars().all(|c| c.is_alphanumeric() || c == '_')
            };
            let key = |key: &str| match is_plain(key) {
                true => key.to_owned(),
                false => format!("`{}`", key.replace('`', "``")),
            };
            let entries: Vec<String> = map
                .iter()
                .map(|(name, value)| format!("{}:{}", key(name), cypher(value)))
                .collect();
            format!("{{{}}}", entries.join(","))
        }
        Value::Date(_) => format!("date('{value}')"),
        Value::LocalTime(_) => format!("localtime('{value}')"),
        Value::Time(_) => format!("time('{value}')"),
        Value::LocalDateTime(_) => format!("localdatetime('{value}')"),
        Value::DateTime(_) => format!("datetime('{value}')"),
        Value::Duration(_) => format!("duration('{value}')"),
        other => other.to_string(),
    }
}

#[allow(clippy::too_many_lines, reason = "a table")]
pub(super) fn functions() -> Vec<Function> {
    let text = || string("text");
    let strings = || Type::List(Box::new(Type::String));
    vec![
        of_text!("apoc.text.base64Decode", "The text that Base64 stands for.", Type::String,
            |text| from_base64(text, &STANDARD)?),
        of_text!("apoc.text.base64Encode", "A text in Base64.", Type::String, |text| STANDARD.encode(text.as_bytes())),
        of_text!("apoc.text.base64UrlDecode", "The text that Base64 for URLs stands for.", Type::String,
            |text| from_base64(text, &URL_SAFE)?),
        of_text!("apoc.text.base64UrlEncode", "A text in Base64 for URLs.", Type::String, |text| URL_SAFE.encode(text.as_bytes())),
        entry("apoc.text.byteCount", "The number of bytes of a text in UTF-8.",
            [text(), string("charset")], 1, Type::Integer, |_, a| {
                Ok(str_at(a, 0)?.map_or(Value::Null, |text| whole(text.len())))
            }),
        entry("apoc.text.bytes", "The bytes of a text in UTF-8.",
            [text(), string("charset")], 1, Type::List(Box::new(Type::Integer)), |_, a| {
                Ok(str_at(a, 0)?.map_or(Value::Null, |text| list_of(text.bytes().map(|byte| Value::Int(byte.into())))))
            }),
        of_text!("apoc.text.camelCase", "A text in camel case: `helloWorld`.", Type::String, |text| camel(text)),
        of_text!("apoc.text.capitalize", "A text with its first letter in upper case.", Type::String,
            |text| with_first(text, upper)),
        of_text!("apoc.text.capitalizeAll", "A text with the first letter of each word in upper case.", Type::String,
            |text| text.split(' ').map(|word| with_first(word, upper)).collect::<Vec<_>>().join(" ")),
        entry("apoc.text.charAt", "The number of the character at a place, counted from 0.",
            [text(), integer("index")], 0, Type::Integer, |_, a| {
                Ok(character(a)?.map_or(Value::Null, |found| Value::Int(u32::from(found).into())))
            }),
        of_text!("apoc.text.clean", "The letters and digits of a text, without accents, in lower case.", Type::String,
            |text| cleaned(text)),
        entry("apoc.text.code", "The character of a number.",
            [integer("codepoint")], 0, Type::String, |_, a| {
                let character = int_at(a, 0)?.and_then(|code| char::from_u32(u32::try_from(code).ok()?));
                Ok(character.map_or(Value::Null, |character| character.to_string().into()))
            }),
        of_two!("apoc.text.compareCleaned", "Whether two texts are the same when cleaned as by `apoc.text.clean`.", Type::Boolean,
            |left, right| Value::Bool(cleaned(left) == cleaned(right))),
        of_text!("apoc.text.decapitalize", "A text with its first letter in lower case.", Type::String,
            |text| with_first(text, lower)),
        of_text!("apoc.text.decapitalizeAll", "A text with the first letter of each word in lower case.", Type::String,
            |text| text.split(' ').map(|word| with_first(word, lower)).collect::<Vec<_>>().join(" ")),
        of_two!("apoc.text.distance", "How many characters have to be changed to make one text of another (Levenshtein).", Type::Integer,
            |left, right| whole(strsim::levenshtein(left, right))),
        entry("apoc.text.format", "A text with the values of a list in the places that `%s`, `%d`, `%.2f` and the like leave for them.",
            [text(), list("params"), string("language")], 1, Type::String, |context, a| {
                let Some(text) = str_at(a, 0)? else { return Ok(Value::Null) };
                Ok(formatted(context, text, items(a, 1)?.unwrap_or_default())?.into())
            }),
        of_two!("apoc.text.fuzzyMatch", "Whether the Levenshtein distance of two strings is within a limit: 0 if `text1` has fewer than three characters, 1 if it has three or four, otherwise 2.", Type::Boolean,
            |left, right| {
                let most = match left.chars().count() { 0..=2 => 0, 3..=4 => 1, _ => 2 };
                Value::Bool(strsim::levenshtein(left, right) <= most)
            }),
        of_two!("apoc.text.hammingDistance", "In how many places two texts of one length differ.", Type::Integer,
            |left, right| strsim::hamming(left, right).map(whole)
                .map_err(|_| RuntimeError::argument("the texts are not of the same length"))?),
        entry("apoc.text.hexCharAt", "The Unicode code point of the character at `index`, as at least four hexadecimal digits.",
            [text(), integer("index")], 0, Type::String, |_, a| {
                Ok(character(a)?.map_or(Value::Null, |found| format!("{:04X}", u32::from(found)).into()))
            }),
        entry("apoc.text.hexValue", "A number as at least four hexadecimal digits.",
            [integer("value")], 0, Type::String, |_, a| {
                Ok(int_at(a, 0)?.map_or(Value::Null, |value| match value {
                    0..=0xFFFF => format!("{value:04X}").into(),
                    0x1_0000..=0xFFFF_FFFF => format!("{value:08X}").into(),
                    _ => format!("{value:016X}").into(),
                }))
            }),
        entry("apoc.text.indexesOf", "All places of one text in another, from one place up to another.",
            [text(), string("lookup"), integer("from"), integer("to")], 2, Type::List(Box::new(Type::Integer)), |_, a| {
                Ok(places(a)?.map_or(Value::Null, |places| list_of(places.into_iter().map(whole))))
            }),
        entry("apoc.text.indexOf", "The first place of one text in another, from one place up to another; -1 if there is none.",
            [text(), string("lookup"), integer("from"), integer("to")], 2, Type::Integer, |_, a| {
                if a[0].is_null() { return Ok(Value::Null); }
                Ok(places(a)?.and_then(|places| places.first().copied()).map_or(Value::Int(-1), whole))
            }),
        of_two!("apoc.text.jaroWinklerDistance", "How unlike two texts are, from 0 to 1 (Jaro and Winkler).", Type::Float,
            |left, right| Value::Float(1.0 - super::similarity::jaro_winkler(left, right))),
        entry("apoc.text.join", "The strings of a list with a text between them.",
            [list("texts"), string("delimiter")], 0, Type::String, |context, a| {
                let (Some(items), Some(delimiter)) = (items(a, 0)?, str_at(a, 1)?) else { return Ok(Value::Null) };
                let mut out = items.first().map(to_text).unwrap_or_default();
                for item in items.iter().skip(1) {
                    out.extend([&**delimiter, &to_text(item)]);
                    check_room(context, out.len())?;
                }
                Ok(out.into())
            }),
        of_two!("apoc.text.levenshteinDistance", "How many characters have to be changed to make one text of another.", Type::Integer,
            |left, right| whole(strsim::levenshtein(left, right))),
        of_two!("apoc.text.levenshteinSimilarity", "How alike two texts are, from 0 to 1, by the characters to be changed.", Type::Float,
            |left, right| Value::Float(strsim::normalized_levenshtein(left, right))),
        entry("apoc.text.lpad", "A text of at least so many characters, filled at its start.",
            [text(), integer("count"), string("delimiter")], 1, Type::String, |context, a| padded(context, a, true)),
        of_text!("apoc.text.phonetic", "How the words of a text sound in English (Soundex).", Type::String,
            |text| text.split(|c: char| !c.is_alphanumeric()).map(soundex).collect::<String>()),
        entry("apoc.text.random", "So many random characters, of letters and digits or of those in a text such as 'A-Z0-9.'.",
            [integer("length"), string("valid")], 1, Type::String, random).volatile(),
        entry("apoc.text.regexGroups", "For each match of a regular expression, the match and its groups.",
            [text(), string("regex")], 0, Type::list(), groups),
        entry("apoc.text.regexGroupsByName", "For each match of a regular expression, the match and its groups by name.",
            [text(), string("regex")], 0, Type::list(), groups_by_name),
        entry("apoc.text.regreplace", "A text with every match of a regular expression replaced; `$1` is its first group.",
            [text(), string("regex"), string("replacement")], 0, Type::String, replace),
        entry("apoc.text.repeat", "A text so many times.",
            [string("item"), integer("count")], 0, Type::String, |context, a| {
                let (Some(text), Some(count)) = (str_at(a, 0)?, int_at(a, 1)?) else { return Ok(Value::Null) };
                let count = size_of_int(count);
                (context.check)(count.saturating_mul(text.len()))?;
                Ok(text.repeat(count).into())
            }),
        entry("apoc.text.replace", "A text with every match of a regular expression replaced; `$1` is its first group.",
            [text(), string("regex"), string("replacement")], 0, Type::String, replace),
        entry("apoc.text.rpad", "A text of at least so many characters, filled at its end.",
            [text(), integer("count"), string("delimiter")], 1, Type::String, |context, a| padded(context, a, false)),
        entry("apoc.text.slug", "Trims a string and replaces each run of characters other than letters, digits and underscores with `delimiter`, by default a hyphen.",
            [text(), string("delimiter")], 1, Type::String, |context, a| {
                let Some(text) = str_at(a, 0)? else { return Ok(Value::Null) };
                let delimiter = str_at(a, 1)?.map_or("-", |text| text);
                let mut out = String::new();
                let mut was_kept = true;
                for character in text.trim().chars() {
                    let is_kept = character.is_alphabetic() || character.is_ascii_digit() || character == '_';
                    if is_kept { out.push(character); } else if was_kept { out.push_str(delimiter); check_room(context, out.len())?; }
                    was_kept = is_kept;
                }
                Ok(out.into())
            }),
        of_text!("apoc.text.snakeCase", "A text in small letters with hyphens: `hello-world`.", Type::String, |text| snake(text)),
        entry("apoc.text.sorensenDiceSimilarity", "How alike two texts are, from 0 to 1, by their pairs of characters.",
            [string("text1"), string("text2"), string("languageTag")], 1, Type::Float, |_, a| {
                let (Some(left), Some(right)) = (str_at(a, 0)?, str_at(a, 1)?) else { return Ok(Value::Null) };
                Ok(Value::Float(super::similarity::sorensen_dice(left, right)))
            }),
        entry("apoc.text.split", "The parts of a text between the matches of a regular expression, at most so many.",
            [text(), string("regex"), integer("limit")], 1, strings(), split),
        of_text!("apoc.text.swapCase", "A text with upper case for lower and lower for upper.", Type::String,
            |text| text.chars().map(|c| if c.is_uppercase() { lower(c) } else { upper(c) }).collect::<String>()),
        entry("apoc.text.toCypher", "A value as it is written in a query.",
            [any("value"), map_of("config")], 1, Type::String, |context, a| {
                map_at(a, 1)?;
                let value = match &a[0] {
                    Value::Node(_) | Value::Relationship(_) => {
                        map_from(crate::functions::property::properties_of(context, &a[0])?)
                    }
                    other => other.clone(),
                };
                Ok(cypher(&value).into())
            }),
        of_text!("apoc.text.toUpperCase", "A text in capitals with underscores: `HELLO_WORLD`.", Type::String, |text| constant(text)),
        of_text!("apoc.text.upperCamelCase", "A text in camel case with a capital first: `HelloWorld`.", Type::String,
            |text| with_first(&camel(text), upper)),
        of_text!("apoc.text.urldecode", "The text that was encoded for a URL.", Type::String, |text| percent_decoded(text)?),
        of_text!("apoc.text.urlencode", "A text encoded for a URL.", Type::String, |text| percent_encoded(text)),
    ]
}

fn character(arguments: &[Value]) -> Result<Option<char>, QueryError> {
    let (Some(text), Some(place)) = (str_at(arguments, 0)?, int_at(arguments, 1)?) else {
        return Ok(None);
    };
    Ok(usize::try_from(place)
        .ok()
        .and_then(|place| text.chars().nth(place)))
}

fn random(context: &mut CallContext<'_>, arguments: &[Value]) -> Outcome {
    let length = size_of_int(int_at(arguments, 0)?.unwrap_or(0));
    let valid = str_at(arguments, 1)?.map_or("A-Za-z0-9", |text| text);
    let written: Vec<char> = valid.chars().collect();
    let mut characters = Vec::new();
    let mut at = 0;
    while let Some(first) = written.get(at) {
        if let (Some('-'), Some(last)) = (written.get(at + 1), written.get(at + 2)) {
            characters.extend(*first..=*last);
            at += 3;
        } else {
            characters.push(*first);
            at += 1;
        }
    }
    if characters.is_empty() {
        return Ok(Value::from(""));
    }
    (context.check)(length.saturating_mul(4))?;
    let count = characters.len() as u64;
    let mut draw = || usize::try_from((context.random)() % count).unwrap_or(0);
    Ok((0..length)
        .map(|_| characters[draw()])
        .collect::<String>()
        .into())
}

/// Fills the places of a format as Java's `String.format` does: flags, width, precision and the conversions
/// `s`, `S`, `d`, `f`, `e`, `x`, `X`, `o`, `b`, `c`, `n` and `%`.
pub(super) fn formatted(
    context: &CallContext<'_>,
    format: &str,
    values: &[Value],
) -> Result<String, QueryError> {
    let mut out = String::new();
    let mut next = 0;
    let mut rest = format.chars().peekable();
    while let Some(character) = rest.next() {
        if character != '%' {
            out.push(character);
            continue;
        }
        let mut specification = String::new();
        while let Some(found) = rest.next_if(|c| !c.is_alphabetic() && *c != '%') {
            specification.push(found);
        }
        let conversion = rest.next().ok_or_else(|| {
            RuntimeError::argument(format!("'{format}' ends with an unfinished `%`"))
        })?;
        if conversion == '%' || conversion == 'n' {
            out.push(if conversion == 'n' { '\n' } else { '%' });
            continue;
        }
        let (place, specification) = match specification.split_once('$') {
            Some((place, specification)) => (place.parse::<usize>().ok(), specification.to_owned()),
            None => (None, specification),
        };
        let place = place.map_or(next, |place| place.saturating_sub(1));
        next = next.max(place + 1);
        let value = values.get(place).ok_or_else(|| {
            RuntimeError::argument(format!("'{format}' has more places than there are values"))
        })?;
        out.push_str(&one(context, &specification, conversion, value)?);
        check_room(context, out.len())?;
    }
    Ok(out)
}

fn one(
    context: &CallContext<'_>,
    specification: &str,
    conversion: char,
    value: &Value,
) -> Result<String, QueryError> {
    let flags: String = specification
        .chars()
        .take_while(|c| "-+ 0,(#".contains(*c))
        .collect();
    let rest = &specification[flags.len()..];
    let (width, precision) = rest.split_once('.').unwrap_or((rest, ""));
    let (width, precision) = (width.parse().unwrap_or(0), precision.parse::<usize>().ok());
    check_room(context, width)?;
    if let ('f' | 'e', Some(digits)) = (conversion, precision) {
        super::check_digits(digits)?;
    }
    let unfit = || {
        let kind = value.type_name();
        RuntimeError::argument(format!("`%{conversion}` has no place for {kind}"))
    };
    let cut = |text: String| -> String {
        match precision {
            Some(most) => text.chars().take(most).collect(),
            None => text,
        }
    };
    let mut text = match (conversion, value) {
        ('s', value) => cut(to_text(value)),
        ('S', value) => cut(to_text(value).to_uppercase()),
        ('b', Value::Bool(truth)) => truth.to_string(),
        ('b', value) => (!value.is_null()).to_string(),
        (_, Value::Null) => "null".to_owned(),
        ('d', Value::Int(number)) => number.to_string(),
        ('x', Value::Int(number)) => format!("{number:x}"),
        ('X', Value::Int(number)) => format!("{number:X}"),
        ('o', Value::Int(number)) => format!("{number:o}"),
        ('c', Value::Int(code)) => {
            let character = u32::try_from(*code).ok().and_then(char::from_u32);
            character.ok_or_else(unfit)?.to_string()
        }
        ('c', Value::String(text)) if text.chars().count() == 1 => text.to_string(),
        ('f', Value::Float(number)) => format!("{number:.*}", precision.unwrap_or(6)),
        ('e', Value::Float(number)) => {
            let text = format!("{number:.*e}", precision.unwrap_or(6));
            let (digits, exponent) = text.split_once('e').unwrap_or((&text, "0"));
            let exponent: i32 = exponent.parse().unwrap_or(0);
            let sign = if exponent < 0 { '-' } else { '+' };
            format!("{digits}e{sign}{:02}", exponent.unsigned_abs())
        }
        _ => return Err(unfit().into()),
    };
    let is_number = matches!(conversion, 'd' | 'f' | 'e');
    if is_number && flags.contains(',') {
        text = super::numbers::grouped(&text, ',');
    }
    if is_number && flags.contains('+') && !text.starts_with('-') {
        text.insert(0, '+');
    }
    let missing = usize::saturating_sub(width, text.chars().count());
    if flags.contains('-') {
        text.extend(std::iter::repeat_n(' ', missing));
    } else if flags.contains('0') && is_number {
        let at = usize::from(text.starts_with(['-', '+']));
        text.insert_str(at, &"0".repeat(missing));
    } else {
        text.insert_str(0, &" ".repeat(missing));
    }
    Ok(text)
}

/// Whether a condition that is asked for holds, for `apoc.util.validate` and its kin: then the message is an error.
pub(super) fn refuse_if(
    context: &CallContext<'_>,
    arguments: &[Value],
    called: &str,
) -> Result<(), QueryError> {
    if !bool_at(arguments, 0, false)? {
        return Ok(());
    }
    let message = str_at(arguments, 1)?.map_or("", |text| text);
    let message = formatted(context, message, items(arguments, 2)?.unwrap_or_default())?;
    // Clients look for the words of the original.
    let message =
        format!("Failed to invoke {called}: Caused by: java.lang.RuntimeException: {message}");
    Err(RuntimeError::new(
        crate::base::error::RuntimeKind::ProcedureError,
        "ProcedureCallFailed",
        message,
    )
    .into())
}
