//! The words of questions, wordings and names. Stems and function words are English.

use retrograph_text::Analyzer;

/// The analyzer of the indexes of names.
pub(crate) const ANALYZER: &str = "standard-no-stop-words";

/// Words that a question may have or lack without asking for something else. Negations and comparisons are not among them.
const FUNCTION_WORDS: [&str; 45] = [
    "a", "an", "the", "is", "are", "was", "were", "be", "been", "s", "do", "does", "did", "has",
    "have", "had", "of", "in", "on", "for", "to", "by", "as", "at", "with", "that", "this", "it",
    "its", "what", "whats", "which", "can", "could", "you", "me", "please", "tell", "show", "list",
    "give", "name", "named", "called", "titled",
];

/// Words that say what kind of answer is wanted.
const INTERROGATIVES: [&str; 7] = ["who", "whom", "whose", "when", "where", "why", "how"];

fn analyze(analyzer: &str, text: &str) -> Vec<String> {
    let mut terms = Vec::new();
    if let Some(analyzer) = Analyzer::named(analyzer) {
        analyzer.analyze(text, 0, &mut |term, _| terms.push(term.to_owned()));
    }
    terms
}

/// The terms that an index of names has for a text.
pub(crate) fn terms(text: &str) -> Vec<String> {
    analyze(ANALYZER, text)
}

/// The words of a text in lower case. Unlike terms they have no punctuation, so that "Ana's" contains the name "Ana".
pub(crate) fn words(text: &str) -> Vec<String> {
    let terms = terms(text);
    let parts = terms
        .iter()
        .flat_map(|term| term.split(|letter: char| !letter.is_alphanumeric()));
    parts
        .filter(|part| !part.is_empty())
        .map(str::to_owned)
        .collect()
}

/// The stem of a word.
pub(crate) fn stem(word: &str) -> String {
    analyze("english", word)
        .pop()
        .unwrap_or_else(|| word.to_owned())
}

pub(crate) fn is_function_word(word: &str) -> bool {
    FUNCTION_WORDS.contains(&word)
}

pub(crate) fn is_interrogative(word: &str) -> bool {
    INTERROGATIVES.contains(&word)
}
