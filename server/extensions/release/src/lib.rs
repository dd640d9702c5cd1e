//! Releases: a change of one graph is rehearsed on a fork, judged on recorded traffic, promoted and rolled back.
//!
//! ```text
//!  starting ──▶ rehearsed ──▶ promoting ──▶ promoted ──▶ rolling back ──▶ rolled back
//!      │            │
//!      └────────────┴──▶ removed
//! ```
//!
//! `start` makes two forks on standby. The *candidate* gets the change and the *baseline* does not, so the two differ in
//! nothing else, not even in their load. `check` sends recorded requests to both. `promote` either switches the aliases of
//! the graph to the candidate, or makes the change again in place.
//!
//! Each step is a commit of `system`, which has a receipt. What a step needs in order to resume or to be undone is in the
//! release's record and in the history of the graphs, never in memory alone.

mod change;
mod in_place;
mod operator;
mod procedures;
mod record;
mod scorecard;
mod settings;
mod shadow;
mod statistics;
mod steps;
mod switch;
mod turns;

use retrograph_engine::{QueryError, RuntimeError};
use retrograph_graph::value::Value;

pub use procedures::attach;
pub use turns::thaw_abandoned;

fn refused(message: impl Into<String>) -> QueryError {
    RuntimeError::argument(message).into()
}

fn failed(error: impl std::error::Error) -> QueryError {
    refused(retrograph_errors::chain(&error))
}

fn int(number: u64) -> Value {
    Value::Int(number.cast_signed())
}
