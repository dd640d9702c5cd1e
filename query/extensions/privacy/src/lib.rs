//! Differentially private and k-anonymous aggregates over a graph.
//!
//! ```text
//!   PRIVATE … ── shape ──▶ PrivateQuery ── + Model ──▶ Plan ── rows of Plan::scan ──▶ Totals ── noise ──▶ rows
//! ```
//!
//! The guarantee is about one *unit*, such as a person: removing it, its relationships and all nodes that it owns changes
//! the distribution of an answer by at most ε and δ. It rests on four invariants:
//!
//! - Each row of the scan reads one unit, what that unit owns, and public data. `plan` checks this.
//! - The engine evaluates no expression of the analyst. `term` does, and turns every error into null.
//! - The contribution of a unit is bounded, whatever the order of the rows (`totals`).
//! - Noise is the exact discrete Laplace distribution, in integers (`noise`).
//!
//! This crate reads no graph and keeps no budget; `retrograph-budgets` does both.

mod answer;
mod cost;
mod model;
mod noise;
mod plan;
mod rewriter;
mod shape;
mod term;
#[cfg(test)]
mod tests;
mod totals;

pub use cost::{Accountant, BasicComposition, Cost};
pub use model::{Check, Model};
pub use plan::{Mechanism, Plan};
pub use rewriter::PrivateRewriter;
pub use totals::Totals;

/// A declaration, a cost or a query is refused. The reason never depends on the data.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct Refused(String);

impl From<Refused> for retrograph_engine::QueryError {
    fn from(refused: Refused) -> Self {
        retrograph_engine::RuntimeError::argument(refused.0).into()
    }
}

/// A name in backticks, for generated statements.
fn quoted(name: &str) -> String {
    format!("`{}`", name.replace('`', "``"))
}
