//! The integration tests of `retrograph-engine`, linked as one program.

#![allow(
    clippy::panic,
    clippy::unwrap_used,
    reason = "a test fails by panicking"
)]

mod builds;
mod compile;
mod contention;
mod errors;
mod execute;
mod execution;
mod functions_page;
mod giver;
mod history;
mod indexes;
mod layers;
mod merge;
mod past_answers;
mod paths;
mod plans;
mod replanning;
mod restricted;
mod rules;
mod scans;
mod shortcuts;
mod spill;
mod staged;
mod tickets;
mod trace;
mod transactions;
mod trials;
mod versions;
mod waiting;
