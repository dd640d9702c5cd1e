//! Counts and samples for the planner.

pub(crate) mod churn;
mod counts;
mod sample;
