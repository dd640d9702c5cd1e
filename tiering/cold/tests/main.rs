//! The integration tests of `retrograph-cold`, linked as one program.

#![allow(
    clippy::panic,
    clippy::unwrap_used,
    reason = "a test fails by panicking"
)]

mod columns;
mod history;
mod support;
mod tier;
