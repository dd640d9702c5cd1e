//! The asker's set while it is read.

use std::collections::{BTreeMap, BTreeSet};

use retrograph_psi::{PsiError, Rule, SET_ELEMENTS_MAX, Selector};

use crate::failure::Failure;

/// The selectors, the spellings of each, and the number of skipped texts.
type Finished = (Vec<Selector>, Vec<Vec<String>>, u64);

/// Each selector with the spellings in which it was given.
pub struct Elements {
    rule: Rule,
    spellings: BTreeMap<Selector, BTreeSet<String>>,
    skipped: u64,
}

impl Elements {
    pub const fn new(rule: Rule) -> Self {
        Self {
            rule,
            spellings: BTreeMap::new(),
            skipped: 0,
        }
    }

    /// Forgets all that was added.
    pub fn clear(&mut self) {
        *self = Self::new(self.rule);
    }

    /// Adds a text, or counts it as skipped if the rule leaves nothing of it.
    pub fn add(&mut self, text: &str) -> Result<(), PsiError> {
        match self.rule.apply(text)? {
            Some(selector) => drop(
                self.spellings
                    .entry(selector)
                    .or_default()
                    .insert(text.to_owned()),
            ),
            None => self.skipped += 1,
        }
        match self.spellings.len() > SET_ELEMENTS_MAX {
            true => Err(PsiError::ManyElements),
            false => Ok(()),
        }
    }

    /// The order of the selectors does not depend on that of the input.
    pub fn finish(self) -> Result<Finished, Failure> {
        if self.spellings.is_empty() {
            return Err(Failure::new(format!(
                "your set is empty under the offer's rule `{}`",
                self.rule.name()
            )));
        }
        let (selectors, spellings) = self
            .spellings
            .into_iter()
            .map(|(selector, texts)| (selector, Vec::from_iter(texts)))
            .unzip();
        Ok((selectors, spellings, self.skipped))
    }
}
