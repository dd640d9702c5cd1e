//! The parts of a text around a term, found without analysing the rest.
//!
//! Without stems a term is a part of its text in lower case, so a search for bytes finds all places where it may be. The text is cut
//! between a space and a letter of ASCII: there a word begins, whatever is before and behind.

use std::ops::Range;

use memchr::memmem::Finder;

use super::{Analyzer, Case, tables};

/// Finds the parts of texts that have a term, with at least so many words before and behind it.
pub struct Excerpts<'t> {
    term: Finder<'t>,
    before: usize,
    behind: usize,
    case: Case,
    /// The text at hand, as terms are spelt.
    folded: Vec<u8>,
}

impl<'t> Excerpts<'t> {
    /// None if the terms of the analyzer cannot be found so.
    pub fn new(analyzer: &Analyzer, term: &'t str, before: usize, behind: usize) -> Option<Self> {
        (analyzer.stemmer.is_none() && analyzer.case != Case::Turkish && !analyzer.is_whole()).then(
            || Self {
                term: Finder::new(term),
                before,
                behind,
                case: analyzer.case,
                folded: Vec::new(),
            },
        )
    }

    /// Those of a text, in order and apart from each other.
    pub fn of<'x>(&mut self, text: &'x str) -> Vec<&'x str> {
        if !self.fold(text) {
            return vec![text];
        }
        let bytes = text.as_bytes();
        let is_cut = |at: &usize| bytes[at - 1] == b' ' && bytes[*at].is_ascii_alphabetic();
        let next_cut = |at: usize| (at + 1..bytes.len()).find(is_cut).unwrap_or(bytes.len());
        let (mut parts, mut from) = (Vec::<Range<usize>>::new(), 0);
        while let Some(found) = self.term.find(&self.folded[from..]).map(|at| from + at) {
            let reached = parts.last().map_or(0, |last| last.end);
            let start = (reached + 1..=found).rev().filter(is_cut).nth(self.before);
            from = next_cut(found);
            let end = (0..self.behind).fold(from, |at, _| next_cut(at));
            match (start, parts.last_mut()) {
                (None, Some(last)) => last.end = end,
                _ => parts.push(start.unwrap_or(0)..end),
            }
            if end == bytes.len() {
                break;
            }
        }
        parts.into_iter().map(|part| &text[part]).collect()
    }

    /// Takes a text in hand; false if a letter of it has another length in lower case.
    fn fold(&mut self, text: &str) -> bool {
        text.as_bytes().clone_into(&mut self.folded);
        if self.case == Case::Kept {
            return true;
        }
        self.folded.make_ascii_lowercase();
        if text.is_ascii() {
            return true;
        }
        let mut lower = String::new();
        for (at, letter) in text.char_indices().filter(|(_, letter)| !letter.is_ascii()) {
            lower.clear();
            tables::lower_char(letter, &mut lower);
            if lower.len() != letter.len_utf8() {
                return false;
            }
            self.folded[at..at + lower.len()].copy_from_slice(lower.as_bytes());
        }
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_far_from_the_term_are_left_out() {
        let mut excerpts =
            Excerpts::new(Analyzer::named("standard").unwrap(), "bär", 1, 2).unwrap();
        assert_eq!(
            excerpts.of("a b BÄR c bär, d e f g - h Eisbär"),
            ["b BÄR c bär, d e ", "h Eisbär"]
        );
        assert!(excerpts.of("a b").is_empty());
    }
}
