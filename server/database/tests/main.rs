//! The integration tests of `retrograph-server`, linked as one program.

#![allow(
    clippy::panic,
    clippy::unwrap_used,
    reason = "a test fails by panicking"
)]

mod backup;
mod cluster;
mod fork;
mod graphs;
mod incarnations;
mod receipts;
mod retention;
