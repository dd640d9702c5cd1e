//! The subcommands, one module each.

#[cfg(feature = "adapters")]
pub mod adapter;
pub mod audit;
#[cfg(feature = "backup")]
pub mod backup;
pub mod change;
pub mod cluster;
pub mod config;
pub mod console;
pub mod copilot;
#[cfg(feature = "custody")]
pub mod custody;
pub mod disclose;
pub mod export;
pub mod governance;
pub mod graph;
pub mod import;
pub mod info;
pub mod job;
mod job_file;
pub mod key;
pub mod manifest;
pub mod past;
pub mod policy;
pub mod query;
mod query_job;
pub mod receipt;
pub mod serve;
pub mod system;
pub mod user;
pub mod verify;
mod verify_store;
pub mod witness;
