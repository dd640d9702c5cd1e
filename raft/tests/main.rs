//! The integration tests of `retrograph-raft`, linked as one program.

#![allow(clippy::panic, reason = "a test fails by panicking")]

mod driver;
mod group;
mod log;
mod simulation;
