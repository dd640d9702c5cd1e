//! Tests of materialised views in a database without a server.
#![allow(clippy::unwrap_used, clippy::panic, clippy::print_stderr)]

mod commands;
mod random;
mod rewriting;
mod support;
mod upkeep;
