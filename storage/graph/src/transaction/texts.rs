//! How many rows of full-text indexes the change of one element may end and begin.
//!
//! A text has a row for each of its distinct terms, and whoever applies a change holds them all at once, some 200 bytes each. A record may
//! have ten million terms, so they are counted before the commit is proposed. Texts shorter than the limit cannot have more terms than
//! it, so only megabytes of text are counted term by term.

use std::collections::HashSet;
use std::hash::BuildHasher;

use foldhash::fast::FixedState;

use super::Result;
use crate::error::GraphError;
use crate::schema::catalog::Catalog;
use crate::schema::index::fulltext::{Fulltext, texts};
use crate::schema::index::{IndexSort, RuleKind};
use crate::store::encoding::record::ElementState;
use crate::value::Value;

/// The change of one element may end and begin so many rows of full-text indexes.
pub const TERM_ROWS_MAX: usize = 4 << 20;

/// About the memory that a term takes while it is applied, and the bytes of text in which one is expected.
const TERM_MEMORY: usize = 200;
const TERM_BYTES: usize = 4;

/// About the memory that the full-text indexes need to apply a change of an element from one state to another.
///
/// # Errors
/// The change has more than `limit` terms.
pub(super) fn memory_of_terms(
    catalog: &Catalog,
    [before, after]: [Option<&ElementState>; 2],
    limit: usize,
) -> Result<usize> {
    let mut values = Vec::new();
    for state in [before, after].into_iter().flatten() {
        for rule in catalog.rules_of(state) {
            if let RuleKind::Index(IndexSort::Fulltext(settings)) = rule.kind
                && rule.values_differ(before, after)
            {
                values.extend(
                    rule.keys
                        .iter()
                        .filter_map(|key| Some((settings, state.property(*key)?))),
                );
            }
        }
    }
    let all = values.iter().flat_map(|(_, value)| texts(value));
    let bytes: usize = all.map(|text| text.len() + 1).sum();
    let terms = values
        .iter()
        .map(|(settings, value)| term_count(*settings, value, limit + 1));
    match bytes > limit && terms.sum::<usize>() > limit {
        true => Err(GraphError::TooManyTerms { limit }),
        false => Ok(bytes / TERM_BYTES * TERM_MEMORY),
    }
}

/// How many distinct terms a value has, counted up to a number of them.
fn term_count(settings: Fulltext, value: &Value, most: usize) -> usize {
    let hasher = FixedState::default();
    let mut seen: HashSet<u64> = HashSet::new();
    settings
        .analyzer()
        .analyze_all(texts(value), &mut |term, _| {
            if seen.len() < most {
                seen.insert(hasher.hash_one(term));
            }
        });
    seen.len()
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use retrograph_text::Analyzer;

    use super::*;
    use crate::graph::Graph;
    use crate::ids::LabelId;
    use crate::log::commit::CommitInfo;
    use crate::schema::index::Target;
    use crate::transaction::Isolation;

    fn graph_with_index() -> (Arc<Graph>, LabelId, crate::ids::KeyId) {
        let graph = Graph::in_memory().unwrap();
        let transaction = graph.begin(Isolation::Serializable);
        let label = transaction.label_id("Doc").unwrap();
        let key = transaction.key_id("text").unwrap();
        let sort = IndexSort::Fulltext(Fulltext::new(Analyzer::named("whitespace"), false));
        transaction
            .create_rule(
                "texts",
                vec![Target::Label(label)],
                vec![key],
                RuleKind::Index(sort),
            )
            .unwrap();
        transaction.commit(CommitInfo::default()).unwrap();
        (graph, label, key)
    }

    #[test]
    fn terms_count_once_and_only_where_they_end_or_begin() {
        let (graph, label, key) = graph_with_index();
        let catalog = graph.replica().catalog.load_full();
        let node = |labels: &[LabelId], text: &str| ElementState::Node {
            labels: labels.to_vec(),
            properties: vec![(key, Value::string(text))],
        };
        let abc = node(&[label], "a b c");
        for (before, after, terms) in [
            (None, node(&[label], &"same ".repeat(100)), 1_usize),
            (None, abc.clone(), 3),
            (None, node(&[], "no label here"), 0),
            (Some(&abc), abc.clone(), 0),
            (Some(&abc), node(&[label], "d e"), 5),
        ] {
            let is_within =
                |limit| memory_of_terms(&catalog, [before, Some(&after)], limit).is_ok();
            assert!(is_within(terms));
            assert!(terms == 0 || !is_within(terms - 1));
        }
    }
}
