//! The integration tests of `retrograph-receipt`, linked as one program.

#![allow(
    clippy::panic,
    clippy::unwrap_used,
    reason = "a test fails by panicking"
)]

mod answers;
mod vectors;
