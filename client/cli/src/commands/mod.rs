//! The subcommands, one module each.

pub mod audit;
pub mod backup;
pub mod cluster;
pub mod config;
pub mod disclose;
pub mod export;
mod export_job;
pub mod graph;
pub mod import;
pub mod info;
pub mod job;
pub mod key;
pub mod manifest;
pub mod past;
pub mod query;
pub mod receipt;
pub mod serve;
pub mod user;
pub mod verify;
mod verify_store;
pub mod witness;
