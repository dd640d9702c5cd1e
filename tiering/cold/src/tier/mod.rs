//! The cold tier of a graph: Parquet files in an object store, which the graph reads as if their rows were its own.
//!
//! A [`ColdStore`] reads the files for a graph, and a [`Mover`] writes them. [`Feature`] gives both to a database.
//! `docs/internals/cold-tier.md` describes the design.

mod adoption;
mod cache;
mod cipher;
mod columns;
mod decode;
mod encode;
mod footer;
mod former;
mod holders;
mod metrics;
mod mover;
mod procedures;
mod scrub;
mod service;
mod store;

pub use mover::{Moved, Mover, TierError};
pub use service::Feature;
pub use store::{CacheSettings, ColdStore};
