//! The integration tests of `retrograph-jepsen`, linked as one program.

#![allow(clippy::panic, reason = "a test fails by panicking")]

mod crash;
