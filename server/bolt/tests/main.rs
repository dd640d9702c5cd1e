//! The integration tests of `retrograph-bolt`, linked as one program.

#![allow(clippy::panic, reason = "a test fails by panicking")]

mod fuzz;
mod machine;
mod pack;
mod stream;
mod support;
mod values;
