//! Rules that make counts, groups and distinct values cheaper.

mod count_pushdown;
pub mod count_store;
pub(crate) mod count_subtraction;
pub mod count_to_degree;
mod eager_aggregation;
pub(crate) mod elimination;
pub(crate) mod first_entries;
pub(crate) mod optional_factorization;
pub(crate) mod pattern_factorization;
pub mod streaming;
pub(crate) mod unique_key;
pub(crate) mod weights;
