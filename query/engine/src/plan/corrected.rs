//! The forms of queries that releases with earlier [semantics](SEMANTICS) answered wrongly.
//!
//! A wrong answer is never kept for the sake of replay. If an older receipt does not replay and its query has one of
//! these forms, the verdict names the form; any other receipt that does not replay `differs`.

use std::collections::BTreeSet;

use super::expression::Expression;
use super::operator::{Operator, Pipeline};
use super::visit;
use super::visit::each_pipeline;

/// Grows with each release that corrects answers. Receipts state it.
pub const SEMANTICS: u8 = 2;

/// A form whose answers were corrected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Corrected {
    /// `WHEN … THEN …`
    Branches,
    /// `RETURN DISTINCT -x AS x ORDER BY x + 1`
    ShadowedNames,
    /// A range of time, or a subquery with a time of its own.
    SeveralTimes,
    /// `n {a: 1, .*}`
    EntriesBeforeAll,
    /// `… NEXT … UNION …`
    UnionAfterNext,
    /// `apoc.text.sorensenDiceSimilarity`, `apoc.text.jaroWinklerDistance`
    TextSimilarity,
    /// `a < b` on nodes, relationships, paths or maps
    OrderOfElements,
    /// `SET n.a = n.b, n.b = n.a`
    SetItems,
}

impl Corrected {
    /// How messages call it.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Branches => "branches of WHEN",
            Self::ShadowedNames => "names that a projection defines anew",
            Self::SeveralTimes => "several times in one query",
            Self::EntriesBeforeAll => "entries before .* in a map projection",
            Self::UnionAfterNext => "UNION after NEXT",
            Self::TextSimilarity => "the Sørensen-Dice and Jaro-Winkler measures of APOC",
            Self::OrderOfElements => "comparisons of nodes, relationships, paths and maps",
            Self::SetItems => "items of one SET that read each other",
        }
    }

    /// The first semantics that has the correction.
    #[must_use]
    pub const fn since(self) -> u8 {
        match self {
            Self::OrderOfElements | Self::SetItems => 2,
            _ => 1,
        }
    }
}

/// Adds the forms that show in the operators and calls of a pipeline; the binder notes the others.
pub fn find(pipeline: &mut Pipeline, found: &mut BTreeSet<Corrected>) {
    const MEASURES: [&str; 2] = [
        "apoc.text.sorensenDiceSimilarity",
        "apoc.text.jaroWinklerDistance",
    ];
    each_pipeline(pipeline, &mut |pipeline| {
        found.extend(
            pipeline
                .steps
                .iter()
                .filter_map(|step| match step.operator {
                    Operator::Apply { view: Some(_), .. } => Some(Corrected::SeveralTimes),
                    Operator::Fork(_) => Some(Corrected::UnionAfterNext),
                    _ => None,
                }),
        );
    });
    visit::all_expressions(pipeline, &mut |expression| {
        if matches!(expression, Expression::Call(function, _) if MEASURES.contains(&function.name))
        {
            found.insert(Corrected::TextSimilarity);
        }
    });
}
