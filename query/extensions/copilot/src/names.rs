//! Finds the nodes whose names a question contains.

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;

use retrograph_engine::QueryError;
use retrograph_engine::functions::CallContext;
use retrograph_graph::TextSearch;
use retrograph_graph::ids::ElementId;
use retrograph_graph::value::Value;
use retrograph_text::Query;

use crate::wording::Namespace;
use crate::words::{terms, words};
use crate::{failed, refused};

/// How many of the best hits of an index are compared with the question.
const HITS: usize = 200;

/// How many mentions are kept, the longest first. Most others are common words that also name something.
const MENTIONS_MAX: usize = 12;

/// Some words of a question that are the whole name of a node.
pub(crate) struct Mention<'n> {
    pub namespace: &'n Namespace,
    pub words: Range<usize>,
    /// The nodes of that name, each with the name as it is stored.
    pub nodes: Vec<(ElementId, Arc<str>)>,
}

/// The mentions in a question, the longest first.
pub(crate) fn mentions<'n>(
    context: &CallContext<'_>,
    namespaces: &BTreeSet<&'n Namespace>,
    question: &str,
) -> Result<Vec<Mention<'n>>, QueryError> {
    let (read, asked) = (context.read, words(question));
    // A quoted term has no operators.
    let quoted = BTreeSet::from_iter(
        terms(question)
            .iter()
            .chain(&asked)
            .map(|term| format!("\"{}\"", term.replace(['"', '\\'], " "))),
    );
    let query = Query::parse(&Vec::from_iter(quoted).join(" ")).map_err(failed)?;
    let search = TextSearch {
        query: &query,
        analyzer: None,
        skip: 0,
        limit: Some(HITS),
    };
    let mut mentions: Vec<Mention<'n>> = Vec::new();
    for &namespace in namespaces {
        let name = namespace.index();
        let index = match read.text_index(&name) {
            Some(index) => index,
            // A policy that hides the label or the property also hides the index.
            None if read.is_restricted() => continue,
            None => {
                return Err(refused(format!(
                    "the index `{name}` was dropped; define a question about {} again",
                    namespace.label
                )));
            }
        };
        let Some(key) = read.catalog().key(&namespace.property) else {
            continue;
        };
        let mut held = 0_usize;
        let hits = read.search_text::<QueryError>(&index, &search, &mut |change| {
            held = held.saturating_add_signed(change);
            (context.check)(held)
        })?;
        for (node, _) in hits {
            let names = match read.property(node, key)? {
                Value::List(names) => names.to_vec(),
                name => vec![name],
            };
            for name in names {
                let Value::String(name) = name else { continue };
                // Lists write "DOE, Jane" for whom people call Jane Doe.
                let inverted = name
                    .split_once(',')
                    .map(|(last, first)| [words(first), words(last)].concat());
                for words in [words(&name)]
                    .into_iter()
                    .chain(inverted)
                    .flat_map(|form| places(&asked, &form))
                {
                    let found = (node, Arc::clone(&name));
                    match mentions
                        .iter_mut()
                        .find(|it| it.namespace == namespace && it.words == words)
                    {
                        Some(known) if known.nodes.iter().any(|(other, _)| *other == node) => {}
                        Some(known) => known.nodes.push(found),
                        None => mentions.push(Mention {
                            namespace,
                            words,
                            nodes: vec![found],
                        }),
                    }
                }
            }
        }
    }
    mentions.sort_by_key(|mention| std::cmp::Reverse(asked[mention.words.clone()].concat().len()));
    mentions.truncate(MENTIONS_MAX);
    for mention in &mut mentions {
        // Case and punctuation count only where they tell names apart.
        for spell in [str::to_owned, str::to_lowercase] {
            let is_quoted =
                |(_, name): &(ElementId, Arc<str>)| spell(question).contains(&spell(name));
            if mention.nodes.iter().any(is_quoted) {
                mention.nodes.retain(is_quoted);
            }
        }
    }
    Ok(mentions)
}

/// Where the words of a name stand in a question.
fn places(question: &[String], name: &[String]) -> Vec<Range<usize>> {
    let starts = (0..question.len())
        .filter(|start| !name.is_empty() && question[*start..].starts_with(name));
    starts.map(|start| start..start + name.len()).collect()
}
