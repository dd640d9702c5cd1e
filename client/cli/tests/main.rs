//! The integration tests of `retrograph-cli`, linked as one program.

#![allow(
    clippy::panic,
    clippy::unwrap_used,
    reason = "a test fails by panicking"
)]

mod bounds;
mod cluster;
mod cluster_script;
mod config;
mod console;
mod demo;
mod deploy;
mod directory;
mod feeds;
mod http;
mod indexes;
mod jepsen;
mod neo4j;
mod operating;
mod policy;
mod query;
mod receipts;
mod schema;
mod server;
mod server_certificates;
mod shell;
mod soak;
mod support;
mod transfer;
