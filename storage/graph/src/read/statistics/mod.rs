//! Counts and samples for the planner.

pub(crate) mod churn;
mod counts;
pub(crate) mod sample;
