//! A declared question: its wordings and its query.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::evidence::CitedQuery;
use crate::wording::{Namespace, Wording};

const NAME_BYTES_MAX: usize = 100;
const WORDINGS_MAX: usize = 200;
const QUERY_BYTES_MAX: usize = 16 << 10;

/// The longest question, and the longest wording.
pub(crate) const QUESTION_BYTES_MAX: usize = 1_000;

pub(crate) struct Definition {
    pub name: Arc<str>,
    pub wordings: Vec<Wording>,
    pub query: CitedQuery,
}

impl Definition {
    /// Checks a declaration as far as that needs no graph.
    pub fn new(name: Arc<str>, wordings: &[Arc<str>], query: &str) -> Result<Self, String> {
        if name.is_empty() || name.len() > NAME_BYTES_MAX {
            return Err(format!(
                "the name of a question has 1 to {NAME_BYTES_MAX} bytes"
            ));
        }
        if !(1..=WORDINGS_MAX).contains(&wordings.len())
            || wordings.iter().any(|it| it.len() > QUESTION_BYTES_MAX)
        {
            return Err(format!(
                "a question has 1 to {WORDINGS_MAX} wordings of at most {QUESTION_BYTES_MAX} bytes each"
            ));
        }
        if query.len() > QUERY_BYTES_MAX {
            return Err(format!(
                "the query of a question has at most {QUERY_BYTES_MAX} bytes"
            ));
        }
        let wordings = wordings
            .iter()
            .map(|text| Wording::parse(text))
            .collect::<Result<Vec<_>, _>>()?;
        let placeholders = BTreeSet::from_iter(&wordings[0].placeholders);
        if wordings
            .iter()
            .any(|other| BTreeSet::from_iter(&other.placeholders) != placeholders)
        {
            return Err("all wordings of a question need the same placeholders".to_owned());
        }
        let query = CitedQuery::new(
            query,
            &placeholders
                .iter()
                .map(|it| it.parameter.as_str())
                .collect(),
        )?;
        Ok(Self {
            name,
            wordings,
            query,
        })
    }

    /// Where its names are looked up.
    pub fn namespaces(&self) -> BTreeSet<&Namespace> {
        self.wordings
            .iter()
            .flat_map(|wording| &wording.placeholders)
            .map(|it| &it.namespace)
            .collect()
    }
}
