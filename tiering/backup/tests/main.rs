//! The integration tests of `retrograph-backup`, linked as one program.

#![allow(
    clippy::panic,
    clippy::unwrap_used,
    reason = "a test fails by panicking"
)]

mod archive;
mod damage;
mod interruptions;
mod stores;
mod support;
