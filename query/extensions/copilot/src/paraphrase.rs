//! Whether two sentences say the same: they have the same content stems as often, up to synonyms and fillers.
//!
//! Both are learned from the wordings of one definition, which say the same by declaration. From "who owns X" and "who holds
//! X" follows that "hold" stands for "own". From "who owns X" and "who really owns X" follows that "really" means nothing.

use std::collections::{BTreeSet, HashSet};

use crate::words::{is_content, stem};

/// The stems of the words of a sentence that say what it is about, with their repetitions.
pub(crate) fn contents(words: &[String]) -> Vec<String> {
    words
        .iter()
        .filter(|word| is_content(word))
        .map(|word| stem(word))
        .collect()
}

/// What the wordings of all definitions tell about words.
#[derive(Default)]
pub(crate) struct Paraphrases {
    synonyms: HashSet<(String, String)>,
    fillers: HashSet<String>,
}

impl Paraphrases {
    /// Learns from the [contents] of the wordings of each definition. `are_alike` tells whether two stems indicate the same topics.
    pub(crate) fn learn<'a>(
        definitions: impl Iterator<Item = &'a Vec<Vec<String>>>,
        are_alike: impl Fn(&str, &str) -> bool,
    ) -> Self {
        let definitions = Vec::from_iter(
            definitions
                .map(|wordings| BTreeSet::from_iter(wordings.iter().map(BTreeSet::from_iter))),
        );
        // For each ordered pair of wordings, the stems that only the first has, and those that only the second has.
        let differences = || {
            let pairs = definitions.iter().flat_map(|all| {
                all.iter()
                    .flat_map(move |one| all.iter().map(move |other| (one, other)))
            });
            pairs.map(|(one, other)| {
                (
                    Vec::from_iter(one.difference(other).copied()),
                    Vec::from_iter(other.difference(one).copied()),
                )
            })
        };
        let mut learned = Self::default();
        for (own, others) in differences() {
            for stem in &own {
                let [mut here, mut there] =
                    [&own, &others].map(|side| side.iter().filter(|it| are_alike(it, stem)));
                if let (None, Some(synonym), None) = (here.nth(1), there.next(), there.next()) {
                    learned
                        .synonyms
                        .insert(((*stem).clone(), (*synonym).clone()));
                }
            }
        }
        for (own, others) in differences().filter(|(own, others)| others.len() < own.len()) {
            if others
                .iter()
                .all(|other| own.iter().any(|stem| learned.are_synonyms(other, stem)))
            {
                let rest =
                    Vec::from_iter(own.iter().filter(|stem| {
                        !others.iter().any(|other| learned.are_synonyms(other, stem))
                    }));
                learned
                    .fillers
                    .extend(rest.into_iter().map(|stem| (*stem).clone()));
            }
        }
        learned
    }

    fn are_synonyms(&self, one: &str, other: &str) -> bool {
        self.synonyms.contains(&(one.to_owned(), other.to_owned()))
    }

    /// Whether the contents of a question say what those of a wording do. The stems in `labels` may be added or left out.
    pub(crate) fn say_the_same(
        &self,
        asked: &[String],
        declared: &[String],
        labels: &BTreeSet<String>,
    ) -> bool {
        let is_free = |stem: &&String| self.fillers.contains(*stem) || labels.contains(*stem);
        let (mut extra, mut lacking) = (Vec::new(), Vec::from_iter(declared));
        for stem in asked {
            match lacking.iter().position(|it| *it == stem) {
                Some(at) => drop(lacking.remove(at)),
                None => extra.push(stem),
            }
        }
        // Synonyms go to the stems that need one first.
        extra.sort_by_key(is_free);
        lacking.sort_by_key(is_free);
        extra.retain(|stem| {
            lacking
                .iter()
                .position(|it| self.are_synonyms(stem, it))
                .map(|at| lacking.remove(at))
                .is_none()
        });
        extra.iter().chain(&lacking).all(is_free)
    }
}
