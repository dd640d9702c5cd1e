//! What all layers share: types, errors, what the caller and the program around the engine say, and results.

pub mod access;
pub(crate) mod activity;
pub(crate) mod administration;
pub mod authorizer;
pub mod csv;
pub mod determinism;
pub(crate) mod equivalent;
pub mod error;
pub mod error_codes;
pub(crate) mod host;
pub mod host_info;
pub mod materialized;
pub mod needs;
pub mod output;
pub mod planner_statistics;
pub(crate) mod private;
pub(crate) mod restriction;
pub(crate) mod schema_items;
pub mod summary;
pub mod token;
pub mod types;
pub(crate) mod vector_index;
