//! From Java's syntax to that of the engines.
//!
//! One pass over the characters. Flags are followed here and leave none in the result: what they mean is
//! written out (`(?i)ab` is `[aA][bB]`), since the engines fold and classify by Unicode where Java keeps
//! to ASCII unless it is asked.

use super::classes;

/// Classes within classes; the crate `regex` takes no more either.
const CLASS_DEPTH_MAX: usize = 250;

/// What is matched.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Extent {
    /// The whole of a text.
    Whole,
    /// Any part of it.
    Anywhere,
}

/// An expression for the engines.
pub(super) struct Translated {
    pub text: String,
    /// Whether it can be matched in linear time.
    pub is_regular: bool,
}

/// A character that ends a line in Java.
const LINE_END: &str = r"[\n\r\x{85}\x{2028}\x{2029}]";
/// Any other.
const NO_LINE_END: &str = r"[^\n\r\x{85}\x{2028}\x{2029}]";

#[derive(Clone, Copy, Default)]
struct Flags {
    ignores_case: bool,
    folds_unicode: bool,
    dot_is_all: bool,
    is_multiline: bool,
    has_unix_lines: bool,
    has_comments: bool,
    has_unicode_classes: bool,
}

type Step<T = ()> = Result<T, String>;

pub(super) fn translate(written: &str, extent: Extent) -> Step<Translated> {
    let mut reader = Reader {
        characters: written.chars().collect(),
        at: 0,
        out: String::with_capacity(2 * written.len()),
        flags: Flags::default(),
        outer: Vec::new(),
        groups: 0,
        is_regular: true,
        extent,
    };
    while let Some(character) = reader.next() {
        reader.one(character)?;
    }
    if !reader.outer.is_empty() {
        return Err("a group is not closed".to_owned());
    }
    Ok(Translated {
        text: reader.out,
        is_regular: reader.is_regular,
    })
}

struct Reader {
    characters: Vec<char>,
    at: usize,
    out: String,
    flags: Flags,
    /// The flags around each open group.
    outer: Vec<Flags>,
    /// How many groups with a number began.
    groups: usize,
    is_regular: bool,
    extent: Extent,
}

/// An item of a class.
enum Item {
    One(char),
    /// A class of its own, as the engines write it.
    Class(String),
}

impl Reader {
    fn peek(&self) -> Option<char> {
        self.characters.get(self.at).copied()
    }

    fn next(&mut self) -> Option<char> {
        let character = self.peek()?;
        self.at += 1;
        Some(character)
    }

    fn eat(&mut self, wanted: &str) -> bool {
        let found = self
            .rest()
            .iter()
            .copied()
            .take(wanted.len())
            .eq(wanted.chars());
        if found {
            self.at += wanted.len();
        }
        found
    }

    fn rest(&self) -> &[char] {
        self.characters.get(self.at..).unwrap_or_default()
    }

    /// What stands before a character, which is consumed.
    fn until(&mut self, end: char) -> Step<String> {
        let length = self.rest().iter().position(|character| *character == end);
        let length = length.ok_or_else(|| format!("`{end}` is missing"))?;
        let text = self.rest()[..length].iter().collect();
        self.at += length + 1;
        Ok(text)
    }

    fn one(&mut self, character: char) -> Step {
        match character {
            '\\' => return self.escape(),
            '[' => {
                let class = self.class(0)?;
                self.push_class(&class);
            }
            '(' => return self.group(),
            ')' => {
                self.flags = self.outer.pop().ok_or("`)` closes nothing")?;
                self.out.push(')');
            }
            '.' if self.flags.dot_is_all => self.out.push_str("(?s:.)"),
            '.' if self.flags.has_unix_lines => self.out.push_str(r"[^\n]"),
            '.' => self.out.push_str(NO_LINE_END),
            '^' if self.flags.is_multiline => {
                self.is_regular = false;
                let end = self.line_end();
                self.out.push_str(&format!(r"(?:\A|(?<={end})(?!\z))"));
            }
            '^' => self.out.push_str(r"\A"),
            '$' if self.flags.is_multiline => {
                self.is_regular = false;
                let end = self.line_end();
                self.out.push_str(&format!(r"(?:(?={end})|\z)"));
            }
            '$' => self.text_end(),
            '*' | '+' | '?' => {
                self.out.push(character);
                return self.quantified();
            }
            '{' => {
                let count = self.until('}')?;
                let is_count = count.starts_with(|c: char| c.is_ascii_digit())
                    && count.chars().all(|c| c.is_ascii_digit() || c == ',');
                if !is_count {
                    return Err(format!("`{{{count}}}` is no number of repetitions"));
                }
                self.out.push_str(&format!("{{{count}}}"));
                return self.quantified();
            }
            '|' => self.out.push('|'),
            '#' if self.flags.has_comments => {
                while self.next().is_some_and(|character| character != '\n') {}
            }
            blank if self.flags.has_comments && blank.is_ascii_whitespace() => {}
            other => self.literal(other),
        }
        Ok(())
    }

    fn line_end(&self) -> &'static str {
        if self.flags.has_unix_lines {
            r"\n"
        } else {
            LINE_END
        }
    }

    /// `$` and `\Z`: the end, or before the last line end. The latter makes a difference only where
    /// something follows that could match the line end.
    fn text_end(&mut self) {
        let is_last = self.rest().iter().all(|character| *character == ')')
            || (self.outer.is_empty() && self.peek() == Some('|'));
        if is_last && self.extent == Extent::Whole {
            self.out.push_str(r"\z");
            return;
        }
        self.is_regular = false;
        let end = self.line_end();
        self.out.push_str(&format!(r"(?=(?:\r\n|{end})?\z)"));
    }

    /// What may follow a quantifier.
    fn quantified(&mut self) -> Step {
        match self.peek() {
            Some('?') => {
                self.at += 1;
                self.out.push('?');
            }
            Some('+') => {
                self.at += 1;
                self.is_regular = false;
                self.out.push('+');
            }
            _ => {}
        }
        match self.peek() {
            Some(dangling @ ('*' | '+' | '?')) => Err(format!("`{dangling}` repeats nothing")),
            _ => Ok(()),
        }
    }

    /// A character that stands for itself.
    fn literal(&mut self, character: char) {
        if !self.flags.ignores_case {
            push_plain(&mut self.out, character);
        } else if self.flags.folds_unicode {
            self.out.push_str("(?i:");
            push_plain(&mut self.out, character);
            self.out.push(')');
        } else if character.is_ascii_alphabetic() {
            let (lower, upper) = (
                character.to_ascii_lowercase(),
                character.to_ascii_uppercase(),
            );
            self.out.push_str(&format!("[{lower}{upper}]"));
        } else {
            push_plain(&mut self.out, character);
        }
    }

    fn push_class(&mut self, class: &str) {
        if self.flags.ignores_case && self.flags.folds_unicode {
            self.out.push_str(&format!("(?i:{class})"));
        } else {
            self.out.push_str(class);
        }
    }

    /// What follows `(`.
    fn group(&mut self) -> Step {
        self.outer.push(self.flags);
        if !self.eat("?") {
            self.groups += 1;
            self.out.push('(');
            return Ok(());
        }
        for look in ["=", "!", "<=", "<!", ">"] {
            if self.eat(look) {
                self.is_regular = false;
                self.out.push_str("(?");
                self.out.push_str(look);
                return Ok(());
            }
        }
        if self.eat("<") {
            let name = self.until('>')?;
            let is_name = name.starts_with(|c: char| c.is_ascii_alphabetic())
                && name.chars().all(|c| c.is_ascii_alphanumeric());
            if !is_name {
                return Err(format!("`{name}` is no name of a group"));
            }
            self.groups += 1;
            self.out.push_str(&format!("(?<{name}>"));
            return Ok(());
        }
        let mut is_on = true;
        loop {
            match self.next().ok_or("a group is not closed")? {
                ':' => {
                    self.out.push_str("(?:");
                    return Ok(());
                }
                // The flags hold to the end of the group around.
                ')' => {
                    self.outer.pop();
                    return Ok(());
                }
                '-' => is_on = false,
                'i' => self.flags.ignores_case = is_on,
                'u' => self.flags.folds_unicode = is_on,
                's' => self.flags.dot_is_all = is_on,
                'm' => self.flags.is_multiline = is_on,
                'd' => self.flags.has_unix_lines = is_on,
                'x' => self.flags.has_comments = is_on,
                'U' => {
                    self.flags.has_unicode_classes = is_on;
                    self.flags.folds_unicode |= is_on;
                }
                other => return Err(format!("there is no flag `{other}`")),
            }
        }
    }

    /// What follows `\` outside a class.
    fn escape(&mut self) -> Step {
        let Some(letter) = self.peek() else {
            return Err("`\\` is the last character".to_owned());
        };
        let text = match letter {
            'Q' => {
                self.at += 1;
                while !self.rest().is_empty() && !self.eat(r"\E") {
                    if let Some(character) = self.next() {
                        self.literal(character);
                    }
                }
                return Ok(());
            }
            'E' => "",
            'A' | 'G' => r"\A",
            'z' => r"\z",
            'Z' => {
                self.at += 1;
                self.text_end();
                return Ok(());
            }
            'b' => r"\b",
            'B' => r"\B",
            'R' => r"(?:\r\n|[\x{A}-\x{D}\x{85}\x{2028}\x{2029}])",
            'k' => {
                self.at += 1;
                if !self.eat("<") {
                    return Err(r"`\k` names no group".to_owned());
                }
                let name = self.until('>')?;
                self.refer(&format!(r"\k<{name}>"));
                return Ok(());
            }
            '1'..='9' => {
                let mut number = 0;
                while let Some(digit) = self.peek().and_then(|digit| digit.to_digit(10)) {
                    let longer = 10 * number + digit as usize;
                    if number > 0 && longer > self.groups {
                        break;
                    }
                    number = longer;
                    self.at += 1;
                }
                if number > self.groups {
                    return Err(format!(
                        r"`\{number}` refers to a group that does not exist"
                    ));
                }
                self.refer(&format!(r"\{number}"));
                return Ok(());
            }
            _ => {
                match self.escaped()? {
                    Item::One(character) => self.literal(character),
                    Item::Class(class) => self.push_class(&class),
                }
                return Ok(());
            }
        };
        self.at += 1;
        self.out.push_str(text);
        Ok(())
    }

    /// The text of a group again.
    fn refer(&mut self, reference: &str) {
        self.is_regular = false;
        let open = if self.flags.ignores_case {
            "(?i:"
        } else {
            "(?:"
        };
        self.out.push_str(&format!("{open}{reference})"));
    }

    /// An escape that stands for one character or a class, behind the `\`.
    fn escaped(&mut self) -> Step<Item> {
        let letter = self.next().ok_or("`\\` is the last character")?;
        let is_unicode = self.flags.has_unicode_classes;
        let class = |ascii: &str, unicode: &str| {
            Ok(Item::Class(
                if is_unicode { unicode } else { ascii }.to_owned(),
            ))
        };
        match letter {
            'd' => class("[0-9]", r"\d"),
            'D' => class("[^0-9]", r"\D"),
            'w' => class("[a-zA-Z_0-9]", r"\w"),
            'W' => class("[^a-zA-Z_0-9]", r"\W"),
            's' => class(r"[\x{20}\x{9}-\x{D}]", r"\s"),
            'S' => class(r"[^\x{20}\x{9}-\x{D}]", r"\S"),
            'h' => class(r"[\p{Zs}\x{9}\x{180E}]", r"[\p{Zs}\x{9}\x{180E}]"),
            'H' => class(r"[^\p{Zs}\x{9}\x{180E}]", r"[^\p{Zs}\x{9}\x{180E}]"),
            'v' => class(
                r"[\x{A}-\x{D}\x{85}\x{2028}\x{2029}]",
                r"[\x{A}-\x{D}\x{85}\x{2028}\x{2029}]",
            ),
            'V' => class(
                r"[^\x{A}-\x{D}\x{85}\x{2028}\x{2029}]",
                r"[^\x{A}-\x{D}\x{85}\x{2028}\x{2029}]",
            ),
            'p' | 'P' => {
                let name = match self.eat("{") {
                    true => self.until('}')?,
                    false => self.next().ok_or("a class has no name")?.to_string(),
                };
                let class = classes::named(&name, self.flags.has_unicode_classes);
                let class = class.ok_or_else(|| format!("there is no class `{name}`"))?;
                Ok(Item::Class(match letter {
                    'p' => class,
                    _ => format!("[^{class}]"),
                }))
            }
            't' => Ok(Item::One('\t')),
            'n' => Ok(Item::One('\n')),
            'r' => Ok(Item::One('\r')),
            'f' => Ok(Item::One('\x0C')),
            'a' => Ok(Item::One('\x07')),
            'e' => Ok(Item::One('\x1B')),
            'c' => {
                let control = self.next().ok_or(r"`\c` names no character")?;
                let code = u32::from(control) ^ 64;
                numbered(code)
            }
            '0' => {
                let mut code = 0;
                for _ in 0..3 {
                    match self.peek().and_then(|digit| digit.to_digit(8)) {
                        Some(digit) if 8 * code + digit <= 0o377 => code = 8 * code + digit,
                        _ => break,
                    }
                    self.at += 1;
                }
                numbered(code)
            }
            'x' if self.eat("{") => {
                let digits = self.until('}')?;
                let code = u32::from_str_radix(&digits, 16);
                numbered(code.map_err(|_| format!("`{digits}` is no hexadecimal number"))?)
            }
            'x' => {
                let code = self.hexadecimal(2)?;
                numbered(code)
            }
            'u' => {
                let code = self.hexadecimal(4)?;
                if (0xD800..0xDC00).contains(&code) && self.eat(r"\u") {
                    let low = self.hexadecimal(4)?;
                    let joined = ((code - 0xD800) << 10) | (low.wrapping_sub(0xDC00) & 0x3FF);
                    return numbered(0x10000 + joined);
                }
                numbered(code)
            }
            other if other.is_ascii_alphabetic() => Err(format!(r"`\{other}` has no meaning here")),
            other => Ok(Item::One(other)),
        }
    }

    fn hexadecimal(&mut self, digits: usize) -> Step<u32> {
        let text: String = self.rest().iter().take(digits).collect();
        let code = u32::from_str_radix(&text, 16);
        match code {
            Ok(code) if text.chars().count() == digits => {
                self.at += digits;
                Ok(code)
            }
            _ => Err(format!("`{text}` are not {digits} hexadecimal digits")),
        }
    }

    /// A class behind its `[`.
    fn class(&mut self, depth: usize) -> Step<String> {
        if depth > CLASS_DEPTH_MAX {
            return Err("its classes are nested too deeply".into());
        }
        let mut out = "[".to_owned();
        if self.eat("^") {
            out.push('^');
        }
        let mut is_first = true;
        loop {
            let character = self.next().ok_or("a class is not closed")?;
            let item = match character {
                ']' if !is_first => break,
                '[' => Item::Class(self.class(depth + 1)?),
                '&' if !is_first && self.eat("&") => {
                    out.push_str("&&");
                    continue;
                }
                '\\' if self.eat("Q") => {
                    while !self.eat(r"\E") {
                        let quoted = self.next().ok_or("a class is not closed")?;
                        self.push_range(&mut out, quoted, quoted);
                    }
                    is_first = false;
                    continue;
                }
                '\\' => self.escaped()?,
                blank if self.flags.has_comments && blank.is_ascii_whitespace() => continue,
                other => Item::One(other),
            };
            is_first = false;
            match item {
                Item::Class(class) => out.push_str(&class),
                Item::One(from) => {
                    let to = self.range_end(from)?;
                    self.push_range(&mut out, from, to);
                }
            }
        }
        out.push(']');
        Ok(out)
    }

    /// The end of the range that begins with a character; the character itself if it begins none.
    fn range_end(&mut self, from: char) -> Step<char> {
        let begins = self.peek() == Some('-')
            && !matches!(self.rest().get(1), None | Some(']' | '['))
            && self.rest().get(1..3) != Some(&['&', '&'][..]);
        if !begins {
            return Ok(from);
        }
        self.at += 1;
        let to = match self.next() {
            Some('\\') => match self.escaped()? {
                Item::One(character) => character,
                Item::Class(_) => return Err("a range ends with a character".to_owned()),
            },
            Some(character) => character,
            None => return Err("a class is not closed".to_owned()),
        };
        if to < from {
            return Err(format!("the range `{from}-{to}` is the wrong way round"));
        }
        Ok(to)
    }

    fn push_range(&self, out: &mut String, from: char, to: char) {
        let mut push = |from: char, to: char| {
            push_plain(out, from);
            if from != to {
                out.push('-');
                push_plain(out, to);
            }
        };
        push(from, to);
        if !self.flags.ignores_case || self.flags.folds_unicode {
            return;
        }
        // The letters of the range in the other case.
        for (first, last, other) in [('a', 'z', 'A'), ('A', 'Z', 'a')] {
            let (low, high) = (from.max(first), to.min(last));
            if low <= high {
                let shifted = |letter: char| {
                    let shift = u32::from(letter) - u32::from(first);
                    char::from_u32(u32::from(other) + shift).unwrap_or(letter)
                };
                push(shifted(low), shifted(high));
            }
        }
    }
}

fn numbered(code: u32) -> Step<Item> {
    let character = char::from_u32(code);
    character
        .map(Item::One)
        .ok_or_else(|| format!("there is no character {code:X}"))
}

/// A character that no engine takes for syntax.
fn push_plain(out: &mut String, character: char) {
    if character.is_ascii() && !character.is_ascii_alphanumeric() {
        out.push_str(&format!(r"\x{{{:X}}}", u32::from(character)));
    } else {
        out.push(character);
    }
}
