//! The integration tests of `retrograph-daemon`, linked as one program.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod serving;
mod sessions;
