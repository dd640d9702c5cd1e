//! Private queries.

use super::{Expression, NameOrParameter, Span};

/// `PRIVATE EPSILON e [DELTA d] [RELEASE name]` or `PRIVATE K k [RELEASE name]`.
#[derive(Clone, PartialEq, Debug)]
pub struct PrivateClause {
    /// How the answer is protected.
    pub protection: Protection,
    /// The release that is read; the latest if absent.
    pub release: Option<NameOrParameter>,
    /// The whole clause.
    pub span: Span,
}

/// How the answer of a private query is protected.
#[derive(Clone, PartialEq, Debug)]
pub enum Protection {
    /// By noise: differential privacy.
    Noise {
        /// The privacy loss.
        epsilon: Expression,
        /// The probability with which that bound may fail.
        delta: Option<Expression>,
    },
    /// By omitting groups of fewer than this many units: k-anonymity.
    Threshold(Expression),
}
