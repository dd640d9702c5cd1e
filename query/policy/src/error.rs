//! Why a policy is refused, or cannot be applied.

use std::fmt;

/// A place in the text of a policy. Both numbers begin at 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Position {
    /// The line.
    pub line: usize,
    /// The character within the line.
    pub column: usize,
}

impl Position {
    fn of(text: &str, offset: usize) -> Option<Self> {
        let before = text.get(..offset)?;
        let last_line = before.rsplit('\n').next()?;
        Some(Self {
            line: before.matches('\n').count() + 1,
            column: last_line.chars().count() + 1,
        })
    }
}

impl fmt::Display for Position {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "line {}, column {}", self.line, self.column)
    }
}

/// Why a policy is refused, or cannot be applied.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum PolicyError {
    /// The text of a policy is wrong.
    #[error("policy `{name}`{}: {message}", position.map(|at| format!(", {at}")).unwrap_or_default())]
    Invalid {
        /// The name of the policy.
        name: String,
        /// Where the mistake is, if it is at one place.
        position: Option<Position>,
        /// What is wrong.
        message: String,
    },
    /// A privilege cannot be written in Cedar.
    #[error("{0}")]
    Privilege(String),
    /// An attribute of the principal has another type than the declared one. The caller must be refused.
    #[error(
        "the user's attribute `{name}` is not of the type {expected} that the policies declare"
    )]
    MistypedAttribute {
        /// The attribute.
        name: String,
        /// Its type in Cedar's words.
        expected: String,
    },
    /// Cedar could not evaluate the policies. The caller must be refused.
    #[error("the policies cannot be evaluated: {0}")]
    Evaluation(String),
}

impl PolicyError {
    pub(crate) fn invalid(name: &str, message: impl Into<String>) -> Self {
        Self::Invalid {
            name: name.to_owned(),
            position: None,
            message: message.into(),
        }
    }

    /// A mistake at the first place where a word stands by itself in the text of a policy.
    #[must_use]
    pub fn at_word(name: &str, text: &str, word: &str, message: String) -> Self {
        let is_part = |character: char| character.is_alphanumeric() || character == '_';
        let mut found = text.match_indices(word).map(|(at, _)| at);
        let at = found.find(|at| {
            !text[..*at].ends_with(is_part) && !text[at + word.len()..].starts_with(is_part)
        });
        Self::Invalid {
            name: name.to_owned(),
            position: at.and_then(|at| Position::of(text, at)),
            message,
        }
    }

    /// One of Cedar's diagnostics about the text of a policy.
    pub(crate) fn diagnosed(name: &str, text: &str, diagnostic: &dyn miette::Diagnostic) -> Self {
        let label = diagnostic.labels().and_then(|mut labels| labels.next());
        let advice = diagnostic.help().map(|help| format!("; {help}"));
        Self::Invalid {
            name: name.to_owned(),
            position: label.and_then(|label| Position::of(text, label.offset())),
            message: format!("{diagnostic}{}", advice.unwrap_or_default()),
        }
    }

    pub(crate) fn evaluation(cause: impl fmt::Display) -> Self {
        Self::Evaluation(cause.to_string())
    }
}
