//! What a view stores, and how a query is answered from that. These modules work on syntax trees alone.

pub(crate) mod definition;
pub(crate) mod expression;
pub(crate) mod grouping;
pub(crate) mod pattern;
mod renaming;
pub(crate) mod rewrite;
