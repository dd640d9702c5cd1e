//! A declared wording, such as `who directed {Movie}`. A placeholder is `{[parameter:]Label[.property]}`.

use std::fmt;

use crate::words::words;

/// The most placeholders of a wording. All combinations of so many names of a question are tried.
pub(crate) const PLACEHOLDERS_MAX: usize = 3;

/// The word that stands for a name. No text has it.
pub(crate) const NAME: &str = "{}";

/// Where names are looked up.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Namespace {
    pub label: String,
    pub property: String,
}

impl Namespace {
    /// The name of its full-text index.
    pub fn index(&self) -> String {
        format!("copilot.{self}")
    }
}

impl fmt::Display for Namespace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.label, self.property)
    }
}

/// A name that a question has to supply.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Placeholder {
    pub parameter: String,
    pub namespace: Namespace,
}

impl Placeholder {
    fn parse(text: &str) -> Option<Self> {
        let (parameter, rest) = text
            .split_once(':')
            .map_or((None, text), |(first, rest)| (Some(first), rest));
        let (label, property) = rest.split_once('.').unwrap_or((rest, "name"));
        let [parameter, label, property] =
            [parameter.unwrap_or(label), label, property].map(|part| {
                let part = part.trim();
                let is_word = part.starts_with(char::is_alphabetic)
                    && part.chars().all(|it| it == '_' || it.is_alphanumeric());
                is_word.then(|| part.to_owned())
            });
        Some(Self {
            parameter: parameter?,
            namespace: Namespace {
                label: label?,
                property: property?,
            },
        })
    }
}

/// One way to ask a question.
#[derive(Debug)]
pub(crate) struct Wording {
    /// The words, with [`NAME`] for each placeholder.
    pub words: Vec<String>,
    pub placeholders: Vec<Placeholder>,
}

impl Wording {
    /// Reads a wording, or says what is wrong with it.
    pub fn parse(text: &str) -> Result<Self, String> {
        let wrong = |what: &str| format!("the wording {text:?} {what}");
        let mut parts = text.split('{');
        let mut wording = Self {
            words: words(parts.next().unwrap_or_default()),
            placeholders: Vec::new(),
        };
        for part in parts {
            let parsed = part
                .split_once('}')
                .and_then(|(inside, rest)| Some((Placeholder::parse(inside)?, rest)));
            let (placeholder, rest) = parsed.ok_or_else(|| {
                wrong("needs placeholders such as {Movie}, {Movie.title} or {first:Person}")
            })?;
            if wording
                .placeholders
                .iter()
                .any(|other| other.parameter == placeholder.parameter)
            {
                return Err(wrong(
                    "has a placeholder twice; name them apart, as in {a:Person} and {b:Person}",
                ));
            }
            wording.placeholders.push(placeholder);
            wording.words.push(NAME.to_owned());
            wording.words.extend(words(rest));
        }
        match wording.placeholders.len() {
            count if count > PLACEHOLDERS_MAX => Err(wrong(&format!(
                "has more than {PLACEHOLDERS_MAX} placeholders"
            ))),
            count if count == wording.words.len() => Err(wrong("has no words")),
            _ => Ok(wording),
        }
    }

    /// The words that a question has in place of the only placeholder, if all its other words are those of the wording.
    pub fn name_in<'q>(&self, question: &'q [String]) -> Option<(&Namespace, &'q [String])> {
        let [placeholder] = &self.placeholders[..] else {
            return None;
        };
        let place = self.words.iter().position(|word| word == NAME)?;
        let name = question
            .strip_prefix(&self.words[..place])?
            .strip_suffix(&self.words[place + 1..])?;
        (!name.is_empty()).then_some((&placeholder.namespace, name))
    }
}
