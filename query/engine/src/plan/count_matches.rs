//! The step that counts the matches of a branch of a pattern.

use super::expression::Slot;
use super::operator::Pipeline;

/// Counts the matches of a branch that hangs at one node.
#[derive(Clone, Debug)]
pub struct CountMatches {
    /// That node.
    pub from: Slot,
    /// All matches. They depend on nothing of the row but that node.
    pub all: Matches,
    /// Those of them that do not count for a row, such as the ones that lead back to where the row came from.
    pub left_out: Option<Matches>,
    /// Whether a row without matches counts once, as after an `OPTIONAL MATCH`.
    pub is_optional: bool,
    /// Where the number goes.
    pub slot: Slot,
}

/// A pipeline whose rows are counted.
#[derive(Clone, Debug)]
pub struct Matches {
    /// Its steps, which treat each row by itself.
    pub pipeline: Pipeline,
    /// Says for how many matches a row stands, unless each stands for one.
    pub weight: Option<Slot>,
}

impl CountMatches {
    /// What is counted: all matches, and then those that are left out.
    pub fn parts(&self) -> impl Iterator<Item = &Matches> {
        std::iter::once(&self.all).chain(&self.left_out)
    }

    /// The same, to be changed.
    pub fn parts_mut(&mut self) -> impl Iterator<Item = &mut Matches> {
        std::iter::once(&mut self.all).chain(&mut self.left_out)
    }
}
