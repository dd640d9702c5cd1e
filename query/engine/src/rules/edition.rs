//! Planner editions.
//!
//! A receipt records the edition that planned its query. The editions of releases stay, so that a replay makes the same plan.

/// A version of the planner. A release that can give a query another plan has a new edition.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Edition {
    /// The edition of the first release that had receipts.
    Pushdown = 13,
    /// Consecutive `MATCH` clauses are one pattern whenever that is cheaper, and that pattern has other orders to try. A walk may
    /// give each end once if a `UNION`, an `IN` or a step after a `CALL` drops the duplicates.
    #[default]
    Clauses = 14,
}
