//! Regular expressions as Java writes and reads them, which is what Cypher's `=~` is documented to take.
//!
//! [`translate`] turns an expression into one that says the same to the `regex` crate, which matches in
//! time linear in the text. What no such engine can do (look-around, backreferences, atomic groups and
//! possessive quantifiers) goes to one that goes back and tries again, and gives up after
//! [`STEPS_MAX`] steps with an error.

mod classes;
mod translate;

use std::cell::RefCell;
use std::ops::Range;
use std::rc::Rc;
use std::sync::Arc;

use hashbrown::HashMap;

use crate::base::error::{QueryError, RuntimeError, RuntimeKind};
use translate::{Extent, translate};

/// How many steps back one match may take.
const STEPS_MAX: usize = 1_000_000;

/// Expressions that come from data may be many: at this number a thread's cache starts anew.
const PATTERNS_MAX: usize = 64;

/// Compiled expressions by whether they match the whole of a text, and by their own.
type Known = [HashMap<Arc<str>, Rc<Pattern>>; 2];

thread_local! {
    static KNOWN: RefCell<Known> = RefCell::default();
}

/// A compiled expression.
pub(crate) enum Pattern {
    /// In linear time.
    Linear(regex::Regex),
    /// By trying.
    Trying(Box<fancy_regex::Regex>),
}

/// The groups of one match, the whole of it first; none for a group that took no part.
pub(crate) type Groups = Vec<Option<Range<usize>>>;

/// Whether an expression matches the whole of a text.
pub(crate) fn is_match(text: &str, written: &Arc<str>) -> Result<bool, QueryError> {
    match &*known(written, Extent::Whole)? {
        Pattern::Linear(regex) => Ok(regex.is_match(text)),
        Pattern::Trying(regex) => regex.is_match(text).map_err(|_| too_long(written)),
    }
}

/// Every place of a text where an expression matches, one behind the other.
pub(crate) fn matches(text: &str, written: &Arc<str>) -> Result<Vec<Groups>, QueryError> {
    let pattern = known(written, Extent::Anywhere)?;
    let mut found = Vec::new();
    match &*pattern {
        Pattern::Linear(regex) => {
            for groups in regex.captures_iter(text) {
                found.push(groups.iter().map(|group| Some(group?.range())).collect());
            }
        }
        Pattern::Trying(regex) => {
            for groups in regex.captures_iter(text) {
                let groups = groups.map_err(|_| too_long(written))?;
                found.push(groups.iter().map(|group| Some(group?.range())).collect());
            }
        }
    }
    Ok(found)
}

/// The names of the groups of an expression, by their numbers; none for those without a name.
pub(crate) fn group_names(written: &Arc<str>) -> Result<Vec<Option<String>>, QueryError> {
    let owned = |name: Option<&str>| name.map(str::to_owned);
    Ok(match &*known(written, Extent::Anywhere)? {
        Pattern::Linear(regex) => regex.capture_names().map(owned).collect(),
        Pattern::Trying(regex) => regex.capture_names().map(owned).collect(),
    })
}

fn known(written: &Arc<str>, extent: Extent) -> Result<Rc<Pattern>, QueryError> {
    KNOWN.with_borrow_mut(|known| {
        let known = &mut known[usize::from(extent == Extent::Whole)];
        if let Some(pattern) = known.get(written) {
            return Ok(Rc::clone(pattern));
        }
        let pattern = Rc::new(compile(written, extent)?);
        if known.len() >= PATTERNS_MAX {
            known.clear();
        }
        known.insert(Arc::clone(written), Rc::clone(&pattern));
        Ok(pattern)
    })
}

fn compile(written: &str, extent: Extent) -> Result<Pattern, QueryError> {
    let translated = translate(written, extent).map_err(|reason| invalid(written, &reason))?;
    let text = match extent {
        Extent::Whole => format!(r"\A(?:{})\z", translated.text),
        Extent::Anywhere => translated.text,
    };
    if translated.is_regular {
        let regex = regex::Regex::new(&text).map_err(|error| invalid(written, &error))?;
        return Ok(Pattern::Linear(regex));
    }
    let regex = fancy_regex::RegexBuilder::new(&text)
        .backtrack_limit(STEPS_MAX)
        .build()
        .map_err(|error| invalid(written, &error))?;
    Ok(Pattern::Trying(Box::new(regex)))
}

fn invalid(written: &str, reason: &dyn std::fmt::Display) -> QueryError {
    RuntimeError::new(
        RuntimeKind::SemanticError,
        "InvalidArgumentValue",
        format!("'{written}' is no regular expression that can be used here: {reason}"),
    )
    .into()
}

fn too_long(written: &str) -> QueryError {
    RuntimeError::argument(format!(
        "'{written}' takes more than {STEPS_MAX} steps on this text; expressions without look-around, \
         backreferences, atomic groups and possessive quantifiers have no such limit"
    ))
    .into()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// What Java's `String.matches` says of these.
    #[test]
    fn expressions_mean_what_they_mean_in_java() {
        let cases: &[(&str, &str, bool)] = &[
            ("٣", r"\d", false),
            ("3", r"\d", true),
            ("é", r"\w", false),
            ("é", r"(?U)\w", true),
            ("é", r"\W", true),
            ("a\u{a0}b", r"a\sb", false),
            ("a\u{a0}b", r"a\hb", true),
            ("a\u{b}b", r"a\sb", true),
            ("a\nb", r"a\vb", true),
            ("a\r\nb", r"a\Rb", true),
            ("é", "(?i)É", false),
            ("é", "(?iu)É", true),
            ("Abc", "(?i)aBC", true),
            ("Q", "(?i)[a-z]", true),
            ("É", "(?i)[é]", false),
            ("É", "(?iu)[é]", true),
            ("ab", "a(?i)B", true),
            ("Ab", "a(?i)B", false),
            ("aB", "(?i:a)b", false),
            ("a\r", "a.", false),
            ("a\u{85}", "a.", false),
            ("a\u{2028}", "a.", false),
            ("a\r", "(?s)a.", true),
            ("a\r", "(?d)a.", true),
            ("a\n", "(?d)a.", false),
            ("a.b", r"\Qa.b\E", true),
            ("axb", r"\Qa.b\E", false),
            ("a.bc+", r"\Qa.b\Ec\+", true),
            ("(a", r"\Q(a", true),
            ("a]b", r"a[\Q]\E]b", true),
            ("foobaz", "^(?!.*bar).*$", true),
            ("foobar", "^(?!.*bar).*$", false),
            ("ab", "(?<=x|^)ab", true),
            ("abab", r"(ab)\1", true),
            ("abac", r"(ab)\1", false),
            ("aa0", r"(a)\10", true),
            ("xx", r"(?<c>x)\k<c>", true),
            ("abc", "(?>ab)c", true),
            ("aaa", "a*+a", false),
            ("aaa", "a*a", true),
            ("a\n", r"a\Z", false),
            ("x-y", "[x-]-[-y]", true),
            ("d", "[a-d&&[^bc]]", true),
            ("b", "[a-d&&[^bc]]", false),
            ("~~", "[~~]+", true),
            ("a--b", "a[+--]{2}b", true),
            ("p", "[a-d[m-p]]", true),
            ("a", r"\p{Lower}", true),
            ("é", r"\p{Lower}", false),
            ("é", r"\p{javaLowerCase}", true),
            ("é", r"\p{IsAlphabetic}", true),
            ("λ", r"\p{InGreek}", true),
            ("λ", r"\p{IsGreek}", true),
            ("λ", r"\p{script=Greek}", true),
            ("Z", r"\p{Lu}\P{Lu}?", true),
            ("A", r"\x41", true),
            ("A", r"\u0041", true),
            ("😀", r"\uD83D\uDE00", true),
            ("😀", ".", true),
            ("A", r"\0101", true),
            ("a b", "(?x) a \\  b # a comment", true),
            ("#a", r"\#a", true),
            ("}", "}", true),
            ("", "", true),
            ("é b", r".*\bb", true),
        ];
        for (text, written, expected) in cases {
            let found = is_match(text, &Arc::from(*written));
            let found = found.unwrap_or_else(|error| panic!("{written}: {error}"));
            assert_eq!(found, *expected, "{text:?} =~ {written:?}");
        }
    }

    #[test]
    fn what_java_refuses_is_refused() {
        for written in [
            "[",
            "(a",
            "a)",
            "*a",
            "a**",
            r"\y",
            r"\p{Nonsense}",
            "a{2",
            "[b-a]",
            r"\",
            "(?z)a",
        ] {
            assert!(is_match("a", &Arc::from(written)).is_err(), "{written}");
        }
    }

    #[test]
    fn an_expression_that_tries_for_ever_is_given_up() {
        let text = "a".repeat(40);
        let error = is_match(&text, &Arc::from(r"(?=a)(a|a)*\1b")).expect_err("too many steps");
        assert!(error.to_string().contains("steps"), "{error}");
        assert!(!is_match(&text, &Arc::from("(a|a)*b")).expect("linear time"));
    }

    #[test]
    fn matches_come_with_their_groups() {
        let found = matches("a1 b2", &Arc::from(r"([a-z])(\d)(x)?")).expect("matches");
        assert_eq!(found.len(), 2);
        assert_eq!(found[1], [Some(3..5), Some(3..4), Some(4..5), None]);
        let names = group_names(&Arc::from("(?<one>a)(b)")).expect("names");
        assert_eq!(names, [None, Some("one".to_owned()), None]);
    }
}
