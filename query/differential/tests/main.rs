//! The integration tests of `retrograph-differential`, linked as one program.

#![allow(
    clippy::panic,
    clippy::unwrap_used,
    reason = "a test fails by panicking"
)]

mod fuzz;
mod leaks;
mod regressions;
mod short;
