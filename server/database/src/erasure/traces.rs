//! The values of some elements, by which a text is known to concern them.
//!
//! A text *quotes* a value if it has the value as whole words, in any case. A number counts only beside the name of its property,
//! and a boolean never does.

use std::collections::HashSet;
use std::sync::Arc;

use aho_corasick::AhoCorasick;
use retrograph_engine::output::element_id;
use retrograph_engine::{Collected, Output, Parameters, QueryError, RunOptions};
use retrograph_graph::Graph;
use retrograph_graph::ids::{ElementId, KeyId};
use retrograph_graph::redaction::Subject;
use retrograph_graph::value::Value;

use super::failed;
use crate::database::Database;

/// A text that stands for a value.
pub(super) struct Quote {
    text: String,
    /// Whether it counts only beside the name of its property.
    is_number: bool,
    property: Arc<str>,
    value: Value,
    is_of_node: bool,
}

/// See the module.
pub struct Traces {
    pub(super) elements: HashSet<ElementId>,
    quotes: Vec<Quote>,
    /// Finds the texts of the quotes, by their places.
    finder: AhoCorasick,
}

/// A text in the form in which texts are compared: without case, and without the escapes of literals.
pub(super) fn folded(text: &str) -> String {
    let mut parts = text.split('\\');
    let mut plain = Vec::from_iter(parts.next().unwrap_or_default().encode_utf16());
    for part in parts {
        // The two halves of a character beyond 16 bits have an escape each.
        let digits = part
            .strip_prefix('u')
            .and_then(|rest| rest.split_at_checked(4));
        let unit =
            digits.and_then(|(digits, rest)| Some((u16::from_str_radix(digits, 16).ok()?, rest)));
        plain.extend(unit.map(|(unit, _)| unit));
        plain.extend(unit.map_or(part, |(_, rest)| rest).encode_utf16());
    }
    String::from_utf16_lossy(&plain).to_lowercase()
}

fn is_whole(text: &str, start: usize, end: usize) -> bool {
    let is_part = |neighbour: Option<char>| neighbour.is_some_and(char::is_alphanumeric);
    !is_part(text[..start].chars().next_back()) && !is_part(text[end..].chars().next())
}

/// Whether a folded text has a name as whole words.
pub(super) fn has_name(text: &str, name: &str) -> bool {
    let name = folded(name);
    let mut places = text.match_indices(&name);
    places.any(|(start, _)| is_whole(text, start, start + name.len()))
}

/// Visits the texts of the simple values in a value, each with whether it is a number.
fn each_text(value: &Value, each: &mut dyn FnMut(&str, bool)) {
    match value {
        Value::Null | Value::Bool(_) => {}
        Value::String(text) => each(text, false),
        Value::List(items) => items.iter().for_each(|item| each_text(item, each)),
        Value::Map(entries) => entries.values().for_each(|item| each_text(item, each)),
        Value::Int(_) | Value::Float(_) => each(&value.to_string(), true),
        other => {
            // A date or a time is shown in quotation marks, which a text need not have.
            let shown = other.to_string();
            each(shown.split('\'').nth(1).unwrap_or(&shown), false);
        }
    }
}

/// A text followed by those of some values, folded.
pub(super) fn text_with<'v>(text: &str, values: impl IntoIterator<Item = &'v Value>) -> String {
    let mut all = text.to_owned();
    for value in values {
        each_text(value, &mut |text, _| all.extend(["\n", text]));
    }
    folded(&all)
}

impl Traces {
    /// Those of the values that an erasure takes from the subjects that a graph has.
    ///
    /// # Errors
    /// The graph cannot be read.
    pub fn of_subjects(graph: &Arc<Graph>, subjects: &[Subject]) -> Result<Self, QueryError> {
        let mut all = Vec::new();
        for subject in subjects {
            if graph.has_subject(subject)? {
                all.push((subject.element, Some(graph.erased_keys(subject)?)));
            }
        }
        Self::of(graph, all)
    }

    /// Those of some properties of elements, or of all their properties.
    pub(super) fn of(
        graph: &Arc<Graph>,
        elements: Vec<(ElementId, Option<Vec<KeyId>>)>,
    ) -> Result<Self, QueryError> {
        let (catalog, mut quotes) = (graph.read_latest().catalog(), Vec::new());
        for (element, keys) in &elements {
            for (key, value) in graph.values_of(*element)? {
                let is_wanted = keys.as_ref().is_none_or(|keys| keys.contains(&key));
                let Some(property) = catalog.key_name(key).filter(|_| is_wanted) else {
                    continue;
                };
                each_text(&value, &mut |text, is_number| {
                    // The numbers of a vector would be found in any other vector.
                    if !(text.trim().is_empty() || is_number && matches!(value, Value::List(_))) {
                        quotes.push(Quote {
                            text: folded(text),
                            is_number,
                            property: Arc::clone(&property),
                            value: value.clone(),
                            is_of_node: matches!(element, ElementId::Node(_)),
                        });
                    }
                });
            }
        }
        quotes.retain(|quote| !quote.text.is_empty());
        Ok(Self {
            elements: elements.into_iter().map(|(element, _)| element).collect(),
            finder: AhoCorasick::new(quotes.iter().map(|it| &it.text)).map_err(failed)?,
            quotes,
        })
    }

    pub(super) const fn has_values(&self) -> bool {
        !self.quotes.is_empty()
    }

    /// The places of the values that a folded text quotes.
    fn quoted<'a>(&'a self, text: &'a str) -> impl Iterator<Item = usize> + 'a {
        let found = self.finder.find_overlapping_iter(text);
        found
            .filter(|found| is_whole(text, found.start(), found.end()))
            .map(|found| found.pattern().as_usize())
            .filter(|at| !self.quotes[*at].is_number || has_name(text, &self.quotes[*at].property))
    }

    /// Whether a folded text quotes any of the values.
    pub(super) fn is_quoted_in(&self, text: &str) -> bool {
        self.quoted(text).next().is_some()
    }

    /// Whether a part of an answer has one of the elements or of their values.
    pub(super) fn is_shown_in(&self, output: &Output) -> bool {
        let has = |element: ElementId| self.elements.contains(&element);
        match output {
            Output::Value(value) => {
                self.is_quoted_in(&text_with("", [value]))
                    || self.quotes.iter().any(|it| it.value == *value)
            }
            Output::List(items) => items.iter().any(|item| self.is_shown_in(item)),
            Output::Map(entries) => entries.values().any(|item| self.is_shown_in(item)),
            Output::Node(node) => has(node.id.into()),
            Output::Relationship(relationship) => has(relationship.id.into()),
            Output::Path(path) => {
                path.nodes.iter().any(|node| has(node.id.into()))
                    || path.relationships.iter().any(|(it, _)| has(it.id.into()))
            }
        }
    }

    /// Gives a test of whether a text, with some values, gives one of the values away. A value that another element has for the same
    /// property, such as the name of a city, gives nothing away, unless the text is of a write and names the property.
    pub fn reveals<'a>(
        &'a self,
        database: &'a Database,
        graph: &'a Arc<Graph>,
    ) -> impl FnMut(&str, &Parameters, bool) -> Result<bool, QueryError> + 'a {
        let mut known = vec![None; self.quotes.len()];
        move |text, values, is_write| {
            let keys = values.values().filter(|_| is_write).flat_map(names_in);
            let text = text_with(
                &String::from_iter([text].into_iter().chain(keys)),
                values.values(),
            );
            for at in self.quoted(&text) {
                let quote = &self.quotes[at];
                if is_write && has_name(&text, &quote.property) {
                    return Ok(true);
                }
                let is_shared = match known[at] {
                    Some(is_shared) => is_shared,
                    None => *known[at].insert(self.is_shared(database, graph, quote)?),
                };
                if !is_shared {
                    return Ok(true);
                }
            }
            Ok(false)
        }
    }

    /// Whether an element that is not among these has a value now.
    fn is_shared(
        &self,
        database: &Database,
        graph: &Arc<Graph>,
        quote: &Quote,
    ) -> Result<bool, QueryError> {
        let pattern = if quote.is_of_node {
            "(e)"
        } else {
            "()-[e]->()"
        };
        let text = format!(
            "MATCH {pattern} WHERE e.`{}` = $value AND NOT elementId(e) IN $own RETURN 1 LIMIT 1",
            quote.property.replace('`', "``")
        );
        let own = self
            .elements
            .iter()
            .map(|it| Value::string(element_id(*it)));
        let parameters = Parameters::from([
            ("value".to_owned(), quote.value.clone()),
            ("own".to_owned(), Value::List(own.collect())),
        ]);
        let mut found = Collected::default();
        let engine = database.engine();
        engine.run(
            graph,
            &text,
            &parameters,
            &RunOptions::default(),
            &mut found,
        )?;
        Ok(!found.rows.is_empty())
    }
}

/// The keys of the maps in a value, each after a line break. A write can take the names of properties from them.
fn names_in(value: &Value) -> Vec<&str> {
    match value {
        Value::List(items) => items.iter().flat_map(names_in).collect(),
        Value::Map(entries) => {
            let named = entries
                .iter()
                .map(|(name, item)| [vec!["\n", &**name], names_in(item)].concat());
            named.flatten().collect()
        }
        _ => Vec::new(),
    }
}
