//! The integration tests of `retrograph-config`, linked as one program.

#![allow(clippy::panic, reason = "a test fails by panicking")]

mod load;
mod page;
