//! The words of questions, wordings and names. Stems and function words are English.

use crate::wording::NAME;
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

/// Common verbs whose past forms the stemmer does not know: the base form, and then those forms.
const IRREGULAR: [&[&str]; 26] = [
    &["write", "wrote", "written"],
    &["make", "made"],
    &["pay", "paid"],
    &["send", "sent"],
    &["sell", "sold"],
    &["buy", "bought"],
    &["hold", "held"],
    &["meet", "met"],
    &["run", "ran"],
    &["get", "got"],
    &["take", "took", "taken"],
    &["go", "went", "gone"],
    &["see", "saw", "seen"],
    &["say", "said"],
    &["lead", "led"],
    &["win", "won"],
    &["lose", "lost"],
    &["build", "built"],
    &["know", "knew", "known"],
    &["come", "came"],
    &["become", "became"],
    &["begin", "began", "begun"],
    &["speak", "spoke", "spoken"],
    &["keep", "kept"],
    &["bring", "brought"],
    &["spend", "spent"],
];

fn base_of(word: &str) -> Option<&'static str> {
    IRREGULAR
        .iter()
        .find(|forms| forms[1..].contains(&word))
        .map(|forms| forms[0])
}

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
    let word = base_of(word).unwrap_or(word);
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

/// Whether a word says what a question is about.
pub(crate) fn is_content(word: &str) -> bool {
    word != NAME && !is_function_word(word) && !is_interrogative(word)
}

/// Whether a sentence has the past form of a verb, which may be a participle.
pub(crate) fn has_past_form(words: &[String]) -> bool {
    let is_past_form = |word: &str| {
        base_of(word).is_some() || word.len() > 3 && word.ends_with("ed") && !word.ends_with("eed")
    };
    words
        .iter()
        .any(|word| is_content(word) && is_past_form(word))
}

/// Whether a sentence is about the past. Its first auxiliary decides, and without one the form of a verb.
pub(crate) fn is_past(words: &[String]) -> bool {
    let by_auxiliary = words.iter().find_map(|word| match word.as_str() {
        "was" | "were" | "did" | "had" => Some(true),
        "is" | "are" | "do" | "does" | "s" | "whats" => Some(false),
        _ => None,
    });
    by_auxiliary.unwrap_or_else(|| has_past_form(words))
}
