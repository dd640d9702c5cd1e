//! Decides which definition a question means.
//!
//! A *reading* takes some mentions for names, and the other words for the question proper. A reading is refused if it has a
//! word that no definition knows, because that word may change the meaning. It can mean only a definition that wants the same
//! kind of answer, gives its names the same roles, and has a wording that [says the same](crate::paraphrase). It is compared with
//! each wording of those that has the same placeholders, in two ways:
//!
//! - by *topics*, which are the relationship types of the query. A stem indicates the topics that all definitions with this
//!   stem share. So "wrote" comes to indicate `WRITTEN_BY`, while "film" indicates nothing;
//! - by the cosine of TF-IDF vectors of stems and pairs of stems.
//!
//! A wording fits if it is very similar to the reading, or if their topics agree: each of its topics is indicated, and each stem
//! that indicates any topics indicates one of them. The most similar wording wins.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::ops::Range;
use std::sync::Arc;

use crate::definition::Definition;
use crate::names::Mention;
use crate::paraphrase::{Paraphrases, contents};
use crate::wording::{NAME, Namespace, Placeholder};
use crate::words::{has_past_form, is_content, is_interrogative, is_past, stem, words};

/// The similarity from which a wording fits whatever topics are indicated.
const SIMILAR: f64 = 0.8;

/// Two interpretations whose similarities differ by less are equally good.
const MARGIN: f64 = 0.001;

type Topics = BTreeSet<Arc<str>>;

/// Features with their weights, of length 1.
type Vector = BTreeMap<String, f64>;

/// What a name is in its sentence, as far as word order tells: "who owns X" does not ask "what does X own".
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Role {
    Subject,
    Object,
    /// It follows "to".
    Recipient,
}

/// What is learned from one definition.
struct Profile {
    topics: Topics,
    /// The words of its wordings.
    vocabulary: BTreeSet<String>,
    /// The roles that its wordings give to their names.
    roles: BTreeSet<Vec<Role>>,
    /// One for each wording.
    vectors: Vec<Vector>,
    contents: Vec<Vec<String>>,
    /// The stems of the labels of its names.
    labels: BTreeSet<String>,
}

/// The definitions of a graph, prepared for comparison.
pub(crate) struct Matcher {
    pub definitions: Vec<Definition>,
    profiles: Vec<Profile>,
    /// All known stems, with the topics that each indicates.
    indicated: HashMap<String, Topics>,
    /// How many wordings have a feature.
    frequencies: HashMap<String, u32>,
    wordings: u32,
    paraphrases: Paraphrases,
}

/// A definition that a question may mean.
pub(crate) struct Interpretation<'m> {
    pub definition: &'m Definition,
    pub names: Vec<(&'m Placeholder, &'m Mention<'m>)>,
    /// Whether the question is about the past, and all wordings are about the present.
    pub is_in_other_tense: bool,
    has_topics: bool,
    similarity: f64,
}

impl Interpretation<'_> {
    fn rank(&self) -> f64 {
        // A wording that is repeated word for word beats all others.
        self.similarity + f64::from(u8::from(self.has_topics || self.similarity > 1.0 - MARGIN))
    }

    fn means_the_same(&self, other: &Self) -> bool {
        let has = |(placeholder, mention): &(&Placeholder, &Mention<'_>)| {
            other
                .names
                .iter()
                .any(|(theirs, named)| theirs == placeholder && named.nodes == mention.nodes)
        };
        self.definition.query.text == other.definition.query.text && self.names.iter().all(has)
    }
}

fn features(stems: &[String]) -> BTreeSet<String> {
    stems
        .iter()
        .cloned()
        .chain(stems.windows(2).map(|pair| pair.join(" ")))
        .collect()
}

fn stems(words: &[String]) -> Vec<String> {
    words
        .iter()
        .map(|word| {
            if word == NAME {
                word.clone()
            } else {
                stem(word)
            }
        })
        .collect()
}

impl Matcher {
    pub fn new(definitions: Vec<Definition>) -> Self {
        let (mut frequencies, mut wordings) = (HashMap::new(), 0);
        for wording in definitions
            .iter()
            .flat_map(|definition| &definition.wordings)
        {
            wordings += 1;
            for feature in features(&stems(&wording.words)) {
                *frequencies.entry(feature).or_default() += 1;
            }
        }
        let mut matcher = Self {
            definitions: Vec::new(),
            profiles: Vec::new(),
            indicated: HashMap::new(),
            frequencies,
            wordings,
            paraphrases: Paraphrases::default(),
        };
        for definition in definitions {
            matcher.learn(definition);
        }
        for place in 0..matcher.definitions.len() {
            let wordings = matcher.definitions[place].wordings.iter();
            matcher.profiles[place].roles = wordings
                .map(|wording| matcher.roles(&wording.words))
                .collect();
        }
        let are_alike =
            |one: &str, other: &str| matcher.indicated.get(one) == matcher.indicated.get(other);
        matcher.paraphrases =
            Paraphrases::learn(matcher.profiles.iter().map(|it| &it.contents), are_alike);
        matcher
    }

    fn learn(&mut self, definition: Definition) {
        let types = &definition.query.types;
        let topics = if types.is_empty() {
            Topics::from([Arc::clone(&definition.name)])
        } else {
            types.clone()
        };
        let vocabulary = BTreeSet::from_iter(
            definition
                .wordings
                .iter()
                .flat_map(|wording| wording.words.clone()),
        );
        let of_wordings = vocabulary.iter().map(|word| (word.clone(), topics.clone()));
        let of_types = types.iter().flat_map(|name| {
            words(name)
                .into_iter()
                .map(|word| (word, Topics::from([Arc::clone(name)])))
        });
        let of_labels = definition
            .namespaces()
            .into_iter()
            .flat_map(|it| words(&it.label))
            .map(|word| (word, Topics::new()));
        for (word, topics) in of_wordings
            .chain(of_types)
            .chain(of_labels)
            .filter(|(word, _)| is_content(word))
        {
            let shared = self
                .indicated
                .entry(stem(&word))
                .or_insert_with(|| topics.clone());
            shared.retain(|topic| topics.contains(topic));
        }
        let vectors = definition
            .wordings
            .iter()
            .map(|wording| self.vector(&stems(&wording.words)))
            .collect();
        self.profiles.push(Profile {
            topics,
            vocabulary,
            roles: BTreeSet::new(),
            vectors,
            contents: definition
                .wordings
                .iter()
                .map(|wording| contents(&wording.words))
                .collect(),
            labels: definition
                .namespaces()
                .into_iter()
                .flat_map(|it| stems(&words(&it.label)))
                .collect(),
        });
        self.definitions.push(definition);
    }

    fn vector(&self, stems: &[String]) -> Vector {
        let weight = |feature: &String| {
            let frequency = self.frequencies.get(feature).copied().unwrap_or(0);
            1.0 + (f64::from(self.wordings + 1) / f64::from(frequency + 1)).ln()
        };
        let features = features(stems);
        let length = features
            .iter()
            .map(|feature| weight(feature).powi(2))
            .sum::<f64>()
            .sqrt();
        features
            .into_iter()
            .map(|feature| (feature.clone(), weight(&feature) / length))
            .collect()
    }

    /// The role of each name. A name is the subject if the nearest word that indicates a topic follows it, unless "by" makes
    /// the sentence passive.
    fn roles(&self, words: &[String]) -> Vec<Role> {
        let is_topical = |word: &String| {
            is_content(word)
                && self
                    .indicated
                    .get(&stem(word))
                    .is_some_and(|topics| !topics.is_empty())
        };
        let role = |name: usize| {
            let verb = (0..words.len())
                .filter(|place| is_topical(&words[*place]))
                .min_by_key(|place| place.abs_diff(name));
            let is_passive = verb
                .and_then(|verb| words.get(verb + 1))
                .is_some_and(|next| next == "by");
            match verb {
                _ if words[..name].last().is_some_and(|before| before == "to") => Role::Recipient,
                Some(verb) if (verb > name) != is_passive => Role::Subject,
                _ => Role::Object,
            }
        };
        (0..words.len())
            .filter(|place| words[*place] == NAME)
            .map(role)
            .collect()
    }

    /// Where the names of all definitions are looked up.
    pub fn namespaces(&self) -> BTreeSet<&Namespace> {
        self.definitions
            .iter()
            .flat_map(Definition::namespaces)
            .collect()
    }

    /// Whether a word can be part of a question without being a name.
    pub fn knows(&self, word: &str) -> bool {
        !is_content(word) || self.indicated.contains_key(&stem(word))
    }

    /// What a question means: nothing, one thing, or several things that fit equally well.
    pub fn interpret<'m>(
        &'m self,
        question: &[String],
        mentions: &'m [Mention<'m>],
    ) -> Vec<Interpretation<'m>> {
        let wordings = self
            .definitions
            .iter()
            .flat_map(|definition| &definition.wordings);
        let names_max = wordings
            .map(|wording| wording.placeholders.len())
            .max()
            .unwrap_or(0);
        let (mut readings, mut all) = (vec![Vec::<&Mention<'_>>::new()], Vec::new());
        while let Some(names) = readings.pop() {
            all.extend(self.fitting(question, &names));
            let end = names.last().map_or(0, |last| last.words.end);
            let later = mentions
                .iter()
                .filter(|next| names.len() < names_max && next.words.start >= end);
            readings.extend(later.map(|next| [&names[..], &[next]].concat()));
        }
        // "The Fury" is meant, and not "Fury".
        let names = Vec::from_iter(
            all.iter()
                .flat_map(|one| &one.names)
                .map(|(_, mention)| mention.words.clone()),
        );
        let is_part = |part: &Range<usize>| {
            names
                .iter()
                .any(|whole| whole != part && whole.start <= part.start && part.end <= whole.end)
        };
        all.retain(|one| !one.names.iter().any(|(_, mention)| is_part(&mention.words)));
        let best = all.iter().map(Interpretation::rank).fold(0.0, f64::max);
        let mut meanings: Vec<Interpretation<'m>> = Vec::new();
        for one in all.into_iter().filter(|one| one.rank() > best - MARGIN) {
            if !meanings.iter().any(|other| other.means_the_same(&one)) {
                meanings.push(one);
            }
        }
        meanings
    }

    /// The wordings that fit one reading.
    fn fitting<'m>(
        &'m self,
        question: &[String],
        names: &[&'m Mention<'m>],
    ) -> Vec<Interpretation<'m>> {
        let mut words = question.to_vec();
        for name in names.iter().rev() {
            words.splice(name.words.clone(), [NAME.to_owned()]);
        }
        if !words.iter().all(|word| self.knows(word)) {
            return Vec::new();
        }
        let stems = stems(&words);
        let content = words
            .iter()
            .zip(&stems)
            .filter(|(word, _)| is_content(word));
        let indicated = content.filter_map(|(_, stem)| self.indicated.get(stem));
        let indicated = Vec::from_iter(indicated.filter(|topics| !topics.is_empty()));
        let (vector, roles, mut fitting) = (self.vector(&stems), self.roles(&words), Vec::new());
        let kind = |words: &[String]| {
            ["how", "when", "where", "why"].map(|it| words.iter().any(|word| word == it))
        };
        let asked = contents(&words);
        for (definition, profile) in self.definitions.iter().zip(&self.profiles) {
            let asks_alike = words
                .iter()
                .filter(|word| is_interrogative(word))
                .all(|word| profile.vocabulary.contains(word));
            let may_be_meant = asks_alike
                && profile.roles.contains(&roles)
                && definition
                    .wordings
                    .iter()
                    .any(|it| kind(&it.words) == kind(&words))
                && profile.contents.iter().any(|declared| {
                    self.paraphrases
                        .say_the_same(&asked, declared, &profile.labels)
                });
            if !may_be_meant {
                continue;
            }
            let is_in_other_tense = is_past(&words)
                && !definition
                    .wordings
                    .iter()
                    .any(|it| is_past(&it.words) || has_past_form(&it.words));
            let has_topics = indicated
                .iter()
                .all(|topics| !topics.is_disjoint(&profile.topics))
                && profile
                    .topics
                    .iter()
                    .all(|topic| indicated.iter().any(|topics| topics.contains(topic)));
            for (wording, other) in definition.wordings.iter().zip(&profile.vectors) {
                if !wording
                    .placeholders
                    .iter()
                    .map(|it| &it.namespace)
                    .eq(names.iter().map(|it| it.namespace))
                {
                    continue;
                }
                let similarity = vector
                    .iter()
                    .filter_map(|(feature, weight)| Some(weight * other.get(feature)?))
                    .sum();
                if has_topics || similarity >= SIMILAR {
                    let names = wording
                        .placeholders
                        .iter()
                        .zip(names.iter().copied())
                        .collect();
                    fitting.push(Interpretation {
                        definition,
                        names,
                        is_in_other_tense,
                        has_topics,
                        similarity,
                    });
                }
            }
        }
        fitting
    }
}
