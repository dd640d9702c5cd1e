//! The elements of a set, and the rules that make different spellings equal.

use std::fmt;

use serde::{Deserialize, Serialize};
use unicode_normalization::UnicodeNormalization as _;

use crate::{PsiError, SELECTOR_BYTES_MAX};

/// A normalised element. Its text cannot be read or printed outside this crate.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Selector(Box<[u8]>);

impl Selector {
    pub(crate) fn bytes(&self) -> &[u8] {
        &self.0
    }
}

impl fmt::Debug for Selector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Selector(..)")
    }
}

/// How both sides normalise their elements. The responder declares it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Rule {
    /// The text as it is.
    Exact,
    /// NFKC and lower case, with single spaces between the words.
    Text,
    /// NFKC and lower case, with only the letters and digits.
    Alphanumeric,
    /// Only the digits 0 to 9, after NFKC.
    Digits,
}

impl Rule {
    /// All rules.
    pub const ALL: [Self; 4] = [Self::Exact, Self::Text, Self::Alphanumeric, Self::Digits];

    /// Its name in offers and commitments.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Exact => "exact",
            Self::Text => "text",
            Self::Alphanumeric => "alphanumeric",
            Self::Digits => "digits",
        }
    }

    /// The rule of a name.
    #[must_use]
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|rule| rule.name() == name)
    }

    /// Normalises a text. Returns `None` if nothing is left of it, because all such texts would match each other.
    ///
    /// # Errors
    /// The text is too long.
    pub fn apply(self, text: &str) -> Result<Option<Selector>, PsiError> {
        if text.len() > SELECTOR_BYTES_MAX {
            return Err(PsiError::LongSelector);
        }
        let folded = || String::from_iter(text.nfkc()).to_lowercase();
        let normal: String = match self {
            Self::Exact => text.to_owned(),
            Self::Text => Vec::from_iter(folded().split_whitespace()).join(" "),
            Self::Alphanumeric => folded().chars().filter(|c| c.is_alphanumeric()).collect(),
            Self::Digits => text.nfkc().filter(char::is_ascii_digit).collect(),
        };
        Ok((!normal.is_empty()).then(|| Selector(normal.into_bytes().into())))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_rule_joins_the_spellings_that_it_declares() {
        let normal = |rule: Rule, text| rule.apply(text).expect("short").map(|it| it.0.into_vec());
        for (rule, text, expected) in [
            (Rule::Exact, " Åb-1 ", " Åb-1 "),
            (Rule::Text, " A\u{30a}sa\u{a0}\tLUND ", "åsa lund"),
            (Rule::Alphanumeric, "ＮＯ 12-34/é", "no1234é"),
            (Rule::Digits, "+47 (５5) 01", "475501"),
        ] {
            assert_eq!(normal(rule, text), Some(expected.into()), "{rule:?}");
            assert_eq!(normal(rule, ""), None);
            assert_eq!(Rule::from_name(rule.name()), Some(rule));
            assert_eq!(rule.apply(&"1".repeat(1_025)), Err(PsiError::LongSelector));
        }
        assert_eq!(normal(Rule::Digits, "unknown"), None);
        assert!(!format!("{:?}", Rule::Text.apply("canary")).contains("99"));
    }
}
