//! Words of a query that are patterns.

/// A form that terms may have.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Pattern {
    /// The parts, in order.
    pub parts: Vec<Part>,
}

/// A part of a pattern.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Part {
    /// These characters.
    Text(String),
    /// One character.
    One,
    /// Any characters, also none.
    Any,
}

impl Pattern {
    /// The characters that every match starts with, and whether all that starts so matches.
    #[must_use]
    pub fn prefix(&self) -> (&str, bool) {
        match self.parts.as_slice() {
            [Part::Any] => ("", true),
            [Part::Text(text), Part::Any] => (text, true),
            [Part::Text(text), ..] => (text, false),
            _ => ("", false),
        }
    }

    /// The same with its characters changed as an analyzer would.
    #[must_use]
    pub fn map(&self, change: impl Fn(&str) -> String) -> Self {
        let parts = self.parts.iter().map(|part| match part {
            Part::Text(text) => Part::Text(change(text)),
            other => other.clone(),
        });
        Self {
            parts: parts.collect(),
        }
    }

    /// Whether a term has the form.
    #[must_use]
    pub fn matches(&self, term: &str) -> bool {
        // On a mismatch the last `*` takes one character more; going back further never helps.
        let (mut part, mut rest) = (0, term);
        let mut retry: Option<(usize, &str)> = None;
        loop {
            let stepped = match self.parts.get(part) {
                None if rest.is_empty() => return true,
                None => None,
                Some(Part::Text(text)) => rest.strip_prefix(text.as_str()),
                Some(Part::One) => rest.chars().next().map(|c| &rest[c.len_utf8()..]),
                Some(Part::Any) => {
                    retry = Some((part, rest));
                    Some(rest)
                }
            };
            match (stepped, &mut retry) {
                (Some(behind), _) => {
                    rest = behind;
                    part += 1;
                }
                (None, Some((any, from))) => {
                    let Some(c) = from.chars().next() else {
                        return false;
                    };
                    *from = &from[c.len_utf8()..];
                    rest = from;
                    part = *any + 1;
                }
                (None, None) => return false,
            }
        }
    }
}
