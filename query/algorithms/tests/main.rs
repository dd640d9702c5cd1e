//! The integration tests of `retrograph-algorithms`, linked as one program.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod naive;
mod shortest;
