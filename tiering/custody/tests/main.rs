//! Holds, erasure and escrow on a database in this process.

#![allow(clippy::unwrap_used, clippy::panic)]

mod erasure;
mod escrow;
mod holds;
mod model;
mod personal;
mod reach;
mod redaction;
mod stores;
mod support;
mod twin;
mod two_persons;
